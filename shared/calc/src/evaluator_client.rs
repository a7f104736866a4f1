//! Computes the values of a workbook on another thread. The caller never waits. Changes that arrive during a
//! calculation are merged, unless a [`Checkpoint`] lies between them.
//!
//! Without formulas, nothing is kept here, and edits are not even handed over.
//!
//! The engine may end at any time, because a formula can ask for too much (see [`process`](super::process)).
//! That formula is then searched, and shows [`LIMIT_ERROR`]. If no single formula is the cause, all do.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};
use rustidocs_sheet::{Cell, Change, Workbook};
use shared::limits::{CALCULATION_SECONDS_MAX, FORMULAS_OVER_LIMIT_MAX};

use super::STACK_BYTES;
use super::evaluator::{Batch, Computed, Evaluator, Outcome};
use super::input::{CellInput, Input, WorkbookInput};
use super::limits::{self, OverLimit, Place};
use super::pool::PoolClient;
use super::process::{Canceller, Program};
use super::rule_formulas::{self, RuleFormulas};
use super::value::{LIMIT_ERROR, Value, Values};
use super::work_queue::{Edits, Slot, Work, WorkQueue};

/// Most cells of an edit that are handed over one by one. For more of them, the whole workbook is copied,
/// which takes the caller less time.
const EDITED_CELLS_MAX: usize = 2_000;

/// Time without work after which the thread of an evaluator ends. The next change starts another one.
const THREAD_KEPT: Duration = Duration::from_secs(1);

static FULL_CALCULATIONS: AtomicU64 = AtomicU64::new(0);

/// Returns how many times evaluators in this process have sent a whole workbook to an engine.
pub fn full_calculations() -> u64 {
    FULL_CALCULATIONS.load(Ordering::Relaxed)
}

/// An evaluator. Dropping it stops its calculation.
pub struct EvaluatorClient {
    shared: Arc<Shared>,
    /// Number of workbooks and edits that the evaluator got so far.
    handed: u64,
    /// The formulas of conditional formats in the last workbook.
    rules: RuleFormulas,
}

/// The values as of one change, without any later ones. They may still be calculating.
pub struct Checkpoint {
    shared: Arc<Shared>,
    values: Arc<Slot>,
}

struct Shared {
    inbox: Mutex<Inbox>,
    arrived: Condvar,
    latest: Mutex<Latest>,
    computed: Condvar,
    canceller: Canceller,
    /// The thread holds this lock as long as it runs.
    worker: Mutex<Worker>,
}

#[derive(Default)]
struct Latest {
    values: Arc<Values>,
    /// Number of workbooks and edits that these values include.
    generation: u64,
    /// Set when the evaluator is dropped. The result of the cancelled calculation is meaningless.
    is_cancelled: bool,
}

#[derive(Default)]
struct Inbox {
    queue: WorkQueue,
    /// True if the last workbook had no formulas. Then the worker has not kept it.
    is_forgotten: bool,
    has_thread: bool,
    ends: bool,
}

impl EvaluatorClient {
    /// Starts an evaluator. It calls `on_values` on its own thread whenever there are new values, so
    /// `on_values` should only wake another thread.
    ///
    /// # Errors
    ///
    /// The system cannot start the thread.
    pub fn spawn(on_values: impl Fn() + Send + 'static) -> std::io::Result<EvaluatorClient> {
        EvaluatorClient::spawn_with(Program::own(), on_values)
    }

    /// Starts an evaluator whose engine runs as a process of `program`. If `program` is `None`, the engine
    /// runs on the evaluator's own thread without limits.
    ///
    /// # Errors
    ///
    /// The system cannot start the thread.
    pub fn spawn_with(
        program: Option<Program>,
        on_values: impl Fn() + Send + 'static,
    ) -> std::io::Result<EvaluatorClient> {
        let shared = Arc::new(Shared {
            inbox: Mutex::default(),
            arrived: Condvar::new(),
            latest: Mutex::default(),
            computed: Condvar::new(),
            canceller: Canceller::default(),
            worker: Mutex::new(Worker {
                on_values: Box::new(on_values),
                engine: program
                    .map_or_else(|| Running::Here(None), |it| Running::Elsewhere(PoolClient::new(it))),
                workbook: Arc::default(),
                formulas: 0,
                has_new_formulas: false,
                over_limit: OverLimit::default(),
            }),
        });
        shared.wake(&mut shared.inbox.lock())?;
        Ok(EvaluatorClient { shared, handed: 0, rules: Vec::new() })
    }

    /// Queues work. If no thread can be started for it, the next change tries again.
    fn submit(&self, inbox: &mut Inbox, work: Work) {
        inbox.queue.push(Work { generation: self.handed, ..work });
        if let Err(error) = self.shared.wake(inbox) {
            tracing::error!(%error, "there is no thread for formulas");
        }
    }

    /// Gives the evaluator a whole workbook.
    pub fn load(&mut self, workbook: &Workbook) {
        self.rules = rule_formulas::of(workbook);
        let workbook = workbook.clone();
        self.handed += 1;
        let mut inbox = self.shared.inbox.lock();
        inbox.is_forgotten = false;
        self.submit(&mut inbox, Work { load: Some(workbook), ..Work::default() });
    }

    /// Gives the evaluator the changes of a transaction: single cells, or the whole workbook if cells moved.
    pub fn follow(&mut self, workbook: &Workbook, changes: &[Change]) {
        let cells = |change: &Change| if let Change::Cells(_, keys) = change { keys.len() } else { 0 };
        let is_long = changes.iter().map(cells).sum::<usize>() > EDITED_CELLS_MAX;
        if is_long || changes.iter().any(Change::moves_cells) || rule_formulas::of(workbook) != self.rules {
            return self.load(workbook);
        }
        let mut edits = Edits::new();
        for change in changes {
            if let Change::Cells(id, keys) = change
                && let Some(sheet) = workbook.sheet(id)
            {
                let cells = keys.iter().filter_map(|key| CellInput::of(workbook, sheet, *key));
                edits.extend(cells.map(|cell| ((id.clone(), cell.row, cell.col), cell.input)));
            }
        }
        if edits.is_empty() {
            return;
        }
        let mut inbox = self.shared.inbox.lock();
        if inbox.is_forgotten {
            drop(inbox);
            if edits.values().any(Input::is_formula) {
                self.load(workbook);
            }
            return;
        }
        self.handed += 1;
        self.submit(&mut inbox, Work { edits, ..Work::default() });
    }

    /// Requests the values for exactly the changes so far. Later changes wait for that calculation, so drop
    /// the checkpoint as soon as it is no longer needed.
    pub fn checkpoint(&self) -> Checkpoint {
        let values = Arc::new(Slot::new());
        if self.has_computed(self.handed) {
            values.get_or_init(|| self.values());
        } else {
            let work = Work { checkpoint: Arc::downgrade(&values), ..Work::default() };
            self.submit(&mut self.shared.inbox.lock(), work);
        }
        Checkpoint { shared: self.shared.clone(), values }
    }

    /// Returns the latest values. They may not include the latest edits.
    pub fn values(&self) -> Arc<Values> {
        self.shared.latest.lock().values.clone()
    }

    /// Returns the number of the latest change that the evaluator got.
    pub fn generation(&self) -> u64 {
        self.handed
    }

    /// Returns true if the latest values include the change with this [number](EvaluatorClient::generation).
    pub fn has_computed(&self, generation: u64) -> bool {
        self.shared.latest.lock().generation >= generation
    }

    /// Waits until all changes are computed, up to the given time. Returns `None` if it takes longer.
    pub fn wait(&self, at_most: Duration) -> Option<Arc<Values>> {
        let mut latest = self.shared.latest.lock();
        let is_old = |latest: &mut Latest| latest.generation < self.handed;
        let waited = self.shared.computed.wait_while_for(&mut latest, is_old, at_most);
        (!waited.timed_out()).then(|| latest.values.clone())
    }
}

impl Checkpoint {
    /// Waits for the values. Returns `None` on timeout, or if the evaluator was dropped first.
    pub fn wait(&self, at_most: Duration) -> Option<Arc<Values>> {
        let is_pending = |latest: &mut Latest| self.values.get().is_none() && !latest.is_cancelled;
        self.shared.computed.wait_while_for(&mut self.shared.latest.lock(), is_pending, at_most);
        self.values.get().cloned()
    }
}

impl Drop for EvaluatorClient {
    fn drop(&mut self) {
        self.shared.latest.lock().is_cancelled = true;
        self.shared.computed.notify_all();
        self.shared.inbox.lock().ends = true;
        self.shared.arrived.notify_one();
        self.shared.canceller.cancel();
    }
}

impl Shared {
    fn wake(self: &Arc<Shared>, inbox: &mut Inbox) -> std::io::Result<()> {
        if !inbox.has_thread {
            let shared = self.clone();
            let thread = std::thread::Builder::new().name("evaluator".to_owned()).stack_size(STACK_BYTES);
            thread.spawn(move || shared.worker.lock().run(&shared))?;
            inbox.has_thread = true;
        }
        self.arrived.notify_one();
        Ok(())
    }
}

struct Worker {
    on_values: Box<dyn Fn() + Send>,
    engine: Running,
    /// The engine's current workbook. A new engine gets all of it.
    workbook: Arc<WorkbookInput>,
    /// Number of formulas in it.
    formulas: usize,
    /// True if the engine got formulas after its workbook.
    has_new_formulas: bool,
    over_limit: OverLimit,
}

/// The engine has ended, or cannot be started.
struct Ended;

/// The running engine: on this thread, or in another process.
enum Running {
    /// `None` before the first formula, and after the engine has failed.
    Here(Option<Box<Evaluator>>),
    Elsewhere(PoolClient),
}

impl Running {
    /// Frees the engine's workbook.
    fn forget(&mut self) {
        match self {
            Running::Here(evaluator) => *evaluator = None,
            Running::Elsewhere(pool) => pool.forget(),
        }
    }
}

impl Worker {
    fn run(&mut self, shared: &Shared) {
        loop {
            let mut inbox = shared.inbox.lock();
            let idle = |inbox: &mut Inbox| inbox.queue.is_empty() && !inbox.ends;
            shared.arrived.wait_while_for(&mut inbox, idle, THREAD_KEPT);
            let Some(work) = inbox.queue.pop().filter(|_| !inbox.ends) else {
                inbox.has_thread = false;
                return;
            };
            drop(inbox);
            let generation = work.generation;
            let values = if work.has_changes() { self.compute(shared, work.load, work.edits) } else { None };
            let is_new = values.is_some();
            let mut latest = shared.latest.lock();
            latest.generation = generation;
            let before = values.map(|mut values| {
                values.generation = generation;
                std::mem::replace(&mut latest.values, Arc::new(values))
            });
            if let Some(slot) = work.checkpoint.upgrade().filter(|_| !latest.is_cancelled) {
                slot.get_or_init(|| latest.values.clone());
            }
            drop(latest);
            drop(before);
            shared.computed.notify_all();
            if is_new {
                (self.on_values)();
            }
        }
    }

    /// Forgets a workbook without formulas. Returns false if there are edits of it already.
    fn forget(&mut self, shared: &Shared) -> bool {
        let mut inbox = shared.inbox.lock();
        let is_forgotten = !inbox.queue.has_changes();
        inbox.is_forgotten |= is_forgotten;
        drop(inbox);
        if is_forgotten {
            (self.workbook, self.formulas) = (Arc::default(), 0);
            self.engine.forget();
        }
        is_forgotten
    }

    /// Returns the new values, or `None` if they are still the same.
    fn compute(&mut self, shared: &Shared, load: Option<Workbook>, edits: Edits) -> Option<Values> {
        let mut is_new = load.is_some();
        if let Some(workbook) = load {
            if edits.is_empty() && !has_formulas(&workbook) && self.forget(shared) {
                return Some(Values::default());
            }
            let mut input = WorkbookInput::of(&workbook);
            input.sheets.extend(rule_formulas::sheets(&workbook));
            self.workbook = Arc::new(input);
            self.formulas = self.workbook.formulas().count();
        }
        let workbook = Arc::make_mut(&mut self.workbook);
        let (mut changed, mut removed) = (Vec::new(), Vec::new());
        for ((id, row, col), input) in edits {
            let mut sheets = workbook.sheets.iter_mut().enumerate();
            let Some((place, sheet)) = sheets.find(|(_, sheet)| sheet.id == id) else { continue };
            let position = (row as u32, col as u32);
            let before = match &input {
                Input::Nothing => sheet.cells.remove(&position),
                input => sheet.cells.insert(position, input.clone()),
            };
            self.formulas += usize::from(input.is_formula());
            if before.is_some_and(|before| before.is_formula()) {
                self.formulas -= 1;
                removed.extend(sheet.key_at(row, col).map(|key| (id, key)));
            }
            is_new = is_new || self.over_limit.depends_on((place, row, col));
            changed.push((place, CellInput { row, col, input }));
        }
        if is_new {
            self.over_limit = OverLimit::default();
        }
        if self.formulas == 0 {
            self.engine.forget();
            self.forget(shared);
            return Some(Values::default());
        }
        match self.ask_within_limits(shared, (!is_new).then_some(changed)) {
            Ok(Outcome { values, is_partial: false }) => Some(self.by_cell(Values::default(), values)),
            Ok(Outcome { values, .. }) if values.is_empty() && removed.is_empty() => None,
            Ok(Outcome { values, .. }) => {
                let mut kept = Values::clone(&shared.latest.lock().values);
                for (sheet, key) in removed {
                    kept.sheets.entry(sheet).or_default().remove(&key);
                }
                Some(self.by_cell(kept, values))
            }
            Err(Ended) => {
                self.engine.forget();
                let error =
                    |(sheet, row, col)| Computed { sheet, row, col, value: Value::Error(LIMIT_ERROR.into()) };
                Some(self.by_cell(Values::default(), self.workbook.formulas().map(error)))
            }
        }
    }

    /// Asks for values, without the formulas that end the engine.
    fn ask_within_limits(
        &mut self,
        shared: &Shared,
        edits: Option<Vec<(usize, CellInput)>>,
    ) -> Result<Outcome, Ended> {
        let mut outcome = self.ask_like_others(shared, edits);
        for _ in 0..FORMULAS_OVER_LIMIT_MAX {
            if outcome.is_ok() {
                break;
            }
            let found = self.find_over_limit(shared).ok_or(Ended)?;
            self.over_limit.add(&self.workbook, found);
            outcome = self.ask(shared, None, None);
        }
        outcome
    }

    /// Returns the first formula that ends the engine. `None` if there is none, or the others take too long.
    fn find_over_limit(&mut self, shared: &Shared) -> Option<Place> {
        let began = Instant::now();
        let order = limits::in_order(&self.workbook, self.workbook.formulas());
        let goes_on =
            |_: &_| began.elapsed().as_secs() < 2 * CALCULATION_SECONDS_MAX && !shared.inbox.lock().ends;
        let mut tries = order.into_iter().enumerate().take_while(goes_on);
        tries
            .find(|(number, at)| self.ask(shared, (*number > 0).then(Vec::new), Some(*at)).is_err())
            .map(|(_, at)| at)
    }

    /// Of two arrays that need the same cell, the engine shows the one that it got first. All people must see
    /// the same, so it then gets the workbook anew.
    fn ask_like_others(
        &mut self,
        shared: &Shared,
        edits: Option<Vec<(usize, CellInput)>>,
    ) -> Result<Outcome, Ended> {
        let outcome = self.ask(shared, edits, None)?;
        let is_blocked = |one: &Computed| matches!(&one.value, Value::Error(error) if error == "#SPILL!");
        if self.has_new_formulas && outcome.values.iter().any(is_blocked) {
            return self.ask(shared, None, None);
        }
        Ok(outcome)
    }

    /// Asks the engine for values. It gets only the edits if there are some, and if it has the workbook.
    fn ask(
        &mut self,
        shared: &Shared,
        edits: Option<Vec<(usize, CellInput)>>,
        alone: Option<Place>,
    ) -> Result<Outcome, Ended> {
        let batch = |has_workbook: bool| match edits.filter(|_| has_workbook) {
            Some(edits) => {
                self.has_new_formulas |= edits.iter().any(|(_, cell)| cell.input.is_formula());
                Batch { load: None, edits, alone }
            }
            None => {
                FULL_CALCULATIONS.fetch_add(1, Ordering::Relaxed);
                self.has_new_formulas = false;
                Batch { load: Some(self.over_limit.left_out(&self.workbook)), edits: Vec::new(), alone }
            }
        };
        match &mut self.engine {
            Running::Here(evaluator) => {
                let batch = batch(evaluator.is_some());
                let computed =
                    catch_unwind(AssertUnwindSafe(|| evaluator.get_or_insert_default().compute(batch)));
                computed.map_err(|_| Ended)?.map_err(|_| Ended)
            }
            Running::Elsewhere(pool) => pool
                .with_process(|process, is_own| shared.canceller.compute(process, &batch(is_own)))
                .map_err(|_| Ended),
        }
    }

    fn by_cell(&self, mut values: Values, computed: impl IntoIterator<Item = Computed>) -> Values {
        for Computed { sheet, row, col, value } in computed {
            let Some(sheet) = self.workbook.sheets.get(sheet) else { continue };
            if let Some(key) = sheet.key_at(row, col) {
                values.sheets.entry(sheet.id.clone()).or_default().insert(key, value);
            }
        }
        values
    }
}

/// Returns whether a workbook has any formula, in a cell or in a conditional format.
pub fn has_formulas(workbook: &Workbook) -> bool {
    let mut cells = workbook.sheets().iter().flat_map(|sheet| sheet.cells());
    cells.any(|(_, cell)| matches!(cell, Cell::Formula(_))) || !rule_formulas::of(workbook).is_empty()
}
