//! Cluster membership, epochs and RESET.

use std::net::IpAddr;
use std::sync::Arc;

use shared::node_id::NodeId;

use super::{CommandError, Result, SessionContext, bus, rejection_error, save_error};
use crate::bus::bus::random_node_id;
use crate::bus::ports::BUS_PORT_OFFSET;
use crate::command::args::parse_int;
use crate::command::{Args, Reply, bail, ensure};
use crate::commit;
use crate::engine::admin::{BumpResult, ClusterAdminError};
use crate::engine::failover::handover::FailoverMode;
use crate::server::blocked::BlockReason;
use crate::topology::{Member, describe};

pub(super) fn meet(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let bus = bus(context)?;
    ensure!(args.len() <= 5, CommandError::subcommand_syntax("cluster", args.at(1)));
    let number = |index: usize, what: &str| {
        parse_int(args.at(index)).ok_or_else(|| {
            let word = String::from_utf8_lossy(args.at(index));
            CommandError::owned(format!("ERR Invalid TCP {what} port specified: {word}"))
        })
    };
    let port = number(3, "base")?;
    let bus_port =
        if args.len() == 5 { number(4, "bus")? } else { port.saturating_add(i64::from(BUS_PORT_OFFSET)) };
    let host = String::from_utf8_lossy(args.at(2));
    let bad = || CommandError::owned(format!("ERR Invalid node address specified: {host}:{port}"));
    let ip: IpAddr = host.parse().map_err(|_| bad())?;
    let as_port = |number: i64| u16::try_from(number).ok().filter(|&port| port > 0).ok_or_else(bad);
    let (port, bus_port) = (as_port(port)?, as_port(bus_port)?);
    bus.execute(|engine, now, rng| engine.meet(ip, port, bus_port, now, rng)).map_err(save_error)?;
    reply.finish(Reply::OK)
}

pub(super) fn forget(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let bus = bus(context)?;
    let id = parse_node_id(args.at(2))?;
    bus.execute(|engine, now, _| engine.forget(id, now)).map_err(save_error)?.map_err(rejection_error)?;
    reply.finish(Reply::OK)
}

/// `CLUSTER REPLICAS node`
pub(super) fn replicas(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let id = parse_known_node(context, args)?;
    let bus = bus(context)?;
    let (clock, encrypted) = (bus.clock(), context.session.client.encrypted);
    bus.read(|engine| {
        let topology = engine.topology();
        if !topology.member(id).is_some_and(Member::is_primary) {
            bail!("ERR The specified node is not a master");
        }
        let replicas: Vec<_> = topology.replicas(id).collect();
        reply.bulks(replicas.into_iter().map(|member| describe::node(topology, member, clock, encrypted)));
        Ok(())
    })
}

/// `CLUSTER REPLICATE node`
pub(super) fn replicate(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let bus = bus(context)?;
    let id = parse_node_id(args.at(2))?;
    ensure!(context.node.log.store().is_some(), "ERR a replica requires a log: appendonly must be yes");
    let is_empty = context.node.keyspace.is_empty();
    bus.execute(|engine, now, rng| engine.replicate(id, is_empty, now, rng))
        .map_err(save_error)?
        .map_err(rejection_error)?;
    if let Some(source) = context.node.my_primary() {
        context.node.replication.follow(&context.node.keyspace, source);
    }
    reply.finish(Reply::OK)
}

/// `CLUSTER FAILOVER [FORCE|TAKEOVER]`
pub(super) fn failover(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let bus = bus(context)?;
    ensure!(args.len() <= 3, CommandError::subcommand_syntax("cluster", args.at(1)));
    let mode = match args.get(2) {
        None => FailoverMode::HandOver,
        Some(_) if args.is_keyword(2, "force") => FailoverMode::Force,
        Some(_) if args.is_keyword(2, "takeover") => FailoverMode::TakeOver,
        Some(_) => return Err(CommandError::Syntax),
    };
    bus.execute(|engine, now, rng| engine.fail_over(mode, now, rng))
        .map_err(save_error)?
        .map_err(rejection_error)?;
    reply.finish(Reply::OK)
}

pub(super) fn count_failure_reports(
    context: &mut SessionContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
) -> Result {
    let id = parse_known_node(context, args)?;
    let bus = bus(context)?;
    let now = bus.now();
    reply.finish(bus.read(|engine| engine.failure_reports(id, now)))
}

pub(super) fn bump_epoch(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    match bus(context)?.execute(|engine, _, _| engine.bump_epoch()).map_err(save_error)? {
        BumpResult::To(epoch) => reply.simple(&format!("BUMPED {epoch}")),
        BumpResult::Still(epoch) => reply.simple(&format!("STILL {epoch}")),
    }
    Ok(())
}

pub(super) fn set_config_epoch(
    context: &mut SessionContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
) -> Result {
    let bus = bus(context)?;
    let epoch = args.int(2)?;
    bus.execute(|engine, _, _| engine.set_config_epoch(epoch))
        .map_err(save_error)?
        .map_err(rejection_error)?;
    reply.finish(Reply::OK)
}

pub(super) fn save_config(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    bus(context)?.save_config().map_err(save_error)?;
    reply.finish(Reply::OK)
}

pub(super) fn reset(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let bus = bus(context)?;
    ensure!(args.len() <= 3, CommandError::subcommand_syntax("cluster", args.at(1)));
    let hard = match args.get(2) {
        None => false,
        Some(_) => args.choice(2, &[("soft", false), ("hard", true)]).ok_or(CommandError::Syntax)?,
    };
    let replica = context.node.replication.is_replica();
    if !replica && !context.node.keyspace.is_empty() {
        bail!("ERR CLUSTER RESET can't be called with master nodes containing keys");
    }
    if replica && context.in_transaction() {
        bail!("ERR a replica cannot be reset inside a transaction");
    }
    bus.execute(|engine, now, rng| engine.reset(hard.then(random_node_id), now, rng)).map_err(save_error)?;
    if !replica {
        return reply.finish(Reply::OK);
    }
    // A replica's data is only a copy of its primary's data, so delete all of it.
    let node = Arc::clone(context.node);
    context.reply_ok_later(async move {
        node.replication.promote();
        node.replication.wait_until_primary().await;
        commit::remove_all_keys(&node);
        Ok(())
    });
    Ok(())
}

fn parse_known_node(context: &SessionContext<'_>, args: Args<'_>) -> Result<NodeId> {
    let bus = bus(context)?;
    let id = parse_node_id(args.at(2))?;
    if bus.read(|engine| engine.topology().member(id).is_none()) {
        return Err(rejection_error(ClusterAdminError::UnknownNode(id.to_string())));
    }
    Ok(id)
}

fn parse_node_id(word: &[u8]) -> Result<NodeId> {
    let text = String::from_utf8_lossy(word);
    text.parse().map_err(|_| rejection_error(ClusterAdminError::UnknownNode(text.into_owned())))
}

/// `CLUSTER RELAY host port`: the address must be the client address of a member that this node can reach.
pub(super) fn relay(context: &mut SessionContext<'_>, args: Args<'_>, _: &mut Reply<'_>) -> Result {
    ensure!(!context.in_transaction(), "ERR Command not allowed inside a transaction");
    let (host, port, encrypted) = (args.at(2), args.int(3)?, context.session.client.encrypted);
    let target = bus(context)?.read(|engine| {
        engine.topology().peers().filter(|peer| peer.has_joined() && peer.is_reachable()).find_map(|peer| {
            let address = peer.address?.for_transport(encrypted).client()?;
            let has_host = address.ip().to_string().as_bytes() == host
                || peer.hostname.get().is_some_and(|name| name.as_bytes() == host);
            (has_host && i64::from(address.port()) == port).then_some(address)
        })
    });
    let target = target.ok_or_else(|| CommandError::from_static("ERR no reachable node has this address"))?;
    context.block_on(BlockReason::Relay(target));
    Ok(())
}
