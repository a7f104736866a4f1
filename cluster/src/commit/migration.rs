//! Command handling during slot migration (Redis Cluster specification, live resharding). This module checks,
//! while holding the key lock, whether a command can run on this node. It also handles keys that are in
//! transit to another node.
//!
//! Redis blocks all clients while it migrates a key. We keep serving other clients, so each partition tracks
//! which keys are in transit. In a migrating slot, a client that accesses an in-transit key waits for the
//! transfer to finish and is then redirected.

use shared::slot::Slot;

use super::route::{self, ClientFlags, Route};
use crate::command::keys::needs_whole_slot;
use crate::command::notify::KeyspaceEvent;
use crate::command::pending_effects::PendingEffects;
use crate::command::{Args, Clock, CommandError, CommandSpec, OwnedRequest, flag};
use crate::keyspace::blocked::WakeReason;
use crate::keyspace::{Partition, PartitionLocks, Partitions};
use crate::node::Node;
use crate::rdb;
use crate::topology::view::Ownership;

const MULTIPLE_KEYS: CommandError =
    CommandError::from_static("TRYAGAIN Multiple keys request during rehashing of slot");

/// Client flags with ASKING and READONLY set, since both were already checked during routing.
const ROUTED: ClientFlags = ClientFlags { asking: true, readonly: true };

/// Whether a command can run on a migrating slot.
pub(super) enum Decision {
    /// The command may run.
    Run,
    /// This key is being transferred to another node. The client waits for the transfer to finish.
    WaitForKey(Box<[u8]>),
}

/// Tracks which of the keys in a request or transaction exist on this node.
#[derive(Default)]
struct Presence {
    found: bool,
    missing: bool,
    several: bool,
    in_transit: Option<Box<[u8]>>,
}

impl Presence {
    fn check_keys(
        &mut self,
        partition: &Partition,
        spec: &CommandSpec,
        args: &Args<'_>,
        slot: Slot,
        now_ms: u64,
    ) {
        let mut seen = usize::from(self.found || self.missing);
        spec.keys.for_each_key(args, &mut |index| {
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

    /// Checks slot ownership to determine whether the command can run on this node.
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
pub(super) fn check_can_run(
    node: &Node,
    effects: &mut PendingEffects,
    locks: &mut PartitionLocks<'_>,
    (spec, args): (&CommandSpec, &Args<'_>),
    slot: Slot,
    clock: Clock,
) -> Result<Decision, CommandError> {
    // Read the owner once, so that both checks see the same one.
    let owner = node.view.owner(slot);
    route::check_slot_with_owner(&node.config(), &node.view, (slot, owner), spec.flags, ROUTED)?;
    // Sharded channels move with their slot, not key by key.
    if spec.has(flag::CHANNEL_KEYS) {
        return Ok(Decision::Run);
    }
    check_whole_slot((spec, args), slot, owner)?;
    let mut presence = Presence::default();
    presence.check_keys(locks.partition(slot.partition()), spec, args, slot, clock.now_ms);
    require_durable_migration(node, effects, presence.decide(slot, owner))
}

/// Rejects a command that operates on an entire slot if the slot is currently split across two nodes.
fn check_whole_slot(
    (spec, args): (&CommandSpec, &Args<'_>),
    slot: Slot,
    owner: Ownership,
) -> Result<(), CommandError> {
    if matches!(owner, Ownership::Migrating(_) | Ownership::Importing { .. }) && needs_whole_slot(spec, args)
    {
        return Err(CommandError::owned(format!(
            "TRYAGAIN The keys of slot {slot} are split across two nodes"
        )));
    }
    Ok(())
}

/// Checks whether a command queued after MULTI can run on this node. If the command must be rejected or must
/// wait for a key in transit, that happens when it is queued rather than at EXEC.
///
/// # Errors
///
/// Returns [`CommandError::InTransfer`] if a key is in transit. Returns a redirection or another error if the
/// command cannot run on this node while its slot is migrating.
#[inline]
pub fn check_queued(
    node: &Node,
    effects: &mut PendingEffects,
    (spec, args): (&CommandSpec, &Args<'_>),
    route: &Route,
    clock: Clock,
) -> Result<(), CommandError> {
    let Route::Slot(slot) = route else { return Ok(()) };
    if node.view.serves_slot(*slot) {
        return Ok(());
    }
    let stored = clock.database.stored_request(spec, args);
    let args = stored.as_ref().map_or(*args, OwnedRequest::args);
    let mut locks = PartitionLocks::One(node.keyspace.lock(slot.partition()));
    match check_can_run(node, effects, &mut locks, (spec, &args), *slot, clock)? {
        Decision::Run => Ok(()),
        Decision::WaitForKey(_) => Err(CommandError::InTransfer(*slot)),
    }
}

/// Checks all commands in a transaction.
#[cold]
pub(super) fn check_can_run_all<'q>(
    node: &Node,
    effects: &mut PendingEffects,
    locks: &mut PartitionLocks<'_>,
    queue: impl Iterator<Item = (&'q CommandSpec, Args<'q>)>,
    slot: Slot,
    clock: Clock,
) -> Result<(), CommandError> {
    let config = node.config();
    let owner = node.view.owner(slot);
    let mut presence = Presence::default();
    for (spec, args) in queue {
        route::check_slot_with_owner(&config, &node.view, (slot, owner), spec.flags, ROUTED)?;
        check_whole_slot((spec, &args), slot, owner)?;
        if !spec.has(flag::CHANNEL_KEYS) {
            let partition = locks.partition(slot.partition());
            presence.check_keys(partition, spec, &args, slot, clock.now_ms);
        }
    }
    match require_durable_migration(node, effects, presence.decide(slot, owner))? {
        Decision::Run => Ok(()),
        Decision::WaitForKey(_) => Err(CommandError::InTransfer(slot)),
    }
}

/// Delays the reply until the slot's migration state has been synced to `nodes.conf`, because ASK and ASKING
/// rely on that state. Called after the reply is determined, since the state is always recorded before a
/// reply can depend on it.
fn require_durable_migration(
    node: &Node,
    effects: &mut PendingEffects,
    decision: Result<Decision, CommandError>,
) -> Result<Decision, CommandError> {
    let Some(bus) = &node.bus else { return decision };
    // A replica elected to replace this node must redirect clients the same way.
    let is_sent = matches!(decision, Err(CommandError::Ask(..)));
    let unreported =
        (is_sent && node.replication.feeds.unconfirmed_migration_changes().is_some()).then_some(0);
    effects.unsynced_move = effects.unsynced_move.max(bus.unsynced.pending_revision()).max(unreported);
    decision
}

/// Records a change in a slot that may be migrating. Accessing a removed key results in ASK, which must not
/// be sent until the removal has reached every electable replica. Importing slots need no record, because
/// they never redirect. Called under the lock, after the change is logged.
#[inline]
pub(super) fn record_change(node: &Node, slot: Slot) {
    if !node.view.serves_slot(slot) && !matches!(node.view.owner(slot), Ownership::Importing { .. }) {
        node.replication.feeds.record_migrated_key();
    }
}

/// A guard for keys being transferred to another node. On drop, untransferred keys remain on this node, and
/// clients waiting for them retry.
pub struct InFlightKeys<'s> {
    node: &'s Node,
    effects: PendingEffects,
    keys: Vec<InFlightKey>,
}

/// A key in transit to another node.
pub struct InFlightKey {
    /// The stored key.
    pub key: Box<[u8]>,
    /// The value in RESTORE format.
    pub dump: Vec<u8>,
    /// Remaining TTL in milliseconds; 0 means no expiry.
    pub ttl_ms: u64,
}

impl<'s> InFlightKeys<'s> {
    /// Starts transferring the given keys, skipping any that do not exist.
    ///
    /// # Errors
    /// Fails if any of the keys is already in transit, or its value is damaged.
    pub fn begin(node: &'s Node, keys: &[&[u8]], now_ms: u64) -> Result<InFlightKeys<'s>, CommandError> {
        let mut keys_in_transit = InFlightKeys { node, effects: PendingEffects::default(), keys: Vec::new() };
        for &key in keys {
            if keys_in_transit.keys.iter().any(|other| *other.key == *key) {
                continue;
            }
            let slot = Slot::for_key(key);
            let mut partition = node.keyspace.lock(slot.partition());
            if partition.in_transit.iter().any(|other| **other == *key) {
                return Err(CommandError::from_static("TRYAGAIN The key is already being migrated"));
            }
            let entry = partition.find(slot, key).and_then(|position| partition.at(slot, position));
            let Some(entry) = entry.filter(|entry| entry.is_alive(now_ms)) else { continue };
            let ttl_ms = match entry.expiry() {
                crate::keyspace::entry::NEVER => 0,
                at => (at - now_ms).max(1),
            };
            let key = Box::from(key);
            let dump = rdb::dump(entry)?;
            partition.in_transit.push(Box::clone(&key));
            keys_in_transit.keys.push(InFlightKey { key, dump, ttl_ms });
        }
        Ok(keys_in_transit)
    }

    /// Returns the keys in transit.
    pub fn keys(&self) -> &[InFlightKey] {
        &self.keys
    }

    /// Finishes transferring the first key. The key is removed locally only if the target received it.
    ///
    /// # Errors
    /// Fails and keeps the key if it changed after being sent (only possible in a non-migrating slot), or if
    /// this node has become a replica.
    pub fn finish_first_key(&mut self, arrived: bool) -> Result<(), CommandError> {
        if self.keys.is_empty() {
            return Ok(());
        }
        let InFlightKey { key, dump, .. } = self.keys.remove(0);
        let slot = Slot::for_key(&key);
        let mut partition = self.node.keyspace.lock(slot.partition());
        let position = partition.find(slot, &key);
        let mut outcome = Ok(());
        if arrived && let Some(position) = position {
            if self.node.replication.is_replica() {
                outcome = Err(CommandError::ReadOnly);
            } else if partition.at(slot, position).is_some_and(|entry| rdb::dump(entry) == Ok(dump)) {
                partition.remove(slot, position);
                super::removal::report_removal(
                    self.node,
                    &mut self.effects,
                    &mut partition,
                    (slot, &key),
                    KeyspaceEvent::DELETED,
                );
                self.node.replication.feeds.record_migrated_key();
            } else {
                outcome = Err(CommandError::from_static(
                    "ERR The key changed during migration and remains on this node",
                ));
            }
        }
        finish_key_transfer(&mut partition, &key);
        outcome
    }
}

impl Drop for InFlightKeys<'_> {
    fn drop(&mut self) {
        for InFlightKey { key, .. } in &self.keys {
            finish_key_transfer(&mut self.node.keyspace.lock(Slot::for_key(key).partition()), key);
        }
        self.node.slot_migrations.settled.send_replace(());
    }
}

/// Ends a key's transfer and wakes waiting clients to retry.
fn finish_key_transfer(partition: &mut Partition, key: &[u8]) {
    partition.in_transit.retain(|other| **other != *key);
    for client in partition.blocked.blocked_on(key) {
        client.wake(WakeReason::Retry);
    }
}

/// Wakes clients blocked on slots this node no longer serves, so they retry and are redirected. On a replica,
/// blocked writers also retry, and get an error.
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
        let slot = Slot::for_key(key);
        let here = |owner| {
            matches!(owner, Ownership::Migrating(_) | Ownership::Importing { .. } | Ownership::InTransfer)
        };
        !node.view.serves_slot(slot) && !here(node.view.owner(slot))
    };
    for key in partition.blocked.keys() {
        let gone = gone(&key);
        for client in partition.blocked.blocked_on(key) {
            if gone || replica && client.writes {
                client.wake(WakeReason::Retry);
            }
        }
    }
}
