//! Two-dimensional arrays.
//!
//! `A:A="x"` has a million rows, but all rows below the data are equal. An array therefore stores only its
//! first rows, and the last stored row stands for the rest.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use foldhash::HashMap;

use super::{Compact, Error, Key, PivotLayout, Sparse, Value};

/// The number of searches after which an array gets an index.
const SEARCHES_BEFORE_INDEXING: usize = 8;

/// The size of an array.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Shape {
    pub(crate) rows: usize,
    pub(crate) cols: usize,
    /// The number of rows in memory, from 1 to `rows`.
    pub(crate) stored_rows: usize,
}

impl Shape {
    pub(crate) const SINGLE: Shape = Shape::new(1, 1);

    pub(crate) const fn new(rows: usize, cols: usize) -> Shape {
        Shape { rows, cols, stored_rows: rows }
    }

    /// Returns the shape that results from combining two arrays element by element.
    pub(crate) fn broadcast(self, other: Shape) -> Shape {
        let rows = self.rows.max(other.rows);
        // A shorter array is padded with errors.
        let distinct_rows = |shape: Shape| {
            if shape.rows == 1 || shape.rows == rows { shape.stored_rows } else { shape.rows + 1 }
        };
        Shape {
            rows,
            cols: self.cols.max(other.cols),
            stored_rows: distinct_rows(self).max(distinct_rows(other)),
        }
    }

    pub(crate) fn fully_stored(self) -> Shape {
        Shape::new(self.rows, self.cols)
    }

    pub(crate) fn has_size_of(self, other: Shape) -> bool {
        self.rows == other.rows && self.cols == other.cols
    }

    pub(crate) fn cells(self) -> usize {
        self.rows.saturating_mul(self.cols)
    }

    pub(crate) fn stored_cells(self) -> usize {
        self.stored_rows.saturating_mul(self.cols)
    }

    /// Returns the number of rows that a stored row stands for.
    pub(crate) fn repetitions(self, row: usize) -> usize {
        if row + 1 == self.stored_rows { self.rows - row } else { 1 }
    }

    /// Returns the position of the element that is used for a cell of a larger shape, if there is one.
    pub(crate) fn broadcast_position(self, row: usize, col: usize) -> Option<(usize, usize)> {
        let row = if self.rows == 1 { 0 } else { row };
        let col = if self.cols == 1 { 0 } else { col };
        (row < self.rows && col < self.cols).then_some((row, col))
    }
}

/// The least convenient type of value in an array.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Contents {
    /// Only numbers, logical values and empty cells.
    Numbers,
    Text,
    Errors,
}

impl Contents {
    fn of<'v>(values: impl Iterator<Item = &'v Value>) -> Contents {
        let types = values.map(|value| match value {
            Value::Error(_) => Contents::Errors,
            Value::Text(_) => Contents::Text,
            _ => Contents::Numbers,
        });
        types.max().unwrap_or(Contents::Numbers)
    }
}

/// An immutable array with at least one element.
#[derive(Debug)]
pub(crate) struct Array {
    pub(crate) shape: Shape,
    /// The memory that the elements use, or would use if they were all stored.
    pub(crate) bytes: usize,
    /// The numbers in ascending order, once a function has needed them.
    pub(crate) sorted_numbers: OnceLock<Arc<Array>>,
    /// The meaning of the rows and columns, if the array is a pivot table.
    pub(crate) pivot: Option<Arc<PivotLayout>>,
    /// The stored rows, one after another. A compact array has them only once a function has needed them.
    elements: OnceLock<Vec<Value>>,
    compact: Option<Compact>,
    contents: OnceLock<Contents>,
    searches: AtomicUsize,
    /// The stored rows, by their first element.
    index: OnceLock<HashMap<Key, Arc<[u32]>>>,
}

impl Array {
    pub(crate) fn new(shape: Shape, elements: Vec<Value>) -> Array {
        debug_assert!(!elements.is_empty() && elements.len() == shape.stored_cells());
        let bytes = size_of_val(&elements[..]) + elements.iter().map(Value::text_bytes).sum::<usize>();
        Array { elements: elements.into(), ..Array::without_elements(shape, bytes) }
    }

    /// Creates a single column.
    pub(crate) fn compact(shape: Shape, compact: Compact) -> Array {
        let bytes = shape.stored_rows * size_of::<Value>() + compact.text_bytes(shape.stored_rows);
        Array { compact: Some(compact), ..Array::without_elements(shape, bytes) }
    }

    fn without_elements(shape: Shape, bytes: usize) -> Array {
        Array {
            shape,
            bytes,
            sorted_numbers: OnceLock::new(),
            pivot: None,
            elements: OnceLock::new(),
            compact: None,
            contents: OnceLock::new(),
            searches: AtomicUsize::new(0),
            index: OnceLock::new(),
        }
    }

    pub(crate) fn single(value: Value) -> Array {
        Array::new(Shape::SINGLE, vec![value])
    }

    /// Returns an element, or `#N/A` for a position outside the array.
    pub(crate) fn get(&self, row: usize, col: usize) -> &Value {
        if row >= self.shape.rows || col >= self.shape.cols {
            return &Value::Error(Error::PADDING);
        }
        match &self.compact {
            Some(compact) => compact.get(row),
            None => &self.stored()[row.min(self.shape.stored_rows - 1) * self.shape.cols + col],
        }
    }

    /// Like [`Array::get`], but repeats a single row or column.
    pub(crate) fn broadcast(&self, row: usize, col: usize) -> &Value {
        match self.shape.broadcast_position(row, col) {
            Some((row, col)) => self.get(row, col),
            None => &Value::Error(Error::PADDING),
        }
    }

    /// Returns an element by its position in reading order.
    pub(crate) fn nth(&self, position: usize) -> &Value {
        match self.elements.get().and_then(|elements| elements.get(position)) {
            Some(value) => value,
            None => self.get(position / self.shape.cols, position % self.shape.cols),
        }
    }

    pub(crate) fn stored(&self) -> &[Value] {
        self.elements
            .get_or_init(|| (0..self.shape.stored_rows).map(|row| self.get(row, 0).clone()).collect())
    }

    pub(crate) fn last_row(&self) -> &[Value] {
        match &self.compact {
            Some(compact) => std::slice::from_ref(compact.get(self.shape.rows - 1)),
            None => &self.stored()[self.shape.stored_cells() - self.shape.cols..],
        }
    }

    pub(crate) fn is_compact(&self) -> bool {
        self.compact.is_some()
    }

    pub(crate) fn sparse(&self) -> Option<&Sparse> {
        if let Some(Compact::Sparse(sparse)) = &self.compact { Some(sparse) } else { None }
    }

    /// Returns the column that limits a product to the fewest rows, if there is one.
    pub(crate) fn sparsest_factor<'a>(
        factors: impl IntoIterator<Item = &'a Array>,
    ) -> Option<(Shape, &'a Sparse)> {
        let columns = factors.into_iter().filter_map(|array| Some((array.shape, array.sparse()?)));
        columns.filter(|(_, sparse)| sparse.is_mostly_zero()).min_by_key(|(_, sparse)| sparse.rows.len())
    }

    pub(crate) fn contents(&self) -> Contents {
        *self.contents.get_or_init(|| match &self.compact {
            Some(Compact::Sparse(sparse)) => Contents::of(sparse.values.iter().chain([&sparse.usual])),
            Some(Compact::Compared { .. }) => Contents::Numbers,
            None => Contents::of(self.stored().iter()),
        })
    }

    /// Returns elements in reading order, each with the number of elements that it stands for.
    pub(crate) fn runs(&self) -> impl Iterator<Item = (&Value, usize)> {
        let sparse = self.sparse().map(|sparse| sparse.runs(self.shape.rows));
        let elements = if sparse.is_some() { &[] } else { self.stored() };
        let last_row = self.shape.stored_cells() - self.shape.cols;
        let repetitions = self.shape.repetitions(self.shape.stored_rows - 1);
        let times = move |position| if position < last_row { 1 } else { repetitions };
        let dense = elements.iter().enumerate().map(move |(position, value)| (value, times(position)));
        dense.chain(sparse.into_iter().flatten())
    }

    /// Returns the steps for visiting each stored element.
    pub(crate) fn steps(&self) -> usize {
        self.bytes / size_of::<Value>()
    }

    /// Returns the steps for visiting the [runs](Array::runs).
    pub(crate) fn run_steps(&self) -> usize {
        self.sparse().map_or(self.steps(), |sparse| 2 * sparse.rows.len() + 1)
    }

    /// Returns the steps for the next call to [`Array::rows_starting_with`].
    pub(crate) fn search_steps(&self) -> usize {
        if self.index.get().is_some() { 1 } else { self.steps() }
    }

    /// Returns the stored rows whose first element has this key, in ascending order.
    pub(crate) fn rows_starting_with(&self, key: &Key) -> Arc<[u32]> {
        let column = (0..).zip(self.stored().iter().step_by(self.shape.cols));
        if self.searches.fetch_add(1, Ordering::Relaxed) < SEARCHES_BEFORE_INDEXING {
            return column.filter(|(_, value)| key.matches(value)).map(|(row, _)| row).collect();
        }
        let index = self.index.get_or_init(|| {
            let mut index: HashMap<Key, Vec<u32>> = HashMap::default();
            for (row, value) in column {
                index.entry(Key::new(value)).or_default().push(row);
            }
            index.into_iter().map(|(key, rows)| (key, rows.into())).collect()
        });
        index.get(key).cloned().unwrap_or_default()
    }
}
