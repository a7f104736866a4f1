//! The toolbar and its keyboard shortcuts.

use std::rc::Rc;

use gtk::prelude::*;
use relm4::gtk;
use rustidocs_calc::CalcValue;
use rustidocs_editor::user::SelectedCells;
use rustidocs_editor::{CommandRejection, Gesture, Operation, RangeRef};
use rustidocs_sheet::properties::PageSetup;
use rustidocs_sheet::{EditError, SheetChange, StyleChange};

use super::Binding;
use super::menu::ActionFn;
use crate::i18n::tr;
use crate::sheet::grid::GridPart;
use crate::sheet::tools::{ToolEvent, conditions, custom_format};
use crate::ui::weak;

/// Handlers for the toolbar buttons that are not also in a menu.
pub(super) const ACTIONS: &[(&str, ActionFn)] = &[
    ("undo", Binding::undo),
    ("redo", Binding::redo),
    ("painter", Binding::toggle_painter),
    ("bold", |binding| binding.run_on_selected_ranges(|range| Gesture::Bold { range }.into())),
    ("italic", |binding| binding.run_on_selected_ranges(|range| Gesture::Italic { range }.into())),
    ("underline", |binding| binding.run_on_selected_ranges(|range| Gesture::Underline { range }.into())),
    ("strike", |binding| binding.run_on_selected_ranges(|range| Gesture::Strike { range }.into())),
    ("autoSum", |binding| binding.run(Gesture::AutoSum { range: binding.range_ref() })),
    ("merge", Binding::merge),
    ("conditions", Binding::open_conditions),
    ("link", Binding::prompt_link),
    ("table", |binding| binding.run(Operation::MakeTable { range: binding.range_ref() })),
    ("freeze", |binding| binding.run(Gesture::FreezePanes { cell: binding.selection().active.into() })),
    ("more", |it| it.open_menu(GridPart::Cell(it.selection().active), it.parts.grid.width().into(), 0.0)),
];

impl Binding {
    pub(super) fn attach_tools(self: &Rc<Self>) {
        let binding = Rc::downgrade(self);
        self.parts.tools.connect_settings(move || {
            binding.upgrade().map(|binding| binding.settings()).unwrap_or_default()
        });
        self.parts.tools.connect_event(weak::handler(self, |binding, event| {
            binding.focus();
            binding.handle_tool_event(event);
        }));
        let (keys, cancel) = (
            gtk::EventControllerKey::new(),
            weak::callback(self, |it| {
                it.stop_painting();
                it.hide_copy_outline();
            }),
        );
        keys.connect_key_pressed(move |_, key, _, _| {
            if key == gtk::gdk::Key::Escape {
                cancel();
            }
            gtk::glib::Propagation::Proceed
        });
        self.parts.grid.add_controller(keys);
    }

    fn toggle_painter(self: &Rc<Self>) {
        let cells = self.with_sheet(|_, sheet| SelectedCells::from_selection(sheet, self.selection()));
        self.painter.replace_with(|old| cells.flatten().filter(|_| old.is_none()));
    }

    /// Turns the format painter off, and returns the cells whose formatting it had picked up.
    fn stop_painting(&self) -> Option<SelectedCells> {
        self.painter.take().inspect(|_| self.update_toolbar())
    }

    /// Applies the format painter to the selected cells, if it is on.
    pub(super) fn paint_format(self: &Rc<Self>) {
        let Some(source) = self.stop_painting() else { return };
        let from = self.replica.borrow().workbook().sheet(&source.sheet).and_then(|it| source.positions(it));
        let Some(from) = from else { return self.show_rejection(&CommandRejection::Gone) };
        let from_sheet = Some(source.sheet.to_string());
        self.run(Operation::PaintFormat { range: self.range_ref(), from: from.into(), from_sheet });
    }

    /// Reflects the active cell's formatting in the toolbar.
    pub(super) fn update_toolbar(&self) {
        let active = self.selection().active;
        let state = self.with_sheet(|workbook, sheet| {
            (self.values.borrow().toolbar_state(sheet, active), workbook.input_context().locale)
        });
        if let Some((tools, locale)) = state {
            self.parts.tools.show(tools, locale, self.painter.borrow().is_some());
        }
    }

    /// Runs an operation on each selected range.
    pub(super) fn run_on_selected_ranges(self: &Rc<Self>, operation: impl Fn(RangeRef) -> Operation) {
        for range in self.extra_ranges().into_iter().chain([self.range_ref()]) {
            self.run(operation(range));
        }
    }

    /// Returns all ranges in a Ctrl+click multi-selection except the last one.
    pub(super) fn extra_ranges(&self) -> Vec<RangeRef> {
        self.parts
            .grid
            .read(|model| model.extra_ranges().iter().map(|selection| (*selection).into()).collect())
    }

    /// Opens a URL or goes to a cell.
    pub(super) fn follow_link(self: &Rc<Self>, link: &str) {
        let Some(name) = link.strip_prefix('#') else {
            return gtk::show_uri(gtk::Window::NONE, link, gtk::gdk::CURRENT_TIME);
        };
        let place = self.replica.borrow().workbook().resolve_location(name, &self.shown.borrow());
        match place {
            Some((sheet, range)) => self.go_to(&sheet, range),
            None => self.show_message(tr!("Couldn’t find the cell or range “{name}”.", name)),
        }
    }

    /// The active cell's link.
    pub(super) fn active_link(&self) -> Option<String> {
        self.with_sheet(|_, sheet| self.values.borrow().toolbar_state(sheet, self.selection().active).link)?
    }

    fn prompt_link(self: &Rc<Self>) {
        let labels = [
            tr("Link"),
            tr("Enter a URL, or # followed by a cell reference. Ctrl+click opens the link."),
            tr("URL"),
            tr("_Apply"),
        ];
        self.prompt(labels, self.active_link().as_deref().unwrap_or("https://"), |binding, link| {
            let link = Some(link).filter(|link| !link.is_empty());
            binding.handle_tool_event(ToolEvent::Format(StyleChange::Link(link)));
        });
    }

    /// Returns the sheet settings menu items as labels and actions.
    fn settings(&self) -> Vec<(String, ToolEvent)> {
        let entries = self.with_sheet(|workbook, sheet| {
            let (own, fill) =
                (sheet.properties(), self.values.borrow().toolbar_state(sheet, self.selection().active).fill);
            let entry =
                |label: &str, change| (label.to_owned(), ToolEvent::Sheet(sheet.id().clone(), change));
            let page = own.page;
            let mut entries = vec![
                entry(
                    if own.hides_grid { tr("Show gridlines") } else { tr("Hide gridlines") },
                    SheetChange::HidesGrid(!own.hides_grid),
                ),
                entry(tr("Use cell color for tab"), SheetChange::TabColor(fill)),
                entry(
                    if page.landscape { tr("Print in portrait") } else { tr("Print in landscape") },
                    SheetChange::Page(PageSetup { landscape: !page.landscape, ..page }),
                ),
                entry(
                    if page.fit.is_some() { tr("Print at actual size") } else { tr("Fit to page width") },
                    SheetChange::Page(PageSetup { fit: page.fit.xor(Some([1, 0])), scale: None, ..page }),
                ),
                entry(
                    if workbook.is_iteration_enabled() {
                        tr("Turn off iterative calculation")
                    } else {
                        tr("Turn on iterative calculation")
                    },
                    SheetChange::Iterates(!workbook.is_iteration_enabled()),
                ),
                entry(tr("Hide sheet"), SheetChange::Hidden(true)),
            ];
            let hidden = workbook.sheets().iter().filter(|other| !workbook.is_visible(other.id()));
            entries.extend(hidden.map(|it| {
                (
                    tr!("Show “{name}”", name = it.name()),
                    ToolEvent::Sheet(it.id().clone(), SheetChange::Hidden(false)),
                )
            }));
            entries
        });
        entries.unwrap_or_default()
    }

    pub(super) fn handle_tool_event(self: &Rc<Self>, event: ToolEvent) {
        self.end_typing();
        match event {
            ToolEvent::Action(id) => self.run_action(id),
            ToolEvent::Format(change) => {
                self.run_on_selected_ranges(|range| Operation::format(range, change.clone()))
            }
            ToolEvent::Sheet(sheet, change) => {
                self.run_with_callback(&sheet, Operation::ChangeSheet { change }, |_| {})
            }
            ToolEvent::AskFormat => self.prompt_format(),
        }
        // A rejected action must not leave its button pressed.
        self.update_toolbar();
    }

    /// Merges the selected cells, or unmerges the active cell.
    fn merge(self: &Rc<Self>) {
        let (range, active) = (self.range(), self.selection().active);
        if self.with_sheet(|_, sheet| sheet.merged_ranges().at(active).is_some()) == Some(true) {
            return self.run(Operation::Unmerge { range: range.into() });
        }
        if range.cell_count() < 2 {
            return self.show_message(tr("Select the cells you want to merge."));
        }
        self.run(Operation::Merge { range: range.into() });
    }

    fn open_conditions(self: &Rc<Self>) {
        let Some(window) = self.parts.grid.root().and_downcast::<gtk::Window>() else { return };
        let rules = self.with_sheet(conditions::rule_items).unwrap_or_default();
        let binding = Rc::downgrade(self);
        let (range, sheet) = (self.range(), self.shown.borrow().clone());
        conditions::open(&window, range, rules, move |operation| {
            let binding = binding.upgrade()?;
            match binding.run_now(&sheet, operation) {
                Ok(outcome) => binding.show_outcome(outcome),
                // The dialog highlights the invalid fields.
                Err(CommandRejection::Edit(EditError::Condition)) => return None,
                Err(refusal) => binding.show_rejection(&refusal),
            }
            let replica = binding.replica.borrow();
            replica.workbook().sheet(&sheet).map(|sheet| conditions::rule_items(replica.workbook(), sheet))
        });
    }

    fn prompt_format(self: &Rc<Self>) {
        let active = self.selection().active;
        let shown = self.with_sheet(|_, sheet| {
            let key = sheet.key_at(active.row, active.col)?;
            let code = sheet.number_format(key).unwrap_or("#,##0.00").to_owned();
            let value = self.values.borrow().cell_value(sheet, key);
            Some((code, if let CalcValue::Number(number) = value { number } else { 1234.5 }, *sheet.locale()))
        });
        let window = self.parts.grid.root().and_downcast::<gtk::Window>();
        if let (Some((code, number, locale)), Some(window)) = (shown.flatten(), window) {
            let binding = Rc::clone(self);
            custom_format::show_dialog(&window, &code, number, locale, move |code| {
                let code = Some(code).filter(|code| !code.is_empty());
                binding.run(Operation::format(binding.range_ref(), StyleChange::Number(code)));
            });
        }
    }
}
