//! Tests honest clients that do much, or unusual things. They are never disconnected without need, and a
//! message that cannot be accepted is refused alone.

use rustidocs_runtime::testing::wait;
use rustidocs_runtime::time::{Duration, Instant, interval};
use serde_json::json;
use shared::limits::{
    AWARENESS_STATE_BYTES_MAX, LONG_MESSAGE_BYTES_MAX, OUTBOX_BYTES_MAX, UPDATE_NESTING_MAX,
};
use shared::protocol::Message;
use shared::protocol::awareness::{self, Report};

use crate::support::http::request;
use crate::support::resp::{snapshot, wait_snapshot};
use crate::support::stage::Stage;
use crate::support::ws::Ws;
use crate::support::yjs::Yjs;

/// Time after which a client renews its awareness state by itself. Without the service's help, a client that
/// reconnects would be invisible until then.
const RENEWS_AFTER: Duration = Duration::from_millis(awareness::RENEW_MS);

fn say(client: &mut Yjs, name: &str) {
    client.ask("presence", json!({ "state": { "user": { "name": name } } }));
}

fn sees(client: &mut Yjs, id: &str, name: &str) -> bool {
    client.ask("states", json!({}))[id]["user"]["name"] == name
}

#[test]
fn who_has_a_picture_in_its_presence_and_pastes_17_mb_goes_on_typing_with_another() {
    let stage = Stage::ours();
    let address = stage.address();
    let (mut ana, mut ben) = (Yjs::join(&address, "notes"), Yjs::join(&address, "notes"));
    let id = ana.ask("clientId", json!({})).to_string();
    say(&mut ana, "Ana");
    ana.ask("picture", json!({ "bytes": 20_000 }));
    wait::until("Ben sees Ana's picture", || {
        ben.ask("states", json!({}))[&id]["picture"].as_str().is_some_and(|picture| picture.len() == 20_000)
    });
    // Only the state that is too long for others is dropped.
    ana.ask("picture", json!({ "bytes": 8 * AWARENESS_STATE_BYTES_MAX }));
    ana.append("typed ");
    ben.wait_text("typed ");
    ana.ask("paste", json!({ "bytes": 17_000_000, "end": "the end" }));
    wait::until("Ben has the paste", || ben.ask("endsWith", json!({ "text": "the end" })) == true);
    ben.append(", says Ben");
    wait::until("Ana reads on", || ana.ask("endsWith", json!({ "text": "the end, says Ben" })) == true);
    wait::until("it is saved", || {
        snapshot(&stage.cluster, "notes").is_some_and(|text| text.ends_with("the end, says Ben"))
    });
    for client in [&mut ana, &mut ben] {
        assert_eq!(client.ask("closings", json!({})), 0, "{}", client.ask("closed", json!({})));
    }
    let mut late = Yjs::join(&address, "notes");
    assert_eq!(late.ask("length", json!({})), ana.ask("length", json!({})));
}

#[test]
fn who_pastes_more_than_a_document_holds_hears_why_and_does_not_come_back_for_ever() {
    let stage = Stage::ours();
    let (mut ana, mut ben) = (Yjs::join(&stage.address(), "notes"), Yjs::join(&stage.address(), "notes"));
    ana.ask("paste", json!({ "bytes": LONG_MESSAGE_BYTES_MAX, "end": "" }));
    wait::until("Ana's program gives up", || ana.ask("stopped", json!({})) == true);
    let closed = ana.ask("closed", json!({}));
    assert_eq!(
        (&closed["code"], &closed["reason"]),
        (&json!(4413), &json!("the message is too big: at most 65 MiB"))
    );
    ben.append("undisturbed");
    wait_snapshot(&stage.cluster, "notes", "undisturbed");
}

#[test]
fn who_comes_back_or_is_new_is_seen_at_once() {
    let stage = Stage::ours();
    let address = stage.address();
    let (mut ana, mut ben) = (Yjs::join(&address, "people"), Yjs::join(&address, "people"));
    let id = ana.ask("clientId", json!({})).to_string();
    let began_at = Instant::now();
    wait::until("Ben sees that Ana is here, though she said nothing yet", || {
        ben.ask("states", json!({}))[&id].is_object()
    });
    say(&mut ana, "Ana");
    wait::until("Ben sees Ana", || sees(&mut ben, &id, "Ana"));
    for _ in 0..3 {
        ana.ask("disconnect", json!({}));
        wait::until("Ana is gone", || ben.ask("states", json!({}))[&id].is_null());
        ana.ask("connect", json!({}));
        wait::until("Ben sees Ana again", || sees(&mut ben, &id, "Ana"));
    }
    assert!(began_at.elapsed() < RENEWS_AFTER, "nobody waited for Ana's program to say it again by itself");
}

#[tokio::test]
async fn whose_network_has_changed_is_seen_again_though_the_old_connection_seems_to_live() {
    let stage = Stage::ours();
    let address = stage.address();
    let (mut ana, mut ben) = (Yjs::start(&address, "people"), Yjs::join(&address, "people"));
    let client = ana.ask("clientId", json!({})).as_u64().unwrap();
    let id = client.to_string();
    // Ana's old connection, on which nobody answers any more.
    let mut lost = Ws::connect(&address, "people").await;
    let report = Report { client, clock: 1, state: r#"{"user":{"name":"Ana, before"}}"# };
    lost.send(&Message::Awareness(&awareness::encode(&[report])).encode()).await;
    wait::until("Ben sees her as she was", || sees(&mut ben, &id, "Ana, before"));
    // Ana's program has sent newer states than the one that arrived.
    say(&mut ana, "Ann");
    say(&mut ana, "Ana");
    let began_at = Instant::now();
    ana.ask("connect", json!({}));
    wait::until("Ben sees Ana as she is", || sees(&mut ben, &id, "Ana"));
    assert!(began_at.elapsed() < RENEWS_AFTER);
    drop(lost);
}

#[test]
fn documents_have_the_names_that_people_give_them() {
    let stage = Stage::ours();
    let address = stage.address();
    for (name, path) in [
        ("project/42/page", "project/42/page"),
        ("Meeting notes", "Meeting%20notes"),
        (
            "Été: “plan” & 100 % 🙂",
            "%C3%89t%C3%A9%3A%20%E2%80%9Cplan%E2%80%9D%20%26%20100%20%25%20%F0%9F%99%82",
        ),
    ] {
        // In a URL, a bare percent sign must be escaped, but y-websocket writes the name as it is.
        let room = name.replace(" % ", " %25 ");
        let (mut ana, mut ben) = (Yjs::join(&address, &room), Yjs::join(&address, &room));
        ana.append("hello");
        ben.wait_text("hello");
        wait_snapshot(&stage.cluster, name, "hello");
        let read = request(&stage.service, "GET", &format!("/documents/{path}?format=text"), None);
        assert_eq!((read.status, read.body.as_str()), (200, "hello"), "{name}");
        let listed = request(&stage.service, "GET", "/documents", None).json()["documents"].to_string();
        assert!(listed.contains(&json!(name).to_string()), "{listed}");
    }
    assert_eq!(request(&stage.service, "DELETE", "/documents/project%2F42%2Fpage", None).status, 204);
}

#[test]
fn a_name_that_is_none_ends_in_words_and_not_in_a_loop() {
    let stage = Stage::ours();
    let address = stage.address();
    let refused = |client: &mut Yjs, word: &str| {
        client.ask("connect", json!({}));
        wait::until("it gives up", || client.ask("stopped", json!({})) == true);
        let closed = client.ask("closed", json!({}));
        assert!(closed["code"] == 4404 && closed["reason"].as_str().unwrap().contains(word), "{closed}");
        assert_eq!(client.ask("closings", json!({})), 1);
    };
    refused(&mut Yjs::start(&address, "a{b"), "'{'");
    refused(&mut Yjs::start(&address, &"x".repeat(201)), "200 bytes");
    // A client whose address lacks `/ws`, also at an address of HTTP requests.
    for name in ["notes", "metrics", ""] {
        refused(&mut Yjs::start_at(&format!("ws://{address}"), name), "/ws/NAME");
    }
}

/// Versions of y-websocket before 3.1 know no final codes.
#[test]
fn a_program_that_comes_back_after_every_close_does_so_every_two_seconds() {
    let stage = Stage::ours();
    let mut ana = Yjs::start(&stage.address(), "notes");
    ana.ask("returnAlways", json!({}));
    // The time counts from before the first connection, because the test may see a close late.
    let began_at = Instant::now();
    ana.ask("connect", json!({}));
    ana.synced();
    ana.ask("deep", json!({ "levels": UPDATE_NESTING_MAX + 1 }));
    wait::until("it came back twice", || ana.ask("closings", json!({})).as_u64().unwrap() >= 3);
    assert!(began_at.elapsed() >= Duration::from_secs(6));
    assert_eq!(ana.ask("closed", json!({}))["reason"], "message refused: values are nested too deep");
}

#[tokio::test]
async fn who_reads_slowly_while_another_pastes_is_waited_for() {
    let stage = Stage::ours();
    let mut ben = Ws::join(&stage.address(), "notes").await;
    let mut ana = Yjs::join(&stage.address(), "notes");
    let id = ana.ask("clientId", json!({})).as_u64().unwrap();
    ana.ask("paste", json!({ "bytes": 4 * OUTBOX_BYTES_MAX, "end": "" }));
    let end = ana.ask("length", json!({})).as_u64().unwrap();
    // The speed of a line with 5 MB/s.
    let mut next = interval(Duration::from_millis(50));
    while u64::from(ben.clock(id)) < end {
        next.tick().await;
        ben.hear().await.expect("the connection stays");
    }
    assert_eq!(ana.ask("closings", json!({})), 0, "{}", ana.ask("closed", json!({})));
}
