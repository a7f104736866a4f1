//! The parts that both ends of a connection must agree on. Documents are in crates of their own, in the
//! folders beside `src`, so that the node does not depend on them.
//!
//! # Examples
//!
//! Everything of one document lies in one slot.
//!
//! ```
//! use shared::names::DocumentId;
//! use shared::slot::Slot;
//!
//! let id: DocumentId = "notes".parse()?;
//! assert_eq!(id.snapshot_key(), "doc:{notes}");
//! assert_eq!(Slot::of_key(b"doc:{notes}:log"), Slot::of_key(b"notes"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! - [`limits`]: every bound by name, with its unit.
//! - [`slot`], [`slot_set`], [`epoch`], [`node_id`], [`offset`]: concepts of the Redis Cluster specification.
//! - [`names`]: names of keys and channels of a document.
//! - [`messages`]: marks of the texts that are translated.
//! - [`resp`]: the protocol between clients and nodes.
//! - [`protocol`]: the messages of a document's channel: y-protocols, byte for byte, and *saved*.

pub mod epoch;
pub mod limits;
pub mod messages;
pub mod names;
pub mod node_id;
pub mod offset;
pub mod protocol;
pub mod resp;
pub mod slot;
pub mod slot_set;
