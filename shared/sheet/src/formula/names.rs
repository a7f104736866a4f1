//! Defined names and table names in stored formulas.

use super::scan::{bracketed_len, is_word_char, quoted_len};
use super::stored::{CLOSE, OPEN};

/// Replaces names in a stored formula. `replacement` receives each word in lowercase. For a name, it returns
/// the new name and the formula that the name stands for.
pub(crate) fn replace_names<'n>(
    stored: &str,
    replacement: impl Fn(&str) -> Option<(&'n str, &'n str)>,
) -> String {
    let mut out = String::with_capacity(stored.len());
    let mut rest = stored;
    while let Some(first) = rest.chars().next() {
        let len = match first {
            '"' | '\'' => quoted_len(rest, first).ok(),
            '[' => bracketed_len(rest),
            OPEN => rest.find(CLOSE),
            '#' if rest.starts_with("#N/A") => Some("#N/A".len()),
            _ => rest.find(|c| !is_word_char(c)).map(|len| len.max(first.len_utf8())),
        };
        let (token, after) = rest.split_at(len.unwrap_or(rest.len()));
        // A range named `Rate` is neither the function `RATE(…)` nor the sheet `Rate!`.
        let name = replacement(&token.to_lowercase()).filter(|(_, formula)| {
            !after.starts_with(['(', '!', '?']) || formula.to_uppercase().contains("LAMBDA(")
        });
        out.push_str(name.map_or(token, |(name, _)| name));
        rest = after;
    }
    out
}
