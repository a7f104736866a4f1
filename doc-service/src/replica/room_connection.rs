//! The connection of a replica in this service to the room of its document. It speaks the same protocol as a
//! WebSocket client.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use rustidocs_document::people::Author;
use rustidocs_document::validate;
use rustidocs_runtime::task;
use shared::limits::{PIECE_BYTES, SHEET_OUTGOING_MAX};
use shared::names::DocumentId;
use shared::protocol::{Message, StateVector};
use tokio::sync::mpsc;

use crate::room::long_edit::LongEdit;
use crate::room::registry::Membership;
use crate::room::{Edit, Question, Request};
use crate::runtime::outbox::{CloseReason, Extras, Frame, Outbox, Waiting};
use crate::service::Service;

/// A message to the room.
#[derive(Debug)]
pub enum Outgoing {
    /// An edit with its author. It is counted by the room.
    Edit(Bytes, Author),
    /// The edits that the room lacks. They may be by several authors, so they have none.
    Answer(Bytes),
    /// A question. The messages behind it wait for the answer.
    Question(Question),
    /// Any other request.
    Request(Request),
}

/// A membership, for as long as the room is open.
#[derive(Debug)]
pub struct RoomConnection {
    outbox: Outbox,
    /// Counts answers to pings, so that the room knows that the replica is alive.
    received: Arc<AtomicU64>,
    to_room: mpsc::Sender<Outgoing>,
}

impl RoomConnection {
    /// Joins the room, and asks for all edits that `known` lacks.
    ///
    /// # Errors
    ///
    /// The document cannot be opened, or has no place for another client.
    pub async fn join(
        service: &Service,
        id: &DocumentId,
        known: StateVector,
        extras: Extras,
    ) -> Result<RoomConnection, CloseReason> {
        let received = Arc::new(AtomicU64::new(0));
        let outbox = Outbox::with(extras, received.clone());
        let member = service.directory.join(id, outbox.clone(), true).await?;
        let (to_room, requests) = mpsc::channel(SHEET_OUTGOING_MAX);
        task::spawn(hand_over(member, requests, outbox.clone()));
        let connection = RoomConnection { outbox, received, to_room };
        let first = [Outgoing::Request(Request::SpeakForMany), Outgoing::Question(Question::Missing(known))];
        for outgoing in first {
            // There is room, because the queue is new.
            let _ = connection.to_room.try_send(outgoing);
        }
        Ok(connection)
    }

    /// Waits for messages of the room. It is cancel safe.
    pub async fn next(&self) -> Waiting {
        self.outbox.wait().await
    }

    /// Waits for the whole document. Returns it with the other messages that have arrived.
    ///
    /// # Errors
    ///
    /// The room has closed the connection.
    pub async fn first_state(&self) -> Result<(Bytes, VecDeque<Frame>), CloseReason> {
        let mut others = VecDeque::new();
        loop {
            let mut frames = match self.next().await {
                Waiting::Frames(frames) => frames,
                Waiting::Close(reason) => return Err(reason),
            };
            while let Some(frame) = frames.pop_front() {
                if let Frame::Message(message) = &frame {
                    match Message::decode_long(message) {
                        Ok(Message::SyncStep2(update)) => {
                            others.extend(frames);
                            return Ok((message.slice_ref(update), others));
                        }
                        // The replica is empty, so it has nothing that the room lacks.
                        Ok(Message::SyncStep1(_)) => continue,
                        _ => {}
                    }
                }
                others.push_back(frame);
            }
        }
    }

    /// Sends a message, when the queue to the room has a place. If the room is gone, [`RoomConnection::next`]
    /// tells that.
    pub async fn push(&self, outgoing: Outgoing) {
        let _ = self.to_room.send(outgoing).await;
    }

    /// Shows the room that the replica is alive.
    pub fn answer_ping(&self) {
        self.received.fetch_add(1, Ordering::Relaxed);
    }

    /// Waits until a message can be sent. If the room is gone, it waits for ever: [`RoomConnection::next`]
    /// tells that.
    pub async fn ready(&self) {
        if self.to_room.reserve().await.is_err() {
            std::future::pending::<()>().await;
        }
    }

    /// Sends messages, in order, until the queue to the room is full.
    pub fn send(&self, outgoing: &mut VecDeque<Outgoing>) {
        while let Ok(permit) = self.to_room.try_reserve()
            && let Some(next) = outgoing.pop_front()
        {
            permit.send(next);
        }
    }
}

/// Hands messages to the room, which may be busy, until the replica drops its connection.
async fn hand_over(member: Membership, mut requests: mpsc::Receiver<Outgoing>, outbox: Outbox) {
    let mut current = Author::default();
    while let Some(outgoing) = requests.recv().await {
        let author = match &outgoing {
            Outgoing::Edit(_, author) => Some(author.clone()),
            Outgoing::Answer(_) => Some(Author::default()),
            Outgoing::Question(_) | Outgoing::Request(_) => None,
        };
        if let Some(author) = author.filter(|author| *author != current) {
            member.request(Request::Author(author.clone().into())).await;
            current = author;
        }
        let is_there = match outgoing {
            Outgoing::Question(question) => member.ask(question).await.is_some(),
            Outgoing::Request(request) => member.request(request).await,
            Outgoing::Edit(update, _) => edit(&member, update, false, &outbox).await,
            Outgoing::Answer(update) => edit(&member, update, true, &outbox).await,
        };
        if !is_there {
            // The last message of the room is in the outbox.
            break;
        }
    }
    member.leave(None).await;
}

async fn edit(member: &Membership, update: Bytes, is_answer: bool, outbox: &Outbox) -> bool {
    if update.len() > PIECE_BYTES {
        let cut = task::spawn_blocking(move || LongEdit::cut(update, is_answer)).await;
        let requests = match cut {
            Ok(Ok(requests)) => requests,
            Ok(Err(reason)) => {
                outbox.close(reason);
                return false;
            }
            Err(panicked) => {
                outbox.close(CloseReason::Refused(panicked.to_string()));
                return false;
            }
        };
        for request in requests {
            if !member.request_and_wait(request).await {
                return false;
            }
        }
        return true;
    }
    match validate(&update) {
        Ok(facts) => {
            let edit = Edit { saves: facts.state_vector(), update, weight_behind: 0 };
            member.request(if is_answer { Request::Offline(edit) } else { Request::Edit(edit) }).await
        }
        Err(bad) => {
            outbox.close(CloseReason::Refused(bad.to_string()));
            false
        }
    }
}
