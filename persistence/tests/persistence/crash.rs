//! Tests crashes and corruption at arbitrary positions. The store must either recover an exact prefix of the
//! log or return an error with the file name and offset. It must never return a wrong value.

use std::fs;
use std::path::{Path, PathBuf};

use persistence::{Error, RecoveryReport};
use proptest::prelude::*;
use proptest::sample::Index;

use crate::model::{KeyspaceState, on_demand_config, open};
use crate::script::{RangeHistory, ScriptRunner, range_state, script};
use crate::test_dir::TestDir;

/// A change to one file.
#[derive(Debug, Clone)]
enum Damage {
    Flip { byte: Index, bit: u8 },
    Cut { length: Index },
    Zeros { from: Index },
    Garbage { from: Index, bytes: Vec<u8> },
}

fn damage() -> impl Strategy<Value = Damage> {
    prop_oneof![
        4 => (any::<Index>(), 0..8u8).prop_map(|(byte, bit)| Damage::Flip { byte, bit }),
        3 => any::<Index>().prop_map(|length| Damage::Cut { length }),
        1 => any::<Index>().prop_map(|from| Damage::Zeros { from }),
        1 => (any::<Index>(), prop::collection::vec(any::<u8>(), 1..100))
            .prop_map(|(from, bytes)| Damage::Garbage { from, bytes }),
    ]
}

impl Damage {
    /// Mutates the bytes. Returns `false` if they are unchanged.
    fn apply(&self, bytes: &mut Vec<u8>) -> bool {
        let before = bytes.clone();
        match self {
            _ if bytes.is_empty() => return false,
            Damage::Flip { byte, bit } => bytes[byte.index(before.len())] ^= 1 << bit,
            Damage::Cut { length } => bytes.truncate(length.index(before.len())),
            Damage::Zeros { from } => bytes[from.index(before.len())..].fill(0),
            Damage::Garbage { from, bytes: garbage } => {
                let from = from.index(before.len() + 1);
                bytes.truncate(from);
                bytes.extend_from_slice(garbage);
            }
        }
        *bytes != before
    }
}

/// The files that test scripts can corrupt: `format`, the journal, and the log files, base files and
/// manifests of the two ranges in use.
fn files(dir: &Path) -> Vec<PathBuf> {
    let mut files = vec![dir.join("format")];
    for range in ["range-00", "range-05"] {
        files.extend(fs::read_dir(dir.join(range)).unwrap().map(|entry| entry.unwrap().path()));
    }
    files.push(dir.join("journal"));
    files.retain(|path| path.exists());
    files.retain(|path| fs::metadata(path).unwrap().len() > 0);
    files.sort();
    files
}

/// Returns the number of recovered mutations per range. Panics unless they form an exact prefix of what was
/// appended.
fn recovered_counts(histories: &[RangeHistory], state: &KeyspaceState) -> Vec<usize> {
    let prefix = |(range, history): (usize, &RangeHistory)| {
        let state = range_state(state, range);
        history
            .prefix(&state)
            .unwrap_or_else(|| panic!("range {range} recovered to a state it never had: {state:?}"))
    };
    histories.iter().enumerate().map(prefix).collect()
}

fn reopen(folder: &TestDir) -> Result<(KeyspaceState, RecoveryReport), Error> {
    let (_store, keyspace, report) = open(&on_demand_config(folder))?;
    Ok((keyspace.state(), report))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: rustidocs_runtime::testing::cases(60, 600), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn written_data_survives_process_crash(script in script(60)) {
        let (folder, histories) = ScriptRunner::run(&script).crash();
        let (state, report) = reopen(&folder).unwrap();
        let written: Vec<_> = histories.iter().map(|history| history.written).collect();
        prop_assert_eq!(recovered_counts(&histories, &state), written);
        prop_assert_eq!(report.truncated_tails().count(), 0);
    }

    #[test]
    fn durable_data_survives_power_loss(
        script in script(60), lost in any::<Index>(), zeros: bool,
    ) {
        let (folder, histories) = ScriptRunner::run(&script).crash();
        for history in &histories {
            // A later incremental file may be lost completely, since none of its data was durable.
            let Some((path, durable)) = &history.durable_file else { continue };
            if !path.exists() {
                continue;
            }
            let mut bytes = fs::read(path).unwrap();
            let keep = *durable as usize + lost.index(bytes.len() - *durable as usize + 1);
            if zeros {
                // The disk loses a sector from the point where its last write began.
                bytes[(keep / 512 * 512).max(*durable as usize)..].fill(0);
            } else {
                bytes.truncate(keep);
            }
            let later_holds = fs::read_dir(path.parent().unwrap()).unwrap().any(|entry| {
                let path_of = entry.unwrap().path();
                let number = |path: &Path| path.file_name()?.to_str()?.strip_prefix("log.")?.parse::<u64>().ok();
                number(&path_of) > number(path) && fs::metadata(&path_of).unwrap().len() > 0
            });
            // If a later log is non-empty, the writer synced this log before switching.
            if !later_holds {
                fs::write(path, bytes).unwrap();
            }
        }
        let (state, _) = reopen(&folder).unwrap();
        for (prefix, history) in recovered_counts(&histories, &state).into_iter().zip(&histories) {
            prop_assert!((history.durable..=history.written).contains(&prefix));
        }
        let (again, report) = reopen(&folder).unwrap();
        prop_assert_eq!(again, state, "recovery should be idempotent");
        prop_assert_eq!(report.truncated_tails().count(), 0);
    }

    #[test]
    fn corruption_is_reported_or_affects_only_the_log_tail(
        script in script(40), damages in prop::collection::vec((any::<Index>(), damage()), 20),
    ) {
        let (folder, histories) = ScriptRunner::run(&script).crash();
        for (file, damage) in damages {
            let copy = folder.copy();
            let files = files(copy.path());
            let path = file.get(&files);
            let mut bytes = fs::read(path).unwrap();
            let length = bytes.len();
            if !damage.apply(&mut bytes) {
                continue;
            }
            fs::write(path, &bytes).unwrap();
            match reopen(&copy) {
                Err(Error::Damaged { file, offset, .. }) => {
                    // Truncation at a record boundary is detectable only from a later file or the manifest.
                    // All other corruption shows in the file itself.
                    let folder_of = |path: &Path| path.parent().unwrap().to_path_buf();
                    prop_assert_eq!(folder_of(&file), folder_of(path));
                    prop_assert!(file == *path || !matches!(damage, Damage::Flip { .. }), "got {}, expected {}", file.display(), path.display());
                    // The journal may have restored the file to its old length.
                    prop_assert!(file != *path || offset <= bytes.len().max(length) as u64);
                }
                Err(Error::Version { file, .. }) => prop_assert_eq!(&file, path),
                Err(other) => panic!("{other}"),
                Ok((state, report)) => {
                    let prefixes = recovered_counts(&histories, &state);
                    let lost: Vec<_> = (0..histories.len()).filter(|range| prefixes[*range] < histories[*range].written).collect();
                    let torn: Vec<_> = report.truncated_tails().collect();
                    prop_assert!(torn.iter().all(|torn| torn.file == *path));
                    // A log truncated at a record boundary is indistinguishable from a shorter log. The same
                    // holds if the journal restores only part of the log.
                    let cut = matches!(damage, Damage::Cut { .. } | Damage::Garbage { .. });
                    prop_assert!(lost.is_empty() || cut || (lost.len() == 1 && torn.len() == 1), "{lost:?} {torn:?}");
                }
            }
        }
    }
}
