//! `nodes.conf`: the facts that a node must not forget, in the text format of Redis.
//!
//! Each node has one line in the form of `CLUSTER NODES`. Then comes `vars currentEpoch N lastVoteEpoch N`.
//! Our own lines follow: one for each shard with records, one for each unfinished transfer of slots, and one
//! for the state of a primary. Nodes in handshake are left out, because their names are temporary.
//!
//! - [`parse`]: reads the text. It is strict: a damaged file stops the start.
//! - [`extensions`]: our own lines about shards and transfers.
//! - [`file`]: the file on disk. It is synced before the node says anything that depends on it. Its last
//!   line, `journal NUMBER`, names its journal.
//! - [`journal`]: the changes since the file was replaced. The file is replaced when the journal is a second
//!   old.

pub mod extensions;
pub mod file;
pub mod journal;
pub mod parse;

use super::Topology;
use super::describe::{self, WallClock};

pub use parse::{BadNodesConf, parse};

/// Writes the text of the file.
pub fn render(topology: &Topology, clock: WallClock) -> String {
    #[cfg(feature = "sim")]
    if rustidocs_runtime::sim::strikes("vote-not-persisted") {
        return rendered(&forgetful(topology), clock);
    }
    rendered(topology, clock)
}

/// A planted fault: the votes are missing in the file.
#[cfg(feature = "sim")]
fn forgetful(topology: &Topology) -> Topology {
    let mut topology = topology.clone();
    topology.last_vote_epoch = shared::epoch::Epoch::default();
    topology.forget_votes(None);
    topology
}

fn rendered(topology: &Topology, clock: WallClock) -> String {
    let mut text = describe::nodes_with_shards(topology, clock);
    text.push_str(&format!(
        "vars currentEpoch {} lastVoteEpoch {}\n",
        topology.current_epoch, topology.last_vote_epoch
    ));
    text.push_str(&extensions::render(topology));
    text
}
