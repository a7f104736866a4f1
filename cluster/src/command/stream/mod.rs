//! Stream commands.
//!
//! # Layout
//!
//! - [`add`]: XADD and XTRIM.
//! - [`read`]: XRANGE, XREVRANGE and XREAD.
//! - [`info`]: the XINFO subcommands.
//! - [`group`]: XGROUP. [`read_group`]: XREADGROUP. [`pending`]: XACK and XPENDING. [`claim`]: XCLAIM and
//!   XAUTOCLAIM. [`delivery`]: the logged results of consumer group reads and claims.

mod add;
mod claim;
mod delivery;
mod group;
mod info;
mod pending;
mod read;
mod read_group;

use super::flag::{BLOCKING, DENY_OOM, FAST, MOVABLE_KEYS, READ, WRITE};
use super::reply::ReplyValue;
use super::spec::ONE_KEY;
use super::{
    Args, CommandError, CommandGroup, KeyContext, KeySpec, KeysCommand, Reply, Result, bail, ensure, with,
};
use crate::command::collection::report_changes;
use crate::keyspace::database::Database;
use crate::keyspace::value::Stream;
use crate::keyspace::value::stream::{self, StreamEntry, StreamId};

const SECOND: KeySpec = KeySpec::Span { first: 2, last: 2, step: 1 };
const ADD: u32 = WRITE | DENY_OOM | FAST;
const WAITS: u32 = BLOCKING | MOVABLE_KEYS;
const AFTER_STREAMS: KeySpec = KeySpec::Found { find: read::keys, shown: 0 };

const STREAM: CommandGroup = CommandGroup::Stream;

/// Commands defined in this module.
#[rustfmt::skip]
pub const COMMANDS: &[KeysCommand] = &[
    STREAM.row("xadd", -5, ADD, ONE_KEY, "Appends an entry to a stream.", add::xadd),
    STREAM.row("xtrim", -4, WRITE, ONE_KEY, "Removes the oldest entries of a stream.", add::xtrim),
    STREAM.row("xdel", -3, WRITE | FAST, ONE_KEY, "Removes entries from a stream.", xdel),
    STREAM.row("xlen", 2, READ | FAST, ONE_KEY, "Returns the number of entries in a stream.", xlen),
    STREAM.row("xrange", -4, READ, ONE_KEY, "Returns entries in a range of IDs.", with!(read::range, false)),
    STREAM.row("xrevrange", -4, READ, ONE_KEY, "Returns entries in a range of IDs, in reverse order.", with!(read::range, true)),
    STREAM.row("xread", -4, READ | WAITS, AFTER_STREAMS, "Returns entries after an ID, optionally blocking.", read::xread),
    STREAM.row("xinfo", -2, READ, SECOND, "Returns information about a stream.", info::xinfo),
    STREAM.row("xsetid", -3, WRITE | DENY_OOM | FAST, ONE_KEY, "Sets the last ID of a stream.", xsetid),
    STREAM.row("xgroup", -2, WRITE | DENY_OOM, SECOND, "Creates and removes consumer groups and their consumers.", group::xgroup),
    STREAM.row("xreadgroup", -7, WRITE | WAITS, AFTER_STREAMS, "Reads entries for a consumer in a group, optionally blocking.", read_group::xreadgroup),
    STREAM.row("xack", -4, WRITE | FAST, ONE_KEY, "Acknowledges entries that a group has read.", pending::xack),
    STREAM.row("xpending", -3, READ, ONE_KEY, "Returns the entries that a group has not acknowledged.", pending::xpending),
    STREAM.row("xclaim", -6, WRITE | FAST, ONE_KEY, "Transfers pending entries to another consumer.", claim::xclaim),
    STREAM.row("xautoclaim", -6, WRITE | FAST, ONE_KEY, "Transfers idle pending entries to another consumer.", claim::xautoclaim),
];

/// An internal command that appears only in the log.
#[rustfmt::skip]
pub(super) static DELIVERED: KeysCommand =
    STREAM.row("xdelivered", -9, WRITE, ONE_KEY, "Applies the result of a read or claim.", delivery::xdelivered);

/// Returns true if a request is exempt from its command's [`DENY_OOM`] flag. Needed because all XGROUP
/// subcommands share one command table entry.
#[cold]
pub fn is_oom_exempt(args: &Args<'_>) -> bool {
    args.is_keyword(0, "xgroup") && !args.is_keyword(1, "create") && !args.is_keyword(1, "createconsumer")
}

const INVALID_ID: CommandError =
    CommandError::from_static("ERR Invalid stream ID specified as stream command argument");

/// Parses the argument at `at` as an ID. `missing` is the default sequence number.
fn parse_id(args: Args<'_>, at: usize, missing: u64) -> Result<StreamId> {
    args.get(at).and_then(|text| StreamId::parse(text, missing)).ok_or(INVALID_ID)
}

/// Returns a stream and one of its consumer groups. If either is missing, `ending` is appended to the error
/// message.
fn find_group<'c>(
    context: &'c mut KeyContext<'_>,
    key: &[u8],
    name: &[u8],
    ending: &str,
) -> Result<(&'c Stream, &'c stream::ConsumerGroup)> {
    let found = context.find::<Stream>(key)?.and_then(|stream| Some((stream, stream.groups().get(name)?)));
    found.ok_or_else(|| missing_key_or_group_error(key, name, ending))
}

fn missing_key_or_group_error(key: &[u8], group: &[u8], ending: &str) -> CommandError {
    let [key, group] = [Database::split(key).1, group].map(String::from_utf8_lossy);
    CommandError::owned(format!("NOGROUP No such key '{key}' or consumer group '{group}'{ending}"))
}

fn missing_group_error(key: &[u8], group: &[u8]) -> CommandError {
    let [key, group] = [Database::split(key).1, group].map(String::from_utf8_lossy);
    CommandError::owned(format!("NOGROUP No such consumer group '{group}' for key name '{key}'"))
}

impl ReplyValue for StreamEntry<'_> {
    fn write_to(&self, reply: &mut Reply<'_>) {
        reply.array(2);
        reply.put(self.id);
        reply.array(self.fields.len() * 2);
        for (name, value) in self.fields.clone() {
            reply.bulk(name);
            reply.bulk(value);
        }
    }
}

/// Replies with an array of entries whose length is not known in advance.
fn reply_entries<'s>(entries: impl Iterator<Item = StreamEntry<'s>>, reply: &mut Reply<'_>) {
    reply.put(Vec::from_iter(entries));
}

fn xlen(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(context.find(args.at(1))?.map_or(0, Stream::len))
}

fn xdel(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let mut removed = 0;
    if let Some(mut stream) = context.find_mut::<Stream>(args.at(1))? {
        // Validate all IDs before removing any entries.
        for at in 2..args.len() {
            parse_id(args, at, 0)?;
        }
        for at in 2..args.len() {
            removed += usize::from(stream.delete(parse_id(args, at, 0)?));
        }
    }
    reply.finish(report_changes(context, args.at(1), removed))
}

fn xsetid(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let last_id = parse_id(args, 2, 0)?;
    let (mut entries_added, mut max_deleted) = (None, None);
    for at in (3..args.len()).step_by(2) {
        let more = at + 1 < args.len();
        if more && args.is_keyword(at, "entriesadded") {
            let count = u64::try_from(args.int(at + 1)?);
            entries_added =
                Some(count.map_err(|_| CommandError::from_static("ERR entries_added must be positive"))?);
        } else if more && args.is_keyword(at, "maxdeletedid") {
            let id = parse_id(args, at + 1, 0)?;
            if last_id < id {
                bail!("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
            }
            max_deleted = Some(id).filter(|id| *id != StreamId::MIN);
        } else {
            return Err(CommandError::Syntax);
        }
    }
    let is_replay = context.now_ms() == 0;
    let mut stream = context.find_mut::<Stream>(args.at(1))?.ok_or(CommandError::NoSuchKey)?;
    // Older logs can contain such a command, because Redis 7.0 accepts it.
    if last_id < stream.max_deleted_id() && !is_replay {
        bail!("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
    }
    if let Some(top) = stream.last() {
        ensure!(
            last_id >= top.id,
            "ERR The ID specified in XSETID is smaller than the target stream top item"
        );
        if entries_added.is_some_and(|added| added < stream.len()) {
            bail!("ERR The entries_added specified in XSETID is smaller than the target stream length");
        }
    }
    stream.set_metadata(last_id, entries_added, max_deleted);
    context.mark_changed(args.at(1));
    reply.finish(Reply::OK)
}
