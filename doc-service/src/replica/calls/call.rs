//! API request and response types.

use std::collections::BTreeMap;

use bytes::Bytes;
use rustidocs_document::rich::RootChoice;
use rustidocs_document::users::Author;
use rustidocs_editor::comments::{CommentAnchor, TextAnchor};
pub use rustidocs_editor::values::Rendering;
use rustidocs_files::{Format, Losses};
use rustidocs_runtime::time::{Duration, now_ms};
use rustidocs_sheet::{InputContext, Locale};
use serde_json::Value;
use sha1::{Digest, Sha1};
use shared::limits::IDEMPOTENCY_KEY_BYTES_MAX;

use super::Problem;
use super::revision::Revision;
use crate::auth::Claims;
use crate::store::paging::PageQuery;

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
        /// The revision that the client read. Edits made since then are kept.
        base: Option<Revision>,
        /// The format of the text. HTML and JSON are always rich text.
        format: Format,
        /// The rich text to replace.
        target: RootChoice,
    },
    /// Replaces a spreadsheet, or applies a Yjs update. A sheet can only be specified for CSV and TSV.
    Content(Format, Bytes, Option<String>),
    /// Restores the content of an earlier document state.
    Restore(Bytes),
    /// Applies an update that reverts a user's edits.
    Revert(Bytes),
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
            ..CallOptions::default()
        };
        Ok(ApiCall { task, options })
    }
}

impl WriteOp {
    /// Returns true if the write must not overlap with a similar one on another service. Two texts would be
    /// merged by characters, two upserts would add the same record, and two new rows would both continue the
    /// same running balance.
    pub(super) fn is_exclusive(&self) -> bool {
        const COMMANDS: [&str; 6] = [
            "append_rows",
            "add_records",
            "upsert_records",
            "delete_records",
            "append_rich",
            "replace_block",
        ];
        matches!(self, WriteOp::Text { .. }) || self.has_command(|name| COMMANDS.contains(&name))
    }

    /// Returns true if the write must see every edit that has been saved.
    pub(super) fn needs_latest(&self) -> bool {
        self.is_exclusive() || self.has_command(|name| name == "update_records")
    }

    fn has_command(&self, is_wanted: fn(&str) -> bool) -> bool {
        let commands = match self {
            WriteOp::Command(command) => std::slice::from_ref(command),
            WriteOp::Commands(commands) => commands.as_slice(),
            _ => &[],
        };
        commands.iter().filter_map(|command| command["do"].as_str()).any(is_wanted)
    }
}

impl CallOptions {
    /// Returns the settings for parsing and formatting numbers and dates. Dates without a year default to the
    /// current year in UTC.
    pub(super) fn input_context(&self) -> InputContext {
        let now =
            humantime::format_rfc3339(std::time::UNIX_EPOCH + Duration::from_millis(now_ms())).to_string();
        InputContext { locale: self.locale, year: now.get(..4).and_then(|year| year.parse().ok()) }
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
        Ok(Idempotency { key: key.to_owned(), digest: format!("{digest:x}") })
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
