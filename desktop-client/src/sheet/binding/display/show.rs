//! Turns the workbook into the content of the grid.
//!
//! The grid has only the cells of the viewport and some around it. So the cost of a change depends on the
//! visible cells, not on the size of the sheet.

use std::ops::Range;
use std::rc::Rc;

use rustidocs_sheet::{CellKey, CellRange, Change, Dimension, Sheet, SheetId};

use crate::sheet::axis::Axis;
use crate::sheet::binding::{Binding, BindingEvent};
use crate::sheet::grid::Shown;
use crate::sheet::grid::model::{COLUMN_WIDTH, ROW_HEIGHT};
use crate::sheet::selection::{Position, Selection};
use crate::sheet::tabs::Tab;

/// Rows and columns around the viewport that the grid has too. There are enough of them that scrolling needs
/// new cells only every few frames, and so few that no frame is late.
const MARGIN_ROWS: usize = 20;
const MARGIN_COLS: usize = 5;

/// Most changed cells that are looked at one by one. With more of them, the grid gets all its cells anew.
const CHANGED_MAX: usize = 1_000;

/// The part of a sheet whose cells the grid has.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Filled {
    rows: Range<usize>,
    cols: Range<usize>,
    /// Numbers of frozen rows and columns. The grid has their cells too.
    frozen: Position,
}

impl Filled {
    fn around(rows: Range<usize>, cols: Range<usize>, frozen: Position) -> Filled {
        Filled {
            rows: rows.start.saturating_sub(MARGIN_ROWS)..rows.end + MARGIN_ROWS,
            cols: cols.start.saturating_sub(MARGIN_COLS)..cols.end + MARGIN_COLS,
            frozen,
        }
    }

    fn holds(&self, row: usize, col: usize) -> bool {
        (self.rows.contains(&row) || row < self.frozen.row)
            && (self.cols.contains(&col) || col < self.frozen.col)
    }

    fn range(&self) -> CellRange {
        let last = |lines: &Range<usize>| lines.end.max(lines.start + 1) - 1;
        let (last_row, last_col) = (last(&self.rows), last(&self.cols));
        CellRange { first_row: self.rows.start, first_col: self.cols.start, last_row, last_col }
    }

    fn covers(&self, rows: &Range<usize>, cols: &Range<usize>) -> bool {
        let within =
            |part: &Range<usize>, whole: &Range<usize>| whole.start <= part.start && part.end <= whole.end;
        within(rows, &self.rows) && within(cols, &self.cols)
    }
}

impl Binding {
    /// Draws the changes, and starts to compute the formulas that depend on them.
    pub(crate) fn show(self: &Rc<Self>, changes: &[Change]) {
        if changes.is_empty() {
            return;
        }
        if let Some(evaluator) = &mut *self.evaluator.borrow_mut() {
            evaluator.follow(self.replica.borrow().workbook(), changes);
        }
        let shown = self.shown.borrow().clone();
        let (mut lines, mut sheets, mut whole) = (false, false, false);
        let mut cells: Vec<CellKey> = Vec::new();
        for change in changes {
            match change {
                Change::Sheets | Change::Names => sheets = true,
                Change::Dimension(sheet) if *sheet == shown => lines = true,
                Change::Cells(sheet, keys) | Change::Styles(sheet, Some(keys)) if *sheet == shown => {
                    cells.extend(keys)
                }
                Change::Styles(sheet, None) | Change::Merges(sheet) if *sheet == shown => whole = true,
                _ => {}
            }
        }
        if sheets || changes.contains(&Change::Conflicts) {
            self.show_conflicts();
        }
        if sheets {
            self.show_tabs();
        }
        if sheets || lines {
            self.show_lines();
        }
        let many = cells.len() > CHANGED_MAX;
        if many {
            let used = self.used();
            self.parts.grid.update(|model| model.used = used);
        }
        if sheets || lines || whole || many {
            self.fill(true);
        } else {
            self.refill(&cells);
            if self.parts.grid.read(|model| model.marks.filter.is_some()) {
                self.show_marks();
            }
        }
        self.forget_found();
        self.show_target();
        self.show_peers();
        self.show_cut();
        self.show_notes();
        self.show_comments();
        self.show_charts();
        self.describe();
        self.show_tools();
        (self.report)(BindingEvent::Changed);
    }

    /// Shows the sheet at this position among the tabs.
    pub(crate) fn turn_to(self: &Rc<Self>, place: usize) {
        let id = self.replica.borrow().workbook().sheets().get(place).map(|sheet| sheet.id().clone());
        let Some(id) = id.filter(|id| *id != *self.shown.borrow()) else { return };
        let target = self.target.borrow().clone();
        let home =
            target.filter(|(home, _)| self.parts.editor.is_editing() && *home == id).map(|(_, cell)| cell);
        if self.awaits_cells() {
            // The person looks there for cells for the formula.
            self.parts.editor.hide(self.parts.bar.content());
        } else {
            self.end_typing();
        }
        self.turn_to_sheet(id, home);
    }

    /// Shows a sheet, and selects this cell or the first one.
    pub(crate) fn turn_to_sheet(self: &Rc<Self>, id: SheetId, cell: Option<CellKey>) {
        self.shown.replace(id);
        // The grid keeps its selection inside its lines and out of merged cells. So it first gets those of
        // this sheet.
        self.show_lines();
        let merges = self.with_sheet(|_, sheet| sheet.merged().clone()).unwrap_or_default();
        let at = cell.and_then(|cell| self.with_sheet(|_, sheet| sheet.position(cell)).flatten());
        let active = at.map_or_else(Position::default, |(row, col)| Position { row, col });
        self.parts.grid.update(|model| {
            (model.merges, model.selection) = (merges, Selection::cell(active));
            (model.pointed, model.hovered) = (None, None);
            model.forget_more();
        });
        self.show(&[Change::Sheets]);
        self.parts.grid.reveal(active);
        self.tell_selection();
    }

    /// Position of the shown sheet among the tabs.
    pub(crate) fn place(&self) -> usize {
        let shown = self.shown.borrow();
        self.replica.borrow().workbook().sheets().iter().position(|sheet| *sheet.id() == *shown).unwrap_or(0)
    }

    fn show_tabs(&self) {
        let replica = self.replica.borrow();
        let workbook = replica.workbook();
        if !workbook.is_shown(&self.shown.borrow())
            && let Some(first) = workbook.first_shown()
        {
            // Somebody deleted or hid the shown sheet.
            self.shown.replace(first.id().clone());
        }
        let tab = |sheet: &Sheet| Tab {
            name: sheet.name().to_owned(),
            color: sheet.properties().tab_color.as_ref().and_then(|color| color.parse().ok()),
            hidden: !workbook.is_shown(sheet.id()),
        };
        let tabs = workbook.sheets().iter().map(tab).collect();
        drop(replica);
        self.parts.tabs.set(tabs, self.place());
    }

    pub(crate) fn show_lines(&self) {
        let axes = self.with_sheet(|_, sheet| {
            (
                axis(sheet.rows(), ROW_HEIGHT),
                axis(sheet.cols(), COLUMN_WIDTH),
                *sheet.locale(),
                sheet.properties().hides_grid,
            )
        });
        if let Some((rows, cols, locale, hides_grid)) = axes {
            let used = self.used();
            self.parts.grid.update(|model| {
                model.hides_grid = hides_grid;
                (model.rows, model.cols, model.used, model.locale) = (rows, cols, used, locale)
            });
        }
        self.show_marks();
    }

    /// The number of rows and columns up to the last cell that shows something.
    pub(crate) fn used(&self) -> Position {
        let values = self.values.borrow();
        self.with_sheet(|_, sheet| values.used(sheet)).unwrap_or_default()
    }

    /// Gives the grid the cells that it needs. With `anew` these are all cells, else only the missing ones.
    /// So a frame of scrolling costs only the lines that come in.
    pub(crate) fn fill(&self, anew: bool) {
        let (rows, cols) = self.parts.grid.viewport();
        let before = if anew { Filled::default() } else { self.filled.borrow().clone() };
        if !anew && before.covers(&rows, &cols) {
            return;
        }
        let filled = Filled::around(rows, cols, self.parts.grid.read(|model| model.marks.frozen));
        let values = self.values.borrow();
        let merges = self.with_sheet(|_, sheet| sheet.merged().clone()).unwrap_or_default();
        // Between two visible rows, a filter may hide thousands.
        let rows: Vec<usize> = self.parts.grid.read(|model| {
            let Range { start, end } = filled.rows;
            let frozen = model.rows.seen(0..filled.frozen.row.min(start));
            frozen.chain(model.rows.seen(start..end.min(model.rows.count()))).collect()
        });
        let cells: Option<Vec<(Position, Shown)>> = self.with_sheet(|_, sheet| {
            let Range { start, end } = filled.cols;
            let cols = (0..filled.frozen.col.min(start)).chain(start..end.min(sheet.cols().len()));
            // The text of a merged cell is seen even if its first row or column is far away or hidden.
            let outside = merges.touching(filled.range()).map(|range| (range.first_row, range.first_col));
            let outside =
                outside.filter(|(row, col)| !filled.holds(*row, *col) || rows.binary_search(row).is_err());
            rows.iter()
                .flat_map(|row| cols.clone().map(move |col| Position { row: *row, col }))
                .filter(|at| !before.holds(at.row, at.col))
                .chain(outside.map(|(row, col)| Position { row, col }))
                .filter_map(|at| Some((at, values.render(sheet, sheet.key_at(at.row, at.col)?)?.into())))
                .collect()
        });
        drop(values);
        self.filled.replace(filled.clone());
        self.parts.grid.update(|model| {
            model.cells.retain(|at, _| before.holds(at.row, at.col) && filled.holds(at.row, at.col));
            model.cells.extend(cells.unwrap_or_default());
            model.merges = merges;
        });
    }

    /// Updates those of these cells that the grid has.
    fn refill(&self, keys: &[CellKey]) {
        if keys.is_empty() {
            return;
        }
        let (values, filled) = (self.values.borrow(), self.filled.borrow());
        let mut used = self.parts.grid.read(|model| model.used);
        let cells: Vec<(Position, Option<Shown>)> = self
            .with_sheet(|_, sheet| {
                let place = |key: &CellKey| {
                    let (row, col) = sheet.position(*key)?;
                    used = Position { row: used.row.max(row + 1), col: used.col.max(col + 1) };
                    let drawn = filled.holds(row, col);
                    drawn.then(|| (Position { row, col }, values.render(sheet, *key).map(Shown::from)))
                };
                keys.iter().filter_map(place).collect()
            })
            .unwrap_or_default();
        drop((values, filled));
        self.parts.grid.update(|model| {
            model.used = used;
            for (at, shown) in cells {
                match shown {
                    Some(shown) => model.cells.insert(at, shown),
                    None => model.cells.remove(&at),
                };
            }
        });
    }
}

/// Positions of the lines. Hidden lines, and those with their own size, are the exceptions.
fn axis(lines: &Dimension, size: f64) -> Axis {
    Axis::new(lines.len(), size, lines.sizes())
}
