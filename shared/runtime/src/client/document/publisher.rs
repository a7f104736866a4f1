//! Publishes edits to their document's log and channel.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::barrier::{InFlightEdit, ShardPublisher};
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
use shared::resp::Value;

/// Maximum overhead of a sync message, in bytes.
const MESSAGE_HEADER_BYTES: usize = 12;

/// Tracks all edits a client is publishing.
#[derive(Debug)]
pub(crate) struct Publishers {
    pub(super) core: Arc<Core>,
    shards: Mutex<BTreeMap<Address, Arc<ShardPublisher>>>,
    /// Number of edits that are in progress or were abandoned.
    not_saved: AtomicUsize,
    room: Arc<Semaphore>,
}

impl LaneSelector for Publishers {
    type Guard = InFlightEdit;

    fn choose(&self, node: &Address) -> (Lane, InFlightEdit) {
        let mut shards = self.shards.lock();
        let shard = shards.entry(node.clone()).or_insert_with(|| Arc::new(ShardPublisher::new(node.clone())));
        shard.begin_edit()
    }
}

impl Publishers {
    pub(crate) fn new(core: Arc<Core>) -> Publishers {
        let room = Arc::new(Semaphore::new(UNSAVED_BYTES_MAX));
        Publishers { core, shards: Mutex::new(BTreeMap::new()), not_saved: AtomicUsize::new(0), room }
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
        let number = unsaved.begin();
        let number_guard = SequenceGuard { unsaved, number };
        let deadline = Instant::now() + self.core.config.call_deadline;
        let share = u32::try_from(update.len().max(1)).unwrap_or(u32::MAX);
        let Ok(Ok(room)) = timeout_at(deadline, Arc::clone(&self.room).acquire_many_owned(share)).await
        else {
            return Err(ClientError::Deadline("too many unsaved edits".to_owned()));
        };
        number_guard.disarm();
        let edit = UnsavedEdit {
            document: document.clone(),
            update,
            author: if is_valid_author_suffix(&author) { author } else { Bytes::new() },
            unsaved: Arc::downgrade(unsaved),
            number,
            _room: room,
        };
        self.deliver(edit).await.map_err(|(error, _)| error)
    }

    /// Delivers an edit and hands it to the receiving shard's barrier. On failure, returns the edit with the
    /// error.
    pub(super) async fn deliver(
        self: &Arc<Self>,
        edit: UnsavedEdit,
    ) -> Result<LogId, (ClientError, UnsavedEdit)> {
        // On a primary that evicts keys, any write could evict another document.
        if let Err(error) = self.core.capabilities.check(&self.core).await {
            return Err((error, edit));
        }
        match self.core.deliver(&payload(&edit), &**self).await {
            Ok(delivered) => {
                let id = log_id(&delivered.values);
                match id {
                    Ok(id) => {
                        delivered.guard.mark_published(delivered.connection, edit, self);
                        Ok(id)
                    }
                    Err(error) => Err((error, edit)),
                }
            }
            Err(error) => Err((error, edit)),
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
        let publishers = self.publishers();
        let _all = publishers.room.acquire_many(u32::try_from(UNSAVED_BYTES_MAX).unwrap_or(u32::MAX)).await;
        publishers.not_saved.load(Ordering::Relaxed)
    }
}

/// Builds an edit's transaction. It is idempotent, since a duplicate log entry has no effect.
fn payload(edit: &UnsavedEdit) -> Payload {
    let mut log =
        Command::new("XADD").key(edit.document.log_key()).arg("*").arg(UPDATE_FIELD).arg(&edit.update);
    if !edit.author.is_empty() {
        log = log.arg(AUTHOR_FIELD).arg(&edit.author);
    }
    let send = Command::new("SPUBLISH")
        .key(edit.document.channel())
        .arg(encode_with_author(&edit.update, &edit.author));
    let commands = [log.idempotent(), send.idempotent()];
    Payload::transaction(Route::Slot(edit.document.slot()), &commands)
}

fn log_id(values: &[Value]) -> Result<LogId, ClientError> {
    match values.first() {
        Some(Value::Error(error)) => Err(error.clone().into()),
        Some(value) => value
            .as_str()
            .and_then(|id| id.parse().ok())
            .ok_or_else(|| ClientError::unexpected_reply("XADD", value)),
        None => Err(ClientError::unexpected_reply("XADD", &Value::Null)),
    }
}

/// The sequence number of an edit that is still waiting for buffer capacity. Dropping the guard marks the
/// edit as no longer pending.
struct SequenceGuard<'a> {
    unsaved: &'a UnsavedTracker,
    number: u64,
}

impl SequenceGuard<'_> {
    /// Disarms the guard, making the [`UnsavedEdit`] responsible for marking the edit as finished.
    fn disarm(self) {
        std::mem::forget(self);
    }
}

impl Drop for SequenceGuard<'_> {
    fn drop(&mut self) {
        self.unsaved.finish(self.number);
    }
}
