//! The events of a document: first its content, then each change with its author (`docs/API.md`).
//!
//! One task for each followed document holds a replica that only reads. It hears the edits in the order of
//! the channel, and writes each event once for all followers. A follower that reads too slowly is closed
//! alone.
//!
//! # Layout
//!
//! - [`event`]: the events. `followed`: the replica, which turns edits into them.
//! - `recent`: the last events, for followers that resume. `task`: the task of one document.

pub mod event;
mod followed;
mod recent;
mod task;

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use rustidocs_runtime::task::spawn;
use shared::limits::{FEEDS_MAX, PROGRAM_WAITING_MAX};
use shared::names::DocumentId;
use task::Joining;
use tokio::sync::{mpsc, oneshot};

use super::calls::Problem;
use crate::runtime::outbox::{CloseReason, Frame, Outbox, Waiting};
use crate::service::Service;

/// Attempts to reach a feed. It may end after it was found and before it gets the message.
const TRIES: usize = 3;

/// The documents that programs follow.
#[derive(Debug)]
pub struct Feeds {
    service: Arc<Service>,
    tasks: Mutex<HashMap<DocumentId, mpsc::Sender<Joining>>>,
}

/// The events for one program. It stops following when this is dropped.
#[derive(Debug)]
pub struct Follower(Outbox);

impl Feeds {
    /// Makes the list without documents.
    pub fn new(service: Arc<Service>) -> Feeds {
        Feeds { service, tasks: Mutex::default() }
    }

    /// Follows a document. The caller has checked the right. The events go on after the one with the id
    /// `after` if this service still has them, and else begin with the content.
    ///
    /// # Errors
    ///
    /// There is no such document, it cannot be loaded now, or too many follow.
    pub async fn follow(&self, id: &DocumentId, after: Option<String>) -> Result<Follower, Problem> {
        for _ in 0..TRIES {
            let (follower, (reply, joined)) = (Follower(Outbox::new()), oneshot::channel());
            let joining = Joining { outbox: follower.0.clone(), after: after.clone(), reply };
            if self.task(id)?.send(joining).await.is_ok()
                && let Ok(joined) = joined.await
            {
                return joined.map(|()| follower);
            }
        }
        Err(Problem::busy("the document cannot be followed now"))
    }

    fn task(&self, id: &DocumentId) -> Result<mpsc::Sender<Joining>, Problem> {
        let mut tasks = self.tasks.lock();
        if let Some(task) = tasks.get(id).filter(|task| !task.is_closed()) {
            return Ok(task.clone());
        }
        tasks.retain(|_, task| !task.is_closed());
        if tasks.len() >= FEEDS_MAX {
            return Err(CloseReason::Full("followed documents").into());
        }
        let (task, inbox) = mpsc::channel(PROGRAM_WAITING_MAX);
        spawn(task::run(self.service.clone(), id.clone(), inbox));
        tasks.insert(id.clone(), task.clone());
        Ok(task)
    }
}

impl Follower {
    /// Waits for events, each an object of JSON in one line. It is cancel safe.
    ///
    /// # Errors
    ///
    /// No more events will come, for this reason.
    pub async fn next(&self) -> Result<Vec<Bytes>, CloseReason> {
        let json = |frame| if let Frame::Message(json) = frame { Some(json) } else { None };
        match self.0.wait().await {
            Waiting::Frames(frames) => Ok(frames.into_iter().filter_map(json).collect()),
            Waiting::Close(reason) => Err(reason),
        }
    }

    /// Adds a message for this follower alone, behind the events so far.
    pub fn tell(&self, json: Bytes) {
        self.0.push(&[json]);
    }
}

impl Drop for Follower {
    fn drop(&mut self) {
        self.0.close(CloseReason::GoingAway);
    }
}
