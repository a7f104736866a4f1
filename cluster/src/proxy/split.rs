//! Splits multi-slot MGET, MSET, DEL, UNLINK, EXISTS and TOUCH into one request per slot and merges the
//! replies.

use std::ops::Range;

use shared::resp::boundary::{BoundaryScanner, BoundaryStatus};
use shared::resp::{Protocol, write};
use shared::slot::Slot;

use super::replies::parse_integers;
use crate::command::{Args, CommandSpec, OwnedRequest};

/// The strategy for merging per-slot replies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MergeStrategy {
    /// Returns the values in the same order as the keys in the original command.
    Values,
    /// Sums the integers.
    Sum,
    /// Replies with OK if every part succeeded.
    Ok,
}

/// Describes how to split a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Split {
    /// The strategy for merging replies.
    pub kind: MergeStrategy,
    /// Arguments per key: the key itself, plus its value if any.
    args_per_key: usize,
}

/// The part of a split command that applies to a single slot.
pub struct SlotRequest {
    /// The slot.
    pub slot: Slot,
    /// The request.
    pub request: OwnedRequest,
    /// The positions of this part's keys among the keys of the original command.
    pub places: Vec<usize>,
}

impl Split {
    /// Returns the strategy for splitting this command, or `None` if it cannot be split.
    pub fn for_command(spec: &CommandSpec) -> Option<Split> {
        let (kind, args_per_key) = match spec.name {
            "mget" => (MergeStrategy::Values, 1),
            "mset" => (MergeStrategy::Ok, 2),
            "del" | "unlink" | "exists" | "touch" => (MergeStrategy::Sum, 1),
            _ => return None,
        };
        Some(Split { kind, args_per_key })
    }

    /// Splits the command into one part per slot. Parts are sorted by slot, and keys keep their original
    /// order within each part. Returns `None` if a key has no value.
    pub fn by_slot(self, args: &Args<'_>) -> Option<Vec<SlotRequest>> {
        if !(args.len() - 1).is_multiple_of(self.args_per_key) {
            return None;
        }
        let keys = (args.len() - 1) / self.args_per_key;
        let mut order: Vec<(Slot, usize)> =
            (0..keys).map(|place| (Slot::for_key(args.at(1 + place * self.args_per_key)), place)).collect();
        order.sort_by_key(|(slot, _)| slot.number());
        let shares = order.chunk_by(|one, other| one.0 == other.0).map(|same| {
            let places: Vec<usize> = same.iter().map(|(_, place)| *place).collect();
            let argv = places.iter().flat_map(|place| {
                let first = 1 + place * self.args_per_key;
                (first..first + self.args_per_key).map(|index| args.at(index))
            });
            let argv: Vec<&[u8]> = std::iter::once(args.at(0)).chain(argv).collect();
            SlotRequest { slot: same[0].0, request: OwnedRequest::from_argv(argv.into_iter()), places }
        });
        Some(shares.collect())
    }
}

/// Merges the per-slot replies, each of which is passed with its key positions. If any reply is an error,
/// that error is returned instead.
pub(super) fn merge_replies(
    kind: MergeStrategy,
    parts: &[(&[u8], &[usize])],
    protocol: Protocol,
    out: &mut Vec<u8>,
) {
    let is_error = |reply: &[u8]| matches!(reply.first(), Some(b'-' | b'!'));
    if let Some((error, _)) = parts.iter().find(|(reply, _)| is_error(reply)) {
        return out.extend_from_slice(error);
    }
    let joined = match kind {
        MergeStrategy::Ok => {
            write::simple(out, "OK");
            Some(())
        }
        MergeStrategy::Sum => parts
            .iter()
            .map(|(reply, _)| parse_integer(reply))
            .sum::<Option<i64>>()
            .map(|sum| write::integer(out, sum)),
        MergeStrategy::Values => values_in_key_order(parts, protocol).map(|values| {
            write::array(out, values.len());
            values.iter().for_each(|value| out.extend_from_slice(value));
        }),
    };
    if joined.is_none() {
        write::error(out, "PROXYERR cluster-proxy: unexpected reply format from the slot owner");
    }
}

fn parse_integer(reply: &[u8]) -> Option<i64> {
    match parse_integers(reply)?[..] {
        [number] => Some(number),
        _ => None,
    }
}

/// The values in key order.
fn values_in_key_order<'r>(parts: &[(&'r [u8], &[usize])], protocol: Protocol) -> Option<Vec<&'r [u8]>> {
    let keys = parts.iter().map(|(_, places)| places.len()).sum();
    let mut values: Vec<&[u8]> = vec![&[]; keys];
    for (reply, places) in parts {
        let mut elements = elements(reply, protocol)?;
        for place in *places {
            *values.get_mut(*place)? = elements.next()?;
        }
    }
    Some(values)
}

/// The elements of an array reply.
fn elements(reply: &[u8], protocol: Protocol) -> Option<impl Iterator<Item = &[u8]>> {
    let head = reply.strip_prefix(b"*")?.windows(2).position(|end| end == b"\r\n")? + 3;
    let mut rest: Range<usize> = head..reply.len();
    let mut boundary = BoundaryScanner::default();
    Some(std::iter::from_fn(move || match boundary.find(&reply[rest.clone()], protocol) {
        Ok(BoundaryStatus::End(length)) => {
            let element = &reply[rest.start..rest.start + length];
            rest.start += length;
            Some(element)
        }
        _ => None,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::table;

    fn split_line(line: &str) -> Option<Vec<(Vec<String>, Vec<usize>)>> {
        let request =
            OwnedRequest::from_argv(line.split(' ').map(str::as_bytes).collect::<Vec<_>>().into_iter());
        let args = request.args();
        let split = Split::for_command(&table::find(args.at(0))?.spec)?;
        let text = |word: &[u8]| String::from_utf8_lossy(word).into_owned();
        let argv = |share: &SlotRequest| share.request.args().from(0).map(text).collect();
        Some(split.by_slot(&args)?.into_iter().map(|share| (argv(&share), share.places)).collect())
    }

    fn joined(kind: MergeStrategy, parts: &[(&str, &[usize])]) -> String {
        let parts: Vec<_> = parts.iter().map(|(reply, places)| (reply.as_bytes(), *places)).collect();
        let mut out = Vec::new();
        merge_replies(kind, &parts, Protocol::Resp2, &mut out);
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn groups_keys_by_slot_in_order() {
        let argv = |line: &str| line.split(' ').map(str::to_owned).collect::<Vec<_>>();
        // `bar` hashes to slot 5061 and `foo` to 12182.
        let expected = vec![(argv("MGET bar x{bar}"), vec![1, 3]), (argv("MGET foo foo"), vec![0, 2])];
        assert_eq!(split_line("MGET foo bar foo x{bar}"), Some(expected));
        let expected = vec![(argv("MSET bar 2 bar 4"), vec![1, 3]), (argv("MSET foo 1 foo 3"), vec![0, 2])];
        assert_eq!(split_line("MSET foo 1 bar 2 foo 3 bar 4"), Some(expected));
        assert_eq!(split_line("MSET foo 1 bar"), None);
        assert_eq!(split_line("SINTER foo bar"), None);
    }

    #[test]
    fn merges_replies() {
        let values = [("*2\r\n$1\r\nb\r\n$-1\r\n", &[1, 2][..]), ("*1\r\n$4\r\n\r\n$1\r\n", &[0])];
        assert_eq!(joined(MergeStrategy::Values, &values), "*3\r\n$4\r\n\r\n$1\r\n$1\r\nb\r\n$-1\r\n");
        assert_eq!(joined(MergeStrategy::Sum, &[(":2\r\n", &[0, 1]), (":0\r\n", &[2])]), ":2\r\n");
        assert_eq!(joined(MergeStrategy::Ok, &[("+OK\r\n", &[0]), ("+OK\r\n", &[1])]), "+OK\r\n");
        assert_eq!(joined(MergeStrategy::Ok, &[("+OK\r\n", &[0]), ("-OOM no\r\n", &[1])]), "-OOM no\r\n");
        assert!(joined(MergeStrategy::Values, &[("*1\r\n:1\r\n", &[0, 1])]).starts_with("-PROXYERR"));
        assert!(joined(MergeStrategy::Sum, &[("+OK\r\n", &[0])]).starts_with("-PROXYERR"));
    }
}
