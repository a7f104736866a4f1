//! Checks that concurrent edits follow cuts, new tables and new column formulas.

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{cases, test_seed};
use rustidocs_sheet::Workbook;
use rustidocs_sheet::conflict::ActionKind;

use super::conflicts::synchronize;
use super::*;

const LIST: &str = "quantity\tprice\n1\t10\n2\t20\n3\t30";

impl Fixture {
    pub(super) fn enter(&mut self, cell: &str, text: &str) {
        self.run(json!({"do": "type", "cell": cell, "text": text})).unwrap();
    }

    pub(super) fn cut_and_paste(&mut self, from: &str, to: Value) {
        let text = self.run(json!({"do": "copy", "range": from, "cut": true})).unwrap().copied.unwrap().text;
        let mut paste = json!({"do": "paste", "text": text});
        paste.as_object_mut().unwrap().extend(to.as_object().unwrap().clone());
        self.run(paste).unwrap();
    }

    /// Returns the displayed results of some cells on the first sheet, separated by spaces.
    fn results(&self, cells: &str) -> String {
        let values = self.calculate();
        let result = |cell| {
            let Position { row, col } = at(cell);
            values.display_text(self.sheet(), self.sheet().key_at(row, col).unwrap())
        };
        Vec::from_iter(cells.split(' ').map(result)).join(" ")
    }
}

/// Returns every cell and name of a workbook.
fn contents(workbook: &Workbook) -> Vec<String> {
    let mut all = Vec::from_iter(workbook.names().map(|(name, formula)| format!("{name}{formula}")));
    for sheet in workbook.sheets() {
        let cells = sheet.cells().filter_map(|(key, _)| Some((sheet.locate(key)?, key)));
        all.extend(
            cells.map(|(at, key)| {
                format!("{}!{} {}", sheet.name(), at.name(), workbook.input_text(sheet, key))
            }),
        );
    }
    all.sort();
    all
}

/// Synchronizes the users, and checks that every way to read the document gives the same workbook.
fn merge(users: &mut [Fixture]) {
    synchronize(users);
    let expected = contents(users[0].document.workbook());
    let document = users[0].document.document();
    assert_eq!(contents(&Workbook::read(document).unwrap()), expected, "a snapshot");
    assert_eq!(
        contents(&Workbook::from_state(&document.snapshot().unwrap()).unwrap()),
        expected,
        "an export"
    );
    assert_eq!(contents(users[0].fork(99, "Eve").document.workbook()), expected, "a new replica");
    for user in users.iter() {
        assert_eq!(contents(user.document.workbook()), expected, "{}", user.user.name);
    }
}

/// Runs two users' edits concurrently, with either client id winning. Checks the result after the merge, and
/// again after both users have stored the adjustments with their next edits.
fn concurrently(
    start: &Fixture,
    ana: impl Fn(&mut Fixture),
    ben: impl Fn(&mut Fixture),
    check: impl Fn(&Fixture),
) {
    concurrently_with_conflicts(start, ana, ben, check, &[]);
}

/// Like [`concurrently`], but expects conflicts between these actions.
fn concurrently_with_conflicts(
    start: &Fixture,
    ana: impl Fn(&mut Fixture),
    ben: impl Fn(&mut Fixture),
    check: impl Fn(&Fixture),
    conflicts: &[[ActionKind; 2]],
) {
    for ids in [[20, 21], [21, 20]] {
        let mut users = [start.fork(ids[0], "Ana"), start.fork(ids[1], "Ben")];
        ana(&mut users[0]);
        ben(&mut users[1]);
        merge(&mut users);
        check(&users[0]);
        let merged = contents(users[0].document.workbook());

        for (user, cell) in users.iter_mut().zip(["Y1", "Z1"]) {
            user.run(json!({"do": "bold", "range": cell})).unwrap();
        }
        merge(&mut users);
        assert_eq!(contents(users[0].document.workbook()), merged);
        assert_eq!(Vec::from_iter(users[0].conflicts().into_iter().map(|it| it.actions)), conflicts);
    }
}

fn cut_prices(user: &mut Fixture) {
    user.cut_and_paste("B2:B4", json!({"range": "E2"}));
}

fn append_record(user: &mut Fixture) {
    user.enter("A5", "4");
    user.enter("B5", "40");
}

#[test]
fn correction_follows_a_concurrent_cut() {
    let mut start = Fixture::with_rows(LIST);
    start.enter("G1", "=SUM(B2:B4)");
    concurrently(
        &start,
        cut_prices,
        |ben| ben.enter("B3", "25"),
        |merged| {
            assert_eq!([merged.inputs("B2:B4"), merged.inputs("E2:E4")], ["||", "10|25|30"]);
            assert_eq!(merged.results("G1"), "65");
        },
    );
}

#[test]
fn new_formulas_and_names_follow_a_concurrent_cut() {
    let mut start = Fixture::with_rows(LIST);
    start.run(json!({"do": "add_sheet"})).unwrap();
    let refer_to_prices = |ben: &mut Fixture| {
        ben.enter("G1", "=SUM(B2:B4)");
        ben.enter("G2", "=$B$3+A3");
        ben.enter("G3", "=SUM(A2:B4)");
        ben.run(json!({"do": "name_cells", "range": "B2:B4", "name": "Prices"})).unwrap();
        ben.enter("G4", "=SUM(Prices)");
    };
    concurrently(&start, cut_prices, refer_to_prices, |merged| {
        assert_eq!(merged.inputs("G1:G3"), "=SUM(E2:E4)|=$E$3+A3|=SUM(A2:B4)");
        assert_eq!(merged.results("G1 G4"), "60 60");
    });

    let cut_to_other_sheet =
        |ana: &mut Fixture| ana.cut_and_paste("B2:B4", json!({"sheet": "Sheet2", "range": "A1"}));
    let write_formulas = |ben: &mut Fixture| {
        ben.enter("B4", "=B3+A4");
        ben.enter("G1", "=SUM(B2:B4)");
    };
    concurrently(&start, cut_to_other_sheet, write_formulas, |merged| {
        assert_eq!(merged.input_text("G1"), "=SUM(Sheet2!A1:A3)");
        assert_eq!(merged.inputs("Sheet2!A1:A3"), "10|20|=A2+Sheet1!A4");
    });
}

#[test]
fn unrelated_edit_does_not_undo_a_change_to_an_adjusted_cell() {
    let start = Fixture::with_rows(LIST);
    let mut users = [start.fork(10, "Ana"), start.fork(11, "Ben")];
    cut_prices(&mut users[0]);
    users[1].enter("B3", "25");
    users[1].run(json!({"do": "name_cells", "range": "B3", "name": "Second"})).unwrap();
    merge(&mut users);

    type Change = fn(&mut Fixture);
    let changes: [(Change, &str, &str); 3] = [
        (|ben| ben.enter("E3", "7"), "7||", "$E$3"),
        (|ben| ben.run_all([json!({"do": "clear", "range": "E2:E4"})]), "||", "$E$3"),
        (|ben| ben.cut_and_paste("E2:E4", json!({"range": "G2"})), "||25", "$G$3"),
    ];
    for (change, cells, name) in changes {
        concurrently(
            &users[0],
            |ana| ana.enter("J1", "1"),
            change,
            |merged| {
                assert_eq!((merged.inputs("E3:G3"), merged.conflicts()), (cells.to_owned(), vec![]));
                assert_eq!(merged.document.workbook().names().next().unwrap().1, format!("=Sheet1!{name}"));
            },
        );
    }
}

#[test]
fn value_for_a_blank_cell_stays_with_its_record_in_an_overlapping_cut() {
    let start = Fixture::with_rows("a\t10\nb\nc\t30");
    let move_down = |ana: &mut Fixture| ana.cut_and_paste("A1:B3", json!({"range": "A2"}));
    concurrently(
        &start,
        move_down,
        |ben| ben.enter("B3", "35"),
        |merged| {
            assert_eq!(merged.inputs("A3:B4"), "b||c|35");
        },
    );
}

#[test]
fn new_record_follows_a_list_that_is_moved_sideways() {
    let start = Fixture::with_rows(&format!("{LIST}\nTotal\t=SUM(B2:B4)"));
    let move_list = |ana: &mut Fixture| ana.cut_and_paste("A1:B5", json!({"range": "E1"}));
    let append = |ben: &mut Fixture| ben.run_all([json!({"do": "append_rows", "values": [[4, 40]]})]);
    concurrently(&start, move_list, append, |merged| {
        assert_eq!((merged.inputs("A5:F5"), merged.results("F6")), ("||||4|40".to_owned(), "100".to_owned()));
    });
}

#[test]
fn edits_made_after_a_cut_stay_where_they_are() {
    let mut users = [Fixture::with_rows(LIST)];
    cut_prices(&mut users[0]);
    let mut users = [users[0].fork(20, "Ana"), users[0].fork(21, "Ben")];
    users[1].enter("B3", "7");
    users[1].enter("G1", "=SUM(B2:B4)");
    merge(&mut users);
    assert_eq!([users[0].inputs("B3:E3"), users[0].input_text("G1")], ["7|||20", "=SUM(B2:B4)"]);
}

#[test]
fn correction_does_not_replace_a_newer_value_at_the_destination() {
    let cut_and_correct = |ana: &mut Fixture| {
        cut_prices(ana);
        ana.enter("E3", "22");
    };
    concurrently_with_conflicts(
        &Fixture::with_rows(LIST),
        cut_and_correct,
        |ben| ben.enter("B3", "25"),
        |merged| {
            assert_eq!(merged.inputs("B3:E3"), "25|||22");
        },
        &[[ActionKind::Cut, ActionKind::Edit]],
    );
}

#[test]
fn nothing_follows_a_cut_that_was_undone() {
    let cut_and_undo = |ana: &mut Fixture| {
        cut_prices(ana);
        ana.run(json!({"do": "undo"})).unwrap();
    };
    concurrently(
        &Fixture::with_rows(LIST),
        cut_and_undo,
        |ben| ben.enter("G1", "=SUM(B2:B4)"),
        |merged| {
            assert_eq!(merged.results("G1 E2"), "60 ");
        },
    );
}

#[test]
fn redoing_an_overlapping_cut_moves_references_once() {
    let mut users = [Fixture::with_rows(LIST)];
    users[0].enter("G1", "=B2");
    users[0].cut_and_paste("B2:B4", json!({"range": "B3"}));
    users[0].run_all([json!({"do": "undo"}), json!({"do": "redo"})]);
    merge(&mut users);
    assert_eq!([users[0].inputs("B2:B5"), users[0].input_text("G1")], ["|10|20|30", "=B3"]);
}

#[test]
fn input_from_an_outdated_view_follows_only_other_users_cuts() {
    for (typist, expected) in [(AuthorId(2), "|||25"), (AuthorId(1), "25|||20")] {
        let mut users = [Fixture::with_rows(LIST)];
        let service = &mut users[0];
        let seen = service.document.seen_token();
        service.user.id = AuthorId(1);
        cut_prices(service);
        service.user.id = typist;
        service.user.seen = Some(seen);
        service.enter("B3", "25");
        merge(&mut users);
        assert_eq!(users[0].inputs("B3:E3"), expected);
    }
}

#[test]
fn restoring_a_version_keeps_its_adjustments() {
    let start = Fixture::with_rows(LIST);
    let mut users = [start.fork(20, "Ana"), start.fork(21, "Ben")];
    cut_prices(&mut users[0]);
    users[1].enter("B3", "25");
    merge(&mut users);
    let version = users[0].fork(30, "Eve");

    users[0].enter("E3", "99");
    users[0].document.restore(&version.document).unwrap();
    merge(&mut users);
    assert_eq!(users[1].inputs("B3:E3"), "|||25");
}

#[test]
fn tables_created_concurrently_keep_their_own_formulas() {
    let start = Fixture::with_rows("Income\t\tCosts\n100\t\t1\n200\t\t2");
    let sum_table = |range: &'static str, total: &'static str, header: &'static str| {
        move |user: &mut Fixture| {
            user.run(json!({"do": "make_table", "range": range})).unwrap();
            user.enter(total, &format!("=SUM(Table1[{header}])+0*ROWS(Table1)"));
        }
    };
    concurrently(&start, sum_table("A1:A3", "E1", "Income"), sum_table("C1:C3", "E2", "Costs"), |merged| {
        assert_eq!(merged.results("E1 E2"), "300 3");
        assert_eq!(merged.sheet().tables().len(), 2);
    });
    concurrently(&start, sum_table("A1:A3", "E1", "Income"), sum_table("A1:A3", "E2", "Income"), |merged| {
        assert_eq!(merged.results("E1 E2"), "300 300");
        assert_eq!(merged.sheet().tables().len(), 1);
    });
}

#[test]
fn names_defined_concurrently_keep_their_own_formulas() {
    let use_rate = |rate: &'static str, cell: &'static str| {
        move |user: &mut Fixture| {
            user.run(json!({"do": "define_name", "name": "Rate", "formula": rate})).unwrap();
            let percent = format!("Percent_{cell}");
            user.run(json!({"do": "define_name", "name": percent, "formula": "=Rate*50"})).unwrap();
            user.enter(cell, &format!("={percent}+Rate*50&\" Rate\""));
        }
    };
    concurrently(&Fixture::with_rows(LIST), use_rate("=0.07", "E1"), use_rate("=0.19", "E2"), |merged| {
        assert_eq!(merged.results("E1 E2"), "7 Rate 19 Rate");
    });
}

#[test]
fn rename_applies_to_a_formula_that_arrives_after_it_was_stored() {
    let start = Fixture::with_rows("Income\t\tCosts\n100\t\t1\n200\t\t2");
    let mut users = [start.fork(20, "Ana"), start.fork(21, "Ben")];
    users[1].run(json!({"do": "make_table", "range": "C1:C3"})).unwrap();
    let table = users[0].run(json!({"do": "make_table", "range": "A1:A3"})).unwrap();
    users[0].enter("E1", "=SUM(Table1)");
    users[1].document.apply(&[&table.edit.updates[0]]);
    users[1].enter("E2", "=SUM(Table1)");
    merge(&mut users);
    assert_eq!(users[0].results("E1 E2"), "300 3");
}

#[test]
fn new_table_includes_a_concurrently_appended_row() {
    let make_table = |ana: &mut Fixture| {
        ana.run(json!({"do": "make_table", "range": "A1"})).unwrap();
        ana.enter("G1", "=SUM(Table1[price])");
    };
    let append_through_api =
        |ben: &mut Fixture| ben.run_all([json!({"do": "append_rows", "values": [[4, 40]]})]);
    let start = Fixture::with_rows(LIST);
    concurrently(&start, make_table, append_record, |merged| assert_eq!(merged.results("G1"), "100"));
    concurrently(&start, make_table, append_through_api, |merged| assert_eq!(merged.results("G1"), "100"));
    let add_total = |ben: &mut Fixture| ben.enter("B5", "=SUM(B2:B4)");
    concurrently(&start, make_table, add_total, |merged| assert_eq!(merged.results("G1"), "60"));
}

#[test]
fn concurrently_appended_row_gets_the_column_formula() {
    let mut start = Fixture::with_rows(LIST);
    start.run(json!({"do": "make_table", "range": "A1"})).unwrap();
    let add_column = |ana: &mut Fixture| {
        ana.enter("C1", "amount");
        ana.enter("C2", "=A2*B2");
        ana.enter("G1", "=SUM(Table1[amount])");
    };
    concurrently(&start, add_column, append_record, |merged| assert_eq!(merged.results("G1"), "300"));

    add_column(&mut start);
    let change_formula = |ana: &mut Fixture| {
        ana.run_all([json!({"do": "type_into", "range": "C2:C4", "text": "=A2*B2*2"})]);
    };
    concurrently(&start, change_formula, append_record, |merged| assert_eq!(merged.results("G1"), "600"));
}

#[test]
fn cleared_column_formula_does_not_come_back() {
    let mut start = Fixture::with_rows(LIST);
    start.run(json!({"do": "make_table", "range": "A1"})).unwrap();
    start.enter("C1", "amount");
    let mut users = [start.fork(20, "Ana"), start.fork(21, "Ben")];
    users[0].enter("C2", "=A2*B2");
    append_record(&mut users[1]);
    merge(&mut users);
    users[0].run(json!({"do": "clear", "range": "C3:C5"})).unwrap();
    merge(&mut users);
    assert_eq!(users[1].inputs("C2:C5"), "=A2*B2|||");
}

#[test]
fn records_typed_into_the_same_free_row_can_both_be_kept() {
    for (ids, is_table) in [([20, 21], false), ([21, 20], false), ([20, 21], true)] {
        let mut start =
            Fixture::with_rows("name\tin\tout\nCem\t5\t7\nDan\t1\t2\n\n\t=SUM(B2:B3)\t=SUM(C2:C3)");
        if is_table {
            start.run(json!({"do": "make_table", "range": "A1:C3"})).unwrap();
        }
        let mut users = [start.fork(ids[0], "Ana"), start.fork(ids[1], "Ben")];
        users[0].enter("A4", "Ana");
        users[0].enter("C4", "120");
        users[1].enter("A4", "Ben");
        users[1].enter("B4", "30");
        merge(&mut users);
        let mixed = contents(users[0].document.workbook());
        let [conflict] = &users[0].conflicts()[..] else { panic!("{:?}", users[0].conflicts()) };
        assert!(conflict.can_keep_both);

        users[0].resolve_all("both");
        merge(&mut users);
        let mut rows = [users[1].inputs("A4:C4"), users[1].inputs("A5:C5")];
        rows.sort();
        assert_eq!(rows, ["Ana||120", "Ben|30|"]);
        assert_eq!((users[1].results("B6 C6"), users[1].conflicts()), ("36 129".to_owned(), vec![]));

        users[0].run(json!({"do": "undo"})).unwrap();
        merge(&mut users);
        assert_eq!((contents(users[1].document.workbook()), users[1].conflicts().len()), (mixed, 1));
    }
}

#[test]
fn several_shared_rows_can_be_separated_in_any_order() {
    for is_top_first in [true, false] {
        let start = Fixture::with_rows("name\tin\tout\nCem\t5\t7\n\n\n\t=SUM(B2:B2)\t=SUM(C2:C2)");
        let mut users = [start.fork(20, "Ana"), start.fork(21, "Ben")];
        for (cell, text) in [("A3", "Ana"), ("C3", "120"), ("A4", "Al"), ("C4", "5")] {
            users[0].enter(cell, text);
        }
        for (cell, text) in [("A3", "Ben"), ("B3", "30"), ("A4", "Bo"), ("B4", "6")] {
            users[1].enter(cell, text);
        }
        merge(&mut users);

        for _ in 0..2 {
            let conflicts = users[0].conflicts();
            let next = if is_top_first { conflicts.first() } else { conflicts.last() }.unwrap();
            users[0].run(json!({"do": "resolve_conflicts", "conflicts": [next.id], "keep": "both"})).unwrap();
        }
        let mut rows = [3, 4, 5, 6].map(|row| users[0].inputs(&format!("A{row}:C{row}")));
        rows.sort();
        assert_eq!(rows, ["Al||5", "Ana||120", "Ben|30|", "Bo|6|"]);
        assert_eq!((users[0].results("B7 C7"), users[0].conflicts()), ("41 132".to_owned(), vec![]));
    }
}

#[test]
fn both_values_cannot_be_kept_in_the_middle_of_a_list() {
    let start = Fixture::with_rows(LIST);
    let mut users = [start.fork(20, "Ana"), start.fork(21, "Ben")];
    users[0].enter("B3", "21");
    users[1].enter("B3", "22");
    merge(&mut users);
    let conflict = users[0].conflicts().remove(0);
    let keep_both = json!({"do": "resolve_conflicts", "conflicts": [conflict.id], "keep": "both"});
    assert!(!conflict.can_keep_both);
    assert_eq!(users[0].run(keep_both), Err(EditError::NotSeparable.into()));
}

/// One user moves a block of prices around, while the others correct prices and refer to them. Whenever they
/// synchronize, every price is in the block, and every formula refers to the price that its author meant.
#[test]
fn edits_follow_any_series_of_cuts() {
    const PRICES: usize = 4;
    for seed in (test_seed()..).take(cases(30, 5_000)) {
        let mut random = Rng::from_seed(seed);
        let mut below = |bound: usize| random.below(bound as u64) as usize;
        let start = Fixture::with_rows("\t100\n\t101\n\t102\n\t103");
        let shift = below(3);
        let mut users =
            [0, 1, 2].map(|user| start.fork((20 + (user + shift) % 3) as u64, &format!("user{user}")));
        let mut prices = [100, 101, 102, 103];
        let mut referenced = Vec::new();
        let mut trace = Vec::new();
        // The first cell of the block, as each user sees it.
        let mut block = [at("B1"); 3];

        for step in 0..12 {
            let user = below(3);
            let price = |index: usize| Position { row: block[user].row + index, ..block[user] }.name();
            let action = below(4);
            trace.push((user, action, block[user].name()));
            match action {
                0 => {
                    synchronize(&mut users);
                    block = [block[0]; 3];
                }
                _ if user == 0 => {
                    let to = Position { row: below(5), col: 2 + step };
                    let range = format!("{}:{}", price(0), price(PRICES - 1));
                    users[0].cut_and_paste(&range, json!({"range": to.name()}));
                    block[0] = to;
                }
                1 => {
                    let index = below(PRICES);
                    users[user].enter(&format!("A{}", 20 + step), &format!("={}", price(index)));
                    referenced.push((step, index));
                }
                _ => {
                    let index = 2 * (user - 1) + below(2);
                    prices[index] = 200 + step;
                    users[user].enter(&price(index), &prices[index].to_string());
                }
            }
        }

        merge(&mut users);
        let price = |index: usize| Position { row: block[0].row + index, ..block[0] }.name();
        let values = (0..PRICES).map(|index| format!("Sheet1!{} {}", price(index), prices[index]));
        let formulas =
            referenced.iter().map(|(step, index)| format!("Sheet1!A{} ={}", 20 + step, price(*index)));
        let mut expected = Vec::from_iter(values.chain(formulas));
        expected.sort();
        assert_eq!(contents(users[0].document.workbook()), expected, "seed {seed}: {trace:?}");
        assert_eq!(users[0].conflicts(), [], "seed {seed}");
    }
}
