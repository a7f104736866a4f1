//! HTTP requests and responses. Paths are given without the API's prefix.

use std::io::{Read, Write};
use std::net::TcpStream;

use rustidocs_runtime::testing::service::full_path;
use rustidocs_runtime::testing::transcript::RecordedStream;
use rustidocs_runtime::testing::{Service, wait};
use serde_json::Value;

/// An HTTP response.
#[derive(Debug)]
pub(crate) struct TestResponse {
    pub(crate) status: u16,
    pub(crate) head: String,
    pub(crate) body: String,
}

impl TestResponse {
    fn read(answer: &str) -> TestResponse {
        let (head, body) =
            answer.split_once("\r\n\r\n").unwrap_or_else(|| panic!("malformed response: {answer:?}"));
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        TestResponse { status, head: head.to_owned(), body: body.to_owned() }
    }

    /// Parses the body as JSON.
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|_| panic!("no JSON: {self:?}"))
    }

    /// Returns the error message. The response must be an error.
    pub(crate) fn error(&self) -> String {
        self.json()["detail"].as_str().unwrap_or_else(|| panic!("expected an error: {self:?}")).to_owned()
    }
}

/// Sends one request, with or without a JSON body.
pub(crate) fn request(service: &Service, method: &str, path: &str, body: Option<Value>) -> TestResponse {
    let body = body.map(|body| body.to_string()).unwrap_or_default();
    TestResponse::read(&service.request(method, path, &body).expect("the service should respond"))
}

/// Sends one request with these headers, adding `Host` and `Content-Type` if they are missing.
pub(crate) fn send(
    address: &str,
    method: &str,
    path: &str,
    headers: &[(&str, &str)],
    body: Option<Value>,
) -> TestResponse {
    send_text(address, (method, path), headers, &body.map(|body| body.to_string()).unwrap_or_default())
}

/// Like [`send`], but with an arbitrary body.
pub(crate) fn send_text(
    address: &str,
    (method, path): (&str, &str),
    headers: &[(&str, &str)],
    body: &str,
) -> TestResponse {
    send_bytes(address, (method, path), headers, body.as_bytes())
}

/// Like [`send`], but with a binary body.
pub(crate) fn send_bytes(
    address: &str,
    (method, path): (&str, &str),
    headers: &[(&str, &str)],
    body: &[u8],
) -> TestResponse {
    TestResponse::read(&String::from_utf8_lossy(&exchange(address, (method, path), headers, body)))
}

/// Downloads a binary file with a token.
pub(crate) fn download(address: &str, path: &str, token: &str) -> Vec<u8> {
    let mut answer = exchange(address, ("GET", path), &[("authorization", &format!("Bearer {token}"))], b"");
    let head_bytes = answer.windows(4).position(|bytes| bytes == b"\r\n\r\n").unwrap();
    answer.split_off(head_bytes + 4)
}

/// Sends a request, and returns the whole response.
fn exchange(address: &str, (method, path): (&str, &str), headers: &[(&str, &str)], body: &[u8]) -> Vec<u8> {
    let defaults = [("content-type", "application/json"), ("host", address)];
    let defaults = defaults.iter().filter(|(default, _)| headers.iter().all(|(name, _)| name != default));
    let length = body.len();
    let path = full_path(path);
    let mut request =
        format!("{method} {path} HTTP/1.1\r\nconnection: close\r\ncontent-length: {length}\r\n");
    defaults.chain(headers).for_each(|(name, value)| request.push_str(&format!("{name}: {value}\r\n")));
    let stream = TcpStream::connect(address).unwrap();
    let peer = stream.peer_addr().unwrap();
    let mut stream = RecordedStream::new(stream, peer);
    stream.set_read_timeout(Some(wait::TIMEOUT)).unwrap();
    stream.write_all(&[request.as_bytes(), b"\r\n", body].concat()).unwrap();
    let mut answer = Vec::with_capacity(8 * 1024);
    stream.read_to_end(&mut answer).unwrap();
    answer
}
