//! Applies a document's stream of edits, and publishes its events while its channel has subscribers.
//!
//! Every service has a session for a document that needs one, but only the holder of the lease
//! `doc:{ID}:session` loads the document. The others take over if it fails. Because one service does both
//! jobs, it can start the events before it applies a new subscriber's first edit.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use rustidocs_runtime::client::{ClientError, Command, WatchOutcome};
use rustidocs_runtime::nonblocking::or_pending;
use rustidocs_runtime::task::{self, JoinSet};
use rustidocs_runtime::time::{Duration, Instant, sleep, sleep_until, timeout};
use serde_json::Value;
use shared::limits::{MESSAGE_BYTES_MAX, REPLICAS_MAX};
use shared::names::DocumentId;
use shared::resp;
use tokio::sync::Notify;

use super::Context;
use crate::auth::AuthorizedDocument;
use crate::replica::calls::revision::Revision;
use crate::replica::calls::{Problem, inbox, messages};
use crate::replica::events::EventFollower;
use crate::replica::events::event::event_revision;

/// Maximum number of sessions. Subscribers alone can only start half of them.
const SESSIONS_MAX: usize = REPLICAS_MAX / 2;

/// The lease's TTL. If its holder fails, edits and events are delayed by about this long.
const LEASE_TTL: Duration = Duration::from_secs(3);

/// Interval between lease renewals, and between retries after a failure.
const TICK: Duration = Duration::from_secs(1);

/// Maximum attempts to write under the lease. An attempt fails if another service competes for it.
const LEASE_TRIES: usize = 3;

/// Idle timeout for a session, measured from its last edit or from when a subscriber was last seen.
const LINGER: Duration = Duration::from_secs(5);

/// Timeout for the `content` event, which edits wait for because it must precede their own events.
const CONTENT_DEADLINE: Duration = Duration::from_secs(5);

/// The sessions of this service.
#[derive(Default)]
pub(super) struct Sessions(Mutex<BTreeMap<DocumentId, Arc<Demand>>>);

/// The reasons for a session to exist.
#[derive(Default)]
struct Demand {
    state: Mutex<DemandState>,
    changed: Notify,
}

#[derive(Default)]
struct DemandState {
    may_have_edits: bool,
    listener_seen_at: Option<Instant>,
}

struct Session {
    context: Arc<Context>,
    id: DocumentId,
    lease_key: String,
    demand: Arc<Demand>,
}

/// The state of the events that the lease holder publishes.
#[derive(Default)]
struct Broadcast {
    follower: Option<EventFollower>,
    /// The revision of the last published event.
    revision: Option<u64>,
}

/// Reports that a document's stream may have edits. Returns false if there are too many sessions.
pub(super) fn notify_edits(context: &Arc<Context>, id: &DocumentId) -> bool {
    notify(context, id, SESSIONS_MAX, |demand| !std::mem::replace(&mut demand.may_have_edits, true))
}

/// Reports that a document's channel has a subscriber.
pub(super) fn notify_listener(context: &Arc<Context>, id: &DocumentId) {
    notify(context, id, SESSIONS_MAX / 2, |demand| {
        let is_new = !demand.has_listener();
        demand.listener_seen_at = Some(Instant::now());
        is_new
    });
}

/// Starts a session if necessary, and updates its demand. `update` returns true if the session must react.
fn notify(
    context: &Arc<Context>,
    id: &DocumentId,
    sessions_max: usize,
    update: impl FnOnce(&mut DemandState) -> bool,
) -> bool {
    let mut sessions = context.sessions.0.lock();
    if sessions.len() >= sessions_max && !sessions.contains_key(id) {
        return false;
    }
    let demand = sessions.entry(id.clone()).or_insert_with(|| {
        let demand = Arc::<Demand>::default();
        let lease_key = format!("{}:session", id.snapshot_key());
        task::spawn(
            Session { context: context.clone(), id: id.clone(), lease_key, demand: demand.clone() }.run(),
        );
        demand
    });
    if update(&mut demand.state.lock()) {
        demand.changed.notify_one();
    }
    true
}

impl DemandState {
    fn has_listener(&self) -> bool {
        self.listener_seen_at.is_some_and(|seen_at| seen_at.elapsed() < LINGER)
    }
}

impl Session {
    async fn run(self) {
        let mut is_serving = self.context.is_serving.clone();
        while !self.retire() {
            let served = tokio::select! {
                biased;
                _ = is_serving.changed() => return self.release_lease().await,
                served = Box::pin(self.serve_if_free()) => served,
            };
            if let Err(error) = served {
                tracing::debug!(document = %self.id, %error, "failed to serve Redis clients; will retry");
                sleep(TICK).await;
            }
        }
    }

    /// Removes the session if it is no longer needed.
    fn retire(&self) -> bool {
        let mut sessions = self.context.sessions.0.lock();
        let demand = self.demand.state.lock();
        let is_needed = demand.may_have_edits || demand.has_listener();
        if !is_needed {
            sessions.remove(&self.id);
        }
        !is_needed
    }

    async fn serve_if_free(&self) -> Result<(), ClientError> {
        if !self.has_edits().await? && !self.has_listener() {
            return Ok(());
        }
        if !self.write_under_lease(&[]).await? {
            sleep(TICK).await;
            return Ok(());
        }

        let renewing = async {
            loop {
                sleep(TICK).await;
                if !self.write_under_lease(&[]).await? {
                    return Ok(());
                }
            }
        };
        let served = tokio::select! {
            biased;
            lost = renewing => lost,
            served = self.serve() => served,
        };

        // Edits may have been left behind.
        self.demand.state.lock().may_have_edits = true;
        served?;
        self.release_lease().await;
        Ok(())
    }

    /// Applies edits and publishes events until neither is needed.
    async fn serve(&self) -> Result<(), ClientError> {
        let context = &self.context;
        let mut broadcast = Broadcast::default();
        // Draining needs its own task. It takes locks, which it must not keep while this loop is publishing.
        let mut drain_task = JoinSet::new();
        let mut is_draining = false;
        let mut drained_at = Instant::now();
        let mut tick_at = Instant::now();
        loop {
            let starts_draining = !is_draining && self.has_edits().await?;
            if starts_draining
                && !self.has_listener()
                && context.listeners.exist_for(&context.client, &self.id).await
            {
                self.demand.state.lock().listener_seen_at = Some(Instant::now());
            }

            if !self.has_listener() {
                broadcast = Broadcast::default();
            } else if broadcast.follower.is_none() {
                self.follow(&mut broadcast).await?;
            }

            if starts_draining {
                drain_task.spawn(drain(context.clone(), self.id.clone()));
                is_draining = true;
            } else if !is_draining && !self.has_listener() && drained_at.elapsed() >= LINGER {
                return Ok(());
            }

            tokio::select! {
                biased;
                _ = drain_task.join_next(), if is_draining => {
                    is_draining = false;
                    drained_at = Instant::now();
                }
                () = sleep_until(tick_at) => tick_at = Instant::now() + TICK,
                () = self.demand.changed.notified() => {}
                events = or_pending(broadcast.follower.as_ref().map(EventFollower::next)) => match events {
                    Ok(events) => self.publish(&mut broadcast, events).await?,
                    Err(_) => {
                        broadcast.follower = None;
                        sleep(TICK / 10).await;
                    }
                },
            }
        }
    }

    fn has_listener(&self) -> bool {
        self.demand.state.lock().has_listener()
    }

    /// Returns true if the stream has entries. The session stays in demand until it is known to have none.
    async fn has_edits(&self) -> Result<bool, ClientError> {
        if !std::mem::take(&mut self.demand.state.lock().may_have_edits) {
            return Ok(false);
        }
        let has_edits = inbox::has_entries(&self.context.client, &self.id).await;
        self.demand.state.lock().may_have_edits |= !matches!(has_edits, Ok(false));
        has_edits
    }

    /// Subscribes to the document's events. They continue after the last published one if possible, and
    /// otherwise start with the full content, so that subscribers never miss a change without noticing.
    async fn follow(&self, broadcast: &mut Broadcast) -> Result<(), ClientError> {
        let id = AuthorizedDocument::for_cluster_client(self.id.clone());
        let follower = match self.context.replicas.registry.subscribe(&id, broadcast.revision).await {
            Ok(follower) => follower,
            // The document has been deleted.
            Err(problem) if problem.status().is_client_error() && broadcast.revision.take().is_some() => {
                return self.publish(broadcast, vec![error_event(problem)]).await;
            }
            Err(_) => return Ok(()),
        };

        if !follower.start.is_resumed
            && let Ok(Ok(events)) = timeout(CONTENT_DEADLINE, follower.next()).await
        {
            self.publish(broadcast, events).await?;
        }
        broadcast.follower = Some(follower);
        Ok(())
    }

    async fn publish(&self, broadcast: &mut Broadcast, mut events: Vec<Bytes>) -> Result<(), ClientError> {
        let revision =
            events.last().and_then(|last| str::from_utf8(event_revision(last)?).ok()?.parse().ok());
        // A node disconnects the subscribers that it cannot send a message to quickly enough.
        for event in events.iter_mut().filter(|event| event.len() > MESSAGE_BYTES_MAX) {
            *event = error_event(Problem::too_large("an event was too large to publish"));
        }

        if !self.write_under_lease(&events).await? {
            return Err(ClientError::Deadline("another service has taken over".into()));
        }
        if let Some(Revision::State(revision)) = revision {
            broadcast.revision = Some(revision);
        }
        Ok(())
    }

    /// Acquires or renews the lease, and publishes events in the same transaction. Returns false if another
    /// service holds the lease.
    async fn write_under_lease(&self, events: &[Bytes]) -> Result<bool, ClientError> {
        let lease = Command::new("SET").key(&self.lease_key).arg(&self.context.name).arg("PX");
        let channel = self.id.channel();
        let mut commands = vec![lease.int(LEASE_TTL.as_millis() as i64)];
        commands.extend(events.iter().map(|event| Command::new("PUBLISH").arg(&channel).arg(event)));
        self.run_unless_held_by_other(commands).await
    }

    /// Releases the lease. If that fails, the lease expires.
    async fn release_lease(&self) {
        let _ = Box::pin(self.run_unless_held_by_other(vec![Command::new("DEL").key(&self.lease_key)])).await;
    }

    async fn run_unless_held_by_other(&self, commands: Vec<Command>) -> Result<bool, ClientError> {
        let client = &self.context.client;
        for _ in 0..LEASE_TRIES {
            // Unlike GET, MGET treats a value of another type as missing.
            let reads = vec![Command::new("MGET").key(&self.lease_key)];
            let decide = |replies: &[resp::Value]| {
                let holder = replies.first()?.elements()?.first()?;
                (holder.is_null() || holder.as_str() == Some(&self.context.name)).then(|| commands.clone())
            };
            match client.watched_transaction(&[&self.lease_key], reads, decide).await? {
                WatchOutcome::Done(_) => return Ok(true),
                WatchOutcome::NotWanted => return Ok(false),
                WatchOutcome::Changed => {}
            }
        }
        Ok(false)
    }
}

async fn drain(context: Arc<Context>, id: DocumentId) {
    if let Err(problem) = Box::pin(context.replicas.drain_inbox(&id)).await {
        tracing::warn!(document = %id, %problem, "failed to apply JSON edits; will retry");
        sleep(TICK).await;
    }
}

fn error_event(problem: Problem) -> Bytes {
    messages::answer_with(Err(problem), Value::Null).to_string().into()
}
