//! Tests for keyboard handling in the grid.

use std::cell::RefCell;
use std::rc::Rc;

use rustidocs_sheet as sheet;

use super::super::model::HEADER_HEIGHT;
use super::*;
use crate::sheet::axis::Axis;
use crate::ui::testing::run_on_display;

/// Creates a 50 × 10 grid and a list that records its events.
fn grid() -> (Grid, Rc<RefCell<Vec<GridEvent>>>) {
    let grid = Grid::default();
    grid.update(|model| {
        (model.rows, model.cols) = (Axis::new(50, 26.0, []), Axis::new(10, 96.0, []));
    });
    let events: Rc<RefCell<Vec<GridEvent>>> = Rc::default();
    let saying = Rc::clone(&events);
    grid.connect_event(move |event| saying.borrow_mut().push(event));
    (grid, events)
}

#[test]
fn key_bindings_follow_spreadsheet_conventions() {
    run_on_display(|| {
        let (grid, events) = grid();
        let (none, control, shift) =
            (ModifierType::empty(), ModifierType::CONTROL_MASK, ModifierType::SHIFT_MASK);
        let jump = GridEvent::Jump { direction: Direction::Down, extend: true };
        for (key, modifiers, event) in [
            (Key::F2, none, GridEvent::Edit(None)),
            (Key::End, none, GridEvent::End { last_row: false, extend: false }),
            (Key::End, control | shift, GridEvent::End { last_row: true, extend: true }),
            (Key::Delete, none, GridEvent::Action("clear")),
            (Key::c, control, GridEvent::Action("copy")),
            (Key::x, control, GridEvent::Action("cut")),
            (Key::v, control, GridEvent::Action("paste")),
            (Key::V, control | shift, GridEvent::Action("pasteValues")),
            (Key::z, control, GridEvent::Action("undo")),
            (Key::Z, control | shift, GridEvent::Action("redo")),
            (Key::y, control, GridEvent::Action("redo")),
            (Key::b, control, GridEvent::Action("bold")),
            (Key::i, control, GridEvent::Action("italic")),
            (Key::g, control, GridEvent::AskCell),
            (Key::F11, shift, GridEvent::NewSheet),
            (Key::Down, control | shift, jump),
            (Key::Page_Down, control, GridEvent::OtherSheet(1)),
            (Key::L, control | shift, GridEvent::Action("filter")),
            (Key::d, control, GridEvent::Action("fillDown")),
            (Key::equal, ModifierType::ALT_MASK, GridEvent::Action("autoSum")),
        ] {
            assert!(
                !handle_format_key(&grid, key, 0, modifiers) && handle_key(&grid, key, modifiers),
                "{key:?}"
            );
            assert_eq!(events.borrow_mut().pop(), Some(event), "{key:?}");
        }
        assert!(!handle_key(&grid, Key::Down, ModifierType::ALT_MASK), "the cell has no list");
        grid.update(|model| model.choosable = true);
        assert!(handle_key(&grid, Key::Down, ModifierType::ALT_MASK));
        assert_eq!(events.borrow_mut().pop(), Some(GridEvent::Choose));
        let selection = grid.read(|model| model.selection);
        assert!(handle_key(&grid, Key::space, shift) && handle_key(&grid, Key::Down, ModifierType::ALT_MASK));
        let step = GridEvent::Action("moveDown");
        assert_eq!(events.borrow_mut().pop(), Some(step));
        assert!(handle_key(&grid, Key::plus, control | shift) && handle_key(&grid, Key::minus, control));
        assert!(events.borrow().ends_with(&["insertRows", "deleteRows"].map(GridEvent::Action)));
        grid.select(selection);
        assert!(!handle_key(&grid, Key::minus, control), "no entire row is selected");
        events.borrow_mut().clear();
        for (key, modifiers) in
            [(Key::f, control), (Key::Escape, none), (Key::a, ModifierType::ALT_MASK), (Key::Shift_L, none)]
        {
            assert!(!handle_key(&grid, key, modifiers), "{key:?} is handled by the window");
        }
        assert_eq!(*events.borrow(), []);
        press(&grid, "Ctrl+a");
        let all = Selection { active: Position::default(), extent: Position { row: 49, col: 9 } };
        assert_eq!(grid.read(|model| model.selection), all);
    });
}

#[test]
fn navigation_matches_shared_fixtures() {
    run_on_display(|| {
        let cases = include_str!("../../../../shared/sheet/src/grid/navigation.tsv");
        for line in cases.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            let [merged, hidden, start, keys, expected] = line.split('\t').collect::<Vec<_>>()[..] else {
                panic!("{line}")
            };
            let at = |name| Position::from_a1(name).unwrap();
            let axis = |count, name: fn(usize) -> String| {
                let is_hidden = |index: &usize| hidden.split(' ').any(|it| it == name(*index));
                Axis::new(count, ROW_HEIGHT, (0..count).filter(is_hidden).map(|index| (index, 0.0)))
            };
            let (grid, events) = grid();
            grid.update(|model| {
                let ranges = merged.split(' ').filter_map(|range| range.split_once(':'));
                model.merges =
                    sheet::Merges::new(ranges.map(|(from, to)| CellRange::between(at(from), at(to))));
                model.rows = axis(50, |row| (row + 1).to_string());
                model.cols = axis(10, sheet::grid::address::column_name);
                model.selection = Selection::cell(at(start));
            });
            for chord in keys.split(' ') {
                press(&grid, chord);
                if let Some(GridEvent::End { last_row, extend }) = events.take().pop() {
                    grid.select_end(Position { row: 20, col: 6 }, last_row, extend);
                }
            }
            let selection = grid.read(|model| model.selection);
            let range =
                Selection::from(grid.read(|model| model.merges.expand_range(model.selected_cells().range())));
            let [active, first, last] = [selection.active, range.active, range.extent].map(|at| at.name());
            assert_eq!(format!("{active} {first}:{last}"), expected, "{line}");
        }
    });
}

/// Presses a key combination such as `Ctrl+Shift+Home`.
fn press(grid: &Grid, chord: &str) {
    let mut modifiers = ModifierType::empty();
    modifiers.set(ModifierType::SHIFT_MASK, chord.contains("Shift+"));
    modifiers.set(ModifierType::CONTROL_MASK, chord.contains("Ctrl+"));
    let key = match chord.rsplit('+').next().unwrap() {
        "Tab" if chord.contains("Shift+") => Key::ISO_Left_Tab,
        "Enter" => Key::Return,
        name => Key::from_name(name.replace("Page", "Page_")).unwrap(),
    };
    assert!(handle_key(grid, key, modifiers), "{chord}");
}

#[test]
fn mouse_can_select_and_resize_cells() {
    run_on_display(|| {
        let (grid, events) = grid();
        let header = grid.read(Model::header_width);
        let (x, y) = (header + 96.0 + 10.0, HEADER_HEIGHT + 2.0 * 26.0 + 5.0);
        let at = |row, col| Position { row, col };
        on_click(&grid, gtk::gdk::BUTTON_PRIMARY, 1, false, x, y);
        assert_eq!(grid.read(|model| model.selection), Selection::cell(at(2, 1)));
        on_click(&grid, gtk::gdk::BUTTON_PRIMARY, 1, true, x + 96.0, y + 26.0);
        assert_eq!(grid.read(|model| model.selection), Selection { active: at(2, 1), extent: at(3, 2) });
        on_click(&grid, gtk::gdk::BUTTON_SECONDARY, 1, false, x, y);
        assert!(
            matches!(events.borrow_mut().pop(), Some(GridEvent::Menu(GridPart::Cell(cell), ..)) if cell == at(2, 1))
        );
        assert!(!grid.read(|model| model.selection.is_single()), "the menu applies to the selection");
        on_click(&grid, gtk::gdk::BUTTON_PRIMARY, 2, false, x, y);
        assert_eq!(events.borrow_mut().pop(), Some(GridEvent::Edit(None)));
        on_click(&grid, gtk::gdk::BUTTON_PRIMARY, 1, false, x, 4.0);
        assert_eq!(grid.read(|model| model.selection), Selection { active: at(0, 1), extent: at(49, 1) });
        on_click(&grid, gtk::gdk::BUTTON_PRIMARY, 1, false, 4.0, y);
        assert_eq!(grid.read(|model| model.selection), Selection { active: at(2, 0), extent: at(2, 9) });

        begin_drag(&grid, header + 96.0, 4.0);
        on_drag(&grid, header + 126.0, 4.0, 30.0, 0.0);
        assert_eq!(events.borrow_mut().pop(), Some(GridEvent::Resize(GridPart::ColumnBorder(0), 126.0)));
        on_drag(&grid, header, 4.0, -300.0, 0.0);
        assert_eq!(events.borrow_mut().pop(), Some(GridEvent::Resize(GridPart::ColumnBorder(0), LINE_MIN)));
    });
}
