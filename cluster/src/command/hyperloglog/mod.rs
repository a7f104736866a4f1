//! HyperLogLogs: strings that estimate the number of different elements that were added to them.
//!
//! Their bytes are those of Redis, so a value may be copied between the servers with GET and SET.
//!
//! # Layout
//!
//! - [`estimator`]: the register of an element, and the estimate from all registers.
//! - [`format`](mod@format): the string, with its header and its dense form; [`sparse`]: its short form.
//! - [`debug`]: PFDEBUG and PFSELFTEST.

mod debug;
mod estimator;
mod format;
mod sparse;

use self::estimator::{REGISTERS, estimate, observe};
use super::flag::{ADMIN, DENY_OOM, FAST, READ, WRITE};
use super::spec::{ALL_KEYS, ONE_KEY};
use super::{Args, CommandError, Group, KeyContext, KeySpec, KeysCommand, Reply};
use crate::keyspace::entry::Deadline;

type Done = Result<(), CommandError>;

const SECOND: KeySpec = KeySpec::Span { first: 2, last: 2, step: 1 };

const HYPERLOGLOG: Group = Group::HyperLogLog;

/// The commands of this module.
#[rustfmt::skip]
pub const COMMANDS: &[KeysCommand] = &[
    HYPERLOGLOG.row("pfadd", -2, WRITE | DENY_OOM | FAST, ONE_KEY, "2.8.9", "Adds elements to a HyperLogLog.", pfadd),
    HYPERLOGLOG.row("pfcount", -2, READ, ALL_KEYS, "2.8.9", "Estimates the number of different elements in HyperLogLogs.", pfcount),
    HYPERLOGLOG.row("pfmerge", -2, WRITE | DENY_OOM, ALL_KEYS, "2.8.9", "Adds the elements of other HyperLogLogs to one.", pfmerge),
    HYPERLOGLOG.row("pfdebug", 3, WRITE | DENY_OOM | ADMIN, SECOND, "2.8.9", "Shows or changes the form of a HyperLogLog.", debug::pfdebug),
    HYPERLOGLOG.row("pfselftest", 1, ADMIN, KeySpec::None, "2.8.9", "Checks the estimates of both forms of a HyperLogLog.", debug::pfselftest),
];

/// Length of the header of a value, bytes.
const HEADER_BYTES: usize = 16;

const CORRUPT: CommandError = CommandError::text("INVALIDOBJ Corrupted HLL object detected");

/// Returns the value of a key, which has a valid header.
fn find<'c>(context: &'c mut KeyContext<'_>, key: &[u8]) -> Result<Option<&'c [u8]>, CommandError> {
    match context.string(key)? {
        Some(value) if !format::is_valid(value) => {
            Err(CommandError::text("WRONGTYPE Key is not a valid HyperLogLog string value."))
        }
        value => Ok(value),
    }
}

fn pfadd(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    let (key, observed) = (args.at(1), args.from(2).map(observe));
    let changed = match find(context, key)? {
        Some(value) if format::is_dense(value) => context.edit_string(key, 0, |value| {
            let raised = observed.filter(|(register, rank)| format::raise_dense(value, *register, *rank));
            let changed = raised.count() > 0;
            (changed, changed)
        })?,
        // A copy is changed, because damage may show only after some elements.
        value => {
            let mut changed = value.is_none();
            let mut value = value.map_or_else(format::empty, <[u8]>::to_vec);
            for (register, rank) in observed {
                changed |= format::raise(&mut value, register, rank)?;
            }
            if changed {
                context.set_string(key, &value, Deadline::Keep);
            }
            changed
        }
    };
    reply.flag(changed);
    Ok(())
}

/// Returns the highest rank of each register in the keys of a request, and true if one of them is dense.
fn union(context: &mut KeyContext<'_>, args: Args<'_>) -> Result<(Vec<u8>, bool), CommandError> {
    let (mut ranks, mut dense) = (vec![0; REGISTERS], false);
    for key in args.from(1) {
        if let Some(value) = find(context, key)? {
            dense |= format::is_dense(value);
            format::merge_into(value, &mut ranks)?;
        }
    }
    Ok((ranks, dense))
}

fn pfcount(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    let count =
        if args.len() > 2 { estimate(&union(context, args)?.0)? } else { count(context, args.at(1))? };
    reply.int(count);
    Ok(())
}

/// Returns the estimate of one key, and caches it in the value. Clients can read these bytes, so the change
/// is logged like any other.
fn count(context: &mut KeyContext<'_>, key: &[u8]) -> Result<i64, CommandError> {
    let Some(value) = find(context, key)? else { return Ok(0) };
    if let Some(count) = format::cached(value) {
        return Ok(count);
    }
    let count = estimate(&format::ranks(value)?)?;
    if context.may_change() {
        context.edit_string(key, 0, |value| (format::cache(value, count), true))?;
    }
    Ok(count)
}

fn pfmerge(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    context.reads(true);
    let (ranks, dense) = union(context, args)?;
    context.reads(false);
    let mut value = find(context, args.at(1))?.map_or_else(format::empty, <[u8]>::to_vec);
    if dense {
        format::make_dense(&mut value)?;
    }
    for (register, rank) in ranks.into_iter().enumerate().filter(|(_, rank)| *rank > 0) {
        format::raise(&mut value, register, rank)?;
    }
    format::invalidate(&mut value);
    // With keys of several slots, the log gets this value in place of the request.
    context.set_string(args.at(1), &value, Deadline::Keep);
    reply.ok();
    Ok(())
}
