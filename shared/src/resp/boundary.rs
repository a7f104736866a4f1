//! Finds the end of a reply without recursion, resuming where it left off as more bytes arrive.
//!
//! This runs before the redis-protocol decoder, which recurses at every level and restarts from the first
//! byte on incomplete input. On its own, that decoder would parse a 100,000-edit log 1,000 times if the log
//! arrived in 1,000 chunks.

use super::Protocol;
use super::error::ProtocolError;
use crate::limits::{BULK_BYTES_MAX, INLINE_BYTES_MAX, REPLY_BYTES_MAX, REPLY_NESTING_MAX};

/// A resumable scan for the end of one reply.
#[derive(Debug, Clone)]
pub struct BoundaryScanner {
    /// Length of the complete elements found so far, in bytes.
    at: usize,
    /// Number of elements remaining in each open aggregate, outermost first. The first entry represents the
    /// reply itself.
    due: Vec<usize>,
}

/// The result of a scan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BoundaryStatus {
    /// The reply is complete. The value is its length in bytes.
    End(usize),
    /// The reply is incomplete. Retry when the buffer contains this many bytes. The number comes from the
    /// sender and is untrusted.
    Needs(usize),
}

impl BoundaryScanner {
    /// Resumes the scan. The buffer must hold everything from the last call plus any new bytes. After
    /// [`BoundaryStatus::End`], the caller removes the reply from the buffer, and the next call starts on the
    /// next reply.
    ///
    /// # Errors
    ///
    /// Returns [`ProtocolError`] if the reply is malformed, too large or nested too deeply.
    pub fn find(&mut self, buf: &[u8], protocol: Protocol) -> Result<BoundaryStatus, ProtocolError> {
        while let Some(due) = self.due.last_mut() {
            let (next, inside) = match parse_element(buf, self.at, protocol)? {
                Element::Incomplete { needed } if needed > REPLY_BYTES_MAX => {
                    return Err(ProtocolError::ReplyTooLong);
                }
                Element::Incomplete { needed } => return Ok(BoundaryStatus::Needs(needed)),
                Element::Scalar { next } => {
                    *due -= 1;
                    (next, 0)
                }
                Element::Aggregate { count, next } => {
                    *due -= 1;
                    (next, count)
                }
                // An attribute is followed by the value it describes, which has not been read yet.
                Element::Attribute { count, next } => (next, count),
            };
            if next > REPLY_BYTES_MAX || inside > REPLY_BYTES_MAX / ELEMENT_BYTES_MIN {
                return Err(ProtocolError::ReplyTooLong);
            }
            self.at = next;
            if inside > 0 {
                if self.due.len() > REPLY_NESTING_MAX {
                    return Err(ProtocolError::ReplyTooDeep);
                }
                self.due.push(inside);
            }
            while self.due.last() == Some(&0) {
                self.due.pop();
            }
        }
        let end = self.at;
        self.at = 0;
        self.due.push(1);
        Ok(BoundaryStatus::End(end))
    }
}

impl Default for BoundaryScanner {
    fn default() -> BoundaryScanner {
        BoundaryScanner { at: 0, due: vec![1] }
    }
}

/// Length of the shortest element, `_\r\n`.
const ELEMENT_BYTES_MIN: usize = 3;

enum Element {
    Incomplete { needed: usize },
    Scalar { next: usize },
    Aggregate { count: usize, next: usize },
    Attribute { count: usize, next: usize },
}

/// Parses the element at `at`: a complete scalar or an aggregate header.
#[inline]
fn parse_element(buf: &[u8], at: usize, protocol: Protocol) -> Result<Element, ProtocolError> {
    let Some(&kind) = buf.get(at) else { return Ok(Element::Incomplete { needed: at + 1 }) };
    let three = protocol == Protocol::Resp3;
    match kind {
        b'+' | b'-' | b':' => {}
        b'_' | b'#' | b',' | b'(' if three => {}
        b'$' | b'*' => {}
        b'!' | b'=' | b'%' | b'~' | b'>' | b'|' if three => {}
        other => return Err(ProtocolError::ReplyType(other)),
    }
    let Some((line, next)) = line(buf, at + 1)? else {
        return Ok(Element::Incomplete { needed: buf.len() + 1 });
    };
    match kind {
        b'$' | b'*' if !three && line == b"-1" => Ok(Element::Scalar { next }),
        b'$' | b'!' | b'=' => {
            let bytes = parse_length(line)?;
            if bytes > BULK_BYTES_MAX {
                return Err(ProtocolError::BulkLength);
            }
            let end = next + bytes;
            match buf.get(end..end + 2) {
                None => Ok(Element::Incomplete { needed: end + 2 }),
                Some(b"\r\n") => Ok(Element::Scalar { next: end + 2 }),
                Some(_) => Err(ProtocolError::ExpectedCrlf),
            }
        }
        b'*' | b'~' | b'>' => Ok(Element::Aggregate { count: parse_length(line)?, next }),
        b'%' => Ok(Element::Aggregate { count: parse_length(line)?.saturating_mul(2), next }),
        b'|' => Ok(Element::Attribute { count: parse_length(line)?.saturating_mul(2), next }),
        _ => Ok(Element::Scalar { next }),
    }
}

/// The line that begins at `from`, without its CRLF, and the position of the next line.
#[inline]
fn line(buf: &[u8], from: usize) -> Result<Option<(&[u8], usize)>, ProtocolError> {
    let seen = &buf[from..buf.len().min(from + INLINE_BYTES_MAX)];
    let end = seen.iter().position(|&byte| byte == b'\r').unwrap_or(seen.len());
    match seen.get(end + 1) {
        Some(b'\n') => Ok(Some((&seen[..end], from + end + 2))),
        None if seen.len() < INLINE_BYTES_MAX => Ok(None),
        _ => Err(ProtocolError::ReplyLine),
    }
}

/// Parses a length as an unsigned decimal number.
#[inline]
fn parse_length(line: &[u8]) -> Result<usize, ProtocolError> {
    if line.is_empty() {
        return Err(ProtocolError::ReplyLine);
    }
    line.iter().try_fold(0_usize, |value, digit| match digit {
        b'0'..=b'9' => Ok(value.saturating_mul(10).saturating_add(usize::from(digit - b'0'))),
        _ => Err(ProtocolError::ReplyLine),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn end(bytes: &[u8]) -> Result<BoundaryStatus, ProtocolError> {
        BoundaryScanner::default().find(bytes, Protocol::Resp3)
    }

    #[test]
    fn reply_ends_after_last_element() {
        for reply in [
            &b"+OK\r\n"[..],
            b"$3\r\nabc\r\n",
            b"*0\r\n",
            b"*2\r\n*1\r\n:1\r\n%1\r\n+a\r\n_\r\n",
            b"|1\r\n+ttl\r\n:5\r\n$1\r\nv\r\n",
            b"*1\r\n|1\r\n+ttl\r\n:5\r\n$1\r\nv\r\n",
            b">3\r\n+message\r\n$1\r\nc\r\n$0\r\n\r\n",
        ] {
            let mut more = reply.to_vec();
            more.extend_from_slice(b"+next\r\n");
            assert_eq!(end(&more), Ok(BoundaryStatus::End(reply.len())), "{}", reply.escape_ascii());
            for cut in 0..reply.len() {
                assert!(
                    matches!(end(&reply[..cut]), Ok(BoundaryStatus::Needs(needed)) if needed > cut && needed <= reply.len())
                );
            }
        }
    }

    #[test]
    fn scan_resumes_where_it_stopped() {
        let reply = b"*3\r\n$3\r\nabc\r\n:1\r\n+x\r\n";
        let mut boundary = BoundaryScanner::default();
        for cut in 0..reply.len() {
            assert!(matches!(boundary.find(&reply[..cut], Protocol::Resp2), Ok(BoundaryStatus::Needs(_))));
        }
        assert_eq!(boundary.find(reply, Protocol::Resp2), Ok(BoundaryStatus::End(reply.len())));
        assert_eq!(boundary.find(b":1\r\n", Protocol::Resp2), Ok(BoundaryStatus::End(4)));
    }

    #[test]
    fn rejects_malicious_replies() {
        assert_eq!(end(&b"*1\r\n".repeat(100_000)), Err(ProtocolError::ReplyTooDeep));
        assert_eq!(end(b"*9999999999999999999\r\n"), Err(ProtocolError::ReplyTooLong));
        assert_eq!(end(b"$999999999999\r\n"), Err(ProtocolError::BulkLength));
        assert_eq!(end(b"$x\r\n"), Err(ProtocolError::ReplyLine));
        assert_eq!(end(b"?\r\n"), Err(ProtocolError::ReplyType(b'?')));
        assert_eq!(end(&[b'+'; INLINE_BYTES_MAX + 1]), Err(ProtocolError::ReplyLine));
        assert_eq!(
            BoundaryScanner::default().find(b"%1\r\n", Protocol::Resp2),
            Err(ProtocolError::ReplyType(b'%'))
        );
    }
}
