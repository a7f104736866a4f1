//! Finds the formulas that depend on an uncalculated cell, so that they show `#LIMIT!` too.
//!
//! The engine treats such a cell as an ordinary error, which `IFERROR` catches and `SUMIFS` skips. Its
//! results therefore cannot be trusted, and the references in the formulas are followed instead. When in
//! doubt, a formula counts as dependent: `IF` depends on both branches, and a lookup on its whole table.

use std::collections::{BTreeMap, BTreeSet};

use ironcalc_base::expressions::parser::Node;
use rustidocs_sheet::formula::functions::{FunctionTrait, has_trait};

use super::dependency_graph::{Address, CellRange, criteria_ranges, range};
use super::rewrite::{Rewriter, for_each_child, function_name};

/// How to treat references that are only known during evaluation, such as the result of `OFFSET`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ComputedReferences {
    /// They may refer to any cell within their [`Reach`].
    Assume,
    /// Only the references written in the formula count.
    Ignore,
}

/// The cells that a formula may read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reach {
    /// The ranges that it refers to.
    Ranges,
    /// Any cell on the sheets that it refers to.
    Sheets,
    /// Any cell.
    Workbook,
}

/// A workbook's formulas, indexed by the cells that they may read.
#[derive(Default)]
pub(super) struct Readers {
    /// The formulas that read each range, by the range's first and last row.
    ranges: BTreeMap<RangeGroup, BTreeMap<(i32, i32), Vec<Address>>>,
    /// The formulas that may read any cell.
    unrestricted: Vec<Address>,
    /// The cells that block a spill, as sheet, column and row.
    occupied: BTreeSet<(u32, i32, i32)>,
}

/// Ranges that have the same columns and a similar height. Within a group, the ranges that overlap given rows
/// are next to each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct RangeGroup {
    sheet: u32,
    first_col: i32,
    last_col: i32,
    /// The height, rounded up to a power of two.
    rows_max: u32,
}

impl Readers {
    /// Records a cell that has content of its own.
    pub(super) fn add_occupied(&mut self, (sheet, row, col): Address) {
        self.occupied.insert((sheet, col, row));
    }

    /// Records the cells that a formula may read. Its names must be expanded.
    pub(super) fn add_formula(
        &mut self,
        formula: &Node,
        at: Address,
        rewriter: &Rewriter,
        computed: ComputedReferences,
    ) {
        let mut ranges = Vec::new();
        let reach = collect_ranges(&mut formula.clone(), (at.1, at.2), rewriter, &mut ranges);
        let reach = if computed == ComputedReferences::Assume { reach } else { Reach::Ranges };
        if reach == Reach::Workbook {
            self.unrestricted.push(at);
            return;
        }
        for range in ranges {
            let range = if reach == Reach::Sheets { CellRange::whole_sheet(range.sheet) } else { range };
            self.add_range(range, at);
        }
    }

    /// Records that a formula reads a range.
    pub(super) fn add_range(&mut self, CellRange { sheet, first, last }: CellRange, reader: Address) {
        let rows_max = (last.0.abs_diff(first.0) + 1).next_power_of_two();
        let group = RangeGroup { sheet, first_col: first.1, last_col: last.1, rows_max };
        self.ranges.entry(group).or_default().entry((first.0, last.0)).or_default().push(reader);
    }

    /// Returns the given cells, and all formulas that depend on them directly or indirectly. `may_spill` is
    /// true for a formula that may return an array.
    pub(super) fn dependents(
        mut self,
        cells: impl Iterator<Item = Address>,
        may_spill: impl Fn(Address) -> bool,
    ) -> BTreeSet<Address> {
        let mut pending: Vec<Address> = cells.collect();
        pending.append(&mut self.unrestricted);

        let mut found = BTreeSet::new();
        while let Some(at) = pending.pop() {
            if !found.insert(at) {
                continue;
            }
            let areas = if may_spill(at) { self.room_to_spill(at) } else { vec![CellRange::cell(at)] };
            for area in areas {
                self.take_readers(area, &mut pending);
            }
        }
        found
    }

    /// Removes the ranges that overlap an area, and appends their readers to `out`.
    fn take_readers(&mut self, area: CellRange, out: &mut Vec<Address>) {
        for (group, ranges) in &mut self.ranges {
            if group.sheet != area.sheet || group.first_col > area.last.1 || group.last_col < area.first.1 {
                continue;
            }
            let first_row_min = area.first.0.saturating_sub_unsigned(group.rows_max);
            let candidates = (first_row_min, i32::MIN)..=(area.last.0, i32::MAX);
            let overlapping = ranges.extract_if(candidates, |(_, last_row), _| *last_row >= area.first.0);
            out.extend(overlapping.flat_map(|(_, readers)| readers));
        }
    }

    /// Returns the cells that a formula's result could fill, including its own. The size of an uncalculated
    /// array is unknown, so only other content limits it.
    fn room_to_spill(&self, (sheet, row, col): Address) -> Vec<CellRange> {
        let (sheet_last_row, sheet_last_col) = CellRange::whole_sheet(sheet).last;
        let mut areas = Vec::new();
        let mut area = CellRange { sheet, first: (row, col), last: (sheet_last_row, sheet_last_col) };

        // Visit each column that has content. The room can only get shorter toward the right.
        let mut from = (sheet, col, row + 1);
        while let Some(&(found_sheet, found_col, found_row)) = self.occupied.range(from..).next()
            && found_sheet == sheet
        {
            if found_row < row {
                from = (sheet, found_col, row);
                continue;
            }
            from = (sheet, found_col + 1, row);
            if found_row > area.last.0 {
                continue;
            }
            if found_col > area.first.1 {
                areas.push(CellRange { last: (area.last.0, found_col - 1), ..area });
            }
            if found_row == row {
                return areas;
            }
            area = CellRange { sheet, first: (row, found_col), last: (found_row - 1, sheet_last_col) };
        }
        areas.push(area);
        areas
    }
}

/// Appends the references in a formula at the given row and column, and returns how far beyond them it may
/// read.
fn collect_ranges(node: &mut Node, at: (i32, i32), rewriter: &Rewriter, out: &mut Vec<CellRange>) -> Reach {
    let name = function_name(node);
    let mut reach = match &*node {
        Node::ReferenceKind { .. } | Node::RangeKind { .. } => {
            out.extend(range(node, at));
            Reach::Ranges
        }
        Node::OpRangeKind { .. } => Reach::Sheets,
        // The names that remain after expansion are functions, whose bodies can refer to any cell.
        Node::DefinedNameKind(_) | Node::TableNameKind(_) => Reach::Workbook,
        Node::NamedVariableKind { name, .. } | Node::NamedFunctionKind { name, .. }
            if rewriter.is_named_function(name) =>
        {
            Reach::Workbook
        }
        Node::FunctionKind { args, .. } => function_reach(&name, args, at, out),
        _ => Reach::Ranges,
    };
    for_each_child(node, &mut |child| reach = reach.max(collect_ranges(child, at, rewriter, out)));
    reach
}

fn function_reach(name: &str, args: &[Node], at: (i32, i32), out: &mut Vec<CellRange>) -> Reach {
    match (name, args) {
        ("INDIRECT", _) => Reach::Workbook,
        ("OFFSET", _) => Reach::Sheets,
        // The results are extended to the length of the keys.
        ("LOOKUP", [_, keys, results]) => match (range(keys, at), range(results, at)) {
            (Some(keys), Some(results)) if keys.len() <= results.len() => Reach::Ranges,
            _ => Reach::Sheets,
        },
        _ if has_trait(name, FunctionTrait::Criteria) => {
            let Some(extended) = criteria_ranges(name, args, at) else { return Reach::Sheets };
            out.extend(extended);
            Reach::Ranges
        }
        _ => Reach::Ranges,
    }
}
