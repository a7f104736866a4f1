//! State that all parts of a run share. They all run on one thread.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::sim::Host;
use shared::names::DocumentId;
use tokio::time::sleep;

use crate::authors::Authors;
use crate::invariants::epochs::Epochs;
use crate::invariants::one_writer::Writers;
use crate::oracle::Oracle;
use crate::plan::{Fault, Plan};
use crate::spreadsheet::{self, SheetUser};
use crate::trace;

/// Number of nodes. The first half of them are the first primaries.
pub(crate) const NODES: usize = 6;
/// Number of primaries.
pub(crate) const PRIMARIES: usize = 3;
/// Port of the nodes.
pub(crate) const PORT: u16 = 6379;

/// The databases that have keys.
pub(crate) const DATABASES: [&str; 2] = ["0", "1"];

/// Number of document services.
pub(crate) const SERVICES: usize = 2;
/// Number of people who edit.
pub(crate) const DESKS: usize = 3;

/// Most faults that are reported.
const FAULTS_MAX: usize = 12;

/// The stage of the run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    /// The cluster is being formed.
    Forming,
    /// Clients write, faults happen.
    Load,
    /// No more faults, no more writes.
    Healing,
    /// Nodes show their logs.
    Showing,
}

/// The log of a node. For each range, it has the bytes, if the log exists from its beginning.
pub(crate) type ShownLog = Vec<Option<Vec<u8>>>;

/// A node, as the run sees it.
#[derive(Debug, Default)]
pub(crate) struct Machine {
    pub(crate) name: String,
    pub(crate) host: Host,
    /// The node does not start before this time.
    pub(crate) down_until: Cell<Duration>,
    /// Its log, once the run asks for it.
    pub(crate) shown: RefCell<Option<ShownLog>>,
    /// True if its log must be removed before it starts.
    pub(crate) wipe: Cell<bool>,
    /// Chooses a file and a bit in it, which is flipped before the next start.
    pub(crate) flip: Cell<Option<u64>>,
    /// Number of copies in sync when it was last seen as primary. 0 if it is not a primary.
    pub(crate) in_sync: Cell<usize>,
    /// Number of times that its process has started.
    pub(crate) boots: Cell<u32>,
}

/// A machine without a node.
#[derive(Debug, Default)]
pub(crate) struct Computer {
    pub(crate) name: String,
    pub(crate) host: Host,
    /// The computer does not start before this time.
    pub(crate) down_until: Cell<Duration>,
}

impl Computer {
    /// Waits until the computer may start.
    pub(crate) async fn wait_until_up(&self) {
        while trace::now() < self.down_until.get() {
            sleep(Duration::from_millis(1)).await;
        }
    }
}

/// A computer with a person at a window.
#[derive(Debug, Default)]
pub(crate) struct Desk {
    pub(crate) computer: Computer,
    /// The document as the window shows it.
    pub(crate) shown: RefCell<String>,
    /// The last word that was typed in the window.
    pub(crate) last_word: RefCell<String>,
    /// The last round in which a word was typed.
    pub(crate) round: Cell<u32>,
    /// True if the window shows that it is connected and that everything is saved.
    pub(crate) settled: Cell<bool>,
}

/// A run.
pub(crate) struct World {
    pub(crate) seed: u64,
    pub(crate) plan: Plan,
    pub(crate) stage: Cell<Stage>,
    pub(crate) machines: Vec<Machine>,
    pub(crate) services: Vec<Computer>,
    pub(crate) desks: Vec<Desk>,
    pub(crate) sheet_users: Vec<SheetUser>,
    /// The document that people edit.
    pub(crate) document: DocumentId,
    /// The current round. After all repairs, people type one word in each round. Before that, it is 0.
    pub(crate) round: Cell<u32>,
    pub(crate) authors: RefCell<Authors>,
    pub(crate) oracle: RefCell<Oracle>,
    pub(crate) epochs: RefCell<Epochs>,
    pub(crate) writers: RefCell<Writers>,
    /// The first and the number of slots that are about to move to another node, and the time until which
    /// this is likely. Clients write more often to these slots.
    pub(crate) leaving: Cell<(u16, u16, Duration)>,
    /// All faults that were found, in order.
    pub(crate) faults: RefCell<Vec<String>>,
    /// Number of times that something happened, by its name.
    pub(crate) counts: RefCell<BTreeMap<&'static str, u64>>,
    /// One key for each slot that was moved by hand.
    pub(crate) moved: RefCell<Vec<String>>,
    /// Commands that an administrator must send to nodes.
    pub(crate) orders: RefCell<Vec<Fault>>,
}

impl World {
    /// The shared state of a run with this seed and plan.
    ///
    /// # Errors
    /// The name of the document is invalid. This would be a defect in the simulation.
    pub(crate) fn new(seed: u64, plan: Plan) -> Result<Rc<World>, String> {
        let machine = |number| Machine { name: format!("n{}", number + 1), ..Machine::default() };
        let computer = |letter: char, number: usize| Computer {
            name: format!("{letter}{}", number + 1),
            ..Computer::default()
        };
        // The shard of the document depends on its name.
        let document = format!("notes-{}", Rng::from_seed(seed).below(1_000));
        Ok(Rc::new(World {
            seed,
            plan,
            stage: Cell::new(Stage::Forming),
            machines: (0..NODES).map(machine).collect(),
            services: (0..SERVICES).map(|number| computer('s', number)).collect(),
            sheet_users: spreadsheet::users(seed, |number| computer('u', number)),
            desks: (0..DESKS)
                .map(|number| Desk { computer: computer('d', number), ..Desk::default() })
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
    pub(crate) fn enter(&self, stage: Stage) {
        trace::line("run", format_args!("{stage:?}"));
        self.stage.set(stage);
    }

    /// Reports a fault.
    pub(crate) fn fault(&self, what: String) {
        trace::line("FAULT", format_args!("{what}"));
        let mut faults = self.faults.borrow_mut();
        if faults.len() < FAULTS_MAX {
            faults.push(what);
        }
    }

    /// Counts an event.
    pub(crate) fn count(&self, what: &'static str) {
        self.count_more(what, 1);
    }

    /// Counts an event that happened several times.
    pub(crate) fn count_more(&self, what: &'static str, times: u64) {
        *self.counts.borrow_mut().entry(what).or_default() += times;
    }
}
