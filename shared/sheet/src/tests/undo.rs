//! Tests how undo interacts with edits from another replica.

use shared::limits::UNDO_STEPS_MAX;

use super::{at, inputs_in, new_replicas, range, sync_all, visible_state};
use crate::action::DimensionRange;
use crate::document::genesis::FIRST_SHEET;
use crate::document::read;
use crate::*;

/// Ana has the higher client id, so her writes take precedence over concurrent writes.
const ANA: usize = 1;
const BEN: usize = 0;

fn act(all: &mut [SheetDocument], who: usize, action: SheetAction) {
    all[who].apply_action(FIRST_SHEET, &action).unwrap();
    sync_all(all);
}

/// Undoes Ana's last edit. Returns true if the undo was partial.
fn undo(all: &mut [SheetDocument]) -> bool {
    let edit = all[ANA].undo().unwrap();
    sync_all(all);
    assert_eq!(visible_state(&all[ANA]), visible_state(&all[BEN]));
    edit.is_partial
}

fn column(all: &[SheetDocument]) -> String {
    inputs_in(&all[BEN], range(0, 0, 3, 0)).join(",")
}

fn with_column(text: &str) -> Vec<SheetDocument> {
    let mut all = new_replicas(2);
    all[ANA].paste_text(FIRST_SHEET, CellRange::cell(at(0, 0)), text).unwrap();
    sync_all(&mut all);
    all
}

/// Actions that each write a string to a different map.
const WRITES: [fn(&str) -> SheetAction; 4] = [
    |text| SheetAction::Type(at(0, 0), text.into()),
    |text| SheetAction::Note(at(0, 0), "Eva".into(), text.into()),
    |text| SheetAction::DefineName("Rate".into(), text.into()),
    |text| SheetAction::RenameSheet(format!("Year {text}")),
];

#[test]
fn undo_preserves_overwrites_and_deletions_by_other_users() {
    for (write, other) in WRITES.into_iter().flat_map(|write| [(write, "=B3"), (write, "")]) {
        let mut all = new_replicas(2);
        act(&mut all, ANA, SheetAction::Type(at(5, 5), "earlier".into()));
        act(&mut all, ANA, write("=B1"));
        act(&mut all, ANA, write("=B2"));
        act(&mut all, BEN, write(other));
        let before = visible_state(&all[BEN]);
        assert!(undo(&mut all) && undo(&mut all));
        assert_eq!(visible_state(&all[BEN]), before, "{:?}", write(other));
        assert!(!all[ANA].can_redo());
    }
}

#[test]
fn undo_restores_old_value_despite_concurrent_write() {
    for write in WRITES {
        let mut all = new_replicas(2);
        act(&mut all, BEN, write("=B1"));
        let before = visible_state(&all[BEN]);
        all[BEN].apply_action(FIRST_SHEET, &write("=B2")).unwrap();
        act(&mut all, ANA, write("=B3"));
        assert!(!undo(&mut all));
        assert_eq!(visible_state(&all[BEN]), before, "{:?}", write(""));
    }
}

#[test]
fn undoing_and_redoing_a_paste_skips_cells_edited_by_other_users() {
    let mut all = with_column("a\nb\nc");
    act(&mut all, BEN, SheetAction::Type(at(1, 0), "Ben".into()));
    assert!(undo(&mut all));
    assert_eq!(column(&all), ",Ben,,");
    assert!(!all[ANA].redo().unwrap().is_partial);
    sync_all(&mut all);
    assert_eq!(column(&all), "a,Ben,c,");
}

#[test]
fn undo_keeps_a_new_row_that_another_user_has_edited() {
    let mut all = with_column("a\nb");
    act(&mut all, ANA, SheetAction::Insert(DimensionRange { axis: Axis::Row, at: 1, count: 2 }));
    act(&mut all, BEN, SheetAction::Type(at(2, 0), "Ben".into()));
    assert!(undo(&mut all));
    assert_eq!(column(&all), "a,Ben,b,");
}

#[test]
fn undo_keeps_a_new_sheet_that_another_user_has_edited() {
    let mut all = new_replicas(2);
    let (new, _) = all[ANA].add_sheet(None).unwrap();
    sync_all(&mut all);
    // Ana has not received this yet.
    all[BEN].enter_input(&new, at(0, 0), "7").unwrap();
    assert!(!undo(&mut all));
    assert!(all[BEN].workbook().sheet(&new).is_none());
    all[ANA].redo().unwrap();
    assert!(undo(&mut all));
    assert_eq!(all[BEN].workbook().sheet(&new).unwrap().cell_at(0, 0), Some(&Cell::Number(7.0)));
}

#[test]
fn sort_is_not_undone_after_conflicting_remote_edit() {
    let sort = |order: [usize; 4]| SheetAction::Sort(range(0, 0, 3, 0), order.to_vec());
    let beside = SheetAction::Delete(DimensionRange { axis: Axis::Row, at: 0, count: 1 });
    for (table, other) in [("d\nc\nb\na", sort([1, 0, 2, 3])), ("d\t\tx\nc\nb\na\t\ty", beside)] {
        let mut all = with_column(table);
        act(&mut all, ANA, sort([3, 2, 1, 0]));
        act(&mut all, BEN, other);
        let before = visible_state(&all[BEN]);
        assert!(undo(&mut all));
        assert_eq!(visible_state(&all[BEN]), before);
    }
}

#[test]
fn sort_is_not_undone_after_overlapping_sort() {
    let mut all = with_column("a\nc\nb\ne\nd");
    act(&mut all, ANA, SheetAction::Sort(range(1, 0, 2, 0), vec![2, 1]));
    act(&mut all, BEN, SheetAction::Sort(range(0, 0, 4, 0), vec![0, 1, 2, 4, 3]));
    assert!(undo(&mut all));
    assert_eq!(column(&all), "a,b,c,d");
    all[BEN].sort_rows(FIRST_SHEET, range(0, 0, 3, 0), &[3, 2, 1, 0]).unwrap();
    act(&mut all, ANA, SheetAction::Sort(range(0, 0, 3, 0), vec![1, 0, 3, 2]));
    assert!(undo(&mut all));
    assert_eq!(column(&all), "b,a,d,c");
}

#[test]
fn move_is_not_undone_if_another_user_filled_the_source_cell() {
    let mut all = with_column("100");
    let cut = all[ANA].cut(FIRST_SHEET, range(0, 0, 0, 0)).unwrap();
    all[ANA].paste(FIRST_SHEET, range(2, 0, 2, 0), &cut).unwrap();
    sync_all(&mut all);
    act(&mut all, BEN, SheetAction::Type(at(0, 0), "5".into()));
    assert!(undo(&mut all));
    assert_eq!(column(&all), "5,,100,");
}

#[test]
fn undo_preserves_a_cell_map_that_another_client_replaced() {
    use yrs::{Map, MapPrelim};
    let mut all = with_column("a");
    let replace = |txn: &mut yrs::TransactionMut<'_>, sheets: &yrs::MapRef| {
        let sheet = read::child_map(txn, sheets, FIRST_SHEET).unwrap();
        sheet.insert(txn, key::CELLS, MapPrelim::from([("r0:c0", "new")]));
    };
    all[BEN].mutate(&mut SheetEdit::default(), replace).unwrap();
    sync_all(&mut all);
    assert!(undo(&mut all));
    assert_eq!(column(&all), "new,,,");
}

#[test]
fn full_undo_stack_drops_only_the_oldest_steps() {
    let mut all = new_replicas(1);
    for number in 0..UNDO_STEPS_MAX + 2 {
        all[0].enter_input(FIRST_SHEET, at(number, 0), "x").unwrap();
    }
    while all[0].can_undo() {
        all[0].undo().unwrap();
    }
    assert_eq!(column(&all), "x,x,,");
}
