//! Command size limits, checked before any work is done.

use rustidocs_calc::Values;
use rustidocs_sheet::exchange::pasted::split_field;
use rustidocs_sheet::{
    Axis, Cell, CellRange, Condition, EditError, PasteMode, PersonalFilters, Position, Sheet, SheetAction,
    StyleChange,
};
use shared::limits::{
    CELL_TEXT_BYTES_MAX, FILTER_BYTES_MAX, LONG_MESSAGE_BYTES_MAX, SHEET_ACTION_CELLS_MAX,
    SHEET_ACTION_LINES_MAX, SHEET_CELLS_MAX, SHEET_MESSAGE_BYTES_MAX, SHEET_SIZE_RUNS_MAX, STYLE_BYTES_MAX,
    VIEWER_FILTERED_ROWS_MAX,
};

use crate::outcome::CommandRejection;

/// Maximum number of cells a web client can copy, which is as many as it can paste. The service keeps each
/// client's copied cells in memory until that client copies again.
const COPIED_CELLS_MAX: usize = SHEET_ACTION_CELLS_MAX;

/// Maximum size in bytes of the text that an action can generate before its exact length is checked.
const MADE_BYTES_MAX: usize = 4 * LONG_MESSAGE_BYTES_MAX;

/// Maximum total size in bytes of a user's filter conditions. The service stores them separately for each web
/// client.
const OWN_FILTER_BYTES_MAX: usize = 4 * FILTER_BYTES_MAX;

/// Limits on a user's commands. Exceeding them fails with [`EditError::TooLarge`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CommandLimits {
    /// A single-user process, such as the desktop app. Only the workbook limits apply.
    Alone,
    /// A multi-user process, such as the service. Memory is shared, and a running command blocks other users.
    Shared,
}

impl CommandLimits {
    /// Maximum number of cells one command can change.
    pub fn max_cells(self) -> usize {
        match self {
            CommandLimits::Alone => SHEET_CELLS_MAX,
            CommandLimits::Shared => SHEET_ACTION_CELLS_MAX,
        }
    }

    pub(crate) fn check(self, sheet: &Sheet, action: &SheetAction) -> Result<(), CommandRejection> {
        self.check_if_shared(|| match action {
            SheetAction::Toggle(selection, _) => check_formatted_cell_count(selection.range()),
            SheetAction::Format(range, change) => check_style(change).and(check_formatted_cell_count(*range)),
            SheetAction::Merge(range) => check_formatted_cell_count(*range),
            SheetAction::Fill(range, _) => {
                let (row, col) = sheet.used_extent();
                self.check_cells(range.trimmed_to(Position { row, col }).cell_count())
            }
            SheetAction::Insert(lines)
            | SheetAction::Delete(lines)
            | SheetAction::Hide(lines)
            | SheetAction::Show(lines)
            | SheetAction::Resize(lines, _)
            | SheetAction::Move(lines, _) => check(lines.count <= SHEET_ACTION_LINES_MAX),
            SheetAction::Replace(replacement) => {
                check_replacement(&replacement.query.text, &replacement.with)
            }
            SheetAction::Autofill(from, into, _) => check_fill(sheet, *from, *into),
            _ => Ok(()),
        })
    }

    pub(crate) fn check_cells(self, cells: usize) -> Result<(), CommandRejection> {
        self.check_if_shared(|| check(cells <= SHEET_ACTION_CELLS_MAX))
    }

    /// Rejects input that would be repeated in too many cells, or would add up to too much text.
    pub(crate) fn check_repeated_input(self, range: CellRange, text: &str) -> Result<(), CommandRejection> {
        let cells = range.cell_count();
        check(cells <= self.max_cells() && cells.saturating_mul(text.len()) <= MADE_BYTES_MAX)
    }

    pub(crate) fn check_copy(
        self,
        sheet: &Sheet,
        values: &Values,
        range: CellRange,
    ) -> Result<(), CommandRejection> {
        self.check_if_shared(|| check_copy(sheet, values, range))
    }

    pub(crate) fn check_paste(
        self,
        into: CellRange,
        text: &str,
        html: Option<&str>,
        mode: PasteMode,
    ) -> Result<(), CommandRejection> {
        self.check_if_shared(|| {
            check_paste(into, TableSize::from_text(text).with_html(html.unwrap_or_default()), mode)
        })
    }

    pub(crate) fn check_paint(self, into: CellRange, tile: CellRange) -> Result<(), CommandRejection> {
        let size = TableSize { rows: tile.rows(), cols: tile.cols(), cells: tile.cell_count() };
        self.check_if_shared(|| check_paste(into, size, PasteMode::Formats))
    }

    pub(crate) fn check_filters(self, sheet: &Sheet, own: &PersonalFilters) -> Result<(), CommandRejection> {
        self.check_if_shared(|| check_filters(sheet, own))
    }

    fn check_if_shared(
        self,
        check: impl FnOnce() -> Result<(), CommandRejection>,
    ) -> Result<(), CommandRejection> {
        if self == CommandLimits::Shared { check() } else { Ok(()) }
    }
}

fn check(fits: bool) -> Result<(), CommandRejection> {
    if fits { Ok(()) } else { Err(EditError::TooLarge.into()) }
}

/// Rejects a command that formats too many individual cells. Formatting an entire row or column requires only
/// a single style.
fn check_formatted_cell_count(range: CellRange) -> Result<(), CommandRejection> {
    check(match (range.rows() == Axis::Row.count(), range.cols() == Axis::Col.count()) {
        (true, true) => true,
        (true, false) => range.cols() <= SHEET_ACTION_CELLS_MAX,
        (false, true) => range.rows() <= SHEET_ACTION_CELLS_MAX,
        (false, false) => range.cell_count() <= SHEET_ACTION_CELLS_MAX,
    })
}

/// Rejects personal filters that are too large for the web client or the service to handle.
fn check_filters(sheet: &Sheet, own: &PersonalFilters) -> Result<(), CommandRejection> {
    let rows: usize = own.values().map(|own| own.hidden.len()).sum();
    let hidden = own.get(sheet.id()).map(|own| own.hidden.iter()).into_iter().flatten();
    let mut places: Vec<usize> = hidden.filter_map(|row| sheet.rows().position(*row)).collect();
    places.sort_unstable();
    let runs = places.chunk_by(|one, other| one + 1 == *other).count();
    let bytes = |condition: &Condition| match condition {
        Condition::Values(texts) | Condition::Except(texts) => {
            texts.iter().map(|text| text.len() + size_of::<String>()).sum::<usize>()
        }
        Condition::Contains(text) => text.len(),
        _ => 0,
    };
    let bytes: usize = own.values().flat_map(|own| own.filter.conditions.values()).map(bytes).sum();
    check(rows <= VIEWER_FILTERED_ROWS_MAX && runs <= SHEET_SIZE_RUNS_MAX && bytes <= OWN_FILTER_BYTES_MAX)
}

/// Rejects a copy that has too many cells, or more text than a web client can paste. Number formats count
/// toward the limit, since a short number can have a long format.
fn check_copy(sheet: &Sheet, values: &Values, range: CellRange) -> Result<(), CommandRejection> {
    let range = range.trimmed_to(values.used_extent(sheet));
    check(range.cell_count() <= COPIED_CELLS_MAX)?;
    let mut bytes = 0;
    for at in range.positions() {
        let Some(key) = sheet.key_at(at.row, at.col) else { continue };
        if let Some(Cell::Formula(text)) = sheet.cell(key) {
            bytes += text.len();
        }
        bytes += max_html_len(&values.display_text(sheet, key));
        bytes += sheet.number_format(key).map_or(0, max_html_len);
        check(bytes <= SHEET_MESSAGE_BYTES_MAX)?;
    }
    Ok(())
}

/// Rejects a paste that would fill too many cells. The clipboard content is repeated to fill the selection,
/// except that entire rows and columns are only filled up to the size of that content.
fn check_paste(into: CellRange, size: TableSize, mode: PasteMode) -> Result<(), CommandRejection> {
    let ((rows, cols), cells) = (mode.orient((size.rows, size.cols)), size.cells);
    if mode == PasteMode::Formats {
        check_formatted_cell_count(into)?;
    }
    let (down, across) = (into.last_row + 1 == Axis::Row.count(), into.last_col + 1 == Axis::Col.count());
    let (height, width) = (if down { rows } else { into.rows() }, if across { cols } else { into.cols() });
    // Formats are repeated even if the selection is narrower or shorter than the content.
    let (height, width) =
        if mode == PasteMode::Formats { (height.max(rows), width.max(cols)) } else { (height, width) };
    check(height.saturating_mul(width).max(cells) <= SHEET_ACTION_CELLS_MAX)
}

/// Rejects a fill operation that would write too many cells or too much text.
fn check_fill(sheet: &Sheet, from: CellRange, into: CellRange) -> Result<(), CommandRejection> {
    let (row, col) = sheet.used_extent();
    let [from, into] = [from, into].map(|range| range.trimmed_to(Position { row, col }));
    check(from.cell_count().max(into.cell_count()) <= SHEET_ACTION_CELLS_MAX)?;
    let length = |at: Position| match sheet.cell_at(at.row, at.col) {
        Some(Cell::Text(text) | Cell::Formula(text)) => text.len(),
        _ => 0,
    };
    let bytes: usize = from.positions().map(length).sum();
    let copies = into.cell_count() / from.cell_count().max(1) + 1;
    check(bytes.saturating_mul(copies) <= MADE_BYTES_MAX)
}

/// Rejects replacement text that is long enough to exhaust memory if a cell contains many matches.
fn check_replacement(text: &str, with: &str) -> Result<(), CommandRejection> {
    let bytes = (CELL_TEXT_BYTES_MAX / text.len().max(1)).saturating_mul(with.len());
    check(bytes <= MADE_BYTES_MAX)
}

/// Rejects an invalid style before it is applied to many cells.
fn check_style(change: &StyleChange) -> Result<(), CommandRejection> {
    let text = match change {
        StyleChange::Color(text)
        | StyleChange::Fill(text)
        | StyleChange::Number(text)
        | StyleChange::Font(text) => text.as_ref(),
        StyleChange::Borders(_, line) => line.as_ref().and_then(|line| line.color.as_ref()),
        _ => None,
    };
    let fits = text.is_none_or(|text| text.len() <= STYLE_BYTES_MAX);
    check(fits)
}

/// Estimated size of a table on the clipboard. May slightly overestimate, but never underestimates.
struct TableSize {
    rows: usize,
    cols: usize,
    cells: usize,
}

impl TableSize {
    /// Counts the fields in tab-separated text. Quoted fields can contain tabs and newlines.
    fn from_text(text: &str) -> TableSize {
        let mut rest = text.strip_suffix('\n').unwrap_or(text);
        let (mut table, mut col) = (TableSize { rows: 1, cols: 1, cells: 1 }, 1);
        loop {
            let mut after = split_field(rest, '\t').1.chars();
            match after.next() {
                Some('\t') => col += 1,
                Some(_) => (table.rows, col) = (table.rows + 1, 1),
                None => return table,
            }
            (table.cols, table.cells) = (table.cols.max(col), table.cells + 1);
            rest = after.as_str();
        }
    }

    /// Updates the size estimate by counting the tags in the clipboard HTML, because an HTML table takes
    /// precedence over plain text when pasting.
    fn with_html(self, html: &str) -> TableSize {
        let count =
            |name: &[u8]| html.as_bytes().windows(3).filter(|tag| tag.eq_ignore_ascii_case(name)).count();
        let (rows, cells) = (count(b"<tr"), count(b"<td") + count(b"<th"));
        let cols = cells.div_ceil(rows.max(1));
        TableSize { rows: self.rows.max(rows), cols: self.cols.max(cols), cells: self.cells.max(cells) }
    }
}

/// Returns a string's maximum length in HTML, where some characters become entities such as `&quot;`.
fn max_html_len(text: &str) -> usize {
    let length = |byte| if matches!(byte, b'&' | b'<' | b'>' | b'"' | b'\n') { "&quot;".len() } else { 1 };
    text.bytes().map(length).sum()
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::SheetDocument;
    use rustidocs_sheet::action::{DimensionRange, FontStyle};

    use super::*;

    fn range(one: &str, other: &str) -> CellRange {
        CellRange::between(Position::from_a1(one).unwrap(), Position::from_a1(other).unwrap())
    }

    #[test]
    fn action_on_too_many_rows_or_cells_is_rejected() {
        let document = SheetDocument::new(7).unwrap();
        let fits = |action| CommandLimits::Shared.check(&document.workbook().sheets()[0], &action).is_ok();
        let insert = |count| SheetAction::Insert(DimensionRange { axis: Axis::Row, at: 0, count });
        assert!(fits(insert(10_000)) && !fits(insert(10_001)));
        let bold = |last| SheetAction::Toggle(range("A1", last).into(), FontStyle::Bold);
        assert!(fits(bold("A100000")) && !fits(bold("B100000")));
        assert!(
            fits(bold("B1048576")) && fits(bold("XFD1048576")),
            "formatting whole columns should be allowed"
        );
        let fill = |last| SheetAction::Fill(range("A1", last), Axis::Row);
        assert!(fits(fill("J10000")) && !fits(fill("K10000")));
    }

    #[test]
    fn copying_too_many_cells_or_too_much_text_is_rejected() {
        let mut document = SheetDocument::new(7).unwrap();
        document.paste_text("s0", range("A1", "A1"), &"1\n".repeat(COPIED_CELLS_MAX + 1)).unwrap();
        let copies = |document: &SheetDocument, range| {
            let (sheet, values) = (document.workbook().sheet("s0").unwrap(), Values::default());
            check_copy(sheet, &values, range).is_ok()
        };
        assert!(copies(&document, range("A1", "A100000")));
        assert!(!copies(&document, range("A1", "A100001")));
        assert!(!copies(&document, range("A1", "A1048576")), "a whole column should be too large to copy");
        let long = format!("\"{}\"0", "x".repeat(900));
        document
            .restyle("s0", range("A1", "A10000"), |style| style.number_format = Some(long.clone()))
            .unwrap();
        assert!(copies(&document, range("A1", "A1000")));
        assert!(!copies(&document, range("A1", "A10000")), "18 MB");
    }

    #[test]
    fn actions_cannot_generate_oversized_text() {
        let mut document = SheetDocument::new(7).unwrap();
        let first = Position::default();
        document.enter_input("s0", first, &"x".repeat(100_000)).unwrap();
        let sheet = document.workbook().sheet("s0").unwrap();
        assert!(check_fill(sheet, CellRange::cell(first), range("A1", "A99")).is_ok());
        assert!(check_fill(sheet, CellRange::cell(first), range("A1", "A9999")).is_err(), "1 GB");
        assert!(check_fill(sheet, range("A1", "Z9999"), range("A1", "A2")).is_err());
        assert!(check_replacement("a", &"b".repeat(1_000)).is_ok());
        assert!(check_replacement("a", &"b".repeat(10_000)).is_err());
        let fill = |length: usize| check_style(&StyleChange::Fill(Some("#".repeat(length))));
        assert!(fill(7).is_ok() && fill(1_000_000).is_err());
    }

    #[test]
    fn paste_that_fills_too_many_cells_is_rejected() {
        let check_paste = |into, text: &str, html: Option<&str>| {
            CommandLimits::Shared.check_paste(into, text, html, PasteMode::All)
        };
        let fits = |into, text: &str| check_paste(into, text, None).is_ok();
        let lines = "1\t2\r\n".repeat(40_000);
        assert!(fits(range("A1", "A1"), &lines) && fits(range("A1", "B1048576"), &lines));
        assert!(!fits(range("A1", "D1048576"), &lines), "two copies side by side should not fit");
        assert!(!fits(range("A1", "A1"), &lines.repeat(2)));
        assert!(fits(range("A1", "XFD5000"), "x") && !fits(range("A1", "XFD5000"), &"x\t".repeat(30)));
        assert!(fits(range("A1", "J1048576"), &format!("\"{lines}\"")), "a single multiline cell should fit");
        assert!(
            !fits(range("A1", "J1048576"), &format!("\"{lines}")),
            "text with an unclosed quote should not fit"
        );
        assert!(fits(range("A1", "XFD1048576"), "x") && !fits(range("A1", "Z9999"), "x"));
        let html = format!("<table>{}</table>", "<TR><td>1</td></TR>".repeat(50_000));
        assert!(check_paste(range("A1", "A1"), "x", Some(&html)).is_ok());
        assert!(check_paste(range("A1", "C1048576"), "x", Some(&html)).is_err());
    }
}
