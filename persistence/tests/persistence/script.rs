//! Runs random operations against a manually driven store and records everything that is appended to each
//! range.

use std::path::{Path, PathBuf};
use std::task::{Context, Waker};

use persistence::{LogWriter, Rewrite, RewriteStep, Store, Syncer};
use proptest::prelude::*;
use rustidocs_runtime::time::Instant;
use shared::limits::RANGES;
use shared::slot::Slot;

use crate::model::{Keyspace, KeyspaceState, on_demand_config, open};
use crate::test_dir::TestDir;

/// One step of a test script. Scripts use three slots in each of ranges 0 and 5.
#[derive(Debug, Clone)]
pub(crate) enum ScriptStep {
    Append {
        slot: u16,
        times: u8,
    },
    Write,
    Sync,
    BeginRewrite {
        range: bool,
    },
    /// Dumps some more slots, or finishes the rewrite.
    Rewrite {
        steps: u16,
    },
    AbandonRewrite,
    /// Kills the process with SIGKILL and reopens the store.
    Crash,
    /// Closes and reopens the store.
    Close,
}

/// A script of at most this many steps.
pub(crate) fn script(steps: usize) -> impl Strategy<Value = Vec<ScriptStep>> {
    let slot = prop::sample::select(vec![0u16, 500, 1_023, 5_120, 5_121, 6_143]);
    let step = prop_oneof![
        8 => (slot, 1..20u8).prop_map(|(slot, times)| ScriptStep::Append { slot, times }),
        5 => Just(ScriptStep::Write),
        3 => Just(ScriptStep::Sync),
        2 => any::<bool>().prop_map(|range| ScriptStep::BeginRewrite { range }),
        4 => prop_oneof![1..800u16, Just(2_000)].prop_map(|steps| ScriptStep::Rewrite { steps }),
        1 => Just(ScriptStep::AbandonRewrite),
        1 => Just(ScriptStep::Crash),
        1 => Just(ScriptStep::Close),
    ];
    prop::collection::vec(step, 1..steps)
}

/// A store that runs a script.
pub(crate) struct ScriptRunner {
    folder: TestDir,
    open: Option<OpenStore>,
    next: u64,
    histories: Vec<RangeHistory>,
}

/// The in-memory state, which is lost in a crash.
struct OpenStore {
    store: Store,
    keyspace: Keyspace,
    writer: LogWriter,
    syncer: Syncer,
    rewrite: Option<Rewrite>,
    /// The ranges that are switching to a new log file. The writer's next step makes their old log files
    /// durable.
    switching: Vec<usize>,
}

impl OpenStore {
    fn new(folder: &TestDir) -> OpenStore {
        let (store, keyspace, report) = open(&on_demand_config(folder)).unwrap();
        assert_eq!(report.truncated_tails().count(), 0);
        let (writer, syncer) = store.drivers().unwrap();
        OpenStore { store, keyspace, writer, syncer, rewrite: None, switching: Vec::new() }
    }
}

/// Everything that was appended to a range and not lost in a crash, in order.
#[derive(Default, Clone)]
pub(crate) struct RangeHistory {
    pub(crate) appended: Vec<(Slot, u64)>,
    pub(crate) written: usize,
    pub(crate) durable: usize,
    /// The active file and its synced length. Anything that became durable later is in the journal.
    pub(crate) durable_file: Option<(PathBuf, u64)>,
}

impl RangeHistory {
    /// Returns the state of the range after its first `effects` mutations.
    pub(crate) fn state(&self, effects: usize) -> KeyspaceState {
        let mut state = KeyspaceState::new();
        for (slot, number) in &self.appended[..effects] {
            state.entry(*slot).or_default().push(*number);
        }
        state
    }

    /// Returns the length of the prefix of mutations that produces this state, if there is such a prefix. The
    /// result is unique because appended numbers never repeat.
    pub(crate) fn prefix(&self, state: &KeyspaceState) -> Option<usize> {
        let effects = state.values().map(Vec::len).sum::<usize>();
        (effects <= self.appended.len() && self.state(effects) == *state).then_some(effects)
    }
}

impl ScriptRunner {
    pub(crate) fn run(script: &[ScriptStep]) -> ScriptRunner {
        let folder = TestDir::in_memory();
        let (open, histories) = (Some(OpenStore::new(&folder)), vec![RangeHistory::default(); RANGES]);
        let mut world = ScriptRunner { folder, open, next: 0, histories };
        script.iter().for_each(|step| world.step(step));
        world
    }

    /// Simulates a crash and returns the files.
    pub(crate) fn crash(self) -> (TestDir, Vec<RangeHistory>) {
        (self.folder, self.histories)
    }

    fn open(&mut self) -> &mut OpenStore {
        self.open.as_mut().unwrap()
    }

    fn step(&mut self, step: &ScriptStep) {
        match step {
            ScriptStep::Append { slot, times } => {
                let slot = Slot::new(*slot).unwrap();
                for _ in 0..*times {
                    self.next += 1;
                    let number = self.next;
                    let open = self.open();
                    open.keyspace.add(&open.store, slot, number).unwrap();
                    self.histories[slot.range()].appended.push((slot, number));
                }
            }
            ScriptStep::Write => self.write(),
            ScriptStep::Sync => self.sync(),
            ScriptStep::BeginRewrite { range } => {
                let open = self.open();
                if open.rewrite.is_none() {
                    let range = if *range { 5 } else { 0 };
                    open.rewrite = Some(open.store.begin_rewrite(range).unwrap());
                    open.switching.push(range);
                }
            }
            ScriptStep::Rewrite { steps } => self.step_rewrite(*steps),
            ScriptStep::AbandonRewrite => self.open().rewrite = None,
            ScriptStep::Crash => self.reopen(false),
            ScriptStep::Close => self.reopen(true),
        }
    }

    fn write(&mut self) {
        self.open().writer.step().unwrap();
        for range in std::mem::take(&mut self.open().switching) {
            self.histories[range].durable_file = active_file(self.folder.path(), range);
        }
        self.histories.iter_mut().for_each(|history| history.written = history.appended.len());
    }

    fn sync(&mut self) {
        let open = self.open();
        let written = open.store.written();
        // A caller waits and cancels immediately. The fsync still happens.
        let mut waiter = Box::pin(open.store.wait_durable(written));
        let _ = waiter.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        drop(waiter);
        open.syncer.step(Instant::now()).unwrap();
        assert_eq!(open.store.durable(), written);
        self.histories.iter_mut().for_each(|history| history.durable = history.written);
    }

    fn step_rewrite(&mut self, steps: u16) {
        for _ in 0..steps {
            let OpenStore { rewrite, keyspace, .. } = self.open();
            let Some(under_way) = rewrite else { return };
            match under_way.step(&mut |slot, dump| keyspace.dump(slot, dump)).unwrap() {
                RewriteStep::Done(_) => *rewrite = None,
                RewriteStep::Working => {}
                RewriteStep::Waiting => {
                    self.write();
                    self.sync();
                }
            }
        }
    }

    fn reopen(&mut self, in_order: bool) {
        if in_order {
            self.write();
            self.sync();
            self.open().store.close().unwrap();
        }
        self.open = None; // this releases the lock
        let state = self.open.insert(OpenStore::new(&self.folder)).keyspace.state();
        for (range, history) in self.histories.iter_mut().enumerate() {
            let written = history.written;
            assert_eq!(range_state(&state, range), history.state(written), "range {range}");
            history.appended.truncate(written);
            history.durable = written;
            history.durable_file = active_file(self.folder.path(), range);
        }
    }
}

/// The part of a state that belongs to a range.
pub(crate) fn range_state(state: &KeyspaceState, range: usize) -> KeyspaceState {
    state.iter().filter(|(slot, _)| slot.range() == range).map(|(slot, list)| (*slot, list.clone())).collect()
}

/// A range's last non-empty log, and its length.
fn active_file(dir: &Path, range: usize) -> Option<(PathBuf, u64)> {
    let entries = std::fs::read_dir(dir.join(format!("range-{range:02}"))).unwrap();
    let logs = entries.filter_map(|entry| {
        let entry = entry.unwrap();
        let number = entry.file_name().to_str()?.strip_prefix("log.")?.parse::<u64>().unwrap();
        let length = entry.metadata().unwrap().len();
        (length > 0).then_some((number, entry.path(), length))
    });
    logs.max().map(|(_, path, length)| (path, length))
}
