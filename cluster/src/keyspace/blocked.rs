//! Blocked clients: they wait for keys (BLPOP, XREAD BLOCK).
//!
//! A waiting command is stored with its arguments. When another command makes a key ready, it serves the
//! clients that wait for this key before it releases the lock. It runs their commands in the order in which
//! they came, and sends the replies. So each client is served exactly once, and no other command can run in
//! between.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use hashbrown::HashMap;
use parking_lot::Mutex;
use persistence::Generation;
use shared::resp::Protocol;
use tokio::sync::oneshot;

/// Reason why a blocked client wakes.
pub enum Wake {
    /// Its command has run.
    Served {
        /// The encoded reply.
        reply: Vec<u8>,
        /// The generation of the log that contains its write, if anything is logged.
        generation: Option<Generation>,
    },
    /// The client must run its command again itself, because its keys are behind several locks, or because a
    /// key or slot has moved.
    Retry,
    /// The value of a key that the client cannot do without was removed. It may have been replaced.
    Removed,
}

/// A client that waits for keys. The queue of each of its keys has it.
pub struct BlockedClient {
    /// The request to run again, as a RESP array.
    pub request: Box<[u8]>,
    /// The positions of its words.
    pub words: Box<[Range<usize>]>,
    /// True if the request changes keys.
    pub writes: bool,
    /// The protocol version of its client.
    pub protocol: Protocol,
    /// Sends the reply. It is `None` once the client is served, and closed once the client has given up.
    pub wake: Mutex<Option<oneshot::Sender<Wake>>>,
    /// True if its keys are behind several locks, which happens only on a node without cluster mode.
    pub retries: bool,
    /// True if it waits in a consumer group, which ends with the value of its key.
    pub in_group: bool,
}

impl BlockedClient {
    /// Returns true if the client was served or has given up.
    pub fn is_done(&self) -> bool {
        self.wake.lock().as_ref().is_none_or(oneshot::Sender::is_closed)
    }

    /// Wakes the client. Returns false if it was served before or has given up.
    pub fn wake(&self, wake: Wake) -> bool {
        self.wake.lock().take().is_some_and(|sender| sender.send(wake).is_ok())
    }
}

/// The blocked clients of a partition, by key.
#[derive(Default)]
pub struct BlockedClients {
    keys: HashMap<Box<[u8]>, VecDeque<Arc<BlockedClient>>, foldhash::quality::RandomState>,
}

impl BlockedClients {
    /// Returns true if a client waits for this key.
    #[inline]
    pub fn has(&self, key: &[u8]) -> bool {
        !self.keys.is_empty() && self.keys.contains_key(key)
    }

    /// Adds a client to the queue of a key.
    pub fn add(&mut self, key: &[u8], client: &Arc<BlockedClient>) {
        let queue = self.keys.entry(key.into()).or_default();
        if !queue.iter().any(|other| Arc::ptr_eq(other, client)) {
            queue.push_back(Arc::clone(client));
        }
    }

    /// Removes a client from the queue of a key.
    pub fn remove(&mut self, key: &[u8], client: &Arc<BlockedClient>) {
        if let Some(queue) = self.keys.get_mut(key) {
            queue.retain(|other| !Arc::ptr_eq(other, client));
            if queue.is_empty() {
                self.keys.remove(key);
            }
        }
    }

    /// Returns the clients that wait for a key, in the order in which they came.
    pub fn of(&self, key: &[u8]) -> Vec<Arc<BlockedClient>> {
        self.keys.get(key).into_iter().flatten().cloned().collect()
    }

    /// Wakes the clients that wait in a consumer group of a key whose value is removed.
    pub fn value_removed(&self, key: &[u8]) {
        if self.has(key) {
            for client in self.of(key).iter().filter(|client| client.in_group) {
                client.wake(Wake::Removed);
            }
        }
    }

    /// Returns the keys that clients wait for.
    pub fn keys(&self) -> impl Iterator<Item = &[u8]> {
        self.keys.keys().map(|key| &**key)
    }

    /// Returns the number of entries in all queues.
    pub fn len(&self) -> usize {
        self.keys.values().map(VecDeque::len).sum()
    }

    /// Returns true if no client waits.
    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }
}
