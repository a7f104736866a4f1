//! Blocking and non-blocking commands that pop a sorted set's lowest or highest members.

use super::reply_members;
use crate::command::collection::{MUST_BE_POSITIVE, parse_multi_pop, parse_non_negative, parse_timeout_ms};
use crate::command::{Args, CommandError, KeyContext, Reply, Result};
use crate::keyspace::value::SortedSet;
use crate::keyspace::value::packed::Packed;
use std::ops::Range;

/// Which end of the sorted set to pop from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PopEnd {
    Lowest,
    Highest,
}

const ENDS: &[(&str, PopEnd)] = &[("min", PopEnd::Lowest), ("max", PopEnd::Highest)];

/// Reply format for popped members.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ReplyFormat {
    /// A member and its score. Used by ZPOPMIN without a count.
    Flat,
    /// All popped members and their scores, grouped into pairs in RESP3. Used by ZPOPMIN with a count.
    Many,
    /// The key, a member and its score. Used by BZPOPMIN.
    WithKey,
    /// The key, followed by member-score pairs. Used by ZMPOP.
    KeyAndPairs,
}

/// Pops up to `count` members from a key and replies with them. Does nothing if the key is missing.
fn pop_members(
    context: &mut KeyContext<'_>,
    key: &[u8],
    (extreme, count): (PopEnd, usize),
    form: ReplyFormat,
    reply: &mut Reply<'_>,
) -> Result {
    let Some(mut set) = context.find_mut::<SortedSet>(key)? else { return Ok(()) };
    let len = set.len();
    let count = count.min(len);
    let ranks = if extreme == PopEnd::Lowest { 0..count } else { len - count..len };
    let effect: Packed = set.range_by_rank(ranks.clone()).map(|entry| entry.member).collect();
    let mut entries: Vec<_> = set.range_by_rank(ranks.clone()).collect();
    if extreme == PopEnd::Highest {
        entries.reverse();
    }
    match form {
        ReplyFormat::Many => reply_members(entries.into_iter(), count, true, reply),
        ReplyFormat::Flat | ReplyFormat::WithKey => {
            reply.array(count * 2 + usize::from(form == ReplyFormat::WithKey));
            if form == ReplyFormat::WithKey {
                reply.key(key);
            }
            for entry in entries {
                reply.bulk(entry.member);
                reply.double(entry.score);
            }
        }
        ReplyFormat::KeyAndPairs => {
            reply.array(2);
            reply.key(key);
            reply.array(count);
            for entry in entries {
                reply.array(2);
                reply.bulk(entry.member);
                reply.double(entry.score);
            }
        }
    }
    set.remove_ranks(ranks);
    context.mark_changed(key);
    let words: Vec<&[u8]> = [&b"ZREM"[..], key].into_iter().chain(effect.iter()).collect();
    context.log_effect(&words);
    Ok(())
}

fn pop(context: &mut KeyContext<'_>, args: Args<'_>, extreme: PopEnd, reply: &mut Reply<'_>) -> Result {
    if args.len() > 3 {
        return Err(CommandError::Syntax);
    }
    let (count, form) = match args.get(2) {
        None => (1, ReplyFormat::Flat),
        Some(_) => (parse_non_negative(args, 2, MUST_BE_POSITIVE)?, ReplyFormat::Many),
    };
    if context.find::<SortedSet>(args.at(1))?.is_none() || count == 0 {
        reply.array(0);
        return Ok(());
    }
    pop_members(context, args.at(1), (extreme, count), form, reply)
}

pub(super) fn zpopmin(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    pop(context, args, PopEnd::Lowest, reply)
}

pub(super) fn zpopmax(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    pop(context, args, PopEnd::Highest, reply)
}

/// Pops members from the first non-empty key. Returns false if all are empty.
fn pop_first_non_empty(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    keys: Range<usize>,
    what: (PopEnd, usize),
    form: ReplyFormat,
    reply: &mut Reply<'_>,
) -> Result<bool> {
    for key in keys.map(|at| args.at(at)) {
        let there = context.find::<SortedSet>(key).map(|set| set.map(SortedSet::len));
        if context.skip_wrong_type_if_unblocked(there)?.is_some() {
            pop_members(context, key, what, form, reply)?;
            return Ok(true);
        }
    }
    Ok(false)
}

fn pop_or_block(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    keys: Range<usize>,
    what: (PopEnd, usize),
    (form, timeout): (ReplyFormat, Option<u64>),
    reply: &mut Reply<'_>,
) -> Result {
    if pop_first_non_empty(context, args, keys.clone(), what, form, reply)? {
        return Ok(());
    }
    if context.may_block() {
        context.block_on_keys(keys.map(|at| args.at(at)), timeout, None);
    } else {
        reply.null_array();
    }
    Ok(())
}

fn blocking_pop(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    extreme: PopEnd,
    reply: &mut Reply<'_>,
) -> Result {
    let last = args.len() - 1;
    let timeout = parse_timeout_ms(args, last)?;
    pop_or_block(context, args, 1..last, (extreme, 1), (ReplyFormat::WithKey, timeout), reply)
}

pub(super) fn bzpopmin(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    blocking_pop(context, args, PopEnd::Lowest, reply)
}

pub(super) fn bzpopmax(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    blocking_pop(context, args, PopEnd::Highest, reply)
}

pub(super) fn zmpop(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (keys, end, count) = parse_multi_pop(args, 1, ENDS)?;
    if !pop_first_non_empty(context, args, keys, (end, count), ReplyFormat::KeyAndPairs, reply)? {
        reply.null_array();
    }
    Ok(())
}

pub(super) fn bzmpop(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (keys, end, count) = parse_multi_pop(args, 2, ENDS)?;
    let timeout = parse_timeout_ms(args, 1)?;
    pop_or_block(context, args, keys, (end, count), (ReplyFormat::KeyAndPairs, timeout), reply)
}
