//! Messages between a room and its connection. They are the same for every kind of connection.

use bytes::Bytes;
use rustidocs_document::users::Access;
use shared::protocol::StateVector;

/// Messages from the room to the server, through the connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RoomOutboundMessage {
    /// Requests all updates that are not covered by this state vector.
    Ask(StateVector),
    /// A local edit. Once it is *saved*, the connection replies with a [`RoomInboundMessage::Saved`] that
    /// carries this sequence number or a higher one.
    Update {
        /// Sequence number of the last edit in the update.
        number: u64,
        /// One Yjs v1 update.
        update: Bytes,
    },
    /// The reply to [`RoomInboundMessage::Asked`]: one Yjs v1 update.
    Answer(Bytes),
    /// An awareness update.
    Presence(Bytes),
}

/// Messages from the server to the room, through the connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RoomInboundMessage {
    /// A remote edit: one Yjs v1 update.
    Update(Bytes),
    /// The room has received all the updates that it requested.
    Synced,
    /// A peer has requested all updates that are not covered by this state vector.
    Asked(StateVector),
    /// An awareness update.
    Presence(Bytes),
    /// A peer requests all clients' awareness states.
    PresenceAsked,
    /// All local edits up to this sequence number are *saved*.
    Saved(u64),
    /// The user's access to the document has changed.
    Access(Access),
    /// The document was deleted for everyone.
    Deleted,
    /// The server rejected a message and is closing the connection. Contains the reason given by the server.
    Rejected(String),
    /// The server is closing the connection because the user does not have permission or has lost access.
    /// Contains a user-facing message.
    AccessDenied(String),
}
