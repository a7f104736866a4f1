//! Kills and restarts every process while users are typing, and checks that no edit reported as *saved* is
//! lost.
//!
//! The oracle runs on the client side. Simulated users type unique words and record the ones that the service
//! reports as saved. They stop when the processes are killed, so a lost edit cannot be resent before the
//! document is checked.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::{self, JoinHandle};

use rustidocs_document::TextDocument;
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{Cluster, Service, cases, test_seed, wait};
use rustidocs_runtime::time::{Duration, Instant, now_ms};
use shared::protocol::{Message, StateVector};

use crate::support::blocking::{Disconnected, Socket};

/// Number of rounds in normal and deep test runs. Each round kills every process.
const ROUNDS: (usize, usize) = (4, 20);
/// Number of simulated users typing in the document.
const TYPISTS: u64 = 3;
/// Number of words that must be saved before the processes are killed, so that the kill happens during
/// typing.
const SAVED_MIN: usize = 60;
/// How long a simulated user waits for incoming messages before typing the next word.
const BETWEEN_WORDS: Duration = Duration::from_millis(3);
/// Maximum number of words that a simulated user types, after which it only reads. This bounds the size of a
/// round regardless of machine speed.
const WORDS_MAX: usize = 3_000;
const DOCUMENT: &str = "minutes";

#[test]
fn saved_edits_are_not_lost_when_all_processes_are_killed() {
    let seed = test_seed();
    println!("seed {seed}");
    let mut rng = Rng::from_seed(seed);
    let mut cluster = Cluster::start_rustidocs(3, 0);
    let mut service = Service::start_on(&cluster.url(), cluster.dir().path(), &[]);
    let mut must_be_there: Vec<String> = Vec::new();
    let rounds = cases(ROUNDS.0, ROUNDS.1);
    for round in 0..rounds {
        let saved = Arc::new(AtomicUsize::new(0));
        let typists: Vec<TypistThread> = (0..TYPISTS)
            .map(|typist| {
                TypistThread::start(
                    service.address(),
                    format!("{round}.{typist}"),
                    rng.next_u64(),
                    saved.clone(),
                )
            })
            .collect();
        let goal = SAVED_MIN + rng.below(SAVED_MIN as u64) as usize;
        wait::until("enough edits are reported as saved", || saved.load(Ordering::Relaxed) >= goal);

        let mut victims = [0, 1, 2, 3];
        for last in (1..victims.len()).rev() {
            victims.swap(last, rng.below(last as u64 + 1) as usize);
        }
        for victim in victims {
            if victim == 3 { service.kill() } else { cluster.node_mut(victim).kill() }
        }
        for typing in typists {
            must_be_there.extend(typing.stop());
        }

        for node in 0..3 {
            cluster.node_mut(node).start();
        }
        cluster.wait_until_healthy();
        service.start();
        let text = wait::until_some("the document is read", || {
            let answer = service.get(&format!("/documents/{DOCUMENT}/content?as=text"))?;
            answer.starts_with("HTTP/1.1 200").then_some(answer)
        });
        let lost: Vec<&String> = must_be_there.iter().filter(|word| !text.contains(word.as_str())).collect();
        assert!(
            lost.is_empty(),
            "round {round}, seed {seed}: {} of {} saved words were lost: {lost:?}",
            lost.len(),
            must_be_there.len()
        );
    }
    println!("{} saved words survived {rounds} rounds", must_be_there.len());
}

/// A simulated user that types on its own thread.
struct TypistThread {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<Vec<String>>,
}

impl TypistThread {
    fn start(server: String, name: String, seed: u64, saved: Arc<AtomicUsize>) -> TypistThread {
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = stop.clone();
        let thread = thread::spawn(move || Typist::new(&server, name, seed).run(&stopped, &saved));
        TypistThread { stop, thread }
    }

    /// Stops the simulated user and returns the words that were reported as saved.
    fn stop(self) -> Vec<String> {
        self.stop.store(true, Ordering::Relaxed);
        self.thread.join().expect("a typist thread panicked")
    }
}

struct Typist {
    name: String,
    rng: Rng,
    socket: Socket,
    document: TextDocument,
    /// The typed words, in the order they were sent. Each edit contains one word.
    typed: Vec<String>,
    /// Number of saved words.
    saved: usize,
}

impl Typist {
    fn new(server: &str, name: String, seed: u64) -> Typist {
        // On a busy machine, the handshake may exceed the socket timeout.
        let socket =
            wait::until_some("the service listens", || Socket::open(server, DOCUMENT, BETWEEN_WORDS).ok());
        let mut rng = Rng::from_seed(seed);
        let client = rng.next_u64() >> 32;
        let document = TextDocument::new(client).expect("failed to create the document");
        Typist { name, rng, socket, document, typed: Vec::new(), saved: 0 }
    }

    /// Keeps typing until a stop is requested or the service goes down. Returns the saved words.
    fn run(mut self, stop: &AtomicBool, reported: &AtomicUsize) -> Vec<String> {
        let (mut alive, mut counted) = (true, 0);
        let deadline = Instant::now() + wait::TIMEOUT;
        while alive && !stop.load(Ordering::Relaxed) && Instant::now() < deadline {
            alive = self.drain_messages() && self.type_word();
            reported.fetch_add(self.saved - counted, Ordering::Relaxed);
            counted = self.saved;
        }
        // Messages sent before the service was killed may still acknowledge more words as saved.
        while alive && self.drain_messages() {}
        self.typed.truncate(self.saved);
        self.typed
    }

    /// Inserts a word at a word boundary. Returns false if the service is down.
    fn type_word(&mut self) -> bool {
        if self.typed.len() >= WORDS_MAX {
            return true;
        }
        let word = format!("<{}.{}>", self.name, self.typed.len());
        // Insert at a word boundary, because a split word could not be found later.
        let text = self.document.visible().to_string();
        let ends: Vec<usize> = std::iter::once(0)
            .chain(text.chars().enumerate().filter(|(_, letter)| *letter == '>').map(|(at, _)| at + 1))
            .collect();
        let at = ends[self.rng.below(ends.len() as u64) as usize];
        let update = self
            .document
            .splice(at, 0, &word, now_ms())
            .expect("the document should be intact")
            .expect("the edit should produce an update");
        self.typed.push(word);
        self.socket.send(&Message::Update(&update)).is_ok()
    }

    /// Reads messages until no more arrive. Returns false if the service is down.
    fn drain_messages(&mut self) -> bool {
        loop {
            let frame = match self.socket.read() {
                Ok(Some(frame)) => frame,
                Ok(None) => return true,
                Err(Disconnected) => return false,
            };
            match Message::decode(&frame).expect("the service sent an invalid message") {
                Message::SyncStep2(update) | Message::Update(update) => {
                    let (_, applied) = self.document.apply(&[update]);
                    assert!(applied.iter().all(Result::is_ok), "the service sent a bad update: {applied:?}");
                }
                Message::SyncStep1(known) => {
                    let known = StateVector::decode(known).expect("the state vector should be valid");
                    let update =
                        self.document.document().encode_since(&known).expect("the document should be intact");
                    if self.socket.send(&Message::SyncStep2(&update)).is_err() {
                        return false;
                    }
                }
                Message::Saved { edits, .. } => self.saved = edits as usize,
                _ => {}
            }
        }
    }
}
