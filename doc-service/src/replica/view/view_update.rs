//! Messages sent to a web client. Unchanged fields are omitted. See [`super`] for the protocol.

use std::ops::Range;

use rustidocs_calc::view::toolbar::ToolbarState;
use rustidocs_calc::view::validation::DropdownList;
use rustidocs_calc::{CalcStatus, Values};
use rustidocs_editor::EditorUser;
use rustidocs_editor::user::SelectedCells;
use rustidocs_sheet::conflict::Conflicts;
use rustidocs_sheet::data::notes;
use rustidocs_sheet::format::presets::Choice;
use rustidocs_sheet::style::rules::{StoredRule, Test};
use rustidocs_sheet::{Axis, CellRange, Locale, Position, Sheet, SheetProperties, Workbook};
use serde::Serialize;
use shared::limits::{
    SHEET_SHOWN_CHARS_MAX, SHEET_SHOWN_NAMES_MAX, SHEET_SIZE_RUNS_MAX, SHEET_VIEW_CELLS_MAX,
};

use super::charts::ChartDescriptor;
use super::client;
use super::download::SheetPart;
pub use super::shown_cell::CellView;
use super::tables::TableUpdate;

/// One message.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct ViewUpdate {
    /// All sheets, in order.
    pub sheets: Option<Vec<Tab>>,
    /// The visible part of the active sheet. Replaces all of the web client's cell state.
    pub view: Option<ViewportData>,
    /// Row and column sizes of the active sheet.
    pub sizes: Option<Sizes>,
    /// Number of rows and columns in the used range, which ends at the last non-blank row and column.
    pub used: Option<[usize; 2]>,
    /// Visible cells that have changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub cells: Vec<CellView>,
    /// Notes on visible cells. If a message has `view` but omits this field, no visible cell has a note.
    pub cell_notes: Option<Vec<CellNote>>,
    /// All charts on the active sheet.
    pub charts: Option<Vec<ChartDescriptor>>,
    /// The active cell and its input text.
    pub content: Option<ActiveCellContent>,
    /// The active cell's formatting, for the toolbar.
    pub tools: Option<ToolbarState>,
    /// The number format menu, in the user's locale.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub formats: Vec<NumberFormatOption>,
    /// The active sheet's conditional formats.
    pub rules: Option<Vec<RuleView>>,
    /// Statistics for a multi-cell selection.
    pub summary: Option<Summary>,
    /// Cells to select in reply to `jump` and `find`: the active cell and the opposite corner.
    pub select: Option<[[usize; 2]; 2]>,
    /// The reply to `find`: the one-based index of the current match, the total number of matches, and the
    /// number of matches hidden from the user.
    pub found: Option<[usize; 3]>,
    /// The reply to `replace`: the number of cells changed, and the number skipped because they are hidden
    /// from the user.
    pub replaced: Option<[usize; 2]>,
    /// Defined names. Sent with `sheets`.
    pub names: Option<Vec<NamedRangeView>>,
    /// Everyone else who has the document open.
    pub people: Option<Vec<CollaboratorView>>,
    /// This user's color, as shown to collaborators. Sent with `people`.
    pub color: Option<String>,
    /// Table, row and column updates.
    #[serde(flatten)]
    pub tables: TableUpdate,
    /// Progress of the user's actions.
    #[serde(flatten)]
    #[cfg_attr(test, ts(skip))]
    #[serialize_always]
    pub progress: Option<ActionProgress>,
    /// Rejection reasons.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub notes: Vec<NoticeView>,
    /// Copied cells, for the clipboard.
    pub copied: Option<ClipboardFormats>,
    /// The reply to `sync`, echoing the request's marker. At this point, the web client has received the
    /// results of all its earlier requests.
    pub synced: Option<u64>,
    /// The layout id, after rows, columns or sheets have moved.
    pub layout_id: Option<u64>,
    /// The unresolved conflicts of all sheets.
    pub conflicts: Option<Conflicts>,
    /// An opaque token that identifies the values sent to the web client so far. The client includes it in
    /// its commands.
    pub seen: Option<String>,
    /// The reply to `download`.
    pub download: Option<SheetPart>,
    /// The reply to `draft`.
    pub draft: Option<RebasedDraft>,
}

/// A formula being edited, with its references updated.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct RebasedDraft {
    /// The text that the web client sent. If the user has kept typing, the web client retries.
    pub sent: String,
    /// The layout in which the sent text was written.
    pub sent_in: Option<u64>,
    /// The new text.
    pub text: String,
    /// The new marker offsets, in characters.
    pub marks: Vec<usize>,
    /// The layout of the new text.
    pub layout_id: u64,
}

/// A sheet tab.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct Tab {
    /// The sheet's properties, unless they are the defaults.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub properties: Option<SheetProperties>,
    /// The sheet id.
    pub id: String,
    /// The sheet name.
    pub name: String,
}

/// A defined name for a range or formula.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct NamedRangeView {
    /// The name.
    pub name: String,
    /// The formula that the name refers to, such as `=Sheet1!$A$1`.
    pub formula: String,
}

/// The visible part of a sheet.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct ViewportData {
    /// The sheet id.
    pub sheet: String,
    /// Position of the first row.
    pub row: usize,
    /// Position of the first column.
    pub col: usize,
    /// Row ids, starting at the first row.
    pub rows: Vec<String>,
    /// Column ids.
    pub cols: Vec<String>,
    /// All non-blank cells.
    pub cells: Vec<CellView>,
    /// The visible merged ranges, each as first row, first column, last row and last column.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub merges: Vec<[usize; 4]>,
}

/// An entry in the number format menu.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct NumberFormatOption {
    /// The format's name.
    pub choice: Choice,
    /// The format code. Omitted for unformatted numbers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    /// A sample value in this format.
    pub example: String,
}

/// A conditional format.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct RuleView {
    /// The rule id.
    pub id: String,
    /// The range as first row, first column, last row and last column.
    pub range: [usize; 4],
    /// The condition.
    pub test: Test,
    /// The condition's values, in the user's locale.
    pub values: Vec<String>,
    /// The fill color.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fill: Option<String>,
}

/// Sizes of rows and columns.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Sizes {
    /// Row heights.
    pub rows: AxisSizes,
    /// Column widths.
    pub cols: AxisSizes,
}

/// Row or column sizes along one axis.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct AxisSizes {
    /// Number of rows or columns.
    pub count: usize,
    /// Default size, in pixels.
    pub usual: f64,
    /// Runs with a custom size: start position, length, and size in pixels (0 if hidden).
    pub runs: Vec<(usize, usize, f64)>,
}

/// Content of a cell.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct ActiveCellContent {
    /// The sheet id.
    pub sheet: String,
    /// The cell's row and column ids.
    pub cell: [String; 2],
    /// The cell's current row and column.
    pub at: [usize; 2],
    /// The input text that reproduces the content.
    pub text: String,
    /// The part of the cell's note that this user wrote.
    pub note: Option<String>,
    /// The cell's dropdown list.
    pub choices: Option<ValidationView>,
    /// True if the cell is part of a pivot table.
    pub in_pivot_table: Option<bool>,
}

/// A cell's dropdown list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct ValidationView {
    /// The display text and input text of each option.
    pub options: Vec<[String; 2]>,
    /// True if other values are rejected.
    pub strict: bool,
    /// The source of the list, in the form that a user would enter it.
    pub source: String,
}

/// The note on a cell.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct CellNote {
    /// The cell's row and column.
    pub at: [usize; 2],
    /// The note text from all users, with their names.
    pub text: String,
}

/// Statistics for the selected numbers, in the user's locale. `count` is 0 if there are none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Summary {
    /// The sum.
    pub sum: String,
    /// The average.
    pub average: String,
    /// The count.
    pub count: usize,
}

/// A collaborator.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct CollaboratorView {
    /// Name.
    pub name: String,
    /// The collaborator's color, as `#rrggbb`.
    pub color: String,
    /// The selection: the active cell and the opposite corner. Omitted if it is on another sheet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub range: Option<[[usize; 2]; 2]>,
}

/// Progress of a user's actions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct ActionProgress {
    /// Number of the last action executed or rejected.
    pub done: u64,
    /// Number of the last saved action.
    pub saved: u64,
    /// True if the user can edit.
    pub write: bool,
    /// True if there is something to undo.
    pub undo: bool,
    /// True if there is something to redo.
    pub redo: bool,
    /// False while the cluster cannot be reached.
    pub online: bool,
    /// The calculation state. Short calculations are not reported.
    pub calculation: CalcStatus,
}

/// A rejection reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct NoticeView {
    /// Number of the rejected action.
    pub n: u64,
    /// The error code.
    pub code: &'static str,
    /// The message in English. For the code `extended`, this is the address of the cell containing the total.
    pub message: String,
}

/// Copied cells in clipboard formats.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct ClipboardFormats {
    /// The request number.
    pub n: u64,
    /// Tab-separated text.
    pub text: String,
    /// An HTML table.
    pub html: String,
    /// Printable SVG pages, if the client requested pages instead of clipboard content.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub pages: Vec<String>,
}

impl ActiveCellContent {
    /// Returns the content of a user's active cell, or `None` if there is no active cell or it was deleted.
    pub(super) fn for_user(
        workbook: &Workbook,
        values: &Values,
        user: &EditorUser,
    ) -> Option<ActiveCellContent> {
        let SelectedCells { sheet: id, active, .. } = user.selected.as_ref()?;
        let sheet = workbook.sheet(id)?;
        let (row, col) = sheet.position(*active)?;
        Some(ActiveCellContent {
            sheet: id.to_string(),
            cell: [sheet.rows().id(active.row).into_owned(), sheet.cols().id(active.col).into_owned()],
            at: [row, col],
            text: workbook.input_text(sheet, *active),
            note: sheet.note(*active).and_then(|note| note.get(&user.name)).map(|text| text.to_string()),
            choices: values.dropdown(workbook, id, Position { row, col }).map(ValidationView::from_dropdown),
            in_pivot_table: values.pivot_range(sheet, Position { row, col }).map(|_| true),
        })
    }
}

impl ViewportData {
    /// Returns the part of a sheet that a web client shows.
    pub(super) fn from_sheet(
        workbook: &Workbook,
        sheet: &Sheet,
        values: &Values,
        seen: &client::BrowserViewport,
        merges: &[CellRange],
    ) -> ViewportData {
        let ids = |axis: Axis, shown: &Range<usize>| {
            let lines = sheet.dimension(axis);
            let known = shown.clone().filter_map(|at| lines.at(at));
            known.map(|line| lines.id(line).into_owned()).collect()
        };
        let cell = |at| CellView::from_cell(workbook, sheet, values, at, seen.max_cell_chars());
        ViewportData {
            sheet: sheet.id().to_string(),
            row: seen.rows.start,
            col: seen.cols.start,
            rows: ids(Axis::Row, &seen.rows),
            cols: ids(Axis::Col, &seen.cols),
            cells: seen.positions().chain(seen.outside.iter().copied()).filter_map(cell).collect(),
            merges: merges.iter().map(corners).collect(),
        }
    }
}

impl RuleView {
    /// Returns the conditional formats of a sheet.
    pub fn all(workbook: &Workbook, sheet: &Sheet) -> Vec<RuleView> {
        let shown = |stored: &StoredRule| RuleView {
            id: stored.id.to_string(),
            range: corners(&stored.range),
            test: stored.rule.test,
            values: stored.display_values(workbook, sheet),
            fill: stored.rule.swatch(),
        };
        sheet.rules().iter().map(shown).collect()
    }
}

fn corners(range: &CellRange) -> [usize; 4] {
    [range.first_row, range.first_col, range.last_row, range.last_col]
}

impl NumberFormatOption {
    /// Returns the number format menu for a locale.
    pub fn all(locale: &Locale) -> Vec<NumberFormatOption> {
        let choice = |choice: Choice| NumberFormatOption {
            choice,
            code: choice.code(locale),
            example: choice.example(locale),
        };
        Choice::ALL.map(choice).into()
    }
}

impl ValidationView {
    /// Returns the options to display. Options that are too long are omitted rather than truncated.
    pub fn from_dropdown(offer: DropdownList) -> ValidationView {
        let DropdownList { items, strict, source } = offer;
        let items = items.into_iter().map(|item| [item.shown, item.typed]);
        let short = items.filter(|item| item.iter().all(|text| text.len() <= SHEET_SHOWN_CHARS_MAX));
        ValidationView { options: short.take(SHEET_SHOWN_NAMES_MAX).collect(), strict, source }
    }
}

impl CellNote {
    /// Returns the notes in a view.
    pub(super) fn in_viewport(sheet: &Sheet, view: &super::client::BrowserViewport) -> Vec<CellNote> {
        let range = view.bounds();
        let seen: Vec<_> = sheet.notes_in(range).into_iter().filter(|(at, _)| view.contains(*at)).collect();
        // If there are many notes, truncate each one further to limit the message size.
        let all_chars_max = SHEET_SHOWN_CHARS_MAX * SHEET_VIEW_CELLS_MAX / 4;
        let chars_max = SHEET_SHOWN_CHARS_MAX.min(all_chars_max / seen.len().max(1));
        let shown = |(at, note): (Position, &notes::Note)| CellNote {
            at: [at.row, at.col],
            text: notes::format_note(note).chars().take(chars_max).collect(),
        };
        seen.into_iter().map(shown).collect()
    }
}

impl NamedRangeView {
    /// Returns a document's defined names. The number of names is limited, because a very long list would not
    /// be useful.
    pub fn all(workbook: &Workbook) -> Vec<NamedRangeView> {
        let names = workbook.listed_names().take(SHEET_SHOWN_NAMES_MAX);
        let shown = |(name, formula): (&str, String)| NamedRangeView {
            name: name.to_owned(),
            formula: formula.chars().take(SHEET_SHOWN_CHARS_MAX).collect(),
        };
        names.map(shown).collect()
    }
}

impl Sizes {
    /// Returns a sheet's row and column sizes.
    pub fn from_sheet(sheet: &Sheet) -> Sizes {
        let axis = |axis: Axis| {
            let mut runs: Vec<(usize, usize, f64)> = Vec::new();
            for (at, size) in sheet.dimension(axis).sizes() {
                if let Some((first, count, same)) = runs.last_mut()
                    && *first + *count == at
                    && *same == size
                {
                    *count += 1;
                } else if runs.len() < SHEET_SIZE_RUNS_MAX {
                    runs.push((at, 1, size));
                } else {
                    break;
                }
            }
            AxisSizes { count: sheet.dimension(axis).len(), usual: axis.default_size(), runs }
        };
        Sizes { rows: axis(Axis::Row), cols: axis(Axis::Col) }
    }
}
