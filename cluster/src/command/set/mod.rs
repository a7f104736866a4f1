//! Set commands.
//!
//! [`algebra`] contains the commands that combine sets.

pub(super) mod algebra;

use super::collection::{
    MUST_BE_POSITIVE, Sample, ScanOptions, check_capacity, parse_cursor, parse_non_negative, random_index,
    report_changes, scan_reply,
};
use super::flag::{DENY_OOM, FAST, MOVABLE_KEYS, READ, WRITE};
use super::spec::{ALL_KEYS, ONE_KEY};
use super::{Args, CommandError, CommandGroup, KeyContext, KeySpec, KeysCommand, Reply, Result, ensure};
use crate::keyspace::value::Set;
use crate::keyspace::value::packed::Packed;
use algebra::{sdiff, sdiffstore, sinter, sintercard, sinterstore, smembers, sunion, sunionstore};

const TWO_KEYS: KeySpec = KeySpec::Span { first: 1, last: 2, step: 1 };
const COUNTED: KeySpec = KeySpec::Counted { count: 1, destination: 0 };
const STORE: u32 = WRITE | DENY_OOM;

const SET: CommandGroup = CommandGroup::Set;

/// Commands defined in this module.
#[rustfmt::skip]
pub const COMMANDS: &[KeysCommand] = &[
    SET.row("sadd", -3, WRITE | DENY_OOM | FAST, ONE_KEY, "Adds members to a set.", sadd),
    SET.row("srem", -3, WRITE | FAST, ONE_KEY, "Removes members from a set.", srem),
    SET.row("smembers", 2, READ, ONE_KEY, "Returns all members of a set.", smembers),
    SET.row("sismember", 3, READ | FAST, ONE_KEY, "Returns whether a member is in a set.", sismember),
    SET.row("smismember", -3, READ | FAST, ONE_KEY, "Returns whether each given member is in a set.", smismember),
    SET.row("scard", 2, READ | FAST, ONE_KEY, "Returns the number of members in a set.", scard),
    SET.row("spop", -2, WRITE | FAST, ONE_KEY, "Pops random members from a set.", spop),
    SET.row("srandmember", -2, READ, ONE_KEY, "Returns random members from a set.", srandmember),
    SET.row("smove", 4, WRITE | FAST, TWO_KEYS, "Moves a member from one set to another.", smove),
    SET.row("sinter", -2, READ, ALL_KEYS, "Returns the intersection of sets.", sinter),
    SET.row("sintercard", -3, READ | MOVABLE_KEYS, COUNTED, "Returns the size of the intersection of sets.", sintercard),
    SET.row("sunion", -2, READ, ALL_KEYS, "Returns the union of sets.", sunion),
    SET.row("sdiff", -2, READ, ALL_KEYS, "Returns the difference of sets.", sdiff),
    SET.row("sinterstore", -3, STORE, ALL_KEYS, "Stores the intersection of sets.", sinterstore),
    SET.row("sunionstore", -3, STORE, ALL_KEYS, "Stores the union of sets.", sunionstore),
    SET.row("sdiffstore", -3, STORE, ALL_KEYS, "Stores the difference of sets.", sdiffstore),
    SET.row("sscan", -3, READ, ONE_KEY, "Iterates over the members of a set.", sscan),
];

fn sadd(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let mut set = context.find_or_create::<Set>(args.at(1))?;
    check_capacity(set.len(), args.len())?;
    let new = args.from(2).filter(|member| set.add(member)).count();
    reply.finish(report_changes(context, args.at(1), new))
}

fn srem(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let set = context.find_mut::<Set>(args.at(1))?;
    let removed = set.map_or(0, |mut set| args.from(2).filter(|member| set.remove(member)).count());
    reply.finish(report_changes(context, args.at(1), removed))
}

fn sismember(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let set: Option<&Set> = context.find(args.at(1))?;
    reply.finish(set.is_some_and(|set| set.contains(args.at(2))))
}

fn smismember(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let set: Option<&Set> = context.find(args.at(1))?;
    reply.array(args.len() - 2);
    args.from(2).for_each(|member| reply.put(set.is_some_and(|set| set.contains(member))));
    Ok(())
}

fn scard(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(context.find(args.at(1))?.map_or(0, Set::len))
}

fn spop(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    ensure!(args.len() <= 3, CommandError::Syntax);
    let count = (args.len() > 2).then(|| parse_non_negative(args, 2, MUST_BE_POSITIVE)).transpose()?;
    let set = context.find_mut::<Set>(args.at(1))?;
    let Some(mut set) = set.filter(|_| count != Some(0)) else {
        if count.is_some() {
            reply.set(0)
        } else {
            reply.null()
        }
        return Ok(());
    };
    let indices = Sample::Distinct(count.unwrap_or(1)).indices(set.len())?;
    let taken: Packed = indices.into_iter().filter_map(|index| set.at(index)).collect();
    let all = taken.len() == set.len();
    taken.iter().for_each(|member| {
        set.remove(member);
    });
    if count.is_some() {
        reply.set(taken.len());
    }
    taken.iter().for_each(|member| reply.bulk(member));
    context.mark_changed(args.at(1));
    if all {
        context.log_effect(&[b"DEL", args.at(1)]);
    } else {
        let argv: Vec<&[u8]> = [&b"SREM"[..], args.at(1)].into_iter().chain(taken.iter()).collect();
        context.log_effect(&argv);
    }
    Ok(())
}

fn srandmember(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    ensure!(args.len() <= 3, CommandError::Syntax);
    if args.len() == 2 {
        let set: Option<&Set> = context.find(args.at(1))?;
        let index = set.and_then(|set| random_index(set.len()));
        let member = set.zip(index).and_then(|(set, index)| set.at(index));
        return reply.finish(member.as_deref());
    }
    let sample = Sample::parse(args, 2)?;
    let set: Option<&Set> = context.find(args.at(1))?;
    let indices = set.map_or(Ok(vec![]), |set| sample.indices(set.len()))?;
    reply.array(indices.len());
    for member in indices.into_iter().filter_map(|index| set.and_then(|set| set.at(index))) {
        reply.bulk(&member);
    }
    Ok(())
}

fn smove(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (source, destination, member) = (args.at(1), args.at(2), args.at(3));
    // Look up both keys before reporting a type error, because both lookups count as accesses.
    let there = context.find::<Set>(source).map(|set| set.map(|set| set.contains(member)));
    let destined = context.find::<Set>(destination).map(drop);
    let there = there?;
    if there.is_some() {
        destined?;
    }
    let moves = there == Some(true);
    if moves && source != destination {
        context.find_mut::<Set>(source)?.map(|mut set| set.remove(member));
        let new = context.find_or_create::<Set>(destination)?.add(member);
        context.mark_changed(source);
        context.log_effect(&[b"SREM", source, member]);
        if new {
            context.mark_changed(destination);
            context.log_effect(&[b"SADD", destination, member]);
        }
    }
    reply.finish(moves)
}

fn sscan(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let cursor = parse_cursor(args, 2)?;
    let Some(set) = context.find::<Set>(args.at(1))? else { return scan_reply(reply, 0, &Packed::new()) };
    let options = ScanOptions::parse(args, 3, None)?;
    let mut found = Packed::new();
    let next = set.scan(cursor, options.count, |member| {
        if options.matches(member) {
            found.push_back(member);
        }
    });
    scan_reply(reply, next, &found)
}
