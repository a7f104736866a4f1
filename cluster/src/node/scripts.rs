//! The script cache and tracking of long-running scripts.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::RwLock;
use rustidocs_lua::header::ScriptFlags;
use rustidocs_runtime::time::Instant;
use tokio::sync::watch;

use crate::command::CommandError;

/// Maximum number of cached scripts that were added only through EVAL, as in Valkey.
const EVICTABLE_MAX: usize = 500;

/// Maximum script cache size, in bytes.
const CACHE_BYTES_MAX: usize = 256 << 20;

/// Memory overhead per cached script in bytes, excluding the source code.
const SCRIPT_BYTES: usize = 192;

/// A script that has compiled successfully.
pub struct Script {
    /// SHA-1 of the source, in lowercase hex.
    pub sha: String,
    /// The source code.
    pub source: Box<[u8]>,
    /// Header flags, if there is a header.
    pub flags: Option<ScriptFlags>,
    /// The time the script was last used, in Unix milliseconds.
    used_ms: AtomicU64,
}

impl Script {
    /// Creates a script last used at `now_ms`.
    pub fn new(sha: String, source: &[u8], flags: Option<ScriptFlags>, now_ms: u64) -> Script {
        Script { sha, source: source.into(), flags, used_ms: AtomicU64::new(now_ms) }
    }

    fn memory(&self) -> usize {
        SCRIPT_BYTES + self.source.len()
    }
}

/// Scripts keyed by SHA-1.
type ScriptMap = BTreeMap<Box<[u8]>, Arc<Script>>;

#[derive(Default)]
struct Cache {
    /// Scripts added with SCRIPT LOAD. They stay cached until SCRIPT FLUSH is called.
    loaded: ScriptMap,
    /// Scripts from EVAL, subject to LRU eviction.
    evictable: ScriptMap,
    bytes: usize,
}

/// A long-running script. Other clients' requests block until it finishes.
pub struct SlowScript {
    /// The script's SHA-1, or the function name.
    pub name: String,
    /// The request arguments, if this is a function call.
    pub call: Option<Vec<Vec<u8>>>,
    /// Start time.
    pub began: Instant,
    /// True if a client has requested that the script be killed.
    pub is_killed: AtomicBool,
}

/// The node's scripts.
#[derive(Default)]
pub struct Scripts {
    cache: RwLock<Cache>,
    /// Number of evicted scripts.
    pub evicted: AtomicU64,
    /// True if scripts may call DEBUG PROTOCOL.
    pub may_debug: AtomicBool,
    slow: watch::Sender<Vec<Arc<SlowScript>>>,
    has_slow: AtomicBool,
    /// The lock held by a slow script while it runs on a dedicated thread.
    pub turn: tokio::sync::Mutex<()>,
}

impl Scripts {
    /// Looks up a script by SHA-1 (case-insensitive) and marks it as used.
    pub fn get(&self, sha: &[u8], now_ms: u64) -> Option<Arc<Script>> {
        let mut sha = <[u8; 40]>::try_from(sha).ok()?;
        sha.make_ascii_lowercase();
        let cache = self.cache.read();
        let script = cache.loaded.get(&sha[..]).or_else(|| cache.evictable.get(&sha[..]))?;
        script.used_ms.store(now_ms, Ordering::Relaxed);
        Some(Arc::clone(script))
    }

    /// Caches a script. If `stays` is true, the script is never evicted.
    ///
    /// # Errors
    ///
    /// Fails if the cache is full of non-evictable scripts.
    pub fn insert(&self, script: &Arc<Script>, stays: bool) -> Result<(), CommandError> {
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
                    "OOM loaded scripts are limited to {CACHE_BYTES_MAX} bytes. Run SCRIPT FLUSH \
                     to free space"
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

    /// Clears the cache.
    pub fn flush(&self) {
        *self.cache.write() = Cache::default();
    }

    /// Returns the number of cached scripts and their size in bytes.
    pub fn size(&self) -> (usize, usize) {
        let cache = self.cache.read();
        (cache.loaded.len() + cache.evictable.len(), cache.bytes)
    }

    /// Returns true while a slow script is running. No other command may modify keys during that time.
    #[inline]
    pub fn has_slow_script(&self) -> bool {
        self.has_slow.load(Ordering::Acquire)
    }

    /// Returns the oldest slow script.
    pub fn oldest_slow_script(&self) -> Option<Arc<SlowScript>> {
        self.slow.borrow().first().cloned()
    }

    /// Marks a script as slow until [`Scripts::remove_slow`] is called.
    pub fn add_slow(&self, script: Arc<SlowScript>) {
        self.update_slow(|slow| slow.push(script));
    }

    /// Records that a slow script has finished.
    pub fn remove_slow(&self, script: &Arc<SlowScript>) {
        self.update_slow(|slow| slow.retain(|other| !Arc::ptr_eq(other, script)));
    }

    fn update_slow(&self, change: impl FnOnce(&mut Vec<Arc<SlowScript>>)) {
        self.slow.send_modify(|slow| {
            change(slow);
            self.has_slow.store(!slow.is_empty(), Ordering::Release);
        });
    }

    /// Waits until no slow script is running. A task on a worker can then take partition locks without
    /// waiting for a script's dedicated thread, until the task next yields.
    pub async fn wait_idle(&self) {
        if self.has_slow_script() {
            self.slow.subscribe().wait_for(Vec::is_empty).await.map(drop).unwrap_or_default();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lru_eviction_applies_to_eval_scripts_but_not_loaded_scripts() {
        let scripts = Scripts::default();
        let sha = |number: usize| format!("{number:040x}");
        let keep = |number, stays| {
            scripts.insert(&Arc::new(Script::new(sha(number), b"", None, number as u64)), stays).unwrap();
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
