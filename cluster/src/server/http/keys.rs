//! Key reads and writes over HTTP, with RFC 9110 section 13 preconditions.
//!
//! A key's ETag is its DIGEST. Write preconditions map to SET or DELEX conditions, so the key's owner
//! evaluates them under its lock.

use bytes::Bytes;
use http_body_util::{BodyExt, LengthLimitError, Limited};
use hyper::StatusCode;
use hyper::body::{Body, Incoming};
use hyper::header::{ETAG, HeaderName, HeaderValue, IF_MATCH, IF_NONE_MATCH};
use shared::limits::NODE_HTTP_VALUE_BYTES_MAX;

use super::exchange::{HttpError, QueryParams, RequestContext, Response, Result, empty_response, response};
use crate::command::string::condition::{is_digest, value_digest};

/// The value of `If-Match` or `If-None-Match`.
enum Tags<'h> {
    /// `*`: any value.
    Any,
    /// The digests from the header's ETags, excluding any that could never match.
    Digests(Vec<&'h str>),
}

impl<'h> Tags<'h> {
    fn from_header(exchange: &'h RequestContext, name: &HeaderName) -> Result<Option<Tags<'h>>> {
        let malformed =
            || HttpError::bad_request(format!("{name} must be * or a list of double-quoted ETags."));
        let mut tags = Vec::new();
        for line in exchange.head.headers.get_all(name) {
            tags.extend(line.to_str().map_err(|_| malformed())?.split(',').map(str::trim));
        }
        match tags[..] {
            [] => return Ok(None),
            ["*"] => return Ok(Some(Tags::Any)),
            _ => {}
        }
        let mut digests = Vec::new();
        for tag in tags {
            let (is_weak, tag) = tag.strip_prefix("W/").map_or((false, tag), |tag| (true, tag));
            let digest = tag.strip_prefix('"').and_then(|tag| tag.strip_suffix('"')).ok_or_else(malformed)?;
            // `If-Match` uses strong comparison, so weak tags never match.
            if is_digest(digest.as_bytes()) && !(is_weak && name == IF_MATCH) {
                digests.push(digest);
            }
        }
        Ok(Some(Tags::Digests(digests)))
    }

    fn matches(&self, digest: &str) -> bool {
        match self {
            Tags::Any => true,
            Tags::Digests(digests) => digests.iter().any(|other| other.eq_ignore_ascii_case(digest)),
        }
    }
}

/// Returns the value of a key.
pub(super) async fn get(exchange: &RequestContext, query: &QueryParams, key: &[u8]) -> Result {
    let (wanted, known) =
        (Tags::from_header(exchange, &IF_MATCH)?, Tags::from_header(exchange, &IF_NONE_MATCH)?);
    let value = exchange.run(query, &[b"GET", key]).await?.into_bytes().ok_or_else(not_found)?;
    let digest = value_digest(&value);
    if wanted.is_some_and(|wanted| !wanted.matches(&digest)) {
        return Err(precondition_failed());
    }
    if known.is_some_and(|known| known.matches(&digest)) {
        return Ok(with_etag(empty_response(StatusCode::NOT_MODIFIED), &digest));
    }
    Ok(with_etag(response(StatusCode::OK, "application/octet-stream", value), &digest))
}

/// Sets a key. Like SET, clears any existing expiry.
pub(super) async fn put(exchange: &RequestContext, query: &QueryParams, key: &[u8], value: &[u8]) -> Result {
    let mut argv = vec![b"SET", key, value];
    match (Tags::from_header(exchange, &IF_MATCH)?, Tags::from_header(exchange, &IF_NONE_MATCH)?) {
        (None, None) => {}
        (Some(Tags::Any), None) => argv.push(b"XX"),
        (None, Some(Tags::Any)) => argv.push(b"NX"),
        (Some(Tags::Digests(digests)), None) => {
            argv.extend([b"IFDEQ", single_digest(&digests)?.ok_or_else(precondition_failed)?])
        }
        (None, Some(Tags::Digests(digests))) => {
            argv.extend(single_digest(&digests)?.into_iter().flat_map(|digest| [b"IFDNE", digest]));
        }
        (Some(_), Some(_)) => {
            return Err(HttpError::bad_request(
                "A write request can use If-Match or If-None-Match, but not both.",
            ));
        }
    }
    argv.extend(query.get("ttl").into_iter().flat_map(|seconds| [b"EX", seconds]));
    if exchange.run(query, &argv).await?.is_null() {
        return Err(precondition_failed());
    }
    Ok(with_etag(empty_response(StatusCode::NO_CONTENT), &value_digest(value)))
}

/// Deletes a key.
pub(super) async fn delete(exchange: &RequestContext, query: &QueryParams, key: &[u8]) -> Result {
    if exchange.head.headers.contains_key(IF_NONE_MATCH) {
        return Err(HttpError::bad_request("DELETE accepts If-Match, but not If-None-Match."));
    }
    let wanted = Tags::from_header(exchange, &IF_MATCH)?;
    let mut argv = vec![b"DELEX", key];
    if let Some(Tags::Digests(digests)) = &wanted {
        argv.extend([b"IFDEQ", single_digest(digests)?.ok_or_else(precondition_failed)?]);
    }
    match exchange.run(query, &argv).await?.as_int() {
        Some(1) => Ok(empty_response(StatusCode::NO_CONTENT)),
        _ if wanted.is_some() => Err(precondition_failed()),
        _ => Err(not_found()),
    }
}

/// Reads the request body.
pub(super) async fn read_value(exchange: &RequestContext, body: Incoming) -> Result<Bytes> {
    let bytes_max = NODE_HTTP_VALUE_BYTES_MAX.min(exchange.node.config().bulk_bytes_max);
    let too_long = || {
        HttpError::new(StatusCode::PAYLOAD_TOO_LARGE, format!("The value must be at most {bytes_max} bytes."))
    };
    if body.size_hint().lower() > bytes_max as u64 {
        return Err(too_long());
    }
    match Limited::new(body, bytes_max).collect().await {
        Ok(body) => Ok(body.to_bytes()),
        Err(error) if error.is::<LengthLimitError>() => Err(too_long()),
        Err(error) => Err(HttpError::bad_request(format!("The body is incomplete: {error}."))),
    }
}

/// Returns the digest for a write precondition. Commands can only compare against a single digest.
fn single_digest<'h>(digests: &[&'h str]) -> Result<Option<&'h [u8]>> {
    if digests.len() > 1 {
        return Err(HttpError::bad_request("A write request must specify a single ETag, not a list."));
    }
    Ok(digests.first().map(|digest| digest.as_bytes()))
}

fn with_etag(mut response: Response, digest: &str) -> Response {
    if let Ok(tag) = HeaderValue::try_from(format!("\"{digest}\"")) {
        response.headers_mut().insert(ETAG, tag);
    }
    response
}

fn not_found() -> HttpError {
    HttpError::new(StatusCode::NOT_FOUND, "Key not found.")
}

fn precondition_failed() -> HttpError {
    HttpError::new(StatusCode::PRECONDITION_FAILED, "The precondition failed for this key.")
}
