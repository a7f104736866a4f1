//! Simulated machines for turmoil. Everything runs on one thread, and the same seed gives the same run.
//!
//! # Layout
//!
//! - [`host`]: controls for freezing a machine, killing its process, setting its clock and injecting disk
//!   failures.
//! - `fs`, `tcp`, `task`, `time`: the simulated versions of the modules in `rustidocs_runtime`.
//!
//! # Limits of the simulation
//!
//! - **Files** are simulated by turmoil. Writes are immediately readable. [`turmoil::Sim::crash`] simulates a
//!   power failure: all unsynced data is lost. [`turmoil::Sim::bounce`] simulates SIGKILL and loses no data.
//!   A directory entry survives a power failure only if its directory was synced. Disk operations are
//!   instantaneous, and no other task runs between two operations unless there is an `await`.
//! - **Sockets** are simulated by turmoil. A partition drops data permanently, so a connection that lost data
//!   never recovers, whereas real TCP would retransmit. Timeouts in the simulation must therefore be short.
//! - **A frozen machine** neither sends nor receives until it is resumed. Its clocks keep running, as with
//!   SIGSTOP.
//! - **Randomness** comes from a single seed. A process runs only one simulation, because static state would
//!   leak into the next run.

pub mod host;

use std::cell::{Cell, RefCell};

pub use host::{Disk, SimHost};

use super::rng::Rng;

thread_local! {
    static BITS: RefCell<Rng> = RefCell::new(Rng::from_seed(0));
    static PLANTED: Cell<&'static str> = const { Cell::new("") };
    static STRUCK: Cell<u64> = const { Cell::new(0) };
}

/// Injects the named bug by enabling the deliberately faulty code path associated with it. Tests use this to
/// verify that the bug is detected.
pub fn inject_bug(name: &'static str) {
    PLANTED.set(name);
}

/// Returns true if the named bug is injected.
pub fn is_bug_injected(name: &str) -> bool {
    PLANTED.get() == name
}

/// Returns true if the named bug is injected, and increments its trigger count. Call this last in a
/// condition, and only where the result changes behavior.
pub fn trigger_bug(name: &str) -> bool {
    let strikes = is_bug_injected(name);
    STRUCK.set(STRUCK.get() + u64::from(strikes));
    strikes
}

/// Number of times the injected bug took effect.
pub fn bug_trigger_count() -> u64 {
    STRUCK.get()
}

/// Reports a gauge for the caller's process, so tests can check that it stays bounded.
pub fn report_gauge(what: &'static str, count: usize) {
    if let Some(host) = SimHost::current() {
        host.report_gauge(what, count);
    }
}

/// Seeds all randomness on this thread.
pub fn seed(seed: u64) {
    BITS.set(Rng::from_seed(seed));
}

/// Fills a buffer with bytes derived from the seed.
pub fn fill(buffer: &mut [u8]) {
    BITS.with_borrow_mut(|bits| {
        for chunk in buffer.chunks_mut(8) {
            chunk.copy_from_slice(&bits.next_u64().to_le_bytes()[..chunk.len()]);
        }
    });
}
