//! Engine tests on a simulated network, with no sockets or clocks. Each run is reproducible from its seed.

mod convergence;
mod discovery;
mod duplicate_id;
mod failure_detection;
mod forged;
mod migration;
pub(crate) mod network;
mod ownership;
pub(crate) mod traffic;
