//! The state that all threads of a run share: addresses, the phase, counters and violations.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use parking_lot::Mutex;
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{Cluster, Service, wait};
use rustidocs_runtime::time::{Duration, Instant};

use super::Clause;
use super::transport::Transport;

/// Delay between two attempts of something that takes a request.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(40);
/// How long the services may take to subscribe again after a node has recovered.
const RESUBSCRIBE_TIME: Duration = Duration::from_secs(1);
/// Number of violations that are printed for each clause and document.
const EXAMPLES_MAX: usize = 3;

/// The phases of a run, in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    /// Processes are killed and paused, and the workloads keep going.
    Faults,
    /// The workloads stop once they have completed enough rounds.
    Writing,
    /// Each typist types one last word, which must reach every subscriber.
    LastWords,
    Over,
}

/// A violation after which a workload cannot continue.
pub(super) struct Stuck(pub(super) Clause, pub(super) String);

pub(super) struct Run {
    pub(super) services: [String; 2],
    pub(super) nodes: Vec<String>,
    pub(super) has_faults: bool,
    /// Tells the workloads to skip their pauses, so that the next fault interrupts many writes.
    pub(super) is_fault_imminent: AtomicBool,
    /// The number of writes that are waiting for their answer.
    pub(super) in_flight: Mutex<BTreeMap<Transport, usize>>,
    phase: Mutex<Phase>,
    /// When the latest failure of a node ended. It is in the future while the failure lasts.
    node_recovered_at: Mutex<Instant>,
    /// The time of the latest start or end of a fault.
    disturbed_at: Mutex<Instant>,
    /// What has happened how often, by event and transport or document.
    counts: Mutex<BTreeMap<&'static str, BTreeMap<String, usize>>>,
    violations: Mutex<BTreeMap<(Clause, String), Vec<String>>>,
    started_at: Instant,
}

/// Ends the run when dropped, so that a panic does not wait for the other threads forever.
pub(super) struct EndOnDrop<'a>(&'a Run);

impl Drop for EndOnDrop<'_> {
    fn drop(&mut self) {
        self.0.enter(Phase::Over);
    }
}

impl Run {
    pub(super) fn new(cluster: &Cluster, services: &[Service; 2], has_faults: bool) -> Run {
        Run {
            services: services.each_ref().map(Service::address),
            nodes: cluster.addresses(),
            has_faults,
            is_fault_imminent: AtomicBool::new(false),
            in_flight: Mutex::default(),
            phase: Mutex::new(if has_faults { Phase::Faults } else { Phase::Writing }),
            node_recovered_at: Mutex::new(Instant::now()),
            disturbed_at: Mutex::new(Instant::now()),
            counts: Mutex::default(),
            violations: Mutex::default(),
            started_at: Instant::now(),
        }
    }

    pub(super) fn phase(&self) -> Phase {
        *self.phase.lock()
    }

    pub(super) fn enter(&self, phase: Phase) {
        println!("{:5.1} s: {phase:?}", self.seconds());
        *self.phase.lock() = phase;
    }

    pub(super) fn end_on_drop(&self) -> EndOnDrop<'_> {
        EndOnDrop(self)
    }

    /// Returns the time since the start of the run.
    pub(super) fn seconds(&self) -> f32 {
        self.started_at.elapsed().as_secs_f32()
    }

    /// Returns true if a wait that began at this moment has timed out. Each fault restarts the timeout,
    /// because consecutive faults can hit every attempt.
    pub(super) fn is_overdue(&self, started_at: Instant) -> bool {
        let undisturbed_since = started_at.max(*self.disturbed_at.lock());
        undisturbed_since.elapsed() > wait::TIMEOUT || self.phase() == Phase::Over
    }

    /// Records the start or the end of a fault.
    pub(super) fn record_disturbance(&self) {
        *self.disturbed_at.lock() = Instant::now();
    }

    /// Runs `fail`, which makes a node fail and waits for the cluster to recover.
    pub(super) fn during_node_failure(&self, fail: impl FnOnce()) {
        *self.node_recovered_at.lock() = Instant::now() + 10 * wait::TIMEOUT;
        fail();
        *self.node_recovered_at.lock() = Instant::now() + RESUBSCRIBE_TIME;
    }

    /// Returns true if a node has been down since then. Pub/sub can lose messages in that case.
    pub(super) fn has_node_failed_since(&self, moment: Instant) -> bool {
        *self.node_recovered_at.lock() > moment
    }

    /// Waits between two rounds of a workload, which keeps the documents small in a long run.
    pub(super) fn pause(&self, rng: &mut Rng) {
        let until = Instant::now() + Duration::from_millis(1_000 + rng.below(3_000));
        while Instant::now() < until
            && self.phase() == Phase::Faults
            && !self.is_fault_imminent.load(Ordering::Relaxed)
        {
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// Calls `attempt` until it succeeds. Returns its last error if it never does.
    pub(super) fn poll<T>(
        &self,
        clause: Clause,
        mut attempt: impl FnMut() -> Result<T, String>,
    ) -> Result<T, Stuck> {
        let started_at = Instant::now();
        loop {
            // An attempt that a fault has delayed is not the last one.
            let is_last = self.is_overdue(started_at);
            match attempt() {
                Ok(value) => return Ok(value),
                Err(error) if is_last => return Err(Stuck(clause, format!("timed out: {error}"))),
                Err(_) => thread::sleep(POLL_INTERVAL),
            }
        }
    }

    /// Counts an event of a transport or document.
    pub(super) fn count(&self, event: &'static str, subject: &str, times: usize) {
        *self.counts.lock().entry(event).or_default().entry(subject.to_owned()).or_default() += times;
    }

    /// Returns how often an event was counted.
    pub(super) fn counted(&self, event: &str, subject: &str) -> usize {
        self.counts.lock().get(event).and_then(|counts| counts.get(subject)).copied().unwrap_or(0)
    }

    /// Records a violation. The run continues, so that it reports every clause that fails.
    pub(super) fn report(&self, clause: Clause, document: &str, detail: String) {
        let detail = format!("at {:.1} s: {detail}", self.seconds());
        let mut violations = self.violations.lock();
        let details = violations.entry((clause, document.to_owned())).or_default();
        // The summary is lost if the test is killed.
        if details.is_empty() {
            println!("{clause:?} in {document} {detail}");
        }
        details.push(detail);
    }

    /// Prints the counters, and panics if there was a violation.
    pub(super) fn finish(&self) {
        for (event, counts) in self.counts.lock().iter() {
            println!("{event}: {counts:?}");
        }

        let mut summary = String::new();
        for ((clause, document), details) in self.violations.lock().iter() {
            summary += &format!("{clause:?} in {document} ({}):\n", details.len());
            for detail in details.iter().take(EXAMPLES_MAX) {
                summary += &format!("    {detail}\n");
            }
        }
        assert!(summary.is_empty(), "the contract was violated:\n{summary}");
    }
}

/// Returns a random element.
pub(super) fn pick<'a, T>(rng: &mut Rng, choices: &'a [T]) -> &'a T {
    &choices[rng.below(choices.len() as u64) as usize]
}
