//! The reply of one command. It is written directly to the output of the connection.

use shared::resp::Protocol;
use shared::resp::write::{self, Digits};

use super::CommandError;
use crate::keyspace::database::Database;

/// Appends one reply to an output buffer, in the client's protocol version.
pub struct Reply<'o> {
    out: &'o mut Vec<u8>,
    start: usize,
    protocol: Protocol,
    pushes: bool,
}

impl<'o> Reply<'o> {
    /// Creates a reply that begins at the end of `out`.
    pub fn new(out: &'o mut Vec<u8>, protocol: Protocol) -> Reply<'o> {
        let start = out.len();
        Reply { out, start, protocol, pushes: false }
    }

    /// Returns the position in the output at which the reply begins.
    pub(crate) fn start(&self) -> usize {
        self.start
    }

    /// Returns true if the reply consists of push messages. A client gets them even if it wants no replies.
    #[inline]
    pub(crate) fn pushes(&self) -> bool {
        self.pushes
    }

    /// Returns the client's protocol version.
    pub fn protocol(&self) -> Protocol {
        self.protocol
    }

    /// Returns true if the client uses RESP3.
    pub fn resp3(&self) -> bool {
        self.protocol == Protocol::Resp3
    }

    /// Appends `+OK`.
    #[inline]
    pub fn ok(&mut self) {
        self.out.extend_from_slice(b"+OK\r\n");
    }

    /// Appends a simple string, which must not contain a line end.
    pub fn simple(&mut self, text: &str) {
        write::simple(self.out, text);
    }

    /// Appends a bulk string.
    #[inline]
    pub fn bulk(&mut self, bytes: &[u8]) {
        write::bulk(self.out, bytes);
    }

    /// Appends the name of a stored key, which is the key without the prefix of its database.
    #[inline]
    pub fn key(&mut self, stored: &[u8]) {
        self.bulk(Database::split(stored).1);
    }

    /// Appends a bulk string, or null.
    #[inline]
    pub fn bulk_or_null(&mut self, bytes: Option<&[u8]>) {
        match bytes {
            Some(bytes) => self.bulk(bytes),
            None => self.null(),
        }
    }

    /// Appends an integer.
    #[inline]
    pub fn int(&mut self, value: i64) {
        write::integer(self.out, value);
    }

    /// Appends an integer whose digits are already known.
    #[inline]
    pub fn digits(&mut self, digits: &Digits) {
        self.out.push(b':');
        self.out.extend_from_slice(digits.as_ref());
        self.out.extend_from_slice(b"\r\n");
    }

    /// Appends a count as an integer.
    #[inline]
    pub fn count(&mut self, count: usize) {
        self.int(i64::try_from(count).unwrap_or(i64::MAX));
    }

    /// Appends 1 for true and 0 for false.
    #[inline]
    pub fn flag(&mut self, value: bool) {
        self.int(i64::from(value));
    }

    /// Appends null in place of a string.
    #[inline]
    pub fn null(&mut self) {
        write::null(self.out, self.protocol);
    }

    /// Appends null in place of an array.
    pub fn null_array(&mut self) {
        write::null_array(self.out, self.protocol);
    }

    /// Begins an array. This many values must follow.
    pub fn array(&mut self, len: usize) {
        write::array(self.out, len);
    }

    /// Begins a map. This many keys must follow, each with its value.
    pub fn map(&mut self, pairs: usize) {
        write::map(self.out, self.protocol, pairs);
    }

    /// Begins a set. This many values must follow.
    pub fn set(&mut self, len: usize) {
        write::set(self.out, self.protocol, len);
    }

    /// Begins a push message, which is not a reply to a request. This many values must follow.
    pub fn push(&mut self, len: usize) {
        self.pushes = true;
        write::push(self.out, self.protocol, len);
    }

    /// Appends a float.
    pub fn double(&mut self, value: f64) {
        write::double(self.out, self.protocol, value);
    }

    /// Appends a boolean, which is an integer in RESP2.
    pub fn bool(&mut self, value: bool) {
        write::boolean(self.out, self.protocol, value);
    }

    /// Appends a text for people, which is a bulk string in RESP2.
    pub fn verbatim(&mut self, text: &str) {
        write::verbatim(self.out, self.protocol, *b"txt", text.as_bytes());
    }

    /// Appends an error, as the reply or inside it.
    pub fn error(&mut self, error: &CommandError) {
        write::error(self.out, &error.to_string());
    }

    /// Removes everything that was appended since the reply began.
    pub fn cut(&mut self) {
        self.out.truncate(self.start);
    }

    /// Begins a reply inside this one. It can be removed separately.
    pub fn nested(&mut self, protocol: Protocol) -> Reply<'_> {
        Reply::new(self.out, protocol)
    }

    /// Returns the number of bytes that were written.
    pub fn len(&self) -> usize {
        self.out.len() - self.start
    }

    /// Returns true if the reply is still empty.
    pub fn is_empty(&self) -> bool {
        self.out.len() == self.start
    }

    /// Returns the output, for one encoded value to be appended.
    pub(crate) fn output(&mut self) -> &mut Vec<u8> {
        self.out
    }

    /// Appends bytes that are already encoded for this client.
    pub fn encoded(&mut self, bytes: &[u8]) {
        self.out.extend_from_slice(bytes);
    }
}
