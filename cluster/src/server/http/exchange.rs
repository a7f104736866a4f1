//! An HTTP request: its parameters, command execution, and response or error.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use http_body_util::Full;
use hyper::StatusCode;
use hyper::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::http::request::Parts;
use percent_encoding::percent_decode_str;
use shared::resp::Value;

use crate::config::Consistency;
use crate::node::Node;
use crate::server::local_client::{CallError, LocalClient};

/// A response with a fully buffered body.
pub(super) type Response = hyper::Response<Full<Bytes>>;

pub(super) type Result<T = Response> = std::result::Result<T, HttpError>;

/// The media type for messages.
pub(super) const TEXT: &str = "text/plain; charset=utf-8";

/// The head of an HTTP request, along with the addresses of its connection.
pub(super) struct RequestContext {
    pub(super) node: Arc<Node>,
    pub(super) head: Parts,
    pub(super) peer: SocketAddr,
    pub(super) local: SocketAddr,
    /// The user that the request's commands run as.
    pub(super) user: Vec<u8>,
    /// True if the request supplied the password for `user`.
    pub(super) has_password: bool,
}

impl RequestContext {
    /// Parses the query string. Rejects parameters that are not in `known`, since a misspelled `ttl` would
    /// otherwise create a key that never expires.
    pub(super) fn query(&self, known: &[&'static str]) -> Result<QueryParams> {
        let mut query = QueryParams(Vec::new());
        for pair in self.head.uri.query().unwrap_or_default().split('&').filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let Some(name) = known.iter().find(|known| **known == name) else {
                let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
                return Err(HttpError::bad_request(format!(
                    "Unknown parameter '{name}'. Supported parameters: {known}."
                )));
            };
            if query.get(name).is_some() {
                return Err(HttpError::bad_request(format!(
                    "The parameter '{name}' was specified more than once."
                )));
            }
            query.0.push((name, percent_decode_str(&value.replace('+', " ")).collect()));
        }
        Ok(query)
    }

    /// Runs a command at the consistency level given in the query.
    pub(super) async fn run(&self, query: &QueryParams, argv: &[&[u8]]) -> Result<Value> {
        let mut client = LocalClient::open(&self.node, self.peer, self.local, Some(&self.user))?;
        if let Some(name) = query.get("consistency") {
            let unknown = || HttpError::bad_request("The consistency must be one, quorum or all.");
            client.set_consistency(Consistency::parse(name).ok_or_else(unknown)?).await?;
        }
        Ok(client.call(argv).await?)
    }
}

/// A request's decoded query parameters.
pub(super) struct QueryParams(Vec<(&'static str, Vec<u8>)>);

impl QueryParams {
    pub(super) fn get(&self, name: &str) -> Option<&[u8]> {
        self.0.iter().find(|(known, _)| *known == name).map(|(_, value)| &value[..])
    }

    pub(super) fn required(&self, name: &str) -> Result<&[u8]> {
        self.get(name).ok_or_else(|| HttpError::bad_request(format!("The parameter '{name}' is missing.")))
    }
}

/// Creates a response with the given body and media type.
pub(super) fn response(status: StatusCode, media_type: &'static str, body: impl Into<Bytes>) -> Response {
    let mut response = Response::new(Full::new(body.into()));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(media_type));
    response
}

/// Creates a response without a body.
pub(super) fn empty_response(status: StatusCode) -> Response {
    let mut response = Response::default();
    *response.status_mut() = status;
    response
}

/// An error response with a human-readable message.
pub(super) struct HttpError {
    status: StatusCode,
    message: String,
    header: Option<(HeaderName, &'static str)>,
}

impl HttpError {
    pub(super) fn new(status: StatusCode, message: impl Into<String>) -> HttpError {
        HttpError { status, message: message.into(), header: None }
    }

    pub(super) fn bad_request(message: impl Into<String>) -> HttpError {
        HttpError::new(StatusCode::BAD_REQUEST, message)
    }

    pub(super) fn with_header(self, name: HeaderName, value: &'static str) -> HttpError {
        HttpError { header: Some((name, value)), ..self }
    }

    pub(super) fn into_response(self) -> Response {
        let mut response = response(self.status, TEXT, self.message + "\n");
        if let Some((name, value)) = self.header {
            response.headers_mut().insert(name, HeaderValue::from_static(value));
        }
        response
    }
}

impl From<CallError> for HttpError {
    fn from(error: CallError) -> HttpError {
        let status = match &error {
            CallError::Rejected(rejection) if !error.may_have_run() => match rejection.code() {
                "WRONGTYPE" => StatusCode::CONFLICT,
                "NOPERM" => StatusCode::FORBIDDEN,
                "NOTFOUND" => StatusCode::NOT_FOUND,
                "OOM" => StatusCode::INSUFFICIENT_STORAGE,
                "MISCONF" => StatusCode::INTERNAL_SERVER_ERROR,
                "UNREACHABLE" | "PROXYERR" => StatusCode::BAD_GATEWAY,
                "ERR" if !error.is_transient() => StatusCode::BAD_REQUEST,
                _ => StatusCode::SERVICE_UNAVAILABLE,
            },
            _ => StatusCode::GATEWAY_TIMEOUT,
        };
        HttpError::new(status, error.to_string())
    }
}
