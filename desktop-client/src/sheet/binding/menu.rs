//! The context menu for cells and headers.

use std::rc::Rc;

use gtk::gio;
use gtk::prelude::*;
use relm4::gtk;
use rustidocs_editor::Operation;
use rustidocs_sheet::{Axis, StyleChange};

use super::Binding;
use super::data::{outline, tables};
use crate::i18n::tr;
use crate::sheet::grid::GridPart;
use crate::sheet::tools::ToolEvent;
use crate::ui::{controls, dialogs, weak};

/// Name of the action group in the grid.
const GROUP: &str = "sheet";

/// A menu item's handler.
pub(crate) type ActionFn = fn(&Rc<Binding>);

const ACTIONS: &[(&str, ActionFn)] = &[
    ("cut", |binding| binding.copy(true)),
    ("copy", |binding| binding.copy(false)),
    ("paste", |binding| binding.paste()),
    ("clear", |binding| binding.run_on_selected_ranges(|range| Operation::Clear { range })),
    ("chart", |binding| binding.insert_chart()),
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
    ("width", Binding::prompt_width),
];

/// The handlers for all items, by id.
fn handlers() -> impl Iterator<Item = (&'static str, ActionFn)> {
    ACTIONS.iter().copied().chain(tables::ACTIONS).chain(outline::ACTIONS)
}

impl Binding {
    /// Opens the context menu for a part of the grid at this position.
    pub(super) fn open_menu(self: &Rc<Self>, part: GridPart, x: f64, y: f64) {
        let grid = &self.parts.grid;
        grid.insert_action_group(GROUP, Some(&self.actions()));
        let model = controls::menu("cellMenu", GROUP, &|condition| self.evaluate_condition(condition, part));
        let menu = gtk::PopoverMenu::from_model(Some(&model));
        menu.add_css_class("long-menu");
        menu.set_halign(if x < f64::from(grid.width()) { gtk::Align::Start } else { gtk::Align::End });
        controls::popup_at(&menu, grid, x, y);
    }

    fn actions(self: &Rc<Self>) -> gio::SimpleActionGroup {
        let group = gio::SimpleActionGroup::new();
        for (name, act) in handlers() {
            controls::add_action(&group, name, weak::callback(self, act));
        }
        group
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
            "rows" => rows || !cols,
            "cols" => cols || !rows,
            "header" => rows || cols,
            "cell" => !rows && !cols,
            _ => false,
        }
    }

    fn prompt_width(self: &Rc<Self>) {
        let Some(window) = self.parts.grid.root().and_downcast::<gtk::Window>() else { return };
        let width = self.parts.grid.read(|model| model.cols.size(model.selection.active.col));
        let labels = [tr("Column width"), tr("Pixels"), tr("Pixels"), tr("_Apply")];
        let (binding, answer) = (Rc::clone(self), dialogs::prompt(&window, labels, &width.to_string()));
        relm4::spawn_local(async move {
            let Some(text) = answer.await else { return };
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
        assert_eq!(handlers().map(|(id, _)| id).collect::<BTreeSet<_>>(), items("cellMenu"));
    }
}
