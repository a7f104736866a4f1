//! Tells if documents can be edited and saved now.
//!
//! One task makes all checks. Every few seconds it reads the settings of the primaries. When somebody asks,
//! it also saves a write on each of them. Everybody who waits gets the result of the same check, and checks
//! keep a distance. So no answer is old, and many questions make no more load than two a second.

use std::convert::Infallible;
use std::sync::atomic::{AtomicBool, Ordering};

use rustidocs_runtime::client::{Address, Client, ClientError, Command, SavedMeaning};
use rustidocs_runtime::time::{Duration, Instant, sleep_until, timeout};
use tokio::sync::{Notify, watch};

/// Time limit for the answers of the primaries about their settings and their cluster.
const ANSWER_MAX: Duration = Duration::from_secs(2);

/// Time limit for a saved write. Redis syncs its log once a second, and so does its replica.
const SAVED_MAX: Duration = Duration::from_secs(4);

/// Shortest time between the starts of two checks.
const CHECK_DISTANCE: Duration = Duration::from_millis(500);

/// Time between two looks at the settings while nobody asks.
const LOOK_EVERY: Duration = Duration::from_secs(5);

/// Reasons why edits cannot be saved now.
#[derive(Debug, Clone, thiserror::Error)]
pub enum HealthProblem {
    /// A primary does not answer.
    #[error("the cluster does not answer within {ANSWER_MAX:?}")]
    Silent,
    /// A primary reports that slots are not served.
    #[error("{0} says that the cluster is down")]
    Down(Address),
    /// A primary refuses, fails, or has an unsafe setting.
    #[error("the cluster: {0}")]
    Cluster(#[from] ClientError),
}

/// The meaning of *saved*, or the reason why nothing is saved.
pub type Verdict = Result<SavedMeaning, HealthProblem>;

/// The health of the cluster, as this service sees it.
#[derive(Debug)]
pub struct Health {
    client: Client,
    asked: Notify,
    /// The result of the last check.
    checked: watch::Sender<Verdict>,
    /// The result of the last look at the settings.
    looked: watch::Sender<Verdict>,
    /// True if the last check has found slots whose files are damaged.
    is_damaged: AtomicBool,
}

impl Health {
    /// Makes the health of the cluster behind this client. Nothing is known yet.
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

    /// Waits for the next check of [`Health::run`], and returns its result.
    ///
    /// # Errors
    ///
    /// The problem that [`Health::check`] found.
    pub async fn ask(&self) -> Verdict {
        let mut checked = self.checked.subscribe();
        self.asked.notify_one();
        // The sender lives as long as `self`.
        let _ = checked.changed().await;
        checked.borrow().clone()
    }

    /// Reports the result of each look at the settings.
    pub fn looks(&self) -> watch::Receiver<Verdict> {
        self.looked.subscribe()
    }

    /// Makes the checks that people ask for, and looks at the settings between them.
    pub async fn run(&self) -> Infallible {
        loop {
            let is_asked = timeout(LOOK_EVERY, self.asked.notified()).await.is_ok();
            let next = Instant::now() + CHECK_DISTANCE;
            if is_asked {
                let verdict = self.check().await;
                self.checked.send_modify(|last| *last = verdict);
            } else {
                // `look` has logged what it found.
                let _ = self.look().await;
            }
            sleep_until(next).await;
        }
    }

    /// Reads the settings, and saves a write on every primary.
    ///
    /// # Errors
    ///
    /// [`HealthProblem::Down`] if a node says that the cluster is down, and the errors of [`Health::look`].
    /// [`HealthProblem::Cluster`] also if the write is not saved in time.
    pub async fn check(&self) -> Verdict {
        let meaning = self.look().await?;
        timeout(ANSWER_MAX, self.check_cluster()).await.unwrap_or(Err(HealthProblem::Silent))?;
        self.client.prove_saving(SAVED_MAX).await?;
        let damaged =
            timeout(ANSWER_MAX, self.damaged_slots()).await.map_err(|_| HealthProblem::Silent)??;
        self.is_damaged.store(!damaged.is_empty(), Ordering::Relaxed);
        Ok(meaning)
    }

    /// Returns true if the last check has found damaged slots. The other slots are served.
    pub fn is_damaged(&self) -> bool {
        self.is_damaged.load(Ordering::Relaxed)
    }

    /// Returns the slots that primaries cannot read, such as `0-1023 of 10.0.0.1:7000`.
    ///
    /// # Errors
    ///
    /// A primary does not answer.
    pub async fn damaged_slots(&self) -> Result<Vec<String>, ClientError> {
        let mut slots = Vec::new();
        for (node, info) in self.client.each_primary(&Command::new("INFO").arg("persistence")).await {
            let info = info?;
            let damaged = info
                .as_str()
                .unwrap_or_default()
                .lines()
                .find_map(|it| it.strip_prefix("aof_damaged_slots:"));
            slots.extend(damaged.map(|damaged| format!("{damaged} of {node}")));
        }
        Ok(slots)
    }

    /// Reads the settings of every primary. Logs the result if it has changed.
    ///
    /// # Errors
    ///
    /// [`HealthProblem::Silent`] if the cluster does not answer in time, [`HealthProblem::Cluster`] if a
    /// primary cannot be asked or has unsafe settings.
    pub async fn look(&self) -> Verdict {
        let verdict = match timeout(ANSWER_MAX, self.client.saved_meaning()).await {
            Ok(meaning) => meaning.map_err(HealthProblem::from),
            Err(_) => Err(HealthProblem::Silent),
        };
        let before = self.looked.send_replace(verdict.clone());
        match (&verdict, before) {
            (Ok(now), Ok(before)) if *now == before => {}
            (Err(now), Err(before)) if now.to_string() == before.to_string() => {}
            (Ok(meaning), _) if meaning.is_on_disk() => tracing::info!("saved means: {meaning}"),
            (Ok(meaning), _) => tracing::warn!("saved means: {meaning}"),
            (Err(problem), _) => tracing::warn!("edits cannot be saved now: {problem}"),
        }
        verdict
    }

    async fn check_cluster(&self) -> Result<(), HealthProblem> {
        if !self.client.slot_map().is_cluster() {
            return Ok(());
        }
        let info = Command::new("CLUSTER").arg("INFO").idempotent();
        for (node, answer) in self.client.each_primary(&info).await {
            if answer?.as_str().is_some_and(|text| text.contains("cluster_state:fail")) {
                return Err(HealthProblem::Down(node));
            }
        }
        Ok(())
    }
}
