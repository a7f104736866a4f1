//! The connection of one document.
//!
//! # Layout
//!
//! - [`websocket`]: to a document service, in the y-websocket protocol.
//! - [`cluster`]: to the cluster itself, by RESP.
//! - [`control`]: requests to save edits made by RESP, and news of a deletion.

use rustidocs_document::Kind;
use rustidocs_document::people::Access;
use rustidocs_runtime::task::JoinHandle;
use rustidocs_runtime::time::timeout;
use shared::names::DocumentId;
use tokio::sync::mpsc;

use super::limits::LINK_CLOSE_DEADLINE;
use super::room::{FromServer, ToServer};
use super::server::Server;

pub mod cluster;
pub(super) mod control;
pub mod websocket;

/// Most messages that wait for the connection, or for the room. A full queue makes the sender wait.
pub(super) const CONNECTION_QUEUE_MAX: usize = 256;

/// An open connection. Its task ends when the connection is gone, or when both channels are closed.
#[derive(Debug)]
pub struct Connection {
    /// Messages to the connection.
    pub to_server: mpsc::Sender<ToServer>,
    /// Messages from the connection. The channel ends when the connection is gone.
    pub from_server: mpsc::Receiver<FromServer>,
    /// The person's right to the document, when the connection began.
    pub access: Access,
    task: JoinHandle<()>,
}

/// Reasons why a connection could not be made.
#[derive(Debug, thiserror::Error)]
pub enum ConnectionError {
    /// The server cannot be reached, or does not answer. The room tries again later.
    #[error("{0}")]
    Unreachable(String),
    /// The server refuses the connection, or is not trusted. The text is a sentence for the person, who may
    /// go on writing. The room tries again later.
    #[error("{0}")]
    Refused(String),
    /// The person has no right to the document. The text is a sentence for them.
    #[error("{0}")]
    Barred(String),
    /// The document exists already, and has this other kind.
    #[error("the document is a {}", .0.as_str())]
    OtherKind(Kind),
}

impl Connection {
    /// Sends the waiting messages, and closes the connection. A connection that is only dropped does the same
    /// in the background.
    pub async fn close(self) {
        let Connection { to_server, from_server, task, .. } = self;
        drop((to_server, from_server));
        let _ = timeout(LINK_CLOSE_DEADLINE, task).await;
    }
}

/// Connects a document.
///
/// # Errors
///
/// [`ConnectionError::Unreachable`] if the server does not answer, [`ConnectionError::Refused`] if it is not
/// trusted or refuses the connection, [`ConnectionError::Barred`] if the token gives no right to the
/// document.
pub async fn connect(
    server: Server,
    document: DocumentId,
    kind: Kind,
) -> Result<Connection, ConnectionError> {
    match server {
        Server::Service { authority, prefix, encryption, token } => {
            websocket::connect(&authority, &prefix, encryption.as_ref(), token.as_ref(), &document).await
        }
        Server::Cluster { url, .. } => cluster::connect(&url, &document, kind).await,
    }
}
