//! Learns which document keys have been written, whether or not their documents are open
//! (`docs/decisions/redis-clients.md`).
//!
//! Each primary reports every write to a key that starts with `doc:{`, including the service's own. Writes
//! that happened while nobody was listening are found by a scan.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::future::try_join_all;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use rustidocs_runtime::client::{Address, Client, ClientError, Command, SubscriptionEvent};
use rustidocs_runtime::time::{Duration, sleep};
use shared::names::DocumentId;
use tokio::sync::{Notify, watch};

use super::RoomRegistry;
use crate::room::save::snapshot;

/// The start of every document key.
const PREFIX: &str = "doc:{";

/// Maximum number of keys that are waiting for a check, or for the pause after one to end.
const KEYS_MAX: usize = 100_000;

/// Interval at which the list of primaries is compared with the slot map.
const PRIMARIES_EVERY: Duration = Duration::from_secs(1);

/// Delay before retrying a failed scan or a rejected request to track keys.
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// Number of keys that a scan examines at once, and the pause after that.
const SCAN_KEYS_AT_ONCE: usize = 100;
const SCAN_PAUSE: Duration = Duration::from_millis(20);

/// The keys that Redis clients write to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum KeyKind {
    Edits,
    Log,
    Snapshot,
}

/// One key of a document.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct DocumentKey {
    pub(super) id: DocumentId,
    pub(super) kind: KeyKind,
}

/// The keys that need a check.
pub(super) struct WrittenKeys {
    state: Mutex<State>,
    added: Notify,
    /// Signaled when a key is dropped for lack of space.
    overflows: watch::Sender<()>,
    /// Starts applying a document's JSON edits. Returns false if it must be called again later.
    pub(super) on_edits: Box<dyn Fn(&DocumentId) -> bool + Send + Sync>,
}

#[derive(Default)]
struct State {
    /// The keys that are being followed, and whether each one was written since its last check began.
    is_written: HashMap<Box<[u8]>, bool>,
    /// The keys that are waiting for their first check.
    new: VecDeque<DocumentKey>,
}

impl KeyKind {
    /// All kinds, the most urgent first.
    const ALL: [KeyKind; 3] = [KeyKind::Edits, KeyKind::Log, KeyKind::Snapshot];

    fn suffix(self) -> &'static str {
        match self {
            KeyKind::Edits => "}:edits",
            KeyKind::Log => "}:log",
            KeyKind::Snapshot => "}",
        }
    }

    fn of(name: &[u8]) -> Option<KeyKind> {
        KeyKind::ALL.into_iter().find(|kind| name.ends_with(kind.suffix().as_bytes()))
    }
}

impl DocumentKey {
    fn parse(name: &[u8], kind: KeyKind) -> Option<DocumentKey> {
        let id = str::from_utf8(name).ok()?.strip_prefix(PREFIX)?.strip_suffix(kind.suffix())?;
        Some(DocumentKey { id: id.parse().ok()?, kind })
    }

    fn name(&self) -> String {
        [PREFIX, self.id.as_str(), self.kind.suffix()].concat()
    }

    /// Returns false if the key is known to hold nothing new. Does not read its value.
    async fn looks_written(&self, client: &Client) -> Result<bool, ClientError> {
        let looks_written = match self.kind {
            KeyKind::Edits => {
                let length = client.call(Command::new("XLEN").key(self.id.edits_key())).await;
                length.map(|length| length.as_int() != Some(0))
            }
            KeyKind::Log => snapshot::has_unannounced_entries(client, &self.id).await,
            KeyKind::Snapshot => snapshot::has_unexpected_length(client, &self.id).await,
        };
        match looks_written {
            // One corrupt or inaccessible document must not stop the scan.
            Err(ClientError::Server(_) | ClientError::Discarded(_)) => Ok(self.kind == KeyKind::Edits),
            looks_written => looks_written,
        }
    }
}

impl WrittenKeys {
    pub(super) fn new(on_edits: impl Fn(&DocumentId) -> bool + Send + Sync + 'static) -> WrittenKeys {
        WrittenKeys {
            state: Mutex::default(),
            added: Notify::new(),
            overflows: watch::Sender::new(()),
            on_edits: Box::new(on_edits),
        }
    }

    /// Records a write. This runs for every keystroke, which usually finds its key already being followed.
    fn record(&self, name: &[u8]) {
        let Some(kind) = KeyKind::of(name) else { return };
        if let Some(is_written) = self.state.lock().is_written.get_mut(name) {
            *is_written = true;
            return;
        }

        let Some(key) = DocumentKey::parse(name, kind) else { return };
        if kind == KeyKind::Edits && (self.on_edits)(&key.id) {
            return;
        }

        let mut state = self.state.lock();
        if state.is_written.len() >= KEYS_MAX {
            self.overflows.send_replace(());
        } else if state.is_written.insert(name.into(), true).is_none() {
            state.new.push_back(key);
            self.added.notify_one();
        }
    }

    /// Waits for a key that was not being followed. It is followed until [`Self::take_written`] drops it.
    /// Cancel safe.
    pub(super) async fn next_new(&self) -> DocumentKey {
        loop {
            if let Some(key) = self.state.lock().new.pop_front() {
                return key;
            }
            self.added.notified().await;
        }
    }

    /// Returns whether a key was written since the last call. If not, stops following it, unless `keep` is
    /// true.
    pub(super) fn take_written(&self, key: &DocumentKey, keep: bool) -> bool {
        let name = key.name();
        let mut state = self.state.lock();
        let is_written = state.is_written.get_mut(name.as_bytes()).is_some_and(std::mem::take);
        if !is_written && !keep {
            state.is_written.remove(name.as_bytes());
        }
        is_written
    }

    fn is_crowded(&self) -> bool {
        self.state.lock().is_written.len() >= KEYS_MAX / 2
    }
}

impl RoomRegistry {
    /// Records the writes on all primaries until the future is dropped.
    pub(super) async fn track_primaries(&self, keys: &Arc<WrittenKeys>) -> ! {
        let client = &self.context.client;
        let track = |node: Address| async move {
            let retired = async {
                while client.slot_map().shard_by_primary(&node).is_some() {
                    sleep(PRIMARIES_EVERY).await;
                }
            };
            tokio::select! {
                biased;
                () = retired => {}
                never = self.track_primary(&node, keys) => match never {},
            }
            node
        };

        let mut tracked = BTreeSet::new();
        let mut trackers = FuturesUnordered::new();
        loop {
            for shard in client.slot_map().shards() {
                if tracked.insert(shard.primary.clone()) {
                    trackers.push(Box::pin(track(shard.primary.clone())));
                }
            }
            tokio::select! {
                biased;
                Some(node) = trackers.next() => {
                    tracked.remove(&node);
                }
                () = sleep(PRIMARIES_EVERY) => {}
            }
        }
    }

    async fn track_primary(&self, node: &Address, keys: &Arc<WrittenKeys>) -> ! {
        let mut overflows = keys.overflows.subscribe();
        let mut has_warned = false;
        loop {
            let recorder = keys.clone();
            let tracking = self.context.client.track_writes(node, PREFIX, move |name| recorder.record(name));
            let mut tracking = match tracking.await {
                Ok(tracking) => tracking,
                Err(ClientError::Server(error)) => {
                    if !std::mem::replace(&mut has_warned, true) {
                        tracing::warn!(%node, %error, "failed to track keys; scanning for writes instead");
                    }
                    self.scan_until_done(node, keys).await;
                    sleep(RETRY_AFTER).await;
                    continue;
                }
                // The attempt has already waited for the node.
                Err(_) => continue,
            };

            self.scan_until_done(node, keys).await;
            loop {
                let event = tokio::select! {
                    biased;
                    event = tracking.next() => event,
                    _ = overflows.changed() => Some(SubscriptionEvent::Resumed),
                };
                match event {
                    Some(SubscriptionEvent::Resumed) => self.scan_until_done(node, keys).await,
                    Some(_) => {}
                    None => break,
                }
            }
        }
    }

    async fn scan_until_done(&self, node: &Address, keys: &WrittenKeys) {
        while let Err(error) = self.scan(node, keys).await {
            tracing::debug!(%node, %error, "failed to scan for written documents; will retry");
            sleep(RETRY_AFTER).await;
        }
    }

    /// Finds the writes on one primary that may not have been reported.
    async fn scan(&self, node: &Address, keys: &WrittenKeys) -> Result<(), ClientError> {
        let client = &self.context.client;
        let map = client.slot_map();
        let open = BTreeSet::from_iter(self.rooms.iter().map(|room| room.key().clone()));
        for id in open.iter().filter(|id| map.owner(id.slot()) == Some(node)) {
            keys.record(id.snapshot_key().as_bytes());
        }

        for kind in KeyKind::ALL {
            let pattern = [PREFIX, "*", kind.suffix()].concat();
            let mut cursor = None;
            loop {
                let page = client.scan_page(node, &pattern, &mut cursor).await?;
                for names in page.chunks(SCAN_KEYS_AT_ONCE) {
                    try_join_all(names.iter().map(|name| examine(client, name, kind, keys))).await?;
                    sleep(SCAN_PAUSE).await;
                }
                if cursor.is_none() {
                    break;
                }
                sleep(if keys.is_crowded() { RETRY_AFTER } else { SCAN_PAUSE }).await;
            }
        }
        Ok(())
    }
}

async fn examine(
    client: &Client,
    name: &Bytes,
    kind: KeyKind,
    keys: &WrittenKeys,
) -> Result<(), ClientError> {
    if let Some(key) = DocumentKey::parse(name, kind)
        && key.looks_written(client).await?
    {
        keys.record(name);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn key_is_followed_until_a_check_finds_it_unchanged() {
        let keys = WrittenKeys::new(|_| true);
        for name in ["doc:{a}:meta", "doc:{a}:edits", "doc:{}", "doc:{a}:x}", "doc:{a}:log", "doc:{a}:log"] {
            keys.record(name.as_bytes());
        }
        let log = keys.next_new().now_or_never().unwrap();
        assert_eq!(log.name(), log.id.log_key());
        assert_eq!(keys.next_new().now_or_never(), None);

        assert!(keys.take_written(&log, false));
        keys.record(b"doc:{a}:log");
        assert_eq!(keys.next_new().now_or_never(), None);
        assert!(keys.take_written(&log, false));
        assert!(!keys.take_written(&log, false));
        keys.record(b"doc:{a}:log");
        assert_eq!(keys.next_new().now_or_never(), Some(log));
    }
}
