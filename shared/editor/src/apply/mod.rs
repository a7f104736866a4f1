//! Executes a command: resolves its cells, checks permissions and limits, and makes the edit.
//!
//! This file maps each command to an action. `steps` implements the commands that take several steps, and
//! `pivot` those for pivot tables.

mod pivot;
mod steps;

use rustidocs_calc::Values;
use rustidocs_sheet::action::{FontStyle, SheetAction};
use rustidocs_sheet::style::rules::Rule;
use rustidocs_sheet::{ChartAction, EditError, SheetChange, SheetDocument, SheetEdit, SheetId, StyleChange};

use crate::command::{Command, Operation};
use crate::filters::FilterChange;
use crate::gesture::Gesture;
use crate::outcome::{CommandOutcome, CommandRejection};
use crate::records::{self, WriteMode};
use crate::reference::SheetScope;
use crate::style::check_color;
use crate::tables::Table;
use crate::user::EditorUser;

type CommandResult = Result<CommandOutcome, CommandRejection>;

/// A command in progress.
struct Execution<'a> {
    document: &'a mut SheetDocument,
    values: &'a Values,
    user: &'a mut EditorUser,
    /// The sheet that the command runs on.
    sheet: SheetId,
}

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
        Operation::Gesture(Gesture::Undo | Gesture::Redo)
            | Operation::AddSheet { .. }
            | Operation::ResolveConflicts { .. }
    );
    let sheet = if is_anywhere { "" } else { &sheet };
    let sheet = SheetScope::new(document.workbook(), sheet)?.sheet.id().clone();

    // For a script, one command is one undo step. Half of a resolved conflict would be a wrong total.
    let is_one_step = matches!(operation, Operation::SetValues { .. } | Operation::ResolveConflicts { .. });
    document.begin_action();
    let mut outcome = Execution { document, values, user, sheet }.run(operation)?;
    document.end_action(&mut outcome.edit).map_err(EditError::from)?;

    // Publish the command as one update, so peers never edit on top of an intermediate state, such as a new
    // row that is not yet part of its table.
    outcome.edit.merge_updates(0).map_err(EditError::from)?;
    if !is_one_step && outcome.records.is_none() && !outcome.edit.extended_totals.is_empty() {
        document.split_totals_undo_step();
    }
    Ok(outcome)
}

impl Execution<'_> {
    fn run(&mut self, operation: Operation) -> CommandResult {
        let scope = SheetScope::new(self.document.workbook(), &self.sheet)?;
        let action = match operation {
            Operation::Gesture(gesture) => return self.run_gesture(gesture),

            // Content
            Operation::Type { cell, text } => return self.type_text(&cell, text),
            Operation::SetValues { range, values: rows, raw, rendering } => {
                let range = scope.range(&range)?;
                let input = crate::values::Input { rows: &rows, raw, rendering };
                return crate::values::enter(
                    self.document,
                    self.values,
                    self.user,
                    &self.sheet,
                    range,
                    input,
                );
            }
            Operation::Clear { range } => SheetAction::Clear(scope.range(&range)?),
            Operation::Replace { query, with, cell } => return self.replace(query, with, cell.as_ref()),
            Operation::Paste { range, text, html, mode } => {
                return self.paste(&range, &text, html.as_deref(), mode);
            }
            Operation::Autofill { from, range, repeat } => {
                let into = scope.selection(&range)?;
                return self.autofill(scope.range(&from)?, into, repeat);
            }
            Operation::Note { cell, text } => {
                SheetAction::Note(scope.cell(&cell)?, self.user.name.clone(), text)
            }
            Operation::DeleteNotes { range } => SheetAction::DeleteNotes(scope.range(&range)?),
            Operation::Validate { range, source, strict } => {
                SheetAction::Validate { range: scope.range(&range)?, source, strict }
            }
            Operation::DefineName { name, formula } => SheetAction::DefineName(name, formula),
            Operation::ResolveConflicts { conflicts, keep } => {
                return Ok(self.document.resolve_conflicts(&conflicts, keep)?.into());
            }

            // Records
            Operation::AppendRows { values: rows, raw, table } => {
                let list = (&*self.sheet, table.as_deref());
                return records::append_rows(self.document, self.values, self.user, list, &rows, raw);
            }
            Operation::AddRecords { table, batch } => {
                return self.write_records(&table, WriteMode::Add, &batch);
            }
            Operation::UpdateRecords { table, batch } => {
                return self.write_records(&table, WriteMode::Update, &batch);
            }
            Operation::UpsertRecords { table, batch } => {
                return self.write_records(&table, WriteMode::Upsert, &batch);
            }
            Operation::DeleteRecords { table, ids } => {
                return records::delete(self.document, self.user, (&self.sheet, &table), &ids);
            }

            // Tables
            Operation::MakeTable { range } => {
                let selection = scope.selection(&range)?;
                let around = self.values.region(scope.sheet, &selection).filter(|_| selection.is_single());
                SheetAction::MakeTable(around.map_or(selection.range(), |region| region.range))
            }
            Operation::Sort { range, by, header } => {
                Table::around(scope, self.values, &range, header)?.sort(self.user, &by)?
            }
            Operation::RemoveDuplicates { range, columns, header } => {
                return self.remove_duplicates(&range, &columns, header);
            }
            Operation::SetFilter { range, by } => {
                return self.filter(FilterChange::set(scope, self.values, self.user, &range, by)?);
            }
            Operation::RemoveFilter => return self.filter(FilterChange::REMOVE),

            // Formatting
            Operation::Format { range, style } => return self.format(&range, *style),
            Operation::PaintFormat { range, from, from_sheet } => {
                return self.paint_format(&range, &from, from_sheet.as_deref());
            }
            Operation::Merge { range } => return self.merge(&range),
            Operation::Unmerge { range } => SheetAction::Unmerge(scope.range(&range)?),
            Operation::AddRule { range, test, operands, style } => {
                let operands: Vec<&str> = operands.iter().map(String::as_str).collect();
                let rule = Rule::from_input(test, &operands, style.into_style()?, &self.user.context);
                let range = scope.range(&range)?;
                return self.add_rule(range, rule.ok_or(EditError::Condition)?);
            }
            Operation::RemoveRule { rule } => SheetAction::RemoveRule(rule),

            // Rows and columns
            Operation::Insert { range, axis } => SheetAction::Insert(scope.dimension_range(&range, axis)?),
            Operation::Delete { range, axis } => SheetAction::Delete(scope.dimension_range(&range, axis)?),
            Operation::Hide { range, axis } => SheetAction::Hide(scope.dimension_range(&range, axis)?),
            Operation::Show { range, axis } => SheetAction::Show(scope.dimension_range(&range, axis)?),
            Operation::Resize { range, axis, pixels } => {
                SheetAction::Resize(scope.dimension_range(&range, axis)?, pixels)
            }
            Operation::Move { range, axis, before } => {
                let destination = scope.dimension_range(&before, axis)?.at;
                return self.move_lines(&range, axis, Some(destination));
            }
            Operation::Freeze { rows, cols } => return self.freeze(rows, cols),
            Operation::Group { range, axis } => {
                SheetAction::Group(scope.dimension_range(&range, axis)?, true)
            }
            Operation::Ungroup { range, axis } => {
                SheetAction::Group(scope.dimension_range(&range, axis)?, false)
            }
            Operation::Collapse { range, axis } => return self.collapse(&range, axis),
            Operation::Expand { range, axis } => {
                SheetAction::Collapse(scope.dimension_range(&range, axis)?, false)
            }

            // Sheets
            Operation::AddSheet { name } => {
                let (id, edit) = self.document.add_sheet(name.as_deref())?;
                return Ok(with_new_sheet(id, edit));
            }
            Operation::DuplicateSheet { name } => return self.duplicate_sheet(name.as_deref()),
            Operation::MoveSheet { position } => {
                return Ok(self.document.move_sheet(&self.sheet, position)?.into());
            }
            Operation::RenameSheet { name } => SheetAction::RenameSheet(name),
            Operation::DeleteSheet => SheetAction::DeleteSheet,
            Operation::ChangeSheet { change } => {
                if let SheetChange::TabColor(color) = &change {
                    check_color(color.as_deref())?;
                }
                SheetAction::ChangeSheet(change)
            }

            // Pivot tables
            Operation::InsertPivotTable { range, cell, settings } => {
                return self.insert_pivot_table(&range, cell.as_ref(), settings);
            }
            Operation::ChangePivotTable { cell, source, settings } => {
                return self.change_pivot_table(&cell, source.as_deref(), settings);
            }

            // Charts
            Operation::InsertChart { range, more, kind, title } => {
                let ranges = steps::chart_ranges(&scope, &range, &more)?;
                return self.insert_chart(&ranges, kind, title);
            }
            Operation::ChangeChart { chart, change } => steps::change_chart(&scope, chart, change)?,
            Operation::DeleteChart { chart } => SheetAction::Chart(ChartAction::Delete(chart)),
        };
        self.perform(&action)
    }

    fn run_gesture(&mut self, gesture: Gesture) -> CommandResult {
        let scope = SheetScope::new(self.document.workbook(), &self.sheet)?;
        let action = match gesture {
            Gesture::Undo => return Ok(self.document.undo().map_err(EditError::from)?.into()),
            Gesture::Redo => return Ok(self.document.redo().map_err(EditError::from)?.into()),
            Gesture::Copy { range, cut } => return self.copy(&range, cut),
            Gesture::Print => return self.print(),

            // Formatting
            Gesture::Bold { range } => SheetAction::Toggle(scope.selection(&range)?, FontStyle::Bold),
            Gesture::Italic { range } => SheetAction::Toggle(scope.selection(&range)?, FontStyle::Italic),
            Gesture::Underline { range } => {
                SheetAction::Toggle(scope.selection(&range)?, FontStyle::Underline)
            }
            Gesture::Strike { range } => SheetAction::Toggle(scope.selection(&range)?, FontStyle::Strike),
            Gesture::Indent { range, increase } => {
                SheetAction::Format(scope.range(&range)?, StyleChange::Indent(increase))
            }

            // Content
            Gesture::Fill { range, axis } => SheetAction::Fill(scope.range(&range)?, axis),
            Gesture::TypeInto { range, text, cell } => return self.type_into(&range, &text, cell.as_ref()),
            Gesture::EnterCells { cells } => return self.enter_cells(&cells),
            Gesture::AutoSum { range } => return self.auto_sum(&range),
            Gesture::AutofillDown { from } => return self.autofill_down(&from),
            Gesture::NameCells { range, name } => {
                // Do not accidentally redirect formulas that already use the name.
                if scope.workbook.canonical_name(&name).is_some() {
                    return Err(EditError::Name.into());
                }
                SheetAction::NameCells(scope.range(&range)?, name)
            }

            // Rows and columns
            Gesture::FreezePanes { cell } => return self.toggle_frozen_panes(&cell),
            Gesture::InsertAfter { range, axis } => {
                SheetAction::Insert(scope.dimension_range(&range, axis)?.after())
            }
            Gesture::Step { range, axis, back } => {
                let destination = scope.dimension_range(&range, axis)?.step_destination(scope.sheet, !back);
                return self.move_lines(&range, axis, destination);
            }
            Gesture::Fit { widths } => return self.fit_columns(&widths),

            // Tables
            Gesture::QuickSort { range, descending } => Table::around(scope, self.values, &range, None)?
                .sort_by_active_column(self.user, descending)?,
            Gesture::ToggleFilter { range } => {
                return self.filter(FilterChange::toggle(scope, self.values, &range)?);
            }
            Gesture::FilterColumn { col, condition, everybody } => {
                return self.filter(FilterChange::column(scope, self.user, &col, condition, !everybody)?);
            }
            Gesture::ReapplyFilter => return self.filter(FilterChange::reapply(scope)?),
            Gesture::ShowAll => return self.filter(FilterChange::show_all(scope)?),
            Gesture::RestoreFilter(stored) => return self.filter(FilterChange::restore(scope, stored)?),
        };
        self.perform(&action)
    }

    fn perform(&mut self, action: &SheetAction) -> CommandResult {
        perform_action(self.document, self.user, &self.sheet, action)
    }

    fn filter(&mut self, change: FilterChange) -> CommandResult {
        change.apply(self.document, self.values, self.user, &self.sheet)
    }

    fn write_records(&mut self, table: &str, mode: WriteMode, batch: &records::RecordBatch) -> CommandResult {
        records::write(self.document, self.values, self.user, (&self.sheet, table), mode, batch)
    }
}

/// Performs an action if the user has permission.
pub(crate) fn perform_action(
    document: &mut SheetDocument,
    user: &EditorUser,
    sheet: &SheetId,
    action: &SheetAction,
) -> CommandResult {
    if !user.can_write() {
        return Err(CommandRejection::ReadOnly);
    }
    user.bounds.check(SheetScope::new(document.workbook(), sheet)?.sheet, action)?;
    Ok(document.apply_action(sheet, action)?.into())
}

fn with_new_sheet(id: SheetId, edit: SheetEdit) -> CommandOutcome {
    CommandOutcome { new_sheet: Some(id), ..edit.into() }
}
