//! Fuzz target implementations. The crate's tests also run them on random input.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use persistence::parsing::{Items, Manifest};
use persistence::{Config, Error, Fsync, LogHistory, Replay, Store};
use shared::slot::Slot;

/// Checks that the items of any payload are contiguous and in bounds.
pub fn items(payload: &[u8]) {
    let mut end = 0;
    for item in Items::new(payload) {
        let Ok(item) = item else { return };
        assert_eq!(item.at, end);
        end = item.at + 6 + item.bytes.len();
    }
    assert_eq!(end, payload.len());
}

/// Checks that any bytes accepted as a manifest or history are in canonical form.
pub fn manifest(bytes: &[u8]) {
    let sealed = [bytes, format!("crc {:08x}\n", crc32fast::hash(bytes)).as_bytes()].concat();
    for bytes in [bytes, &sealed] {
        if let Ok(manifest) = Manifest::decode(bytes) {
            assert_eq!(manifest.encode().as_bytes(), bytes);
        }
        if let Ok(history) = LogHistory::decode(bytes) {
            assert_eq!(history.encode().as_bytes(), bytes);
        }
    }
}

/// Uses arbitrary bytes as the log of range 0. The first byte determines how the input is used: as the whole
/// file, as records following a valid header, or as records following a valid header with their offsets and
/// CRCs fixed up.
pub fn log(bytes: &[u8]) {
    let Some((kind, bytes)) = bytes.split_first() else { return };
    let file = match kind % 3 {
        0 => bytes.to_vec(),
        1 => [&header()[..], bytes].concat(),
        _ => [&header()[..], &fix_offsets_and_crcs(bytes)].concat(),
    };
    let folder = TempStoreDir::new();
    fs::write(folder.log(), &file).unwrap();
    let Ok((state, torn)) = recover(&folder.path) else { return };
    assert_eq!(torn, fs::metadata(folder.log()).unwrap().len() < file.len() as u64);
    let again = recover(&folder.path).unwrap();
    assert_eq!(again, (state, false), "a second recovery should produce the same state");
}

fn header() -> Vec<u8> {
    let before = [&b"RUSTILOG"[..], &1u16.to_le_bytes(), &0u16.to_le_bytes()].concat();
    let after = [1u64.to_le_bytes(), 0u64.to_le_bytes()].concat();
    let crc = crc32fast::hash(&[&before[..], &after].concat());
    [&before[..], &crc.to_le_bytes(), &after].concat()
}

fn fix_offsets_and_crcs(bytes: &[u8]) -> Vec<u8> {
    let (mut bytes, mut at) = (bytes.to_vec(), 0);
    while let Some(length) = bytes.get(at + 4..at + 8) {
        let length = u32::from_le_bytes(length.try_into().unwrap()) as usize % 512;
        let end = at + 16 + length;
        if end > bytes.len() {
            break;
        }
        bytes[at + 4..at + 8].copy_from_slice(&(length as u32).to_le_bytes());
        bytes[at + 8..at + 16].copy_from_slice(&(at as u64).to_le_bytes());
        let crc = crc32fast::hash(&bytes[at + 4..end]);
        bytes[at..at + 4].copy_from_slice(&crc.to_le_bytes());
        at = end;
    }
    bytes
}

type State = BTreeMap<Slot, Vec<Vec<u8>>>;

#[derive(Default)]
struct Recorder(Mutex<State>);

impl Replay for Recorder {
    fn base_entry(&self, _: Slot, _: &[u8]) -> Result<(), String> {
        Err("unexpected base entry".into())
    }

    fn effect(&self, slot: Slot, effect: &[u8]) -> Result<(), String> {
        self.0.lock().unwrap().entry(slot).or_default().push(effect.to_vec());
        Ok(())
    }
}

/// Returns the recovered state and whether anything was truncated.
fn recover(path: &Path) -> Result<(State, bool), Error> {
    let recorder = Recorder::default();
    let config = Config { fsync: Fsync::No, ..Config::new(path) };
    let (store, report) = Store::open(&config, &recorder)?;
    drop(store);
    Ok((recorder.0.into_inner().unwrap(), report.truncated_tails().count() > 0))
}

/// An empty store whose directory is removed on drop.
struct TempStoreDir {
    path: PathBuf,
}

impl TempStoreDir {
    fn new() -> TempStoreDir {
        let memory = Path::new("/dev/shm");
        let parent = if memory.is_dir() { memory.to_path_buf() } else { std::env::temp_dir() };
        let path = parent.join(format!("persistence-fuzz-{}", std::process::id()));
        recover(&path).unwrap();
        TempStoreDir { path }
    }

    fn log(&self) -> PathBuf {
        self.path.join("range-00/log.1")
    }
}

impl Drop for TempStoreDir {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            let _ = fs::remove_dir_all(&self.path);
        }
    }
}
