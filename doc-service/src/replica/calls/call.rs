//! What a program asks for, and what it gets.

use axum::http::StatusCode;
use bytes::Bytes;
use rustidocs_document::people::Author;
use rustidocs_document::rich::RichTextError;
use rustidocs_editor::Refusal;
use rustidocs_editor::comments::{CommentAnchor, TextAnchor};
use rustidocs_files::Losses;
use rustidocs_runtime::client::ClientError;
use rustidocs_sheet::{EditError, Locale};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha1::{Digest, Sha1};
use shared::limits::IDEMPOTENCY_KEY_BYTES_MAX;
use utoipa::ToSchema;

use crate::auth::Claims;
use crate::runtime::outbox::CloseReason;
use crate::store::catalog::CatalogError;

/// One request of a program.
#[derive(Debug, Clone)]
pub struct Call {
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
    /// The work.
    pub task: Task,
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

/// A format of a whole document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "`media_type` says it")]
pub enum Format {
    Text,
    Markdown,
    Html,
    Csv,
    Tsv,
    Xlsx,
    Json,
    Yjs,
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
}

/// The reason why a call failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{words}")]
pub struct Problem {
    /// The status of HTTP.
    pub status: StatusCode,
    /// A word for the reason, for programs.
    pub code: &'static str,
    /// The reason, for people.
    pub words: String,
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
    /// Makes an unconditional call of somebody with these rights.
    ///
    /// # Errors
    ///
    /// The [locale] is unknown.
    pub fn new(claims: &Claims, locale_name: Option<&str>, task: Task) -> Result<Call, Problem> {
        let (author, holder, locale) = (claims.author(), claims.holder(), locale(locale_name)?);
        Ok(Call { author, holder, locale, if_match: None, idempotency: None, task })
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
        Ok(Call {
            if_match: if_match.map(|revision| u64::from_str_radix(revision, 16).into_iter().collect()),
            idempotency: idempotency.transpose()?,
            ..Call::new(claims, locale_name, Task::Write(Write::Commands(request)))?
        })
    }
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
        let mut answer = if let Body::Json(answer) = self.body { answer } else { serde_json::json!({}) };
        answer["revision"] = format!("{:016x}", self.revision).into();
        answer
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

impl Format {
    /// All formats. Without a wish, a document has the first one that it can.
    pub const ALL: [Format; 8] = [
        Format::Text,
        Format::Csv,
        Format::Json,
        Format::Markdown,
        Format::Html,
        Format::Tsv,
        Format::Xlsx,
        Format::Yjs,
    ];

    /// Its media type, without parameters.
    pub fn media_type(self) -> &'static str {
        match self {
            Format::Text => "text/plain",
            Format::Markdown => "text/markdown",
            Format::Html => "text/html",
            Format::Csv => "text/csv",
            Format::Tsv => "text/tab-separated-values",
            Format::Xlsx => rustidocs_files::Format::Xlsx.content_type(),
            Format::Json => "application/json",
            Format::Yjs => "application/vnd.yjs.update",
        }
    }
}

impl Problem {
    /// Makes a problem of the whole request.
    pub fn new(status: StatusCode, code: &'static str, words: impl ToString) -> Problem {
        Problem { status, code, words: words.to_string(), pointer: None }
    }

    /// 400: the request is not understood.
    pub fn invalid(words: impl ToString) -> Problem {
        Problem::new(StatusCode::BAD_REQUEST, "invalid", words)
    }

    /// 413: the request is too large.
    pub fn too_large(words: impl ToString) -> Problem {
        Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too_large", words)
    }

    /// 503: nothing was done, and the same request may succeed later.
    pub fn busy(words: impl ToString) -> Problem {
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", words)
    }

    /// 503: the write may have been made, or not.
    pub fn unconfirmed(why: impl std::fmt::Display) -> Problem {
        let words = format!("{why}; the write may have been made: repeat it with the same Idempotency-Key");
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "unconfirmed", words)
    }

    /// 412: the document is not at a revision that the call names.
    pub fn changed() -> Problem {
        Problem::new(StatusCode::PRECONDITION_FAILED, "changed", "the document has changed since it was read")
    }

    /// 500: the replica cannot be used any more.
    pub fn damaged(why: impl ToString) -> Problem {
        CatalogError::Damaged(why.to_string()).into()
    }

    /// Returns the problem as programs read it.
    pub fn details(self) -> ProblemDetails {
        let Problem { status, code, words, pointer } = self;
        let (status, title) = (status.as_u16(), status.canonical_reason().unwrap_or_default());
        ProblemDetails { code, detail: words.clone(), error: words, pointer, status, title }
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
