//! The scripts that a node knows, and those that have been running for long.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::RwLock;
use rustidocs_lua::header::Flags;
use rustidocs_runtime::time::Instant;
use tokio::sync::watch;

use crate::command::CommandError;

/// Most scripts that are kept only because EVAL ran them. It is Valkey's number.
const EVICTABLE_MAX: usize = 500;

/// Most memory of all kept scripts, bytes.
const CACHE_BYTES_MAX: usize = 256 << 20;

/// Memory of a kept script without its text, bytes.
const SCRIPT_BYTES: usize = 192;

/// A script that compiles.
pub struct Script {
    /// The SHA-1 of its text, in lower-case hex digits.
    pub sha: String,
    /// Its text.
    pub source: Box<[u8]>,
    /// The flags of its header, if it has one.
    pub flags: Option<Flags>,
    /// Time of its last use, Unix milliseconds.
    used_ms: AtomicU64,
}

impl Script {
    /// Creates a script that is used at this time.
    pub fn new(sha: String, source: &[u8], flags: Option<Flags>, now_ms: u64) -> Script {
        Script { sha, source: source.into(), flags, used_ms: AtomicU64::new(now_ms) }
    }

    fn memory(&self) -> usize {
        SCRIPT_BYTES + self.source.len()
    }
}

/// Scripts by their SHA-1.
type BySha = BTreeMap<Box<[u8]>, Arc<Script>>;

#[derive(Default)]
struct Cache {
    /// Those of SCRIPT LOAD. They stay until SCRIPT FLUSH.
    loaded: BySha,
    /// Those of EVAL. The least recently used one makes room.
    evictable: BySha,
    bytes: usize,
}

/// A script that has been running for long. Requests of other clients wait for its end.
pub struct SlowScript {
    /// The SHA-1 of the script, or the name of the function.
    pub name: String,
    /// The words of its request, if it is a function.
    pub call: Option<Vec<Vec<u8>>>,
    /// The time at which it began.
    pub began: Instant,
    /// True once it has written. It cannot be killed then.
    pub has_written: AtomicBool,
    /// True if a client has asked to end it.
    pub is_killed: AtomicBool,
}

/// The scripts of a node.
#[derive(Default)]
pub struct Scripts {
    cache: RwLock<Cache>,
    /// Number of scripts that made room for others.
    pub evicted: AtomicU64,
    /// True if scripts may call DEBUG PROTOCOL.
    pub may_debug: AtomicBool,
    slow: watch::Sender<Vec<Arc<SlowScript>>>,
    has_slow: AtomicBool,
    /// Held by the slow script that has a thread of its own.
    pub turn: tokio::sync::Mutex<()>,
}

impl Scripts {
    /// Returns the script with this SHA-1, in upper or lower case, and records its use.
    pub fn get(&self, sha: &[u8], now_ms: u64) -> Option<Arc<Script>> {
        let mut sha = <[u8; 40]>::try_from(sha).ok()?;
        sha.make_ascii_lowercase();
        let cache = self.cache.read();
        let script = cache.loaded.get(&sha[..]).or_else(|| cache.evictable.get(&sha[..]))?;
        script.used_ms.store(now_ms, Ordering::Relaxed);
        Some(Arc::clone(script))
    }

    /// Keeps a script. With `stays` it is never evicted.
    ///
    /// # Errors
    ///
    /// The scripts that stay leave no room for it.
    pub fn keep(&self, script: &Arc<Script>, stays: bool) -> Result<(), CommandError> {
        let Cache { loaded, evictable, bytes } = &mut *self.cache.write();
        let sha = script.sha.as_bytes();
        if loaded.contains_key(sha) {
            return Ok(());
        }
        *bytes -= evictable.remove(sha).map_or(0, |known| known.memory());
        while *bytes + script.memory() > CACHE_BYTES_MAX || !stays && evictable.len() >= EVICTABLE_MAX {
            let oldest = evictable.values().min_by_key(|it| it.used_ms.load(Ordering::Relaxed)).cloned();
            let oldest = oldest.ok_or_else(|| {
                CommandError::owned(format!(
                    "OOM loaded scripts may take at most {CACHE_BYTES_MAX} bytes. SCRIPT FLUSH removes them"
                ))
            })?;
            evictable.remove(oldest.sha.as_bytes());
            *bytes -= oldest.memory();
            self.evicted.fetch_add(1, Ordering::Relaxed);
        }
        *bytes += script.memory();
        if stays { loaded } else { evictable }.insert(sha.into(), Arc::clone(script));
        Ok(())
    }

    /// Forgets all scripts.
    pub fn flush(&self) {
        *self.cache.write() = Cache::default();
    }

    /// Returns the number of kept scripts, and their memory in bytes.
    pub fn size(&self) -> (usize, usize) {
        let cache = self.cache.read();
        (cache.loaded.len() + cache.evictable.len(), cache.bytes)
    }

    /// Returns true while a slow script runs. Then nothing else may change keys.
    #[inline]
    pub fn has_slow(&self) -> bool {
        self.has_slow.load(Ordering::Acquire)
    }

    /// Returns the slow script that began first.
    pub fn slow(&self) -> Option<Arc<SlowScript>> {
        self.slow.borrow().first().cloned()
    }

    /// Records that a script is slow, until [`Scripts::remove_slow`].
    pub fn add_slow(&self, script: Arc<SlowScript>) {
        self.change_slow(|slow| slow.push(script));
    }

    /// Records that a slow script has ended.
    pub fn remove_slow(&self, script: &Arc<SlowScript>) {
        self.change_slow(|slow| slow.retain(|other| !Arc::ptr_eq(other, script)));
    }

    fn change_slow(&self, change: impl FnOnce(&mut Vec<Arc<SlowScript>>)) {
        self.slow.send_modify(|slow| {
            change(slow);
            self.has_slow.store(!slow.is_empty(), Ordering::Release);
        });
    }

    /// Waits until no slow script runs.
    pub async fn idle(&self) {
        self.slow.subscribe().wait_for(Vec::is_empty).await.map(drop).unwrap_or_default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_least_recently_used_script_of_eval_makes_room_and_loaded_ones_stay() {
        let scripts = Scripts::default();
        let sha = |number: usize| format!("{number:040x}");
        let keep = |number, stays| {
            scripts.keep(&Arc::new(Script::new(sha(number), b"", None, number as u64)), stays).unwrap();
        };
        keep(0, true);
        (1..=EVICTABLE_MAX).for_each(|number| keep(number, false));
        let knows = |number| scripts.get(sha(number).to_uppercase().as_bytes(), 9_999).is_some();
        assert!(knows(1));
        keep(1_000, false);
        assert_eq!([0, 1, 2, 3, 1_000].map(knows), [true, true, false, true, true]);
        assert_eq!(scripts.size(), (EVICTABLE_MAX + 1, (EVICTABLE_MAX + 1) * SCRIPT_BYTES));
    }
}
