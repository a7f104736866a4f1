//! Readable snapshots, workbook values, and limits on concurrent exports.

use std::fmt;
use std::sync::{Arc, OnceLock};

use futures_util::future::BoxFuture;
use parking_lot::{Condvar, Mutex};
use rustidocs_calc::view::export::workbook_to_csv;
use rustidocs_calc::{Checkpoint, EvaluatorClient, Values, has_formulas};
use rustidocs_document::{Document, DocumentKind, READ_ONLY_CLIENT, text};
use rustidocs_runtime::time::{Duration, timeout};
use rustidocs_sheet::Workbook;
use shared::limits::CALCULATIONS_MAX;
use shared::names::DocumentId;

use crate::auth::{Holder, PermitPool, PoolPermit};
use crate::store::catalog::CatalogError;

/// Timeout applied separately to starting a calculation and to waiting for its results. It is longer than the
/// calculation time limit.
pub const COMPUTE_DEADLINE: Duration = Duration::from_secs(20);

/// Number of running calculations.
static CALCULATIONS: Mutex<usize> = Mutex::new(0);
static CALCULATION_ENDED: Condvar = Condvar::new();

/// Maximum number of concurrent client exports. One calculation permit is reserved for saving.
const TURNS_MAX: usize = CALCULATIONS_MAX - 1;

/// Maximum number of concurrent plain text reads. Each read keeps its document in memory.
const TEXT_TURNS_MAX: usize = 16;

/// Maximum queued exports.
const WAITING_MAX: usize = 256;

/// Timeout for a queued export.
const TURN_DEADLINE: Duration = Duration::from_secs(20);

/// Limits concurrent client exports. An export can tie up a thread for a long time, and opening and saving
/// need those threads too.
#[derive(Debug)]
pub struct ExportLimiter {
    waiting: PermitPool,
    turns: PermitPool,
}

/// A workbook snapshot that can be read on any thread.
pub struct WorkbookState {
    /// The content.
    pub workbook: Workbook,
    /// The workbook's formula values, if a replica is calculating them.
    pub checkpoint: Option<Checkpoint>,
}

/// Gives save jobs access to the formula values in replicas, which belong to a higher layer.
#[derive(Default)]
pub struct LiveWorkbooks(OnceLock<Box<dyn Fn(DocumentId, ReplicaUse) -> LiveState + Send + Sync>>);

/// Controls whether a save can open a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReplicaUse {
    /// Uses only a replica that is already open, or else the scratch copy for API writes.
    IfOpen,
    /// Opens the replica if there is capacity.
    Open,
}

/// The [revision](Document::revision) and the state of a replica, if one is available.
pub type LiveState = BoxFuture<'static, Option<(u64, WorkbookState)>>;

/// Reasons why a document cannot be exported.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ExportError {
    /// The document is corrupt.
    #[error("the document is corrupt")]
    Damaged,
    /// The formulas were not calculated in time.
    #[error("formulas are still being calculated: try again in a moment")]
    NotComputed,
}

impl From<ExportError> for CatalogError {
    fn from(error: ExportError) -> CatalogError {
        match error {
            ExportError::Damaged => CatalogError::Damaged(error.to_string()),
            ExportError::NotComputed => CatalogError::Calculating,
        }
    }
}

/// Returns the value of `doc:{ID}`: plain text, or the values of all sheets as CSV.
///
/// # Errors
///
/// Fails if the document is corrupt or formula evaluation times out.
pub fn readable_snapshot(document: &Document) -> Result<String, ExportError> {
    match document.kind() {
        DocumentKind::Text => text::plain_text(document).map_err(|_| ExportError::Damaged),
        DocumentKind::Sheet => {
            WorkbookState::from(Workbook::read(document).map_err(|_| ExportError::Damaged)?)
                .readable_snapshot()
        }
    }
}

/// Like [`readable_snapshot`], for a document that is encoded as one update.
///
/// # Errors
///
/// Fails if the document is corrupt or formula evaluation times out.
pub fn readable_snapshot_from_state(kind: DocumentKind, update: &[u8]) -> Result<String, ExportError> {
    match kind {
        DocumentKind::Text => readable_snapshot(
            &Document::load(kind, READ_ONLY_CLIENT, update).map_err(|_| ExportError::Damaged)?,
        ),
        DocumentKind::Sheet => {
            WorkbookState::from(Workbook::from_state(update).map_err(|_| ExportError::Damaged)?)
                .readable_snapshot()
        }
    }
}

impl From<Workbook> for WorkbookState {
    fn from(workbook: Workbook) -> WorkbookState {
        WorkbookState { workbook, checkpoint: None }
    }
}

impl WorkbookState {
    /// Blocks until the formulas are calculated. If there is no checkpoint, every call recalculates all
    /// formulas.
    ///
    /// # Errors
    ///
    /// Fails if the calculation times out or the replica has closed.
    pub fn values(&self) -> Result<Arc<Values>, ExportError> {
        if let Some(checkpoint) = &self.checkpoint {
            return checkpoint.wait(COMPUTE_DEADLINE).ok_or(ExportError::NotComputed);
        }
        if !has_formulas(&self.workbook) {
            return Ok(Arc::default());
        }
        let _permit = Permit::acquire().ok_or(ExportError::NotComputed)?;
        let mut evaluator = EvaluatorClient::spawn(|| {}).map_err(|_| ExportError::NotComputed)?;
        evaluator.load(&self.workbook);
        evaluator.wait(COMPUTE_DEADLINE).ok_or(ExportError::NotComputed)
    }

    /// Returns the value of `doc:{ID}`. If the replica cannot provide the values, they are calculated here.
    ///
    /// # Errors
    ///
    /// Fails if formula evaluation times out.
    pub fn readable_snapshot(mut self) -> Result<String, ExportError> {
        self.checkpoint.take_if(|checkpoint| checkpoint.wait(COMPUTE_DEADLINE).is_none());
        Ok(workbook_to_csv(&self.workbook, &*self.values()?))
    }
}

impl LiveWorkbooks {
    /// Sets the function that finds replicas. Only the first call has an effect.
    pub fn set_provider(&self, find: impl Fn(DocumentId, ReplicaUse) -> LiveState + Send + Sync + 'static) {
        self.0.get_or_init(|| Box::new(find));
    }

    /// Returns the revision and the state of a workbook's replica.
    pub async fn state(&self, id: &DocumentId, usage: ReplicaUse) -> Option<(u64, WorkbookState)> {
        self.0.get()?(id.clone(), usage).await
    }
}

impl fmt::Debug for WorkbookState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.workbook.fmt(f)
    }
}

impl fmt::Debug for LiveWorkbooks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LiveWorkbooks")
    }
}

impl ExportLimiter {
    /// Creates a limiter for slow work, such as evaluating a spreadsheet.
    pub fn for_slow_jobs() -> ExportLimiter {
        ExportLimiter::new(TURNS_MAX, TURNS_MAX - 1)
    }

    /// Creates a limiter for quick plain text exports.
    pub fn for_text() -> ExportLimiter {
        ExportLimiter::new(TEXT_TURNS_MAX, TEXT_TURNS_MAX / 4)
    }

    fn new(all: usize, per_person: usize) -> ExportLimiter {
        ExportLimiter {
            waiting: PermitPool::new(WAITING_MAX, WAITING_MAX / 2),
            turns: PermitPool::new(all, per_person),
        }
    }

    /// Acquires a permit for this [holder](crate::auth::Claims::holder). The permit is released when it is
    /// dropped.
    ///
    /// # Errors
    ///
    /// Returns [`CatalogError::Busy`] if the queue is full or the wait times out.
    pub async fn acquire(&self, holder: Option<Holder>) -> Result<PoolPermit, CatalogError> {
        let _waiting = self.waiting.try_acquire(holder.clone()).ok_or(CatalogError::Busy)?;
        timeout(TURN_DEADLINE, self.turns.acquire(holder)).await.map_err(|_| CatalogError::Busy)
    }
}

/// Permit for one calculation.
struct Permit;

impl Permit {
    /// Waits for a permit until [`COMPUTE_DEADLINE`] expires.
    fn acquire() -> Option<Permit> {
        let mut taken = CALCULATIONS.lock();
        let all_taken = |taken: &mut usize| *taken >= CALCULATIONS_MAX;
        if CALCULATION_ENDED.wait_while_for(&mut taken, all_taken, COMPUTE_DEADLINE).timed_out() {
            return None;
        }
        *taken += 1;
        Some(Permit)
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        *CALCULATIONS.lock() -= 1;
        CALCULATION_ENDED.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn unfinished_calculation_is_not_reported_as_corruption() {
        assert!(matches!(ExportError::NotComputed.into(), CatalogError::Calculating));
    }

    #[tokio::test]
    async fn exports_are_rejected_when_queue_is_full() {
        let turns = ExportLimiter::for_slow_jobs();
        let mut running = Vec::new();
        for _ in 0..TURNS_MAX {
            running.push(turns.acquire(None).await.unwrap());
        }
        let mut waiting: Vec<_> = (0..WAITING_MAX).map(|_| Box::pin(turns.acquire(None))).collect();
        assert!(waiting.iter_mut().all(|turn| turn.now_or_never().is_none()));
        assert!(matches!(turns.acquire(None).await, Err(CatalogError::Busy)));
        running.pop();
        assert!(waiting.remove(0).await.is_ok());
    }
}
