//! The health model behind `/healthz`, `/metrics`, `/cluster` and `doctor` (`docs/decisions/health.md`).
//!
//! A single task runs all checks. It reads the primaries' settings every few seconds. On request, it also
//! queries every node and verifies that each shard can save a write. Concurrent callers share one check, and
//! the load is capped at two checks per second.

use std::convert::Infallible;

use futures_util::future::join_all;
use parking_lot::Mutex;
use rustidocs_document::cluster::{ClusterReport, Problem};
use rustidocs_runtime::client::{Address, Client, ClientError, Command, DurabilityGuarantee, Shard};
use rustidocs_runtime::time::{Duration, Instant, sleep_until, timeout};
use tokio::sync::{Notify, watch};

use super::cluster_status::{self, STORE_OUTAGES_KEY};
use super::problems;

/// Timeout for querying the primaries' settings and cluster state.
const ANSWER_MAX: Duration = Duration::from_secs(2);

/// Timeout for saving a write. Redis syncs its log once a second, and so does its replica.
const SAVED_MAX: Duration = Duration::from_secs(4);

/// Minimum time from the start of one check to the start of the next.
const CHECK_DISTANCE: Duration = Duration::from_millis(500);

/// How often the settings are polled when no check has been requested.
const LOOK_EVERY: Duration = Duration::from_secs(5);

/// How long an object store outage stays on record if the service that reported it stops, in seconds.
const STORE_OUTAGE_S: i64 = 60;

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

/// The result of a health check.
#[derive(Debug, Clone)]
pub struct HealthReport {
    /// The guarantee of the shards that saved a test write, or an error if none did.
    pub saved: HealthResult,
    /// The error from each shard that failed to save a test write.
    pub shard_errors: Vec<HealthProblem>,
    /// The machines and their problems. Lists no machines if no node returned the cluster's layout.
    pub cluster: ClusterReport,
}

/// The cluster's health, as observed by this service.
#[derive(Debug)]
pub struct Health {
    client: Client,
    asked: Notify,
    /// The result of the last check.
    checked: watch::Sender<HealthReport>,
    /// The result of the last settings check.
    looked: watch::Sender<HealthResult>,
    /// Set while this service cannot reach the object store.
    store_problem: Mutex<Option<Problem>>,
}

impl Health {
    /// Creates a health monitor for the client's cluster. The status is initially unknown.
    pub fn new(client: Client) -> Health {
        let (saved, cluster) = (Err(HealthProblem::Silent), ClusterReport::default());
        Health {
            client,
            asked: Notify::new(),
            looked: watch::Sender::new(saved.clone()),
            checked: watch::Sender::new(HealthReport { saved, shard_errors: Vec::new(), cluster }),
            store_problem: Mutex::default(),
        }
    }

    /// Waits for the next check by [`Health::run`], and returns its result.
    pub async fn request_check(&self) -> HealthReport {
        let mut checked = self.checked.subscribe();
        self.asked.notify_one();
        // The sender lives as long as `self`.
        let _ = checked.changed().await;
        self.last_check()
    }

    /// Returns the result of the last requested check.
    pub fn last_check(&self) -> HealthReport {
        self.checked.borrow().clone()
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

    /// Queries every node, and verifies that every shard can save a test write.
    pub async fn check(&self) -> HealthReport {
        let (shards, (nodes, mut cluster)) = tokio::join!(biased; self.check_shards(), self.query_nodes());
        cluster.problems.extend(self.store_problem.lock().clone());
        let (mut guarantees, mut shard_errors) = (Vec::new(), Vec::new());
        for (primary, result) in shards {
            match result {
                Ok(guarantee) => guarantees.push(guarantee),
                Err(error) => {
                    cluster.problems.push(problems::not_saving(&primary, &error.to_string(), &nodes));
                    shard_errors.push(error);
                }
            }
        }
        cluster.problems.sort();
        cluster.problems.dedup();
        let saved = guarantees.into_iter().reduce(DurabilityGuarantee::weakest);
        let saved = saved.ok_or_else(|| shard_errors.first().cloned().unwrap_or(HealthProblem::Silent));
        HealthReport { saved, shard_errors, cluster }
    }

    /// Returns the problems that nodes and services have reported, without performing test writes.
    pub async fn reported_problems(&self) -> Vec<Problem> {
        self.query_nodes().await.1.problems
    }

    /// Records whether the service on this machine can reach the object store. An outage is also stored in
    /// the cluster, so that every machine reports it.
    pub async fn record_store_status(&self, machine: &str, is_available: bool) {
        let problem = (!is_available).then(|| problems::store_unavailable(machine));
        let was_available = std::mem::replace(&mut *self.store_problem.lock(), problem).is_none();
        let command = |name| Command::new(name).key(STORE_OUTAGES_KEY);
        let commands = match (was_available, is_available) {
            (true, true) => return,
            (false, true) => vec![command("SREM").arg(machine)],
            (_, false) => vec![command("SADD").arg(machine), command("EXPIRE").int(STORE_OUTAGE_S)],
        };
        if let Err(error) = self.client.transaction(STORE_OUTAGES_KEY, commands).await {
            tracing::debug!(%error, "failed to share the status of the object store");
        }
    }

    /// Reads the settings of every primary. Logs the result if it has changed.
    ///
    /// # Errors
    ///
    /// Returns [`HealthProblem::Silent`] if the cluster times out, or [`HealthProblem::Cluster`] if a primary
    /// cannot be queried or has unsafe settings.
    pub async fn check_settings(&self) -> HealthResult {
        let verdict = with_timeout(self.client.durability_guarantee()).await;
        let before = self.looked.send_replace(verdict.clone());
        match (&verdict, before) {
            (Ok(now), Ok(before)) if *now == before => {}
            (Err(now), Err(before)) if now.to_string() == before.to_string() => {}
            (Ok(meaning), _) if meaning.is_on_disk() => {
                tracing::info!("durability of saved edits: {meaning}")
            }
            (Ok(meaning), _) => tracing::warn!("durability of saved edits: {meaning}"),
            (Err(problem), _) => tracing::warn!("some or all edits cannot be saved right now: {problem}"),
        }
        verdict
    }

    async fn query_nodes(&self) -> (Vec<cluster_status::NodeStatus>, ClusterReport) {
        cluster_status::report(&self.client.config()).await
    }

    /// Checks each shard independently, because a failed shard does not affect documents on the others.
    async fn check_shards(&self) -> Vec<(Address, HealthResult)> {
        let map = self.client.slot_map();
        let checks =
            map.shards().iter().map(|shard| async { (shard.primary.clone(), self.check_shard(shard).await) });
        // The settings check keeps subscribers up to date while checks are being requested.
        tokio::join!(biased; self.check_settings(), join_all(checks)).1
    }

    async fn check_shard(&self, shard: &Shard) -> HealthResult {
        let guarantee = with_timeout(self.client.shard_guarantee(shard)).await?;
        if self.client.slot_map().is_cluster() {
            let info = Command::new("CLUSTER").arg("INFO").on_node(&shard.primary).idempotent();
            let info = with_timeout(self.client.call(info)).await?;
            if info.as_str().is_some_and(|text| text.contains("cluster_state:fail")) {
                return Err(HealthProblem::Down(shard.primary.clone()));
            }
        }
        self.client.verify_shard_writes(&shard.primary, SAVED_MAX).await?;
        Ok(guarantee)
    }
}

async fn with_timeout<T>(request: impl Future<Output = Result<T, ClientError>>) -> Result<T, HealthProblem> {
    Ok(timeout(ANSWER_MAX, request).await.map_err(|_| HealthProblem::Silent)??)
}
