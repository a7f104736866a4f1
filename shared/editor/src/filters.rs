//! Changes a sheet's shared filter, or a user's personal one.

use std::collections::BTreeMap;
use std::sync::Arc;

use rustidocs_calc::Values;
use rustidocs_sheet::action::SheetAction;
use rustidocs_sheet::{Axis, Filter, PersonalFilter, SheetDocument, SheetId};
use shared::error_code::ErrorCode;

use crate::apply::perform_action;
use crate::outcome::{CommandOutcome, CommandRejection, reject};
use crate::reference::{Index, RangeRef, SheetScope};
use crate::table_command::{FilterBy, StoredFilter, TypedCondition};
use crate::tables::Table;
use crate::user::EditorUser;

/// The filter that a command asks for.
pub(crate) struct FilterChange {
    /// `None` removes the filter.
    filter: Option<Filter>,
    is_personal: bool,
}

impl FilterChange {
    /// Removes the shared filter.
    pub(crate) const REMOVE: FilterChange = FilterChange { filter: None, is_personal: false };

    /// Replaces the shared filter.
    pub(crate) fn set(
        scope: SheetScope<'_>,
        values: &Values,
        user: &EditorUser,
        range: &RangeRef,
        by: Vec<FilterBy>,
    ) -> Result<FilterChange, CommandRejection> {
        let mut table = Table::around(scope, values, range, Some(true))?;
        let mut filter = Filter::new(scope.sheet, table.region.range).ok_or(CommandRejection::NoTable)?;
        for (index, FilterBy { column, condition }) in by.into_iter().enumerate() {
            let locate = |error: CommandRejection| error.at(&format!("/by/{index}"));
            let col = table.column(&column).map_err(|error| locate(error.at("/column")))?;
            let col = scope.sheet.cols().at(col).ok_or(CommandRejection::NoTable)?;
            let condition = condition.read(&user.context).map_err(locate)?;
            if filter.conditions.insert(col, condition).is_some() {
                return Err(locate(reject(ErrorCode::Invalid, "a column can only have one condition")));
            }
        }
        Ok(FilterChange { filter: Some(filter), is_personal: false })
    }

    /// Removes the filter that the user sees, or adds a personal one if there is none.
    pub(crate) fn toggle(
        scope: SheetScope<'_>,
        values: &Values,
        range: &RangeRef,
    ) -> Result<FilterChange, CommandRejection> {
        if let Some((_, is_personal)) = scope.sheet.filter() {
            return Ok(FilterChange { filter: None, is_personal });
        }
        let table = Table::around(scope, values, range, None)?;
        let filter = Filter::new(scope.sheet, table.region.range).ok_or(CommandRejection::NoTable)?;
        Ok(FilterChange { filter: Some(filter), is_personal: true })
    }

    /// Sets or removes one condition of the filter that the user sees.
    pub(crate) fn column(
        scope: SheetScope<'_>,
        user: &EditorUser,
        col: &Index,
        condition: Option<TypedCondition>,
        is_personal: bool,
    ) -> Result<FilterChange, CommandRejection> {
        let col = scope.sheet.cols().at(scope.index(Axis::Col, col)?).ok_or(CommandRejection::Gone)?;
        let (mut filter, _) = scope.sheet.filter().ok_or(CommandRejection::NoTable)?;
        match condition {
            Some(typed) => filter.conditions.insert(col, typed.read(&user.context)?),
            None => filter.conditions.remove(&col),
        };
        Ok(FilterChange { filter: Some(filter), is_personal })
    }

    /// Applies the filter that the user sees again.
    pub(crate) fn reapply(scope: SheetScope<'_>) -> Result<FilterChange, CommandRejection> {
        let (filter, is_personal) = scope.sheet.filter().ok_or(CommandRejection::NoTable)?;
        Ok(FilterChange { filter: Some(filter), is_personal })
    }

    /// Removes all conditions of the filter that the user sees.
    pub(crate) fn show_all(scope: SheetScope<'_>) -> Result<FilterChange, CommandRejection> {
        let (filter, is_personal) = scope.sheet.filter().ok_or(CommandRejection::NoTable)?;
        Ok(FilterChange { filter: Some(Filter { conditions: BTreeMap::new(), ..filter }), is_personal })
    }

    /// Restores a personal filter.
    pub(crate) fn restore(
        scope: SheetScope<'_>,
        stored: StoredFilter,
    ) -> Result<FilterChange, CommandRejection> {
        let filter = stored.restore(scope.sheet).ok_or(CommandRejection::Gone)?;
        Ok(FilterChange { filter: Some(filter), is_personal: true })
    }

    /// Applies or removes the user's personal filter, or the shared filter, which replaces the personal one.
    pub(crate) fn apply(
        self,
        document: &mut SheetDocument,
        values: &Values,
        user: &mut EditorUser,
        id: &SheetId,
    ) -> Result<CommandOutcome, CommandRejection> {
        let FilterChange { filter, is_personal } = self;
        let SheetScope { workbook, sheet } = SheetScope::new(document.workbook(), id)?;
        let hidden = match &filter {
            Some(filter) => values.excluded_rows(workbook, sheet, filter),
            None => Vec::new(),
        };
        let mut own = user.own_filters.clone();
        own.remove(id);

        // A read-only user falls back to a personal filter.
        let outcome = if is_personal || filter.is_some() && !user.can_write() {
            if let Some(filter) = filter {
                own.insert(id.clone(), Arc::new(PersonalFilter { filter, hidden: hidden.into() }));
            }
            user.bounds.check_filters(sheet, &own)?;
            CommandOutcome::default()
        } else {
            perform_action(document, user, id, &SheetAction::Filter(filter, hidden))?
        };

        document.set_personal_filters(&own);
        user.own_filters = own;
        Ok(CommandOutcome { is_filtered_anew: true, ..outcome })
    }
}
