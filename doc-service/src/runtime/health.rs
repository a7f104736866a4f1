//! The health model behind `/healthz`, `/metrics`, `/cluster` and `doctor`
//! (`docs/decisions/partial-failures.md`).
//!
//! A single task runs all checks. It reads the primaries' settings every few seconds. On request, it also
//! queries every node and verifies that each shard can save a write. Concurrent callers share one check, and
//! the load is capped at two checks per second.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use parking_lot::Mutex;
use rustidocs_document::cluster::{ClusterReport, Problem};
use rustidocs_runtime::client::{Address, Client, ClientError, Command, DurabilityGuarantee, Shard};
use rustidocs_runtime::time::{Duration, Instant, sleep_until, timeout};
use tokio::sync::{Notify, watch};

use super::cluster_status;
use super::releases::{self, ReleaseReport};
use super::{problems, readiness};

/// Timeout for querying the primaries' settings and cluster state.
const ANSWER_MAX: Duration = Duration::from_secs(2);

/// Timeout for saving a write. Redis syncs its log once a second, and so does its replica.
const SAVED_MAX: Duration = Duration::from_secs(4);

/// Minimum time from the start of one check to the start of the next.
const CHECK_DISTANCE: Duration = Duration::from_millis(500);

/// How often the settings are polled when no check has been requested.
const LOOK_EVERY: Duration = Duration::from_secs(5);

/// How long a store's outage stays on record if the service that reported it stops, in seconds.
const STORE_OUTAGE_S: i64 = 60;

/// A place outside the cluster where a service stores data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ServiceStore {
    /// The object store.
    Objects,
    /// The search index.
    Index,
    /// The destination of scheduled backups.
    Backups,
}

impl ServiceStore {
    pub(super) const ALL: &[ServiceStore] = &[Self::Objects, Self::Index, Self::Backups];

    /// Returns the key of the set that lists the machines on which this store is failing.
    pub(super) fn outages_key(self) -> &'static str {
        match self {
            ServiceStore::Objects => "docs:store-outages",
            ServiceStore::Index => "docs:index-outages",
            ServiceStore::Backups => "docs:backup-outages",
        }
    }
}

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
    /// True until this machine's copies have caught up for the first time since it started.
    pub is_catching_up: bool,
    /// The versions that are running.
    pub releases: ReleaseReport,
}

/// The cluster's health, as observed by this service.
#[derive(Debug)]
pub struct Health {
    client: Client,
    asked: Notify,
    /// This machine's name, until its copies have caught up. A later lag does not count, or load balancers
    /// could drop all machines at once.
    starting_machine: Mutex<Option<String>>,
    /// The result of the last check.
    checked: watch::Sender<HealthReport>,
    /// The result of the last settings check.
    looked: watch::Sender<HealthResult>,
    /// The stores that this service cannot use.
    store_problems: Mutex<BTreeMap<ServiceStore, Problem>>,
}

impl Health {
    /// Creates a health monitor for the client's cluster. The status is initially unknown.
    pub fn new(client: Client) -> Health {
        let (saved, cluster) = (Err(HealthProblem::Silent), ClusterReport::default());
        Health {
            client,
            asked: Notify::new(),
            starting_machine: Mutex::default(),
            looked: watch::Sender::new(saved.clone()),
            checked: watch::Sender::new(HealthReport {
                saved,
                shard_errors: Vec::new(),
                cluster,
                is_catching_up: false,
                releases: ReleaseReport::default(),
            }),
            store_problems: Mutex::default(),
        }
    }

    /// Makes checks report [`HealthReport::is_catching_up`] until this machine's copies are in sync.
    pub fn expect_copies_on(&self, machine: &str) {
        *self.starting_machine.lock() = Some(machine.to_owned());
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
    pub async fn run(&self) -> ! {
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
        let status = async {
            let (nodes, cluster) = self.query_nodes().await;
            let releases = releases::report(&self.client.config(), &nodes).await;
            (nodes, cluster, releases)
        };
        let (shards, (nodes, mut cluster, releases)) = tokio::join!(biased; self.check_shards(), status);
        cluster.problems.extend(self.store_problems.lock().values().cloned());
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

        let mut starting = self.starting_machine.lock();
        let is_catching_up =
            starting.as_ref().is_some_and(|machine| !readiness::has_caught_up(machine, &nodes));
        // A shard that cannot save may have a new primary that this machine has yet to learn of.
        if !is_catching_up && shard_errors.is_empty() {
            *starting = None;
        }
        HealthReport { saved, shard_errors, cluster, is_catching_up, releases }
    }

    /// Returns the problems that nodes and services have reported, without performing test writes.
    pub async fn reported_problems(&self) -> Vec<Problem> {
        self.query_nodes().await.1.problems
    }

    /// Records whether the service on this machine can use a store. An outage is also stored in the cluster,
    /// so that every machine reports it.
    pub async fn record_store_status(&self, store: ServiceStore, machine: &str, is_available: bool) {
        let previous = match is_available {
            true => self.store_problems.lock().remove(&store),
            false => self.store_problems.lock().insert(store, problems::store_unavailable(store, machine)),
        };
        let was_available = previous.is_none();
        let command = |name| Command::new(name).key(store.outages_key());
        let commands = match (was_available, is_available) {
            (true, true) => return,
            (false, true) => vec![command("SREM").arg(machine)],
            (_, false) => vec![command("SADD").arg(machine), command("EXPIRE").int(STORE_OUTAGE_S)],
        };
        if let Err(error) = self.client.transaction(store.outages_key(), commands).await {
            tracing::debug!(%error, ?store, "failed to share the status of a store");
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
