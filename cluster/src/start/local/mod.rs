//! `rustidocs-node local --nodes 3 --port 7000 --dir D [--NAME VALUE]…`: runs several nodes in one process
//! and forms a cluster automatically. Node `i` listens on port `P + i` and stores its files in `D/PORT`. With
//! six or more nodes, half are replicas.
//!
//! - [`arguments`]: parses the arguments. [`form`]: forms the cluster.

pub mod arguments;
pub mod form;

use super::{NodeError, RunningNode};
use crate::config::RawSettings;

pub use self::arguments::LocalArgs;

/// Starts all nodes. If one fails to start, stops the others.
///
/// # Errors
/// Returns the error from the first node that failed to start.
pub fn start(settings: &[RawSettings]) -> Result<Vec<RunningNode>, NodeError> {
    settings.iter().cloned().map(RunningNode::start).collect()
}
