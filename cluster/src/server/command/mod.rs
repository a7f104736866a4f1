//! Connection, server and cluster commands, and the command table.
//!
//! # Layout
//!
//! - [`table`]: command lookup by name. [`metadata`]: additional metadata for clients.
//! - [`session_context`]: a handler's view of the connection and node. [`subcommand`]: commands with
//!   subcommands.
//! - [`inner`]: commands inside a transaction or a script.
//! - One module per command group, with its entries in `COMMANDS`. Key commands are in [`crate::command`].

pub mod cluster;
pub mod connection;
pub mod inner;
pub mod metadata;
pub mod migrate;
pub mod pubsub;
pub mod server;
pub mod session_context;
pub mod subcommand;
pub mod table;
pub mod transaction;

pub use self::session_context::SessionContext;
use crate::command::spec::KeysHandler;
use crate::command::{Args, CommandGroup, CommandSpec, KeySpec, Reply, Result, flag};

/// A handler for a connection or server command. It may run inside EXEC with partitions locked, so it must
/// not access keys unless its spec has [`flag::NO_MULTI`].
pub type SessionHandler = fn(&mut SessionContext<'_>, Args<'_>, &mut Reply<'_>) -> Result;

/// A command handler.
#[derive(Clone, Copy)]
pub enum Handler {
    /// A handler for a command that operates on keys.
    Keys(KeysHandler),
    /// A connection or server command.
    Session(SessionHandler),
}

/// A command with its handler.
pub struct CommandEntry {
    /// The command spec.
    pub spec: CommandSpec,
    /// The handler.
    pub handler: Handler,
}

impl CommandEntry {
    /// Sets the positions of the command's keys.
    const fn with_keys(mut self, keys: KeySpec) -> CommandEntry {
        self.spec.keys = keys;
        self
    }
}

impl CommandSpec {
    /// Creates the command table entry for a connection or server command.
    pub const fn handled_by(self, handler: SessionHandler) -> CommandEntry {
        CommandEntry { spec: self, handler: Handler::Session(handler) }
    }
}

/// A command with its index in the table.
#[derive(Clone, Copy)]
pub struct ResolvedCommand {
    /// The command spec.
    pub spec: &'static CommandSpec,
    /// The handler.
    pub handler: Handler,
    /// Index in the command table.
    pub index: usize,
    /// The statistics row of the first subcommand, if any. The other subcommands use the rows after it.
    first_member: Option<u16>,
}

impl ResolvedCommand {
    /// Returns the statistics row for a request's subcommand, or [`ResolvedCommand::index`] if there is no
    /// subcommand.
    #[inline]
    pub fn stats_row(&self, args: &Args<'_>) -> usize {
        let member = self
            .first_member
            .and_then(|first| Some(usize::from(first) + metadata::find_subcommand(self.spec.name, args)?.0));
        member.unwrap_or(self.index)
    }
}

impl CommandGroup {
    /// Creates a command table entry in the given group for a connection or server command that can run in
    /// any node state.
    pub const fn session_row(
        self,
        name: &'static str,
        arity: i16,
        flags: u32,
        summary: &'static str,
        handler: SessionHandler,
    ) -> CommandEntry {
        let flags = flags | flag::LOADING | flag::STALE;
        self.spec(name, arity, flags, KeySpec::None, summary).handled_by(handler)
    }
}
