//! Tests Tiptap's client, HocuspocusProvider from npm.

use futures_util::{SinkExt, StreamExt};
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::testing::{Cluster, wait};
use rustidocs_runtime::time::{Duration, Instant};
use serde_json::{Value, json};
use shared::limits::{
    SOCKET_DOCUMENTS_MAX, STATELESS_BURST_MAX, STATELESS_BYTES_MAX, STATELESS_PER_SECOND_MAX,
    STRANGER_BYTES_MAX,
};
use shared::names::DocumentId;
use shared::protocol::Message;
use shared::protocol::lib0::write_byte_string;
use tokio_tungstenite::client_async;
use tokio_tungstenite::tungstenite::Message as Frame;

use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::http::send;
use crate::support::resp::connect_to_owner;
use crate::support::tokens::{seconds_from_now, token, write_keys};
use crate::support::yjs::Yjs;

fn setup() -> ServiceFixture {
    let cluster = Cluster::start_rustidocs(3, 0);
    let options = write_keys(cluster.dir().path());
    ServiceFixture::with_cluster(cluster, &options.each_ref().map(String::as_str))
}

/// Inserts text into the `notes` document and then opens it.
fn open(stage: &ServiceFixture, token: &str, text: &str) -> Yjs {
    Yjs::run(&["hocuspocus.mjs", &format!("ws://{}/hocuspocus", stage.address()), "notes", token, text])
}

/// Creates a token that has no display name, so each client can choose its own name.
fn token_with_role(role: &str) -> String {
    token(json!({ "everything": true, "role": role }))
}

/// Waits until the provider has emitted an event.
#[track_caller]
fn wait_for_event(provider: &mut Yjs, message: &str) {
    wait::until(message, || {
        let events = provider.call("events", json!({}));
        events.as_array().unwrap().iter().any(|event| event.as_str().unwrap().contains(message))
    });
}

/// Waits until a client sees this user.
#[track_caller]
fn wait_for_user(provider: &mut Yjs, name: &str) {
    wait::until(name, || provider.call("people", json!({})).as_array().unwrap().contains(&json!(name)));
}

#[test]
fn provider_authenticates_and_syncs_with_y_websocket_clients() {
    let stage = setup();
    let address = stage.address();
    let admin = token_with_role("admin");
    let ask = |method: &str, path: &str, body| {
        send(&address, method, path, &[("authorization", &format!("Bearer {admin}"))], body)
    };
    assert_eq!(ask("POST", "/documents", Some(json!({ "kind": "text", "id": "notes" }))).status, 201);
    let link = ask("POST", "/documents/notes/links", Some(json!({ "role": "read" }))).json();
    let (_, reads) = link["address"].as_str().unwrap().split_once('#').unwrap();
    let writes = token(json!({ "document": "notes", "role": "write", "name": "Ana" }));

    let (mut ana, mut cleo) = (open(&stage, &writes, "Hel"), open(&stage, reads, ""));
    let mut ben = Yjs::join(&address, &format!("notes?token={admin}"));
    ana.wait_synced();
    cleo.wait_synced();
    ana.append("lo");
    ben.wait_for_text("Hello");
    ben.append(" from Ben");
    ana.wait_for_text("Hello from Ben");
    cleo.wait_for_text("Hello from Ben");
    for client in [&mut ana, &mut cleo] {
        client.wait_synced();
        client.call("forceSync", json!({}));
        client.wait_synced();
    }
    assert_eq!(ana.call("events", json!({})), json!(["read-write"]));
    ana.call("present", json!({ "name": "The boss" }));
    wait_for_user(&mut cleo, "Ana");

    wait_for_event(&mut cleo, "readonly");
    let revoke = format!("/documents/notes/links/{}", link["id"].as_str().unwrap());
    assert_eq!(ask("DELETE", &revoke, None).status, 204);
    wait_for_event(&mut cleo, "this link was revoked");
    wait_for_event(&mut cleo, "closed");
    ana.append("!");
    ana.wait_synced();
    // With a new token, the client reopens the document and receives all the edits that it missed.
    cleo.call("renew", json!({ "token": token_with_role("read") }));
    cleo.wait_for_text("Hello from Ben!");
    cleo.call("open", json!({ "document": "plan", "token": writes }));
    wait_for_event(&mut cleo, "does not grant access");
}

#[test]
fn edits_from_read_only_clients_are_never_acknowledged_as_saved() {
    let stage = setup();
    let mut ana = open(&stage, &token_with_role("write"), "Ana");
    ana.wait_synced();
    let mut cleo = open(&stage, &token_with_role("read"), "Cleo");
    // The read-only client sends its own text before receiving the other clients' text.
    wait::until("Cleo receives the text", || cleo.text().contains("Ana"));
    cleo.append("!");
    cleo.call("present", json!({ "name": "Cleo" }));
    wait_for_user(&mut ana, "Cleo");
    // The read-only client's edit was handled earlier, so any acknowledgment for it would arrive before the
    // acknowledgment for this edit.
    ana.append(" saves");
    ana.wait_synced();
    ana.append(" all");
    wait::until("Cleo receives the next edit", || cleo.text().contains(" saves all"));
    assert_eq!(cleo.call("synced", json!({})), json!(false));
    assert_eq!(cleo.call("events", json!({})), json!(["readonly"]));
    assert_eq!(ana.text(), "Ana saves all");
}

#[test]
fn provider_receives_no_stale_acks_after_a_forced_sync() {
    let stage = setup();
    let mut ana = open(&stage, &token_with_role("write"), "");
    ana.wait_synced();
    let received = |ana: &mut Yjs, kind: i64| {
        let received = ana.call("heard", json!({}));
        received.as_array().unwrap().iter().filter(|received| received.as_i64() == Some(kind)).count()
    };
    let (syncs, saved) = (received(&mut ana, 0), received(&mut ana, 8));
    stage.cluster.nodes().iter().for_each(|node| node.process().unwrap().pause());
    for letter in ["a", "b", "c"] {
        ana.append(letter);
    }
    ana.call("forceSync", json!({}));
    // The service replies and sends its own sync request.
    wait::until("the response arrives", || received(&mut ana, 0) >= syncs + 2);
    stage.cluster.nodes().iter().for_each(|node| node.process().unwrap().resume());
    ana.wait_synced();
    ana.append("d");
    ana.wait_synced();
    assert_eq!(
        received(&mut ana, 8) - saved,
        2,
        "expected one ack for the sync and one for the last keystroke"
    );
}

#[test]
fn token_refresh_does_not_drop_edits() {
    let stage = setup();
    let writes = token_with_role("write");
    let (mut ana, mut ben) = (open(&stage, &token_with_role("write"), ""), open(&stage, &writes, ""));
    ben.wait_synced();
    for number in 0..50 {
        ana.append(&format!("{number} "));
        ben.call("renew", json!({ "token": writes }));
    }
    ben.wait_for_text(&ana.text());
    ben.call("renew", json!({ "token": token_with_role("read") }));
    wait_for_event(&mut ben, "readonly");
    ana.append("end");
    ben.wait_for_text(&ana.text());
}

#[test]
fn document_that_fails_to_open_does_not_block_other_documents() {
    let stage = setup();
    let id: DocumentId = "notes".parse().unwrap();
    let mut wire = connect_to_owner(&stage.cluster, "notes");
    // The service cannot read this value, so it keeps retrying.
    wire.call(&["SET", &id.log_key(), "no log"]);
    let writes = token_with_role("write");
    let mut ana = open(&stage, &writes, "Hello");
    ana.call("open", json!({ "document": "plan", "token": writes }));
    let is_synced = |ana: &mut Yjs, document: &str| ana.call("synced", json!({ "document": document }));
    wait::until("the plan is open", || is_synced(&mut ana, "plan") == Value::Bool(true));
    assert_eq!(is_synced(&mut ana, "notes"), json!(false));
    ana.append(" there");
    wire.call(&["DEL", &id.log_key()]);
    ana.wait_synced();
    assert_eq!(
        ana.call("events", json!({})),
        json!(["read-write", "read-write"]),
        "all documents should share one connection"
    );
    let mut ben = open(&stage, &writes, "");
    ben.wait_for_text("Hello there");
}

#[tokio::test]
async fn size_limits_apply_before_authentication() {
    let stage = setup();
    let address = stage.address();
    let mut name = Vec::new();
    write_byte_string(&mut name, &[b'x'; 300]);
    for (frame, code) in [(name, 4400), (vec![0; 2 * STRANGER_BYTES_MAX], 4413)] {
        let socket = TcpStream::connect(&address).await.unwrap();
        let (mut socket, _) = client_async(format!("ws://{address}/hocuspocus"), socket).await.unwrap();
        socket.send(Frame::binary(frame)).await.unwrap();
        let Some(Ok(Frame::Close(Some(closed)))) = socket.next().await else {
            panic!("expected a close frame")
        };
        assert_eq!(u16::from(closed.code), code, "{closed}");
    }
}

#[test]
fn initial_sync_can_exceed_the_pre_authentication_size_limit() {
    let (stage, text) = (setup(), "x".repeat(3 * STRANGER_BYTES_MAX));
    let mut ana = open(&stage, &token_with_role("write"), &text);
    ana.wait_synced();
    open(&stage, &token_with_role("read"), "").wait_for_text(&text);
}

/// Waits until a provider has received exactly these stateless messages.
#[track_caller]
fn wait_for_stateless(provider: &mut Yjs, payloads: &[&str]) {
    wait::until(&format!("{payloads:?}"), || provider.call("stateless", json!({})) == json!(payloads));
}

#[tokio::test]
async fn stateless_messages_are_scoped_to_their_document() {
    let stage = setup();
    let second = start_service_on(
        &stage.cluster,
        &write_keys(stage.cluster.dir().path()).each_ref().map(String::as_str),
    );
    let writes = token_with_role("write");
    let (mut ana, mut cleo) = (open(&stage, &writes, ""), open(&stage, &token_with_role("read"), ""));
    let mut ben =
        Yjs::run(&["hocuspocus.mjs", &format!("ws://{}/hocuspocus", second.address()), "notes", &writes]);
    ben.call("open", json!({ "document": "plan", "token": writes }));
    [&mut ana, &mut ben, &mut cleo].into_iter().for_each(Yjs::wait_synced);
    let socket = TcpStream::connect(&stage.address()).await.unwrap();
    let url = format!("ws://{}/ws/notes?token={writes}", stage.address());
    let (mut plain, _) = client_async(url, socket).await.unwrap();
    // The first message from the room confirms that the client has joined.
    plain.next().await.unwrap().unwrap();

    cleo.call("sendStateless", json!({ "payloads": ["from a reader"] }));
    cleo.call("present", json!({ "name": "Cleo" }));
    wait_for_user(&mut ana, "Cleo");
    ben.call("sendStateless", json!({ "document": "plan", "payloads": ["for the plan"] }));
    ana.call("sendStateless", json!({ "payloads": ["one", "två"] }));
    wait_for_stateless(&mut ben, &["one", "två"]);
    ben.call("sendStateless", json!({ "payloads": ["three"] }));
    wait_for_stateless(&mut cleo, &["one", "två", "three"]);
    wait_for_stateless(&mut ana, &["three"]);

    ana.append("end");
    loop {
        let frame = plain.next().await.unwrap().unwrap().into_data();
        match Message::decode(&frame) {
            Ok(Message::Update(_)) => break,
            Ok(Message::Awareness(_)) => {}
            other => panic!("a y-websocket client received {other:?}"),
        }
    }
}

#[test]
fn stateless_messages_have_rate_and_size_limits() {
    let stage = setup();
    let (mut ana, mut ben) =
        (open(&stage, &token_with_role("write"), ""), open(&stage, &token_with_role("write"), ""));
    [&mut ana, &mut ben].into_iter().for_each(Yjs::wait_synced);
    let count = STATELESS_BURST_MAX + STATELESS_PER_SECOND_MAX / 2;
    let mut payloads: Vec<String> = (0..count).map(|number| number.to_string()).collect();
    payloads.push("x".repeat(STATELESS_BYTES_MAX));
    let start = Instant::now();
    ana.call("sendStateless", json!({ "payloads": payloads }));
    wait::until("all messages have arrived", || {
        ben.call("stateless", json!({})).as_array().unwrap().len() >= payloads.len()
    });
    assert_eq!(ben.call("stateless", json!({})), json!(payloads));
    assert!(start.elapsed() >= Duration::from_millis(500), "{:?}", start.elapsed());
    ana.call("sendStateless", json!({ "payloads": ["x".repeat(STATELESS_BYTES_MAX + 1)] }));
    wait_for_event(&mut ana, "the stateless message is too large: the limit is 64 KiB");
}

#[test]
fn open_documents_are_limited_per_connection() {
    let stage = setup();
    let writes = token_with_role("write");
    let mut ben = open(&stage, &writes, "Hello");
    ben.wait_synced();
    let mut ana =
        Yjs::run(&["hocuspocus.mjs", &format!("ws://{}/hocuspocus", stage.address()), "0", &writes]);
    ana.wait_synced();
    for number in 1..SOCKET_DOCUMENTS_MAX {
        ana.call("open", json!({ "document": number.to_string(), "token": writes }));
    }
    ana.call("open", json!({ "document": "notes", "token": writes }));
    wait_for_event(&mut ana, "at most 100 documents");
    for number in 0..SOCKET_DOCUMENTS_MAX {
        ana.call("append", json!({ "document": number.to_string(), "text": "a" }));
    }
    for number in 0..SOCKET_DOCUMENTS_MAX {
        wait::until("the document is saved", || {
            ana.call("synced", json!({ "document": number.to_string() })) == true
        });
    }
    let events = ana.call("events", json!({}));
    let opened = events.as_array().unwrap().iter().filter(|event| **event == "read-write").count();
    assert_eq!(opened, SOCKET_DOCUMENTS_MAX, "all documents should share one connection");
    assert_eq!(ana.call("text", json!({ "document": "notes" })), "");

    ana.call("destroy", json!({ "document": "1" }));
    ana.call("renew", json!({ "document": "notes", "token": writes }));
    wait::until("the notes are open", || ana.call("text", json!({ "document": "notes" })) == "Hello");
}

#[test]
fn provider_refreshes_token_on_request_and_stays_connected() {
    let stage = setup();
    let writes = token_with_role("write");
    let mut providers = [(); 4].map(|()| open(&stage, &writes, ""));
    providers.iter_mut().for_each(Yjs::wait_synced);
    let [mut ana, mut ben, mut cleo, mut dan] = providers;
    let end = seconds_from_now(4);
    let short = token(json!({ "everything": true, "role": "write", "exp": end }));
    // Ben's token callback returns a fresh token immediately. Cleo's only does so after the old token
    // expires, and Dan's never does.
    ben.call("tokens", json!({ "first": short, "then": writes, "from": 0 }));
    cleo.call("tokens", json!({ "first": short, "then": writes, "from": end * 1_000 }));
    dan.call("renew", json!({ "token": short }));
    wait_for_event(&mut dan, "this link or token has expired");
    wait_for_event(&mut cleo, "closed");
    ana.append("Hello");
    ben.wait_for_text("Hello");
    cleo.wait_for_text("Hello");
    assert_eq!(ben.call("events", json!({})), json!(["read-write", "read-write", "read-write"]));
    assert_eq!(dan.text(), "");
    let events = dan.call("events", json!({}));
    assert!(events.as_array().unwrap().len() < 16, "the client should not be prompted endlessly: {events}");

    // Sending an old token just before a fresh one is harmless, and the edits that Dan makes in between are
    // not lost.
    dan.append("!");
    dan.call("tokens", json!({ "first": short, "then": writes, "from": 0, "times": 2 }));
    wait::until("Ana receives the edit", || ana.text().contains('!'));
}

#[test]
fn token_grants_access_only_to_its_own_subdocuments() {
    let stage = setup();
    let writes = token(json!({ "document": "notes", "role": "write" }));
    let (mut ana, mut ben) = (open(&stage, &writes, ""), open(&stage, &writes, ""));
    let name = "notes/subdocuments/7";
    for guid in [name, "plan"] {
        ana.call("subdocument", json!({ "guid": guid }));
    }
    wait_for_event(&mut ana, "does not grant access");
    ana.call("append", json!({ "document": name, "text": "Hello" }));
    wait_for_event(&mut ben, "does not grant access");
    wait::until("Ben receives the edit", || ben.call("text", json!({ "document": name })) == "Hello");
}
