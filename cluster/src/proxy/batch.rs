//! Batches one client's forwarded requests and interleaves their replies with local ones.

use std::net::SocketAddr;
use std::ops::Range;
use std::sync::Arc;

use shared::limits::{BATCH_REPLY_BYTES_MAX, PROXY_BATCH_BYTES_MAX, PROXY_BATCH_REQUESTS_MAX};
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::mode::SessionMode;
use super::pool::RequestOrigin;
use super::split::{self, MergeStrategy, SlotRequest};

/// One client's requests, forwarded together.
pub struct ForwardBatch {
    pub(super) origin: RequestOrigin,
    pub(super) mode: SessionMode,
    /// The encoded requests for all parts of the batch.
    pub(super) requests: Vec<u8>,
    pub(super) parts: Vec<BatchPart>,
    /// The replies to the batch's parts, in arrival order.
    pub(super) replies: Vec<u8>,
    answers: Vec<PendingReply>,
    slots: SlotSet,
    requests_max: usize,
    closed: bool,
}

/// One or more requests for a single slot.
pub(super) struct BatchPart {
    pub(super) slot: Slot,
    /// The byte range of this part in `requests`.
    pub(super) bytes: Range<usize>,
    /// Number of replies expected. A transaction produces several replies, the last of which is its result.
    pub(super) replies: usize,
    /// True if the part contains a write and therefore must not be executed twice.
    pub(super) writes: bool,
    /// Overrides the destination, which is normally the slot's owner.
    pub(super) hop: Option<Hop>,
    /// The byte range of this part's reply in `replies`.
    pub(super) reply: Option<Range<usize>>,
    /// An error message, starting with the error code, that explains why there is no reply yet.
    pub(super) why: String,
}

/// A routing override for one part of a batch.
#[derive(Debug, Clone, Copy)]
pub(super) enum Hop {
    /// The slot's owner according to a redirect.
    Moved(SocketAddr),
    /// The node this key was redirected to.
    Ask(SocketAddr),
    /// Send the part to the slot's owner, separately from other requests for that slot.
    Alone,
}

/// One reply to the client.
struct PendingReply {
    /// Number of bytes of local replies that precede this reply.
    at: usize,
    /// True if the client expects the reply.
    wanted: bool,
    from: ReplySource,
}

enum ReplySource {
    Part(usize),
    Joined { kind: MergeStrategy, parts: Vec<(usize, Vec<usize>)> },
}

/// The result of a batch.
pub struct ForwardOutcome {
    /// All replies the client expects, including local ones.
    pub replies: Vec<u8>,
    /// The nodes that executed writes, each with its token ([`super::forwarded_session::term_token`]).
    pub wrote: Vec<(SocketAddr, Arc<str>)>,
    /// The maximum number of requests in the next batch. This limit is lowered after large replies.
    pub requests_max: usize,
}

impl ForwardBatch {
    /// Creates an empty batch of up to `requests_max` requests.
    pub fn new(origin: RequestOrigin, mode: SessionMode, requests_max: usize) -> ForwardBatch {
        ForwardBatch {
            origin,
            mode,
            requests: Vec::new(),
            parts: Vec::new(),
            replies: Vec::new(),
            answers: Vec::new(),
            slots: SlotSet::new(),
            requests_max,
            closed: false,
        }
    }

    /// True if the batch has a request for `slot`.
    pub fn contains_slot(&self, slot: Slot) -> bool {
        self.slots.contains(slot)
    }

    /// True if no more requests can be added.
    pub fn is_full(&self) -> bool {
        self.closed || self.parts.len() >= self.requests_max || self.requests.len() >= PROXY_BATCH_BYTES_MAX
    }

    /// Number of requests to send.
    pub(crate) fn len(&self) -> usize {
        self.parts.iter().filter(|part| part.reply.is_none()).count()
    }

    /// Adds a request to the batch. Its reply will be inserted at byte offset `at` in the local replies.
    pub fn push(&mut self, slot: Slot, request: &[u8], writes: bool, (at, wanted): (usize, bool)) {
        let part = self.add_part(slot, request, 1, writes);
        self.answers.push(PendingReply { at, wanted, from: ReplySource::Part(part) });
    }

    /// Like [`ForwardBatch::push`], but for a key that is on another node even though this node owns its
    /// slot. This must be the last request in the batch.
    pub fn push_asking(
        &mut self,
        (slot, to): (Slot, Option<SocketAddr>),
        request: &[u8],
        writes: bool,
        answer: (usize, bool),
    ) {
        self.push(slot, request, writes, answer);
        if let Some(part) = self.parts.last_mut() {
            part.hop = to.map(Hop::Ask);
        }
        self.closed = true;
    }

    /// Adds a transaction with the given number of requests, including MULTI and EXEC. This must be the last
    /// addition to the batch.
    pub fn push_transaction(
        &mut self,
        slot: Slot,
        request: &[u8],
        requests: usize,
        (at, wanted): (usize, bool),
    ) {
        let part = self.add_part(slot, request, requests, true);
        self.answers.push(PendingReply { at, wanted, from: ReplySource::Part(part) });
        self.closed = true;
    }

    /// Adds a request that has been split by slot. Any part that was already executed locally is passed in
    /// with its reply.
    pub fn push_split(
        &mut self,
        kind: MergeStrategy,
        shares: Vec<(SlotRequest, Option<Vec<u8>>)>,
        writes: bool,
        (at, wanted): (usize, bool),
    ) {
        let parts = shares.into_iter().map(|(share, reply)| {
            let part = match reply {
                None => self.add_part(share.slot, share.request.args().raw(), 1, writes),
                Some(reply) => {
                    let part = self.add_part(share.slot, &[], 1, writes);
                    self.set_reply(part, &reply);
                    part
                }
            };
            (part, share.places)
        });
        let from = ReplySource::Joined { kind, parts: parts.collect() };
        self.answers.push(PendingReply { at, wanted, from });
    }

    fn add_part(&mut self, slot: Slot, request: &[u8], replies: usize, writes: bool) -> usize {
        let start = self.requests.len();
        self.requests.extend_from_slice(request);
        if !request.is_empty() {
            self.slots.insert(slot);
        }
        let bytes = start..self.requests.len();
        let why = String::new();
        self.parts.push(BatchPart { slot, bytes, replies, writes, hop: None, reply: None, why });
        self.parts.len() - 1
    }

    /// Stores a part's reply.
    pub(super) fn set_reply(&mut self, part: usize, reply: &[u8]) {
        let start = self.replies.len();
        self.replies.extend_from_slice(reply);
        self.parts[part].reply = Some(start..self.replies.len());
    }

    /// Merges forwarded and local replies in request order.
    pub(super) fn into_outcome(self, own: &[u8], wrote: Vec<(SocketAddr, Arc<str>)>) -> ForwardOutcome {
        let mut replies = Vec::with_capacity(own.len() + self.replies.len());
        let mut from = 0;
        for piece in &self.answers {
            replies.extend_from_slice(&own[from..piece.at]);
            from = piece.at;
            if piece.wanted {
                self.append(&piece.from, &mut replies);
            }
        }
        replies.extend_from_slice(&own[from..]);
        let requests_max = match self.replies.len() / BATCH_REPLY_BYTES_MAX {
            0 => (self.requests_max * 2).min(PROXY_BATCH_REQUESTS_MAX),
            times => (self.parts.len() / (times + 1)).max(1),
        };
        ForwardOutcome { replies, wrote, requests_max }
    }

    fn append(&self, from: &ReplySource, out: &mut Vec<u8>) {
        let reply =
            |part: usize| self.parts[part].reply.clone().map_or(&[][..], |range| &self.replies[range]);
        match from {
            ReplySource::Part(part) => out.extend_from_slice(reply(*part)),
            ReplySource::Joined { kind, parts } => {
                let parts: Vec<_> = parts.iter().map(|(part, places)| (reply(*part), &places[..])).collect();
                split::merge_replies(*kind, &parts, self.mode.protocol, out);
            }
        }
    }
}
