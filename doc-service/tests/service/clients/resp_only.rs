//! Tests RESP-only clients. The service must apply the messages they publish and the values they set, and
//! these clients must receive edits made by others.

use rustidocs_runtime::testing::{Cluster, wait};
use rustidocs_runtime::time::{Duration, Instant};
use serde_json::json;
use shared::names::DocumentId;
use shared::protocol::Message;

use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::http::request;
use crate::support::resp::{
    connect_to_owner, log_length, snapshot, spublish, stored_text, wait_for_snapshot,
};
use crate::support::ws::{Ws, append_text, new_doc};

#[tokio::test]
async fn unlogged_edit_is_relayed_and_saved_on_redis() {
    unlogged_message_is_relayed_and_snapshotted(ServiceFixture::redis()).await;
}

#[tokio::test]
async fn unlogged_edit_is_relayed_and_saved_on_rustidocs_nodes() {
    unlogged_message_is_relayed_and_snapshotted(ServiceFixture::rustidocs()).await;
}

async fn unlogged_message_is_relayed_and_snapshotted(stage: ServiceFixture) {
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let update = append_text(&new_doc(), "from redis-cli");
    let receivers =
        spublish(&mut connect_to_owner(&stage.cluster, "notes"), "notes", &Message::Update(&update).encode());
    assert_eq!(receivers.as_int(), Some(1));
    ana.wait_for_text("from redis-cli").await;
    assert_eq!(log_length(&stage.cluster, "notes"), 0);
    wait_for_snapshot(&stage.cluster, "notes", "from redis-cli");
    assert_eq!(stored_text(&mut connect_to_owner(&stage.cluster, "notes"), "notes"), "from redis-cli");
}

#[tokio::test]
async fn resp_client_receives_every_edit_after_it_is_logged() {
    let stage = ServiceFixture::rustidocs();
    let id: DocumentId = "notes".parse().unwrap();
    let mut listener = connect_to_owner(&stage.cluster, "notes");
    listener.call(&["SSUBSCRIBE", &id.channel()]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let update = ana.type_text("hello").await;
    let received = listener.read().into_elements().unwrap();
    assert_eq!(received[2].as_bytes(), Some(&Message::Update(&update).encode()[..]));
    let log = connect_to_owner(&stage.cluster, "notes").call(&["XRANGE", &id.log_key(), "-", "+"]);
    let entry = log.elements().unwrap()[0].elements().unwrap()[1].elements().unwrap().to_vec();
    assert_eq!(entry[0].as_str(), Some("u"));
    assert_eq!(entry[1].as_bytes(), Some(&update[..]));
}

#[tokio::test]
async fn awareness_updates_from_resp_clients_are_relayed() {
    let stage = ServiceFixture::rustidocs();
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let presence = Message::Awareness(&[1, 5, 1, 2, b'{', b'}']).encode();
    spublish(&mut connect_to_owner(&stage.cluster, "notes"), "notes", &presence);
    while ana.receive().await.unwrap() != presence {}
}

#[tokio::test]
async fn set_command_is_merged_as_edit_on_redis() {
    set_command_is_merged_as_edit(ServiceFixture::with_cluster(
        Cluster::start_redis(3, 0),
        &["--idle-after", "100ms"],
    ))
    .await;
}

#[tokio::test]
async fn set_command_is_merged_as_edit_on_rustidocs_nodes() {
    set_command_is_merged_as_edit(ServiceFixture::with_cluster(
        Cluster::start_rustidocs(3, 0),
        &["--idle-after", "100ms"],
    ))
    .await;
}

async fn set_command_is_merged_as_edit(stage: ServiceFixture) {
    let id: DocumentId = "shopping".parse().unwrap();
    let mut wire = connect_to_owner(&stage.cluster, "shopping");
    // The document does not exist yet, and nobody has it open.
    let read = || request(&stage.service, "GET", "/documents/shopping/content?as=text", None);
    // The second value is written before anything is saved, and contains the first value.
    for value in ["milk", "milk, bread"] {
        assert!(wire.call(&["SET", &id.snapshot_key(), value]).is_ok());
        assert_eq!(read().body, value);
    }
    let mut ana = Ws::join(&stage.address(), "shopping").await;
    assert_eq!(ana.text(), "milk, bread");
    // Now the document is open, and Ana continues to type.
    ana.type_text(", eggs").await;
    ana.wait_for_echo().await;
    wait_for_snapshot(&stage.cluster, "shopping", "milk, bread, eggs");
    assert!(wire.call(&["SET", &id.snapshot_key(), "oat milk, bread, eggs"]).is_ok());
    ana.type_text("!").await;
    ana.wait_for_text("oat milk, bread, eggs!").await;
    wait_for_snapshot(&stage.cluster, "shopping", "oat milk, bread, eggs!");
    // No one is typing now. The value is still picked up, exactly once.
    wire.call(&["APPEND", &id.snapshot_key(), " And tea."]);
    ana.wait_for_text("oat milk, bread, eggs! And tea.").await;
    wait_for_snapshot(&stage.cluster, "shopping", "oat milk, bread, eggs! And tea.");
    // A missing key is rewritten, because eviction is not an edit.
    wire.call(&["DEL", &id.snapshot_key()]);
    wait_for_snapshot(&stage.cluster, "shopping", "oat milk, bread, eggs! And tea.");
    drop(ana);
    wait::until("the document is closed", || {
        request(&stage.service, "GET", "/metrics", None).body.contains("\nrustidocs_rooms 0\n")
    });
    assert!(wire.call(&["SET", &id.snapshot_key(), "oat milk"]).is_ok());
    assert_eq!((read().body.as_str(), read().body.as_str()), ("oat milk", "oat milk"));
    assert_eq!(Ws::join(&stage.address(), "shopping").await.text(), "oat milk");
}

#[tokio::test]
async fn typed_text_survives_an_external_write_and_a_restart() {
    let mut stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &["--save-every", "20ms"]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let (mut wire, mut words) = (connect_to_owner(&stage.cluster, "notes"), String::new());
    ana.type_text("round 0\n").await;
    wait_for_snapshot(&stage.cluster, "notes", "round 0\n");
    for round in 1..=20 {
        let read = snapshot(&stage.cluster, "notes").unwrap();
        // Up to three snapshots are written between GET and SET.
        for number in 0..round % 4 {
            let word = format!("word{round}.{number} ");
            ana.type_text(&word).await;
            words += &word;
            wait_for_snapshot(&stage.cluster, "notes", &ana.text());
        }
        if round == 19 {
            stage.service.terminate();
            stage.service.start();
            ana = Ws::join(&stage.address(), "notes").await;
        }
        let (_, body) = read.split_once('\n').unwrap();
        assert!(wire.call(&["SET", "doc:{notes}", &format!("round {round}\n{body}")]).is_ok());
        ana.type_text("and ").await;
        words += "and ";
        let expected = format!("round {round}\n{words}");
        ana.wait_for_text(&expected).await;
        wait_for_snapshot(&stage.cluster, "notes", &expected);
    }
}

#[tokio::test]
async fn watch_based_counter_stays_correct_during_concurrent_editing() {
    let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &["--save-every", "10ms"]);
    let second = start_service_on(&stage.cluster, &["--save-every", "10ms"]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let _ben = Ws::join(&second.address(), "notes").await;
    ana.type_text("count 0\n").await;
    wait_for_snapshot(&stage.cluster, "notes", "count 0\n");
    let (mut wire, mut count, mut words) = (connect_to_owner(&stage.cluster, "notes"), 0, String::new());
    while count < 100 {
        let word = format!("w{} ", words.len());
        ana.type_text(&word).await;
        words += &word;
        wire.call(&["WATCH", "doc:{notes}"]);
        let read = wire.call(&["GET", "doc:{notes}"]);
        let (first, body) = read.as_str().unwrap().split_once('\n').unwrap();
        assert_eq!(first, format!("count {count}"));
        wire.call(&["MULTI"]);
        wire.call(&["SET", "doc:{notes}", &format!("count {}\n{body}", count + 1)]);
        count += usize::from(!wire.call(&["EXEC"]).is_null());
        // Vary the script's pace, so it races with every phase of a save.
        ana.receive_until(Instant::now() + Duration::from_millis(count as u64 % 40)).await;
    }
    ana.wait_for_text(&format!("count 100\n{words}")).await;
}

#[tokio::test]
async fn invalid_value_is_replaced_with_the_snapshot() {
    let stage = ServiceFixture::rustidocs();
    let body = json!({ "kind": "sheet", "id": "sums" });
    assert_eq!(request(&stage.service, "POST", "/documents", Some(body)).status, 201);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    ana.type_text("letters").await;
    wait_for_snapshot(&stage.cluster, "notes", "letters");
    for (name, value, before, why) in
        [("notes", &[0xff, 0xfe][..], "letters", "UTF-8"), ("sums", b"1,2", "", "sheet")]
    {
        let id: DocumentId = name.parse().unwrap();
        let mut wire = connect_to_owner(&stage.cluster, name);
        assert!(wire.call(&[&b"SET"[..], id.snapshot_key().as_bytes(), value]).is_ok());
        request(&stage.service, "GET", &format!("/documents/{name}/content"), None);
        let refused = || wire_value(&stage, name, &id.rejected_key());
        wait::until("the rejected value is stored separately", || refused().as_deref() == Some(value));
        let why_not = wire.call(&["HGET", &id.meta_key(), "refused"]);
        assert!(why_not.as_str().unwrap().contains(why), "{why_not}");
        assert_eq!(snapshot(&stage.cluster, name).as_deref(), Some(before));
    }
    assert_eq!(ana.text(), "letters");
}

fn wire_value(stage: &ServiceFixture, name: &str, key: &str) -> Option<Vec<u8>> {
    connect_to_owner(&stage.cluster, name).call(&["GET", key]).as_bytes().map(<[u8]>::to_vec)
}
