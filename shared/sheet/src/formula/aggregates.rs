//! Finds the ranges that a formula summarizes one by one, as in `SUM(B2:B4,B7:B9)`. Unlike the arguments of
//! `SUMIF` or of an operator, they need not have the same size.

use super::scan::quoted_len;
use super::stored::{StoredReference, StoredToken, tokenize};

/// Functions that reduce any number of ranges to one value.
const AGGREGATES: [&str; 9] =
    ["SUM", "AVERAGE", "COUNT", "COUNTA", "MIN", "MAX", "MEDIAN", "PRODUCT", "SUBTOTAL"];

/// Returns the references of a stored formula whose size may have to match that of another.
pub(crate) fn paired_references(stored: &str) -> Vec<StoredReference<'_>> {
    let tokens = Vec::from_iter(tokenize(stored));
    let text_at = |index: usize| match tokens.get(index) {
        Some(StoredToken::Text(text)) => text.trim(),
        _ => "",
    };

    let mut calls = Vec::new();
    let mut paired = Vec::new();
    for (index, token) in tokens.iter().enumerate() {
        match token {
            StoredToken::Text(text) => track_calls(&mut calls, text),
            StoredToken::Reference(reference) => {
                let function = calls.last().copied().unwrap_or_default();
                let is_summarized = AGGREGATES.iter().any(|name| name.eq_ignore_ascii_case(function))
                    && text_at(index - 1).ends_with(['(', ','])
                    && text_at(index + 1).starts_with([')', ',']);
                if !is_summarized {
                    paired.push(*reference);
                }
            }
            StoredToken::Broken => {}
        }
    }
    paired
}

/// Updates the stack of functions whose parentheses are open. Plain parentheses have an empty name.
fn track_calls<'f>(calls: &mut Vec<&'f str>, mut text: &'f str) {
    while let Some(at) = text.find(['(', ')', '"']) {
        let (before, rest) = text.split_at(at);
        let mut length = 1;
        if rest.starts_with('(') {
            calls.extend(before.rsplit(|it: char| !it.is_alphanumeric() && !"._".contains(it)).next());
        } else if rest.starts_with(')') {
            calls.pop();
        } else {
            length = quoted_len(rest, '"').unwrap_or(rest.len());
        }
        text = &rest[length..];
    }
}
