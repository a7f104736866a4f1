//! Tests legitimate clients with heavy or unusual usage. They are never disconnected unnecessarily: if a
//! message is unacceptable, only that message is rejected.

use rustidocs_runtime::testing::wait;
use rustidocs_runtime::time::{Duration, Instant, interval};
use serde_json::json;
use shared::limits::{
    AWARENESS_STATE_BYTES_MAX, LONG_MESSAGE_BYTES_MAX, OUTBOX_BYTES_MAX, UPDATE_NESTING_MAX,
};
use shared::protocol::Message;
use shared::protocol::awareness::{self, AwarenessEntry};

use crate::support::fixture::ServiceFixture;
use crate::support::http::request;
use crate::support::resp::{snapshot, wait_for_snapshot};
use crate::support::ws::Ws;
use crate::support::yjs::Yjs;

/// Interval at which a client renews its awareness state. If the service did not intervene, a reconnecting
/// client would be invisible until its next renewal.
const RENEWS_AFTER: Duration = Duration::from_millis(awareness::RENEW_MS);

fn set_name(client: &mut Yjs, name: &str) {
    client.call("presence", json!({ "state": { "user": { "name": name } } }));
}

fn sees_user(client: &mut Yjs, id: &str, name: &str) -> bool {
    client.call("states", json!({}))[id]["user"]["name"] == name
}

#[test]
fn large_messages_do_not_interrupt_editing() {
    let stage = ServiceFixture::rustidocs();
    let address = stage.address();
    let (mut ana, mut ben) = (Yjs::join(&address, "notes"), Yjs::join(&address, "notes"));
    let id = ana.call("clientId", json!({})).to_string();
    set_name(&mut ana, "Ana");
    ana.call("picture", json!({ "bytes": 20_000 }));
    wait::until("Ben sees Ana's avatar", || {
        ben.call("states", json!({}))[&id]["picture"].as_str().is_some_and(|picture| picture.len() == 20_000)
    });
    // Only the oversized state is dropped.
    ana.call("picture", json!({ "bytes": 8 * AWARENESS_STATE_BYTES_MAX }));
    ana.append("typed ");
    ben.wait_for_text("typed ");
    ana.call("paste", json!({ "bytes": 17_000_000, "end": "the end" }));
    wait::until("Ben receives the pasted text", || {
        ben.call("endsWith", json!({ "text": "the end" })) == true
    });
    ben.append(", says Ben");
    wait::until("Ana receives Ben's edit", || {
        ana.call("endsWith", json!({ "text": "the end, says Ben" })) == true
    });
    wait::until("the document is saved", || {
        snapshot(&stage.cluster, "notes").is_some_and(|text| text.ends_with("the end, says Ben"))
    });
    for client in [&mut ana, &mut ben] {
        assert_eq!(client.call("closings", json!({})), 0, "{}", client.call("closed", json!({})));
    }
    let mut late = Yjs::join(&address, "notes");
    assert_eq!(late.call("length", json!({})), ana.call("length", json!({})));
}

#[test]
fn oversized_paste_does_not_cause_a_reconnect_loop() {
    let stage = ServiceFixture::rustidocs();
    let (mut ana, mut ben) = (Yjs::join(&stage.address(), "notes"), Yjs::join(&stage.address(), "notes"));
    ana.call("paste", json!({ "bytes": LONG_MESSAGE_BYTES_MAX, "end": "" }));
    wait::until("Ana's client stops reconnecting", || ana.call("stopped", json!({})) == true);
    let closed = ana.call("closed", json!({}));
    assert_eq!(
        (&closed["code"], &closed["reason"]),
        (&json!(4413), &json!("too_large: the message is too large: the limit is 65 MiB"))
    );
    ben.append("undisturbed");
    wait_for_snapshot(&stage.cluster, "notes", "undisturbed");
}

#[test]
fn new_and_reconnecting_users_appear_immediately() {
    let stage = ServiceFixture::rustidocs();
    let address = stage.address();
    let (mut ana, mut ben) = (Yjs::join(&address, "people"), Yjs::join(&address, "people"));
    let id = ana.call("clientId", json!({})).to_string();
    let began_at = Instant::now();
    wait::until("Ben sees Ana before she has set any state", || {
        ben.call("states", json!({}))[&id].is_object()
    });
    set_name(&mut ana, "Ana");
    wait::until("Ben sees Ana", || sees_user(&mut ben, &id, "Ana"));
    for _ in 0..3 {
        ana.call("disconnect", json!({}));
        wait::until("Ben no longer sees Ana", || ben.call("states", json!({}))[&id].is_null());
        ana.call("connect", json!({}));
        wait::until("Ben sees Ana again", || sees_user(&mut ben, &id, "Ana"));
    }
    assert!(began_at.elapsed() < RENEWS_AFTER, "presence should not depend on the client's periodic renewal");
}

#[tokio::test]
async fn user_reappears_after_network_change() {
    let stage = ServiceFixture::rustidocs();
    let address = stage.address();
    let (mut ana, mut ben) = (Yjs::start(&address, "people"), Yjs::join(&address, "people"));
    let client = ana.call("clientId", json!({})).as_u64().unwrap();
    let id = client.to_string();
    // Ana's old connection, which no longer responds.
    let mut lost = Ws::connect(&address, "people").await;
    let report = AwarenessEntry { client, clock: 1, state: r#"{"user":{"name":"Ana, before"}}"# };
    lost.send(&Message::Awareness(&awareness::encode(&[report])).encode()).await;
    wait::until("Ben sees Ana's old state", || sees_user(&mut ben, &id, "Ana, before"));
    // Ana's client has sent newer awareness states that never reached the service.
    set_name(&mut ana, "Ann");
    set_name(&mut ana, "Ana");
    let began_at = Instant::now();
    ana.call("connect", json!({}));
    wait::until("Ben sees Ana's current state", || sees_user(&mut ben, &id, "Ana"));
    assert!(began_at.elapsed() < RENEWS_AFTER);
    drop(lost);
}

#[test]
fn real_world_document_names_are_accepted() {
    let stage = ServiceFixture::rustidocs();
    let address = stage.address();
    for (name, path) in [
        ("project/42/page", "project%2F42%2Fpage"),
        ("Meeting notes", "Meeting%20notes"),
        (
            "Été: “plan” & 100 % 🙂",
            "%C3%89t%C3%A9%3A%20%E2%80%9Cplan%E2%80%9D%20%26%20100%20%25%20%F0%9F%99%82",
        ),
    ] {
        // A bare percent sign must be escaped in a URL, but y-websocket sends the name verbatim.
        let room = name.replace(" % ", " %25 ");
        let (mut ana, mut ben) = (Yjs::join(&address, &room), Yjs::join(&address, &room));
        ana.append("hello");
        ben.wait_for_text("hello");
        wait_for_snapshot(&stage.cluster, name, "hello");
        let read = request(&stage.service, "GET", &format!("/documents/{path}/content?as=text"), None);
        assert_eq!((read.status, read.body.as_str()), (200, "hello"), "{name}");
        let listed = request(&stage.service, "GET", "/documents", None).json()["data"].to_string();
        assert!(listed.contains(&json!(name).to_string()), "{listed}");
    }
    assert_eq!(request(&stage.service, "DELETE", "/documents/project%2F42%2Fpage", None).status, 204);
}

#[test]
fn invalid_name_does_not_cause_a_reconnect_loop() {
    let stage = ServiceFixture::rustidocs();
    let address = stage.address();
    let refused = |client: &mut Yjs, word: &str| {
        client.call("connect", json!({}));
        wait::until("the client stops reconnecting", || client.call("stopped", json!({})) == true);
        let closed = client.call("closed", json!({}));
        assert!(closed["code"] == 4404 && closed["reason"].as_str().unwrap().contains(word), "{closed}");
        assert_eq!(client.call("closings", json!({})), 1);
    };
    refused(&mut Yjs::start(&address, "a{b"), "'{'");
    refused(&mut Yjs::start(&address, &"x".repeat(201)), "200 bytes");
    // Connect with URLs that omit `/ws`, including one that matches an HTTP endpoint.
    for name in ["notes", "metrics", ""] {
        refused(&mut Yjs::start_with_url(&format!("ws://{address}"), name), "/ws/NAME");
    }
}

/// Before version 3.1, y-websocket reconnects after every close code.
#[test]
fn reconnect_loop_is_throttled() {
    let stage = ServiceFixture::rustidocs();
    let mut ana = Yjs::start(&stage.address(), "notes");
    ana.call("returnAlways", json!({}));
    // Start timing before the first connection, because the test may observe a close late.
    let began_at = Instant::now();
    ana.call("connect", json!({}));
    ana.wait_synced();
    ana.call("deep", json!({ "levels": UPDATE_NESTING_MAX + 1 }));
    wait::until("the client has reconnected twice", || {
        ana.call("closings", json!({})).as_u64().unwrap() >= 3
    });
    assert!(began_at.elapsed() >= Duration::from_secs(6));
    assert_eq!(
        ana.call("closed", json!({}))["reason"],
        "refused: message rejected: values are nested too deeply"
    );
}

#[tokio::test]
async fn large_paste_is_sent_gradually_to_a_slow_client() {
    let stage = ServiceFixture::rustidocs();
    let mut ben = Ws::join(&stage.address(), "notes").await;
    let mut ana = Yjs::join(&stage.address(), "notes");
    let id = ana.call("clientId", json!({})).as_u64().unwrap();
    ana.call("paste", json!({ "bytes": 4 * OUTBOX_BYTES_MAX, "end": "" }));
    let end = ana.call("length", json!({})).as_u64().unwrap();
    // Simulates a 5 MB/s connection.
    let mut next = interval(Duration::from_millis(50));
    while u64::from(ben.clock(id)) < end {
        next.tick().await;
        ben.receive().await.expect("the connection should stay open");
    }
    assert_eq!(ana.call("closings", json!({})), 0, "{}", ana.call("closed", json!({})));
}
