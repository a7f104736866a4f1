//! Runs a seed twice, in separate processes. The traces must be byte-identical.

use std::path::PathBuf;
use std::process::{Command, ExitCode};

/// Runs the seed twice and compares the traces.
pub(crate) fn compare(seed: u64) -> ExitCode {
    match first_difference(seed) {
        Ok(None) => {
            println!("seed {seed}: the two runs are identical");
            ExitCode::SUCCESS
        }
        Ok(Some(where_)) => {
            println!("seed {seed}: the runs differ: {where_}");
            ExitCode::FAILURE
        }
        Err(error) => {
            eprintln!("seed {seed}: {error}");
            ExitCode::FAILURE
        }
    }
}

fn first_difference(seed: u64) -> std::io::Result<Option<String>> {
    let folder = std::env::temp_dir();
    let paths: Vec<PathBuf> =
        (1..=2).map(|run| folder.join(format!("sim-{}-{seed}-{run}.trace", std::process::id()))).collect();
    let mut texts = Vec::new();
    for path in &paths {
        let program = std::env::current_exe()?;
        Command::new(program).args(["run", "--seed", &seed.to_string(), "--trace"]).arg(path).output()?;
        texts.push(std::fs::read_to_string(path)?);
    }
    if texts[0] == texts[1] {
        for path in &paths {
            std::fs::remove_file(path)?;
        }
        return Ok(None);
    }
    let place = texts[0].lines().zip(texts[1].lines()).enumerate().find(|(_, (a, b))| a != b);
    Ok(Some(match place {
        Some((line, (a, b))) => format!("line {}:\n  {a}\n  {b}\nrecords: {paths:?}", line + 1),
        None => format!("the traces differ in length: {paths:?}"),
    }))
}
