//! `/`, `/d/{ID}`, `/assets/{NAME}` and `/service-worker.js`: the web app. Its source is in
//! `doc-service/web/`.
//!
//! The web app is only allowed to load and run files from this service and to display images that it
//! generates itself (`blob:`). It makes no third-party requests.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::header::{
    ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_SECURITY_POLICY, CONTENT_TYPE, ETAG,
    IF_NONE_MATCH, REFERRER_POLICY, VARY, X_CONTENT_TYPE_OPTIONS, X_FRAME_OPTIONS,
};
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, Uri};
use axum::response::{Html, IntoResponse, Response};
use rustidocs_runtime::rng;
use shared::error_code::ErrorCode;

use super::operations::help::substitute_urls;
use super::{HttpError, HttpResult};
use crate::service::Service;

/// The web app's files, embedded by `build.rs`.
mod files {
    use super::EmbeddedFile;

    include!(concat!(env!("OUT_DIR"), "/page_files.rs"));
}

/// An embedded web app file. Builds without the web app embed no files.
pub struct EmbeddedFile {
    /// The file name. It contains a content hash, so the file is immutable and the name also serves as its
    /// version.
    name: &'static str,
    plain: &'static [u8],
    gzip: &'static [u8],
    brotli: &'static [u8],
}

/// Response for `/` if the web app was not built.
const NOT_BUILT: &str = "\
RustiDocs is running, but this binary was built without the web app.

To build it, install Node.js and npm, run these commands, and restart the service:
  cargo xtask web
  cargo build

You can also open documents and spreadsheets in the desktop app. For a list of endpoints, see {HTTP}/help
";

/// Default security headers for every response. They forbid framing and content type sniffing.
const GUARDS: [(HeaderName, HeaderValue); 4] = [
    (CONTENT_SECURITY_POLICY, HeaderValue::from_static("default-src 'none'; frame-ancestors 'none'")),
    (REFERRER_POLICY, HeaderValue::from_static("no-referrer")),
    (X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff")),
    (X_FRAME_OPTIONS, HeaderValue::from_static("DENY")),
];

/// The policy of the frame that draws Mermaid diagrams. It has no access to the web app or the network.
const DIAGRAM_POLICY: &str = "sandbox allow-scripts; default-src 'none'; script-src 'unsafe-inline'; \
                              style-src 'unsafe-inline'; frame-ancestors 'self'";

/// Serves the web app. The app reads the URL to determine which document to open.
pub async fn serve_app(State(service): State<Arc<Service>>, uri: Uri, headers: HeaderMap) -> Response {
    let Some(page) = files::PAGE else {
        return substitute_urls(NOT_BUILT, &headers, service.is_encrypted).into_response();
    };
    let nonce = nonce();
    let headers =
        [(CACHE_CONTROL, "no-cache".to_owned()), (CONTENT_SECURITY_POLICY, content_security_policy(&nonce))];
    (headers, Html(page.replace("{NONCE}", &nonce).replace("{ROOT}", &relative_root(uri.path()))))
        .into_response()
}

/// Returns the relative path from a page to `/`. The path must be relative because a proxy may mount the
/// service under an arbitrary prefix.
fn relative_root(path: &str) -> String {
    "../".repeat(path.matches('/').count().saturating_sub(1))
}

/// Serves a web app asset. Browsers can cache it indefinitely.
///
/// # Errors
///
/// Fails if there is no such file.
pub async fn asset(Path(name): Path<String>, headers: HeaderMap) -> HttpResult {
    let file = files::FILES.iter().find(|file| file.name == name);
    let file = file.ok_or_else(|| HttpError::new(ErrorCode::NoAsset, "file not found"))?;
    let policy = name.starts_with("mermaid-").then_some([(CONTENT_SECURITY_POLICY, DIAGRAM_POLICY)]);
    Ok((policy, file.respond(&headers)).into_response())
}

/// Returns the licenses of the web app's dependencies.
///
/// # Errors
///
/// Fails if the service was built without the web app.
pub async fn licenses(_: super::EmptyQuery, headers: HeaderMap) -> HttpResult {
    serve_unversioned("licences-", &headers)
}

/// Serves the service worker that loads the web app offline. A service worker's scope is limited to its own
/// directory, so it cannot be served from the assets directory.
///
/// # Errors
///
/// Fails if the service was built without the web app.
pub async fn service_worker(headers: HeaderMap) -> HttpResult {
    let mut answer = serve_unversioned("service-worker-", &headers)?;
    let policy = HeaderValue::from_static("default-src 'none'; connect-src 'self'; frame-ancestors 'none'");
    answer.headers_mut().insert(CONTENT_SECURITY_POLICY, policy);
    Ok(answer)
}

/// Serves the file whose name starts with the given prefix. Used for URLs that must not change between
/// versions.
fn serve_unversioned(stem: &str, headers: &HeaderMap) -> HttpResult {
    let file = files::FILES.iter().find(|file| file.name.starts_with(stem));
    let mut answer = file
        .ok_or_else(|| HttpError::new(ErrorCode::NoAsset, "this build does not include the web app"))?
        .respond(headers);
    answer.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    Ok(answer)
}

/// Adds any missing [`GUARDS`] to a response.
pub async fn add_security_headers(mut answer: Response) -> Response {
    for (name, value) in GUARDS {
        answer.headers_mut().entry(name).or_insert(value);
    }
    answer
}

impl EmbeddedFile {
    fn respond(&self, headers: &HeaderMap) -> Response {
        let version = format!("\"{}\"", self.name);
        if headers.get(IF_NONE_MATCH).is_some_and(|known| known.as_bytes() == version.as_bytes()) {
            return StatusCode::NOT_MODIFIED.into_response();
        }
        let common = [
            (CONTENT_TYPE, self.content_type()),
            (CACHE_CONTROL, "public, max-age=31536000, immutable"),
            (VARY, "accept-encoding"),
        ];
        let etag = [(ETAG, version)];
        if accepts_encoding(headers, "br") {
            (common, etag, [(CONTENT_ENCODING, "br")], self.brotli).into_response()
        } else if accepts_encoding(headers, "gzip") {
            (common, etag, [(CONTENT_ENCODING, "gzip")], self.gzip).into_response()
        } else {
            (common, etag, self.plain).into_response()
        }
    }

    fn content_type(&self) -> &'static str {
        match self.name.rsplit('.').next() {
            Some("js") => "text/javascript; charset=utf-8",
            Some("css") => "text/css; charset=utf-8",
            Some("html") => "text/html; charset=utf-8",
            Some("svg") => "image/svg+xml",
            _ => "text/plain; charset=utf-8",
        }
    }
}

/// Returns true if the client accepts this encoding.
fn accepts_encoding(headers: &HeaderMap, encoding: &str) -> bool {
    let accepted = headers.get(ACCEPT_ENCODING).and_then(|value| value.to_str().ok()).unwrap_or_default();
    accepted.split(',').any(|item| {
        let (name, weight) = item.split_once(';').unwrap_or((item, ""));
        name.trim() == encoding && !matches!(weight.trim(), "q=0" | "q=0.0" | "q=0.00" | "q=0.000")
    })
}

/// Returns the content security policy. The nonce is for styles that the text editor generates.
fn content_security_policy(nonce: &str) -> String {
    format!(
        "default-src 'none'; script-src 'self'; style-src 'self' 'nonce-{nonce}'; img-src 'self' blob:; \
         connect-src 'self'; frame-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    )
}

/// Returns an unguessable nonce.
fn nonce() -> String {
    let mut bytes = [0; 16];
    rng::fill(&mut bytes);
    format!("{:032x}", u128::from_be_bytes(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: EmbeddedFile =
        EmbeddedFile { name: "app-1.js", plain: b"plain", gzip: b"gzip", brotli: b"brotli" };

    fn response_for(name: HeaderName, value: &'static str) -> Response {
        FILE.respond(&HeaderMap::from_iter([(name, HeaderValue::from_static(value))]))
    }

    #[test]
    fn negotiates_content_encoding() {
        for (accepted, encoding) in [
            ("gzip, deflate, br, zstd", Some("br")),
            ("gzip;q=1.0, br;q=0", Some("gzip")),
            ("identity", None),
            ("brotli", None),
        ] {
            let answer = response_for(ACCEPT_ENCODING, accepted);
            let encoded = answer.headers().get(CONTENT_ENCODING).map(|value| value.to_str().unwrap());
            assert_eq!(encoded, encoding, "{accepted}");
        }
    }

    #[test]
    fn asset_paths_resolve_at_any_url_depth() {
        assert_eq!(
            ["/", "/d/notes", "/d/a/b", "/d/a%2F%2Fb"].map(relative_root),
            ["", "../", "../../", "../"]
        );
    }

    #[test]
    fn cached_version_is_not_resent() {
        assert_eq!(response_for(IF_NONE_MATCH, "\"app-1.js\"").status(), StatusCode::NOT_MODIFIED);
        assert_eq!(response_for(IF_NONE_MATCH, "\"app-2.js\"").status(), StatusCode::OK);
    }

    #[tokio::test]
    async fn security_headers_do_not_override_existing_policy() {
        let bare = add_security_headers("text".into_response()).await;
        assert!(GUARDS.iter().all(|(name, value)| bare.headers()[name] == *value));
        let own = add_security_headers(
            ([(CONTENT_SECURITY_POLICY, content_security_policy("x"))], "text").into_response(),
        )
        .await;
        assert_eq!(own.headers()[CONTENT_SECURITY_POLICY], content_security_policy("x"));
        assert_ne!(nonce(), nonce());
    }
}
