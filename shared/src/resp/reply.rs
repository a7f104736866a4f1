//! Decodes server replies.
//!
//! First, [`BoundaryScanner`] finds the end of the reply. It is non-recursive, limits nesting and size, and
//! never rereads a byte. Then redis-protocol's `decode_range` parses the complete reply into slices of the
//! read buffer. On the path of a keystroke, [`ReplyDecoder::take_fast`] parses the most common types itself.

use bytes::{Buf, Bytes, BytesMut};
use redis_protocol::error::RedisProtocolError;
use redis_protocol::resp2::types::RangeFrame as Frame2;
use redis_protocol::resp3::types::{RangeFrame as Frame3, VerbatimStringFormat};
use redis_protocol::{resp2, resp3};

use super::boundary::{BoundaryScanner, BoundaryStatus};
use super::error::ProtocolError;
use super::value::{ServerError, Value};
use super::{Protocol, boundary};

/// Decodes a stream of replies.
#[derive(Debug, Default)]
pub struct ReplyDecoder {
    protocol: Protocol,
    boundary: boundary::BoundaryScanner,
    /// Buffer length needed before the next attempt can succeed.
    needed: usize,
}

impl ReplyDecoder {
    /// Creates a decoder for this RESP version.
    pub fn new(protocol: Protocol) -> ReplyDecoder {
        ReplyDecoder { protocol, boundary: BoundaryScanner::default(), needed: 1 }
    }

    /// The RESP version of the decoder.
    pub fn protocol(&self) -> Protocol {
        self.protocol
    }

    /// Switches the version for subsequent replies. Call it after the reply to `HELLO`.
    pub fn set_protocol(&mut self, protocol: Protocol) {
        self.protocol = protocol;
    }

    /// Takes the first reply from the buffer. Returns `None` if it is incomplete.
    ///
    /// # Errors
    ///
    /// Returns [`ProtocolError`] if the reply is malformed, too large or nested too deeply. The connection
    /// cannot be used after that.
    pub fn next(&mut self, buf: &mut BytesMut) -> Result<Option<Value>, ProtocolError> {
        self.find(buf)?.map(|end| self.take(buf, end)).transpose()
    }

    /// Returns the length of the first buffered reply, or `None` if it is incomplete. The caller must remove
    /// that reply before the next call.
    ///
    /// # Errors
    ///
    /// Returns [`ProtocolError`] if the reply is malformed, too large or nested too deeply.
    #[inline]
    pub fn find(&mut self, buf: &[u8]) -> Result<Option<usize>, ProtocolError> {
        if buf.len() < self.needed {
            return Ok(None);
        }
        let (needed, end) = match self.boundary.find(buf, self.protocol)? {
            BoundaryStatus::Needs(needed) => (needed, None),
            BoundaryStatus::End(end) => (1, Some(end)),
        };
        self.needed = needed;
        Ok(end)
    }

    /// Removes a reply of the given length from the buffer and decodes it.
    ///
    /// # Errors
    ///
    /// Returns [`ProtocolError`] if these bytes are not a complete, valid reply.
    pub fn take(&self, buf: &mut BytesMut, end: usize) -> Result<Value, ProtocolError> {
        self.decode(&buf.split_to(end).freeze())
    }

    /// Returns the same as [`ReplyDecoder::take`], but faster. Only for the path of a keystroke
    /// (`docs/decisions/resp-codec.md`).
    ///
    /// # Errors
    ///
    /// Returns [`ProtocolError`] if these bytes are not a complete, valid reply.
    pub fn take_fast(&self, buf: &mut BytesMut, end: usize) -> Result<Value, ProtocolError> {
        if let Some(value) = decode_short(&buf[..end]) {
            buf.advance(end);
            return Ok(value);
        }
        let bytes = buf.split_to(end).freeze();
        match decode_common(&bytes, &mut 0) {
            Some(value) => Ok(value),
            None => self.decode(&bytes),
        }
    }

    fn decode(&self, bytes: &Bytes) -> Result<Value, ProtocolError> {
        match self.protocol {
            Protocol::Resp2 => match resp2::decode::decode_range(bytes).map_err(decode_error)? {
                Some((frame, _)) => Ok(from_resp2(bytes, frame)),
                None => Err(length_mismatch()),
            },
            Protocol::Resp3 => match resp3::decode::complete::decode_range(bytes).map_err(decode_error)? {
                Some((frame, _)) => from_resp3(bytes, frame),
                None => Err(length_mismatch()),
            },
        }
    }
}

/// Decodes the usual replies to pipelined writes without slicing the buffer.
fn decode_short(reply: &[u8]) -> Option<Value> {
    match reply {
        b"+OK\r\n" => Some(Value::Simple(Bytes::from_static(b"OK"))),
        b"+QUEUED\r\n" => Some(Value::Simple(Bytes::from_static(b"QUEUED"))),
        [b':', digits @ .., b'\r', b'\n'] => Some(Value::Int(str::from_utf8(digits).ok()?.parse().ok()?)),
        _ => None,
    }
}

/// Decodes the value at `at` and advances past it. Returns `None` if it contains an uncommon type. The scan
/// has already verified the framing and limited the nesting.
fn decode_common(reply: &Bytes, at: &mut usize) -> Option<Value> {
    let rest = reply.get(*at..)?;
    let line_length = rest.iter().position(|&byte| byte == b'\r')? + 2;
    let line = rest.get(..line_length)?;
    *at += line_length;

    let [kind @ (b'$' | b'*' | b'>' | b'%'), digits @ .., _, _] = line else {
        return if line == b"_\r\n" { Some(Value::Null) } else { decode_short(line) };
    };
    let count = str::from_utf8(digits).ok()?.parse().ok().filter(|count| *count <= rest.len())?;
    if *kind == b'$' {
        let payload = reply.get(*at..*at + count)?;
        *at += count + 2;
        return Some(Value::Bulk(reply.slice_ref(payload)));
    }
    if *kind == b'%' {
        let pairs = (0..count).map(|_| Some((decode_common(reply, at)?, decode_common(reply, at)?)));
        return pairs.collect::<Option<_>>().map(Value::Map);
    }

    let mut values = Vec::with_capacity(count);
    for _ in 0..count {
        values.push(decode_common(reply, at)?);
    }
    Some(if *kind == b'*' { Value::Array(values) } else { Value::Push(values) })
}

fn decode_error(error: RedisProtocolError) -> ProtocolError {
    ProtocolError::Reply(error.to_string())
}

fn length_mismatch() -> ProtocolError {
    ProtocolError::Reply("the reply was unexpectedly truncated".to_owned())
}

fn slice(bytes: &Bytes, (start, end): (usize, usize)) -> Bytes {
    bytes.slice(start..end)
}

fn from_resp2(bytes: &Bytes, frame: Frame2) -> Value {
    match frame {
        Frame2::Null => Value::Null,
        Frame2::Integer(number) => Value::Int(number),
        Frame2::SimpleString(range) => Value::Simple(slice(bytes, range)),
        Frame2::BulkString(range) => Value::Bulk(slice(bytes, range)),
        Frame2::Error((start, end)) => Value::Error(ServerError::new(&bytes[start..end])),
        Frame2::Array(frames) => Value::Array(frames.into_iter().map(|it| from_resp2(bytes, it)).collect()),
    }
}

/// Converts a RESP3 frame. Drops attributes, because none of our commands requests them.
fn from_resp3(bytes: &Bytes, frame: Frame3) -> Result<Value, ProtocolError> {
    let values = |frames: Vec<Frame3>| -> Result<Vec<Value>, ProtocolError> {
        frames.into_iter().map(|frame| from_resp3(bytes, frame)).collect()
    };
    Ok(match frame {
        Frame3::Null => Value::Null,
        Frame3::Number { data, .. } => Value::Int(data),
        Frame3::Double { data, .. } => Value::Double(data),
        Frame3::Boolean { data, .. } => Value::Bool(data),
        Frame3::SimpleString { data, .. } => Value::Simple(slice(bytes, data)),
        Frame3::BlobString { data, .. } => Value::Bulk(slice(bytes, data)),
        Frame3::BigNumber { data, .. } => Value::BigNumber(slice(bytes, data)),
        Frame3::SimpleError { data: (start, end), .. } | Frame3::BlobError { data: (start, end), .. } => {
            Value::Error(ServerError::new(&bytes[start..end]))
        }
        Frame3::VerbatimString { data, format, .. } => {
            let format = match format {
                VerbatimStringFormat::Text => *b"txt",
                VerbatimStringFormat::Markdown => *b"mkd",
            };
            Value::Verbatim(format, slice(bytes, data))
        }
        Frame3::Array { data, .. } => Value::Array(values(data)?),
        Frame3::Push { data, .. } => Value::Push(values(data)?),
        Frame3::Set { data, .. } => Value::Set(values(data.into_iter().collect())?),
        // redis-protocol fills its ordered map in reverse.
        Frame3::Map { data, .. } => Value::Map(
            data.into_iter()
                .rev()
                .map(|(key, value)| Ok((from_resp3(bytes, key)?, from_resp3(bytes, value)?)))
                .collect::<Result<_, ProtocolError>>()?,
        ),
        Frame3::Hello { .. } | Frame3::ChunkedString(_) => return Err(length_mismatch()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Also checks that the fast path agrees with redis-protocol.
    fn decode_all(protocol: Protocol, bytes: &[u8]) -> Result<Vec<Value>, ProtocolError> {
        let mut decoder = ReplyDecoder::new(protocol);
        let mut buf = BytesMut::from(bytes);
        let mut values = Vec::new();
        while let Some(end) = decoder.find(&buf)? {
            let fast = decoder.take_fast(&mut buf.clone(), end);
            let value = decoder.take(&mut buf, end);
            assert_eq!(fast.as_ref().ok(), value.as_ref().ok());
            values.push(value?);
        }
        Ok(values)
    }

    fn bulk(text: &'static str) -> Value {
        Value::Bulk(Bytes::from_static(text.as_bytes()))
    }

    #[test]
    fn decodes_every_resp3_type() {
        let bytes = b"+OK\r\n:-7\r\n$1\r\nv\r\n_\r\n#t\r\n,1.5\r\n,inf\r\n(123\r\n=6\r\ntxt:hi\r\n-ERR no\r\n!6\r\nERR no\r\n~1\r\n:1\r\n>1\r\n:2\r\n";
        let values = decode_all(Protocol::Resp3, bytes).unwrap();
        let error = || Value::Error(ServerError::new(b"ERR no"));
        assert_eq!(
            values,
            vec![
                Value::Simple(Bytes::from_static(b"OK")),
                Value::Int(-7),
                bulk("v"),
                Value::Null,
                Value::Bool(true),
                Value::Double(1.5),
                Value::Double(f64::INFINITY),
                Value::BigNumber(Bytes::from_static(b"123")),
                Value::Verbatim(*b"txt", Bytes::from_static(b"hi")),
                error(),
                error(),
                Value::Set(vec![Value::Int(1)]),
                Value::Push(vec![Value::Int(2)]),
            ]
        );
    }

    #[test]
    fn map_reply_preserves_entry_order() {
        let values = decode_all(Protocol::Resp3, b"%3\r\n+c\r\n:1\r\n+a\r\n:2\r\n+b\r\n:3\r\n").unwrap();
        let keys: Vec<_> = values[0].clone().into_pairs().unwrap().into_iter().map(|(k, _)| k).collect();
        assert_eq!(keys.iter().map(|k| k.as_str().unwrap()).collect::<Vec<_>>(), ["c", "a", "b"]);
    }

    #[test]
    fn decodes_resp2_nulls_and_resp3_attributes() {
        assert_eq!(
            decode_all(Protocol::Resp2, b"$-1\r\n*-1\r\n*1\r\n$-1\r\n").unwrap(),
            [Value::Null, Value::Null, Value::Array(vec![Value::Null])]
        );
        assert_eq!(decode_all(Protocol::Resp3, b"|1\r\n+ttl\r\n:5\r\n$1\r\nv\r\n").unwrap(), [bulk("v")]);
    }

    #[test]
    fn rejects_malformed_replies() {
        assert!(decode_all(Protocol::Resp3, b":abc\r\n").is_err());
        assert!(decode_all(Protocol::Resp3, b"#x\r\n").is_err());
        assert!(decode_all(Protocol::Resp2, b"%1\r\n+a\r\n+b\r\n").is_err());
        assert!(decode_all(Protocol::Resp2, &b"*1\r\n".repeat(100_000)).is_err());
    }
}
