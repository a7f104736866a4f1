//! List iteration.

use std::collections::VecDeque;

use crate::keyspace::value::packed::{Packed, Position};

/// An iterator over a [`List`](super::List), starting at a given index.
#[derive(Debug, Clone)]
pub struct ListIter<'a> {
    /// The ring buffer of nodes, and the index of the next node.
    pub(super) nodes: Option<(&'a VecDeque<Packed>, usize)>,
    /// The current node, and the position of the next element in it.
    pub(super) node: Option<(&'a Packed, Position)>,
}

impl<'a> Iterator for ListIter<'a> {
    type Item = &'a [u8];

    fn next(&mut self) -> Option<&'a [u8]> {
        loop {
            let (node, at) = self.node?;
            if let Some((element, behind)) = node.entry(at) {
                self.node = Some((node, behind));
                return Some(element);
            }
            let (ring, next) = self.nodes?;
            let node = ring.get(next)?;
            self.nodes = Some((ring, next + 1));
            self.node = Some((node, node.first()));
        }
    }
}
