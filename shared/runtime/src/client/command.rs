//! Commands: RESP-encoded arguments and routing.

use bytes::{Bytes, BytesMut};

use super::address::Address;
use shared::resp::write;
use shared::slot::Slot;

/// A command. Add key arguments with [`Command::key`]; the first key determines which node receives the
/// command.
///
/// ```
/// use rustidocs_runtime::client::Command;
/// let command = Command::new("SET").key("doc:{notes}").arg("text");
/// ```
#[derive(Debug, Clone)]
pub struct Command {
    name: String,
    /// The arguments as bulk strings, including the name.
    body: BytesMut,
    count: usize,
    pub(super) route: Route,
    is_marked_idempotent: bool,
}

/// The destination of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Route {
    /// Any primary.
    Any,
    /// The owner of this slot.
    Slot(Slot),
    /// The keys span multiple slots, so the command is rejected.
    Cross,
    /// The command is sent to the given node.
    Node(Address),
}

impl Command {
    /// Creates a command with this name. Pass a subcommand as the first argument.
    pub fn new(name: &str) -> Command {
        let command = Command {
            name: name.to_ascii_uppercase(),
            body: BytesMut::with_capacity(128),
            count: 0,
            route: Route::Any,
            is_marked_idempotent: false,
        };
        command.arg(name)
    }

    /// Adds a key. All of a command's keys must hash to the same slot.
    #[must_use]
    pub fn key(mut self, key: impl AsRef<[u8]>) -> Command {
        let slot = Slot::for_key(key.as_ref());
        self.route = match self.route {
            Route::Any => Route::Slot(slot),
            Route::Slot(other) if other != slot => Route::Cross,
            route => route,
        };
        self.arg(key)
    }

    /// Adds an argument that is not a key.
    #[must_use]
    pub fn arg(mut self, arg: impl AsRef<[u8]>) -> Command {
        write::bulk(&mut self.body, arg.as_ref());
        self.count += 1;
        self
    }

    /// Adds an integer argument.
    #[must_use]
    pub fn int(self, number: i64) -> Command {
        self.arg(write::Digits::new(number))
    }

    /// Marks the command as idempotent, so that the client can resend it if the reply is lost. Read-only
    /// commands are always treated as idempotent.
    #[must_use]
    pub fn idempotent(mut self) -> Command {
        self.is_marked_idempotent = true;
        self
    }

    /// Returns true if the command can be resent after its reply was lost.
    pub(super) fn is_idempotent(&self) -> bool {
        self.is_marked_idempotent || READS.binary_search(&self.name.as_str()).is_ok()
    }

    /// Routes the command to this node, regardless of its keys.
    #[must_use]
    pub fn on_node(mut self, node: &Address) -> Command {
        self.route = Route::Node(node.clone());
        self
    }

    /// The command name in uppercase.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// An upper bound on the encoded request size, in bytes.
    pub(crate) fn request_bytes(&self) -> usize {
        const HEADER_BYTES_MAX: usize = 16;
        self.body.len() + HEADER_BYTES_MAX
    }

    pub(crate) fn write_to(&self, out: &mut BytesMut) {
        write::array(out, self.count);
        out.extend_from_slice(&self.body);
    }

    pub(crate) fn to_request(&self) -> Bytes {
        let mut out = BytesMut::with_capacity(self.request_bytes());
        self.write_to(&mut out);
        out.freeze()
    }
}

/// Read-only commands, in alphabetical order.
const READS: &[&str] = &[
    "COMMAND",
    "DBSIZE",
    "ECHO",
    "EXISTS",
    "EXPIRETIME",
    "GET",
    "GETRANGE",
    "HEXISTS",
    "HGET",
    "HGETALL",
    "HKEYS",
    "HLEN",
    "HMGET",
    "HSCAN",
    "HSTRLEN",
    "HVALS",
    "INFO",
    "KEYS",
    "LINDEX",
    "LLEN",
    "LRANGE",
    "MGET",
    "PEXPIRETIME",
    "PING",
    "PTTL",
    "RANDOMKEY",
    "SCAN",
    "SCARD",
    "SISMEMBER",
    "SMEMBERS",
    "SMISMEMBER",
    "SRANDMEMBER",
    "SSCAN",
    "STRLEN",
    "TIME",
    "TTL",
    "TYPE",
    "XINFO",
    "XLEN",
    "XRANGE",
    "XREAD",
    "XREVRANGE",
    "ZCARD",
    "ZCOUNT",
    "ZLEXCOUNT",
    "ZMSCORE",
    "ZRANGE",
    "ZRANGEBYLEX",
    "ZRANGEBYSCORE",
    "ZRANK",
    "ZREVRANGE",
    "ZREVRANGEBYSCORE",
    "ZREVRANK",
    "ZSCAN",
    "ZSCORE",
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encodes_command_as_array_of_bulk_strings() {
        let command = Command::new("XADD").key("k").arg("*").int(-7);
        assert_eq!(&command.to_request()[..], b"*4\r\n$4\r\nXADD\r\n$1\r\nk\r\n$1\r\n*\r\n$2\r\n-7\r\n");
        assert!(command.to_request().len() <= command.request_bytes());
    }

    #[test]
    fn command_is_routed_by_its_keys() {
        let slot = Slot::for_key(b"{a}");
        assert_eq!(Command::new("MGET").key("{a}1").key("{a}2").route, Route::Slot(slot));
        assert_eq!(Command::new("MGET").key("a").key("b").route, Route::Cross);
        assert_eq!(Command::new("PING").route, Route::Any);
    }

    #[test]
    fn reads_are_idempotent_by_default() {
        assert!(READS.is_sorted());
        assert!(Command::new("xrange").is_idempotent());
        assert!(!Command::new("XADD").is_idempotent());
        assert!(Command::new("XADD").idempotent().is_idempotent());
    }
}
