//! Publishes edits to their document's log and channel.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::{Bytes, BytesMut};
use parking_lot::Mutex;
use tokio::sync::{Semaphore, oneshot};

use super::barrier::{InFlightEdit, ShardPublisher};
use super::batch::{BatchEntry, OpenDocuments};
use super::log::{AUTHOR_FIELD, UPDATE_FIELD};
use super::log_id::LogId;
use super::segment::UnsavedEdit;
use super::unsaved::UnsavedTracker;
use crate::client::address::Address;
use crate::client::command::{Command, Route};
use crate::client::core::{Core, LaneSelector, Payload};
use crate::client::error::ClientError;
use crate::client::handle::Client;
use crate::client::nodes::Lane;
use crate::time::{Instant, timeout_at};
use shared::limits::{MESSAGE_BYTES_MAX, UNSAVED_BYTES_MAX};
use shared::names::DocumentId;
use shared::protocol::message::{encode_with_author, is_valid_author_suffix};
use shared::resp::{Value, write};

/// Maximum overhead of a sync message, in bytes.
const MESSAGE_HEADER_BYTES: usize = 12;

/// Number of commands in an edit's transaction, including `MULTI` and `EXEC`.
pub(super) const EDIT_COMMANDS: usize = 4;

/// Tracks all edits a client is publishing.
#[derive(Debug)]
pub(crate) struct Publishers {
    pub(super) core: Arc<Core>,
    shards: Mutex<BTreeMap<Address, Arc<ShardPublisher>>>,
    /// Number of edits that are in progress or were abandoned.
    not_saved: AtomicUsize,
    room: Arc<Semaphore>,
    pub(super) open_documents: OpenDocuments,
}

impl LaneSelector for Publishers {
    type Guard = InFlightEdit;

    fn choose(&self, node: &Address) -> (Lane, InFlightEdit) {
        self.shard(node).begin_edit()
    }
}

impl Publishers {
    pub(crate) fn new(core: Arc<Core>) -> Publishers {
        let room = Arc::new(Semaphore::new(UNSAVED_BYTES_MAX));
        Publishers {
            core,
            shards: Mutex::default(),
            not_saved: AtomicUsize::new(0),
            room,
            open_documents: OpenDocuments::default(),
        }
    }

    fn shard(&self, node: &Address) -> Arc<ShardPublisher> {
        let mut shards = self.shards.lock();
        Arc::clone(shards.entry(node.clone()).or_insert_with(|| Arc::new(ShardPublisher::new(node.clone()))))
    }

    fn owner(&self, document: &DocumentId) -> Option<Arc<ShardPublisher>> {
        Some(self.shard(self.core.topology.map().owner(document.slot())?))
    }

    /// Sends a command with the next batch for the document's shard. Returns true if it succeeded.
    pub(super) async fn try_batch_command(
        self: &Arc<Self>,
        document: &DocumentId,
        command: &Command,
    ) -> bool {
        let Some(shard) = self.owner(document) else { return false };
        let (reply, result) = oneshot::channel();
        shard.add_to_batch(BatchEntry::Command(command.to_request(), reply), self);
        result.await.is_ok()
    }

    /// Publishes an edit: one transaction with `XADD` to its log and `SPUBLISH` on its channel. Returns its
    /// position in the log.
    pub(super) async fn publish(
        self: &Arc<Self>,
        document: &DocumentId,
        update: Bytes,
        author: Bytes,
        unsaved: &Arc<UnsavedTracker>,
    ) -> Result<LogId, ClientError> {
        if update.len() > MESSAGE_BYTES_MAX - MESSAGE_HEADER_BYTES {
            let bytes_max = MESSAGE_BYTES_MAX - MESSAGE_HEADER_BYTES;
            return Err(ClientError::TooLong { what: "an edit", bytes: update.len(), bytes_max });
        }

        self.not_saved.fetch_add(1, Ordering::Relaxed);
        // Dropping the edit releases its number, even if this call fails or is canceled.
        let mut edit = UnsavedEdit {
            document: document.clone(),
            update,
            author: if is_valid_author_suffix(&author) { author } else { Bytes::new() },
            unsaved: Arc::downgrade(unsaved),
            number: unsaved.begin(),
            _room: None,
        };

        let deadline = Instant::now() + self.core.config.call_deadline;
        let share = u32::try_from(edit.update.len().max(1)).unwrap_or(u32::MAX);
        // The rare paths are boxed, because every edit in flight has a copy of this future.
        let room = match Arc::clone(&self.room).try_acquire_many_owned(share) {
            Ok(room) => Ok(Ok(room)),
            Err(_) => Box::pin(timeout_at(deadline, Arc::clone(&self.room).acquire_many_owned(share))).await,
        };
        let Ok(Ok(room)) = room else {
            return Err(ClientError::Deadline("too many unsaved edits".to_owned()));
        };
        edit._room = Some(room);

        if let Some(shard) = self.owner(document) {
            let (reply, result) = oneshot::channel();
            shard.add_to_batch(BatchEntry::Edit(edit, reply), self);
            match result.await.map_err(|_| ClientError::Unknown("the client is shutting down".to_owned()))? {
                Ok(id) => return Ok(id),
                Err(returned) => edit = *returned,
            }
        }
        Box::pin(self.deliver(edit, deadline)).await.map_err(|(error, _)| error)
    }

    /// Delivers a single edit, with redirects and retries, and hands it to the receiving shard's barrier. On
    /// failure, returns the edit with the error.
    pub(super) async fn deliver(
        self: &Arc<Self>,
        edit: UnsavedEdit,
        deadline: Instant,
    ) -> Result<LogId, (ClientError, Box<UnsavedEdit>)> {
        // On a primary that evicts keys, any write could evict another document.
        if let Err(error) = self.core.capabilities.check(&self.core).await {
            return Err((error, Box::new(edit)));
        }

        let mut bytes = BytesMut::new();
        write_edit(&mut bytes, &edit);
        let payload =
            Payload::encoded_transaction(Route::Slot(edit.document.slot()), bytes.freeze(), EDIT_COMMANDS);
        let delivered = self.core.deliver_until(&payload, &**self, deadline).await;
        match delivered.and_then(|delivered| Ok((log_id(&delivered.values)?, delivered))) {
            Ok((id, delivered)) => {
                delivered.guard.mark_published(delivered.connection, edit, self);
                Ok(id)
            }
            Err(error) => Err((error, Box::new(edit))),
        }
    }

    /// Records that a barrier has confirmed these edits as saved.
    pub(super) fn record_saved(&self, edits: usize) {
        self.not_saved.fetch_sub(edits, Ordering::Relaxed);
    }
}

impl Client {
    /// Waits until no document has edits waiting to be *saved*. Returns the total number of edits this client
    /// has abandoned. Use with a timeout.
    pub async fn wait_until_all_saved(&self) -> usize {
        let publishers = &self.publishers;
        let _all = publishers.room.acquire_many(u32::try_from(UNSAVED_BYTES_MAX).unwrap_or(u32::MAX)).await;
        publishers.not_saved.load(Ordering::Relaxed)
    }
}

/// Encodes an edit's transaction. It is idempotent, since a duplicate log entry has no effect.
pub(super) fn write_edit(out: &mut BytesMut, UnsavedEdit { document, update, author, .. }: &UnsavedEdit) {
    let log = document.log_key();
    let channel = document.channel();
    let add: [&[u8]; 7] =
        [b"XADD", log.as_bytes(), b"*", UPDATE_FIELD.as_bytes(), update, AUTHOR_FIELD.as_bytes(), author];

    write::request_fast(out, &[b"MULTI"]);
    write::request_fast(out, if author.is_empty() { &add[..5] } else { &add[..] });
    write::request_fast(out, &[b"SPUBLISH", channel.as_bytes(), &encode_with_author(update, author)]);
    write::request_fast(out, &[b"EXEC"]);
}

/// Reads the log position from the results of an edit's transaction.
pub(super) fn log_id(values: &[Value]) -> Result<LogId, ClientError> {
    match values.first().unwrap_or(&Value::Null) {
        Value::Error(error) => Err(error.clone().into()),
        id if let Some(Ok(id)) = id.as_str().map(str::parse) => Ok(id),
        other => Err(ClientError::unexpected_reply("XADD", other)),
    }
}
