//! Raw replies from a slot owner.

use std::io;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use redis_protocol::resp2::decode::decode;
use redis_protocol::resp2::types::OwnedFrame;
use rustidocs_runtime::client::Address;
use rustidocs_runtime::client::connection::{self, RespConnection};
use shared::resp::write;

use super::redirect_kind::RedirectKind;

/// Replies to a batch of requests.
#[derive(Debug, Clone)]
pub(super) struct Replies {
    /// The concatenated replies.
    bytes: Vec<u8>,
    /// End offset of each reply.
    ends: Vec<usize>,
    /// Any redirects, with their reply indices.
    redirects: Vec<(usize, RedirectKind)>,
    owner: Address,
    /// The owner's token for this connection ([`super::forwarded_session::term_token`]).
    pub(super) token: Arc<str>,
}

impl Replies {
    /// Creates an empty set of replies from a slot owner.
    pub(super) fn new(owner: Address, token: Arc<str>) -> Replies {
        Replies { bytes: Vec::new(), ends: Vec::new(), redirects: Vec::new(), owner, token }
    }

    /// Number of replies.
    pub(super) fn len(&self) -> usize {
        self.ends.len()
    }

    /// Returns the reply at `index`.
    pub(super) fn get(&self, index: usize) -> &[u8] {
        let start = index.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.bytes[start..self.ends[index]]
    }

    /// Returns the last reply.
    pub(super) fn last(&self) -> &[u8] {
        self.get(self.ends.len() - 1)
    }

    /// Searches `count` replies starting at `first`, and returns the first redirect along with its index.
    pub(super) fn redirect(&self, first: usize, count: usize) -> Option<(usize, RedirectKind)> {
        let next = self.redirects.partition_point(|(index, _)| *index < first);
        self.redirects.get(next).copied().filter(|(index, _)| *index < first + count)
    }
}

impl connection::Replies for Replies {
    fn take(&mut self, connection: &mut RespConnection, length: usize) -> io::Result<()> {
        let reply = &connection.input[..length];
        if let Some(kind) = RedirectKind::from_reply(reply, &self.owner) {
            self.redirects.push((self.ends.len(), kind));
        }
        self.bytes.extend_from_slice(reply);
        self.ends.push(self.bytes.len());
        connection.input.advance(length);
        Ok(())
    }

    /// Acknowledges the redirects. The slot owner rejects further requests for the affected slots until it
    /// receives this acknowledgment.
    fn follow_up(&self) -> Option<Bytes> {
        if self.redirects.is_empty() {
            return None;
        }
        let mut request = Vec::new();
        write::request(&mut request, &["CLIENT", "PROXY", "RESUME"]);
        Some(request.into())
    }
}

/// Parses a complete reply that is an integer or an array of integers. These have the same encoding in RESP2
/// and RESP3.
pub(super) fn parse_integers(reply: &[u8]) -> Option<Vec<i64>> {
    let integer = |frame: &OwnedFrame| match frame {
        OwnedFrame::Integer(number) => Some(*number),
        _ => None,
    };
    let (frame, _length) = decode(reply).ok()??;
    match &frame {
        OwnedFrame::Array(frames) => frames.iter().map(integer).collect(),
        frame => Some(vec![integer(frame)?]),
    }
}
