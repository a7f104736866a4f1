//! Messages between a room and its connection. They are the same for every kind of connection.

use bytes::Bytes;
use rustidocs_document::people::Access;
use shared::protocol::StateVector;

/// Messages from the room to the server, through the connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ToServer {
    /// Asks for everything that is not in this state vector.
    Ask(StateVector),
    /// An edit of this window. When it is *saved*, the connection answers with [`FromServer::Saved`] and its
    /// number, or a later one.
    Update {
        /// Number of the last edit in the update.
        number: u64,
        /// One Yjs v1 update.
        update: Bytes,
    },
    /// The answer to [`FromServer::Asked`]: one Yjs v1 update.
    Answer(Bytes),
    /// An awareness update.
    Presence(Bytes),
}

/// Messages from the server to the room, through the connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FromServer {
    /// An edit of others: one Yjs v1 update.
    Update(Bytes),
    /// Everything that the room asked for has arrived.
    Synced,
    /// A peer asks for everything that is not in this state vector.
    Asked(StateVector),
    /// An awareness update.
    Presence(Bytes),
    /// A peer asks for the awareness states of all windows.
    PresenceAsked,
    /// Edits of this window up to this number are *saved*.
    Saved(u64),
    /// The person's right to the document has changed.
    Access(Access),
    /// The document was deleted for everybody.
    Deleted,
    /// The server closes the connection because it refuses a message. The text is the server's reason.
    Refused(String),
    /// The server closes the connection because the person may not do this, or may not be here any more. The
    /// text is the server's reason.
    Barred(String),
}
