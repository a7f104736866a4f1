//! The state of the nodes of three shards.

/// Number of shards. Each has one vote.
pub const SHARDS: usize = 3;
/// Number of nodes: each shard has a primary and a replica. Nodes 0, 1 and 2 are the first primaries, and 3,
/// 4 and 5 their replicas.
pub const NODES: usize = 2 * SHARDS;
/// The number of epochs in which elections can be held.
pub const EPOCHS_MAX: usize = 5;

/// The shard of a node.
pub fn shard_of(node: usize) -> usize {
    node % SHARDS
}

/// A node's bit in a per-shard bit set, determined by the node's index in its shard.
pub(crate) fn bit(node: usize) -> u8 {
    1 << (node / SHARDS)
}

/// The other node in the same shard.
pub(crate) fn shard_peer(node: usize) -> usize {
    (node + SHARDS) % NODES
}

/// The role of a node in its shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum ShardRole {
    /// A serving primary.
    Serves,
    /// A primary that has stepped down, but still casts its shard's vote.
    Resigned,
    /// A replica.
    Follows,
}

/// A node's view of a shard's elections.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Elections {
    /// The newest term that the node has seen.
    pub term: u8,
    /// For each node in the shard, the epoch in which it received a vote, if the outcome of that election is
    /// still unknown. This includes votes cast by this node and votes reported by other nodes.
    pub votes: [u8; 2],
}

impl Elections {
    /// Returns the highest term that the shard may have reached.
    pub fn max_possible_term(&self) -> u8 {
        self.votes.into_iter().fold(self.term, u8::max)
    }

    pub(crate) fn observe_term(&mut self, term: u8) {
        self.term = self.term.max(term);
        self.votes.iter_mut().filter(|vote| **vote <= self.term).for_each(|vote| *vote = 0);
    }

    pub(crate) fn merge(&mut self, other: &Elections) {
        for (mine, theirs) in self.votes.iter_mut().zip(other.votes) {
            *mine = theirs.max(*mine);
        }
        self.observe_term(other.term);
    }
}

/// An in-sync set of the first shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct InSyncSet {
    /// The term of the primary that proposed the set.
    pub term: u8,
    /// The version of the set within this term.
    pub version: u8,
    /// A bit mask of the nodes in the set.
    pub copies: u8,
}

/// A vote received by a candidate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Vote {
    /// The term of the voter.
    pub term: u8,
    /// The voter's view of each shard's elections.
    pub elections: [Elections; SHARDS],
    /// The voter's view of the first shard's in-sync set.
    pub recorded: InSyncSet,
}

/// A node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ModelNode {
    /// The node's role in its shard.
    pub role: ShardRole,
    /// The term in which the node was last elected.
    pub term: u8,
    /// The highest epoch known to the node.
    pub epoch: u8,
    /// The epoch of the node's last vote.
    pub last_vote: u8,
    /// The epoch in which the node is a candidate, or 0 if it is not a candidate.
    pub candidate_epoch: u8,
    /// Votes received, per shard.
    pub votes: [Option<Vote>; SHARDS],
    /// The node's view of each shard's elections.
    pub elections: [Elections; SHARDS],
    /// The newest in-sync set that the node has recorded. For a primary of the first shard, this is the
    /// newest set that it has proposed.
    pub recorded: InSyncSet,
    /// The nodes that a primary of the first shard waits for, in addition to the members of the pending set.
    pub waits_for: u8,
    /// A bit mask of the nodes that have recorded the pending set.
    pub recorded_by: u8,
    /// The node in the first shard that holds a lease from this node, as a bit mask.
    pub promised: u8,
}

/// The state of all nodes, along with any invariant violations detected so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ElectionState {
    /// The nodes.
    pub nodes: [ModelNode; NODES],
    /// A bit mask of the elected nodes for each shard and epoch.
    pub elected: [[u8; EPOCHS_MAX + 1]; SHARDS],
    /// A bit mask of the nodes in the first shard that are missing a saved write.
    pub lacks: u8,
    /// Number of candidacies so far.
    pub candidacies: u8,
    /// Number of in-sync set changes so far.
    pub changes: u8,
    /// Number of primary step-downs so far.
    pub resigns: u8,
    /// True if a saved write was lost.
    pub lost: bool,
    /// True if two nodes in a shard were elected in one epoch.
    pub elected_twice: bool,
    /// True if an elected primary has voted.
    pub successor_voted: bool,
    /// True if a voter has learned that its candidate was not elected.
    pub withdrawn: bool,
    /// True if a candidate was elected after a vote for a losing candidate was withdrawn.
    pub elected_after_vain_vote: bool,
}

impl ElectionState {
    /// Returns the initial state, in which there are three primaries, each with an in-sync replica, and no
    /// election has been held.
    pub fn initial() -> ElectionState {
        let both = InSyncSet { term: 0, version: 0, copies: 0b11 };
        let node = |at: usize| ModelNode {
            role: if at < SHARDS { ShardRole::Serves } else { ShardRole::Follows },
            term: 0,
            epoch: 0,
            last_vote: 0,
            candidate_epoch: 0,
            votes: [None; SHARDS],
            elections: [Elections::default(); SHARDS],
            recorded: both,
            waits_for: if at == 0 { 0b11 } else { 0 },
            recorded_by: 0,
            promised: 0,
        };
        ElectionState {
            nodes: std::array::from_fn(node),
            elected: [[0; EPOCHS_MAX + 1]; SHARDS],
            lacks: 0,
            candidacies: 0,
            changes: 0,
            resigns: 0,
            lost: false,
            elected_twice: false,
            successor_voted: false,
            withdrawn: false,
            elected_after_vain_vote: false,
        }
    }

    /// Canonicalizes the order of the second and third shards, which are symmetric.
    pub(crate) fn canonical(self) -> ElectionState {
        let mut other = self;
        other.nodes.swap(1, 2);
        other.nodes.swap(4, 5);
        other.elected.swap(1, 2);
        for node in &mut other.nodes {
            node.elections.swap(1, 2);
            node.votes.swap(1, 2);
            node.votes.iter_mut().flatten().for_each(|vote| vote.elections.swap(1, 2));
            let bits = [1, 2, 4, 5].map(|at| node.recorded_by >> at & 1);
            node.recorded_by =
                node.recorded_by & 0b001_001 | bits[0] << 2 | bits[1] << 1 | bits[2] << 5 | bits[3] << 4;
        }
        self.min(other)
    }
}
