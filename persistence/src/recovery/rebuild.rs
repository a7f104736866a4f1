//! Rebuilds a corrupt log from the mutations that can safely be replayed. See FORMAT.md, "Recovering from
//! corruption".

use std::collections::BTreeSet;

use shared::limits::CORRECTED_RECORD_BYTES_MAX;
use shared::slot::Slot;

use super::salvage::record;
use crate::base::reader::CutOffsets;
use crate::disk;
use crate::error::Error;
use crate::header::{HEADER_BYTES, Header, HeaderKind};
use crate::layout::RangeDir;
use crate::manifest::{Manifest, write_durably};
use crate::record::{
    DEPENDENCY_SLOT, Items, RECORD_HEADER_BYTES, RecordHeader, correct_flipped_bit, offset_at, seal,
};
use crate::record_buffer::RecordBuffer;

/// A mutation that a repair discarded. If it was in a corrupt record, its bytes may be wrong.
pub(super) type LostMutation = (Slot, Vec<u8>);

/// Derives a mutation's slot from its bytes, if possible.
pub(super) type SlotOf = fn(&[u8]) -> Option<Slot>;

/// The state of a rebuild.
struct Rebuild<'r> {
    range: usize,
    cuts: &'r CutOffsets,
    slot_of: SlotOf,
    /// Slots that have lost a mutation. Their later mutations may depend on it, so they are discarded too.
    stopped: BTreeSet<Slot>,
    /// Size of the corrupt or missing data whose slots could not be determined, in bytes.
    unreadable_bytes: u64,
    kept: Vec<(Slot, Vec<u8>)>,
    discarded: &'r mut Vec<LostMutation>,
}

/// Writes the mutations that can be kept to a new log file with the given number, and updates `manifest`
/// without installing it. Returns a description of what was lost, if anything.
pub(super) fn rebuild_log(
    folder: &RangeDir,
    manifest: &mut Manifest,
    (number, cuts): (u64, &CutOffsets),
    slot_of: SlotOf,
    discarded: &mut Vec<LostMutation>,
) -> Result<Option<String>, Error> {
    let (range, before) = (folder.range, discarded.len());
    let mut log = Rebuild {
        range,
        cuts,
        slot_of,
        stopped: BTreeSet::new(),
        unreadable_bytes: 0,
        kept: Vec::new(),
        discarded,
    };
    let mut end = manifest.start;
    for path in manifest.logs.iter().map(|number| folder.log(*number)) {
        let Some(bytes) = disk::read_if_exists(&path)? else { continue };
        let header = Header::decode(HeaderKind::Log, &bytes).ok();
        // A file that belongs elsewhere, or overlaps the previous one, has no valid records at this offset.
        let header = header.filter(|header| usize::from(header.range) == range);
        let start = header.map_or(end, |header| header.start.max(end));
        log.skip_unreadable(end, start);
        end = log.read_file(&bytes, start);
    }
    log.skip_unreadable(end, manifest.reaches);

    // The base file must not cover the new positions. Nor may the new file continue the old ones: if a crash
    // interrupts the repair, the next attempt would then replay both.
    let start = manifest.start.max(cuts.highest());
    let start = start + u64::from(start == end);
    let (path, mut records, mut bytes) = (folder.log(number), RecordBuffer::new(start), Vec::new());
    for (slot, mutation) in log.kept {
        let pushed = records.push(slot.number(), |out| out.extend_from_slice(&mutation));
        pushed.map_err(|_| Error::damaged(&path, 0, "a mutation is too large"))?;
    }
    records.take(&mut bytes);
    seal(&mut bytes);
    let header = Header::log(range, number, start);
    write_durably(&path, &[&header.encode()[..], &bytes].concat())?;
    (manifest.start, manifest.logs, manifest.reaches) = (start, vec![number], records.end());

    let count = log.discarded.len() - before;
    let slots: Vec<String> = log.stopped.iter().map(Slot::to_string).collect();
    Ok(match log.unreadable_bytes {
        _ if slots.is_empty() => None,
        0 => Some(format!("{count} writes to slots {}", slots.join(", "))),
        bytes => Some(format!(
            "{bytes} unreadable bytes of their log, which could have changed any key in these slots, and \
             {count} other writes"
        )),
    })
}

impl Rebuild<'_> {
    /// Reads a log file whose first record has the offset `start`. Returns the offset of its end.
    fn read_file(&mut self, file: &[u8], start: u64) -> u64 {
        let mut at = HEADER_BYTES;
        while at < file.len() {
            let offset = offset_at(at as u64, start);
            if let Some(payload) = record(file, at, start) {
                self.read_payload(payload, offset, true);
                at += RECORD_HEADER_BYTES + payload.len();
                continue;
            }
            let next = (at + 1..file.len()).find(|next| record(file, *next, start).is_some());
            let mut corrupt = file[at..next.unwrap_or(file.len())].to_vec();
            at += corrupt.len();
            let is_restored = correct_flipped_bit(&mut corrupt)
                && corrupt.len() <= CORRECTED_RECORD_BYTES_MAX
                && corrupt.first_chunk().is_some_and(|raw| RecordHeader::decode(raw).offset == offset);
            match corrupt.get(RECORD_HEADER_BYTES..).filter(|payload| !payload.is_empty()) {
                Some(payload) => self.read_payload(payload, offset, is_restored),
                None => self.skip_unreadable(offset, offset_at(at as u64, start)),
            }
        }
        offset_at(at as u64, start)
    }

    /// Keeps or discards the mutations of the record at `offset`.
    fn read_payload(&mut self, payload: &[u8], offset: u64, is_intact: bool) {
        let (first, range) = (offset + RECORD_HEADER_BYTES as u64, self.range);
        let in_range = |number| Slot::new(number).filter(|slot| slot.range() == range);
        let mutations =
            Items::new(payload).filter(|item| !item.is_ok_and(|item| item.slot == DEPENDENCY_SLOT));
        for item in mutations {
            // Zeros would otherwise look like a series of empty mutations of slot 0.
            let item = item.ok().filter(|item| is_intact || !item.bytes.is_empty());
            let Some((slot, item)) = item.and_then(|item| Some((in_range(item.slot)?, item))) else {
                return self.skip_unreadable(offset, first + payload.len() as u64);
            };
            let is_needed =
                |slot: &Slot| slot.range() == range && !self.cuts.covers(*slot, first + item.at as u64);
            // Either the slot number or the key may be corrupt, so stop both slots.
            let derived = if is_intact { None } else { (self.slot_of)(item.bytes).filter(is_needed) };
            let Some(slot) = Some(slot).filter(is_needed).or(derived) else { continue };
            if is_intact && !self.stopped.contains(&slot) {
                self.kept.push((slot, item.bytes.to_vec()));
            } else {
                self.stopped.extend(derived.into_iter().chain([slot]));
                self.discarded.push((slot, item.bytes.to_vec()));
            }
        }
    }

    /// Stops every slot that could have lost a mutation between two offsets.
    fn skip_unreadable(&mut self, from: u64, to: u64) {
        if from < to {
            self.unreadable_bytes += to - from;
            let cuts = self.cuts;
            self.stopped.extend(Slot::in_range(self.range).filter(|slot| !cuts.covers(*slot, to - 1)));
        }
    }
}
