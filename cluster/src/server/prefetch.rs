//! Prefetches memory for upcoming requests in a pipeline.
//!
//! With a million keys, a lookup stalls on memory twice: once for the table's bucket and once for the
//! entry. A pipelining client has already sent its next requests, so these stalls can overlap. We prefetch
//! the buckets for a group of requests, then the entries they point to, and then run the requests.
//! Prefetching is skipped if there are so few keys that they fit in the CPU cache. See
//! `docs/internals/benchmarks.md`, pipeline depths 16 and 64.

use std::ops::Range;

use shared::resp::request::{DecodedRequest, RequestLimits, decode_with_limits};
use shared::slot::Slot;

use super::command::table;
use crate::command::Args;
use crate::keyspace::Keyspace;

/// Number of requests per group. The memory prefetched for a request (five cache lines) must still be in the
/// cache when the request runs.
const GROUP: usize = 16;

/// Size limits for prefetching. Larger requests are skipped, since parsing them costs more than the memory
/// stall that prefetching would avoid.
const BOUNDS: RequestLimits =
    RequestLimits { args_max: 8, bulk_bytes_max: 16 * 1024, unauthenticated: false };

/// Prefetcher state.
#[derive(Default)]
pub(super) struct Prefetch {
    /// Number of pending requests whose keys are being prefetched.
    left: usize,
    /// The result of [`Keyspace::prefetch`], starting with the current request.
    not_cold: u32,
}

impl Prefetch {
    /// Returns false if the current request's first key does not appear to be cold in database 0.
    #[inline]
    pub(super) fn may_be_cold(&self) -> bool {
        self.not_cold & 1 == 0
    }

    /// Called before each request, with the request's length. `input` starts at that request.
    #[inline]
    pub(super) fn before_request(
        &mut self,
        keyspace: &Keyspace,
        (input, bytes): (&[u8], usize),
        arg_ranges: &mut Vec<Range<usize>>,
    ) {
        if self.left > 1 {
            self.left -= 1;
            self.not_cold >>= 1;
        } else {
            let pays = bytes < input.len() && keyspace.is_large();
            *self = if pays { prefetch(keyspace, input, arg_ranges) } else { Prefetch::default() };
        }
    }
}

/// Prefetches memory for the first requests in `input`.
fn prefetch(keyspace: &Keyspace, input: &[u8], arg_ranges: &mut Vec<Range<usize>>) -> Prefetch {
    let mut hashes: [Option<(Slot, u64)>; GROUP] = [None; GROUP];
    let (mut count, mut rest) = (0, input);
    for hash in &mut hashes {
        let Ok(DecodedRequest::Request { consumed }) = decode_with_limits(&BOUNDS, rest, arg_ranges) else {
            break;
        };
        *hash = first_key(&Args::new(rest, arg_ranges, &[]))
            .map(|key| (Slot::for_key(key), keyspace.hasher().hash(key)));
        (count, rest) = (count + 1, &rest[consumed..]);
    }
    Prefetch { left: count, not_cold: keyspace.prefetch(hashes) }
}

/// A request's first key.
#[inline]
fn first_key<'r>(args: &Args<'r>) -> Option<&'r [u8]> {
    if args.len() < 2 {
        return None;
    }
    let spec = table::find(args.at(0)).filter(|found| found.spec.accepts_arity(args.len()))?.spec;
    let mut first = None;
    spec.keys.for_each_key(args, &mut |index| first = first.or(Some(index)));
    first.map(|index| args.at(index))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs the requests in `input` (all `GET k`) and returns the size of each prefetched group.
    fn prefetch_group_sizes(input: &[u8]) -> Vec<usize> {
        let (keyspace, mut prefetch, mut arg_ranges) = (Keyspace::new(1, 0), Prefetch::default(), Vec::new());
        let one = b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n".len();
        let mut groups = Vec::new();
        for start in (0..input.len()).step_by(one) {
            let before = prefetch.left;
            prefetch.before_request(&keyspace, (&input[start..], one), &mut arg_ranges);
            if prefetch.left + 1 != before {
                groups.push(prefetch.left);
            }
        }
        groups
    }

    #[test]
    fn prefetches_each_pipelined_request_once() {
        let get = b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n";
        assert_eq!(prefetch_group_sizes(get), [0], "no command follows");
        assert_eq!(prefetch_group_sizes(&get.repeat(2)), [2]);
        assert_eq!(prefetch_group_sizes(&get.repeat(GROUP)), [GROUP]);
        assert_eq!(prefetch_group_sizes(&get.repeat(2 * GROUP + 3)), [GROUP, GROUP, 3]);
    }

    #[test]
    fn prefetching_stops_at_a_malformed_request() {
        let (keyspace, mut arg_ranges) = (Keyspace::new(1, 0), Vec::new());
        let mut count = |behind: &[u8]| prefetch(&keyspace, behind, &mut arg_ranges).left;
        assert_eq!(count(b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n*2\r\n$3\r\nGE"), 1);
        assert_eq!(count(b"*1\r\n$4\r\nPING\r\n*1\r\n$5\r\nNOSUC\r\n*0\r\nGET k\r\n"), 3);
        assert_eq!(count(b"*9\r\n$4\r\nMGET\r\n"), 0);
        assert_eq!(count(b"*!\r\n"), 0);
    }
}
