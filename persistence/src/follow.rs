//! Log followers: replicas that receive records as they are written.
//!
//! The writer appends each batch of records to a shared list, which exists only while there are followers. A
//! follower that lags by more than [`FOLLOWED_BYTES_MAX`] is dropped and must catch up from the log files.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use parking_lot::Mutex;
use shared::limits::FOLLOWED_BYTES_MAX;
use shared::slot::Slot;

use crate::error::Error;
use crate::generation::Generation;
use crate::history::Offsets;
use crate::record::parse_mutations;
use crate::state::Core;

/// A sequence of complete records that have already been written to one range's log file.
#[derive(Debug, PartialEq, Eq)]
pub struct RecordRun {
    /// The range, 0 to 15.
    pub range: usize,
    /// Offset of the first record.
    pub start: u64,
    /// The records.
    pub bytes: Box<[u8]>,
    generation: Generation,
}

impl RecordRun {
    /// Visits each mutation in order, passing its slot, its position in the range's log stream, and its
    /// bytes.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Unfit`] if the bytes do not consist of complete records.
    pub fn for_each_mutation(&self, mut each: impl FnMut(Slot, u64, &[u8])) -> Result<(), Error> {
        let items = parse_mutations(self.range, self.start, &self.bytes);
        let items = items.map_err(|what| Error::Unfit { range: self.range, what })?;
        items.into_iter().for_each(|(slot, position, bytes)| each(slot, position, bytes));
        Ok(())
    }
}

/// State shared by the writer and all followers.
#[derive(Debug)]
pub(crate) struct Followers {
    list: Mutex<RunQueue>,
}

#[derive(Debug, Default)]
struct RunQueue {
    /// Record batches that at least one follower has not consumed yet. Numbering starts at `first`.
    runs: VecDeque<Arc<RecordRun>>,
    first: u64,
    bytes: usize,
    /// The offset up to which each range's log stream has been written.
    ends: Offsets,
    /// The number of the next [`RecordRun`] that each follower will read.
    followers: BTreeMap<u64, u64>,
    next_follower: u64,
}

impl Followers {
    pub(crate) fn new(ends: Offsets) -> Followers {
        Followers { list: Mutex::new(RunQueue { ends, ..RunQueue::default() }) }
    }

    /// Publishes the records of a newly written generation, skipping ranges that have no new records.
    pub(crate) fn publish<'r>(&self, generation: Generation, runs: impl Iterator<Item = (usize, &'r [u8])>) {
        let mut list = self.list.lock();
        for (range, bytes) in runs {
            let start = list.ends[range];
            list.ends[range] = start + bytes.len() as u64;
            if !list.followers.is_empty() {
                list.bytes += bytes.len();
                list.runs.push_back(Arc::new(RecordRun { range, start, bytes: bytes.into(), generation }));
                list.drop_slow_followers();
            }
        }
    }

    /// Restarts a range's log stream at this offset. Drops all followers, since they cannot resume from the
    /// data they have already received.
    pub(crate) fn restart_range(&self, range: usize, start: u64) {
        let mut list = self.list.lock();
        list.ends[range] = start;
        list.followers.clear();
        list.trim();
    }

    /// Returns the offset up to which each range's log stream has been written.
    pub(crate) fn end_offsets(&self) -> Offsets {
        self.list.lock().ends
    }
}

impl RunQueue {
    fn drop_slow_followers(&mut self) {
        while self.bytes > FOLLOWED_BYTES_MAX
            && let Some(slowest) = self.followers.values().min().copied()
        {
            self.followers.retain(|_, next| *next > slowest);
            self.trim();
        }
    }

    /// Discards the record batches that all followers have consumed.
    fn trim(&mut self) {
        let end = self.first + self.runs.len() as u64;
        let needed = self.followers.values().min().copied().unwrap_or(end);
        for run in self.runs.drain(..(needed - self.first) as usize) {
            self.bytes -= run.bytes.len();
        }
        self.first = needed;
    }
}

/// New records for a follower.
#[derive(Debug)]
pub struct FollowerBatch {
    /// The records written since the previous batch, in log order.
    pub runs: Vec<Arc<RecordRun>>,
    /// The last generation fully covered by this and earlier batches.
    pub generation: Generation,
}

/// Receives the records that are written to the log after this follower is created.
#[derive(Debug)]
pub struct LogFollower {
    core: Arc<Core>,
    id: u64,
    starts: Offsets,
    announced: Generation,
}

impl LogFollower {
    pub(crate) fn new(core: &Arc<Core>) -> LogFollower {
        let mut list = core.followers.list.lock();
        let (id, next) = (list.next_follower, list.first + list.runs.len() as u64);
        list.next_follower += 1;
        list.followers.insert(id, next);
        LogFollower { core: Arc::clone(core), id, starts: list.ends, announced: Generation::NONE }
    }

    /// The follower's start offset in each range. Earlier data is in the files.
    pub fn start_offsets(&self) -> &Offsets {
        &self.starts
    }

    /// Returns any records written since the last call.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Behind`] if the follower has fallen too far behind, or [`Error::Poisoned`] if the
    /// store is poisoned.
    pub fn take(&mut self) -> Result<FollowerBatch, Error> {
        self.core.poison.check()?;
        // Read the generation before the list, so that the list is guaranteed to contain all of that
        // generation's records.
        let generation = self.core.written.reached();
        self.announced = generation;
        let mut list = self.core.followers.list.lock();
        let next = *list.followers.get(&self.id).ok_or(Error::Behind)?;
        let skip = (next - list.first) as usize;
        let runs: Vec<_> =
            list.runs.iter().skip(skip).take_while(|run| run.generation <= generation).cloned().collect();
        list.followers.insert(self.id, next + runs.len() as u64);
        list.trim();
        Ok(FollowerBatch { runs, generation })
    }

    /// Waits until new records are available for this follower.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Poisoned`] if the store is poisoned.
    pub async fn wait_for_runs(&self) -> Result<(), Error> {
        self.core.written.wait(Generation(self.announced.0 + 1), &self.core.poison).await
    }
}

impl Drop for LogFollower {
    fn drop(&mut self) {
        let mut list = self.core.followers.list.lock();
        list.followers.remove(&self.id);
        list.trim();
    }
}
