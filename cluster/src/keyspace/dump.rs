//! Entry serialization for the log, base files and COPY. Also accepted by RESTORE.
//!
//! The first byte is the type tag (0 for a string, otherwise [`Value::tag`]). The value follows: raw bytes
//! for a string, or the type's own encoding.

use crc::{CRC_16_XMODEM, Crc, Table};
use shared::resp::write;

use super::cold::Unreadable;
use super::entry::{KeyEntry, NEVER, ValueRef};
use super::value::{Collection, Hash, HashRef, Value};

/// Type tag for strings.
const STRING: u8 = 0;

/// The same checksum as [`shared::slot::crc16`], but computed 16 bytes at a time, because dumps can be large.
static CRC: Crc<u16, Table<16>> = Crc::<u16, Table<16>>::new(&CRC_16_XMODEM);

/// Serializes an entry's value and appends it to the output buffer.
pub(crate) fn dump(entry: &KeyEntry, out: &mut Vec<u8>) -> Result<(), Unreadable> {
    match entry.value() {
        ValueRef::Str(string) => {
            out.push(STRING);
            out.extend_from_slice(&string.value());
        }
        ValueRef::PackedHash(hash) => {
            out.push(Hash::TAG);
            HashRef::Packed(hash).encode(out);
        }
        ValueRef::Object(value) => {
            out.push(value.tag());
            value.encode(out)?;
        }
    }
    Ok(())
}

/// Creates an entry from a dump.
///
/// # Errors
///
/// Fails if the dump is empty, has an unknown type, or is corrupt. The error message explains the cause.
pub fn restore(key: &[u8], dumped: &[u8], deadline: u64, clock: u32) -> Result<KeyEntry, String> {
    match dumped {
        [STRING, value @ ..] => Ok(KeyEntry::string(key, value, deadline, clock)),
        [tag, value @ ..] => Ok(KeyEntry::object(key, Value::decode(*tag, value)?, deadline, clock)),
        [] => Err("the serialized value is empty".into()),
    }
}

/// Appends the command that restores an entry. This is either `SET key value`, plus `PXAT deadline` if the
/// key has an expiry, or `RESTORE key deadline dump REPLACE ABSTTL`, where a deadline of 0 means no expiry.
pub(crate) fn write_restore(entry: &KeyEntry, out: &mut Vec<u8>) -> Result<(), Unreadable> {
    if let Some(string) = entry.as_string_entry() {
        let (key, value) = (string.key(), &*string.value());
        match entry.expiry() {
            NEVER => write::request_fast(out, &[b"SET", key, value]),
            at => write::request_fast(out, &[b"SET", key, value, b"PXAT", at.to_string().as_bytes()]),
        }
        return Ok(());
    }
    let mut dumped = Vec::new();
    dump(entry, &mut dumped)?;
    write_restore_from_dump(entry.key(), entry.expiry(), dumped, out);
    Ok(())
}

/// Appends the command that restores a key from a dump. Pass [`NEVER`] for no expiry.
pub fn write_restore_from_dump(key: &[u8], deadline: u64, dumped: Vec<u8>, out: &mut Vec<u8>) {
    let deadline = if deadline == NEVER { 0 } else { deadline };
    let (deadline, dumped) = (deadline.to_string(), with_checksum(dumped));
    write::request_fast(out, &[b"RESTORE", key, deadline.as_bytes(), &dumped, b"REPLACE", b"ABSTTL"]);
}

/// Appends a CRC-16 checksum to a dump, as required by RESTORE.
pub fn with_checksum(mut dumped: Vec<u8>) -> Vec<u8> {
    dumped.extend_from_slice(&CRC.checksum(&dumped).to_le_bytes());
    dumped
}

/// Returns the dump without its checksum, or `None` if the checksum is wrong.
pub fn verify_checksum(dumped: &[u8]) -> Option<&[u8]> {
    let (dumped, sum) = dumped.split_last_chunk::<2>()?;
    (CRC.checksum(dumped) == u16::from_le_bytes(*sum)).then_some(dumped)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn checksum_matches_existing_logs(dumped: Vec<u8>) {
            let expected = [&dumped[..], &shared::slot::crc16(&dumped).to_le_bytes()].concat();
            prop_assert_eq!(verify_checksum(&expected), Some(&dumped[..]));
            prop_assert_eq!(with_checksum(dumped), expected);
        }
    }
}
