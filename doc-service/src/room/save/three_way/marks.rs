//! Locates the conflicts of a merge in its result, so that users see them in the document.

use std::ops::Range;

use rustidocs_document::text::conflicts::{NewConflict, TextConflictKind};

use super::{WriteConflict, is_word_part};

/// The maximum number of conflicts that one write stores. Each requires several searches of the text.
const MARKS_MAX: usize = 16;

/// Returns the conflicts to store for a merged text. The first version is what users had typed.
pub(crate) fn mark(merged: &str, conflicts: &[WriteConflict]) -> Vec<NewConflict> {
    let mark = |WriteConflict { current, written, line, .. }: &WriteConflict| {
        let values = [current, written].map(|version| version.trim().to_owned());
        let [current, written] = [&values[0], &values[1]];
        let mut candidates = Vec::new();
        if !current.is_empty() && !written.is_empty() {
            for separator in [" ", "\n", ""] {
                candidates.extend([
                    format!("{current}{separator}{written}"),
                    format!("{written}{separator}{current}"),
                ]);
            }
        }
        candidates.extend([written.clone(), current.clone()]);

        // A version is only offered if there is no doubt about the text that it replaces.
        let first_found = candidates.iter().map(|it| occurrences(merged, it)).find(|found| !found.is_empty());
        let (bytes, versions) = match first_found.as_deref() {
            Some([only]) => (only.clone(), values.clone().map(Some)),
            _ => (line_range(merged, *line), [None, None]),
        };
        let start = merged[..bytes.start].chars().count();
        let places = vec![(start..start + merged[bytes].chars().count(), versions)];
        NewConflict { kind: TextConflictKind::Replaced, places, values }
    };
    conflicts.iter().take(MARKS_MAX).map(mark).collect()
}

/// Returns the first two places where a passage occurs other than inside a word.
fn occurrences(text: &str, passage: &str) -> Vec<Range<usize>> {
    if passage.is_empty() {
        return Vec::new();
    }
    let splits_word = |at: usize| text[..at].ends_with(is_word_part) && text[at..].starts_with(is_word_part);
    let found = text.match_indices(passage).map(|(at, _)| at..at + passage.len());
    found.filter(|range| !splits_word(range.start) && !splits_word(range.end)).take(2).collect()
}

/// Returns the bytes of a line, counting from 1, or of the last line if there are fewer.
fn line_range(text: &str, number: usize) -> Range<usize> {
    let breaks = text.match_indices('\n').take(number.saturating_sub(1));
    let start = breaks.last().map_or(0, |(at, _)| at + 1);
    start..text[start..].find('\n').map_or(text.len(), |length| start + length)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_offered_only_for_a_passage_that_occurs_once() {
        let conflict =
            WriteConflict { base: "open".into(), current: "late".into(), written: "paid".into(), line: 2 };
        let places = |merged| mark(merged, std::slice::from_ref(&conflict)).remove(0).places;
        let versions = ["late", "paid"].map(|version| Some(version.to_owned()));
        assert_eq!(places("Ana paid\nBen late paid"), [(13..22, versions.clone())]);
        assert_eq!(places("Ana unpaid\nBen paid"), [(15..19, versions)]);
        assert_eq!(places("Ana paid\nBen paid"), [(9..17, [None, None])]);
    }
}
