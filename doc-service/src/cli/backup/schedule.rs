//! Takes backups at a fixed interval, on one service of the cluster (`docs/decisions/backups.md`).

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustidocs_runtime::client::{ClientError, Command};
use rustidocs_runtime::time::{Duration, Instant, now_ms, sleep, timeout};
use rustidocs_runtime::{rng, task};
use tokio::sync::{Mutex, oneshot};

use super::destination::Destination;
use super::record_backup;
use crate::config::BackupSettings;
use crate::runtime::fetch::Failure;
use crate::service::Service;

/// The key with the random id that is part of the names of this cluster's archives.
const ID_KEY: &str = "docs:{backups}:id";

/// The key with the start time of the last successful scheduled backup, in Unix milliseconds.
const TIME_KEY: &str = "docs:{backups}:time";

/// The key that exists while a service is taking a backup.
const LEASE_KEY: &str = "docs:{backups}:lease";

/// The lease's TTL. If its holder fails, the next backup is delayed by this long.
const LEASE_S: i64 = 60;

/// Interval for checking whether a backup is due, and for renewing the lease.
const CHECK_EVERY: Duration = Duration::from_secs(5);

/// The first and the longest delay before a service retries a failed backup.
const RETRY_DELAY_MIN: Duration = Duration::from_secs(60);
const RETRY_DELAY_MAX: Duration = Duration::from_secs(4 * 3_600);

/// Timeout for one backup.
const BACKUP_DEADLINE: Duration = Duration::from_secs(12 * 3_600);

/// One service's part in the cluster's backup schedule.
#[derive(Debug)]
pub struct Schedule {
    service: Arc<Service>,
    settings: BackupSettings,
    /// The value of the lease while this service holds it.
    holder: String,
    is_failing: AtomicBool,
    /// Locked by the thread that is writing an archive.
    writing: Arc<Mutex<()>>,
}

impl Schedule {
    /// Creates a schedule, which does nothing until it is run.
    pub fn new(service: Arc<Service>, settings: BackupSettings) -> Schedule {
        Schedule {
            service,
            settings,
            holder: rng::random_id(),
            is_failing: AtomicBool::new(false),
            writing: Arc::default(),
        }
    }

    /// Returns true if this service's last attempt failed, and no other service has taken the backup since.
    pub fn is_failing(&self) -> bool {
        self.is_failing.load(Ordering::Relaxed)
    }

    /// Takes the backups that are due until the future is dropped.
    pub async fn run(&self) -> ! {
        let mut retry_delay = RETRY_DELAY_MIN;
        let mut retry_at = Instant::now();
        loop {
            sleep(CHECK_EVERY.min(self.settings.every)).await;
            let is_current = match self.is_due().await {
                Ok(false) => Ok(true),
                _ if Instant::now() < retry_at => continue,
                Ok(true) => self.back_up_with_lease().await,
                Err(error) => Err(error.into()),
            };
            match is_current {
                Ok(false) => {}
                Ok(true) => {
                    tracing::debug!("no backup is due");
                    self.is_failing.store(false, Ordering::Relaxed);
                    retry_delay = RETRY_DELAY_MIN;
                }
                Err(error) => {
                    tracing::error!(%error, "the scheduled backup to {} failed", self.settings.destination);
                    self.is_failing.store(true, Ordering::Relaxed);
                    retry_at = Instant::now() + retry_delay.min(self.settings.every);
                    retry_delay = RETRY_DELAY_MAX.min(2 * retry_delay);
                }
            }
        }
    }

    /// Waits for a canceled backup to stop, and lets another service take over. Call it after dropping
    /// [`Schedule::run`], because the backup's thread needs the runtime.
    pub async fn finish(&self) {
        let _stopped = self.writing.lock().await;
        self.release_lease().await;
    }

    async fn is_due(&self) -> Result<bool, ClientError> {
        let last_ms = self.read(TIME_KEY).await?.parse().unwrap_or(0);
        // A time that was recorded with a wrong clock must not suspend the backups.
        Ok(Duration::from_millis(now_ms().abs_diff(last_ms)) >= self.settings.every)
    }

    /// Returns false if another service has the lease.
    async fn back_up_with_lease(&self) -> Result<bool, Failure> {
        if !self.hold_lease().await? {
            return Ok(false);
        }
        let done = tokio::select! {
            biased;
            () = self.renew_lease() => return Ok(false),
            done = timeout(BACKUP_DEADLINE, Box::pin(self.back_up())) => done,
        };
        self.release_lease().await;
        done.map_err(|_| "it did not finish in time")?.map(|()| true)
    }

    async fn back_up(&self) -> Result<(), Failure> {
        // Another service may have finished just before this one got the lease.
        if !self.is_due().await? {
            return Ok(());
        }
        let client = &self.service.client;
        let new_id = format!("{:016x}", rng::random_u64());
        client.call(Command::new("SET").key(ID_KEY).arg(new_id).arg("NX").idempotent()).await?;
        let cluster_id = u64::from_str_radix(&self.read(ID_KEY).await?, 16)?;

        let time_ms = now_ms();
        self.add_archive(cluster_id, time_ms).await?;
        client.call(Command::new("SET").key(TIME_KEY).arg(time_ms.to_string()).idempotent()).await?;
        record_backup(&self.service, time_ms).await;
        Ok(())
    }

    /// Writes an archive on another thread, because compression and file access block. Dropping the future
    /// cancels the work.
    async fn add_archive(&self, cluster_id: u64, time_ms: u64) -> Result<(), Failure> {
        let service = self.service.clone();
        let settings = self.settings.clone();
        let (_cancel_on_drop, canceled) = oneshot::channel::<()>();
        let writing = self.writing.clone().lock_owned().await;
        let work = move || {
            let _writing = writing;
            let destination = Destination::open(&service, &settings, cluster_id)?;
            tokio::runtime::Handle::current().block_on(async {
                tokio::select! {
                    biased;
                    _ = canceled => Err("it was canceled".into()),
                    added = Box::pin(destination.add(time_ms)) => added,
                }
            })
        };
        task::spawn_blocking(work).await?
    }

    /// Acquires or extends the lease. Returns false if another service has it.
    async fn hold_lease(&self) -> Result<bool, ClientError> {
        let acquire = Command::new("SET").key(LEASE_KEY).arg(&self.holder).arg("NX").arg("EX").int(LEASE_S);
        self.service.client.call(acquire.idempotent()).await?;
        if self.read(LEASE_KEY).await? != self.holder {
            return Ok(false);
        }
        self.service.client.call(Command::new("EXPIRE").key(LEASE_KEY).int(LEASE_S).idempotent()).await?;
        Ok(true)
    }

    /// Returns once another service has taken over the lease.
    async fn renew_lease(&self) {
        loop {
            sleep(CHECK_EVERY).await;
            if let Ok(false) = self.hold_lease().await {
                return;
            }
        }
    }

    async fn release_lease(&self) {
        if self.read(LEASE_KEY).await.is_ok_and(|holder| holder == self.holder) {
            // If this fails, the lease expires.
            let _ = self.service.client.call(Command::new("DEL").key(LEASE_KEY)).await;
        }
    }

    /// Returns the value of a key, or an empty string if it does not exist.
    async fn read(&self, key: &str) -> Result<String, ClientError> {
        let value = self.service.client.call(Command::new("GET").key(key)).await?;
        Ok(value.as_str().unwrap_or_default().to_owned())
    }
}
