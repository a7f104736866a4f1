//! Tests that users' selections are sent and drawn correctly as the sheet changes.

use rustidocs_sheet::Axis;
use serde_json::{Value, json};

use crate::session::Collaborator;
use crate::session::collaborator::Peer;
use crate::session::presence::SHEET;
use crate::sheet::binding::testing::{SheetFixture, at, range};
use crate::sheet::selection::Selection;
use crate::sheet::tabs::TabEvent;
use crate::ui::testing::{run_on_display, wait_for};

/// Builds the peer entry that Ana's session would report for Ben with the given selection.
fn ben(selection: Value) -> Peer {
    Peer {
        client: 2,
        person: Collaborator::new("Ben", None),
        caret: None,
        state: json!({ SHEET: selection }),
    }
}

/// Builds a peer entry for Ben with one cell selected on the first sheet. The cell is given by row and column
/// id.
fn ben_at(row: &str, col: &str) -> Peer {
    let place = json!({ "row": row, "col": col });
    ben(json!({ "sheetId": "s0", "anchor": place, "focus": place }))
}

fn drawn_selections(fixture: &SheetFixture) -> Vec<(String, Selection)> {
    let peer = |peer: &crate::sheet::grid::PeerSelection| (peer.name.to_string(), peer.selection);
    fixture.binding.parts.grid.read(|model| model.peers.iter().map(peer).collect())
}

#[test]
fn local_selection_is_sent_as_row_and_column_ids() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.select(range("B3", "D5"));
        let (_, presence) = fixture.sync_to_ben();
        assert_eq!(
            presence[SHEET],
            json!({
                "sheetId": "s0",
                "anchor": { "row": "r2", "col": "c1" },
                "focus": { "row": "r4", "col": "c3" },
            })
        );
        fixture.remote_type_into("A9", "below");
        fixture.remote_edit(|document, sheet| document.insert_dimension(sheet, Axis::Row, 0, 1));
        fixture.sync_from_ben();
        fixture.select(Selection::cell(at("B4")));
        let (_, presence) = fixture.sync_to_ben();
        assert_eq!(presence[SHEET]["anchor"], json!({ "row": "r2", "col": "c1" }));
    });
}

#[test]
fn remote_selection_is_updated_when_cells_are_moved_or_deleted() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.binding.set_peers(vec![ben_at("r4", "c2")]);
        assert_eq!(drawn_selections(&fixture), [("Ben".to_owned(), Selection::cell(at("C5")))]);
        assert_eq!(fixture.description(), "A1: empty; Ben at C5");
        let named = |fixture: &SheetFixture| fixture.binding.parts.grid.read(|model| model.peers[0].named);
        assert!(named(&fixture), "a new peer's name is shown");
        fixture.binding.set_peers(vec![ben_at("r4", "c2")]);
        wait_for("the name label is hidden", || !named(&fixture));
        fixture.binding.set_peers(vec![ben_at("r4", "c2")]);
        assert!(!named(&fixture), "an idle peer's name stays hidden");
        fixture.remote_type_into("D9", "below");
        fixture.remote_edit(|document, sheet| document.insert_dimension(sheet, Axis::Row, 1, 3));
        fixture.sync_from_ben();
        assert_eq!(drawn_selections(&fixture)[0].1, Selection::cell(at("C8")));
        fixture.remote_edit(|document, sheet| document.delete_dimension(sheet, Axis::Col, 2, 1));
        fixture.sync_from_ben();
        assert_eq!(drawn_selections(&fixture), []);
        assert_eq!(fixture.description(), "A1: empty");
    });
}

#[test]
fn visible_cells_stay_in_place_when_rows_above_them_change() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.remote_type_into("A90", "watched");
        fixture.sync_from_ben();
        let grid = fixture.binding.parts.grid.clone();
        grid.reveal(at("A90"));
        let top = |cell| grid.cell_area(at(cell)).1 as i32;
        let before = top("A90");
        fixture.remote_edit(|document, sheet| document.insert_dimension(sheet, Axis::Row, 1, 300));
        fixture.sync_from_ben();
        assert_eq!(top("A390"), before);
        fixture.remote_edit(|document, sheet| document.delete_dimension(sheet, Axis::Row, 1, 310));
        fixture.sync_from_ben();
        assert_eq!(top("A80"), before);
    });
}

#[test]
fn remote_selections_are_drawn_only_on_their_own_sheet() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        fixture.binding.set_peers(vec![ben_at("r0", "c0")]);
        fixture.binding.handle_tab_event(TabEvent::Add);
        assert_eq!(drawn_selections(&fixture), []);
        fixture.binding.handle_tab_event(TabEvent::Show(0));
        assert_eq!(drawn_selections(&fixture).len(), 1);
        fixture.binding.set_peers(Vec::new());
        assert_eq!(drawn_selections(&fixture), []);
    });
}

#[test]
fn invalid_remote_selections_are_handled_safely() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        let place = json!({ "row": "r1", "col": "nowhere" });
        let hostile = [
            json!(null),
            json!({ "sheetId": "s0" }),
            json!({ "sheetId": 7, "anchor": [], "focus": {} }),
            json!({ "sheetId": "s0", "anchor": place, "focus": place }),
        ];
        fixture.binding.set_peers(hostile.map(ben).into());
        assert_eq!(drawn_selections(&fixture), []);
    });
}

#[test]
fn undo_keeps_remote_edits_and_notifies_the_user() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.type_into("A1", "Ana");
        fixture.sync_to_ben();
        fixture.remote_type_into("A1", "Ben");
        fixture.sync_from_ben();
        fixture.binding.undo();
        fixture.binding.wait_until_idle();
        assert_eq!(fixture.text("A1"), "Ben");
        assert_eq!(fixture.take_messages(), [rustidocs_sheet::document::changes::PARTIAL]);
    });
}

#[test]
fn collaborators_see_the_correct_selection_after_a_local_sort() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.type_into("A1", "2");
        fixture.type_into("A2", "1");
        fixture.select(Selection::cell(at("A1")));
        fixture.binding.sort_by_active_column(false);
        fixture.recalculate();
        assert_eq!(fixture.text("A1"), "1");
        let cursor = serde_json::from_value(fixture.sync_to_ben().1[SHEET].clone()).unwrap();
        let shown = fixture.ben.workbook().sheets()[0].resolve_cursor(&cursor);
        assert_eq!(shown, Some(Selection::cell(at("A1"))));
    });
}
