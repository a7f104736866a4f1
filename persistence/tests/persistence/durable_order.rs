//! Tests that data becomes durable in the order specified in FORMAT.md. No step may rely on data that is not
//! yet on disk.

use std::fmt::Debug;
use std::fs;
use std::path::Path;
use std::sync::{Mutex, Once};

use persistence::RewriteStep;
use rustidocs_runtime::testing::wait;
use rustidocs_runtime::time::Instant;
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};

use crate::model::{on_demand_config, open, slot};
use crate::test_dir::TestDir;

/// A record of all disk operations performed by the stores in this process.
static STEPS: Mutex<Vec<String>> = Mutex::new(Vec::new());

struct Recorder;

#[derive(Default)]
struct Step {
    step: String,
    file: String,
}

impl Visit for Step {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.record_debug(field, &format_args!("{value}"));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        match field.name() {
            "step" => self.step = format!("{value:?}"),
            "file" => self.file = format!("{value:?}"),
            _ => {}
        }
    }
}

impl Subscriber for Recorder {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        *metadata.level() == Level::TRACE && metadata.target() == "persistence::disk"
    }

    fn event(&self, event: &Event<'_>) {
        let mut step = Step::default();
        event.record(&mut step);
        STEPS.lock().unwrap().push(format!("{} {}", step.step, step.file));
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

/// Returns the disk operations performed in a directory since the last call, in order. File names are
/// relative to the directory.
fn steps(dir: &Path) -> Vec<String> {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| tracing::subscriber::set_global_default(Recorder).unwrap());
    let (dir, mut found) = (dir.display().to_string(), Vec::new());
    STEPS.lock().unwrap().retain(|step| {
        let here = step.contains(&dir);
        if here {
            found.push(step.replace(&format!("{dir}/"), "").replace(&dir, "."));
        }
        !here
    });
    found
}

/// The operations in one range.
fn steps_in_range(dir: &Path, range: &str) -> Vec<String> {
    steps(dir).into_iter().filter(|step| step.contains(range)).collect()
}

#[test]
fn store_id_is_written_last_during_creation() {
    let folder = TestDir::new();
    steps(folder.path());
    let dir = folder.path().join("new/store");
    drop(open(&persistence::Config { dir: dir.clone(), ..on_demand_config(&folder) }).unwrap());
    let steps = steps(folder.path());
    // The parent directories and the store's own directory entry are synced first, before any of its
    // contents.
    assert_eq!(steps[..2], ["fsync .", "fsync new"]);
    let place = |step: &str| {
        let found = steps.iter().position(|found| found == step);
        found.unwrap_or_else(|| panic!("step {step} is missing: {steps:#?}"))
    };
    let named = place("fsync new/store/format.new");
    for range in 0..16 {
        let folder = format!("new/store/range-{range:02}");
        let each = [
            format!("fsync {folder}/manifest.new"),
            format!("rename {folder}/manifest.new"),
            format!("fsync {folder}"),
        ];
        let places: Vec<_> = each.iter().map(|step| place(step)).collect();
        assert!(places.is_sorted() && places[2] < named, "{steps:#?}");
    }
    assert_eq!(steps[named + 1..named + 3], ["rename new/store/format.new", "fsync new/store"]);
    // The store is then assigned an id, in the same way as an older store that has none.
    let name = ["fsync new/store/id.new", "rename new/store/id.new", "fsync new/store"];
    assert_eq!(steps[named + 3..], name);
}

#[test]
fn rewrite_syncs_files_before_adding_them_to_the_manifest() {
    let folder = TestDir::new();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    let (mut writer, mut syncer) = store.drivers().unwrap();
    keyspace.add(&store, slot(0), 1).unwrap();
    writer.step().unwrap();
    steps(folder.path());
    let mut rewrite = store.begin_rewrite(0).unwrap();
    let manifest = ["fsync range-00/manifest.new", "rename range-00/manifest.new", "fsync range-00"];
    assert_eq!(
        steps(folder.path()),
        manifest,
        "the manifest should list the new log before it is written to"
    );
    assert_eq!(
        rewrite.step(&mut |_, _| panic!("should not be called before the switch")).unwrap(),
        RewriteStep::Waiting
    );
    keyspace.add(&store, slot(0), 2).unwrap();
    writer.step().unwrap();
    assert_eq!(
        steps(folder.path()),
        ["fsync range-00/log.1"],
        "writes before the switch should be synced first"
    );
    keyspace.add(&store, slot(0), 3).unwrap();
    while rewrite.step(&mut |slot, dump| keyspace.dump(slot, dump)).unwrap() == RewriteStep::Working {}
    assert_eq!(steps(folder.path()), ["fsync range-00/base.2"]);
    // The base file contains the value 3, but the log does not yet.
    assert_eq!(rewrite.step(&mut |_, _| ()).unwrap(), RewriteStep::Waiting);
    writer.step().unwrap();
    assert_eq!(rewrite.step(&mut |_, _| ()).unwrap(), RewriteStep::Waiting);
    syncer.step(Instant::now()).unwrap();
    assert_eq!(steps(folder.path()).last().unwrap(), "fsync journal");
    assert!(matches!(rewrite.step(&mut |_, _| ()).unwrap(), RewriteStep::Done(_)));
    let removed = ["remove range-00/log.1"];
    assert_eq!(steps(folder.path()), [&manifest[..], &removed].concat());
}

#[test]
fn recovery_fsyncs_unsynced_data_before_updating_the_manifest() {
    let folder = TestDir::new();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    let (mut writer, syncer) = store.drivers().unwrap();
    keyspace.add(&store, slot(0), 1).unwrap();
    writer.step().unwrap();
    drop((store, writer, syncer));
    steps(folder.path());
    let noted = ["fsync range-00/manifest.new", "rename range-00/manifest.new", "fsync range-00"];
    drop(open(&on_demand_config(&folder)).unwrap());
    assert_eq!(steps_in_range(folder.path(), "range-00"), [&["fsync range-00/log.1"][..], &noted].concat());
    // Nothing is new, so there is nothing to record.
    drop(open(&on_demand_config(&folder)).unwrap());
    assert_eq!(steps_in_range(folder.path(), "range-00"), ["fsync range-00/log.1"]);
    let log = folder.path().join("range-00/log.1");
    let torn = [&fs::read(&log).unwrap()[..], b"torn"].concat();
    fs::write(&log, torn).unwrap();
    drop(open(&on_demand_config(&folder)).unwrap());
    assert_eq!(steps_in_range(folder.path(), "range-00"), ["cut range-00/log.1", "fsync range-00/log.1"]);
}

#[test]
fn group_commit_is_durable_once_all_its_files_are_synced() {
    let folder = TestDir::new();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    let (mut writer, mut syncer) = store.drivers().unwrap();
    for range in 0..16 {
        keyspace.add(&store, slot(range * 1_024), 1).unwrap();
    }
    writer.step().unwrap();
    store.set_fsync(persistence::Fsync::EverySecond);
    steps(folder.path());
    syncer.step(Instant::now()).unwrap();
    let mut synced = steps(folder.path());
    synced.sort();
    assert_eq!(synced, (0..16).map(|range| format!("fsync range-{range:02}/log.1")).collect::<Vec<_>>());
    assert_eq!(store.durable(), store.written());
    // Nothing was written since the last sync, so nothing is synced.
    syncer.step(Instant::now()).unwrap();
    assert!(steps(folder.path()).is_empty());
}

#[test]
fn group_commit_uses_the_journal_when_a_caller_is_waiting() {
    let folder = TestDir::new();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    let (mut writer, mut syncer) = store.drivers().unwrap();
    let mut group = || {
        for range in 0..16 {
            keyspace.add(&store, slot(range * 1_024), 1).unwrap();
        }
        writer.step().unwrap();
        store.request_sync(store.written());
        steps(folder.path());
        syncer.step(Instant::now()).unwrap();
        assert_eq!(store.durable(), store.written());
        steps(folder.path())
    };
    // The journal is zero-filled first, and renamed once complete.
    let made = ["fsync journal.new", "fsync journal.new", "rename journal.new", "fsync .", "fsync journal"];
    assert_eq!(group(), made);
    assert_eq!(group(), ["fsync journal"]);
    drop((store, keyspace, writer, syncer));
    // The journal's contents reach the logs before it is removed.
    drop(open(&on_demand_config(&folder)).unwrap());
    let redone = steps(folder.path());
    let removed = redone.iter().position(|step| step == "remove journal").unwrap();
    let mut synced = redone[..removed].to_vec();
    synced.sort();
    assert_eq!(synced, (0..16).map(|range| format!("fsync range-{range:02}/log.1")).collect::<Vec<_>>());
    assert_eq!(redone[removed + 1], "fsync .");
}

#[test]
fn full_journal_resets_once_logs_are_durable() {
    let folder = TestDir::in_memory();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    let (mut writer, mut syncer) = store.drivers().unwrap();
    let logs: Vec<_> = (0..16).map(|range| folder.path().join(format!("range-{range:02}/log.1"))).collect();
    let length = |path: &std::path::PathBuf| fs::metadata(path).unwrap().len();
    // The length of each log that is durable without relying on the journal.
    let (mut durable, mut full) = ([0; 16], 0);
    // True once a larger journal has replaced the initial one. The test runs enough rounds for this to
    // happen.
    let mut replaced = false;
    for round in 0..4_500_u64 {
        // Some ranges are written in every round and others only rarely, so the journal can hold several
        // records for one log.
        for range in (0..16).filter(|range| round % (range + 1) == 0) {
            keyspace.add(&store, slot(range as u16 * 1_024), round).unwrap();
        }
        writer.step().unwrap();
        store.request_sync(store.written());
        syncer.step(Instant::now()).unwrap();
        let mut steps = steps(folder.path());
        // Ignore the background thread that prepares a larger journal.
        steps.retain(|step| step != "fsync journal.new");
        if let Some(synced) = steps.iter().rposition(|step| step.ends_with("log.1")) {
            full += 1;
            assert!(steps[..=synced].iter().all(|step| step.starts_with("fsync range")));
            let longer = steps[synced + 1..] == ["rename journal.new", "fsync ."];
            assert!(longer || steps[synced + 1..] == ["fsync journal"], "{steps:#?}");
            replaced |= longer;
        }
        for (range, path) in logs.iter().enumerate() {
            if steps.contains(&format!("fsync range-{range:02}/log.1")) {
                durable[range] = length(path);
            }
        }
        if round % 97 == 0 {
            // Simulate a power failure. Each log keeps only the bytes synced in the log itself.
            let crashed = folder.copy();
            for (path, durable) in logs.iter().zip(durable) {
                let path = crashed.path().join(path.strip_prefix(folder.path()).unwrap());
                fs::OpenOptions::new().write(true).open(path).unwrap().set_len(durable).unwrap();
            }
            let (_store, recovered, report) = open(&on_demand_config(&crashed)).unwrap();
            assert_eq!(recovered.state(), keyspace.state(), "round {round}");
            assert_eq!(report.truncated_tails().count(), 0);
        }
    }
    assert!(replaced && full < 300, "{full}");
    assert!(length(&folder.path().join("journal")) <= shared::limits::JOURNAL_BYTES_MAX as u64);
}

#[test]
fn data_is_written_to_the_journal_first_when_a_caller_is_waiting() {
    let folder = TestDir::new();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    store.start().unwrap();
    let length = || fs::metadata(folder.path().join("range-00/log.1")).unwrap().len();
    // The writer thread is also running, and may already have written the mutation to the log.
    let kept = (0..1_000).find(|number| {
        let before = length();
        let appended = keyspace.add(&store, slot(0), *number).unwrap();
        store.wait_durable_blocking(appended.generation).unwrap();
        before > 0 && before == length()
    });
    assert!(kept.is_some(), "every write went directly to the log");
    // The process is killed here.
    let (_other, recovered, _) = open(&on_demand_config(&folder.copy())).unwrap();
    assert_eq!(recovered.state(), keyspace.state());
    let (mut piece, mut read) = (store.read_log(0, 0, store.end_offsets()[0]).unwrap().unwrap(), Vec::new());
    while piece.read(&mut read, 1024).unwrap() {}
    assert_eq!(read.len() as u64, store.end_offsets()[0]);
}

#[test]
fn large_writes_bypass_the_journal() {
    let folder = TestDir::in_memory();
    let (store, _keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    let (mut writer, mut syncer) = store.drivers().unwrap();
    for (bytes, expected) in
        [(1, "fsync journal"), (5 * 1024 * 1024, "fsync range-00/log.1"), (1, "fsync journal")]
    {
        store.append(slot(0), |buffer| buffer.resize(buffer.len() + bytes, 1)).unwrap();
        writer.step().unwrap();
        store.request_sync(store.written());
        steps(folder.path());
        syncer.step(Instant::now()).unwrap();
        assert_eq!(steps(folder.path()).last().unwrap(), expected);
    }
}

#[test]
fn journal_grows_to_fit_large_commits() {
    let folder = TestDir::in_memory();
    let (store, _keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    let (mut writer, mut syncer) = store.drivers().unwrap();
    wait::until("the journal contains the appended records", || {
        store.append(slot(0), |buffer| buffer.resize(buffer.len() + 300 * 1024, 1)).unwrap();
        writer.step().unwrap();
        store.request_sync(store.written());
        steps(folder.path());
        syncer.step(Instant::now()).unwrap();
        let mut steps = steps(folder.path());
        // Ignore the background thread that prepares a larger journal.
        steps.retain(|step| step != "fsync journal.new");
        steps == ["fsync journal"]
    });
}

#[test]
fn logs_are_synced_if_there_is_no_space_for_a_journal() {
    let folder = TestDir::new();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    let (mut writer, mut syncer) = store.drivers().unwrap();
    std::os::unix::fs::symlink("/dev/full", folder.path().join("journal.new")).unwrap();
    for number in 0..2 {
        keyspace.add(&store, slot(0), number).unwrap();
        writer.step().unwrap();
        store.request_sync(store.written());
        steps(folder.path());
        syncer.step(Instant::now()).unwrap();
        assert_eq!(steps(folder.path()).last().unwrap(), "fsync range-00/log.1");
        assert_eq!(store.durable(), store.written());
    }
}

#[test]
fn clean_shutdown_syncs_the_log_before_recording_its_end_offset() {
    let folder = TestDir::new();
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    steps(folder.path());
    keyspace.add(&store, slot(0), 1).unwrap();
    store.close().unwrap();
    let noted = ["fsync range-00/manifest.new", "rename range-00/manifest.new", "fsync range-00"];
    assert_eq!(steps(folder.path()), [&["fsync range-00/log.1"][..], &noted].concat());
}
