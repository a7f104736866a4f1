//! XRANGE, XREVRANGE and XREAD.

use std::ops::Range;

use super::{INVALID_ID, parse_id, reply_entries};
use crate::command::collection::parse_integer_timeout_ms;
use crate::command::{Args, CommandError, KeyContext, OwnedRequest, Reply, Result, bail, ensure};
use crate::keyspace::value::Stream;
use crate::keyspace::value::stream::StreamId;

/// Parses a range bound: an ID, `-` or `+`. Also returns whether a leading `(` makes it exclusive.
pub(super) fn parse_bound(text: &[u8], missing: u64) -> Result<(StreamId, bool)> {
    match text {
        b"-" => Ok((StreamId::MIN, false)),
        b"+" => Ok((StreamId::MAX, false)),
        [b'(', rest @ ..] if !rest.is_empty() => {
            StreamId::parse(rest, missing).map(|id| (id, true)).ok_or(INVALID_ID)
        }
        _ => StreamId::parse(text, missing).map(|id| (id, false)).ok_or(INVALID_ID),
    }
}

/// Parses both range bounds. Returns the first and last IDs, inclusive.
pub(super) fn parse_range(start: &[u8], end: &[u8]) -> Result<(StreamId, StreamId)> {
    let (start, start_exclusive) = parse_bound(start, 0)?;
    let start = if start_exclusive { start.next() } else { Some(start) };
    let start = start.ok_or(CommandError::from_static("ERR invalid start ID for the interval"))?;
    let (end, end_exclusive) = parse_bound(end, u64::MAX)?;
    let end = if end_exclusive { end.previous() } else { Some(end) };
    let end = end.ok_or(CommandError::from_static("ERR invalid end ID for the interval"))?;
    Ok((start, end))
}

pub(super) fn range(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    reverse: bool,
) -> Result {
    let (low, high) = if reverse { (3, 2) } else { (2, 3) };
    let (start, end) = parse_range(args.at(low), args.at(high))?;
    let mut count = None;
    for at in (4..args.len()).step_by(2) {
        ensure!(args.is_keyword(at, "count") && at + 1 < args.len(), CommandError::Syntax);
        count = Some(usize::try_from(args.int(at + 1)?).unwrap_or(0));
    }
    let Some(stream) = context.find::<Stream>(args.at(1))? else { return reply.finish(Reply::EMPTY_ARRAY) };
    let most = count.unwrap_or(usize::MAX);
    match () {
        () if most == 0 => reply.null_array(),
        () if reverse => reply_entries(stream.range_rev(start, end).take(most), reply),
        () => reply_entries(stream.range(start, end).take(most), reply),
    }
    Ok(())
}

/// Arguments of XREAD and XREADGROUP.
pub(super) struct StreamReadQuery {
    /// Maximum number of entries per stream; 0 means no limit.
    count: usize,
    /// The blocking timeout in milliseconds. `None` means that the read does not block, and `Some(None)`
    /// means that it blocks indefinitely.
    pub(super) block: Option<Option<u64>>,
    /// Index of the first key. The IDs follow the keys.
    first: usize,
    /// Number of keys.
    pub(super) streams: usize,
    /// Index of the group name. The consumer name follows.
    pub(super) group: Option<usize>,
    /// False if NOACK was specified.
    pub(super) acknowledges: bool,
}

impl StreamReadQuery {
    /// Parses the arguments. `in_group` is true for XREADGROUP.
    pub(super) fn parse(args: Args<'_>, in_group: bool) -> Result<StreamReadQuery> {
        let mut query =
            StreamReadQuery { count: 0, block: None, first: 0, streams: 0, group: None, acknowledges: true };
        let mut at = 1;
        while at < args.len() {
            let more = args.len() - 1 - at;
            if more > 0 && args.is_keyword(at, "block") {
                query.block = Some(parse_integer_timeout_ms(args, at + 1)?);
                at += 1;
            } else if more > 0 && args.is_keyword(at, "count") {
                query.count = usize::try_from(args.int(at + 1)?).unwrap_or(0);
                at += 1;
            } else if more > 0 && args.is_keyword(at, "streams") {
                query.first = at + 1;
                if !more.is_multiple_of(2) {
                    let (name, symbol) = if in_group { ("xreadgroup", '>') } else { ("xread", '$') };
                    bail!(
                        "ERR Unbalanced '{name}' list of streams: for each stream key an ID or '{symbol}' \
                         must be specified."
                    );
                }
                query.streams = more / 2;
                return Ok(query);
            } else if in_group && more > 1 && args.is_keyword(at, "group") {
                query.group = Some(at + 1);
                at += 2;
            } else if in_group && args.is_keyword(at, "noack") {
                query.acknowledges = false;
            } else if more > 1 && args.is_keyword(at, "group") || args.is_keyword(at, "noack") {
                let option = String::from_utf8_lossy(args.at(at)).to_ascii_uppercase();
                bail!("ERR The {option} option is only supported by XREADGROUP. You called XREAD instead.");
            } else {
                return Err(CommandError::Syntax);
            }
            at += 1;
        }
        Err(CommandError::Syntax)
    }

    /// Returns the indexes of the keys.
    pub(super) fn keys(&self) -> Range<usize> {
        self.first..self.first + self.streams
    }

    /// Returns the maximum number of entries per stream.
    pub(super) fn max_entries(&self) -> usize {
        if self.count == 0 { usize::MAX } else { self.count }
    }

    /// Returns the ID after which to start reading each stream. `$` resolves to the stream's current last ID,
    /// and `+` to the preceding ID.
    fn ids(&self, context: &mut KeyContext<'_>, args: Args<'_>) -> Result<Vec<StreamId>> {
        let mut ids = Vec::with_capacity(self.streams);
        for key in self.keys() {
            let at = key + self.streams;
            let last = context.find::<Stream>(args.at(key)).map(|stream| stream.map(Stream::last_id));
            let last = context.skip_wrong_type_if_unblocked(last)?;
            ids.push(match args.at(at) {
                b"$" => last.unwrap_or(StreamId::MIN),
                b"+" => last.and_then(StreamId::previous).unwrap_or(StreamId::MIN),
                b">" => {
                    bail!("ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.");
                }
                _ => parse_id(args, at, 0)?,
            });
        }
        Ok(ids)
    }
}

/// Finds the keys of XREAD and XREADGROUP: the first half of the arguments after STREAMS.
pub(super) fn keys(args: &Args<'_>, found: &mut dyn FnMut(usize)) {
    let mut at = 1;
    while at < args.len() {
        if args.is_keyword(at, "streams") {
            let streams = (args.len() - at - 1) / 2;
            return (at + 1..=at + streams).for_each(found);
        }
        // An option's value can be anything, even STREAMS.
        at += args.choice(at, &[("group", 3), ("block", 2), ("count", 2)]).unwrap_or(1);
    }
}

pub(super) fn xread(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let query = StreamReadQuery::parse(args, false)?;
    let ids = query.ids(context, args)?;
    let mut ready = Vec::with_capacity(query.streams);
    for (key, id) in query.keys().zip(&ids) {
        let stream: Result<Option<&Stream>, _> = context.find(args.at(key));
        let start = stream.map(|stream| {
            let start = id.next()?;
            stream?.range(start, StreamId::MAX).next().map(|_| (key, start))
        });
        ready.extend(context.skip_wrong_type_if_unblocked(start)?);
    }
    if ready.is_empty() {
        match query.block {
            Some(timeout) if context.may_block() => block_for_entries(context, args, &query, &ids, timeout),
            _ => reply.null_array(),
        }
        return Ok(());
    }
    context.set_lookup_counting(false);
    begin_streams_reply(ready.len(), reply);
    for (key, start) in ready {
        reply_stream_key(args.at(key), reply);
        if let Some(stream) = context.find::<Stream>(args.at(key))? {
            reply_entries(stream.range(start, StreamId::MAX).take(query.max_entries()), reply);
        }
    }
    Ok(())
}

/// Starts an XREAD or XREADGROUP reply. Must be followed by [`reply_stream_key`] and entries for each stream.
pub(super) fn begin_streams_reply(streams: usize, reply: &mut Reply<'_>) {
    if reply.is_resp3() { reply.map(streams) } else { reply.array(streams) }
}

/// Starts one stream's section of the reply.
pub(super) fn reply_stream_key(key: &[u8], reply: &mut Reply<'_>) {
    if !reply.is_resp3() {
        reply.array(2);
    }
    reply.key(key);
}

/// Blocks until new entries arrive. Each `$` is replaced with a concrete ID, because `$` refers to the last
/// ID at the time the command was received.
fn block_for_entries(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    query: &StreamReadQuery,
    ids: &[StreamId],
    timeout: Option<u64>,
) {
    let ids: Vec<String> = ids.iter().map(StreamId::to_string).collect();
    let argv: Vec<&[u8]> =
        args.from(0).take(query.first + query.streams).chain(ids.iter().map(String::as_bytes)).collect();
    let again = OwnedRequest::from_argv(argv.into_iter());
    context.block_on_keys(query.keys().map(|at| args.at(at)), timeout, Some(again));
}
