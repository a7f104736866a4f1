//! Tests server-sent events and webhooks, which report changes to API clients that do not use Yjs
//! (`docs/building/http-api.md`).

use std::collections::BTreeSet;

use futures_util::{SinkExt, StreamExt};
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::testing::{Cluster, Service, wait};
use rustidocs_runtime::time::timeout;
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{WebSocketStream, client_async};

use crate::support::browser::Browser;
use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::http::{request, send};
use crate::support::lines::ProcessLines;
use crate::support::resp::wait_for_snapshot;
use crate::support::tokens::{seconds_from_now, token, unix_seconds, write_keys};
use crate::support::ws::Ws;
use crate::support::yjs::Yjs;

/// Server-sent events, as received by curl, and the revision of the last one.
pub(super) struct Events(ProcessLines, Value);

impl Events {
    pub(super) fn open(service: &Service, path: &str, after: &Value) -> Events {
        let (address, header) = (
            format!("http://{}/api/v1/documents/{path}", service.address()),
            format!("Last-Event-ID: {}", after.as_str().unwrap_or("")),
        );
        Events(
            ProcessLines::spawn(
                "curl",
                &["--silent", "--no-buffer", "--max-time", "120", "--header", &header, &address],
            ),
            Value::Null,
        )
    }

    /// Returns the next event other than `join` and `leave`, along with its revision.
    pub(super) fn next(&mut self) -> (Value, Value) {
        let mut id = Value::Null;
        loop {
            match self.0.next().split_once(": ") {
                Some(("id", named)) => id = named.into(),
                Some(("data", json)) => {
                    let mut event: Value = serde_json::from_str(json).unwrap();
                    assert_eq!(event.as_object_mut().unwrap().remove("revision").unwrap_or_default(), id);
                    if let Some(previous) = event.as_object_mut().unwrap().remove("previous") {
                        assert!(self.1.is_null() || previous == self.1, "there is a gap before {event}");
                    }
                    self.1 = id.clone();
                    if !is_presence(&event) {
                        return (event, id);
                    }
                }
                _ => {}
            }
        }
    }
}

fn is_presence(event: &Value) -> bool {
    event["type"] == "join" || event["type"] == "leave"
}

pub(super) fn create(service: &Service, body: Value) {
    assert_eq!(request(service, "POST", "/documents", Some(body)).status, 201);
}

#[tokio::test(flavor = "multi_thread")]
async fn text_events_are_delivered_across_instances() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let options = write_keys(cluster.dir().path());
    let options = options.each_ref().map(String::as_str);
    let (other, stage) =
        (start_service_on(&cluster, &options), ServiceFixture::with_cluster(cluster, &options));
    let admin = format!("Bearer {}", token(json!({ "everything": true, "role": "admin" })));
    let ask = |method, path: &str, body| {
        send(&stage.address(), method, path, &[("authorization", &admin)], Some(body))
    };
    let anas = token(json!({ "document": "notes", "role": "write", "name": "Ana", "sub": "ana" }));
    ask("POST", "/documents", json!({ "kind": "text", "id": "notes" }));
    ask("POST", "/documents/notes/commands", json!({ "commands": [{ "do": "append", "text": "🙂 tea" }] }));
    let link = ask("POST", "/documents/notes/links", json!({ "role": "write" })).json();
    let path = format!("notes/events?token={}", link["address"].as_str().unwrap().split_once('#').unwrap().1);
    let content = |text| json!({ "type": "content", "author": null, "text": text });
    let by_ana = |delta| json!({ "type": "change", "author": { "id": "ana", "name": "Ana" }, "origin": "editor", "delta": delta });

    let mut events = Events::open(&other, &path, &Value::Null);
    assert_eq!(events.next().0, content("🙂 tea"));
    let mut ana = Ws::join(&stage.address(), &format!("notes?token={anas}")).await;
    ana.type_text("!").await;
    let (typed, last) = events.next();
    assert_eq!(typed, by_ana(json!([{ "retain": 5 }, { "insert": "!" }])));
    drop(events);
    // A deletion has no client id, so its author cannot be determined from the update.
    ana.delete_prefix(3).await;
    let mut events = Events::open(&other, &path, &last);
    assert_eq!(events.next().0, by_ana(json!([{ "delete": 2 }])));
    assert_eq!(
        Events::open(&stage.service, &path, &last).next().0,
        content("tea!"),
        "a revision that the service has not streamed should return the full content"
    );
    let reader = format!("notes/events?token={}", token(json!({ "document": "notes", "role": "read" })));
    let resumed = Events::open(&other, &reader, &last).next().0;
    assert_eq!(resumed, content("tea!"), "past events can contain deleted text");

    ask("DELETE", &format!("/documents/notes/links/{}", link["id"].as_str().unwrap()), json!({}));
    assert_eq!(events.next().0["status"], 401);
    let mut events = Events::open(&other, &format!("notes/events?token={anas}"), &Value::Null);
    events.next();
    ask("DELETE", "/documents/notes", json!({}));
    assert_eq!(events.next().0["code"], "no_document");
}

/// Returns the next message other than `join` and `leave`.
pub(super) async fn receive(socket: &mut WebSocketStream<TcpStream>) -> Value {
    loop {
        let message = receive_any(socket).await;
        if !is_presence(&message) {
            return message;
        }
    }
}

pub(super) async fn receive_any(socket: &mut WebSocketStream<TcpStream>) -> Value {
    loop {
        if let Message::Text(json) = timeout(wait::TIMEOUT, socket.next()).await.unwrap().unwrap().unwrap() {
            return serde_json::from_str(&json).unwrap();
        }
    }
}

#[tokio::test]
async fn plain_websocket_client_sends_commands_and_receives_computed_values() {
    let stage = ServiceFixture::rustidocs();
    create(&stage.service, json!({ "kind": "sheet", "id": "shop" }));
    let stream = TcpStream::connect(&stage.address()).await.unwrap();
    let (mut socket, _) =
        client_async(format!("ws://{}/api/v1/documents/shop/events", stage.address()), stream).await.unwrap();
    assert_eq!(receive(&mut socket).await["cells"], json!({ "Sheet1": {} }));

    let commands = json!([{ "do": "append_rows", "values": [[3, "=A1*2"]] }]);
    socket.send(json!({ "id": 7, "commands": commands }).to_string().into()).await.unwrap();
    let mut both = [receive(&mut socket).await, receive(&mut socket).await];
    both.sort_by_key(|message| message["type"] != "result");
    assert_eq!((&both[0]["id"], both[0]["results"][0]["ids"][0].is_string()), (&json!(7), true));
    assert_eq!(
        (&both[1]["author"]["name"], &both[1]["cells"]["Sheet1"]),
        (&json!("API client"), &json!({ "A1": 3, "B1": 6 }))
    );
    socket
        .send(json!({ "id": 8, "commands": [{ "do": "type", "cell": "A1" }] }).to_string().into())
        .await
        .unwrap();
    let refusal = receive(&mut socket).await;
    assert_eq!((&refusal["id"], &refusal["pointer"]), (&json!(8), &json!("/commands/0/text")));

    let mut ana = Browser::open(&stage.address(), "shop", "Ana").await;
    ana.type_into("A1", "5").await;
    let typed = receive(&mut socket).await;
    assert_eq!(
        (&typed["author"]["name"], &typed["cells"]["Sheet1"]),
        (&json!("Ana"), &json!({ "A1": 5, "B1": 10 }))
    );
    ana.perform(json!({ "do": "add_sheet" })).await;
    assert_eq!(receive(&mut socket).await["sheets"], json!(["Sheet1", "Sheet2"]));
}

#[test]
fn webhook_is_signed_and_retried_after_service_crash() {
    let mut stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &["--save-every", "50ms"]);
    let mut receiver = Yjs::run(&["applications.mjs", &stage.address()]);
    let added =
        request(&stage.service, "POST", "/webhooks", Some(json!({ "url": receiver.call("url", json!({})) })))
            .json();
    receiver.call("answer", json!({ "secret": added["secret"], "status": 503 }));
    create(&stage.service, json!({ "kind": "text", "id": "notes" }));
    for text in ["a", "ab", "abc"] {
        let edit = json!([{ "do": "append", "text": text[text.len() - 1..] }]);
        request(&stage.service, "POST", "/documents/notes/commands", Some(json!({ "commands": edit })));
        wait_for_snapshot(&stage.cluster, "notes", text);
    }
    let listed = wait::until_some("an attempt has failed", || {
        let listed = request(&stage.service, "GET", "/webhooks", None).body;
        listed.contains("503 Service Unavailable").then_some(listed)
    });
    assert!(!listed.contains("whsec_"), "{listed}");
    let failure = &serde_json::from_str::<Value>(&listed).unwrap()["data"][0]["last_failure"];
    assert!(unix_seconds(&failure["time"]) <= seconds_from_now(0), "{failure}");
    stage.service.kill();
    receiver.call("answer", json!({ "status": 204 }));
    stage.service.start();
    let mut delivered = |count: usize| {
        wait::until_some("the messages have arrived", || {
            let attempts = receiver.call("attempts", json!({})).as_array().unwrap().clone();
            let mut taken: Vec<Value> = attempts.iter().filter(|it| it["status"] == 204).cloned().collect();
            taken.sort_by_key(|it| it["type"].to_string());
            (taken.len() >= count).then(|| (attempts[0].clone(), taken))
        })
    };
    delivered(2);
    request(&stage.service, "DELETE", "/documents/notes", None);
    let (failed, taken) = delivered(3);
    let types: Vec<_> = taken.iter().map(|it| it["type"].as_str().unwrap()).collect();
    assert_eq!(types, ["document.changed", "document.created", "document.deleted"]);
    assert_eq!((&failed["id"], &failed["document"]), (&taken[1]["id"], &json!("notes")));
    let path = format!("/webhooks/{}", added["id"].as_str().unwrap());
    assert_eq!([(); 2].map(|()| request(&stage.service, "DELETE", &path, None).status), [204, 404]);
}

#[test]
fn another_service_announces_an_edit_whose_service_crashed() {
    let mut stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &["--save-every", "1h"]);
    let mut receiver = Yjs::run(&["applications.mjs", &stage.address()]);
    let post = |path: &str, body| request(&stage.service, "POST", path, Some(body)).json();
    let webhook = json!({ "url": receiver.call("url", json!({})), "filter": { "documents": ["notes"] },
        "events": ["document.changed", "comment.created"] });
    let added = post("/webhooks", webhook);
    receiver.call("answer", json!({ "secret": added["secret"], "status": 204 }));
    for id in ["other", "notes"] {
        create(&stage.service, json!({ "kind": "text", "id": id, "content": "tea" }));
        post(
            &format!("/documents/{id}/comments"),
            json!({ "do": "add", "find": "tea", "text": "?", "name": "Ana" }),
        );
    }
    post("/documents/notes/commands", json!({ "commands": [{ "do": "append", "text": " quince" }] }));
    stage.service.kill();
    let other = start_service_on(&stage.cluster, &["--save-every", "50ms"]);
    wait_for_snapshot(&stage.cluster, "notes", "tea quince");
    assert_eq!(request(&other, "GET", "/documents?search=quince", None).json()["data"][0]["id"], "notes");
    let received = wait::until_some("both events have arrived", || {
        let attempts = receiver.call("attempts", json!({}));
        let summary =
            |it: &Value| ["type", "document", "author"].map(|field| it[field].as_str().unwrap()).join(" ");
        Some(BTreeSet::from_iter(attempts.as_array()?.iter().map(summary))).filter(|all| all.len() >= 2)
    });
    assert_eq!(Vec::from_iter(received), ["comment.created notes Ana", "document.changed notes API client"]);
}

#[test]
fn changes_to_maps_and_arrays_produce_events() {
    let stage = ServiceFixture::rustidocs();
    create(&stage.service, json!({ "kind": "text", "id": "board", "content": "tea" }));
    let mut events = Events::open(&stage.service, "board/events", &Value::Null);
    events.next();
    let mut ana = Yjs::join(&stage.address(), "board");
    ana.call("write", json!({ "document": "subdocument" }));
    let data = json!({ "files": { "notes": { "subdocument": "notes-1" } } });
    assert_eq!(events.next().0["patch"], json!([{ "op": "add", "path": "/files", "value": data["files"] }]));
    assert_eq!(Events::open(&stage.service, "board/events", &Value::Null).next().0["data"], data);
}
