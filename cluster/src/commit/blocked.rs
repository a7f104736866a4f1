//! Queuing and serving clients blocked on keys (`BLPOP` and similar commands).

use std::sync::Arc;

use parking_lot::Mutex;
use shared::resp::Protocol;
use shared::slot::Slot;
use tokio::sync::oneshot;

use super::effects::record_effects;
use crate::command::key_context::{CommandMode, KeyContext};
use crate::command::pending_effects::{PendingEffects, WaitForKeys};
use crate::command::{Args, Clock, CommandSpec, OwnedRequest, Reply, flag, table};
use crate::keyspace::blocked::{BlockedClient, WakeReason};
use crate::keyspace::database::Database;
use crate::keyspace::tracking::NO_CLIENT;
use crate::keyspace::{Keyspace, PartitionLocks, Partitions};
use crate::node::Node;
use crate::node::stats::Counter;

/// A handle that a connection uses to wait while its client is blocked on keys.
pub struct KeyWait {
    /// Resolves when the client is served or must retry.
    pub woken: oneshot::Receiver<WakeReason>,
    /// The queue entry, needed to dequeue the client.
    pub client: Arc<BlockedClient>,
    /// The keys that the client is blocked on.
    pub keys: Vec<Box<[u8]>>,
    /// Timeout in milliseconds. `None` means no limit.
    pub timeout_ms: Option<u64>,
    spec: &'static CommandSpec,
}

impl KeyWait {
    /// Returns the request that the connection should retry, using the key names originally sent by the
    /// client.
    pub fn request(&self) -> Vec<u8> {
        let BlockedClient { request, arg_ranges, .. } = &*self.client;
        let named = Database::original_request(self.spec, &Args::new(request, arg_ranges, request));
        named.map_or_else(|| request.to_vec(), |named| named.into_parts().0.into())
    }
}

/// Adds a client to the wait queue of each key that it is blocked on.
pub(super) fn enqueue(
    locks: &mut PartitionLocks<'_>,
    wait: WaitForKeys,
    (spec, args): (&'static CommandSpec, &Args<'_>),
    slot: Option<Slot>,
    protocol: Protocol,
) -> KeyWait {
    let (sender, woken) = oneshot::channel();
    let (request, arg_ranges) = wait.again.unwrap_or_else(|| OwnedRequest::copy(args)).into_parts();
    let client = Arc::new(BlockedClient {
        request,
        arg_ranges,
        writes: spec.has(flag::WRITE),
        protocol,
        wake: Mutex::new(Some(sender)),
        retries: slot.is_none(),
        in_group: spec.name == "xreadgroup",
    });

    for key in &wait.keys {
        let slot = slot.unwrap_or_else(|| Slot::for_key(key));
        let partition = locks.partition(slot.partition());
        partition.blocked.add(key, &client);
        partition.alarm.report(0);
    }
    KeyWait { woken, client, keys: wait.keys, timeout_ms: wait.timeout_ms, spec }
}

/// Removes a client from the wait queue of each key that it is blocked on.
pub fn dequeue(keyspace: &Keyspace, wait: &KeyWait) {
    for key in &wait.keys {
        keyspace.lock(Slot::for_key(key).partition()).blocked.remove(key, &wait.client);
    }
}

/// Serves clients blocked on keys that are now ready, in FIFO order.
#[cold]
pub(super) fn serve(
    node: &Node,
    locks: &mut PartitionLocks<'_>,
    effects: &mut PendingEffects,
    slot: Option<Slot>,
    clock: Clock,
) {
    // Do not attribute these writes to the client that made the keys ready.
    let clock = Clock { client: NO_CLIENT, ..clock };
    while !effects.ready.is_empty() {
        let ready = std::mem::take(&mut effects.ready);
        for (slot_of_key, key) in ready.iter() {
            for client in locks.partition(slot_of_key.partition()).blocked.blocked_on(key) {
                let served = client.is_done() || serve_one(node, locks, effects, slot, clock, &client);
                if served {
                    locks.partition(slot_of_key.partition()).blocked.remove(key, &client);
                }
            }
        }
    }
}

/// Retries a blocked command. Returns false if it is still blocked.
fn serve_one(
    node: &Node,
    locks: &mut PartitionLocks<'_>,
    effects: &mut PendingEffects,
    slot: Option<Slot>,
    clock: Clock,
    client: &Arc<BlockedClient>,
) -> bool {
    // Have the client retry on its own connection if the command must lock multiple slots, or if slot
    // ownership has not been checked in cluster mode.
    if client.retries || slot.is_none() && clock.is_cluster {
        client.wake(WakeReason::Retry);
        return true;
    }

    let args = Args::new(&client.request, &client.arg_ranges, &client.request);
    let Some(command) = table::find(args.at(0)) else { return true };
    let mut out = Vec::new();
    let mut reply = Reply::new(&mut out, client.protocol);
    effects.next_command();
    effects.serves = true;
    let mode = CommandMode { reads: false, may_block: true };
    let context = KeyContext::new(locks, effects, slot, clock, mode, &node.pubsub);
    let result = context.run(command.handler, args, &mut reply);
    if result.is_ok() && effects.wait.take().is_some() {
        return false;
    }

    if let Err(error) = result {
        reply.discard();
        reply.error(&error);
        node.stats.record_error(&error);
    }
    record_effects(node, locks, effects, (&command.spec, args));
    node.stats.increment(Counter::UnblockedClients, 1);
    effects.served.push((Arc::clone(client), out));
    true
}
