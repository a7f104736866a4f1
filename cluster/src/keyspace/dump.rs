//! Entries as bytes, for the log, base files and COPY. RESTORE takes them too.
//!
//! The first byte is the tag of the type (0 for a string, else [`Value::tag`]). The value follows: a string
//! as it is, another type as its module encodes it.

use shared::resp::write;

use super::entry::{Entry, NEVER};
use super::value::Value;

/// The tag of a string.
const STRING: u8 = 0;

/// Appends the value of an entry.
pub fn dump(entry: &Entry, out: &mut Vec<u8>) {
    match entry {
        Entry::Str(string) => {
            out.push(STRING);
            out.extend_from_slice(&string.value());
        }
        Entry::Object(object) => {
            out.push(object.value.tag());
            object.value.encode(out);
        }
    }
}

/// Creates an entry from a dump.
///
/// # Errors
///
/// The dump is empty, has an unknown type, or holds a damaged value. The text says which.
pub fn restore(key: &[u8], dumped: &[u8], deadline: u64, clock: u32) -> Result<Entry, String> {
    match dumped {
        [STRING, value @ ..] => Ok(Entry::string(key, value, deadline, clock)),
        [tag, value @ ..] => Ok(Entry::object(key, Value::decode(*tag, value)?, deadline, clock)),
        [] => Err("a dumped value is empty".into()),
    }
}

/// Appends the effect that restores an entry: `SET key value`, with `PXAT deadline` if it has one, or
/// `RESTORE key deadline dump REPLACE ABSTTL`, with deadline 0 for none.
pub fn write_restore(entry: &Entry, out: &mut Vec<u8>) {
    if let Entry::Str(string) = entry {
        let expires = entry.deadline() != NEVER;
        write::array(out, if expires { 5 } else { 3 });
        write::bulk(out, b"SET");
        write::bulk(out, string.key());
        write::bulk(out, &string.value());
        if expires {
            write::bulk(out, b"PXAT");
            write::bulk(out, entry.deadline().to_string().as_bytes());
        }
        return;
    }
    let mut dumped = Vec::new();
    dump(entry, &mut dumped);
    write_restore_of(entry.key(), entry.deadline(), dumped, out);
}

/// Appends the effect that restores a key from a dump. The deadline is [`NEVER`] for none.
pub fn write_restore_of(key: &[u8], deadline: u64, dumped: Vec<u8>, out: &mut Vec<u8>) {
    let deadline = if deadline == NEVER { 0 } else { deadline };
    write::array(out, 6);
    write::bulk(out, b"RESTORE");
    write::bulk(out, key);
    write::bulk(out, deadline.to_string().as_bytes());
    write::bulk(out, &with_checksum(dumped));
    write::bulk(out, b"REPLACE");
    write::bulk(out, b"ABSTTL");
}

/// Appends the CRC-16 of a dump to it, as RESTORE expects it.
pub fn with_checksum(mut dumped: Vec<u8>) -> Vec<u8> {
    dumped.extend_from_slice(&shared::slot::crc16(&dumped).to_le_bytes());
    dumped
}

/// Returns the dump without its checksum, or `None` if the checksum is wrong.
pub fn checked(dumped: &[u8]) -> Option<&[u8]> {
    let (dumped, sum) = dumped.split_last_chunk::<2>()?;
    (shared::slot::crc16(dumped) == u16::from_le_bytes(*sum)).then_some(dumped)
}
