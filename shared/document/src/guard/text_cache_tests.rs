//! Compares the text cache with the merge engine.

use proptest::prelude::*;
use yrs::{Text, WriteTxn};

use super::*;
use crate::{DocumentKind, READ_ONLY_CLIENT, TextDocument};

/// Returns an author and a reader with a cache, who both have this text.
fn cached(text: &str) -> (TextDocument, Document) {
    let mut author = TextDocument::new(1).unwrap();
    author.splice(0, 0, text, 0).unwrap();
    let snapshot = author.document().snapshot().unwrap();
    let mut reader = Document::load(DocumentKind::Text, READ_ONLY_CLIENT, &snapshot).unwrap();
    assert_eq!(reader.cached_plain_text().unwrap(), text);
    assert!(reader.text_cache.is_some());
    (author, reader)
}

#[test]
fn typing_keeps_the_cache() {
    let (mut author, mut reader) = cached("a😀c");
    for (at, deleted, inserted) in [(3, 0, "déf"), (0, 0, "😀"), (2, 2, "b")] {
        reader.apply(&author.splice(at, deleted, inserted, 0).unwrap().unwrap()).unwrap();
        assert!(reader.text_cache.is_some());
    }
    assert_eq!(reader.cached_plain_text().unwrap(), "😀abdéf");
}

#[test]
fn edits_inside_a_surrogate_pair_match_the_engine() {
    let delete = |clock| vec![0, 1, 1, 1, clock, 1];
    let insert_between = vec![1, 1, 2, 0, 0xc4, 1, 1, 1, 2, 1, b'x', 0];
    for update in [delete(1), delete(2), insert_between] {
        let (_, mut reader) = cached("a😀c");
        reader.apply(&update).unwrap();
        assert_eq!(reader.cached_plain_text(), plain_text(&reader));
    }
}

#[test]
fn local_edits_are_visible() {
    let (_, mut reader) = cached("abc");
    reader.edit(|txn| txn.get_or_insert_text(CONTENT).push(txn, "d")).unwrap();
    assert_eq!(reader.cached_plain_text().unwrap(), "abcd");
}

proptest! {
    #[test]
    fn concurrent_repeated_and_reordered_edits_match_the_engine(
        steps in prop::collection::vec((0..3usize, 0..30usize, 0..3usize, "[a-zé😀]{0,3}", 0..8usize), 1..40),
    ) {
        let mut authors = [1, 2, 3].map(|client| TextDocument::new(client).unwrap());
        let (mut reader, mut updates) = (Document::new(DocumentKind::Text, READ_ONLY_CLIENT), Vec::new());
        for (author, at, deleted, inserted, delivery) in steps {
            let author = &mut authors[author];
            if delivery % 2 == 0 {
                author.apply(&updates.iter().map(Vec::as_slice).collect::<Vec<_>>());
            }
            let at = at % (author.visible().len() + 1);
            updates.extend(author.splice(at, deleted.min(author.visible().len() - at), &inserted, 0).unwrap());
            for update in updates.iter().rev().take(delivery) {
                reader.apply(update).unwrap();
                prop_assert_eq!(reader.cached_plain_text(), plain_text(&reader));
            }
        }
    }
}
