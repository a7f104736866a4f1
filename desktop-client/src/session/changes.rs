//! Change notifications from the service (`doc-service/src/api/http/changes.rs`). When no service is
//! connected, notifications fire on a timer instead, so receivers fall back to polling.

use futures_util::StreamExt;
use rustidocs_runtime::time::{sleep, timeout};
use shared::names::API_PREFIX;
use shared::protocol::heartbeat::SILENCE_MAX;
use tokio::sync::mpsc;
use tokio_tungstenite::tungstenite::Message;

use super::connection::websocket::handshake;
use super::limits::{CONNECT_DEADLINE, DIRECTORY_WAIT};
use super::server::ServerAddress;
use super::url::path_segment;

/// A resource other users can change.
#[derive(Debug, Clone)]
pub enum ChangeTopic {
    /// The document list.
    List,
    /// The metadata and comments of the document with this id.
    Document(String),
    /// The content of the document with this id.
    Content(String),
}

/// Signals `changed` whenever the topic may have changed, until its receiver is dropped.
pub(super) async fn watch(server: ServerAddress, topic: ChangeTopic, changed: mpsc::Sender<()>) {
    let path = match topic {
        ChangeTopic::List => format!("{API_PREFIX}/changes"),
        ChangeTopic::Document(id) => format!("{API_PREFIX}/changes?document={}", path_segment(&id)),
        ChangeTopic::Content(id) => format!("{API_PREFIX}/changes?content={}", path_segment(&id)),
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

async fn listen(server: &ServerAddress, path: &str, changed: &mpsc::Sender<()>) {
    let ServerAddress::Service(service) = server else { return };
    let Ok(Ok(mut socket)) = timeout(CONNECT_DEADLINE, handshake(service, path)).await else { return };
    while let Ok(Some(Ok(message))) = timeout(SILENCE_MAX, socket.next()).await {
        match message {
            // If the channel is full, a notification is already pending.
            Message::Text(_) => _ = changed.try_send(()),
            Message::Close(_) => return,
            _ => {}
        }
    }
}
