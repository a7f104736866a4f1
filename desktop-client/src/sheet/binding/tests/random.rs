//! Randomly interleaves Ana's UI actions with Ben's remote edits. The rendered cells must always match the
//! document, and both replicas must converge.

use std::time::Duration;

use proptest::prelude::*;
use rustidocs_sheet::{Axis, CellRange};

use crate::sheet::binding::testing::{SheetFixture, at};
use crate::sheet::cell_editor::CellEditOutcome;
use crate::sheet::grid::{DisplayCell, GridEvent};
use crate::sheet::selection::{Direction, Position, Selection};
use crate::ui::testing::{run_on_display, settle};

/// The next action.
#[derive(Debug, Clone)]
enum Step {
    Select(Position, Position),
    Begin(&'static str),
    Commit,
    Cancel,
    Clear,
    Bold,
    CutAndPaste(Position),
    Insert(Axis),
    Delete(Axis),
    Undo,
    Redo,
    BenTypes(Position, &'static str),
    BenInserts(Axis, usize),
    BenDeletes(Axis, usize),
    Hear,
    Deliver,
}

const TYPED: [&str; 6] = ["7", "words", "=A1+B2", "=SUM(A1:C3)", "=1/0", ""];

fn cell() -> impl Strategy<Value = Position> {
    (0usize..6, 0usize..4).prop_map(|(row, col)| Position { row, col })
}

fn axis() -> impl Strategy<Value = Axis> {
    prop_oneof![Just(Axis::Row), Just(Axis::Col)]
}

fn step() -> impl Strategy<Value = Step> {
    let typed = || (0..TYPED.len()).prop_map(|n| TYPED[n]);
    prop_oneof![
        4 => (cell(), cell()).prop_map(|(a, b)| Step::Select(a, b)),
        4 => typed().prop_map(Step::Begin),
        3 => Just(Step::Commit),
        1 => Just(Step::Cancel),
        1 => Just(Step::Clear),
        1 => Just(Step::Bold),
        1 => cell().prop_map(Step::CutAndPaste),
        1 => axis().prop_map(Step::Insert),
        1 => axis().prop_map(Step::Delete),
        2 => Just(Step::Undo),
        1 => Just(Step::Redo),
        4 => (cell(), typed()).prop_map(|(at, typed)| Step::BenTypes(at, typed)),
        1 => (axis(), 0usize..5).prop_map(|(axis, at)| Step::BenInserts(axis, at)),
        1 => (axis(), 0usize..5).prop_map(|(axis, at)| Step::BenDeletes(axis, at)),
        3 => Just(Step::Hear),
        2 => Just(Step::Deliver),
    ]
}

fn apply_step(fixture: &mut SheetFixture, step: Step) {
    match step {
        Step::Select(active, extent) => fixture.select(Selection { active, extent }),
        Step::Begin(text) => fixture.begin_edit(text),
        Step::Commit if fixture.binding.parts.editor.is_editing() => {
            fixture.end_edit(CellEditOutcome::Commit(Some(Direction::Down)));
        }
        Step::Cancel if fixture.binding.parts.editor.is_editing() => {
            fixture.end_edit(CellEditOutcome::Cancel)
        }
        Step::Commit | Step::Cancel => {}
        Step::Clear => fixture.emit(GridEvent::Action("clear")),
        Step::Bold => fixture.emit(GridEvent::Action("bold")),
        Step::CutAndPaste(to) => {
            fixture.binding.wait_until_idle();
            fixture.recalculate();
            fixture.emit(GridEvent::Action("cut"));
            fixture.binding.wait_until_idle();
            let copied = fixture.binding.copied.borrow().as_ref().map(|copied| copied.text().to_owned());
            fixture.select(Selection::cell(to));
            fixture.binding.paste_content(&copied.unwrap_or_default(), None);
        }
        Step::Insert(axis) => fixture.binding.insert(axis),
        Step::Delete(axis) => fixture.binding.delete(axis),
        Step::Undo => fixture.emit(GridEvent::Action("undo")),
        Step::Redo => fixture.emit(GridEvent::Action("redo")),
        Step::BenTypes(Position { row, col }, text) => {
            fixture.remote_edit(|document, sheet| document.enter_input(sheet, Position { row, col }, text));
        }
        Step::BenInserts(axis, at) => {
            fixture.remote_edit(|document, sheet| document.insert_dimension(sheet, axis, at, 1))
        }
        Step::BenDeletes(axis, at) => {
            fixture.remote_edit(|document, sheet| document.delete_dimension(sheet, axis, at, 1))
        }
        Step::Hear => fixture.sync_from_ben(),
        Step::Deliver => drop(fixture.sync_to_ben()),
    }
}

/// Compares the drawn cells and the formula bar with the document.
fn assert_view_matches(fixture: &SheetFixture) {
    settle();
    fixture.recalculate();
    let (rows, cols) = fixture.binding.parts.grid.viewport();
    let values = fixture.binding.values.borrow();
    let replica = fixture.binding.replica.borrow();
    let workbook = replica.workbook();
    let sheet = &workbook.sheets()[0];
    for (row, col) in rows.flat_map(|row| cols.clone().map(move |col| (row, col))) {
        let key = sheet.key_at(row, col).expect("a visible cell");
        let drawn = fixture.rendered_cell(&Position { row, col }.name()).unwrap_or_default();
        let bold = sheet.style(key).is_some_and(|style| style.bold);
        let text: &str = &values.display_text(sheet, key);
        let wanted = DisplayCell { text: text.into(), bold: bold && !text.is_empty(), ..drawn.clone() };
        assert_eq!(drawn, wanted, "{row}:{col}");
    }
    if !fixture.binding.parts.editor.is_editing() {
        let Position { row, col } = fixture.active();
        let typed = sheet.key_at(row, col).map(|key| workbook.input_text(sheet, key));
        assert_eq!(Some(fixture.formula_bar_text()), typed);
    }
}

/// Compares all of Ana's cells with Ben's.
fn assert_same(fixture: &mut SheetFixture) {
    if fixture.binding.parts.editor.is_editing() {
        fixture.end_edit(CellEditOutcome::Cancel);
    }
    for _ in 0..2 {
        fixture.sync_to_ben();
        fixture.sync_from_ben();
    }
    fixture.binding.wait_until_idle();
    let whole = CellRange::between(Position { row: 0, col: 0 }, Position { row: 12, col: 8 });
    for Position { row, col } in whole.positions() {
        let name = Position { row, col }.name();
        fixture.select(Selection::cell(at(&name)));
        assert_eq!(fixture.formula_bar_text(), fixture.remote_input(&name), "{name}");
    }
}

#[test]
fn view_matches_document_and_replicas_converge() {
    run_on_display(|| {
        let config = ProptestConfig { cases: 24, failure_persistence: None, ..ProptestConfig::default() };
        proptest!(config, |(steps in prop::collection::vec(step(), 1..40))| {
            let mut fixture = SheetFixture::new();
            for step in steps {
                apply_step(&mut fixture, step);
                assert_view_matches(&fixture);
            }
            assert_same(&mut fixture);
        });
    });
}

#[test]
fn replicas_converge_when_editing_during_background_job() {
    run_on_display(|| {
        let config = ProptestConfig { cases: 24, failure_persistence: None, ..ProptestConfig::default() };
        proptest!(config, |(steps in prop::collection::vec(step(), 1..40))| {
            let mut fixture = SheetFixture::new();
            fixture.binding.background.timeout.set(Duration::ZERO);
            for step in steps {
                apply_step(&mut fixture, step);
            }
            fixture.binding.wait_until_idle();
            assert_view_matches(&fixture);
            assert_same(&mut fixture);
        });
    });
}
