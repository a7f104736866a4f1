//! Long-running document operations, such as pasting 50,000 rows. They run on a worker thread so that the UI
//! never freezes.
//!
//! The UI thread blocks briefly, which is long enough for almost every edit to finish and appear immediately.
//! If the job takes longer, the UI resumes and shows the previous state. Further edits are queued until the
//! job releases the document, and are then applied with local edits first. An edit to cells that have since
//! moved is rejected.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::rc::Rc;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use bytes::Bytes;
use gtk::glib;
use relm4::gtk;
use rustidocs_sheet::{Order, Sheet, SheetDocument, SheetId};
use tokio::sync::oneshot;

use crate::i18n::{msgid, tr};
use crate::sheet::binding::{Binding, BindingEvent};

/// How long the UI thread waits for an edit to finish. This is short enough to avoid dropping a frame.
const TIMEOUT: Duration = Duration::from_millis(8);

pub(crate) const MOVED: &str = msgid("Couldn’t apply your change because the cells have moved. Try again.");

pub(crate) const NOT_DONE: &str =
    msgid("Your last change wasn’t applied because you can no longer edit this spreadsheet.");

/// Maximum number of queued jobs. Only one job at a time uses the document; the rest just deallocate memory.
const JOBS_MAX: usize = 64;

/// Idle time after which the thread returns free memory to the OS.
const IDLE_AFTER: Duration = Duration::from_millis(500);

/// The thread's stack size in bytes, the same as the UI thread's.
const STACK_BYTES: usize = 8 * 1024 * 1024;

type Job = Box<dyn FnOnce() + Send>;
type Callback = Box<dyn FnOnce(&Rc<Binding>)>;

/// The document's worker thread and the edits that are waiting for it.
pub(crate) struct BackgroundJobs {
    thread: mpsc::SyncSender<Job>,
    /// The current job's id and completion callback. The id is needed because a later job may have started by
    /// the time completion is signaled.
    current: RefCell<Option<(u64, Callback)>>,
    begun: Cell<u64>,
    /// Local edits that are waiting for the current job to finish.
    waiting: RefCell<VecDeque<(OrderSnapshot, Callback)>>,
    /// Remote updates that are waiting for the current job to finish.
    updates: RefCell<Vec<Bytes>>,
    pub(crate) timeout: Cell<Duration>,
}

/// A snapshot of the displayed row and column order. As long as the order is unchanged, positions refer to
/// the same cells.
#[derive(Debug, Clone)]
pub(crate) struct OrderSnapshot(Vec<(SheetId, Arc<Order>, Arc<Order>)>);

impl OrderSnapshot {
    /// A snapshot that matches any order, used for edits that do not depend on cell positions.
    pub(crate) const ANY: OrderSnapshot = OrderSnapshot(Vec::new());
}

impl BackgroundJobs {
    pub(crate) fn new() -> BackgroundJobs {
        let (thread, jobs) = mpsc::sync_channel::<Job>(JOBS_MAX);
        let started = std::thread::Builder::new()
            .name("document".to_owned())
            .stack_size(STACK_BYTES)
            .spawn(move || worker_loop(&jobs));
        if let Err(error) = started {
            tracing::error!(%error, "failed to spawn the document thread");
        }
        BackgroundJobs {
            thread,
            current: RefCell::default(),
            begun: Cell::default(),
            waiting: RefCell::default(),
            updates: RefCell::default(),
            timeout: Cell::new(TIMEOUT),
        }
    }

    /// Runs a job on the worker thread, falling back to the UI thread if no worker is available.
    pub(crate) fn run(&self, job: Job) {
        if let Err(mpsc::SendError(job)) = self.thread.send(job) {
            job();
        }
    }
}

impl Drop for Binding {
    /// Frees the document on the worker thread, because freeing a large document is slow.
    fn drop(&mut self) {
        let document = self.replica.get_mut().close();
        self.background.run(Box::new(move || drop(document)));
    }
}

impl Binding {
    /// Returns true while a background job is using the document.
    pub(in crate::sheet) fn is_busy(&self) -> bool {
        self.background.current.borrow().is_some()
    }

    /// A sheet's current row and column order.
    pub(crate) fn order_snapshot(&self, sheet: &SheetId) -> OrderSnapshot {
        OrderSnapshot(
            self.replica.borrow().workbook().sheet(sheet).map(row_and_column_order).into_iter().collect(),
        )
    }

    /// Captures the row and column order of every sheet, since formulas can reference any sheet.
    pub(crate) fn full_order_snapshot(&self) -> OrderSnapshot {
        OrderSnapshot(self.replica.borrow().workbook().sheets().iter().map(row_and_column_order).collect())
    }

    /// Returns true if positions still refer to the same cells.
    pub(crate) fn is_order_unchanged(&self, OrderSnapshot(places): &OrderSnapshot) -> bool {
        let replica = self.replica.borrow();
        places.iter().all(|(sheet, rows, cols)| {
            let sheet = replica.workbook().sheet(sheet);
            sheet.is_some_and(|sheet| sheet.rows().order() == rows && sheet.cols().order() == cols)
        })
    }

    /// Runs an action immediately, or after the background job finishes, provided the affected cells have not
    /// moved.
    pub(crate) fn when_idle(
        self: &Rc<Self>,
        places: OrderSnapshot,
        act: impl FnOnce(&Rc<Binding>) + 'static,
    ) {
        if self.is_busy() {
            self.background.waiting.borrow_mut().push_back((places, Box::new(act)));
        } else {
            self.run_if_order_unchanged(&places, act);
        }
    }

    /// Like [`Self::when_idle`], but also checks write permission, which the user may lose before the
    /// background job finishes.
    pub(crate) fn edit_when_idle(
        self: &Rc<Self>,
        places: OrderSnapshot,
        act: impl FnOnce(&Rc<Binding>) + 'static,
    ) {
        self.when_idle(places, move |binding| match binding.editable.get() {
            true => act(binding),
            false => binding.show_message(tr(NOT_DONE)),
        });
    }

    fn run_if_order_unchanged(self: &Rc<Self>, places: &OrderSnapshot, act: impl FnOnce(&Rc<Binding>)) {
        match self.is_order_unchanged(places) {
            true => act(self),
            false => self.show_message(tr(MOVED)),
        }
    }

    /// Queues remote updates until the background job finishes. Returns false if no job is using the
    /// document.
    pub(crate) fn defer_updates(&self, updates: &[Bytes]) -> bool {
        let is_busy = self.is_busy();
        if is_busy {
            self.background.updates.borrow_mut().extend_from_slice(updates);
        }
        is_busy
    }

    /// Runs a job on the worker thread, then calls `then` on the UI thread. A slow job keeps running after
    /// this function returns. Must not be called while another job is using the document.
    pub(crate) fn run_job<T: Send + 'static>(
        self: &Rc<Self>,
        job: impl FnOnce(&mut SheetDocument) -> T + Send + 'static,
        then: impl FnOnce(&Rc<Binding>, T) + 'static,
    ) {
        self.set_default_year();
        let Some(mut document) = self.replica.borrow_mut().lend() else { return };
        let (back, outcome) = mpsc::sync_channel(1);
        let (wake, woken) = oneshot::channel::<()>();
        self.background.run(Box::new(move || {
            let result = job(&mut document);
            let _ = back.send((document, result));
            let _ = wake.send(());
        }));
        let end = move |binding: &Rc<Binding>, done: Option<(SheetDocument, T)>| {
            let Some((document, result)) = done else { return (binding.report)(BindingEvent::Failed) };
            binding.capture_formula_layout();
            let before = binding.replica.borrow_mut().reclaim(document);
            binding.background.run(Box::new(move || drop(before)));
            binding.update_references_if_idle();
            then(binding, result);
        };
        match outcome.recv_timeout(self.background.timeout.get()) {
            Err(mpsc::RecvTimeoutError::Timeout) => {}
            done => return end(self, done.ok()),
        }
        let number = self.begin_job(move |binding| end(binding, outcome.recv().ok()));
        let binding = Rc::downgrade(self);
        glib::spawn_future_local(async move {
            let _ = woken.await;
            if let Some(binding) = binding.upgrade() {
                binding.finish_job(Some(number));
            }
        });
    }

    /// Starts a job that all subsequent edits must wait for. Returns the job id.
    fn begin_job(self: &Rc<Self>, end: impl FnOnce(&Rc<Binding>) + 'static) -> u64 {
        let number = self.background.begun.get() + 1;
        self.background.begun.set(number);
        self.background.current.replace(Some((number, Box::new(end))));
        (self.report)(BindingEvent::Busy(true));
        number
    }

    /// Waits for a value from another application or thread and passes it to `then`. Later edits are queued
    /// to preserve their order, unless the UI needs them to be applied immediately. Must not be called while
    /// a background job is using the document. `sent` must have a timeout.
    pub(crate) fn await_external<T: 'static>(
        self: &Rc<Self>,
        sent: impl Future<Output = T> + 'static,
        then: impl FnOnce(&Rc<Binding>, T) + 'static,
    ) {
        let number = self.begin_job(|_| {});
        let binding = Rc::downgrade(self);
        glib::spawn_future_local(async move {
            let sent = sent.await;
            let Some(binding) = binding.upgrade() else { return };
            let then: Callback = Box::new(move |binding| then(binding, sent));
            if binding.background.current.borrow().as_ref().is_some_and(|current| current.0 == number) {
                binding.background.current.replace(Some((number, then)));
                binding.finish_job(Some(number));
            } else {
                binding.when_idle(OrderSnapshot::ANY, then);
            }
        });
    }

    /// Blocks until the background job and all queued work have finished.
    pub(crate) fn wait_until_idle(self: &Rc<Self>) {
        while self.is_busy() {
            self.finish_job(None);
        }
    }

    /// Completes the given job (the current job by default) and runs any work that was waiting for it.
    fn finish_job(self: &Rc<Self>, number: Option<u64>) {
        let is_meant = |current: &mut (u64, Callback)| number.is_none_or(|number| number == current.0);
        let current = self.background.current.borrow_mut().take_if(is_meant);
        let Some((_, end)) = current else { return };
        end(self);
        while !self.is_busy() {
            let next = self.background.waiting.borrow_mut().pop_front();
            let Some((places, act)) = next else { break };
            self.run_if_order_unchanged(&places, act);
        }
        if !self.is_busy() {
            let updates = self.background.updates.take();
            if !updates.is_empty() {
                self.receive(&updates);
            }
        }
        if !self.is_busy() {
            (self.report)(BindingEvent::Busy(false));
        }
    }
}

/// Runs jobs until the document is closed.
fn worker_loop(jobs: &mpsc::Receiver<Job>) {
    for first in jobs {
        first();
        while let Ok(job) = jobs.recv_timeout(IDLE_AFTER) {
            job();
        }
        // The allocator does not release memory automatically while the thread is idle.
        mimalloc::collect(true);
    }
}

fn row_and_column_order(sheet: &Sheet) -> (SheetId, Arc<Order>, Arc<Order>) {
    (sheet.id().clone(), sheet.rows().order().clone(), sheet.cols().order().clone())
}
