//! Messages to a room's task.

use rustidocs_runtime::time::Duration;
use tokio::sync::oneshot;

use super::participants::ParticipantId;
use super::request::{RoomQuery, RoomRequest};
use super::size::{Admission, Growth};
use crate::auth::quota::QuotaPermit;
use crate::room::save::load::EncodedDocument;
use crate::runtime::outbox::{CloseReason, Outbox};

/// A message to a room.
#[derive(Debug)]
pub enum RoomMessage {
    /// A client joins.
    Join {
        /// Queue for messages to the client.
        outbox: Outbox,
        /// True if the client requested save confirmations.
        wants_saved: bool,
        /// Receives the client's id in the room, or the reason the client cannot join.
        reply: oneshot::Sender<Result<ParticipantId, CloseReason>>,
    },
    /// A client has left. If it was the last client, the room keeps its permit.
    Leave(ParticipantId, Option<QuotaPermit>),
    /// A client request.
    Request(ParticipantId, RoomRequest),
    /// A client query. The room replies with the time it took to process the query.
    Ask(ParticipantId, RoomQuery, oneshot::Sender<Duration>),
    /// Read the current document.
    Read(oneshot::Sender<EncodedDocument>),
    /// Keep the document open for a user who is not connected by WebSocket. The reply is the document's
    /// number of WebSocket clients.
    Hold(oneshot::Sender<usize>),
    /// Requests the document's revision. The reply is `None` if the document is corrupt.
    Revision(oneshot::Sender<Option<u64>>),
    /// Reply once all earlier messages are handled and the client outboxes are mostly drained. The sender of
    /// a large edit waits for this after each chunk.
    Reached(oneshot::Sender<()>),
    /// Read the log, and reply once its edits are in the client outboxes.
    CatchUp(oneshot::Sender<()>),
    /// Checks whether the edits of a batch of writes fit in the document.
    Admit(Vec<Option<Growth>>, oneshot::Sender<Admission>),
    /// Another client has changed or removed the readable snapshot.
    SnapshotDiffers,
    /// The document was deleted: close it without saving.
    Deleted,
    /// Close the room, because its options do not match the options that the document was created with.
    Reload,
    /// The service is stopping: save, close, and reply.
    Stop(oneshot::Sender<()>),
}

impl RoomMessage {
    /// Returns true if the document must be decoded from its stored bytes to handle this message.
    pub(super) fn needs_document(&self) -> bool {
        match self {
            RoomMessage::Request(_, RoomRequest::Edit(_) | RoomRequest::Offline(_)) => true,
            RoomMessage::Request(_, RoomRequest::SyncStatus { can_write, .. }) => *can_write,
            RoomMessage::Ask(_, RoomQuery::Missing(known), _) => !known.is_empty(),
            RoomMessage::Ask(_, RoomQuery::Echo(_), _) | RoomMessage::Revision(_) => true,
            _ => false,
        }
    }
}
