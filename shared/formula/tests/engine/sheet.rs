//! A workbook with one sheet, for tests.

use std::collections::BTreeMap;

use rustidocs_formula::{
    Address, Change, Content, Engine, Environment, Explanation, STACK_BYTES, Settings, SheetSettings, Value,
};
use rustidocs_sheet::Position;

const ENVIRONMENT: Environment = Environment { now: 46_000.5, seed: 1 };

pub(crate) struct Sheet {
    pub(crate) engine: Engine,
    /// The calculated values, as known to a client that only receives the changes.
    pub(crate) reported: BTreeMap<Address, Value>,
    pub(crate) explanations: BTreeMap<Address, Option<Explanation>>,
}

pub(crate) fn at(name: &str) -> Address {
    let Position { row, col } = Position::from_a1(name).unwrap();
    Address { sheet: 0, row: row as u32, col: col as u32 }
}

/// Runs a test on a thread with the stack that an engine needs.
pub(crate) fn with_large_stack(test: fn()) {
    std::thread::Builder::new().stack_size(STACK_BYTES).spawn(test).unwrap().join().unwrap();
}

impl Sheet {
    pub(crate) fn new(cells: &[(&str, &str)]) -> Sheet {
        let engine = Engine::new(Settings { sheets: vec![SheetSettings::default()], ..Settings::default() });
        let mut sheet = Sheet { engine, reported: BTreeMap::new(), explanations: BTreeMap::new() };
        for (name, typed) in cells {
            sheet.enter(at(name), typed);
        }
        sheet
    }

    pub(crate) fn enter(&mut self, at: Address, typed: &str) {
        let content = match typed {
            "" => Content::Value(Value::Empty),
            "TRUE" | "FALSE" => Content::Value(Value::Bool(typed == "TRUE")),
            _ if typed.starts_with('=') => Content::Formula(typed),
            _ => Content::Value(
                typed.parse().map_or_else(|_| typed.trim_start_matches('\'').into(), Value::Number),
            ),
        };
        if !typed.starts_with('=') {
            self.reported.remove(&at);
        }
        self.engine.set(at, content);
    }

    /// Fills the first rows of a column. `typed` receives the one-based row.
    pub(crate) fn fill(&mut self, column: char, rows: u32, typed: impl Fn(u32) -> String) {
        let first = at(&format!("{column}1"));
        for row in 0..rows {
            self.enter(Address { row, ..first }, &typed(row + 1));
        }
    }

    /// Hides these zero-based rows, as a filter does. They must be in ascending order.
    pub(crate) fn filter_out(&mut self, rows: impl Iterator<Item = u32>) {
        let rows: Vec<_> = rows.map(|row| row..row + 1).collect();
        let sheet =
            SheetSettings { filtered_rows: rows.clone(), hidden_rows: rows, ..SheetSettings::default() };
        self.engine.update_settings(Settings { sheets: vec![sheet], ..Settings::default() });
    }

    /// Calculates, and returns the number of reported changes.
    pub(crate) fn calculate(&mut self) -> usize {
        self.engine.calculate(ENVIRONMENT);
        let mut count = 0;
        for Change { at, value, explanation, .. } in self.engine.take_changes() {
            self.explanations.insert(at, explanation);
            match value {
                Value::Empty => self.reported.remove(&at),
                _ => self.reported.insert(at, value.clone()),
            };
            count += 1;
        }
        count
    }

    /// Starts a calculation, and cancels it after this many checks. Returns true if it had not finished.
    pub(crate) fn cancel_after(&mut self, checks: u32) -> bool {
        let mut remaining = 0..checks;
        self.engine.calculate_unless(ENVIRONMENT, move || remaining.next().is_none()).is_err()
    }

    pub(crate) fn shown(&mut self, name: &str) -> String {
        self.calculate();
        display(self.engine.value(at(name)))
    }

    /// Evaluates a formula far from the data. Commas separate the columns of the result, and semicolons the
    /// rows.
    pub(crate) fn evaluate(&mut self, formula: &str) -> String {
        let first = at("ZA1");
        self.enter(first, &format!("={formula}"));
        self.calculate();
        let cells: Vec<_> = self.reported.iter().filter(|(at, _)| at.col >= first.col).collect();
        let rows = cells.chunk_by(|(one, _), (other, _)| one.row == other.row);
        let rows = rows.map(|row| row.iter().map(|(_, value)| display(value)).collect::<Vec<_>>().join(","));
        rows.collect::<Vec<_>>().join(";")
    }
}

fn display(value: &Value) -> String {
    match value {
        Value::Empty => String::new(),
        Value::Number(number) => rustidocs_sheet::format::format_computed(*number),
        Value::Text(text) => format!("'{text}"),
        Value::Bool(value) => value.to_string().to_uppercase(),
        Value::Error(error) => error.code().to_owned(),
    }
}
