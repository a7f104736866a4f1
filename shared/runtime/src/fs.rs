//! Files and folders. All functions block, so call them on a thread that may wait.

use std::io::{self, Write};
use std::num::NonZeroU64;
use std::ops::Range;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;

use rustix::fs::{Advice, FallocateFlags, fadvise, fallocate};
use rustix::io::Errno;

pub use std::fs::{
    DirEntry, File, Metadata, OpenOptions, ReadDir, TryLockError, create_dir, create_dir_all, metadata, read,
    read_dir, read_to_string, remove_dir_all, remove_file, rename, write,
};
pub use std::os::unix::fs::FileExt;

/// Makes the names in a folder durable, with an fsync of the folder. It covers names that were created,
/// renamed or removed.
///
/// # Errors
///
/// The folder cannot be opened, or the fsync fails.
pub fn sync_dir(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}

/// Makes a file that only its owner may read, and writes it durably.
///
/// # Errors
/// [`io::ErrorKind::AlreadyExists`] if there is such a file, besides errors of the disk.
pub fn create_private(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    sync_dir(folder.unwrap_or(Path::new(".")))
}

/// Makes a folder and its missing parents, for their owner only. Folders that exist stay as they are.
///
/// # Errors
/// Those of the disk.
pub fn create_private_dir(path: &Path) -> io::Result<()> {
    std::fs::DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// Takes all rights to a file or folder from everybody but its owner.
///
/// # Errors
/// It is missing, or belongs to somebody else.
pub fn make_private(path: &Path) -> io::Result<()> {
    let mode = metadata(path)?.permissions().mode();
    if mode & 0o077 == 0 {
        return Ok(());
    }
    std::fs::set_permissions(path, PermissionsExt::from_mode(mode & !0o077))
}

/// Reserves space on the disk for these bytes of a file. The length of the file does not change.
///
/// # Errors
///
/// The disk is full or fails. A file system that cannot reserve space is not an error.
pub fn reserve(file: &File, bytes: Range<u64>) -> io::Result<()> {
    match fallocate(file, FallocateFlags::KEEP_SIZE, bytes.start, bytes.end - bytes.start) {
        // Some file systems cannot reserve space. Then a later write reports a full disk.
        Err(Errno::OPNOTSUPP) => Ok(()),
        reserved => Ok(reserved?),
    }
}

/// Makes the system begin to write these bytes of a file to the disk, without waiting. A later fsync then has
/// less left to do.
///
/// # Errors
///
/// The system refuses the hint for this file.
pub fn begin_writeback(file: &File, bytes: Range<u64>) -> io::Result<()> {
    // This is the safe way to `sync_file_range`: Linux begins to write the dirty pages, and would then drop
    // the clean ones, but there are none.
    match NonZeroU64::new(bytes.end.saturating_sub(bytes.start)) {
        Some(length) => Ok(fadvise(file, bytes.start, Some(length), Advice::DontNeed)?),
        None => Ok(()),
    }
}
