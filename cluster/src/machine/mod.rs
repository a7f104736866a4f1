//! `rustidocs-node machine`: the two nodes of one machine, in a cluster that arranges itself.
//!
//! From three machines on, each has one primary with an even share of the slots, and the replica of another
//! machine's primary. So any one machine may die: the others have all data, and a majority of the primaries.
//! Two machines have no majority without each other. So one has all slots, and the other a copy.
//!
//! There is no coordinator. Every machine computes the same next step from what gossip says, and the machine
//! that it concerns takes it, by an ordinary `CLUSTER` command. A machine is the hostname that its nodes
//! announce.
//!
//! # Layout
//!
//! - [`arguments`]: the arguments. [`joining`]: founds a cluster, or meets one.
//! - [`plan`]: the next step. Pure. [`arranger`]: takes the steps of this machine when they are safe.

pub mod arguments;
pub mod arranger;
pub mod joining;
pub mod plan;

use std::sync::Arc;

use rustidocs_runtime::client::{Address, ClientConfig};
use shared::resp::Value;

use crate::bus::Bus;
use crate::node::Node;
use crate::rebalance;
use crate::start::RunningNode;

pub use self::arguments::Arguments;

/// A node of this machine, and the way to give it commands.
struct OwnNode {
    node: Arc<Node>,
    bus: Arc<Bus>,
    address: Address,
    client: ClientConfig,
}

impl OwnNode {
    fn of(running: &RunningNode) -> Option<OwnNode> {
        let node = Arc::clone(running.node());
        let client = rebalance::Arguments::of_node(&node.settings.read().0, Default::default()).client();
        let address = Address::new("127.0.0.1", node.config().tls.port);
        Some(OwnNode { bus: node.bus.clone()?, node, address, client })
    }

    async fn ask(&self, words: &[&str]) -> Result<Value, String> {
        self.client.ask(&self.address, words).await
    }
}
