//! State shared by all parts of a run, which all execute on one thread.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::sim::SimHost;
use shared::limits::SHARD_COPIES;
use shared::names::DocumentId;
use tokio::time::sleep;

use crate::authors::Authors;
use crate::backup::Backup;
use crate::invariants::epochs::Epochs;
use crate::invariants::one_writer::Writers;
use crate::oracle::Oracle;
use crate::plan::{Plan, SimFault};
use crate::spreadsheet::{self, SheetUser};
use crate::trace;

/// Number of servers.
pub(crate) const SERVERS: usize = 3;
/// Maximum number of nodes.
pub(crate) const NODES_MAX: usize = PRIMARIES * SHARD_COPIES;
/// Number of primaries. The first nodes are the initial primaries, and node `n` is in shard `n % PRIMARIES`.
pub(crate) const PRIMARIES: usize = 3;
/// Node port.
pub(crate) const PORT: u16 = 6379;

/// The databases that have keys.
pub(crate) const DATABASES: [&str; 2] = ["0", "1"];

/// Number of document services.
pub(crate) const SERVICES: usize = 2;
/// Number of users who edit the document.
pub(crate) const DESKS: usize = 3;

/// Maximum number of reported failures.
const FAULTS_MAX: usize = 12;

/// The nodes on one of the three servers: the initial primary of a shard, and initial replicas of the next
/// shards. Each document service runs on the server with the same number.
pub(crate) fn nodes_on_server(server: usize, copies: usize) -> Vec<usize> {
    (0..copies).map(|copy| copy * PRIMARIES + (server + copy) % PRIMARIES).collect()
}

/// The stage of the run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SimStage {
    /// The cluster is being formed.
    Forming,
    /// Clients write while faults are injected.
    Load,
    /// Faults and writes have stopped.
    Healing,
    /// Nodes dump their logs.
    Showing,
}

/// A dump of a node's log. It contains the raw bytes for each slot range whose log is complete from the
/// beginning.
pub(crate) type LogDump = Vec<Option<Vec<u8>>>;

/// The simulation's view of a node.
#[derive(Debug, Default)]
pub(crate) struct NodeMachine {
    pub(crate) name: String,
    pub(crate) host: SimHost,
    /// The node does not start before this time.
    pub(crate) down_until: Cell<Duration>,
    /// The node's log dump, once it has been requested.
    pub(crate) shown: RefCell<Option<LogDump>>,
    /// True if the node's log must be deleted before the next start.
    pub(crate) wipe: Cell<bool>,
    /// Selects a file and bit to flip before the next start.
    pub(crate) flip: Cell<Option<u64>>,
    /// True if the node has stopped after a disk failure, and its process must be restarted.
    pub(crate) must_restart: Cell<bool>,
    /// The earliest time of the next such restart.
    pub(crate) next_disk_recovery: Cell<Duration>,
    /// The copy of the node's directory.
    pub(crate) backup: RefCell<Backup>,
    /// Size of the in-sync set when the node was last observed as primary, or 0 if it is not a primary.
    pub(crate) in_sync: Cell<usize>,
    /// Number of times the node's process has started.
    pub(crate) boots: Cell<u32>,
}

/// A simulated machine that does not run a cluster node.
#[derive(Debug, Default)]
pub(crate) struct DesktopHost {
    pub(crate) name: String,
    pub(crate) host: SimHost,
    /// The computer does not start before this time.
    pub(crate) down_until: Cell<Duration>,
}

impl DesktopHost {
    /// Waits until the computer can start.
    pub(crate) async fn wait_until_up(&self) {
        while trace::now() < self.down_until.get() {
            sleep(Duration::from_millis(1)).await;
        }
    }
}

/// A computer with a user running the desktop app.
#[derive(Debug, Default)]
pub(crate) struct Desktop {
    pub(crate) computer: DesktopHost,
    /// The document as the app displays it.
    pub(crate) shown: RefCell<String>,
    /// The last word typed in the app.
    pub(crate) last_word: RefCell<String>,
    /// The last round in which a word was typed.
    pub(crate) round: Cell<u32>,
    /// True if the app reports that it is connected and all edits are saved.
    pub(crate) settled: Cell<bool>,
    /// When the app last reported that more words were saved.
    pub(crate) saved_at: Cell<Duration>,
}

/// The shared state of a simulation run.
pub(crate) struct World {
    pub(crate) seed: u64,
    pub(crate) plan: Plan,
    pub(crate) stage: Cell<SimStage>,
    pub(crate) machines: Vec<NodeMachine>,
    pub(crate) services: Vec<DesktopHost>,
    pub(crate) desks: Vec<Desktop>,
    pub(crate) sheet_users: Vec<SheetUser>,
    /// The document that users edit.
    pub(crate) document: DocumentId,
    /// The current typing round. It is 0 until all faults are repaired, after which each user types one word
    /// per round.
    pub(crate) round: Cell<u32>,
    pub(crate) authors: RefCell<Authors>,
    pub(crate) oracle: RefCell<Oracle>,
    pub(crate) epochs: RefCell<Epochs>,
    pub(crate) writers: RefCell<Writers>,
    /// The first slot and slot count of an upcoming migration, and the time by which it is expected to
    /// happen. Clients write to these slots more often.
    pub(crate) leaving: Cell<(u16, u16, Duration)>,
    /// All detected failures, in order.
    pub(crate) faults: RefCell<Vec<String>>,
    /// Event counts, by name.
    pub(crate) counts: RefCell<BTreeMap<&'static str, u64>>,
    /// One key for each manually migrated slot.
    pub(crate) moved: RefCell<Vec<String>>,
    /// Pending admin commands for nodes.
    pub(crate) orders: RefCell<Vec<SimFault>>,
}

impl World {
    /// Creates the shared state for a seed and plan.
    ///
    /// # Errors
    /// Fails if the document name is invalid, which would be a simulator bug.
    pub(crate) fn new(seed: u64, plan: Plan) -> Result<Rc<World>, String> {
        let machine = |number| NodeMachine { name: format!("n{}", number + 1), ..NodeMachine::default() };
        let computer = |letter: char, number: usize| DesktopHost {
            name: format!("{letter}{}", number + 1),
            ..DesktopHost::default()
        };
        // The document's name determines its shard.
        let document = format!("notes-{}", Rng::from_seed(seed).below(1_000));
        Ok(Rc::new(World {
            seed,
            stage: Cell::new(SimStage::Forming),
            machines: (0..plan.nodes()).map(machine).collect(),
            plan,
            services: (0..SERVICES).map(|number| computer('s', number)).collect(),
            sheet_users: spreadsheet::users(seed, |number| computer('u', number)),
            desks: (0..DESKS)
                .map(|number| Desktop { computer: computer('d', number), ..Desktop::default() })
                .collect(),
            document: document.parse().map_err(|bad| format!("{document}: {bad}"))?,
            round: Cell::default(),
            authors: RefCell::default(),
            oracle: RefCell::default(),
            epochs: RefCell::default(),
            writers: RefCell::default(),
            leaving: Cell::default(),
            faults: RefCell::default(),
            counts: RefCell::default(),
            moved: RefCell::default(),
            orders: RefCell::default(),
        }))
    }

    /// Begins the next stage.
    pub(crate) fn enter_stage(&self, stage: SimStage) {
        trace::record("run", format_args!("{stage:?}"));
        self.stage.set(stage);
    }

    /// Reports a failure.
    pub(crate) fn report_failure(&self, what: String) {
        trace::record("FAULT", format_args!("{what}"));
        let mut faults = self.faults.borrow_mut();
        if faults.len() < FAULTS_MAX {
            faults.push(what);
        }
    }

    /// Counts an event.
    pub(crate) fn count(&self, what: &'static str) {
        self.count_by(what, 1);
    }

    /// Counts several occurrences of an event.
    pub(crate) fn count_by(&self, what: &'static str, times: u64) {
        *self.counts.borrow_mut().entry(what).or_default() += times;
    }
}
