//! Tests for multi-user spreadsheet editing.

mod four_users;
mod moves;
mod sorts;
mod undo;

use std::collections::BTreeMap;

use rustidocs_document::ApplyOutcome;
use rustidocs_document::update::{UpdateChunks, UpdateLimits};

use super::*;
use crate::data::validation;
use crate::document::genesis::FIRST_SHEET;
use crate::document::read;
use crate::exchange::csv;
use crate::formula;

pub(super) fn new_replicas(count: u64) -> Vec<SheetDocument> {
    (1..=count).map(|client| SheetDocument::new(client).unwrap()).collect()
}

pub(super) fn at(row: usize, col: usize) -> Position {
    Position { row, col }
}

pub(super) fn range(first_row: usize, first_col: usize, last_row: usize, last_col: usize) -> CellRange {
    CellRange { first_row, first_col, last_row, last_col }
}

/// Delivers an edit in many small chunks, the way a large edit is sent. Returns the resulting conflicts.
pub(super) fn deliver(edit: &SheetEdit, to: &mut SheetDocument) -> Vec<conflict::Conflict> {
    let cut =
        |update: &Vec<u8>| UpdateChunks::new(update.clone().into(), UpdateLimits::DOCUMENT, 300).unwrap();
    edit.updates.iter().flat_map(cut).for_each(|piece| _ = to.apply(&[&piece]));
    to.conflicts(&Locale::default()).conflicts
}

/// Number of rows or columns to check when comparing their order. This is more than the length of a new
/// sheet's shared array.
const SEEN: usize = 260;

/// Returns the input text of each cell in a range of the first sheet.
pub(super) fn inputs_in(document: &SheetDocument, range: CellRange) -> Vec<String> {
    let workbook = document.workbook();
    let sheet = workbook.sheet(FIRST_SHEET).unwrap();
    range.positions().map(|at| workbook.input_text(sheet, sheet.key_at(at.row, at.col).unwrap())).collect()
}

/// Returns everything a user sees, with formulas in display form.
pub(super) fn visible_state(document: &SheetDocument) -> Vec<String> {
    visible_workbook_state(document.workbook())
}

pub(super) fn visible_workbook_state(workbook: &Workbook) -> Vec<String> {
    let mut seen = Vec::new();
    for sheet in workbook.sheets() {
        seen.push(format!("sheet {} {}", sheet.id(), sheet.name()));
        for axis in [Axis::Row, Axis::Col] {
            let lines = sheet.dimension(axis);
            let shown = (0..SEEN).filter_map(|position| lines.at(position));
            let shown: Vec<_> = shown.map(|line| lines.id(line)).collect();
            seen.push(format!("{axis:?} {} {} {:?}", lines.len(), shown.join(" "), lines.groups()));
            seen.push(format!("{:?}", lines.iter_attributes()));
        }
        let mut cells = BTreeMap::new();
        for (key, at) in sheet.cells().filter_map(|(key, _)| Some((key, sheet.position(key)?))) {
            cells.insert(at, format!("{:?} {:?}", workbook.input_text(sheet, key), sheet.style(key)));
        }
        for Position { row, col } in range(0, 0, 12, 12).positions() {
            let style = sheet.key_at(row, col).and_then(|key| sheet.style(key));
            cells.entry((row, col)).or_insert_with(|| format!("{style:?}"));
        }
        seen.push(format!("{cells:?}"));
        seen.push(format!("{:?}", sheet.merges().collect::<Vec<_>>()));
        seen.push(format!("{:?} {:?}", sheet.rules(), sheet.notes_in(range(0, 0, SEEN, SEEN))));
        let chart = |(id, chart): (&str, &Chart)| {
            let place = (chart.range(sheet), chart.anchor_position(sheet), chart.size);
            format!("{id} {:?} {:?} {:?} {place:?}", chart.kind, chart.title, chart.layout)
        };
        seen.push(format!("{:?}", sheet.charts().map(chart).collect::<Vec<_>>()));
        let col = |(col, condition)| (sheet.cols().id(col).into_owned(), condition);
        let filter = |filter: Filter| {
            (filter.bounds(sheet), filter.conditions.into_iter().map(col).collect::<BTreeMap<_, _>>())
        };
        seen.push(format!("{:?}", sheet.shared_filter().map(filter)));
        seen.push(format!("{:?}", [Axis::Row, Axis::Col].map(|axis| sheet.dimension(axis).frozen_count())));
    }
    seen.push(format!("{:?}", workbook.names().collect::<Vec<_>>()));
    let list = |(id, list): (&String, &validation::DataValidation)| {
        let place =
            formula::resolve_range(&list.cells, workbook).map(|(sheet, range)| (sheet.id().clone(), range));
        format!("{id} {place:?} {} {}", workbook.validation_input(FIRST_SHEET, list), list.strict)
    };
    seen.push(format!("{:?}", workbook.validations.iter().map(list).collect::<Vec<_>>()));
    seen
}

fn sync(all: &mut [SheetDocument], from: usize, to: usize) {
    let delta = all[from].document().encode_since(&all[to].document().state_vector()).unwrap();
    let (_, results) = all[to].apply(&[&delta]);
    assert!(results.iter().all(Result::is_ok), "{results:?}");
}

pub(super) fn sync_all(all: &mut [SheetDocument]) {
    for _ in 0..2 {
        for to in 0..all.len() {
            for from in (0..all.len()).filter(|from| *from != to) {
                sync(all, from, to);
            }
        }
    }
}

#[test]
fn remote_edit_reports_which_cells_changed() {
    let mut all = new_replicas(2);
    let edit = all[0]
        .enter_inputs(FIRST_SHEET, &[(at(0, 0), "12"), (at(1, 0), "50%"), (at(2, 1), "=SUM(A1:A2)")])
        .unwrap();
    for update in &edit.updates {
        let (_, results) = all[1].apply(&[update]);
        assert_eq!(results, [Ok(ApplyOutcome::New)]);
    }
    let sheet = &all[1].workbook().sheets()[0];
    assert_eq!(sheet.cell_at(0, 0), Some(&Cell::Number(12.0)));
    assert_eq!(sheet.cell_at(1, 0), Some(&Cell::Number(0.5)));
    assert_eq!(sheet.style(sheet.key_at(1, 0).unwrap()).unwrap().number_format.as_deref(), Some("0%"));
    assert_eq!(all[1].workbook().input_text(sheet, sheet.key_at(2, 1).unwrap()), "=SUM(A1:A2)");
    let key = sheet.key_at(0, 0).unwrap();
    let edit = all[0].clear(FIRST_SHEET, range(0, 0, 0, 5)).unwrap();
    let (changes, _) = all[1].apply(&[&edit.updates[0]]);
    assert_eq!(changes, [WorkbookChange::Cells(FIRST_SHEET.into(), vec![key])]);
    assert_eq!(all[1].workbook().sheets()[0].cell(key), None);
}

#[test]
fn creating_a_spreadsheet_concurrently_yields_a_single_sheet() {
    let mut all = new_replicas(2);
    all[0].enter_input(FIRST_SHEET, at(0, 0), "ana").unwrap();
    all[1].enter_input(FIRST_SHEET, at(0, 1), "ben").unwrap();
    sync_all(&mut all);
    for person in &all {
        assert_eq!(
            csv::write(&person.workbook().sheets()[0], &[], ',', &mut 100, |row, col| {
                let sheet = &person.workbook().sheets()[0];
                person.workbook().input_text(sheet, sheet.key_at(row, col).unwrap())
            }),
            Ok("ana,ben\n".to_owned())
        );
    }
}

fn text(document: &SheetDocument, row: usize, col: usize) -> String {
    let sheet = &document.workbook().sheets()[0];
    sheet.key_at(row, col).map(|key| document.workbook().input_text(sheet, key)).unwrap_or_default()
}

fn stored_rows(document: &SheetDocument) -> usize {
    document.document().snapshot().unwrap().len()
}

#[test]
fn entire_grid_is_usable_but_only_nonempty_cells_are_stored() {
    let mut all = new_replicas(2);
    let empty = stored_rows(&all[0]);
    let (row, col) = (shared::limits::SHEET_ROWS_MAX - 1, shared::limits::SHEET_COLS_MAX - 1);
    all[0].enter_input(FIRST_SHEET, at(row, col), "ana").unwrap();
    all[1].enter_input(FIRST_SHEET, at(120, 30), "=SUM(A1:A1048576)&XFD1048576").unwrap();
    sync_all(&mut all);
    for person in &all {
        assert_eq!(text(person, row, col), "ana");
        assert_eq!(text(person, 120, 30), "=SUM(A1:A1048576)&XFD1048576");
        assert!(stored_rows(person) < empty + 300, "{} bytes", stored_rows(person) - empty);
    }
    assert_eq!(all[0].enter_input(FIRST_SHEET, at(row + 1, 0), "x"), Err(EditError::Beyond));
    assert_eq!(all[0].enter_input(FIRST_SHEET, at(0, col + 1), "x"), Err(EditError::Beyond));
    assert_eq!(
        all[0].insert_dimension(FIRST_SHEET, Axis::Row, 5, 1),
        Err(EditError::Beyond),
        "an insertion should not push a cell off the sheet"
    );
    assert_eq!(all[0].enter_input("nowhere", at(0, 0), "x"), Err(EditError::NoSheet));
}

#[test]
fn concurrent_inserts_between_implicit_rows_keep_their_positions() {
    let mut all = new_replicas(2);
    let rows: Vec<(Position, String)> = (0..400).map(|row| (at(row, 0), row.to_string())).collect();
    let rows: Vec<(Position, &str)> = rows.iter().map(|(at, text)| (*at, &text[..])).collect();
    all[0].enter_inputs(FIRST_SHEET, &rows).unwrap();
    sync_all(&mut all);
    for (person, row, text) in [(0, 300, "ana"), (1, 200, "ben")] {
        all[person].insert_dimension(FIRST_SHEET, Axis::Row, row, 1).unwrap();
        all[person].enter_input(FIRST_SHEET, at(row, 0), text).unwrap();
    }
    sync_all(&mut all);
    for person in &all {
        let around = |row: usize| [row - 1, row, row + 1].map(|row| text(person, row, 0));
        assert_eq!(around(200), ["199", "ben", "200"]);
        assert_eq!(around(301), ["299", "ana", "300"]);
        assert_eq!((text(person, 401, 0), text(person, 402, 0)), ("399".into(), String::new()));
    }
}

#[test]
fn rows_appended_by_older_clients_line_up_with_implicit_rows() {
    let mut all = new_replicas(2);
    all[0].enter_input(FIRST_SHEET, at(110, 0), "new").unwrap();
    all[1].enter_input(FIRST_SHEET, at(90, 0), "old").unwrap();
    // Simulate an older client that is unaware of implied rows.
    let mut edit = all[1].begin();
    let grown = all[1].mutate(&mut edit, |txn, sheets| {
        use yrs::{Array, Map, Out};
        let sheet = read::child_map(txn, sheets, FIRST_SHEET).unwrap();
        let Some(Out::YArray(rows)) = sheet.get(txn, key::ROWS) else { panic!("the sheet has no row array") };
        rows.insert_range(txn, 100, (100..120).map(|row| format!("r{row}")));
        rows.insert(txn, 105, "1-zz");
    });
    grown.unwrap();
    all[0].insert_dimension(FIRST_SHEET, Axis::Row, 50, 1).unwrap();
    sync_all(&mut all);
    all[0].insert_dimension(FIRST_SHEET, Axis::Row, 112, 1).unwrap();
    all[0].enter_input(FIRST_SHEET, at(300, 0), "further down").unwrap();
    all[0].insert_dimension(FIRST_SHEET, Axis::Row, 200, 1).unwrap();
    sync_all(&mut all);
    assert_eq!(visible_state(&all[0]), visible_state(&all[1]));
    for (row, is) in [(91, "old"), (113, "new"), (301, "further down")] {
        assert_eq!(text(&all[1], row, 0), is);
    }
}

#[test]
fn styling_whole_rows_or_columns_produces_small_updates() {
    let mut all = new_replicas(1);
    let (rows, cols) = (shared::limits::SHEET_ROWS_MAX - 1, shared::limits::SHEET_COLS_MAX - 1);
    all[0].restyle(FIRST_SHEET, range(3, 0, 3, 1), |style| style.italic = true).unwrap();
    all[0].restyle(FIRST_SHEET, range(4, 0, 4, cols), |style| style.underline = true).unwrap();
    let before = stored_rows(&all[0]);
    all[0].restyle(FIRST_SHEET, range(1, 0, rows, 0), |style| style.bold = true).unwrap();
    let looks = |document: &SheetDocument, row: usize, col: usize| {
        let sheet = &document.workbook().sheets()[0];
        let style = sheet.style(sheet.key_at(row, col).unwrap()).cloned().unwrap_or_default();
        (style.bold, style.italic, style.underline)
    };
    let shown = |document: &SheetDocument| {
        [(0, 0), (1, 0), (3, 0), (4, 0), (rows, 0), (3, 1), (4, 1), (9, 1)]
            .map(|(row, col)| looks(document, row, col))
    };
    let (bold, italic, underline) = ((true, false, false), (false, true, false), (false, false, true));
    let (bold_italic, bold_underline) = ((true, true, false), (true, false, true));
    let none = (false, false, false);
    let column = [none, bold, bold_italic, bold_underline, bold, italic, underline, none];
    assert_eq!(shown(&all[0]), column);
    all[0].restyle(FIRST_SHEET, range(0, 0, rows, cols), |style| style.bold = true).unwrap();
    let whole = [bold, bold, bold_italic, bold_underline, bold, bold_italic, bold_underline, bold];
    assert_eq!(shown(&all[0]), whole);
    all[0].undo().unwrap();
    assert_eq!(shown(&all[0]), column);
    all[0].redo().unwrap();
    let again = SheetDocument::load(9, &all[0].document().snapshot().unwrap()).unwrap();
    assert_eq!(shown(&again), whole);
    assert!(stored_rows(&all[0]) < before + 600, "{} bytes", stored_rows(&all[0]) - before);
}

#[test]
fn deleting_and_hiding_produce_small_updates() {
    let mut all = new_replicas(1);
    let document = &mut all[0];
    document
        .enter_inputs(FIRST_SHEET, &[(at(0, 0), "=A31"), (at(1, 0), "=SUM(A5:A1048576)"), (at(9, 0), "9")])
        .unwrap();
    let before = stored_rows(document);
    document.delete_dimension(FIRST_SHEET, Axis::Row, 20, shared::limits::SHEET_ROWS_MAX - 20).unwrap();
    assert_eq!((text(document, 0, 0), text(document, 9, 0)), ("=#REF!".into(), "9".into()));
    assert!(stored_rows(document) < before + 500, "{} bytes", stored_rows(document) - before);
    document.undo().unwrap();
    document.insert_dimension(FIRST_SHEET, Axis::Row, 15, 2).unwrap();
    assert_eq!(text(document, 0, 0), "=A33", "a reference to an empty cell should also be adjusted");
    document.undo().unwrap();
    assert_eq!((text(document, 0, 0), text(document, 1, 0)), ("=A31".into(), "=SUM(A5:A1048576)".into()));
    document.hide_dimension(FIRST_SHEET, Axis::Row, 300, 2, true).unwrap();
    document.hide_dimension(FIRST_SHEET, Axis::Row, 0, shared::limits::SHEET_ROWS_MAX, false).unwrap();
    assert_eq!(document.workbook().sheets()[0].rows().iter_attributes(), []);
    assert_eq!(
        document.hide_dimension(FIRST_SHEET, Axis::Row, 300, shared::limits::SHEET_ROWS_MAX, true),
        Err(EditError::TooLarge)
    );
}

#[test]
fn concurrent_moves_do_not_duplicate_a_row() {
    let mut all = new_replicas(3);
    all[0].enter_input(FIRST_SHEET, at(5, 0), "moved").unwrap();
    sync_all(&mut all);
    all[0].move_dimension(FIRST_SHEET, Axis::Row, 5, 1, 0).unwrap();
    all[1].move_dimension(FIRST_SHEET, Axis::Row, 5, 1, 10).unwrap();
    all[2].enter_input(FIRST_SHEET, at(5, 1), "edited").unwrap();
    assert_eq!(all[0].workbook().sheets()[0].cell_at(0, 0), Some(&Cell::Text("moved".into())));
    assert_eq!(all[1].workbook().sheets()[0].cell_at(9, 0), Some(&Cell::Text("moved".into())));
    sync_all(&mut all);
    for person in &all {
        let sheet = &person.workbook().sheets()[0];
        assert_eq!(sheet.cell_at(0, 0), Some(&Cell::Text("moved".into())));
        assert_eq!(sheet.cell_at(0, 1), Some(&Cell::Text("edited".into())));
    }
}

#[test]
fn undo_reverts_only_local_edits() {
    let mut all = new_replicas(2);
    all[0].enter_input(FIRST_SHEET, at(0, 0), "1").unwrap();
    all[0].enter_input(FIRST_SHEET, at(0, 0), "2").unwrap();
    sync(&mut all, 0, 1);
    all[1].enter_input(FIRST_SHEET, at(0, 1), "other").unwrap();
    sync(&mut all, 1, 0);
    let edit = all[0].undo().unwrap();
    assert_eq!(edit.updates.len(), 1);
    let sheet = &all[0].workbook().sheets()[0];
    assert_eq!(sheet.cell_at(0, 0), Some(&Cell::Number(1.0)));
    assert_eq!(sheet.cell_at(0, 1), Some(&Cell::Text("other".into())));
    all[1].apply(&[&edit.updates[0]]);
    assert_eq!(visible_state(&all[0]), visible_state(&all[1]));
    all[0].redo().unwrap();
    assert_eq!(all[0].workbook().sheets()[0].cell_at(0, 0), Some(&Cell::Number(2.0)));
}

#[test]
fn paste_adjusts_copied_formulas() {
    let mut document = new_replicas(1).remove(0);
    document
        .enter_inputs(FIRST_SHEET, &[(at(0, 0), "1"), (at(0, 1), "=A1*$A$1"), (at(1, 0), "a\tb")])
        .unwrap();
    document.restyle(FIRST_SHEET, range(0, 0, 0, 0), |style| style.bold = true).unwrap();
    let copied = document.copy(FIRST_SHEET, range(0, 0, 1, 1)).unwrap();
    document.paste(FIRST_SHEET, range(3, 2, 3, 2), &copied).unwrap();
    assert_eq!(inputs_in(&document, range(3, 2, 4, 3)), ["1", "=C4*$A$1", "a\tb", ""]);
    let sheet = &document.workbook().sheets()[0];
    assert!(sheet.style(sheet.key_at(3, 2).unwrap()).unwrap().bold);
    document.paste_text(FIRST_SHEET, range(10, 0, 10, 0), "x\t2\r\n\t=A1\n").unwrap();
    assert_eq!(inputs_in(&document, range(10, 0, 11, 1)), ["x", "2", "", "=A1"]);
}

#[test]
fn empty_sheet_exports_empty_csv() {
    let written = csv::write(&Sheet::new("x".into()), &[], ',', &mut 0, |_, _| String::new());
    assert_eq!(written.as_deref(), Ok(""));
}
