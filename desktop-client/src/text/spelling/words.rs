//! Finds the spell-checkable words in Markdown, skipping code, URLs and software names.

use std::ops::Range;

use rustidocs_markdown::{SpanKind, spans};

/// Maximum length of a checked word, in bytes. Suggestions for longer ones would be too slow.
const WORD_BYTES_MAX: usize = 64;

/// Characters that indicate a token is not an ordinary word, as in `main.rs`, `a@b` or `$x_i$`.
const JOINING: &str = "'’.:-_/\\@$<>^#=&{}`";

/// The characters in [`JOINING`] that also appear as punctuation before or after ordinary words.
const AROUND: [char; 6] = ['\'', '’', '.', ':', '-', '_'];

/// Returns the byte ranges of the words in `part`, which starts and ends at word boundaries.
pub(super) fn words(text: &str, part: Range<usize>) -> Vec<Range<usize>> {
    let mut code = spans(text, part.clone(), None);
    code.retain(|span| matches!(span.kind, SpanKind::Code | SpanKind::CodeBlock | SpanKind::Math));
    let tokens = (text[part].split_whitespace().flat_map(split_around_url))
        .flat_map(|chunk| {
            chunk.split(|it: char| !(it.is_alphanumeric() || is_accent(it) || JOINING.contains(it)))
        })
        .map(|token| token.trim_matches(AROUND));
    // Scripts at U+2E80 and above do not separate words with spaces.
    let is_letter = |it: char| (it.is_alphabetic() && it < '\u{2E80}') || "'’-".contains(it);
    (tokens.filter(|token| token.chars().all(is_letter)).flat_map(|token| token.split('-')))
        // Capitals inside a word indicate an abbreviation or product name.
        .filter(|word| word.chars().nth(1).is_some() && !word.chars().skip(1).any(char::is_uppercase))
        .filter(|word| word.len() <= WORD_BYTES_MAX)
        .map(|word| {
            let start = word.as_ptr().addr() - text.as_ptr().addr();
            start..start + word.len()
        })
        .filter(|word| !code.iter().any(|span| span.range.contains(&word.start)))
        .collect()
}

/// Returns the text before and after any URL in a chunk.
fn split_around_url(chunk: &str) -> [&str; 2] {
    if let Some((words, rest)) = chunk.split_once("](") {
        let rest = rest.rsplit_once(')').map_or("", |(_, rest)| rest);
        return [split_around_url(words)[0], split_around_url(rest)[0]];
    }
    [if chunk.contains("://") || chunk.contains("www.") { "" } else { chunk }, ""]
}

/// Returns true for a combining accent.
fn is_accent(sign: char) -> bool {
    ('\u{300}'..='\u{36F}').contains(&sign)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_prose_is_spell_checked() {
        for (text, due) in [
            ("# ¿Qué **tal**, _señor_? It’s well-known.", "Qué tal señor It’s well known"),
            ("see `teh code` and\n```\nmroe code\n```\nend", "see and end"),
            (
                "[the plan](plann), ![a cat](pictures/catt.png)and https://a.example/x?teh,bar",
                "the plan cat and",
            ),
            ("ana@exmaple.org main.rs snake_case GitHub API 3rd $a + bx + c$ [^note] <br> 日本語", ""),
            ("- [x] done|cell", "done cell"),
        ] {
            let found: Vec<_> = words(text, 0..text.len()).into_iter().map(|word| &text[word]).collect();
            assert_eq!(found.join(" "), due, "{text}");
        }
    }
}
