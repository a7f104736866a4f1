//! What a program asks for, and what it gets.

use axum::http::StatusCode;
use bytes::Bytes;
use rustidocs_document::people::Author;
use rustidocs_document::rich::RichTextError;
use rustidocs_editor::Refusal;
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
use crate::runtime::outbox::CloseReason;
use crate::store::catalog::CatalogError;
use crate::store::export::ExportError;

/// One request of an API client.
#[derive(Debug, Clone)]
pub struct Call {
    /// The work.
    pub task: Task,
    /// Its sender and its conditions.
    pub options: CallOptions,
}

/// The sender and the conditions of a [`Call`].
#[derive(Debug, Clone, Default)]
pub struct CallOptions {
    /// The author that its token names.
    pub author: Author,
    /// The [holder](crate::auth::Claims::holder) of its token.
    pub holder: Option<String>,
    /// The way in which typed and shown numbers and dates are written.
    pub locale: Locale,
    /// The revisions at which the call may be carried out. `None` for any.
    pub if_match: Option<Vec<u64>>,
    /// Makes a repeated write harmless.
    pub idempotency: Option<Idempotency>,
}

/// The key of a write, which the program chooses.
#[derive(Debug, Clone)]
pub struct Idempotency {
    /// The key.
    pub key: String,
    /// A digest of the whole request. The key cannot be used for another one.
    pub digest: String,
}

/// A read or a write.
#[derive(Debug, Clone)]
pub enum Task {
    /// Changes nothing.
    Read(Read),
    /// Is answered when it is saved.
    Write(Write),
}

/// A read.
#[derive(Debug, Clone)]
pub enum Read {
    /// The cells of an address such as `Sheet2!A1:C9`, of a defined name, or of a whole sheet.
    Values(String, Rendering),
    /// The same as an [`Excerpt`](rustidocs_files::prose::Excerpt).
    Excerpt(String),
    /// The unresolved conflicts.
    Conflicts,
    /// The list of the charts. Their addresses have this id of the document.
    Charts(String),
    /// The picture of the chart with this id, as a text of JSON with SVG. True for a dark one.
    Chart(String, bool),
    /// The whole document, in the first of these formats that it has. Only CSV and TSV take a sheet.
    Content(Vec<Format>, Option<String>),
    /// The anchor for a comment: of words in a text, or of the cell with an address.
    Anchor(String),
    /// The current place of each anchor.
    Places(Vec<CommentAnchor>),
}

/// A write.
#[derive(Debug, Clone)]
pub enum Write {
    /// Enters values at such an address. The JSON has `values`, and perhaps `raw`.
    Values(String, Value),
    /// Appends rows. The JSON may have a `sheet` too.
    Rows(Value),
    /// Carries out commands of the editor: a list, or `{"commands": list}`.
    Commands(Value),
    /// Replaces the content. Only CSV and TSV take a sheet.
    Content(Format, Bytes, Option<String>),
    /// Brings back the content of an earlier state of the document.
    Restore(Bytes),
    /// Applies the update that takes back somebody's edits.
    Revert(Bytes),
    /// Replaces the words of an anchor by those of a suggestion.
    Suggestion(Box<TextAnchor>, String),
}

/// The form of the cells in an answer.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Rendering {
    /// Values of JSON, with the results of formulas. Dates are texts such as `2026-02-14`.
    #[default]
    Computed,
    /// The texts that people see.
    Shown,
    /// Formulas and texts as they are typed, and other values as they are computed.
    Formulas,
}

/// The answer to a call.
#[derive(Debug, Clone)]
pub struct Answer {
    /// The [revision](rustidocs_document::Document::revision) that was read, or that the write has made.
    pub revision: u64,
    /// The result.
    pub body: Body,
}

/// The result of a call.
#[derive(Debug, Clone)]
pub enum Body {
    /// An object.
    Json(Value),
    /// A whole document, with the parts that the format does not keep.
    Content(Format, Vec<u8>, Losses),
    /// Markdown that still has to be rendered in this format. That needs its images and live ranges, which
    /// are read with the caller's permissions.
    Unrendered(Format, String),
}

/// The reason why a call failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Problem {
    /// The status of HTTP.
    pub status: StatusCode,
    /// A word for the reason, for programs.
    pub code: &'static str,
    /// The reason, for people.
    pub message: String,
    /// The part of the request that is wrong, as a JSON pointer (RFC 6901).
    pub pointer: Option<String>,
}

/// The reason why a request failed, as problem details (RFC 9457).
#[derive(Debug, Serialize, ToSchema)]
pub struct ProblemDetails {
    /// A word for the reason, for programs.
    code: &'static str,
    /// The reason, for people.
    detail: String,
    /// The same as `detail`. Windows and pages read this one.
    error: String,
    /// The part of the request that is wrong, as a JSON pointer (RFC 6901).
    #[serde(skip_serializing_if = "Option::is_none")]
    pointer: Option<String>,
    /// The status of HTTP.
    status: u16,
    /// The name of that status.
    title: &'static str,
}

impl Call {
    /// Makes an unconditional call of somebody with these permissions.
    ///
    /// # Errors
    ///
    /// The [locale] is unknown.
    pub fn new(claims: &Claims, locale_name: Option<&str>, task: Task) -> Result<Call, Problem> {
        let (author, holder, locale) = (claims.author(), claims.holder(), locale(locale_name)?);
        Ok(Call { task, options: CallOptions { author, holder, locale, ..CallOptions::default() } })
    }

    /// Makes the call for a list of commands that came in a message, and not in a request of HTTP.
    ///
    /// # Errors
    ///
    /// The locale is unknown, or the key is not valid.
    pub fn of_commands(
        claims: &Claims,
        commands: Value,
        locale_name: Option<&str>,
        if_match: Option<&str>,
        idempotency_key: Option<&str>,
    ) -> Result<Call, Problem> {
        let request = serde_json::json!({ "commands": commands });
        let idempotency = idempotency_key.map(|key| Idempotency::new(key, &[request.to_string().as_bytes()]));
        let mut call = Call::new(claims, locale_name, Task::Write(Write::Commands(request)))?;
        call.options.if_match =
            if_match.map(|revision| u64::from_str_radix(revision, 16).into_iter().collect());
        call.options.idempotency = idempotency.transpose()?;
        Ok(call)
    }
}

impl CallOptions {
    /// Returns how numbers and dates are typed and displayed. Dates default to the current year in UTC.
    pub(super) fn input_context(&self) -> InputContext {
        let now =
            humantime::format_rfc3339(std::time::UNIX_EPOCH + Duration::from_millis(now_ms())).to_string();
        InputContext { locale: self.locale, year: now.get(..4).and_then(|year| year.parse().ok()) }
    }
}

/// Returns `revision` if it satisfies [`CallOptions::if_match`].
pub(super) fn check_revision(revision: u64, if_match: Option<&[u64]>) -> Result<u64, Problem> {
    if_match.is_none_or(|wanted| wanted.contains(&revision)).then_some(revision).ok_or_else(Problem::changed)
}

impl Idempotency {
    /// Takes a key for the request that consists of these parts.
    ///
    /// # Errors
    ///
    /// The key is empty, or too long.
    pub fn new(key: &str, request: &[&[u8]]) -> Result<Idempotency, Problem> {
        if !(1..=IDEMPOTENCY_KEY_BYTES_MAX).contains(&key.len()) {
            return Err(Problem::invalid(format!(
                "an Idempotency-Key has 1 to {IDEMPOTENCY_KEY_BYTES_MAX} bytes"
            )));
        }
        let digest = request.iter().fold(Sha1::new(), Sha1::chain_update).finalize();
        Ok(Idempotency { key: key.to_owned(), digest: format!("{digest:x}") })
    }
}

impl Answer {
    /// Returns the answer for a message, which has no `ETag`: the object with the field `revision`.
    pub fn into_message(self) -> Value {
        let revision = format!("{:016x}", self.revision);
        let mut answer = self.into_json();
        answer["revision"] = revision.into();
        answer
    }

    /// Returns the result of any call but an export.
    pub fn into_json(self) -> Value {
        if let Body::Json(answer) = self.body { answer } else { serde_json::json!({}) }
    }
}

/// Reads the parameter `locale`. Without it, numbers and dates are those of the United States.
///
/// # Errors
///
/// The locale is unknown. Another one would read 03/04/2026 as another day.
pub fn locale(name: Option<&str>) -> Result<Locale, Problem> {
    let unknown =
        || Problem::invalid("this locale is not known: name a language and a country, such as de_DE");
    name.map_or(Some(Locale::default()), Locale::known).ok_or_else(unknown)
}

impl Problem {
    /// Makes a problem of the whole request.
    pub fn new(status: StatusCode, code: &'static str, message: impl ToString) -> Problem {
        Problem { status, code, message: message.to_string(), pointer: None }
    }

    /// 400: the request is not understood.
    pub fn invalid(message: impl ToString) -> Problem {
        Problem::new(StatusCode::BAD_REQUEST, "invalid", message)
    }

    /// 413: the request is too large.
    pub fn too_large(message: impl ToString) -> Problem {
        Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too_large", message)
    }

    /// 503: nothing was done, and the same request may succeed later.
    pub fn busy(message: impl ToString) -> Problem {
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", message)
    }

    /// 503: the write may have been made, or not.
    pub fn unconfirmed(why: impl std::fmt::Display) -> Problem {
        let message = format!("{why}; the write may have been made: repeat it with the same Idempotency-Key");
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "unconfirmed", message)
    }

    /// 412: the document is not at a revision that the call names.
    pub fn changed() -> Problem {
        Problem::new(StatusCode::PRECONDITION_FAILED, "changed", "the document has changed since it was read")
    }

    /// 500: the replica cannot be used any more.
    pub fn damaged(why: impl ToString) -> Problem {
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

    /// Returns the problem as programs read it.
    pub fn details(self) -> ProblemDetails {
        let Problem { status, code, message, pointer } = self;
        let (status, title) = (status.as_u16(), status.canonical_reason().unwrap_or_default());
        ProblemDetails { code, detail: message.clone(), error: message, pointer, status, title }
    }

    /// Says that the problem lies in a part of the request: `/values`, or `/3` for an entry of a list.
    pub fn within(self, part: &str) -> Problem {
        Problem { pointer: Some(format!("{part}{}", self.pointer.as_deref().unwrap_or_default())), ..self }
    }
}

impl From<Refusal> for Problem {
    fn from(refusal: Refusal) -> Problem {
        let status = match &refusal {
            Refusal::Edit(EditError::Broken(_)) | Refusal::Rich(RichTextError::Broken(_)) => {
                return Problem::damaged(refusal);
            }
            Refusal::Rich(error) => {
                let problem = Problem::new(StatusCode::UNPROCESSABLE_ENTITY, refusal.code(), error);
                return problem.within(&error.pointer()).within("/content");
            }
            Refusal::Edit(EditError::NoSheet) => {
                return Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "no_sheet", refusal).within("/sheet");
            }
            Refusal::Value { at, reason } => {
                return Problem::from(*reason.clone()).within(&format!("/values/{}/{}", at.row, at.col));
            }
            Refusal::Edit(EditError::TooLarge) => StatusCode::PAYLOAD_TOO_LARGE,
            _ => StatusCode::UNPROCESSABLE_ENTITY,
        };
        let problem = Problem::new(status, refusal.code(), &refusal);
        if refusal == Refusal::Overflow { problem.within("/values") } else { problem }
    }
}

impl From<CatalogError> for Problem {
    fn from(error: CatalogError) -> Problem {
        let (status, code) = match error {
            CatalogError::Unknown(_) => (StatusCode::NOT_FOUND, "no_document"),
            CatalogError::Exists(_) => (StatusCode::CONFLICT, "exists"),
            CatalogError::Refused(_) => (StatusCode::BAD_REQUEST, "invalid"),
            CatalogError::Damaged(_) => (StatusCode::INTERNAL_SERVER_ERROR, "damaged"),
            CatalogError::Cluster(ref error) if error.is_damage() => {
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
            ExportError::Damaged => Problem::damaged(error),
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
            CloseReason::TooBig(..) => Problem::too_large(reason),
            CloseReason::Refused(_) => Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "refused", reason),
            CloseReason::Damaged(_) => Problem::damaged(reason),
            _ => Problem::busy(reason),
        }
    }
}
