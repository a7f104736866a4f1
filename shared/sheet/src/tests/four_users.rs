//! Tests random actions by four users on the same document. Two users have their own replicas, as in the
//! desktop app. The other two share a replica, as web clients connected to the same service do. Updates can
//! be delayed and reordered.
//!
//! - All users eventually converge.
//! - Undo reverts the entire last action without affecting other users' content.
//! - A rejected action changes nothing.

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::{RngSeed, TestRunner};
use rustidocs_runtime::testing::{cases, test_seed};
use shared::limits::{SHEET_COLS_MAX, SHEET_ROWS_MAX};

use super::{at, deliver, range, visible_state, visible_workbook_state};
use crate::action::{DimensionRange, FontStyle};
use crate::data::search::{Replacement, SearchQuery};
use crate::document::genesis;
use crate::formula::stored::{StoredToken, tokenize};
use crate::style::rules::{Operand, Rule, Test};
use crate::style::{Align, Border, BorderLine};
use crate::*;

/// Each user's replica.
const REPLICAS: [usize; 4] = [0, 1, 2, 2];

/// Maximum number of sheets that users add.
const SHEETS: usize = 4;

/// A user action, which is either a [`SheetAction`] or a compound operation that the apps implement with
/// several calls.
#[derive(Debug, Clone)]
enum UserAction {
    Does(SheetAction),
    RemoveRule(Index),
    ChangeChart(Index, Box<ChartChange>),
    DeleteChart(Index),
    /// Hides some of the rows below the first row of a range.
    Filter(CellRange, Vec<bool>),
    Undelete(Axis),
    AddSheet,
    DuplicateSheet,
    MoveSheet(usize),
    CopyAndPaste(CellRange, Position),
    /// Cuts cells and pastes them into the sheet at this index.
    CutAndPaste(CellRange, Position, Index),
    Undo,
    Redo,
}

#[derive(Debug, Clone)]
enum Step {
    /// A user performs an action on one of the sheets, then undoes and redoes the action if the flag is true.
    Acts(usize, Index, UserAction, bool),
    /// A replica receives some of its in-flight updates.
    Arrive(usize, Vec<Index>),
    /// A replica receives the full state of another replica.
    Sync(usize, usize),
}

/// Generates a row index, which is sometimes near or past the end of a new sheet's shared array.
fn row() -> impl Strategy<Value = usize> {
    prop_oneof![4 => 0..8usize, 1 => 96..112usize]
}

fn cell() -> impl Strategy<Value = Position> {
    (row(), 0..7usize).prop_map(|(row, col)| at(row, col))
}

fn cells() -> impl Strategy<Value = CellRange> {
    let small = (cell(), 0..3usize, 0..3usize);
    let small = small.prop_map(|(at, rows, cols)| range(at.row, at.col, at.row + rows, at.col + cols));
    let (rows, cols) = (SHEET_ROWS_MAX - 1, SHEET_COLS_MAX - 1);
    prop_oneof![
        16 => small,
        1 => (0..7usize).prop_map(move |col| range(0, col, rows, col)),
        1 => row().prop_map(move |row| range(row, 0, row, cols)),
    ]
}

fn axis() -> impl Strategy<Value = Axis> {
    prop_oneof![Just(Axis::Row), Just(Axis::Col)]
}

fn dimension_range() -> impl Strategy<Value = DimensionRange> {
    (axis(), row(), 1..3usize).prop_map(|(axis, at, count)| DimensionRange { axis, at, count })
}

fn cell_input() -> impl Strategy<Value = String> {
    select(vec![
        "1",
        "2",
        "x",
        "Monday",
        "$5",
        "=A1+B2",
        "=SUM(A1:C5)",
        "=SUM($B$2:B6)*Rate",
        "=Sheet1!B3",
        "=Sheet2!A1",
        "=SUM(A90:A120)",
        "=SUM(B:B)",
        "TRUE",
        "5%",
        "2026-02-14",
        "",
    ])
    .prop_map(str::to_owned)
}

fn style_change() -> impl Strategy<Value = StyleChange> {
    let line = Some(Border { line: BorderLine::Double, color: None });
    select(vec![
        StyleChange::Fill(Some("#fbd5d5".into())),
        StyleChange::Color(None),
        StyleChange::Align(Some(Align::Center)),
        StyleChange::Wrap(true),
        StyleChange::Shrink(true),
        StyleChange::Number(Some("0.00".into())),
        StyleChange::Borders(BorderSides::All, line.clone()),
        StyleChange::Borders(BorderSides::Outer, line),
        StyleChange::Borders(BorderSides::Inner, None),
        StyleChange::Clear,
    ])
}

/// Random actions on cells.
fn cell_action() -> impl Strategy<Value = SheetAction> {
    let rule = |test, values| Rule {
        test,
        values,
        style: Style { bold: true, ..Style::default() },
        ..Rule::default()
    };
    let rules = vec![rule(Test::Greater, vec![Operand::Number(1.0)]), rule(Test::Duplicate, Vec::new())];
    let font = select(vec![FontStyle::Bold, FontStyle::Strike]);
    let continued = (cells(), 1..4usize, 0..3usize, any::<bool>()).prop_map(|(from, more, way, copies)| {
        let into = match way {
            0 => CellRange { last_row: from.last_row + more, ..from },
            1 => CellRange { last_col: from.last_col + more, ..from },
            _ => CellRange { first_row: from.first_row.saturating_sub(more), ..from },
        };
        SheetAction::Autofill(from, into, copies)
    });
    let replaced = (select(vec!["1", "x", "A"]), select(vec!["2", "", "B"]), any::<bool>());
    let replaced = replaced.prop_map(|(text, with, formulas)| {
        let query =
            SearchQuery { text: text.into(), formulas, all_sheets: formulas, ..SearchQuery::default() };
        SheetAction::Replace(Replacement { query, with: with.into(), only: None, cells_max: 1_000 })
    });
    prop_oneof![
        12 => (cell(), cell_input()).prop_map(|(at, text)| SheetAction::Type(at, text)),
        1 => cells().prop_map(SheetAction::Clear),
        1 => (cells(), axis()).prop_map(|(cells, axis)| SheetAction::Fill(cells, axis)),
        2 => continued,
        1 => replaced,
        1 => (cell(), cell(), font)
            .prop_map(|(active, extent, font)| SheetAction::Toggle(Selection { active, extent }, font)),
        3 => (cells(), style_change()).prop_map(|(cells, look)| SheetAction::Format(cells, look)),
        2 => cells().prop_map(SheetAction::Merge),
        1 => cells().prop_map(SheetAction::Unmerge),
        1 => (cells(), select(rules)).prop_map(|(cells, rule)| SheetAction::AddRule(cells, Box::new(rule))),
        2 => (cell(), select(vec!["Ana", "Ben"]), select(vec!["why?", "so", ""]))
            .prop_map(|(at, author, text)| SheetAction::Note(at, author.into(), text.into())),
        1 => cells().prop_map(SheetAction::DeleteNotes),
        1 => (cells(), select(vec!["yes, no", "=A1:A4", ""]), any::<bool>())
            .prop_map(|(cells, source, strict)| SheetAction::Validate { range: cells, source: source.into(), strict }),
        1 => cells().prop_map(|cells| SheetAction::NameCells(cells, "Rate".into())),
        1 => select(vec!["=B2", "=A1:A4", ""]).prop_map(|it| SheetAction::DefineName("Rate".into(), it.into())),
        1 => cells().prop_map(|cells| SheetAction::Chart(ChartAction::Insert(cells))),
    ]
}

/// Random actions on rows, columns and sheets.
fn structural_action() -> impl Strategy<Value = SheetAction> {
    let sorted = (row(), 2..6usize, 0..4usize, 0..4usize).prop_flat_map(|(row, rows, col, cols)| {
        let order = Just((row..row + rows).collect::<Vec<usize>>()).prop_shuffle();
        order.prop_map(move |order| SheetAction::Sort(range(row, col, row + rows - 1, col + cols), order))
    });
    prop_oneof![
        4 => dimension_range().prop_map(SheetAction::Insert),
        4 => dimension_range().prop_map(SheetAction::Delete),
        2 => dimension_range().prop_map(SheetAction::Hide),
        1 => dimension_range().prop_map(SheetAction::Show),
        2 => (dimension_range(), prop::bool::weighted(0.7)).prop_map(|(lines, grouped)| SheetAction::Group(lines, grouped)),
        1 => (dimension_range(), any::<bool>()).prop_map(|(lines, collapsed)| SheetAction::Collapse(lines, collapsed)),
        1 => (dimension_range(), 10.0..90.0f64).prop_map(|(lines, pixels)| SheetAction::Resize(lines, pixels)),
        4 => (dimension_range(), row()).prop_map(|(lines, to)| SheetAction::Move(lines, to)),
        2 => (axis(), 0..4usize).prop_map(|(axis, count)| SheetAction::Freeze(axis, count)),
        5 => sorted,
        1 => select(vec!["Alpha", "Beta", "Sheet2"]).prop_map(|name| SheetAction::RenameSheet(name.into())),
        1 => Just(SheetAction::DeleteSheet),
    ]
}

fn user_action() -> impl Strategy<Value = UserAction> {
    let index = any::<Index>;
    let chart = (select(vec!["Sales", ""]), proptest::option::of(cells()), proptest::option::of(cell()));
    let chart = chart.prop_map(|(title, data, at)| ChartChange {
        title: Some(title.into()),
        data,
        at,
        ..ChartChange::default()
    });
    prop_oneof![
        30 => cell_action().prop_map(UserAction::Does),
        20 => structural_action().prop_map(UserAction::Does),
        1 => index().prop_map(UserAction::RemoveRule),
        1 => (index(), chart).prop_map(|(which, change)| UserAction::ChangeChart(which, Box::new(change))),
        1 => index().prop_map(UserAction::DeleteChart),
        3 => (cells(), prop::collection::vec(any::<bool>(), 0..5))
            .prop_map(|(cells, hidden)| UserAction::Filter(cells, hidden)),
        1 => axis().prop_map(UserAction::Undelete),
        1 => Just(UserAction::AddSheet),
        1 => Just(UserAction::DuplicateSheet),
        1 => (0..3usize).prop_map(UserAction::MoveSheet),
        2 => (cells(), cell()).prop_map(|(cells, to)| UserAction::CopyAndPaste(cells, to)),
        3 => (cells(), cell(), index()).prop_map(|(cells, to, sheet)| UserAction::CutAndPaste(cells, to, sheet)),
        5 => Just(UserAction::Undo),
        2 => Just(UserAction::Redo),
    ]
}

fn round() -> impl Strategy<Value = Vec<Step>> {
    let (replica, person) = (0..3usize, 0..REPLICAS.len());
    let step = prop_oneof![
        12 => (person, any::<Index>(), user_action(), prop::bool::weighted(0.2))
            .prop_map(|(person, sheet, act, again)| Step::Acts(person, sheet, act, again)),
        5 => (replica.clone(), prop::collection::vec(any::<Index>(), 1..6))
            .prop_map(|(to, which)| Step::Arrive(to, which)),
        1 => (replica.clone(), replica).prop_map(|(from, to)| Step::Sync(from, to)),
    ];
    prop::collection::vec(step, 80)
}

/// Returns the nth id in the list.
fn nth<T: ToString>(ids: impl Iterator<Item = T>, which: Index) -> Option<String> {
    let ids: Vec<String> = ids.map(|id| id.to_string()).collect();
    (!ids.is_empty()).then(|| which.get(&ids).clone())
}

fn perform(document: &mut SheetDocument, sheet: Index, act: &UserAction) -> Result<SheetEdit, EditError> {
    let sheets: Vec<SheetId> = document.workbook().sheets().iter().map(|sheet| sheet.id().clone()).collect();
    let id = sheet.get(&sheets);
    let here = document.workbook().sheet(id).unwrap();
    let action = match act {
        UserAction::AddSheet | UserAction::DuplicateSheet if sheets.len() >= SHEETS => {
            return Ok(SheetEdit::default());
        }
        UserAction::AddSheet => return Ok(document.add_sheet(None)?.1),
        UserAction::DuplicateSheet => return Ok(document.duplicate_sheet(id)?.1),
        UserAction::Does(action) => action.clone(),
        UserAction::RemoveRule(which) => match nth(here.rules().iter().map(|rule| &rule.id), *which) {
            Some(rule) => SheetAction::RemoveRule(rule),
            None => return Ok(SheetEdit::default()),
        },
        UserAction::ChangeChart(which, _) | UserAction::DeleteChart(which) => {
            match (nth(here.charts().map(|(id, _)| id), *which), act) {
                (None, _) => return Ok(SheetEdit::default()),
                (Some(chart), UserAction::ChangeChart(_, change)) => {
                    SheetAction::Chart(ChartAction::Change(chart, change.clone()))
                }
                (Some(chart), _) => SheetAction::Chart(ChartAction::Delete(chart)),
            }
        }
        UserAction::Filter(cells, hidden) => {
            let line = |axis, at| here.dimension(axis).at(at).unwrap();
            let cols = (line(Axis::Col, cells.first_col), line(Axis::Col, cells.last_col));
            let conditions = [(cols.0, Condition::Filled)].into();
            let filter = Filter { header: line(Axis::Row, cells.first_row), cols, conditions };
            let rows = (cells.first_row + 1..).zip(hidden).filter(|(_, is_hidden)| **is_hidden);
            let hidden_rows = rows.map(|(row, _)| line(Axis::Row, row)).collect();
            SheetAction::Filter((!hidden.is_empty()).then_some(filter), hidden_rows)
        }
        UserAction::Undelete(axis) => {
            let gone: Vec<DimensionKey> = here.dimension(*axis).deleted().take(2).collect();
            return document.undelete_dimension(id, *axis, &gone);
        }
        UserAction::MoveSheet(to) => return document.move_sheet(id, *to),
        UserAction::CopyAndPaste(cells, to) => {
            let copied = document.copy(id, *cells)?;
            return document.paste(id, CellRange::cell(*to), &copied);
        }
        UserAction::CutAndPaste(cells, to, into) => {
            let (cut, into) = (document.cut(id, *cells)?, into.get(&sheets));
            return document.paste(into, CellRange::cell(*to), &cut);
        }
        UserAction::Undo => return document.undo().map_err(EditError::Broken),
        UserAction::Redo => return document.redo().map_err(EditError::Broken),
    };
    document.apply_action(id, &action)
}

/// Cell contents, styles and notes, keyed by sheet and by row and column id.
type Contents = BTreeMap<(SheetId, String), String>;

/// Returns all content entered by users. The result also includes an entry with an empty key for each sheet.
fn contents(document: &SheetDocument) -> Contents {
    let mut contents = Contents::new();
    for sheet in document.workbook().sheets() {
        let id = |key: CellKey| format!("{}:{}", sheet.stored_row(key), sheet.cols().id(key.col));
        let mut put = |key: String, text: String| contents.insert((sheet.id().clone(), key), text);
        put(String::new(), String::new());
        for (key, cell) in sheet.cells() {
            let text = match cell {
                // When undo moves rows, other users' references may get new endpoints.
                Cell::Formula(stored) => tokenize(stored)
                    .map(|piece| if let StoredToken::Text(text) = piece { text } else { "·" })
                    .collect(),
                other => format!("{other:?}"),
            };
            put(id(key), text);
        }
        for (key, style) in sheet.styles.iter() {
            put(format!("style of {}", id(key)), style.to_json());
        }
        for (key, note) in &sheet.notes {
            for (author, text) in note {
                put(format!("note of {} by {author}", id(*key)), text.to_string());
            }
        }
    }
    contents
}

/// Returns the keys whose contents differ. Only sheets that exist in both documents are compared.
fn differing_keys<'c>(one: &'c Contents, other: &'c Contents) -> impl Iterator<Item = &'c (SheetId, String)> {
    let has = |contents: &Contents, sheet: &SheetId| contents.contains_key(&(sheet.clone(), String::new()));
    let changed = one.iter().filter(move |(key, text)| other.get(*key) != Some(*text)).map(|(key, _)| key);
    let new = other.keys().filter(move |key| !one.contains_key(*key));
    changed.chain(new).filter(move |(sheet, _)| has(one, sheet) && has(other, sheet))
}

/// The author of an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Writer {
    Person(usize),
    /// A user on another replica.
    Elsewhere,
    /// The entry was restored by an undo, so its author is unknown.
    Unknown,
}

struct Replica {
    document: SheetDocument,
    /// Remote updates still in flight.
    underway: Vec<Vec<u8>>,
    writers: BTreeMap<(SheetId, String), Writer>,
}

impl Replica {
    /// Performs a user's action and returns the updates to broadcast.
    fn act(&mut self, person: usize, sheet: Index, act: &UserAction) -> Vec<Vec<u8>> {
        self.document.set_author(AuthorId(person as u64));
        let before = contents(&self.document);
        let edit = match perform(&mut self.document, sheet, act) {
            Ok(edit) => edit,
            Err(
                EditError::Name
                | EditError::Last
                | EditError::Beyond
                | EditError::Merged
                | EditError::Filtered
                | EditError::TooLarge,
            ) => SheetEdit::default(),
            Err(other) => panic!("{act:?}: {other}"),
        };
        let after = contents(&self.document);
        let goes = matches!(act, UserAction::Undo | UserAction::Redo);
        for key in differing_keys(&before, &after) {
            let writer = self.writers.get(key).copied().unwrap_or(Writer::Unknown);
            assert!(
                !goes || writer == Writer::Unknown || writer == Writer::Person(person),
                "{act:?} by {person} changes {key:?} of {writer:?}: {:?}, {:?}",
                before.get(key),
                after.get(key),
            );
            self.writers.insert(key.clone(), if goes { Writer::Unknown } else { Writer::Person(person) });
        }
        assert!(
            !edit.updates.is_empty() || before == after,
            "{act:?} changed the document without producing an update"
        );
        edit.updates
    }

    fn receive(&mut self, updates: &[Vec<u8>]) {
        let before = contents(&self.document);
        let updates: Vec<&[u8]> = updates.iter().map(Vec::as_slice).collect();
        let (_, results) = self.document.apply(&updates);
        assert!(results.iter().all(Result::is_ok), "{results:?}");
        for key in differing_keys(&before, &contents(&self.document)) {
            self.writers.insert(key.clone(), Writer::Elsewhere);
        }
    }
}

/// Compares the visible state, printing only the differences.
#[track_caller]
fn assert_same(one: &[String], other: &[String], after: &str) {
    let different: Vec<_> = one.iter().zip(other).filter(|(one, other)| one != other).collect();
    assert!(one.len() == other.len() && different.is_empty(), "after {after}: {different:#?}");
}

fn run_steps(steps: Vec<Step>) {
    let replica = |client| Replica {
        document: SheetDocument::new(client).unwrap(),
        underway: Vec::new(),
        writers: BTreeMap::new(),
    };
    let mut all = [1, 2, 3].map(replica);
    let (middle, mut version) = (steps.len() / 2, genesis::genesis());
    for (at, step) in steps.into_iter().enumerate() {
        if at == middle {
            // A real version is a prefix of the log, so it never refers to a row that has not arrived.
            let mut complete = SheetDocument::new(98).unwrap();
            all.iter()
                .for_each(|replica| _ = complete.apply(&[&replica.document.document().snapshot().unwrap()]));
            version = complete.document().snapshot().unwrap();
        }
        match step {
            Step::Acts(person, sheet, act, again) => {
                let from = REPLICAS[person];
                let here = &mut all[from];
                let before = again.then(|| visible_state(&here.document));
                // Otherwise, an action that changes nothing could still send updates.
                let mut settled = SheetEdit::default();
                if again {
                    here.document.settle(&mut settled).unwrap();
                }
                let mut updates = here.act(person, sheet, &act);
                if let Some(before) = before.filter(|_| !matches!(act, UserAction::Undo | UserAction::Redo)) {
                    let after = visible_state(&here.document);
                    if updates.is_empty() {
                        assert_same(&after, &before, &format!("{act:?}, which sent nothing"));
                    } else {
                        updates.extend(here.act(person, sheet, &UserAction::Undo));
                        assert_same(&visible_state(&here.document), &before, &format!("undo of {act:?}"));
                        updates.extend(here.act(person, sheet, &UserAction::Redo));
                        assert_same(&visible_state(&here.document), &after, &format!("redo of {act:?}"));
                    }
                }
                for (_, other) in all.iter_mut().enumerate().filter(|(to, _)| *to != from) {
                    other.underway.extend(settled.updates.iter().chain(&updates).cloned());
                }
            }
            Step::Arrive(to, which) => {
                let Replica { underway, .. } = &mut all[to];
                let take = |which: Index| {
                    (!underway.is_empty()).then(|| underway.swap_remove(which.index(underway.len())))
                };
                let arrived: Vec<Vec<u8>> = which.into_iter().filter_map(take).collect();
                all[to].receive(&arrived);
            }
            Step::Sync(from, to) => {
                let known = all[to].document.document().state_vector();
                let delta = all[from].document.document().encode_since(&known).unwrap();
                all[to].receive(&[delta]);
            }
        }
    }
    for replica in &mut all {
        // Deliver the newest first.
        let underway: Vec<Vec<u8>> = std::mem::take(&mut replica.underway).into_iter().rev().collect();
        underway.chunks(7).for_each(|updates| replica.receive(updates));
        assert_eq!(replica.document.document().pending_count(), 0);
    }
    let first = visible_state(&all[0].document);
    for replica in &all {
        assert_same(&visible_state(&replica.document), &first, "all updates");
        let again = SheetDocument::load(99, &replica.document.document().snapshot().unwrap()).unwrap();
        assert_same(&visible_state(&again), &first, "the document was read anew");
        let unmerged = Workbook::from_state(&replica.document.document().snapshot().unwrap()).unwrap();
        assert_same(&visible_workbook_state(&unmerged), &first, "it was read without the merge engine");
    }
    // Restoring a version takes effect for all users, and can be reversed by restoring the preceding version.
    let last = all[0].document.document().snapshot().unwrap();
    for version in [version, last].map(|state| SheetDocument::load(99, &state).unwrap()) {
        let updates = all[1].document.restore(&version).unwrap().updates;
        all[2].receive(&updates);
        all[1..].iter().for_each(|replica| {
            assert_same(&visible_state(&replica.document), &visible_state(&version), "a restore")
        });
    }
}

fn config(cases: u32) -> ProptestConfig {
    ProptestConfig { cases, max_shrink_iters: 2_000, source_file: Some(file!()), ..ProptestConfig::default() }
}

/// Runs a third of 120 cases (10,000 in a deep run), so that three tests can run in parallel. `proptest!`
/// would give all three the same seed.
fn check_convergence(part: u64) {
    let config = ProptestConfig { rng_seed: RngSeed::Fixed(test_seed() + part), ..config(cases(40, 3_334)) };
    let outcome = TestRunner::new(config).run(&round(), |steps| {
        run_steps(steps);
        Ok(())
    });
    outcome.unwrap();
}

#[test]
fn four_concurrent_users_converge_1() {
    check_convergence(1);
}

#[test]
fn four_concurrent_users_converge_2() {
    check_convergence(2);
}

#[test]
fn four_concurrent_users_converge_3() {
    check_convergence(3);
}

proptest! {
    #![proptest_config(config(cases(20, 1_000)))]
    #[test]
    fn edits_by_a_single_user_cause_no_conflicts(acts in prop::collection::vec((any::<Index>(), user_action()), 30)) {
        let [mut ana, mut ben] = [1, 2].map(|client| SheetDocument::new(client).unwrap());
        for (sheet, act) in &acts {
            if let Ok(edit) = perform(&mut ana, *sheet, act) {
                assert_eq!(deliver(&edit, &mut ben), [], "{act:?}");
            }
        }
    }

    #[test]
    fn single_user_can_undo_and_redo_every_action(acts in prop::collection::vec((any::<Index>(), user_action()), 30)) {
        let mut document = SheetDocument::new(1).unwrap();
        let mut states = vec![visible_state(&document)];
        for (sheet, act) in acts.iter().filter(|(_, act)| !matches!(act, UserAction::Undo | UserAction::Redo)) {
            if perform(&mut document, *sheet, act).is_ok_and(|edit| !edit.updates.is_empty()) {
                states.push(visible_state(&document));
            }
        }
        let back = states.iter().rev().skip(1).map(|state| (UserAction::Undo, state));
        let forth = states.iter().skip(1).map(|state| (UserAction::Redo, state));
        for (act, state) in back.clone().chain(forth).chain(back) {
            assert!(!perform(&mut document, acts[0].0, &act).unwrap().is_partial);
            assert_same(&visible_state(&document), state, &format!("{act:?}"));
        }
    }
}
