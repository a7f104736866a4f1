//! Commands with a base apply to the cells that the client meant, or are rejected.

use super::*;
use crate::base::WorkbookBase;

const DEBTS: &str = "Name\tOwes\ncleo\t3\nana\t1\nben\t2";

fn total(formula: &str) -> Value {
    json!({"do": "type", "cell": "C1", "text": formula})
}

/// Runs another user's command, and then one that was written before it. Returns the cells A1:C5.
fn run_after(other: &Value, mine: &Value) -> Result<String, &'static str> {
    let mut fixture = Fixture::with_rows(DEBTS);
    let seen = fixture.document.workbook().clone();
    fixture.call(other).unwrap();

    let base = WorkbookBase::new(&seen, fixture.document.workbook());
    let values = fixture.calculate();
    let command = serde_json::from_value(mine.clone()).unwrap();
    let applied = base.resolve(command, fixture.document.workbook()).and_then(|command| {
        apply(&mut fixture.document, &values, &mut fixture.user, command)?;
        base.check(fixture.document.workbook())
    });
    applied.map_err(|rejection| rejection.code().as_str())?;

    let input = |row, col| {
        let key = fixture.sheet().key_at(row, col).unwrap();
        fixture.document.workbook().input_text(fixture.sheet(), key)
    };
    let row = |row| [0, 1, 2].map(|col| input(row, col)).join(" ").trim().to_owned();
    Ok([0, 1, 2, 3, 4].map(row).join(", "))
}

#[test]
fn addresses_follow_their_cells() {
    let insert = json!({"do": "insert", "range": "2:2", "axis": "rows"});
    let sort = json!({"do": "sort", "range": "A1", "by": [{"column": "Name"}], "header": true});
    let delete = json!({"do": "delete", "range": "2:2", "axis": "rows"});
    let pay = json!({"do": "type", "cell": "B3", "text": "0"});
    let formulas = json!({"do": "set_values", "range": "C3", "values": [["=B3"], ["=B4"]]});
    for (other, mine, expected) in [
        (&insert, &pay, "Name Owes, , cleo 3, ana 0, ben 2"),
        (&sort, &pay, "Name Owes, ana 0, ben 2, cleo 3, "),
        (&delete, &pay, "Name Owes, ana 0, ben 2, , "),
        (&insert, &formulas, "Name Owes, , cleo 3, ana 1 =B4, ben 2 =B5"),
        (&sort, &total("=SUM(B2:B4)"), "Name Owes =SUM(B2:B4), ana 1, ben 2, cleo 3, "),
        (&insert, &total("=SUM(B2:B3)"), "Name Owes =SUM(B3:B4), , cleo 3, ana 1, ben 2"),
        (&sort, &delete, "Name Owes, ana 1, ben 2, , "),
        (
            &sort,
            &json!({"do": "append_rows", "values": [["dora", 4]]}),
            "Name Owes, ana 1, ben 2, cleo 3, dora 4",
        ),
        (&pay, &sort, "Name Owes, ana 0, ben 2, cleo 3, "),
        (
            &json!({"do": "insert", "range": "A:A", "axis": "cols"}),
            &json!({"do": "clear", "range": "B:B"}),
            "Name, cleo, ana, ben, ",
        ),
    ] {
        assert_eq!(run_after(other, mine).as_deref(), Ok(expected), "{mine} after {other}");
    }
}

#[test]
fn command_is_rejected_if_its_cells_have_changed_or_cannot_be_followed() {
    let pay = json!({"do": "type", "cell": "B3", "text": "0"});
    let raise = json!({"do": "type", "cell": "B3", "text": "9"});
    let delete = json!({"do": "delete", "range": "3:3", "axis": "rows"});
    let insert = json!({"do": "insert", "range": "3:3", "axis": "rows"});
    let sort = json!({"do": "sort", "range": "A1", "by": [{"column": "Name"}], "header": true});
    for (other, mine, code) in [
        (&sort, &total("=SUM(B2:B3)"), "moved"),
        (&sort, &json!({"do": "set_values", "range": "C1", "values": [[1, "=MAX(B3:B4)"]]}), "moved"),
        (&raise, &pay, "edit_conflict"),
        (&json!({"do": "clear", "range": "B3"}), &pay, "edit_conflict"),
        (&raise, &delete, "edit_conflict"),
        (&raise, &json!({"do": "paste", "range": "A3", "text": "x\ty"}), "edit_conflict"),
        (&delete, &pay, "gone"),
        (&insert, &json!({"do": "set_values", "range": "B2", "values": [[0], [0]]}), "moved"),
        (&insert, &json!({"do": "autofill", "from": "B2", "range": "B2:B4"}), "moved"),
    ] {
        assert_eq!(run_after(other, mine), Err(code), "{mine} after {other}");
    }
}
