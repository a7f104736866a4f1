//! Receives everything that is published on the documents' channels and on `docs:control`, and passes each
//! request to the [relay](super::relay) of its document.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use rustidocs_runtime::client::{Client, ClientError, Subscription, SubscriptionEvent};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, Instant, sleep, sleep_until};
use shared::names::{CONTROL_CHANNEL, DocumentId};
use tokio::sync::{Semaphore, mpsc};

use super::claims::{Received, digest};
use super::redelivery::RecentMessages;
use super::request::{Request, publish_answers};
use super::{Context, relay};
use crate::api::control::handler;
use crate::api::control::request::ControlMessage;
use crate::replica::calls::Problem;
use crate::runtime::announce::PermissionChange;

/// The pattern for the documents' channels. An ACL only allows a pattern that it lists literally.
const DOCUMENT_CHANNELS: &str = "doc:*";

/// Delay between attempts to restore a subscription.
const RESUBSCRIBE_DELAY: Duration = Duration::from_secs(1);

/// Maximum number of messages that have been read from the connection, but not routed yet.
const UNSORTED_MESSAGES_MAX: usize = 200_000;

/// Maximum size of the waiting requests in bytes, in total and per document.
const WAITING_BYTES_MAX: usize = 256 * 1024 * 1024;
const DOCUMENT_WAITING_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Estimated memory usage of a request in addition to its JSON, in bytes.
const REQUEST_OVERHEAD_BYTES: usize = 256;

/// Maximum number of documents that have had requests recently.
const RELAYS_MAX: usize = 50_000;

/// A message is assumed to arrive within this many ticks of being published. Ticks are counted instead of
/// seconds, because messages wait in the socket while the process is paused.
const DELIVERY_TICKS_MAX: usize = 30;
const TICK: Duration = Duration::from_secs(1);

/// After a longer pause, the messages in the socket are too old to tell whether they have been handled.
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// A relay is kept until the claims that it has matched are too old to match another message.
const IDLE_TICKS_MAX: usize = 2 * DELIVERY_TICKS_MAX;

/// The subscriptions to the channels on which Redis clients send requests.
#[derive(Debug)]
pub struct Subscriptions {
    control: Subscription,
    documents: Subscription,
    /// The time of subscribing, followed by the latest ticks.
    ticks: VecDeque<Instant>,
}

struct Receiver<'a> {
    context: &'a Arc<Context>,
    /// The relay for each document. `None` is for the requests that name no document.
    relays: BTreeMap<Option<DocumentId>, RelayHandle>,
    recent: RecentMessages,
    budget: Arc<Semaphore>,
}

struct RelayHandle {
    requests: mpsc::Sender<Received>,
    budget: Arc<Semaphore>,
    idle_ticks: usize,
}

impl Subscriptions {
    /// Subscribes. [`serve`](super::serve) receives all subsequent requests.
    ///
    /// # Errors
    ///
    /// Fails if the cluster is unavailable, or rejects a subscription.
    pub async fn open(client: &Client) -> Result<Subscriptions, ClientError> {
        let ticks = VecDeque::from([Instant::now()]);
        let control = client.subscribe(CONTROL_CHANNEL).await?;
        control.set_message_limit(UNSORTED_MESSAGES_MAX);
        let documents = client.psubscribe(DOCUMENT_CHANNELS).await?;
        documents.set_message_limit(UNSORTED_MESSAGES_MAX);
        Ok(Subscriptions { control, documents, ticks })
    }
}

/// Receives requests until the future is dropped. If a node ends a subscription, for example because it is
/// busy with a script, subscribes again.
pub(super) async fn run(context: &Arc<Context>, mut subscriptions: Subscriptions) -> ! {
    let budget = Arc::new(Semaphore::new(WAITING_BYTES_MAX));
    let mut receiver =
        Receiver { context, relays: BTreeMap::new(), recent: RecentMessages::default(), budget };
    loop {
        receiver.receive_all(subscriptions).await;
        receiver.recent.record_interruption();
        subscriptions = resubscribe(&context.client).await;
        receiver.reload_settings();
    }
}

async fn resubscribe(client: &Client) -> Subscriptions {
    loop {
        sleep(RESUBSCRIBE_DELAY).await;
        match Subscriptions::open(client).await {
            Ok(subscriptions) => return subscriptions,
            Err(error) => tracing::warn!(%error, "failed to subscribe to {CONTROL_CHANNEL}; will retry"),
        }
    }
}

impl Receiver<'_> {
    /// Receives messages until the subscriptions are no longer usable.
    async fn receive_all(&mut self, subscriptions: Subscriptions) {
        let Subscriptions { mut control, mut documents, mut ticks } = subscriptions;
        let mut ticked_at = Instant::now();
        loop {
            let event = tokio::select! {
                biased;
                () = sleep_until(ticked_at + TICK) => {
                    if ticked_at.elapsed() > PAUSE_MAX {
                        return tracing::warn!("the service was paused; discarding old requests");
                    }
                    ticked_at = Instant::now();
                    ticks.push_back(ticked_at);
                    ticks.drain(..ticks.len().saturating_sub(DELIVERY_TICKS_MAX));
                    self.retire_idle_relays();
                    self.recent.expire(ticked_at);
                    continue;
                }
                event = control.next() => event,
                event = documents.next() => event,
            };

            match event {
                Some(SubscriptionEvent::Message { channel, payload }) => {
                    let not_before = ticks.front().copied().unwrap_or(ticked_at);
                    self.receive(&channel, &payload, not_before).await;
                    // A flood of messages must not delay the rest of the service.
                    tokio::task::consume_budget().await;
                }
                Some(SubscriptionEvent::Lost) => {
                    tracing::warn!("the subscription was interrupted; published requests may be lost");
                    self.recent.record_interruption();
                }
                Some(SubscriptionEvent::Resumed) => self.reload_settings(),
                None => return,
            }
        }
    }

    /// Recovers from the possible loss of notifications from other services.
    fn reload_settings(&self) {
        let service = self.context.replicas.service();
        service.auth.recheck_permissions(PermissionChange::All);
        service.catalog.webhooks.reload();
    }

    async fn receive(&mut self, channel: &[u8], payload: &Bytes, not_before: Instant) {
        let request = if channel == CONTROL_CHANNEL.as_bytes() {
            match ControlMessage::read(payload) {
                ControlMessage::Request(request) => Some(Request::Control(request)),
                ControlMessage::Event(event) => return handler::handle_event(&self.context.replicas, event),
                ControlMessage::Nothing => None,
            }
        } else {
            Request::from_document_channel(channel, payload)
        };
        let Some(request) = request else { return };

        let digest = digest(channel, payload);
        let is_repeatable = matches!(&request, Request::Control(request) if request.is_repeatable());
        let (request, why) = if is_repeatable || self.recent.admit(digest, Instant::now()) {
            let Some(request) = self.enqueue(request, digest, payload.len(), not_before) else { return };
            (request, "too many requests are waiting")
        } else {
            (request, "the same message arrived just before a reconnect, so this may be a duplicate")
        };
        // Another service may still handle it.
        let rejection = request.rejection(Problem::unconfirmed(why));
        Box::pin(publish_answers(&self.context.client, vec![rejection])).await;
    }

    /// Passes a request to its relay. Returns the request if there is no room for it.
    fn enqueue(
        &mut self,
        request: Request,
        digest: u64,
        bytes: usize,
        not_before: Instant,
    ) -> Option<Request> {
        let document = request.document().cloned();
        if self.relays.len() >= RELAYS_MAX && !self.relays.contains_key(&document) {
            return Some(request);
        }
        let relay = self.relays.entry(document).or_insert_with_key(|document| {
            let (requests, queue) = mpsc::channel(DOCUMENT_WAITING_BYTES_MAX / REQUEST_OVERHEAD_BYTES);
            task::spawn(relay::run(self.context.clone(), document.clone(), queue));
            RelayHandle {
                requests,
                budget: Arc::new(Semaphore::new(DOCUMENT_WAITING_BYTES_MAX)),
                idle_ticks: 0,
            }
        });
        relay.idle_ticks = 0;

        let share = u32::try_from(bytes + REQUEST_OVERHEAD_BYTES).unwrap_or(u32::MAX);
        let permits =
            [&relay.budget, &self.budget].map(|budget| budget.clone().try_acquire_many_owned(share));
        let [Ok(own), Ok(shared)] = permits else { return Some(request) };
        let received =
            Received { request, digest, not_before, is_overtaken: false, _permits: vec![own, shared] };
        relay.requests.try_send(received).err().map(|unsent| unsent.into_inner().request)
    }

    fn retire_idle_relays(&mut self) {
        self.relays.retain(|_, relay| {
            let is_idle = relay.budget.available_permits() == DOCUMENT_WAITING_BYTES_MAX;
            relay.idle_ticks = if is_idle { relay.idle_ticks + 1 } else { 0 };
            relay.idle_ticks <= IDLE_TICKS_MAX
        });
    }
}
