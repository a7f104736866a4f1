//! Measures how long it takes for edits to be *saved* again after the document's primary is killed. Timing
//! starts when the slot accepts its first write and stops when all edits made up to that point are saved.
//! Prints JSON. Run by `cargo xtask bench failover`.

// The benchmark exits on any fatal error.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

#[path = "../tests/service/support/blocking.rs"]
mod blocking;

use std::collections::VecDeque;
use std::sync::mpsc;
use std::thread;

use rustidocs_document::TextDocument;
use rustidocs_runtime::testing::service::Service;
use rustidocs_runtime::testing::wire::BlockingConnection;
use rustidocs_runtime::testing::{Cluster, wait};
use rustidocs_runtime::time::{Duration, Instant, now_ms};
use shared::names::DocumentId;
use shared::protocol::Message;

use self::blocking::{Disconnected, Socket};

/// Number of times a primary is killed.
const KILLS: u64 = 10;
/// Keystroke interval of a fast typist.
const BETWEEN_LETTERS: Duration = Duration::from_millis(50);
/// How long the client polls for messages before checking whether the next keystroke is due.
const LISTEN: Duration = Duration::from_millis(1);
const CLIENT: u64 = 7;

fn main() {
    let mut saved_ms: Vec<f64> = (0..KILLS).map(kill).collect();
    saved_ms.sort_by(f64::total_cmp);
    println!(
        "{{\"failover_save_latency_ms\":{:.0},\"failover_save_latency_max_ms\":{:.0}}}",
        saved_ms[saved_ms.len() / 2],
        saved_ms.last().unwrap()
    );
}

/// Kills one primary. Returns the measured time in milliseconds.
fn kill(number: u64) -> f64 {
    let mut cluster = Cluster::start_rustidocs(3, 1);
    for primary in 0..3 {
        let mut wire = cluster.node(primary).connect();
        wait::until("the replica is in sync", || {
            let info = wire.call(&["INFO", "replication"]);
            info.as_str().is_some_and(|info| info.contains("in_sync_copies:2"))
        });
    }
    let document: DocumentId = (0..)
        .map(|number| format!("notes{number}").parse::<DocumentId>().unwrap())
        .find(|document| cluster.owner_of(&document.log_key()) == 0)
        .unwrap();
    let service = Service::start_on(&cluster.url(), cluster.dir().path(), &[]);
    let mut socket =
        Socket::open(&service.address(), &document.to_string(), LISTEN).unwrap_or_else(panic_disconnected);
    let mut text = TextDocument::new(CLIENT).unwrap();
    let (mut unsaved, mut length, began) = (VecDeque::<(u32, Instant)>::new(), 0, Instant::now());
    // Vary the kill time, because failure detectors run at fixed intervals.
    let kill_at = began + Duration::from_millis(2_000 + 70 * number);
    let (mut due, mut killed, mut writes_again) = (began, false, None::<Instant>);
    let (report, reported) = mpsc::channel();
    loop {
        while due <= Instant::now() {
            let update = text.splice(length as usize, 0, "x", now_ms()).unwrap().unwrap();
            socket.send(&Message::Update(&update)).unwrap_or_else(panic_disconnected);
            length += 1;
            unsaved.push_back((length, due));
            due += BETWEEN_LETTERS;
        }
        if !killed && Instant::now() >= kill_at {
            killed = true;
            cluster.node_mut(0).kill();
            let (port, key, report) = (cluster.node(3).port(), document.log_key(), report.clone());
            thread::spawn(move || {
                let key = format!("{{{}}}written", tag(&key));
                let mut wire = BlockingConnection::connect(port);
                while !wire.call(&["SET", &key, "again"]).is_ok() {
                    thread::sleep(LISTEN);
                }
                report.send(Instant::now()).unwrap();
            });
        }
        writes_again = writes_again.or_else(|| reported.try_recv().ok());
        if let Some(frame) = socket.read().unwrap_or_else(panic_disconnected)
            && let Message::Saved { vector, .. } = Message::decode(&frame).unwrap()
        {
            while unsaved.front().is_some_and(|(clock, _)| vector.clock(CLIENT) >= *clock) {
                unsaved.pop_front();
            }
        }
        if let Some(again) = writes_again
            && unsaved.front().is_none_or(|(_, typed)| *typed > again)
        {
            return again.elapsed().as_secs_f64() * 1_000.0;
        }
    }
}

/// Returns the hash tag of a key.
fn tag(key: &str) -> &str {
    key.split_once('{').and_then(|(_, rest)| rest.split_once('}')).map_or(key, |(tag, _)| tag)
}

fn panic_disconnected<T>(_: Disconnected) -> T {
    panic!("lost the connection to the service")
}
