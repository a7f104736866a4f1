//! Copies a node's directory, and later restores it. All file operations run on the node's machine.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use rustidocs_runtime::fs;

/// A copy of a directory, and the pending requests for it.
#[derive(Debug, Default)]
pub(crate) struct Backup {
    /// True if the running node's directory must be copied.
    pub(crate) is_due: bool,
    /// True if the copy must be restored before the next start.
    pub(crate) must_restore: bool,
    files: BTreeMap<PathBuf, Vec<u8>>,
}

impl Backup {
    /// Copies a directory atomically, like a file system snapshot.
    pub(crate) fn take(&mut self, dir: &Path) -> io::Result<()> {
        for path in list_files(dir)? {
            self.files.insert(path.clone(), fs::read(&path)?);
        }
        Ok(())
    }

    /// Replaces the directory's files with the copies.
    pub(crate) fn restore(&self, dir: &Path) -> io::Result<()> {
        wipe(dir)?;
        for (path, bytes) in &self.files {
            let mut file = fs::File::create(path)?;
            file.write_all(bytes)?;
            file.sync_all()?;
            fs::sync_dir(path.parent().unwrap_or(dir))?;
        }
        Ok(())
    }
}

/// Removes all files under a directory, but keeps the directories. turmoil mishandles paths that are removed
/// and recreated.
pub(crate) fn wipe(dir: &Path) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if fs::metadata(&path)?.is_dir() { wipe(&path)? } else { fs::remove_file(&path)? }
    }
    fs::sync_dir(dir)
}

fn list_files(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if fs::metadata(&path)?.is_dir() { files.extend(list_files(&path)?) } else { files.push(path) }
    }
    Ok(files)
}
