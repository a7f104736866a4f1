//! Restores the keyspace from the log.
//!
//! Each log record holds one or more requests encoded as RESP arrays. They are replayed by the regular
//! handlers with expiry disabled, since every removal was logged. `FLUSHALL`, `FLUSHDB database` and `SWAPDB`
//! apply only to the slot they were logged for. [`renames`](super::renames) defines three more records.
//!
//! A base file entry consists of:
//!
//! - the expiry time (8 bytes, little-endian, with all bits set if the key does not expire)
//! - the key length (4 bytes, little-endian)
//! - the key
//! - the value in [`dump`] format
//!
//! The [`globals`] use their own log record and base file entry formats.

use std::cell::RefCell;
use std::ops::Range;

use persistence::{Replay, SlotEntries};
use shared::limits::ITEM_BYTES_MAX;
use shared::resp::Protocol;
use shared::resp::request::{DecodedRequest, RequestLimits, decode_with_limits};
use shared::slot::Slot;

use super::renames::{RENAME_IN, RENAME_OUT, RESET_SLOT};
use crate::command::key_context::{CommandMode, KeyContext};
use crate::command::pending_effects::PendingEffects;
use crate::command::{Args, Clock, CommandError, Reply, table};
use crate::keyspace::cold::Unreadable;
use crate::keyspace::database::Database;
use crate::keyspace::entry::KeyEntry;
use crate::keyspace::globals::{self, Global};
use crate::keyspace::rename_links::LinkId;
use crate::keyspace::{Keyspace, Partition, PartitionLocks, Partitions, dump};
use crate::pubsub::PubSub;

/// Request limits for replay, where a stored key or a dump can be longer than any client argument.
const BOUNDS: RequestLimits =
    RequestLimits { bulk_bytes_max: ITEM_BYTES_MAX, ..RequestLimits::AUTHENTICATED };

thread_local! {
    static BUFFERS: RefCell<(PendingEffects, Vec<u8>, Vec<Range<usize>>)> = RefCell::default();
}

/// Appends an entry in base file format.
pub(crate) fn write_base_entry(entry: &KeyEntry, out: &mut Vec<u8>) -> Result<(), Unreadable> {
    out.extend_from_slice(&entry.expiry().to_le_bytes());
    out.extend_from_slice(&(entry.key().len() as u32).to_le_bytes());
    out.extend_from_slice(entry.key());
    dump::dump(entry, out)
}

/// Adds an entry to a base file. A damaged value makes the whole file fail, so the old files are kept. For a
/// cold value, this blocks on disk I/O.
pub(crate) fn push_base_entry(entry: &KeyEntry, entries: &mut SlotEntries<'_>) {
    let mut written = Ok(());
    entries.push(|buffer| written = write_base_entry(entry, buffer));
    if written.is_err() {
        entries.fail();
    } else if entry.as_cold().is_some() {
        entries.flush_if_full();
    }
}

/// Splits a base file entry into its expiry, key and serialized value.
fn parse_base_entry(entry: &[u8]) -> Option<(u64, &[u8], &[u8])> {
    let (deadline, rest) = entry.split_first_chunk()?;
    let (len, rest) = rest.split_first_chunk()?;
    let (key, dumped) = rest.split_at_checked(u32::from_le_bytes(*len) as usize)?;
    Some((u64::from_le_bytes(*deadline), key, dumped))
}

/// Appends the command that restores a key from a base file entry. Returns `None` if the entry is malformed.
pub fn write_restore_effect(entry: &[u8], out: &mut Vec<u8>) -> Option<()> {
    let (deadline, key, dumped) = parse_base_entry(entry)?;
    dump::write_restore_from_dump(key, deadline, dumped.to_vec(), out);
    Some(())
}

/// Returns the link ID in a record for one half of a rename.
fn parse_link(args: &Args<'_>) -> Result<LinkId, String> {
    let id = (args.len() == 3).then(|| std::str::from_utf8(args.at(2)).ok()?.parse().ok());
    id.flatten().ok_or_else(|| "a logged rename has no valid link".into())
}

fn take_key(partition: &mut Partition, slot: Slot, key: &[u8]) -> Option<KeyEntry> {
    let position = partition.find(slot, key)?;
    partition.remove(slot, position)
}

/// Populates a keyspace from a log. Ranges are replayed in parallel, each touching only its own partitions.
pub struct KeyspaceReplay<'k> {
    /// The keyspace to fill.
    pub keyspace: &'k Keyspace,
    /// The pub/sub state passed to command handlers. It has no subscribers yet.
    pub pubsub: &'k PubSub,
    /// The clock used by command handlers and for setting the access time of new entries.
    pub clock: Clock,
}

impl Replay for KeyspaceReplay<'_> {
    fn base_entry(&self, slot: Slot, entry: &[u8]) -> Result<(), String> {
        if globals::is_entry(entry) {
            return self.keyspace.globals.restore(entry);
        }
        let entry = self.restore_entry(entry)?;
        let mut partition = self.keyspace.lock(slot.partition());
        // During a full sync, a client of the replica may have cached the key as missing.
        partition.notify_changed(slot, entry.key());
        partition.insert(slot, entry);
        Ok(())
    }

    fn effect(&self, slot: Slot, effect: &[u8]) -> Result<(), String> {
        let links = &self.keyspace.rename_links;
        if effect == RESET_SLOT {
            links.mark_materialized(slot);
            drop(self.keyspace.lock(slot.partition()).take_slot(slot));
            return Ok(());
        }
        if links.postpone_if_waiting(slot, effect) {
            return Ok(());
        }
        self.apply_effect_locked(&mut PartitionLocks::One(self.keyspace.lock(slot.partition())), slot, effect)
    }
}

impl KeyspaceReplay<'_> {
    /// Applies the effects that had to wait for a value from another slot. Call this once the whole log has
    /// been replayed. Returns the slots whose value was not in the log; their replay stops at that point.
    ///
    /// # Errors
    ///
    /// Same as [`KeyspaceReplay::apply_effect_locked`].
    pub fn finish(&self) -> Result<Vec<Slot>, String> {
        let links = &self.keyspace.rename_links;
        while let Some((slot, effects)) = links.take_resumable() {
            self.effect(slot, &effects)?;
        }
        Ok(links.end_replay())
    }

    /// Restores a base file entry.
    ///
    /// # Errors
    ///
    /// Fails if the entry is truncated or its value is corrupt. The error message gives the cause.
    pub fn restore_entry(&self, entry: &[u8]) -> Result<KeyEntry, String> {
        let (deadline, key, dumped) = parse_base_entry(entry).ok_or("an entry is truncated")?;
        let mut entry = dump::restore(key, dumped, deadline, self.clock.initial_access_clock())?;
        entry.compress(self.clock.compress_from_bytes);
        Ok(entry)
    }

    /// Applies a log record. The caller must hold the slot's partition lock.
    ///
    /// # Errors
    ///
    /// Fails if the record is not a sequence of complete requests, or a request cannot be executed. Earlier
    /// requests are not rolled back.
    pub fn apply_effect_locked(
        &self,
        locks: &mut PartitionLocks<'_>,
        slot: Slot,
        effect: &[u8],
    ) -> Result<(), String> {
        BUFFERS.with_borrow_mut(|(effects, reply, arg_ranges)| {
            let mut at = 0;
            while at < effect.len() {
                match decode_with_limits(&BOUNDS, &effect[at..], arg_ranges) {
                    Ok(DecodedRequest::Request { consumed }) if !arg_ranges.is_empty() => {
                        let args = Args::new(&effect[at..], arg_ranges, &[]);
                        if !args.is_keyword(0, RENAME_IN) {
                            self.run(locks, slot, args, (effects, reply))?;
                        } else if !self.rename_in(locks, slot, args, &effect[at..])? {
                            break;
                        }
                        at += consumed;
                    }
                    _ => return Err("a logged effect is not a valid request".into()),
                }
            }
            Ok(())
        })
    }

    /// Replays the second half of a link. Returns false if it was postponed, along with the `remaining`
    /// requests of its record.
    fn rename_in(
        &self,
        locks: &mut PartitionLocks<'_>,
        slot: Slot,
        args: Args<'_>,
        remaining: &[u8],
    ) -> Result<bool, String> {
        let Some(entry) = self.keyspace.rename_links.receive(parse_link(&args)?, slot, remaining) else {
            return Ok(false);
        };
        let partition = locks.partition(slot.partition());
        drop(take_key(partition, slot, args.at(1)));
        partition.insert(slot, entry.renamed(args.at(1)));
        Ok(true)
    }

    fn run(
        &self,
        locks: &mut PartitionLocks<'_>,
        slot: Slot,
        args: Args<'_>,
        (effects, out): (&mut PendingEffects, &mut Vec<u8>),
    ) -> Result<(), String> {
        let name = String::from_utf8_lossy(args.at(0)).into_owned();
        if args.is_keyword(0, "flushall") {
            drop(locks.partition(slot.partition()).take_slot(slot));
            return Ok(());
        }
        if args.is_keyword(0, RENAME_OUT) {
            let link = parse_link(&args)?;
            let entry = take_key(locks.partition(slot.partition()), slot, args.at(1));
            self.keyspace.rename_links.send(link, slot, entry);
            return Ok(());
        }
        if args.is_keyword(0, "setglobal") && args.len() == 3 {
            self.keyspace
                .globals
                .set(Global::from_name(args.at(1)).ok_or("unknown global record")?, args.at(2));
            return Ok(());
        }
        // The log may refer to a database that the config no longer allows.
        let database =
            |at| Database::parse(&args, at, Database::COUNT_MAX).map_err(|error| error.to_string());
        if args.is_keyword(0, "flushdb") {
            drop(locks.partition(slot.partition()).take_database(slot, database(1)?));
            return Ok(());
        }
        if args.is_keyword(0, "swapdb") {
            locks.partition(slot.partition()).swap_databases(slot, database(1)?, database(2)?);
            return Ok(());
        }
        let Some(command) =
            table::find_logged(args.at(0)).filter(|command| command.spec.accepts_arity(args.len()))
        else {
            return Err(format!("unknown keyspace command {name}"));
        };
        out.clear();
        effects.start(false);
        let clock = Clock { now_ms: 0, databases: Database::COUNT_MAX as u16, ..self.clock };
        let mode = CommandMode { reads: false, may_block: false };
        let context = KeyContext::new(locks, effects, Some(slot), clock, mode, self.pubsub);
        // Commands should never fail after making changes. If one did, it was still logged, and it fails the
        // same way on replay.
        if let Err(error) = context.run(command.handler, args, &mut Reply::new(out, Protocol::Resp2)) {
            if let CommandError::Unreadable(error) = error {
                // The command originally succeeded, so skipping it would leave the wrong data.
                return Err(error.to_string());
            }
            tracing::warn!(%slot, command = name, %error, "cannot replay a logged effect");
        }
        effects.large_values.clear();
        if !effects.keyspace_events.is_empty() {
            effects.keyspace_events.publish(clock.notify, self.pubsub);
        }
        Ok(())
    }
}
