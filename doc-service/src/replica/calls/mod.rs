//! Reads and writes for programs that know nothing of Yjs: `docs/API.md`. HTTP and `docs:control` only turn
//! their requests into a [`Call`].
//!
//! For each document in use there is one task with a replica. It joins the room like any client, and handles
//! one call at a time, until its edit is *saved*. Browsers have another replica, because this one is thrown
//! away when a call fails halfway: that is what makes a write all or nothing.
//!
//! # Layout
//!
//! - [`call`]: requests, answers and errors. `commands`: reads commands, and names the field that is wrong.
//! - `session`: the task of one document. `receipts`: `Idempotency-Key` and `If-Match` among several
//!   services.
//! - `replica`: the document. `workbook`, `text`: the work on each kind. `loading`: gets it from its room.
//! - [`versions`]: names, reads and restores versions, and brings documents back from the trash. [`changes`]:
//!   who has changed what, and takes it back. `sheet_changes`: the same as tables. `seen`: the texts that
//!   programs have read.
//! - [`excerpts`]: ranges and charts that stand in texts.
//! - [`comments`]: reads and changes threads. `anchors`: their work on the replica.
//! - [`shapes`]: bodies of requests and answers.
//! - [`feed`]: the events of a document, for programs that follow it.

mod anchors;
pub mod call;
pub mod changes;
mod commands;
pub mod comments;
pub mod excerpts;
pub(super) mod loading;
mod receipts;
mod replica;
mod seen;
mod session;
pub mod shapes;
mod sheet_changes;
mod text;
pub mod versions;
pub(super) mod workbook;

use std::collections::HashMap;
use std::sync::Arc;

use super::events::Feeds;
pub use call::{Answer, Call, Problem};
use parking_lot::Mutex;
use rustidocs_runtime::task;
use rustidocs_runtime::time::Instant;
use session::Waiting;
use shared::limits::{PROGRAM_SESSIONS_MAX, PROGRAM_WAITING_MAX};
use shared::names::DocumentId;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, oneshot};

use crate::service::Service;

/// The documents that programs use now.
#[derive(Debug)]
pub struct Programs {
    /// The documents that programs follow.
    pub feeds: Feeds,
    service: Arc<Service>,
    /// The inbox of each task, and the time of its last call.
    sessions: Mutex<HashMap<DocumentId, (mpsc::Sender<Waiting>, Instant)>>,
}

impl Programs {
    /// Makes the list without documents.
    pub fn new(service: Arc<Service>) -> Programs {
        Programs { feeds: Feeds::new(service.clone()), service, sessions: Mutex::default() }
    }

    /// The service to which the documents belong.
    pub fn service(&self) -> &Arc<Service> {
        &self.service
    }

    /// Carries out a call. The caller has checked the program's right. A write that has begun goes on if the
    /// future is dropped.
    ///
    /// # Errors
    ///
    /// The [`Problem`] says why. Nothing was changed, unless its code is `unconfirmed`.
    pub async fn call(&self, id: &DocumentId, call: Call) -> Result<Answer, Problem> {
        let (reply, answer) = oneshot::channel();
        self.send(id, Waiting { call, reply })?;
        answer.await.map_err(|_| Problem::unconfirmed("the work on the document has ended"))?
    }

    fn send(&self, id: &DocumentId, mut waiting: Waiting) -> Result<(), Problem> {
        let mut sessions = self.sessions.lock();
        if let Some((inbox, used_at)) = sessions.get_mut(id) {
            *used_at = Instant::now();
            match inbox.try_send(waiting) {
                Ok(()) => return Ok(()),
                Err(TrySendError::Full(_)) => {
                    return Err(Problem::busy("too many requests wait for this document"));
                }
                Err(TrySendError::Closed(back)) => waiting = back,
            }
        }
        sessions.retain(|_, (inbox, _)| !inbox.is_closed());
        if sessions.len() >= PROGRAM_SESSIONS_MAX {
            // Its task answers what waits, and ends.
            let oldest = sessions.iter().map(|(id, (_, used_at))| (*used_at, id)).min();
            if let Some(oldest) = oldest.map(|(_, id)| id.clone()) {
                sessions.remove(&oldest);
            }
        }
        let (inbox, calls) = mpsc::channel(PROGRAM_WAITING_MAX);
        // There is room, because the queue is new.
        let _ = inbox.try_send(waiting);
        task::spawn(session::run(self.service.clone(), id.clone(), calls));
        sessions.insert(id.clone(), (inbox, Instant::now()));
        Ok(())
    }
}
