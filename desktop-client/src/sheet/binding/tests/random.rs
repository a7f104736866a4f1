//! Random actions of Ana at the widgets, and of Ben elsewhere, in any order. The drawn cells always match the
//! document. In the end Ana and Ben have the same document.

use std::time::Duration;

use proptest::prelude::*;
use rustidocs_sheet::{Axis, CellRange};

use crate::sheet::binding::testing::{Fixture, at};
use crate::sheet::cell_editor::Outcome;
use crate::sheet::grid::{GridEvent, Shown};
use crate::sheet::selection::{Direction, Position, Selection};
use crate::ui::testing::{on_display, settle};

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
    Tell,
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
        2 => Just(Step::Tell),
    ]
}

fn take(fixture: &mut Fixture, step: Step) {
    match step {
        Step::Select(active, extent) => fixture.selects(Selection { active, extent }),
        Step::Begin(text) => fixture.begins(text),
        Step::Commit if fixture.binding.parts.editor.is_editing() => {
            fixture.ends(Outcome::Commit(Some(Direction::Down)));
        }
        Step::Cancel if fixture.binding.parts.editor.is_editing() => fixture.ends(Outcome::Cancel),
        Step::Commit | Step::Cancel => {}
        Step::Clear => fixture.does(GridEvent::Clear),
        Step::Bold => fixture.does(GridEvent::Bold),
        Step::CutAndPaste(to) => {
            fixture.does(GridEvent::Copy { cut: true });
            fixture.binding.wait();
            let copied = fixture.binding.copied.borrow().as_ref().map(|copied| copied.text().to_owned());
            fixture.selects(Selection::cell(to));
            fixture.binding.paste_forms(&copied.unwrap_or_default(), None);
        }
        Step::Insert(axis) => fixture.binding.insert(axis),
        Step::Delete(axis) => fixture.binding.delete(axis),
        Step::Undo => fixture.does(GridEvent::Undo),
        Step::Redo => fixture.does(GridEvent::Redo),
        Step::BenTypes(Position { row, col }, text) => {
            fixture.ben_does(|document, sheet| document.type_into(sheet, Position { row, col }, text));
        }
        Step::BenInserts(axis, at) => {
            fixture.ben_does(|document, sheet| document.insert_dimension(sheet, axis, at, 1))
        }
        Step::BenDeletes(axis, at) => {
            fixture.ben_does(|document, sheet| document.delete_dimension(sheet, axis, at, 1))
        }
        Step::Hear => fixture.hears(),
        Step::Tell => drop(fixture.tells()),
    }
}

/// Compares the drawn cells and the formula bar with the document.
fn assert_true(fixture: &Fixture) {
    settle();
    fixture.computes();
    let (rows, cols) = fixture.binding.parts.grid.viewport();
    let values = fixture.binding.values.borrow();
    let replica = fixture.binding.replica.borrow();
    let workbook = replica.workbook();
    let sheet = &workbook.sheets()[0];
    for (row, col) in rows.flat_map(|row| cols.clone().map(move |col| (row, col))) {
        let key = sheet.key_at(row, col).expect("a cell that is seen");
        let drawn = fixture.drawn(&Position { row, col }.name()).unwrap_or_default();
        let bold = sheet.style(key).is_some_and(|style| style.bold);
        let text: &str = &values.shown(sheet, key);
        let wanted = Shown { text: text.into(), bold: bold && !text.is_empty(), ..drawn.clone() };
        assert_eq!(drawn, wanted, "{row}:{col}");
    }
    if !fixture.binding.parts.editor.is_editing() {
        let Position { row, col } = fixture.active();
        let typed = sheet.key_at(row, col).map(|key| workbook.typed(sheet, key));
        assert_eq!(Some(fixture.bar()), typed);
    }
}

/// Compares all cells of Ana with those of Ben.
fn assert_same(fixture: &mut Fixture) {
    if fixture.binding.parts.editor.is_editing() {
        fixture.ends(Outcome::Cancel);
    }
    for _ in 0..2 {
        fixture.tells();
        fixture.hears();
    }
    fixture.binding.wait();
    let whole = CellRange::between(Position { row: 0, col: 0 }, Position { row: 12, col: 8 });
    for Position { row, col } in whole.positions() {
        let name = Position { row, col }.name();
        fixture.selects(Selection::cell(at(&name)));
        assert_eq!(fixture.bar(), fixture.bens(&name), "{name}");
    }
}

#[test]
fn what_is_drawn_is_what_the_document_holds_and_both_hold_the_same() {
    on_display(|| {
        let config = ProptestConfig { cases: 24, failure_persistence: None, ..ProptestConfig::default() };
        proptest!(config, |(steps in prop::collection::vec(step(), 1..40))| {
            let mut fixture = Fixture::new();
            for step in steps {
                take(&mut fixture, step);
                assert_true(&fixture);
            }
            assert_same(&mut fixture);
        });
    });
}

#[test]
fn both_hold_the_same_if_another_thread_has_the_document_while_ana_goes_on() {
    on_display(|| {
        let config = ProptestConfig { cases: 24, failure_persistence: None, ..ProptestConfig::default() };
        proptest!(config, |(steps in prop::collection::vec(step(), 1..40))| {
            let mut fixture = Fixture::new();
            fixture.binding.background.timeout.set(Duration::ZERO);
            for step in steps {
                take(&mut fixture, step);
            }
            fixture.binding.wait();
            assert_true(&fixture);
            assert_same(&mut fixture);
        });
    });
}
