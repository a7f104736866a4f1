//! Word and line counts for the status bar.

use rustidocs_document::text::VisibleText;
use rustidocs_markdown::plain_text;

use crate::i18n::trn;

/// A summary such as `1 word · 1 line`. Words are separated by white space, and markup is not counted.
pub(super) fn summary(text: &VisibleText, is_markdown: bool) -> String {
    let plain = if is_markdown { plain_text(&text.to_string()) } else { text.to_string() };
    let (words, lines) = (plain.split_whitespace().count(), text.lines());
    let words = trn!("{count} word", "{count} words", words, count = group_digits(words));
    let lines = trn!("{count} line", "{count} lines", lines, count = group_digits(lines));
    format!("{words} · {lines}")
}

fn group_digits(count: usize) -> String {
    let digits = count.to_string();
    let mut grouped = String::new();
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            grouped.push('\u{202F}');
        }
        grouped.push(digit);
    }
    grouped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_match_shared_fixtures() {
        for (text, expected) in
            include_str!("statistics.tsv").lines().filter_map(|line| line.split_once('\t'))
        {
            let text: String = serde_json::from_str(text).unwrap();
            assert_eq!(summary(&VisibleText::new(&text), true), expected, "{text:?}");
        }
    }

    #[test]
    fn large_counts_use_thousands_separators() {
        let long = "word ".repeat(12_345);
        assert_eq!(summary(&VisibleText::new(&long), false), "12\u{202F}345 words · 1 line");
    }
}
