//! Tables, which are named ranges whose first row contains the column names. Formulas can refer to them with
//! structured references such as `SUM(Costs[Price])`; see [`structured`](crate::formula::structured).
//!
//! A table is stored as a defined name of the form `=TABLE(cells,totals,"style","colour")`. Like any other
//! name, it adjusts when rows are inserted, sorted or moved, and users can edit it in the name list.

use std::collections::HashSet;

use crate::formula::references::tagged_reference_to;
use crate::formula::scan::{FormulaToken, scan};
use crate::formula::stored;
use crate::grid::anchor;
use crate::style::{Border, BorderLine, Borders, blend, rgb};
use crate::{Cell, CellRange, Sheet, Style, Workbook, format, formula};

const START: &str = "=TABLE(";

/// A table at its current position.
#[derive(Debug, Clone, PartialEq)]
pub struct SheetTable {
    /// The table name.
    pub name: String,
    /// The full range, including the header and total rows.
    pub range: CellRange,
    /// Whether the last row is a total row.
    pub has_totals: bool,
    /// ECMA-376 style name, such as `TableStyleMedium2`, or empty for none.
    pub style: String,
    /// The style's color, as `#rrggbb`.
    pub color: String,
    /// Unique column names.
    pub columns: Vec<String>,
}

impl SheetTable {
    /// Returns the data rows, excluding header and totals, or `None` if there are none.
    pub fn data_range(&self) -> Option<CellRange> {
        let last_row = self.range.last_row.checked_sub(usize::from(self.has_totals))?;
        (self.range.first_row < last_row).then_some(CellRange {
            first_row: self.range.first_row + 1,
            last_row,
            ..self.range
        })
    }

    /// Looks up a column by name, ignoring case, and returns its position in the sheet.
    pub fn column(&self, name: &str) -> Option<usize> {
        let is_same = |own: &String| {
            own.chars().flat_map(char::to_lowercase).eq(name.chars().flat_map(char::to_lowercase))
        };
        Some(self.range.first_col + self.columns.iter().position(is_same)?)
    }

    /// Returns true if a range spans all data rows of some column, with or without the header.
    pub(crate) fn is_covered_by(&self, range: CellRange) -> bool {
        self.data_range().is_some_and(|data| {
            range.overlaps(&data)
                && range.last_row == data.last_row
                && (self.range.first_row..=data.first_row).contains(&range.first_row)
        })
    }

    /// Returns the table's defining formula in stored form.
    pub(crate) fn stored_formula(&self, sheet: &Sheet, tag: &str) -> Option<String> {
        let (cells, totals) = (
            tagged_reference_to(sheet, self.range, true, true, Some(tag))?,
            if self.has_totals { "TRUE" } else { "FALSE" },
        );
        let plain = |text: &str| text.replace(|c: char| !c.is_alphanumeric() && c != '#', "");
        Some(format!("{START}{cells},{totals},\"{}\",\"{}\")", plain(&self.style), plain(&self.color)))
    }

    fn read<'w>(name: &str, text: &str, workbook: &'w Workbook) -> Option<(&'w Sheet, SheetTable)> {
        if !is_table_definition(text) {
            return None;
        }
        let [_, stored::StoredToken::Reference(cells), stored::StoredToken::Text(rest)] =
            Vec::from_iter(stored::tokenize(text))[..]
        else {
            return None;
        };
        let mut whole = String::new();
        cells.write(&mut whole);
        let (sheet, range) = formula::resolve_range(&whole, workbook)?;
        let mut content =
            rest.trim_end_matches(')').split(',').skip(1).map(|word| word.trim_matches([' ', '"']));
        let mut word = || content.next().unwrap_or_default().to_owned();
        let (has_totals, style, color) = (word().eq_ignore_ascii_case("TRUE"), word(), word());
        Some((
            sheet,
            SheetTable {
                name: name.to_owned(),
                range,
                has_totals,
                style,
                color,
                columns: columns(sheet, range),
            },
        ))
    }

    /// Returns the cell style for a table row.
    fn row_style(&self, row: usize) -> Option<Style> {
        let color = rgb(&self.color)?;
        let kind = self.style.strip_prefix("TableStyle")?;
        let number: usize = kind.trim_start_matches(char::is_alphabetic).parse().ok()?;
        let (is_light, group) = (kind.starts_with("Light"), number.saturating_sub(1) / 7);
        let tint = |share| Some(blend(color, [255; 3], share));
        let line = |line| Some(Border { line, color: tint(0.0) });
        let usual = Style::default();
        Some(if row == self.range.first_row {
            match (is_light, group) {
                (true, 0 | 2) => Style {
                    bold: true,
                    borders: Borders { bottom: line(BorderLine::Thin), ..Borders::default() },
                    ..usual
                },
                (false, 3) => Style { bold: true, fill: tint(0.8), ..usual },
                _ => Style { bold: true, fill: tint(0.0), color: Some("#ffffff".to_owned()), ..usual },
            }
        } else if self.has_totals && row == self.range.last_row {
            Style {
                bold: true,
                borders: Borders { top: line(BorderLine::Double), ..Borders::default() },
                ..usual
            }
        } else {
            let is_band = (row - self.range.first_row) % 2 == 1;
            match (is_light, group) {
                (true, 1) => Style {
                    borders: Borders { bottom: line(BorderLine::Thin), ..Borders::default() },
                    ..usual
                },
                (false, 1 | 3) => Style { fill: tint(if is_band { 0.6 } else { 0.8 }), ..usual },
                _ => Style { fill: tint(0.8).filter(|_| is_band), ..usual },
            }
        })
    }
}

/// Returns true if a defined name's stored formula defines a table.
pub(crate) fn is_table_definition(stored: &str) -> bool {
    stored.get(..START.len()).is_some_and(|start| start.eq_ignore_ascii_case(START))
}

/// Returns the column names. Empty or duplicate headers are numbered, as in other spreadsheet apps.
pub(super) fn columns(sheet: &Sheet, range: CellRange) -> Vec<String> {
    let mut taken = HashSet::new();
    let name = |(col, number): (usize, usize)| {
        let heading = match sheet.cell_at(range.first_row, col) {
            Some(Cell::Text(text)) => text.chars().take(255).collect(),
            Some(Cell::Number(number)) => format::format_exact(*number),
            _ => format!("Column{number}"),
        };
        let numbered =
            std::iter::once(heading.clone()).chain((2..).map(|number| format!("{heading}{number}")));
        numbered.into_iter().find(|name| taken.insert(name.to_lowercase())).unwrap_or_default()
    };
    (range.first_col..=range.last_col).zip(1..).take(shared::limits::TABLE_COLS_MAX).map(name).collect()
}

impl Sheet {
    /// Returns the sheet's tables.
    pub fn tables(&self) -> &[SheetTable] {
        &self.tables
    }

    /// Returns the tag used to mark ranges that expand along with the given table.
    pub(crate) fn table_tag(&self, table: &SheetTable) -> String {
        self.table_tags.get(&table.name).cloned().unwrap_or_else(|| self.new_table_tag(table.range))
    }

    pub(crate) fn new_table_tag(&self, range: CellRange) -> String {
        let corners =
            self.stored_corners(CellRange { last_col: range.first_col, ..range }, None).unwrap_or_default();
        self.rows.unused_tag(corners.replace([':', ','], "."))
    }

    /// Returns the table tag for a new multi-row range if the range covers an entire table column.
    pub(crate) fn growth_tag(&self, range: CellRange) -> Option<String> {
        let table = self.tables.iter().find(|table| range.rows() > 1 && table.is_covered_by(range))?;
        Some(self.table_tag(table))
    }

    /// Returns the style a table applies to a cell. The cell's own style takes precedence.
    pub fn table_style(&self, (row, col): (usize, usize)) -> Option<Style> {
        self.tables.iter().find(|table| table.range.contains((row, col)))?.row_style(row)
    }
}

impl Workbook {
    /// Looks up a table and its sheet by name, ignoring case.
    pub fn table(&self, name: &str) -> Option<(&Sheet, &SheetTable)> {
        let mut all =
            self.sheets().iter().flat_map(|sheet| sheet.tables.iter().map(move |table| (sheet, table)));
        all.find(|(_, table)| {
            table.name.chars().flat_map(char::to_lowercase).eq(name.chars().flat_map(char::to_lowercase))
        })
    }

    /// Returns the defined names as shown for editing. A table appears as its range, including headers, or as
    /// `=#REF!` if its cells were deleted.
    pub fn listed_names(&self) -> impl Iterator<Item = (&str, String)> {
        self.names().map(|(name, shown)| {
            if shown.strip_prefix(START).is_some_and(|arguments| arguments.starts_with("#REF!")) {
                return (name, "=#REF!".to_owned());
            }
            let cells =
                self.table(name).and_then(|(sheet, it)| formula::reference_to(sheet, it.range, true, true));
            (name, cells.map_or(shown, |cells| formula::to_display(&format!("={cells}"), self, None)))
        })
    }

    /// Returns the named range on this sheet whose name starts with the given prefix, such as `Print_Area`.
    pub fn range_by_name_prefix(&self, sheet: &Sheet, beginning: &str) -> Option<CellRange> {
        let mut names = self.names().filter(|(name, _)| name.starts_with(beginning));
        names.find_map(|(_, shown)| match &scan(shown.trim_start_matches('=')).ok()?[..] {
            [FormulaToken::Reference { sheet: Some(name), target, .. }] if name == sheet.name() => {
                Some(CellRange::from(target))
            }
            _ => None,
        })
    }

    /// Like [`Self::refresh_tables`], but returns true if any column has a new name.
    pub(crate) fn refresh_table_headers(&mut self) -> bool {
        let headers = |workbook: &Workbook| -> Vec<Vec<String>> {
            let tables = workbook.sheets().iter().flat_map(|sheet| &sheet.tables);
            tables.map(|table| table.columns.clone()).collect()
        };
        let before = headers(self);
        self.refresh_tables();
        headers(self) != before
    }

    /// Recomputes the range and columns of every table after a change to defined names, rows, columns or
    /// cells.
    pub(crate) fn refresh_tables(&mut self) {
        let all = self.names.iter().filter_map(|(name, text)| SheetTable::read(name, text, self));
        let all: Vec<_> =
            all.take(shared::limits::TABLES_MAX).map(|(sheet, table)| (sheet.id.clone(), table)).collect();
        for sheet in self.sheets_mut() {
            sheet.tables.clear();
            sheet.table_tags.clear();
        }
        for (id, table) in all {
            let tag =
                self.names.get(&table.name).and_then(|stored| anchor::tags(stored).next()).map(str::to_owned);
            if let Some(sheet) = self.sheet_mut(&id) {
                sheet.table_tags.extend(tag.map(|tag| (table.name.clone(), tag)));
                sheet.tables.push(table);
            }
        }
    }
}
