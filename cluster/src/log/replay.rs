//! Restores the keyspace from the log.
//!
//! An effect is one or more requests as RESP arrays. The same handlers run them as when they came, with a
//! clock that lets no key expire, because every removal was logged. `FLUSHALL`, `FLUSHDB database` and
//! `SWAPDB` concern only the slot that they are logged for.
//!
//! An entry of a base has these parts:
//!
//! - the deadline (8 bytes, little-endian, all ones for none)
//! - the length of the key (4 bytes, little-endian)
//! - the key
//! - the value in the format of [`dump`]
//!
//! The [`globals`] have an effect and an entry of their own.

use std::cell::RefCell;
use std::ops::Range;

use persistence::Replay;
use shared::limits::BULK_BYTES_MAX;
use shared::resp::Protocol;
use shared::resp::request::{Bounds, Decoded, decode_within};
use shared::slot::Slot;

use crate::command::key_context::KeyContext;
use crate::command::pending_effects::PendingEffects;
use crate::command::{Args, Clock, Reply, table};
use crate::keyspace::database::{Database, PREFIX_BYTES};
use crate::keyspace::entry::Entry;
use crate::keyspace::globals::{self, Global};
use crate::keyspace::{Keyspace, PartitionLocks, Partitions, dump};
use crate::pubsub::PubSub;

/// A stored key may be longer than any word of a client.
const BOUNDS: Bounds = Bounds { bulk_bytes_max: BULK_BYTES_MAX + PREFIX_BYTES, ..Bounds::AUTHENTICATED };

thread_local! {
    static BUFFERS: RefCell<(PendingEffects, Vec<u8>, Vec<Range<usize>>)> = RefCell::default();
}

/// Appends an entry in the format of base files.
pub fn write_base_entry(entry: &Entry, out: &mut Vec<u8>) {
    out.extend_from_slice(&entry.deadline().to_le_bytes());
    out.extend_from_slice(&(entry.key().len() as u32).to_le_bytes());
    out.extend_from_slice(entry.key());
    dump::dump(entry, out);
}

/// Splits an entry of a base into its deadline, key and dumped value.
fn base_entry(entry: &[u8]) -> Option<(u64, &[u8], &[u8])> {
    let (deadline, rest) = entry.split_first_chunk()?;
    let (len, rest) = rest.split_first_chunk()?;
    let (key, dumped) = rest.split_at_checked(u32::from_le_bytes(*len) as usize)?;
    Some((u64::from_le_bytes(*deadline), key, dumped))
}

/// Appends the effect that restores a key from an entry of a base. Returns `None` if the entry is malformed.
pub fn write_restore_of(entry: &[u8], out: &mut Vec<u8>) -> Option<()> {
    let (deadline, key, dumped) = base_entry(entry)?;
    dump::write_restore_of(key, deadline, dumped.to_vec(), out);
    Some(())
}

/// Fills a keyspace from a log. Ranges are replayed in parallel, and each one changes only its own
/// partitions.
pub struct KeyspaceReplay<'k> {
    /// The keyspace to fill.
    pub keyspace: &'k Keyspace,
    /// Pub/sub for the handlers. It has no subscribers yet.
    pub pubsub: &'k PubSub,
    /// Clock for the handlers, and for the access clock of new entries.
    pub clock: Clock,
}

impl Replay for KeyspaceReplay<'_> {
    fn base_entry(&self, slot: Slot, entry: &[u8]) -> Result<(), String> {
        if globals::is_entry(entry) {
            return self.keyspace.globals.restore(entry);
        }
        let entry = self.restored(entry)?;
        let mut partition = self.keyspace.lock(slot.partition());
        // During a full sync, a client of the replica may have cached that the key is missing.
        partition.changed(slot, entry.key());
        partition.insert(slot, entry);
        Ok(())
    }

    fn effect(&self, slot: Slot, effect: &[u8]) -> Result<(), String> {
        self.effect_under(&mut PartitionLocks::One(self.keyspace.lock(slot.partition())), slot, effect)
    }
}

impl KeyspaceReplay<'_> {
    /// Restores an entry of a base.
    ///
    /// # Errors
    ///
    /// The entry is cut short, or its value is damaged. The text says which.
    pub fn restored(&self, entry: &[u8]) -> Result<Entry, String> {
        let (deadline, key, dumped) = base_entry(entry).ok_or("an entry is cut short")?;
        let mut entry = dump::restore(key, dumped, deadline, self.clock.new_key())?;
        entry.compress(self.clock.compress_from_bytes);
        Ok(entry)
    }

    /// Runs an effect. The caller holds the slot's partition.
    ///
    /// # Errors
    ///
    /// The effect is not a sequence of complete requests, or one of them cannot be run. Earlier ones stay
    /// applied.
    pub fn effect_under(
        &self,
        locks: &mut PartitionLocks<'_>,
        slot: Slot,
        effect: &[u8],
    ) -> Result<(), String> {
        BUFFERS.with_borrow_mut(|(effects, reply, words)| {
            let mut at = 0;
            while at < effect.len() {
                match decode_within(&BOUNDS, &effect[at..], words) {
                    Ok(Decoded::Request { consumed }) if !words.is_empty() => {
                        let args = Args::new(&effect[at..], words, &[]);
                        self.run(locks, slot, args, (effects, reply))?;
                        at += consumed;
                    }
                    _ => return Err("an effect is no request".into()),
                }
            }
            Ok(())
        })
    }

    fn run(
        &self,
        locks: &mut PartitionLocks<'_>,
        slot: Slot,
        args: Args<'_>,
        (effects, out): (&mut PendingEffects, &mut Vec<u8>),
    ) -> Result<(), String> {
        let name = String::from_utf8_lossy(args.at(0)).into_owned();
        if args.is(0, "flushall") {
            drop(locks.partition(slot.partition()).take_slot(slot));
            return Ok(());
        }
        if args.is(0, "setglobal") && args.len() == 3 {
            self.keyspace.globals.set(Global::named(args.at(1)).ok_or("a global is unknown")?, args.at(2));
            return Ok(());
        }
        // The log may name a database that the settings do not allow any more.
        let database =
            |at| Database::parse(&args, at, Database::COUNT_MAX).map_err(|error| error.to_string());
        if args.is(0, "flushdb") {
            drop(locks.partition(slot.partition()).take_database(slot, database(1)?));
            return Ok(());
        }
        if args.is(0, "swapdb") {
            locks.partition(slot.partition()).swap_databases(slot, database(1)?, database(2)?);
            return Ok(());
        }
        let Some(command) = table::find_logged(args.at(0)).filter(|command| command.spec.takes(args.len()))
        else {
            return Err(format!("no command on keys is called {name}"));
        };
        out.clear();
        effects.start(false);
        let clock = Clock { now_ms: 0, databases: Database::COUNT_MAX as u16, ..self.clock };
        let context = KeyContext::new(locks, effects, Some(slot), clock, (false, false), self.pubsub);
        // A command that changed something and then failed was logged too, and fails again in the same way.
        // No command should do that.
        if let Err(error) = context.run(command.handler, args, &mut Reply::new(out, Protocol::Resp2)) {
            tracing::warn!(%slot, command = name, %error, "an effect of the log failed");
        }
        if !effects.keyspace_events.is_empty() {
            effects.keyspace_events.publish(clock.notify, self.pubsub);
        }
        Ok(())
    }
}
