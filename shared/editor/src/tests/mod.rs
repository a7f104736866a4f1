//! Tests the JSON command format, and behavior that used to differ between the desktop and web apps.

mod actions;
mod attached;
mod base;
mod conflicts;
mod duplicates;
mod entry;
mod filters;
mod growth;
mod intent;
mod neighbors;
mod paste;
mod public;
mod rebase;
mod records;
mod sheets;

use std::time::Duration;

use rustidocs_calc::{EvaluatorClient, Values};
use rustidocs_document::users::AccessRole;
use rustidocs_sheet::{AuthorId, Axis, EditError, Position, Selection, Sheet, SheetDocument};
use serde_json::{Value, json};

use crate::user::SelectedCells;
use crate::{
    Command, CommandLimits, CommandNotice, CommandOutcome, CommandRejection, Draft, EditorUser, apply,
};

struct Fixture {
    document: SheetDocument,
    user: EditorUser,
}

impl Fixture {
    /// Creates a sheet from tab-separated rows.
    fn with_rows(rows: &str) -> Fixture {
        let mut fixture =
            Fixture { document: SheetDocument::new(7).unwrap(), user: EditorUser::writer("Ana") };
        fixture.run(json!({"do": "paste", "range": "A1", "text": rows})).unwrap();
        fixture
    }

    fn run(&mut self, command: Value) -> Result<CommandOutcome, CommandRejection> {
        apply(&mut self.document, &Values::default(), &mut self.user, Command::from_app(&command).unwrap())
    }

    fn run_all(&mut self, commands: impl IntoIterator<Item = Value>) {
        commands.into_iter().for_each(|command| _ = self.run(command).unwrap());
    }

    /// Opens the document as another user.
    fn replica(&self) -> Fixture {
        let document = self.document.document();
        let document = SheetDocument::load(document.client() + 1, &document.snapshot().unwrap()).unwrap();
        Fixture { document, user: EditorUser::writer("Ben") }
    }

    fn calculate(&self) -> std::sync::Arc<Values> {
        let mut evaluator = EvaluatorClient::spawn(|| {}).unwrap();
        evaluator.load(self.document.workbook());
        evaluator.wait(Duration::from_secs(60)).unwrap()
    }

    /// Returns the contents of a range, row by row, separated by `|`.
    fn inputs(&self, range: &str) -> String {
        let workbook = self.document.workbook();
        let (id, range) = workbook.resolve_location(range, self.sheet().id()).unwrap();
        let sheet = workbook.sheet(&id).unwrap();
        let text = |at: Position| workbook.input_text(sheet, sheet.key_at(at.row, at.col).unwrap());
        Vec::from_iter(range.positions().map(text)).join("|")
    }

    fn sheet(&self) -> &Sheet {
        &self.document.workbook().sheets()[0]
    }

    fn input_text(&self, address: &str) -> String {
        let Position { row, col } = at(address);
        self.document.workbook().input_text(self.sheet(), self.sheet().key_at(row, col).unwrap())
    }

    fn visible_rows(&self) -> Vec<usize> {
        self.sheet().rows().unfiltered_positions(0..4).collect()
    }
}

fn at(address: &str) -> Position {
    Position::from_a1(address).unwrap()
}

#[test]
fn moving_a_cell_changes_its_address_but_not_its_id() {
    let mut fixture = Fixture::with_rows("a\nb\nc");
    let by_id = json!({"do": "type", "sheet": "s0", "cell": ["r1", 0], "text": "id"});
    fixture.run(json!({"do": "insert", "range": "1:3", "axis": "rows"})).unwrap();
    fixture.run(by_id.clone()).unwrap();
    fixture.run(json!({"do": "type", "sheet": "sheet1", "cell": "A2", "text": "address"})).unwrap();
    assert_eq!([fixture.input_text("A2"), fixture.input_text("A5")], ["address", "id"]);
    fixture.run(json!({"do": "delete", "range": "A5", "axis": "rows"})).unwrap();
    assert_eq!(fixture.run(by_id), Err(CommandRejection::Gone));
    assert_eq!(fixture.run(json!({"do": "clear", "range": "A0"})), Err(CommandRejection::NoCell));
    assert_eq!(
        fixture.run(json!({"do": "clear", "sheet": "x", "range": "A1"})),
        Err(EditError::NoSheet.into())
    );
    fixture.run(json!({"do": "add_sheet"})).unwrap();
    let elsewhere = fixture.run(json!({"do": "clear", "range": "Sheet2!A1"}));
    assert_eq!(elsewhere.unwrap_err().code(), CommandRejection::NoCell.code());
}

#[test]
fn command_round_trips_through_json() {
    for command in [
        json!({"do": "format", "range": "A1", "style": {"borders": {"sides": "outer", "line": "double"}}}),
        json!({"do": "format", "sheet": "s0", "range": [[0, "c0"], "B2"], "style": {"fill": null}}),
        json!({"do": "replace", "find": "a", "with": "b", "match_case": true}),
        json!({"do": "change_chart", "chart": "x", "cell": "B2", "kind": "pie"}),
        json!({"do": "set_filter", "range": "A1", "by": [{"column": "B", "condition": {"between": ["1", "2"]}}]}),
        json!({"do": "sort", "range": "A1", "by": [{"column": {"index": 1}}, {"column": {"name": "B"}}]}),
        json!({"do": "add_sheet"}),
    ] {
        let read: Command = serde_json::from_value(command).unwrap();
        assert_eq!(serde_json::from_str::<Command>(&serde_json::to_string(&read).unwrap()).unwrap(), read);
    }
}

#[test]
fn filter_changes_by_a_viewer_stay_local() {
    let mut fixture = Fixture::with_rows("n\n1\n2\n3");
    let above = |limit: &str| json!({"do": "filter_column", "col": 0, "condition": {"greater": limit}, "everybody": true});
    let toggle = json!({"do": "toggle_filter", "range": "A1"});
    fixture.run(toggle.clone()).unwrap();
    assert!(!fixture.run(above("1")).unwrap().edit.updates.is_empty());
    let writer = std::mem::replace(
        &mut fixture.user,
        EditorUser { role: AccessRole::Read, ..EditorUser::writer("Ben") },
    );

    assert_eq!(
        fixture.run(toggle),
        Err(CommandRejection::ReadOnly),
        "a read-only user cannot remove the shared filter"
    );
    let outcome = fixture.run(above("2")).unwrap();
    assert!(outcome.is_filtered_anew && outcome.edit.updates.is_empty());
    assert_eq!(fixture.visible_rows(), [0, 3]);
    assert_eq!(fixture.run(above("many")), Err(CommandRejection::NoNumber));
    assert_eq!(fixture.run(json!({"do": "clear", "range": "A1"})), Err(CommandRejection::ReadOnly));
    assert_eq!(fixture.run(json!({"do": "undo"})), Err(CommandRejection::ReadOnly));

    fixture.user = writer;
    let copied = fixture.run(json!({"do": "copy", "range": "A1:A4"})).unwrap().copied.unwrap();
    assert_eq!(copied.text, "n\n2\n3");
}

#[test]
fn autofitting_several_columns_is_a_single_undo_step() {
    let mut fixture = Fixture::with_rows("a\tb\tc\td");
    let widths = |fixture: &Fixture| fixture.sheet().cols().sizes().collect::<Vec<_>>();
    fixture.run(json!({"do": "fit", "widths": [[0, 3], [1, 80.2], ["c2", 5000]]})).unwrap();
    assert_eq!(widths(&fixture), [(0, 24.0), (1, 81.0), (2, 1000.0)]);
    fixture.run(json!({"do": "undo"})).unwrap();
    assert_eq!((widths(&fixture), fixture.input_text("A1")), (vec![], "a".into()));
}

#[test]
fn command_size_limit_applies_only_in_a_shared_process() {
    let mut fixture = Fixture::with_rows("x");
    let rows = json!({"do": "hide", "range": "1:10001", "axis": "rows"});
    fixture.user.bounds = CommandLimits::Shared;
    assert_eq!(fixture.run(rows.clone()), Err(EditError::TooLarge.into()));
    assert_eq!(fixture.run(json!({"do": "merge", "range": "A1:B100000"})), Err(EditError::TooLarge.into()));
    fixture.user.bounds = CommandLimits::Alone;
    assert!(fixture.run(rows).is_ok());
}

#[test]
fn selection_follows_moved_rows() {
    let mut fixture = Fixture::with_rows("a\nb\nc\nd");
    let step = |range: &str, back| json!({"do": "step", "range": range, "axis": "rows", "back": back});
    assert_eq!(
        fixture.run(step("A1", true)),
        Ok(CommandOutcome::default()),
        "the command should do nothing in the first row"
    );
    let moved = fixture.run(step("A1:A2", false)).unwrap().selection;
    assert_eq!(
        (moved, fixture.input_text("A1")),
        (Some(Selection { active: at("A2"), extent: at("A3") }), "c".into())
    );

    let outline = |change| json!({"do": change, "range": "2:3", "axis": "rows"});
    fixture.user.selected = SelectedCells::from_selection(fixture.sheet(), Selection::cell(at("B2")));
    assert_eq!(fixture.run(outline("group")).unwrap().selection, None);
    assert_eq!(fixture.run(outline("collapse")).unwrap().selection, Some(Selection::cell(at("B4"))));
}

#[test]
fn side_effects_are_reported_as_notices() {
    let mut fixture = Fixture::with_rows("tea\tteapot\nmilk");
    let mut notices = |command| fixture.run(command).map(|outcome| outcome.notices);
    let replaced = CommandNotice::Replaced { cells: 2, hidden: 0 };
    assert_eq!(notices(json!({"do": "replace", "find": "tea", "with": "t"})), Ok(vec![replaced]));
    assert_eq!(notices(json!({"do": "merge", "range": "A1:B2"})), Ok(vec![CommandNotice::Emptied(2)]));
    for (strict, due) in
        [(false, Ok(vec![CommandNotice::Unlisted])), (true, Err(CommandRejection::NotListed))]
    {
        notices(json!({"do": "choices", "range": "D1", "source": "yes, no", "strict": strict})).unwrap();
        assert_eq!(notices(json!({"do": "type", "cell": "D1", "text": "maybe"})), due);
    }
    notices(json!({"do": "name_cells", "range": "D1", "name": "Answer"})).unwrap();
    assert_eq!(
        notices(json!({"do": "name_cells", "range": "D2", "name": "ANSWER"})),
        Err(EditError::Name.into())
    );
}

#[test]
fn formula_references_are_resolved_using_the_layout_at_edit_time() {
    let mut fixture = Fixture::with_rows("10\n20\n30");
    let (seen, home) = (fixture.document.workbook().layout(), fixture.sheet().id().clone());
    let draft = Draft::new("=SUM(A9,\"A1", &[7], &seen, &home).unwrap();
    assert!(draft.has_addresses() && !Draft::new("=1+\"A1\"", &[], &seen, &home).unwrap().has_addresses());
    assert_eq!(draft.rebase(fixture.document.workbook()), None);
    let is_typing = |text: &str| Draft::is_in_reference(text, text.len(), &seen, &home);
    assert_eq!(["=A1", "=SUM(B2:B", "=A1+", "=A1*2"].map(is_typing), [true, true, false, false]);
    assert_eq!(seen.layout_id(), fixture.document.workbook().layout_id());

    fixture.run(json!({"do": "type", "cell": "B9", "text": "x"})).unwrap();
    fixture.document.set_author(AuthorId(2));
    fixture.document.insert_dimension(&home, Axis::Row, 0, 1).unwrap();
    assert_ne!(seen.layout_id(), fixture.document.workbook().layout_id());
    assert_eq!(draft.rebase(fixture.document.workbook()), Some(("=SUM(A10,\"A1".into(), vec![8])));
    let sum = json!({"do": "type", "cell": ["r3", "c0"], "text": "=SUM(A1:A3)"});
    let mut sum: Command = serde_json::from_value(sum).unwrap();
    sum.rebase(&seen, fixture.document.workbook());
    apply(&mut fixture.document, &Values::default(), &mut fixture.user, sum).unwrap();
    assert_eq!(fixture.input_text("A5"), "=SUM(A2:A4)");

    // After a restart, the service still recognizes the layout versions held by its web clients.
    let loaded = SheetDocument::load(8, &fixture.document.document().snapshot().unwrap()).unwrap();
    assert_eq!(loaded.workbook().layout_id(), fixture.document.workbook().layout_id());
}

#[test]
fn typed_formulas_are_stored_and_calculated() {
    let mut fixture = Fixture::with_rows("8\n3\n5");
    let formulas = [
        ("=A1+A2*A3-A1/2^2", "21"),
        ("=A1&\"x\"&A2", "8x3"),
        ("=(A1>A2)&(A1<=A2)&(A1<>A3)&(A1=8)", "TRUEFALSETRUETRUE"),
        ("=SUM(A1:A3)", "16"),
        ("=AVERAGE(A1:A2)", "5.5"),
        ("=MIN(A1:A3)", "3"),
        ("=MAX(A1:A3)", "8"),
        ("=COUNT(A1:A4)", "3"),
        ("=IF(A1<A2,\"less\",\"more\")", "more"),
        ("=ROUND(A1/A2,2)", "2.67"),
    ];
    for (row, (formula, _)) in formulas.iter().enumerate() {
        fixture.run(json!({"do": "type", "cell": [row, 1], "text": formula})).unwrap();
    }
    let values = fixture.calculate();
    for (row, (formula, value)) in formulas.into_iter().enumerate() {
        assert_eq!(fixture.input_text(&format!("B{}", row + 1)), formula);
        assert_eq!(
            values.display_text(fixture.sheet(), fixture.sheet().key_at(row, 1).unwrap()),
            value,
            "{formula}"
        );
    }
}

#[test]
fn sum_range_expands_when_a_value_is_entered_above_the_total() {
    for command in [
        json!({"do": "type", "cell": "A4", "text": "40"}),
        json!({"do": "paste", "range": "A4", "text": "40.0"}),
        // This command moves the cell that is cut later in the test.
        json!({"do": "paste", "range": "A4", "text": "40"}),
        json!({"do": "set_values", "range": "A4", "values": [[40]]}),
        json!({"do": "set_values", "range": "A4", "values": [["40"]]}),
    ] {
        let mut fixture = Fixture::with_rows("10\t\t40\n20\n30\n=SUM(A1:A3)");
        fixture.run(json!({"do": "insert", "range": "A4", "axis": "rows"})).unwrap();
        let cut = fixture.run(json!({"do": "copy", "range": "C1", "cut": true})).unwrap();
        assert_eq!(cut.copied.unwrap().text, "40");
        assert_eq!(
            fixture.run(command.clone()).unwrap().notices,
            [CommandNotice::Extended(at("A5"))],
            "{command}"
        );
        assert_eq!(fixture.input_text("A5"), "=SUM(A1:A4)", "{command}");
        fixture.run(json!({"do": "undo"})).unwrap();
        let kept = if command["do"] == "set_values" { "" } else { "40" };
        assert_eq!(["A4", "A5"].map(|cell| fixture.input_text(cell)), [kept, "=SUM(A1:A3)"], "{command}");
    }
}

#[test]
fn draft_formula_is_updated_when_another_user_moves_referenced_cells() {
    for (axis, cells) in [("rows", ["A2", "A3", "A4"]), ("cols", ["B1", "C1", "D1"])] {
        let mut fixture = Fixture::with_rows("x");
        let home = fixture.sheet().id().clone();
        let draft = Draft::new("=SUM($B$2:D4", &[], fixture.document.workbook(), &home).unwrap();
        let followed = cells.map(|cell| {
            let moved = fixture.run(json!({"do": "step", "range": cell, "axis": axis})).unwrap();
            assert_eq!(moved.edit.updates.len(), 1, "a move should be a single atomic update");
            draft.rebase(fixture.document.workbook()).map(|(text, _)| text)
        });
        let without_line = if axis == "rows" { "=SUM($B$2:D3" } else { "=SUM($B$2:C4" };
        assert_eq!(followed, [None, None, Some(without_line.into())]);
    }
}
