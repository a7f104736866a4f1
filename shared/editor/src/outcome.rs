//! The result of a command, or the reason it was rejected.

use rustidocs_document::rich::RichTextError;
use rustidocs_sheet::{EditError, Position, Selection, SheetEdit, SheetId};
use shared::error_code::ErrorCode;

/// The result of a successful command.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct CommandOutcome {
    /// The updates to publish and the regions to redraw. Empty if nothing changed.
    pub edit: SheetEdit,
    /// The cells to select after the command has run. They are on the sheet that the command targeted.
    pub selection: Option<Selection>,
    /// Notices for the user. The front end provides the message text.
    pub notices: Vec<CommandNotice>,
    /// The content to put on the system clipboard after a copy command.
    pub copied: Option<ClipboardContent>,
    /// The pages to print, if requested.
    pub pages: Option<Vec<rustidocs_calc::view::print::PrintedPage>>,
    /// The sheet and the ids of the records that were written or deleted, in the order of the command.
    pub records: Option<(SheetId, Vec<String>)>,
    /// The sheet that the command added.
    pub new_sheet: Option<SheetId>,
    /// The id of the chart that the command added.
    pub new_chart: Option<String>,
    /// The id of the conditional format that the command added.
    pub new_rule: Option<String>,
    /// The sheet and the first cell of the pivot table that the command added.
    pub new_pivot_table: Option<(SheetId, Position)>,
    /// The number of records that an upsert added.
    pub added: Option<usize>,
    /// True if the user's personal filters may have changed which rows are visible.
    pub is_filtered_anew: bool,
}

/// Copied cells in formats other applications can read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClipboardContent {
    /// Tab-separated text.
    pub text: String,
    /// An HTML table.
    pub html: String,
}

/// A side effect of a command that the user may not expect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CommandNotice {
    /// The undo or redo was only partially applied, because other users have since edited some of the
    /// affected content.
    Partial,
    /// Merging cleared the contents of some cells. Contains the number of cells cleared.
    Emptied(usize),
    /// The value was entered even though it is not in the cell's drop-down list.
    Unlisted,
    /// The range of the total formula in this cell was extended to include a new value. If several totals
    /// were extended, only the first is reported.
    Extended(Position),
    /// This number of duplicate rows was removed.
    Removed(usize),
    /// Text was replaced.
    Replaced {
        /// Number of changed cells.
        cells: usize,
        /// Number of matching cells skipped because they are hidden from the user.
        hidden: usize,
    },
}

/// The reason a command was rejected. Nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CommandRejection {
    /// The edit is not possible.
    #[error(transparent)]
    Edit(#[from] EditError),
    /// The row or column was deleted.
    #[error("someone deleted this cell")]
    Gone,
    /// The string is neither an address nor a defined name in the sheet.
    #[error("the cell does not exist")]
    NoCell,
    /// The cell only accepts values from its drop-down list.
    #[error("choose a value from the list")]
    NotListed,
    /// The user has read-only access.
    #[error("you do not have permission to edit this document")]
    ReadOnly,
    /// The selection is not inside a table.
    #[error("the range contains no data")]
    NoTable,
    /// A condition's threshold is neither a number nor a date.
    #[error("the value must be a number or a date")]
    NoNumber,
    /// The command must compare values, and one of them shows `#LIMIT!`.
    #[error("some of the data could not be calculated (#LIMIT!)")]
    Uncalculated,
    /// The command would reorder or remove cells that a formula in another row has filled.
    #[error("a pivot table or an array formula fills these cells")]
    Spilled,
    /// The values have more rows or columns than the target range.
    #[error("the values do not fit in the range")]
    Overflow,
    /// One of several values was rejected.
    #[error("{reason}")]
    Value {
        /// The zero-based row and column of the rejected value within the input.
        at: Position,
        /// The reason.
        reason: Box<CommandRejection>,
    },
    /// A part of the command, such as a record or a reference, is invalid.
    #[error("{message}")]
    Record {
        /// The machine-readable code.
        code: ErrorCode,
        /// The reason.
        message: String,
        /// JSON pointer to the invalid part of the command.
        pointer: String,
    },
    /// A position is past the end of the text. Contains the text length in characters.
    #[error("the text has only {0} characters")]
    BeyondText(usize),
    /// The search text was not found.
    #[error("the text was not found")]
    NotFound,
    /// The search text occurs more than once, but the command does not target all matches. Contains the
    /// number of matches.
    #[error(
        "the text was found {0} times: use a more specific search, or set \"all\": true if the command has that field"
    )]
    Ambiguous(usize),
    /// The command does not specify exactly one location in the text.
    #[error("specify exactly one location: {0}")]
    NoPlace(&'static str),
    /// The document was created by a rich-text editor or another application, so inserted plain text would
    /// not be part of its content.
    #[error("this document is not plain text")]
    NotPlainText,
    /// A color is malformed.
    #[error("colors must be in #rrggbb format")]
    NoColor,
    /// A link target is not a URL, email address or cell.
    #[error("links must start with https://, http://, mailto: or #")]
    NoLink,
    /// The rich text cannot be read or edited.
    #[error(transparent)]
    Rich(#[from] RichTextError),
}

impl CommandRejection {
    /// Prepends to the JSON pointer of the invalid part.
    pub(crate) fn at(self, prefix: &str) -> CommandRejection {
        let rest = if let CommandRejection::Record { pointer, .. } = &self { pointer } else { "" };
        CommandRejection::Record {
            code: self.code(),
            message: self.to_string(),
            pointer: format!("{prefix}{rest}"),
        }
    }

    /// Returns a machine-readable code for the reason.
    pub fn code(&self) -> ErrorCode {
        match self {
            CommandRejection::Edit(EditError::NoSheet) => ErrorCode::NoSheet,
            CommandRejection::Gone => ErrorCode::CellDeleted,
            CommandRejection::Edit(EditError::Moved) => ErrorCode::CellsMoved,
            CommandRejection::Edit(EditError::NoChart) => ErrorCode::NoChart,
            CommandRejection::Edit(EditError::NoConflict) => ErrorCode::NoConflict,
            CommandRejection::Edit(EditError::NotSeparable) => ErrorCode::Invalid,
            CommandRejection::Edit(EditError::Beyond) => ErrorCode::OutOfBounds,
            CommandRejection::Edit(EditError::Last) => ErrorCode::LastSheet,
            CommandRejection::Edit(EditError::Name) => ErrorCode::InvalidName,
            CommandRejection::Edit(EditError::TooLarge) => ErrorCode::TooLarge,
            CommandRejection::Edit(EditError::Merged) => ErrorCode::MergedCells,
            CommandRejection::Edit(EditError::Filtered) => ErrorCode::FilteredRows,
            CommandRejection::Edit(EditError::CopyAgain) => ErrorCode::CopyAgain,
            CommandRejection::Edit(EditError::Formula(_)) => ErrorCode::InvalidFormula,
            CommandRejection::Edit(EditError::Condition) => ErrorCode::InvalidCondition,
            CommandRejection::Edit(EditError::Broken(_)) => ErrorCode::Corrupt,
            CommandRejection::NoCell => ErrorCode::NoCell,
            CommandRejection::NotListed => ErrorCode::NotListed,
            CommandRejection::NoTable => ErrorCode::NoData,
            CommandRejection::NoNumber => ErrorCode::NotANumber,
            CommandRejection::Uncalculated => ErrorCode::Uncalculated,
            CommandRejection::Spilled => ErrorCode::SpilledCells,
            CommandRejection::Overflow => ErrorCode::Overflow,
            CommandRejection::Value { reason, .. } => reason.code(),
            CommandRejection::Record { code, .. } => code.clone(),
            CommandRejection::BeyondText(_) => ErrorCode::OutOfBounds,
            CommandRejection::NotFound => ErrorCode::NoMatch,
            CommandRejection::Ambiguous(_) => ErrorCode::Ambiguous,
            CommandRejection::NoPlace(_) => ErrorCode::NoLocation,
            CommandRejection::NotPlainText => ErrorCode::NotPlainText,
            CommandRejection::Rich(RichTextError::Broken(_)) => ErrorCode::Corrupt,
            CommandRejection::Rich(_) => ErrorCode::InvalidRichText,
            CommandRejection::NoLink => ErrorCode::InvalidLink,
            CommandRejection::Edit(EditError::Table) => ErrorCode::InvalidTable,
            CommandRejection::NoColor => ErrorCode::InvalidColor,
            CommandRejection::ReadOnly => ErrorCode::ReadOnly,
        }
    }
}

/// Creates a rejection whose message depends on the request.
pub(crate) fn reject(code: ErrorCode, message: impl ToString) -> CommandRejection {
    CommandRejection::Record { code, message: message.to_string(), pointer: String::new() }
}

impl From<SheetEdit> for CommandOutcome {
    fn from(edit: SheetEdit) -> CommandOutcome {
        let extended = edit.extended_totals.first().copied().map(CommandNotice::Extended);
        let notices = edit.is_partial.then_some(CommandNotice::Partial).into_iter().chain(extended).collect();
        CommandOutcome { edit, notices, ..CommandOutcome::default() }
    }
}
