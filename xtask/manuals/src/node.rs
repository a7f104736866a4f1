//! Describes `rustidocs-node` to clap. The node parses its arguments like redis-server, without clap, so the
//! options are taken from its `--help`.

use std::path::Path;
use std::{io, process};

use clap::{Arg, ArgAction, Command, ValueHint};

pub(crate) fn command(program: &Path) -> io::Result<Command> {
    let path = |name| Arg::new(name).value_hint(ValueHint::AnyPath);
    let config = path("FILE.conf").help("Configuration file in redis.conf format");
    let directory = path("DIR").required(true).help("Data directory");
    let mut node = Command::new("rustidocs-node")
        .about("Run a Redis-compatible cluster node")
        .long_about("Runs a node until SIGTERM. Settings have the same names as in redis-server and are given as \
             --NAME VALUE. The most common ones are listed here with their defaults. CONFIG GET '*' lists them all.")
        .arg(&config)
        .args(help(program, None)?.lines().filter_map(parse_setting))
        .arg(Arg::new("version").long("version").action(ArgAction::SetTrue).help("Print version"));
    for subcommand in [
        Command::new("local").about("Run several nodes that form a cluster"),
        Command::new("machine").about("Run the nodes used by rustidocs-server --machine").arg(&config),
        Command::new("rebalance").about("Distribute slots evenly across the cluster"),
        Command::new("check").about("Report damaged files").arg(&directory),
        Command::new("repair").about("Repair damaged files").arg(&directory),
    ] {
        let help = help(program, Some(subcommand.get_name()))?;
        let (usage, description) = help.split_once("\n\n").or(help.split_once('\n')).unwrap_or((help, ""));
        node = node.subcommand(subcommand.long_about(description).args(parse_options(usage)));
    }
    Ok(node)
}

/// Returns the output of `--help`. The string is leaked because clap requires names with a static lifetime.
fn help(program: &Path, subcommand: Option<&str>) -> io::Result<&'static str> {
    let output = process::Command::new(program).args(subcommand).arg("--help").output()?;
    if !output.status.success() {
        return Err(io::Error::other(format!("{} --help: {}", program.display(), output.status)));
    }
    Ok(String::from_utf8(output.stdout).map_err(io::Error::other)?.leak())
}

/// Parses a line such as `  --port 6379    description`.
fn parse_setting(line: &'static str) -> Option<Arg> {
    let (name, rest) = line.strip_prefix("  --")?.split_once(' ')?;
    let (value, description) = rest.split_once("  ")?;
    Some(Arg::new(name).long(name).value_name("VALUE").help(format!("{} ({value})", description.trim())))
}

/// Parses the options in a usage line such as `rebalance --cluster HOST:PORT [--plan]`.
fn parse_options(usage: &'static str) -> impl Iterator<Item = Arg> {
    usage.split("--").skip(1).filter(|option| option.starts_with(char::is_lowercase)).map(|option| {
        let option = option.trim_end_matches([' ', '[', ']', '…']);
        match option.split_once(' ') {
            Some((name, value)) => Arg::new(name).long(name).value_name(value),
            None => Arg::new(option).long(option).action(ArgAction::SetTrue),
        }
    })
}
