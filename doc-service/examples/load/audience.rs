//! Everybody who has a document open, and what each of them received.

use std::sync::Arc;

use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant, timeout_at};
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use yrs::Doc;

use super::client::{Receiver, Sender, Target};
use super::latency::Latencies;
use super::replica::Replica;

/// Time for the last letters to arrive.
const ARRIVAL_MAX: Duration = Duration::from_secs(60);

/// All clients of a document. Their sending halves belong to the typists.
pub(crate) struct Audience {
    target: Target,
    replicas: Vec<Arc<Mutex<Replica>>>,
    listening: Vec<JoinHandle<()>>,
    pub(crate) latencies: Latencies,
    /// Number of letters that arrived, at all clients together.
    delivered: usize,
    /// Number of characters that the document had when it was opened.
    characters_before: usize,
    /// Notified when an update arrives.
    arrived: Arc<Notify>,
}

impl Audience {
    /// Opens a document for this many clients.
    pub(crate) async fn open(target: &Target, clients: usize) -> (Audience, Vec<Sender>) {
        let mut audience = Audience {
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
            let replica = Arc::new(Mutex::new(Replica::of(document)));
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

    /// Waits until this many letters have arrived at everybody.
    pub(crate) async fn wait_for(&mut self, letters: usize) {
        let expected = letters * self.replicas.len();
        let deadline = Instant::now() + ARRIVAL_MAX;
        while self.delivered < expected {
            for replica in &self.replicas {
                let news = replica.lock().news();
                self.delivered += news.len();
                self.latencies.arrived(&news);
            }
            // An update that comes between the look and this wait leaves its notification behind.
            if self.delivered < expected && timeout_at(deadline, self.arrived.notified()).await.is_err() {
                panic!("of {expected} letters, only {} arrived", self.delivered);
            }
        }
    }

    /// Panics unless all clients have the same text, which has grown by this many characters. A client that
    /// comes now must get it too.
    pub(crate) async fn check_all_have(self, characters: usize) {
        assert!(!self.listening.iter().any(JoinHandle::is_finished), "a client lost its connection");
        self.listening.iter().for_each(JoinHandle::abort);
        let (_sender, _receiver, document) = self.target.open().await;
        let text = Replica::of(document).text();
        assert_eq!(text.chars().count(), self.characters_before + characters, "the document of a newcomer");
        for replica in &self.replicas {
            assert!(replica.lock().text() == text, "two clients have different documents");
        }
    }
}

async fn listen(mut receiver: Receiver, replica: Arc<Mutex<Replica>>, arrived: Arc<Notify>) {
    while let Some(update) = receiver.update().await {
        replica.lock().receive(&update);
        arrived.notify_one();
    }
}
