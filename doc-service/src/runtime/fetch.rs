//! Sends one HTTP request to another server, for published keys and for webhooks.

use std::error::Error;

use bytes::Bytes;
use http_body_util::Full;
use hyper::Response;
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::header::{HOST, USER_AGENT};
use hyper::http::request::Builder;
use hyper_util::rt::TokioIo;
use rustidocs_runtime::client::Encryption;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::task::JoinSet;
use url::{Position, Url};

/// The reason why a request has failed.
pub type Failure = Box<dyn Error + Send + Sync>;

/// An answer whose body is still to be read.
pub struct Fetched {
    /// The answer.
    pub response: Response<Incoming>,
    /// The connection. It ends when this is dropped.
    pub connection: JoinSet<hyper::Result<()>>,
}

/// Sends a request with the method and headers of `head`. It follows no redirect, which could lead to an
/// address without encryption. The caller sets the deadline.
///
/// # Errors
///
/// The server cannot be reached or trusted, or its answer is not HTTP.
pub async fn fetch(
    url: &Url,
    head: Builder,
    body: Bytes,
    encryption: &Encryption,
) -> Result<Fetched, Failure> {
    let tls = if url.scheme() == "https" { Some(encryption.load().await?) } else { None };
    let port = url.port_or_known_default().ok_or("the address has no port")?;
    let stream = TcpStream::connect_with(host(url), port, tls.as_ref()).await?;
    let (mut sender, driver) = http1::handshake(TokioIo::new(stream)).await?;
    let request = head
        .uri(&url[Position::BeforePath..Position::AfterQuery])
        .header(HOST, &url[Position::BeforeHost..Position::AfterPort])
        .header(USER_AGENT, "rustidocs-server")
        .body(Full::new(body))?;
    let mut connection = JoinSet::new();
    connection.spawn(driver);
    Ok(Fetched { response: sender.send_request(request).await?, connection })
}

/// Returns the host, without the brackets of an IPv6 address.
pub fn host(url: &Url) -> &str {
    url.host_str().unwrap_or_default().trim_matches(['[', ']'])
}
