//! The lock that lets one service at a time write to a document.
//!
//! The lock only prevents wasted work. If it expires or is lost in a failover, the journal still accepts just
//! one of two competing batches.

use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::rng;
use rustidocs_runtime::task::{self, JoinHandle};
use rustidocs_runtime::time::{Duration, Instant, sleep};
use shared::names::DocumentId;
use shared::resp::Value;

/// The lock's TTL. If its holder fails, other services' writes are delayed by at most this long.
const TTL: Duration = Duration::from_secs(3);

/// Interval at which the holder renews the lock.
const RENEW_EVERY: Duration = Duration::from_secs(1);

/// Maximum number of renewals, so that a service that hangs does not block the others permanently.
const RENEWALS_MAX: usize = 60;

/// Interval between attempts to acquire the lock.
const RETRY_EVERY: Duration = Duration::from_millis(10);

/// How long a failed attempt is remembered, so that the holder lets the waiting service go next.
const WAITER_TTL: Duration = Duration::from_millis(200);

/// Timeout for acquiring the lock.
const ACQUIRE_DEADLINE: Duration = Duration::from_secs(20);

/// A held lock, which is renewed until it is released or dropped.
#[derive(Debug)]
pub(super) struct WriteLock {
    id: DocumentId,
    token: String,
    renewal: JoinHandle<()>,
}

impl WriteLock {
    /// Waits for the lock. `reads` run in the transaction that acquires it, and their replies are returned.
    /// Returns `None` if other services hold the lock for too long.
    pub(super) async fn acquire(
        client: &Client,
        id: &DocumentId,
        reads: &[Command],
    ) -> Result<Option<(WriteLock, Vec<Value>)>, ClientError> {
        let key = id.write_lock_key();
        let token = rng::random_id();
        let deadline = Instant::now() + ACQUIRE_DEADLINE;
        let lock = Command::new("SET").key(&key).arg(&token).arg("NX").arg("PX").int(millis(TTL));
        let attempt = [&[lock.idempotent(), Command::new("GET").key(&key)], reads].concat();
        let wait = Command::new("SET").key(id.write_waiter_key()).arg(&token).arg("PX");
        let wait = wait.int(millis(WAITER_TTL)).idempotent();

        while Instant::now() < deadline {
            let replies = client.transaction(&key, attempt.clone()).await?;
            let replies: Vec<Value> =
                replies.into_iter().map(Value::into_result).collect::<Result<_, _>>()?;
            if let [_, holder, replies @ ..] = &replies[..]
                && (holder.as_str() == Some(&token) || is_ignored())
            {
                let renewal = task::spawn(renew(client.clone(), key));
                return Ok(Some((WriteLock { id: id.clone(), token, renewal }, replies.to_vec())));
            }
            client.call(wait.clone()).await?;
            sleep(RETRY_EVERY).await;
        }
        Ok(None)
    }

    /// Releases the lock. If that fails, the lock expires.
    pub(super) async fn release(self, client: &Client) {
        self.renewal.abort();
        let key = self.id.write_lock_key();
        let reads = vec![Command::new("GET").key(&key), Command::new("GET").key(self.id.write_waiter_key())];
        let mut is_contended = false;
        let decide = |replies: &[Value]| {
            let [holder, waiter] = replies else { return None };
            is_contended = waiter.as_str().is_some_and(|waiter| waiter != self.token);
            let is_held = holder.as_str() == Some(&self.token);
            is_held.then(|| vec![Command::new("DEL").key(&key)])
        };
        if let Err(error) = client.watched_transaction(&[&key], reads, decide).await {
            tracing::debug!(document = %self.id, %error, "failed to release the write lock");
        }

        // Otherwise, a busy service would always get the lock back first.
        if is_contended {
            sleep(2 * RETRY_EVERY).await;
        }
    }
}

impl Drop for WriteLock {
    fn drop(&mut self) {
        self.renewal.abort();
    }
}

/// Extends the lock. If the lock has changed hands, this extends the new holder's, which is harmless.
async fn renew(client: Client, key: String) {
    for _ in 0..RENEWALS_MAX {
        sleep(RENEW_EVERY).await;
        let _ = client.call(Command::new("PEXPIRE").key(&key).int(millis(TTL)).idempotent()).await;
    }
}

/// Returns true if the simulation has injected the bug that lets services write at the same time.
pub(super) fn is_ignored() -> bool {
    #[cfg(feature = "sim")]
    return rustidocs_runtime::sim::trigger_bug("write-out-of-turn");
    #[cfg(not(feature = "sim"))]
    false
}

fn millis(time: Duration) -> i64 {
    i64::try_from(time.as_millis()).unwrap_or(i64::MAX)
}
