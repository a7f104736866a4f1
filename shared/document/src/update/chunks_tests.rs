//! Tests chunking against the merge engine: applying the chunks in order must give the same result as
//! applying the whole update.

use proptest::prelude::*;
use shared::limits::LONG_MESSAGE_BYTES_MAX;
use yrs::updates::decoder::Decode;
use yrs::{Any, Doc, GetString, Map, OffsetKind, Options, ReadTxn, StateVector, Text, Transact, WriteTxn};

use super::*;
use crate::{ApplyOutcome, Document, DocumentKind, text};

const PIECE: usize = 200;

fn doc(client: u64) -> Doc {
    Doc::with_options(Options {
        offset_kind: OffsetKind::Utf16,
        ..Options::with_client_id(yrs::ClientID::new(client))
    })
}

fn split_into_chunks(update: &[u8], bytes_max: usize) -> Vec<Bytes> {
    UpdateChunks::new(Bytes::copy_from_slice(update), UpdateLimits::LONG_MESSAGE, bytes_max)
        .unwrap()
        .collect()
}

fn state(doc: &Doc) -> Vec<u8> {
    doc.transact().encode_state_as_update_v1(&StateVector::default())
}

/// Applies one document's full state to the other.
fn merge(from: &Doc, to: &Doc) {
    let update = yrs::Update::decode_v1(&state(from)).unwrap();
    to.transact_mut().apply_update(update).unwrap();
}

#[test]
fn small_update_yields_one_chunk() {
    let ana = doc(1);
    ana.get_or_insert_text("content").push(&mut ana.transact_mut(), "short");
    assert_eq!(split_into_chunks(&state(&ana), PIECE), [state(&ana)]);
    assert_eq!(split_into_chunks(&[0, 0], PIECE), [&[0, 0][..]]);
}

#[test]
fn large_paste_is_split_at_char_boundaries() {
    let ana = doc(1);
    let content = ana.get_or_insert_text("content");
    content.push(&mut ana.transact_mut(), "[]");
    let before = state(&ana);
    let paste = "é🙂x".repeat(1_000);
    let update = {
        let mut transaction = ana.transact_mut();
        content.insert(&mut transaction, 1, &paste);
        transaction.encode_update_v1()
    };
    let mut document = Document::new(DocumentKind::Text, 9);
    document.apply(&before).unwrap();
    let pieces = split_into_chunks(&update, PIECE);
    assert!(pieces.len() > paste.len() / PIECE);
    for piece in pieces {
        assert!(piece.len() <= PIECE, "{}", piece.len());
        assert_eq!(document.accept(&piece), Ok(ApplyOutcome::New));
    }
    assert_eq!(text::plain_text(&document).unwrap(), format!("[{paste}]"));
}

#[test]
fn oversized_value_is_rejected_before_splitting() {
    let ana = doc(1);
    let picture = Any::Buffer(vec![0; MESSAGE_BYTES_MAX].into());
    ana.get_or_insert_map("pictures").insert(&mut ana.transact_mut(), "one", picture);
    let cut = UpdateChunks::new(state(&ana).into(), UpdateLimits::LONG_MESSAGE, PIECE);
    assert_eq!(cut.err(), Some(UpdateValidationError::TooLong(MESSAGE_BYTES_MAX)));
    const { assert!(MESSAGE_BYTES_MAX < LONG_MESSAGE_BYTES_MAX) };
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(60))]

    /// Three users type, delete and format, syncing occasionally.
    #[test]
    fn chunks_apply_in_order_without_buffering(
        steps in proptest::collection::vec((0..3usize, 0..6u8, any::<u32>(), "[a-z🙂]{1,90}"), 1..80),
        bytes_max in 150..600usize,
    ) {
        let people = [doc(11), doc(22), doc(33)];
        for (who, what, at, letters) in steps {
            let (one, other) = (&people[who], &people[(who + 1) % 3]);
            match what {
                0 => merge(other, one),
                1 => {
                    one.get_or_insert_map("meta").insert(&mut one.transact_mut(), "key", letters);
                }
                _ => {
                    let content = one.get_or_insert_text("content");
                    let mut transaction = one.transact_mut();
                    let length = content.len(&transaction);
                    let at = if length == 0 { 0 } else { at % length };
                    if what == 2 && length - at > 2 {
                        content.remove_range(&mut transaction, at, 2);
                    } else {
                        content.insert(&mut transaction, at, &letters);
                    }
                }
            }
        }
        merge(&people[1], &people[0]);
        merge(&people[2], &people[0]);
        let whole = state(&people[0]);
        let expected = people[0].get_or_insert_text("content").get_string(&people[0].transact());
        let (reader, mut document) = (doc(44), Document::new(DocumentKind::Text, 9));
        for piece in split_into_chunks(&whole, bytes_max) {
            // A single map value can exceed the limit.
            prop_assert!(piece.len() <= bytes_max.max(500), "{} {bytes_max}", piece.len());
            let applied = document.apply(&piece);
            prop_assert!(matches!(applied, Ok(ApplyOutcome::New | ApplyOutcome::Known)), "{applied:?}");
            let mut transaction = reader.transact_mut();
            transaction.apply_update(yrs::Update::decode_v1(&piece).unwrap()).unwrap();
            prop_assert!(!transaction.has_missing_updates());
        }
        prop_assert_eq!(text::plain_text(&document).unwrap(), expected.clone());
        let content = reader.transact_mut().get_or_insert_text("content");
        prop_assert_eq!(content.get_string(&reader.transact()), expected);
        prop_assert_eq!(reader.transact().state_vector(), people[0].transact().state_vector());
    }
}
