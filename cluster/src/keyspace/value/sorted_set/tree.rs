//! Ordering for large sorted sets: a B+ tree of scores and record indices, addressed by rank.
//!
//! Each inner node stores its children's subtree sizes, so mapping between ranks and items takes a single
//! descent. The tree does not store members, so the caller supplies a comparison function for searches.
//!
//! A leaf stores 63 items in 768 bytes. A tree is about 70% full after random insertions (17 bytes per item)
//! and 100% full after insertions in ascending order (13 bytes per item).

use crate::keyspace::value::heap::allocation_size;

/// Maximum number of items per leaf. Chosen so that a leaf, including its count field, fills an allocator
/// size class.
const LEAF_ITEMS: usize = 63;

/// Maximum number of children per inner node.
const CHILDREN: usize = 32;

/// A tree element: a score and the index of the member's record.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct TreeItem {
    /// The score, which is never NaN.
    pub(super) score: f64,
    /// The record index.
    pub(super) record: u32,
}

/// A B+ tree of items, indexed by rank.
#[derive(Debug, Clone)]
pub(super) struct Tree {
    root: Node,
    census: NodeCounts,
}

/// Node counts for memory accounting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct NodeCounts {
    leaves: usize,
    inners: usize,
}

#[derive(Debug, Clone)]
enum Node {
    Leaf(Box<Leaf>),
    Inner(Vec<Child>),
}

#[derive(Debug, Clone)]
struct Leaf {
    scores: [f64; LEAF_ITEMS],
    records: [u32; LEAF_ITEMS],
    len: u16,
}

#[derive(Debug, Clone)]
struct Child {
    /// The first item in the subtree.
    low: TreeItem,
    /// Number of items in the subtree.
    count: u32,
    node: Node,
}

/// A run of consecutive items that starts at a given rank and extends to the end of the leaf.
#[derive(Debug, Clone, Copy)]
pub(super) struct LeafRun<'a> {
    scores: &'a [f64],
    records: &'a [u32],
    /// Position of the requested rank in the run.
    pub(super) offset: usize,
}

impl LeafRun<'_> {
    /// Returns the number of items in the run.
    pub(super) const fn len(&self) -> usize {
        self.scores.len()
    }

    /// Returns the item at position `at` in the run.
    pub(super) fn item(&self, at: usize) -> Option<TreeItem> {
        Some(TreeItem { score: *self.scores.get(at)?, record: *self.records.get(at)? })
    }
}

impl Default for Tree {
    fn default() -> Tree {
        Tree { root: Node::Leaf(Leaf::new()), census: NodeCounts { leaves: 1, inners: 0 } }
    }
}

impl Tree {
    /// Returns the number of items.
    pub(super) fn len(&self) -> usize {
        self.root.count() as usize
    }

    /// Returns the total size of all nodes in bytes.
    pub(super) const fn memory_bytes(&self) -> usize {
        self.census.leaves * allocation_size(size_of::<Leaf>())
            + self.census.inners * allocation_size((CHILDREN + 1) * size_of::<Child>())
    }

    /// Returns the number of items that satisfy `is_before`. All items that satisfy the predicate must
    /// precede those that do not.
    pub(super) fn partition_point(&self, mut is_before: impl FnMut(TreeItem) -> bool) -> usize {
        let (mut node, mut rank) = (&self.root, 0);
        loop {
            match node {
                Node::Leaf(leaf) => return rank + leaf.partition_point(is_before),
                Node::Inner(children) => {
                    let at = children.partition_point(|child| is_before(child.low));
                    let Some(within) = at.checked_sub(1).and_then(|at| children.get(at)) else { return rank };
                    rank += children[..at - 1].iter().map(|child| child.count as usize).sum::<usize>();
                    node = &within.node;
                }
            }
        }
    }

    /// Returns the leaf containing `rank`.
    pub(super) fn run(&self, rank: usize) -> Option<LeafRun<'_>> {
        let (mut node, mut rest) = (&self.root, rank);
        loop {
            match node {
                Node::Leaf(leaf) => {
                    let len = usize::from(leaf.len);
                    let run =
                        LeafRun { scores: &leaf.scores[..len], records: &leaf.records[..len], offset: rest };
                    return (rest < len).then_some(run);
                }
                Node::Inner(children) => {
                    let (at, within) = child_at_rank(children, rest, false)?;
                    rest = within;
                    node = &children.get(at)?.node;
                }
            }
        }
    }

    /// Returns the item at `rank`.
    pub(super) fn get(&self, rank: usize) -> Option<TreeItem> {
        self.run(rank).and_then(|run| run.item(run.offset))
    }

    /// Inserts an item at `rank`, or appends it if `rank` is out of range.
    pub(super) fn insert(&mut self, rank: usize, item: TreeItem) {
        let rank = rank.min(self.len());
        let Some(right) = self.root.insert(rank, item, true, &mut self.census) else { return };
        let left = std::mem::replace(&mut self.root, Node::Inner(Vec::with_capacity(CHILDREN + 1)));
        self.census.inners += 1;
        if let Node::Inner(children) = &mut self.root {
            children.extend([left, right].into_iter().filter_map(Child::new));
        }
    }

    /// Removes the item at `rank`.
    pub(super) fn remove(&mut self, rank: usize) -> Option<TreeItem> {
        let removed = self.root.remove(rank, &mut self.census)?;
        while let Node::Inner(children) = &mut self.root
            && children.len() <= 1
        {
            let only = children.pop().map_or_else(|| Node::Leaf(Leaf::new()), |child| child.node);
            self.census.inners -= 1;
            self.root = only;
        }
        Some(removed)
    }

    /// Updates the record index of the item at `rank`.
    pub(super) fn set_record_index(&mut self, rank: usize, record: u32) {
        self.root.set_record_index(rank, record);
    }
}

impl Leaf {
    fn new() -> Box<Leaf> {
        Box::new(Leaf { scores: [0.0; LEAF_ITEMS], records: [0; LEAF_ITEMS], len: 0 })
    }

    fn item(&self, at: usize) -> TreeItem {
        TreeItem { score: self.scores[at], record: self.records[at] }
    }

    fn partition_point(&self, mut is_before: impl FnMut(TreeItem) -> bool) -> usize {
        let (mut low, mut high) = (0, usize::from(self.len));
        while low < high {
            let middle = low.midpoint(high);
            if is_before(self.item(middle)) { low = middle + 1 } else { high = middle }
        }
        low
    }

    fn insert(&mut self, at: usize, item: TreeItem) {
        let len = usize::from(self.len);
        self.scores.copy_within(at..len, at + 1);
        self.records.copy_within(at..len, at + 1);
        (self.scores[at], self.records[at]) = (item.score, item.record);
        self.len += 1;
    }

    fn remove(&mut self, at: usize) -> TreeItem {
        let (item, len) = (self.item(at), usize::from(self.len));
        self.scores.copy_within(at + 1..len, at);
        self.records.copy_within(at + 1..len, at);
        self.len -= 1;
        item
    }

    fn split_off(&mut self, at: usize) -> Box<Leaf> {
        let (mut right, len) = (Leaf::new(), usize::from(self.len));
        right.scores[..len - at].copy_from_slice(&self.scores[at..len]);
        right.records[..len - at].copy_from_slice(&self.records[at..len]);
        (self.len, right.len) = (at as u16, (len - at) as u16);
        right
    }

    fn append(&mut self, other: &Leaf) {
        let (len, more) = (usize::from(self.len), usize::from(other.len));
        self.scores[len..len + more].copy_from_slice(&other.scores[..more]);
        self.records[len..len + more].copy_from_slice(&other.records[..more]);
        self.len += other.len;
    }
}

impl Child {
    fn new(node: Node) -> Option<Child> {
        Some(Child { low: node.first_item()?, count: node.count(), node })
    }

    /// Updates `low` and `count` after the node has changed.
    fn refresh(&mut self) {
        self.count = self.node.count();
        if let Some(low) = self.node.first_item() {
            self.low = low;
        }
    }
}

impl Node {
    fn first_item(&self) -> Option<TreeItem> {
        match self {
            Node::Leaf(leaf) => (leaf.len > 0).then(|| leaf.item(0)),
            Node::Inner(children) => children.first().map(|child| child.low),
        }
    }

    fn count(&self) -> u32 {
        match self {
            Node::Leaf(leaf) => u32::from(leaf.len),
            Node::Inner(children) => children.iter().map(|child| child.count).sum(),
        }
    }

    /// Inserts an item into the subtree. If the node splits, returns its right half.
    fn insert(
        &mut self,
        rank: usize,
        item: TreeItem,
        rightmost: bool,
        census: &mut NodeCounts,
    ) -> Option<Node> {
        match self {
            Node::Leaf(leaf) => {
                let len = usize::from(leaf.len);
                if len < LEAF_ITEMS {
                    leaf.insert(rank, item);
                    return None;
                }
                census.leaves += 1;
                // Keep the old leaf full when inserting in ascending order.
                let at = if rightmost && rank == len { len } else { len / 2 };
                let mut right = leaf.split_off(at);
                if rank <= at && at < len {
                    leaf.insert(rank, item)
                } else {
                    right.insert(rank - at, item)
                }
                Some(Node::Leaf(right))
            }
            Node::Inner(children) => {
                let (at, within) = child_at_rank(children, rank, true)?;
                let last = children.len() - 1;
                let child = children.get_mut(at)?;
                let split = child.node.insert(within, item, rightmost && at == last, census);
                child.refresh();
                let right = split.and_then(Child::new)?;
                children.insert(at + 1, right);
                if children.len() <= CHILDREN {
                    return None;
                }
                census.inners += 1;
                let cut = if rightmost && at == last { CHILDREN } else { CHILDREN / 2 };
                let mut right = Vec::with_capacity(CHILDREN + 1);
                right.extend(children.drain(cut..));
                Some(Node::Inner(right))
            }
        }
    }

    fn remove(&mut self, rank: usize, census: &mut NodeCounts) -> Option<TreeItem> {
        match self {
            Node::Leaf(leaf) => (rank < usize::from(leaf.len)).then(|| leaf.remove(rank)),
            Node::Inner(children) => {
                let (at, within) = child_at_rank(children, rank, false)?;
                let child = children.get_mut(at)?;
                let removed = child.node.remove(within, census)?;
                child.refresh();
                merge(children, at, census);
                Some(removed)
            }
        }
    }

    fn set_record_index(&mut self, rank: usize, record: u32) {
        match self {
            Node::Leaf(leaf) => {
                if let Some(place) = leaf.records.get_mut(rank) {
                    *place = record;
                }
            }
            Node::Inner(children) => {
                if let Some((at, within)) = child_at_rank(children, rank, false)
                    && let Some(child) = children.get_mut(at)
                {
                    child.node.set_record_index(within, record);
                    child.refresh();
                }
            }
        }
    }

    /// Returns the node's length and capacity. These count items for a leaf, and children for an inner node.
    fn occupancy(&self) -> (usize, usize) {
        match self {
            Node::Leaf(leaf) => (usize::from(leaf.len), LEAF_ITEMS),
            Node::Inner(children) => (children.len(), CHILDREN),
        }
    }
}

/// Returns the child containing `rank` and the rank within it. For insertions, a child also covers the rank
/// just past its last item.
fn child_at_rank(children: &[Child], rank: usize, insertion: bool) -> Option<(usize, usize)> {
    let mut rest = rank;
    for (at, child) in children.iter().enumerate() {
        let count = child.count as usize;
        if rest < count || (insertion && rest == count) {
            return Some((at, rest));
        }
        rest -= count;
    }
    None
}

/// Rebalances after a removal from the child at `at`. An empty child is removed, and an underfull child is
/// merged with a sibling if a quarter of the merged node would remain free.
fn merge(children: &mut Vec<Child>, at: usize, census: &mut NodeCounts) {
    let fill = |at: usize| children.get(at).map(|child| child.node.occupancy());
    let Some((here, most)) = fill(at) else { return };
    if here == 0 {
        census.decrement(&children.remove(at).node);
        return;
    }
    let fits = |other: usize| fill(other).is_some_and(|(there, _)| here + there <= most * 3 / 4);
    let left = match at {
        _ if here > most / 4 => return,
        _ if at > 0 && fits(at - 1) => at - 1,
        _ if fits(at + 1) => at,
        _ => return,
    };
    let right = children.remove(left + 1);
    census.decrement(&right.node);
    let Some(child) = children.get_mut(left) else { return };
    match (&mut child.node, right.node) {
        (Node::Leaf(into), Node::Leaf(from)) => into.append(&from),
        (Node::Inner(into), Node::Inner(from)) => into.extend(from),
        // All leaves are at the same depth, so siblings always have the same type.
        _ => {}
    }
    child.refresh();
}

impl NodeCounts {
    const fn decrement(&mut self, node: &Node) {
        match node {
            Node::Leaf(_) => self.leaves -= 1,
            Node::Inner(_) => self.inners -= 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Validates the `low` and `count` fields, the depth and the node totals. Returns the depth, leaf count
    /// and inner node count.
    fn check(node: &Node, root: bool) -> (usize, usize, usize) {
        match node {
            Node::Leaf(leaf) => {
                assert!(root || leaf.len > 0, "an empty leaf");
                (1, 1, 0)
            }
            Node::Inner(children) => {
                assert!(!children.is_empty() && children.len() <= CHILDREN);
                let (mut depths, mut leaves, mut inners) = (vec![], 0, 1);
                for child in children {
                    assert_eq!((Some(child.low), child.count), (child.node.first_item(), child.node.count()));
                    let (depth, l, i) = check(&child.node, false);
                    depths.push(depth);
                    leaves += l;
                    inners += i;
                }
                assert!(depths.iter().all(|depth| *depth == depths[0]), "leaves of different depth");
                (depths[0] + 1, leaves, inners)
            }
        }
    }

    fn check_tree(tree: &Tree, model: &[TreeItem]) {
        let (_, leaves, inners) = check(&tree.root, true);
        assert_eq!(tree.census, NodeCounts { leaves, inners });
        assert_eq!(tree.len(), model.len());
        for (rank, item) in model.iter().enumerate() {
            assert_eq!(tree.get(rank), Some(*item));
        }
        assert_eq!(tree.get(model.len()), None);
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(24))]
        #[test]
        fn tree_matches_vector_model(
            grow in 1u32..9,
            steps in proptest::collection::vec((0u32..10, any::<u32>()), 0..6_000),
        ) {
            let (mut tree, mut model) = (Tree::default(), vec![]);
            for (number, (kind, at)) in steps.into_iter().enumerate() {
                let item = TreeItem { score: f64::from(at), record: number as u32 };
                if kind < grow || model.is_empty() {
                    let rank = at as usize % (model.len() + 1);
                    tree.insert(rank, item);
                    model.insert(rank, item);
                } else if kind == 9 {
                    let rank = at as usize % model.len();
                    tree.set_record_index(rank, 7);
                    model[rank].record = 7;
                } else {
                    let rank = at as usize % model.len();
                    prop_assert_eq!(tree.remove(rank), Some(model.remove(rank)));
                }
            }
            check_tree(&tree, &model);
            while let Some(item) = tree.remove(model.len() / 2) {
                prop_assert_eq!(item, model.remove(model.len() / 2));
            }
            check_tree(&tree, &[]);
        }

        #[test]
        fn partition_point_counts_preceding_items(mut scores in proptest::collection::vec(-50i32..50, 0..3_000), wanted in -60i32..60) {
            scores.sort_unstable();
            let mut tree = Tree::default();
            for (at, score) in scores.iter().enumerate() {
                tree.insert(at, TreeItem { score: f64::from(*score), record: at as u32 });
            }
            let expected = scores.partition_point(|score| *score < wanted);
            prop_assert_eq!(tree.partition_point(|item| item.score < f64::from(wanted)), expected);
        }
    }

    #[test]
    fn inserting_in_ascending_order_produces_full_leaf_nodes() {
        let mut tree = Tree::default();
        for n in 0..100_000u32 {
            tree.insert(n as usize, TreeItem { score: f64::from(n), record: n });
        }
        assert_eq!(tree.census.leaves, 100_000usize.div_ceil(LEAF_ITEMS));
        assert!(tree.memory_bytes() < 100_000 * 14);
        check(&tree.root, true);
    }
}
