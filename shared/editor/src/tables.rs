//! Table operations (sort, filter, fill) and row and column operations (move, group, autofit).

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;

use rustidocs_calc::view::region::Region;
use rustidocs_calc::view::sort::SortKey;
use rustidocs_calc::{CalcValue, Values};
use rustidocs_sheet::action::{DimensionRange, SheetAction};
use rustidocs_sheet::{
    Axis, CellRange, EditError, Filter, PersonalFilter, Position, Selection, Sheet, SheetDocument, SheetId,
};
use shared::limits::{FITTED_COLS_MAX, SORT_KEYS_MAX};

use crate::apply::perform_action;
use crate::outcome::{CommandNotice, CommandOutcome, CommandRejection};
use crate::records::number_key;
use crate::reference::{Index, RangeRef, SheetScope};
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
    let current = || scope.sheet.filter().ok_or(CommandRejection::NoTable);
    let (filter, is_personal) = match operation {
        TableOperation::Filter { range } => match scope.sheet.filter() {
            Some((_, is_personal)) => (None, is_personal),
            None => {
                let region = values.region(scope.sheet, &scope.selection(&range)?);
                (
                    Some(
                        region
                            .and_then(|it| Filter::new(scope.sheet, it.range))
                            .ok_or(CommandRejection::NoTable)?,
                    ),
                    true,
                )
            }
        },
        TableOperation::Condition { col, condition, everybody } => {
            let col = scope.sheet.cols().at(scope.index(Axis::Col, &col)?).ok_or(CommandRejection::Gone)?;
            let (mut filter, _) = current()?;
            match condition {
                Some(typed) => filter.conditions.insert(col, typed.read(&user.context)?),
                None => filter.conditions.remove(&col),
            };
            (Some(filter), !everybody)
        }
        TableOperation::Again => current().map(|(filter, is_personal)| (Some(filter), is_personal))?,
        TableOperation::ShowAll => {
            let (filter, is_personal) = current()?;
            (Some(Filter { conditions: BTreeMap::new(), ..filter }), is_personal)
        }
        TableOperation::Restore(stored) => {
            (Some(stored.restore(scope.sheet).ok_or(CommandRejection::Gone)?), true)
        }
        TableOperation::Sort { range, by, header } => {
            let sort = sort(&scope, values, user, data_rows(&scope, values, &range, header)?, &by)?;
            return perform_action(document, user, sheet, &sort);
        }
        TableOperation::RemoveDuplicates { range, by, header } => {
            let data = data_rows(&scope, values, &range, header)?;
            user.bounds.check_cells(data.cell_count())?;
            let rows = duplicate_rows(&scope, values, data, &by)?;
            let edit = document.remove_list_rows(sheet, data, &rows)?;
            return Ok(CommandOutcome { notices: vec![CommandNotice::Removed(rows.len())], ..edit.into() });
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
    set_filter(document, values, user, sheet, filter, is_personal)
}

/// Returns the rows of the table around a range, without its header and totals.
fn data_rows(
    scope: &SheetScope<'_>,
    values: &Values,
    range: &RangeRef,
    header: Option<bool>,
) -> Result<CellRange, CommandRejection> {
    let selection = scope.selection(range)?;
    let mut region = values.region(scope.sheet, &selection).ok_or(CommandRejection::NoTable)?;
    region.header = header.unwrap_or(region.header);
    // If the user selected the rows explicitly, include all of them.
    if [1, scope.sheet.rows().len()].contains(&selection.range().rows()) {
        let range = scope.workbook.section(scope.sheet, region.range, selection.active.row);
        region = Region { range, header: region.header && range.first_row == region.range.first_row };
    }
    region.data().ok_or(CommandRejection::NoTable)
}

/// Returns the rows that repeat an earlier row in the columns `by`, or in all columns if there are none.
fn duplicate_rows(
    scope: &SheetScope<'_>,
    values: &Values,
    data: CellRange,
    by: &[Index],
) -> Result<BTreeSet<usize>, CommandRejection> {
    let (sheet, rows, all) = (scope.sheet, data.first_row..data.last_row + 1, data.first_col..=data.last_col);
    let mut cols = by.iter().map(|col| scope.index(Axis::Col, col)).collect::<Result<BTreeSet<_>, _>>()?;
    if !cols.iter().all(|col| all.contains(col)) {
        return Err(CommandRejection::NoCell);
    }
    if sheet.rows().unfiltered_positions(rows.clone()).count() < rows.len() {
        return Err(EditError::Filtered.into());
    }
    // The covered cells are blank, so rows of different groups would look equal.
    if sheet.merges().any(|merge| merge.rows() > 1 && merge.overlaps(&data)) {
        return Err(EditError::Merged.into());
    }
    cols.extend(all.filter(|_| by.is_empty()));
    let key = |row, col| match values.cell_value(sheet, sheet.key_at(row, col)?) {
        CalcValue::Nothing => None,
        CalcValue::Number(number) => Some(number_key(number)),
        CalcValue::Text(text) => (!text.is_empty()).then(|| format!("'{}", text.to_lowercase())),
        CalcValue::Bool(value) => Some(value.to_string()),
        // Two failed lookups are not the same record.
        CalcValue::Error(_) => Some(format!("#{row}")),
    };
    let mut seen = HashSet::new();
    let is_duplicate = |row: &usize| {
        let keys = Vec::from_iter(cols.iter().map(|col| key(*row, *col)));
        keys.iter().any(Option::is_some) && !seen.insert(keys)
    };
    Ok(rows.filter(is_duplicate).collect())
}

fn sort(
    scope: &SheetScope<'_>,
    values: &Values,
    user: &EditorUser,
    data: CellRange,
    by: &[SortBy],
) -> Result<SheetAction, CommandRejection> {
    EditError::check_limit(by.len(), SORT_KEYS_MAX)?;
    user.bounds.check_cells(data.rows().saturating_mul(by.len()))?;
    let key = |by: &SortBy| {
        let col = scope.index(Axis::Col, &by.col)?;
        Ok(SortKey { col: col.clamp(data.first_col, data.last_col), descending: by.down })
    };
    let keys = by.iter().map(key).collect::<Result<Vec<_>, CommandRejection>>()?;
    Ok(SheetAction::Sort(data, values.sorted_rows(scope.sheet, data, &keys)))
}

/// Applies or removes the user's personal filter, or the shared filter, which replaces the personal one.
fn set_filter(
    document: &mut SheetDocument,
    values: &Values,
    user: &mut EditorUser,
    id: &SheetId,
    filter: Option<Filter>,
    is_personal: bool,
) -> Result<CommandOutcome, CommandRejection> {
    let SheetScope { workbook, sheet } = SheetScope::new(document.workbook(), id)?;
    let hidden = filter.as_ref().map_or_else(Vec::new, |it| values.excluded_rows(workbook, sheet, it));
    let (mut own, mut outcome) = (user.own_filters.clone(), None);
    own.remove(id);
    // A read-only user falls back to a personal filter.
    if is_personal || filter.is_some() && !user.can_write() {
        own.extend(
            filter.map(|filter| (id.clone(), Arc::new(PersonalFilter { filter, hidden: hidden.into() }))),
        );
        user.bounds.check_filters(sheet, &own)?;
    } else {
        outcome = Some(perform_action(document, user, id, &SheetAction::Filter(filter, hidden))?);
    }
    document.set_personal_filters(&own);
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
    EditError::check_limit(widths.len(), FITTED_COLS_MAX)?;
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
