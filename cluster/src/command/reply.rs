//! A command's reply, written directly to the connection's output buffer.

use shared::resp::Protocol;
use shared::resp::write::{self, Digits};

use super::{CommandError, Result};
use crate::keyspace::database::Database;
use crate::keyspace::value::stream::StreamId;

/// Appends one reply to an output buffer, in the client's protocol version.
pub struct Reply<'o> {
    out: &'o mut Vec<u8>,
    start: usize,
    protocol: Protocol,
    pushes: bool,
}

impl<'o> Reply<'o> {
    /// The status `OK`.
    pub const OK: Encoded = Encoded(b"+OK\r\n");
    /// An array without elements.
    pub const EMPTY_ARRAY: Encoded = Encoded(b"*0\r\n");
    /// A null string.
    pub const NULL: Option<i64> = None;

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

    /// Appends a value.
    #[inline]
    pub fn put(&mut self, value: impl ReplyValue) {
        value.write_to(self);
    }

    /// Appends the last value of the reply, and returns `Ok` as the handler's result.
    #[inline]
    pub fn finish(&mut self, value: impl ReplyValue) -> Result {
        self.put(value);
        Ok(())
    }

    /// Appends a simple string, which must not contain a newline.
    pub fn simple(&mut self, text: &str) {
        write::simple(self.out, text);
    }

    /// Finishes the reply with the lines of a HELP text.
    pub fn help(&mut self, lines: &[&str]) -> Result {
        self.array(lines.len());
        lines.iter().for_each(|line| self.simple(line));
        Ok(())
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
    pub(crate) fn len(&self) -> usize {
        self.out.len() - self.start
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

/// A value whose type determines its RESP encoding:
///
/// - Integers are capped at `i64::MAX`, and booleans are the integers 1 and 0.
/// - Bytes, text and stream IDs are bulk strings, and `None` is a null string.
/// - Tuples and vectors are arrays.
pub trait ReplyValue {
    /// Appends the value to `reply`.
    fn write_to(&self, reply: &mut Reply<'_>);
}

/// A value that is already encoded, and is the same in both protocol versions.
pub struct Encoded(&'static [u8]);

/// Implements [`ReplyValue`] for each type. Its type parameters are listed in brackets.
macro_rules! reply_values {
    ($reply:ident; $([$($parameter:ident),*] $type:ty: |$value:pat_param| $write:expr;)*) => {$(
        impl<$($parameter: ReplyValue),*> ReplyValue for $type {
            #[inline]
            fn write_to(&self, $reply: &mut Reply<'_>) {
                let $value = self;
                $write;
            }
        }
    )*};
}

reply_values! {
    reply;
    [] Encoded: |Encoded(bytes)| reply.encoded(bytes);
    [] bool: |flag| reply.int(i64::from(*flag));
    [] i32: |number| reply.int(i64::from(*number));
    [] i64: |number| reply.int(*number);
    [] u64: |number| reply.int(i64::try_from(*number).unwrap_or(i64::MAX));
    [] usize: |count| reply.put(*count as u64);
    [] f64: |number| write::double(reply.out, reply.protocol, *number);
    [] [u8]: |bytes| reply.bulk(bytes);
    [] Vec<u8>: |bytes| reply.bulk(bytes);
    [] str: |text| reply.bulk(text.as_bytes());
    [] String: |text| reply.bulk(text.as_bytes());
    [] StreamId: |id| reply.bulk(id.format_into(&mut [0; StreamId::TEXT_BYTES_MAX]));
    [T] Option<T>: |value| match value {
        Some(value) => value.write_to(reply),
        None => reply.null(),
    };
    [T] Vec<T>: |items| {
        reply.array(items.len());
        items.iter().for_each(|item| item.write_to(reply));
    };
    [A, B] (A, B): |(a, b)| write_array([a, b], reply);
    [A, B, C] (A, B, C): |(a, b, c)| write_array([a, b, c], reply);
    [A, B, C, D] (A, B, C, D): |(a, b, c, d)| write_array([a, b, c, d], reply);
}

#[inline]
fn write_array<const N: usize>(items: [&dyn ReplyValue; N], reply: &mut Reply<'_>) {
    reply.array(N);
    items.iter().for_each(|item| item.write_to(reply));
}

impl<T: ReplyValue + ?Sized> ReplyValue for &T {
    #[inline]
    fn write_to(&self, reply: &mut Reply<'_>) {
        T::write_to(self, reply);
    }
}
