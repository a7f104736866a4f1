//! Carries out a command: finds its cells, checks the user's right and the bounds, and makes the edit.

use rustidocs_calc::Values;
use rustidocs_calc::view::clipboard::Copied;
use rustidocs_calc::view::validation::Fit;
use rustidocs_document::people::person::is_color;
use rustidocs_sheet::action::{Action, FontStyle};
use rustidocs_sheet::data::search::Replacement;
use rustidocs_sheet::style::rules::Rule;
use rustidocs_sheet::style::typed_link;
use rustidocs_sheet::{
    Axis, CellRange, ChartAction, ChartChange, EditError, Position, SheetChange, SheetDocument, SheetId,
    StyleChange,
};
use shared::limits::{CHART_SERIES_MAX, FROZEN_LINES_MAX};

use crate::command::{ChartUpdate, Command, Operation};
use crate::outcome::{ClipboardContent, Notice, Outcome, Refusal};
use crate::reference::Scope;
use crate::tables;
use crate::user::User;

/// Carries out a command of a user. `values` are those of the document's formulas. They must include every
/// edit if [`Operation::needs_values`] says so.
///
/// # Errors
///
/// A [`Refusal`] says why the command is not possible. Then the document is as it was, unless the reason is
/// [`EditError::Broken`].
pub fn apply(
    document: &mut SheetDocument,
    values: &Values,
    user: &mut User,
    command: Command,
) -> Result<Outcome, Refusal> {
    // For a script, one command is one undo step.
    let is_script = matches!(command.operation, Operation::SetValues { .. } | Operation::AppendRows { .. });
    let mut outcome = dispatch(document, values, user, command)?;
    // A peer must not build on half of a command, such as a new row that has not joined its table yet.
    outcome.edit.merge_updates(0).map_err(EditError::from)?;
    if !is_script && !outcome.edit.extended_totals.is_empty() {
        document.separate_extension();
    }
    Ok(outcome)
}

fn dispatch(
    document: &mut SheetDocument,
    values: &Values,
    user: &mut User,
    command: Command,
) -> Result<Outcome, Refusal> {
    let Command { sheet, operation } = command;
    if operation.is_edit() && !user.may_write() {
        return Err(Refusal::ReadOnly);
    }
    document.set_input_context(user.context);
    document.set_own_filters(&user.own_filters);
    document.act_for(user.id);
    document.set_writer(&user.name, user.seen.clone());
    // These do not depend on their sheet, which somebody may have deleted.
    let is_anywhere = matches!(
        operation,
        Operation::Undo | Operation::Redo | Operation::AddSheet | Operation::ResolveConflicts { .. }
    );
    let scope = Scope::new(document.workbook(), if is_anywhere { "" } else { &sheet })?;
    let sheet = scope.sheet.id().clone();
    let mut notices = Vec::new();
    let action = match operation {
        Operation::Undo => return Ok(document.undo().map_err(EditError::from)?.into()),
        Operation::Redo => return Ok(document.redo().map_err(EditError::from)?.into()),
        Operation::ResolveConflicts { conflicts, keep } => {
            return Ok(document.resolve_conflicts(&conflicts, keep)?.into());
        }
        Operation::Table(operation) => return tables::apply(document, values, user, &sheet, operation),
        Operation::SetValues { range, values: rows, raw } => {
            let range = scope.range(&range)?;
            return crate::values::enter(document, values, user, &sheet, Some(range), &rows, raw);
        }
        Operation::AppendRows { values: rows, raw } => {
            return crate::values::enter(document, values, user, &sheet, None, &rows, raw);
        }
        Operation::Copy { range, cut } => {
            let range = scope.range(&range)?;
            user.bounds.check_copy(scope.sheet, values, range)?;
            let (copied, html) = Copied::take(document, values, &sheet, range, cut && user.may_write())?;
            let content = ClipboardContent { text: copied.text().to_owned(), html };
            // A reader pastes elsewhere, and needs only the forms for other programs.
            user.clipboard = user.may_write().then_some(copied);
            return Ok(Outcome { copied: Some(content), ..Outcome::default() });
        }
        Operation::Print => {
            let used = values.used(scope.sheet);
            user.bounds.check_copy(scope.sheet, values, CellRange::between(Position::default(), used))?;
            return Ok(Outcome {
                pages: Some(values.pages(scope.workbook, scope.sheet)?),
                ..Outcome::default()
            });
        }
        Operation::FreezePanes { at } => {
            let (at, is_frozen) =
                (scope.cell(&at)?, scope.sheet.rows().frozen() + scope.sheet.cols().frozen() > 0);
            let (rows, cols) =
                if is_frozen { (0, 0) } else { (at.row.max(usize::from(at.col == 0)), at.col) };
            if rows.max(cols) > FROZEN_LINES_MAX {
                return Err(EditError::TooLarge.into());
            }
            return Ok(document
                .act_all(&sheet, &[Action::Freeze(Axis::Row, rows), Action::Freeze(Axis::Col, cols)])?
                .into());
        }
        Operation::Paste { range, text, html } => {
            let (into, html) = (scope.range(&range)?, html.as_deref());
            user.bounds.check_paste(into, &text, html)?;
            return Ok(Copied::paste(&mut user.clipboard, document, &sheet, into, &text, html)?.into());
        }
        Operation::Replace { query, with, at } => {
            let only = at.map(|at| scope.cell(&at)).transpose()?;
            let replacement = Replacement { query, with, only, cells_max: user.bounds.cells_max() };
            let hidden = scope.workbook.left_out(&sheet, &replacement);
            let mut outcome = act(document, user, &sheet, &Action::Replace(replacement))?;
            outcome.notices.push(Notice::Replaced { cells: outcome.edit.changed_cells(), hidden });
            return Ok(outcome);
        }
        Operation::Type { at, text } => {
            // A script gets an error, but a user may have typed this hours ago.
            if let Some(key) = scope.deleted_cell(&at).filter(|_| user.seen.is_some()) {
                return Ok(document.type_into_deleted(&sheet, key, &text)?.ok_or(Refusal::Gone)?.into());
            }
            let at = scope.cell(&at)?;
            match values.fit(scope.workbook, &sheet, at, &text) {
                Fit::Refused => return Err(Refusal::NotListed),
                Fit::Unlisted => notices.push(Notice::Unlisted),
                Fit::Listed => {}
            }
            Action::Type(at, text)
        }
        Operation::Merge { range } => {
            let merge = Action::Merge(scope.range(&range)?);
            user.bounds.check(scope.sheet, &merge)?;
            notices.extend(Some(merge.empties(scope.sheet)).filter(|cells| *cells > 0).map(Notice::Emptied));
            merge
        }
        Operation::NameCells { range, name } => {
            // Formulas that use the name must not get other cells by accident.
            if scope.workbook.known_name(&name).is_some() {
                return Err(EditError::Name.into());
            }
            Action::NameCells(scope.range(&range)?, name)
        }
        Operation::AddRule { range, test, values, style } => {
            check_color(style.color.as_deref()).and(check_color(style.fill.as_deref()))?;
            let values: Vec<&str> = values.iter().map(String::as_str).collect();
            let rule = Rule::typed(test, &values, *style, &user.context).ok_or(EditError::Condition)?;
            Action::AddRule(scope.range(&range)?, Box::new(rule))
        }
        Operation::Clear { range } => Action::Clear(scope.range(&range)?),
        Operation::Bold { range } => Action::Toggle(scope.selection(&range)?, FontStyle::Bold),
        Operation::Italic { range } => Action::Toggle(scope.selection(&range)?, FontStyle::Italic),
        Operation::Underline { range } => Action::Toggle(scope.selection(&range)?, FontStyle::Underline),
        Operation::Strike { range } => Action::Toggle(scope.selection(&range)?, FontStyle::Strike),
        Operation::Format { range, mut change } => {
            match &mut change {
                StyleChange::Color(color) | StyleChange::Fill(color) => check_color(color.as_deref())?,
                StyleChange::Borders(_, Some(border)) => check_color(border.color.as_deref())?,
                StyleChange::Link(Some(target)) => *target = typed_link(target).ok_or(Refusal::NoLink)?,
                _ => {}
            }
            Action::Format(scope.range(&range)?, change)
        }
        Operation::Unmerge { range } => Action::Unmerge(scope.range(&range)?),
        Operation::RemoveRule { rule } => Action::RemoveRule(rule),
        Operation::Fill { range, axis } => Action::Fill(scope.range(&range)?, axis),
        Operation::Insert { range, axis } => Action::Insert(scope.lines(&range, axis)?),
        Operation::Delete { range, axis } => Action::Delete(scope.lines(&range, axis)?),
        Operation::Hide { range, axis } => Action::Hide(scope.lines(&range, axis)?),
        Operation::Show { range, axis } => Action::Show(scope.lines(&range, axis)?),
        Operation::Resize { range, axis, pixels } => Action::Resize(scope.lines(&range, axis)?, pixels),
        Operation::Note { at, text } => Action::Note(scope.cell(&at)?, user.name.clone(), text),
        Operation::DeleteNotes { range } => Action::DeleteNotes(scope.range(&range)?),
        Operation::Validate { range, source, strict } => {
            Action::Validate { range: scope.range(&range)?, source, strict }
        }
        Operation::DefineName { name, formula } => Action::DefineName(name, formula),
        Operation::AddSheet => Action::AddSheet,
        Operation::RenameSheet { name } => Action::RenameSheet(name),
        Operation::DeleteSheet => Action::DeleteSheet,
        Operation::ChangeSheet { change } => {
            if let SheetChange::TabColor(color) = &change {
                check_color(color.as_deref())?;
            }
            Action::ChangeSheet(change)
        }
        Operation::MakeTable { range } => {
            let selection = scope.selection(&range)?;
            let around = values.region(scope.sheet, &selection).filter(|_| selection.is_single());
            Action::MakeTable(around.map_or(selection.range(), |region| region.range))
        }
        Operation::InsertChart { range, more } if more.is_empty() => {
            Action::Chart(ChartAction::Insert(scope.range(&range)?))
        }
        Operation::InsertChart { range, more } => {
            let all = more.iter().chain([&range]).take(CHART_SERIES_MAX + 1).map(|range| scope.range(range));
            Action::Chart(ChartAction::InsertApart(all.collect::<Result<_, _>>()?))
        }
        Operation::ChangeChart { chart, change } => {
            Action::Chart(ChartAction::Change(chart, Box::new(chart_change(&scope, change)?)))
        }
        Operation::DeleteChart { chart } => Action::Chart(ChartAction::Delete(chart)),
    };
    let mut outcome = act(document, user, &sheet, &action)?;
    outcome.notices.extend(notices);
    Ok(outcome)
}

/// Makes the edit of an action, if the user may.
pub(crate) fn act(
    document: &mut SheetDocument,
    user: &User,
    sheet: &SheetId,
    action: &Action,
) -> Result<Outcome, Refusal> {
    if !user.may_write() {
        return Err(Refusal::ReadOnly);
    }
    user.bounds.check(Scope::new(document.workbook(), sheet)?.sheet, action)?;
    Ok(document.act(sheet, action)?.into())
}

fn chart_change(scope: &Scope<'_>, update: ChartUpdate) -> Result<ChartChange, Refusal> {
    let ChartUpdate { kind, title, range, layout, at, size, stacking } = update;
    let data = range.map(|range| scope.range(&range)).transpose()?;
    let at = at.map(|at| scope.cell(&at)).transpose()?;
    Ok(ChartChange { kind, title, data, layout, at, size, stacking, ..ChartChange::default() })
}

fn check_color(color: Option<&str>) -> Result<(), Refusal> {
    if color.is_none_or(is_color) { Ok(()) } else { Err(Refusal::NoColor) }
}
