//! Blocking and non-blocking commands that pop list elements or move them between lists.

use super::pop_elements;
use crate::command::collection::{first_non_empty, parse_multi_pop, parse_timeout_ms};
use crate::command::{Args, CommandError, KeyContext, Reply, Result};
use crate::keyspace::value::List;
use crate::keyspace::value::list::ListEnd;

const ENDS: &[(&str, ListEnd)] = &[("left", ListEnd::Left), ("right", ListEnd::Right)];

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

/// `LMOVE source destination from to` and `RPOPLPUSH source destination`. BLMOVE and BRPOPLPUSH add a
/// timeout, so the number of arguments identifies the command.
pub(super) fn lmove(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (ends, timeout_at) = match args.len() {
        ..5 => ((ListEnd::Right, ListEnd::Left), 3),
        _ => (args.choice(3, ENDS).zip(args.choice(4, ENDS)).ok_or(CommandError::Syntax)?, 5),
    };
    let timeout = args.get(timeout_at).map(|_| parse_timeout_ms(args, timeout_at)).transpose()?;
    if !move_one(context, args, ends, reply)? {
        match timeout {
            Some(timeout) if context.may_block() => {
                context.block_on_keys(args.from(1).take(1), timeout, None)
            }
            _ => reply.null(),
        }
    }
    Ok(())
}

/// Pops from a list, and replies with its key and the elements.
fn pop_with_key(
    context: &mut KeyContext<'_>,
    key: &[u8],
    (from, count): (ListEnd, Option<usize>),
    reply: &mut Reply<'_>,
) -> Result {
    let mut list = context.find_mut::<List>(key)?.ok_or(CommandError::NoSuchKey)?;
    reply.array(2);
    reply.key(key);
    let taken = count.unwrap_or(1).min(list.len());
    pop_elements(&mut list, from, count, reply);
    context.mark_changed(key);
    context.log_effect(&[pop_command_name(from), key, taken.to_string().as_bytes()]);
    Ok(())
}

/// BLPOP and BRPOP.
pub(super) fn bpop(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    from: ListEnd,
) -> Result {
    let last = args.len() - 1;
    let key = first_non_empty::<List>(context, args, reply, 1..last, Some(last))?;
    key.map_or(Ok(()), |key| pop_with_key(context, key, (from, None), reply))
}

/// LMPOP and BLMPOP.
pub(super) fn lmpop(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let blocks = args.is_keyword(0, "blmpop");
    let (keys, from, count) = parse_multi_pop(args, 1 + usize::from(blocks), ENDS)?;
    let key = first_non_empty::<List>(context, args, reply, keys, blocks.then_some(1))?;
    key.map_or(Ok(()), |key| pop_with_key(context, key, (from, Some(count)), reply))
}
