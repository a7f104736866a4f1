//! The order of lines, as runs of consecutive lines. A sheet has a million rows, and almost all are in the
//! order of their numbers.

use std::ops::Range;

use super::dimension::DimensionKey;

/// The order of the rows or columns of a sheet.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Order {
    runs: Vec<Run>,
    /// Positions of the runs, sorted by their first lines.
    by_line: Vec<u32>,
    /// Number of shown lines.
    len: u32,
}

/// Adjacent lines with consecutive numbers. All of them are shown, or all are deleted.
#[derive(Debug, Clone, PartialEq)]
struct Run {
    lines: Range<DimensionKey>,
    deleted: bool,
    /// Number of shown lines before the run.
    before: u32,
}

/// Position of a line: its run, and its position in the run.
type RunPosition = (usize, u32);

impl Order {
    /// Makes the order of these lines, which must not contain a line twice. `deleted` returns the deleted
    /// lines of a range in their order. Of the others, the first `max` are shown.
    pub(crate) fn new<D: Iterator<Item = DimensionKey>>(
        lines: &[Range<DimensionKey>],
        deleted: impl Fn(Range<DimensionKey>) -> D,
        max: usize,
    ) -> Order {
        let mut order = Order::default();
        for range in lines {
            let mut next = range.start;
            for line in deleted(range.clone()) {
                order.push(next..line, false);
                order.push(line..line + 1, true);
                next = line + 1;
            }
            order.push(next..range.end, false);
        }
        order.len = order.len.min(max as u32);
        order.by_line = (0..order.runs.len() as u32).collect();
        order.by_line.sort_unstable_by_key(|run| order.runs[*run as usize].lines.start);
        order
    }

    fn push(&mut self, lines: Range<DimensionKey>, deleted: bool) {
        let count = lines.len() as u32;
        match self.runs.last_mut() {
            _ if lines.is_empty() => return,
            Some(last) if last.deleted == deleted && last.lines.end == lines.start => {
                last.lines.end = lines.end;
            }
            _ => self.runs.push(Run { lines, deleted, before: self.len }),
        }
        if !deleted {
            self.len += count;
        }
    }

    /// Returns the number of shown lines.
    pub fn len(&self) -> usize {
        self.len as usize
    }

    /// Returns true if no line is shown.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the line at a position, from 0.
    pub fn at(&self, position: usize) -> Option<DimensionKey> {
        if position >= self.len() {
            return None;
        }
        let position = position as u32;
        // A deleted run and the shown run after it have the same number of lines before them. The last one is
        // the right one.
        let run = self.runs.partition_point(|run| run.before <= position).checked_sub(1)?;
        let run = self.runs.get(run)?;
        Some(run.lines.start + (position - run.before))
    }

    /// Returns the position of a line, from 0, or `None` if it is not shown.
    pub fn position(&self, line: DimensionKey) -> Option<usize> {
        let (run, within) = self.run_position(line)?;
        let run = &self.runs[run];
        let position = (run.before + within) as usize;
        (!run.deleted && position < self.len()).then_some(position)
    }

    /// Returns the position of the first of these lines, if all are shown and follow each other.
    pub(crate) fn position_of_all(&self, lines: Range<DimensionKey>) -> Option<usize> {
        let (run, within) = self.run_position(lines.start)?;
        let run = &self.runs[run];
        let first = (run.before + within) as usize;
        (!run.deleted && lines.end <= run.lines.end && first + lines.len() <= self.len()).then_some(first)
    }

    /// Returns the first and last position of a range between two lines, in any order, or `None` if none of
    /// its lines is shown.
    pub fn span(&self, one: DimensionKey, other: DimensionKey) -> Option<(usize, usize)> {
        let (one, other) = (self.run_position(one)?, self.run_position(other)?);
        let (first, last) = (one.min(other), one.max(other));
        let before = |(run, within): RunPosition, and: u32| {
            let run = &self.runs[run];
            if run.deleted { run.before } else { run.before + within + and }
        };
        let (first, end) = (before(first, 0), before(last, 1).min(self.len));
        (first < end).then(|| (first as usize, end as usize - 1))
    }

    /// Returns true if one line comes before another, whether they are shown or not.
    pub fn comes_before(&self, one: DimensionKey, other: DimensionKey) -> bool {
        matches!((self.run_position(one), self.run_position(other)), (Some(one), Some(other)) if one < other)
    }

    /// Returns the first and last position with another line than in another order.
    pub(crate) fn difference(&self, other: &Order) -> Option<(usize, usize)> {
        // Between two of these positions, lines follow each other in both orders.
        let starts = self.runs.iter().chain(&other.runs).map(|run| run.before as usize);
        let mut starts: Vec<usize> = starts.collect();
        starts.sort_unstable();
        starts.dedup();
        let differs = |at: &usize| self.at(*at) != other.at(*at);
        let first = starts.iter().position(differs)?;
        let last = starts.iter().rposition(differs)?;
        let end = starts.get(last + 1).copied().unwrap_or(self.len().max(other.len()));
        Some((starts[first], end - 1))
    }

    /// Returns the lines that are not deleted, in order, as runs.
    pub(crate) fn runs(&self) -> impl Iterator<Item = Range<DimensionKey>> + '_ {
        self.runs.iter().filter(|run| !run.deleted).map(|run| run.lines.clone())
    }

    /// Returns the deleted lines, in order.
    pub fn deleted(&self) -> impl Iterator<Item = DimensionKey> + '_ {
        self.runs.iter().filter(|run| run.deleted).flat_map(|run| run.lines.clone())
    }

    fn run_position(&self, line: DimensionKey) -> Option<RunPosition> {
        let start = |run: &u32| self.runs[*run as usize].lines.start;
        let at = self.by_line.partition_point(|run| start(run) <= line).checked_sub(1)?;
        let run = self.by_line[at] as usize;
        let lines = &self.runs[run].lines;
        lines.contains(&line).then(|| (run, line - lines.start))
    }
}
