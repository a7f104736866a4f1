//! Personal and shared filters.

use rustidocs_sheet::CellRange;
use rustidocs_sheet::document::genesis::FIRST_SHEET;

use super::*;

const TABLE: &str = "What\tPrice\tDay\ntea\t3\t2026-01-05\nmilk\t2\t2026-01-06\ntea\t4\t2026-01-07\nbread\t\t2026-01-08\n\nbelow";

impl Fixture {
    fn filtered(rows: &str) -> Fixture {
        let mut fixture = Fixture::with_rows(rows);
        fixture.change_filter("toggle_filter");
        fixture
    }

    fn change_filter(&mut self, gesture: &str) {
        self.run(json!({"do": gesture, "range": "B2"})).unwrap();
    }

    fn set_condition(&mut self, col: usize, condition: &Value, everybody: bool) {
        let set = json!({"do": "filter_column", "col": col, "condition": condition, "everybody": everybody});
        self.run(set).unwrap();
    }

    /// Returns the one-based numbers of the visible rows among the first eight.
    fn row_numbers(&self) -> Vec<usize> {
        self.sheet().rows().unfiltered_positions(0..8).map(|row| row + 1).collect()
    }
}

#[test]
fn rows_matching_all_conditions_stay_visible() {
    let mut fixture = Fixture::filtered(TABLE);
    for (col, condition, seen) in [
        (0, json!({"only": ["tea"]}), vec![1, 2, 4, 6, 7, 8]),
        (1, json!({"greater": "3.0"}), vec![1, 4, 6, 7, 8]),
        (0, json!({"except": ["tea"]}), vec![1, 6, 7, 8]),
        (1, json!("empty"), vec![1, 5, 6, 7, 8]),
        (0, json!({"contains": "IL"}), vec![1, 6, 7, 8]),
        (1, json!({"between": ["3.0", "2.0"]}), vec![1, 3, 6, 7, 8]),
        (2, json!({"less": "2026-01-06"}), vec![1, 6, 7, 8]),
    ] {
        fixture.set_condition(col, &condition, false);
        assert_eq!(fixture.row_numbers(), seen, "{condition:?}");
    }
    fixture.change_filter("show_all");
    assert_eq!(fixture.row_numbers().len(), 8);
    fixture.document.enter_input(FIRST_SHEET, at("B2"), "0.30000000000000004").unwrap();
    for (condition, seen) in [
        (json!({"greater": "0.3"}), vec![1, 3, 4, 6, 7, 8]),
        (json!({"between": ["0.0", "0.3"]}), vec![1, 2, 6, 7, 8]),
    ] {
        fixture.set_condition(1, &condition, false);
        assert_eq!(fixture.row_numbers(), seen, "floating-point rounding errors should be ignored");
    }
}

#[test]
fn column_values_are_listed_in_order_with_selection_state() {
    let mut fixture = Fixture::filtered(TABLE);
    fixture.set_condition(0, &json!({"except": ["milk"]}), false);
    let offered = |fixture: &Fixture, col| {
        let sheet = fixture.document.workbook().sheet(FIRST_SHEET).unwrap();
        let choices = Values::default().filter_choices(
            fixture.document.workbook(),
            sheet,
            &sheet.filter().unwrap().0,
            col,
        );
        choices.values.into_iter().map(|one| (one.text, one.chosen)).collect::<Vec<_>>()
    };
    let texts = |texts: &[(&str, bool)]| -> Vec<(String, bool)> {
        texts.iter().map(|(text, chosen)| ((*text).to_owned(), *chosen)).collect()
    };
    assert_eq!(offered(&fixture, 0), texts(&[("bread", true), ("milk", false), ("tea", true)]));
    assert_eq!(offered(&fixture, 1), texts(&[("3", true), ("4", true), ("", true)]));
}

#[test]
fn shared_filter_shows_new_rows_until_reapplied() {
    let mut fixture = Fixture::filtered(TABLE);
    fixture.set_condition(0, &json!({"only": ["tea"]}), true);
    let ben = Fixture::replica;
    assert_eq!(ben(&fixture).row_numbers(), [1, 2, 4, 6, 7, 8]);
    fixture.document.enter_input(FIRST_SHEET, at("A6"), "salt").unwrap();
    assert_eq!(ben(&fixture).row_numbers(), [1, 2, 4, 6, 7, 8]);
    fixture.change_filter("reapply_filter");
    assert_eq!(ben(&fixture).row_numbers(), [1, 2, 4, 8], "the filter should extend to the first empty row");
    let mut other = ben(&fixture);
    other.set_condition(0, &Value::Null, false);
    assert_eq!((other.row_numbers().len(), ben(&other).row_numbers()), (8, vec![1, 2, 4, 8]));
    fixture.change_filter("toggle_filter");
    assert_eq!(ben(&fixture).row_numbers().len(), 8);
}

#[test]
fn edits_skip_rows_hidden_by_a_filter() {
    let mut fixture = Fixture::filtered(TABLE);
    fixture.set_condition(0, &json!({"only": ["tea"]}), false);
    let range = |from, to| CellRange::between(at(from), at(to));
    let sheet = fixture.document.workbook().sheet(FIRST_SHEET).unwrap();
    let summary = Values::default().summary(sheet, range("B2", "B5")).unwrap();
    assert_eq!((summary.sum, summary.count), (Some(7.0), 2));
    let copied = fixture.document.copy(FIRST_SHEET, range("B2", "B5")).unwrap();
    fixture.document.paste(FIRST_SHEET, CellRange::cell(at("E2")), &copied).unwrap();
    assert_eq!(["E2", "E3", "E4", "E5"].map(|cell| fixture.input_text(cell)), ["3", "", "4", ""]);
    fixture.document.autofill(FIRST_SHEET, range("E2", "E4"), range("E2", "E7"), false).unwrap();
    assert_eq!(["E3", "E5", "E6", "E7"].map(|cell| fixture.input_text(cell)), ["", "", "5", "6"]);
    fixture.document.clear(FIRST_SHEET, range("A2", "B5")).unwrap();
    fixture.document.delete_dimension(FIRST_SHEET, Axis::Row, 1, 4).unwrap();
    fixture.change_filter("show_all");
    assert_eq!(
        ["A1", "A2", "A3", "A5"].map(|cell| fixture.input_text(cell)),
        ["What", "milk", "bread", "below"]
    );
}

#[test]
fn filter_never_hides_or_lists_the_totals() {
    for (end, visible) in [
        ("Sum of all\t=SUM(B2:B3)", vec![1, 2, 4, 5, 6, 7, 8]),
        ("Total\t5", vec![1, 2, 4, 5, 6, 7, 8]),
        ("Net\t=SUBTOTAL(9,B2:B3)\nTax\t=B4*0.2\nDue\t=B4+B5", vec![1, 2, 4, 5, 6, 7, 8]),
        ("milk\t=SUM(B2:B3)\nmilk\t7\nTotal\t=SUM(B4:B5)", vec![1, 2, 6, 7, 8]),
        ("milk\t=B3+1\nmilk\t=B4+1", vec![1, 2, 6, 7, 8]),
    ] {
        let mut fixture = Fixture::filtered(&format!("What\tPrice\ntea\t3\nmilk\t2\n{end}"));
        fixture.set_condition(0, &json!({"only": ["tea"]}), false);
        assert_eq!(fixture.row_numbers(), visible, "{end}");
        let (workbook, sheet) = (fixture.document.workbook(), fixture.sheet());
        let choices = Values::default().filter_choices(workbook, sheet, &sheet.filter().unwrap().0, 0);
        assert_eq!(choices.values.len(), 2, "{end}");
    }
}

#[test]
fn saved_personal_filter_follows_its_cells_into_a_later_session() {
    let mut fixture = Fixture::filtered(TABLE);
    fixture.set_condition(0, &json!({"only": ["milk"]}), false);
    let mut saved = json!(fixture.user.saved_filters(fixture.document.workbook())[0]);
    saved["do"] = "restore_filter".into();
    let mut later = fixture.replica();
    later.run(json!({"do": "insert", "range": "A1", "axis": "rows"})).unwrap();
    assert!(later.run(saved.clone()).unwrap().edit.updates.is_empty());
    assert_eq!(later.row_numbers(), [1, 2, 4, 7, 8]);
    later.run(json!({"do": "delete", "range": "A2", "axis": "rows"})).unwrap();
    assert_eq!(later.run(saved), Err(CommandRejection::Gone));
}

#[test]
fn uncalculated_cells_are_neither_filtered_out_nor_sorted() {
    let mut fixture = Fixture::filtered("What\tPrice\ntea\t3\nmilk\t=#LIMIT!\nbread\t1");
    let values = fixture.calculate();
    let mut run = |command: Value| {
        let command = serde_json::from_value(command).unwrap();
        apply(&mut fixture.document, &values, &mut fixture.user, command).map(drop)
    };

    let sort = json!({"do": "sort", "range": "B2", "by": [{"column": "Price"}]});
    assert_eq!(run(sort), Err(CommandRejection::Uncalculated));

    let by = json!([{"column": "Price", "condition": {"greater": "2"}}]);
    run(json!({"do": "set_filter", "range": "A1", "by": by})).unwrap();
    assert_eq!(fixture.row_numbers(), [1, 2, 3, 5, 6, 7, 8]);
}
