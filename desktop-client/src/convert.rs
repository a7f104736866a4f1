//! `rustidocs convert`: converts between spreadsheet formats without a server or a window.

use rustidocs_files::{self as file, Format, ImportOptions};
use rustidocs_runtime::fs;

/// Converts a file and lists any content that could not be preserved.
///
/// # Errors
///
/// Fails if a file cannot be read, converted or written. The error is a one-sentence message suitable for the
/// terminal.
pub fn run(from: &str, to: &str, sheet: Option<&str>) -> Result<(), String> {
    let format = Format::from_file_name(to)
        .ok_or_else(|| format!("{to}: the output file must end in .xlsx, .csv or .tsv"))?;
    let file = fs::read(from).map_err(|error| format!("{from}: {error}"))?;
    let options = ImportOptions { locale: locale_name(|name| std::env::var(name).ok()), text: None };
    let (made, losses) =
        file::convert(&file, &options, format, sheet).map_err(|error| format!("{from}: {error}"))?;
    fs::write(to, &made.bytes).map_err(|error| format!("{to}: {error}"))?;
    for (name, losses) in [(from, losses), (to, made.losses)] {
        if !losses.is_empty() {
            eprintln!("{name}: not preserved: {}", losses.descriptions().join(", "));
        }
    }
    Ok(())
}

/// Returns the name of the locale used for dates, as set in the environment.
pub fn locale_name(variable: impl Fn(&str) -> Option<String>) -> String {
    let mut named = ["LC_ALL", "LC_TIME", "LANG"].into_iter().filter_map(variable);
    named.find(|name| !name.is_empty()).unwrap_or_default()
}
