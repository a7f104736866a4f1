//! Reports whether documents can currently be edited and saved.
//!
//! A single task runs all checks. It reads the primaries' settings every few seconds and, on request, also
//! verifies that each primary can save a write. Concurrent callers share one check, and checks are rate
//! limited. As a result, the status is never stale, and the load is capped at two checks per second.

use std::convert::Infallible;
use std::sync::atomic::{AtomicBool, Ordering};

use rustidocs_runtime::client::{Address, Client, ClientError, Command, DurabilityGuarantee};
use rustidocs_runtime::time::{Duration, Instant, sleep_until, timeout};
use tokio::sync::{Notify, watch};

/// Timeout for querying the primaries' settings and cluster state.
const ANSWER_MAX: Duration = Duration::from_secs(2);

/// Timeout for saving a write. Redis syncs its log once a second, and so does its replica.
const SAVED_MAX: Duration = Duration::from_secs(4);

/// Minimum time from the start of one check to the start of the next.
const CHECK_DISTANCE: Duration = Duration::from_millis(500);

/// How often the settings are polled when no check has been requested.
const LOOK_EVERY: Duration = Duration::from_secs(5);

/// Reasons why edits cannot currently be saved.
#[derive(Debug, Clone, thiserror::Error)]
pub enum HealthProblem {
    /// A primary is not responding.
    #[error("the cluster did not respond within {ANSWER_MAX:?}")]
    Silent,
    /// A primary reports that slots are not served.
    #[error("{0} reports that the cluster is down")]
    Down(Address),
    /// A primary rejected the request, failed, or has an unsafe setting.
    #[error("cluster error: {0}")]
    Cluster(#[from] ClientError),
}

/// The durability guarantee for *saved* edits, or the reason why edits cannot be saved.
pub type HealthResult = Result<DurabilityGuarantee, HealthProblem>;

/// The cluster's health, as observed by this service.
#[derive(Debug)]
pub struct Health {
    client: Client,
    asked: Notify,
    /// The result of the last check.
    checked: watch::Sender<HealthResult>,
    /// The result of the last settings check.
    looked: watch::Sender<HealthResult>,
    /// True if the last check found slots with corrupt files.
    is_damaged: AtomicBool,
}

impl Health {
    /// Creates a health monitor for the client's cluster. The status is initially unknown.
    pub fn new(client: Client) -> Health {
        let unknown = || watch::Sender::new(Err(HealthProblem::Silent));
        Health {
            client,
            asked: Notify::new(),
            checked: unknown(),
            looked: unknown(),
            is_damaged: AtomicBool::new(false),
        }
    }

    /// Waits for the next check by [`Health::run`], and returns its result.
    ///
    /// # Errors
    ///
    /// Fails if [`Health::check`] finds a problem.
    pub async fn request_check(&self) -> HealthResult {
        let mut checked = self.checked.subscribe();
        self.asked.notify_one();
        // The sender lives as long as `self`.
        let _ = checked.changed().await;
        checked.borrow().clone()
    }

    /// Subscribes to the results of settings checks.
    pub fn subscribe(&self) -> watch::Receiver<HealthResult> {
        self.looked.subscribe()
    }

    /// Runs requested checks, and polls the settings in between.
    pub async fn run(&self) -> Infallible {
        loop {
            let is_asked = timeout(LOOK_EVERY, self.asked.notified()).await.is_ok();
            let next = Instant::now() + CHECK_DISTANCE;
            if is_asked {
                let verdict = self.check().await;
                self.checked.send_modify(|last| *last = verdict);
            } else {
                // `check_settings` has already logged the result.
                let _ = self.check_settings().await;
            }
            sleep_until(next).await;
        }
    }

    /// Reads the settings, and verifies that every primary can save a test write.
    ///
    /// # Errors
    ///
    /// Returns [`HealthProblem::Down`] if a node reports that the cluster is down, or
    /// [`HealthProblem::Cluster`] if the write is not saved in time. Errors from [`Health::check_settings`]
    /// are passed through.
    pub async fn check(&self) -> HealthResult {
        let meaning = self.check_settings().await?;
        timeout(ANSWER_MAX, self.check_cluster()).await.unwrap_or(Err(HealthProblem::Silent))?;
        self.client.verify_durable_writes(SAVED_MAX).await?;
        let damaged =
            timeout(ANSWER_MAX, self.damaged_slots()).await.map_err(|_| HealthProblem::Silent)??;
        self.is_damaged.store(!damaged.is_empty(), Ordering::Relaxed);
        Ok(meaning)
    }

    /// Returns true if the last check found corrupt slots. The remaining slots are still served.
    pub fn is_damaged(&self) -> bool {
        self.is_damaged.load(Ordering::Relaxed)
    }

    /// Returns the slots that primaries cannot read, such as `0-1023 of 10.0.0.1:7000`.
    ///
    /// # Errors
    ///
    /// Fails if a primary does not respond.
    pub async fn damaged_slots(&self) -> Result<Vec<String>, ClientError> {
        let mut slots = Vec::new();
        for (node, info) in self.client.call_all_primaries(&Command::new("INFO").arg("persistence")).await {
            let info = info?;
            let damaged = info
                .as_str()
                .unwrap_or_default()
                .lines()
                .find_map(|it| it.strip_prefix("aof_damaged_slots:"));
            slots.extend(damaged.map(|damaged| format!("{damaged} on {node}")));
        }
        Ok(slots)
    }

    /// Reads the settings of every primary. Logs the result if it has changed.
    ///
    /// # Errors
    ///
    /// Returns [`HealthProblem::Silent`] if the cluster times out, or [`HealthProblem::Cluster`] if a primary
    /// cannot be queried or has unsafe settings.
    pub async fn check_settings(&self) -> HealthResult {
        let verdict = match timeout(ANSWER_MAX, self.client.durability_guarantee()).await {
            Ok(meaning) => meaning.map_err(HealthProblem::from),
            Err(_) => Err(HealthProblem::Silent),
        };
        let before = self.looked.send_replace(verdict.clone());
        match (&verdict, before) {
            (Ok(now), Ok(before)) if *now == before => {}
            (Err(now), Err(before)) if now.to_string() == before.to_string() => {}
            (Ok(meaning), _) if meaning.is_on_disk() => {
                tracing::info!("durability of saved edits: {meaning}")
            }
            (Ok(meaning), _) => tracing::warn!("durability of saved edits: {meaning}"),
            (Err(problem), _) => tracing::warn!("edits cannot be saved right now: {problem}"),
        }
        verdict
    }

    async fn check_cluster(&self) -> Result<(), HealthProblem> {
        if !self.client.slot_map().is_cluster() {
            return Ok(());
        }
        let info = Command::new("CLUSTER").arg("INFO").idempotent();
        for (node, answer) in self.client.call_all_primaries(&info).await {
            if answer?.as_str().is_some_and(|text| text.contains("cluster_state:fail")) {
                return Err(HealthProblem::Down(node));
            }
        }
        Ok(())
    }
}
