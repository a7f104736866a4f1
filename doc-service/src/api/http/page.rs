//! `/`, `/d/{ID}`, `/assets/{NAME}` and `/service-worker.js`: the application in the browser. Its source is
//! in `doc-service/web/`.
//!
//! The page may load and run only files of this service, and show pictures that it makes itself (`blob:`). It
//! sends no request anywhere else.

use std::fmt::Write;
use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::header::{
    ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_SECURITY_POLICY, CONTENT_TYPE, ETAG,
    IF_NONE_MATCH, REFERRER_POLICY, VARY, X_CONTENT_TYPE_OPTIONS, X_FRAME_OPTIONS,
};
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, Uri};
use axum::response::{Html, IntoResponse, Response};
use rustidocs_runtime::rng;

use super::HttpError;
use super::operations::help::with_addresses;
use crate::service::Service;

/// The files of the application, embedded by `build.rs`.
mod files {
    use super::File;

    include!(concat!(env!("OUT_DIR"), "/page_files.rs"));
}

/// One file of the application. A service that was built without it has none.
pub struct File {
    /// Its name contains a hash of its content. So it never changes, and names its version too.
    name: &'static str,
    plain: &'static [u8],
    gzip: &'static [u8],
    brotli: &'static [u8],
}

/// Answer at `/` if the application was not built.
const NOT_BUILT: &str = "\
RustiDocs runs, but its page for the browser was not built into this program.

To build it, you need Node.js with npm. Type these commands, and start the service again:
  cargo xtask web
  cargo build

Texts and sheets also open in the desktop window. All addresses of this service: {HTTP}/help
";

/// Headers of every answer that has none of its own. No page may show an answer in a frame, or take it for
/// something else than its type says.
const GUARDS: [(HeaderName, HeaderValue); 4] = [
    (CONTENT_SECURITY_POLICY, HeaderValue::from_static("default-src 'none'; frame-ancestors 'none'")),
    (REFERRER_POLICY, HeaderValue::from_static("no-referrer")),
    (X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff")),
    (X_FRAME_OPTIONS, HeaderValue::from_static("DENY")),
];

/// Returns the page. It finds out by itself which document its address names.
pub async fn page(State(service): State<Arc<Service>>, uri: Uri, headers: HeaderMap) -> Response {
    let Some(page) = files::PAGE else {
        return with_addresses(NOT_BUILT, &headers, service.is_encrypted).into_response();
    };
    let nonce = nonce();
    let headers = [(CACHE_CONTROL, "no-cache".to_owned()), (CONTENT_SECURITY_POLICY, policy(&nonce))];
    (headers, Html(page.replace("{NONCE}", &nonce).replace("{ROOT}", &way_up(uri.path())))).into_response()
}

/// The relative address of `/` from a page. A proxy may serve the service under a path that it does not know.
fn way_up(path: &str) -> String {
    "../".repeat(path.matches('/').count().saturating_sub(1))
}

/// Returns a file of the application. Browsers may keep it for ever.
///
/// # Errors
///
/// There is no such file.
pub async fn asset(Path(name): Path<String>, headers: HeaderMap) -> Result<Response, HttpError> {
    let file = files::FILES.iter().find(|file| file.name == name);
    file.map(|file| file.answer(&headers)).ok_or_else(|| HttpError::not_found("there is no such file"))
}

/// Returns the licences of the packages in the application.
///
/// # Errors
///
/// The service was built without the page.
pub async fn licences(_: super::NoQuery, headers: HeaderMap) -> Result<Response, HttpError> {
    newest("licences-", &headers)
}

/// Returns the script that opens the page without a network. It may serve only addresses beside and below its
/// own, so it is not among the assets.
///
/// # Errors
///
/// The service was built without the page.
pub async fn service_worker(headers: HeaderMap) -> Result<Response, HttpError> {
    let mut answer = newest("service-worker-", &headers)?;
    let policy = HeaderValue::from_static("default-src 'none'; connect-src 'self'; frame-ancestors 'none'");
    answer.headers_mut().insert(CONTENT_SECURITY_POLICY, policy);
    Ok(answer)
}

/// Returns the file whose name begins so, for an address that stays the same in all versions.
fn newest(stem: &str, headers: &HeaderMap) -> Result<Response, HttpError> {
    let file = files::FILES.iter().find(|file| file.name.starts_with(stem));
    let mut answer =
        file.ok_or_else(|| HttpError::not_found("the application was not built"))?.answer(headers);
    answer.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    Ok(answer)
}

/// Adds the missing [`GUARDS`] to an answer.
pub async fn guard(mut answer: Response) -> Response {
    for (name, value) in GUARDS {
        answer.headers_mut().entry(name).or_insert(value);
    }
    answer
}

impl File {
    fn answer(&self, headers: &HeaderMap) -> Response {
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
        if takes(headers, "br") {
            (common, etag, [(CONTENT_ENCODING, "br")], self.brotli).into_response()
        } else if takes(headers, "gzip") {
            (common, etag, [(CONTENT_ENCODING, "gzip")], self.gzip).into_response()
        } else {
            (common, etag, self.plain).into_response()
        }
    }

    fn content_type(&self) -> &'static str {
        match self.name.rsplit('.').next() {
            Some("js") => "text/javascript; charset=utf-8",
            Some("css") => "text/css; charset=utf-8",
            Some("svg") => "image/svg+xml",
            _ => "text/plain; charset=utf-8",
        }
    }
}

/// Returns true if the client takes this encoding.
fn takes(headers: &HeaderMap, encoding: &str) -> bool {
    let accepted = headers.get(ACCEPT_ENCODING).and_then(|value| value.to_str().ok()).unwrap_or_default();
    accepted.split(',').any(|item| {
        let (name, weight) = item.split_once(';').unwrap_or((item, ""));
        name.trim() == encoding && !matches!(weight.trim(), "q=0" | "q=0.0" | "q=0.00" | "q=0.000")
    })
}

/// Returns what the page may load. The nonce is for the styles that the text editor makes.
fn policy(nonce: &str) -> String {
    format!(
        "default-src 'none'; script-src 'self'; style-src 'self' 'nonce-{nonce}'; img-src 'self' blob:; \
         connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    )
}

/// Returns a word that nobody can guess.
fn nonce() -> String {
    let mut bytes = [0; 16];
    rng::fill(&mut bytes);
    bytes.iter().fold(String::new(), |mut word, byte| {
        let _ = write!(word, "{byte:02x}");
        word
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: File = File { name: "app-1.js", plain: b"plain", gzip: b"gzip", brotli: b"brotli" };

    fn answer(name: HeaderName, value: &'static str) -> Response {
        FILE.answer(&HeaderMap::from_iter([(name, HeaderValue::from_static(value))]))
    }

    #[test]
    fn a_client_gets_the_encoding_that_it_takes() {
        for (accepted, encoding) in [
            ("gzip, deflate, br, zstd", Some("br")),
            ("gzip;q=1.0, br;q=0", Some("gzip")),
            ("identity", None),
            ("brotli", None),
        ] {
            let answer = answer(ACCEPT_ENCODING, accepted);
            let encoded = answer.headers().get(CONTENT_ENCODING).map(|value| value.to_str().unwrap());
            assert_eq!(encoded, encoding, "{accepted}");
        }
    }

    #[test]
    fn a_page_finds_its_files_from_any_depth() {
        assert_eq!(["/", "/d/notes", "/d/a/b", "/d/a%2F%2Fb"].map(way_up), ["", "../", "../../", "../"]);
    }

    #[test]
    fn a_known_version_is_not_sent_again() {
        assert_eq!(answer(IF_NONE_MATCH, "\"app-1.js\"").status(), StatusCode::NOT_MODIFIED);
        assert_eq!(answer(IF_NONE_MATCH, "\"app-2.js\"").status(), StatusCode::OK);
    }

    #[tokio::test]
    async fn an_answer_is_guarded_and_keeps_its_own_policy() {
        let bare = guard("text".into_response()).await;
        assert!(GUARDS.iter().all(|(name, value)| bare.headers()[name] == *value));
        let own = guard(([(CONTENT_SECURITY_POLICY, policy("x"))], "text").into_response()).await;
        assert_eq!(own.headers()[CONTENT_SECURITY_POLICY], policy("x"));
        assert_ne!(nonce(), nonce());
    }
}
