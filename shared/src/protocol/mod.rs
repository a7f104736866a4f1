//! Document channel messages: the y-protocols messages, plus two of our own.
//!
//! Each channel message contains exactly one [`Message`]. The same is true of each WebSocket frame, unless
//! the client has enabled the [`heartbeat`] protocol.
//!
//! # Layout
//!
//! - [`message`]: the messages and their encoding.
//! - [`state_vector`]: tracks which edits have been received from each client. Also used in *saved* messages.
//! - [`awareness`]: active clients and their carets, following y-protocols.
//! - [`heartbeat`]: WebSocket heartbeats.
//! - [`lib0`]: bounds-checked lib0 encoding of numbers, byte strings and text.

pub mod awareness;
pub mod heartbeat;
pub mod lib0;
pub mod message;
pub mod state_vector;

pub use awareness::Awareness;
pub use message::{InvalidMessage, Message};
pub use state_vector::StateVector;
