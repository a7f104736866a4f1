//! Tests that compare a list against a deque and check malformed input and memory usage.

use std::collections::VecDeque;

use super::*;
use proptest::prelude::*;

#[derive(Debug, Clone)]
enum Step {
    Push(bool, usize),
    Pop(bool),
    Drop(bool, usize),
    Set(usize, usize),
    Insert(usize, usize),
    Remove(usize),
    RemoveEqual(usize, usize, bool),
    Recode,
}

/// Generates element lengths, including large ones that fill nodes quickly.
fn length() -> impl Strategy<Value = usize> {
    prop_oneof![3 => 0usize..5, 3 => 900usize..1_100, 1 => 8_000usize..9_000]
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        6 => (any::<bool>(), length()).prop_map(|(left, n)| Step::Push(left, n)),
        2 => any::<bool>().prop_map(Step::Pop),
        1 => (any::<bool>(), 0usize..12).prop_map(|(left, n)| Step::Drop(left, n)),
        1 => (0usize..60, length()).prop_map(|(at, n)| Step::Set(at, n)),
        3 => (0usize..60, length()).prop_map(|(at, n)| Step::Insert(at, n)),
        1 => (0usize..60).prop_map(Step::Remove),
        1 => (0usize..5, 0usize..3, any::<bool>()).prop_map(|(n, limit, left)| Step::RemoveEqual(n, limit, left)),
        1 => Just(Step::Recode),
    ]
}

fn end(left: bool) -> ListEnd {
    if left { ListEnd::Left } else { ListEnd::Right }
}

fn drop_from_model(model: &mut VecDeque<Vec<u8>>, left: bool, count: usize) {
    for _ in 0..count {
        if left {
            model.pop_front()
        } else {
            model.pop_back()
        };
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]
    #[test]
    fn list_matches_deque_model(steps in proptest::collection::vec(step(), 0..200)) {
        let mut list = List::default();
        let mut model: VecDeque<Vec<u8>> = VecDeque::new();
        for step in steps {
            let element = |length: usize| vec![b'x'; length];
            match step {
                Step::Push(left, n) => {
                    list.push(end(left), &element(n));
                    if left { model.push_front(element(n)) } else { model.push_back(element(n)) }
                }
                Step::Pop(left) => {
                    let expected = if left { model.pop_front() } else { model.pop_back() };
                    prop_assert_eq!(list.pop(end(left)), expected);
                }
                Step::Drop(left, count) => { list.drop_from_end(end(left), count); drop_from_model(&mut model, left, count); }
                Step::Set(at, n) => {
                    prop_assert_eq!(list.set(at, &element(n)), at < model.len());
                    if let Some(place) = model.get_mut(at) { *place = element(n); }
                }
                Step::Insert(at, n) => { list.insert(at, &element(n)); model.insert(at.min(model.len()), element(n)); }
                Step::Remove(at) => { list.remove(at); model.remove(at); }
                Step::RemoveEqual(n, limit, left) => {
                    let mut removed = 0;
                    while removed < limit {
                        let hit = if left { model.iter().position(|e| *e == element(n)) }
                            else { model.iter().rposition(|e| *e == element(n)) };
                        let Some(at) = hit else { break };
                        model.remove(at);
                        removed += 1;
                    }
                    prop_assert_eq!(list.remove_matching(&element(n), limit, end(left)), removed);
                }
                Step::Recode => {
                    let mut bytes = vec![];
                    list.encode(&mut bytes);
                    list = List::decode(&bytes).unwrap();
                }
            }
            prop_assert_eq!(list.len(), model.len());
            prop_assert!(list.iter_from(0).eq(model.iter().map(Vec::as_slice)));
            prop_assert!(list.iter_rev().eq(model.iter().rev().map(Vec::as_slice)));
            prop_assert_eq!(list.peek(ListEnd::Left), model.front().map(Vec::as_slice));
            prop_assert_eq!(list.peek(ListEnd::Right), model.back().map(Vec::as_slice));
            if let Repr::Many(nodes) = &list.repr {
                prop_assert!(nodes.ring.iter().all(|node| !node.is_empty()));
                prop_assert_eq!(nodes.memory_bytes, nodes.ring.iter().map(Packed::memory_bytes).sum::<usize>());
            }
        }
        for index in 0..=model.len() {
            prop_assert_eq!(list.get(index), model.get(index).map(Vec::as_slice));
            prop_assert_eq!(list.iter_from(index).next(), model.get(index).map(Vec::as_slice));
        }
    }

    #[test]
    fn decoding_arbitrary_input_never_panics(mut bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
        let _ = List::decode(&bytes);
        bytes.insert(0, codec::VERSION);
        let _ = List::decode(&bytes);
    }
}

#[test]
fn oversized_element_gets_its_own_node() {
    let mut list = List::default();
    let large = vec![1; LIST_NODE_BYTES_MAX * 3];
    for element in [&b"a"[..], &large, b"b"] {
        list.push(ListEnd::Right, element);
    }
    assert!(matches!(&list.repr, Repr::Many(nodes) if nodes.ring.len() == 3));
    assert_eq!(list.get(1), Some(large.as_slice()));
}

#[test]
fn drained_list_releases_memory() {
    let mut list = List::default();
    (0..100_000).for_each(|n: u32| list.push(ListEnd::Right, &n.to_le_bytes()));
    assert!(list.memory_bytes() < 100_000 * 7, "{}", list.memory_bytes());
    list.drop_from_end(ListEnd::Left, 99_999);
    assert!(list.memory_bytes() <= 2 * LIST_NODE_BYTES_MAX);
    list.drop_from_end(ListEnd::Left, 1);
    assert_eq!(list.memory_bytes(), 0);
}
