//! Monitors the cluster and executes this machine's steps in the plan.
//!
//! The plan relies on gossip, which may be slightly stale, so each step waits for the cluster to be stable.
//! Before a replica discards its data, it checks its local cluster state to confirm that the other replicas
//! are in sync.

use std::collections::{BTreeMap, BTreeSet};

use rustidocs_runtime::fs;
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::limits::{LEAVING_PRIORITY, LEFT_FILE, MACHINE_NODES, SAVED_COPIES_MIN, SHARD_COPIES, SLOTS};
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;

use super::plan::{self, LayoutStep, Peer};
use super::silence::{SilentMachines, is_shard_dissolved, is_stranded};
use super::{LocalNode, MachineArgs, bootstrap};
use crate::engine::Engine;
use crate::rebalance::plan::migrate_request;
use crate::start::RunningNode;
use crate::topology::{Member, Topology};

/// Cluster polling interval.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// How long the cluster must be stable before a step is executed. Also used as the retry interval.
const STEADY_FOR: Duration = Duration::from_millis(500);

/// Number of slots moved per migration. Limits the amount of work lost if a migration fails.
const SLOTS_AT_ONCE: usize = 2_048;

/// Reconciles the cluster layout while this machine is a member.
pub async fn run(nodes: &[RunningNode], arguments: &MachineArgs) {
    let own: Vec<LocalNode> = nodes.iter().filter_map(LocalNode::from_running).collect();
    let Some(first) = own.first() else { return };
    // A newly started node does not vote during this period, so it must not become a voter yet.
    let votes_from = Instant::now() + Duration::from_millis(first.node.config().cluster_node_timeout_ms);
    let (mut last, mut reported, mut next_attempt) = (None, String::new(), Instant::now());
    let mut silent = SilentMachines::default();
    loop {
        update_min_copies(&own);
        let timeout = Duration::from_millis(first.node.config().cluster_machine_timeout_ms);
        let seen = first.bus.read(|engine| {
            silent.observe(engine.topology(), Instant::now(), timeout);
            peers(engine, &silent)
        });
        if last.as_ref().is_some_and(|last| *last != seen) {
            next_attempt = Instant::now() + STEADY_FOR;
        }
        if Instant::now() >= next_attempt {
            let state = match reconcile(&own, arguments, &seen, Instant::now() >= votes_from).await {
                Ok(ReconcileState::Left) => {
                    return tracing::info!("this machine can now leave the cluster");
                }
                Ok(ReconcileState::Arranged) => "the cluster is balanced".to_owned(),
                Ok(ReconcileState::Busy) => "rebalancing the cluster".to_owned(),
                Err(why) => format!("cluster rebalancing is on hold: {why}"),
            };
            if state != reported {
                tracing::info!("{state}");
                reported = state;
            }
            next_attempt = Instant::now() + STEADY_FOR;
        }
        last = Some(seen);
        time::sleep(LOOK_EVERY).await;
    }
}

/// Requires two copies of every saved write if the cluster has enough machines for a third one.
fn update_min_copies(own: &[LocalNode]) {
    // A node that has just been reset knows no machines.
    let has_enough_machines = own.iter().any(|node| node.bus.read(count_machines) >= SHARD_COPIES);
    let copies = if has_enough_machines { SAVED_COPIES_MIN } else { 1 };
    for LocalNode { node, .. } in own {
        if node.config().cluster_min_in_sync_copies != copies
            && let Err(error) =
                node.update_settings(&[("cluster-min-in-sync-copies".into(), copies.to_string())])
        {
            tracing::error!(%error, "failed to set the minimum number of copies");
        }
    }
}

/// Counts the machines that are staying, whether or not they respond. A machine that still runs an earlier
/// version has too few nodes for the third copy, and does not count.
fn count_machines(engine: &Engine) -> usize {
    let mut nodes_by_machine: BTreeMap<&str, u16> = BTreeMap::new();
    let staying = engine.topology().members().filter(|member| !is_leaving(engine, member));
    for machine in staying.filter_map(|member| member.hostname.get()) {
        *nodes_by_machine.entry(machine).or_default() += 1;
    }
    nodes_by_machine.values().filter(|nodes| **nodes >= MACHINE_NODES).count()
}

fn is_leaving(engine: &Engine, member: &Member) -> bool {
    let is_me = member.id == engine.topology().my_id();
    let priority = if is_me { engine.settings().replica_priority } else { member.priority };
    priority == LEAVING_PRIORITY
}

enum ReconcileState {
    Arranged,
    Busy,
    Left,
}

async fn reconcile(
    own: &[LocalNode],
    arguments: &MachineArgs,
    seen: &Result<Vec<Peer>, String>,
    may_vote: bool,
) -> Result<ReconcileState, String> {
    if !bootstrap::join(own, arguments).await? {
        return Ok(ReconcileState::Busy);
    }
    for node in own {
        reset_if_obsolete(node).await?;
        forget_dead_nodes(node).await?;
    }
    let peers = seen.as_ref()?;
    if let Some(node) = own.iter().find(|node| node.bus.read(|engine| is_stranded(engine.topology()))) {
        tracing::info!("discarding an outdated replica, because other shards have taken over its slots");
        node.execute(&["CLUSTER", "RESET"]).await?;
        return Ok(ReconcileState::Busy);
    }
    let step = plan::next(peers);
    // A takeover moves no data. It must also work during an upgrade from a version with fewer nodes, or the
    // next machine to be stopped could have a majority of the primaries.
    if !matches!(step, Some(LayoutStep::TakeOver(_))) {
        check_node_counts(peers)?;
    }
    let Some(step) = step else {
        let is_leaving = |peer: &&Peer| peer.is_leaving && peer.machine == arguments.name;
        let leaving: Vec<&Peer> = peers.iter().filter(is_leaving).collect();
        if leaving.is_empty() {
            return Ok(ReconcileState::Arranged);
        } else if leaving.iter().any(|peer| !peer.slots.is_empty()) {
            return Err("cannot remove the last machine".into());
        }
        own.iter().try_for_each(|node| check_is_spare(node, peers))?;
        fs::create_private(&arguments.dir.join(LEFT_FILE), b"").map_err(|error| error.to_string())?;
        return Ok(ReconcileState::Left);
    };
    if let Some(node) = own.iter().find(|node| node.bus.my_id() == step.node())
        && (may_vote || !matches!(step, LayoutStep::TakeOver(_)))
    {
        execute_step(node, &step, peers).await?;
    }
    Ok(ReconcileState::Busy)
}

/// Returns the nodes to use for planning, or the reason why planning is not possible yet.
fn peers(engine: &Engine, silent: &SilentMachines) -> Result<Vec<Peer>, String> {
    let topology = engine.topology();
    let peer = |member: &Member| {
        let is_me = member.id == topology.my_id();
        let machine = member.hostname.get().ok_or("a node has not reported its machine name")?;
        // nodes.conf may be stale for a node that has not responded since startup.
        let answers = member.is_connected() && member.contact.pong_received.is_some();
        if !is_me && !answers {
            return Err(format!("{machine} is not responding"));
        }
        let (id, primary, slots) = (member.id, member.primary, member.slots().clone());
        Ok(Peer { id, machine: machine.to_owned(), is_leaving: is_leaving(engine, member), primary, slots })
    };
    let members = topology.members().filter(|member| !silent.is_left_out(member));
    let mut peers = members.map(peer).collect::<Result<Vec<Peer>, String>>()?;
    peers.sort_by_key(|peer| peer.id);
    for peer in &peers {
        if peers.iter().any(|other| other.machine == peer.machine && other.is_leaving != peer.is_leaving) {
            return Err(format!("only some of the nodes on {} are leaving the cluster", peer.machine));
        }
    }
    if topology.assigned_count() == SLOTS { Ok(peers) } else { Err("some slots have no owner".into()) }
}

/// Checks that all nodes of every machine are known.
fn check_node_counts(peers: &[Peer]) -> Result<(), String> {
    // The nodes of a single machine do not connect to each other.
    if peers.len() == 1 {
        return Ok(());
    }
    for Peer { machine, .. } in peers {
        let count = peers.iter().filter(|peer| peer.machine == *machine).count();
        if count != usize::from(MACHINE_NODES) {
            return Err(format!("found {count} nodes on machine {machine}, expected {MACHINE_NODES}"));
        }
    }
    Ok(())
}

async fn execute_step(node: &LocalNode, step: &LayoutStep, peers: &[Peer]) -> Result<(), String> {
    let machine = |id: NodeId| peers.iter().find(|it| it.id == id).map_or("?", |it| it.machine.as_str());
    match step {
        LayoutStep::TakeOver(_) => {
            node.execute(&["CLUSTER", "FAILOVER"]).await?;
            tracing::info!("taking over as primary from another machine");
        }
        LayoutStep::Replicate { primary, .. } => {
            check_is_spare(node, peers)?;
            node.execute(&["CLUSTER", "REPLICATE", &primary.to_string()]).await?;
            tracing::info!("replicating from the primary on {}", machine(*primary));
        }
        LayoutStep::Release(_) => {
            check_is_spare(node, peers)?;
            node.execute(&["CLUSTER", "RESET"]).await?;
        }
        LayoutStep::Move(_) if node.node.slot_migrations.all().iter().any(|job| job.state().is_active()) => {}
        LayoutStep::Move(step) => {
            let slots: SlotSet = step.slots.iter().take(SLOTS_AT_ONCE).collect();
            node.execute(&Vec::from_iter(migrate_request(&slots, step.to).split(' '))).await?;
            tracing::info!("moving {} slots to {}", slots.len(), machine(step.to));
        }
    }
    Ok(())
}

/// Checks that a node can safely discard its data. This is the case if its shard is empty, or if the
/// replicas that the plan leaves it are in sync.
fn check_is_spare(node: &LocalNode, peers: &[Peer]) -> Result<(), String> {
    let staying = || peers.iter().filter(|peer| !peer.is_leaving);
    let is_last_machine = staying().map(|peer| &peer.machine).collect::<BTreeSet<_>>().len() == 1;
    let is_empty = node.node.keyspace.is_empty();
    let is_spare = node.bus.read(|engine| {
        let topology = engine.topology();
        let (me, Some(primary)) = (topology.me(), topology.my_primary()) else {
            return is_empty && is_empty_shard(topology, topology.me());
        };
        let in_sync = topology.shard(me.shard).and_then(|shard| shard.recorded.as_ref());
        let is_other_replica = |peer: &&Peer| {
            peer.id != me.id
                && peer.primary == Some(primary.id)
                && Some(peer.machine.as_str()) != primary.hostname.get()
        };
        let others: Vec<NodeId> = staying().filter(is_other_replica).map(|peer| peer.id).collect();
        let members = in_sync.iter().flat_map(|set| &set.copies);
        let others_in_sync = members.filter(|copy| others.contains(&copy.node)).count();
        let is_no_protection = is_last_machine || primary.hostname == me.hostname;
        (is_empty && is_empty_shard(topology, primary))
            || (primary.is_connected()
                && primary.serving
                && (is_no_protection || others_in_sync >= others.len().clamp(1, SHARD_COPIES - 1)))
    });
    if is_spare { Ok(()) } else { Err("waiting for a replica to sync".into()) }
}

/// Returns true if this node (or its primary, if it is a replica) owns no slots and is not importing any.
fn is_empty_shard(topology: &Topology, primary: &Member) -> bool {
    primary.is_primary()
        && primary.slots().is_empty()
        && topology.assigned_count() == SLOTS
        && !topology.transfers.values().any(|transfer| transfer.side.is_open())
}

/// Empties a former primary whose slots were moved to other shards while this machine was unreachable.
async fn reset_if_obsolete(node: &LocalNode) -> Result<(), String> {
    let is_obsolete = node.bus.read(|engine| {
        let topology = engine.topology();
        engine.is_obsolete_primary()
            && is_empty_shard(topology, topology.me())
            && is_shard_dissolved(topology)
    });
    if is_obsolete {
        tracing::info!("discarding an outdated copy, because other shards have taken over its slots");
        node.execute(&["FLUSHALL"]).await?;
        node.execute(&["CLUSTER", "RESET"]).await?;
    }
    Ok(())
}

/// Removes failed nodes that own no slots and were superseded by new nodes after a disk replacement. A newly
/// added machine discovers these failed nodes only through gossip, so it has no hostname for them.
async fn forget_dead_nodes(node: &LocalNode) -> Result<(), String> {
    let is_empty = node.node.keyspace.is_empty();
    let (is_orphan, dead) = node.bus.read(|engine| {
        let topology = engine.topology();
        let is_replaced = |dead: &&Member| {
            let heirs = topology.members().filter(|it| it.hostname == dead.hostname && it.is_reachable());
            dead.hostname.get().is_none() || heirs.count() >= usize::from(MACHINE_NODES)
        };
        let dead =
            topology.peers().filter(|it| it.has_joined() && !it.is_reachable() && it.slots().is_empty());
        let is_orphan =
            topology.my_primary().is_some_and(|it| !it.is_reachable() && is_empty_shard(topology, it));
        (is_orphan && is_empty, dead.filter(is_replaced).map(|it| it.id).collect::<Vec<_>>())
    });
    if is_orphan {
        // A shard without slots holds no elections, and a replica cannot forget its primary.
        return node.execute(&["CLUSTER", "RESET"]).await.map(drop);
    }
    for id in dead {
        node.execute(&["CLUSTER", "FORGET", &id.to_string()]).await?;
        tracing::info!(%id, "removing a failed node");
    }
    Ok(())
}
