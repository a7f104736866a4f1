//! The RDB file that `SAVE` and `BGSAVE` write for backups.
//!
//! The node recovers from its log, and rejects an unknown RDB file at startup. A marker file
//! therefore identifies the files that the node wrote itself.

use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use rustidocs_runtime::fs;

use super::damage::log_dir;
use crate::config::Config;
use crate::rdb::file::WriteError;

/// Trailing bytes used to fingerprint a file. A snapshot ends with its checksum.
const TAIL_BYTES: u64 = 4_096;

/// The progress of snapshots, for `LASTSAVE` and `INFO`.
#[derive(Clone, Copy, Default)]
pub struct SnapshotStatus {
    /// True while a snapshot is being written. Only one is written at a time.
    pub is_running: bool,
    /// True if the last attempt failed.
    pub has_failed: bool,
    /// When the last snapshot was completed or, before that, when the node started, in Unix seconds.
    pub saved_s: u64,
}

/// Returns the path of the marker, which has one [`fingerprint`] per line.
pub fn marker(config: &Config) -> PathBuf {
    // A cluster node that has lost its log must resync from its shard, not import its own outdated snapshot.
    if config.cluster_enabled { config.dir.join("exported") } else { log_dir(config).join("exported") }
}

/// Replaces the RDB file atomically and durably with the contents that `fill` writes.
///
/// # Errors
///
/// The file or its marker cannot be written, or `fill` fails.
pub fn write<E: From<WriteError>>(
    config: &Config,
    fill: impl FnOnce(&fs::File) -> Result<(), E>,
) -> Result<(), E> {
    let path = config.dir.join(&config.dbfilename);
    let temporary = TemporaryFile::create(&path).map_err(WriteError::Io)?;
    fill(&temporary.file)?;
    install(temporary, &path, &marker(config)).map_err(|error| WriteError::Io(error).into())
}

fn install(snapshot: TemporaryFile, path: &Path, marker: &Path) -> io::Result<()> {
    let mut lines = vec![describe(path, &snapshot.file)?];
    // A crash can leave either the old file or the new one, so the marker must list both.
    let known = fs::read_to_string(marker).unwrap_or_default();
    lines.extend(fingerprint(path).ok().filter(|old| known.lines().any(|line| line == old)));
    let mut new_marker = TemporaryFile::create(marker)?;
    new_marker.file.write_all(lines.join("\n").as_bytes())?;
    new_marker.replace(marker)?;
    snapshot.replace(path)
}

/// A private file that is removed unless it replaces its target.
struct TemporaryFile {
    path: PathBuf,
    file: fs::File,
}

impl TemporaryFile {
    fn create(target: &Path) -> io::Result<TemporaryFile> {
        let path = target.with_extension("saving");
        let _missing = fs::remove_file(&path);
        fs::create_private(&path, &[])?;
        let file = fs::OpenOptions::new().read(true).write(true).open(&path)?;
        Ok(TemporaryFile { path, file })
    }

    fn replace(self, target: &Path) -> io::Result<()> {
        self.file.sync_all()?;
        fs::rename(&self.path, target)?;
        fs::sync_dir(
            target.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new(".")),
        )
    }
}

impl Drop for TemporaryFile {
    fn drop(&mut self) {
        let _renamed = fs::remove_file(&self.path);
    }
}

/// Returns a line that identifies a file, even in a copy of the directory.
///
/// # Errors
///
/// The file cannot be read.
pub fn fingerprint(path: &Path) -> io::Result<String> {
    describe(path, &fs::File::open(path)?)
}

fn describe(path: &Path, mut file: &fs::File) -> io::Result<String> {
    let size = file.metadata()?.len();
    file.seek(SeekFrom::Start(size.saturating_sub(TAIL_BYTES)))?;
    let mut tail = Vec::new();
    file.read_to_end(&mut tail)?;
    Ok(format!("{:?} {size} {:08x}", path.file_name().unwrap_or_default(), crc32fast::hash(&tail)))
}
