//! Checks the readable keys of all open documents every few seconds, because another program may have written
//! a text there or removed it.
//!
//! One task sends the requests for all documents together, so that they share their system calls. A room is
//! woken only if its key has changed.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use rustidocs_runtime::client::Client;
use rustidocs_runtime::time::{Duration, sleep, timeout};
use shared::names::DocumentId;
use tokio::sync::mpsc;

use super::Directory;
use crate::room::RoomMessage;
use crate::room::save::snapshot;

/// Time between two rounds of checks.
const EVERY: Duration = Duration::from_secs(3);

/// A text is left out of one round for each time that it has this length.
const LONG_BYTES: usize = 64 * 1024;

/// Most rounds in a row without a check of a long text.
const SKIPPED_MAX: usize = 8;

/// Most checks that are sent together.
const AT_ONCE: usize = 256;

impl Directory {
    /// Checks the readable keys of the open documents, for ever.
    pub async fn check_snapshots(&self) {
        // For each long text, the number of rounds until its next check.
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

/// Tells the room if its key was changed. Returns the length of the value.
async fn check(client: &Client, id: &DocumentId, room: &mpsc::Sender<RoomMessage>) -> usize {
    // A shard that does not answer must not hold up the documents of the others.
    let Ok(Ok((differs, bytes))) = timeout(EVERY, snapshot::check(client, id)).await else { return 0 };
    if differs {
        // A room without a place for the message is busy, and its next save finds the value.
        let _ = room.try_send(RoomMessage::SnapshotDiffers);
    }
    bytes
}
