//! CLIENT TRACKING: pushes `invalidate` to a client when a key that it may hold changes.
//!
//! Two orders make a cache safe. A push never overtakes the reply that it voids, because a connection takes
//! pushes only between batches. And no reply overtakes an earlier push, because a batch begins with them.
//! With REDIRECT the messages take another connection, so neither order holds.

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
use crate::node::clients::Client;

/// The channel of the messages that a client with RESP2 gets for another one.
const CHANNEL: &[u8] = b"__redis__:invalidate";

/// The keys that a client hears of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// Those that it reads.
    Reads,
    /// Those that it reads after CLIENT CACHING YES.
    OptIn,
    /// Those that it reads, except after CLIENT CACHING NO.
    OptOut,
    /// All that have one of its prefixes.
    Broadcast,
}

/// The tracking of one connection. The keyspace holds it weakly, so dropping it ends the pushes.
pub struct Tracking {
    /// The keys that it hears of. This never changes from or to [`Mode::Broadcast`].
    pub(super) mode: Mode,
    /// True after CLIENT CACHING, for the next command or transaction.
    pub(super) caching: bool,
    pub(super) pushes: Arc<Pushes>,
}

/// The part of a client's tracking that writers use.
pub(super) struct Pushes {
    node: Arc<Node>,
    client: Arc<Client>,
    /// NOLOOP.
    pub(super) ignores_own: AtomicBool,
    /// The prefixes of BCAST. None of them begins with another one, except with the empty one.
    pub(super) prefixes: RwLock<BTreeSet<Vec<u8>>>,
}

impl Pushes {
    /// Returns the length of the prefix that a key has.
    fn prefix_len(&self, name: &[u8]) -> Option<usize> {
        let prefixes = self.prefixes.read();
        let nearest = prefixes.range::<[u8], _>((Bound::Unbounded, Bound::Included(name))).next_back();
        nearest.into_iter().chain(prefixes.first()).find(|prefix| name.starts_with(prefix)).map(Vec::len)
    }

    /// Sends one message to the client, or to that of its REDIRECT.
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
            (Some(_), Protocol::Resp2) if receiver.subscribed() => {
                write::push(&mut push, protocol, 3);
                write::bulk(&mut push, b"message");
                write::bulk(&mut push, CHANNEL);
            }
            // The client would take the message for a reply.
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

fn deliver(client: &Client, push: Vec<u8>) {
    if client.outbox.push(push.into()) > TRACKING_PUSH_BYTES_MAX {
        client.outbox.close();
    }
}

impl Tracker for Pushes {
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
    /// Begins to track for a client. For BCAST, the caller must hold no partition.
    pub(super) fn new(node: &Arc<Node>, client: &Arc<Client>, mode: Mode) -> Tracking {
        let pushes = Arc::new(Pushes {
            node: Arc::clone(node),
            client: Arc::clone(client),
            ignores_own: AtomicBool::new(false),
            prefixes: RwLock::default(),
        });
        let tracking = Tracking { mode, caching: false, pushes };
        node.keyspace.trackers.add(tracking.tracker());
        if mode == Mode::Broadcast {
            (0..PARTITIONS)
                .for_each(|index| node.keyspace.lock(index).tracked.broadcast_to(tracking.tracker()));
        }
        tracking
    }

    fn tracker(&self) -> Weak<dyn Tracker> {
        Arc::<Pushes>::downgrade(&self.pushes)
    }

    /// Returns true if the keys that the running command reads are tracked.
    fn tracks_reads(&self) -> bool {
        match self.mode {
            Mode::Reads => true,
            Mode::OptIn => self.caching,
            Mode::OptOut => !self.caching,
            Mode::Broadcast => false,
        }
    }

    /// Tracks the keys that a command reads. Call it before the command runs: a change in between then costs
    /// a needless push, and none is missed.
    #[cold]
    pub(super) fn before(&self, spec: &CommandSpec, args: &Args<'_>) {
        self.each_read(spec, args, |slot, name| {
            self.pushes.node.keyspace.lock(slot.partition()).tracked.track(slot, name, self.tracker());
        });
    }

    /// Does the same for a command that has run in a transaction, which still holds the locks of its keys.
    #[cold]
    pub(super) fn within(&self, running: &mut Transaction<'_>, spec: &CommandSpec, args: &Args<'_>) {
        self.each_read(spec, args, |slot, name| {
            running.partition(slot).tracked.track(slot, name, self.tracker())
        });
    }

    fn each_read(&self, spec: &CommandSpec, args: &Args<'_>, mut track: impl FnMut(Slot, &[u8])) {
        if spec.has(flag::READ) && self.tracks_reads() {
            spec.keys.each(args, &mut |index| track(Slot::of_key(args.at(index)), args.at(index)));
        }
    }
}

/// Voids cached keys of a partition. Another node may change them: their slot has left, or this node may have
/// been replaced. Or there are more than `tracking-table-max-keys`.
pub(super) fn tidy(node: &Node, partition: usize) {
    let tracked = &mut node.keyspace.lock(partition).tracked;
    if tracked.keys() == 0 {
        return;
    }
    let keys_max = node.config().tracked_keys_max;
    if keys_max != 0 {
        tracked.shrink_by(node.keyspace.tracked().keys.saturating_sub(keys_max));
    }
    if node.bus.is_some() {
        let is_leased = node.view.is_leased();
        tracked.invalidate_slots(|slot| !is_leased || !node.view.is_mine(slot));
    }
}
