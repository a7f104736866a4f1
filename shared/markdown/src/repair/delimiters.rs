//! Repairs the delimiters of inline formats and links that are duplicated, overlap, or were split by a line
//! break.

use std::ops::Range;

use super::{Change, DELIMITERS_MAX, FENCE, Line, Repair};
use crate::dialect::URL_BYTES_MAX;
use crate::formats::line_marker;
use crate::lines::leading_run_len;

/// Maximum length of the typed text that is moved along with a delimiter.
const TYPED_CHARS_MAX: usize = 200;

const LINK: &str = "[";
const NEW_LINK_END: &str = "](https://)";

/// The delimiter pairs that commands insert. A command inserts the opening delimiter and then the closing
/// delimiter, with no other edits in between.
const PAIRS: [(&str, &str); 6] =
    [(FENCE, "\n```"), ("**", "**"), ("~~", "~~"), ("*", "*"), ("`", "`"), (LINK, "](")];

/// The two delimiters of one formatting command.
pub(super) struct Pair {
    mark: &'static str,
    opener: Range<usize>,
    closer: Range<usize>,
}

impl Repair<'_> {
    /// Finds the delimiter pairs that open on a line, if a delimiter or line break was inserted into that
    /// line.
    pub(super) fn find_delimiter_pairs(&self, line: &Line) -> Vec<Pair> {
        let is_relevant = |Change { inserted, .. }: &Change| {
            let part = inserted.start.max(line.start.saturating_sub(1))..inserted.end.min(line.end + 1);
            !part.is_empty() && self.document.visible().slice(part).contains(['*', '~', '`', '[', ']', '\n'])
        };
        let mut pairs: Vec<Pair> = Vec::new();
        if !self.changes.iter().any(is_relevant) {
            return pairs;
        }
        let starts =
            (line.start..).zip(line.text.chars()).filter(|(_, character)| "*~`[".contains(*character));
        for (at, _) in starts.take(DELIMITERS_MAX) {
            let is_paired = pairs.iter().any(|pair| pair.opener.contains(&at) || pair.closer.contains(&at));
            // A `**` that a repair has moved has no partner, but its second half does not open italics.
            let ends_bold_mark = at > line.start && self.has_intact_markup_at(at - 1, "**");
            if !is_paired && !ends_bold_mark {
                pairs.extend(PAIRS.iter().find_map(|(mark, closer)| {
                    let end = self.has_intact_markup_at(at, mark).then_some(at + mark.len())?;
                    let next = self
                        .document
                        .next_insert_by_same_client(end - 1)
                        .filter(|it| *it > end && self.has_intact_markup_at(*it, closer))?;
                    let rest = || self.document.visible().slice(next..next + URL_BYTES_MAX);
                    let length = if *mark == LINK {
                        rest().chars().position(|it| it == ')')? + 1
                    } else {
                        closer.len()
                    };
                    Some(Pair { mark, opener: at..end, closer: next..next + length })
                }));
            }
        }
        pairs
    }

    /// Repairs formats that are duplicated, overlap, or were split by a line break.
    pub(super) fn fix_inline_formats(&mut self, pairs: &[Pair]) {
        // Inner pairs go first, so that delimiters that move to the same position stay nested.
        for pair in pairs.iter().rev().filter(|pair| pair.mark != FENCE) {
            self.fix_split_format(pair, pairs);
        }
        for (index, first) in pairs.iter().enumerate() {
            for second in pairs[index + 1..].iter().take_while(|it| it.opener.start < first.closer.start) {
                // A removed duplicate cannot overlap another format, but it may have further duplicates.
                if first.mark == second.mark || !self.is_removed(first) {
                    self.fix_overlap(first, second);
                }
            }
        }
        let text = self.document.visible();
        // Extending or shortening a format inserts a single delimiter.
        for at in self.changes.iter().flat_map(|change| [change.inserted.start, change.inserted.end]) {
            let is_paired =
                |pair: &Pair| [&pair.opener, &pair.closer].iter().any(|it| it.start <= at && at <= it.end);
            let is_doubled = |mark: &&str| {
                at >= mark.len()
                    && self.has_markup_at(at - mark.len(), &mark.repeat(2))
                    && !pairs.iter().any(is_paired)
            };
            if let Some(mark) = ["**", "~~", "*", "`"].into_iter().find(is_doubled)
                && Line::from_document(text, text.line_and_column(at).0).text.matches(mark).count() % 2 == 1
                && self.collides(at, mark.len() > 1)
            {
                self.delete(at..at + mark.len());
            }
        }
    }

    /// Moves a closing delimiter back to its line, if another user has inserted a line break before it.
    fn fix_split_format(&mut self, pair: &Pair, pairs: &[Pair]) {
        let is_split =
            |start: &usize| self.document.visible().slice(*start..pair.closer.start).contains('\n');
        if !is_split(&pair.opener.end) {
            return;
        }
        // If a user has nested several formats, only the innermost delimiter touches the other user's text.
        let mut innermost = &pair.closer;
        while let Some(inner) = pairs.iter().find(|it| it.closer.end == innermost.start)
            && self.document.author(innermost.start - 1) == self.document.author(innermost.start)
        {
            innermost = &inner.closer;
        }
        // If the user went on typing at the end of the format, that text moves with the innermost delimiter.
        let seam = self
            .document
            .next_insert_by_same_client(innermost.end - 1)
            .filter(|at| (pair.opener.end..innermost.start).contains(at))
            .filter(|at| self.is_typed_in_order(*at..innermost.start))
            .unwrap_or(innermost.start);
        if let Some(start) = self.document.concurrent_insert_at(seam).filter(is_split) {
            let from = if *innermost == pair.closer { seam } else { pair.closer.start };
            self.move_markup(&(from..pair.closer.end), start);
        }
    }

    /// Fixes the nesting of two overlapping delimiter pairs, or removes one pair if they are incompatible.
    fn fix_overlap(&mut self, first: &Pair, second: &Pair) {
        let meet = |left: &Range<usize>, right: &Range<usize>| Some(left.end).filter(|at| *at == right.start);
        let openers = meet(&first.opener, &second.opener);
        let closers = meet(&first.closer, &second.closer);
        let seam = openers.or(closers).or(meet(&second.closer, &first.closer));
        if first.mark == second.mark && seam.is_some_and(|at| self.collides(at, true)) {
            return self.remove(if openers.is_some() && first.closer.end < second.closer.start {
                first
            } else {
                second
            });
        }
        // The other format's delimiters would be displayed literally inside the extended code span.
        for (code, inner) in [(first, second), (second, first)] {
            let is_inside = code.mark == "`" && inner.mark != FENCE && inner.closer.end < code.closer.start;
            if is_inside && openers.is_some_and(|at| self.collides(at, false)) {
                return self.remove(inner);
            }
        }
        let can_cross = match (first.mark, second.mark) {
            ("*", "**") | ("**", "*") => seam.is_some(),
            (one, other) => one == other && one.starts_with(['*', '~']),
        };
        let has_one_author =
            || self.document.author(first.opener.start) == self.document.author(second.opener.start);
        if second.closer.start < first.closer.start || can_cross || has_one_author() {
            return;
        }
        let between = self.document.visible().slice(first.opener.end..second.opener.start);
        // When a link is moved outward, any formatting that its author wrapped around it moves too.
        let is_wrapped_link = second.mark == LINK
            && leading_run_len(&between, "*~") == between.len()
            && self.document.author(first.opener.end) == self.document.author(second.opener.start);
        // Inline code cannot contain formatting, and a link's author may still be typing its URL.
        if closers.is_some() && first.mark != "`" && second.mark != LINK {
            self.move_markup(&second.closer, first.closer.start);
        } else if is_wrapped_link || line_marker(&between, 0..between.len()).len() == between.len() {
            self.move_markup(&second.opener, first.opener.start);
        } else if closers.is_some() && self.has_typed_before_link(first, second) {
            self.move_markup(&(first.opener.end..second.opener.end), first.opener.start);
        } else if closers.is_some_and(|at| self.collides(at, false)) {
            self.remove(if second.mark == LINK { first } else { second });
        } else if [first.mark, second.mark].contains(&FENCE) {
            // A fence is on its own line and cannot move.
        } else if first.mark.starts_with(['*', '~']) && !second.mark.starts_with(['*', '~']) {
            // Code and links cannot be split, so they take precedence over the other format.
            self.move_markup(&first.closer, second.opener.start - usize::from(between.ends_with(' ')));
        } else if first.mark == "`" || !second.mark.starts_with(['*', '~']) {
            let after = first.closer.end + usize::from(self.has_markup_at(first.closer.end, " "));
            (after < second.closer.start).then(|| self.move_markup(&second.opener, after));
        } else if self.changes.iter().any(|it| it.inserted.contains(&first.closer.start))
            && self.is_local_insert(second.opener.start)
        {
            // Close the local user's format inside the overlapping format, and reopen it afterward.
            let resumes = first.closer.end + usize::from(self.has_markup_at(first.closer.end, " "));
            self.splices.extend([first.closer.start, resumes].map(|at| (at..at, second.mark.to_owned())));
        }
    }

    /// Returns true if only text typed by a link's author lies between the starts of a format and the link.
    fn has_typed_before_link(&self, format: &Pair, link: &Pair) -> bool {
        link.mark == LINK
            && format.mark != FENCE
            && self.document.author(format.opener.end) == self.document.author(link.opener.start)
            && self.document.concurrent_insert_at(format.opener.end).is_some()
            && self.is_typed_in_order(format.opener.end..link.opener.start)
    }

    /// Removes a delimiter pair, unless it belongs to a link whose URL has been entered.
    fn remove(&mut self, Pair { mark, opener, closer }: &Pair) {
        if *mark != LINK || self.has_markup_at(closer.start, NEW_LINK_END) {
            self.delete(opener.clone());
            self.delete(closer.clone());
        }
    }

    fn is_removed(&self, pair: &Pair) -> bool {
        [&pair.opener, &pair.closer].into_iter().all(|it| self.splices.iter().any(|(range, _)| range == it))
    }

    /// Returns true if `markup` is at this position and was inserted as a unit.
    fn has_intact_markup_at(&self, at: usize, markup: &str) -> bool {
        self.has_markup_at(at, markup) && self.is_typed_in_order(at..at + markup.len())
    }

    /// Returns true if one user inserted these characters one after another, with no other insertion between.
    fn is_typed_in_order(&self, range: Range<usize>) -> bool {
        range.len() <= TYPED_CHARS_MAX
            && range.skip(1).all(|at| self.document.next_insert_by_same_client(at - 1) == Some(at))
    }
}
