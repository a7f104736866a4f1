//! Many open documents in which nobody types.

use rustidocs_runtime::time::{Duration, sleep};
use serde_json::{Value, json};
use yrs::{Doc, Text, Transact};

use super::audience::Audience;
use super::client::Target;
use super::meter::{Meter, STORED_AFTER};

/// Opens each document with one client, which pastes `letters` letters. When all is stored, measures the
/// growth of the server's memory. Then measures its processor time for `time`.
pub(crate) async fn run(targets: &[Target], letters: usize, time: Duration, meter: &Meter) -> Value {
    let page: String =
        "A line of a page that somebody has left open.\n".chars().cycle().take(letters).collect();
    let empty_kib = meter.resident_kib();
    let mut open = Vec::new();
    for target in targets {
        let (mut audience, mut senders) = Audience::open(target, 1).await;
        senders[0].edit(&pasted(&page)).await;
        audience.wait_for(letters).await;
        open.push((audience, senders));
    }
    sleep(STORED_AFTER).await;
    let grown_kib = meter.resident_kib().zip(empty_kib).map(|(full, empty)| full - empty);
    eprintln!("load: the idle time begins");
    let before = meter.cpu_ms();
    sleep(time).await;
    let cpu_ms = meter.cpu_ms().zip(before).map(|(after, before)| after - before);
    for (audience, _senders) in open {
        audience.check_all_have(letters).await;
    }
    json!({
        "documents": targets.len(),
        "seconds": time.as_secs(),
        "kib_per_document": grown_kib.map(|kib| kib / targets.len() as f64),
        "cpu_ms": cpu_ms,
        "percent_of_core": cpu_ms.map(|ms| ms / 10.0 / time.as_secs_f64()),
    })
}

fn pasted(page: &str) -> Vec<u8> {
    let doc = Doc::new();
    let text = doc.get_or_insert_text("content");
    let mut transaction = doc.transact_mut();
    text.push(&mut transaction, page);
    transaction.encode_update_v1()
}
