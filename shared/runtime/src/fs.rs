//! Files and directories. All functions block, so only call them where blocking is allowed.

use std::io::{self, IoSliceMut, Write};
use std::num::NonZeroU64;
use std::ops::Range;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;

use rustix::fs::{Advice, FallocateFlags, fadvise, fallocate};
use rustix::io::{Errno, ReadWriteFlags, preadv2};

pub use std::fs::{
    DirEntry, File, Metadata, OpenOptions, ReadDir, TryLockError, create_dir, create_dir_all, metadata, read,
    read_dir, read_to_string, remove_dir_all, remove_file, rename, write,
};
pub use std::os::unix::fs::FileExt;

/// Fsyncs a directory so that file creations, renames and deletions in it are durable.
///
/// # Errors
///
/// Fails if the directory cannot be opened or fsynced.
pub fn sync_dir(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}

/// Returns a word that distinguishes a file from copies of it, but not from a snapshot of its file system.
/// Renaming the file or changing its owner keeps the word.
///
/// # Errors
///
/// Fails if the file's metadata cannot be read.
pub fn identity(file: &File) -> io::Result<String> {
    let metadata = file.metadata()?;
    // Inode numbers are reused, and not every file system records the creation time.
    let created = metadata.created().ok().and_then(|time| time.duration_since(std::time::UNIX_EPOCH).ok());
    Ok(format!("{}-{}", metadata.ino(), created.unwrap_or_default().as_nanos()))
}

/// Returns true if a file was created after its last modification, as `rsync -a`, `tar` and `cp -a` leave it.
///
/// # Errors
///
/// Fails if the file's metadata cannot be read.
pub fn is_copy(path: &Path) -> io::Result<bool> {
    let metadata = metadata(path)?;
    let modified = metadata.modified()?;
    Ok(metadata.created().is_ok_and(|created| created > modified))
}

/// Changes a file's modification time so that [`is_copy`] returns false.
///
/// # Errors
///
/// Fails if an I/O error occurs.
pub fn adopt_copy(path: &Path) -> io::Result<()> {
    let file = File::open(path)?;
    file.set_modified(file.metadata()?.created()?)
}

/// Creates a file readable only by its owner, and writes it durably.
///
/// # Errors
/// Fails with [`io::ErrorKind::AlreadyExists`] if the file exists. Also fails on any other I/O error.
pub fn create_private(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    sync_dir(folder.unwrap_or(Path::new(".")))
}

/// Creates a directory and any missing parents with owner-only permissions. Existing directories are left
/// unchanged.
///
/// # Errors
/// Fails if an I/O error occurs.
pub fn create_private_dir(path: &Path) -> io::Result<()> {
    std::fs::DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// Restricts a file's or directory's permissions to its owner.
///
/// # Errors
/// Fails if the path does not exist or is owned by another user.
pub fn make_private(path: &Path) -> io::Result<()> {
    let mode = metadata(path)?.permissions().mode();
    if mode & 0o077 == 0 {
        return Ok(());
    }
    std::fs::set_permissions(path, PermissionsExt::from_mode(mode & !0o077))
}

/// Preallocates disk space for a byte range without changing the file's length.
///
/// # Errors
///
/// Fails if the disk is full or faulty. It is not an error if the file system does not support preallocation.
pub fn reserve(file: &File, bytes: Range<u64>) -> io::Result<()> {
    match fallocate(file, FallocateFlags::KEEP_SIZE, bytes.start, bytes.end - bytes.start) {
        // Some file systems cannot preallocate. A later write will report a full disk instead.
        Err(Errno::OPNOTSUPP) => Ok(()),
        reserved => Ok(reserved?),
    }
}

/// Replaces a byte range with zeros, and frees its disk space if the file system supports that.
///
/// # Errors
///
/// Fails if the disk is full or faulty.
pub fn erase(file: &File, bytes: Range<u64>) -> io::Result<()> {
    const ZEROS: &[u8] = &[0; 4096];
    let (flags, end) = (FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE, bytes.end);
    let overwrite = |at| file.write_all_at(&ZEROS[..ZEROS.len().min((end - at) as usize)], at);
    match fallocate(file, flags, bytes.start, end - bytes.start) {
        Err(Errno::OPNOTSUPP) => bytes.step_by(ZEROS.len()).try_for_each(overwrite),
        erased => Ok(erased?),
    }
}

/// Fills a buffer from the page cache. Returns false instead of waiting for the disk.
pub fn read_cached(file: &File, buffer: &mut [u8], offset: u64) -> bool {
    Ok(buffer.len()) == preadv2(file, &mut [IoSliceMut::new(buffer)], offset, ReadWriteFlags::NOWAIT)
}

/// Starts asynchronous writeback of a byte range, so a later fsync has less to do.
///
/// # Errors
///
/// Fails if the OS rejects the hint for this file.
pub fn begin_writeback(file: &File, bytes: Range<u64>) -> io::Result<()> {
    // A safe substitute for `sync_file_range`. On this hint, Linux starts writing back the dirty pages. It
    // would also drop clean pages, but the range contains none.
    match NonZeroU64::new(bytes.end.saturating_sub(bytes.start)) {
        Some(length) => Ok(fadvise(file, bytes.start, Some(length), Advice::DontNeed)?),
        None => Ok(()),
    }
}

/// Evicts a file from the page cache, so that the next read returns what is actually on disk.
///
/// # Errors
///
/// Fails if the file cannot be opened, or if the OS rejects the hint.
pub fn evict_cached(path: &Path) -> io::Result<()> {
    let file = File::open(path)?;
    // Only clean pages are evicted. A page whose writeback failed also counts as clean.
    let _failed = file.sync_all();
    Ok(fadvise(&file, 0, None, Advice::DontNeed)?)
}

/// Returns the space available on the file system that contains `path`, in bytes.
///
/// # Errors
///
/// Fails if the path does not exist.
pub fn free_bytes(path: &Path) -> io::Result<u64> {
    let disk = rustix::fs::statvfs(path)?;
    Ok(disk.f_bavail.saturating_mul(disk.f_frsize))
}
