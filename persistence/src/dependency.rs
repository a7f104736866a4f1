//! Dependencies between range logs, which make multi-slot writes atomic. See FORMAT.md, "Writes over several
//! slots".

use shared::limits::RANGES;

use crate::history::Offsets;
use crate::record::{DEPENDENCY_SLOT, Items, RECORD_HEADER_BYTES, RecordHeader};

/// Size of an encoded dependency in bytes.
pub(crate) const DEPENDENCY_BYTES: usize = 17;

/// A precondition for a record to be valid: the log of the given range must extend at least to the given
/// offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Dependency {
    /// The sum of all log end offsets after the record's generation is written. It is used to order
    /// generations across ranges.
    pub(crate) order: u64,
    pub(crate) range: usize,
    pub(crate) end: u64,
}

impl Dependency {
    fn encode(self) -> [u8; DEPENDENCY_BYTES] {
        let mut bytes = [0; DEPENDENCY_BYTES];
        bytes[..8].copy_from_slice(&self.order.to_le_bytes());
        bytes[8..16].copy_from_slice(&self.end.to_le_bytes());
        bytes[16] = self.range as u8;
        bytes
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Dependency> {
        let (order, rest) = bytes.split_first_chunk()?;
        let (end, &[range]) = rest.split_first_chunk()? else { return None };
        let (order, end, range) = (u64::from_le_bytes(*order), u64::from_le_bytes(*end), usize::from(range));
        (range < RANGES).then_some(Dependency { order, range, end })
    }

    /// Returns the dependencies in a sequence of records, without verifying CRCs.
    pub(crate) fn from_records(mut records: &[u8]) -> impl Iterator<Item = Dependency> {
        let payloads = std::iter::from_fn(move || {
            let (header, rest) = records.split_first_chunk::<RECORD_HEADER_BYTES>()?;
            let (payload, next) = rest.split_at_checked(RecordHeader::decode(header).length as usize)?;
            records = next;
            Some(payload)
        });
        let items = payloads.flat_map(Items::new).flatten();
        items.filter(|item| item.slot == DEPENDENCY_SLOT).filter_map(|item| Dependency::decode(item.bytes))
    }
}

/// Fills in the dependencies of one generation. `places` holds their positions in `records`, and `ends` holds
/// each log's end offset after the generation. The dependencies form a ring, so each log transitively depends
/// on all the others.
pub(crate) fn fill_dependencies(records: &mut [Vec<u8>], places: &[Option<usize>; RANGES], ends: &Offsets) {
    let order = ends.iter().sum();
    let ring = places.iter().enumerate().filter_map(|(range, place)| Some((range, (*place)?)));
    for ((range, place), (next, _)) in ring.clone().zip(ring.cycle().skip(1)) {
        let dependency = Dependency { order, range: next, end: ends[next] };
        records[range][place..][..DEPENDENCY_BYTES].copy_from_slice(&dependency.encode());
    }
}

/// Offsets that the logs must reach for a set of records to be valid.
#[derive(Debug, Default)]
pub struct RequiredOffsets(Offsets);

impl RequiredOffsets {
    /// Adds the dependencies of these records. Returns true if there was at least one dependency.
    pub fn add(&mut self, records: &[u8]) -> bool {
        let mut any = false;
        for Dependency { range, end, .. } in Dependency::from_records(records) {
            self.0[range] = self.0[range].max(end);
            any = true;
        }
        any
    }

    /// Returns true if a log with this end offset satisfies the requirement.
    pub fn is_met(&self, range: usize, end: u64) -> bool {
        end >= self.0[range]
    }
}

/// Returns the highest end offsets at which the logs contain no incomplete writes. The result never exceeds
/// `ends`. The input lists each range's dependencies in order, along with their record offsets.
pub(crate) fn consistent_end_offsets(mut ends: Offsets, dependencies: &[&[(u64, Dependency)]]) -> Offsets {
    loop {
        let broken = dependencies.iter().enumerate().find_map(|(range, list)| {
            let kept = list.iter().take_while(|(record, _)| *record < ends[range]);
            let mut unmet = kept.filter(|(_, dependency)| dependency.end > ends[dependency.range]);
            unmet.next().map(|(record, _)| (range, *record))
        });
        match broken {
            Some((range, record)) => ends[range] = record,
            None => return ends,
        }
    }
}
