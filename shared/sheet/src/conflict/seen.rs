//! Tracks which writes a user had seen when they started a command.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use shared::protocol::state_vector::ClientId;

use super::records::BatchId;

/// Maximum number of replicas that are tracked individually. The limit keeps the token short.
const REPLICAS_MAX: usize = 16;

/// Identifies the latest write from each recently active replica. It is serialized to JSON as an opaque
/// string that is valid on every replica of the document.
///
/// A user's view can lag behind the replica that runs the command: the web client may have been offline, or
/// an open cell editor may have hidden a new value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct SeenToken(Vec<BatchId>);

impl SeenToken {
    pub(super) fn from_latest(latest: &BTreeMap<ClientId, u64>) -> SeenToken {
        let mut batches: Vec<_> = latest.iter().map(|(&client, &time)| BatchId { time, client }).collect();
        batches.sort_unstable_by(|one, other| other.cmp(one));
        batches.truncate(REPLICAS_MAX);
        SeenToken(batches)
    }

    pub(crate) fn includes(&self, batch: BatchId) -> bool {
        batch.time <= self.latest_time(batch.client)
    }

    /// Returns the time of a replica's latest write that the token includes, or 0.
    pub(super) fn latest_time(&self, client: ClientId) -> u64 {
        let latest = self.0.iter().find(|latest| latest.client == client);
        // If the list is full, the latest write of any omitted replica is no newer than the last entry in the
        // list.
        latest.or(self.0.get(REPLICAS_MAX - 1)).map_or(0, |latest| latest.time)
    }
}

/// Malformed entries are treated as unseen writes. At worst, this causes extra conflicts to be reported.
impl From<String> for SeenToken {
    fn from(token: String) -> SeenToken {
        SeenToken(token.split(' ').take(REPLICAS_MAX).filter_map(BatchId::parse).collect())
    }
}

impl From<SeenToken> for String {
    fn from(seen: SeenToken) -> String {
        Vec::from_iter(seen.0.iter().map(BatchId::to_string)).join(" ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seen_token_does_not_cover_later_writes() {
        for replicas in [3, 40] {
            let seen = SeenToken::from(String::from(SeenToken::from_latest(
                &(1..=replicas).map(|it| (it, it)).collect(),
            )));
            for client in 1..=replicas {
                assert!(seen.includes(BatchId { time: client, client }));
                assert!(!seen.includes(BatchId { time: replicas + 1, client }));
            }
            assert!(
                !seen.includes(BatchId { time: replicas - 1, client: 99 }),
                "an offline replica's batch should not count as seen"
            );
        }
    }
}
