//! The write path shared by all commands. It runs each command with the required locks held and guarantees a
//! total order of writes within each slot.
//!
//! Everything happens under the lock: the handler modifies the keyspace, the write is appended to the log,
//! and then clients blocked on a changed key are served and their writes are logged too. A transaction does
//! the same with several handlers and a single log append.
//!
//! # Layout
//!
//! - [`route`]: finds the locks for a request, and checks that this node serves its slot.
//! - [`effects`]: appends writes to the log; [`blocked`]: clients blocked on keys.
//! - [`migration`]: slot and key migration.
//! - [`undeclared`]: keys that a script specifies at run time; `rollback`: aborted scripts.
//! - [`globals`]: values not associated with any slot.
//! - [`import`]: snapshots and commands from Redis or Valkey.
//! - [`removal`]: automatic key removal; [`eviction`]: removes keys when over the memory limit.

mod blocked;
mod effects;
pub mod eviction;
mod globals;
pub mod import;
mod migration;
mod removal;
mod rollback;
pub mod route;
mod undeclared;

use rustidocs_runtime::task;
use rustidocs_runtime::time::{self, Duration};
use shared::slot::Slot;

pub use self::blocked::{KeyWait, dequeue};
pub use self::globals::update_global;
pub use self::migration::{InFlightKey, InFlightKeys, check_queued, redirect_blocked};
pub use self::removal::{clear_slot, evict, expire_key, remove_all_keys, remove_expired, remove_slot_keys};

use self::blocked::enqueue;
use self::effects::{log, record_effects};
use self::migration::Decision;
use self::route::Route;
use crate::command::key_context::{CommandMode, KeyContext};
use crate::command::pending_effects::{PendingEffects, WaitForKeys};
use crate::command::spec::KeysHandler;
use crate::command::{Args, Clock, CommandError, CommandGroup, CommandSpec, OwnedRequest, Reply, flag};
use crate::keyspace::blocked::WakeReason;
use crate::keyspace::database::Database;
use crate::keyspace::undo::UndoLog;
use crate::keyspace::{Keyspace, Partition, PartitionLocks, Partitions};
use crate::node::Node;
use crate::pubsub::PubSub;

/// Delay before large values are freed. The thread that frees them could otherwise take the CPU from the one
/// that is about to send the reply.
const FREE_DELAY: Duration = Duration::from_millis(2);

/// Outcome of a command.
pub enum CommandOutcome {
    /// The command has run and replied.
    Done,
    /// The client is blocked on keys. There is no reply yet.
    Blocked(KeyWait),
}

/// Runs a key command. The key arguments must already be in their stored form (see
/// [`Database::stored_request`]).
///
/// # Errors
///
/// Fails if the handler returns an error, the command is not allowed on this replica or during slot
/// migration, or its writes cannot be logged.
pub fn run(
    node: &Node,
    effects: &mut PendingEffects,
    (spec, handler, args): (&'static CommandSpec, KeysHandler, Args<'_>),
    route: &Route,
    clock: Clock,
    reply: &mut Reply<'_>,
) -> Result<CommandOutcome, CommandError> {
    let mut locks = lock(&node.keyspace, route);
    // Checked under the lock: once the node is a replica, only its primary can change keys.
    let replica = node.replication.is_replica();
    if replica {
        check_on_replica(node, spec)?;
    }
    let keeps_expired = replica || is_read_without_side_effects(node, spec);
    let clock = Clock { keeps_expired, ..clock };
    let slot = slot_of(route);
    effects.start(slot.is_none());

    if let Some(slot) = slot
        && !node.view.serves_slot(slot)
    {
        match migration::check_can_run(node, effects, &mut locks, (spec, &args), slot, clock)? {
            Decision::Run => {}
            Decision::WaitForKey(key) => {
                let again = Some(OwnedRequest::copy(&args));
                let wait = WaitForKeys { keys: vec![key], timeout_ms: None, again };
                let wait = enqueue(&mut locks, wait, (spec, &args), None, reply.protocol());
                return Ok(CommandOutcome::Blocked(wait));
            }
        }
    }

    sample_hot_keys(node, effects, (spec, &args), clock);
    let mode = CommandMode { reads: !spec.has(flag::WRITE), may_block: true };
    let context = KeyContext::new(&mut locks, effects, slot, clock, mode, &node.pubsub);
    let result = context.run(handler, args, reply);
    if result.is_ok()
        && let Some(wait) = effects.wait.take()
    {
        reply.discard();
        let wait = enqueue(&mut locks, wait, (spec, &args), slot, reply.protocol());
        finish(node, &mut locks, effects, slot, None, clock)?;
        return Ok(CommandOutcome::Blocked(wait));
    }

    let finished = finish(node, &mut locks, effects, slot, Some((spec, args)), clock);
    drop(locks);
    effects.removed.clear();
    finished?;
    result.map(|()| CommandOutcome::Done)
}

/// Runs a transaction atomically. No other commands are interleaved with it, and it is logged either in full
/// or not at all. If it includes a script, it can be [rolled back](Transaction::roll_back).
///
/// # Errors
///
/// Fails if a command is not allowed on this replica or during slot migration, or if the writes cannot be
/// logged. Errors from individual commands are handled by `each`.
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
        for (spec, _) in queue.clone() {
            check_on_replica(node, spec)?;
        }
    }
    let clock = Clock { keeps_expired: replica || clock.keeps_expired, ..clock };
    let slot = slot_of(route);
    effects.start(slot.is_none());
    let has_script = queue.clone().any(|(spec, _)| spec.has(flag::SCRIPT));
    effects.undo = has_script.then(UndoLog::default);

    let served = slot.filter(|slot| node.view.serves_slot(*slot));
    if let Some(slot) = slot
        && served.is_none()
    {
        migration::check_can_run_all(node, effects, &mut locks, queue, slot, clock)?;
    }

    let mut transaction = Transaction { node, locks, effects, slot, clock, served, moving: None };
    each(&mut transaction);
    let Transaction { mut locks, effects, moving, .. } = transaction;

    effects.next_command();
    let undo = effects.undo.take();
    let finished = finish(node, &mut locks, effects, slot, None, clock);
    if let Some(slot) = moving
        && effects.appended.is_some()
    {
        migration::record_change(node, slot);
    }

    // Free the memory outside the lock.
    drop(locks);
    drop(undo);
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
    /// A slot that was fully served by this node when it was locked. It cannot move while the lock is held.
    served: Option<Slot>,
    /// A migrating slot that a script has accessed.
    moving: Option<Slot>,
}

impl Transaction<'_> {
    /// Selects the database for subsequent commands, whose keys must include that database's prefix.
    pub fn select(&mut self, database: Database) {
        self.clock.database = database;
    }

    /// Returns the partition for the given slot, which must contain one of the transaction's keys.
    pub fn partition(&mut self, slot: Slot) -> &mut Partition {
        self.locks.partition(slot.partition())
    }

    /// Removes a key if it has expired, so that its watchers see the change.
    pub fn expire(&mut self, key: &[u8]) {
        self.effects.next_command();
        self.context(self.clock, false).peek(key);
    }

    /// Returns the context for a command that cannot block.
    fn context(&mut self, clock: Clock, reads: bool) -> KeyContext<'_> {
        let mode = CommandMode { reads, may_block: false };
        KeyContext::new(&mut self.locks, self.effects, self.slot, clock, mode, &self.node.pubsub)
    }

    /// Runs one command of the transaction.
    ///
    /// # Errors
    ///
    /// Propagates any error from the handler.
    pub fn run(
        &mut self,
        (spec, handler, args): (&CommandSpec, KeysHandler, Args<'_>),
        reply: &mut Reply<'_>,
    ) -> Result<(), CommandError> {
        self.effects.next_command();
        sample_hot_keys(self.node, self.effects, (spec, &args), self.clock);

        let reads = !spec.has(flag::WRITE);
        let keeps_expired = self.clock.keeps_expired || (reads && is_uncacheable_pfcount(self.node, spec));
        let clock = Clock { keeps_expired, ..self.clock };
        let result = self.context(clock, reads).run(handler, args, reply);
        record_effects(self.node, &mut self.locks, self.effects, (spec, args));
        result
    }
}

/// Records a command's key accesses for HOTKEYS if the command is selected for sampling.
#[inline]
fn sample_hot_keys(
    node: &Node,
    effects: &mut PendingEffects,
    (spec, args): (&CommandSpec, &Args<'_>),
    clock: Clock,
) {
    let ratio = clock.hot_keys_ratio;
    // Sampling at a fixed interval could consistently miss a command that a client sends in a loop.
    let is_sampled = ratio != 0 && effects.rng.0.below(ratio.into()) == 0;
    if !is_sampled || spec.flags & (flag::CHANNEL_KEYS | flag::WHOLE_SLOT) != 0 {
        return;
    }
    spec.keys.for_each_key(args, &mut |index| {
        node.hot_keys.record_sample(args.at(index), ratio, clock.now_ms);
    });
}

/// Returns true for a read that must not modify data, not even to remove an expired key. This applies to all
/// reads while clients are paused.
#[inline]
fn is_read_without_side_effects(node: &Node, spec: &CommandSpec) -> bool {
    spec.has(flag::READ) && (node.clients.current_pause().is_some() || is_uncacheable_pfcount(node, spec))
}

/// Returns true if the command is PFCOUNT and the log is rejecting writes. PFCOUNT must still reply, but
/// cannot cache its result.
#[inline]
fn is_uncacheable_pfcount(node: &Node, spec: &CommandSpec) -> bool {
    spec.group == CommandGroup::HyperLogLog && node.log.check().is_err()
}

/// Checks whether a command can run on a replica. Writes are always rejected, and reads are rejected during a
/// full sync.
fn check_on_replica(node: &Node, spec: &CommandSpec) -> Result<(), CommandError> {
    if spec.has(flag::WRITE) {
        return Err(CommandError::ReadOnly);
    }
    node.replication.check_loaded(spec)
}

fn lock<'k>(keyspace: &'k Keyspace, route: &Route) -> PartitionLocks<'k> {
    match route {
        Route::Slot(slot) => PartitionLocks::One(keyspace.lock(slot.partition())),
        Route::Several(partitions) => PartitionLocks::for_partitions(keyspace, partitions),
        Route::Growing(partitions) => PartitionLocks::on_demand(keyspace, partitions),
        Route::All => PartitionLocks::all(keyspace),
        Route::OneByOne | Route::NoKeys => PartitionLocks::one_at_a_time(keyspace),
    }
}

fn slot_of(route: &Route) -> Option<Slot> {
    if let Route::Slot(slot) = route { Some(*slot) } else { None }
}

/// Logs the writes, serves blocked clients, and then publishes messages, so a change is always visible by the
/// time its message arrives. The lock is still held, so messages are ordered per slot.
#[inline]
fn finish(
    node: &Node,
    locks: &mut PartitionLocks<'_>,
    effects: &mut PendingEffects,
    slot: Option<Slot>,
    last: Option<(&CommandSpec, Args<'_>)>,
    clock: Clock,
) -> Result<(), CommandError> {
    if !effects.large_values.is_empty() {
        free_in_background(node, effects);
    }
    log(node, locks, effects, slot, last, clock)?;
    if let Some(slot) = slot
        && effects.appended.is_some()
    {
        migration::record_change(node, slot);
    }

    if !effects.broadcast.is_empty() {
        rollback::publish_deferred(node, effects);
    }
    if !effects.published.is_empty() {
        deliver_messages(&node.pubsub, effects);
    }
    if !effects.keyspace_events.is_empty() {
        effects.keyspace_events.publish(clock.notify, &node.pubsub);
    }

    if !effects.served.is_empty() {
        // The log generation that contains the unblocked clients' writes is not known until this point.
        let generation = effects.appended.map(|appended| appended.generation);
        for (client, reply) in effects.served.drain(..) {
            client.wake(WakeReason::Served { reply, generation });
        }
    }
    Ok(())
}

/// Frees the large values that were removed or replaced, without making any client wait.
#[cold]
fn free_in_background(node: &Node, effects: &mut PendingEffects) {
    let values = std::mem::take(&mut effects.large_values);
    // The caller may be a script's thread, which has no runtime.
    node.workers.spawn(async move {
        time::sleep(FREE_DELAY).await;
        task::spawn_blocking(move || drop(values));
    });
}

/// Sends published messages to their subscribers.
#[cold]
fn deliver_messages(pubsub: &PubSub, effects: &PendingEffects) {
    let mut published = effects.published.iter();
    while let (Some((_, channel)), Some((_, message))) = (published.next(), published.next()) {
        pubsub.deliver_sharded(channel, message);
    }
}
