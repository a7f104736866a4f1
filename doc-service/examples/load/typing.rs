//! Simulated users who type bursts of characters with occasional corrections. Each user types on a separate
//! line at the end of the text.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures_util::future::{join_all, try_join_all};
use rustidocs_runtime::rng::{Rng, random_u64};
use rustidocs_runtime::time::{Duration, Instant, sleep, sleep_until};
use serde_json::{Value, json};
use shared::protocol::Message;
use shared::protocol::awareness::{self, AwarenessEntry};
use tokio::task::JoinHandle;
use yrs::{Doc, Text, Transact};

use super::client::{Sender, TargetDocument};
use super::client_group::ClientGroup;
use super::latency::{Latencies, SendTimes};
use super::meter::Meter;

/// The p99 latency at which a server counts as overloaded, in milliseconds.
const LATENCY_MS_MAX: f64 = 100.0;

/// Number of documents that are opened or checked concurrently.
const AT_ONCE: usize = 32;

/// One typist's results.
struct TypistResult {
    keystrokes: usize,
    /// The number of characters typed, and how many of them remain after deletions.
    letters: usize,
    left: usize,
}

/// The number of users per document and their typing behavior.
#[derive(Clone, Copy)]
pub(crate) struct Workload {
    pub(crate) clients: usize,
    /// Number of clients that type. The others only read.
    pub(crate) typists: usize,
    pub(crate) time: Duration,
    /// Keystrokes per second per typist.
    pub(crate) per_second: u32,
    /// True if each keystroke is followed by a cursor update.
    pub(crate) cursors: bool,
    /// Delay between opening and the first keystroke, so the server can finish earlier work.
    pub(crate) pause: Duration,
}

/// The open documents and their typists.
#[derive(Default)]
struct Session {
    rooms: Vec<Room>,
    stop: Arc<AtomicBool>,
}

struct Room {
    clients: ClientGroup,
    waiting: Vec<(Sender, Doc)>,
    typing: Vec<JoinHandle<TypistResult>>,
    /// The number of characters that the typists have added.
    left: usize,
}

/// Types in all documents concurrently. Measures keystroke latency, and the server's CPU time from the first
/// keystroke until everything is stored. If the workload has a pause, also measures closing the documents.
pub(crate) async fn run(targets: &[TargetDocument], plan: Workload, meter: &Meter) -> Value {
    let mut session = Session::default();
    session.open(targets, plan).await;
    sleep(plan.pause).await;
    eprintln!("load: typing phase started");
    let (start, before) = (Instant::now(), meter.cpu_ms());
    session.start(plan);
    sleep(plan.time).await;
    let keystrokes = session.finish().await;
    let cpu_ms = meter.cpu_ms_until_stored(before).await;
    let latencies = session.latencies(start);
    let mut with_closing_ms = None;
    if !plan.pause.is_zero() {
        session.rooms.iter_mut().for_each(|room| room.clients.disconnect());
        with_closing_ms = meter.cpu_ms_until_stored(before).await;
    }
    session.assert_converged().await;
    json!({
        "documents": targets.len(),
        "clients": plan.clients,
        "seconds": plan.time.as_secs(),
        "keystrokes": keystrokes,
        "keystrokes_per_second": keystrokes as f64 / plan.time.as_secs_f64(),
        "deliveries": keystrokes * (plan.clients - 1),
        "latency_ms": latencies,
        "cpu_ms": cpu_ms,
        "with_closing_ms": with_closing_ms,
        "cpu_ms_per_keystroke": cpu_ms.map(|ms| ms / keystrokes as f64),
    })
}

/// Adds a fifth more documents at a time until latency is too high in two consecutive periods. Returns the
/// highest number of documents that the server sustained, or 0 if `first` was already too many.
pub(crate) async fn ramp(targets: &[TargetDocument], first: usize, plan: Workload) -> Value {
    let (mut session, mut documents, mut sustained, mut failures) = (Session::default(), first, 0, 0);
    while failures < 2 && documents <= targets.len() {
        session.open(&targets[session.rooms.len()..documents], plan).await;
        session.start(plan);
        let start = Instant::now() + Duration::from_millis(250);
        sleep_until(start + plan.time).await;
        let latencies = session.latencies(start);
        eprintln!("load: {documents} documents: {latencies}");
        // A stalled server has no latencies to report. A tenth of the keystrokes are deletions.
        let expected = 0.8 * documents as f64 * f64::from(plan.per_second) * plan.time.as_secs_f64();
        if latencies["p99"].as_f64() <= Some(LATENCY_MS_MAX)
            && latencies["arrivals"].as_f64() >= Some(expected)
        {
            (sustained, documents, failures) = (documents, documents + documents.div_ceil(5), 0);
        } else {
            failures += 1;
        }
    }
    session.finish().await;
    session.assert_converged().await;
    json!({ "sustained": sustained })
}

impl Session {
    async fn open(&mut self, targets: &[TargetDocument], plan: Workload) {
        for targets in targets.chunks(AT_ONCE) {
            for (clients, senders) in
                join_all(targets.iter().map(|it| ClientGroup::open(it, plan.clients))).await
            {
                let waiting = senders.into_iter().take(plan.typists).map(|it| (it, clients.doc())).collect();
                self.rooms.push(Room { clients, waiting, typing: Vec::new(), left: 0 });
            }
        }
    }

    fn start(&mut self, plan: Workload) {
        for room in &mut self.rooms {
            for (sender, doc) in room.waiting.drain(..) {
                let sent = room.clients.latencies.author_send_times(doc.client_id().get());
                room.typing.push(tokio::spawn(run_typist(sender, doc, sent, self.stop.clone(), plan)));
            }
        }
    }

    /// Stops typing and waits until everything has arrived. Returns the number of keystrokes.
    async fn finish(&mut self) -> usize {
        self.stop.store(true, Ordering::Relaxed);
        let mut keystrokes = 0;
        for room in &mut self.rooms {
            let typed = try_join_all(room.typing.drain(..)).await.expect("a typist task failed");
            room.clients.wait_for(typed.iter().map(|it| it.letters).sum()).await;
            room.left = typed.iter().map(|it| it.left).sum();
            keystrokes += typed.iter().map(|it| it.keystrokes).sum::<usize>();
        }
        keystrokes
    }

    fn latencies(&mut self, since: Instant) -> Value {
        self.rooms.iter_mut().for_each(|room| room.clients.collect_arrivals());
        Latencies::summary(self.rooms.iter_mut().map(|room| &mut room.clients.latencies), since)
    }

    async fn assert_converged(mut self) {
        while !self.rooms.is_empty() {
            let rooms = self.rooms.drain(self.rooms.len().saturating_sub(AT_ONCE)..);
            join_all(rooms.map(|room| room.clients.assert_converged(room.left))).await;
        }
    }
}

async fn run_typist(
    mut sender: Sender,
    doc: Doc,
    sent: SendTimes,
    stop: Arc<AtomicBool>,
    plan: Workload,
) -> TypistResult {
    let mut rng = Rng::from_seed(random_u64());
    let text = doc.get_or_insert_text("content");
    let start = text.len(&doc.transact());
    let pause_us = 1_000_000 / u64::from(plan.per_second.max(1));
    let (mut keystrokes, mut letters, mut left) = (0, 0, 0);
    let mut next = Instant::now() + Duration::from_micros(rng.below(pause_us));
    loop {
        sleep_until(next).await;
        // Deletions do not advance the Yjs clock, so end with an insertion, which arrives after all other
        // edits.
        let is_last = stop.load(Ordering::Relaxed);
        let update = {
            let mut transaction = doc.transact_mut();
            if left > 0 && !is_last && rng.below(10) == 0 {
                left -= 1;
                text.remove_range(&mut transaction, start + left as u32, 1);
            } else {
                let letter = char::from(b'a' + rng.below(26) as u8);
                text.insert(&mut transaction, start + left as u32, letter.encode_utf8(&mut [0; 4]));
                (letters, left) = (letters + 1, left + 1);
                sent.lock().push(Instant::now());
            }
            transaction.encode_update_v1()
        };
        sender.edit(&update).await;
        keystrokes += 1;
        if plan.cursors {
            let client = doc.client_id().get();
            let at =
                format!(r#"{{"tname":"content","item":{{"client":{client},"clock":{letters}}},"assoc":0}}"#);
            let state = format!(r#"{{"user":{{"name":"Ana"}},"cursor":{{"anchor":{at},"head":{at}}}}}"#);
            let entry = AwarenessEntry { client, clock: keystrokes as u64, state: &state };
            sender.send(&Message::Awareness(&awareness::encode(&[entry]))).await;
        }
        if is_last {
            return TypistResult { keystrokes, letters, left };
        }
        next += Duration::from_micros(pause_us / 2 + rng.below(pause_us));
    }
}
