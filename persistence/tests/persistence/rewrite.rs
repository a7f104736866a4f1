//! Rewrites a range while other threads write to it.

use std::sync::atomic::{AtomicBool, Ordering};

use persistence::{Error, RewritePolicy};
use rustidocs_runtime::time::Instant;

use crate::model::{block_on, on_demand_config, open, slot};
use crate::test_dir::TestDir;

#[test]
fn rewrite_allows_concurrent_writes_and_survives_any_crash() {
    let folder = TestDir::new();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    store.start().unwrap();
    // The first rewrite must also free something, even if the threads begin late.
    let first = keyspace.add(&store, slot(0), 0).unwrap().generation;
    block_on(store.wait_written(first)).unwrap();
    let (stop, mut crashes) = (AtomicBool::new(false), Vec::new());
    std::thread::scope(|scope| {
        for thread in 0..3u64 {
            let (keyspace, store, stop) = (&keyspace, &store, &stop);
            scope.spawn(move || {
                let mut number = 0;
                while !stop.load(Ordering::Relaxed) {
                    keyspace.add(store, slot((number * 7 % 100) as u16), thread << 32 | number).unwrap();
                    number += 1;
                    if number.is_multiple_of(16) {
                        let written = keyspace.add(store, slot(99), thread).unwrap().generation;
                        block_on(store.wait_written(written)).unwrap();
                    }
                }
            });
        }
        for round in 0..10 {
            let mut dumped = 0;
            let report = store
                .rewrite(0, |slot, dump| {
                    keyspace.dump(slot, dump);
                    dumped += 1;
                    if dumped == 40 + round {
                        crashes.push(folder.copy());
                    }
                })
                .unwrap();
            assert_eq!(dumped, 1_024);
            assert!(report.freed_bytes > 0);
            crashes.push(folder.copy());
        }
        stop.store(true, Ordering::Relaxed);
    });
    store.close().unwrap();
    drop(store);
    let (_store, recovered, _) = open(&on_demand_config(&folder)).unwrap();
    assert_eq!(recovered.state(), keyspace.state());
    let all = keyspace.state();
    for crash in crashes {
        // The copy is not an atomic snapshot of all files, but it is atomic for each range's log, and only
        // range 0 was written.
        let (_store, recovered, _) = open(&on_demand_config(&crash)).unwrap();
        for (slot, list) in recovered.state() {
            assert!(all[&slot].starts_with(&list), "slot {slot} contains data that was never written");
        }
    }
}

#[test]
fn range_rewrites_are_exclusive_and_safe_to_abort() {
    let folder = TestDir::new();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    store.start().unwrap();
    for number in 0..100 {
        keyspace.add(&store, slot(number), u64::from(number)).unwrap();
    }
    for _ in 0..3 {
        let mut rewrite = store.begin_rewrite(0).unwrap();
        assert!(matches!(store.begin_rewrite(0), Err(Error::RewriteRunning { range: 0 })));
        for _ in 0..20 {
            rewrite.step(&mut |slot, dump| keyspace.dump(slot, dump)).unwrap();
        }
        drop(rewrite);
        keyspace.add(&store, slot(3), 1).unwrap();
    }
    assert!(matches!(store.begin_rewrite(16), Err(Error::NoSuchRange { range: 16 })));
    assert!(matches!(store.rewrite(0, |_, _| ()), Err(Error::SlotNotDumped { slot: 0 })));
    store.close().unwrap();
    drop(store);
    let (_store, recovered, _) = open(&on_demand_config(&folder)).unwrap();
    assert_eq!(recovered.state(), keyspace.state());
}

#[test]
fn rewrite_is_triggered_when_log_outgrows_base_file() {
    let folder = TestDir::new();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    store.start().unwrap();
    let now = Instant::now();
    assert_eq!(store.rewrite_due(now), None);
    // Each appended number takes 14 bytes in the log and 8 bytes in the base file.
    let add = |slot, numbers: std::ops::Range<u64>| {
        let last = numbers.map(|number| keyspace.add(&store, slot, number).unwrap().generation).last();
        store.wait_durable_blocking(last.unwrap()).unwrap();
    };
    store.set_rewrite_policy(RewritePolicy { percentage: 100, min_bytes: 400_000 });
    add(slot(2_048), 0..10_000);
    assert_eq!(store.rewrite_due(now), None, "140 KB");
    add(slot(2_049), 0..20_000);
    assert_eq!(store.rewrite_due(now), Some(2));
    store.rewrite(2, |slot, dump| keyspace.dump(slot, dump)).unwrap();
    assert_eq!(store.rewrite_due(now), None);
    let status = store.status().ranges[2];
    assert!(status.base_bytes > 240_000 && status.log_bytes == 0 && !status.rewriting, "{status:?}");
    // The store is large enough, but this range has less than a sixteenth of its size.
    store.set_rewrite_policy(RewritePolicy { percentage: 100, min_bytes: 200_000 });
    add(slot(5_120), 0..500);
    assert_eq!(store.rewrite_due(now), None, "7 KB");
    add(slot(5_120), 500..1_000);
    assert_eq!(store.rewrite_due(now), Some(5));
}
