//! Cells, ranges, rows and columns by position, on any sheet of a workbook.

use rustidocs_sheet::{Axis, CellKey, CellRange, Position, Workbook};

/// The size of the part of each sheet in which all rounds take place.
const ROWS: usize = 22;
const COLS: usize = 19;

/// A cell. `sheet` is the position of its tab.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    pub(crate) sheet: usize,
    pub(crate) row: usize,
    pub(crate) col: usize,
}

/// A rectangle of cells, with both corners on the same sheet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Area {
    pub(crate) first: Place,
    pub(crate) last: Place,
}

/// A row or a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Line {
    pub(crate) sheet: usize,
    pub(crate) axis: Axis,
    pub(crate) index: usize,
}

impl Place {
    pub(crate) fn new(sheet: usize, Position { row, col }: Position) -> Place {
        Place { sheet, row, col }
    }

    pub(crate) fn position(self) -> Position {
        Position { row: self.row, col: self.col }
    }

    pub(crate) fn offset(self, rows: usize, cols: usize) -> Place {
        Place { row: self.row + rows, col: self.col + cols, ..self }
    }

    pub(crate) fn line(self, axis: Axis) -> Line {
        let index = match axis {
            Axis::Row => self.row,
            Axis::Col => self.col,
        };
        Line { sheet: self.sheet, axis, index }
    }

    pub(crate) fn key(self, workbook: &Workbook) -> CellKey {
        workbook.sheets()[self.sheet].key_at(self.row, self.col).unwrap()
    }

    /// Returns the cell's content as typed.
    pub(crate) fn input(self, workbook: &Workbook) -> String {
        workbook.input_text(&workbook.sheets()[self.sheet], self.key(workbook))
    }

    pub(crate) fn is_blank(self, workbook: &Workbook) -> bool {
        workbook.sheets()[self.sheet].cell_at(self.row, self.col).is_none()
    }

    pub(crate) fn has_formula(self, workbook: &Workbook) -> bool {
        self.input(workbook).starts_with('=')
    }

    pub(crate) fn has_number(self, workbook: &Workbook) -> bool {
        self.input(workbook).parse::<f64>().is_ok()
    }
}

impl From<Place> for Area {
    fn from(place: Place) -> Area {
        Area { first: place, last: place }
    }
}

impl Area {
    pub(crate) fn new(sheet: usize, range: CellRange) -> Area {
        let last = Place { sheet, row: range.last_row, col: range.last_col };
        Area { first: Place::new(sheet, range.top_left()), last }
    }

    pub(crate) fn whole_sheet(sheet: usize) -> Area {
        Area::sized(Place { sheet, row: 0, col: 0 }, ROWS, COLS)
    }

    pub(crate) fn sized(first: Place, rows: usize, cols: usize) -> Area {
        Area { first, last: first.offset(rows - 1, cols - 1) }
    }

    /// Returns the smallest area that contains the places, or `None` unless they are on exactly one sheet.
    pub(crate) fn around(places: &[Place]) -> Option<Area> {
        let sheet = places.first()?.sheet;
        if places.iter().any(|place| place.sheet != sheet) {
            return None;
        }
        let ranges = places.iter().map(|place| CellRange::cell(place.position()));
        Some(Area::new(sheet, ranges.reduce(|bounds, range| bounds.bounding_union(&range))?))
    }

    pub(crate) fn sheet(self) -> usize {
        self.first.sheet
    }

    pub(crate) fn range(self) -> CellRange {
        CellRange::between(self.first.position(), self.last.position())
    }

    pub(crate) fn height(self) -> usize {
        self.last.row - self.first.row + 1
    }

    pub(crate) fn width(self) -> usize {
        self.last.col - self.first.col + 1
    }

    /// Returns an area of the same size that starts at `first`.
    pub(crate) fn moved_to(self, first: Place) -> Area {
        Area::sized(first, self.height(), self.width())
    }

    /// Returns the cells of this area's columns in any row.
    pub(crate) fn row(self, row: usize) -> Area {
        Area::sized(Place { row, ..self.first }, 1, self.width())
    }

    /// Returns the cells of this area's rows in any column.
    pub(crate) fn column(self, col: usize) -> Area {
        Area::sized(Place { col, ..self.first }, self.height(), 1)
    }

    /// Returns the cells, row by row.
    pub(crate) fn places(self) -> impl Iterator<Item = Place> {
        self.range().positions().map(move |position| Place::new(self.sheet(), position))
    }

    pub(crate) fn contains(self, place: Place) -> bool {
        self.sheet() == place.sheet
            && (self.first.row..=self.last.row).contains(&place.row)
            && (self.first.col..=self.last.col).contains(&place.col)
    }

    pub(crate) fn overlaps(self, other: Area) -> bool {
        self.sheet() == other.sheet() && self.range().overlaps(&other.range())
    }

    pub(crate) fn is_blank(self, workbook: &Workbook) -> bool {
        self.places().all(|place| place.is_blank(workbook))
    }
}

impl Line {
    pub(crate) fn at(self, index: usize) -> Line {
        Line { index, ..self }
    }

    pub(crate) fn area(self) -> Area {
        match self.axis {
            Axis::Row => Area::whole_sheet(self.sheet).row(self.index),
            Axis::Col => Area::whole_sheet(self.sheet).column(self.index),
        }
    }

    pub(crate) fn first_cell(self) -> Place {
        self.area().first
    }
}

/// Returns the non-empty cells of all sheets, in order.
pub(crate) fn occupied(workbook: &Workbook) -> Vec<Place> {
    let mut places = Vec::new();
    for (index, sheet) in workbook.sheets().iter().enumerate() {
        let positions = sheet.cells().filter_map(|(key, _)| sheet.locate(key));
        places.extend(positions.map(|position| Place::new(index, position)));
    }
    places.sort();
    places
}
