//! XREADGROUP, which lets a consumer read new entries or reread its pending entries.

use std::ops::Bound;

use super::delivery::Delivery;
use super::read::{StreamReadQuery, begin_streams_reply, reply_stream_key};
use super::{find_group, parse_id, reply_entries};
use crate::command::{Args, CommandError, KeyContext, Reply, Result};
use crate::keyspace::value::Stream;
use crate::keyspace::value::stream::{ConsumerGroup, StreamId};

/// Error suffix for a missing key or group.
const IN_XREADGROUP: &str = " in XREADGROUP with GROUP option";

/// Specifies which entries a consumer reads from a stream.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ReadMode {
    /// `>`: entries that have not been delivered to the consumer group yet.
    New,
    /// The consumer's pending entries after this ID.
    History(StreamId),
}

impl ReadMode {
    fn parse(args: Args<'_>, at: usize) -> Result<ReadMode> {
        match args.at(at) {
            b">" => Ok(ReadMode::New),
            &[sign @ (b'$' | b'+')] => Err(CommandError::owned(format!(
                "ERR The {0} ID is meaningless in the context of XREADGROUP: you want to read the history of \
                 this consumer by specifying a proper ID, or use the > ID to get new messages. The {0} ID \
                 would just return an empty result set.",
                char::from(sign)
            ))),
            _ => parse_id(args, at, 0).map(ReadMode::History),
        }
    }
}

pub(super) fn xreadgroup(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let query = StreamReadQuery::parse(args, true)?;
    let at = query.group.ok_or(CommandError::from_static("ERR Missing GROUP option for XREADGROUP"))?;
    let (name, consumer, now_ms) = (args.at(at), args.at(at + 1), context.now_ms());
    // Validate all streams before modifying any.
    let mut wishes = Vec::with_capacity(query.streams);
    context.set_lookup_counting(true);
    for key in query.keys() {
        find_group(context, args.at(key), name, IN_XREADGROUP)?;
        wishes.push((args.at(key), ReadMode::parse(args, key + query.streams)?));
    }
    context.set_lookup_counting(false);
    let mut found = Vec::new();
    for (key, wanted) in wishes {
        let (stream, group) = find_group(context, key, name, IN_XREADGROUP)?;
        let mut delivery = Delivery::new([key, name, consumer], group, now_ms);
        let ids = match wanted {
            ReadMode::New => deliver_new(stream, group, &query, &mut delivery),
            ReadMode::History(after) => {
                redeliver_pending(stream, group, (consumer, after), query.max_entries(), &mut delivery)
            }
        };
        delivery.commit(context)?;
        if wanted != ReadMode::New || !ids.is_empty() {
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
    begin_streams_reply(found.len(), reply);
    for (key, wanted, ids) in found {
        reply_stream_key(key, reply);
        let (stream, _) = find_group(context, key, name, IN_XREADGROUP)?;
        match (wanted, ids.first()) {
            (ReadMode::New, Some(first)) => {
                reply_entries(stream.range(*first, StreamId::MAX).take(ids.len()), reply);
            }
            _ => reply_history(stream, &ids, reply),
        }
    }
    Ok(())
}

/// Delivers entries that the group has not read. Returns their IDs.
fn deliver_new(
    stream: &Stream,
    group: &ConsumerGroup,
    query: &StreamReadQuery,
    delivery: &mut Delivery<'_>,
) -> Vec<StreamId> {
    let entries = group.last_id.next().into_iter().flat_map(|start| stream.range(start, StreamId::MAX));
    let ids: Vec<StreamId> = entries.take(query.max_entries()).map(|entry| entry.id).collect();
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

/// Redelivers a consumer's pending entries. Returns their IDs, including those deleted from the stream.
fn redeliver_pending(
    stream: &Stream,
    group: &ConsumerGroup,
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

/// Replies with pending entries. For deleted entries, the field list is null.
fn reply_history(stream: &Stream, ids: &[StreamId], reply: &mut Reply<'_>) {
    reply.array(ids.len());
    for id in ids {
        match stream.entry(*id) {
            Some(entry) => reply.put(entry),
            None => {
                reply.array(2);
                reply.put(*id);
                reply.null_array();
            }
        }
    }
}
