//! The task of one followed document: hears its room, and hands events to its followers.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use rustidocs_document::people::Author;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::FEED_FOLLOWERS_MAX;
use shared::names::DocumentId;
use shared::protocol::Message;
use shared::protocol::message::split_author;
use tokio::sync::{mpsc, oneshot};

use super::event;
use super::followed::Followed;
use super::recent::Recent;
use crate::replica::calls::Problem;
use crate::replica::calls::loading::{Loaded, ReplicaMemory, load};
use crate::replica::room_connection::RoomConnection;
use crate::runtime::outbox::{CloseReason, Extras, Frame, Outbox, Waiting};
use crate::service::Service;

/// Time for which events are kept for a follower that has lost its connection.
const RESUME_WITHIN: Duration = Duration::from_secs(60);

/// Interval at which this time is checked.
const TICK: Duration = Duration::from_secs(10);

/// Time after which the other edits of a batch become one change. Otherwise a sheet with slow formulas would
/// fall further and further behind.
const BEHIND_MAX: Duration = Duration::from_secs(2);

/// A follower that waits for its first events.
#[derive(Debug)]
pub(super) struct Joining {
    pub(super) outbox: Outbox,
    /// The id of the last event that it has.
    pub(super) after: Option<String>,
    pub(super) reply: oneshot::Sender<Result<(), Problem>>,
}

struct Feed {
    connection: RoomConnection,
    /// `None` while another thread has it.
    followed: Option<Followed>,
    memory: ReplicaMemory,
    recent: Recent,
    /// The event with the current content, if somebody has asked for it since the last change.
    content: Option<Bytes>,
    followers: Vec<Outbox>,
}

/// Runs until nobody has followed the document for a while, or its room closes.
pub(super) async fn run(service: Arc<Service>, id: DocumentId, mut inbox: mpsc::Receiver<Joining>) {
    let Loaded { replica, connection, memory, frames } =
        match load(&service, &id, Extras::Authors, Followed::load).await {
            Ok(loaded) => loaded,
            Err(problem) => {
                inbox.close();
                while let Some(joining) = inbox.recv().await {
                    let _ = joining.reply.send(Err(problem.clone()));
                }
                return;
            }
        };
    let (followed, recent) = (Some(replica), Recent::new());
    let mut feed = Feed { connection, followed, memory, recent, content: None, followers: Vec::new() };
    if let Err(reason) = feed.serve(&service, frames, inbox).await {
        feed.followers.iter().for_each(|follower| follower.close(reason.clone()));
    }
}

impl Feed {
    async fn serve(
        &mut self,
        service: &Service,
        first: VecDeque<Frame>,
        mut inbox: mpsc::Receiver<Joining>,
    ) -> Result<(), CloseReason> {
        let (mut ticks, mut used_at) = (service.beat.interval(TICK), Instant::now());
        self.hear(first).await?;
        loop {
            tokio::select! {
                biased;
                Some(joining) = inbox.recv() => {
                    self.join(joining).await?;
                    used_at = Instant::now();
                }
                _ = ticks.tick() => {
                    self.content = None;
                    self.followers.retain(|follower| !follower.is_closed());
                    if !self.followers.is_empty() {
                        used_at = Instant::now();
                    } else if used_at.elapsed() >= RESUME_WITHIN + TICK {
                        return Ok(());
                    }
                }
                heard = self.connection.next() => match heard {
                    Waiting::Frames(frames) => self.hear(frames).await?,
                    Waiting::Close(reason) => return Err(reason),
                },
            }
        }
    }

    async fn join(&mut self, Joining { outbox, after, reply }: Joining) -> Result<(), CloseReason> {
        self.followers.retain(|follower| !follower.is_closed());
        if self.followers.len() >= FEED_FOLLOWERS_MAX {
            let _ = reply.send(Err(CloseReason::Full("followers of this document").into()));
            return Ok(());
        }
        let events = match (after.and_then(|id| self.recent.after(&id)), self.content.clone()) {
            (Some(missed), _) => missed,
            (None, Some(content)) => vec![content],
            (None, None) => {
                let id = self.recent.last_id();
                let content = self.work(|followed| Ok(event::encode(id, None, followed.content()))).await?;
                vec![self.content.insert(content).clone()]
            }
        };
        outbox.push(&events);
        self.followers.push(outbox);
        let _ = reply.send(Ok(()));
        Ok(())
    }

    /// Makes one event of the edits that an author has made in a row.
    async fn hear(&mut self, frames: VecDeque<Frame>) -> Result<(), CloseReason> {
        let (mut edits, begun_at) = (Vec::new(), Instant::now());
        for frame in frames {
            let Frame::Message(payload) = frame else {
                self.connection.answer_ping();
                continue;
            };
            let (message, author) = split_author(&payload);
            if let Ok(Message::Update(update) | Message::SyncStep2(update)) = Message::decode_long(message) {
                self.memory.grow(update);
                edits.push((payload.slice_ref(update), Author::decode(author)));
            }
        }
        let mut rest = &edits[..];
        while let Some((_, author)) = rest.first() {
            let own = rest.iter().take_while(|(_, other)| other == author).count();
            let count = if begun_at.elapsed() < BEHIND_MAX { own } else { rest.len() };
            let updates = rest[..count].iter().map(|(update, _)| update.clone()).collect();
            self.apply(updates, author.clone().filter(|_| count == own)).await?;
            rest = &rest[count..];
        }
        Ok(())
    }

    async fn apply(&mut self, updates: Vec<Bytes>, author: Option<Author>) -> Result<(), CloseReason> {
        let id = self.recent.next_id();
        let apply = move |followed: &mut Followed| {
            let news = followed.apply(&updates.iter().map(|update| &update[..]).collect::<Vec<_>>())?;
            Ok(news.map(|news| event::encode(id, author, news)))
        };
        if let Some(event) = self.work(apply).await? {
            self.followers.retain(|follower| follower.push(std::slice::from_ref(&event)));
            self.recent.push(event);
            self.content = None;
        }
        Ok(())
    }

    /// Lends the replica to another thread. After an error the feed ends, and the next one loads anew.
    async fn work<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&mut Followed) -> Result<T, Problem> + Send + 'static,
    ) -> Result<T, CloseReason> {
        let again = |why: &dyn std::fmt::Display| CloseReason::ClusterAway(why.to_string());
        let mut followed = self.followed.take().ok_or_else(|| again(&"the document is being reloaded"))?;
        let worked = task::spawn_blocking(move || (work(&mut followed), followed)).await;
        let (result, followed) = worked.map_err(|panicked| again(&panicked))?;
        self.followed = Some(followed);
        result.map_err(|problem| again(&problem))
    }
}
