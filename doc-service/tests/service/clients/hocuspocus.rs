//! HocuspocusProvider from npm, the client of Tiptap.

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

use crate::support::http::send;
use crate::support::resp::owner;
use crate::support::stage::{Stage, service_on};
use crate::support::tokens::{after_s, keys, token};
use crate::support::yjs::Yjs;

fn stage() -> Stage {
    let cluster = Cluster::ours(3, 0);
    let options = keys(cluster.folder().path());
    Stage::on(cluster, &options.each_ref().map(String::as_str))
}

/// Opens the document `notes`, after writing a text into it.
fn open(stage: &Stage, token: &str, text: &str) -> Yjs {
    Yjs::run(&["hocuspocus.mjs", &format!("ws://{}/hocuspocus", stage.address()), "notes", token, text])
}

/// Makes a token without a name, so each client chooses its own.
fn may(role: &str) -> String {
    token(json!({ "everything": true, "role": role }))
}

/// Waits until the provider has told its program of something.
#[track_caller]
fn wait_event(provider: &mut Yjs, words: &str) {
    wait::until(words, || {
        let events = provider.ask("events", json!({}));
        events.as_array().unwrap().iter().any(|event| event.as_str().unwrap().contains(words))
    });
}

/// Waits until a client sees this person.
#[track_caller]
fn wait_person(provider: &mut Yjs, name: &str) {
    wait::until(name, || provider.ask("people", json!({})).as_array().unwrap().contains(&json!(name)));
}

#[test]
fn its_token_opens_documents_and_it_writes_with_y_websocket() {
    let stage = stage();
    let address = stage.address();
    let admin = may("admin");
    let ask = |method: &str, path: &str, body| {
        send(&address, method, path, &[("authorization", &format!("Bearer {admin}"))], body)
    };
    assert_eq!(ask("POST", "/documents", Some(json!({ "kind": "text", "id": "notes" }))).status, 201);
    let link = ask("POST", "/links/notes", Some(json!({ "role": "read" }))).json();
    let (_, reads) = link["address"].as_str().unwrap().split_once('#').unwrap();
    let writes = token(json!({ "document": "notes", "role": "write", "name": "Ana" }));

    let (mut ana, mut cleo) = (open(&stage, &writes, "Hel"), open(&stage, reads, ""));
    let mut ben = Yjs::join(&address, &format!("notes?token={admin}"));
    ana.synced();
    cleo.synced();
    ana.append("lo");
    ben.wait_text("Hello");
    ben.append(" from Ben");
    ana.wait_text("Hello from Ben");
    cleo.wait_text("Hello from Ben");
    for client in [&mut ana, &mut cleo] {
        client.synced();
        client.ask("forceSync", json!({}));
        client.synced();
    }
    assert_eq!(ana.ask("events", json!({})), json!(["read-write"]));
    ana.ask("present", json!({ "name": "The boss" }));
    wait_person(&mut cleo, "Ana");

    wait_event(&mut cleo, "readonly");
    let revoke = format!("/links/notes?link={}", link["id"].as_str().unwrap());
    assert_eq!(ask("DELETE", &revoke, None).status, 204);
    wait_event(&mut cleo, "this link was revoked");
    wait_event(&mut cleo, "closed");
    ana.append("!");
    ana.synced();
    // Another token opens the document again, with all that was missed.
    cleo.ask("renew", json!({ "token": may("read") }));
    cleo.wait_text("Hello from Ben!");
    cleo.ask("open", json!({ "document": "plan", "token": writes }));
    wait_event(&mut cleo, "not for this");
}

#[test]
fn a_reader_with_edits_of_its_own_never_hears_that_they_are_saved() {
    let stage = stage();
    let mut ana = open(&stage, &may("write"), "Ana");
    ana.synced();
    let mut cleo = open(&stage, &may("read"), "Cleo");
    // She sends her text before she reads that of others.
    wait::until("Cleo reads", || cleo.text().contains("Ana"));
    cleo.append("!");
    cleo.ask("present", json!({ "name": "Cleo" }));
    wait_person(&mut ana, "Cleo");
    // What she sent was handled before. If it is ever called saved, then before this is.
    ana.append(" saves");
    ana.synced();
    ana.append(" all");
    wait::until("Cleo reads on", || cleo.text().contains(" saves all"));
    assert_eq!(cleo.ask("synced", json!({})), json!(false));
    assert_eq!(cleo.ask("events", json!({})), json!(["readonly"]));
    assert_eq!(ana.text(), "Ana saves all");
}

#[test]
fn a_provider_that_begins_to_count_anew_hears_nothing_of_older_edits() {
    let stage = stage();
    let mut ana = open(&stage, &may("write"), "");
    ana.synced();
    let heard = |ana: &mut Yjs, kind: i64| {
        let heard = ana.ask("heard", json!({}));
        heard.as_array().unwrap().iter().filter(|heard| heard.as_i64() == Some(kind)).count()
    };
    let (syncs, saved) = (heard(&mut ana, 0), heard(&mut ana, 8));
    stage.cluster.nodes().iter().for_each(|node| node.process().unwrap().pause());
    for letter in ["a", "b", "c"] {
        ana.append(letter);
    }
    ana.ask("forceSync", json!({}));
    // The service answers, and asks in turn.
    wait::until("the answer", || heard(&mut ana, 0) >= syncs + 2);
    stage.cluster.nodes().iter().for_each(|node| node.process().unwrap().resume());
    ana.synced();
    ana.append("d");
    ana.synced();
    assert_eq!(heard(&mut ana, 8) - saved, 2, "one for the sync, and one for the last letter");
}

#[test]
fn who_shows_another_token_misses_no_letter() {
    let stage = stage();
    let writes = may("write");
    let (mut ana, mut ben) = (open(&stage, &may("write"), ""), open(&stage, &writes, ""));
    ben.synced();
    for number in 0..50 {
        ana.append(&format!("{number} "));
        ben.ask("renew", json!({ "token": writes }));
    }
    ben.wait_text(&ana.text());
    ben.ask("renew", json!({ "token": may("read") }));
    wait_event(&mut ben, "readonly");
    ana.append("end");
    ben.wait_text(&ana.text());
}

#[test]
fn a_document_that_cannot_be_opened_holds_up_no_other() {
    let stage = stage();
    let id: DocumentId = "notes".parse().unwrap();
    let mut wire = owner(&stage.cluster, "notes");
    // The service cannot read this, and tries again.
    wire.call(&["SET", &id.log_key(), "no log"]);
    let writes = may("write");
    let mut ana = open(&stage, &writes, "Hello");
    ana.ask("open", json!({ "document": "plan", "token": writes }));
    let is_synced = |ana: &mut Yjs, document: &str| ana.ask("synced", json!({ "document": document }));
    wait::until("the plan is open", || is_synced(&mut ana, "plan") == Value::Bool(true));
    assert_eq!(is_synced(&mut ana, "notes"), json!(false));
    ana.append(" there");
    wire.call(&["DEL", &id.log_key()]);
    ana.synced();
    assert_eq!(ana.ask("events", json!({})), json!(["read-write", "read-write"]), "one connection");
    let mut ben = open(&stage, &writes, "");
    ben.wait_text("Hello there");
}

#[tokio::test]
async fn a_stranger_sends_no_long_name_and_no_long_message() {
    let stage = stage();
    let address = stage.address();
    let mut name = Vec::new();
    write_byte_string(&mut name, &[b'x'; 300]);
    for (frame, code) in [(name, 4400), (vec![0; 2 * STRANGER_BYTES_MAX], 4413)] {
        let socket = TcpStream::connect(&address).await.unwrap();
        let (mut socket, _) = client_async(format!("ws://{address}/hocuspocus"), socket).await.unwrap();
        socket.send(Frame::binary(frame)).await.unwrap();
        let Some(Ok(Frame::Close(Some(closed)))) = socket.next().await else { panic!("it is not closed") };
        assert_eq!(u16::from(closed.code), code, "{closed}");
    }
}

#[test]
fn a_provider_brings_more_text_than_a_stranger_may_send() {
    let (stage, text) = (stage(), "x".repeat(3 * STRANGER_BYTES_MAX));
    let mut ana = open(&stage, &may("write"), &text);
    ana.synced();
    open(&stage, &may("read"), "").wait_text(&text);
}

/// Waits until a provider has got exactly these stateless messages.
#[track_caller]
fn wait_stateless(provider: &mut Yjs, payloads: &[&str]) {
    wait::until(&format!("{payloads:?}"), || provider.ask("stateless", json!({})) == json!(payloads));
}

#[tokio::test]
async fn stateless_messages_reach_the_other_providers_of_the_document_and_nobody_else() {
    let stage = stage();
    let second =
        service_on(&stage.cluster, &keys(stage.cluster.folder().path()).each_ref().map(String::as_str));
    let writes = may("write");
    let (mut ana, mut cleo) = (open(&stage, &writes, ""), open(&stage, &may("read"), ""));
    let mut ben =
        Yjs::run(&["hocuspocus.mjs", &format!("ws://{}/hocuspocus", second.address()), "notes", &writes]);
    ben.ask("open", json!({ "document": "plan", "token": writes }));
    [&mut ana, &mut ben, &mut cleo].into_iter().for_each(Yjs::synced);
    let socket = TcpStream::connect(&stage.address()).await.unwrap();
    let url = format!("ws://{}/ws/notes?token={writes}", stage.address());
    let (mut plain, _) = client_async(url, socket).await.unwrap();
    // It is in the room when the room speaks.
    plain.next().await.unwrap().unwrap();

    cleo.ask("sendStateless", json!({ "payloads": ["from a reader"] }));
    cleo.ask("present", json!({ "name": "Cleo" }));
    wait_person(&mut ana, "Cleo");
    ben.ask("sendStateless", json!({ "document": "plan", "payloads": ["for the plan"] }));
    ana.ask("sendStateless", json!({ "payloads": ["one", "två"] }));
    wait_stateless(&mut ben, &["one", "två"]);
    ben.ask("sendStateless", json!({ "payloads": ["three"] }));
    wait_stateless(&mut cleo, &["one", "två", "three"]);
    wait_stateless(&mut ana, &["three"]);

    ana.append("end");
    loop {
        let frame = plain.next().await.unwrap().unwrap().into_data();
        match Message::decode(&frame) {
            Ok(Message::Update(_)) => break,
            Ok(Message::Awareness(_)) => {}
            other => panic!("a client of y-websocket got {other:?}"),
        }
    }
}

#[test]
fn stateless_messages_are_bounded_in_rate_and_size() {
    let stage = stage();
    let (mut ana, mut ben) = (open(&stage, &may("write"), ""), open(&stage, &may("write"), ""));
    [&mut ana, &mut ben].into_iter().for_each(Yjs::synced);
    let count = STATELESS_BURST_MAX + STATELESS_PER_SECOND_MAX / 2;
    let mut payloads: Vec<String> = (0..count).map(|number| number.to_string()).collect();
    payloads.push("x".repeat(STATELESS_BYTES_MAX));
    let start = Instant::now();
    ana.ask("sendStateless", json!({ "payloads": payloads }));
    wait::until("all came", || ben.ask("stateless", json!({})).as_array().unwrap().len() >= payloads.len());
    assert_eq!(ben.ask("stateless", json!({})), json!(payloads));
    assert!(start.elapsed() >= Duration::from_millis(500), "{:?}", start.elapsed());
    ana.ask("sendStateless", json!({ "payloads": ["x".repeat(STATELESS_BYTES_MAX + 1)] }));
    wait_event(&mut ana, "a stateless message is too big: at most 64 KiB");
}

#[test]
fn one_document_too_many_is_refused_alone_and_opens_when_there_is_room() {
    let stage = stage();
    let writes = may("write");
    let mut ben = open(&stage, &writes, "Hello");
    ben.synced();
    let mut ana =
        Yjs::run(&["hocuspocus.mjs", &format!("ws://{}/hocuspocus", stage.address()), "0", &writes]);
    ana.synced();
    for number in 1..SOCKET_DOCUMENTS_MAX {
        ana.ask("open", json!({ "document": number.to_string(), "token": writes }));
    }
    ana.ask("open", json!({ "document": "notes", "token": writes }));
    wait_event(&mut ana, "at most 100 documents");
    for number in 0..SOCKET_DOCUMENTS_MAX {
        ana.ask("append", json!({ "document": number.to_string(), "text": "a" }));
    }
    for number in 0..SOCKET_DOCUMENTS_MAX {
        wait::until("it is saved", || ana.ask("synced", json!({ "document": number.to_string() })) == true);
    }
    let events = ana.ask("events", json!({}));
    let opened = events.as_array().unwrap().iter().filter(|event| **event == "read-write").count();
    assert_eq!(opened, SOCKET_DOCUMENTS_MAX, "one connection");
    assert_eq!(ana.ask("text", json!({ "document": "notes" })), "");

    ana.ask("destroy", json!({ "document": "1" }));
    ana.ask("renew", json!({ "document": "notes", "token": writes }));
    wait::until("the notes are open", || ana.ask("text", json!({ "document": "notes" })) == "Hello");
}

#[test]
fn a_provider_is_asked_for_a_fresh_token_and_stays_in_the_document() {
    let stage = stage();
    let writes = may("write");
    let mut providers = [(); 4].map(|()| open(&stage, &writes, ""));
    providers.iter_mut().for_each(Yjs::synced);
    let [mut ana, mut ben, mut cleo, mut dan] = providers;
    let end = after_s(4);
    let short = token(json!({ "everything": true, "role": "write", "exp": end }));
    // Ben's function has a fresh token at once, Cleo's only when the old one has ended. Dan has no other.
    ben.ask("tokens", json!({ "first": short, "then": writes, "from": 0 }));
    cleo.ask("tokens", json!({ "first": short, "then": writes, "from": end * 1_000 }));
    dan.ask("renew", json!({ "token": short }));
    wait_event(&mut dan, "this link or token has expired");
    wait_event(&mut cleo, "closed");
    ana.append("Hello");
    ben.wait_text("Hello");
    cleo.wait_text("Hello");
    assert_eq!(ben.ask("events", json!({})), json!(["read-write", "read-write", "read-write"]));
    assert_eq!(dan.text(), "");
    let events = dan.ask("events", json!({}));
    assert!(events.as_array().unwrap().len() < 16, "he is not asked without end: {events}");

    // An old token right before a fresh one does no harm, and what he typed meanwhile is not lost.
    dan.append("!");
    dan.ask("tokens", json!({ "first": short, "then": writes, "from": 0, "times": 2 }));
    wait::until("Ana reads it", || ana.text().contains('!'));
}

#[test]
fn a_subdocument_opens_with_the_token_of_its_document_and_a_foreign_guid_does_not() {
    let stage = stage();
    let writes = token(json!({ "document": "notes", "role": "write" }));
    let (mut ana, mut ben) = (open(&stage, &writes, ""), open(&stage, &writes, ""));
    let name = "notes/subdocuments/7";
    for guid in [name, "plan"] {
        ana.ask("subdocument", json!({ "guid": guid }));
    }
    wait_event(&mut ana, "not for this");
    ana.ask("append", json!({ "document": name, "text": "Hello" }));
    wait_event(&mut ben, "not for this");
    wait::until("Ben reads it", || ben.ask("text", json!({ "document": name })) == "Hello");
}
