//! Checks the words in the document. Every saved or journaled word must appear exactly once, there must be no
//! words that were never typed, and each author's words must be in the order they were typed.

use std::collections::BTreeSet;

use crate::authors::Authors;
use crate::world::World;

/// Checks the document that all desktop apps and services converged on.
pub(crate) fn check(world: &World, text: &str) {
    match verify_words(&world.authors.borrow(), text) {
        Ok(words) => {
            for _ in 0..words {
                world.count("words checked");
            }
        }
        Err(why) => world.report_failure(format!("the document: {why}")),
    }
}

/// Number of words in the document.
fn verify_words(authors: &Authors, text: &str) -> Result<usize, String> {
    let words = Authors::parse_words(text)?;
    let held: BTreeSet<(usize, usize)> = words.iter().copied().collect();
    if held.len() != words.len() {
        return Err(format!("duplicate word: {text}"));
    }
    for (author, known) in authors.authors.iter().enumerate() {
        let own: Vec<usize> = words.iter().filter(|word| word.0 == author).map(|word| word.1).collect();
        if !own.is_sorted() {
            return Err(format!("the words typed by author {author} are out of order: {own:?}"));
        }
        if let Some(lost) = (1..=known.saved).find(|number| !held.contains(&(author, *number))) {
            return Err(format!("word {lost} by author {author} was lost ({} were saved)", known.saved));
        }
        if let Some(lost) = (1..=known.kept).find(|number| !held.contains(&(author, *number))) {
            return Err(format!("word {lost} by author {author} was lost ({} were journaled)", known.kept));
        }
    }
    let typed = |author: usize| authors.authors.get(author).map_or(0, |author| author.word_count());
    match words.iter().find(|(author, number)| *number == 0 || *number > typed(*author)) {
        Some((author, number)) => {
            Err(format!("word {number} is attributed to author {author} but was never typed"))
        }
        None => Ok(words.len()),
    }
}
