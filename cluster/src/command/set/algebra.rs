//! Set intersection, union and difference. The result is either returned or stored in a key.
//!
//! Sets are read one at a time, so only one slot lock is needed and no set is borrowed twice.

use crate::command::collection::{parse_non_negative, parse_numkeys};
use crate::command::reply::ReplyValue;
use crate::command::{Args, CommandError, KeyContext, Reply, Result, ensure};
use crate::keyspace::value::Set;
use crate::keyspace::value::packed::Packed;
use std::ops::Range;

/// Returns up to `limit` members common to all sets. Starts with the smallest set and removes members missing
/// from the others.
fn intersection(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    keys: Range<usize>,
    limit: usize,
) -> Result<Packed> {
    let mut sizes = Vec::with_capacity(keys.len());
    context.set_lookup_counting(true);
    for at in keys {
        sizes.push((context.find(args.at(at))?.map_or(0, Set::len), at));
    }
    context.set_lookup_counting(false);
    if sizes.iter().any(|(size, _)| *size == 0) {
        return Ok(Packed::new());
    }
    sizes.sort_unstable();
    let mut rest = sizes.into_iter().map(|(_, at)| at).peekable();
    let Some(smallest) = rest.next() else { return Ok(Packed::new()) };
    let mut found = Packed::new();
    if let Some(set) = context.find::<Set>(args.at(smallest))? {
        // This is the last set, so members beyond the limit are not needed.
        let most = if rest.peek().is_none() { limit } else { usize::MAX };
        found = set.iter().take(most).collect();
    }
    while let Some(at) = rest.next() {
        let most = if rest.peek().is_none() { limit } else { usize::MAX };
        let Some(set) = context.find::<Set>(args.at(at))? else { return Ok(Packed::new()) };
        found = found.iter().filter(|member| set.contains(member)).take(most).collect();
    }
    Ok(found)
}

fn union(context: &mut KeyContext<'_>, args: Args<'_>, keys: Range<usize>) -> Result<Set> {
    let mut all = Set::default();
    context.set_lookup_counting(true);
    for at in keys {
        for member in context.find::<Set>(args.at(at))?.iter().flat_map(|set| set.iter()) {
            all.add(&member);
        }
    }
    Ok(all)
}

/// Returns the members that are only in the first set. Chooses between two algorithms based on their
/// estimated cost. Both the algorithms and the selection rule match Redis, because they affect the result's
/// encoding.
fn difference(context: &mut KeyContext<'_>, args: Args<'_>, keys: Range<usize>) -> Result<Set> {
    let mut sizes = Vec::with_capacity(keys.len());
    context.set_lookup_counting(true);
    for at in keys.clone() {
        sizes.extend(context.find(args.at(at))?.map(Set::len));
    }
    context.set_lookup_counting(false);
    let Some(first) = context.find::<Set>(args.at(keys.start))? else { return Ok(Set::default()) };
    let by_members = first.len() * sizes.len() / 2 <= sizes.iter().sum();
    let mut left: Packed = first.iter().collect();
    if by_members {
        for at in keys.skip(1) {
            let Some(other) = context.find::<Set>(args.at(at))? else { continue };
            left = left.iter().filter(|member| !other.contains(member)).collect();
        }
        return Ok(collect_set(&left));
    }
    let mut left = collect_set(&left);
    for at in keys.skip(1) {
        for member in context.find::<Set>(args.at(at))?.iter().flat_map(|set| set.iter()) {
            left.remove(&member);
        }
    }
    Ok(left)
}

impl ReplyValue for Set {
    fn write_to(&self, reply: &mut Reply<'_>) {
        reply.set(self.len());
        self.iter().for_each(|member| reply.bulk(&member));
    }
}

/// Stores the members in a key, or removes the key if there are none. Replies with the count.
fn store(context: &mut KeyContext<'_>, key: &[u8], members: Set, reply: &mut Reply<'_>) -> Result {
    let len = members.len();
    if len == 0 {
        context.remove(key);
    } else {
        context.set_collection(key, members);
    }
    reply.finish(len)
}

fn collect_set(members: &Packed) -> Set {
    let mut set = Set::default();
    members.iter().for_each(|member| {
        set.add(member);
    });
    set
}

pub(super) fn smembers(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(context.find(args.at(1))?.unwrap_or(&Set::default()))
}

pub(super) fn sinter(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let members = intersection(context, args, 1..args.len(), usize::MAX)?;
    reply.set(members.len());
    members.iter().for_each(|member| reply.bulk(member));
    Ok(())
}

pub(super) fn sintercard(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let too_many = CommandError::from_static("ERR Number of keys can't be greater than number of args");
    let keys = parse_numkeys(args, 1, too_many)?;
    let limit = parse_limit(args, keys.end)?;
    reply.finish(intersection(context, args, keys, limit)?.len())
}

/// Parses `[LIMIT limit]` starting at argument `first`. 0 means no limit.
pub(in crate::command) fn parse_limit(args: Args<'_>, first: usize) -> Result<usize> {
    let mut limit = usize::MAX;
    for at in (first..args.len()).step_by(2) {
        ensure!(args.is_keyword(at, "limit") && at + 1 < args.len(), CommandError::Syntax);
        limit = match parse_non_negative(args, at + 1, "ERR LIMIT can't be negative")? {
            0 => usize::MAX,
            limit => limit,
        };
    }
    Ok(limit)
}

pub(super) fn sunion(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(union(context, args, 1..args.len())?)
}

pub(super) fn sdiff(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(difference(context, args, 1..args.len())?)
}

pub(super) fn sinterstore(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let members = collect_set(&intersection(context, args, 2..args.len(), usize::MAX)?);
    store(context, args.at(1), members, reply)
}

pub(super) fn sunionstore(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let members = union(context, args, 2..args.len())?;
    store(context, args.at(1), members, reply)
}

pub(super) fn sdiffstore(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let members = difference(context, args, 2..args.len())?;
    store(context, args.at(1), members, reply)
}
