//! Calculated fields, which are formulas on the sums of columns.

use serde_json::{Value, json};

use crate::Book;

fn change_values(values: Value) -> Value {
    json!({"do": "change_pivot_table", "cell": "Sheet2!A1", "values": values})
}

fn with_formula(formula: &str) -> Book {
    let mut book = Book::with_rows(json!([
        ["Shop", "Net sales", "Profit"],
        ["Oslo", 10, 1],
        ["Bern", 20, 10],
        ["Oslo", 30, 9],
        ["Rome", 0, -5],
        ["Total", "=SUM(B2:B5)", "=SUM(C2:C5)"],
    ]));
    book.run(json!({
        "do": "insert_pivot_table",
        "range": "A1",
        "rows": [{"column": "Shop"}],
        "values": [{"column": "Profit", "formula": formula}],
    }));
    book
}

#[test]
fn formula_applies_to_the_sums_of_each_group_and_of_the_total() {
    let mut book = with_formula("Margin = Profit / net sales");
    assert_eq!(book.shown(), ["Shop|Margin", "Bern|0.50", "Oslo|0.25", "Rome|#DIV/0!", "Grand Total|0.25"]);

    // Only the formula refers to this column.
    book.run(json!({"do": "type", "cell": "B5", "text": "40"}));
    assert_eq!(book.shown()[3..], ["Rome|-0.13", "Grand Total|0.15"]);
}

#[test]
fn items_can_be_sorted_by_a_formula() {
    let mut book = with_formula("IFERROR(Profit / Net sales, 0) * 100");
    let rows = json!([{"column": "Shop", "sort_by_value": 0}]);
    book.run(json!({"do": "change_pivot_table", "cell": "Sheet2!A1", "rows": rows}));
    assert_eq!(book.shown()[1..4], ["Rome|0.00", "Oslo|25.00", "Bern|50.00"]);
}

#[test]
fn getpivotdata_does_not_mistake_a_formula_for_its_column() {
    let mut book = with_formula("Margin = Profit / Net sales");
    for (field, expected) in [("Margin", "0.5"), ("Profit", "#REF!")] {
        let formula = format!(r#"=GETPIVOTDATA("{field}",Sheet2!A1,"Shop","Bern")"#);
        book.run(json!({"do": "type", "cell": "Sheet1!H1", "text": formula}));
        let sheet = book.sheet("Sheet1");
        assert_eq!(book.values().display_text(sheet, sheet.key_at(0, 7).unwrap()), expected);
    }
}

#[test]
fn renamed_column_gives_an_error_until_the_formula_is_corrected() {
    let mut book = with_formula("Net sales - Profit");
    book.run(json!({"do": "type", "cell": "B1", "text": "Revenue"}));
    assert_eq!(book.shown(), ["#NAME?"]);

    book.run(change_values(json!([{"column": "Profit", "formula": "Cost = Revenue - Profit"}])));
    assert_eq!(book.shown().last().unwrap(), "Grand Total|45.00");
}

#[test]
fn invalid_formula_is_rejected() {
    let mut book = with_formula("Profit * 2");
    for (formula, code) in [("Profit /", "invalid"), ("MAX(Profit)", "invalid"), ("Profit / B", "no_column")]
    {
        let command = change_values(json!([{"column": "Profit", "formula": formula}]));
        assert_eq!(book.try_run(command).unwrap_err().code().as_str(), code, "{formula}");
    }
}

#[test]
fn number_that_is_also_a_header_must_be_quoted() {
    let mut book = with_formula("Profit * 2");
    book.run(json!({"do": "type", "cell": "B1", "text": "2024"}));
    let with = |formula: &str| change_values(json!([{"column": "Profit", "formula": formula}]));
    assert_eq!(book.try_run(with("Profit + 2024")).unwrap_err().code().as_str(), "ambiguous");

    for (formula, total) in
        [("Profit + '2024'", "Grand Total|75.00"), ("Profit + 02024", "Grand Total|2,039.00")]
    {
        book.run(with(formula));
        assert_eq!(book.shown().last().unwrap(), total);
    }
}
