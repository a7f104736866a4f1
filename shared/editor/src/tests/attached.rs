//! Totals, conditional formats and comments stay with the cells that they are about.

use super::conflicts::synchronize;
use super::*;
use crate::comments::CellAnchor;

const PRICES: &str = "item\tprice\t\t\t\t15\nc\t10\na\t20\nb\t30\nTotal\t=SUM(B2:B4)";

impl Fixture {
    fn with_rule(range: &str, formula: &str) -> Fixture {
        let mut fixture = Fixture::with_rows(PRICES);
        fixture.run_all([json!({
            "do": "add_rule", "range": range, "test": "formula", "operands": [formula], "style": {"bold": true},
        })]);
        fixture
    }

    /// Describes the conditional formats of all sheets, as another user sees them.
    fn rules(&self) -> String {
        let replica = self.replica();
        let workbook = replica.document.workbook();
        let mut rules = Vec::new();
        for sheet in workbook.sheets() {
            for rule in sheet.rules() {
                let formula = rule.display_values(workbook, sheet).concat();
                rules.push(format!("{}!{} {formula}", sheet.name(), rule.range.name()));
            }
        }
        rules.join(", ")
    }

    fn sort_by_first_column(&mut self) {
        self.run_all([json!({"do": "sort", "range": "A2", "by": [{"column": "A"}], "header": true})]);
    }
}

#[test]
fn sorting_never_moves_an_amount_out_of_its_total() {
    for (rows, total) in [
        ("c\t10\nd\t20\ne\t30\na\nTotal\t=SUM(B2:B4)", "=SUM(B2:B5)"),
        ("z\nd\t20\ne\t30\na\t10\nTotal\t=SUM(B3:B5)", "=SUM(B2:B5)"),
        // No amount leaves the range.
        ("c\t10\na\t20\nb\t30\nz\nTotal\t=SUM(B2:B4)", "=SUM(B2:B4)"),
        // The last amount was left out on purpose.
        ("c\t10\nd\t20\ne\t30\na\t5\nTotal\t=SUM(B2:B4)", "=SUM(B2:B4)"),
    ] {
        let mut fixture = Fixture::with_rows(&format!("item\tprice\n{rows}"));
        let before = fixture.inputs("A2:B6");
        fixture.sort_by_first_column();
        assert_eq!(fixture.input_text("A2"), "a");
        assert_eq!(fixture.input_text("B6"), total, "{rows}");

        while fixture.input_text("A2") == "a" {
            fixture.run_all([json!({"do": "undo"})]);
        }
        assert_eq!(fixture.inputs("A2:B6"), before);
    }
}

#[test]
fn comment_stays_with_its_cell_when_rows_are_sorted() {
    let mut fixture = Fixture::with_rows("item\tprice\nc\t10\t\tbeside\na\t20\nb\t30");
    let comment = |fixture: &Fixture, cell| {
        CellAnchor::new(fixture.document.workbook(), fixture.sheet(), at(cell)).unwrap()
    };
    let cell = |fixture: &Fixture, anchor: &CellAnchor| {
        anchor.position(fixture.replica().document.workbook()).unwrap().1.name()
    };
    let inside = comment(&fixture, "B2");
    let beside = comment(&fixture, "D2");
    fixture.sort_by_first_column();
    assert_eq!([cell(&fixture, &inside), cell(&fixture, &beside)], ["B4", "D2"]);

    let later = comment(&fixture, "D2");
    let older_format = CellAnchor { stored_row: None, ..later.clone() };
    assert_eq!(cell(&fixture, &older_format), "D2");
    fixture.run_all([json!({"do": "undo"})]);
    assert_eq!([cell(&fixture, &inside), cell(&fixture, &later)], ["B2", "D2"]);
}

#[test]
fn conditional_format_follows_cut_cells() {
    for (range, formula, cut, to, expected) in [
        ("B2:B4", "=B2>$F$1", "F1", "H3", "Sheet1!B2:B4 =B2>$H$3"),
        ("B2:B4", "=B2>$F$1", "A1:B5", "C11", "Sheet1!D12:D14 =D12>$F$1"),
        ("B2:B4", "=B2>$F$1", "B:B", "D1", "Sheet1!D2:D4 =D2>$F$1"),
        ("B2:B4", "=B2>B1", "B2:B4", "D6", "Sheet1!D6:D8 =D6>D5"),
        ("A2:A4", "=$B2>15", "B2:B4", "D6", "Sheet1!A2:A4 =$D6>15"),
        // Only a part of the rule's cells moves.
        ("B2:B4", "=B2>$F$1", "B2", "D6", "Sheet1!B2:B4 =B2>$F$1"),
    ] {
        let mut fixture = Fixture::with_rule(range, formula);
        let before = fixture.rules();
        fixture.cut_and_paste(cut, json!({"range": to}));
        assert_eq!(fixture.rules(), expected, "{cut}");
        fixture.run_all([json!({"do": "undo"})]);
        assert_eq!(fixture.rules(), before, "{cut}");
        fixture.run_all([json!({"do": "redo"})]);
        assert_eq!(fixture.rules(), expected, "{cut}");
    }
}

#[test]
fn conditional_format_follows_cells_to_another_sheet() {
    for (cut, expected) in [("F1", "Sheet1!B2:B4 =B2>Sheet2!$A$1"), ("B2:B4", "Sheet2!A1:A3 =A1>Sheet1!$F$1")]
    {
        let mut fixture = Fixture::with_rule("B2:B4", "=B2>$F$1");
        fixture.run_all([json!({"do": "add_sheet"})]);
        fixture.cut_and_paste(cut, json!({"sheet": "Sheet2", "range": "A1"}));
        assert_eq!(fixture.rules(), expected);
        fixture.run_all([json!({"do": "undo"})]);
        assert_eq!(fixture.rules(), "Sheet1!B2:B4 =B2>$F$1");
    }
}

#[test]
fn range_in_a_conditional_format_grows_with_its_list() {
    for (before, after) in [("$B$2:$B$4", "$B$2:$B$5"), ("B$2:B$4", "B$2:B$5"), ("B2:B4", "B2:B4")] {
        let mut fixture = Fixture::with_rule("B2:B4", &format!("=B2>AVERAGE({before})"));
        fixture.run_all([
            json!({"do": "insert", "range": "A5", "axis": "rows"}),
            json!({"do": "type", "cell": "B5", "text": "40"}),
        ]);
        assert_eq!(fixture.rules(), format!("Sheet1!B2:B5 =B2>AVERAGE({after})"));
    }
}

#[test]
fn range_in_a_conditional_format_survives_a_move_of_its_end() {
    let mut fixture = Fixture::with_rule("F1", "=F1>AVERAGE($B$2:$B$4)");
    let sheet = fixture.sheet().id().clone();
    fixture.document.move_dimension(&sheet, Axis::Row, 3, 1, 9).unwrap();
    assert_eq!(fixture.rules(), "Sheet1!F1 =F1>AVERAGE($B$2:$B$3)");
}

#[test]
fn cut_conflicts_with_concurrent_changes_to_a_rule_that_follows_it() {
    let start = Fixture::with_rule("B2:B4", "=B2>$F$1+$G$1");
    let id = &*start.sheet().rules()[0].id;
    let other_changes: [&dyn Fn(&mut Fixture); 2] =
        [&|user| user.run_all([json!({"do": "remove_rule", "rule": id})]), &|user| {
            user.cut_and_paste("G1", json!({"range": "G9"}))
        }];
    for change in other_changes {
        let mut users = [start.fork(20, "Ana"), start.fork(21, "Ben")];
        users[0].cut_and_paste("F1", json!({"range": "F9"}));
        change(&mut users[1]);
        synchronize(&mut users);
        assert_eq!(users[0].conflicts().len(), 1);
    }
}
