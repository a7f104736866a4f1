//! The document memory limit (`--memory`). Accounting is based on each document's [estimated memory
//! usage](rustidocs_document::update::weight).
//!
//! | share | use |
//! |---|---|
//! | three quarters | open documents, with an eighth reserved for small ones |
//! | one quarter | temporary copies for loading, saving and exporting |
//!
//! A single document can use at most a quarter of the limit, so any accepted document can be open and copied
//! at the same time while leaving memory for other documents.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, timeout};
use shared::limits::DOCUMENT_WEIGHT_BYTES_MAX;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::store::budgets::{OwnerUsage, Owners};
use crate::store::catalog::CatalogError;

/// Maximum memory size, in bytes, for which work runs inline. Up to this size, running inline is faster than
/// handing the work off to another thread.
pub const QUICK_BYTES_MAX: usize = 128 * 1024;

/// Granularity of memory reservations for temporary copies, in bytes. Smaller copies never wait for a
/// reservation.
const COPY_UNIT_BYTES: usize = 1024 * 1024;

/// A document counts as small if this many documents of the same size would fit in the budget for open
/// documents.
const LIGHT_DOCUMENTS: usize = 256;

/// Timeout for reserving memory for a copy.
const COPY_DEADLINE: Duration = Duration::from_secs(20);

/// A service's memory budget for documents.
#[derive(Debug)]
pub struct MemoryBudget {
    /// Each owner's share.
    pub owners: Owners,
    bound: usize,
    reserved: AtomicUsize,
    copies: Arc<Semaphore>,
}

/// Memory reserved for one open document. Released on drop.
#[derive(Debug)]
pub struct Reservation {
    memory: Arc<MemoryBudget>,
    owner: Option<Arc<OwnerUsage>>,
    bytes: usize,
}

impl MemoryBudget {
    /// Creates a budget with no reservations. `bound` is the limit in bytes.
    pub fn new(bound: usize) -> MemoryBudget {
        let copies = Arc::new(Semaphore::new(bound / 4 / COPY_UNIT_BYTES));
        MemoryBudget { owners: Owners::default(), bound, reserved: AtomicUsize::new(0), copies }
    }

    /// Returns the memory usage above which a document rejects edits, in bytes.
    pub fn document_limit(&self) -> usize {
        (self.bound / 4).min(DOCUMENT_WEIGHT_BYTES_MAX)
    }

    /// Returns the memory usage above which a document is not loaded, in bytes. A document can only be this
    /// large if it was written under a higher limit or without going through the service.
    pub fn load_limit(&self) -> usize {
        self.bound / 16 * 5
    }

    /// Returns the memory reserved for open documents, in bytes.
    pub fn reserved(&self) -> usize {
        self.reserved.load(Ordering::Relaxed)
    }

    /// Creates an empty reservation.
    pub fn reserve(self: &Arc<Self>) -> Reservation {
        self.reserve_for(None)
    }

    /// Creates an empty reservation that also counts toward the budget of a document's owner.
    pub fn reserve_for(self: &Arc<Self>, owner: Option<&str>) -> Reservation {
        Reservation { memory: self.clone(), owner: owner.map(|id| self.owners.get(id)), bytes: 0 }
    }

    /// Waits until there is enough memory to copy a document. The memory is released when the permit is
    /// dropped.
    ///
    /// # Errors
    ///
    /// Returns [`CatalogError::Busy`] on timeout.
    pub async fn reserve_copy(&self, weight: usize) -> Result<OwnedSemaphorePermit, CatalogError> {
        let units = u32::try_from(weight.min(self.bound / 4) / COPY_UNIT_BYTES).unwrap_or(u32::MAX);
        let permit = timeout(COPY_DEADLINE, self.copies.clone().acquire_many_owned(units)).await;
        permit.ok().and_then(Result::ok).ok_or(CatalogError::Busy)
    }

    /// Waits until there is enough memory to copy a document, then runs the work with [`run_or_offload`].
    ///
    /// # Errors
    ///
    /// Fails if the wait times out or the work panics.
    pub async fn with_copy_reservation<T: Send + 'static>(
        &self,
        weight: usize,
        make: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, CatalogError> {
        let permit = self.reserve_copy(weight).await?;
        run_or_offload(weight, move || {
            let _permit = permit;
            make()
        })
        .await
    }
}

/// Runs the work inline if the data is small, or on another thread otherwise.
///
/// # Errors
///
/// Returns [`CatalogError::Damaged`] if the work panicked on the other thread.
pub async fn run_or_offload<T: Send + 'static>(
    weight: usize,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, CatalogError> {
    if weight <= QUICK_BYTES_MAX {
        return Ok(work());
    }
    task::spawn_blocking(work).await.map_err(CatalogError::corrupt)
}

impl Reservation {
    /// Returns the budget that this reservation belongs to.
    pub fn memory(&self) -> &MemoryBudget {
        &self.memory
    }

    /// Returns the usage of the document's owner, if it has one.
    pub fn owner(&self) -> Option<&OwnerUsage> {
        self.owner.as_deref()
    }

    /// Returns the reserved bytes.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Updates the size and the owner's usage, and returns the old size.
    fn record(&mut self, bytes: usize) -> usize {
        if let Some(owner) = &self.owner {
            owner.memory.fetch_add(bytes.wrapping_sub(self.bytes), Ordering::Relaxed);
        }
        std::mem::replace(&mut self.bytes, bytes)
    }

    /// Resizes the reservation if the budget allows it. Returns true on success.
    pub fn try_resize(&mut self, bytes: usize) -> bool {
        let open_max = self.memory.bound / 4 * 3;
        let most = if bytes <= open_max / LIGHT_DOCUMENTS { open_max } else { open_max / 8 * 7 };
        let resized = |all: usize| Some(all - self.bytes + bytes).filter(|new| *new <= most.max(all));
        let has_room = self.memory.reserved.try_update(Ordering::Relaxed, Ordering::Relaxed, resized).is_ok();
        if has_room {
            self.record(bytes);
        }
        has_room
    }

    /// Resizes the reservation regardless of the budget. Use this to account for memory that is already in
    /// use.
    pub fn resize(&mut self, bytes: usize) {
        self.memory.reserved.fetch_add(bytes, Ordering::Relaxed);
        let old = self.record(bytes);
        self.memory.reserved.fetch_sub(old, Ordering::Relaxed);
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.resize(0);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn large_documents_cannot_use_memory_reserved_for_small_documents() {
        let memory = Arc::new(MemoryBudget::new(2 << 30));
        let [mut first, mut second, mut third] = [(); 3].map(|()| memory.reserve());
        assert!(first.try_resize(memory.document_limit()) && second.try_resize(memory.document_limit()));
        assert!(!third.try_resize(memory.document_limit()));
        while third.try_resize(third.bytes + (1 << 20)) {}
        assert!(memory.reserve().try_resize(1 << 20), "a small document should still fit");
        drop(first);
        assert!(third.try_resize(memory.document_limit()));
        assert_eq!(memory.reserved(), 2 * memory.document_limit());
    }

    #[tokio::test]
    async fn only_large_memory_reservations_block() {
        let memory = MemoryBudget::new(2 << 30);
        let first = memory.reserve_copy(memory.load_limit()).await.unwrap();
        let mut second = Box::pin(memory.reserve_copy(memory.document_limit() / 2));
        assert!((&mut second).now_or_never().is_none());
        assert!(memory.reserve_copy(COPY_UNIT_BYTES - 1).now_or_never().is_some());
        drop(first);
        assert!(second.await.is_ok());
    }
}
