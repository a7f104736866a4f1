//! The only place where writes happen. It runs commands under the locks that they need, and gives all their
//! effects one order for each slot.
//!
//! All of this happens under the lock. The handler changes the keyspace, and the effect is appended to the
//! log. Then clients that waited for a changed key are served, and their effects follow. A transaction does
//! the same with several handlers and one write to the log.
//!
//! # Layout
//!
//! - [`route`]: finds the locks for a request, and checks that this node serves its slot.
//! - [`effects`]: appends effects to the log; [`blocked`]: clients that wait for keys.
//! - [`moving`]: slots and keys that move to another node.
//! - [`undeclared`]: keys that a script names while it runs.
//! - [`globals`]: values that belong to no slot.
//! - [`import`]: snapshots and commands of a Redis or Valkey.
//! - [`removal`]: keys that the node removes by itself; [`eviction`]: removes keys when the data is larger
//!   than allowed.

mod blocked;
mod effects;
pub mod eviction;
mod globals;
pub mod import;
mod moving;
mod removal;
pub mod route;
mod undeclared;

use shared::slot::Slot;

pub use self::blocked::{KeyWait, has_lost_stream, leave};
pub use self::globals::change_global;
pub use self::moving::{KeyInTransit, KeysInTransit, check_queued, redirect_blocked};
pub use self::removal::{empty, evict, expire_key, forget, forget_all, remove_expired};

use self::blocked::enqueue;
use self::effects::{log, note};
use self::moving::Decision;
use self::route::Route;
use crate::command::key_context::KeyContext;
use crate::command::pending_effects::{PendingEffects, WaitForKeys};
use crate::command::spec::KeysHandler;
use crate::command::{Args, Clock, CommandError, CommandSpec, Group, Reply, Request, flag};
use crate::keyspace::blocked::Wake;
use crate::keyspace::database::Database;
use crate::keyspace::{Keyspace, Partition, PartitionLocks, Partitions};
use crate::node::Node;
use crate::pubsub::PubSub;

/// Outcome of a command.
pub enum Outcome {
    /// The command has run and replied.
    Done,
    /// The client waits for keys. There is no reply yet.
    Blocked(KeyWait),
}

/// Runs one command on keys. Its arguments have stored keys ([`Database::stored_request`]).
///
/// # Errors
///
/// The error of the handler. Also if this replica or the migration of the slot does not allow the command, or
/// the log refuses its effects.
pub fn run(
    node: &Node,
    effects: &mut PendingEffects,
    (spec, handler, args): (&'static CommandSpec, KeysHandler, Args<'_>),
    route: &Route,
    clock: Clock,
    reply: &mut Reply<'_>,
) -> Result<Outcome, CommandError> {
    let mut locks = lock(&node.keyspace, route);
    // This is checked under the lock. Once the node is a replica, only its primary changes keys here.
    let replica = node.replication.is_replica();
    if replica {
        check_on_replica(node, spec)?;
    }
    // During a pause, not even a read changes the data.
    let keeps_expired =
        replica || spec.has(flag::READ) && (node.clients.paused().is_some() || cannot_cache(node, spec));
    let clock = Clock { keeps_expired, ..clock };
    effects.start(!matches!(route, Route::Slot(_)));
    let slot = slot_of(route);
    if let Some(slot) = slot.filter(|slot| !node.view.is_mine(*slot)) {
        match moving::may_run(node, effects, &mut locks, (spec, &args), slot, clock)? {
            Decision::Run => {}
            Decision::WaitForKey(key) => {
                let again = Some(Request::copy(&args));
                let wait = WaitForKeys { keys: vec![key], timeout_ms: None, again };
                return Ok(Outcome::Blocked(enqueue(
                    &mut locks,
                    wait,
                    (spec, &args),
                    None,
                    reply.protocol(),
                )));
            }
        }
    }
    sample(node, effects, (spec, &args), clock);
    let context =
        KeyContext::new(&mut locks, effects, slot, clock, (!spec.has(flag::WRITE), true), &node.pubsub);
    let result = context.run(handler, args, reply);
    if result.is_ok()
        && let Some(wait) = effects.wait.take()
    {
        reply.cut();
        let wait = enqueue(&mut locks, wait, (spec, &args), slot, reply.protocol());
        finish(node, &mut locks, effects, slot, None, clock)?;
        return Ok(Outcome::Blocked(wait));
    }
    let finished = finish(node, &mut locks, effects, slot, Some((spec, args)), clock);
    drop(locks);
    effects.removed.clear();
    finished?;
    result.map(|()| Outcome::Done)
}

/// Runs the commands of a transaction as one. No other command runs in between, and the log has all of it or
/// none.
///
/// # Errors
///
/// This replica or the migration of the slot does not allow a command, or the log refuses the effects. Errors
/// of single commands are left to `each`.
pub fn run_all<'q>(
    node: &Node,
    effects: &mut PendingEffects,
    queue: impl Iterator<Item = (&'q CommandSpec, Args<'q>)> + Clone,
    route: &Route,
    clock: Clock,
    each: impl FnOnce(&mut Transaction<'_>),
) -> Result<(), CommandError> {
    let mut locks = lock(&node.keyspace, route);
    let replica = node.replication.is_replica();
    if replica {
        queue.clone().try_for_each(|(spec, _)| check_on_replica(node, spec))?;
    }
    let clock = Clock { keeps_expired: replica || clock.keeps_expired, ..clock };
    effects.start(!matches!(route, Route::Slot(_)));
    let slot = slot_of(route);
    let served = slot.filter(|slot| node.view.is_mine(*slot));
    if let (Some(slot), None) = (slot, served) {
        moving::may_run_all(node, effects, &mut locks, queue, slot, clock)?;
    }
    let mut transaction = Transaction { node, locks, effects, slot, clock, served, moving: None };
    each(&mut transaction);
    let Transaction { mut locks, effects, moving, .. } = transaction;
    effects.next_command();
    let finished = finish(node, &mut locks, effects, slot, None, clock);
    if let (Some(slot), Some(_)) = (moving, effects.appended) {
        moving::changed(node, slot);
    }
    drop(locks);
    effects.removed.clear();
    finished
}

/// A running transaction, which holds its locks.
pub struct Transaction<'t> {
    node: &'t Node,
    locks: PartitionLocks<'t>,
    effects: &'t mut PendingEffects,
    slot: Option<Slot>,
    clock: Clock,
    /// A slot that this node served as a whole when its lock was taken. It cannot leave while that is held.
    served: Option<Slot>,
    /// A slot that a script has used while it moves.
    moving: Option<Slot>,
}

impl Transaction<'_> {
    /// Sets the database of the commands that follow. Their keys must have its prefix.
    pub fn select(&mut self, database: Database) {
        self.clock.database = database;
    }

    /// Returns the partition of a slot in which a command of the transaction has a key.
    pub fn partition(&mut self, slot: Slot) -> &mut Partition {
        self.locks.partition(slot.partition())
    }

    /// Removes a key if its deadline has passed, so that clients that watch it learn of the change.
    pub fn expire(&mut self, key: &[u8]) {
        self.effects.next_command();
        KeyContext::new(
            &mut self.locks,
            self.effects,
            self.slot,
            self.clock,
            (false, false),
            &self.node.pubsub,
        )
        .peek(key);
    }

    /// Runs one command of the transaction.
    ///
    /// # Errors
    ///
    /// The error of the handler.
    pub fn run(
        &mut self,
        (spec, handler, args): (&CommandSpec, KeysHandler, Args<'_>),
        reply: &mut Reply<'_>,
    ) -> Result<(), CommandError> {
        self.effects.next_command();
        sample(self.node, self.effects, (spec, &args), self.clock);
        let reads = !spec.has(flag::WRITE);
        let keeps_expired = self.clock.keeps_expired || reads && cannot_cache(self.node, spec);
        let context = KeyContext::new(
            &mut self.locks,
            self.effects,
            self.slot,
            Clock { keeps_expired, ..self.clock },
            (reads, false),
            &self.node.pubsub,
        );
        let result = context.run(handler, args, reply);
        note(self.node, &mut self.locks, self.effects, (spec, args));
        result
    }
}

/// Counts the keys of a command for HOTKEYS, if it is drawn as a sample.
#[inline]
fn sample(node: &Node, effects: &mut PendingEffects, (spec, args): (&CommandSpec, &Args<'_>), clock: Clock) {
    let ratio = clock.hot_keys_ratio;
    // A fixed stride would always miss the same command of a client's loop.
    if ratio != 0
        && effects.rng.below(ratio.into()) == 0
        && spec.flags & (flag::CHANNEL_KEYS | flag::WHOLE_SLOT) == 0
    {
        spec.keys.each(args, &mut |index| node.hot_keys.count(args.at(index), ratio, clock.now_ms));
    }
}

/// Returns true for PFCOUNT while the log takes no writes. It must still answer, but cannot cache its result.
#[inline]
fn cannot_cache(node: &Node, spec: &CommandSpec) -> bool {
    spec.group == Group::HyperLogLog && node.log.check().is_err()
}

/// Refuses a write on a replica, and a read while a full sync replaces its data.
fn check_on_replica(node: &Node, spec: &CommandSpec) -> Result<(), CommandError> {
    if spec.has(flag::WRITE) {
        return Err(CommandError::ReadOnly);
    }
    node.replication.check_whole(spec)
}

fn lock<'k>(keyspace: &'k Keyspace, route: &Route) -> PartitionLocks<'k> {
    match route {
        Route::Slot(slot) => PartitionLocks::One(keyspace.lock(slot.partition())),
        Route::Several(partitions) => PartitionLocks::several(keyspace, partitions),
        Route::Growing(partitions) => PartitionLocks::growing(keyspace, partitions),
        Route::All => PartitionLocks::all(keyspace),
        Route::OneByOne | Route::NoKeys => PartitionLocks::walking(keyspace),
    }
}

fn slot_of(route: &Route) -> Option<Slot> {
    if let Route::Slot(slot) = route { Some(*slot) } else { None }
}

/// Logs the effects, serves clients that waited for them, and publishes messages. This order makes sure that
/// a change exists when its message arrives. The lock is still held, so messages have the order of the slot.
#[inline]
fn finish(
    node: &Node,
    locks: &mut PartitionLocks<'_>,
    effects: &mut PendingEffects,
    slot: Option<Slot>,
    last: Option<(&CommandSpec, Args<'_>)>,
    clock: Clock,
) -> Result<(), CommandError> {
    log(node, locks, effects, slot, last, clock)?;
    if let (Some(slot), Some(_)) = (slot, effects.appended) {
        moving::changed(node, slot);
    }
    if !effects.published.is_empty() {
        hand_over(&node.pubsub, effects);
    }
    if !effects.keyspace_events.is_empty() {
        effects.keyspace_events.publish(clock.notify, &node.pubsub);
    }
    if !effects.served.is_empty() {
        // The generation that contains the writes of the served clients is known only now.
        let generation = effects.appended.map(|appended| appended.generation);
        for (client, reply) in effects.served.drain(..) {
            client.wake(Wake::Served { reply, generation });
        }
    }
    Ok(())
}

/// Sends published messages to their subscribers.
#[cold]
fn hand_over(pubsub: &PubSub, effects: &PendingEffects) {
    let mut published = effects.published.iter();
    while let (Some((_, channel)), Some((_, message))) = (published.next(), published.next()) {
        pubsub.deliver_sharded(channel, message);
    }
}
