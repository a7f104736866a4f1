//! Watches the cluster, and takes the steps of the plan that concern this machine.
//!
//! The plan knows only what gossip says, which may be a moment old. So a step waits until nothing has changed
//! for a while. Before a replica gives up its copy, it checks by its own knowledge that another one is in
//! sync.

use std::collections::BTreeSet;

use rustidocs_runtime::fs;
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::limits::{LEAVING_PRIORITY, LEFT_FILE, MACHINE_NODES, SLOTS};
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;

use super::plan::{self, Peer, Step};
use super::{Arguments, OwnNode, joining};
use crate::engine::Engine;
use crate::start::RunningNode;
use crate::topology::{Member, Topology};

/// Time between two looks at the cluster.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// Time for which the cluster must have looked the same before a step, and between two attempts.
const STEADY_FOR: Duration = Duration::from_millis(500);

/// Number of slots in one migration. If it fails, at most the work for these is lost.
const SLOTS_AT_ONCE: usize = 2_048;

/// Arranges the cluster, for as long as this machine belongs to it.
pub async fn run(nodes: &[RunningNode], arguments: &Arguments) {
    let own: Vec<OwnNode> = nodes.iter().filter_map(OwnNode::of).collect();
    let Some(first) = own.first() else { return };
    // A node that has just started gives no vote for this time, so it must not become a voter before.
    let votes_from = Instant::now() + Duration::from_millis(first.node.config().cluster_node_timeout_ms);
    let (mut last, mut told, mut next_attempt) = (None, String::new(), Instant::now());
    loop {
        let seen = first.bus.read(peers);
        if last.as_ref().is_some_and(|last| *last != seen) {
            next_attempt = Instant::now() + STEADY_FOR;
        }
        if Instant::now() >= next_attempt {
            let state = match act(&own, arguments, &seen, Instant::now() >= votes_from).await {
                Ok(State::Left) => return tracing::info!("the cluster does not need this machine any more"),
                Ok(State::Arranged) => "the cluster is arranged".to_owned(),
                Ok(State::Busy) => "the cluster is being arranged".to_owned(),
                Err(why) => format!("arranging the cluster waits: {why}"),
            };
            if state != told {
                tracing::info!("{state}");
                told = state;
            }
            next_attempt = Instant::now() + STEADY_FOR;
        }
        last = Some(seen);
        time::sleep(LOOK_EVERY).await;
    }
}

enum State {
    Arranged,
    Busy,
    Left,
}

async fn act(
    own: &[OwnNode],
    arguments: &Arguments,
    seen: &Result<Vec<Peer>, String>,
    may_vote: bool,
) -> Result<State, String> {
    if !joining::join(own, arguments).await? {
        return Ok(State::Busy);
    }
    for node in own {
        forget_the_dead(node).await?;
    }
    let peers = seen.as_ref()?;
    let Some(step) = plan::next(peers) else {
        let is_leaving = |peer: &&Peer| peer.is_leaving && peer.machine == arguments.name;
        let leaving: Vec<&Peer> = peers.iter().filter(is_leaving).collect();
        if leaving.is_empty() {
            return Ok(State::Arranged);
        } else if leaving.iter().any(|peer| !peer.slots.is_empty()) {
            return Err("no machine would stay".into());
        }
        own.iter().try_for_each(|node| check_is_spare(node, peers))?;
        fs::create_private(&arguments.dir.join(LEFT_FILE), b"").map_err(|error| error.to_string())?;
        return Ok(State::Left);
    };
    if let Some(node) = own.iter().find(|node| node.bus.my_id() == step.node())
        && (may_vote || !matches!(step, Step::TakeOver(_)))
    {
        take(node, &step, peers).await?;
    }
    Ok(State::Busy)
}

/// Returns the nodes for the plan, or the reason why there is no plan now.
fn peers(engine: &Engine) -> Result<Vec<Peer>, String> {
    let topology = engine.topology();
    let peer = |member: &Member| {
        let is_me = member.id == topology.my_id();
        let machine = member.hostname.get().ok_or("a node has not said the name of its machine")?;
        // What nodes.conf says of a node that has not answered since the start may be old.
        let answers = member.is_linked() && member.contact.pong_received.is_some();
        if !is_me && !answers {
            return Err(format!("{machine} does not answer"));
        }
        let priority = if is_me { engine.settings().replica_priority } else { member.priority };
        let (id, primary, slots) = (member.id, member.primary, member.slots().clone());
        Ok(Peer { id, machine: machine.to_owned(), is_leaving: priority == LEAVING_PRIORITY, primary, slots })
    };
    let mut peers = topology.members().map(peer).collect::<Result<Vec<Peer>, String>>()?;
    peers.sort_by_key(|peer| peer.id);
    for peer in &peers {
        let nodes: Vec<&Peer> = peers.iter().filter(|it| it.machine == peer.machine).collect();
        // The nodes of a single machine have not met yet.
        if nodes.len() != usize::from(MACHINE_NODES) && peers.len() > 1 {
            return Err(format!("{} nodes have the name {}, not {MACHINE_NODES}", nodes.len(), peer.machine));
        } else if nodes.iter().any(|it| it.is_leaving != peer.is_leaving) {
            return Err(format!("only one node of {} leaves", peer.machine));
        }
    }
    if topology.assigned() == SLOTS { Ok(peers) } else { Err("some slots have no owner".into()) }
}

async fn take(node: &OwnNode, step: &Step, peers: &[Peer]) -> Result<(), String> {
    let machine = |id: NodeId| peers.iter().find(|it| it.id == id).map_or("?", |it| it.machine.as_str());
    match step {
        Step::TakeOver(_) => {
            node.ask(&["CLUSTER", "FAILOVER"]).await?;
            tracing::info!("takes a primary over from another machine");
        }
        Step::Replicate { primary, .. } => {
            check_is_spare(node, peers)?;
            node.ask(&["CLUSTER", "REPLICATE", &primary.to_string()]).await?;
            tracing::info!("keeps a copy of the primary of {}", machine(*primary));
        }
        Step::Release(_) => {
            check_is_spare(node, peers)?;
            node.ask(&["CLUSTER", "RESET"]).await?;
        }
        Step::Move(_) if node.node.slot_migrations.all().iter().any(|job| job.state().is_active()) => {}
        Step::Move(step) => {
            let slots: SlotSet = step.slots.iter().take(SLOTS_AT_ONCE).collect();
            let bounds = slots.ranges().into_iter().flat_map(|range| [*range.start(), *range.end()]);
            let words: Vec<String> =
                bounds.map(|slot| slot.to_string()).chain(["NODE".into(), step.to.to_string()]).collect();
            let command = ["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE"].into_iter();
            node.ask(&command.chain(words.iter().map(String::as_str)).collect::<Vec<_>>()).await?;
            tracing::info!("gives {} slots to {}", slots.len(), machine(step.to));
        }
    }
    Ok(())
}

/// Checks that a node may give up what it holds: its shard has nothing, or is as safe without it.
fn check_is_spare(node: &OwnNode, peers: &[Peer]) -> Result<(), String> {
    let staying = || peers.iter().filter(|peer| !peer.is_leaving);
    let is_last_machine = staying().map(|peer| &peer.machine).collect::<BTreeSet<_>>().len() == 1;
    let is_empty = node.node.keyspace.is_empty();
    let is_spare = node.bus.read(|engine| {
        let topology = engine.topology();
        let (me, Some(primary)) = (topology.me(), topology.my_primary()) else {
            return is_empty && has_nothing(topology, topology.me());
        };
        let in_sync = topology.shard(me.shard).and_then(|shard| shard.recorded.as_ref());
        let is_other_copy = |peer: &Peer| {
            peer.id != me.id
                && Some(peer.machine.as_str()) != primary.hostname.get()
                && in_sync.is_some_and(|set| set.copies.iter().any(|copy| copy.node == peer.id))
        };
        let is_no_protection = is_last_machine || primary.hostname == me.hostname;
        (is_empty && has_nothing(topology, primary))
            || (primary.is_linked() && primary.serving && (is_no_protection || staying().any(is_other_copy)))
    });
    if is_spare { Ok(()) } else { Err("another copy is not in sync yet".into()) }
}

/// True if this node, or its primary, has no slots and gets none now.
fn has_nothing(topology: &Topology, primary: &Member) -> bool {
    primary.is_primary()
        && primary.slots().is_empty()
        && topology.assigned() == SLOTS
        && !topology.transfers.values().any(|transfer| transfer.side.is_open())
}

/// Forgets dead nodes without slots if their machine has new ones, because it got a new disk. A new machine
/// has only heard rumors of those, and knows no name.
async fn forget_the_dead(node: &OwnNode) -> Result<(), String> {
    let is_empty = node.node.keyspace.is_empty();
    let (is_orphan, dead) = node.bus.read(|engine| {
        let topology = engine.topology();
        let is_replaced = |dead: &&Member| {
            let heirs = topology.members().filter(|it| it.hostname == dead.hostname && it.reachable());
            dead.hostname.get().is_none() || heirs.count() >= usize::from(MACHINE_NODES)
        };
        let dead = topology.peers().filter(|it| it.joined() && !it.reachable() && it.slots().is_empty());
        let is_orphan = topology.my_primary().is_some_and(|it| !it.reachable() && has_nothing(topology, it));
        (is_orphan && is_empty, dead.filter(is_replaced).map(|it| it.id).collect::<Vec<_>>())
    });
    if is_orphan {
        // Nobody is elected in a shard without slots, and a replica cannot forget its primary.
        return node.ask(&["CLUSTER", "RESET"]).await.map(drop);
    }
    for id in dead {
        node.ask(&["CLUSTER", "FORGET", &id.to_string()]).await?;
        tracing::info!(%id, "forgets a dead node");
    }
    Ok(())
}
