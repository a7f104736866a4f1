//! HyperLogLogs: strings that estimate how many distinct elements were added.
//!
//! The format is byte-compatible with Redis, so values can be copied between the two with GET and SET.
//!
//! # Layout
//!
//! - [`estimator`]: element hashing and cardinality estimation.
//! - [`format`](mod@format): the header and dense encoding; [`sparse`]: the compact encoding.
//! - [`debug`]: PFDEBUG and PFSELFTEST.

mod debug;
mod estimator;
mod format;
mod sparse;

use self::estimator::{REGISTERS, estimate, register_and_rank};
use super::flag::{ADMIN, DENY_OOM, FAST, READ, WRITE};
use super::spec::{ALL_KEYS, ONE_KEY};
use super::{Args, CommandError, CommandGroup, KeyContext, KeySpec, KeysCommand, Reply, Result};
use crate::keyspace::entry::KeyExpiry;

const SECOND: KeySpec = KeySpec::Span { first: 2, last: 2, step: 1 };

const HYPERLOGLOG: CommandGroup = CommandGroup::HyperLogLog;

/// Commands defined in this module.
#[rustfmt::skip]
pub const COMMANDS: &[KeysCommand] = &[
    HYPERLOGLOG.row("pfadd", -2, WRITE | DENY_OOM | FAST, ONE_KEY, "Adds elements to a HyperLogLog.", pfadd),
    HYPERLOGLOG.row("pfcount", -2, READ, ALL_KEYS, "Estimates the number of distinct elements in HyperLogLogs.", pfcount),
    HYPERLOGLOG.row("pfmerge", -2, WRITE | DENY_OOM, ALL_KEYS, "Merges multiple HyperLogLogs into one.", pfmerge),
    HYPERLOGLOG.row("pfdebug", 3, WRITE | DENY_OOM | ADMIN, SECOND, "Shows or changes the encoding of a HyperLogLog.", debug::pfdebug),
    HYPERLOGLOG.row("pfselftest", 1, ADMIN, KeySpec::None, "Runs a self-test of both HyperLogLog encodings.", debug::pfselftest),
];

/// Header size in bytes.
const HEADER_BYTES: usize = 16;

const CORRUPT: CommandError = CommandError::from_static("INVALIDOBJ Corrupted HLL object detected");

/// Returns a key's value after validating its header.
fn find<'c>(context: &'c mut KeyContext<'_>, key: &[u8]) -> Result<Option<&'c [u8]>> {
    match context.string(key)? {
        Some(value) if !format::is_valid(value) => {
            Err(CommandError::from_static("WRONGTYPE Key is not a valid HyperLogLog string value."))
        }
        value => Ok(value),
    }
}

fn pfadd(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (key, observed) = (args.at(1), args.from(2).map(register_and_rank));
    let changed = match find(context, key)? {
        Some(value) if format::is_dense(value) => {
            let whole = std::iter::once(0..value.len());
            context.edit_string(key, whole, |value| {
                let raised = observed
                    .filter(|(register, rank)| format::update_dense_register(value, *register, *rank));
                let changed = raised.count() > 0;
                (changed, changed)
            })?
        }
        // Work on a copy, because corruption may only show up partway through.
        value => {
            let mut changed = value.is_none();
            let mut value = value.map_or_else(format::empty, <[u8]>::to_vec);
            for (register, rank) in observed {
                changed |= format::update_register(&mut value, register, rank)?;
            }
            if changed {
                context.set_string(key, &value, KeyExpiry::Keep);
            }
            changed
        }
    };
    reply.finish(changed)
}

/// Returns each register's maximum rank across the request's keys, and whether any key uses the dense
/// encoding.
fn union(context: &mut KeyContext<'_>, args: Args<'_>) -> Result<(Vec<u8>, bool)> {
    let (mut ranks, mut dense) = (vec![0; REGISTERS], false);
    for key in args.from(1) {
        if let Some(value) = find(context, key)? {
            dense |= format::is_dense(value);
            format::merge_into(value, &mut ranks)?;
        }
    }
    Ok((ranks, dense))
}

fn pfcount(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let count =
        if args.len() > 2 { estimate(&union(context, args)?.0)? } else { count(context, args.at(1))? };
    reply.finish(count)
}

/// Returns the cardinality estimate for one key and caches it in the value. The cached bytes are visible to
/// clients, so the update is logged as a regular write.
fn count(context: &mut KeyContext<'_>, key: &[u8]) -> Result<i64> {
    let Some(value) = find(context, key)? else { return Ok(0) };
    if let Some(count) = format::cached_estimate(value) {
        return Ok(count);
    }
    let (count, whole) = (estimate(&format::ranks(value)?)?, std::iter::once(0..value.len()));
    if context.can_modify() {
        context.edit_string(key, whole, |value| (format::set_cached_estimate(value, count), true))?;
    }
    Ok(count)
}

fn pfmerge(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    context.set_lookup_counting(true);
    let (ranks, dense) = union(context, args)?;
    context.set_lookup_counting(false);
    let mut value = find(context, args.at(1))?.map_or_else(format::empty, <[u8]>::to_vec);
    if dense {
        format::make_dense(&mut value)?;
    }
    for (register, rank) in ranks.into_iter().enumerate().filter(|(_, rank)| *rank > 0) {
        format::update_register(&mut value, register, rank)?;
    }
    format::invalidate(&mut value);
    // If the keys span several slots, this value is logged instead of the request.
    context.set_string(args.at(1), &value, KeyExpiry::Keep);
    reply.finish(Reply::OK)
}
