//! Streaming slot transfers between two shards (CLUSTER MIGRATESLOTS), and the state both shards must persist
//! for them.
//!
//! The source shard stops serving and claiming the slots before offering them. From then on, only the target
//! shard can determine who owns the slots. The target records its decision before serving them. Each record
//! is persisted on every node eligible for failover before the next step, so a new primary in either shard
//! can tell how far the transfer progressed.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use shared::epoch::Epoch;
use shared::node_id::{NodeId, ParseNodeIdError};
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::ShardId;

/// A transfer ID. Like a node ID, it consists of 160 random bits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TransferId(pub NodeId);

impl fmt::Display for TransferId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl FromStr for TransferId {
    type Err = ParseNodeIdError;

    fn from_str(text: &str) -> Result<TransferId, ParseNodeIdError> {
        text.parse().map(TransferId)
    }
}

/// The role of this shard in a transfer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TransferRole {
    /// This shard is the source and no longer serves or claims the slots. The other shard may already own
    /// them.
    Giving,
    /// This shard is the target and will own the slots. No other shard can acquire them now.
    Taking,
    /// This shard is the target of a key-by-key migration. It claims the slots once all replicas eligible for
    /// failover have recorded the claim and the old owner has released the slots.
    Claiming,
    /// This shard was the target of a finished transfer. The record is retained for a while, because the
    /// source may not have received the outcome.
    Taken,
}

impl TransferRole {
    /// The role's `nodes.conf` keyword.
    pub fn keyword(self) -> &'static str {
        match self {
            TransferRole::Giving => "giving",
            TransferRole::Taking => "taking",
            TransferRole::Claiming => "claiming",
            TransferRole::Taken => "taken",
        }
    }

    /// True while the transfer is unfinished.
    pub fn is_open(self) -> bool {
        self != TransferRole::Taken
    }
}

/// A transfer, as seen by one of its two shards.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transfer {
    /// The role of this shard.
    pub side: TransferRole,
    /// The other shard involved in the transfer.
    pub shard: ShardId,
    /// The config epoch in which this shard released the slots (as the source) or will acquire them (as the
    /// target).
    pub epoch: Epoch,
    /// The slots being transferred.
    pub slots: SlotSet,
}

/// A shard's transfers.
pub type Transfers = BTreeMap<TransferId, Transfer>;

/// Formats slots as ranges with the given separator, such as `0-5,9`.
pub fn describe_slots(slots: &SlotSet, between: &str) -> String {
    let range = |range: std::ops::RangeInclusive<u16>| match range.into_inner() {
        (first, last) if first == last => first.to_string(),
        (first, last) => format!("{first}-{last}"),
    };
    slots.ranges().into_iter().map(range).collect::<Vec<_>>().join(between)
}

/// Parses the comma-separated output of [`describe_slots`]. Requires at least one slot and no duplicates.
///
/// # Errors
/// Fails if the text is not a valid list of slot ranges.
pub fn parse_slots(text: &str) -> Result<SlotSet, &'static str> {
    const WHAT: &str = "slots must be comma-separated ranges";
    let number = |word: &str| word.parse().ok().and_then(Slot::new).ok_or(WHAT);
    let mut slots = SlotSet::new();
    for word in text.split(',') {
        let (first, last) = word.split_once('-').unwrap_or((word, word));
        let (first, last) = (number(first)?, number(last)?);
        let mut new = (first.number()..=last.number()).filter_map(Slot::new).map(|slot| slots.insert(slot));
        if first > last || !new.all(|new| new) {
            return Err(WHAT);
        }
    }
    Ok(slots)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slot_ranges_round_trip() {
        for text in ["0", "0-5,9", "1,3,5-16383"] {
            assert_eq!(describe_slots(&parse_slots(text).unwrap(), ","), text);
        }
        for bad in ["", "x", "5-3", "1,1", "0-16384", "1,", "3-5,4"] {
            assert!(parse_slots(bad).is_err(), "{bad}");
        }
    }
}
