//! Blocking and non-blocking commands that pop list elements or move them between lists.

use super::pop_elements;
use crate::command::collection::{parse_multi_pop, parse_timeout_ms};
use crate::command::{Args, CommandError, KeyContext, Reply, Result};
use crate::keyspace::value::List;
use crate::keyspace::value::list::ListEnd;
use std::ops::Range;

const ENDS: &[(&str, ListEnd)] = &[("left", ListEnd::Left), ("right", ListEnd::Right)];

/// Parses the source and destination ends of LMOVE and BLMOVE.
fn parse_ends(args: Args<'_>) -> Result<(ListEnd, ListEnd)> {
    args.choice(3, ENDS).zip(args.choice(4, ENDS)).ok_or(CommandError::Syntax)
}

const fn pop_command_name(end: ListEnd) -> &'static [u8] {
    match end {
        ListEnd::Left => b"LPOP",
        ListEnd::Right => b"RPOP",
    }
}

const fn push_command_name(end: ListEnd) -> &'static [u8] {
    match end {
        ListEnd::Left => b"LPUSH",
        ListEnd::Right => b"RPUSH",
    }
}

const fn end_name(end: ListEnd) -> &'static [u8] {
    match end {
        ListEnd::Left => b"LEFT",
        ListEnd::Right => b"RIGHT",
    }
}

/// Moves one element and replies with it. Returns false without replying if the source list is empty.
fn move_one(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    (from, to): (ListEnd, ListEnd),
    reply: &mut Reply<'_>,
) -> Result<bool> {
    let (source, destination) = (args.at(1), args.at(2));
    let there = context.find::<List>(source).map(|list| list.map(List::len));
    if context.skip_wrong_type_if_unblocked(there)?.is_none() {
        return Ok(false);
    }
    context.find::<List>(destination)?;
    let Some(element) = context.find_mut::<List>(source)?.and_then(|mut list| list.pop(from)) else {
        return Ok(false);
    };
    context.find_or_create::<List>(destination)?.push(to, &element);
    context.mark_changed(source);
    context.mark_changed(destination);
    context.signal_ready(destination);
    if context.slot_of(source) == context.slot_of(destination) {
        context.log_effect(&[b"LMOVE", source, destination, end_name(from), end_name(to)]);
    } else {
        context.log_effect(&[pop_command_name(from), source]);
        context.log_effect(&[push_command_name(to), destination, &element]);
    }
    reply.bulk(&element);
    Ok(true)
}

pub(super) fn lmove(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if !move_one(context, args, parse_ends(args)?, reply)? {
        reply.null();
    }
    Ok(())
}

pub(super) fn rpoplpush(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if !move_one(context, args, (ListEnd::Right, ListEnd::Left), reply)? {
        reply.null();
    }
    Ok(())
}

fn move_or_block(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    ends: (ListEnd, ListEnd),
    timeout: Option<u64>,
    reply: &mut Reply<'_>,
) -> Result {
    if move_one(context, args, ends, reply)? {
        return Ok(());
    }
    if context.may_block() {
        context.block_on_keys([args.at(1)].into_iter(), timeout, None);
    } else {
        reply.null();
    }
    Ok(())
}

pub(super) fn blmove(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    move_or_block(context, args, parse_ends(args)?, parse_timeout_ms(args, 5)?, reply)
}

pub(super) fn brpoplpush(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    move_or_block(context, args, (ListEnd::Right, ListEnd::Left), parse_timeout_ms(args, 3)?, reply)
}

/// Pops up to `count` elements from the first non-empty list. Replies with its key and the elements.
fn pop_first_non_empty(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    keys: Range<usize>,
    (from, count): (ListEnd, Option<usize>),
    reply: &mut Reply<'_>,
) -> Result<bool> {
    for key in keys.map(|at| args.at(at)) {
        let there = context.find::<List>(key).map(|list| list.map(List::len));
        if context.skip_wrong_type_if_unblocked(there)?.is_none() {
            continue;
        }
        let Some(mut list) = context.find_mut::<List>(key)? else { continue };
        reply.array(2);
        reply.key(key);
        let taken = count.unwrap_or(1).min(list.len());
        pop_elements(&mut list, from, count, reply);
        context.mark_changed(key);
        context.log_effect(&[pop_command_name(from), key, taken.to_string().as_bytes()]);
        return Ok(true);
    }
    Ok(false)
}

fn pop_or_block(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    keys: Range<usize>,
    what: (ListEnd, Option<usize>),
    timeout: Option<u64>,
    reply: &mut Reply<'_>,
) -> Result {
    if pop_first_non_empty(context, args, keys.clone(), what, reply)? {
        return Ok(());
    }
    if context.may_block() {
        context.block_on_keys(keys.map(|at| args.at(at)), timeout, None);
    } else {
        reply.null_array();
    }
    Ok(())
}

pub(super) fn blpop(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let last = args.len() - 1;
    pop_or_block(context, args, 1..last, (ListEnd::Left, None), parse_timeout_ms(args, last)?, reply)
}

pub(super) fn brpop(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let last = args.len() - 1;
    pop_or_block(context, args, 1..last, (ListEnd::Right, None), parse_timeout_ms(args, last)?, reply)
}

pub(super) fn lmpop(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (keys, from, count) = parse_multi_pop(args, 1, ENDS)?;
    if !pop_first_non_empty(context, args, keys, (from, Some(count)), reply)? {
        reply.null_array();
    }
    Ok(())
}

pub(super) fn blmpop(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (keys, from, count) = parse_multi_pop(args, 2, ENDS)?;
    pop_or_block(context, args, keys, (from, Some(count)), parse_timeout_ms(args, 1)?, reply)
}
