//! Copy and paste. Pasting within a document preserves formulas and styles. Pasting from another app inserts
//! the table contents.

use std::collections::BTreeMap;
use std::sync::Arc;

use shared::limits::{
    LONG_MESSAGE_BYTES_MAX, SHEET_CELLS_MAX, SHEET_COLS_MAX, SHEET_MERGES_MAX, SHEET_ROWS_MAX,
};

use super::cells::{as_percentage, shared_key};
use super::cut_paste::CutRange;
use super::merges::{merges_in, translate_merge};
use super::{CellRange, EditError, Position};
use crate::entry::CellInput;
use crate::exchange::pasted::{PastedTable, TooLarge};
use crate::grid::cell::Cell;
use crate::style::Style;
use crate::{CellKey, Sheet, SheetDocument, SheetEdit, SheetId, formula};

/// The cell a formula was copied from. Rows or columns may move before the paste.
#[derive(Debug, Clone, PartialEq)]
struct FormulaSource {
    cell: CellKey,
    /// The formula in its stored form.
    formula: Arc<str>,
}

/// A copied or cut range.
#[derive(Debug, Clone, PartialEq)]
pub struct Clipboard {
    /// Positions of the copied rows. Filtered-out rows are skipped.
    rows: Vec<usize>,
    first_col: usize,
    cols: usize,
    /// Content and style of each cell, row by row. Formulas are in display form.
    cells: Vec<(CellInput, Option<Style>)>,
    /// Merged ranges within the copied cells. Empty if a filter hides rows.
    merges: Vec<CellRange>,
    sheet: SheetId,
    /// Sources of the formulas, by their index in `cells`.
    sources: BTreeMap<usize, FormulaSource>,
    /// Ids of the cells, if they were cut and must be moved.
    pub(super) cut: Option<CutRange>,
}

impl Clipboard {
    /// Returns true if pasting moves the cells.
    pub fn is_cut(&self) -> bool {
        self.cut.is_some()
    }

    /// Returns the current range of the cut cells, if all of them are in this sheet.
    pub fn cut_range(&self, sheet: &Sheet) -> Option<CellRange> {
        self.cut.as_ref()?.range(sheet)
    }

    /// Returns the cells that a single copy of the clipboard contents would cover when pasted into a range.
    pub fn paste_range(&self, into: CellRange) -> CellRange {
        let (last_row, last_col) =
            (into.first_row + self.rows.len().max(1) - 1, into.first_col + self.cols - 1);
        CellRange { last_row, last_col, ..into }
    }

    /// Returns the copied range, trimmed to end at the last non-empty cell.
    pub fn source(&self, range: CellRange) -> CellRange {
        let last_row = self.rows.last().copied().unwrap_or(range.first_row);
        CellRange { last_row, last_col: range.first_col + self.cols - 1, ..range }
    }
}

/// The destination rows of a paste, excluding filtered-out rows.
struct PasteTarget {
    into: CellRange,
    rows: Option<Vec<usize>>,
}

impl PasteTarget {
    /// Collects at least `count` rows from the start of a range.
    fn new(sheet: &Sheet, into: CellRange, count: usize) -> PasteTarget {
        if !sheet.rows.has_filter() {
            return PasteTarget { into, rows: None };
        }
        let is_whole = into.last_row + 1 == SHEET_ROWS_MAX;
        let count = if is_whole { count } else { count.max(into.rows()) };
        let rows: Vec<usize> =
            sheet.rows.unfiltered_positions(into.first_row..sheet.rows.len()).take(count).collect();
        let inside = rows.partition_point(|row| *row <= into.last_row);
        let last_row = if is_whole { into.last_row } else { inside.max(1) - 1 };
        PasteTarget { into: CellRange { first_row: 0, last_row, ..into }, rows: Some(rows) }
    }

    /// Maps a position in `into` to its destination cell.
    fn map_position(&self, at: Position) -> Position {
        let beyond = SHEET_ROWS_MAX;
        let row = self.rows.as_ref().map_or(at.row, |rows| rows.get(at.row).copied().unwrap_or(beyond));
        Position { row, ..at }
    }

    /// Maps a merged range to its destination. Returns `None` if the destination rows are not contiguous.
    fn map_range(&self, range: CellRange) -> Option<CellRange> {
        let [first_row, last_row] =
            [range.first_row, range.last_row].map(|row| self.map_position(Position { row, col: 0 }).row);
        Some(CellRange { first_row, last_row, ..range }).filter(|landed| landed.rows() == range.rows())
    }
}

impl SheetDocument {
    /// Copies a range. Entire rows and columns are copied up to the last non-empty cell.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::NoSheet`] if the sheet does not exist, or [`EditError::TooLarge`] if the range
    /// has too many cells.
    pub fn copy(&self, sheet: &str, range: CellRange) -> Result<Clipboard, EditError> {
        let here = self.sheet(sheet)?;
        let range = trim_to_content(here, range);
        if range.cell_count() > SHEET_CELLS_MAX {
            return Err(EditError::TooLarge);
        }
        let rows: Vec<usize> = here.rows.unfiltered_positions(range.first_row..range.last_row + 1).collect();
        let places = rows
            .iter()
            .flat_map(|row| (range.first_col..=range.last_col).map(move |col| Position { row: *row, col }));
        let places: Vec<Position> = places.collect();
        let source = |(n, at): (usize, &Position)| {
            let cell = here.key_at(at.row, at.col)?;
            match here.cell(cell)? {
                Cell::Formula(formula) => Some((n, FormulaSource { cell, formula: formula.clone() })),
                _ => None,
            }
        };
        Ok(Clipboard {
            sheet: here.id().clone(),
            sources: places.iter().enumerate().filter_map(source).collect(),
            cells: places.into_iter().map(|at| self.content(here, at)).collect(),
            merges: if rows.len() == range.rows() { merges_in(here, range) } else { Vec::new() },
            rows,
            first_col: range.first_col,
            cols: range.cols(),
            cut: None,
        })
    }

    /// Returns a cell's content and style.
    pub(super) fn content(&self, here: &Sheet, at: Position) -> (CellInput, Option<Style>) {
        let Some(key) = here.key_at(at.row, at.col) else { return (CellInput::Nothing, None) };
        let typed = match here.cell(key) {
            None => CellInput::Nothing,
            Some(Cell::Number(number)) => CellInput::Number(*number, None),
            Some(Cell::Text(text)) => CellInput::Text(text.to_string()),
            Some(Cell::Bool(value)) => CellInput::Bool(*value),
            Some(Cell::Formula(_)) => CellInput::Formula(self.workbook.input_text(here, key)),
        };
        (typed, here.style(key).cloned())
    }

    /// Cuts a range. The cells are moved when they are first pasted.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::NoSheet`] if the sheet does not exist, or [`EditError::TooLarge`] if the range
    /// has too many cells.
    pub fn cut(&self, sheet: &str, range: CellRange) -> Result<Clipboard, EditError> {
        let here = self.sheet(sheet)?;
        let cut = Some(CutRange::new(here, range));
        Ok(Clipboard { cut, ..self.copy(sheet, range)? })
    }

    /// Pastes into a range, starting at its first cell. The content is repeated if the range is an exact
    /// multiple of its size. References without `$` are adjusted. Cut cells are moved, and references to them
    /// are updated.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::TooLarge`] or [`EditError::Beyond`] if the result does not fit,
    /// [`EditError::Formula`] if a moved formula is invalid, [`EditError::CopyAgain`] if copied formulas have
    /// moved or changed, or [`EditError::Filtered`] if a filter hides rows in the cut range or its
    /// destination. Also fails if the sheet does not exist or the document is corrupt.
    pub fn paste(
        &mut self,
        sheet: &str,
        into: CellRange,
        copied: &Clipboard,
    ) -> Result<SheetEdit, EditError> {
        if let Some(cut) = copied.cut.as_ref().filter(|cut| self.workbook.sheet(&cut.sheet).is_some()) {
            return self.move_cells(sheet, into.top_left(), cut);
        }
        let formulas = self.copied_formulas(copied)?;
        let mut typed = Vec::new();
        let mut styles = Vec::new();
        let landing = PasteTarget::new(self.sheet(sheet)?, into, copied.rows.len());
        let tiles = tile_origins(landing.into, copied.rows.len(), copied.cols)?;
        check_length(copied.cells.iter().map(|(cell, _)| cell), tiles.len())?;
        let room = SHEET_MERGES_MAX.saturating_sub(self.sheet(sheet)?.merges.len());
        if tiles.len().saturating_mul(copied.merges.len()) > room {
            return Err(EditError::TooLarge);
        }
        let from = Position { row: copied.rows.first().copied().unwrap_or(0), col: copied.first_col };
        let mut merges = Vec::new();
        for first in tiles {
            merges.extend(
                copied
                    .merges
                    .iter()
                    .filter_map(|merged| landing.map_range(translate_merge(*merged, from, first))),
            );
            let way = |to: usize, from: usize| to as isize - from as isize;
            for (n, (cell, style)) in copied.cells.iter().enumerate() {
                let to = Position { row: first.row + n / copied.cols, col: first.col + n % copied.cols };
                let to = landing.map_position(to);
                let cell = match formulas.get(&n) {
                    Some((shown, from)) => {
                        let (down, right) = (way(to.row, from.row), way(to.col, from.col));
                        CellInput::Formula(formula::shift(shown, down, right)?)
                    }
                    None => cell.clone(),
                };
                typed.push((to, cell));
                styles.push((to, style.clone()));
            }
        }
        let mut edit = self.begin();
        // Write the content first, because it is the only part that can be rejected.
        self.write_entries(&mut edit, sheet, typed)?;
        self.replace_cell_styles(&mut edit, sheet, styles)?;
        self.write_merges(&mut edit, sheet, &merges)?;
        Ok(edit)
    }

    /// Returns the current text and position of the copied formulas, since rows or columns may have moved
    /// after the copy. Fails if the cell contents have also changed, because sorting rewrites formulas and
    /// the result would be unreliable.
    fn copied_formulas(&self, copied: &Clipboard) -> Result<BTreeMap<usize, (String, Position)>, EditError> {
        let mut formulas = BTreeMap::new();
        for (n, FormulaSource { cell, formula }) in &copied.sources {
            let Some((CellInput::Formula(shown), _)) = copied.cells.get(*n) else { continue };
            let here = self.workbook.sheet(&copied.sheet).ok_or(EditError::CopyAgain)?;
            let (row, col) = here.position(*cell).ok_or(EditError::CopyAgain)?;
            let now = self.workbook.input_text(here, *cell);
            let is_same = matches!(here.cell(*cell), Some(Cell::Formula(other)) if other == formula);
            let was_at = (copied.rows[n / copied.cols], copied.first_col + n % copied.cols);
            let has_moved = || {
                was_at != (row, col)
                    || formula::to_display(formula, &self.workbook, Some(&copied.sheet)) != *shown
            };
            let text = match is_same || now == *shown {
                true => now,
                false if has_moved() => return Err(EditError::CopyAgain),
                false => shown.clone(),
            };
            formulas.insert(*n, (text, Position { row, col }));
        }
        Ok(formulas)
    }

    /// Pastes tab-separated text from another app. Each field is parsed as user input.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::TooLarge`] or [`EditError::Beyond`] if the result does not fit, or
    /// [`EditError::Formula`] if a cell has an invalid formula. Also fails if the sheet does not exist or the
    /// document is corrupt.
    pub fn paste_text(&mut self, sheet: &str, into: CellRange, text: &str) -> Result<SheetEdit, EditError> {
        let table = PastedTable::from_text(text, self.workbook.input_context())?;
        self.paste_table(sheet, into, &table)
    }

    /// Pastes HTML tables from another app, using exact values where the HTML provides them. Returns `None`
    /// if there is no table.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::TooLarge`] or [`EditError::Beyond`] if the result does not fit, or
    /// [`EditError::Formula`] if a cell has an invalid formula. Also fails if the sheet does not exist or the
    /// document is corrupt.
    pub fn paste_html(
        &mut self,
        sheet: &str,
        into: CellRange,
        html: &str,
    ) -> Result<Option<SheetEdit>, EditError> {
        let table = PastedTable::from_html(html, self.workbook.input_context())?;
        table.map(|table| self.paste_table(sheet, into, &table)).transpose()
    }

    fn paste_table(
        &mut self,
        sheet: &str,
        into: CellRange,
        table: &PastedTable,
    ) -> Result<SheetEdit, EditError> {
        let landing = PasteTarget::new(self.sheet(sheet)?, into, table.rows);
        let tiles = tile_origins(landing.into, table.rows, table.cols)?;
        check_length(table.cells.iter().map(|(_, cell)| cell), tiles.len())?;
        let placed = tiles.iter().flat_map(|first| {
            let place = |at: Position| Position { row: first.row + at.row, col: first.col + at.col };
            let landing = &landing;
            table.cells.iter().map(move |(at, typed)| (landing.map_position(place(*at)), typed.clone()))
        });
        let here = self.sheet(sheet)?;
        let placed = placed.map(|(at, typed)| match here.key_at(at.row, at.col) {
            Some(key) if !table.exact => (at, as_percentage(here.number_format(key), typed)),
            _ => (at, typed),
        });
        let placed = placed.collect();
        let mut edit = self.begin();
        self.enter_content(&mut edit, sheet, placed)?;
        let here = self.sheet(sheet)?;
        let looks =
            tiles.iter().flat_map(|first| table.styles.iter().map(move |(at, style)| (first, at, style)));
        let looks = looks.filter_map(|(first, at, style)| {
            let at = landing.map_position(Position { row: first.row + at.row, col: first.col + at.col });
            // Pasted formatting takes precedence.
            let old = here.style(here.key_at(at.row, at.col)?).cloned().unwrap_or_default();
            let mut new = Style {
                color: style.color.clone(),
                fill: style.fill.clone(),
                align: style.align.or(old.align),
                ..old.clone()
            };
            [style, &old].into_iter().for_each(|weaker| new.inherit_from(weaker));
            Some((at, Some(new)))
        });
        self.replace_cell_styles(&mut edit, sheet, looks.collect())?;
        Ok(edit)
    }

    /// Replaces cell styles.
    pub(super) fn replace_cell_styles(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        looks: Vec<(Position, Option<Style>)>,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        let styles = looks.into_iter().filter_map(|(to, style)| {
            let key = here.key_at(to.row, to.col)?;
            let style = style.or_else(|| here.style(key).map(|_| Style::default()))?;
            (here.style(key) != Some(&style)).then(|| (shared_key(here, key), style))
        });
        let styles = styles.collect();
        self.write_styles(edit, sheet, styles)
    }
}

/// Trims trailing empty rows and columns from a range that reaches the end of the sheet.
pub(super) fn trim_to_content(sheet: &Sheet, range: CellRange) -> CellRange {
    // Merges that span entire rows or columns would always make the copied range too large.
    let merges = merges_in(sheet, range)
        .into_iter()
        .filter(|merged| merged.rows() < SHEET_ROWS_MAX && merged.cols() < SHEET_COLS_MAX);
    let (rows, cols) = merges.fold(sheet.used_extent(), |(rows, cols), merged| {
        (rows.max(merged.last_row + 1), cols.max(merged.last_col + 1))
    });
    let last = |first: usize, last: usize, max: usize, used: usize| match last + 1 == max {
        true => used.max(first + 1) - 1,
        false => last,
    };
    CellRange {
        last_row: last(range.first_row, range.last_row, SHEET_ROWS_MAX, rows),
        last_col: last(range.first_col, range.last_col, SHEET_COLS_MAX, cols),
        ..range
    }
}

/// Returns the top-left cell of each repetition of the pasted content. The content is not repeated across
/// entire rows or columns, since those are selected by clicking a header.
fn tile_origins(into: CellRange, rows: usize, cols: usize) -> Result<Vec<Position>, EditError> {
    let (rows, cols) = (rows.max(1), cols.max(1));
    let height = if into.last_row + 1 == SHEET_ROWS_MAX { rows } else { into.rows() };
    let width = if into.last_col + 1 == SHEET_COLS_MAX { cols } else { into.cols() };
    let fills = height.is_multiple_of(rows) && width.is_multiple_of(cols);
    let (down, right) = if fills { (height / rows, width / cols) } else { (1, 1) };
    if down.saturating_mul(right).saturating_mul(rows).saturating_mul(cols) > SHEET_CELLS_MAX {
        return Err(EditError::TooLarge);
    }
    let place = |n: usize| Position {
        row: into.first_row + n / right * rows,
        col: into.first_col + n % right * cols,
    };
    Ok((0..down * right).map(place).collect())
}

/// Rejects a fill whose text exceeds the message size limit.
pub(super) fn check_length<'a>(
    cells: impl Iterator<Item = &'a CellInput>,
    copies: usize,
) -> Result<(), EditError> {
    let length = |cell: &CellInput| match cell {
        CellInput::Text(text) | CellInput::Formula(text) => text.len(),
        CellInput::Nothing | CellInput::Number(..) | CellInput::Bool(_) => 0,
    };
    let bytes = cells.map(length).sum::<usize>().saturating_mul(copies);
    if bytes > LONG_MESSAGE_BYTES_MAX { Err(EditError::TooLarge) } else { Ok(()) }
}

impl From<TooLarge> for EditError {
    fn from(TooLarge: TooLarge) -> EditError {
        EditError::TooLarge
    }
}
