//! RESP2 and RESP3, the protocol between clients and nodes.
//!
//! This module does no I/O. It turns bytes into values, and values into bytes.
//!
//! # Layout
//!
//! - [`request`]: parses client requests as ranges into the read buffer. [`inline`]: splits requests typed
//!   into `nc`.
//! - [`write`]: writes replies and requests into a buffer. [`double`]: writes floating-point numbers.
//! - [`value`]: a reply as a tree. [`reply`]: reads replies from the read buffer. [`boundary`]: finds where
//!   each reply ends.
//! - [`error`]: protocol errors.

pub mod boundary;
pub mod double;
pub mod error;
pub mod inline;
pub mod reply;
pub mod request;
pub mod value;
pub mod write;

pub use error::ProtocolError;
pub use reply::ReplyDecoder;
pub use value::{ServerError, Value};

/// The RESP version of a connection. Connections use RESP2 until the client sends `HELLO 3`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Protocol {
    /// RESP2: simple strings, errors, integers, bulk strings and arrays.
    #[default]
    Resp2,
    /// RESP3: adds maps, sets, pushes, doubles, booleans and a dedicated null.
    Resp3,
}
