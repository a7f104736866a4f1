//! Edits of cells while somebody else changes the sheet.

use relm4::gtk::prelude::*;
use rustidocs_sheet::{Axis, CellRange, Position};

use crate::sheet::binding::NO_RIGHT;
use crate::sheet::binding::testing::{Fixture, at};
use crate::sheet::cell_editor::Outcome;
use crate::sheet::grid::GridEvent;
use crate::sheet::selection::{Direction, Selection};
use crate::ui::testing::on_display;

#[test]
fn what_is_typed_is_one_edit_is_shown_and_the_selection_goes_on() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.begins("12.50");
        assert_eq!(fixture.tells().0, 0, "nothing is told before the edit ends");
        fixture.ends(Outcome::Commit(Some(Direction::Down)));
        assert_eq!(fixture.tells().0, 1);
        assert_eq!(
            (fixture.text("A1"), fixture.bens("A1"), fixture.active()),
            ("12.5".into(), "12.5".into(), at("A2"))
        );
        assert_eq!(fixture.bar(), "", "the next cell is empty");

        // An edit that changes nothing sends nothing.
        fixture.selects(Selection::cell(at("A1")));
        fixture.does(GridEvent::Edit(None));
        assert_eq!(fixture.bar(), "12.5");
        fixture.ends(Outcome::Commit(Some(Direction::Right)));
        assert_eq!((fixture.tells().0, fixture.active()), (0, at("B1")));
    });
}

#[test]
fn escape_keeps_what_the_cell_held() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("B2", "kept");
        fixture.tells();
        fixture.begins("typed over");
        fixture.ends(Outcome::Cancel);
        assert_eq!((fixture.text("B2"), fixture.bar(), fixture.tells().0), ("kept".into(), "kept".into(), 0));
    });
}

#[test]
fn a_text_that_is_longer_than_an_entry_takes_is_never_cut() {
    on_display(|| {
        let mut fixture = Fixture::new();
        let long = "letters".repeat(10_000);
        fixture.ben_types("A1", &long);
        fixture.hears();
        fixture.does(GridEvent::Edit(None));
        assert_eq!(fixture.told(), ["This text is too long to be changed here. What you type replaces it."]);
        fixture.binding.parts.bar.content().grab_focus();
        fixture.ends(Outcome::Commit(None));
        assert_eq!((fixture.tells().0, fixture.bens("A1") == long), (0, true));
        fixture.types("A1", &long[..30]);
        fixture.types("A2", &long);
        assert_eq!(fixture.told(), ["This is too large."]);
        fixture.tells();
        assert_eq!((fixture.bens("A1"), fixture.bens("A2")), (long[..30].into(), String::new()));
    });
}

#[test]
fn an_edit_is_stored_when_another_cell_is_selected() {
    on_display(|| {
        let fixture = Fixture::new();
        fixture.begins("left behind");
        fixture.selects(Selection::cell(at("C5")));
        assert_eq!((fixture.text("A1"), fixture.text("C5")), ("left behind".into(), String::new()));
    });
}

#[test]
fn an_edit_goes_to_its_cell_wherever_others_move_it() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("A3", "old");
        fixture.tells();
        fixture.begins("new");
        fixture.ben_does(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 2));
        fixture.ben_does(|document, sheet| document.insert_dimension(sheet, Axis::Col, 0, 1));
        fixture.hears();
        assert_eq!(fixture.bar(), "new", "what is being typed is not replaced");
        assert_eq!(fixture.active(), at("B5"), "the next entry goes on from there");
        fixture.ends(Outcome::Commit(None));
        fixture.tells();
        assert_eq!((fixture.bens("B5"), fixture.bens("A3")), ("new".into(), String::new()));
        assert_eq!(fixture.text("B5"), "new");
    });
}

#[test]
fn text_typed_into_a_row_that_is_deleted_meanwhile_becomes_a_conflict() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("A3", "old");
        fixture.tells();
        fixture.begins("new");
        fixture.ben_does(|document, sheet| document.delete_dimension(sheet, Axis::Row, 2, 1));
        fixture.hears();
        fixture.ends(Outcome::Commit(None));
        assert_eq!(fixture.text("A3"), "");
        fixture.resolves("Restore “new”");
        assert_eq!(fixture.text("A3"), "new");
        fixture.types("A3", "next");
        assert_eq!(fixture.text("A3"), "next", "typing goes on");
    });
}

#[test]
fn value_that_arrives_under_an_open_editor_becomes_a_conflict() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.begins("ana");
        fixture.ben_types("A1", "ben");
        fixture.hears();
        assert_eq!((fixture.text("A1"), fixture.bar()), ("ben".into(), "ana".into()));
        fixture.ends(Outcome::Commit(None));
        fixture.tells();
        assert_eq!((fixture.text("A1"), fixture.bens("A1")), ("ana".into(), "ana".into()));
        fixture.resolves("Restore “ben”");
        assert_eq!(fixture.text("A1"), "ben");
    });
}

#[test]
fn reference_does_not_change_while_it_is_being_typed() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("C1", "old");
        fixture.tells();
        fixture.selects(Selection::cell(at("C1")));
        fixture.begins("=A1");
        fixture.ben_does(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 1));
        fixture.hears();
        fixture.types_on("2");
        assert_eq!(fixture.bar(), "=A12");
        fixture.ends(Outcome::Commit(None));
        fixture.tells();
        assert_eq!(fixture.bens("C2"), "=A13", "the cell that was A12 when the user began");
    });
}

#[test]
fn an_edit_that_changes_nothing_leaves_what_others_typed_meanwhile() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("A1", "5");
        fixture.types("A3", "=A1*2");
        fixture.tells();
        fixture.selects(Selection::cell(at("A1")));
        fixture.does(GridEvent::Edit(None));
        fixture.ben_types("A1", "7");
        fixture.hears();
        assert_eq!(fixture.bar(), "5", "what is looked at is not replaced");
        fixture.selects(Selection::cell(at("A3")));
        assert_eq!((fixture.text("A1"), fixture.tells().0), ("7".into(), 0));

        fixture.does(GridEvent::Edit(None));
        fixture.ben_does(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 1));
        fixture.hears();
        fixture.ends(Outcome::Commit(None));
        assert_eq!((fixture.tells().0, fixture.bens("A4")), (0, "=A2*2".into()));

        // A text that is typed over a cell replaces its content, even if that has just changed.
        fixture.selects(Selection::cell(at("A2")));
        fixture.begins("7");
        fixture.ben_types("A2", "9");
        fixture.hears();
        fixture.ends(Outcome::Commit(None));
        fixture.tells();
        assert_eq!(fixture.bens("A2"), "7");
    });
}

#[test]
fn a_formula_that_is_being_typed_goes_on_pointing_at_the_same_cells() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("A5", "=A1*2");
        fixture.tells();
        fixture.selects(Selection::cell(at("A5")));
        fixture.does(GridEvent::Edit(None));
        fixture.types_on("+SUM(A2,\"a");
        fixture.ben_does(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 9));
        fixture.hears();
        assert_eq!(fixture.bar(), "=A10*2+SUM(A11,\"a");
        fixture.types_on("\")");
        fixture.ends(Outcome::Commit(None));
        fixture.tells();
        assert_eq!(fixture.bens("A14"), "=A10*2+SUM(A11,\"a\")");

        fixture.selects(Selection::cell(at("C1")));
        fixture.begins("=");
        assert!(fixture.points("A9", "A9"));
        fixture.ben_does(|document, sheet| document.insert_dimension(sheet, Axis::Row, 2, 1));
        fixture.hears();
        assert_eq!(fixture.bar(), "=A10");
        fixture.ends(Outcome::Arrow { way: Direction::Down, extend: false });
        assert_eq!(fixture.bar(), "=A11", "pointing goes on from there");
    });
}

#[test]
fn the_formula_bar_follows_what_others_do_to_the_active_cell() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.selects(Selection::cell(at("B2")));
        fixture.ben_types("B2", "=1+1");
        fixture.hears();
        fixture.computes();
        assert_eq!((fixture.bar(), fixture.text("B2")), ("=1+1".into(), "2".into()));
        fixture.ben_does(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 1));
        fixture.hears();
        assert_eq!((fixture.active(), fixture.bar()), (at("B3"), "=1+1".into()), "it stays selected");
    });
}

#[test]
fn formulas_show_values_and_errors_as_every_spreadsheet_does() {
    on_display(|| {
        let mut fixture = Fixture::new();
        for (cell, typed) in
            [("A1", "4"), ("A2", "=A1*10"), ("A3", "=1/0"), ("A4", "=A4+1"), ("A5", "=B7&\"x\"")]
        {
            fixture.types(cell, typed);
        }
        fixture.computes();
        let shown: Vec<String> = ["A1", "A2", "A3", "A4", "A5"].map(|cell| fixture.text(cell)).into();
        assert_eq!(shown, ["4", "40", "#DIV/0!", "#CIRC!", "x"]);
        assert!(fixture.drawn("A3").is_some_and(|shown| shown.error), "errors are drawn as errors");
        assert!(fixture.drawn("A2").is_some_and(|shown| !shown.error));
        // Somebody deletes the row to which a formula refers.
        fixture.tells();
        fixture.ben_does(|document, sheet| document.delete_dimension(sheet, Axis::Row, 0, 1));
        fixture.hears();
        fixture.computes();
        assert_eq!((fixture.text("A1"), fixture.text("A3")), ("#REF!".into(), "#CIRC!".into()));
    });
}

#[test]
fn a_formula_that_cannot_be_stored_says_why_and_stays_to_be_mended() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("A1", "kept");
        fixture.tells();
        let hostile = format!("={}1{}", "(".repeat(2_000), ")".repeat(2_000));
        fixture.begins(&hostile);
        fixture.ends(Outcome::Commit(Some(Direction::Down)));
        assert_eq!(fixture.told().len(), 1);
        assert_eq!((fixture.bar(), fixture.active(), fixture.tells().0), (hostile.clone(), at("A1"), 0));
        fixture.rewrites("=1+1");
        fixture.ends(Outcome::Commit(None));
        fixture.computes();
        assert_eq!(fixture.text("A1"), "2");
        // If Ana goes to another cell instead, the cell keeps its old content.
        fixture.begins(&hostile);
        fixture.selects(Selection::cell(at("D4")));
        fixture.selects(Selection::cell(at("A1")));
        assert_eq!(fixture.bar(), "=1+1");
    });
}

#[test]
fn a_sheet_that_may_not_be_edited_takes_no_edit() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("A1", "before");
        fixture.tells();
        fixture.binding.set_editable(false);
        fixture.does(GridEvent::Edit(Some("x".into())));
        assert_eq!(fixture.bar(), "before");
        fixture.does(GridEvent::Clear);
        fixture.does(GridEvent::Bold);
        assert_eq!((fixture.tells().0, fixture.text("A1")), (0, "before".into()));
    });
}

#[test]
fn a_person_who_loses_the_right_while_typing_is_told_and_can_copy_the_text() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("A1", "before");
        fixture.tells();
        fixture.begins("after");
        fixture.binding.set_editable(false);
        assert_eq!(fixture.told(), [NO_RIGHT]);
        fixture.ends(Outcome::Commit(None));
        assert_eq!((fixture.told(), fixture.bar()), (vec![NO_RIGHT.to_owned()], "after".to_owned()));
        fixture.does(GridEvent::Undo);
        assert_eq!((fixture.tells().0, fixture.binding.undo_state()), (0, (false, false)));
        fixture.binding.set_editable(true);
        fixture.ends(Outcome::Commit(None));
        assert_eq!((fixture.tells().0, fixture.text("A1")), (1, "after".into()));
    });
}

#[test]
fn a_cell_is_gone_to_by_its_name_and_nowhere_else() {
    on_display(|| {
        let fixture = Fixture::new();
        fixture.binding.go(" c40 ");
        assert_eq!(fixture.active(), at("C40"));
        fixture.binding.go("ZZZ1");
        assert_eq!(fixture.told(), ["There is no cell “ZZZ1”."]);
        assert_eq!(fixture.active(), at("C40"));
    });
}

#[test]
fn undo_takes_back_ones_own_cells_only() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("A1", "ana");
        fixture.ben_types("A2", "ben");
        fixture.hears();
        assert_eq!(fixture.binding.undo_state(), (true, false));
        fixture.does(GridEvent::Undo);
        fixture.does(GridEvent::Undo);
        assert_eq!((fixture.text("A1"), fixture.text("A2")), (String::new(), "ben".into()));
        assert_eq!(fixture.binding.undo_state(), (false, true));
        fixture.does(GridEvent::Redo);
        fixture.tells();
        assert_eq!((fixture.text("A1"), fixture.bens("A1")), ("ana".into(), "ana".into()));
    });
}

#[test]
fn cells_far_away_are_drawn_when_they_are_scrolled_to() {
    on_display(|| {
        let mut fixture = Fixture::new();
        let all = CellRange::between(Position { row: 0, col: 0 }, Position { row: 99, col: 0 });
        let typed: Vec<(Position, String)> =
            all.positions().map(|at| (at, format!("row {}", at.row))).collect();
        let typed: Vec<(Position, &str)> = typed.iter().map(|(at, text)| (*at, &text[..])).collect();
        fixture.ben_does(|document, sheet| document.type_all(sheet, &typed));
        fixture.hears();
        assert_eq!((fixture.text("A1"), fixture.text("A100")), ("row 0".into(), String::new()));
        fixture.selects(Selection::cell(at("A100")));
        assert_eq!(fixture.text("A100"), "row 99");
        assert_eq!(fixture.described(), "A100: row 99");
    });
}
