//! Splits text into the terms that are indexed.

use tantivy::tokenizer::{Token, TokenStream, Tokenizer};

/// Words are truncated to this length, in bytes.
const WORD_BYTES_MAX: usize = 48;

/// Splits text into words. Text in writing systems that do not use spaces is split into overlapping bigrams.
pub fn words(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || next_word(&mut text))
}

fn next_word<'t>(text: &mut &'t str) -> Option<&'t str> {
    let is_unspaced =
        |letter: char| matches!(letter, '\u{e00}'..='\u{109f}' | '\u{2e80}'..='\u{d7ff}' | '\u{20000}'..);
    let rest = &text[text.find(char::is_alphanumeric)?..];
    let mut letters = rest.chars();
    if let Some(first) = letters.next().filter(|it| is_unspaced(*it)) {
        *text = letters.as_str();
        let second = letters.next().filter(|it| is_unspaced(*it) && it.is_alphanumeric());
        return Some(&rest[..first.len_utf8() + second.map_or(0, char::len_utf8)]);
    }
    let end = rest.find(|it: char| !it.is_alphanumeric() || is_unspaced(it)).unwrap_or(rest.len());
    *text = &rest[end..];
    Some(truncate(&rest[..end]))
}

/// Returns every suffix of every word, so that a search by prefix finds any part of a word.
pub(crate) fn suffixes(title: &str) -> impl Iterator<Item = &str> {
    title.split_whitespace().flat_map(|word| word.char_indices().map(|(at, _)| truncate(&word[at..])))
}

pub(crate) fn truncate(word: &str) -> &str {
    &word[..word.floor_char_boundary(WORD_BYTES_MAX)]
}

#[derive(Clone)]
pub(crate) struct WordTokenizer;

/// The remaining text and the current word.
pub(crate) struct WordStream<'t>(&'t str, Token);

impl Tokenizer for WordTokenizer {
    type TokenStream<'t> = WordStream<'t>;

    fn token_stream<'t>(&'t mut self, text: &'t str) -> WordStream<'t> {
        WordStream(text, Token { position: 0, ..Token::default() })
    }
}

impl TokenStream for WordStream<'_> {
    fn advance(&mut self) -> bool {
        self.1.text.clear();
        next_word(&mut self.0).inspect(|word| self.1.text.push_str(word)).is_some()
    }

    fn token(&self) -> &Token {
        &self.1
    }

    fn token_mut(&mut self) -> &mut Token {
        &mut self.1
    }
}
