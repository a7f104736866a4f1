//! Messages on the channel of a document: exactly those of y-protocols, and two of our own.
//!
//! A WebSocket frame holds exactly one [`Message`], unless the client asks for a [`pulse`]. So does a message
//! on a channel.
//!
//! # Layout
//!
//! - [`message`]: the messages and their bytes.
//! - [`state_vector`]: the known edits of each client. *Saved* messages use it too.
//! - [`awareness`]: the present clients and their carets, with the rules of y-protocols.
//! - [`pulse`]: signs of life on a WebSocket.
//! - [`lib0`]: numbers, byte strings and texts in the encoding of lib0, read with bounds.

pub mod awareness;
pub mod lib0;
pub mod message;
pub mod pulse;
pub mod state_vector;

pub use awareness::Awareness;
pub use message::{BadMessage, Message};
pub use state_vector::StateVector;
