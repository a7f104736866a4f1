//! Polls the readable keys of all open documents every few seconds, in case another client has overwritten or
//! removed one.
//!
//! One task batches the requests for all documents to save system calls. A room is only woken if its key has
//! changed.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use rustidocs_runtime::client::Client;
use rustidocs_runtime::time::{Duration, sleep, timeout};
use shared::names::DocumentId;
use tokio::sync::mpsc;

use super::RoomRegistry;
use crate::room::RoomMessage;
use crate::room::save::snapshot;

/// Interval between rounds of checks.
const EVERY: Duration = Duration::from_secs(3);

/// Large documents are checked less often: one round is skipped for each multiple of this size.
const LONG_BYTES: usize = 64 * 1024;

/// Maximum consecutive rounds that a large document can skip.
const SKIPPED_MAX: usize = 8;

/// Maximum checks per batch.
const AT_ONCE: usize = 256;

impl RoomRegistry {
    /// Checks the open documents' readable keys in an endless loop.
    pub async fn check_snapshots(&self) {
        // Rounds until each large document's next check.
        let mut skips: BTreeMap<DocumentId, usize> = BTreeMap::new();
        loop {
            sleep(EVERY).await;
            let due = self.rooms.iter().filter(|room| !skips.contains_key(room.key()));
            let mut rooms: Vec<_> = due.map(|room| (room.key().clone(), room.value().clone())).collect();
            rooms.sort_unstable_by(|one, other| one.0.cmp(&other.0));
            skips.retain(|_, rounds| {
                *rounds -= 1;
                *rounds > 0
            });
            for rooms in rooms.chunks(AT_ONCE) {
                let lengths =
                    join_all(rooms.iter().map(|(id, room)| check(&self.context.client, id, room))).await;
                let long = rooms.iter().zip(lengths).filter(|(_, bytes)| *bytes >= LONG_BYTES);
                skips
                    .extend(long.map(|((id, _), bytes)| (id.clone(), (bytes / LONG_BYTES).min(SKIPPED_MAX))));
            }
        }
    }
}

/// Notifies the room if its key has changed. Returns the value's length.
async fn check(client: &Client, id: &DocumentId, room: &mpsc::Sender<RoomMessage>) -> usize {
    // An unresponsive shard must not delay documents on other shards.
    let Ok(Ok((differs, bytes))) = timeout(EVERY, snapshot::check(client, id)).await else { return 0 };
    if differs {
        // A room with a full inbox is busy, and its next save will detect the change.
        let _ = room.try_send(RoomMessage::SnapshotDiffers);
    }
    bytes
}
