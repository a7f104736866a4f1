//! The task for an open document. It listens on the channel, accepts requests, and performs the actions
//! requested by the room's state machine.

use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use rustidocs_document::DocumentOptions;
use rustidocs_runtime::client::document::{DocumentClient, LogId};
use rustidocs_runtime::client::{ClientError, Subscription, SubscriptionEvent};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Instant, sleep, sleep_until};
use shared::limits::{OUTBOX_BYTES_MAX, ROOM_BATCH_MESSAGES};
use shared::names::DocumentId;
use shared::protocol::Message;
use tokio::sync::{mpsc, oneshot};

use super::message::RoomMessage;
use super::publications::{Publications, PublishOutcome};
use super::queries::{PendingQuery, QueryQueue};
use super::save_coordinator::{SaveCoordinator, SaveEvent};
use super::state::{Effects, Room, TICK};
use super::{Context, ParticipantId};
use crate::auth::quota::QuotaPermit;
use crate::runtime::outbox::CloseReason;
use crate::store::catalog::CatalogError;

/// How long a room can be disconnected from its channel before it closes. While it is disconnected, its
/// clients do not receive each other's edits. Publishing an edit has the same timeout
/// ([`ClientConfig::call_deadline`](rustidocs_runtime::client::ClientConfig)), so both cases fail the same
/// way.
const CHANNEL_LOST_MAX: Duration = Duration::from_secs(15);

/// Minimum interval between full reloads.
const RELOAD_PAUSE: Duration = Duration::from_secs(1);

/// Maximum wait for slow readers between chunks of a large edit. A client that reads less than one chunk in
/// this time is disconnected.
const PACE_MAX: Duration = Duration::from_millis(500);

/// Per-client delay after relaying edits. Each write costs several microseconds of CPU time regardless of its
/// edit count, so documents with many clients batch a few milliseconds of edits.
const RELAY_PAUSE_PER_CLIENT: Duration = Duration::from_micros(50);

/// Minimum relay delay. Shorter delays are skipped, because timers have millisecond resolution and would slow
/// down small documents.
const RELAY_PAUSE_MIN: Duration = Duration::from_millis(1);

/// Maximum delay after relaying edits. It is short enough that users do not notice any lag in their
/// collaborators' typing.
const RELAY_PAUSE_MAX: Duration = Duration::from_millis(15);

pub(super) struct Actor {
    pub(super) context: Arc<Context>,
    pub(super) id: DocumentId,
    pub(super) options: DocumentOptions,
    pub(super) document_client: DocumentClient,
    pub(super) subscription: Subscription,
    pub(super) room: Room,
    /// The log position up to which all entries are known to be applied to the document.
    pub(super) position: LogId,
    pub(super) publications: Publications,
    pub(super) questions: QueryQueue,
    pub(super) saving: SaveCoordinator,
    pub(super) channel_lost_at: Option<Instant>,
    /// Earliest time of the next relay.
    pub(super) relay_after: Instant,
    pub(super) used_at: Instant,
    /// The permit of the last client to leave, held until another client joins.
    pub(super) last_permit: Option<QuotaPermit>,
    /// Earliest time to reload after an overflow. The missing updates may still be in flight.
    pub(super) reload_after: Instant,
    /// Senders waiting to send the next chunk of a large edit, each with the time it started waiting.
    pub(super) paced: Vec<(Instant, oneshot::Sender<()>)>,
    pub(super) stopping: Vec<oneshot::Sender<()>>,
}

/// Reasons why a room closes.
#[derive(Debug)]
pub(super) enum RoomExit {
    /// The document is saved and has no clients. A client that joins concurrently reopens it.
    Idle,
    /// The room closes and sends this reason to its clients.
    Closed(CloseReason),
}

impl From<ClientError> for RoomExit {
    fn from(error: ClientError) -> RoomExit {
        RoomExit::Closed(CloseReason::ClusterUnavailable(error.to_string()))
    }
}

impl From<CatalogError> for RoomExit {
    fn from(error: CatalogError) -> RoomExit {
        RoomExit::Closed(match error {
            CatalogError::Cluster(error) => return error.into(),
            CatalogError::Busy | CatalogError::Calculating => CloseReason::Full("documents are being loaded"),
            other => CloseReason::Unloadable(other.code(), other.to_string()),
        })
    }
}

/// Events that wake the room.
enum Wake {
    Event(Option<SubscriptionEvent>),
    Arrived(PublishOutcome),
    Save(SaveEvent),
    Asked(Vec<RoomMessage>),
    /// The next query is due.
    Question,
    Tick,
}

impl Actor {
    /// Serves the document until it must close.
    pub(super) async fn serve(&mut self, inbox: &mut mpsc::Receiver<RoomMessage>) -> RoomExit {
        let mut timer = pin!(sleep(Duration::ZERO));
        let mut tick_at = None;
        loop {
            // The timer is only ever rescheduled to an earlier time. A tick that fires too early is a no-op.
            if let Some(due) = self.next_tick().filter(|due| tick_at.is_none_or(|at| *due < at)) {
                timer.as_mut().reset(due);
                tick_at = Some(due);
            }
            let may_ask = self.publications.has_capacity();
            let wake = tokio::select! {
                biased;
                // Poll the save job before the channel. The job makes few requests, whereas a flood of edits
                // would starve any branch polled after the channel.
                wake = self.saving.next() => Wake::Save(wake),
                () = &mut timer, if tick_at.is_some() => {
                    tick_at = None;
                    Wake::Tick
                }
                () = self.questions.due() => Wake::Question,
                event = next_event(&mut self.subscription, self.relay_after) => Wake::Event(event),
                arrived = self.publications.next() => Wake::Arrived(arrived),
                messages = batch(inbox), if may_ask => Wake::Asked(messages),
                // Nothing else is ready, even after yielding.
                () = task::yield_now(), if !self.questions.is_empty() => Wake::Question,
                () = wait_for_size_request() => {
                    #[cfg(feature = "sim")]
                    self.room.report_sizes();
                    continue;
                }
            };
            if let Err(end) = self.handle(wake).await {
                if let RoomExit::Closed(reason) = &end {
                    self.room.participants.close_all(reason);
                }
                for done in self.stopping.drain(..) {
                    let _ = done.send(());
                }
                return end;
            }
        }
    }

    async fn handle(&mut self, wake: Wake) -> Result<(), RoomExit> {
        let now = Instant::now();
        let mut out = Effects::default();
        self.room.expire_presence(now);
        match wake {
            Wake::Event(event) => self.receive(event, now, &mut out).await?,
            Wake::Arrived(PublishOutcome::Edit(Ok(_))) if self.paced.is_empty() => return Ok(()),
            Wake::Arrived(PublishOutcome::Edit(Ok(_))) => {}
            Wake::Arrived(PublishOutcome::Edit(Err(error))) => return Err(error.into()),
            Wake::Arrived(PublishOutcome::Saved(publication)) => self.room.confirm_saved(publication, now),
            Wake::Save(wake) => self.on_save(wake, now, &mut out).await?,
            Wake::Asked(messages) => {
                for message in messages {
                    if message.needs_document() {
                        self.load().await?;
                    }
                    self.handle_message(message, now, &mut out)?;
                }
            }
            Wake::Question => self.answer_next(now, &mut out),
            Wake::Tick => self.tick(now, &mut out).await?,
        }
        self.perform(out, now).await?;
        self.resume_throttled_senders(now);
        Ok(())
    }

    /// Resumes the senders of large edits once all clients have sufficiently drained their outboxes.
    fn resume_throttled_senders(&mut self, now: Instant) {
        if self.paced.is_empty() {
            return;
        }
        let unread = self.room.participants.max_outbox_bytes() + self.publications.bytes();
        let may_go_on = |(since, _): &mut (Instant, _)| {
            unread <= OUTBOX_BYTES_MAX / 2 || now.saturating_duration_since(*since) >= PACE_MAX
        };
        for (_, reply) in self.paced.extract_if(.., may_go_on) {
            let _ = reply.send(());
        }
    }

    /// Handles this event and all others already received, so a burst is relayed as one batch.
    async fn receive(
        &mut self,
        first: Option<SubscriptionEvent>,
        now: Instant,
        out: &mut Effects,
    ) -> Result<(), RoomExit> {
        let mut payloads: Vec<Bytes> = Vec::new();
        if first.is_none() {
            return Err(RoomExit::Closed(CloseReason::ClusterUnavailable(
                "lost the channel subscription".into(),
            )));
        }
        let mut next = first;
        while let Some(event) = next {
            match event {
                SubscriptionEvent::Message { payload, .. } => payloads.push(payload),
                SubscriptionEvent::Lost => self.channel_lost_at = self.channel_lost_at.or(Some(now)),
                SubscriptionEvent::Resumed => {
                    self.channel_lost_at = None;
                    self.saving.mark_log_suspect(now);
                    out.read_log = true;
                }
            }
            next = if payloads.len() < ROOM_BATCH_MESSAGES { self.subscription.try_next() } else { None };
        }

        if !payloads.is_empty() {
            self.used_at = now;
            // A full batch means more edits are already queued.
            if payloads.len() < ROOM_BATCH_MESSAGES {
                self.relay_after = now + relay_pause(self.room.participants.len());
            }
            let is_edit = |payload: &Bytes| {
                matches!(Message::decode(payload), Ok(Message::Update(_) | Message::SyncStep2(_)))
            };
            if payloads.iter().any(is_edit) {
                self.load().await?;
            }
            // A sync step 1 on the channel signals that the stored state contains edits that are not in the
            // log. The next save merges that state.
            if payloads.iter().any(|payload| matches!(Message::decode(payload), Ok(Message::SyncStep1(_)))) {
                self.saving.ticker.mark_dirty(now);
            }
            self.room.on_channel_messages(&payloads, now, out);
        }
        Ok(())
    }

    fn handle_message(
        &mut self,
        message: RoomMessage,
        now: Instant,
        out: &mut Effects,
    ) -> Result<(), RoomExit> {
        match message {
            RoomMessage::Join { outbox, wants_saved, reply } => {
                let joined = self.room.join(outbox, wants_saved);
                let id = joined.as_ref().ok().copied();
                self.last_permit = None;
                self.saving.has_saved_last = false;
                if let (Err(_), Some(id)) = (reply.send(joined), id) {
                    // The client left while waiting.
                    self.room.leave(id, now, out);
                }
            }
            RoomMessage::Leave(participant, permit) => {
                self.leave(participant, now, out);
                self.last_permit = permit.filter(|_| self.room.participants.is_empty());
            }
            RoomMessage::Request(participant, request) => self.room.request(participant, request, now, out),
            RoomMessage::Ask(from, question, reply) => {
                self.questions.add(PendingQuery::Client(from, question, reply));
            }
            RoomMessage::Read(reply) => self.questions.add(PendingQuery::Reader(reply)),
            RoomMessage::Revision(reply) => _ = reply.send(self.room.document.revision().ok()),
            RoomMessage::Hold(reply) => {
                self.used_at = now;
                let _ = reply.send(self.room.participants.len());
            }
            RoomMessage::Reached(reply) => self.paced.push((now, reply)),
            RoomMessage::CatchUp(reply) => {
                out.read_log = true;
                self.paced.push((now, reply));
            }
            RoomMessage::Admit(edits, reply) => _ = reply.send(self.room.size.check_all(&edits, now)),
            RoomMessage::SnapshotDiffers => self.saving.ticker.expedite(now),
            RoomMessage::Deleted => return Err(RoomExit::Closed(CloseReason::Deleted)),
            RoomMessage::Reload => return Err(RoomExit::Closed(CloseReason::reloading())),
            RoomMessage::Stop(done) => {
                self.stopping.push(done);
                self.room.participants.close_all(&CloseReason::GoingAway);
            }
        }
        Ok(())
    }

    fn leave(&mut self, participant: ParticipantId, now: Instant, out: &mut Effects) {
        self.used_at = now;
        self.questions.leave(participant);
        self.room.leave(participant, now, out);
    }

    /// Returns the next deadline. If there is no deadline, the room sleeps until a message arrives.
    fn next_tick(&self) -> Option<Instant> {
        let now = Instant::now();
        let is_waiting =
            !self.paced.is_empty() || !self.stopping.is_empty() || self.channel_lost_at.is_some();
        let within = if is_waiting { Some(TICK) } else { self.room.max_tick_delay() };
        let tick_at = within.map(|within| now + within);
        let idle_at = if self.room.participants.is_empty() {
            Some((self.used_at + self.context.idle_after).max(now + TICK))
        } else {
            None
        };
        [tick_at, idle_at, self.saving.ticker.next_save_at()].into_iter().flatten().min()
    }

    async fn tick(&mut self, now: Instant, out: &mut Effects) -> Result<(), RoomExit> {
        out.broken |= now >= self.reload_after && self.room.overflowed;
        if self.channel_lost_at.is_some_and(|since| now.saturating_duration_since(since) >= CHANNEL_LOST_MAX)
        {
            return Err(RoomExit::Closed(CloseReason::ClusterUnavailable(
                "the document channel is unreachable".into(),
            )));
        }
        self.room.tick(now, out);

        let is_unused = self.room.participants.is_empty()
            && now.saturating_duration_since(self.used_at) >= self.context.idle_after;
        let is_closing = (is_unused || !self.stopping.is_empty()) && self.publications.is_idle();
        let is_saved = !self.saving.ticker.is_busy() && !self.has_new_log();
        // Other services' clients may keep typing indefinitely.
        if is_closing && (is_saved || (!self.stopping.is_empty() && self.saving.has_saved_last)) {
            return Err(if self.stopping.is_empty() {
                RoomExit::Idle
            } else {
                RoomExit::Closed(CloseReason::GoingAway)
            });
        }
        self.start_save(is_closing, now).await
    }

    /// Performs the actions requested by the state machine, and any follow-up actions that they trigger.
    async fn perform(&mut self, mut out: Effects, now: Instant) -> Result<(), RoomExit> {
        loop {
            self.room.release_held(now, &mut out);
            for edit in out.publish.drain(..) {
                self.publications.publish(edit);
            }
            for update in out.renewals.drain(..) {
                out.presence.extend(self.context.renewals.push(&self.document_client, update));
            }
            for update in out.presence.drain(..) {
                self.publications.announce(update);
            }
            for message in out.stateless.drain(..) {
                self.publications.broadcast(message);
            }

            if self.room.take_changed() {
                self.saving.mark_modified(now);
            }
            // An edit that was captured before it reached the log still has to be found there.
            if !self.saving.ticker.is_busy() && !self.room.unlogged.is_empty() {
                self.saving.ticker.mark_dirty(now);
            }
            if self.room.size.needs_measurement() {
                self.saving.ticker.expedite(now);
            }

            self.publications.send_new().await?;
            if self.room.in_flight.has_unsaved() {
                self.publications.start_save_check(self.room.in_flight.last_publication());
            }

            if out.broken {
                out = Box::pin(self.reload()).await?;
                self.reload_after = Instant::now() + RELOAD_PAUSE;
            } else if out.read_log {
                out = Box::pin(self.read_log()).await?;
            } else {
                return Ok(());
            }
        }
    }
}

/// Waits until the simulation requests queue sizes. This does not count as a tick, so the simulation can
/// detect missing ticks.
async fn wait_for_size_request() {
    if cfg!(feature = "sim") { sleep(TICK).await } else { std::future::pending().await }
}

/// Waits for the next channel event, but does not return before `earliest`. Cancel safe.
async fn next_event(subscription: &mut Subscription, earliest: Instant) -> Option<SubscriptionEvent> {
    if earliest > Instant::now() {
        sleep_until(earliest).await;
    }
    subscription.next().await
}

fn relay_pause(clients: usize) -> Duration {
    let pause = RELAY_PAUSE_PER_CLIENT * u32::try_from(clients).unwrap_or(u32::MAX);
    if pause < RELAY_PAUSE_MIN { Duration::ZERO } else { pause.min(RELAY_PAUSE_MAX) }
}

async fn batch(inbox: &mut mpsc::Receiver<RoomMessage>) -> Vec<RoomMessage> {
    let mut messages = Vec::new();
    if inbox.recv_many(&mut messages, ROOM_BATCH_MESSAGES).await == 0 {
        // The registry holds an inbox sender while the room is open.
        std::future::pending::<()>().await;
    }
    messages
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relay_is_delayed_only_when_many_clients_are_connected() {
        let pauses = [2, 19, 200, 2_000].map(|clients| relay_pause(clients).as_millis());
        assert_eq!(pauses, [0, 0, 10, 15]);
    }
}
