//! The RDB file that `SAVE` and `BGSAVE` write for backups.
//!
//! The node recovers from its log, and rejects an unknown RDB file at startup. A marker file
//! therefore identifies the files that the node wrote itself.

use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use rustidocs_runtime::fs;

use super::damage::log_dir;
use crate::config::Config;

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

/// Replaces the RDB file atomically and durably.
///
/// # Errors
///
/// The file or its marker cannot be written.
pub fn write(config: &Config, snapshot: &[u8]) -> io::Result<()> {
    let (path, marker) = (config.dir.join(&config.dbfilename), marker(config));
    let tail = &snapshot[snapshot.len().saturating_sub(TAIL_BYTES as usize)..];
    let mut lines = vec![describe(&path, snapshot.len() as u64, tail)];
    // A crash can leave either the old file or the new one, so the marker must list both.
    let known = fs::read_to_string(&marker).unwrap_or_default();
    lines.extend(fingerprint(&path).ok().filter(|old| known.lines().any(|line| line == old)));
    replace(&marker, lines.join("\n").as_bytes())?;
    replace(&path, snapshot)
}

fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let temporary = path.with_extension("saving");
    let _missing = fs::remove_file(&temporary);
    if let Err(error) = fs::create_private(&temporary, bytes).and_then(|()| fs::rename(&temporary, path)) {
        let _missing = fs::remove_file(&temporary);
        return Err(error);
    }
    fs::sync_dir(path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new(".")))
}

/// Returns a line that identifies a file, even in a copy of the directory.
///
/// # Errors
///
/// The file cannot be read.
pub fn fingerprint(path: &Path) -> io::Result<String> {
    let (mut file, mut tail) = (fs::File::open(path)?, Vec::new());
    let size = file.metadata()?.len();
    file.seek(SeekFrom::Start(size.saturating_sub(TAIL_BYTES)))?;
    file.read_to_end(&mut tail)?;
    Ok(describe(path, size, &tail))
}

fn describe(path: &Path, size: u64, tail: &[u8]) -> String {
    format!("{:?} {size} {:08x}", path.file_name().unwrap_or_default(), crc32fast::hash(tail))
}
