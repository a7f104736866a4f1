//! Change notifications from the service (`doc-service/src/api/http/changes.rs`). Without a connection to a
//! service, they come periodically instead, so that their receivers poll.

use futures_util::StreamExt;
use rustidocs_runtime::time::{sleep, timeout};
use shared::protocol::pulse::SILENCE_MAX;
use tokio::sync::mpsc;
use tokio_tungstenite::tungstenite::Message;

use super::connection::websocket::handshake;
use super::limits::{CONNECT_DEADLINE, DIRECTORY_WAIT};
use super::server::Server;
use super::url::path_segment;

/// Something that other users can change.
#[derive(Debug, Clone)]
pub enum Topic {
    /// The document list.
    List,
    /// The metadata and comments of the document with this id.
    Document(String),
    /// The content of the document with this id.
    Content(String),
}

/// Signals `changed` whenever the topic may have changed, until its receiver is dropped.
pub(super) async fn watch(server: Server, topic: Topic, changed: mpsc::Sender<()>) {
    let path = match topic {
        Topic::List => "/changes".to_owned(),
        Topic::Document(id) => format!("/changes?document={}", path_segment(&id)),
        Topic::Content(id) => format!("/changes?content={}", path_segment(&id)),
    };
    let reconnecting = async {
        loop {
            listen(&server, &path, &changed).await;
            let _ = changed.try_send(());
            sleep(DIRECTORY_WAIT).await;
        }
    };
    tokio::select! {
        biased;
        () = changed.closed() => {}
        _ = reconnecting => {}
    }
}

async fn listen(server: &Server, path: &str, changed: &mpsc::Sender<()>) {
    let Server::Service { authority, prefix, encryption, token } = server else { return };
    let connecting = handshake(authority, prefix, encryption.as_ref(), token.as_ref(), path);
    let Ok(Ok(mut socket)) = timeout(CONNECT_DEADLINE, connecting).await else { return };
    while let Ok(Some(Ok(message))) = timeout(SILENCE_MAX, socket.next()).await {
        match message {
            // If the channel is full, a notification is already waiting.
            Message::Text(_) => _ = changed.try_send(()),
            Message::Close(_) => return,
            _ => {}
        }
    }
}
