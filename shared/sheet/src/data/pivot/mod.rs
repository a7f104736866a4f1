//! The definition of a pivot table (`docs/decisions/pivot-tables.md`).
//!
//! A pivot table is a `PIVOTTABLE` formula, which spills its result. [`syntax`] reads and writes the formula,
//! and `rustidocs_formula` calculates it. [`source`] finds the rows of its data that are not records, and
//! [`calculated`] parses the formulas of calculated fields.

pub mod calculated;
pub mod source;
pub mod syntax;

use chrono::Datelike;
use serde::{Deserialize, Serialize};
use shared::limits::{PIVOT_FIELDS_MAX, PIVOT_FORMAT_BYTES_MAX};
use ts_rs::TS;
use utoipa::ToSchema;

use crate::Cell;
use crate::format::NumberFormat;
use crate::format::calendar::DateTimeSerial;
use calculated::CalculatedField;

/// The labels of [`DateGroup::MonthOfYear`], in order.
pub const MONTH_LABELS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/// A pivot table's settings, apart from its source.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct PivotTable {
    /// The fields whose items become rows, outermost first.
    pub rows: Vec<Field<Grouping>>,
    /// The fields whose items become columns, outermost first.
    pub columns: Vec<Field<Grouping>>,
    /// The fields to summarize.
    pub values: Vec<Field<Summarizing>>,
    /// The conditions that a record must meet.
    pub filters: Vec<Field<ItemFilter>>,
    /// The totals to show.
    pub totals: PivotTotals,
}

/// A column of the source, and its use in a pivot table.
#[derive(Debug, Clone, PartialEq)]
pub struct Field<T> {
    /// The zero-based position of the column in its sheet.
    pub col: usize,
    /// The settings for this use.
    pub settings: T,
}

/// The way in which a field's items are formed and sorted.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(default)]
pub struct Grouping {
    /// Combines dates into periods.
    #[ts(optional = nullable)]
    pub by: Option<DateGroup>,
    /// True for descending order.
    pub descending: bool,
    /// Sorts the items by their totals for this zero-based entry of `values`, instead of by their labels.
    #[ts(optional = nullable)]
    pub sort_by_value: Option<usize>,
    /// The items that come first, in this order, when sorting by label.
    pub order: Vec<String>,
    /// The number format of the items. Defaults to that of the source.
    #[ts(optional = nullable)]
    pub number_format: Option<String>,
}

/// The way in which a field's values are summarized.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(default)]
pub struct Summarizing {
    /// The function. Defaults to `sum`.
    pub function: Aggregate,
    /// Calculates the results from the sums of columns, as in `Margin = Profit / Sales`, instead of applying
    /// `function` to this column. The name and `=` are optional.
    #[ts(optional = nullable)]
    pub formula: Option<String>,
    /// Shows each result as a share of a total.
    #[ts(optional = nullable)]
    pub show_as: Option<ShowAs>,
    /// The heading. Defaults to one such as `Sum of Price`.
    #[ts(optional = nullable)]
    pub name: Option<String>,
    /// The number format of the results. Defaults to one that suits the function and the source.
    #[ts(optional = nullable)]
    pub number_format: Option<String>,
}

/// A condition on the items of a field.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(default)]
pub struct ItemFilter {
    /// The items to include. Case is ignored, a date is written as `2026-01-31`, and `""` is a blank.
    pub items: Vec<String>,
    /// True to include all other items instead.
    pub exclude: bool,
    /// Combines dates into periods, whose labels are then the items.
    #[ts(optional = nullable)]
    pub by: Option<DateGroup>,
}

/// The totals that a pivot table shows. Each defaults to true.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[serde(default)]
pub struct PivotTotals {
    /// A total after each item that is divided by another field.
    pub subtotals: bool,
    /// The grand total in the last row.
    pub row: bool,
    /// The grand total in the last column.
    pub column: bool,
}

/// A period by which dates are grouped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum DateGroup {
    /// The date without its time.
    Day,
    /// A label such as `2026-01`.
    Month,
    /// A label such as `2026-Q1`.
    Quarter,
    /// A number such as 2026.
    Year,
    /// A label such as `Jan`, for all years together.
    MonthOfYear,
    /// A label such as `Q1`, for all years together.
    QuarterOfYear,
}

/// A function that summarizes values.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "see `Aggregate::names`")]
pub enum Aggregate {
    #[default]
    Sum,
    Count,
    CountNumbers,
    CountUnique,
    Average,
    Median,
    Min,
    Max,
    Product,
    Stdev,
    Stdevp,
    Var,
    Varp,
}

/// The total with which a result is compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ShowAs {
    /// The grand total.
    PercentOfTotal,
    /// The total of the result's row.
    PercentOfRow,
    /// The total of the result's column.
    PercentOfColumn,
}

impl Default for PivotTotals {
    fn default() -> PivotTotals {
        PivotTotals { subtotals: true, row: true, column: true }
    }
}

impl PivotTable {
    /// Returns the column of every field. A column can appear more than once.
    pub fn cols(&self) -> impl Iterator<Item = usize> {
        let groups = self.rows.iter().chain(&self.columns).map(|field| field.col);
        let values = self.values.iter().map(|field| field.col);
        groups.chain(values).chain(self.filters.iter().map(|field| field.col))
    }

    /// Returns false if there are too many fields, or if a number format is too long.
    pub fn is_within_limits(&self) -> bool {
        let groups = self.rows.iter().chain(&self.columns).map(|field| &field.settings.number_format);
        let formats = groups.chain(self.values.iter().map(|field| &field.settings.number_format));
        self.cols().count() <= PIVOT_FIELDS_MAX
            && formats.flatten().all(|format| format.len() <= PIVOT_FORMAT_BYTES_MAX)
    }

    /// Updates the fields that are sorted by a value, after the values have changed. `follow` returns a
    /// value's new index. If it has none, the field is sorted by its labels.
    pub fn follow_values(&mut self, follow: impl Fn(usize) -> Option<usize>) {
        for field in self.rows.iter_mut().chain(&mut self.columns) {
            field.settings.sort_by_value = field.settings.sort_by_value.and_then(&follow);
        }
    }
}

impl Summarizing {
    /// Returns the parsed formula, if there is a valid one.
    pub fn calculated(&self) -> Option<CalculatedField> {
        CalculatedField::parse(self.formula.as_ref()?)
    }

    /// Returns the heading of the results, for the source column with this header.
    pub fn heading(&self, header: &str) -> String {
        let unit = if self.show_as.is_some() { " (%)" } else { "" };
        self.name.clone().unwrap_or_else(|| match self.calculated() {
            Some(field) => format!("{}{unit}", field.name),
            None => format!("{} of {header}{unit}", self.function.names().1),
        })
    }

    /// Returns the number format that suits the results, given that of the source column.
    pub fn default_format(&self, source: Option<String>) -> Option<String> {
        let decimals = || Some("#,##0.00".to_owned());
        let is_date_time = source.as_deref().is_some_and(NumberFormat::is_date_time);
        match self.function {
            _ if self.show_as.is_some() => Some("0.0%".to_owned()),
            _ if self.formula.is_some() => decimals(),
            Aggregate::Count | Aggregate::CountNumbers | Aggregate::CountUnique | Aggregate::Product => None,
            // A time of day would start over after 24 hours.
            Aggregate::Sum if is_date_time => Some("[h]:mm".to_owned()),
            Aggregate::Sum | Aggregate::Median | Aggregate::Min | Aggregate::Max => source,
            Aggregate::Average => source.or_else(decimals),
            Aggregate::Stdev | Aggregate::Stdevp | Aggregate::Var | Aggregate::Varp => decimals(),
        }
    }
}

impl DateGroup {
    /// Returns the item for a serial number, or `None` if it is not a valid date.
    pub fn item(self, serial: f64) -> Option<Cell> {
        let time = DateTimeSerial::from_number(serial)?;
        let date = time.date()?;
        let quarter = date.month0() / 3 + 1;
        Some(match self {
            DateGroup::Day => Cell::Number(time.to_number().floor()),
            DateGroup::Month => Cell::Text(format!("{}-{:02}", date.year(), date.month()).into()),
            DateGroup::Quarter => Cell::Text(format!("{}-Q{quarter}", date.year()).into()),
            DateGroup::Year => Cell::Number(date.year().into()),
            DateGroup::MonthOfYear => Cell::Text(MONTH_LABELS[date.month0() as usize].into()),
            DateGroup::QuarterOfYear => Cell::Text(format!("Q{quarter}").into()),
        })
    }

    /// Returns the period's name in a heading.
    pub fn unit(self) -> &'static str {
        match self {
            DateGroup::Day => "Day",
            DateGroup::Month | DateGroup::MonthOfYear => "Month",
            DateGroup::Quarter | DateGroup::QuarterOfYear => "Quarter",
            DateGroup::Year => "Year",
        }
    }
}

impl Aggregate {
    /// Returns the spreadsheet function in lowercase, and its name in a heading.
    pub fn names(self) -> (&'static str, &'static str) {
        match self {
            Aggregate::Sum => ("sum", "Sum"),
            Aggregate::Count => ("counta", "Count"),
            Aggregate::CountNumbers => ("count", "Number count"),
            Aggregate::CountUnique => ("countunique", "Unique count"),
            Aggregate::Average => ("average", "Average"),
            Aggregate::Median => ("median", "Median"),
            Aggregate::Min => ("min", "Min"),
            Aggregate::Max => ("max", "Max"),
            Aggregate::Product => ("product", "Product"),
            Aggregate::Stdev => ("stdev", "StdDev"),
            Aggregate::Stdevp => ("stdevp", "StdDevp"),
            Aggregate::Var => ("var", "Var"),
            Aggregate::Varp => ("varp", "Varp"),
        }
    }
}
