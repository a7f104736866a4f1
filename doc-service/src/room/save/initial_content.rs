//! Creates a document with initial content, from an import or the trash. The keys are written the same way as
//! during a save, so the service does not need to open the document.

use bytes::Bytes;
use rustidocs_document::{Document, DocumentKind, READ_ONLY_CLIENT};
use rustidocs_runtime::client::Command;
use rustidocs_runtime::client::document::{DocumentClient, LogId, StoredState};
use rustidocs_runtime::time::{Duration, timeout};

use super::load::Size;
use super::snapshot::{self, SnapshotSource};
use crate::store::catalog::{Catalog, CatalogError, Meta};
use crate::store::export::{self, ExportError};

/// Timeout for saving published edits.
const SAVED_DEADLINE: Duration = Duration::from_secs(20);

/// The content of a new document.
#[derive(Debug)]
pub struct InitialContent {
    state: Bytes,
    /// The readable snapshot, or `None` if formula evaluation timed out.
    readable: Option<String>,
    /// `None` for a spreadsheet, which cannot be edited with `SET`. Loading one into the merge engine just
    /// for its revision would double the memory that an import needs.
    revision: Option<u64>,
    /// Writes to the document's other keys.
    commands: Vec<Command>,
}

impl InitialContent {
    /// Builds the readable snapshot for a document state. The run time is proportional to the document size.
    ///
    /// # Errors
    ///
    /// Fails if the state is corrupt or exceeds `weight_max`.
    pub fn from_state(
        kind: DocumentKind,
        state: Bytes,
        weight_max: usize,
    ) -> Result<InitialContent, CatalogError> {
        let Size { weight, .. } = Size::from_entry(&state);
        if weight > weight_max {
            return Err(CatalogError::TooBig(weight));
        }

        let (readable, revision) = match kind {
            DocumentKind::Text => {
                let document =
                    Document::load(kind, READ_ONLY_CLIENT, &state).map_err(CatalogError::corrupt)?;
                let revision = document.revision().map_err(CatalogError::corrupt)?;
                (export::readable_snapshot(&document), Some(revision))
            }
            DocumentKind::Sheet => (export::readable_snapshot_from_state(kind, &state), None),
        };
        let readable = match readable {
            Err(ExportError::NotComputed) => None,
            readable => Some(readable?),
        };
        Ok(InitialContent { state, readable, revision, commands: Vec::new() })
    }

    /// Adds commands to the transaction that creates the document.
    #[must_use]
    pub fn with_commands(self, commands: Vec<Command>) -> InitialContent {
        InitialContent { commands, ..self }
    }

    /// Returns the size that the document will have in the cluster, in bytes.
    pub fn stored_bytes(&self) -> usize {
        self.state.len() + self.readable.as_ref().map_or(0, String::len)
    }

    /// Creates the document in one transaction, and returns once it is saved. Its log continues after
    /// `position`.
    ///
    /// # Errors
    ///
    /// Fails if the id is already in use or the cluster request fails. In either case, no document is
    /// created.
    pub async fn create(self, catalog: &Catalog, meta: &Meta, position: LogId) -> Result<(), CatalogError> {
        let id = &meta.id;
        let client = catalog.client();
        let mut commands =
            vec![Command::new("SET").key(id.state_key()).arg(StoredState::encode(position, &self.state))];
        if let Some(text) = &self.readable {
            let source = match meta.kind {
                DocumentKind::Text => SnapshotSource::State(position),
                DocumentKind::Sheet => SnapshotSource::Sheet,
            };
            commands.extend(snapshot::write(id, text, self.revision, &source));
        }
        commands.push(Command::new("HSET").key(id.meta_key()).arg("bytes").arg(self.state.len().to_string()));
        commands.extend(self.commands);
        let log = DocumentClient::new(client, id);
        // Readers skip log entries up to `position`, which may be ahead of this node's clock.
        if position > LogId::START {
            commands.push(log.log_command_at(position, &[0, 0]));
        }
        catalog.insert(meta, commands).await?;

        let saved = async {
            // Once a later edit is saved, all earlier writes on the same primary are saved too. However, the
            // primary may have changed in between.
            publish(&log, vec![vec![0, 0]], Bytes::new()).await?;
            let found = client.call(Command::new("EXISTS").key(id.state_key())).await?;
            if found.as_int() == Some(1) { Ok(()) } else { Err(CatalogError::Busy) }
        };
        if let Err(error) = saved.await {
            catalog.delete(meta).await?;
            return Err(error);
        }
        Ok(())
    }
}

/// Publishes an author's edits without opening a room. Waits until they are saved, and returns the log
/// position of the last edit.
///
/// # Errors
///
/// Fails if the cluster request fails or the edits are not saved before the timeout.
pub async fn publish(
    document: &DocumentClient,
    updates: Vec<Vec<u8>>,
    author: Bytes,
) -> Result<LogId, CatalogError> {
    let publish = async {
        let mut position = LogId::START;
        for update in updates {
            position = document.publish_as(update.into(), author.clone()).await?;
        }
        document.wait_until_saved().await;
        Ok(position)
    };
    timeout(SAVED_DEADLINE, publish).await.unwrap_or(Err(CatalogError::Busy))
}
