//! The task that owns one replica. It connects the document with its room, web clients, readers and
//! subscribers.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt;
use rustidocs_document::DocumentOptions;
use rustidocs_document::users::Author;
use rustidocs_runtime::nonblocking::or_pending;
use rustidocs_runtime::task::{self, JoinHandle};
use rustidocs_runtime::time::{Duration, Instant, sleep_until};
use shared::limits::API_WAITING_MAX;
use shared::names::DocumentId;
use shared::protocol::StateVector;
use tokio::sync::{Notify, mpsc, oneshot, watch};

use super::calls::rebase::TextChange;
use super::content::{MergeResult, ReplicaContent};
use super::events::StreamStart;
use super::events::event::{Cause, EventPayload, User};
use super::events::feed::{Feed, FeedEdit, Flush};
use super::events::users::Users;
use super::room_connection::{
    LoadedDocument, Outgoing, ReplicaMemory, RoomConnection, RoomEvent, load, rejoin,
};
use super::view::browsers::{BrowserInput, BrowserScheduler};
use crate::room::RoomRequest;
use crate::room::request::NOTHING;
use crate::room::writes::{COMBINED_EDITS, Origin};
use crate::runtime::outbox::{CloseReason, Outbox};
use crate::service::Service;
use crate::store::memory;

/// Interval for broadcasting selections and checking timeouts while web clients are active.
const TICK: Duration = Duration::from_millis(50);

/// Tick interval while idle, and the period of inactivity after which the task counts as idle.
const QUIET_TICK: Duration = Duration::from_secs(1);
const QUIET_AFTER: Duration = Duration::from_secs(5);

/// Time budget after which the remaining updates in a batch are applied together, regardless of author.
const ATTRIBUTION_BUDGET: Duration = Duration::from_secs(1);

/// Maximum number of messages that are handled between view updates.
const BATCH_MESSAGES: usize = 32;

pub(super) type Reply<T> = oneshot::Sender<Result<T, CloseReason>>;

/// A message to the task.
pub(super) enum ReplicaActorMessage {
    Browser(BrowserInput),
    Job(Job, Reply<()>),
    /// Keeps the replica open for this long, even if nobody holds a handle.
    KeepOpen(Duration),
}

/// Work that requires up-to-date content. Unlike web client requests, jobs are deferred while the replica is
/// out of date.
pub(super) enum Job {
    Inspect(Box<dyn FnOnce(&mut ReplicaContent) + Send>),
    /// Adds an event subscriber, with the revision of the last event that it received.
    Follow(Outbox, Option<u64>, oneshot::Sender<StreamStart>),
    Flush(Flush),
    /// Returns the changes to the text after a revision that subscribers have seen.
    TextChanges(u64, oneshot::Sender<Vec<TextChange>>),
    /// Returns the revision and the users.
    Users(oneshot::Sender<(u64, Vec<User>)>),
    OpenedAt(oneshot::Sender<Instant>),
}

/// Runs until the replica fails, or until it is idle and `retire` returns true.
pub(super) async fn run(
    service: &Arc<Service>,
    id: &DocumentId,
    options: DocumentOptions,
    mut inbox: mpsc::Receiver<ReplicaActorMessage>,
    changed: watch::Sender<()>,
    retire: impl Fn() -> bool,
) {
    let served = async {
        let (mut actor, mut wake) = Actor::open(service.clone(), id.clone(), options, changed).await?;
        loop {
            let (is_tick, weight) = (matches!(wake, Wake::Tick), actor.estimate_memory_for(&wake));
            let handled = memory::run_or_offload(weight, move || (actor.handle(wake), actor)).await;
            let result;
            (result, actor) = handled.map_err(|_| CloseReason::reloading())?;
            if let Err(reason) = result {
                // Clients that reconnect immediately must get a new replica.
                inbox.close();
                actor.close(&reason);
                return Err(reason);
            }
            if is_tick && inbox.is_empty() && actor.is_idle() && retire() {
                return Ok(());
            }
            wake = actor.next(&mut inbox).await;
        }
    };
    let Err(reason) = served.await else { return };
    tracing::info!(%reason, "closed a replica");
    inbox.close();
    while let Some(message) = inbox.recv().await {
        match message {
            ReplicaActorMessage::Browser(BrowserInput::Join(.., reply)) => {
                _ = reply.send(Err(reason.clone()))
            }
            ReplicaActorMessage::Job(_, reply) => _ = reply.send(Err(reason.clone())),
            _ => {}
        }
    }
}

struct Actor {
    service: Arc<Service>,
    id: DocumentId,
    content: ReplicaContent,
    memory: ReplicaMemory,
    membership: Membership,
    /// True if the replica is in sync with the room. After a disconnect, this stays false until the room has
    /// sent all missed edits and saved all edits made while disconnected.
    is_current: bool,
    /// Messages waiting for space in the room's queue.
    outgoing: VecDeque<Outgoing>,
    browsers: BrowserScheduler,
    feed: Option<Feed>,
    users: Users,
    /// Signaled after each edit.
    changed: watch::Sender<()>,
    jobs: VecDeque<(Job, Reply<()>)>,
    /// Notified when formulas have new values.
    computed: Arc<Notify>,
    opened_at: Instant,
    active_at: Instant,
    ticked_at: Instant,
    open_until: Instant,
}

enum Membership {
    Joined {
        connection: RoomConnection,
        /// The number of edits made before this connection was used. This is `None` until the sync reply
        /// containing those edits has been sent to the room.
        before: Option<u64>,
    },
    Joining(JoinHandle<Result<RoomConnection, CloseReason>>),
}

enum Wake {
    Room(Vec<RoomEvent>),
    Joined(RoomConnection),
    Lost(CloseReason),
    FeedFailed(CloseReason),
    Computed,
    /// Inbox messages, along with any room events that arrived earlier, so that reads reflect the edits in
    /// those events.
    Messages(Vec<ReplicaActorMessage>, Result<Vec<RoomEvent>, CloseReason>),
    Tick,
    /// A web client, the event feed or the room connection can accept more data.
    Ready,
}

impl Actor {
    async fn open(
        service: Arc<Service>,
        id: DocumentId,
        options: DocumentOptions,
        changed: watch::Sender<()>,
    ) -> Result<(Box<Actor>, Wake), CloseReason> {
        let computed = Arc::new(Notify::new());
        let notify = computed.clone();
        let LoadedDocument { document, connection, memory, events } =
            load(&service, &id, move |state| ReplicaContent::load(options, state, notify)).await?;
        let now = Instant::now();
        let actor = Actor {
            service,
            id,
            content: document,
            memory,
            membership: Membership::Joined { connection, before: Some(0) },
            is_current: true,
            outgoing: VecDeque::new(),
            browsers: BrowserScheduler::default(),
            feed: None,
            users: Users::default(),
            changed,
            jobs: VecDeque::new(),
            computed,
            opened_at: now,
            active_at: now,
            ticked_at: now,
            open_until: now,
        };
        Ok((actor.into(), Wake::Room(events)))
    }

    async fn next(&mut self, inbox: &mut mpsc::Receiver<ReplicaActorMessage>) -> Wake {
        let is_active = self.active_at.elapsed() < QUIET_AFTER && self.is_needed_by_browsers();
        let (is_congested, mut messages) = (!self.outgoing.is_empty(), Vec::new());
        let room = async {
            match &mut self.membership {
                Membership::Joined { connection, .. } => tokio::select! {
                    biased;
                    events = connection.receive() => events.map(Wake::Room),
                    () = connection.ready(), if is_congested => Ok(Wake::Ready),
                },
                Membership::Joining(joining) => {
                    joining.await.map_err(|_| CloseReason::reloading())?.map(Wake::Joined)
                }
            }
        };
        let feed = or_pending(self.feed.as_mut().map(Feed::advance));
        // Give the room low priority, so a flood of edits cannot starve other work. The inbox branch drains
        // it too.
        tokio::select! {
            biased;
            sent = feed => sent.map_or_else(Wake::FeedFailed, |()| Wake::Ready),
            () = sleep_until(self.ticked_at + if is_active { TICK } else { QUIET_TICK }) => Wake::Tick,
            () = self.computed.notified() => Wake::Computed,
            1.. = inbox.recv_many(&mut messages, BATCH_MESSAGES), if !is_congested => {
                Wake::Messages(messages, self.drain_room())
            }
            wake = room => wake.unwrap_or_else(Wake::Lost),
            () = self.browsers.drained.notified() => Wake::Ready,
        }
    }

    fn drain_room(&self) -> Result<Vec<RoomEvent>, CloseReason> {
        let Membership::Joined { connection, .. } = &self.membership else { return Ok(Vec::new()) };
        connection.receive().now_or_never().unwrap_or(Ok(Vec::new()))
    }

    /// Returns the document's estimated memory usage if handling `wake` may read the whole document, or 0
    /// otherwise.
    fn estimate_memory_for(&self, wake: &Wake) -> usize {
        let reads_all = match wake {
            Wake::Messages(messages, _) => {
                messages.iter().any(|it| matches!(it, ReplicaActorMessage::Job(..)))
            }
            Wake::Room(_) => self.feed.is_some() || !self.jobs.is_empty(),
            Wake::Tick => self.memory.is_outdated(),
            _ => false,
        };
        if reads_all { self.memory.weight() } else { 0 }
    }

    fn handle(&mut self, wake: Wake) -> Result<(), CloseReason> {
        if !matches!(wake, Wake::Tick) {
            self.active_at = Instant::now();
        }
        match wake {
            Wake::Room(events) => self.receive(events)?,
            Wake::Joined(connection) => self.membership = Membership::Joined { connection, before: None },
            Wake::Lost(reason) => self.rejoin(reason)?,
            Wake::FeedFailed(reason) => self.feed.take().into_iter().for_each(|feed| feed.close(&reason)),
            Wake::Computed => self.content.sheet().into_iter().for_each(|session| session.on_computed()),
            Wake::Messages(messages, events) => {
                self.receive(events.clone().unwrap_or_default())?;
                messages.into_iter().try_for_each(|message| self.accept(message))?;
                events.map(drop).or_else(|reason| self.rejoin(reason))?;
            }
            Wake::Tick => self.tick(),
            Wake::Ready => {}
        }
        self.run_requests()?;
        let now_ms = self.now_ms();
        if let Some(session) = self.content.sheet() {
            if session.is_broken() {
                return Err(CloseReason::reloading());
            }
            session.refresh_collaborators(now_ms);
        }
        if let Membership::Joined { connection, before: Some(_) } = &self.membership {
            connection.send(&mut self.outgoing);
        }
        self.content.sheet().into_iter().for_each(|session| self.browsers.send_updates(session));
        self.run_jobs()
    }

    fn accept(&mut self, message: ReplicaActorMessage) -> Result<(), CloseReason> {
        match message {
            ReplicaActorMessage::Browser(message) => {
                if let Some(session) = self.content.sheet() {
                    self.browsers.receive(session, message);
                }
                self.run_requests()?;
            }
            ReplicaActorMessage::Job(_, reply) if self.jobs.len() >= API_WAITING_MAX => {
                let _ = reply.send(Err(CloseReason::Full("requests for this document")));
            }
            ReplicaActorMessage::Job(job, reply) => self.jobs.push_back((job, reply)),
            ReplicaActorMessage::KeepOpen(time) => self.open_until = Instant::now() + time,
        }
        Ok(())
    }

    /// Runs web client requests and queues the resulting edits. While the room is unavailable, the edits
    /// exist only in the replica.
    fn run_requests(&mut self) -> Result<(), CloseReason> {
        while let Some(session) = self.content.sheet()
            && self.browsers.run_next(session)
        {
            let edits = session.take_edits();
            let Some((_, author)) = edits.first() else { continue };
            let cause = Cause { author: Some(author.clone()), origin: Origin::Editor, request: None };
            self.notify_subscribers(FeedEdit { cause, ..FeedEdit::default() })?;
            edits.iter().for_each(|(update, _)| self.memory.grow(update));
            if self.is_joined() {
                self.outgoing
                    .extend(edits.into_iter().map(|(update, author)| Outgoing::Edit(update, author)));
            }
        }
        Ok(())
    }

    fn run_jobs(&mut self) -> Result<(), CloseReason> {
        while self.is_current
            && let Some((job, reply)) = self.jobs.pop_front()
        {
            if self.content.sheet().is_some_and(|session| session.refresh_clock(Instant::now())) {
                self.notify_subscribers(FeedEdit::default())?;
            }
            let mut result = Ok(());
            match job {
                Job::Inspect(read) => read(&mut self.content),
                Job::Follow(follower, base, start) => {
                    let feed = match &mut self.feed {
                        Some(feed) => feed,
                        none => none.insert(Feed::new(self.content.snapshot()?, self.content.revision()?)),
                    };
                    result = feed.subscribe(follower, base).map(|started| _ = start.send(started));
                }
                Job::Flush(flush) => match &mut self.feed {
                    Some(feed) => feed.flush(flush),
                    None => _ = flush.done.send(flush.writes),
                },
                Job::TextChanges(base, changes) => {
                    let known = self.feed.iter().flat_map(|feed| feed.text_changes.after(base));
                    let _ = changes.send(known.cloned().collect());
                }
                Job::Users(users) => _ = users.send((self.content.revision()?, self.users.list())),
                Job::OpenedAt(time) => _ = time.send(self.opened_at),
            }
            let _ = reply.send(result);
        }
        Ok(())
    }

    fn receive(&mut self, events: Vec<RoomEvent>) -> Result<(), CloseReason> {
        let (mut edits, now_ms) = (Vec::new(), self.now_ms());
        for event in events {
            if let RoomEvent::Awareness(update) = &event {
                let changes = self.users.receive(update, now_ms);
                if !changes.is_empty() {
                    self.apply_by_author(&std::mem::take(&mut edits))?;
                    self.announce(changes);
                }
            }
            match (event, self.content.sheet()) {
                (RoomEvent::Edit { update, author }, _) => edits.push((update, author)),
                (RoomEvent::Missed(update), _) => edits.push((update, Bytes::from_static(COMBINED_EDITS))),
                // Only web clients edit a replica, and only they have an awareness state.
                (_, None) => {}
                (RoomEvent::SyncRequest(known), _) => {
                    self.apply_by_author(&std::mem::take(&mut edits))?;
                    self.send_missing_edits(&known);
                }
                (RoomEvent::Awareness(update), Some(session)) => session.people.receive(&update, now_ms),
                (RoomEvent::AwarenessQuery, Some(session)) => session.people.reannounce(),
                (RoomEvent::Saved(count), Some(session)) => {
                    if let Membership::Joined { before: Some(before), .. } = &self.membership
                        && count > 0
                    {
                        session.mark_saved_through(before + count);
                        self.is_current = true;
                    }
                }
            }
        }
        self.apply_by_author(&edits)
    }

    /// Applies updates along with their encoded sources. Subscribers receive consecutive updates from the
    /// same source as a single change.
    fn apply_by_author(&mut self, mut edits: &[(Bytes, Bytes)]) -> Result<(), CloseReason> {
        let started = Instant::now();
        while let Some((_, author)) = edits.first() {
            let run = edits.iter().take_while(|(_, other)| other == author).count();
            let count =
                if self.feed.is_some() && started.elapsed() < ATTRIBUTION_BUDGET { run } else { edits.len() };
            self.apply(&edits[..count])?;
            edits = &edits[count..];
        }
        Ok(())
    }

    fn apply(&mut self, edits: &[(Bytes, Bytes)]) -> Result<(), CloseReason> {
        let updates: Vec<Bytes> = edits.iter().map(|(update, _)| update.clone()).collect();
        let pending = self.content.document().pending_count();
        let MergeResult { new, delta } = self.content.apply(&updates)?;
        new.iter().for_each(|update| self.memory.grow(update));
        if delta.is_none() {
            return Ok(());
        }

        // The change includes any pending edits that these have released.
        let released = (self.content.document().pending_count() < pending).then_some(COMBINED_EDITS);
        let sources = edits.iter().map(|(_, source)| &source[..]).chain(released);
        let edit = FeedEdit::from_sources(sources.filter(|_| self.feed.is_some()), delta);
        self.notify_subscribers(edit)
    }

    fn notify_subscribers(&mut self, edit: FeedEdit) -> Result<(), CloseReason> {
        self.changed.send_replace(());
        let Some(feed) = &mut self.feed else { return Ok(()) };
        feed.push(self.content.snapshot()?, self.content.revision()?, edit)
    }

    /// Notifies subscribers of the users who have joined or left.
    fn announce(&mut self, changes: Vec<EventPayload>) {
        let Some(feed) = &mut self.feed else { return };
        for change in changes {
            feed.announce(change);
        }
    }

    /// Sends any edits that the room is missing. Queued edits are still sent separately, because the room
    /// counts them.
    fn send_missing_edits(&mut self, known: &StateVector) {
        let Some(session) = self.content.sheet() else { return };
        let Some(missing) = session.encode_missing_edits(known) else { return };
        self.outgoing.push_back(Outgoing::Answer(missing.into()));
        if let Membership::Joined { before: before @ None, .. } = &mut self.membership {
            *before = Some(session.edit_count());
            // Once this empty edit is saved, all edits in the sync reply are saved too.
            session.count_edit();
            self.outgoing.push_back(Outgoing::Edit(Bytes::from_static(NOTHING), Author::default()));
        }
    }

    /// Handles a disconnect from the room. The only state that needs to be preserved is the web clients'
    /// edits and undo stacks.
    fn rejoin(&mut self, reason: CloseReason) -> Result<(), CloseReason> {
        match reason {
            _ if !self.is_needed_by_browsers() => return Err(reason),
            CloseReason::ClusterUnavailable(_)
            | CloseReason::Unavailable(..)
            | CloseReason::TooSlow
            | CloseReason::Idle
            | CloseReason::Full(_) => {}
            CloseReason::GoingAway
            | CloseReason::Deleted
            | CloseReason::TooBig(..)
            | CloseReason::DocumentFull(_) => return Err(reason),
            other => return Err(CloseReason::Unavailable(other.error_code(), other.to_string())),
        }
        tracing::info!(%reason, "a replica was disconnected from its room");
        self.close_api_clients(&reason);
        self.outgoing.clear();
        self.is_current = false;
        if let Some(session) = self.content.sheet() {
            session.people.on_room_disconnect();
            session.online = false;
        }
        let (service, id, known) =
            (self.service.clone(), self.id.clone(), self.content.document().state_vector());
        self.membership = Membership::Joining(task::spawn(async move { rejoin(&service, &id, known).await }));
        Ok(())
    }

    fn tick(&mut self) {
        self.ticked_at = Instant::now();
        self.feed.take_if(Feed::expire);
        let left = self.users.expire(self.now_ms());
        self.announce(left);
        self.memory.refresh(self.content.document());
        let (is_joined, now_ms) = (self.is_joined(), self.now_ms());
        let Some(session) = self.content.sheet() else { return };
        session.tick(self.ticked_at);
        session.online = is_joined;
        if is_joined && let Some(update) = session.people.announcement(now_ms) {
            self.outgoing.push_back(Outgoing::Request(RoomRequest::Presence(update.into())));
        }
    }

    fn close(&mut self, reason: &CloseReason) {
        self.close_api_clients(reason);
        self.content.sheet().into_iter().for_each(|session| session.close_all(reason));
    }

    fn close_api_clients(&mut self, reason: &CloseReason) {
        self.feed.take().into_iter().for_each(|feed| feed.close(reason));
        self.jobs.drain(..).for_each(|(_, reply)| _ = reply.send(Err(reason.clone())));
    }

    fn is_idle(&mut self) -> bool {
        !self.is_needed_by_browsers() && self.feed.is_none() && self.open_until <= Instant::now()
    }

    fn is_needed_by_browsers(&mut self) -> bool {
        self.content.sheet().is_some_and(|session| self.browsers.needs_replica(session))
    }

    fn is_joined(&self) -> bool {
        matches!(self.membership, Membership::Joined { before: Some(_), .. })
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.opened_at.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

/// Disconnects all clients even after a panic.
impl Drop for Actor {
    fn drop(&mut self) {
        self.close(&CloseReason::reloading());
        if self.content.sheet().is_some_and(|session| !session.is_saved()) {
            tracing::warn!("closed a replica with unsaved edits");
        }
    }
}
