//! Tests clients that use only RESP. The service applies their messages and values, and they receive the
//! edits of others.

use rustidocs_runtime::testing::{Cluster, wait};
use rustidocs_runtime::time::{Duration, Instant};
use serde_json::json;
use shared::names::DocumentId;
use shared::protocol::Message;

use crate::support::http::request;
use crate::support::resp::{log_length, owner, snapshot, spublish, stored_text, wait_snapshot};
use crate::support::stage::{Stage, service_on};
use crate::support::ws::{Ws, new_doc, typed};

#[tokio::test]
async fn a_message_without_a_log_entry_is_relayed_and_is_in_the_next_snapshot_on_redis() {
    a_message_without_a_log_entry_is_relayed_and_is_in_the_next_snapshot(Stage::redis()).await;
}

#[tokio::test]
async fn a_message_without_a_log_entry_is_relayed_and_is_in_the_next_snapshot_on_our_nodes() {
    a_message_without_a_log_entry_is_relayed_and_is_in_the_next_snapshot(Stage::ours()).await;
}

async fn a_message_without_a_log_entry_is_relayed_and_is_in_the_next_snapshot(stage: Stage) {
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let update = typed(&new_doc(), "from redis-cli");
    let receivers =
        spublish(&mut owner(&stage.cluster, "notes"), "notes", &Message::Update(&update).encode());
    assert_eq!(receivers.as_int(), Some(1));
    ana.wait_text("from redis-cli").await;
    assert_eq!(log_length(&stage.cluster, "notes"), 0);
    wait_snapshot(&stage.cluster, "notes", "from redis-cli");
    assert_eq!(stored_text(&mut owner(&stage.cluster, "notes"), "notes"), "from redis-cli");
}

#[tokio::test]
async fn a_resp_client_hears_every_edit_and_the_log_has_it_first() {
    let stage = Stage::ours();
    let id: DocumentId = "notes".parse().unwrap();
    let mut listener = owner(&stage.cluster, "notes");
    listener.call(&["SSUBSCRIBE", &id.channel()]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let update = ana.type_in("hello").await;
    let heard = listener.read().into_elements().unwrap();
    assert_eq!(heard[2].as_bytes(), Some(&Message::Update(&update).encode()[..]));
    let log = owner(&stage.cluster, "notes").call(&["XRANGE", &id.log_key(), "-", "+"]);
    let entry = log.elements().unwrap()[0].elements().unwrap()[1].elements().unwrap().to_vec();
    assert_eq!(entry[0].as_str(), Some("u"));
    assert_eq!(entry[1].as_bytes(), Some(&update[..]));
}

#[tokio::test]
async fn awareness_of_a_resp_client_is_relayed() {
    let stage = Stage::ours();
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let presence = Message::Awareness(&[1, 5, 1, 2, b'{', b'}']).encode();
    spublish(&mut owner(&stage.cluster, "notes"), "notes", &presence);
    while ana.hear().await.unwrap() != presence {}
}

#[tokio::test]
async fn a_text_that_is_set_in_redis_is_merged_as_an_edit_on_redis() {
    a_text_that_is_set_in_redis_is_merged_as_an_edit(Stage::on(
        Cluster::redis(3, 0),
        &["--idle-after", "100ms"],
    ))
    .await;
}

#[tokio::test]
async fn a_text_that_is_set_in_redis_is_merged_as_an_edit_on_our_nodes() {
    a_text_that_is_set_in_redis_is_merged_as_an_edit(Stage::on(
        Cluster::ours(3, 0),
        &["--idle-after", "100ms"],
    ))
    .await;
}

async fn a_text_that_is_set_in_redis_is_merged_as_an_edit(stage: Stage) {
    let id: DocumentId = "shopping".parse().unwrap();
    let mut wire = owner(&stage.cluster, "shopping");
    // The document does not exist yet, and nobody has it open.
    let read = || request(&stage.service, "GET", "/documents/shopping?format=text", None);
    // The second value is written before anything is saved, and repeats the first one.
    for value in ["milk", "milk, bread"] {
        assert!(wire.call(&["SET", &id.snapshot_key(), value]).is_ok());
        assert_eq!(read().body, value);
    }
    let mut ana = Ws::join(&stage.address(), "shopping").await;
    assert_eq!(ana.text(), "milk, bread");
    // Now the document is open, and Ana continues to type.
    ana.type_in(", eggs").await;
    ana.seen().await;
    wait_snapshot(&stage.cluster, "shopping", "milk, bread, eggs");
    assert!(wire.call(&["SET", &id.snapshot_key(), "oat milk, bread, eggs"]).is_ok());
    ana.type_in("!").await;
    ana.wait_text("oat milk, bread, eggs!").await;
    wait_snapshot(&stage.cluster, "shopping", "oat milk, bread, eggs!");
    // Nobody types now. The value is still found, and only once.
    wire.call(&["APPEND", &id.snapshot_key(), " And tea."]);
    ana.wait_text("oat milk, bread, eggs! And tea.").await;
    wait_snapshot(&stage.cluster, "shopping", "oat milk, bread, eggs! And tea.");
    // A missing key is written again, because an evicted key is no edit.
    wire.call(&["DEL", &id.snapshot_key()]);
    wait_snapshot(&stage.cluster, "shopping", "oat milk, bread, eggs! And tea.");
    drop(ana);
    wait::until("the document is closed", || {
        request(&stage.service, "GET", "/metrics", None).body.contains("\nrustidocs_rooms 0\n")
    });
    assert!(wire.call(&["SET", &id.snapshot_key(), "oat milk"]).is_ok());
    assert_eq!((read().body.as_str(), read().body.as_str()), ("oat milk", "oat milk"));
    assert_eq!(Ws::join(&stage.address(), "shopping").await.text(), "oat milk");
}

#[tokio::test]
async fn words_that_a_script_never_saw_stay_also_after_a_restart_of_the_service() {
    let mut stage = Stage::on(Cluster::ours(3, 0), &["--save-every", "20ms"]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let (mut wire, mut words) = (owner(&stage.cluster, "notes"), String::new());
    ana.type_in("round 0\n").await;
    wait_snapshot(&stage.cluster, "notes", "round 0\n");
    for round in 1..=20 {
        let read = snapshot(&stage.cluster, "notes").unwrap();
        // Up to three snapshots are written between GET and SET.
        for number in 0..round % 4 {
            let word = format!("word{round}.{number} ");
            ana.type_in(&word).await;
            words += &word;
            wait_snapshot(&stage.cluster, "notes", &ana.text());
        }
        if round == 19 {
            stage.service.terminate();
            stage.service.start();
            ana = Ws::join(&stage.address(), "notes").await;
        }
        let (_, body) = read.split_once('\n').unwrap();
        assert!(wire.call(&["SET", "doc:{notes}", &format!("round {round}\n{body}")]).is_ok());
        ana.type_in("and ").await;
        words += "and ";
        let expected = format!("round {round}\n{words}");
        ana.wait_text(&expected).await;
        wait_snapshot(&stage.cluster, "notes", &expected);
    }
}

#[tokio::test]
async fn a_script_that_counts_under_watch_reads_every_number_while_somebody_types() {
    let stage = Stage::on(Cluster::ours(3, 0), &["--save-every", "10ms"]);
    let second = service_on(&stage.cluster, &["--save-every", "10ms"]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let _ben = Ws::join(&second.address(), "notes").await;
    ana.type_in("count 0\n").await;
    wait_snapshot(&stage.cluster, "notes", "count 0\n");
    let (mut wire, mut count, mut words) = (owner(&stage.cluster, "notes"), 0, String::new());
    while count < 100 {
        let word = format!("w{} ", words.len());
        ana.type_in(&word).await;
        words += &word;
        wire.call(&["WATCH", "doc:{notes}"]);
        let read = wire.call(&["GET", "doc:{notes}"]);
        let (first, body) = read.as_str().unwrap().split_once('\n').unwrap();
        assert_eq!(first, format!("count {count}"));
        wire.call(&["MULTI"]);
        wire.call(&["SET", "doc:{notes}", &format!("count {}\n{body}", count + 1)]);
        count += usize::from(!wire.call(&["EXEC"]).is_null());
        // The pace of the script varies, so that it meets saves in all their steps.
        ana.hear_until(Instant::now() + Duration::from_millis(count as u64 % 40)).await;
    }
    ana.wait_text(&format!("count 100\n{words}")).await;
}

#[tokio::test]
async fn what_cannot_be_a_text_is_kept_apart_with_the_reason_and_the_snapshot_comes_back() {
    let stage = Stage::ours();
    let body = json!({ "kind": "sheet", "id": "sums" });
    assert_eq!(request(&stage.service, "POST", "/documents", Some(body)).status, 201);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    ana.type_in("letters").await;
    wait_snapshot(&stage.cluster, "notes", "letters");
    for (name, value, before, why) in
        [("notes", &[0xff, 0xfe][..], "letters", "UTF-8"), ("sums", b"1,2", "", "sheet")]
    {
        let id: DocumentId = name.parse().unwrap();
        let mut wire = owner(&stage.cluster, name);
        assert!(wire.call(&[&b"SET"[..], id.snapshot_key().as_bytes(), value]).is_ok());
        request(&stage.service, "GET", &format!("/documents/{name}"), None);
        let refused = || wire_value(&stage, name, &id.refused_key());
        wait::until("it is kept apart", || refused().as_deref() == Some(value));
        let why_not = wire.call(&["HGET", &id.meta_key(), "refused"]);
        assert!(why_not.as_str().unwrap().contains(why), "{why_not}");
        assert_eq!(snapshot(&stage.cluster, name).as_deref(), Some(before));
    }
    assert_eq!(ana.text(), "letters");
}

fn wire_value(stage: &Stage, name: &str, key: &str) -> Option<Vec<u8>> {
    owner(&stage.cluster, name).call(&["GET", key]).as_bytes().map(<[u8]>::to_vec)
}
