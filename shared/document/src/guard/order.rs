//! The order of edits in their lists. It is kept beside the merge engine, which does not report it.
//!
//! An edit names its neighbours at the time when it was made: the left one (`origin`) and the right one. Yjs
//! assumes that they were adjacent on some client. If they were not, the position of the edit depends on the
//! other edits that were known when it arrived. A peer that loads a snapshot then has another text than one
//! that received all updates. Therefore the neighbours L and R of an edit must meet three conditions:
//!
//! - L comes before R.
//! - R was not inserted after an edit between L and R: the left neighbour of R is L, or comes before L.
//! - L was not inserted before an edit between L and R: the right neighbour of L is R, or comes after R.
//!
//! Every honest edit meets them, because nothing was between L and R in its author's list, and edits never
//! change their order. A random search, not a proof, shows that the conditions are sufficient for the same
//! list in every order of arrival. None of 3.6 million random sets of 4 to 12 edits by 2 to 8 clients ended
//! in two lists. With only the first condition, one set in 150 did.
//!
//! Edits are stored in spans: consecutive edits of one client that are adjacent. The spans of a list are
//! linked, and have labels in the same order, so that two positions can be compared at once (Dietz and
//! Sleator, "Two algorithms for maintaining order in a list").

use std::collections::HashMap;

use foldhash::fast::FixedState;
use shared::protocol::state_vector::ClientId;

use crate::update::walk::Id;

/// Reasons why an edit is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Refusal {
    /// Its neighbours were never adjacent on any client.
    Misplaced,
    /// There are more edits between its neighbours than may still be compared.
    Crowded,
}

/// Number of a span in [`Order::spans`].
type SpanNumber = u32;

/// Marks a missing span.
const NONE: SpanNumber = SpanNumber::MAX;

/// Distance between the labels of spans at the ends of a list. In the middle, distances are halved.
const LABEL_GAP: u64 = 1 << 32;

/// Id of an edit with a short number for its author. It needs half the memory of an [`Id`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Edit {
    author: u32,
    clock: u32,
}

/// The start or end of a list as a neighbour.
const EDGE: Edit = Edit { author: u32::MAX, clock: 0 };

/// Consecutive edits of one author that are adjacent. Each except the first was inserted after the previous
/// one.
#[derive(Debug, Clone, Copy)]
struct Span {
    first: Edit,
    len: u32,
    /// Left neighbour of the first edit when it was inserted.
    origin: Edit,
    /// Right neighbour of all edits when they were inserted.
    right_origin: Edit,
    previous: SpanNumber,
    next: SpanNumber,
    label: u64,
}

impl Span {
    fn end(&self) -> u32 {
        self.first.clock + self.len
    }
}

/// An edit and the span that contains it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct At {
    span: SpanNumber,
    clock: u32,
}

#[derive(Debug)]
struct Author {
    client: ClientId,
    /// Spans of the author, sorted by their first clocks.
    spans: Vec<(u32, SpanNumber)>,
}

/// New edits of one block.
#[derive(Debug, Clone, Copy)]
pub(super) struct Entry {
    /// The first edit.
    pub(super) id: Id,
    /// Number of edits.
    pub(super) len: u32,
    /// Left neighbour of the first edit.
    pub(super) origin: Option<Id>,
    /// Right neighbour of the edits.
    pub(super) right_origin: Option<Id>,
    /// Hash of the list that contains them.
    pub(super) list: u64,
}

/// The order of all lists of a document.
#[derive(Debug, Default)]
pub(super) struct Order {
    /// First span of each list, by the list's hash. The hashes use a secret.
    heads: HashMap<u64, SpanNumber, FixedState>,
    numbers: HashMap<ClientId, u32>,
    authors: Vec<Author>,
    spans: Vec<Span>,
    free: Vec<SpanNumber>,
}

impl Order {
    /// Inserts edits. `looks` is the number of edits between neighbours that may still be compared. The
    /// neighbours must be known and in the same list.
    pub(super) fn enter(&mut self, entry: &Entry, looks: &mut usize) -> Result<(), Refusal> {
        let author = self.numbers.get(&entry.id.client).copied();
        if let Some(author) = author
            && self.extend(author, entry)
        {
            return Ok(());
        }
        let left = self.neighbour(entry.origin)?;
        let left_span = left.map_or(NONE, |at| self.split_after(at));
        let right = self.neighbour(entry.right_origin)?;
        let head = self.heads.get(&entry.list).copied().unwrap_or(NONE);
        let follower = if left_span == NONE { head } else { self.span(left_span).next };
        let follows = match right {
            Some(right) => right.span == follower && right.clock == self.span(follower).first.clock,
            None => follower == NONE,
        };
        let new = Span {
            first: Edit { author: author.unwrap_or(self.authors.len() as u32), clock: entry.id.clock },
            len: entry.len,
            origin: self.edit(left),
            right_origin: self.edit(right),
            previous: left_span,
            next: follower,
            label: 0,
        };
        let behind = if follows {
            left_span
        } else {
            self.check(left, right)?;
            let right_span = right.map_or(NONE, |right| right.span);
            self.place(entry.id.client, &new, right_span, looks)?
        };
        self.insert(new, entry, behind);
        Ok(())
    }

    /// Returns the number of spans.
    pub(super) fn spans(&self) -> usize {
        self.spans.len()
    }

    /// Returns the edits of a list in their order, as the first edit and the length of each span.
    pub(super) fn runs(&self, list: u64) -> impl Iterator<Item = (Id, u32)> {
        let mut next = self.heads.get(&list).copied().unwrap_or(NONE);
        std::iter::from_fn(move || {
            let span = self.spans.get(next as usize)?;
            next = span.next;
            Some((self.id(span.first)?, span.len))
        })
    }

    /// Removes all edits of a client from this clock on. `list` returns the list of an edit.
    pub(super) fn truncate(&mut self, client: ClientId, end: u32, list: impl Fn(Id) -> u64) {
        let Some(&author) = self.numbers.get(&client) else { return };
        while let Some((clock, number)) = self.last_span(author) {
            let span = *self.span(number);
            if clock < end {
                self.span_mut(number).len = span.len.min(end - clock);
                return;
            }
            if span.previous == NONE {
                let list = list(Id { client, clock });
                match span.next {
                    NONE => drop(self.heads.remove(&list)),
                    next => drop(self.heads.insert(list, next)),
                }
            } else {
                self.span_mut(span.previous).next = span.next;
            }
            if span.next != NONE {
                self.span_mut(span.next).previous = span.previous;
            }
            self.free.push(number);
            if let Some(author) = self.authors.get_mut(author as usize) {
                author.spans.pop();
            }
        }
        while let Some(last) = self.authors.pop_if(|last| last.spans.is_empty()) {
            self.numbers.remove(&last.client);
        }
    }

    /// Extends the last span of the author if the new edits continue it. Returns false if they need their own
    /// span.
    fn extend(&mut self, author: u32, entry: &Entry) -> bool {
        let Some((_, number)) = self.last_span(author) else { return false };
        let span = *self.span(number);
        let goes_on = span.end() == entry.id.clock
            && entry.origin == Some(Id { client: entry.id.client, clock: entry.id.clock - 1 })
            && self.id(span.right_origin) == entry.right_origin
            && span.right_origin == self.first_of(span.next);
        if goes_on {
            self.span_mut(number).len += entry.len;
        }
        goes_on
    }

    /// Checks that both edits can have been adjacent on some client.
    fn check(&self, left: Option<At>, right: Option<At>) -> Result<(), Refusal> {
        let behind_left = left.map_or(EDGE, |left| self.span(left.span).right_origin);
        let before_right = right.map_or(EDGE, |right| match self.span(right.span) {
            span if span.first.clock == right.clock => span.origin,
            span => Edit { clock: right.clock - 1, ..span.first },
        });
        let (behind_left, before_right) = (self.at(behind_left), self.at(before_right));
        let fits = match (left, right) {
            (Some(left), Some(right)) => {
                self.is_before(left, right)
                    && before_right.is_none_or(|origin| !self.is_before(left, origin))
                    && behind_left.is_none_or(|origin| !self.is_before(origin, right))
            }
            (Some(_), None) => behind_left.is_none(),
            (None, Some(_)) => before_right.is_none(),
            (None, None) => true,
        };
        if fits { Ok(()) } else { Err(Refusal::Misplaced) }
    }

    /// Finds the span after which a new one belongs, among others with the same neighbours. This is the rule
    /// of Yjs (`Item.integrate`).
    fn place(
        &self,
        client: ClientId,
        new: &Span,
        right: SpanNumber,
        looks: &mut usize,
    ) -> Result<SpanNumber, Refusal> {
        let mut behind = new.previous;
        let mut other = new.next;
        while other != NONE && other != right {
            *looks = looks.checked_sub(1).ok_or(Refusal::Crowded)?;
            let span = self.span(other);
            if span.origin == new.origin {
                if self.client(span.first.author).is_some_and(|author| author < client) {
                    behind = other;
                } else if span.right_origin == new.right_origin {
                    break;
                }
            } else {
                // It was inserted after a span that was passed already, or nothing more belongs between the
                // neighbours.
                let Some(origin) = self.at(span.origin) else { break };
                if !self.is_behind(origin.span, new.previous) {
                    break;
                }
                if !self.is_behind(origin.span, behind) {
                    behind = other;
                }
            }
            other = span.next;
        }
        Ok(behind)
    }

    fn insert(&mut self, mut new: Span, entry: &Entry, behind: SpanNumber) {
        new.previous = behind;
        new.next = match behind {
            NONE => self.heads.get(&entry.list).copied().unwrap_or(NONE),
            behind => self.span(behind).next,
        };
        new.label = self.label_between(new.previous, new.next);
        let number = self.link(new);
        if behind == NONE {
            self.heads.insert(entry.list, number);
        }
        let author = new.first.author as usize;
        if author == self.authors.len() {
            self.numbers.insert(entry.id.client, new.first.author);
            self.authors.push(Author { client: entry.id.client, spans: Vec::new() });
        }
        if let Some(author) = self.authors.get_mut(author) {
            author.spans.push((new.first.clock, number));
        }
    }

    /// Splits a span after an edit, and returns the part with this edit.
    fn split_after(&mut self, at: At) -> SpanNumber {
        let span = *self.span(at.span);
        let clock = at.clock + 1;
        if clock == span.end() {
            return at.span;
        }
        self.span_mut(at.span).len = clock - span.first.clock;
        let label = self.label_between(at.span, span.next);
        let number = self.link(Span {
            first: Edit { clock, ..span.first },
            len: span.end() - clock,
            origin: Edit { clock: at.clock, ..span.first },
            previous: at.span,
            label,
            ..span
        });
        if let Some(author) = self.authors.get_mut(span.first.author as usize) {
            let place = author.spans.partition_point(|(first, _)| *first < clock);
            author.spans.insert(place, (clock, number));
        }
        at.span
    }

    /// Inserts a span between its `previous` and `next` ones.
    fn link(&mut self, span: Span) -> SpanNumber {
        let number = match self.free.pop() {
            Some(number) => {
                *self.span_mut(number) = span;
                number
            }
            None => {
                self.spans.push(span);
                (self.spans.len() - 1) as SpanNumber
            }
        };
        if span.previous != NONE {
            self.span_mut(span.previous).next = number;
        }
        if span.next != NONE {
            self.span_mut(span.next).previous = number;
        }
        number
    }

    fn label_between(&mut self, left: SpanNumber, right: SpanNumber) -> u64 {
        match (left, right) {
            (NONE, NONE) => 1 << 63,
            (NONE, right) => self.span(right).label.saturating_sub(LABEL_GAP),
            (left, NONE) => self.span(left).label.saturating_add(LABEL_GAP),
            (left, right) => {
                if self.span(right).label - self.span(left).label < 2 {
                    self.spread(left);
                }
                let (low, high) = (self.span(left).label, self.span(right).label);
                low + (high - low) / 2
            }
        }
    }

    /// Makes room for labels after a span by spreading the labels of the following spans, as many as
    /// necessary.
    fn spread(&mut self, from: SpanNumber) {
        let low = self.span(from).label;
        let (mut count, mut end) = (1u64, self.span(from).next);
        let room = loop {
            let needed = count * count;
            if end == NONE {
                break 2 * needed;
            }
            let room = self.span(end).label - low;
            if room > needed {
                break room;
            }
            count += 1;
            end = self.span(end).next;
        };
        let (mut label, mut number) = (low, self.span(from).next);
        while number != end {
            label = label.saturating_add(room / count);
            let span = self.span_mut(number);
            span.label = label;
            number = span.next;
        }
    }

    fn neighbour(&self, id: Option<Id>) -> Result<Option<At>, Refusal> {
        let Some(id) = id else { return Ok(None) };
        let author = *self.numbers.get(&id.client).ok_or(Refusal::Misplaced)?;
        self.at(Edit { author, clock: id.clock }).map(Some).ok_or(Refusal::Misplaced)
    }

    /// Returns the span that contains an edit, or `None` for the edge of a list.
    fn at(&self, edit: Edit) -> Option<At> {
        let spans = &self.authors.get(edit.author as usize)?.spans;
        let number = match spans.last() {
            Some((first, number)) if *first <= edit.clock => *number,
            _ => spans.get(spans.partition_point(|(first, _)| *first <= edit.clock).checked_sub(1)?)?.1,
        };
        (edit.clock < self.span(number).end()).then_some(At { span: number, clock: edit.clock })
    }

    fn edit(&self, at: Option<At>) -> Edit {
        at.map_or(EDGE, |at| Edit { clock: at.clock, ..self.span(at.span).first })
    }

    fn id(&self, edit: Edit) -> Option<Id> {
        Some(Id { client: self.client(edit.author)?, clock: edit.clock })
    }

    fn client(&self, author: u32) -> Option<ClientId> {
        self.authors.get(author as usize).map(|author| author.client)
    }

    fn last_span(&self, author: u32) -> Option<(u32, SpanNumber)> {
        self.authors.get(author as usize)?.spans.last().copied()
    }

    fn first_of(&self, number: SpanNumber) -> Edit {
        if number == NONE { EDGE } else { self.span(number).first }
    }

    fn is_before(&self, one: At, other: At) -> bool {
        if one.span == other.span {
            one.clock < other.clock
        } else {
            self.span(one.span).label < self.span(other.span).label
        }
    }

    /// Returns true if a span comes after another one, or after the start of the list.
    fn is_behind(&self, one: SpanNumber, other: SpanNumber) -> bool {
        other == NONE || self.span(one).label > self.span(other).label
    }

    fn span(&self, number: SpanNumber) -> &Span {
        &self.spans[number as usize]
    }

    fn span_mut(&mut self, number: SpanNumber) -> &mut Span {
        &mut self.spans[number as usize]
    }
}

#[cfg(test)]
#[path = "order_tests.rs"]
mod tests;
