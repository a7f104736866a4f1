//! Damages a store with a base, several increments and a growing log. Every byte of every file is flipped,
//! and every file is cut at every byte.

use std::fs;
use std::path::{Path, PathBuf};

use persistence::{Config, Error, Remedy, Store, check, repair};

use crate::folder::Folder;
use crate::model::{Keyspace, State, open, quiet, slot};

/// Number of damaged stores by their outcome.
#[derive(Debug, Default, PartialEq, Eq)]
struct Tally {
    refused: usize,
    /// Recovered without the end of the log.
    shorter: usize,
    /// Recovered completely.
    whole: usize,
}

/// Makes a store whose range 0 has a base, the log behind it, and an empty increment of a rewrite that went
/// no further. All other ranges are empty.
fn make() -> (Folder, Vec<State>) {
    let folder = Folder::fast();
    let (store, keyspace, _) = open(&quiet(&folder)).unwrap();
    store.start().unwrap();
    // The states that a shorter log may have: each written group is one record.
    let mut states = vec![State::new()];
    let mut write = |store: &Store, keyspace: &Keyspace, numbers: std::ops::Range<u64>| {
        for group in numbers.collect::<Vec<_>>().chunks(3) {
            let adds =
                group.iter().map(|number| keyspace.add(store, slot((number % 4) as u16), *number).unwrap());
            let last = adds.last().unwrap().generation;
            store.wait_durable_blocking(last).unwrap();
            states.push(keyspace.state());
        }
    };
    write(&store, &keyspace, 0..30);
    store.rewrite(0, |slot, dump| keyspace.dump(slot, dump)).unwrap();
    write(&store, &keyspace, 30..60);
    // This rewrite begins, switches to a new increment, and is given up. From now on there are two
    // increments.
    let mut abandoned = store.begin_rewrite(0).unwrap();
    write(&store, &keyspace, 60..75);
    let _ = abandoned.step(&mut |slot, dump| keyspace.dump(slot, dump)).unwrap();
    drop(abandoned);
    // The copy is like the files after a crash: the manifest does not say how far the log reaches. Without
    // the journal, nothing repairs the logs.
    let crashed = folder.copy();
    fs::remove_file(crashed.path().join("journal")).unwrap();
    (crashed, states)
}

fn files(folder: &Folder) -> Vec<PathBuf> {
    let range = folder.path().join("range-00");
    let mut files: Vec<_> = fs::read_dir(range).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.push(folder.path().join("format"));
    files.sort();
    files
}

/// Opens the store after replacing the bytes of one file. `files` holds the original bytes of all files.
fn try_damaged(
    folder: &Folder,
    states: &[State],
    files: &[(PathBuf, Vec<u8>)],
    (path, bytes): (&Path, &[u8]),
    tally: &mut Tally,
) {
    // Restores all files first: the last opening may have cut a log, or recorded its end in the manifest.
    files.iter().for_each(|(path, whole)| fs::write(path, whole).unwrap());
    fs::write(path, bytes).unwrap();
    match open(&quiet(folder)) {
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
                assert!(report.torn().all(|torn| torn.file == path));
                tally.shorter += 1;
            }
        }
    }
}

#[test]
fn every_byte_flipped_and_every_cut_is_refused_or_costs_the_end_of_the_log_only() {
    let (folder, states) = make();
    let files = files(&folder);
    let names: Vec<_> = files.iter().map(|path| path.file_name().unwrap().to_str().unwrap()).collect();
    assert_eq!(names, ["format", "base.2", "log.2", "log.3", "manifest"]);
    let files: Vec<_> = files.iter().map(|path| (path.clone(), fs::read(path).unwrap())).collect();
    for (path, whole) in &files {
        let (mut flips, mut cuts) = (Tally::default(), Tally::default());
        // Most of a base is the table of cuts, and one byte of it is like another.
        let step = if path.ends_with("base.2") { 7 } else { 1 };
        for at in (0..whole.len()).step_by(step) {
            let mut bytes = whole.clone();
            bytes[at] ^= 1 << (at % 8);
            try_damaged(&folder, &states, &files, (path, &bytes), &mut flips);
            try_damaged(&folder, &states, &files, (path, &whole[..at]), &mut cuts);
        }
        let tried = whole.len().div_ceil(step);
        let all_refused = Tally { refused: tried, ..Tally::default() };
        match path.file_name().unwrap().to_str().unwrap() {
            // If the growing log is cut anywhere, it is a shorter log. But no crash flips a bit.
            "log.3" => {
                assert_eq!(cuts, Tally { shorter: tried, ..Tally::default() });
                assert_eq!(flips, all_refused);
            }
            _ => assert_eq!((&flips, &cuts), (&all_refused, &all_refused), "{}", path.display()),
        }
    }
}

#[test]
fn a_tail_is_not_torn_if_a_later_increment_holds_anything() {
    let (folder, _) = make();
    let [before, growing] = ["log.2", "log.3"].map(|name| folder.path().join("range-00").join(name));
    let whole = fs::read(&before).unwrap();
    fs::write(&before, &whole[..whole.len() - 1]).unwrap();
    // This byte is no readable record. But it shows that the log before it was durable when it was written.
    fs::write(&growing, b"R").unwrap();
    let Err(Error::Damaged { file, offset, what }) = open(&quiet(&folder)).map(drop) else { panic!("taken") };
    assert_eq!((file, what.ends_with("a later increment holds something")), (before, true));
    assert!(offset > 32 && offset < whole.len() as u64);
}

/// Returns copies of a store, each with one flipped bit in one file, and the name of that file.
fn flipped(folder: &Folder) -> impl Iterator<Item = (Folder, String)> {
    let mut paths = files(folder);
    paths.extend(["id", "history", "journal"].map(|name| folder.path().join(name)));
    paths.into_iter().filter_map(|path| Some((fs::read(&path).ok()?, path))).flat_map(move |(whole, path)| {
        // Behind its records, a journal has only zeros.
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
fn a_flipped_bit_in_any_file_is_found_spares_the_other_ranges_and_is_repaired() {
    let (folder, states) = make();
    let (store, keyspace, _) = open(&quiet(&folder)).unwrap();
    let whole = keyspace.state();
    store.set_history(store.history().continued(store.ends())).unwrap();
    keyspace.add(&store, slot(5_000), 7).unwrap();
    store.close().unwrap();
    drop(store);
    assert!(check(folder.path()).unwrap().is_empty());
    for (copy, what) in flipped(&folder) {
        let in_range = what.starts_with("range");
        let found = check(copy.path()).unwrap();
        assert_eq!(Vec::from_iter(found.iter().map(|it| it.range)), [in_range.then_some(0)], "{what}");
        let left = repair(copy.path(), Remedy::Lossless).unwrap().left;
        let skipped = left.iter().filter_map(|damage| damage.range).collect();
        let (store, keyspace, _) = open(&Config { skipped, ..quiet(&copy) }).unwrap();
        assert_eq!(keyspace.state().len(), if in_range { 1 } else { 5 }, "{what}");
        keyspace.add(&store, slot(5_000), 8).unwrap();
        store.close().unwrap();
        drop(store);

        let repaired = repair(copy.path(), Remedy::Cut).unwrap();
        let (store, keyspace, _) = open(&quiet(&copy)).unwrap();
        let mut state = keyspace.state();
        assert_eq!(state.remove(&slot(5_000)), Some(vec![7, 8]), "{what}");
        let tells_loss = repaired.notes.iter().any(|note| note.contains("Lost: "));
        assert_eq!(tells_loss, state != whole, "{what}: {repaired:?}");
        assert!(state == whole || states.contains(&state) || what.contains("base"), "{what}: {state:?}");
        assert!(!tells_loss || !(what.contains("manifest") || what.ends_with("@3")), "{what}");
        assert_eq!(files(&copy).iter().any(|path| path.to_string_lossy().contains(".damaged-")), in_range);
        // What is written from now on comes back.
        keyspace.add(&store, slot(0), 99).unwrap();
        store.close().unwrap();
        drop(store);
        assert_eq!(open(&quiet(&copy)).unwrap().1.state(), keyspace.state(), "{what}");
    }
}

#[test]
fn a_damaged_journal_needs_a_decision_and_then_gives_what_it_has() {
    let folder = Folder::fast();
    let (store, keyspace, _) = open(&quiet(&folder)).unwrap();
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
    assert!(matches!(repair(crashed.path(), Remedy::Lossless), Err(Error::Damaged { .. })));
    assert!(repair(crashed.path(), Remedy::Cut).unwrap().notes[0].contains("may be lost"));
    let (store, keyspace, _) = open(&quiet(&crashed)).unwrap();
    assert_eq!(Vec::from_iter(keyspace.state().into_keys()), [slot(0), slot(2_048)]);
    assert_ne!(store.id(), old_id);
}
