//! A pool of engine processes shared by all workbooks.
//!
//! Each process holds one workbook, so a formula that crashes the process does not affect other workbooks.
//! The workbook stays loaded after a calculation, which makes the next edit cheap. When there are many
//! workbooks, the least recently used process is reassigned to another workbook, which must then be sent in
//! full.

use std::collections::VecDeque;
use std::io::Result;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use shared::limits::{ENGINES_KEPT_MAX, ENGINES_MAX};

use super::process::{EngineProcess, Interruptions, Program};
use crate::evaluator::{CalcBatch, CalcOutcome, Evaluator};

/// How long a workbook waits for a busy process before an extra process is started. Workbooks opened at the
/// same time share a few processes, and slow formulas in one workbook never delay another for longer than
/// this.
const BUSY_WAIT: Duration = Duration::from_millis(250);

static POOL: Mutex<Pool> = Mutex::new(Pool { resting: VecDeque::new(), busy: 0 });
static FREED: Condvar = Condvar::new();

struct Pool {
    /// Idle processes, ordered from least to most recently used.
    resting: VecDeque<IdleProcess>,
    busy: usize,
}

struct IdleProcess {
    owner: u64,
    program: Program,
    process: EngineProcess,
}

/// A workbook's handle to the pool. Dropping the handle kills the workbook's idle process.
pub(crate) struct PoolClient {
    id: u64,
    program: Program,
}

/// A guard that marks a process as busy until it is dropped.
struct BusyGuard;

/// The engine has exited or cannot be started.
pub(crate) struct EngineExited;

/// The running engine: on this thread, or in another process.
pub(crate) enum RunningEngine {
    /// An engine on this thread. It is `None` until there is a formula to evaluate, and after the engine has
    /// failed.
    Here(Option<Box<Evaluator>>),
    Elsewhere(PoolClient),
}

impl RunningEngine {
    pub(crate) fn new(program: Option<Program>) -> RunningEngine {
        program.map_or(RunningEngine::Here(None), |it| RunningEngine::Elsewhere(PoolClient::new(it)))
    }

    /// Frees the engine's workbook.
    pub(crate) fn unload(&mut self) {
        match self {
            RunningEngine::Here(evaluator) => *evaluator = None,
            RunningEngine::Elsewhere(pool) => pool.kill_process(),
        }
    }

    /// Hands over the engine's process with its workbook, if it runs in one. The next batch starts another.
    pub(super) fn detach(&mut self) -> Option<RunningEngine> {
        let RunningEngine::Elsewhere(pool) = self else { return None };
        let unloaded = RunningEngine::new(Some(pool.program.clone()));
        Some(std::mem::replace(self, unloaded))
    }

    /// Computes a batch. The argument of `batch` is true if the engine still has the previous workbook.
    pub(crate) fn compute(
        &mut self,
        interruptions: Interruptions<'_>,
        batch: impl FnOnce(bool) -> CalcBatch,
    ) -> std::result::Result<CalcOutcome, EngineExited> {
        match self {
            RunningEngine::Here(evaluator) => {
                let batch = batch(evaluator.is_some());
                let computed =
                    catch_unwind(AssertUnwindSafe(|| evaluator.get_or_insert_default().compute(batch)));
                computed.map_err(|_| EngineExited)
            }
            RunningEngine::Elsewhere(pool) => pool
                .with_process(|process, is_own| interruptions.compute(process, &batch(is_own)))
                .map_err(|_| EngineExited),
        }
    }
}

impl PoolClient {
    pub(crate) fn new(program: Program) -> PoolClient {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        PoolClient { id: NEXT.fetch_add(1, Ordering::Relaxed), program }
    }

    /// Calls `work` with a process and a flag indicating whether this workbook is still loaded in it. The
    /// process is killed on error.
    pub(crate) fn with_process<T>(
        &self,
        work: impl FnOnce(&mut EngineProcess, bool) -> Result<T>,
    ) -> Result<T> {
        let (busy, resting) = self.acquire();
        let program = self.program.path.display();
        let log = |error: &std::io::Error| tracing::error!(%error, %program, "failed to calculate formulas");
        let (mut process, is_own) =
            match resting.filter(|it| it.program == self.program && it.process.is_alive()) {
                Some(IdleProcess { owner, process, .. }) => (process, owner == self.id),
                None => (EngineProcess::start(&self.program).inspect_err(log)?, false),
            };
        let done = work(&mut process, is_own)?;
        let mut pool = POOL.lock();
        pool.resting.push_back(IdleProcess { owner: self.id, program: self.program.clone(), process });
        // All other processes may be busy with slow formulas, so always keep this one.
        let is_over = pool.resting.len() > 1 && pool.resting.len() + pool.busy - 1 > ENGINES_KEPT_MAX;
        let surplus = pool.resting.pop_front_if(|_| is_over);
        drop(pool);
        drop((busy, surplus));
        Ok(done)
    }

    /// Kills the process that has this workbook loaded.
    pub(crate) fn kill_process(&self) {
        let own = POOL.lock().remove(self.id);
        drop(own);
    }

    /// Waits for a permit. If there is no idle process, the caller starts one.
    fn acquire(&self) -> (BusyGuard, Option<IdleProcess>) {
        let mut pool = POOL.lock();
        let mut resting = pool.remove(self.id);
        if resting.is_none() {
            // Calculations have a timeout, so the second wait is bounded too.
            FREED.wait_while_for(
                &mut pool,
                |pool| pool.resting.is_empty() && pool.busy >= ENGINES_KEPT_MAX,
                BUSY_WAIT,
            );
            FREED.wait_while(&mut pool, |pool| pool.resting.is_empty() && pool.busy >= ENGINES_MAX);
            let is_full = pool.resting.len() + pool.busy >= ENGINES_KEPT_MAX;
            resting = pool.resting.pop_front_if(|_| is_full);
        }
        pool.busy += 1;
        (BusyGuard, resting)
    }
}

impl Pool {
    fn remove(&mut self, owner: u64) -> Option<IdleProcess> {
        self.resting.remove(self.resting.iter().position(|resting| resting.owner == owner)?)
    }
}

impl Drop for PoolClient {
    fn drop(&mut self) {
        self.kill_process();
    }
}

impl Drop for BusyGuard {
    fn drop(&mut self) {
        POOL.lock().busy -= 1;
        FREED.notify_one();
    }
}
