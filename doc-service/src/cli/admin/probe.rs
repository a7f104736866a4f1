//! Sends requests to a service the way a monitoring system or a browser would.

use std::net::{Ipv4Addr, SocketAddr};

use bytes::Bytes;
use hyper::http::request::Builder;
use hyper::{Request, StatusCode};
use rustidocs_runtime::client::Encryption;
use rustidocs_runtime::time::{Duration, timeout};
use url::Url;

use crate::config::CertificateFiles;
use crate::runtime::fetch::{Failure, Route, fetch_by};

/// Response timeout. Checking an unhealthy cluster takes several seconds.
const ANSWER_MAX: Duration = Duration::from_secs(10);

/// Checks that the local service can save edits.
pub(super) async fn check_local_health(
    mut listen: SocketAddr,
    tls: Option<&CertificateFiles>,
) -> Result<(), Failure> {
    if listen.ip().is_unspecified() {
        // `[::]` includes IPv4, and a container often has no IPv6 loopback address.
        listen.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    let url = Url::parse(&format!("http{}://{listen}/healthz", if tls.is_some() { "s" } else { "" }))?;
    let trusting = |authorities| Encryption { authorities, any_host: true, ..Encryption::default() };
    let mut answer = status(Route::Direct, &url, Request::builder(), &trusting(None)).await;
    if let (Err(_), Some(files)) = (&answer, tls) {
        // The certificate file may include a private CA.
        let encryption = trusting(Some(files.certificate.clone()));
        answer = status(Route::Direct, &url, Request::builder(), &encryption).await.or(answer);
    }
    match answer.map_err(|why| format!("the service at {listen} is not responding: {why}"))? {
        StatusCode::OK => Ok(()),
        status => {
            Err(format!("the service at {listen} is catching up or cannot save edits right now ({status})")
                .into())
        }
    }
}

/// Sends a GET request and returns the response status.
pub(super) async fn status(
    route: Route,
    url: &Url,
    head: Builder,
    encryption: &Encryption,
) -> Result<StatusCode, Failure> {
    Ok(timeout(ANSWER_MAX, fetch_by(route, url, head, Bytes::new(), encryption)).await??.status())
}
