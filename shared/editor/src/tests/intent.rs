//! Runs pairs of commands concurrently on a price list, and checks the result against an intent oracle: a
//! plain model of the records that the users meant to have.
//!
//! Users never write the same cell here, nor into a row that another one deletes, so there must be no
//! conflicts. [`super::conflicts`] tests those. Rows are only moved within the list.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::RngExt;
use proptest::test_runner::{RngAlgorithm, TestRng};
use rustidocs_runtime::testing::cases;
use rustidocs_sheet::{Cell, CellRange, formula};

use super::*;

const USERS: usize = 3;
const RECORDS: usize = 6;

/// Columns of the list, and the column of the labels beside it.
const NAME: usize = 0;
const PRICE: usize = 1;
const SHARE: usize = 2;
const LABEL: usize = 4;

/// The commands that change records or their order. Every pair of these runs daily.
const STRUCTURAL: [&str; 9] =
    ["sort", "move", "insert", "insert_after", "delete", "append_rows", "type", "set_values", "define_name"];

/// The intended effect of a command on the records.
#[derive(Debug)]
enum Intent {
    Nothing,
    Price(String, f64),
    /// Deletes a record, and the label beside it.
    Delete(String, String),
}

struct Replica {
    fixture: Fixture,
    sent: Vec<Vec<u8>>,
    /// The user's commands, each with its number of undo steps.
    history: Vec<(Intent, usize)>,
}

struct Round {
    random: TestRng,
    /// False for a plain list with a total below it.
    is_table: bool,
    replicas: Vec<Replica>,
    /// False once the offline user has reordered rows and then deleted one. That can still delete another
    /// label than the user saw beside the record, which must then be listed as a conflict.
    checks_labels: bool,
    added: usize,
    trace: Vec<String>,
}

/// Returns the names of all commands. They come from serde, so a new command cannot be forgotten.
fn command_names() -> Vec<String> {
    let variants = |unknown: Value| {
        let error = serde_json::from_value::<Command>(unknown).unwrap_err().to_string();
        Vec::from_iter(error.split('`').skip(3).step_by(2).map(str::to_owned))
    };
    let mut names = [json!({"do": "?"}), json!({"do": "table", "what": "?"})].map(variants).concat();
    names.retain(|name| name != "table");
    assert!(STRUCTURAL.iter().all(|name| names.contains(&name.to_string())), "{names:?}");
    names
}

fn initial_records() -> impl Iterator<Item = (String, f64)> {
    (0..RECORDS).map(|n| (format!("item{n}by{}", n % USERS), (1 + n * 3 % 7) as f64))
}

fn initial_state(is_table: bool) -> Vec<u8> {
    let rows = initial_records()
        .zip(2..)
        .map(|((name, price), row)| format!("{name}\t{price}\t=B{row}/SUM($B$2:$B$7)\t\tlabel{row}\n"));
    let mut fixture = Fixture::with(&format!("name\tprice\tshare\n{}", String::from_iter(rows)));
    let commands = [
        json!({"do": "type", "at": if is_table { "G1" } else { "B8" }, "text": "=SUM(B2:B7)"}),
        json!({"do": "name_cells", "range": "B2:B7", "name": "Prices"}),
        json!({"do": "insert_chart", "range": "A1:B7"}),
        json!({"do": "add_rule", "range": "B2:B7", "test": "greater", "values": ["3"], "style": {}}),
        json!({"do": "add_sheet"}),
        if is_table {
            json!({"do": "make_table", "range": "A1:C7"})
        } else {
            json!({"do": "clear", "range": "C1:C7"})
        },
    ];
    commands.into_iter().for_each(|command| _ = fixture.run(command).unwrap());
    fixture.document.document().snapshot().unwrap()
}

impl Fixture {
    fn text(&self, row: usize, col: usize) -> String {
        self.typed(&Position { row, col }.name())
    }

    /// Returns the positions of the rows that have a record.
    fn record_rows(&self) -> Vec<usize> {
        (0..self.sheet().used().0).filter(|row| self.text(*row, NAME).starts_with("item")).collect()
    }
}

impl Round {
    fn pick<T: Clone>(&mut self, from: &[T]) -> T {
        from[self.random.random_range(0..from.len())].clone()
    }

    /// Returns the requests with which a user would use a command, and what the user means by them.
    fn example(&mut self, user: usize, name: &str) -> (Vec<Value>, Intent) {
        let fixture = &self.replicas[user].fixture;
        let rows = fixture.record_rows();
        let own = rows.iter().map(|row| (*row + 1, fixture.text(*row, NAME), fixture.text(*row, LABEL)));
        let own: Vec<_> = own.filter(|(_, name, _)| name.ends_with(&user.to_string())).collect();
        let chart = fixture.sheet().charts().next().map_or("", |(id, _)| id).to_owned();
        let rule = fixture.sheet().rules().first().map_or("", |rule| &rule.id).to_owned();
        let ((mine, record, label), any) = (self.pick(&own), self.pick(&rows) + 1);
        let (first, last) = (rows[0] + 1, rows[rows.len() - 1] + 1);
        let (cell, prices) = (format!("B{mine}"), format!("B{first}:B{last}"));
        self.added += 1;
        let (new, price) =
            (format!("item{}by{user}", RECORDS + self.added), self.random.random_range(1..99) as f64);
        let enter =
            |row: usize| json!({"do": "set_values", "range": format!("A{row}"), "values": [[new, price]]});
        let insert = |row: usize| json!({"do": "insert", "range": format!("A{row}"), "axis": "rows"});
        let adds = |requests| (requests, Intent::Price(new.clone(), price));
        let reprices = |request| (vec![request], Intent::Price(record.clone(), price));
        let on_prices = |mut fields: Value| {
            fields["range"] = prices.clone().into();
            fields
        };
        let mut request = match name {
            "type" => return reprices(json!({"do": name, "at": cell, "text": price.to_string()})),
            "paste" => return reprices(json!({"do": name, "range": cell, "text": price.to_string()})),
            // Only one user fills the next free row.
            "set_values" if self.is_table && user == 0 => return adds(vec![enter(last + 1)]),
            "set_values" => return reprices(json!({"do": name, "range": cell, "values": [[price]]})),
            "append_rows" if self.is_table => {
                return adds(vec![json!({"do": name, "values": [[new, price]]})]);
            }
            "append_rows" => return adds(vec![insert(last + 1), enter(last + 1)]),
            "insert" => {
                // Above a plain list, a row is outside of its total.
                let row = any.max(first + usize::from(!self.is_table));
                return adds(vec![insert(row), enter(row)]);
            }
            "insert_after" => {
                let row = any.min(last - 1);
                let request =
                    json!({"do": "table", "what": name, "range": format!("A{row}"), "axis": "rows"});
                return adds(vec![request, enter(row + 1)]);
            }
            "delete" if own.len() > 1 => {
                return (
                    vec![json!({"do": name, "range": cell, "axis": "rows"})],
                    Intent::Delete(record, label),
                );
            }
            // Undo and redo follow the other commands, see `play`.
            "delete" | "undo" | "redo" => return (Vec::new(), Intent::Nothing),
            "sort" => {
                let by = json!([{"col": self.pick(&["A", "B"]), "down": self.pick(&[true, false])}]);
                let range = format!("A{}:C{last}", self.pick(&[first, first, first + 1]));
                json!({"what": name, "range": range, "by": by, "header": false})
            }
            "move" => json!({"what": name, "range": cell, "axis": "rows", "to": self.pick(&[any - 1, any])}),
            "define_name" => {
                json!({"name": format!("Prices_{}", self.added), "formula": format!("={prices}")})
            }
            "name_cells" => on_prices(json!({"name": format!("Prices_{}", self.added)})),
            "bold" | "italic" | "underline" | "strike" | "unmerge" | "delete_notes" | "copy" => {
                on_prices(json!({}))
            }
            "format" => on_prices(json!({"change": {"fill": "#fbd3d3"}})),
            "add_rule" => on_prices(json!({"test": "less", "values": ["3"], "style": {}})),
            "choices" => on_prices(json!({"source": "1, 2"})),
            "insert_chart" => json!({"range": format!("A1:B{last}")}),
            "change_chart" | "delete_chart" => json!({"chart": chart, "title": "Prices"}),
            "remove_rule" => json!({"rule": rule}),
            "hide" | "show" | "resize" => json!({"range": cell, "axis": "rows", "pixels": 40}),
            "note" | "freeze_panes" => json!({"at": cell, "text": "Is this right?"}),
            "clear" | "merge" => json!({"range": "J1:K1"}),
            "replace" => json!({"text": "name", "with": "title"}),
            "fill" | "make_table" => json!({"sheet": "Sheet2", "range": "A1:B3", "axis": "rows"}),
            "continue" => json!({"what": name, "from": "J1", "into": "J1:K1"}),
            "delete_sheet" => json!({"sheet": "Sheet2"}),
            "rename_sheet" => json!({"name": new}),
            "change_sheet" => json!({"change": {"hidden": false}}),
            "resolve_conflicts" => json!({"conflicts": [], "keep": "lost"}),
            "add_sheet" | "print" => json!({}),
            "filter" | "again" | "show_all" => json!({"what": name, "range": cell}),
            "condition" => json!({"what": name, "col": "B", "condition": "filled", "everybody": true}),
            "restore" => json!({"what": name, "header": "r0", "cols": ["c0", "c2"], "conditions": []}),
            "freeze" => json!({"what": name, "axis": "rows", "count": 2}),
            "outline" => on_prices(json!({"what": name, "axis": "rows", "change": "group"})),
            "fit" => json!({"what": name, "widths": [["B", 80]]}),
            _ => panic!("add an example of the new command `{name}`, with its intent"),
        };
        request["do"] = if request["what"].is_null() { name } else { "table" }.into();
        (vec![request], Intent::Nothing)
    }

    fn run(&mut self, user: usize, request: Value) -> Result<Outcome, Refusal> {
        self.trace.push(format!("user {user}: {request}"));
        let outcome = self.replicas[user].fixture.run(request)?;
        self.replicas[user].sent.extend(outcome.edit.updates.iter().cloned());
        Ok(outcome)
    }

    fn act(&mut self, user: usize, name: &str) {
        let ((requests, intent), mut steps) = (self.example(user, name), 0);
        for request in requests {
            match self.run(user, request) {
                Ok(outcome) => steps += usize::from(!outcome.edit.updates.is_empty()),
                Err(refusal) => assert!(!STRUCTURAL.contains(&name), "{refusal}"),
            }
        }
        self.replicas[user].history.push((intent, steps));
    }

    /// Undoes a user's last command, and sometimes redoes it.
    fn undo(&mut self, user: usize) {
        let Some((intent, steps)) = self.replicas[user].history.pop() else { return };
        (0..steps).for_each(|_| _ = self.run(user, json!({"do": "undo"})).unwrap());
        if self.random.random_ratio(1, 3) {
            (0..steps).for_each(|_| _ = self.run(user, json!({"do": "redo"})).unwrap());
            self.replicas[user].history.push((intent, steps));
        }
    }

    fn synchronize(&mut self) {
        self.trace.push("synchronize".into());
        for from in 0..USERS {
            let sent = std::mem::take(&mut self.replicas[from].sent);
            for to in (0..USERS).filter(|to| *to != from) {
                let updates: Vec<_> = sent.iter().map(Vec::as_slice).collect();
                assert!(self.replicas[to].fixture.document.apply(&updates).1.iter().all(Result::is_ok));
            }
        }
        self.replicas.iter().for_each(|replica| self.check(&replica.fixture));
    }

    /// Compares a replica with the oracle.
    fn check(&self, fixture: &Fixture) {
        let mut records: BTreeMap<_, _> = initial_records().collect();
        let mut labels: BTreeSet<_> = (2..2 + RECORDS).map(|row| format!("label{row}")).collect();
        for (intent, _) in self.replicas.iter().flat_map(|replica| &replica.history) {
            match intent {
                Intent::Nothing => {}
                Intent::Price(name, price) => _ = records.insert(name.clone(), *price),
                Intent::Delete(name, label) => _ = (records.remove(name), labels.remove(label)),
            }
        }
        let (workbook, sheet, rows) = (fixture.document.workbook(), fixture.sheet(), fixture.record_rows());
        let price =
            |row| if let Some(Cell::Number(price)) = sheet.cell_at(row, PRICE) { *price } else { 0.0 };
        let mut found: Vec<_> = rows.iter().map(|row| (fixture.text(*row, NAME), price(*row))).collect();
        found.sort_by(|one, other| one.0.cmp(&other.0));
        let total: f64 = records.values().sum();
        assert_eq!(found, Vec::from_iter(records), "records");
        let beside =
            (0..sheet.used().0).map(|row| fixture.text(row, LABEL)).filter(|label| !label.is_empty());
        let mut beside: Vec<_> = beside.collect();
        beside.sort();
        if self.checks_labels {
            assert_eq!(beside, Vec::from_iter(labels), "labels beside the list");
            assert_eq!(fixture.conflicts(), [], "conflicts");
        } else {
            beside.extend(fixture.conflicts().into_iter().map(|conflict| conflict.lost.value));
            assert!(
                labels.iter().all(|label| beside.contains(label)),
                "{labels:?} are not all in {beside:?}"
            );
        }

        let covers = |range: CellRange, what: &str| {
            let sum: f64 = (range.first_row..=range.last_row).map(price).sum();
            assert_eq!(sum, total, "{what} is {}", range.name());
        };
        let summed = |formula: &str| {
            let address = formula.split(['(', ')']).nth(1).unwrap_or_else(|| panic!("no sum: {formula:?}"));
            covers(workbook.place(address, sheet.id()).unwrap().1, formula);
        };
        if !self.is_table {
            return summed(&fixture.text(sheet.used().0 - 1, PRICE));
        }
        summed(&fixture.typed("G1"));
        covers(sheet.tables()[0].range, "the table");
        for row in rows {
            let share = fixture.text(row, SHARE);
            assert!(share.starts_with(&format!("=B{}/", row + 1)), "row {}: {share:?}", row + 1);
            summed(&share);
        }
        for (name, stored) in workbook.stored_names().filter(|(name, _)| name.starts_with("Prices")) {
            covers(formula::referred(stored, workbook).unwrap().1, name);
        }
        sheet.charts().for_each(|(_, chart)| covers(chart.range(sheet).unwrap(), "a chart"));
        sheet.rules().iter().for_each(|rule| covers(rule.range, "a conditional format"));
    }

    fn play(&mut self, pair: [&str; 2]) {
        let (earlier, user) = (self.pick(&STRUCTURAL), self.pick(&[0, 1, 2]));
        self.act(user, earlier);
        self.synchronize();
        // The third user is offline in some rounds.
        let mut has_reordered = false;
        for _ in 0..self.pick(&[0, 0, 1, 3]) {
            let name = self.pick(&STRUCTURAL);
            self.checks_labels &= !(has_reordered && name == "delete");
            has_reordered |= ["sort", "move"].contains(&name);
            self.act(2, name);
        }
        pair.iter().enumerate().for_each(|(user, name)| self.act(user, name));
        self.synchronize();
        if self.random.random() {
            let user = self.pick(&[0, 1]);
            self.undo(user);
            self.synchronize();
        }
        // The list must still be able to grow.
        self.act(2, "append_rows");
        self.synchronize();
    }
}

impl Drop for Round {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", self.trace.join("\n"));
        }
    }
}

/// Plays one round for each pair. Its index is the seed.
fn play_all<'a>(pairs: impl Iterator<Item = [&'a str; 2]>) {
    let states = [false, true].map(initial_state);
    for (pair, seed) in pairs.zip(0u64..) {
        let mut random = TestRng::from_seed(RngAlgorithm::ChaCha, &seed.to_le_bytes().repeat(4));
        let (is_table, shift) = (random.random_ratio(2, 3), random.random_range(0..USERS));
        // The client id decides which of two concurrent writes wins.
        let replica = |user| {
            let client = 10 + (user + shift) % USERS;
            let document = SheetDocument::load(client as u64, &states[usize::from(is_table)]).unwrap();
            Replica {
                fixture: Fixture { document, user: User::writer("Ana") },
                sent: Vec::new(),
                history: Vec::new(),
            }
        };
        let (replicas, trace) =
            ((0..USERS).map(replica).collect(), vec![format!("seed {seed}, table: {is_table}")]);
        Round { random, is_table, replicas, checks_labels: true, added: 0, trace }.play(pair);
    }
}

#[test]
fn concurrent_sorts_moves_insertions_and_deletions_keep_records_and_totals() {
    let pairs = STRUCTURAL.iter().flat_map(|one| STRUCTURAL.map(|other| [*one, other]));
    play_all(pairs.cycle().take(cases(162, 10_000)));
}

#[test]
fn every_command_can_run_concurrently_with_the_others() {
    let names = command_names();
    let others = cases(vec!["sort".to_owned(), "append_rows".to_owned()], names.clone());
    play_all(names.iter().flat_map(|one| others.iter().map(|other| [&one[..], &other[..]])));
}
