//! Messages received from a web client. See [`super`] for the protocol.

use rustidocs_editor::{CellRef, Command, CommandRejection, Gesture, Index, Operation, RangeRef};
use rustidocs_sheet::EditError;
use rustidocs_sheet::conflict::SeenToken;
use rustidocs_sheet::data::search::SearchQuery;
use rustidocs_sheet::grid::selection::Direction;
use serde::Deserialize;
use shared::error_code::ErrorCode;

/// A message with its sequence number.
#[derive(Debug, Clone, PartialEq)]
pub struct SequencedRequest {
    /// The command number, or 0 if the web client needs no save confirmation.
    pub n: u64,
    /// The layout that was displayed when the user wrote a formula's references. `None` means the current
    /// layout.
    pub layout_id: Option<u64>,
    /// Identifies the document state displayed when the user started the command. `None` means the current
    /// state.
    pub seen: Option<SeenToken>,
    /// The message.
    pub request: BrowserRequest,
}

/// One message.
#[derive(Debug, Clone, PartialEq)]
pub enum BrowserRequest {
    /// A command for the editor.
    Command(Command),
    /// A message about the web client's view.
    View(ViewRequest),
}

/// A message that does not modify the document.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "do", rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum ViewRequest {
    /// Identifies the user. Numbers and dates are parsed with this `locale` (`es_ES`) and `year`.
    Person {
        name: String,
        color: Option<String>,
        device: Option<String>,
        locale: Option<String>,
        year: Option<i32>,
        #[serde(default)]
        dark: bool,
    },
    /// Reports the visible positions, each as `[first, end]`.
    #[serde(rename = "look")]
    Viewport { sheet: String, rows: [usize; 2], cols: [usize; 2] },
    /// Selects cells. The reply has the active cell's `content` and a `summary`.
    Select { sheet: String, range: RangeRef },
    /// Moves to the edge of a block of cells, starting at `from` or else at the selection. The reply is
    /// `select`.
    Jump {
        way: Direction,
        #[serde(default)]
        extend: bool,
        #[cfg_attr(test, ts(optional))]
        from: Option<RangeRef>,
    },
    /// Finds the next cell that displays a string. The reply is `select` and `found`.
    Find {
        #[serde(flatten)]
        query: SearchQuery,
        #[serde(default)]
        back: bool,
        #[serde(default)]
        here: bool,
    },
    /// Goes to an address (`Sheet2!B7`) or a defined name. The reply is `select`.
    Go { name: String },
    /// Sends the formula being edited, along with character offsets, so that it can be updated after cells
    /// have moved. The reply is `draft`.
    Draft { sheet: String, text: String, marks: [usize; 3] },
    /// Requests a sheet's values from this row on, for offline use. The reply is `download`.
    Download { sheet: String, row: usize },
    /// Queries a table.
    Table(TableQuery),
    /// Requests a `synced` reply, which is sent once all earlier messages have been handled.
    Sync { mark: u64 },
    /// The message is a command.
    #[serde(other)]
    #[cfg_attr(test, ts(skip))]
    Other,
}

/// A table query. The reply field has the same name as the query.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "what", rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum TableQuery {
    /// The columns of the table containing these cells.
    Columns { sheet: String, range: RangeRef },
    /// The values in a filter column.
    Choices { sheet: String, col: Index },
    /// The pivot table that a cell is part of.
    Pivot { sheet: String, cell: CellRef },
    /// The cells with the longest text in each column from `col` to `last`.
    Longest {
        sheet: String,
        col: Index,
        #[cfg_attr(test, ts(optional))]
        last: Option<Index>,
    },
}

/// Reason for rejecting a request. Nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// The editor rejected the command.
    #[error(transparent)]
    Rejected(#[from] CommandRejection),
    /// Formula evaluation timed out.
    #[error("formulas are still being calculated: try again in a moment")]
    Computing,
    /// The document has reached its size limit.
    #[error("the document has reached its size limit")]
    Full,
    /// The message is invalid. Contains the reason.
    #[error("invalid message: {0}")]
    Invalid(String),
}

impl SequencedRequest {
    /// Parses a message.
    ///
    /// # Errors
    ///
    /// Returns [`RequestError::Invalid`] if the input is not valid JSON or is not a known message.
    pub fn parse(text: &str) -> Result<SequencedRequest, RequestError> {
        #[derive(Deserialize)]
        struct Envelope {
            #[serde(default)]
            n: u64,
            layout_id: Option<u64>,
            seen: Option<SeenToken>,
            #[serde(flatten)]
            request: ViewRequest,
        }
        let bad = |error: serde_json::Error| RequestError::Invalid(error.to_string());
        let Envelope { n, layout_id, seen, request } = serde_json::from_str(text).map_err(bad)?;
        let request = match request {
            ViewRequest::Other => {
                let message = serde_json::from_str(text).map_err(bad)?;
                BrowserRequest::Command(Command::from_app(&message).map_err(bad)?)
            }
            view => BrowserRequest::View(view),
        };
        Ok(SequencedRequest { n, layout_id, seen, request })
    }
}

impl BrowserRequest {
    /// Returns the sheet to print, if this is a print command.
    pub(crate) fn printed_sheet(&self) -> Option<&str> {
        let BrowserRequest::Command(command) = self else { return None };
        matches!(command.operation, Operation::Gesture(Gesture::Print)).then_some(&command.sheet)
    }

    /// Returns true if the result depends on formula values.
    pub(crate) fn needs_values(&self) -> bool {
        match self {
            BrowserRequest::Command(command) => command.operation.needs_values(),
            BrowserRequest::View(view) => matches!(view, ViewRequest::Table(_)),
        }
    }
}

impl RequestError {
    /// The error code, which the web client maps to its own message.
    pub fn code(&self) -> ErrorCode {
        match self {
            RequestError::Rejected(rejection) => rejection.code(),
            RequestError::Computing => ErrorCode::Calculating,
            RequestError::Full => ErrorCode::DocumentFull,
            RequestError::Invalid(_) => ErrorCode::Invalid,
        }
    }
}

impl From<EditError> for RequestError {
    fn from(error: EditError) -> RequestError {
        RequestError::Rejected(error.into())
    }
}
