//! The result of a command, or the reason why it was refused.

use rustidocs_sheet::{Edit, EditError, Position, Selection};

/// The result of a command that was carried out.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Outcome {
    /// The updates to publish, and the parts to draw again. It is empty if nothing has changed.
    pub edit: Edit,
    /// The cells to select next, in the sheet of the command.
    pub selection: Option<Selection>,
    /// What the user should know. Front ends choose the words.
    pub notices: Vec<Notice>,
    /// After a copy: the cells for the clipboard of the system.
    pub copied: Option<ClipboardContent>,
    /// The pages for a printer, if they were asked for.
    pub pages: Option<Vec<rustidocs_calc::view::paper::Page>>,
    /// True if the user's own filters may have changed, so that other rows are visible.
    pub is_filtered_anew: bool,
}

/// Copied cells in the forms that other programs read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClipboardContent {
    /// Text with tabs.
    pub text: String,
    /// A table.
    pub html: String,
}

/// Something that a command did, and that the user may not expect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Notice {
    /// Undo or redo left a part as it is, because others have worked on it since.
    Partial,
    /// A merge emptied this number of cells.
    Emptied(usize),
    /// The text is not in the cell's drop-down list, but was entered.
    Unlisted,
    /// The total in this cell was extended to include a new value. Of several totals, it is the first.
    Extended(Position),
    /// A text was replaced.
    Replaced {
        /// Number of changed cells.
        cells: usize,
        /// Number of cells that keep the text, because the user does not see them.
        hidden: usize,
    },
}

/// The reason why a command is refused. Nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The edit is not possible.
    #[error(transparent)]
    Edit(#[from] EditError),
    /// Somebody deleted the row or column.
    #[error("somebody deleted this cell")]
    Gone,
    /// A text is neither an address nor a defined name in the sheet.
    #[error("there is no such cell")]
    NoCell,
    /// The cell takes only what is in its drop-down list.
    #[error("this cell takes only what is in its list")]
    NotListed,
    /// The user may only read.
    #[error("this document is read-only for you")]
    ReadOnly,
    /// There is no table around the selected cells.
    #[error("there are no filled cells here")]
    NoTable,
    /// The limit of a condition is neither a number nor a date.
    #[error("this is neither a number nor a date")]
    NoNumber,
    /// There are more rows or columns of values than their range has.
    #[error("the values do not fit into the range")]
    Overflow,
    /// One of several values is refused.
    #[error("{reason}")]
    Value {
        /// Its row and column among the values, from 0.
        at: Position,
        /// The reason.
        reason: Box<Refusal>,
    },
    /// A position lies beyond the end of a text, which has this number of characters.
    #[error("the text has only {0} characters")]
    BeyondText(usize),
    /// A text is not in the document.
    #[error("the text was not found")]
    NotFound,
    /// A text is in the document this number of times, and the command does not say that all are meant.
    #[error("the text was found {0} times: search for a longer one, or say \"all\": true")]
    Ambiguous(usize),
    /// A command names no place in a text, or more than one.
    #[error("name one place: {0}")]
    NoPlace(&'static str),
    /// The text belongs to a rich-text editor or another program, and plain text would stand beside it.
    #[error("this document is not plain text")]
    NotPlainText,
    /// A colour is malformed.
    #[error("write a colour as #rrggbb")]
    NoColor,
    /// A link has another target than a web address, a mail address or a cell.
    #[error("a link begins with https://, http://, mailto: or #")]
    NoLink,
    /// Content cannot be appended to a rich text.
    #[error(transparent)]
    Rich(#[from] rustidocs_document::rich::RichTextError),
}

impl Refusal {
    /// Returns a word for the reason, by which programs tell reasons apart.
    pub fn code(&self) -> &'static str {
        match self {
            Refusal::Edit(EditError::NoSheet) | Refusal::Gone => "gone",
            Refusal::Edit(EditError::Moved) => "moved",
            Refusal::Edit(EditError::NoChart) => "no_chart",
            Refusal::Edit(EditError::NoConflict) => "no_conflict",
            Refusal::Edit(EditError::Beyond) => "beyond",
            Refusal::Edit(EditError::Last) => "last",
            Refusal::Edit(EditError::Name) => "name",
            Refusal::Edit(EditError::TooLarge) => "too_large",
            Refusal::Edit(EditError::Merged) => "merged",
            Refusal::Edit(EditError::Filtered) => "filtered",
            Refusal::Edit(EditError::CopyAgain) => "copy_again",
            Refusal::Edit(EditError::Formula(_)) => "formula",
            Refusal::Edit(EditError::Condition) => "condition",
            Refusal::Edit(EditError::Broken(_)) => "broken",
            Refusal::NoCell => "no_cell",
            Refusal::NotListed => "not_listed",
            Refusal::NoTable => "no_table",
            Refusal::NoNumber => "no_number",
            Refusal::Overflow => "overflow",
            Refusal::Value { reason, .. } => reason.code(),
            Refusal::BeyondText(_) => "beyond",
            Refusal::NotFound => "not_found",
            Refusal::Ambiguous(_) => "ambiguous",
            Refusal::NoPlace(_) => "no_place",
            Refusal::NotPlainText => "not_plain_text",
            Refusal::Rich(_) => "rich_text",
            Refusal::NoLink => "no_link",
            Refusal::Edit(EditError::Table) => "table",
            Refusal::NoColor => "no_color",
            Refusal::ReadOnly => "read_only",
        }
    }
}

impl From<Edit> for Outcome {
    fn from(edit: Edit) -> Outcome {
        let extended = edit.extended_totals.first().copied().map(Notice::Extended);
        let notices = edit.is_partial.then_some(Notice::Partial).into_iter().chain(extended).collect();
        Outcome { edit, notices, ..Outcome::default() }
    }
}
