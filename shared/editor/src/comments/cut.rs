//! Makes comments follow text that is cut and pasted. The web app does the same in
//! `doc-service/web/src/text/editor/comments.ts`.

use std::ops::Range;

use rustidocs_document::text::Anchor;

/// The commented text that the user has most recently deleted.
#[derive(Debug)]
pub struct CutText {
    /// The text without surrounding white space, which pasting may change.
    text: String,
    /// Each comment's anchors, and its characters in `text`.
    comments: Vec<([Anchor; 2], Range<usize>)>,
}

impl CutText {
    /// Remembers the comments that lie within the deleted characters, whose text is `whole`. Each is given by
    /// its anchors and its range before the deletion. Returns `None` if there are none.
    pub fn new(
        deleted: Range<usize>,
        whole: &str,
        comments: impl Iterator<Item = ([Anchor; 2], Range<usize>)>,
    ) -> Option<CutText> {
        let mut comments =
            Vec::from_iter(comments.filter(|(_, it)| deleted.start <= it.start && it.end <= deleted.end));
        comments.retain(|(_, range)| !range.is_empty());
        if comments.is_empty() {
            return None;
        }

        let start = deleted.start + whole.chars().take_while(|it| it.is_whitespace()).count();
        let length = whole.trim().chars().count();
        for (_, range) in &mut comments {
            *range =
                range.start.saturating_sub(start).min(length)..range.end.saturating_sub(start).min(length);
        }
        (length > 0).then(|| CutText { text: whole.trim().to_owned(), comments })
    }

    /// Returns the new range of each comment if the text that is inserted at a position is the cut text.
    pub fn pasted(&self, at: usize, inserted: &str) -> Option<Vec<([Anchor; 2], Range<usize>)>> {
        if inserted.trim() != self.text {
            return None;
        }
        let start = at + inserted.chars().take_while(|it| it.is_whitespace()).count();
        let moved =
            self.comments.iter().map(|(anchors, it)| (anchors.clone(), start + it.start..start + it.end));
        Some(moved.collect())
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_document::TextDocument;

    use super::*;
    use crate::comments::Locator;

    #[test]
    fn comment_follows_a_short_cut_and_returns_when_it_is_undone() {
        let mut document = TextDocument::new(1).unwrap();
        document.splice(0, 0, "Tea: 4\nMilk: 5\nJam: 5\n", 0).unwrap();
        let anchor = Locator::new(&document).anchor(13..14).unwrap();
        let comments = [([anchor.start.clone(), anchor.end.clone()], 13..14)];
        let cut = CutText::new(7..15, "Milk: 5\n", comments.into_iter()).unwrap();
        document.end_undo_step();
        document.splice(7, 8, "", 0).unwrap();
        assert_eq!(Locator::new(&document).range(&anchor), None);

        assert!(cut.pasted(0, "Milk: 6\n").is_none());
        document.splice(0, 0, "Milk: 5\n", 0).unwrap();
        for ([start, end], range) in cut.pasted(0, "Milk: 5\n").unwrap() {
            document.move_anchors([&start, &end], range).unwrap();
        }
        let other_user = TextDocument::load(2, &document.document().snapshot().unwrap()).unwrap();
        assert_eq!(Locator::new(&other_user).range(&anchor), Some(6..7));

        document.undo().unwrap();
        assert_eq!(Locator::new(&document).range(&anchor), Some(13..14));
    }
}
