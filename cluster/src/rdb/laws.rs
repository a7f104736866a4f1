//! What must hold for any bytes. The fuzz target `rdb` and a test run it.

use super::file::Reader;
use super::version::Version;
use super::{dump, libraries, restore};
use crate::keyspace::dump as logged;
use crate::keyspace::entry::{Entry, NEVER};

/// Reads bytes as a value of Redis and of Valkey, as libraries, and as the records of a snapshot. They get a
/// right checksum first, which no fuzzer would find. Returns the number of values that were accepted.
///
/// # Panics
///
/// A value that was accepted does not come back from the log or from its own payload.
pub fn any_bytes(bytes: &[u8]) -> usize {
    let mut entries = Vec::new();
    for version in [Version::REDIS, Version::VALKEY] {
        let payload = version.seal(bytes.to_vec());
        entries.extend(restore(b"k", &payload, NEVER, 0));
        let sources = libraries::restore(&payload).unwrap_or_default();
        assert!(libraries::split(&libraries::join(&sources)).eq(sources.iter().map(Vec::as_slice)));
        if let Ok(mut reader) = Reader::open(&[version.header().as_bytes(), bytes].concat(), 0) {
            while reader.advance() == Ok(true) {}
            entries.append(&mut reader.snapshot.entries);
        }
    }
    entries.iter().for_each(comes_back);
    entries.len()
}

fn comes_back(entry: &Entry) {
    let (payload, mut in_log) = (dump(entry), Vec::new());
    logged::dump(entry, &mut in_log);
    assert_eq!(logged::restore(b"k", &in_log, NEVER, 0).map(|entry| dump(&entry)), Ok(payload.clone()));
    assert_eq!(restore(b"k", &payload, NEVER, 0).map(|entry| dump(&entry)), Ok(payload));
}
