//! Loads a JWKS from a file or URL.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use bytes::Bytes;
use http_body_util::{BodyExt, LengthLimitError, Limited};
use hyper::header::ACCEPT;
use hyper::{Request, StatusCode};
use rustidocs_runtime::client::Encryption;
use rustidocs_runtime::{fs, task};
use shared::limits::JWKS_BYTES_MAX;
use url::Url;

use crate::runtime::fetch::{Failure, fetch, is_loopback};

/// The value of `--jwks`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum JwksSource {
    /// A file.
    File(PathBuf),
    /// An `https` URL, or an `http` URL on the local machine.
    Url(Url),
}

impl FromStr for JwksSource {
    type Err = String;

    fn from_str(text: &str) -> Result<JwksSource, String> {
        if !text.contains("://") {
            return Ok(JwksSource::File(text.into()));
        }
        let url = Url::parse(text).map_err(|error| error.to_string())?;
        // Anyone who can tamper with the keys in transit can sign tokens.
        if url.scheme() == "https" || (url.scheme() == "http" && is_loopback(&url)) {
            Ok(JwksSource::Url(url))
        } else {
            Err("expected a file path, an https URL, or an http URL on localhost".to_owned())
        }
    }
}

impl JwksSource {
    /// Reads at most [`JWKS_BYTES_MAX`] bytes. The caller sets the deadline.
    pub(super) async fn read(&self, encryption: &Encryption) -> Result<Bytes, String> {
        let read = match self {
            JwksSource::File(path) => read_file(path).await,
            JwksSource::Url(url) => download(url, encryption).await,
        };
        read.map_err(|error| error.to_string())
    }
}

async fn read_file(path: &Path) -> Result<Bytes, Failure> {
    let path = path.to_owned();
    let read = move || {
        let mut bytes = Vec::new();
        fs::File::open(path)?.take(JWKS_BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
        if bytes.len() > JWKS_BYTES_MAX { Err(too_long()) } else { Ok(bytes.into()) }
    };
    task::spawn_blocking(read).await?
}

async fn download(url: &Url, encryption: &Encryption) -> Result<Bytes, Failure> {
    let head = Request::builder().header(ACCEPT, "application/json");
    let response = fetch(url, head, Bytes::new(), encryption).await?;
    if response.status() != StatusCode::OK {
        return Err(format!("the server returned {}", response.status()).into());
    }
    match Limited::new(response.into_body(), JWKS_BYTES_MAX).collect().await {
        Ok(body) => Ok(body.to_bytes()),
        Err(error) if error.is::<LengthLimitError>() => Err(too_long()),
        Err(error) => Err(error),
    }
}

fn too_long() -> Failure {
    format!("the JWKS exceeds the limit of {JWKS_BYTES_MAX} bytes").into()
}
