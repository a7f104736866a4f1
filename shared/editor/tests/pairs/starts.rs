//! The workbooks in which rounds start. Items and numbers are unique, so each one can be traced.

use std::rc::Rc;

use rustidocs_sheet::{CellRange, Position};
use serde_json::{Value, json};

use crate::grid::Area;
use crate::list::List;
use crate::replica::{Replica, User};
use crate::scene::Stage;

/// A workbook whose lists are on the first of two sheets.
pub(crate) struct Start {
    pub(crate) name: &'static str,
    pub(crate) snapshot: Vec<u8>,
    pub(crate) stage: Rc<Stage>,
}

/// Returns the workbooks whose names contain `PAIRS_START`.
pub(crate) fn selected() -> Vec<Start> {
    let part = std::env::var("PAIRS_START").unwrap_or_default();
    all().into_iter().filter(|start| start.name.contains(&part)).collect()
}

pub(crate) fn all() -> Vec<Start> {
    vec![
        Start::new("plain list", &["A1"], &[orders()]),
        Start::new("list with a total", &["A1"], &[orders(), total()]).with_conflict("D6"),
        Start::new("table", &["A1"], &[orders(), table()]),
        Start::new("table with a summary", &["A1"], &[orders(), table(), total(), summary()]),
        Start::new("two lists", &["A1", "G1"], &[orders(), costs()]),
        Start::new("list with a summary", &["A1"], &[orders(), total(), summary()]),
        Start::new("formatted list", &["A1"], &[orders(), total(), formatting()]),
        Start::new("months", &["B2"], &[months()]).with_conflict("E6"),
    ]
}

impl Start {
    /// Builds a workbook from parts, each an array of commands. `corners` are the lists' first cells.
    fn new(name: &'static str, corners: &[&str], parts: &[Value]) -> Start {
        let mut replica = Replica::empty();
        replica.run(User::Setup, &[json!({"do": "add_sheet", "name": "Summary"})]).unwrap();
        for part in parts {
            replica.run(User::Setup, part.as_array().unwrap()).unwrap();
        }

        let list_at = |corner: &&str| {
            let corner = CellRange::cell(Position::from_a1(corner).unwrap());
            List::find(replica.workbook(), Area::new(0, corner))
        };
        Start::of_replica(name, &replica, corners.iter().map(list_at).collect())
    }

    fn of_replica(name: &'static str, replica: &Replica, lists: Vec<List>) -> Start {
        Start { name, snapshot: replica.snapshot(), stage: Rc::new(Stage::new(replica, lists, [None, None])) }
    }

    /// Adds an unresolved conflict between two numbers.
    fn with_conflict(self, cell: &str) -> Start {
        let mut replicas = [2, 3].map(|client| Replica::load(client, &self.snapshot));
        for (replica, text) in replicas.iter_mut().zip(["390", "395"]) {
            replica.run(User::Setup, &[json!({"do": "type", "cell": cell, "text": text})]).unwrap();
        }
        Replica::sync(&mut replicas);
        Start::of_replica(self.name, &replicas[0], self.stage.lists.clone())
    }
}

fn orders() -> Value {
    json!([{"do": "set_values", "range": "A1", "values": [
        ["Item", "Shop", "Qty", "Price"],
        ["tea", "north", 3, 200],
        ["cake", "south", 1, 500],
        ["jam", "north", 5, 100],
        ["bread", "west", 2, 300],
        ["milk", "south", 4, 400],
    ]}])
}

fn costs() -> Value {
    json!([{"do": "set_values", "range": "G1", "values": [
        ["Cost", "Team", "Days", "Rate"],
        ["rent", "red", 8, 310],
        ["fuel", "blue", 6, 110],
        ["wages", "red", 7, 210],
    ]}])
}

/// A list away from the sheet's corner, with a total in each row.
fn months() -> Value {
    json!([{"do": "set_values", "range": "B2", "values": [
        ["Item", "Shop", "Jan", "Feb", "Sum"],
        ["tea", "north", 3, 200, "=SUM(D3:E3)"],
        ["cake", "south", 1, 500, "=SUM(D4:E4)"],
        ["jam", "north", 5, 100, "=SUM(D5:E5)"],
        ["bread", "west", 2, 300, "=SUM(D6:E6)"],
    ]}])
}

fn total() -> Value {
    json!([{"do": "set_values", "range": "A7", "values": [["Total", null, null, "=SUM(D2:D6)"]]}])
}

fn table() -> Value {
    json!([
        {"do": "make_table", "range": "A1:D6"},
        {"do": "type", "cell": "E1", "text": "Amount"},
        {"do": "type", "cell": "E2", "text": "=[@Qty]*[@Price]"},
    ])
}

fn summary() -> Value {
    json!([
        {"do": "define_name", "name": "Prices", "formula": "=Sheet1!$D$2:$D$6"},
        {"do": "insert_chart", "range": "A1:D6", "kind": "column"},
        {"do": "insert_pivot_table", "range": "A1:D6", "cell": "Summary!D2", "rows": [{"column": "B"}]},
        {"do": "set_values", "sheet": "Summary", "range": "A1", "values": [
            ["In the north", "=SUMIF(Sheet1!B2:B6,\"north\",Sheet1!D2:D6)"],
            ["Everywhere", "=SUM(Prices)"],
            ["One price", "=Sheet1!D3"],
        ]},
    ])
}

fn formatting() -> Value {
    json!([
        {"do": "format", "range": "A1:D1", "style": {"bold": true}},
        {"do": "format", "range": "D2:D7", "style": {"number_format": "0.00"}},
        {"do": "format", "range": "A4:D4", "style": {"fill": "#eeeeee"}},
        {"do": "merge", "range": "A7:B7"},
        {"do": "note", "cell": "D3", "text": "Check this price"},
        {"do": "choices", "range": "B2:B6", "source": "north,south,west"},
        {"do": "add_rule", "range": "C2:C6", "test": "greater", "operands": ["2"], "style": {"bold": true}},
    ])
}
