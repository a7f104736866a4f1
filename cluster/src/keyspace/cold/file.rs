//! The file that holds cold values. Like swap space, it is never synced and does not outlive the process.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use rustidocs_runtime::fs::{self, File, FileExt, OpenOptions};
use rustidocs_runtime::{SIMULATED, rng};
use shared::slot::Slot;

/// A value that is used at least this often stays in memory, in milliseconds.
pub(super) const HOT_MS: u64 = if SIMULATED { 20 } else { 5_000 };

/// Disk space that is always left for the log, in bytes.
const FREE_BYTES_MIN: u64 = 256 * 1024 * 1024;

/// Number of reads in quick succession that make a value hot. A scan, such as a backup, stays below it.
const HOT_READS: u8 = 4;

/// A cold value cannot be read, or does not match its checksum.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("A value cannot be read from disk. The node is restoring it from the log; try again shortly.")]
pub struct Unreadable;

/// The result of reading a cold value. While it exists, further reads of that value do not access the disk.
pub type Loaded = Arc<Result<Vec<u8>, Unreadable>>;

/// Counters for INFO.
#[derive(Debug, Default)]
pub struct ColdStats {
    /// Total size of the cold values, in bytes.
    pub bytes: AtomicU64,
    /// Number of times that a command has read a cold value.
    pub reads: AtomicU64,
    /// Number of reads that failed.
    pub errors: AtomicU64,
    /// Number of damaged values that were restored from the log.
    pub repaired: AtomicU64,
    /// Number of values that are waiting for repair, by slot.
    damaged: Mutex<BTreeMap<Slot, u64>>,
}

impl ColdStats {
    /// Returns the number of values that are waiting for repair.
    pub fn damaged_count(&self) -> u64 {
        self.damaged.lock().values().sum()
    }

    /// Returns the slots of those values, in order.
    pub fn damaged_slots(&self) -> Vec<Slot> {
        self.damaged.lock().keys().copied().collect()
    }
}

/// An unlinked file, divided into extents that each hold one value.
#[derive(Debug)]
pub(super) struct ColdFile {
    file: File,
    dir: PathBuf,
    stats: Arc<ColdStats>,
    /// The end of the last extent.
    end: AtomicU64,
    /// Extents that still contain a removed value.
    released: Mutex<Vec<Range<u64>>>,
    /// The offsets of erased extents, by size.
    free: Mutex<BTreeMap<u64, Vec<u64>>>,
}

impl ColdFile {
    pub(super) fn create(dir: &Path, stats: Arc<ColdStats>) -> io::Result<Arc<ColdFile>> {
        let path = dir.join(format!("cold-values-{:016x}", rng::random_u64()));
        let file = OpenOptions::new().read(true).write(true).create_new(true).open(&path)?;
        fs::remove_file(&path)?;
        let (end, released, free) = Default::default();
        Ok(Arc::new(ColdFile { file, dir: dir.to_owned(), stats, end, released, free }))
    }

    pub(super) fn write(self: &Arc<Self>, slot: Slot, value: &[u8]) -> io::Result<ColdString> {
        // Rewriting one of the 16 ranges temporarily needs space for a second copy of it.
        if fs::free_bytes(&self.dir)? < FREE_BYTES_MIN + self.stats.bytes.load(Ordering::Relaxed) / 8 {
            return Err(io::Error::other("the disk is almost full"));
        }
        let (len, checksum) = (value.len(), string_digest(value));
        let reused = self.free.lock().get_mut(&extent_bytes(len)).and_then(Vec::pop);
        let offset = reused.unwrap_or_else(|| self.end.fetch_add(extent_bytes(len), Ordering::Relaxed));
        self.stats.bytes.fetch_add(len as u64, Ordering::Relaxed);
        let usage = Usage { loaded: Weak::new(), read_ms: 0, recent_reads: 0, slot, is_damaged: false };
        let cold = ColdString { file: Arc::clone(self), offset, len, checksum, usage: Mutex::new(usage) };
        self.file.write_all_at(value, offset).map(|()| cold)
    }

    /// Erases removed values and makes their extents reusable. Failures are retried by the next call.
    pub(super) fn reclaim(&self) {
        let mut released = std::mem::take(&mut *self.released.lock());
        released.sort_unstable_by_key(|extent| extent.start);
        for adjacent in released.chunk_by(|one, next| one.end == next.start) {
            if fs::erase(&self.file, adjacent[0].start..adjacent[adjacent.len() - 1].end).is_err() {
                self.released.lock().extend_from_slice(adjacent);
                continue;
            }
            for extent in adjacent {
                self.free.lock().entry(extent.end - extent.start).or_default().push(extent.start);
            }
        }
    }
}

/// Returns the XXH3 hash of a string. A cold value keeps it in memory, so digests never access the disk.
pub fn string_digest(value: &[u8]) -> u64 {
    twox_hash::XxHash3_64::oneshot(value)
}

/// Rounds a size up by at most an eighth, so that values of similar sizes can reuse each other's extents.
fn extent_bytes(len: usize) -> u64 {
    len.next_multiple_of(len.next_power_of_two().div_ceil(16)) as u64
}

/// An immutable string on disk. It owns its extent, so it can be read without locking its partition.
#[derive(Debug)]
pub struct ColdString {
    file: Arc<ColdFile>,
    offset: u64,
    /// The length in bytes.
    pub(crate) len: usize,
    /// The value's [`string_digest`].
    pub(crate) checksum: u64,
    usage: Mutex<Usage>,
}

#[derive(Debug)]
struct Usage {
    loaded: Weak<Result<Vec<u8>, Unreadable>>,
    /// The time of the last read, in Unix milliseconds.
    read_ms: u64,
    recent_reads: u8,
    /// The slot whose log contains the value. It is stored here because it fits in the padding.
    slot: Slot,
    /// True once a read has failed.
    is_damaged: bool,
}

impl ColdString {
    /// Returns the value. Blocks on disk I/O unless it is already [`Loaded`].
    ///
    /// # Errors
    ///
    /// Fails if the disk reports an error or returns different bytes.
    pub fn read(&self) -> Result<Vec<u8>, Unreadable> {
        Arc::unwrap_or_clone(self.load())
    }

    /// Reads the value ahead of a command. Blocks on disk I/O.
    pub fn load(&self) -> Loaded {
        let loaded = self.usage.lock().loaded.upgrade();
        loaded.unwrap_or_else(|| {
            let mut value = vec![0; self.len];
            self.verify(self.file.file.read_exact_at(&mut value, self.offset).map(|()| value))
        })
    }

    /// Like [`ColdString::load`], but returns `None` unless the value is in the page cache.
    pub fn try_load(&self) -> Option<Loaded> {
        let mut value = vec![0; self.len];
        fs::read_cached(&self.file.file, &mut value, self.offset).then(|| self.verify(Ok(value)))
    }

    fn verify(&self, read: io::Result<Vec<u8>>) -> Loaded {
        let result = match read {
            Ok(value) if string_digest(&value) == self.checksum => Ok(value),
            failed => {
                let error = failed.err().unwrap_or_else(|| io::Error::other("checksum mismatch"));
                if (self.file.stats.errors.fetch_add(1, Ordering::Relaxed) + 1).is_power_of_two() {
                    tracing::error!(%error, "{Unreadable}");
                }
                Err(Unreadable)
            }
        };
        let mut usage = self.usage.lock();
        if result.is_err() && !std::mem::replace(&mut usage.is_damaged, true) {
            *self.file.stats.damaged.lock().entry(usage.slot).or_default() += 1;
        }
        // Another client may have loaded the value in the meantime, and relies on finding it here.
        let loaded = usage.loaded.upgrade().unwrap_or_else(|| Arc::new(result));
        usage.loaded = Arc::downgrade(&loaded);
        loaded
    }

    /// Returns true if this value is damaged, and `copy` is what it should contain.
    pub(super) fn is_repaired_by(&self, copy: &[u8]) -> bool {
        self.usage.lock().is_damaged && copy.len() == self.len && string_digest(copy) == self.checksum
    }

    /// Records a read by a command. Returns true if the value has become hot.
    pub fn record_read(&self, now_ms: u64) -> bool {
        self.file.stats.reads.fetch_add(1, Ordering::Relaxed);
        let mut usage = self.usage.lock();
        let is_recent = std::mem::replace(&mut usage.read_ms, now_ms).abs_diff(now_ms) <= HOT_MS;
        usage.recent_reads = if is_recent { usage.recent_reads.saturating_add(1) } else { 1 };
        usage.recent_reads >= HOT_READS
    }
}

impl Drop for ColdString {
    fn drop(&mut self) {
        let usage = self.usage.get_mut();
        if usage.is_damaged
            && let Entry::Occupied(mut count) = self.file.stats.damaged.lock().entry(usage.slot)
        {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
        self.file.stats.bytes.fetch_sub(self.len as u64, Ordering::Relaxed);
        self.file.released.lock().push(self.offset..self.offset + extent_bytes(self.len));
    }
}
