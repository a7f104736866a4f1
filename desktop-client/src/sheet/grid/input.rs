//! Turns keys, clicks and drags into events.

use relm4::gtk;
use relm4::gtk::gdk::{Key, ModifierType};
use relm4::gtk::glib;
use relm4::gtk::prelude::*;
use relm4::gtk::subclass::prelude::*;
use rustidocs_sheet::{Axis, CellRange};

use super::hit::{GridPart, part_at};
use super::model::{Model, ROW_HEIGHT};
use super::{DimensionEvent, Grid, GridEvent, decorations};
use crate::sheet::cell_editor::arrow;
use crate::sheet::selection::{Direction, Position, Selection};
use crate::sheet::tools::ToolEvent;
use crate::ui::keys::is_text_input;
use crate::ui::{controls, weak};

/// The kind of drag operation in progress.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub(super) enum Drag {
    /// No drag is in progress.
    #[default]
    None,
    /// Selects cells, starting at the cell where the drag began.
    Select,
    /// Selects a range to reference in a formula, starting at the given cell.
    Point(Position),
    /// Drags the fill handle.
    Fill,
    /// Moves the selected rows or columns. The drag began at this header.
    Move(GridPart),
    /// Selects rows or columns, starting at this header.
    Dimension(GridPart),
    /// Resizes a row or column. The number is its original size in pixels.
    Resize(GridPart, f64),
}

/// Maximum number of additional ranges in a multi-range selection.
const RANGES_MAX: usize = shared::limits::CHART_SERIES_MAX;
/// Maximum number of merged cells that Tab or Enter passes over.
const MERGED_STEPS_MAX: usize = 10_000;
/// Minimum row or column size when resizing by drag, in pixels.
const LINE_MIN: f64 = 8.0;
/// Minimum drag distance that moves rows or columns, in pixels. Anything shorter is a click.
const DRAG_MIN: f64 = 5.0;

/// Adds the event controllers to the grid.
pub(super) fn attach(grid: &Grid) {
    let keys = gtk::EventControllerKey::new();
    keys.connect_key_pressed(|keys, key, code, modifiers| {
        let Some(grid) = grid_of(keys) else { return glib::Propagation::Proceed };
        let is_handled = handle_format_key(&grid, key, code, modifiers)
            || handle_key(&grid, key, modifiers)
            || is_text_input(key, modifiers) && pass_to_editor(&grid, keys);
        is_handled.into()
    });
    grid.add_controller(keys);

    let clicks = gtk::GestureClick::new();
    clicks.set_button(0);
    clicks.connect_pressed(|gesture, count, x, y| {
        let Some(grid) = grid_of(gesture) else { return };
        let shift = gesture.current_event_state().contains(ModifierType::SHIFT_MASK);
        let adds = gesture.current_event_state().contains(ModifierType::CONTROL_MASK);
        let (before, button) =
            (grid.read(|model| (model.extra_ranges().to_vec(), model.selection)), gesture.current_button());
        on_click(&grid, button, count, shift, x, y);
        if button == gtk::gdk::BUTTON_PRIMARY
            && !shift
            && !matches!(*grid.imp().drag.borrow(), Drag::Point(_) | Drag::Fill)
        {
            handle_ctrl_click(&grid, adds.then_some(before), part(&grid, x, y));
        }
    });
    grid.add_controller(clicks);

    let drags = gtk::GestureDrag::new();
    drags.connect_drag_begin(|gesture, x, y| {
        let Some(grid) = grid_of(gesture) else { return };
        begin_drag(&grid, x, y);
    });
    drags.connect_drag_update(|gesture, dx, dy| {
        let Some(grid) = grid_of(gesture) else { return };
        if let Some((x, y)) = gesture.start_point() {
            on_drag(&grid, x + dx, y + dy, dx, dy);
        }
    });
    drags.connect_drag_end(|gesture, _, _| {
        let Some(grid) = grid_of(gesture) else { return };
        let copies = gesture.current_event_state().contains(ModifierType::CONTROL_MASK);
        let selects = matches!(*grid.imp().drag.borrow(), Drag::Select | Drag::Dimension(_));
        end_drag(&grid, copies);
        if selects {
            grid.imp().emit(GridEvent::Picked);
        }
    });
    grid.add_controller(drags);

    let motion = gtk::EventControllerMotion::new();
    motion.connect_motion(|motion, x, y| {
        let Some(grid) = grid_of(motion) else { return };
        let cursor = match part(&grid, x, y) {
            Some(GridPart::ColumnBorder(_)) => Some("col-resize"),
            Some(GridPart::RowBorder(_)) => Some("row-resize"),
            Some(GridPart::Cell(_)) => Some("cell"),
            _ => None,
        };
        grid.set_cursor_from_name(decorations::cursor(&grid, x, y).or(cursor));
        let at =
            part(&grid, x, y).and_then(|part| if let GridPart::Cell(at) = part { Some(at) } else { None });
        hover(&grid, at);
    });
    motion.connect_leave(weak::signal(grid, |grid| hover(grid, None)));
    grid.add_controller(motion);
}

/// Returns the grid that a controller is attached to.
fn grid_of(controller: &impl IsA<gtk::EventController>) -> Option<Grid> {
    controller.widget().and_downcast()
}

/// Shows the note and the collaborators' names for the cell under the pointer.
fn hover(grid: &Grid, at: Option<Position>) {
    let hovered = grid.read(|model| {
        let at = model.merges.anchor_cell(at?);
        let has_peer = model.peers.iter().any(|peer| peer.selection.contains(at));
        (has_peer || model.notes.contains_key(&at)).then_some(at)
    });
    grid.set_field(|model| &mut model.hovered, hovered);
}

fn part(grid: &Grid, x: f64, y: f64) -> Option<GridPart> {
    let scroll = grid.imp().scroll();
    grid.read(|model| part_at(model, x, y, scroll))
}

/// Returns the selection that results from clicking a part of the grid: a cell, or entire rows or columns.
fn selection_for_part(model: &Model, part: GridPart) -> Option<Selection> {
    let last = Position { row: model.rows.count().checked_sub(1)?, col: model.cols.count().checked_sub(1)? };
    Some(match part {
        GridPart::Cell(at) => Selection::cell(model.merges.anchor_cell(at)),
        GridPart::Column(col) => {
            Selection { active: Position { row: 0, col }, extent: Position { row: last.row, col } }
        }
        GridPart::Row(row) => {
            Selection { active: Position { row, col: 0 }, extent: Position { row, col: last.col } }
        }
        GridPart::Corner => Selection { active: Position::default(), extent: last },
        GridPart::ColumnBorder(_) | GridPart::RowBorder(_) => return None,
    })
}

fn on_click(grid: &Grid, button: u32, count: i32, shift: bool, x: f64, y: f64) {
    let part = part(grid, x, y);
    let chosen = part.and_then(|part| grid.read(|model| selection_for_part(model, part)));
    let current = grid.read(Model::selected_cells);
    if let Some(chosen) = chosen.filter(|_| button == gtk::gdk::BUTTON_PRIMARY) {
        let from = grid
            .read(|model| model.pointed)
            .filter(|_| shift)
            .map_or(chosen.active, |pointed| pointed.active);
        if try_insert_reference(grid, Selection { active: from, extent: chosen.extent }) {
            grid.imp().drag.replace(Drag::Point(from));
            return;
        }
    }
    grid.grab_focus();
    if button == gtk::gdk::BUTTON_PRIMARY && grid.is_on_dropdown_arrow(x, y) {
        return grid.imp().emit(GridEvent::Choose);
    }
    let scroll = grid.imp().scroll();
    let group = grid.read(|model| model.group_button_at(x, y, scroll));
    if let Some(event) = group.filter(|_| button == gtk::gdk::BUTTON_PRIMARY) {
        grid.imp().drag.replace(Drag::None);
        return grid.imp().emit(GridEvent::Dimension(event));
    }
    if button == gtk::gdk::BUTTON_PRIMARY && try_grab_handle(grid, part, count, shift, x, y) {
        return;
    }
    let (Some(part), Some(chosen)) = (part, chosen) else { return };
    if button == gtk::gdk::BUTTON_SECONDARY {
        if !current.contains(chosen.active) {
            select_without_scrolling(grid, chosen);
        }
        grid.imp().emit(GridEvent::Menu(part, x, y));
    } else if button == gtk::gdk::BUTTON_PRIMARY {
        if count == 2 && matches!(part, GridPart::Cell(_)) {
            grid.imp().emit(GridEvent::Edit(None));
        } else if shift {
            select_without_scrolling(grid, Selection { active: current.active, extent: chosen.extent });
        } else {
            select_without_scrolling(grid, chosen);
        }
    }
}

/// Handles Ctrl+click. Opens the cell's link if it has one, and otherwise keeps the ranges in `before`
/// selected.
fn handle_ctrl_click(grid: &Grid, before: Option<(Vec<Selection>, Selection)>, part: Option<GridPart>) {
    let link = grid.read(|model| {
        if let Some(GridPart::Cell(at)) = part {
            model.cells.get(&model.merges.anchor_cell(at))?.link.clone()
        } else {
            None
        }
    });
    let more = match (before, link) {
        (Some(_), Some(link)) => return grid.imp().emit(GridEvent::Follow(link)),
        (Some((more, last)), None) => more.into_iter().chain([last]).take(RANGES_MAX).collect(),
        (None, _) => Vec::new(),
    };
    if grid.read(|model| model.more.0 != more) {
        grid.update(|model| model.more = (more, model.selection.active));
    }
}

/// Starts the action for the handle under the pointer. Returns false if the pointer is not over a handle.
fn try_grab_handle(grid: &Grid, part: Option<GridPart>, count: i32, shift: bool, x: f64, y: f64) -> bool {
    let scroll = grid.imp().scroll();
    let event = match part {
        Some(border @ (GridPart::ColumnBorder(_) | GridPart::RowBorder(_))) if count == 2 => {
            DimensionEvent::Fit(border)
        }
        Some(header @ (GridPart::Column(_) | GridPart::Row(_))) if count == 1 && !shift => {
            let is_selected = grid.read(|model| match header {
                _ if model.is_full_line_selection(Axis::Col) == model.is_full_line_selection(Axis::Row) => {
                    false
                }
                GridPart::Column(col) => {
                    model.is_full_line_selection(Axis::Col) && model.selection.cols().contains(&col)
                }
                GridPart::Row(row) => {
                    model.is_full_line_selection(Axis::Row) && model.selection.rows().contains(&row)
                }
                _ => false,
            });
            grid.imp().drag.replace(if is_selected { Drag::Move(header) } else { Drag::Dimension(header) });
            return is_selected;
        }
        Some(GridPart::Cell(_)) => match grid.read(|model| model.button_at(x, y, scroll)) {
            Some(col) => DimensionEvent::OpenFilter(col),
            None if !grid.read(|model| model.is_on_fill_handle(x, y, scroll)) => return false,
            None if count == 2 => DimensionEvent::FillDown,
            None => {
                grid.imp().drag.replace(Drag::Fill);
                return true;
            }
        },
        _ => return false,
    };
    grid.imp().drag.replace(Drag::None);
    grid.imp().emit(GridEvent::Dimension(event));
    true
}

/// Ends a drag and applies its action.
fn end_drag(grid: &Grid, copies: bool) {
    let drag = grid.imp().drag.replace(Drag::None);
    let (filling, dropping) = grid.read(|model| (model.marks.filling, model.marks.dropping));
    grid.preview(None, None);
    let event = match (drag, filling, dropping) {
        (Drag::Fill, Some(into), _) => DimensionEvent::FillTo { into, copies },
        (Drag::Move(_), _, Some((axis, to))) => DimensionEvent::MoveTo(axis, to),
        (Drag::Move(header), _, None) => {
            // Treat this as a click rather than a drag.
            if let Some(selection) = grid.read(|model| selection_for_part(model, header)) {
                select_without_scrolling(grid, selection);
            }
            return;
        }
        _ => return,
    };
    grid.imp().emit(GridEvent::Dimension(event));
}

/// Tries to insert a reference to these cells into the formula being typed. Returns true on success.
fn try_insert_reference(grid: &Grid, at: Selection) -> bool {
    grid.imp().point.borrow().as_ref().is_some_and(|take| take(at))
}

/// Changes the selection without scrolling. The clicked area is already visible, and selecting a column must
/// not scroll to the bottom of the sheet.
fn select_without_scrolling(grid: &Grid, selection: Selection) {
    let selection = grid.read(|model| model.merges.snap_selection(selection));
    let changed = grid.read(|model| model.selected_cells() != selection);
    if changed {
        grid.update(|model| (model.selection, model.tabbed, model.entry_range) = (selection, None, None));
        grid.imp().emit(GridEvent::Selected(selection));
    }
}

fn begin_drag(grid: &Grid, x: f64, y: f64) {
    let began = *grid.imp().drag.borrow();
    let drag = match part(grid, x, y) {
        Some(border @ GridPart::ColumnBorder(col)) => {
            Drag::Resize(border, grid.read(|model| model.cols.size(col)))
        }
        Some(border @ GridPart::RowBorder(row)) => {
            Drag::Resize(border, grid.read(|model| model.rows.size(row)))
        }
        _ if matches!(began, Drag::Point(_) | Drag::Fill | Drag::Move(_) | Drag::Dimension(_)) => began,
        Some(GridPart::Cell(_)) => Drag::Select,
        _ => Drag::None,
    };
    grid.imp().drag.replace(drag);
}

fn on_drag(grid: &Grid, x: f64, y: f64, dx: f64, dy: f64) {
    let drag = *grid.imp().drag.borrow();
    match drag {
        Drag::None => {}
        Drag::Fill => {
            if let Some(GridPart::Cell(to)) = part(grid, x, y) {
                let into = grid.read(|model| model.fill_target(to));
                grid.preview(Some(into).filter(|into| *into != grid.read(|model| model.selection)), None);
            }
        }
        Drag::Move(header) => {
            let axis = if matches!(header, GridPart::Row(_)) { Axis::Row } else { Axis::Col };
            let scroll = grid.imp().scroll();
            let to = grid.read(|model| model.drop_index_at(axis, model.to_sheet_coords(x, y, scroll)));
            if dx.abs().max(dy.abs()) > DRAG_MIN {
                grid.preview(None, to.map(|to| (axis, to)));
            }
        }
        Drag::Dimension(header) => {
            let (from, to) = grid.read(|model| {
                let to = match (header, part_at(model, x, y, grid.imp().scroll())) {
                    (GridPart::Column(_), Some(GridPart::Column(col) | GridPart::ColumnBorder(col))) => {
                        GridPart::Column(col)
                    }
                    (GridPart::Row(_), Some(GridPart::Row(row) | GridPart::RowBorder(row))) => {
                        GridPart::Row(row)
                    }
                    _ => header,
                };
                (selection_for_part(model, header), selection_for_part(model, to))
            });
            if let (Some(from), Some(to)) = (from, to) {
                select_without_scrolling(grid, Selection { active: from.active, extent: to.extent });
            }
        }
        Drag::Select => {
            if let Some(GridPart::Cell(extent)) = part(grid, x, y) {
                let active = grid.read(|model| model.selection.active);
                grid.select(Selection { active, extent });
            }
        }
        Drag::Point(active) => {
            let pointed = grid.read(|model| model.pointed);
            if let Some(GridPart::Cell(extent)) = part(grid, x, y)
                && pointed != Some(Selection { active, extent })
            {
                try_insert_reference(grid, Selection { active, extent });
            }
        }
        Drag::Resize(border, size) => {
            let by = if matches!(border, GridPart::ColumnBorder(_)) { dx } else { dy };
            grid.imp().emit(GridEvent::Resize(border, (size + by).max(LINE_MIN)));
        }
    }
}

/// Handles toolbar shortcuts. Returns false for other keys.
fn handle_format_key(grid: &Grid, key: Key, code: u32, modifiers: ModifierType) -> bool {
    let locale = grid.read(|model| model.locale);
    let event = ToolEvent::from_key(key, code, modifiers, &locale);
    event.map(|event| grid.imp().emit(GridEvent::Tool(event))).is_some()
}

/// Handles a key press. Returns false if the key was not handled.
fn handle_key(grid: &Grid, key: Key, modifiers: ModifierType) -> bool {
    let control = modifiers.contains(ModifierType::CONTROL_MASK);
    let shift = modifiers.contains(ModifierType::SHIFT_MASK);
    if let Some(event) = decorations::event_for_key(grid, key, modifiers) {
        grid.imp().emit(event);
        return true;
    }
    if let Some(id) = action_for_key(grid, key, modifiers) {
        grid.imp().emit(GridEvent::Action(id));
        return true;
    }
    if modifiers.contains(ModifierType::ALT_MASK) {
        return false;
    }
    if let Some(direction) = arrow(key).filter(|_| control) {
        grid.imp().emit(GridEvent::Jump { direction, extend: shift });
        return true;
    }
    if let Some(way) = step(key, control, shift) {
        grid.step(way);
        return true;
    }
    if let Some(selection) =
        selection_after_key(grid, grid.read(|model| model.selection), key, control, shift)
    {
        grid.select(selection);
        return true;
    }
    let event = match (key, control) {
        (Key::End, _) => GridEvent::End { last_row: control, extend: shift },
        (Key::F2, false) => GridEvent::Edit(None),
        (Key::Menu, _) => open_context_menu(grid),
        (Key::F10, false) if shift => open_context_menu(grid),
        (Key::Delete | Key::BackSpace, false) => GridEvent::Action("clear"),
        (Key::y | Key::Y, true) => GridEvent::Action("redo"),
        (Key::g | Key::G, true) => GridEvent::AskCell,
        (Key::semicolon, true) => GridEvent::Now(false),
        (Key::colon, true) => GridEvent::Now(true),
        (Key::F11, false) if shift => GridEvent::NewSheet,
        (Key::Page_Down, true) => GridEvent::OtherSheet(1),
        (Key::Page_Up, true) => GridEvent::OtherSheet(-1),
        (Key::a | Key::A | Key::space, _) if control || key == Key::space && shift => {
            select_without_scrolling(grid, grid.read(|model| expand_selection(model, key, control)));
            return true;
        }
        _ => return false,
    };
    grid.imp().emit(event);
    true
}

/// Returns the action whose shortcut in `controls.tsv` is this key press.
fn action_for_key(grid: &Grid, key: Key, modifiers: ModifierType) -> Option<&'static str> {
    if !modifiers.intersects(ModifierType::CONTROL_MASK | ModifierType::ALT_MASK) {
        return None;
    }
    let is_whole = |axis| grid.read(|model| model.is_full_line_selection(axis));
    let holds = |condition: &str| match condition {
        "rows" => is_whole(Axis::Row) && !is_whole(Axis::Col),
        "cols" => is_whole(Axis::Col) && !is_whole(Axis::Row),
        _ => true,
    };
    let found =
        ["sheetToolbar", "cellMenu"].map(|name| controls::with_shortcut(name, key, modifiers)).concat();
    found.into_iter().find(|control| control.required_conditions().all(holds)).map(|control| control.id)
}

/// Opens the cell editor and forwards the current key event to it, because input methods only work in an
/// entry widget.
fn pass_to_editor(grid: &Grid, keys: &gtk::EventControllerKey) -> bool {
    grid.imp().emit(GridEvent::Edit(Some(String::new())));
    if let Some(entry) = grid.root().and_then(|root| root.focus()).filter(|focus| focus.is::<gtk::Text>()) {
        keys.forward(&entry);
    }
    true
}

/// Selects all cells, or expands the selection to entire rows (Shift+Space) or columns (Ctrl+Space).
fn expand_selection(model: &Model, key: Key, control: bool) -> Selection {
    let (rows, cols) = (model.selection.rows(), model.selection.cols());
    let last = (model.rows.count().saturating_sub(1), model.cols.count().saturating_sub(1));
    let (from, to) = match (key, control) {
        (Key::space, false) => ((*rows.start(), 0), (*rows.end(), last.1)),
        (Key::space, true) => ((0, *cols.start()), (last.0, *cols.end())),
        _ => ((0, 0), last),
    };
    let at = |(row, col)| Position { row, col };
    Selection { active: at(from), extent: at(to) }
}

/// Opens the context menu for the selected rows or columns, or for the active cell. The cell menu appears at
/// the bottom corner of the cell.
fn open_context_menu(grid: &Grid) -> GridEvent {
    let (at, part) = (grid.read(|model| model.selection.active), decorations::context_menu_target(grid));
    if part == GridPart::Cell(at) {
        grid.reveal(at);
    }
    let (x, y, _, height) = grid.cell_area(at);
    let within = |place: f64, length: i32| place.clamp(0.0, f64::from(length.max(0)));
    GridEvent::Menu(part, within(x, grid.width()), within(y + height, grid.height()))
}

/// Returns the direction in which Enter or Tab moves the selection.
fn step(key: Key, control: bool, shift: bool) -> Option<Direction> {
    match key {
        Key::Return | Key::KP_Enter if shift => Some(Direction::Up),
        Key::Return | Key::KP_Enter => Some(Direction::Down),
        Key::ISO_Left_Tab => Some(Direction::Left),
        Key::Tab if !control => Some(Direction::Right),
        _ => None,
    }
}

/// Returns the number of rows that Page Up or Page Down moves by, including rows hidden by a filter. `way` is
/// 1 for down and -1 for up.
fn page_rows(grid: &Grid, from: usize, way: f64) -> usize {
    let seen = grid.viewport().0;
    grid.read(|model| {
        let length = model.rows.offset(seen.end) - model.rows.offset(seen.start) - 2.0 * ROW_HEIGHT;
        let to = model.rows.index_at(model.rows.offset(from) + way * length.max(0.0));
        to.map_or(1, |to| to.abs_diff(from).max(1))
    })
}

/// Returns the new selection after a key press, or `None` if the key does not move the selection.
pub(super) fn selection_after_key(
    grid: &Grid,
    selection: Selection,
    key: Key,
    control: bool,
    shift: bool,
) -> Option<Selection> {
    let Selection { active, extent } = selection;
    let from = if shift { extent } else { active };
    if key == Key::Home {
        return Some(grid.read(|model| {
            let row = if control { model.rows.index_at(0.0).unwrap_or(0) } else { from.row };
            let home = Position { row, col: model.cols.index_at(0.0).unwrap_or(0) };
            Selection { active: if shift { active } else { home }, extent: home }
        }));
    }
    let (direction, distance, extend) = match key {
        Key::Page_Up if !control => (Direction::Up, page_rows(grid, from.row, -1.0), shift),
        Key::Page_Down if !control => (Direction::Down, page_rows(grid, from.row, 1.0), shift),
        key => (arrow(key)?, 1, shift),
    };
    Some(grid.read(|model| {
        let moved = model.merges.move_selection(selection, direction, distance, extend, model.size());
        next_visible(model, moved, direction, extend).unwrap_or(selection)
    }))
}

/// Moves a selection past hidden rows or columns. The selection is unchanged if all remaining rows or columns
/// are hidden.
pub(super) fn skip_hidden(model: &Model, moved: Selection, direction: Direction, extend: bool) -> Selection {
    next_visible(model, moved, direction, extend).unwrap_or(model.selection)
}

/// Returns the cell after the active one in a range. Tab goes row by row, Enter column by column, and both
/// wrap around.
pub(super) fn next_in_range(model: &Model, range: CellRange, direction: Direction) -> Position {
    let is_forward = matches!(direction, Direction::Right | Direction::Down);
    let inner = if matches!(direction, Direction::Left | Direction::Right) { Axis::Col } else { Axis::Row };
    // Returns the next visible row or column, and whether it was reached by wrapping around.
    let advance = |axis: Axis, from: usize| {
        let (sizes, first, last) = match axis {
            Axis::Row => (&model.rows, range.first_row, range.last_row),
            Axis::Col => (&model.cols, range.first_col, range.last_col),
        };
        let is_visible = |line: &usize| sizes.size(*line) > 0.0;
        let (next, wrapped) = if is_forward {
            ((from + 1..=last).find(is_visible), (first..from).find(is_visible))
        } else {
            ((first..from).rfind(is_visible), (from + 1..=last).rfind(is_visible))
        };
        (next.or(wrapped).unwrap_or(from), next.is_none())
    };
    let step = |at: &Position| {
        let ((row, wraps_rows), (col, wraps_cols)) = (advance(Axis::Row, at.row), advance(Axis::Col, at.col));
        Some(match inner {
            Axis::Col => Position { row: if wraps_cols { row } else { at.row }, col },
            Axis::Row => Position { row, col: if wraps_rows { col } else { at.col } },
        })
    };
    let from = model.selection.active;
    let mut cells = std::iter::successors(step(&from), step).take(MERGED_STEPS_MAX);
    cells.find(|at| model.merges.anchor_cell(*at) == *at).unwrap_or(from)
}

fn next_visible(model: &Model, moved: Selection, direction: Direction, extend: bool) -> Option<Selection> {
    let is_hidden = |selection: &Selection| {
        let at = if extend { selection.extent } else { selection.active };
        let cell = model.merges.at(at).unwrap_or(CellRange::cell(at));
        match direction {
            Direction::Up | Direction::Down => {
                (cell.first_row..=cell.last_row).all(|row| model.rows.size(row) == 0.0)
            }
            Direction::Left | Direction::Right => {
                (cell.first_col..=cell.last_col).all(|col| model.cols.size(col) == 0.0)
            }
        }
    };
    let mut next = moved;
    while is_hidden(&next) {
        let further = next.move_by(direction, 1, extend, model.size());
        if further == next {
            return None;
        }
        next = further;
    }
    Some(next)
}

#[cfg(test)]
#[path = "input_test.rs"]
mod tests;
