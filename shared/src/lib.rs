//! Definitions that both ends of a connection must agree on. Documents live in separate crates next to `src`,
//! so the node does not depend on them.
//!
//! # Examples
//!
//! All data for a document is stored in a single hash slot.
//!
//! ```
//! use shared::names::DocumentId;
//! use shared::slot::Slot;
//!
//! let id: DocumentId = "notes".parse()?;
//! assert_eq!(id.snapshot_key(), "doc:{notes}");
//! assert_eq!(Slot::for_key(b"doc:{notes}:log"), Slot::for_key(b"notes"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! - [`limits`]: named constants for all limits, with their units.
//! - [`slot`], [`slot_set`], [`epoch`], [`node_id`], [`offset`]: concepts of the Redis Cluster specification.
//! - [`format`](mod@format): the format level, which controls when new formats are used.
//! - [`names`]: a document's key and channel names.
//! - [`error_code`]: the cause of every failure that a client can see.
//! - [`messages`]: markers for translatable strings.
//! - [`resp`]: the protocol between clients and nodes.
//! - [`protocol`]: the messages on a document channel, which are standard y-protocols messages plus the
//!   *saved* message.

pub mod epoch;
pub mod error_code;
pub mod format;
pub mod limits;
pub mod messages;
pub mod names;
pub mod node_id;
pub mod offset;
pub mod protocol;
pub mod resp;
pub mod slot;
pub mod slot_set;
