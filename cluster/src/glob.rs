//! Glob patterns for KEYS, SCAN, CONFIG GET and PSUBSCRIBE: `*`, `?`, `[a-z]`, `[^x]`, and `\` escapes.
//!
//! Matching only backtracks to the last `*`, so it takes at most pattern length × text length steps.

/// Returns true if `text` matches `pattern`.
pub fn matches(pattern: &[u8], text: &[u8]) -> bool {
    let (mut p, mut t) = (0, 0);
    // Where to backtrack on a mismatch: just after the last star in the pattern, and one character further in
    // the text.
    let mut retry: Option<(usize, usize)> = None;
    while t < text.len() {
        if pattern.get(p) == Some(&b'*') {
            retry = Some((p + 1, t));
            p += 1;
            continue;
        }
        if let Some(taken) = match_char(&pattern[p..], text[t]) {
            (p, t) = (p + taken, t + 1);
        } else {
            let Some((star, from)) = retry else { return false };
            (p, t) = (star, from + 1);
            retry = Some((p, t));
        }
    }
    pattern[p..].iter().all(|&byte| byte == b'*')
}

/// Returns true if `text` matches `pattern`, ignoring case.
pub fn matches_ignoring_case(pattern: &[u8], text: &[u8]) -> bool {
    matches(&pattern.to_ascii_lowercase(), &text.to_ascii_lowercase())
}

/// Matches one character against the first (non-star) element of `pattern`. Returns the element's length, or
/// `None` on a mismatch.
fn match_char(pattern: &[u8], character: u8) -> Option<usize> {
    match *pattern {
        [] => None,
        [b'?', ..] => Some(1),
        [b'[', ..] => match_class(pattern, character),
        [b'\\', escaped, ..] => (escaped == character).then_some(2),
        [literal, ..] => (literal == character).then_some(1),
    }
}

/// Like [`match_char`], for a character class. An unclosed class extends to the end of the pattern.
fn match_class(pattern: &[u8], character: u8) -> Option<usize> {
    let negated = pattern.get(1) == Some(&b'^');
    let mut at = if negated { 2 } else { 1 };
    let mut found = false;
    loop {
        match pattern[at.min(pattern.len())..] {
            [] => break,
            [b']', ..] => {
                at += 1;
                break;
            }
            [b'\\', escaped, ..] => {
                found |= escaped == character;
                at += 2;
            }
            [low, b'-', high, ..] => {
                found |= (low.min(high)..=low.max(high)).contains(&character);
                at += 3;
            }
            [literal, ..] => {
                found |= literal == character;
                at += 1;
            }
        }
    }
    (found != negated).then_some(at.min(pattern.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pattern_matching_is_compatible_with_redis() {
        for (pattern, text, expected) in [
            ("", "", true),
            ("", "a", false),
            ("*", "", true),
            ("*", "anything", true),
            ("h?llo", "hello", true),
            ("h?llo", "hllo", false),
            ("h*llo", "heeeello", true),
            ("h[ae]llo", "hallo", true),
            ("h[ae]llo", "hillo", false),
            ("h[^e]llo", "hallo", true),
            ("h[^e]llo", "hello", false),
            ("h[a-b]llo", "hbllo", true),
            ("h[b-a]llo", "hallo", true),
            ("h\\*llo", "h*llo", true),
            ("h\\*llo", "hxllo", false),
            ("[\\]]", "]", true),
            ("[abc", "b", true),
            ("a*b*c", "aXXbYYc", true),
            ("a*b*c", "aXXbYY", false),
            ("*a*", "bab", true),
            ("**a", "a", true),
            ("foo*", "fo", false),
            ("\\", "\\", true),
        ] {
            assert_eq!(matches(pattern.as_bytes(), text.as_bytes()), expected, "{pattern} {text}");
        }
        assert!(matches_ignoring_case(b"MAX*", b"maxmemory"));
    }

    #[test]
    fn pathological_pattern_finishes_quickly() {
        let pattern = b"*a".repeat(500);
        assert!(!matches(&pattern, &b"a".repeat(499)));
        assert!(matches(&pattern, &b"a".repeat(20_000)));
    }
}
