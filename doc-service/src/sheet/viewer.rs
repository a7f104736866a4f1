//! The state of one browser: its view, its selection, and what it does not show yet.

use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;

use rustidocs_calc::Values;
use rustidocs_calc::view::clipboard::Copied;
use rustidocs_sheet::{
    Area, CellKey, InputContext, Locale, OwnFilters, Position, Selection, Sheet, SheetId, Workbook,
};
use shared::limits::{SHEET_NOTES_MAX, SHEET_SHOWN_CHARS_MAX, SHEET_VIEW_CELLS_MAX, SHEET_VIEW_LINES_MAX};
use shared::protocol::state_vector::ClientId;
use shared::rt::time::Instant;

use super::charts::Pictures;
use super::frame::{Content, Forms, Note, Progress, ShownChoices};
use super::request::Refusal;
use super::screen::Screen;
use super::search::Search;
use super::tables::TableNews;
use crate::auth::Rights;

/// Rows and columns of a new browser, until it says what it shows.
const FIRST_VIEW: View =
    View { rows: 0..40, cols: 0..12, frozen: Position { row: 0, col: 0 }, outside: BTreeSet::new() };

/// Most actions whose saving is followed one by one. With more, the next one stands for the oldest.
const UNSAVED_MAX: usize = 1_024;

/// One browser.
#[derive(Debug)]
pub struct Viewer {
    pub(super) screen: Screen,
    pub(super) rights: Rights,
    /// Its Yjs client id in awareness messages.
    pub(super) client: ClientId,
    pub(super) context: InputContext,
    /// The shown sheet.
    pub(super) sheet: SheetId,
    pub(super) view: View,
    pub(super) selected: Option<Selected>,
    pub(super) copied: Option<Copied>,
    /// The person's own filters. The others see all rows.
    pub(super) own_filters: OwnFilters,
    pub(super) pictures: Pictures,
    pub(super) stale: Stale,
    pub(super) done: u64,
    saved: u64,
    /// Edits that are not saved yet, each with the number of its action.
    unsaved: VecDeque<(u64, u64)>,
    /// The progress that the browser knows.
    pub(super) told: Option<Progress>,
    /// End of the pause after a message that took long.
    pub(super) rests_until: Option<Instant>,
}

/// Visible rows and columns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct View {
    pub(super) rows: Range<usize>,
    pub(super) cols: Range<usize>,
    /// Numbers of frozen rows and columns, which are always visible.
    pub(super) frozen: Position,
    /// First cells of merged areas that are seen only in part. Their texts are seen too.
    pub(super) outside: BTreeSet<Position>,
}

/// Selected cells, by their ids: the active one, and the opposite corner.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Selected {
    pub(super) sheet: SheetId,
    pub(super) active: CellKey,
    pub(super) extent: CellKey,
}

impl Selected {
    /// What the active cell holds for this person. `None` if its row, column or sheet is gone.
    pub(super) fn content(&self, workbook: &Workbook, values: &Values, person: &str) -> Option<Content> {
        let sheet = workbook.sheet(&self.sheet)?;
        let (row, col) = sheet.position(self.active)?;
        Some(Content {
            sheet: sheet.id().to_string(),
            cell: [
                sheet.rows().id(self.active.row).into_owned(),
                sheet.cols().id(self.active.col).into_owned(),
            ],
            at: [row, col],
            text: workbook.typed(sheet, self.active),
            note: sheet.note(self.active).and_then(|note| note.get(person)).map(|text| text.to_string()),
            choices: values.offer(workbook, &self.sheet, Position { row, col }).map(ShownChoices::of),
        })
    }
}

/// The parts of a browser's picture that are outdated, and what it was not told yet.
#[derive(Debug, Default)]
pub(super) struct Stale {
    pub(super) tabs: bool,
    pub(super) sizes: bool,
    pub(super) used: bool,
    /// True if the whole view is outdated.
    pub(super) view: bool,
    pub(super) cells: BTreeSet<Position>,
    pub(super) content: bool,
    pub(super) cell_notes: bool,
    pub(super) summary: bool,
    pub(super) people: bool,
    /// True if the menu of number formats is outdated.
    pub(super) formats: bool,
    /// True if the conditional formats are outdated.
    pub(super) rules: bool,
    pub(super) charts: bool,
    pub(super) search: Option<Search>,
    pub(super) select: Option<[[usize; 2]; 2]>,
    pub(super) replaced: Option<[usize; 2]>,
    pub(super) notes: VecDeque<Note>,
    pub(super) copied: Option<Forms>,
    pub(super) tables: TableNews,
    pub(super) synced: Option<u64>,
}

impl Selected {
    /// The current positions of the selected cells. `None` if somebody deleted one.
    pub(super) fn positions(&self, sheet: &Sheet) -> Option<Selection> {
        let at = |key| sheet.position(key).map(|(row, col)| Position { row, col });
        Some(Selection { active: at(self.active)?, extent: at(self.extent)? })
    }
}

impl View {
    /// Returns a view, or `None` if it is larger than any screen.
    pub(super) fn new([top, bottom]: [usize; 2], [left, right]: [usize; 2]) -> Option<View> {
        let (rows, cols) = (top..bottom, left..right);
        let fits = rows.len() <= SHEET_VIEW_LINES_MAX
            && cols.len() <= SHEET_VIEW_LINES_MAX
            && rows.len() * cols.len() <= SHEET_VIEW_CELLS_MAX;
        fits.then_some(View { rows, cols, frozen: Position::default(), outside: BTreeSet::new() })
    }

    /// Longest text of a cell, characters. In a large view each cell shows less, so that messages have a
    /// bound.
    pub(super) fn chars_max(&self) -> usize {
        let (rows, cols) = (self.rows.len() + self.frozen.row, self.cols.len() + self.frozen.col);
        let is_large = rows * cols > SHEET_VIEW_CELLS_MAX / 4;
        if is_large { SHEET_SHOWN_CHARS_MAX / 5 } else { SHEET_SHOWN_CHARS_MAX }
    }

    pub(super) fn holds(&self, at: Position) -> bool {
        (self.rows.contains(&at.row) || at.row < self.frozen.row)
            && (self.cols.contains(&at.col) || at.col < self.frozen.col)
    }

    /// Finds the merged areas that are seen, at least in part.
    pub(super) fn find_merges(&mut self, sheet: &Sheet) -> Vec<Area> {
        let View { rows, cols, frozen, .. } = &*self;
        let first = |frozen: usize, shown: &Range<usize>| if frozen > 0 { 0 } else { shown.start };
        let around = Area {
            first_row: first(frozen.row, rows),
            first_col: first(frozen.col, cols),
            last_row: rows.end.max(frozen.row).max(1) - 1,
            last_col: cols.end.max(frozen.col).max(1) - 1,
        };
        let is_seen = |frozen: usize, shown: &Range<usize>, first: usize, last: usize| {
            first < frozen || first < shown.end && last >= shown.start
        };
        let merges = sheet.merged().touching(around).filter(|area| {
            is_seen(frozen.row, rows, area.first_row, area.last_row)
                && is_seen(frozen.col, cols, area.first_col, area.last_col)
        });
        let merges: Vec<Area> = merges.collect();
        let corners = merges.iter().map(|area| Position { row: area.first_row, col: area.first_col });
        let outside = corners.filter(|at| !self.holds(*at)).collect();
        self.outside = outside;
        merges
    }

    pub(super) fn positions(&self) -> impl Iterator<Item = Position> + '_ {
        let rows = (0..self.frozen.row.min(self.rows.start)).chain(self.rows.clone());
        let cols = (0..self.frozen.col.min(self.cols.start)).chain(self.cols.clone());
        rows.flat_map(move |row| cols.clone().map(move |col| Position { row, col }))
    }
}

impl Stale {
    /// Marks everything that depends on the styles of any cell.
    pub(super) fn looks(&mut self) {
        (self.view, self.content, self.rules, self.charts) = (true, true, true, true);
        self.cells.clear();
    }

    /// Marks everything that depends on the sheet and its lines.
    pub(super) fn all(&mut self) {
        (self.view, self.sizes, self.used) = (true, true, true);
        (self.content, self.summary, self.people) = (true, true, true);
        self.rules = true;
        self.charts = true;
        self.cells.clear();
    }
}

impl Viewer {
    /// Shows a sheet, if it is another one.
    pub(super) fn turn_to(&mut self, sheet: &SheetId) {
        if self.sheet != *sheet {
            self.sheet = sheet.clone();
            self.stale.all();
            self.pictures.forget_list();
        }
    }

    pub(super) fn new(screen: Screen, rights: Rights, client: ClientId, sheet: SheetId) -> Viewer {
        let mut stale = Stale { tabs: true, ..Stale::default() };
        stale.all();
        Viewer {
            screen,
            rights,
            client,
            context: InputContext { locale: Locale::default(), year: None },
            sheet,
            view: FIRST_VIEW,
            selected: None,
            copied: None,
            own_filters: OwnFilters::new(),
            pictures: Pictures::default(),
            stale,
            done: 0,
            saved: 0,
            unsaved: VecDeque::new(),
            told: None,
            rests_until: None,
        }
    }

    /// Marks a cell as outdated, if the browser shows it.
    pub(super) fn touch(&mut self, at: Position) {
        if !self.stale.view && (self.view.holds(at) || self.view.outside.contains(&at)) {
            self.stale.cells.insert(at);
        }
    }

    /// Records that an action was carried out with all edits up to this number.
    pub(super) fn acted(&mut self, action: u64, edits: u64) {
        self.done = self.done.max(action);
        if self.unsaved.len() >= UNSAVED_MAX {
            self.unsaved.pop_front();
        }
        self.unsaved.push_back((edits, action));
    }

    /// Records that all edits up to this number are saved.
    pub(super) fn saved_through(&mut self, edits: u64) {
        while let Some((_, action)) = self.unsaved.pop_front_if(|(edit, _)| *edit <= edits) {
            self.saved = self.saved.max(action);
        }
    }

    /// Number of the last saved action.
    pub(super) fn saved(&self) -> u64 {
        self.saved
    }

    /// Tells the person why an action was refused.
    pub(super) fn refuse(&mut self, action: u64, why: &Refusal) {
        self.tell(Note { n: action, code: why.code(), words: why.to_string() });
    }

    /// Tells the person something about an action.
    pub(super) fn tell(&mut self, note: Note) {
        if self.stale.notes.len() >= SHEET_NOTES_MAX {
            self.stale.notes.pop_front();
        }
        self.stale.notes.push_back(note);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use rustidocs_sheet::SheetDocument;

    use super::*;

    #[test]
    fn an_action_is_saved_when_all_its_edits_are() {
        let mut viewer = Viewer::new(Screen::new(Arc::default()), Rights { write: true }, 1, "s0".into());
        viewer.acted(1, 2);
        viewer.acted(2, 2);
        viewer.acted(3, 5);
        viewer.saved_through(1);
        assert_eq!(viewer.saved(), 0);
        viewer.saved_through(4);
        assert_eq!((viewer.saved(), viewer.done), (2, 3));
        viewer.saved_through(5);
        assert_eq!(viewer.saved(), 3);
    }

    #[test]
    fn merged_cells_are_seen_in_frozen_rows_too() {
        let mut document = SheetDocument::new(7).unwrap();
        document.merge("s0", Area::between(Position::default(), Position { row: 0, col: 3 })).unwrap();
        let sheet = document.workbook().sheet("s0").unwrap();
        let mut view = View::new([50, 90], [2, 9]).unwrap();
        assert!(view.find_merges(sheet).is_empty());
        view.frozen.row = 1;
        assert_eq!(view.find_merges(sheet).len(), 1);
        assert!(view.outside.contains(&Position::default()), "its text is in a column that is not seen");
    }

    #[test]
    fn a_view_is_no_larger_than_a_screen() {
        assert!(View::new([10, 60], [0, 30]).is_some());
        assert!(View::new([0, 1_000_000], [0, 1]).is_none());
        assert!(View::new([0, 400], [0, 400]).is_none());
        assert!(View::new([9, 3], [0, 4]).is_some_and(|view| view.positions().count() == 0));
    }
}
