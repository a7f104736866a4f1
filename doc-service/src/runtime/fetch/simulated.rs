//! Sends a request over the simulated network, which has neither TLS nor proxies.

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1;
use hyper::header::HOST;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use rustidocs_runtime::client::Encryption;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::task::JoinSet;
use url::{Position, Url};

use super::{Failure, FetchResponse, Route};

pub(super) async fn send(
    _: Route,
    url: &Url,
    mut request: Request<Bytes>,
    _: &Encryption,
) -> Result<FetchResponse, Failure> {
    let host = url.host_str().ok_or("the URL has no host")?;
    let port = url.port_or_known_default().ok_or("the URL has no port")?;
    let stream = TcpStream::connect_with(host, port, None).await?;
    let (mut sender, driver) = http1::handshake(TokioIo::new(stream)).await?;
    let mut connection = JoinSet::new();
    connection.spawn(driver);

    *request.uri_mut() = url[Position::BeforePath..Position::AfterQuery].parse()?;
    request.headers_mut().insert(HOST, url[Position::BeforeHost..Position::AfterPort].parse()?);
    let (head, body) = sender.send_request(request.map(Full::new)).await?.into_parts();
    let body = Full::new(body.collect().await?.to_bytes());
    Ok(Response::from_parts(head, body.map_err(|never| match never {}).boxed_unsync()))
}
