//! Tests that a Redis client's edits and events continue when its service is killed.

use rustidocs_runtime::testing::{Cluster, Service, wait};
use serde_json::json;

use crate::support::channel::{Subscriber, append, publish_all};
use crate::support::fixture::start_service_on;
use crate::support::http::request;
use crate::support::resp::connect_to_owner;

fn text(service: &Service) -> String {
    request(service, "GET", "/documents/notes/content?as=text", None).body
}

#[test]
fn another_service_takes_over_published_edits_on_redis() {
    another_service_takes_over_published_edits(&Cluster::start_redis(3, 0));
}

#[test]
fn another_service_takes_over_published_edits_on_rustidocs_nodes() {
    another_service_takes_over_published_edits(&Cluster::start_rustidocs(3, 0));
}

fn another_service_takes_over_published_edits(cluster: &Cluster) {
    // The first service has the claims and the session, because it starts alone.
    let mut first = start_service_on(cluster, &[]);
    request(&first, "POST", "/documents", Some(json!({ "kind": "text", "id": "notes" })));
    let mut events = Subscriber::new(cluster.node(0), "doc:{notes}");
    let mut answers = Subscriber::new(cluster.node(1), "doc:{notes}");
    let mut revision = events.next_of_type("content")["revision"].take();
    let second = start_service_on(cluster, &[]);

    let words = Vec::from_iter((0..1_500).map(|number| format!("{} ", number / 2)));
    let messages = Vec::from_iter(words.iter().map(|word| append(word)));
    let mut wire = cluster.node(2).connect();
    publish_all(&mut wire, "doc:{notes}", &messages[..1_400]);
    let mut last = answers.next_answer();
    first.kill();
    publish_all(&mut wire, "doc:{notes}", &messages[1_400..]);
    for _ in 1..messages.len() {
        last = answers.next_answer();
        assert_eq!(last["type"], "result", "{last}");
    }
    assert_eq!(text(&second), words.concat());

    while revision != last["revision"] {
        let mut event = events.next_where(|event| event["type"] == "change" || event["type"] == "content");
        assert!(event["type"] == "content" || event["previous"] == revision, "{revision}: {event}");
        revision = event["revision"].take();
    }
}

#[test]
fn edit_in_the_stream_waits_for_a_service() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let mut service = start_service_on(&cluster, &[]);
    request(&service, "POST", "/documents", Some(json!({ "kind": "text", "id": "notes" })));
    let mut answers = Subscriber::new(cluster.node(0), "doc:{notes}");
    let mut wire = connect_to_owner(&cluster, "notes");
    wire.call(&["PUBLISH", "doc:{notes}", &append("a")]);
    answers.next_answer();
    service.kill();

    let entry = wire.call(&["XADD", "doc:{notes}:edits", "*", "json", &append("b")]);
    service.start();
    assert_eq!(answers.next_answer()["entry"], entry.as_str().unwrap());
    // The earlier claim for an equal message must not cancel this one.
    wire.call(&["PUBLISH", "doc:{notes}", &append("a")]);
    answers.next_answer();
    assert_eq!(text(&service), "aba");
    assert_eq!(wire.call(&["XLEN", "doc:{notes}:edits"]).as_int(), Some(0));
}

#[test]
fn interrupted_control_request_is_answered_by_another_service() {
    let cluster = Cluster::start_rustidocs(1, 0);
    let mut first = start_service_on(&cluster, &[]);
    let second = start_service_on(&cluster, &[]);
    request(&first, "POST", "/documents", Some(json!({ "kind": "text", "id": "notes" })));
    let mut replies = Subscriber::new(cluster.node(0), "replies");
    let mut wire = cluster.node(0).connect();

    // The first service takes the request, and then waits for the lock.
    second.process().unwrap().pause();
    wire.call(&["SET", "doc:{notes}:journal:lock", "the test"]);
    let commands = json!([{ "do": "append", "text": "a" }]);
    let edit = json!({ "op": "commands", "document": "notes", "commands": commands, "reply": "replies" });
    wire.call(&["PUBLISH", "docs:control", &edit.to_string()]);
    wait::until("the request has started", || {
        wire.call(&["EXISTS", "doc:{notes}:journal:waiter"]).as_int() == Some(1)
    });
    first.kill();
    wire.call(&["DEL", "doc:{notes}:journal:lock"]);
    second.process().unwrap().resume();
    assert_eq!(replies.next_where(|_| true)["error"]["code"], "unconfirmed");

    wire.call(&["PUBLISH", "docs:control", &edit.to_string()]);
    assert!(replies.next_where(|_| true)["ok"].is_object());
    assert_eq!(text(&second), "a");
}
