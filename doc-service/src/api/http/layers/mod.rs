//! Middleware, in the order in which a request passes through it.
//!
//! - [`logging`]: request ids, spans, log lines and metrics.
//! - [`origin`]: cross-origin requests.
//! - [`policy`]: each route's timeout and body limit. [`conditions`]: conditional requests.

pub mod conditions;
pub mod logging;
pub mod origin;
pub mod policy;
