//! The context menus, and the actions that they share with the toolbar and the keyboard shortcuts.

use std::rc::Rc;

use gtk::gio;
use gtk::prelude::*;
use relm4::gtk;
use rustidocs_editor::Operation;
use rustidocs_sheet::{Axis, PasteMode, StyleChange};

use super::data::{outline, tables};
use super::{Binding, sheets, tools};
use crate::i18n::tr;
use crate::sheet::grid::GridPart;
use crate::sheet::tools::ToolEvent;
use crate::ui::{controls, dialogs, weak};

/// Name of the menus' action group.
const GROUP: &str = "sheet";

/// A menu item's handler.
pub(crate) type ActionFn = fn(&Rc<Binding>);

const ACTIONS: &[(&str, ActionFn)] = &[
    ("cut", |binding| binding.copy(true)),
    ("copy", |binding| binding.copy(false)),
    ("paste", |binding| binding.paste(PasteMode::All)),
    ("pasteValues", |binding| binding.paste(PasteMode::Values)),
    ("pasteFormats", |binding| binding.paste(PasteMode::Formats)),
    ("pasteTransposed", |binding| binding.paste(PasteMode::Transposed)),
    ("clear", |binding| binding.run_on_selected_ranges(|range| Operation::Clear { range })),
    ("chart", |binding| binding.insert_chart()),
    ("pivot", Binding::open_pivot_table),
    ("editPivot", Binding::open_pivot_table),
    ("goToChart", |binding| binding.focus_first_chart()),
    ("insertRows", |binding| binding.insert(Axis::Row)),
    ("insertCols", |binding| binding.insert(Axis::Col)),
    ("deleteRows", |binding| binding.delete(Axis::Row)),
    ("deleteCols", |binding| binding.delete(Axis::Col)),
    ("hideRows", |binding| binding.hide(Axis::Row, true)),
    ("hideCols", |binding| binding.hide(Axis::Col, true)),
    ("showRows", |binding| binding.hide(Axis::Row, false)),
    ("showCols", |binding| binding.hide(Axis::Col, false)),
    ("comment", |binding| _ = binding.parts.grid.activate_action("win.comment", None)),
    ("note", |binding| binding.open_note()),
    ("deleteNotes", |binding| binding.run(Operation::DeleteNotes { range: binding.range_ref() })),
    ("dropdown", |binding| binding.prompt_choices()),
    ("openLink", |binding| binding.active_link().iter().for_each(|link| binding.follow_link(link))),
    ("removeLink", |binding| binding.handle_tool_event(ToolEvent::Format(StyleChange::Link(None)))),
    ("names", |binding| binding.parts.bar.names_button().popup()),
    ("showFormulas", |binding| binding.toggle_formulas()),
    ("width", Binding::prompt_width),
];

/// The handlers for all items, by id.
fn handlers() -> impl Iterator<Item = (&'static str, ActionFn)> {
    [ACTIONS, tables::ACTIONS, &outline::ACTIONS, sheets::ACTIONS, tools::ACTIONS]
        .into_iter()
        .flatten()
        .copied()
}

impl Binding {
    /// Opens the context menu for a part of the grid at this position.
    pub(super) fn open_menu(self: &Rc<Self>, part: GridPart, x: f64, y: f64) {
        let grid = &self.parts.grid;
        let menu = self.menu("cellMenu", grid, &|condition| self.evaluate_condition(condition, part));
        menu.add_css_class("long-menu");
        menu.set_halign(if x < f64::from(grid.width()) { gtk::Align::Start } else { gtk::Align::End });
        controls::popup_at(&menu, grid, x, y);
    }

    /// Runs the action that has this id in `controls.tsv`.
    pub(super) fn run_action(self: &Rc<Self>, id: &str) {
        let handler = handlers().find(|(name, _)| *name == id);
        debug_assert!(handler.is_some(), "no handler for the control {id:?}");
        handler.inspect(|(_, act)| act(self));
    }

    /// Builds a menu from `controls.tsv`, to be opened in `parent`.
    pub(super) fn menu(
        self: &Rc<Self>,
        name: &str,
        parent: &impl IsA<gtk::Widget>,
        holds: &dyn Fn(&str) -> bool,
    ) -> gtk::PopoverMenu {
        let group = gio::SimpleActionGroup::new();
        for (name, act) in handlers() {
            controls::add_action(&group, name, weak::callback(self, act));
        }
        parent.insert_action_group(GROUP, Some(&group));
        gtk::PopoverMenu::from_model(Some(&controls::menu(name, GROUP, holds)))
    }

    /// Shows a [`dialogs::prompt`], and calls `done` unless the user cancels.
    pub(super) fn prompt(
        self: &Rc<Self>,
        labels: [&str; 4],
        text: &str,
        done: impl FnOnce(&Rc<Self>, String) + 'static,
    ) {
        let Some(window) = self.parts.grid.root().and_downcast::<gtk::Window>() else { return };
        let (binding, answer) = (Rc::clone(self), dialogs::prompt(&window, labels, text));
        relm4::spawn_local(async move { answer.await.map(|text| done(&binding, text)) });
    }

    /// Evaluates a condition from `controls.tsv`.
    fn evaluate_condition(&self, condition: &str, part: GridPart) -> bool {
        let is_whole = |axis| self.parts.grid.read(|model| model.is_full_line_selection(axis));
        let rows = is_whole(Axis::Row) || matches!(part, GridPart::Row(_) | GridPart::RowBorder(_));
        let cols = is_whole(Axis::Col) || matches!(part, GridPart::Column(_) | GridPart::ColumnBorder(_));
        match condition {
            "edit" => self.editable.get(),
            "comment" => {
                let window = self.parts.grid.root().and_downcast::<gtk::ApplicationWindow>();
                window.and_then(|it| it.lookup_action("comment")).is_some_and(|it| it.is_enabled())
            }
            "link" => self.active_link().is_some(),
            "chart" => self.has_charts(),
            "pivot" => self.is_in_pivot_table(),
            "rows" => rows || !cols,
            "cols" => cols || !rows,
            "header" => rows || cols,
            "cell" => !rows && !cols,
            _ => false,
        }
    }

    fn prompt_width(self: &Rc<Self>) {
        let width = self.parts.grid.read(|model| model.cols.size(model.selection.active.col));
        let labels = [tr("Column width"), tr("Pixels"), tr("Pixels"), tr("_Apply")];
        self.prompt(labels, &width.to_string(), |binding, text| {
            if let Ok(pixels @ 20.0..=2_000.0) = text.trim().parse::<f64>() {
                binding.run(Operation::Resize { range: binding.range_ref(), axis: Axis::Col, pixels });
            } else {
                binding.show_message(tr("Enter a width between 20 and 2,000 pixels."));
            }
        });
    }

    pub(super) fn insert(self: &Rc<Self>, axis: Axis) {
        self.run(Operation::Insert { range: self.range_ref(), axis });
    }

    pub(super) fn delete(self: &Rc<Self>, axis: Axis) {
        self.run(Operation::Delete { range: self.range_ref(), axis });
    }

    pub(super) fn hide(self: &Rc<Self>, axis: Axis, hidden: bool) {
        let range = self.range_ref();
        self.run(if hidden { Operation::Hide { range, axis } } else { Operation::Show { range, axis } });
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// The ids of the items in a menu and its submenus.
    fn items(id: &'static str) -> BTreeSet<&'static str> {
        let children = controls::groups(id).concat();
        if children.is_empty() { [id].into() } else { children.iter().flat_map(|it| items(it.id)).collect() }
    }

    #[test]
    fn menu_handlers_match_the_shared_menu_definition() {
        let handled = BTreeSet::from_iter(handlers().map(|(id, _)| id));
        let buttons = &items("sheetToolbar") | &items("formulaBar");
        let menus = &items("cellMenu") | &items("tabMenu");
        assert!(menus.is_subset(&handled) && handled.is_subset(&(&menus | &buttons)));
        // The toolbar handles these itself.
        let own = "alignLeft borders currency eraser fewerDecimals fillColor font moreDecimals numberFormat";
        assert_eq!(
            Vec::from_iter(&buttons - &handled).join(" "),
            format!("{own} percent search settings textColor wrap")
        );
    }
}
