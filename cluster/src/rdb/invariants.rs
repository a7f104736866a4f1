//! Invariants that must hold for any input, checked by the `rdb` fuzz target and a test.

use super::file::SnapshotReader;
use super::version::Version;
use super::{dump, libraries, restore};
use crate::keyspace::dump as logged;
use crate::keyspace::entry::{KeyEntry, NEVER};

/// Parses the input as a Redis value, a Valkey value, function libraries and snapshot records. Adds a valid
/// checksum first, since a fuzzer could not generate one by chance. Returns the number of values accepted.
///
/// # Panics
///
/// Panics if an accepted value does not round-trip through the log format or its DUMP payload.
pub fn check_input(bytes: &[u8]) -> usize {
    let mut entries = Vec::new();
    for version in [Version::REDIS, Version::VALKEY] {
        let payload = version.append_footer(bytes.to_vec());
        entries.extend(restore(b"k", &payload, NEVER, 0));
        let sources = libraries::restore(&payload).unwrap_or_default();
        assert!(libraries::split(&libraries::join(&sources)).eq(sources.iter().map(Vec::as_slice)));
        if let Ok(mut reader) = SnapshotReader::open(&[version.header().as_bytes(), bytes].concat()[..], 0) {
            while reader.advance() == Ok(true) {}
            entries.append(&mut reader.snapshot.entries);
        }
    }
    entries.iter().for_each(assert_round_trips);
    entries.len()
}

fn assert_round_trips(entry: &KeyEntry) {
    let (payload, mut in_log) = (dump(entry).unwrap_or_default(), Vec::new());
    assert_eq!(logged::dump(entry, &mut in_log), Ok(()));
    assert_eq!(logged::restore(b"k", &in_log, NEVER, 0).map(|entry| dump(&entry)), Ok(Ok(payload.clone())));
    assert_eq!(restore(b"k", &payload, NEVER, 0).map(|entry| dump(&entry)), Ok(Ok(payload)));
}
