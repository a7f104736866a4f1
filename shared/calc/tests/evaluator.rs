//! Tests the limits of formulas: each kind of hostile formula runs in the real engine process.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

use std::path::PathBuf;
use std::time::Duration;

use rustidocs_calc::value::LIMIT_ERROR;
use rustidocs_calc::{EvaluatorClient, Program};
use rustidocs_runtime::testing::binary::{SERVER, ours};
use rustidocs_runtime::testing::wait;
use rustidocs_sheet::{Position, SheetDocument};
use shared::limits::ENGINES_KEPT_MAX;

const LONG: Duration = Duration::from_secs(60);

/// Returns the program with little more memory than the engine's stack and the program need. A calculation
/// may take two seconds.
fn small() -> Program {
    Program { memory_bytes: 1 << 30, seconds: 2, ..Program::new(ours(SERVER)) }
}

struct Fixture {
    document: SheetDocument,
    evaluator: EvaluatorClient,
    sheet: String,
}

impl Fixture {
    fn with(program: Program) -> Fixture {
        let document = SheetDocument::new(7).unwrap();
        let mut evaluator = EvaluatorClient::spawn_with(Some(program), || {}).unwrap();
        evaluator.load(document.workbook());
        let sheet = document.workbook().sheets()[0].id().to_string();
        Fixture { document, evaluator, sheet }
    }

    /// Types into a column, from its first row on.
    fn type_down(&mut self, col: usize, typed: &[String]) {
        let typed: Vec<(Position, &str)> =
            typed.iter().enumerate().map(|(row, text)| (Position { row, col }, &text[..])).collect();
        let edit = self.document.type_all(&self.sheet, &typed).unwrap();
        self.evaluator.follow(self.document.workbook(), &edit.changes);
    }

    fn shows(&self, row: usize, col: usize) -> String {
        let values = self.evaluator.wait(LONG).expect("a calculation ends");
        let sheet = self.document.workbook().sheet(&self.sheet).unwrap();
        values.shown(sheet, sheet.key_at(row, col).unwrap())
    }
}

/// Makes a column of `length` cells: a first cell, and formulas that each use the address of the cell above.
fn chain(first: &str, length: usize, next: impl Fn(&str) -> String) -> Vec<String> {
    std::iter::once(first.to_owned()).chain((1..length).map(|row| next(&format!("A{row}")))).collect()
}

/// Types formulas that cost too much beside a harmless one, and then removes them.
fn ends_at_the_limit(what: &str, hostile: &[String]) {
    let mut fixture = Fixture::with(small());
    fixture.type_down(2, &["=1+1".to_owned()]);
    assert_eq!(fixture.shows(0, 2), "2");
    fixture.type_down(0, hostile);
    assert_eq!(fixture.shows(hostile.len() - 1, 0), LIMIT_ERROR, "{what}");
    assert_eq!(fixture.shows(0, 2), "2", "{what}: the other formulas keep their values");
    fixture.type_down(3, &["=C1*2".to_owned()]);
    assert_eq!(fixture.shows(0, 3), "4", "{what}: people go on working");
    fixture.type_down(0, &vec![String::new(); hostile.len()]);
    assert_eq!(fixture.shows(0, 2), "2", "{what}: a new engine computes what is left");
}

#[test]
fn a_text_that_doubles_from_cell_to_cell_ends_at_the_limit() {
    ends_at_the_limit("a chain of &", &chain("xx", 60, |above| format!("={above}&{above}")));
}

#[test]
fn texts_that_functions_make_long_end_at_the_limit() {
    ends_at_the_limit("SUBSTITUTE", &[r#"=SUBSTITUTE(REPT("x",32000),"x",REPT("y",32000))"#.to_owned()]);
    ends_at_the_limit("BASE", &["=BASE(1,2,1E9)".to_owned()]);
    ends_at_the_limit("REDUCE", &[r#"=REDUCE("x",SEQUENCE(60),LAMBDA(a,b,a&a))"#.to_owned()]);
}

#[test]
fn arrays_of_whole_sheets_end_at_the_limit() {
    ends_at_the_limit("EXPAND", &["=EXPAND(1,1000000,16000,0)".to_owned()]);
    ends_at_the_limit("a range and a number", &["=C2:ALL200000+1".to_owned()]);
    ends_at_the_limit("a range and itself turned", &["=TRANSPOSE(B1:B200000)*B1:B200000".to_owned()]);
}

#[test]
fn a_formula_that_calls_itself_ends_at_the_limit() {
    ends_at_the_limit("LAMBDA", &["=LET(f,LAMBDA(f,f(f)),f(f))".to_owned()]);
}

#[test]
fn a_calculation_that_goes_on_ends_at_its_deadline() {
    let slow = "=MAP(SEQUENCE(100000),LAMBDA(x,SUM(SEQUENCE(100000))))";
    ends_at_the_limit("MAP", &[slow.to_owned()]);
}

#[test]
fn values_of_more_bytes_than_a_window_takes_end_at_the_limit() {
    let wide = vec![r#"=REPT("x",32000)"#.to_owned(); 3_000];
    ends_at_the_limit("many long texts", &wide);
}

#[test]
fn what_is_only_large_computes() {
    let mut fixture = Fixture::with(Program::new(ours(SERVER)));
    for (typed, shows) in [
        ("=SUM(SEQUENCE(100,100))", "50005000"),
        ("=2^2^2^2^2^2", "#NUM!"),
        (r#"=LEN(REPT("x",32000))"#, "32000"),
        ("=SUM(B1:B200000)", "0"),
    ] {
        fixture.type_down(0, &[typed.to_owned()]);
        let shown = fixture.shows(0, 0);
        assert!(shown == shows || typed.contains('^') && shown != LIMIT_ERROR, "{typed}: {shown}");
    }
    fixture.type_down(0, &chain("1", 20_000, |above| format!("={above}+1")));
    assert_eq!(fixture.shows(19_999, 0), "20000");
    fixture.type_down(0, &[format!("={}1", "1^".repeat(2_000))]);
    assert_eq!(fixture.shows(0, 0), "1");
    fixture.type_down(0, &["=A20000".to_owned()]);
    assert_eq!(fixture.shows(19_999, 0), "#CIRC!");
}

#[test]
fn a_value_longer_than_a_cell_may_be_is_not_shown() {
    let mut fixture = Fixture::with(Program::new(ours(SERVER)));
    fixture.type_down(0, &chain(&"x".repeat(1 << 10), 9, |above| format!("={above}&{above}")));
    assert_eq!((fixture.shows(7, 0).len(), fixture.shows(8, 0)), (1 << 17, LIMIT_ERROR.to_owned()));
}

#[test]
fn a_program_that_is_no_evaluator_shows_the_limit() {
    let mut fixture = Fixture::with(Program::new(PathBuf::from("/nonexistent")));
    fixture.type_down(0, &["=1+1".to_owned()]);
    assert_eq!(fixture.shows(0, 0), LIMIT_ERROR);
}

#[test]
fn an_engine_ends_with_its_evaluator() {
    const SECONDS: u64 = 3_599;
    let mut fixture = Fixture::with(Program { seconds: SECONDS, ..Program::new(ours(SERVER)) });
    fixture.type_down(0, &["=MAP(SEQUENCE(1000000),LAMBDA(x,SUM(SEQUENCE(1000000))))".to_owned()]);
    wait::until("the engine runs", || running(SECONDS) == 1);
    drop(fixture);
    wait::until("the engine has ended", || running(SECONDS) == 0);
}

#[test]
fn many_workbooks_share_a_few_processes_and_each_gets_its_own_values() {
    const SECONDS: u64 = 3_598;
    let program = Program { seconds: SECONDS, ..Program::new(ours(SERVER)) };
    let mut fixtures: Vec<Fixture> =
        (0..ENGINES_KEPT_MAX + 8).map(|_| Fixture::with(program.clone())).collect();
    for (number, fixture) in fixtures.iter_mut().enumerate() {
        fixture.type_down(0, &[format!("=B1+{number}")]);
        assert_eq!(fixture.shows(0, 0), number.to_string());
    }
    // The last ones still have their processes, and the first ones get those of others.
    for (number, fixture) in fixtures.iter_mut().enumerate().rev() {
        fixture.type_down(1, &["100".to_owned()]);
        assert_eq!(fixture.shows(0, 0), (100 + number).to_string());
    }
    assert_eq!(running(SECONDS), ENGINES_KEPT_MAX);
}

/// Counts the processes that have this last argument.
fn running(argument: u64) -> usize {
    let processes = std::fs::read_dir("/proc").unwrap().filter_map(Result::ok);
    let lines = processes.filter_map(|process| std::fs::read(process.path().join("cmdline")).ok());
    let end = format!("\0{argument}\0");
    lines.filter(|line| line.ends_with(end.as_bytes())).count()
}

#[test]
fn checkpoints_exclude_later_edits() {
    let mut fixture = Fixture::with(small());
    fixture.type_down(1, &["=A1*2".to_owned()]);
    let checkpoints = [1, 2, 3].map(|number| {
        fixture.type_down(0, &[number.to_string()]);
        fixture.evaluator.checkpoint()
    });
    fixture.type_down(1, &[String::new()]);
    let sheet = &fixture.document.workbook().sheets()[0];
    let doubled = checkpoints.map(|it| it.wait(LONG).unwrap().shown(sheet, sheet.key_at(0, 1).unwrap()));
    assert_eq!(doubled, ["2", "4", "6"]);
}
