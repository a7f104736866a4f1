//! RDB, the format in which Redis and Valkey write values and snapshots. It is used only where data enters or
//! leaves. The log and the bases have [a format of their own](crate::keyspace::dump).
//!
//! Reading knows Redis up to 8.8 and Valkey up to 9.1. Writing uses the forms of Redis 7.0, which all of them
//! read. Two kinds of values have no common form, and get Valkey's: a hash with expiring fields, and a stream
//! with a string of one of three lengths.
//!
//! # Layout
//!
//! - This file: the payloads of DUMP and RESTORE. [`file`]: snapshots. [`libraries`]: functions.
//! - `value`, `stream`: the types of values.
//! - `encoding`: lengths, strings and LZF. `packed`: listpacks, ziplists and their relatives.
//! - [`laws`]: what must hold for any bytes, for the fuzzer and the tests.

mod encoding;
mod error;
pub mod file;
pub mod laws;
pub mod libraries;
mod packed;
mod stream;
mod value;
mod version;

pub use self::error::Error;

use self::encoding::Input;
use self::version::Version;
use crate::keyspace::entry::Entry;

/// Returns the payload of DUMP for an entry: type, value, version and checksum.
pub fn dump(entry: &Entry) -> Vec<u8> {
    let (kind, version) = value::form(entry);
    let mut payload = vec![kind];
    value::write(entry, &mut payload);
    version.seal(payload)
}

/// Returns true if the bytes have the version of a known RDB where a payload has it. They may be damaged.
pub fn resembles_payload(bytes: &[u8]) -> bool {
    Version::of_payload(bytes).is_some()
}

/// Creates an entry from a payload of DUMP. `clock` is its access clock.
///
/// # Errors
///
/// [`Error::Envelope`] if version or checksum are wrong, [`Error::Lacks`] for a type that a node does not
/// have, and [`Error::Damaged`] for all else.
pub fn restore(key: &[u8], payload: &[u8], deadline: u64, clock: u32) -> Result<Entry, Error> {
    let (version, body) = Version::unseal(payload)?;
    let mut input = Input::new(body);
    let kind = input.byte()?;
    let entry = value::read(&mut input, (kind, version), key, deadline, clock)?;
    input.finish()?;
    entry.ok_or(Error::Damaged("a value has no elements"))
}
