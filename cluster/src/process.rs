//! The process entry point, which parses the arguments and determines the exit code.

use std::cell::Cell;
use std::io::Write;
use std::process::ExitCode;

use rustidocs_runtime::owner::run_as_owner;
use rustix::fs::{Mode, chmod};
use rustix::process::{Resource, getrlimit, setrlimit, umask};

use crate::config::{Config, RawSettings, directives};
use crate::rebalance::{self, RebalanceArgs};
use crate::start::signals::Signals;
use crate::start::{RunningNode, daemon, handover, local};
use crate::system::logging;
use crate::{machine, repair};

/// File descriptors reserved for listeners, bus links, range files and the log.
const OTHER_FILES: u64 = 512;

/// The output of `--help`.
const USAGE: &str = "\
rustidocs-node: a Redis-compatible cluster node

usage: rustidocs-node [FILE.conf] [--NAME VALUE…]…     runs a node until SIGTERM
       rustidocs-node local [OPTIONS]                  runs several nodes that form a cluster
       rustidocs-node machine [OPTIONS]                runs the nodes of `rustidocs-server --machine`
       rustidocs-node rebalance --cluster HOST:PORT    distributes slots evenly across primaries
       rustidocs-node check DIR, repair DIR            find and repair damaged files
       rustidocs-node [local | machine | rebalance | repair] --help
       rustidocs-node --version

Options and configuration files are the same as for redis-server. Common options and their defaults:
  --port 6379                port for client connections
  --bind 127.0.0.1 -::1      addresses to listen on
  --dir .                    data directory
  --appendonly yes           persist writes to the data directory
  --cluster-enabled no       enable cluster mode; the bus uses the client port + 10,000
  --join HOST:PORT           join that node's cluster and take an even share of the slots
  --cluster-proxy no         forward requests to other nodes, for clients without cluster support
  --requirepass ''           the password that clients must send
  --http-port 0              keys, /healthz and /metrics over HTTP; 0 disables HTTP
  --maxmemory 0              memory limit for data, in bytes; 0 means no limit
Run CONFIG GET '*' to list all settings.";

/// Entry point. `rustidocs-node [FILE.conf] [--NAME VALUE]…` runs one node until SIGTERM or SIGINT.
/// `rustidocs-node local …` runs several nodes as a cluster. `rustidocs-node rebalance …` rebalances a
/// cluster's slots.
pub fn main(args: impl Iterator<Item = String>) -> ExitCode {
    let args: Vec<String> = args.collect();
    if let Some(text) = help_or_version(&args) {
        // The reader may have closed the pipe.
        let _unread = writeln!(std::io::stdout(), "{text}");
        return ExitCode::SUCCESS;
    }
    let mut args = args.into_iter().peekable();
    if let Some(task) = args.next_if(|task| ["rebalance", "check", "repair"].contains(&task.as_str())) {
        let ran = match task.as_str() {
            "rebalance" => run_rebalance(args).map(|()| true),
            _ => repair::run(task == "repair", &args.collect::<Vec<_>>()),
        };
        let succeeded = ran.inspect_err(|why| eprintln!("rustidocs-node {task}: {why}")).unwrap_or(false);
        return if succeeded { ExitCode::SUCCESS } else { ExitCode::FAILURE };
    }
    let ran = match args.next_if(|task| task == "local" || task == "machine").as_deref() {
        Some("local") => run_local(args),
        Some(_) => run_machine(args),
        None => run(args.collect()),
    };
    match ran {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // Print the error too, since the event log may not exist yet or may be a file.
            tracing::error!("{error}");
            // Stderr may be closed when running in the background.
            let _unread = writeln!(std::io::stderr(), "rustidocs-node: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Returns the help or version text, if requested.
fn help_or_version(args: &[String]) -> Option<String> {
    let first = args.first().map(String::as_str);
    let rest = if matches!(first, Some("local" | "machine" | "rebalance" | "check" | "repair")) {
        &args[1..]
    } else {
        args
    };
    // The long flag cannot clash with a setting name, so it is recognized in any position. The short flags
    // could also be the values of settings.
    let has = |long: &str, short: &str| {
        rest.iter().any(|arg| arg == long) || rest.first().is_some_and(|arg| arg == short)
    };
    match first {
        _ if has("--version", "-v") => Some(format!("rustidocs-node {}", env!("CARGO_PKG_VERSION"))),
        _ if !has("--help", "-h") => None,
        Some("local") => Some(local::arguments::USAGE.to_owned()),
        Some("machine") => Some(machine::arguments::USAGE.to_owned()),
        Some("rebalance") => Some(rebalance::arguments::USAGE.to_owned()),
        Some("check" | "repair") => Some(repair::USAGE.to_owned()),
        _ => Some(USAGE.to_owned()),
    }
}

fn run(mut args: Vec<String>) -> Result<(), String> {
    let seed = extract_join_address(&mut args)?;
    let settings = directives::load(args.into_iter()).map_err(|error| error.to_string())?;
    let config = config(&settings)?;
    let in_background = std::env::var_os(daemon::MARK).is_some();
    if config.daemonize && !in_background {
        run_as_store_owner(&config)?;
        return daemon::start();
    } else if in_background {
        daemon::detach_terminal()?;
    }
    let signals = init_process(std::slice::from_ref(&settings))?;
    let node = RunningNode::start(settings).map_err(|error| error.to_string())?;
    if in_background {
        daemon::notify_ready();
    }
    let manager = std::env::var_os("NOTIFY_SOCKET").filter(|_| config.tells_manager);
    if let Some(socket) = &manager {
        daemon::notify_service_manager(socket, "READY=1");
    }
    // A node that is restarted within this process must not join again.
    let seed = Cell::new(seed);
    let joining = async |nodes: &[RunningNode]| {
        if let Some((seed, running)) = seed.take().zip(nodes.first()) {
            rebalance::auto_join::join(running.node(), seed).await;
        }
    };
    let served = serve(signals, vec![node], joining, handover::hand_over);
    if let Some(socket) = &manager {
        daemon::notify_service_manager(socket, "STOPPING=1");
    }
    served
}

/// Replaces `--join HOST:PORT` with the settings it implies, and returns the address.
fn extract_join_address(args: &mut Vec<String>) -> Result<Option<(String, u16)>, String> {
    let Some(at) = args.iter().position(|arg| arg == "--join") else { return Ok(None) };
    let seed = rebalance::arguments::parse_address(args.get(at + 1).ok_or("--join requires HOST:PORT")?)?;
    args.splice(at..at + 2, ["--cluster-enabled".to_owned(), "yes".to_owned()]);
    Ok(Some(seed))
}

fn config(settings: &RawSettings) -> Result<Config, String> {
    Config::from_settings(settings).map_err(|(name, reason)| format!("'{name}': {reason}"))
}

fn run_local(args: impl Iterator<Item = String>) -> Result<(), String> {
    let arguments = local::LocalArgs::parse(args)?;
    let signals = init_process(&arguments.settings)?;
    let nodes = local::start(&arguments.settings).map_err(|error| error.to_string())?;
    // The replicas exit with this process, so there is no node to hand over to.
    serve(
        signals,
        nodes,
        async |nodes| local::form::form_cluster(nodes, arguments.primaries).await,
        async |_| {},
    )
}

fn run_machine(args: impl Iterator<Item = String>) -> Result<(), String> {
    let arguments = machine::MachineArgs::parse(args)?;
    let signals = init_process(&arguments.settings)?;
    let nodes = local::start(&arguments.settings).map_err(|error| error.to_string())?;
    serve(
        signals,
        nodes,
        async |nodes| machine::reconciler::run(nodes, &arguments).await,
        handover::hand_over,
    )
}

/// Runs `rebalance`, a cluster client that prints progress to the terminal.
fn run_rebalance(args: impl Iterator<Item = String>) -> Result<(), String> {
    let arguments = RebalanceArgs::parse(args, std::env::var("REDISCLI_AUTH").ok())?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_err(|error| error.to_string())?.block_on(rebalance::run(arguments))
}

/// One-time process setup, shared by all nodes.
fn init_process(nodes: &[RawSettings]) -> Result<Signals, String> {
    let settings = nodes.first().ok_or("a cluster must have at least one node")?;
    let config = config(settings)?;
    run_as_store_owner(&config)?;
    logging::start(&config).map_err(|error| format!("Can't open the log file: {error}"))?;
    settings.notes.iter().for_each(|note| tracing::warn!("{note}"));
    if !config.appendonly {
        tracing::warn!("appendonly is no: all data will be lost when the node stops");
    }
    restrict_permissions(nodes)?;
    raise_file_limit(nodes.len() as u64 * (config.maxclients as u64 + OTHER_FILES));
    Signals::install().map_err(|error| format!("cannot listen for signals: {error}"))
}

/// Switches from root to the owner of the node's existing files. `dir` itself may be anyone's directory.
fn run_as_store_owner(config: &Config) -> Result<(), String> {
    run_as_owner(&[config.dir.join(&config.appenddirname)])
}

/// Runs the nodes until the process should exit ([`Signals::wait`]), then shuts them down gracefully.
fn serve(
    signals: Signals,
    mut nodes: Vec<RunningNode>,
    meanwhile: impl AsyncFn(&[RunningNode]),
    after_signal: impl AsyncFn(&[RunningNode]),
) -> Result<(), String> {
    let served = signals.wait(&mut nodes, meanwhile, after_signal);
    let stopped = nodes.into_iter().try_for_each(RunningNode::stop);
    served.and(stopped).map_err(|error| error.to_string())
}

/// Makes new files and directories accessible only to their owner, and tightens permissions set by earlier
/// versions. `dir` itself is not changed, since it may contain other data.
fn restrict_permissions(nodes: &[RawSettings]) -> Result<(), String> {
    umask(Mode::RWXG | Mode::RWXO);
    for settings in nodes {
        let config = config(settings)?;
        let store = config.dir.join(&config.appenddirname);
        // A directory without this file is not a store. It may belong to Redis.
        if store.join("format").exists()
            && let Err(error) = chmod(&store, Mode::RWXU)
        {
            tracing::warn!(%error, folder = %store.display(), "the data may be readable by other users");
        }
    }
    Ok(())
}

/// Raises the open file limit to the required value, or as high as the system allows.
fn raise_file_limit(needed: u64) {
    let mut limit = getrlimit(Resource::Nofile);
    if limit.current.is_none_or(|current| current >= needed) {
        return;
    }
    limit.current = Some(limit.maximum.map_or(needed, |maximum| maximum.min(needed)));
    match setrlimit(Resource::Nofile, limit) {
        Ok(()) if limit.current < Some(needed) => {
            tracing::warn!(needed, allowed = limit.current, "the open file limit is too low for maxclients");
        }
        Ok(()) => {}
        Err(error) => tracing::warn!(%error, needed, "cannot raise the open file limit"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn help_and_version_flags_are_not_confused_with_values() {
        let asked =
            |line: &str| help_or_version(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>());
        for (line, begin) in [
            ("--help", "rustidocs-node: a Redis-compatible"),
            ("-h", "rustidocs-node: a Redis-compatible"),
            ("--port 7000 --help", "rustidocs-node: a Redis-compatible"),
            ("local --help", "usage: rustidocs-node local"),
            ("local --nodes 3 --help", "usage: rustidocs-node local"),
            ("rebalance -h", "usage: rustidocs-node rebalance"),
            ("--version", "rustidocs-node 0."),
            ("local -v", "rustidocs-node 0."),
        ] {
            assert!(asked(line).unwrap().starts_with(begin), "{line}");
        }
        assert_eq!((asked(""), asked("--requirepass -h"), asked("help.conf")), (None, None, None));
    }
}
