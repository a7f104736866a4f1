//! The lifecycle of a room: opening, serving and closing its document. When the room closes, its clients are
//! sent the reason.

use std::sync::Arc;

use shared::names::DocumentId;
use tokio::sync::mpsc;

use super::Context;
use super::actor::{Actor, RoomExit};
use super::message::RoomMessage;
use crate::runtime::outbox::CloseReason;

/// Opens, serves and closes a document. Calls `forget` before closing the inbox, so the next request reopens
/// the document.
pub async fn run(
    context: Arc<Context>,
    id: DocumentId,
    mut inbox: mpsc::Receiver<RoomMessage>,
    forget: impl FnOnce(),
) {
    context.metrics.rooms.inc();
    // Rare steps are boxed here and in the actor, because a task is as large as its largest step.
    let opened = Box::pin(Actor::open(context.clone(), id.clone())).await.map(Box::new);
    let end = match opened {
        Ok(mut actor) => actor.serve(&mut inbox).await,
        Err(end) => end,
    };
    tracing::info!(?end, "closed a document");
    if matches!(end, RoomExit::Closed(CloseReason::ClusterUnavailable(_) | CloseReason::Unavailable(..))) {
        context.metrics.away_total.inc();
    }
    context.history.iter().for_each(|history| history.schedule_upload(&id));
    forget();
    inbox.close();
    while let Some(message) = inbox.recv().await {
        match (message, &end) {
            (RoomMessage::Join { reply, .. }, RoomExit::Closed(why)) => _ = reply.send(Err(why.clone())),
            (RoomMessage::Stop(done), _) => _ = done.send(()),
            // Dropping the reply channel makes the sender retry with a new room.
            _ => {}
        }
    }
    context.metrics.rooms.dec();
}
