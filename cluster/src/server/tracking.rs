//! CLIENT TRACKING: pushes `invalidate` to a client when a key it may have cached changes.
//!
//! Two ordering guarantees keep client caches correct. An invalidation is never sent before the reply that it
//! invalidates, because connections only dequeue push messages between batches. A reply is never sent before
//! an earlier invalidation, because each batch sends push messages first. With REDIRECT, messages use another
//! connection, so neither guarantee holds.

use std::collections::BTreeSet;
use std::ops::Bound;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::RwLock;
use shared::limits::{PARTITIONS, TRACKING_PUSH_BYTES_MAX};
use shared::resp::{Protocol, write};
use shared::slot::Slot;

use crate::command::{Args, CommandSpec, flag};
use crate::commit::Transaction;
use crate::keyspace::tracking::Tracker;
use crate::node::Node;
use crate::node::clients::ClientInfo;

/// The channel on which a RESP2 client receives redirected invalidations.
const CHANNEL: &[u8] = b"__redis__:invalidate";

/// Selects the keys a client is notified about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TrackingMode {
    /// All keys that the client reads.
    Reads,
    /// Keys that the client reads after CLIENT CACHING YES.
    OptIn,
    /// Keys that the client reads, except after CLIENT CACHING NO.
    OptOut,
    /// All keys that match one of the client's prefixes.
    Broadcast,
}

/// A connection's tracking state. The keyspace holds a weak reference, so dropping it stops the pushes.
pub struct Tracking {
    /// The tracking mode. Never changes to or from [`TrackingMode::Broadcast`].
    pub(super) mode: TrackingMode,
    /// True if CLIENT CACHING is in effect for the next command or transaction.
    pub(super) caching: bool,
    pub(super) pushes: Arc<InvalidationSender>,
}

/// The part of a client's tracking state that write commands use to send invalidations.
pub(super) struct InvalidationSender {
    node: Arc<Node>,
    client: Arc<ClientInfo>,
    /// True if the client is not notified of its own changes (NOLOOP).
    pub(super) ignores_own: AtomicBool,
    /// The BCAST prefixes. They never overlap, except for the empty prefix.
    pub(super) prefixes: RwLock<BTreeSet<Vec<u8>>>,
}

impl InvalidationSender {
    /// Returns the length of the prefix matching a key.
    fn prefix_len(&self, name: &[u8]) -> Option<usize> {
        let prefixes = self.prefixes.read();
        let nearest = prefixes.range::<[u8], _>((Bound::Unbounded, Bound::Included(name))).next_back();
        nearest.into_iter().chain(prefixes.first()).find(|prefix| name.starts_with(prefix)).map(Vec::len)
    }

    /// Sends a message to the client or its REDIRECT target.
    fn send(&self, names: Option<&[&[u8]]>) {
        let redirect = self.client.redirect.load(Ordering::Relaxed);
        let other = (redirect != 0).then(|| self.node.clients.get(redirect));
        let receiver = other.as_ref().and_then(Option::as_ref).unwrap_or(&self.client);
        let protocol = if receiver.resp3.load(Ordering::Relaxed) { Protocol::Resp3 } else { Protocol::Resp2 };
        let mut push = Vec::new();
        match (&other, protocol) {
            (Some(None), _) => {
                self.client.redirect_is_broken.store(true, Ordering::Relaxed);
                if protocol == Protocol::Resp3 {
                    write::push(&mut push, protocol, 2);
                    write::bulk(&mut push, b"tracking-redir-broken");
                    write::integer(&mut push, redirect as i64);
                    deliver(receiver, push);
                }
                return;
            }
            (_, Protocol::Resp3) => {
                write::push(&mut push, protocol, 2);
                write::bulk(&mut push, b"invalidate");
            }
            (Some(_), Protocol::Resp2) if receiver.is_subscribed() => {
                write::push(&mut push, protocol, 3);
                write::bulk(&mut push, b"message");
                write::bulk(&mut push, CHANNEL);
            }
            // The client would mistake the message for a reply.
            (_, Protocol::Resp2) => return,
        }
        match names {
            Some(names) => {
                write::array(&mut push, names.len());
                names.iter().for_each(|name| write::bulk(&mut push, name));
            }
            None => write::null(&mut push, protocol),
        }
        deliver(receiver, push);
    }
}

fn deliver(client: &ClientInfo, push: Vec<u8>) {
    if client.outbox.push(push.into()) > TRACKING_PUSH_BYTES_MAX {
        client.outbox.close();
    }
}

impl Tracker for InvalidationSender {
    fn invalidate(&self, names: Option<&[&[u8]]>) {
        let Some(names) = names else { return self.send(None) };
        // As in Redis, each prefix has its own message.
        let together = |one: &&[u8], other: &&[u8]| {
            self.prefix_len(one).is_some_and(|len| other.starts_with(&one[..len]))
        };
        names.chunk_by(together).for_each(|names| self.send(Some(names)));
    }

    fn ignores(&self, writer: u64) -> bool {
        writer == self.client.id && self.ignores_own.load(Ordering::Relaxed)
    }

    fn covers(&self, name: &[u8]) -> bool {
        self.prefix_len(name).is_some()
    }
}

impl Tracking {
    /// Starts tracking for a client. For BCAST, the caller must not hold any partition lock.
    pub(super) fn new(node: &Arc<Node>, client: &Arc<ClientInfo>, mode: TrackingMode) -> Tracking {
        let pushes = Arc::new(InvalidationSender {
            node: Arc::clone(node),
            client: Arc::clone(client),
            ignores_own: AtomicBool::new(false),
            prefixes: RwLock::default(),
        });
        let tracking = Tracking { mode, caching: false, pushes };
        node.keyspace.trackers.add(tracking.tracker());
        if mode == TrackingMode::Broadcast {
            (0..PARTITIONS)
                .for_each(|index| node.keyspace.lock(index).tracked.add_broadcast_client(tracking.tracker()));
        }
        tracking
    }

    fn tracker(&self) -> Weak<dyn Tracker> {
        Arc::<InvalidationSender>::downgrade(&self.pushes)
    }

    /// Returns true if the current command's reads are tracked.
    fn tracks_reads(&self) -> bool {
        match self.mode {
            TrackingMode::Reads => true,
            TrackingMode::OptIn => self.caching,
            TrackingMode::OptOut => !self.caching,
            TrackingMode::Broadcast => false,
        }
    }

    /// Tracks the keys that a command reads. Call this before executing the command, so that a concurrent
    /// change causes a spurious invalidation rather than a missed one.
    #[cold]
    pub(super) fn track_before_run(&self, spec: &CommandSpec, args: &Args<'_>) {
        self.for_each_read_key(spec, args, |slot, name| {
            self.pushes.node.keyspace.lock(slot.partition()).tracked.track(slot, name, self.tracker());
        });
    }

    /// Tracks the keys of a command that has just run inside a transaction. The transaction still holds the
    /// locks on those keys.
    #[cold]
    pub(super) fn track_in_transaction(
        &self,
        running: &mut Transaction<'_>,
        spec: &CommandSpec,
        args: &Args<'_>,
    ) {
        self.for_each_read_key(spec, args, |slot, name| {
            running.partition(slot).tracked.track(slot, name, self.tracker())
        });
    }

    fn for_each_read_key(&self, spec: &CommandSpec, args: &Args<'_>, mut track: impl FnMut(Slot, &[u8])) {
        if spec.has(flag::READ) && self.tracks_reads() {
            spec.keys.for_each_key(args, &mut |index| track(Slot::for_key(args.at(index)), args.at(index)));
        }
    }
}

/// Invalidates a partition's cached keys if another node may modify them (their slot moved, or this node may
/// have been replaced), or if they exceed `tracking-table-max-keys`.
pub(super) fn prune(node: &Node, partition: usize) {
    let tracked = &mut node.keyspace.lock(partition).tracked;
    if tracked.key_count() == 0 {
        return;
    }
    let keys_max = node.config().tracked_keys_max;
    if keys_max != 0 {
        tracked.shrink_by(node.keyspace.tracking_table_size().keys.saturating_sub(keys_max));
    }
    if node.bus.is_some() {
        let is_leased = node.view.has_lease();
        tracked.invalidate_slots(|slot| !is_leased || !node.view.serves_slot(slot));
    }
}
