//! Duplicating and moving sheets.

use rustidocs_sheet::CellInput;
use rustidocs_sheet::exchange::imported_workbook::{ImportedSheet, ImportedWorkbook};

use super::*;

const COPY: &str = "Sheet1 (2)";

impl Fixture {
    fn tabs(&self) -> Vec<&str> {
        self.document.workbook().sheets().iter().map(Sheet::name).collect()
    }

    fn exported_sheets(&self) -> Vec<ImportedSheet> {
        let value = |sheet: &Sheet, key| CellInput::Text(Values::default().display_text(sheet, key));
        ImportedWorkbook::from_workbook(self.document.workbook(), &[].into(), value, |_| Vec::new()).sheets
    }

    /// Runs a command concurrently with another user.
    fn run_twice(&mut self, command: Value) {
        let updates = self.replica().run(command.clone()).unwrap().edit.updates;
        self.run(command).unwrap();
        updates.iter().for_each(|update| _ = self.document.apply(&[update]));
    }
}

#[test]
fn copy_has_everything_that_the_original_has() {
    let mut fixture = Fixture::with_rows("What\tPrice\nc\t3\t\tbeside\nb\t2\na\t1\nx\t9\nTotal\t=SUM(B2:B5)");
    fixture.run_all([
        json!({"do": "add_sheet"}),
        json!({"do": "type", "cell": "A300", "text": "=Sheet2!A1"}),
        json!({"do": "insert", "range": "A200", "axis": "rows"}),
        json!({"do": "note", "cell": "A2", "text": "Why?"}),
        json!({"do": "bold", "range": "A2"}),
        json!({"do": "sort", "range": "A1", "by": [{"column": "A"}]}),
        json!({"do": "step", "range": "A2", "axis": "rows"}),
        json!({"do": "delete", "range": "A5", "axis": "rows"}),
        json!({"do": "merge", "range": "A8:B9"}),
        json!({"do": "resize", "range": "B1", "axis": "cols", "pixels": 50}),
        json!({"do": "freeze_panes", "cell": "B2"}),
        json!({"do": "choices", "range": "F1", "source": "yes, no"}),
        json!({"do": "add_rule", "range": "B2:B4", "test": "formula", "operands": ["=B2>1"], "style": {}}),
        json!({"do": "insert_chart", "range": "A1:B4"}),
        json!({"do": "change_sheet", "change": {"hides_grid": true}}),
        json!({"do": "duplicate_sheet"}),
    ]);
    assert_eq!(fixture.tabs(), ["Sheet1", COPY, "Sheet2"]);
    for (sheet, row) in ["A3", "A250"].into_iter().flat_map(|row| [("Sheet1", row), (COPY, row)]) {
        fixture.run(json!({"do": "insert", "sheet": sheet, "range": row, "axis": "rows"})).unwrap();
    }
    for fixture in [fixture.replica(), fixture] {
        let sheets = fixture.exported_sheets();
        assert_eq!(sheets[1], ImportedSheet { name: COPY.into(), ..sheets[0].clone() });
        assert_eq!(fixture.document.conflicts(&Default::default()).conflicts, []);
    }
}

#[test]
fn concurrent_copies_calculate_with_their_own_tables_and_names() {
    let mut fixture = Fixture::with_rows("Rate\n1\n2");
    let formula = r#"=SUM(Table1[Rate])&" Rate "&rate&" "&Twice&" "&ROUND(RATE(1,0,-1,2),0)"#;
    fixture.run_all([
        json!({"do": "make_table", "range": "A1"}),
        json!({"do": "name_cells", "range": "A2", "name": "Rate"}),
        json!({"do": "define_name", "name": "Twice", "formula": "=Rate*2"}),
        json!({"do": "type", "cell": "D1", "text": formula}),
        json!({"do": "choices", "range": "F1", "source": "=A2:A3"}),
    ]);
    fixture.run_twice(json!({"do": "duplicate_sheet"}));
    for index in 1..3 {
        let sheet = fixture.tabs()[index];
        fixture.run(json!({"do": "set_values", "sheet": sheet, "range": "A2", "values": [[index * 10], [2], [3]]})).unwrap();
    }
    let (values, sheets) = (fixture.calculate(), fixture.document.workbook().sheets());
    let results = Vec::from_iter(sheets.iter().map(|it| values.display_text(it, it.key_at(0, 3).unwrap())));
    assert_eq!(results, ["3 Rate 1 2 1", "15 Rate 10 20 1", "25 Rate 20 40 1"]);
    assert!(format!("{:?}", fixture.exported_sheets()[1].lists).contains(COPY));
}

#[test]
fn undo_removes_a_copy_unless_another_user_has_edited_it() {
    let mut fixture = Fixture::with_rows("n\n1");
    let [undo, redo] = ["undo", "redo"].map(|name| json!({"do": name}));
    let edit = json!({"do": "type", "sheet": COPY, "cell": "A2", "text": "2"});
    let counts = |it: &Fixture| (it.tabs().len(), it.document.workbook().names().count());
    fixture.run_all([json!({"do": "make_table", "range": "A1"}), json!({"do": "duplicate_sheet"})]);
    fixture.run_all([edit.clone(), undo.clone(), undo.clone()]);
    assert_eq!(counts(&fixture), (1, 1));
    fixture.run(redo).unwrap();
    let updates = fixture.replica().run(edit).unwrap().edit.updates;
    fixture.document.apply(&[&updates[0]]);
    assert_eq!(fixture.run(undo).unwrap().notices, [CommandNotice::Partial]);
    assert_eq!((counts(&fixture), &*fixture.inputs("'Sheet1 (2)'!A1:A2")), ((2, 2), "n|2"));
}

#[test]
fn sheet_can_move_between_concurrently_added_sheets() {
    let mut fixture = Fixture::with_rows("x");
    fixture.run_twice(json!({"do": "add_sheet"}));
    for to in [1, 0, 9, 1] {
        fixture.run(json!({"do": "move_sheet", "sheet": "Sheet1", "position": to})).unwrap();
        assert_eq!(fixture.tabs()[to.min(2)], "Sheet1");
    }
}

#[test]
fn inserted_chart_has_the_requested_kind_and_title() {
    let mut fixture = Fixture::with_rows("Item\tCost\nRent\t900\nTea\t5");
    let title = "🍵".repeat(20_000);
    for (title, kept) in [("Costs", "Costs"), (&title[..], "🍵")] {
        let insert = json!({"do": "insert_chart", "range": "A1", "kind": "pie", "title": title});
        let id = fixture.run(insert).unwrap().new_chart.unwrap();
        let chart = fixture.sheet().chart(&id).unwrap();
        assert_eq!(chart.kind, rustidocs_sheet::ChartKind::Pie);
        assert!(chart.title.starts_with(kept));
    }
    assert!(fixture.run(json!({"do": "insert_chart", "range": "A1", "kind": "picture"})).is_err());
    assert_eq!(fixture.sheet().charts().count(), 2);
}
