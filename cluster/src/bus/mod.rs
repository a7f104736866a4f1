//! The cluster bus: node-to-node connections, and the driver that applies the effects of [`crate::engine`].
//! Published messages use separate links served by the workers, so they never delay gossip.
//!
//! # Layout
//!
//! - `copied_files`: recognizes a restored directory at startup.
//! - [`packet`]: the message format, fully validated before use. [`wire`]: number and string encoding.
//! - [`queue`]: a link's bounded send queue. [`links`]: the gossip links. [`connection`]: the per-link task.
//! - [`ports`]: bound and announced ports. `hostnames`: finds members whose IP has changed.
//! - `encryption`: TLS for links, and the rules for when it is required.
//! - [`unsynced`]: slot migration changes that are not on disk yet.
//! - [`messages`]: the links for published messages.
//! - [`bus`]: holds the engine behind one lock and applies its effects in order.
//! - [`host`]: the interface to the node.
//! - [`driver`]: the task that accepts and opens links and ticks the engine.
//! - [`counters`]: counters for `CLUSTER INFO`.

#[allow(clippy::module_inception)]
pub mod bus;
mod connection;
mod copied_files;
pub mod counters;
pub mod driver;
mod encryption;
pub mod host;
mod hostnames;
pub mod links;
pub mod messages;
pub mod packet;
pub mod ports;
pub mod queue;
pub mod unsynced;
mod wire;

pub use self::messages::link_packet::PUBLISHED_BYTES_MAX;
pub use bus::{Bus, StartError};
pub use host::BusHost;
pub use packet::{Packet, PacketError};
pub use ports::{Ports, port};

/// Returns the time until the next whole second. Tasks that run once per second use it to wake up together.
pub(crate) fn until_next_second() -> std::time::Duration {
    // A timer that fires slightly early must not be followed by another one for the same second.
    const EARLY_MS: u64 = 20;
    let now_ms = rustidocs_runtime::time::now_ms();
    std::time::Duration::from_millis((now_ms + EARLY_MS) / 1_000 * 1_000 + 1_000 - now_ms)
}
