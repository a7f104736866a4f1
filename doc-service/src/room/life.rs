//! The life of one open document: it is opened, served and closed. Its clients are told the reason for the
//! end.

use std::sync::Arc;

use shared::names::DocumentId;
use tokio::sync::mpsc;

use super::Context;
use super::actor::{Actor, End};
use super::message::RoomMessage;
use crate::runtime::outbox::CloseReason;

/// Runs as long as the document is open: opens it, serves it, and closes it. Calls `forget` before it closes
/// the inbox, so that the next request opens the document again.
pub async fn live(
    context: Arc<Context>,
    id: DocumentId,
    mut inbox: mpsc::Receiver<RoomMessage>,
    forget: impl FnOnce(),
) {
    context.metrics.rooms.inc();
    let end = match Actor::open(context.clone(), id.clone()).await {
        Ok(mut actor) => actor.serve(&mut inbox).await,
        Err(end) => end,
    };
    tracing::info!(document = %id, ?end, "a document is closed");
    if matches!(end, End::Closed(CloseReason::ClusterAway(_))) {
        context.metrics.away_total.inc();
    }
    context.history.iter().for_each(|history| history.upload_soon(&id));
    forget();
    inbox.close();
    while let Some(message) = inbox.recv().await {
        turn_away(message, &end);
    }
    context.metrics.rooms.dec();
}

/// Answers a message that arrived after the end.
fn turn_away(message: RoomMessage, end: &End) {
    match (message, end) {
        (RoomMessage::Join { reply, .. }, End::Closed(reason)) => {
            let _ = reply.send(Err(reason.clone()));
        }
        (RoomMessage::Stop(done), _) => {
            let _ = done.send(());
        }
        // The sender sees that its reply channel was dropped, and asks a new room.
        _ => {}
    }
}
