//! Data exchange with other apps.
//!
//! - [`csv`], [`json`]: export formats. [`plain`]: number serialization for both formats.
//! - [`imported_workbook`]: the intermediate form for importing and exporting files.
//! - [`pasted`]: parses tables from the clipboard.

pub mod csv;
pub mod imported_workbook;
pub mod json;
pub mod pasted;
pub mod plain;
