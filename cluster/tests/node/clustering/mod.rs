//! Several nodes in cluster mode: membership, routing and failover.

mod bus;
mod duplicate_ids;
mod endpoints;
mod failover;
mod failure_detection;
pub(crate) mod failure_modes;
mod interest;
mod join;
mod keys;
mod local;
mod messages;
mod ownership;
mod partition;
pub(crate) mod proxy;
mod proxy_changes;
mod replicas;
mod replies;
mod tls;
