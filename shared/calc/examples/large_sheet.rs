//! Benchmarks a large spreadsheet: 50,000 rows are pasted, undone, redone, and opened by a second user.
//! Prints each step's CPU time and memory use.
//!
//! ```text
//! cargo run --release -p rustidocs-calc --example large_sheet
//! ```

// Benchmarks abort with a message on error.
#![allow(clippy::expect_used, clippy::unwrap_used)]

use std::fmt::Write;
use std::time::Duration;

use rustidocs_calc::EvaluatorClient;
use rustidocs_sheet::{CellRange, Position, SheetDocument};

fn main() {
    let number = |at, usual| {
        std::env::args().nth(at).map_or(usual, |text| text.parse().expect("the argument must be a number"))
    };
    let (rows, cols): (usize, usize) = (number(1, 50_000), number(2, 4));
    let chain = number(3, 100_000);

    let mut text = String::new();
    for row in 0..rows {
        for col in 0..cols {
            let end = if col + 1 == cols { '\n' } else { '\t' };
            let _ = match col % 4 {
                0 => write!(text, "{row}{end}"),
                1 => write!(text, "Item {row}{end}"),
                2 => write!(text, "{}.5{end}", row * 3),
                _ => write!(text, "{}{end}", row % 7),
            };
        }
    }
    let mut ana = SheetDocument::new(7).expect("failed to create the spreadsheet");
    let sheet = ana.workbook().sheets()[0].id().clone();
    let first = CellRange::cell(Position::default());
    let mut evaluator = EvaluatorClient::spawn_with(None, || {}).expect("failed to start the evaluator");
    evaluator.load(ana.workbook());

    let pasted = step("paste", || ana.paste_text(&sheet, first, &text).expect("failed to paste"));
    step("evaluator", || evaluator.apply_changes(ana.workbook(), &pasted.changes));
    let bytes: usize = pasted.updates.iter().map(Vec::len).sum();
    println!("{:>14} {bytes} bytes in {} updates", "", pasted.updates.len());
    let mut ben = SheetDocument::new(8).expect("failed to create the spreadsheet");
    let updates: Vec<&[u8]> = pasted.updates.iter().map(|update| &update[..]).collect();
    step("receive", || ben.apply(&updates));
    let snapshot = step("snapshot", || ana.document().snapshot().expect("failed to take a snapshot"));
    let loaded = step("load", || SheetDocument::load(9, &snapshot).expect("failed to load the snapshot"));
    step("used", || loaded.workbook().sheets()[0].used_extent());
    step("undo", || ana.undo().expect("failed to undo"));
    step("redo", || ana.redo().expect("failed to redo"));
    step("close", || drop((loaded, ben, ana)));

    let mut ana = SheetDocument::new(7).expect("failed to create the spreadsheet");
    let formulas: Vec<(Position, String)> = (0..chain)
        .map(|row| (Position { row, col: 0 }, if row == 0 { "1".into() } else { format!("=A{row}+1") }))
        .collect();
    let formulas: Vec<(Position, &str)> = formulas.iter().map(|(at, text)| (*at, &text[..])).collect();
    let typed = step("chain", || ana.enter_inputs(&sheet, &formulas).expect("formulas"));
    let computed = |evaluator: &EvaluatorClient| {
        let _ = evaluator.wait(Duration::from_secs(60)).expect("values");
    };
    step("first values", || {
        evaluator.apply_changes(ana.workbook(), &typed.changes);
        computed(&evaluator);
    });
    let in_chain = |dependents: usize| Position { row: chain.saturating_sub(dependents + 1), col: 0 };
    let beside = Position { row: 4, col: 2 };
    for (name, at) in [
        ("beside it", beside),
        ("10 depend", in_chain(10)),
        ("1,000 depend", in_chain(1_000)),
        ("5,000 depend", in_chain(5_000)),
        ("all depend", in_chain(chain)),
    ] {
        let text = if at.row > beside.row { format!("=A{}+2", at.row) } else { "12".into() };
        let edit = ana.enter_input(&sheet, at, &text).expect("the edit should succeed");
        step(name, || {
            evaluator.apply_changes(ana.workbook(), &edit.changes);
            computed(&evaluator);
        });
    }

    // Each row looks up its number in a list of 100.
    let line = |row: usize| {
        let list = if row < 100 { format!("\t{row}\t{}", row * 2) } else { String::new() };
        format!("{}\t=XLOOKUP(A{},$C$1:$C$100,$D$1:$D$100){list}\n", row % 100, row + 1)
    };
    let mut ana = SheetDocument::new(7).expect("failed to create the spreadsheet");
    ana.paste_text(&sheet, first, &(0..rows).map(line).collect::<String>()).expect("failed to paste");
    step("lookups", || {
        evaluator.load(ana.workbook());
        computed(&evaluator);
    });
    for text in ["7", "8", "9"] {
        let edit = ana.enter_input(&sheet, Position::default(), text).expect("the edit should succeed");
        step("one lookup", || {
            evaluator.apply_changes(ana.workbook(), &edit.changes);
            computed(&evaluator);
        });
    }
}

/// Runs a step and prints its wall time, process CPU time, and memory use afterward.
fn step<T>(name: &str, work: impl FnOnce() -> T) -> T {
    let (start, processor) = (std::time::Instant::now(), cpu_time_ms());
    let result = work();
    let (time, processor) = (start.elapsed().as_secs_f64() * 1e3, cpu_time_ms() - processor);
    println!("{name:>14} {time:>8.1} ms, CPU {processor:>6} ms, memory {:>5} MB", memory_mb());
    result
}

/// Total CPU time of this process so far.
fn cpu_time_ms() -> u64 {
    let threads = std::fs::read_dir("/proc/self/task").expect("threads");
    let of_thread = |folder: std::path::PathBuf| {
        let text = std::fs::read_to_string(folder.join("schedstat")).ok()?;
        text.split(' ').next()?.parse::<u64>().ok()
    };
    threads.filter_map(|thread| of_thread(thread.ok()?.path())).sum::<u64>() / 1_000_000
}

fn memory_mb() -> u64 {
    let text = std::fs::read_to_string("/proc/self/statm").expect("memory");
    let pages: u64 = text.split(' ').nth(1).and_then(|pages| pages.parse().ok()).expect("pages");
    pages * 4 / 1024
}
