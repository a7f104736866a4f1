//! Measures the cost of keeping many idle documents open.

use rustidocs_runtime::rng::random_u64;
use rustidocs_runtime::time::{Duration, sleep};
use serde_json::{Value, json};
use shared::protocol::Message;
use shared::protocol::awareness::{self, AwarenessEntry, RENEW_MS};
use tokio::task::JoinSet;
use yrs::{Doc, Text, Transact};

use super::client::{Sender, TargetDocument};
use super::client_group::ClientGroup;
use super::meter::{Meter, STORED_AFTER};
use super::typing::Workload;

const RENEW_EVERY: Duration = Duration::from_millis(RENEW_MS);

/// Opens each document with the planned clients, the first of which pastes `letters` characters. Once
/// everything is stored, measures the server's memory growth, then its CPU time. With cursors, the clients
/// renew their awareness states as Yjs does.
pub(crate) async fn run(targets: &[TargetDocument], letters: usize, plan: Workload, meter: &Meter) -> Value {
    let time = plan.time;
    let page: String =
        "A line of a page that somebody has left open.\n".chars().cycle().take(letters).collect();
    let empty_kib = meter.resident_kib();
    let mut open = Vec::new();
    let mut clients = JoinSet::new();
    for target in targets {
        let (mut audience, mut senders) = ClientGroup::open(target, plan.clients).await;
        senders[0].edit(&paste_update(&page)).await;
        audience.wait_for(letters).await;
        open.push(audience);
        for sender in senders {
            clients.spawn(stay(sender, plan.cursors));
        }
    }
    sleep(if plan.cursors { RENEW_EVERY } else { STORED_AFTER }).await;
    let grown_kib = meter.resident_kib().zip(empty_kib).map(|(full, empty)| full - empty);
    eprintln!("load: idle phase started");
    let before = meter.cpu_ms();
    sleep(time).await;
    let cpu_ms = meter.cpu_ms().zip(before).map(|(after, before)| after - before);
    for audience in open {
        audience.assert_converged(letters).await;
    }
    json!({
        "documents": targets.len(),
        "seconds": time.as_secs(),
        "kib_per_document": grown_kib.map(|kib| kib / targets.len() as f64),
        "cpu_ms": cpu_ms,
        "percent_of_core": cpu_ms.map(|ms| ms / 10.0 / time.as_secs_f64()),
    })
}

/// Keeps a connection open. Like real users, the clients do not renew their states in step.
async fn stay(mut sender: Sender, renews: bool) {
    if !renews {
        return std::future::pending().await;
    }
    let client = random_u64() >> 32;
    sleep(Duration::from_millis(random_u64() % RENEW_MS)).await;
    for clock in 1..=u64::MAX {
        let entry = AwarenessEntry { client, clock, state: r#"{"user":{"name":"Ana"}}"# };
        sender.send(&Message::Awareness(&awareness::encode(&[entry]))).await;
        sleep(RENEW_EVERY).await;
    }
}

/// Returns the update that pastes a text into an empty document.
pub(crate) fn paste_update(page: &str) -> Vec<u8> {
    let doc = Doc::new();
    let text = doc.get_or_insert_text("content");
    let mut transaction = doc.transact_mut();
    text.push(&mut transaction, page);
    transaction.encode_update_v1()
}
