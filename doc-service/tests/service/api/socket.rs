//! Tests the JSON WebSocket: its events, queries and edits (`docs/building/http-api.md`).

use futures_util::{SinkExt, StreamExt};
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::testing::{Cluster, Service, wait};
use rustidocs_runtime::time::{Duration, sleep, timeout};
use serde_json::{Value, json};
use shared::protocol::Message;
use shared::protocol::awareness::{self, AwarenessEntry};
use tokio_tungstenite::tungstenite::Message as Frame;
use tokio_tungstenite::{WebSocketStream, client_async};

use super::events::{create, receive, receive_any};
use super::{etag, read, setup, values, write};
use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::http::request;
use crate::support::team::new_object_store;
use crate::support::ws::Ws;

/// A client that has received the document's content.
struct Socket {
    stream: WebSocketStream<TcpStream>,
    content: Value,
}

impl Socket {
    async fn open(service: &Service, id: &str) -> Socket {
        let url = format!("ws://{}/api/v1/documents/{id}/events", service.address());
        let connection = TcpStream::connect(&service.address()).await.unwrap();
        let (mut stream, _) = client_async(url, connection).await.unwrap();
        Socket { content: receive(&mut stream).await, stream }
    }

    async fn send(&mut self, message: Value) {
        self.stream.send(message.to_string().into()).await.unwrap();
    }

    async fn next(&mut self) -> Value {
        receive(&mut self.stream).await
    }

    /// Sends a request and returns its answer, skipping any events.
    async fn ask(&mut self, message: Value) -> Value {
        self.send(message).await;
        loop {
            let message = self.next().await;
            if message["type"] == "result" || message["type"] == "error" {
                return message;
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn queries_return_the_content_and_missed_events() {
    let stage = ServiceFixture::rustidocs();
    create(&stage.service, json!({ "kind": "text", "id": "notes", "content": "tea" }));
    let mut socket = Socket::open(&stage.service, "notes").await;
    let start = socket.content["revision"].clone();
    let revision = socket.ask(json!({ "id": "a", "do": "append", "text": "!" })).await["revision"].take();

    let content = socket.ask(json!({ "id": 2, "get": "content" })).await;
    assert_eq!(content, json!({ "type": "result", "id": 2, "revision": revision, "text": "tea!" }));
    let change = json!({
        "type": "change", "revision": revision, "previous": start, "author": { "name": "API client" },
        "origin": "socket", "id": "a", "delta": [{ "retain": 3 }, { "insert": "!" }],
    });
    let restart = json!({ "type": "content", "revision": revision, "author": null, "text": "tea!" });
    for (base, events) in
        [(&start, json!([change])), (&revision, json!([])), (&json!("0000000000000007"), json!([restart]))]
    {
        let changes = socket.ask(json!({ "get": "changes", "base": base })).await;
        assert_eq!(changes, json!({ "type": "result", "revision": revision, "events": events }));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn users_of_other_services_are_listed_and_announced() {
    let stage = ServiceFixture::rustidocs();
    let other = start_service_on(&stage.cluster, &[]);
    for kind in ["text", "sheet"] {
        create(&stage.service, json!({ "kind": kind, "id": kind }));
        let mut socket = Socket::open(&other, kind).await;
        let mut ana = Ws::join(&stage.address(), kind).await;
        let user = json!({ "name": "Ana", "color": "#26a269" });
        let state = json!({ "user": user }).to_string();
        let update = awareness::encode(&[AwarenessEntry { client: 7, clock: 1, state: &state }]);
        ana.send(&Message::Awareness(&update).encode()).await;

        let joined = receive_any(&mut socket.stream).await;
        assert_eq!((&joined["type"], &joined["user"]), (&json!("join"), &user));
        assert_eq!(joined["revision"], socket.content["revision"]);
        assert_eq!(socket.ask(json!({ "get": "users" })).await["users"], json!([user]));
        drop(ana);
        let left = receive_any(&mut socket.stream).await;
        assert_eq!((&left["type"], &left["user"]), (&json!("leave"), &user));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_document_is_reported_in_a_message() {
    let stage = setup();
    let error = Socket::open(&stage.service, "missing").await.content;
    assert_eq!((&error["type"], &error["code"]), (&json!("error"), &json!("no_document")));
}

#[tokio::test(flavor = "multi_thread")]
async fn offset_behind_a_converted_line_ending_is_rejected() {
    let stage = ServiceFixture::rustidocs();
    create(&stage.service, json!({ "kind": "text", "id": "notes", "content": "0123" }));
    let mut socket = Socket::open(&stage.service, "notes").await;
    let insert = json!({ "do": "insert", "at": 1, "text": "a\r\nb" });
    let delete = |at| json!({ "do": "delete", "at": at, "length": 1 });

    let both = json!({ "commands": [insert, delete(5)], "base": socket.content["revision"] });
    assert_eq!(socket.ask(both).await["code"], "invalid");
    assert_eq!(socket.ask(insert).await["type"], "result");
    assert_eq!(socket.ask(delete(5)).await["code"], "edit_conflict");
    assert_eq!(socket.ask(delete(0)).await["type"], "result");
    assert_eq!(content(&stage.service, "notes"), "a\nb123");
}

fn insert(at: usize, text: &str, base: &Value) -> Value {
    json!({ "do": "insert", "at": at, "text": text, "base": base })
}

fn content(service: &Service, id: &str) -> String {
    read(service, &format!("{id}/content")).body
}

#[tokio::test(flavor = "multi_thread")]
async fn offsets_are_mapped_from_their_base_on_any_service() {
    let stage = ServiceFixture::rustidocs();
    let other = start_service_on(&stage.cluster, &[]);
    for (id, service) in [("same", &stage.service), ("other", &other)] {
        create(&stage.service, json!({ "kind": "text", "id": id, "content": "Pay 100 euros" }));
        let mut watcher = Socket::open(&stage.service, id).await;
        let mut ana = Ws::join(&stage.address(), id).await;
        ana.type_text(".").await;
        // Nobody has read this revision, except in an event.
        let base = watcher.next().await["revision"].take();
        ana.splice(0, 0, "Do ").await;
        watcher.next().await;

        let mut socket = Socket::open(service, id).await;
        let replace = |with| json!({ "do": "replace", "at": 4, "length": 3, "with": with, "base": base });
        assert_eq!(socket.ask(replace("250")).await["type"], "result");
        assert_eq!(content(service, id), "Do Pay 250 euros.");
        assert_eq!(socket.ask(replace("175")).await["code"], "edit_conflict");

        // Each command sees the base with the commands before it, and not what others have inserted.
        let commands = json!([
            { "do": "insert", "at": 0, "text": "🙂 " },
            { "do": "replace", "find": "euros", "with": "dollars" },
            { "do": "insert", "at": 17, "text": " now" },
            { "do": "delete", "at": 0, "length": 1 },
        ]);
        assert_eq!(socket.ask(json!({ "commands": commands, "base": base })).await["type"], "result");
        assert_eq!(content(service, id), " Do Pay 250 dollars now.");
        assert_eq!(socket.ask(insert(0, "x", &json!("0000000000000007"))).await["code"], "unknown_base");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn offset_is_mapped_by_what_was_typed_and_not_by_a_guess() {
    let stage = ServiceFixture::rustidocs();
    create(&stage.service, json!({ "kind": "text", "id": "list", "content": "open\nopen\n" }));
    let base = etag(&read(&stage.service, "list/content")).trim_matches('"').to_owned();
    let mut ana = Ws::join(&stage.address(), "list").await;
    ana.splice(0, 0, "open\n").await;
    ana.wait_for_echo().await;

    let commands = json!({ "commands": [{ "do": "replace", "at": 0, "length": 4, "with": "paid" }] });
    let path = format!("list/commands?base={base}");
    let key = [("idempotency-key", "once")];
    for _ in 0..2 {
        assert_eq!(write(&stage.service, &path, &key, commands.clone()).status, 200);
    }
    assert_eq!(content(&stage.service, "list"), "open\npaid\nopen\n");
    assert_eq!(write(&stage.service, "list/commands", &key, commands).json()["code"], "key_reused");
}

#[tokio::test(flavor = "multi_thread")]
async fn offset_without_a_base_is_rejected_if_someone_else_has_edited_before_it() {
    let stage = ServiceFixture::rustidocs();
    create(&stage.service, json!({ "kind": "text", "id": "notes", "content": "Pay 100 euros." }));
    let mut socket = Socket::open(&stage.service, "notes").await;
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let replace = |at, with| json!({ "do": "replace", "at": at, "length": 3, "with": with });
    ana.type_text(" Thanks!").await;
    socket.next().await;
    assert_eq!(socket.ask(replace(4, "175")).await["type"], "result");

    ana.splice(0, 0, "Do ").await;
    let typed = socket.next().await;
    socket.ask(json!({ "do": "append", "text": "!" })).await;
    let rejection = socket.ask(replace(4, "250")).await;
    assert_eq!(
        (&rejection["code"], &rejection["pointer"]),
        (&json!("edit_conflict"), &json!("/commands/0/at"))
    );
    assert_eq!(content(&stage.service, "notes"), "Do Pay 175 euros. Thanks!!");

    // The base shows that the client has seen the other edit.
    socket.ask(insert(0, "> ", &typed["revision"])).await;
    assert_eq!(socket.ask(replace(9, "250")).await["type"], "result");
    assert_eq!(content(&stage.service, "notes"), "> Do Pay 250 euros. Thanks!!");
}

#[tokio::test(flavor = "multi_thread")]
async fn pipelined_edits_are_answered_in_order_after_their_events() {
    // More than fit in the window, or in a burst of other messages.
    const EDITS: usize = 1_500;
    let stage = ServiceFixture::rustidocs();
    create(&stage.service, json!({ "kind": "text", "id": "log" }));
    let Socket { stream, content: start } = Socket::open(&stage.service, "log").await;
    let (mut sink, mut stream) = stream.split();
    let sending = tokio::spawn(async move {
        for id in 0..EDITS {
            let edit = json!({ "id": id, "do": "insert", "at": id, "text": (id % 10).to_string() });
            sink.feed(edit.to_string().into()).await.unwrap();
        }
        sink.flush().await.unwrap();
        sink
    });

    let mut revisions = vec![start["revision"].clone()];
    let mut answered = 0;
    while answered < EDITS {
        let frame = timeout(wait::TIMEOUT, stream.next()).await.unwrap().unwrap().unwrap();
        let message: Value = serde_json::from_slice(&frame.into_data()).unwrap_or_default();
        match message["type"].as_str() {
            Some("change") => {
                assert_eq!(message["id"], revisions.len() - 1);
                assert_eq!(Some(&message["previous"]), revisions.last());
                revisions.push(message["revision"].clone());
            }
            Some("result" | "error") => {
                assert_eq!(message["id"], answered);
                answered += 1;
                assert_eq!(Some(&message["revision"]), revisions.get(answered), "{message}");
            }
            _ => {}
        }
    }
    drop(sending.await.unwrap());
    assert_eq!(content(&stage.service, "log"), "0123456789".repeat(EDITS / 10));
}

#[tokio::test(flavor = "multi_thread")]
async fn edits_are_applied_even_if_the_client_leaves_without_waiting() {
    let stage = ServiceFixture::rustidocs();
    create(&stage.service, json!({ "kind": "text", "id": "log" }));
    let mut socket = Socket::open(&stage.service, "log").await;
    for _ in 0..50 {
        socket.send(json!({ "do": "append", "text": "x" })).await;
    }
    socket.stream.close(None).await.unwrap();
    wait::until("all edits are applied", || content(&stage.service, "log").len() == 50);
}

/// A user's keystrokes overtake many of these writes, so their revisions are not in the log's order.
#[tokio::test(flavor = "multi_thread")]
async fn revision_of_a_result_is_a_base_on_another_service_while_a_user_types() {
    // Without a history, a base that is older than the last snapshot is unknown to other services.
    let cluster = Cluster::start_rustidocs(3, 0);
    let objects = new_object_store(cluster.dir().path());
    let stage = ServiceFixture::with_cluster(cluster, &["--objects", &objects]);
    let other = start_service_on(&stage.cluster, &["--objects", &objects]);
    create(&stage.service, json!({ "kind": "text", "id": "notes", "content": "|" }));
    let mut revision = json!(etag(&read(&other, "notes/content")).trim_matches('"'));
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let typing = tokio::spawn(async move {
        loop {
            ana.type_text("z").await;
            ana.wait_for_echo().await;
            sleep(Duration::from_millis(3)).await;
        }
    });

    for (at, service) in [&stage.service, &other].into_iter().cycle().take(10).enumerate() {
        let commands = json!([{ "do": "insert", "at": at, "text": at.to_string() }]);
        let written =
            write(service, "notes/commands", &[], json!({ "commands": commands, "base": revision }));
        assert_eq!(written.status, 200, "{written:?}");
        revision = written.json()["revision"].take();
    }
    typing.abort();
    assert_eq!(content(&other, "notes").trim_end_matches('z'), "0123456789|");
}

#[test]
fn spreadsheet_writes_follow_their_cells_from_their_base() {
    let stage = setup();
    let service = &stage.service;
    write(service, "shop/values/A1", &[], json!({ "values": [["Name", "Owes"], ["ben", 2], ["ana", 1]] }));
    let base = etag(&read(service, "shop/values/A1:B3")).trim_matches('"').to_owned();
    let ana = read(service, "shop/tables/Sheet1/records").json()["data"][1]["id"].take();
    let commands = json!([
        { "do": "type", "cell": "B3", "text": "5" },
        { "do": "sort", "range": "A1", "by": [{ "column": "Name" }], "header": true },
        { "do": "insert", "range": "1:1", "axis": "rows" },
    ]);
    write(service, "shop/commands", &[], json!({ "commands": commands }));

    let pay =
        |cell| write(service, &format!("shop/values/{cell}?base={base}"), &[], json!({ "values": [[0]] }));
    assert_eq!(pay("B2").json()["range"], "Sheet1!B4");
    assert_eq!(pay("B3").json()["code"], "edit_conflict");
    let records = json!({ "records": [{ "id": ana, "fields": { "Owes": 0 } }] });
    let path = format!("/documents/shop/tables/Sheet1/records?locale=de_DE&base={base}");
    assert_eq!(request(service, "PATCH", &path, Some(records)).json()["code"], "edit_conflict");
    assert_eq!(values(service, "A3:B4"), json!([["ana", 5], ["ben", 0]]));
}

#[tokio::test]
async fn json_sent_to_the_yjs_url_gets_an_error_that_names_the_right_one() {
    let stage = setup();
    let edit = r#"{"do":"append","text":"x"}"#;
    for frame in [Frame::text(edit), Frame::binary(edit)] {
        let mut client = Ws::connect(&stage.address(), "plan").await;
        client.send_frame(frame).await;
        let closed = client.wait_closed().await;
        assert!(closed.reason.ends_with("send JSON to /api/v1/documents/ID/events"), "{}", closed.reason);
    }
}
