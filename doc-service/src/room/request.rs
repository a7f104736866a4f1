//! Requests of a client to its room. The connection has already checked them.

use bytes::Bytes;
use rustidocs_document::people::Author;
use shared::protocol::StateVector;

/// One request of one client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Request {
    /// Sync step 2: the edits that the room did not have when the client joined, such as offline edits.
    Offline(Edit),
    /// An edit.
    Edit(Edit),
    /// Ask this client for the edits that the room does not have, by a sync step 1.
    Resync,
    /// An awareness update.
    Presence(Bytes),
    /// A stateless message of HocuspocusProvider.
    Stateless(Stateless),
    /// This client is a part of the service, and announces many people. No message of a WebSocket client
    /// becomes this request.
    SpeakForMany,
    /// The following edits are by this author. No message of a WebSocket client becomes this request either.
    Author(Box<Author>),
}

/// A text for the other clients of the document, which is not stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stateless {
    /// A random number by which the sender knows its own messages when they come back from the channel.
    pub sender: u64,
    /// The text.
    pub payload: String,
}

/// A question of one client. Its answer may take long, so it [waits for its turn](super::questions).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Question {
    /// Sync step 1: send everything that this state vector lacks.
    Missing(StateVector),
    /// Sync step 2 of a client that may only read. The room takes nothing of it, but looks if it has an edit.
    Echo(Bytes),
    /// Send the awareness states of all clients.
    WhoIsHere,
}

/// An empty update. It is published where only the publication matters: once it is saved, all edits before it
/// are saved too.
pub const NOTHING: &[u8] = &[0, 0];

/// A valid Yjs v1 update.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Edit {
    /// Bytes of the update.
    pub update: Bytes,
    /// State vector of the edits that are saved with it.
    pub saves: StateVector,
    /// Weight of the pieces that follow, bytes, if this is a piece of a longer edit. The document has room
    /// for the whole edit, or takes none of it.
    pub weight_behind: usize,
}

/// The empty edit.
impl Default for Edit {
    fn default() -> Edit {
        Edit { update: Bytes::from_static(NOTHING), saves: StateVector::new(), weight_behind: 0 }
    }
}
