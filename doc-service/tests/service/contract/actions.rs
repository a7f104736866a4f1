//! Accepting a suggestion, restoring and reverting. Sent through two services at once, each applies once.

use serde_json::{Value, json};

use super::Clause;
use super::document::create;
use super::run::{Run, Stuck};
use super::subscriber::apply_delta;
use super::transport::http::read_text;
use super::transport::socket::JsonSocket;
use super::typist::User;
use super::workloads::at_once;
use crate::support::http::{TestResponse, send};

/// Number of times that two requests must really have overlapped.
const COLLISIONS_MIN: usize = 2;
const ATTEMPTS_MAX: usize = 10;
const TYPED_TEXT: &str = "Pay 100 euros.\n";

/// Prepares a document that contains [`TYPED_TEXT`], and returns the request that performs the action.
pub(super) type Action = fn(&Run, &str) -> Request;

pub(super) struct Request {
    /// The path below the document's.
    path: String,
    body: Option<Value>,
    /// The text once the action has been applied.
    expected: &'static str,
}

pub(super) fn accept_suggestion(run: &Run, document: &str) -> Request {
    let suggestion =
        json!({ "do": "add", "find": "100", "suggestion": "175", "text": "More?", "name": "Ana" });
    let thread = prepare(run, document, "comments", suggestion)["thread"]["id"].take();
    let body = json!({ "do": "accept", "thread": thread, "name": "Ben" });
    Request { path: "comments".to_owned(), body: Some(body), expected: "Pay 175 euros.\n" }
}

pub(super) fn restore(run: &Run, document: &str) -> Request {
    let version = prepare(run, document, "revisions", json!({ "name": "First" }));
    change_amount(run, document);
    let path = format!("revisions/{}/restore", version["revision"].as_str().unwrap());
    Request { path, body: None, expected: TYPED_TEXT }
}

pub(super) fn revert(run: &Run, document: &str) -> Request {
    change_amount(run, document);
    let body = json!({ "author": { "name": "API client" }, "since": "1970-01-01T00:00:00Z" });
    Request { path: "revert".to_owned(), body: Some(body), expected: TYPED_TEXT }
}

/// Sends the action through both services at once, each time in a new document.
pub(super) fn check(run: &Run, origin: &str, action: Action) {
    let event = "colliding actions";
    for attempt in 0..ATTEMPTS_MAX {
        let document = format!("{origin}-{attempt}");
        match collide(run, &document, origin, action) {
            Ok(did_overlap) => run.count(event, origin, usize::from(did_overlap)),
            Err(Stuck(clause, detail)) => return run.report(clause, &document, detail),
        }
        if run.counted(event, origin) >= COLLISIONS_MIN {
            return;
        }
    }
    run.report(Clause::Coverage, origin, format!("too few {event}"));
}

/// Returns true if the two requests overlapped.
fn collide(run: &Run, document: &str, origin: &str, action: Action) -> Result<bool, Stuck> {
    create(run, json!({ "kind": "text", "id": document }));
    let mut user = User::new();
    user.splice(0, "", TYPED_TEXT);
    run.poll(Clause::Convergence, || {
        user.receive(&run.services[0], document);
        let text = read_text(&run.services[1], document)?.text;
        if text == TYPED_TEXT { Ok(()) } else { Err(format!("the typed text arrives as {text:?}")) }
    })?;

    let request = action(run, document);
    let mut socket =
        JsonSocket::open(&run.services[0], document, None).expect("the service should be running");
    let mut text = next_event(run, &mut socket, "content")?["text"].as_str().unwrap().to_owned();
    let (responses, did_overlap) =
        at_once(|side| post(&run.services[side], document, &request.path, request.body.clone()));
    let mut statuses = responses.each_ref().map(|response| response.status);
    statuses.sort_unstable();
    if !matches!(statuses, [200, 200 | 409]) {
        return Err(Stuck(Clause::Answered, format!("{responses:?}")));
    }

    // This write comes after both requests, so its event follows all of theirs.
    prepare(run, document, "commands", json!({ "commands": [{ "do": "append", "text": "end" }] }));
    let mut origins = Vec::new();
    while !text.ends_with("end") {
        let mut event = next_event(run, &mut socket, "change")?;
        apply_delta(&mut text, &event["delta"]).expect("the delta should fit the text");
        origins.push(event["origin"].take());
    }
    if text != format!("{}end", request.expected) {
        return Err(Stuck(Clause::ExactlyOnce, format!("the text is {text:?}")));
    }
    // The second of two reverts is by the reverted author, so it rewrites what the first one has restored.
    origins.dedup();
    if origins != [origin, "http"] {
        return Err(Stuck(Clause::EventOrigin, format!("the changes are from {origins:?}")));
    }
    Ok(did_overlap)
}

fn next_event(run: &Run, socket: &mut JsonSocket, kind: &str) -> Result<Value, Stuck> {
    run.poll(Clause::Events, || match socket.receive() {
        Ok(Some(event)) if event["type"] == kind => Ok(event),
        other => Err(format!("expected a {kind} event, but got {other:?}")),
    })
}

fn change_amount(run: &Run, document: &str) {
    let commands = json!([{ "do": "replace", "find": "100", "with": "250" }]);
    prepare(run, document, "commands", json!({ "commands": commands }));
}

/// Sends a request that must succeed to the first service.
fn prepare(run: &Run, document: &str, path: &str, body: Value) -> Value {
    let response = post(&run.services[0], document, path, Some(body));
    assert!(response.status < 300, "{path}: {response:?}");
    response.json()
}

fn post(service: &str, document: &str, path: &str, body: Option<Value>) -> TestResponse {
    send(service, "POST", &format!("/documents/{document}/{path}"), &[], body)
}
