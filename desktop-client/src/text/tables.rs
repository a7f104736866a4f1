//! The table menu, and caret movement in tables whose `|` delimiters are hidden.

use std::cell::Cell;
use std::rc::Rc;

use gtk::prelude::*;
use gtk::{gio, glib};
use relm4::gtk;
use rustidocs_markdown::{Align, MarkdownCommand, caret_in_cell, edit};

use super::decorations::Decoration;
use super::editing::EditHandle;
use super::input::BufferBinding;
use super::view::DocumentView;
use crate::ui::controls;

/// Sets up a button that inserts a table, or opens the table menu if the caret is already in a table.
pub(super) fn bind_button(button: &gtk::Button, editing: &EditHandle) {
    let commands = [
        ("rowAbove", MarkdownCommand::RowAbove),
        ("rowBelow", MarkdownCommand::RowBelow),
        ("columnLeft", MarkdownCommand::ColumnLeft),
        ("columnRight", MarkdownCommand::ColumnRight),
        ("moveRowUp", MarkdownCommand::MoveRowUp),
        ("moveRowDown", MarkdownCommand::MoveRowDown),
        ("moveColumnLeft", MarkdownCommand::MoveColumnLeft),
        ("moveColumnRight", MarkdownCommand::MoveColumnRight),
        ("alignLeft", MarkdownCommand::Align(Align::Left)),
        ("alignCenter", MarkdownCommand::Align(Align::Center)),
        ("alignRight", MarkdownCommand::Align(Align::Right)),
        ("deleteRow", MarkdownCommand::DeleteRow),
        ("deleteColumn", MarkdownCommand::DeleteColumn),
    ];
    let (menu, actions) = (controls::menu("tableMenu", "table", &|_| true), gio::SimpleActionGroup::new());
    for (name, command) in commands {
        let editing = editing.clone();
        controls::add_action(&actions, name, move || _ = run(&editing, command));
    }
    button.insert_action_group("table", Some(&actions));
    let editing = editing.clone();
    button.connect_clicked(move |button| {
        if run(&editing, MarkdownCommand::Table) {
            return focus(&editing);
        }
        let (popover, editing) = (gtk::PopoverMenu::from_model(Some(&menu)), editing.clone());
        popover.set_parent(button);
        // The tooltip would cover the menu.
        popover.bind_property("visible", button, "has-tooltip").invert_boolean().build();
        controls::remove_when_closed(&popover);
        popover.connect_closed(move |_| {
            let editing = editing.clone();
            glib::idle_add_local_once(move || focus(&editing));
        });
        popover.popup();
    });
}

fn run(editing: &EditHandle, command: MarkdownCommand) -> bool {
    editing.apply(|text, selection| edit(text, selection, command))
}

fn focus(editing: &EditHandle) {
    if let Some(view) = editing.view.upgrade() {
        view.grab_focus();
    }
}

/// Returns true if the caret is in a table that is drawn as a grid, or on the blank line above or below it.
pub(super) fn is_near_grid(view: &DocumentView) -> bool {
    (-2..=2).any(|offset| has_grid_at(view, (view.buffer().cursor_position() + offset).max(0)))
}

fn has_grid_at(view: &DocumentView, at: i32) -> bool {
    let at = view.buffer().iter_at_offset(at);
    let line = at.offset() - at.line_offset();
    view.decorations().borrow().iter().any(|ornament| {
        matches!(ornament, Decoration::Grid { rows, .. } if (rows.first()..=rows.last()).contains(&Some(&line)))
    })
}

/// Moves the caret into a cell whenever a key or a click leaves it in hidden markup.
pub(super) fn keep_caret_in_cells(view: &DocumentView, input: &Rc<BufferBinding>) {
    let from = Rc::new(Cell::new(0));
    let previous = Rc::clone(&from);
    view.connect_move_cursor(move |view, _, _, _| previous.set(view.buffer().cursor_position()));
    let (weak, input) = (view.downgrade(), Rc::downgrade(input));
    view.connect_local("move-cursor", true, move |_| {
        let view = weak.upgrade().filter(|view| has_grid_at(view, view.buffer().cursor_position()))?;
        let (buffer, text) = (Some(view.buffer()).filter(|it| !it.has_selection())?, input.upgrade()?.text());
        let [from, to] = [from.get(), buffer.cursor_position()].map(|at| text.scalar_to_byte(at as usize));
        let at = caret_in_cell(&text.to_string(), Some(from), to).filter(|at| *at != to)?;
        buffer.place_cursor(&buffer.iter_at_offset(text.byte_to_scalar(at) as i32));
        None
    });
}

/// Returns the text position for a click that is inside a cell but outside the cell's text.
pub(super) fn position_in_cell(view: &DocumentView, x: i32, y: i32) -> Option<i32> {
    let on_drawn_line = view.decorations().borrow().iter().find_map(|ornament| match ornament {
        Decoration::CellLine(line) => line.position_at(view.upcast_ref(), x, y),
        _ => None,
    });
    if on_drawn_line.is_some() {
        return on_drawn_line;
    }
    let line = view.line_at_y(y).0;
    let (top, height) = view.line_yrange(&line);
    let content = view.decorations().borrow().iter().find_map(|ornament| {
        let Decoration::Grid { rows, edges, cells } = ornament else { return None };
        let row = rows.iter().rposition(|start| *start <= line.offset())?;
        let (row, is_inside) = (cells.get(row)?, line.offset() <= *rows.last()? && y <= top + height);
        let column = edges.iter().skip(1).filter(|edge| view.left_margin() + **edge <= x).count();
        row.get(column).or(row.last()).filter(|_| is_inside).cloned()
    })?;
    let [start, end] =
        [content.start, content.end].map(|at| view.iter_location(&view.buffer().iter_at_offset(at)).x());
    let is_on_text = start < x && x < end && line.offset() < content.start;
    (!is_on_text).then_some(if x <= start { content.start } else { content.end })
}
