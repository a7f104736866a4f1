//! Answer to a failed request: a status and its problem details (RFC 9457).

use axum::extract::rejection::{JsonRejection, PathRejection, QueryRejection};
use axum::http::header::{CONTENT_TYPE, WWW_AUTHENTICATE};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use rustidocs_runtime::client::ClientError;
use serde_json::json;
use shared::limits::HTTP_BODY_BYTES_MAX;

use crate::auth::Denied;
use crate::auth::members::MemberError;
use crate::replica::calls::Problem;
use crate::store::catalog::CatalogError;

/// Media type of problem details.
pub(super) const PROBLEM_TYPE: &str = "application/problem+json";

/// Status and reason of a failed request.
#[derive(Debug)]
pub struct HttpError(Problem);

impl HttpError {
    /// 400: the request is not valid.
    pub fn bad_request(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::BAD_REQUEST, "invalid", words))
    }

    /// 401: the request needs a valid token.
    pub fn unauthorized(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::UNAUTHORIZED, "no_token", words))
    }

    /// 403: the sender may not do this.
    pub fn forbidden(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::FORBIDDEN, "forbidden", words))
    }

    /// 409: the state of the document or the service does not allow this.
    pub fn conflict(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::CONFLICT, "conflict", words))
    }

    /// 426: this address accepts only WebSockets.
    pub fn upgrade_required(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::UPGRADE_REQUIRED, "upgrade_required", words))
    }

    /// Returns the reason.
    pub fn into_words(self) -> String {
        self.0.message
    }

    /// 405: the address exists, but has no such method.
    pub fn method_not_allowed(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::METHOD_NOT_ALLOWED, "method", words))
    }

    /// 408: the request came too slowly, or could not be carried out in time.
    pub fn too_slow(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::REQUEST_TIMEOUT, "timeout", words))
    }

    /// 413: the body is too long.
    pub fn too_large(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too_large", words))
    }

    /// 503: the service cannot do this now.
    pub fn unavailable(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", words))
    }

    /// 404: the address or the document does not exist.
    pub fn not_found(words: impl ToString) -> HttpError {
        HttpError(Problem::new(StatusCode::NOT_FOUND, "not_found", words))
    }
}

impl From<CatalogError> for HttpError {
    fn from(error: CatalogError) -> HttpError {
        HttpError(error.into())
    }
}

impl From<Problem> for HttpError {
    fn from(problem: Problem) -> HttpError {
        HttpError(problem)
    }
}

impl From<ClientError> for HttpError {
    fn from(error: ClientError) -> HttpError {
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

impl From<Denied> for HttpError {
    fn from(denied: Denied) -> HttpError {
        match denied {
            Denied::Token(_) => HttpError::unauthorized(denied),
            Denied::Elsewhere | Denied::Role(_) | Denied::ChosenId => HttpError::forbidden(denied),
            Denied::Away(error) => error.into(),
        }
    }
}

/// Converts axum's rejections of a path, query, body or header. The status stays, except that 422 becomes
/// 400.
macro_rules! from_rejection {
    ($($rejection:ty),+) => {
        $(impl From<$rejection> for HttpError {
            fn from(rejection: $rejection) -> HttpError {
                let status = match rejection.status() {
                    // The text says if the body is not JSON, or not the expected JSON.
                    StatusCode::UNPROCESSABLE_ENTITY => StatusCode::BAD_REQUEST,
                    status => status,
                };
                HttpError(Problem::new(status, "invalid", words(status, &rejection.body_text())))
            }
        })+
    };
}

/// Text of a rejection, without axum's words about its own internals.
fn words(status: StatusCode, rejection: &str) -> String {
    if status == StatusCode::PAYLOAD_TOO_LARGE {
        return format!("a body has at most {HTTP_BODY_BYTES_MAX} bytes");
    }
    let inner = [
        ("Failed to deserialize query string: ", "the query is not understood: "),
        ("Failed to deserialize the JSON body into the target type: ", "the body is not understood: "),
        ("Failed to parse the request body as JSON: ", "the body is not JSON: "),
    ];
    let rejection = &rejection.replace("there are no fields", "this address takes no parameters");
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
        response
    }
}
