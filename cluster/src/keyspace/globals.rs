//! Globals: small values of a shard that belong to no slot, such as its users.
//!
//! They are stored and replicated with slot 0, whichever node owns that slot: a change is an effect in its
//! log, and all globals together are one entry of its base. They are no keys. So FLUSHALL leaves them, and
//! they stay when the slot moves.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::{Mutex, MutexGuard, RwLock};
use shared::resp::write;
use shared::slot::Slot;

use super::digest::digest;
use super::entry::{Entry, NEVER};
use super::value::codec::{bytes_at, put_bytes};

/// Largest size of a global, bytes. Each change logs the whole value.
pub const GLOBAL_BYTES_MAX: usize = 32 * 1024 * 1024;

/// The beginning of the effect `SETGLOBAL name value`. No command has this name.
const EFFECT: &[u8] = b"*3\r\n$9\r\nSETGLOBAL\r\n";

/// The beginning of the entry in a base. The entry of a key cannot begin so, because no key is that long.
const ENTRY: [u8; 12] = [0xff; 12];

/// The name of a global.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Global {
    /// The users that ACL commands have changed.
    Users,
    /// The source texts of all libraries of functions, each as a RESP bulk string.
    Functions,
}

impl Global {
    const ALL: [Global; 2] = [Global::Users, Global::Functions];

    /// Returns the slot in whose log globals are stored.
    pub fn slot() -> Slot {
        Slot::around(0)
    }

    /// Returns the global with this name in the log.
    pub fn named(name: &[u8]) -> Option<Global> {
        Global::ALL.into_iter().find(|global| global.name() == name)
    }

    fn name(self) -> &'static [u8] {
        match self {
            Global::Users => b"users",
            Global::Functions => b"functions",
        }
    }

    /// Returns the effect that gives it a value. The effect must be logged on its own.
    pub fn effect(self, value: &[u8]) -> Vec<u8> {
        let mut effect = EFFECT.to_vec();
        write::bulk(&mut effect, self.name());
        write::bulk(&mut effect, value);
        effect
    }
}

/// Returns true if an effect of the log changes a global.
pub fn is_effect(effect: &[u8]) -> bool {
    effect.starts_with(EFFECT)
}

/// Returns true if an entry of a base holds the globals.
pub fn is_entry(entry: &[u8]) -> bool {
    entry.starts_with(&ENTRY)
}

/// The globals of a node.
#[derive(Default)]
pub struct Globals {
    values: RwLock<[Arc<[u8]>; Global::ALL.len()]>,
    versions: [AtomicU64; Global::ALL.len()],
    /// Held while a change is made and logged. It is taken after the locks of partitions.
    changing: Mutex<()>,
}

impl Globals {
    /// Returns a value. It is empty if there is none.
    pub fn get(&self, global: Global) -> Arc<[u8]> {
        Arc::clone(&self.values.read()[global as usize])
    }

    /// Returns a number that grows with each change of a value, from 0. A value that is read afterwards is at
    /// least that new.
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

    /// Removes all values, without logging that.
    pub(crate) fn clear(&self) {
        Global::ALL.into_iter().for_each(|global| self.set(global, b""));
    }

    /// Keeps other changes out. No partition may be locked while the guard lives.
    pub(crate) fn lock(&self) -> MutexGuard<'_, ()> {
        self.changing.lock()
    }

    /// Does the same if they are stored with this slot, so that they fit a cut of its log.
    pub(crate) fn lock_with(&self, slot: Slot) -> Option<MutexGuard<'_, ()>> {
        (slot == Global::slot()).then(|| self.lock())
    }

    /// Returns their entry for the base of a slot, if they are stored with it and one has a value. It is the
    /// first entry of the slot.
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
        self.entry(slot).map(|entry| digest(&Entry::string(b"", &entry, NEVER, 0)))
    }

    /// Replaces all values by those of an entry.
    ///
    /// # Errors
    ///
    /// The entry is cut short, or names an unknown global. Nothing changes then.
    pub(crate) fn restore(&self, entry: &[u8]) -> Result<(), String> {
        let (mut values, mut at) = ([&b""[..]; Global::ALL.len()], ENTRY.len());
        while at < entry.len() {
            let global = bytes_at(entry, &mut at).and_then(Global::named).ok_or("a global is unknown")?;
            values[global as usize] = bytes_at(entry, &mut at).ok_or("a global is cut short")?;
        }
        Global::ALL.into_iter().zip(values).for_each(|(global, value)| self.set(global, value));
        Ok(())
    }
}
