//! Word-level text diffs. Rich text is flattened to plain text, one line per block.

use super::schema::{DiffKind, DiffRun};
use super::{EditOrigin, Trace};
use crate::update::parser::Parent;

/// Maximum length in bytes of a word that is shown as replaced when only part of it changed.
const WORD_BYTES_MAX: usize = 64;

/// Returns the text with all additions and removals. `unknown` is the index used for an unknown author.
pub fn diff_runs(trace: &Trace<'_, '_>, unknown: usize) -> Vec<DiffRun> {
    let mut letters = Vec::new();
    for name in trace.roots() {
        collect(trace, Parent::Root(name), unknown, &mut letters);
    }
    let (mut runs, mut word) = (Vec::new(), Vec::new());
    for run in &letters {
        for part in split_edge_words(&run.text) {
            let part = DiffRun { text: part.to_owned(), ..*run };
            if part.text.starts_with(is_word_char) {
                word.push(part);
            } else {
                flush_word(&mut runs, &mut word);
                push(&mut runs, part);
            }
        }
    }
    flush_word(&mut runs, &mut word);
    runs
}

/// Appends the text of a shared type. Returns true if the type directly contains text. The guard limits the
/// recursion depth.
fn collect<'a>(trace: &Trace<'_, 'a>, parent: Parent<'a>, unknown: usize, runs: &mut Vec<DiffRun>) -> bool {
    let mut has_letters = false;
    // Texts can also be the values of a map.
    let lists = [None].into_iter().chain(trace.keys(parent).map(Some));
    for piece in lists.flat_map(|key| trace.segments(parent, key)) {
        let (change, origin) = match (piece.added, piece.removed) {
            (EditOrigin::Earlier, None) => (DiffKind::Kept, None),
            (added, None) => (DiffKind::Added, Some(added)),
            (EditOrigin::Earlier, Some(removed)) if removed != EditOrigin::Earlier => {
                (DiffKind::Removed, Some(removed))
            }
            _ => continue,
        };
        let author = origin.map(|origin| if let EditOrigin::By(author) = origin { author } else { unknown });
        let is_block = piece.as_type().is_some_and(|inner| collect(trace, inner, unknown, runs));
        if let Some(text) = piece.text().or(is_block.then_some("\n")) {
            has_letters |= !is_block;
            push(runs, DiffRun { text: text.to_owned(), change, author });
        }
    }
    has_letters
}

/// Code points from this value up belong to scripts that are written without spaces, so each character is
/// treated as a separate word.
fn is_word_char(letter: char) -> bool {
    letter.is_alphanumeric() && letter < '\u{e00}'
}

/// Splits a string into its first word, its last word and the text in between. Only the first and last words
/// can extend into adjacent runs.
fn split_edge_words(text: &str) -> impl Iterator<Item = &str> {
    let (first, rest) = text.split_at(text.len() - text.trim_start_matches(is_word_char).len());
    let (middle, last) = rest.split_at(rest.trim_end_matches(is_word_char).len());
    [first, middle, last].into_iter().filter(|part| !part.is_empty())
}

/// Appends a word. A partly changed word is emitted as a removal plus an addition.
fn flush_word(runs: &mut Vec<DiffRun>, word: &mut Vec<DiffRun>) {
    let author = |change| word.iter().find(|run| run.change == change).and_then(|run| run.author);
    let (adder, remover) = (author(DiffKind::Added), author(DiffKind::Removed));
    let is_short = word.iter().map(|run| run.text.len()).sum::<usize>() <= WORD_BYTES_MAX;
    if is_short && adder.or(remover).is_some() && word.iter().any(|run| run.change == DiffKind::Kept) {
        let without =
            |change| word.iter().filter(|run| run.change != change).map(|run| &run.text[..]).collect();
        *word = vec![
            DiffRun { text: without(DiffKind::Added), change: DiffKind::Removed, author: remover.or(adder) },
            DiffRun { text: without(DiffKind::Removed), change: DiffKind::Added, author: adder.or(remover) },
        ];
    }
    word.drain(..).for_each(|run| push(runs, run));
}

fn push(runs: &mut Vec<DiffRun>, run: DiffRun) {
    match runs.last_mut() {
        Some(last) if (last.change, last.author) == (run.change, run.author) => last.text += &run.text,
        _ => runs.push(run),
    }
}
