//! Converts between the formula of a pivot table and its `settings`, and describes it for API clients.
//!
//! `form` has what the side panels of the apps show.

mod form;
mod settings;

pub use form::{PivotForm, PivotItem, SourceColumn};
use rustidocs_calc::{CalcValue, Values};
use rustidocs_sheet::data::pivot::syntax::PlacedPivotTable;
use rustidocs_sheet::data::pivot::{DateGroup, Field, Grouping, PivotTable, Summarizing};
use rustidocs_sheet::formula::convert::push_sheet_name;
use rustidocs_sheet::grid::address::column_name;
use rustidocs_sheet::{Axis, CellKey, CellRange, EditError, Position, Sheet, Workbook};
use serde::Serialize;
pub use settings::{PivotFilter, PivotGroup, PivotSettings, PivotValue};
use shared::error_code::ErrorCode;
use shared::limits::{PIVOT_FIELDS_MAX, PIVOT_FORMAT_BYTES_MAX};
use ts_rs::TS;
use utoipa::ToSchema;

use crate::address::{Location, qualified};
use crate::outcome::{CommandRejection, reject};
use crate::reference::{ColumnRef, SheetScope};
use crate::tables::Table;

/// The number of records that are searched for a column's first number.
const SAMPLED_ROWS_MAX: usize = 100;

/// A pivot table. Its settings can be sent back in `change_pivot_table`.
#[derive(Debug, Clone, PartialEq, Serialize, TS, ToSchema)]
pub struct PivotDescription {
    /// The cell with its formula, such as `Sheet2!A1`.
    pub cell: String,
    /// The cells that it currently fills.
    pub range: String,
    /// Its data, such as `Sheet1!A1:D`, or `#REF!` if that was deleted.
    pub source: String,
    /// Its settings.
    #[serde(flatten)]
    pub settings: PivotSettings,
}

/// The data of a pivot table.
pub(crate) struct PivotSource<'a> {
    pub(crate) sheet: &'a Sheet,
    /// The cells, including the header row.
    pub(crate) range: CellRange,
    values: &'a Values,
    columns: Table<'a>,
}

impl PivotDescription {
    /// Describes all pivot tables of a workbook.
    pub fn all(workbook: &Workbook, values: &Values) -> Vec<PivotDescription> {
        let mut all = Vec::new();
        for sheet in workbook.sheets() {
            let scope = SheetScope { workbook, sheet };
            let found = sheet.pivot_cells().into_iter().filter_map(|at| find(scope, values, at));
            all.extend(found.map(|(range, placed)| PivotDescription::new(scope, values, range, &placed)));
        }
        all
    }

    fn new(
        scope: SheetScope<'_>,
        values: &Values,
        range: CellRange,
        placed: &PlacedPivotTable<'_>,
    ) -> PivotDescription {
        let source = PivotSource::of(scope.workbook, values, placed);
        PivotDescription {
            cell: qualified(scope.sheet, CellRange::cell(range.top_left())),
            range: qualified(scope.sheet, range),
            source: source.as_ref().map_or_else(|| "#REF!".to_owned(), PivotSource::address),
            settings: source.map(|mut source| source.describe(&placed.table)).unwrap_or_default(),
        }
    }
}

/// Returns the pivot table that a cell is part of, and the cells that it fills.
pub(crate) fn find<'w>(
    scope: SheetScope<'w>,
    values: &Values,
    at: Position,
) -> Option<(CellRange, PlacedPivotTable<'w>)> {
    let range = values.pivot_range(scope.sheet, at)?;
    Some((range, scope.workbook.pivot_table(scope.sheet, range.top_left())?))
}

impl<'a> PivotSource<'a> {
    pub(crate) fn new(workbook: &'a Workbook, values: &'a Values, (sheet, range): Location<'a>) -> Self {
        let columns = Table::with_header(SheetScope { workbook, sheet }, values, range);
        PivotSource { sheet, range, values, columns }
    }

    /// Returns the source of a pivot table, widened to include any field that was moved out of it.
    pub(crate) fn of(
        workbook: &'a Workbook,
        values: &'a Values,
        placed: &PlacedPivotTable<'a>,
    ) -> Option<Self> {
        let (sheet, mut range) = placed.source?;
        for col in placed.table.cols() {
            range.first_col = range.first_col.min(col);
            range.last_col = range.last_col.max(col);
        }
        Some(PivotSource::new(workbook, values, (sheet, range)))
    }

    fn address(&self) -> String {
        if self.range.last_row + 1 < Axis::Row.count() {
            return qualified(self.sheet, self.range);
        }
        let mut address = String::new();
        push_sheet_name(&mut address, self.sheet.name());
        format!("{address}{}:{}", self.range.top_left().name(), column_name(self.range.last_col))
    }

    /// Returns the settings of a pivot table. Number formats that are the defaults are left out, so that they
    /// follow a change of the other settings.
    pub(crate) fn describe(&mut self, table: &PivotTable) -> PivotSettings {
        let mut groups = |fields: &[Field<Grouping>]| {
            let group = |Field { col, mut settings }: Field<Grouping>| {
                let default = self.item_format(col, settings.by);
                settings.number_format.take_if(|format| Some(&*format) == default.as_ref());
                PivotGroup { column: self.columns.column_ref(col), settings }
            };
            Some(fields.iter().cloned().map(group).collect())
        };
        let rows = groups(&table.rows);
        let columns = groups(&table.columns);

        let value = |Field { col, mut settings }: Field<Summarizing>| {
            let default = self.result_format(col, &settings);
            settings.number_format.take_if(|format| Some(&*format) == default.as_ref());
            PivotValue { column: self.columns.column_ref(col), settings }
        };
        let values = Some(table.values.iter().cloned().map(value).collect());
        let filter = |Field { col, settings }| PivotFilter { column: self.columns.column_ref(col), settings };
        let filters = Some(table.filters.iter().cloned().map(filter).collect());
        PivotSettings { rows, columns, values, filters, totals: Some(table.totals) }
    }

    /// Returns the formula of a pivot table with this source.
    pub(crate) fn formula(&mut self, settings: PivotSettings) -> Result<String, CommandRejection> {
        let PivotSettings { rows, columns, values, filters, totals } = settings;
        let mut table = PivotTable { totals: totals.unwrap_or_default(), ..PivotTable::default() };
        for (index, PivotValue { column, mut settings }) in values.into_iter().flatten().enumerate() {
            let col = self.column(&column, "values", index)?;
            settings.formula.take_if(|formula| formula.trim().is_empty());
            self.check_formula(&settings).map_err(|error| error.at(&format!("/values/{index}/formula")))?;
            settings.number_format =
                settings.number_format.take().or_else(|| self.result_format(col, &settings));
            table.values.push(Field { col, settings });
        }
        for (list, groups, fields) in
            [("rows", rows, &mut table.rows), ("columns", columns, &mut table.columns)]
        {
            for (index, PivotGroup { column, mut settings }) in groups.into_iter().flatten().enumerate() {
                let col = self.column(&column, list, index)?;
                if settings.sort_by_value.is_some_and(|value| value >= table.values.len()) {
                    let error = reject(ErrorCode::Invalid, "the pivot table has no value with this index");
                    return Err(error.at(&format!("/{list}/{index}/sort_by_value")));
                }
                settings.number_format =
                    settings.number_format.take().or_else(|| self.item_format(col, settings.by));
                fields.push(Field { col, settings });
            }
        }
        for (index, PivotFilter { column, settings }) in filters.into_iter().flatten().enumerate() {
            table.filters.push(Field { col: self.column(&column, "filters", index)?, settings });
        }

        let formula = table.formula(self.sheet.name(), self.range);
        if !table.is_within_limits() || rustidocs_sheet::formula::check(&formula).is_err() {
            return Err(EditError::TooLarge.into());
        }
        Ok(formula)
    }

    fn column(&mut self, column: &ColumnRef, list: &str, index: usize) -> Result<usize, CommandRejection> {
        EditError::check_limit(index, PIVOT_FIELDS_MAX)?;
        self.columns.column(column).map_err(|error| error.at(&format!("/{list}/{index}/column")))
    }

    fn check_formula(&mut self, settings: &Summarizing) -> Result<(), CommandRejection> {
        if settings.formula.is_none() {
            return Ok(());
        }
        let message = "the formula must be like `Margin = Profit / Sales`, where each column stands for its \
                       sum. It can call IF, IFERROR, ABS and ROUND";
        let field = settings.calculated().ok_or_else(|| reject(ErrorCode::Invalid, message))?;
        for name in field.columns {
            if self.columns.column(&ColumnRef::Name { name: name.clone() }).is_err() {
                let message = format!("the formula needs exactly one column whose header is \"{name:.40}\"");
                return Err(reject(ErrorCode::NoColumn, message));
            }
        }
        // Years are common as headers.
        for number in field.constants {
            if self.columns.column(&ColumnRef::Name { name: number.clone() }).is_ok() {
                let message = format!("write '{number}' for the column, or 0{number} for the number");
                return Err(reject(ErrorCode::Ambiguous, message));
            }
        }
        Ok(())
    }

    /// Returns the cell with a column's first number.
    fn first_number(&self, col: usize) -> Option<CellKey> {
        let rows = (self.range.first_row + 1..=self.range.last_row).take(SAMPLED_ROWS_MAX);
        let mut keys = rows.filter_map(|row| self.sheet.key_at(row, col));
        keys.find(|key| matches!(self.values.cell_value(self.sheet, *key), CalcValue::Number(_)))
    }

    fn column_format(&self, col: usize) -> Option<String> {
        let format = self.values.number_format(self.sheet, self.first_number(col)?)?;
        (format.len() <= PIVOT_FORMAT_BYTES_MAX).then(|| format.into_owned())
    }

    fn item_format(&self, col: usize, by: Option<DateGroup>) -> Option<String> {
        match by {
            None => self.column_format(col),
            Some(DateGroup::Day) => Some("yyyy-mm-dd".to_owned()),
            Some(_) => None,
        }
    }

    fn result_format(&self, col: usize, settings: &Summarizing) -> Option<String> {
        settings.default_format(self.column_format(col))
    }
}
