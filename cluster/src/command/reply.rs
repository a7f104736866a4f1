//! A command's reply, written directly to the connection's output buffer.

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

    /// Returns the reply's start offset in the output.
    pub(crate) fn start(&self) -> usize {
        self.start
    }

    /// Returns true if the reply consists of push messages, which are sent even if the client has disabled
    /// replies.
    #[inline]
    pub(crate) fn is_push(&self) -> bool {
        self.pushes
    }

    /// Returns the client's protocol version.
    pub fn protocol(&self) -> Protocol {
        self.protocol
    }

    /// Returns true if the client uses RESP3.
    pub fn is_resp3(&self) -> bool {
        self.protocol == Protocol::Resp3
    }

    /// Appends `+OK`.
    #[inline]
    pub fn ok(&mut self) {
        self.out.extend_from_slice(b"+OK\r\n");
    }

    /// Appends a simple string, which must not contain a newline.
    pub fn simple(&mut self, text: &str) {
        write::simple(self.out, text);
    }

    /// Appends the lines of a HELP reply.
    pub fn help(&mut self, lines: &[&str]) {
        self.array(lines.len());
        lines.iter().for_each(|line| self.simple(line));
    }

    /// Appends a bulk string.
    #[inline]
    pub fn bulk(&mut self, bytes: &[u8]) {
        write::bulk(self.out, bytes);
    }

    /// Appends an array of bulk strings.
    pub fn bulks(&mut self, items: impl IntoIterator<Item: AsRef<[u8]>, IntoIter: ExactSizeIterator>) {
        let items = items.into_iter();
        self.array(items.len());
        items.for_each(|item| self.bulk(item.as_ref()));
    }

    /// Appends a stored key without its database prefix.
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

    /// Appends a preformatted integer.
    #[inline]
    pub fn preformatted_int(&mut self, digits: &Digits) {
        self.out.push(b':');
        self.out.extend_from_slice(digits.as_ref());
        self.out.extend_from_slice(b"\r\n");
    }

    /// Appends a count as an integer.
    #[inline]
    pub fn count(&mut self, count: usize) {
        self.int(i64::try_from(count).unwrap_or(i64::MAX));
    }

    /// Appends an unsigned integer, capped at `i64::MAX`.
    pub fn unsigned(&mut self, value: u64) {
        self.int(i64::try_from(value).unwrap_or(i64::MAX));
    }

    /// Appends 1 for true and 0 for false.
    #[inline]
    pub fn flag(&mut self, value: bool) {
        self.int(i64::from(value));
    }

    /// Appends a null string.
    #[inline]
    pub fn null(&mut self) {
        write::null(self.out, self.protocol);
    }

    /// Appends a null array.
    pub fn null_array(&mut self) {
        write::null_array(self.out, self.protocol);
    }

    /// Starts an array. Must be followed by `len` values.
    pub fn array(&mut self, len: usize) {
        write::array(self.out, len);
    }

    /// Starts a map. Must be followed by `pairs` key-value pairs.
    pub fn map(&mut self, pairs: usize) {
        write::map(self.out, self.protocol, pairs);
    }

    /// Appends the name of a map field. Must be followed by its value.
    #[must_use]
    pub fn field(&mut self, name: &str) -> &mut Self {
        self.bulk(name.as_bytes());
        self
    }

    /// Starts a set. Must be followed by `len` values.
    pub fn set(&mut self, len: usize) {
        write::set(self.out, self.protocol, len);
    }

    /// Starts an out-of-band push message. Must be followed by `len` values.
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

    /// Appends human-readable text (a bulk string in RESP2).
    pub fn verbatim(&mut self, text: &str) {
        write::verbatim(self.out, self.protocol, *b"txt", text.as_bytes());
    }

    /// Appends a top-level or nested error.
    pub fn error(&mut self, error: &CommandError) {
        write::error(self.out, &error.to_string());
    }

    /// Discards everything written to this reply.
    pub fn discard(&mut self) {
        self.out.truncate(self.start);
    }

    /// Starts a nested reply that can be discarded separately.
    pub fn nested(&mut self, protocol: Protocol) -> Reply<'_> {
        Reply::new(self.out, protocol)
    }

    /// Returns the number of bytes written.
    pub fn len(&self) -> usize {
        self.out.len() - self.start
    }

    /// Returns true if the reply is still empty.
    pub fn is_empty(&self) -> bool {
        self.out.len() == self.start
    }

    /// Returns the output buffer, for appending one encoded value.
    pub(crate) fn output(&mut self) -> &mut Vec<u8> {
        self.out
    }

    /// Appends bytes that are already encoded for this client.
    pub fn encoded(&mut self, bytes: &[u8]) {
        self.out.extend_from_slice(bytes);
    }
}
