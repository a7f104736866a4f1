//! The file system of a simulated machine. Extends turmoil's file system with support for file locks,
//! unlinking open files, and disk failures.

use std::fs::TryLockError as StdTryLockError;
use std::io::{self, Error, ErrorKind, Read, Seek, SeekFrom, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use turmoil::fs::shim::std::fs as disk;

use super::sim::host::UnlinkedFile;
use super::sim::{Disk, SimHost};

pub use std::os::unix::fs::FileExt;
pub use turmoil::fs::shim::std::fs::{DirEntry, Metadata, ReadDir};

/// The reason a file could not be locked.
pub type TryLockError = StdTryLockError;

const EIO: i32 = 5;
const ENOSPC: i32 = 28;
/// Simulated disk block size in bytes.
const BLOCK_BYTES: u64 = 4096;

/// Returns the current machine. Fails if its process was killed, since a killed process's destructors must
/// have no effect.
fn live_host() -> io::Result<SimHost> {
    match SimHost::current() {
        Some(host) if !host.is_dead() => Ok(host),
        _ => Err(Error::other("the process was killed")),
    }
}

/// Returns the current machine. Fails if its process was killed or its disk is not writable.
fn writable_host() -> io::Result<SimHost> {
    let host = live_host()?;
    match host.disk_state() {
        Disk::Healthy | Disk::Hung => Ok(host),
        Disk::Broken => Err(Error::from_raw_os_error(EIO)),
        Disk::Full => Err(Error::from_raw_os_error(ENOSPC)),
    }
}

fn syncable_host() -> io::Result<SimHost> {
    let host = live_host()?;
    if host.disk_state() == Disk::Broken { Err(Error::from_raw_os_error(EIO)) } else { Ok(host) }
}

/// Creates a directory.
///
/// # Errors
///
/// Fails with `AlreadyExists` if the path exists, or `NotFound` if its parent does not. Also fails if the
/// simulated disk is full or broken, or the process was killed.
pub fn create_dir(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref();
    writable_host()?;
    if disk::exists(path) {
        return Err(ErrorKind::AlreadyExists.into());
    }
    if path.parent().is_some_and(|parent| !disk::exists(parent)) {
        return Err(ErrorKind::NotFound.into());
    }
    disk::create_dir(path)
}

/// Creates a directory and any missing parents.
///
/// # Errors
///
/// Fails if the simulated disk is full or broken, or the process was killed.
pub fn create_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    writable_host()?;
    disk::create_dir_all(path)
}

/// Returns file or directory metadata.
///
/// # Errors
///
/// Fails if the path does not exist, or the process was killed.
pub fn metadata(path: impl AsRef<Path>) -> io::Result<Metadata> {
    live_host()?;
    disk::metadata(path)
}

/// Reads a whole file.
///
/// # Errors
///
/// Fails if the file does not exist, or the process was killed.
pub fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    live_host()?;
    disk::read(path)
}

/// Lists a directory.
///
/// # Errors
///
/// Fails if the directory does not exist, or the process was killed.
pub fn read_dir(path: impl AsRef<Path>) -> io::Result<ReadDir> {
    live_host()?;
    disk::read_dir(path)
}

/// Reads a whole file as text.
///
/// # Errors
///
/// Fails if the file does not exist or is not UTF-8, or the process was killed.
pub fn read_to_string(path: impl AsRef<Path>) -> io::Result<String> {
    live_host()?;
    disk::read_to_string(path)
}

/// Removes a directory and its contents.
///
/// # Errors
///
/// Fails if the directory does not exist, or the process was killed.
pub fn remove_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    live_host()?;
    disk::remove_dir_all(path)
}

/// Unlinks a file. A process that has it open can still use it.
///
/// # Errors
///
/// Fails if the file does not exist, or the process was killed.
pub fn remove_file(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref();
    let host = live_host()?;
    let orphans = host.open_handles(path);
    if !orphans.is_empty() {
        let bytes = disk::read(path)?;
        for orphan in orphans {
            *orphan.lock() = Some(bytes.clone());
        }
    }
    disk::remove_file(path)
}

/// Renames a file, replacing the destination if it exists.
///
/// # Errors
///
/// Fails if `from` does not exist, the simulated disk is full or broken, or the process was killed.
pub fn rename(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<()> {
    writable_host()?;
    disk::rename(from, to)
}

/// Replaces the contents of a file.
///
/// # Errors
///
/// Fails if the directory does not exist, the simulated disk is full or broken, or the process was killed.
pub fn write(path: impl AsRef<Path>, bytes: impl AsRef<[u8]>) -> io::Result<()> {
    writable_host()?;
    disk::write(path, bytes)
}

/// Syncs a directory so that file creations, renames and deletions in it are durable.
///
/// # Errors
///
/// Fails if the directory does not exist, the simulated disk is broken, or the process was killed.
pub fn sync_dir(dir: &Path) -> io::Result<()> {
    syncable_host()?;
    disk::sync_dir(dir)
}

/// Creates a file and writes it durably. Simulated files have no owners.
///
/// # Errors
///
/// Fails if the file already exists, its directory is missing, the simulated disk is full or broken, or the
/// process was killed.
pub fn create_private(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).create_new(true).open(path)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    sync_dir(path.parent().unwrap_or(Path::new("/")))
}

/// Creates a directory and any missing parents. No permissions are set, because a simulated machine has only
/// one user.
///
/// # Errors
///
/// Fails if the simulated disk is full or broken, or the process was killed.
pub fn create_private_dir(path: &Path) -> io::Result<()> {
    create_dir_all(path)
}

/// Does nothing, because a simulated machine has one user.
///
/// # Errors
///
/// Never fails in the simulation.
pub fn make_private(_: &Path) -> io::Result<()> {
    Ok(())
}

/// Options for opening a file.
#[derive(Debug, Clone)]
pub struct OpenOptions {
    options: disk::OpenOptions,
    append: bool,
    makes: bool,
}

impl OpenOptions {
    /// Creates a blank set of options, with all access modes disabled.
    pub fn new() -> OpenOptions {
        OpenOptions { options: disk::OpenOptions::new(), append: false, makes: false }
    }

    /// Allows reading.
    pub fn read(&mut self, yes: bool) -> &mut Self {
        self.options.read(yes);
        self
    }

    /// Allows writing.
    pub fn write(&mut self, yes: bool) -> &mut Self {
        self.options.write(yes);
        self
    }

    /// Allows appending.
    pub fn append(&mut self, yes: bool) -> &mut Self {
        self.options.write(yes);
        self.append = yes;
        self
    }

    /// Truncates the file.
    pub fn truncate(&mut self, yes: bool) -> &mut Self {
        self.options.truncate(yes);
        self
    }

    /// Creates the file if it does not exist.
    pub fn create(&mut self, yes: bool) -> &mut Self {
        self.options.create(yes);
        self.makes |= yes;
        self
    }

    /// Creates the file, failing if it already exists.
    pub fn create_new(&mut self, yes: bool) -> &mut Self {
        self.options.create_new(yes);
        self.makes |= yes;
        self
    }

    /// Opens the file.
    ///
    /// # Errors
    ///
    /// Fails if the options require a new file but it already exists, if they require an existing file but it
    /// is missing, or if the process was killed. Creating a file also fails if the simulated disk is full or
    /// broken.
    pub fn open(&self, path: impl AsRef<Path>) -> io::Result<File> {
        let path = path.as_ref().to_owned();
        let host = if self.makes && !disk::exists(&path) { writable_host()? } else { live_host()? };
        let file = self.options.open(&path)?;
        let orphan = Arc::new(UnlinkedFile::default());
        host.register_open_file(&path, &orphan);
        Ok(File { path, file, orphan, cursor: Mutex::new(0), append: self.append, locks: Mutex::new(None) })
    }
}

impl Default for OpenOptions {
    fn default() -> OpenOptions {
        OpenOptions::new()
    }
}

/// An open file.
#[derive(Debug)]
pub struct File {
    path: PathBuf,
    file: disk::File,
    orphan: Arc<UnlinkedFile>,
    cursor: Mutex<u64>,
    append: bool,
    /// The machine on which this handle holds the file lock, if any.
    locks: Mutex<Option<SimHost>>,
}

impl File {
    /// Opens a file for reading.
    ///
    /// # Errors
    ///
    /// Fails if the file does not exist, or the process was killed.
    pub fn open(path: impl AsRef<Path>) -> io::Result<File> {
        OpenOptions::new().read(true).open(path)
    }

    /// Creates or truncates a file.
    ///
    /// # Errors
    ///
    /// Fails if the directory does not exist, or the process was killed. Creating a new file also fails if
    /// the simulated disk is full or broken.
    pub fn create(path: impl AsRef<Path>) -> io::Result<File> {
        OpenOptions::new().write(true).create(true).truncate(true).open(path)
    }

    /// Locks the file for this process.
    ///
    /// # Errors
    /// Fails if another process holds the lock.
    pub fn try_lock(&self) -> Result<(), TryLockError> {
        let host = live_host().map_err(TryLockError::Error)?;
        if !host.lock(&self.path) {
            return Err(TryLockError::WouldBlock);
        }
        *self.locks.lock() = Some(host);
        Ok(())
    }

    /// Duplicates the file handle. The new handle does not hold the file lock.
    ///
    /// # Errors
    ///
    /// Fails if the simulated file system cannot duplicate the handle.
    pub fn try_clone(&self) -> io::Result<File> {
        Ok(File {
            path: self.path.clone(),
            file: self.file.try_clone()?,
            orphan: Arc::clone(&self.orphan),
            cursor: Mutex::new(*self.cursor.lock()),
            append: self.append,
            locks: Mutex::new(None),
        })
    }

    /// Returns the file's metadata.
    ///
    /// # Errors
    ///
    /// Fails if the file does not exist, or the process was killed.
    pub fn metadata(&self) -> io::Result<Metadata> {
        live_host()?;
        self.file.metadata()
    }

    /// Sets the file's length in bytes, truncating the file or padding it with zeros.
    ///
    /// # Errors
    ///
    /// Fails if the simulated disk is full or broken, or the process was killed.
    pub fn set_len(&self, length: u64) -> io::Result<()> {
        writable_host()?;
        match &mut *self.orphan.lock() {
            Some(bytes) => bytes.resize(usize::try_from(length).map_err(Error::other)?, 0),
            None => self.file.set_len(length)?,
        }
        Ok(())
    }

    /// Makes the file's contents durable.
    ///
    /// # Errors
    ///
    /// Fails if the simulated disk is broken, or the process was killed. A full disk is not an error.
    pub fn sync_all(&self) -> io::Result<()> {
        syncable_host()?;
        if self.orphan.lock().is_some() { Ok(()) } else { self.file.sync_all() }
    }

    /// Makes the file's contents durable.
    ///
    /// # Errors
    ///
    /// Fails if the simulated disk is broken, or the process was killed. A full disk is not an error.
    pub fn sync_data(&self) -> io::Result<()> {
        self.sync_all()
    }

    fn length(&self) -> io::Result<u64> {
        match &*self.orphan.lock() {
            Some(bytes) => Ok(bytes.len() as u64),
            None => Ok(self.file.metadata()?.len()),
        }
    }
}

impl Drop for File {
    fn drop(&mut self) {
        if let Some(host) = self.locks.lock().take() {
            host.unlock(&self.path);
        }
    }
}

impl FileExt for File {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        live_host()?;
        match &*self.orphan.lock() {
            Some(bytes) => {
                let from = usize::try_from(offset).unwrap_or(usize::MAX).min(bytes.len());
                (&bytes[from..]).read(buffer)
            }
            None => self.file.read_at(buffer, offset),
        }
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<usize> {
        let host = live_host()?;
        if let Some(contents) = &mut *self.orphan.lock() {
            // Other handles to an unlinked file do not see this write.
            let end = offset as usize + bytes.len();
            contents.resize(contents.len().max(end), 0);
            contents[offset as usize..end].copy_from_slice(bytes);
            return Ok(bytes.len());
        }
        // A full disk only accepts bytes that fit in the file's existing blocks. The next write fails.
        let room = self.length()?.next_multiple_of(BLOCK_BYTES).saturating_sub(offset);
        let bytes = match writable_host() {
            Err(_) if host.disk_state() == Disk::Full && room > 0 => &bytes[..bytes.len().min(room as usize)],
            writable => writable.map(|_| bytes)?,
        };
        let back = host.sample_writeback(bytes.len());
        if let Some(back) = back {
            self.file.write_all_at(&bytes[..back], offset)?;
            self.file.sync_data()?;
        }
        let back = back.unwrap_or(0);
        self.file.write_all_at(&bytes[back..], offset + back as u64)?;
        Ok(bytes.len())
    }
}

impl Read for &File {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut cursor = self.cursor.lock();
        let read = self.read_at(buffer, *cursor)?;
        *cursor += read as u64;
        Ok(read)
    }
}

impl Write for &File {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut cursor = self.cursor.lock();
        if self.append {
            *cursor = self.length()?;
        }
        let written = self.write_at(bytes, *cursor)?;
        *cursor += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Seek for &File {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let mut cursor = self.cursor.lock();
        let (base, by) = match to {
            SeekFrom::Start(at) => (at, 0),
            SeekFrom::End(by) => (self.length()?, by),
            SeekFrom::Current(by) => (*cursor, by),
        };
        *cursor = base.checked_add_signed(by).ok_or(ErrorKind::InvalidInput)?;
        Ok(*cursor)
    }
}

impl Read for File {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        (&*self).read(buffer)
    }
}

impl Write for File {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        (&*self).write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Seek for File {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        (&*self).seek(to)
    }
}

/// Reserves disk space for a byte range.
///
/// # Errors
///
/// Fails if the simulated disk is full or broken, or the process was killed.
pub fn reserve(_file: &File, _bytes: Range<u64>) -> io::Result<()> {
    writable_host().map(drop)
}

/// Replaces a byte range with zeros.
///
/// # Errors
///
/// Fails if the simulated disk is full or broken, or the process was killed.
pub fn erase(file: &File, bytes: Range<u64>) -> io::Result<()> {
    writable_host()?;
    file.write_all_at(&vec![0; (bytes.end - bytes.start) as usize], bytes.start)
}

/// Fills a buffer from the page cache. Reads at odd offsets simulate a cache miss, and return false.
pub fn read_cached(file: &File, buffer: &mut [u8], offset: u64) -> bool {
    offset.is_multiple_of(2) && file.read_exact_at(buffer, offset).is_ok()
}

/// No-op: the simulated disk ignores writeback hints.
///
/// # Errors
///
/// Never fails in the simulation.
pub fn begin_writeback(_file: &File, _bytes: Range<u64>) -> io::Result<()> {
    Ok(())
}

/// Syncs a file. The simulated disk never loses a page that is still readable.
///
/// # Errors
///
/// Fails if the file cannot be opened.
pub fn evict_cached(path: &Path) -> io::Result<()> {
    let _failed = File::open(path)?.sync_all();
    Ok(())
}

/// Returns the available space in bytes, which is unlimited unless the disk is full or broken.
///
/// # Errors
///
/// Never fails in the simulation.
pub fn free_bytes(_: &Path) -> io::Result<u64> {
    Ok(writable_host().map_or(0, |_| u64::MAX))
}

/// Returns a word that distinguishes a file from copies of it. See [`SimHost::mark_files_copied`].
///
/// # Errors
///
/// Never fails.
pub fn identity(_: &File) -> io::Result<String> {
    Ok(SimHost::current().map_or(0, |host| host.file_generation()).to_string())
}

/// Returns false, because simulated files have no creation time.
///
/// # Errors
///
/// Never fails.
pub fn is_copy(_: &Path) -> io::Result<bool> {
    Ok(false)
}

/// Does nothing.
///
/// # Errors
///
/// Never fails.
pub fn adopt_copy(_: &Path) -> io::Result<()> {
    Ok(())
}
