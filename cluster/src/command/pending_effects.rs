//! Effects of a command or transaction that are handled at its end: records to log, values to measure,
//! clients to serve.
//!
//! Each connection has one [`PendingEffects`] and reuses it, so that a command allocates no memory here.

use std::sync::Arc;

use persistence::Appended;
use rustidocs_runtime::rng::Rng;
use shared::resp::write;
use shared::slot::Slot;

use super::Request;
use super::notify::{KeyspaceEvents, Touched};
use crate::keyspace::blocked::BlockedClient;
use crate::keyspace::slot_table::{EntryPosition, SlotTable};

/// Keys with their slots, in one buffer.
#[derive(Default)]
pub(crate) struct Keys {
    bytes: Vec<u8>,
    ends: Vec<(Slot, usize)>,
}

impl Keys {
    fn push(&mut self, slot: Slot, key: &[u8]) {
        self.bytes.extend_from_slice(key);
        self.ends.push((slot, self.bytes.len()));
    }

    fn clear(&mut self) {
        self.bytes.clear();
        self.ends.clear();
    }

    /// Returns true if there are no keys.
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// Returns the keys in the order in which they were added.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Slot, &[u8])> {
        let mut start = 0;
        self.ends.iter().map(move |&(slot, end)| (slot, &self.bytes[std::mem::replace(&mut start, end)..end]))
    }
}

/// Keys for which a command waits.
pub(crate) struct WaitForKeys {
    pub(crate) keys: Vec<Box<[u8]>>,
    pub(crate) timeout_ms: Option<u64>,
    /// The request to run when a key is ready. `None` means the original one.
    pub(crate) again: Option<Request>,
}

/// Effects of a command or transaction that are handled at its end.
pub struct PendingEffects {
    /// Effects for the log: requests as RESP arrays, one after another.
    pub(crate) payload: Vec<u8>,
    /// Keys whose values were borrowed for changes. They are measured again at the end of the command.
    pub(crate) borrowed: Keys,
    /// Position of each borrowed value.
    pub(crate) positions: Vec<EntryPosition>,
    /// Keys that the current command changed. They are recorded only with `several_slots`.
    pub(crate) changed: Keys,
    /// Keys that waiting clients may use now.
    pub(crate) ready: Keys,
    /// Number of changes by the current command.
    pub(crate) changes: usize,
    /// True if the current command named its own effect.
    pub(crate) explicit: bool,
    /// True if the command or transaction may change keys in several slots. Then each effect names keys of
    /// one slot only, because the logs of the slots are read independently.
    pub(crate) several_slots: bool,
    /// With `several_slots`, the parts of `payload`: the slot of each, and the position at which it ends.
    parts: Vec<(Slot, usize)>,
    /// Slots whose keys were all removed.
    pub(crate) flushed: Vec<Slot>,
    /// True if clients must drop all keys that they cache.
    pub(crate) voids_caches: bool,
    /// The removed tables and entries. They are dropped after the locks are released, because that takes
    /// long.
    pub(crate) removed: Vec<Box<dyn Send + Sync>>,
    /// Sharded channels and messages in turn. They are sent when everything is logged.
    pub(crate) published: Keys,
    /// Effects of the current command on keys, if keyspace events are published.
    pub(crate) touched: Touched,
    /// Keyspace events that are published when everything is logged.
    pub(crate) keyspace_events: KeyspaceEvents,
    /// The plain form of the compressed string that was read last.
    pub(crate) decompressed: Vec<u8>,
    /// Random numbers for RANDOMKEY and LFU.
    pub(crate) rng: Rng,
    /// Keys for which the current command waits.
    pub(crate) wait: Option<WaitForKeys>,
    /// Waiting clients that were served, with their replies.
    pub(crate) served: Vec<(Arc<BlockedClient>, Vec<u8>)>,
    /// The last record that was appended to the log. The connection takes it.
    pub(crate) appended: Option<Appended>,
    /// State of a moving slot on which the reply depends: the text of `nodes.conf` that must be on disk
    /// before the reply is sent. It is 0 if only other replicas of the shard must learn something first. The
    /// connection takes it.
    pub(crate) unsynced_move: Option<u64>,
    /// True if the current command waited before, and the command that made a key ready runs it again.
    pub(crate) serves: bool,
}

impl Default for PendingEffects {
    fn default() -> PendingEffects {
        PendingEffects {
            payload: Vec::new(),
            borrowed: Keys::default(),
            positions: Vec::new(),
            changed: Keys::default(),
            ready: Keys::default(),
            changes: 0,
            explicit: false,
            several_slots: false,
            parts: Vec::new(),
            flushed: Vec::new(),
            voids_caches: false,
            removed: Vec::new(),
            published: Keys::default(),
            touched: Touched::default(),
            keyspace_events: KeyspaceEvents::default(),
            decompressed: Vec::new(),
            rng: Rng::from_system(),
            wait: None,
            appended: None,
            unsynced_move: None,
            served: Vec::new(),
            serves: false,
        }
    }
}

impl PendingEffects {
    /// Clears everything for a new command or transaction.
    #[inline]
    pub(crate) fn start(&mut self, several_slots: bool) {
        self.payload.clear();
        self.ready.clear();
        self.parts.clear();
        self.published.clear();
        self.keyspace_events.clear();
        self.several_slots = several_slots;
        self.flushed.clear();
        self.next_command();
    }

    /// Prepares for the next command of a transaction.
    #[inline]
    pub(crate) fn next_command(&mut self) {
        self.changed.clear();
        self.borrowed.clear();
        self.positions.clear();
        self.touched.clear();
        self.changes = 0;
        self.explicit = false;
        self.wait = None;
        self.serves = false;
    }

    /// Records that effects were appended to the log.
    #[inline]
    pub(crate) fn appended(&mut self, appended: Option<Appended>) {
        if let Some(new) = appended {
            let backpressure = new.backpressure || self.appended.is_some_and(|old| old.backpressure);
            // Of two ranges, the one that is appended to later may still be in the earlier generation.
            let generation = self.appended.map_or(new.generation, |old| old.generation.max(new.generation));
            self.appended = Some(Appended { generation, backpressure });
        }
    }

    #[inline]
    pub(crate) fn changed(&mut self, slot: Slot, key: &[u8]) {
        self.changes += 1;
        if self.several_slots {
            self.changed.push(slot, key);
        }
    }

    /// Records that all keys of these slots were removed.
    pub(crate) fn flushed(&mut self, slots: Vec<Slot>, removed: Box<[SlotTable]>) {
        for slot in &slots {
            self.encode(&[b"FLUSHALL"]);
            self.end_part(*slot);
        }
        self.flushed.extend(slots);
        self.removed.push(Box::new(removed));
        self.changes += 1;
        self.explicit = true;
    }

    /// Adds an effect on a whole slot.
    pub(crate) fn slot_effect(&mut self, slot: Slot, words: &[&[u8]]) {
        self.encode(words);
        self.end_part(slot);
        self.changes += 1;
        self.explicit = true;
    }

    pub(crate) fn borrowed(&mut self, slot: Slot, position: EntryPosition, key: &[u8]) {
        self.borrowed.push(slot, key);
        self.positions.push(position);
    }

    pub(crate) fn ready(&mut self, slot: Slot, key: &[u8]) {
        self.ready.push(slot, key);
    }

    pub(crate) fn publish(&mut self, slot: Slot, channel: &[u8], message: &[u8]) {
        self.published.push(slot, channel);
        self.published.push(slot, message);
    }

    /// Logs the removal of an expired key, before the effect of the command.
    pub(crate) fn expired(&mut self, slot: Slot, key: &[u8]) {
        self.encode(&[b"DEL", key]);
        self.end_part(slot);
    }

    /// Adds an effect that a command names itself. Its first argument is a key.
    pub(crate) fn effect(&mut self, words: &[&[u8]]) {
        self.explicit = true;
        self.encode(words);
        if let (true, [_, key, ..]) = (self.several_slots, words) {
            self.end_part(Slot::of_key(key));
        }
    }

    /// Assigns to a slot what was added to `payload` since the last part.
    pub(crate) fn end_part(&mut self, slot: Slot) {
        match self.parts.last_mut() {
            _ if !self.several_slots => {}
            Some((last, end)) if *last == slot => *end = self.payload.len(),
            _ => self.parts.push((slot, self.payload.len())),
        }
    }

    /// Returns the effects of each part with its slot, in order.
    pub(crate) fn parts(&self) -> impl ExactSizeIterator<Item = (Slot, &[u8])> {
        let mut start = 0;
        self.parts
            .iter()
            .map(move |&(slot, end)| (slot, &self.payload[std::mem::replace(&mut start, end)..end]))
    }

    /// Appends a request to the effects.
    pub(crate) fn encode(&mut self, words: &[&[u8]]) {
        write::array(&mut self.payload, words.len());
        for word in words {
            write::bulk(&mut self.payload, word);
        }
    }
}
