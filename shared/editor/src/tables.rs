//! Operations on the table around a range: sorting it, removing duplicates, and finding its columns by name.

use std::collections::{BTreeSet, HashSet};

use rustidocs_calc::view::region::Region;
use rustidocs_calc::view::sort::SortKey;
use rustidocs_calc::{CalcValue, Values};
use rustidocs_sheet::action::SheetAction;
use rustidocs_sheet::{Axis, Cell, CellRange, EditError, Position, Selection};
use shared::error_code::ErrorCode;
use shared::limits::SORT_KEYS_MAX;

use crate::outcome::{CommandRejection, reject};
use crate::records::number_key;
use crate::reference::{ColumnRef, Index, RangeRef, SheetScope};
use crate::table_command::SortBy;
use crate::user::EditorUser;

/// Maximum number of column names that an error lists.
const LISTED_COLUMNS_MAX: usize = 20;

/// The table around a range.
pub(crate) struct Table<'a> {
    scope: SheetScope<'a>,
    values: &'a Values,
    selection: Selection,
    pub(crate) region: Region,
    /// Whether the first row is a header, if the command specifies that.
    header: Option<bool>,
    /// The column names, from left to right. Empty until a column is looked up by name.
    names: Vec<String>,
    /// The row that contains `names`.
    names_row: usize,
}

impl<'a> Table<'a> {
    pub(crate) fn around(
        scope: SheetScope<'a>,
        values: &'a Values,
        range: &RangeRef,
        header: Option<bool>,
    ) -> Result<Table<'a>, CommandRejection> {
        let selection = scope.selection(range)?;
        let mut region = values.region(scope.sheet, &selection).ok_or(CommandRejection::NoTable)?;
        region.header = header.unwrap_or(region.header);
        Ok(Table { scope, values, selection, region, header, names: Vec::new(), names_row: 0 })
    }

    /// Returns the table in exactly these cells, the first row of which is its header.
    pub(crate) fn with_header(scope: SheetScope<'a>, values: &'a Values, range: CellRange) -> Table<'a> {
        let mut table = Table {
            scope,
            values,
            selection: range.into(),
            region: Region { range, header: true },
            header: Some(true),
            names: Vec::new(),
            names_row: range.first_row,
        };
        table.names = table.names_in(range.first_row);
        table
    }

    /// Returns the name of a column of a table [with a header](Table::with_header), which may be empty.
    pub(crate) fn name(&self, col: usize) -> &str {
        let index = col.checked_sub(self.region.range.first_col);
        index.and_then(|index| self.names.get(index)).map_or("", String::as_str)
    }

    /// Returns a column's name if that identifies it, and otherwise its letters.
    pub(crate) fn column_ref(&mut self, col: usize) -> ColumnRef {
        let by_name = ColumnRef::NameOrLetters(self.name(col).to_owned());
        if !self.name(col).is_empty() && self.column(&by_name) == Ok(col) {
            return by_name;
        }
        Index::Id(letters(col)).into()
    }

    /// Returns the position of one of the table's columns. Using a name shows that the row of names is a
    /// header.
    pub(crate) fn column(&mut self, column: &ColumnRef) -> Result<usize, CommandRejection> {
        let CellRange { first_col, last_col, .. } = self.region.range;
        let is_inside = |col: &usize| (first_col..=last_col).contains(col);
        let (name, by_letters) = match column {
            ColumnRef::Index { index } => {
                let col = Some(self.scope.index(Axis::Col, index)?).filter(is_inside);
                return col.ok_or_else(|| reject(ErrorCode::NoColumn, "the column is outside the table"));
            }
            ColumnRef::Name { name } => (name, None),
            ColumnRef::NameOrLetters(text) => (text, Index::column_letters(text).filter(is_inside)),
        };

        self.read_names();
        let wanted = name.trim().to_lowercase();
        let named = self.names.iter().zip(first_col..).filter(|(own, _)| own.to_lowercase() == wanted);
        let by_name: Vec<usize> = named.map(|(_, col)| col).collect();
        match (&by_name[..], by_letters) {
            ([], Some(col)) => Ok(col),
            ([], None) => Err(self.unknown_column(name)),
            (&[col], Some(other)) if col != other => {
                let message = format!(
                    "{name} is both a column letter and the name of column {}: \
                     use {{\"index\":\"{name}\"}} or {{\"name\":\"{name}\"}}",
                    letters(col)
                );
                Err(reject(ErrorCode::AmbiguousReference, message))
            }
            (&[col], _) => {
                self.region.header = self.header.unwrap_or(self.names_row == self.region.range.first_row);
                Ok(col)
            }
            (&[one, other, ..], _) => {
                let message = format!(
                    "columns {0} and {1} are both named \"{name:.40}\": use {{\"index\":\"{0}\"}}",
                    letters(one),
                    letters(other)
                );
                Err(reject(ErrorCode::AmbiguousReference, message))
            }
        }
    }

    /// Reads the column names. If the range covers only some rows of the table, they are above it.
    fn read_names(&mut self) {
        if !self.names.is_empty() {
            return;
        }
        let sheet = self.scope.sheet;
        let range = self.region.range;
        let declared = sheet.tables().iter().map(|table| table.range).find(|table| table.overlaps(&range));
        let whole = declared.or_else(|| {
            let region = self.values.region(sheet, &Selection::cell(range.top_left()))?;
            Some(region.range)
        });

        let row = match (self.header, whole) {
            (Some(true), _) | (_, None) => range.first_row,
            (_, Some(whole)) => whole.first_row,
        };
        if row < range.first_row || self.header != Some(false) {
            self.names = self.names_in(row);
            self.names_row = row;
        }
    }

    fn names_in(&self, row: usize) -> Vec<String> {
        let sheet = self.scope.sheet;
        let name = |col| Some(self.values.display_text(sheet, sheet.key_at(row, col)?).trim().to_owned());
        (self.region.range.first_col..=self.region.range.last_col)
            .map(|col| name(col).unwrap_or_default())
            .collect()
    }

    fn unknown_column(&self, name: &str) -> CommandRejection {
        let CellRange { first_col, last_col, .. } = self.region.range;
        let names = self.names.iter().take(LISTED_COLUMNS_MAX).map(|name| format!("{name:.40}"));
        let message = format!(
            "no column is named \"{name:.40}\": use one of {:?}, or a letter from {} to {}",
            Vec::from_iter(names),
            letters(first_col),
            letters(last_col)
        );
        reject(ErrorCode::NoColumn, message)
    }

    /// Returns the table's rows, without its header and totals.
    pub(crate) fn data(&self) -> Result<CellRange, CommandRejection> {
        let SheetScope { workbook, sheet } = self.scope;
        let mut region = self.region;
        // If the user selected the rows explicitly, include all of them.
        if [1, sheet.rows().len()].contains(&self.selection.range().rows()) {
            let range = workbook.section(sheet, region.range, self.selection.active.row);
            region = Region { range, header: region.header && range.first_row == region.range.first_row };
        }
        region.data().ok_or(CommandRejection::NoTable)
    }

    /// Returns the action that sorts the table by these columns.
    pub(crate) fn sort(mut self, user: &EditorUser, by: &[SortBy]) -> Result<SheetAction, CommandRejection> {
        EditError::check_limit(by.len(), SORT_KEYS_MAX)?;
        let mut keys = Vec::new();
        for (index, SortBy { column, descending }) in by.iter().enumerate() {
            let col = self.column(column).map_err(|error| error.at(&format!("/by/{index}/column")))?;
            keys.push(SortKey { col, descending: *descending });
        }
        self.check_header_is_known()?;
        self.sort_by_keys(user, &keys)
    }

    /// Fails if the first row looks like data, although the table's columns are listed under its names.
    fn check_header_is_known(&mut self) -> Result<(), CommandRejection> {
        let Region { range, header } = self.region;
        if header || self.header.is_some() || range.cols() < 2 || range.rows() < 2 {
            return Ok(());
        }
        self.read_names();
        if self.names_row == range.first_row && self.scope.sheet.has_header(range) {
            let message = "the first row may be a header: set `header` to true or false";
            return Err(reject(ErrorCode::AmbiguousReference, message).at("/header"));
        }
        Ok(())
    }

    /// Returns the action that sorts the table by the column closest to the active cell.
    pub(crate) fn sort_by_active_column(
        self,
        user: &EditorUser,
        descending: bool,
    ) -> Result<SheetAction, CommandRejection> {
        let CellRange { first_col, last_col, .. } = self.region.range;
        let col = self.selection.active.col.clamp(first_col, last_col);
        self.sort_by_keys(user, &[SortKey { col, descending }])
    }

    fn sort_by_keys(&self, user: &EditorUser, keys: &[SortKey]) -> Result<SheetAction, CommandRejection> {
        let data = self.data()?;
        user.bounds.check_cells(data.rows().saturating_mul(keys.len()))?;

        let sheet = self.scope.sheet;
        for key in keys {
            let mut cells = (data.first_row..=data.last_row).filter_map(|row| sheet.key_at(row, key.col));
            if cells.any(|cell| self.values.is_uncalculated(sheet, cell)) {
                return Err(CommandRejection::Uncalculated);
            }
        }
        self.check_rows_can_move(data, keys.iter().map(|key| key.col))?;
        Ok(SheetAction::Sort(data, self.values.sorted_rows(sheet, data, keys)))
    }

    /// Returns the table's data, and the rows that repeat an earlier row in these columns. An empty list
    /// compares all columns.
    pub(crate) fn duplicates(
        mut self,
        user: &EditorUser,
        columns: &[ColumnRef],
    ) -> Result<(CellRange, BTreeSet<usize>), CommandRejection> {
        EditError::check_limit(columns.len(), Axis::Col.count())?;
        let mut cols = BTreeSet::new();
        for (index, column) in columns.iter().enumerate() {
            cols.insert(self.column(column).map_err(|error| error.at(&format!("/columns/{index}")))?);
        }
        let data = self.data()?;
        user.bounds.check_cells(data.cell_count())?;
        if cols.is_empty() {
            cols.extend(data.first_col..=data.last_col);
        }

        let sheet = self.scope.sheet;
        let rows = data.first_row..data.last_row + 1;
        if sheet.rows().unfiltered_positions(rows.clone()).count() < rows.len() {
            return Err(EditError::Filtered.into());
        }
        // The covered cells are blank, so rows of different groups would look equal.
        if sheet.merges().any(|merge| merge.rows() > 1 && merge.overlaps(&data)) {
            return Err(EditError::Merged.into());
        }

        self.check_rows_can_move(data, cols.iter().copied())?;

        let mut seen = HashSet::new();
        let is_duplicate = |row: &usize| {
            let keys = Vec::from_iter(cols.iter().map(|col| self.comparison_key(*row, *col)));
            keys.iter().any(Option::is_some) && !seen.insert(keys)
        };
        Ok((data, rows.filter(is_duplicate).collect()))
    }

    /// Fails if the values in these columns would stay in place while the cells next to them move.
    fn check_rows_can_move(
        &self,
        data: CellRange,
        mut cols: impl Iterator<Item = usize>,
    ) -> Result<(), CommandRejection> {
        let sheet = self.scope.sheet;
        let mut pivot_tables =
            sheet.pivot_cells().into_iter().filter_map(|at| self.values.pivot_range(sheet, at));
        let is_spilled = |row: usize, col: usize| {
            sheet.key_at(row, col).is_some_and(|key| {
                sheet.cell(key).is_none() && self.values.formula_value(sheet.id(), key).is_some()
            })
        };
        // An array that stays within its row moves with its formula.
        let is_spilled_from_above = |row: usize, col: usize| {
            let origin =
                || (0..col).rev().find(|col| !is_spilled(row, *col)).and_then(|col| sheet.cell_at(row, col));
            is_spilled(row, col) && !matches!(origin(), Some(Cell::Formula(_)))
        };
        if pivot_tables.any(|table| table.overlaps(&data))
            || cols.any(|col| (data.first_row..=data.last_row).any(|row| is_spilled_from_above(row, col)))
        {
            return Err(CommandRejection::Spilled);
        }
        Ok(())
    }

    fn comparison_key(&self, row: usize, col: usize) -> Option<String> {
        let sheet = self.scope.sheet;
        match self.values.cell_value(sheet, sheet.key_at(row, col)?) {
            CalcValue::Nothing => None,
            CalcValue::Number(number) => Some(number_key(number)),
            CalcValue::Text(text) => (!text.is_empty()).then(|| format!("'{}", text.to_lowercase())),
            CalcValue::Bool(value) => Some(value.to_string()),
            // Two failed lookups are not the same record.
            CalcValue::Error(_) => Some(format!("#{row}")),
        }
    }
}

fn letters(col: usize) -> String {
    Position { row: 0, col }.name().trim_end_matches('1').to_owned()
}
