//! Edits that are made while another thread has the document.

use std::sync::mpsc;
use std::time::Duration;

use gtk::prelude::*;
use relm4::gtk;
use rustidocs_sheet::Axis;

use crate::sheet::binding::testing::{Fixture, at, range};
use crate::sheet::grid::GridEvent;
use crate::sheet::selection::Selection;
use crate::ui::testing::{on_display, wait_for};

/// Keeps the thread busy until the sender is dropped. So everything after this takes long.
fn hold(fixture: &Fixture) -> mpsc::SyncSender<()> {
    let (held, gate) = mpsc::sync_channel::<()>(1);
    fixture.binding.background.run(Box::new(move || {
        let _ = gate.recv();
    }));
    fixture.binding.background.timeout.set(Duration::ZERO);
    held
}

fn ends(fixture: &Fixture, held: mpsc::SyncSender<()>) {
    drop(held);
    wait_for("the document is back", || !fixture.binding.is_busy());
}

#[test]
fn what_people_do_meanwhile_is_done_in_order_afterwards() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("A5", "old");
        fixture.tells();
        let held = hold(&fixture);
        fixture.selects(Selection::cell(at("A1")));
        fixture.binding.paste_forms("1\t2\n3\t4", None);
        fixture.ben_does(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 1));
        fixture.hears();
        fixture.types("A5", "new");
        fixture.selects(range("B1", "B2"));
        fixture.does(GridEvent::Clear);
        assert!(fixture.binding.is_busy());
        assert_eq!((fixture.text("A1"), fixture.text("A5")), (String::new(), "old".to_owned()));
        ends(&fixture, held);
        let shown = ["A2", "B2", "A3", "B3", "A6"].map(|cell| fixture.text(cell));
        assert_eq!(shown, ["1", "", "3", "", "new"], "Ben's row comes after everything that Ana did");
        fixture.tells();
        assert_eq!(
            (fixture.bens("A2"), fixture.bens("B3"), fixture.bens("A6")),
            ("1".into(), "".into(), "new".into())
        );
    });
}

#[test]
fn a_sort_waits_for_the_edit_of_a_colleague_and_for_its_values() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("A1", "3");
        fixture.types("A2", "1");
        fixture.tells();
        let held = hold(&fixture);
        fixture.ben_types("A3", "=SUMPRODUCT(SEQUENCE(50000)*0)+2");
        fixture.ben_does(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 2));
        fixture.hears();
        fixture.binding.sort_by_active(false);
        fixture.types("C7", "later");
        ends(&fixture, held);
        fixture.computes();
        assert_eq!(["A3", "A4", "A5", "C9"].map(|cell| fixture.text(cell)), ["1", "2", "3", "later"]);
        assert_eq!(fixture.told(), [""; 0]);
    });
}

#[test]
fn cells_that_have_moved_meanwhile_are_left_alone() {
    on_display(|| {
        let fixture = Fixture::new();
        for cell in ["A1", "A2"] {
            fixture.types(cell, cell);
        }
        fixture.selects(Selection::cell(at("A1")));
        fixture.binding.insert(Axis::Row);
        let held = hold(&fixture);
        fixture.does(GridEvent::Undo);
        // Ana sees "A1" here, but it is about to move.
        fixture.selects(Selection::cell(at("A2")));
        fixture.does(GridEvent::Clear);
        fixture.types("A3", "typed");
        ends(&fixture, held);
        assert_eq!([fixture.text("A1"), fixture.text("A2")], ["A1", "typed"], "a text follows its cell");
        assert_eq!(fixture.told().len(), 1, "Ana is told that nothing was cleared");
    });
}

#[test]
fn a_page_that_closes_loses_nothing() {
    on_display(|| {
        let mut fixture = Fixture::new();
        let held = hold(&fixture);
        fixture.binding.paste_forms("1\n2", None);
        fixture.types("B1", "too");
        drop(held);
        fixture.binding.leave();
        fixture.tells();
        assert_eq!((fixture.bens("A2"), fixture.bens("B1")), ("2".into(), "too".into()));
    });
}

#[test]
fn what_is_typed_after_a_paste_comes_after_it() {
    on_display(|| {
        let fixture = Fixture::new();
        fixture.binding.parts.grid.clipboard().set_text("pasted\talso");
        fixture.selects(Selection::cell(at("A1")));
        fixture.does(GridEvent::Paste);
        fixture.types("A1", "typed");
        wait_for("both are there", || fixture.text("B1") == "also" && !fixture.binding.is_busy());
        assert_eq!(fixture.text("A1"), "typed");
    });
}

#[test]
fn what_is_typed_meanwhile_counts_though_the_cell_showed_it_before() {
    on_display(|| {
        let fixture = Fixture::new();
        fixture.types("A1", "1");
        let held = hold(&fixture);
        fixture.types("A1", "2");
        fixture.types("B1", "3");
        fixture.types("A1", "1");
        ends(&fixture, held);
        assert_eq!((fixture.text("A1"), fixture.text("B1")), ("1".into(), "3".into()));
    });
}

#[test]
fn a_formula_never_gets_other_cells_of_another_sheet() {
    on_display(|| {
        let fixture = Fixture::new();
        fixture.types("A1", "1");
        fixture.does(GridEvent::NewSheet);
        fixture.types("A1", "on the second sheet");
        fixture.binding.turn_to(0);
        let held = hold(&fixture);
        fixture.binding.insert(Axis::Row);
        fixture.binding.turn_to(1);
        fixture.types("B1", "=Sheet1!A1");
        ends(&fixture, held);
        assert_eq!(fixture.text("B1"), "", "the person saw another cell there");
        assert_eq!(fixture.told().len(), 1);
    });
}

#[test]
fn a_sheet_that_is_being_opened_takes_no_edits() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.ben_types("A1", "Ben");
        let held = hold(&fixture);
        fixture.hears();
        fixture.types("A1", "over it");
        ends(&fixture, held);
        assert_eq!(fixture.text("A1"), "Ben");
        fixture.types("A2", "now");
        assert_eq!(fixture.text("A2"), "now");
    });
}
