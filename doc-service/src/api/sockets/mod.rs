//! WebSocket clients.
//!
//! # Layout
//!
//! - `direct`: writes from a room straight to a socket.
//! - [`listener`]: accepts sockets and serves HTTP with timeouts. [`incoming`]: limits incoming bytes.
//!   `linger`: closes sockets. [`certificate`]: TLS.
//! - [`admission`]: connection slots, and limits for unauthenticated clients.
//! - [`socket`]: serves one WebSocket client. [`heartbeat`]: its heartbeats.
//! - [`connection`]: the per-client state machine, which turns frames into actions. `identity`: user names in
//!   awareness states.
//! - [`hocuspocus`]: HocuspocusProvider clients.
//! - [`sheet`]: serves the web app's spreadsheet view. `json`: serves API clients, with events and commands.
//! - `redactor`: withholds deleted content from readers.

pub mod admission;
pub mod certificate;
pub mod connection;
mod direct;
pub mod heartbeat;
pub mod hocuspocus;
mod identity;
pub mod incoming;
pub(crate) mod json;
mod linger;
pub mod listener;
mod redactor;
pub mod sheet;
pub mod socket;
