//! The error of a failed call, and the form in which every transport sends it.

use axum::http::StatusCode;
use rustidocs_document::rich::RichTextError;
use rustidocs_editor::CommandRejection;
use rustidocs_editor::comments::CommentError;
use rustidocs_files::FileError;
use rustidocs_runtime::client::ClientError;
use rustidocs_sheet::EditError;
use serde::Serialize;
use shared::error_code::{ErrorCode, ErrorParameters};
use utoipa::ToSchema;

use crate::auth::AccessDenied;
use crate::auth::members::MemberError;
use crate::room::save::three_way::WriteConflict;
use crate::runtime::outbox::CloseReason;
use crate::store::catalog::CatalogError;
use crate::store::export::ExportError;

/// The reason why a call failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Problem {
    /// The cause, which also determines the HTTP status.
    pub code: ErrorCode,
    /// A message in English, for developers and logs.
    pub message: String,
    /// JSON pointer (RFC 6901) to the invalid part of the request.
    pub pointer: Option<String>,
    /// The passages that could not be merged.
    pub conflicts: Vec<WriteConflict>,
}

/// The reason why a request failed, as problem details (RFC 9457).
#[serde_with::skip_serializing_none]
#[derive(Debug, Serialize, ToSchema)]
pub struct ProblemDetails {
    /// The cause. Programs should match on this field.
    #[schema(value_type = ErrorCode)]
    code: &'static str,
    /// The passages that could not be merged.
    conflicts: Option<Vec<WriteConflict>>,
    /// A message in English. Its wording may change.
    detail: String,
    /// The limit that was exceeded, for the codes that have one.
    limit: Option<usize>,
    /// The member, folder or document that caused the error, for the codes that have one.
    name: Option<String>,
    /// JSON pointer (RFC 6901) to the invalid part of the request.
    pointer: Option<String>,
    /// The HTTP status.
    status: u16,
    /// The HTTP reason phrase.
    title: &'static str,
}

impl Problem {
    /// Creates an error that applies to the whole request.
    pub fn new(code: ErrorCode, message: impl ToString) -> Problem {
        Problem { code, message: message.to_string(), pointer: None, conflicts: Vec::new() }
    }

    /// 400: the request is invalid.
    pub fn invalid(message: impl ToString) -> Problem {
        Problem::new(ErrorCode::Invalid, message)
    }

    /// 413: the request is too large.
    pub fn too_large(message: impl ToString) -> Problem {
        Problem::new(ErrorCode::TooLarge, message)
    }

    /// 503: too many requests are waiting. This one had no effect, and may succeed later.
    pub fn busy(message: impl ToString) -> Problem {
        Problem::new(ErrorCode::Busy, message)
    }

    /// 503: an internal task could not be started, or has failed.
    pub fn unavailable(message: impl ToString) -> Problem {
        Problem::new(ErrorCode::Unavailable, message)
    }

    /// 503: the write may or may not have been applied.
    pub fn unconfirmed(why: impl std::fmt::Display) -> Problem {
        let message = format!("{why}; the write may have been applied: retry with the same Idempotency-Key");
        Problem::new(ErrorCode::Unconfirmed, message)
    }

    /// 412: the document's revision does not match the request's precondition.
    pub fn precondition_failed() -> Problem {
        Problem::new(ErrorCode::Changed, "the document has changed since it was read")
    }

    /// 412: the content of the request's base cannot be found.
    pub fn unknown_base() -> Problem {
        Problem::new(
            ErrorCode::UnknownBase,
            "the base revision is unknown or has expired: read the document again",
        )
    }

    /// 500: the replica is no longer usable.
    pub fn corrupt(why: impl ToString) -> Problem {
        CatalogError::corrupt(why).into()
    }

    /// Returns the HTTP status.
    pub fn status(&self) -> StatusCode {
        StatusCode::from_u16(self.code.status()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
    }

    /// Converts a failure to open a document into the reason for closing a WebSocket.
    pub fn into_close_reason(self) -> CloseReason {
        if self.status().is_client_error() {
            CloseReason::BadAddress(self.code, self.message)
        } else {
            CloseReason::Unavailable(self.code, self.message)
        }
    }

    /// Converts the error to its wire format.
    pub fn details(self) -> ProblemDetails {
        let status = self.status();
        let ErrorParameters { limit, name } = self.code.parameters();
        ProblemDetails {
            code: self.code.as_str(),
            conflicts: (!self.conflicts.is_empty()).then_some(self.conflicts),
            detail: self.message,
            limit,
            name,
            pointer: self.pointer,
            status: status.as_u16(),
            title: status.canonical_reason().unwrap_or_default(),
        }
    }

    /// Sets the JSON pointer to the invalid part of the request, such as `/values`, or `/3` for a list entry.
    pub fn with_pointer(self, part: &str) -> Problem {
        Problem { pointer: Some(format!("{part}{}", self.pointer.as_deref().unwrap_or_default())), ..self }
    }
}

impl From<CommandRejection> for Problem {
    fn from(rejection: CommandRejection) -> Problem {
        let problem = Problem::new(rejection.code(), &rejection);
        match rejection {
            _ if problem.code == ErrorCode::Corrupt => Problem::corrupt(problem.message),
            CommandRejection::Rich(error) if !error.pointer().is_empty() => {
                problem.with_pointer(&error.pointer()).with_pointer("/content")
            }
            CommandRejection::Record { code: ErrorCode::NoTable, .. } => problem,
            CommandRejection::Record { pointer, .. } if !pointer.is_empty() => problem.with_pointer(&pointer),
            CommandRejection::Edit(EditError::NoSheet) => problem.with_pointer("/sheet"),
            CommandRejection::Value { at, reason } => {
                Problem::from(*reason).with_pointer(&format!("/values/{}/{}", at.row, at.col))
            }
            CommandRejection::Overflow => problem.with_pointer("/values"),
            _ => problem,
        }
    }
}

impl From<RichTextError> for Problem {
    fn from(error: RichTextError) -> Problem {
        CommandRejection::from(error).into()
    }
}

impl From<ClientError> for Problem {
    fn from(error: ClientError) -> Problem {
        CatalogError::from(error).into()
    }
}

impl From<ExportError> for Problem {
    fn from(error: ExportError) -> Problem {
        CatalogError::from(error).into()
    }
}

impl From<CloseReason> for Problem {
    fn from(reason: CloseReason) -> Problem {
        Problem::new(reason.error_code(), reason)
    }
}

/// Converts errors that know their own code.
macro_rules! from_error_with_code {
    ($($error:ty),+) => {
        $(impl From<$error> for Problem {
            fn from(error: $error) -> Problem {
                Problem::new(error.code(), error)
            }
        })+
    };
}

from_error_with_code!(AccessDenied, CatalogError, CommentError, FileError, MemberError);

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn details_have_the_code_its_status_and_its_parameters() {
        let problem = Problem::new(ErrorCode::TooManyLinks { limit: 100 }, "too many links");
        let expected = json!({
            "code": "too_many_links", "limit": 100, "detail": "too many links", "status": 409, "title": "Conflict",
        });
        assert_eq!(json!(problem.details()), expected);
    }

    #[test]
    fn temporary_failures_have_different_codes() {
        let problems: [Problem; 5] = [
            ExportError::NotComputed.into(),
            CatalogError::StoreUnavailable.into(),
            CatalogError::Busy.into(),
            CloseReason::reloading().into(),
            CloseReason::ClusterUnavailable("no route".into()).into(),
        ];
        let codes = problems.map(|problem| problem.code.as_str());
        assert_eq!(codes, ["computing", "store_unavailable", "busy", "reloading", "cluster_unavailable"]);
    }

    #[test]
    fn code_survives_a_close_frame() {
        for (code, close_code) in [(ErrorCode::NoDocument, 4404), (ErrorCode::Calculating, 1013)] {
            let reason = Problem::new(code.clone(), "why").into_close_reason();
            assert_eq!(reason.code(), close_code);
            assert_eq!(ErrorCode::parse_close_reason(&reason.message()), (Some(code), "why"));
        }
    }
}
