//! The changes of a text, word by word. Rich text is its letters, with a line for each block.

use super::shapes::{Change, Run};
use super::{Origin, Trace};
use crate::update::walk::Parent;

/// Longest word that is shown as replaced when only some of its letters are, bytes.
const WORD_BYTES_MAX: usize = 64;

/// Returns the text with all that was added and removed. `unknown` is the number of an author who is not
/// known.
pub fn runs(trace: &Trace<'_, '_>, unknown: usize) -> Vec<Run> {
    let mut letters = Vec::new();
    for name in trace.roots() {
        collect(trace, Parent::Root(name), unknown, &mut letters);
    }
    let (mut runs, mut word) = (Vec::new(), Vec::new());
    for run in &letters {
        for part in parts(&run.text) {
            let part = Run { text: part.to_owned(), ..*run };
            if part.text.starts_with(is_in_word) {
                word.push(part);
            } else {
                end_word(&mut runs, &mut word);
                push(&mut runs, part);
            }
        }
    }
    end_word(&mut runs, &mut word);
    runs
}

/// Adds the letters in a type. Returns true if it has some of its own. The guard bounds the depth.
fn collect<'a>(trace: &Trace<'_, 'a>, parent: Parent<'a>, unknown: usize, runs: &mut Vec<Run>) -> bool {
    let mut has_letters = false;
    for piece in trace.pieces(parent, None) {
        let (change, origin) = match (piece.added, piece.removed) {
            (Origin::Earlier, None) => (Change::Kept, None),
            (added, None) => (Change::Added, Some(added)),
            (Origin::Earlier, Some(removed)) if removed != Origin::Earlier => {
                (Change::Removed, Some(removed))
            }
            _ => continue,
        };
        let author = origin.map(|origin| if let Origin::By(author) = origin { author } else { unknown });
        let is_block = piece.as_type().is_some_and(|inner| collect(trace, inner, unknown, runs));
        if let Some(text) = piece.text().or(is_block.then_some("\n")) {
            has_letters |= !is_block;
            push(runs, Run { text: text.to_owned(), change, author });
        }
    }
    has_letters
}

/// Scripts from here on are written without spaces, so their letters count one by one.
fn is_in_word(letter: char) -> bool {
    letter.is_alphanumeric() && letter < '\u{e00}'
}

/// Splits a text into its first word, its last word, and all between. Only these two can go on in other runs.
fn parts(text: &str) -> impl Iterator<Item = &str> {
    let (first, rest) = text.split_at(text.len() - text.trim_start_matches(is_in_word).len());
    let (middle, last) = rest.split_at(rest.trim_end_matches(is_in_word).len());
    [first, middle, last].into_iter().filter(|part| !part.is_empty())
}

/// Adds a word. One that has changed in part is removed, and added in its new form.
fn end_word(runs: &mut Vec<Run>, word: &mut Vec<Run>) {
    let author = |change| word.iter().find(|run| run.change == change).and_then(|run| run.author);
    let (adder, remover) = (author(Change::Added), author(Change::Removed));
    let is_short = word.iter().map(|run| run.text.len()).sum::<usize>() <= WORD_BYTES_MAX;
    if is_short && adder.or(remover).is_some() && word.iter().any(|run| run.change == Change::Kept) {
        let without =
            |change| word.iter().filter(|run| run.change != change).map(|run| &run.text[..]).collect();
        push(runs, Run { text: without(Change::Added), change: Change::Removed, author: remover.or(adder) });
        push(runs, Run { text: without(Change::Removed), change: Change::Added, author: adder.or(remover) });
        word.clear();
    }
    word.drain(..).for_each(|run| push(runs, run));
}

fn push(runs: &mut Vec<Run>, run: Run) {
    match runs.last_mut() {
        Some(last) if (last.change, last.author) == (run.change, run.author) => last.text += &run.text,
        _ => runs.push(run),
    }
}
