//! A long text, as many people would have typed it over a long time.

// Only measurements use it.
#![allow(clippy::expect_used)]

use bytes::Bytes;

use crate::TextDocument;

/// Number of people who typed it.
const PEOPLE: u64 = 26;

/// Returns a text of about `edits` edits in many places, with deletions, as one Yjs update. `random_below`
/// picks the places.
///
/// One person alone would need minutes, because a local edit of yrs walks through all blocks before it.
pub fn typed(edits: usize, mut random_below: impl FnMut(u64) -> u64) -> Bytes {
    let mut whole = TextDocument::new(7).expect("a text");
    for person in 1..=PEOPLE {
        let mut document = TextDocument::new(7 + person).expect("a text");
        let mut at = 0;
        for edit in 0..edits / PEOPLE as usize {
            if edit % 40 == 0 {
                at = random_below(document.visible().len() as u64 + 1) as usize;
            }
            // The next deletion must not remove the line feed.
            let at_once = if edit % 60 == 57 { "\n" } else { ["a", "e", "n", " ", "t", "o"][edit % 6] };
            if edit % 5 == 4 && at > 0 {
                document.splice(at - 1, 1, "", 0).expect("an edit");
                at -= 1;
            } else {
                document.splice(at, 0, at_once, 0).expect("an edit");
                at += 1;
            }
        }
        let typed = document.document().snapshot().expect("a snapshot");
        let (_, applied) = whole.apply(&[&typed]);
        assert!(applied.iter().all(Result::is_ok), "what was typed is taken");
    }
    whole.document().snapshot().expect("a snapshot").into()
}
