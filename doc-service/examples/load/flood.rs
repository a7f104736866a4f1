//! Measures single-document throughput in edits per second. Edits are published over RESP (to the log and the
//! channel), and timing stops when a WebSocket client has received all of them.

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use rustidocs_document::update::validate;
use rustidocs_runtime::client::Client;
use rustidocs_runtime::client::document::DocumentClient;
use rustidocs_runtime::rng::{Rng, random_u64};
use rustidocs_runtime::time::Instant;
use serde_json::{Value, json};
use yrs::{Doc, Text, Transact};

use super::client::TargetDocument;

/// Publishes `count` edits from a single user, with up to `in_flight` outstanding at a time, and waits until
/// the service has relayed all of them.
pub(crate) async fn run(target: &TargetDocument, cluster: &str, count: usize, in_flight: usize) -> Value {
    let edits = generate_updates(count);
    let (_sender, mut receiver, _) = target.open().await;
    let client = Client::connect_url(cluster).await.expect("failed to connect to the cluster");
    let document_client =
        DocumentClient::new(&client, &target.document.parse().expect("invalid document ID"));
    let started_at = Instant::now();
    let received = tokio::spawn(async move {
        // Each edit is one character, so the clock counts edits even if the service relays a burst as one
        // update.
        let mut letters = 0;
        while letters < count as u32 {
            let update = receiver.next_update().await.expect("the service should keep running");
            let facts = validate(&update).expect("the update should be valid");
            letters = facts.clocks.iter().map(|range| range.end).fold(letters, u32::max);
        }
        Instant::now()
    });
    let mut publishing = FuturesUnordered::new();
    for edit in edits {
        publishing.push(document_client.publish(edit));
        if publishing.len() >= in_flight {
            publishing.next().await.transpose().expect("the cluster should accept edits");
        }
    }
    while let Some(published) = publishing.next().await {
        published.expect("the cluster should accept edits");
    }
    let published_in = started_at.elapsed().as_secs_f64();
    let received_in = (received.await.expect("the reader task panicked") - started_at).as_secs_f64();
    json!({
        "edits": count,
        "published_seconds": published_in,
        "relayed_seconds": received_in,
        "edits_per_second": count as f64 / received_in,
    })
}

/// Types at varying positions in a growing text. Returns one update per character.
pub(crate) fn generate_updates(count: usize) -> Vec<Vec<u8>> {
    let mut rng = Rng::from_seed(random_u64());
    let doc = Doc::new();
    let text = doc.get_or_insert_text("content");
    let mut at = 0;
    (0..count)
        .map(|_| {
            let mut transaction = doc.transact_mut();
            let length = text.len(&transaction);
            // Stay near the end, because a local edit scans all preceding blocks.
            if rng.below(50) == 0 {
                at = length.saturating_sub(rng.below(200) as u32);
            }
            at = at.min(length);
            text.insert(&mut transaction, at, "x");
            at += 1;
            transaction.encode_update_v1()
        })
        .collect()
}
