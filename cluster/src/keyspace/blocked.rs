//! Clients blocked on keys (BLPOP, XREAD BLOCK).
//!
//! A blocked command is stored with its arguments. A command that makes a key ready serves the key's blocked
//! clients before releasing the lock, running their commands in FIFO order and sending the replies. Each
//! client is thus served exactly once, and no other command can interleave.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use hashbrown::HashMap;
use parking_lot::Mutex;
use persistence::Generation;
use shared::resp::Protocol;
use tokio::sync::oneshot;

/// The reason a blocked client was woken.
pub enum WakeReason {
    /// The blocked command has been executed.
    Served {
        /// The encoded reply.
        reply: Vec<u8>,
        /// The log generation containing the command's write, if anything was logged.
        generation: Option<Generation>,
    },
    /// The client must retry the command itself, because its keys span several locks, a key or slot has
    /// moved, or its stream was removed.
    Retry,
}

/// A blocked client. It appears in the wait queue of every key that it is blocked on.
pub struct BlockedClient {
    /// The request to retry, as a RESP array.
    pub request: Box<[u8]>,
    /// The byte range of each argument in the request.
    pub arg_ranges: Box<[Range<usize>]>,
    /// True if the request modifies keys.
    pub writes: bool,
    /// The client's protocol version.
    pub protocol: Protocol,
    /// The reply channel. `None` once the client is served, and closed if the client has stopped waiting.
    pub wake: Mutex<Option<oneshot::Sender<WakeReason>>>,
    /// True if the request's keys span several partition locks (standalone mode only).
    pub retries: bool,
    /// True if the client is blocked on a consumer group, which is deleted along with the key's value.
    pub in_group: bool,
}

impl BlockedClient {
    /// Returns true if the client has been served or is no longer waiting.
    pub fn is_done(&self) -> bool {
        self.wake.lock().as_ref().is_none_or(oneshot::Sender::is_closed)
    }

    /// Wakes the client. Returns false if it has already been served or is no longer waiting.
    pub fn wake(&self, wake: WakeReason) -> bool {
        self.wake.lock().take().is_some_and(|sender| sender.send(wake).is_ok())
    }
}

/// A partition's blocked clients, by key.
#[derive(Default)]
pub struct BlockedClients {
    keys: HashMap<Box<[u8]>, VecDeque<Arc<BlockedClient>>, foldhash::quality::RandomState>,
}

impl BlockedClients {
    /// Returns true if any client is blocked on this key.
    #[inline]
    pub fn has_waiters(&self, key: &[u8]) -> bool {
        !self.keys.is_empty() && self.keys.contains_key(key)
    }

    /// Adds a client to a key's queue.
    pub fn add(&mut self, key: &[u8], client: &Arc<BlockedClient>) {
        let queue = self.keys.entry(key.into()).or_default();
        if !queue.iter().any(|other| Arc::ptr_eq(other, client)) {
            queue.push_back(Arc::clone(client));
        }
    }

    /// Removes a client from a key's queue.
    pub fn remove(&mut self, key: &[u8], client: &Arc<BlockedClient>) {
        if let Some(queue) = self.keys.get_mut(key) {
            queue.retain(|other| !Arc::ptr_eq(other, client));
            if queue.is_empty() {
                self.keys.remove(key);
            }
        }
    }

    /// Returns the clients blocked on a key, in FIFO order.
    pub fn blocked_on(&self, key: &[u8]) -> Vec<Arc<BlockedClient>> {
        self.keys.get(key).into_iter().flatten().cloned().collect()
    }

    /// Wakes the clients blocked on a key's consumer groups. Called when the key's value is removed.
    pub fn on_value_removed(&self, key: &[u8]) {
        if self.has_waiters(key) {
            for client in self.blocked_on(key).iter().filter(|client| client.in_group) {
                client.wake(WakeReason::Retry);
            }
        }
    }

    /// Returns the keys that clients are blocked on.
    pub fn keys(&self) -> impl Iterator<Item = &[u8]> {
        self.keys.keys().map(|key| &**key)
    }

    /// Returns true if no client is blocked.
    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }
}
