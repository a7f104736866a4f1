//! A node with damaged files serves its other ranges, and refuses all that would take a damaged one for
//! empty.

use std::path::PathBuf;

use persistence::{Remedy, Repaired, slots_of};
use shared::slot::Slot;

use super::Log;
use crate::command::keys::reads_by_pattern;
use crate::command::{Args, CommandError, CommandSpec, flag};
use crate::config::Config;

/// Commands that would copy a range to another node, or replace it.
const COPYING: [&str; 5] = ["replsync", "sync", "slotsync", "replicaof", "slaveof"];

/// Subcommands of `CLUSTER` that read or move the keys of slots.
const OF_SLOTS: [&str; 6] =
    ["countkeysinslot", "getkeysinslot", "migrateslots", "replicate", "reset", "setslot"];

/// Returns the folder of a node's log.
pub fn folder(config: &Config) -> PathBuf {
    config.dir.join(&config.appenddirname)
}

/// Mends what needs no person. If another node `has_copy` of all that is saved, the damaged ranges will come
/// from there. Otherwise they stay as they are, and are returned.
///
/// # Errors
///
/// The journal is damaged and there is no copy, or a file cannot be read or written.
pub fn mend(config: &Config, has_copy: bool) -> Result<Vec<usize>, persistence::Error> {
    let remedy = if has_copy { Remedy::Receive } else { Remedy::Lossless };
    let Repaired { notes, left } = persistence::repair(&folder(config), remedy)?;
    notes.iter().for_each(|note| tracing::warn!("{note}"));
    for damage in &left {
        tracing::error!("{damage}. These slots are not served: see `rustidocs-node repair --help`");
    }
    Ok(left.iter().filter_map(|damage| damage.range).collect())
}

impl Log {
    /// Returns true if a range is not served.
    #[inline]
    pub fn is_damaged(&self) -> bool {
        !self.damaged.is_empty()
    }

    /// Returns the slots that are not served, such as `0-1023,4096-5119`.
    pub fn damaged_slots(&self) -> String {
        self.damaged.iter().map(|range| slots_of(*range)).collect::<Vec<_>>().join(",")
    }

    /// Refuses a request that needs a damaged range.
    ///
    /// # Errors
    ///
    /// `DAMAGED`, with the slots.
    #[cold]
    pub fn check_damage(&self, spec: &CommandSpec, args: &Args<'_>) -> Result<(), CommandError> {
        let (mut has_keys, mut needs) = (false, false);
        spec.keys.each(args, &mut |index| {
            has_keys = true;
            needs |= self.damaged.contains(&Slot::of_key(args.at(index)).range());
        });
        let needs = needs && !spec.has(flag::CHANNEL_KEYS)
            || !has_keys && spec.flags & (flag::WHOLE | flag::WALKS | flag::SURVEYS) != 0
            || reads_by_pattern(spec, args)
            || COPYING.contains(&spec.name)
            || spec.name == "cluster" && OF_SLOTS.iter().any(|name| args.is(1, name));
        if needs { Err(self.needs_repair()) } else { Ok(()) }
    }

    /// Refuses a write to the log of a slot whose range is damaged.
    ///
    /// # Errors
    ///
    /// `DAMAGED`, with the slots.
    pub fn check_slot(&self, slot: Slot) -> Result<(), CommandError> {
        if self.damaged.contains(&slot.range()) { Err(self.needs_repair()) } else { Ok(()) }
    }

    fn needs_repair(&self) -> CommandError {
        CommandError::owned(format!("DAMAGED The files of the slots {} need a repair", self.damaged_slots()))
    }
}
