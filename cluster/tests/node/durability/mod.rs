//! Crashes and disk faults.

mod broken_disk;
mod full_disk;
pub(crate) mod recovery;
mod multi_slot;
