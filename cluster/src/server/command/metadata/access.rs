//! Per-key access flags, for COMMAND GETKEYSANDFLAGS and permission checks.

use super::{CommandMetadata, KeyMetadata};
use crate::command::Args;

/// Returns the access flags for the request's key at `index`.
pub fn key_flags(facts: &CommandMetadata, args: &Args<'_>, index: usize) -> Vec<&'static str> {
    // SORT's STORE key can appear anywhere.
    let unknown = facts.keys.last().filter(|keys| keys.begin == ["unknown"]);
    let known = facts.keys.iter().find(|keys| covers(keys, args, index));
    let Some(keys) = known.or(unknown) else { return Vec::new() };
    if keys.flags.contains(&"variable_flags") {
        return variable_flags(facts.name, args).to_vec();
    }
    keys.flags.iter().copied().filter(|flag| *flag != "incomplete").collect()
}

/// True if this key specification covers the argument at `index`.
fn covers(keys: &KeyMetadata, args: &Args<'_>, index: usize) -> bool {
    let number = |words: &[&str], at: usize| words.get(at).and_then(|word| word.parse::<i64>().ok());
    let first = match keys.begin.as_slice() {
        ["keyword", word, _] => (0..args.len()).find(|&at| args.is_keyword(at, word)).map(|at| at + 1),
        begin => number(begin, 1).and_then(|at| usize::try_from(at).ok()),
    };
    let Some(first) = first.filter(|first| *first <= index) else { return false };
    let (Some(first_number), Some(second), Some(third)) =
        (number(&keys.find, 1), number(&keys.find, 2), number(&keys.find, 3))
    else {
        return false;
    };
    if keys.find[0] == "keynum" {
        let count = args.int(first + first_number.unsigned_abs() as usize).unwrap_or_default();
        let begin = first + second.unsigned_abs() as usize;
        let step = third.unsigned_abs().max(1) as usize;
        return index >= begin && (index - begin) / step < usize::try_from(count).unwrap_or_default();
    }
    // If a limit is set, only the first part of the remaining arguments (e.g. the first half) are keys.
    let rest = (args.len() - first) / (third.unsigned_abs().max(1) as usize);
    let end = match usize::try_from(first_number) {
        Ok(last) => first + last + 1,
        Err(_) => (first + rest + 1).saturating_sub(first_number.unsigned_abs() as usize),
    };
    index < end && (index - first).is_multiple_of(second.unsigned_abs().max(1) as usize)
}

/// Returns the access flags for commands that need read access only when certain options are given.
fn variable_flags(name: &str, args: &Args<'_>) -> &'static [&'static str] {
    const READS: &[&str] = &["RO", "access"];
    const WRITES: &[&str] = &["OW", "update"];
    const BOTH: &[&str] = &["RW", "access", "update"];
    match name {
        "set" if (3..args.len()).any(|at| args.is_keyword(at, "get")) => BOTH,
        "set" => WRITES,
        "bitfield" => {
            let mut at = 2;
            while at < args.len() {
                let more = args.len() - 1 - at;
                at += match () {
                    () if args.is_keyword(at, "get") && more >= 2 => 3,
                    () if args.is_keyword(at, "overflow") && more >= 1 => 2,
                    () => return BOTH,
                };
            }
            READS
        }
        _ => BOTH,
    }
}
