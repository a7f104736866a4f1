//! The transports over HTTP: commands, whole texts and MCP. Requests are pipelined on one connection.

use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::net::TcpStream;

use rustidocs_runtime::testing::service::full_path;
use rustidocs_runtime::testing::wait;
use serde_json::{Value, json};

use super::{Answer, Answers, Broken};
use crate::contract::edit::{Base, Edit};

const JSON: &str = "content-type: application/json\r\n";

struct Request {
    method: &'static str,
    path: String,
    /// Header lines, each with its line break.
    headers: String,
    body: String,
}

#[derive(Debug, Default)]
struct Response {
    status: u16,
    etag: String,
    body: String,
}

/// Reads a document's text and revision.
pub(crate) fn read_text(service: &str, document: &str) -> Result<Base, String> {
    let path = format!("/documents/{document}/content?as=text");
    let request = Request { method: "GET", path, headers: String::new(), body: String::new() };
    match send(service, &[request]).and_then(|mut connection| read_response(&mut connection)) {
        Ok(Response { status: 200, etag, body }) => Ok(Base { text: body, revision: etag, read_at: None }),
        failure => Err(format!("cannot read the text: {failure:?}")),
    }
}

pub(super) fn post_commands(answers: &mut Answers<'_>) -> Result<(), Broken> {
    let path = format!("/documents/{}/commands", answers.target.document);
    let request = |edit: &Edit| Request {
        method: "POST",
        path: path.clone(),
        headers: JSON.to_owned(),
        body: edit.envelope().to_string(),
    };
    exchange(answers, request, Response::answer)
}

pub(super) fn put_texts(answers: &mut Answers<'_>) -> Result<(), Broken> {
    let document = answers.target.document;
    let request = |edit: &Edit| {
        let mut headers = "content-type: text/plain\r\n".to_owned();
        if let Some(key) = &edit.idempotency_key {
            headers += &format!("idempotency-key: {key}\r\n");
        }
        let path = format!("/documents/{document}/content?base={}", edit.base.revision);
        Request { method: "PUT", path, headers, body: edit.change.apply_to(&edit.base.text) }
    };
    exchange(answers, request, Response::answer)
}

pub(super) fn call_tools(answers: &mut Answers<'_>) -> Result<(), Broken> {
    let document = answers.target.document;
    let request = |edit: &Edit| {
        let mut arguments = edit.envelope();
        arguments["document"] = json!(document);
        let call = json!({
            "jsonrpc": "2.0",
            // A JSON-RPC request always has an id.
            "id": edit.id.as_deref().unwrap_or("1"),
            "method": "tools/call",
            "params": { "name": "edit_document", "arguments": arguments },
        });
        let headers = format!("{JSON}accept: application/json, text/event-stream\r\n");
        Request { method: "POST", path: "/mcp".to_owned(), headers, body: call.to_string() }
    };
    exchange(answers, request, Response::tool_answer)
}

impl Response {
    fn answer(&self) -> Answer {
        if self.status == 200 { Answer::Applied } else { Answer::from_error(&parse(&self.body)) }
    }

    fn tool_answer(&self) -> Answer {
        let body = parse(&self.body);
        match body["result"]["content"][0]["text"].as_str() {
            Some(text) if body["result"]["isError"] == true => Answer::from_error(&parse(text)),
            Some(_) => Answer::Applied,
            None => Answer::from_error(&body),
        }
    }
}

fn exchange(
    answers: &mut Answers<'_>,
    request: impl Fn(&Edit) -> Request,
    interpret: fn(&Response) -> Answer,
) -> Result<(), Broken> {
    let requests: Vec<Request> = answers.edits.iter().map(request).collect();
    let mut connection = send(answers.target.service, &requests).map_err(|_| Broken)?;
    for index in 0..requests.len() {
        while connection.fill_buf().is_err_and(|error| error.kind() == ErrorKind::WouldBlock) {
            if !answers.is_waiting() {
                return Ok(());
            }
        }
        let response = read_response(&mut connection).map_err(|_| Broken)?;
        answers.set(index, interpret(&response));
    }
    Ok(())
}

fn send(service: &str, requests: &[Request]) -> io::Result<BufReader<TcpStream>> {
    let mut bytes = String::new();
    for Request { method, path, headers, body } in requests {
        bytes += &format!("{method} {} HTTP/1.1\r\nhost: {service}\r\n", full_path(path));
        bytes += &format!("{headers}content-length: {}\r\n\r\n{body}", body.len());
    }

    let mut stream = TcpStream::connect(service)?;
    stream.set_read_timeout(Some(wait::TIMEOUT))?;
    stream.write_all(bytes.as_bytes())?;
    Ok(BufReader::new(stream))
}

fn read_response(connection: &mut BufReader<TcpStream>) -> io::Result<Response> {
    let mut response = Response::default();
    let mut length = 0;
    loop {
        let mut line = String::new();
        connection.read_line(&mut line)?;
        let line = line.strip_suffix("\r\n").ok_or(ErrorKind::UnexpectedEof)?;
        match line.split_once(' ') {
            Some(("HTTP/1.1", status)) => response.status = status[..3].parse().unwrap(),
            Some(("content-length:", bytes)) => length = bytes.parse().unwrap(),
            Some(("etag:", etag)) => etag.trim_matches('"').clone_into(&mut response.etag),
            Some(_) => {}
            None => break,
        }
    }

    let mut body = vec![0; length];
    connection.read_exact(&mut body)?;
    response.body = String::from_utf8(body).unwrap();
    Ok(response)
}

/// Parses JSON. Anything else becomes a string, so that it appears in the report.
fn parse(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|_| json!(text))
}
