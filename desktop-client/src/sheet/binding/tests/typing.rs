//! Tests for editing cells while another user changes the sheet.

use relm4::gtk::gdk::{Key, ModifierType};
use relm4::gtk::prelude::*;
use rustidocs_sheet::{Axis, CellRange, Position};

use crate::sheet::binding::NO_PERMISSION;
use crate::sheet::binding::testing::{SheetFixture, at};
use crate::sheet::cell_editor::CellEditOutcome;
use crate::sheet::grid::GridEvent;
use crate::sheet::selection::{Direction, Selection};
use crate::ui::testing::run_on_display;

#[test]
fn typing_in_a_cell_produces_a_single_edit() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.begin_edit("12.50");
        assert_eq!(fixture.sync_to_ben().0, 0, "nothing is sent until the edit ends");
        fixture.end_edit(CellEditOutcome::Commit(Some(Direction::Down)));
        assert_eq!(fixture.sync_to_ben().0, 1);
        assert_eq!(
            (fixture.text("A1"), fixture.remote_input("A1"), fixture.active()),
            ("12.5".into(), "12.5".into(), at("A2"))
        );
        assert_eq!(fixture.formula_bar_text(), "", "the next cell is empty");

        // A no-op edit does not send an update.
        fixture.select(Selection::cell(at("A1")));
        fixture.emit(GridEvent::Edit(None));
        assert_eq!(fixture.formula_bar_text(), "12.5");
        fixture.end_edit(CellEditOutcome::Commit(Some(Direction::Right)));
        assert_eq!((fixture.sync_to_ben().0, fixture.active()), (0, at("B1")));
    });
}

#[test]
fn ctrl_enter_fills_the_selection_and_keeps_it() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        let selection = Selection { active: at("B1"), extent: at("B3") };
        fixture.select(selection);
        fixture.begin_edit("=A1+1");
        fixture.end_edit(CellEditOutcome::CommitToSelection);
        assert_eq!(fixture.sync_to_ben().0, 1);
        assert_eq!(["B1", "B3"].map(|cell| fixture.remote_input(cell)), ["=A1+1", "=A3+1"]);
        assert_eq!(fixture.binding.selection(), selection);
    });
}

#[test]
fn pressing_escape_restores_previous_cell_content() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.type_into("B2", "kept");
        fixture.sync_to_ben();
        fixture.begin_edit("typed over");
        fixture.end_edit(CellEditOutcome::Cancel);
        assert_eq!(
            (fixture.text("B2"), fixture.formula_bar_text(), fixture.sync_to_ben().0),
            ("kept".into(), "kept".into(), 0)
        );
    });
}

#[test]
fn oversized_input_is_never_truncated() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        let long = "letters".repeat(10_000);
        fixture.remote_type_into("A1", &long);
        fixture.sync_from_ben();
        fixture.emit(GridEvent::Edit(None));
        assert_eq!(fixture.take_messages(), ["This text is too long to edit here. Typing will replace it."]);
        fixture.binding.parts.bar.content().grab_focus();
        fixture.end_edit(CellEditOutcome::Commit(None));
        assert_eq!((fixture.sync_to_ben().0, fixture.remote_input("A1") == long), (0, true));
        fixture.type_into("A1", &long[..30]);
        fixture.type_into("A2", &long);
        assert_eq!(fixture.take_messages(), ["This change is too large. Try making it in smaller steps."]);
        fixture.sync_to_ben();
        assert_eq!(
            (fixture.remote_input("A1"), fixture.remote_input("A2")),
            (long[..30].into(), String::new())
        );
    });
}

#[test]
fn selecting_another_cell_commits_edit() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        fixture.begin_edit("left behind");
        fixture.select(Selection::cell(at("C5")));
        assert_eq!((fixture.text("A1"), fixture.text("C5")), ("left behind".into(), String::new()));
    });
}

#[test]
fn edit_targets_the_correct_cell_after_a_remote_move() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.type_into("A3", "old");
        fixture.sync_to_ben();
        fixture.begin_edit("new");
        fixture.remote_edit(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 2));
        fixture.remote_edit(|document, sheet| document.insert_dimension(sheet, Axis::Col, 0, 1));
        fixture.sync_from_ben();
        assert_eq!(fixture.formula_bar_text(), "new", "the edit in progress is preserved");
        assert_eq!(fixture.active(), at("B5"), "entry continues from the new position");
        fixture.end_edit(CellEditOutcome::Commit(None));
        fixture.sync_to_ben();
        assert_eq!((fixture.remote_input("B5"), fixture.remote_input("A3")), ("new".into(), String::new()));
        assert_eq!(fixture.text("B5"), "new");
    });
}

#[test]
fn typing_into_concurrently_deleted_row_creates_conflict() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.type_into("A3", "old");
        fixture.sync_to_ben();
        fixture.begin_edit("new");
        fixture.remote_edit(|document, sheet| document.delete_dimension(sheet, Axis::Row, 2, 1));
        fixture.sync_from_ben();
        fixture.end_edit(CellEditOutcome::Commit(None));
        assert_eq!(fixture.text("A3"), "");
        fixture.resolve_conflict("Restore “new”");
        assert_eq!(fixture.text("A3"), "new");
        fixture.type_into("A3", "next");
        assert_eq!(fixture.text("A3"), "next", "typing still works");
    });
}

#[test]
fn remote_change_while_editing_a_cell_creates_a_conflict() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.begin_edit("ana");
        fixture.remote_type_into("A1", "ben");
        fixture.sync_from_ben();
        assert_eq!((fixture.text("A1"), fixture.formula_bar_text()), ("ben".into(), "ana".into()));
        fixture.end_edit(CellEditOutcome::Commit(None));
        fixture.sync_to_ben();
        assert_eq!((fixture.text("A1"), fixture.remote_input("A1")), ("ana".into(), "ana".into()));
        fixture.resolve_conflict("Restore “ben”");
        assert_eq!(fixture.text("A1"), "ben");
    });
}

#[test]
fn reference_does_not_change_while_it_is_being_typed() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.type_into("C1", "old");
        fixture.sync_to_ben();
        fixture.select(Selection::cell(at("C1")));
        fixture.begin_edit("=A1");
        fixture.remote_edit(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 1));
        fixture.sync_from_ben();
        fixture.type_more("2");
        assert_eq!(fixture.formula_bar_text(), "=A12");
        fixture.end_edit(CellEditOutcome::Commit(None));
        fixture.sync_to_ben();
        assert_eq!(fixture.remote_input("C2"), "=A13", "the cell that was A12 when the user began");
    });
}

#[test]
fn no_op_edit_preserves_concurrent_remote_edit() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.type_into("A1", "5");
        fixture.type_into("A3", "=A1*2");
        fixture.sync_to_ben();
        fixture.select(Selection::cell(at("A1")));
        fixture.emit(GridEvent::Edit(None));
        fixture.remote_type_into("A1", "7");
        fixture.sync_from_ben();
        assert_eq!(fixture.formula_bar_text(), "5", "the displayed value is not replaced");
        fixture.select(Selection::cell(at("A3")));
        assert_eq!((fixture.text("A1"), fixture.sync_to_ben().0), ("7".into(), 0));

        fixture.emit(GridEvent::Edit(None));
        fixture.remote_edit(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 1));
        fixture.sync_from_ben();
        fixture.end_edit(CellEditOutcome::Commit(None));
        assert_eq!((fixture.sync_to_ben().0, fixture.remote_input("A4")), (0, "=A2*2".into()));

        // Typing over a cell replaces its content, even if that has just changed.
        fixture.select(Selection::cell(at("A2")));
        fixture.begin_edit("7");
        fixture.remote_type_into("A2", "9");
        fixture.sync_from_ben();
        fixture.end_edit(CellEditOutcome::Commit(None));
        fixture.sync_to_ben();
        assert_eq!(fixture.remote_input("A2"), "7");
    });
}

#[test]
fn references_stay_correct_while_editing_formula() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.type_into("A5", "=A1*2");
        fixture.sync_to_ben();
        fixture.select(Selection::cell(at("A5")));
        fixture.emit(GridEvent::Edit(None));
        fixture.type_more("+SUM(A2,\"a");
        fixture.remote_edit(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 9));
        fixture.sync_from_ben();
        assert_eq!(fixture.formula_bar_text(), "=A10*2+SUM(A11,\"a");
        fixture.type_more("\")");
        fixture.end_edit(CellEditOutcome::Commit(None));
        fixture.sync_to_ben();
        assert_eq!(fixture.remote_input("A14"), "=A10*2+SUM(A11,\"a\")");

        fixture.select(Selection::cell(at("C1")));
        fixture.begin_edit("=");
        assert!(fixture.point_at("A9", "A9"));
        fixture.remote_edit(|document, sheet| document.insert_dimension(sheet, Axis::Row, 2, 1));
        fixture.sync_from_ben();
        assert_eq!(fixture.formula_bar_text(), "=A10");
        fixture.binding.intercept_key(Key::Down, ModifierType::empty());
        assert_eq!(fixture.formula_bar_text(), "=A11", "pointing continues from the new position");
    });
}

#[test]
fn formula_bar_reflects_remote_edits_to_active_cell() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.select(Selection::cell(at("B2")));
        fixture.remote_type_into("B2", "=1+1");
        fixture.sync_from_ben();
        fixture.recalculate();
        assert_eq!((fixture.formula_bar_text(), fixture.text("B2")), ("=1+1".into(), "2".into()));
        fixture.remote_edit(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 1));
        fixture.sync_from_ben();
        assert_eq!(
            (fixture.active(), fixture.formula_bar_text()),
            (at("B3"), "=1+1".into()),
            "the cell stays selected"
        );
    });
}

#[test]
fn formula_cells_show_results_and_error_codes() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        for (cell, typed) in
            [("A1", "4"), ("A2", "=A1*10"), ("A3", "=1/0"), ("A4", "=A4+1"), ("A5", "=B7&\"x\"")]
        {
            fixture.type_into(cell, typed);
        }
        fixture.recalculate();
        let shown: Vec<String> = ["A1", "A2", "A3", "A4", "A5"].map(|cell| fixture.text(cell)).into();
        assert_eq!(shown, ["4", "40", "#DIV/0!", "#CIRC!", "x"]);
        assert!(fixture.rendered_cell("A3").is_some_and(|shown| shown.error), "errors are drawn as errors");
        assert!(fixture.rendered_cell("A2").is_some_and(|shown| !shown.error));
        // Someone deletes a row that a formula refers to.
        fixture.sync_to_ben();
        fixture.remote_edit(|document, sheet| document.delete_dimension(sheet, Axis::Row, 0, 1));
        fixture.sync_from_ben();
        fixture.recalculate();
        assert_eq!((fixture.text("A1"), fixture.text("A3")), ("#REF!".into(), "#CIRC!".into()));
    });
}

#[test]
fn editor_stays_open_and_shows_error_when_formula_is_rejected() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.type_into("A1", "kept");
        fixture.sync_to_ben();
        let hostile = format!("={}1{}", "(".repeat(2_000), ")".repeat(2_000));
        fixture.begin_edit(&hostile);
        fixture.end_edit(CellEditOutcome::Commit(Some(Direction::Down)));
        assert_eq!(fixture.take_messages().len(), 1);
        assert_eq!(
            (fixture.formula_bar_text(), fixture.active(), fixture.sync_to_ben().0),
            (hostile.clone(), at("A1"), 0)
        );
        fixture.replace_text("=1+1");
        fixture.end_edit(CellEditOutcome::Commit(None));
        fixture.recalculate();
        assert_eq!(fixture.text("A1"), "2");
        // If Ana goes to another cell instead, the cell keeps its old content.
        fixture.begin_edit(&hostile);
        fixture.select(Selection::cell(at("D4")));
        fixture.select(Selection::cell(at("A1")));
        assert_eq!(fixture.formula_bar_text(), "=1+1");
    });
}

#[test]
fn read_only_sheet_rejects_edits() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.type_into("A1", "before");
        fixture.sync_to_ben();
        fixture.binding.set_editable(false);
        fixture.emit(GridEvent::Edit(Some("x".into())));
        assert_eq!(fixture.formula_bar_text(), "before");
        fixture.emit(GridEvent::Action("clear"));
        fixture.emit(GridEvent::Action("bold"));
        assert_eq!((fixture.sync_to_ben().0, fixture.text("A1")), (0, "before".into()));
    });
}

#[test]
fn typed_text_is_preserved_when_write_access_is_revoked() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.type_into("A1", "before");
        fixture.sync_to_ben();
        fixture.begin_edit("after");
        fixture.binding.set_editable(false);
        assert_eq!(fixture.take_messages(), [NO_PERMISSION]);
        fixture.end_edit(CellEditOutcome::Commit(None));
        assert_eq!(
            (fixture.take_messages(), fixture.formula_bar_text()),
            (vec![NO_PERMISSION.to_owned()], "after".to_owned())
        );
        fixture.emit(GridEvent::Action("undo"));
        assert_eq!((fixture.sync_to_ben().0, fixture.binding.undo_state()), (0, (false, false)));
        fixture.binding.set_editable(true);
        fixture.end_edit(CellEditOutcome::Commit(None));
        assert_eq!((fixture.sync_to_ben().0, fixture.text("A1")), (1, "after".into()));
    });
}

#[test]
fn name_box_jumps_to_requested_cell() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        fixture.binding.go_to_name(" c40 ");
        assert_eq!(fixture.active(), at("C40"));
        fixture.binding.go_to_name("ZZZ1");
        assert_eq!(fixture.take_messages(), ["Couldn’t find the cell or range “ZZZ1”."]);
        assert_eq!(fixture.active(), at("C40"));
    });
}

#[test]
fn undo_reverts_only_local_edits() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.type_into("A1", "ana");
        fixture.remote_type_into("A2", "ben");
        fixture.sync_from_ben();
        assert_eq!(fixture.binding.undo_state(), (true, false));
        fixture.emit(GridEvent::Action("undo"));
        fixture.emit(GridEvent::Action("undo"));
        assert_eq!((fixture.text("A1"), fixture.text("A2")), (String::new(), "ben".into()));
        assert_eq!(fixture.binding.undo_state(), (false, true));
        fixture.emit(GridEvent::Action("redo"));
        fixture.sync_to_ben();
        assert_eq!((fixture.text("A1"), fixture.remote_input("A1")), ("ana".into(), "ana".into()));
    });
}

#[test]
fn toast_offers_to_undo_an_extended_total_until_the_next_edit() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        let toast = || fixture.binding.undo_toast.upgrade().expect("a toast");
        for (cell, text) in [("A1", "1"), ("A2", "2"), ("A5", "=SUM(A1:A2)"), ("A3", "4")] {
            fixture.type_into(cell, text);
        }
        assert_eq!(toast().button_label().as_deref(), Some("Undo"));
        fixture.type_into("B1", "later");
        assert_eq!(toast().button_label().unwrap_or_default(), "");
        fixture.type_into("A4", "8");
        toast().emit_by_name::<()>("button-clicked", &[]);
        fixture.recalculate();
        assert_eq!([fixture.text("A4"), fixture.text("A5")], ["8", "7"]);
    });
}

#[test]
fn offscreen_cells_are_drawn_when_scrolled_into_view() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        let all = CellRange::between(Position { row: 0, col: 0 }, Position { row: 99, col: 0 });
        let typed: Vec<(Position, String)> =
            all.positions().map(|at| (at, format!("row {}", at.row))).collect();
        let typed: Vec<(Position, &str)> = typed.iter().map(|(at, text)| (*at, &text[..])).collect();
        fixture.remote_edit(|document, sheet| document.enter_inputs(sheet, &typed));
        fixture.sync_from_ben();
        assert_eq!((fixture.text("A1"), fixture.text("A100")), ("row 0".into(), String::new()));
        fixture.select(Selection::cell(at("A100")));
        assert_eq!(fixture.text("A100"), "row 99");
        assert_eq!(fixture.description(), "A100: row 99");
    });
}
