//! Tests for edits made while a background job is using the document.

use std::sync::mpsc;
use std::time::Duration;

use gtk::prelude::*;
use relm4::gtk;
use rustidocs_sheet::Axis;

use crate::sheet::binding::testing::{SheetFixture, at, range};
use crate::sheet::grid::GridEvent;
use crate::sheet::selection::Selection;
use crate::ui::testing::{run_on_display, wait_for};

/// Blocks the worker thread until the sender is dropped, to simulate slow jobs.
fn block_worker(fixture: &SheetFixture) -> mpsc::SyncSender<()> {
    let (held, gate) = mpsc::sync_channel::<()>(1);
    fixture.binding.background.run(Box::new(move || {
        let _ = gate.recv();
    }));
    fixture.binding.background.timeout.set(Duration::ZERO);
    held
}

fn unblock_worker(fixture: &SheetFixture, held: mpsc::SyncSender<()>) {
    drop(held);
    wait_for("the background job finishes", || !fixture.binding.is_busy());
}

#[test]
fn edits_during_background_job_are_applied_in_order() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.type_into("A5", "old");
        fixture.sync_to_ben();
        let held = block_worker(&fixture);
        fixture.select(Selection::cell(at("A1")));
        fixture.binding.paste_content("1\t2\n3\t4", None);
        fixture.remote_edit(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 1));
        fixture.sync_from_ben();
        fixture.type_into("A5", "new");
        fixture.select(range("B1", "B2"));
        fixture.emit(GridEvent::Action("clear"));
        assert!(fixture.binding.is_busy());
        assert_eq!((fixture.text("A1"), fixture.text("A5")), (String::new(), "old".to_owned()));
        unblock_worker(&fixture, held);
        let shown = ["A2", "B2", "A3", "B3", "A6"].map(|cell| fixture.text(cell));
        assert_eq!(shown, ["1", "", "3", "", "new"], "Ben's row is applied after Ana's edits");
        fixture.sync_to_ben();
        assert_eq!(
            (fixture.remote_input("A2"), fixture.remote_input("B3"), fixture.remote_input("A6")),
            ("1".into(), "".into(), "new".into())
        );
    });
}

#[test]
fn sort_waits_for_remote_edit_and_recalculation() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.type_into("A1", "3");
        fixture.type_into("A2", "1");
        fixture.sync_to_ben();
        let held = block_worker(&fixture);
        fixture.remote_type_into("A3", "=SUMPRODUCT(SEQUENCE(50000)*0)+2");
        fixture.remote_edit(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 2));
        fixture.sync_from_ben();
        fixture.binding.sort_by_active_column(false);
        fixture.type_into("C7", "later");
        unblock_worker(&fixture, held);
        fixture.recalculate();
        assert_eq!(["A3", "A4", "A5", "C9"].map(|cell| fixture.text(cell)), ["1", "2", "3", "later"]);
        assert_eq!(fixture.take_messages(), [""; 0]);
    });
}

#[test]
fn queued_edit_does_not_modify_moved_cells() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        for cell in ["A1", "A2"] {
            fixture.type_into(cell, cell);
        }
        fixture.select(Selection::cell(at("A1")));
        fixture.binding.insert(Axis::Row);
        let held = block_worker(&fixture);
        fixture.emit(GridEvent::Action("undo"));
        // Ana sees "A1" here, but it is about to move.
        fixture.select(Selection::cell(at("A2")));
        fixture.emit(GridEvent::Action("clear"));
        fixture.type_into("A3", "typed");
        unblock_worker(&fixture, held);
        assert_eq!(
            [fixture.text("A1"), fixture.text("A2")],
            ["A1", "typed"],
            "typed text moves with its cell"
        );
        assert_eq!(fixture.take_messages().len(), 1, "Ana is told that nothing was cleared");
    });
}

#[test]
fn closing_the_spreadsheet_preserves_pending_edits() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        let held = block_worker(&fixture);
        fixture.binding.paste_content("1\n2", None);
        fixture.type_into("B1", "too");
        drop(held);
        fixture.binding.flush_before_close();
        fixture.sync_to_ben();
        assert_eq!((fixture.remote_input("A2"), fixture.remote_input("B1")), ("2".into(), "too".into()));
    });
}

#[test]
fn typing_after_paste_is_applied_in_order() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        fixture.binding.parts.grid.clipboard().set_text("pasted\talso");
        fixture.select(Selection::cell(at("A1")));
        fixture.emit(GridEvent::Action("paste"));
        fixture.type_into("A1", "typed");
        wait_for("both edits are applied", || fixture.text("B1") == "also" && !fixture.binding.is_busy());
        assert_eq!(fixture.text("A1"), "typed");
    });
}

#[test]
fn queued_edit_can_restore_original_value() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        fixture.type_into("A1", "1");
        let held = block_worker(&fixture);
        fixture.type_into("A1", "2");
        fixture.type_into("B1", "3");
        fixture.type_into("A1", "1");
        unblock_worker(&fixture, held);
        assert_eq!((fixture.text("A1"), fixture.text("B1")), ("1".into(), "3".into()));
    });
}

#[test]
fn queued_formula_with_stale_reference_is_rejected() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        fixture.type_into("A1", "1");
        fixture.emit(GridEvent::NewSheet);
        fixture.type_into("A1", "on the second sheet");
        fixture.binding.switch_to_tab(0);
        let held = block_worker(&fixture);
        fixture.binding.insert(Axis::Row);
        fixture.binding.switch_to_tab(1);
        fixture.type_into("B1", "=Sheet1!A1");
        unblock_worker(&fixture, held);
        assert_eq!(fixture.text("B1"), "", "the edit targeted a different cell");
        assert_eq!(fixture.take_messages().len(), 1);
    });
}

#[test]
fn edits_are_rejected_while_sheet_is_loading() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.remote_type_into("A1", "Ben");
        let held = block_worker(&fixture);
        fixture.sync_from_ben();
        fixture.type_into("A1", "over it");
        unblock_worker(&fixture, held);
        assert_eq!(fixture.text("A1"), "Ben");
        fixture.type_into("A2", "now");
        assert_eq!(fixture.text("A2"), "now");
    });
}
