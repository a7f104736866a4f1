//! Sends outgoing HTTP requests, for JWKS and webhooks.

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

/// The reason a request failed.
pub type Failure = Box<dyn Error + Send + Sync>;

/// A response whose body has not been read yet.
pub struct FetchResponse {
    /// The response.
    pub response: Response<Incoming>,
    /// The connection. Closed on drop.
    pub connection: JoinSet<hyper::Result<()>>,
}

/// Sends a request with the method and headers of `head`. Does not follow redirects, which could lead to an
/// unencrypted URL. The caller sets the timeout.
///
/// # Errors
///
/// Fails if the server is unreachable or untrusted, or if its response is not valid HTTP.
pub async fn fetch(
    url: &Url,
    head: Builder,
    body: Bytes,
    encryption: &Encryption,
) -> Result<FetchResponse, Failure> {
    let tls = if url.scheme() == "https" { Some(encryption.load().await?) } else { None };
    let port = url.port_or_known_default().ok_or("the URL has no port")?;
    let stream = TcpStream::connect_with(host(url), port, tls.as_ref()).await?;
    let (mut sender, driver) = http1::handshake(TokioIo::new(stream)).await?;
    let request = head
        .uri(&url[Position::BeforePath..Position::AfterQuery])
        .header(HOST, &url[Position::BeforeHost..Position::AfterPort])
        .header(USER_AGENT, "rustidocs-server")
        .body(Full::new(body))?;
    let mut connection = JoinSet::new();
    connection.spawn(driver);
    Ok(FetchResponse { response: sender.send_request(request).await?, connection })
}

/// Returns the host, stripping the brackets if it is an IPv6 address.
pub fn host(url: &Url) -> &str {
    url.host_str().unwrap_or_default().trim_matches(['[', ']'])
}
