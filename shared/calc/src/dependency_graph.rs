//! Cells that formulas read. After an edit, they tell which formulas may have another value.

use std::collections::{BTreeMap, BTreeSet};

use ironcalc_base::expressions::parser::Node;

use super::rewrite::{each_child, name_of};

/// Most different ranges. To look through more of them would take longer than it saves.
const RANGES_MAX: usize = 10_000;

/// Most cells of a range that are recorded one by one. So a sum in each row of a long table adds no range.
const SMALL_RANGE_CELLS_MAX: usize = 16;

/// Most recorded references, of about 40 bytes each.
const REFERENCES_MAX: usize = 1 << 21;

/// Most formulas that are computed without the others, and most looks at ranges to find them.
const DEPENDENTS_MAX: usize = 10_000;
const LOOKS_MAX: usize = 1_000_000;

/// Functions with another value each time.
const VOLATILE: &str = " TODAY NOW RAND RANDBETWEEN ";

/// Functions that may read more than the values of the cells in their arguments, or whose values change.
const OPAQUE: &str =
    " OFFSET INDIRECT CELL INFO SUBTOTAL LOOKUP FORMULATEXT ISFORMULA SHEET SHEETS RANDARRAY ";

/// Functions that compare the cells of ranges. They may read a small range as if it were as large as another
/// one.
const MATCHING: &str = " COUNTIF COUNTIFS SUMIF SUMIFS AVERAGEIF AVERAGEIFS MAXIFS MINIFS ";

/// Sheet, row and column, in the engine's positions.
pub(super) type Address = (u32, i32, i32);

/// Stands for the clock. Volatile functions read it, and every edit changes it.
const CLOCK: Address = (0, 0, 0);

/// Cells that formulas read. A removed formula still counts, because this only costs time.
#[derive(Debug, Default)]
pub(super) struct DependencyGraph {
    /// True if a formula may read any cell.
    any: bool,
    /// Single cells, each with a formula that reads it.
    cells: BTreeSet<(Address, Address)>,
    ranges: BTreeMap<CellRange, BTreeSet<Address>>,
    references: usize,
}

/// Cells of a sheet, in the engine's positions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CellRange {
    sheet: u32,
    first: (i32, i32),
    last: (i32, i32),
}

impl CellRange {
    pub(super) fn len(&self) -> usize {
        let lines = |first: i32, last: i32| last.abs_diff(first) as usize + 1;
        lines(self.first.0, self.last.0).saturating_mul(lines(self.first.1, self.last.1))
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
    /// Returns these cells, and all formulas that depend on them. `None` if they are unknown, or too many.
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
    pub(super) fn add_all(&mut self) {
        *self = DependencyGraph { any: true, ..DependencyGraph::default() };
    }

    /// Adds the cells that the formula in a cell reads. It is given by its [`reading_parts`].
    pub(super) fn add(&mut self, parts: &[Node], at: Address) {
        let has_room = !self.any && self.ranges.len() < RANGES_MAX && self.references < REFERENCES_MAX;
        let read = || parts.iter().map(|part| ranges(part, (at.1, at.2))).collect::<Option<Vec<_>>>();
        let Some(ranges) = has_room.then(read).flatten() else { return self.add_all() };
        for range in ranges.into_iter().flatten() {
            self.references += if range.len() <= SMALL_RANGE_CELLS_MAX {
                range.cells().filter(|cell| self.cells.insert((*cell, at))).count()
            } else {
                usize::from(self.ranges.entry(range).or_default().insert(at))
            };
        }
    }
}

/// Returns the different parts of a formula that read cells. `None` if it may read any cell. A rewritten
/// formula is large, so this is done once for all cells that share it.
pub(super) fn reading_parts(formula: &Node) -> Option<Vec<Node>> {
    fn collect(node: &mut Node, parts: &mut Vec<Node>) {
        let name = format!(" {} ", name_of(node));
        if let (true, Node::FunctionKind { args, .. }) = (MATCHING.contains(&name), &mut *node) {
            // Only its ranges count together. A rewritten condition is large.
            for arg in args.iter_mut().filter(|arg| range(arg, (1, 1)).is_none()) {
                collect(&mut std::mem::replace(arg, Node::EmptyArgKind), parts);
            }
        }
        if range(node, (1, 1)).is_none() && !MATCHING.contains(&name) && !VOLATILE.contains(&name) {
            each_child(node, &mut |child| collect(child, parts));
        } else if !parts.contains(node) {
            parts.push(node.clone());
        }
    }
    let mut parts = Vec::new();
    ranges(formula, (1, 1))?;
    collect(&mut formula.clone(), &mut parts);
    Some(parts)
}

/// Returns the cells that the formula in a cell reads. `None` if they are not known.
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
            Node::UnaryKind { right, .. } => open.push(right),
            Node::FunctionKind { args, .. } => {
                let name = format!(" {} ", name_of(node));
                if MATCHING.contains(&name) {
                    found.extend(matched(name.trim(), args, at)?);
                } else if VOLATILE.contains(&name) {
                    let (sheet, row, col) = CLOCK;
                    found.push(CellRange { sheet, first: (row, col), last: (row, col) });
                } else if OPAQUE.contains(&name) {
                    return None;
                }
                open.extend(args);
            }
            _ => return None,
        }
    }
    Some(found)
}

/// Returns the ranges of a function of [`MATCHING`], each as large as the largest. `None` if one is computed.
fn matched(name: &str, args: &[Node], at: (i32, i32)) -> Option<Vec<CellRange>> {
    let has_values_first = name.ends_with('S') && name != "COUNTIFS";
    let is_range = |(place, _): &(usize, &Node)| *place == 0 || (place % 2 == 1) == has_values_first;
    let ranges = args.iter().enumerate().filter(is_range).map(|(_, arg)| range(arg, at));
    let mut ranges: Vec<CellRange> = ranges.collect::<Option<_>>()?;
    let rows = ranges.iter().map(|range| range.last.0 - range.first.0).max()?;
    let cols = ranges.iter().map(|range| range.last.1 - range.first.1).max()?;
    for CellRange { first, last, .. } in &mut ranges {
        *last = (first.0.saturating_add(rows), first.1.saturating_add(cols));
    }
    Some(ranges)
}

/// Returns the cells of a reference in the formula of a cell. `None` if the part is none.
fn range(node: &Node, at: (i32, i32)) -> Option<CellRange> {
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
