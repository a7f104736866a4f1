//! Per-shard durability barriers, which confirm that published edits are *saved*.
//!
//! As long as edits keep arriving, barriers run one at a time, with a minimum interval between them.
//! Each barrier closes the current batch of edits, waits for the server's replies, and sends `WAITAOF` (or
//! `WAIT` if the server does not support `WAITAOF`).
//!
//! A server only confirms writes made on the same connection, so the barrier is sent on the same connection
//! as the edits. If that connection is lost, the edits are republished, because the primary may have
//! restarted and lost them. Republishing an edit that did arrive has no effect.
//!
//! Barriers cannot succeed while a primary has an [unsafe setting](crate::client::error::UnsafeSetting).

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::batch::Batch;
use super::changed;
use super::publisher::Publishers;
use super::segment::{Segments, UnsavedEdit};
use crate::client::address::Address;
use crate::client::command::{Command, Route};
use crate::client::core::{Core, Payload};
use crate::client::error::ClientError;
use crate::client::info::Info;
use crate::client::nodes::Lane;
use crate::client::topology;
use crate::task;
use crate::time::{Duration, Instant, sleep, sleep_until};
use shared::resp::Value;

/// Server-side timeout for one `WAITAOF`, after which the barrier retries.
const WAIT: Duration = Duration::from_millis(500);

/// Tracks the edits on one shard that are not yet *saved*.
#[derive(Debug)]
pub(super) struct ShardPublisher {
    pub(super) primary: Address,
    pub(super) batch: Batch,
    state: Mutex<ShardState>,
    /// Notified when a segment's last in-flight edit completes.
    drained: Notify,
}

#[derive(Debug, Default)]
struct ShardState {
    segments: Segments,
    /// True while the barrier task is running.
    running: bool,
}

/// An edit or a batch of edits being published. It belongs to a segment until dropped.
#[derive(Debug)]
pub(crate) struct InFlightEdit {
    shard: Arc<ShardPublisher>,
    segment: u64,
}

impl ShardPublisher {
    pub(super) fn new(primary: Address) -> ShardPublisher {
        ShardPublisher { primary, batch: Batch::default(), state: Mutex::default(), drained: Notify::new() }
    }

    /// Starts publishing an edit on the open segment's connection.
    pub(super) fn begin_edit(self: &Arc<Self>) -> (Lane, InFlightEdit) {
        let segment = self.state.lock().segments.begin_publish();
        (Segments::lane(segment), InFlightEdit { shard: Arc::clone(self), segment })
    }

    /// Runs barriers until all edits are saved.
    async fn run(self: Arc<Self>, publishers: Weak<Publishers>) {
        loop {
            let started = Instant::now();
            let segment = {
                let mut state = self.state.lock();
                if !state.segments.has_work() {
                    state.running = false;
                    return;
                }
                state.segments.close()
            };

            let edits = self.closed_segment_edits().await;
            // Once all clients are dropped, no one is waiting for edits to be saved.
            let Some(publishers) = publishers.upgrade() else { return };
            let lost = self.save(&publishers, segment, edits).await;
            if !lost.is_empty() {
                tracing::warn!(
                    primary = %self.primary, edits = lost.len(),
                    "could not confirm that edits were saved; republishing them"
                );
                task::spawn(republish(Arc::downgrade(&publishers), lost));
            }

            let interval = publishers.open_documents.barrier_interval();
            drop(publishers);
            sleep_until(started + interval).await;
        }
    }

    async fn closed_segment_edits(&self) -> Vec<(u64, UnsavedEdit)> {
        loop {
            // A notification between this check and the wait is not lost.
            if let Some(edits) = self.state.lock().segments.take_closed() {
                return edits;
            }
            self.drained.notified().await;
        }
    }

    /// Waits until the edits are saved. Returns any edits that could not be confirmed.
    async fn save(
        &self,
        publishers: &Publishers,
        segment: u64,
        edits: Vec<(u64, UnsavedEdit)>,
    ) -> Vec<UnsavedEdit> {
        // Usually all the edits were sent on one connection. Earlier connections can no longer be queried.
        let Some(connection) = edits.iter().map(|(connection, _)| *connection).max() else {
            return Vec::new();
        };

        // Version markers are empty updates.
        let changes = edits.iter().filter(|(_, edit)| edit.update[..] != [0, 0]);
        let ids: BTreeSet<_> = changes.map(|(_, edit)| edit.document.clone()).collect();
        #[cfg(feature = "sim")]
        let ids = if crate::sim::trigger_bug("change-not-recorded") { BTreeSet::new() } else { ids };

        let core = &publishers.core;
        let lane = Segments::lane(segment);
        let record = changed::add_on(core, &self.primary, &ids);
        let saved = wait_for_durability(core, &self.primary, lane, connection, record).await;
        if saved == Ok(false) {
            task::spawn(changed::add_anywhere(Arc::clone(core), ids));
        }

        let covered = |sent_on: u64| sent_on == connection && saved.is_ok();
        if let Err(why) = &saved {
            tracing::debug!(primary = %self.primary, why, "write barrier failed");
        }
        publishers.record_saved(edits.iter().filter(|(sent_on, _)| covered(*sent_on)).count());
        edits.into_iter().filter(|(sent_on, _)| !covered(*sent_on)).map(|(_, edit)| edit).collect()
    }
}

/// Waits until all writes on this connection are saved. Fails if that cannot be confirmed. `last_write` is
/// sent in the same round trip, and the result is true if it succeeded.
pub(super) async fn wait_for_durability(
    core: &Core,
    primary: &Address,
    lane: Lane,
    connection: u64,
    last_write: Option<Command>,
) -> Result<bool, String> {
    let describe = |error: ClientError| error.to_string();
    loop {
        let capabilities = core.capabilities.get(core, primary).await.map_err(describe)?;
        core.capabilities.check(core).await.map_err(describe)?;

        let replicas = i64::from(has_replica(core, primary).await? && !capabilities.waits_for_in_sync_set());
        let wait_ms = i64::try_from(WAIT.as_millis()).unwrap_or(i64::MAX);
        let disk = i64::from(capabilities.can_wait_for_fsync());
        let command = if capabilities.waitaof {
            Command::new("WAITAOF").int(disk).int(replicas).int(wait_ms)
        } else {
            Command::new("WAIT").int(replicas).int(wait_ms)
        };

        // Check the eviction policy on every barrier, because it can change at any time and takes effect
        // immediately.
        let commands =
            Vec::from_iter(last_write.iter().cloned().chain([command, Command::new("INFO").arg("memory")]));
        let mut request =
            Payload::read_batch(Route::Any, &commands).request(false, core.config.reply_deadline + WAIT);
        request.only_on = Some(connection);
        let deadline = Instant::now() + request.timeout;
        let reply = core.nodes.link(primary, lane).send(request, deadline).await;

        let values = reply.map_err(|failure| failure.message())?.values;
        let [written @ .., answer, memory] = &values[..] else {
            return Err("received too few replies".to_owned());
        };
        if Info::from_reply(memory).is_none_or(|memory| memory.eviction_policy().is_some()) {
            core.capabilities.refresh(core, primary).await.map_err(describe)?;
            return Err("the node may evict keys".to_owned());
        }

        let reached = match answer {
            Value::Error(error) => {
                core.capabilities.invalidate(primary);
                if error.code() == "NOPERM" {
                    // Wait before retrying, because a permission error is persistent and every retry
                    // republishes the edits.
                    sleep(WAIT).await;
                }
                return Err(error.to_string());
            }
            Value::Int(followers) => *followers >= replicas,
            other => match other.elements() {
                Some([local, followers]) => {
                    local.as_int() >= Some(disk) && followers.as_int() >= Some(replicas)
                }
                _ => return Err(format!("unexpected reply to WAITAOF: {answer}")),
            },
        };
        if reached {
            return Ok(matches!(written, [Value::Int(_)]));
        }
        core.topology.request_refresh();
    }
}

/// Returns true if a replica must also acknowledge the edits. The slot map omits failed replicas, so if all
/// replicas have failed, writing to the primary's disk is sufficient.
async fn has_replica(core: &Core, primary: &Address) -> Result<bool, String> {
    if core.topology.map().is_patched() {
        topology::refresh(core).await.map_err(|error| error.to_string())?;
    }
    // Ignore the confirmation if this node has since been replaced as primary.
    let map = core.topology.map();
    let shard = map.shard_by_primary(primary).ok_or_else(|| format!("{primary} is no longer a primary"))?;
    Ok(!shard.replicas.is_empty())
}

impl InFlightEdit {
    /// Records that the edit was published on this connection, so the segment's barrier covers it.
    pub(super) fn mark_published(&self, connection: u64, edit: UnsavedEdit, publishers: &Arc<Publishers>) {
        let mut state = self.shard.state.lock();
        state.segments.record_published(self.segment, connection, edit);
        let start = !std::mem::replace(&mut state.running, true);
        drop(state);
        if start {
            task::spawn(Arc::clone(&self.shard).run(Arc::downgrade(publishers)));
        }
    }
}

impl Drop for InFlightEdit {
    fn drop(&mut self) {
        if self.shard.state.lock().segments.end_publish(self.segment) {
            self.shard.drained.notify_one();
        }
    }
}

/// Republishes edits in order, retrying each until it succeeds or is abandoned.
async fn republish(publishers: Weak<Publishers>, edits: Vec<UnsavedEdit>) {
    for mut edit in edits {
        loop {
            // All handles to the document were dropped, so no one is waiting for the edit to be saved.
            let abandoned = edit.unsaved.strong_count() == 0;
            if abandoned {
                return;
            }
            let Some(publishers) = publishers.upgrade() else { return };

            let deadline = Instant::now() + publishers.core.config.call_deadline;
            let Err((error, returned)) = publishers.deliver(edit, deadline).await else { break };
            tracing::warn!(
                document = %returned.document, %error,
                "failed to republish an unsaved edit; will retry"
            );
            sleep(publishers.core.config.backoff_max).await;
            edit = *returned;
        }
    }
}
