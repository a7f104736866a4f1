//! Protects the edits that other users have made within an author's text when that author is reverted.
//!
//! Removing only the author's characters would leave the `0` that a user added to their `10` behind, where it
//! may join another word. The author's text around such an *amendment* therefore stays.

use std::collections::HashSet;
use std::ops::Range;

use super::revert::{PHRASE_UNITS_MAX, has_words};
use super::{EditOrigin, Trace, TraceSegment};

/// The children of one shared type, in which each visible newline is a segment of its own.
pub(super) struct Amendments<'t, 'l, 'a> {
    trace: &'t Trace<'l, 'a>,
    them: EditOrigin,
    pieces: Vec<TraceSegment>,
}

impl<'t, 'l, 'a> Amendments<'t, 'l, 'a> {
    pub(super) fn new(trace: &'t Trace<'l, 'a>, them: EditOrigin, pieces: Vec<TraceSegment>) -> Self {
        let pieces = pieces.into_iter().flat_map(split_at_separators).collect();
        Amendments { trace, them, pieces }
    }

    /// Returns true if the author has moved a line, and another user has edited it since. Yjs cannot move
    /// text, so reverting the move would either lose that edit or repeat the line.
    pub(super) fn has_edited_move(&self) -> bool {
        let mut deleted = String::new();
        for piece in &self.pieces {
            match piece.text() {
                Some(text) if piece.is_restored_by_reverting(self.them) => deleted.push_str(text),
                _ if piece.removed.is_none() => deleted.push('\n'),
                _ => {}
            }
        }
        let deleted: HashSet<&str> = deleted.lines().map(str::trim).collect();

        self.stretches().into_iter().filter(|stretch| self.is_own_line(stretch)).any(|stretch| {
            let line = &self.pieces[stretch];
            let own =
                line.iter().filter(|piece| piece.added == self.them && piece.removed != Some(self.them));
            let written: String = own.filter_map(TraceSegment::text).collect();
            let is_edit =
                |piece: &TraceSegment| piece.is_overwritten_for(self.them) || self.is_foreign(piece);
            deleted.contains(written.trim()) && line.iter().any(|piece| is_edit(piece) && has_words(piece))
        })
    }

    /// Returns the segments. Those that the revert must leave alone are attributed to an earlier edit.
    pub(super) fn keep_amended_text(mut self) -> Vec<TraceSegment> {
        let mut is_in_kept_line = vec![false; self.pieces.len()];
        let amended = self.stretches().into_iter().filter_map(|stretch| {
            let is_line = self.is_amended_line(&stretch);
            (is_line || stretch.clone().any(|at| self.is_amended_word(at))).then_some((stretch, is_line))
        });
        for (stretch, is_line) in Vec::from_iter(amended) {
            is_in_kept_line[stretch.clone()].fill(is_line);
            self.keep(stretch);
        }
        self.keep_separators(&is_in_kept_line);
        self.pieces
    }

    /// Returns the parts of each line that lie between content from before the reverted edits.
    fn stretches(&self) -> Vec<Range<usize>> {
        let is_boundary = |piece: &TraceSegment| {
            let is_blank = piece.text().is_some_and(|text| text.trim().is_empty());
            piece.removed.is_none() && (is_newline(piece) || piece.added == EditOrigin::Earlier && !is_blank)
        };
        let mut start = 0;
        let parts = self.pieces.split(is_boundary).map(|part| {
            let stretch = start..start + part.len();
            start = stretch.end + 1;
            stretch
        });
        parts.filter(|stretch| !stretch.is_empty()).collect()
    }

    /// Returns true for a whole line whose first words were written by the author.
    fn is_own_line(&self, stretch: &Range<usize>) -> bool {
        let is_written = |piece: &&TraceSegment| {
            let is_own = piece.added == self.them && piece.removed != Some(self.them);
            piece.text().is_some() && has_words(piece) && (is_own || self.is_foreign(piece))
        };
        let first =
            self.pieces[stretch.clone()].iter().filter(is_written).min_by_key(|piece| self.turn(piece));
        self.boundaries(stretch).all(is_newline) && first.is_some_and(|first| first.added == self.them)
    }

    /// Returns true for a line that the author has added, and in which another user has typed.
    fn is_amended_line(&self, stretch: &Range<usize>) -> bool {
        self.is_own_line(stretch)
            && self.boundaries(stretch).any(|newline| newline.added == self.them)
            && self.pieces[stretch.clone()].iter().any(|piece| self.is_foreign(piece) && has_words(piece))
    }

    /// Returns true for letters that another user has added to one of the author's words, unless the revert
    /// would leave them as a word of their own at the edge of the author's text.
    fn is_amended_word(&self, at: usize) -> bool {
        let piece = &self.pieces[at];
        if !self.is_foreign(piece) {
            return false;
        }
        let earlier = || self.pieces[..at].iter().rev();
        let later = || self.pieces[at + 1..].iter();
        let is_visible = |other: &&TraceSegment| other.removed.is_none();
        let is_older =
            |other: &&TraceSegment| other.added == self.them && self.turn(other) < self.turn(piece);
        let remains = |other: &&TraceSegment| self.remains(other);
        let follows = |other: &TraceSegment| are_joined(other, piece);
        let precedes = |other: &TraceSegment| are_joined(piece, other);

        match (earlier().find(is_visible).filter(is_older), later().find(is_visible).filter(is_older)) {
            (Some(before), Some(after)) => follows(before) || precedes(after),
            (Some(before), None) => follows(before) && earlier().find(remains).is_some_and(follows),
            (None, Some(after)) => precedes(after) && later().find(remains).is_some_and(precedes),
            (None, None) => false,
        }
    }

    /// Keeps the author's text in a stretch. A phrase that it has replaced stays deleted.
    fn keep(&mut self, stretch: Range<usize>) {
        let them = self.them;
        let pieces = &mut self.pieces[stretch];
        let restored = || pieces.iter().filter(|piece| piece.is_restored_by_reverting(them));
        let is_phrase = restored().map(|piece| piece.len).sum::<u32>() <= PHRASE_UNITS_MAX
            && restored().all(|piece| piece.text().is_none_or(|text| !text.contains('\n')));

        for piece in pieces.iter_mut().filter(|piece| is_phrase || piece.removed.is_none()) {
            piece.attribute_to_earlier_edit();
        }
    }

    /// Keeps one of the author's newlines or spaces wherever the remaining text would otherwise run together.
    fn keep_separators(&mut self, is_in_kept_line: &[bool]) {
        let is_remaining_text =
            |at: &usize| self.remains(&self.pieces[*at]) && self.pieces[*at].text().is_some();
        let remaining = Vec::from_iter((0..self.pieces.len()).filter(is_remaining_text));
        for (index, &at) in remaining.iter().enumerate() {
            let before = &self.pieces[at];
            let next = remaining.get(index + 1).copied();
            let after = next.map(|next| &self.pieces[next]);
            let has_newline = before.text().is_some_and(|text| text.ends_with('\n'))
                || after.and_then(TraceSegment::text).is_some_and(|text| text.starts_with('\n'));
            let borders_kept_line = is_in_kept_line[at] || next.is_some_and(|next| is_in_kept_line[next]);
            let joins_words = after.is_some_and(|after| {
                (self.is_foreign(before) || self.is_foreign(after)) && are_joined(before, after)
            });

            let find = |separator: &str| {
                let is_wanted =
                    |piece: &TraceSegment| piece.removed.is_none() && piece.text() == Some(separator);
                (at + 1..next.unwrap_or(self.pieces.len())).find(|between| is_wanted(&self.pieces[*between]))
            };
            let newline = find("\n").filter(|_| borders_kept_line && !has_newline || joins_words);
            if let Some(separator) = newline.or_else(|| find(" ").filter(|_| joins_words)) {
                self.pieces[separator].attribute_to_earlier_edit();
            }
        }
    }

    /// Returns the segments on either side of a stretch, unless it is at the start or the end of the text.
    fn boundaries(&self, stretch: &Range<usize>) -> impl Iterator<Item = &TraceSegment> {
        self.pieces[..stretch.start].last().into_iter().chain(self.pieces.get(stretch.end))
    }

    /// Returns true for visible text that another user has written since the reverted edits began.
    fn is_foreign(&self, piece: &TraceSegment) -> bool {
        piece.removed.is_none()
            && piece.text().is_some()
            && ![self.them, EditOrigin::Earlier].contains(&piece.added)
    }

    fn remains(&self, piece: &TraceSegment) -> bool {
        piece.added != self.them && piece.is_live_or_deleted_by(self.them)
    }

    fn turn(&self, piece: &TraceSegment) -> usize {
        self.trace.authorship.turn_at(piece.id)
    }
}

/// Gives each newline of a visible text, and its first space, a segment of their own.
fn split_at_separators(piece: TraceSegment) -> Vec<TraceSegment> {
    let Some(text) = piece.text().filter(|_| piece.removed.is_none()) else { return vec![piece] };
    let separators = text.match_indices('\n').map(|(at, _)| at).chain(text.find(' '));
    let mut cuts = Vec::from_iter(separators.flat_map(|at| [at, at + 1]).chain([0, text.len()]));
    cuts.sort_unstable();
    cuts.dedup();

    let mut id = piece.id;
    let parts = cuts.windows(2).map(|cut| {
        let part = piece.with_text(id, &text[cut[0]..cut[1]]);
        id.clock += part.len;
        part
    });
    parts.collect()
}

fn is_newline(piece: &TraceSegment) -> bool {
    piece.text() == Some("\n")
}

/// Returns true if two adjacent segments would form one word.
pub(super) fn are_joined(first: &TraceSegment, second: &TraceSegment) -> bool {
    first.text().is_some_and(|text| text.ends_with(char::is_alphanumeric))
        && second.text().is_some_and(|text| text.starts_with(char::is_alphanumeric))
}
