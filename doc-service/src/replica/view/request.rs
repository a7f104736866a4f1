//! Messages from a browser, see [`super`].

use rustidocs_editor::{Command, Index, RangeRef, Refusal};
use rustidocs_sheet::EditError;
use rustidocs_sheet::conflict::Seen;
use rustidocs_sheet::data::search::Query;
use rustidocs_sheet::grid::selection::Direction;
use serde::Deserialize;

/// A message with its number.
#[derive(Debug, Clone, PartialEq)]
pub struct Numbered {
    /// Number of a command. It is 0 if the browser does not wait until the message is saved.
    pub n: u64,
    /// The layout in which the person wrote the addresses of a formula. `None` for the current one.
    pub layout_id: Option<u64>,
    /// What the user had seen when they began the command. `None` for the current document.
    pub seen: Option<Seen>,
    /// The message.
    pub request: Request,
}

/// One message.
#[derive(Debug, Clone, PartialEq)]
pub enum Request {
    /// A command for the editor.
    Command(Command),
    /// A message about what the browser shows.
    View(ViewRequest),
}

/// A message that changes nothing in the document.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "do", rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum ViewRequest {
    /// Introduces the person. Numbers and dates are read in this `locale` (`es_ES`) and `year`.
    Person {
        name: String,
        color: Option<String>,
        locale: Option<String>,
        year: Option<i32>,
        #[serde(default)]
        dark: bool,
    },
    /// Tells the visible positions, each as `[first, end]`.
    #[serde(rename = "look")]
    Viewport { sheet: String, rows: [usize; 2], cols: [usize; 2] },
    /// Selects cells. The answer has the `content` of the active one, and a `summary`.
    Select { sheet: String, range: RangeRef },
    /// Moves to the edge of a block of cells. The answer is `select`.
    Jump {
        way: Way,
        #[serde(default)]
        extend: bool,
    },
    /// Finds the next cell that shows a text. The answer is `select` and `found`.
    Find {
        #[serde(flatten)]
        query: Query,
        #[serde(default)]
        back: bool,
        #[serde(default)]
        here: bool,
    },
    /// Goes to an address (`Sheet2!B7`) or a defined name. The answer is `select`.
    Go { name: String },
    /// Sends the open formula after cells have moved, with places in it in characters. The answer is `draft`.
    Draft { sheet: String, text: String, marks: [usize; 3] },
    /// Asks about a table.
    Table(TableQuery),
    /// Asks for `synced`, when everything before it is answered.
    Sync { mark: u64 },
    /// It is a command.
    #[serde(other)]
    #[cfg_attr(test, ts(skip))]
    Other,
}

/// A question about a table. Its answer has the same name.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "what", rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum TableQuery {
    /// The columns of the table of these cells.
    Columns { sheet: String, range: RangeRef },
    /// The values of a column of the filter.
    Choices { sheet: String, col: Index },
    /// The cells with the longest texts in each column from `col` to `last`.
    Longest {
        sheet: String,
        col: Index,
        #[cfg_attr(test, ts(optional))]
        last: Option<Index>,
    },
    /// It is a command.
    #[serde(other)]
    #[cfg_attr(test, ts(skip))]
    Other,
}

/// Direction of an arrow key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "the names say it")]
pub enum Way {
    Up,
    Down,
    Left,
    Right,
}

/// Reason why a request is refused. Nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// The editor refuses it.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The values of formulas did not come in time.
    #[error("formulas are still being computed: try again in a moment")]
    Computing,
    /// The document has no room.
    #[error("the document is full")]
    Full,
    /// The message is not understood. The text says why.
    #[error("the message is not understood: {0}")]
    Bad(String),
}

impl Numbered {
    /// Reads a message.
    ///
    /// # Errors
    ///
    /// [`RequestError::Bad`] if it is no JSON, or no known message.
    pub fn parse(text: &str) -> Result<Numbered, RequestError> {
        #[derive(Deserialize)]
        struct Envelope {
            #[serde(default)]
            n: u64,
            layout_id: Option<u64>,
            seen: Option<Seen>,
            #[serde(flatten)]
            request: ViewRequest,
        }
        let bad = |error: serde_json::Error| RequestError::Bad(error.to_string());
        let Envelope { n, layout_id, seen, request } = serde_json::from_str(text).map_err(bad)?;
        let request = match request {
            ViewRequest::Other | ViewRequest::Table(TableQuery::Other) => {
                Request::Command(serde_json::from_str(text).map_err(bad)?)
            }
            view => Request::View(view),
        };
        Ok(Numbered { n, layout_id, seen, request })
    }
}

impl Request {
    /// Returns true if the outcome depends on the values of formulas.
    pub(crate) fn needs_values(&self) -> bool {
        match self {
            Request::Command(command) => command.operation.needs_values(),
            Request::View(view) => matches!(view, ViewRequest::Table(_)),
        }
    }
}

impl RequestError {
    /// Word for the reason, by which a browser finds its own sentence.
    pub fn code(&self) -> &'static str {
        match self {
            RequestError::Refused(refusal) => refusal.code(),
            RequestError::Computing => "computing",
            RequestError::Full => "full",
            RequestError::Bad(_) => "bad",
        }
    }
}

impl From<EditError> for RequestError {
    fn from(error: EditError) -> RequestError {
        RequestError::Refused(error.into())
    }
}

impl Way {
    /// The direction in the sheet.
    pub fn direction(self) -> Direction {
        match self {
            Way::Up => Direction::Up,
            Way::Down => Direction::Down,
            Way::Left => Direction::Left,
            Way::Right => Direction::Right,
        }
    }
}
