//! The end of a load that threads make beside a test.

use std::sync::atomic::{AtomicBool, Ordering};

/// Sets the flag that stops the threads when it is dropped, also by a panic.
///
/// It must live inside the closure of `thread::scope`. A scope waits for its threads before it passes a panic
/// on. So without this, a test that fails there hangs until its time limit.
pub(crate) struct Stops<'s>(pub(crate) &'s AtomicBool);

impl Drop for Stops<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Release);
    }
}
