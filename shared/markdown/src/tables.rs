//! Table commands. They never pad cells to align the pipes, because padding from concurrent edits would
//! accumulate.

use std::ops::Range;

use crate::edit::MarkdownEdit;
use crate::inline;
use crate::lines::{self, leading_run_len};
use crate::spans::{Span, SpanKind, spans};

const EMPTY_TABLE: &str = "|  |  |  |\n| --- | --- | --- |\n|  |  |  |";

/// An empty cell with its closing pipe.
const EMPTY_CELL: &str = "  |";

/// The cell inserted for a new column. It includes the leading pipe, so that commands never have to modify a
/// row's closing pipe.
pub(crate) const NEW_CELL: &str = "|  ";

/// The index of the delimiter row, which is never shown.
const DELIMITER: usize = 1;

/// The alignment of a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Align {
    /// `---` or `:--`.
    Left,
    /// `:-:`.
    Center,
    /// `--:`.
    Right,
}

impl Align {
    pub(crate) fn from_delimiter(dashes: &str) -> Align {
        match (dashes.trim().starts_with(':'), dashes.trim().ends_with(':')) {
            (true, true) => Align::Center,
            (false, true) => Align::Right,
            (_, false) => Align::Left,
        }
    }

    /// The fraction of a cell's unused width to place before its content.
    pub fn left_padding(self, free: usize) -> usize {
        match self {
            Align::Left => 0,
            Align::Center => free / 2,
            Align::Right => free,
        }
    }
}

/// Returns the cells of a row that starts with a pipe. Any text after the last pipe also counts as a cell.
pub(crate) fn cells(text: &str, row: Range<usize>) -> Vec<Range<usize>> {
    let pipes = text[row.clone()].match_indices('|').map(|(at, _)| row.start + at);
    let mut ends: Vec<usize> = pipes.filter(|at| !text[..*at].ends_with('\\')).collect();
    if ends.last().is_some_and(|last| !text[last + 1..row.end].trim().is_empty()) {
        ends.push(row.end);
    }
    ends.windows(2).map(|ends| ends[0] + 1..ends[1]).collect()
}

/// A cell's trimmed content range. For an empty cell, the position after the first space.
pub(crate) fn content(text: &str, cell: &Range<usize>) -> Range<usize> {
    let plain = text[cell.clone()].trim_matches(' ');
    let start = cell.start
        + if plain.is_empty() { cell.len().min(1) } else { leading_run_len(&text[cell.clone()], " ") };
    start..start + plain.len()
}

pub(crate) fn is_row(line: &str) -> bool {
    line.trim_start_matches(' ').starts_with('|')
}

pub(crate) fn is_delimiter_row(line: &str) -> bool {
    is_row(line) && line.contains('-') && leading_run_len(line, "|-: ") == line.len()
}

/// Returns the end of the line that contains a position, or the end of the table if that line is part of a
/// table.
pub(crate) fn end_of_block(text: &str, at: usize) -> usize {
    let rows = lines::starting_at(text, at).take_while(|line| is_row(&text[line.clone()]));
    rows.last().unwrap_or_else(|| lines::at(text, at)).end
}

/// Inserts a table below the caret. The inserted text includes the surrounding line breaks, so concurrently
/// inserted tables do not merge.
pub(crate) fn insert(edit: &mut MarkdownEdit) -> Option<()> {
    Table::at(&edit.text, edit.selection.head).is_none().then_some(())?;
    let end = end_of_block(&edit.text, edit.selection.head);
    let at = end + usize::from(edit.text[end..].starts_with("\n\n"));
    let (left, right) = edit.text.split_at(at);
    let before = if left.is_empty() { "" } else { &"\n\n"[usize::from(left.ends_with('\n'))..] };
    let after = &"\n\n"[usize::from(before == "\n" && right.starts_with('\n'))..];
    edit.insert(at, &format!("{before}{EMPTY_TABLE}{after}"));
    let first = at + before.len() + "| ".len();
    edit.select(first..first);
    Some(())
}

/// Selects the next or previous cell. Moving past the last cell adds a row.
pub(crate) fn select_adjacent_cell(edit: &mut MarkdownEdit, forward: bool) -> Option<()> {
    Table::at(&edit.text, edit.selection.head)?;
    inline::exit_formatting(edit);
    let table = Table::at(&edit.text, edit.selection.head)?;
    table.select(edit, table.neighbor(forward).unwrap_or_default())
}

/// Selects the cell below, or exits the table if the caret is in an empty last row.
pub(crate) fn select_cell_below(edit: &mut MarkdownEdit) -> Option<()> {
    let table = Table::at(&edit.text, edit.selection.head)?;
    let line = table.rows[table.row].clone();
    if edit.selection.head == line.start || edit.selection.head == line.end {
        return None;
    }
    if table.row + 1 == table.rows.len() && leading_run_len(&edit.text[line.clone()], "| ") == line.len() {
        edit.replace(line, "\n");
        return Some(());
    }
    table.select(edit, (table.row.max(DELIMITER) + 1, table.column))
}

pub(crate) fn insert_row(edit: &mut MarkdownEdit, is_below: bool) -> Option<()> {
    let table = Table::at(&edit.text, edit.selection.head)?;
    let row = (table.row + usize::from(is_below)).max(DELIMITER + 1);
    table.add_row(edit, row);
    select_cell(edit, table.rows[0].start, (row, table.column))
}

pub(crate) fn insert_column(edit: &mut MarkdownEdit, is_right: bool) -> Option<()> {
    let table = Table::at(&edit.text, edit.selection.head)?;
    let column = table.column + usize::from(is_right);
    for (index, row) in table.rows.iter().enumerate().rev() {
        let at = *table.complete_row(edit, row.start).get(column)?;
        edit.insert(at, if index == DELIMITER { "| --- " } else { NEW_CELL });
    }
    select_cell(edit, table.rows[0].start, (table.row, column))
}

/// Swaps a row with its neighbor. The swap always copies the lower row, so two users who make the same swap
/// insert the same text at the same position.
pub(crate) fn move_row(edit: &mut MarkdownEdit, is_down: bool) -> Option<()> {
    let table = Table::at(&edit.text, edit.selection.head)?;
    let lower = Some(table.row + usize::from(is_down)).filter(|row| *row > DELIMITER + 1)?;
    move_text_back(edit, [table.rows[lower - 2].end, table.rows[lower - 1].end, table.rows.get(lower)?.end]);
    table.place_caret(edit, (lower - usize::from(!is_down), table.column))
}

pub(crate) fn move_column(edit: &mut MarkdownEdit, is_right: bool) -> Option<()> {
    let table = Table::at(&edit.text, edit.selection.head)?;
    let right = Some(table.column + usize::from(is_right)).filter(|it| (1..table.columns).contains(it))?;
    for row in table.rows.iter().rev() {
        let pipes = table.complete_row(edit, row.start);
        move_text_back(edit, *pipes.get(right - 1..)?.first_chunk()?);
    }
    table.place_caret(edit, (table.row, right - usize::from(!is_right)))
}

/// Moves the text from `start` to `end` to an earlier position.
fn move_text_back(edit: &mut MarkdownEdit, [to, start, end]: [usize; 3]) {
    let text = edit.text[start..end].to_owned();
    edit.replace_all(vec![(to..to, &text), (start..end, "")]);
}

pub(crate) fn delete_row(edit: &mut MarkdownEdit) -> Option<()> {
    let table = Table::at(&edit.text, edit.selection.head).filter(|table| table.row > DELIMITER)?;
    edit.replace(table.rows[table.row - 1].end..table.rows[table.row].end, "");
    let row = table.row.min(table.rows.len() - 2);
    table.place_caret(edit, (if row == DELIMITER { 0 } else { row }, table.column))
}

pub(crate) fn delete_column(edit: &mut MarkdownEdit) -> Option<()> {
    let table = Table::at(&edit.text, edit.selection.head)?;
    if table.columns == 1 {
        edit.replace(table.rows[0].start..table.rows.last()?.end, "");
        return Some(());
    }
    for row in table.rows.iter().rev() {
        let [start, end] = *table.complete_row(edit, row.start).get(table.column..)?.first_chunk()?;
        edit.replace(start..end, "");
    }
    table.place_caret(edit, (table.row, table.column.min(table.columns - 2)))
}

/// Keeps the caret in the same cell after another user has moved or deleted rows or columns. `from` is the
/// caret's position in the old text (`before`), and `to` is its position after the change. Returns `None`
/// outside tables.
pub fn keep_caret_in_cell(before: &str, from: usize, text: &str, to: usize) -> Option<usize> {
    let (old, new) = (Table::at(before, from)?, Table::at(text, to)?);
    let cell = enclosing_cell(before, old.rows[old.row].clone(), from..from)?;
    let heading = old.content(before, (0, old.column)).map(|it| &before[it]);
    let is_known = |cell: &Range<usize>| {
        before[old.rows[old.row].clone()].contains(&format!("|{}|", &text[cell.clone()]))
    };
    let rows = new.rows.iter().map(|row| cells(text, row.clone())).filter(|row| row.iter().all(is_known));
    let same = rows.flat_map(|row| row.into_iter().enumerate()).filter(|(column, other)| {
        text[other.clone()] == before[cell.clone()]
            && new.content(text, (0, *column)).map(|it| &text[it]) == heading
    });
    let carets = same.map(|(_, other)| other.start + from - cell.start);
    carets.min_by_key(|at| at.abs_diff(to)).or_else(|| caret_in_cell(text, None, to))
}

pub(crate) fn align(edit: &mut MarkdownEdit, align: Align) -> Option<()> {
    let table = Table::at(&edit.text, edit.selection.head)?;
    let cell = table.content(&edit.text, (DELIMITER, table.column))?;
    let (first, last) = edit.text[cell.clone()].find('-').zip(edit.text[cell.clone()].rfind('-'))?;
    // The repair of concurrent alignments relies on the leading colon being inserted first.
    edit.replace_all(vec![
        (cell.start..cell.start + first, if align == Align::Center { ":" } else { "" }),
        (cell.start + last + 1..cell.end, if align == Align::Left { "" } else { ":" }),
    ]);
    Some(())
}

/// Intercepts Backspace (or Delete, if `forward` is set) when it would remove a cell border.
pub(crate) fn protect_cell_border(edit: &mut MarkdownEdit, forward: bool) -> Option<()> {
    let at = Some(edit.selection.head).filter(|at| *at == edit.selection.anchor)?;
    let table = Table::at(&edit.text, at).filter(|table| table.row != DELIMITER)?;
    let (content, row) = (table.content(&edit.text, (table.row, table.column))?, &table.rows[table.row]);
    let is_at_border =
        if forward { at >= content.end && at < row.end } else { at <= content.start || at == row.end };
    let caret = at.clamp(content.start, content.end);
    (is_at_border || (forward && at == row.start)).then(|| edit.select(caret..caret))
}

/// Intercepts Backspace (or Delete, if `forward` is set) when it would remove the blank line between a table
/// and the text next to it, which would merge that text into the table. The caret skips the line instead.
pub(crate) fn protect_margin(edit: &mut MarkdownEdit, forward: bool) -> Option<()> {
    let (text, at) = (&edit.text, Some(edit.selection.head).filter(|at| *at == edit.selection.anchor)?);
    let gap = text[..at].trim_end_matches('\n').len()..at + leading_run_len(&text[at..], "\n");
    let [near, far] = if forward { [gap.start, gap.end] } else { [gap.end, gap.start] };
    let is_needed = gap.start > 0 && gap.end < text.len() && gap.len() <= "\n\n".len();
    (is_needed && at != far).then_some(())?;
    Table::at(text, far).or_else(|| Table::at(text, near))?;
    let caret = caret_in_cell(text, None, far).unwrap_or(far);
    edit.select(caret..caret);
    Some(())
}

/// Adjusts text typed or pasted at `at` so that it does not split a table cell or become part of the table
/// above. Returns `None` if no adjustment is needed.
pub fn fit_to_table(text: &str, at: usize, inserted: &str) -> Option<String> {
    let previous = text.get(..at)?.chars().next_back()?;
    let is_near = |span: &Span| span.range.start < at && at <= span.range.end + 1;
    let grid = spans(text, at - 1..at, Some([at; 2]))
        .into_iter()
        .find(|it| matches!(it.kind, SpanKind::Grid(_)) && is_near(it))?;
    if at >= grid.range.end {
        let gap = if previous == '\n' { "\n" } else { "\n\n" };
        return (!inserted.starts_with(['|', '\n', ' '])).then(|| format!("{gap}{inserted}"));
    }
    enclosing_cell(text, lines::at(text, at), at..at)?;
    let escaped = inserted.replace('\n', " ").replace("\\|", "|").replace('|', "\\|");
    let fitted = escaped
        .strip_prefix('\\')
        .filter(|_| previous == '\\' && inserted.starts_with('|'))
        .unwrap_or(&escaped);
    (fitted != inserted).then(|| fitted.to_owned())
}

/// Returns the cell in a row that contains `range`, unless that cell has no closing pipe yet.
pub(crate) fn enclosing_cell(text: &str, row: Range<usize>, range: Range<usize>) -> Option<Range<usize>> {
    let mut closed = cells(text, row.clone()).into_iter().filter(|cell| cell.end < row.end);
    closed.find(|cell| cell.start <= range.start && range.end <= cell.end)
}

/// Moves the caret out of a table's hidden markup and into a cell. `to` is the caret's new position, and
/// `from` is its previous position if it was moved with the keyboard. Returns `None` outside tables.
pub fn caret_in_cell(text: &str, from: Option<usize>, to: usize) -> Option<usize> {
    let table = Table::at(text, to)?;
    let (start, end) = (table.rows[0].start, table.rows.last()?.end);
    let clamp = |cell| table.content(text, cell).map(|content| to.clamp(content.start, content.end));
    let row = match table.row {
        DELIMITER if from.is_some_and(|from| from < to) => DELIMITER + 1,
        DELIMITER => 0,
        row => row,
    };
    let below = (end + 1).min(text.len());
    // Users must be able to type before a table at the start of the document, and after a table at the end.
    if to == 0 || to == text.len() {
        return Some(to);
    }
    let old = from.filter(|from| start < *from && *from < end).and_then(|from| Table::at(text, from));
    let Some((old, from)) = old.zip(from) else { return clamp((row, table.column)) };
    if old.row != table.row {
        return clamp((row, old.column)).or_else(|| clamp((row, table.column))).or(Some(below));
    }
    let content = old.content(text, (old.row, old.column))?;
    let next = |forward| old.neighbor(forward).and_then(|cell| old.content(text, cell));
    if to > from && from >= content.end && (to == from + 1 || to < table.rows[old.row].end) {
        return Some(next(true).map_or(below, |next| next.start));
    }
    if to < from && from <= content.start && (to + 1 == from || to > table.rows[old.row].start) {
        return Some(next(false).map_or(start.saturating_sub(1), |previous| previous.end));
    }
    clamp((row, old.column))
}

/// A table and its current cell.
struct Table {
    rows: Vec<Range<usize>>,
    row: usize,
    column: usize,
    columns: usize,
}

impl Table {
    fn at(text: &str, at: usize) -> Option<Table> {
        text.get(at..)?;
        let rows = lines::block(text, at, is_row);
        let row = rows.iter().position(|row| row.start <= at && at <= row.end)?;
        let delimiter = rows.get(DELIMITER).filter(|line| is_delimiter_row(&text[(*line).clone()]))?;
        let (columns, own) = (cells(text, delimiter.clone()).len(), cells(text, rows[row].clone()));
        let last = columns.min(own.len()).saturating_sub(1);
        Some(Table { column: own.iter().filter(|cell| cell.end < at).count().min(last), rows, row, columns })
    }

    fn content(&self, text: &str, (row, column): (usize, usize)) -> Option<Range<usize>> {
        Some(content(text, cells(text, self.rows.get(row)?.clone()).get(column)?))
    }

    /// Returns the row and column of the next or previous cell. The row may not exist yet.
    fn neighbor(&self, forward: bool) -> Option<(usize, usize)> {
        let Table { row, column, columns, .. } = *self;
        match forward {
            true if row != DELIMITER && column + 1 < columns => Some((row, column + 1)),
            true => Some((row.max(DELIMITER) + 1, 0)),
            false if row != DELIMITER && column > 0 => Some((row, column - 1)),
            false => Some((if row == DELIMITER + 1 { 0 } else { row.checked_sub(1)? }, columns - 1)),
        }
    }

    /// Selects a cell, and creates it if necessary.
    fn select(&self, edit: &mut MarkdownEdit, (row, column): (usize, usize)) -> Option<()> {
        match self.rows.get(row) {
            Some(line) => drop(self.complete_row(edit, line.start)),
            None => self.add_row(edit, row),
        }
        select_cell(edit, self.rows[0].start, (row, column))
    }

    /// Moves the caret to the end of the given cell in the updated table, if that cell exists.
    fn place_caret(&self, edit: &mut MarkdownEdit, cell: (usize, usize)) -> Option<()> {
        select_cell(edit, self.rows[0].start, cell);
        edit.selection.anchor = edit.selection.head;
        Some(())
    }

    fn add_row(&self, edit: &mut MarkdownEdit, row: usize) {
        let indentation = " ".repeat(leading_run_len(&edit.text[self.rows[0].clone()], " "));
        edit.insert(self.rows[row - 1].end, &format!("\n{indentation}|{}", EMPTY_CELL.repeat(self.columns)));
    }

    /// Adds the missing cells to the row at a position, and returns the positions of its pipes.
    fn complete_row(&self, edit: &mut MarkdownEdit, at: usize) -> Vec<usize> {
        let line = lines::at(&edit.text, at);
        let closed = cells(&edit.text, line.clone()).iter().filter(|cell| cell.end < line.end).count();
        edit.insert(line.end, &EMPTY_CELL.repeat(self.columns.saturating_sub(closed)));
        let cells = cells(&edit.text, lines::at(&edit.text, at));
        cells.iter().map(|cell| cell.start - 1).chain(cells.last().map(|cell| cell.end)).collect()
    }
}

fn select_cell(edit: &mut MarkdownEdit, table_start: usize, cell: (usize, usize)) -> Option<()> {
    edit.select(Table::at(&edit.text, table_start)?.content(&edit.text, cell)?);
    Some(())
}
