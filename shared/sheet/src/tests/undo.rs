//! Undo beside the work of a colleague who has another replica.

use shared::limits::UNDO_STEPS_MAX;

use super::{at, people, range, seen, sync_all, typed};
use crate::action::DimensionRange;
use crate::document::genesis::FIRST_SHEET;
use crate::document::read;
use crate::*;

/// Of two writes at the same time, that of Ana remains: she has the higher client id.
const ANA: usize = 1;
const BEN: usize = 0;

fn act(all: &mut [SheetDocument], who: usize, action: Action) {
    all[who].act(FIRST_SHEET, &action).unwrap();
    sync_all(all);
}

/// Ana undoes. Returns true if she is told that something stays.
fn undo(all: &mut [SheetDocument]) -> bool {
    let edit = all[ANA].undo().unwrap();
    sync_all(all);
    assert_eq!(seen(&all[ANA]), seen(&all[BEN]));
    edit.is_partial
}

fn column(all: &[SheetDocument]) -> String {
    typed(&all[BEN], range(0, 0, 3, 0)).join(",")
}

fn with_column(text: &str) -> Vec<SheetDocument> {
    let mut all = people(2);
    all[ANA].paste_text(FIRST_SHEET, CellRange::cell(at(0, 0)), text).unwrap();
    sync_all(&mut all);
    all
}

/// Actions that write a text into different maps.
const WRITES: [fn(&str) -> Action; 4] = [
    |text| Action::Type(at(0, 0), text.into()),
    |text| Action::Note(at(0, 0), "Eva".into(), text.into()),
    |text| Action::DefineName("Rate".into(), text.into()),
    |text| Action::RenameSheet(format!("Year {text}")),
];

#[test]
fn what_another_has_replaced_or_removed_stays_so() {
    for (write, other) in WRITES.into_iter().flat_map(|write| [(write, "=B3"), (write, "")]) {
        let mut all = people(2);
        act(&mut all, ANA, Action::Type(at(5, 5), "earlier".into()));
        act(&mut all, ANA, write("=B1"));
        act(&mut all, ANA, write("=B2"));
        act(&mut all, BEN, write(other));
        let before = seen(&all[BEN]);
        assert!(undo(&mut all) && undo(&mut all));
        assert_eq!(seen(&all[BEN]), before, "{:?}", write(other));
        assert!(!all[ANA].can_redo());
    }
}

#[test]
fn the_old_value_comes_back_although_another_wrote_at_the_same_time() {
    for write in WRITES {
        let mut all = people(2);
        act(&mut all, BEN, write("=B1"));
        let before = seen(&all[BEN]);
        all[BEN].act(FIRST_SHEET, &write("=B2")).unwrap();
        act(&mut all, ANA, write("=B3"));
        assert!(!undo(&mut all));
        assert_eq!(seen(&all[BEN]), before, "{:?}", write(""));
    }
}

#[test]
fn a_paste_is_undone_and_redone_around_a_cell_of_another() {
    let mut all = with_column("a\nb\nc");
    act(&mut all, BEN, Action::Type(at(1, 0), "Ben".into()));
    assert!(undo(&mut all));
    assert_eq!(column(&all), ",Ben,,");
    assert!(!all[ANA].redo().unwrap().is_partial);
    sync_all(&mut all);
    assert_eq!(column(&all), "a,Ben,c,");
}

#[test]
fn a_new_row_stays_if_another_has_written_into_it() {
    let mut all = with_column("a\nb");
    act(&mut all, ANA, Action::Insert(DimensionRange { axis: Axis::Row, at: 1, count: 2 }));
    act(&mut all, BEN, Action::Type(at(2, 0), "Ben".into()));
    assert!(undo(&mut all));
    assert_eq!(column(&all), "a,Ben,b,");
}

#[test]
fn a_new_sheet_stays_if_another_has_written_into_it() {
    let mut all = people(2);
    let (new, _) = all[ANA].add_sheet(None).unwrap();
    sync_all(&mut all);
    // Ana does not know of this yet.
    all[BEN].type_into(&new, at(0, 0), "7").unwrap();
    assert!(!undo(&mut all));
    assert!(all[BEN].workbook().sheet(&new).is_none());
    all[ANA].redo().unwrap();
    assert!(undo(&mut all));
    assert_eq!(all[BEN].workbook().sheet(&new).unwrap().cell_at(0, 0), Some(&Cell::Number(7.0)));
}

#[test]
fn a_sort_stays_if_another_has_sorted_again_or_deleted_a_row_with_cells_beside_it() {
    let sort = |order: [usize; 4]| Action::Sort(range(0, 0, 3, 0), order.to_vec());
    let beside = Action::Delete(DimensionRange { axis: Axis::Row, at: 0, count: 1 });
    for (table, other) in [("d\nc\nb\na", sort([1, 0, 2, 3])), ("d\t\tx\nc\nb\na\t\ty", beside)] {
        let mut all = with_column(table);
        act(&mut all, ANA, sort([3, 2, 1, 0]));
        act(&mut all, BEN, other);
        let before = seen(&all[BEN]);
        assert!(undo(&mut all));
        assert_eq!(seen(&all[BEN]), before);
    }
}

#[test]
fn a_sort_stays_if_another_has_sorted_rows_around_it_or_the_same_ones_at_once() {
    let mut all = with_column("a\nc\nb\ne\nd");
    act(&mut all, ANA, Action::Sort(range(1, 0, 2, 0), vec![2, 1]));
    act(&mut all, BEN, Action::Sort(range(0, 0, 4, 0), vec![0, 1, 2, 4, 3]));
    assert!(undo(&mut all));
    assert_eq!(column(&all), "a,b,c,d");
    all[BEN].sort_rows(FIRST_SHEET, range(0, 0, 3, 0), &[3, 2, 1, 0]).unwrap();
    act(&mut all, ANA, Action::Sort(range(0, 0, 3, 0), vec![1, 0, 3, 2]));
    assert!(undo(&mut all));
    assert_eq!(column(&all), "b,a,d,c");
}

#[test]
fn a_moved_cell_stays_if_another_has_filled_its_old_place() {
    let mut all = with_column("100");
    let cut = all[ANA].cut(FIRST_SHEET, range(0, 0, 0, 0)).unwrap();
    all[ANA].paste(FIRST_SHEET, range(2, 0, 2, 0), &cut).unwrap();
    sync_all(&mut all);
    act(&mut all, BEN, Action::Type(at(0, 0), "5".into()));
    assert!(undo(&mut all));
    assert_eq!(column(&all), "5,,100,");
}

#[test]
fn a_map_that_another_program_has_replaced_stays() {
    use yrs::{Map, MapPrelim};
    let mut all = with_column("a");
    let replace = |txn: &mut yrs::TransactionMut<'_>, sheets: &yrs::MapRef| {
        let sheet = read::part(txn, sheets, FIRST_SHEET).unwrap();
        sheet.insert(txn, key::CELLS, MapPrelim::from([("r0:c0", "new")]));
    };
    all[BEN].change(&mut Edit::default(), replace).unwrap();
    sync_all(&mut all);
    assert!(undo(&mut all));
    assert_eq!(column(&all), "new,,,");
}

#[test]
fn with_too_many_steps_only_the_oldest_are_forgotten() {
    let mut all = people(1);
    for number in 0..UNDO_STEPS_MAX + 2 {
        all[0].type_into(FIRST_SHEET, at(number, 0), "x").unwrap();
    }
    while all[0].can_undo() {
        all[0].undo().unwrap();
    }
    assert_eq!(column(&all), "x,x,,");
}
