//! Import and export: xlsx, xls, xlsb, ods, csv and tsv for spreadsheets, and Markdown, HTML and docx for
//! text documents (in [`prose`]).
//!
//! Files can be corrupt or malicious, so the service and desktop app call [`process::read`], which reads them
//! in a separate process with memory and time limits.
//!
//! # Examples
//!
//! The file format is detected from the content.
//!
//! ```
//! use rustidocs_files::{Format, ImportOptions, convert};
//!
//! let (xlsx, _) = convert(b"tea,3\ncake,4\n", &ImportOptions::default(), Format::Xlsx, None)?;
//! let (tsv, _) = convert(&xlsx.bytes, &ImportOptions::default(), Format::Tsv, None)?;
//! assert!(String::from_utf8(tsv.bytes)?.contains("cake\t4"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! - [`import`]: converts a file into the updates that create a new document. [`process`]: runs the import in
//!   a separate process.
//! - [`export`]: writes a document to a file. [`convert`]: converts between file formats.
//! - [`losses`]: features lost on import or export. `error`: the error type.
//! - `package`: zip containers. `xlsx`: reads and writes xlsx. `ods`: reads OpenDocument spreadsheets. `xls`:
//!   reads Excel 97 to 2003 files. `binary`: reads xlsb and older xls files.
//! - `date_time`: ISO 8601 dates and times. `element`: XML fragments as trees.
//! - `arrays`: imported array formulas. `comparison`: finds formulas that differ from their cached values.
//!   `cached_values`: cells whose formulas cannot be calculated.
//! - [`text`]: reads csv and tsv, and detects their dialect.
//! - [`extensions`]: the file extensions that can be imported.
//!
//! [`ImportedWorkbook`](rustidocs_sheet::exchange::imported_workbook::ImportedWorkbook) is the intermediate
//! representation between a document and the spreadsheet file formats.

mod arrays;
mod binary;
mod cached_values;
mod calculate;
mod comparison;
pub mod convert;
mod date_time;
mod element;
mod error;
pub mod export;
pub mod extensions;
mod format;
pub mod import;
pub mod losses;
mod ods;
mod package;
pub mod process;
pub mod prose;
pub mod text;
mod xls;
mod xlsx;

pub use calculate::calculate_values;
pub use convert::convert;
pub use error::FileError;
pub use export::export;
pub use format::Format;
pub use import::{ImportOptions, ImportedSpreadsheet};
pub use losses::Losses;
pub use process::serve_if_requested;
#[cfg(any(test, feature = "testing"))]
pub use xls::fuzz::read_xls_records;

#[cfg(test)]
mod chart_tests;
#[cfg(test)]
mod dialect_tests;
#[cfg(test)]
mod foreign_tests;
#[cfg(test)]
mod formatting_tests;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod workbook_tests;
