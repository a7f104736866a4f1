//! Tests a full or failing disk. The store must stop acknowledging writes, never retry, and preserve all data
//! that was already saved.

use std::path::Path;

use persistence::{Error, Store};

use crate::child::{APPEND_DURABLY, Child, FILL_THE_DISK, OPEN_ON_FULL_DISK, REWRITE_ON_FULL_DISK};
use crate::model::{Keyspace, block_on, on_demand_config, open, slot};
use crate::test_dir::TestDir;

/// Creates a store in which the log for range 0 is written to a device file.
fn store_on_device(device: &str, folder: &TestDir) -> (Store, Keyspace) {
    let (store, ..) = open(&on_demand_config(folder)).unwrap();
    store.close().unwrap();
    drop(store);
    let log = folder.path().join("range-00/log.1");
    std::fs::remove_file(&log).unwrap();
    std::os::unix::fs::symlink(Path::new(device), &log).unwrap();
    let (store, keyspace, _) = open(&on_demand_config(folder)).unwrap();
    (store, keyspace)
}

#[test]
fn full_disk_poisons_the_store_for_all_callers() {
    let folder = TestDir::new();
    let (store, keyspace) = store_on_device("/dev/full", &folder);
    store.start().unwrap();
    let good = keyspace.add(&store, slot(5_000), 1).unwrap().generation;
    store.wait_durable_blocking(good).unwrap();
    let bad = keyspace.add(&store, slot(0), 2).unwrap().generation;
    let error = block_on(store.wait_written(bad)).unwrap_err();
    let text = error.to_string();
    assert!(matches!(error, Error::Poisoned { .. }));
    assert!(text.contains("log.1: cannot write: No space left on device"), "{text}");
    for error in [
        block_on(store.wait_durable(bad)).unwrap_err(),
        store.wait_durable_blocking(bad).unwrap_err(),
        store.append(slot(5_000), |bytes| bytes.push(1)).map(drop).unwrap_err(),
        store.begin_rewrite(3).map(drop).unwrap_err(),
        store.check().unwrap_err(),
        store.close().unwrap_err(),
    ] {
        assert_eq!(error.to_string(), text);
    }
    assert!(store.status().poisoned.is_some());
    // Previously acknowledged writes remain acknowledged.
    block_on(store.wait_durable(good)).unwrap();
}

#[test]
fn failed_fsync_is_not_retried() {
    let folder = TestDir::new();
    let (store, keyspace) = store_on_device("/dev/null", &folder);
    let (mut writer, mut syncer) = store.drivers().unwrap();
    let bad = keyspace.add(&store, slot(0), 1).unwrap().generation;
    writer.step().unwrap();
    block_on(store.wait_written(bad)).unwrap();
    store.set_fsync(persistence::Fsync::EverySecond);
    let error = syncer.step(rustidocs_runtime::time::Instant::now()).unwrap_err();
    assert!(error.to_string().contains("log.1: cannot fsync"), "{error}");
    let again = syncer.step(rustidocs_runtime::time::Instant::now()).unwrap_err();
    assert!(matches!(again, Error::Poisoned { .. }));
    assert!(matches!(writer.step().unwrap_err(), Error::Poisoned { .. }));
    assert!(store.durable() < bad);
    assert!(matches!(block_on(store.wait_durable(bad)), Err(Error::Poisoned { .. })));
}

#[test]
fn log_file_is_synced_before_writing_to_the_next_file() {
    let folder = TestDir::new();
    let (store, keyspace) = store_on_device("/dev/null", &folder);
    let (mut writer, _syncer) = store.drivers().unwrap();
    keyspace.add(&store, slot(0), 1).unwrap();
    writer.step().unwrap();
    let _rewrite = store.begin_rewrite(0).unwrap();
    keyspace.add(&store, slot(0), 2).unwrap();
    let error = writer.step().unwrap_err();
    assert!(error.to_string().contains("log.1: cannot fsync"), "{error}");
    assert_eq!(std::fs::metadata(folder.path().join("range-00/log.2")).unwrap().len(), 0);
}

#[test]
fn restart_discards_partial_write_and_keeps_acknowledged_data() {
    let folder = TestDir::new();
    let mut child = Child::start(FILL_THE_DISK, &folder);
    let (lines, refusal) = read_until_rejected(&mut child);
    let acknowledged = lines.last().unwrap().parse::<u64>().unwrap();
    assert!(acknowledged > 100, "{acknowledged}");
    assert!(refusal.contains("log.1: cannot write: File too large"), "{refusal}");
    drop(child);
    let log = std::fs::metadata(folder.path().join("range-00/log.1")).unwrap();
    assert_eq!(log.len(), 64 * 1024, "the last write should be partially on disk");
    let (_store, recovered, report) = open(&on_demand_config(&folder)).unwrap();
    let expected: Vec<u64> = (1..=acknowledged).collect();
    assert_eq!(recovered.state().into_values().collect::<Vec<_>>(), [expected]);
    assert_eq!(report.truncated_tails().count(), 1);
}

/// Reads until a line starts with `refused`. Returns the preceding lines along with that line.
fn read_until_rejected(child: &mut Child) -> (Vec<String>, String) {
    let mut lines = Vec::new();
    loop {
        let line = child.read_line();
        if line.is_empty() || line.starts_with("refused") {
            return (lines, line);
        }
        lines.push(line);
    }
}

#[test]
fn rewrite_on_full_disk_leaves_store_unchanged() {
    let folder = TestDir::new();
    let mut child = Child::start(REWRITE_ON_FULL_DISK, &folder);
    let error = child.read_line();
    assert!(error.contains("base.2: cannot write: File too large"), "{error}");
    assert_eq!(child.read_line(), "durable");
    drop(child);
    assert!(!folder.path().join("range-00/base.2").exists());
    let (_store, recovered, _) = open(&on_demand_config(&folder)).unwrap();
    assert_eq!(recovered.state()[&slot(0)], [1, 2]);
}

#[test]
fn store_is_readable_on_a_full_disk() {
    let folder = TestDir::new();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    let (mut writer, syncer) = store.drivers().unwrap();
    for number in 0..3 {
        keyspace.add(&store, slot(0), number).unwrap();
        writer.step().unwrap();
    }
    drop((store, writer, syncer));
    // Recovery must truncate a torn tail and record the log's end. Only the former works on a full disk.
    let log = folder.path().join("range-00/log.1");
    let whole = std::fs::read(&log).unwrap();
    std::fs::write(&log, [&whole[..], b"torn"].concat()).unwrap();
    assert_eq!(Child::start(OPEN_ON_FULL_DISK, &folder).read_line(), "3");
    assert_eq!(std::fs::read(&log).unwrap(), whole);
    assert_eq!(open(&on_demand_config(&folder)).unwrap().1.state(), keyspace.state());
}

#[test]
fn durable_writes_are_recovered_in_order_after_a_crash() {
    let folder = TestDir::new();
    for _ in 0..10 {
        let mut child = Child::start(APPEND_DURABLY, &folder);
        let mut last = 0;
        for _ in 0..20 {
            last = child.read_line().parse::<u64>().unwrap();
        }
        child.kill();
        let (store, recovered, _) = open(&on_demand_config(&folder)).unwrap();
        let state = recovered.state();
        assert_eq!(state.len(), 40);
        for (slot, list) in &state {
            let run = list.iter().rposition(|number| *number == 1).unwrap();
            let expected: Vec<u64> = (1..).take(list.len() - run).collect();
            assert_eq!(&list[run..], expected, "slot {slot}");
            assert!(*list.last().unwrap() >= last, "slot {slot}: durable write {last} was lost");
        }
        assert_eq!(last, 20);
        drop(store);
    }
}
