//! Command table metadata.

use super::{Args, KeyContext, Reply, Result};

/// Bit flags for [`CommandSpec::flags`].
pub mod flag {
    /// The command modifies keys.
    pub const WRITE: u32 = 1;
    /// The command only reads keys.
    pub const READ: u32 = 1 << 1;
    /// The command is rejected once memory reaches `maxmemory`.
    pub const DENY_OOM: u32 = 1 << 2;
    /// An administrative command.
    pub const ADMIN: u32 = 1 << 3;
    /// A Pub/Sub command.
    pub const PUBSUB: u32 = 1 << 4;
    /// The command is allowed before authentication.
    pub const NO_AUTH: u32 = 1 << 5;
    /// The command is not allowed inside MULTI.
    pub const NO_MULTI: u32 = 1 << 6;
    /// The command may block on keys.
    pub const BLOCKING: u32 = 1 << 7;
    /// The command takes constant or logarithmic time.
    pub const FAST: u32 = 1 << 8;
    /// Key positions depend on other arguments.
    pub const MOVABLE_KEYS: u32 = 1 << 9;
    /// RESP2 clients can run the command while in subscriber mode.
    pub const WHILE_SUBSCRIBED: u32 = 1 << 10;
    /// A key command that locks and visits one partition at a time.
    pub const WALKS: u32 = 1 << 11;
    /// A key command that locks all partitions together.
    pub const WHOLE: u32 = 1 << 12;
    /// Inside MULTI, the command runs immediately instead of being queued.
    pub const NOT_QUEUED: u32 = 1 << 13;
    /// The key argument is the name of a sharded channel. It is used only to determine the slot.
    pub const CHANNEL_KEYS: u32 = 1 << 14;
    /// The command may contain a password, which is redacted from MONITOR and the command logs.
    pub const SECRET: u32 = 1 << 15;
    /// The command is allowed while the node is loading.
    pub const LOADING: u32 = 1 << 16;
    /// The command is not timed individually, even though it is not flagged [`FAST`]. Used for SET.
    pub const QUICK: u32 = 1 << 18;
    /// The command is allowed on a node with stale data.
    pub const STALE: u32 = 1 << 17;
    /// The command can access a slot that is being imported without a preceding ASKING.
    pub const ASKING: u32 = 1 << 19;
    /// The command acquires partition locks itself. It cannot be in the same transaction as key commands,
    /// because EXEC already holds their locks.
    pub const LOCKS: u32 = 1 << 20;
    /// The reply is a point-in-time view of all keys. In standalone mode, the command locks all partitions.
    pub const SURVEYS: u32 = 1 << 21;
    /// The key argument is used only to select a slot. The slot must not be split across nodes.
    pub const WHOLE_SLOT: u32 = 1 << 22;
    /// The command may read keys through SORT patterns.
    pub const KEY_PATTERNS: u32 = 1 << 23;
    /// The command runs a script or function, which may access undeclared keys.
    pub const SCRIPT: u32 = 1 << 24;
}

/// Positions of the keys in a request.
#[derive(Clone, Copy)]
pub enum KeySpec {
    /// There are no keys.
    None,
    /// The keys are the arguments from `first` to `last`, in increments of `step`. A negative index counts
    /// from the end.
    Span {
        /// Index of the first key.
        first: usize,
        /// Index of the last key; -1 is the last argument.
        last: isize,
        /// Step between keys.
        step: usize,
    },
    /// The argument at `count` gives the number of keys that follow. `destination` is the index of an extra
    /// key that precedes the count.
    Counted {
        /// Index of the key count argument.
        count: usize,
        /// Index of an extra key, or 0.
        destination: usize,
    },
    /// A function locates the keys and passes each index to a callback.
    Found {
        /// The function that locates the keys.
        find: fn(&Args<'_>, &mut dyn FnMut(usize)),
        /// Key index reported by COMMAND; 0 if no key has a fixed position.
        shown: usize,
    },
}

/// The command takes a single key, at index 1.
pub const ONE_KEY: KeySpec = KeySpec::Span { first: 1, last: 1, step: 1 };

/// All arguments are keys.
pub const ALL_KEYS: KeySpec = KeySpec::Span { first: 1, last: -1, step: 1 };

impl KeySpec {
    /// Calls `found` with the index of each key in a request.
    #[inline]
    pub fn for_each_key(&self, args: &Args<'_>, found: &mut dyn FnMut(usize)) {
        match *self {
            KeySpec::None => {}
            KeySpec::Span { first, last, step } => {
                let len = args.len();
                let last =
                    if last < 0 { len.saturating_sub(last.unsigned_abs()) } else { last.unsigned_abs() };
                (first..=last.min(len - 1)).step_by(step).for_each(found);
            }
            KeySpec::Counted { count, destination } => {
                if destination != 0 {
                    found(destination);
                }
                let keys = args.int(count).ok().and_then(|n| usize::try_from(n).ok()).unwrap_or(0);
                let end = (count + 1).saturating_add(keys).min(args.len());
                (count + 1..end).for_each(found);
            }
            KeySpec::Found { find, .. } => find(args, found),
        }
    }

    /// Returns true if the request contains the declared number of keys.
    pub fn has_all_keys(&self, args: &Args<'_>) -> bool {
        let KeySpec::Counted { count, .. } = *self else { return true };
        let declared = args.int(count).ok().and_then(|declared| usize::try_from(declared).ok());
        declared.is_some_and(|declared| declared > 0 && declared < args.len() - count)
    }

    /// Returns `first`, `last` and `step` as reported by COMMAND.
    pub fn positions(&self) -> (i64, i64, i64) {
        match *self {
            KeySpec::Span { first, last, step } => (first as i64, last as i64, step as i64),
            // Only the destination key has a fixed position. Use COMMAND GETKEYS to find the source keys.
            KeySpec::Counted { destination: 1.., .. } => (1, 1, 1),
            KeySpec::Found { shown: shown @ 1.., .. } => (shown as i64, shown as i64, 1),
            _ => (0, 0, 0),
        }
    }
}

/// A command's group in COMMAND DOCS.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CommandGroup {
    /// Strings.
    String,
    /// Bitmaps.
    Bitmap,
    /// Keys of any type.
    Generic,
    /// Hashes.
    Hash,
    /// Lists.
    List,
    /// Sets.
    Set,
    /// Sorted sets.
    SortedSet,
    /// Streams.
    Stream,
    /// HyperLogLog.
    HyperLogLog,
    /// Geospatial indexes.
    Geo,
    /// Lua scripts and functions.
    Scripting,
    /// Pub/Sub.
    PubSub,
    /// MULTI and similar commands.
    Transactions,
    /// Connection management.
    Connection,
    /// Server management.
    Server,
    /// Cluster management.
    Cluster,
}

impl CommandGroup {
    /// Returns the group name reported by COMMAND DOCS.
    pub fn name(self) -> &'static str {
        match self {
            CommandGroup::String => "string",
            CommandGroup::Bitmap => "bitmap",
            CommandGroup::Generic => "generic",
            CommandGroup::Hash => "hash",
            CommandGroup::List => "list",
            CommandGroup::Set => "set",
            CommandGroup::SortedSet => "sorted-set",
            CommandGroup::Stream => "stream",
            CommandGroup::HyperLogLog => "hyperloglog",
            CommandGroup::Geo => "geo",
            CommandGroup::Scripting => "scripting",
            CommandGroup::PubSub => "pubsub",
            CommandGroup::Transactions => "transactions",
            CommandGroup::Connection => "connection",
            CommandGroup::Server => "server",
            CommandGroup::Cluster => "cluster",
        }
    }

    /// Creates the spec for a command in this group.
    pub const fn spec(
        self,
        name: &'static str,
        arity: i16,
        flags: u32,
        keys: KeySpec,
        summary: &'static str,
    ) -> CommandSpec {
        CommandSpec { name, arity, flags, keys, group: self, summary }
    }

    /// Creates a table row for a key command in this group.
    pub const fn row(
        self,
        name: &'static str,
        arity: i16,
        flags: u32,
        keys: KeySpec,
        summary: &'static str,
        handler: KeysHandler,
    ) -> KeysCommand {
        KeysCommand { spec: self.spec(name, arity, flags, keys, summary), handler }
    }
}

/// A key command handler. Runs under the partition lock and never awaits.
pub type KeysHandler = fn(&mut KeyContext<'_>, Args<'_>, &mut Reply<'_>) -> Result;

/// Creates a handler that passes additional arguments to a function. It lets the variants of a command, such
/// as LPUSH and RPUSH, share that function.
macro_rules! with {
    ($function:path, $($argument:expr),+) => {
        |context, args, reply| $function(context, args, reply, $($argument),+)
    };
}
pub(crate) use with;

/// A key command and its handler.
pub struct KeysCommand {
    /// The command's metadata.
    pub spec: CommandSpec,
    /// The handler.
    pub handler: KeysHandler,
}

/// One row of the command table.
pub struct CommandSpec {
    /// Lowercase name.
    pub name: &'static str,
    /// Number of arguments, including the command name. A negative value -N means at least N arguments.
    pub arity: i16,
    /// A combination of [`flag`] bits.
    pub flags: u32,
    /// Positions of the keys.
    pub keys: KeySpec,
    /// Group in COMMAND DOCS.
    pub group: CommandGroup,
    /// One-sentence summary.
    pub summary: &'static str,
}

impl CommandSpec {
    /// Returns true if all bits of `flags` are set.
    #[inline]
    pub fn has(&self, flags: u32) -> bool {
        self.flags & flags == flags
    }

    /// Returns true if the command accepts this many arguments, including the name.
    #[inline]
    pub fn accepts_arity(&self, argc: usize) -> bool {
        let arity = usize::from(self.arity.unsigned_abs());
        if self.arity >= 0 { argc == arity } else { argc >= arity }
    }
}
