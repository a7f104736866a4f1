//! Checks the conflicts between whole actions. `tests/pairs` checks which pairs need one.

use rustidocs_sheet::conflict::ActionKind;

use super::conflicts::synchronize;
use super::*;

/// Ana has written a total while Ben was adding two records.
fn total_that_misses_records() -> [Fixture; 2] {
    let start = Fixture::with_rows("quantity\tprice\n1\t10\n2\t20\n3\t30");
    let mut users = [start.fork(20, "Ana"), start.fork(21, "Ben")];
    users[0].enter("E1", "=SUM(B2:B4)");
    for (cell, text) in [("A5", "4"), ("B5", "40"), ("A6", "5"), ("B6", "50")] {
        users[1].enter(cell, text);
    }
    synchronize(&mut users);
    users
}

#[test]
fn conflict_names_both_actions_and_stays_until_it_is_dismissed() {
    let mut users = total_that_misses_records();
    let [conflict] = &users[0].conflicts()[..] else { panic!("{:?}", users[0].conflicts()) };
    assert_eq!(conflict.actions, [ActionKind::Formula, ActionKind::Edit]);
    assert_eq!([&conflict.lost.author, &conflict.current.author], ["Ana", "Ben"]);
    assert_eq!(conflict.cell.as_deref(), Some("A5"));

    // Enough later actions to fill the log.
    for _ in 0..300 {
        users[1].run(json!({"do": "bold", "range": "Z1"})).unwrap();
    }
    synchronize(&mut users);
    assert_eq!(users[0].fork(22, "Eve").conflicts(), std::slice::from_ref(conflict));

    users[1].run(json!({"do": "resolve_conflicts", "conflicts": [conflict.id], "keep": "current"})).unwrap();
    synchronize(&mut users);
    assert_eq!(users[0].conflicts(), []);
    users[1].run(json!({"do": "undo"})).unwrap();
    assert_eq!(users[1].conflicts(), std::slice::from_ref(conflict));
}

#[test]
fn actions_that_have_seen_each_other_never_conflict() {
    let start = Fixture::with_rows("quantity\tprice\n1\t10\n2\t20\n3\t30");
    let mut users = [start.fork(20, "Ana"), start.fork(21, "Ben")];
    users[0].enter("E1", "=SUM(B2:B4)");
    users[0].cut_and_paste("A2:A4", json!({"range": "G2"}));
    synchronize(&mut users);
    users[1].enter("B5", "40");
    users[1].enter("A3", "7");
    // The log no longer has the actions that Ben's writes refer to.
    for _ in 0..300 {
        users[1].run(json!({"do": "italic", "range": "A1:G5"})).unwrap();
    }
    synchronize(&mut users);
    assert_eq!([users[0].conflicts(), users[0].fork(22, "Eve").conflicts()], [[], []]);
}

#[test]
fn imported_cells_conflict_like_typed_ones() {
    let typed = Fixture::with_rows("quantity\tprice\n1\t10\n2\t20\n3\t30");
    let mut start = Fixture::with_rows("x");
    start.document.replace_with(typed.document.workbook()).unwrap();
    let mut users = [start.fork(20, "Ana"), start.fork(21, "Ben")];
    users[0].enter("B2", "11");
    users[1].enter("B2", "12");
    users[0].cut_and_paste("A3:B4", json!({"range": "E3"}));
    users[1].run(json!({"do": "delete", "range": "A4", "axis": "rows"})).unwrap();
    synchronize(&mut users);
    let conflicts = users[0].conflicts();
    assert!(conflicts.iter().any(|it| it.actions.contains(&ActionKind::Delete)), "{conflicts:?}");
    assert!(conflicts.iter().any(|it| it.cell.as_deref() == Some("B2")), "{conflicts:?}");
}

#[test]
fn separating_a_shared_row_conflicts_with_another_resolution() {
    for keep in ["both", "lost"] {
        let start = Fixture::with_rows("name\tamount\nCem\t5");
        let mut users = [start.fork(20, "Ana"), start.fork(21, "Ben")];
        users[0].enter("A3", "Ana");
        users[1].enter("A3", "Ben");
        synchronize(&mut users);

        users[0].resolve_all("both");
        users[1].resolve_all(keep);
        synchronize(&mut users);
        assert!(users[0].conflicts().iter().any(|conflict| !conflict.actions.is_empty()), "{keep}");
    }
}

#[test]
fn offline_clear_of_a_value_that_has_been_cut_is_a_conflict() {
    let start = Fixture::with_rows("quantity\tprice\n1\t10\n2\t20\n3\t30");
    let mut users = [start.fork(20, "Ana"), start.fork(21, "Ben")];
    users[1].user.seen = Some(users[1].document.seen_token());
    users[0].cut_and_paste("B2:B4", json!({"range": "E2"}));
    synchronize(&mut users);
    users[1].run(json!({"do": "enter_cells", "cells": [["B3", ""]]})).unwrap();
    synchronize(&mut users);
    let [conflict] = &users[0].conflicts()[..] else { panic!("{:?}", users[0].conflicts()) };
    assert_eq!(conflict.actions, [ActionKind::Cut, ActionKind::Edit]);
}

#[test]
fn conflicts_about_the_same_cell_are_listed_and_dismissed_as_one() {
    let start = Fixture::with_rows("quantity\tprice\n1\t10\n2\t20\n3\t30");
    let mut users = [start.fork(20, "Ana"), start.fork(21, "Ben")];
    users[0].enter("E1", "=SUM(B2:B4)");
    users[0].enter("E2", "=MAX(B2:B4)");
    users[1].enter("B5", "40");
    synchronize(&mut users);
    assert_eq!(users[0].conflicts().len(), 1);
    users[0].resolve_all("current");
    assert_eq!(users[0].conflicts(), []);
}

#[test]
fn records_in_the_same_free_row_conflict_even_if_no_value_is_lost() {
    let cases = [
        (&[("C3", "120")][..], &[("A3", "Di"), ("B3", "30")][..], 1),
        (&[("A3", "Di"), ("C3", "120")], &[("A3", "Di"), ("B3", "30")], 1),
        (&[("A3", "Di")], &[("A3", "Di"), ("B3", "30")], 0),
    ];
    for (anas, bens, conflicts) in cases {
        let start = Fixture::with_rows("name\tin\tout\nCem\t5\t7");
        let mut users = [start.fork(20, "Ana"), start.fork(21, "Ben")];
        for (user, entries) in users.iter_mut().zip([anas, bens]) {
            for (cell, text) in entries {
                user.enter(cell, text);
            }
        }
        synchronize(&mut users);
        assert_eq!(users[0].conflicts().len(), conflicts, "{anas:?}");
    }
}

#[test]
fn record_above_the_first_conflicts_with_ranges_that_miss_it() {
    for (cell, text) in [("E1", "=MAX(B2:B3)"), ("B4", "30")] {
        let start = Fixture::with_rows("item\tprice\ntea\t10\njam\t20\n\ntotal\t=SUM(B2:B3)");
        let mut users = [start.fork(20, "Ana"), start.fork(21, "Ben")];
        users[0].run(json!({"do": "insert", "range": "A2", "axis": "rows"})).unwrap();
        users[0].enter("B2", "5");
        users[1].enter(cell, text);
        synchronize(&mut users);
        assert_eq!(users[0].conflicts().len(), 1, "{text}");
    }
}
