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
//! - [`presence`] (feature `document`): the content of an awareness state, as we and the browser editors
//!   write it. [`person`]: name and colour of a person. [`colors`]: a different colour for everybody.
//!   [`access`]: the right of a person.
//! - [`pulse`]: signs of life on a WebSocket.
//! - [`lib0`]: numbers, byte strings and texts in the encoding of lib0, read with bounds.

#[cfg(feature = "document")]
pub mod access;
pub mod awareness;
#[cfg(feature = "document")]
pub mod colors;
pub mod lib0;
pub mod message;
#[cfg(feature = "document")]
pub mod person;
#[cfg(feature = "document")]
pub mod presence;
pub mod pulse;
pub mod state_vector;

#[cfg(feature = "document")]
pub use access::{Access, Role};
pub use awareness::Awareness;
pub use message::{BadMessage, Message};
pub use state_vector::StateVector;
