//! Table operations (sort, filter, fill) and row and column operations (move, group, autofit).

use std::sync::Arc;

use rustidocs_calc::Values;
use rustidocs_calc::view::filter::{FilterChange, FilterUpdate};
use rustidocs_calc::view::region::Region;
use rustidocs_calc::view::sort::SortKey;
use rustidocs_sheet::action::{DimensionRange, SheetAction};
use rustidocs_sheet::{
    Axis, CellRange, EditError, PersonalFilter, PersonalFilters, Position, Selection, Sheet, SheetDocument,
    SheetId,
};
use shared::limits::{FITTED_COLS_MAX, SORT_KEYS_MAX};

use crate::apply::perform_action;
use crate::outcome::{CommandOutcome, CommandRejection};
use crate::reference::{Index, SheetScope};
use crate::table_command::{OutlineChange, SortBy, TableOperation};
use crate::user::EditorUser;

/// Column width range for autofit, in pixels.
const FITTED_WIDTH_MIN: f64 = 24.0;
const FITTED_WIDTH_MAX: f64 = 1_000.0;

pub(crate) fn apply(
    document: &mut SheetDocument,
    values: &Values,
    user: &mut EditorUser,
    sheet: &SheetId,
    operation: TableOperation,
) -> Result<CommandOutcome, CommandRejection> {
    let scope = SheetScope::new(document.workbook(), sheet)?;
    let mut own = user.own_filters.clone();
    let change = match operation {
        TableOperation::Filter { range } => FilterChange::Toggle(scope.selection(&range)?),
        TableOperation::Condition { col, condition, everybody } => {
            let condition = condition.map(|typed| typed.read(&user.context)).transpose()?;
            FilterChange::Set(scope.index(Axis::Col, &col)?, condition, everybody)
        }
        TableOperation::Again => FilterChange::Again,
        TableOperation::ShowAll => FilterChange::ShowAll,
        TableOperation::Restore(stored) => {
            own.insert(sheet.clone(), Arc::new(stored.restore(scope.sheet).ok_or(CommandRejection::Gone)?));
            user.bounds.check_filters(scope.sheet, &own)?;
            document.set_personal_filters(&own);
            FilterChange::Again
        }
        TableOperation::Sort { range, by, header } => {
            let selection = scope.selection(&range)?;
            let mut region = values.region(scope.sheet, &selection).ok_or(CommandRejection::NoTable)?;
            region.header = header.unwrap_or(region.header);
            // If the user selected the rows explicitly, include all of them.
            if [1, scope.sheet.rows().len()].contains(&selection.range().rows()) {
                let range = document.workbook().section(scope.sheet, region.range, selection.active.row);
                region = Region { range, header: region.header && range.first_row == region.range.first_row };
            }
            let sort = sort(&scope, values, user, region, &by)?;
            return perform_action(document, user, sheet, &sort);
        }
        TableOperation::Autofill { from, into, copies } => {
            // The fill starts after merged cells, not inside them.
            let from = scope.sheet.merged_ranges().expand_range(scope.range(&from)?);
            let into = match (into, scope.sheet.autofill_end_row(from)) {
                (Some(into), _) => scope.selection(&into)?,
                (None, Some(last_row)) => CellRange { last_row, ..from }.into(),
                (None, None) => return Ok(CommandOutcome::default()),
            };
            let outcome =
                perform_action(document, user, sheet, &SheetAction::Autofill(from, into.range(), copies))?;
            return Ok(CommandOutcome { selection: Some(into), ..outcome });
        }
        TableOperation::InsertAfter { range, axis } => {
            let insert = SheetAction::Insert(scope.dimension_range(&range, axis)?.after());
            return perform_action(document, user, sheet, &insert);
        }
        TableOperation::Move { range, axis, to, back } => {
            let (selection, lines) = (scope.selection(&range)?, scope.dimension_range(&range, axis)?);
            let to = to.map(|to| scope.index(lines.axis, &to)).transpose()?;
            let to = to.or_else(|| lines.step_destination(scope.sheet, !back));
            let Some(to) = to.filter(|to| !(lines.at..=lines.at + lines.count).contains(to)) else {
                return Ok(CommandOutcome::default());
            };
            let outcome = perform_action(document, user, sheet, &SheetAction::Move(lines, to))?;
            return Ok(CommandOutcome {
                selection: Some(selection_after_move(selection, lines, to)),
                ..outcome
            });
        }
        TableOperation::Freeze { axis, count } => {
            return perform_action(document, user, sheet, &SheetAction::Freeze(axis, count));
        }
        TableOperation::Outline { range, axis, change } => {
            let lines = scope.dimension_range(&range, axis)?;
            return outline(document, user, sheet, lines, change);
        }
        TableOperation::Fit { widths } => {
            let resizes = fit_columns(&scope, &widths)?;
            return Ok(document.apply_actions(sheet, &resizes)?.into());
        }
    };
    let filtered = apply_filter(document, values, user, sheet, change, own);
    document.set_personal_filters(&user.own_filters);
    filtered
}

fn sort(
    scope: &SheetScope<'_>,
    values: &Values,
    user: &EditorUser,
    table: Region,
    by: &[SortBy],
) -> Result<SheetAction, CommandRejection> {
    let data = table.data().ok_or(CommandRejection::NoTable)?;
    if by.len() > SORT_KEYS_MAX {
        return Err(EditError::TooLarge.into());
    }
    user.bounds.check_cells(data.rows().saturating_mul(by.len()))?;
    let key = |by: &SortBy| {
        let col = scope.index(Axis::Col, &by.col)?;
        Ok(SortKey { col: col.clamp(data.first_col, data.last_col), descending: by.down })
    };
    let keys = by.iter().map(key).collect::<Result<Vec<_>, CommandRejection>>()?;
    Ok(SheetAction::Sort(data, values.sorted_rows(scope.sheet, data, &keys)))
}

/// Changes the filter that the user sees. `own` contains the user's current personal filters.
fn apply_filter(
    document: &mut SheetDocument,
    values: &Values,
    user: &mut EditorUser,
    id: &SheetId,
    change: FilterChange,
    mut own: PersonalFilters,
) -> Result<CommandOutcome, CommandRejection> {
    let sheet = SheetScope::new(document.workbook(), id)?.sheet;
    let next = match values.update_filter(sheet, change).ok_or(CommandRejection::NoTable)? {
        // A read-only user falls back to a personal filter.
        FilterUpdate::Shared(SheetAction::Filter(Some(filter), hidden)) if !user.can_write() => {
            FilterUpdate::Own(Some(Arc::new(PersonalFilter { filter, hidden: hidden.into() })))
        }
        other => other,
    };
    let for_everybody = next.apply(sheet, &mut own);
    user.bounds.check_filters(sheet, &own)?;
    let outcome = for_everybody.map(|action| perform_action(document, user, id, &action)).transpose()?;
    user.own_filters = own;
    Ok(CommandOutcome { is_filtered_anew: true, ..outcome.unwrap_or_default() })
}

/// Returns the new selection after the selected rows or columns have been moved to the position just before
/// `to`.
fn selection_after_move(selection: Selection, lines: DimensionRange, to: usize) -> Selection {
    let place = |at: usize| at - lines.at + lines.start_after_move(to);
    let place = |at: Position| match lines.axis {
        Axis::Row => Position { row: place(at.row), ..at },
        Axis::Col => Position { col: place(at.col), ..at },
    };
    Selection { active: place(selection.active), extent: place(selection.extent) }
}

fn outline(
    document: &mut SheetDocument,
    user: &EditorUser,
    id: &SheetId,
    lines: DimensionRange,
    change: OutlineChange,
) -> Result<CommandOutcome, CommandRejection> {
    let action = match change {
        OutlineChange::Group | OutlineChange::Ungroup => {
            SheetAction::Group(lines, change == OutlineChange::Group)
        }
        _ => SheetAction::Collapse(lines, change == OutlineChange::Collapse),
    };
    let outcome = perform_action(document, user, id, &action)?;
    let sheet = SheetScope::new(document.workbook(), id)?.sheet;
    let selection = visible_cell(sheet, user, lines.axis).filter(|_| change == OutlineChange::Collapse);
    Ok(CommandOutcome { selection, ..outcome })
}

/// Returns the next visible cell if the active cell is hidden, so the user never types into a hidden cell.
fn visible_cell(sheet: &Sheet, user: &EditorUser, axis: Axis) -> Option<Selection> {
    let selected = user.selected.as_ref().filter(|selected| selected.sheet == *sheet.id())?;
    let active = selected.positions(sheet)?.active;
    Some(sheet.next_visible(axis, active)).filter(|visible| *visible != active).map(Selection::cell)
}

fn fit_columns(
    scope: &SheetScope<'_>,
    widths: &[(Index, f64)],
) -> Result<Vec<SheetAction>, CommandRejection> {
    if widths.len() > FITTED_COLS_MAX {
        return Err(EditError::TooLarge.into());
    }
    let resize = |(col, text): &(Index, f64)| {
        let width = if *text > 0.0 {
            text.clamp(FITTED_WIDTH_MIN, FITTED_WIDTH_MAX)
        } else {
            Axis::Col.default_size()
        };
        let at = scope.index(Axis::Col, col)?;
        Ok(SheetAction::Resize(DimensionRange { axis: Axis::Col, at, count: 1 }, width.ceil()))
    };
    widths.iter().map(resize).collect()
}
