//! Wire encoding of a slot's entries. Each is in base file format with a four-byte little-endian length
//! prefix.

use std::io;

use persistence::Store;
use rustidocs_runtime::task;
use shared::slot::Slot;

use crate::keyspace::Keyspace;
use crate::keyspace::entry::KeyEntry;
use crate::log::replay::write_base_entry;

/// Returns a slot's entries and the log offset that they correspond to. If `for_replica` is true, also
/// includes the global values stored with the slot.
pub(crate) async fn dump_slot(
    keyspace: &Keyspace,
    store: &Store,
    slot: Slot,
    for_replica: bool,
) -> io::Result<(u64, Vec<u8>)> {
    let (mut entries, mut cold) = (Vec::new(), Vec::new());
    let cut = {
        let partition = keyspace.lock(slot.partition());
        let _globals = keyspace.globals.lock_for_slot(slot);
        if for_replica && let Some(globals) = keyspace.globals.entry(slot) {
            entries.extend_from_slice(&(globals.len() as u32).to_le_bytes());
            entries.extend_from_slice(&globals);
        }
        entries = partition.table(slot).iter_in_memory(&mut cold).try_fold(entries, append)?;
        store.cutoff_offset(slot)
    };
    if !cold.is_empty() {
        entries = task::spawn_blocking(move || cold.iter().try_fold(entries, append)).await??;
    }
    Ok((cut, entries))
}

fn append(mut entries: Vec<u8>, entry: &KeyEntry) -> io::Result<Vec<u8>> {
    let at = entries.len();
    entries.extend_from_slice(&[0; 4]);
    write_base_entry(entry, &mut entries).map_err(io::Error::other)?;
    let len = (entries.len() - at - 4) as u32;
    entries[at..at + 4].copy_from_slice(&len.to_le_bytes());
    Ok(entries)
}

/// Splits entries into one or more chunks with a target size of `about` bytes. This is needed because frames
/// have a size limit and the receiver buffers each frame in full.
pub(crate) fn chunks(entries: &[u8], about: usize) -> impl Iterator<Item = &[u8]> {
    let mut rest = Some(entries);
    std::iter::from_fn(move || {
        let entries = rest?;
        let mut end = 0;
        while end < entries.len() && (end == 0 || end < about) {
            let len = entries[end..].first_chunk().map_or(0, |len| u32::from_le_bytes(*len)) as usize;
            end += 4 + len;
        }
        let (piece, behind) = entries.split_at(end);
        rest = (!behind.is_empty()).then_some(behind);
        Some(piece)
    })
}

/// Iterates over entries, yielding an error if one is truncated.
pub(crate) fn parse_entries(mut entries: &[u8]) -> impl Iterator<Item = Result<&[u8], TruncatedEntry>> {
    std::iter::from_fn(move || {
        let rest = Some(std::mem::take(&mut entries)).filter(|rest| !rest.is_empty())?;
        let split = rest
            .split_first_chunk()
            .and_then(|(len, rest)| rest.split_at_checked(u32::from_le_bytes(*len) as usize));
        let Some((entry, behind)) = split else { return Some(Err(TruncatedEntry)) };
        entries = behind;
        Some(Ok(entry))
    })
}

/// An entry is truncated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TruncatedEntry;

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(bytes: &[u8]) -> Vec<u8> {
        [&(bytes.len() as u32).to_le_bytes()[..], bytes].concat()
    }

    #[test]
    fn chunks_split_at_entry_boundaries_and_round_trip() {
        let all = [entry(b"one"), entry(b""), entry(b"three")].concat();
        let cut: Vec<&[u8]> = chunks(&all, 7).collect();
        assert_eq!(cut, [&all[..7], &all[7..]]);
        assert_eq!(chunks(b"", 7).collect::<Vec<_>>(), [b""]);
        let read: Vec<_> = parse_entries(&all).map(Result::unwrap).collect();
        assert_eq!(read, [&b"one"[..], b"", b"three"]);
        let cut_short: Vec<_> = parse_entries(&all[..9]).collect();
        assert_eq!(cut_short, [Ok(&b"one"[..]), Err(TruncatedEntry)]);
    }
}
