//! Per-client state: viewport, selection, and pending updates.

use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;

use rustidocs_document::users::Author;
use rustidocs_editor::EditorUser;
use rustidocs_runtime::time::Instant;
use rustidocs_sheet::conflict::SeenToken;
use rustidocs_sheet::{CellRange, Position, Sheet, SheetId};
use shared::limits::{SHEET_NOTES_MAX, SHEET_SHOWN_CHARS_MAX, SHEET_VIEW_CELLS_MAX, SHEET_VIEW_LINES_MAX};
use shared::protocol::state_vector::ClientId;

use super::charts::SentCharts;
use super::download::SheetPart;
use super::request::RequestError;
use super::search::Search;
use super::tables::TableUpdate;
use super::view_outbox::ViewOutbox;
use super::view_update::{ActionProgress, ClipboardFormats, NoticeView, RebasedDraft};

/// The default viewport, used until a new web client reports its actual viewport.
const FIRST_VIEW: BrowserViewport = BrowserViewport {
    rows: 0..40,
    cols: 0..12,
    frozen: Position { row: 0, col: 0 },
    outside: BTreeSet::new(),
};

/// Maximum number of unsaved actions that are tracked individually. When the limit is exceeded, the two
/// oldest entries are merged.
const UNSAVED_MAX: usize = 1_024;

/// One web client.
#[derive(Debug)]
pub struct SheetClient {
    pub(super) view_outbox: ViewOutbox,
    pub(super) user: EditorUser,
    /// The author identified by the client's token.
    pub(super) author: Author,
    /// The Yjs client id used for this client in awareness messages.
    pub(super) awareness_id: ClientId,
    /// The active sheet.
    pub(super) sheet: SheetId,
    pub(super) view: BrowserViewport,
    pub(super) pictures: SentCharts,
    pub(super) stale: DirtyState,
    pub(super) done: u64,
    saved: u64,
    /// Unsaved edits, each with its action number.
    unsaved: VecDeque<(u64, u64)>,
    /// The progress last sent to the web client.
    pub(super) sent_progress: Option<ActionProgress>,
    /// The layout last sent to the web client.
    pub(super) sent_layout: Option<u64>,
    /// The token that the web client sends with its commands.
    pub(super) sent_seen: Option<SeenToken>,
    /// End of the cooldown after an expensive message.
    pub(super) rests_until: Option<Instant>,
}

/// Visible rows and columns.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct BrowserViewport {
    pub(super) rows: Range<usize>,
    pub(super) cols: Range<usize>,
    /// Number of frozen rows and columns, which are always visible.
    pub(super) frozen: Position,
    /// The top-left cells of partly visible merged ranges. Their text must be displayed too.
    pub(super) outside: BTreeSet<Position>,
}

/// The parts of a web client's view that are outdated or not sent yet.
#[derive(Debug, Default)]
pub(super) struct DirtyState {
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
    /// True if the number format menu is outdated.
    pub(super) formats: bool,
    /// True if the conditional formats are outdated.
    pub(super) rules: bool,
    pub(super) charts: bool,
    pub(super) conflicts: bool,
    pub(super) search: Option<Search>,
    pub(super) select: Option<[[usize; 2]; 2]>,
    pub(super) replaced: Option<[usize; 2]>,
    pub(super) notes: VecDeque<NoticeView>,
    pub(super) copied: Option<ClipboardFormats>,
    pub(super) tables: TableUpdate,
    pub(super) synced: Option<u64>,
    pub(super) download: Option<SheetPart>,
    pub(super) draft: Option<RebasedDraft>,
}

impl BrowserViewport {
    /// Creates a viewport. Returns `None` if it is larger than any real screen.
    pub(super) fn new([top, bottom]: [usize; 2], [left, right]: [usize; 2]) -> Option<BrowserViewport> {
        let (rows, cols) = (top..bottom, left..right);
        let fits = rows.len() <= SHEET_VIEW_LINES_MAX
            && cols.len() <= SHEET_VIEW_LINES_MAX
            && rows.len() * cols.len() <= SHEET_VIEW_CELLS_MAX;
        fits.then_some(BrowserViewport { rows, cols, frozen: Position::default(), outside: BTreeSet::new() })
    }

    /// Maximum characters per cell. Lower for large viewports, to limit message size.
    pub(super) fn max_cell_chars(&self) -> usize {
        let (rows, cols) = (self.rows.len() + self.frozen.row, self.cols.len() + self.frozen.col);
        let is_large = rows * cols > SHEET_VIEW_CELLS_MAX / 4;
        if is_large { SHEET_SHOWN_CHARS_MAX / 5 } else { SHEET_SHOWN_CHARS_MAX }
    }

    pub(super) fn contains(&self, at: Position) -> bool {
        (self.rows.contains(&at.row) || at.row < self.frozen.row)
            && (self.cols.contains(&at.col) || at.col < self.frozen.col)
    }

    /// Returns the smallest range that covers both the scrolled and the frozen cells.
    pub(super) fn bounds(&self) -> CellRange {
        CellRange {
            first_row: if self.frozen.row > 0 { 0 } else { self.rows.start },
            first_col: if self.frozen.col > 0 { 0 } else { self.cols.start },
            last_row: self.rows.end.max(self.frozen.row).saturating_sub(1),
            last_col: self.cols.end.max(self.frozen.col).saturating_sub(1),
        }
    }

    /// Finds the merged ranges that are at least partly visible.
    pub(super) fn find_merges(&mut self, sheet: &Sheet) -> Vec<CellRange> {
        let BrowserViewport { rows, cols, frozen, .. } = &*self;
        let is_seen = |frozen: usize, shown: &Range<usize>, first: usize, last: usize| {
            first < frozen || first < shown.end && last >= shown.start
        };
        let merges = sheet.merged_ranges().overlapping(self.bounds()).filter(|range| {
            is_seen(frozen.row, rows, range.first_row, range.last_row)
                && is_seen(frozen.col, cols, range.first_col, range.last_col)
        });
        let merges: Vec<CellRange> = merges.collect();
        let corners = merges.iter().map(|range| Position { row: range.first_row, col: range.first_col });
        let outside = corners.filter(|at| !self.contains(*at)).collect();
        self.outside = outside;
        merges
    }

    pub(super) fn positions(&self) -> impl Iterator<Item = Position> + '_ {
        let rows = (0..self.frozen.row.min(self.rows.start)).chain(self.rows.clone());
        let cols = (0..self.frozen.col.min(self.cols.start)).chain(self.cols.clone());
        rows.flat_map(move |row| cols.clone().map(move |col| Position { row, col }))
    }
}

impl DirtyState {
    /// Invalidates everything that depends on cell styles.
    pub(super) fn invalidate_styles(&mut self) {
        (self.view, self.content, self.rules, self.charts) = (true, true, true, true);
        self.cells.clear();
    }

    /// Invalidates everything that depends on the sheet, its rows or its columns.
    pub(super) fn invalidate_all(&mut self) {
        (self.view, self.sizes, self.used) = (true, true, true);
        (self.content, self.summary, self.people) = (true, true, true);
        self.rules = true;
        self.charts = true;
        self.cells.clear();
    }
}

impl SheetClient {
    /// Switches to a sheet, unless it is already active.
    pub(super) fn switch_sheet(&mut self, sheet: &SheetId) {
        if self.sheet != *sheet {
            self.sheet = sheet.clone();
            self.stale.invalidate_all();
            self.pictures.invalidate_list();
        }
    }

    pub(super) fn new(
        view_outbox: ViewOutbox,
        user: EditorUser,
        author: Author,
        awareness_id: ClientId,
        sheet: SheetId,
    ) -> SheetClient {
        let mut stale = DirtyState { tabs: true, conflicts: true, ..DirtyState::default() };
        stale.invalidate_all();
        SheetClient {
            view_outbox,
            user,
            author,
            awareness_id,
            sheet,
            view: FIRST_VIEW,
            pictures: SentCharts::default(),
            stale,
            done: 0,
            saved: 0,
            unsaved: VecDeque::new(),
            sent_progress: None,
            sent_layout: None,
            sent_seen: None,
            rests_until: None,
        }
    }

    /// Invalidates a cell if it is visible.
    pub(super) fn invalidate_cell(&mut self, at: Position) {
        if !self.stale.view && (self.view.contains(at) || self.view.outside.contains(&at)) {
            self.stale.cells.insert(at);
        }
    }

    /// Records a completed action, covering all edits up to this number.
    pub(super) fn record_action(&mut self, action: u64, edits: u64) {
        self.done = self.done.max(action);
        if self.unsaved.len() >= UNSAVED_MAX {
            self.unsaved.pop_front();
        }
        self.unsaved.push_back((edits, action));
    }

    /// Records that all edits up to this number are saved.
    pub(super) fn mark_saved_through(&mut self, edits: u64) {
        while let Some((_, action)) = self.unsaved.pop_front_if(|(edit, _)| *edit <= edits) {
            self.saved = self.saved.max(action);
        }
    }

    /// Number of the last saved action.
    pub(super) fn last_saved_action(&self) -> u64 {
        self.saved
    }

    /// Reports why an action was rejected.
    pub(super) fn reject(&mut self, action: u64, why: &RequestError) {
        self.notify(NoticeView { n: action, code: why.code().as_str(), message: why.to_string() });
    }

    /// Shows the user a notice about an action.
    pub(super) fn notify(&mut self, note: NoticeView) {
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
    fn action_is_marked_as_saved_once_all_its_edits_are_saved() {
        let mut client = SheetClient::new(
            ViewOutbox::new(Arc::default()),
            EditorUser::writer("Ana"),
            Author::default(),
            1,
            "s0".into(),
        );
        client.record_action(1, 2);
        client.record_action(2, 2);
        client.record_action(3, 5);
        client.mark_saved_through(1);
        assert_eq!(client.last_saved_action(), 0);
        client.mark_saved_through(4);
        assert_eq!((client.last_saved_action(), client.done), (2, 3));
        client.mark_saved_through(5);
        assert_eq!(client.last_saved_action(), 3);
    }

    #[test]
    fn merged_cells_are_visible_in_frozen_rows() {
        let mut document = SheetDocument::new(7).unwrap();
        document.merge("s0", CellRange::between(Position::default(), Position { row: 0, col: 3 })).unwrap();
        let sheet = document.workbook().sheet("s0").unwrap();
        let mut view = BrowserViewport::new([50, 90], [2, 9]).unwrap();
        assert!(view.find_merges(sheet).is_empty());
        view.frozen.row = 1;
        assert_eq!(view.find_merges(sheet).len(), 1);
        assert!(
            view.outside.contains(&Position::default()),
            "the cell with the text should be outside the viewport"
        );
    }

    #[test]
    fn viewport_is_limited_to_screen_size() {
        assert!(BrowserViewport::new([10, 60], [0, 30]).is_some());
        assert!(BrowserViewport::new([0, 1_000_000], [0, 1]).is_none());
        assert!(BrowserViewport::new([0, 400], [0, 400]).is_none());
        assert!(BrowserViewport::new([9, 3], [0, 4]).is_some_and(|view| view.positions().count() == 0));
    }
}
