//! Cluster bus events.

use std::net::IpAddr;

use shared::node_id::NodeId;

use super::message::Message;

/// A node-local ID for a connection between two nodes. Never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum LinkId {
    /// An outgoing connection, which this node uses to send pings. The ID is assigned by the engine.
    Out(u64),
    /// An incoming connection, which a peer uses to ping this node. The ID is assigned by the driver.
    In(u64),
}

/// An input to the engine.
#[derive(Debug, Clone)]
#[expect(clippy::large_enum_variant, reason = "events are consumed immediately and never stored")]
pub enum EngineEvent {
    /// A timer tick, about every [`super::engine::TICK_MS`].
    Tick,
    /// The outgoing link is open.
    Connected(u64),
    /// The outgoing link was closed, or could not be opened.
    Closed(u64),
    /// A well-formed message arrived.
    Received {
        /// The link on which the message was received.
        link: LinkId,
        /// The local IP address of the link.
        local: IpAddr,
        /// The remote IP address of the link.
        remote: IpAddr,
        /// The sender's self-reported node ID.
        sender: NodeId,
        /// The payload.
        message: Message,
    },
}
