//! Maintains the current slot map.

use std::sync::{Arc, Weak};

use parking_lot::RwLock;
use tokio::sync::{Notify, watch};

use super::address::Address;
use super::command::Command;
use super::connection::{Failure, LinkRequest};
use super::core::Core;
use super::error::ClientError;
use super::info::Info;
use super::nodes::Lane;
use super::slot_map::SlotMap;
use crate::time::{Duration, Instant, sleep, timeout};
use shared::limits::CLUSTER_NODES_MAX;
use shared::resp::{ServerError, Value};
use shared::slot::Slot;

/// Minimum interval between slot map refreshes, so that a burst of redirects triggers only one refresh.
const REFRESH_REST: Duration = Duration::from_millis(50);

/// The current slot map.
#[derive(Debug)]
pub(crate) struct Topology {
    map: RwLock<Arc<SlotMap>>,
    version: watch::Sender<u64>,
    refresh_wanted: Arc<Notify>,
}

impl Topology {
    /// Creates a map with a single node. `refresh_wanted` is notified to request a refresh.
    pub(crate) fn new(first: Address, refresh_wanted: Arc<Notify>) -> Topology {
        Topology {
            map: RwLock::new(Arc::new(SlotMap::standalone(first))),
            version: watch::Sender::new(0),
            refresh_wanted,
        }
    }

    /// Returns the current slot map.
    pub(crate) fn map(&self) -> Arc<SlotMap> {
        Arc::clone(&self.map.read())
    }

    /// Returns a receiver that is notified whenever the map changes.
    pub(crate) fn watch_changes(&self) -> watch::Receiver<u64> {
        self.version.subscribe()
    }

    /// Schedules a refresh.
    pub(crate) fn request_refresh(&self) {
        self.refresh_wanted.notify_one();
    }

    /// Records a slot's owner as reported by a node.
    pub(crate) fn record_owner(&self, slot: Slot, owner: Address) {
        let mut map = self.map.write();
        if map.owner(slot) != Some(&owner) {
            Arc::make_mut(&mut map).set_owner(slot, owner);
            self.version.send_modify(|version| *version += 1);
            self.request_refresh();
        }
    }

    fn replace(&self, new: SlotMap) {
        let mut map = self.map.write();
        if **map != new {
            *map = Arc::new(new);
            self.version.send_modify(|version| *version += 1);
        }
    }
}

/// Refreshes the map periodically and on request, until the client is dropped.
pub(crate) async fn refresh_loop(core: Weak<Core>, refresh_wanted: Arc<Notify>, interval: Duration) {
    loop {
        let _ = timeout(interval, refresh_wanted.notified()).await;
        let Some(core) = core.upgrade() else { return };
        if let Err(error) = refresh(&core).await {
            tracing::debug!(%error, "failed to refresh the slot map");
        }
        drop(core);
        sleep(REFRESH_REST).await;
    }
}

/// Queries nodes for the slot map one at a time. Known nodes are tried first, starting with a random node,
/// followed by the seeds. If a non-cluster node turns out to be a replica, its primary is queried instead, so
/// that the client follows a failover.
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
        match query_topology(core, &node).await {
            Ok(TopologyReply::Map(map)) => {
                core.nodes.retain(&map);
                core.topology.replace(map);
                return Ok(());
            }
            Ok(TopologyReply::ReplicaOf(primary)) => {
                last = ClientError::Unreachable(format!("{node} is a replica of {primary}"));
                nodes.push(primary);
            }
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// A node's reply to a slot map query.
enum TopologyReply {
    Map(SlotMap),
    /// The node is not in cluster mode and is a replica of the given primary.
    ReplicaOf(Address),
}

async fn query_topology(core: &Core, node: &Address) -> Result<TopologyReply, ClientError> {
    // A standalone server replies that cluster support is disabled. A server that predates Redis Cluster does
    // not recognize the command.
    let is_standalone = |error: &ServerError| {
        error.is_cluster_disabled() || error.detail().to_ascii_lowercase().starts_with("unknown command")
    };
    for question in ["SHARDS", "SLOTS"] {
        let reply = send_query(core, node, Command::new("CLUSTER").arg(question)).await?;
        let map = match (&reply, question) {
            (Value::Error(error), _) if is_standalone(error) => return query_role(core, node).await,
            // Servers before Redis 7 lack `SHARDS`.
            (Value::Error(error), "SHARDS") if error.code() == "ERR" => continue,
            (Value::Error(error), _) => return Err(error.clone().into()),
            (_, "SHARDS") => SlotMap::from_cluster_shards(&reply, node, core.config.encryption.is_some()),
            _ => SlotMap::from_cluster_slots(&reply, node),
        };
        match map.ok_or_else(|| ClientError::unexpected_reply(question, &reply))? {
            map if map.shards().is_empty() => break,
            map => return Ok(TopologyReply::Map(map)),
        }
    }
    Err(ClientError::Unreachable(format!("{node} reports no assigned slots")))
}

/// Checks whether a standalone server is the primary.
async fn query_role(core: &Core, node: &Address) -> Result<TopologyReply, ClientError> {
    let info = send_query(core, node, Command::new("INFO").arg("replication")).await?;
    Ok(match Info::from_reply(&info).and_then(Info::primary) {
        Some(primary) => TopologyReply::ReplicaOf(primary),
        None => TopologyReply::Map(SlotMap::standalone(node.clone())),
    })
}

async fn send_query(core: &Core, node: &Address, command: Command) -> Result<Value, ClientError> {
    let timeout = core.config.connect_deadline;
    let request = LinkRequest { bytes: command.to_request(), replies: 1, timeout, only_on: None };
    let link = core.nodes.link(node, Lane::Calls);
    match link.send(request, Instant::now() + 2 * timeout).await {
        Ok(reply) => Ok(reply.values.into_iter().next().unwrap_or(Value::Null)),
        Err(failure @ Failure::Rejected(_)) => Err(failure.into_error(node)),
        Err(failure) => Err(ClientError::Unreachable(failure.message())),
    }
}
