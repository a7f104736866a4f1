//! Replicates a store's log in three ways: by following it, by reading it from files, and by receiving a
//! range with its entries.

use persistence::{Error, LogFollower, Replay, Store};
use proptest::prelude::*;
use shared::limits::{FOLLOWED_BYTES_MAX, RANGES};
use shared::slot::Slot;

use crate::model::{Keyspace, block_on, on_demand_config, open, slot};
use crate::test_dir::TestDir;

struct StorePeer {
    folder: TestDir,
    store: Store,
    keyspace: Keyspace,
}

impl StorePeer {
    fn new() -> StorePeer {
        let folder = TestDir::in_memory();
        let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
        store.start().unwrap();
        StorePeer { folder, store, keyspace }
    }

    fn wait_written(&self) {
        block_on(self.store.wait_written(self.store.generation())).unwrap();
    }

    fn apply_records(&self, range: usize, records: &[u8]) -> Result<(), Error> {
        let effect = |slot: Slot, _: u64, bytes: &[u8]| self.keyspace.effect(slot, bytes);
        let unapplied = self.store.append_records(&[(range, records)])?;
        self.store.apply(unapplied, effect).map(drop)
    }

    /// Applies all records that the follower has received so far.
    fn catch_up(&self, from: &StorePeer, follower: &mut LogFollower) {
        from.wait_written();
        for run in follower.take().unwrap().runs {
            self.apply_records(run.range, &run.bytes).unwrap();
        }
    }

    /// Copies the log from the peer's files. Returns false if they do not go back far enough.
    fn read_from(&self, from: &StorePeer) -> bool {
        let (mine, theirs) = (self.store.end_offsets(), from.store.written_end_offsets());
        (0..RANGES).all(|range| {
            if mine[range] == theirs[range] {
                return true;
            }
            let Some(mut piece) = from.store.read_log(range, mine[range], theirs[range]).unwrap() else {
                return false;
            };
            let mut records = Vec::new();
            while piece.read(&mut records, 100).unwrap() {
                self.apply_records(range, &records).unwrap();
                records.clear();
            }
            true
        })
    }
}

#[derive(Debug, Clone)]
enum Step {
    /// Appends this many mutations, writing the log after every third one.
    Append(u16, u8),
    Follow,
    /// Appends mutations while the replica is offline. The replica then catches up from the log files.
    Offline(u16, u8),
    /// Kills and reopens the replica.
    Crash,
}

fn step() -> impl Strategy<Value = Step> {
    let slot = prop::sample::select(vec![0u16, 500, 1_023, 5_120]);
    prop_oneof![
        4 => (slot.clone(), 1..20u8).prop_map(|(slot, times)| Step::Append(slot, times)),
        3 => Just(Step::Follow),
        2 => (slot, 1..20u8).prop_map(|(slot, times)| Step::Offline(slot, times)),
        1 => Just(Step::Crash),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]
    #[test]
    fn replica_has_the_same_log_at_the_same_offsets(steps in prop::collection::vec(step(), 1..30)) {
        let (from, mut to) = (StorePeer::new(), StorePeer::new());
        let (mut follower, mut number) = (from.store.follow(), 0);
        let mut append = |at: u16, times: u8| {
            for count in 0..times {
                number += 1;
                from.keyspace.add(&from.store, slot(at), number).unwrap();
                if count % 3 == 0 {
                    from.wait_written();
                }
            }
        };
        for step in steps {
            match step {
                Step::Append(slot, times) => append(slot, times),
                Step::Follow => to.catch_up(&from, &mut follower),
                Step::Offline(slot, times) => {
                    to.catch_up(&from, &mut follower);
                    drop(std::mem::replace(&mut follower, from.store.follow()));
                    append(slot, times);
                    from.wait_written();
                    follower = from.store.follow();
                    prop_assert!(to.read_from(&from));
                }
                Step::Crash => {
                    block_on(to.store.wait_written(to.store.generation())).unwrap();
                    let folder = to.folder.copy();
                    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
                    store.start().unwrap();
                    prop_assert_eq!(store.end_offsets(), to.store.end_offsets());
                    to = StorePeer { folder, store, keyspace };
                }
            }
        }
        to.catch_up(&from, &mut follower);
        prop_assert_eq!(to.keyspace.state(), from.keyspace.state());
        prop_assert_eq!(to.store.end_offsets(), from.store.end_offsets());
        // The replica's own later appends start a new record, which can be read back too.
        to.keyspace.add(&to.store, slot(0), 0).unwrap();
        to.wait_written();
        let third = StorePeer::new();
        prop_assert!(third.read_from(&to));
        prop_assert_eq!(third.keyspace.state(), to.keyspace.state());
    }
}

#[test]
fn partially_received_range_is_empty_after_a_crash() {
    let (from, to) = (StorePeer::new(), StorePeer::new());
    for number in 0..2_000 {
        from.keyspace.add(&from.store, slot(number % 1_024), u64::from(number)).unwrap();
        to.keyspace.add(&to.store, slot(number % 7), u64::from(number)).unwrap();
    }
    to.keyspace.add(&to.store, slot(2_000), 7).unwrap();
    from.wait_written();
    block_on(to.store.wait_durable(to.store.generation())).unwrap();
    let mut follower = from.store.follow();
    let start = follower.start_offsets()[0];
    let mut receive = to.store.receive(0, start).unwrap();
    assert!(matches!(to.store.begin_rewrite(0), Err(Error::RewriteRunning { range: 0 })));
    let mut crashes = Vec::new();
    for (number, at) in Slot::in_range(0).enumerate() {
        // This mirrors how the sender dumps a slot: it reads the list and the log offset under one lock while
        // writes continue.
        let cut = from.store.cutoff_offset(at);
        let list = from.keyspace.state().remove(&at).unwrap_or_default();
        let mut entries = receive.begin_slot(at, cut);
        entries.push(|bytes| list.iter().for_each(|number| bytes.extend_from_slice(&number.to_le_bytes())));
        receive.end_slot(at).unwrap();
        from.keyspace.add(&from.store, slot((number as u16 * 7) % 1_024), 100_000 + number as u64).unwrap();
        if number % 200 == 0 {
            append_without_applying(&from, &to, &mut follower);
            crashes.push(to.folder.copy());
        }
    }
    assert!(!receive.is_caught_up(), "the log should not have caught up yet");
    append_without_applying(&from, &to, &mut follower);
    assert!(receive.is_caught_up());
    crashes.push(to.folder.copy());
    receive.finish().unwrap();
    for crash in crashes {
        let (store, keyspace, _) = open(&on_demand_config(&crash)).unwrap();
        assert_eq!(
            (keyspace.state().len(), store.end_offsets()[0]),
            (1, 0),
            "only the other range should contain data"
        );
        store.start().unwrap();
        store.reset_range(0).unwrap();
        keyspace.add(&store, slot(3), 1).unwrap();
        store.close().unwrap();
        drop(store);
        let (_store, keyspace, _) = open(&on_demand_config(&crash)).unwrap();
        assert_eq!(keyspace.state().len(), 2, "writes to the emptied range should persist");
    }
    to.store.close().unwrap();
    let whole = to.folder.copy();
    let (store, keyspace, _) = open(&on_demand_config(&whole)).unwrap();
    let mut expected = from.keyspace.state();
    expected.insert(slot(2_000), vec![7]);
    assert_eq!(keyspace.state(), expected);
    assert_eq!(store.end_offsets()[0], from.store.end_offsets()[0]);
}

/// Appends the records that the peer has written for range 0 to the log, without applying them.
fn append_without_applying(from: &StorePeer, to: &StorePeer, follower: &mut LogFollower) {
    from.wait_written();
    for run in follower.take().unwrap().runs {
        let _log_only = to.store.append_records(&[(run.range, &run.bytes)]).unwrap();
    }
    to.wait_written();
}

#[test]
fn aborted_transfer_leaves_range_empty_and_can_be_retried() {
    let to = StorePeer::new();
    to.keyspace.add(&to.store, slot(1), 1).unwrap();
    to.wait_written();
    for start in [500, 0, 70] {
        drop(to.store.receive(0, start).unwrap());
        assert_eq!(to.store.end_offsets()[0], start);
        assert!(to.store.is_receiving(0) && !to.store.is_receiving(1));
        let rewriting = to.store.begin_rewrite(0).map(drop);
        assert!(
            matches!(rewriting, Err(Error::RewriteRunning { range: 0 })),
            "a partial range should not be treated as complete"
        );
    }
    let (store, keyspace, _) = open(&on_demand_config(&to.folder.copy())).unwrap();
    assert_eq!((keyspace.state().len(), store.end_offsets()[0]), (0, 0));
    assert!(
        store.is_receiving(0) && !store.is_receiving(1),
        "the range should not be mistaken for an empty range"
    );
    // The range can also be reset to empty. Later writes then persist.
    to.store.reset_range(0).unwrap();
    assert!(!to.store.is_receiving(0));
    let number = to.store.append(slot(1), |bytes| bytes.extend_from_slice(&7u64.to_le_bytes())).unwrap();
    block_on(to.store.wait_written(number.generation)).unwrap();
    let (_store, keyspace, _) = open(&on_demand_config(&to.folder.copy())).unwrap();
    assert_eq!(keyspace.state().into_iter().collect::<Vec<_>>(), [(slot(1), vec![7])]);
}

#[test]
fn mismatched_records_are_rejected_without_side_effects() {
    let (from, to) = (StorePeer::new(), StorePeer::new());
    let mut follower = from.store.follow();
    for number in 0..3 {
        from.keyspace.add(&from.store, slot(5), number).unwrap();
        from.wait_written();
    }
    let runs = follower.take().unwrap().runs;
    let refused = |range: usize, records: &[u8]| {
        let result = to.apply_records(range, records);
        assert!(matches!(result, Err(Error::Unfit { .. })), "{result:?}");
        assert_eq!(to.store.end_offsets(), [0; RANGES]);
    };
    refused(0, &runs[1].bytes);
    refused(1, &runs[0].bytes);
    for end in 1..runs[0].bytes.len() {
        refused(0, &runs[0].bytes[..end]);
    }
    for bit in 0..runs[0].bytes.len() * 8 {
        let mut flipped = runs[0].bytes.to_vec();
        flipped[bit / 8] ^= 1 << (bit % 8);
        refused(0, &flipped);
    }
    to.apply_records(0, &runs[0].bytes).unwrap();
}

#[test]
fn stalled_follower_is_dropped_and_freed() {
    let from = StorePeer::new();
    let (mut slow, mut quick) = (from.store.follow(), from.store.follow());
    let long = vec![7; 1024 * 1024];
    for _ in 0..=FOLLOWED_BYTES_MAX / long.len() {
        from.store.append(slot(0), |bytes| bytes.extend_from_slice(&long)).unwrap();
        from.wait_written();
        assert_eq!(quick.take().unwrap().runs.len(), 1);
    }
    assert!(matches!(slow.take(), Err(Error::Behind)));
    assert!(quick.take().unwrap().runs.is_empty());
}
