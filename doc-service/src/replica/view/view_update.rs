//! Messages to a browser, see [`super`]. Fields that have not changed are missing.

use std::ops::Range;

use rustidocs_calc::Values;
use rustidocs_calc::view::tools::Tools;
use rustidocs_calc::view::validation::Offer;
use rustidocs_editor::User;
use rustidocs_editor::user::SelectedCells;
use rustidocs_sheet::conflict::Conflicts;
use rustidocs_sheet::data::notes;
use rustidocs_sheet::format::choices::Choice;
use rustidocs_sheet::style::rules::{StoredRule, Test};
use rustidocs_sheet::{Axis, CellRange, Locale, Position, Sheet, SheetProperties, Workbook};
use serde::Serialize;
use shared::limits::{
    SHEET_SHOWN_CHARS_MAX, SHEET_SHOWN_NAMES_MAX, SHEET_SIZE_RUNS_MAX, SHEET_VIEW_CELLS_MAX,
};

use super::charts::ShownChart;
use super::client;
pub use super::shown_cell::ShownCell;
use super::tables::TableNews;

/// One message.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct ViewUpdate {
    /// All sheets, in order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sheets: Option<Vec<Tab>>,
    /// The visible part of the shown sheet. It replaces all that the browser knew about cells.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub view: Option<View>,
    /// Sizes of all rows and columns of the shown sheet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sizes: Option<Sizes>,
    /// Number of rows and columns up to the last one that shows something.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub used: Option<[usize; 2]>,
    /// Visible cells that have changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub cells: Vec<ShownCell>,
    /// The notes on visible cells. If they are missing in a message with `view`, there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cell_notes: Option<Vec<CellNote>>,
    /// All charts of the shown sheet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub charts: Option<Vec<ShownChart>>,
    /// The active cell, and its content as it is typed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub content: Option<Content>,
    /// How the active cell looks, for the toolbar.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tools: Option<Tools>,
    /// The number formats of the menu, as the person writes numbers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub formats: Vec<NumberChoice>,
    /// The conditional formats of the shown sheet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rules: Option<Vec<ShownRule>>,
    /// The numbers in the selection, if it has several cells.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub summary: Option<Summary>,
    /// Cells to select, as an answer to `jump` and `find`: the active one, and the opposite corner.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub select: Option<[[usize; 2]; 2]>,
    /// The answer to `find`: the number of the match from 1, the number of all matches, and the number of
    /// those that the person does not see.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub found: Option<[usize; 3]>,
    /// The answer to `replace`: the number of changed cells, and of those that stay because the person does
    /// not see them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replaced: Option<[usize; 2]>,
    /// Names for cells and formulas. They come with `sheets`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub names: Option<Vec<ShownName>>,
    /// All others who have the document open.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub people: Option<Vec<ShownPerson>>,
    /// The colour in which the others see this person. It comes with `people`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub color: Option<String>,
    /// News about tables and lines.
    #[serde(flatten)]
    pub tables: TableNews,
    /// Progress of the person's actions.
    #[serde(flatten)]
    #[cfg_attr(test, ts(skip))]
    pub progress: Option<Progress>,
    /// Reasons of refusals.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub notes: Vec<ShownNotice>,
    /// Copied cells, for the clipboard.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub copied: Option<Forms>,
    /// The answer to `sync`: its mark. With this message, the browser has the outcome of all that it sent
    /// before.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub synced: Option<u64>,
    /// Id of the layout, after rows, columns or sheets have moved.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub layout_id: Option<u64>,
    /// The unresolved conflicts of all sheets.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub conflicts: Option<Conflicts>,
    /// An opaque token for the values that the browser has now. Commands send it back.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seen: Option<String>,
    /// The answer to `draft`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub draft: Option<FollowedDraft>,
}

/// An open formula with the current addresses of its cells.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct FollowedDraft {
    /// The text that the browser sent. If the person has typed on, the browser asks again.
    pub sent: String,
    /// The layout of that text.
    pub sent_in: Option<u64>,
    /// The new text.
    pub text: String,
    /// The new places of the marks, characters.
    pub marks: Vec<usize>,
    /// The layout of the new text.
    pub layout_id: u64,
}

/// A sheet among the tabs.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct Tab {
    /// Its settings, unless they are the usual ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub properties: Option<SheetProperties>,
    /// Its id.
    pub id: String,
    /// Its name.
    pub name: String,
}

/// A name for cells or a formula.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct ShownName {
    /// The name.
    pub name: String,
    /// The formula for which it stands, such as `=Sheet1!$A$1`.
    pub formula: String,
}

/// The visible part of a sheet.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct View {
    /// Id of the sheet.
    pub sheet: String,
    /// Position of the first row.
    pub row: usize,
    /// Position of the first column.
    pub col: usize,
    /// Ids of the rows, from the first one on.
    pub rows: Vec<String>,
    /// Ids of the columns.
    pub cols: Vec<String>,
    /// All cells that show something.
    pub cells: Vec<ShownCell>,
    /// The merged ranges among them: first row and column, last row and column.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub merges: Vec<[usize; 4]>,
}

/// A number format of the menu.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct NumberChoice {
    /// Its name.
    pub choice: Choice,
    /// The format. Missing for numbers without one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    /// A value in this format.
    pub example: String,
}

/// A conditional format.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct ShownRule {
    /// Its id.
    pub id: String,
    /// First row and column, last row and column.
    pub range: [usize; 4],
    /// The condition.
    pub test: Test,
    /// The values of the condition, as the person writes them.
    pub values: Vec<String>,
    /// Colour of the cells.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fill: Option<String>,
}

/// Sizes of rows and columns.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Sizes {
    /// Sizes of the rows.
    pub rows: AxisSizes,
    /// Sizes of the columns.
    pub cols: AxisSizes,
}

/// Sizes of the lines of one axis.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct AxisSizes {
    /// Number of lines.
    pub count: usize,
    /// Size of a line without a size of its own, pixels.
    pub usual: f64,
    /// Runs of lines with another size: position of the first, number, pixels. A hidden line has 0 pixels.
    pub runs: Vec<(usize, usize, f64)>,
}

/// Content of a cell.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct Content {
    /// Id of its sheet.
    pub sheet: String,
    /// Ids of its row and column.
    pub cell: [String; 2],
    /// Its current row and column.
    pub at: [usize; 2],
    /// The text that must be typed to get the content again.
    pub text: String,
    /// The person's own part of the note on the cell.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// The list from which the content is chosen.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub choices: Option<ShownValidation>,
}

/// The list of a cell.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct ShownValidation {
    /// Each word as it is shown, and as it is typed.
    pub words: Vec<[String; 2]>,
    /// True if other content is refused.
    pub strict: bool,
    /// The list as people type it.
    pub source: String,
}

/// The note on a cell.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct CellNote {
    /// Its row and column.
    pub at: [usize; 2],
    /// What everybody wrote, with their names.
    pub text: String,
}

/// Summary of the numbers in a selection, as the person writes numbers. Without numbers, `count` is 0.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Summary {
    /// Their sum.
    pub sum: String,
    /// Their average.
    pub average: String,
    /// Their number.
    pub count: usize,
}

/// Another person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct ShownPerson {
    /// Name.
    pub name: String,
    /// `#rrggbb`.
    pub color: String,
    /// The selected cells: the active one, and the opposite corner. Missing if they are in another sheet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub range: Option<[[usize; 2]; 2]>,
}

/// Progress of a person's actions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Progress {
    /// Number of the last action that was carried out or refused.
    pub done: u64,
    /// Number of the last action that is saved.
    pub saved: u64,
    /// True if the person may edit.
    pub write: bool,
    /// True if there is something to undo.
    pub undo: bool,
    /// True if there is something to redo.
    pub redo: bool,
    /// False while the cluster cannot be reached.
    pub online: bool,
}

/// Reason of a refusal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct ShownNotice {
    /// Number of the refused action.
    pub n: u64,
    /// Word for the reason.
    pub code: &'static str,
    /// The reason in English. For the code `extended`, the cell of the total.
    pub words: String,
}

/// Copied cells in the forms of a clipboard.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Forms {
    /// Number of the request.
    pub n: u64,
    /// Text with tabs.
    pub text: String,
    /// A table.
    pub html: String,
    /// The pages for a printer as SVG, if they were asked for instead.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, ts(as = "Option<_>", optional))]
    pub pages: Vec<String>,
}

impl Content {
    /// Returns what the active cell of a user holds. `None` if there is none, or it is gone.
    pub(super) fn of(workbook: &Workbook, values: &Values, user: &User) -> Option<Content> {
        let SelectedCells { sheet: id, active, .. } = user.selected.as_ref()?;
        let sheet = workbook.sheet(id)?;
        let (row, col) = sheet.position(*active)?;
        Some(Content {
            sheet: id.to_string(),
            cell: [sheet.rows().id(active.row).into_owned(), sheet.cols().id(active.col).into_owned()],
            at: [row, col],
            text: workbook.typed(sheet, *active),
            note: sheet.note(*active).and_then(|note| note.get(&user.name)).map(|text| text.to_string()),
            choices: values.offer(workbook, id, Position { row, col }).map(ShownValidation::of),
        })
    }
}

impl View {
    /// Returns the part of a sheet that a browser shows.
    pub(super) fn of(
        workbook: &Workbook,
        sheet: &Sheet,
        values: &Values,
        seen: &client::View,
        merges: &[CellRange],
    ) -> View {
        let ids = |axis: Axis, shown: &Range<usize>| {
            let lines = sheet.dimension(axis);
            let known = shown.clone().filter_map(|at| lines.at(at));
            known.map(|line| lines.id(line).into_owned()).collect()
        };
        let cell = |at| ShownCell::of(workbook, sheet, values, at, seen.chars_max());
        View {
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

impl ShownRule {
    /// Returns the conditional formats of a sheet.
    pub fn all(workbook: &Workbook, sheet: &Sheet) -> Vec<ShownRule> {
        let shown = |stored: &StoredRule| ShownRule {
            id: stored.id.to_string(),
            range: corners(&stored.range),
            test: stored.rule.test,
            values: stored.shown_values(workbook, sheet),
            fill: stored.rule.swatch(),
        };
        sheet.rules().iter().map(shown).collect()
    }
}

fn corners(range: &CellRange) -> [usize; 4] {
    [range.first_row, range.first_col, range.last_row, range.last_col]
}

impl NumberChoice {
    /// Returns the menu of number formats for a country.
    pub fn all(locale: &Locale) -> Vec<NumberChoice> {
        let choice = |choice: Choice| NumberChoice {
            choice,
            code: choice.code(locale),
            example: choice.example(locale),
        };
        Choice::ALL.map(choice).into()
    }
}

impl ShownValidation {
    /// Returns the words that a browser shows. Too long ones are left out, not cut.
    pub fn of(offer: Offer) -> ShownValidation {
        let Offer { words, strict, source } = offer;
        let words = words.into_iter().map(|word| [word.shown, word.typed]);
        let short = words.filter(|word| word.iter().all(|text| text.len() <= SHEET_SHOWN_CHARS_MAX));
        ShownValidation { words: short.take(SHEET_SHOWN_NAMES_MAX).collect(), strict, source }
    }
}

impl CellNote {
    /// Returns the notes in a view.
    pub(super) fn within(sheet: &Sheet, view: &super::client::View) -> Vec<CellNote> {
        let range = CellRange {
            first_row: if view.frozen.row > 0 { 0 } else { view.rows.start },
            first_col: if view.frozen.col > 0 { 0 } else { view.cols.start },
            last_row: view.rows.end.max(view.frozen.row).saturating_sub(1),
            last_col: view.cols.end.max(view.frozen.col).saturating_sub(1),
        };
        let seen: Vec<_> = sheet.notes_in(range).into_iter().filter(|(at, _)| view.holds(*at)).collect();
        // If there are very many, each shows less, so that messages have a bound.
        let all_chars_max = SHEET_SHOWN_CHARS_MAX * SHEET_VIEW_CELLS_MAX / 4;
        let chars_max = SHEET_SHOWN_CHARS_MAX.min(all_chars_max / seen.len().max(1));
        let shown = |(at, note): (Position, &notes::Note)| CellNote {
            at: [at.row, at.col],
            text: notes::words(note).chars().take(chars_max).collect(),
        };
        seen.into_iter().map(shown).collect()
    }
}

impl ShownName {
    /// Returns the names of a document. There may be more than people read.
    pub fn all(workbook: &Workbook) -> Vec<ShownName> {
        let names = workbook.listed_names().take(SHEET_SHOWN_NAMES_MAX);
        let shown = |(name, formula): (&str, String)| ShownName {
            name: name.to_owned(),
            formula: formula.chars().take(SHEET_SHOWN_CHARS_MAX).collect(),
        };
        names.map(shown).collect()
    }
}

impl Sizes {
    /// Returns the sizes of all lines of a sheet.
    pub fn of(sheet: &Sheet) -> Sizes {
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
            AxisSizes { count: sheet.dimension(axis).len(), usual: axis.usual_size(), runs }
        };
        Sizes { rows: axis(Axis::Row), cols: axis(Axis::Col) }
    }
}
