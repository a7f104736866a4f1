//! Replays the files of a store that is in use.

use std::sync::atomic::Ordering;

use shared::limits::RANGES;

use super::Replay;
use crate::base::reader::{CutOffsets, restore};
use crate::error::Error;
use crate::generation::Generation;
use crate::history::Offsets;
use crate::log::reader::{LogItem, walk};
use crate::store::Store;

/// A point in a store's history. It never divides a multi-slot write.
#[derive(Debug)]
pub struct Checkpoint {
    ends: Offsets,
    /// Each log stream's restart count. Offsets from before a restart are meaningless.
    restarts: [u64; RANGES],
    generation: Generation,
}

impl Store {
    /// Returns the current point in the store's history.
    pub fn checkpoint(&self) -> Checkpoint {
        let core = self.core();
        let _all_ranges = core.all_ranges.lock();
        let restarts = std::array::from_fn(|range| core.ranges[range].restarts.load(Ordering::Acquire));
        Checkpoint { restarts, ends: self.end_offsets(), generation: self.generation() }
    }

    /// Replays a range as it was at a checkpoint, while writes continue. Blocks on disk I/O.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Unfit`] or a file error if the range has been rewritten or replaced since the
    /// checkpoint. Also fails if the store is poisoned, a file is damaged, or `replay` fails.
    pub fn replay_range(&self, range: usize, until: &Checkpoint, replay: &impl Replay) -> Result<(), Error> {
        let core = self.core();
        let state = core.ranges.get(range).ok_or(Error::NoSuchRange { range })?;
        self.wait_written_blocking(until.generation)?;
        self.flush_journaled(range)?;

        let folder = core.layout.range(range);
        let manifest = state.manifest.lock().clone();
        let cuts = match manifest.base {
            None => CutOffsets::none(),
            Some((number, length)) => {
                restore(&folder, number, length, |slot, entry| replay.base_entry(slot, entry))?
            }
        };
        let end = until.ends[range];
        let walked = walk(&folder, &manifest, |logged| match logged {
            LogItem::Effect { slot, position, bytes } if position < end && !cuts.covers(slot, position) => {
                replay.effect(slot, bytes)
            }
            _ => Ok(()),
        })?;

        let was_replaced =
            manifest.receiving || state.restarts.load(Ordering::Acquire) != until.restarts[range];
        if was_replaced || cuts.highest() > end || walked.end < end {
            return Err(Error::Unfit { range, what: "the files no longer contain the checkpoint" });
        }
        Ok(())
    }
}
