//! Sorted set commands.
//!
//! # Layout
//!
//! - [`add`]: ZADD and ZINCRBY.
//! - [`range`]: reading, counting, storing and removing ranges by rank, score or member.
//! - [`pop`]: blocking and non-blocking pops of the lowest or highest members.
//! - [`algebra`]: union, intersection and difference.

pub(super) mod add;
mod algebra;
mod pop;
pub(super) mod range;

use algebra::Operation;
use pop::PopEnd;
use range::RangeKind;

use super::collection::{Sample, ScanOptions, parse_cursor, random_index, report_changes, scan_reply};
use super::flag::{BLOCKING, DENY_OOM, FAST, MOVABLE_KEYS, READ, WRITE};
use super::spec::ONE_KEY;
use super::{
    Args, CommandError, CommandGroup, KeyContext, KeySpec, KeysCommand, Reply, Result, ensure, with,
};
use crate::keyspace::value::SortedSet;
use crate::keyspace::value::packed::Packed;
use crate::keyspace::value::sorted_set::SortedSetEntry;
use shared::resp::double;

const TWO_KEYS: KeySpec = KeySpec::Span { first: 1, last: 2, step: 1 };
const ALL_BUT_LAST: KeySpec = KeySpec::Span { first: 1, last: -2, step: 1 };
const COUNTED_FIRST: KeySpec = KeySpec::Counted { count: 1, destination: 0 };
const COUNTED_SECOND: KeySpec = KeySpec::Counted { count: 2, destination: 0 };
const COUNTED_AND_STORED: KeySpec = KeySpec::Counted { count: 2, destination: 1 };
const ADD: u32 = WRITE | DENY_OOM | FAST;
const STORE: u32 = WRITE | DENY_OOM;
const SEVERAL: u32 = READ | MOVABLE_KEYS;
const STORE_SEVERAL: u32 = WRITE | DENY_OOM | MOVABLE_KEYS;

const SORTED_SET: CommandGroup = CommandGroup::SortedSet;

/// Commands defined in this module.
#[rustfmt::skip]
pub const COMMANDS: &[KeysCommand] = &[
    SORTED_SET.row("zadd", -4, ADD, ONE_KEY, "Adds members to a sorted set, or updates their scores.", add::zadd),
    SORTED_SET.row("zincrby", 4, ADD, ONE_KEY, "Increments the score of a member.", add::zincrby),
    SORTED_SET.row("zrem", -3, WRITE | FAST, ONE_KEY, "Removes members.", zrem),
    SORTED_SET.row("zscore", 3, READ | FAST, ONE_KEY, "Returns the score of a member.", zscore),
    SORTED_SET.row("zmscore", -3, READ | FAST, ONE_KEY, "Returns the scores of members.", zmscore),
    SORTED_SET.row("zcard", 2, READ | FAST, ONE_KEY, "Returns the number of members in a sorted set.", zcard),
    SORTED_SET.row("zrank", -3, READ | FAST, ONE_KEY, "Returns a member's rank by ascending score.", with!(rank, false)),
    SORTED_SET.row("zrevrank", -3, READ | FAST, ONE_KEY, "Returns a member's rank by descending score.", with!(rank, true)),
    SORTED_SET.row("zcount", 4, READ | FAST, ONE_KEY, "Counts members in a range of scores.", with!(range::count, RangeKind::Score)),
    SORTED_SET.row("zlexcount", 4, READ | FAST, ONE_KEY, "Counts members in a lexicographical range.", with!(range::count, RangeKind::Member)),
    SORTED_SET.row("zrange", -4, READ, ONE_KEY, "Returns members in a range.", with!(range::reply_range, (None, None))),
    SORTED_SET.row("zrangestore", -5, STORE, TWO_KEYS, "Stores a range of members in a key.", range::zrangestore),
    SORTED_SET.row("zrevrange", -4, READ, ONE_KEY, "Returns members by rank, highest first.", with!(range::reply_range, (Some(RangeKind::Rank), Some(true)))),
    SORTED_SET.row("zrangebyscore", -4, READ, ONE_KEY, "Returns members by score.", with!(range::reply_range, (Some(RangeKind::Score), Some(false)))),
    SORTED_SET.row("zrevrangebyscore", -4, READ, ONE_KEY, "Returns members by score, highest first.", with!(range::reply_range, (Some(RangeKind::Score), Some(true)))),
    SORTED_SET.row("zrangebylex", -4, READ, ONE_KEY, "Returns members by lexicographical range.", with!(range::reply_range, (Some(RangeKind::Member), Some(false)))),
    SORTED_SET.row("zrevrangebylex", -4, READ, ONE_KEY, "Returns members by lexicographical range, highest first.", with!(range::reply_range, (Some(RangeKind::Member), Some(true)))),
    SORTED_SET.row("zremrangebyrank", 4, WRITE, ONE_KEY, "Removes members by rank.", with!(range::remove, RangeKind::Rank)),
    SORTED_SET.row("zremrangebyscore", 4, WRITE, ONE_KEY, "Removes members by score.", with!(range::remove, RangeKind::Score)),
    SORTED_SET.row("zremrangebylex", 4, WRITE, ONE_KEY, "Removes members by lexicographical range.", with!(range::remove, RangeKind::Member)),
    SORTED_SET.row("zpopmin", -2, WRITE | FAST, ONE_KEY, "Pops the lowest-scoring members.", with!(pop::pop, PopEnd::Lowest)),
    SORTED_SET.row("zpopmax", -2, WRITE | FAST, ONE_KEY, "Pops the highest-scoring members.", with!(pop::pop, PopEnd::Highest)),
    SORTED_SET.row("zmpop", -4, WRITE | MOVABLE_KEYS, COUNTED_FIRST, "Pops members from the first non-empty sorted set.", pop::zmpop),
    SORTED_SET.row("bzpopmin", -3, WRITE | FAST | BLOCKING, ALL_BUT_LAST, "Blocking version of ZPOPMIN.", with!(pop::blocking_pop, PopEnd::Lowest)),
    SORTED_SET.row("bzpopmax", -3, WRITE | FAST | BLOCKING, ALL_BUT_LAST, "Blocking version of ZPOPMAX.", with!(pop::blocking_pop, PopEnd::Highest)),
    SORTED_SET.row("bzmpop", -5, WRITE | BLOCKING | MOVABLE_KEYS, COUNTED_SECOND, "Blocking version of ZMPOP.", pop::zmpop),
    SORTED_SET.row("zunion", -3, SEVERAL, COUNTED_FIRST, "Returns the union of sorted sets.", with!(algebra::compute_and_reply, Operation::Union)),
    SORTED_SET.row("zinter", -3, SEVERAL, COUNTED_FIRST, "Returns the intersection of sorted sets.", with!(algebra::compute_and_reply, Operation::Intersection)),
    SORTED_SET.row("zdiff", -3, SEVERAL, COUNTED_FIRST, "Returns the difference of sorted sets.", with!(algebra::compute_and_reply, Operation::Difference)),
    SORTED_SET.row("zintercard", -3, SEVERAL, COUNTED_FIRST, "Returns the size of the intersection of sorted sets.", algebra::zintercard),
    SORTED_SET.row("zunionstore", -4, STORE_SEVERAL, COUNTED_AND_STORED, "Stores the union of sorted sets.", with!(algebra::compute_and_store, Operation::Union)),
    SORTED_SET.row("zinterstore", -4, STORE_SEVERAL, COUNTED_AND_STORED, "Stores the intersection of sorted sets.", with!(algebra::compute_and_store, Operation::Intersection)),
    SORTED_SET.row("zdiffstore", -4, STORE_SEVERAL, COUNTED_AND_STORED, "Stores the difference of sorted sets.", with!(algebra::compute_and_store, Operation::Difference)),
    SORTED_SET.row("zrandmember", -2, READ, ONE_KEY, "Returns random members from a sorted set.", zrandmember),
    SORTED_SET.row("zscan", -3, READ, ONE_KEY, "Iterates over members and scores.", zscan),
];

/// Replies with the given members. If `with_scores` is set, the scores are included, as member-score pairs in
/// RESP3 or as a flat array in RESP2.
fn reply_members<'s>(
    entries: impl Iterator<Item = SortedSetEntry<'s>>,
    len: usize,
    with_scores: bool,
    reply: &mut Reply<'_>,
) {
    let pairs = with_scores && reply.is_resp3();
    reply.array(if with_scores && !pairs { len * 2 } else { len });
    for entry in entries {
        if pairs {
            reply.array(2);
        }
        reply.bulk(entry.member);
        if with_scores {
            reply.put(entry.score);
        }
    }
}

fn zrem(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let set = context.find_mut::<SortedSet>(args.at(1))?;
    let removed = set.map_or(0, |mut set| args.from(2).filter(|member| set.remove(member).is_some()).count());
    reply.finish(report_changes(context, args.at(1), removed))
}

fn zscore(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let set: Option<&SortedSet> = context.find(args.at(1))?;
    reply.finish(set.and_then(|set| set.score(args.at(2))))
}

fn zmscore(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let set: Option<&SortedSet> = context.find(args.at(1))?;
    reply.array(args.len() - 2);
    args.from(2).for_each(|member| reply.put(set.and_then(|set| set.score(member))));
    Ok(())
}

fn zcard(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(context.find(args.at(1))?.map_or(0, SortedSet::len))
}

/// `ZRANK key member [WITHSCORE]`
fn rank(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>, reverse: bool) -> Result {
    let with_score = args.is_keyword(3, "withscore");
    ensure!(args.len() <= 4, CommandError::Arity(if reverse { "zrevrank" } else { "zrank" }.into()));
    if args.len() == 4 && !with_score {
        return Err(CommandError::Syntax);
    }
    let set: Option<&SortedSet> = context.find(args.at(1))?;
    let found = set
        .and_then(|set| set.rank(args.at(2)).map(|rank| if reverse { set.len() - 1 - rank } else { rank }));
    match found {
        Some(rank) if with_score => reply.put((rank, set.and_then(|set| set.score(args.at(2))))),
        Some(rank) => reply.put(rank),
        None if with_score => reply.null_array(),
        None => reply.null(),
    }
    Ok(())
}

fn zrandmember(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if args.len() == 2 {
        let set: Option<&SortedSet> = context.find(args.at(1))?;
        let index = set.and_then(|set| random_index(set.len()));
        let entry = set.zip(index).and_then(|(set, index)| set.at(index));
        return reply.finish(entry.map(|entry| entry.member));
    }
    let sample = Sample::parse(args, 2)?;
    let with_scores = args.len() == 4 && args.is_keyword(3, "withscores");
    if args.len() > 4 || (args.len() == 4 && !with_scores) {
        return Err(CommandError::Syntax);
    }
    let Some(set) = context.find::<SortedSet>(args.at(1))? else { return reply.finish(Reply::EMPTY_ARRAY) };
    let indices = sample.indices(set.len())?;
    let count = indices.len();
    reply_members(indices.into_iter().filter_map(|index| set.at(index)), count, with_scores, reply);
    Ok(())
}

fn zscan(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let cursor = parse_cursor(args, 2)?;
    let Some(set) = context.find::<SortedSet>(args.at(1))? else {
        return scan_reply(reply, 0, &Packed::new());
    };
    let options = ScanOptions::parse(args, 3, Some("noscores"))?;
    let mut found = Packed::new();
    let next = set.scan(cursor, options.count, |entry| {
        if options.matches(entry.member) {
            found.push_back(entry.member);
            if !options.only_names {
                found.push_back(double::text(entry.score).as_bytes());
            }
        }
    });
    scan_reply(reply, next, &found)
}
