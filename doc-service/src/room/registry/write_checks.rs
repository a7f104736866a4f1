//! Checks whether a [written key](super::written_keys) holds a Redis client's edit, and if so, applies it.
//!
//! A key is checked at once. Later writes are only noted until a pause has passed, so a busy document costs
//! little. A check that finds only the service's own writes writes nothing, so it causes no further checks.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use rustidocs_runtime::client::document::CHANGED_KEYS;
use rustidocs_runtime::client::{ClientError, Command};
use rustidocs_runtime::nonblocking::or_pending;
use rustidocs_runtime::time::{Duration, Instant, sleep_until};
use shared::names::DocumentId;

use super::RoomRegistry;
use super::written_keys::{DocumentKey, KeyKind, WrittenKeys};
use crate::room::RoomMessage;
use crate::room::save::{external_write, snapshot};
use crate::store::catalog::{CatalogError, MetaLookup};

/// Maximum number of concurrent checks.
const CHECKS_AT_ONCE: usize = 32;

/// The pauses after a check. They end on multiples of the short one, so that checks share their round trips.
const SHORT_PAUSE: Duration = Duration::from_millis(250);
const LONG_PAUSE: Duration = Duration::from_secs(3);
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(10);

/// A snapshot is checked less often if it is large: there is one long pause for each multiple of this size.
const LARGE_SNAPSHOT_BYTES: usize = 64 * 1024;
const LONG_PAUSES_MAX: usize = 8;

/// The schedule for a key's next check.
struct NextCheck {
    pause: Duration,
    /// True if the key needs another check even if it is not written again.
    is_required: bool,
}

impl NextCheck {
    fn if_written(pause: Duration) -> NextCheck {
        NextCheck { pause, is_required: false }
    }

    fn required(pause: Duration) -> NextCheck {
        NextCheck { pause, is_required: true }
    }
}

impl RoomRegistry {
    /// Applies what Redis clients write to document keys, until the future is dropped. `on_edits` is called
    /// when `doc:{ID}:edits` may have new entries, and again later if it returns false. It must be quick.
    pub async fn follow_writes(
        self: &Arc<Self>,
        on_edits: impl Fn(&DocumentId) -> bool + Send + Sync + 'static,
    ) -> ! {
        let keys = Arc::new(WrittenKeys::new(on_edits));
        tokio::select! {
            biased;
            never = self.track_primaries(&keys) => never,
            never = self.check_written_keys(&keys) => never,
        }
    }

    async fn check_written_keys(self: &Arc<Self>, keys: &WrittenKeys) -> ! {
        let started_at = Instant::now();
        let mut paused: BTreeSet<(Instant, DocumentKey, bool)> = BTreeSet::new();
        let mut checks = FuturesUnordered::new();
        loop {
            let has_capacity = checks.len() < CHECKS_AT_ONCE;
            let due = or_pending(paused.first().map(|(due_at, ..)| sleep_until(*due_at)));
            let next = tokio::select! {
                biased;
                Some((key, NextCheck { pause, is_required })) = checks.next() => {
                    let steps = (started_at.elapsed() + pause).div_duration_f64(SHORT_PAUSE).ceil();
                    paused.insert((started_at + SHORT_PAUSE.mul_f64(steps), key, is_required));
                    None
                }
                () = due, if has_capacity => {
                    paused.pop_first().map(|(_, key, is_required)| (key, is_required))
                }
                key = keys.next_new(), if has_capacity => Some((key, true)),
            };

            let Some((key, is_required)) = next else { continue };
            let is_written = keys.take_written(&key, is_required);
            if is_written || is_required {
                checks.push(self.check(keys, key, is_written));
            }
        }
    }

    async fn check(
        self: &Arc<Self>,
        keys: &WrittenKeys,
        key: DocumentKey,
        is_written: bool,
    ) -> (DocumentKey, NextCheck) {
        let checked = match key.kind {
            KeyKind::Edits => Ok(NextCheck { pause: SHORT_PAUSE, is_required: !(keys.on_edits)(&key.id) }),
            // The room receives edits through its channel, and its saves read the log.
            KeyKind::Log if is_written && self.is_open(&key.id) => Ok(NextCheck::required(LONG_PAUSE)),
            KeyKind::Log => Box::pin(self.check_log(&key.id)).await.map_err(CatalogError::from),
            KeyKind::Snapshot => Box::pin(self.check_snapshot(&key.id)).await,
        };
        let next = checked.unwrap_or_else(|error| {
            tracing::debug!(document = %key.id, %error, "failed to check a written key; will retry");
            NextCheck::required(PAUSE_AFTER_FAILURE)
        });
        (key, next)
    }

    /// Ensures that the entries of a document's log reach its snapshot.
    async fn check_log(self: &Arc<Self>, id: &DocumentId) -> Result<NextCheck, ClientError> {
        if self.catch_up(id).await.is_some() {
            return Ok(NextCheck::if_written(SHORT_PAUSE));
        }

        // A subscriber is most likely another service, which is about to save the document.
        let client = &self.context.client;
        let count = Command::new("PUBSUB").arg("SHARDNUMSUB").key(id.channel()).idempotent();
        let count = client.call(count).await?;
        let has_subscribers = count.elements().and_then(|pair| pair.get(1)?.as_int()) != Some(0);
        if !has_subscribers && self.adopt(id).await? {
            return Ok(NextCheck::if_written(SHORT_PAUSE));
        }

        // The search for changed documents follows up until the edits have been announced.
        let changed = &CHANGED_KEYS[id.slot().range()];
        client.call(Command::new("SADD").key(changed).arg(id.as_str()).idempotent()).await?;
        Ok(NextCheck::if_written(LONG_PAUSE))
    }

    /// Turns a value that another client has written to the readable key into an edit.
    async fn check_snapshot(&self, id: &DocumentId) -> Result<NextCheck, CatalogError> {
        let context = &self.context;
        let (differs, bytes) = snapshot::check(&context.client, id).await?;
        let pause = LONG_PAUSE * (bytes / LARGE_SNAPSHOT_BYTES).min(LONG_PAUSES_MAX) as u32;
        if !differs {
            return Ok(NextCheck::if_written(pause));
        }

        if let Some(room) = self.rooms.get(id) {
            // The room may be busy or about to close, so the result is verified.
            let _ = room.try_send(RoomMessage::SnapshotDiffers);
            return Ok(NextCheck::required(pause.max(SHORT_PAUSE)));
        }

        // A hash or a list under a name that is not a document's belongs to another application.
        let key_type = context.client.call(Command::new("TYPE").key(id.snapshot_key())).await?;
        if key_type.as_str() == Some("string") || context.catalog.find(id).await? != MetaLookup::Nothing {
            external_write::ingest(context, id).await?;
        }
        Ok(NextCheck::if_written(pause))
    }
}
