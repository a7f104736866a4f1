//! Handles web client messages that do not modify the document.

use rustidocs_calc::Values;
use rustidocs_calc::view::region::Region;
use rustidocs_document::users::collaborator::Collaborator;
use rustidocs_editor::pivot::PivotForm;
use rustidocs_editor::reference::SheetScope;
use rustidocs_editor::user::SelectedCells;
use rustidocs_editor::{Command, CommandRejection, Draft, Gesture, Operation};
use rustidocs_sheet::grid::address::column_name;
use rustidocs_sheet::{Axis, EditError, Locale, Position, Sheet, Workbook};
use shared::limits::{FITTED_CELLS_MAX, FITTED_COLS_MAX};

use super::super::client::BrowserViewport;
use super::super::download::PartSource;
use super::super::request::{BrowserRequest, TableQuery, ViewRequest};
use super::super::search::Search;
use super::super::tables::{Columns, FilterChoices, TableUpdate};
use super::super::view_update::{CellView, RebasedDraft};
use super::view_updates::pair;
use super::{SheetClientId, SheetSession};

/// Maximum number of characters to measure. Longer text would not fit in any column.
const MEASURED_CHARS_MAX: usize = 150;

impl SheetSession {
    /// Returns true if a request sorts or filters without reading the results of formulas.
    pub(crate) fn compares_only_constants(
        &mut self,
        from: SheetClientId,
        request: &BrowserRequest,
    ) -> Result<bool, CommandRejection> {
        let Some(client) = self.clients.get(&from) else { return Ok(false) };
        self.document.set_personal_filters(&client.user.own_filters);
        let workbook = self.document.workbook();
        let can_filter = |sheet: &str, col| -> Result<bool, CommandRejection> {
            let scope = SheetScope::new(workbook, sheet)?;
            Ok(self.values.can_filter_by(scope.sheet, Some(scope.index(Axis::Col, col)?)))
        };

        let (sheet, gesture) = match request {
            BrowserRequest::View(ViewRequest::Table(TableQuery::Choices { sheet, col })) => {
                return can_filter(sheet, col);
            }
            BrowserRequest::Command(Command { sheet, operation: Operation::Gesture(gesture) }) => {
                (sheet, gesture)
            }
            _ => return Ok(false),
        };
        let scope = SheetScope::new(workbook, sheet)?;
        Ok(match gesture {
            Gesture::QuickSort { range, .. } => {
                self.values.can_sort_at(scope.sheet, scope.selection(range)?.active)
            }
            Gesture::FilterColumn { col, .. } => can_filter(sheet, col)?,
            Gesture::ToggleFilter { .. } | Gesture::ReapplyFilter | Gesture::ShowAll => {
                self.values.can_filter_by(scope.sheet, None)
            }
            _ => false,
        })
    }

    pub(super) fn query(
        &mut self,
        from: SheetClientId,
        layout_id: Option<u64>,
        request: ViewRequest,
    ) -> Result<(), CommandRejection> {
        let is_calculated = self.has_computed(self.generation());
        if matches!(request, ViewRequest::Download { .. }) {
            self.on_computed();
        }
        let Some(client) = self.clients.get_mut(&from) else { return Ok(()) };
        self.document.set_input_context(client.user.context);
        self.document.set_personal_filters(&client.user.own_filters);
        let workbook = self.document.workbook();
        match request {
            ViewRequest::Person { name, color, device, locale, year, dark } => {
                client.stale.charts |= std::mem::replace(&mut client.pictures.is_dark, dark) != dark;
                let person = Collaborator::new(&client.author.shown_name(&name), color.as_deref())
                    .with_identity(client.author.id.as_deref(), device.as_deref());
                client.user.name.clone_from(&person.name);
                self.people.update(client.awareness_id, |present| present.person = person);
                client.user.context.year = year;
                if let Some(locale) = locale {
                    client.user.context.locale = Locale::from_name(&locale.replace('-', "_"));
                    client.stale.invalidate_all();
                    (client.stale.formats, client.stale.conflicts) = (true, true);
                }
            }
            ViewRequest::Viewport { sheet, rows, cols } => {
                let sheet = SheetScope::new(workbook, &sheet)?.sheet;
                client.view = BrowserViewport::new(rows, cols).ok_or(EditError::TooLarge)?;
                client.switch_sheet(sheet.id());
                client.stale.view = true;
                client.stale.cells.clear();
            }
            ViewRequest::Select { sheet, range } => {
                let scope = SheetScope::new(workbook, &sheet)?;
                let selection = scope.selection(&range)?;
                client.user.selected = Some(
                    SelectedCells::from_selection(scope.sheet, selection).ok_or(CommandRejection::Gone)?,
                );
                (client.stale.content, client.stale.summary) = (true, selection.active != selection.extent);
                let cursor = scope.sheet.cursor(&selection);
                self.people.update(client.awareness_id, |present| present.cursor = cursor);
            }
            ViewRequest::Jump { way, extend, from } => {
                let selected = client.user.selected.as_ref().ok_or(CommandRejection::Gone)?;
                let scope = SheetScope::new(workbook, &selected.sheet)?;
                let from = match from {
                    Some(range) => scope.selection(&range)?,
                    None => selected.positions(scope.sheet).ok_or(CommandRejection::Gone)?,
                };
                let moved = self.values.as_constants(scope.sheet).jump(from, way, extend);
                client.stale.select = Some([pair(moved.active), pair(moved.extent)]);
            }
            ViewRequest::Find { query, back, here } => {
                client.stale.search = Some(Search { query, back, here })
            }
            ViewRequest::Go { name } => {
                let (sheet, range) =
                    workbook.resolve_location(&name, &client.sheet).ok_or(CommandRejection::NoCell)?;
                client.switch_sheet(&sheet);
                client.stale.select =
                    Some([[range.first_row, range.first_col], [range.last_row, range.last_col]]);
            }
            ViewRequest::Draft { sheet, text: sent, marks } => {
                let now = self.layouts.current(workbook);
                // If the formula's layout is no longer available, leave the formula unchanged. It will be
                // rejected when the user enters it.
                let Some(seen) = self.layouts.get(layout_id.unwrap_or(now)) else { return Ok(()) };
                // The last offset marks the start of a reference that was inserted by selecting cells, so
                // that reference is complete.
                if matches!(marks, [_, caret, 0] if Draft::is_in_reference(&sent, caret, seen, &sheet)) {
                    return Ok(());
                }
                let followed =
                    Draft::new(&sent, &marks, seen, &sheet.into()).and_then(|draft| draft.rebase(workbook));
                let (text, marks) = followed.unwrap_or_else(|| (sent.clone(), marks.into()));
                client.stale.draft =
                    Some(RebasedDraft { sent, sent_in: layout_id, text, marks, layout_id: now });
            }
            ViewRequest::Download { sheet, row } => {
                // The client learns about a deleted sheet from the list of sheets.
                let Some(sheet) = workbook.sheet(&sheet) else { return Ok(()) };
                let values = &*self.values;
                let used = *self.used.entry(sheet.id().clone()).or_insert_with(|| values.used_extent(sheet));
                let (layout_id, seen) = (self.layouts.current(workbook), self.document.seen_token().into());
                let source = PartSource { workbook, values, layout_id, seen, is_calculated };
                client.stale.download = Some(source.part(sheet, used, row));
            }
            ViewRequest::Table(query) => {
                table_query(query, workbook, &self.values, &mut client.stale.tables)?
            }
            ViewRequest::Sync { mark } => client.stale.synced = Some(mark),
            ViewRequest::Other => {}
        }
        Ok(())
    }
}

fn table_query(
    query: TableQuery,
    workbook: &Workbook,
    values: &Values,
    table_update: &mut TableUpdate,
) -> Result<(), CommandRejection> {
    match query {
        TableQuery::Columns { sheet, range } => {
            let scope = SheetScope::new(workbook, &sheet)?;
            let region =
                values.region(scope.sheet, &scope.selection(&range)?).ok_or(CommandRejection::NoTable)?;
            table_update.columns = Some(columns(values, scope.sheet, region));
        }
        TableQuery::Choices { sheet, col } => {
            let scope = SheetScope::new(workbook, &sheet)?;
            let (sheet, col) = (scope.sheet, scope.index(Axis::Col, &col)?);
            let (filter, own) = sheet.filter().ok_or(CommandRejection::Gone)?;
            let condition = sheet.cols().at(col).and_then(|col| filter.conditions.get(&col)).cloned();
            table_update.choices = Some(FilterChoices::new(
                col,
                values.filter_choices(workbook, sheet, &filter, col),
                condition,
                own,
            ));
        }
        TableQuery::Pivot { sheet, cell } => {
            let scope = SheetScope::new(workbook, &sheet).ok();
            let form = scope.and_then(|scope| PivotForm::new(scope, values, scope.cell(&cell).ok()?));
            table_update.pivot = Some(form);
        }
        TableQuery::Longest { sheet, col, last } => {
            let scope = SheetScope::new(workbook, &sheet)?;
            let cols =
                scope.index(Axis::Col, &col)?..=scope.index(Axis::Col, last.as_ref().unwrap_or(&col))?;
            let longest = |col| {
                let cells = values.longest_cells(scope.sheet, col, FITTED_CELLS_MAX).into_iter();
                let shown = |rendered| {
                    CellView::from_rendered(rendered, Position { row: 0, col }, MEASURED_CHARS_MAX)
                };
                (col, cells.map(shown).collect())
            };
            table_update.longest = Some(cols.take(FITTED_COLS_MAX).map(longest).collect());
        }
    }
    Ok(())
}

fn columns(values: &Values, sheet: &Sheet, Region { range, header }: Region) -> Columns {
    let name = |col: usize| {
        let key = sheet.key_at(range.first_row, col);
        let shown = key.map(|key| values.display_text(sheet, key)).filter(|name| !name.is_empty());
        shown.unwrap_or_else(|| column_name(col)).chars().take(MEASURED_CHARS_MAX).collect()
    };
    Columns { col: range.first_col, names: (range.first_col..=range.last_col).map(name).collect(), header }
}
