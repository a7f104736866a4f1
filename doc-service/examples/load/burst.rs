//! One author who sends letters as fast as they come back, and one reader.

use rustidocs_runtime::time::Instant;
use serde_json::{Value, json};

use super::audience::Audience;
use super::client::Target;
use super::flood::typed;
use super::meter::Meter;

/// Sends `count` letters. At most `in_flight` of them have not arrived at both clients. Afterwards both must
/// have the same document.
pub(crate) async fn run(target: &Target, count: usize, in_flight: usize, meter: &Meter) -> Value {
    let (mut audience, mut senders) = Audience::open(target, 2).await;
    let edits = typed(count);
    let (started_at, before) = (Instant::now(), meter.cpu_ms());
    for (number, edit) in edits.iter().enumerate() {
        audience.wait_for(number.saturating_sub(in_flight)).await;
        senders[0].edit(edit).await;
    }
    audience.wait_for(count).await;
    let seconds = started_at.elapsed().as_secs_f64();
    let cpu_ms = meter.cpu_ms_until_stored(before).await;
    audience.check_all_have(count).await;
    json!({ "edits": count, "seconds": seconds, "edits_per_second": count as f64 / seconds, "cpu_ms": cpu_ms })
}
