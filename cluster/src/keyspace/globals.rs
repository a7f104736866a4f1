//! Globals: small per-shard values that are not associated with any slot, such as ACL users.
//!
//! Globals are stored and replicated with slot 0, regardless of which node owns that slot. Each change is a
//! record in the slot's log, and all globals share one entry in its base file. They are not keys, so they
//! survive FLUSHALL and do not migrate with the slot.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::{Mutex, MutexGuard, RwLock};
use shared::resp::write;
use shared::slot::Slot;

use super::digest::digest;
use super::entry::{KeyEntry, NEVER};
use super::value::codec::{bytes_at, put_bytes};

/// Maximum size of a global in bytes. Each change logs the entire value.
pub const GLOBAL_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Prefix of the `SETGLOBAL name value` log record. No client command has this name.
const EFFECT: &[u8] = b"*3\r\n$9\r\nSETGLOBAL\r\n";

/// Prefix of the globals entry in a base file. It cannot be confused with a key entry, because it would
/// encode an impossible key length.
const ENTRY: [u8; 12] = [0xff; 12];

/// The name of a global.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Global {
    /// Users modified by ACL commands.
    Users,
    /// The source of each function library, as RESP bulk strings.
    Functions,
}

impl Global {
    const ALL: [Global; 2] = [Global::Users, Global::Functions];

    /// Returns the slot whose log stores the globals.
    pub fn slot() -> Slot {
        Slot::wrapping(0)
    }

    /// Looks up a global by its logged name.
    pub fn from_name(name: &[u8]) -> Option<Global> {
        Global::ALL.into_iter().find(|global| global.name() == name)
    }

    fn name(self) -> &'static [u8] {
        match self {
            Global::Users => b"users",
            Global::Functions => b"functions",
        }
    }

    /// Returns the log record that sets this global. The record must be appended on its own.
    pub fn effect(self, value: &[u8]) -> Vec<u8> {
        let mut effect = EFFECT.to_vec();
        write::bulk(&mut effect, self.name());
        write::bulk(&mut effect, value);
        effect
    }
}

/// Returns true if a log record changes a global.
pub fn is_effect(effect: &[u8]) -> bool {
    effect.starts_with(EFFECT)
}

/// Returns true if a base file entry holds the globals.
pub fn is_entry(entry: &[u8]) -> bool {
    entry.starts_with(&ENTRY)
}

/// A node's globals.
#[derive(Default)]
pub struct Globals {
    values: RwLock<[Arc<[u8]>; Global::ALL.len()]>,
    versions: [AtomicU64; Global::ALL.len()],
    /// The lock held while a change is applied and logged. It must be acquired after any partition locks.
    changing: Mutex<()>,
}

impl Globals {
    /// Returns the value of a global, or an empty value if the global is not set.
    pub fn get(&self, global: Global) -> Arc<[u8]> {
        Arc::clone(&self.values.read()[global as usize])
    }

    /// Returns a value's version, which starts at 0 and increases on each change. Subsequent reads return
    /// this version or a newer one.
    #[inline]
    pub fn version(&self, global: Global) -> u64 {
        self.versions[global as usize].load(Ordering::Acquire)
    }

    /// Sets a value, without logging it.
    pub(crate) fn set(&self, global: Global, value: &[u8]) {
        let mut values = self.values.write();
        if *values[global as usize] != *value {
            values[global as usize] = value.into();
            self.versions[global as usize].fetch_add(1, Ordering::Release);
        }
    }

    /// Removes all values without logging.
    pub(crate) fn clear(&self) {
        Global::ALL.into_iter().for_each(|global| self.set(global, b""));
    }

    /// Locks the globals to prevent concurrent changes. Do not lock a partition while holding the guard.
    pub(crate) fn lock(&self) -> MutexGuard<'_, ()> {
        self.changing.lock()
    }

    /// Locks the globals if they are stored with this slot, so that a snapshot of them matches the slot's log
    /// position.
    pub(crate) fn lock_for_slot(&self, slot: Slot) -> Option<MutexGuard<'_, ()>> {
        (slot == Global::slot()).then(|| self.lock())
    }

    /// Returns the base file entry for the globals, if they are stored with the given slot and at least one
    /// is set. This entry precedes the slot's keys.
    pub(crate) fn entry(&self, slot: Slot) -> Option<Vec<u8>> {
        if slot != Global::slot() {
            return None;
        }
        let mut entry = ENTRY.to_vec();
        for (global, value) in Global::ALL.iter().zip(self.values.read().iter()) {
            if !value.is_empty() {
                put_bytes(&mut entry, global.name());
                put_bytes(&mut entry, value);
            }
        }
        (entry.len() > ENTRY.len()).then_some(entry)
    }

    /// Returns the digest of [`Globals::entry`].
    pub(crate) fn digest(&self, slot: Slot) -> Option<u64> {
        self.entry(slot).map(|entry| digest(&KeyEntry::string(b"", &entry, NEVER, 0)))
    }

    /// Replaces all globals with the values stored in a base file entry.
    ///
    /// # Errors
    ///
    /// Fails if the entry is truncated or refers to an unknown global. The existing values are left
    /// unchanged.
    pub(crate) fn restore(&self, entry: &[u8]) -> Result<(), String> {
        let (mut values, mut at) = ([&b""[..]; Global::ALL.len()], ENTRY.len());
        while at < entry.len() {
            let global =
                bytes_at(entry, &mut at).and_then(Global::from_name).ok_or("unknown global record")?;
            values[global as usize] = bytes_at(entry, &mut at).ok_or("truncated global record")?;
        }
        Global::ALL.into_iter().zip(values).for_each(|(global, value)| self.set(global, value));
        Ok(())
    }
}
