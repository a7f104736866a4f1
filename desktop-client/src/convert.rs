//! `rustidocs convert`: makes a spreadsheet file from another one, without a server or a window.

use std::process::ExitCode;

use rustidocs_files::{self as file, Format, Options};
use shared::rt::fs;

/// Runs the command if the arguments name it, and returns its exit code. A document may have the name
/// `convert`, so the command needs its files.
pub fn run_if_asked(arguments: impl Iterator<Item = String>) -> Option<ExitCode> {
    let arguments: Vec<String> = arguments.collect();
    let (from, to, sheet) = match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["convert", from, to] => (from, to, None),
        ["convert", from, to, sheet] => (from, to, Some(sheet)),
        _ => return None,
    };
    Some(match run(from, to, sheet) {
        Ok(()) => ExitCode::SUCCESS,
        Err(words) => {
            eprintln!("rustidocs convert: {words}");
            ExitCode::FAILURE
        }
    })
}

fn run(from: &str, to: &str, sheet: Option<&str>) -> Result<(), String> {
    let format =
        Format::of_name(to).ok_or_else(|| format!("{to}: a new file ends with .xlsx, .csv or .tsv"))?;
    let file = fs::read(from).map_err(|error| format!("{from}: {error}"))?;
    let options = Options { locale: locale_name(|name| std::env::var(name).ok()), text: None };
    let (made, losses) =
        file::convert(&file, &options, format, sheet).map_err(|error| format!("{from}: {error}"))?;
    fs::write(to, &made.bytes).map_err(|error| format!("{to}: {error}"))?;
    for (name, losses) in [(from, losses), (to, made.losses)] {
        if !losses.is_empty() {
            eprintln!("{name}: not kept: {}", losses.words().join(", "));
        }
    }
    Ok(())
}

/// Returns the name of the country whose dates the environment names.
pub fn locale_name(variable: impl Fn(&str) -> Option<String>) -> String {
    let mut named = ["LC_ALL", "LC_TIME", "LANG"].into_iter().filter_map(variable);
    named.find(|name| !name.is_empty()).unwrap_or_default()
}
