//! `nodes.conf` on disk, with its [`journal`]. Changes are appended to the journal as records, and the file
//! is replaced periodically.

use std::io;
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use rustidocs_runtime::fs::{self, File, FileExt as _, OpenOptions};
use rustidocs_runtime::rng;
use shared::format::TooNew;
use shared::limits::NODES_CONF_JOURNAL_BYTES;

use super::journal::{self, CorruptRecord, RecordPosition};
use super::{ParseNodesConfError, parse};
use crate::topology::Topology;

/// An error loading `nodes.conf`.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// The file cannot be read.
    #[error("cannot read {path}: {source}")]
    Read {
        /// The path to the file.
        path: PathBuf,
        /// The OS error.
        source: io::Error,
    },
    /// The file is corrupt.
    #[error("{path} is damaged: {source}")]
    Damaged {
        /// The path to the file.
        path: PathBuf,
        /// The location and kind of corruption.
        source: ParseNodesConfError,
    },
    /// A later release has written the file.
    #[error("{path}: {source}")]
    TooNew {
        /// The path to the file.
        path: PathBuf,
        /// The file's format level.
        source: TooNew,
    },
    /// The journal is corrupt.
    #[error("{path} is damaged at byte {offset}, and newer records follow")]
    Journal {
        /// The path to the journal.
        path: PathBuf,
        /// Byte offset of the unreadable record.
        offset: usize,
    },
}

/// The first token on the file's last line. It is followed by a number that identifies the journal and is
/// repeated in each record. The number is random because an operator may delete the file but leave the
/// journal.
const BASE: &str = "journal";

/// Separates the journal number from the file's own [`fs::identity`].
const IDENTITY: &str = " file ";

/// A handle to `nodes.conf` and its journal, held by the only process that writes them.
#[derive(Debug)]
pub struct NodesConf {
    path: PathBuf,
    /// The journal's tail, where the next record goes. `None` if the file must be replaced first.
    end: Option<JournalTail>,
    /// Number of versions submitted so far.
    texts: u64,
    /// Number of durable versions. A version is durable once it or a later version has been synced.
    durable: u64,
    /// True if the file should record its own identity, so that [`origin`] can recognize a copy.
    pub records_identity: bool,
}

/// The tail of an intact journal.
#[derive(Debug)]
struct JournalTail {
    journal: Arc<Journal>,
    position: RecordPosition,
    offset: usize,
    /// The version number of the last record, or 0 if there is none.
    last: u64,
}

/// A journal file. Two callers may sync it concurrently, and a failed fsync reports its error to only one of
/// them.
#[derive(Debug)]
struct Journal {
    file: File,
    synced: Mutex<SyncState>,
}

/// The sync state of a journal.
#[derive(Debug)]
enum SyncState {
    /// Everything up to this version is synced.
    UpTo(u64),
    /// An fsync failed, so the contents on disk are unknown.
    Failed,
}

/// The last record of a journal, which may not be on disk yet. It can be synced without the `NodesConf`.
#[derive(Debug)]
pub struct UnsyncedRecord {
    journal: Arc<Journal>,
    text: u64,
}

impl UnsyncedRecord {
    /// Syncs the record.
    ///
    /// # Errors
    /// Fails on an I/O error. The contents must then be rewritten with [`NodesConf::checkpoint`].
    pub fn sync(&self) -> io::Result<()> {
        self.journal.sync(self.text)
    }
}

impl Journal {
    fn has_failed(&self) -> bool {
        matches!(*self.synced.lock(), SyncState::Failed)
    }

    fn sync(&self, text: u64) -> io::Result<()> {
        let mut synced = self.synced.lock();
        match *synced {
            SyncState::UpTo(before) if before >= text => return Ok(()),
            SyncState::UpTo(_) => {}
            SyncState::Failed => return Err(io::Error::other("a previous fsync failed")),
        }
        let result = self.file.sync_data();
        *synced = if result.is_ok() { SyncState::UpTo(text) } else { SyncState::Failed };
        result
    }
}

impl NodesConf {
    /// Creates a handle for `path`, which need not exist.
    pub fn new(path: PathBuf) -> NodesConf {
        NodesConf { path, end: None, texts: 0, durable: 0, records_identity: false }
    }

    /// The file's path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Writes and syncs `text`. A crash during the call leaves either the old or the new contents.
    ///
    /// # Errors
    /// Fails on an I/O error. The old contents remain valid.
    pub fn save(&mut self, text: &str) -> io::Result<()> {
        self.append(text, true)
    }

    /// Writes `text` without syncing. The write survives a process crash. It also survives a machine crash
    /// once the record returned by [`NodesConf::unsynced_record`] has been synced.
    ///
    /// # Errors
    /// Fails on an I/O error. The old contents remain valid.
    pub fn write(&mut self, text: &str) -> io::Result<()> {
        self.append(text, false)
    }

    /// The last record, if it is not known to be synced.
    pub fn unsynced_record(&self) -> Option<UnsyncedRecord> {
        let end = self.end.as_ref().filter(|_| self.durable < self.texts)?;
        Some(UnsyncedRecord { journal: Arc::clone(&end.journal), text: self.texts })
    }

    /// Marks the record as synced.
    pub fn mark_synced(&mut self, unsynced: &UnsyncedRecord) {
        self.durable = self.durable.max(unsynced.text);
    }

    /// Number of versions submitted so far.
    pub fn written_versions(&self) -> u64 {
        self.texts
    }

    /// Returns the number of versions that have been synced or superseded by a synced version.
    pub fn durable_versions(&self) -> u64 {
        self.durable
    }

    fn append(&mut self, text: &str, sync: bool) -> io::Result<()> {
        if let Some(mut end) = self.end.take() {
            match self.append_to(&mut end, text, sync) {
                Ok(true) => {
                    self.end = Some(end);
                    return Ok(());
                }
                // The next journal reuses the disk space of the current journal.
                Ok(false) => self.end = Some(end),
                // Never append to a journal after a failed fsync. The next journal is created in a new file.
                Err(error) => tracing::warn!(%error, "cannot write the nodes.conf journal"),
            }
        }
        self.checkpoint(text)
    }

    /// Adds a record. Returns `false` if there is no room for it.
    fn append_to(&mut self, end: &mut JournalTail, text: &str, sync: bool) -> io::Result<bool> {
        let Some(record) = journal::encode(end.position, text) else { return Ok(false) };
        if end.offset + record.len() > NODES_CONF_JOURNAL_BYTES {
            return Ok(false);
        }
        // Only the last record may be incomplete, so sync the previous one first.
        end.journal.sync(end.last)?;
        end.journal.file.write_all_at(&record, end.offset as u64)?;
        self.texts += 1;
        end.last = self.texts;
        if sync {
            end.journal.sync(self.texts)?;
            self.durable = self.texts;
        }
        end.offset += record.len();
        end.position.number += 1;
        Ok(true)
    }

    /// True if the main file has the latest version.
    pub fn is_checkpointed(&self) -> bool {
        self.end.as_ref().is_none_or(|end| end.position.number == 0)
    }

    /// Writes `text` to the main file (a checkpoint).
    ///
    /// # Errors
    /// Fails on an I/O error. The old contents remain valid.
    pub fn checkpoint(&mut self, text: &str) -> io::Result<()> {
        let usable = self.end.take().map(|end| end.journal).filter(|journal| !journal.has_failed());
        let base = rng::random_u64();
        self.texts += 1;
        self.replace_file(text, base)?;
        self.durable = self.texts;
        let journal = match usable {
            Some(journal) => Ok(journal),
            None => create_journal(&journal_path(&self.path), self.texts).map(Arc::new),
        };
        // After an error, the main file is saved, and only the journal is missing.
        let journal = journal.inspect_err(|error| tracing::warn!(%error, "nodes.conf has no journal"));
        let position = RecordPosition { base, number: 0 };
        self.end = journal.ok().map(|journal| JournalTail { journal, position, offset: 0, last: 0 });
        Ok(())
    }

    /// Atomically replaces the main file with `text` and the line that names its journal.
    fn replace_file(&self, text: &str, base: u64) -> io::Result<()> {
        let new = self.path.with_added_extension("new");
        let mut file = File::create(&new)?;
        let mut contents = format!("{text}{BASE} {base:016x}");
        if self.records_identity {
            contents += IDENTITY;
            contents += &fs::identity(&file)?;
        }
        contents.push('\n');
        file.write_all(contents.as_bytes())?;
        file.sync_all()?;
        fs::rename(&new, &self.path)?;
        fs::sync_dir(parent_dir(&self.path))
    }
}

fn journal_path(nodes_conf: &Path) -> PathBuf {
    nodes_conf.with_added_extension("journal")
}

/// Loads the file and its journal. Returns `None` if the file is missing or empty (Redis leaves an empty file
/// if its first startup is interrupted). An orphaned journal is ignored.
///
/// # Errors
/// Fails if the file exists but is unreadable or corrupt, because a node that has lost its ID and slots must
/// not rejoin under a new ID.
pub fn load(path: &Path) -> Result<Option<Topology>, LoadError> {
    let text = match fs::read_to_string(path) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(source) => return Err(LoadError::Read { path: path.to_owned(), source }),
    };
    if text.is_empty() {
        return Ok(None);
    }
    let (text, base) = split_journal_number(&text);
    let bytes = match base {
        Some(_) => read_journal(&journal_path(path))?,
        None => Vec::new(),
    };
    let newest = journal::last_record(&bytes, base.unwrap_or_default())
        .map_err(|CorruptRecord(offset)| LoadError::Journal { path: journal_path(path), offset })?;
    match parse(newest.unwrap_or(text)) {
        Ok(topology) => Ok(Some(topology)),
        Err(ParseNodesConfError::TooNew(source)) => Err(LoadError::TooNew { path: path.to_owned(), source }),
        Err(source) => Err(LoadError::Damaged { path: path.to_owned(), source }),
    }
}

/// The origin of a `nodes.conf`: its own node, or a copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    /// The file does not record an identity.
    Unrecorded,
    /// The file records its own identity.
    Original,
    /// The file records the identity of another file.
    Copy,
}

/// Compares the file's identity with the one that it records.
///
/// # Errors
/// Fails if the file cannot be read.
pub fn origin(path: &Path) -> Result<Origin, LoadError> {
    let compare = || {
        let mut file = File::open(path)?;
        let mut text = String::new();
        file.read_to_string(&mut text)?;
        match text.lines().last().and_then(|line| line.strip_prefix(BASE)?.split_once(IDENTITY)) {
            Some((_, recorded)) if recorded == fs::identity(&file)? => Ok(Origin::Original),
            Some(_) => Ok(Origin::Copy),
            None => Ok(Origin::Unrecorded),
        }
    };
    compare().map_err(|source| LoadError::Read { path: path.to_owned(), source })
}

/// Splits off the last line, returning the preceding text and the journal number. Redis files and truncated
/// files have no number.
fn split_journal_number(text: &str) -> (&str, Option<u64>) {
    let begin = text.trim_end_matches('\n').rfind('\n').map_or(0, |end| end + 1);
    let number = text[begin..].strip_prefix(BASE).and_then(|words| words.split_ascii_whitespace().next());
    match number.and_then(|word| u64::from_str_radix(word, 16).ok()) {
        Some(base) => (&text[..begin], Some(base)),
        None => (text, None),
    }
}

/// Reads the journal. A missing journal is treated as empty.
fn read_journal(path: &Path) -> Result<Vec<u8>, LoadError> {
    let mut bytes = Vec::new();
    match File::open(path).and_then(|file| file.take(NODES_CONF_JOURNAL_BYTES as u64).read_to_end(&mut bytes))
    {
        Ok(_) => Ok(bytes),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(source) => Err(LoadError::Read { path: path.to_owned(), source }),
    }
}

/// Creates an empty journal, preallocated to its full size because writes to allocated space sync faster.
fn create_journal(path: &Path, text: u64) -> io::Result<Journal> {
    let journal = OpenOptions::new().write(true).create(true).truncate(true).open(path)?;
    journal.write_all_at(&vec![0; NODES_CONF_JOURNAL_BYTES], 0)?;
    journal.sync_all()?;
    fs::sync_dir(parent_dir(path))?;
    Ok(Journal { file: journal, synced: Mutex::new(SyncState::UpTo(text)) })
}

fn parent_dir(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topology::describe::WallClock;
    use crate::topology::nodes_conf::render;
    use crate::topology::tests::three_nodes;
    use shared::epoch::Epoch;

    #[test]
    fn copy_is_recognized_only_if_the_file_records_its_identity() {
        let dir = TestDir::new("identity");
        let path = dir.0.join("nodes.conf");
        let backup = dir.0.join("backup");
        let text = render(&three_nodes(), WallClock { started_unix_ms: 0 });
        for records_identity in [false, true] {
            let mut file = NodesConf { records_identity, ..NodesConf::new(path.clone()) };
            file.checkpoint(&text).unwrap();
            std::fs::copy(&path, &backup).unwrap();
            file.checkpoint(&text).unwrap();
            assert_eq!(origin(&path).unwrap() == Origin::Original, records_identity);

            std::fs::copy(&backup, &path).unwrap();
            assert_eq!(origin(&path).unwrap() == Origin::Copy, records_identity);
            assert!(load(&path).unwrap().is_some());
        }
    }

    /// A per-test directory, removed on drop.
    struct TestDir(PathBuf);

    impl TestDir {
        fn new(name: &str) -> TestDir {
            let folder = std::env::temp_dir().join(format!("nodes-conf-{name}-{}", std::process::id()));
            fs::create_dir_all(&folder).unwrap();
            TestDir(folder)
        }

        fn file(&self) -> PathBuf {
            self.0.join("nodes.conf")
        }

        fn journal(&self) -> PathBuf {
            journal_path(&self.file())
        }

        /// The epoch that would be loaded at startup.
        fn epoch(&self) -> u64 {
            load(&self.file()).unwrap().unwrap().current_epoch.0
        }
    }

    impl Drop for TestDir {
        fn drop(&mut self) {
            let _ = fs::remove_dir_all(&self.0);
        }
    }

    /// Returns file contents with the given current epoch, which is much higher than the epochs of the three
    /// test nodes.
    fn contents_with_epoch(epoch: u64) -> String {
        let mut topology = three_nodes();
        topology.current_epoch = Epoch(epoch);
        render(&topology, WallClock { started_unix_ms: 0 })
    }

    #[test]
    fn loads_the_most_recently_saved_config() {
        let folder = TestDir::new("saved");
        assert!(load(&folder.file()).unwrap().is_none());
        let mut conf = NodesConf::new(folder.file());
        for epoch in 100..400 {
            conf.save(&contents_with_epoch(epoch)).unwrap();
            assert_eq!(folder.epoch(), epoch);
        }
        let itself = fs::read_to_string(folder.file()).unwrap();
        assert!(!itself.contains("currentEpoch 100 ") && !itself.contains("currentEpoch 399 "), "{itself}");
    }

    #[test]
    fn checkpoint_rewrites_the_config_file() {
        let folder = TestDir::new("checkpoint");
        let mut conf = NodesConf::new(folder.file());
        conf.save(&contents_with_epoch(100)).unwrap();
        assert!(conf.is_checkpointed());
        conf.save(&contents_with_epoch(101)).unwrap();
        assert!(!conf.is_checkpointed());
        conf.checkpoint(&contents_with_epoch(102)).unwrap();
        assert!(conf.is_checkpointed());
        assert!(fs::read_to_string(folder.file()).unwrap().contains("currentEpoch 102 "));
        assert_eq!(folder.epoch(), 102);
    }

    #[test]
    fn saved_config_survives_crashes() {
        let folder = TestDir::new("unsynced");
        let mut conf = NodesConf::new(folder.file());
        conf.save(&contents_with_epoch(100)).unwrap();
        assert!(conf.unsynced_record().is_none());
        conf.write(&contents_with_epoch(101)).unwrap();
        assert_eq!((folder.epoch(), conf.written_versions() - conf.durable_versions()), (101, 1));
        let unsynced = conf.unsynced_record().unwrap();
        unsynced.sync().unwrap();
        conf.mark_synced(&unsynced);
        assert!(conf.unsynced_record().is_none() && conf.durable_versions() == conf.written_versions());
        // A save also syncs all earlier writes.
        conf.write(&contents_with_epoch(102)).unwrap();
        conf.save(&contents_with_epoch(103)).unwrap();
        assert!(conf.unsynced_record().is_none() && conf.durable_versions() == conf.written_versions());
        // Replacing the file also makes all earlier writes durable, and a stale sync does not undo that.
        conf.write(&contents_with_epoch(104)).unwrap();
        let unsynced = conf.unsynced_record().unwrap();
        conf.checkpoint(&contents_with_epoch(104)).unwrap();
        conf.mark_synced(&unsynced);
        assert!(conf.unsynced_record().is_none() && conf.durable_versions() == conf.written_versions());
    }

    #[test]
    fn failed_fsync_forces_a_new_journal() {
        let folder = TestDir::new("behind");
        let mut conf = NodesConf::new(folder.file());
        conf.save(&contents_with_epoch(100)).unwrap();
        for way in [NodesConf::save, NodesConf::write] {
            conf.write(&contents_with_epoch(101)).unwrap();
            let before = fs::read(folder.journal()).unwrap();
            // Another caller's fsync fails.
            *conf.unsynced_record().unwrap().journal.synced.lock() = SyncState::Failed;
            way(&mut conf, &contents_with_epoch(102)).unwrap();
            assert!(fs::read_to_string(folder.file()).unwrap().contains("currentEpoch 102 "));
            assert_ne!(fs::read(folder.journal()).unwrap(), before, "the journal was replaced");
            assert!(conf.unsynced_record().is_none());
        }
    }

    #[test]
    fn records_from_before_checkpoint_are_ignored() {
        let folder = TestDir::new("replaced");
        let mut conf = NodesConf::new(folder.file());
        conf.save(&contents_with_epoch(100)).unwrap();
        conf.save(&contents_with_epoch(200)).unwrap();
        let old = fs::read(folder.journal()).unwrap();
        // A crash right after the replacement leaves the journal as it was.
        conf.checkpoint(&contents_with_epoch(150)).unwrap();
        assert_eq!(fs::read(folder.journal()).unwrap(), old);
        assert_eq!(folder.epoch(), 150);
        // An operator deletes the file to reset the node, but leaves the journal.
        fs::remove_file(folder.file()).unwrap();
        assert!(load(&folder.file()).unwrap().is_none());
        NodesConf::new(folder.file()).save(&contents_with_epoch(101)).unwrap();
        fs::write(folder.journal(), old).unwrap();
        assert_eq!(folder.epoch(), 101);
    }

    #[test]
    fn incomplete_last_record_is_dropped_but_earlier_corruption_is_reported() {
        let folder = TestDir::new("torn");
        let mut conf = NodesConf::new(folder.file());
        for epoch in 100..104 {
            conf.save(&contents_with_epoch(epoch)).unwrap();
        }
        let whole = fs::read(folder.journal()).unwrap();
        let record = whole[1..].windows(8).position(|bytes| bytes == b"nodeconf").unwrap() + 1;
        let mut torn = whole.clone();
        torn[2 * record + 100..3 * record].fill(0);
        fs::write(folder.journal(), &torn).unwrap();
        assert_eq!(folder.epoch(), 102);
        let mut damaged = whole;
        damaged[record + 100] ^= 1;
        fs::write(folder.journal(), &damaged).unwrap();
        let error = load(&folder.file()).unwrap_err().to_string();
        assert!(error.contains(&format!("nodes.conf.journal is damaged at byte {record}")), "{error}");
    }

    #[test]
    fn config_is_saved_even_if_journal_cannot_be_created() {
        let folder = TestDir::new("without");
        fs::create_dir(folder.journal()).unwrap();
        let mut conf = NodesConf::new(folder.file());
        for epoch in 100..103 {
            conf.save(&contents_with_epoch(epoch)).unwrap();
            assert!(fs::read_to_string(folder.file()).unwrap().contains(&format!("currentEpoch {epoch} ")));
        }
    }

    #[test]
    fn loads_redis_file_without_journal_number() {
        let folder = TestDir::new("redis");
        fs::write(folder.file(), contents_with_epoch(100)).unwrap();
        assert_eq!(folder.epoch(), 100);
    }

    #[test]
    fn error_includes_name_of_corrupt_file() {
        let folder = TestDir::new("damaged");
        fs::write(folder.file(), "nonsense").unwrap();
        let error = load(&folder.file()).unwrap_err().to_string();
        assert!(error.contains("nodes.conf is damaged: line 1"), "{error}");
    }
}
