//! The current slot map, and its updates.

use std::sync::{Arc, Weak};

use parking_lot::RwLock;
use tokio::sync::{Notify, watch};

use super::address::Address;
use super::command::Command;
use super::connection::{Failure, Request};
use super::core::Core;
use super::error::ClientError;
use super::info::Info;
use super::nodes::Lane;
use super::slot_map::SlotMap;
use crate::time::{Duration, Instant, sleep, timeout};
use shared::limits::CLUSTER_NODES_MAX;
use shared::resp::Value;
use shared::slot::Slot;

/// Shortest time between two updates of the slot map. So many redirects at once cause only one update.
const REFRESH_REST: Duration = Duration::from_millis(50);

/// The current slot map.
#[derive(Debug)]
pub(crate) struct Topology {
    map: RwLock<Arc<SlotMap>>,
    version: watch::Sender<u64>,
    refresh_wanted: Arc<Notify>,
}

impl Topology {
    /// A map that knows only one node. `refresh_wanted` is notified to request an update.
    pub(crate) fn new(first: Address, refresh_wanted: Arc<Notify>) -> Topology {
        Topology {
            map: RwLock::new(Arc::new(SlotMap::stand_alone(first))),
            version: watch::Sender::new(0),
            refresh_wanted,
        }
    }

    /// The map.
    pub(crate) fn map(&self) -> Arc<SlotMap> {
        Arc::clone(&self.map.read())
    }

    /// Notifies the receiver whenever the map changes.
    pub(crate) fn changes(&self) -> watch::Receiver<u64> {
        self.version.subscribe()
    }

    /// Requests an update soon.
    pub(crate) fn request_refresh(&self) {
        self.refresh_wanted.notify_one();
    }

    /// Records the owner of a slot, as a node reported it.
    pub(crate) fn learn(&self, slot: Slot, owner: Address) {
        {
            let mut map = self.map.write();
            if map.owner(slot) == Some(&owner) {
                return;
            }
            Arc::make_mut(&mut map).set_owner(slot, owner);
        }
        self.version.send_modify(|version| *version += 1);
        self.request_refresh();
    }

    fn replace(&self, new: SlotMap) {
        {
            let mut map = self.map.write();
            if **map == new {
                return;
            }
            *map = Arc::new(new);
        }
        self.version.send_modify(|version| *version += 1);
    }
}

/// Updates the map on request and at regular intervals, until the client is dropped.
pub(crate) async fn keep_fresh(core: Weak<Core>, refresh_wanted: Arc<Notify>, interval: Duration) {
    loop {
        let _ = timeout(interval, refresh_wanted.notified()).await;
        let Some(core) = core.upgrade() else { return };
        if let Err(error) = refresh(&core).await {
            tracing::debug!(%error, "the slot map cannot be renewed");
        }
        drop(core);
        sleep(REFRESH_REST).await;
    }
}

/// Asks one node after the other for the slot map. It begins with the nodes of the known map, from a random
/// one on. The seeds follow. Without cluster mode, a replica is no answer, but the primary that it names is
/// asked too. So the client follows a failover.
pub(crate) async fn refresh(core: &Core) -> Result<(), ClientError> {
    let known = core.topology.map();
    let mut nodes: Vec<Address> = known
        .shards()
        .iter()
        .flat_map(|shard| std::iter::once(&shard.primary).chain(&shard.replicas))
        .cloned()
        .collect();
    let first = core.random_below(nodes.len());
    nodes.rotate_left(first);
    nodes.extend(core.config.seeds.iter().cloned());
    let mut last = ClientError::NoSeeds;
    for index in 0..2 * CLUSTER_NODES_MAX {
        let Some(node) = nodes.get(index).cloned() else { break };
        if nodes[..index].contains(&node) {
            continue;
        }
        match ask(core, &node).await {
            Ok(Answer::Map(map)) => {
                core.nodes.retain(&map);
                core.topology.replace(map);
                return Ok(());
            }
            Ok(Answer::ReplicaOf(primary)) => {
                last = ClientError::Unreachable(format!("{node} is a replica of {primary}"));
                nodes.push(primary);
            }
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// The answer of a node to the question for the slot map.
enum Answer {
    Map(SlotMap),
    /// The node has no cluster mode, and follows this primary.
    ReplicaOf(Address),
}

async fn ask(core: &Core, node: &Address) -> Result<Answer, ClientError> {
    let (mut map, encrypted) = (None, core.config.encryption.is_some());
    for (question, read) in QUESTIONS {
        match ask_for(core, node, Command::new("CLUSTER").arg(question)).await? {
            // A standalone server says that it has no cluster. A server older than Redis Cluster does not
            // know the command.
            Value::Error(error) if error.detail().contains("cluster support disabled") => {
                return ask_role(core, node).await;
            }
            Value::Error(error) if error.detail().to_ascii_lowercase().starts_with("unknown command") => {
                return ask_role(core, node).await;
            }
            // Servers before Redis 7 do not know `SHARDS`.
            Value::Error(error) if error.code() == "ERR" && question == "SHARDS" => {}
            Value::Error(error) => return Err(error.into()),
            answer => {
                map = Some(
                    read(&answer, node, encrypted)
                        .ok_or_else(|| ClientError::unexpected(question, &answer))?,
                );
                break;
            }
        }
    }
    map.filter(|map| !map.shards().is_empty())
        .map(Answer::Map)
        .ok_or_else(|| ClientError::Unreachable(format!("{node} knows no owner of any slot")))
}

/// Asks a standalone server whether it is the primary.
async fn ask_role(core: &Core, node: &Address) -> Result<Answer, ClientError> {
    let info = ask_for(core, node, Command::new("INFO").arg("replication")).await?;
    Ok(match Info::of(&info).and_then(Info::primary) {
        Some(primary) => Answer::ReplicaOf(primary),
        None => Answer::Map(SlotMap::stand_alone(node.clone())),
    })
}

type ReadMap = fn(&Value, &Address, bool) -> Option<SlotMap>;

/// Subcommands of `CLUSTER` that return the slot map, the better one first.
const QUESTIONS: [(&str, ReadMap); 2] = [
    ("SHARDS", SlotMap::from_cluster_shards),
    ("SLOTS", |answer, asked, _| SlotMap::from_cluster_slots(answer, asked)),
];

async fn ask_for(core: &Core, node: &Address, command: Command) -> Result<Value, ClientError> {
    let timeout = core.config.connect_deadline;
    let request = Request { bytes: command.to_request(), replies: 1, timeout, only_on: None };
    let link = core.nodes.link(node, Lane::Calls);
    match link.send(request, Instant::now() + 2 * timeout).await {
        Ok(reply) => Ok(reply.values.into_iter().next().unwrap_or(Value::Null)),
        Err(failure @ Failure::Refused(_)) => Err(failure.into_error(node)),
        Err(failure) => Err(ClientError::Unreachable(failure.words())),
    }
}
