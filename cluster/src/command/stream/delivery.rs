//! Deliveries: what XREADGROUP, XCLAIM and XAUTOCLAIM do to a group.
//!
//! These commands depend on the clock. So each one first works out its result, which is then applied and
//! logged. The log gets it as `XDELIVERED`, which clients cannot call:
//!
//! ```text
//! XDELIVERED key group consumer seen-ms active-ms last-id entries-read delivered-ms [id deliveries]…
//! ```
//!
//! `active-ms` and `entries-read` are empty if they are unknown.

use std::collections::BTreeMap;

use super::{Done, id};
use crate::command::notify::Event;
use crate::command::{Args, CommandError, KeyContext, Reply};
use crate::keyspace::value::Stream;
use crate::keyspace::value::stream::id::decimal;
use crate::keyspace::value::stream::{Group, StreamId};

/// Most entries in one request of the log. Replay bounds the words of a request, as it does for clients.
const LOGGED_ENTRIES_MAX: usize = 1_000;

/// Words of `XDELIVERED` before its entries.
const HEAD_WORDS: usize = 9;

/// The result of one attempt of a consumer to read or claim.
pub(super) struct Delivery<'a> {
    key: &'a [u8],
    group: &'a [u8],
    consumer: &'a [u8],
    seen_ms: u64,
    /// The new [`Consumer::active_ms`](crate::keyspace::value::stream::Consumer::active_ms).
    pub(super) active_ms: Option<u64>,
    /// The new [`Group::last_id`].
    pub(super) last_id: StreamId,
    /// The new [`Group::entries_read`].
    pub(super) entries_read: Option<u64>,
    /// Time of the delivery of all `pending` entries, Unix milliseconds.
    pub(super) delivered_ms: u64,
    /// Entries that are pending for the consumer now, each with its number of deliveries.
    pub(super) pending: BTreeMap<StreamId, u64>,
    /// Entries that are pending no more, because the stream has lost them.
    pub(super) lost: Vec<StreamId>,
}

impl<'a> Delivery<'a> {
    /// Begins the result of an attempt that gets nothing. `names` are those of key, group and consumer.
    pub(super) fn new(names: [&'a [u8]; 3], before: &Group, now_ms: u64) -> Delivery<'a> {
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

    /// Applies the result and logs it. An attempt that only shows that the consumer is alive is not logged,
    /// so that polling costs no disk write.
    pub(super) fn commit(&self, context: &mut KeyContext<'_>) -> Done {
        if !self.apply(context)? {
            return Ok(());
        }
        context.changed_unwatched(self.key);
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

    /// Changes the group. Returns true if more has changed than the time at which the consumer was seen.
    fn apply(&self, context: &mut KeyContext<'_>) -> Result<bool, CommandError> {
        let change = |group: &mut Group| {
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
        let changed = stream.and_then(|stream| stream.change_group(self.group, change));
        let (moved, created) = changed.ok_or_else(|| super::no_key_or_group(self.key, self.group, ""))?;
        if created {
            context.event(self.key, Event::stream("xgroup-createconsumer"));
        }
        Ok(moved || created || !self.pending.is_empty() || !self.lost.is_empty())
    }
}

fn log(context: &mut KeyContext<'_>, names: &[&[u8]], texts: &[String]) {
    let words: Vec<&[u8]> = names.iter().copied().chain(texts.iter().map(String::as_bytes)).collect();
    context.effect(&words);
}

/// Applies a delivery from the log.
pub(super) fn xdelivered(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    let number = |at: usize| args.get(at).and_then(decimal).ok_or(CommandError::NotAnInteger);
    let entries = (HEAD_WORDS..args.len()).step_by(2).map(|at| Ok((id(args, at, 0)?, number(at + 1)?)));
    let delivery = Delivery {
        key: args.at(1),
        group: args.at(2),
        consumer: args.at(3),
        seen_ms: number(4)?,
        active_ms: decimal(args.at(5)),
        last_id: id(args, 6, 0)?,
        entries_read: decimal(args.at(7)),
        delivered_ms: number(8)?,
        pending: entries.collect::<Result<_, CommandError>>()?,
        lost: Vec::new(),
    };
    delivery.apply(context)?;
    reply.ok();
    Ok(())
}
