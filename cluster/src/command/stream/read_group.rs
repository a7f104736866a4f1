//! XREADGROUP: a consumer reads new entries, or its pending ones again.

use std::ops::Bound;

use super::delivery::Delivery;
use super::read::{Query, answer_key, answer_streams};
use super::{Done, answer_entries, answer_entry, answer_id, find_group, id};
use crate::command::{Args, CommandError, KeyContext, Reply};
use crate::keyspace::value::Stream;
use crate::keyspace::value::stream::{Group, StreamId};

/// End of the error for a missing key or group.
const IN_XREADGROUP: &str = " in XREADGROUP with GROUP option";

/// The entries that a consumer wants of one stream.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Wanted {
    /// `>`: those that the group has not read.
    New,
    /// Its own pending entries after this id.
    History(StreamId),
}

impl Wanted {
    fn parse(args: Args<'_>, at: usize) -> Result<Wanted, CommandError> {
        match args.at(at) {
            b">" => Ok(Wanted::New),
            &[sign @ (b'$' | b'+')] => Err(CommandError::owned(format!(
                "ERR The {0} ID is meaningless in the context of XREADGROUP: you want to read the history of \
                 this consumer by specifying a proper ID, or use the > ID to get new messages. The {0} ID \
                 would just return an empty result set.",
                char::from(sign)
            ))),
            _ => id(args, at, 0).map(Wanted::History),
        }
    }
}

pub(super) fn xreadgroup(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    let query = Query::parse(args, true)?;
    let at = query.group.ok_or(CommandError::text("ERR Missing GROUP option for XREADGROUP"))?;
    let (name, consumer, now_ms) = (args.at(at), args.at(at + 1), context.now_ms());
    // All streams are checked before the first one changes.
    let mut wishes = Vec::with_capacity(query.streams);
    context.reads(true);
    for key in query.keys() {
        find_group(context, args.at(key), name, IN_XREADGROUP)?;
        wishes.push((args.at(key), Wanted::parse(args, key + query.streams)?));
    }
    context.reads(false);
    let mut found = Vec::new();
    for (key, wanted) in wishes {
        let (stream, group) = find_group(context, key, name, IN_XREADGROUP)?;
        let mut delivery = Delivery::new([key, name, consumer], group, now_ms);
        let ids = match wanted {
            Wanted::New => new_entries(stream, group, &query, &mut delivery),
            Wanted::History(after) => history(stream, group, (consumer, after), query.most(), &mut delivery),
        };
        delivery.commit(context)?;
        if wanted != Wanted::New || !ids.is_empty() {
            found.push((key, wanted, ids));
        }
    }
    if found.is_empty() {
        match query.block {
            Some(timeout) if context.may_block() => {
                context.block_on_keys(query.keys().map(|at| args.at(at)), timeout, None);
            }
            _ => reply.null_array(),
        }
        return Ok(());
    }
    answer_streams(found.len(), reply);
    for (key, wanted, ids) in found {
        answer_key(key, reply);
        let (stream, _) = find_group(context, key, name, IN_XREADGROUP)?;
        match (wanted, ids.first()) {
            (Wanted::New, Some(first)) => {
                answer_entries(stream.range(*first, StreamId::MAX).take(ids.len()), reply);
            }
            _ => answer_history(stream, &ids, reply),
        }
    }
    Ok(())
}

/// Delivers entries that the group has not read. Returns their ids.
fn new_entries(stream: &Stream, group: &Group, query: &Query, delivery: &mut Delivery<'_>) -> Vec<StreamId> {
    let entries = group.last_id.next().into_iter().flat_map(|start| stream.range(start, StreamId::MAX));
    let ids: Vec<StreamId> = entries.take(query.most()).map(|entry| entry.id).collect();
    if let Some(last) = ids.last() {
        delivery.last_id = *last;
        delivery.entries_read = stream.entries_read_after(group, &ids);
        if query.acknowledges {
            delivery.active_ms = Some(delivery.delivered_ms);
            delivery.pending = ids.iter().map(|id| (*id, 1)).collect();
        }
    }
    ids
}

/// Delivers the pending entries of a consumer again. Returns their ids, also of those that the stream has
/// lost.
fn history(
    stream: &Stream,
    group: &Group,
    (consumer, after): (&[u8], StreamId),
    most: usize,
    delivery: &mut Delivery<'_>,
) -> Vec<StreamId> {
    let Some(consumer) = group.consumers().get(consumer) else { return Vec::new() };
    let ids = consumer.pending().range((Bound::Excluded(after), Bound::Unbounded));
    let ids: Vec<StreamId> = ids.take(most).copied().collect();
    let there = ids.iter().filter(|id| stream.entry(**id).is_some());
    let pending = there.filter_map(|id| group.pending().get_key_value(id));
    delivery.pending = pending.map(|(id, pending)| (*id, pending.deliveries.saturating_add(1))).collect();
    ids
}

/// Replies with pending entries. One that the stream has lost has null in place of its fields.
fn answer_history(stream: &Stream, ids: &[StreamId], reply: &mut Reply<'_>) {
    reply.array(ids.len());
    for id in ids {
        match stream.entry(*id) {
            Some(entry) => answer_entry(entry, reply),
            None => {
                reply.array(2);
                answer_id(*id, reply);
                reply.null_array();
            }
        }
    }
}
