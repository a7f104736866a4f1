//! Tests crafted edits whose neighbors were never adjacent. Peers must end up with the same text whether they
//! received the edits one by one, received them in another order, or loaded a snapshot.

use proptest::prelude::*;
use proptest::sample::Index;
use shared::protocol::lib0::{write_byte_string, write_number};

use super::*;
use crate::{DocumentKind, text};

/// A character and its claimed left and right neighbors, given as indexes into the earlier characters.
#[derive(Debug, Clone)]
struct CraftedChar {
    client: u64,
    left: Option<Index>,
    right: Option<Index>,
}

type EditId = (u64, u64);

fn crafted_chars() -> impl Strategy<Value = Vec<CraftedChar>> {
    let side = || proptest::option::weighted(0.7, any::<Index>());
    let letter =
        (1..5u64, side(), side()).prop_map(|(client, left, right)| CraftedChar { client, left, right });
    proptest::collection::vec(letter, 1..12)
}

/// Returns each character's id, dependencies and update.
fn updates(letters: &[CraftedChar]) -> Vec<(EditId, Vec<EditId>, Vec<u8>)> {
    let mut made: Vec<(EditId, Vec<EditId>, Vec<u8>)> = Vec::new();
    for letter in letters {
        let clock = made.iter().filter(|((client, _), ..)| *client == letter.client).count() as u64;
        let pick = |index: &Option<Index>| match index {
            Some(index) if !made.is_empty() => Some(made[index.index(made.len())].0),
            _ => None,
        };
        let (left, right) = (pick(&letter.left), pick(&letter.right));
        let mut bytes = Vec::new();
        [1, 1, letter.client, clock].into_iter().for_each(|n| write_number(&mut bytes, n));
        bytes.push(4 | u8::from(left.is_some()) << 7 | u8::from(right.is_some()) << 6);
        for (client, clock) in [left, right].into_iter().flatten() {
            write_number(&mut bytes, client);
            write_number(&mut bytes, clock);
        }
        if (left, right) == (None, None) {
            bytes.push(1);
            write_byte_string(&mut bytes, b"content");
        }
        let shown = char::from(b'A' + made.len() as u8);
        write_byte_string(&mut bytes, shown.to_string().as_bytes());
        bytes.push(0);
        let own = clock.checked_sub(1).map(|clock| (letter.client, clock));
        made.push(((letter.client, clock), [left, right, own].into_iter().flatten().collect(), bytes));
    }
    made
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    #[test]
    fn peers_converge_despite_edits_with_forged_neighbor_ids(
        letters in crafted_chars(),
        turns in proptest::collection::vec(any::<Index>(), 12),
    ) {
        let mut rest = updates(&letters);
        let mut live = Document::new(DocumentKind::Text, 100);
        for (_, _, update) in &rest {
            prop_assert!(live.apply(update).is_ok());
        }
        let read = text::plain_text(&live).unwrap();
        let loaded = Document::load(DocumentKind::Text, 101, &live.snapshot().unwrap()).unwrap();
        prop_assert_eq!(text::plain_text(&loaded).unwrap(), read.clone(), "the text differs after loading a snapshot");

        let mut other = Document::new(DocumentKind::Text, 102);
        for turn in turns {
            let known = |(client, clock): &EditId| u64::from(other.clock(*client)) > *clock;
            let ready: Vec<usize> = (0..rest.len()).filter(|at| rest[*at].1.iter().all(known)).collect();
            if let Some(last) = ready.len().checked_sub(1) {
                let (.., update) = rest.remove(ready[turn.index(last + 1)]);
                prop_assert!(other.apply(&update).is_ok());
            }
        }
        prop_assert!(rest.is_empty());
        prop_assert_eq!(text::plain_text(&other).unwrap(), read, "the text depends on the update order");
        prop_assert_eq!(other.state_vector(), live.state_vector());
    }
}

#[test]
fn garbage_that_extends_known_edits_is_not_misplaced() {
    use yrs::{Map, MapPrelim, WriteTxn};

    let mut client = Document::new(DocumentKind::Text, 1);
    let create = |txn: &mut yrs::TransactionMut<'_>| {
        txn.get_or_insert_map("map").insert(txn, "card", MapPrelim::from([("a", 1)]))
    };
    let (card, created) = client.edit(create).unwrap();
    let mut service = Document::new(DocumentKind::Text, 2);
    service.accept(&created.unwrap()).unwrap();

    client.edit(|txn| card.insert(txn, "b", 2)).unwrap();
    client.edit(|txn| txn.get_or_insert_map("map").remove(txn, "card")).unwrap();
    // As Yjs encodes it: the deleted card, and one block of garbage for both of its keys.
    let state = [&[1, 2, 1, 0, 33, 1, 3][..], b"map", &[4], b"card", &[1, 0, 2, 1, 1, 1, 0, 3]].concat();
    assert_eq!(service.accept(&state), Ok(ApplyOutcome::New));
    assert_eq!(service.revision(), client.revision());
}
