//! Tracks positions in a text through a conversion, and narrows changes down to words.

use std::collections::BTreeMap;

/// The first character of the private use plane that provides the marks.
const FIRST_MARK: u32 = 0x10_0000;

/// Returns a mark: a character that does not affect the conversion, and so tracks a position through it. It
/// stays with the previous text or, if it `leads`, with the next. Returns `None` if `index` is too large.
pub(super) fn mark(index: usize, leads: bool) -> Option<char> {
    char::from_u32(FIRST_MARK + 2 * u32::from(u16::try_from(index).ok()?) + u32::from(leads))
}

pub(super) fn is_mark(character: char) -> bool {
    u32::from(character) >= FIRST_MARK
}

/// Returns the text without its marks, and the byte offset at which each mark first occurs.
pub(super) fn remove_marks(marked: &str) -> (String, BTreeMap<char, usize>) {
    let (mut text, mut places) = (String::new(), BTreeMap::new());
    marked.chars().for_each(|it| {
        if is_mark(it) {
            places.entry(it).or_insert(text.len());
        } else {
            text.push(it)
        }
    });
    (text, places)
}

/// True for a character of a word. East Asian scripts do not separate words, so each character stands alone.
pub(super) fn is_word(character: char) -> bool {
    character.is_alphanumeric() && character < '\u{2e80}'
}

/// Returns the byte lengths of the common prefix and suffix of two texts, without splitting a word.
pub(super) fn common_ends(old: &str, new: &str) -> (usize, usize) {
    let [old, new] = [old, new].map(|it| it.chars().collect::<Vec<_>>());
    let [old, new] =
        [&old, &new].map(|it| it.chunk_by(|a, b| is_word(*a) && is_word(*b)).collect::<Vec<_>>());
    let end = old.iter().rev().zip(new.iter().rev()).take_while(|(a, b)| a == b).count();
    let start =
        old[..old.len() - end].iter().zip(&new[..new.len() - end]).take_while(|(a, b)| a == b).count();
    let bytes = |words: &[&[char]]| String::from_iter(words.concat()).len();
    (bytes(&old[..start]), bytes(&old[old.len() - end..]))
}
