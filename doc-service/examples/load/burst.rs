//! Benchmarks one reader and one author who sends characters as fast as the server relays them.

use rustidocs_runtime::time::Instant;
use serde_json::{Value, json};

use super::client::TargetDocument;
use super::client_group::ClientGroup;
use super::flood::generate_updates;
use super::meter::Meter;

/// Sends `count` characters, with at most `in_flight` outstanding at a time. A character is outstanding until
/// the reader has received it. The clients must end up with the same document.
pub(crate) async fn run(target: &TargetDocument, count: usize, in_flight: usize, meter: &Meter) -> Value {
    let (mut audience, mut senders) = ClientGroup::open(target, 2).await;
    let edits = generate_updates(count);
    let (started_at, before) = (Instant::now(), meter.cpu_ms());
    for (number, edit) in edits.iter().enumerate() {
        audience.wait_for(number.saturating_sub(in_flight)).await;
        senders[0].edit(edit).await;
    }
    audience.wait_for(count).await;
    let seconds = started_at.elapsed().as_secs_f64();
    let cpu_ms = meter.cpu_ms_until_stored(before).await;
    audience.assert_converged(count).await;
    json!({ "edits": count, "seconds": seconds, "edits_per_second": count as f64 / seconds, "cpu_ms": cpu_ms })
}
