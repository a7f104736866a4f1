//! Tests that commands behave the same on every transport (`docs/building/api-conventions.md`).

use futures_util::SinkExt;
use rustidocs_runtime::net::TcpStream;
use serde_json::{Value, json};
use tokio_tungstenite::client_async;

use super::control::send_request;
use super::events::receive;
use super::{etag, read, setup, values, write};
use crate::support::http::request;

/// Returns envelopes to send in this order, each with the error code and pointer that it must cause.
fn envelopes(revision: &Value) -> Vec<(Value, Option<(&'static str, Value)>)> {
    let typed = |text: &str| json!({ "do": "type", "cell": "A1", "text": text });
    let append = |value: i32| json!([{ "do": "set_values", "range": "C1", "values": [[value]] }]);
    let invalid = |pointer: &str| Some(("invalid", json!(pointer)));
    vec![
        (json!({ "commands": [typed("first")], "if_match": revision }), None),
        (json!({ "commands": [typed("stale")], "if_match": revision }), Some(("changed", Value::Null))),
        (json!({ "commands": [typed("1,5"), { "do": "add_sheet", "name": "Q1" }], "locale": "de_DE" }), None),
        (json!({ "commands": append(1), "idempotency_key": "once" }), None),
        (json!({ "commands": append(1), "idempotency_key": "once" }), None),
        (json!({ "commands": append(2), "idempotency_key": "once" }), Some(("key_reused", Value::Null))),
        (json!({ "commands": [] }), None),
        (
            json!({ "commands": [typed("lost"), { "do": "clear", "range": "Q1" }] }),
            Some(("ambiguous_reference", json!("/commands/1/range"))),
        ),
        (json!({ "commands": [{ "do": "bold", "range": "A1" }] }), invalid("/commands/0/do")),
        (json!({ "commands": [{ "do": "type", "cell": "A1" }] }), invalid("/commands/0/text")),
        (json!({}), invalid("/commands")),
        (json!({ "commands": typed("alone") }), invalid("/commands")),
        (json!({ "commands": [], "if_macth": "0" }), invalid("/if_macth")),
        (json!({ "commands": [], "locale": 7 }), invalid("/locale")),
        (json!({ "commands": [], "locale": "xx" }), invalid("/locale")),
        (json!({ "commands": [], "idempotency_key": "" }), invalid("/idempotency_key")),
    ]
}

#[tokio::test]
async fn every_transport_gives_the_same_answers() {
    let stage = setup();
    let service = &stage.service;
    for id in ["http", "socket", "redis"] {
        request(service, "POST", "/documents", Some(json!({ "kind": "sheet", "id": id })));
    }
    let stream = TcpStream::connect(&stage.address()).await.unwrap();
    let url = format!("ws://{}/api/v1/documents/socket/events", stage.address());
    let (mut socket, _) = client_async(url, stream).await.unwrap();
    let mut publisher = stage.cluster.node(1).connect();
    let mut listener = stage.cluster.node(2).connect();
    listener.call(&["SUBSCRIBE", "docs:control"]);
    let revision = |id: &str| json!(etag(&read(service, &format!("{id}/values/A1"))).trim_matches('"'));

    let mut transcripts = Vec::new();
    for document in ["http", "socket", "redis"] {
        let mut transcript = Vec::new();
        for (number, (mut message, error)) in envelopes(&revision(document)).into_iter().enumerate() {
            let mut answer = match document {
                "http" => write(service, "http/commands", &[], message).json(),
                "socket" => {
                    message["id"] = number.into();
                    socket.send(message.to_string().into()).await.unwrap();
                    let mut reply = Value::Null;
                    while reply["id"] != number || reply.get("previous").is_some() {
                        reply = receive(&mut socket).await;
                    }
                    assert_eq!(reply["type"], if error.is_some() { "error" } else { "result" });
                    reply.as_object_mut().unwrap().retain(|name, _| name != "id" && name != "type");
                    reply
                }
                _ => {
                    message["id"] = number.to_string().into();
                    message["op"] = "commands".into();
                    message["document"] = document.into();
                    let mut reply = send_request(&mut publisher, &mut listener, &message);
                    reply[if error.is_some() { "error" } else { "ok" }].take()
                }
            };
            match error {
                Some((code, pointer)) => {
                    assert_eq!((&answer["code"], &answer["pointer"]), (&json!(code), &pointer))
                }
                // Each document has its own revisions.
                None => assert_eq!(answer["revision"].take(), revision(document), "{document}: {answer}"),
            }
            transcript.push(answer);
        }
        transcript.push(read(service, &format!("{document}/values/Sheet1")).json()["values"].take());
        transcripts.push(transcript);
    }
    assert_eq!(transcripts[0], transcripts[1]);
    assert_eq!(transcripts[0], transcripts[2]);
    assert_eq!(transcripts[0].last().unwrap(), &json!([[1.5, null, 1]]));

    // A retry can use another transport.
    let append = json!([{ "do": "append_rows", "values": [["tea"]] }]);
    let first = write(service, "shop/commands", &[("idempotency-key", "k")], json!({ "commands": append }));
    let retry = json!({ "id": "retry", "op": "commands", "document": "shop", "commands": append, "idempotency_key": "k" });
    assert_eq!(send_request(&mut publisher, &mut listener, &retry)["ok"], first.json());
    assert_eq!(values(service, "A:A"), json!([["tea"]]));
    assert_eq!(write(service, "shop/commands", &[], append).status, 400, "a bare list is not an envelope");
}

#[test]
fn ambiguous_range_in_a_url_is_rejected() {
    let stage = setup();
    let service = &stage.service;
    write(service, "shop/commands", &[], json!({ "commands": [{ "do": "add_sheet", "name": "Q1" }] }));
    let tea = json!({ "values": [["tea"]] });
    for answer in [write(service, "shop/values/Q1", &[], tea.clone()), read(service, "shop/values/Q1")] {
        assert_eq!((answer.status, &answer.json()["code"]), (422, &json!("ambiguous_reference")));
    }
    assert_eq!(write(service, "shop/values/'Q1'", &[], tea).json()["range"], "'Q1'!A1");
    assert_eq!(values(service, "Sheet1!Q1"), json!([[null]]));
    assert_eq!(read(service, "shop/excerpts/Q1").json()["range"], "Sheet1!Q1");
}
