//! The ring buffer of nodes backing a large list.

use std::collections::VecDeque;

use shared::limits::LIST_NODE_BYTES_MAX;

use super::ListEnd;
use super::node::{drop_entries, fits, push};
use crate::keyspace::value::packed::Packed;

/// The nodes of a large list. Every node contains at least one element.
#[derive(Debug, Clone, Default)]
pub(super) struct Nodes {
    /// Nodes from head to tail.
    pub(super) ring: VecDeque<Packed>,
    /// Total memory used by the nodes.
    pub(super) memory_bytes: usize,
}

impl Nodes {
    pub(super) fn from_node(node: Packed) -> Nodes {
        Nodes { memory_bytes: node.memory_bytes(), ring: VecDeque::from([node]) }
    }

    pub(super) fn push(&mut self, end: ListEnd, element: &[u8]) {
        let room = match end {
            ListEnd::Left => self.ring.front(),
            ListEnd::Right => self.ring.back(),
        };
        let last = self.ring.len().saturating_sub(1);
        let at = if end == ListEnd::Left { 0 } else { last };
        if room.is_some_and(|node| fits(node, element)) {
            return self.modify(at, |node| push(node, end, element));
        }
        // The full node will not grow at this end, so release its spare capacity.
        self.modify(at, Packed::shrink);
        let mut node = Packed::new();
        push(&mut node, end, element);
        self.memory_bytes += node.memory_bytes();
        match end {
            ListEnd::Left => self.ring.push_front(node),
            ListEnd::Right => self.ring.push_back(node),
        }
    }

    pub(super) fn drop_from_end(&mut self, end: ListEnd, mut count: usize) {
        while count > 0 {
            let at = if end == ListEnd::Left { 0 } else { self.ring.len().saturating_sub(1) };
            let Some(node) = self.ring.get(at) else { return };
            let here = node.len();
            if here > count {
                return self.modify(at, |node| drop_entries(node, end, count));
            }
            self.memory_bytes -= node.memory_bytes();
            self.ring.remove(at);
            count -= here;
        }
    }

    /// Returns the node containing `index` and the offset within it, searching from the nearer end.
    pub(super) fn locate(&self, index: usize, len: usize) -> Option<(usize, usize)> {
        if index >= len / 2 {
            let mut begin = len;
            for (at, node) in self.ring.iter().enumerate().rev() {
                begin = begin.saturating_sub(node.len());
                if begin <= index {
                    return (index < len).then_some((at, index - begin));
                }
            }
            return None;
        }
        let mut rest = index;
        for (at, node) in self.ring.iter().enumerate() {
            if rest < node.len() {
                return Some((at, rest));
            }
            rest -= node.len();
        }
        None
    }

    /// Modifies a node and updates the memory total. Removes the node if it becomes empty.
    pub(super) fn modify(&mut self, at: usize, change: impl FnOnce(&mut Packed)) {
        let Some(node) = self.ring.get_mut(at) else { return };
        let before = node.memory_bytes();
        change(node);
        self.memory_bytes = self.memory_bytes + node.memory_bytes() - before;
        if node.is_empty() {
            self.ring.remove(at);
        }
    }

    /// Splits a node in two if it is too large and has more than one element.
    pub(super) fn split(&mut self, at: usize) {
        let Some(node) = self.ring.get_mut(at) else { return };
        if node.entry_bytes() <= LIST_NODE_BYTES_MAX || node.len() < 2 {
            return;
        }
        let before = node.memory_bytes();
        let tail = node.split_off(node.len() / 2);
        self.memory_bytes = self.memory_bytes + node.memory_bytes() + tail.memory_bytes() - before;
        self.ring.insert(at + 1, tail);
    }
}
