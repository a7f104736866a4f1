//! The file extensions that can be imported. The web app's lists are generated from these.

/// Spreadsheet workbooks.
pub const WORKBOOKS: [&str; 5] = ["xlsx", "xlsm", "xls", "xlsb", "ods"];

/// Delimited text, which is imported as a spreadsheet.
pub const DELIMITED: [&str; 3] = ["csv", "tsv", "tab"];

/// File extensions for text documents. These files can also be imported in bulk from a zip archive.
pub const DOCUMENTS: [&str; 6] = ["md", "markdown", "txt", "html", "htm", "docx"];

/// Returns every extension that the file chooser offers.
pub fn all() -> Vec<&'static str> {
    [&DOCUMENTS[..], &["zip"], &WORKBOOKS, &DELIMITED].concat()
}
