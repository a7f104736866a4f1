//! HTTP requests and their answers.

use std::io::{Read, Write};
use std::net::TcpStream;

use rustidocs_runtime::testing::transcript::RecordedStream;
use rustidocs_runtime::testing::{Service, wait};
use serde_json::Value;

/// An answer.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    pub(crate) head: String,
    pub(crate) body: String,
}

impl Answer {
    fn read(answer: &str) -> Answer {
        let (head, body) = answer.split_once("\r\n\r\n").unwrap_or_else(|| panic!("no answer: {answer:?}"));
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        Answer { status, head: head.to_owned(), body: body.to_owned() }
    }

    /// Parses the body as JSON.
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|_| panic!("no JSON: {self:?}"))
    }

    /// Returns the text of the error. The answer must be one.
    pub(crate) fn error(&self) -> String {
        self.json()["error"].as_str().unwrap_or_else(|| panic!("no error: {self:?}")).to_owned()
    }
}

/// Sends one request, with or without a JSON body.
pub(crate) fn request(service: &Service, method: &str, path: &str, body: Option<Value>) -> Answer {
    let body = body.map(|body| body.to_string()).unwrap_or_default();
    Answer::read(&service.request(method, path, &body).expect("the service answers"))
}

/// Sends one request with these headers, and with `Host` if it is not among them.
pub(crate) fn send(
    address: &str,
    method: &str,
    path: &str,
    headers: &[(&str, &str)],
    body: Option<Value>,
) -> Answer {
    send_text(address, (method, path), headers, &body.map(|body| body.to_string()).unwrap_or_default())
}

/// The same with any body.
pub(crate) fn send_text(
    address: &str,
    (method, path): (&str, &str),
    headers: &[(&str, &str)],
    body: &str,
) -> Answer {
    let host = [("host", address)];
    let host = host.iter().filter(|_| headers.iter().all(|(name, _)| *name != "host"));
    let length = body.len();
    let mut request =
        format!("{method} {path} HTTP/1.1\r\nconnection: close\r\ncontent-length: {length}\r\n");
    request.push_str("content-type: application/json\r\n");
    host.chain(headers).for_each(|(name, value)| request.push_str(&format!("{name}: {value}\r\n")));
    let stream = TcpStream::connect(address).unwrap();
    let peer = stream.peer_addr().unwrap();
    let mut stream = RecordedStream::new(stream, peer);
    stream.set_read_timeout(Some(wait::TIMEOUT)).unwrap();
    stream.write_all(format!("{request}\r\n{body}").as_bytes()).unwrap();
    let mut answer = Vec::with_capacity(8 * 1024);
    stream.read_to_end(&mut answer).unwrap();
    Answer::read(&String::from_utf8_lossy(&answer))
}
