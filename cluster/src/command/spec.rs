//! The columns of the command table.

use super::{Args, CommandError, KeyContext, Reply};

/// Properties of commands: bits of [`CommandSpec::flags`].
pub mod flag {
    /// The command changes keys.
    pub const WRITE: u32 = 1;
    /// The command reads keys and changes none.
    pub const READ: u32 = 1 << 1;
    /// The command is refused when memory has reached `maxmemory`.
    pub const DENY_OOM: u32 = 1 << 2;
    /// The command is for administrators.
    pub const ADMIN: u32 = 1 << 3;
    /// The command is about channels.
    pub const PUBSUB: u32 = 1 << 4;
    /// The command is allowed before authentication.
    pub const NO_AUTH: u32 = 1 << 5;
    /// The command is refused inside MULTI.
    pub const NO_MULTI: u32 = 1 << 6;
    /// The command may wait for keys.
    pub const BLOCKING: u32 = 1 << 7;
    /// The command takes constant or logarithmic time.
    pub const FAST: u32 = 1 << 8;
    /// The positions of the keys depend on other arguments.
    pub const MOVABLE_KEYS: u32 = 1 << 9;
    /// A RESP2 client with subscriptions may use the command.
    pub const WHILE_SUBSCRIBED: u32 = 1 << 10;
    /// A command on keys that visits partitions one after another, each under its own lock.
    pub const WALKS: u32 = 1 << 11;
    /// A command on keys that holds all partitions at once.
    pub const WHOLE: u32 = 1 << 12;
    /// The command runs at once inside MULTI and is not queued.
    pub const NOT_QUEUED: u32 = 1 << 13;
    /// The key is a sharded channel. It decides the slot, but no key is read or changed.
    pub const CHANNEL_KEYS: u32 = 1 << 14;
    /// The command may contain a password, which MONITOR and the command logs do not show.
    pub const SECRET: u32 = 1 << 15;
    /// The node runs the command while it is loading data.
    pub const LOADING: u32 = 1 << 16;
    /// The command is not timed by itself, although it has no [`FAST`]: SET.
    pub const QUICK: u32 = 1 << 18;
    /// A node without the newest data runs the command.
    pub const STALE: u32 = 1 << 17;
    /// The command runs in a slot that is being imported, also without ASKING.
    pub const ASKING: u32 = 1 << 19;
    /// The command locks partitions itself. So it cannot be in a transaction with commands on keys, for which
    /// EXEC holds the locks.
    pub const LOCKS: u32 = 1 << 20;
    /// The reply describes all keys at one moment. Without cluster mode, the command holds all partitions.
    pub const SURVEYS: u32 = 1 << 21;
    /// The key only names a slot, and the command needs all keys of that slot on one node.
    pub const WHOLE_SLOT: u32 = 1 << 22;
    /// The command may read keys by the patterns of SORT.
    pub const KEY_PATTERNS: u32 = 1 << 23;
    /// The command runs a script or function, which may use other keys than those that it names.
    pub const SCRIPT: u32 = 1 << 24;
}

/// Positions of the keys in a request.
#[derive(Clone, Copy)]
pub enum KeySpec {
    /// There are no keys.
    None,
    /// Every `step`th argument from `first` to `last` (negative: from the end).
    Span {
        /// Index of the first key.
        first: usize,
        /// Index of the last key; -1 is the last argument.
        last: isize,
        /// Distance between two keys.
        step: usize,
    },
    /// The argument at `count` is the number of keys after it. `destination` is one more key before it.
    Counted {
        /// Index of the argument with the number of keys.
        count: usize,
        /// Index of a further key, or 0.
        destination: usize,
    },
    /// A function finds the keys. It calls back with the index of each.
    Found {
        /// The function.
        find: fn(&Args<'_>, &mut dyn FnMut(usize)),
        /// Index of the key that COMMAND shows; 0 if no key has a fixed position.
        shown: usize,
    },
}

/// A single key, argument 1.
pub const ONE_KEY: KeySpec = KeySpec::Span { first: 1, last: 1, step: 1 };

/// All arguments are keys.
pub const ALL_KEYS: KeySpec = KeySpec::Span { first: 1, last: -1, step: 1 };

impl KeySpec {
    /// Calls back with the index of each key of a request.
    #[inline]
    pub fn each(&self, args: &Args<'_>, found: &mut dyn FnMut(usize)) {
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

    /// True if a request has as many keys as it says.
    pub fn has_all(&self, args: &Args<'_>) -> bool {
        let KeySpec::Counted { count, .. } = *self else { return true };
        let said = args.int(count).ok().and_then(|said| usize::try_from(said).ok());
        said.is_some_and(|said| said > 0 && said < args.len() - count)
    }

    /// Returns `first`, `last` and `step` as COMMAND shows them.
    pub fn positions(&self) -> (i64, i64, i64) {
        match *self {
            KeySpec::Span { first, last, step } => (first as i64, last as i64, step as i64),
            // The destination has a fixed position. COMMAND GETKEYS finds the others.
            KeySpec::Counted { destination: 1.., .. } => (1, 1, 1),
            KeySpec::Found { shown: shown @ 1.., .. } => (shown as i64, shown as i64, 1),
            _ => (0, 0, 0),
        }
    }
}

/// Group of a command in COMMAND DOCS.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Group {
    /// Strings.
    String,
    /// Bits of strings.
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
    /// Places on the earth.
    Geo,
    /// Lua scripts and functions.
    Scripting,
    /// Channels.
    PubSub,
    /// MULTI and similar commands.
    Transactions,
    /// The connection.
    Connection,
    /// The node.
    Server,
    /// The cluster.
    Cluster,
}

impl Group {
    /// Returns the name for COMMAND DOCS.
    pub fn name(self) -> &'static str {
        match self {
            Group::String => "string",
            Group::Bitmap => "bitmap",
            Group::Generic => "generic",
            Group::Hash => "hash",
            Group::List => "list",
            Group::Set => "set",
            Group::SortedSet => "sorted-set",
            Group::Stream => "stream",
            Group::HyperLogLog => "hyperloglog",
            Group::Geo => "geo",
            Group::Scripting => "scripting",
            Group::PubSub => "pubsub",
            Group::Transactions => "transactions",
            Group::Connection => "connection",
            Group::Server => "server",
            Group::Cluster => "cluster",
        }
    }

    /// The columns of a command of this family.
    pub const fn spec(
        self,
        name: &'static str,
        arity: i16,
        flags: u32,
        keys: KeySpec,
        since: &'static str,
        summary: &'static str,
    ) -> CommandSpec {
        CommandSpec { name, arity, flags, keys, group: self, since, summary }
    }

    /// Creates a row of this group for a command on keys.
    #[allow(clippy::too_many_arguments, reason = "the columns of a table")]
    pub const fn row(
        self,
        name: &'static str,
        arity: i16,
        flags: u32,
        keys: KeySpec,
        since: &'static str,
        summary: &'static str,
        handler: KeysHandler,
    ) -> KeysCommand {
        KeysCommand { spec: self.spec(name, arity, flags, keys, since, summary), handler }
    }
}

/// Handler of a command on keys. It runs under the lock of their partition and never awaits.
pub type KeysHandler = fn(&mut KeyContext<'_>, Args<'_>, &mut Reply<'_>) -> Result<(), CommandError>;

/// A command on keys with its handler.
pub struct KeysCommand {
    /// The row of the command.
    pub spec: CommandSpec,
    /// The handler.
    pub handler: KeysHandler,
}

/// One row of the command table.
pub struct CommandSpec {
    /// Name in lower case.
    pub name: &'static str,
    /// Number of arguments with the name. A negative number is a minimum.
    pub arity: i16,
    /// Bits of [`flag`].
    pub flags: u32,
    /// Positions of the keys.
    pub keys: KeySpec,
    /// Group in COMMAND DOCS.
    pub group: Group,
    /// Redis version that introduced it.
    pub since: &'static str,
    /// Summary, one sentence.
    pub summary: &'static str,
}

impl CommandSpec {
    /// Returns true if all bits of `flags` are set.
    #[inline]
    pub fn has(&self, flags: u32) -> bool {
        self.flags & flags == flags
    }

    /// Returns true if the command accepts this number of arguments, the name included.
    #[inline]
    pub fn takes(&self, words: usize) -> bool {
        let arity = usize::from(self.arity.unsigned_abs());
        if self.arity >= 0 { words == arity } else { words >= arity }
    }
}
