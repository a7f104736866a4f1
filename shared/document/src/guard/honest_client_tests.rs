//! Tests with well-behaved clients that each have their own replica and do not use the guard. Regardless of
//! delivery order, none of their updates is rejected, altered or left pending forever, and the guarded
//! document converges with their replicas.

use std::sync::Arc;

use proptest::prelude::*;
use proptest::sample::Index;
use shared::limits::{MESSAGE_BYTES_MAX, UPDATE_BLOCKS_MAX};
use yrs::undo::{Options, UndoManager};
use yrs::updates::decoder::Decode;
use yrs::{Array, Doc, GetString, Map, ReadTxn, Text, TextRef, Transact, TransactionMut, WriteTxn};

use super::*;
use crate::{DocumentKind, text};

const PEOPLE: usize = 4;

/// A stock yrs client with undo.
struct HonestClient {
    doc: Doc,
    content: TextRef,
    undo: UndoManager<()>,
    outbox: Arc<parking_lot::Mutex<Vec<Vec<u8>>>>,
}

impl HonestClient {
    fn new(id: u64) -> HonestClient {
        let options = yrs::Options {
            offset_kind: yrs::OffsetKind::Utf16,
            ..yrs::Options::with_client_id(yrs::ClientID::new(id))
        };
        let doc = Doc::with_options(options);
        let content = doc.get_or_insert_text("content");
        let mut undo = UndoManager::with_options(Options {
            capture_timeout_millis: 0,
            tracked_origins: ["me".into()].into(),
            timestamp: Arc::new(|| 1),
            ..Options::default()
        });
        undo.expand_scope(&doc, &content);
        undo.expand_scope(&doc, &doc.get_or_insert_array("list"));
        let outbox: Arc<parking_lot::Mutex<Vec<Vec<u8>>>> = Arc::default();
        let sink = outbox.clone();
        doc.observe_update_v1("outbox", move |txn, event| {
            if txn.origin().is_none_or(|origin| *origin != "others".into()) {
                sink.lock().push(event.update.clone());
            }
        })
        .unwrap();
        HonestClient { doc, content, undo, outbox }
    }

    fn edit(&self, change: impl FnOnce(&TextRef, &mut TransactionMut<'_>)) {
        change(&self.content, &mut self.doc.transact_mut_with("me"));
    }

    fn receive(&self, update: &[u8]) {
        let update = yrs::Update::decode_v1(update).unwrap();
        self.doc.transact_mut_with("others").apply_update(update).unwrap();
    }

    fn sync_from(&self, other: &HonestClient) {
        let known = self.doc.transact().state_vector();
        let delta = other.doc.transact().encode_state_as_update_v1(&known);
        self.receive(&delta);
    }

    fn read(&self) -> String {
        self.content.get_string(&self.doc.transact())
    }
}

#[derive(Debug, Clone)]
enum ClientAction {
    Type(Index, String),
    Delete(Index, u32),
    Bold(Index, u32),
    List(Index),
    Nest(Index),
    Drop(Index),
    Title(String),
    Undo,
    Redo,
    /// Receives another client's edits.
    Meet(usize),
    /// Sends the whole document, including remote edits, like a client that was offline.
    SendAll,
}

fn actions() -> impl Strategy<Value = Vec<(usize, ClientAction)>> {
    let act = prop_oneof![
        8 => (any::<Index>(), "[a-z😀]{1,4}").prop_map(|(at, typed)| ClientAction::Type(at, typed)),
        4 => (any::<Index>(), 1..5u32).prop_map(|(at, len)| ClientAction::Delete(at, len)),
        1 => (any::<Index>(), 1..5u32).prop_map(|(at, len)| ClientAction::Bold(at, len)),
        1 => any::<Index>().prop_map(ClientAction::List),
        1 => any::<Index>().prop_map(ClientAction::Nest),
        1 => any::<Index>().prop_map(ClientAction::Drop),
        1 => "[a-z]{1,3}".prop_map(ClientAction::Title),
        2 => Just(ClientAction::Undo),
        1 => Just(ClientAction::Redo),
        3 => (0..PEOPLE).prop_map(ClientAction::Meet),
        1 => Just(ClientAction::SendAll),
    ];
    proptest::collection::vec((0..PEOPLE, act), 1..50)
}

fn perform(people: &mut [HonestClient], who: usize, act: ClientAction) {
    if let ClientAction::Meet(other) = act {
        return people[who].sync_from(&people[other]);
    }
    let person = &mut people[who];
    match act {
        ClientAction::Type(at, typed) => person.edit(|content, txn| {
            let len = content.len(txn);
            content.insert(txn, at.index(len as usize + 1) as u32, &typed);
        }),
        ClientAction::Delete(at, deleted) => person.edit(|content, txn| {
            let len = content.len(txn);
            let at = at.index(len as usize + 1) as u32;
            content.remove_range(txn, at, deleted.min(len - at));
        }),
        ClientAction::Bold(at, bold) => person.edit(|content, txn| {
            let len = content.len(txn);
            let at = at.index(len as usize + 1) as u32;
            content.format(txn, at, bold.min(len - at), [("bold".into(), true.into())].into());
        }),
        ClientAction::List(at) => person.edit(|_, txn| {
            let list = txn.get_or_insert_array("list");
            let len = list.len(txn) as usize;
            list.insert(txn, at.index(len + 1) as u32, 1.5);
        }),
        ClientAction::Nest(at) => person.edit(|_, txn| {
            let list = txn.get_or_insert_array("list");
            let len = list.len(txn) as usize;
            let nested = list.insert(txn, at.index(len + 1) as u32, yrs::ArrayPrelim::from([1, 2]));
            nested.insert(txn, 1, 3);
        }),
        ClientAction::Drop(at) => person.edit(|_, txn| {
            let list = txn.get_or_insert_array("list");
            match list.len(txn) as usize {
                0 => {}
                len => list.remove(txn, at.index(len) as u32),
            }
        }),
        ClientAction::Title(title) => person.edit(|_, txn| {
            txn.get_or_insert_map("meta").insert(txn, "title", title);
        }),
        ClientAction::Undo => drop(person.undo.undo_blocking()),
        ClientAction::Redo => drop(person.undo.redo_blocking()),
        ClientAction::SendAll => {
            let all = person.doc.transact().encode_state_as_update_v1(&yrs::StateVector::default());
            person.outbox.lock().push(all);
        }
        ClientAction::Meet(_) => {}
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, max_shrink_iters: 4_000, ..ProptestConfig::default() })]

    #[test]
    fn valid_updates_are_accepted_in_any_order(
        acts in actions(),
        turns in proptest::collection::vec(any::<Index>(), 80),
    ) {
        let mut people: Vec<HonestClient> = (1..=PEOPLE as u64).map(HonestClient::new).collect();
        for (who, what) in acts {
            perform(&mut people, who, what);
        }
        let mut sent: Vec<Vec<u8>> = people.iter().flat_map(|person| person.outbox.lock().clone()).collect();
        let bare = HonestClient::new(50);
        let all_updates = sent.clone();
        let (mut strict, mut lenient) = (Document::new(DocumentKind::Text, 51), Document::new(DocumentKind::Text, 52));
        // From now on, the revision is updated with each edit instead of being computed.
        prop_assert_eq!(strict.revision(), lenient.revision());
        let mut again: Vec<Vec<u8>> = Vec::new();
        for turn in turns.iter().cycle() {
            if sent.is_empty() {
                break;
            }
            let update = sent.remove(turn.index(sent.len()));
            bare.receive(&update);
            let applied = lenient.apply(&update);
            prop_assert!(matches!(applied, Ok(ApplyOutcome::New | ApplyOutcome::Known | ApplyOutcome::Waits)), "{applied:?}");
            // An unpublished update with missing dependencies is dropped, so its author resends it.
            again.push(update);
            for _ in 0..again.len() {
                let update = again.remove(0);
                match strict.accept(&update) {
                    Ok(ApplyOutcome::Waits) => again.push(update),
                    applied => prop_assert!(matches!(applied, Ok(ApplyOutcome::New | ApplyOutcome::Known)), "{applied:?}"),
                }
            }
            prop_assert_eq!(strict.pending_count(), 0);
        }
        while !again.is_empty() {
            let before = again.len();
            again.retain(|update| strict.accept(update) == Ok(ApplyOutcome::Waits));
            prop_assert!(again.len() < before, "nothing should be pending once all updates have arrived");
        }
        // yrs can leave an update pending although its dependencies have arrived, until it is sent again.
        for _ in 0..all_updates.len() {
            if bare.doc.transact().has_missing_updates() {
                for update in &all_updates {
                    bare.receive(update);
                }
            }
        }
        for document in [&strict, &lenient] {
            prop_assert_eq!(
                document.pending_count(),
                0,
                "nothing should be pending once all updates have arrived"
            );
            prop_assert_eq!(text::content_text(document).unwrap(), bare.read());
            let snapshot = document.snapshot().unwrap();
            let loaded = Document::load(DocumentKind::Text, 53, &snapshot).unwrap();
            prop_assert_eq!(document.revision(), loaded.revision());
            let mut late = Document::new(DocumentKind::Text, 54);
            late.revision().unwrap();
            late.apply(&snapshot).unwrap();
            prop_assert_eq!(late.revision(), loaded.revision(), "content that arrives deleted should count");
            prop_assert_eq!(text::content_text(&loaded).unwrap(), bare.read());
            prop_assert_eq!(text::plain_text(&loaded).unwrap(), text::plain_text(document).unwrap());
        }
    }
}

/// Tests the worst case in legitimate use: two users repeatedly insert at the head of a list without
/// receiving each other's edits.
#[test]
fn merges_many_offline_inserts_at_same_position() {
    let people = [HonestClient::new(1), HonestClient::new(2)];
    for person in &people {
        for _ in 0..1_000 {
            person.edit(|content, txn| content.insert(txn, 0, "x"));
        }
    }
    let mut document = Document::new(DocumentKind::Text, 9);
    for person in &people {
        let all = person.doc.transact().encode_state_as_update_v1(&yrs::StateVector::default());
        assert!(all.len() < MESSAGE_BYTES_MAX && 1_000 < UPDATE_BLOCKS_MAX);
        assert_eq!(document.accept(&all), Ok(ApplyOutcome::New));
    }
    people[0].sync_from(&people[1]);
    assert_eq!(text::content_text(&document).unwrap(), people[0].read());
}
