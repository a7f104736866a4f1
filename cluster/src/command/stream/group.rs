//! XGROUP: creates and removes groups and consumers.

use super::delivery::Delivery;
use super::read::parse_bound;
use super::{missing_group_error, parse_id};
use crate::command::notify::KeyspaceEvent;
use crate::command::{Args, CommandError, KeyContext, Reply, Result, bail, ensure};
use crate::keyspace::undo::Edit;
use crate::keyspace::value::Stream;
use crate::keyspace::value::stream::{ConsumerGroup, StreamId};

const HELP: &[&str] = &[
    "XGROUP <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "CREATE <key> <groupname> <id|$> [MKSTREAM] [ENTRIESREAD <count>]",
    "    Add a group that reads the entries after <id>. MKSTREAM creates a missing stream.",
    "CREATECONSUMER <key> <groupname> <consumer>",
    "    Add a consumer to a group.",
    "DELCONSUMER <key> <groupname> <consumer>",
    "    Remove a consumer and its pending entries.",
    "DESTROY <key> <groupname>",
    "    Remove a group.",
    "SETID <key> <groupname> <id|$> [ENTRIESREAD <count>]",
    "    Set the group's last delivered ID.",
    "HELP",
    "    Print this help.",
];

const NO_KEY: CommandError = CommandError::from_static(
    "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the \
     MKSTREAM option to create an empty stream automatically.",
);

pub(super) fn xgroup(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let name = String::from_utf8_lossy(args.at(1)).to_ascii_lowercase();
    match (name.as_str(), args.len()) {
        ("create", 5..) => create(context, args, reply),
        ("setid", 5..) => set_id(context, args, reply),
        ("destroy", 4) => destroy(context, args, reply),
        ("createconsumer", 5) => create_consumer(context, args, reply),
        ("delconsumer", 5) => delete_consumer(context, args, reply),
        ("help", 2) => reply.help(HELP),
        ("create" | "setid" | "destroy" | "createconsumer" | "delconsumer" | "help", _) => {
            Err(CommandError::Arity(format!("xgroup|{name}")))
        }
        _ => Err(CommandError::unknown_subcommand("xgroup", args.at(1))),
    }
}

/// Parses the options after the ID. Returns whether MKSTREAM is set, and the ENTRIESREAD value.
fn parse_options(args: Args<'_>, creates: bool) -> Result<(bool, Option<u64>)> {
    let (mut makes_stream, mut entries_read) = (false, None);
    let mut at = 5;
    while at < args.len() {
        if creates && args.is_keyword(at, "mkstream") {
            makes_stream = true;
        } else if args.is_keyword(at, "entriesread") && at + 1 < args.len() {
            at += 1;
            entries_read = match args.int(at)? {
                ..-1 => bail!("ERR value for ENTRIESREAD must be positive or -1"),
                count => u64::try_from(count).ok(),
            };
        } else {
            return Err(CommandError::subcommand_syntax("xgroup", args.at(1)));
        }
        at += 1;
    }
    Ok((makes_stream, entries_read))
}

/// Returns the stream named in the request, provided that the consumer group exists.
fn stream_with_group<'c>(context: &'c mut KeyContext<'_>, args: Args<'_>) -> Result<Edit<'c, Stream>> {
    let stream = context.find_mut::<Stream>(args.at(2))?.ok_or(NO_KEY)?;
    if stream.groups().contains_key(args.at(3)) {
        Ok(stream)
    } else {
        Err(missing_group_error(args.at(2), args.at(3)))
    }
}

/// Marks the consumer group as changed and logs the request verbatim.
fn report_change(context: &mut KeyContext<'_>, args: Args<'_>, event: &'static str) {
    context.mark_group_changed(args.at(2));
    context.add_event(args.at(2), KeyspaceEvent::stream(event));
}

fn create(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (makes_stream, entries_read) = parse_options(args, true)?;
    let key = args.at(2);
    let last_id = context.find::<Stream>(key)?.map(Stream::last_id);
    if last_id.is_none() && !makes_stream {
        return Err(NO_KEY);
    }
    ensure!(args.len() <= 8, CommandError::subcommand_syntax("xgroup", args.at(1)));
    let after = if args.at(4) == b"$" { last_id.unwrap_or(StreamId::MIN) } else { parse_id(args, 4, 0)? };
    if !context.find_or_create::<Stream>(key)?.add_group(args.at(3), ConsumerGroup::new(after, entries_read))
    {
        bail!("BUSYGROUP Consumer Group name already exists");
    }
    if last_id.is_none() {
        context.mark_changed(key);
    }
    report_change(context, args, "xgroup-create");
    reply.finish(Reply::OK)
}

fn set_id(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (_, entries_read) = parse_options(args, false)?;
    let mut stream = stream_with_group(context, args)?;
    ensure!(args.len() <= 7, CommandError::subcommand_syntax("xgroup", args.at(1)));
    let after = match args.at(4) {
        b"$" => stream.last_id(),
        end @ (b"-" | b"+") => parse_bound(end, 0)?.0,
        _ => parse_id(args, 4, 0)?,
    };
    stream.modify_group(args.at(3), (None, []), |group| {
        (group.last_id, group.entries_read) = (after, entries_read)
    });
    report_change(context, args, "xgroup-setid");
    reply.finish(Reply::OK)
}

fn destroy(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let existed = context.find_mut::<Stream>(args.at(2))?.ok_or(NO_KEY)?.remove_group(args.at(3));
    if existed {
        report_change(context, args, "xgroup-destroy");
        // Wake blocked consumers so they get an error.
        context.signal_ready(args.at(2));
    }
    reply.finish(existed)
}

fn create_consumer(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (names, now_ms) = ([args.at(2), args.at(3), args.at(4)], context.now_ms());
    let stream = stream_with_group(context, args)?;
    let group = stream.groups().get(args.at(3));
    let without = group.filter(|group| !group.consumers().contains_key(args.at(4)));
    let delivery = without.map(|group| Delivery::new(names, group, now_ms));
    if let Some(delivery) = &delivery {
        delivery.commit(context)?;
    }
    reply.finish(delivery.is_some())
}

fn delete_consumer(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let mut stream = stream_with_group(context, args)?;
    let (group, name) = (args.at(3), args.at(4));
    let consumer = stream.groups().get(group).and_then(|group| group.consumers().get(name));
    let ids = consumer.map(|consumer| consumer.pending().clone()).unwrap_or_default();
    let pending =
        stream.modify_group(group, (Some(name), ids), |group| group.remove_consumer(name)).flatten();
    if pending.is_some() {
        report_change(context, args, "xgroup-delconsumer");
    }
    reply.finish(pending.unwrap_or(0))
}
