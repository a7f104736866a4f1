//! Connections: from the socket to the command table and back.
//!
//! # Layout
//!
//! - [`listener`]: accepts connections. [`housekeeping`]: background tasks.
//! - [`connection`]: one connection: reads, runs, writes. `dispatch`: one request. `forwarding`: requests for
//!   other nodes. `prefetch`: fetches the memory for later requests. `timing`: command timing. [`blocked`]:
//!   events that block a client. `pause`: the commands that CLIENT PAUSE holds back.
//! - `barrier`: decides when a reply may leave. `scratch`: buffers that the connections of a worker share.
//! - `http`: the HTTP port. `invalidation`: removes keys by pattern. `local_client`: their way to the
//!   commands.
//! - [`session`]: the state of a connection. [`tracking`]: pushes for its cache. [`monitor`]: MONITOR.
//! - [`scripting`]: Lua scripts and functions.
//! - [`command`]: commands about connections and the node, and the table of all commands.

pub mod access;
mod barrier;
pub mod blocked;
pub mod command;
pub mod connection;
mod dispatch;
mod forwarding;
pub mod housekeeping;
mod http;
mod invalidation;
pub mod listener;
mod local_client;
pub mod monitor;
mod pause;
mod prefetch;
mod scratch;
pub mod scripting;
pub mod session;
mod timing;
pub mod tracking;

#[cfg(test)]
pub(crate) mod tests;
