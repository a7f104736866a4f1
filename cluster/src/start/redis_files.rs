//! Redis and Valkey data files in the node's directory. They are imported once, without being modified.
//!
//! A marker file in the log directory lists the files. The marker is named `importing` until all their data
//! is persisted, and is then renamed to `imported`. If the node finds `importing` at startup, it restarts the
//! import.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use rustidocs_runtime::{fs, time};
use shared::resp::inline;
use shared::resp::request::{DecodedRequest, decode};
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use crate::command::{Args, Clock};
use crate::commit::import::Import;
use crate::config::Config;
use crate::keyspace::database::Database;
use crate::keyspace::entry::KeyEntry;
use crate::log::damage;
use crate::log::snapshot_file::{self, fingerprint};
use crate::node::Node;
use crate::rdb::file::{self, Snapshot, SnapshotReader, quoted};

/// Extensions of the files that Redis 7 stores in `appenddirname`. The store's own files never use these
/// extensions.
const ENDINGS: [&str; 3] = ["manifest", "aof", "rdb"];

/// Number of bytes to read from the start of a snapshot to find its creation time.
const HEAD_BYTES: u64 = 256;

/// Minimum time allowed for writing a snapshot, in seconds.
const SAVE_S_MIN: u64 = 10;

/// Slowest plausible snapshot write rate, in bytes per second.
const SAVE_BYTES_PER_S_MIN: u64 = 1 << 20;

/// An error importing Redis or Valkey files.
#[derive(Debug, thiserror::Error)]
#[error("cannot import Redis or Valkey data in {path}: {why}")]
pub struct ImportError {
    path: PathBuf,
    why: String,
}

/// Returns a function that wraps an error with this path.
fn error_with_path<E: ToString>(path: &Path) -> impl Fn(E) -> ImportError {
    move |why| ImportError { path: path.to_owned(), why: why.to_string() }
}

/// Imports Redis or Valkey files unless already imported. The node must not be in use yet.
///
/// # Errors
///
/// Fails if a file is corrupt or contains unsupported data, or if this node already has other data. In that
/// case, the import is discarded and the node must not start.
pub(super) fn import(node: &Node) -> Result<(), ImportError> {
    let config = node.config();
    let (files, folder) = (find(&config), damage::log_dir(&config));
    let (importing, imported) = (folder.join("importing"), folder.join("imported"));
    let store = node.log.store();
    let was_interrupted = store.is_some() && fs::metadata(&importing).is_ok();
    let Some(first) = files.first() else {
        let why =
            "an import was interrupted, and its files are missing. Restore them, or remove this directory";
        return if was_interrupted { Err(error_with_path(&folder)(why)) } else { Ok(()) };
    };
    let lines = files
        .iter()
        .map(|path| fingerprint(path).map_err(error_with_path(path)))
        .collect::<Result<Vec<_>, _>>()?;
    let Some(store) = store else {
        tracing::warn!("without a log, the Redis or Valkey files are imported again on every start");
        return load(node, &config, first);
    };
    let passed_over = folder.join("not-imported");
    if node.replication.is_replica() {
        if was_interrupted {
            return Err(error_with_path(first)(
                "a previous import was interrupted. Start this node as a primary first",
            ));
        }
        tracing::warn!(file = %first.display(), "skipping import: a replica gets its data from its primary");
        // The files must not block startup once the node has become a primary.
        let lines = lines.join("\n");
        if fs::read_to_string(&passed_over).is_ok_and(|known| known == lines) {
            return Ok(());
        }
        let _missing = fs::remove_file(&passed_over);
        return fs::create_private(&passed_over, lines.as_bytes()).map_err(error_with_path(&passed_over));
    }
    if !was_interrupted {
        let exported = snapshot_file::marker(&config);
        let marks =
            [&imported, &exported].into_iter().chain((!node.keyspace.is_empty()).then_some(&passed_over));
        let known: String = marks.map(|mark| fs::read_to_string(mark).unwrap_or_default() + "\n").collect();
        let known: BTreeSet<_> = known.lines().collect();
        let Some(new) = lines.iter().position(|line| !known.contains(&**line)) else { return Ok(()) };
        if !node.keyspace.is_empty() || node.log.is_damaged() {
            let why = "this node already has data. Move the file elsewhere, or import it into a node with a \
                 different dir";
            return Err(error_with_path(&files[new])(why));
        }
    }
    let durably =
        |done: io::Result<()>| done.and_then(|()| fs::sync_dir(&folder)).map_err(error_with_path(&importing));
    let on_disk = || store.wait_durable_blocking(store.generation()).map_err(error_with_path(&folder));
    let forget = || Import::new(node).begin(&Snapshot::default()).map_err(error_with_path(&folder));
    if was_interrupted {
        // Remove the marker only after the partial import has been deleted.
        forget().and_then(|()| on_disk())?;
        durably(fs::remove_file(&importing))?;
    }
    durably(fs::create_private(&importing, lines.join("\n").as_bytes()))?;
    if let Err(error) = load(node, &config, first) {
        forget().and_then(|()| on_disk())?;
        durably(fs::remove_file(&importing))?;
        return Err(error);
    }
    on_disk()?;
    durably(fs::rename(&importing, &imported))
}

/// Returns the files that Redis may have written with these settings, sorted.
fn find(config: &Config) -> Vec<PathBuf> {
    let parts = fs::read_dir(damage::log_dir(config)).into_iter().flatten().flatten();
    let is_part =
        |path: &PathBuf| path.extension().is_some_and(|end| ENDINGS.iter().any(|known| end == *known));
    let named = [&config.dbfilename, &config.appendfilename].map(|name| config.dir.join(name));
    let files = named.into_iter().chain(parts.map(|entry| entry.path()).filter(is_part));
    files.filter(|path| has_data(path)).collect::<BTreeSet<_>>().into_iter().collect()
}

fn has_data(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|file| !file.is_dir() && file.len() > 0)
}

/// Imports the append-only files or the snapshot, whichever is newer. `found` is one of the files.
fn load(node: &Node, config: &Config, found: &Path) -> Result<(), ImportError> {
    let (snapshot, mut files) = (config.dir.join(&config.dbfilename), append_only_files(config)?);
    // Redis leaves its append-only files behind when AOF is disabled.
    if has_data(&snapshot) && is_newest(&snapshot, &files)? {
        files = vec![snapshot];
    }
    if files.is_empty() {
        return Err(error_with_path(found)(format!(
            "{}.manifest was not found: check the appendfilename setting",
            config.appendfilename
        )));
    }
    let mut import = Import::new(node);
    for (index, path) in files.iter().enumerate() {
        let bytes = fs::read(path).map_err(error_with_path(path))?;
        let commands = match index == 0 && (file::is_snapshot(&bytes) || path.ends_with(&config.dbfilename)) {
            true => load_snapshot(&mut import, config, &bytes).map_err(error_with_path(path))?,
            false => &bytes,
        };
        if !run_commands(&mut import, commands).map_err(error_with_path(path))? {
            if !config.load_truncated || index + 1 < files.len() {
                return Err(error_with_path(path)(
                    "the last command or transaction is truncated: see aof-load-truncated",
                ));
            }
            tracing::warn!(file = %path.display(), "skipping the last command or transaction because it is incomplete");
        }
        tracing::info!(file = %path.display(), keys = node.keyspace.len(), "imported a Redis or Valkey file");
    }
    claim_slots(node).map_err(error_with_path(found))
}

/// Returns true if a snapshot was taken after the last write to these files.
///
/// # Errors
///
/// Fails if the files appear to be newer than the snapshot, but their timestamps may only reflect when they
/// were copied.
fn is_newest(snapshot: &Path, files: &[PathBuf]) -> Result<bool, ImportError> {
    let taken_s = snapshot_time_s(snapshot);
    if files.iter().all(|path| mtime_s(path).is_some_and(|written_s| Some(written_s) < taken_s)) {
        return Ok(true);
    }
    // If the files were copied right after shutdown, only the older AOF base file reveals that. A single-file
    // AOF has commands appended after its snapshot, so its timestamp is inconclusive.
    if is_copied_snapshot(snapshot) || matches!(files, [base, _, ..] if is_copied_snapshot(base)) {
        return Err(error_with_path(snapshot)(
            "append-only files also exist, and the timestamps do not show which is newer. If the \
             old server had `appendonly yes`, move this file elsewhere. Otherwise, move the \
             append-only files",
        ));
    }
    tracing::warn!(file = %snapshot.display(), "skipping import: the append-only files are newer");
    Ok(false)
}

/// Returns true if a snapshot file appears to be a copy, because its modification time is much later than the
/// time at which the snapshot was taken.
fn is_copied_snapshot(path: &Path) -> bool {
    let writing_s = SAVE_S_MIN + fs::metadata(path).map_or(0, |file| file.len()) / SAVE_BYTES_PER_S_MIN;
    snapshot_time_s(path).is_some_and(|taken_s| mtime_s(path) > Some(taken_s.saturating_add(writing_s)))
}

/// Returns a file's modification time, in Unix seconds.
fn mtime_s(path: &Path) -> Option<u64> {
    Some(fs::metadata(path).ok()?.modified().ok()?.duration_since(UNIX_EPOCH).ok()?.as_secs())
}

/// Returns the time at which the snapshot in a file was taken, in Unix seconds.
fn snapshot_time_s(path: &Path) -> Option<u64> {
    let mut head = Vec::new();
    fs::File::open(path).ok()?.take(HEAD_BYTES).read_to_end(&mut head).ok()?;
    let mut reader = SnapshotReader::open(&head[..], 0).ok()?;
    while reader.advance() == Ok(true) {}
    Some(reader.snapshot.taken_s)
}

/// Returns the append-only files in order: those in the manifest, or Redis 6's single file.
fn append_only_files(config: &Config) -> Result<Vec<PathBuf>, ImportError> {
    let folder = damage::log_dir(config);
    let manifest = folder.join(format!("{}.manifest", config.appendfilename));
    let text = match fs::read_to_string(&manifest) {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            return Ok([config.dir.join(&config.appendfilename)]
                .into_iter()
                .filter(|it| has_data(it))
                .collect());
        }
        text => text.map_err(error_with_path(&manifest))?,
    };
    let mut files = Vec::new();
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (mut buffer, mut arg_ranges) = (Vec::new(), Vec::new());
        inline::split(line.as_bytes(), &mut buffer, &mut arg_ranges).map_err(error_with_path(&manifest))?;
        let value = |name: &[u8]| {
            let [_, value] = arg_ranges.as_chunks().0.iter().find(|[key, _]| buffer[key.clone()] == *name)?;
            std::str::from_utf8(&buffer[value.clone()]).ok()
        };
        match (value(b"file").filter(|name| !name.contains('/')), value(b"type")) {
            (Some(name), Some("b")) => files.insert(0, folder.join(name)),
            (Some(name), Some("i")) => files.push(folder.join(name)),
            // This file has been superseded by the base file.
            (Some(_), Some("h")) => {}
            _ => {
                return Err(error_with_path(&manifest)(format!(
                    "no file name in line '{}'",
                    quoted(line.as_bytes())
                )));
            }
        }
    }
    Ok(files)
}

/// Imports the snapshot at the start of `bytes` and returns the remainder.
fn load_snapshot<'b>(import: &mut Import<'_>, config: &Config, bytes: &'b [u8]) -> Result<&'b [u8], String> {
    let clock = Clock::at(time::now_ms(), config).initial_access_clock();
    let mut unread = bytes;
    let mut reader = SnapshotReader::open(&mut unread, clock).map_err(|error| error.to_string())?;
    while reader.advance().map_err(|error| error.to_string())? {}
    let buffered = reader.buffered_bytes();
    import.check(&reader.snapshot)?;
    import.begin(&reader.snapshot)?;
    reader.snapshot.entries.into_iter().try_for_each(|entry| import.insert(entry))?;
    Ok(&bytes[bytes.len() - unread.len() - buffered..])
}

/// Replays an append-only file. Returns false if it ends mid-command or mid-transaction.
pub(super) fn run_commands(import: &mut Import<'_>, mut bytes: &[u8]) -> Result<bool, String> {
    let mut arg_ranges = Vec::new();
    while !bytes.is_empty() {
        let consumed = match decode(bytes, &mut arg_ranges).map_err(|error| error.to_string())? {
            DecodedRequest::Incomplete { .. } => return Ok(false),
            // Annotation from `aof-timestamp-enabled`.
            DecodedRequest::Inline { consumed, .. } if bytes.starts_with(b"#") => consumed,
            DecodedRequest::Request { consumed } if !arg_ranges.is_empty() => {
                import.apply_command(Args::new(bytes, &arg_ranges, &bytes[..consumed]))?;
                consumed
            }
            _ => return Err(format!("invalid command {} bytes before the end of the file", bytes.len())),
        };
        bytes = &bytes[consumed..];
    }
    Ok(!import.in_transaction())
}

/// In a cluster, claims the slots that contain this node's keys.
fn claim_slots(node: &Node) -> Result<(), String> {
    let Some(bus) = &node.bus else { return Ok(()) };
    let mut free = SlotSet::new();
    for slot in Slot::all() {
        let name = |entry: &KeyEntry| quoted(Database::split(entry.key()).1);
        let Some(key) = node.keyspace.lock(slot.partition()).table(slot).iter().next().map(name) else {
            continue;
        };
        match bus.read(|engine| engine.topology().owner(slot).map(|owner| owner.id)) {
            None => drop(free.insert(slot)),
            Some(owner) if owner == bus.my_id() => {}
            Some(owner) => return Err(format!("key '{key}': slot {slot} belongs to node {owner}")),
        }
    }
    bus.execute(|engine, _, _| engine.add_slots(&free))?.map_err(|refused| refused.to_string())
}
