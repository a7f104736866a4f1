//! Tracks the cells that formulas read, to determine which formulas an edit may affect.

use std::collections::{BTreeMap, BTreeSet};

use ironcalc_base::expressions::parser::Node;
use rustidocs_sheet::formula::functions::{FunctionTrait, has_trait, is_criterion};

use super::rewrite::function_name;

/// Maximum number of distinct ranges. Scanning more would cost more time than it saves.
const RANGES_MAX: usize = 10_000;

/// Ranges up to this size are recorded as individual cells, so that per-row sums in a large table do not
/// increase the number of tracked ranges.
const SMALL_RANGE_CELLS_MAX: usize = 16;

/// Maximum number of recorded references. Each takes about 40 bytes.
const REFERENCES_MAX: usize = 1 << 21;

/// Maximum number of formulas in a partial recalculation, and maximum number of range checks performed to
/// find them.
const DEPENDENTS_MAX: usize = 10_000;
const LOOKS_MAX: usize = 1_000_000;

/// Sheet, row and column in engine coordinates.
pub(super) type Address = (u32, i32, i32);

/// A pseudo-cell for the clock. Volatile functions read it, and every edit changes it.
const CLOCK: Address = (0, 0, 0);

/// Tracks the cells that formulas depend on. Removed formulas stay in the graph, which affects performance
/// but not correctness.
#[derive(Debug, Default)]
pub(super) struct DependencyGraph {
    /// True if a formula may read any cell.
    any: bool,
    /// References to single cells, stored as pairs of a cell and a formula that reads it.
    cells: BTreeSet<(Address, Address)>,
    ranges: BTreeMap<CellRange, BTreeSet<Address>>,
    references: usize,
}

/// A range on one sheet, in engine coordinates.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CellRange {
    pub(super) sheet: u32,
    /// The row and column of the top left cell.
    pub(super) first: (i32, i32),
    /// The row and column of the bottom right cell.
    pub(super) last: (i32, i32),
}

impl CellRange {
    pub(super) fn cell((sheet, row, col): Address) -> CellRange {
        CellRange { sheet, first: (row, col), last: (row, col) }
    }

    /// Returns a range that contains every possible cell of a sheet.
    pub(super) fn whole_sheet(sheet: u32) -> CellRange {
        CellRange { sheet, first: (1, 1), last: (i32::MAX, i32::MAX) }
    }

    pub(super) fn len(&self) -> usize {
        let lines = |first: i32, last: i32| last.abs_diff(first) as usize + 1;
        lines(self.first.0, self.last.0).saturating_mul(lines(self.first.1, self.last.1))
    }

    /// Clips the range so that it ends before the row that `end` returns for its sheet.
    pub(super) fn clip_rows(self, end: impl FnOnce(u32) -> i32) -> CellRange {
        CellRange { last: (self.last.0.min(end(self.sheet)).max(self.first.0), self.last.1), ..self }
    }

    pub(super) fn cells(self) -> impl Iterator<Item = Address> {
        let CellRange { sheet, first, last } = self;
        (first.0..=last.0).flat_map(move |row| (first.1..=last.1).map(move |col| (sheet, row, col)))
    }

    fn contains(&self, (sheet, row, col): Address) -> bool {
        self.sheet == sheet
            && (self.first.0..=self.last.0).contains(&row)
            && (self.first.1..=self.last.1).contains(&col)
    }
}

impl DependencyGraph {
    /// Returns these cells and all their dependents, or `None` if the dependents cannot be determined or
    /// there are too many.
    pub(super) fn dependents(&self, mut open: Vec<Address>) -> Option<BTreeSet<Address>> {
        open.push(CLOCK);
        let mut found: BTreeSet<Address> = open.iter().copied().collect();
        let mut ranges: Vec<_> = self.ranges.iter().collect();
        while let Some(cell) = open.pop() {
            if self.any || found.len() > DEPENDENTS_MAX || found.len() * ranges.len() > LOOKS_MAX {
                return None;
            }
            let of_cell = self.cells.range((cell, CLOCK)..).take_while(|(read, _)| *read == cell);
            let of_ranges = ranges.extract_if(.., |(range, _)| range.contains(cell)).flat_map(|(_, all)| all);
            let readers = of_cell.map(|(_, reader)| reader).chain(of_ranges);
            open.extend(readers.filter(|reader| found.insert(**reader)).take(DEPENDENTS_MAX));
        }
        Some(found)
    }

    /// Records that a formula may read any cell.
    pub(super) fn add_global_dependency(&mut self) {
        *self = DependencyGraph { any: true, ..DependencyGraph::default() };
    }

    /// Records the cells read by a cell's formula.
    pub(super) fn add(&mut self, formula: &Node, at: Address) {
        let has_room = !self.any && self.ranges.len() < RANGES_MAX && self.references < REFERENCES_MAX;
        let Some(ranges) = has_room.then(|| ranges(formula, (at.1, at.2))).flatten() else {
            return self.add_global_dependency();
        };
        for range in ranges {
            self.references += if range.len() <= SMALL_RANGE_CELLS_MAX {
                range.cells().filter(|cell| self.cells.insert((*cell, at))).count()
            } else {
                usize::from(self.ranges.entry(range).or_default().insert(at))
            };
        }
    }
}

/// Returns the ranges read by a cell's formula, or `None` if unknown.
pub(super) fn ranges(formula: &Node, at: (i32, i32)) -> Option<Vec<CellRange>> {
    let (mut found, mut open) = (Vec::new(), vec![formula]);
    while let Some(node) = open.pop() {
        match node {
            Node::NumberKind(_)
            | Node::StringKind(_)
            | Node::BooleanKind(_)
            | Node::ErrorKind(_)
            | Node::EmptyArgKind
            | Node::ArrayKind(_)
            | Node::NamedVariableKind { .. }
            | Node::WrongReferenceKind { .. }
            | Node::WrongRangeKind { .. }
            | Node::ParseErrorKind { .. } => {}
            Node::ReferenceKind { .. } | Node::RangeKind { .. } => found.push(range(node, at)?),
            Node::OpConcatenateKind { left, right }
            | Node::OpSumKind { left, right, .. }
            | Node::OpProductKind { left, right, .. }
            | Node::OpPowerKind { left, right }
            | Node::CompareKind { left, right, .. } => open.extend([&**left, &**right]),
            Node::UnaryKind { right: child, .. }
            | Node::ImplicitIntersection { child, .. }
            | Node::LambdaDefKind { body: child, .. } => open.push(child),
            Node::FunctionKind { args, .. } => {
                let name = function_name(node);
                if has_trait(&name, FunctionTrait::Criteria) {
                    found.extend(criteria_ranges(&name, args, at)?);
                } else if has_trait(&name, FunctionTrait::Volatile) {
                    found.push(CellRange::cell(CLOCK));
                } else if has_trait(&name, FunctionTrait::Opaque) {
                    return None;
                }
                open.extend(args);
            }
            _ => return None,
        }
    }
    Some(found)
}

/// Returns a criteria function's ranges, each resized to match the largest. Returns `None` if any of the
/// ranges is computed dynamically.
pub(super) fn criteria_ranges(name: &str, args: &[Node], at: (i32, i32)) -> Option<Vec<CellRange>> {
    let is_range = |(place, _): &(usize, &Node)| !is_criterion(name, *place);
    let ranges = args.iter().enumerate().filter(is_range).map(|(_, arg)| range(arg, at));
    let mut ranges: Vec<CellRange> = ranges.collect::<Option<_>>()?;
    let rows = ranges.iter().map(|range| range.last.0 - range.first.0).max()?;
    let cols = ranges.iter().map(|range| range.last.1 - range.first.1).max()?;
    for CellRange { first, last, .. } in &mut ranges {
        *last = (first.0.saturating_add(rows), first.1.saturating_add(cols));
    }
    Some(ranges)
}

/// Resolves a reference in a cell's formula. `None` if the node is not a reference.
pub(super) fn range(node: &Node, at: (i32, i32)) -> Option<CellRange> {
    let place =
        |line: i32, is_absolute: bool, own: i32| if is_absolute { line } else { line.saturating_add(own) };
    match node {
        Node::ReferenceKind { sheet_index, absolute_row, absolute_column, row, column, .. } => {
            let cell = (place(*row, *absolute_row, at.0), place(*column, *absolute_column, at.1));
            Some(CellRange { sheet: *sheet_index, first: cell, last: cell })
        }
        Node::RangeKind {
            sheet_index,
            absolute_row1,
            absolute_column1,
            row1,
            column1,
            absolute_row2,
            absolute_column2,
            row2,
            column2,
            ..
        } => {
            let one = (place(*row1, *absolute_row1, at.0), place(*column1, *absolute_column1, at.1));
            let other = (place(*row2, *absolute_row2, at.0), place(*column2, *absolute_column2, at.1));
            Some(CellRange {
                sheet: *sheet_index,
                first: (one.0.min(other.0), one.1.min(other.1)),
                last: (one.0.max(other.0), one.1.max(other.1)),
            })
        }
        _ => None,
    }
}
