//! Makes the next message for a browser.

use rustidocs_sheet::{Position, Sheet};

use super::super::frame::{
    CellNote, Content, Frame, NumberChoice, Progress, ShownCell, ShownName, ShownPerson, ShownRule, Sizes,
    Tab, View,
};
use super::super::people::Present;
use super::super::search::Search;
use super::super::summary::Later;
use super::{Live, ViewerId};

impl Live {
    /// The next message for a browser. `None` if nothing has changed.
    pub(super) fn frame(&mut self, id: ViewerId) -> Option<Frame> {
        let viewer = self.viewers.get_mut(&id)?;
        let mut frame = Frame::default();
        let (undo, redo) = self.document.undo_state(id.author());
        let progress = Progress {
            done: viewer.done,
            saved: viewer.saved(),
            write: viewer.rights.write,
            undo,
            redo,
            online: self.online,
        };
        if viewer.told != Some(progress) {
            viewer.told = Some(progress);
            frame.progress = Some(progress);
        }
        self.document.set_input_context(viewer.context);
        self.document.set_own_filters(&viewer.own_filters);
        let workbook = self.document.workbook();
        frame.found = Search::answer(viewer, workbook, &self.values);
        if workbook.sheet(&viewer.sheet).is_none() {
            // Somebody deleted the shown sheet.
            viewer.sheet = workbook.sheets().first()?.id().clone();
            viewer.stale.all();
        }
        let sheet = workbook.sheet(&viewer.sheet)?;
        let stale = std::mem::take(&mut viewer.stale);
        let values = &self.values;
        viewer.view.frozen = Position { row: sheet.rows().frozen(), col: sheet.cols().frozen() };
        let chars_max = viewer.view.chars_max();
        let cell = |at| ShownCell::of(workbook, sheet, values, at, chars_max);
        if stale.tabs {
            let tab = |sheet: &Sheet| Tab { id: sheet.id().to_string(), name: sheet.name().to_owned() };
            frame.sheets = Some(workbook.sheets().iter().map(tab).collect());
            frame.names = Some(ShownName::all(workbook));
        }
        frame.sizes = stale.sizes.then(|| Sizes::of(sheet));
        frame.tables = stale.tables;
        if stale.sizes || stale.used {
            frame.tables.describe(sheet, values);
        }
        if stale.used {
            let used = self.used.entry(sheet.id().clone()).or_insert_with(|| values.used(sheet));
            frame.used = Some([used.row, used.col]);
        }
        if stale.view {
            let merges = viewer.view.find_merges(sheet);
            frame.view = Some(View::of(workbook, sheet, values, &viewer.view, &merges));
        } else {
            let empty = |at: Position| ShownCell { at: pair(at), ..ShownCell::default() };
            frame.cells = stale.cells.into_iter().map(|at| cell(at).unwrap_or_else(|| empty(at))).collect();
        }
        if stale.content {
            let name = self.people.name(viewer.client);
            frame.content =
                viewer.selected.as_ref().and_then(|selected| selected.content(workbook, values, name));
            frame.tools = frame.content.as_ref().and_then(|Content { sheet, at: [row, col], .. }| {
                Some(values.tools(workbook.sheet(sheet)?, Position { row: *row, col: *col }))
            });
        }
        frame.rules = stale.rules.then(|| ShownRule::all(sheet));
        if stale.formats {
            frame.formats = NumberChoice::all(&viewer.context.locale);
        }
        frame.cell_notes = (stale.view || stale.cell_notes)
            .then(|| CellNote::within(sheet, &viewer.view))
            .filter(|notes| stale.cell_notes || !notes.is_empty());
        if stale.summary
            && let Some(selected) = &viewer.selected
        {
            let used =
                |sheet: &Sheet| *self.used.entry(sheet.id().clone()).or_insert_with(|| values.used(sheet));
            match self.summaries.of(workbook, values, selected, used) {
                Ok(summary) => frame.summary = summary,
                Err(Later) => viewer.stale.summary = true,
            }
        }
        if stale.charts {
            (frame.charts, viewer.stale.charts) = viewer.pictures.update(sheet, values, &mut self.drawn);
        }
        if stale.people {
            let shown = |present: &Present| ShownPerson {
                name: present.person.name.clone(),
                color: present.person.color.clone(),
                area: present
                    .cursor
                    .as_ref()
                    .and_then(|cursor| sheet.selected(cursor))
                    .map(|selection| [pair(selection.active), pair(selection.extent)]),
            };
            frame.people = Some(self.people.others(viewer.client).map(shown).collect());
            frame.color = self.people.color(viewer.client).map(str::to_owned);
        }
        frame.select = stale.select;
        frame.replaced = stale.replaced;
        frame.notes = stale.notes.into();
        frame.copied = stale.copied;
        frame.synced = stale.synced;
        (frame != Frame::default()).then_some(frame)
    }
}

pub(super) fn pair(at: Position) -> [usize; 2] {
    [at.row, at.col]
}
