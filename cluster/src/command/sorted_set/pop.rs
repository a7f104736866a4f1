//! Blocking and non-blocking commands that pop a sorted set's lowest or highest members.

use super::reply_members;
use crate::command::collection::{MUST_BE_POSITIVE, first_non_empty, parse_multi_pop, parse_non_negative};
use crate::command::{Args, CommandError, KeyContext, Reply, Result, ensure};
use crate::keyspace::value::SortedSet;
use crate::keyspace::value::packed::Packed;

/// Which end of the sorted set to pop from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PopEnd {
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
                reply.put(entry.score);
            }
        }
        ReplyFormat::KeyAndPairs => {
            reply.array(2);
            reply.key(key);
            reply.array(count);
            entries.iter().for_each(|entry| reply.put((entry.member, entry.score)));
        }
    }
    set.remove_ranks(ranks);
    context.mark_changed(key);
    let argv: Vec<&[u8]> = [&b"ZREM"[..], key].into_iter().chain(effect.iter()).collect();
    context.log_effect(&argv);
    Ok(())
}

pub(super) fn pop(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    extreme: PopEnd,
) -> Result {
    ensure!(args.len() <= 3, CommandError::Syntax);
    let (count, form) = match args.get(2) {
        None => (1, ReplyFormat::Flat),
        Some(_) => (parse_non_negative(args, 2, MUST_BE_POSITIVE)?, ReplyFormat::Many),
    };
    if context.find::<SortedSet>(args.at(1))?.is_none() || count == 0 {
        return reply.finish(Reply::EMPTY_ARRAY);
    }
    pop_members(context, args.at(1), (extreme, count), form, reply)
}

pub(super) fn blocking_pop(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    extreme: PopEnd,
) -> Result {
    let last = args.len() - 1;
    let key = first_non_empty::<SortedSet>(context, args, reply, 1..last, Some(last))?;
    key.map_or(Ok(()), |key| pop_members(context, key, (extreme, 1), ReplyFormat::WithKey, reply))
}

/// ZMPOP and BZMPOP.
pub(super) fn zmpop(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let blocks = args.is_keyword(0, "bzmpop");
    let (keys, end, count) = parse_multi_pop(args, 1 + usize::from(blocks), ENDS)?;
    let key = first_non_empty::<SortedSet>(context, args, reply, keys, blocks.then_some(1))?;
    key.map_or(Ok(()), |key| pop_members(context, key, (end, count), ReplyFormat::KeyAndPairs, reply))
}
