//! Wildcards: `*` is any text, `?` is any character, and `~` escapes the next character. Case is ignored.

use super::{Value, fold_char};

/// A string that may have wildcards.
#[derive(Debug, Clone)]
pub(crate) struct Pattern {
    /// The parts between the asterisks. `None` stands for a question mark.
    segments: Vec<Vec<Option<char>>>,
    length: usize,
}

impl Pattern {
    pub(crate) fn new(text: &str) -> Pattern {
        let mut segments = Vec::new();
        let mut segment = Vec::new();
        let mut characters = text.chars();
        while let Some(character) = characters.next() {
            match character {
                '*' => segments.push(std::mem::take(&mut segment)),
                '?' => segment.push(None),
                '~' => segment.extend(characters.next().map(|escaped| Some(fold_char(escaped)))),
                _ => segment.push(Some(fold_char(character))),
            }
        }
        segments.push(segment);
        Pattern { segments, length: text.len() }
    }

    /// Returns the pattern in a value, or `None` if the value has no wildcard and no escaped tilde.
    pub(crate) fn in_value(value: &Value) -> Option<Pattern> {
        match value {
            Value::Text(text) if text.contains(['*', '?']) || text.contains("~~") => Some(Pattern::new(text)),
            _ => None,
        }
    }

    /// Returns an upper bound on the steps for searching this many bytes.
    pub(crate) fn steps(&self, text_bytes: usize) -> usize {
        1 + text_bytes * (1 + self.length / 16) / 8
    }

    /// Returns true if the value is a string that matches from start to end.
    pub(crate) fn matches(&self, value: &Value) -> bool {
        let Value::Text(text) = value else { return false };
        let Some((first, others)) = self.segments.split_first() else { return false };
        let Some(rest) = strip_segment(text, first) else { return false };
        let Some((last, middle)) = others.split_last() else { return rest.is_empty() };
        skip_segments(rest, middle).is_some_and(|rest| {
            let mut backward = rest.chars().rev();
            last.iter().rev().all(|wanted| accepts(*wanted, backward.next()))
        })
    }

    /// Returns the byte offset of the first match.
    pub(crate) fn find(&self, text: &str) -> Option<usize> {
        let (first, others) = self.segments.split_first()?;
        let (start, rest) = find_segment(text, first)?;
        skip_segments(rest, others).map(|_| start)
    }
}

fn accepts(wanted: Option<char>, found: Option<char>) -> bool {
    found.is_some_and(|found| wanted.is_none_or(|wanted| wanted == fold_char(found)))
}

fn strip_segment<'t>(text: &'t str, segment: &[Option<char>]) -> Option<&'t str> {
    let mut characters = text.chars();
    segment.iter().all(|wanted| accepts(*wanted, characters.next())).then_some(characters.as_str())
}

/// Returns the offset of a segment's first occurrence, and the text after it.
fn find_segment<'t>(text: &'t str, segment: &[Option<char>]) -> Option<(usize, &'t str)> {
    (0..=text.len()).find_map(|start| Some((start, strip_segment(text.get(start..)?, segment)?)))
}

fn skip_segments<'t>(text: &'t str, segments: &[Vec<Option<char>>]) -> Option<&'t str> {
    segments.iter().try_fold(text, |rest, segment| Some(find_segment(rest, segment)?.1))
}
