//! Stops a test's background load threads.

use std::sync::atomic::{AtomicBool, Ordering};

/// Sets the threads' stop flag on drop, including during a panic.
///
/// The guard must be created inside the `thread::scope` closure. A scope joins its threads before propagating
/// a panic, so otherwise a failing test would hang until it times out.
pub(crate) struct StopGuard<'s>(pub(crate) &'s AtomicBool);

impl Drop for StopGuard<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Release);
    }
}
