//! Tests unmodified yjs and y-websocket from npm.

use rustidocs_runtime::testing::wait;
use serde_json::json;
use shared::protocol::awareness::{self, AwarenessEntry};
use shared::protocol::{Message, lib0::NUMBER_MAX};

use crate::support::fixture::ServiceFixture;
use crate::support::http::request;
use crate::support::resp::wait_for_snapshot;
use crate::support::ws::Ws;
use crate::support::yjs::Yjs;

#[test]
fn edits_sync_between_two_clients_on_redis() {
    two_clients_see_each_others_edits(&ServiceFixture::redis());
}

#[test]
fn edits_sync_between_two_clients_on_rustidocs_nodes() {
    two_clients_see_each_others_edits(&ServiceFixture::rustidocs());
}

fn two_clients_see_each_others_edits(stage: &ServiceFixture) {
    let address = stage.address();
    let (mut ana, mut ben) = (Yjs::join(&address, "notes"), Yjs::join(&address, "notes"));
    ana.append("Hello 👩‍👩‍👧 ");
    ben.wait_for_text("Hello 👩‍👩‍👧 ");
    ben.append("wörld 𝄞");
    ana.wait_for_text("Hello 👩‍👩‍👧 wörld 𝄞");
    // A surrogate pair is never split here: "𝄞" is removed as a whole.
    let length = ana.call("length", json!({})).as_u64().unwrap();
    ana.call("remove", json!({ "index": length - 2, "length": 2 }));
    ben.wait_for_text("Hello 👩‍👩‍👧 wörld ");
    ana.call("insert", json!({ "index": 0, "text": "🙂" }));
    ben.wait_for_text("🙂Hello 👩‍👩‍👧 wörld ");
    assert_eq!(ana.call("stateVector", json!({})), ben.call("stateVector", json!({})));
    wait_for_snapshot(&stage.cluster, "notes", "🙂Hello 👩‍👩‍👧 wörld ");
    let mut late = Yjs::join(&address, "notes");
    late.wait_for_text("🙂Hello 👩‍👩‍👧 wörld ");
}

#[test]
fn split_surrogate_pair_is_consistent_across_clients_and_snapshot() {
    let stage = ServiceFixture::rustidocs();
    let address = stage.address();
    let (mut ana, mut ben) = (Yjs::join(&address, "notes"), Yjs::join(&address, "notes"));
    ana.append("a𝄞b🙂c");
    ben.wait_for_text("a𝄞b🙂c");
    // Yjs does not respect code point boundaries. A client can delete half of a surrogate pair, or insert
    // text between the two halves.
    ana.call("remove", json!({ "index": 1, "length": 1 }));
    ana.call("insert", json!({ "index": 4, "text": "!" }));
    let length = ana.call("length", json!({}));
    wait::until("Ben receives the text", || {
        ben.call("length", json!({})) == length && ben.text() == ana.text()
    });
    let text = ana.text();
    assert!(text.starts_with('a') && text.ends_with('c') && text.contains('!'), "{text}");
    wait_for_snapshot(&stage.cluster, "notes", &text);
    assert_eq!(Yjs::join(&address, "notes").text(), text);
}

#[test]
fn merges_offline_edits_from_both_clients() {
    let stage = ServiceFixture::rustidocs();
    let address = stage.address();
    let (mut ana, mut ben) = (Yjs::join(&address, "trip"), Yjs::join(&address, "trip"));
    ana.append("start ");
    ben.wait_for_text("start ");
    for client in [&mut ana, &mut ben] {
        client.call("disconnect", json!({}));
    }
    ana.append("ana ");
    ana.call("remove", json!({ "index": 0, "length": 1 }));
    ben.append("ben ");
    for client in [&mut ana, &mut ben] {
        client.call("connect", json!({}));
    }
    wait::until("both clients converge", || {
        let (a, b) = (ana.text(), ben.text());
        a == b && a.contains("ana ") && a.contains("ben ") && a.starts_with("tart ")
    });
}

#[test]
fn presence_is_broadcast_until_client_disconnects() {
    let stage = ServiceFixture::rustidocs();
    let address = stage.address();
    let (mut ana, mut ben) = (Yjs::join(&address, "people"), Yjs::join(&address, "people"));
    ana.call("presence", json!({ "state": { "user": { "name": "Ana" } } }));
    let id = ana.call("clientId", json!({})).to_string();
    let sees_ana = |client: &mut Yjs| client.call("states", json!({}))[&id]["user"]["name"] == "Ana";
    wait::until("Ben sees Ana", || sees_ana(&mut ben));
    let mut cleo = Yjs::join(&address, "people");
    wait::until("Cleo sees Ana", || sees_ana(&mut cleo));
    drop(ana);
    wait::until("Ben no longer sees Ana", || ben.call("states", json!({}))[&id].is_null());
    wait::until("Cleo no longer sees Ana", || cleo.call("states", json!({}))[&id].is_null());
}

#[tokio::test]
async fn forged_clock_cannot_suppress_updates_from_another_client() {
    let stage = ServiceFixture::rustidocs();
    let address = stage.address();
    let (mut ana, mut ben) = (Yjs::join(&address, "people"), Yjs::join(&address, "people"));
    let says = |client: &mut Yjs, name: &str| {
        client.call("presence", json!({ "state": { "user": { "name": name } } }));
    };
    says(&mut ana, "Ana");
    let id = ana.call("clientId", json!({})).as_u64().unwrap();
    let name_of_ana =
        |client: &mut Yjs| client.call("states", json!({}))[id.to_string()]["user"]["name"].clone();
    wait::until("Ben sees Ana", || name_of_ana(&mut ben) == "Ana");
    let mut mallory = Ws::join(&address, "people").await;
    for state in ["null", r#"{"user":{"name":"Mallory"}}"#] {
        let forged = awareness::encode(&[AwarenessEntry { client: id, clock: NUMBER_MAX, state }]);
        mallory.send(&Message::Awareness(&forged).encode()).await;
    }
    // Mallory's own state comes after the forged one.
    let own = awareness::encode(&[AwarenessEntry { client: 7, clock: 1, state: "{}" }]);
    mallory.send(&Message::Awareness(&own).encode()).await;
    wait::until("Ben sees Mallory", || ben.call("states", json!({}))["7"].is_object());
    drop(mallory);
    wait::until("Ben no longer sees Mallory", || ben.call("states", json!({}))["7"].is_null());
    assert_eq!(name_of_ana(&mut ben), "Ana");
    says(&mut ana, "Ana María");
    wait::until("Ben sees Ana's new name", || name_of_ana(&mut ben) == "Ana María");
    assert_eq!(name_of_ana(&mut ana), "Ana María");
}

#[test]
fn spreadsheet_map_syncs_and_its_values_appear_in_the_snapshot() {
    let stage = ServiceFixture::rustidocs();
    let created = json!({ "kind": "sheet", "title": "Budget", "id": "budget" });
    assert_eq!(request(&stage.service, "POST", "/documents", Some(created)).status, 201);
    let address = stage.address();
    let (mut ana, mut ben) = (Yjs::join(&address, "budget"), Yjs::join(&address, "budget"));
    let cell = |client: &mut Yjs, key: &str, value: serde_json::Value| {
        client.call("cell", json!({ "sheet": "s0", "key": key, "value": value }));
    };
    cell(&mut ana, "r0:c0", json!(2));
    cell(&mut ana, "r0:c1", json!(40));
    cell(&mut ana, "r1:c0", json!("sum"));
    wait::until("Ben has the cells", || {
        ben.call("sheets", json!({}))["s0"]["cells"]["r1:c0"] == json!("sum")
    });
    cell(&mut ben, "r1:c1", json!({ "f": "=⟦r0:c0⟧+⟦r0:c1⟧" }));
    wait::until("Ana has the formula", || {
        ana.call("sheets", json!({}))["s0"]["cells"]["r1:c1"]["f"].is_string()
    });
    wait_for_snapshot(&stage.cluster, "budget", "2,40\nsum,42\n");
    let csv = request(&stage.service, "GET", "/documents/budget/content?as=csv", None);
    assert_eq!((csv.status, csv.body.as_str()), (200, "2,40\nsum,42\n"));
}

#[test]
fn client_reconnects_after_service_is_killed() {
    let mut stage = ServiceFixture::rustidocs();
    let address = stage.address();
    let (mut ana, mut ben) = (Yjs::join(&address, "back"), Yjs::join(&address, "back"));
    ana.append("before ");
    ben.wait_for_text("before ");
    stage.service.kill();
    ana.append("meanwhile ");
    stage.service.start();
    ben.wait_for_text("before meanwhile ");
    ana.append("after");
    ben.wait_for_text("before meanwhile after");
}
