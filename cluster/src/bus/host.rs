//! The interface between a bus and its node.

use std::pin::Pin;
use std::sync::Arc;

use crate::engine::Effect;
use crate::engine::failover::LogStatus;
use crate::topology::Topology;

/// The node that a bus belongs to.
pub trait BusHost: Send + Sync {
    /// The node's log status.
    fn log_status(&self) -> LogStatus;

    /// Applies an [`Effect`] to the node. The caller holds the engine lock and passes the engine's current
    /// `topology`.
    fn apply(self: Arc<Self>, effect: Effect, topology: &Topology);

    /// Spawns a task on one of the node's workers.
    fn spawn(&self, task: Pin<Box<dyn Future<Output = ()> + Send>>);
}
