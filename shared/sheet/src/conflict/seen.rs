//! How much of a document a user had seen when they began a command.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use shared::protocol::state_vector::ClientId;

use super::records::BatchId;

/// The number of replicas that are tracked individually. It keeps the token short.
const REPLICAS_MAX: usize = 16;

/// The latest write of each recently active replica. As JSON, it is an opaque string that is valid on every
/// replica of the document.
///
/// A user's view can be older than the replica that runs the command: a browser may have been offline, or an
/// open cell editor may have covered a new value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct Seen(Vec<BatchId>);

impl Seen {
    pub(super) fn of(latest: &BTreeMap<ClientId, u64>) -> Seen {
        let mut batches: Vec<_> = latest.iter().map(|(&client, &time)| BatchId { time, client }).collect();
        batches.sort_unstable_by(|one, other| other.cmp(one));
        batches.truncate(REPLICAS_MAX);
        Seen(batches)
    }

    pub(super) fn includes(&self, batch: BatchId) -> bool {
        let latest = self.0.iter().find(|latest| latest.client == batch.client);
        // Replicas that were left out of a full list wrote no later than its last entry.
        latest.or(self.0.get(REPLICAS_MAX - 1)).is_some_and(|latest| batch.time <= latest.time)
    }
}

/// Malformed parts count as not seen, which can only add conflicts.
impl From<String> for Seen {
    fn from(token: String) -> Seen {
        Seen(token.split(' ').take(REPLICAS_MAX).filter_map(BatchId::parse).collect())
    }
}

impl From<Seen> for String {
    fn from(seen: Seen) -> String {
        Vec::from_iter(seen.0.iter().map(BatchId::to_string)).join(" ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn includes_earlier_writes_but_not_later_ones() {
        for replicas in [3, 40] {
            let seen = Seen::from(String::from(Seen::of(&(1..=replicas).map(|it| (it, it)).collect())));
            for client in 1..=replicas {
                assert!(seen.includes(BatchId { time: client, client }));
                assert!(!seen.includes(BatchId { time: replicas + 1, client }));
            }
            assert!(!seen.includes(BatchId { time: replicas - 1, client: 99 }), "a replica that was offline");
        }
    }
}
