//! The engine processes of all workbooks of a program.
//!
//! A process holds one workbook, so a formula that ends it harms no other. It stays with its workbook after a
//! calculation, and the next edit costs little. When there are many, the one that has rested longest goes to
//! another workbook, which must then be sent as a whole.

use std::collections::VecDeque;
use std::io::Result;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use shared::limits::{ENGINES_KEPT_MAX, ENGINES_MAX};

use super::process::{EngineProcess, Program};

/// Time for which a workbook waits for a busy process before it gets a further one. Many workbooks that are
/// opened at once share a few processes, and slow formulas of others hold up nobody for longer.
const BUSY_WAIT: Duration = Duration::from_millis(250);

static POOL: Mutex<Pool> = Mutex::new(Pool { resting: VecDeque::new(), busy: 0 });
static FREED: Condvar = Condvar::new();

struct Pool {
    /// The one that was used last is at the back.
    resting: VecDeque<Resting>,
    busy: usize,
}

struct Resting {
    owner: u64,
    program: Program,
    process: EngineProcess,
}

/// The share of one workbook in the pool. Its resting process ends when this is dropped.
pub(crate) struct PoolClient {
    id: u64,
    program: Program,
}

/// Counts a process as busy.
struct Busy;

impl PoolClient {
    pub(crate) fn new(program: Program) -> PoolClient {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        PoolClient { id: NEXT.fetch_add(1, Ordering::Relaxed), program }
    }

    /// Lends a process to `work`, which is also told if the process still has this workbook. After an error,
    /// the process ends.
    pub(crate) fn with_process<T>(
        &self,
        work: impl FnOnce(&mut EngineProcess, bool) -> Result<T>,
    ) -> Result<T> {
        let (busy, resting) = self.take();
        let (mut process, is_own) = match resting.filter(|it| it.program == self.program && it.process.is_alive()) {
            Some(Resting { owner, process, .. }) => (process, owner == self.id),
            None => (EngineProcess::start(&self.program).inspect_err(|error| {
                tracing::error!(%error, program = %self.program.path.display(), "formulas cannot be computed");
            })?, false),
        };
        let done = work(&mut process, is_own)?;
        let mut pool = POOL.lock();
        pool.resting.push_back(Resting { owner: self.id, program: self.program.clone(), process });
        // The others may all be busy with slow formulas, so this one stays in any case.
        let is_over = pool.resting.len() > 1 && pool.resting.len() + pool.busy - 1 > ENGINES_KEPT_MAX;
        let surplus = pool.resting.pop_front_if(|_| is_over);
        drop(pool);
        drop((busy, surplus));
        Ok(done)
    }

    /// Ends the process that has this workbook.
    pub(crate) fn forget(&self) {
        let own = POOL.lock().remove(self.id);
        drop(own);
    }

    /// Waits for a turn. Without a resting process, the caller starts one.
    fn take(&self) -> (Busy, Option<Resting>) {
        let mut pool = POOL.lock();
        let mut resting = pool.remove(self.id);
        if resting.is_none() {
            // Calculations have a time limit, so the second wait ends too.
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
        (Busy, resting)
    }
}

impl Pool {
    fn remove(&mut self, owner: u64) -> Option<Resting> {
        self.resting.remove(self.resting.iter().position(|resting| resting.owner == owner)?)
    }
}

impl Drop for PoolClient {
    fn drop(&mut self) {
        self.forget();
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        POOL.lock().busy -= 1;
        FREED.notify_one();
    }
}
