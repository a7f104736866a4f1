//! A single document's connection.
//!
//! # Layout
//!
//! - [`websocket`]: connects to a document service using the y-websocket protocol.
//! - [`cluster`]: connects directly to the cluster using RESP.
//! - [`control`]: requests that the document service save edits made over RESP, and receives deletion
//!   notifications.

use rustidocs_document::DocumentKind;
use rustidocs_document::users::Access;
use rustidocs_runtime::task::JoinHandle;
use rustidocs_runtime::time::timeout;
use shared::names::DocumentId;
use tokio::sync::mpsc;

use super::limits::LINK_CLOSE_DEADLINE;
use super::room::{RoomInboundMessage, RoomOutboundMessage};
use super::server::ServerAddress;

pub mod cluster;
pub(super) mod control;
pub mod websocket;

/// Maximum number of messages queued for the connection or the room. A full queue blocks the sender.
pub(super) const CONNECTION_QUEUE_MAX: usize = 256;

/// An open connection. Its task exits when the connection is lost or both channels are closed.
#[derive(Debug)]
pub struct DocumentConnection {
    /// Messages to the connection.
    pub to_server: mpsc::Sender<RoomOutboundMessage>,
    /// Messages from the connection. The channel closes when the connection is lost.
    pub from_server: mpsc::Receiver<RoomInboundMessage>,
    /// The user's access to the document at connect time.
    pub access: Access,
    task: JoinHandle<()>,
}

/// An error establishing a connection.
#[derive(Debug, thiserror::Error)]
pub enum ConnectionError {
    /// The server is unreachable or not responding. The room retries later.
    #[error("{0}")]
    Unreachable(String),
    /// The server rejected the connection or is not trusted. Contains a user-facing message. The user can
    /// keep editing, and the room retries later.
    #[error("{0}")]
    Rejected(String),
    /// The user does not have access to the document. Contains a user-facing message.
    #[error("{0}")]
    AccessDenied(String),
    /// The document already exists with a different kind.
    #[error("the document is a {}", .0.as_str())]
    OtherKind(DocumentKind),
}

impl DocumentConnection {
    /// Flushes queued messages and closes the connection. Dropping it does the same in the background.
    pub async fn close(self) {
        let DocumentConnection { to_server, from_server, task, .. } = self;
        drop((to_server, from_server));
        let _ = timeout(LINK_CLOSE_DEADLINE, task).await;
    }
}

/// Opens a connection for a document. `created` is the creation time of the document that the app has a copy
/// of. If another document has taken its id, the connection reports a deletion.
///
/// # Errors
///
/// Returns [`ConnectionError::Unreachable`] if the server does not respond, [`ConnectionError::Rejected`] if
/// it is not trusted or rejects the connection, or [`ConnectionError::AccessDenied`] if the token does not
/// grant access to the document.
pub async fn connect(
    server: ServerAddress,
    document: DocumentId,
    kind: DocumentKind,
    created: Option<u64>,
) -> Result<DocumentConnection, ConnectionError> {
    match server {
        ServerAddress::Service(service) => websocket::connect(&service, &document, created).await,
        ServerAddress::Cluster { url, .. } => cluster::connect(&url, &document, kind, created).await,
    }
}
