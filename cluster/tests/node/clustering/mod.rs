//! Several nodes in cluster mode: membership, routing and failover.

mod bus;
mod duplicate_ids;
mod endpoints;
mod failing;
mod failover;
mod interest;
mod joining;
mod keys;
mod local;
mod messages;
mod owning;
mod partition;
pub(crate) mod proxy;
mod proxy_changes;
mod replicas;
mod replies;
mod tls;
pub(crate) mod troubles;
