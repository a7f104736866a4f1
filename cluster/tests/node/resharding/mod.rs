//! Moving slots between nodes.

pub(crate) mod manual;
mod rebalance;
mod redis_cli;
mod replicas;
mod streamed;
