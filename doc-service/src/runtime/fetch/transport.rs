//! Sends a request with reqwest.

use std::error::Error;
use std::{io, iter};

use bytes::Bytes;
use http_body_util::BodyExt;
use hyper::{Request, Response};
use reqwest::{Client, redirect, retry};
use rustidocs_runtime::client::Encryption;
use rustidocs_runtime::tls::ClientTls;
use url::Url;

use super::{Failure, FetchResponse, Route};

pub(super) async fn send(
    route: Route,
    url: &Url,
    request: Request<Bytes>,
    encryption: &Encryption,
) -> Result<FetchResponse, Failure> {
    // Plain HTTP must also work on a machine without CA certificates.
    let tls = if url.scheme() == "https" { encryption.load().await? } else { ClientTls::trusting_nobody()? };

    // With a client for each request, renewed CA certificates take effect without a restart.
    let mut client = Client::builder()
        .tls_backend_preconfigured(tls.into_config())
        .user_agent("rustidocs-server")
        .redirect(redirect::Policy::none())
        .retry(retry::never());
    if route == Route::Direct {
        client = client.no_proxy();
    }
    let client = client.build().map_err(describe)?;

    let (head, body) = request.into_parts();
    let request = client.request(head.method, url.clone()).headers(head.headers).body(body);
    let response = Response::from(request.send().await.map_err(describe)?);
    Ok(response.map(|body| body.map_err(describe).boxed_unsync()))
}

/// Lists an error's causes. By itself, reqwest's message does not say why a request failed.
fn describe(error: reqwest::Error) -> io::Error {
    let error = error.without_url();
    let causes = iter::successors(Some(&error as &dyn Error), |&error| error.source());
    let messages: Vec<String> = causes.map(ToString::to_string).collect();
    io::Error::other(messages.join(": "))
}
