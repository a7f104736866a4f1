//! `nodes.conf`: a node's persistent state, in Redis's text format.
//!
//! The file has one line per node in `CLUSTER NODES` format, followed by
//! `vars currentEpoch N lastVoteEpoch N`. Our extensions come next: a line for each shard that has records, a
//! line for each unfinished slot transfer, and a line for the primary state. Nodes that are still in the
//! handshake are omitted because their IDs are temporary.
//!
//! - [`parse`]: the parser. It is strict: a corrupt file aborts startup.
//! - [`extensions`]: our extra lines for shards and transfers.
//! - [`file`]: the file on disk, synced before the node sends anything that depends on it. Its last line,
//!   `journal NUMBER [file IDENTITY]`, identifies its journal, and the file itself as opposed to a copy.
//! - [`journal`]: the changes made since the file was last replaced. The file is replaced once the journal is
//!   one second old.

pub mod extensions;
pub mod file;
pub mod journal;
pub mod parse;

use super::Topology;
use super::describe::{self, WallClock};

pub use parse::{ParseNodesConfError, parse};

/// Renders the file contents.
pub fn render(topology: &Topology, clock: WallClock) -> String {
    #[cfg(feature = "sim")]
    if rustidocs_runtime::sim::trigger_bug("vote-not-persisted") {
        return render_lines(&without_votes(topology), clock);
    }
    render_lines(topology, clock)
}

/// Injects a bug for testing by omitting votes from the file.
#[cfg(feature = "sim")]
fn without_votes(topology: &Topology) -> Topology {
    let mut topology = topology.clone();
    topology.last_vote_epoch = shared::epoch::Epoch::default();
    topology.clear_votes(None);
    topology
}

fn render_lines(topology: &Topology, clock: WallClock) -> String {
    let mut text = describe::nodes_with_shards(topology, clock);
    text.push_str(&format!(
        "vars currentEpoch {} lastVoteEpoch {}\n",
        topology.current_epoch, topology.last_vote_epoch
    ));
    text.push_str(&extensions::render(topology));
    text
}
