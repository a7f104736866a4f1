//! Copy and paste. Pasting within a document preserves formulas and styles. Pasting from another app inserts
//! the table contents.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use shared::limits::{
    CELL_TEXT_BYTES_MAX, LONG_MESSAGE_BYTES_MAX, SHEET_CELLS_MAX, SHEET_COLS_MAX, SHEET_MERGES_MAX,
    SHEET_ROWS_MAX,
};
use ts_rs::TS;
use utoipa::ToSchema;

use super::cells::{as_percentage, shared_key};
use super::cut_paste::CutRange;
use super::merges::merges_in;
use super::{CellRange, EditError, Position};
use crate::conflict::StepKind;
use crate::entry::CellInput;
use crate::exchange::pasted::{PastedTable, TooLarge};
use crate::formula::FormulaError;
use crate::formula::convert::push_sheet_name;
use crate::formula::scan::{FormulaToken, scan};
use crate::grid::address::{AddressPart, Corner, Reference};
use crate::grid::cell::Cell;
use crate::style::Style;
use crate::{CellKey, Sheet, SheetDocument, SheetEdit, SheetId, formula};

/// What a paste writes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum PasteMode {
    /// Contents and formatting.
    #[default]
    All,
    /// Values, without formatting. Formulas are replaced with the results they had when they were copied.
    Values,
    /// Formatting and merged cells.
    Formats,
    /// Contents and formatting, with rows and columns swapped.
    Transposed,
}

impl PasteMode {
    /// Swaps a row and a column if the paste is transposed.
    pub fn orient(self, (row, col): (usize, usize)) -> (usize, usize) {
        if self == PasteMode::Transposed { (col, row) } else { (row, col) }
    }
}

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
    /// Results of formulas, including spilled results, by their index in `cells`.
    pub results: BTreeMap<usize, CellInput>,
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

    /// Returns the original positions of the copied cells, row by row.
    pub fn positions(&self) -> impl Iterator<Item = Position> {
        self.rows
            .iter()
            .flat_map(|&row| (self.first_col..).take(self.cols).map(move |col| Position { row, col }))
    }

    /// Turns the spilled [results](Self::results) whose formulas were not copied into values. They would
    /// otherwise be pasted as blanks. `number_format` returns the format in which a cell is shown.
    pub fn detach_spilled_results(&mut self, number_format: impl Fn(Position) -> Option<String>) {
        let is_blank = self.cells.iter().all(|(content, _)| *content == CellInput::Nothing);
        // A formula can only spill down and to the right.
        let mut first_formula_col = usize::MAX;
        for (index, result) in &self.results {
            let row = self.rows[index / self.cols];
            let col = self.first_col + index % self.cols;
            let (content, style) = &mut self.cells[*index];
            if *content != CellInput::Nothing {
                first_formula_col = first_formula_col.min(col);
            } else if col < first_formula_col {
                *content = result.clone();
                if let Some(format) = number_format(Position { row, col }) {
                    style.get_or_insert_default().number_format.get_or_insert(format);
                }
                // There is nothing to move.
                self.cut.take_if(|_| is_blank);
            }
        }
    }

    /// Returns a cell's row and column within the copied cells, if it is one of them.
    fn offset(&self, row: usize, col: usize) -> Option<(usize, usize)> {
        self.rows.binary_search(&row).ok().zip(col.checked_sub(self.first_col).filter(|col| *col < self.cols))
    }

    /// Returns the copied range, trimmed to end at the last non-empty cell.
    pub fn source(&self, range: CellRange) -> CellRange {
        let last_row = self.rows.last().copied().unwrap_or(range.first_row);
        CellRange { last_row, last_col: range.first_col + self.cols - 1, ..range }
    }
}

/// The destination of a paste, in which the content is repeated as tiles.
struct PasteTarget {
    mode: PasteMode,
    /// The rows to fill. Filtered-out rows are skipped.
    rows: Vec<usize>,
    cols: Range<usize>,
    /// Each tile's offset in `rows` and `cols`.
    tiles: Vec<(usize, usize)>,
}

impl PasteTarget {
    /// Lays out content with `size` rows and columns. It is repeated if `into` is an exact multiple of it,
    /// and always for formats. It is not repeated along entire rows or columns, since those are selected by
    /// clicking a header.
    fn new(sheet: &Sheet, into: CellRange, size: (usize, usize), mode: PasteMode) -> Result<Self, EditError> {
        let (rows, cols) = mode.orient((size.0.max(1), size.1.max(1)));
        let visible = |end| sheet.rows.unfiltered_positions(into.first_row..end);
        let height =
            if into.last_row + 1 == SHEET_ROWS_MAX { rows } else { visible(into.last_row + 1).count() };
        let width = if into.last_col + 1 == SHEET_COLS_MAX { cols } else { into.cols() };
        let fills = mode == PasteMode::Formats || height.is_multiple_of(rows) && width.is_multiple_of(cols);
        let (height, width) = if fills { (height.max(rows), width.max(cols)) } else { (rows, cols) };
        EditError::check_limit(height.saturating_mul(width), SHEET_CELLS_MAX)?;
        let tiles =
            (0..height).step_by(rows).flat_map(|row| (0..width).step_by(cols).map(move |col| (row, col)));
        // Content beyond the last row is rejected when it is written.
        let rows = visible(sheet.rows.len()).chain(SHEET_ROWS_MAX..).take(height).collect();
        Ok(PasteTarget { mode, rows, cols: into.first_col..into.first_col + width, tiles: tiles.collect() })
    }

    /// Returns the destination of the cell at `offset` in the content, unless its tile is cut off before it.
    fn position(&self, tile: (usize, usize), offset: (usize, usize)) -> Option<Position> {
        let (row, col) = self.mode.orient(offset);
        Some(Position { row: *self.rows.get(tile.0 + row)?, col: self.cols.clone().nth(tile.1 + col)? })
    }

    /// Returns the destinations of a cell in all tiles.
    fn positions(&self, at: Position) -> impl Iterator<Item = Position> {
        self.tiles.iter().filter_map(move |tile| self.position(*tile, (at.row, at.col)))
    }

    /// Returns the destination of a range, if all its cells were copied and stay adjacent.
    fn range(&self, tile: (usize, usize), copied: &Clipboard, range: CellRange) -> Option<CellRange> {
        let corner = |row, col| self.position(tile, copied.offset(row, col)?);
        let new = CellRange::between(
            corner(range.first_row, range.first_col)?,
            corner(range.last_row, range.last_col)?,
        );
        (new.cell_count() == range.cell_count()).then_some(new)
    }

    /// Returns a reference to the transposed copy of the cells that `old` refers to, unless it is absolute.
    fn transpose(&self, tile: (usize, usize), copied: &Clipboard, old: &Reference) -> Option<Reference> {
        old.try_map(|_, part| part.absolute.then_some(part)).is_none().then_some(())?;
        let new = self.range(tile, copied, old.into())?;
        let corner = |old: Corner, row, col| Corner {
            row: old.col.map(|part| AddressPart { position: row, ..part }),
            col: old.row.map(|part| AddressPart { position: col, ..part }),
        };
        let last = old.last.map(|last| corner(last, new.last_row, new.last_col));
        Some(Reference { first: corner(old.first, new.first_row, new.first_col), last })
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
        EditError::check_limit(range.cell_count(), SHEET_CELLS_MAX)?;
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
            results: BTreeMap::new(),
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
        match copied.cut.as_ref().filter(|cut| self.workbook.sheet(&cut.sheet).is_some()) {
            Some(cut) => self.move_cells(sheet, into.top_left(), cut),
            None => self.paste_copy(sheet, into, copied, PasteMode::All),
        }
    }

    /// Like [`Self::paste`], but never moves cells. In transposed formulas, references to copied cells follow
    /// those cells, while absolute references and references to other cells keep their targets.
    ///
    /// # Errors
    ///
    /// Same as [`Self::paste`].
    pub fn paste_copy(
        &mut self,
        sheet: &str,
        into: CellRange,
        copied: &Clipboard,
        mode: PasteMode,
    ) -> Result<SheetEdit, EditError> {
        if mode == PasteMode::Formats {
            self.add_step(StepKind::Format, sheet, into.bounding_union(&copied.paste_range(into)));
        }
        // A link is stored in the style, but is part of the content.
        let painted = |new: &Option<Style>, link| Style { link, ..new.clone().unwrap_or_default() };
        if let (PasteMode::Formats, [(_, new)]) = (mode, &copied.cells[..]) {
            return self.restyle(sheet, into, |old| *old = painted(new, old.link.take()));
        }
        let (here, formulas) = (self.sheet(sheet)?, self.copied_formulas(copied, mode)?);
        let target = PasteTarget::new(here, into, (copied.rows.len(), copied.cols), mode)?;
        let content =
            |n| copied.results.get(&n).filter(|_| mode == PasteMode::Values).unwrap_or(&copied.cells[n].0);
        check_length((0..copied.cells.len()).map(content), target.tiles.len())?;
        EditError::check_limit(
            target.tiles.len() * copied.merges.len(),
            SHEET_MERGES_MAX.saturating_sub(here.merges.len()),
        )?;
        let origin = self.workbook.sheet(&copied.sheet).filter(|it| it.id() != here.id()).map(Sheet::name);
        let (mut typed, mut styles, mut merges) = (Vec::new(), Vec::new(), Vec::new());
        for &tile in &target.tiles {
            let merged = copied.merges.iter().filter(|_| mode != PasteMode::Values);
            merges.extend(merged.filter_map(|merged| target.range(tile, copied, *merged)));
            for (n, (_, style)) in copied.cells.iter().enumerate() {
                let Some(to) = target.position(tile, (n / copied.cols, n % copied.cols)) else { continue };
                if mode == PasteMode::Formats {
                    let old = here.key_at(to.row, to.col).and_then(|key| here.style(key));
                    styles.push((
                        to,
                        old.or(style.as_ref()).map(|_| painted(style, old.and_then(|it| it.link.clone()))),
                    ));
                    continue;
                }
                let formula = formulas.get(&n).map(|(shown, from)| match mode {
                    PasteMode::Transposed => {
                        retarget(shown, origin, |old| target.transpose(tile, copied, old))
                    }
                    _ => formula::shift(
                        shown,
                        to.row as isize - from.row as isize,
                        to.col as isize - from.col as isize,
                    ),
                });
                typed.push((to, formula.transpose()?.map_or_else(|| content(n).clone(), CellInput::Formula)));
                styles.extend((mode != PasteMode::Values).then(|| (to, style.clone())));
            }
        }
        let mut edit = self.begin();
        // Write the content first, because it is the only part that can be rejected.
        self.write_entries(&mut edit, sheet, typed)?;
        self.add_copy_steps(sheet, &styles);
        self.replace_cell_styles(&mut edit, sheet, styles)?;
        self.write_merges(&mut edit, sheet, &merges)?;
        self.add_format_steps(&edit);
        Ok(edit)
    }

    /// Returns the current text and position of the copied formulas, since rows or columns may have moved
    /// after the copy. Fails if the cell contents have also changed, because sorting rewrites formulas and
    /// the result would be unreliable.
    fn copied_formulas(
        &self,
        copied: &Clipboard,
        mode: PasteMode,
    ) -> Result<BTreeMap<usize, (String, Position)>, EditError> {
        let mut formulas = BTreeMap::new();
        let has_formulas = matches!(mode, PasteMode::All | PasteMode::Transposed);
        for (n, FormulaSource { cell, formula }) in copied.sources.iter().filter(|_| has_formulas) {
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
            let is_current = is_same || now == *shown;
            if (!is_current || mode == PasteMode::Transposed) && has_moved() {
                return Err(EditError::CopyAgain);
            }
            let text = if is_current { now } else { shown.clone() };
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
        self.paste_external(sheet, into, text, None, PasteMode::All)
    }

    /// Pastes the HTML tables from another app, using exact values where the HTML provides them. Falls back
    /// to `text` if there is no table.
    ///
    /// # Errors
    ///
    /// Same as [`Self::paste_text`].
    pub fn paste_external(
        &mut self,
        sheet: &str,
        into: CellRange,
        text: &str,
        html: Option<&str>,
        mode: PasteMode,
    ) -> Result<SheetEdit, EditError> {
        let (here, context) = (self.sheet(sheet)?, self.workbook.input_context());
        let table = PastedTable::from_html(html.unwrap_or_default(), context)?;
        let mut table = table.map_or_else(|| PastedTable::from_text(text, context), Ok)?;
        match mode {
            PasteMode::Values => table.styles.clear(),
            PasteMode::Formats => table.cells.clear(),
            PasteMode::All | PasteMode::Transposed => {}
        }
        let target = PasteTarget::new(here, into, (table.rows, table.cols), mode)?;
        check_length(table.cells.iter().map(|(_, cell)| cell), target.tiles.len())?;
        let placed =
            table.cells.iter().flat_map(|(at, typed)| target.positions(*at).map(|to| (to, typed.clone())));
        let placed = placed.map(|(at, typed)| match here.key_at(at.row, at.col) {
            Some(key) if !table.exact => (at, as_percentage(here.number_format(key), typed)),
            _ => (at, typed),
        });
        let placed = placed.collect();
        let mut edit = self.begin();
        self.enter_content(&mut edit, sheet, placed)?;
        let here = self.sheet(sheet)?;
        let looks =
            table.styles.iter().flat_map(|(at, style)| target.positions(*at).map(move |to| (to, style)));
        let looks = looks.filter_map(|(at, style)| {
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
    range.trimmed_to(Position { row: rows, col: cols })
}

/// Replaces a formula's references to its own sheet with the results of `map`. Those for which it returns
/// `None` keep their cells, on the sheet named `origin` if the formula moves to another sheet.
fn retarget(
    shown: &str,
    origin: Option<&str>,
    map: impl Fn(&Reference) -> Option<Reference>,
) -> Result<String, FormulaError> {
    let mut out = String::new();
    for token in scan(shown)? {
        match token {
            FormulaToken::Reference { sheet: None, target, .. } => {
                let new = map(&target);
                origin.filter(|_| new.is_none()).inspect(|name| push_sheet_name(&mut out, name));
                new.unwrap_or(target).write(&mut out);
            }
            FormulaToken::Reference { typed: text, .. } | FormulaToken::Text(text) => out.push_str(text),
        }
    }
    Ok(out)
}

/// Rejects a fill whose text exceeds the size limit of a cell or a message.
pub(super) fn check_length<'a>(
    cells: impl Iterator<Item = &'a CellInput>,
    copies: usize,
) -> Result<(), EditError> {
    let length = |cell: &CellInput| match cell {
        CellInput::Text(text) if text.len() > CELL_TEXT_BYTES_MAX => usize::MAX,
        CellInput::Text(text) | CellInput::Formula(text) => text.len(),
        CellInput::Nothing | CellInput::Number(..) | CellInput::Bool(_) => 0,
    };
    let bytes = cells.map(length).fold(0, usize::saturating_add).saturating_mul(copies);
    if bytes > LONG_MESSAGE_BYTES_MAX { Err(EditError::TooLarge) } else { Ok(()) }
}

impl From<TooLarge> for EditError {
    fn from(TooLarge: TooLarge) -> EditError {
        EditError::TooLarge
    }
}
