//! Housekeeping: removes expired keys, disconnects idle clients, takes samples for INFO, reads changed
//! certificates, and runs invalidations.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use rustidocs_runtime::task;
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::limits::{PARTITIONS, TLS_FILES_LOOK_MS};

use super::{access, invalidation, tracking};
use crate::command::pending_effects::PendingEffects;
use crate::commit;
use crate::config::validated::EvictBy;
use crate::node::Node;
use crate::node::stats::Counter;

/// Interval at which a worker removes expired keys, milliseconds. It is that of Redis at its `hz` of 10.
const EXPIRE_EVERY_MS: u64 = 100;

/// Number of expired keys that are removed under one lock. This takes a few dozen microseconds.
const EXPIRE_KEYS_MAX: usize = 256;

/// Interval of the check for changed users, milliseconds.
const USERS_EVERY_MS: u64 = 100;

/// Interval of the check for idle clients, milliseconds.
const IDLE_EVERY_MS: u64 = 1_000;

/// Starts these tasks.
pub fn start(node: &Arc<Node>) {
    let sieve = node.config().maxmemory_policy.by == EvictBy::Sieve;
    for index in (0..PARTITIONS).filter(|_| sieve) {
        node.keyspace.use_sieve(index, true);
    }
    for worker in 0..node.workers.len() {
        node.workers.spawn_on(worker, expire(Arc::clone(node), worker, sieve));
    }
    node.workers.spawn_on(0, disconnect_idle(Arc::clone(node)));
    node.workers.spawn_on(0, disconnect_revoked(Arc::clone(node)));
    node.workers.spawn_on(0, renew_certificates(Arc::clone(node)));
    node.workers.spawn_on(0, invalidation::run(Arc::clone(node)));
}

/// Disconnects clients whose user or channels are gone. On a replica, such changes come with the log.
async fn disconnect_revoked(node: Arc<Node>) {
    let mut seen = node.users.version(&node.keyspace.globals);
    loop {
        time::sleep(Duration::from_millis(USERS_EVERY_MS)).await;
        let version = node.users.version(&node.keyspace.globals);
        if std::mem::replace(&mut seen, version) != version {
            access::close_revoked(&node, None);
        }
    }
}

/// Reads the files of certificates anew when they have changed.
async fn renew_certificates(node: Arc<Node>) {
    let mut trouble = None;
    loop {
        time::sleep(Duration::from_millis(TLS_FILES_LOOK_MS)).await;
        if !node.config().tls.is_used() {
            continue;
        }
        let reader = Arc::clone(&node);
        let Ok(renewed) = task::spawn_blocking(move || reader.tls.renew()).await else { continue };
        let now = renewed.as_ref().err().map(ToString::to_string);
        match renewed {
            Ok(true) => tracing::info!("new certificates are used from now on"),
            // Somebody may be writing the files. An error that repeats is logged once.
            Err(error) if trouble != now => tracing::warn!(%error, "the old certificates stay"),
            _ => {}
        }
        trouble = now;
    }
}

/// Removes the expired keys of some partitions: those whose number modulo the count of workers is `worker`.
/// Also wakes clients that wait for keys of slots that have moved, and follows changes to and from SIEVE.
async fn expire(node: Arc<Node>, worker: usize, mut has_sieve: bool) {
    let mut effects = PendingEffects::default();
    loop {
        time::sleep(Duration::from_millis(EXPIRE_EVERY_MS)).await;
        // A slow script must see no key vanish, and may hold locks.
        node.scripts.idle().await;
        node.keyspace.update_size();
        let (config, mut busy) = (node.config(), Duration::ZERO);
        let sieve = config.maxmemory_policy.by == EvictBy::Sieve;
        let had_sieve = std::mem::replace(&mut has_sieve, sieve);
        for index in (worker..PARTITIONS).step_by(node.workers.len()) {
            if sieve != had_sieve && node.keyspace.use_sieve(index, sieve) {
                task::yield_now().await;
            }
            commit::redirect_blocked(&node, index);
            tracking::tidy(&node, index);
            // During a pause, the data does not change.
            while node.clients.paused().is_none()
                && !node.scripts.has_slow()
                && !node.keyspace.expires_lazily.load(Ordering::Relaxed)
            {
                let began = Instant::now();
                let more =
                    commit::remove_expired(&node, &mut effects, index, time::now_ms(), EXPIRE_KEYS_MAX);
                let took = began.elapsed();
                busy += took;
                node.latency.note("expire-cycle", took, &config);
                if !more {
                    break;
                }
                // Other tasks of this thread run in between.
                time::sleep(Duration::ZERO).await;
            }
        }
        node.stats.count(Counter::ExpiryMicros, busy.as_micros() as u64);
    }
}

/// Disconnects clients that were idle for `timeout` seconds. Subscribers, monitors, replicas and clients that
/// wait are not idle. Also takes the samples of traffic and memory.
async fn disconnect_idle(node: Arc<Node>) {
    loop {
        time::sleep(Duration::from_millis(IDLE_EVERY_MS)).await;
        node.stats.rates.lock().sample(node.clients.traffic());
        node.stats.sample_memory(commit::eviction::used(&node));
        let timeout_ms = node.config().timeout_s * 1_000;
        if timeout_ms == 0 {
            continue;
        }
        let now_ms = time::now_ms();
        for client in node.clients.all() {
            let idle_ms = now_ms.saturating_sub(client.last_ms.load(Ordering::Relaxed));
            let listens =
                client.monitors.load(Ordering::Relaxed) || client.is_replica.load(Ordering::Relaxed);
            if idle_ms > timeout_ms && !listens && !client.subscribed() && !client.is_waiting() {
                tracing::debug!(id = client.id, "closing an idle client");
                client.outbox.close();
            }
        }
    }
}
