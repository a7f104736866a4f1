//! Turns user actions in the grid and formula bar into commands.

use std::rc::Rc;

use gtk::glib;
use relm4::gtk;
use rustidocs_editor::{Operation, RangeRef};
use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::{Axis, CellRange, InputContext};

use crate::sheet::binding::{Binding, BindingEvent};
use crate::sheet::grid::{GridEvent, GridPart, Model};
use crate::sheet::selection::{Direction, Selection};
use crate::ui::weak;

impl Binding {
    /// Connects the widgets' signal handlers.
    pub(crate) fn attach(self: &Rc<Self>) {
        self.parts.grid.connect_event(weak::handler(self, Binding::handle_grid_event));
        let binding = Rc::downgrade(self);
        self.parts.grid.connect_reference_pick(move |at| {
            binding.upgrade().is_some_and(|binding| binding.insert_reference(at))
        });
        self.attach_tools();
        self.parts.tabs.connect_event(weak::handler(self, Binding::handle_tab_event));
        self.parts.bar.connect_navigate(weak::handler(self, |it, name: String| it.go_to_name(&name)));
        self.attach_filter();
        self.parts.bar.return_focus_to(&self.parts.grid);
        let keys = Rc::downgrade(self);
        let take =
            move |key, modifiers| keys.upgrade().is_some_and(|keys| keys.intercept_key(key, modifiers));
        let on_outcome = weak::handler(self, Binding::handle_edit_outcome);
        self.parts.editor.connect_outcome(self.parts.bar.content(), take, on_outcome);
        self.attach_help();
        self.attach_completion();
        self.attach_names();
    }

    pub(crate) fn handle_grid_event(self: &Rc<Self>, event: GridEvent) {
        match event {
            GridEvent::Selected(_) => {
                self.end_typing();
                self.update_formula_bar();
                self.show_dropdown_indicator();
                self.publish_selection();
                self.update_accessible_description();
                self.update_toolbar();
                (self.report)(BindingEvent::Changed);
            }
            GridEvent::Viewport => self.load_cells(false),
            GridEvent::Edit(typed) => self.begin_typing(typed.as_deref()),
            GridEvent::Jump { direction, extend } => self.jump(direction, extend),
            GridEvent::End { last_row, extend } => {
                self.parts.grid.select_end(self.used_extent(), last_row, extend)
            }
            GridEvent::Now(is_time) => {
                let text =
                    glib::DateTime::now_local().and_then(|now| now.format(if is_time { "%R" } else { "%F" }));
                self.run(Operation::Type {
                    cell: self.selection().active.into(),
                    text: text.map(String::from).unwrap_or_default(),
                });
            }
            GridEvent::Follow(link) => self.follow_link(&link),
            GridEvent::Action(id) => self.run_action(id),
            GridEvent::Picked => self.paint_format(),
            GridEvent::Tool(event) => self.handle_tool_event(event),
            GridEvent::Resize(part, pixels) => self.resize(part, pixels),
            GridEvent::Menu(part, x, y) => self.open_menu(part, x, y),
            GridEvent::Choose => self.open_dropdown(),
            GridEvent::AskCell => self.parts.bar.focus_name_box(),
            GridEvent::Dimension(event) => self.handle_dimension_event(event),
            GridEvent::NewSheet => self.run(Operation::AddSheet { name: None }),
            GridEvent::OtherSheet(by) => {
                self.adjacent_tab(by).into_iter().for_each(|to| self.switch_to_tab(to))
            }
        }
    }

    /// Sets the default year for date input to the current year in local time.
    pub(crate) fn set_default_year(&self) {
        let mut replica = self.replica.borrow_mut();
        let year = glib::DateTime::now_local().ok().map(|now| now.year());
        let locale = replica.workbook().input_context().locale;
        replica.set_input_context(InputContext { locale, year });
    }

    /// The selected cells.
    pub(crate) fn range(&self) -> CellRange {
        self.selected_cells().range()
    }

    /// The selected cells, as a reference for commands.
    pub(crate) fn range_ref(&self) -> RangeRef {
        self.selected_cells().into()
    }

    /// The cells that commands apply to. See [`Model::selected_cells`].
    pub(crate) fn selected_cells(&self) -> Selection {
        self.parts.grid.read(Model::selected_cells)
    }

    /// Moves the selection to the edge of a block of filled cells.
    fn jump(self: &Rc<Self>, direction: Direction, extend: bool) {
        if let Some(moved) = self.edge_of_data(self.selection(), direction, extend) {
            self.parts.grid.select(moved);
        }
    }

    /// Returns the cells that Ctrl and an arrow key lead to.
    pub(crate) fn edge_of_data(
        &self,
        from: Selection,
        direction: Direction,
        extend: bool,
    ) -> Option<Selection> {
        let values = self.latest_values();
        let moved = self.with_sheet(|_, sheet| values.as_constants(sheet).jump(from, direction, extend))?;
        Some(self.parts.grid.skip_hidden(moved, direction, extend))
    }

    pub(crate) fn resize(self: &Rc<Self>, part: GridPart, pixels: f64) {
        let (axis, at) = match part {
            GridPart::ColumnBorder(col) => (Axis::Col, col),
            GridPart::RowBorder(row) => (Axis::Row, row),
            _ => return,
        };
        self.run(Operation::Resize { range: DimensionRange { axis, at, count: 1 }.into(), axis, pixels });
    }

    /// The selection, including the active cell.
    pub(crate) fn selection(&self) -> Selection {
        self.parts.grid.read(|model| model.selection)
    }
}
