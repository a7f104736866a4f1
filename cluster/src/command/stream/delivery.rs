//! Applies and logs deliveries, which are the changes that XREADGROUP, XCLAIM and XAUTOCLAIM make to a
//! consumer group.
//!
//! These commands depend on the clock, so each one computes its result first, then applies and logs it. The
//! result is logged as the internal command `XDELIVERED`, which clients cannot call:
//!
//! ```text
//! XDELIVERED key group consumer seen-ms active-ms last-id entries-read delivered-ms [id deliveries]…
//! ```
//!
//! `active-ms` and `entries-read` are empty if they are unknown.

use std::collections::BTreeMap;

use super::parse_id;
use crate::command::notify::KeyspaceEvent;
use crate::command::{Args, CommandError, KeyContext, Reply, Result};
use crate::keyspace::value::Stream;
use crate::keyspace::value::stream::id::parse_decimal;
use crate::keyspace::value::stream::{ConsumerGroup, StreamId};

/// Maximum number of entries per logged request. Replayed requests have the same argument limit as client
/// requests.
const LOGGED_ENTRIES_MAX: usize = 1_000;

/// Number of `XDELIVERED` arguments before the entries.
const HEADER_ARGUMENTS: usize = 9;

/// The result of a consumer's read or claim attempt.
pub(super) struct Delivery<'a> {
    key: &'a [u8],
    group: &'a [u8],
    consumer: &'a [u8],
    seen_ms: u64,
    /// The new [`Consumer::active_ms`](crate::keyspace::value::stream::Consumer::active_ms).
    pub(super) active_ms: Option<u64>,
    /// The new [`ConsumerGroup::last_id`].
    pub(super) last_id: StreamId,
    /// The new [`ConsumerGroup::entries_read`].
    pub(super) entries_read: Option<u64>,
    /// Delivery time of all `pending` entries, in Unix milliseconds.
    pub(super) delivered_ms: u64,
    /// Entries now pending for the consumer, with their delivery counts.
    pub(super) pending: BTreeMap<StreamId, u64>,
    /// Entries no longer pending because they were deleted from the stream.
    pub(super) lost: Vec<StreamId>,
}

impl<'a> Delivery<'a> {
    /// Creates an empty delivery. `names` holds the key, group and consumer.
    pub(super) fn new(names: [&'a [u8]; 3], before: &ConsumerGroup, now_ms: u64) -> Delivery<'a> {
        let [key, group, consumer] = names;
        Delivery {
            key,
            group,
            consumer,
            seen_ms: now_ms,
            active_ms: before.consumers().get(consumer).and_then(|consumer| consumer.active_ms),
            last_id: before.last_id,
            entries_read: before.entries_read,
            delivered_ms: now_ms,
            pending: BTreeMap::new(),
            lost: Vec::new(),
        }
    }

    /// Applies and logs the result. Nothing is logged if only the consumer's last-seen time changed, so
    /// polling causes no disk writes.
    pub(super) fn commit(&self, context: &mut KeyContext<'_>) -> Result {
        if !self.apply(context)? {
            return Ok(());
        }
        context.mark_group_changed(self.key);
        let text = |number: Option<u64>| number.map(|number| number.to_string()).unwrap_or_default();
        let head = [
            self.seen_ms.to_string(),
            text(self.active_ms),
            self.last_id.to_string(),
            text(self.entries_read),
            self.delivered_ms.to_string(),
        ];
        let mut entries = self.pending.iter().peekable();
        loop {
            let some = entries.by_ref().take(LOGGED_ENTRIES_MAX);
            let some = some.flat_map(|(id, deliveries)| [id.to_string(), deliveries.to_string()]);
            let texts: Vec<String> = head.iter().cloned().chain(some).collect();
            log(context, &[b"XDELIVERED", self.key, self.group, self.consumer], &texts);
            if entries.peek().is_none() {
                break;
            }
        }
        for some in self.lost.chunks(LOGGED_ENTRIES_MAX) {
            let ids: Vec<String> = some.iter().map(StreamId::to_string).collect();
            log(context, &[b"XACK", self.key, self.group], &ids);
        }
        Ok(())
    }

    /// Updates the group. Returns true if anything other than the consumer's seen time changed.
    fn apply(&self, context: &mut KeyContext<'_>) -> Result<bool> {
        let change = |group: &mut ConsumerGroup| {
            let moved = group.last_id != self.last_id;
            (group.last_id, group.entries_read) = (self.last_id, self.entries_read);
            let created = group.set_consumer(self.consumer, self.seen_ms, self.active_ms);
            for (id, deliveries) in &self.pending {
                group.set_pending(*id, self.consumer, self.delivered_ms, *deliveries);
            }
            for id in &self.lost {
                group.acknowledge(*id);
            }
            (moved, created)
        };
        let stream = context.find_mut::<Stream>(self.key)?;
        let affected = (Some(self.consumer), self.pending.keys().chain(&self.lost).copied());
        let changed = stream.and_then(|mut stream| stream.modify_group(self.group, affected, change));
        let (moved, created) =
            changed.ok_or_else(|| super::missing_key_or_group_error(self.key, self.group, ""))?;
        if created {
            context.add_event(self.key, KeyspaceEvent::stream("xgroup-createconsumer"));
        }
        Ok(moved || created || !self.pending.is_empty() || !self.lost.is_empty())
    }
}

fn log(context: &mut KeyContext<'_>, names: &[&[u8]], texts: &[String]) {
    let argv: Vec<&[u8]> = names.iter().copied().chain(texts.iter().map(String::as_bytes)).collect();
    context.log_effect(&argv);
}

/// Applies a delivery from the log.
pub(super) fn xdelivered(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let number = |at: usize| args.get(at).and_then(parse_decimal).ok_or(CommandError::NotAnInteger);
    let entries =
        (HEADER_ARGUMENTS..args.len()).step_by(2).map(|at| Ok((parse_id(args, at, 0)?, number(at + 1)?)));
    let delivery = Delivery {
        key: args.at(1),
        group: args.at(2),
        consumer: args.at(3),
        seen_ms: number(4)?,
        active_ms: parse_decimal(args.at(5)),
        last_id: parse_id(args, 6, 0)?,
        entries_read: parse_decimal(args.at(7)),
        delivered_ms: number(8)?,
        pending: entries.collect::<Result<_>>()?,
        lost: Vec::new(),
    };
    delivery.apply(context)?;
    reply.finish(Reply::OK)
}
