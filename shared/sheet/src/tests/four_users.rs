//! Random actions of four people on one document. Two of them have replicas of their own, like windows. The
//! other two edit through one replica, like browsers at a service. Updates arrive late, and in any order.
//!
//! - In the end, all of them see the same.
//! - Undo takes back the whole last action, and no content of others.
//! - An action that is refused changes nothing.

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::RngSeed;
use rustidocs_runtime::testing::cases;
use shared::limits::{SHEET_COLS_MAX, SHEET_ROWS_MAX};

use super::{at, deliver, range, seen, seen_in};
use crate::action::{DimensionRange, FontStyle};
use crate::data::search::{Query, Replacement};
use crate::document::genesis;
use crate::formula::stored::{Piece, pieces};
use crate::style::rules::{Operand, Rule, Test};
use crate::style::{Align, Border, BorderLine};
use crate::*;

/// The replica of each person.
const REPLICAS: [usize; 4] = [0, 1, 2, 2];

/// Most sheets that people add.
const SHEETS: usize = 4;

/// One action of a person: an [`Action`], or one that windows and browsers make of several calls.
#[derive(Debug, Clone)]
enum Act {
    Does(Action),
    RemoveRule(Index),
    ChangeChart(Index, Box<ChartChange>),
    DeleteChart(Index),
    /// Leaves out some of the rows below the first one of a range.
    Filter(CellRange, Vec<bool>),
    Undelete(Axis),
    MoveSheet(usize),
    CopyAndPaste(CellRange, Position),
    /// Pastes cut cells into the sheet with this number.
    CutAndPaste(CellRange, Position, Index),
    Undo,
    Redo,
}

#[derive(Debug, Clone)]
enum Step {
    /// A person does something in one of the sheets. If the flag is true, they undo and redo it.
    Acts(usize, Index, Act, bool),
    /// A replica gets some of the updates that are on the way to it.
    Arrive(usize, Vec<Index>),
    /// A replica gets everything that another one knows.
    Sync(usize, usize),
}

/// Returns a row, sometimes near the end of the shared array of a new sheet, or after it.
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

fn lines() -> impl Strategy<Value = DimensionRange> {
    (axis(), row(), 1..3usize).prop_map(|(axis, at, count)| DimensionRange { axis, at, count })
}

fn typed() -> impl Strategy<Value = String> {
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

fn look() -> impl Strategy<Value = StyleChange> {
    let line = Some(Border { line: BorderLine::Double, color: None });
    select(vec![
        StyleChange::Fill(Some("#fbd5d5".into())),
        StyleChange::Color(None),
        StyleChange::Align(Some(Align::Center)),
        StyleChange::Wrap(true),
        StyleChange::Number(Some("0.00".into())),
        StyleChange::Borders(Sides::All, line.clone()),
        StyleChange::Borders(Sides::Outer, line),
        StyleChange::Borders(Sides::Inner, None),
        StyleChange::Clear,
    ])
}

/// Random actions on cells.
fn on_cells() -> impl Strategy<Value = Action> {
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
        Action::Autofill(from, into, copies)
    });
    let replaced = (select(vec!["1", "x", "A"]), select(vec!["2", "", "B"]), any::<bool>());
    let replaced = replaced.prop_map(|(text, with, formulas)| {
        let query = Query { text: text.into(), formulas, all_sheets: formulas, ..Query::default() };
        Action::Replace(Replacement { query, with: with.into(), only: None, cells_max: 1_000 })
    });
    prop_oneof![
        12 => (cell(), typed()).prop_map(|(at, text)| Action::Type(at, text)),
        1 => cells().prop_map(Action::Clear),
        1 => (cells(), axis()).prop_map(|(cells, axis)| Action::Fill(cells, axis)),
        2 => continued,
        1 => replaced,
        1 => (cell(), cell(), font)
            .prop_map(|(active, extent, font)| Action::Toggle(Selection { active, extent }, font)),
        3 => (cells(), look()).prop_map(|(cells, look)| Action::Format(cells, look)),
        2 => cells().prop_map(Action::Merge),
        1 => cells().prop_map(Action::Unmerge),
        1 => (cells(), select(rules)).prop_map(|(cells, rule)| Action::AddRule(cells, Box::new(rule))),
        2 => (cell(), select(vec!["Ana", "Ben"]), select(vec!["why?", "so", ""]))
            .prop_map(|(at, author, text)| Action::Note(at, author.into(), text.into())),
        1 => cells().prop_map(Action::DeleteNotes),
        1 => (cells(), select(vec!["yes, no", "=A1:A4", ""]), any::<bool>())
            .prop_map(|(cells, source, strict)| Action::Validate { range: cells, source: source.into(), strict }),
        1 => cells().prop_map(|cells| Action::NameCells(cells, "Rate".into())),
        1 => select(vec!["=B2", "=A1:A4", ""]).prop_map(|it| Action::DefineName("Rate".into(), it.into())),
        1 => cells().prop_map(|cells| Action::Chart(ChartAction::Insert(cells))),
    ]
}

/// Random actions on rows, columns and sheets.
fn on_lines() -> impl Strategy<Value = Action> {
    let sorted = (row(), 2..6usize, 0..4usize, 0..4usize).prop_flat_map(|(row, rows, col, cols)| {
        let order = Just((row..row + rows).collect::<Vec<usize>>()).prop_shuffle();
        order.prop_map(move |order| Action::Sort(range(row, col, row + rows - 1, col + cols), order))
    });
    prop_oneof![
        4 => lines().prop_map(Action::Insert),
        4 => lines().prop_map(Action::Delete),
        2 => lines().prop_map(Action::Hide),
        1 => lines().prop_map(Action::Show),
        2 => (lines(), prop::bool::weighted(0.7)).prop_map(|(lines, grouped)| Action::Group(lines, grouped)),
        1 => (lines(), any::<bool>()).prop_map(|(lines, collapsed)| Action::Collapse(lines, collapsed)),
        1 => (lines(), 10.0..90.0f64).prop_map(|(lines, pixels)| Action::Resize(lines, pixels)),
        4 => (lines(), row()).prop_map(|(lines, to)| Action::Move(lines, to)),
        2 => (axis(), 0..4usize).prop_map(|(axis, count)| Action::Freeze(axis, count)),
        5 => sorted,
        1 => Just(Action::AddSheet),
        1 => select(vec!["Alpha", "Beta", "Sheet2"]).prop_map(|name| Action::RenameSheet(name.into())),
        1 => Just(Action::DeleteSheet),
    ]
}

fn act() -> impl Strategy<Value = Act> {
    let index = any::<Index>;
    let chart = (select(vec!["Sales", ""]), proptest::option::of(cells()), proptest::option::of(cell()));
    let chart = chart.prop_map(|(title, data, at)| ChartChange {
        title: Some(title.into()),
        data,
        at,
        ..ChartChange::default()
    });
    prop_oneof![
        30 => on_cells().prop_map(Act::Does),
        20 => on_lines().prop_map(Act::Does),
        1 => index().prop_map(Act::RemoveRule),
        1 => (index(), chart).prop_map(|(which, change)| Act::ChangeChart(which, Box::new(change))),
        1 => index().prop_map(Act::DeleteChart),
        3 => (cells(), prop::collection::vec(any::<bool>(), 0..5))
            .prop_map(|(cells, hidden)| Act::Filter(cells, hidden)),
        1 => axis().prop_map(Act::Undelete),
        1 => (0..3usize).prop_map(Act::MoveSheet),
        2 => (cells(), cell()).prop_map(|(cells, to)| Act::CopyAndPaste(cells, to)),
        3 => (cells(), cell(), index()).prop_map(|(cells, to, sheet)| Act::CutAndPaste(cells, to, sheet)),
        5 => Just(Act::Undo),
        2 => Just(Act::Redo),
    ]
}

fn round() -> impl Strategy<Value = Vec<Step>> {
    let (replica, person) = (0..3usize, 0..REPLICAS.len());
    let step = prop_oneof![
        12 => (person, any::<Index>(), act(), prop::bool::weighted(0.2))
            .prop_map(|(person, sheet, act, again)| Step::Acts(person, sheet, act, again)),
        5 => (replica.clone(), prop::collection::vec(any::<Index>(), 1..6))
            .prop_map(|(to, which)| Step::Arrive(to, which)),
        1 => (replica.clone(), replica).prop_map(|(from, to)| Step::Sync(from, to)),
    ];
    prop::collection::vec(step, 80)
}

/// The n-th of these ids.
fn nth<T: ToString>(ids: impl Iterator<Item = T>, which: Index) -> Option<String> {
    let ids: Vec<String> = ids.map(|id| id.to_string()).collect();
    (!ids.is_empty()).then(|| which.get(&ids).clone())
}

fn perform(document: &mut SheetDocument, sheet: Index, act: &Act) -> Result<Edit, EditError> {
    let sheets: Vec<SheetId> = document.workbook().sheets().iter().map(|sheet| sheet.id().clone()).collect();
    let id = sheet.get(&sheets);
    let here = document.workbook().sheet(id).unwrap();
    let action = match act {
        Act::Does(Action::AddSheet) if sheets.len() >= SHEETS => return Ok(Edit::default()),
        Act::Does(action) => action.clone(),
        Act::RemoveRule(which) => match nth(here.rules().iter().map(|rule| &rule.id), *which) {
            Some(rule) => Action::RemoveRule(rule),
            None => return Ok(Edit::default()),
        },
        Act::ChangeChart(which, _) | Act::DeleteChart(which) => {
            match (nth(here.charts().map(|(id, _)| id), *which), act) {
                (None, _) => return Ok(Edit::default()),
                (Some(chart), Act::ChangeChart(_, change)) => {
                    Action::Chart(ChartAction::Change(chart, change.clone()))
                }
                (Some(chart), _) => Action::Chart(ChartAction::Delete(chart)),
            }
        }
        Act::Filter(cells, hidden) => {
            let line = |axis, at| here.dimension(axis).at(at).unwrap();
            let cols = (line(Axis::Col, cells.first_col), line(Axis::Col, cells.last_col));
            let conditions = [(cols.0, Condition::Filled)].into();
            let filter = Filter { header: line(Axis::Row, cells.first_row), cols, conditions };
            let rows = (cells.first_row + 1..).zip(hidden).filter(|(_, is_hidden)| **is_hidden);
            let hidden_rows = rows.map(|(row, _)| line(Axis::Row, row)).collect();
            Action::Filter((!hidden.is_empty()).then_some(filter), hidden_rows)
        }
        Act::Undelete(axis) => {
            let gone: Vec<DimensionKey> = here.dimension(*axis).deleted().take(2).collect();
            return document.undelete_dimension(id, *axis, &gone);
        }
        Act::MoveSheet(to) => return document.move_sheet(id, *to),
        Act::CopyAndPaste(cells, to) => {
            let copied = document.copy(id, *cells)?;
            return document.paste(id, CellRange::cell(*to), &copied);
        }
        Act::CutAndPaste(cells, to, into) => {
            let (cut, into) = (document.cut(id, *cells)?, into.get(&sheets));
            return document.paste(into, CellRange::cell(*to), &cut);
        }
        Act::Undo => return document.undo().map_err(EditError::Broken),
        Act::Redo => return document.redo().map_err(EditError::Broken),
    };
    document.act(id, &action)
}

/// Content of cells, their styles and their notes, by sheet and by the ids of their lines.
type Contents = BTreeMap<(SheetId, String), String>;

/// Returns what people have written. Each sheet has an entry with an empty key.
fn contents(document: &SheetDocument) -> Contents {
    let mut contents = Contents::new();
    for sheet in document.workbook().sheets() {
        let id = |key: CellKey| format!("{}:{}", sheet.stored_row(key), sheet.cols().id(key.col));
        let mut put = |key: String, text: String| contents.insert((sheet.id().clone(), key), text);
        put(String::new(), String::new());
        for (key, cell) in sheet.cells() {
            let text = match cell {
                // When undo moves rows, the references of others may get new ends.
                Cell::Formula(stored) => pieces(stored)
                    .into_iter()
                    .map(|piece| if let Piece::Text(text) = piece { text } else { "·" })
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

/// Returns the keys of different contents in sheets that are in both documents.
fn different<'c>(one: &'c Contents, other: &'c Contents) -> impl Iterator<Item = &'c (SheetId, String)> {
    let has = |contents: &Contents, sheet: &SheetId| contents.contains_key(&(sheet.clone(), String::new()));
    let changed = one.iter().filter(move |(key, text)| other.get(*key) != Some(*text)).map(|(key, _)| key);
    let new = other.keys().filter(move |key| !one.contains_key(*key));
    changed.chain(new).filter(move |(sheet, _)| has(one, sheet) && has(other, sheet))
}

/// The author of a content.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Writer {
    Person(usize),
    /// Somebody at another replica.
    Elsewhere,
    /// Undo brought it back. Its author may be anybody.
    Unknown,
}

struct Replica {
    document: SheetDocument,
    /// Updates of others that have not arrived yet.
    underway: Vec<Vec<u8>>,
    writers: BTreeMap<(SheetId, String), Writer>,
}

impl Replica {
    /// A person acts. Returns the updates for the others.
    fn act(&mut self, person: usize, sheet: Index, act: &Act) -> Vec<Vec<u8>> {
        self.document.act_for(AuthorId(person as u64));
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
            ) => Edit::default(),
            Err(other) => panic!("{act:?}: {other}"),
        };
        let after = contents(&self.document);
        let goes = matches!(act, Act::Undo | Act::Redo);
        for key in different(&before, &after) {
            let writer = self.writers.get(key).copied().unwrap_or(Writer::Unknown);
            assert!(
                !goes || writer == Writer::Unknown || writer == Writer::Person(person),
                "{act:?} by {person} changes {key:?} of {writer:?}: {:?}, {:?}",
                before.get(key),
                after.get(key),
            );
            self.writers.insert(key.clone(), if goes { Writer::Unknown } else { Writer::Person(person) });
        }
        assert!(!edit.updates.is_empty() || before == after, "{act:?} changes something in silence");
        edit.updates
    }

    fn receive(&mut self, updates: &[Vec<u8>]) {
        let before = contents(&self.document);
        let updates: Vec<&[u8]> = updates.iter().map(Vec::as_slice).collect();
        let (_, results) = self.document.apply(&updates);
        assert!(results.iter().all(Result::is_ok), "{results:?}");
        for key in different(&before, &contents(&self.document)) {
            self.writers.insert(key.clone(), Writer::Elsewhere);
        }
    }
}

/// Compares what people see. Only the parts that differ are printed.
#[track_caller]
fn assert_same(one: &[String], other: &[String], after: &str) {
    let different: Vec<_> = one.iter().zip(other).filter(|(one, other)| one != other).collect();
    assert!(one.len() == other.len() && different.is_empty(), "after {after}: {different:#?}");
}

fn people_work(steps: Vec<Step>) {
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
                let before = again.then(|| seen(&here.document));
                let mut updates = here.act(person, sheet, &act);
                if let Some(before) = before.filter(|_| !matches!(act, Act::Undo | Act::Redo)) {
                    let after = seen(&here.document);
                    if updates.is_empty() {
                        assert_same(&after, &before, &format!("{act:?}, which sent nothing"));
                    } else {
                        updates.extend(here.act(person, sheet, &Act::Undo));
                        assert_same(&seen(&here.document), &before, &format!("undo of {act:?}"));
                        updates.extend(here.act(person, sheet, &Act::Redo));
                        assert_same(&seen(&here.document), &after, &format!("redo of {act:?}"));
                    }
                }
                for (_, other) in all.iter_mut().enumerate().filter(|(to, _)| *to != from) {
                    other.underway.extend(updates.iter().cloned());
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
                let news = all[from].document.document().encode_since(&known).unwrap();
                all[to].receive(&[news]);
            }
        }
    }
    for replica in &mut all {
        // The latest ones come first.
        let underway: Vec<Vec<u8>> = std::mem::take(&mut replica.underway).into_iter().rev().collect();
        underway.chunks(7).for_each(|updates| replica.receive(updates));
        assert_eq!(replica.document.document().waiting().count(), 0);
    }
    let first = seen(&all[0].document);
    for replica in &all {
        assert_same(&seen(&replica.document), &first, "all updates");
        let again = SheetDocument::load(99, &replica.document.document().snapshot().unwrap()).unwrap();
        assert_same(&seen(&again), &first, "the document was read anew");
        let unmerged = Workbook::of_state(&replica.document.document().snapshot().unwrap()).unwrap();
        assert_same(&seen_in(&unmerged), &first, "it was read without the merge engine");
    }
    // A version comes back for everybody, and so does the one before that restore.
    let last = all[0].document.document().snapshot().unwrap();
    for version in [version, last].map(|state| SheetDocument::load(99, &state).unwrap()) {
        let updates = all[1].document.restore(&version).unwrap().updates;
        all[2].receive(&updates);
        all[1..]
            .iter()
            .for_each(|replica| assert_same(&seen(&replica.document), &seen(&version), "a restore"));
    }
}

/// Three tests run in parallel: together 120 rounds, and 10,000 in a deep run. Every day the rounds are the
/// same, so a change that breaks one is found at once. A deep run has new ones.
fn config(seed: u64) -> ProptestConfig {
    ProptestConfig {
        cases: cases(40, 3_334),
        max_shrink_iters: 2_000,
        rng_seed: cases(RngSeed::Fixed(seed), RngSeed::Random),
        ..ProptestConfig::default()
    }
}

proptest! {
    #![proptest_config(config(1))]
    #[test]
    fn four_people_who_do_everything_at_once_see_the_same_1(steps in round()) { people_work(steps); }
}

proptest! {
    #![proptest_config(config(2))]
    #[test]
    fn four_people_who_do_everything_at_once_see_the_same_2(steps in round()) { people_work(steps); }
}

proptest! {
    #![proptest_config(config(3))]
    #[test]
    fn four_people_who_do_everything_at_once_see_the_same_3(steps in round()) { people_work(steps); }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(20, 1_000), ..config(4) })]
    #[test]
    fn a_single_editor_causes_no_conflicts(acts in prop::collection::vec((any::<Index>(), act()), 30)) {
        let [mut ana, mut ben] = [1, 2].map(|client| SheetDocument::new(client).unwrap());
        for (sheet, act) in &acts {
            if let Ok(edit) = perform(&mut ana, *sheet, act) {
                assert_eq!(deliver(&edit, &mut ben), [], "{act:?}");
            }
        }
    }

    #[test]
    fn one_person_undoes_and_redoes_every_action(acts in prop::collection::vec((any::<Index>(), act()), 30)) {
        let mut document = SheetDocument::new(1).unwrap();
        let mut states = vec![seen(&document)];
        for (sheet, act) in acts.iter().filter(|(_, act)| !matches!(act, Act::Undo | Act::Redo)) {
            if perform(&mut document, *sheet, act).is_ok_and(|edit| !edit.updates.is_empty()) {
                states.push(seen(&document));
            }
        }
        let back = states.iter().rev().skip(1).map(|state| (Act::Undo, state));
        let forth = states.iter().skip(1).map(|state| (Act::Redo, state));
        for (act, state) in back.clone().chain(forth).chain(back) {
            assert!(!perform(&mut document, acts[0].0, &act).unwrap().is_partial);
            assert_same(&seen(&document), state, &format!("{act:?}"));
        }
    }
}
