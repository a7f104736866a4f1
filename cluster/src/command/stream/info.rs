//! The XINFO command.

use super::{missing_group_error, reply_entries};
use crate::command::{Args, CommandError, KeyContext, Reply, Result};
use crate::keyspace::value::Stream;
use crate::keyspace::value::stream::{ConsumerGroup, StreamId};

/// Default COUNT for XINFO STREAM FULL.
const FULL_ENTRIES: usize = 10;

const HELP: &[&str] = &[
    "XINFO <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "STREAM <key> [FULL [COUNT <count>]]",
    "    Show information about the stream <key>.",
    "GROUPS <key>",
    "    Show the stream's consumer groups.",
    "CONSUMERS <key> <groupname>",
    "    Show the consumers in a consumer group.",
    "HELP",
    "    Print this help.",
];

pub(super) fn xinfo(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (sub, argc) = (args.at(1), args.len());
    match () {
        () if args.is_keyword(1, "help") && argc == 2 => reply.help(HELP),
        () if args.is_keyword(1, "stream") && argc >= 3 => stream(context, args, reply),
        () if args.is_keyword(1, "groups") && argc == 3 => groups(context, args, reply),
        () if args.is_keyword(1, "consumers") && argc == 4 => consumers(context, args, reply),
        () if ["stream", "groups", "consumers", "help"].iter().any(|name| args.is_keyword(1, name)) => {
            Err(CommandError::Arity(format!("xinfo|{}", String::from_utf8_lossy(sub).to_lowercase())))
        }
        () => Err(CommandError::unknown_subcommand("xinfo", sub)),
    }
}

fn require_stream<'c>(context: &'c mut KeyContext<'_>, args: Args<'_>) -> Result<&'c Stream> {
    context.find(args.at(2))?.ok_or(CommandError::NoSuchKey)
}

fn stream(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let stream = require_stream(context, args)?;
    let full = parse_full(args)?;
    reply.map(if full.is_some() { 9 } else { 10 });
    let keys = stream.block_count() as u64;
    // Redis reports the number of radix tree nodes here. We use a ring of blocks instead, so report the block
    // count plus one for the head.
    reply.field("length").put(stream.len());
    reply.field("radix-tree-keys").put(keys);
    reply.field("radix-tree-nodes").put(keys + 1);
    reply.field("last-generated-id").put(stream.last_id());
    reply.field("max-deleted-entry-id").put(stream.max_deleted_id());
    reply.field("entries-added").put(stream.entries_added());
    reply.field("recorded-first-entry-id").put(stream.first_id());
    match full {
        Some(count) => {
            reply_entries(stream.range(StreamId::MIN, StreamId::MAX).take(count), reply.field("entries"));
            reply.field("groups").array(stream.groups().len());
            stream
                .groups()
                .iter()
                .for_each(|(name, group)| reply_full_group(stream, (name, group), count, reply));
        }
        None => {
            reply.field("groups").put(stream.groups().len());
            reply.field("first-entry").put(stream.first());
            reply.field("last-entry").put(stream.last());
        }
    }
    Ok(())
}

/// Parses `[FULL [COUNT count]]`. Returns the number of entries to show, or `None` without FULL.
fn parse_full(args: Args<'_>) -> Result<Option<usize>> {
    match args.len() {
        3 => Ok(None),
        4 if args.is_keyword(3, "full") => Ok(Some(FULL_ENTRIES)),
        6 if args.is_keyword(3, "full") && args.is_keyword(4, "count") => match args.int(5)? {
            0 => Ok(Some(usize::MAX)),
            count => Ok(Some(usize::try_from(count).unwrap_or(FULL_ENTRIES))),
        },
        _ => Err(CommandError::subcommand_syntax("xinfo", args.at(1))),
    }
}

fn groups(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let stream = require_stream(context, args)?;
    reply.array(stream.groups().len());
    for (name, group) in stream.groups() {
        reply.map(6);
        reply.field("name").bulk(name);
        reply.field("consumers").put(group.consumers().len());
        reply.field("pending").put(group.pending().len());
        reply_progress(stream, group, reply);
    }
    Ok(())
}

fn consumers(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let now_ms = context.now_ms();
    let group = require_stream(context, args)?.groups().get(args.at(3));
    let group = group.ok_or_else(|| missing_group_error(args.at(2), args.at(3)))?;
    reply.array(group.consumers().len());
    for (name, consumer) in group.consumers() {
        reply.map(4);
        reply.field("name").bulk(name);
        reply.field("pending").put(consumer.pending().len());
        reply_time("idle", Some(now_ms.saturating_sub(consumer.seen_ms)), reply);
        reply_time("inactive", consumer.active_ms.map(|ms| now_ms.saturating_sub(ms)), reply);
    }
    Ok(())
}

/// Replies with a group in XINFO STREAM FULL format. Each pending list is limited to `most` entries.
fn reply_full_group(
    stream: &Stream,
    (name, group): (&[u8], &ConsumerGroup),
    most: usize,
    reply: &mut Reply<'_>,
) {
    let begin_pending = |count: usize, reply: &mut Reply<'_>| {
        reply.field("pel-count").put(count);
        reply.field("pending").array(count.min(most));
    };
    reply.map(7);
    reply.field("name").bulk(name);
    reply_progress(stream, group, reply);
    begin_pending(group.pending().len(), reply);
    for (id, pending) in group.pending().iter().take(most) {
        reply.put((id, &*pending.consumer, pending.delivered_ms, pending.deliveries));
    }
    reply.field("consumers").array(group.consumers().len());
    for (name, consumer) in group.consumers() {
        reply.map(5);
        reply.field("name").bulk(name);
        reply_time("seen-time", Some(consumer.seen_ms), reply);
        reply_time("active-time", consumer.active_ms, reply);
        begin_pending(consumer.pending().len(), reply);
        for (id, pending) in
            consumer.pending().iter().take(most).filter_map(|id| group.pending().get_key_value(id))
        {
            reply.put((id, pending.delivered_ms, pending.deliveries));
        }
    }
}

/// Adds the three fields that describe a group's read progress.
fn reply_progress(stream: &Stream, group: &ConsumerGroup, reply: &mut Reply<'_>) {
    reply.field("last-delivered-id").put(group.last_id);
    reply.field("entries-read").put(group.entries_read.map(u64::cast_signed));
    reply.field("lag").put(stream.lag(group));
}

/// Adds a field containing a time in milliseconds, or -1 if the event has never occurred.
fn reply_time(name: &str, ms: Option<u64>, reply: &mut Reply<'_>) {
    reply.field(name).int(ms.map_or(-1, u64::cast_signed));
}
