//! The client for one document.

use std::sync::Arc;

use bytes::Bytes;

use super::log::{LogEntry, Page, UPDATE_FIELD};
use super::log_id::LogId;
use super::state::{HEADER_BYTES, State};
use super::unsaved::Unsaved;
use crate::client::command::Command;
use crate::client::error::ClientError;
use crate::client::handle::Client;
use crate::client::subscription::Subscription;
use shared::limits::{LOG_BYTES_MAX, LOG_PAGE_ENTRIES, MESSAGE_BYTES_MAX};
use shared::names::DocumentId;
use shared::protocol::Message;
use shared::resp::{ProtocolError, Value};

/// The client for one document in the cluster. Clones share the knowledge of which edits are *saved*.
#[derive(Debug, Clone)]
pub struct DocumentClient {
    client: Client,
    id: DocumentId,
    unsaved: Arc<Unsaved>,
}

/// A document that was just opened.
#[derive(Debug)]
pub struct Opened {
    /// The client for the document.
    pub document_client: DocumentClient,
    /// Subscription to the document's channel. It began before state and log were read, so its first messages
    /// may be in the log already.
    pub subscription: Subscription,
    /// State and log of the document.
    pub content: CatchUp,
}

/// Everything that a reader lacks to be up to date.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CatchUp {
    /// The saved state, if the log alone does not reach back far enough.
    pub state: Option<State>,
    /// Edits after that state, or after the position that the reader gave, in order.
    pub entries: Vec<LogEntry>,
    /// Position of the reader after applying all of this.
    pub position: LogId,
}

impl DocumentClient {
    /// The client for a document. Does not check whether the document exists.
    pub fn new(client: &Client, id: &DocumentId) -> DocumentClient {
        DocumentClient { client: client.clone(), id: id.clone(), unsaved: Arc::default() }
    }

    /// Opens a document: subscribes to its channel, and then reads its state and log. A new document has
    /// neither of them.
    ///
    /// # Errors
    ///
    /// The errors of [`Client::subscribe_sharded`] and [`Self::load`].
    pub async fn open(client: &Client, id: &DocumentId) -> Result<Opened, ClientError> {
        let document_client = DocumentClient::new(client, id);
        let subscription = client.subscribe_sharded(id.channel()).await?;
        let content = document_client.load().await?;
        Ok(Opened { document_client, subscription, content })
    }

    /// The id of the document.
    pub fn id(&self) -> &DocumentId {
        &self.id
    }

    /// Publishes an edit, which is one Yjs v1 update. One transaction adds it to the log and sends it on the
    /// channel, in one round trip. Returns its position in the log.
    ///
    /// Any number of publishes may be in flight. They are sent in the order in which their futures are first
    /// polled. If the reply to a publish is lost, it is sent again.
    ///
    /// # Errors
    ///
    /// After [`ClientError::Deadline`], the edit may have been published nevertheless. It is harmless to
    /// publish it again.
    pub async fn publish(&self, update: impl Into<Bytes>) -> Result<LogId, ClientError> {
        self.publish_as(update.into(), Bytes::new()).await
    }

    /// Publishes an edit with its author, which is an object of JSON.
    ///
    /// # Errors
    ///
    /// The same as for [`Self::publish`].
    pub async fn publish_as(&self, update: Bytes, author: Bytes) -> Result<LogId, ClientError> {
        self.client.publishers().publish(&self.id, update, author, &self.unsaved).await
    }

    /// Publishes an awareness update on the channel, but not in the log.
    ///
    /// # Errors
    ///
    /// The same as for [`Self::publish_message`].
    pub async fn publish_awareness(&self, update: &[u8]) -> Result<(), ClientError> {
        self.publish_message(&Message::Awareness(update)).await
    }

    /// Publishes a message on the channel, but not in the log. So *saved* does not cover it.
    ///
    /// # Errors
    ///
    /// [`ClientError::TooLong`] if the message has more than [`MESSAGE_BYTES_MAX`] bytes, and the errors of
    /// [`Client::call`].
    pub async fn publish_message(&self, message: &Message<'_>) -> Result<(), ClientError> {
        let message = message.encode();
        if message.len() > MESSAGE_BYTES_MAX {
            let (what, bytes, bytes_max) = ("a message", message.len(), MESSAGE_BYTES_MAX);
            return Err(ClientError::TooLong { what, bytes, bytes_max });
        }
        let command = Command::new("SPUBLISH").key(self.id.channel()).arg(message).idempotent();
        self.client.call(command).await.map(drop)
    }

    /// Waits for every edit whose publishing began before this call. Each edit must be *saved*, or have
    /// failed with an error that its publisher got. [`Client::saved_meaning`] tells what *saved* means.
    ///
    /// If a connection is lost before its edits are saved, they are published again. Then this only takes
    /// longer. It does not return while the servers cannot save, so use it with a deadline.
    pub async fn saved(&self) {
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
    /// [`ClientError::TooLong`] if the log has more than [`LOG_BYTES_MAX`] bytes. Also if the cluster cannot
    /// be reached, refuses a command, or holds a state or log that cannot be decoded.
    pub async fn load(&self) -> Result<CatchUp, ClientError> {
        self.read(LogId::START, true).await
    }

    /// Reads the current saved state, if there is one.
    ///
    /// # Errors
    ///
    /// The errors of [`Client::call`]. Also if the stored state cannot be decoded.
    pub async fn load_state(&self) -> Result<Option<State>, ClientError> {
        match self.client.call(Command::new("GET").key(self.id.state_key())).await? {
            Value::Null => Ok(None),
            answer => state(answer).map(Some),
        }
    }

    /// Reads the edits after this position. If the log was trimmed beyond it, reads the state too.
    ///
    /// # Errors
    ///
    /// [`ClientError::TooLong`] if the log has more than [`LOG_BYTES_MAX`] bytes. Also if the cluster cannot
    /// be reached, refuses a command, or holds a state or log that cannot be decoded.
    pub async fn read_log_since(&self, position: LogId) -> Result<CatchUp, ClientError> {
        self.read(position, false).await
    }

    /// Reads page after page. One transaction reads a page, and the position up to which the state covers the
    /// log. So the reader notices if the log is trimmed between two pages.
    async fn read(&self, since: LogId, want_state: bool) -> Result<CatchUp, ClientError> {
        let mut caught = CatchUp { state: None, entries: Vec::new(), position: since };
        let mut want_state = want_state;
        let mut bytes = 0;
        loop {
            let [head, page] = self.ask(self.state_header_command(), caught.position).await?;
            let covers = match head.as_bytes() {
                Some([]) | None => LogId::START,
                Some(head) => State::decode_header(head).map_err(bad_state)?,
            };
            let trimmed = covers > caught.position;
            let page = if trimmed || want_state && head.as_bytes().is_some_and(|head| !head.is_empty()) {
                let whole = Command::new("GET").key(self.id.state_key());
                let [whole, page] = self.ask(whole, caught.position).await?;
                caught.state = if whole.is_null() { None } else { Some(state(whole)?) };
                let covers = caught.state.as_ref().map_or(LogId::START, |state| state.covers);
                // The state covers these edits, so they need not be applied.
                caught.entries.retain(|entry| entry.id > covers);
                caught.position = caught.position.max(covers);
                page
            } else {
                page
            };
            want_state = false;
            let Page { entries, count, last } = Page::of(page)?;
            bytes += entries.iter().map(|entry| entry.update.len()).sum::<usize>();
            if bytes > LOG_BYTES_MAX {
                return Err(ClientError::TooLong { what: "a log", bytes, bytes_max: LOG_BYTES_MAX });
            }
            let known = caught.position;
            caught.entries.extend(entries.into_iter().filter(|entry| entry.id > known));
            caught.position = caught.position.max(last.unwrap_or(known));
            if count < LOG_PAGE_ENTRIES {
                return Ok(caught);
            }
        }
    }

    /// Runs a command about the state, and reads a page of the log after `position`, in one transaction.
    async fn ask(&self, about_state: Command, position: LogId) -> Result<[Value; 2], ClientError> {
        let page = Command::new("XRANGE").key(self.id.log_key()).arg(format!("({position}"));
        let page = page.arg("+").arg("COUNT").int(LOG_PAGE_ENTRIES as i64);
        let replies = self.client.transaction(self.id.log_key(), vec![about_state, page]).await?;
        let unexpected = |replies: &[Value]| ClientError::unexpected("EXEC", &Value::Array(replies.to_vec()));
        let [about_state, page] = <[Value; 2]>::try_from(replies).map_err(|replies| unexpected(&replies))?;
        Ok([about_state.into_result()?, page.into_result()?])
    }

    /// The command that reads the header of the state ([`State::decode_header`]). Its reply is empty if there
    /// is no state.
    pub fn state_header_command(&self) -> Command {
        Command::new("GETRANGE").key(self.id.state_key()).int(0).int(HEADER_BYTES as i64 - 1)
    }

    /// The command that adds an edit to the log. A caller can use it in a transaction of its own.
    pub fn log_command(&self, update: &[u8]) -> Command {
        Command::new("XADD").key(self.id.log_key()).arg("*").arg(UPDATE_FIELD).arg(update)
    }

    /// The same for an empty log, which then goes on after this position.
    pub fn log_command_at(&self, position: LogId, update: &[u8]) -> Command {
        Command::new("XADD").key(self.id.log_key()).arg(position.to_string()).arg(UPDATE_FIELD).arg(update)
    }
}

fn state(answer: Value) -> Result<State, ClientError> {
    let unexpected = ClientError::unexpected("GET", &answer);
    State::decode(&answer.into_bytes().ok_or(unexpected)?).map_err(bad_state)
}

fn bad_state(error: super::state::BadState) -> ClientError {
    ClientError::Protocol(ProtocolError::Reply(error.to_string()))
}
