//! Clients that wait for keys (`BLPOP` and similar commands): their queues, and the writes that serve them.

use std::sync::Arc;

use parking_lot::Mutex;
use shared::resp::Protocol;
use shared::slot::Slot;
use tokio::sync::oneshot;

use super::effects::note;
use crate::command::key_context::KeyContext;
use crate::command::pending_effects::{PendingEffects, WaitForKeys};
use crate::command::{Args, Clock, CommandSpec, Reply, Request, flag, table};
use crate::keyspace::blocked::{BlockedClient, Wake};
use crate::keyspace::database::Database;
use crate::keyspace::tracking::NO_CLIENT;
use crate::keyspace::value::Value;
use crate::keyspace::{Keyspace, PartitionLocks, Partitions};
use crate::node::Node;

/// A client that waits for keys, as its connection sees it.
pub struct KeyWait {
    /// Resolves when the client is served or must try again.
    pub woken: oneshot::Receiver<Wake>,
    /// The entry in the queues, which is needed to leave them.
    pub client: Arc<BlockedClient>,
    /// The keys it waits for.
    pub keys: Vec<Box<[u8]>>,
    /// Longest time to wait, milliseconds. `None` means no limit.
    pub timeout_ms: Option<u64>,
    spec: &'static CommandSpec,
}

impl KeyWait {
    /// Returns the request that its connection runs again, with the names of its keys.
    pub fn request(&self) -> Vec<u8> {
        let BlockedClient { request, words, .. } = &*self.client;
        let named = Database::named_request(self.spec, &Args::new(request, words, request));
        named.map_or_else(|| request.to_vec(), |named| named.into_parts().0.into())
    }
}

/// Adds a client to the queues of its keys.
pub(super) fn enqueue(
    locks: &mut PartitionLocks<'_>,
    wait: WaitForKeys,
    (spec, args): (&'static CommandSpec, &Args<'_>),
    slot: Option<Slot>,
    protocol: Protocol,
) -> KeyWait {
    let (sender, woken) = oneshot::channel();
    let (request, words) = wait.again.unwrap_or_else(|| Request::copy(args)).into_parts();
    let client = Arc::new(BlockedClient {
        request,
        words,
        writes: spec.has(flag::WRITE),
        protocol,
        wake: Mutex::new(Some(sender)),
        retries: slot.is_none(),
        in_group: spec.name == "xreadgroup",
    });
    for key in &wait.keys {
        locks.partition(slot.unwrap_or_else(|| Slot::of_key(key)).partition()).blocked.add(key, &client);
    }
    KeyWait { woken, client, keys: wait.keys, timeout_ms: wait.timeout_ms, spec }
}

/// Removes a client from the queues of its keys.
pub fn leave(keyspace: &Keyspace, wait: &KeyWait) {
    for key in &wait.keys {
        keyspace.lock(Slot::of_key(key).partition()).blocked.remove(key, &wait.client);
    }
}

/// Returns true if a key that a client waited for holds no stream any more, and has not moved to another
/// node.
pub fn has_lost_stream(node: &Node, wait: &KeyWait) -> bool {
    wait.keys.iter().any(|key| {
        let slot = Slot::of_key(key);
        let partition = node.keyspace.lock(slot.partition());
        let value = partition.find(slot, key).and_then(|position| partition.at(slot, position)?.as_object());
        !matches!(value, Some(Value::Stream(_))) && node.view.is_mine(slot) && !node.replication.is_replica()
    })
}

/// Serves the clients that wait for keys that are ready now, in the order in which they came.
#[cold]
pub(super) fn serve(
    node: &Node,
    locks: &mut PartitionLocks<'_>,
    effects: &mut PendingEffects,
    slot: Option<Slot>,
    clock: Clock,
) {
    // These writes are not those of the client that has made the keys ready.
    let clock = Clock { client: NO_CLIENT, ..clock };
    while !effects.ready.is_empty() {
        let ready = std::mem::take(&mut effects.ready);
        for (slot_of_key, key) in ready.iter() {
            for client in locks.partition(slot_of_key.partition()).blocked.of(key) {
                let served = client.is_done() || serve_one(node, locks, effects, slot, clock, &client);
                if served {
                    locks.partition(slot_of_key.partition()).blocked.remove(key, &client);
                }
            }
        }
    }
}

/// Runs a waiting command again. Returns false if it still waits.
fn serve_one(
    node: &Node,
    locks: &mut PartitionLocks<'_>,
    effects: &mut PendingEffects,
    slot: Option<Slot>,
    clock: Clock,
    client: &Arc<BlockedClient>,
) -> bool {
    // If the locks of several slots are needed, only the client itself can take them. In a cluster, nobody
    // has checked that this node serves its slot.
    if client.retries || slot.is_none() && clock.is_cluster {
        client.wake(Wake::Retry);
        return true;
    }
    let args = Args::new(&client.request, &client.words, &client.request);
    let Some(command) = table::find(args.at(0)) else { return true };
    let mut out = Vec::new();
    let mut reply = Reply::new(&mut out, client.protocol);
    effects.next_command();
    effects.serves = true;
    let context = KeyContext::new(locks, effects, slot, clock, (false, true), &node.pubsub);
    let result = context.run(command.handler, args, &mut reply);
    if result.is_ok() && effects.wait.take().is_some() {
        return false;
    }
    if let Err(error) = result {
        reply.cut();
        reply.error(&error);
        node.stats.failed(&error);
    }
    note(node, locks, effects, (&command.spec, args));
    node.stats.unblocked();
    effects.served.push((Arc::clone(client), out));
    true
}
