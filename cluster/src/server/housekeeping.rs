//! Housekeeping: expires keys, disconnects idle clients, samples INFO stats, reloads changed certificates,
//! and runs invalidations.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use rustidocs_runtime::task;
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::limits::{PARTITIONS, TLS_FILES_LOOK_MS};

use super::{access, invalidation, tracking};
use crate::bus::until_next_second;
use crate::command::pending_effects::PendingEffects;
use crate::commit;
use crate::config::validated::EvictionCriterion;
use crate::node::Node;
use crate::node::stats::Counter;

/// Per-worker key expiry interval, in milliseconds. Matches Redis with `hz` 10.
const EXPIRE_EVERY_MS: u64 = 100;

/// Maximum number of expired keys removed per lock acquisition. Removing this many takes a few dozen
/// microseconds.
const EXPIRE_KEYS_MAX: usize = 256;

/// Starts the housekeeping tasks.
pub fn start(node: &Arc<Node>) {
    let sieve = node.config().maxmemory_policy.by == EvictionCriterion::Sieve;
    for index in (0..PARTITIONS).filter(|_| sieve) {
        node.keyspace.set_sieve_enabled(index, true);
    }
    for worker in 0..node.workers.len() {
        node.workers.spawn_on(worker, expire_keys(Arc::clone(node), worker, sieve));
    }
    node.workers.spawn_on(0, disconnect_idle(Arc::clone(node)));
    node.workers.spawn_on(0, reload_certificates(Arc::clone(node)));
    node.workers.spawn_on(0, invalidation::run(Arc::clone(node)));
}

/// Waits until the next expiry check. A node that is alone sleeps while nothing is due, because on an idle
/// node, waking up is what takes CPU time.
async fn wait_for_work(node: &Node, worker: usize) {
    let shortest = time::sleep(Duration::from_millis(EXPIRE_EVERY_MS));
    if node.is_alone() {
        let now_ms = time::now_ms();
        let mut due_ms = now_ms + until_next_second().as_millis() as u64;
        let alarm = node.keyspace.alarm.set(due_ms);
        for index in (worker..PARTITIONS).step_by(node.workers.len()) {
            node.scripts.wait_idle().await;
            due_ms = due_ms.min(node.keyspace.lock(index).next_housekeeping_ms(due_ms));
        }
        let _ = time::timeout(Duration::from_millis(due_ms.saturating_sub(now_ms)), alarm).await;
    }
    shortest.await;
}

/// Reloads certificate files when they change.
async fn reload_certificates(node: Arc<Node>) {
    let mut last_error = None;
    loop {
        time::sleep(Duration::from_millis(TLS_FILES_LOOK_MS)).await;
        if !node.config().tls.is_enabled() {
            continue;
        }
        let reader = Arc::clone(&node);
        let Ok(renewed) = task::spawn_blocking(move || reader.tls.reload()).await else { continue };
        let now = renewed.as_ref().err().map(ToString::to_string);
        match renewed {
            Ok(true) => tracing::info!("reloaded the TLS certificates"),
            // The files may be mid-write. Log a repeated error only once.
            Err(error) if last_error != now => {
                tracing::warn!(%error, "cannot reload the TLS certificates; keeping the old ones")
            }
            _ => {}
        }
        last_error = now;
    }
}

/// Expires keys in the partitions whose index modulo the worker count is `worker`. Also wakes clients blocked
/// on slots that have moved, and handles switching to and from SIEVE. Worker 0 disconnects the clients whose
/// permissions were revoked by an ACL change that arrived through the log.
async fn expire_keys(node: Arc<Node>, worker: usize, mut has_sieve: bool) {
    let mut effects = PendingEffects::default();
    let mut users_version = node.users.version(&node.keyspace.globals);
    loop {
        wait_for_work(&node, worker).await;
        let version = node.users.version(&node.keyspace.globals);
        if worker == 0 && std::mem::replace(&mut users_version, version) != version {
            access::close_revoked(&node, None);
        }

        node.keyspace.update_size();
        let (config, now_ms, mut busy) = (node.config(), time::now_ms(), Duration::ZERO);
        let sieve = config.maxmemory_policy.by == EvictionCriterion::Sieve;
        let had_sieve = std::mem::replace(&mut has_sieve, sieve);
        for index in (worker..PARTITIONS).step_by(node.workers.len()) {
            // Keys must not disappear while a slow script is running, and the script may be holding locks.
            node.scripts.wait_idle().await;
            if sieve != had_sieve && node.keyspace.set_sieve_enabled(index, sieve) {
                task::yield_now().await;
            }
            commit::redirect_blocked(&node, index);
            tracking::prune(&node, index);
            // Data must not change during a pause.
            while node.clients.current_pause().is_none()
                && !node.scripts.has_slow_script()
                && !node.keyspace.expires_lazily.load(Ordering::Relaxed)
            {
                let began = Instant::now();
                let more = commit::remove_expired(&node, &mut effects, index, now_ms, EXPIRE_KEYS_MAX);
                let took = began.elapsed();
                busy += took;
                node.latency.record("expire-cycle", took, &config);
                if !more {
                    break;
                }
                // Yield to other tasks on this thread.
                time::sleep(Duration::ZERO).await;
            }
        }
        node.stats.increment(Counter::ExpiryMicros, busy.as_micros() as u64);
    }
}

/// Disconnects clients idle for `timeout` seconds, except subscribers, monitors, replicas and blocked
/// clients. Also samples traffic and memory.
async fn disconnect_idle(node: Arc<Node>) {
    loop {
        time::sleep(until_next_second()).await;
        node.stats.rates.lock().sample(node.clients.traffic());
        node.stats.sample_memory(commit::eviction::used_memory(&node));
        let timeout_ms = node.config().timeout_s * 1_000;
        if timeout_ms == 0 {
            continue;
        }
        let now_ms = time::now_ms();
        for client in node.clients.all() {
            let idle_ms = now_ms.saturating_sub(client.last_ms.load(Ordering::Relaxed));
            let listens =
                client.monitors.load(Ordering::Relaxed) || client.is_replica.load(Ordering::Relaxed);
            if idle_ms > timeout_ms && !listens && !client.is_subscribed() && !client.is_waiting() {
                tracing::debug!(id = client.id, "closing an idle client");
                client.outbox.close();
            }
        }
    }
}
