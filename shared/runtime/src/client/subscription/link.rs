//! The subscription connection to one node.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::{mpsc, watch};

use super::hub::Subscriber;
use super::notice::PubSubNotice;
use super::topic::{SubscriptionKind, SubscriptionTopic, WriteListener};
use crate::client::address::Address;
use crate::client::connection::{Failure, RespConnection};
use crate::client::core::Core;
use crate::client::redirect::RetryDecision;
use crate::nonblocking;
use crate::task;
use crate::time::{Duration, Instant, sleep_until};
use shared::resp::{Protocol, ServerError, Value, write};

/// Capacity of a link's subscriber queue.
const WAITING_MAX: usize = 256;

/// How often to check whether readers have been dropped or the server has stopped responding.
const TICK: Duration = Duration::from_millis(500);

/// Spawns a link to a node. When the connection is lost, the link sends its subscribers back through
/// `returned` and exits.
pub(super) fn spawn_link(
    address: Address,
    core: Arc<Core>,
    returned: mpsc::Sender<Vec<Subscriber>>,
) -> mpsc::Sender<Subscriber> {
    let (subscribers, received) = mpsc::channel(WAITING_MAX);
    task::spawn(run(address, core, received, returned));
    subscribers
}

async fn run(
    address: Address,
    core: Arc<Core>,
    mut subscribers: mpsc::Receiver<Subscriber>,
    returned: mpsc::Sender<Vec<Subscriber>>,
) {
    let mut back = Vec::new();
    let mut rejection = None;
    match Box::pin(core.nodes.dialer.connect(&address)).await {
        Ok(connection) => {
            let changes = core.topology.watch_changes();
            let mut connection = SubscriberConnection {
                address,
                core,
                connection,
                returned: returned.clone(),
                output: Vec::new(),
                topics: HashMap::new(),
                write_listeners: Vec::new(),
                asked: VecDeque::new(),
                last_received: Instant::now(),
                pinged: false,
            };
            let Err(why) = connection.serve(&mut subscribers, changes).await;
            tracing::debug!(node = %connection.address, %why, "lost the subscription connection");
            back = connection.remove_all();
        }
        Err(Failure::Rejected(error)) => rejection = Some(error),
        Err(failure) => {
            tracing::debug!(
                node = %address,
                why = failure.message(),
                "failed to open a subscription connection"
            )
        }
    }
    subscribers.close();
    while let Ok(mut subscriber) = subscribers.try_recv() {
        subscriber.mark_lost();
        back.push(subscriber);
    }
    match rejection {
        Some(error) => back.into_iter().for_each(|subscriber| subscriber.reject(error.clone())),
        None => {
            let _ = returned.send(back).await;
        }
    }
}

/// Copies small payloads out of the socket read buffer. Otherwise one edit queued for a slow reader would
/// keep the whole buffer alive.
fn detach_from_buffer(bytes: Bytes) -> Bytes {
    if bytes.len() < nonblocking::READ_BYTES / 4 { Bytes::copy_from_slice(&bytes) } else { bytes }
}

/// The state of one live connection.
struct SubscriberConnection {
    address: Address,
    core: Arc<Core>,
    connection: RespConnection,
    returned: mpsc::Sender<Vec<Subscriber>>,
    output: Vec<u8>,
    topics: HashMap<SubscriptionTopic, TopicState>,
    /// The listeners of the subscribers in `topics`. They are called for every keystroke, without a lookup.
    write_listeners: Vec<WriteListener>,
    /// Requests awaiting a reply, oldest first.
    asked: VecDeque<Request>,
    /// When data last arrived from the server.
    last_received: Instant,
    /// True if a `PING` has been sent since data was last received.
    pinged: bool,
}

/// The subscribers of one topic on this connection.
#[derive(Default)]
struct TopicState {
    subscribers: Vec<Subscriber>,
    confirmed: bool,
}

enum Request {
    Subscribe(SubscriptionTopic),
    Unsubscribe(SubscriptionTopic),
}

impl SubscriberConnection {
    /// Delivers messages until the connection is lost or no longer needed. Returns the reason for stopping.
    async fn serve(
        &mut self,
        subscribers: &mut mpsc::Receiver<Subscriber>,
        mut changes: watch::Receiver<u64>,
    ) -> io::Result<!> {
        let dropped = || io::Error::other("the client was dropped");
        let mut tick = Instant::now() + TICK;
        loop {
            self.write()?;
            let back = self.read()?;
            if !back.is_empty() {
                self.returned.send(back).await.map_err(|_| dropped())?;
            }
            // Poll the socket last, so a flood of messages cannot starve the link's other work.
            tokio::select! {
                biased;
                subscriber = subscribers.recv() => self.add(subscriber.ok_or_else(dropped)?),
                Ok(()) = changes.changed() => {
                    let back = self.unsubscribe_moved_slots();
                    if !back.is_empty() {
                        self.returned.send(back).await.map_err(|_| dropped())?;
                    }
                }
                () = sleep_until(tick) => {
                    tick = Instant::now() + TICK;
                    self.remove_dropped();
                    self.check_alive().map_err(io::Error::other)?;
                }
                ready = self.connection.ready(&self.output) => {
                    ready?;
                }
            }
        }
    }

    fn add(&mut self, mut subscriber: Subscriber) {
        if subscriber.queue.is_reader_closed() {
            return;
        }
        let tracks_writes = subscriber.writes.is_some();
        if tracks_writes && self.connection.decoder.protocol() != Protocol::Resp3 {
            return subscriber.reject(ServerError::new(b"NOPROTO tracking keys requires RESP3"));
        }

        let topic = subscriber.topic.clone();
        let state = self.topics.entry(topic.clone()).or_default();
        if state.confirmed {
            subscriber.confirm();
        } else if state.subscribers.is_empty() {
            topic.write("SUBSCRIBE", &mut self.output);
            self.asked.push_back(Request::Subscribe(topic));
        }
        state.subscribers.push(subscriber);
        if tracks_writes {
            self.collect_write_listeners();
        }
    }

    fn collect_write_listeners(&mut self) {
        let tracking = self.topics.iter().find(|(topic, _)| topic.kind == SubscriptionKind::Writes);
        let subscribers = tracking.into_iter().flat_map(|(_, state)| &state.subscribers);
        self.write_listeners = subscribers.filter_map(|subscriber| subscriber.writes.clone()).collect();
    }

    fn write(&mut self) -> io::Result<()> {
        let bytes = nonblocking::write(&self.connection.stream, &self.output)?;
        self.output.drain(..bytes);
        Ok(())
    }

    /// Reads from the socket once. Returns the subscribers whose subscriptions were terminated by the server.
    fn read(&mut self) -> io::Result<Vec<Subscriber>> {
        if !self.connection.try_fill()? {
            return Ok(Vec::new());
        }
        self.last_received = Instant::now();
        self.pinged = false;
        let mut back = Vec::new();
        while let Some(length) =
            self.connection.decoder.find(&self.connection.input).map_err(io::Error::other)?
        {
            let RespConnection { decoder, input, .. } = &mut self.connection;
            let value = decoder.take_fast(input, length).map_err(io::Error::other)?;
            match PubSubNotice::parse(value) {
                PubSubNotice::Message { topic, channel, payload } => {
                    let (channel, payload) = (detach_from_buffer(channel), detach_from_buffer(payload));
                    for subscriber in self.topics.get(&topic).into_iter().flat_map(|it| &it.subscribers) {
                        subscriber.queue.push_message(&channel, &payload);
                    }
                }
                PubSubNotice::Written(keys) => {
                    for key in keys.iter().filter_map(Value::as_bytes) {
                        for listener in &self.write_listeners {
                            (listener.on_write)(key);
                        }
                    }
                }
                PubSubNotice::TrackingChanged => match self.asked.front() {
                    Some(Request::Subscribe(topic)) => self.on_subscribed(&topic.clone()),
                    Some(Request::Unsubscribe(_)) | None => _ = self.asked.pop_front(),
                },
                PubSubNotice::Subscribed(topic) => self.on_subscribed(&topic),
                PubSubNotice::Unsubscribed(topic) => back.extend(self.on_unsubscribed(&topic)),
                PubSubNotice::Rejected(error) => back.extend(self.on_rejected(&error)),
                PubSubNotice::Other => {}
            }
        }
        Ok(back)
    }

    fn on_subscribed(&mut self, topic: &SubscriptionTopic) {
        if matches!(self.asked.front(), Some(Request::Subscribe(asked)) if asked == topic) {
            self.asked.pop_front();
        }
        // We have since unsubscribed and resubscribed, and only the last reply is relevant.
        if self.asked.iter().any(|(Request::Subscribe(asked) | Request::Unsubscribe(asked))| asked == topic) {
            return;
        }
        if let Some(state) = self.topics.get_mut(topic) {
            state.confirmed = true;
            state.subscribers.iter_mut().for_each(Subscriber::confirm);
        }
    }

    /// Handles an unsubscribe, which either acknowledges our request or means the server no longer owns the
    /// slot.
    fn on_unsubscribed(&mut self, topic: &SubscriptionTopic) -> Vec<Subscriber> {
        if matches!(self.asked.front(), Some(Request::Unsubscribe(asked)) if asked == topic) {
            self.asked.pop_front();
            return Vec::new();
        }
        tracing::debug!(node = %self.address, "the server canceled a subscription");
        self.remove(topic)
    }

    fn on_rejected(&mut self, error: &ServerError) -> Vec<Subscriber> {
        let Some(Request::Subscribe(topic)) = self.asked.pop_front() else { return Vec::new() };
        let subscribers = self.remove(&topic);
        match RetryDecision::classify(error, &self.address) {
            RetryDecision::Final => {
                subscribers.into_iter().for_each(|subscriber| subscriber.reject(error.clone()));
                Vec::new()
            }
            RetryDecision::Moved(slot, owner) => {
                self.core.topology.record_owner(slot, owner);
                subscribers
            }
            RetryDecision::Ask(_) | RetryDecision::Later | RetryDecision::NotPrimary => subscribers,
        }
    }

    /// Unsubscribes from sharded channels whose slot has moved to another node. If this node has left the
    /// cluster, unsubscribes from all other topics too.
    fn unsubscribe_moved_slots(&mut self) -> Vec<Subscriber> {
        let map = self.core.topology.map();
        let here = map.nodes().any(|node| *node == self.address);
        let moved = |topic: &SubscriptionTopic| match topic.slot() {
            Some(slot) => map.owner(slot).is_some_and(|owner| *owner != self.address),
            None => !here,
        };
        let topics: BTreeSet<_> = self.topics.keys().filter(|topic| moved(topic)).cloned().collect();
        topics.into_iter().flat_map(|topic| self.release_topic(topic)).collect()
    }

    /// Removes subscribers whose reader was dropped, and unsubscribes from topics that have no readers left.
    fn remove_dropped(&mut self) {
        let mut unread = BTreeSet::new();
        for (topic, state) in &mut self.topics {
            state.subscribers.retain(|subscriber| !subscriber.queue.is_reader_closed());
            if state.subscribers.is_empty() {
                unread.insert(topic.clone());
            }
        }
        for topic in unread {
            self.release_topic(topic);
        }
    }

    fn check_alive(&mut self) -> Result<(), String> {
        let silent = self.last_received.elapsed();
        let ping_interval = self.core.config.ping_interval;
        if self.topics.is_empty() && silent > ping_interval {
            return Err("no subscribers remain".to_owned());
        }
        if self.pinged && silent > ping_interval + self.core.config.reply_deadline {
            return Err(format!("the server has not responded for {silent:?}"));
        }
        if !self.pinged && silent > ping_interval {
            write::request(&mut self.output, &["PING"]);
            self.pinged = true;
        }
        Ok(())
    }

    /// Unsubscribes from a topic and returns its subscribers.
    fn release_topic(&mut self, topic: SubscriptionTopic) -> Vec<Subscriber> {
        let subscribers = self.remove(&topic);
        topic.write("UNSUBSCRIBE", &mut self.output);
        self.asked.push_back(Request::Unsubscribe(topic));
        subscribers
    }

    fn remove(&mut self, topic: &SubscriptionTopic) -> Vec<Subscriber> {
        let mut subscribers = self.topics.remove(topic).unwrap_or_default().subscribers;
        subscribers.iter_mut().for_each(Subscriber::mark_lost);
        if topic.kind == SubscriptionKind::Writes {
            self.collect_write_listeners();
        }
        subscribers
    }

    /// Removes and returns all subscribers.
    fn remove_all(&mut self) -> Vec<Subscriber> {
        let topics: BTreeSet<_> = self.topics.keys().cloned().collect();
        topics.iter().flat_map(|topic| self.remove(topic)).collect()
    }
}
