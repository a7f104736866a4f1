//! Records: the rows of a table or plain list, addressed by id and column name
//! (`docs/decisions/lists.md`).

use std::collections::{BTreeMap, BTreeSet, HashMap};

use rustidocs_calc::{CalcValue, Values};
use rustidocs_sheet::action::{DimensionRange, SheetAction};
use rustidocs_sheet::data::pivot::source::total_rows;
use rustidocs_sheet::{
    Axis, Cell, CellInput, CellRange, Position, Sheet, SheetDocument, SheetTable, Workbook, formula,
};
use serde::{Deserialize, Serialize};
use shared::error_code::ErrorCode;
use ts_rs::TS;
use utoipa::ToSchema;

use crate::address::{ambiguity, as_cells, as_sheet};
use crate::outcome::{CommandOutcome, CommandRejection, reject};
use crate::reference::SheetScope;
use crate::user::EditorUser;
use crate::values::{CellValue, Entries, Rendering, timestamp_in_utc};

/// Number of rows at the end of a list that are searched for subtotals.
const SECTION_ROWS_MAX: usize = 200;

const KEY_COLUMNS_MAX: usize = 8;

/// A record to write.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
pub struct RecordInput {
    /// The record to update. Not allowed when adding. In an upsert, it must be the record that the key
    /// matches.
    #[serde(default)]
    pub id: Option<String>,
    /// Ignored, so that a record can be written back as it was read.
    #[ts(optional)]
    pub row: Option<usize>,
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
    /// The form in which the records were read. Fields that still read the same are left unchanged. Defaults
    /// to `computed`.
    #[serde(rename = "as")]
    #[ts(optional)]
    pub rendering: Option<Rendering>,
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
    /// The rows that a pivot table would leave out as totals. Every data row of a named table is a record.
    totals: BTreeSet<usize>,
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
    fn new(workbook: &'w Workbook, sheet: &'w Sheet, table: SheetTable) -> RecordList<'w> {
        let totals = if table.name.is_empty() { total_rows(sheet, table.range) } else { BTreeSet::new() };
        RecordList { workbook, sheet, table, totals }
    }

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
        has_header.then_some(list).ok_or_else(|| reject(ErrorCode::NoHeader, message))
    }

    fn find(scope: &SheetScope<'w>, name: &str) -> Result<RecordList<'w>, CommandRejection> {
        let workbook = scope.workbook;
        let cells = as_cells(scope, name);
        let by_cells = cells.and_then(|(sheet, range)| {
            let contains = |list: &SheetTable| list.range.contains((range.first_row, range.first_col));
            let table = sheet.tables().iter().find(|table| contains(table)).cloned();
            let list = table.or_else(|| workbook.plain_lists(sheet)?.into_iter().find(contains))?;
            Some((sheet, list))
        });
        let by_sheet = match as_sheet(workbook, name) {
            Some(sheet) => main_list(workbook, sheet, 2).map(|list| Some((sheet, list?))),
            None => Ok(None),
        };
        let found = match (by_cells, by_sheet, cells) {
            (Some((home, list)), Ok(Some((sheet, main))), Some(cells))
                if home.id() != sheet.id() || list.range != main.range =>
            {
                return Err(ambiguity(workbook, name, sheet, cells));
            }
            (Some(found), ..) => Some(found),
            (None, by_sheet, _) => by_sheet?,
        };
        let message =
            "no such table: use a table name, the name of a sheet with a list, or a cell in the list";
        let (sheet, table) = found.ok_or_else(|| reject(ErrorCode::NoTable, message))?;
        Ok(RecordList::new(workbook, sheet, table))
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
        let col = self.table.range.first_col;
        let data = self.table.data_range();
        let is_inside = |row: &usize| data.is_some_and(|it| it.contains((*row, col))) && self.is_record(*row);
        let row = self.sheet.record_row(id, col).filter(is_inside);
        row.ok_or_else(|| {
            reject(ErrorCode::NoRecord, format!("the record {id:.40} was deleted, or is not in this table"))
        })
    }

    /// Indexes the records by a column.
    ///
    /// # Errors
    ///
    /// Fails if the column does not exist, or if one of its values could not be calculated.
    pub fn index(&self, values: &Values, column: &str) -> Result<ColumnIndex, CommandRejection> {
        let col = self.column(column)?;
        let mut index = HashMap::<_, BTreeSet<_>>::new();
        for (row, key) in self.rows().filter_map(|row| Some((row, self.sheet.key_at(row, col)?))) {
            let text = match values.cell_value(self.sheet, key) {
                CalcValue::Number(number) => number_key(number),
                other if other.is_uncalculated() => return Err(CommandRejection::Uncalculated),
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
        self.table.column(name).ok_or_else(|| reject(ErrorCode::NoColumn, message()))
    }

    fn is_record(&self, row: usize) -> bool {
        let CellRange { first_col, last_col, .. } = self.table.range;
        let is_data = |col, cell: &Cell| col == first_col || !matches!(cell, Cell::Formula(_));
        (first_col..=last_col).any(|col| self.sheet.cell_at(row, col).is_some_and(|cell| is_data(col, cell)))
            && !self.is_subtotal(row)
    }

    fn is_subtotal(&self, row: usize) -> bool {
        self.totals.contains(&row)
            || self.table.name.is_empty() && self.workbook.is_summary_row(self.sheet, self.table.range, row)
    }

    fn end(&self) -> ListEnd {
        let range = self.table.range;
        let last = self.rows().next_back();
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
        let mut indexes = BTreeMap::new();
        let mut seen = BTreeSet::new();
        for name in &batch.key {
            if indexes
                .insert(self.column(name).map_err(|error| error.at("/key"))?, self.index(values, name)?)
                .is_some()
            {
                return Err(reject(ErrorCode::InvalidKey, "the key repeats a column").at("/key"));
            }
        }
        let mut find = |record: &RecordInput| {
            let mut key = Vec::new();
            let mut sets = Vec::new();
            for (col, index) in &indexes {
                let column = self.table.columns[col - self.table.range.first_col].to_lowercase();
                let field = record.fields.iter().find(|(name, _)| name.to_lowercase() == column);
                let value = field.map_or(&CellValue::Empty, |(_, value)| value);
                key.push(self.lookup_key(index, value, batch.raw));
                sets.push(self.matches(index, value, batch.raw));
            }
            if key.iter().any(String::is_empty) || !seen.insert(key) {
                return Err(reject(
                    ErrorCode::InvalidKey,
                    "each record needs its own, non-empty values for the key columns",
                ));
            }
            let fewest = sets.iter().copied().min_by_key(|rows| rows.len()).into_iter().flatten();
            match fewest.filter(|row| sets.iter().all(|rows| rows.contains(row))).collect::<Vec<_>>()[..] {
                [one, other, ..] => Err(reject(
                    ErrorCode::Ambiguous,
                    format!("rows {} and {} both match the key", one + 1, other + 1),
                )),
                ref rows => Ok(rows.first().map(|row| **row)),
            }
        };
        let records = batch.records.iter().enumerate();
        records
            .map(|(index, record)| find(record).map_err(|error| error.at(&format!("/records/{index}"))))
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
        return Err(reject(ErrorCode::InvalidKey, "only an upsert has a `key`, which needs 1 to 8 columns")
            .at("/key"));
    }
    let matched = if mode == WriteMode::Upsert { list.match_keys(values, batch)? } else { Vec::new() };
    let sheet = list.sheet.id().clone();
    let end = list.end();
    let scope = SheetScope::new(list.workbook, &sheet)?;

    let mut changed = Entries::default();
    let mut new = Entries::default();
    let mut rows = Vec::new();
    let mut added = 0;
    for (index, RecordInput { id, fields, .. }) in batch.records.iter().enumerate() {
        let locate = |rejection: CommandRejection| rejection.at(&format!("/records/{index}"));
        let by_id = id.as_ref().filter(|_| mode != WriteMode::Add).map(|id| list.row(id));
        let by_id = by_id.transpose().map_err(locate)?;
        let by_key = matched.get(index).copied().flatten();
        let existing = match (mode, id) {
            (WriteMode::Update, Some(_)) => by_id,
            (WriteMode::Upsert, Some(_)) if by_id == by_key => by_key,
            (WriteMode::Add | WriteMode::Upsert, None) => by_key,
            _ => {
                return Err(locate(reject(
                    ErrorCode::InvalidRecordId,
                    "an update needs an `id`, a new record cannot have one, and in an upsert it must match the key",
                )));
            }
        };
        if existing.is_none() && fields.values().all(is_blank) {
            return Err(locate(reject(ErrorCode::EmptyRecord, "a new record needs at least one value")));
        }
        let row = existing.unwrap_or(end.first.row + added);
        let model = end.model.filter(|_| existing.is_none());
        for (name, value) in fields {
            let locate = |error: CommandRejection| {
                locate(error.at(&format!("/fields/{}", name.replace('~', "~0").replace('/', "~1"))))
            };
            let col = list.column(name).map_err(locate)?;
            let like = model.map_or(row, |it| it.last_row);
            if existing.is_some() && batch.key.iter().any(|key| key.to_lowercase() == name.to_lowercase()) {
                continue;
            }
            if existing.is_some() {
                let at = Position { row, col };
                let is_unchanged = match batch.rendering {
                    Some(rendering) => {
                        rendering.check_write_back(&scope, values, at, value, batch.raw).map_err(locate)?
                    }
                    None => Rendering::Computed.reads_as(&scope, values, at, value),
                };
                if is_unchanged {
                    continue;
                }
            }
            let is_formula = matches!(value, CellValue::Text(text) if !batch.raw && text.starts_with('='));
            if !is_formula
                && list.workbook.is_column_formula(list.sheet, &list.table, Position { row: like, col })
            {
                return Err(locate(reject(ErrorCode::FormulaColumn, "this column is calculated: omit it")));
            }
            let entries = if existing.is_some() { &mut changed } else { &mut new };
            entries.push(&scope, values, (Position { row, col }, model), value, batch.raw).map_err(locate)?;
        }
        added += usize::from(existing.is_none());
        rows.push(row - usize::from(end.follows_blank));
    }
    if rows.iter().collect::<BTreeSet<_>>().len() < rows.len() {
        return Err(reject(ErrorCode::InvalidRecordId, "the same record is updated twice").at("/records"));
    }
    let last_col = list.table.range.last_col;
    let mut outcome = add(document, &sheet, end, added, new)?;
    let update = changed.enter(document, &sheet)?;
    outcome.added = (mode == WriteMode::Upsert).then_some(added);
    outcome.edit.extend(update.edit);
    outcome.notices.extend(update.notices);
    with_ids(outcome, document, &sheet, rows, [end.first.col, last_col])
}

/// Returns true if an update names a cell that has a formula.
pub(crate) fn updates_formula(scope: &SheetScope<'_>, table: &str, batch: &RecordBatch) -> bool {
    let Ok(list) = RecordList::find(scope, table) else { return false };
    batch.records.iter().any(|record| {
        let Some(row) = record.id.as_ref().and_then(|id| list.row(id).ok()) else { return false };
        let mut cols = record.fields.keys().filter_map(|name| list.table.column(name));
        cols.any(|col| matches!(list.sheet.cell_at(row, col), Some(Cell::Formula(_))))
    })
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
    let workbook = document.workbook();
    let cols = rows.iter().map(Vec::len).max().unwrap_or(0);
    let scope = SheetScope::new(workbook, sheet)?;
    let list = match table {
        Some(name) => Some(RecordList::find(&scope, name)?),
        None => {
            main_list(workbook, scope.sheet, cols)?.map(|table| RecordList::new(workbook, scope.sheet, table))
        }
    };
    let mut end = list.as_ref().map(RecordList::end).unwrap_or_default();
    user.bounds.check_cells(rows.len() * cols.max(end.model.map_or(0, |it| it.cols())))?;
    if let Some(index) = rows.iter().position(|row| row.iter().all(is_blank)) {
        return Err(reject(ErrorCode::EmptyRecord, "a new row needs at least one value")
            .at(&format!("/values/{index}")));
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
    let row = end.first.row - usize::from(end.follows_blank);
    let col = end.first.col;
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
    let sheet = list.sheet;
    let range = list.table.range;
    let width = list.sheet.used_extent().1;
    user.bounds.check_cells(ids.len() * width)?;
    let rows = ids.iter().map(|id| list.row(id)).collect::<Result<BTreeSet<_>, _>>()?;
    let is_all = list.table.data_range().is_some_and(|data| data.rows() == rows.len());
    let mut cleared = Vec::new();
    let mut gone = Vec::new();
    let mut chained = Vec::new();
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
    if let Some(((first, _), (last, _))) = cleared.first().zip(cleared.last()) {
        document.add_removed_records(&sheet, CellRange { first_row: first.row, last_row: last.row, ..range });
    }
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
    let scattered = || {
        reject(ErrorCode::Ambiguous, "the cells of this sheet are too scattered: convert the list to a table")
    };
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
            ErrorCode::Ambiguous,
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
        return Err(reject(ErrorCode::Ambiguous, message));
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
