//! The replies of an owner, as they came.

use std::io;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use rustidocs_runtime::client::Address;
use rustidocs_runtime::client::connection::{self, Connection};

use super::redirect_kind::RedirectKind;

/// The replies to requests that were sent together.
#[derive(Debug, Clone)]
pub(super) struct Replies {
    /// The replies, without gaps.
    bytes: Vec<u8>,
    /// The end of each reply.
    ends: Vec<usize>,
    /// The redirects among them, each with the number of its reply.
    redirects: Vec<(usize, RedirectKind)>,
    owner: Address,
    /// The token that the owner gave for the connection ([`super::forwarded_session::token`]).
    pub(super) token: Arc<str>,
}

impl Replies {
    /// No replies yet, from this owner.
    pub(super) fn none(owner: Address, token: Arc<str>) -> Replies {
        Replies { bytes: Vec::new(), ends: Vec::new(), redirects: Vec::new(), owner, token }
    }

    /// Number of the replies.
    pub(super) fn len(&self) -> usize {
        self.ends.len()
    }

    /// Returns the reply with this number.
    pub(super) fn get(&self, index: usize) -> &[u8] {
        let start = index.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.bytes[start..self.ends[index]]
    }

    /// Returns the last reply.
    pub(super) fn last(&self) -> &[u8] {
        self.get(self.ends.len() - 1)
    }

    /// Finds the first redirect among `count` replies, from `first` on. Returns its number too.
    pub(super) fn redirect(&self, first: usize, count: usize) -> Option<(usize, RedirectKind)> {
        let next = self.redirects.partition_point(|(index, _)| *index < first);
        self.redirects.get(next).copied().filter(|(index, _)| *index < first + count)
    }
}

impl connection::Replies for Replies {
    fn take(&mut self, connection: &mut Connection, length: usize) -> io::Result<()> {
        let reply = &connection.input[..length];
        if let Some(kind) = RedirectKind::of(reply, &self.owner) {
            self.redirects.push((self.ends.len(), kind));
        }
        self.bytes.extend_from_slice(reply);
        self.ends.push(self.bytes.len());
        connection.input.advance(length);
        Ok(())
    }

    /// Tells the owner that this node knows of the redirects. Until then, the owner refuses later requests on
    /// these slots.
    fn follow_up(&self) -> Option<Bytes> {
        const RESUME: &[u8] = b"*3\r\n$6\r\nCLIENT\r\n$5\r\nPROXY\r\n$6\r\nRESUME\r\n";
        (!self.redirects.is_empty()).then_some(Bytes::from_static(RESUME))
    }
}
