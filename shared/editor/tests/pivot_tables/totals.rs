//! A pivot table counts every record of its list, and none of the list's own totals.

use rustidocs_editor::pivot::PivotForm;
use rustidocs_editor::reference::SheetScope;
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{cases, test_seed};
use rustidocs_sheet::Position;
use serde_json::{Value, json};

use crate::Book;

const STEPS_PER_STORY: usize = 12;

/// Returns a list whose amounts in `C2:C5` add up to 4,321.
fn sales() -> Book {
    Book::with_rows(json!([
        ["Shop", "Item", "Sold"],
        ["Oslo", "tea", 1],
        ["Bern", "jam", 20],
        ["Oslo", "jam", 300],
        ["Rome", "tea", 4000],
    ]))
}

fn insert_pivot_table(book: &mut Book) {
    let rows = json!([{"column": "Shop"}]);
    book.run(
        json!({"do": "insert_pivot_table", "range": "A1", "rows": rows, "values": [{"column": "Sold"}]}),
    );
}

fn set_values(cell: &str, rows: &Value) -> Value {
    json!({"do": "set_values", "sheet": "Sheet1", "range": cell, "values": rows})
}

fn grand_total(book: &Book) -> u64 {
    let shown = book.shown();
    let amount = shown.last().unwrap().strip_prefix("Grand Total|");
    amount.and_then(|amount| amount.parse().ok()).unwrap_or_else(|| panic!("{shown:?}"))
}

/// Checks the grand total after rows are added below [`sales`], both before and after the pivot table is.
#[track_caller]
fn assert_grand_total(rows: &Value, expected: u64) {
    let mut rows_first = sales();
    rows_first.run(set_values("A6", rows));
    insert_pivot_table(&mut rows_first);

    let mut pivot_table_first = sales();
    insert_pivot_table(&mut pivot_table_first);
    pivot_table_first.run(set_values("A6", rows));
    assert_eq!([grand_total(&rows_first), grand_total(&pivot_table_first)], [expected; 2], "{rows}");
}

#[test]
fn totals_and_rows_that_are_calculated_from_them_are_left_out() {
    for rows in [
        json!([[null, null, "=SUM(C2:C5)"]]),
        json!([["All", "items", "=C2+C3+C4+C5"]]),
        json!([[], [], ["Sum", null, "=SUM(C2:C7)"]]),
        json!([["Sum", null, "=SUM(C2:C5)"], ["Average", null, "=AVERAGE(C2:C5)"]]),
        json!([["Net", null, "=SUM(C2:C5)"], ["Tax", null, "=C6*0.2"], ["Gross", null, "=C6+C7"]]),
        json!([["Sum", null, "=SUBTOTAL(9,C2:C5)"], ["All", null, "=SUBTOTAL(9,C2:C6)"]]),
        json!([["Oslo", null, "=SUMIFS(C4:C5,A4:A5,\"Oslo\")"]]),
        json!([["Rome Total", 2026, "=SUBTOTAL(9,C5:C5)"]]),
    ] {
        assert_grand_total(&rows, 4321);
    }
}

#[test]
fn totals_of_computed_ranges_are_left_out() {
    for rows in [
        json!([[null, null, "=SUM(C2:INDEX(C:C,ROW()-1))"]]),
        json!([["All", null, "=SUM(C2:OFFSET(C6,-1,0))"]]),
        json!([["Total", null, "=ROUND(sum(INDIRECT(\"C2:C\"&ROW()-1)),2)"]]),
        json!([["Oslo Total", null, "=SUMIF(A:A,\"Oslo\",C:C)"]]),
        json!([[null, null, "=SUMPRODUCT(C2:INDEX(C:C,ROW()-1))"]]),
        json!([[null, null, "=AGGREGATE(9,6,C2:INDEX(C:C,ROW()-1))"]]),
    ] {
        assert_grand_total(&rows, 4321);
    }
}

/// Returns the grand total after rows are inserted between the header of [`sales`] and its records.
fn grand_total_with_rows_on_top(rows: &Value) -> u64 {
    let mut book = sales();
    insert_pivot_table(&mut book);
    for _ in rows.as_array().unwrap() {
        book.run(json!({"do": "insert", "sheet": "Sheet1", "range": "A2", "axis": "rows"}));
    }
    book.run(set_values("A2", rows));
    grand_total(&book)
}

#[test]
fn totals_above_their_records_are_left_out() {
    for rows in [
        json!([["Total", null, "=SUM(C3:C6)"]]),
        json!([[null, null, "=SUBTOTAL(9,C3:C)"]]),
        json!([["Total", 2026, "=SUM(C3:C6)"]]),
        json!([["All", "items", "=C3+C4+C5+C6"]]),
        json!([["Average", null, "=AVERAGE(C4:C7)"], ["All", null, "=SUM(C4:C7)"]]),
        json!([["Gross", null, "=C3+C4"], ["Tax", null, "=C4*0.2"], ["Net", null, "=SUM(C5:C8)"]]),
        json!([["Average", null, "=AVERAGE(C3:C5)"]]),
        json!([["Net", null, "=SUM(C4:C7)"], ["Tax", null, "=C2*0.2"]]),
    ] {
        assert_eq!(grand_total_with_rows_on_top(&rows), 4321, "{rows}");
    }
}

#[test]
fn subtotals_above_their_sections_are_left_out() {
    for [first, second] in [["=SUM(C7:C8)", "=SUM(C10:C11)"], ["=C7+C8", "=C10+C11"]] {
        let record = json!(["Wien", "tea", 10_000]);
        let section = |subtotal: &str| [json!(["Wien", null, subtotal]), record.clone(), record.clone()];
        assert_grand_total(&[section(first), section(second)].concat().into(), 44_321);
    }
}

#[test]
fn records_that_are_calculated_from_later_ones_are_counted() {
    for (rows, amount) in [
        (json!([["Bern", "tea", "=C3"]]), 1),
        (json!([["Bern", "tea", "=C3+C4"]]), 21),
        (json!([["Bern", "tea", "=C5+C6"]]), 4300),
        (json!([["Bonus", 2026, "=SUM(C3:C6)*2"]]), 8642),
    ] {
        assert_eq!(grand_total_with_rows_on_top(&rows), 4321 + amount, "{rows}");
    }
}

#[test]
fn sum_of_the_remaining_records_is_not_a_total() {
    let row = |row: usize| json!(["Oslo", "tea", "=2*5", format!("=SUM(C{}:C$6)", row + 1)]);
    let mut book =
        Book::with_rows(json!([["Shop", "Item", "Sold", "After"], row(2), row(3), row(4), row(5)]));
    insert_pivot_table(&mut book);
    assert_eq!(grand_total(&book), 40);
}

/// Returns the grand total of a list with these rows below its header, after some commands have run.
fn grand_total_after(commands: &[Value], rows: &Value) -> u64 {
    let mut book = Book::with_rows(json!([["Shop", "Item", "Sold"]]));
    book.run(set_values("A2", rows));
    for command in commands {
        book.run(command.clone());
    }
    insert_pivot_table(&mut book);
    grand_total(&book)
}

#[test]
fn list_continues_after_a_blank_row_next_to_its_header_or_a_total() {
    let [oslo, rome] = [json!(["Oslo", "tea", 1]), json!(["Rome", "tea", 20])];
    let total = |formula: &str| json!(["All", null, formula]);
    for (rows, expected) in [
        (json!([[], oslo, rome]), 21),
        (json!([total("=SUM(C4:C5)"), [], oslo, rome]), 21),
        (json!([total("=SUM(C3:C4)"), oslo, rome, [], total("=SUM(C7:C8)"), oslo, rome]), 42),
    ] {
        assert_eq!(grand_total_after(&[], &rows), expected, "{rows}");
    }
}

#[test]
fn table_keeps_all_sections_of_a_list_with_subtotals() {
    let [oslo, rome] = [json!(["Oslo", "tea", 1]), json!(["Rome", "tea", 20])];
    let rows = json!([oslo, rome, [null, null, "=SUM(C2:C3)"], oslo, rome, [null, null, "=SUM(C5:C6)"]]);
    assert_eq!(grand_total_after(&[json!({"do": "make_table", "range": "A1"})], &rows), 42);
}

#[test]
fn sorting_leaves_totals_above_their_records() {
    let rows = json!([
        ["Shop", "Item", "Sold"],
        ["North", null, "=SUM(C3:C4)"],
        ["Oslo", "tea", 20],
        ["Bern", "tea", 1],
        ["South", null, "=SUM(C6:C7)"],
        ["Rome", "tea", 4000],
        ["Lima", "tea", 300],
    ]);
    let first_section = ["North 21", "Bern 1", "Oslo 20", "South 4300", "Rome 4000", "Lima 300"];
    let second_section = ["North 21", "Oslo 20", "Bern 1", "South 4300", "Lima 300", "Rome 4000"];
    for (cell, expected) in [
        ("A1", first_section),
        ("A2", first_section),
        ("A4", first_section),
        ("A5", second_section),
        ("A7", second_section),
    ] {
        let mut book = Book::with_rows(rows.clone());
        book.run(json!({"do": "sort", "range": cell, "header": true, "by": [{"column": "Sold"}]}));
        let values = book.values();
        let sheet = book.sheet("Sheet1");
        let text = |row, col| values.display_text(sheet, sheet.key_at(row, col).unwrap());
        let shown = Vec::from_iter((1..=6).map(|row| format!("{} {}", text(row, 0), text(row, 2))));
        assert_eq!(shown, expected, "sorted at {cell}");
    }
}

#[test]
fn column_that_is_calculated_from_the_total_does_not_hide_records() {
    let record = json!(["Oslo", "tea", "=2*5", "=C$2*0.01"]);
    let header = json!(["Shop", "Item", "Sold", "Fee"]);
    let mut book = Book::with_rows(json!([header, ["Total", null, "=SUM(C3:C5)"], record, record, record]));
    insert_pivot_table(&mut book);
    assert_eq!(grand_total(&book), 30);
}

#[test]
fn sum_of_another_sheet_is_a_record() {
    let mut book = sales();
    insert_pivot_table(&mut book);
    book.run(json!({"do": "set_values", "sheet": "Sheet2", "range": "H1", "values": [[10_000], [10_000]]}));
    book.run(set_values("A6", &json!([["Total Wines", "tea", "=SUM(Sheet2!H1:H2)"]])));
    assert_eq!(grand_total(&book), 24_321);
}

#[test]
fn total_of_a_named_range_is_left_out() {
    let mut book = sales();
    insert_pivot_table(&mut book);
    book.run(json!({"do": "define_name", "name": "Amounts", "formula": "=Sheet1!$C$2:$C$5"}));
    book.run(set_values("A6", &json!([["Total sales", null, "=SUM(Amounts)"]])));
    assert_eq!(grand_total(&book), 4321);
}

#[test]
fn subtotal_is_left_out_after_the_one_above_it_is_deleted() {
    let mut book = sales();
    insert_pivot_table(&mut book);
    let records = [json!(["Wien", "tea", 10_000]), json!(["Wien", "jam", 10_000])];
    let [first, second] = ["=SUM(C2:C5)", "=SUM(C7:C8)"].map(|sum| [json!([null, null, sum])]);
    book.run(set_values("A6", &[&first[..], &records, &second].concat().into()));
    book.run(json!({"do": "delete", "sheet": "Sheet1", "range": "A6", "axis": "rows"}));
    assert_eq!(grand_total(&book), 24_321);
}

#[test]
fn note_does_not_turn_a_record_into_a_total() {
    let mut book = Book::with_rows(json!([
        ["Shop", "Item", "Sold", "Note"],
        ["Oslo", "tea", 1],
        ["Bern", "jam", 20],
        ["Oslo", "jam", 300],
        ["Rome", "tea", "=C3+C4", "total loss"],
    ]));
    insert_pivot_table(&mut book);
    assert_eq!(grand_total(&book), 641);
}

#[test]
fn records_below_subtotals_are_counted() {
    let section = |first_row: usize, amount: u64| {
        let subtotal = format!("=SUM(C{first_row}:C{})", first_row + 1);
        [json!(["Wien", "tea", amount]), json!(["Wien", "jam", amount]), json!([null, null, subtotal])]
    };
    let subtotal = json!([null, null, "=SUM(C2:C5)"]);
    let adjacent = [&[subtotal.clone()][..], &section(7, 10_000), &section(10, 100_000)].concat();
    assert_grand_total(&adjacent.into(), 224_321);

    let after_blank_row = [&[subtotal, json!([])][..], &section(8, 10_000)].concat();
    assert_grand_total(&after_blank_row.into(), 24_321);
}

#[test]
fn records_with_formulas_are_counted() {
    for (rows, amount) in [
        (json!([["Bern", "tea", "=C4+C5"]]), 4300),
        (json!([["Bern", "tea", "=AVERAGE(C4:C5)"], ["Wien", "tea", 50_000]]), 52_150),
        (json!([["Bern", "tea", "=C2"]]), 1),
        (json!([["Bonus", 2026, "=SUM(C2:C5)*2"]]), 8642),
        (json!([["Bern", "tea", "=MAX(C2:C5)"], ["Bern", "tea", "=MAX(C3:C6)"]]), 8000),
        (json!([["Total Wines", "tea", 7]]), 7),
        (json!([["Total Wines", 4, "=C4*2"]]), 600),
        (json!([["Bern", "total loss", "=C4"]]), 300),
        (json!([["Total Wines", "tea", "=SUM(LEN(A6),LEN(B6))"]]), 14),
        (json!([["Bern", "tea", "=SUM(1,2)"]]), 3),
    ] {
        assert_grand_total(&rows, 4321 + amount);
    }
}

#[test]
fn running_sum_of_earlier_records_is_not_a_total() {
    let row = |row: usize| json!(["Oslo", "tea", "=2*5", format!("=SUM(C$1:C{})", row - 1)]);
    let mut book =
        Book::with_rows(json!([["Shop", "Item", "Sold", "Before"], row(2), row(3), row(4), row(5)]));
    insert_pivot_table(&mut book);
    assert_eq!(grand_total(&book), 40);
}

#[test]
fn total_of_a_column_that_is_not_shown_is_left_out() {
    let mut book = sales();
    let count = json!({"column": "Shop", "function": "count"});
    let filter = json!({"column": "Shop", "items": [], "exclude": true});
    let rows = json!([{"column": "Item"}]);
    book.run(json!({"do": "insert_pivot_table", "range": "A1", "rows": rows, "values": [count], "filters": [filter]}));
    book.run(set_values("A6", &json!([["Sum"]])));
    book.run(set_values("C6", &json!([["=SUM(C2:C5)"]])));
    assert_eq!(grand_total(&book), 4);

    let scope = SheetScope::new(book.workbook(), "Sheet2").unwrap();
    let form = PivotForm::new(scope, &book.values(), Position::default()).unwrap();
    assert_eq!(Vec::from_iter(form.items[0].0.iter().map(|item| &item.label)), ["Bern", "Oslo", "Rome"]);
}

/// A row below the header, as its author meant it.
#[derive(Debug, Clone, Copy)]
enum Row {
    Record(u64),
    Total,
    Blank,
}

/// Returns the commands that add, replace, clear or delete a random row, and applies them to the model.
fn random_edit(rng: &mut Rng, rows: &mut Vec<Row>) -> Vec<Value> {
    // The first two records stay, so that every total has something to add up.
    let index = 2 + rng.below(rows.len() as u64 - 1) as usize;
    let cell = format!("A{}", index + 2);
    let row_command = |name: &str| json!({"do": name, "sheet": "Sheet1", "range": cell, "axis": "rows"});
    let row =
        [Row::Record(1 + rng.below(999)), Row::Record(1), Row::Total, Row::Blank][rng.below(4) as usize];
    let write = match row {
        Row::Record(amount) => set_values(&cell, &json!([["Wien", "tea", amount]])),
        Row::Total => {
            let label = ["Sum", "All", ""][rng.below(3) as usize];
            let ends = [format!("C{}", index + 1), "INDEX(C:C,ROW()-1)".to_owned()];
            let formula = format!("=SUBTOTAL(9,C2:{})", ends[rng.below(2) as usize]);
            set_values(&cell, &json!([[label, "", formula]]))
        }
        Row::Blank => json!({"do": "clear", "sheet": "Sheet1", "range": format!("{cell}:C{}", index + 2)}),
    };
    match rng.below(4) {
        _ if index == rows.len() => {
            rows.push(row);
            vec![write]
        }
        0 => {
            rows.remove(index);
            vec![row_command("delete")]
        }
        1 => {
            rows.insert(index, row);
            vec![row_command("insert"), write]
        }
        _ => {
            rows[index] = row;
            vec![write]
        }
    }
}

#[test]
fn grand_total_is_the_sum_of_the_records_as_totals_come_and_go() {
    let mut rng = Rng::from_seed(test_seed());
    for _ in 0..cases(20, 500) {
        let mut book = sales();
        insert_pivot_table(&mut book);
        let mut rows = Vec::from([1, 20, 300, 4000].map(Row::Record));
        let mut story = Vec::new();
        for _ in 0..STEPS_PER_STORY {
            for command in random_edit(&mut rng, &mut rows) {
                story.push(command.to_string());
                book.run(command);
            }
            let amounts = rows.iter().map(|row| if let Row::Record(amount) = row { *amount } else { 0 });
            assert_eq!(grand_total(&book), amounts.sum::<u64>(), "{}", story.join("\n"));
        }
        assert_eq!(book.replica().shown(), book.shown(), "{}", story.join("\n"));
    }
}
