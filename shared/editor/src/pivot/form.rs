//! The content of the side panel for a pivot table.

use std::collections::HashMap;

use rustidocs_calc::{CalcValue, Values};
use rustidocs_sheet::data::pivot::source::total_rows;
use rustidocs_sheet::data::pivot::{Aggregate, DateGroup, Field, ItemFilter, MONTH_LABELS};
use rustidocs_sheet::format::NumberFormat;
use rustidocs_sheet::grid::address::column_name;
use rustidocs_sheet::{Cell, Position};
use serde::Serialize;
use shared::limits::{PIVOT_LISTED_ITEMS_MAX, SHEET_SHOWN_CHARS_MAX, TABLE_COLS_MAX};
use ts_rs::TS;

use super::{PivotDescription, PivotSource, find};
use crate::reference::{CellRef, ColumnRef, Index, SheetScope};

/// A pivot table, and the choices for its settings.
#[derive(Debug, Clone, PartialEq, Serialize, TS)]
pub struct PivotForm {
    /// The cell with the formula, by its ids.
    pub cell: CellRef,
    /// The current settings.
    pub table: PivotDescription,
    /// The columns of the source.
    pub columns: Vec<SourceColumn>,
    /// The items of each filter's field, in order, and true if there are more.
    pub items: Vec<(Vec<PivotItem>, bool)>,
}

/// A column that can become a field.
#[derive(Debug, Clone, PartialEq, Serialize, TS)]
pub struct SourceColumn {
    /// The header, or the column's letters if it has none.
    pub name: String,
    /// The column in commands.
    pub column: ColumnRef,
    /// The function that a new value starts with.
    pub function: Aggregate,
    /// True if the column's numbers are dates.
    pub has_dates: bool,
}

/// An item that a filter can include.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, TS)]
pub struct PivotItem {
    /// The item in commands.
    pub value: String,
    /// The item as it is displayed. Empty for blanks.
    pub label: String,
    /// True if the filter includes the item.
    pub is_included: bool,
}

impl PivotForm {
    /// Returns the form for the pivot table that a cell is part of.
    pub fn new(scope: SheetScope<'_>, values: &Values, at: Position) -> Option<PivotForm> {
        let (range, placed) = find(scope, values, at)?;
        let key = scope.sheet.key_at(range.first_row, range.first_col)?;
        let ids = [scope.sheet.rows().id(key.row), scope.sheet.cols().id(key.col)];
        let mut form = PivotForm {
            cell: CellRef::Indices(ids.map(|id| Index::Id(id.into_owned()))),
            table: PivotDescription::new(scope, values, range, &placed),
            columns: Vec::new(),
            items: Vec::new(),
        };

        let Some(mut source) = PivotSource::of(scope.workbook, values, &placed) else { return Some(form) };
        let cols = (source.range.first_col..=source.range.last_col).take(TABLE_COLS_MAX);
        form.columns = cols.map(|col| source.source_column(col)).collect();
        for (filter, described) in
            placed.table.filters.iter().zip(form.table.settings.filters.iter_mut().flatten())
        {
            form.items.push(source.items(filter, &mut described.settings));
        }
        Some(form)
    }
}

impl PivotSource<'_> {
    fn source_column(&mut self, col: usize) -> SourceColumn {
        let has_dates = self.column_format(col).is_some_and(|format| NumberFormat::is_date_time(&format));
        let has_amounts = self.first_number(col).is_some() && !has_dates;
        let header = self.columns.name(col);
        SourceColumn {
            name: if header.is_empty() {
                column_name(col)
            } else {
                header.chars().take(SHEET_SHOWN_CHARS_MAX).collect()
            },
            column: self.columns.column_ref(col),
            function: if has_amounts { Aggregate::Sum } else { Aggregate::Count },
            has_dates,
        }
    }

    /// Returns a field's first items, and true if there are more. Respells those in `described` as they are
    /// listed, so that the apps can add and remove them by comparing strings.
    fn items(&self, field: &Field<ItemFilter>, described: &mut ItemFilter) -> (Vec<PivotItem>, bool) {
        let all = self.sorted_items(field.col, field.settings.by);
        let format = self.item_format(field.col, field.settings.by);
        let mut items = Vec::new();
        for item in all.iter().take(PIVOT_LISTED_ITEMS_MAX) {
            let value = item_text(item);
            let mut is_listed = false;
            for listed in described.items.iter_mut().filter(|listed| item.is_pivot_item(listed)) {
                listed.clone_from(&value);
                is_listed = true;
            }
            let label = item.format_for_display(format.as_deref(), self.sheet.locale());
            let label = label.chars().take(SHEET_SHOWN_CHARS_MAX).collect();
            items.push(PivotItem { value, label, is_included: is_listed != described.exclude });
        }
        (items, all.len() > PIVOT_LISTED_ITEMS_MAX)
    }

    fn sorted_items(&self, col: usize, by: Option<DateGroup>) -> Vec<CalcValue> {
        let last_row = self.range.last_row.min(self.values.used_extent(self.sheet).row.saturating_sub(1));
        let totals = total_rows(self.sheet, self.range);
        let records = (self.range.first_row + 1..=last_row).filter(|row| !totals.contains(row));
        let mut distinct = HashMap::new();
        for key in records.filter_map(|row| self.sheet.key_at(row, col)) {
            let item = match (self.values.cell_value(self.sheet, key), by) {
                (CalcValue::Number(serial), Some(period)) => match period.item(serial) {
                    Some(Cell::Number(number)) => CalcValue::Number(number),
                    Some(Cell::Text(text)) => CalcValue::Text(text.to_string()),
                    _ => CalcValue::Error("#NUM!".to_owned()),
                },
                (value, _) => value,
            };
            distinct.entry(item_text(&item).to_lowercase()).or_insert(item);
        }

        // Numbers come first and blanks last.
        let rank = |text: &str, item: &CalcValue| match item {
            CalcValue::Number(number) => *number,
            _ if text.is_empty() => f64::INFINITY,
            CalcValue::Text(text) if by == Some(DateGroup::MonthOfYear) => {
                MONTH_LABELS.iter().position(|month| month == text).map_or(f64::MAX, |month| month as f64)
            }
            _ => f64::MAX,
        };
        let mut items =
            Vec::from_iter(distinct.into_iter().map(|(text, item)| (rank(&text, &item), text, item)));
        items.sort_by(|one, other| one.0.total_cmp(&other.0).then_with(|| one.1.cmp(&other.1)));
        items.into_iter().map(|(.., item)| item).collect()
    }
}

fn item_text(item: &CalcValue) -> String {
    match item {
        CalcValue::Nothing => String::new(),
        CalcValue::Number(number) => number.to_string(),
        CalcValue::Text(text) | CalcValue::Error(text) => text.clone(),
        CalcValue::Bool(value) => value.to_string().to_uppercase(),
    }
}
