//! The order of edits within their lists, tracked separately because the merge engine does not expose it.
//!
//! An edit records its left (`origin`) and right neighbors at the time it was made. Yjs assumes they were
//! adjacent on some client. If they were not, the edit's position depends on which other edits were known
//! when it arrived, and a peer that loads a snapshot diverges from one that received every update. An edit's
//! neighbors L and R must therefore meet three conditions:
//!
//! - L comes before R.
//! - R was not inserted after an edit between L and R: R's left neighbor is L or precedes L.
//! - L was not inserted before an edit between L and R: L's right neighbor is R or follows R.
//!
//! Every legitimate edit meets these conditions, because there was nothing between L and R in its author's
//! list and edits are never reordered. The conditions have not been proven sufficient for convergence in any
//! arrival order, but randomized testing supports this: none of 3.6 million random sets of 4 to 12 edits by 2
//! to 8 clients diverged. With only the first condition, one set in 150 diverged.
//!
//! Edits are stored in spans of consecutive, adjacent edits by one client. A list's spans are linked and
//! carry increasing labels, so two positions can be compared in constant time (Dietz and Sleator, "Two
//! algorithms for maintaining order in a list").

use std::collections::HashMap;

use foldhash::fast::FixedState;
use shared::protocol::state_vector::ClientId;

use crate::update::parser::Id;

/// The reason an edit is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OrderRejection {
    /// The edit's neighbors were never adjacent on any client.
    Misplaced,
    /// The number of edits between the edit's neighbors exceeds the remaining comparison budget.
    Crowded,
}

/// Index into [`Order::span_count`].
type SpanIndex = u32;

/// Sentinel for "no span".
const NONE: SpanIndex = SpanIndex::MAX;

/// Label gap for spans added at either end of a list. Inserting in the middle halves the gap.
const LABEL_GAP: u64 = 1 << 32;

/// An edit id with a compact author index. Half the size of an [`Id`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct CompactId {
    author: u32,
    clock: u32,
}

/// Sentinel neighbor for the start or end of a list.
const EDGE: CompactId = CompactId { author: u32::MAX, clock: 0 };

/// Consecutive, adjacent edits by one author. Each edit after the first was inserted directly after the
/// previous one.
#[derive(Debug, Clone, Copy)]
struct Span {
    first: CompactId,
    len: u32,
    /// The first edit's left neighbor at insertion time.
    origin: CompactId,
    /// The right neighbor of all these edits at insertion time.
    right_origin: CompactId,
    previous: SpanIndex,
    next: SpanIndex,
    label: u64,
}

impl Span {
    fn end(&self) -> u32 {
        self.first.clock + self.len
    }
}

/// An edit and the span that contains it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct EditLocation {
    span: SpanIndex,
    clock: u32,
}

#[derive(Debug)]
struct Author {
    client: ClientId,
    /// The author's spans, sorted by starting clock.
    spans: Vec<(u32, SpanIndex)>,
}

/// The new edits in one block.
#[derive(Debug, Clone, Copy)]
pub(super) struct OrderEntry {
    /// The first edit.
    pub(super) id: Id,
    /// Number of edits.
    pub(super) len: u32,
    /// Left neighbor of the first edit.
    pub(super) origin: Option<Id>,
    /// Right neighbor of the edits.
    pub(super) right_origin: Option<Id>,
    /// Hash of the list that contains the edits.
    pub(super) list: u64,
}

/// The order of every list in a document.
#[derive(Debug, Default)]
pub(super) struct Order {
    /// First span of each list, by list hash. The hash is keyed with a secret.
    heads: HashMap<u64, SpanIndex, FixedState>,
    numbers: HashMap<ClientId, u32>,
    authors: Vec<Author>,
    spans: Vec<Span>,
    free: Vec<SpanIndex>,
}

impl Order {
    /// Inserts edits. `looks` is the remaining budget for comparing edits between neighbors. The neighbors
    /// must be known and in the same list.
    pub(super) fn insert_entry(
        &mut self,
        entry: &OrderEntry,
        looks: &mut usize,
    ) -> Result<(), OrderRejection> {
        let author = self.numbers.get(&entry.id.client).copied();
        if author.is_some_and(|author| self.extend(author, entry)) {
            return Ok(());
        }
        let left = self.neighbor(entry.origin)?;
        let left_span = left.map_or(NONE, |at| self.split_after(at));
        let right = self.neighbor(entry.right_origin)?;
        let head = self.heads.get(&entry.list).copied().unwrap_or(NONE);
        let follower = if left_span == NONE { head } else { self.span(left_span).next };
        let follows = match right {
            Some(right) => right.span == follower && right.clock == self.span(follower).first.clock,
            None => follower == NONE,
        };
        let new = Span {
            first: CompactId { author: author.unwrap_or(self.authors.len() as u32), clock: entry.id.clock },
            len: entry.len,
            origin: self.edit_id_at(left),
            right_origin: self.edit_id_at(right),
            previous: left_span,
            next: follower,
            label: 0,
        };
        let behind = if follows {
            left_span
        } else {
            self.check(left, right)?;
            let right_span = right.map_or(NONE, |right| right.span);
            self.find_predecessor(entry.id.client, &new, right_span, looks)?
        };
        self.insert(new, entry, behind);
        Ok(())
    }

    /// Returns the number of spans.
    pub(super) fn span_count(&self) -> usize {
        self.spans.len()
    }

    /// Returns a list's edits in order. Each span is represented by its first edit and its length.
    pub(super) fn runs(&self, list: u64) -> impl Iterator<Item = (Id, u32)> {
        let mut next = self.heads.get(&list).copied().unwrap_or(NONE);
        std::iter::from_fn(move || {
            let span = self.spans.get(next as usize)?;
            next = span.next;
            Some((self.id(span.first)?, span.len))
        })
    }

    /// Returns a key that sorts the edits of one list by position. It is valid until the next insertion.
    pub(super) fn position(&self, id: Id) -> Option<(u64, u32)> {
        self.neighbor(Some(id)).ok()?.map(|at| (self.span(at.span).label, at.clock))
    }

    /// Removes a client's edits from this clock onward. `list` maps an edit to its list.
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

    /// Extends the author's last span if the new edits continue it. Returns false if they need their own
    /// span.
    fn extend(&mut self, author: u32, entry: &OrderEntry) -> bool {
        let Some((_, number)) = self.last_span(author) else { return false };
        let span = *self.span(number);
        let goes_on = span.end() == entry.id.clock
            && entry.origin == Some(Id { client: entry.id.client, clock: entry.id.clock - 1 })
            && self.id(span.right_origin) == entry.right_origin
            && span.right_origin == self.first_edit(span.next);
        if goes_on {
            self.span_mut(number).len += entry.len;
        }
        goes_on
    }

    /// Checks that the two edits could have been adjacent on some client.
    fn check(&self, left: Option<EditLocation>, right: Option<EditLocation>) -> Result<(), OrderRejection> {
        let behind_left = left.map_or(EDGE, |left| self.span(left.span).right_origin);
        let before_right = right.map_or(EDGE, |right| match self.span(right.span) {
            span if span.first.clock == right.clock => span.origin,
            span => CompactId { clock: right.clock - 1, ..span.first },
        });
        let (behind_left, before_right) = (self.locate(behind_left), self.locate(before_right));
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
        if fits { Ok(()) } else { Err(OrderRejection::Misplaced) }
    }

    /// Finds the predecessor of a new span among the spans that have the same neighbors, using the same rule
    /// as Yjs (`Item.integrate`).
    fn find_predecessor(
        &self,
        client: ClientId,
        new: &Span,
        right: SpanIndex,
        looks: &mut usize,
    ) -> Result<SpanIndex, OrderRejection> {
        let mut behind = new.previous;
        let mut other = new.next;
        while other != NONE && other != right {
            *looks = looks.checked_sub(1).ok_or(OrderRejection::Crowded)?;
            let span = self.span(other);
            if span.origin == new.origin {
                if self.client(span.first.author).is_some_and(|author| author < client) {
                    behind = other;
                } else if span.right_origin == new.right_origin {
                    break;
                }
            } else {
                // Either this span was inserted after a span that we have already scanned, or nothing else
                // belongs between the neighbors.
                let Some(origin) = self.locate(span.origin) else { break };
                if !self.is_after(origin.span, new.previous) {
                    break;
                }
                if !self.is_after(origin.span, behind) {
                    behind = other;
                }
            }
            other = span.next;
        }
        Ok(behind)
    }

    fn insert(&mut self, mut new: Span, entry: &OrderEntry, behind: SpanIndex) {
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

    /// Splits a span after an edit and returns the part containing that edit.
    fn split_after(&mut self, at: EditLocation) -> SpanIndex {
        let span = *self.span(at.span);
        let clock = at.clock + 1;
        if clock == span.end() {
            return at.span;
        }
        self.span_mut(at.span).len = clock - span.first.clock;
        let label = self.label_between(at.span, span.next);
        let number = self.link(Span {
            first: CompactId { clock, ..span.first },
            len: span.end() - clock,
            origin: CompactId { clock: at.clock, ..span.first },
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

    /// Links a span into its list, between its `previous` and `next` spans.
    fn link(&mut self, span: Span) -> SpanIndex {
        let number = match self.free.pop() {
            Some(number) => {
                *self.span_mut(number) = span;
                number
            }
            None => {
                self.spans.push(span);
                (self.spans.len() - 1) as SpanIndex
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

    fn label_between(&mut self, left: SpanIndex, right: SpanIndex) -> u64 {
        match (left, right) {
            (NONE, NONE) => 1 << 63,
            (NONE, right) => self.span(right).label.saturating_sub(LABEL_GAP),
            (left, NONE) => self.span(left).label.saturating_add(LABEL_GAP),
            (left, right) => {
                if self.span(right).label - self.span(left).label < 2 {
                    self.spread_labels(left);
                }
                let (low, high) = (self.span(left).label, self.span(right).label);
                low + (high - low) / 2
            }
        }
    }

    /// Frees up labels after a span by relabeling as many following spans as necessary.
    fn spread_labels(&mut self, from: SpanIndex) {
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

    fn neighbor(&self, id: Option<Id>) -> Result<Option<EditLocation>, OrderRejection> {
        let Some(id) = id else { return Ok(None) };
        let author = *self.numbers.get(&id.client).ok_or(OrderRejection::Misplaced)?;
        self.locate(CompactId { author, clock: id.clock }).map(Some).ok_or(OrderRejection::Misplaced)
    }

    /// Returns the span that contains an edit, or `None` for the start or end of a list.
    fn locate(&self, edit: CompactId) -> Option<EditLocation> {
        let spans = &self.authors.get(edit.author as usize)?.spans;
        let number = match spans.last() {
            Some((first, number)) if *first <= edit.clock => *number,
            _ => spans.get(spans.partition_point(|(first, _)| *first <= edit.clock).checked_sub(1)?)?.1,
        };
        (edit.clock < self.span(number).end()).then_some(EditLocation { span: number, clock: edit.clock })
    }

    fn edit_id_at(&self, at: Option<EditLocation>) -> CompactId {
        at.map_or(EDGE, |at| CompactId { clock: at.clock, ..self.span(at.span).first })
    }

    fn id(&self, edit: CompactId) -> Option<Id> {
        Some(Id { client: self.client(edit.author)?, clock: edit.clock })
    }

    fn client(&self, author: u32) -> Option<ClientId> {
        self.authors.get(author as usize).map(|author| author.client)
    }

    fn last_span(&self, author: u32) -> Option<(u32, SpanIndex)> {
        self.authors.get(author as usize)?.spans.last().copied()
    }

    fn first_edit(&self, number: SpanIndex) -> CompactId {
        if number == NONE { EDGE } else { self.span(number).first }
    }

    fn is_before(&self, one: EditLocation, other: EditLocation) -> bool {
        if one.span == other.span {
            one.clock < other.clock
        } else {
            self.span(one.span).label < self.span(other.span).label
        }
    }

    /// Returns true if a span comes after another one, or after the start of the list.
    fn is_after(&self, one: SpanIndex, other: SpanIndex) -> bool {
        other == NONE || self.span(one).label > self.span(other).label
    }

    fn span(&self, number: SpanIndex) -> &Span {
        &self.spans[number as usize]
    }

    fn span_mut(&mut self, number: SpanIndex) -> &mut Span {
        &mut self.spans[number as usize]
    }
}

#[cfg(test)]
#[path = "order_tests.rs"]
mod tests;
