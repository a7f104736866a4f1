//! Commands that operate on keys and do not depend on connection or node state. All other commands are in
//! `server::command`.
//!
//! # Layout
//!
//! - [`table`]: key commands by name; [`spec`]: command metadata.
//! - [`args`], [`reply`], [`error`]: handler input and output.
//! - [`key_context`]: a handler's view of the keyspace while its slot is locked; `pending_effects`: side
//!   effects deferred until the command finishes.
//! - [`clock`]: a command's view of time; [`expiry_format`]: TTL arguments; [`float`]: float parsing;
//!   [`long_double`]: float addition.
//! - `database`: translates key names for numbered databases.
//! - [`expiry_options`]: expiry options for writes; `expired_fields`: removal of expired hash fields.
//! - [`notify`]: keyspace notifications. `collection`: helpers for collection commands.
//! - One module per command group, listing its commands in `COMMANDS`.

pub mod args;
pub mod clock;
pub mod collection;
mod database;
pub mod error;
pub(crate) mod expired_fields;
pub mod expiry_format;
pub mod expiry_options;
pub mod float;
pub mod geo;
pub mod hash;
pub mod hyperloglog;
pub mod key_context;
pub mod keys;
pub mod list;
pub mod long_double;
pub mod notify;
pub(crate) mod pending_effects;
pub mod reply;
pub mod set;
pub mod sorted_set;
pub mod spec;
pub mod stream;
pub mod string;
pub mod table;

pub use args::{Args, OwnedRequest};
pub use clock::Clock;
pub use error::{CommandError, Result};
pub(crate) use error::{bail, ensure};
pub use key_context::KeyContext;
pub use reply::Reply;
pub(crate) use spec::with;
pub use spec::{CommandGroup, CommandSpec, KeySpec, KeysCommand, flag};
