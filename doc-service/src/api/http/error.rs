//! Error responses: a status and problem details (RFC 9457).

use axum::extract::rejection::{JsonRejection, PathRejection, QueryRejection};
use axum::extract::{Path, Query};
use axum::http::header::{CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use shared::error_code::ErrorCode;
use shared::limits::HTTP_BODY_BYTES_MAX;

use crate::replica::calls::Problem;
use crate::runtime::outbox::CloseReason;

/// Media type of problem details.
pub(super) const PROBLEM_TYPE: &str = "application/problem+json";

/// Status and reason of a failed request.
#[derive(Debug)]
pub struct HttpError(Problem);

/// The result of a handler.
pub type HttpResult<T = Response> = Result<T, HttpError>;
/// Extracts path parameters. The handler applies `?`, so that a rejection becomes an [`HttpError`].
pub type PathParam<T = String> = Result<Path<T>, PathRejection>;
/// Extracts the query string, like [`PathParam`].
pub type QueryParams<T> = Result<Query<T>, QueryRejection>;

impl HttpError {
    /// Creates an error whose status follows from its code.
    pub fn new(code: ErrorCode, message: impl ToString) -> HttpError {
        HttpError(Problem::new(code, message))
    }

    /// 400: the request is invalid.
    pub fn bad_request(message: impl ToString) -> HttpError {
        HttpError::new(ErrorCode::Invalid, message)
    }

    /// 404: the endpoint does not exist. Each kind of missing resource has its own code.
    pub fn not_found(message: impl ToString) -> HttpError {
        HttpError::new(ErrorCode::NotFound, message)
    }

    /// 405: the endpoint exists, but does not support this method.
    pub fn method_not_allowed(message: impl ToString) -> HttpError {
        HttpError::new(ErrorCode::MethodNotAllowed, message)
    }

    /// 408: the request arrived too slowly, or did not complete in time.
    pub fn request_timeout(message: impl ToString) -> HttpError {
        HttpError::new(ErrorCode::Timeout, message)
    }

    /// 409: the request conflicts with the current state, in a way that has no code of its own.
    pub fn conflict(message: impl ToString) -> HttpError {
        HttpError::new(ErrorCode::Conflict, message)
    }

    /// 413: the body is too large.
    pub fn too_large(message: impl ToString) -> HttpError {
        HttpError::new(ErrorCode::TooLarge, message)
    }

    /// 426: this endpoint only accepts WebSockets.
    pub fn upgrade_required(message: impl ToString) -> HttpError {
        HttpError::new(ErrorCode::UpgradeRequired, message)
    }

    /// 503: an internal task has failed.
    pub fn unavailable(message: impl ToString) -> HttpError {
        HttpError::new(ErrorCode::Unavailable, message)
    }

    /// Adjusts the error's pointer, if the request's body was only this part of what the call received.
    pub(super) fn relative_to(mut self, part: &str) -> HttpError {
        self.0.pointer = self.0.pointer.and_then(|pointer| Some(pointer.strip_prefix(part)?.to_owned()));
        self
    }

    /// Converts the error to the reason for closing a WebSocket.
    pub fn into_close_reason(self) -> CloseReason {
        self.0.into_close_reason()
    }
}

impl<E: Into<Problem>> From<E> for HttpError {
    fn from(error: E) -> HttpError {
        HttpError(error.into())
    }
}

/// Converts axum's path, query, body and header rejections.
macro_rules! from_rejection {
    ($($rejection:ty),+) => {
        $(impl From<$rejection> for HttpError {
            fn from(rejection: $rejection) -> HttpError {
                let status = rejection.status();
                let code = match status {
                    StatusCode::PAYLOAD_TOO_LARGE => ErrorCode::TooLarge,
                    StatusCode::UNSUPPORTED_MEDIA_TYPE => ErrorCode::UnsupportedFormat,
                    // The message distinguishes invalid JSON from JSON of the wrong shape.
                    _ => ErrorCode::Invalid,
                };
                HttpError::new(code, rejection_message(status, &rejection.body_text()))
            }
        })+
    };
}

/// A rejection's message, stripped of axum internals.
fn rejection_message(status: StatusCode, rejection: &str) -> String {
    if status == StatusCode::PAYLOAD_TOO_LARGE {
        return format!("the request body exceeds the limit of {HTTP_BODY_BYTES_MAX} bytes");
    }
    let inner = [
        ("Failed to deserialize query string: ", "invalid query string: "),
        ("Failed to deserialize the JSON body into the target type: ", "invalid request body: "),
        ("Failed to parse the request body as JSON: ", "the request body is not valid JSON: "),
    ];
    let rejection = &rejection.replace("there are no fields", "this endpoint takes no parameters");
    let found = inner.iter().find_map(|(theirs, ours)| Some((ours, rejection.strip_prefix(theirs)?)));
    found.map_or_else(|| rejection.to_owned(), |(ours, reason)| format!("{ours}{reason}"))
}

from_rejection!(JsonRejection, PathRejection, QueryRejection);

impl IntoResponse for HttpError {
    fn into_response(self) -> Response {
        let (status, body) = (self.0.status(), json!(self.0.details()).to_string());
        let mut response = (status, [(CONTENT_TYPE, PROBLEM_TYPE)], body).into_response();
        if status == StatusCode::UNAUTHORIZED {
            response.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        if status == StatusCode::TOO_MANY_REQUESTS {
            response.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("1"));
        }
        response
    }
}
