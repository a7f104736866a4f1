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
fn clearing_a_cell_does_not_remove_an_unseen_change() {
    for (anas_id, bens_id) in [(20, 21), (21, 20)] {
        let mut start = Fixture::with_rows("shop\tsold\nOslo\t10\nBern\t20");
        let rows = json!([{"column": "shop"}]);
        start.run(json!({"do": "insert_pivot_table", "range": "A1", "cell": "E1", "rows": rows})).unwrap();
        let mut users = [start.fork(anas_id, "Ana"), start.fork(bens_id, "Ben")];
        for range in ["B2", "E1"] {
            users[0].run(json!({"do": "clear", "range": range})).unwrap();
        }
        users[1].enter("B2", "11");
        let totals = json!({"row": false, "column": false});
        users[1].run(json!({"do": "change_pivot_table", "cell": "E1", "totals": totals})).unwrap();
        let inputs = |user: &Fixture| {
            let workbook = user.document.workbook();
            let sheet = &workbook.sheets()[0];
            [(1, 1), (0, 4)].map(|(row, col)| workbook.input_text(sheet, sheet.key_at(row, col).unwrap()))
        };
        let bens_inputs = inputs(&users[1]);

        synchronize(&mut users);
        assert_eq!(inputs(&users[0]), bens_inputs);
        assert_eq!(users[0].conflicts(), []);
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

/// Returns the users after each has run commands on a list with a total, and they have synced.
fn merge(setup: &[Value], anas: &[Value], bens: &[Value]) -> [Fixture; 2] {
    let mut start = Fixture::with_rows("item\tshop\tprice\ntea\tnorth\t10\njam\tsouth\t20\nfig\tnorth\t30");
    start.run_all(setup.iter().cloned());
    let mut users = [start.fork(20, "Ana"), start.fork(21, "Ben")];
    users[0].run_all(anas.iter().cloned());
    users[1].run_all(bens.iter().cloned());
    synchronize(&mut users);
    users
}

#[track_caller]
fn assert_clash(users: &[Fixture; 2], kind: ActionKind) {
    let conflicts = users[0].conflicts();
    assert!(conflicts.iter().any(|conflict| conflict.actions.contains(&kind)), "{conflicts:?}");
}

fn typing(cell: &str, text: &str) -> Value {
    json!({"do": "type", "cell": cell, "text": text})
}

#[test]
fn fill_conflicts_with_a_record_that_is_pasted_over_the_total() {
    let fill = json!({"do": "type_into", "range": "D2:D4", "text": "=C2*2"});
    let paste = json!({"do": "paste", "range": "C5", "text": "40\n=SUM(C2:C5)"});
    assert_clash(&merge(&[typing("C5", "=SUM(C2:C4)")], &[fill], &[paste]), ActionKind::Formula);
}

#[test]
fn first_total_conflicts_with_a_record_above_its_range() {
    let record = [json!({"do": "insert", "range": "A2", "axis": "rows"}), typing("C2", "5")];
    assert_clash(&merge(&[], &[typing("C5", "=SUM(C2:C4)")], &record), ActionKind::Formula);
}

#[test]
fn moving_the_header_of_a_table_conflicts_with_deleting_a_record() {
    let table = [json!({"do": "make_table", "range": "A1:C4"})];
    let step = [json!({"do": "step", "range": "A1", "axis": "rows"})];
    let deletion = [json!({"do": "delete", "range": "A2", "axis": "rows"})];
    assert_clash(&merge(&table, &step, &deletion), ActionKind::Move);
}

#[test]
fn pasting_a_total_into_a_list_conflicts_with_a_sort() {
    let total = [typing("C6", "=SUM(C4:C5)")];
    let sort = [json!({"do": "sort", "range": "A1:C4", "by": [{"column": "A"}], "header": true})];
    let paste = [json!({"do": "copy", "range": "C6"}), json!({"do": "paste", "range": "C4", "text": ""})];
    assert_clash(&merge(&total, &sort, &paste), ActionKind::Sort);
}

#[test]
fn total_below_a_table_conflicts_with_a_record_in_its_row() {
    let table = [json!({"do": "make_table", "range": "A1:C4"})];
    assert_clash(&merge(&table, &[typing("C5", "=SUM(C2:C4)")], &[typing("A5", "oil")]), ActionKind::Formula);
}

#[test]
fn deleting_the_header_conflicts_with_a_sort() {
    let sort = [json!({"do": "sort", "range": "A1:C4", "by": [{"column": "A"}], "header": true})];
    let delete = |range: &str| [json!({"do": "delete", "range": range, "axis": "rows"})];
    assert_clash(&merge(&[], &sort, &delete("A1:A2")), ActionKind::Sort);
    assert_eq!(merge(&[], &sort, &delete("A2"))[0].conflicts(), []);
}

#[test]
fn clearing_the_header_of_a_table_conflicts_with_a_new_formula_in_it() {
    let table = [json!({"do": "make_table", "range": "A1:C4"})];
    let clear = [json!({"do": "clear", "range": "A1:C1"})];
    assert_clash(&merge(&table, &clear, &[typing("B3", "=[@price]")]), ActionKind::Table);
}

#[test]
fn removing_duplicates_conflicts_with_a_paste_and_with_a_reference_to_a_record() {
    let remove =
        [json!({"do": "remove_duplicates", "range": "A1:C4", "columns": [{"index": "B"}], "header": true})];
    let paste = [json!({"do": "paste", "range": "A2", "text": "rye\twest"})];
    assert_clash(&merge(&[], &remove, &paste), ActionKind::RemoveRecords);
    let neighbor = [typing("F4", "stays")];
    assert_clash(&merge(&neighbor, &remove, &[typing("H9", "=C4")]), ActionKind::RemoveRecords);
}

#[test]
fn undoing_a_rename_conflicts_with_another_rename() {
    let mut users = merge(&[], &[json!({"do": "rename_sheet", "name": "Draft"})], &[]);
    users[0].run_all([json!({"do": "undo"})]);
    users[1].run_all([json!({"do": "rename_sheet", "name": "Final"})]);
    synchronize(&mut users);
    assert_clash(&users, ActionKind::Rename);
}

#[test]
fn rule_conflicts_with_another_definition_of_the_name_that_it_uses() {
    let define = |formula: &str| json!({"do": "define_name", "name": "Limit", "formula": formula});
    let rule = json!({
        "do": "add_rule", "range": "C2:C4", "test": "formula", "operands": ["=C2>limit"], "style": {"bold": true},
    });
    assert_clash(&merge(&[], &[define("=15"), rule.clone()], &[define("=25")]), ActionKind::ChartOrRule);
    assert_eq!(merge(&[], &[define("=15"), rule], &[typing("C2", "11")])[0].conflicts(), []);
}

#[test]
fn cuts_onto_each_others_source_keep_both_values() {
    let mut users = merge(&[], &[], &[]);
    users[0].cut_and_paste("B4:C4", json!({"range": "C3"}));
    users[1].cut_and_paste("C3", json!({"range": "C4"}));
    synchronize(&mut users);
    assert_eq!(users[0].inputs("C3:D4"), "north|30|20|");
    assert_clash(&users, ActionKind::Cut);
}

#[test]
fn new_table_gives_its_formulas_to_a_record_that_another_user_has_added() {
    let formulas = [2, 3, 4].map(|row| typing(&format!("D{row}"), &format!("=C{row}*2")));
    let start = [&[typing("D1", "double")][..], &formulas].concat();
    let table = [json!({"do": "make_table", "range": "A1:D4"})];
    let record = [json!({"do": "paste", "range": "A5", "text": "rye\twest\t40"})];
    assert_eq!(merge(&start, &table, &record)[0].inputs("C5:D5"), "40|=C5*2");
}

#[test]
fn changes_to_the_same_name_or_chart_title_conflict() {
    let define = |name: &str, formula: &str| [json!({"do": "define_name", "name": name, "formula": formula})];
    let names = [define("Limit", "=5"), define("Rate", "=6")].concat();
    assert_clash(&merge(&names, &define("Limit", "=15"), &define("limit", "=25")), ActionKind::Formula);
    assert_eq!(merge(&names, &define("Limit", "=15"), &define("Rate", "=25"))[0].conflicts(), []);

    for (bens, conflicts) in [(("title", "Costs"), 1), (("kind", "pie"), 0)] {
        let mut users = merge(&[json!({"do": "insert_chart", "range": "A1:C4"})], &[], &[]);
        let chart = users[0].sheet().charts().next().unwrap().0.to_owned();
        for (user, (property, value)) in users.iter_mut().zip([("title", "Prices"), bens]) {
            user.run_all([json!({"do": "change_chart", "chart": chart, property: value})]);
        }
        synchronize(&mut users);
        assert_eq!(users[0].conflicts().len(), conflicts, "{bens:?}");
    }
}

#[test]
fn write_that_is_too_large_for_records_conflicts_with_an_edit_of_its_cells() {
    let paste = [json!({"do": "paste", "range": "E1", "text": "1\t2\n".repeat(50_001)})];
    let mut users = merge(&[], &paste, &[typing("A9", "outside")]);
    assert_eq!(users[0].conflicts(), []);

    let paste = json!({"do": "paste", "range": "H1", "text": "1\t2\n".repeat(50_001)});
    users[1].run_all([paste]);
    users[0].enter("H9", "inside");
    synchronize(&mut users);
    assert_clash(&users, ActionKind::Edit);
}

#[test]
fn chart_includes_both_new_records_or_there_is_a_conflict() {
    let setup = [typing("C5", "=SUM(C2:C4)"), json!({"do": "insert_chart", "range": "A1:C4"})];
    let append = |item: &str| [json!({"do": "append_rows", "values": [[item, "west", 5]]})];
    for [anas, bens] in [["rye", "oil"], ["oil", "rye"]] {
        let users = merge(&setup, &append(anas), &append(bens));
        let sheet = users[0].sheet();
        let plotted = sheet.charts().next().unwrap().1.range(sheet).unwrap();
        assert_eq!(plotted.last_row == 5, users[0].conflicts().is_empty(), "{plotted:?}");
    }
}

#[test]
fn references_follow_a_cut_that_is_undone_and_redone() {
    let mut users = merge(&[typing("H3", "=E2")], &[], &[]);
    users[0].cut_and_paste("C2:C4", json!({"range": "E2"}));
    synchronize(&mut users);
    users[1].run_all([
        typing("H1", "=SUM(E2:E4)"),
        json!({"do": "define_name", "name": "Tea", "formula": "=E2"}),
    ]);
    users[1].enter("H2", "=Tea");
    synchronize(&mut users);

    for (command, formulas) in [("undo", "=SUM(C2:C4)|=Tea|=E2"), ("redo", "=SUM(E2:E4)|=Tea|=E2")].repeat(2)
    {
        users[0].run_all([json!({"do": command})]);
        synchronize(&mut users);
        let (sheet, values) = (users[1].sheet(), users[1].calculate());
        assert_eq!(users[1].inputs("H1:H3"), formulas);
        assert_eq!(values.display_text(sheet, sheet.key_at(1, 7).unwrap()), "10");
        assert_eq!(users[1].conflicts(), []);
    }
}

#[test]
fn undoing_a_cut_conflicts_with_a_concurrent_reference_to_its_cells() {
    let mut users = merge(&[], &[], &[]);
    users[0].cut_and_paste("C2:C4", json!({"range": "E2"}));
    synchronize(&mut users);
    users[0].run_all([json!({"do": "undo"})]);
    users[1].enter("H1", "=E2");
    synchronize(&mut users);
    assert_clash(&users, ActionKind::Undo);
}

#[test]
fn chart_follows_its_data_when_that_is_cut_and_pasted() {
    let mut users = merge(&[json!({"do": "insert_chart", "range": "A1:C4"})], &[], &[]);
    let plotted =
        |user: &Fixture| user.sheet().charts().next().unwrap().1.range(user.sheet()).unwrap().name();
    users[0].cut_and_paste("A1:C4", json!({"range": "A11"}));
    assert_eq!(plotted(&users[0]), "A11:C14");
    users[0].run_all([json!({"do": "undo"})]);
    assert_eq!(plotted(&users[0]), "A1:C4");
    users[0].cut_and_paste("A4:C4", json!({"range": "A11"}));
    assert_eq!(plotted(&users[0]), "A1:C4", "a chart stays if only a part of its data moves");
}
