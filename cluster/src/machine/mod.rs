//! `rustidocs-node machine`: runs one machine's nodes in a self-organizing cluster.
//!
//! With three or more machines, each machine hosts three nodes: a primary that owns an equal share of the
//! slots, and replicas of two other machines' primaries. If any one machine fails, the remaining machines
//! still have two copies of all data and a majority of the primaries. With two machines, neither can form a
//! majority on its own, so one owns all slots and the other hosts a replica.
//!
//! There is no coordinator. Every machine derives the same next step from gossip, and the affected machine
//! executes it with a regular `CLUSTER` command. A machine is identified by the hostname its nodes announce.
//!
//! # Layout
//!
//! - [`arguments`]: argument parsing. [`bootstrap`]: bootstraps or joins a cluster.
//! - [`plan`]: computes the next step; no I/O. [`reconciler`]: executes this machine's steps when safe.
//! - `silence`: decides when to plan without a machine that does not respond.

pub mod arguments;
pub mod bootstrap;
pub mod plan;
pub mod reconciler;
mod silence;

use std::sync::Arc;

use rustidocs_runtime::client::{Address, ClientConfig};
use shared::resp::Value;

use crate::bus::Bus;
use crate::node::Node;
use crate::rebalance;
use crate::start::RunningNode;

pub use self::arguments::MachineArgs;

/// A handle for sending commands to a node on this machine.
struct LocalNode {
    node: Arc<Node>,
    bus: Arc<Bus>,
    address: Address,
    client: ClientConfig,
}

impl LocalNode {
    fn from_running(running: &RunningNode) -> Option<LocalNode> {
        let node = Arc::clone(running.node());
        let client = rebalance::RebalanceArgs::from_settings(&node.settings.read().0, Default::default())
            .client_config();
        let address = Address::new("127.0.0.1", node.config().tls.port);
        Some(LocalNode { bus: node.bus.clone()?, node, address, client })
    }

    async fn execute(&self, argv: &[&str]) -> Result<Value, String> {
        Ok(self.client.query_node(&self.address, argv).await?)
    }
}
