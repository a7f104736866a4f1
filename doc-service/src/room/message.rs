//! Messages to the task of a room.

use rustidocs_runtime::time::Duration;
use tokio::sync::oneshot;

use super::participants::ParticipantId;
use super::request::{Question, Request};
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
        /// True if the client wants to know which of its edits are saved.
        wants_saved: bool,
        /// Id of the client in the room, or the reason why it cannot join.
        reply: oneshot::Sender<Result<ParticipantId, CloseReason>>,
    },
    /// A client has left. The last one leaves its permit here.
    Leave(ParticipantId, Option<QuotaPermit>),
    /// A request of a client.
    Request(ParticipantId, Request),
    /// A question of a client. The answer is the time that it took.
    Ask(ParticipantId, Question, oneshot::Sender<Duration>),
    /// Read the current document.
    Read(oneshot::Sender<EncodedDocument>),
    /// Keep the document open, because somebody uses it without a WebSocket. The answer is the number of its
    /// WebSocket clients.
    Hold(oneshot::Sender<usize>),
    /// Requests the revision of the document, which is `None` if it is damaged.
    Revision(oneshot::Sender<Option<u64>>),
    /// Answer when all earlier messages are handled and the clients have read most of their outboxes. The
    /// sender of a long edit waits for this after each piece.
    Reached(oneshot::Sender<()>),
    /// Another program has changed or removed the readable snapshot.
    SnapshotDiffers,
    /// The document was deleted: close it without saving.
    Deleted,
    /// The document was created with other options than the room has: close it.
    Reload,
    /// The service stops: save, close, and answer.
    Stop(oneshot::Sender<()>),
}

impl RoomMessage {
    /// Returns true if the stored bytes of the document are not enough to handle the message.
    pub(super) fn needs_document(&self) -> bool {
        match self {
            RoomMessage::Request(_, request) => matches!(request, Request::Edit(_) | Request::Offline(_)),
            RoomMessage::Ask(_, Question::Missing(known), _) => !known.is_empty(),
            RoomMessage::Ask(_, Question::Echo(_), _) => true,
            _ => false,
        }
    }
}
