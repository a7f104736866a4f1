//! The requests on `docs:control` (`doc-service/CONTROL.md`). [`redis`](super::redis) receives them, and
//! decides which service executes them.
//!
//! # Layout
//!
//! - [`request`]: the messages.
//! - [`handler`]: executes requests, and reacts to the events from other services.

pub mod handler;
pub mod request;
