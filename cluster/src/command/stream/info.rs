//! XINFO.

use super::{
    Done, answer_entries, answer_entry, answer_help, answer_id, answer_number, no_group, wrong_options,
};
use crate::command::{Args, CommandError, KeyContext, Reply};
use crate::keyspace::value::Stream;
use crate::keyspace::value::stream::{Entry, Group, StreamId};

/// Entries that XINFO STREAM FULL shows if there is no COUNT.
const FULL_ENTRIES: usize = 10;

const HELP: &[&str] = &[
    "XINFO <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "STREAM <key> [FULL [COUNT <count>]]",
    "    Show information about the stream <key>.",
    "GROUPS <key>",
    "    Show the stream's consumer groups.",
    "CONSUMERS <key> <groupname>",
    "    Show the consumers of a group of the stream.",
    "HELP",
    "    Print this help.",
];

pub(super) fn xinfo(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    let (sub, words) = (args.at(1), args.len());
    match () {
        () if args.is(1, "help") && words == 2 => answer_help(HELP, reply),
        () if args.is(1, "stream") && words >= 3 => stream(context, args, reply),
        () if args.is(1, "groups") && words == 3 => groups(context, args, reply),
        () if args.is(1, "consumers") && words == 4 => consumers(context, args, reply),
        () if ["stream", "groups", "consumers", "help"].iter().any(|name| args.is(1, name)) => {
            Err(CommandError::Arity(format!("xinfo|{}", String::from_utf8_lossy(sub).to_lowercase())))
        }
        () => Err(CommandError::unknown_subcommand("xinfo", sub)),
    }
}

fn found<'c>(context: &'c mut KeyContext<'_>, args: Args<'_>) -> Result<&'c Stream, CommandError> {
    context.find(args.at(2))?.ok_or(CommandError::NoSuchKey)
}

fn stream(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    let stream = found(context, args)?;
    let full = full(args)?;
    reply.map(if full.is_some() { 9 } else { 10 });
    let keys = stream.blocks() as u64;
    // Redis returns the nodes of a radix tree here. A ring of blocks counts one more for its head.
    for (name, value) in [("length", stream.len()), ("radix-tree-keys", keys), ("radix-tree-nodes", keys + 1)]
    {
        reply.bulk(name.as_bytes());
        answer_number(value, reply);
    }
    for (name, id) in
        [("last-generated-id", stream.last_id()), ("max-deleted-entry-id", stream.max_deleted_id())]
    {
        reply.bulk(name.as_bytes());
        answer_id(id, reply);
    }
    reply.bulk(b"entries-added");
    answer_number(stream.entries_added(), reply);
    reply.bulk(b"recorded-first-entry-id");
    answer_id(stream.first_id(), reply);
    match full {
        Some(count) => {
            reply.bulk(b"entries");
            answer_entries(stream.range(StreamId::MIN, StreamId::MAX).take(count), reply);
            reply.bulk(b"groups");
            reply.array(stream.groups().len());
            stream.groups().iter().for_each(|(name, group)| whole_group(stream, (name, group), count, reply));
        }
        None => {
            reply.bulk(b"groups");
            reply.count(stream.groups().len());
            reply.bulk(b"first-entry");
            entry_or_null(stream.first(), reply);
            reply.bulk(b"last-entry");
            entry_or_null(stream.last(), reply);
        }
    }
    Ok(())
}

fn entry_or_null(entry: Option<Entry<'_>>, reply: &mut Reply<'_>) {
    match entry {
        Some(entry) => answer_entry(entry, reply),
        None => reply.null(),
    }
}

/// Parses `[FULL [COUNT count]]`. Returns the number of entries to show, or `None` without FULL.
fn full(args: Args<'_>) -> Result<Option<usize>, CommandError> {
    match args.len() {
        3 => Ok(None),
        4 if args.is(3, "full") => Ok(Some(FULL_ENTRIES)),
        6 if args.is(3, "full") && args.is(4, "count") => match args.int(5)? {
            0 => Ok(Some(usize::MAX)),
            count => Ok(Some(usize::try_from(count).unwrap_or(FULL_ENTRIES))),
        },
        _ => Err(wrong_options("XINFO", args)),
    }
}

fn groups(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    let stream = found(context, args)?;
    reply.array(stream.groups().len());
    for (name, group) in stream.groups() {
        begin_named(name, 6, reply);
        reply.bulk(b"consumers");
        reply.count(group.consumers().len());
        reply.bulk(b"pending");
        reply.count(group.pending().len());
        progress(stream, group, reply);
    }
    Ok(())
}

fn consumers(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    let now_ms = context.now_ms();
    let group = found(context, args)?.groups().get(args.at(3));
    let group = group.ok_or_else(|| no_group(args.at(2), args.at(3)))?;
    reply.array(group.consumers().len());
    for (name, consumer) in group.consumers() {
        begin_named(name, 4, reply);
        reply.bulk(b"pending");
        reply.count(consumer.pending().len());
        time("idle", Some(now_ms.saturating_sub(consumer.seen_ms)), reply);
        time("inactive", consumer.active_ms.map(|ms| now_ms.saturating_sub(ms)), reply);
    }
    Ok(())
}

/// Replies with a group as XINFO STREAM FULL shows it. Each list of pending entries has `most` at most.
fn whole_group(stream: &Stream, (name, group): (&[u8], &Group), most: usize, reply: &mut Reply<'_>) {
    let begin_pending = |count: usize, reply: &mut Reply<'_>| {
        reply.bulk(b"pel-count");
        reply.count(count);
        reply.bulk(b"pending");
        reply.array(count.min(most));
    };
    begin_named(name, 7, reply);
    progress(stream, group, reply);
    begin_pending(group.pending().len(), reply);
    for (id, pending) in group.pending().iter().take(most) {
        reply.array(4);
        answer_id(*id, reply);
        reply.bulk(&pending.consumer);
        answer_number(pending.delivered_ms, reply);
        answer_number(pending.deliveries, reply);
    }
    reply.bulk(b"consumers");
    reply.array(group.consumers().len());
    for (name, consumer) in group.consumers() {
        begin_named(name, 5, reply);
        time("seen-time", Some(consumer.seen_ms), reply);
        time("active-time", consumer.active_ms, reply);
        begin_pending(consumer.pending().len(), reply);
        for (id, pending) in
            consumer.pending().iter().take(most).filter_map(|id| group.pending().get_key_value(id))
        {
            reply.array(3);
            answer_id(*id, reply);
            answer_number(pending.delivered_ms, reply);
            answer_number(pending.deliveries, reply);
        }
    }
}

/// Begins a map of this many fields with the first one, the name.
fn begin_named(name: &[u8], fields: usize, reply: &mut Reply<'_>) {
    reply.map(fields);
    reply.bulk(b"name");
    reply.bulk(name);
}

/// Adds the three fields that say how far a group has read.
fn progress(stream: &Stream, group: &Group, reply: &mut Reply<'_>) {
    reply.bulk(b"last-delivered-id");
    answer_id(group.last_id, reply);
    for (name, count) in
        [("entries-read", group.entries_read.map(u64::cast_signed)), ("lag", stream.lag(group))]
    {
        reply.bulk(name.as_bytes());
        match count {
            Some(count) => reply.int(count),
            None => reply.null(),
        }
    }
}

/// Adds a field with a time in milliseconds, or -1 for never.
fn time(name: &str, ms: Option<u64>, reply: &mut Reply<'_>) {
    reply.bulk(name.as_bytes());
    reply.int(ms.map_or(-1, u64::cast_signed));
}
