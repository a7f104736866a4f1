//! Computes the rows that a filter excludes and the values listed in its menu.

use std::collections::{BTreeMap, HashSet};
use std::ops::Bound::{self, Excluded, Included, Unbounded};
use std::ops::{Range, RangeBounds};

use foldhash::fast::FixedState;
use rustidocs_sheet::exchange::plain::NumberOrigin;
use rustidocs_sheet::{
    CellInput, CellKey, CellRange, Condition, DimensionKey, Filter, InputContext, Sheet, Workbook, format,
};
use shared::limits::FILTER_CHOICES_MAX;

use super::sort::ValueOrder;
use crate::value::{CalcValue, Values};

/// Maximum number of individual cell lookups when searching for a table's last row.
const LOOKED_UP_MAX: usize = 200_000;

/// The position and state of the filter that a user sees.
#[derive(Debug, Clone, PartialEq, serde::Serialize, ts_rs::TS)]
pub struct FilterView {
    /// The filter's header row.
    pub row: usize,
    /// The first and last columns of the filter.
    pub cols: [usize; 2],
    /// The columns with a condition.
    pub set: Vec<usize>,
    /// Number of visible rows.
    pub shown: usize,
    /// Total number of rows.
    pub all: usize,
    /// True for a personal filter.
    pub own: bool,
}

/// The values offered for filtering a column.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Choices {
    /// The values, in order.
    pub values: Vec<Choice>,
    /// True if the column has more values than are listed.
    pub has_more: bool,
}

/// One value of a column.
#[derive(Debug, Clone, PartialEq)]
pub struct Choice {
    /// The locale-independent value used in conditions.
    pub value: String,
    /// The displayed text.
    pub text: String,
    /// True if rows with this value pass the filter.
    pub chosen: bool,
}

impl Values {
    /// Describes the filter that the current user sees, if any.
    pub fn filter_view(&self, workbook: &Workbook, sheet: &Sheet) -> Option<FilterView> {
        let (filter, own) = sheet.filter()?;
        let (row, cols) = filter.bounds(sheet)?;
        let set = filter.conditions.keys().filter_map(|col| sheet.cols().position(*col)).collect();
        let rows = self.filter_body_rows(workbook, sheet, &filter);
        let (all, shown) = (rows.len(), sheet.rows().unfiltered_positions(rows).count());
        Some(FilterView { row, cols: [*cols.start(), *cols.end()], set, shown, all, own })
    }

    /// Returns the rows below a filter's header, up to the totals or the first empty row.
    fn filter_body_rows(&self, workbook: &Workbook, sheet: &Sheet, filter: &Filter) -> Range<usize> {
        let Some((header, cols)) = filter.bounds(sheet) else { return 0..0 };
        let is_filled =
            |key: CellKey| sheet.cell(key).is_some() || self.formula_value(sheet.id(), key).is_some();
        let is_inside = |key: &CellKey| sheet.cols().position(key.col).is_some_and(|col| cols.contains(&col));
        let (mut looked_up, mut filled_rows) = (0, None);
        let has_content = |row: &usize| {
            let Some(line) = sheet.rows().at(*row) else { return false };
            if looked_up > LOOKED_UP_MAX {
                // For a wide, nearly empty table, scanning the filled cells once is faster.
                let rows = filled_rows.get_or_insert_with(|| -> HashSet<DimensionKey, FixedState> {
                    self.filled_cells(sheet).filter(is_inside).map(|key| key.row).collect()
                });
                return rows.contains(&line);
            }
            cols.clone().any(|col| {
                looked_up += 1;
                sheet.key_at(*row, col).is_some_and(is_filled)
            })
        };
        let rows = (header + 1..sheet.rows().len()).take_while(has_content).count();
        let list = CellRange {
            first_row: header,
            last_row: header + rows,
            first_col: *cols.start(),
            last_col: *cols.end(),
        };
        header + 1..header + 1 + rows - workbook.trailing_total_rows(sheet, list)
    }

    /// Returns the rows that do not meet the conditions, sorted.
    pub fn excluded_rows(&self, workbook: &Workbook, sheet: &Sheet, filter: &Filter) -> Vec<DimensionKey> {
        let Some((_, cols)) = filter.bounds(sheet) else { return Vec::new() };
        // A condition on a column outside the table has no filter button. This happens if the column was
        // deleted or two users created filters concurrently.
        let is_inside = |col: DimensionKey| sheet.cols().position(col).is_some_and(|at| cols.contains(&at));
        let conditions = filter.conditions.iter().filter(|(col, _)| is_inside(**col));
        let conditions: Vec<(DimensionKey, Predicate<'_>)> =
            conditions.map(|(col, condition)| (*col, predicate(self, sheet, condition))).collect();
        if conditions.is_empty() {
            return Vec::new();
        }
        let rows = self.filter_body_rows(workbook, sheet, filter).filter_map(|at| sheet.rows().at(at));
        // An uncalculated cell may meet the condition. Hiding its row would also hide the error from
        // `SUBTOTAL`.
        let meets = |row: DimensionKey| {
            conditions.iter().all(|(col, test)| {
                let key = CellKey { row, col: *col };
                test(key) || self.is_uncalculated(sheet, key)
            })
        };
        let mut hidden: Vec<DimensionKey> = rows.filter(|row| !meets(*row)).collect();
        hidden.sort_unstable();
        hidden
    }

    /// Returns the values in a column, skipping rows that are filtered out by conditions on other columns.
    pub fn filter_choices(&self, workbook: &Workbook, sheet: &Sheet, filter: &Filter, col: usize) -> Choices {
        let Some(col) = sheet.cols().at(col) else { return Choices::default() };
        let mut others = filter.clone();
        let own = others.conditions.remove(&col);
        let test = own.as_ref().map(|condition| predicate(self, sheet, condition));
        let left_out = self.excluded_rows(workbook, sheet, &others);
        let rows = self.filter_body_rows(workbook, sheet, filter).filter_map(|at| sheet.rows().at(at));
        let mut values: BTreeMap<String, (CalcValue, Choice)> = BTreeMap::new();
        let mut has_more = false;
        for row in rows.filter(|row| left_out.binary_search(row).is_err()) {
            let key = CellKey { row, col };
            let value = canonical_text(self, sheet, key);
            if values.contains_key(&value) {
                continue;
            }
            if values.len() >= FILTER_CHOICES_MAX {
                has_more = true;
                break;
            }
            let chosen = test.as_ref().is_none_or(|test| test(key));
            let choice = Choice { value: value.clone(), text: self.display_text(sheet, key), chosen };
            values.insert(value, (self.cell_value(sheet, key), choice));
        }
        let order = ValueOrder::for_locale(sheet.locale());
        let mut values: Vec<(CalcValue, Choice)> = values.into_values().collect();
        values.sort_by(|(one, _), (other, _)| order.compare(one, other));
        Choices { values: values.into_iter().map(|(_, choice)| choice).collect(), has_more }
    }
}

/// Compiles a condition for matching many cells.
fn predicate<'a>(values: &'a Values, sheet: &'a Sheet, condition: &'a Condition) -> Predicate<'a> {
    let text = move |key| canonical_text(values, sheet, key);
    let between = |low: Bound<f64>, high: Bound<f64>| -> Predicate<'a> {
        let range = (low.map(round_to_display), high.map(round_to_display));
        Box::new(move |key| match values.cell_value(sheet, key) {
            CalcValue::Number(number) => range.contains(&round_to_display(number)),
            _ => false,
        })
    };
    match condition {
        Condition::Values(chosen) => Box::new(move |key| chosen.contains(&text(key))),
        Condition::Except(left_out) => Box::new(move |key| !left_out.contains(&text(key))),
        Condition::Contains(part) => {
            let part = part.to_lowercase();
            Box::new(move |key| values.display_text(sheet, key).to_lowercase().contains(&part))
        }
        Condition::Greater(low) => between(Excluded(*low), Unbounded),
        Condition::Less(high) => between(Unbounded, Excluded(*high)),
        Condition::Between(one, other) => between(Included(one.min(*other)), Included(one.max(*other))),
        Condition::Empty => Box::new(move |key| text(key).is_empty()),
        Condition::Filled => Box::new(move |key| !text(key).is_empty()),
    }
}

type Predicate<'a> = Box<dyn Fn(CellKey) -> bool + 'a>;

/// Returns a cell's value in locale-independent form.
fn canonical_text(values: &Values, sheet: &Sheet, key: CellKey) -> String {
    values.cell_value(sheet, key).to_text(sheet.number_format(key), NumberOrigin::Computed)
}

/// Rounds to the 15 displayed digits, so that 0.1+0.2 is not greater than 0.3.
fn round_to_display(number: f64) -> f64 {
    format::format_computed(number).parse().unwrap_or(number)
}

/// Parses the number or date in a condition, using the same rules as for cell input.
pub fn parse_limit(text: &str, context: &InputContext) -> Option<f64> {
    if let CellInput::Number(number, _) = CellInput::parse(text, context) { Some(number) } else { None }
}
