//! Answers to sync step 1 from clients that may only read.
//!
//! A Yjs client answers with the edits that the room lacks, and always with all deletions that it knows. So
//! an answer of a reader usually has deletions, and nothing new.

use rustidocs_document::Document;
use rustidocs_document::update::{Bounds, Delete, Update};

/// Returns true if the document has everything in an update.
pub(super) fn is_known(document: &Document, update: &[u8]) -> bool {
    let Ok(echo) = Update::walk(update, Bounds::MESSAGE) else { return false };
    if echo.blocks.iter().any(|block| block.end() > document.clock(block.id.client)) {
        return false;
    }
    if echo.deletes.is_empty() {
        return true;
    }
    // An answer to somebody who knows all edits has the deletions only.
    let Ok(deletions) = document.encode_since(&document.state_vector()) else { return false };
    let Ok(known) = Update::walk(&deletions, Bounds::DOCUMENT) else { return false };
    echo.deletes.iter().all(|delete| is_covered(delete, &known.deletes))
}

/// Returns true if these ranges, which are in order, cover a deletion. Several of them may do so together.
fn is_covered(delete: &Delete, known: &[Delete]) -> bool {
    let mut reached = delete.id.clock;
    let client = delete.id.client;
    let first = known.partition_point(|range| (range.id.client, range.end()) <= (client, reached));
    for range in known[first..].iter().take_while(|range| range.id.client == client) {
        if reached >= delete.end() || range.id.clock > reached {
            break;
        }
        reached = range.end();
    }
    reached >= delete.end()
}

#[cfg(test)]
mod tests {
    use rustidocs_document::{Kind, READ_ONLY_CLIENT};
    use yrs::{Doc, ReadTxn, StateVector, Text, Transact, WriteTxn};

    use super::*;

    fn whole(doc: &Doc) -> Vec<u8> {
        doc.transact().encode_state_as_update_v1(&StateVector::default())
    }

    fn delete(doc: &Doc, at: u32, letters: u32) {
        let mut transaction = doc.transact_mut();
        let content = transaction.get_or_insert_text("content");
        content.remove_range(&mut transaction, at, letters);
    }

    #[test]
    fn only_what_is_new_is_an_edit() {
        let doc = Doc::with_client_id(1);
        {
            let mut transaction = doc.transact_mut();
            let content = transaction.get_or_insert_text("content");
            content.push(&mut transaction, "abcdefgh");
        }
        delete(&doc, 2, 2);
        let reader = whole(&doc);
        delete(&doc, 0, 1);
        delete(&doc, 2, 1);
        let mut document = Document::new(Kind::Text, READ_ONLY_CLIENT);
        document.apply(&whole(&doc)).unwrap();
        assert!(is_known(&document, &reader) && is_known(&document, &whole(&doc)));
        delete(&doc, 1, 1);
        assert!(!is_known(&document, &whole(&doc)), "a deletion");
        let letter = Doc::with_client_id(2);
        {
            let mut transaction = letter.transact_mut();
            let content = transaction.get_or_insert_text("content");
            content.push(&mut transaction, "x");
        }
        assert!(!is_known(&document, &whole(&letter)), "a letter");
    }
}
