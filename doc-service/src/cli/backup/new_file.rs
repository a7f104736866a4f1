//! Creates the file for an archive without replacing another one, which incremental backups may depend on.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use rustidocs_runtime::fs::{self, File, OpenOptions};
use rustidocs_runtime::task;

use super::reader::ArchiveReader;
use crate::runtime::fetch::Failure;

/// An archive that is being written as `NAME.part`, which reserves `NAME`. Removed unless it is finished.
pub(super) struct NewFile {
    pub(super) file: File,
    pub(super) path: PathBuf,
    is_finished: bool,
}

impl NewFile {
    /// Starts an archive. Fails if the name is in use.
    pub(super) fn create(archive: &Path) -> Result<NewFile, Failure> {
        check_unused(archive)?;
        let path = archive.with_added_extension("part");
        match OpenOptions::new().read(true).write(true).create_new(true).open(&path) {
            Ok(file) => Ok(NewFile { file, path, is_finished: false }),
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                let advice = "unless another backup is still writing it, delete it and try again";
                Err(format!("{} already exists: {advice}", path.display()).into())
            }
            Err(error) => Err(format!("cannot create {}: {error}", archive.display()).into()),
        }
    }

    /// Reads the archive back, and verifies the checksum of every entry.
    pub(super) async fn verify(&self) -> Result<(), Failure> {
        let mut reader = ArchiveReader::new(&self.file);
        if let Some(damage) = reader.damage.pop() {
            return Err(damage.into());
        }
        while let Some(name) = reader.unread.pop_first() {
            reader.verify(&name)?;
            // Lets a scheduled backup be canceled.
            task::yield_now().await;
        }
        Ok(())
    }

    /// Verifies what is on disk, and durably gives the file its final name.
    pub(super) async fn finish(mut self, archive: &Path) -> Result<(), Failure> {
        fs::evict_cached(&self.path)?;
        self.verify().await?;
        check_unused(archive)?;
        fs::rename(&self.path, archive)?;
        self.is_finished = true;
        let directory = archive.parent().filter(|parent| !parent.as_os_str().is_empty());
        Ok(fs::sync_dir(directory.unwrap_or(Path::new(".")))?)
    }
}

impl Drop for NewFile {
    fn drop(&mut self) {
        if !self.is_finished {
            let _ = fs::remove_file(&self.path);
        }
    }
}

fn check_unused(archive: &Path) -> Result<(), Failure> {
    // A link may point to a disk that is not mounted.
    if fs::metadata(archive).is_ok() || archive.is_symlink() {
        let advice = "incremental backups may depend on it, so choose another name";
        return Err(format!("{} already exists: {advice}", archive.display()).into());
    }
    Ok(())
}
