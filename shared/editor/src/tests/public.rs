//! The public commands state results, name things unambiguously, and accept what a client has read.

use rustidocs_sheet::CellRange;
use shared::error_code::ErrorCode;

use super::*;
use crate::address::{self, qualified};
use crate::reference::SheetScope;
use crate::values::Rendering;

const TASKS: &str = "Task\tDue\tOwner\ntea\t3\tBen\njam\t1\tAna\npie\t2\tAna";

impl Fixture {
    /// Runs a command as the service does for an API client.
    pub(super) fn call(&mut self, json: &Value) -> Result<CommandOutcome, CommandRejection> {
        let command: Command = serde_json::from_value(json.clone()).unwrap();
        let command = command.resolve_names(self.document.workbook())?;
        let needs_values = command.needs_values_in(self.document.workbook());
        let values = if needs_values { self.calculate() } else { Default::default() };
        apply(&mut self.document, &values, &mut self.user, command)
    }

    fn rejection(&mut self, json: &Value) -> (ErrorCode, String) {
        let rejection = self.call(json).unwrap_err();
        (rejection.code(), rejection.to_string())
    }

    fn locate(&self, reference: &str) -> Result<String, CommandRejection> {
        let (sheet, range) = address::resolve(self.document.workbook(), reference)?;
        Ok(if range.cell_count() > 100 { sheet.name().to_owned() } else { qualified(sheet, range) })
    }

    /// Describes everything about the first sheet that the commands in these tests can change.
    fn appearance(&self) -> String {
        let sheet = self.sheet();
        let cells = CellRange::between(at("A1"), at("E6"));
        let styles = cells.positions().map(|cell| sheet.style(sheet.key_at(cell.row, cell.col).unwrap()));
        let lines =
            [sheet.rows(), sheet.cols()].map(|lines| (lines.frozen_count(), Vec::from_iter(lines.sizes())));
        let merges = Vec::from_iter(sheet.merges());
        let names = Vec::from_iter(self.document.workbook().names());
        let content = self.inputs("A1:E6");
        format!("{content} {:?} {lines:?} {merges:?} {names:?} {}", Vec::from_iter(styles), sheet.name())
    }
}

#[test]
fn repeating_a_command_gives_the_same_result() {
    let only_ana = json!([{"column": "Owner", "condition": {"only": ["Ana"]}}]);
    let mut fixture = Fixture::with_rows(TASKS);
    for command in [
        json!({"do": "format", "range": "A1:C1", "style": {"bold": true, "italic": true, "indent": 2}}),
        json!({"do": "format", "range": "A1", "style": {"bold": false, "fill": "#fbd3d3", "font_size": 10.5}}),
        json!({"do": "format", "range": "A1", "style": {"fill": null}}),
        json!({"do": "format", "range": "A1:C4", "style": {"borders": {"sides": "outer", "line": "thick"}}}),
        json!({"do": "freeze", "rows": 1, "cols": 2}),
        json!({"do": "freeze", "cols": 0}),
        json!({"do": "sort", "range": "A1", "by": [{"column": "Due", "descending": true}]}),
        json!({"do": "set_filter", "range": "A1", "by": only_ana}),
        json!({"do": "remove_filter"}),
        json!({"do": "autofill", "from": "B2:B3", "range": "B2:B6"}),
        json!({"do": "merge", "range": "E5:E6"}),
        json!({"do": "hide", "range": "D:D", "axis": "cols"}),
        json!({"do": "define_name", "name": "Deadlines", "formula": "=B2:B4"}),
        json!({"do": "rename_sheet", "name": "Tasks"}),
    ] {
        let before = fixture.appearance();
        fixture.call(&command).unwrap();
        let once = fixture.appearance();
        assert_ne!(once, before, "{command} should change something");
        fixture.call(&command).unwrap();
        assert_eq!(fixture.appearance(), once, "{command}");
    }
    assert_eq!(fixture.sheet().rows().frozen_count(), 1);
}

#[test]
fn new_sheet_gets_the_requested_name() {
    let mut fixture = Fixture::with_rows("a");
    for (kind, name) in [("add_sheet", "Q1"), ("duplicate_sheet", "Backup")] {
        let command = json!({"do": kind, "name": name});
        fixture.call(&command).unwrap();
        assert_eq!(fixture.rejection(&command).0, ErrorCode::InvalidName);
    }
    let names = fixture.document.workbook().sheets().iter().map(Sheet::name);
    assert_eq!(Vec::from_iter(names), ["Sheet1", "Backup", "Q1"]);
}

#[test]
fn sort_finds_a_column_by_its_name() {
    let sort = |range: &str, column: Value| json!({"do": "sort", "range": range, "by": [{"column": column}]});
    for (range, column, sorted) in [
        ("A1", json!("due"), "Task|jam|pie|tea"),
        ("A1:C4", json!("Due"), "Task|jam|pie|tea"),
        ("Sheet1", json!("B"), "Task|jam|pie|tea"),
        ("A2:C3", json!("Due"), "Task|jam|tea|pie"),
    ] {
        let mut fixture = Fixture::with_rows(TASKS);
        fixture.call(&sort(range, column)).unwrap();
        assert_eq!(fixture.inputs("A1:A4"), sorted, "{range}");
    }

    // The header of a list of text cannot be detected, but the name identifies it. SKU is also a column's
    // letters, far outside this table.
    let mut fixture = Fixture::with_rows("SKU\tA\nb\tx\na\ty");
    assert_eq!(fixture.rejection(&sort("A1", json!("B"))).0, ErrorCode::AmbiguousReference);
    fixture.call(&sort("A1", json!("SKU"))).unwrap();
    assert_eq!(fixture.inputs("A1:A3"), "SKU|a|b");

    assert_eq!(fixture.rejection(&sort("A1", json!("A"))).0, ErrorCode::AmbiguousReference);
    fixture.call(&sort("A1", json!({"name": "A"}))).unwrap();
    assert_eq!(fixture.inputs("A1:A3"), "SKU|b|a");
    for missing in [json!("Due"), json!("F"), json!({"index": "F"})] {
        assert_eq!(fixture.rejection(&sort("A1", missing)).0, ErrorCode::NoColumn);
    }
    let unknown_id = json!({"do": "type", "cell": [0, "Due"], "text": "x"});
    assert_eq!(fixture.call(&unknown_id), Err(CommandRejection::NoCell));
}

#[test]
fn reference_with_two_readings_is_rejected_with_advice() {
    let mut fixture = Fixture::with_rows(TASKS);
    for name in ["Q1", "Deadlines", "s0"] {
        fixture.call(&json!({"do": "add_sheet", "name": name})).unwrap();
    }
    fixture.call(&json!({"do": "define_name", "name": "Deadlines", "formula": "=B2:B4"})).unwrap();

    let write = |range: &str| json!({"do": "set_values", "range": range, "values": [["x"]]});
    let advice = "Q1 is ambiguous: use 'Q1' for the sheet, or Sheet1!Q1 for the cell";
    assert_eq!(fixture.rejection(&write("Q1")), (ErrorCode::AmbiguousReference, advice.into()));
    assert_eq!(fixture.rejection(&write("deadlines")).0, ErrorCode::AmbiguousReference);
    for (reference, location) in [
        ("'Q1'", "Q1"),
        ("Sheet1!Q1", "Sheet1!Q1"),
        ("=Deadlines", "Sheet1!B2:B4"),
        ("'Deadlines'", "Deadlines"),
    ] {
        assert_eq!(fixture.locate(reference).unwrap(), location);
    }
    let (sheet, range) = address::resolve_embedded(fixture.document.workbook(), "Q1").unwrap();
    assert_eq!(qualified(sheet, range), "Sheet1!Q1", "a stored reference should keep its meaning");

    // The first sheet's id is also `s0`.
    fixture.call(&json!({"do": "type", "sheet": "s0", "cell": "A1", "text": "named"})).unwrap();
    fixture.call(&json!({"do": "type", "cell": "'Q1'!B2", "text": "quarter"})).unwrap();
    assert_eq!(["A1", "'s0'!A1", "'Q1'!B2"].map(|cell| fixture.inputs(cell)), ["Task", "named", "quarter"]);
    let elsewhere = json!({"do": "clear", "sheet": "Q1", "range": "Sheet1!A1"});
    assert_eq!(fixture.rejection(&elsewhere).0, ErrorCode::NoCell);
}

#[test]
fn table_and_sheet_can_share_a_name_only_if_they_mean_the_same_list() {
    let mut fixture = Fixture::with_rows(TASKS);
    fixture.call(&json!({"do": "make_table", "range": "A1"})).unwrap();
    let name = fixture.sheet().tables()[0].name.clone();
    let add =
        |table: &str| json!({"do": "add_records", "table": table, "records": [{"fields": {"Task": "nut"}}]});
    fixture.call(&json!({"do": "rename_sheet", "name": name})).unwrap();
    fixture.call(&add(&name)).unwrap();

    fixture.call(&json!({"do": "rename_sheet", "name": "Old"})).unwrap();
    fixture.call(&json!({"do": "add_sheet", "name": name})).unwrap();
    let list =
        json!({"do": "set_values", "sheet": name, "range": "A1", "values": [["Task", "Due"], ["a", 1]]});
    fixture.call(&list).unwrap();
    assert_eq!(fixture.rejection(&add(&name)).0, ErrorCode::AmbiguousReference);
    fixture.call(&add(&format!("={name}"))).unwrap();
    fixture.call(&add(&format!("'{name}'"))).unwrap();
    assert_eq!([fixture.inputs("A6"), fixture.inputs(&format!("'{name}'!A3"))], ["nut", "nut"]);
}

#[test]
fn values_can_be_written_back_as_they_were_read() {
    let mut fixture =
        Fixture::with_rows("$4.567\t50%\t2026-02-14 12:30\t=A1/3\t=1/0\t=\"\"\t=SEQUENCE(2)\tTRUE");
    let texts = ["007", "=1+1", "TRUE", "2026-02-14", "'quoted", " ", "", "#N/A"];
    fixture.call(&json!({"do": "set_values", "range": "A2", "values": [texts], "raw": true})).unwrap();
    let revision = fixture.document.document().revision();
    let values = fixture.calculate();

    for rendering in [Rendering::Computed, Rendering::Shown, Rendering::Formulas] {
        let scope = SheetScope::new(fixture.document.workbook(), "").unwrap();
        let read = |row, col| rendering.read(&scope, &values, scope.sheet.key_at(row, col).unwrap());
        let rows = [0, 1, 2].map(|row| Vec::from_iter((0..8).map(|col| read(row, col))));
        fixture.call(&json!({"do": "set_values", "range": "A1", "values": rows, "as": rendering})).unwrap();
        assert_eq!(fixture.document.document().revision(), revision, "{rendering:?}");
    }
    fixture.call(&json!({"do": "set_values", "range": "A2", "values": [texts[..6]]})).unwrap();
    assert_eq!(fixture.document.document().revision(), revision, "text should not need `as`");

    let mut stale = json!({"do": "set_values", "range": "D1", "values": [[2]], "as": "computed"});
    assert_eq!(fixture.rejection(&stale).0, ErrorCode::FormulaColumn);
    stale["as"] = "formulas".into();
    fixture.call(&stale).unwrap();
    assert_eq!(fixture.input_text("D1"), "2");
}
