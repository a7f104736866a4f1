//! Connection handling: reading requests, dispatching commands and sending replies.
//!
//! # Layout
//!
//! - [`listener`]: accepts connections. [`housekeeping`]: background tasks.
//! - [`connection`]: the read, execute, write loop. `dispatch`: a single request. `forwarding`: requests for
//!   other nodes. `prefetch`: prefetches memory for upcoming requests. `timing`: command timing. [`blocked`]:
//!   events that block a client. `pause`: the commands blocked by CLIENT PAUSE. `cold`: loads cold values.
//! - `admission`: the checks that a request passes before it runs. [`access`]: permissions.
//! - `barrier`: decides when a reply can be sent. `scratch`: buffers shared by a worker's connections.
//! - `http`: the HTTP port. `invalidation`: deletes keys by pattern. `local_client`: the in-process client
//!   that these two modules use to run commands.
//! - [`session`]: connection state. [`tracking`]: client-side cache invalidation. [`monitor`]: MONITOR.
//! - [`scripting`]: Lua scripts and functions. `relay`: tunnels to other nodes.
//! - [`command`]: connection and server commands, and the command table.

pub mod access;
mod admission;
mod barrier;
pub mod blocked;
mod cold;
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
mod relay;
mod scratch;
pub mod scripting;
pub mod session;
mod timing;
pub mod tracking;

#[cfg(test)]
pub(crate) mod tests;
