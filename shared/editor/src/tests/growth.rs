//! Checks which ranges grow when a list gains a record.

use super::conflicts::synchronize;
use super::*;

/// A list with a total, and a Summary sheet, a name and a chart that cover it.
fn sales() -> Fixture {
    let mut fixture =
        Fixture::with_rows("region\tamount\nnorth\t1000\nsouth\t200\nnorth\t320\nTotal\t=SUM(B2:B4)");
    let summary =
        "=SUMIF(Sheet1!A2:A4,\"north\",Sheet1!B2:B4)\t=SUM(Sheet1!B3:B4)\t=SUMPRODUCT(Sheet1!B2:B4,E1:E3)";
    fixture.run_all([
        json!({"do": "add_sheet", "name": "Summary"}),
        json!({"do": "paste", "sheet": "Summary", "range": "A1", "text": summary}),
        json!({"do": "name_cells", "range": "B2:B4", "name": "Amounts"}),
        json!({"do": "insert_chart", "range": "A1:B4"}),
    ]);
    fixture
}

/// Returns the ranges of the SUMIF, the name and the chart.
fn ranges(fixture: &Fixture) -> String {
    let (_, name) = fixture.document.workbook().names().next().unwrap();
    let (_, chart) = fixture.sheet().charts().next().unwrap();
    format!("{} {name} {}", fixture.inputs("Summary!A1"), chart.range(fixture.sheet()).unwrap().name())
}

fn ranges_to(row: usize) -> String {
    format!("=SUMIF(Sheet1!A2:A{row},\"north\",Sheet1!B2:B{row}) =Sheet1!$B$2:$B${row} A1:B{row}")
}

fn insert_record(fixture: &mut Fixture, amount: &str) {
    fixture.run(json!({"do": "insert", "range": "A5", "axis": "rows"})).unwrap();
    fixture.enter("A5", "north");
    fixture.enter("B5", amount);
}

#[test]
fn every_range_that_covers_the_list_grows_with_it() {
    let ways: [fn(&mut Fixture); 3] = [
        |fixture| insert_record(fixture, "400"),
        |fixture| fixture.run_all([json!({"do": "append_rows", "values": [["north", 400]]})]),
        |fixture| {
            let insert = json!({"do": "insert", "range": "A5", "axis": "rows"});
            fixture.run_all([insert, json!({"do": "paste", "range": "A5", "text": "north\t400"})]);
        },
    ];
    for add_record in ways {
        let mut fixture = sales();
        add_record(&mut fixture);
        assert_eq!((fixture.input_text("B6"), ranges(&fixture)), ("=SUM(B2:B5)".to_owned(), ranges_to(5)));
        // One covers only part of the list, and the other needs ranges of equal size.
        assert_eq!(fixture.inputs("Summary!B1:C1"), "=SUM(Sheet1!B3:B4)|=SUMPRODUCT(Sheet1!B2:B4,E1:E3)");
    }
}

#[test]
fn undo_shrinks_all_ranges_and_keeps_the_value() {
    let mut fixture = sales();
    insert_record(&mut fixture, "400");
    fixture.run(json!({"do": "undo"})).unwrap();
    assert_eq!((fixture.inputs("B5:B6"), ranges(&fixture)), ("400|=SUM(B2:B4)".to_owned(), ranges_to(4)));
}

#[test]
fn formulas_include_the_records_of_both_users() {
    let start = Fixture::with_rows("a\tb\n1\t2\n3\t4\n=SUM(A2:A3)\t=SUM(B1:B3)");
    let mut users = [start.fork(20, "Ana"), start.fork(21, "Ben")];
    for (user, cell) in users.iter_mut().zip(["A4", "B4"]) {
        user.run(json!({"do": "insert", "range": "A4", "axis": "rows"})).unwrap();
        user.enter(cell, "5");
    }
    synchronize(&mut users);
    assert_eq!(
        (users[0].inputs("A6:B6"), users[0].conflicts()),
        ("=SUM(A2:A5)|=SUM(B1:B5)".to_owned(), vec![])
    );
}

#[test]
fn running_totals_do_not_grow() {
    let mut fixture =
        Fixture::with_rows("1\t=SUM(A$1:A1)\t=A1/SUM($A$1:$A$2)\n2\t=SUM(A$1:A2)\n\n=SUM(A1:A2)");
    fixture.enter("A3", "3");
    assert_eq!(fixture.inputs("B1:C2"), "=SUM(A$1:A1)|=A1/SUM($A$1:$A$3)|=SUM(A$1:A2)|");
}

#[test]
fn row_totals_include_a_new_column() {
    let mut fixture = Fixture::with_rows("1\t2\t3\t=SUM(A1:C1)\n4\t5\t6\t=AVERAGE(A2:C2)\n\n=SUM(A1:A2)");
    fixture.run(json!({"do": "insert", "range": "D1", "axis": "cols"})).unwrap();
    let outcome = fixture.run(json!({"do": "type", "cell": "D1", "text": "7"})).unwrap();
    assert_eq!(outcome.notices, [CommandNotice::Extended(at("E1"))]);
    assert_eq!(
        [fixture.inputs("E1:E2"), fixture.input_text("A4")],
        ["=SUM(A1:D1)|=AVERAGE(A2:D2)", "=SUM(A1:A2)"]
    );

    fixture.run(json!({"do": "undo"})).unwrap();
    assert_eq!(fixture.inputs("D1:E1"), "7|=SUM(A1:C1)");
}

#[test]
fn row_total_does_not_include_a_note_or_a_value_that_it_already_uses() {
    for (total, entry) in [("=SUM(A1:B1)", "note"), ("=SUM(A1:B1)*C1", "2"), ("=SUM(A1:B1)", "=A1-B1")] {
        let mut fixture = Fixture::with_rows("1\t2");
        fixture.run(json!({"do": "insert", "range": "C1", "axis": "cols"})).unwrap();
        fixture.enter("D1", total);
        fixture.enter("C1", entry);
        assert_eq!(fixture.input_text("D1"), total);
    }
}

#[test]
fn totals_keep_leaving_out_the_values_that_were_always_beside_them() {
    let mut fixture =
        Fixture::with_rows("Jan\tFeb\tBudget\tActual\n1\t2\t9\t=SUM(A2:B2)\n3\t4\t\t=SUM(A3:B3)");
    fixture.enter("C3", "10");
    assert_eq!(fixture.inputs("D2:D3"), "=SUM(A2:B2)|=SUM(A3:B3)");

    let mut fixture = Fixture::with_rows("1\t2\n3\t4\n\t9\n=SUM(A1:A2)\t=SUM(B1:B2)");
    fixture.enter("A3", "5");
    assert_eq!(fixture.input_text("B4"), "=SUM(B1:B2)");
}

#[test]
fn ranges_include_a_record_above_the_first() {
    let mut fixture = sales();
    fixture.run(json!({"do": "insert", "range": "A2", "axis": "rows"})).unwrap();
    fixture.enter("B2", "400");
    assert_eq!((fixture.input_text("B6"), ranges(&fixture)), ("=SUM(B2:B5)".to_owned(), ranges_to(5)));
    assert_eq!(fixture.inputs("Summary!B1"), "=SUM(Sheet1!B4:B5)");

    fixture.run(json!({"do": "undo"})).unwrap();
    assert_eq!([fixture.input_text("B2"), fixture.input_text("B6")], ["400", "=SUM(B3:B5)"]);
}

#[test]
fn number_above_a_list_without_a_header_is_not_a_record() {
    let mut fixture = Fixture::with_rows("1\n2\n=SUM(A1:A2)");
    fixture.run(json!({"do": "insert", "range": "A1", "axis": "rows"})).unwrap();
    fixture.enter("A1", "2026");
    assert_eq!(fixture.input_text("A4"), "=SUM(A2:A3)");
}

#[test]
fn grand_total_grows_with_each_of_its_lists() {
    for (total, expected) in [
        ("=SUM(A1:A2,A6:A7)", "=SUM(A1:A3,A6:A8)"),
        ("=SUM(A1:A2)-SUM(A6:A7)", "=SUM(A1:A3)-SUM(A6:A8)"),
        ("=SUM(A1:A2*A6:A7)", "=SUM(A1:A2*A6:A7)"),
        ("=SUM(SUMPRODUCT(A1:A2,A6:A7))", "=SUM(SUMPRODUCT(A1:A2,A6:A7))"),
    ] {
        let mut fixture = Fixture::with_rows(&format!("1\n2\n\n=SUM(A1:A2)\ncosts\n3\n4\n\n{total}"));
        fixture.enter("A3", "5");
        fixture.enter("A8", "6");
        assert_eq!(fixture.input_text("A9"), expected);
    }
}
