//! Tests for selecting cell references while typing a formula, and for scrolling past the last row.

use relm4::gtk::gdk::{Key, ModifierType};
use rustidocs_sheet::{Axis, CellRange, Position};

use crate::sheet::binding::testing::{SheetFixture, at, range};
use crate::sheet::cell_editor::CellEditOutcome;
use crate::sheet::grid::GridEvent;
use crate::sheet::selection::{Direction, Selection};
use crate::sheet::tabs::TabEvent;
use crate::ui::testing::run_on_display;

#[test]
fn clicking_a_cell_inserts_a_reference_without_ending_the_edit() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        fixture.type_into("A1", "2");
        fixture.type_into("A2", "3");
        fixture.select(Selection::cell(at("C1")));
        fixture.begin_edit("=SUM(");
        assert!(fixture.point_at("B7", "B7") && fixture.point_at("A1", "A1") && fixture.point_at("A1", "A2"));
        assert_eq!(fixture.formula_bar_text(), "=SUM(A1:A2", "the last click wins");
        fixture.type_more(",");
        assert!(fixture.point_at("B1", "B1048576"));
        assert_eq!(fixture.formula_bar_text(), "=SUM(A1:A2,B:B");
        fixture.type_more(")");
        assert!(!fixture.point_at("D4", "D4"), "the formula is complete");
        fixture.select(Selection::cell(at("D4")));
        fixture.recalculate();
        assert_eq!(
            (fixture.text("C1"), fixture.text("D4"), fixture.active()),
            ("5".into(), String::new(), at("D4"))
        );
    });
}

#[test]
fn editor_returns_to_original_cell_after_referencing_another_sheet() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        fixture.binding.handle_tab_event(TabEvent::Add);
        fixture.type_into("B3", "20");
        fixture.binding.handle_tab_event(TabEvent::Show(0));
        fixture.select(Selection::cell(at("C5")));
        fixture.begin_edit("=2*");
        fixture.binding.handle_tab_event(TabEvent::Show(1));
        assert!(fixture.point_at("B3", "B3"));
        fixture.type_more("+");
        fixture.binding.handle_tab_event(TabEvent::Show(0));
        assert!(fixture.point_at("A1", "A1"));
        assert_eq!(fixture.formula_bar_text(), "=2*Sheet2!B3+A1");
        fixture.binding.handle_tab_event(TabEvent::Show(1));
        fixture.end_edit(CellEditOutcome::Commit(Some(Direction::Down)));
        fixture.recalculate();
        assert_eq!(
            (fixture.binding.tab_index(), fixture.text("C5"), fixture.active()),
            (0, "40".into(), at("C6"))
        );
    });
}

#[test]
fn arrow_keys_select_cells_when_a_reference_is_expected() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        fixture.select(Selection::cell(at("B2")));
        let press = |key, modifiers| fixture.binding.intercept_key(key, modifiers);
        fixture.begin_edit("=SUM(");
        press(Key::Up, ModifierType::empty());
        press(Key::Left, ModifierType::empty());
        press(Key::Down, ModifierType::SHIFT_MASK);
        assert_eq!(fixture.formula_bar_text(), "=SUM(A1:A2");
        fixture.type_more(")");
        assert!(!press(Key::Right, ModifierType::empty()));
        fixture.end_edit(CellEditOutcome::Arrow(Direction::Right));
        assert_eq!(fixture.active(), at("C2"));
        assert_eq!(fixture.binding.parts.grid.read(|model| model.pointed), None);
    });
}

#[test]
fn scroll_range_is_limited_to_used_cells() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        let scrolled = |fixture: &SheetFixture| {
            use relm4::gtk::prelude::*;
            let bar = fixture.binding.parts.grid.vadjustment().expect("the grid is scrollable");
            (bar.value() + bar.page_size(), bar.upper())
        };
        let all = CellRange::between(Position { row: 0, col: 0 }, Position { row: 49_999, col: 0 });
        let typed: Vec<(Position, &str)> = all.positions().map(|at| (at, "1")).collect();
        fixture.remote_edit(|document, sheet| document.enter_inputs(sheet, &typed));
        assert!(scrolled(&fixture).1 < 5_000.0, "{:?}", scrolled(&fixture));
        fixture.sync_from_ben();
        let (_, end) = scrolled(&fixture);
        assert!((50_000.0 * 26.0..51_000.0 * 26.0).contains(&end), "{end}");

        fixture.emit(GridEvent::End { last_row: true, extend: false });
        assert_eq!(fixture.active(), at("A50000"));
        fixture.emit(GridEvent::Jump { direction: Direction::Down, extend: false });
        assert_eq!(fixture.active(), at("A1048576"));
        fixture.emit(GridEvent::Jump { direction: Direction::Up, extend: false });
        assert_eq!(fixture.active(), at("A50000"));
        for text in ["1", "2", "3", "=SUM(A1:A50002)"] {
            fixture.begin_edit(text);
            fixture.end_edit(CellEditOutcome::Commit(Some(Direction::Down)));
        }
        assert_eq!(fixture.active(), at("A50004"));
        fixture.recalculate();
        assert_eq!(
            (fixture.text("A50001"), fixture.text("A50002"), fixture.text("A50003")),
            ("2".into(), "3".into(), "50005".into())
        );
        let (seen, end) = scrolled(&fixture);
        assert!(seen <= end && end < 51_000.0 * 26.0, "{seen} of {end}");
        fixture.select(range("A1", "A1048576"));
        assert_eq!(fixture.binding.summary(), "Sum 100010 · Average 2.00007999520029 · Count 50003");
        fixture.binding.insert(Axis::Row);
        assert_eq!(fixture.take_messages().len(), 1, "exceeding the row limit is reported");
    });
}

#[test]
fn all_navigation_keys_work_while_pointing() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        fixture.binding.handle_tab_event(TabEvent::Add);
        fixture.binding.handle_tab_event(TabEvent::Show(0));
        fixture.type_into("B2", "=SEQUENCE(4)");
        fixture.recalculate();
        fixture.select(Selection::cell(at("B6")));
        fixture.begin_edit("=SUM(");

        let control = ModifierType::CONTROL_MASK;
        for (key, modifiers, reference) in [
            (Key::Up, ModifierType::empty(), "B5"),
            (Key::Up, control | ModifierType::SHIFT_MASK, "B2:B5"),
            (Key::Down, control, "B5"),
            (Key::Home, ModifierType::SHIFT_MASK, "A5:B5"),
            (Key::Home, control, "A1"),
            (Key::End, control, "B5"),
            (Key::Page_Down, control, "B5"),
            (Key::Down, ModifierType::empty(), "Sheet2!A2"),
        ] {
            assert!(fixture.binding.intercept_key(key, modifiers));
            assert_eq!(fixture.formula_bar_text(), format!("=SUM({reference}"), "{modifiers:?} {key:?}");
        }
    });
}
