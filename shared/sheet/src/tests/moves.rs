//! Tests conflicts between row or column moves and concurrently written ranges.

use shared::limits::MOVE_LOG_ENTRIES_MAX;

use super::sorts::{column, users_with_rows};
use super::*;
use crate::conflict::ConflictSide;

const AXES: [Axis; 2] = [Axis::Row, Axis::Col];

/// Syncs the users and returns the conflicts, which must be the same for every user and for a new replica.
fn conflicts(all: &mut [SheetDocument]) -> Vec<String> {
    sync_all(all);
    let newcomer = SheetDocument::load(9, &all[0].document().snapshot().unwrap()).unwrap();
    let listed = newcomer.conflicts(&Locale::default());
    all.iter().for_each(|user| assert_eq!(user.conflicts(&Locale::default()), listed));
    let describe = |it: conflict::Conflict| [it.cell.unwrap(), it.current.value, it.lost.value].join(" ");
    listed.conflicts.into_iter().map(describe).collect()
}

fn resolve(user: &mut SheetDocument, keep: ConflictSide) {
    let ids = user.conflicts(&Locale::default()).conflicts.into_iter().map(|it| it.id);
    user.resolve_conflicts(&Vec::from_iter(ids), keep).unwrap();
}

/// Returns every possible move of one or two rows or columns within the first six positions. Each move
/// consists of a position, a count and a destination.
fn all_moves() -> impl Iterator<Item = (usize, usize, usize)> {
    let moves = (0..5).flat_map(|at| (1..3).flat_map(move |count| (0..7).map(move |to| (at, count, to))));
    moves.filter(|(at, count, to)| !(*at..=at + count).contains(to))
}

fn total(user: &SheetDocument) -> String {
    inputs_in(user, range(9, 9, 9, 9)).concat()
}

#[test]
fn range_broken_by_concurrent_move_can_be_restored() {
    for (axis, (from, count, to)) in AXES.into_iter().flat_map(|axis| all_moves().map(move |it| (axis, it))) {
        let (mut all, mut alone) = (new_replicas(2), SheetDocument::new(1).unwrap());
        for user in [&mut all[0], &mut alone] {
            user.enter_input(FIRST_SHEET, at(9, 9), "=SUM(B2:E5)").unwrap();
        }
        for user in [&mut all[1], &mut alone] {
            user.move_dimension(FIRST_SHEET, axis, from, count, to).unwrap();
        }
        let case = format!("{axis:?} {from} {count} {to}");
        assert_eq!(conflicts(&mut all).is_empty(), total(&all[0]) == total(&alone), "{case}");
        resolve(&mut all[1], ConflictSide::Lost);
        assert_eq!((conflicts(&mut all), total(&all[0])), (vec![], total(&alone)), "{case}");
    }
}

#[test]
fn broken_range_is_reported_until_resolved() {
    let mut all = users_with_rows("1\n2\n3");
    all[0].move_dimension(FIRST_SHEET, Axis::Row, 2, 1, 1).unwrap();
    all[1].enter_input(FIRST_SHEET, at(3, 0), "=SUM(A1:A3)").unwrap();
    all[1].define_name(FIRST_SHEET, "amounts", "=Sheet1!A1:A3").unwrap();
    for keep in [ConflictSide::Lost, ConflictSide::Current] {
        assert_eq!(conflicts(&mut all), ["A4 A1:A2 A1:A3"]);
        resolve(&mut all[0], keep);
        assert_eq!(conflicts(&mut all), [""; 0]);
        all[0].undo().unwrap();
    }
    sync_all(&mut all);
    all[1].clear(FIRST_SHEET, range(3, 0, 3, 0)).unwrap();
    (0..=MOVE_LOG_ENTRIES_MAX)
        .for_each(|_| _ = all[0].move_dimension(FIRST_SHEET, Axis::Row, 8, 1, 7).unwrap());
    assert_eq!(conflicts(&mut all), ["A1 A1:A2 A1:A3"], "the named range should still be split");
    assert_eq!(all[1].workbook().sheets()[0].rows.moves.len(), MOVE_LOG_ENTRIES_MAX + 1);
}

#[test]
fn reports_a_range_broken_by_undoing_a_move() {
    let mut all = users_with_rows("1\n2\n3");
    all[0].move_dimension(FIRST_SHEET, Axis::Row, 0, 1, 3).unwrap();
    sync_all(&mut all);
    all[1].enter_input(FIRST_SHEET, at(3, 0), "=SUM(A1:A3)").unwrap();
    assert_eq!(conflicts(&mut all), [""; 0]);
    all[0].undo().unwrap();
    assert_eq!(conflicts(&mut all), ["A4 A1:A2 A1:A3"]);
    all[0].redo().unwrap();
    assert_eq!((conflicts(&mut all), column(&mut all, 0)), (vec![], "2,3,1,=SUM(A1:A3)".into()));
}

#[test]
fn concurrent_moves_never_silently_change_a_formula_range() {
    let pairs = all_moves().flat_map(|one| all_moves().map(move |other| [one, other]));
    for moves in pairs.step_by(rustidocs_runtime::testing::cases(13, 1)) {
        let mut all = users_with_rows("0\t1\t2\t3\t4\t5\t6");
        all[0].enter_input(FIRST_SHEET, at(9, 9), "=SUM(B1:E1)").unwrap();
        sync_all(&mut all);
        for (user, (from, count, to)) in all.iter_mut().zip(moves) {
            user.move_dimension(FIRST_SHEET, Axis::Col, from, count, to).unwrap();
        }
        if conflicts(&mut all).is_empty() {
            let summed = all[0]
                .workbook()
                .resolve_location(total(&all[0])[5..].trim_end_matches(')'), FIRST_SHEET)
                .unwrap()
                .1;
            for col in
                (0..7).filter(|col| moves.iter().all(|(at, count, _)| !(*at..at + count).contains(col)))
            {
                let is_summed = inputs_in(&all[0], summed).contains(&col.to_string());
                assert_eq!(is_summed, (1..5).contains(&col), "column {col} after {moves:?}");
            }
        }
    }
}

#[test]
fn adding_a_row_during_table_move_creates_a_conflict() {
    for (row, is_inserted) in [(2, true), (3, true), (3, false)] {
        let mut all = users_with_rows("price\n1\n2");
        all[0].create_table(FIRST_SHEET, range(0, 0, 2, 0)).unwrap();
        sync_all(&mut all);
        all[0].move_dimension(FIRST_SHEET, Axis::Row, 0, 3, 8).unwrap();
        let rows = action::DimensionRange { axis: Axis::Row, at: row, count: is_inserted.into() };
        all[1].add_rows(FIRST_SHEET, rows, None, &[(at(row, 0), "3")], Vec::new()).unwrap();
        assert_eq!(conflicts(&mut all), ["A1  "], "{row} {is_inserted}");
    }
}

#[test]
fn moves_by_a_single_user_never_conflict() {
    let moves = Vec::from_iter(all_moves());
    for seed in rustidocs_runtime::testing::test_seeds(40, 2_000) {
        let (mut all, mut random) = (new_replicas(1), rustidocs_runtime::rng::Rng::from_seed(seed));
        let (axis, mut steps) = (AXES[seed as usize % 2], Vec::new());
        for _ in 0..16 {
            let (step, (from, count, to)) =
                (random.below(10), moves[random.below(moves.len() as u64) as usize]);
            let sum = format!("=SUM({})", CellRange::between(at(from, from), at(to, to)).name());
            match step {
                0..3 => all[0].move_dimension(FIRST_SHEET, axis, from, count, to).unwrap(),
                3..5 => all[0].enter_input(FIRST_SHEET, at(19 + count, 20), &sum).unwrap(),
                5..8 => all[0].undo().unwrap(),
                8 => all[0].redo().unwrap(),
                _ if count == 1 => all[0].insert_dimension(FIRST_SHEET, axis, to, 1).unwrap(),
                _ => all[0].delete_dimension(FIRST_SHEET, axis, to, 1).unwrap(),
            };
            steps.push((step, from, count, to));
            assert_eq!(conflicts(&mut all), [""; 0], "seed {seed}: {steps:?}");
        }
    }
}

#[test]
fn row_move_preserves_rolling_sums_and_closing_balance() {
    let mut all = users_with_rows("1\t=B6\n2\n3\t=A1+A2+A3\n4\t=A2+A3+A4\n5\t=A3+A4+A5\n6\t=A4+A5+A6");
    let before = inputs_in(&all[0], range(0, 1, 5, 1));
    for (from, to) in [(4, 3), (5, 2)] {
        all[0].move_dimension(FIRST_SHEET, Axis::Row, from, 1, to).unwrap();
        assert_eq!(inputs_in(&all[0], range(0, 1, 5, 1)), before);
    }
}

#[test]
fn repeated_moves_create_only_one_conflict() {
    for keep in [ConflictSide::Lost, ConflictSide::Current] {
        let mut all = users_with_rows("1\n2\n3\n4");
        (0..2).for_each(|row| _ = all[0].move_dimension(FIRST_SHEET, Axis::Row, row, 1, row + 2).unwrap());
        all[1].enter_input(FIRST_SHEET, at(4, 0), "=SUM(A1:A4)").unwrap();
        assert_eq!(conflicts(&mut all), ["A5 A3:A4 A1:A4"]);
        resolve(&mut all[0], keep);
        assert_eq!(conflicts(&mut all), [""; 0]);
    }
}
