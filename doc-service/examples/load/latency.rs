//! Keystroke latency, from send to arrival.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant};
use serde_json::{Value, json};

use super::replica::ReceivedChar;

/// Send times of one author's characters, indexed by clock.
pub(crate) type SendTimes = Arc<Mutex<Vec<Instant>>>;

/// Latencies across all clients in a run.
#[derive(Debug, Default)]
pub(crate) struct Latencies {
    /// Send times by Yjs client.
    sent: HashMap<u64, SendTimes>,
    /// Each character's send time and latency.
    taken: Vec<(Instant, Duration)>,
}

impl Latencies {
    /// Returns the list in which an author records its send times.
    pub(crate) fn author_send_times(&mut self, client: u64) -> SendTimes {
        self.sent.entry(client).or_default().clone()
    }

    /// Records the latencies of received characters.
    pub(crate) fn record_arrivals(&mut self, events: &[ReceivedChar]) {
        for ReceivedChar { author, letter, at } in events {
            let (Some(author), Some(at)) = (self.sent.get(author), at) else { continue };
            let sent = author.lock()[*letter];
            self.taken.push((sent, *at - sent));
        }
    }

    /// Drains these lists. Returns percentiles, in milliseconds, for the characters sent after `since`.
    pub(crate) fn summary<'a>(lists: impl Iterator<Item = &'a mut Latencies>, since: Instant) -> Value {
        let taken = lists.flat_map(|list| list.taken.drain(..)).filter(|(sent, _)| *sent >= since);
        let mut taken: Vec<_> = taken.map(|(_, latency)| latency).collect();
        taken.sort_unstable();
        let at = |percent: f64| {
            let index = ((taken.len() as f64 - 1.0).max(0.0) * percent / 100.0).round() as usize;
            taken.get(index).map(|time| (time.as_secs_f64() * 1e6).round() / 1e3)
        };
        json!({ "arrivals": taken.len(), "p50": at(50.0), "p95": at(95.0), "p99": at(99.0), "p999": at(99.9), "max": at(100.0) })
    }
}
