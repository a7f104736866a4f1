//! Generates a long document, as if typed by many users over a long period.

// Only used by benchmarks.
#![allow(clippy::expect_used)]

use bytes::Bytes;

use crate::TextDocument;

/// Number of simulated users.
const PEOPLE: u64 = 26;

/// Returns a document of about `edits` scattered edits, including deletions, as one Yjs update.
/// `random_below` picks the positions.
///
/// Using a single author would take minutes, because a local yrs edit scans all preceding blocks.
pub fn generate(edits: usize, mut random_below: impl FnMut(u64) -> u64) -> Bytes {
    let mut whole = TextDocument::new(7).expect("failed to create the document");
    for person in 1..=PEOPLE {
        let mut document = TextDocument::new(7 + person).expect("failed to create the document");
        let mut at = 0;
        for edit in 0..edits / PEOPLE as usize {
            if edit % 40 == 0 {
                at = random_below(document.visible().len() as u64 + 1) as usize;
            }
            // The next deletion must not remove the line feed.
            let at_once = if edit % 60 == 57 { "\n" } else { ["a", "e", "n", " ", "t", "o"][edit % 6] };
            if edit % 5 == 4 && at > 0 {
                document.splice(at - 1, 1, "", 0).expect("the edit should succeed");
                at -= 1;
            } else {
                document.splice(at, 0, at_once, 0).expect("the edit should succeed");
                at += 1;
            }
        }
        let typed = document.document().snapshot().expect("failed to take a snapshot");
        let (_, applied) = whole.apply(&[&typed]);
        assert!(applied.iter().all(Result::is_ok), "the edit should be accepted");
    }
    whole.document().snapshot().expect("failed to take a snapshot").into()
}
