//! Forms a cluster from in-process nodes, using the same commands as `redis-cli --cluster create`.
//!
//! Each step first checks whether it has already been completed, so only the remaining steps run after a
//! restart, even if setup was interrupted.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use rustidocs_runtime::time::{self, Duration, Instant};
use shared::limits::SLOTS;
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;

use crate::bus::Bus;
use crate::node::Node;
use crate::start::RunningNode;
use crate::topology::Member;

/// Polling interval while the cluster forms, in milliseconds.
const LOOK_MS: u64 = 50;
/// Delay before retrying a failed handshake, in milliseconds.
const MEET_AGAIN_MS: u64 = 2_000;

/// Forms the cluster and reports success once the cluster state is `ok` on every node. The nodes listed after
/// the primaries are assigned to them as replicas, round-robin.
pub async fn form_cluster(nodes: &[RunningNode], primaries: usize) {
    let buses: Vec<Arc<Bus>> = nodes.iter().filter_map(|running| running.node().bus.clone()).collect();
    if let Err(why) = assign_slots(&buses[..primaries.min(buses.len())]) {
        return tracing::error!(why, "cannot create the cluster: failed to write nodes.conf");
    }
    let ip = nodes.first().map_or(IpAddr::V4(Ipv4Addr::LOCALHOST), node_ip);
    let mut meet_at = Instant::now();
    while !is_formed(&buses) {
        if Instant::now() >= meet_at {
            meet_at = Instant::now() + Duration::from_millis(MEET_AGAIN_MS);
            meet(&buses, ip);
        }
        time::sleep(Duration::from_millis(LOOK_MS)).await;
    }
    for (index, running) in nodes.iter().enumerate().skip(primaries) {
        let primary = buses[index % primaries].my_id();
        if let Err(why) = replicate(running.node(), primary) {
            tracing::error!(why, "a node did not become a replica");
        }
    }
    tracing::info!(nodes = buses.len(), primaries, "Cluster created: all slots are covered");
}

/// Makes a new node a replica. A node that owns slots or already has a primary is an existing member and is
/// left unchanged.
fn replicate(node: &Node, primary: NodeId) -> Result<(), String> {
    let Some(bus) = &node.bus else { return Ok(()) };
    let is_new = |member: &Member| member.primary.is_none() && member.slots().is_empty();
    if !bus.read(|engine| is_new(engine.topology().me())) {
        return Ok(());
    }
    let is_empty = node.keyspace.is_empty();
    bus.execute(|engine, now, rng| engine.replicate(primary, is_empty, now, rng))?
        .map_err(|error| error.to_string())?;
    if let Some(source) = node.my_primary() {
        node.replication.follow(&node.keyspace, source);
    }
    Ok(())
}

/// Evenly distributes the slots that every node reports as unassigned.
fn assign_slots(buses: &[Arc<Bus>]) -> Result<(), String> {
    let free = buses.iter().map(|bus| bus.read(|engine| engine.topology().unassigned()));
    let free = free.reduce(|a, b| a.iter().filter(|&slot| b.contains(slot)).collect()).unwrap_or_default();
    for (index, bus) in buses.iter().enumerate() {
        let share: SlotSet = free.iter().filter(|slot| slot.index() * buses.len() / SLOTS == index).collect();
        if share.is_empty() {
            continue;
        }
        bus.execute(|engine, _, _| {
            // This cannot be rejected, since the slots are unassigned. The epoch only avoids a collision.
            let epoch = i64::try_from(index).unwrap_or_default() + 1;
            let added = engine.add_slots(&share).and_then(|()| engine.set_config_epoch(epoch));
            if let Err(error) = added {
                tracing::debug!(%error, "skipping a completed cluster setup step");
            }
        })?;
    }
    Ok(())
}

/// Sends MEET from the first node to every node that it has not discovered yet.
fn meet(buses: &[Arc<Bus>], ip: IpAddr) {
    let Some((first, others)) = buses.split_first() else { return };
    for other in others {
        let (id, address) = other.read(|engine| (engine.topology().my_id(), engine.topology().me().address));
        let Some(address) = address else { continue };
        let met = first.execute(|engine, now, rng| {
            if !engine.topology().member(id).is_some_and(Member::has_joined) {
                engine.meet(ip, address.port, address.bus_port, now, rng);
            }
        });
        if let Err(why) = met {
            tracing::warn!(why, "cannot write nodes.conf");
        }
    }
}

/// Returns true if every node has discovered all of its peers and reports the cluster state as `ok`.
fn is_formed(buses: &[Arc<Bus>]) -> bool {
    let ids: Vec<_> = buses.iter().map(|bus| bus.read(|engine| engine.topology().my_id())).collect();
    let knows_all = |bus: &Arc<Bus>| {
        bus.read(|engine| {
            engine.is_up()
                && ids.iter().all(|&id| engine.topology().member(id).is_some_and(Member::has_joined))
        })
    };
    buses.iter().all(knows_all)
}

/// The IP that local nodes use to reach each other: their first listen address.
fn node_ip(running: &RunningNode) -> IpAddr {
    let config = running.node().config();
    let listened = config.bind.iter().find_map(|host| host.trim_start_matches('-').parse::<IpAddr>().ok());
    listened.filter(|ip| !ip.is_unspecified()).unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST))
}
