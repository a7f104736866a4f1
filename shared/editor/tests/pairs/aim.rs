//! Directs an action at what its user meant, and collects the resulting commands.
//!
//! An action names its targets by their positions in the workbook that its user saw. It passes each one
//! through an [`Aim`], which records it and returns its current position. The same code thus produces the
//! original commands, the commands for a serial order, and the data that the action touches.

use rustidocs_sheet::grid::address::column_name;
use rustidocs_sheet::{Axis, Workbook};
use serde_json::{Value, json};

use crate::grid::{Area, Line, Place};
use crate::list::List;
use crate::trail::{Miss, Trail};

/// One way to settle the cases in which a user would accept either of two targets.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Reading {
    /// A range is meant as its individual cells, rows or columns, and not as one block.
    pub(crate) is_piecewise: bool,
    /// A block that covered all records of a list is also meant to cover new ones.
    pub(crate) includes_new_records: bool,
    /// A gap is meant as "after the previous row", and not as "before the next row".
    is_after_previous: bool,
    /// A target that belongs to no record stays at its address: a gap whose neighbors were separated, or a
    /// cell at a distance from a sorted list.
    keeps_address: bool,
    /// A copy is meant to hold what the user saw, even if the other user changes the source before the paste.
    pub(crate) copies_early: bool,
}

/// The data that an action reads or writes.
#[derive(Debug, Clone, Default)]
pub(crate) struct Target {
    pub(crate) areas: Vec<Area>,
    /// Names that the action claims or changes.
    pub(crate) names: Vec<&'static str>,
}

pub(crate) struct Aim<'a> {
    pub(crate) trail: &'a Trail<'a>,
    /// The lists that the user saw.
    lists: &'a [List],
    pub(crate) reading: Reading,
    pub(crate) target: Target,
    pub(crate) commands: Vec<Value>,
}

impl Reading {
    /// Returns all readings, starting with the default.
    pub(crate) fn all() -> impl Iterator<Item = Reading> {
        (0..32).map(|bits| Reading {
            is_piecewise: bits & 1 != 0,
            includes_new_records: bits & 2 != 0,
            is_after_previous: bits & 4 != 0,
            keeps_address: bits & 8 != 0,
            copies_early: bits & 16 != 0,
        })
    }
}

impl Target {
    pub(crate) fn overlaps(&self, other: &Target) -> bool {
        self.areas.iter().any(|area| other.areas.iter().any(|other| area.overlaps(*other)))
            || self.names.iter().any(|name| other.names.contains(name))
    }

    /// Returns the data that undoing an action touches, given its target and a later change.
    pub(crate) fn carried_along(&self, trail: &Trail) -> Target {
        let mut areas = Vec::new();
        for area in &self.areas {
            areas.extend(trail.sheet(area.sheet()).map(|sheet| Area::new(sheet, area.range())));
            let places: Vec<_> = area.places().filter_map(|place| trail.cell(place)).collect();
            areas.extend(Area::around(&places));
        }
        for (index, sheet) in trail.after.sheets().iter().enumerate() {
            if trail.before.sheet(sheet.id()).is_none() {
                areas.push(Area::whole_sheet(index));
            }
        }
        Target { areas, names: self.names.clone() }
    }
}

/// Following targets. Arguments are positions that the user saw, and results are current positions.
impl<'a> Aim<'a> {
    pub(crate) fn new(trail: &'a Trail<'a>, lists: &'a [List], reading: Reading) -> Aim<'a> {
        Aim { trail, lists, reading, target: Target::default(), commands: Vec::new() }
    }

    /// Returns true if nothing has changed since the user looked. Otherwise, a command whose meaning depends
    /// on what the user sees, such as a toggle, must be replaced by one that states the result.
    pub(crate) fn is_original(&self) -> bool {
        self.trail.is_empty()
    }

    pub(crate) fn touch(&mut self, area: impl Into<Area>) {
        self.target.areas.push(area.into());
    }

    pub(crate) fn sheet(&mut self, sheet: usize) -> Result<usize, Miss> {
        self.touch(Area::whole_sheet(sheet));
        self.trail.sheet(sheet).ok_or(Miss::Gone)
    }

    pub(crate) fn cell(&mut self, place: Place) -> Result<Place, Miss> {
        self.touch(place);
        if self.reading.keeps_address && self.trail.is_beside_reordered(place) {
            return Ok(place);
        }
        self.trail.cell(place).ok_or(Miss::Gone)
    }

    fn remaining_cells(&mut self, area: Area) -> Vec<Place> {
        area.places().filter_map(|place| self.cell(place).ok()).collect()
    }

    /// Returns exactly the remaining cells of an area, in one piece if they and the reading allow it.
    pub(crate) fn cells(&mut self, area: Area) -> Vec<Area> {
        let places = self.remaining_cells(area);
        match Area::around(&places) {
            Some(whole) if whole.range().cell_count() == places.len() && !self.reading.is_piecewise => {
                vec![whole]
            }
            _ => places.into_iter().map(Area::from).collect(),
        }
    }

    /// Returns an area as one rectangle, including any rows and columns inserted into it.
    pub(crate) fn block(&mut self, area: Area) -> Result<Area, Miss> {
        let places = self.remaining_cells(area);
        self.trail.enclose(&places)
    }

    /// Like [`Aim::block`], but an area that covered all records of a list also covers the new ones.
    pub(crate) fn range(&mut self, area: Area) -> Result<Area, Miss> {
        let mut range = self.block(area)?;
        let is_covered = |list: &&List| {
            let column = list.records().column(area.first.col);
            list.area.contains(column.first) && area.contains(column.first) && area.contains(column.last)
        };
        if let Some(list) = self.lists.iter().find(is_covered)
            && let Some(records) = self.trail.list(*list).map(List::records)
            && records.overlaps(range)
            // A column that was cut and pasted onto the end of its list does not cover the records above it.
            && !area.places().all(|place| self.trail.was_cut(place))
        {
            range.first.row = range.first.row.min(records.first.row);
            range.last.row = range.last.row.max(records.last.row);
        }
        Ok(range)
    }

    pub(crate) fn line(&mut self, line: Line) -> Result<Line, Miss> {
        self.touch(line.area());
        if self.is_original() { Ok(line) } else { self.trail.line(line).ok_or(Miss::Gone) }
    }

    /// Follows the gap before a row or column, and returns the row or column that is now after it.
    pub(crate) fn gap(&mut self, next: Line) -> Result<Line, Miss> {
        self.touch(next.at(next.index.saturating_sub(1)).area());
        self.touch(next.area());
        if self.is_original() {
            return Ok(next);
        }
        let sheet = self.trail.sheet(next.sheet).ok_or(Miss::Gone)?;
        if self.reading.keeps_address && self.trail.closes_gap(next) {
            return Ok(Line { sheet, ..next });
        }
        let follow = |index| self.trail.line(next.at(index));
        if !self.reading.is_after_previous {
            return (next.index..).find_map(follow).ok_or(Miss::Gone);
        }
        let previous = (0..next.index).rev().find_map(follow);
        Ok(previous.map_or(Line { sheet, index: 0, ..next }, |previous| previous.at(previous.index + 1)))
    }

    /// Follows a list for an action on all of its records.
    pub(crate) fn list(&mut self, list: List) -> Result<List, Miss> {
        self.touch(list.area);
        self.trail.list(list).ok_or(Miss::Gone)
    }

    /// Follows a list for an action on the row after its last record.
    pub(crate) fn list_end(&mut self, list: List) -> Result<List, Miss> {
        self.touch(list.area.row(list.area.last.row));
        self.touch(list.next_row());
        self.trail.list(list).ok_or(Miss::Gone)
    }

    /// Follows a column of a list by its header.
    pub(crate) fn list_column(&self, list: List, col: usize) -> Result<usize, Miss> {
        let header = list.header(col);
        let current = self.trail.list(list).ok_or(Miss::Gone)?;
        let followed = self.trail.cell(header).filter(|place| current.area.contains(*place));
        let by_id = || self.trail.line(header.line(Axis::Col)).map(|line| line.index);
        followed.map(|place| place.col).or_else(by_id).ok_or(Miss::Gone)
    }

    /// Follows a record of a list, and returns its row.
    pub(crate) fn record(&mut self, list: List, row: usize) -> Result<usize, Miss> {
        let places = self.remaining_cells(list.area.row(row));
        let current = self.trail.list(list).filter(|_| !places.is_empty()).ok_or(Miss::Gone)?;
        let mut rows = places.iter().filter(|place| current.area.contains(**place)).map(|place| place.row);
        let first = rows.next().ok_or(Miss::Scattered)?;
        if rows.all(|row| row == first) { Ok(first) } else { Err(Miss::Scattered) }
    }

    /// Returns `wanted`, or a similar name if a sheet, table or range already has it.
    pub(crate) fn unused_name(&mut self, wanted: &'static str) -> String {
        self.target.names.push(wanted);
        let workbook = self.workbook();
        let mut name = wanted.to_owned();
        while workbook.canonical_name(&name).is_some() || workbook.sheet_by_name(&name).is_some() {
            name.push_str("_2");
        }
        name
    }
}

/// Writing commands. Arguments are current positions.
impl<'a> Aim<'a> {
    pub(crate) fn workbook(&self) -> &'a Workbook {
        self.trail.after
    }

    pub(crate) fn sheet_name(&self, sheet: usize) -> &'a str {
        self.workbook().sheets()[sheet].name()
    }

    pub(crate) fn on_sheet(&mut self, sheet: usize, mut command: Value) {
        command["sheet"] = self.sheet_name(sheet).into();
        self.commands.push(command);
    }

    pub(crate) fn on_range(&mut self, area: impl Into<Area>, mut command: Value) {
        let area = area.into();
        command["range"] = area.range().name().into();
        self.on_sheet(area.sheet(), command);
    }

    pub(crate) fn on_line(&mut self, line: Line, mut command: Value) {
        command["axis"] = json!(line.axis);
        self.on_range(line.first_cell(), command);
    }

    pub(crate) fn type_in(&mut self, place: Place, text: &str) {
        self.on_sheet(place.sheet, json!({"do": "type", "cell": place.position().name(), "text": text}));
    }

    /// Returns a relative reference for a formula on the given sheet.
    pub(crate) fn reference(&self, area: impl Into<Area>, formula_sheet: usize) -> String {
        let area = area.into();
        if area.sheet() == formula_sheet {
            return area.range().name();
        }
        format!("'{}'!{}", self.sheet_name(area.sheet()), area.range().name())
    }

    pub(crate) fn absolute_reference(&self, area: Area) -> String {
        let corner = |place: Place| format!("${}${}", column_name(place.col), place.row + 1);
        format!("'{}'!{}:{}", self.sheet_name(area.sheet()), corner(area.first), corner(area.last))
    }
}
