//! The JSON WebSocket at `/documents/{id}/events` (`docs/building/http-api.md`).
//!
//! A client can send requests without waiting for their answers. They are queued at once, so that its edits
//! are saved in batches, and are answered in order.

use axum::extract::ws::{Message, Utf8Bytes, WebSocket};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, SplitSink, SplitStream};
use futures_util::{FutureExt, SinkExt, StreamExt};
use rustidocs_runtime::time::{Duration, Instant, sleep, timeout};
use serde_json::Value;
use shared::error_code::ErrorCode;
use shared::limits::{
    API_JSON_BYTES_MAX, API_WAITING_MAX, SHEET_MESSAGES_BURST_MAX, SHEET_MESSAGES_PER_SECOND_MAX,
};
use tokio::sync::{Semaphore, SemaphorePermit, mpsc};

use super::incoming::InboundLimiter;
use super::socket::{close_gracefully, read_error_reason};
use crate::auth::{Action, Authorization, Resource};
use crate::replica::Replicas;
use crate::replica::calls::messages::{self, ClientMessage, ClientRequest, Query};
use crate::replica::calls::rebase::ClientView;
use crate::replica::calls::{CallResponse, CommandEnvelope, Problem};
use crate::replica::events::EventFollower;
use crate::room::writes::Origin;
use crate::runtime::outbox::CloseReason;
use crate::runtime::rate::RateLimiter;

/// Idle time before a ping or a comment is sent. Proxies close connections that stay idle.
pub(crate) const KEEP_ALIVE: Duration = Duration::from_secs(15);

/// Idle timeout.
const IDLE_AFTER: Duration = Duration::from_secs(60);

/// Maximum number of a client's unanswered requests. Further messages are not read until there is room.
const WINDOW_MAX: usize = API_WAITING_MAX;

/// Size of one slot in the window, in bytes. A request's size is rounded up to whole slots.
const WINDOW_SLOT_BYTES: usize = API_JSON_BYTES_MAX / WINDOW_MAX;

/// Timeout for adding an edit to the document's queue, and the delay between attempts.
const QUEUE_DEADLINE: Duration = Duration::from_secs(30);
const QUEUE_PAUSE: Duration = Duration::from_millis(20);

/// Timeout for sending the last messages before the connection is closed.
const LAST_MESSAGES_DEADLINE: Duration = Duration::from_secs(2);

/// One client.
struct Client<'a> {
    replicas: &'a Replicas,
    authorization: &'a Authorization,
    follower: EventFollower,
    window: Semaphore,
}

/// A request that has not been answered yet.
struct OpenRequest<'a> {
    id: Value,
    outcome: BoxFuture<'a, Result<Outcome, Problem>>,
    places: Option<SemaphorePermit<'a>>,
}

/// A request whose answer is ready to be sent.
struct FinishedRequest<'a> {
    id: Value,
    outcome: Result<Outcome, Problem>,
    _places: Option<SemaphorePermit<'a>>,
}

enum Outcome {
    Edit(CallResponse),
    Query(Value),
}

/// Serves one client until it disconnects or the service closes the connection.
pub(crate) async fn serve(
    socket: WebSocket,
    incoming: &InboundLimiter,
    replicas: &Replicas,
    authorization: &Authorization,
    subscribe: impl Future<Output = Result<EventFollower, Problem>>,
) {
    let came_at = Instant::now();
    let (mut sink, mut stream) = socket.split();
    let served = async {
        let _permit = replicas.service().auth.quotas.acquire(authorization.claims(), None)?;
        let follower = match subscribe.await {
            Ok(follower) => follower,
            Err(problem) => {
                // A simple client only prints messages, and would miss the reason in the close frame.
                let error = messages::answer_with(Err(problem.clone()), Value::Null);
                send_before_closing(&mut sink, vec![error.to_string().into()]).await;
                return Err(problem.into_close_reason());
            }
        };
        let client = Client { replicas, authorization, follower, window: Semaphore::new(WINDOW_MAX) };
        let (requests, open) = mpsc::channel(WINDOW_MAX);
        // The edits that a client has sent are applied even if it leaves without waiting for the answers.
        let handled =
            async { tokio::join!(client.read(incoming, &mut stream, requests), client.answer(open)).0 };
        let ended = tokio::select! {
            biased;
            denied = authorization.wait_revoked() => return Err(denied.into()),
            Err(reason) = client.write(&mut sink) => return Err(reason),
            ended = handled => ended,
        };
        if ended.is_err()
            && let Some(Ok(answers)) = client.follower.next().now_or_never()
        {
            send_before_closing(&mut sink, answers).await;
        }
        ended
    };
    if let Err(reason) = served.await {
        close_gracefully(sink, stream, came_at, &reason).await;
    }
}

async fn send_before_closing(sink: &mut SplitSink<WebSocket, Message>, messages: Vec<Bytes>) {
    let frames = messages.into_iter().flat_map(Utf8Bytes::try_from).map(Message::Text);
    let _ = timeout(LAST_MESSAGES_DEADLINE, sink.send_all(&mut stream::iter(Vec::from_iter(frames)).map(Ok)))
        .await;
}

impl Client<'_> {
    /// Sends events and answers until the client disconnects or the connection must be closed.
    async fn write(&self, sink: &mut SplitSink<WebSocket, Message>) -> Result<(), CloseReason> {
        let mut pinged_at = Instant::now();
        loop {
            let events = timeout(KEEP_ALIVE, self.follower.next()).await.unwrap_or(Ok(Vec::new()))?;
            let mut messages: Vec<_> =
                events.into_iter().flat_map(Utf8Bytes::try_from).map(Message::Text).collect();
            if pinged_at.elapsed() >= KEEP_ALIVE {
                pinged_at = Instant::now();
                messages.push(Message::Ping(Bytes::new()));
            }
            if sink.send_all(&mut stream::iter(messages).map(Ok)).await.is_err() {
                return Ok(());
            }
        }
    }

    /// Starts the client's requests in order, until it disconnects or the connection must be closed.
    async fn read<'a>(
        &'a self,
        incoming: &InboundLimiter,
        stream: &mut SplitStream<WebSocket>,
        requests: mpsc::Sender<OpenRequest<'a>>,
    ) -> Result<(), CloseReason> {
        let mut view = ClientView::new(self.follower.start.revision);
        let mut rate =
            RateLimiter::with_limits(SHEET_MESSAGES_PER_SECOND_MAX, SHEET_MESSAGES_BURST_MAX, Instant::now());
        incoming.mark_handled();
        while let Some(text) = next_text(incoming, stream).await? {
            self.authorization.throttle().await;
            let size = text.len().div_ceil(WINDOW_SLOT_BYTES).clamp(1, WINDOW_MAX);
            let places = self.window.acquire_many(size as u32).await.ok();

            let ClientMessage { id, request } = ClientMessage::parse(text.as_bytes());
            let is_edit = matches!(request, Ok(ClientRequest::Edit(_)));
            let started = Box::pin(self.start(request, &id, &mut view)).await;
            // An edit is limited by the time that it takes to save the ones before it.
            let is_limited = !is_edit || started.is_err();
            let outcome = started.unwrap_or_else(|problem| std::future::ready(Err(problem)).boxed());
            let _ = requests.send(OpenRequest { id, outcome, places }).await;

            incoming.mark_handled();
            if is_limited && let Some(time) = rate.take(Instant::now()) {
                sleep(time).await;
            }
        }
        Ok(())
    }

    /// Queues an edit. A query only runs once the earlier requests have finished.
    async fn start(
        &self,
        request: Result<ClientRequest, Problem>,
        id: &Value,
        view: &mut ClientView,
    ) -> Result<BoxFuture<'_, Result<Outcome, Problem>>, Problem> {
        let document = self.authorization.document();
        // Past events can contain deleted content, so readers cannot ask for them.
        if !matches!(request, Ok(ClientRequest::Query(Query::Content | Query::Users))) {
            let auth = &self.replicas.service().auth;
            let allowed =
                auth.authorize(self.authorization.claims(), Action::Edit, Resource::Document(document)).await;
            allowed.map_err(CloseReason::from)?;
        }
        match request? {
            ClientRequest::Edit(envelope) => self.submit(envelope, id, view).await,
            ClientRequest::Query(query) => {
                Ok(async move { self.replicas.query(document, query).await.map(Outcome::Query) }.boxed())
            }
        }
    }

    async fn submit(
        &self,
        envelope: CommandEnvelope,
        id: &Value,
        view: &mut ClientView,
    ) -> Result<BoxFuture<'_, Result<Outcome, Problem>>, Problem> {
        let edit = view.next_edit(envelope.base.is_some() || envelope.if_match.is_some());
        let mut call = envelope.into_call(self.authorization.claims())?;
        call.options.origin = Origin::Socket;
        call.options.request = Some(id.clone()).filter(|id| !id.is_null());
        call.options.view = Some(edit.clone());

        // Rejecting this edit and accepting the next one would leave a gap in the client's edits.
        let started_at = Instant::now();
        let response = loop {
            match self.replicas.submit(self.authorization.document(), call.clone()).await {
                Err(problem) if problem.code == ErrorCode::Busy && started_at.elapsed() < QUEUE_DEADLINE => {}
                submitted => break submitted?,
            }
            sleep(QUEUE_PAUSE).await;
        };
        let outcome = async move {
            let response = response.await;
            edit.finish(response.is_ok());
            response.map(Outcome::Edit)
        };
        Ok(outcome.boxed())
    }

    /// Answers the requests in order. Those that finish together are answered together.
    async fn answer(&self, mut open: mpsc::Receiver<OpenRequest<'_>>) {
        let mut finished = Vec::new();
        while let Some(OpenRequest { id, mut outcome, places }) = open.recv().await {
            let outcome = match (&mut outcome).now_or_never() {
                Some(outcome) => outcome,
                None => {
                    self.send_answers(std::mem::take(&mut finished)).await;
                    outcome.await
                }
            };
            finished.push(FinishedRequest { id, outcome, _places: places });
            if open.is_empty() {
                self.send_answers(std::mem::take(&mut finished)).await;
            }
        }
    }

    /// Sends answers after the events that precede or result from their requests.
    async fn send_answers(&self, finished: Vec<FinishedRequest<'_>>) {
        if finished.is_empty() {
            return;
        }
        let mut writes = Vec::new();
        for request in &finished {
            if let Ok(Outcome::Edit(response)) = &request.outcome {
                writes.push(response.revision);
            }
        }
        let revisions = self.replicas.flush_events(self.authorization.document(), writes).await;

        let mut revisions = revisions.into_iter();
        for FinishedRequest { id, outcome, .. } in finished {
            let fields = outcome.map(|outcome| match outcome {
                Outcome::Query(fields) => fields,
                // The event's revision also contains any edits that have overtaken this one.
                Outcome::Edit(CallResponse { revision, body }) => {
                    CallResponse { revision: revisions.next().unwrap_or(revision), body }.into_message()
                }
            });
            self.follower.notify(messages::answer_with(fields, id).to_string().into());
        }
    }
}

/// Waits for the client's next message. Returns `None` if the client has disconnected.
async fn next_text(
    incoming: &InboundLimiter,
    stream: &mut SplitStream<WebSocket>,
) -> Result<Option<Utf8Bytes>, CloseReason> {
    loop {
        match timeout(IDLE_AFTER, stream.next()).await {
            Err(_) if incoming.has_activity() => {}
            Err(_) => return Err(CloseReason::Idle),
            Ok(None | Some(Ok(Message::Close(_)))) => return Ok(None),
            Ok(Some(Ok(Message::Text(text)))) => return Ok(Some(text)),
            Ok(Some(Ok(Message::Binary(_)))) => {
                return Err(CloseReason::Rejected("commands must be sent as JSON in text frames".into()));
            }
            Ok(Some(Ok(Message::Ping(carried) | Message::Pong(carried)))) => {
                incoming.mark_control_handled(carried.len());
            }
            Ok(Some(Err(error))) => {
                return read_error_reason(error, API_JSON_BYTES_MAX).map_or(Ok(None), Err);
            }
        }
    }
}
