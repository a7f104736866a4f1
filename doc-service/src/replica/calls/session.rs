//! The task of one document: connects its replica with the room, and carries out one call after the other.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::http::StatusCode;
use bytes::Bytes;
use rustidocs_document::Applied;
use rustidocs_document::history::shapes::Reason;
use rustidocs_document::people::Author;
use rustidocs_document::people::person::Person;
use rustidocs_document::people::presence::SheetCursor;
use rustidocs_editor::{Bounds, User};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Instant, now_ms, timeout};
use rustidocs_sheet::InputContext;
use shared::names::DocumentId;
use shared::protocol::state_vector::ClientId;
use shared::protocol::{Message, StateVector};
use tokio::sync::{mpsc, oneshot};

use super::call::{Body, Format, Read, Task, Write};
use super::loading::{Loaded, ROOM_DEADLINE, ReplicaMemory, load};
use super::receipts::{self, Receipt, Receipts};
use super::replica::Replica;
use super::seen::Seen;
use super::{Answer, Call, Problem, versions};
use crate::replica::presence::People;
use crate::replica::room_connection::{Outgoing, RoomConnection};
use crate::room::Request;
use crate::runtime::outbox::{self, CloseReason, Extras, Frame};
use crate::service::Service;
use crate::store::history::versions::Marker;

/// The name under which people see a program whose token has none.
const NAMELESS: &str = "Program";

/// Time without calls after which the replica is dropped.
const IDLE_AFTER: Duration = Duration::from_secs(60);

/// Time for which people see a program after its last write.
const SHOWN_FOR: Duration = Duration::from_secs(10);

/// Interval at which these times are checked.
const TICK: Duration = Duration::from_secs(2);

/// A call that waits for its turn.
#[derive(Debug)]
pub(super) struct Waiting {
    pub(super) call: Call,
    pub(super) reply: oneshot::Sender<Result<Answer, Problem>>,
}

struct Session {
    service: Arc<Service>,
    id: DocumentId,
    connection: RoomConnection,
    /// `None` while another thread has it, and for good when it has an edit that the room will never get.
    replica: Option<Replica>,
    memory: ReplicaMemory,
    /// Number of edits that were sent to the room, and of those that are saved.
    sent: u64,
    saved: u64,
    people: People,
    /// The programs that people see, by their names, with the times of their last writes.
    shown: BTreeMap<String, (ClientId, Instant)>,
}

/// Answers calls until none has come for a while.
pub(super) async fn run(service: Arc<Service>, id: DocumentId, mut calls: mpsc::Receiver<Waiting>) {
    let (mut session, mut used_at): (Option<Session>, _) = (None, Instant::now());
    let mut ticks = service.beat.interval(TICK);
    loop {
        // A call sees all that the room has relayed before it.
        tokio::select! {
            biased;
            heard = next(session.as_ref()) => {
                if let Some(open) = &mut session && open.hear(heard).await.is_err() {
                    session = None;
                }
            }
            waiting = calls.recv() => {
                let Some(Waiting { call, reply }) = waiting else { return };
                if !reply.is_closed() {
                    let _ = reply.send(answer(&service, &id, &mut session, call).await);
                }
                used_at = Instant::now();
            }
            _ = ticks.tick() => match &mut session {
                Some(open) if used_at.elapsed() < IDLE_AFTER => open.announce().await,
                _ => calls.close(),
            },
        }
    }
}

async fn next(session: Option<&Session>) -> outbox::Waiting {
    match session {
        Some(session) => session.connection.next().await,
        None => std::future::pending().await,
    }
}

async fn answer(
    service: &Arc<Service>,
    id: &DocumentId,
    slot: &mut Option<Session>,
    call: Call,
) -> Result<Answer, Problem> {
    let mut session = match slot.take() {
        Some(session) => session,
        None => Session::open(service.clone(), id.clone()).await?,
    };
    let answer = session.call(call).await;
    *slot = session.replica.is_some().then_some(session);
    answer
}

impl Session {
    async fn open(service: Arc<Service>, id: DocumentId) -> Result<Session, Problem> {
        let Loaded { replica, connection, memory, frames } =
            load(&service, &id, Extras::None, Replica::load).await?;
        let (people, shown) = Default::default();
        let mut session = Session {
            service,
            id,
            connection,
            replica: Some(replica),
            memory,
            sent: 0,
            saved: 0,
            people,
            shown,
        };
        session.hear(outbox::Waiting::Frames(frames)).await?;
        Ok(session)
    }

    async fn call(&mut self, call: Call) -> Result<Answer, Problem> {
        let Call { mut author, holder, locale, if_match, idempotency, task } = call;
        let name = author.name.take().or(author.id.clone()).unwrap_or(NAMELESS.to_owned());
        author.name = Some(name.clone());
        let context = InputContext { locale, year: year() };
        let user = User { context, bounds: Bounds::Shared, ..User::writer(&name) };
        let service = self.service.clone();
        let _turn = if takes_long(&task) { Some(service.turn_of(holder.clone()).await?) } else { None };
        let write = match task {
            Task::Write(write) => write,
            Task::Read(read) => {
                let revision = self.check_revision(if_match.as_deref()).await?;
                let body = self.work(move |replica| replica.read(&user, read)).await?;
                self.record_sight().await;
                return Ok(Answer { revision, body });
            }
        };
        let receipts = idempotency
            .as_ref()
            .map(|it| Receipts::new(&service.client, &self.id, holder.as_deref(), &it.key));
        let digest = idempotency.map(|it| it.digest).unwrap_or_default();
        let known = match &receipts {
            Some(receipts) => receipts.get().await?,
            None => None,
        };
        let receipt = match known {
            Some(receipt) if receipt.digest != digest => {
                let words = "this Idempotency-Key was used for another request";
                return Err(Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "key_reused", words));
            }
            Some(receipt) => {
                self.complete(&receipt, author, receipts.as_ref()).await?;
                receipt
            }
            None => self.write(user, author, write, if_match, digest, receipts.as_ref()).await?,
        };
        Ok(Answer { revision: receipt.revision, body: Body::Json(receipt.answer) })
    }

    /// A read works also where the cluster takes no writes. A later `PUT` then replaces the current text.
    async fn record_sight(&mut self) {
        if let Some(sight) = self.replica.as_mut().and_then(Replica::text).and_then(|text| text.sight.take())
            && let Err(problem) = Seen::record(&self.service.client, &self.id, sight).await
        {
            tracing::warn!(document = %self.id, %problem, "it is not recorded what a program has read");
        }
    }

    async fn check_revision(&mut self, wanted: Option<&[u64]>) -> Result<u64, Problem> {
        let revision = self.work(Replica::revision).await?;
        if wanted.is_none_or(|wanted| wanted.contains(&revision)) {
            Ok(revision)
        } else {
            Err(Problem::changed())
        }
    }

    /// Makes an edit, and waits until it is saved.
    async fn write(
        &mut self,
        user: User,
        author: Author,
        write: Write,
        if_match: Option<Vec<u64>>,
        digest: String,
        receipts: Option<&Receipts<'_>>,
    ) -> Result<Receipt, Problem> {
        let (before, is_conditional) = (self.check_revision(if_match.as_deref()).await?, if_match.is_some());
        let (service, id, name) = (self.service.clone(), self.id.clone(), user.name.clone());
        if let (Write::Content(..), Some(text)) = (&write, self.replica.as_mut().and_then(Replica::text)) {
            text.seen = Seen::read(&service.client, &id).await?;
        }
        if is_conditional && !receipts::claim(&service.client, &id, before).await? {
            return Err(Problem::changed());
        }
        let reason = match write {
            Write::Content(..) => Some(Reason::BeforeImport),
            Write::Restore(_) | Write::Revert(_) => Some(Reason::BeforeRestore),
            _ => None,
        };
        let written = async {
            let edit = move |replica: &mut Replica| {
                let (answer, mut made) = replica.write(user, write, is_conditional)?;
                Ok((
                    Receipt { digest, revision: replica.revision()?, answer, update: made.update()? },
                    made.cursor,
                ))
            };
            let (mut receipt, cursor) = self.work(edit).await?;
            if reason.is_some() && service.history.is_some() && receipt.revision != before {
                let marker = Marker { version: reason, author: author.clone(), ..Marker::default() };
                let position = versions::mark(&service, &id, &marker).await?;
                if reason == Some(Reason::BeforeRestore) {
                    receipt.answer["undo"] = position.to_string().into();
                }
            }
            if let Some(receipts) = receipts
                && !receipts.begin(&receipt).await?
            {
                let words = "another request with this Idempotency-Key is being carried out: try again";
                return Err(Problem::new(StatusCode::CONFLICT, "in_progress", words));
            }
            self.show(name, cursor).await;
            self.publish(&receipt, author, receipts).await?;
            self.record_sight().await;
            Ok(receipt)
        };
        let written: Result<Receipt, Problem> = written.await;
        let is_unchanged = |replica: &Replica| replica.document().waiting().next().is_none();
        if written.is_err()
            && (self.work(Replica::revision).await != Ok(before)
                || !self.replica.as_ref().is_some_and(is_unchanged))
        {
            self.replica = None;
        }
        let has_changed =
            written.as_ref().map_or_else(|problem| problem.code == "unconfirmed", |it| it.revision != before);
        if is_conditional && !has_changed {
            receipts::release(&service.client, &id, before).await;
        }
        written
    }

    /// Publishes the edit of an earlier request again, unless it is known to be saved.
    async fn complete(
        &mut self,
        receipt: &Receipt,
        author: Author,
        receipts: Option<&Receipts<'_>>,
    ) -> Result<(), Problem> {
        if receipt.update.is_empty() {
            return Ok(());
        }
        let update = receipt.update.clone();
        let completed = match self.work(move |replica| replica.take(&update)).await {
            Ok(_) => self.publish(receipt, author, receipts).await,
            Err(problem) => Err(problem),
        };
        completed.inspect_err(|_| self.replica = None)
    }

    /// Sends an edit to the room, and waits until it is saved.
    async fn publish(
        &mut self,
        receipt: &Receipt,
        author: Author,
        receipts: Option<&Receipts<'_>>,
    ) -> Result<(), Problem> {
        self.sent += 1;
        self.memory.grow(&receipt.update);
        let saved = async {
            self.connection.push(Outgoing::Edit(receipt.update.clone(), author)).await;
            while self.saved < self.sent {
                let heard = self.connection.next().await;
                self.hear(heard).await?;
            }
            Ok::<(), CloseReason>(())
        };
        let problem = match (timeout(ROOM_DEADLINE, saved).await, receipts) {
            (Ok(Ok(())), None) => return Ok(()),
            (Ok(Ok(())), Some(receipts)) => {
                receipts.saved(receipt).await;
                return Ok(());
            }
            (Ok(Err(reason)), receipts) if reason.is_final() => {
                if let Some(receipts) = receipts {
                    receipts.refused().await;
                }
                reason.into()
            }
            (Ok(Err(reason)), _) => Problem::unconfirmed(reason),
            (Err(_), _) => Problem::unconfirmed("the edit was not saved in time"),
        };
        self.replica = None;
        Err(problem)
    }

    /// Handles messages of the room.
    async fn hear(&mut self, heard: outbox::Waiting) -> Result<(), CloseReason> {
        let frames = match heard {
            outbox::Waiting::Frames(frames) => frames,
            outbox::Waiting::Close(reason) => return Err(reason),
        };
        let broken = || CloseReason::ClusterAway("the document is being reloaded".into());
        for frame in frames {
            let Frame::Message(message) = frame else {
                self.connection.answer_ping();
                continue;
            };
            let replica = self.replica.as_mut().ok_or_else(broken)?;
            match Message::decode_long(&message) {
                Ok(Message::SyncStep2(update) | Message::Update(update)) => {
                    let applied = replica.receive(update).map_err(|_| broken())?;
                    if applied != Applied::Known {
                        self.memory.grow(update);
                    }
                }
                Ok(Message::SyncStep1(known)) => {
                    let known = StateVector::decode(known).map_err(|_| broken())?;
                    let missing = replica.document().encode_since(&known).map_err(|_| broken())?;
                    self.connection.push(Outgoing::Answer(missing.into())).await;
                }
                Ok(Message::Saved { edits, .. }) => self.saved = self.saved.max(edits),
                Ok(Message::QueryAwareness) => self.people.say_again(),
                _ => {}
            }
        }
        Ok(())
    }

    /// Lends the replica to another thread.
    async fn work<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&mut Replica) -> Result<T, Problem> + Send + 'static,
    ) -> Result<T, Problem> {
        let mut replica =
            self.replica.take().ok_or_else(|| Problem::busy("the document is being reloaded"))?;
        let (result, replica) =
            task::spawn_blocking(move || (work(&mut replica), replica)).await.map_err(Problem::damaged)?;
        self.replica = Some(replica).filter(|replica| !replica.document().is_broken());
        result
    }

    /// Shows people that a program writes, and where.
    async fn show(&mut self, name: String, cursor: Option<SheetCursor>) {
        let entry = self.shown.entry(name);
        let (client, written_at) =
            entry.or_insert_with_key(|name| (self.people.join(Person::new(name, None)), Instant::now()));
        *written_at = Instant::now();
        self.people.update(*client, |present| present.cursor = cursor);
        self.announce().await;
    }

    async fn announce(&mut self) {
        let gone = self.shown.extract_if(.., |_, (_, written_at)| written_at.elapsed() >= SHOWN_FOR);
        gone.for_each(|(_, (client, _))| self.people.leave(client));
        if let Some(update) = self.people.announcement(now_ms()) {
            self.connection.push(Outgoing::Request(Request::Presence(Bytes::from(update)))).await;
        }
    }
}

/// The year of dates that are typed without one, in UTC.
fn year() -> Option<i32> {
    let now = std::time::UNIX_EPOCH + Duration::from_millis(now_ms());
    humantime::format_rfc3339(now).to_string().get(..4)?.parse().ok()
}

/// Returns true for work on a whole file, of which only a few run at the same time.
fn takes_long(task: &Task) -> bool {
    let is_file = |format: &Format| matches!(format, Format::Csv | Format::Tsv | Format::Xlsx);
    match task {
        Task::Read(Read::Content(formats, _)) => formats.first().is_some_and(is_file),
        Task::Write(Write::Content(format, ..)) => is_file(format),
        Task::Write(Write::Restore(_)) => true,
        _ => false,
    }
}
