//! The task of one sheet: connects its state with the room of the document, with the evaluator and with the
//! browsers.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use rustidocs_calc::EvaluatorClient;
use rustidocs_document::people::Author;
use rustidocs_runtime::rng;
use rustidocs_runtime::task::{self, JoinHandle};
use rustidocs_runtime::time::{Duration, Instant, MissedTickBehavior, interval, sleep, timeout};
use rustidocs_sheet::SheetDocument;
use shared::limits::VALUES_WAIT_SECONDS_MAX;
use shared::names::DocumentId;
use shared::protocol::lib0::NUMBER_MAX;
use shared::protocol::{Message, StateVector};
use tokio::sync::{Notify, mpsc, oneshot};

use super::view::request::{Numbered, RequestError};
use super::view::session::{SheetClientId, SheetSession};
use super::view::view_outbox::ViewOutbox;
use crate::auth::Rights;
use crate::auth::quota::QuotaPermit;
use crate::replica::room_connection::{Outgoing, RoomConnection};
use crate::room::Request;
use crate::room::request::NOTHING;
use crate::runtime::outbox::{CloseReason, Extras, Frame, Waiting};
use crate::service::Service;

/// Interval at which selections are announced and time limits are checked.
const TICK: Duration = Duration::from_millis(50);

/// The same interval while nothing happens, and the time after which it holds.
const QUIET_TICK: Duration = Duration::from_secs(1);
const QUIET_AFTER: Duration = Duration::from_secs(5);

/// Time limit for the document to arrive from its room.
const LOAD_DEADLINE: Duration = Duration::from_secs(20);

/// Time for which a sheet without browsers stays open. Somebody who loads the page again finds it.
const IDLE_AFTER: Duration = Duration::from_secs(10);

/// Time for which a sheet without browsers tries to save its last edits.
const UNSAVED_KEPT: Duration = Duration::from_secs(600);

/// Pause before the room is joined again.
const REJOIN_PAUSE: Duration = Duration::from_secs(1);

/// Time for which view updates are made before the next messages of browsers are handled.
const SHOWING: Duration = Duration::from_millis(20);

/// Most messages of browsers that are handled before the next view updates are made.
const BATCH_MESSAGES: usize = 32;

/// A message to the task of a sheet.
#[derive(Debug)]
pub(crate) enum ToSheet {
    /// A browser joins.
    Join(Rights, Author, oneshot::Sender<Result<(SheetClientId, ViewOutbox), CloseReason>>),
    /// A message of a browser. The answer is the time that it took.
    Ask(SheetClientId, Box<Numbered>, oneshot::Sender<Duration>),
    /// The rights of a browser have changed.
    Allow(SheetClientId, Rights),
    /// A browser sent something that is not understood.
    Refuse(SheetClientId, RequestError),
    /// A browser has left. The last one leaves its permit here.
    Leave(SheetClientId, QuotaPermit),
}

/// Reasons why a sheet ends.
enum End {
    /// No browser shows it.
    Idle,
    /// The browsers get this close reason.
    Closed(CloseReason),
}

/// Runs as long as browsers show the sheet. Calls `forget` before it closes the inbox, so that the next
/// browser opens the sheet again.
pub(crate) async fn run(
    service: &Arc<Service>,
    id: &DocumentId,
    mut inbox: mpsc::Receiver<ToSheet>,
    forget: impl FnOnce(),
) {
    let end = match Actor::open(service.clone(), id.clone()).await {
        Ok(mut actor) => {
            let end = actor.serve(&mut inbox).await;
            if let End::Closed(reason) = &end {
                tracing::info!(document = %id, %reason, "a sheet is closed");
                actor.session.close_all(reason);
            }
            end
        }
        Err(reason) => End::Closed(reason),
    };
    forget();
    inbox.close();
    while let Some(message) = inbox.recv().await {
        if let (ToSheet::Join(.., reply), End::Closed(reason)) = (message, &end) {
            let _ = reply.send(Err(reason.clone()));
        }
    }
}

struct Actor {
    service: Arc<Service>,
    id: DocumentId,
    session: SheetSession,
    membership: Membership,
    /// Messages for which the queue to the room has no place yet.
    outgoing: VecDeque<Outgoing>,
    /// Requests that wait for values. A browser has at most one, and its further messages wait behind it.
    deferred: Vec<Deferred>,
    /// Notified when there are new values of formulas.
    computed: Arc<Notify>,
    /// Notified when a browser has taken its message.
    taken: Arc<Notify>,
    opened_at: Instant,
    unused_since: Instant,
    /// Permit of the last browser, until another one comes.
    last_permit: Option<QuotaPermit>,
    /// The browser that got the last view update. The next one goes on after it.
    last_shown: Option<SheetClientId>,
}

/// A request of a browser that was not carried out yet.
struct Deferred {
    client: SheetClientId,
    asked: Numbered,
    reply: oneshot::Sender<Duration>,
    /// The last change before the request. Later ones are not awaited, or people who type all the time would
    /// keep it waiting for good.
    generation: u64,
    since: Instant,
}

/// The way to the room.
enum Membership {
    Joined {
        connection: RoomConnection,
        /// Number of edits before the first one on this link. `None` until the room has got what it lacked.
        /// Edits before that are part of the answer.
        before: Option<u64>,
    },
    Joining(JoinHandle<Result<RoomConnection, CloseReason>>),
}

enum Wake {
    Room(Waiting),
    Joined(Result<RoomConnection, CloseReason>),
    Computed,
    Asked(Vec<ToSheet>),
    Tick,
    /// A browser, or the queue to the room, has a free place.
    Free,
}

impl Actor {
    async fn open(service: Arc<Service>, id: DocumentId) -> Result<Actor, CloseReason> {
        let connection = RoomConnection::join(&service, &id, StateVector::new(), Extras::None).await?;
        let late = |_| CloseReason::ClusterAway("the document did not arrive in time".into());
        let (update, rest) = timeout(LOAD_DEADLINE, connection.first_state()).await.map_err(late)??;
        let (computed, bytes) = (Arc::new(Notify::new()), update.len());
        // It must be random, as two replicas must never have the same one.
        let client = rng::random_u64() & NUMBER_MAX;
        let loaded = task::spawn_blocking(move || SheetDocument::load(client, &update)).await;
        let damaged = |error: &dyn std::error::Error| CloseReason::Damaged(error.to_string());
        let document = loaded.map_err(|error| damaged(&error))?.map_err(|error| damaged(&error))?;
        let wakes = computed.clone();
        let evaluator = EvaluatorClient::spawn(move || wakes.notify_one());
        let evaluator = evaluator.inspect_err(|error| tracing::error!(%error, "no thread for formulas")).ok();
        let now = Instant::now();
        let mut actor = Actor {
            session: SheetSession::new(document, bytes, evaluator),
            membership: Membership::Joined { connection, before: Some(0) },
            outgoing: VecDeque::new(),
            deferred: Vec::new(),
            computed,
            taken: Arc::default(),
            opened_at: now,
            unused_since: now,
            last_permit: None,
            last_shown: None,
            service,
            id,
        };
        actor.hear(rest);
        Ok(actor)
    }

    async fn serve(&mut self, inbox: &mut mpsc::Receiver<ToSheet>) -> End {
        let mut ticks = interval(TICK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut busy_at = Instant::now();
        loop {
            let waits = !self.outgoing.is_empty();
            let membership = &mut self.membership;
            let room = async {
                match membership {
                    Membership::Joined { connection, .. } => tokio::select! {
                        biased;
                        waiting = connection.next() => Wake::Room(waiting),
                        () = connection.ready(), if waits => Wake::Free,
                    },
                    Membership::Joining(joining) => Wake::Joined(
                        joining
                            .await
                            .unwrap_or_else(|error| Err(CloseReason::ClusterAway(error.to_string()))),
                    ),
                }
            };
            let wake = tokio::select! {
                biased;
                wake = room => wake,
                _ = ticks.tick() => Wake::Tick,
                () = self.computed.notified() => Wake::Computed,
                messages = batch(inbox), if !waits => Wake::Asked(messages),
                () = self.taken.notified() => Wake::Free,
            };
            let is_quiet = busy_at.elapsed() >= QUIET_AFTER;
            match wake {
                Wake::Tick if is_quiet => ticks.reset_after(QUIET_TICK),
                Wake::Tick => {}
                _ => {
                    busy_at = Instant::now();
                    if is_quiet {
                        ticks.reset();
                    }
                }
            }
            if let Err(end) = self.handle(wake) {
                return end;
            }
            self.hand_over();
            self.show();
        }
    }

    fn handle(&mut self, wake: Wake) -> Result<(), End> {
        match wake {
            Wake::Room(Waiting::Frames(frames)) => self.hear(frames),
            Wake::Room(Waiting::Close(reason)) => self.lost(reason)?,
            Wake::Joined(Ok(connection)) => self.membership = Membership::Joined { connection, before: None },
            Wake::Joined(Err(reason)) => self.lost(reason)?,
            Wake::Computed => self.session.computed(),
            Wake::Asked(messages) => messages.into_iter().for_each(|message| self.ask(message)),
            Wake::Tick => self.tick()?,
            Wake::Free => {}
        }
        std::mem::take(&mut self.deferred).into_iter().for_each(|request| self.carry_out(request));
        if self.session.is_broken() {
            return Err(End::Closed(CloseReason::ClusterAway("the sheet is being reloaded".into())));
        }
        Ok(())
    }

    fn ask(&mut self, message: ToSheet) {
        match message {
            ToSheet::Join(rights, author, reply) => {
                let view_outbox = ViewOutbox::new(self.taken.clone());
                let joined = self.session.join(view_outbox.clone(), rights, author);
                let id = joined.as_ref().ok().copied();
                self.last_permit = None;
                if let (Err(_), Some(id)) = (reply.send(joined.map(|id| (id, view_outbox))), id) {
                    // The browser left while it waited.
                    self.session.leave(id);
                }
            }
            ToSheet::Ask(client, asked, reply) => {
                let asked = *asked;
                let generation = self.session.generation();
                self.carry_out(Deferred { client, asked, reply, generation, since: Instant::now() });
            }
            ToSheet::Allow(client, rights) => self.session.allow(client, rights),
            ToSheet::Refuse(client, why) => self.session.conclude(client, 0, Err(why)),
            ToSheet::Leave(client, permit) => {
                self.session.leave(client);
                self.unused_since = Instant::now();
                self.last_permit = Some(permit).filter(|_| self.session.is_unused());
            }
        }
    }

    /// Carries out a request, or keeps it until the values that it needs are computed.
    fn carry_out(&mut self, request: Deferred) {
        let begun = Instant::now();
        if !request.asked.request.needs_values() || self.session.has_computed(request.generation) {
            self.session.ask(request.client, request.asked);
        } else if request.since.elapsed().as_secs() >= VALUES_WAIT_SECONDS_MAX {
            self.session.conclude(request.client, request.asked.n, Err(RequestError::Computing));
        } else {
            return self.deferred.push(request);
        }
        let _ = request.reply.send(begun.elapsed());
    }

    /// Handles messages of the room.
    fn hear(&mut self, frames: VecDeque<Frame>) {
        let mut updates: Vec<Bytes> = Vec::new();
        for frame in frames {
            let Frame::Message(message) = frame else {
                if let Membership::Joined { connection, .. } = &self.membership {
                    connection.answer_ping();
                }
                continue;
            };
            match Message::decode_long(&message) {
                Ok(Message::SyncStep2(update) | Message::Update(update)) => {
                    updates.push(message.slice_ref(update));
                }
                Ok(Message::SyncStep1(known)) => {
                    self.session.receive(&std::mem::take(&mut updates));
                    self.answer(known);
                }
                Ok(Message::Awareness(update)) => self.session.people.receive(update, self.now_ms()),
                Ok(Message::QueryAwareness) => self.session.people.say_again(),
                Ok(Message::Saved { edits, .. }) => {
                    if let Membership::Joined { before: Some(before), .. } = &self.membership
                        && edits > 0
                    {
                        self.session.saved_through(before + edits);
                    }
                }
                Ok(Message::PermissionDenied(why)) => tracing::warn!(why, "a sheet is refused a message"),
                // The browser's own connection has a right, and follows it.
                Ok(Message::Access(_) | Message::Stateless { .. }) => {}
                Err(error) => tracing::warn!(%error, "a sheet does not understand its room"),
            }
        }
        if !updates.is_empty() {
            self.session.receive(&updates);
        }
    }

    /// Sends the room what it lacks.
    fn answer(&mut self, known: &[u8]) {
        let Some(answer) = StateVector::decode(known).ok().and_then(|known| self.session.missing(&known))
        else {
            return;
        };
        // Edits that wait to be sent are part of the answer too. They still follow, because the room counts
        // them.
        self.hand_over();
        self.outgoing.push_back(Outgoing::Answer(answer.into()));
        if let Membership::Joined { before: before @ None, .. } = &mut self.membership {
            *before = Some(self.session.made());
            // When this empty edit is saved, everything in the answer is saved too.
            self.session.count_edit();
            self.outgoing.push_back(Outgoing::Edit(Bytes::from_static(NOTHING), Author::default()));
        }
    }

    /// Joins the room again, if that helps. The replica keeps the edits meanwhile.
    fn lost(&mut self, reason: CloseReason) -> Result<(), End> {
        let helps = matches!(
            reason,
            CloseReason::ClusterAway(_) | CloseReason::TooSlow | CloseReason::Idle | CloseReason::Full(_)
        );
        if !helps {
            let reason = match reason {
                CloseReason::GoingAway | CloseReason::Deleted | CloseReason::TooBig(..) => reason,
                other => CloseReason::ClusterAway(other.to_string()),
            };
            return Err(End::Closed(reason));
        }
        tracing::info!(document = %self.id, %reason, "a sheet has lost its room");
        self.outgoing.clear();
        self.session.people.lost();
        self.session.set_online(false);
        let (service, id, known) = (self.service.clone(), self.id.clone(), self.session.known());
        self.membership = Membership::Joining(task::spawn(async move {
            sleep(REJOIN_PAUSE).await;
            RoomConnection::join(&service, &id, known, Extras::None).await
        }));
        Ok(())
    }

    fn tick(&mut self) -> Result<(), End> {
        let is_joined = matches!(self.membership, Membership::Joined { before: Some(_), .. });
        self.session.tick();
        self.session.set_online(is_joined);
        if is_joined && let Some(update) = self.session.people.announcement(self.now_ms()) {
            self.outgoing.push_back(Outgoing::Request(Request::Presence(update.into())));
        }
        let unused = self.unused_since.elapsed();
        if !self.session.is_unused() || unused < IDLE_AFTER {
            return Ok(());
        }
        if self.session.is_saved() {
            return Err(End::Idle);
        }
        if unused >= UNSAVED_KEPT {
            tracing::error!(document = %self.id, "the last edits of a sheet could not be saved");
            return Err(End::Idle);
        }
        Ok(())
    }

    /// Makes the next messages for the browsers. If they take long, the others get theirs at the next tick or
    /// before.
    fn show(&mut self) {
        self.session.list_people(self.now_ms());
        let first = Instant::now();
        let mut free = self.session.free(first);
        let next = free.partition_point(|id| Some(*id) <= self.last_shown);
        free.rotate_left(next);
        let mut begun = first;
        for id in free {
            self.session.show(id);
            let now = Instant::now();
            self.session.shown(id, now - begun, now);
            begun = now;
            self.last_shown = Some(id);
            if now - first >= SHOWING {
                break;
            }
        }
    }

    /// Sends the new edits. While the room is gone, they stay in the replica only.
    fn hand_over(&mut self) {
        let edits = self.session.take_edits();
        if let Membership::Joined { connection, before: Some(_) } = &self.membership {
            self.outgoing.extend(edits.into_iter().map(|(update, author)| Outgoing::Edit(update, author)));
            connection.send(&mut self.outgoing);
        }
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.opened_at.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

async fn batch(inbox: &mut mpsc::Receiver<ToSheet>) -> Vec<ToSheet> {
    let mut messages = Vec::new();
    if inbox.recv_many(&mut messages, BATCH_MESSAGES).await == 0 {
        // The list of open sheets holds a sender as long as the sheet is open.
        std::future::pending::<()>().await;
    }
    messages
}
