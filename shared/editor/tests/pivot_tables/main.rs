//! Pivot tables, from commands to displayed cells.
//!
//! [`commands`] has examples, and [`oracle`] compares random pivot tables with a naive calculation.
//! [`totals`] covers lists that have totals of their own, and [`calculated`] covers calculated fields.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod calculated;
mod commands;
mod oracle;
mod totals;

use std::sync::Arc;

use rustidocs_calc::{EvaluatorClient, Values};
use rustidocs_editor::{Command, CommandOutcome, CommandRejection, EditorUser, apply};
use rustidocs_runtime::testing::wait;
use rustidocs_sheet::{Position, Sheet, SheetDocument, Workbook};
use serde_json::{Value, json};

/// A workbook whose values are updated after each edit, as in the apps.
struct Book {
    document: SheetDocument,
    user: EditorUser,
    evaluator: EvaluatorClient,
}

impl Book {
    fn open(document: SheetDocument, user: &str) -> Book {
        let mut evaluator = EvaluatorClient::spawn(|| {}).unwrap();
        evaluator.load(document.workbook());
        Book { document, user: EditorUser::writer(user), evaluator }
    }

    fn with_rows(rows: Value) -> Book {
        let mut book = Book::open(SheetDocument::new(7).unwrap(), "Ana");
        book.run(json!({"do": "set_values", "range": "A1", "values": rows}));
        book
    }

    /// Opens the document as another user.
    fn replica(&self) -> Book {
        Book::open(SheetDocument::load(8, &self.document.document().snapshot().unwrap()).unwrap(), "Ben")
    }

    fn try_run(&mut self, command: Value) -> Result<CommandOutcome, CommandRejection> {
        let command = Command::from_app(&command).unwrap().resolve_names(self.workbook())?;
        let values = self.values();
        let outcome = apply(&mut self.document, &values, &mut self.user, command)?;
        self.evaluator.apply_changes(self.document.workbook(), &outcome.edit.changes);
        Ok(outcome)
    }

    #[track_caller]
    fn run(&mut self, command: Value) -> CommandOutcome {
        self.try_run(command).unwrap()
    }

    fn receive(&mut self, outcome: &CommandOutcome) {
        let (changes, _) =
            self.document.apply(&Vec::from_iter(outcome.edit.updates.iter().map(Vec::as_slice)));
        self.evaluator.apply_changes(self.document.workbook(), &changes);
    }

    fn workbook(&self) -> &Workbook {
        self.document.workbook()
    }

    fn sheet(&self, name: &str) -> &Sheet {
        self.workbook().sheet_by_name(name).unwrap()
    }

    fn values(&self) -> Arc<Values> {
        self.evaluator.wait(wait::TIMEOUT).unwrap()
    }

    /// Returns the displayed text of the pivot table in `Sheet2!A1`, with `|` between the cells of a row.
    fn shown(&self) -> Vec<String> {
        let values = self.values();
        let sheet = self.sheet("Sheet2");
        let range = values.pivot_range(sheet, Position::default()).unwrap();
        let text = |row, col| values.display_text(sheet, sheet.key_at(row, col).unwrap());
        let line = |row| Vec::from_iter((0..range.cols()).map(|col| text(row, col))).join("|");
        (0..range.rows()).map(line).collect()
    }
}
