//! Client requests to a room, already validated by the connection.

use bytes::Bytes;
use rustidocs_document::users::Author;
use shared::protocol::StateVector;

/// A client request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RoomRequest {
    /// Sync step 2: the edits that the room did not have when the client joined, such as offline edits.
    Offline(ValidatedEdit),
    /// An edit.
    Edit(ValidatedEdit),
    /// Sends sync step 1 to this client to request the edits that the room is missing.
    Resync,
    /// A [sync status](super::sync_status) message. It never precedes the client's first sync step 2.
    SyncStatus {
        /// The whole message, which is echoed unchanged.
        message: Bytes,
        /// True if the client has write access.
        can_write: bool,
    },
    /// An awareness update.
    Presence(Bytes),
    /// A HocuspocusProvider stateless message.
    Stateless(StatelessMessage),
    /// Marks this client as an internal client that reports presence for multiple users. WebSocket clients
    /// cannot trigger this request.
    SpeakForMany,
    /// Sets the author of subsequent edits. WebSocket clients cannot trigger this request.
    Author(Box<Author>),
}

/// A transient message for the document's other clients.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StatelessMessage {
    /// A random number that lets the sender recognize its own messages on the channel.
    pub sender: u64,
    /// The text.
    pub payload: String,
}

/// A client query. It may be slow, so it is [queued](super::queries).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RoomQuery {
    /// Sync step 1: send all edits not covered by this state vector.
    Missing(StateVector),
    /// Sync step 2 from a read-only client. The room only checks it for edits, and applies nothing.
    Echo(Bytes),
    /// Send the awareness states of all clients.
    WhoIsHere,
}

/// An empty update that is published as a barrier. Once it is saved, all earlier edits are known to be saved
/// too.
pub const NOTHING: &[u8] = &[0, 0];

/// A valid Yjs v1 update.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ValidatedEdit {
    /// The encoded update.
    pub update: Bytes,
    /// State vector of the edits that count as saved once this update is saved.
    pub saves: StateVector,
    /// If this is one chunk of a larger edit, the estimated memory usage of the remaining chunks, in bytes.
    /// The edit is accepted or rejected as a whole.
    pub weight_behind: usize,
}

/// The empty edit.
impl Default for ValidatedEdit {
    fn default() -> ValidatedEdit {
        ValidatedEdit { update: Bytes::from_static(NOTHING), saves: StateVector::new(), weight_behind: 0 }
    }
}
