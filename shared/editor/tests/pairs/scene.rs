//! Draws the arguments of an action from the occupied cells and their edges.

use rustidocs_runtime::rng::Rng;
use rustidocs_sheet::{Axis, Workbook};
use serde_json::Value;

use crate::aim::Target;
use crate::grid::{self, Area, Line, Place};
use crate::list::List;
use crate::replica::{Replica, User};
use crate::trail::Motion;

/// What both users see before they act.
pub(crate) struct Stage {
    pub(crate) workbook: Workbook,
    pub(crate) lists: Vec<List>,
    pub(crate) occupied: Vec<Place>,
    pub(crate) conflicts: Vec<Value>,
    /// What each user can undo or redo.
    pub(crate) reversals: [Option<Reversal>; 2],
}

/// The undo or redo of an action that both replicas already have.
#[derive(Debug, Clone)]
pub(crate) struct Reversal {
    pub(crate) command: &'static str,
    pub(crate) target: Target,
    pub(crate) motion: Motion,
}

/// One user's choices for one action.
pub(crate) struct Scene<'a> {
    pub(crate) stage: &'a Stage,
    pub(crate) user: User,
    /// The list that the user works on.
    pub(crate) list: List,
    rng: &'a mut Rng,
    /// The number of the next tracer. No two in a round are the same.
    next_tracer: usize,
}

impl Stage {
    pub(crate) fn new(replica: &Replica, lists: Vec<List>, reversals: [Option<Reversal>; 2]) -> Stage {
        let workbook = replica.workbook().clone();
        let occupied = grid::occupied(&workbook);
        Stage { workbook, lists, occupied, conflicts: replica.conflicts(), reversals }
    }
}

impl<'a> Scene<'a> {
    /// Creates the scene for one of the four `turn`s in which a round can enter values.
    pub(crate) fn new(stage: &'a Stage, user: User, turn: usize, rng: &'a mut Rng) -> Scene<'a> {
        let list = stage.lists[rng.below(stage.lists.len() as u64) as usize];
        Scene { stage, user, list, rng, next_tracer: 20 + 15 * turn }
    }

    pub(crate) fn workbook(&self) -> &'a Workbook {
        &self.stage.workbook
    }

    /// Returns a number from `first` to `last`, inclusive.
    pub(crate) fn between(&mut self, first: usize, last: usize) -> usize {
        first + self.rng.below((last - first + 1) as u64) as usize
    }

    pub(crate) fn one_in(&mut self, count: usize) -> bool {
        self.between(1, count) == 1
    }

    pub(crate) fn pick<T>(&mut self, options: impl IntoIterator<Item = T>) -> Option<T> {
        let mut options: Vec<_> = options.into_iter().collect();
        let last = options.len().checked_sub(1)?;
        Some(options.swap_remove(self.between(0, last)))
    }

    /// Returns a unique number that sorts anywhere among the prices.
    pub(crate) fn number(&mut self) -> String {
        self.next_tracer += 1;
        (self.between(0, 5) * 100 + self.next_tracer).to_string()
    }

    /// Returns a unique word that sorts anywhere among the items. It has no digits, so it starts no series.
    pub(crate) fn word(&mut self) -> String {
        self.next_tracer += 1;
        let letter = |index: usize| char::from(b'a' + index as u8);
        let initial = letter(self.between(0, 25));
        let serial = [self.next_tracer / 10, self.next_tracer % 10].map(letter);
        format!("{initial}{}{}{}", self.user.name(), serial[0], serial[1])
    }

    /// Returns a unique value of the same type as the one in `model`.
    pub(crate) fn value_like(&mut self, model: Place) -> String {
        if model.has_number(self.workbook()) { self.number() } else { self.word() }
    }

    /// Returns the columns and values of a new record. Some fields are left out, as are those with formulas.
    pub(crate) fn new_record(&mut self) -> Vec<(usize, String)> {
        let records = self.list.records();
        let mut fields = Vec::new();
        for model in records.row(records.first.row).places() {
            if !model.has_formula(self.workbook()) && !self.one_in(4) {
                fields.push((model.col, self.value_like(model)));
            }
        }
        fields
    }

    pub(crate) fn record_row(&mut self) -> usize {
        self.between(self.list.records().first.row, self.list.area.last.row)
    }

    pub(crate) fn list_column(&mut self) -> usize {
        self.between(self.list.area.first.col, self.list.area.last.col)
    }

    /// Returns a column without formulas, whose results this test does not calculate.
    pub(crate) fn value_column(&mut self) -> Option<usize> {
        let col = self.list_column();
        let mut cells = self.list.records().column(col).places();
        cells.all(|place| !place.has_formula(self.workbook())).then_some(col)
    }

    pub(crate) fn number_column(&mut self) -> Option<usize> {
        let workbook = self.workbook();
        let last_record = self.list.area.row(self.list.area.last.row);
        self.pick(last_record.places().filter(|place| place.has_number(workbook))).map(|place| place.col)
    }

    /// Returns a cell of a record, a cell in or next to the list, or any occupied cell.
    pub(crate) fn cell(&mut self) -> Place {
        let area = self.list.area;
        match self.between(0, 5) {
            0 => self.stage.occupied[self.between(0, self.stage.occupied.len() - 1)],
            1 => area.first.offset(self.between(0, area.height()), self.between(0, area.width())),
            2 => Place { col: self.list_column(), ..self.list.next_row().first },
            _ => Place { row: self.record_row(), col: self.list_column(), ..area.first },
        }
    }

    /// Returns something that a user would select.
    pub(crate) fn area(&mut self) -> Area {
        let list = self.list;
        match self.between(0, 8) {
            0 | 1 => list.records().column(self.list_column()),
            2 => list.area.column(self.list_column()),
            3 | 4 => list.area.row(self.record_row()),
            5 => list.area,
            6 => self.cell().into(),
            _ => Area::sized(self.cell(), self.between(1, 3), self.between(1, 2)),
        }
    }

    /// Returns a row or column in or next to the list.
    pub(crate) fn line(&mut self, axis: Axis) -> Line {
        let area = self.list.area;
        area.first.offset(self.between(0, area.height()), self.between(0, area.width())).line(axis)
    }

    pub(crate) fn axis(&mut self) -> Axis {
        if self.one_in(3) { Axis::Col } else { Axis::Row }
    }

    /// Returns the last sheet, or that of a drawn cell.
    pub(crate) fn sheet(&mut self) -> usize {
        if self.one_in(4) { self.last_sheet() } else { self.cell().sheet }
    }

    pub(crate) fn last_sheet(&self) -> usize {
        self.workbook().sheets().len() - 1
    }

    /// Returns a cell for a formula, away from the lists and from the other user's spare cell.
    pub(crate) fn spare_cell(&mut self) -> Place {
        let sheet = if self.one_in(2) { self.last_sheet() } else { self.list.area.sheet() };
        Place { sheet, row: 17 + self.user as usize, col: 15 + self.user as usize }
    }
}
