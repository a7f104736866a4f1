//! The file or the address of a JWKS, and how it is read.

use std::error::Error;
use std::io::Read;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use bytes::Bytes;
use http_body_util::{BodyExt, Empty, LengthLimitError, Limited};
use hyper::client::conn::http1;
use hyper::header::{ACCEPT, HOST, USER_AGENT};
use hyper::{Request, StatusCode};
use hyper_util::rt::TokioIo;
use shared::client::Encryption;
use shared::limits::JWKS_BYTES_MAX;
use shared::rt::net::TcpStream;
use shared::rt::{fs, task};
use url::{Position, Url};

type Failure = Box<dyn Error + Send + Sync>;

/// The value of `--jwks`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum JwksSource {
    /// A file.
    File(PathBuf),
    /// An address with `https`, or with `http` on this machine.
    Url(Url),
}

impl FromStr for JwksSource {
    type Err = String;

    fn from_str(text: &str) -> Result<JwksSource, String> {
        if !text.contains("://") {
            return Ok(JwksSource::File(text.into()));
        }
        let url = Url::parse(text).map_err(|error| error.to_string())?;
        let host = host(&url);
        let is_local = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
        // Whoever can change the keys on their way can sign tokens.
        if url.scheme() == "https" || (url.scheme() == "http" && is_local) {
            Ok(JwksSource::Url(url))
        } else {
            Err("keys come from a file, by https, or by http from this machine".to_owned())
        }
    }
}

impl JwksSource {
    /// Reads at most [`JWKS_BYTES_MAX`] bytes. The caller sets the deadline.
    pub(super) async fn read(&self, encryption: &Encryption) -> Result<Bytes, String> {
        let read = match self {
            JwksSource::File(path) => read_file(path).await,
            JwksSource::Url(url) => fetch(url, encryption).await,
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

/// Sends one request. It follows no redirect, which could lead to an address without encryption.
async fn fetch(url: &Url, encryption: &Encryption) -> Result<Bytes, Failure> {
    let tls = if url.scheme() == "https" { Some(encryption.load().await?) } else { None };
    let port = url.port_or_known_default().ok_or("the address has no port")?;
    let stream = TcpStream::connect_with(host(url), port, tls.as_ref()).await?;
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    let request = Request::get(&url[Position::BeforePath..Position::AfterQuery])
        .header(HOST, &url[Position::BeforeHost..Position::AfterPort])
        .header(ACCEPT, "application/json")
        .header(USER_AGENT, "rustidocs-server")
        .body(Empty::<Bytes>::new())?;
    // The connection ends with this function, also at the deadline.
    let mut driver = task::JoinSet::new();
    driver.spawn(connection);
    let response = sender.send_request(request).await?;
    if response.status() != StatusCode::OK {
        return Err(format!("the answer is {}", response.status()).into());
    }
    match Limited::new(response.into_body(), JWKS_BYTES_MAX).collect().await {
        Ok(body) => Ok(body.to_bytes()),
        Err(error) if error.is::<LengthLimitError>() => Err(too_long()),
        Err(error) => Err(error),
    }
}

/// Returns the host, without the brackets of an IPv6 address.
fn host(url: &Url) -> &str {
    url.host_str().unwrap_or_default().trim_matches(['[', ']'])
}

fn too_long() -> Failure {
    format!("a JWKS has at most {JWKS_BYTES_MAX} bytes").into()
}
