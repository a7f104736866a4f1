//! Chooses the node for each subscription.
//!
//! Each subscriber is attached to one node's connection. If the connection is lost or the slot migrates, the
//! subscriber is handed back to the [`Hub`], which reassigns it to the slot's current owner.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::{mpsc, oneshot};

use super::Subscription;
use super::link::spawn_link;
use super::queue::SubscriptionQueue;
use super::topic::{SubscriptionKind, SubscriptionTopic, WriteListener};
use crate::client::address::Address;
use crate::client::backoff::Backoff;
use crate::client::command::Route;
use crate::client::core::Core;
use crate::client::error::ClientError;
use crate::nonblocking::wait_until;
use crate::task;
use crate::time::{Instant, timeout_at};
use shared::resp::ServerError;

/// Capacity of the hub's subscriber queue. Senders wait when it is full.
const WAITING_MAX: usize = 256;

/// A handle to the task that assigns subscribers to nodes.
#[derive(Debug, Clone)]
pub(crate) struct Hub {
    core: Arc<Core>,
    subscribers: mpsc::Sender<Subscriber>,
}

/// A subscription's topic, event queue and hub state.
#[derive(Debug)]
pub(super) struct Subscriber {
    pub(super) topic: SubscriptionTopic,
    pub(super) queue: Arc<SubscriptionQueue>,
    /// Set for [`SubscriptionKind::Writes`].
    pub(super) writes: Option<WriteListener>,
    /// Notifies the caller when the subscription is first confirmed.
    pub(super) ready: Option<oneshot::Sender<Result<(), ServerError>>>,
    /// True if `Lost` has been sent to the reader but `Resumed` has not.
    pub(super) lost: bool,
    backoff: Backoff,
    /// Earliest time at which the subscriber can be assigned to a node.
    due: Instant,
}

impl Subscriber {
    /// Marks the subscription as confirmed by the server. Messages are delivered from this point on.
    pub(super) fn confirm(&mut self) {
        self.backoff.reset();
        if let Some(ready) = self.ready.take() {
            let _ = ready.send(Ok(()));
        }
        if std::mem::take(&mut self.lost) {
            self.queue.push_resumed();
        }
    }

    /// Signals that messages may be missed until the server reconfirms the subscription.
    pub(super) fn mark_lost(&mut self) {
        // No messages are expected before the first confirmation.
        if self.ready.is_none() && !std::mem::replace(&mut self.lost, true) {
            self.queue.push_lost();
        }
    }

    /// Ends the subscription because the server rejected it.
    pub(super) fn reject(mut self, error: ServerError) {
        if let Some(ready) = self.ready.take() {
            let _ = ready.send(Err(error));
        }
        self.queue.close();
    }
}

impl Hub {
    pub(crate) fn start(core: Arc<Core>) -> Hub {
        let (subscribers, received) = mpsc::channel(WAITING_MAX);
        // The task holds no sender, so it exits when every handle is dropped.
        let assigner =
            TopicAssigner { core: Arc::clone(&core), unassigned: Vec::new(), links: BTreeMap::new() };
        let (returned, returns) = mpsc::channel(WAITING_MAX);
        task::spawn(assigner.run(received, returned, returns));
        Hub { core, subscribers }
    }

    pub(crate) async fn subscribe(
        &self,
        kind: SubscriptionKind,
        name: &[u8],
        writes: Option<WriteListener>,
    ) -> Result<Subscription, ClientError> {
        let deadline = Instant::now() + self.core.config.call_deadline;
        let queue = Arc::new(SubscriptionQueue::default());
        let subscription = Subscription { queue: Arc::clone(&queue), _hub: self.clone() };
        let (ready, confirmed) = oneshot::channel();
        let subscriber = Subscriber {
            topic: SubscriptionTopic { kind, name: Bytes::copy_from_slice(name) },
            queue,
            writes,
            ready: Some(ready),
            lost: false,
            backoff: Backoff::new(self.core.config.backoff_min, self.core.config.backoff_max),
            due: Instant::now(),
        };
        let subscribed = async {
            self.subscribers.send(subscriber).await.ok()?;
            confirmed.await.ok()
        };
        let reply = timeout_at(deadline, subscribed).await.ok().flatten();
        reply.ok_or_else(|| ClientError::Deadline("the subscription was not confirmed".to_owned()))??;
        Ok(subscription)
    }
}

/// The task that assigns subscribers to nodes.
struct TopicAssigner {
    core: Arc<Core>,
    /// Subscribers that are not yet assigned to a node.
    unassigned: Vec<Subscriber>,
    links: BTreeMap<Address, mpsc::Sender<Subscriber>>,
}

impl TopicAssigner {
    async fn run(
        mut self,
        mut subscribers: mpsc::Receiver<Subscriber>,
        returned: mpsc::Sender<Vec<Subscriber>>,
        mut returns: mpsc::Receiver<Vec<Subscriber>>,
    ) {
        loop {
            let next = self.unassigned.iter().map(|subscriber| subscriber.due).min();
            tokio::select! {
                biased;
                back = returns.recv() => {
                    let back = back.unwrap_or_default();
                    self.core.topology.request_refresh();
                    for mut subscriber in back {
                        subscriber.due = Instant::now() + self.core.next_delay(&mut subscriber.backoff);
                        self.unassigned.push(subscriber);
                    }
                }
                subscriber = subscribers.recv() => match subscriber {
                    Some(subscriber) => self.unassigned.push(subscriber),
                    None => return,
                },
                () = wait_until(next) => {}
            }
            self.assign(&returned);
        }
    }

    /// Assigns a node to every subscriber whose retry time has passed.
    fn assign(&mut self, returned: &mpsc::Sender<Vec<Subscriber>>) {
        self.links.retain(|_, link| !link.is_closed());
        self.unassigned.retain(|subscriber| !subscriber.queue.is_reader_closed());
        let now = Instant::now();
        let due: Vec<_> = self.unassigned.extract_if(.., |subscriber| subscriber.due <= now).collect();
        for subscriber in due {
            let rejected = match self.node_for(&subscriber) {
                Some(address) => {
                    let spawn = || spawn_link(address.clone(), Arc::clone(&self.core), returned.clone());
                    let link = self.links.entry(address.clone()).or_insert_with(spawn);
                    link.try_send(subscriber).err().map(mpsc::error::TrySendError::into_inner)
                }
                None => Some(subscriber),
            };
            if let Some(mut subscriber) = rejected {
                subscriber.due = now + self.core.next_delay(&mut subscriber.backoff);
                self.unassigned.push(subscriber);
            }
        }
    }

    /// Picks the node for a topic. A sharded channel uses its slot's owner. For other topics, a node with an
    /// existing connection is preferred.
    fn node_for(&self, subscriber: &Subscriber) -> Option<Address> {
        if let Some(listener) = &subscriber.writes {
            return Some(listener.node.clone());
        }

        let map = self.core.topology.map();
        if let Some(slot) = subscriber.topic.slot() {
            return map.owner(slot).cloned();
        }
        let connected = self.links.keys().find(|address| map.shard_by_primary(address).is_some());
        connected.cloned().or_else(|| self.core.target(&Route::Any))
    }
}
