//! The list type: a sequence of strings packed into nodes of a few KiB. A short list is a single node with no
//! ring buffer.
//!
//! # Layout
//!
//! - `node`: one node; `nodes`: the ring of nodes.

mod node;
mod nodes;
#[cfg(test)]
mod tests;

use shared::limits::LIST_NODE_BYTES_MAX;

use self::node::{drop_entries, fits, push, remove_matching};
use self::nodes::Nodes;
use super::codec::{self, DecodeError, ValueReader, put_bytes, put_varint};
use super::heap::vec_allocation_size;
use super::packed::Packed;

/// A sequence of strings.
#[derive(Debug, Clone)]
pub struct List {
    repr: Repr,
    len: usize,
}

#[derive(Debug, Clone)]
enum Repr {
    One(Packed),
    Many(Box<Nodes>),
}

/// The two ends of a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ListEnd {
    /// The head: index 0.
    Left,
    /// The tail: index -1.
    Right,
}

impl Default for List {
    fn default() -> List {
        List { repr: Repr::One(Packed::new()), len: 0 }
    }
}

impl List {
    /// Returns the number of elements.
    pub const fn len(&self) -> usize {
        self.len
    }

    /// Returns true if the list is empty, in which case its key is removed.
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the OBJECT ENCODING name.
    pub const fn encoding(&self) -> &'static str {
        match self.repr {
            Repr::One(_) => "listpack",
            Repr::Many(_) => "quicklist",
        }
    }

    /// Returns the heap usage in bytes.
    pub fn memory_bytes(&self) -> usize {
        match &self.repr {
            Repr::One(node) => node.memory_bytes(),
            Repr::Many(nodes) => {
                size_of::<Nodes>() + vec_allocation_size::<Packed>(nodes.ring.capacity()) + nodes.memory_bytes
            }
        }
    }

    /// Pushes an element onto the given end.
    pub fn push(&mut self, end: ListEnd, element: &[u8]) {
        self.len += 1;
        if let Repr::One(node) = &mut self.repr {
            if fits(node, element) {
                return push(node, end, element);
            }
            let mut first = std::mem::take(node);
            first.shrink();
            self.repr = Repr::Many(Box::new(Nodes::from_node(first)));
        }
        if let Repr::Many(nodes) = &mut self.repr {
            nodes.push(end, element);
        }
    }

    /// Removes and returns the element at the given end.
    pub fn pop(&mut self, end: ListEnd) -> Option<Vec<u8>> {
        let element = self.peek(end)?.to_vec();
        self.drop_from_end(end, 1);
        Some(element)
    }

    /// Returns the element at the given end.
    pub fn peek(&self, end: ListEnd) -> Option<&[u8]> {
        let node = match (&self.repr, end) {
            (Repr::One(node), _) => node,
            (Repr::Many(nodes), ListEnd::Left) => nodes.ring.front()?,
            (Repr::Many(nodes), ListEnd::Right) => nodes.ring.back()?,
        };
        match end {
            ListEnd::Left => node.entry(node.first()).map(|(entry, _)| entry),
            ListEnd::Right => node.iter().next_back(),
        }
    }

    /// Removes up to `count` elements from the given end.
    pub fn drop_from_end(&mut self, end: ListEnd, count: usize) {
        let count = count.min(self.len);
        self.len -= count;
        match &mut self.repr {
            Repr::One(node) => drop_entries(node, end, count),
            Repr::Many(nodes) => nodes.drop_from_end(end, count),
        }
        self.collapse_if_small();
    }

    /// Returns the element at `index`.
    pub fn get(&self, index: usize) -> Option<&[u8]> {
        match &self.repr {
            Repr::One(node) => node.get(index),
            Repr::Many(nodes) => {
                nodes.locate(index, self.len).and_then(|(node, index)| nodes.ring.get(node)?.get(index))
            }
        }
    }

    /// Replaces an element. Returns false if `index` is out of range.
    pub fn set(&mut self, index: usize, element: &[u8]) -> bool {
        if index >= self.len {
            return false;
        }
        self.edit(index, |node, at| node.replace(node.position(at), element));
        true
    }

    /// Inserts an element at `index`, or appends it if `index` is out of range.
    pub fn insert(&mut self, index: usize, element: &[u8]) {
        match index {
            0 => return self.push(ListEnd::Left, element),
            _ if index >= self.len => return self.push(ListEnd::Right, element),
            _ => {}
        }
        self.edit(index, |node, at| node.insert(node.position(at), element));
        self.len += 1;
    }

    /// Removes the element at `index`.
    pub fn remove(&mut self, index: usize) {
        if index >= self.len {
            return;
        }
        self.edit(index, |node, at| {
            node.remove(node.position(at), 1);
        });
        self.len -= 1;
        self.collapse_if_small();
    }

    /// Removes up to `limit` elements equal to `wanted`, starting at the given end. Returns the number
    /// removed.
    pub fn remove_matching(&mut self, wanted: &[u8], limit: usize, from: ListEnd) -> usize {
        let mut removed = 0;
        match &mut self.repr {
            Repr::One(node) => remove_matching(node, wanted, limit, from, &mut removed),
            Repr::Many(nodes) => {
                let count = nodes.ring.len();
                for step in 0..count {
                    let at = if from == ListEnd::Left { step } else { count - 1 - step };
                    if let Some(node) = nodes.ring.get_mut(at) {
                        remove_matching(node, wanted, limit, from, &mut removed);
                    }
                    if removed == limit {
                        break;
                    }
                }
                nodes.ring.retain(|node| !node.is_empty());
                nodes.memory_bytes = nodes.ring.iter().map(Packed::memory_bytes).sum();
            }
        }
        self.len -= removed;
        self.collapse_if_small();
        removed
    }

    /// Iterates over the elements starting at `index`.
    pub fn iter_from(&self, index: usize) -> impl Iterator<Item = &[u8]> + Clone {
        let (first, rest, within) = match &self.repr {
            Repr::One(node) => (Some(node), Default::default(), index),
            Repr::Many(nodes) => match nodes.locate(index, self.len) {
                Some((node, within)) => (nodes.ring.get(node), nodes.ring.range(node + 1..), within),
                None => Default::default(),
            },
        };
        first.into_iter().flat_map(move |node| node.iter_from(within)).chain(rest.flat_map(Packed::iter))
    }

    /// Iterates from tail to head.
    pub fn iter_rev(&self) -> impl Iterator<Item = &[u8]> {
        let (one, many) = match &self.repr {
            Repr::One(node) => (Some(node.iter().rev()), None),
            Repr::Many(nodes) => (None, Some(nodes.ring.iter().rev().flat_map(|node| node.iter().rev()))),
        };
        one.into_iter().flatten().chain(many.into_iter().flatten())
    }

    /// Appends the encoded list: version, count, then each element.
    pub fn encode(&self, out: &mut Vec<u8>) {
        out.push(codec::VERSION);
        put_varint(out, self.len as u64);
        self.iter_from(0).for_each(|element| put_bytes(out, element));
    }

    /// Decodes a list written by [`List::encode`].
    ///
    /// # Errors
    ///
    /// Returns [`DecodeError`] on a version mismatch, truncated input or trailing bytes.
    pub fn decode(bytes: &[u8]) -> Result<List, DecodeError> {
        let mut reader = ValueReader::open(bytes)?;
        let mut list = List::default();
        for _ in 0..reader.count(1)? {
            list.push(ListEnd::Right, reader.bytes()?);
        }
        reader.finish()?;
        Ok(list)
    }

    /// Modifies the node containing `index`, then splits the node if it is too large or removes it if it is
    /// empty.
    fn edit(&mut self, index: usize, change: impl FnOnce(&mut Packed, usize)) {
        if let Repr::One(node) = &mut self.repr {
            change(node, index);
            if node.entry_bytes() <= LIST_NODE_BYTES_MAX || node.len() < 2 {
                return;
            }
            let mut nodes = Nodes::from_node(std::mem::take(node));
            nodes.split(0);
            self.repr = Repr::Many(Box::new(nodes));
        } else if let Repr::Many(nodes) = &mut self.repr
            && let Some((at, within)) = nodes.locate(index, self.len)
        {
            nodes.modify(at, |node| change(node, within));
            nodes.split(at);
        }
    }

    /// Replaces the ring buffer with a single node if the buffer is empty or holds only one small node.
    fn collapse_if_small(&mut self) {
        if let Repr::Many(nodes) = &mut self.repr
            && nodes.ring.len() <= 1
            && nodes.ring.front().is_none_or(|node| node.entry_bytes() <= LIST_NODE_BYTES_MAX / 2)
        {
            self.repr = Repr::One(nodes.ring.pop_front().unwrap_or_default());
        }
    }
}
