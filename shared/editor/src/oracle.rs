//! A test oracle, also used by the simulation. Simulated users edit a price list while a simple model tracks
//! the expected records and totals. The functions in this module panic on failure.
//!
//! Users never write to the same cell, or to a row that another user deletes. Rows only move within the list;
//! the sheet crate tests other moves.

#![allow(clippy::unwrap_used, clippy::panic, clippy::missing_panics_doc, reason = "test-only code")]

use std::collections::{BTreeMap, BTreeSet};

use rustidocs_calc::Values;
use rustidocs_sheet::conflict::{ActionKind, Conflict};
use rustidocs_sheet::document::genesis::FIRST_SHEET;
use rustidocs_sheet::{Cell, CellRange, Sheet, SheetDocument, SheetId, WorkbookChange, formula};
use serde_json::{Value, json};

use crate::{CommandOutcome, CommandRejection, EditorUser, apply};

/// The number of simulated users who edit the same price list.
pub const USERS: usize = 3;
const RECORDS: usize = 6;

/// Column indexes for the price list, and for the labels and total next to it.
const NAME: usize = 0;
const PRICE: usize = 1;
const SHARE: usize = 2;
const RUNNING: usize = 3;
const LABEL: usize = 5;
const TOTAL: usize = 6;

/// The commands that change records or their order.
pub const STRUCTURAL: [&str; 9] =
    ["sort", "move", "insert", "insert_after", "delete", "append_rows", "type", "set_values", "define_name"];

/// The change that a command is expected to make to the records.
#[derive(Debug)]
enum Intent {
    Nothing,
    Price(String, f64),
    /// Deletes a record and the label next to it.
    Delete(String, String),
    /// Creates a sheet with this id and these cell contents, which concurrent edits must not affect.
    Copy(SheetId, Vec<String>),
}

/// The kind of price list. Every kind includes a defined name, a chart and a conditional format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PriceListKind {
    /// Plain cells with a total below them.
    Plain,
    /// A table with share-of-total and running-total columns, and a grand total next to the table.
    Table,
    /// A table that contains values but no formulas.
    TableWithoutFormulas,
}

/// A simulated user who edits the price list on their own replica.
pub struct ListEditor {
    /// The replica.
    pub document: SheetDocument,
    /// Updates waiting to be sent to the other users.
    pub outbox: Vec<Vec<u8>>,
    /// Log of the requests sent so far, included in failure reports.
    pub trace: Vec<String>,
    list: PriceListKind,
    index: usize,
    user: EditorUser,
    random: Box<dyn FnMut(u64) -> u64>,
    added: usize,
    /// The user's commands, each with its number of undo steps.
    history: Vec<(Intent, usize)>,
}

impl ListEditor {
    /// Creates a user. `index` must be less than [`USERS`]. `random` returns a number less than its argument.
    pub fn new(
        list: PriceListKind,
        index: usize,
        document: SheetDocument,
        random: impl FnMut(u64) -> u64 + 'static,
    ) -> ListEditor {
        let (outbox, trace, history, added) = Default::default();
        ListEditor {
            document,
            outbox,
            trace,
            list,
            index,
            user: EditorUser::writer("Ana"),
            random: Box::new(random),
            added,
            history,
        }
    }

    /// Writes the price list to an empty workbook.
    pub fn create_list(&mut self) {
        let list = self.list;
        let rows = initial_records().zip(2..).map(|((name, price), row)| {
            let formulas = format!("=B{row}/SUM($B$2:$B$7)\t=SUM(B$1:B{row})");
            format!(
                "{name}\t{price}\t{}\t\tlabel{row}\n",
                if list == PriceListKind::Table { &formulas } else { "\t" }
            )
        });
        let text = format!("name\tprice\tshare\trunning\n{}", String::from_iter(rows));
        let total = if list == PriceListKind::TableWithoutFormulas { "" } else { "=SUM(B2:B7)" };
        let requests = [
            json!({"do": "paste", "range": "A1", "text": text}),
            json!({"do": "type", "cell": if list == PriceListKind::Plain { "B8" } else { "G1" }, "text": total}),
            json!({"do": "name_cells", "range": "B2:B7", "name": "Prices"}),
            json!({"do": "insert_chart", "range": "A1:B7"}),
            json!({"do": "add_rule", "range": "B2:B7", "test": "greater", "operands": ["3"], "style": {}}),
            if list != PriceListKind::Plain {
                json!({"do": "make_table", "range": "A1:D7"})
            } else {
                json!({"do": "clear", "range": "C1:D7"})
            },
            json!({"do": "add_sheet"}),
        ];
        requests.into_iter().for_each(|request| _ = self.run(request).unwrap());
    }

    /// Returns true once all updates from [`Self::create_list`] have been received.
    pub fn has_list(&self) -> bool {
        self.document.workbook().sheets().len() > 1
    }

    /// Applies updates from other users.
    pub fn receive(&mut self, updates: &[impl AsRef<[u8]>]) {
        let (_, results) = self.document.apply(&Vec::from_iter(updates.iter().map(AsRef::as_ref)));
        assert!(results.iter().all(Result::is_ok), "{results:?}");
    }

    /// Runs the named command at a random location.
    pub fn perform(&mut self, name: &str) {
        let ((requests, mut intent), mut steps) = (self.example_requests(name), 0);
        for request in requests {
            match self.run(request) {
                Ok(outcome) => {
                    // A command that changes nothing may still store adjustments, which are no undo step.
                    steps +=
                        usize::from(outcome.edit.changes.iter().any(|it| *it != WorkbookChange::Conflicts));
                    if let Some(id) = outcome.new_sheet.filter(|_| name == "duplicate_sheet") {
                        intent = Intent::Copy(id, contents(&self.document, FIRST_SHEET));
                    }
                }
                Err(refusal) => assert!(!STRUCTURAL.contains(&name), "{refusal}"),
            }
        }
        self.history.push((intent, steps));
    }

    /// Undoes the last command, and sometimes redoes it.
    pub fn undo(&mut self) {
        let Some((intent, steps)) = self.history.pop() else { return };
        (0..steps).for_each(|_| _ = self.run(json!({"do": "undo"})).unwrap());
        if (self.random)(3) == 0 {
            (0..steps).for_each(|_| _ = self.run(json!({"do": "redo"})).unwrap());
            self.history.push((intent, steps));
        }
    }

    fn run(&mut self, mut request: Value) -> Result<CommandOutcome, CommandRejection> {
        self.trace.push(request.to_string());
        request["sheet"] = request["sheet"].as_str().unwrap_or(FIRST_SHEET).into();
        let command = crate::Command::from_app(&request).unwrap();
        let outcome = apply(&mut self.document, &Values::default(), &mut self.user, command)?;
        self.outbox.extend(outcome.edit.updates.iter().cloned());
        Ok(outcome)
    }

    pub(crate) fn pick<T: Clone>(&mut self, from: &[T]) -> T {
        from[(self.random)(from.len() as u64) as usize].clone()
    }

    /// Returns the requests a user would send for a command, and the expected change to the records.
    fn example_requests(&mut self, name: &str) -> (Vec<Value>, Intent) {
        let (view, user, is_table) = (View(&self.document), self.index, self.list != PriceListKind::Plain);
        let rows = view.record_rows();
        let own = rows.iter().map(|row| (*row + 1, view.text(*row, NAME), view.text(*row, LABEL)));
        let own: Vec<_> = own.filter(|(_, name, _)| name.ends_with(&user.to_string())).collect();
        let chart = view.sheet().charts().next().map_or("", |(id, _)| id).to_owned();
        let rule = view.sheet().rules().first().map_or("", |rule| &rule.id).to_owned();
        let ((mine, record, label), any) = (self.pick(&own), self.pick(&rows) + 1);
        let (first, last) = (rows[0] + 1, rows[rows.len() - 1] + 1);
        let (cell, prices) = (format!("B{mine}"), format!("B{first}:B{last}"));
        self.added += 1;
        let (new, price) = (format!("item{}by{user}", RECORDS + self.added), (1 + (self.random)(98)) as f64);
        let enter =
            |row: usize| json!({"do": "set_values", "range": format!("A{row}"), "values": [[new, price]]});
        let insert = |row: usize| json!({"do": "insert", "range": format!("A{row}"), "axis": "rows"});
        let adds = |requests| (requests, Intent::Price(new.clone(), price));
        let reprices = |request| (vec![request], Intent::Price(record.clone(), price));
        let view = View(&self.document);
        let (heading, id) = (view.text(0, NAME), view.sheet().record_id(mine - 1, NAME));
        let write =
            |record: Value, key: &[&str]| json!({"do": name, "table": "A1", "records": [record], "key": key});
        let on_prices = |mut fields: Value| {
            fields["range"] = prices.clone().into();
            fields
        };
        let mut request = match name {
            "type" => return reprices(json!({"do": name, "cell": cell, "text": price.to_string()})),
            "paste" => return reprices(json!({"do": name, "range": cell, "text": price.to_string()})),
            "paste_transposed" => {
                let (range, text) = (format!("A{mine}"), format!("{record}\n{price}"));
                return reprices(json!({"do": "paste", "range": range, "text": text, "mode": "transposed"}));
            }
            "paste_values" | "paste_formats" => {
                let (text, mode) = (view.text(any - 1, PRICE), &name["paste_".len()..]);
                let copy = json!({"do": "copy", "range": format!("B{any}")});
                let paste = json!({"do": "paste", "range": cell, "text": text, "mode": mode});
                let intent = if mode == "values" {
                    Intent::Price(record, text.parse().unwrap())
                } else {
                    Intent::Nothing
                };
                return (vec![copy, paste], intent);
            }
            // The user enters one of their records again, at another price.
            "remove_duplicates" => {
                let again = json!({"do": "append_rows", "values": [[record, price], [new, price]]});
                return adds(vec![again, json!({"do": name, "range": "A1", "columns": ["A"]})]);
            }
            // Only one user fills the next free row.
            "set_values" if is_table && user == 0 => return adds(vec![enter(last + 1)]),
            "set_values" => return reprices(json!({"do": name, "range": cell, "values": [[price]]})),
            "append_rows" => return adds(vec![json!({"do": name, "values": [[new, price]]})]),
            "add_records" => {
                return adds(vec![write(json!({"fields": {&heading: new, "price": price}}), &[])]);
            }
            "update_records" => return reprices(write(json!({"id": id, "fields": {"price": price}}), &[])),
            "upsert_records" => {
                return reprices(write(json!({"fields": {&heading: record, "price": price}}), &[&heading]));
            }
            // Next to a label, the record would only be cleared.
            "delete_records" if own.len() > 1 => {
                let clear = json!({"do": "clear", "range": format!("F{mine}")});
                let delete = json!({"do": name, "table": "A1", "ids": [id]});
                return (vec![clear, delete], Intent::Delete(record, label));
            }
            "insert" => {
                // A row inserted above a plain list would not be included in the total.
                let row = any.max(first + usize::from(!is_table));
                return adds(vec![insert(row), enter(row)]);
            }
            "insert_after" => {
                let row = any.min(last - 1);
                let request = json!({"do": name, "range": format!("A{row}"), "axis": "rows"});
                return adds(vec![request, enter(row + 1)]);
            }
            "delete" if own.len() > 1 => {
                return (
                    vec![json!({"do": name, "range": cell, "axis": "rows"})],
                    Intent::Delete(record, label),
                );
            }
            // Undo and redo are exercised separately, after the other commands.
            "delete" | "delete_records" | "undo" | "redo" => return (Vec::new(), Intent::Nothing),
            "sort" => {
                let by = json!([{"column": self.pick(&["A", "B"]), "descending": self.pick(&[true, false])}]);
                let range = format!("A{}:D{last}", self.pick(&[first, first, first + 1]));
                json!({"range": range, "by": by, "header": false})
            }
            "quick_sort" => {
                let range = format!("A{first}:D{last}");
                json!({"range": range, "descending": self.pick(&[true, false])})
            }
            "move" => {
                let before = format!("A{}", self.pick(&[any, any + 1]));
                json!({"range": cell, "axis": "rows", "before": before})
            }
            "step" if mine < last => json!({"range": cell, "axis": "rows"}),
            "step" => json!({"range": cell, "axis": "rows", "back": true}),
            "define_name" => {
                json!({"name": format!("Prices_{user}_{}", self.added), "formula": format!("={prices}")})
            }
            "name_cells" => on_prices(json!({"name": format!("Prices_{user}_{}", self.added)})),
            "bold" | "italic" | "underline" | "strike" | "unmerge" | "delete_notes" | "copy" => {
                on_prices(json!({}))
            }
            "format" => on_prices(json!({"style": {"fill": "#fbd3d3", "bold": true}})),
            "indent" => on_prices(json!({"increase": true})),
            "add_rule" => on_prices(json!({"test": "less", "operands": ["3"], "style": {}})),
            "choices" => on_prices(json!({"source": "1, 2"})),
            "insert_chart" => json!({"range": format!("A1:B{last}")}),
            "change_chart" | "delete_chart" => {
                let colors = json!({"0": format!("#0000{user}0")});
                let options = json!({"value_axis": {"title": new}, "data_labels": true, "colors": colors});
                json!({"chart": chart, "title": "Prices", "options": options})
            }
            "insert_pivot_table" => json!({"range": "A1:B3", "rows": [{"column": "A"}]}),
            "change_pivot_table" => json!({"sheet": "Sheet3", "cell": "A1", "values": [{"column": "B"}]}),
            "remove_rule" => json!({"rule": rule}),
            "hide" | "show" | "resize" => json!({"range": cell, "axis": "rows", "pixels": 40}),
            "note" | "freeze_panes" => json!({"cell": cell, "text": "Is this right?"}),
            "type_into" => json!({"range": "J1:K1", "text": "note"}),
            "enter_cells" => json!({"cells": [["J1", "note"], ["K1", ""]]}),
            "auto_sum" => json!({"sheet": "Sheet2", "range": "A4"}),
            "clear" | "merge" => json!({"range": "J1:K1"}),
            "replace" => json!({"find": "name", "with": "title"}),
            "fill" | "make_table" => json!({"sheet": "Sheet2", "range": "A1:B3", "axis": "rows"}),
            "autofill" | "autofill_down" => json!({"from": "J1", "range": "J1:K1"}),
            "delete_sheet" => json!({"sheet": "Sheet2"}),
            "rename_sheet" => json!({"name": new}),
            "change_sheet" => json!({"change": {"hidden": false}}),
            "resolve_conflicts" => json!({"conflicts": [], "keep": "lost"}),
            "add_sheet" | "duplicate_sheet" | "print" => json!({}),
            "move_sheet" => json!({"position": 1}),
            "paint_format" => on_prices(json!({"from": "A1:A2"})),
            "toggle_filter" | "reapply_filter" | "show_all" | "remove_filter" => json!({"range": cell}),
            "set_filter" => json!({"range": cell, "by": [{"column": "B", "condition": "filled"}]}),
            "filter_column" => json!({"col": "B", "condition": "filled", "everybody": true}),
            "restore_filter" => json!({"header": "r0", "cols": ["c0", "c2"], "conditions": []}),
            "freeze" => json!({"rows": 2}),
            "group" | "ungroup" | "collapse" | "expand" => on_prices(json!({"axis": "rows"})),
            "fit" => json!({"widths": [["B", 80]]}),
            _ => panic!("add an example of the new command `{name}`, with its intent"),
        };
        request["do"] = name.into();
        (vec![request], Intent::Nothing)
    }
}

/// Checks that a fully synced replica contains the expected result of the users' edits.
///
/// If a user reorders rows and then deletes a row while another user is editing concurrently, the wrong label
/// may be deleted along with the record. This must be reported as a conflict. Set `is_conflict_free` for runs
/// in which this does not happen.
pub fn check(document: &SheetDocument, editors: &[&ListEditor], is_conflict_free: bool) {
    let (view, list, conflicts) =
        (View(document), editors[0].list, document.conflicts(&Default::default()).conflicts);
    let mut records: BTreeMap<_, _> = initial_records().collect();
    let mut labels: BTreeSet<_> = (2..2 + RECORDS).map(|row| format!("label{row}")).collect();
    for (intent, _) in editors.iter().flat_map(|editor| &editor.history) {
        match intent {
            Intent::Nothing => {}
            Intent::Copy(id, cells) => assert_eq!(contents(document, id), *cells, "a duplicated sheet"),
            Intent::Price(name, price) => _ = records.insert(name.clone(), *price),
            Intent::Delete(name, label) => _ = (records.remove(name), labels.remove(label)),
        }
    }
    let (workbook, sheet, rows) = (document.workbook(), view.sheet(), view.record_rows());
    let price = |row| if let Some(Cell::Number(price)) = sheet.cell_at(row, PRICE) { *price } else { 0.0 };
    let mut found: Vec<_> = rows.iter().map(|row| (view.text(*row, NAME), price(*row))).collect();
    found.sort_by(|one, other| one.0.cmp(&other.0));
    let total: f64 = records.values().sum();
    assert_eq!(found, Vec::from_iter(records), "records");
    let beside =
        (0..sheet.used_extent().0).map(|row| view.text(row, LABEL)).filter(|label| !label.is_empty());
    let mut beside: Vec<_> = beside.collect();
    beside.sort();
    // `tests/pairs` checks when two actions must conflict.
    let (actions, conflicts): (Vec<_>, Vec<_>) = conflicts.into_iter().partition(|it| !it.actions.is_empty());
    for Conflict { actions, .. } in actions.iter().filter(|it| it.actions.contains(&ActionKind::Sort)) {
        let is_harmless =
            |kind: &ActionKind| matches!(kind, ActionKind::Insert | ActionKind::Delete | ActionKind::Formula);
        assert!(!actions.iter().any(is_harmless), "a sort should not conflict: {actions:?}");
    }
    if is_conflict_free {
        assert_eq!(beside, Vec::from_iter(labels), "the labels next to the list should match");
        assert_eq!(conflicts, [], "conflicts");
    } else {
        beside.extend(conflicts.into_iter().map(|conflict| conflict.lost.value));
        assert!(
            labels.iter().all(|label| beside.contains(label)),
            "some of the labels {labels:?} are missing from {beside:?}"
        );
    }

    let covers = |range: CellRange, what: &str| {
        let sum: f64 = (range.first_row..=range.last_row).map(price).sum();
        assert_eq!(sum, total, "{what} is {}", range.name());
    };
    let summed = |formula: &str| {
        let address =
            formula.split(['(', ')']).nth(1).unwrap_or_else(|| panic!("expected a sum: {formula:?}"));
        covers(workbook.resolve_location(address, sheet.id()).unwrap().1, formula);
    };
    if list == PriceListKind::Plain {
        return summed(&view.text(sheet.used_extent().0 - 1, PRICE));
    }
    (list == PriceListKind::Table).then(|| summed(&view.text(0, TOTAL)));
    covers(sheet.tables()[0].range, "the table");
    for row in rows.into_iter().filter(|_| list == PriceListKind::Table) {
        let share = view.text(row, SHARE);
        assert!(share.starts_with(&format!("=B{}/", row + 1)), "row {}: {share:?}", row + 1);
        summed(&share);
        assert_eq!(view.text(row, RUNNING), format!("=SUM(B$1:B{})", row + 1), "wrong running total");
    }
    for (name, stored) in workbook.stored_names().filter(|(name, _)| name.starts_with("Prices")) {
        let (home, range) = formula::resolve_range(stored, workbook).unwrap();
        // A duplicated sheet has its own copies of the names.
        (home.id() == sheet.id() || !home.name().ends_with(')')).then(|| covers(range, name));
    }
    sheet.charts().for_each(|(_, chart)| covers(chart.range(sheet).unwrap(), "a chart"));
    sheet.rules().iter().for_each(|rule| covers(rule.range, "a conditional format"));
}

fn contents(document: &SheetDocument, sheet: &str) -> Vec<String> {
    let sheet = document.workbook().sheet(sheet).unwrap();
    let cells =
        CellRange { last_row: sheet.used_extent().0, last_col: TOTAL, ..CellRange::default() }.positions();
    cells.map(|at| document.workbook().input_text(sheet, sheet.key_at(at.row, at.col).unwrap())).collect()
}

fn initial_records() -> impl Iterator<Item = (String, f64)> {
    (0..RECORDS).map(|n| (format!("item{n}by{}", n % USERS), (1 + n * 3 % 7) as f64))
}

struct View<'a>(&'a SheetDocument);

impl View<'_> {
    fn sheet(&self) -> &Sheet {
        self.0.workbook().sheet(FIRST_SHEET).unwrap()
    }

    fn text(&self, row: usize, col: usize) -> String {
        self.0.workbook().input_text(self.sheet(), self.sheet().key_at(row, col).unwrap())
    }

    /// Returns the indexes of rows that contain a record.
    fn record_rows(&self) -> Vec<usize> {
        (0..self.sheet().used_extent().0).filter(|row| self.text(*row, NAME).starts_with("item")).collect()
    }
}
