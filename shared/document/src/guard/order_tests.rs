//! Tests list ordering, in isolation and against the merge engine.

use proptest::prelude::*;
use proptest::sample::Index;
use shared::protocol::lib0::{write_byte_string, write_number};
use yrs::updates::decoder::Decode;
use yrs::{GetString, ReadTxn, Transact};

use super::*;

const LIST: u64 = 7;

impl Order {
    /// Returns a list's edits in order.
    fn list(&self, list: u64) -> Vec<Id> {
        let mut all = Vec::new();
        let (mut number, mut previous) = (self.heads.get(&list).copied().unwrap_or(NONE), NONE);
        while number != NONE {
            let span = self.span(number);
            assert_eq!(span.previous, previous);
            assert!(
                previous == NONE || self.span(previous).label < span.label,
                "labels should be increasing"
            );
            let client = self.client(span.first.author).unwrap();
            all.extend((span.first.clock..span.end()).map(|clock| Id { client, clock }));
            (previous, number) = (number, span.next);
        }
        all
    }
}

fn entry(client: ClientId, clock: u32, origin: Option<Id>, right_origin: Option<Id>) -> OrderEntry {
    OrderEntry { id: Id { client, clock }, len: 1, origin, right_origin, list: LIST }
}

fn add_entry(order: &mut Order, entry: &OrderEntry) -> Result<(), OrderRejection> {
    order.insert_entry(entry, &mut { usize::MAX })
}

/// An insertion. Its neighbors are given as list positions at the time of insertion. A neighbor can also be
/// the start or end of the list.
#[derive(Debug, Clone)]
struct Insert {
    client: ClientId,
    left: Index,
    right: Index,
    side_by_side: bool,
}

fn inserts(most: usize) -> impl Strategy<Value = Vec<Insert>> {
    let insert = (1..5u64, any::<Index>(), any::<Index>(), any::<bool>())
        .prop_map(|(client, left, right, side_by_side)| Insert { client, left, right, side_by_side });
    proptest::collection::vec(insert, 1..most)
}

/// Builds the entry for an insertion into `list`.
fn entry_for(insert: &Insert, list: &[Id], clock: u32) -> OrderEntry {
    let left = insert.left.index(list.len() + 1).checked_sub(1);
    let right = match (insert.side_by_side, left) {
        (true, None) => 0,
        (true, Some(left)) => left + 1,
        (false, _) => insert.right.index(list.len() + 1),
    };
    entry(insert.client, clock, left.map(|left| list[left]), list.get(right).copied())
}

fn next_clock(list: &[Id], client: ClientId) -> u32 {
    list.iter().filter(|id| id.client == client).count() as u32
}

fn char_for(id: Id) -> char {
    char::from_u32(0x4E00 + id.client as u32 * 64 + id.clock).unwrap()
}

fn as_update(entry: &OrderEntry) -> yrs::Update {
    let mut bytes = Vec::new();
    [1, 1, entry.id.client, u64::from(entry.id.clock)].into_iter().for_each(|n| write_number(&mut bytes, n));
    let sides = [entry.origin, entry.right_origin];
    bytes.push(4 | u8::from(sides[0].is_some()) << 7 | u8::from(sides[1].is_some()) << 6);
    for id in sides.into_iter().flatten() {
        write_number(&mut bytes, id.client);
        write_number(&mut bytes, u64::from(id.clock));
    }
    if sides == [None, None] {
        bytes.push(1);
        write_byte_string(&mut bytes, b"content");
    }
    write_byte_string(&mut bytes, char_for(entry.id).to_string().as_bytes());
    bytes.push(0);
    yrs::Update::decode_v1(&bytes).unwrap()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1_000))]

    #[test]
    fn ordering_always_matches_merge_engine(
        inserts in inserts(14),
        turns in proptest::collection::vec(any::<Index>(), 14),
    ) {
        let mut order = Order::default();
        let mut entered: Vec<OrderEntry> = Vec::new();
        for insert in &inserts {
            let list = order.list(LIST);
            let entry = entry_for(insert, &list, next_clock(&list, insert.client));
            match add_entry(&mut order, &entry) {
                Ok(()) => entered.push(entry),
                Err(refusal) => {
                    prop_assert_eq!(refusal, OrderRejection::Misplaced);
                    prop_assert!(!insert.side_by_side, "{:?}", entry);
                    prop_assert_eq!(order.list(LIST), list, "a rejected update should change nothing");
                }
            }
        }
        let list = order.list(LIST);
        prop_assert_eq!(list.len(), entered.len());
        // The same edits in a different order, each after its dependencies.
        let mut other = Order::default();
        let doc = yrs::Doc::new();
        let mut rest = entered;
        for turn in &turns {
            let known = other.list(LIST);
            let comes = |entry: &OrderEntry| {
                entry.id.clock == next_clock(&known, entry.id.client)
                    && [entry.origin, entry.right_origin].iter().flatten().all(|id| known.contains(id))
            };
            let ready: Vec<usize> = (0..rest.len()).filter(|at| comes(&rest[*at])).collect();
            if ready.is_empty() {
                break;
            }
            let entry = rest.remove(ready[turn.index(ready.len())]);
            prop_assert_eq!(add_entry(&mut other, &entry), Ok(()));
            doc.transact_mut().apply_update(as_update(&entry)).unwrap();
        }
        prop_assert!(rest.is_empty());
        prop_assert_eq!(&other.list(LIST), &list);
        let txn = doc.transact();
        let shown = txn.get_text("content").unwrap().get_string(&txn);
        prop_assert_eq!(shown, list.into_iter().map(char_for).collect::<String>());
    }

    #[test]
    fn removing_edits_clears_all_their_state(before in inserts(12), after in inserts(12)) {
        let mut order = Order::default();
        let enter_all = |order: &mut Order, inserts: &[Insert]| {
            for insert in inserts {
                let list = order.list(LIST);
                let clock = next_clock(&list, insert.client);
                let _ = add_entry(order, &entry_for(insert, &list, clock));
            }
        };
        enter_all(&mut order, &before);
        let list = order.list(LIST);
        enter_all(&mut order, &after);
        for client in 1..5 {
            order.truncate(client, next_clock(&list, client), |_| LIST);
        }
        prop_assert_eq!(order.list(LIST), list.clone());
        // Later edits produce the same list as if the removed ones had never existed.
        let mut plain = Order::default();
        enter_all(&mut plain, &before);
        enter_all(&mut plain, &after);
        enter_all(&mut order, &after);
        prop_assert_eq!(order.list(LIST), plain.list(LIST));
    }
}

#[test]
fn consecutive_keystrokes_share_one_span() {
    let mut order = Order::default();
    for clock in 0..1_000 {
        let origin = u32::checked_sub(clock, 1).map(|clock| Id { client: 1, clock });
        add_entry(&mut order, &entry(1, clock, origin, None)).unwrap();
    }
    assert_eq!(order.spans.len(), 1);
    let middle = [Id { client: 1, clock: 499 }, Id { client: 1, clock: 500 }].map(Some);
    add_entry(&mut order, &entry(2, 0, middle[0], middle[1])).unwrap();
    assert_eq!(order.spans.len(), 3);
    assert_eq!(order.list(LIST)[500], Id { client: 2, clock: 0 });
}

#[test]
fn repeated_inserts_at_one_position_never_exhaust_order_labels() {
    let mut order = Order::default();
    let first = Id { client: 1, clock: 0 };
    add_entry(&mut order, &entry(1, 0, None, None)).unwrap();
    add_entry(&mut order, &entry(2, 0, Some(first), None)).unwrap();
    let mut right = Id { client: 2, clock: 0 };
    for clock in 0..5_000 {
        add_entry(&mut order, &entry(3, clock, Some(first), Some(right))).unwrap();
        right = Id { client: 3, clock };
    }
    // `list` checks that the labels increase.
    assert_eq!(order.list(LIST).len(), 5_002);
}

#[test]
fn number_of_neighbor_comparisons_is_limited() {
    let mut order = Order::default();
    let mut looks = 100;
    let crowd = (1..100).map(|client| order.insert_entry(&entry(client, 0, None, None), &mut looks));
    let entered = crowd.take_while(Result::is_ok).count();
    // The first edit needs no comparisons, the second needs one, and the third needs two.
    assert_eq!(entered, 14);
    assert_eq!(order.list(LIST).len(), 14);
}
