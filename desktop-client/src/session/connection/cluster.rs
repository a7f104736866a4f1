//! The connection to the cluster itself, by RESP. With it, editing goes on while the document service is
//! down.

use std::collections::VecDeque;
use std::future::Future;
use std::pin::Pin;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesOrdered;
use rustidocs_document::people::Access;
use rustidocs_document::update::{Bounds, Pieces};
use rustidocs_document::{Document, Kind, READ_ONLY_CLIENT};
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, Opened};
use rustidocs_runtime::client::{Client, ClientConfig, ClientError, Event, Subscription};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, timeout};
use shared::limits::MESSAGE_BYTES_MAX;
use shared::names::DocumentId;
use shared::protocol::{Message, StateVector};
use tokio::sync::mpsc;

use super::control::hold_until_deleted;
use super::{CONNECTION_QUEUE_MAX, Connection, ConnectionError};
use crate::session::limits::{CONNECT_DEADLINE, PING_WAIT, RESUME_DEADLINE, SYNC_DEADLINE};
use crate::session::notice::sentence;
use crate::session::room::{FromServer, ToServer};

/// Most edits that are published at the same time. Later ones wait in the connection's queue.
const PUBLISHING_MAX: usize = 256;

/// Most events of the channel in one turn.
const EVENTS_MAX: usize = 256;

type Publishing = Pin<Box<dyn Future<Output = Result<u64, ClientError>> + Send>>;
type Saving = Pin<Box<dyn Future<Output = u64> + Send>>;

/// Connects a document through the cluster at `url`.
///
/// # Errors
///
/// [`ConnectionError::Refused`] if the address or the login is refused, [`ConnectionError::Unreachable`] if
/// the cluster does not answer or the document cannot be read.
pub async fn connect(url: &str, document: &DocumentId, kind: Kind) -> Result<Connection, ConnectionError> {
    let unreachable = |error: ClientError| match error {
        ClientError::Auth { .. } => ConnectionError::Refused(sentence(&error.to_string())),
        _ => ConnectionError::Unreachable(error.to_string()),
    };
    let client = Client::connect(config(url)?).await.map_err(unreachable)?;
    let opened = timeout(SYNC_DEADLINE, DocumentClient::open(&client, document)).await;
    let opened = opened.map_err(|_| ConnectionError::Unreachable("the cluster does not answer".into()))?;
    let Opened { document_client, subscription, content } = opened.map_err(unreachable)?;
    let (to_server, from_room) = mpsc::channel(CONNECTION_QUEUE_MAX);
    let (to_room, from_server) = mpsc::channel(CONNECTION_QUEUE_MAX);
    let document = document.clone();
    let task = task::spawn(async move {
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
            () = hold_until_deleted(&client, &document) => {
                let _ = connection.forward(FromServer::Deleted).await;
                "the document was deleted"
            }
        };
        tracing::info!(why, "the connection is gone");
    });
    Ok(Connection { to_server, from_server, access: Access::of_everybody(), task })
}

/// The configuration of the cluster client. Its deadlines are shorter than in a service, because a person
/// waits.
pub(in crate::session) fn config(url: &str) -> Result<ClientConfig, ConnectionError> {
    let mut config: ClientConfig =
        url.parse().map_err(|error| ConnectionError::Refused(format!("{url}: {error}")))?;
    config.connect_deadline = CONNECT_DEADLINE / 2;
    config.call_deadline = CONNECT_DEADLINE;
    config.reply_deadline = CONNECT_DEADLINE / 2;
    config.ping_interval = PING_WAIT;
    config.backoff_max = Duration::from_millis(250);
    Ok(config)
}

struct ClusterLink {
    document_client: DocumentClient,
    kind: Kind,
    to_room: mpsc::Sender<FromServer>,
    publishing: FuturesOrdered<Publishing>,
    /// Number of the last edit that is in the log.
    published: u64,
    saving: Option<Saving>,
    /// Number of the last edit that is *saved*.
    saved: u64,
    /// Updates of this window that will come back on the channel.
    echoes: VecDeque<Bytes>,
}

impl ClusterLink {
    /// Runs until the connection is gone. Returns the reason.
    async fn run(
        &mut self,
        content: CatchUp,
        mut channel: Subscription,
        mut from_room: mpsc::Receiver<ToServer>,
    ) -> &'static str {
        if let Err(why) = self.begin(content).await {
            return why;
        }
        loop {
            if self.saving.is_none() && self.published > self.saved {
                let (document_client, number) = (self.document_client.clone(), self.published);
                self.saving = Some(Box::pin(async move {
                    document_client.saved().await;
                    number
                }));
            }
            let outcome = tokio::select! {
                biased;
                Some(published) = self.publishing.next() => match published {
                    Ok(number) => {
                        self.published = number;
                        Ok(())
                    }
                    Err(error) => {
                        tracing::info!(%error, "an edit was not published");
                        Err("an edit could not be published")
                    }
                },
                number = some(&mut self.saving) => {
                    self.saving = None;
                    self.saved = number;
                    self.forward(FromServer::Saved(number)).await
                }
                events = channel.batch(EVENTS_MAX) => self.events(events, &mut channel).await,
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

    /// Gives state and log to the room, and asks it for everything that the cluster lacks.
    async fn begin(&mut self, content: CatchUp) -> Result<(), &'static str> {
        let known = self.hand_over(content).await?;
        self.forward(FromServer::Asked(known)).await?;
        if self.document_client.publish_message(&Message::QueryAwareness).await.is_err() {
            return Err("nothing can be published");
        }
        Ok(())
    }

    async fn hand_over(&mut self, content: CatchUp) -> Result<StateVector, &'static str> {
        let CatchUp { state, entries, .. } = content;
        let mut document = match &state {
            Some(state) => Document::load(self.kind, READ_ONLY_CLIENT, &state.update)
                .map_err(|_| "the document's state cannot be read")?,
            None => Document::new(self.kind, READ_ONLY_CLIENT),
        };
        let updates: Vec<&[u8]> = entries.iter().map(|entry| &entry.update[..]).collect();
        document.apply_log(&updates);
        match document.snapshot() {
            Ok(snapshot) => {
                for piece in pieces(snapshot.into()) {
                    self.forward(FromServer::Update(piece)).await?;
                }
            }
            // An update of somebody else damaged the document. The room refuses such an update itself.
            Err(_) => {
                if let Some(state) = state {
                    self.forward(FromServer::Update(state.update)).await?;
                }
            }
        }
        let waiting: Vec<Bytes> = document.waiting().map(Bytes::copy_from_slice).collect();
        for update in waiting {
            self.forward(FromServer::Update(update)).await?;
        }
        let known = document.state_vector();
        self.forward(FromServer::Synced).await?;
        Ok(known)
    }

    async fn events(&mut self, events: Vec<Event>, channel: &mut Subscription) -> Result<(), &'static str> {
        if events.is_empty() {
            return Err("the channel was taken away");
        }
        for event in events {
            match event {
                Event::Message { payload, .. } => self.message(payload).await?,
                Event::Lost => self.resume(channel).await?,
                Event::Resumed => self.read_again().await?,
            }
        }
        Ok(())
    }

    /// Waits for the channel to come back. A slot that moves is back soon. A cluster that is gone is not.
    async fn resume(&mut self, channel: &mut Subscription) -> Result<(), &'static str> {
        let resumed = async {
            loop {
                match channel.next().await {
                    Some(Event::Message { payload, .. }) => self.message(payload).await?,
                    Some(Event::Lost) => {}
                    Some(Event::Resumed) => return Ok(()),
                    None => return Err("the channel was taken away"),
                }
            }
        };
        timeout(RESUME_DEADLINE, resumed).await.unwrap_or(Err("the cluster is silent"))?;
        self.read_again().await
    }

    async fn read_again(&mut self) -> Result<(), &'static str> {
        match timeout(SYNC_DEADLINE, self.document_client.load()).await {
            Ok(Ok(content)) => self.hand_over(content).await.map(drop),
            _ => Err("the log cannot be read"),
        }
    }

    async fn message(&mut self, payload: Bytes) -> Result<(), &'static str> {
        let owned = |part: &[u8]| payload.slice_ref(part);
        let message = match Message::decode(&payload) {
            Ok(Message::Update(update) | Message::SyncStep2(update)) => {
                if self.echoes.front().is_some_and(|own| own == update) {
                    self.echoes.pop_front();
                    return Ok(());
                }
                FromServer::Update(owned(update))
            }
            Ok(Message::Awareness(update)) => FromServer::Presence(owned(update)),
            Ok(Message::QueryAwareness) => FromServer::PresenceAsked,
            // A service has saved a state with edits that are not in the log.
            Ok(Message::SyncStep1(_)) => return self.read_again().await,
            // Other messages on a channel are no reason to leave it.
            Ok(_) | Err(_) => return Ok(()),
        };
        self.forward(message).await
    }

    async fn handle(&mut self, message: ToServer) -> Result<(), &'static str> {
        match message {
            ToServer::Ask(_) => self.read_again().await,
            ToServer::Update { number, update } => {
                self.publish(number, update);
                Ok(())
            }
            ToServer::Answer(update) => {
                let number = self.published;
                pieces(update).for_each(|piece| self.publish(number, piece));
                Ok(())
            }
            ToServer::Presence(update) => match self.document_client.publish_awareness(&update).await {
                Ok(()) => Ok(()),
                Err(_) => Err("nothing can be published"),
            },
        }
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

    async fn forward(&mut self, message: FromServer) -> Result<(), &'static str> {
        self.to_room.send(message).await.map_err(|_| "the document was closed")
    }
}

/// Cuts a long update into messages. An update that cannot be cut stays whole, and is refused later.
fn pieces(update: Bytes) -> impl Iterator<Item = Bytes> {
    let cut = Pieces::of(update.clone(), Bounds::DOCUMENT, MESSAGE_BYTES_MAX / 2);
    let whole = cut.is_err().then_some(update);
    cut.into_iter().flatten().chain(whole)
}

async fn some(saving: &mut Option<Saving>) -> u64 {
    match saving {
        Some(saving) => saving.await,
        None => std::future::pending().await,
    }
}
