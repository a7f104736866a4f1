//! Sorted set union, intersection and difference. Plain sets are also accepted, with every score equal to 1.
//!
//! Sets are read one at a time, so only one slot lock is needed and no set is borrowed twice.

use super::range::store;
use super::reply_members;
use crate::command::set::algebra::parse_limit;
use crate::command::{Args, CommandError, KeyContext, Reply, Result, ensure};
use crate::keyspace::value::sorted_set::SortedSetEntry;
use crate::keyspace::value::{Set, SortedSet, Value};
use std::ops::Range;

/// Function that combines a member's scores across sets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Aggregate {
    Sum,
    Lowest,
    Highest,
}

const AGGREGATES: &[(&str, Aggregate)] =
    &[("sum", Aggregate::Sum), ("min", Aggregate::Lowest), ("max", Aggregate::Highest)];

impl Aggregate {
    fn combine(self, a: f64, b: f64) -> f64 {
        match self {
            // Opposite infinities sum to 0.
            Aggregate::Sum if (a + b).is_nan() => 0.0,
            Aggregate::Sum => a + b,
            // `min` and `max` would differ from Redis, where the first score wins for 0 vs. -0, or if either
            // is NaN.
            Aggregate::Lowest if b < a => b,
            Aggregate::Highest if b > a => b,
            Aggregate::Lowest | Aggregate::Highest => a,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operation {
    Union,
    Intersection,
    Difference,
}

/// Arguments to ZUNION, ZINTER, ZDIFF and their STORE variants.
struct Query {
    keys: Range<usize>,
    weights: Option<Vec<f64>>,
    aggregate: Aggregate,
    with_scores: bool,
}

impl Query {
    /// Parses `numkeys key [key …] [options]` starting at argument `count`.
    fn parse(
        context: &mut KeyContext<'_>,
        args: Args<'_>,
        count: usize,
        (operation, stores): (Operation, bool),
    ) -> Result<Query> {
        let keys = input_keys(context, args, count)?;
        let mut query =
            Query { keys: keys.clone(), weights: None, aggregate: Aggregate::Sum, with_scores: false };
        let weight =
            |at| args.float(at).map_err(|_| CommandError::from_static("ERR weight value is not a float"));
        args.for_each_option(keys.end, |name, values| {
            match name {
                b"withscores" if !stores => query.with_scores = true,
                b"weights" if operation != Operation::Difference => {
                    let indices = keys.clone().map(|_| values.index()).collect::<Result<Vec<_>>>()?;
                    query.weights = Some(indices.into_iter().map(weight).collect::<Result<_>>()?);
                }
                b"aggregate" if operation != Operation::Difference => {
                    query.aggregate = args.choice(values.index()?, AGGREGATES).ok_or(CommandError::Syntax)?
                }
                _ => return Err(CommandError::Syntax),
            }
            Ok(())
        })?;
        Ok(query)
    }

    fn compute(&self, context: &mut KeyContext<'_>, args: Args<'_>, kind: Operation) -> Result<SortedSet> {
        match kind {
            Operation::Union => union(context, args, self),
            Operation::Intersection => intersection(context, args, self),
            Operation::Difference => difference(context, args, self),
        }
    }

    fn weight(&self, nth: usize) -> f64 {
        self.weights.as_ref().and_then(|weights| weights.get(nth).copied()).unwrap_or(1.0)
    }
}

/// Returns the key indices. Type errors are reported before options are parsed.
fn input_keys(context: &mut KeyContext<'_>, args: Args<'_>, count: usize) -> Result<Range<usize>> {
    let number = args.int(count)?;
    let name = String::from_utf8_lossy(args.at(0)).to_ascii_lowercase();
    let number = usize::try_from(number).ok().filter(|number| *number > 0);
    let number = number.ok_or_else(|| {
        CommandError::owned(format!("ERR at least 1 input key is needed for '{name}' command"))
    })?;
    let first = count + 1;
    ensure!(number <= args.len() - first, CommandError::Syntax);
    context.set_lookup_counting(true);
    for at in first..first + number {
        Input::find(context, args.at(at))?;
    }
    context.set_lookup_counting(false);
    Ok(first..first + number)
}

/// A set or a sorted set.
enum Input<'c> {
    Plain(&'c Set),
    Sorted(&'c SortedSet),
    Nothing,
}

impl<'c> Input<'c> {
    fn find(context: &'c mut KeyContext<'_>, key: &[u8]) -> Result<Input<'c>> {
        let Some(entry) = context.entry(key) else { return Ok(Input::Nothing) };
        match entry.as_object() {
            Some(Value::Set(set)) => Ok(Input::Plain(set)),
            Some(Value::SortedSet(set)) => Ok(Input::Sorted(set)),
            _ => Err(CommandError::WrongType),
        }
    }

    fn len(&self) -> usize {
        match self {
            Input::Plain(set) => set.len(),
            Input::Sorted(set) => set.len(),
            Input::Nothing => 0,
        }
    }

    fn score(&self, member: &[u8]) -> Option<f64> {
        match self {
            Input::Plain(set) => set.contains(member).then_some(1.0),
            Input::Sorted(set) => set.score(member),
            Input::Nothing => None,
        }
    }

    fn for_each(&self, mut visit: impl FnMut(&[u8], f64)) {
        match self {
            Input::Plain(set) => set.iter().for_each(|member| visit(&member, 1.0)),
            Input::Sorted(set) => set.iter().for_each(|entry| visit(entry.member, entry.score)),
            Input::Nothing => {}
        }
    }
}

/// Multiplies a score by its weight. Zero times infinity gives zero.
fn apply_weight(weight: f64, score: f64) -> f64 {
    let product = weight * score;
    if product.is_nan() { 0.0 } else { product }
}

fn union(context: &mut KeyContext<'_>, args: Args<'_>, query: &Query) -> Result<SortedSet> {
    let mut all = SortedSet::default();
    for (nth, at) in query.keys.clone().enumerate() {
        Input::find(context, args.at(at))?.for_each(|member, score| {
            let score = apply_weight(query.weight(nth), score);
            let score = all.score(member).map_or(score, |before| query.aggregate.combine(before, score));
            all.insert(member, score);
        });
    }
    Ok(all)
}

fn intersection(context: &mut KeyContext<'_>, args: Args<'_>, query: &Query) -> Result<SortedSet> {
    let mut order = Vec::with_capacity(query.keys.len());
    for (nth, at) in query.keys.clone().enumerate() {
        order.push((Input::find(context, args.at(at))?.len(), nth, at));
    }
    order.sort_unstable();
    let mut found = SortedSet::default();
    let Some(((_, nth, at), rest)) = order.split_first() else { return Ok(found) };
    Input::find(context, args.at(*at))?.for_each(|member, score| {
        found.insert(member, apply_weight(query.weight(*nth), score));
    });
    for (_, nth, at) in rest {
        let input = Input::find(context, args.at(*at))?;
        let mut both = SortedSet::default();
        for SortedSetEntry { member, score } in found.iter() {
            if let Some(other) = input.score(member) {
                // As in Redis, zero times infinity gives 0 only in the first set, and NaN in the others.
                both.insert(member, query.aggregate.combine(score, query.weight(*nth) * other));
            }
        }
        found = both;
    }
    Ok(found)
}

fn difference(context: &mut KeyContext<'_>, args: Args<'_>, query: &Query) -> Result<SortedSet> {
    let mut left = SortedSet::default();
    Input::find(context, args.at(query.keys.start))?.for_each(|member, score| {
        left.insert(member, score);
    });
    for at in query.keys.clone().skip(1) {
        let other = Input::find(context, args.at(at))?;
        // Rebuild the set so that its encoding suits the remaining members. The removed members may have
        // required a less compact encoding.
        let mut rest = SortedSet::default();
        for entry in left.iter().filter(|entry| other.score(entry.member).is_none()) {
            rest.insert(entry.member, entry.score);
        }
        left = rest;
    }
    Ok(left)
}

pub(super) fn compute_and_reply(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    operation: Operation,
) -> Result {
    let query = Query::parse(context, args, 1, (operation, false))?;
    let found = query.compute(context, args, operation)?;
    reply_members(found.iter(), found.len(), query.with_scores, reply);
    Ok(())
}

pub(super) fn compute_and_store(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    operation: Operation,
) -> Result {
    let query = Query::parse(context, args, 2, (operation, true))?;
    let found = query.compute(context, args, operation)?;
    reply.finish(store(context, args.at(1), found))
}

pub(super) fn zintercard(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let keys = input_keys(context, args, 1)?;
    let limit = parse_limit(args, keys.end)?;
    let query = Query { keys, weights: None, aggregate: Aggregate::Sum, with_scores: false };
    reply.finish(intersection(context, args, &query)?.len().min(limit))
}
