//! WebSocket clients.
//!
//! # Layout
//!
//! - [`listener`]: accepts sockets and serves HTTP with time limits. [`incoming`]: limits incoming bytes.
//!   `linger`: closes sockets. [`certificate`]: encrypts them.
//! - [`admission`]: the places for connections, and the budget of strangers.
//! - [`socket`]: serves one WebSocket client. [`pulse`]: signs of life for it.
//! - [`connection`]: its state machine: frames go in, outputs come out. `identity`: the names in awareness
//!   states.
//! - [`hocuspocus`]: clients with HocuspocusProvider.
//! - [`sheet`]: serves one browser that shows a spreadsheet.
//! - [`rate`]: limits the messages of one client.

pub mod admission;
pub mod certificate;
pub mod connection;
pub mod hocuspocus;
mod identity;
pub mod incoming;
mod linger;
pub mod listener;
pub mod pulse;
pub mod rate;
pub mod sheet;
pub mod socket;
