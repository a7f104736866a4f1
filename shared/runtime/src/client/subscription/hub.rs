//! Chooses the node for each subscription.
//!
//! Each subscriber belongs to the connection to one node. If the connection breaks or the slot moves, the
//! subscriber returns to the hub. The hub assigns it to the node that owns the slot by then.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::{mpsc, oneshot};

use super::Subscription;
use super::link::{SubscriberLink, link};
use super::queue::Queue;
use super::topic::{Kind, Topic};
use crate::client::address::Address;
use crate::client::backoff::Backoff;
use crate::client::core::Core;
use crate::client::error::ClientError;
use crate::task;
use crate::time::{Instant, sleep_until, timeout_at};
use shared::resp::ServerError;

/// Longest queue of subscribers for the hub. Further senders wait.
const WAITING_MAX: usize = 256;

/// The handle of the task that assigns subscribers to nodes.
#[derive(Debug, Clone)]
pub(crate) struct Hub {
    core: Arc<Core>,
    subscribers: mpsc::Sender<Subscriber>,
}

/// One subscription: its topic, the queue of its reader, and its state in the hub.
#[derive(Debug)]
pub(super) struct Subscriber {
    pub(super) topic: Topic,
    pub(super) queue: Arc<Queue>,
    /// The caller that waits for the first confirmation.
    pub(super) ready: Option<oneshot::Sender<Result<(), ServerError>>>,
    /// True if the reader got `Lost`, but not yet `Resumed`.
    pub(super) lost: bool,
    backoff: Backoff,
    /// The subscriber is not assigned before this time.
    due: Instant,
}

impl Subscriber {
    /// The server has confirmed the subscription, so messages arrive from now on.
    pub(super) fn confirm(&mut self) {
        self.backoff.reset();
        if let Some(ready) = self.ready.take() {
            let _ = ready.send(Ok(()));
        }
        if std::mem::take(&mut self.lost) {
            self.queue.resumed();
        }
    }

    /// Messages may be missing until the server confirms the subscription again.
    pub(super) fn lose(&mut self) {
        // Nobody expects messages before the first confirmation.
        if self.ready.is_none() && !std::mem::replace(&mut self.lost, true) {
            self.queue.lost();
        }
    }

    /// The server refuses the subscription, so it ends.
    pub(super) fn refuse(mut self, error: ServerError) {
        if let Some(ready) = self.ready.take() {
            let _ = ready.send(Err(error));
        }
        self.queue.end();
    }
}

impl Hub {
    pub(crate) fn start(core: Arc<Core>) -> Hub {
        let (subscribers, received) = mpsc::channel(WAITING_MAX);
        // The task keeps no sender of its own, so it ends when every handle is dropped.
        let assigner = Assigner { core: Arc::clone(&core), unassigned: Vec::new(), links: BTreeMap::new() };
        let (returned, returns) = mpsc::channel(WAITING_MAX);
        task::spawn(assigner.run(received, returned, returns));
        Hub { core, subscribers }
    }

    pub(crate) async fn subscribe(&self, kind: Kind, name: &[u8]) -> Result<Subscription, ClientError> {
        let deadline = Instant::now() + self.core.config.call_deadline;
        let queue = Arc::new(Queue::default());
        let subscription = Subscription { queue: Arc::clone(&queue), _hub: self.clone() };
        let (ready, confirmed) = oneshot::channel();
        let subscriber = Subscriber {
            topic: Topic { kind, name: Bytes::copy_from_slice(name) },
            queue,
            ready: Some(ready),
            lost: false,
            backoff: Backoff::new(self.core.config.backoff_min, self.core.config.backoff_max),
            due: Instant::now(),
        };
        let late = || ClientError::Deadline("the subscription was not confirmed".to_owned());
        timeout_at(deadline, self.subscribers.send(subscriber))
            .await
            .map_err(|_| late())?
            .map_err(|_| late())?;
        match timeout_at(deadline, confirmed).await {
            Ok(Ok(Ok(()))) => Ok(subscription),
            Ok(Ok(Err(error))) => Err(error.into()),
            Ok(Err(_)) | Err(_) => Err(late()),
        }
    }
}

/// The task that assigns subscribers to nodes.
struct Assigner {
    core: Arc<Core>,
    /// Subscribers without a node.
    unassigned: Vec<Subscriber>,
    links: BTreeMap<Address, SubscriberLink>,
}

impl Assigner {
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
                        subscriber.due = Instant::now() + self.core.next_wait(&mut subscriber.backoff);
                        self.unassigned.push(subscriber);
                    }
                }
                subscriber = subscribers.recv() => match subscriber {
                    Some(subscriber) => self.unassigned.push(subscriber),
                    None => return,
                },
                () = until(next) => {}
            }
            self.assign(&returned);
        }
    }

    /// Assigns every subscriber that is due.
    fn assign(&mut self, returned: &mpsc::Sender<Vec<Subscriber>>) {
        self.links.retain(|_, link| !link.is_closed());
        self.unassigned.retain(|subscriber| !subscriber.queue.is_left());
        let now = Instant::now();
        let (due, later) = std::mem::take(&mut self.unassigned)
            .into_iter()
            .partition(|subscriber: &Subscriber| subscriber.due <= now);
        self.unassigned = later;
        for subscriber in due {
            let rejected = match self.node_of(&subscriber.topic) {
                Some(address) => {
                    let core = &self.core;
                    let link = self
                        .links
                        .entry(address.clone())
                        .or_insert_with(|| link(address, Arc::clone(core), returned.clone()));
                    link.try_add(subscriber)
                }
                None => Some(subscriber),
            };
            if let Some(mut subscriber) = rejected {
                subscriber.due = now + self.core.next_wait(&mut subscriber.backoff);
                self.unassigned.push(subscriber);
            }
        }
    }

    /// The node for a topic. For a sharded channel this is the owner of its slot. For others, a node that the
    /// hub is connected to is best.
    fn node_of(&self, topic: &Topic) -> Option<Address> {
        let map = self.core.topology.map();
        if let Some(slot) = topic.slot() {
            return map.owner(slot).cloned();
        }
        let connected = self.links.keys().find(|address| map.shard_at(address).is_some());
        connected.cloned().or_else(|| {
            let any = self.core.random_below(map.shards().len());
            map.shards().get(any).map(|shard| shard.primary.clone())
        })
    }
}

async fn until(moment: Option<Instant>) {
    match moment {
        Some(moment) => sleep_until(moment).await,
        None => std::future::pending().await,
    }
}
