//! Messages to a browser, see [`super`]. Fields that have not changed are missing.

use std::ops::Range;

use rustidocs_calc::view::choices::Offer;
use rustidocs_calc::view::tools::Tools;
use rustidocs_calc::{Look, Values};
use rustidocs_sheet::format::choices::Choice;
use rustidocs_sheet::rules::{StoredRule, Test};
use rustidocs_sheet::style::{Align, Borders, VerticalAlign};
use rustidocs_sheet::{Area, Axis, CellKey, Locale, Position, Sheet, Workbook, notes};
use serde::Serialize;
use shared::limits::{
    SHEET_SHOWN_CHARS_MAX, SHEET_SHOWN_NAMES_MAX, SHEET_SIZE_RUNS_MAX, SHEET_VIEW_CELLS_MAX,
};

use super::charts::ShownChart;
use super::tables::TableNews;
use super::viewer;

/// One message.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct Frame {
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
    #[serde(skip_serializing_if = "Vec::is_empty")]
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
    #[serde(skip_serializing_if = "Vec::is_empty")]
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
    pub progress: Option<Progress>,
    /// Reasons of refusals.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<Note>,
    /// Copied cells, for the clipboard.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub copied: Option<Forms>,
    /// The answer to `sync`: its mark. With this message, the browser has the outcome of all that it sent
    /// before.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub synced: Option<u64>,
}

/// A sheet among the tabs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Tab {
    /// Its id.
    pub id: String,
    /// Its name.
    pub name: String,
}

/// A name for cells or a formula.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ShownName {
    /// The name.
    pub name: String,
    /// The formula for which it stands, such as `=Sheet1!$A$1`.
    pub formula: String,
}

/// The visible part of a sheet.
#[derive(Debug, Clone, PartialEq, Serialize)]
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
    /// The merged areas among them: first row and column, last row and column.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub merges: Vec<[usize; 4]>,
}

/// A number format of the menu.
#[derive(Debug, Clone, PartialEq, Serialize)]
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
pub struct ShownRule {
    /// Its id.
    pub id: String,
    /// First row and column, last row and column.
    pub area: [usize; 4],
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
pub struct Sizes {
    /// Sizes of the rows.
    pub rows: AxisSizes,
    /// Sizes of the columns.
    pub cols: AxisSizes,
}

/// Sizes of the lines of one axis.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct AxisSizes {
    /// Number of lines.
    pub count: usize,
    /// Size of a line without a size of its own, pixels.
    pub usual: f64,
    /// Runs of lines with another size: position of the first, number, pixels. A hidden line has 0 pixels.
    pub runs: Vec<(usize, usize, f64)>,
}

/// A visible cell. Without `text` it shows nothing.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct ShownCell {
    /// Its row and column.
    pub at: [usize; 2],
    /// The text that it shows.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub text: String,
    /// The text that must be typed to get its content, if that is not `text`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub typed: Option<String>,
    /// True if `typed` is left out because of its length. Then only `select` tells the content.
    #[serde(skip_serializing_if = "is_false")]
    pub long: bool,
    /// `center` or `right`.
    #[serde(skip_serializing_if = "is_left")]
    pub align: Align,
    /// True if the text is a number, which must not be cut.
    #[serde(skip_serializing_if = "is_false")]
    pub number: bool,
    /// True if the text is an error.
    #[serde(skip_serializing_if = "is_false")]
    pub error: bool,
    /// Bold letters.
    #[serde(skip_serializing_if = "is_false")]
    pub bold: bool,
    /// Italic letters.
    #[serde(skip_serializing_if = "is_false")]
    pub italic: bool,
    /// Underlined letters.
    #[serde(skip_serializing_if = "is_false")]
    pub underline: bool,
    /// Letters that are struck through.
    #[serde(skip_serializing_if = "is_false")]
    pub strike: bool,
    /// Colour of the letters, `#rrggbb`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub color: Option<String>,
    /// Colour of the cell, `#rrggbb`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fill: Option<String>,
    /// `top` or `middle`.
    #[serde(skip_serializing_if = "is_bottom")]
    pub vertical: VerticalAlign,
    /// True if a long text is shown in several lines.
    #[serde(skip_serializing_if = "is_false")]
    pub wrap: bool,
    /// Lines at the sides, in the form in which styles have them.
    #[serde(skip_serializing_if = "has_none")]
    pub borders: Borders,
}

/// Content of a cell.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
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
    pub choices: Option<ShownChoices>,
}

/// The list of a cell.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ShownChoices {
    /// Each word as it is shown, and as it is typed.
    pub words: Vec<[String; 2]>,
    /// True if other content is refused.
    pub strict: bool,
    /// The list as people type it.
    pub source: String,
}

/// The note on a cell.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct CellNote {
    /// Its row and column.
    pub at: [usize; 2],
    /// What everybody wrote, with their names.
    pub text: String,
}

/// Summary of the numbers in a selection, as the person writes numbers. Without numbers, `count` is 0.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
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
pub struct ShownPerson {
    /// Name.
    pub name: String,
    /// `#rrggbb`.
    pub color: String,
    /// The selected cells: the active one, and the opposite corner. Missing if they are in another sheet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub area: Option<[[usize; 2]; 2]>,
}

/// Progress of a person's actions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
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
pub struct Note {
    /// Number of the refused action.
    pub n: u64,
    /// Word for the reason.
    pub code: &'static str,
    /// The reason in English. For the code `torn`, the cells to check.
    pub words: String,
}

/// Copied cells in the forms of a clipboard.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Forms {
    /// Number of the request.
    pub n: u64,
    /// Text with tabs.
    pub text: String,
    /// A table.
    pub html: String,
}

impl ShownCell {
    /// Returns what a cell shows and holds, up to this number of characters for both.
    pub fn of(
        workbook: &Workbook,
        sheet: &Sheet,
        values: &Values,
        at: Position,
        chars_max: usize,
    ) -> Option<ShownCell> {
        let key: CellKey = sheet.key_at(at.row, at.col)?;
        // A formula that is not computed yet shows nothing.
        let look = values.look(sheet, key).or_else(|| sheet.cell(key).map(|_| Look::default()))?;
        let mut cell = ShownCell::from_look(look, at, chars_max);
        let typed = workbook.typed(sheet, key);
        if typed != cell.text {
            cell.long = typed.chars().chain(cell.text.chars()).nth(chars_max).is_some();
            cell.typed = (!cell.long).then_some(typed);
        }
        Some(cell)
    }

    /// Returns a cell with this appearance.
    pub fn from_look(look: Look, at: Position, chars_max: usize) -> ShownCell {
        let Look { text, align, number, error, bold, italic, underline, strike, color, fill, .. } = look;
        let Look { vertical, wrap, borders, .. } = look;
        let end = text.char_indices().nth(chars_max).map_or(text.len(), |(end, _)| end);
        let mut text = text;
        text.truncate(end);
        let number = number.is_some();
        let at = [at.row, at.col];
        ShownCell {
            at,
            text,
            typed: None,
            long: false,
            align,
            number,
            error,
            bold,
            italic,
            underline,
            strike,
            color,
            fill,
            vertical,
            wrap,
            borders,
        }
    }
}

impl View {
    /// Returns the part of a sheet that a browser shows.
    pub(super) fn of(
        workbook: &Workbook,
        sheet: &Sheet,
        values: &Values,
        seen: &viewer::View,
        merges: &[Area],
    ) -> View {
        let ids = |axis: Axis, shown: &Range<usize>| {
            let lines = sheet.lines(axis);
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
    pub fn all(sheet: &Sheet) -> Vec<ShownRule> {
        let shown = |stored: &StoredRule| ShownRule {
            id: stored.id.to_string(),
            area: corners(&stored.area),
            test: stored.rule.test,
            values: stored.shown_values(sheet),
            fill: stored.rule.style.fill.clone(),
        };
        sheet.rules().iter().map(shown).collect()
    }
}

fn corners(area: &Area) -> [usize; 4] {
    [area.first_row, area.first_col, area.last_row, area.last_col]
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

impl ShownChoices {
    /// Returns the words that a browser shows. Too long ones are left out, not cut.
    pub fn of(offer: Offer) -> ShownChoices {
        let Offer { words, strict, source } = offer;
        let words = words.into_iter().map(|word| [word.shown, word.typed]);
        let short = words.filter(|word| word.iter().all(|text| text.len() <= SHEET_SHOWN_CHARS_MAX));
        ShownChoices { words: short.take(SHEET_SHOWN_NAMES_MAX).collect(), strict, source }
    }
}

impl CellNote {
    /// Returns the notes in a view.
    pub(super) fn within(sheet: &Sheet, view: &super::viewer::View) -> Vec<CellNote> {
        let area = Area {
            first_row: if view.frozen.row > 0 { 0 } else { view.rows.start },
            first_col: if view.frozen.col > 0 { 0 } else { view.cols.start },
            last_row: view.rows.end.max(view.frozen.row).saturating_sub(1),
            last_col: view.cols.end.max(view.frozen.col).saturating_sub(1),
        };
        let seen: Vec<_> = sheet.notes_in(area).into_iter().filter(|(at, _)| view.holds(*at)).collect();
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
        let names = workbook.names().take(SHEET_SHOWN_NAMES_MAX);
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
            for (at, size) in sheet.lines(axis).sizes() {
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
            AxisSizes { count: sheet.lines(axis).len(), usual: axis.usual_size(), runs }
        };
        Sizes { rows: axis(Axis::Row), cols: axis(Axis::Col) }
    }
}

fn is_false(value: &bool) -> bool {
    !value
}

fn is_left(align: &Align) -> bool {
    *align == Align::Left
}

fn is_bottom(vertical: &VerticalAlign) -> bool {
    *vertical == VerticalAlign::Bottom
}

fn has_none(borders: &Borders) -> bool {
    *borders == Borders::default()
}
