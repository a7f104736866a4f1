//! The readable snapshot of a document, the values of a workbook, and limits on concurrent exports.

use std::fmt;
use std::sync::{Arc, OnceLock};

use futures_util::future::BoxFuture;
use parking_lot::{Condvar, Mutex};
use rustidocs_calc::view::export::workbook_to_csv;
use rustidocs_calc::{Checkpoint, EvaluatorClient, Values, has_formulas};
use rustidocs_document::{Document, Kind, READ_ONLY_CLIENT, text};
use rustidocs_runtime::time::{Duration, timeout};
use rustidocs_sheet::Workbook;
use shared::limits::CALCULATIONS_MAX;
use shared::names::DocumentId;

use crate::auth::{Place, Places};
use crate::store::catalog::CatalogError;

/// Time limit for the start of a calculation, and then again for its values. It is longer than a calculation
/// may take.
pub const COMPUTE_DEADLINE: Duration = Duration::from_secs(20);

/// Permits for the calculations that run at the same time.
static CALCULATIONS: Permits = Permits { taken: Mutex::new(0), given_back: Condvar::new() };

/// Most exports for clients at the same time. One calculation stays free for saving.
const TURNS_MAX: usize = CALCULATIONS_MAX - 1;

/// Most reads of plain text at the same time. Each has its document in memory.
const TEXT_TURNS_MAX: usize = 16;

/// Most exports that wait for their turn.
const WAITING_MAX: usize = 256;

/// Time limit for the wait.
const TURN_DEADLINE: Duration = Duration::from_secs(20);

/// Limits concurrent exports for clients. An export may take a thread for a long time, and opening and saving
/// need these threads too.
#[derive(Debug)]
pub struct ExportLimiter {
    waiting: Places,
    turns: Places,
}

/// A workbook at one moment, which can be read on any thread.
pub struct WorkbookState {
    /// The content.
    pub workbook: Workbook,
    /// Its values, if a replica calculates them.
    pub checkpoint: Option<Checkpoint>,
}

/// Lets saves use the values of replicas, which belong to a higher layer.
#[derive(Default)]
pub struct LiveWorkbooks(OnceLock<Box<dyn Fn(DocumentId) -> LiveState + Send + Sync>>);

/// The [revision](Document::revision) and the state of a replica, if one is available.
pub type LiveState = BoxFuture<'static, Option<(u64, WorkbookState)>>;

/// Reasons why a document cannot be exported.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ExportError {
    /// The document is damaged.
    #[error("the document is damaged")]
    Damaged,
    /// The formulas were not calculated in time.
    #[error("the formulas were not calculated in time")]
    NotComputed,
}

impl From<ExportError> for CatalogError {
    fn from(error: ExportError) -> CatalogError {
        CatalogError::Damaged(error.to_string())
    }
}

/// Returns the value of `doc:{ID}`: plain text, or the values of all sheets as CSV.
///
/// # Errors
///
/// The document is damaged, or its formulas take too long.
pub fn readable(document: &Document) -> Result<String, ExportError> {
    match document.kind() {
        Kind::Text => text::plain(document).map_err(|_| ExportError::Damaged),
        Kind::Sheet => {
            WorkbookState::from(Workbook::read(document).map_err(|_| ExportError::Damaged)?).readable()
        }
    }
}

/// Like [`readable`], for a document that is encoded as one update.
///
/// # Errors
///
/// The document is damaged, or its formulas take too long.
pub fn readable_state(kind: Kind, update: &[u8]) -> Result<String, ExportError> {
    match kind {
        Kind::Text => {
            readable(&Document::load(kind, READ_ONLY_CLIENT, update).map_err(|_| ExportError::Damaged)?)
        }
        Kind::Sheet => {
            WorkbookState::from(Workbook::of_state(update).map_err(|_| ExportError::Damaged)?).readable()
        }
    }
}

impl From<Workbook> for WorkbookState {
    fn from(workbook: Workbook) -> WorkbookState {
        WorkbookState { workbook, checkpoint: None }
    }
}

impl WorkbookState {
    /// Blocks until the formulas are calculated. Without a checkpoint, each call calculates all of them.
    ///
    /// # Errors
    ///
    /// They take too long, or the replica has closed.
    pub fn values(&self) -> Result<Arc<Values>, ExportError> {
        if let Some(checkpoint) = &self.checkpoint {
            return checkpoint.wait(COMPUTE_DEADLINE).ok_or(ExportError::NotComputed);
        }
        if !has_formulas(&self.workbook) {
            return Ok(Arc::default());
        }
        let _permit = CALCULATIONS.take(COMPUTE_DEADLINE).ok_or(ExportError::NotComputed)?;
        let mut evaluator = EvaluatorClient::spawn(|| {}).map_err(|_| ExportError::NotComputed)?;
        evaluator.load(&self.workbook);
        evaluator.wait(COMPUTE_DEADLINE).ok_or(ExportError::NotComputed)
    }

    /// Returns the value of `doc:{ID}`. If the replica fails to deliver the values, they are calculated here.
    ///
    /// # Errors
    ///
    /// The formulas take too long.
    pub fn readable(mut self) -> Result<String, ExportError> {
        self.checkpoint.take_if(|checkpoint| checkpoint.wait(COMPUTE_DEADLINE).is_none());
        Ok(workbook_to_csv(&self.workbook, &*self.values()?))
    }
}

impl LiveWorkbooks {
    /// Sets the function that finds replicas. Only the first call has an effect.
    pub fn provide(&self, find: impl Fn(DocumentId) -> LiveState + Send + Sync + 'static) {
        self.0.get_or_init(|| Box::new(find));
    }

    /// Returns the revision and the state of a workbook's replica, opening it if possible.
    pub async fn state(&self, id: &DocumentId) -> Option<(u64, WorkbookState)> {
        self.0.get()?(id.clone()).await
    }
}

impl fmt::Debug for LiveWorkbooks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LiveWorkbooks")
    }
}

impl ExportLimiter {
    /// Makes the turns of work that may take long, such as the values of a sheet.
    pub fn for_long_work() -> ExportLimiter {
        ExportLimiter::new(TURNS_MAX, TURNS_MAX - 1)
    }

    /// Makes the turns of plain text, which is quick.
    pub fn for_text() -> ExportLimiter {
        ExportLimiter::new(TEXT_TURNS_MAX, TEXT_TURNS_MAX / 4)
    }

    fn new(all: usize, per_person: usize) -> ExportLimiter {
        ExportLimiter {
            waiting: Places::new(WAITING_MAX, WAITING_MAX / 2),
            turns: Places::new(all, per_person),
        }
    }

    /// Waits for a turn of this [holder](crate::auth::Claims::holder). It ends when the place is dropped.
    ///
    /// # Errors
    ///
    /// [`CatalogError::Busy`] if too many wait already, or the turn does not come in time.
    pub async fn take(&self, holder: Option<String>) -> Result<Place, CatalogError> {
        let _waiting = self.waiting.try_take(holder.clone()).ok_or(CatalogError::Busy)?;
        timeout(TURN_DEADLINE, self.turns.take(holder)).await.map_err(|_| CatalogError::Busy)
    }
}

/// Limits the number of calculations that run at the same time.
struct Permits {
    taken: Mutex<usize>,
    given_back: Condvar,
}

/// Permit for one calculation.
struct Permit(&'static Permits);

impl Permits {
    /// Waits for a permit, up to the given time.
    fn take(&'static self, at_most: Duration) -> Option<Permit> {
        let mut taken = self.taken.lock();
        let all_taken = |taken: &mut usize| *taken >= CALCULATIONS_MAX;
        if self.given_back.wait_while_for(&mut taken, all_taken, at_most).timed_out() {
            return None;
        }
        *taken += 1;
        Some(Permit(self))
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        *self.0.taken.lock() -= 1;
        self.0.given_back.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn exports_take_turns_and_too_many_are_refused() {
        let turns = ExportLimiter::for_long_work();
        let mut running = Vec::new();
        for _ in 0..TURNS_MAX {
            running.push(turns.take(None).await.unwrap());
        }
        let mut waiting: Vec<_> = (0..WAITING_MAX).map(|_| Box::pin(turns.take(None))).collect();
        assert!(waiting.iter_mut().all(|turn| turn.now_or_never().is_none()));
        assert!(matches!(turns.take(None).await, Err(CatalogError::Busy)));
        running.pop();
        assert!(waiting.remove(0).await.is_ok());
    }
}
