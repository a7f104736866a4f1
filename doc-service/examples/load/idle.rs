//! Measures the cost of keeping many idle documents open.

use rustidocs_runtime::time::{Duration, sleep};
use serde_json::{Value, json};
use yrs::{Doc, Text, Transact};

use super::client::TargetDocument;
use super::client_group::ClientGroup;
use super::meter::{Meter, STORED_AFTER};

/// Opens each document with one client, which pastes `letters` characters. Once everything is stored,
/// measures the server's memory growth, then its CPU time over `time`.
pub(crate) async fn run(targets: &[TargetDocument], letters: usize, time: Duration, meter: &Meter) -> Value {
    let page: String =
        "A line of a page that somebody has left open.\n".chars().cycle().take(letters).collect();
    let empty_kib = meter.resident_kib();
    let mut open = Vec::new();
    for target in targets {
        let (mut audience, mut senders) = ClientGroup::open(target, 1).await;
        senders[0].edit(&paste_update(&page)).await;
        audience.wait_for(letters).await;
        open.push((audience, senders));
    }
    sleep(STORED_AFTER).await;
    let grown_kib = meter.resident_kib().zip(empty_kib).map(|(full, empty)| full - empty);
    eprintln!("load: idle phase started");
    let before = meter.cpu_ms();
    sleep(time).await;
    let cpu_ms = meter.cpu_ms().zip(before).map(|(after, before)| after - before);
    for (audience, _senders) in open {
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

fn paste_update(page: &str) -> Vec<u8> {
    let doc = Doc::new();
    let text = doc.get_or_insert_text("content");
    let mut transaction = doc.transact_mut();
    text.push(&mut transaction, page);
    transaction.encode_update_v1()
}
