//! Slots that move between nodes (Redis Cluster specification, live resharding). This file decides under the
//! lock of the keys which commands run here, and handles keys that are being sent to another node.
//!
//! Redis blocks everything while it moves a key. Here other clients go on, so the partition lists the keys
//! that are being sent. In a migrating slot, clients that use such a key wait until it has arrived, and are
//! then redirected.

use shared::slot::Slot;

use super::route::{self, ClientFlags, Route};
use crate::command::keys::needs_whole_slot;
use crate::command::notify::Event;
use crate::command::pending_effects::PendingEffects;
use crate::command::{Args, Clock, CommandError, CommandSpec, Request, flag};
use crate::keyspace::blocked::Wake;
use crate::keyspace::{Partition, PartitionLocks, Partitions};
use crate::node::Node;
use crate::rdb;
use crate::topology::view::Ownership;

const MULTIPLE_KEYS: CommandError =
    CommandError::text("TRYAGAIN Multiple keys request during rehashing of slot");

/// Flags of the client as if ASKING and READONLY were given: they were checked when the request was routed.
const ROUTED: ClientFlags = ClientFlags { asking: true, readonly: true };

/// Decision about a command on a slot that is moving.
pub(super) enum Decision {
    /// The command may run.
    Run,
    /// This key of the command is being sent to another node. The client waits until it has arrived there.
    WaitForKey(Box<[u8]>),
}

/// Presence of the keys of a request or a transaction on this node.
#[derive(Default)]
struct Presence {
    found: bool,
    missing: bool,
    several: bool,
    in_transit: Option<Box<[u8]>>,
}

impl Presence {
    fn look(&mut self, partition: &Partition, spec: &CommandSpec, args: &Args<'_>, slot: Slot, now_ms: u64) {
        let mut seen = usize::from(self.found || self.missing);
        spec.keys.each(args, &mut |index| {
            let key = args.at(index);
            let entry = partition.find(slot, key).and_then(|position| partition.at(slot, position));
            let alive = entry.is_some_and(|entry| entry.is_alive(now_ms));
            self.found |= alive;
            self.missing |= !alive;
            seen += 1;
            if self.in_transit.is_none() && partition.in_transit.iter().any(|other| **other == *key) {
                self.in_transit = Some(key.into());
            }
        });
        self.several |= seen > 1;
    }

    /// Decides if the command may run here, from the ownership of the slot.
    fn decide(self, slot: Slot, owner: Ownership) -> Result<Decision, CommandError> {
        match owner {
            Ownership::Migrating(_) if self.in_transit.is_some() => {
                Ok(self.in_transit.map_or(Decision::Run, Decision::WaitForKey))
            }
            Ownership::Migrating(_) if self.missing && self.found => Err(MULTIPLE_KEYS),
            Ownership::Migrating(to) if self.missing => Err(CommandError::Ask(slot, to)),
            Ownership::Importing { .. } if self.several && self.missing => Err(MULTIPLE_KEYS),
            _ => Ok(Decision::Run),
        }
    }
}

/// Decides if a command may run here. Called under the lock, because the slot may have moved since the
/// request was routed.
#[cold]
pub(super) fn may_run(
    node: &Node,
    effects: &mut PendingEffects,
    locks: &mut PartitionLocks<'_>,
    (spec, args): (&CommandSpec, &Args<'_>),
    slot: Slot,
    clock: Clock,
) -> Result<Decision, CommandError> {
    // The owner is read only once, so that both checks see the same one.
    let owner = node.view.owner(slot);
    route::serves_owned(&node.config(), &node.view, (slot, owner), spec.flags, ROUTED)?;
    // Sharded channels move with their slot, not key by key.
    if spec.has(flag::CHANNEL_KEYS) {
        return Ok(Decision::Run);
    }
    check_whole_slot((spec, args), slot, owner)?;
    let mut presence = Presence::default();
    presence.look(locks.partition(slot.partition()), spec, args, slot, clock.now_ms);
    depend_on_move(node, effects, presence.decide(slot, owner))
}

/// Refuses a command that needs all keys of a slot while these are on two nodes.
fn check_whole_slot(
    (spec, args): (&CommandSpec, &Args<'_>),
    slot: Slot,
    owner: Ownership,
) -> Result<(), CommandError> {
    if matches!(owner, Ownership::Migrating(_) | Ownership::Importing { .. }) && needs_whole_slot(spec, args)
    {
        return Err(CommandError::owned(format!("TRYAGAIN The keys of slot {slot} are on two nodes")));
    }
    Ok(())
}

/// Decides if a command that is queued after MULTI may run here. It is refused now and not at EXEC, or waits
/// for a key that is being sent.
///
/// # Errors
///
/// [`CommandError::InTransfer`] if a key is being sent. A redirection or refusal if the command cannot run
/// here while its slot migrates.
#[inline]
pub fn check_queued(
    node: &Node,
    effects: &mut PendingEffects,
    (spec, args): (&CommandSpec, &Args<'_>),
    route: &Route,
    clock: Clock,
) -> Result<(), CommandError> {
    let Route::Slot(slot) = route else { return Ok(()) };
    if node.view.is_mine(*slot) {
        return Ok(());
    }
    let stored = clock.database.stored_request(spec, args);
    let args = stored.as_ref().map_or(*args, Request::args);
    let mut locks = PartitionLocks::One(node.keyspace.lock(slot.partition()));
    match may_run(node, effects, &mut locks, (spec, &args), *slot, clock)? {
        Decision::Run => Ok(()),
        Decision::WaitForKey(_) => Err(CommandError::InTransfer(*slot)),
    }
}

/// Does the same for all commands of a transaction.
#[cold]
pub(super) fn may_run_all<'q>(
    node: &Node,
    effects: &mut PendingEffects,
    locks: &mut PartitionLocks<'_>,
    queue: impl Iterator<Item = (&'q CommandSpec, Args<'q>)>,
    slot: Slot,
    clock: Clock,
) -> Result<(), CommandError> {
    let (config, owner) = (node.config(), node.view.owner(slot));
    let mut presence = Presence::default();
    for (spec, args) in queue {
        route::serves_owned(&config, &node.view, (slot, owner), spec.flags, ROUTED)?;
        check_whole_slot((spec, &args), slot, owner)?;
        if !spec.has(flag::CHANNEL_KEYS) {
            let partition = locks.partition(slot.partition());
            presence.look(partition, spec, &args, slot, clock.now_ms);
        }
    }
    match depend_on_move(node, effects, presence.decide(slot, owner))? {
        Decision::Run => Ok(()),
        Decision::WaitForKey(_) => Err(CommandError::InTransfer(slot)),
    }
}

/// Makes the reply wait until `nodes.conf` with the state of the slot is on disk, because ASK and ASKING rely
/// on it. Called when the reply is known, because the state is recorded before a reply can depend on it.
fn depend_on_move(
    node: &Node,
    effects: &mut PendingEffects,
    decision: Result<Decision, CommandError>,
) -> Result<Decision, CommandError> {
    let Some(bus) = &node.bus else { return decision };
    // A replica that is elected in place of this node must redirect clients in the same way.
    let is_sent = matches!(decision, Err(CommandError::Ask(..)));
    let untold = (is_sent && node.replication.feeds.departures_unknown().is_some()).then_some(0);
    effects.unsynced_move = effects.unsynced_move.max(bus.unsynced.latest()).max(untold);
    decision
}

/// Records a change in a slot that may be migrating. If the change removed a key, clients get ASK for it.
/// They must not get it before every replica that could be elected knows that the key is gone. Importing
/// slots need no record, because they redirect no client. Called under the lock, when the change is in the
/// log.
#[inline]
pub(super) fn changed(node: &Node, slot: Slot) {
    if !node.view.is_mine(slot) && !matches!(node.view.owner(slot), Ownership::Importing { .. }) {
        node.replication.feeds.keys_left();
    }
}

/// Keys that are being sent to another node. When this is dropped, keys that have not arrived stay here, and
/// the clients that waited for them try again.
pub struct KeysInTransit<'s> {
    node: &'s Node,
    effects: PendingEffects,
    keys: Vec<KeyInTransit>,
}

/// A key that is being sent to another node.
pub struct KeyInTransit {
    /// Its stored key.
    pub key: Box<[u8]>,
    /// Its value in the format of RESTORE.
    pub dump: Vec<u8>,
    /// Remaining time to live, milliseconds; 0 means no deadline.
    pub ttl_ms: u64,
}

impl<'s> KeysInTransit<'s> {
    /// Begins to send those of the keys that exist.
    ///
    /// # Errors
    /// One of them is being sent already.
    pub fn begin(node: &'s Node, keys: &[&[u8]], now_ms: u64) -> Result<KeysInTransit<'s>, CommandError> {
        let mut keys_in_transit =
            KeysInTransit { node, effects: PendingEffects::default(), keys: Vec::new() };
        for &key in keys {
            if keys_in_transit.keys.iter().any(|other| *other.key == *key) {
                continue;
            }
            let slot = Slot::of_key(key);
            let mut partition = node.keyspace.lock(slot.partition());
            if partition.in_transit.iter().any(|other| **other == *key) {
                return Err(CommandError::text("TRYAGAIN The key is being migrated already"));
            }
            let entry = partition.find(slot, key).and_then(|position| partition.at(slot, position));
            let Some(entry) = entry.filter(|entry| entry.is_alive(now_ms)) else { continue };
            let ttl_ms = match entry.deadline() {
                crate::keyspace::entry::NEVER => 0,
                at => (at - now_ms).max(1),
            };
            let (key, dump) = (Box::from(key), rdb::dump(entry));
            partition.in_transit.push(Box::clone(&key));
            keys_in_transit.keys.push(KeyInTransit { key, dump, ttl_ms });
        }
        Ok(keys_in_transit)
    }

    /// Returns the keys that are being sent.
    pub fn keys(&self) -> &[KeyInTransit] {
        &self.keys
    }

    /// Ends the sending of the first key. If it has arrived, it is removed here. If not, it stays.
    ///
    /// # Errors
    /// The key stays if it has changed since it was sent, which happens only in a slot that is not migrating.
    /// It also stays if this node has become a replica.
    pub fn end_first(&mut self, arrived: bool) -> Result<(), CommandError> {
        if self.keys.is_empty() {
            return Ok(());
        }
        let KeyInTransit { key, dump, .. } = self.keys.remove(0);
        let slot = Slot::of_key(&key);
        let mut partition = self.node.keyspace.lock(slot.partition());
        let position = partition.find(slot, &key);
        let mut outcome = Ok(());
        if let (true, Some(position)) = (arrived, position) {
            if self.node.replication.is_replica() {
                outcome = Err(CommandError::ReadOnly);
            } else if partition.at(slot, position).is_some_and(|entry| rdb::dump(entry) == dump) {
                partition.remove(slot, position);
                super::removal::removed(
                    self.node,
                    &mut self.effects,
                    &mut partition,
                    (slot, &key),
                    Event::DELETED,
                );
                self.node.replication.feeds.keys_left();
            } else {
                outcome =
                    Err(CommandError::text("ERR The key changed while it was migrated: it is still here"));
            }
        }
        end_transit(&mut partition, &key);
        outcome
    }
}

impl Drop for KeysInTransit<'_> {
    fn drop(&mut self) {
        for KeyInTransit { key, .. } in &self.keys {
            end_transit(&mut self.node.keyspace.lock(Slot::of_key(key).partition()), key);
        }
        self.node.slot_migrations.settled.send_replace(());
    }
}

/// Ends the transit of a key. The clients that waited for it try again.
fn end_transit(partition: &mut Partition, key: &[u8]) {
    partition.in_transit.retain(|other| **other != *key);
    for client in partition.blocked.of(key) {
        client.wake(Wake::Retry);
    }
}

/// Wakes clients that wait for keys of slots that this node does not serve any more. They try again and are
/// redirected. On a replica, clients that wait to change a key try again too, and get an error.
pub fn redirect_blocked(node: &Node, index: usize) {
    let replica = node.replication.is_replica();
    if node.bus.is_none() && !replica {
        return;
    }
    let partition = node.keyspace.lock(index);
    if partition.blocked.is_empty() {
        return;
    }
    let gone = |key: &&[u8]| {
        let slot = Slot::of_key(key);
        let here = |owner| {
            matches!(owner, Ownership::Migrating(_) | Ownership::Importing { .. } | Ownership::InTransfer)
        };
        !node.view.is_mine(slot) && !here(node.view.owner(slot))
    };
    for key in partition.blocked.keys() {
        let gone = gone(&key);
        for client in partition.blocked.of(key) {
            if gone || replica && client.writes {
                client.wake(Wake::Retry);
            }
        }
    }
}
