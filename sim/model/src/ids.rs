//! Node identifiers.

use std::fmt;

/// Maximum number of nodes in the modeled shard.
pub const COPIES_MAX: usize = 3;
/// Number of voters, excluding the shard's own primary. They are P2 and P3.
pub const VOTERS: usize = 2;

/// Identifies a node in the shard, either the primary or a replica.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct CopyId(pub u8);

/// The first primary.
pub const P1: CopyId = CopyId(0);

impl CopyId {
    /// The node's array index.
    pub fn index(self) -> usize {
        usize::from(self.0)
    }

    /// The node's bit in a bit set.
    pub fn bit(self) -> u8 {
        1 << self.0
    }
}

impl fmt::Debug for CopyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(["P1", "R1", "R2"].get(self.index()).copied().unwrap_or("?"))
    }
}

/// Identifies a voter, which is the primary of another shard. The two voters are symmetric and can be swapped
/// between steps, so a trace identifies them only by index.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct VoterId(pub u8);

impl VoterId {
    /// The voter's array index.
    pub fn index(self) -> usize {
        usize::from(self.0)
    }
}

impl fmt::Debug for VoterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0 == 0 { "Pa" } else { "Pb" })
    }
}
