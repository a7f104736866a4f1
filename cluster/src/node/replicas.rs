//! Replica links and their acknowledgments, which determine whether a write is saved: [`Feeds::is_saved`].

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;
use persistence::{Generation, Store};
use rustidocs_runtime::time::{self, Instant};
use tokio::sync::{oneshot, watch};

use super::send_progress::SendProgress;
use crate::engine::failover::ConnectedReplica;
use crate::topology::CopyId;

/// An acknowledgment from a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ack {
    /// The latest generation of the primary's store that the replica has fully applied.
    pub applied: u64,
    /// The latest generation that the replica has fully persisted.
    pub durable: u64,
    /// Sum of the end offsets of the replica's logs.
    pub offset: u64,
}

/// One link to a replica.
#[derive(Debug)]
pub struct Feed {
    /// The replica's address and listening port.
    pub address: SocketAddr,
    /// The ID that identifies the replica within its shard. Only set in cluster mode.
    pub copy: Option<CopyId>,
    /// True if the replica has finished syncing and is receiving the replication stream.
    online: AtomicBool,
    applied: AtomicU64,
    durable: AtomicU64,
    offset: AtomicU64,
    last_received_ms: AtomicU64,
    /// True if the same replica has opened a newer link, in which case acks on this link are ignored.
    replaced: AtomicBool,
    sync_timer: SyncTimer,
}

/// Measures how long a disk takes to persist a generation. Holds the oldest generation that a client is
/// waiting for, and the time at which the wait was first observed.
#[derive(Debug, Default)]
struct SyncTimer(Mutex<Option<(u64, Instant)>>);

impl SyncTimer {
    /// Returns the age of the oldest pending generation, in milliseconds. Must be polled regularly.
    fn waited_ms(&self, durable: u64, wanted: u64) -> u64 {
        let (mut awaited, now) = (self.0.lock(), Instant::now());
        if awaited.is_none_or(|(generation, _)| durable >= generation) {
            *awaited = (wanted > durable).then_some((wanted, now));
        }
        awaited
            .map_or(0, |(_, since)| u64::try_from(now.duration_since(since).as_millis()).unwrap_or(u64::MAX))
    }
}

impl Feed {
    fn is_durable(&self, generation: u64) -> bool {
        self.is_online() && self.durable.load(Ordering::Relaxed) >= generation
    }

    /// Returns true if the replica has finished syncing and is receiving the replication stream.
    pub fn is_online(&self) -> bool {
        self.online.load(Ordering::Relaxed)
    }

    /// Returns the replica's replication offset, which is the sum of the end offsets of its logs.
    pub fn offset(&self) -> u64 {
        self.offset.load(Ordering::Relaxed)
    }

    /// Seconds since the replica's last message.
    pub fn lag_s(&self) -> u64 {
        time::now_ms().saturating_sub(self.last_received_ms.load(Ordering::Relaxed)) / 1_000
    }
}

/// All links to replicas.
#[derive(Debug, Default)]
pub struct Feeds {
    list: Mutex<FeedList>,
    /// Incremented on each acknowledgment so that waiting tasks recheck their conditions.
    acks: watch::Sender<u64>,
    /// The highest generation that any waiting client needs a replica to persist.
    wanted: watch::Sender<u64>,
    /// Incremented whenever all links are closed.
    ended: watch::Sender<u64>,
    /// Incremented when a client starts waiting for acks.
    asks: AtomicU64,
    /// Counts the changes to the shard's slots that must be sent to replicas. Starts at 1.
    shard_changes: AtomicU64,
    /// Number of changes to the shard's slots, plus the number of keys migrated to other nodes.
    departures: AtomicU64,
    /// How many of the events counted in `departures` have been persisted by all replicas eligible for
    /// failover.
    departures_known: AtomicU64,
    /// Per-replica send progress.
    pub sent: SendProgress,
    /// Timer for fsyncs on the local disk.
    sync_timer: SyncTimer,
    /// Timer for local writes, which can block a worker before any client has requested an fsync.
    write_timer: SyncTimer,
}

/// The replica links, and the set of replicas that must persist a write before it counts as saved.
#[derive(Debug, Default)]
struct FeedList {
    next: u64,
    links: BTreeMap<u64, Arc<Feed>>,
    /// The replicas that must persist a write before it counts as saved. `None` if no write can currently be
    /// saved.
    waited_for: Option<BTreeSet<CopyId>>,
    /// The generation that a replica must reach to be considered caught up. It starts at the latest
    /// generation when this node is promoted, and advances as generations are reported as saved.
    floor: u64,
    /// Tasks waiting for a generation to be saved, keyed by generation and waiter ID. Each task is woken
    /// once, when its generation is saved.
    waiting: BTreeMap<(u64, u64), oneshot::Sender<()>>,
}

impl FeedList {
    /// True if all required replicas have persisted the generation.
    fn is_saved(&self, generation: u64) -> bool {
        let has = |copy: &CopyId| {
            self.links.values().any(|feed| feed.copy == Some(*copy) && feed.is_durable(generation))
        };
        let saved = self.waited_for.as_ref().is_some_and(|copies| copies.iter().all(has));
        #[cfg(feature = "sim")]
        if !saved && self.waited_for.is_some() && rustidocs_runtime::sim::trigger_bug("saved-without-the-set")
        {
            return true;
        }
        saved
    }

    /// Wakes the tasks whose generation is saved.
    fn wake_save_waiters(&mut self) {
        while let Some(first) = self.waiting.first_entry().map(|first| *first.key())
            && self.is_saved(first.0)
        {
            self.floor = self.floor.max(first.0);
            if let Some(waiter) = self.waiting.remove(&first) {
                // The task may have stopped waiting.
                let _sent = waiter.send(());
            }
        }
    }
}

impl Feeds {
    /// Creates an empty set of links. In cluster mode, no write counts as saved until the required replicas
    /// have been set.
    pub fn new(cluster: bool) -> Feeds {
        let waited_for = if cluster { None } else { Some(BTreeSet::new()) };
        let list = Mutex::new(FeedList { waited_for, ..FeedList::default() });
        Feeds { list, shard_changes: AtomicU64::new(1), departures: AtomicU64::new(1), ..Feeds::default() }
    }
}

/// A task waiting for a generation to be saved. Deregisters on drop.
struct SaveWaiter<'f> {
    feeds: &'f Feeds,
    key: (u64, u64),
    receiver: oneshot::Receiver<()>,
}

impl SaveWaiter<'_> {
    async fn wait(mut self) {
        // The sender always sends before being dropped.
        let _sent = (&mut self.receiver).await;
    }
}

impl Drop for SaveWaiter<'_> {
    fn drop(&mut self) {
        if !self.receiver.is_terminated() {
            self.feeds.list.lock().waiting.remove(&self.key);
        }
    }
}

/// A registered link. Deregisters on drop.
pub(crate) struct FeedGuard<'f> {
    feeds: &'f Feeds,
    id: u64,
    feed: Arc<Feed>,
}

impl FeedGuard<'_> {
    /// Records that the replica has all data that existed when it connected.
    pub(crate) fn mark_online(&self) {
        self.feed.online.store(true, Ordering::Relaxed);
    }

    /// Records that everything up to this generation has been sent. Replies that depend on later writes are
    /// delayed until those writes have also been sent on this link.
    pub(crate) fn mark_sent(&self, generation: u64) {
        self.feeds.sent.mark_sent(self.id, generation);
    }

    /// Marks the replica as stalled. Replies stop waiting for this link until sending has caught up.
    pub(crate) fn mark_slow(&self) {
        self.feeds.sent.untrack(self.id);
    }

    /// True if the replica has opened a newer link.
    pub(crate) fn is_replaced(&self) -> bool {
        self.feed.replaced.load(Ordering::Relaxed)
    }

    /// Records an acknowledgment.
    pub(crate) fn record_ack(&self, ack: Ack) {
        self.feed.applied.store(ack.applied, Ordering::Relaxed);
        self.feed.durable.store(ack.durable, Ordering::Relaxed);
        self.feed.offset.store(ack.offset, Ordering::Relaxed);
        self.feed.last_received_ms.store(time::now_ms(), Ordering::Relaxed);
        self.feeds.notify_waiters();
    }
}

impl Drop for FeedGuard<'_> {
    fn drop(&mut self) {
        self.feeds.list.lock().links.remove(&self.id);
        self.feeds.sent.untrack(self.id);
        // Wake the tasks waiting for this replica's ack so that they recheck their condition.
        self.feeds.notify_waiters();
    }
}

impl Feeds {
    pub(crate) fn add(&self, address: SocketAddr, copy: Option<CopyId>) -> FeedGuard<'_> {
        let feed = Arc::new(Feed {
            address,
            copy,
            sync_timer: SyncTimer::default(),
            online: AtomicBool::new(false),
            applied: AtomicU64::new(0),
            durable: AtomicU64::new(0),
            offset: AtomicU64::new(0),
            last_received_ms: AtomicU64::new(time::now_ms()),
            replaced: AtomicBool::new(false),
        });
        let mut list = self.list.lock();
        for (_, older) in list.links.extract_if(.., |_, feed| copy.is_some() && feed.copy == copy) {
            older.replaced.store(true, Ordering::Relaxed);
        }
        let id = list.next;
        list.next += 1;
        list.links.insert(id, Arc::clone(&feed));
        FeedGuard { feeds: self, id, feed }
    }

    /// All links, oldest first.
    pub fn all(&self) -> Vec<Arc<Feed>> {
        self.list.lock().links.values().cloned().collect()
    }

    /// Records this node's promotion. In-sync replicas must have all writes up to `generation`.
    pub(crate) fn record_promotion(&self, generation: Generation) {
        self.list.lock().floor = generation.number();
    }

    /// Sets the replicas that must persist a write before it counts as saved. `None` means that no write can
    /// currently be saved.
    pub fn set_required_replicas(&self, copies: Option<BTreeSet<CopyId>>) {
        self.list.lock().waited_for = copies;
        self.notify_waiters();
    }

    /// True if no replica could be elected to replace this node.
    pub fn has_no_electable_replicas(&self) -> bool {
        self.list.lock().waited_for.as_ref().is_some_and(BTreeSet::is_empty)
    }

    /// Wakes waiting tasks after an ack or a change to the set of required replicas.
    fn notify_waiters(&self) {
        self.list.lock().wake_save_waiters();
        self.acks.send_modify(|count| *count += 1);
    }

    /// True if a locally persisted generation is saved, meaning that it cannot be lost in a failover. From
    /// then on, a replica must have this generation to be considered in sync.
    pub fn is_saved(&self, generation: Generation) -> bool {
        let mut list = self.list.lock();
        let number = generation.number();
        let saved = list.is_saved(number);
        if saved {
            list.floor = list.floor.max(number);
        }
        saved
    }

    /// Waits until all required replicas have persisted `generation`. The generation counts as saved once it
    /// is also on the local disk.
    pub async fn wait_saved(&self, generation: Generation) {
        let waits = {
            let mut list = self.list.lock();
            let (sender, receiver) = oneshot::channel();
            let key = (generation.number(), list.next);
            list.next += 1;
            list.waiting.insert(key, sender);
            list.wake_save_waiters();
            SaveWaiter { feeds: self, key, receiver }
        };
        waits.wait().await;
    }

    /// Returns the age of the oldest pending write or fsync on the local disk, in milliseconds.
    pub fn local_lag_ms(&self, store: &Store) -> u64 {
        let being_written = store.generation().number().saturating_sub(1);
        let writing = self.write_timer.waited_ms(store.written().number(), being_written);
        writing.max(self.sync_timer.waited_ms(store.durable().number(), store.requested_durable().number()))
    }

    /// Returns the state of the connected replicas for use in failover decisions.
    pub fn replica_states(&self, store: &Store) -> Vec<ConnectedReplica> {
        // Read the log offsets first, so that a replica that has reached them is known to have been fully
        // caught up at that point.
        let (end, pending) = (store.end_offsets().iter().sum::<u64>(), store.status().pending_bytes);
        // A replica is not to blame for data that this node has not managed to write and send.
        let wanted = store.written().number().min(*self.wanted.borrow());
        let list = self.list.lock();
        let follower = |feed: &Arc<Feed>| {
            Some(ConnectedReplica {
                copy: feed.copy?,
                follows: feed.is_online(),
                level: feed.is_durable(list.floor),
                behind_ms: feed.sync_timer.waited_ms(feed.durable.load(Ordering::Relaxed), wanted),
                caught_up: feed.is_online() && pending == 0 && feed.offset() == end,
            })
        };
        let followers: Vec<ConnectedReplica> = list.links.values().filter_map(follower).collect();
        let floor = list.floor;
        drop(list);
        // The primary is waiting on replicas that have not caught up, so have them sync immediately.
        if followers.iter().any(|follower| follower.follows && !follower.level) {
            self.request_generation(floor);
            // Without replicas, a generation can count as saved before it is written. Replicas only receive
            // written generations, and an idle primary writes none.
            if floor > store.written().number() {
                store.request_sync(store.generation());
            }
        }
        followers
    }

    /// Number of replicas that have applied everything up to this generation.
    pub fn count_applied(&self, generation: Generation) -> usize {
        self.count(|feed| feed.applied.load(Ordering::Relaxed) >= generation.number())
    }

    /// Returns the number of replicas that have persisted the given generation.
    pub fn count_durable(&self, generation: Generation) -> usize {
        self.count(|feed| feed.durable.load(Ordering::Relaxed) >= generation.number())
    }

    /// Number of online replicas that have sent a message within the last `lag_s_max` seconds.
    pub fn count_healthy(&self, lag_s_max: u64) -> usize {
        self.count(|feed| feed.lag_s() <= lag_s_max)
    }

    fn count(&self, holds: impl Fn(&Feed) -> bool) -> usize {
        self.list.lock().links.values().filter(|feed| feed.is_online() && holds(feed)).count()
    }

    /// Requests an immediate ack from the replicas.
    pub fn request_ack(&self) {
        self.asks.fetch_add(1, Ordering::AcqRel);
        // Wake the replication tasks that are waiting for new writes.
        self.wanted.send_modify(|_| {});
    }

    pub(crate) fn ack_requests(&self) -> u64 {
        self.asks.load(Ordering::Acquire)
    }

    /// Waits for a condition, rechecking after each ack.
    pub async fn wait_until(&self, is_true: impl Fn(&Feeds) -> bool) {
        let mut acks = self.acks.subscribe();
        while !is_true(self) {
            // The sender lives as long as `self`.
            if acks.changed().await.is_err() {
                return;
            }
        }
    }

    /// Asks the replicas to fsync this generation immediately.
    pub fn request_durable(&self, generation: Generation) {
        self.request_generation(generation.number());
    }

    fn request_generation(&self, number: u64) {
        self.wanted.send_if_modified(|wanted| {
            let more = number > *wanted;
            *wanted = (*wanted).max(number);
            more
        });
    }

    pub(crate) fn watch_requested(&self) -> watch::Receiver<u64> {
        self.wanted.subscribe()
    }

    /// Records a change to the shard's slots or transfers. Replicas are notified of the change before they
    /// can acknowledge any generation written after it.
    pub fn notify_shard_changed(&self) {
        self.shard_changes.fetch_add(1, Ordering::AcqRel);
        self.record_migrated_key();
        // Wake the replication tasks that are waiting for new writes.
        self.wanted.send_modify(|_| {});
    }

    pub(crate) fn shard_version(&self) -> u64 {
        self.shard_changes.load(Ordering::Acquire)
    }

    /// Records that a key was removed after moving to another node. The caller holds the key's lock and has
    /// logged the removal.
    pub fn record_migrated_key(&self) {
        self.departures.fetch_add(1, Ordering::AcqRel);
    }

    /// Returns the number of outgoing key migrations and shard changes, or `None` if every replica eligible
    /// for failover has received them all. If a replica were elected after missing some of these changes, it
    /// would serve keys that it no longer owns.
    pub fn unconfirmed_migration_changes(&self) -> Option<u64> {
        let departures = self.departures.load(Ordering::Acquire);
        (self.departures_known.load(Ordering::Acquire) < departures).then_some(departures)
    }

    /// Records how many outgoing key migrations and shard changes have been persisted by all replicas
    /// eligible for failover.
    pub fn confirm_migration_changes(&self, departures: u64) {
        self.departures_known.fetch_max(departures, Ordering::AcqRel);
    }

    /// Closes all links.
    pub(crate) fn close_all(&self) {
        self.ended.send_modify(|count| *count += 1);
    }

    pub(crate) fn watch_closed(&self) -> watch::Receiver<u64> {
        self.ended.subscribe()
    }
}

#[cfg(test)]
mod tests {
    use persistence::Config;
    use rustidocs_runtime::testing::TestDir;
    use shared::node_id::NodeId;

    use super::*;

    #[test]
    fn idle_primary_writes_the_generation_that_a_joining_replica_needs() {
        let folder = TestDir::new("replicas");
        let (store, _) = Store::open(&Config::new(folder.path()), &()).unwrap();
        let feeds = Feeds::new(true);
        feeds.set_required_replicas(Some(BTreeSet::new()));
        let unwritten = store.generation();
        assert!(feeds.is_saved(unwritten));

        let copy = CopyId { node: NodeId::from_bytes([1; NodeId::BYTES]), store: store.id() };
        let replica = feeds.add(([127, 0, 0, 1], 7001).into(), Some(copy));
        replica.mark_online();
        assert!(!feeds.replica_states(&store)[0].level);
        assert!(store.requested_durable() >= unwritten);
    }
}
