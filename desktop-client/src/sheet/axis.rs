//! Pixel positions of a sheet's rows or columns.

use std::ops::Range;

/// A sheet's rows or columns, most of which have the same size.
///
/// Offsets are found by binary search over the entries with a custom size, so a million-row sheet has no
/// extra cost.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Axis {
    count: usize,
    size: f64,
    /// Entries with a non-default size, sorted by index. Each carries the running sum of size differences,
    /// for computing later offsets.
    exceptions: Vec<SizeOverride>,
}

#[derive(Debug, Clone, Copy, PartialEq)]
struct SizeOverride {
    index: usize,
    size: f64,
    added: f64,
}

impl Axis {
    /// Creates an axis with `count` rows or columns of `size` pixels each. `exceptions` lists custom sizes as
    /// (index, pixels) pairs, sorted by index. A size of 0 hides the row or column.
    pub fn new(count: usize, size: f64, exceptions: impl IntoIterator<Item = (usize, f64)>) -> Axis {
        let mut axis = Axis { count, size, exceptions: Vec::new() };
        let mut added = 0.0;
        for (index, pixels) in exceptions {
            if index >= count || axis.exceptions.last().is_some_and(|last| last.index >= index) {
                continue;
            }
            added += pixels - size;
            axis.exceptions.push(SizeOverride { index, size: pixels, added });
        }
        axis
    }

    /// The number of rows or columns.
    pub fn count(&self) -> usize {
        self.count
    }

    /// Offset of a row or column from the start of the axis, in pixels.
    pub fn offset(&self, index: usize) -> f64 {
        let before = self.exceptions.partition_point(|exception| exception.index < index);
        let added = before.checked_sub(1).map_or(0.0, |last| self.exceptions[last].added);
        index as f64 * self.size + added
    }

    /// Size of one row or column, in pixels.
    pub fn size(&self, index: usize) -> f64 {
        match self.exceptions.binary_search_by_key(&index, |exception| exception.index) {
            Ok(found) => self.exceptions[found].size,
            Err(_) => self.size,
        }
    }

    /// Total length in pixels.
    pub fn length(&self) -> f64 {
        self.offset(self.count)
    }

    /// The row or column at this offset, clamped to the sheet. `None` if the axis is empty.
    pub fn index_at(&self, pixels: f64) -> Option<usize> {
        let last = self.count.checked_sub(1)?;
        let (mut low, mut high) = (0, last);
        while low < high {
            let middle = low + (high - low).div_ceil(2);
            if self.offset(middle) <= pixels { low = middle } else { high = middle - 1 }
        }
        Some(low)
    }

    /// Returns the indexes in a range, skipping hidden ones. A filter can hide thousands of consecutive rows.
    pub fn unhidden_indexes(&self, lines: Range<usize>) -> impl Iterator<Item = usize> + '_ {
        let first = self.exceptions.partition_point(|exception| exception.index < lines.start);
        let mut exceptions = self.exceptions[first..].iter().peekable();
        lines.filter(move |line| {
            let exception = exceptions.next_if(|exception| exception.index == *line);
            exception.is_none_or(|exception| exception.size > 0.0)
        })
    }

    /// The rows or columns at least partly within `length` pixels of `start`.
    pub fn visible(&self, start: f64, length: f64) -> Range<usize> {
        match (self.index_at(start), self.index_at(start + length)) {
            (Some(first), Some(last)) => first..last + 1,
            _ => 0..0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn computes_offsets_when_all_entries_have_the_same_size() {
        let axis = Axis::new(10, 20.0, []);
        assert_eq!((axis.offset(3), axis.length()), (60.0, 200.0));
        assert_eq!(axis.visible(30.0, 50.0), 1..5);
        assert_eq!((axis.index_at(-5.0), axis.index_at(1e9)), (Some(0), Some(9)));
        assert_eq!(Axis::new(0, 20.0, []).index_at(0.0), None);
    }

    #[test]
    fn hit_test_skips_hidden_entries() {
        let axis = Axis::new(5, 10.0, [(2, 0.0)]);
        assert_eq!(axis.index_at(20.0), Some(3));
        assert_eq!(axis.index_at(19.9), Some(1));
        assert_eq!(axis.unhidden_indexes(1..5).collect::<Vec<_>>(), [1, 3, 4]);
        assert_eq!(axis.unhidden_indexes(2..3).count(), 0);
    }

    proptest! {
        #[test]
        fn offset_is_sum_of_preceding_sizes(sizes in proptest::collection::vec(prop_oneof![Just(20.0), 0.0..80.0], 1..60)) {
            let exceptions = sizes.iter().copied().enumerate().filter(|(_, size)| *size != 20.0);
            let axis = Axis::new(sizes.len(), 20.0, exceptions);
            let mut sum = 0.0;
            for (index, size) in sizes.iter().enumerate() {
                prop_assert!((axis.offset(index) - sum).abs() < 1e-6);
                prop_assert_eq!(axis.size(index), *size);
                if *size > 0.01 {
                    prop_assert_eq!(axis.index_at(sum + size / 2.0), Some(index));
                }
                sum += size;
            }
            prop_assert!((axis.length() - sum).abs() < 1e-6);
        }
    }
}
