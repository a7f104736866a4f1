//! Simulated users who type bursts of characters with occasional corrections. Each user types on a separate
//! line at the end of the text.

use futures_util::future::{join_all, try_join_all};
use rustidocs_runtime::rng::{Rng, random_u64};
use rustidocs_runtime::time::{Duration, Instant, sleep, sleep_until};
use serde_json::{Value, json};
use yrs::{Doc, Text, Transact};

use super::client::{Sender, TargetDocument};
use super::client_group::ClientGroup;
use super::latency::SendTimes;
use super::meter::Meter;

/// One typist's results.
struct TypistResult {
    keystrokes: usize,
    /// The number of characters typed, and how many of them remain after deletions.
    letters: usize,
    left: usize,
    /// The connection. It must stay open until everything has arrived.
    _sender: Sender,
}

/// The number of users per document and their typing behavior.
pub(crate) struct Workload {
    pub(crate) clients: usize,
    /// Number of clients that type. The others only read.
    pub(crate) typists: usize,
    pub(crate) time: Duration,
    /// Keystrokes per second per typist.
    pub(crate) per_second: u32,
    /// Delay between opening and the first keystroke, so the server can finish earlier work.
    pub(crate) pause: Duration,
}

/// Types in all documents concurrently. Measures the server's CPU time from the first keystroke until
/// everything is stored, and keystroke latency in the first document. All clients of a document must end up
/// with the same text.
pub(crate) async fn run(targets: &[TargetDocument], plan: &Workload, meter: &Meter) -> Value {
    let mut rooms = Vec::new();
    for target in targets {
        let (audience, mut senders) = ClientGroup::open(target, plan.clients).await;
        senders.truncate(plan.typists);
        let authors: Vec<_> = senders.into_iter().map(|sender| (sender, audience.doc())).collect();
        rooms.push((audience, authors));
    }
    sleep(plan.pause).await;
    eprintln!("load: typing phase started");
    let (end, before) = (Instant::now() + plan.time, meter.cpu_ms());
    let per_second = plan.per_second;
    let rooms = rooms.into_iter().map(|(mut audience, authors)| async move {
        let typists = authors.into_iter().map(|(sender, doc)| {
            let sent = audience.latencies.author_send_times(doc.client_id().get());
            tokio::spawn(run_typist(sender, doc, sent, end, per_second))
        });
        let typed = try_join_all(typists).await.expect("a typist task failed");
        (audience, typed)
    });
    let mut rooms = join_all(rooms).await;
    for (audience, typed) in &mut rooms {
        audience.wait_for(typed.iter().map(|typed| typed.letters).sum()).await;
    }
    let cpu_ms = meter.cpu_ms_until_stored(before).await;
    let latencies = rooms[0].0.latencies.summary();
    let keystrokes: usize = rooms.iter().flat_map(|(_, typed)| typed).map(|typed| typed.keystrokes).sum();
    for (audience, typed) in rooms {
        audience.assert_converged(typed.iter().map(|typed| typed.left).sum()).await;
    }
    json!({
        "documents": targets.len(),
        "clients": plan.clients,
        "seconds": plan.time.as_secs(),
        "keystrokes": keystrokes,
        "keystrokes_per_second": keystrokes as f64 / plan.time.as_secs_f64(),
        "deliveries": keystrokes * plan.clients,
        "latency_ms": latencies,
        "cpu_ms": cpu_ms,
        "cpu_ms_per_keystroke": cpu_ms.map(|ms| ms / keystrokes as f64),
    })
}

async fn run_typist(
    mut sender: Sender,
    doc: Doc,
    sent: SendTimes,
    end: Instant,
    per_second: u32,
) -> TypistResult {
    let mut rng = Rng::from_seed(random_u64());
    let text = doc.get_or_insert_text("content");
    let start = text.len(&doc.transact());
    let pause_us = 1_000_000 / u64::from(per_second.max(1));
    let (mut keystrokes, mut letters, mut left) = (0, 0, 0);
    let mut next = Instant::now() + Duration::from_micros(rng.below(pause_us));
    loop {
        sleep_until(next).await;
        // Deletions do not advance the Yjs clock, so end with an insertion, which arrives after all other
        // edits.
        let is_last = next >= end;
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
        if is_last {
            return TypistResult { keystrokes, letters, left, _sender: sender };
        }
        next += Duration::from_micros(pause_us / 2 + rng.below(pause_us));
    }
}
