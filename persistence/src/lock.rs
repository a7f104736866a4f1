//! Ensures that only one process uses a directory at a time.

use std::io::{Seek, Write};

use rustidocs_runtime::fs::{self, File, OpenOptions, TryLockError};

use crate::error::{Error, IoContext};
use crate::layout::StoreLayout;

/// A directory lock, held until dropped or until the process exits for any reason.
#[derive(Debug)]
pub(crate) struct DirectoryLock {
    _file: File,
}

impl DirectoryLock {
    /// Acquires the lock. Fails immediately if another process holds it.
    pub(crate) fn acquire(layout: &StoreLayout) -> Result<DirectoryLock, Error> {
        let path = layout.lock();
        let mut file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(&path)
            .io_context("cannot open the lock file", &path)?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                let owner = fs::read_to_string(&path).ok().map(|id| id.trim().to_owned());
                let owner = owner.filter(|id| !id.is_empty() && id.len() <= 20);
                return Err(Error::InUse { dir: layout.dir().to_path_buf(), owner });
            }
            Err(TryLockError::Error(error)) => return Err(error).io_context("cannot lock", &path),
        }
        // The id is only informational. The store still opens if the disk is too full to write it.
        let _ = file
            .set_len(0)
            .and_then(|()| file.rewind())
            .and_then(|()| writeln!(file, "{}", std::process::id()));
        Ok(DirectoryLock { _file: file })
    }
}
