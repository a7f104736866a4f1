//! Corrupts a store that has a base file, several incremental files and an active log. Flips every byte of
//! every file, and truncates every file at every byte.

use std::fs;
use std::path::{Path, PathBuf};

use persistence::{Config, Error, RepairMode, RewriteStep, check, repair};
use rustidocs_runtime::time::Instant;

use crate::model::{KeyspaceState, on_demand_config, open, slot};
use crate::test_dir::TestDir;

/// The repair mode for [`create_store`], where each number determines its slot.
const CUT: RepairMode = RepairMode::Cut(|bytes| bytes.first().map(|number| slot(u16::from(number % 4))));

/// Counts of corrupted stores by outcome.
#[derive(Debug, Default, PartialEq, Eq)]
struct OutcomeCounts {
    refused: usize,
    /// Number of stores that were recovered but lost the end of the log.
    shorter: usize,
    /// Number of stores that were recovered completely.
    whole: usize,
}

/// Creates a store in which range 0 has a base file, a subsequent log, and an empty incremental file from an
/// abandoned rewrite. All other ranges are empty.
fn create_store() -> (TestDir, Vec<KeyspaceState>) {
    let folder = TestDir::in_memory();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    // With background threads, record boundaries would depend on timing, and the last record might only be in
    // the journal.
    let (mut writer, mut syncer) = store.drivers().unwrap();
    // The possible states of a truncated log: each written group is one record.
    let mut states = vec![KeyspaceState::new()];
    let mut write = |numbers: std::ops::Range<u64>| {
        for group in numbers.collect::<Vec<_>>().chunks(3) {
            for number in group {
                keyspace.add(&store, slot((number % 4) as u16), *number).unwrap();
            }
            writer.step().unwrap();
            states.push(keyspace.state());
        }
        writer.step().unwrap();
        store.request_sync(store.written());
        syncer.step(Instant::now()).unwrap();
    };
    write(0..30);
    let mut rewrite = store.begin_rewrite(0).unwrap();
    loop {
        match rewrite.step(&mut |slot, dump| keyspace.dump(slot, dump)).unwrap() {
            RewriteStep::Working => {}
            RewriteStep::Waiting => write(0..0),
            RewriteStep::Done(_) => break,
        }
    }
    drop(rewrite);
    write(30..60);
    // This rewrite switches to a new incremental file and is then abandoned, leaving two incremental files.
    let mut abandoned = store.begin_rewrite(0).unwrap();
    write(60..75);
    let _ = abandoned.step(&mut |slot, dump| keyspace.dump(slot, dump)).unwrap();
    drop(abandoned);
    // The copy looks like a crashed store: the manifest does not record the log's end. Without the journal,
    // nothing repairs the logs.
    let crashed = folder.copy();
    fs::remove_file(crashed.path().join("journal")).unwrap();
    (crashed, states)
}

fn files(folder: &TestDir) -> Vec<PathBuf> {
    let range = folder.path().join("range-00");
    let mut files: Vec<_> = fs::read_dir(range).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.push(folder.path().join("format"));
    files.sort();
    files
}

/// Opens the store after replacing the bytes of one file. `files` holds the original bytes of all files.
fn open_corrupted(
    folder: &TestDir,
    states: &[KeyspaceState],
    files: &[(PathBuf, Vec<u8>)],
    (path, bytes): (&Path, &[u8]),
    tally: &mut OutcomeCounts,
) {
    // Restore all files first: the last open may have truncated a log or recorded its end in the manifest.
    files.iter().for_each(|(path, whole)| fs::write(path, whole).unwrap());
    fs::write(path, bytes).unwrap();
    match open(&on_demand_config(folder)) {
        Err(Error::Damaged { file, offset, .. }) => {
            assert!(file == path || bytes.len() < 40 || path.to_str().unwrap().contains("log"), "{file:?}");
            assert!(offset <= fs::metadata(&file).unwrap().len());
            tally.refused += 1;
        }
        Err(Error::Version { file, .. }) => {
            assert_eq!(file, path);
            tally.refused += 1;
        }
        Err(other) => panic!("{other}"),
        Ok((_store, keyspace, report)) => {
            let state = keyspace.state();
            let found = states.iter().position(|known| *known == state);
            let found =
                found.unwrap_or_else(|| panic!("{} holds what was never there: {state:?}", path.display()));
            if found + 1 == states.len() {
                tally.whole += 1;
            } else {
                assert!(report.truncated_tails().all(|torn| torn.file == path));
                tally.shorter += 1;
            }
        }
    }
}

#[test]
fn corruption_is_detected_or_affects_only_the_tail() {
    let (folder, states) = create_store();
    let files = files(&folder);
    let names: Vec<_> = files.iter().map(|path| path.file_name().unwrap().to_str().unwrap()).collect();
    assert_eq!(names, ["format", "base.2", "log.2", "log.3", "manifest"]);
    let files: Vec<_> = files.iter().map(|path| (path.clone(), fs::read(path).unwrap())).collect();
    for (path, whole) in &files {
        let (mut flips, mut cuts) = (OutcomeCounts::default(), OutcomeCounts::default());
        // Most of a base file is the table of cutoffs, whose bytes are all equivalent for this test.
        let step = if path.ends_with("base.2") { 7 } else { 1 };
        for at in (0..whole.len()).step_by(step) {
            let mut bytes = whole.clone();
            bytes[at] ^= 1 << (at % 8);
            open_corrupted(&folder, &states, &files, (path, &bytes), &mut flips);
            open_corrupted(&folder, &states, &files, (path, &whole[..at]), &mut cuts);
        }
        let tried = whole.len().div_ceil(step);
        let all_refused = OutcomeCounts { refused: tried, ..OutcomeCounts::default() };
        match path.file_name().unwrap().to_str().unwrap() {
            // Truncating the active log just makes it shorter, but a crash never flips a bit.
            "log.3" => {
                assert_eq!(cuts, OutcomeCounts { shorter: tried, ..OutcomeCounts::default() });
                assert_eq!(flips, all_refused);
            }
            _ => assert_eq!((&flips, &cuts), (&all_refused, &all_refused), "{}", path.display()),
        }
    }
}

#[test]
fn invalid_tail_is_treated_as_corruption_if_a_later_log_file_has_data() {
    let (folder, _) = create_store();
    let [before, growing] = ["log.2", "log.3"].map(|name| folder.path().join("range-00").join(name));
    let whole = fs::read(&before).unwrap();
    fs::write(&before, &whole[..whole.len() - 1]).unwrap();
    // This byte is not a valid record, but it proves that the preceding log was durable when it was written.
    fs::write(&growing, b"R").unwrap();
    let Err(Error::Damaged { file, offset, what }) = open(&on_demand_config(&folder)).map(drop) else {
        panic!("taken")
    };
    assert_eq!((file, what.ends_with("a later log file contains data")), (before, true));
    assert!(offset > 32 && offset < whole.len() as u64);
}

/// Returns copies of a store, each with one flipped bit in one file, and the name of that file.
fn bit_flipped_copies(folder: &TestDir) -> impl Iterator<Item = (TestDir, String)> {
    let mut paths = files(folder);
    paths.extend(["id", "history", "journal"].map(|name| folder.path().join(name)));
    paths.into_iter().filter_map(|path| Some((fs::read(&path).ok()?, path))).flat_map(move |(whole, path)| {
        // A journal is all zeros after its records.
        let used = whole.iter().rposition(|byte| *byte != 0).unwrap_or(0);
        let name = path.strip_prefix(folder.path()).unwrap().to_owned();
        [3, used / 3, used * 2 / 3].into_iter().map(move |at| {
            let (copy, mut bytes) = (folder.copy(), whole.clone());
            bytes[at] ^= 0x80;
            fs::write(copy.path().join(&name), bytes).unwrap();
            (copy, format!("{}@{at}", name.display()))
        })
    })
}

#[test]
fn bit_flip_in_any_file_can_be_repaired() {
    let (folder, _) = create_store();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    let whole = keyspace.state();
    store.set_history(store.history().with_new_segment(store.end_offsets())).unwrap();
    keyspace.add(&store, slot(5_000), 7).unwrap();
    store.close().unwrap();
    drop(store);
    assert!(check(folder.path()).unwrap().is_empty());
    for (copy, what) in bit_flipped_copies(&folder) {
        let in_range = what.starts_with("range");
        let found = check(copy.path()).unwrap();
        assert_eq!(Vec::from_iter(found.iter().map(|it| it.range)), [in_range.then_some(0)], "{what}");
        let left = repair(copy.path(), RepairMode::Lossless).unwrap().left;
        let skipped = left.iter().filter_map(|damage| damage.range).collect();
        let (store, keyspace, _) = open(&Config { skipped, ..on_demand_config(&copy) }).unwrap();
        assert_eq!(keyspace.state().len(), if in_range { 1 } else { 5 }, "{what}");
        keyspace.add(&store, slot(5_000), 8).unwrap();
        store.close().unwrap();
        drop(store);

        let repaired = repair(copy.path(), CUT).unwrap();
        let (store, keyspace, _) = open(&on_demand_config(&copy)).unwrap();
        let mut state = keyspace.state();
        assert_eq!(state.remove(&slot(5_000)), Some(vec![7, 8]), "{what}");
        let tells_loss = repaired.notes.iter().any(|note| note.contains("Lost: "));
        assert_eq!(repaired.has_lost_writes, tells_loss);
        assert_eq!(tells_loss, state != whole, "{what}: {repaired:?}");
        assert!(state == whole || what.contains("base"), "{what}: {state:?}");
        assert!(!tells_loss || !(what.contains("manifest") || what.ends_with("@3")), "{what}");
        assert_eq!(files(&copy).iter().any(|path| path.to_string_lossy().contains(".damaged-")), in_range);
        // New writes must be recoverable.
        keyspace.add(&store, slot(0), 99).unwrap();
        store.close().unwrap();
        drop(store);
        assert_eq!(open(&on_demand_config(&copy)).unwrap().1.state(), keyspace.state(), "{what}");
    }
}

#[test]
fn repair_keeps_a_prefix_of_each_slot_and_all_writes_to_unaffected_slots() {
    let (folder, states) = create_store();
    let (original, mut kept_later_writes) = (folder.copy(), 0);
    let whole = open(&on_demand_config(&original)).unwrap().1.state();
    for path in files(&folder).into_iter().filter(|path| path.to_string_lossy().contains("range-00/log")) {
        let (name, intact) = (path.strip_prefix(folder.path()).unwrap(), fs::read(&path).unwrap());
        for at in (32..intact.len().saturating_sub(4)).step_by(11) {
            let (copy, mut bytes) = (folder.copy(), intact.clone());
            bytes[at..at + 4].iter_mut().for_each(|byte| *byte ^= 0x55);
            fs::write(copy.path().join(name), bytes).unwrap();
            let report = repair(copy.path(), CUT).unwrap();
            let (_, keyspace, recovery) = open(&on_demand_config(&copy)).unwrap();
            let (state, what) = (keyspace.state(), format!("{name:?}@{at}"));
            if report.notes.is_empty() {
                // Damage to both the checksum and the length of the last record looks like a torn write.
                let last = fs::metadata(copy.path().join(name)).unwrap().len() as usize;
                assert!((last + 1..last + 4).contains(&at), "{what}");
                assert_eq!((recovery.truncated_tails().count(), &state), (1, &states[states.len() - 2]));
                continue;
            }
            assert!(whole.iter().all(|(slot, all)| all.starts_with(&state[slot])), "{what}: {state:?}");
            let lost = whole.values().flatten().count() - state.values().flatten().count();
            let is_unreadable = report.notes[0].contains("unreadable");
            assert!(is_unreadable || lost == report.discarded.len(), "{what}: {report:?}");
            kept_later_writes += usize::from(!states.contains(&state));
        }
    }
    assert!(kept_later_writes > 10, "{kept_later_writes}");
}

#[test]
fn corrupt_journal_is_salvaged_only_on_request() {
    let folder = TestDir::in_memory();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    store.start().unwrap();
    for number in 0..3 {
        let added = keyspace.add(&store, slot(number * 1_024), 1).unwrap();
        store.wait_durable_blocking(added.generation).unwrap();
    }
    let (crashed, old_id) = (folder.copy(), store.id());
    (0..3).for_each(|range| fs::write(crashed.path().join(format!("range-0{range}/log.1")), "").unwrap());
    let mut journal = fs::read(crashed.path().join("journal")).unwrap();
    journal[3 * 4_096 + 20] ^= 1;
    fs::write(crashed.path().join("journal"), journal).unwrap();
    assert!(matches!(repair(crashed.path(), RepairMode::Lossless), Err(Error::Damaged { .. })));
    assert!(repair(crashed.path(), CUT).unwrap().notes[0].contains("may be lost"));
    let (store, keyspace, _) = open(&on_demand_config(&crashed)).unwrap();
    assert_eq!(Vec::from_iter(keyspace.state().into_keys()), [slot(0), slot(2_048)]);
    assert_ne!(store.id(), old_id);
}
