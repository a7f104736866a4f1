//! Handling of corrupt log files. The node keeps serving intact slot ranges, and rejects any request that
//! would treat a damaged range as empty.

use std::path::PathBuf;

use persistence::{RepairMode, RepairReport, format_slot_range};
use shared::slot::Slot;

use super::Log;
use crate::command::keys::reads_by_pattern;
use crate::command::{Args, CommandError, CommandSpec, flag};
use crate::config::Config;

/// Commands that would copy a slot range to a file or another node, or overwrite it.
const COPYING: [&str; 7] = ["save", "bgsave", "replsync", "sync", "slotsync", "replicaof", "slaveof"];

/// `CLUSTER` subcommands that read or move a slot's keys.
const OF_SLOTS: [&str; 6] =
    ["countkeysinslot", "getkeysinslot", "migrateslots", "replicate", "reset", "setslot"];

/// Returns the node's log directory.
pub fn log_dir(config: &Config) -> PathBuf {
    config.dir.join(&config.appenddirname)
}

/// Performs automatic repairs. If another node has all saved data (`has_copy`), damaged slot ranges will be
/// resynced from that node. Otherwise, this function leaves them untouched and returns them.
///
/// # Errors
///
/// Fails if the journal is damaged and no other node has the data, or if an I/O error occurs.
pub fn auto_repair(config: &Config, has_copy: bool) -> Result<Vec<usize>, persistence::Error> {
    let remedy = if has_copy { RepairMode::Receive } else { RepairMode::Lossless };
    let RepairReport { notes, left, .. } = persistence::repair(&log_dir(config), remedy)?;
    notes.iter().for_each(|note| tracing::warn!("{note}"));
    for damage in &left {
        tracing::error!("{damage}. These slots are not served: see `rustidocs-node repair --help`");
    }
    Ok(left.iter().filter_map(|damage| damage.range).collect())
}

impl Log {
    /// Returns true if any slot range is unavailable because of corruption.
    #[inline]
    pub fn is_damaged(&self) -> bool {
        !self.damaged.is_empty()
    }

    /// Returns the unavailable slots, such as `0-1023,4096-5119`.
    pub fn damaged_slots(&self) -> String {
        self.damaged.iter().map(|range| format_slot_range(*range)).collect::<Vec<_>>().join(",")
    }

    /// Rejects requests that access a damaged slot range.
    ///
    /// # Errors
    ///
    /// Returns a `DAMAGED` error that lists the affected slots.
    #[cold]
    pub fn check_damage(&self, spec: &CommandSpec, args: &Args<'_>) -> Result<(), CommandError> {
        let (mut has_keys, mut needs) = (false, false);
        spec.keys.for_each_key(args, &mut |index| {
            has_keys = true;
            needs |= self.damaged.contains(&Slot::for_key(args.at(index)).range());
        });
        let needs = needs && !spec.has(flag::CHANNEL_KEYS)
            || !has_keys && spec.flags & (flag::WHOLE | flag::WALKS | flag::SURVEYS) != 0
            || reads_by_pattern(spec, args)
            || COPYING.contains(&spec.name)
            || spec.name == "cluster" && OF_SLOTS.iter().any(|name| args.is_keyword(1, name));
        if needs { Err(self.damaged_error()) } else { Ok(()) }
    }

    /// Rejects log writes for a slot in a damaged range.
    ///
    /// # Errors
    ///
    /// Returns a `DAMAGED` error that lists the affected slots.
    pub fn check_slot(&self, slot: Slot) -> Result<(), CommandError> {
        if self.damaged.contains(&slot.range()) { Err(self.damaged_error()) } else { Ok(()) }
    }

    fn damaged_error(&self) -> CommandError {
        CommandError::owned(format!("DAMAGED The files for slots {} need repair", self.damaged_slots()))
    }
}
