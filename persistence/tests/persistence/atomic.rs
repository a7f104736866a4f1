//! Tests that multi-slot writes are atomic across a crash, and that a replica never has to buffer much data.

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::path::PathBuf;

use persistence::{Backlog, RequiredOffsets, Rewrite, RewriteStep, Store};
use proptest::prelude::*;
use rustidocs_runtime::rng::Rng;
use shared::limits::{RANGES, RECORD_BYTES_TARGET};

use crate::model::{Keyspace, block_on, on_demand_config, open, slot};
use crate::test_dir::TestDir;

/// Two slots in range 0, and one slot in each of ranges 1, 5 and 15.
const SLOTS: [u16; 5] = [0, 1, 1_024, 5_120, 16_383];

#[derive(Debug, Clone)]
enum Step {
    /// A single write that modifies each of these slots.
    Write(Vec<u16>),
    Written,
    Durable,
    /// Starts rewriting this slot's range, or finishes the running rewrite.
    Rewrite(u16),
}

fn step() -> impl Strategy<Value = Step> {
    let slot = || prop::sample::select(SLOTS.to_vec());
    prop_oneof![
        8 => prop::collection::vec(slot(), 1..4).prop_map(Step::Write),
        6 => Just(Step::Written),
        1 => Just(Step::Durable),
        1 => slot().prop_map(Step::Rewrite),
    ]
}

fn start_store(folder: &TestDir) -> (Store, Keyspace) {
    let (store, keyspace, _) = open(&on_demand_config(folder)).unwrap();
    store.start().unwrap();
    (store, keyspace)
}

fn wait_written(store: &Store) {
    store.wait_written_blocking(store.generation()).unwrap();
}

/// Returns the relative path and length of each range's active incremental file.
fn last_logs(folder: &TestDir) -> BTreeMap<PathBuf, u64> {
    let last = |range| {
        let range = PathBuf::from(format!("range-{range:02}"));
        let names = fs::read_dir(folder.path().join(&range)).unwrap().map(|entry| entry.unwrap().file_name());
        let numbers = names.filter_map(|name| name.to_str()?.strip_prefix("log.")?.parse::<u64>().ok());
        let log = range.join(format!("log.{}", numbers.max().unwrap()));
        let length = fs::metadata(folder.path().join(&log)).unwrap().len();
        (log, length)
    };
    (0..RANGES).map(last).collect()
}

fn truncate(folder: &TestDir, log: impl AsRef<std::path::Path>, length: u64) {
    OpenOptions::new().write(true).open(folder.path().join(log)).unwrap().set_len(length).unwrap();
}

fn finish(store: &Store, keyspace: &Keyspace, mut rewrite: Rewrite) {
    loop {
        match rewrite.step(&mut |slot, dump| keyspace.dump(slot, dump)).unwrap() {
            RewriteStep::Working => {}
            RewriteStep::Waiting => store.wait_durable_blocking(store.generation()).unwrap(),
            RewriteStep::Done(_) => return,
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(60))]
    #[test]
    fn power_failure_preserves_atomicity_and_durable_writes(
        steps in prop::collection::vec(step(), 1..40), seed: u64,
    ) {
        let folder = TestDir::in_memory();
        let (store, keyspace) = start_store(&folder);
        // The number of mutations in each write, and the minimum length of each log after a crash.
        let (mut writes, mut durable, mut floors, mut rewrite) = (Vec::new(), 0, BTreeMap::new(), None);
        for step in steps {
            let mut is_durable = matches!(step, Step::Durable);
            match step {
                Step::Write(slots) => {
                    let number = writes.len() as u64;
                    match slots[..] {
                        [one] => drop(keyspace.add(&store, slot(one), number).unwrap()),
                        _ => keyspace.add_to_all(&store, &slots, number),
                    }
                    writes.push(slots.len());
                }
                Step::Written | Step::Durable => wait_written(&store),
                Step::Rewrite(at) => match rewrite.take() {
                    None => rewrite = Some(store.begin_rewrite(slot(at).range()).unwrap()),
                    Some(rewrite) => {
                        finish(&store, &keyspace, rewrite);
                        is_durable = true;
                    }
                },
            }
            if is_durable {
                block_on(store.wait_durable(store.generation())).unwrap();
                (durable, floors) = (writes.len(), last_logs(&folder));
            }
        }
        wait_written(&store);
        let (crashed, mut rng) = (folder.copy(), Rng::from_seed(seed));
        for (log, length) in last_logs(&crashed) {
            let floor = floors.get(&log).copied().unwrap_or(0);
            if rng.below(2) == 0 {
                truncate(&crashed, log, floor + rng.below(length - floor + 1));
            }
        }
        let (recovered, keyspace) = start_store(&crashed);
        let found: Vec<u64> = keyspace.state().into_values().flatten().collect();
        for (number, effects) in writes.into_iter().enumerate() {
            let kept = found.iter().filter(|found| **found == number as u64).count();
            prop_assert!(kept == effects || kept == 0 && number >= durable, "write {number}: {kept} of {effects}");
        }
        // Truncated data must not reappear when the logs grow past it.
        (1_000..1_050).for_each(|number| keyspace.add_to_all(&recovered, &SLOTS, number));
        wait_written(&recovered);
        prop_assert_eq!(open(&on_demand_config(&crashed.copy())).unwrap().1.state(), keyspace.state());
    }
}

#[test]
fn write_spanning_two_records_is_atomic() {
    let folder = TestDir::in_memory();
    let (store, _) = start_store(&folder);
    let long = vec![0; RECORD_BYTES_TARGET];
    store.append_atomic([(slot(0), &long[..]), (slot(1), &long[..8])]).unwrap();
    wait_written(&store);
    assert_eq!(open(&on_demand_config(&folder.copy())).unwrap().1.state().len(), 2);
    let crashed = folder.copy();
    truncate(&crashed, "range-00/log.1", store.end_offsets()[0]);
    let (_store, keyspace, report) = open(&on_demand_config(&crashed)).unwrap();
    assert_eq!((keyspace.state().len(), report.truncated_tails().count()), (0, 1));
}

#[test]
fn partial_write_is_preserved_if_replica_sync_is_incomplete() {
    let (from, to) = (TestDir::in_memory(), TestDir::in_memory());
    let ((primary, keyspace), (copy, _)) = (start_store(&from), start_store(&to));
    let mut follower = primary.follow();
    keyspace.add_to_all(&primary, &[0, 1_024], 7);
    wait_written(&primary);
    let half = &follower.take().unwrap().runs[0];
    let _log_only = copy.append_records(&[(half.range, &half.bytes)]).unwrap();
    wait_written(&copy);
    let after_a_crash = || {
        let (store, keyspace, _) = open(&on_demand_config(&to.copy())).unwrap();
        (store.is_incomplete(), keyspace.state().len())
    };
    assert_eq!(after_a_crash(), (false, 0));
    copy.mark_incomplete().unwrap();
    assert_eq!(after_a_crash(), (true, 1));
    copy.mark_complete().unwrap();
    assert_eq!(after_a_crash(), (false, 1));
}

#[test]
fn records_of_a_multi_slot_write_stay_close_together_in_the_backlog() {
    let folder = TestDir::in_memory();
    let (store, keyspace) = start_store(&folder);
    let mut rng = Rng::from_seed(34);
    for number in 0..600 {
        let slots: Vec<u16> = (0..=rng.below(3)).map(|_| SLOTS[rng.below(5) as usize]).collect();
        match slots[..] {
            [one] => drop(keyspace.add(&store, slot(one), number).unwrap()),
            _ => keyspace.add_to_all(&store, &slots, number),
        }
        wait_written(&store);
    }
    let mut backlog = Backlog::default();
    for (range, end) in store.end_offsets().into_iter().enumerate().filter(|(_, end)| *end > 0) {
        backlog.add(range, 0, store.read_log(range, 0, end).unwrap().unwrap()).unwrap();
    }
    let (mut ends, mut required, mut records, mut held) =
        ([0; RANGES], RequiredOffsets::default(), Vec::new(), 0);
    while let Some(range) = backlog.read(&mut records, 100_000).unwrap() {
        required.add(&records);
        ends[range] += records.len() as u64;
        held = if (0..RANGES).all(|range| required.is_met(range, ends[range])) {
            0
        } else {
            held + records.len()
        };
        assert!(held < 200, "{held} bytes are waiting for other records");
    }
    assert_eq!((ends, held), (store.end_offsets(), 0));
}
