//! CLUSTER subcommands that report cluster state.

use std::fmt::Write as _;
use std::sync::Arc;

use rustidocs_runtime::time::{self, Duration};
use shared::node_id::NodeId;
use shared::slot::Slot;

use super::{Result, SessionContext, bus, endpoint};
use crate::bus::Bus;
use crate::command::{Args, Reply};
use crate::config::validated::EndpointType;
use crate::engine::{Engine, LinkId};
use crate::topology::{Health, Member, describe};

/// Maximum time that CLUSTER NODES waits for pending ownership claims on manually migrated slots, in
/// milliseconds.
const CLAIMS_MS: u64 = 100;

pub(super) fn info(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let bus = bus(context)?;
    let mut text = bus.read(state);
    write_message_stats(&bus, &mut text);
    reply.verbatim(&text);
    Ok(())
}

fn state(engine: &Engine) -> String {
    let topology = engine.topology();
    let slots_where = |wanted: fn(&Member) -> bool| -> usize {
        topology.members().filter(|m| wanted(m)).map(|m| m.slots().len()).sum()
    };
    format!(
        "cluster_state:{}\r\ncluster_slots_assigned:{}\r\ncluster_slots_ok:{}\r\ncluster_slots_pfail:{}\r\n\
         cluster_slots_fail:{}\r\ncluster_known_nodes:{}\r\ncluster_size:{}\r\ncluster_current_epoch:{}\r\n\
         cluster_my_epoch:{}\r\n",
        if engine.is_up() { "ok" } else { "fail" },
        topology.assigned_count(),
        slots_where(Member::is_reachable),
        slots_where(|m| m.health == Health::Suspected),
        slots_where(|m| matches!(m.health, Health::Failed { .. })),
        topology.len(),
        topology.voter_count(),
        topology.current_epoch,
        topology.me().config_epoch,
    )
}

fn write_message_stats(bus: &Bus, text: &mut String) {
    let mut lines = |way: &str, counts: Vec<(&str, u64)>| {
        for (name, count) in counts.iter().filter(|(_, count)| *count > 0) {
            // Writing to a String cannot fail.
            let _ = write!(text, "cluster_stats_messages_{name}_{way}:{count}\r\n");
        }
        let total: u64 = counts.iter().map(|(_, count)| count).sum();
        let _ = write!(text, "cluster_stats_messages_{way}:{total}\r\n");
    };
    lines("sent", bus.counters.sent_by_kind().map(|(kind, count)| (kind.name(), count)).collect());
    lines("received", bus.counters.received_by_kind().map(|(kind, count)| (kind.name(), count)).collect());
    let _ = write!(text, "total_cluster_links_buffer_limit_exceeded:{}\r\n", bus.counters.overflows());
}

pub(super) fn nodes(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let bus = bus(context)?;
    let encrypted = context.session.client.encrypted;
    let nodes =
        move |bus: &Bus| bus.read(|engine| describe::nodes(engine.topology(), bus.clock(), encrypted));
    if context.in_transaction() || !bus.read(Engine::is_awaiting_claims) {
        reply.verbatim(&nodes(&bus));
        return Ok(());
    }
    // `redis-cli --cluster check` and similar tools expect to see the slots they just moved manually.
    let node = Arc::clone(context.node);
    let text = async move {
        let mut changes = node.view.watch_changes();
        let claimed =
            async { while bus.read(Engine::is_awaiting_claims) && changes.changed().await.is_ok() {} };
        time::timeout(Duration::from_millis(CLAIMS_MS), claimed).await.ok();
        Ok(nodes(&bus))
    };
    context.reply_later(text, |reply, text| reply.verbatim(&text));
    Ok(())
}

pub(super) fn my_id(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let id = bus(context)?.read(|engine| engine.topology().my_id());
    reply.finish(id.to_string())
}

pub(super) fn my_shard_id(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let id = bus(context)?.read(|engine| engine.topology().me().shard);
    reply.finish(id.to_string())
}

pub(super) fn slots(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let preferred = context.config.cluster_preferred_endpoint;
    let encrypted = context.session.client.encrypted;
    bus(context)?.read(|engine| {
        let runs = owner_ranges(engine);
        reply.array(runs.len());
        for (first, last, owner) in runs {
            let replicas: Vec<_> =
                engine.topology().replicas(owner.id).filter(|m| m.is_reachable()).collect();
            reply.array(3 + replicas.len());
            reply.int(i64::from(first.number()));
            reply.int(i64::from(last.number()));
            for member in [owner].into_iter().chain(replicas) {
                reply.array(4);
                reply.put(endpoint::for_member(member, preferred));
                reply.int(i64::from(member.address.map_or(0, |a| a.for_transport(encrypted).port)));
                reply.bulk(member.id.to_string().as_bytes());
                // The node's other addresses.
                let ip = (preferred != EndpointType::Ip).then(|| ("ip", endpoint::ip(member)));
                let name = member.hostname.get().filter(|_| preferred != EndpointType::Hostname);
                let name = name.map(|name| ("hostname", name.to_owned()));
                reply.map(ip.iter().chain(&name).count());
                for (name, value) in ip.iter().chain(&name) {
                    reply.field(name).bulk(value.as_bytes());
                }
            }
        }
    });
    Ok(())
}

/// Returns contiguous slot ranges with the same owner, in order.
fn owner_ranges(engine: &Engine) -> Vec<(Slot, Slot, &Member)> {
    let mut runs: Vec<(Slot, Slot, &Member)> = Vec::new();
    for slot in Slot::all() {
        let Some(owner) = engine.topology().owner(slot) else { continue };
        match runs.last_mut() {
            Some((_, last, before)) if before.id == owner.id && last.number() + 1 == slot.number() => {
                *last = slot
            }
            _ => runs.push((slot, slot, owner)),
        }
    }
    runs
}

pub(super) fn shards(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let preferred = context.config.cluster_preferred_endpoint;
    bus(context)?.read(|engine| {
        let primaries: Vec<&Member> = engine.topology().members().filter(|m| m.is_primary()).collect();
        reply.array(primaries.len());
        primaries.into_iter().for_each(|primary| write_shard(engine, primary, preferred, reply));
    });
    Ok(())
}

fn write_shard(engine: &Engine, primary: &Member, preferred: EndpointType, reply: &mut Reply<'_>) {
    reply.map(2);
    reply.bulk(b"slots");
    let ranges = primary.slots().ranges();
    reply.array(2 * ranges.len());
    for range in ranges {
        reply.int(i64::from(*range.start()));
        reply.int(i64::from(*range.end()));
    }
    reply.bulk(b"nodes");
    let copies: Vec<_> = [primary].into_iter().chain(engine.topology().replicas(primary.id)).collect();
    reply.array(copies.len());
    copies
        .into_iter()
        .for_each(|member| write_shard_node(member, engine.offset_of(member), preferred, reply));
}

fn write_shard_node(member: &Member, offset: u64, preferred: EndpointType, reply: &mut Reply<'_>) {
    let (port, tls_port) = member.address.map_or((0, 0), |address| (address.port, address.tls_port));
    // A node has at least one of the two ports, unless its address is unknown.
    let ports = [("port", port, port != 0 || tls_port == 0), ("tls-port", tls_port, tls_port != 0)];
    let ports = ports.iter().filter(|(.., is_there)| *is_there);
    reply.map(6 + ports.clone().count() + usize::from(member.hostname.get().is_some()));
    reply.field("id").bulk(member.id.to_string().as_bytes());
    for (name, port, _) in ports {
        reply.field(name).int(i64::from(*port));
    }
    reply.field("ip").bulk(endpoint::ip(member).as_bytes());
    reply.field("endpoint").bulk(endpoint::for_member(member, preferred).unwrap_or_default().as_bytes());
    if let Some(name) = member.hostname.get() {
        reply.field("hostname").bulk(name.as_bytes());
    }
    reply.field("role").bulk(if member.primary.is_none() { b"master" } else { b"replica" });
    reply.field("replication-offset").put(offset);
    reply.field("health").bulk(if member.is_reachable() { b"online" } else { b"fail" });
}

/// `CLUSTER LINKS`: lists the gossip links, sorted by peer, followed by the message links.
pub(super) fn links(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let bus = bus(context)?;
    let outgoing = |number: u64| {
        bus.read(|engine| {
            let on_it = |m: &&Member| m.contact.open_link() == Some(number);
            engine.topology().peers().find(on_it).map(|m| m.id)
        })
    };
    let mut named: Vec<_> = bus
        .links
        .all()
        .into_iter()
        .filter(|link| link.is_open())
        .filter_map(|link| match link.id {
            LinkId::Out(number) => outgoing(number).map(|peer| (peer, "to", link)),
            LinkId::In(_) => link.peer().map(|peer| (peer, "from", link)),
        })
        .collect();
    named.sort_by_key(|(peer, _, link)| (*peer, link.id));
    let outgoing: Vec<_> = bus.messages.outgoing().into_iter().filter(|o| o.interests.is_known()).collect();
    let incoming = bus.messages.incoming.all();
    reply.array(named.len() + outgoing.len() + incoming.len());
    for (peer, direction, link) in named {
        write_link((peer, direction), link.since_unix_ms, link.queue.bytes(), reply);
    }
    for link in outgoing {
        write_link((link.peer, "to"), link.since_unix_ms, link.queue.bytes(), reply);
    }
    for link in incoming {
        write_link((link.peer, "from"), link.since_unix_ms, 0, reply);
    }
    Ok(())
}

fn write_link((peer, direction): (NodeId, &str), since_unix_ms: u64, waiting: usize, reply: &mut Reply<'_>) {
    reply.map(6);
    reply.field("direction").bulk(direction.as_bytes());
    reply.field("node").bulk(peer.to_string().as_bytes());
    reply.field("create-time").put(since_unix_ms);
    reply.field("events").bulk(if waiting > 0 { b"rw" } else { b"r" });
    reply.field("send-buffer-allocated").put(waiting);
    reply.field("send-buffer-used").put(waiting);
}
