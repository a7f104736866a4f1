//! Relays sharded messages from a primary to the subscribers of its replica.
//!
//! The replica subscribes to its primary like any other client, so only channels with subscribers cause
//! traffic. If the connection is lost or a slot moves, the replica's subscribers receive `sunsubscribe`,
//! which tells them that they may have missed messages.

use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use rustidocs_runtime::client::connection::RespConnection;
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::resp::{Value, write};
use shared::slot::Slot;

use super::handshake::authenticate;
use crate::node::Node;
use crate::pubsub::SubscriptionKind;
use crate::pubsub::relay_queue::RelayRequests;
use crate::topology::view::SlotOwner;

/// Interval between checks for unused channels and an unresponsive primary.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Starts relaying channels that have local subscribers. Returns the number of the request in the
/// [`RelayQueue`](crate::pubsub::relay_queue::RelayQueue).
pub fn request(node: &Arc<Node>, channels: impl Iterator<Item = Bytes>) -> u64 {
    let queue = &node.pubsub.relay_queue;
    queue.started.call_once(|| node.workers.spawn(run(Arc::clone(node))));
    queue.push(channels)
}

async fn run(node: Arc<Node>) {
    loop {
        let requests = node.pubsub.relay_queue.take().await;
        let mut relay = Relay {
            node: &node,
            channels: requests.channels.iter().cloned().collect(),
            last_request: requests.last,
            output: Vec::new(),
            expected: VecDeque::new(),
        };
        let Err(error) = relay.serve(requests).await;
        tracing::info!(%error, "stopped relaying sharded messages from the primary");
        for channel in std::mem::take(&mut relay.channels) {
            relay.cancel(&channel);
        }
        node.pubsub.relay_queue.complete(relay.last_request);
    }
}

/// The state of one connection to the primary.
struct Relay<'r> {
    node: &'r Node,
    /// The channels that are being relayed.
    channels: BTreeSet<Bytes>,
    /// The number of the last request that was taken from the queue.
    last_request: u64,
    /// Commands that have not been sent yet.
    output: Vec<u8>,
    /// The commands that the primary has not answered yet, oldest first.
    expected: VecDeque<Command>,
}

/// A command sent to the primary.
enum Command {
    Auth,
    Subscribe(Bytes),
    Unsubscribe(Bytes),
    /// The reply to a PING shows that the requests up to this number have been handled.
    Ping(u64),
}

impl Relay<'_> {
    /// Connects to the primary and relays messages until an error occurs.
    async fn serve(&mut self, first: RelayRequests) -> io::Result<!> {
        let node = self.node;
        let timeout = node.config().peer_timeout();
        let mut connection = self.connect(Instant::now() + timeout).await?;
        if authenticate(node, &mut self.output) {
            self.expected.push_back(Command::Auth);
        }
        self.subscribe(first);

        let mut last_reply = Instant::now();
        let mut next_check = last_reply + CHECK_INTERVAL;
        loop {
            if !self.output.is_empty() {
                connection.write(&self.output, Instant::now() + timeout).await?;
                self.output.clear();
            }
            tokio::select! {
                biased;
                requests = node.pubsub.relay_queue.take() => self.subscribe(requests),
                () = time::sleep_until(next_check) => {
                    next_check = Instant::now() + CHECK_INTERVAL;
                    self.drop_unused_channels();
                    self.ping();
                }
                reply = connection.read(last_reply + CHECK_INTERVAL + timeout) => {
                    last_reply = Instant::now();
                    self.handle_reply(&reply?);
                }
            }
            if self.channels.is_empty() {
                return Err(io::Error::other("no subscribers are left"));
            }
        }
    }

    async fn connect(&self, deadline: Instant) -> io::Result<RespConnection> {
        let owner = self.channels.first().map(|channel| self.owner(channel));
        let Some(SlotOwner::At(address)) = owner else {
            return Err(io::Error::other("no other node owns the slot"));
        };
        let tls = self.node.tls.internode_context(self.node.config().tls.cluster)?;
        RespConnection::open(&address.ip().to_string(), address.port(), tls.as_ref(), deadline).await
    }

    fn subscribe(&mut self, requests: RelayRequests) {
        for channel in requests.channels {
            write::request(&mut self.output, &[&b"SSUBSCRIBE"[..], &channel]);
            self.channels.insert(channel.clone());
            self.expected.push_back(Command::Subscribe(channel));
        }
        self.last_request = requests.last;
        self.ping();
    }

    fn ping(&mut self) {
        write::request(&mut self.output, &["PING"]);
        self.expected.push_back(Command::Ping(self.last_request));
    }

    fn drop_unused_channels(&mut self) {
        let pubsub = &self.node.pubsub;
        let is_unused = |channel: &Bytes| pubsub.subscriber_count(SubscriptionKind::Shard, channel) == 0;
        for channel in self.channels.extract_if(.., is_unused) {
            write::request(&mut self.output, &[&b"SUNSUBSCRIBE"[..], &channel]);
            self.expected.push_back(Command::Unsubscribe(channel));
        }
    }

    fn handle_reply(&mut self, reply: &Value) {
        let parts = reply.elements().unwrap_or_default();
        let part = |index: usize| parts.get(index).and_then(Value::as_bytes).unwrap_or_default();
        match (part(0), self.expected.front()) {
            (b"smessage", _) => {
                self.node.pubsub.deliver_sharded(part(1), part(2));
            }
            (b"sunsubscribe", Some(Command::Unsubscribe(channel))) if channel == part(1) => {
                self.expected.pop_front();
            }
            // The primary no longer owns the slot.
            (b"sunsubscribe", _) => self.cancel(part(1)),
            _ => match (self.expected.pop_front(), reply.as_error()) {
                (Some(Command::Ping(number)), _) => self.node.pubsub.relay_queue.complete(number),
                (Some(Command::Subscribe(channel)), Some(error)) => {
                    tracing::warn!(%error, "the primary rejected a subscription to a sharded channel");
                    self.cancel(&channel);
                }
                _ => {}
            },
        }
    }

    /// Stops relaying a channel and notifies its subscribers. This also applies after a promotion, because
    /// the last messages from the old primary may be missing.
    fn cancel(&mut self, channel: &[u8]) {
        self.channels.remove(channel);
        self.node.pubsub.cancel_sharded_channel(&Bytes::copy_from_slice(channel));
    }

    fn owner(&self, channel: &[u8]) -> SlotOwner {
        self.node.view.owners().for_slot(Slot::for_key(channel))
    }
}
