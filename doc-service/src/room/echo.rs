//! Handles the replies that read-only clients send to sync step 1.
//!
//! A Yjs client replies with the edits that the room is missing, plus its entire delete set. A read-only
//! client's reply therefore usually contains deletions but no new changes. It also repeats the client's
//! pending updates, which are not edits of that client.

use rustidocs_document::Document;
use rustidocs_document::update::ready::split_ready;
use rustidocs_document::update::{DeleteRange, Update, UpdateLimits};

/// Returns true if the document already contains everything that it could apply of an update.
pub(super) fn is_already_applied(document: &Document, update: &[u8]) -> bool {
    let Ok(split) = split_ready(update, |client| document.clock(client)) else { return false };
    let Ok(echo) = Update::parse(&split.ready, UpdateLimits::MESSAGE) else { return false };
    if !echo.blocks.is_empty() {
        return false;
    }
    if echo.deletes.is_empty() {
        return true;
    }
    // A diff against the full state vector contains only deletions.
    let Ok(deletions) = document.encode_since(&document.state_vector()) else { return false };
    let Ok(known) = Update::parse(&deletions, UpdateLimits::DOCUMENT) else { return false };
    echo.deletes.iter().all(|delete| is_covered(delete, &known.deletes))
}

/// Returns true if these sorted ranges together cover a deletion.
pub(super) fn is_covered(delete: &DeleteRange, known: &[DeleteRange]) -> bool {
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
    use rustidocs_document::{DocumentKind, READ_ONLY_CLIENT};
    use yrs::{Doc, ReadTxn, StateVector, Text, Transact, WriteTxn};

    use super::*;

    fn encode_state(doc: &Doc) -> Vec<u8> {
        doc.transact().encode_state_as_update_v1(&StateVector::default())
    }

    fn delete(doc: &Doc, at: u32, letters: u32) {
        let mut transaction = doc.transact_mut();
        let content = transaction.get_or_insert_text("content");
        content.remove_range(&mut transaction, at, letters);
    }

    #[test]
    fn only_updates_with_new_content_count_as_edits() {
        let doc = Doc::with_client_id(1);
        {
            let mut transaction = doc.transact_mut();
            let content = transaction.get_or_insert_text("content");
            content.push(&mut transaction, "abcdefgh");
        }
        delete(&doc, 2, 2);
        let reader = encode_state(&doc);
        delete(&doc, 0, 1);
        delete(&doc, 2, 1);
        let mut document = Document::new(DocumentKind::Text, READ_ONLY_CLIENT);
        document.apply(&encode_state(&doc)).unwrap();
        assert!(is_already_applied(&document, &reader) && is_already_applied(&document, &encode_state(&doc)));
        delete(&doc, 1, 1);
        assert!(!is_already_applied(&document, &encode_state(&doc)), "a deletion should count as new");
        let letter = Doc::with_client_id(2);
        {
            let mut transaction = letter.transact_mut();
            let content = transaction.get_or_insert_text("content");
            content.push(&mut transaction, "x");
        }
        assert!(!is_already_applied(&document, &encode_state(&letter)), "an insertion should count as new");
    }
}
