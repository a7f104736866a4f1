//! Executes a command: resolves its cells, checks permissions and limits, and makes the edit.

use rustidocs_calc::Values;
use rustidocs_calc::view::clipboard::ClipboardCells;
use rustidocs_calc::view::validation::ValidationResult;
use rustidocs_document::users::collaborator::is_color;
use rustidocs_sheet::action::{FontStyle, SheetAction};
use rustidocs_sheet::data::search::Replacement;
use rustidocs_sheet::style::parse_link;
use rustidocs_sheet::style::rules::Rule;
use rustidocs_sheet::{
    Axis, CellRange, ChartAction, ChartChange, EditError, PasteMode, Position, SheetChange, SheetDocument,
    SheetEdit, SheetId, StyleChange,
};
use shared::limits::{CHART_SERIES_MAX, FROZEN_LINES_MAX};

use crate::command::{ChartUpdate, Command, Operation};
use crate::outcome::{ClipboardContent, CommandNotice, CommandOutcome, CommandRejection};
use crate::records::{self, WriteMode};
use crate::reference::SheetScope;
use crate::tables;
use crate::user::EditorUser;

/// Executes a user's command. `values` contains the document's formula results, which must be up to date if
/// [`Operation::needs_values`] is true.
///
/// # Errors
///
/// Returns a [`CommandRejection`] that explains why the command was rejected. The document is unchanged
/// unless the reason is [`EditError::Broken`].
pub fn apply(
    document: &mut SheetDocument,
    values: &Values,
    user: &mut EditorUser,
    command: Command,
) -> Result<CommandOutcome, CommandRejection> {
    // For a script, one command is one undo step.
    let is_script = matches!(command.operation, Operation::SetValues { .. });
    let mut outcome = dispatch(document, values, user, command)?;
    // Publish the command as one update, so peers never edit on top of an intermediate state, such as a new
    // row that is not yet part of its table.
    outcome.edit.merge_updates(0).map_err(EditError::from)?;
    if !is_script && outcome.records.is_none() && !outcome.edit.extended_totals.is_empty() {
        document.split_totals_undo_step();
    }
    Ok(outcome)
}

fn dispatch(
    document: &mut SheetDocument,
    values: &Values,
    user: &mut EditorUser,
    command: Command,
) -> Result<CommandOutcome, CommandRejection> {
    let Command { sheet, operation } = command;
    if operation.is_edit() && !user.can_write() {
        return Err(CommandRejection::ReadOnly);
    }
    document.set_input_context(user.context);
    document.set_personal_filters(&user.own_filters);
    document.set_author(user.id);
    document.set_writer(&user.name, user.seen.clone());
    // These operations do not need the command's sheet, which may have been deleted.
    let is_anywhere = matches!(
        operation,
        Operation::Undo | Operation::Redo | Operation::AddSheet | Operation::ResolveConflicts { .. }
    );
    let scope = SheetScope::new(document.workbook(), if is_anywhere { "" } else { &sheet })?;
    let sheet = scope.sheet.id().clone();
    let mut notices = Vec::new();
    let with_new_sheet = |(id, edit): (_, SheetEdit)| CommandOutcome { new_sheet: Some(id), ..edit.into() };
    let action = match operation {
        Operation::Undo => return Ok(document.undo().map_err(EditError::from)?.into()),
        Operation::Redo => return Ok(document.redo().map_err(EditError::from)?.into()),
        Operation::ResolveConflicts { conflicts, keep } => {
            return Ok(document.resolve_conflicts(&conflicts, keep)?.into());
        }
        Operation::Table(operation) => return tables::apply(document, values, user, &sheet, operation),
        Operation::SetValues { range, values: rows, raw } => {
            let range = scope.range(&range)?;
            return crate::values::enter(document, values, user, &sheet, range, &rows, raw);
        }
        Operation::AppendRows { values: rows, raw, table } => {
            return records::append_rows(document, values, user, (&sheet, table.as_deref()), &rows, raw);
        }
        Operation::AddRecords { table, batch } => {
            return records::write(document, values, user, (&sheet, &table), WriteMode::Add, &batch);
        }
        Operation::UpdateRecords { table, batch } => {
            return records::write(document, values, user, (&sheet, &table), WriteMode::Update, &batch);
        }
        Operation::UpsertRecords { table, batch } => {
            return records::write(document, values, user, (&sheet, &table), WriteMode::Upsert, &batch);
        }
        Operation::DeleteRecords { table, ids } => {
            return records::delete(document, user, (&sheet, &table), &ids);
        }
        Operation::Copy { range, cut } => {
            let range = scope.range(&range)?;
            user.bounds.check_copy(scope.sheet, values, range)?;
            let (copied, html) =
                ClipboardCells::capture(document, values, &sheet, range, cut && user.can_write())?;
            let content = ClipboardContent { text: copied.text().to_owned(), html };
            // A read-only user cannot paste into this document, so only the system clipboard formats are
            // needed.
            user.clipboard = user.can_write().then_some(copied);
            return Ok(CommandOutcome { copied: Some(content), ..CommandOutcome::default() });
        }
        Operation::Print => {
            let used = values.used_extent(scope.sheet);
            user.bounds.check_copy(scope.sheet, values, CellRange::between(Position::default(), used))?;
            return Ok(CommandOutcome {
                pages: Some(values.paginate(scope.workbook, scope.sheet)?),
                ..CommandOutcome::default()
            });
        }
        Operation::FreezePanes { at } => {
            let (at, is_frozen) =
                (scope.cell(&at)?, scope.sheet.rows().frozen_count() + scope.sheet.cols().frozen_count() > 0);
            let (rows, cols) =
                if is_frozen { (0, 0) } else { (at.row.max(usize::from(at.col == 0)), at.col) };
            EditError::check_limit(rows.max(cols), FROZEN_LINES_MAX)?;
            let both = [SheetAction::Freeze(Axis::Row, rows), SheetAction::Freeze(Axis::Col, cols)];
            return Ok(document.apply_actions(&sheet, &both)?.into());
        }
        Operation::Paste { range, text, html, mode } => {
            let (into, html) = (scope.range(&range)?, html.as_deref());
            user.bounds.check_paste(into, &text, html, mode)?;
            return Ok(ClipboardCells::paste(
                &mut user.clipboard,
                document,
                &sheet,
                into,
                &text,
                html,
                mode,
            )?
            .into());
        }
        Operation::PaintFormat { range, from, from_sheet } => {
            let source = SheetScope::new(scope.workbook, from_sheet.as_deref().unwrap_or(&sheet))?;
            let (from, into) =
                (source.sheet.merged_ranges().expand_range(source.range(&from)?), scope.range(&range)?);
            user.bounds.check_copy(source.sheet, values, from)?;
            let copied = document.copy(source.sheet.id(), from)?;
            user.bounds.check_paint(into, copied.paste_range(into))?;
            return Ok(document.paste_copy(&sheet, into, &copied, PasteMode::Formats)?.into());
        }
        Operation::Replace { query, with, at } => {
            let only = at.map(|at| scope.cell(&at)).transpose()?;
            let replacement = Replacement { query, with, only, cells_max: user.bounds.max_cells() };
            let hidden = scope.workbook.hidden_match_count(&sheet, &replacement);
            let mut outcome = perform_action(document, user, &sheet, &SheetAction::Replace(replacement))?;
            outcome.notices.push(CommandNotice::Replaced { cells: outcome.edit.changed_cells(), hidden });
            return Ok(outcome);
        }
        Operation::Type { at, text } => {
            // Writing to a deleted cell is an error for API clients. Input from interactive users is kept,
            // because it may have been typed hours ago.
            if let Some(key) = scope.deleted_cell(&at).filter(|_| user.seen.is_some()) {
                return Ok(document
                    .enter_input_in_deleted_cell(&sheet, key, &text)?
                    .ok_or(CommandRejection::Gone)?
                    .into());
            }
            let at = scope.cell(&at)?;
            match values.validate(scope.workbook, &sheet, at, &text) {
                ValidationResult::Refused => return Err(CommandRejection::NotListed),
                ValidationResult::Unlisted => notices.push(CommandNotice::Unlisted),
                ValidationResult::Listed => {}
            }
            SheetAction::Type(at, text)
        }
        Operation::Merge { range } => {
            let range = scope.range(&range)?;
            user.bounds.check(scope.sheet, &SheetAction::Merge(range))?;
            let lost = scope.sheet.count_cells_lost_in_merge(scope.sheet.merged_ranges().expand_range(range));
            notices.extend((lost > 0).then_some(CommandNotice::Emptied(lost)));
            SheetAction::Merge(range)
        }
        Operation::NameCells { range, name } => {
            // Do not accidentally redirect formulas that already use the name.
            if scope.workbook.canonical_name(&name).is_some() {
                return Err(EditError::Name.into());
            }
            SheetAction::NameCells(scope.range(&range)?, name)
        }
        Operation::AddRule { range, test, values, style } => {
            check_color(style.color.as_deref()).and(check_color(style.fill.as_deref()))?;
            let values: Vec<&str> = values.iter().map(String::as_str).collect();
            let rule = Rule::from_input(test, &values, *style, &user.context).ok_or(EditError::Condition)?;
            SheetAction::AddRule(scope.range(&range)?, Box::new(rule))
        }
        Operation::Clear { range } => SheetAction::Clear(scope.range(&range)?),
        Operation::Bold { range } => SheetAction::Toggle(scope.selection(&range)?, FontStyle::Bold),
        Operation::Italic { range } => SheetAction::Toggle(scope.selection(&range)?, FontStyle::Italic),
        Operation::Underline { range } => SheetAction::Toggle(scope.selection(&range)?, FontStyle::Underline),
        Operation::Strike { range } => SheetAction::Toggle(scope.selection(&range)?, FontStyle::Strike),
        Operation::Format { range, mut change } => {
            match &mut change {
                StyleChange::Color(color) | StyleChange::Fill(color) => check_color(color.as_deref())?,
                StyleChange::Borders(_, Some(border)) => check_color(border.color.as_deref())?,
                StyleChange::Link(Some(target)) => {
                    *target = parse_link(target).ok_or(CommandRejection::NoLink)?
                }
                _ => {}
            }
            SheetAction::Format(scope.range(&range)?, change)
        }
        Operation::Unmerge { range } => SheetAction::Unmerge(scope.range(&range)?),
        Operation::RemoveRule { rule } => SheetAction::RemoveRule(rule),
        Operation::Fill { range, axis } => SheetAction::Fill(scope.range(&range)?, axis),
        Operation::Insert { range, axis } => SheetAction::Insert(scope.dimension_range(&range, axis)?),
        Operation::Delete { range, axis } => SheetAction::Delete(scope.dimension_range(&range, axis)?),
        Operation::Hide { range, axis } => SheetAction::Hide(scope.dimension_range(&range, axis)?),
        Operation::Show { range, axis } => SheetAction::Show(scope.dimension_range(&range, axis)?),
        Operation::Resize { range, axis, pixels } => {
            SheetAction::Resize(scope.dimension_range(&range, axis)?, pixels)
        }
        Operation::Note { at, text } => SheetAction::Note(scope.cell(&at)?, user.name.clone(), text),
        Operation::DeleteNotes { range } => SheetAction::DeleteNotes(scope.range(&range)?),
        Operation::Validate { range, source, strict } => {
            SheetAction::Validate { range: scope.range(&range)?, source, strict }
        }
        Operation::DefineName { name, formula } => SheetAction::DefineName(name, formula),
        Operation::AddSheet => return Ok(with_new_sheet(document.add_sheet(None)?)),
        Operation::DuplicateSheet => {
            user.bounds.check_cells(scope.sheet.filled_cell_count())?;
            return Ok(with_new_sheet(document.duplicate_sheet(&sheet)?));
        }
        Operation::MoveSheet { to } => return Ok(document.move_sheet(&sheet, to)?.into()),
        Operation::RenameSheet { name } => SheetAction::RenameSheet(name),
        Operation::DeleteSheet => SheetAction::DeleteSheet,
        Operation::ChangeSheet { change } => {
            if let SheetChange::TabColor(color) = &change {
                check_color(color.as_deref())?;
            }
            SheetAction::ChangeSheet(change)
        }
        Operation::MakeTable { range } => {
            let selection = scope.selection(&range)?;
            let around = values.region(scope.sheet, &selection).filter(|_| selection.is_single());
            SheetAction::MakeTable(around.map_or(selection.range(), |region| region.range))
        }
        Operation::InsertChart { range, more } if more.is_empty() => {
            SheetAction::Chart(ChartAction::Insert(scope.range(&range)?))
        }
        Operation::InsertChart { range, more } => {
            let all = more.iter().chain([&range]).take(CHART_SERIES_MAX + 1).map(|range| scope.range(range));
            SheetAction::Chart(ChartAction::InsertApart(all.collect::<Result<_, _>>()?))
        }
        Operation::ChangeChart { chart, change } => {
            SheetAction::Chart(ChartAction::Change(chart, Box::new(chart_change(&scope, change)?)))
        }
        Operation::DeleteChart { chart } => SheetAction::Chart(ChartAction::Delete(chart)),
    };
    let mut outcome = perform_action(document, user, &sheet, &action)?;
    outcome.notices.extend(notices);
    Ok(outcome)
}

/// Performs an action if the user has permission.
pub(crate) fn perform_action(
    document: &mut SheetDocument,
    user: &EditorUser,
    sheet: &SheetId,
    action: &SheetAction,
) -> Result<CommandOutcome, CommandRejection> {
    if !user.can_write() {
        return Err(CommandRejection::ReadOnly);
    }
    user.bounds.check(SheetScope::new(document.workbook(), sheet)?.sheet, action)?;
    Ok(document.apply_action(sheet, action)?.into())
}

fn chart_change(scope: &SheetScope<'_>, update: ChartUpdate) -> Result<ChartChange, CommandRejection> {
    let ChartUpdate { kind, title, range, layout, at, size, stacking, options } = update;
    let options = *options.unwrap_or_default();
    for (key, color) in &options.colors {
        let is_key = key.splitn(2, ':').all(|index| index.parse::<u8>().is_ok());
        if !is_key || !color.is_empty() && options.color(key).is_none() {
            return Err(CommandRejection::NoColor);
        }
    }
    let data = range.map(|range| scope.range(&range)).transpose()?;
    let at = at.map(|at| scope.cell(&at)).transpose()?;
    Ok(ChartChange { kind, title, data, layout, at, size, stacking, options, ..ChartChange::default() })
}

fn check_color(color: Option<&str>) -> Result<(), CommandRejection> {
    if color.is_none_or(is_color) { Ok(()) } else { Err(CommandRejection::NoColor) }
}
