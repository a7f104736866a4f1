//! The connection to one node that carries its subscriptions.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::{mpsc, watch};

use super::hub::Subscriber;
use super::notice::Notice;
use super::topic::Topic;
use crate::client::address::Address;
use crate::client::connection::{Connection, Failure, connect};
use crate::client::core::Core;
use crate::client::redirect::Refusal;
use crate::net::Interest;
use crate::ready;
use crate::task;
use crate::time::{Duration, Instant, sleep_until};
use shared::resp::{ServerError, write};

/// Longest queue of subscribers for one link.
const WAITING_MAX: usize = 256;

/// Time between two checks of a link for dropped readers and a silent server.
const TICK: Duration = Duration::from_millis(500);

/// The handle of a link.
#[derive(Debug)]
pub(super) struct SubscriberLink {
    subscribers: mpsc::Sender<Subscriber>,
}

impl SubscriberLink {
    /// Gives a subscriber to the link. Returns the subscriber if the link has ended or its queue is full.
    pub(super) fn try_add(&self, subscriber: Subscriber) -> Option<Subscriber> {
        match self.subscribers.try_send(subscriber) {
            Ok(()) => None,
            Err(
                mpsc::error::TrySendError::Full(subscriber) | mpsc::error::TrySendError::Closed(subscriber),
            ) => Some(subscriber),
        }
    }

    pub(super) fn is_closed(&self) -> bool {
        self.subscribers.is_closed()
    }
}

/// Starts a link to a node. When the connection breaks, the link returns its subscribers through `returned`,
/// and ends.
pub(super) fn link(
    address: Address,
    core: Arc<Core>,
    returned: mpsc::Sender<Vec<Subscriber>>,
) -> SubscriberLink {
    let (subscribers, received) = mpsc::channel(WAITING_MAX);
    task::spawn(run(address, core, received, returned));
    SubscriberLink { subscribers }
}

async fn run(
    address: Address,
    core: Arc<Core>,
    mut subscribers: mpsc::Receiver<Subscriber>,
    returned: mpsc::Sender<Vec<Subscriber>>,
) {
    let mut back = Vec::new();
    let mut refusal = None;
    match connect(&address, &core.config).await {
        Ok(connection) => {
            let changes = core.topology.changes();
            let mut connection = SubscriberConnection::new(address, core, connection, returned.clone());
            let why = connection.carry(&mut subscribers, changes).await;
            tracing::debug!(node = %connection.address, %why, "subscriptions lost their connection");
            back = connection.remove_all();
        }
        Err(Failure::Refused(error)) => refusal = Some(error),
        Err(failure) => {
            tracing::debug!(node = %address, why = failure.words(), "no connection for subscriptions")
        }
    }
    subscribers.close();
    while let Ok(mut subscriber) = subscribers.try_recv() {
        subscriber.lose();
        back.push(subscriber);
    }
    match refusal {
        Some(error) => back.into_iter().for_each(|subscriber| subscriber.refuse(error.clone())),
        None => {
            let _ = returned.send(back).await;
        }
    }
}

/// Copies short bytes out of the buffer that was read from the socket. Otherwise one edit that waits for a
/// slow reader would keep the whole buffer in memory.
fn of_its_own(bytes: Bytes) -> Bytes {
    if bytes.len() < ready::READ_BYTES / 4 { Bytes::copy_from_slice(&bytes) } else { bytes }
}

/// The connection, for as long as it lasts.
struct SubscriberConnection {
    address: Address,
    core: Arc<Core>,
    connection: Connection,
    returned: mpsc::Sender<Vec<Subscriber>>,
    output: Vec<u8>,
    topics: BTreeMap<Topic, TopicState>,
    /// Requests without a reply so far, oldest first.
    asked: VecDeque<Request>,
    /// Time at which the server was last heard.
    heard: Instant,
    /// True if a `PING` was sent since then.
    pinged: bool,
}

/// The subscribers of one topic on this connection.
#[derive(Default)]
struct TopicState {
    subscribers: Vec<Subscriber>,
    confirmed: bool,
}

enum Request {
    Subscribe(Topic),
    Unsubscribe(Topic),
}

impl Request {
    fn topic(&self) -> &Topic {
        match self {
            Request::Subscribe(topic) | Request::Unsubscribe(topic) => topic,
        }
    }
}

impl SubscriberConnection {
    fn new(
        address: Address,
        core: Arc<Core>,
        connection: Connection,
        returned: mpsc::Sender<Vec<Subscriber>>,
    ) -> SubscriberConnection {
        SubscriberConnection {
            address,
            core,
            connection,
            returned,
            output: Vec::new(),
            topics: BTreeMap::new(),
            asked: VecDeque::new(),
            heard: Instant::now(),
            pinged: false,
        }
    }

    /// Carries messages until the connection breaks or is not needed any more. Returns the reason.
    async fn carry(
        &mut self,
        subscribers: &mut mpsc::Receiver<Subscriber>,
        mut changes: watch::Receiver<u64>,
    ) -> String {
        let mut tick = Instant::now() + TICK;
        loop {
            let back = match self.write().and_then(|()| self.read()) {
                Ok(back) => back,
                Err(error) => return error.to_string(),
            };
            if !back.is_empty() && self.returned.send(back).await.is_err() {
                return "the client is gone".to_owned();
            }
            let interest = if self.output.is_empty() {
                Interest::READABLE
            } else {
                Interest::READABLE | Interest::WRITABLE
            };
            // The socket comes last, so that a flood of messages does not keep the link from its other work.
            tokio::select! {
                biased;
                subscriber = subscribers.recv() => match subscriber {
                    Some(subscriber) => self.add(subscriber),
                    None => return "the client is gone".to_owned(),
                },
                Ok(()) = changes.changed() => {
                    let back = self.release_moved();
                    if !back.is_empty() && self.returned.send(back).await.is_err() {
                        return "the client is gone".to_owned();
                    }
                }
                () = sleep_until(tick) => {
                    tick = Instant::now() + TICK;
                    self.remove_dropped();
                    if let Err(why) = self.check_alive() {
                        return why;
                    }
                }
                ready = self.connection.stream.ready(interest) => {
                    if let Err(error) = ready {
                        return error.to_string();
                    }
                }
            }
        }
    }

    fn add(&mut self, mut subscriber: Subscriber) {
        if subscriber.queue.is_left() {
            return;
        }
        let topic = subscriber.topic.clone();
        let state = self.topics.entry(topic.clone()).or_default();
        if state.confirmed {
            subscriber.confirm();
        } else if state.subscribers.is_empty() {
            topic.write_subscribe(&mut self.output);
            self.asked.push_back(Request::Subscribe(topic));
        }
        state.subscribers.push(subscriber);
    }

    fn write(&mut self) -> io::Result<()> {
        let bytes = ready::write(&self.connection.stream, &self.output)?;
        self.output.drain(..bytes);
        Ok(())
    }

    /// Reads once. Returns the subscribers whose subscription the server has ended.
    fn read(&mut self) -> io::Result<Vec<Subscriber>> {
        if !ready::read(&self.connection.stream, &mut self.connection.input)? {
            return Ok(Vec::new());
        }
        self.heard = Instant::now();
        self.pinged = false;
        let mut back = Vec::new();
        while let Some(value) =
            self.connection.decoder.next(&mut self.connection.input).map_err(io::Error::other)?
        {
            match Notice::of(value) {
                Notice::Message { topic, channel, payload } => {
                    let (channel, payload) = (of_its_own(channel), of_its_own(payload));
                    let state = self.topics.get(&topic);
                    let subscribers = state.map_or(&[][..], |state| &state.subscribers);
                    subscribers.iter().for_each(|subscriber| subscriber.queue.message(&channel, &payload));
                }
                Notice::Subscribed(topic) => self.subscribed(&topic),
                Notice::Unsubscribed(topic) => back.extend(self.unsubscribed(&topic)),
                Notice::Refused(error) => back.extend(self.refused(&error)),
                Notice::Other => {}
            }
        }
        Ok(back)
    }

    fn subscribed(&mut self, topic: &Topic) {
        if matches!(self.asked.front(), Some(Request::Subscribe(asked)) if asked == topic) {
            self.asked.pop_front();
        }
        // We have unsubscribed and subscribed again meanwhile. Only the last reply counts.
        if self.asked.iter().any(|asked| asked.topic() == topic) {
            return;
        }
        if let Some(state) = self.topics.get_mut(topic) {
            state.confirmed = true;
            state.subscribers.iter_mut().for_each(Subscriber::confirm);
        }
    }

    /// Handles the end of a subscription. It is the reply to our request, or the server says that the slot is
    /// not its own any more.
    fn unsubscribed(&mut self, topic: &Topic) -> Vec<Subscriber> {
        if matches!(self.asked.front(), Some(Request::Unsubscribe(asked)) if asked == topic) {
            self.asked.pop_front();
            return Vec::new();
        }
        tracing::debug!(node = %self.address, "the server ended a subscription");
        self.remove(topic)
    }

    fn refused(&mut self, error: &ServerError) -> Vec<Subscriber> {
        let Some(Request::Subscribe(topic)) = self.asked.pop_front() else { return Vec::new() };
        let subscribers = self.remove(&topic);
        match Refusal::of(error, &self.address) {
            Refusal::Final => {
                subscribers.into_iter().for_each(|subscriber| subscriber.refuse(error.clone()));
                Vec::new()
            }
            Refusal::Moved(slot, owner) => {
                self.core.topology.learn(slot, owner);
                subscribers
            }
            Refusal::Ask(_) | Refusal::Later | Refusal::NotPrimary => subscribers,
        }
    }

    /// Gives up sharded channels whose slot now belongs to another node. Gives up all other topics if this
    /// node has left the cluster.
    fn release_moved(&mut self) -> Vec<Subscriber> {
        let map = self.core.topology.map();
        let here = map
            .shards()
            .iter()
            .any(|shard| shard.primary == self.address || shard.replicas.contains(&self.address));
        let moved = |topic: &Topic| match topic.slot() {
            Some(slot) => map.owner(slot).is_some_and(|owner| *owner != self.address),
            None => !here,
        };
        let topics: Vec<Topic> = self.topics.keys().filter(|topic| moved(topic)).cloned().collect();
        topics.into_iter().flat_map(|topic| self.give_up(topic)).collect()
    }

    /// Removes the subscribers of dropped readers, and unsubscribes from topics without readers.
    fn remove_dropped(&mut self) {
        let mut unread = Vec::new();
        for (topic, state) in &mut self.topics {
            state.subscribers.retain(|subscriber| !subscriber.queue.is_left());
            if state.subscribers.is_empty() {
                unread.push(topic.clone());
            }
        }
        for topic in unread {
            self.give_up(topic);
        }
    }

    fn check_alive(&mut self) -> Result<(), String> {
        let silent = self.heard.elapsed();
        let ping_interval = self.core.config.ping_interval;
        if self.topics.is_empty() && silent > ping_interval {
            return Err("nobody subscribes here any more".to_owned());
        }
        if self.pinged && silent > ping_interval + self.core.config.reply_deadline {
            return Err(format!("the server has been silent for {silent:?}"));
        }
        if !self.pinged && silent > ping_interval {
            write::request(&mut self.output, &["PING"]);
            self.pinged = true;
        }
        Ok(())
    }

    /// Unsubscribes, and returns the subscribers.
    fn give_up(&mut self, topic: Topic) -> Vec<Subscriber> {
        let subscribers = self.remove(&topic);
        topic.write_unsubscribe(&mut self.output);
        self.asked.push_back(Request::Unsubscribe(topic));
        subscribers
    }

    fn remove(&mut self, topic: &Topic) -> Vec<Subscriber> {
        let mut subscribers = self.topics.remove(topic).unwrap_or_default().subscribers;
        subscribers.iter_mut().for_each(Subscriber::lose);
        subscribers
    }

    /// Removes and returns all subscribers.
    fn remove_all(&mut self) -> Vec<Subscriber> {
        let topics: Vec<Topic> = self.topics.keys().cloned().collect();
        topics.iter().flat_map(|topic| self.remove(topic)).collect()
    }
}
