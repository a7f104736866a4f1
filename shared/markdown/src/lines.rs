//! Lines and their leading markers. Line ranges exclude the newline.

use std::iter::successors;
use std::ops::Range;

/// The line containing a position.
pub(crate) fn at(text: &str, at: usize) -> Range<usize> {
    let start = text[..at].rfind('\n').map_or(0, |end| end + 1);
    start..text[at..].find('\n').map_or(text.len(), |end| at + end)
}

/// The line containing a position, and all following lines.
pub(crate) fn starting_at(text: &str, start: usize) -> impl Iterator<Item = Range<usize>> {
    successors(Some(at(text, start)), |line| (line.end < text.len()).then(|| at(text, line.end + 1)))
}

/// The lines above a position, nearest first.
pub(crate) fn above(text: &str, start: usize) -> impl Iterator<Item = Range<usize>> {
    successors(Some(at(text, start)), |line| Some(at(text, line.start.checked_sub(1)?))).skip(1)
}

/// The contiguous lines around a position that match a predicate.
pub(crate) fn block(text: &str, at: usize, test: impl Fn(&str) -> bool) -> Vec<Range<usize>> {
    let passes = |line: &Range<usize>| test(&text[line.clone()]);
    let first = above(text, at).take_while(passes).last();
    starting_at(text, first.map_or(at, |line| line.start)).take_while(passes).collect()
}

/// Returns the length of the string's prefix that consists only of the given characters.
pub(crate) fn leading_run_len(text: &str, of: &str) -> usize {
    text.len() - text.trim_start_matches(|letter| of.contains(letter)).len()
}

/// A parsed line prefix, such as `>   1. [x] `.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Prefix<'a> {
    /// The indentation, including quote markers.
    pub(crate) lead: &'a str,
    /// The bullet or number and its trailing space, if any.
    pub(crate) marker: &'a str,
    /// The task checkbox and its trailing space, if any.
    pub(crate) task: &'a str,
}

impl<'a> Prefix<'a> {
    pub(crate) fn parse(line: &'a str) -> Prefix<'a> {
        let (lead, rest) = line.split_at(leading_run_len(line, " \t>"));
        let digits = leading_run_len(rest, "0123456789");
        let signs: &[&str] = if digits == 0 { &["- ", "* ", "+ "] } else { &[". ", ") "] };
        let is_item = digits <= 9 && signs.iter().any(|sign| rest[digits..].starts_with(sign));
        let (marker, rest) = rest.split_at(if is_item { digits + 2 } else { 0 });
        let task = ["[ ] ", "[x] ", "[X] "].into_iter().find(|task| is_item && rest.starts_with(task));
        Prefix { lead, marker, task: task.unwrap_or_default() }
    }

    pub(crate) fn len(self) -> usize {
        self.lead.len() + self.marker.len() + self.task.len()
    }

    pub(crate) fn is_item(self) -> bool {
        !self.marker.is_empty()
    }

    /// A numbered item's digits, or an empty string.
    pub(crate) fn digits(self) -> &'a str {
        &self.marker[..self.marker.len().saturating_sub(2)]
    }
}
