//! Sample documents for a new cluster: a welcome document and a budget.

use std::io::{self, Read as _, Write as _};
use std::net::TcpStream;

use super::{FIRST_DOCUMENT, SERVICE_PORT, START_DEADLINE, local};

const WELCOME: &str = include_str!("welcome.md");

const BUDGET: &str = r#"{"values": [
    ["Item", "Planned", "Paid", "Still to pay"],
    ["Cabinets", 4200, 2100, "=B2-C2"],
    ["Worktop", 980, 980, "=B3-C3"],
    ["Tiles", "=14*42", 0, "=B4-C4"],
    ["Plumber", 1150, 400, "=B5-C5"],
    ["Lamps", 240, 0, "=B6-C6"],
    ["Total", "=SUM(B2:B6)", "=SUM(C2:C6)", "=SUM(D2:D6)"]
]}"#;

const BUDGET_LOOKS: &str = r#"[{"do": "bold", "range": "A1:D1"}, {"do": "bold", "range": "A7:D7"}]"#;

/// Creates the samples, plus a text document with this name so it opens immediately. Existing documents are
/// left unchanged.
pub(super) fn create_samples(document: &str) -> io::Result<()> {
    let create = |kind: &str, id: &str, title: &str| {
        let body = format!(r#"{{"kind": "{kind}", "id": "{id}", "title": "{title}"}}"#);
        send("POST /documents", "application/json", &body)
    };
    if create("sheet", "budget", "Sample budget")? {
        send("PUT /documents/budget/values/A1", "application/json", BUDGET)?;
        send("POST /documents/budget/edits", "application/json", BUDGET_LOOKS)?;
    }
    if create("text", FIRST_DOCUMENT, "Welcome")? {
        send(&format!("PUT /documents/{FIRST_DOCUMENT}/content"), "text/markdown", WELCOME)?;
    }
    // The web app reports invalid names.
    create("text", document, document).map(drop)
}

/// Sends a request to the service. Returns true if it succeeds.
fn send(what: &str, media_type: &str, body: &str) -> io::Result<bool> {
    let mut service = TcpStream::connect(local(SERVICE_PORT))?;
    write!(
        service,
        "{what} HTTP/1.1\r\nHost: 127.0.0.1:{SERVICE_PORT}\r\nConnection: close\r\n\
         Content-Type: {media_type}\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    )?;
    service.set_read_timeout(Some(START_DEADLINE))?;
    let mut answer = String::new();
    service.read_to_string(&mut answer)?;
    Ok(answer.starts_with("HTTP/1.1 2"))
}
