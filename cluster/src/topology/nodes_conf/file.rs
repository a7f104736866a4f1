//! `nodes.conf` on disk, with its [`journal`]. A change is appended to the journal as a record. Now and then
//! the file is replaced.

use std::io;
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use rustidocs_runtime::fs::{self, File, FileExt as _, OpenOptions};
use rustidocs_runtime::rng;
use shared::limits::NODES_CONF_JOURNAL_BYTES;

use super::journal::{self, Damaged, RecordPosition};
use super::{BadNodesConf, parse};
use crate::topology::Topology;

/// The reason why `nodes.conf` cannot be loaded.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// It cannot be read.
    #[error("cannot read {path}: {source}")]
    Read {
        /// The file.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The file is damaged.
    #[error("{path} is damaged: {source}")]
    Damaged {
        /// The file.
        path: PathBuf,
        /// The place and the kind of the damage.
        source: BadNodesConf,
    },
    /// The journal of the file is damaged.
    #[error("{path} is damaged at byte {offset}, and what is behind it is newer")]
    Journal {
        /// The journal.
        path: PathBuf,
        /// Byte at which the unreadable record begins.
        offset: usize,
    },
}

/// The first word of the last line of the file. The number after it names the journal: records of the journal
/// repeat it. The number is random, because a person may remove the file and leave the journal.
const BASE: &str = "journal";

/// `nodes.conf` and its journal, for the one process that writes them.
#[derive(Debug)]
pub struct NodesConf {
    path: PathBuf,
    /// The end of the journal, where the next record goes. `None`: the file must be replaced first.
    end: Option<End>,
    /// Number of texts that were handed over so far.
    texts: u64,
    /// Number of texts that are durable: each one, or a later one in its place, was synced.
    durable: u64,
}

/// The end of an undamaged journal.
#[derive(Debug)]
struct End {
    journal: Arc<Journal>,
    position: RecordPosition,
    offset: usize,
    /// The number of the text in its last record; 0 without records.
    last: u64,
}

/// The file of a journal. Two callers may want to sync it at once, and a failed fsync reports its error to
/// only one of them.
#[derive(Debug)]
struct Journal {
    file: File,
    synced: Mutex<Synced>,
}

/// The sync state of a journal.
#[derive(Debug)]
enum Synced {
    /// Everything up to this text is synced.
    UpTo(u64),
    /// An fsync failed, so the contents on disk are unknown.
    Failed,
}

/// The last record of a journal, which may not be on disk yet. It can be synced without the `NodesConf`.
#[derive(Debug)]
pub struct Unsynced {
    journal: Arc<Journal>,
    text: u64,
}

impl Unsynced {
    /// Syncs the record.
    ///
    /// # Errors
    /// The error of the operating system. The text must then be written again, with
    /// [`NodesConf::checkpoint`].
    pub fn sync(&self) -> io::Result<()> {
        self.journal.sync(self.text)
    }
}

impl Journal {
    fn has_failed(&self) -> bool {
        matches!(*self.synced.lock(), Synced::Failed)
    }

    fn sync(&self, text: u64) -> io::Result<()> {
        let mut synced = self.synced.lock();
        match *synced {
            Synced::UpTo(before) if before >= text => return Ok(()),
            Synced::UpTo(_) => {}
            Synced::Failed => return Err(io::Error::other("an earlier fsync has failed")),
        }
        let result = self.file.sync_data();
        *synced = if result.is_ok() { Synced::UpTo(text) } else { Synced::Failed };
        result
    }
}

impl NodesConf {
    /// A file with this name. It need not exist.
    pub fn new(path: PathBuf) -> NodesConf {
        NodesConf { path, end: None, texts: 0, durable: 0 }
    }

    /// The name of the file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Writes this text and syncs it. A crash before the return leaves the old text or the new one.
    ///
    /// # Errors
    /// The error of the operating system. The old text is then still valid.
    pub fn save(&mut self, text: &str) -> io::Result<()> {
        self.append(text, true)
    }

    /// Writes this text without syncing it. It survives a crash of the process. It survives a crash of the
    /// machine once [`NodesConf::unsynced`] is synced.
    ///
    /// # Errors
    /// The error of the operating system. The old text is then still valid.
    pub fn write(&mut self, text: &str) -> io::Result<()> {
        self.append(text, false)
    }

    /// The last record, if it is not known to be synced.
    pub fn unsynced(&self) -> Option<Unsynced> {
        let end = self.end.as_ref().filter(|_| self.durable < self.texts)?;
        Some(Unsynced { journal: Arc::clone(&end.journal), text: self.texts })
    }

    /// Records that this was synced.
    pub fn synced(&mut self, unsynced: &Unsynced) {
        self.durable = self.durable.max(unsynced.text);
    }

    /// Number of texts that were handed over so far.
    pub fn texts(&self) -> u64 {
        self.texts
    }

    /// Number of texts that were synced, each one or a later one in its place.
    pub fn durable(&self) -> u64 {
        self.durable
    }

    fn append(&mut self, text: &str, sync: bool) -> io::Result<()> {
        if let Some(mut end) = self.end.take() {
            match self.append_to(&mut end, text, sync) {
                Ok(true) => {
                    self.end = Some(end);
                    return Ok(());
                }
                // The next journal uses the space of this one again.
                Ok(false) => self.end = Some(end),
                // After a failed fsync nothing is added to this journal. The next one is a new file.
                Err(error) => tracing::warn!(%error, "cannot write the journal of nodes.conf"),
            }
        }
        self.checkpoint(text)
    }

    /// Adds a record. Returns `false` if there is no room for it.
    fn append_to(&mut self, end: &mut End, text: &str, sync: bool) -> io::Result<bool> {
        let Some(record) = journal::encode(end.position, text) else { return Ok(false) };
        if end.offset + record.len() > NODES_CONF_JOURNAL_BYTES {
            return Ok(false);
        }
        // An incomplete record must be the last one, so the one before is synced first.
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

    /// True if the file itself has the last text.
    pub fn is_checkpointed(&self) -> bool {
        self.end.as_ref().is_none_or(|end| end.position.number == 0)
    }

    /// Writes this text into the file itself (a checkpoint).
    ///
    /// # Errors
    /// The error of the operating system. The old text is then still valid.
    pub fn checkpoint(&mut self, text: &str) -> io::Result<()> {
        let usable = self.end.take().map(|end| end.journal).filter(|journal| !journal.has_failed());
        let base = rng::random_u64();
        self.texts += 1;
        replace(&self.path, &format!("{text}{BASE} {base:016x}\n"))?;
        self.durable = self.texts;
        let journal = match usable {
            Some(journal) => Ok(journal),
            None => make(&journal_path(&self.path), self.texts).map(Arc::new),
        };
        self.end = match journal {
            Ok(journal) => {
                Some(End { journal, position: RecordPosition { base, number: 0 }, offset: 0, last: 0 })
            }
            Err(error) => {
                // The text itself is saved. Only the journal is missing.
                tracing::warn!(%error, "nodes.conf has no journal");
                None
            }
        };
        Ok(())
    }
}

fn journal_path(nodes_conf: &Path) -> PathBuf {
    beside(nodes_conf, ".journal")
}

/// The path with an extension added to its name.
fn beside(path: &Path, extension: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(extension);
    PathBuf::from(name)
}

/// Reads the file and its journal. Returns `None` if there is no file, or an empty one, which an interrupted
/// first start of Redis leaves. A journal without its file is ignored.
///
/// # Errors
/// The file exists, but is unreadable or damaged. A node that forgot its name and its slots must not join
/// under another name.
pub fn load(path: &Path) -> Result<Option<Topology>, LoadError> {
    let text = match fs::read_to_string(path) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(source) => return Err(LoadError::Read { path: path.to_owned(), source }),
    };
    if text.is_empty() {
        return Ok(None);
    }
    let (text, base) = split_base(&text);
    let bytes = match base {
        Some(_) => read_journal(&journal_path(path))?,
        None => Vec::new(),
    };
    let newest = journal::last(&bytes, base.unwrap_or_default())
        .map_err(|Damaged(offset)| LoadError::Journal { path: journal_path(path), offset })?;
    parse(newest.unwrap_or(text))
        .map(Some)
        .map_err(|source| LoadError::Damaged { path: path.to_owned(), source })
}

/// Splits the text into the part before its last line and the journal's number in that line. Files of Redis
/// have no number, and neither has a file whose end was cut off.
fn split_base(text: &str) -> (&str, Option<u64>) {
    let begin = text.trim_end_matches('\n').rfind('\n').map_or(0, |end| end + 1);
    let number = text[begin..].trim_end().strip_prefix(BASE).and_then(|word| word.strip_prefix(' '));
    match number.and_then(|word| u64::from_str_radix(word, 16).ok()) {
        Some(base) => (&text[..begin], Some(base)),
        None => (text, None),
    }
}

/// The bytes of the journal; none if there is no journal.
fn read_journal(path: &Path) -> Result<Vec<u8>, LoadError> {
    let file = match File::open(path) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(source) => return Err(LoadError::Read { path: path.to_owned(), source }),
    };
    let mut bytes = Vec::new();
    match file.take(NODES_CONF_JOURNAL_BYTES as u64).read_to_end(&mut bytes) {
        Ok(_) => Ok(bytes),
        Err(source) => Err(LoadError::Read { path: path.to_owned(), source }),
    }
}

/// Creates a journal without records, at its full length. A write into space that is already allocated syncs
/// faster.
fn make(path: &Path, text: u64) -> io::Result<Journal> {
    let journal = OpenOptions::new().write(true).create(true).truncate(true).open(path)?;
    journal.write_all_at(&vec![0; NODES_CONF_JOURNAL_BYTES], 0)?;
    journal.sync_all()?;
    fs::sync_dir(folder_of(path))?;
    Ok(Journal { file: journal, synced: Mutex::new(Synced::UpTo(text)) })
}

/// Replaces the file with this text.
fn replace(path: &Path, text: &str) -> io::Result<()> {
    let new = beside(path, ".new");
    let mut file = File::create(&new)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    fs::rename(&new, path)?;
    fs::sync_dir(folder_of(path))
}

fn folder_of(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topology::describe::WallClock;
    use crate::topology::nodes_conf::render;
    use crate::topology::tests::three_nodes;
    use shared::epoch::Epoch;

    /// A folder for one test, removed when dropped.
    struct Folder(PathBuf);

    impl Folder {
        fn new(name: &str) -> Folder {
            let folder = std::env::temp_dir().join(format!("nodes-conf-{name}-{}", std::process::id()));
            fs::create_dir_all(&folder).unwrap();
            Folder(folder)
        }

        fn file(&self) -> PathBuf {
            self.0.join("nodes.conf")
        }

        fn journal(&self) -> PathBuf {
            journal_path(&self.file())
        }

        /// The epoch that a start would load.
        fn epoch(&self) -> u64 {
            load(&self.file()).unwrap().unwrap().current_epoch.0
        }
    }

    impl Drop for Folder {
        fn drop(&mut self) {
            let _ = fs::remove_dir_all(&self.0);
        }
    }

    /// A text with this epoch, which is far above the epochs of the three nodes.
    fn text(epoch: u64) -> String {
        let mut topology = three_nodes();
        topology.current_epoch = Epoch(epoch);
        render(&topology, WallClock { started_unix_ms: 0 })
    }

    #[test]
    fn what_was_saved_last_is_loaded_and_a_missing_file_is_none() {
        let folder = Folder::new("saved");
        assert!(load(&folder.file()).unwrap().is_none());
        let mut conf = NodesConf::new(folder.file());
        for epoch in 100..400 {
            conf.save(&text(epoch)).unwrap();
            assert_eq!(folder.epoch(), epoch);
        }
        let itself = fs::read_to_string(folder.file()).unwrap();
        assert!(!itself.contains("currentEpoch 100 ") && !itself.contains("currentEpoch 399 "), "{itself}");
    }

    #[test]
    fn after_a_checkpoint_the_file_itself_has_the_text() {
        let folder = Folder::new("checkpoint");
        let mut conf = NodesConf::new(folder.file());
        conf.save(&text(100)).unwrap();
        assert!(conf.is_checkpointed());
        conf.save(&text(101)).unwrap();
        assert!(!conf.is_checkpointed());
        conf.checkpoint(&text(102)).unwrap();
        assert!(conf.is_checkpointed());
        assert!(fs::read_to_string(folder.file()).unwrap().contains("currentEpoch 102 "));
        assert_eq!(folder.epoch(), 102);
    }

    #[test]
    fn a_text_survives_a_crash_of_the_process_at_once_and_of_the_machine_when_it_is_synced() {
        let folder = Folder::new("unsynced");
        let mut conf = NodesConf::new(folder.file());
        conf.save(&text(100)).unwrap();
        assert!(conf.unsynced().is_none());
        conf.write(&text(101)).unwrap();
        assert_eq!((folder.epoch(), conf.texts() - conf.durable()), (101, 1));
        let unsynced = conf.unsynced().unwrap();
        unsynced.sync().unwrap();
        conf.synced(&unsynced);
        assert!(conf.unsynced().is_none() && conf.durable() == conf.texts());
        // A save also syncs everything that was written before.
        conf.write(&text(102)).unwrap();
        conf.save(&text(103)).unwrap();
        assert!(conf.unsynced().is_none() && conf.durable() == conf.texts());
        // A replacement does the same, and an older sync does not undo it.
        conf.write(&text(104)).unwrap();
        let unsynced = conf.unsynced().unwrap();
        conf.checkpoint(&text(104)).unwrap();
        conf.synced(&unsynced);
        assert!(conf.unsynced().is_none() && conf.durable() == conf.texts());
    }

    #[test]
    fn no_record_is_written_behind_one_that_may_not_be_on_the_disk() {
        let folder = Folder::new("behind");
        let mut conf = NodesConf::new(folder.file());
        conf.save(&text(100)).unwrap();
        for way in [NodesConf::save, NodesConf::write] {
            conf.write(&text(101)).unwrap();
            let before = fs::read(folder.journal()).unwrap();
            // An fsync that another caller began fails.
            *conf.unsynced().unwrap().journal.synced.lock() = Synced::Failed;
            way(&mut conf, &text(102)).unwrap();
            assert!(fs::read_to_string(folder.file()).unwrap().contains("currentEpoch 102 "));
            assert_ne!(fs::read(folder.journal()).unwrap(), before, "the journal is a new one");
            assert!(conf.unsynced().is_none());
        }
    }

    #[test]
    fn records_of_before_a_replacement_do_not_come_back() {
        let folder = Folder::new("replaced");
        let mut conf = NodesConf::new(folder.file());
        conf.save(&text(100)).unwrap();
        conf.save(&text(200)).unwrap();
        let old = fs::read(folder.journal()).unwrap();
        // A crash right after the replacement leaves the journal as it was.
        conf.checkpoint(&text(150)).unwrap();
        assert_eq!(fs::read(folder.journal()).unwrap(), old);
        assert_eq!(folder.epoch(), 150);
        // A person removes the file to get a new node, and leaves the journal.
        fs::remove_file(folder.file()).unwrap();
        assert!(load(&folder.file()).unwrap().is_none());
        NodesConf::new(folder.file()).save(&text(101)).unwrap();
        fs::write(folder.journal(), old).unwrap();
        assert_eq!(folder.epoch(), 101);
    }

    #[test]
    fn a_torn_end_is_dropped_and_damage_before_it_is_named() {
        let folder = Folder::new("torn");
        let mut conf = NodesConf::new(folder.file());
        for epoch in 100..104 {
            conf.save(&text(epoch)).unwrap();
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
    fn a_journal_that_cannot_be_made_is_done_without() {
        let folder = Folder::new("without");
        fs::create_dir(folder.journal()).unwrap();
        let mut conf = NodesConf::new(folder.file());
        for epoch in 100..103 {
            conf.save(&text(epoch)).unwrap();
            assert!(fs::read_to_string(folder.file()).unwrap().contains(&format!("currentEpoch {epoch} ")));
        }
    }

    #[test]
    fn a_file_without_a_number_is_loaded_as_redis_writes_it() {
        let folder = Folder::new("redis");
        fs::write(folder.file(), text(100)).unwrap();
        assert_eq!(folder.epoch(), 100);
    }

    #[test]
    fn a_damaged_file_is_named() {
        let folder = Folder::new("damaged");
        fs::write(folder.file(), "nonsense").unwrap();
        let error = load(&folder.file()).unwrap_err().to_string();
        assert!(error.contains("nodes.conf is damaged: line 1"), "{error}");
    }
}
