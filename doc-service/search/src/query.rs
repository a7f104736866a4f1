//! Filters and ranks documents. A *filter* is a list of tag groups: a document must have a tag from each.
//!
//! All functions fail if the index cannot be read.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};
use std::ops::Range;

use tantivy::postings::Postings;
use tantivy::query::Bm25Weight;
use tantivy::schema::{Field, IndexRecordOption, Value};
use tantivy::{DocSet, Result, TERMINATED, TantivyDocument, Term};

use crate::words::{truncate, words};
use crate::{Attributes, Entry, ID, SearchIndex, Segment, TAG, TEXT, TITLE};

/// Positions in [`crate::ATTRIBUTES`].
const TIME: usize = 0;
const VERSION: usize = 2;
const BYTES: usize = 4;

/// The score for having all search terms in the title. It outweighs matches in the content.
const TITLE_SCORE: f32 = 100.0;

/// The number of words that BM25 treats as an average document.
const TYPICAL_WORDS: f32 = 500.0;

/// The order of documents that are equally relevant. The greatest comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Recency {
    /// The document's [`Attributes::time`].
    pub time: u64,
    /// The document's [`Attributes::version`], which breaks ties.
    pub version: u64,
}

impl Recency {
    /// Comes before all documents.
    pub const NEWEST: Recency = Recency { time: u64::MAX, version: u64::MAX };
}

/// A committed entry that matches so far.
#[derive(Clone, Copy)]
struct Hit {
    segment: usize,
    number: u32,
    score: f32,
}

impl SearchIndex {
    /// Returns a document's attributes.
    pub fn attributes(&self, id: &str) -> Result<Option<Attributes>> {
        let term = Term::from_field_text(ID, id);
        for segment in &self.segments {
            if let Some(number) = segment.postings(&term)?.find(|number| segment.is_live(*number)) {
                return Ok(Some(segment.attributes(number)));
            }
        }
        Ok(self.pending.get(id).map(|entry| entry.attributes))
    }

    /// Counts the documents whose time is in a range.
    pub fn count_between(&self, times: &Range<u64>) -> usize {
        let count = |it: &Segment| match [it.columns[TIME].min_value(), it.columns[TIME].max_value()] {
            ends if ends.iter().all(|end| times.contains(end)) => {
                it.reader.num_docs() as usize - it.hidden.len()
            }
            _ => it.between(times).len(),
        };
        let pending = self.pending.values().filter(|entry| times.contains(&entry.attributes.time));
        pending.count() + self.segments.iter().map(count).sum::<usize>()
    }

    /// Returns the documents whose time is in a range.
    pub fn between(&self, times: &Range<u64>) -> Result<Vec<(String, Attributes)>> {
        let pending = self.pending.iter().filter(|(_, entry)| times.contains(&entry.attributes.time));
        let mut found: Vec<_> = pending.map(|(id, entry)| (id.clone(), entry.attributes)).collect();
        for segment in &self.segments {
            for number in segment.between(times) {
                found.push((segment.id(number)?, segment.attributes(number)));
            }
        }
        Ok(found)
    }

    /// Returns the tags that start with a prefix, without the prefix. Some may no longer be in use.
    pub fn tags(&self, prefix: &str) -> Result<BTreeSet<String>> {
        let pending = self.pending.values().flat_map(|entry| &entry.tags);
        let mut tags: BTreeSet<String> =
            pending.filter_map(|it| Some(it.strip_prefix(prefix)?.into())).collect();
        for segment in &self.segments {
            let terms = segment.reader.inverted_index(TAG)?;
            let mut terms = terms.terms().range().ge(prefix).into_stream()?;
            while let Some(rest) = terms.next().and_then(|(tag, _)| tag.strip_prefix(prefix.as_bytes())) {
                tags.insert(String::from_utf8_lossy(rest).into_owned());
            }
        }
        Ok(tags)
    }

    /// Returns the total size of the documents that match a filter.
    pub fn total_bytes(&self, filter: &[Vec<String>]) -> Result<u64> {
        let committed =
            self.filter(filter)?.into_iter().map(|it| self.segments[it.segment].column(BYTES, it.number));
        let pending = self.filter_pending(filter).map(|(_, entry)| entry.attributes.bytes);
        Ok(committed.chain(pending).fold(0, u64::saturating_add))
    }

    /// Returns the ids of the documents that match a filter and a query, most relevant first. An empty query
    /// matches all documents.
    pub fn find(&self, filter: &[Vec<String>], query: &str, limit: usize) -> Result<Vec<String>> {
        let found = self.find_from(filter, query, Recency::NEWEST, limit)?;
        Ok(found.into_iter().map(|(_, id)| id).collect())
    }

    /// Like [`SearchIndex::find`], but skips the documents that are newer than `start`, and also returns each
    /// document's recency.
    pub fn find_from(
        &self,
        filter: &[Vec<String>],
        query: &str,
        start: Recency,
        limit: usize,
    ) -> Result<Vec<(Recency, String)>> {
        let mut hits =
            if query.is_empty() { self.filter_newest(filter, start, limit)? } else { self.filter(filter)? };
        if !query.is_empty() {
            let in_title =
                self.search(hits.clone(), TITLE, query.split_whitespace().map(truncate).collect())?;
            hits = self.search(hits, TEXT, words(query).collect())?;
            hits.extend(in_title.into_iter().map(|hit| Hit { score: TITLE_SCORE, ..hit }));
            hits.sort_by_key(|hit| (hit.segment, hit.number));
            hits.dedup_by(|next, hit| {
                let is_same = (next.segment, next.number) == (hit.segment, hit.number);
                hit.score += if is_same { next.score } else { 0.0 };
                is_same
            });
        }
        // Scores are not negative, so their bits sort in the same order.
        let rank = |Hit { segment, number, score }| {
            let segment = &self.segments[segment];
            let recency =
                Recency { time: segment.column(TIME, number), version: segment.column(VERSION, number) };
            ((score.to_bits(), recency), segment, number)
        };
        let mut ranked: Vec<_> = hits.into_iter().map(rank).collect();
        ranked.retain(|((_, recency), ..)| *recency <= start);
        if limit < ranked.len() {
            ranked.select_nth_unstable_by(limit, |a, b| b.0.cmp(&a.0));
        }
        let best =
            ranked.into_iter().take(limit).map(|(rank, segment, number)| Ok((rank, segment.id(number)?)));
        let mut best = best.collect::<Result<Vec<_>>>()?;
        for (id, Entry { attributes, .. }) in self.filter_pending(filter).filter(|_| query.is_empty()) {
            let recency = Recency { time: attributes.time, version: attributes.version };
            if recency <= start {
                best.push(((0, recency), id.clone()));
            }
        }
        best.sort_unstable();
        Ok(best.into_iter().rev().take(limit).map(|((_, recency), id)| (recency, id)).collect())
    }

    fn filter_pending(&self, filter: &[Vec<String>]) -> impl Iterator<Item = (&String, &Entry)> {
        self.pending
            .iter()
            .filter(|(_, it)| filter.iter().all(|any| it.tags.iter().any(|tag| any.contains(tag))))
    }

    fn filter(&self, filter: &[Vec<String>]) -> Result<Vec<Hit>> {
        let mut hits = Vec::new();
        for (at, segment) in self.segments.iter().enumerate() {
            let matching = (0..).zip(segment.matches(filter)?).filter(|(_, is_match)| *is_match);
            let live = matching.filter(|(number, _)| segment.is_live(*number));
            hits.extend(live.map(|(number, _)| Hit { segment: at, number, score: 0.0 }));
        }
        Ok(hits)
    }

    /// Like [`Self::filter`], but skips the segments that cannot contain any of the `limit` newest matches
    /// from `start` on.
    fn filter_newest(&self, filter: &[Vec<String>], start: Recency, limit: usize) -> Result<Vec<Hit>> {
        let times = |at: usize| &self.segments[at].columns[TIME];
        let mut order =
            Vec::from_iter((0..self.segments.len()).filter(|at| times(*at).min_value() <= start.time));
        order.sort_by_key(|at| Reverse(times(*at).max_value()));

        let mut hits = Vec::new();
        // The times of the newest matches so far, oldest on top.
        let mut newest = BinaryHeap::new();
        for at in order {
            let is_too_old = |time: u64, newest: &BinaryHeap<Reverse<u64>>| {
                newest.len() >= limit && newest.peek().is_some_and(|Reverse(oldest)| time < *oldest)
            };
            if is_too_old(times(at).max_value(), &newest) {
                break;
            }
            let segment = &self.segments[at];
            let is_match = segment.matches(filter)?;
            let by_time = segment.by_time();
            let end = by_time.partition_point(|(time, _)| *time <= start.time);
            for &(time, number) in by_time[..end].iter().rev() {
                if is_too_old(time, &newest) {
                    break;
                }
                if !is_match[number as usize] || !segment.is_live(number) {
                    continue;
                }
                hits.push(Hit { segment: at, number, score: 0.0 });
                // An entry with the same time as `start` may come before it.
                if time < start.time {
                    newest.push(Reverse(time));
                }
                if newest.len() > limit {
                    newest.pop();
                }
            }
        }
        Ok(hits)
    }

    /// Keeps the hits that have a term for each prefix, and scores them with BM25. tantivy's own queries do
    /// not score prefixes, and their statistics would include documents that the user cannot read.
    fn search(&self, mut hits: Vec<Hit>, field: Field, prefixes: BTreeSet<&str>) -> Result<Vec<Hit>> {
        for prefix in &prefixes {
            let mut counts = Vec::with_capacity(hits.len());
            for hits in hits.chunk_by(|a, b| a.segment == b.segment) {
                let segment = &self.segments[hits[0].segment];
                let (all, lengths) =
                    (segment.frequencies(field, prefix)?, segment.reader.get_fieldnorms_reader(TEXT)?);
                counts
                    .extend(hits.iter().map(|it| (all[it.number as usize], lengths.fieldnorm_id(it.number))));
            }
            let matching = counts.iter().filter(|(count, _)| *count > 0).count();
            if matching == 0 {
                return Ok(Vec::new());
            }
            let weight = Bm25Weight::for_one_term(matching as u64, hits.len() as u64, TYPICAL_WORDS);
            for (hit, (count, length)) in hits.iter_mut().zip(counts) {
                hit.score += if count > 0 { weight.score(length, count) } else { f32::NEG_INFINITY };
            }
        }
        hits.retain(|hit| hit.score >= 0.0 && !prefixes.is_empty());
        Ok(hits)
    }
}

impl Segment {
    pub(crate) fn is_live(&self, number: u32) -> bool {
        !self.reader.is_deleted(number) && !self.hidden.contains(&number)
    }

    pub(crate) fn attributes(&self, number: u32) -> Attributes {
        let [time, created, version, payer, bytes] = std::array::from_fn(|at| self.column(at, number));
        Attributes { time, created, version, payer, bytes }
    }

    /// Returns the entries with this term, including outdated ones.
    pub(crate) fn postings(&self, term: &Term) -> Result<impl Iterator<Item = u32> + use<>> {
        let mut numbers = Vec::new();
        if let Some(mut all) =
            self.reader.inverted_index(term.field())?.read_postings(term, IndexRecordOption::Basic)?
        {
            while all.doc() != TERMINATED {
                numbers.push(all.doc());
                all.advance();
            }
        }
        Ok(numbers.into_iter())
    }

    /// Returns a flag for each entry, including outdated ones, that is set if it matches a filter.
    fn matches(&self, filter: &[Vec<String>]) -> Result<Vec<bool>> {
        let index = self.reader.inverted_index(TAG)?;
        let mut matching = vec![true; self.reader.max_doc() as usize];
        for group in filter {
            let mut tagged = vec![false; matching.len()];
            for tag in group {
                let term = Term::from_field_text(TAG, tag);
                let Some(mut blocks) = index.read_block_postings(&term, IndexRecordOption::Basic)? else {
                    continue;
                };
                while !blocks.docs().is_empty() {
                    for &number in blocks.docs() {
                        let flags = tagged.get_mut(number as usize).zip(matching.get(number as usize));
                        if let Some((is_tagged, has_matched)) = flags {
                            *is_tagged = *has_matched;
                        }
                    }
                    blocks.advance();
                }
            }
            matching = tagged;
            if !matching.contains(&true) {
                break;
            }
        }
        Ok(matching)
    }

    fn by_time(&self) -> &[(u64, u32)] {
        self.by_time.get_or_init(|| {
            let numbers = 0..self.reader.max_doc();
            let mut entries = Vec::from_iter(numbers.map(|number| (self.column(TIME, number), number)));
            entries.sort_unstable();
            entries
        })
    }

    fn column(&self, column: usize, number: u32) -> u64 {
        self.columns[column].first(number).unwrap_or(0)
    }

    fn id(&self, number: u32) -> Result<String> {
        let stored: TantivyDocument = self.ids.get(number)?;
        Ok(stored.get_first(ID).and_then(|id| id.as_str()).unwrap_or_default().to_owned())
    }

    fn between(&self, times: &Range<u64>) -> Vec<u32> {
        let (column, mut found) = (&self.columns[TIME], Vec::new());
        if times.start <= column.max_value() && column.min_value() < times.end {
            column.get_docids_for_value_range(
                times.start..=times.end - 1,
                0..self.reader.max_doc(),
                &mut found,
            );
        }
        found.retain(|number| self.is_live(*number));
        found
    }

    /// Counts each entry's words that start with a prefix. An exact match counts twice.
    fn frequencies(&self, field: Field, prefix: &str) -> Result<Vec<u32>> {
        let (index, mut counts) =
            (self.reader.inverted_index(field)?, vec![0; self.reader.max_doc() as usize]);
        let mut terms = index.terms().range().ge(prefix).into_stream()?;
        while let Some((term, info)) = terms.next().filter(|(term, _)| term.starts_with(prefix.as_bytes())) {
            let mut postings = index.read_postings_from_terminfo(info, IndexRecordOption::WithFreqs)?;
            while let Some(count) = counts.get_mut(postings.doc() as usize) {
                *count += postings.term_freq() * if term.len() == prefix.len() { 2 } else { 1 };
                postings.advance();
            }
        }
        Ok(counts)
    }
}
