//! The cells of chart series. Our charts only plot cells, so any other data is imported into a hidden sheet:
//! literal values, values cached from another file or a pivot table, and the results of defined names.

use std::collections::{BTreeMap, BTreeSet};

use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::exchange::imported_workbook::{
    ImportedCell, ImportedDimension, ImportedSheet, ImportedWorkbook,
};
use rustidocs_sheet::formula::convert::{push_sheet_name, to_absolute};
use rustidocs_sheet::formula::scan::{FormulaToken, scan};
use rustidocs_sheet::grid::address::column_name;
use rustidocs_sheet::{Axis, CellInput, CellRange, DataLayout, Position, Style};
use shared::limits::CHART_CELLS_MAX;

use super::external::number_or_text;
use crate::arrays::ArrayFormulas;
use crate::element::Element;
use crate::package::number;

/// The hidden sheet, which has a column for each list of values.
pub(super) struct ChartData {
    sheet: ImportedSheet,
    arrays: ArrayFormulas,
    /// The number format of each column.
    formats: Vec<String>,
    /// The cells that each list of values was copied from, by the reference to the copy.
    pub(super) copies: BTreeMap<String, (String, CellRange)>,
}

impl ChartData {
    pub(super) fn new(sheet: ImportedSheet) -> ChartData {
        ChartData { sheet, arrays: ArrayFormulas::default(), formats: Vec::new(), copies: BTreeMap::new() }
    }

    /// Returns the references for a series' values or categories, or `None` if they are unknown.
    pub(super) fn references(&mut self, list: &Element, is_pivot: bool) -> Option<String> {
        let formula = list.children.first()?.child("f").map_or("", |it| &it.text);
        let count = list.find_all("ptCount").first().and_then(|it| number::<usize>(&it.start, "val"));
        let ranges = parse_references(formula);
        // A pivot chart skips the subtotals in its ranges.
        let is_exact =
            |(_, range): &(String, CellRange)| !is_pivot || count.is_none_or(|it| it == range.cell_count());
        if ranges.first().is_some_and(is_exact) {
            return Some(join_references(&ranges));
        }
        // The outer levels of multi-level categories come last.
        let mut texts = BTreeMap::<usize, String>::new();
        for point in list.find_all("pt") {
            let text = texts.entry(number(&point.start, "idx")?).or_default();
            *text = format!("{} {text}", point.joined_text("v")).trim().to_owned();
        }
        let (col, last) = (self.formats.len(), *texts.keys().next_back()?);
        let rows = count.unwrap_or(0).max(last.saturating_add(1));
        if rows > CHART_CELLS_MAX - self.sheet.cells.len() || col >= Axis::Col.count() {
            return None;
        }
        let range = CellRange { first_row: 0, last_row: rows - 1, first_col: col, last_col: col };
        let name = formula.trim_start_matches("[0]!");
        let is_name = ranges.is_empty() && !name.is_empty() && !name.contains(['[', '#', '$']);
        let is_text = !is_name && !list.children[0].name().starts_with("num");
        let parse = if is_text { CellInput::Text } else { number_or_text };
        self.sheet.cells.extend(range.positions().map(|at| {
            ImportedCell {
                at,
                value: texts.remove(&at.row).map_or(CellInput::Nothing, parse),
                formula: (is_name && at == Position { row: 0, col })
                    .then(|| format!(r#"TOCOL(IF({name}="","",{name}))"#)),
            }
        }));
        self.formats.push(list.joined_text("formatCode"));
        if !is_name {
            let copy = join_references(&[(self.sheet.name.clone(), range)]);
            self.copies.extend(ranges.into_iter().next().map(|original| (copy.clone(), original)));
            return Some(copy);
        }
        // The name's range may grow.
        self.arrays.add(range, false).ok()?;
        Some(format!("'{}'!${1}:${1}", self.sheet.name, column_name(col)))
    }

    /// Appends the sheet to the workbook, unless it is empty. Returns its array formulas.
    pub(super) fn add_to(mut self, book: &mut ImportedWorkbook) -> Option<ArrayFormulas> {
        self.formats.first()?;
        for (code, at) in
            self.formats.into_iter().zip(0..).filter(|(code, _)| !matches!(&**code, "" | "General"))
        {
            let (range, style) = (DimensionRange { axis: Axis::Col, at, count: 1 }, Some(book.styles.len()));
            self.sheet.lines.push(ImportedDimension { range, size: None, hidden: false, style });
            book.styles.push(Style { number_format: Some(code), ..Style::default() });
        }
        book.sheets.push(self.sheet);
        Some(self.arrays)
    }
}

/// Parses a list of sheet-qualified references, such as `(S!A1,S!C1:D1)`. Returns none for anything else,
/// such as a defined name or a reference to another file.
pub(super) fn parse_references(text: &str) -> Vec<(String, CellRange)> {
    let mut ranges = Vec::new();
    for token in scan(text).unwrap_or_default() {
        match token {
            FormulaToken::Reference { sheet: Some(name), target, .. } if !name.contains('[') => {
                ranges.push((name.to_string(), CellRange::from(&target)));
            }
            FormulaToken::Text("(" | "," | ")" | "=") => {}
            _ => return Vec::new(),
        }
    }
    ranges
}

/// Formats ranges as absolute references, separated by commas.
pub(super) fn join_references(ranges: &[(String, CellRange)]) -> String {
    let mut out = String::new();
    for (sheet, range) in ranges {
        push_sheet_name(&mut out, sheet);
        out += &(range.name() + ",");
    }
    to_absolute(out.trim_end_matches(',')).unwrap_or_default()
}

/// Returns the index and references of each series in a range that contains numbers.
pub(super) fn plotted_series(
    sheet: &ImportedSheet,
    data: CellRange,
    layout: DataLayout,
) -> Vec<(usize, [String; 3])> {
    let first_row = data.first_row + usize::from(layout.header_row);
    let values = CellRange { first_row, first_col: data.first_col + usize::from(layout.header_col), ..data };
    // Many files have no cached formula values.
    let numbers =
        sheet.cells.iter().filter(|it| matches!(it.value, CellInput::Number(..) | CellInput::Nothing));
    let index =
        |at: Position| if layout.series_in_rows { at.row - first_row } else { at.col - values.first_col };
    let filled: BTreeSet<usize> =
        numbers.map(|it| it.at).filter(|at| values.contains((at.row, at.col))).map(index).collect();
    let text =
        |range: Option<CellRange>| join_references(range.map(|it| (sheet.name.clone(), it)).as_slice());
    let all = layout.series(data).enumerate().filter(|(index, _)| filled.contains(index));
    all.map(|(index, cells)| (index, cells.map(text))).collect()
}
