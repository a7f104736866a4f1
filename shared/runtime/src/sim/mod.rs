//! Simulated machines for turmoil. Everything runs on one thread, and the same seed gives the same run.
//!
//! # Layout
//!
//! - [`host`]: controls of a machine: freeze it, kill its process, set its clock, break its disk.
//! - `fs`, `tcp`, `task`, `time`: the simulated versions of the modules in `rustidocs_runtime`.
//!
//! # Limits of the simulation
//!
//! - **Files** are turmoil's. Written bytes can be read at once. [`turmoil::Sim::crash`] is a power failure:
//!   everything without a sync is lost. [`turmoil::Sim::bounce`] is SIGKILL, and loses nothing. A name
//!   survives a power failure only if its folder was synced. Disk operations take no time. Without an `await`
//!   between two of them, nothing else happens between them.
//! - **Sockets** are turmoil's. A partition drops data for good, so a connection that lost something never
//!   continues. Real TCP would send it again. For this reason deadlines must be short here.
//! - **A frozen machine** receives and sends nothing until it thaws. Its clocks go on, as with SIGSTOP.
//! - **Random bits** come from one seed. A process runs only one simulation, because values in statics would
//!   change the next one.

pub mod host;

use std::cell::{Cell, RefCell};

pub use host::{Disk, Host};

use super::rng::Rng;

thread_local! {
    static BITS: RefCell<Rng> = RefCell::new(Rng::from_seed(0));
    static PLANTED: Cell<&'static str> = const { Cell::new("") };
    static STRUCK: Cell<u64> = const { Cell::new(0) };
}

/// Plants a fault in the product. Code that knows its name works wrongly from now on. Tests use this to see
/// that the fault is found.
pub fn plant(name: &'static str) {
    PLANTED.set(name);
}

/// Returns true if the fault with this name is planted.
pub fn is_planted(name: &str) -> bool {
    PLANTED.get() == name
}

/// Returns true if the fault with this name is planted, and counts this. Call it last, and only where the
/// answer makes a difference.
pub fn strikes(name: &str) -> bool {
    let strikes = is_planted(name);
    STRUCK.set(STRUCK.get() + u64::from(strikes));
    strikes
}

/// Number of times that the planted fault had an effect.
pub fn struck() -> u64 {
    STRUCK.get()
}

/// Reports an amount in the process of the caller, so that tests can check its bound.
pub fn holds(what: &'static str, count: usize) {
    if let Some(host) = Host::current() {
        host.holds(what, count);
    }
}

/// Sets the seed for all random bits of this thread.
pub fn seed(seed: u64) {
    BITS.set(Rng::from_seed(seed));
}

/// Fills a buffer with bits that depend on the seed.
pub fn fill(buffer: &mut [u8]) {
    BITS.with_borrow_mut(|bits| {
        for chunk in buffer.chunks_mut(8) {
            chunk.copy_from_slice(&bits.next_u64().to_le_bytes()[..chunk.len()]);
        }
    });
}
