//! The limits of a route: its timeout, its maximum body size, and whether its writes can be conditional.

use axum::extract::{DefaultBodyLimit, Request, State};
use axum::middleware::Next;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, timeout};
use shared::error_code::ErrorCode;
use shared::limits::HTTP_BODY_BYTES_MAX;
use tracing::Instrument;

use super::conditions;
use crate::api::http::{HttpError, HttpResult};
use crate::replica::calls::Problem;

/// Timeout for handling a request, measured from when its headers arrive and including the body upload. Does
/// not affect WebSockets, because the upgrade response is sent immediately.
const REQUEST_DEADLINE: Duration = Duration::from_secs(30);

/// Timeout for requests that process a whole file or history. Each step also has its own timeout. If this
/// value were shorter, an import could report a failure even though the document ends up being created.
const FILE_DEADLINE: Duration = Duration::from_secs(120);

/// The limits of one route. Handlers find it among the request's extensions.
#[derive(Debug, Clone, Copy)]
pub struct Policy {
    deadline: Duration,
    /// Maximum size of the request body.
    pub body_bytes_max: usize,
    /// True if the route's writes apply [`conditions::WriteConditions`].
    is_conditional: bool,
}

impl Policy {
    /// A short timeout, a small body, and no conditional writes.
    pub const DEFAULT: Policy =
        Policy { deadline: REQUEST_DEADLINE, body_bytes_max: HTTP_BODY_BYTES_MAX, is_conditional: false };

    /// Allows enough time to process a whole file.
    pub const fn slow(self) -> Policy {
        Policy { deadline: FILE_DEADLINE, ..self }
    }

    /// Sets the maximum size of the request body.
    pub const fn body_limit(self, body_bytes_max: usize) -> Policy {
        Policy { body_bytes_max, ..self }
    }

    /// Accepts `If-Match` and `Idempotency-Key` on writes. The handler must apply them.
    pub const fn conditional(self) -> Policy {
        Policy { is_conditional: true, ..self }
    }
}

/// Applies a route's policy to a request.
///
/// # Errors
///
/// Fails if the request times out, or has a condition that does not hold or is not supported.
pub async fn enforce(State(policy): State<Policy>, mut request: Request, next: Next) -> HttpResult {
    DefaultBodyLimit::max(policy.body_bytes_max).apply(&mut request);
    request.extensions_mut().insert(policy);

    let is_read = request.method().is_safe();
    let response = timeout(policy.deadline, conditions::enforce(request, next, policy.is_conditional));
    let outcome = if is_read {
        response.await
    } else {
        // A client must not be able to stop a change before it is in the audit log by disconnecting.
        task::spawn(response.in_current_span()).await.map_err(HttpError::unavailable)?
    };
    match outcome {
        Ok(response) => response,
        Err(_) if is_read => Err(HttpError::request_timeout("the request timed out")),
        // A write that has started may continue without its request.
        Err(_) if policy.is_conditional => Err(Problem::unconfirmed("the request timed out").into()),
        Err(_) => Err(HttpError::new(
            ErrorCode::Unconfirmed,
            "the request timed out, but may have taken effect: check before you send it again",
        )),
    }
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use axum::body::Body;
    use axum::http::{Method, StatusCode};
    use axum::middleware::from_fn_with_state;
    use axum::routing::any;
    use bytes::Bytes;
    use hyper::service::Service as _;
    use hyper_util::service::TowerToHyperService;

    use super::*;

    async fn status_for(policy: Policy, method: Method, body: Body) -> StatusCode {
        let router = Router::new().route("/", any(|_: Bytes| async {}));
        let router = router.layer(from_fn_with_state(policy, enforce));
        let request = Request::builder().method(method).body(body).unwrap();
        TowerToHyperService::new(router).call(request).await.unwrap().status()
    }

    #[tokio::test]
    async fn write_that_times_out_is_not_reported_as_rejected() {
        for (policy, method, status) in [
            (Policy::DEFAULT, Method::GET, StatusCode::REQUEST_TIMEOUT),
            (Policy::DEFAULT, Method::POST, StatusCode::SERVICE_UNAVAILABLE),
            (Policy::DEFAULT.conditional(), Method::PUT, StatusCode::SERVICE_UNAVAILABLE),
        ] {
            let policy = Policy { deadline: Duration::from_millis(5), ..policy };
            let body = Body::from_stream(futures_util::stream::pending::<Result<Bytes, std::io::Error>>());
            assert_eq!(status_for(policy, method, body).await, status);
        }
    }

    #[tokio::test]
    async fn write_runs_to_its_end_if_the_client_disconnects() {
        let (steps, mut done) = tokio::sync::mpsc::channel(2);
        let resume = std::sync::Arc::new(tokio::sync::Notify::new());
        let resumed = resume.clone();
        let handler = async move || {
            steps.send("changed").await.unwrap();
            resumed.notified().await;
            steps.send("logged").await.unwrap();
        };
        let router = Router::new().route("/", any(handler));
        let router = router.layer(from_fn_with_state(Policy::DEFAULT, enforce));
        let request = Request::builder().method(Method::DELETE).body(Body::empty()).unwrap();
        let connection = tokio::spawn(TowerToHyperService::new(router).call(request));

        assert_eq!(done.recv().await, Some("changed"));
        connection.abort();
        assert!(connection.await.is_err());
        resume.notify_one();
        assert_eq!(done.recv().await, Some("logged"));
    }

    #[tokio::test]
    async fn body_is_limited_by_the_policy_of_its_route() {
        let policy = Policy::DEFAULT.body_limit(4);
        assert_eq!(status_for(policy, Method::POST, "four".into()).await, StatusCode::OK);
        assert_eq!(status_for(policy, Method::POST, "seven".into()).await, StatusCode::PAYLOAD_TOO_LARGE);
    }
}
