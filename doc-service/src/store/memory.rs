//! The bound on the memory of documents (`--memory`). Documents count with their
//! [weight](rustidocs_document::update::weight), which is an estimate.
//!
//! | share | use |
//! |---|---|
//! | three quarters | the open documents. An eighth of it is kept for light ones |
//! | one quarter | copies that loading, saving and exporting make for a moment |
//!
//! One document weighs a quarter at most. So every document that was accepted can be open and copied at the
//! same time, and others still have room.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, timeout};
use shared::limits::DOCUMENT_WEIGHT_BYTES_MAX;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::store::catalog::CatalogError;

/// Weight up to which work on a document takes less time than waking another thread, bytes.
const QUICK_BYTES_MAX: usize = 128 * 1024;

/// Unit in which copies are counted, bytes. A lighter copy never waits.
const COPY_UNIT_BYTES: usize = 1024 * 1024;

/// A document is light if this many of it fit into the share of the open documents.
const LIGHT_DOCUMENTS: usize = 256;

/// Time limit for the wait until there is room for a copy.
const COPY_DEADLINE: Duration = Duration::from_secs(20);

/// The memory of all documents of a service.
#[derive(Debug)]
pub struct Memory {
    bound: usize,
    reserved: AtomicUsize,
    copies: Arc<Semaphore>,
}

/// The memory of one open document. It is given back when this is dropped.
#[derive(Debug)]
pub struct Reservation {
    memory: Arc<Memory>,
    bytes: usize,
}

impl Memory {
    /// Makes the memory of a service without open documents. `bound` is in bytes.
    pub fn new(bound: usize) -> Memory {
        let copies = Arc::new(Semaphore::new(bound / 4 / COPY_UNIT_BYTES));
        Memory { bound, reserved: AtomicUsize::new(0), copies }
    }

    /// Returns the weight beyond which a document takes no edits, bytes.
    pub fn document_max(&self) -> usize {
        (self.bound / 4).min(DOCUMENT_WEIGHT_BYTES_MAX)
    }

    /// Returns the weight beyond which a document is not loaded, bytes. It was written with a higher bound,
    /// or past the service.
    pub fn load_max(&self) -> usize {
        self.bound / 16 * 5
    }

    /// Returns the memory that is reserved for open documents, bytes.
    pub fn reserved(&self) -> usize {
        self.reserved.load(Ordering::Relaxed)
    }

    /// Makes an empty reservation.
    pub fn reserve(self: &Arc<Self>) -> Reservation {
        Reservation { memory: self.clone(), bytes: 0 }
    }

    /// Waits until there is room for a copy of a document. The room is free again when the permit is dropped.
    ///
    /// # Errors
    ///
    /// [`CatalogError::Busy`] if there is no room in time.
    pub async fn copy(&self, weight: usize) -> Result<OwnedSemaphorePermit, CatalogError> {
        let units = u32::try_from(weight.min(self.bound / 4) / COPY_UNIT_BYTES).unwrap_or(u32::MAX);
        let permit = timeout(COPY_DEADLINE, self.copies.clone().acquire_many_owned(units)).await;
        permit.ok().and_then(Result::ok).ok_or(CatalogError::Busy)
    }

    /// Runs [`work`] that makes a copy of a document, when there is room for it.
    ///
    /// # Errors
    ///
    /// There is no room in time, or the work panicked.
    pub async fn with_copy<T: Send + 'static>(
        &self,
        weight: usize,
        make: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, CatalogError> {
        let permit = self.copy(weight).await?;
        work(weight, move || {
            let _permit = permit;
            make()
        })
        .await
    }
}

/// Runs work on data of this weight: at once if it is light, or else on another thread.
///
/// # Errors
///
/// [`CatalogError::Damaged`] if the work panicked on the other thread.
pub async fn work<T: Send + 'static>(
    weight: usize,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, CatalogError> {
    if weight <= QUICK_BYTES_MAX {
        return Ok(work());
    }
    task::spawn_blocking(work).await.map_err(|panicked| CatalogError::Damaged(panicked.to_string()))
}

impl Reservation {
    /// Returns the memory that this is a part of.
    pub fn memory(&self) -> &Memory {
        &self.memory
    }

    /// Changes the size if there is room, and returns true in this case.
    pub fn try_resize(&mut self, bytes: usize) -> bool {
        let open_max = self.memory.bound / 4 * 3;
        let most = if bytes <= open_max / LIGHT_DOCUMENTS { open_max } else { open_max / 8 * 7 };
        let resized = |all: usize| Some(all - self.bytes + bytes).filter(|new| *new <= most.max(all));
        let has_room =
            self.memory.reserved.fetch_update(Ordering::Relaxed, Ordering::Relaxed, resized).is_ok();
        if has_room {
            self.bytes = bytes;
        }
        has_room
    }

    /// Changes the size to what is in use anyway.
    pub fn resize(&mut self, bytes: usize) {
        self.memory.reserved.fetch_add(bytes, Ordering::Relaxed);
        self.memory.reserved.fetch_sub(std::mem::replace(&mut self.bytes, bytes), Ordering::Relaxed);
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
    fn heavy_documents_leave_room_for_light_ones() {
        let memory = Arc::new(Memory::new(2 << 30));
        let [mut first, mut second, mut third] = [(); 3].map(|()| memory.reserve());
        assert!(first.try_resize(memory.document_max()) && second.try_resize(memory.document_max()));
        assert!(!third.try_resize(memory.document_max()));
        while third.try_resize(third.bytes + (1 << 20)) {}
        assert!(memory.reserve().try_resize(1 << 20), "a light document");
        drop(first);
        assert!(third.try_resize(memory.document_max()));
        assert_eq!(memory.reserved(), 2 * memory.document_max());
    }

    #[tokio::test]
    async fn heavy_copies_take_turns_and_light_ones_never_wait() {
        let memory = Memory::new(2 << 30);
        let first = memory.copy(memory.load_max()).await.unwrap();
        let mut second = Box::pin(memory.copy(memory.document_max() / 2));
        assert!((&mut second).now_or_never().is_none());
        assert!(memory.copy(COPY_UNIT_BYTES - 1).now_or_never().is_some());
        drop(first);
        assert!(second.await.is_ok());
    }
}
