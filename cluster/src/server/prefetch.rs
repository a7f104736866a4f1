//! Prefetch: fetches the memory that later requests of a pipeline will need.
//!
//! With a million keys, a look-up waits for memory twice: for the line of its table, and for its entry. A
//! client that pipelines has already sent its next requests, so these waits can overlap. First the lines for
//! a group of requests are fetched, then the entries that the lines point to. Then the requests run. A node
//! with few keys has them in the processor's cache and prefetches nothing. Figures: `docs/BENCHMARKS.md`,
//! pipeline 16 and 64.

use std::ops::Range;

use shared::resp::request::{Bounds, Decoded, decode_within};
use shared::slot::Slot;

use super::command::table;
use crate::command::Args;
use crate::keyspace::Keyspace;

/// Number of requests in a group. The memory fetched for one (three cache lines) must still be in the cache
/// when it runs.
const GROUP: usize = 16;

/// Longer requests are not prefetched: reading them costs more than the wait.
const BOUNDS: Bounds = Bounds { args_max: 8, bulk_bytes_max: 16 * 1024, unauthenticated: false };

/// The state of the prefetch.
#[derive(Default)]
pub(super) struct Prefetch {
    /// Number of waiting requests whose keys are being fetched.
    left: usize,
}

impl Prefetch {
    /// Called before each request. `input` begins with it, and it has this many bytes.
    #[inline]
    pub(super) fn before_request(
        &mut self,
        keyspace: &Keyspace,
        (input, bytes): (&[u8], usize),
        words: &mut Vec<Range<usize>>,
    ) {
        if self.left > 1 {
            self.left -= 1;
        } else {
            let pays = bytes < input.len() && keyspace.is_large();
            self.left = if pays { prefetch(keyspace, input, words) } else { 0 };
        }
    }
}

/// Fetches the memory for the first requests in `input`. Returns their number.
fn prefetch(keyspace: &Keyspace, input: &[u8], words: &mut Vec<Range<usize>>) -> usize {
    let mut hashes: [Option<(Slot, u64)>; GROUP] = [None; GROUP];
    let (mut count, mut rest) = (0, input);
    for hash in &mut hashes {
        let Ok(Decoded::Request { consumed }) = decode_within(&BOUNDS, rest, words) else { break };
        *hash = first_key(&Args::new(rest, words, &[])).map(|key| keyspace.prefetch_line(key));
        (count, rest) = (count + 1, &rest[consumed..]);
    }
    for (slot, hash) in hashes.into_iter().flatten() {
        keyspace.prefetch_entry(slot, hash);
    }
    count
}

/// The first key of a request.
#[inline]
fn first_key<'r>(args: &Args<'r>) -> Option<&'r [u8]> {
    if args.len() < 2 {
        return None;
    }
    let spec = table::find(args.at(0)).filter(|found| found.spec.takes(args.len()))?.spec;
    let mut first = None;
    spec.keys.each(args, &mut |index| first = first.or(Some(index)));
    first.map(|index| args.at(index))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs all requests of `input`, which are all `GET k`. Returns the size of each group that was
    /// prefetched.
    fn groups(input: &[u8]) -> Vec<usize> {
        let (keyspace, mut prefetch, mut words) = (Keyspace::new(1, 0), Prefetch::default(), Vec::new());
        let one = b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n".len();
        let mut groups = Vec::new();
        for start in (0..input.len()).step_by(one) {
            let before = prefetch.left;
            prefetch.before_request(&keyspace, (&input[start..], one), &mut words);
            if prefetch.left + 1 != before {
                groups.push(prefetch.left);
            }
        }
        groups
    }

    #[test]
    fn every_request_of_a_pipeline_is_looked_at_once() {
        let get = b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n";
        assert_eq!(groups(get), [0], "nothing stands behind it");
        assert_eq!(groups(&get.repeat(2)), [2]);
        assert_eq!(groups(&get.repeat(GROUP)), [GROUP]);
        assert_eq!(groups(&get.repeat(2 * GROUP + 3)), [GROUP, GROUP, 3]);
    }

    #[test]
    fn it_stops_at_what_it_does_not_read() {
        let (keyspace, mut words) = (Keyspace::new(1, 0), Vec::new());
        let mut count = |behind: &[u8]| prefetch(&keyspace, behind, &mut words);
        assert_eq!(count(b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n*2\r\n$3\r\nGE"), 1);
        assert_eq!(count(b"*1\r\n$4\r\nPING\r\n*1\r\n$5\r\nNOSUC\r\n*0\r\nGET k\r\n"), 3);
        assert_eq!(count(b"*9\r\n$4\r\nMGET\r\n"), 0);
        assert_eq!(count(b"*!\r\n"), 0);
    }
}
