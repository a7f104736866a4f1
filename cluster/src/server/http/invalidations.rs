//! `/invalidations`: INVALIDATE over HTTP.

use hyper::StatusCode;
use hyper::header::{HeaderValue, LOCATION};
use shared::resp::Value;

use super::exchange::{RequestContext, Response, Result, response};

/// Starts an invalidation.
pub(super) async fn start(exchange: &RequestContext) -> Result {
    let query = exchange.query(&["pattern"])?;
    let id = exchange.run(&query, &[b"INVALIDATE", b"START", query.required("pattern")?]).await?;
    let id = id.as_str().unwrap_or_default();
    let mut response = json(StatusCode::ACCEPTED, &serde_json::json!({ "id": id }));
    if let Ok(location) = HeaderValue::try_from(format!("/invalidations/{id}")) {
        response.headers_mut().insert(LOCATION, location);
    }
    Ok(response)
}

/// Cancels an invalidation and returns its progress.
pub(super) async fn cancel(exchange: &RequestContext, id: &str) -> Result {
    exchange.run(&exchange.query(&[])?, &[b"INVALIDATE", b"CANCEL", id.as_bytes()]).await?;
    status(exchange, id).await
}

/// Returns an invalidation's progress.
pub(super) async fn status(exchange: &RequestContext, id: &str) -> Result {
    let reply = exchange.run(&exchange.query(&[])?, &[b"INVALIDATE", b"STATUS", id.as_bytes()]).await?;
    let fields = if let Value::Array(fields) = &reply { fields.as_chunks().0 } else { &[] };
    let text = |value: &Value| value.as_bytes().map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    let field = |[name, value]: &[Value; 2]| match value {
        Value::Int(number) => (text(name).unwrap_or_default(), serde_json::Value::from(*number)),
        value => (text(name).unwrap_or_default(), text(value).into()),
    };
    Ok(json(StatusCode::OK, &fields.iter().map(field).collect()))
}

fn json(status: StatusCode, value: &serde_json::Value) -> Response {
    response(status, "application/json", format!("{value}\n"))
}
