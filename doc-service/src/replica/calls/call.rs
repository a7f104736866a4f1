//! API request and response types.

use std::collections::BTreeMap;

use bytes::Bytes;
use rustidocs_document::api::Timestamp;
use rustidocs_document::history::schema::HistoryReason;
use rustidocs_document::rich::RootChoice;
use rustidocs_document::users::Author;
use rustidocs_editor::comments::{CommentAnchor, TextAnchor};
pub use rustidocs_editor::values::Rendering;
use rustidocs_files::{Format, Losses};
use rustidocs_runtime::time::now_ms;
use rustidocs_sheet::{InputContext, Locale};
use serde_json::Value;
use sha1::{Digest, Sha1};
use shared::limits::IDEMPOTENCY_KEY_BYTES_MAX;

use super::Problem;
use super::rebase::ViewedEdit;
use super::revision::Revision;
use crate::auth::Claims;
use crate::room::request::NOTHING;
use crate::room::writes::{Edit, EditSource, Origin};
use crate::store::history::versions::{Marker, RevertedEdits};
use crate::store::paging::PageQuery;

/// Display name for an API client whose token does not include a name.
const NAMELESS: &str = "API client";

/// A request from an API client.
#[derive(Debug, Clone)]
pub struct ApiCall {
    /// The operation.
    pub task: ApiTask,
    /// The caller and preconditions.
    pub options: CallOptions,
}

/// The caller and preconditions of an [`ApiCall`].
#[derive(Debug, Clone, Default)]
pub struct CallOptions {
    /// The author identified by the token.
    pub author: Author,
    /// The token's [holder](crate::auth::Claims::user_key).
    pub holder: Option<String>,
    /// The user whose share of the work permits the call uses.
    pub budget: Option<crate::auth::Holder>,
    /// Locale for parsing and formatting numbers and dates.
    pub locale: Locale,
    /// The call only runs if the document is at one of these revisions. `None` allows any revision.
    pub if_match: Option<Vec<Revision>>,
    /// Makes a write safe to retry.
    pub idempotency: Option<Idempotency>,
    /// The revision that the client has read. Edits made since then are kept, or else the write fails.
    pub base: Option<Base>,
    /// The transport that the call came through.
    pub origin: Origin,
    /// The `id` of the JSON message, which lets its sender recognize the resulting event.
    pub request: Option<Value>,
    /// The state that a WebSocket client is known to have. It limits the offsets allowed without a base.
    pub view: Option<ViewedEdit>,
    /// The edits that a restore or a revert undoes. They are recorded in the history along with its edit.
    pub undone: Option<RevertedEdits>,
}

/// The revision that a write is based on.
#[derive(Debug, Clone)]
pub struct Base {
    /// The revision.
    pub revision: Revision,
    /// The plain text at that revision, if it is known.
    pub(super) text: Option<String>,
}

/// A call that is known to be a write.
#[derive(Debug)]
pub(super) struct WriteRequest {
    pub(super) options: CallOptions,
    pub(super) op: WriteOp,
}

/// A client-chosen idempotency key.
#[derive(Debug, Clone)]
pub struct Idempotency {
    /// The key.
    pub key: String,
    /// A digest of the whole request, so that the key cannot be reused for a different request.
    pub digest: String,
}

/// A read or a write.
#[derive(Debug, Clone)]
pub enum ApiTask {
    /// A read-only operation.
    Read(ReadOp),
    /// A write, which completes once the edit is saved.
    Write(WriteOp),
    /// Shows the caller among the document's collaborators for a while. Returns whether it is rich text.
    Visit,
}

/// A read operation.
#[derive(Debug, Clone)]
pub enum ReadOp {
    /// The cells at an address such as `Sheet2!A1:C9`, in a defined name, or in a whole sheet.
    Values(String, Rendering),
    /// The cells in a range, formatted for embedding as an [`Excerpt`](rustidocs_files::prose::Excerpt).
    Excerpt(String),
    /// The sheets, tables and defined names.
    Tables(PageQuery),
    /// A page of the records in this table.
    Records(String, RecordQuery),
    /// The rich text in this root, in the first supported format.
    Root(Vec<Format>, String),
    /// The root types that are maps or arrays.
    Data,
    /// The unresolved conflicts.
    Conflicts(PageQuery),
    /// The chart list. Chart URLs use this document id.
    Charts(String, PageQuery),
    /// The chart with this id, as SVG in a JSON string. The flag selects dark mode.
    Chart(String, bool),
    /// The whole document, in the first supported format. A sheet can only be specified for CSV and TSV.
    Content(Vec<Format>, Option<String>),
    /// A comment anchor for a text quote or a cell address.
    Anchor(String),
    /// The current position of each anchor.
    Places(Vec<CommentAnchor>),
    /// Each anchor without its deleted content.
    Quotes(Vec<CommentAnchor>),
}

/// A write operation.
#[derive(Debug, Clone)]
pub enum WriteOp {
    /// Enters values at an address. The JSON is a [`WriteValuesRequest`](super::schemas::WriteValuesRequest).
    Values(String, Value),
    /// Runs one spreadsheet command.
    Command(Value),
    /// Runs editor commands.
    Commands(Vec<Value>),
    /// Writes the whole text of a text document.
    Text {
        /// The new text.
        text: String,
        /// The format of the text. HTML and JSON are always rich text.
        format: Format,
        /// The rich text to replace.
        target: RootChoice,
    },
    /// Replaces a spreadsheet, or applies a Yjs update. A sheet can only be specified for CSV and TSV.
    Content(Format, Bytes, Option<String>),
    /// Restores the content of an earlier document state.
    Restore(Bytes),
    /// Reverts the edits in [`CallOptions::undone`]. The update is filled in once the write has the turn.
    Revert(Option<Bytes>),
    /// Replaces anchored text with a suggestion.
    Suggestion(Box<TextAnchor>, String),
}

/// Selects a page of records.
#[derive(Debug, Clone)]
pub struct RecordQuery {
    /// The accepted value, or a list of them, by column name.
    pub filter: BTreeMap<String, Value>,
    /// The page to return.
    pub page: PageQuery,
    /// How to render the cells.
    pub rendering: Rendering,
}

/// The response to a call.
#[derive(Debug, Clone)]
pub struct CallResponse {
    /// The [revision](rustidocs_document::Document::revision) that was read, or that the write produced.
    pub revision: u64,
    /// The result.
    pub body: Body,
}

/// The result of a call.
#[derive(Debug, Clone)]
pub enum Body {
    /// A JSON object.
    Json(Value),
    /// An exported document, with a report of any content that the format cannot represent.
    Content(Format, Vec<u8>, Losses),
    /// Markdown that still has to be rendered in this format. Rendering requires the embedded images and live
    /// ranges, which are read with the caller's permissions.
    Unrendered(Format, String),
}

impl ApiCall {
    /// Creates an unconditional call with these permissions.
    ///
    /// # Errors
    ///
    /// Fails if the [locale] is unknown.
    pub fn new(claims: &Claims, locale_name: Option<&str>, task: ApiTask) -> Result<ApiCall, Problem> {
        let options = CallOptions {
            author: claims.author(),
            holder: claims.user_key(),
            budget: claims.holder(),
            locale: locale(locale_name)?,
            origin: Origin::Http,
            ..CallOptions::default()
        };
        Ok(ApiCall { task, options })
    }
}

impl WriteOp {
    /// Returns true if the write consists of editor commands.
    pub(super) fn is_commands(&self) -> bool {
        matches!(self, WriteOp::Commands(_) | WriteOp::Command(_) | WriteOp::Values(..))
    }

    /// Returns true if the write takes time in proportion to the document, so it needs a work permit.
    pub(super) fn is_slow(&self) -> bool {
        matches!(
            self,
            WriteOp::Content(Format::Csv | Format::Tsv | Format::Xlsx, ..)
                | WriteOp::Restore(_)
                | WriteOp::Revert(_)
        )
    }
}

impl WriteRequest {
    /// Returns the reason to keep the current content as a version, if the write replaces it.
    pub(super) fn version_reason(&self) -> Option<HistoryReason> {
        match self.op {
            WriteOp::Content(..) => Some(HistoryReason::BeforeImport),
            WriteOp::Text { .. } if self.options.base.is_none() => Some(HistoryReason::BeforeImport),
            WriteOp::Restore(_) | WriteOp::Revert(_) => Some(HistoryReason::BeforeRestore),
            _ => None,
        }
    }

    /// Returns the log entry that tells later reverts which deletions this write has undone.
    pub(super) fn undo_marker(&self) -> Option<Edit> {
        let undone = Some(self.options.undone.clone()?);
        let marker = Marker { undone, author: self.source().author, ..Marker::default() };
        Some(Edit { update: Bytes::from_static(NOTHING), source: serde_json::to_vec(&marker).ok()?.into() })
    }

    /// Returns the source that is attached to the write's edit.
    pub(super) fn source(&self) -> EditSource {
        let origin = match self.op {
            WriteOp::Suggestion(..) => Origin::Suggestion,
            WriteOp::Restore(_) => Origin::Restore,
            WriteOp::Revert(_) => Origin::Revert,
            _ => self.options.origin,
        };
        let author = named_author(self.options.author.clone());
        EditSource { author, origin, request: self.options.request.clone(), revisions: None }
    }
}

impl TryFrom<ApiCall> for WriteRequest {
    type Error = Problem;

    fn try_from(ApiCall { task, options }: ApiCall) -> Result<WriteRequest, Problem> {
        match task {
            ApiTask::Write(op) => Ok(WriteRequest { options, op }),
            ApiTask::Read(_) | ApiTask::Visit => Err(Problem::invalid("expected an edit")),
        }
    }
}

impl Base {
    /// Names a revision whose content has not been looked up yet.
    pub fn new(revision: Revision) -> Base {
        Base { revision, text: None }
    }

    /// Returns the plain text at this revision.
    pub(super) fn text(&self) -> Result<&str, Problem> {
        self.text.as_deref().ok_or_else(Problem::unknown_base)
    }

    /// Returns the hash of this revision, unless it is an unknown position in the history.
    pub(super) fn hash(&self) -> Option<u64> {
        if let Revision::State(hash) = self.revision { Some(hash) } else { None }
    }
}

/// Returns the author that a token's API writes are attributed to, who always has a name.
pub fn named_author(author: Author) -> Author {
    Author { name: author.name.or(author.id.clone()).or(Some(NAMELESS.to_owned())), ..author }
}

impl CallOptions {
    /// Returns the settings for parsing and formatting numbers and dates. Dates without a year default to the
    /// current year in UTC.
    pub(super) fn input_context(&self) -> InputContext {
        InputContext { locale: self.locale, year: Some(Timestamp::from_millis(now_ms()).year()) }
    }
}

/// Returns `revision` if it satisfies [`CallOptions::if_match`].
pub(super) fn check_revision(revision: u64, if_match: Option<&[Revision]>) -> Result<u64, Problem> {
    if_match
        .is_none_or(|wanted| wanted.contains(&Revision::State(revision)))
        .then_some(revision)
        .ok_or_else(Problem::precondition_failed)
}

impl Idempotency {
    /// Associates an idempotency key with a request, which is identified by the given parts.
    ///
    /// # Errors
    ///
    /// Fails if the key is empty, or too long.
    pub fn new(key: &str, request: &[&[u8]]) -> Result<Idempotency, Problem> {
        if !(1..=IDEMPOTENCY_KEY_BYTES_MAX).contains(&key.len()) {
            return Err(Problem::invalid(format!(
                "the Idempotency-Key must be 1 to {IDEMPOTENCY_KEY_BYTES_MAX} bytes"
            )));
        }
        let digest = request.iter().fold(Sha1::new(), Sha1::chain_update).finalize();
        Ok(Idempotency { key: key.to_owned(), digest: base16ct::lower::encode_string(&digest) })
    }
}

impl CallResponse {
    /// Converts the response to a message, with a `revision` field in place of the `ETag`.
    pub fn into_message(self) -> Value {
        let revision = Revision::State(self.revision).to_string();
        let mut answer = self.into_json();
        answer["revision"] = revision.into();
        answer
    }

    /// Returns the result as JSON. Not applicable to exports.
    pub fn into_json(self) -> Value {
        if let Body::Json(answer) = self.body { answer } else { serde_json::json!({}) }
    }
}

/// Parses the `locale` parameter. Defaults to US number and date formats.
///
/// # Errors
///
/// Fails if the locale is unknown. There is no fallback locale, because it could misinterpret dates such as
/// 03/04/2026.
pub fn locale(name: Option<&str>) -> Result<Locale, Problem> {
    let unknown = || Problem::invalid("unknown locale: specify a language and country, such as de_DE");
    name.map_or(Some(Locale::default()), Locale::try_from_name).ok_or_else(unknown)
}
