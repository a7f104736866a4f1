//! Builds a web client's next view update.

use rustidocs_calc::VisibleCells;
use rustidocs_editor::reference::SheetScope;
use rustidocs_sheet::conflict::Conflicts;
use rustidocs_sheet::{Position, Sheet, SheetProperties};

use super::super::search::Search;
use super::super::summary::SummaryDeferred;
use super::super::view_update::{
    ActionProgress, ActiveCellContent, CellNote, CellView, CollaboratorView, NamedRangeView,
    NumberFormatOption, RuleView, Sizes, Tab, ViewUpdate, ViewportData,
};
use super::{SheetClientId, SheetSession};
use crate::auth::Action;
use crate::replica::presence::UserPresence;

impl SheetSession {
    /// Requests the conditional formats of all viewports, and of the sheets that are waiting to be printed.
    /// Returns the request's number.
    pub(crate) fn request_formats<'s>(&mut self, printed: impl Iterator<Item = &'s str>) -> Option<u64> {
        let (workbook, mut visible) = (self.document.workbook(), VisibleCells::default());
        for scope in printed.filter_map(|sheet| SheetScope::new(workbook, sheet).ok()) {
            visible.add(scope.sheet, 0..usize::MAX, 0..usize::MAX);
        }
        for client in self.clients.values() {
            let (Some(sheet), view) = (workbook.sheet(&client.sheet), &client.view) else { continue };
            for rows in [0..view.frozen.row, view.rows.clone()] {
                visible.add(sheet, rows.clone(), 0..view.frozen.col);
                visible.add(sheet, rows, view.cols.clone());
            }
            view.outside.iter().for_each(|at| visible.add(sheet, at.row..at.row + 1, at.col..at.col + 1));
        }
        self.evaluator.as_mut()?.request_formats(workbook, visible)
    }

    /// Returns true if the conditional formats of a request have been calculated.
    pub(crate) fn has_formats(&self, request: u64) -> bool {
        self.evaluator.as_ref().is_some_and(|evaluator| evaluator.has_formats(request))
    }

    /// The next message for a web client. `None` if nothing has changed.
    pub(super) fn view_update(&mut self, id: SheetClientId) -> Option<ViewUpdate> {
        let client = self.clients.get_mut(&id)?;
        let mut view_update = ViewUpdate::default();
        let (undo, redo) = self.document.undo_state(client.user.id);
        let progress = ActionProgress {
            done: client.done,
            saved: client.last_saved_action(),
            write: client.user.can_write(),
            undo,
            redo,
            online: self.online,
            calculation: self.status,
        };
        if client.sent_progress != Some(progress) {
            client.sent_progress = Some(progress);
            view_update.progress = Some(progress);
        }
        self.document.set_input_context(client.user.context);
        self.document.set_personal_filters(&client.user.own_filters);
        let workbook = self.document.workbook();
        view_update.found = Search::run_pending(client, workbook, &self.values);
        if !workbook.is_visible(&client.sheet) {
            // The active sheet was deleted or hidden.
            client.sheet = workbook.first_visible_sheet()?.id().clone();
            client.stale.invalidate_all();
        }
        let sheet = workbook.sheet(&client.sheet)?;
        let stale = std::mem::take(&mut client.stale);
        let values = &self.values;
        client.view.frozen = Position { row: sheet.rows().frozen_count(), col: sheet.cols().frozen_count() };
        let chars_max = client.view.max_cell_chars();
        let cell = |at| CellView::from_cell(workbook, sheet, values, at, chars_max);
        if stale.tabs {
            let tab = |sheet: &Sheet| Tab {
                id: sheet.id().to_string(),
                name: sheet.name().to_owned(),
                properties: Some(SheetProperties {
                    hidden: !workbook.is_visible(sheet.id()),
                    ..sheet.properties().clone()
                })
                .filter(|it| *it != SheetProperties::default()),
            };
            view_update.sheets = Some(workbook.sheets().iter().map(tab).collect());
            view_update.names = Some(NamedRangeView::all(workbook));
        }
        view_update.sizes = stale.sizes.then(|| Sizes::from_sheet(sheet));
        view_update.tables = stale.tables;
        if stale.sizes || stale.used {
            view_update.tables.add_panes_and_filter(workbook, sheet, values);
        }
        if stale.used {
            let used = self.used.entry(sheet.id().clone()).or_insert_with(|| values.used_extent(sheet));
            view_update.used = Some([used.row, used.col]);
        }
        if stale.view {
            let merges = client.view.find_merges(sheet);
            view_update.view = Some(ViewportData::from_sheet(workbook, sheet, values, &client.view, &merges));
        } else {
            let empty = |at: Position| CellView { at: pair(at), ..CellView::default() };
            view_update.cells =
                stale.cells.into_iter().map(|at| cell(at).unwrap_or_else(|| empty(at))).collect();
        }
        if stale.content {
            view_update.content = ActiveCellContent::for_user(workbook, values, &client.user);
            view_update.tools = view_update.content.as_ref().and_then(
                |ActiveCellContent { sheet, at: [row, col], .. }| {
                    Some(values.toolbar_state(workbook.sheet(sheet)?, Position { row: *row, col: *col }))
                },
            );
        }
        view_update.rules = stale.rules.then(|| RuleView::all(workbook, sheet));
        if stale.formats {
            view_update.formats = NumberFormatOption::all(&client.user.context.locale);
        }
        view_update.cell_notes = (stale.view || stale.cell_notes)
            .then(|| CellNote::in_viewport(sheet, &client.view))
            .filter(|notes| stale.cell_notes || !notes.is_empty());
        if stale.summary
            && let Some(selected) = &client.user.selected
        {
            let used = |sheet: &Sheet| {
                *self.used.entry(sheet.id().clone()).or_insert_with(|| values.used_extent(sheet))
            };
            match self.summaries.summarize(workbook, values, selected, used) {
                Ok(summary) => view_update.summary = summary,
                Err(SummaryDeferred) => client.stale.summary = true,
            }
        }
        if stale.charts {
            (view_update.charts, client.stale.charts) =
                client.pictures.update(workbook, sheet, values, &mut self.drawn);
        }
        if stale.people {
            let shown = |present: &UserPresence| CollaboratorView {
                name: present.person.name.clone(),
                color: present.person.color.clone(),
                range: present
                    .cursor
                    .as_ref()
                    .and_then(|cursor| sheet.resolve_cursor(cursor))
                    .map(|selection| [pair(selection.active), pair(selection.extent)]),
            };
            view_update.people = Some(self.people.others(client.awareness_id).map(shown).collect());
            view_update.color = self.people.color(client.awareness_id).map(str::to_owned);
        }
        view_update.select = stale.select;
        view_update.replaced = stale.replaced;
        view_update.notes = stale.notes.into();
        view_update.copied = stale.copied;
        view_update.download = stale.download;
        view_update.draft = stale.draft;
        let layout = Some(self.layouts.current(workbook));
        view_update.layout_id =
            layout.filter(|_| std::mem::replace(&mut client.sent_layout, layout) != layout);
        view_update.synced = stale.synced;
        view_update.conflicts =
            stale.conflicts.then(|| match Action::ReadHistory.is_allowed_for(client.user.role) {
                true => self.document.conflicts(&client.user.context.locale),
                // Conflicts contain deleted values.
                false => Conflicts::default(),
            });
        if view_update == ViewUpdate::default() {
            return None;
        }
        let seen = self.document.seen_token();
        view_update.seen = (client.sent_seen.replace(seen.clone()) != client.sent_seen).then(|| seen.into());
        Some(view_update)
    }
}

pub(super) fn pair(at: Position) -> [usize; 2] {
    [at.row, at.col]
}
