//! List commands.
//!
//! [`transfer`] contains the blocking and non-blocking commands that pop elements or move them between lists.

mod transfer;

use super::collection::{MUST_BE_POSITIVE, absolute_index, index_range, parse_non_negative, report_changes};
use super::flag::{BLOCKING, DENY_OOM, FAST, MOVABLE_KEYS, READ, WRITE};
use super::spec::ONE_KEY;
use super::{
    Args, CommandError, CommandGroup, KeyContext, KeySpec, KeysCommand, Reply, Result, bail, ensure, with,
};
use crate::keyspace::undo::Edit;
use crate::keyspace::value::List;
use crate::keyspace::value::list::ListEnd;
use transfer::{lmove, lmpop};

const TWO_KEYS: KeySpec = KeySpec::Span { first: 1, last: 2, step: 1 };
const ALL_BUT_LAST: KeySpec = KeySpec::Span { first: 1, last: -2, step: 1 };
const COUNTED_FIRST: KeySpec = KeySpec::Counted { count: 1, destination: 0 };
const COUNTED_SECOND: KeySpec = KeySpec::Counted { count: 2, destination: 0 };
const PUSH: u32 = WRITE | DENY_OOM | FAST;
const WAITS: u32 = WRITE | BLOCKING;

const LIST: CommandGroup = CommandGroup::List;

/// Commands defined in this module.
#[rustfmt::skip]
pub const COMMANDS: &[KeysCommand] = &[
    LIST.row("lpush", -3, PUSH, ONE_KEY, "Prepends elements to a list.", with!(push, ListEnd::Left)),
    LIST.row("rpush", -3, PUSH, ONE_KEY, "Appends elements to a list.", with!(push, ListEnd::Right)),
    LIST.row("lpushx", -3, PUSH, ONE_KEY, "Prepends elements to an existing list.", with!(push_if_exists, ListEnd::Left)),
    LIST.row("rpushx", -3, PUSH, ONE_KEY, "Appends elements to an existing list.", with!(push_if_exists, ListEnd::Right)),
    LIST.row("lpop", -2, WRITE | FAST, ONE_KEY, "Pops elements from the head of a list.", with!(pop, ListEnd::Left)),
    LIST.row("rpop", -2, WRITE | FAST, ONE_KEY, "Pops elements from the tail of a list.", with!(pop, ListEnd::Right)),
    LIST.row("llen", 2, READ | FAST, ONE_KEY, "Returns the length of a list.", llen),
    LIST.row("lindex", 3, READ, ONE_KEY, "Returns the element at an index of a list.", lindex),
    LIST.row("lrange", 4, READ, ONE_KEY, "Returns a range of list elements.", lrange),
    LIST.row("lset", 4, WRITE | DENY_OOM, ONE_KEY, "Replaces the element at an index of a list.", lset),
    LIST.row("linsert", 5, WRITE | DENY_OOM, ONE_KEY, "Inserts an element before or after another list element.", linsert),
    LIST.row("lrem", 4, WRITE, ONE_KEY, "Removes matching elements from a list.", lrem),
    LIST.row("ltrim", 4, WRITE, ONE_KEY, "Trims a list to the specified range.", ltrim),
    LIST.row("lpos", -3, READ, ONE_KEY, "Returns the indices of matching elements in a list.", lpos),
    LIST.row("lmove", 5, WRITE | DENY_OOM, TWO_KEYS, "Moves an element from one list to another.", lmove),
    LIST.row("rpoplpush", 3, WRITE | DENY_OOM, TWO_KEYS, "Moves the tail of one list to the head of another.", lmove),
    LIST.row("lmpop", -4, WRITE | MOVABLE_KEYS, COUNTED_FIRST, "Pops elements from the first non-empty list.", lmpop),
    LIST.row("blpop", -3, WAITS, ALL_BUT_LAST, "Pops the head of a list, blocking if empty.", with!(transfer::bpop, ListEnd::Left)),
    LIST.row("brpop", -3, WAITS, ALL_BUT_LAST, "Pops the tail of a list, blocking if empty.", with!(transfer::bpop, ListEnd::Right)),
    LIST.row("blmove", 6, WAITS | DENY_OOM, TWO_KEYS, "Moves an element between lists, blocking if empty.", lmove),
    LIST.row("brpoplpush", 4, WAITS | DENY_OOM, TWO_KEYS, "Blocking version of RPOPLPUSH.", lmove),
    LIST.row("blmpop", -5, WAITS | MOVABLE_KEYS, COUNTED_SECOND, "Pops elements from a list, blocking if empty.", lmpop),
];

fn push(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>, end: ListEnd) -> Result {
    let mut list = context.find_or_create::<List>(args.at(1))?;
    args.from(2).for_each(|element| list.push(end, element));
    reply.put(list.len());
    context.mark_changed(args.at(1));
    context.signal_ready(args.at(1));
    Ok(())
}

fn push_if_exists(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    end: ListEnd,
) -> Result {
    if context.find::<List>(args.at(1))?.is_some() {
        return push(context, args, reply, end);
    }
    reply.finish(0)
}

fn pop(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>, end: ListEnd) -> Result {
    ensure!(args.len() <= 3, CommandError::Arity(if end == ListEnd::Left { "lpop" } else { "rpop" }.into()));
    let count = (args.len() > 2).then(|| parse_non_negative(args, 2, MUST_BE_POSITIVE)).transpose()?;
    let Some(mut list) = context.find_mut::<List>(args.at(1))? else {
        if count.is_some() {
            reply.null_array()
        } else {
            reply.null()
        }
        return Ok(());
    };
    if count == Some(0) {
        return reply.finish(Reply::EMPTY_ARRAY);
    }
    pop_elements(&mut list, end, count, reply);
    context.mark_changed(args.at(1));
    Ok(())
}

/// Pops up to `count` elements and replies with an array, or with a single element if there is no count.
fn pop_elements(list: &mut Edit<'_, List>, end: ListEnd, count: Option<usize>, reply: &mut Reply<'_>) {
    let Some(count) = count else {
        reply.put(list.peek(end));
        return list.drop_from_end(end, 1);
    };
    let count = count.min(list.len());
    reply.array(count);
    match end {
        ListEnd::Left => list.iter_from(0).take(count).for_each(|element| reply.bulk(element)),
        ListEnd::Right => list.iter_rev().take(count).for_each(|element| reply.bulk(element)),
    }
    list.drop_from_end(end, count);
}

fn llen(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(context.find(args.at(1))?.map_or(0, List::len))
}

fn lindex(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let Some(list) = context.find::<List>(args.at(1))? else { return reply.finish(Reply::NULL) };
    let index = absolute_index(args.int(2)?, list.len());
    reply.finish(index.and_then(|index| list.get(index)))
}

fn lrange(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (start, end) = (args.int(2)?, args.int(3)?);
    let Some(list) = context.find::<List>(args.at(1))? else { return reply.finish(Reply::EMPTY_ARRAY) };
    let range = index_range(start, end, list.len());
    reply.array(range.len());
    list.iter_from(range.start).take(range.len()).for_each(|element| reply.bulk(element));
    Ok(())
}

fn lset(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let mut list = context.find_mut::<List>(args.at(1))?.ok_or(CommandError::NoSuchKey)?;
    let index = absolute_index(args.int(2)?, list.len());
    ensure!(index.is_some_and(|index| list.set(index, args.at(3))), CommandError::IndexOutOfRange);
    context.mark_changed(args.at(1));
    reply.finish(Reply::OK)
}

fn linsert(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let behind = args.choice(2, &[("before", 0), ("after", 1)]).ok_or(CommandError::Syntax)?;
    let Some(mut list) = context.find_mut::<List>(args.at(1))? else { return reply.finish(0) };
    let Some(pivot) = list.iter_from(0).position(|element| element == args.at(3)) else {
        return reply.finish(-1);
    };
    list.insert(pivot + behind, args.at(4));
    reply.put(list.len());
    context.mark_changed(args.at(1));
    Ok(())
}

fn lrem(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let count = args.int(2)?;
    let from = if count < 0 { ListEnd::Right } else { ListEnd::Left };
    let limit = match count {
        0 => usize::MAX,
        _ => usize::try_from(count.unsigned_abs()).unwrap_or(usize::MAX),
    };
    let list = context.find_mut::<List>(args.at(1))?;
    let removed = list.map_or(0, |mut list| list.remove_matching(args.at(3), limit, from));
    reply.finish(report_changes(context, args.at(1), removed))
}

fn ltrim(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (start, end) = (args.int(2)?, args.int(3)?);
    if let Some(mut list) = context.find_mut::<List>(args.at(1))? {
        let range = index_range(start, end, list.len());
        list.drop_from_end(ListEnd::Right, list.len() - range.end);
        list.drop_from_end(ListEnd::Left, range.start);
        context.mark_changed(args.at(1));
    }
    reply.finish(Reply::OK)
}

/// LPOS options.
struct LposOptions {
    /// Number of matches to skip.
    skip: usize,
    from: ListEnd,
    /// Number of indices in the reply. `None` means a single index instead of an array.
    count: Option<usize>,
    /// Number of elements to compare.
    most: usize,
}

impl LposOptions {
    fn parse(args: Args<'_>) -> Result<LposOptions> {
        let mut search = LposOptions { skip: 0, from: ListEnd::Left, count: None, most: usize::MAX };
        // 0 means no limit.
        let size = |at, text| parse_non_negative(args, at, text).map(|n| if n == 0 { usize::MAX } else { n });
        args.for_each_option(3, |name, values| {
            match name {
                b"rank" => search.set_rank(values.int()?)?,
                b"count" => search.count = Some(size(values.index()?, "ERR COUNT can't be negative")?),
                b"maxlen" => search.most = size(values.index()?, "ERR MAXLEN can't be negative")?,
                _ => return Err(CommandError::Syntax),
            }
            Ok(())
        })?;
        Ok(search)
    }

    fn set_rank(&mut self, rank: i64) -> Result {
        if rank == i64::MIN {
            bail!(
                "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807"
            );
        }
        if rank == 0 {
            bail!(
                "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... \
                 or use negative to start from the end of the list"
            );
        }
        self.skip = usize::try_from(rank.unsigned_abs() - 1).unwrap_or(usize::MAX);
        self.from = if rank < 0 { ListEnd::Right } else { ListEnd::Left };
        Ok(())
    }

    fn matches<'l>(&self, elements: impl Iterator<Item = &'l [u8]>, wanted: &[u8]) -> Vec<usize> {
        let found = elements.take(self.most).enumerate().filter(|(_, element)| *element == wanted);
        found.map(|(index, _)| index).skip(self.skip).take(self.count.unwrap_or(1)).collect()
    }
}

fn lpos(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let search = LposOptions::parse(args)?;
    let found = match context.find::<List>(args.at(1))? {
        None => vec![],
        Some(list) if search.from == ListEnd::Left => search.matches(list.iter_from(0), args.at(2)),
        Some(list) => {
            let last = list.len() - 1;
            search.matches(list.iter_rev(), args.at(2)).into_iter().map(|index| last - index).collect()
        }
    };
    if search.count.is_some() { reply.finish(found) } else { reply.finish(found.first()) }
}
