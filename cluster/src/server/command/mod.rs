//! Commands about connections, the node and its cluster, and the table of all commands.
//!
//! # Layout
//!
//! - [`table`]: every command by name. [`facts`]: further metadata for clients.
//! - [`session_context`]: the connection and the node as a handler sees them. [`subcommand`]: commands with
//!   subcommands.
//! - [`inner`]: commands inside a transaction or a script.
//! - One module for each group of commands, with its rows in `COMMANDS`. Commands on keys are in
//!   [`crate::command`].

pub mod cluster;
pub mod connection;
pub mod facts;
pub mod inner;
pub mod migrate;
pub mod pubsub;
pub mod server;
pub mod session_context;
pub mod subcommand;
pub mod table;
pub mod transaction;

pub use self::session_context::SessionContext;
use crate::command::spec::KeysHandler;
use crate::command::{Args, CommandError, CommandSpec, Group, KeySpec, Reply, flag};

/// Handler of a command on the connection or the node. It may run inside EXEC, where partitions are locked.
/// So it must not use keys, unless its row has [`flag::NO_MULTI`].
pub type SessionHandler = fn(&mut SessionContext<'_>, Args<'_>, &mut Reply<'_>) -> Result<(), CommandError>;

/// The handler of a command.
#[derive(Clone, Copy)]
pub enum Handler {
    /// A command on keys.
    Keys(KeysHandler),
    /// A command on the connection or the node.
    Session(SessionHandler),
}

/// A command with its handler.
pub struct Command {
    /// The row of the command.
    pub spec: CommandSpec,
    /// The handler.
    pub handler: Handler,
}

/// A command with its index in the table.
#[derive(Clone, Copy)]
pub struct Found {
    /// The row of the command.
    pub spec: &'static CommandSpec,
    /// The handler.
    pub handler: Handler,
    /// Index among all commands.
    pub index: usize,
    /// The row of its first subcommand, if it has any. The others follow it.
    first_member: Option<u16>,
}

impl Found {
    /// Returns the row under which a request is counted: that of its subcommand, or else [`Found::index`].
    #[inline]
    pub fn row(&self, args: &Args<'_>) -> usize {
        let member = self
            .first_member
            .and_then(|first| Some(usize::from(first) + facts::member(self.spec.name, args)?.0));
        member.unwrap_or(self.index)
    }
}

impl Group {
    /// Creates a row of this group for a command on the connection or the node. The command runs in any state
    /// of the node.
    pub const fn session_row(
        self,
        name: &'static str,
        arity: i16,
        flags: u32,
        since: &'static str,
        summary: &'static str,
        handler: SessionHandler,
    ) -> Command {
        let flags = flags | flag::LOADING | flag::STALE;
        Command {
            spec: self.spec(name, arity, flags, KeySpec::None, since, summary),
            handler: Handler::Session(handler),
        }
    }
}
