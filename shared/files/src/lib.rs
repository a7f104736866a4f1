//! Files of other programs: xlsx, xls, xlsb, ods, csv and tsv for sheets, and in [`prose`] Markdown, HTML and
//! docx for texts.
//!
//! A file may be damaged or hostile. So a service or a window calls [`process::read`], which reads it in a
//! separate process with limited memory and time.
//!
//! # Examples
//!
//! The format of a file is found from its bytes.
//!
//! ```
//! use rustidocs_files::{Format, Options, convert};
//!
//! let (xlsx, _) = convert(b"tea,3\ncake,4\n", &Options::default(), Format::Xlsx, None)?;
//! let (tsv, _) = convert(&xlsx.bytes, &Options::default(), Format::Tsv, None)?;
//! assert!(String::from_utf8(tsv.bytes)?.contains("cake\t4"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! - [`import`]: makes the updates of a new document from a file. [`process`]: the same in a process of its
//!   own.
//! - [`export`]: makes a file from a document. [`convert`]: makes a file from another one.
//! - [`losses`]: parts of a file or document that the other one cannot keep. `error`: the error.
//! - `package`: files inside a zip file. `xlsx`: reads and writes them. `ods`: reads OpenDocument sheets.
//!   `xls`: reads the files of Excel 97 to 2003. `binary`: reads xlsb, and older xls files.
//! - `date_time`: dates and times in ISO 8601, as files have them. `element`: pieces of XML as trees.
//! - `arrays`: array formulas of files. `comparison`: finds formulas with other values than in the file.
//!   `kept_values`: cells whose formulas cannot be computed.
//! - [`text`]: reads csv and tsv, and guesses how they are written.
//! - [`extensions`]: the file extensions that can be imported.
//!
//! [`ImportedWorkbook`](rustidocs_sheet::exchange::imported_workbook::ImportedWorkbook) is the form between a
//! document and all of these.

mod arrays;
mod binary;
mod comparison;
pub mod convert;
mod date_time;
mod element;
mod error;
pub mod export;
pub mod extensions;
mod format;
pub mod import;
mod kept_values;
pub mod losses;
mod ods;
mod package;
pub mod process;
pub mod prose;
pub mod text;
mod xls;
mod xlsx;

pub use convert::{convert, values};
pub use error::FileError;
pub use export::export;
pub use format::Format;
pub use import::{Imported, Options};
pub use losses::Losses;
pub use process::serve_if_asked;
#[cfg(any(test, feature = "testing"))]
pub use xls::fuzz::read_xls_records;

#[cfg(test)]
mod look_tests;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod workbook_tests;
