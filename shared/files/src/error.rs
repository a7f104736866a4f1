//! The crate's error type.

use serde::{Deserialize, Serialize};
use shared::error_code::ErrorCode;

/// An error reading or writing a file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum FileError {
    /// The file is neither a spreadsheet nor a text document.
    #[error("unsupported file type: use xlsx, xls, ods, csv, tsv, md, txt, html, docx, or a zip of notes")]
    Unknown,
    /// The workbook is encrypted.
    #[error("this file is password-protected: save it without a password")]
    Locked,
    /// The document is either in Office 97 format or encrypted. The two cases cannot be distinguished.
    #[error("this file is password-protected or predates Word 2007: save it as .docx without a password")]
    LockedOrOld,
    /// The file cannot be parsed. The message gives the reason.
    #[error("the file is damaged: {0}")]
    Damaged(String),
    /// The file exceeds a limit.
    #[error("the file is too large: {0}")]
    TooLarge(String),
    /// The reader process terminated.
    #[error("the file is damaged or too complex to process")]
    Limit,
    /// There is no such sheet.
    #[error("sheet {0} does not exist")]
    NoSheet(String),
    /// The format does not support this kind of document.
    #[error("this type of document cannot be exported in that format")]
    WrongFormat,
}

impl FileError {
    /// Returns a machine-readable code for the reason.
    pub fn code(&self) -> ErrorCode {
        match self {
            FileError::Unknown => ErrorCode::UnsupportedFile,
            FileError::Locked | FileError::LockedOrOld => ErrorCode::FileLocked,
            FileError::Damaged(_) => ErrorCode::FileDamaged,
            FileError::TooLarge(_) | FileError::Limit => ErrorCode::FileTooComplex,
            FileError::NoSheet(_) | FileError::WrongFormat => ErrorCode::Invalid,
        }
    }
}
