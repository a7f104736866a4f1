//! Tests Redis clients that subscribe to a document and publish JSON edits (`doc-service/CONTROL.md`).

use std::process::Command;

use rustidocs_runtime::testing::{Cluster, Service, wait};
use serde_json::{Value, json};
use shared::limits::API_JSON_BYTES_MAX;
use shared::protocol::Message;
use shared::protocol::awareness::{self, AwarenessEntry};

use super::{read, setup, write};
use crate::support::channel::{Subscriber, append, publish_all};
use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::http::request;
use crate::support::lines::ProcessLines;
use crate::support::resp::{connect_to_owner, spublish, wait_for_snapshot};
use crate::support::ws::{Ws, append_text, new_doc};

fn text(service: &Service, id: &str) -> String {
    read(service, &format!("{id}/content?as=text")).body
}

/// Returns true if a message has the fields of an example, in which `…` stands for any value.
fn is_like(message: &Value, example: &Value) -> bool {
    match example {
        Value::Object(fields) => fields.iter().all(|(name, example)| is_like(&message[name], example)),
        _ => message == example || (example == "…" && !message.is_null()),
    }
}

#[test]
fn redis_cli_prints_what_the_guide_shows_on_redis() {
    redis_cli_prints_what_the_guide_shows(&ServiceFixture::redis());
}

#[test]
fn redis_cli_prints_what_the_guide_shows_on_rustidocs_nodes() {
    redis_cli_prints_what_the_guide_shows(&ServiceFixture::rustidocs());
}

fn redis_cli_prints_what_the_guide_shows(stage: &ServiceFixture) {
    let (guide, _) = include_str!("../../../CONTROL.md").split_once("## Document keys").unwrap();
    let guide = guide.replace("\n       ", "");
    let run = |command: &str| {
        let output = Command::new("sh").args(["-c", command]).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    };

    // For each channel, its subscriber and the messages that no example has matched yet.
    let mut subscribers: Vec<(String, ProcessLines, Vec<Value>)> = Vec::new();
    let mut command = String::new();
    for (number, line) in guide.lines().filter_map(|line| line.strip_prefix("    ")).enumerate() {
        if let Some(printed) = line.strip_prefix("$ ") {
            command = printed.replace("7000", &stage.cluster.node(number % 3).port().to_string());
            let Some((_, channel)) = command.split_once("SUBSCRIBE ") else {
                run(&command);
                continue;
            };
            let subscriber = ProcessLines::spawn("sh", &["-c", &format!("exec {command}")]);
            assert_eq!(subscriber.next(), "subscribe");
            subscribers.push((channel.trim_matches('\'').to_owned(), subscriber, Vec::new()));
        } else if let Some(example) = line.strip_prefix("< ") {
            let example: Value = serde_json::from_str(example).unwrap();
            let (_, subscriber, messages) =
                subscribers.iter_mut().find(|(channel, ..)| command.contains(channel)).unwrap();
            while messages.extract_if(.., |message| is_like(message, &example)).next().is_none() {
                messages.extend(serde_json::from_str::<Value>(&subscriber.next()));
                eprintln!("waiting for {example} among {messages:?}");
            }
        } else {
            wait::until(&format!("{command} prints {line}"), || run(&command).contains(line));
        }
    }
    assert_eq!(subscribers.len(), 3);
}

#[test]
fn pipelined_edits_apply_once_and_in_order_with_two_services() {
    let stage = setup();
    let _second = start_service_on(&stage.cluster, &[]);
    let mut channel = Subscriber::new(stage.cluster.node(0), "doc:{plan}");
    // Many of the messages are equal, and there are more than fit in one batch.
    let words = Vec::from_iter((0..1_200).map(|number| format!("{} ", number / 2 % 100)));
    let mut messages = Vec::from_iter(words.iter().map(|word| append(word)));
    messages.insert(1_100, json!({ "get": "content" }).to_string());
    publish_all(&mut stage.cluster.node(1).connect(), "doc:{plan}", &messages);

    for number in 0..messages.len() {
        let answer = channel.next_answer();
        assert_eq!(answer["type"], "result", "{number}: {answer}");
        assert_eq!(
            answer["text"],
            if number == 1_100 { words[..number].concat().into() } else { Value::Null }
        );
    }
    assert_eq!(text(&stage.service, "plan"), words.concat());
}

#[test]
fn control_requests_run_in_order_even_if_their_ids_are_equal() {
    let stage = ServiceFixture::rustidocs();
    let _second = start_service_on(&stage.cluster, &[]);
    let mut replies = Subscriber::new(stage.cluster.node(0), "docs:control");
    let edit = |text: &str| {
        let commands = json!([{ "do": "append", "text": text }]);
        json!({ "id": "1", "op": "commands", "document": "list", "commands": commands }).to_string()
    };
    let words = Vec::from_iter((0..30).map(|number| format!("{number} ")));
    let mut messages = vec![json!({ "op": "create", "kind": "text", "document": "list" }).to_string()];
    messages.extend(words.iter().map(|word| edit(word)));
    let mut wait_for_replies = |count| {
        for _ in 0..count {
            let reply = replies.next_where(|message| message["op"].is_null());
            assert!(reply["ok"].is_object(), "{reply}");
        }
    };
    publish_all(&mut stage.cluster.node(1).connect(), "docs:control", &messages);
    wait_for_replies(messages.len());

    for node in stage.cluster.nodes() {
        node.connect().call(&["PUBLISH", "docs:control", &edit("x")]);
    }
    wait_for_replies(3);
    assert_eq!(text(&stage.service, "list"), words.concat() + "xxx");
}

#[test]
fn control_edit_of_a_stalled_service_does_not_overtake_later_ones() {
    let stage = setup();
    let mut replies = Subscriber::new(stage.cluster.node(0), "docs:control");
    let mut wire = connect_to_owner(&stage.cluster, "plan");
    let edit = |text: &str| {
        let commands = json!([{ "do": "append", "text": text }]);
        json!({ "id": text, "op": "commands", "document": "plan", "commands": commands }).to_string()
    };
    let mut wait_for_ok = |id: &str| replies.next_where(|reply| reply["id"] == id && reply["ok"].is_object());

    // The lock keeps the first edit waiting until its service is paused.
    wire.call(&["SET", "doc:{plan}:journal:lock", "test"]);
    wire.call(&["PUBLISH", "docs:control", &edit("first ")]);
    wait::until("the edit is claimed", || wire.call(&["XLEN", "doc:{plan}:claims"]).as_int() > Some(1));
    let stalled = stage.service.process().unwrap();
    stalled.pause();
    let other = start_service_on(&stage.cluster, &[]);
    wire.call(&["DEL", "doc:{plan}:journal:lock"]);
    wire.call(&["PUBLISH", "docs:control", &edit("second ")]);
    wait_for_ok("second ");

    drop(other);
    stalled.resume();
    wire.call(&["PUBLISH", "docs:control", &edit("third")]);
    wait_for_ok("third");
    assert_eq!(text(&stage.service, "plan"), "second third");
}

#[test]
fn entry_with_the_largest_id_is_applied_once_and_does_not_block_the_stream() {
    let stage = setup();
    let mut channel = Subscriber::new(stage.cluster.node(0), "doc:{plan}");
    let mut wire = connect_to_owner(&stage.cluster, "plan");
    wire.call(&["XADD", "doc:{plan}:edits", &format!("{0}-{0}", u64::MAX), "json", &append("last ")]);
    assert_eq!(channel.next_answer()["type"], "result");

    wait::until("the stream accepts entries again", || {
        wire.call(&["XADD", "doc:{plan}:edits", "*", "json", &append("next")]).as_error().is_none()
    });
    assert_eq!(channel.next_answer()["type"], "result");
    assert_eq!(text(&stage.service, "plan"), "last next");
}

#[test]
fn value_for_a_deleted_document_is_rejected() {
    let stage = setup();
    assert!(request(&stage.service, "DELETE", "/documents/plan", None).status < 300);
    let mut channel = Subscriber::new(stage.cluster.node(0), "doc:{plan}");
    let mut wire = connect_to_owner(&stage.cluster, "plan");
    wire.call(&["SET", "doc:{plan}", "too late"]);

    let conflict = channel.next_of_type("conflict");
    assert_eq!((&conflict["code"], &conflict["applied"]), (&json!("no_document"), &json!(false)));
    assert!(wire.call(&["GET", "doc:{plan}"]).is_null());
    assert_eq!(wire.call(&["GET", "doc:{plan}:refused"]).as_str(), Some("too late"));
}

#[test]
fn invalid_requests_get_errors_and_do_not_block_later_edits() {
    let stage = setup();
    let mut channel = Subscriber::new(stage.cluster.node(0), "doc:{plan}");
    let mut wire = connect_to_owner(&stage.cluster, "plan");
    let oversized = json!({ "id": 1, "do": "append", "text": "x".repeat(API_JSON_BYTES_MAX) }).to_string();
    for (message, code, id) in [
        ("hello", "invalid", Value::Null),
        (r#"{"id":"a","text":"x"}"#, "invalid", "a".into()),
        (r#"{"id":"b","do":"append","text":"x","name":7}"#, "invalid", "b".into()),
        (&oversized, "too_large", 1.into()),
    ] {
        wire.call(&["PUBLISH", "doc:{plan}", message]);
        let error = channel.next_answer();
        assert_eq!((&error["code"], &error["id"]), (&json!(code), &id), "{error}");
    }
    let entry = wire.call(&["XADD", "doc:{plan}:edits", "*", "do", "append"]);
    assert_eq!(channel.next_answer()["entry"], entry.as_str().unwrap());

    for key in ["doc:{plan}:claims", "doc:{plan}:edits"] {
        wire.call(&["SET", key, "not a stream"]);
    }
    assert!(channel.next_answer()["detail"].as_str().unwrap().contains("XADD"));
    let mut replies = Subscriber::new(stage.cluster.node(1), "doc:{plan}:ana");
    wire.call(&["PUBLISH", "doc:{plan}", r#"{"do":"append","text":"ok","reply":"doc:{plan}:ana"}"#]);
    assert_eq!(replies.next_answer()["type"], "result");
    assert_eq!(text(&stage.service, "plan"), "ok");

    let mut missing = Subscriber::new(stage.cluster.node(0), "doc:{missing}");
    wire.call(&["PUBLISH", "doc:{missing}", &append("x")]);
    assert_eq!(missing.next_answer()["code"], "no_document");
    assert_eq!(read(&stage.service, "missing").status, 404);
}

#[tokio::test]
async fn subscriber_on_a_replica_follows_edits_and_users_and_can_catch_up() {
    let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(1, 1), &[]);
    request(&stage.service, "POST", "/documents", Some(json!({ "kind": "text", "id": "plan" })));
    let mut wire = stage.cluster.node(0).connect();
    let mut channel = Subscriber::new(stage.cluster.node(1), "doc:{plan}");
    wire.call(&["PUBLISH", "doc:{plan}", &append("a")]);
    let content = channel.next_of_type("content");
    let first = channel.next_of_type("change");
    assert_eq!((&content["text"], &first["previous"]), (&json!(""), &content["revision"]));

    let mut ana = Ws::join(&stage.address(), "plan").await;
    let state = json!({ "user": { "name": "Ana", "color": "#26a269" } }).to_string();
    let presence = awareness::encode(&[AwarenessEntry { client: 7, clock: 1, state: &state }]);
    ana.send(&Message::Awareness(&presence).encode()).await;
    let is_ana = |kind| move |event: &Value| event["type"] == kind && event["user"]["name"] == "Ana";
    channel.next_where(is_ana("join"));
    ana.type_text("b").await;
    let typed = channel.next_of_type("change");
    assert_eq!((&typed["origin"], &typed["previous"]), (&json!("editor"), &first["revision"]));

    let mut ask = |query: Value| {
        wire.call(&["PUBLISH", "doc:{plan}", &query.to_string()]);
        channel.next_where(|answer| answer["type"] == "result" && answer["id"] == query["id"])
    };
    let users = ask(json!({ "id": 1, "get": "users" }));
    assert!(users["users"].as_array().unwrap().iter().any(|user| user["name"] == "Ana"), "{users}");
    let missed = ask(json!({ "id": 2, "get": "changes", "base": first["revision"] }));
    assert_eq!(missed["events"], json!([typed]));

    drop(ana);
    channel.next_where(is_ana("leave"));
    request(&stage.service, "DELETE", "/documents/plan", None);
    assert_eq!(channel.next_of_type("error")["code"], "no_document");
}

#[test]
fn no_events_are_published_without_a_subscriber() {
    let stage = setup();
    let mut wire = connect_to_owner(&stage.cluster, "plan");
    let mut pattern = connect_to_owner(&stage.cluster, "plan");
    pattern.call(&["PSUBSCRIBE", "doc:{plan}*"]);
    write(&stage.service, "plan/commands", &[], json!({ "commands": [{ "do": "append", "text": "a" }] }));
    for _ in 0..2 {
        wire.call(&["XADD", "doc:{plan}:edits", "*", "json", &append("b")]);
        let received = pattern.read().into_elements().unwrap();
        let message: Value = serde_json::from_slice(received[3].as_bytes().unwrap()).unwrap();
        assert_eq!(message["type"], "result");
    }
}

#[test]
fn writes_to_closed_documents_are_found_on_redis() {
    writes_to_closed_documents_are_found(&Cluster::start_redis(3, 0));
}

#[test]
fn writes_to_closed_documents_are_found_on_rustidocs_nodes() {
    writes_to_closed_documents_are_found(&Cluster::start_rustidocs(3, 0));
}

fn writes_to_closed_documents_are_found(cluster: &Cluster) {
    let write_documents = |when: &str| {
        let set = format!("set-{when}");
        connect_to_owner(cluster, &set).call(&["SET", &format!("doc:{{{set}}}"), &format!("quince {when}")]);

        let yjs = format!("yjs-{when}");
        let update = append_text(&new_doc(), "medlar");
        let mut wire = connect_to_owner(cluster, &yjs);
        wire.call(&["MULTI"]);
        wire.call(&[&b"XADD"[..], format!("doc:{{{yjs}}}:log").as_bytes(), b"*", b"u", &update]);
        spublish(&mut wire, &yjs, &Message::Update(&update).encode());
        wire.call(&["EXEC"]);
    };
    let mut wire = connect_to_owner(cluster, "foreign");
    wire.call(&["HSET", "doc:{foreign}", "field", "value"]);
    write_documents("before");
    let edit = ["XADD", "doc:{set-before}:edits", "*", "json", &append("!")];
    connect_to_owner(cluster, "set-before").call(&edit);

    let service = start_service_on(cluster, &["--save-every", "100ms", "--idle-after", "100ms"]);
    wait_for_snapshot(cluster, "set-before", "quince before!");
    write_documents("after");
    for id in ["yjs-before", "yjs-after"] {
        wait_for_snapshot(cluster, id, "medlar");
    }
    for word in ["quince", "medlar"] {
        wait::until(&format!("both documents with {word} are found"), || {
            let found = request(&service, "GET", &format!("/documents?search={word}"), None).json();
            found["data"].as_array().is_some_and(|documents| documents.len() == 2)
        });
    }
    assert_eq!(wire.call(&["HGET", "doc:{foreign}", "field"]).as_str(), Some("value"));
}
