//! Long work on the document, such as pasting 50,000 rows. Another thread does it, so that the window never
//! stands still.
//!
//! The window waits for a moment. By then almost every edit is done, and is shown at once. If it takes
//! longer, the window goes on, and shows the document as it was. Further edits wait in order until the
//! document is back: first those of the person, then those of others. An edit of cells that have moved
//! meanwhile is refused.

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

/// Longest time for which the window waits for an edit. It is short enough that no frame is late.
const TIMEOUT: Duration = Duration::from_millis(8);

pub(crate) const MOVED: &str =
    msgid("The cells have moved meanwhile, so this was not done. Please do it again.");

pub(crate) const NOT_DONE: &str =
    msgid("You may not change this sheet any more, so your last action was not done.");

/// Most jobs that wait for the thread. Only one of them has the document, and the others free memory.
const JOBS_MAX: usize = 64;

/// Time without jobs after which the thread gives free memory back to the system.
const IDLE_AFTER: Duration = Duration::from_millis(500);

/// Stack size of the thread, bytes: that of the window's own thread.
const STACK_BYTES: usize = 8 * 1024 * 1024;

type Job = Box<dyn FnOnce() + Send>;
type Act = Box<dyn FnOnce(&Rc<Binding>)>;

/// The thread for the document, and everything that waits for it.
pub(crate) struct BackgroundJobs {
    thread: mpsc::SyncSender<Job>,
    /// Ends the current work. It has a number, because later work may have begun when its end is told.
    current: RefCell<Option<(u64, Act)>>,
    begun: Cell<u64>,
    /// Edits of the person.
    waiting: RefCell<VecDeque<(Places, Act)>>,
    /// Updates of others.
    updates: RefCell<Vec<Bytes>>,
    pub(crate) timeout: Cell<Duration>,
}

/// The order of the cells in sheets that the person sees. Positions mean the same cells as long as it is the
/// same.
#[derive(Debug, Clone)]
pub(crate) struct Places(Vec<(SheetId, Arc<Order>, Arc<Order>)>);

impl Places {
    /// For an edit that finds its cells wherever they are.
    pub(crate) const ANY: Places = Places(Vec::new());
}

impl BackgroundJobs {
    pub(crate) fn new() -> BackgroundJobs {
        let (thread, jobs) = mpsc::sync_channel::<Job>(JOBS_MAX);
        let started = std::thread::Builder::new()
            .name("document".to_owned())
            .stack_size(STACK_BYTES)
            .spawn(move || do_jobs(&jobs));
        if let Err(error) = started {
            tracing::error!(%error, "no thread for the document");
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

    /// Does a job on the thread. Without a thread, the window does it.
    pub(crate) fn run(&self, job: Job) {
        if let Err(mpsc::SendError(job)) = self.thread.send(job) {
            job();
        }
    }
}

impl Drop for Binding {
    /// To free the memory of a large document takes long too.
    fn drop(&mut self) {
        let document = self.replica.get_mut().close();
        self.background.run(Box::new(move || drop(document)));
    }
}

impl Binding {
    /// Returns true while another thread has the document.
    pub(in crate::sheet) fn is_busy(&self) -> bool {
        self.background.current.borrow().is_some()
    }

    /// The current order of the cells of a sheet.
    pub(crate) fn places(&self, sheet: &SheetId) -> Places {
        Places(self.replica.borrow().workbook().sheet(sheet).map(orders).into_iter().collect())
    }

    /// The current order of all cells. Formulas name cells of any sheet.
    pub(crate) fn all_places(&self) -> Places {
        Places(self.replica.borrow().workbook().sheets().iter().map(orders).collect())
    }

    /// Returns true if positions still mean the same cells.
    pub(crate) fn are_same(&self, Places(places): &Places) -> bool {
        let replica = self.replica.borrow();
        places.iter().all(|(sheet, rows, cols)| {
            let sheet = replica.workbook().sheet(sheet);
            sheet.is_some_and(|sheet| sheet.rows().order() == rows && sheet.cols().order() == cols)
        })
    }

    /// Acts now, or when the document is back, if its cells are then still in the same places.
    pub(crate) fn when_back(self: &Rc<Self>, places: Places, act: impl FnOnce(&Rc<Binding>) + 'static) {
        if self.is_busy() {
            self.background.waiting.borrow_mut().push_back((places, Box::new(act)));
        } else {
            self.act_at(&places, act);
        }
    }

    /// The same for an edit. The person may lose the right to write before the document is back.
    pub(crate) fn change_when_back(
        self: &Rc<Self>,
        places: Places,
        act: impl FnOnce(&Rc<Binding>) + 'static,
    ) {
        self.when_back(places, move |binding| match binding.editable.get() {
            true => act(binding),
            false => (binding.report)(BindingEvent::Message(tr(NOT_DONE).into())),
        });
    }

    fn act_at(self: &Rc<Self>, places: &Places, act: impl FnOnce(&Rc<Binding>)) {
        match self.are_same(places) {
            true => act(self),
            false => (self.report)(BindingEvent::Message(tr(MOVED).into())),
        }
    }

    /// Keeps updates of others until the document is back. Returns false if it is here.
    pub(crate) fn keep(&self, updates: &[Bytes]) -> bool {
        let is_busy = self.is_busy();
        if is_busy {
            self.background.updates.borrow_mut().extend_from_slice(updates);
        }
        is_busy
    }

    /// Does something with the document on its thread, and then `then` in the window. If it takes long, it
    /// goes on after this call. The document must not be in a background job.
    pub(crate) fn work<T: Send + 'static>(
        self: &Rc<Self>,
        job: impl FnOnce(&mut SheetDocument) -> T + Send + 'static,
        then: impl FnOnce(&Rc<Binding>, T) + 'static,
    ) {
        self.set_year();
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
            binding.pin_formula();
            let before = binding.replica.borrow_mut().take_back(document);
            binding.background.run(Box::new(move || drop(before)));
            binding.follow_formula_if_idle();
            then(binding, result);
        };
        match outcome.recv_timeout(self.background.timeout.get()) {
            Err(mpsc::RecvTimeoutError::Timeout) => {}
            done => return end(self, done.ok()),
        }
        let number = self.begin_work(move |binding| end(binding, outcome.recv().ok()));
        let binding = Rc::downgrade(self);
        glib::spawn_future_local(async move {
            let _ = woken.await;
            if let Some(binding) = binding.upgrade() {
                binding.come_back(Some(number));
            }
        });
    }

    /// Lets all further edits wait for this work. Returns its number.
    fn begin_work(self: &Rc<Self>, end: impl FnOnce(&Rc<Binding>) + 'static) -> u64 {
        let number = self.background.begun.get() + 1;
        self.background.begun.set(number);
        self.background.current.replace(Some((number, Box::new(end))));
        (self.report)(BindingEvent::Busy(true));
        number
    }

    /// Acts on something that another program or thread sends. Further edits wait for it, because they come
    /// later. If the window cannot wait, it is done after them. The document must not be in a background job,
    /// and `sent` must have a deadline.
    pub(crate) fn expect<T: 'static>(
        self: &Rc<Self>,
        sent: impl Future<Output = T> + 'static,
        then: impl FnOnce(&Rc<Binding>, T) + 'static,
    ) {
        let number = self.begin_work(|_| {});
        let binding = Rc::downgrade(self);
        glib::spawn_future_local(async move {
            let sent = sent.await;
            let Some(binding) = binding.upgrade() else { return };
            let is_current = |current: &(u64, Act)| current.0 == number;
            if binding.background.current.borrow().as_ref().is_some_and(is_current) {
                binding
                    .background
                    .current
                    .replace(Some((number, Box::new(move |binding| then(binding, sent)))));
                binding.come_back(Some(number));
            } else {
                binding.when_back(Places::ANY, move |binding| then(binding, sent));
            }
        });
    }

    /// Waits until the document is back, and everything is done that waited for it.
    pub(crate) fn wait(self: &Rc<Self>) {
        while self.is_busy() {
            self.come_back(None);
        }
    }

    /// Ends the work with this number, or the current one, and does what has waited for it.
    fn come_back(self: &Rc<Self>, number: Option<u64>) {
        let is_meant = |current: &mut (u64, Act)| number.is_none_or(|number| number == current.0);
        let current = self.background.current.borrow_mut().take_if(is_meant);
        let Some((_, end)) = current else { return };
        end(self);
        while !self.is_busy() {
            let next = self.background.waiting.borrow_mut().pop_front();
            match next {
                Some((places, act)) => self.act_at(&places, act),
                None => break,
            }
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

/// Does jobs until the document is closed.
fn do_jobs(jobs: &mpsc::Receiver<Job>) {
    for first in jobs {
        first();
        while let Ok(job) = jobs.recv_timeout(IDLE_AFTER) {
            job();
        }
        // By itself, the allocator does this only while it is used.
        mimalloc::collect(true);
    }
}

fn orders(sheet: &Sheet) -> (SheetId, Arc<Order>, Arc<Order>) {
    (sheet.id().clone(), sheet.rows().order().clone(), sheet.cols().order().clone())
}
