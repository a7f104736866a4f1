//! Intermediate results that many formulas need, such as the divisor in `=B2/MEDIAN(B$2:B$50000)`.
//!
//! The cache is cleared when a cell that was read changes, and after each calculation.

use std::collections::BTreeMap;
use std::sync::Arc;

use foldhash::HashMap;

use super::frame::require_within_limit;
use super::{Operand, Outcome, catch};
use crate::engine::Engine;
use crate::grid::{Address, Area};
use crate::limits::{CACHE_BYTES_MAX, STEPS_PER_READ, WORKBOOK_STEPS_MAX};
use crate::value::{Key, Summary, Total};

/// The approximate size of an entry without its result.
const ENTRY_BYTES: usize = 512;

/// The number of searches after which it pays to sort a range.
const SEARCHES_BEFORE_SORTING: usize = 8;

/// The question that a cached result answers.
#[derive(PartialEq, Eq, Hash)]
pub(crate) enum CacheKey {
    /// A part of a formula, with the last rows of its open-ended ranges.
    Expression { id: u64, open_ends: BTreeMap<u32, u32> },
    /// A range's values as an array.
    Values(Area),
    /// A range's numbers in ascending order.
    SortedNumbers(Area),
    /// A range's distinct numbers, strings and logical values in ascending order.
    SortedValues(Area),
    /// A call to `SUMIFS` or a similar function.
    Criteria { total: Option<(Total, Area)>, conditions: Vec<(Area, Key)> },
}

/// Selects cells from ranges that grow by a row in each copy of a formula, such as `B$2:B9`. A range is given
/// by its first cell.
#[derive(PartialEq, Eq, Hash)]
pub(crate) enum RunningTotal {
    /// The rows that match criteria. Without `values`, they are only counted.
    Criteria { values: Option<Address>, conditions: Vec<(Address, Key)> },
    /// The cells that `SUBTOTAL` or `AGGREGATE` includes.
    Subtotal { values: Address, skipped: Skipped },
}

/// The cells that `SUBTOTAL` or `AGGREGATE` leaves out.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Skipped {
    pub(crate) rows: SkippedRows,
    pub(crate) subtotals: bool,
    pub(crate) errors: bool,
}

/// The rows that such a function leaves out.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum SkippedRows {
    None,
    Filtered,
    FilteredOrHidden,
}

struct Entry {
    result: Operand,
    reads: Vec<Area>,
    is_volatile: bool,
}

/// The shared results of the current calculation.
#[derive(Default)]
pub(crate) struct Cache {
    entries: HashMap<CacheKey, Arc<Entry>>,
    /// The number of rows that each running total has reached, and their summary.
    running_totals: HashMap<RunningTotal, (usize, Summary)>,
    searches: HashMap<Area, usize>,
    bytes: usize,
    /// The number of times the cache was cleared. A result is not stored if that happened while computing it.
    generation: u64,
    is_disabled: bool,
}

impl Cache {
    pub(crate) fn clear(&mut self) {
        self.entries = HashMap::default();
        self.running_totals = HashMap::default();
        self.searches = HashMap::default();
        self.bytes = 0;
        self.generation += 1;
    }

    pub(crate) fn set_enabled(&mut self, is_enabled: bool) {
        self.clear();
        self.is_disabled = !is_enabled;
    }

    /// Counts a search in a range. Returns true if there have been enough to justify sorting it.
    pub(crate) fn is_popular(&mut self, area: Area) -> bool {
        let searches = self.searches.entry(area).or_default();
        *searches += 1;
        *searches > SEARCHES_BEFORE_SORTING && !self.is_disabled
    }

    fn insert(&mut self, key: CacheKey, entry: Arc<Entry>) {
        let bytes = entry.result.bytes().saturating_add(ENTRY_BYTES + size_of_val(&entry.reads[..]));
        if self.reserve(bytes) {
            self.entries.insert(key, entry);
        }
    }

    /// Makes room for an entry. Returns false if it must not be stored.
    fn reserve(&mut self, bytes: usize) -> bool {
        if bytes > CACHE_BYTES_MAX || self.is_disabled {
            return false;
        }
        if self.bytes + bytes > CACHE_BYTES_MAX {
            self.clear();
        }
        self.bytes += bytes;
        true
    }
}

impl Engine {
    /// Returns a cached result, or computes it. Either way, the formula depends on the cells that it needs.
    pub(crate) fn cached(
        &mut self,
        key: CacheKey,
        mut compute: impl FnMut(&mut Engine) -> Outcome,
    ) -> Outcome {
        let entry = match self.cache.entries.get(&key) {
            Some(entry) => entry.clone(),
            None => self.compute_entry(key, &mut compute)?,
        };
        self.frame.charge(entry.reads.len() * STEPS_PER_READ)?;
        for area in &entry.reads {
            self.watch(*area);
        }
        self.frame.is_volatile |= entry.is_volatile;
        if let Operand::Array(array) = &entry.result {
            self.frame.allocate(array.bytes)?;
        }
        Ok(entry.result.clone())
    }

    /// Summarizes the first `rows` rows, and continues where a shorter range has ended. `extend` adds the
    /// rows from an offset on. It must add them one by one, so that rounding does not depend on where it
    /// starts. The caller must watch the whole ranges.
    pub(crate) fn running_total(
        &mut self,
        key: RunningTotal,
        rows: usize,
        extend: impl FnOnce(&mut Engine, usize, &mut Summary) -> Outcome<()>,
    ) -> Outcome<Summary> {
        let generation = self.cache.generation;
        let earlier = self.cache.running_totals.get(&key).copied();
        let (start, mut summary) = earlier.filter(|(done, _)| *done <= rows).unwrap_or_default();
        if start < rows {
            extend(self, start, &mut summary)?;
        }
        if generation == self.cache.generation && (earlier.is_some() || self.cache.reserve(ENTRY_BYTES)) {
            self.cache.running_totals.insert(key, (rows, summary));
        }
        Ok(summary)
    }

    fn compute_entry(
        &mut self,
        key: CacheKey,
        compute: &mut dyn FnMut(&mut Engine) -> Outcome,
    ) -> Outcome<Arc<Entry>> {
        let generation = self.cache.generation;
        let held_bytes = self.frame.held_bytes;
        let outer_reads = self.frame.reads.replace(Vec::new());
        let outer_steps = std::mem::take(&mut self.frame.steps);
        let was_unique = std::mem::take(&mut self.frame.is_unique);
        let was_volatile = std::mem::take(&mut self.frame.is_volatile);

        let result = catch(compute(self));

        let mut reads = std::mem::replace(&mut self.frame.reads, outer_reads).unwrap_or_default();
        let is_reusable = !self.frame.is_unique && generation == self.cache.generation;
        let is_volatile = self.frame.is_volatile;
        self.frame.shared_steps += std::mem::replace(&mut self.frame.steps, outer_steps);
        self.frame.held_bytes = held_bytes;
        self.frame.is_unique |= was_unique;
        self.frame.is_volatile |= was_volatile;
        require_within_limit(self.frame.shared_steps <= WORKBOOK_STEPS_MAX)?;

        reads.sort_unstable();
        reads.dedup();
        let entry = Arc::new(Entry { result: result?, reads, is_volatile });
        if is_reusable {
            self.cache.insert(key, entry.clone());
        }
        Ok(entry)
    }
}
