//! Tests the guarded document with both valid and maliciously crafted updates.

use proptest::prelude::*;
use shared::protocol::lib0::{write_byte_string, write_number};
use yrs::updates::decoder::Decode;
use yrs::updates::encoder::Encode;
use yrs::{Array, Doc, GetString, Map, ReadTxn, Text, Transact, WriteTxn};

use super::*;
use crate::update::UpdateValidationError;
use crate::{DocumentKind, text};

/// Creates a well-behaved Yjs client.
fn client(id: u64) -> Doc {
    let options = yrs::Options {
        offset_kind: yrs::OffsetKind::Utf16,
        ..yrs::Options::with_client_id(yrs::ClientID::new(id))
    };
    Doc::with_options(options)
}

fn insert(doc: &Doc, at: u32, letters: &str) -> Vec<u8> {
    let mut txn = doc.transact_mut();
    let content = txn.get_or_insert_text("content");
    content.insert(&mut txn, at, letters);
    txn.encode_update_v1()
}

fn delete(doc: &Doc, at: u32, len: u32) -> Vec<u8> {
    let mut txn = doc.transact_mut();
    let content = txn.get_or_insert_text("content");
    content.remove_range(&mut txn, at, len);
    txn.encode_update_v1()
}

fn document_text(document: &Document) -> String {
    text::content_text(document).unwrap()
}

fn is_sanitized(applied: Result<ApplyOutcome, UpdateValidationError>) -> bool {
    matches!(applied, Ok(ApplyOutcome::Cleaned(_)))
}

/// A hand-encoded update.
struct CraftedUpdate(Vec<u8>);

impl CraftedUpdate {
    /// Starts an update with `count` blocks from one client, beginning at this clock.
    fn blocks(count: u64, client: u64, clock: u64) -> CraftedUpdate {
        let mut bytes = Vec::new();
        [1, count, client, clock].into_iter().for_each(|n| write_number(&mut bytes, n));
        CraftedUpdate(bytes)
    }

    fn byte(mut self, byte: u8) -> CraftedUpdate {
        self.0.push(byte);
        self
    }

    fn numbers(mut self, numbers: &[u64]) -> CraftedUpdate {
        numbers.iter().for_each(|n| write_number(&mut self.0, *n));
        self
    }

    fn text(mut self, text: &str) -> CraftedUpdate {
        write_byte_string(&mut self.0, text.as_bytes());
        self
    }

    /// Finishes the update with no deletions.
    fn finish(self) -> Vec<u8> {
        self.byte(0).0
    }
}

#[test]
fn batch_applies_pending_updates_as_soon_as_they_are_ready() {
    let (mut document, ana) = (Document::new(DocumentKind::Text, 0), client(1));
    let mut updates: Vec<Vec<u8>> =
        (0..shared::limits::PENDING_UPDATES_MAX as u32 + 9).map(|at| insert(&ana, at, "x")).collect();
    updates.swap(0, 1);
    let updates: Vec<&[u8]> = updates.iter().map(|update| &update[..]).collect();
    let applied = document.apply_all(&updates);
    assert_eq!(applied[0], Ok(ApplyOutcome::Waits));
    assert!(applied.iter().all(Result::is_ok) && document.pending_updates().next().is_none());
    assert_eq!(document_text(&document).len(), updates.len());
}

#[test]
fn edits_from_two_users_merge_and_survive_a_snapshot() {
    let (ana, ben) = (client(1), client(2));
    let mut document = Document::new(DocumentKind::Text, 9);
    assert_eq!(document.apply(&insert(&ana, 0, "hello")), Ok(ApplyOutcome::New));
    assert_eq!(document.apply(&insert(&ben, 0, "world")), Ok(ApplyOutcome::New));
    assert_eq!(document.apply(&delete(&ana, 0, 1)), Ok(ApplyOutcome::Known));
    assert_eq!(document_text(&document).len(), 9);
    let again = Document::load(DocumentKind::Text, 10, &document.snapshot().unwrap()).unwrap();
    assert_eq!(document_text(&again), document_text(&document));
    assert_eq!(again.state_vector(), document.state_vector());
    assert_eq!(document.state_vector(), [(1, 5), (2, 5)].into_iter().collect());
}

#[test]
fn duplicate_edit_is_reported_as_already_known() {
    let ana = client(1);
    let mut document = Document::new(DocumentKind::Text, 9);
    let update = insert(&ana, 0, "a");
    assert_eq!(document.apply(&update), Ok(ApplyOutcome::New));
    assert_eq!(document.apply(&update), Ok(ApplyOutcome::Known));
}

#[test]
fn deduplicated_update_is_self_contained() {
    let ana = client(1);
    let (mut document, mut other) =
        (Document::new(DocumentKind::Text, 9), Document::new(DocumentKind::Text, 8));
    for update in [insert(&ana, 0, "hello"), delete(&ana, 1, 1)] {
        document.apply(&update).unwrap();
        other.apply(&update).unwrap();
    }
    insert(&ana, 4, " world");
    delete(&ana, 0, 1);
    let everything = ana.transact().encode_state_as_update_v1(&yrs::StateVector::default());
    let (applied, delta) = document.apply_with_delta(&everything).unwrap();
    let delta = delta.unwrap();
    assert!(applied == ApplyOutcome::New && delta.len() < everything.len(), "{delta:?} of {everything:?}");
    assert_eq!(other.apply(&delta), Ok(ApplyOutcome::New));
    assert_eq!((document_text(&document), document_text(&other)), ("llo world".into(), "llo world".into()));
    assert_eq!(
        document.apply_with_delta(&everything),
        Ok((ApplyOutcome::Known, None)),
        "all deletions should already be applied"
    );
    let deletion = delete(&ana, 0, 1);
    assert!(
        matches!(document.apply_with_delta(&deletion), Ok((ApplyOutcome::Known, Some(_)))),
        "a new deletion should produce a delta"
    );
}

#[test]
fn insertions_and_deletions_are_deferred_until_dependencies_arrive() {
    let (ana, ben) = (client(1), client(2));
    let first = insert(&ana, 0, "abc");
    ben.transact_mut().apply_update(yrs::Update::decode_v1(&first).unwrap()).unwrap();
    let second = insert(&ana, 3, "def");
    let deletion = delete(&ben, 0, 1);
    let answer = insert(&ben, 1, "!");
    let mut document = Document::new(DocumentKind::Text, 9);
    for update in [&second, &deletion, &answer] {
        assert_eq!(document.apply(update), Ok(ApplyOutcome::Waits));
    }
    assert_eq!(document.pending_count(), 3);
    assert!(document.state_vector().is_empty());
    assert_eq!(document.apply(&first), Ok(ApplyOutcome::New));
    assert_eq!(document.pending_count(), 0);
    assert_eq!(document_text(&document), "b!cdef");
}

#[test]
fn deletion_of_unknown_edits_stays_pending() {
    let ana = client(1);
    let mut document = Document::new(DocumentKind::Text, 9);
    document.apply(&insert(&ana, 0, "abc")).unwrap();
    // No blocks. Deletions for one client, id 1: one range starting at 3, of length one million.
    let deletion = CraftedUpdate(Vec::new()).numbers(&[0, 1, 1, 1, 3, 1_000_000]).0;
    assert_eq!(document.apply(&deletion), Ok(ApplyOutcome::Waits));
    document.apply(&insert(&ana, 3, "def")).unwrap();
    assert_eq!(document_text(&document), "abcdef");
}

#[test]
fn rejects_mutually_dependent_updates() {
    // Client 1 depends on client 2, which depends on client 1.
    let crafted = CraftedUpdate(Vec::new())
        .numbers(&[2])
        .numbers(&[1, 2, 0])
        .byte(0x84)
        .numbers(&[1, 0])
        .text("x")
        .numbers(&[1, 1, 0])
        .byte(0x84)
        .numbers(&[2, 0])
        .text("y")
        .finish();
    let mut document = Document::new(DocumentKind::Text, 9);
    assert_eq!(document.apply(&crafted), Err(UpdateValidationError::OwnFuture));
    assert!(document.state_vector().is_empty());
}

#[test]
fn discards_blocks_with_invalid_neighbor_or_parent_ids() {
    let ana = client(1);
    let mut document = Document::new(DocumentKind::Text, 9);
    document.apply(&insert(&ana, 0, "abc")).unwrap();
    let other = CraftedUpdate::blocks(1, 2, 0).byte(0x04).numbers(&[1]).text("other").text("z").finish();
    assert_eq!(document.apply(&other), Ok(ApplyOutcome::New));
    let crossed = CraftedUpdate::blocks(1, 3, 0).byte(0xC4).numbers(&[1, 0, 2, 0]).text("x").finish();
    assert!(is_sanitized(document.apply(&crossed)));
    let child_of_a_letter = CraftedUpdate::blocks(1, 3, 1).byte(0x04).numbers(&[0, 1, 1]).text("x").finish();
    assert!(is_sanitized(document.apply(&child_of_a_letter)));
    assert_eq!(document_text(&document), "abc");
    assert_eq!(document.clock(3), 2, "the clock should advance so that peers agree");
    document.snapshot().unwrap();
}

#[test]
fn embedded_values_round_trip() {
    let ana = client(1);
    let (mut document, mut window) =
        (Document::new(DocumentKind::Text, 9), crate::TextDocument::new(8).unwrap());
    let first = insert(&ana, 0, "ab");
    // After "a": null, an object with two keys, and a BigInt. After them, a subdocument.
    let values = CraftedUpdate::blocks(2, 3, 0)
        .byte(0xC8)
        .numbers(&[1, 0, 1, 1, 3, 126, 118, 2])
        .text("z")
        .byte(126)
        .text("a")
        .numbers(&[126, 122, 0, 0, 0, 0, 0, 0, 0, 5])
        .byte(0xC9)
        .numbers(&[3, 2, 1, 1])
        .text("guid")
        .numbers(&[118, 0])
        .finish();
    for update in [&first, &values] {
        assert_eq!(document.accept(update), Ok(ApplyOutcome::New));
        assert_eq!(window.apply(&[update]).1, [Ok(ApplyOutcome::New)]);
    }
    assert_eq!(window.visible().to_string(), "a\u{FFFC}\u{FFFC}\u{FFFC}\u{FFFC}b");
    let written = window.document().encode_since(&[(1, 2)].into_iter().collect()).unwrap();
    let parts: [&[u8]; 3] =
        [&[118, 2, 1, b'z', 126, 1, b'a', 126], &[122, 0, 0, 0, 0, 0, 0, 0, 5], b"\x04guid\x76\0"];
    for part in parts {
        assert!(written.windows(part.len()).any(|bytes| bytes == part), "{part:?} in {written:?}");
    }
    let update = window.splice(1, 4, "!", 0).unwrap().unwrap();
    document.apply(&update).unwrap();
    assert_eq!(document_text(&document), "a!b");
    document.snapshot().unwrap();
}

#[test]
fn misplaced_edit_is_rejected_or_sanitized() {
    let mut document = Document::new(DocumentKind::Text, 9);
    document.apply(&insert(&client(1), 0, "abc")).unwrap();
    // The crafted edit specifies "c" as its left neighbor and "a" as its right neighbor.
    let crafted = CraftedUpdate::blocks(2, 3, 0)
        .byte(0xC4)
        .numbers(&[1, 2, 1, 0])
        .text("x")
        .byte(0x84)
        .numbers(&[1, 2])
        .text("y")
        .finish();
    assert_eq!(document.accept(&crafted), Err(UpdateValidationError::Misplaced));
    assert_eq!(document.accept_with_delta(&crafted), Err(UpdateValidationError::Misplaced));
    assert_eq!(
        (document.clock(3), document_text(&document)),
        (0, "abc".into()),
        "a rejected update should change nothing"
    );
    let Ok(ApplyOutcome::Cleaned(cleaned)) = document.apply(&crafted) else {
        panic!("expected the update to be cleaned")
    };
    assert_eq!((document.clock(3), document_text(&document)), (2, "abcy".into()));
    let bare = client(4);
    let first = insert(&client(1), 0, "abc");
    for update in [first, cleaned] {
        bare.transact_mut().apply_update(yrs::Update::decode_v1(&update).unwrap()).unwrap();
    }
    let txn = bare.transact();
    assert_eq!(
        txn.get_text("content").unwrap().get_string(&txn),
        "abcy",
        "a client without the guard should see the same text"
    );
}

#[test]
fn nesting_limit_applies_across_updates() {
    let mut document = Document::new(DocumentKind::Text, 9);
    let first = CraftedUpdate::blocks(1, 1, 0).byte(0x07).numbers(&[1]).text("deep").byte(0).finish();
    assert_eq!(document.apply(&first), Ok(ApplyOutcome::New));
    let nested = |clock: u64| {
        CraftedUpdate::blocks(1, 1, clock).byte(0x07).numbers(&[0, 1, clock - 1]).byte(0).finish()
    };
    let deepest = (1..1_000).find(|clock| is_sanitized(document.apply(&nested(*clock))));
    assert_eq!(deepest, Some(shared::limits::UPDATE_NESTING_MAX as u64));
    document.snapshot().unwrap();
    let read = text::plain_text(&document).unwrap();
    assert_eq!(read.matches("[]").count(), 1, "the whole document should be read: {read}");
}

#[test]
fn rejected_update_has_no_side_effects() {
    let mut document = Document::new(DocumentKind::Text, 9);
    // The first block is valid. The second client depends on itself via the first.
    let mixed = CraftedUpdate(Vec::new())
        .numbers(&[2])
        .numbers(&[2, 1, 0])
        .byte(0x04)
        .numbers(&[1])
        .text("content")
        .text("ab")
        .byte(0x84)
        .numbers(&[2, 0])
        .text("c")
        .numbers(&[1, 2, 0])
        .byte(0x84)
        .numbers(&[1, 2])
        .text("d")
        .finish();
    assert_eq!(document.apply(&mixed), Err(UpdateValidationError::OwnFuture));
    assert!(document.state_vector().is_empty());
    assert_eq!(document.apply(&insert(&client(1), 0, "abc")), Ok(ApplyOutcome::New));
    assert_eq!(document_text(&document), "abc");
}

#[test]
fn batched_updates_are_validated_individually() {
    let ana = client(1);
    let (first, second) = (insert(&ana, 0, "ab"), insert(&ana, 2, "cd"));
    let mut document = Document::new(DocumentKind::Text, 9);
    let results = document.apply_all(&[&first, &[9, 9, 9], &second, &first]);
    assert_eq!(results[0], Ok(ApplyOutcome::New));
    assert!(results[1].is_err());
    assert_eq!(results[2..], [Ok(ApplyOutcome::New), Ok(ApplyOutcome::Known)]);
    assert_eq!(document_text(&document), "abcd");
}

#[test]
fn rebuilds_document_from_snapshot_and_log() {
    let ana = client(1);
    let mut document = Document::new(DocumentKind::Text, 9);
    document.apply(&insert(&ana, 0, "ab")).unwrap();
    let snapshot = document.snapshot().unwrap();
    let log = [insert(&ana, 2, "cd"), vec![1, 2, 3], insert(&ana, 4, "ef")];
    let log: Vec<&[u8]> = log.iter().map(|update| &update[..]).collect();
    let rebuilt = rebuild(DocumentKind::Text, 10, &snapshot, &log).unwrap();
    assert_eq!(document_text(&rebuilt.document), "abcdef");
    assert!(rebuilt.culprits.is_empty(), "a rejected update should not corrupt the document");
}

#[test]
fn repeated_overwrites_keep_maps_and_nested_types_valid() {
    let ana = client(1);
    let mut document = Document::new(DocumentKind::Sheet, 9);
    for round in 0..20 {
        let mut txn = ana.transact_mut();
        let map = txn.get_or_insert_map("sheets");
        map.insert(&mut txn, "k", yrs::MapPrelim::from([("inner", round)]));
        let inner = map.insert(&mut txn, "list", yrs::ArrayPrelim::from([1, 2, 3]));
        inner.insert(&mut txn, 0, 5);
        let update = txn.encode_update_v1();
        drop(txn);
        assert_eq!(document.apply(&update), Ok(ApplyOutcome::New));
    }
    let again = Document::load(DocumentKind::Sheet, 10, &document.snapshot().unwrap()).unwrap();
    assert_eq!(again.state_vector(), document.state_vector());
}

#[test]
fn round_trips_updates_generated_by_yjs() {
    // Generated in Node with yjs 13: client 1 writes "héllo 😀 world", client 2 inserts "nice " at 6, client 1
    // replaces the first character with "H". Both sync, and client 1 sets meta.title. Then
    // Y.encodeStateAsUpdate and Y.encodeStateVector.
    const STATE: &str = "02010200c401050106056e69636520050100010107636f6e74656e740184010006c3a96c6c6f208401050af09f98802077\
                         6f726c64c40100010101482801046d657461057469746c650177054e6f7465730101010001";
    let hex = |text: &str| -> Vec<u8> {
        let digits: String = text.chars().filter(|c| !c.is_whitespace()).collect();
        (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap()).collect()
    };
    let document = Document::load(DocumentKind::Text, 9, &hex(STATE)).unwrap();
    assert_eq!(document_text(&document), "Héllo nice 😀 world");
    assert_eq!(document.snapshot().unwrap(), hex(STATE));
    assert_eq!(document.state_vector().encode(), hex("0202050110"));
    let window = crate::TextDocument::from_document(document).unwrap();
    // Generated with Y.createRelativePositionFromTypeIndex(text, 9) and JSON.stringify.
    let anchor = r#"{"type":null,"tname":"content","item":{"client":2,"clock":3},"assoc":0}"#;
    let read: text::Anchor = serde_json::from_str(anchor).unwrap();
    assert_eq!(window.position(&read), Some(9));
    let made = window.anchor(9, text::anchor::AnchorSide::After).unwrap();
    assert_eq!(serde_json::to_string(&made).unwrap(), anchor);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn guard_does_not_change_the_result_of_valid_edits(
        edits in proptest::collection::vec((0..3usize, any::<u32>(), 0..4u32, "[a-z😀]{0,4}", any::<bool>()), 1..60),
    ) {
        let people = [client(1), client(2), client(3)];
        let bare = client(4);
        let mut document = Document::new(DocumentKind::Text, 9);
        for (who, at, deleted, typed, syncs) in edits {
            let doc = &people[who];
            if syncs {
                // Apply the edits that the other clients have published.
                let known = doc.transact().state_vector();
                let delta = bare.transact().encode_state_as_update_v1(&known);
                doc.transact_mut().apply_update(yrs::Update::decode_v1(&delta).unwrap()).unwrap();
            }
            let update = {
                let mut txn = doc.transact_mut();
                let content = txn.get_or_insert_text("content");
                let len = content.len(&txn);
                let at = at % (len + 1);
                content.remove_range(&mut txn, at, deleted.min(len - at));
                content.insert(&mut txn, at, &typed);
                txn.encode_update_v1()
            };
            bare.transact_mut().apply_update(yrs::Update::decode_v1(&update).unwrap()).unwrap();
            prop_assert!(document.apply(&update).is_ok());
            prop_assert_eq!(document.pending_count(), 0);
        }
        let expected = {
            let mut txn = bare.transact_mut();
            let content = txn.get_or_insert_text("content");
            content.get_string(&txn)
        };
        prop_assert_eq!(document_text(&document), expected);
        let state = yrs::StateVector::decode_v1(&document.state_vector().encode()).unwrap();
        prop_assert_eq!(state.encode_v1().len(), bare.transact().state_vector().encode_v1().len());
        prop_assert!(document.snapshot().is_ok());
    }

    #[test]
    fn never_panics_on_arbitrary_bytes(bytes in proptest::collection::vec(any::<u8>(), 0..80)) {
        let mut document = Document::new(DocumentKind::Text, 9);
        let _ = document.apply(&bytes);
        prop_assert!(!document.is_broken());
    }
}
