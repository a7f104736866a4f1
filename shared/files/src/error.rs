//! The error of this crate.

use serde::{Deserialize, Serialize};

/// Reasons why a file cannot be read or written.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum FileError {
    /// It is neither a spreadsheet nor a text.
    #[error(
        "this file cannot be read: use xlsx, xls, ods, csv or tsv, or md, txt, html, docx or a zip of notes"
    )]
    Unknown,
    /// The workbook is encrypted.
    #[error("this file is locked: save it without a password")]
    Locked,
    /// The text has the form of Office 97, or is encrypted, which looks the same.
    #[error("this file has a password, or is older than 2007: save it as docx without a password")]
    LockedOrOld,
    /// It cannot be understood. The text says what is wrong.
    #[error("the file is damaged: {0}")]
    Damaged(String),
    /// It has too much of something.
    #[error("the file is too large: {0}")]
    TooLarge(String),
    /// The process that read it ended.
    #[error("the file is damaged, or needs too much memory or time")]
    Limit,
    /// There is no such sheet.
    #[error("there is no sheet {0}")]
    NoSheet(String),
    /// The format is for another kind of document.
    #[error("this kind of document cannot be exported in that format")]
    WrongFormat,
}
