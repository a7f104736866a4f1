//! A direct RESP connection to the cluster, which lets users keep editing while the document service is down.

use std::collections::VecDeque;
use std::future::Future;
use std::pin::Pin;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesOrdered;
use rustidocs_catalog::Catalog;
use rustidocs_document::update::{UpdateChunks, UpdateLimits};
use rustidocs_document::users::Access;
use rustidocs_document::{Document, DocumentKind, READ_ONLY_CLIENT};
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, OpenedDocument};
use rustidocs_runtime::client::{Client, ClientConfig, ClientError, Subscription, SubscriptionEvent};
use rustidocs_runtime::nonblocking::or_pending;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, timeout};
use shared::limits::MESSAGE_BYTES_MAX;
use shared::names::DocumentId;
use shared::protocol::{Message, StateVector};
use tokio::sync::mpsc;

use super::control::keep_open_until_deleted;
use super::{CONNECTION_QUEUE_MAX, ConnectionError, DocumentConnection};
use crate::session::limits::{CONNECT_DEADLINE, PING_WAIT, RESUME_DEADLINE, SYNC_DEADLINE};
use crate::session::notice::to_sentence;
use crate::session::room::{RoomInboundMessage, RoomOutboundMessage};

/// Maximum number of edits that can be published concurrently. Additional edits wait in the connection's
/// queue.
const PUBLISHING_MAX: usize = 256;

/// Maximum number of channel events per iteration.
const EVENTS_MAX: usize = 256;

type PublishFuture = Pin<Box<dyn Future<Output = Result<u64, ClientError>> + Send>>;
type SaveFuture = Pin<Box<dyn Future<Output = u64> + Send>>;

/// Opens a document connection to the cluster at `url`.
///
/// # Errors
///
/// Returns [`ConnectionError::Rejected`] if the address or login is rejected, or
/// [`ConnectionError::Unreachable`] if the cluster does not respond or the document cannot be read.
pub async fn connect(
    url: &str,
    document: &DocumentId,
    kind: DocumentKind,
    created: Option<u64>,
) -> Result<DocumentConnection, ConnectionError> {
    let unreachable = |error: ClientError| match error {
        ClientError::Auth { .. } => ConnectionError::Rejected(to_sentence(&error.to_string())),
        _ => ConnectionError::Unreachable(error.to_string()),
    };
    let client = Client::connect(config(url)?).await.map_err(unreachable)?;
    let opened = timeout(SYNC_DEADLINE, DocumentClient::open(&client, document)).await;
    let opened = opened.map_err(|_| ConnectionError::Unreachable("the cluster is not responding".into()))?;
    let OpenedDocument { document_client, subscription, content } = opened.map_err(unreachable)?;
    let is_replaced = match created {
        Some(created) => {
            Catalog::new(client.clone()).is_replaced(document, created).await.map_err(unreachable)?
        }
        None => false,
    };
    let (to_server, from_room) = mpsc::channel(CONNECTION_QUEUE_MAX);
    let (to_room, from_server) = mpsc::channel(CONNECTION_QUEUE_MAX);
    let document = document.clone();
    let task = task::spawn(async move {
        if is_replaced {
            let _ = to_room.send(RoomInboundMessage::Deleted).await;
            return;
        }
        let mut connection = ClusterLink {
            document_client,
            kind,
            to_room,
            publishing: FuturesOrdered::new(),
            published: 0,
            saving: None,
            saved: 0,
            echoes: VecDeque::new(),
        };
        let why = tokio::select! {
            biased;
            why = connection.run(content, subscription, from_room) => why,
            () = keep_open_until_deleted(&client, &document) => {
                let _ = connection.forward(RoomInboundMessage::Deleted).await;
                "the document was deleted"
            }
        };
        tracing::info!(why, "the connection was lost");
    });
    Ok(DocumentConnection { to_server, from_server, access: Access::without_auth(), task })
}

/// Returns the cluster client's configuration. The timeouts are shorter than those of the document service,
/// because a user is waiting for the result.
pub(in crate::session) fn config(url: &str) -> Result<ClientConfig, ConnectionError> {
    let mut config: ClientConfig =
        url.parse().map_err(|error| ConnectionError::Rejected(format!("{url}: {error}")))?;
    config.connect_deadline = CONNECT_DEADLINE / 2;
    config.call_deadline = CONNECT_DEADLINE;
    config.reply_deadline = CONNECT_DEADLINE / 2;
    config.ping_interval = PING_WAIT;
    config.backoff_max = Duration::from_millis(250);
    Ok(config)
}

struct ClusterLink {
    document_client: DocumentClient,
    kind: DocumentKind,
    to_room: mpsc::Sender<RoomInboundMessage>,
    publishing: FuturesOrdered<PublishFuture>,
    /// Sequence number of the last edit in the log.
    published: u64,
    saving: Option<SaveFuture>,
    /// Sequence number of the last *saved* edit.
    saved: u64,
    /// Local updates that will be echoed on the channel.
    echoes: VecDeque<Bytes>,
}

impl ClusterLink {
    /// Runs until the connection is lost, and returns the reason.
    async fn run(
        &mut self,
        content: CatchUp,
        mut channel: Subscription,
        mut from_room: mpsc::Receiver<RoomOutboundMessage>,
    ) -> &'static str {
        if let Err(why) = self.start_sync(content).await {
            return why;
        }
        loop {
            if self.saving.is_none() && self.published > self.saved {
                let (document_client, number) = (self.document_client.clone(), self.published);
                self.saving = Some(Box::pin(async move {
                    document_client.wait_until_saved().await;
                    number
                }));
            }
            let outcome = tokio::select! {
                biased;
                Some(published) = self.publishing.next() => published
                    .map(|number| self.published = number)
                    .inspect_err(|error| tracing::info!(%error, "failed to publish an edit"))
                    .map_err(|_| "an edit could not be published"),
                number = or_pending(self.saving.as_mut()) => {
                    self.saving = None;
                    self.saved = number;
                    self.forward(RoomInboundMessage::Saved(number)).await
                }
                events = channel.next_batch(EVENTS_MAX) => self.handle_events(events, &mut channel).await,
                message = from_room.recv(), if self.publishing.len() < PUBLISHING_MAX => match message {
                    Some(message) => self.handle(message).await,
                    None => Err("the document was closed"),
                },
            };
            if let Err(why) = outcome {
                return why;
            }
        }
    }

    /// Passes the stored state and update log to the room, and requests any updates that the room has but the
    /// cluster does not.
    async fn start_sync(&mut self, content: CatchUp) -> Result<(), &'static str> {
        let known = self.deliver_content(content).await?;
        self.forward(RoomInboundMessage::Asked(known)).await?;
        if self.document_client.publish_message(&Message::QueryAwareness).await.is_err() {
            return Err("failed to publish to the cluster");
        }
        Ok(())
    }

    async fn deliver_content(&mut self, content: CatchUp) -> Result<StateVector, &'static str> {
        let CatchUp { state, entries, .. } = content;
        let mut document = match &state {
            Some(state) => Document::load(self.kind, READ_ONLY_CLIENT, &state.update)
                .map_err(|_| "failed to read the document state")?,
            None => Document::new(self.kind, READ_ONLY_CLIENT),
        };
        let updates: Vec<&[u8]> = entries.iter().map(|entry| &entry.update[..]).collect();
        document.apply_log(&updates);
        match document.snapshot() {
            Ok(snapshot) => {
                for piece in split_into_messages(snapshot.into()) {
                    self.forward(RoomInboundMessage::Update(piece)).await?;
                }
            }
            // A remote update corrupted the document. The room does its own check and rejects the update.
            Err(_) => {
                if let Some(state) = state {
                    self.forward(RoomInboundMessage::Update(state.update)).await?;
                }
            }
        }
        let waiting: Vec<Bytes> = document.pending_updates().map(Bytes::copy_from_slice).collect();
        for update in waiting {
            self.forward(RoomInboundMessage::Update(update)).await?;
        }
        let known = document.state_vector();
        self.forward(RoomInboundMessage::Synced).await?;
        Ok(known)
    }

    async fn handle_events(
        &mut self,
        events: Vec<SubscriptionEvent>,
        channel: &mut Subscription,
    ) -> Result<(), &'static str> {
        if events.is_empty() {
            return Err("the subscription was closed");
        }
        for event in events {
            match event {
                SubscriptionEvent::Message { payload, .. } => self.handle_payload(payload).await?,
                SubscriptionEvent::Lost => self.resume(channel).await?,
                SubscriptionEvent::Resumed => self.reload().await?,
            }
        }
        Ok(())
    }

    /// Waits for the channel to recover. Recovery is quick after a slot migration, but takes longer if the
    /// cluster is down.
    async fn resume(&mut self, channel: &mut Subscription) -> Result<(), &'static str> {
        let resumed = async {
            loop {
                match channel.next().await {
                    Some(SubscriptionEvent::Message { payload, .. }) => self.handle_payload(payload).await?,
                    Some(SubscriptionEvent::Lost) => {}
                    Some(SubscriptionEvent::Resumed) => return Ok(()),
                    None => return Err("the subscription was closed"),
                }
            }
        };
        timeout(RESUME_DEADLINE, resumed).await.unwrap_or(Err("the cluster stopped responding"))?;
        self.reload().await
    }

    async fn reload(&mut self) -> Result<(), &'static str> {
        match timeout(SYNC_DEADLINE, self.document_client.load()).await {
            Ok(Ok(content)) => self.deliver_content(content).await.map(drop),
            _ => Err("failed to read the log"),
        }
    }

    async fn handle_payload(&mut self, payload: Bytes) -> Result<(), &'static str> {
        let owned = |part: &[u8]| payload.slice_ref(part);
        let message = match Message::decode(&payload) {
            Ok(Message::Update(update) | Message::SyncStep2(update)) => {
                if self.echoes.front().is_some_and(|own| own == update) {
                    self.echoes.pop_front();
                    return Ok(());
                }
                RoomInboundMessage::Update(owned(update))
            }
            Ok(Message::Awareness(update)) => RoomInboundMessage::Presence(owned(update)),
            Ok(Message::QueryAwareness) => RoomInboundMessage::PresenceAsked,
            // A document service has saved a document state containing edits that are not in the log.
            Ok(Message::SyncStep1(_)) => return self.reload().await,
            // Ignore other messages on the channel and stay subscribed.
            Ok(_) | Err(_) => return Ok(()),
        };
        self.forward(message).await
    }

    async fn handle(&mut self, message: RoomOutboundMessage) -> Result<(), &'static str> {
        match message {
            RoomOutboundMessage::Ask(_) => self.reload().await?,
            RoomOutboundMessage::Update { number, update } => self.publish(number, update),
            RoomOutboundMessage::Answer(update) => {
                split_into_messages(update).for_each(|piece| self.publish(self.published, piece))
            }
            RoomOutboundMessage::Presence(update) => {
                let published = self.document_client.publish_awareness(&update).await;
                published.map_err(|_| "failed to publish to the cluster")?;
            }
        }
        Ok(())
    }

    fn publish(&mut self, number: u64, update: Bytes) {
        if self.echoes.len() >= PUBLISHING_MAX {
            self.echoes.pop_front();
        }
        self.echoes.push_back(update.clone());
        let (document_client, last) = (self.document_client.clone(), number.max(self.published));
        self.publishing.push_back(Box::pin(async move {
            document_client.publish(update).await?;
            Ok(last)
        }));
    }

    async fn forward(&mut self, message: RoomInboundMessage) -> Result<(), &'static str> {
        self.to_room.send(message).await.map_err(|_| "the document was closed")
    }
}

/// Splits a large update into messages. An update that cannot be split is left intact and is rejected later.
fn split_into_messages(update: Bytes) -> impl Iterator<Item = Bytes> {
    let cut = UpdateChunks::new(update.clone(), UpdateLimits::DOCUMENT, MESSAGE_BYTES_MAX / 2);
    let whole = cut.is_err().then_some(update);
    cut.into_iter().flatten().chain(whole)
}
