//! A list node, with its elements packed contiguously.

use shared::limits::LIST_NODE_BYTES_MAX;

use super::ListEnd;
use crate::keyspace::value::packed::Packed;

/// Returns true if the element fits in the node. An empty node accepts an element of any size.
pub(super) fn fits(node: &Packed, element: &[u8]) -> bool {
    node.is_empty() || node.entry_bytes() + Packed::encoded_len(element.len()) <= LIST_NODE_BYTES_MAX
}

/// Pushes an element onto the given end.
pub(super) fn push(node: &mut Packed, end: ListEnd, element: &[u8]) {
    match end {
        ListEnd::Left => node.push_front(element),
        ListEnd::Right => node.push_back(element),
    }
}

/// Removes `count` elements from the given end.
pub(super) fn drop_entries(node: &mut Packed, end: ListEnd, count: usize) {
    match end {
        ListEnd::Left => node.drop_front(count),
        ListEnd::Right => node.drop_back(count),
    }
}

/// Removes elements equal to `wanted`, starting at the given end. `removed` is a running total across all
/// nodes, and removal stops when it reaches `limit`.
pub(super) fn remove_matching(
    node: &mut Packed,
    wanted: &[u8],
    limit: usize,
    from: ListEnd,
    removed: &mut usize,
) {
    let matches = |entry: &[u8]| entry == wanted;
    if !node.iter().any(matches) {
        return;
    }
    // Rebuilding the node once is cheaper than shifting elements on each removal.
    let mut kept: Vec<&[u8]> = Vec::with_capacity(node.len());
    let mut keep = |entry| {
        if *removed < limit && matches(entry) {
            *removed += 1;
        } else {
            kept.push(entry);
        }
    };
    match from {
        ListEnd::Left => node.iter().for_each(&mut keep),
        ListEnd::Right => node.iter().rev().for_each(&mut keep),
    }
    if from == ListEnd::Right {
        kept.reverse();
    }
    *node = kept.into_iter().collect();
}
