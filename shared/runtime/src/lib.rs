//! The single point of access to sockets, files, clocks and randomness. This is the only layer that the
//! simulation replaces.
//!
//! # Layout
//!
//! - [`fs`]: blocking file and directory operations. [`owner`]: switches from root to the data's owner.
//! - [`mod@net`]: connections and listeners. [`nonblocking`]: non-blocking reads and writes.
//! - [`tcp`]: plain sockets. [`tls`]: encryption. [`unix`]: Unix sockets.
//! - [`task`]: spawns tasks and threads.
//! - [`time`]: clocks, sleeping, deadlines. [`clock`]: protects against a wrong system clock.
//! - [`rng`]: random numbers.
//! - [`client`]: the cluster client. `testing` (feature `testing`): real servers for tests.
//! - `sim` (feature `sim`): the same APIs, implemented for simulated machines that behave deterministically
//!   for a given seed.

pub mod client;
pub mod clock;
#[cfg_attr(feature = "sim", path = "sim/fs.rs")]
pub mod fs;
pub mod net;
pub mod nonblocking;
pub mod owner;
pub mod rng;
#[cfg(feature = "sim")]
pub mod sim;
#[cfg_attr(feature = "sim", path = "sim/task.rs")]
pub mod task;
#[cfg_attr(feature = "sim", path = "sim/tcp.rs")]
pub mod tcp;
#[cfg(feature = "testing")]
pub mod testing;
#[cfg_attr(feature = "sim", path = "sim/time.rs")]
pub mod time;
pub mod tls;
pub mod unix;

/// True in a simulation, where everything runs on one thread and nothing may spin or block.
pub const SIMULATED: bool = cfg!(feature = "sim");
