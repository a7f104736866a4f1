//! The memory and storage that each member's documents use (`docs/decisions/budgets.md`).

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use parking_lot::Mutex;
use rustidocs_document::users::member::Budget;

/// Documents that need at most this much memory, in bytes, can always be opened and edited.
const SMALL_BYTES_MAX: usize = 1 << 20;

/// The usage of all document owners, by member id.
#[derive(Debug, Default)]
pub struct Owners(Mutex<HashMap<String, Arc<OwnerUsage>>>);

/// One owner's budget and usage, in bytes.
#[derive(Debug, Default)]
pub struct OwnerUsage {
    /// The most recently read budget.
    pub budget: Mutex<Budget>,
    /// Memory for open documents.
    pub memory: AtomicUsize,
    /// The most recently counted size of all documents, their histories and the trash.
    pub stored: AtomicU64,
    incoming: AtomicU64,
}

/// Storage for content that is being written, released on drop.
#[derive(Debug)]
pub struct StorageReservation(Arc<OwnerUsage>, u64);

impl Owners {
    /// Returns an owner's usage.
    pub fn get(&self, owner: &str) -> Arc<OwnerUsage> {
        self.0.lock().entry(owner.to_owned()).or_default().clone()
    }
}

impl OwnerUsage {
    /// Returns true if a document that needs this much memory can be opened. One that exceeds the budget by
    /// itself must remain readable.
    pub fn can_open(&self, weight: usize) -> bool {
        weight <= SMALL_BYTES_MAX || self.memory.load(Ordering::Relaxed) < mib(self.budget.lock().memory_mib)
    }

    /// Returns the resource that is used up if a document's memory grows from `old` to `new` bytes.
    pub fn exceeded_by(&self, old: usize, new: usize) -> Option<&'static str> {
        let memory = self.memory.load(Ordering::Relaxed).saturating_sub(old) + new;
        if new > SMALL_BYTES_MAX && memory > mib(self.budget.lock().memory_mib) {
            Some("memory")
        } else {
            (self.stored.load(Ordering::Relaxed) > mib(self.budget.lock().storage_mib) as u64)
                .then_some("storage")
        }
    }

    /// Returns true if the stored and the reserved bytes together exceed the budget.
    pub fn is_storage_exceeded(&self) -> bool {
        let used = self.stored.load(Ordering::Relaxed).saturating_add(self.incoming.load(Ordering::Relaxed));
        used > mib(self.budget.lock().storage_mib) as u64
    }

    /// Reserves storage, regardless of the budget.
    pub fn reserve_storage(self: &Arc<Self>, bytes: u64) -> StorageReservation {
        self.incoming.fetch_add(bytes, Ordering::Relaxed);
        StorageReservation(self.clone(), bytes)
    }
}

impl Drop for StorageReservation {
    fn drop(&mut self) {
        self.0.incoming.fetch_sub(self.1, Ordering::Relaxed);
    }
}

/// Converts MiB to bytes.
pub fn mib(count: u32) -> usize {
    (count as usize).saturating_mul(1 << 20)
}
