//! Logs the rename of a large collection to another slot in constant time
//! (`docs/decisions/logged-effects.md`).
//!
//! Instead of the value, the log gets a *link*: [`RENAME_OUT`] in the old slot and [`RENAME_IN`] in the new
//! one. The new slot then depends on the old slot's log, which only recovery can handle. Anything else that
//! reads or compacts the log must first call [`Log::materialize_links`].

use persistence::Offsets;
use rustidocs_runtime::rng::random_u64;
use shared::limits::ITEM_BYTES_MAX;
use shared::slot::Slot;

use super::Log;
use super::replay::KeyspaceReplay;
use crate::command::CommandError;
use crate::command::pending_effects::PendingEffects;
use crate::keyspace::entry::KeyEntry;
use crate::keyspace::globals::Global;
use crate::keyspace::rename_links::{LINKED_BYTES_MIN, LinkSuspension};
use crate::keyspace::{Keyspace, PartitionLocks, Partitions, dump};

/// `RENAMEOUT key link`: removes a key, and keeps its value for the other half of the link.
pub(super) const RENAME_OUT: &str = "renameout";

/// `RENAMEIN key link`: sets a key to the value from the other half of the link.
pub(super) const RENAME_IN: &str = "renamein";

/// A complete effect that empties a slot, even while the slot is waiting for a link. Its keys follow.
pub(super) const RESET_SLOT: &[u8] = b"*1\r\n$9\r\nresetslot\r\n";

/// Maximum number of keys in the new slot. Adding up their sizes must be cheap.
const TARGET_KEYS_MAX: usize = 10_000;

/// Records a completed rename between two locked slots as a link. Returns false if the caller has to record
/// the value instead.
pub fn record_link(
    keyspace: &Keyspace,
    locks: &mut dyn Partitions,
    effects: &mut PendingEffects,
    (from, to): (&[u8], &[u8]),
) -> bool {
    let target = Slot::for_key(to);
    // A copy of a slot's keys would not replace the postponed records of users and functions.
    if target == Global::slot() {
        return false;
    }
    let partition = locks.partition(target.partition());
    let entry = partition.find(target, to).and_then(|position| partition.at(target, position));
    let bytes = entry.filter(|entry| entry.as_object().is_some()).map_or(0, KeyEntry::memory);

    // Materializing logs the whole slot, which must not cost much more than logging the value now.
    let table = partition.table(target);
    let is_worthwhile = bytes >= LINKED_BYTES_MIN
        && table.len() <= TARGET_KEYS_MAX
        && table.iter().map(KeyEntry::memory).sum::<usize>() <= 2 * bytes;
    if !is_worthwhile || !keyspace.rename_links.try_link(Slot::for_key(from), target, bytes) {
        return false;
    }

    let link = random_u64().to_string();
    for (record, key) in [(RENAME_OUT, from), (RENAME_IN, to)] {
        effects.encode(&[record.as_bytes(), key, link.as_bytes()]);
        effects.end_part(Slot::for_key(key));
    }
    true
}

impl Log {
    /// Completes the links that recovery has postponed. If a repair has removed the source of a link, the
    /// target slot also loses its writes from that point on.
    ///
    /// # Errors
    ///
    /// Fails if a record is invalid, or if a missing value may be in a range that has not been repaired yet.
    pub fn finish_replay(&self, replay: &KeyspaceReplay<'_>) -> Result<(), String> {
        let incomplete = replay.finish()?;
        let Some(slot) = incomplete.first() else { return Ok(()) };
        if self.is_damaged() {
            return Err(format!(
                "a key in slot {slot} was renamed from a damaged range: see `rustidocs-node repair --help`"
            ));
        }
        for slot in incomplete {
            tracing::error!(%slot, "a renamed value was lost in a repair, and so were the slot's later writes");
        }
        // Otherwise, the next recovery would stop at the same record.
        self.materialize_links(replay.keyspace).map(drop).map_err(|error| error.to_string())
    }

    /// Makes every slot recoverable from its own records, by logging the contents of the slots that depend on
    /// a link. No new links are logged until the result is dropped. No partition may be locked.
    ///
    /// # Errors
    ///
    /// Fails if the log rejects the write, or if a value is damaged or too large.
    pub fn materialize_links<'k>(&self, keyspace: &'k Keyspace) -> Result<LinkSuspension<'k>, CommandError> {
        let links = &keyspace.rename_links;
        let suspension = links.suspend();
        let mut linked_until = self.linked_until.lock();

        let targets = links.targets();
        if !targets.is_empty() {
            let mut partitions = Vec::from_iter(targets.iter().map(|slot| slot.partition()));
            partitions.sort_unstable();
            partitions.dedup();
            let mut locks = PartitionLocks::for_partitions(keyspace, &partitions);
            let effects = copy_slots(&mut locks, &targets)?;
            // One slot may have received its value from another, so a crash must keep all copies or none.
            self.append_atomic(effects.iter().map(|(slot, effect)| (*slot, effect.as_slice())))?;
            links.mark_all_materialized();
        }

        if links.take_has_new_links()
            && let Some(store) = self.store()
        {
            *linked_until = store.end_offsets();
        }
        Ok(suspension)
    }

    /// Returns the offsets from which the logs contain no links, as of the last [`Log::materialize_links`].
    pub fn linked_until(&self) -> Offsets {
        *self.linked_until.lock()
    }

    /// Returns true if the logs may contain links, as of the last [`Log::materialize_links`].
    pub fn has_links(&self) -> bool {
        self.linked_until().iter().any(|end| *end > 0)
    }
}

/// Returns the effects that replace these slots with their current contents.
fn copy_slots(locks: &mut PartitionLocks<'_>, slots: &[Slot]) -> Result<Vec<(Slot, Vec<u8>)>, CommandError> {
    let mut effects = Vec::new();
    for &slot in slots {
        effects.push((slot, RESET_SLOT.to_vec()));
        for entry in locks.partition(slot.partition()).table(slot).iter() {
            let mut effect = Vec::new();
            dump::write_restore(entry, &mut effect)?;
            // The store would reject this item, and all writes after it.
            if effect.len() > ITEM_BYTES_MAX {
                return Err(CommandError::from_static("ERR a renamed value is too large for the log"));
            }
            effects.push((slot, effect));
        }
    }
    Ok(effects)
}
