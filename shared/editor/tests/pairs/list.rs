//! A list as a user sees it: a header row and the records below it, without the totals.

use rustidocs_sheet::{SheetTable, Workbook};

use crate::grid::{Area, Place};

/// A list, which may or may not be a table.
#[derive(Debug, Clone, Copy)]
pub(crate) struct List {
    /// The header and the records.
    pub(crate) area: Area,
}

impl List {
    /// Returns the list that was last seen in `area`, including any records and columns added at its edges.
    pub(crate) fn find(workbook: &Workbook, mut area: Area) -> List {
        while !area.first.offset(0, area.width()).is_blank(workbook) {
            area.last.col += 1;
        }
        while area.first.col > 0 && !area.column(area.first.col - 1).first.is_blank(workbook) {
            area.first.col -= 1;
        }
        let mut rows = area.first.row + 2..=area.last.row;
        if let Some(totals) = rows.find(|row| is_totals(workbook, area.row(*row))) {
            area.last.row = totals - 1;
        }
        while is_record(workbook, area.row(area.last.row + 1)) {
            area.last.row += 1;
        }
        while area.height() > 2 && !is_record(workbook, area.row(area.last.row)) {
            area.last.row -= 1;
        }
        area.last.row = area.last.row.max(area.first.row + 1);
        List { area }
    }

    pub(crate) fn header(self, col: usize) -> Place {
        Place { col, ..self.area.first }
    }

    pub(crate) fn records(self) -> Area {
        Area { first: self.area.first.offset(1, 0), last: self.area.last }
    }

    /// Returns the cells directly below the last record. They are free, or hold the totals.
    pub(crate) fn next_row(self) -> Area {
        self.area.row(self.area.last.row + 1)
    }

    pub(crate) fn table(self, workbook: &Workbook) -> Option<&SheetTable> {
        let tables = workbook.sheets()[self.area.sheet()].tables();
        tables.iter().find(|table| table.range.overlaps(&self.area.range()))
    }
}

fn is_record(workbook: &Workbook, row: Area) -> bool {
    !row.is_blank(workbook) && !is_totals(workbook, row)
}

/// Returns true for a row with a sum or its label, and no numbers. A record can sum its own numbers.
fn is_totals(workbook: &Workbook, row: Area) -> bool {
    let mut inputs = row.places().map(|place| place.input(workbook));
    !row.places().any(|place| place.has_number(workbook))
        && inputs.any(|input| input == "Total" || input.starts_with("=SUM("))
}
