//! Shard state: the information about a primary and its replicas that the primary and the voters must persist
//! (`sim/README.md`, "The rules").

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::str::FromStr;

use persistence::StoreId;
use shared::epoch::Epoch;
use shared::node_id::{NodeId, ParseNodeIdError};

/// A shard ID, which stays the same when the primary changes. It is initially the ID of the shard's first
/// primary, and is randomly generated after CLUSTER RESET.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ShardId(pub NodeId);

impl fmt::Display for ShardId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl FromStr for ShardId {
    type Err = ParseNodeIdError;

    fn from_str(text: &str) -> Result<ShardId, ParseNodeIdError> {
        text.parse().map(ShardId)
    }
}

/// Identifies a shard member by its node and store. A node that restarts with an empty directory has a new
/// store, so it is treated as a new member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CopyId {
    /// The ID of the node.
    pub node: NodeId,
    /// The ID of the store that holds the node's data.
    pub store: StoreId,
}

impl fmt::Display for CopyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.node, self.store)
    }
}

impl FromStr for CopyId {
    type Err = ParseNodeIdError;

    fn from_str(text: &str) -> Result<CopyId, ParseNodeIdError> {
        let (node, store) = text.split_once(':').ok_or(ParseNodeIdError)?;
        Ok(CopyId { node: node.parse()?, store: store.parse()? })
    }
}

/// An in-sync set: the nodes that hold every saved write. If the primary fails, one of these nodes replaces
/// it. The primary sends each new set to the voters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InSyncSet {
    /// The term of the primary that created the set.
    pub term: Epoch,
    /// The set's version within that term.
    pub version: u64,
    /// The members of the set, including the primary.
    pub copies: BTreeSet<CopyId>,
}

impl InSyncSet {
    /// True if this set was created after `other`.
    pub fn is_newer_than(&self, other: &InSyncSet) -> bool {
        (self.term, self.version) > (other.term, other.version)
    }
}

/// The state that this node records for a shard. The node's own votes and in-sync sets are persisted before
/// they are announced.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Shard {
    /// The highest primary term (election epoch) this node has seen.
    pub term: Epoch,
    /// The candidate and epoch of each vote whose outcome is unknown. These votes were cast by this node or
    /// by the nodes that elected it. Any of the candidates may have won.
    pub votes: BTreeMap<NodeId, Epoch>,
    /// The newest in-sync set that this node has recorded.
    pub recorded: Option<InSyncSet>,
}

impl Shard {
    /// Returns the minimum term that a primary must have for this node to grant it a lease.
    pub fn min_term(&self) -> Epoch {
        self.votes.values().copied().fold(self.term, Epoch::max)
    }

    /// Records that a primary was elected in this term. If the term is new, discards older votes and returns
    /// true.
    pub fn observe_term(&mut self, term: Epoch) -> bool {
        let is_new = term > self.term;
        if is_new {
            self.term = term;
            self.votes.retain(|_, epoch| *epoch > term);
        }
        is_new
    }

    /// Merges in another node's records.
    pub fn merge(&mut self, other: &Shard) {
        for (&candidate, &epoch) in &other.votes {
            let known = self.votes.entry(candidate).or_default();
            *known = epoch.max(*known);
        }
        self.observe_term(other.term);
        let term = self.term;
        self.votes.retain(|_, epoch| *epoch > term);
        if let Some(recorded) = &other.recorded
            && self.recorded.as_ref().is_none_or(|known| recorded.is_newer_than(known))
        {
            self.recorded = Some(recorded.clone());
        }
    }

    /// True if there are no records.
    pub fn is_empty(&self) -> bool {
        *self == Shard::default()
    }
}

/// The highest term that each shard may have reached, as reported by one node.
pub type ShardTerms = BTreeMap<ShardId, Epoch>;

/// The state that a primary must persist.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PrimaryState {
    /// The epoch in which the primary was elected, or 0 for a shard's first primary, which is not elected.
    pub term: Epoch,
    /// The store that the primary had when it was elected. `None` if the primary has no persistence, and
    /// therefore no replicas.
    pub store: Option<StoreId>,
    /// The committed in-sync set, which is the newest set that a majority has recorded. A new primary starts
    /// at version 0 with itself as the only member.
    pub committed: InSyncSet,
    /// The pending in-sync set, awaiting a majority.
    pub pending: Option<InSyncSet>,
    /// All nodes listed in the votes for this primary. The primary waits for their acknowledgments until it
    /// has committed its own in-sync set.
    pub inherited: BTreeSet<CopyId>,
    /// True if the primary has stepped down in favor of another node. It can only become active again by
    /// winning an election.
    pub resigned: bool,
}

impl PrimaryState {
    /// Creates the state for a primary elected in `term`. `voted` holds the nodes listed in the votes that it
    /// received.
    pub fn new(term: Epoch, me: NodeId, store: Option<StoreId>, voted: BTreeSet<CopyId>) -> PrimaryState {
        let copies = store.map(|store| CopyId { node: me, store }).into_iter().collect();
        PrimaryState {
            term,
            store,
            committed: InSyncSet { term, version: 0, copies },
            pending: None,
            inherited: voted,
            resigned: false,
        }
    }

    /// True until a newly elected primary proposes its first in-sync set. The voters still have the sets of
    /// its predecessor.
    pub fn uses_inherited_set(&self) -> bool {
        self.pending.is_none() && !self.inherited.is_empty()
    }

    /// Returns the number of nodes that the voters may accept in an election, including this one.
    pub fn electable_count(&self) -> usize {
        if self.uses_inherited_set() { self.inherited.len() } else { self.committed.copies.len() }
    }

    /// Returns the replicas that must persist a write before the primary considers it saved.
    pub fn required_replicas(&self, me: NodeId) -> BTreeSet<CopyId> {
        let pending = self.pending.iter().flat_map(|set| &set.copies);
        let named = self.committed.copies.iter().chain(pending).chain(&self.inherited);
        named.copied().filter(|copy| copy.node != me).collect()
    }
}
