//! Tests formula limits by running each kind of hostile formula in the real engine process.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

use std::path::PathBuf;
use std::time::Duration;

use rustidocs_calc::value::LIMIT_ERROR;
use rustidocs_calc::{
    CalcStatus, EvaluatorClient, ImportedValues, Program, VisibleCells, WorkbookInput, full_calculation_count,
};
use rustidocs_runtime::testing::binary::{SERVER, workspace_binary};
use rustidocs_runtime::testing::wait;
use rustidocs_sheet::document::genesis::FIRST_SHEET;
use rustidocs_sheet::style::rules::{Rule, Test};
use rustidocs_sheet::{CellRange, Position, SheetDocument, Style};
use shared::limits::ENGINES_KEPT_MAX;

const LONG: Duration = Duration::from_secs(60);

/// Returns the evaluator program with a two-second calculation limit and barely enough memory for the binary
/// and the engine's stack.
fn limited_program() -> Program {
    Program { memory_bytes: 1 << 30, seconds: 2, ..Program::new(workspace_binary(SERVER)) }
}

struct Fixture {
    document: SheetDocument,
    evaluator: EvaluatorClient,
    sheet: String,
}

impl Fixture {
    fn with_program(program: Program) -> Fixture {
        let document = SheetDocument::new(7).unwrap();
        let mut evaluator = EvaluatorClient::spawn_with(Some(program), || {}).unwrap();
        evaluator.load(document.workbook());
        let sheet = document.workbook().sheets()[0].id().to_string();
        Fixture { document, evaluator, sheet }
    }

    /// Fills a column, starting at the first row.
    fn fill_column(&mut self, col: usize, typed: &[String]) {
        let typed: Vec<(Position, &str)> =
            typed.iter().enumerate().map(|(row, text)| (Position { row, col }, &text[..])).collect();
        let edit = self.document.enter_inputs(&self.sheet, &typed).unwrap();
        self.evaluator.apply_changes(self.document.workbook(), &edit.changes);
    }

    fn displayed(&self, row: usize, col: usize) -> String {
        let values = self.evaluator.wait(LONG).expect("the calculation timed out");
        let sheet = self.document.workbook().sheet(&self.sheet).unwrap();
        values.display_text(sheet, sheet.key_at(row, col).unwrap())
    }
}

/// Builds a column of `length` cells in which every cell after the first is a formula that references the
/// cell above it.
fn formula_chain(first: &str, length: usize, next: impl Fn(&str) -> String) -> Vec<String> {
    std::iter::once(first.to_owned()).chain((1..length).map(|row| next(&format!("A{row}")))).collect()
}

/// Enters overly expensive formulas next to a harmless one, then removes them.
fn assert_hits_limit(what: &str, hostile: &[String]) {
    let mut fixture = Fixture::with_program(limited_program());
    fixture.fill_column(2, &["=1+1".to_owned()]);
    assert_eq!(fixture.displayed(0, 2), "2");
    fixture.fill_column(0, hostile);
    assert_eq!(fixture.displayed(hostile.len() - 1, 0), LIMIT_ERROR, "{what}");
    assert_eq!(fixture.displayed(0, 2), "2", "{what}: other formulas should keep their values");
    fixture.fill_column(3, &["=C1*2".to_owned()]);
    assert_eq!(fixture.displayed(0, 3), "4", "{what}: editing should still work");
    fixture.fill_column(0, &vec![String::new(); hostile.len()]);
    assert_eq!(fixture.displayed(0, 2), "2", "{what}: a new engine should evaluate the remaining formulas");
}

#[test]
fn exponential_string_growth_hits_the_limit() {
    assert_hits_limit("a chain of &", &formula_chain("xx", 60, |above| format!("={above}&{above}")));
}

#[test]
fn functions_that_return_huge_strings_exceed_the_limit() {
    assert_hits_limit("SUBSTITUTE", &[r#"=SUBSTITUTE(REPT("x",32000),"x",REPT("y",32000))"#.to_owned()]);
    assert_hits_limit("BASE", &["=BASE(1,2,1E9)".to_owned()]);
    assert_hits_limit("REDUCE", &[r#"=REDUCE("x",SEQUENCE(60),LAMBDA(a,b,a&a))"#.to_owned()]);
}

#[test]
fn arrays_spanning_the_entire_sheet_exceed_the_limit() {
    assert_hits_limit("EXPAND", &["=EXPAND(1,1000000,16000,0)".to_owned()]);
    assert_hits_limit("a range and a number", &["=C2:ALL200000+1".to_owned()]);
    assert_hits_limit("a range and itself turned", &["=TRANSPOSE(B1:B200000)*B1:B200000".to_owned()]);
}

#[test]
fn recursive_formula_hits_the_limit() {
    assert_hits_limit("LAMBDA", &["=LET(f,LAMBDA(f,f(f)),f(f))".to_owned()]);
}

#[test]
fn long_calculation_hits_the_limit() {
    let slow = "=MAP(SEQUENCE(100000),LAMBDA(x,SUM(SEQUENCE(100000))))";
    assert_hits_limit("MAP", &[slow.to_owned()]);
}

#[test]
fn oversized_results_hit_the_limit() {
    let wide = vec![r#"=REPT("x",32000)"#.to_owned(); 3_000];
    assert_hits_limit("many long texts", &wide);
}

#[test]
fn large_but_valid_workloads_succeed() {
    let mut fixture = Fixture::with_program(Program::new(workspace_binary(SERVER)));
    for (typed, shows) in [
        ("=SUM(SEQUENCE(100,100))", "50005000"),
        ("=2^2^2^2^2^2", "#NUM!"),
        (r#"=LEN(REPT("x",32000))"#, "32000"),
        ("=SUM(B1:B200000)", "0"),
    ] {
        fixture.fill_column(0, &[typed.to_owned()]);
        let shown = fixture.displayed(0, 0);
        assert!(shown == shows || typed.contains('^') && shown != LIMIT_ERROR, "{typed}: {shown}");
    }
    fixture.fill_column(0, &formula_chain("1", 20_000, |above| format!("={above}+1")));
    assert_eq!(fixture.displayed(19_999, 0), "20000");
    fixture.fill_column(0, &[format!("={}1", "1^".repeat(2_000))]);
    assert_eq!(fixture.displayed(0, 0), "1");
    fixture.fill_column(0, &["=A20000".to_owned()]);
    assert_eq!(fixture.displayed(19_999, 0), "#CIRC!");
}

#[test]
fn oversized_value_is_not_displayed() {
    let mut fixture = Fixture::with_program(Program::new(workspace_binary(SERVER)));
    fixture.fill_column(0, &formula_chain(&"x".repeat(1 << 10), 9, |above| format!("={above}&{above}")));
    assert_eq!((fixture.displayed(7, 0).len(), fixture.displayed(8, 0)), (1 << 17, LIMIT_ERROR.to_owned()));
}

#[test]
fn wrong_evaluator_binary_returns_a_limit_error() {
    let mut fixture = Fixture::with_program(Program::new(PathBuf::from("/nonexistent")));
    fixture.fill_column(0, &["=1+1".to_owned()]);
    assert_eq!(fixture.displayed(0, 0), LIMIT_ERROR);
}

#[test]
fn engine_exits_when_evaluator_is_dropped() {
    const SECONDS: u64 = 3_599;
    let mut fixture =
        Fixture::with_program(Program { seconds: SECONDS, ..Program::new(workspace_binary(SERVER)) });
    fixture.fill_column(0, &["=MAP(SEQUENCE(1000000),LAMBDA(x,SUM(LEN(SEQUENCE(1000000)/7))))".to_owned()]);
    wait::until("the engine is running", || count_processes(SECONDS) == 1);
    drop(fixture);
    wait::until("the engine has exited", || count_processes(SECONDS) == 0);
}

#[test]
fn workbooks_sharing_a_process_are_isolated() {
    const SECONDS: u64 = 3_598;
    let program = Program { seconds: SECONDS, ..Program::new(workspace_binary(SERVER)) };
    let mut fixtures: Vec<Fixture> =
        (0..ENGINES_KEPT_MAX + 8).map(|_| Fixture::with_program(program.clone())).collect();
    for (number, fixture) in fixtures.iter_mut().enumerate() {
        fixture.fill_column(0, &[format!("=B1+{number}")]);
        assert_eq!(fixture.displayed(0, 0), number.to_string());
    }
    // The most recently used workbooks still have their own processes, while the earlier ones reuse processes
    // from other workbooks.
    for (number, fixture) in fixtures.iter_mut().enumerate().rev() {
        fixture.fill_column(1, &["100".to_owned()]);
        assert_eq!(fixture.displayed(0, 0), (100 + number).to_string());
    }
    assert_eq!(count_processes(SECONDS), ENGINES_KEPT_MAX);
}

/// Counts the processes whose last command-line argument is the given value.
fn count_processes(argument: u64) -> usize {
    let processes = std::fs::read_dir("/proc").unwrap().filter_map(Result::ok);
    let lines = processes.filter_map(|process| std::fs::read(process.path().join("cmdline")).ok());
    let end = format!("\0{argument}\0");
    lines.filter(|line| line.ends_with(end.as_bytes())).count()
}

#[test]
fn checkpoint_values_are_unaffected_by_later_edits() {
    let mut fixture = Fixture::with_program(limited_program());
    fixture.fill_column(1, &["=A1*2".to_owned()]);
    let checkpoints = [1, 2, 3].map(|number| {
        fixture.fill_column(0, &[number.to_string()]);
        fixture.evaluator.checkpoint()
    });
    fixture.fill_column(1, &[String::new()]);
    let sheet = &fixture.document.workbook().sheets()[0];
    let doubled =
        checkpoints.map(|it| it.wait(LONG).unwrap().display_text(sheet, sheet.key_at(0, 1).unwrap()));
    assert_eq!(doubled, ["2", "4", "6"]);
}

#[test]
fn rule_over_the_limit_affects_neither_values_nor_other_rules() {
    let mut fixture = Fixture::with_program(limited_program());
    for formula in ["=SUM(EXPAND(1,1000000,16000,0))", "=A1=3"] {
        let bold = Style { bold: true, ..Style::default() };
        let rule = Rule::from_input(Test::Formula, &[formula], bold, &Default::default()).unwrap();
        fixture.document.add_rule(&fixture.sheet, CellRange::default(), &rule).unwrap();
    }
    fixture.fill_column(0, &["=1+2".to_owned()]);
    assert_eq!(fixture.displayed(0, 0), "3");
    let (workbook, mut visible) = (fixture.document.workbook(), VisibleCells::default());
    let sheet = &workbook.sheets()[0];
    visible.add(sheet, 0..1, 0..1);
    fixture.evaluator.request_formats(workbook, visible);
    wait::until("the rule is skipped", || fixture.evaluator.status() == CalcStatus::FormatsSkipped);
    let cell = fixture.evaluator.values().render(sheet, sheet.key_at(0, 0).unwrap()).unwrap();
    assert_eq!((&*cell.text, cell.bold), ("3", true));
}

#[test]
fn aggregate_in_a_name_runs_once_and_only_on_demand() {
    let mut fixture = Fixture::with_program(limited_program());
    fixture.document.define_name(FIRST_SHEET, "Last", "=MATCH(0.5,A1:A1900,-1)").unwrap();
    fixture.document.define_name(FIRST_SHEET, "Huge", "=SUM(EXPAND(1,1000000,16000,0))").unwrap();
    fixture.fill_column(0, &Vec::from_iter((1..=1900).rev().map(|number| number.to_string())));
    fixture.fill_column(1, &vec!["=IF(ROW()>0,Last-ROW(),Huge)".to_owned(); 2100]);
    assert_eq!(fixture.displayed(99, 1), "1800");
}

#[test]
fn newer_edit_cancels_a_running_calculation() {
    const SECONDS: u64 = 3_597;
    let program = Program { seconds: SECONDS, ..Program::new(workspace_binary(SERVER)) };
    let (sender, finished) = std::sync::mpsc::channel();
    let mut evaluator = EvaluatorClient::spawn_with(Some(program), move || _ = sender.send(())).unwrap();
    let mut document = SheetDocument::new(7).unwrap();
    let slow = "=MAP(SEQUENCE(100000),LAMBDA(x,SUM(LEN(SEQUENCE(100000)/7))))";
    document.enter_input(FIRST_SHEET, Position::default(), slow).unwrap();
    evaluator.load(document.workbook());
    wait::until("the engine is running", || count_processes(SECONDS) == 1);

    let mut fixture = Fixture { document, evaluator, sheet: FIRST_SHEET.into() };
    fixture.fill_column(0, &["=6*7".to_owned()]);
    assert_eq!(fixture.displayed(0, 0), "42");
    drop(fixture);
    assert_eq!(finished.iter().count(), 1, "the first calculation should have produced no values");
}

#[test]
fn first_editor_takes_over_the_engine_that_calculated_an_import() {
    let cells = formula_chain("1", 6_000, |above| format!("={above}+1")).join("\n");
    let unopened = || {
        let mut fixture = Fixture::with_program(Program::new(workspace_binary(SERVER)));
        fixture.document.paste_text(FIRST_SHEET, CellRange::cell(Position::default()), &cells).unwrap();
        fixture
    };
    let [mut snapshot, mut ana, mut ben] = [(); 3].map(|()| unopened());
    ImportedValues::new(&WorkbookInput::from_workbook(ana.document.workbook()).into()).remember();
    // An evaluator that stays open for a second takes the engine back, so this one closes at once.
    snapshot.evaluator.load(snapshot.document.workbook());
    snapshot.evaluator.wait(LONG).expect("the calculation timed out");
    drop(snapshot.evaluator);

    for (editor, first, last, calculations) in [(&mut ana, "2", "6001", 1), (&mut ben, "3", "6002", 2)] {
        editor.evaluator.load(editor.document.workbook());
        assert_eq!(editor.displayed(5_999, 0), "6000");
        editor.fill_column(0, &[first.to_owned()]);
        assert_eq!(editor.displayed(5_999, 0), last);
        assert_eq!(full_calculation_count(), calculations);
    }
}
