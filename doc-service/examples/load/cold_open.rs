//! Benchmarks opening a large document that is stored but no longer loaded on the server.

use rustidocs_runtime::time::{Duration, Instant, sleep};
use serde_json::{Value, json};
use yrs::{Text, Transact};

use super::client::TargetDocument;
use super::replica::ClientReplica;

/// Uploads a document and waits until the server has it. Returns its text.
pub(crate) async fn upload(target: &TargetDocument, typed: &[u8]) -> String {
    let text = ClientReplica::from_updates([typed]).text();
    let (mut sender, _receiver, _) = target.open().await;
    sender.edit(typed).await;
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        let (_, _, document) = target.open().await;
        if ClientReplica::from_updates(document).text() == text {
            return text;
        }
        assert!(Instant::now() < deadline, "the server did not receive the text");
    }
}

/// Uploads a document and opens it repeatedly, as specified by `times`. Before each run, the document is left
/// idle with no clients. Measures the time from connecting until the client has received the full text.
/// `tail` characters are typed in a session of their own before the first run.
pub(crate) async fn run(
    target: &TargetDocument,
    typed: &[u8],
    times: usize,
    pause: Duration,
    tail: usize,
) -> Value {
    let mut text = upload(target, typed).await;
    if tail > 0 {
        sleep(pause).await;
        let (mut sender, _receiver, document) = target.open().await;
        let doc = ClientReplica::from_updates(document).doc();
        let content = doc.get_or_insert_text("content");
        for _ in 0..tail {
            let update = {
                let mut transaction = doc.transact_mut();
                content.insert(&mut transaction, 0, "x");
                transaction.encode_update_v1()
            };
            sender.edit(&update).await;
            text.insert(0, 'x');
        }
        sleep(pause).await;
    }
    let (mut took_ms, mut bytes) = (Vec::new(), 0);
    for _ in 0..times {
        sleep(pause).await;
        let started_at = Instant::now();
        let (_sender, _receiver, document) = target.open().await;
        took_ms.push(started_at.elapsed().as_secs_f64() * 1e3);
        bytes = document.iter().map(bytes::Bytes::len).sum();
        assert!(ClientReplica::from_updates(document).text() == text, "the reloaded document does not match");
    }
    took_ms.sort_by(f64::total_cmp);
    json!({
        "bytes": bytes,
        "median_ms": took_ms[times / 2],
        "max_ms": took_ms[times - 1],
    })
}
