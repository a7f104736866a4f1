//! Pointing at cells while a formula is typed, and scrolling below the last row.

use rustidocs_sheet::{Axis, CellRange, Position};

use crate::sheet::binding::testing::{Fixture, at, range};
use crate::sheet::cell_editor::Outcome;
use crate::sheet::grid::GridEvent;
use crate::sheet::selection::{Direction, Selection};
use crate::sheet::tabs::TabEvent;
use crate::ui::testing::on_display;

#[test]
fn a_click_puts_a_reference_into_the_formula_and_typing_goes_on() {
    on_display(|| {
        let fixture = Fixture::new();
        fixture.types("A1", "2");
        fixture.types("A2", "3");
        fixture.selects(Selection::cell(at("C1")));
        fixture.begins("=SUM(");
        assert!(fixture.points("B7", "B7") && fixture.points("A1", "A1") && fixture.points("A1", "A2"));
        assert_eq!(fixture.bar(), "=SUM(A1:A2", "the last click counts");
        fixture.types_on(",");
        assert!(fixture.points("B1", "B1048576"));
        assert_eq!(fixture.bar(), "=SUM(A1:A2,B:B");
        fixture.types_on(")");
        assert!(!fixture.points("D4", "D4"), "the formula is complete");
        fixture.selects(Selection::cell(at("D4")));
        fixture.computes();
        assert_eq!(
            (fixture.text("C1"), fixture.text("D4"), fixture.active()),
            ("5".into(), String::new(), at("D4"))
        );
    });
}

#[test]
fn cells_of_another_sheet_are_pointed_at_there_and_the_edit_ends_where_it_began() {
    on_display(|| {
        let fixture = Fixture::new();
        fixture.binding.tab_event(TabEvent::Add);
        fixture.types("B3", "20");
        fixture.binding.tab_event(TabEvent::Show(0));
        fixture.selects(Selection::cell(at("C5")));
        fixture.begins("=2*");
        fixture.binding.tab_event(TabEvent::Show(1));
        assert!(fixture.points("B3", "B3"));
        fixture.types_on("+");
        fixture.binding.tab_event(TabEvent::Show(0));
        assert!(fixture.points("A1", "A1"));
        assert_eq!(fixture.bar(), "=2*Sheet2!B3+A1");
        fixture.binding.tab_event(TabEvent::Show(1));
        fixture.ends(Outcome::Commit(Some(Direction::Down)));
        fixture.computes();
        assert_eq!(
            (fixture.binding.place(), fixture.text("C5"), fixture.active()),
            (0, "40".into(), at("C6"))
        );
    });
}

#[test]
fn arrows_point_where_a_cell_is_due_and_end_the_edit_elsewhere() {
    on_display(|| {
        let fixture = Fixture::new();
        fixture.selects(Selection::cell(at("B2")));
        let arrow = |way, extend| fixture.ends(Outcome::Arrow { way, extend });
        fixture.begins("=SUM(");
        arrow(Direction::Up, false);
        arrow(Direction::Left, false);
        arrow(Direction::Down, true);
        assert_eq!(fixture.bar(), "=SUM(A1:A2");
        fixture.types_on(")");
        arrow(Direction::Right, false);
        assert_eq!(fixture.active(), at("C2"));
        assert_eq!(fixture.binding.parts.grid.read(|model| model.pointed), None);
    });
}

#[test]
fn a_sheet_goes_on_below_its_last_row_and_is_scrolled_no_further_than_it_is_used() {
    on_display(|| {
        let mut fixture = Fixture::new();
        let scrolled = |fixture: &Fixture| {
            use relm4::gtk::prelude::*;
            let bar = fixture.binding.parts.grid.vadjustment().expect("it scrolls");
            (bar.value() + bar.page_size(), bar.upper())
        };
        let all = CellRange::between(Position { row: 0, col: 0 }, Position { row: 49_999, col: 0 });
        let typed: Vec<(Position, &str)> = all.positions().map(|at| (at, "1")).collect();
        fixture.ben_does(|document, sheet| document.type_all(sheet, &typed));
        assert!(scrolled(&fixture).1 < 5_000.0, "{:?}", scrolled(&fixture));
        fixture.hears();
        let (_, end) = scrolled(&fixture);
        assert!((50_000.0 * 26.0..51_000.0 * 26.0).contains(&end), "{end}");

        fixture.does(GridEvent::End { last_row: true, extend: false });
        assert_eq!(fixture.active(), at("A50000"));
        fixture.does(GridEvent::Jump { direction: Direction::Down, extend: false });
        assert_eq!(fixture.active(), at("A1048576"));
        fixture.does(GridEvent::Jump { direction: Direction::Up, extend: false });
        assert_eq!(fixture.active(), at("A50000"));
        for text in ["1", "2", "3", "=SUM(A1:A50002)"] {
            fixture.begins(text);
            fixture.ends(Outcome::Commit(Some(Direction::Down)));
        }
        assert_eq!(fixture.active(), at("A50004"));
        fixture.computes();
        assert_eq!(
            (fixture.text("A50001"), fixture.text("A50002"), fixture.text("A50003")),
            ("2".into(), "3".into(), "50005".into())
        );
        let (seen, end) = scrolled(&fixture);
        assert!(seen <= end && end < 51_000.0 * 26.0, "{seen} of {end}");
        fixture.selects(range("A1", "A1048576"));
        assert_eq!(fixture.binding.summary(), "Sum 100010 · Average 2.00007999520029 · Count 50003");
        fixture.binding.insert(Axis::Row);
        assert_eq!(fixture.told().len(), 1, "a million rows more have no room, and it is said");
    });
}
