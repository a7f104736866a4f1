//! SORT and SORT_RO.
//!
//! BY and GET patterns refer to keys that are only known at run time. In standalone mode, a command that uses
//! them locks all partitions. In cluster mode, a pattern must have the same hash tag as the key being sorted,
//! as in Valkey.

use std::borrow::Cow;
use std::cmp::Ordering;

use shared::slot::Slot;

use crate::command::{Args, CommandError, KeyContext, Reply, Result, float};
use crate::keyspace::database::Database;
use crate::keyspace::value::list::ListEnd;
use crate::keyspace::value::{Collection, List, Set, SortedSet};

/// Maximum number of elements in each command that STORE writes to the log. Logged requests can only have a
/// limited number of arguments.
const ELEMENTS_PER_EFFECT: usize = 1_024;

/// Memory limit for a request's sort keys and for its result, in bytes. The limit is needed because patterns
/// can refer to the same large value many times.
const VALUES_BYTES_MAX: usize = 1024 * 1024 * 1024;

/// The GET pattern for the element itself.
const ITSELF: &[u8] = b"#";

/// A sort key or result item. `None` if the pattern does not resolve to a value.
type Value<'a> = Option<Cow<'a, [u8]>>;

/// A SORT option.
enum SortOption<'a> {
    Descending(bool),
    Alpha,
    /// The LIMIT option, with the index of its offset argument.
    Limit(usize),
    By(&'a [u8]),
    Get(&'a [u8]),
    /// The STORE option, with the index of its destination key.
    Store(usize),
    Unknown,
}

/// Returns the request's options, in order.
fn parse_options<'a>(args: &Args<'a>) -> impl Iterator<Item = SortOption<'a>> + use<'a> {
    let (args, mut at) = (*args, 2);
    std::iter::from_fn(move || {
        let behind = args.len().checked_sub(at + 1)?;
        let (word, len) = match () {
            () if args.is_keyword(at, "asc") => (SortOption::Descending(false), 1),
            () if args.is_keyword(at, "desc") => (SortOption::Descending(true), 1),
            () if args.is_keyword(at, "alpha") => (SortOption::Alpha, 1),
            () if args.is_keyword(at, "limit") && behind >= 2 => (SortOption::Limit(at + 1), 3),
            () if args.is_keyword(at, "by") && behind >= 1 => (SortOption::By(args.at(at + 1)), 2),
            () if args.is_keyword(at, "get") && behind >= 1 => (SortOption::Get(args.at(at + 1)), 2),
            () if args.is_keyword(at, "store") && behind >= 1 => (SortOption::Store(at + 1), 2),
            () => (SortOption::Unknown, 1),
        };
        at += len;
        Some(word)
    })
}

/// Finds SORT's keys: the source and the last STORE destination.
pub(super) fn keys(args: &Args<'_>, found: &mut dyn FnMut(usize)) {
    found(1);
    let stores =
        parse_options(args).filter_map(|word| if let SortOption::Store(at) = word { Some(at) } else { None });
    stores.last().into_iter().for_each(found);
}

/// Finds the key argument in a SORT_RO request.
pub(super) fn key(_: &Args<'_>, found: &mut dyn FnMut(usize)) {
    found(1);
}

/// Returns the first option that reads keys by pattern (`BY` or `GET`), if any.
pub fn pattern_option(args: &Args<'_>) -> Option<&'static str> {
    parse_options(args).find_map(|word| match word {
        SortOption::By(pattern) if pattern.contains(&b'*') => Some("BY"),
        SortOption::Get(pattern) if pattern.contains(&b'*') => Some("GET"),
        _ => None,
    })
}

/// Parsed SORT options.
#[derive(Default)]
struct Query<'a> {
    descending: bool,
    alpha: bool,
    offset: usize,
    count: Option<usize>,
    by: Option<&'a [u8]>,
    /// True if the BY pattern contains no `*`, in which case sorting is skipped.
    keeps_order: bool,
    gets: Vec<&'a [u8]>,
    store: Option<&'a [u8]>,
}

impl<'a> Query<'a> {
    /// Parses the options. In cluster mode, patterns can only refer to keys in `slot`.
    fn parse(args: &Args<'a>, may_store: bool, slot: Option<Slot>) -> Result<Query<'a>> {
        let check = |option: &str, pattern: &[u8]| match slot {
            Some(slot) if pattern_slot(pattern) != Some(slot) => Err(CommandError::owned(format!(
                "ERR {option} option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots."
            ))),
            _ => Ok(()),
        };
        let mut query = Query::default();
        for word in parse_options(args) {
            match word {
                SortOption::Descending(descending) => query.descending = descending,
                SortOption::Alpha => query.alpha = true,
                SortOption::Limit(at) => {
                    query.offset = usize::try_from(args.int(at)?).unwrap_or(0);
                    query.count = usize::try_from(args.int(at + 1)?).ok();
                }
                SortOption::By(pattern) if pattern.contains(&b'*') => {
                    check("BY", pattern)?;
                    query.by = Some(pattern);
                }
                SortOption::By(_) => query.keeps_order = true,
                SortOption::Get(ITSELF) => query.gets.push(ITSELF),
                SortOption::Get(pattern) => {
                    check("GET", pattern)?;
                    query.gets.push(pattern);
                }
                SortOption::Store(at) if may_store => query.store = Some(args.at(at)),
                SortOption::Store(_) | SortOption::Unknown => return Err(CommandError::Syntax),
            }
        }
        Ok(query)
    }

    /// Copies the elements selected by LIMIT.
    fn apply_limit<E: AsRef<[u8]>>(&self, elements: impl Iterator<Item = E>) -> Vec<Vec<u8>> {
        let wanted = elements.skip(self.offset).take(self.count.unwrap_or(usize::MAX));
        wanted.map(|element| element.as_ref().to_vec()).collect()
    }

    /// Returns a key's elements, sorted and limited as requested.
    fn elements(&mut self, context: &mut KeyContext<'_>, key: &[u8]) -> Result<Vec<Vec<u8>>> {
        let Some(entry) = context.entry(key) else { return Ok(Vec::new()) };
        let value = entry.as_object().ok_or(CommandError::WrongType)?;
        let all: Vec<Vec<u8>> = if let Some(list) = List::of(value) {
            match (self.keeps_order, self.descending) {
                (true, false) => return Ok(self.apply_limit(list.iter_from(0))),
                (true, true) => return Ok(self.apply_limit(list.iter_rev())),
                (false, _) => list.iter_from(0).map(<[u8]>::to_vec).collect(),
            }
        } else if let Some(set) = SortedSet::of(value) {
            let members = set.iter().map(|entry| entry.member);
            let backwards = set.range_by_rank_rev(0..set.len()).map(|entry| entry.member);
            match (self.keeps_order, self.descending) {
                (true, false) => return Ok(self.apply_limit(members)),
                (true, true) => return Ok(self.apply_limit(backwards)),
                (false, _) => members.map(<[u8]>::to_vec).collect(),
            }
        } else {
            let set = Set::of(value).ok_or(CommandError::WrongType)?;
            if self.keeps_order {
                // Sets are unordered, so use an order that is the same on every node.
                (self.alpha, self.by) = (true, None);
            }
            set.iter().map(|member| member.to_vec()).collect()
        };
        let weights = all.iter().map(|element| match self.by {
            Some(pattern) => resolve_pattern(context, Database::split(key).0, pattern, element),
            None => Ok(Some(Cow::Borrowed(&element[..]))),
        });
        let weights = collect_within_limit(weights)?.into_iter();
        let directed = |order: Ordering| if self.descending { order.reverse() } else { order };
        if self.alpha {
            let mut sorted: Vec<_> = weights.zip(&all).collect();
            sorted.sort_by(|one, other| directed(one.0.cmp(&other.0)));
            return Ok(self.apply_limit(sorted.into_iter().map(|(_, element)| element)));
        }
        let scores = weights.map(|weight| parse_score(weight.as_deref().unwrap_or_default()));
        let mut sorted =
            scores.zip(&all).map(|(score, element)| Ok((score?, element))).collect::<Result<Vec<_>>>()?;
        // Scores are never NaN. Ties are broken by element.
        sorted.sort_by(|one, other| directed(one.partial_cmp(other).unwrap_or(Ordering::Equal)));
        Ok(self.apply_limit(sorted.into_iter().map(|(_, element)| element)))
    }
}

/// `SORT key [BY pattern] [LIMIT offset count] [GET pattern]… [ASC | DESC] [ALPHA] [STORE key]`
///
/// `SORT_RO` is the same without STORE.
///
/// # Errors
///
/// Fails if an option is unknown, the key is not a list, set or sorted set, a weight is not a number, or the
/// result is too large. In cluster mode, also fails if a pattern could refer to another slot.
pub fn sort(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let may_store = !args.is_keyword(0, "sort_ro");
    let key = args.at(1);
    let mut query = Query::parse(&args, may_store, context.is_cluster().then(|| Slot::for_key(key)))?;
    context.set_lookup_counting(true);
    let elements = query.elements(context, key)?;
    if query.gets.is_empty() {
        query.gets.push(ITSELF);
    }
    let pairs = elements.iter().flat_map(|element| query.gets.iter().map(move |pattern| (*pattern, element)));
    let values = pairs.map(|(pattern, element)| match pattern {
        ITSELF => Ok(Some(Cow::Borrowed(&element[..]))),
        _ => resolve_pattern(context, Database::split(key).0, pattern, element),
    });
    let values = collect_within_limit(values)?;
    let Some(destination) = query.store else {
        reply.array(values.len());
        values.iter().for_each(|value| reply.put(value.as_deref()));
        return Ok(());
    };
    let values: Vec<_> = values.into_iter().map(Option::unwrap_or_default).collect();
    store(context, destination, &values);
    reply.finish(values.len())
}

/// Collects values, failing if they exceed [`VALUES_BYTES_MAX`].
fn collect_within_limit<'a>(values: impl Iterator<Item = Result<Value<'a>>>) -> Result<Vec<Value<'a>>> {
    const TOO_LARGE: &str = "ERR the weights or the result of SORT would exceed 1 GiB";
    let mut bytes = 0;
    let counted = values.map(|value| {
        let value = value?;
        bytes += size_of::<Value<'_>>() + value.as_deref().map_or(0, <[u8]>::len);
        if bytes > VALUES_BYTES_MAX { Err(CommandError::from_static(TOO_LARGE)) } else { Ok(value) }
    });
    counted.collect()
}

/// Overwrites a key with a list. The values are logged, because their source keys may be in other slots.
fn store(context: &mut KeyContext<'_>, key: &[u8], values: &[Cow<'_, [u8]>]) {
    if !values.is_empty() {
        let mut list = List::default();
        values.iter().for_each(|value| list.push(ListEnd::Right, value));
        context.set_collection(key, list);
        context.signal_ready(key);
    } else if !context.remove(key) {
        return;
    }
    context.log_effect(&[b"DEL", key]);
    for some in values.chunks(ELEMENTS_PER_EFFECT) {
        let argv: Vec<&[u8]> = [b"RPUSH", key].into_iter().chain(some.iter().map(|value| &**value)).collect();
        context.log_effect(&argv);
    }
}

/// Resolves a pattern for an element. The element replaces the first `*`, and a following `->field` selects a
/// hash field.
fn resolve_pattern(
    context: &mut KeyContext<'_>,
    database: Database,
    pattern: &[u8],
    element: &[u8],
) -> Result<Option<Cow<'static, [u8]>>> {
    let Some(star) = pattern.iter().position(|byte| *byte == b'*') else { return Ok(None) };
    let (before, after) = (&pattern[..star], &pattern[star + 1..]);
    let arrow = after.windows(2).position(|two| two == b"->").filter(|at| at + 2 < after.len());
    let name = [before, element, &after[..arrow.unwrap_or(after.len())]].concat();
    let key = database.stored_key(&name);
    let value = match arrow {
        Some(at) => context.hash(&key).map(|hash| hash?.get(&after[at + 2..])),
        None => context.string(&key),
    };
    Ok(value.or_else(|error| error.if_wrong_type(Ok(None)))?.map(|value| value.to_vec().into()))
}

/// Parses a numeric sort key. An empty string is treated as 0.
fn parse_score(weight: &[u8]) -> Result<f64> {
    let score = if weight.is_empty() { Some(0.0) } else { float::parse(weight.trim_ascii_start()) };
    score.ok_or(CommandError::from_static("ERR One or more scores can't be converted into double"))
}

/// Returns the slot that a pattern's keys hash to, or `None` if they could be in different slots.
fn pattern_slot(pattern: &[u8]) -> Option<Slot> {
    let Some(wild) = pattern.iter().position(|byte| b"*?[\\".contains(byte)) else {
        return Some(Slot::for_key(pattern));
    };
    let fixed = &pattern[..wild];
    let tag = &fixed[fixed.iter().position(|byte| *byte == b'{')? + 1..];
    (tag.iter().position(|byte| *byte == b'}')? > 0).then(|| Slot::for_key(fixed))
}
