//! RDB, the Redis and Valkey format for values and snapshots. Used only for import and export; the log and
//! base files have [their own format](crate::keyspace::dump).
//!
//! The reader supports Redis up to 8.8 and Valkey up to 9.1. The writer uses Redis 7.0 encodings, which all
//! of these servers can read. Two kinds of values have no portable encoding and are written in Valkey's
//! format: hashes with expiring fields, and streams that contain a string with one of three specific lengths.
//!
//! # Layout
//!
//! - This file: DUMP and RESTORE payloads. [`file`]: snapshots. [`libraries`]: functions.
//! - `value`, `stream`: value types.
//! - `encoding`: lengths, strings and LZF. `packed`: listpacks, ziplists and related formats.
//! - [`invariants`]: invariants for arbitrary input, used by the fuzzer and tests.

mod encoding;
mod error;
pub mod file;
pub mod invariants;
pub mod libraries;
mod packed;
mod stream;
mod value;
mod version;

pub use self::error::Error;

use self::encoding::RdbInput;
use self::version::Version;
use crate::keyspace::cold::Unreadable;
use crate::keyspace::entry::KeyEntry;

/// Returns an entry's DUMP payload: type, value, version and checksum.
///
/// # Errors
///
/// Fails if the value is cold and damaged.
pub fn dump(entry: &KeyEntry) -> Result<Vec<u8>, Unreadable> {
    let (kind, version) = value::type_and_version(entry);
    let mut payload = vec![kind];
    value::write(entry, &mut payload)?;
    Ok(version.append_footer(payload))
}

/// Returns true if the bytes contain a known RDB version at the position expected in a DUMP payload. The data
/// may still be corrupt.
pub fn looks_like_payload(bytes: &[u8]) -> bool {
    Version::from_payload(bytes).is_some()
}

/// Creates an entry from a DUMP payload. `clock` is its access clock.
///
/// # Errors
///
/// Returns [`Error::Envelope`] if the version or checksum is invalid, [`Error::Lacks`] if the type is
/// unsupported, or [`Error::Damaged`] for any other problem.
pub fn restore(key: &[u8], payload: &[u8], deadline: u64, clock: u32) -> Result<KeyEntry, Error> {
    let (version, body) = Version::verify_and_strip_footer(payload)?;
    let mut input = RdbInput::new(body);
    let kind = input.byte()?;
    let entry = value::read(&mut input, (kind, version), key, deadline, clock)?;
    input.finish()?;
    entry.ok_or(Error::Damaged("a value has no elements"))
}
