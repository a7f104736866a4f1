//! The words of a Markdown text whose spelling can be checked: no code, no addresses, no names of programs.

use std::ops::Range;

use rustidocs_markdown::{Kind, spans};

/// Longest word that is checked, bytes. Suggestions for longer ones would take too long.
const WORD_BYTES_MAX: usize = 64;

/// Signs that join letters to something that is no word, such as `main.rs`, `a@b` or `$x_i$`.
const JOINING: &str = "'’.:-_/\\@$<>^#=&{}`";

/// Those of them that also stand before and behind words.
const AROUND: [char; 6] = ['\'', '’', '.', ':', '-', '_'];

/// Returns the words in a part of a text, in bytes. The part begins and ends between words.
pub(super) fn words(text: &str, part: Range<usize>) -> Vec<Range<usize>> {
    let mut code = spans(text, part.clone(), None);
    code.retain(|span| matches!(span.kind, Kind::Code | Kind::CodeBlock | Kind::Math));
    let tokens = (text[part].split_whitespace().flat_map(without_addresses))
        .flat_map(|chunk| {
            chunk.split(|it: char| !(it.is_alphanumeric() || is_accent(it) || JOINING.contains(it)))
        })
        .map(|token| token.trim_matches(AROUND));
    // From U+2E80 on, scripts have no spaces between their words.
    let is_letter = |it: char| (it.is_alphabetic() && it < '\u{2E80}') || "'’-".contains(it);
    (tokens.filter(|token| token.chars().all(is_letter)).flat_map(|token| token.split('-')))
        // Capitals inside a word mean an abbreviation or the name of a product.
        .filter(|word| word.chars().nth(1).is_some() && !word.chars().skip(1).any(char::is_uppercase))
        .filter(|word| word.len() <= WORD_BYTES_MAX)
        .map(|word| {
            let start = word.as_ptr().addr() - text.as_ptr().addr();
            start..start + word.len()
        })
        .filter(|word| !code.iter().any(|span| span.range.contains(&word.start)))
        .collect()
}

/// The parts of a run of signs before and behind its address.
fn without_addresses(chunk: &str) -> [&str; 2] {
    if let Some((words, rest)) = chunk.split_once("](") {
        let rest = rest.rsplit_once(')').map_or("", |(_, rest)| rest);
        return [without_addresses(words)[0], without_addresses(rest)[0]];
    }
    [if chunk.contains("://") || chunk.contains("www.") { "" } else { chunk }, ""]
}

/// Returns true for an accent that is written as a sign of its own.
fn is_accent(sign: char) -> bool {
    ('\u{300}'..='\u{36F}').contains(&sign)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_prose_is_checked() {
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
