//! Tracks a document's clients and the updates that each has received.

use std::sync::Arc;

use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant, timeout_at};
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use yrs::Doc;

use super::client::{Receiver, Sender, TargetDocument};
use super::latency::Latencies;
use super::replica::ClientReplica;

/// Timeout for the last characters to arrive.
const ARRIVAL_MAX: Duration = Duration::from_secs(60);

/// All clients of a document. The sending half of each connection is owned by its simulated user.
pub(crate) struct ClientGroup {
    target: TargetDocument,
    replicas: Vec<Arc<Mutex<ClientReplica>>>,
    listening: Vec<JoinHandle<()>>,
    pub(crate) latencies: Latencies,
    /// Total number of characters delivered across all clients.
    delivered: usize,
    /// The document's character count when it was opened.
    characters_before: usize,
    /// Notified when an update arrives.
    arrived: Arc<Notify>,
}

impl ClientGroup {
    /// Opens a document with the given number of clients.
    pub(crate) async fn open(target: &TargetDocument, clients: usize) -> (ClientGroup, Vec<Sender>) {
        let mut audience = ClientGroup {
            target: target.clone(),
            replicas: Vec::new(),
            listening: Vec::new(),
            latencies: Latencies::default(),
            delivered: 0,
            characters_before: 0,
            arrived: Arc::default(),
        };
        let mut senders = Vec::new();
        for _ in 0..clients {
            let (sender, receiver, document) = target.open().await;
            let replica = sender.replica.clone();
            *replica.lock() = ClientReplica::from_updates(document);
            audience.listening.push(tokio::spawn(listen(
                receiver,
                replica.clone(),
                audience.arrived.clone(),
            )));
            audience.replicas.push(replica);
            senders.push(sender);
        }
        audience.characters_before = audience.replicas[0].lock().text().chars().count();
        (audience, senders)
    }

    /// Returns a copy of the document for an author.
    pub(crate) fn doc(&self) -> Doc {
        self.replicas[0].lock().doc()
    }

    /// Counts the characters that have arrived since the last call, and records their latencies.
    pub(crate) fn collect_arrivals(&mut self) {
        for replica in &self.replicas {
            let events = replica.lock().take_arrivals();
            self.delivered += events.len();
            self.latencies.record_arrivals(&events);
        }
    }

    /// Waits until every client has received this many characters.
    pub(crate) async fn wait_for(&mut self, letters: usize) {
        let expected = letters * self.replicas.len();
        let deadline = Instant::now() + ARRIVAL_MAX;
        while self.delivered < expected {
            self.collect_arrivals();
            // An update that arrives between the check and this wait leaves a notification pending.
            if self.delivered < expected && timeout_at(deadline, self.arrived.notified()).await.is_err() {
                panic!("expected {expected} characters, but received only {}", self.delivered);
            }
        }
    }

    /// Stops receiving. A connection closes once its sender is dropped too.
    pub(crate) fn disconnect(&mut self) {
        assert!(!self.listening.iter().any(JoinHandle::is_finished), "a client lost its connection");
        self.listening.drain(..).for_each(|task| task.abort());
    }

    /// Asserts that all clients have the same text and that it has grown by the given number of characters. A
    /// newly connected client must receive the same text.
    pub(crate) async fn assert_converged(mut self, characters: usize) {
        let (_sender, _receiver, document) = self.target.open().await;
        self.disconnect();
        let text = ClientReplica::from_updates(document).text();
        assert_eq!(
            text.chars().count(),
            self.characters_before + characters,
            "a new client should receive the document"
        );
        for replica in &self.replicas {
            assert!(replica.lock().text() == text, "two clients have diverged");
        }
    }
}

async fn listen(mut receiver: Receiver, replica: Arc<Mutex<ClientReplica>>, arrived: Arc<Notify>) {
    while let Some(update) = receiver.next_update().await {
        replica.lock().receive(&update);
        arrived.notify_one();
    }
}
