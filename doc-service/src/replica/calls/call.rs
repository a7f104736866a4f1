//! API request and response types.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use bytes::Bytes;
use rustidocs_document::rich::{RichTextError, RootChoice};
use rustidocs_document::users::Author;
use rustidocs_editor::CommandRejection;
use rustidocs_editor::comments::{CommentAnchor, TextAnchor};
use rustidocs_files::{Format, Losses};
use rustidocs_runtime::client::ClientError;
use rustidocs_runtime::time::{Duration, now_ms};
use rustidocs_sheet::{EditError, InputContext, Locale};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha1::{Digest, Sha1};
use shared::limits::IDEMPOTENCY_KEY_BYTES_MAX;
use utoipa::ToSchema;

use crate::auth::Claims;
use crate::room::save::three_way::TextConflict;
use crate::runtime::outbox::CloseReason;
use crate::store::catalog::CatalogError;
use crate::store::export::ExportError;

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
    pub if_match: Option<Vec<u64>>,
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
    Tables,
    /// A page of the records in this table.
    Records(String, RecordQuery),
    /// The rich text in this root, in the first supported format.
    Root(Vec<Format>, String),
    /// The unresolved conflicts.
    Conflicts,
    /// The chart list. Chart URLs use this document id.
    Charts(String),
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
    /// Enters values at an address. The JSON has `values`, and optionally `raw`.
    Values(String, Value),
    /// Runs one spreadsheet command.
    Command(Value),
    /// Runs editor commands: a list, or `{"commands": list}`.
    Commands(Value),
    /// Writes the whole text of a text document.
    Text {
        /// The new text.
        text: String,
        /// The revision that the client read. Edits made since then are kept.
        base: Option<u64>,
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
    /// The `next` of the previous page.
    pub from: Option<String>,
    /// The page size.
    pub limit: Option<usize>,
    /// How to render the cells.
    pub rendering: Rendering,
}

/// How cells are rendered in a response.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Rendering {
    /// JSON values, with formula results. Dates are strings such as `2026-02-14`.
    #[default]
    Computed,
    /// The text as displayed.
    Shown,
    /// Formulas and text are returned as they were entered. Other cells return their computed values.
    Formulas,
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

/// The reason why a call failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Problem {
    /// The HTTP status.
    pub status: StatusCode,
    /// A machine-readable error code.
    pub code: &'static str,
    /// A human-readable message.
    pub message: String,
    /// JSON pointer (RFC 6901) to the invalid part of the request.
    pub pointer: Option<String>,
    /// The passages that could not be merged.
    pub conflicts: Vec<TextConflict>,
}

/// The reason why a request failed, as problem details (RFC 9457).
#[serde_with::skip_serializing_none]
#[derive(Debug, Serialize, ToSchema)]
pub struct ProblemDetails {
    /// A machine-readable error code.
    code: &'static str,
    /// The passages that could not be merged.
    conflicts: Option<Vec<TextConflict>>,
    /// A human-readable message.
    detail: String,
    /// Same as `detail`. Used by the desktop and web apps.
    error: String,
    /// JSON pointer (RFC 6901) to the invalid part of the request.
    pointer: Option<String>,
    /// The HTTP status.
    status: u16,
    /// The HTTP reason phrase.
    title: &'static str,
}

impl ApiCall {
    /// Creates an unconditional call with these permissions.
    ///
    /// # Errors
    ///
    /// Fails if the [locale] is unknown.
    pub fn new(claims: &Claims, locale_name: Option<&str>, task: ApiTask) -> Result<ApiCall, Problem> {
        let (author, holder, locale) = (claims.author(), claims.user_key(), locale(locale_name)?);
        let options =
            CallOptions { author, holder, budget: claims.holder(), locale, ..CallOptions::default() };
        Ok(ApiCall { task, options })
    }

    /// Creates a call for commands received in a message rather than an HTTP request.
    ///
    /// # Errors
    ///
    /// Fails if the locale is unknown, or the key is invalid.
    pub fn from_commands(
        claims: &Claims,
        commands: Value,
        locale_name: Option<&str>,
        if_match: Option<&str>,
        idempotency_key: Option<&str>,
    ) -> Result<ApiCall, Problem> {
        let request = serde_json::json!({ "commands": commands });
        let idempotency = idempotency_key.map(|key| Idempotency::new(key, &[request.to_string().as_bytes()]));
        let mut call = ApiCall::new(claims, locale_name, ApiTask::Write(WriteOp::Commands(request)))?;
        call.options.if_match =
            if_match.map(|revision| u64::from_str_radix(revision, 16).into_iter().collect());
        call.options.idempotency = idempotency.transpose()?;
        Ok(call)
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
            WriteOp::Commands(list) => {
                list.get("commands").unwrap_or(list).as_array().map_or(&[][..], Vec::as_slice)
            }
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
pub(super) fn check_revision(revision: u64, if_match: Option<&[u64]>) -> Result<u64, Problem> {
    if_match
        .is_none_or(|wanted| wanted.contains(&revision))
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
        let revision = format!("{:016x}", self.revision);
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

impl Problem {
    /// Creates an error that applies to the whole request.
    pub fn new(status: StatusCode, code: &'static str, message: impl ToString) -> Problem {
        Problem { status, code, message: message.to_string(), pointer: None, conflicts: Vec::new() }
    }

    /// 400: the request is invalid.
    pub fn invalid(message: impl ToString) -> Problem {
        Problem::new(StatusCode::BAD_REQUEST, "invalid", message)
    }

    /// 413: the request is too large.
    pub fn too_large(message: impl ToString) -> Problem {
        Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too_large", message)
    }

    /// 503: the request had no effect and may succeed if retried later.
    pub fn busy(message: impl ToString) -> Problem {
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", message)
    }

    /// 503: the write may or may not have been applied.
    pub fn unconfirmed(why: impl std::fmt::Display) -> Problem {
        let message = format!("{why}; the write may have been applied: retry with the same Idempotency-Key");
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "unconfirmed", message)
    }

    /// 412: the document's revision does not match the request's precondition.
    pub fn precondition_failed() -> Problem {
        Problem::new(StatusCode::PRECONDITION_FAILED, "changed", "the document has changed since it was read")
    }

    /// 500: the replica is no longer usable.
    pub fn corrupt(why: impl ToString) -> Problem {
        CatalogError::Damaged(why.to_string()).into()
    }

    /// Converts a failure to open a document into the reason for closing a WebSocket.
    pub fn into_close_reason(self) -> CloseReason {
        if self.status.is_client_error() {
            CloseReason::BadAddress(self.message)
        } else {
            CloseReason::ClusterAway(self.message)
        }
    }

    /// Converts the error to its wire format.
    pub fn details(self) -> ProblemDetails {
        let Problem { status, code, message, pointer, conflicts } = self;
        let conflicts = (!conflicts.is_empty()).then_some(conflicts);
        let (status, title) = (status.as_u16(), status.canonical_reason().unwrap_or_default());
        ProblemDetails { code, conflicts, detail: message.clone(), error: message, pointer, status, title }
    }

    /// Sets the JSON pointer to the invalid part of the request, such as `/values`, or `/3` for a list entry.
    pub fn with_pointer(self, part: &str) -> Problem {
        Problem { pointer: Some(format!("{part}{}", self.pointer.as_deref().unwrap_or_default())), ..self }
    }
}

impl From<CommandRejection> for Problem {
    fn from(refusal: CommandRejection) -> Problem {
        let status = match &refusal {
            CommandRejection::Edit(EditError::Broken(_))
            | CommandRejection::Rich(RichTextError::Broken(_)) => {
                return Problem::corrupt(refusal);
            }
            CommandRejection::Rich(error) if !error.pointer().is_empty() => {
                let problem = Problem::new(StatusCode::UNPROCESSABLE_ENTITY, refusal.code(), error);
                return problem.with_pointer(&error.pointer()).with_pointer("/content");
            }
            CommandRejection::Record { code: "no_table", .. } => StatusCode::NOT_FOUND,
            CommandRejection::Record { code, pointer, .. } if !pointer.is_empty() => {
                return Problem::new(StatusCode::UNPROCESSABLE_ENTITY, code, &refusal).with_pointer(pointer);
            }
            CommandRejection::Edit(EditError::NoSheet) => {
                return Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "no_sheet", refusal)
                    .with_pointer("/sheet");
            }
            CommandRejection::Value { at, reason } => {
                return Problem::from(*reason.clone())
                    .with_pointer(&format!("/values/{}/{}", at.row, at.col));
            }
            CommandRejection::Edit(EditError::TooLarge) => StatusCode::PAYLOAD_TOO_LARGE,
            _ => StatusCode::UNPROCESSABLE_ENTITY,
        };
        let problem = Problem::new(status, refusal.code(), &refusal);
        if refusal == CommandRejection::Overflow { problem.with_pointer("/values") } else { problem }
    }
}

impl From<RichTextError> for Problem {
    fn from(error: RichTextError) -> Problem {
        CommandRejection::from(error).into()
    }
}

impl From<CatalogError> for Problem {
    fn from(error: CatalogError) -> Problem {
        let (status, code) = match error {
            CatalogError::Unknown(_) => (StatusCode::NOT_FOUND, "no_document"),
            CatalogError::Exists(_) => (StatusCode::CONFLICT, "exists"),
            CatalogError::Refused(_) => (StatusCode::BAD_REQUEST, "invalid"),
            CatalogError::Forbidden(_) => (StatusCode::FORBIDDEN, "folder_access"),
            CatalogError::Conflict(_) => (StatusCode::CONFLICT, "conflict"),
            CatalogError::OverBudget(..) => (StatusCode::PAYLOAD_TOO_LARGE, "over_budget"),
            CatalogError::Damaged(_) => (StatusCode::INTERNAL_SERVER_ERROR, "damaged"),
            CatalogError::Cluster(ref error) if error.is_corruption() => {
                (StatusCode::INTERNAL_SERVER_ERROR, "damaged")
            }
            CatalogError::Busy
            | CatalogError::StoreAway
            | CatalogError::Search(_)
            | CatalogError::TooBig(_)
            | CatalogError::Cluster(_) => {
                return Problem::busy(error);
            }
        };
        Problem::new(status, code, error)
    }
}

impl From<ExportError> for Problem {
    fn from(error: ExportError) -> Problem {
        match error {
            ExportError::Damaged => Problem::corrupt(error),
            ExportError::NotComputed => Problem::busy(error),
        }
    }
}

impl From<ClientError> for Problem {
    fn from(error: ClientError) -> Problem {
        CatalogError::from(error).into()
    }
}

impl From<CloseReason> for Problem {
    fn from(reason: CloseReason) -> Problem {
        match reason {
            CloseReason::Deleted => Problem::new(StatusCode::NOT_FOUND, "no_document", reason),
            CloseReason::NoRight(_) => Problem::new(StatusCode::UNAUTHORIZED, "no_token", reason),
            CloseReason::ReadOnly | CloseReason::Elsewhere(_) => {
                Problem::new(StatusCode::FORBIDDEN, "forbidden", reason)
            }
            CloseReason::TooBig(..) | CloseReason::OverBudget(_) => Problem::too_large(reason),
            CloseReason::Refused(_) => Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "refused", reason),
            CloseReason::Damaged(_) => Problem::corrupt(reason),
            _ => Problem::busy(reason),
        }
    }
}
