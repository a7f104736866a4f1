//! The only access to sockets, files, clocks and random numbers. A simulation replaces them here and nowhere
//! else.
//!
//! # Layout
//!
//! - [`fs`]: files and folders, blocking.
//! - [`mod@net`]: connections and listeners. [`ready`]: reads and writes without waiting.
//! - [`tcp`]: plain sockets. [`tls`]: what encrypts them. [`unix`]: Unix sockets.
//! - [`task`]: starts tasks and threads.
//! - [`time`]: clocks, sleeping, deadlines.
//! - [`rng`]: random bits.
//! - [`client`]: the cluster client. `testing` (feature `testing`): real servers for tests.
//! - `sim` (feature `sim`): the same on simulated machines, which depend only on a seed.

pub mod client;
#[cfg_attr(feature = "sim", path = "sim/fs.rs")]
pub mod fs;
pub mod net;
pub mod ready;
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

/// True in a simulation. Then everything runs on one thread, and nothing may spin or block.
pub const SIMULATED: bool = cfg!(feature = "sim");
