//! Error responses: a status and problem details (RFC 9457).

use axum::extract::rejection::{JsonRejection, PathRejection, QueryRejection};
use axum::extract::{Json, Path, Query};
use axum::http::header::{CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use shared::limits::HTTP_BODY_BYTES_MAX;

use crate::auth::AccessDenied;
use crate::auth::members::MemberError;
use crate::replica::calls::Problem;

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
/// Extracts a JSON body, like [`PathParam`].
pub type JsonBody<T> = Result<Json<T>, JsonRejection>;

impl HttpError {
    /// 400: the request is invalid.
    pub fn bad_request(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::BAD_REQUEST, "invalid", words))
    }

    /// 401: the request needs a valid token.
    pub fn unauthorized(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::UNAUTHORIZED, "no_token", words))
    }

    /// 403: the caller lacks permission.
    pub fn forbidden(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::FORBIDDEN, "forbidden", words))
    }

    /// 409: the request conflicts with the current state of the document or service.
    pub fn conflict(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::CONFLICT, "conflict", words))
    }

    /// 426: this endpoint only accepts WebSockets.
    pub fn upgrade_required(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::UPGRADE_REQUIRED, "upgrade_required", words))
    }

    /// Returns the reason.
    pub fn into_message(self) -> String {
        self.0.message
    }

    /// 405: the endpoint exists, but does not support this method.
    pub fn method_not_allowed(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::METHOD_NOT_ALLOWED, "method", words))
    }

    /// 408: the request arrived too slowly, or did not complete in time.
    pub fn request_timeout(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::REQUEST_TIMEOUT, "timeout", words))
    }

    /// 413: the body is too large.
    pub fn too_large(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too_large", words))
    }

    /// 503: the service is temporarily unavailable.
    pub fn unavailable(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", words))
    }

    /// 404: the endpoint or document does not exist.
    pub fn not_found(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::NOT_FOUND, "not_found", words))
    }
}

impl<E: Into<Problem>> From<E> for HttpError {
    fn from(error: E) -> HttpError {
        HttpError(error.into())
    }
}

impl From<MemberError> for HttpError {
    fn from(error: MemberError) -> HttpError {
        match error {
            MemberError::Unknown => HttpError::not_found(error),
            MemberError::Conflict(_) => HttpError::conflict(error),
            MemberError::Cluster(error) => error.into(),
        }
    }
}

impl From<AccessDenied> for HttpError {
    fn from(denied: AccessDenied) -> HttpError {
        match denied {
            AccessDenied::Token(_) => HttpError::unauthorized(denied),
            AccessDenied::Elsewhere | AccessDenied::Role(_) | AccessDenied::ChosenId => {
                HttpError::forbidden(denied)
            }
            AccessDenied::RateLimited => {
                HttpError(Problem::new(StatusCode::TOO_MANY_REQUESTS, "rate_limited", denied))
            }
            AccessDenied::Away(error) => error.into(),
        }
    }
}

/// Converts axum's path, query, body and header rejections. Keeps the status, except that 422 becomes 400.
macro_rules! from_rejection {
    ($($rejection:ty),+) => {
        $(impl From<$rejection> for HttpError {
            fn from(rejection: $rejection) -> HttpError {
                let status = match rejection.status() {
                    // The message distinguishes invalid JSON from JSON of the wrong shape.
                    StatusCode::UNPROCESSABLE_ENTITY => StatusCode::BAD_REQUEST,
                    status => status,
                };
                HttpError(Problem::new(status, "invalid", rejection_message(status, &rejection.body_text())))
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
        let (status, body) = (self.0.status, json!(self.0.details()).to_string());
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
