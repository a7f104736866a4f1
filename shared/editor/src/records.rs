//! Records: the rows of a table or plain list, addressed by id and column name
//! (`docs/decisions/records.md`).

use std::collections::{BTreeMap, BTreeSet, HashMap};

use rustidocs_calc::{CalcValue, Values};
use rustidocs_sheet::action::{DimensionRange, SheetAction};
use rustidocs_sheet::{
    Axis, Cell, CellInput, CellRange, Position, Sheet, SheetDocument, SheetTable, Workbook, formula,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;
use utoipa::ToSchema;

use crate::outcome::{CommandOutcome, CommandRejection};
use crate::reference::SheetScope;
use crate::user::EditorUser;
use crate::values::{CellValue, Entries, timestamp_in_utc};

/// Number of rows at the end of a list that are searched for subtotals.
const SECTION_ROWS_MAX: usize = 200;

const KEY_COLUMNS_MAX: usize = 8;

/// A record to write.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
pub struct RecordInput {
    /// The record to update. Not allowed when adding or upserting.
    #[serde(default)]
    pub id: Option<String>,
    /// Values by column name. Other columns are left unchanged, and `null` clears a cell.
    pub fields: BTreeMap<String, CellValue>,
}

/// Records to write.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
pub struct RecordBatch {
    /// The records.
    pub records: Vec<RecordInput>,
    /// For an upsert, the columns that identify a record.
    #[serde(default)]
    pub key: Vec<String>,
    /// Keep strings as text, even if they look like numbers, dates or formulas.
    #[serde(default)]
    pub raw: bool,
}

/// How a [`RecordBatch`] finds its rows.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum WriteMode {
    Add,
    Update,
    Upsert,
}

/// A table, or a list of plain cells whose first row names its columns.
pub struct RecordList<'w> {
    workbook: &'w Workbook,
    /// The sheet that contains the list.
    pub sheet: &'w Sheet,
    /// The range and the column names. A plain list has no name.
    pub table: SheetTable,
}

/// Where new records go.
#[derive(Clone, Copy, Default)]
struct ListEnd {
    first: Position,
    /// The data rows above.
    model: Option<CellRange>,
    /// True if the list only has a blank row, where its totals start. Rows inserted above it would not be
    /// counted, so they are inserted below it and then trade places with it.
    follows_blank: bool,
    has_sections: bool,
}

/// The rows of a list by their value in one column.
pub struct ColumnIndex(HashMap<String, BTreeSet<usize>>);

impl<'w> RecordList<'w> {
    /// Finds a list by its table name, its sheet's name, or an address inside it.
    ///
    /// # Errors
    ///
    /// Fails if there is no such list, the sheet has several, or the list has no header.
    pub fn named(scope: &SheetScope<'w>, name: &str) -> Result<RecordList<'w>, CommandRejection> {
        let list = RecordList::find(scope, name)?;
        let has_header = !list.table.name.is_empty() || list.sheet.has_header(list.table.range);
        let message =
            "the first row of this list is not all text: add column names, or convert it to a table";
        has_header.then_some(list).ok_or_else(|| reject("no_header", message))
    }

    fn find(scope: &SheetScope<'w>, name: &str) -> Result<RecordList<'w>, CommandRejection> {
        let workbook = scope.workbook;
        let at_address = || {
            let (id, range) = workbook.resolve_location(name, scope.sheet.id())?;
            let sheet = workbook.sheet(&id)?;
            let mut all =
                sheet.tables().iter().cloned().chain(workbook.plain_lists(sheet).unwrap_or_default());
            Some((sheet, all.find(|list| list.range.contains((range.first_row, range.first_col)))?))
        };
        let found = match (workbook.table(name), workbook.sheet_by_name(name)) {
            (Some((sheet, table)), _) => Some((sheet, table.clone())),
            (None, Some(sheet)) => main_list(workbook, sheet, 2)?.map(|list| (sheet, list)),
            (None, None) => at_address(),
        };
        let message =
            "no such table: use a table name, the name of a sheet with a list, or a cell in the list";
        let (sheet, table) = found.ok_or_else(|| reject("no_table", message))?;
        Ok(RecordList { workbook, sheet, table })
    }

    /// Returns the positions of the records. Blank rows are skipped, even if they have column formulas.
    pub fn rows(&self) -> impl DoubleEndedIterator<Item = usize> {
        self.table
            .data_range()
            .into_iter()
            .flat_map(|it| it.first_row..=it.last_row)
            .filter(|row| self.is_record(*row))
    }

    /// Returns the id of the record in a row.
    pub fn id(&self, row: usize) -> String {
        self.sheet.record_id(row, self.table.range.first_col).unwrap_or_default()
    }

    /// Returns the position of a record.
    ///
    /// # Errors
    ///
    /// Fails if the record was deleted, or is not in this list.
    pub fn row(&self, id: &str) -> Result<usize, CommandRejection> {
        let (col, data) = (self.table.range.first_col, self.table.data_range());
        let is_inside = |row: &usize| data.is_some_and(|it| it.contains((*row, col))) && self.is_record(*row);
        let row = self.sheet.record_row(id, col).filter(is_inside);
        row.ok_or_else(|| {
            reject("no_record", format!("the record {id:.40} was deleted, or is not in this table"))
        })
    }

    /// Indexes the records by a column.
    ///
    /// # Errors
    ///
    /// Fails if the column does not exist.
    pub fn index(&self, values: &Values, column: &str) -> Result<ColumnIndex, CommandRejection> {
        let (col, mut index) = (self.column(column)?, HashMap::<_, BTreeSet<_>>::new());
        for (row, key) in self.rows().filter_map(|row| Some((row, self.sheet.key_at(row, col)?))) {
            let text = match values.cell_value(self.sheet, key) {
                CalcValue::Number(number) => number_key(number),
                other => other.format_for_display(None, self.sheet.locale()),
            };
            index.entry(text).or_default().insert(row);
        }
        Ok(ColumnIndex(index))
    }

    /// Returns the rows that hold a value. Unless `raw`, a string also matches the number or date it denotes.
    pub fn matches<'i>(&self, index: &'i ColumnIndex, value: &CellValue, raw: bool) -> &'i BTreeSet<usize> {
        index.0.get(&self.lookup_key(index, value, raw)).unwrap_or(const { &BTreeSet::new() })
    }

    fn lookup_key(&self, index: &ColumnIndex, value: &CellValue, raw: bool) -> String {
        let input = match value {
            CellValue::Text(text) if raw || index.0.contains_key(text) => return text.clone(),
            CellValue::Text(text) => CellInput::parse(
                timestamp_in_utc(text).as_ref().unwrap_or(text),
                self.workbook.input_context(),
            ),
            CellValue::Number(number) => CellInput::Number(*number, None),
            CellValue::Bool(value) => CellInput::Bool(*value),
            CellValue::Empty => CellInput::Nothing,
        };
        match input {
            CellInput::Text(text) | CellInput::Formula(text) => text,
            CellInput::Number(number, _) => number_key(number),
            CellInput::Bool(value) => value.to_string().to_uppercase(),
            CellInput::Nothing => String::new(),
        }
    }

    fn column(&self, name: &str) -> Result<usize, CommandRejection> {
        let message =
            || format!("no column is named \"{name:.40}\": the columns are {:?}", self.table.columns);
        self.table.column(name).ok_or_else(|| reject("no_column", message()))
    }

    fn is_record(&self, row: usize) -> bool {
        let CellRange { first_col, last_col, .. } = self.table.range;
        let is_data = |col, cell: &Cell| col == first_col || !matches!(cell, Cell::Formula(_));
        (first_col..=last_col).any(|col| self.sheet.cell_at(row, col).is_some_and(|cell| is_data(col, cell)))
            && !self.is_subtotal(row)
    }

    fn is_subtotal(&self, row: usize) -> bool {
        self.table.name.is_empty() && self.workbook.is_summary_row(self.sheet, self.table.range, row)
    }

    fn end(&self) -> ListEnd {
        let (range, last) = (self.table.range, self.rows().next_back());
        let top = CellRange { first_row: range.first_row + 1, last_row: range.first_row + 1, ..range };
        let follows_blank = last.is_none()
            && self.table.name.is_empty()
            && self.workbook.has_range_starting_in(self.sheet, top);
        let model = last.map(|last_row| CellRange { last_row, ..top }).or(follows_blank.then_some(top));
        let row = model.map_or(top.first_row, |model| model.last_row + 1);
        let has_sections = (top.first_row..row).rev().take(SECTION_ROWS_MAX).any(|row| self.is_subtotal(row));
        ListEnd { first: Position { row, col: range.first_col }, model, follows_blank, has_sections }
    }

    /// Returns the row that each record of an upsert replaces, if any.
    fn match_keys(
        &self,
        values: &Values,
        batch: &RecordBatch,
    ) -> Result<Vec<Option<usize>>, CommandRejection> {
        let (mut indexes, mut seen) = (BTreeMap::new(), BTreeSet::new());
        for name in &batch.key {
            if indexes
                .insert(self.column(name).map_err(|it| it.at("/key"))?, self.index(values, name)?)
                .is_some()
            {
                return Err(reject("key", "the key repeats a column").at("/key"));
            }
        }
        let mut find = |record: &RecordInput| {
            let (mut key, mut sets) = (Vec::new(), Vec::new());
            for (col, index) in &indexes {
                let column = self.table.columns[col - self.table.range.first_col].to_lowercase();
                let field = record.fields.iter().find(|(name, _)| name.to_lowercase() == column);
                let value = field.map_or(&CellValue::Empty, |(_, value)| value);
                key.push(self.lookup_key(index, value, batch.raw));
                sets.push(self.matches(index, value, batch.raw));
            }
            if key.iter().any(String::is_empty) || !seen.insert(key) {
                return Err(reject("key", "each record needs its own, non-empty values for the key columns"));
            }
            let fewest = sets.iter().copied().min_by_key(|rows| rows.len()).into_iter().flatten();
            match fewest.filter(|row| sets.iter().all(|rows| rows.contains(row))).collect::<Vec<_>>()[..] {
                [one, other, ..] => {
                    Err(reject("ambiguous", format!("rows {} and {} both match the key", one + 1, other + 1)))
                }
                ref rows => Ok(rows.first().map(|row| **row)),
            }
        };
        batch
            .records
            .iter()
            .zip(0..)
            .map(|(it, at)| find(it).map_err(|it| it.at(&format!("/records/{at}"))))
            .collect()
    }
}

/// Adds, updates or upserts records.
pub(crate) fn write(
    document: &mut SheetDocument,
    values: &Values,
    user: &EditorUser,
    (sheet, table): (&str, &str),
    mode: WriteMode,
    batch: &RecordBatch,
) -> Result<CommandOutcome, CommandRejection> {
    let list = RecordList::named(&SheetScope::new(document.workbook(), sheet)?, table)?;
    user.bounds.check_cells(batch.records.len() * list.table.range.cols())?;
    if batch.key.is_empty() == (mode == WriteMode::Upsert) || batch.key.len() > KEY_COLUMNS_MAX {
        return Err(reject("key", "only an upsert has a `key`, which needs 1 to 8 columns").at("/key"));
    }
    let matched = if mode == WriteMode::Upsert { list.match_keys(values, batch)? } else { Vec::new() };
    let (sheet, end) = (list.sheet.id().clone(), list.end());
    let scope = SheetScope::new(list.workbook, &sheet)?;
    let (mut changed, mut new, mut rows, mut added) = (Entries::default(), Entries::default(), Vec::new(), 0);
    for (index, RecordInput { id, fields }) in batch.records.iter().enumerate() {
        let locate = |rejection: CommandRejection| rejection.at(&format!("/records/{index}"));
        let existing = match (id, mode == WriteMode::Update) {
            (Some(id), true) => Some(list.row(id).map_err(locate)?),
            (None, false) => matched.get(index).copied().flatten(),
            _ => {
                return Err(locate(reject(
                    "id",
                    "an update needs an `id`, and other writes cannot have one",
                )));
            }
        };
        if existing.is_none() && fields.values().all(is_blank) {
            return Err(locate(reject("empty", "a new record needs at least one value")));
        }
        let (row, model) =
            (existing.unwrap_or(end.first.row + added), end.model.filter(|_| existing.is_none()));
        for (name, value) in fields {
            let locate = |it: CommandRejection| {
                locate(it.at(&format!("/fields/{}", name.replace('~', "~0").replace('/', "~1"))))
            };
            let (col, like) = (list.column(name).map_err(locate)?, model.map_or(row, |it| it.last_row));
            if existing.is_some() && batch.key.iter().any(|key| key.to_lowercase() == name.to_lowercase()) {
                continue;
            }
            let is_formula = matches!(value, CellValue::Text(text) if !batch.raw && text.starts_with('='));
            if !is_formula
                && list.workbook.is_column_formula(list.sheet, &list.table, Position { row: like, col })
            {
                return Err(locate(reject("formula_column", "this column is calculated: omit it")));
            }
            let entries = if existing.is_some() { &mut changed } else { &mut new };
            entries.push(&scope, values, (Position { row, col }, model), value, batch.raw).map_err(locate)?;
        }
        added += usize::from(existing.is_none());
        rows.push(row - usize::from(end.follows_blank));
    }
    if rows.iter().collect::<BTreeSet<_>>().len() < rows.len() {
        return Err(reject("id", "the same record is updated twice").at("/records"));
    }
    let last_col = list.table.range.last_col;
    let mut outcome = add(document, &sheet, end, added, new)?;
    let update = changed.enter(document, &sheet)?;
    outcome.added = (mode == WriteMode::Upsert).then_some(added);
    outcome.edit.extend(update.edit);
    outcome.notices.extend(update.notices);
    with_ids(outcome, document, &sheet, rows, [end.first.col, last_col])
}

/// Appends rows of values to the named list, or else to the sheet's main list.
pub(crate) fn append_rows(
    document: &mut SheetDocument,
    values: &Values,
    user: &EditorUser,
    (sheet, table): (&str, Option<&str>),
    rows: &[Vec<CellValue>],
    raw: bool,
) -> Result<CommandOutcome, CommandRejection> {
    let (workbook, cols) = (document.workbook(), rows.iter().map(Vec::len).max().unwrap_or(0));
    let scope = SheetScope::new(workbook, sheet)?;
    let list = match table {
        Some(name) => Some(RecordList::find(&scope, name)?),
        None => main_list(workbook, scope.sheet, cols)?.map(|table| RecordList {
            workbook,
            sheet: scope.sheet,
            table,
        }),
    };
    let mut end = list.as_ref().map(RecordList::end).unwrap_or_default();
    user.bounds.check_cells(rows.len() * cols.max(end.model.map_or(0, |it| it.cols())))?;
    if let Some(index) = rows.iter().position(|row| row.iter().all(is_blank)) {
        return Err(reject("empty", "a new row needs at least one value").at(&format!("/values/{index}")));
    }
    if let Some(table) = list.as_ref().map(|it| &it.table).filter(|it| cols > it.range.cols()) {
        // A plain list can grow wider, as long as the values clearly start in column A.
        if !table.name.is_empty() || !rows.iter().all(|row| row.iter().take(end.first.col).all(is_blank)) {
            return Err(CommandRejection::Overflow);
        }
        end.first.col = 0;
    }
    let sheet = list.as_ref().map_or(scope.sheet, |it| it.sheet).id().clone();
    let entries =
        Entries::from_rows(&SheetScope::new(workbook, &sheet)?, values, (end.first, end.model), rows, raw)?;
    let outcome = add(document, &sheet, end, rows.len(), entries)?;
    let (row, col) = (end.first.row - usize::from(end.follows_blank), end.first.col);
    with_ids(outcome, document, &sheet, (row..row + rows.len()).collect(), [col, col + cols.max(1) - 1])
}

/// Deletes records. A row is only cleared if it has cells outside the list, or is the list's last data row.
pub(crate) fn delete(
    document: &mut SheetDocument,
    user: &EditorUser,
    (sheet, table): (&str, &str),
    ids: &[String],
) -> Result<CommandOutcome, CommandRejection> {
    let list = RecordList::named(&SheetScope::new(document.workbook(), sheet)?, table)?;
    let (sheet, range, width) = (list.sheet, list.table.range, list.sheet.used_extent().1);
    user.bounds.check_cells(ids.len() * width)?;
    let rows = ids.iter().map(|id| list.row(id)).collect::<Result<BTreeSet<_>, _>>()?;
    let is_all = list.table.data_range().is_some_and(|data| data.rows() == rows.len());
    let (mut cleared, mut gone, mut chained) = (Vec::new(), Vec::new(), Vec::new());
    for &row in &rows {
        // The last row keeps the column formulas, and the references to the list.
        let is_template = is_all && row == range.first_row + 1;
        let filled = (0..width).filter_map(|col| Some((col, sheet.cell_at(row, col)?)));
        let (mut own, others): (Vec<_>, Vec<_>) = filled.partition(|(col, _)| range.contains((row, *col)));
        if others.is_empty() && !is_template {
            gone.extend(sheet.rows().at(row));
            // A running balance in the next row must refer to its new predecessor.
            let next = (range.first_col..=range.last_col).map(|col| Position { row: row + 1, col });
            let next = next.filter(|at| at.row <= range.last_row && !rows.contains(&at.row));
            chained.extend(
                next.filter(|at| list.workbook.is_column_formula(sheet, &list.table, *at)).filter_map(|at| {
                    let key = sheet.key_at(at.row, at.col)?;
                    let text = Some(list.workbook.input_text(sheet, key))
                        .filter(|text| !text.contains(['$', '!']))?;
                    Some((key, formula::shift(&text, -(gone.len() as isize), 0).ok()?))
                }),
            );
        } else {
            own.retain(|(col, cell)| {
                let below = sheet.key_at(row + 1, *col).filter(|_| row < range.last_row);
                let name = Position { row, col: *col }.name();
                let is_chained =
                    below.is_some_and(|key| list.workbook.input_text(sheet, key).contains(&name));
                !(is_template || is_chained) || *col == range.first_col || !matches!(cell, Cell::Formula(_))
            });
            cleared.extend(own.into_iter().map(|(col, _)| (Position { row, col }, CellInput::Nothing)));
        }
    }
    let sheet = sheet.id().clone();
    let mut edit = document.enter_values(&sheet, &[], cleared)?;
    edit.extend(document.delete_by_keys(&sheet, Axis::Row, gone)?);
    let SheetScope { workbook, sheet: here, .. } = SheetScope::new(document.workbook(), &sheet)?;
    chained.retain(|(key, _)| workbook.input_text(here, *key).contains("#REF!"));
    let repairs = chained
        .into_iter()
        .filter_map(|(key, text)| Some((here.locate(key)?, CellInput::Formula(text))))
        .collect();
    edit.extend(document.enter_values(&sheet, &[], repairs)?);
    Ok(CommandOutcome { records: Some((sheet, ids.to_vec())), ..edit.into() })
}

/// Returns the list that a user would add a row of this width to, or `None` if the sheet is empty.
fn main_list(
    workbook: &Workbook,
    sheet: &Sheet,
    width: usize,
) -> Result<Option<SheetTable>, CommandRejection> {
    let scattered =
        || reject("ambiguous", "the cells of this sheet are too scattered: convert the list to a table");
    let mut lists = match sheet.tables() {
        [] => workbook.plain_lists(sheet).ok_or_else(scattered)?,
        tables => tables.to_vec(),
    };
    let rank = |SheetTable { range, .. }: &SheetTable| {
        [
            range.cols() >= width,
            range.cols() > 1,
            sheet.has_header(*range) && range.cols() > 1,
            range.rows() > 1,
        ]
    };
    let best = lists.iter().map(rank).max();
    lists.retain(|list| Some(rank(list)) == best);
    if lists.len() > 1 && lists[0].range.cell_count() > 1 && lists[0].range.cols() >= width {
        let name = |it: &SheetTable| if it.name.is_empty() { it.range.name() } else { it.name.clone() };
        let names = Vec::from_iter(lists.iter().take(10).map(name)).join(", ");
        return Err(reject(
            "ambiguous",
            format!("this sheet has several lists ({names}): name one as the table"),
        ));
    }
    Ok(lists.into_iter().rev().max_by_key(|list| list.range.last_row))
}

fn add(
    document: &mut SheetDocument,
    sheet: &str,
    ListEnd { first, model, follows_blank, has_sections }: ListEnd,
    count: usize,
    entries: Entries,
) -> Result<CommandOutcome, CommandRejection> {
    if count == 0 {
        return Ok(CommandOutcome::default());
    }
    if has_sections {
        let message =
            "this list has sections with subtotals: `insert` a row in the right one, and write its cells";
        return Err(reject("ambiguous", message));
    }
    let written = entries.write(|typed, mut exact| {
        // An omitted value must not clear a column formula.
        exact.retain(|(_, value)| *value != CellInput::Nothing);
        let rows = DimensionRange { axis: Axis::Row, at: first.row, count };
        let cols = typed.iter().map(|it| it.0.col).chain(exact.iter().map(|it| it.0.col));
        let last = Position { row: first.row + count - 1, col: cols.fold(first.col, usize::max) };
        let mut edit = document.add_rows(sheet, rows, model, typed, exact)?;
        if let Some(blank) = model.filter(|_| follows_blank) {
            let order = (first.row..=last.row).chain([blank.first_row]).collect();
            let swap = SheetAction::Sort(blank.bounding_union(&CellRange::between(first, last)), order);
            edit.extend(document.apply_action(sheet, &swap)?);
        }
        Ok(edit)
    });
    Ok(written?)
}

fn with_ids(
    outcome: CommandOutcome,
    document: &SheetDocument,
    sheet: &str,
    rows: Vec<usize>,
    [first_col, last_col]: [usize; 2],
) -> Result<CommandOutcome, CommandRejection> {
    let sheet = SheetScope::new(document.workbook(), sheet)?.sheet;
    let ids = rows.iter().filter_map(|row| sheet.record_id(*row, first_col)).collect();
    let selection =
        rows.last().map(|&row| CellRange { first_row: row, last_row: row, first_col, last_col }.into());
    Ok(CommandOutcome { records: Some((sheet.id().clone(), ids)), selection, ..outcome })
}

/// Formats a number for comparison. Fractions are rounded to 15 digits, which hides floating-point error.
pub(crate) fn number_key(number: f64) -> String {
    let rounded = if number.fract() == 0.0 { Ok(number) } else { format!("{number:.14e}").parse() };
    rounded.unwrap_or(number).to_string()
}

fn is_blank(value: &CellValue) -> bool {
    *value == CellValue::Empty || matches!(value, CellValue::Text(text) if text.trim().is_empty())
}

fn reject(code: &'static str, message: impl ToString) -> CommandRejection {
    CommandRejection::Record { code, message: message.to_string(), pointer: String::new() }
}
