//! Tests the sort log and range expansion. Random pairs of commands are tested in the editor crate.

use super::*;
use crate::style::rules::{Operand, Rule, Test};

/// Returns two users who share a spreadsheet filled with these tab-separated rows.
pub(super) fn users_with_rows(rows: &str) -> Vec<SheetDocument> {
    let mut all = new_replicas(2);
    let rows = rows.lines().enumerate();
    let cells =
        rows.flat_map(|(row, line)| line.split('\t').zip(0..).map(move |(text, col)| (at(row, col), text)));
    all[0].enter_inputs(FIRST_SHEET, &cells.collect::<Vec<_>>()).unwrap();
    sync_all(&mut all);
    all
}

/// Synchronizes the users, and returns the first four cells of a column.
pub(super) fn column(all: &mut [SheetDocument], col: usize) -> String {
    sync_all(all);
    let reloaded = Workbook::from_state(&all[0].document().snapshot().unwrap()).unwrap();
    all.iter().for_each(|user| assert_eq!(visible_state(user), visible_workbook_state(&reloaded)));
    inputs_in(&all[0], range(0, col, 3, col)).join(",")
}

fn sort(user: &mut SheetDocument, last_col: usize, order: [usize; 3]) -> SheetEdit {
    user.sort_rows(FIRST_SHEET, range(0, 0, 2, last_col), &order).unwrap()
}

#[test]
fn sort_leaves_adjacent_cells_in_place() {
    let mut all = users_with_rows("c\tx\na\ty\nb\tz");
    sort(&mut all[0], 0, [1, 2, 0]);
    all[1]
        .enter_inputs(FIRST_SHEET, &[(at(0, 0), "C"), (at(0, 1), "X"), (at(3, 1), "=B1&COUNTA(A1:A3)")])
        .unwrap();
    assert_eq!([0, 1].map(|col| column(&mut all, col)), ["a,b,C,", "X,y,z,=B1&COUNTA(A1:A3)"]);
    assert!(!all[0].undo().unwrap().is_partial);
    assert_eq!([0, 1].map(|col| column(&mut all, col)), ["C,a,b,", "X,y,z,=B1&COUNTA(A1:A3)"]);
}

#[test]
fn concurrent_sorts_do_not_change_references() {
    let mut all = users_with_rows("3\t=A1/$A$1\n1\t=A2/$A$1\n2\t=A3/$A$1\n=A1+A2");
    let first = sort(&mut all[0], 1, [1, 2, 0]);
    sort(&mut all[1], 1, [0, 2, 1]);
    assert_eq!(deliver(&first, &mut all[1]), []);
    assert_eq!([0, 1].map(|col| column(&mut all, col)), ["3,2,1,=A1+A2", "=A1/$A$1,=A2/$A$1,=A3/$A$1,"]);
}

#[test]
fn running_totals_survive_concurrent_sorts_and_moves() {
    let orders = [[1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]];
    for (one, other) in orders.iter().flat_map(|one| (0..=orders.len()).map(move |index| (one, index))) {
        let mut all = users_with_rows(
            "\t\t0\n3\t=SUM(A$2:A2)\t=C1+A2\n1\t=SUM(A$2:A3)\t=C2+A3\n2\t=SUM(A$2:A4)\t=C3+A4",
        );
        all[0].sort_rows(FIRST_SHEET, range(1, 0, 3, 2), one).unwrap();
        match orders.get(other) {
            Some(order) => all[1].sort_rows(FIRST_SHEET, range(1, 0, 3, 2), order).unwrap(),
            None => all[1].move_dimension(FIRST_SHEET, Axis::Row, 1, 1, 3).unwrap(),
        };
        let expected = [",=SUM(A$2:A2),=SUM(A$2:A3),=SUM(A$2:A4)", "0,=C1+A2,=C2+A3,=C3+A4"];
        assert_eq!([1, 2].map(|col| column(&mut all, col)), expected, "{one:?}, {other}");
    }
}

#[test]
fn running_total_can_be_filled_down_during_a_sort() {
    let mut all = users_with_rows("3\n1\n2");
    sort(&mut all[0], 0, [1, 2, 0]);
    all[1].enter_input(FIRST_SHEET, at(0, 1), "=SUM(A$1:A1)").unwrap();
    all[1].autofill(FIRST_SHEET, range(0, 1, 0, 1), range(0, 1, 2, 1), true).unwrap();
    assert_eq!(column(&mut all, 1), "=SUM(A$1:A1),=SUM(A$1:A2),=SUM(A$1:A3),");

    // Once it is moved to another cell, the formula no longer depends on its old row.
    let cut = all[0].cut(FIRST_SHEET, range(1, 1, 1, 1)).unwrap();
    all[0].paste(FIRST_SHEET, range(3, 2, 3, 2), &cut).unwrap();
    sort(&mut all[0], 1, [1, 2, 0]);
    assert_eq!(column(&mut all, 2), ",,,=SUM(A$1:A2)");
}

#[test]
fn row_moved_out_of_range_during_a_sort_is_excluded_from_the_total() {
    let mut all = users_with_rows("3\n1\n2\n=SUM(A1:A3)");
    sort(&mut all[0], 0, [2, 1, 0]);
    all[1].move_dimension(FIRST_SHEET, Axis::Row, 0, 1, 4).unwrap();
    assert_eq!(column(&mut all, 0), "2,1,=SUM(A1:A2),3");
}

#[test]
fn checkpoints_limit_the_size_of_the_sort_log() {
    let mut all = users_with_rows("c\tx\na\ty\nb\tz");
    all[1].enter_input(FIRST_SHEET, at(0, 1), "offline").unwrap();
    (0..70).for_each(|_| _ = sort(&mut all[0], 0, [1, 2, 0]));
    let state = all[0].document().snapshot().unwrap();
    assert!(state.len() < 6_000, "{} bytes", state.len());
    assert_eq!([0, 1].map(|col| column(&mut all, col)), ["a,b,c,", "offline,y,z,"]);
    (0..70).for_each(|_| assert!(!all[0].undo().unwrap().is_partial));
    assert_eq!([0, 1].map(|col| column(&mut all, col)), ["c,a,b,", "offline,y,z,"]);
}

#[test]
fn cut_and_paste_updates_references_after_a_sort() {
    let mut all = users_with_rows("3\n1\n2\n=SUM(A1:A2)+A1+A3");
    sort(&mut all[0], 0, [1, 2, 0]);
    let cut = all[0].cut(FIRST_SHEET, range(0, 0, 1, 0)).unwrap();
    all[0].paste(FIRST_SHEET, range(1, 2, 1, 2), &cut).unwrap();
    assert_eq!(column(&mut all, 0), ",,3,=SUM(C2:C3)+C2+A3");
}

#[test]
fn table_growth_does_not_extend_rolling_ranges() {
    let mut all =
        users_with_rows("a\tb\tc\n1\t=SUM(A$2:A2)\t=AVERAGE(A1:A2)\n2\t=SUM(A$2:A3)\t=AVERAGE(A2:A3)");
    all[0].create_table(FIRST_SHEET, range(0, 0, 2, 2)).unwrap();
    all[0].enter_input(FIRST_SHEET, at(3, 0), "3").unwrap();
    assert_eq!(column(&mut all, 1), "b,=SUM(A$2:A2),=SUM(A$2:A3),=SUM(A$2:A4)");
    assert_eq!(column(&mut all, 2), "c,=AVERAGE(A1:A2),=AVERAGE(A2:A3),=AVERAGE(A3:A4)");
}

#[test]
fn untagged_table_expands_when_rows_are_added_concurrently() {
    let mut all = users_with_rows("price\t\t=SUM(A2:A3)\n10\n20");
    let (names, stored) = (all[0].names.clone(), r#"=TABLE(⟦s0!$r0:$c0,$r2:$c0⟧,FALSE,"","")"#);
    all[0]
        .mutate(&mut SheetEdit::default(), |txn, _| _ = yrs::Map::insert(&names, txn, "Old", stored))
        .unwrap();
    sync_all(&mut all);
    for user in &mut all {
        let row = action::DimensionRange { axis: Axis::Row, at: 3, count: 1 };
        user.add_rows(FIRST_SHEET, row, None, &[(at(3, 0), "30")], Vec::new()).unwrap();
    }
    assert_eq!(column(&mut all, 2), "=SUM(A2:A5),,,");
    assert_eq!(all[1].workbook().table("Old").unwrap().1.range.name(), "A1:A5");
}

/// Returns two users who share a spreadsheet with a table in A1:B3.
fn users_with_table(rows: &str) -> Vec<SheetDocument> {
    let mut all = users_with_rows(rows);
    all[0].create_table(FIRST_SHEET, range(0, 0, 2, 1)).unwrap();
    all
}

#[test]
fn new_formula_in_a_table_excludes_its_own_row() {
    let mut all = users_with_table("a\tb\n1\t1\n2\t2");
    all[0]
        .enter_inputs(FIRST_SHEET, &[(at(3, 0), "3"), (at(3, 1), "=COUNTIF(A2:A3,A4)/SUM($A$2:$A$3)")])
        .unwrap();
    assert_eq!(column(&mut all, 1), "b,1,2,=COUNTIF(A2:A3,A4)/SUM($A$2:$A$4)");

    let mut all = users_with_table("a\tb\n1\t1\n2\t2\n=SUM($A$2:$A$3)");
    all[0].define_name(FIRST_SHEET, "Table1", "=A1:B20").unwrap();
    assert_eq!(column(&mut all, 0), "a,1,2,=SUM($A$2:$A$3)");
}

#[test]
fn formula_ranges_grow_by_the_same_amount_when_a_table_expands() {
    let mut all =
        users_with_table("a\tb\t\t=SUMPRODUCT(A2:A3,F2:F3)\n1\t1\t\t=SUMPRODUCT(A2:A3,B2:B3)\n2\t2");
    all[0].enter_input(FIRST_SHEET, at(3, 0), "3").unwrap();
    assert_eq!(column(&mut all, 3), "=SUMPRODUCT(A2:A3,F2:F3),=SUMPRODUCT(A2:A4,B2:B4),,");
}

#[test]
fn deleted_row_is_not_included_when_a_table_is_moved() {
    let user = &mut users_with_table("a\tb\n1\t1\n2\t2")[0];
    user.insert_dimension(FIRST_SHEET, Axis::Row, 0, 5).unwrap();
    user.enter_input(FIRST_SHEET, at(8, 0), "3").unwrap();
    user.delete_dimension(FIRST_SHEET, Axis::Row, 8, 1).unwrap();
    user.move_dimension(FIRST_SHEET, Axis::Row, 5, 3, 0).unwrap();
    assert_eq!(user.workbook().table("Table1").unwrap().1.range.name(), "A1:B3");
}

#[test]
fn undoing_overlapping_sorts_restores_formulas() {
    let mut all = users_with_rows("3\t=A1\n1\t=A2\n2\t=A3");
    for last_col in [1, 0] {
        sort(&mut all[0], last_col, [1, 2, 0]);
    }
    (0..2).for_each(|_| _ = all[0].undo().unwrap());
    assert_eq!([0, 1].map(|col| column(&mut all, col)), ["3,1,2,", "=A1,=A2,=A3,"]);
}

#[test]
fn undoing_a_checkpointed_sort_preserves_sorts_by_other_users() {
    let mut all = users_with_rows("a\nb\nc");
    (0..32).for_each(|_| _ = sort(&mut all[1], 0, [1, 2, 0]));
    let before = column(&mut all, 0);
    sort(&mut all[0], 0, [2, 1, 0]);
    all[0].delete_dimension(FIRST_SHEET, Axis::Row, 0, 1).unwrap();
    (0..2).for_each(|_| _ = all[0].undo().unwrap());
    assert_eq!(column(&mut all, 0), before);
}

#[test]
fn running_balance_survives_sort() {
    let mut all = users_with_rows("\t100\n3\t=B1+A2\n1\t=B2+A3\n2\t=B3+A4");
    all[0].sort_rows(FIRST_SHEET, range(1, 0, 3, 1), &[2, 3, 1]).unwrap();
    assert_eq!([0, 1].map(|col| column(&mut all, col)), [",1,2,3", "100,=B1+A2,=B2+A3,=B3+A4"]);
}

#[test]
fn rule_formula_stays_correct_when_its_table_is_sorted_or_extended() {
    for is_older_than_table in [false, true] {
        let user =
            &mut (if is_older_than_table { users_with_rows } else { users_with_table })("a\tb\n1\t1\n2\t2")
                [0];
        user.sort_rows(FIRST_SHEET, range(1, 0, 2, 1), &[2, 1]).unwrap();
        let values = vec![Operand::Text("=$B2>AVERAGE($B$2:$B$3)".into())];
        user.add_rule(
            FIRST_SHEET,
            range(1, 0, 2, 1),
            &Rule { test: Test::Formula, values, ..Rule::default() },
        )
        .unwrap();
        is_older_than_table.then(|| user.create_table(FIRST_SHEET, range(0, 0, 2, 1)).unwrap());
        user.enter_input(FIRST_SHEET, at(3, 1), "3").unwrap();
        user.sort_rows(FIRST_SHEET, range(1, 0, 3, 1), &[3, 1, 2]).unwrap();
        let sheet = &user.workbook().sheets()[0];
        assert_eq!(sheet.rules()[0].display_values(user.workbook(), sheet), ["=$B2>AVERAGE($B$2:$B$4)"]);
    }
}

#[test]
fn running_balance_skips_an_empty_row_inserted_after_a_sort() {
    let mut all = users_with_rows("\t100\n3\n1");
    all[0].sort_rows(FIRST_SHEET, range(1, 0, 2, 1), &[2, 1]).unwrap();
    all[1].enter_inputs(FIRST_SHEET, &[(at(1, 1), "=B1+A2"), (at(2, 1), "=B2+A3")]).unwrap();
    sync_all(&mut all);
    all[0].insert_dimension(FIRST_SHEET, Axis::Row, 2, 1).unwrap();
    assert_eq!(column(&mut all, 1), "100,=B1+A2,,=B2+A4");
}
