//! The CONFIG command.

use std::collections::BTreeMap;

use rustidocs_runtime::fs;

use super::users;
use crate::command::{Args, CommandError, Reply, Result, bail, ensure};
use crate::commit::eviction;
use crate::config::rewrite;
use crate::node::role::ReplicationRole;
use crate::server::command::SessionContext;
use crate::server::command::subcommand::Subcommand;

#[rustfmt::skip]
pub(super) const MEMBERS: &[Subcommand] = &[
    Subcommand { name: "get", arity: -3, handler: get, help: &["GET <pattern>", "    Return parameters matching the glob-like <pattern> and their values."] },
    Subcommand { name: "set", arity: -4, handler: set, help: &["SET <directive> <value>", "    Set the configuration <directive> to <value>."] },
    Subcommand { name: "resetstat", arity: 2, handler: resetstat, help: &["RESETSTAT", "    Reset statistics reported by the INFO command."] },
    Subcommand { name: "rewrite", arity: 2, handler: rewrite, help: &["REWRITE", "    Rewrite the configuration file."] },
];

fn get(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let settings = context.node.settings();
    let mut found = BTreeMap::new();
    for pattern in args.from(2) {
        let is_name = !pattern.iter().any(|byte| b"*?[".contains(byte));
        for (name, text) in settings.matching(pattern) {
            // Echo the name as the client wrote it, since clients look for that exact string.
            found.insert(if is_name { pattern } else { name.as_bytes() }, (name, text));
        }
    }
    let port = context.node.port.to_string();
    reply.map(found.len());
    for (asked, (name, text)) in found {
        reply.bulk(asked);
        // The operating system may have chosen the port.
        reply.bulk(if name == "port" { port.as_bytes() } else { text.as_bytes() });
    }
    Ok(())
}

fn set(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    ensure!(args.len().is_multiple_of(2), CommandError::Arity("config|set".into()));
    let text = |word: &[u8]| String::from_utf8_lossy(word).into_owned();
    let pairs: Vec<_> = (2..args.len())
        .step_by(2)
        .map(|index| (text(args.at(index)).to_lowercase(), text(args.at(index + 1))))
        .collect();
    context.node.update_settings(&pairs).map_err(|error| CommandError::owned(error.to_string()))?;
    context.session.ends_batch = true;
    if pairs.iter().any(|(name, _)| name == "requirepass") {
        users::apply_requirepass(context);
    }
    let node = context.node;
    if pairs.iter().any(|(name, _)| name == "maxmemory")
        && node.config().maxmemory != 0
        && node.clients.current_pause().is_none()
        && let Some(effects) = &mut context.effects
    {
        // Evict only as much as one write would. Later writes continue the eviction.
        eviction::evict_until_under_limit(node, &node.config(), effects, context.clock.now_ms);
    }
    reply.finish(Reply::OK)
}

fn resetstat(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    context.node.stats.reset(&context.node.keyspace, &context.node.clients);
    reply.finish(Reply::OK)
}

fn rewrite(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let mut settings = context.node.settings();
    if !context.config.cluster_enabled {
        // Sentinel relies on this: after a restart, the node has the role that REPLICAOF gave it.
        let [host, port] = match context.node.replication.role() {
            ReplicationRole::Replica { source, .. } => [source.host, source.port.to_string()],
            ReplicationRole::Primary => ["no".to_owned(), "one".to_owned()],
        };
        if host != "no" || settings.get("replicaof") != Some("") {
            settings.force_set("replicaof", &[&host, &port]).map_err(CommandError::owned)?;
        }
    }
    let Some(file) = &settings.file else { bail!("ERR The server is running without a config file") };
    let failed = |error: std::io::Error| CommandError::owned(format!("ERR Rewriting config file: {error}"));
    let old = fs::read_to_string(file).map_err(failed)?;
    let new = file.with_extension("conf.new");
    fs::write(&new, users::merge_into_config(context.node, rewrite::rewrite_contents(&old, &settings)))
        .map_err(failed)?;
    fs::rename(&new, file).map_err(failed)?;
    reply.finish(Reply::OK)
}
