//! Calculates a workbook on another thread, never blocking the caller. Changes that arrive during a
//! calculation cancel it and are coalesced, unless a [`Checkpoint`] separates them.
//!
//! If a workbook has no formulas, the evaluator keeps no state and edits are not forwarded to it.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use rustidocs_sheet::{Workbook, WorkbookChange};

use super::calculator::{Calculation, Calculator};
use super::process::{Canceller, Interruptions, Program};
use super::queue::{CalcWorkItem, Edits, Slot, WorkQueue};
use crate::STACK_BYTES;
use crate::input::{CellInput, InputValue};
use crate::rule_formulas::{RuleEvaluator, VisibleCells};
use crate::value::Values;

/// Maximum number of edited cells that are sent individually. Beyond that, copying the whole workbook is
/// faster for the caller.
const EDITED_CELLS_MAX: usize = 2_000;

/// How long an evaluator's thread can be idle before it exits. The next change starts a new thread.
const THREAD_KEPT: Duration = Duration::from_secs(1);

/// Maximum number of calculations in a row that newer changes can cancel. Without a limit, nobody would see
/// new values while anyone is typing.
const CANCELLATIONS_MAX: usize = 3;

/// A handle to an evaluator. Dropping the handle cancels any running calculation.
pub struct EvaluatorClient {
    shared: Arc<Shared>,
    /// Number of workbooks and edits submitted so far.
    handed: u64,
    /// The number of conditional formatting requests so far.
    format_requests: u64,
    /// The cells of the latest such request, and the generation of its values.
    formatted: (VisibleCells, u64),
    /// True if the workbook has changed since that request.
    is_edited: bool,
}

/// The calculation state shown to users.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize, ts_rs::TS)]
#[serde(rename_all = "snake_case")]
pub enum CalcStatus {
    /// Everything is up to date.
    #[default]
    Done,
    /// Values or conditional formats are being calculated.
    Running,
    /// The values are up to date, but a conditional format exceeded a limit.
    FormatsSkipped,
}

/// A snapshot of the formula values as of a given change. The calculation may still be in progress.
pub struct Checkpoint {
    shared: Arc<Shared>,
    values: Arc<Slot>,
}

struct Shared {
    inbox: Mutex<Inbox>,
    arrived: Condvar,
    latest: Mutex<LatestValues>,
    computed: Condvar,
    canceller: Canceller,
    /// The thread holds this lock as long as it runs.
    calculator: Mutex<Calculator>,
    /// Conditional formats have their own thread and engine, so that they never delay values.
    rules: Mutex<RuleEvaluator>,
    rules_canceller: Canceller,
    on_values: Box<dyn Fn() + Send + Sync>,
}

#[derive(Default)]
struct LatestValues {
    values: Arc<Values>,
    /// The number of workbook loads and edits that are reflected in these values.
    generation: u64,
    /// The number of the latest conditional formatting request that is reflected in these values.
    format_request: u64,
    /// Set when the evaluator is dropped. The canceled calculation's result is meaningless.
    is_cancelled: bool,
}

#[derive(Default)]
struct Inbox {
    queue: WorkQueue,
    /// True if the worker discarded the last workbook because it had no formulas.
    is_forgotten: bool,
    has_thread: bool,
    /// The next conditional formatting request and its number. A newer request replaces it.
    formats: Option<(u64, Workbook, Arc<Values>, VisibleCells)>,
    has_format_thread: bool,
    ends: bool,
}

impl EvaluatorClient {
    /// Starts an evaluator. It calls `on_values` on its own thread whenever a calculation ends, so
    /// `on_values` should only wake another thread.
    ///
    /// # Errors
    ///
    /// Fails if the thread cannot be spawned.
    pub fn spawn(on_values: impl Fn() + Send + Sync + 'static) -> std::io::Result<EvaluatorClient> {
        EvaluatorClient::spawn_with(Program::current(), on_values)
    }

    /// Starts an evaluator whose engine runs in a `program` subprocess. If `program` is `None`, the engine
    /// runs on the evaluator's own thread without limits.
    ///
    /// # Errors
    ///
    /// Fails if the thread cannot be spawned.
    pub fn spawn_with(
        program: Option<Program>,
        on_values: impl Fn() + Send + Sync + 'static,
    ) -> std::io::Result<EvaluatorClient> {
        let shared = Arc::new(Shared {
            inbox: Mutex::default(),
            arrived: Condvar::new(),
            latest: Mutex::default(),
            computed: Condvar::new(),
            canceller: Canceller::default(),
            rules: Mutex::new(RuleEvaluator::new(program.clone())),
            rules_canceller: Canceller::default(),
            on_values: Box::new(on_values),
            calculator: Mutex::new(Calculator::new(program)),
        });
        shared.wake(&mut shared.inbox.lock())?;
        Ok(EvaluatorClient {
            shared,
            handed: 0,
            format_requests: 0,
            formatted: Default::default(),
            is_edited: false,
        })
    }

    /// Queues work. If the worker thread cannot be started, this is retried on the next change.
    fn submit(&self, inbox: &mut Inbox, work: CalcWorkItem) {
        inbox.queue.push(CalcWorkItem { generation: self.handed, ..work });
        if let Err(error) = self.shared.wake(inbox) {
            tracing::error!(%error, "the formula thread is not running");
        }
    }

    /// Submits a full workbook. Only its differences from the previous one are calculated.
    pub fn load(&mut self, workbook: &Workbook) {
        self.is_edited = true;
        let workbook = workbook.clone();
        self.handed += 1;
        let mut inbox = self.shared.inbox.lock();
        inbox.is_forgotten = false;
        self.submit(&mut inbox, CalcWorkItem { load: Some(workbook), ..CalcWorkItem::default() });
    }

    /// Submits a transaction's changes: individual cells, or the whole workbook if cells moved.
    pub fn apply_changes(&mut self, workbook: &Workbook, changes: &[WorkbookChange]) {
        let cells = |change: &WorkbookChange| {
            if let WorkbookChange::Cells(_, keys) = change { keys.len() } else { 0 }
        };
        let is_long = changes.iter().map(cells).sum::<usize>() > EDITED_CELLS_MAX;
        if is_long || changes.iter().any(WorkbookChange::moves_cells) {
            return self.load(workbook);
        }
        self.is_edited = true;
        let mut edits = Edits::new();
        for change in changes {
            if let WorkbookChange::Cells(id, keys) = change
                && let Some(sheet) = workbook.sheet(id)
            {
                let cells = keys.iter().filter_map(|key| CellInput::from_cell(workbook, sheet, *key));
                edits.extend(cells.map(|cell| ((id.clone(), cell.row, cell.col), cell.input)));
            }
        }
        if edits.is_empty() {
            return;
        }
        let mut inbox = self.shared.inbox.lock();
        if inbox.is_forgotten {
            drop(inbox);
            if edits.values().any(InputValue::is_formula) {
                self.load(workbook);
            }
            return;
        }
        self.handed += 1;
        self.submit(&mut inbox, CalcWorkItem { edits, ..CalcWorkItem::default() });
    }

    /// Requests the conditional formats of the visible cells, unless they are up to date. Call this after
    /// edits, scrolling and new values. Returns a number for [`has_formats`](Self::has_formats), or `None` if
    /// the request must be repeated later.
    pub fn request_formats(&mut self, workbook: &Workbook, visible: VisibleCells) -> Option<u64> {
        let (is_computed, values) = (self.has_computed(self.handed), self.values());
        let is_outdated = self.formatted.1 != values.generation || self.is_edited && is_computed;
        if visible == self.formatted.0 && (!is_outdated || visible == VisibleCells::default()) {
            return Some(self.format_requests);
        }
        if !is_computed && values.sheets.is_empty() {
            return None;
        }
        let (mut inbox, shared) = (self.shared.inbox.lock(), self.shared.clone());
        if !inbox.has_format_thread {
            let thread = std::thread::Builder::new().name("formats".to_owned()).stack_size(STACK_BYTES);
            thread.spawn(move || shared.evaluate_formats()).ok()?;
            inbox.has_format_thread = true;
        }
        self.format_requests += 1;
        (self.formatted, self.is_edited) = ((visible.clone(), values.generation), false);
        inbox.formats = Some((self.format_requests, workbook.clone(), values, visible));
        Some(self.format_requests)
    }

    /// Returns true if the latest values include the conditional formats of this request or a later one.
    pub fn has_formats(&self, request: u64) -> bool {
        self.shared.latest.lock().format_request >= request
    }

    /// Returns the calculation state.
    pub fn status(&self) -> CalcStatus {
        match self.has_computed(self.handed) && self.has_formats(self.format_requests) {
            false => CalcStatus::Running,
            true if self.values().has_skipped_formats() => CalcStatus::FormatsSkipped,
            true => CalcStatus::Done,
        }
    }

    /// Requests values that reflect exactly the changes submitted so far. Later changes wait for that
    /// calculation, so drop the checkpoint as soon as it is no longer needed.
    pub fn checkpoint(&self) -> Checkpoint {
        let values = Arc::new(Slot::new());
        if self.has_computed(self.handed) {
            values.get_or_init(|| self.values());
        } else {
            let work = CalcWorkItem { checkpoint: Arc::downgrade(&values), ..CalcWorkItem::default() };
            self.submit(&mut self.shared.inbox.lock(), work);
        }
        Checkpoint { shared: self.shared.clone(), values }
    }

    /// Returns the latest values. They may not include the latest edits.
    pub fn values(&self) -> Arc<Values> {
        self.shared.latest.lock().values.clone()
    }

    /// Returns the number of the latest submitted change.
    pub fn generation(&self) -> u64 {
        self.handed
    }

    /// Returns true if the latest values include the change with this [number](EvaluatorClient::generation).
    pub fn has_computed(&self, generation: u64) -> bool {
        self.shared.latest.lock().generation >= generation
    }

    /// Waits until all changes are calculated. Returns `None` on timeout.
    pub fn wait(&self, at_most: Duration) -> Option<Arc<Values>> {
        let mut latest = self.shared.latest.lock();
        let is_old = |latest: &mut LatestValues| latest.generation < self.handed;
        let waited = self.shared.computed.wait_while_for(&mut latest, is_old, at_most);
        (!waited.timed_out()).then(|| latest.values.clone())
    }
}

impl Checkpoint {
    /// Waits for the values. Returns `None` on timeout, or if the evaluator was dropped first.
    pub fn wait(&self, at_most: Duration) -> Option<Arc<Values>> {
        let is_pending = |latest: &mut LatestValues| self.values.get().is_none() && !latest.is_cancelled;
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
        self.shared.rules_canceller.cancel();
    }
}

impl Shared {
    /// Handles conditional formatting requests until there are none left.
    fn evaluate_formats(&self) {
        loop {
            let mut inbox = self.inbox.lock();
            let Some((request, workbook, values, visible)) = inbox.formats.take().filter(|_| !inbox.ends)
            else {
                inbox.has_format_thread = false;
                return;
            };
            drop(inbox);
            let rules = self.rules.lock().evaluate(&workbook, &values, &visible, &self.rules_canceller);
            let mut latest = self.latest.lock();
            latest.format_request = request;
            if *latest.values.rules != rules {
                Arc::make_mut(&mut latest.values).rules = Arc::new(rules);
            }
            drop(latest);
            (self.on_values)();
        }
    }

    fn wake(self: &Arc<Shared>, inbox: &mut Inbox) -> std::io::Result<()> {
        if !inbox.has_thread {
            let shared = self.clone();
            let thread = std::thread::Builder::new().name("evaluator".to_owned()).stack_size(STACK_BYTES);
            thread.spawn(move || shared.calculate_values())?;
            inbox.has_thread = true;
        }
        self.arrived.notify_one();
        Ok(())
    }

    /// Handles changes until there have been none for a while.
    fn calculate_values(&self) {
        let mut calculator = self.calculator.lock();
        let mut cancellations = 0;
        while let Some(work) = self.next_work(calculator.is_cold()) {
            // Work without changes asks for a checkpoint, or for loading a cold engine.
            let needs_engine =
                work.has_changes() || calculator.is_cold() && work.checkpoint.strong_count() == 0;
            let is_superseded = || {
                cancellations < CANCELLATIONS_MAX
                    && work.checkpoint.strong_count() == 0
                    && self.inbox.lock().queue.starts_with_changes()
            };
            let interruptions = Interruptions { canceller: &self.canceller, is_superseded: &is_superseded };
            let values =
                match needs_engine.then(|| calculator.calculate(work.load, work.edits, interruptions)) {
                    Some(Calculation::Superseded) => {
                        cancellations += 1;
                        continue;
                    }
                    Some(Calculation::Changed(values)) => Some(values),
                    Some(Calculation::Unchanged) | None => None,
                };
            cancellations = 0;

            if !calculator.has_formulas() && self.stop_forwarding_edits() {
                calculator.forget_workbook();
            }
            self.publish(values, work.generation, work.checkpoint.upgrade());
        }
    }

    /// Waits for work. Returns `None` if the thread should exit.
    fn next_work(&self, is_cold: bool) -> Option<CalcWorkItem> {
        let generation = self.latest.lock().generation;
        let mut inbox = self.inbox.lock();
        self.arrived.wait_while_for(&mut inbox, |inbox| inbox.queue.is_empty() && !inbox.ends, THREAD_KEPT);

        // A workbook that stays open will probably be edited, and the first edit should be as quick as any.
        let warm_up = is_cold.then(|| CalcWorkItem { generation, ..CalcWorkItem::default() });
        let work = inbox.queue.pop().or(warm_up).filter(|_| !inbox.ends);
        inbox.has_thread = work.is_some();
        work
    }

    /// Makes the caller keep its edits until one adds a formula. Returns false if some are already pending.
    fn stop_forwarding_edits(&self) -> bool {
        let mut inbox = self.inbox.lock();
        let is_idle = !inbox.queue.has_changes();
        inbox.is_forgotten |= is_idle;
        is_idle
    }

    /// Marks a generation as calculated. `values` is `None` if they have not changed.
    fn publish(&self, values: Option<Values>, generation: u64, checkpoint: Option<Arc<Slot>>) {
        let mut latest = self.latest.lock();
        latest.generation = generation;
        let before = values.map(|values| {
            let values = Values { generation, rules: latest.values.rules.clone(), ..values };
            std::mem::replace(&mut latest.values, Arc::new(values))
        });
        if let Some(slot) = checkpoint.filter(|_| !latest.is_cancelled) {
            slot.get_or_init(|| latest.values.clone());
        }
        drop(latest);
        drop(before);

        self.computed.notify_all();
        (self.on_values)();
    }
}

/// Returns whether any cell of a workbook has a formula.
pub fn has_formulas(workbook: &Workbook) -> bool {
    workbook.sheets().iter().any(|sheet| sheet.formulas().next().is_some())
}
