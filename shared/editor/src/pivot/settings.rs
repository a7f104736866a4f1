//! The settings of a pivot table, as they appear in commands.

use rustidocs_sheet::data::pivot::{Grouping, ItemFilter, PivotTotals, Summarizing};
use serde::{Deserialize, Serialize};
use ts_rs::TS;
use utoipa::ToSchema;

use crate::reference::ColumnRef;

/// The settings of a pivot table. Omitted ones are left unchanged, and a list replaces the previous one.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[ts(optional_fields)]
pub struct PivotSettings {
    /// The fields whose items become rows, outermost first.
    pub rows: Option<Vec<PivotGroup>>,
    /// The fields whose items become columns, outermost first.
    pub columns: Option<Vec<PivotGroup>>,
    /// The fields to summarize.
    pub values: Option<Vec<PivotValue>>,
    /// The conditions that a record must meet.
    pub filters: Option<Vec<PivotFilter>>,
    /// The totals to show.
    pub totals: Option<PivotTotals>,
}

/// A field in a pivot table's rows or columns.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
pub struct PivotGroup {
    /// The column of the source.
    pub column: ColumnRef,
    /// The way in which its items are formed and sorted.
    #[serde(flatten)]
    pub settings: Grouping,
}

/// A field in a pivot table's values.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
pub struct PivotValue {
    /// The column of the source.
    pub column: ColumnRef,
    /// The way in which it is summarized.
    #[serde(flatten)]
    pub settings: Summarizing,
}

/// A field in a pivot table's filters.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
pub struct PivotFilter {
    /// The column of the source.
    pub column: ColumnRef,
    /// The items to include or exclude.
    #[serde(flatten)]
    pub settings: ItemFilter,
}

impl PivotSettings {
    /// Returns these settings, with the omitted ones taken from `old`.
    pub(crate) fn or(self, mut old: PivotSettings) -> PivotSettings {
        if let Some(values) = &self.values {
            old.set_values(values.clone());
        }
        PivotSettings {
            rows: self.rows.or(old.rows),
            columns: self.columns.or(old.columns),
            values: old.values,
            filters: self.filters.or(old.filters),
            totals: self.totals.or(old.totals),
        }
    }

    /// Replaces the values. A field that was sorted by one of them stays so if its column is still there.
    fn set_values(&mut self, values: Vec<PivotValue>) {
        let old = self.values.take().unwrap_or_default();
        let follow = |index: usize| {
            let value = old.get(index)?;
            let has_column = |other: &PivotValue| other.column == value.column;
            let in_place = values.get(index).is_some_and(has_column).then_some(index);
            let edited = || in_place.filter(|_| values.len() >= old.len());
            values.iter().position(|other| other == value).or_else(edited)
        };
        for group in self.rows.iter_mut().chain(&mut self.columns).flatten() {
            group.settings.sort_by_value = group.settings.sort_by_value.and_then(follow);
        }
        self.values = Some(values);
    }
}
