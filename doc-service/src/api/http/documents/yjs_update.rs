//! Uploaded Yjs updates that depend on edits which the document does not have.
//!
//! An API write is applied completely or not at all. But an update from Yjs can contain edits whose
//! dependencies never arrive, and they must not block the others. Such an update is therefore passed to the
//! room, like a Yjs client's sync reply.

use bytes::Bytes;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, timeout};
use shared::error_code::ErrorCode;
use shared::protocol::Message;

use super::request::DocumentRequest;
use crate::api::http::HttpError;
use crate::room::registry::Membership;
use crate::room::{RoomRequest, ValidatedEdit};
use crate::runtime::outbox::{CloseReason, Outbox, OutboxFrame, WriterAction};

/// Timeout for saving the part of an update that can be applied.
const SAVE_DEADLINE: Duration = Duration::from_secs(20);

/// Saves what can be applied of an update, and lets the room hold the rest. Returns the error for the
/// response, because the rest is not saved.
pub(super) async fn apply_incomplete(request: DocumentRequest, update: Bytes) -> HttpError {
    let DocumentRequest { service, claims, id, .. } = request;
    // The room must be notified that this client has left, even if the request is canceled.
    let delivery = task::spawn(async move {
        let outbox = Outbox::default();
        let member = service.directory.join(&id, outbox.clone(), true).await?;
        member.request(RoomRequest::Author(claims.author().into())).await;
        let sending = async { tokio::try_join!(biased; send(&member, update), wait_until_saved(&outbox)) };
        let saved = timeout(SAVE_DEADLINE, sending).await;
        member.leave(None).await;
        saved
            .unwrap_or_else(|_| Err(CloseReason::ClusterUnavailable("the edit was not saved in time".into())))
    });

    match delivery.await {
        Ok(Ok(_)) => HttpError::new(
            ErrorCode::MissingEdits,
            "part of the update depends on edits that the document does not have, and was not saved; \
             everything else was saved. Send the missing edits, and then this update again",
        ),
        Ok(Err(reason)) => reason.into(),
        Err(panicked) => HttpError::unavailable(panicked),
    }
}

/// Sends the update, followed by an empty edit. Once that is saved, so is everything before it.
async fn send(member: &Membership, update: Bytes) -> Result<(), CloseReason> {
    // If the room has closed, the reason is in the outbox.
    member.send_in_chunks(update, true).await?;
    member.request(RoomRequest::Edit(ValidatedEdit::default())).await;
    Ok(())
}

async fn wait_until_saved(outbox: &Outbox) -> Result<(), CloseReason> {
    let is_confirmation = |frame: &OutboxFrame| {
        matches!(frame, OutboxFrame::Message(message)
            if matches!(Message::decode_unbounded(message), Ok(Message::Saved { edits: 1.., .. })))
    };
    loop {
        match outbox.wait().await {
            WriterAction::Close(reason) => return Err(reason),
            WriterAction::Frames(frames) if frames.iter().any(is_confirmation) => return Ok(()),
            WriterAction::Frames(_) => {}
        }
    }
}
