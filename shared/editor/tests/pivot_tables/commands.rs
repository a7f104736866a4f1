//! Examples of pivot tables, and of what depends on them.

use rustidocs_editor::CommandRejection;
use rustidocs_editor::pivot::{PivotDescription, PivotForm};
use rustidocs_editor::reference::SheetScope;
use rustidocs_sheet::Position;
use rustidocs_sheet::style::Align;
use serde_json::{Value, json};

use crate::Book;

const BY_SHOP: [&str; 4] = ["Shop|Sum of Sold", "Bern|$5.00", "Oslo|$15.00", "Grand Total|$20.00"];

fn sales() -> Book {
    Book::with_rows(json!([
        ["Shop", "Item", "Sold", "Date"],
        ["Oslo", "tea", "$1.00", "2025-12-31"],
        ["Bern", "tea", "$2.00", "2026-01-05"],
        ["oslo", "jam", "$4.00", "2026-01-20"],
        ["Bern", "tea", "$3.00", "2026-04-01"],
        ["Oslo", "tea", "$10.00", "2026-04-02"],
    ]))
}

fn insert_by_shop() -> Value {
    json!({"do": "insert_pivot_table", "range": "B2", "rows": [{"column": "Shop"}], "values": [{"column": "Sold"}]})
}

fn by_shop() -> Book {
    let mut book = sales();
    book.run(insert_by_shop());
    book
}

fn change(mut settings: Value) -> Value {
    settings["do"] = "change_pivot_table".into();
    settings["cell"] = "Sheet2!A1".into();
    settings
}

fn type_in(cell: &str, text: &str) -> Value {
    json!({"do": "type", "cell": cell, "text": text})
}

fn evaluate(book: &mut Book, formula: &str) -> String {
    book.run(type_in("Sheet1!H1", formula));
    let sheet = book.sheet("Sheet1");
    book.values().display_text(sheet, sheet.key_at(0, 7).unwrap())
}

#[test]
fn pivot_table_follows_edits_and_new_rows() {
    let mut book = by_shop();
    assert_eq!(book.shown(), BY_SHOP);

    book.run(type_in("C2", "6"));
    book.run(json!({"do": "set_values", "range": "A7", "values": [[null, "tea", 7]]}));
    assert_eq!(book.shown()[1..], ["Bern|$5.00", "Oslo|$20.00", "(blank)|$7.00", "Grand Total|$32.00"]);
}

#[test]
fn source_continues_after_a_blank_row_only_if_more_records_follow() {
    for (below, total) in [
        (json!([["Rome", "tea", 1, "2026-05-01"], [], ["Rome", "jam", 2, "2026-05-02"]]), "$23.00"),
        (json!([["Rome", "tea", 1, "2026-05-01"], ["Total", null, "=SUM(C2:C8)"]]), "$21.00"),
        (json!([["Target", null, 100]]), "$20.00"),
        (json!([["Shop", "Item", "Sold", "Date"], ["Rome", "tea", 1, "2026-05-01"]]), "$20.00"),
    ] {
        let mut book = sales();
        book.run(json!({"do": "set_values", "range": "A8", "values": below}));
        book.run(insert_by_shop());
        let shown = book.shown();
        assert_eq!(shown.last().unwrap(), &format!("Grand Total|{total}"));
        assert!(!shown.concat().contains("(blank)"), "{shown:?}");
    }
}

#[test]
fn source_leaves_out_totals_and_grows_with_its_list_or_table() {
    for setup in [type_in("C7", "=SUM(C2:C6)"), json!({"do": "make_table", "range": "A1"})] {
        let mut book = sales();
        book.run(setup);
        book.run(insert_by_shop());
        assert_eq!(book.shown(), BY_SHOP);

        book.run(json!({"do": "append_rows", "sheet": "Sheet1", "values": [["Rome", "tea", 1]]}));
        assert_eq!(book.shown()[3..], ["Rome|$1.00", "Grand Total|$21.00"]);
    }
}

#[test]
fn total_that_is_added_later_is_not_counted_as_a_record() {
    let mut book = by_shop();
    book.run(type_in("Sheet1!A7", "Total"));
    book.run(type_in("Sheet1!C7", "=SUM(C2:C6)"));
    assert_eq!(book.shown(), BY_SHOP);

    book.run(json!({"do": "append_rows", "sheet": "Sheet1", "values": [["Rome", "tea", 1]]}));
    assert_eq!(book.shown()[3..], ["Rome|$1.00", "Grand Total|$21.00"]);
}

#[test]
fn rows_that_a_formula_fills_cannot_be_sorted() {
    let mut book = by_shop();
    let sort = |range: &str, column: &str| json!({"do": "sort", "range": range, "by": [{"column": column, "descending": true}], "header": false});
    book.run(type_in("Sheet2!C2", "a note about Bern"));
    assert_eq!(book.try_run(sort("Sheet2!A2:C3", "C")).unwrap_err(), CommandRejection::Spilled);

    book.run(type_in("Sheet1!H1", "=SEQUENCE(3)"));
    assert_eq!(book.try_run(sort("Sheet1!H2:H3", "H")).unwrap_err(), CommandRejection::Spilled);

    book.run(type_in("Sheet1!K1", "={1,2}"));
    book.run(type_in("Sheet1!K2", "={3,4}"));
    book.run(sort("Sheet1!K1:L2", "L"));
}

#[test]
fn cells_that_are_copied_without_their_formula_are_pasted_as_values() {
    for (range, cut, expected) in [
        ("A2:B3", false, ["Bern", "$5.00"]),
        ("A2:B3", true, ["Bern", "$5.00"]),
        ("A1:B4", false, ["Shop", "Sum of Sold"]),
    ] {
        let mut book = by_shop();
        let copy = json!({"do": "copy", "sheet": "Sheet2", "range": range, "cut": cut});
        let text = book.try_run(copy).unwrap().copied.unwrap().text;
        book.run(json!({"do": "paste", "sheet": "Sheet2", "range": "E1", "text": text}));
        let sheet = book.sheet("Sheet2");
        let shown =
            [4, 5].map(|col| book.values().render(sheet, sheet.key_at(0, col).unwrap()).unwrap().text);
        assert_eq!(shown, expected, "{range}");
    }
}

#[test]
fn column_headings_line_up_with_their_numbers() {
    let align = |book: &Book, row: usize, col: usize| {
        let sheet = book.sheet("Sheet2");
        book.values().render(sheet, sheet.key_at(row, col).unwrap()).unwrap().align
    };
    let mut book = by_shop();
    assert_eq!([align(&book, 0, 0), align(&book, 0, 1)], [Align::Left, Align::Right]);
    book.run(change(json!({"columns": [{"column": "Item"}]})));
    assert_eq!([align(&book, 0, 1), align(&book, 1, 1)], [Align::Left, Align::Right]);
}

#[test]
fn record_next_to_a_total_is_part_of_the_source() {
    let mut book = sales();
    book.run(type_in("E6", "=SUM(C2:C5)"));
    book.run(insert_by_shop());
    assert_eq!(book.shown(), BY_SHOP);
}

#[test]
fn getpivotdata_tells_text_from_the_number_that_it_spells() {
    let mut book = by_shop();
    book.run(type_in("A2", "1"));
    let lookup = |item: &str| format!(r#"=GETPIVOTDATA("Sold",Sheet2!A1,"Shop",{item})"#);
    assert_eq!(evaluate(&mut book, &lookup(r#""1""#)), "1");
    book.run(type_in("A3", "'1"));
    assert_eq!(evaluate(&mut book, &lookup(r#""1""#)), "2");
    assert_eq!(evaluate(&mut book, &lookup("1")), "1");
}

#[test]
fn dates_are_grouped_and_subtotaled() {
    let mut book = by_shop();
    book.run(change(json!({
        "rows": [{"column": "Date", "by": "year"}, {"column": "Date", "by": "month_of_year"}],
        "columns": [{"column": "Item", "descending": true}],
    })));
    let expected = [
        "Sum of Sold||Item||",
        "Date (Year)|Date (Month)|tea|jam|Grand Total",
        "2025|Dec|$1.00||$1.00",
        "2025 Total||$1.00||$1.00",
        "2026|Jan|$2.00|$4.00|$6.00",
        "2026|Apr|$13.00||$13.00",
        "2026 Total||$15.00|$4.00|$19.00",
        "Grand Total||$16.00|$4.00|$20.00",
    ];
    assert_eq!(book.shown(), expected);

    let filter = json!({"column": "Date", "items": ["2026-01-05", "2026-04-01"]});
    book.run(change(json!({"rows": [{"column": "Date"}], "columns": [], "filters": [filter]})));
    assert_eq!(book.shown()[1..], ["2026-01-05|$2.00", "2026-04-01|$3.00", "Grand Total|$5.00"]);
}

#[test]
fn number_formats_follow_the_function_and_sorting_follows_its_value() {
    let mut book = by_shop();
    let count = json!({"column": "Item", "function": "count"});
    let share = json!({"column": "Sold", "show_as": "percent_of_total"});
    let rows = json!([{"column": "Shop", "sort_by_value": 1, "descending": true}]);
    book.run(change(json!({"rows": rows, "values": [count, share]})));
    assert_eq!(book.shown()[..2], ["Shop|Count of Item|Sum of Sold (%)", "Oslo|3|75.0%"]);

    book.run(change(json!({"values": [share]})));
    let description = json!(PivotDescription::all(book.workbook(), &book.values()));
    assert_eq!(description[0]["rows"][0]["sort_by_value"], 0);
    assert_eq!(description[0]["values"][0]["number_format"], Value::Null);
    assert_eq!([&description[0]["range"], &description[0]["source"]], ["Sheet2!A1:B4", "Sheet1!A1:D"]);
}

#[test]
fn pivot_table_never_overwrites_cells() {
    let mut book = by_shop();
    book.run(type_in("Sheet2!C2", "mine"));
    book.run(change(json!({"columns": [{"column": "Item"}]})));
    assert_eq!(book.shown(), ["#SPILL!"]);

    book.run(change(json!({"columns": []})));
    assert_eq!(book.shown(), BY_SHOP);
    for cell in ["Sheet2!C2", "Sheet1!B2"] {
        assert!(book.try_run(json!({"do": "insert_pivot_table", "range": "A1", "cell": cell})).is_err());
    }
}

#[test]
fn fields_follow_their_columns_through_concurrent_edits() {
    let edits = [
        json!({"do": "insert", "range": "B1", "axis": "cols"}),
        json!({"do": "insert", "range": "A1", "axis": "rows"}),
        json!({"do": "move", "range": "C1", "axis": "cols", "before": "A1"}),
        json!({"do": "move", "range": "C1", "axis": "cols", "before": "H1"}),
        json!({"do": "move", "range": "A1", "axis": "cols", "before": "D1"}),
        json!({"do": "delete", "range": "D1", "axis": "cols"}),
        json!({"do": "sort", "range": "A1", "by": [{"column": "Date"}]}),
        json!({"do": "rename_sheet", "name": "Ana's \"sales\""}),
    ];
    for edit in edits {
        let mut ana = sales();
        let mut ben = ana.replica();
        let inserted = ana.run(insert_by_shop());
        ana.receive(&ben.run(edit.clone()));
        ben.receive(&inserted);
        assert_eq!([ana.shown(), ben.shown()], [BY_SHOP; 2], "{edit}");

        ben.run(change(json!({"totals": {"row": false}})));
        assert_eq!(ben.shown(), BY_SHOP[..3], "{edit}");
    }
}

#[test]
fn deleted_column_is_an_error_until_the_pivot_table_is_changed() {
    let mut book = by_shop();
    book.run(json!({"do": "delete", "range": "C1", "axis": "cols"}));
    assert_eq!(book.shown(), ["#REF!"]);

    book.run(change(json!({"values": [{"column": "Item", "function": "count_unique"}]})));
    assert_eq!(book.shown()[1..], ["Bern|1", "Oslo|2", "Grand Total|2"]);
}

#[test]
fn new_source_keeps_the_fields_by_name() {
    let mut book = by_shop();
    book.run(json!({"do": "set_values", "range": "F3", "values": [["Sold", "Shop"], [8, "Rome"]]}));
    book.run(change(json!({"source": "F3:G4"})));
    assert_eq!(book.shown()[1..], ["Rome|8", "Grand Total|8"]);
    assert!(book.try_run(change(json!({"source": "A1:B6"}))).is_err());
}

#[test]
fn one_undo_removes_the_pivot_table_and_its_sheet() {
    let mut book = by_shop();
    book.run(json!({"do": "undo"}));
    assert_eq!(book.workbook().sheets().len(), 1);
}

#[test]
fn getpivotdata_finds_only_results_that_are_shown() {
    let mut book = by_shop();
    book.run(change(json!({"columns": [{"column": "Date", "by": "year"}, {"column": "Item"}]})));
    let cases = [
        (r#""Sold",Sheet2!A1"#, "20"),
        (r#""Sum of Sold",Sheet2!B4,"shop","OSLO""#, "15"),
        (r#""Sold",Sheet2!A1,"Date",2026,"Item","tea","Shop","Oslo""#, "10"),
        (r#""Sold",Sheet2!A1,"Date",2025,"Shop","Bern""#, "0"),
        (r#""Sold",Sheet2!A1,"Item","jam""#, "4"),
        // Tea appears in two years, and has no total of its own.
        (r#""Sold",Sheet2!A1,"Item","tea""#, "#REF!"),
        (r#""Sold",Sheet2!A1,"Shop","Rome""#, "#REF!"),
        (r#""Date",Sheet2!A1"#, "#REF!"),
        (r#""Sold",A1"#, "#REF!"),
    ];
    for (arguments, expected) in cases {
        assert_eq!(evaluate(&mut book, &format!("=GETPIVOTDATA({arguments})")), expected, "{arguments}");
    }

    evaluate(&mut book, r#"=GETPIVOTDATA("Sold",Sheet2!B4,"Shop","Oslo")"#);
    book.run(type_in("A2", "Aarau"));
    let sheet = book.sheet("Sheet1");
    assert_eq!(book.values().display_text(sheet, sheet.key_at(0, 7).unwrap()), "14");
}

#[test]
fn chart_follows_the_items_without_the_totals() {
    let mut book = by_shop();
    book.run(json!({"do": "insert_chart", "range": "Sheet2!B2"}));
    let plotted = |book: &Book| {
        let sheet = book.sheet("Sheet2");
        let plot = book.values().plot(book.workbook(), sheet, sheet.charts().next().unwrap().1).unwrap();
        json!([plot.points, Vec::from_iter(plot.series.iter().map(|series| (&series.name, &series.values)))])
    };
    assert_eq!(plotted(&book), json!([["Bern", "Oslo"], [["Sum of Sold", [5.0, 15.0]]]]));

    let rows = json!([{"column": "Date", "by": "year"}, {"column": "Shop"}]);
    book.run(change(json!({"rows": rows, "columns": [{"column": "Item"}]})));
    let series = json!([["jam", [null, null, 4.0]], ["tea", [1.0, 5.0, 10.0]]]);
    assert_eq!(plotted(&book), json!([["2025 Oslo", "2026 Bern", "2026 Oslo"], series]));
}

#[test]
fn form_lists_the_columns_and_the_items_of_filters() {
    let mut book = by_shop();
    book.run(change(json!({"filters": [{"column": "Shop", "items": ["OSLO"], "exclude": true}]})));
    let scope = SheetScope::new(book.workbook(), "Sheet2").unwrap();
    let form = PivotForm::new(scope, &book.values(), Position { row: 1, col: 1 }).unwrap();

    let columns = json!(Vec::from_iter(form.columns.iter().map(|it| (&it.name, it.function, it.has_dates))));
    let expected =
        [("Shop", "count", false), ("Item", "count", false), ("Sold", "sum", false), ("Date", "count", true)];
    assert_eq!(columns, json!(expected));
    let items = Vec::from_iter(form.items[0].0.iter().map(|item| (item.label.as_str(), item.is_included)));
    assert_eq!(items, [("Bern", true), ("Oslo", false)]);
    assert_eq!(form.table.settings.filters.unwrap()[0].settings.items, ["Oslo"]);
}

#[test]
fn minimum_and_maximum_of_blank_cells_are_blank() {
    let mut book = Book::with_rows(json!([
        ["Shop", "Due", "Paid"],
        ["Bern", null, null],
        ["Oslo", 0, "2026-01-05"],
        ["Oslo", null, null],
    ]));
    let values = json!([{"column": "Due", "function": "min"}, {"column": "Paid", "function": "max"}]);
    let rows = json!([{"column": "Shop"}]);
    book.run(json!({"do": "insert_pivot_table", "range": "A1", "rows": rows, "values": values}));
    assert_eq!(book.shown()[1..], ["Bern||", "Oslo|0|2026-01-05", "Grand Total|0|2026-01-05"]);
}
