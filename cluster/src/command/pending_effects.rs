//! Work deferred until the end of a command or transaction: writing log records, recomputing value sizes, and
//! serving blocked clients.
//!
//! Each connection reuses a single [`PendingEffects`] to avoid allocating for every command.

use std::sync::Arc;

use persistence::AppendOutcome;
use rustidocs_runtime::rng::Rng;
use shared::resp::write;
use shared::slot::Slot;

use super::OwnedRequest;
use super::notify::{KeyspaceEvents, TouchedKeys};
use crate::keyspace::blocked::BlockedClient;
use crate::keyspace::entry::KeyEntry;
use crate::keyspace::slot_table::{EntryPosition, SlotTable};
use crate::keyspace::undo::UndoLog;

/// Size from which a removed value is freed in the background, in bytes. Handing a smaller value to
/// another thread would save little.
const LARGE_VALUE_BYTES: usize = 256 * 1024;

/// A list of keys and their slots, stored in a single buffer.
#[derive(Default)]
pub(crate) struct Keys {
    bytes: Vec<u8>,
    ends: Vec<(Slot, usize)>,
}

impl Keys {
    pub(crate) fn push(&mut self, slot: Slot, key: &[u8]) {
        self.bytes.extend_from_slice(key);
        self.ends.push((slot, self.bytes.len()));
    }

    fn clear(&mut self) {
        self.bytes.clear();
        self.ends.clear();
    }

    fn memory_bytes(&self) -> usize {
        self.bytes.len() + size_of_val(&self.ends[..])
    }

    /// Returns true if there are no keys.
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// Returns the keys in insertion order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Slot, &[u8])> {
        let mut start = 0;
        self.ends.iter().map(move |&(slot, end)| (slot, &self.bytes[std::mem::replace(&mut start, end)..end]))
    }
}

/// Keys that a command is blocked on.
pub(crate) struct WaitForKeys {
    pub(crate) keys: Vec<Box<[u8]>>,
    pub(crate) timeout_ms: Option<u64>,
    /// The request to run when a key is ready. `None` means the original one.
    pub(crate) again: Option<OwnedRequest>,
}

/// Side effects deferred until the end of a command or transaction.
#[derive(Default)]
pub struct PendingEffects {
    /// Commands to append to the log, as concatenated RESP arrays.
    pub(crate) payload: Vec<u8>,
    /// Keys whose values were mutably borrowed. Their sizes are recomputed when the command finishes.
    pub(crate) borrowed: Keys,
    /// Position of each borrowed value.
    pub(crate) positions: Vec<EntryPosition>,
    /// Keys changed by the current command. Only recorded if `several_slots` is set.
    pub(crate) changed: Keys,
    /// Keys that have become ready, so clients blocked on them can be served.
    pub(crate) ready: Keys,
    /// Number of changes made by the current command.
    pub(crate) changes: usize,
    /// True if the current command supplied its own log record instead of being logged verbatim.
    pub(crate) explicit: bool,
    /// True if the command or transaction can change keys in several slots. Each logged command must then be
    /// confined to one slot, because slot logs are read independently.
    pub(crate) several_slots: bool,
    /// The slot and end offset of each part of `payload`. Only recorded if `several_slots` is set.
    parts: Vec<(Slot, usize)>,
    /// Slots whose keys were all removed.
    pub(crate) flushed: Vec<Slot>,
    /// True if clients must invalidate all cached keys.
    pub(crate) voids_caches: bool,
    /// Removed tables and entries. Dropping them is slow, so it happens after the locks are released.
    pub(crate) removed: Vec<Box<dyn Send + Sync>>,
    /// Large collections that were removed or replaced. They are freed in the background.
    pub(crate) large_values: Vec<KeyEntry>,
    /// Pending sharded Pub/Sub messages, stored as alternating channel names and payloads. They are published
    /// after all writes have been logged.
    pub(crate) published: Keys,
    /// Pending PUBLISH messages of a transaction that can be rolled back, in the same format.
    pub(crate) broadcast: Keys,
    /// The undo log, if the transaction runs a script.
    pub(crate) undo: Option<UndoLog>,
    /// The current command's effects on keys, if keyspace events are enabled.
    pub(crate) touched: TouchedKeys,
    /// Keyspace events to publish once everything is logged.
    pub(crate) keyspace_events: KeyspaceEvents,
    /// The contents of the most recently read compressed or cold string.
    pub(crate) decompressed: Vec<u8>,
    /// RNG for RANDOMKEY and LFU.
    pub(crate) rng: SeededRng,
    /// Keys that the current command is blocked on.
    pub(crate) wait: Option<WaitForKeys>,
    /// Blocked clients that were served, with their replies.
    pub(crate) served: Vec<(Arc<BlockedClient>, Vec<u8>)>,
    /// The last record appended to the log. Consumed by the connection.
    pub(crate) appended: Option<AppendOutcome>,
    /// Slot migration state that must be durable before the reply is sent. Holds the `nodes.conf` revision
    /// that must be on disk, or 0 if the reply only needs to wait for the shard's replicas to catch up.
    /// Consumed by the connection.
    pub(crate) unsynced_move: Option<u64>,
    /// True if the current command was blocked and is being rerun by the command that made a key ready.
    pub(crate) serves: bool,
}

/// A random number generator that is seeded by the system.
pub(crate) struct SeededRng(pub(crate) Rng);

impl Default for SeededRng {
    fn default() -> SeededRng {
        SeededRng(Rng::from_system())
    }
}

impl PendingEffects {
    /// Resets all state in preparation for a new command or transaction.
    #[inline]
    pub(crate) fn start(&mut self, several_slots: bool) {
        self.payload.clear();
        self.ready.clear();
        self.parts.clear();
        self.published.clear();
        self.broadcast.clear();
        self.undo = None;
        self.large_values.clear();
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

    /// Records the outcome of an append to the log.
    #[inline]
    pub(crate) fn record_append(&mut self, appended: Option<AppendOutcome>) {
        if let Some(new) = appended {
            let backpressure = new.backpressure || self.appended.is_some_and(|old| old.backpressure);
            // Keep the highest generation: the log range written last may be in an older generation than one
            // written earlier.
            let generation = self.appended.map_or(new.generation, |old| old.generation.max(new.generation));
            self.appended = Some(AppendOutcome { generation, backpressure });
        }
    }

    #[inline]
    pub(crate) fn record_change(&mut self, slot: Slot, key: &[u8]) {
        self.changes += 1;
        if self.several_slots {
            self.changed.push(slot, key);
        }
    }

    /// Drops an entry that was removed or replaced, unless a rollback would need it or it is large.
    #[inline]
    pub(crate) fn discard(&mut self, entry: KeyEntry) {
        if let Some(undo) = &mut self.undo {
            undo.keep(entry);
        } else if entry.as_object().is_some() && entry.memory() >= LARGE_VALUE_BYTES {
            self.large_values.push(entry);
        }
    }

    /// Records that a key that did not exist was added.
    #[inline]
    pub(crate) fn record_creation(&mut self, key: &[u8]) {
        if let Some(undo) = &mut self.undo {
            undo.attach(key, None);
        }
    }

    /// Returns the size of the pending log records and messages, in bytes.
    pub(crate) fn pending_bytes(&self) -> usize {
        self.payload.len() + self.published.memory_bytes() + self.broadcast.memory_bytes()
    }

    /// Records that these slots were flushed.
    pub(crate) fn record_flush(&mut self, slots: Vec<Slot>, removed: Box<[SlotTable]>) {
        for slot in &slots {
            self.encode(&[b"FLUSHALL"]);
            self.end_part(*slot);
        }
        self.flushed.extend(slots);
        self.removed.push(Box::new(removed));
        self.changes += 1;
        self.explicit = true;
    }

    /// Adds a log record that applies to an entire slot.
    pub(crate) fn add_slot_effect(&mut self, slot: Slot, argv: &[&[u8]]) {
        self.encode(argv);
        self.end_part(slot);
        self.changes += 1;
        self.explicit = true;
    }

    pub(crate) fn record_borrow(&mut self, slot: Slot, position: EntryPosition, key: &[u8]) {
        self.borrowed.push(slot, key);
        self.positions.push(position);
    }

    pub(crate) fn mark_ready(&mut self, slot: Slot, key: &[u8]) {
        self.ready.push(slot, key);
    }

    pub(crate) fn publish(&mut self, slot: Slot, channel: &[u8], message: &[u8]) {
        self.published.push(slot, channel);
        self.published.push(slot, message);
    }

    /// Logs the removal of an expired key before the command's own writes.
    pub(crate) fn log_expiration(&mut self, slot: Slot, key: &[u8]) {
        self.encode(&[b"DEL", key]);
        self.end_part(slot);
    }

    /// Adds an explicit command to be logged. Its first argument must be a key.
    pub(crate) fn add_effect(&mut self, argv: &[&[u8]]) {
        self.explicit = true;
        self.encode(argv);
        if let (true, [_, key, ..]) = (self.several_slots, argv) {
            self.end_part(Slot::for_key(key));
        }
    }

    /// Ends the current part of `payload` and assigns it to `slot`.
    pub(crate) fn end_part(&mut self, slot: Slot) {
        match self.parts.last_mut() {
            _ if !self.several_slots => {}
            Some((last, end)) if *last == slot => *end = self.payload.len(),
            _ => self.parts.push((slot, self.payload.len())),
        }
    }

    /// Returns the slot and encoded commands of each part of the payload, in order.
    pub(crate) fn parts(&self) -> impl ExactSizeIterator<Item = (Slot, &[u8])> {
        let mut start = 0;
        self.parts
            .iter()
            .map(move |&(slot, end)| (slot, &self.payload[std::mem::replace(&mut start, end)..end]))
    }

    /// Appends a request to the pending log payload.
    pub(crate) fn encode(&mut self, argv: &[&[u8]]) {
        write::request_fast(&mut self.payload, argv);
    }
}
