//! Follows cells, ranges and lists from the workbook before an action to the workbook after it.
//!
//! Row and column ids account for inserting, deleting and moving. Cuts and sorts are followed from what the
//! user asked for and from the values, so the editor's own record of them is never trusted.

use std::collections::BTreeMap;
use std::ptr;

use rustidocs_sheet::Workbook;

use crate::grid::{Area, Line, Place};
use crate::list::List;

/// How an action moves content between cells.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) enum Motion {
    #[default]
    None,
    Cut {
        from: Area,
        to: Area,
    },
    /// The records in this area change rows, or are removed.
    Reorder(Area),
}

/// The reason a target cannot be followed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Miss {
    /// It no longer exists.
    Gone,
    /// It exists, but in a shape that the command cannot address.
    Scattered,
}

pub(crate) struct Trail<'w> {
    pub(crate) before: &'w Workbook,
    pub(crate) after: &'w Workbook,
    motion: Motion,
    /// The new row of each remaining record, by its old row, for [`Motion::Reorder`].
    record_rows: BTreeMap<usize, usize>,
}

impl Motion {
    /// Returns the motion of undoing this one.
    pub(crate) fn reversed(self) -> Motion {
        match self {
            Motion::Cut { from, to } => Motion::Cut { from: to, to: from },
            Motion::None | Motion::Reorder(_) => self,
        }
    }
}

impl<'w> Trail<'w> {
    pub(crate) fn new(before: &'w Workbook, after: &'w Workbook, motion: Motion) -> Trail<'w> {
        let record_rows = match motion {
            Motion::Reorder(records) => match_records(before, after, records),
            Motion::None | Motion::Cut { .. } => BTreeMap::new(),
        };
        Trail { before, after, motion, record_rows }
    }

    /// Returns true if no action lies between the two workbooks.
    pub(crate) fn is_empty(&self) -> bool {
        ptr::eq(self.before, self.after)
    }

    pub(crate) fn sheet(&self, sheet: usize) -> Option<usize> {
        let id = self.before.sheets()[sheet].id();
        self.after.sheets().iter().position(|sheet| sheet.id() == id)
    }

    /// Returns the cell with the same row and column ids, whatever happened to its content.
    pub(crate) fn cell_by_id(&self, place: Place) -> Option<Place> {
        let sheet = self.sheet(place.sheet)?;
        Some(Place::new(sheet, self.after.sheets()[sheet].locate(place.key(self.before))?))
    }

    /// Returns the cell that now has the role of `place`.
    pub(crate) fn cell(&self, place: Place) -> Option<Place> {
        if self.is_empty() {
            return Some(place);
        }
        match self.motion {
            Motion::Cut { from, to } if from.contains(place) => {
                Some(to.first.offset(place.row - from.first.row, place.col - from.first.col))
            }
            Motion::Cut { to, .. } if to.contains(place) && self.is_overwritten(place) => None,
            Motion::Reorder(records) if with_margin(records).contains(place) => {
                Some(Place { row: *self.record_rows.get(&place.row)?, ..place })
            }
            _ => self.cell_by_id(place),
        }
    }

    fn is_overwritten(&self, place: Place) -> bool {
        !place.is_blank(self.before) && !place.is_blank(self.after)
    }

    pub(crate) fn was_cut(&self, place: Place) -> bool {
        matches!(self.motion, Motion::Cut { from, .. } if from.contains(place))
    }

    /// Returns true if the gap before a line is lost in a sort, or its two sides were moved apart.
    pub(crate) fn closes_gap(&self, next: Line) -> bool {
        let sides = [next.index.saturating_sub(1), next.index].map(|index| self.line(next.at(index)));
        let is_torn = matches!(sides, [Some(previous), Some(next)] if previous.index + 1 != next.index);
        is_torn || matches!(self.motion, Motion::Reorder(_))
    }

    /// Returns true if the cell is in the rows of reordered records, but is not part of a record.
    pub(crate) fn is_beside_reordered(&self, place: Place) -> bool {
        let Motion::Reorder(records) = self.motion else { return false };
        records.column(place.col).contains(place) && !with_margin(records).contains(place)
    }

    /// Returns the rectangle around some followed cells. Its other cells must be in new rows or columns.
    pub(crate) fn enclose(&self, places: &[Place]) -> Result<Area, Miss> {
        if places.is_empty() {
            return Err(Miss::Gone);
        }
        let area = Area::around(places).ok_or(Miss::Scattered)?;
        let is_whole = area.places().all(|place| places.contains(&place) || self.is_new(place));
        if is_whole { Ok(area) } else { Err(Miss::Scattered) }
    }

    fn is_new(&self, place: Place) -> bool {
        let sheet = self.before.sheet(self.after.sheets()[place.sheet].id());
        sheet.is_none_or(|sheet| sheet.locate(place.key(self.after)).is_none())
    }

    /// Returns the row or column to which all of a line's content went, or else the one with the same id.
    pub(crate) fn line(&self, line: Line) -> Option<Line> {
        let content = line.area().places().filter(|place| !place.is_blank(self.before));
        let mut lines = content.filter_map(|place| self.cell(place)).map(|place| place.line(line.axis));
        if let Some(first) = lines.next()
            && lines.all(|other| other == first)
        {
            return Some(first);
        }
        let by_id = line.area().places().find_map(|place| self.cell_by_id(place))?;
        Some(by_id.line(line.axis))
    }

    /// Returns a list with its current records and columns. It stays in place if only a part of it was cut.
    pub(crate) fn list(&self, list: List) -> Option<List> {
        if self.is_empty() {
            return Some(list);
        }
        let is_cut = list.area.places().all(|place| self.was_cut(place));
        let follow = |place| if is_cut { self.cell(place) } else { self.cell_by_id(place) };
        let places: Vec<_> = list.area.places().filter_map(follow).collect();
        Some(List::find(self.after, Area::around(&places)?))
    }
}

/// Adds the column on each side, because anything typed there becomes part of a record.
fn with_margin(records: Area) -> Area {
    let first = Place { col: records.first.col.saturating_sub(1), ..records.first };
    Area { first, last: records.last.offset(0, 1) }
}

/// Finds the new row of each record by its values.
fn match_records(before: &Workbook, after: &Workbook, records: Area) -> BTreeMap<usize, usize> {
    let values = |workbook: &Workbook, row: usize| -> Vec<String> {
        let inputs = records.row(row).places().map(|place| place.input(workbook));
        inputs.map(|input| if input.starts_with('=') { "=".to_owned() } else { input }).collect()
    };
    let rows = records.first.row..=records.last.row;
    let mut unmatched: Vec<_> = rows.clone().map(|row| (row, values(after, row))).collect();

    let mut record_rows = BTreeMap::new();
    for row in rows {
        let record = values(before, row);
        if let Some(index) = unmatched.iter().position(|(_, candidate)| *candidate == record) {
            record_rows.insert(row, unmatched.remove(index).0);
        }
    }
    record_rows
}
