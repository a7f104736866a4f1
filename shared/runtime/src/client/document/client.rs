//! The client for one document.

use std::sync::Arc;

use bytes::Bytes;

use super::batch::OpenGuard;
use super::log::{LogEntry, LogPage, UPDATE_FIELD};
use super::log_id::LogId;
use super::state::{HEADER_BYTES, StoredState};
use super::unsaved::UnsavedTracker;
use crate::client::command::Command;
use crate::client::error::ClientError;
use crate::client::handle::Client;
use crate::client::subscription::Subscription;
use shared::limits::{LOG_BYTES_MAX, LOG_PAGE_ENTRIES, MESSAGE_BYTES_MAX};
use shared::names::DocumentId;
use shared::protocol::Message;
use shared::resp::{ProtocolError, Value};

/// The client for one document in the cluster. Clones share the state that tracks which edits are *saved*.
#[derive(Debug, Clone)]
pub struct DocumentClient {
    client: Client,
    id: DocumentId,
    unsaved: Arc<UnsavedTracker>,
    /// Counts the document as open, which lets batches grow.
    _open: Option<Arc<OpenGuard>>,
}

/// A newly opened document.
#[derive(Debug)]
pub struct OpenedDocument {
    /// The client for the document.
    pub document_client: DocumentClient,
    /// Subscription to the document's channel. It started before the state and log were read, so its first
    /// messages may already be in the log.
    pub subscription: Subscription,
    /// The document's state and log.
    pub content: CatchUp,
}

/// The data that a reader needs to catch up with the current state of a document.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CatchUp {
    /// The saved state, if the log no longer contains all the edits the reader needs.
    pub state: Option<StoredState>,
    /// The edits that follow the saved state or the reader's position, in order.
    pub entries: Vec<LogEntry>,
    /// The reader's log position after applying the state and the entries.
    pub position: LogId,
}

impl CatchUp {
    /// Parses the reply to [`DocumentClient::page_command`]. Returns `None` if it is invalid or more pages
    /// may follow. The caller must check that the log has not been trimmed beyond `since`.
    pub fn from_page(reply: Value, since: LogId) -> Option<CatchUp> {
        let page = LogPage::from_reply(reply).ok().filter(|page| page.count < LOG_PAGE_ENTRIES)?;
        Some(CatchUp { state: None, entries: page.entries, position: page.last.unwrap_or(since) })
    }
}

impl DocumentClient {
    /// Creates a client for a document, without checking that it exists.
    pub fn new(client: &Client, id: &DocumentId) -> DocumentClient {
        DocumentClient { client: client.clone(), id: id.clone(), unsaved: Arc::default(), _open: None }
    }

    /// Opens a document: subscribes to its channel, then reads its state and log. A new document has neither.
    ///
    /// # Errors
    ///
    /// Returns any error from [`Client::subscribe_sharded`] or [`Self::load`].
    pub async fn open(client: &Client, id: &DocumentId) -> Result<OpenedDocument, ClientError> {
        let open = Arc::new(client.publishers.open_documents.guard());
        let document_client = DocumentClient { _open: Some(open), ..DocumentClient::new(client, id) };
        let subscription = client.subscribe_sharded(id.channel()).await?;
        let content = document_client.load().await?;
        Ok(OpenedDocument { document_client, subscription, content })
    }

    /// The document id.
    pub fn id(&self) -> &DocumentId {
        &self.id
    }

    /// Publishes an edit (one Yjs v1 update). A single transaction appends it to the log and sends it on the
    /// channel, in one round trip. Returns its log position.
    ///
    /// Any number of publishes can be in flight. They are sent in the order their futures are first polled,
    /// and resent if the reply is lost.
    ///
    /// # Errors
    ///
    /// If this returns [`ClientError::Deadline`], the edit may still have been published. It is safe to
    /// publish it again.
    pub async fn publish(&self, update: impl Into<Bytes>) -> Result<LogId, ClientError> {
        self.publish_as(update.into(), Bytes::new()).await
    }

    /// Publishes an edit along with its author, given as a JSON object.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Self::publish`].
    pub async fn publish_as(&self, update: Bytes, author: Bytes) -> Result<LogId, ClientError> {
        self.client.publishers.publish(&self.id, update, author, &self.unsaved).await
    }

    /// Publishes an awareness update on the channel without logging it. It shares a batch with the edits, so
    /// that a keystroke and its cursor movement arrive together.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Self::publish_message`].
    pub async fn publish_awareness(&self, update: &[u8]) -> Result<(), ClientError> {
        self.publish_message(&Message::Awareness(update)).await
    }

    /// Publishes a message on the channel without logging it, so the message is never persisted.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError::TooLong`] if the message exceeds [`MESSAGE_BYTES_MAX`] bytes, or any error from
    /// [`Client::call`].
    pub async fn publish_message(&self, message: &Message<'_>) -> Result<(), ClientError> {
        // Other messages only join a batch if they could otherwise overtake an edit.
        let is_batched = matches!(message, Message::Awareness(_)) || self.unsaved_edits() > 0;
        let message = message.encode();
        if message.len() > MESSAGE_BYTES_MAX {
            let (what, bytes, bytes_max) = ("the message", message.len(), MESSAGE_BYTES_MAX);
            return Err(ClientError::TooLong { what, bytes, bytes_max });
        }
        let command = Command::new("SPUBLISH").key(self.id.channel()).arg(message).idempotent();
        if !(is_batched && self.client.publishers.try_batch_command(&self.id, &command).await) {
            Box::pin(self.client.call(command)).await?;
        }
        Ok(())
    }

    /// Waits until every edit published before this call has either been *saved* or failed with an error. See
    /// [`Client::durability_guarantee`] for what *saved* guarantees.
    ///
    /// If a connection is lost before its edits are saved, they are republished and the wait continues. The
    /// call waits indefinitely while the servers are unable to save, so use a timeout.
    pub async fn wait_until_saved(&self) {
        self.unsaved.wait().await;
    }

    /// Number of edits published by this client and its clones that are not *saved* yet.
    pub fn unsaved_edits(&self) -> usize {
        self.unsaved.count()
    }

    /// Reads the current state and log.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError::TooLong`] if the log exceeds [`LOG_BYTES_MAX`] bytes. Also fails if the cluster
    /// is unreachable or rejects a command, or if the stored state or log cannot be decoded.
    pub async fn load(&self) -> Result<CatchUp, ClientError> {
        self.read(LogId::START, true).await
    }

    /// Reads the current saved state, if there is one.
    ///
    /// # Errors
    ///
    /// Returns any error from [`Client::call`]. Also fails if the stored state cannot be decoded.
    pub async fn load_state(&self) -> Result<Option<StoredState>, ClientError> {
        match self.client.call(Command::new("GET").key(self.id.state_key())).await? {
            Value::Null => Ok(None),
            answer => decode_state(answer).map(Some),
        }
    }

    /// Reads the edits after the given position. Also reads the state if the log has been trimmed past that
    /// position.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError::TooLong`] if the log exceeds [`LOG_BYTES_MAX`] bytes. Also fails if the cluster
    /// is unreachable or rejects a command, or if the stored state or log cannot be decoded.
    pub async fn read_log_since(&self, position: LogId) -> Result<CatchUp, ClientError> {
        self.read(position, false).await
    }

    /// Reads the log page by page. Each transaction also reads the saved state's log position, to detect
    /// whether the log was trimmed between pages.
    async fn read(&self, since: LogId, mut want_state: bool) -> Result<CatchUp, ClientError> {
        let mut caught = CatchUp { state: None, entries: Vec::new(), position: since };
        let mut bytes = 0;
        loop {
            let [head, page] = self.fetch_page(self.state_header_command(), caught.position).await?;
            let covers = match head.as_bytes() {
                Some([]) | None => LogId::START,
                Some(head) => StoredState::decode_header(head).map_err(invalid_state_error)?,
            };
            let trimmed = covers > caught.position;
            let page = if trimmed || want_state && head.as_bytes().is_some_and(|head| !head.is_empty()) {
                let whole = Command::new("GET").key(self.id.state_key());
                let [whole, page] = self.fetch_page(whole, caught.position).await?;
                caught.state = if whole.is_null() { None } else { Some(decode_state(whole)?) };
                let covers = caught.state.as_ref().map_or(LogId::START, |state| state.covers);
                // The saved state already includes these edits, so skip them.
                caught.entries.retain(|entry| entry.id > covers);
                caught.position = caught.position.max(covers);
                page
            } else {
                page
            };
            want_state = false;
            let LogPage { entries, count, last } = LogPage::from_reply(page)?;
            bytes += entries.iter().map(|entry| entry.update.len()).sum::<usize>();
            if bytes > LOG_BYTES_MAX {
                return Err(ClientError::TooLong { what: "the log", bytes, bytes_max: LOG_BYTES_MAX });
            }
            let known = caught.position;
            caught.entries.extend(entries.into_iter().filter(|entry| entry.id > known));
            caught.position = caught.position.max(last.unwrap_or(known));
            if count < LOG_PAGE_ENTRIES {
                return Ok(caught);
            }
        }
    }

    /// Runs a command that reads the saved state, and fetches the log page after `position` in the same
    /// transaction.
    async fn fetch_page(&self, about_state: Command, position: LogId) -> Result<[Value; 2], ClientError> {
        let page = self.page_command(position);
        let replies = self.client.transaction(self.id.log_key(), vec![about_state, page]).await?;
        let unexpected = |replies| ClientError::unexpected_reply("EXEC", &Value::Array(replies));
        let [about_state, page] = <[Value; 2]>::try_from(replies).map_err(unexpected)?;
        Ok([about_state.into_result()?, page.into_result()?])
    }

    /// Builds the command that reads one page of the log after `position` ([`CatchUp::from_page`]).
    pub fn page_command(&self, position: LogId) -> Command {
        let page = Command::new("XRANGE").key(self.id.log_key()).arg(format!("({position}"));
        page.arg("+").arg("COUNT").int(LOG_PAGE_ENTRIES as i64)
    }

    /// Builds the command that reads the state header ([`StoredState::decode_header`]). The reply is empty if
    /// there is no state.
    pub fn state_header_command(&self) -> Command {
        Command::new("GETRANGE").key(self.id.state_key()).int(0).int(HEADER_BYTES as i64 - 1)
    }

    /// Builds the command that appends an edit to the log, for use in the caller's own transaction.
    pub fn log_command(&self, update: &[u8]) -> Command {
        Command::new("XADD").key(self.id.log_key()).arg("*").arg(UPDATE_FIELD).arg(update)
    }

    /// Like `log_command`, but for an empty log whose entries should start after the given position.
    pub fn log_command_at(&self, position: LogId, update: &[u8]) -> Command {
        Command::new("XADD").key(self.id.log_key()).arg(position.to_string()).arg(UPDATE_FIELD).arg(update)
    }
}

fn decode_state(answer: Value) -> Result<StoredState, ClientError> {
    let Value::Bulk(bytes) = &answer else { return Err(ClientError::unexpected_reply("GET", &answer)) };
    StoredState::decode(bytes).map_err(invalid_state_error)
}

fn invalid_state_error(error: super::state::StoredStateError) -> ClientError {
    ClientError::Protocol(ProtocolError::Reply(error.to_string()))
}
