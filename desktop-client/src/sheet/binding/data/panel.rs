//! Opens the side panel's editors, and keeps them up to date.

use std::rc::Rc;

use relm4::gtk::glib;
use relm4::prelude::*;
use rustidocs_editor::pivot::PivotForm;
use rustidocs_editor::reference::SheetScope;
use rustidocs_editor::{CellRef, Operation};
use rustidocs_sheet::Position;

use crate::i18n::tr;
use crate::sheet::binding::Binding;
use crate::sheet::binding::open_editor::{OpenEditor, Subject};
use crate::sheet::side_panel::chart_editor::{ChartEditor, ChartForm, ChartInput, kind_name};
use crate::sheet::side_panel::pivot_editor::{PivotChange, PivotEditor, PivotInput};
use crate::ui::weak;

impl Binding {
    /// Returns true if the active cell is part of a pivot table.
    pub(crate) fn is_in_pivot_table(&self) -> bool {
        let active = self.selection().active;
        self.with_sheet(|_, sheet| self.latest_values().pivot_range(sheet, active)).flatten().is_some()
    }

    /// Edits the pivot table at the active cell. Elsewhere, first inserts one for the selected data.
    pub(crate) fn open_pivot_table(self: &Rc<Self>) {
        if self.is_in_pivot_table() {
            return self.edit_pivot_table(self.selection().active);
        }
        self.with_values(self.selection(), |binding, _, cells| {
            let sheet = binding.shown.borrow().clone();
            let insert =
                Operation::InsertPivotTable { range: cells.into(), cell: None, settings: Default::default() };
            binding
                .run_with_callback(&sheet, insert, |binding| binding.edit_pivot_table(Position::default()));
        });
    }

    fn edit_pivot_table(self: &Rc<Self>, at: Position) {
        let Some(form) = self.pivot_form(&at.into()) else { return };
        let sheet = self.shown.borrow().clone();
        let cell = form.cell.clone();
        let target = (sheet.clone(), cell.clone());
        let apply = weak::handler(self, move |binding, PivotChange { source, settings }| {
            let (sheet, cell) = target.clone();
            binding.run_with_callback(&sheet, Operation::ChangePivotTable { cell, source, settings }, |_| {});
            // A rejected change must not stay in the panel.
            if !binding.is_busy() {
                binding.update_panel();
            }
        });
        let editor = PivotEditor::builder().launch(form).connect_receiver(move |_, change| apply(change));
        self.parts.panel.open(tr("Pivot table"), editor.widget());
        self.editor_in_panel.replace(Some(OpenEditor { sheet, subject: Subject::PivotTable(cell, editor) }));
    }

    pub(crate) fn edit_chart(self: &Rc<Self>, id: &str) {
        let Some(form) = self.chart_form(id).filter(|_| self.editable.get()) else { return };
        let title = if form.chart.kind.plots_data() { tr("Edit chart") } else { kind_name(form.chart.kind) };
        let sheet = self.shown.borrow().clone();
        let target = (sheet.clone(), id.to_owned());
        let apply = weak::handler(self, move |binding, change| {
            let (sheet, chart) = target.clone();
            if change != Default::default() {
                binding.run_with_callback(&sheet, Operation::ChangeChart { chart, change }, |_| {});
            }
        });
        let editor = ChartEditor::builder().launch(form).connect_receiver(move |_, change| apply(change));
        self.parts.panel.open(title, editor.widget());
        self.reveal_chart_beside_panel(id);
        self.editor_in_panel
            .replace(Some(OpenEditor { sheet, subject: Subject::Chart(id.to_owned(), editor) }));
    }

    /// Shows the current settings in the panel, or closes it if its object is no longer on screen.
    pub(crate) fn update_panel(&self) {
        let is_open = self.editor_in_panel.borrow().as_ref().map(|OpenEditor { sheet, subject }| {
            let shown = match subject {
                _ if *sheet != *self.shown.borrow() || !self.editable.get() => None,
                Subject::PivotTable(cell, editor) => {
                    self.pivot_form(cell).map(|form| editor.emit(PivotInput::Show(Box::new(form))))
                }
                Subject::Chart(id, editor) => {
                    self.chart_form(id).map(|form| editor.emit(ChartInput::Show(Box::new(form))))
                }
            };
            shown.is_some()
        });
        if is_open == Some(false) {
            self.close_panel();
        }
    }

    pub(crate) fn close_panel(&self) {
        let editor = self.editor_in_panel.take();
        let chart = match &editor {
            Some(OpenEditor { subject: Subject::Chart(id, _), .. }) => Some(id),
            _ => None,
        };
        if self.parts.panel.has_focus() && !chart.is_some_and(|id| self.focus_chart(id)) {
            self.focus();
        }
        self.parts.panel.close();
        // A text field reports its change when it loses the focus, so its editor must run a little longer.
        glib::idle_add_local_once(move || drop(editor));
    }

    fn pivot_form(&self, cell: &CellRef) -> Option<PivotForm> {
        self.with_sheet(|workbook, sheet| {
            let scope = SheetScope { workbook, sheet };
            PivotForm::new(scope, &self.latest_values(), scope.cell(cell).ok()?)
        })?
    }

    fn chart_form(&self, id: &str) -> Option<ChartForm> {
        self.with_sheet(|workbook, sheet| {
            let chart = sheet.chart(id)?;
            let plot = self.values.borrow().plot(workbook, sheet, chart).unwrap_or_default();
            Some(ChartForm {
                chart: chart.clone(),
                range: chart.range(sheet),
                swatches: plot.swatches(false),
                has_labels: plot.has_labels(),
                locale: *sheet.locale(),
            })
        })?
    }
}
