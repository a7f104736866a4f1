//! The in-sync set: the nodes that must acknowledge a *saved* write, and the only ones that can be elected.

use std::fmt;

use crate::ids::{COPIES_MAX, CopyId};

/// A set of logs, each identified by its node and data directory generation. A node that restarts without its
/// data gets a new generation, so it is not a member of any previously recorded set.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Isr(u8);

impl Isr {
    /// Returns true if the set is empty.
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Returns the set with the given log added.
    pub fn with(self, copy: CopyId, generation: u8) -> Isr {
        Isr(self.0 | bit(copy, generation))
    }

    /// Returns true if this log is in the set.
    pub fn contains(self, copy: CopyId, generation: u8) -> bool {
        self.0 & bit(copy, generation) != 0
    }

    /// Returns true if any log of this node is in the set.
    pub fn contains_node(self, copy: CopyId) -> bool {
        self.contains(copy, 0) || self.contains(copy, 1)
    }

    /// The union of two sets.
    pub fn union(self, other: Isr) -> Isr {
        Isr(self.0 | other.0)
    }

    /// Returns the logs in the set as (node, generation) pairs.
    pub fn logs(self) -> impl Iterator<Item = (CopyId, u8)> {
        let all = (0..COPIES_MAX as u8).flat_map(|copy| [(CopyId(copy), 0), (CopyId(copy), 1)]);
        all.filter(move |&(copy, generation)| self.contains(copy, generation))
    }
}

impl fmt::Debug for Isr {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.logs()).finish()
    }
}

fn bit(copy: CopyId, generation: u8) -> u8 {
    1 << (copy.0 * 2 + generation)
}
