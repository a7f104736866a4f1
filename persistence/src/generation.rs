//! Tracks write and sync progress by generation, and lets callers wait for a generation.

use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::{Condvar, Mutex};
use tokio::sync::watch;

use crate::error::Error;
use crate::poison::Poison;

/// A batch of mutations that are written together. Every append returns the generation that will contain its
/// mutation. Generations increase monotonically.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Generation(pub(crate) u64);

impl Generation {
    /// The generation before any append. Waiting for it returns immediately.
    pub const NONE: Generation = Generation(0);

    /// Returns the generation number. Other processes can use it as an id for the lifetime of this process.
    pub fn number(self) -> u64 {
        self.0
    }
}

/// Result of an append.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AppendOutcome {
    /// The generation that contains the mutation. Wait for this generation to ensure that the mutation is
    /// written or durable.
    pub generation: Generation,
    /// True if the range has more than [`RANGE_PENDING_BYTES_MAX`](shared::limits::RANGE_PENDING_BYTES_MAX)
    /// bytes pending. If so, delay the reply and the client's next commands until the generation is written.
    pub backpressure: bool,
}

/// Tracks the latest generation to reach a given stage (written or durable), along with the callers waiting
/// on that stage.
#[derive(Debug, Default)]
pub(crate) struct GenerationWatermark {
    reached: AtomicU64,
    tasks: watch::Sender<u64>,
    threads: Mutex<()>,
    moved: Condvar,
}

impl GenerationWatermark {
    #[inline]
    pub(crate) fn reached(&self) -> Generation {
        Generation(self.reached.load(Ordering::Acquire))
    }

    /// Advances to this generation and wakes all waiters. Generations are published in order.
    pub(crate) fn publish(&self, generation: Generation) {
        self.reached.store(generation.0, Ordering::Release);
        self.wake();
    }

    /// Wakes all waiters so that they check for poisoning.
    pub(crate) fn wake(&self) {
        self.tasks.send_replace(self.reached.load(Ordering::Acquire));
        let _held = self.threads.lock();
        self.moved.notify_all();
    }

    /// Waits asynchronously. Drop the future to cancel.
    pub(crate) async fn wait(&self, generation: Generation, poison: &Poison) -> Result<(), Error> {
        if self.reached() >= generation {
            return Ok(());
        }
        let mut watched = self.tasks.subscribe();
        let waited = watched.wait_for(|reached| *reached >= generation.0 || poison.is_set()).await;
        match waited {
            Ok(reached) if *reached >= generation.0 => Ok(()),
            _ => Err(poison.error()),
        }
    }

    /// Blocks the current thread until the generation is reached.
    pub(crate) fn wait_blocking(&self, generation: Generation, poison: &Poison) -> Result<(), Error> {
        let mut held = self.threads.lock();
        while self.reached() < generation {
            poison.check()?;
            self.moved.wait(&mut held);
        }
        Ok(())
    }
}
