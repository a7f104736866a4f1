//! Sample documents for a new cluster: a welcome document and a budget. The screenshots use the same files.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;

use super::{FIRST_DOCUMENT, SERVICE_PORT, cluster, localhost_address};
use crate::child::START_DEADLINE;

const AUTHOR: &str = "RustiDocs Team";
const WELCOME: &str = include_str!("welcome.md");
const COMMENT: &str = "Comments stay attached to the text as you edit. Try replying to this one.";

/// The commands that populate the sample budget and lay out its chart.
const BUDGET: &str = include_str!("budget.json");
const CHART: &str = include_str!("chart.json");

/// Placeholder for the id that the service assigns to the chart.
const CHART_ID: &str = "CHART_ID";

/// Creates the sample documents, plus a text document with the given name so that it can be opened
/// immediately. Existing documents are left unchanged.
pub(super) fn create_samples(document: &str) -> io::Result<()> {
    if create("sheet", "budget", "Sample budget")? {
        edit("budget", BUDGET)?;
        edit("budget", &CHART.replace(CHART_ID, &chart_id()?))?;
    }
    if create("text", FIRST_DOCUMENT, "Welcome")? {
        let text = WELCOME.replace(CHART_ID, &chart_id()?);
        edit(FIRST_DOCUMENT, &format!(r#"[{{"do": "append", "text": {text:?}}}]"#))?;
        send(
            &format!("POST /api/v1/documents/{FIRST_DOCUMENT}/comments"),
            &format!(r#"{{"do": "add", "find": "add a comment", "name": "{AUTHOR}", "text": "{COMMENT}"}}"#),
        )?;
    }
    // The web app reports invalid names.
    create("text", document, document).map(drop)
}

/// Creates an empty document. Returns false if the id is taken or invalid.
fn create(kind: &str, id: &str, title: &str) -> io::Result<bool> {
    let body = format!(r#"{{"kind": "{kind}", "id": "{id}", "title": "{title}"}}"#);
    Ok(send("POST /api/v1/documents", &body)?.starts_with("HTTP/1.1 2"))
}

/// The id of the budget's chart. Empty if the user has deleted the chart.
fn chart_id() -> io::Result<String> {
    let response = send("GET /api/v1/documents/budget/charts", "")?;
    let id = response.split_once("/charts/").and_then(|(_, rest)| rest.split('"').next());
    Ok(id.unwrap_or_default().to_owned())
}

/// Runs editor commands through `docs:control`. Unlike the HTTP API, this channel lets the caller set the
/// author without a token.
fn edit(document: &str, commands: &str) -> io::Result<()> {
    let id = format!("samples:{}:{document}:{}", std::process::id(), commands.len());
    let request = format!(
        r#"{{"id": "{id}", "reply": "{id}", "op": "commands", "document": "{document}", "name": "{AUTHOR}",
            "commands": {commands}}}"#
    );
    // RESP3 lets a subscriber publish.
    let mut node = connect(cluster::PORT)?;
    write!(node, "HELLO 3\r\nSUBSCRIBE {id}\r\nPUBLISH docs:control {request:?}\r\n")?;
    for line in BufReader::new(node).lines() {
        match line? {
            line if line.contains(r#""ok":"#) => return Ok(()),
            line if line.contains(r#""error":"#) => return Err(io::Error::other(line)),
            _ => {}
        }
    }
    Err(io::ErrorKind::UnexpectedEof.into())
}

/// Sends an HTTP request to the service, and returns the whole response.
fn send(request: &str, json: &str) -> io::Result<String> {
    let mut service = connect(SERVICE_PORT)?;
    write!(
        service,
        "{request} HTTP/1.1\r\nHost: 127.0.0.1:{SERVICE_PORT}\r\nConnection: close\r\n\
         Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{json}",
        json.len()
    )?;
    let mut response = String::new();
    service.read_to_string(&mut response)?;
    Ok(response)
}

fn connect(port: u16) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(localhost_address(port))?;
    stream.set_read_timeout(Some(START_DEADLINE))?;
    Ok(stream)
}
