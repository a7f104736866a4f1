//! Selections of people, sent and drawn, while the sheet changes.

use rustidocs_sheet::Axis;
use serde_json::{Value, json};

use crate::session::Person;
use crate::session::person::Peer;
use crate::session::presence::SHEET;
use crate::sheet::binding::testing::{Fixture, at, range};
use crate::sheet::selection::Selection;
use crate::sheet::tabs::TabEvent;
use crate::ui::testing::{on_display, wait_for};

/// Ben with this selection, as Ana's session reports him.
fn ben(selection: Value) -> Peer {
    Peer { client: 2, person: Person::new("Ben", None), caret: None, state: json!({ SHEET: selection }) }
}

/// Ben with one selected cell of the first sheet. Row and column are given by their ids.
fn ben_at(row: &str, col: &str) -> Peer {
    let place = json!({ "row": row, "col": col });
    ben(json!({ "sheetId": "s0", "anchor": place, "focus": place }))
}

fn drawn(fixture: &Fixture) -> Vec<(String, Selection)> {
    let peer = |peer: &crate::sheet::grid::Peer| (peer.name.to_string(), peer.selection);
    fixture.binding.parts.grid.read(|model| model.peers.iter().map(peer).collect())
}

#[test]
fn ones_selection_is_told_by_the_ids_of_its_lines() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.selects(range("B3", "D5"));
        let (_, presence) = fixture.tells();
        assert_eq!(
            presence[SHEET],
            json!({
                "sheetId": "s0",
                "anchor": { "row": "r2", "col": "c1" },
                "focus": { "row": "r4", "col": "c3" },
            })
        );
        fixture.ben_types("A9", "below");
        fixture.ben_does(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 1));
        fixture.hears();
        fixture.selects(Selection::cell(at("B4")));
        let (_, presence) = fixture.tells();
        assert_eq!(presence[SHEET]["anchor"], json!({ "row": "r2", "col": "c1" }));
    });
}

#[test]
fn what_others_selected_is_drawn_follows_its_cells_and_goes_with_them() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.binding.set_peers(vec![ben_at("r4", "c2")]);
        assert_eq!(drawn(&fixture), [("Ben".to_owned(), Selection::cell(at("C5")))]);
        assert_eq!(fixture.described(), "A1: empty; Ben at C5");
        let named = |fixture: &Fixture| fixture.binding.parts.grid.read(|model| model.peers[0].named);
        assert!(named(&fixture), "who comes is named");
        fixture.binding.set_peers(vec![ben_at("r4", "c2")]);
        wait_for("the name covers no cell any more", || !named(&fixture));
        fixture.binding.set_peers(vec![ben_at("r4", "c2")]);
        assert!(!named(&fixture), "who stands still is not named again");
        fixture.ben_types("D9", "below");
        fixture.ben_does(|document, sheet| document.insert_dimension(sheet, Axis::Row, 1, 3));
        fixture.hears();
        assert_eq!(drawn(&fixture)[0].1, Selection::cell(at("C8")));
        fixture.ben_does(|document, sheet| document.delete_dimension(sheet, Axis::Col, 2, 1));
        fixture.hears();
        assert_eq!(drawn(&fixture), []);
        assert_eq!(fixture.described(), "A1: empty");
    });
}

#[test]
fn others_are_drawn_in_their_sheet_only() {
    on_display(|| {
        let fixture = Fixture::new();
        fixture.binding.set_peers(vec![ben_at("r0", "c0")]);
        fixture.binding.tab_event(TabEvent::Add);
        assert_eq!(drawn(&fixture), []);
        fixture.binding.tab_event(TabEvent::Show(0));
        assert_eq!(drawn(&fixture).len(), 1);
        fixture.binding.set_peers(Vec::new());
        assert_eq!(drawn(&fixture), []);
    });
}

#[test]
fn a_strangers_selection_is_never_trusted() {
    on_display(|| {
        let fixture = Fixture::new();
        let place = json!({ "row": "r1", "col": "nowhere" });
        let hostile = [
            json!(null),
            json!({ "sheetId": "s0" }),
            json!({ "sheetId": 7, "anchor": [], "focus": {} }),
            json!({ "sheetId": "s0", "anchor": place, "focus": place }),
        ];
        fixture.binding.set_peers(hostile.map(ben).into());
        assert_eq!(drawn(&fixture), []);
    });
}

#[test]
fn undo_says_that_it_leaves_what_another_has_typed_since() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("A1", "Ana");
        fixture.tells();
        fixture.ben_types("A1", "Ben");
        fixture.hears();
        fixture.binding.undo();
        fixture.binding.wait();
        assert_eq!(fixture.text("A1"), "Ben");
        assert_eq!(fixture.told(), [rustidocs_sheet::document::changes::PARTIAL]);
    });
}
