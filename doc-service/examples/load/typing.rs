//! Typists: bursts of letters and a few corrections, each typist in a separate line at the end of the text.

use futures_util::future::{join_all, try_join_all};
use rustidocs_runtime::rng::{Rng, random_u64};
use rustidocs_runtime::time::{Duration, Instant, sleep, sleep_until};
use serde_json::{Value, json};
use yrs::{Doc, Text, Transact};

use super::audience::Audience;
use super::client::{Sender, Target};
use super::latency::Sent;
use super::meter::Meter;

/// Work of one typist.
struct Typed {
    keystrokes: usize,
    /// Number of keystrokes that were letters, and number of letters that were not deleted again.
    letters: usize,
    left: usize,
    /// The connection. It must stay open until everything has arrived.
    _sender: Sender,
}

/// The people in each document, and their work.
pub(crate) struct Plan {
    pub(crate) clients: usize,
    /// Number of clients that type. The others only read.
    pub(crate) typists: usize,
    pub(crate) time: Duration,
    /// Keystrokes of each typist in a second.
    pub(crate) per_second: u32,
    /// Time between the opening and the first keystroke, in which the server ends its earlier work.
    pub(crate) pause: Duration,
}

/// Lets people type in all documents at once. Measures the server's processor time from the first keystroke
/// until all is stored, and the latency of the letters of the first document. Afterwards all clients of a
/// document must have the same text.
pub(crate) async fn run(targets: &[Target], plan: &Plan, meter: &Meter) -> Value {
    let mut rooms = Vec::new();
    for target in targets {
        let (audience, mut senders) = Audience::open(target, plan.clients).await;
        senders.truncate(plan.typists);
        let authors: Vec<_> = senders.into_iter().map(|sender| (sender, audience.doc())).collect();
        rooms.push((audience, authors));
    }
    sleep(plan.pause).await;
    eprintln!("load: the typing begins");
    let (end, before) = (Instant::now() + plan.time, meter.cpu_ms());
    let per_second = plan.per_second;
    let rooms = rooms.into_iter().map(|(mut audience, authors)| async move {
        let typists = authors.into_iter().map(|(sender, doc)| {
            let sent = audience.latencies.author(doc.client_id().get());
            tokio::spawn(typist(sender, doc, sent, end, per_second))
        });
        let typed = try_join_all(typists).await.expect("a typist");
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
        audience.check_all_have(typed.iter().map(|typed| typed.left).sum()).await;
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

async fn typist(mut sender: Sender, doc: Doc, sent: Sent, end: Instant, per_second: u32) -> Typed {
    let mut rng = Rng::from_seed(random_u64());
    let text = doc.get_or_insert_text("content");
    let start = text.len(&doc.transact());
    let pause_us = 1_000_000 / u64::from(per_second.max(1));
    let (mut keystrokes, mut letters, mut left) = (0, 0, 0);
    let mut next = Instant::now() + Duration::from_micros(rng.below(pause_us));
    loop {
        sleep_until(next).await;
        // A deletion has no clock. So the last keystroke is a letter, which arrives after all others.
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
            return Typed { keystrokes, letters, left, _sender: sender };
        }
        next += Duration::from_micros(pause_us / 2 + rng.below(pause_us));
    }
}
