//! All links to replicas, and their acknowledgements. They decide if a write is saved: [`Feeds::is_saved`].

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;
use persistence::{Generation, Store};
use rustidocs_runtime::time::{self, Instant};
use tokio::sync::{oneshot, watch};

use super::sent::Sent;
use crate::engine::failover::Follower;
use crate::topology::CopyId;

/// An acknowledgement of a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ack {
    /// The generation of the primary's store up to which the replica has applied everything.
    pub applied: u64,
    /// The generation up to which it has everything on disk.
    pub durable: u64,
    /// Sum of the ends of its logs.
    pub offset: u64,
}

/// One link to a replica.
#[derive(Debug)]
pub struct Feed {
    /// The replica's address, with the port that it listens on.
    pub address: SocketAddr,
    /// The replica as a copy of its shard, in cluster mode.
    pub copy: Option<CopyId>,
    /// True if it has everything and follows.
    online: AtomicBool,
    applied: AtomicU64,
    durable: AtomicU64,
    offset: AtomicU64,
    heard_ms: AtomicU64,
    /// True if the same copy has opened a newer link. Then acknowledgements over this link are ignored.
    replaced: AtomicBool,
    /// A generation that a client waits for and that the replica does not have on disk, and the time since
    /// which this is so.
    awaited: Mutex<Option<(u64, Instant)>>,
}

impl Feed {
    fn is_durable(&self, generation: u64) -> bool {
        self.is_online() && self.durable.load(Ordering::Relaxed) >= generation
    }

    /// Time for which a client has waited until the replica has something on disk, milliseconds.
    fn behind_ms(&self, wanted: u64) -> u64 {
        let (mut awaited, durable, now) =
            (self.awaited.lock(), self.durable.load(Ordering::Relaxed), Instant::now());
        let held = awaited.is_none_or(|(generation, _)| durable >= generation);
        if held {
            *awaited = (wanted > durable).then_some((wanted, now));
        }
        awaited
            .map_or(0, |(_, since)| u64::try_from(now.duration_since(since).as_millis()).unwrap_or(u64::MAX))
    }

    /// True if it has everything and follows.
    pub fn is_online(&self) -> bool {
        self.online.load(Ordering::Relaxed)
    }

    /// The replication offset: the sum of the ends of its logs.
    pub fn offset(&self) -> u64 {
        self.offset.load(Ordering::Relaxed)
    }

    /// Time since its last message, seconds.
    pub fn lag_s(&self) -> u64 {
        time::now_ms().saturating_sub(self.heard_ms.load(Ordering::Relaxed)) / 1_000
    }
}

/// All links to replicas.
#[derive(Debug)]
pub struct Feeds {
    list: Mutex<List>,
    /// Counts acknowledgements, so that waiting tasks check again.
    acks: watch::Sender<u64>,
    /// The highest generation that a client wants on a replica's disk.
    wanted: watch::Sender<u64>,
    /// Counts the times at which all links were ended.
    ended: watch::Sender<u64>,
    /// Counts the clients that began to wait for acknowledgements.
    asks: AtomicU64,
    /// Counts changes of the shard's slots that replicas must know, from 1.
    shard_changes: AtomicU64,
    /// Counts these changes, and the keys that left for another node.
    departures: AtomicU64,
    /// The part of this count that all electable copies have on disk.
    departures_known: AtomicU64,
    /// The progress of sending to the replicas.
    pub sent: Sent,
}

/// The links, and the copies that a write needs to be called saved.
#[derive(Debug)]
struct List {
    next: u64,
    links: BTreeMap<u64, Arc<Feed>>,
    /// The copies that must have a write on disk before it is called saved. `None`: nothing can be saved now.
    waited_for: Option<BTreeSet<CopyId>>,
    /// The newest generation that was here when this node became primary, or was called saved since. A
    /// replica that has it is level.
    floor: u64,
    /// Tasks that wait until a generation is saved, by that generation and a number of their own. Each is
    /// woken once, when it is saved.
    waiting: BTreeMap<(u64, u64), oneshot::Sender<()>>,
}

impl List {
    /// True if all copies that must have a generation have it on disk.
    fn is_saved(&self, generation: u64) -> bool {
        let has = |copy: &CopyId| {
            self.links.values().any(|feed| feed.copy == Some(*copy) && feed.is_durable(generation))
        };
        let saved = self.waited_for.as_ref().is_some_and(|copies| copies.iter().all(has));
        #[cfg(feature = "sim")]
        if !saved && self.waited_for.is_some() && rustidocs_runtime::sim::strikes("saved-without-the-set") {
            return true;
        }
        saved
    }

    /// Wakes the tasks whose generation is saved.
    fn wake_saved(&mut self) {
        while let Some(first) = self.waiting.first_entry().map(|first| *first.key())
            && self.is_saved(first.0)
        {
            self.floor = self.floor.max(first.0);
            if let Some(waiter) = self.waiting.remove(&first) {
                // The task may have stopped waiting.
                let _told = waiter.send(());
            }
        }
    }
}

impl Feeds {
    /// The links of a node. In a cluster, nothing is saved before the node knows which copies that needs.
    pub fn new(cluster: bool) -> Feeds {
        let waited_for = if cluster { None } else { Some(BTreeSet::new()) };
        Feeds {
            list: Mutex::new(List {
                next: 0,
                links: BTreeMap::new(),
                waited_for,
                floor: 0,
                waiting: BTreeMap::new(),
            }),
            acks: watch::Sender::new(0),
            wanted: watch::Sender::new(0),
            ended: watch::Sender::new(0),
            asks: AtomicU64::new(0),
            shard_changes: AtomicU64::new(1),
            departures: AtomicU64::new(1),
            departures_known: AtomicU64::new(0),
            sent: Sent::default(),
        }
    }
}

/// A task that waits until a generation is saved. When dropped, it leaves the list of waiting tasks.
struct Waits<'f> {
    feeds: &'f Feeds,
    key: (u64, u64),
    told: oneshot::Receiver<()>,
}

impl Waits<'_> {
    async fn until_told(mut self) {
        // The other end always sends before it is dropped.
        let _told = (&mut self.told).await;
    }
}

impl Drop for Waits<'_> {
    fn drop(&mut self) {
        if !self.told.is_terminated() {
            self.feeds.list.lock().waiting.remove(&self.key);
        }
    }
}

/// A link in the list. When dropped, it leaves the list.
pub(crate) struct Listed<'f> {
    feeds: &'f Feeds,
    id: u64,
    feed: Arc<Feed>,
}

impl Listed<'_> {
    /// Records that the replica has everything that was there when it connected.
    pub(crate) fn online(&self) {
        self.feed.online.store(true, Ordering::Relaxed);
    }

    /// Records that everything up to this generation was sent. Replies that depend on later writes wait for
    /// this link.
    pub(crate) fn sent(&self, generation: u64) {
        self.feeds.sent.sent(self.id, generation);
    }

    /// Records that the replica takes nothing. Replies do not wait for this link until the replica has been
    /// sent everything again.
    pub(crate) fn is_slow(&self) {
        self.feeds.sent.skip(self.id);
    }

    /// True if the replica has opened a newer link.
    pub(crate) fn is_replaced(&self) -> bool {
        self.feed.replaced.load(Ordering::Relaxed)
    }

    /// Records an acknowledgement.
    pub(crate) fn acked(&self, ack: Ack) {
        self.feed.applied.store(ack.applied, Ordering::Relaxed);
        self.feed.durable.store(ack.durable, Ordering::Relaxed);
        self.feed.offset.store(ack.offset, Ordering::Relaxed);
        self.feed.heard_ms.store(time::now_ms(), Ordering::Relaxed);
        self.feeds.changed();
    }
}

impl Drop for Listed<'_> {
    fn drop(&mut self) {
        self.feeds.list.lock().links.remove(&self.id);
        self.feeds.sent.skip(self.id);
        // Tasks that wait for its acknowledgement check again.
        self.feeds.changed();
    }
}

impl Feeds {
    pub(crate) fn add(&self, address: SocketAddr, copy: Option<CopyId>) -> Listed<'_> {
        let feed = Arc::new(Feed {
            address,
            copy,
            awaited: Mutex::default(),
            online: AtomicBool::new(false),
            applied: AtomicU64::new(0),
            durable: AtomicU64::new(0),
            offset: AtomicU64::new(0),
            heard_ms: AtomicU64::new(time::now_ms()),
            replaced: AtomicBool::new(false),
        });
        let mut list = self.list.lock();
        for (_, older) in list.links.extract_if(.., |_, feed| copy.is_some() && feed.copy == copy) {
            older.replaced.store(true, Ordering::Relaxed);
        }
        let id = list.next;
        list.next += 1;
        list.links.insert(id, Arc::clone(&feed));
        Listed { feeds: self, id, feed }
    }

    /// All links, oldest first.
    pub fn all(&self) -> Vec<Arc<Feed>> {
        self.list.lock().links.values().cloned().collect()
    }

    /// Records that this node is a primary now. Copies in sync must have everything up to this generation.
    pub(crate) fn begin(&self, generation: Generation) {
        self.list.lock().floor = generation.number();
    }

    /// Sets the copies that must have a write on disk before it is called saved. `None`: nothing can be saved
    /// now.
    pub fn wait_for(&self, copies: Option<BTreeSet<CopyId>>) {
        self.list.lock().waited_for = copies;
        self.changed();
    }

    /// True if no other copy could be elected in this node's place.
    pub fn is_alone(&self) -> bool {
        self.list.lock().waited_for.as_ref().is_some_and(BTreeSet::is_empty)
    }

    /// Wakes waiting tasks after an acknowledgement, or after a change of the copies that saved needs.
    fn changed(&self) {
        self.list.lock().wake_saved();
        self.acks.send_modify(|count| *count += 1);
    }

    /// True if a generation that is on this node's disk is saved: no failover loses it. Copies that are in
    /// sync later must have it too.
    pub fn is_saved(&self, generation: Generation) -> bool {
        let mut list = self.list.lock();
        let number = generation.number();
        let saved = list.is_saved(number);
        if saved {
            list.floor = list.floor.max(number);
        }
        saved
    }

    /// Waits until this generation is on disk in all other copies that must have it. It is saved once it is
    /// also on this node's disk.
    pub async fn until_saved(&self, generation: Generation) {
        let waits = {
            let mut list = self.list.lock();
            let (sender, told) = oneshot::channel();
            let key = (generation.number(), list.next);
            list.next += 1;
            list.waiting.insert(key, sender);
            list.wake_saved();
            Waits { feeds: self, key, told }
        };
        waits.until_told().await;
    }

    /// The state of the connected replicas, for failover.
    pub fn followers(&self, store: &Store) -> Vec<Follower> {
        // These are read first. A replica that has this much had everything at that moment.
        let (end, pending) = (store.ends().iter().sum::<u64>(), store.status().pending_bytes);
        let wanted = *self.wanted.borrow();
        let list = self.list.lock();
        let follower = |feed: &Arc<Feed>| {
            Some(Follower {
                copy: feed.copy?,
                follows: feed.is_online(),
                level: feed.is_durable(list.floor),
                behind_ms: feed.behind_ms(wanted),
                caught_up: feed.is_online() && pending == 0 && feed.offset() == end,
            })
        };
        let followers: Vec<Follower> = list.links.values().filter_map(follower).collect();
        let floor = list.floor;
        drop(list);
        // The primary waits for replicas that are not level yet, so they sync at once.
        if followers.iter().any(|follower| follower.follows && !follower.level) {
            self.want(floor);
        }
        followers
    }

    /// Number of replicas that have applied everything up to this generation.
    pub fn holding(&self, generation: Generation) -> usize {
        self.count(|feed| feed.applied.load(Ordering::Relaxed) >= generation.number())
    }

    /// Number of replicas that have it on disk.
    pub fn on_disk(&self, generation: Generation) -> usize {
        self.count(|feed| feed.durable.load(Ordering::Relaxed) >= generation.number())
    }

    /// Number of replicas that follow and sent something within this many seconds.
    pub fn good(&self, lag_s_max: u64) -> usize {
        self.count(|feed| feed.lag_s() <= lag_s_max)
    }

    fn count(&self, holds: impl Fn(&Feed) -> bool) -> usize {
        self.list.lock().links.values().filter(|feed| feed.is_online() && holds(feed)).count()
    }

    /// Asks the replicas for an acknowledgement at once.
    pub fn ask(&self) {
        self.asks.fetch_add(1, Ordering::AcqRel);
        // This wakes the feeds that wait for new writes.
        self.wanted.send_modify(|_| {});
    }

    pub(crate) fn asks(&self) -> u64 {
        self.asks.load(Ordering::Acquire)
    }

    /// Waits until the condition is true. It is checked after each acknowledgement.
    pub async fn until(&self, is_true: impl Fn(&Feeds) -> bool) {
        let mut acks = self.acks.subscribe();
        while !is_true(self) {
            // The sender lives as long as `self`.
            if acks.changed().await.is_err() {
                return;
            }
        }
    }

    /// Asks the replicas to sync this generation at once.
    pub fn want_on_disk(&self, generation: Generation) {
        self.want(generation.number());
    }

    fn want(&self, number: u64) {
        self.wanted.send_if_modified(|wanted| {
            let more = number > *wanted;
            *wanted = (*wanted).max(number);
            more
        });
    }

    pub(crate) fn wanted(&self) -> watch::Receiver<u64> {
        self.wanted.subscribe()
    }

    /// Records that the slots of the shard or its transfers have changed. Replicas are told before they can
    /// acknowledge a generation that is not written yet.
    pub fn shard_changed(&self) {
        self.shard_changes.fetch_add(1, Ordering::AcqRel);
        self.keys_left();
        // This wakes the feeds that wait for new writes.
        self.wanted.send_modify(|_| {});
    }

    pub(crate) fn shard_change(&self) -> u64 {
        self.shard_changes.load(Ordering::Acquire)
    }

    /// Records that a key was removed because it is on another node now. The caller holds the lock of the key
    /// and has logged the removal.
    pub fn keys_left(&self) {
        self.departures.fetch_add(1, Ordering::AcqRel);
    }

    /// The number of departures and changes of the shard, if some electable copy may not know them all. If
    /// such a copy were elected, it would answer for keys that are not its own any more. `None` if all copies
    /// know them.
    pub fn departures_unknown(&self) -> Option<u64> {
        let departures = self.departures.load(Ordering::Acquire);
        (self.departures_known.load(Ordering::Acquire) < departures).then_some(departures)
    }

    /// Records that all these copies have this many departures on disk.
    pub fn departures_are_known(&self, departures: u64) {
        self.departures_known.fetch_max(departures, Ordering::AcqRel);
    }

    /// Ends all links.
    pub(crate) fn end(&self) {
        self.ended.send_modify(|count| *count += 1);
    }

    pub(crate) fn ended(&self) -> watch::Receiver<u64> {
        self.ended.subscribe()
    }
}
