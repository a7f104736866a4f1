//! The external interfaces. Each parses a request, checks permissions, calls a lower layer and responds.
//!
//! - [`http`]: the HTTP API, the web app, and WebSocket upgrades.
//! - [`sockets`]: the listener and WebSocket connections.
//! - [`control`]: the `docs:control` channel, for clients that only speak RESP.

pub mod control;
pub mod http;
pub mod sockets;
