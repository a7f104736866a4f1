//! The external interfaces. Each parses a request, checks permissions, calls a lower layer and responds.
//!
//! - [`http`]: the HTTP API, the web app, and WebSocket upgrades.
//! - [`sockets`]: the listener and WebSocket connections.
//! - [`redis`]: the channels and streams for Redis clients. [`control`]: their requests on `docs:control`.

pub mod control;
pub mod http;
pub mod redis;
pub mod sockets;
