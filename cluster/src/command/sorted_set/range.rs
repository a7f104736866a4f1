//! Commands that read, count, store or remove sorted set ranges by rank, score or member.

use super::reply_members;
use crate::command::collection::{index_range, report_changes};
use crate::command::{Args, CommandError, KeyContext, Reply, Result, bail, float};
use crate::keyspace::value::SortedSet;
use crate::keyspace::value::sorted_set::SortedSetEntry;
use crate::keyspace::value::sorted_set::range::{LexBound, LexRange, ScoreRange};
use std::ops::Range;

/// The type of a range's bounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RangeKind {
    Rank,
    Score,
    Member,
}

/// A query for ZRANGE or one of the older range commands.
#[derive(Debug, Clone, Copy)]
struct Query<'a> {
    bounds: Bounds<'a>,
    reverse: bool,
    with_scores: bool,
    /// The `LIMIT` offset and count. A negative offset skips all members, and a negative count means no
    /// limit.
    limit: Option<(i64, i64)>,
}

#[derive(Debug, Clone, Copy)]
enum Bounds<'a> {
    Rank(i64, i64),
    Score(ScoreRange),
    Member(LexRange<'a>),
}

impl<'a> Bounds<'a> {
    fn parse(args: Args<'a>, by: RangeKind, low: usize, high: usize) -> Result<Bounds<'a>> {
        Ok(match by {
            RangeKind::Rank => Bounds::Rank(args.int(low)?, args.int(high)?),
            RangeKind::Score => Bounds::Score(parse_score_range(args.at(low), args.at(high))?),
            RangeKind::Member => Bounds::Member(parse_lex_range(args.at(low), args.at(high))?),
        })
    }

    fn ranks(&self, set: &SortedSet, reverse: bool) -> Range<usize> {
        match self {
            Bounds::Score(range) => range.ranks(set),
            Bounds::Member(range) => range.ranks(set),
            Bounds::Rank(start, end) => {
                let range = index_range(*start, *end, set.len());
                if reverse { set.len() - range.end..set.len() - range.start } else { range }
            }
        }
    }
}

impl<'a> Query<'a> {
    /// Parses `start stop [options]` starting at argument `first`. For the older range commands, `by` and
    /// `reverse` are determined by the command name.
    fn parse(
        args: Args<'a>,
        first: usize,
        (by, reverse): (Option<RangeKind>, Option<bool>),
        stores: bool,
    ) -> Result<Query<'a>> {
        let (mut by, mut reverse, mut with_scores, mut limit) = (by, reverse, false, None);
        let integers = |one, other| Ok::<_, CommandError>((args.int(one)?, args.int(other)?));
        args.for_each_option(first + 2, |name, values| {
            match name {
                b"withscores" if !stores => with_scores = true,
                b"limit" => limit = Some(integers(values.index()?, values.index()?)?),
                b"rev" if reverse.is_none() => reverse = Some(true),
                b"bylex" if by.is_none() => by = Some(RangeKind::Member),
                b"byscore" if by.is_none() => by = Some(RangeKind::Score),
                _ => return Err(CommandError::Syntax),
            }
            Ok(())
        })?;
        let (by, reverse) = (by.unwrap_or(RangeKind::Rank), reverse.unwrap_or(false));
        if by == RangeKind::Rank && limit.is_some_and(|(_, count)| count != -1) {
            bail!("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
        }
        if by == RangeKind::Member && with_scores {
            bail!("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
        }
        let (low, high) =
            if reverse && by != RangeKind::Rank { (first + 1, first) } else { (first, first + 1) };
        let bounds = Bounds::parse(args, by, low, high)?;
        Ok(Query { bounds, reverse, with_scores, limit: limit.filter(|_| by != RangeKind::Rank) })
    }

    /// Returns the ranks in the range, in ascending order.
    fn ranks(&self, set: &SortedSet) -> Range<usize> {
        let all = self.bounds.ranks(set, self.reverse);
        let Some((offset, count)) = self.limit else { return all };
        let skip = usize::try_from(offset).unwrap_or(usize::MAX).min(all.len());
        let take = usize::try_from(count).unwrap_or(usize::MAX).min(all.len() - skip);
        if self.reverse {
            all.end - skip - take..all.end - skip
        } else {
            all.start + skip..all.start + skip + take
        }
    }
}

/// Parses two score bounds. A leading `(` makes a bound exclusive.
fn parse_score_range(min: &[u8], max: &[u8]) -> Result<ScoreRange> {
    let bound = |text: &[u8]| {
        let (text, exclusive) = text.strip_prefix(b"(").map_or((text, false), |rest| (rest, true));
        float::parse_bound(text).map(|score| (score, exclusive))
    };
    let text = CommandError::from_static("ERR min or max is not a float");
    let ((min, min_exclusive), (max, max_exclusive)) = bound(min).zip(bound(max)).ok_or(text)?;
    Ok(ScoreRange { min, min_exclusive, max, max_exclusive })
}

/// Parses two lexicographic bounds: `-`, `+`, `[member` or `(member`.
fn parse_lex_range<'a>(min: &'a [u8], max: &'a [u8]) -> Result<LexRange<'a>> {
    let bound = |text: &'a [u8]| match text {
        b"-" => Some(LexBound::Lowest),
        b"+" => Some(LexBound::Highest),
        [b'[', member @ ..] => Some(LexBound::Included(member)),
        [b'(', member @ ..] => Some(LexBound::Excluded(member)),
        _ => None,
    };
    let text = CommandError::from_static("ERR min or max not valid string range item");
    let (min, max) = bound(min).zip(bound(max)).ok_or(text)?;
    Ok(LexRange { min, max })
}

/// `implied` holds the kind of range and whether it is reversed, if the command's name determines them.
pub(super) fn reply_range(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    implied: (Option<RangeKind>, Option<bool>),
) -> Result {
    let query = Query::parse(args, 2, implied, false)?;
    let Some(set) = context.find::<SortedSet>(args.at(1))? else { return reply.finish(Reply::EMPTY_ARRAY) };
    let ranks = query.ranks(set);
    let len = ranks.len();
    if query.reverse {
        reply_members(set.range_by_rank_rev(ranks), len, query.with_scores, reply);
    } else {
        reply_members(set.range_by_rank(ranks), len, query.with_scores, reply);
    }
    Ok(())
}

pub(super) fn zrangestore(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let query = Query::parse(args, 3, (None, None), true)?;
    let mut found = SortedSet::default();
    context.set_lookup_counting(true);
    if let Some(set) = context.find::<SortedSet>(args.at(2))? {
        for SortedSetEntry { member, score } in set.range_by_rank(query.ranks(set)) {
            found.insert(member, score);
        }
    }
    reply.finish(store(context, args.at(1), found))
}

/// Stores `members` at `key`, or removes the key if there are none. Returns their number.
pub(in crate::command) fn store(context: &mut KeyContext<'_>, key: &[u8], members: SortedSet) -> usize {
    let len = members.len();
    if len == 0 {
        context.remove(key);
    } else {
        context.set_collection(key, members);
        context.signal_ready(key);
    }
    len
}

pub(super) fn count(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    by: RangeKind,
) -> Result {
    let (key, bounds) = (args.at(1), Bounds::parse(args, by, 2, 3)?);
    let set: Option<&SortedSet> = context.find(key)?;
    reply.finish(set.map_or(0, |set| bounds.ranks(set, false).len()))
}

pub(super) fn remove(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    by: RangeKind,
) -> Result {
    let (key, bounds) = (args.at(1), Bounds::parse(args, by, 2, 3)?);
    let set = context.find_mut::<SortedSet>(key)?;
    let removed = set.map_or(0, |mut set| set.remove_ranks(bounds.ranks(&set, false)));
    reply.finish(report_changes(context, key, removed))
}
