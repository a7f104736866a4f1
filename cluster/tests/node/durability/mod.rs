//! Crashes and disk faults.

mod broken_disk;
mod full_disk;
mod multi_slot;
pub(crate) mod recovery;
mod renames;
mod snapshots;
