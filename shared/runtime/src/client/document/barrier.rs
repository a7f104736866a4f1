//! Barriers of one shard. They find out when edits are *saved*.
//!
//! While edits come, a barrier starts at most every [`BARRIER_INTERVAL_MS`], and never two at once. It closes
//! the segment, waits for the replies to its edits, and sends `WAITAOF`. Servers that do not know this
//! command get `WAIT`.
//!
//! A server answers only for the writes of the same connection, so the barrier uses the connection that
//! carried the edits. If that connection is lost, the primary may have restarted, and nobody knows whether it
//! has the edits. So they are published again. This changes nothing where they had arrived.
//!
//! While a primary has an [unsafe setting](crate::client::error::UnsafeSetting), no barrier succeeds.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::publisher::Publishers;
use super::segment::{Segments, UnsavedEdit};
use crate::client::address::Address;
use crate::client::command::{Command, Route};
use crate::client::connection::Failure;
use crate::client::core::{Core, Payload};
use crate::client::error::ClientError;
use crate::client::info::Info;
use crate::client::nodes::Lane;
use crate::client::topology;
use crate::task;
use crate::time::{Duration, Instant, sleep, sleep_until};
use shared::limits::BARRIER_INTERVAL_MS;
use shared::resp::Value;

/// Longest time for which one `WAITAOF` blocks on the server. Then the barrier asks again.
const WAIT: Duration = Duration::from_millis(500);

/// The edits of one shard that are not *saved* yet.
#[derive(Debug)]
pub(super) struct ShardPublisher {
    primary: Address,
    state: Mutex<ShardState>,
    /// Notified when the last edit in flight of a segment has ended.
    drained: Notify,
}

#[derive(Debug, Default)]
struct ShardState {
    segments: Segments,
    /// True while a task runs barriers.
    running: bool,
}

/// An edit that is being published. It belongs to a segment until this is dropped.
#[derive(Debug)]
pub(crate) struct EditInFlight {
    shard: Arc<ShardPublisher>,
    segment: u64,
}

impl ShardPublisher {
    pub(super) fn new(primary: Address) -> ShardPublisher {
        ShardPublisher { primary, state: Mutex::default(), drained: Notify::new() }
    }

    /// Begins to publish an edit, on the connection of the open segment.
    pub(super) fn enter(self: &Arc<Self>) -> (Lane, EditInFlight) {
        let segment = self.state.lock().segments.enter();
        (Lane::Publish(Segments::lane(segment)), EditInFlight { shard: Arc::clone(self), segment })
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
                state.segments.close();
                state.segments.closed_number().unwrap_or_default()
            };
            let edits = self.closed_edits().await;
            // If all clients are gone, nobody asks any more whether edits are saved.
            let Some(publishers) = publishers.upgrade() else { return };
            let lost = self.save(&publishers, segment, edits).await;
            if !lost.is_empty() {
                tracing::warn!(
                    primary = %self.primary, edits = lost.len(),
                    "edits are not known to be saved: publishing them again"
                );
                task::spawn(publish_again(Arc::downgrade(&publishers), lost));
            }
            drop(publishers);
            sleep_until(started + Duration::from_millis(BARRIER_INTERVAL_MS)).await;
        }
    }

    async fn closed_edits(&self) -> Vec<(u64, UnsavedEdit)> {
        loop {
            // A notification that comes between this check and the wait is not lost.
            if let Some(edits) = self.state.lock().segments.take_closed() {
                return edits;
            }
            self.drained.notified().await;
        }
    }

    /// Waits until edits are saved. Returns the edits for which this remains unknown.
    async fn save(
        &self,
        publishers: &Publishers,
        segment: u64,
        edits: Vec<(u64, UnsavedEdit)>,
    ) -> Vec<UnsavedEdit> {
        // Usually one connection carried all of them. An older connection cannot be asked any more.
        let Some(connection) = edits.iter().map(|(connection, _)| *connection).max() else {
            return Vec::new();
        };
        let saved =
            wait(&publishers.core, &self.primary, Lane::Publish(Segments::lane(segment)), connection).await;
        let covered = |of: u64| of == connection && saved.is_ok();
        if let Err(why) = &saved {
            tracing::debug!(primary = %self.primary, why, "no barrier");
        }
        publishers.note_saved(edits.iter().filter(|(of, _)| covered(*of)).count());
        edits.into_iter().filter(|(of, _)| !covered(*of)).map(|(_, edit)| edit).collect()
    }
}

/// Waits until everything that this connection wrote is saved. Returns an error if this cannot be known.
pub(super) async fn wait(core: &Core, primary: &Address, lane: Lane, connection: u64) -> Result<(), String> {
    let words = |error: ClientError| error.to_string();
    loop {
        let capabilities = core.capabilities.of(core, primary).await.map_err(words)?;
        core.capabilities.check(core).await.map_err(words)?;
        let replicas = i64::from(has_replica(core, primary).await?);
        let wait_ms = i64::try_from(WAIT.as_millis()).unwrap_or(i64::MAX);
        let disk = i64::from(capabilities.waits_for_disk());
        let command = if capabilities.waitaof {
            Command::new("WAITAOF").int(disk).int(replicas).int(wait_ms)
        } else {
            Command::new("WAIT").int(replicas).int(wait_ms)
        };
        // Somebody may change the policy at any time, and keys are evicted at once. So every barrier asks.
        let commands = [command, Command::new("INFO").arg("memory")];
        let mut request =
            Payload::series(Route::Any, &commands).request(false, core.config.reply_deadline + WAIT);
        request.only_on = Some(connection);
        let deadline = Instant::now() + request.timeout;
        let reply = core.nodes.link(primary, lane).send(request, deadline).await;
        let values = reply.map_err(|failure: Failure| failure.words())?.values;
        let [answer, memory] = &values[..] else { return Err("replies are missing".to_owned()) };
        if Info::of(memory).is_none_or(|memory| memory.eviction().is_some()) {
            core.capabilities.ask(core, primary).await.map_err(words)?;
            return Err("it may evict keys".to_owned());
        }
        let reached = match answer {
            Value::Error(error) => {
                core.capabilities.forget(primary);
                if error.code() == "NOPERM" {
                    // This lasts, and the edits are published again after each attempt.
                    sleep(WAIT).await;
                }
                return Err(error.to_string());
            }
            Value::Int(followers) => *followers >= replicas,
            other => match other.elements() {
                Some([local, followers]) => {
                    local.as_int() >= Some(disk) && followers.as_int() >= Some(replicas)
                }
                _ => return Err(format!("{} was answered by {answer}", commands[0].name())),
            },
        };
        if reached {
            return Ok(());
        }
        core.topology.request_refresh();
    }
}

/// Returns true if a replica must have the edits too. A failed replica is not in the slot map. Then only the
/// disk counts.
async fn has_replica(core: &Core, primary: &Address) -> Result<bool, String> {
    if core.topology.map().is_patched() {
        topology::refresh(core).await.map_err(|error| error.to_string())?;
    }
    // The answer of a primary does not count if the cluster has replaced it.
    let map = core.topology.map();
    let shard = map.shard_at(primary).ok_or_else(|| format!("{primary} is no primary any more"))?;
    Ok(!shard.replicas.is_empty())
}

impl EditInFlight {
    /// Records that this connection has published the edit. The barrier of the segment then covers it.
    pub(super) fn publish(self, connection: u64, edit: UnsavedEdit, publishers: &Arc<Publishers>) {
        let mut state = self.shard.state.lock();
        state.segments.publish(self.segment, connection, edit);
        let start = !std::mem::replace(&mut state.running, true);
        drop(state);
        if start {
            task::spawn(Arc::clone(&self.shard).run(Arc::downgrade(publishers)));
        }
    }
}

impl Drop for EditInFlight {
    fn drop(&mut self) {
        if self.shard.state.lock().segments.leave(self.segment) {
            self.shard.drained.notify_one();
        }
    }
}

/// Publishes edits again, in their order. Tries each until it succeeds, or until nobody waits for it any
/// more.
async fn publish_again(publishers: Weak<Publishers>, edits: Vec<UnsavedEdit>) {
    for edit in edits {
        let mut edit = Some(edit);
        while let Some(again) = edit.take() {
            // Every handle of the document is gone, so nobody asks whether the edit is saved.
            let abandoned = again.unsaved.strong_count() == 0;
            let (false, Some(publishers)) = (abandoned, publishers.upgrade()) else { return };
            match publishers.deliver(again).await {
                Ok(_) => {}
                Err((error, back)) => {
                    tracing::warn!(document = %back.document, %error, "an unsaved edit cannot be published again yet");
                    sleep_until(Instant::now() + publishers.core.config.backoff_max).await;
                    edit = Some(back);
                }
            }
        }
    }
}
