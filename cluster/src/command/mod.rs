//! Commands on keys. They know neither the connection nor the node. `server::command` has the commands that
//! do.
//!
//! # Layout
//!
//! - [`table`]: commands on keys by name; [`spec`]: the columns of the table.
//! - [`args`], [`reply`], [`error`]: input and output of a handler.
//! - [`key_context`]: the keyspace as a handler sees it, under the lock of its slot; `pending_effects`:
//!   effects that are handled after the command.
//! - [`clock`]: the time, as a command sees it; [`deadline`]: times to live; [`float`]: parsing of floats;
//!   [`long_double`]: sums of them.
//! - `database`: requests in numbered databases.
//! - [`expiry_options`]: options of writes with deadlines; `overdue_fields`: removal of expired hash fields.
//! - [`notify`]: keyspace notifications. `collection`: shared parts of the commands on collections.
//! - One module for each group of commands, with its rows in `COMMANDS`.

pub mod args;
pub mod clock;
pub mod collection;
mod database;
pub mod deadline;
pub mod error;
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
pub(crate) mod overdue_fields;
pub(crate) mod pending_effects;
pub mod reply;
pub mod set;
pub mod sorted_set;
pub mod spec;
pub mod stream;
pub mod string;
pub mod table;

pub use args::{Args, Request};
pub use clock::Clock;
pub use error::CommandError;
pub use key_context::KeyContext;
pub use reply::Reply;
pub use spec::{CommandSpec, Group, KeySpec, KeysCommand, flag};
