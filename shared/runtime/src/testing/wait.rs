//! Polling with a deadline. Tests use it instead of sleeping for a fixed time.

use std::future::Future;
use std::thread;

use crate::time::{Duration, Instant, sleep};

/// Timeout for [`until`]. It is long enough for a failover to complete even while the machine is running a
/// build.
pub const TIMEOUT: Duration = Duration::from_secs(30);

/// The initial and maximum polling intervals. Polling is frequent at first because most waits are short.
const PAUSE: (Duration, Duration) = (Duration::from_millis(1), Duration::from_millis(10));

/// Blocks until `done` returns true. Panics with the message `what` after [`TIMEOUT`].
#[track_caller]
pub fn until(what: &str, mut done: impl FnMut() -> bool) {
    until_some(what, || done().then_some(()));
}

/// Like [`until`], but blocks until `find` returns a value.
#[track_caller]
pub fn until_some<T>(what: &str, mut find: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + TIMEOUT;
    let mut pause = PAUSE.0;
    loop {
        if let Some(value) = find() {
            return value;
        }
        assert!(Instant::now() < deadline, "timed out after {TIMEOUT:?} waiting until {what}");
        thread::sleep(pause);
        pause = PAUSE.1.min(pause * 2);
    }
}

/// Like [`until`], but does not block the runtime.
pub async fn until_async<F: Future<Output = bool>>(what: &str, mut done: impl FnMut() -> F) {
    let deadline = Instant::now() + TIMEOUT;
    let mut pause = PAUSE.0;
    while !done().await {
        assert!(Instant::now() < deadline, "timed out after {TIMEOUT:?} waiting until {what}");
        sleep(pause).await;
        pause = PAUSE.1.min(pause * 2);
    }
}
