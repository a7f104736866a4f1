//! Task of one open document: listens to the channel, takes requests, and carries out the effects of the
//! room's state machine.

use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use rustidocs_document::DocumentOptions;
use rustidocs_runtime::client::document::{DocumentClient, LogId};
use rustidocs_runtime::client::{ClientError, Event, Subscription};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Instant, sleep, sleep_until};
use shared::limits::{OUTBOX_BYTES_MAX, ROOM_BATCH_MESSAGES};
use shared::names::DocumentId;
use shared::protocol::Message;
use tokio::sync::{mpsc, oneshot};

use super::message::RoomMessage;
use super::publications::{Arrived, Publications};
use super::questions::{Questions, Waiting};
use super::saving::{SaveWake, Saving};
use super::state::{Effects, Room, TICK};
use super::{Context, ParticipantId};
use crate::auth::quota::QuotaPermit;
use crate::runtime::outbox::CloseReason;
use crate::store::catalog::CatalogError;

/// Time after which a room without its channel closes, because its clients do not see each other's edits. An
/// edit waits for the cluster just as long
/// ([`ClientConfig::call_deadline`](rustidocs_runtime::client::ClientConfig)), so both cases end in the same
/// way.
const CHANNEL_LOST_MAX: Duration = Duration::from_secs(15);

/// Minimum time between two loads of the whole document.
const RELOAD_PAUSE: Duration = Duration::from_secs(1);

/// Longest wait for slow readers between two pieces of a long edit. A client that reads less than one piece
/// in this time is closed as too slow.
const PACE_MAX: Duration = Duration::from_millis(500);

/// Pause after relaying edits, for each client. A write to a client takes several microseconds of processor
/// time, however many edits it has. So in a document with many clients, the edits of a few milliseconds go
/// out together.
const RELAY_PAUSE_PER_CLIENT: Duration = Duration::from_micros(50);

/// Shorter pauses are left out, because timers count milliseconds. They would slow down small documents.
const RELAY_PAUSE_MIN: Duration = Duration::from_millis(1);

/// Longest pause after relaying edits. Nobody sees it in the letters of others.
const RELAY_PAUSE_MAX: Duration = Duration::from_millis(15);

pub(super) struct Actor {
    pub(super) context: Arc<Context>,
    pub(super) id: DocumentId,
    pub(super) options: DocumentOptions,
    pub(super) document_client: DocumentClient,
    subscription: Subscription,
    pub(super) room: Room,
    /// Id of a log entry. The document certainly contains the log up to it.
    pub(super) position: LogId,
    publications: Publications,
    pub(super) questions: Questions,
    pub(super) saving: Saving,
    channel_lost_at: Option<Instant>,
    /// Earliest time of the next relay.
    relay_after: Instant,
    used_at: Instant,
    /// Permit of the last client, until another one comes.
    last_permit: Option<QuotaPermit>,
    /// Earliest time of the next reload after an overflow. The updates that are still missing may be on their
    /// way.
    reload_after: Instant,
    /// Senders of long edits that wait to send the next piece, and the start of their wait.
    paced: Vec<(Instant, oneshot::Sender<()>)>,
    stopping: Vec<oneshot::Sender<()>>,
}

/// Reasons why a room closes.
#[derive(Debug)]
pub(super) enum End {
    /// The document is saved and has no clients. A client that joins at this moment opens it again.
    Idle,
    /// The clients get this close reason.
    Closed(CloseReason),
}

impl End {
    /// Makes the end for a failed request to the cluster.
    pub(super) fn away(error: &ClientError) -> End {
        End::Closed(CloseReason::ClusterAway(error.to_string()))
    }
}

impl From<CatalogError> for End {
    fn from(error: CatalogError) -> End {
        End::Closed(match error {
            CatalogError::Cluster(error) => return End::away(&error),
            CatalogError::Busy => CloseReason::Full("documents are being loaded"),
            other => CloseReason::Damaged(other.to_string()),
        })
    }
}

/// Events that wake the room.
enum Wake {
    Event(Option<Event>),
    Arrived(Arrived),
    Save(SaveWake),
    Asked(Vec<RoomMessage>),
    /// The next question is to be answered.
    Question,
    Tick,
}

impl Actor {
    pub(super) fn new(
        context: Arc<Context>,
        options: DocumentOptions,
        document_client: DocumentClient,
        subscription: Subscription,
        room: Room,
        saving: Saving,
        position: LogId,
    ) -> Actor {
        let now = Instant::now();
        Actor {
            id: document_client.id().clone(),
            options,
            publications: Publications::new(document_client.clone(), context.metrics.clone()),
            document_client,
            subscription,
            room,
            position,
            questions: Questions::new(now),
            saving,
            channel_lost_at: None,
            relay_after: now,
            used_at: now,
            last_permit: None,
            reload_after: now,
            paced: Vec::new(),
            stopping: Vec::new(),
            context,
        }
    }

    /// Serves the document until it must close.
    pub(super) async fn serve(&mut self, inbox: &mut mpsc::Receiver<RoomMessage>) -> End {
        let mut timer = pin!(sleep(Duration::ZERO));
        let mut tick_at = None;
        loop {
            // The timer is only ever set to an earlier time. A tick that comes too early does nothing.
            if let Some(due) = self.next_tick().filter(|due| tick_at.is_none_or(|at| *due < at)) {
                timer.as_mut().reset(due);
                tick_at = Some(due);
            }
            let may_ask = self.publications.has_room();
            let wake = tokio::select! {
                biased;
                // The save comes before the channel. It has few requests, and in a flood of edits nothing
                // after the channel would get a turn.
                wake = self.saving.next() => Wake::Save(wake),
                () = &mut timer, if tick_at.is_some() => {
                    tick_at = None;
                    Wake::Tick
                }
                () = self.questions.due() => Wake::Question,
                event = next_event(&mut self.subscription, self.relay_after) => Wake::Event(event),
                arrived = self.publications.next() => Wake::Arrived(arrived),
                messages = batch(inbox), if may_ask => Wake::Asked(messages),
                // Nothing else waits, also after a second look.
                () = task::yield_now(), if !self.questions.is_empty() => Wake::Question,
                () = report_due() => {
                    #[cfg(feature = "sim")]
                    self.room.report_sizes();
                    continue;
                }
            };
            if let Err(end) = self.handle(wake).await {
                if let End::Closed(reason) = &end {
                    self.room.participants().close_all(reason);
                }
                for done in self.stopping.drain(..) {
                    let _ = done.send(());
                }
                return end;
            }
        }
    }

    async fn handle(&mut self, wake: Wake) -> Result<(), End> {
        let now = Instant::now();
        let mut out = Effects::default();
        match wake {
            Wake::Event(event) => self.receive(event, now, &mut out).await?,
            Wake::Arrived(Arrived::Edit(Ok(_))) => {}
            Wake::Arrived(Arrived::Edit(Err(error))) => return Err(End::away(&error)),
            Wake::Arrived(Arrived::Saved(publication)) => self.room.saved(publication, now),
            Wake::Save(wake) => self.on_save(wake, now, &mut out).await?,
            Wake::Asked(messages) => {
                for message in messages {
                    if message.needs_document() {
                        self.load().await?;
                    }
                    self.ask(message, now, &mut out)?;
                }
            }
            Wake::Question => self.answer_next(now, &mut out),
            Wake::Tick => self.tick(now, &mut out).await?,
        }
        self.perform(out, now).await?;
        self.pace(now);
        Ok(())
    }

    /// Lets the senders of long edits continue when all clients have read enough.
    fn pace(&mut self, now: Instant) {
        if self.paced.is_empty() {
            return;
        }
        let unread = self.room.participants().bytes_most() + self.publications.bytes();
        let may_go_on = |(since, _): &mut (Instant, _)| {
            unread <= OUTBOX_BYTES_MAX / 2 || now.saturating_duration_since(*since) >= PACE_MAX
        };
        for (_, reply) in self.paced.extract_if(.., may_go_on) {
            let _ = reply.send(());
        }
    }

    /// Handles this event together with all others that have arrived, so that a burst is relayed at once.
    async fn receive(&mut self, first: Option<Event>, now: Instant, out: &mut Effects) -> Result<(), End> {
        let mut payloads: Vec<Bytes> = Vec::new();
        let mut next = match first {
            Some(event) => Some(event),
            None => {
                return Err(End::Closed(CloseReason::ClusterAway(
                    "the subscription to the channel has ended".into(),
                )));
            }
        };
        while let Some(event) = next {
            match event {
                Event::Message { payload, .. } => payloads.push(payload),
                Event::Lost => self.channel_lost_at = self.channel_lost_at.or(Some(now)),
                Event::Resumed => {
                    self.channel_lost_at = None;
                    self.saving.doubt_log(now);
                    out.read_log = true;
                }
            }
            next = if payloads.len() < ROOM_BATCH_MESSAGES { self.subscription.try_next() } else { None };
        }
        if !payloads.is_empty() {
            self.used_at = now;
            // After a full batch, more edits wait already.
            if payloads.len() < ROOM_BATCH_MESSAGES {
                self.relay_after = now + relay_pause(self.room.participants().len());
            }
            let is_edit = |payload: &Bytes| {
                matches!(Message::decode(payload), Ok(Message::Update(_) | Message::SyncStep2(_)))
            };
            if payloads.iter().any(is_edit) {
                self.load().await?;
            }
            // A step 1 announces a state with edits that are not in the log. The next save merges it.
            if payloads.iter().any(|payload| matches!(Message::decode(payload), Ok(Message::SyncStep1(_)))) {
                self.saving.ticker.changed(now);
            }
            self.room.received(&payloads, now, out);
        }
        Ok(())
    }

    fn ask(&mut self, message: RoomMessage, now: Instant, out: &mut Effects) -> Result<(), End> {
        match message {
            RoomMessage::Join { outbox, wants_saved, reply } => {
                let joined = self.room.join(outbox, wants_saved);
                let id = joined.as_ref().ok().copied();
                self.last_permit = None;
                self.saving.has_saved_last = false;
                if let (Err(_), Some(id)) = (reply.send(joined), id) {
                    // The client left while it waited.
                    self.room.leave(id, now, out);
                }
            }
            RoomMessage::Leave(participant, permit) => {
                self.leave(participant, now, out);
                self.last_permit = permit.filter(|_| self.room.participants().is_empty());
            }
            RoomMessage::Request(participant, request) => self.room.request(participant, request, now, out),
            RoomMessage::Ask(from, question, reply) => {
                self.questions.add(Waiting::Client(from, question, reply));
            }
            RoomMessage::Read(reply) => self.questions.add(Waiting::Reader(reply)),
            RoomMessage::Revision(reply) => _ = reply.send(self.room.document().revision().ok()),
            RoomMessage::Hold(reply) => {
                self.used_at = now;
                let _ = reply.send(self.room.participants().len());
            }
            RoomMessage::Reached(reply) => self.paced.push((now, reply)),
            RoomMessage::SnapshotDiffers => self.saving.ticker.hurry(now),
            RoomMessage::Deleted => return Err(End::Closed(CloseReason::Deleted)),
            RoomMessage::Reload => {
                return Err(End::Closed(CloseReason::reloading()));
            }
            RoomMessage::Stop(done) => {
                self.stopping.push(done);
                self.room.participants().close_all(&CloseReason::GoingAway);
            }
        }
        Ok(())
    }

    fn leave(&mut self, participant: ParticipantId, now: Instant, out: &mut Effects) {
        self.used_at = now;
        self.questions.leave(participant);
        self.room.leave(participant, now, out);
    }

    /// Returns the time at which something is due. Without it, the room sleeps until a message comes.
    fn next_tick(&self) -> Option<Instant> {
        let now = Instant::now();
        let is_waiting =
            !self.paced.is_empty() || !self.stopping.is_empty() || self.channel_lost_at.is_some();
        let within = if is_waiting { Some(TICK) } else { self.room.tick_within() };
        let idle_at = self
            .room
            .participants()
            .is_empty()
            .then(|| (self.used_at + self.context.idle_after).max(now + TICK));
        [within.map(|within| now + within), idle_at, self.saving.ticker.next_at()].into_iter().flatten().min()
    }

    async fn tick(&mut self, now: Instant, out: &mut Effects) -> Result<(), End> {
        out.broken |= now >= self.reload_after && self.room.is_overflowed();
        if self.channel_lost_at.is_some_and(|since| now.saturating_duration_since(since) >= CHANNEL_LOST_MAX)
        {
            return Err(End::Closed(CloseReason::ClusterAway(
                "the channel of the document cannot be reached".into(),
            )));
        }
        self.room.tick(now, out);
        let is_unused = self.room.participants().is_empty()
            && now.saturating_duration_since(self.used_at) >= self.context.idle_after;
        let is_closing = (is_unused || !self.stopping.is_empty()) && self.publications.is_quiet();
        let is_saved = !self.saving.ticker.is_busy() && self.room.size().log().bytes == 0;
        // The clients of other services may go on typing for ever.
        if is_closing && (is_saved || (!self.stopping.is_empty() && self.saving.has_saved_last)) {
            return Err(if self.stopping.is_empty() {
                End::Idle
            } else {
                End::Closed(CloseReason::GoingAway)
            });
        }
        self.start_save(is_closing, now).await
    }

    /// Carries out the effects, and those that follow from them.
    async fn perform(&mut self, mut out: Effects, now: Instant) -> Result<(), End> {
        loop {
            out.publish.drain(..).for_each(|edit| self.publications.publish(edit));
            out.presence.drain(..).for_each(|update| self.publications.announce(update));
            out.stateless.drain(..).for_each(|stateless| self.publications.broadcast(stateless));
            if self.room.take_changed() {
                self.saving.modified(now);
            }
            if self.room.size().is_asked() {
                self.saving.ticker.hurry(now);
            }
            self.publications.send_new().await.map_err(|error| End::away(&error))?;
            if self.room.in_flight().has_unsaved() {
                self.publications.await_saved(self.room.in_flight().published());
            }
            if out.broken {
                out = self.reload().await?;
                self.reload_after = Instant::now() + RELOAD_PAUSE;
            } else if out.read_log {
                out = self.read_log().await?;
            } else {
                return Ok(());
            }
        }
    }
}

/// Waits until the simulation wants to know the sizes of the queues. That is no tick, so that it notices a
/// missing one.
async fn report_due() {
    if cfg!(feature = "sim") { sleep(TICK).await } else { std::future::pending().await }
}

/// Waits for the next event of the channel, at least until `earliest`. It is cancel safe.
async fn next_event(subscription: &mut Subscription, earliest: Instant) -> Option<Event> {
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
        // The directory holds a sender of the inbox as long as the room is open.
        std::future::pending::<()>().await;
    }
    messages
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_documents_with_many_clients_wait_for_more_edits() {
        let pauses = [2, 19, 200, 2_000].map(|clients| relay_pause(clients).as_millis());
        assert_eq!(pauses, [0, 0, 10, 15]);
    }
}
