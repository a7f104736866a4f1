//! Schedules browser requests and view updates for one spreadsheet.

use std::sync::Arc;

use rustidocs_document::users::Author;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::VALUES_WAIT_SECONDS_MAX;
use tokio::sync::{Notify, oneshot};

use super::request::{NumberedRequest, RequestError};
use super::session::{SheetClientId, SheetSession};
use super::view_outbox::ViewOutbox;
use crate::auth::Permissions;
use crate::auth::quota::QuotaPermit;
use crate::runtime::outbox::CloseReason;

/// How long a replica stays open after its last browser has left, so that reloading the page is quick.
const LINGER: Duration = Duration::from_secs(10);

/// How long it keeps trying to save the last edits.
const UNSAVED_KEPT: Duration = Duration::from_secs(600);

/// Time spent on view updates before the next requests are handled.
const RENDER_BUDGET: Duration = Duration::from_millis(20);

/// A message from a browser's connection.
#[derive(Debug)]
pub(crate) enum FromBrowser {
    Join(Permissions, Author, oneshot::Sender<Result<(SheetClientId, ViewOutbox), CloseReason>>),
    /// Replies with the request's processing time.
    Request(SheetClientId, Box<NumberedRequest>, oneshot::Sender<Duration>),
    Allow(SheetClientId, Permissions),
    Invalid(SheetClientId, RequestError),
    Leave(SheetClientId, QuotaPermit),
}

/// The scheduler. The browsers themselves are in the [`SheetSession`].
#[derive(Default)]
pub(crate) struct BrowserScheduler {
    /// Notified when a browser has read its view update.
    pub(crate) drained: Arc<Notify>,
    /// Requests that have not run yet, at most one per browser.
    pending: Vec<PendingRequest>,
    /// When the last browser left, and its permit.
    abandoned: Option<(Instant, QuotaPermit)>,
    /// The browser that got the latest view update. The next round starts after it.
    last_shown: Option<SheetClientId>,
}

struct PendingRequest {
    client: SheetClientId,
    request: NumberedRequest,
    reply: oneshot::Sender<Duration>,
    /// The last change before the request. Waiting for later ones too would starve it while others type.
    generation: u64,
    since: Instant,
}

impl BrowserScheduler {
    pub(crate) fn receive(&mut self, session: &mut SheetSession, message: FromBrowser) {
        match message {
            FromBrowser::Join(permissions, author, reply) => {
                let view_outbox = ViewOutbox::new(self.drained.clone());
                let joined = session.join(view_outbox.clone(), permissions, author);
                match reply.send(joined.map(|id| (id, view_outbox))) {
                    // The browser left while it was waiting.
                    Err(Ok((id, _))) => session.leave(id),
                    _ => _ = self.abandoned.take_if(|_| !session.is_unused()),
                }
            }
            FromBrowser::Request(client, request, reply) => {
                let (request, generation) = (*request, session.generation());
                self.pending.push(PendingRequest {
                    client,
                    request,
                    reply,
                    generation,
                    since: Instant::now(),
                });
            }
            FromBrowser::Allow(client, permissions) => session.set_permissions(client, permissions),
            FromBrowser::Invalid(client, error) => session.report_result(client, 0, Err(error)),
            FromBrowser::Leave(client, permit) => {
                session.leave(client);
                self.abandoned = session.is_unused().then(|| (Instant::now(), permit));
            }
        }
    }

    /// Runs the first request that is not waiting for formula values. Returns false if there is none.
    pub(crate) fn run_next(&mut self, session: &mut SheetSession) -> bool {
        let is_ready =
            |it: &PendingRequest| !it.request.request.needs_values() || session.has_computed(it.generation);
        let is_due =
            |it: &PendingRequest| is_ready(it) || it.since.elapsed().as_secs() >= VALUES_WAIT_SECONDS_MAX;
        let Some(index) = self.pending.iter().position(is_due) else { return false };
        let (next, started) = (self.pending.remove(index), Instant::now());
        if is_ready(&next) {
            session.handle_request(next.client, next.request);
        } else {
            session.report_result(next.client, next.request.n, Err(RequestError::Computing));
        }
        let _ = next.reply.send(started.elapsed());
        true
    }

    /// Sends view updates. If that takes long, the remaining browsers get theirs by the next tick.
    pub(crate) fn send_updates(&mut self, session: &mut SheetSession) {
        let first = Instant::now();
        let mut free = session.ready_clients(first);
        let next = free.partition_point(|id| Some(*id) <= self.last_shown);
        free.rotate_left(next);
        let mut started = first;
        for id in free {
            session.send_update(id);
            let now = Instant::now();
            session.record_update_time(id, now - started, now);
            started = now;
            self.last_shown = Some(id);
            if now - first >= RENDER_BUDGET {
                break;
            }
        }
    }

    /// Returns whether the replica must stay open for browsers, or for their unsaved edits.
    pub(crate) fn needs_replica(&mut self, session: &SheetSession) -> bool {
        let kept = if session.is_saved() { LINGER } else { UNSAVED_KEPT };
        self.abandoned.take_if(|(since, _)| since.elapsed() >= kept);
        !session.is_unused() || self.abandoned.is_some()
    }
}
