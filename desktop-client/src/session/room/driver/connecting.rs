//! One attempt to connect a room to its document.

use std::sync::Arc;

use super::RoomOptions;
use crate::session::connection::{self, ConnectionError, DocumentConnection};
use crate::session::directory::{Directory, DirectoryError};
use crate::session::server::ServerAddress;

/// The result of a successful attempt.
pub(super) struct Connected {
    pub(super) connection: DocumentConnection,
    /// The document's creation time in Unix milliseconds, if it is known.
    pub(super) created: Option<u64>,
}

/// Connects to the document, creating it first if requested. `created` is the creation time of the document
/// that the room already holds.
pub(super) async fn try_connect(
    server: ServerAddress,
    directory: Arc<Directory>,
    opening: RoomOptions,
    created: Option<u64>,
) -> Result<Connected, ConnectionError> {
    let RoomOptions { document, kind, make, id, .. } = opening;
    if id == 0 {
        // The journal only records the document kind that the window expected, so fetch the actual kind from
        // the server.
        match directory.find(&document).await {
            Ok(Some(found)) if found.kind != kind => return Err(ConnectionError::OtherKind(found.kind)),
            Ok(_) => {}
            Err(error) => return Err(ConnectionError::Unreachable(error.to_string())),
        }
    }

    if make {
        match directory.find_or_create(&document, kind).await {
            Ok(found) if found != kind => return Err(ConnectionError::OtherKind(found)),
            Ok(_) => {}
            Err(DirectoryError::Unreachable | DirectoryError::Unavailable(_)) => {
                return Err(ConnectionError::Unreachable("the server is not responding".into()));
            }
            Err(DirectoryError::Rejected(why)) => return Err(ConnectionError::Rejected(why)),
            Err(DirectoryError::AccessDenied(why)) => return Err(ConnectionError::AccessDenied(why)),
        }
    }

    let connection = connection::connect(server, document.clone(), kind, created).await?;
    let created = match created {
        // If this lookup fails, the next connection repeats it.
        None => directory.find(&document).await.ok().flatten().map(|entry| entry.facts.created),
        known => known,
    };
    Ok(Connected { connection, created: created.filter(|created| *created != 0) })
}
