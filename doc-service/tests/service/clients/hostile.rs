//! Tests malformed input and slow clients. The service must reject the offending client without affecting
//! other clients.

use rustidocs_runtime::testing::wait;
use rustidocs_runtime::time::Instant;
use shared::limits::{
    API_JSON_BYTES_MAX, CLIENT_MESSAGES_BURST_MAX, CLIENT_MESSAGES_PER_SECOND_MAX, LONG_MESSAGE_BYTES_MAX,
    OUTBOX_BYTES_MAX,
};
use shared::names::DocumentId;
use shared::protocol::Message;
use tokio_tungstenite::tungstenite::Message as Frame;
use tokio_tungstenite::tungstenite::protocol::frame::Frame as RawFrame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};
use yrs::updates::decoder::Decode;
use yrs::{Transact, Update};

use crate::support::fixture::ServiceFixture;
use crate::support::http::request;
use crate::support::resp::{connect_to_owner, log_length, spublish, wait_for_snapshot};
use crate::support::ws::{Ws, append_text, new_doc};

#[tokio::test]
async fn invalid_frame_disconnects_only_the_sender_and_reports_why() {
    let stage = ServiceFixture::rustidocs();
    let address = stage.address();
    let mut ana = Ws::join(&address, "notes").await;
    ana.type_text("fine").await;
    ana.wait_for_echo().await;
    let crafted = Message::Update(&[1, 1, 1, 0, 0x87, 1, 1, 200, 1]).encode();
    let huge_count = Message::Update(&[255, 255, 255, 255, 15, 1, 1]).encode();
    let bad: [(&str, Vec<u8>); 6] = [
        ("a message without its body", vec![0, 2]),
        ("an empty frame", vec![]),
        ("a cut update", vec![0, 2, 9, 1, 1]),
        ("a neighbour that does not exist", crafted),
        ("a count without content", huge_count),
        ("a state vector that is none", vec![0, 0, 2, 9, 9]),
    ];
    for (what, bytes) in bad {
        let mut mallory = Ws::connect(&address, "notes").await;
        mallory.send(&bytes).await;
        let closed = mallory.wait_closed().await;
        assert_eq!(closed.code, 4400, "{what}: {closed:?}");
        assert!(closed.reason.contains("rejected"), "{what}: {closed:?}");
    }
    let mut mallory = Ws::connect(&address, "notes").await;
    mallory.send_frame(Frame::text("hello")).await;
    assert_eq!(mallory.wait_closed().await.code, 4415);
    ana.type_text(" still").await;
    ana.wait_for_echo().await;
    assert!(stage.service.process().unwrap().log().contains("disconnected a client"));
}

#[tokio::test]
async fn rejects_oversized_frame() {
    let stage = ServiceFixture::rustidocs();
    let mut ana = Ws::join(&stage.address(), "notes").await;
    // At twice the limit, most of the message is never parsed, but the client must still receive the close
    // reason.
    for bytes in [LONG_MESSAGE_BYTES_MAX + 1, 2 * LONG_MESSAGE_BYTES_MAX] {
        let mut mallory = Ws::connect(&stage.address(), "notes").await;
        mallory.send(&vec![0; bytes]).await;
        let closed = mallory.wait_closed().await;
        assert_eq!(
            (closed.code, closed.reason.as_str()),
            (4413, "too_large: the message is too large: the limit is 65 MiB")
        );
    }
    ana.type_text("undisturbed").await;
    ana.wait_for_echo().await;
}

#[tokio::test]
async fn rejects_invalid_utf8_in_any_field() {
    let stage = ServiceFixture::rustidocs();
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let letters = [1, 1, 1, 0, 4, 1, 7, b'c', b'o', b'n', b't', b'e', b'n', b't', 2, 0xC3, 0x28, 0];
    let bad: [(&str, Frame, u16); 2] = [
        ("letters", Frame::binary(Message::Update(&letters).encode()), 4400),
        (
            "a text frame",
            Frame::Frame(RawFrame::message(vec![0xC3, 0x28], OpCode::Data(Data::Text), true)),
            4415,
        ),
    ];
    for (what, frame, code) in bad {
        let mut mallory = Ws::connect(&stage.address(), "notes").await;
        mallory.send_frame(frame).await;
        let closed = mallory.wait_closed().await;
        assert!(closed.code == code && !closed.reason.is_empty(), "{what}: {closed:?}");
    }
    // An invalid awareness update is dropped without closing the connection.
    let presence = [1, 5, 1, 4, b'"', 0xC3, 0x28, b'"'];
    ana.send(&Message::Awareness(&presence).encode()).await;
    ana.type_text("undisturbed").await;
    ana.wait_for_echo().await;
    assert_eq!(ana.text(), "undisturbed");
}

#[tokio::test]
async fn rejects_invalid_document_url_with_readable_error() {
    let stage = ServiceFixture::rustidocs();
    let long = "x".repeat(201);
    for (path, word) in [("a%7Bb", "'{'"), ("a%00b", "'\\0'"), ("%FF", "UTF-8"), (&long, "200 bytes")] {
        let mut client = Ws::connect(&stage.address(), path).await;
        let closed = client.wait_closed().await;
        assert!(closed.code == 4404 && closed.reason.contains(word), "{path}: {closed:?}");
    }
    for (path, status) in [("/ws/%FF", 400), ("/ws/a%7Bb", 400), ("/ws/notes", 426), ("/ws/", 404)] {
        let answer = request(&stage.service, "GET", path, None);
        assert_eq!(answer.status, status, "{path}: {answer:?}");
        assert!(!answer.error().is_empty());
    }
    assert!(request(&stage.service, "GET", "/metrics", None).body.contains("\nrustidocs_rooms 0\n"));
    // Document names can use any writing system.
    let mut ana = Ws::join(&stage.address(), "%C3%A9t%C3%A9%F0%9F%99%82").await;
    ana.type_text("bonjour").await;
    wait_for_snapshot(&stage.cluster, "été🙂", "bonjour");
}

#[tokio::test]
async fn ignores_malicious_data_in_channel_and_log() {
    let stage = ServiceFixture::redis();
    let mut ana = Ws::join(&stage.address(), "notes").await;
    ana.type_text("whole").await;
    ana.wait_for_echo().await;
    let mut wire = connect_to_owner(&stage.cluster, "notes");
    let crafted: &[u8] = &[1, 1, 1, 0, 0x87, 1, 1, 200, 1];
    for bytes in [&b""[..], b"hello", &[255; 100], &Message::Update(crafted).encode(), &[0, 2, 200, 1]] {
        spublish(&mut wire, "notes", bytes);
        let update: &[u8] = if bytes.is_empty() { b"x" } else { bytes };
        let added = wire.call(&[&b"XADD"[..], b"doc:{notes}:log", b"*", b"u", update]);
        assert!(added.as_error().is_none(), "{added}");
    }
    ana.type_text(" still").await;
    ana.wait_for_echo().await;
    wait_for_snapshot(&stage.cluster, "notes", "whole still");
    let metrics = request(&stage.service, "GET", "/metrics", None).body;
    let bad = metrics.lines().find(|line| line.starts_with("rustidocs_bad_messages_total ")).unwrap();
    assert!(bad.split(' ').nth(1).unwrap().parse::<u64>().unwrap() >= 5, "{bad}");
}

#[tokio::test]
async fn drops_stalled_client_without_blocking_others() {
    let stage = ServiceFixture::rustidocs();
    let address = stage.address();
    let mut ana = Ws::join(&address, "notes").await;
    let sleeper = Ws::join(&address, "notes").await;
    // The text exceeds the stalled client's outbox and both socket buffers combined.
    let chunk = "x".repeat(512 * 1024);
    let mut length = 0;
    while length < 4 * OUTBOX_BYTES_MAX {
        ana.type_text(&chunk).await;
        length += chunk.len();
        ana.wait_for_echo().await;
    }
    let dropped = || {
        let metrics = request(&stage.service, "GET", "/metrics", None).body;
        metrics.contains("\nrustidocs_too_slow_total 1\n") && metrics.contains("\nrustidocs_clients 1\n")
    };
    wait::until("the sleeper is dropped", dropped);
    drop(sleeper);
}

#[tokio::test]
async fn flood_of_mutated_updates_leaves_document_intact() {
    let stage = ServiceFixture::rustidocs();
    let address = stage.address();
    let mut ana = Ws::join(&address, "notes").await;
    let (mallory_doc, mut rng) = (new_doc(), rustidocs_runtime::rng::Rng::from_seed(7));
    let mut expected = String::new();
    for round in 0..300 {
        let mut update = append_text(&mallory_doc, "evil");
        for _ in 0..=rng.below(3) {
            let at = rng.below(update.len() as u64) as usize;
            update[at] = rng.next_u64() as u8;
        }
        let mut mallory = Ws::connect(&address, "notes").await;
        mallory.send(&Message::Update(&update).encode()).await;
        if round % 10 == 0 {
            ana.type_text("good ").await;
            expected.push_str("good ");
            ana.wait_for_echo().await;
        }
    }
    let mut late = Ws::join(&address, "notes").await;
    late.type_text("!").await;
    late.receive().await.expect("open");
    let good = late.text().matches("good ").count();
    assert_eq!(good, expected.len() / 5, "{}", late.text());
    assert_eq!(request(&stage.service, "GET", "/documents/notes/content?as=text", None).status, 200);
}

#[tokio::test]
async fn edit_that_cannot_be_applied_is_not_forwarded() {
    let stage = ServiceFixture::rustidocs();
    let id: DocumentId = "notes".parse().unwrap();
    let mut listener = connect_to_owner(&stage.cluster, "notes");
    listener.call(&["SSUBSCRIBE", &id.channel()]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let mut mallory = Ws::connect(&stage.address(), "notes").await;
    let ghost = new_doc();
    append_text(&ghost, "never sent ");
    let waits = Message::Update(&append_text(&ghost, "waits")).encode();
    mallory.send(&waits).await;
    // Send the same edit as a reply to sync step 1, as if this client were ahead of the other clients.
    mallory.send(&[&[0, 1], &waits[2..]].concat()).await;
    while !mallory.receive().await.unwrap().starts_with(&[0, 0]) {}
    let update = ana.type_text("fine").await;
    ana.wait_for_echo().await;
    let received = listener.read().into_elements().unwrap();
    assert_eq!(received[2].as_bytes(), Some(&Message::Update(&update).encode()[..]));
    assert_eq!(log_length(&stage.cluster, "notes"), 1);
    wait_for_snapshot(&stage.cluster, "notes", "fine");
}

#[tokio::test]
async fn throttles_fast_sender_without_losing_edits() {
    let stage = ServiceFixture::rustidocs();
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let mut hasty = Ws::join(&stage.address(), "notes").await;
    let over = CLIENT_MESSAGES_PER_SECOND_MAX / 2;
    let began_at = Instant::now();
    let nothing = Message::Update(&[0, 0]).encode();
    for _ in 0..CLIENT_MESSAGES_BURST_MAX + over {
        hasty.send(&nothing).await;
    }
    hasty.type_text("last").await;
    ana.type_text("undisturbed ").await;
    ana.wait_for_echo().await;
    while !ana.text().contains("last") {
        ana.receive().await.unwrap();
    }
    assert!(began_at.elapsed().as_millis() >= 500, "messages over the burst limit should take half a second");
}

#[tokio::test]
async fn survives_100k_mutated_updates_on_the_channel() {
    let stage = ServiceFixture::rustidocs();
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let seed = rustidocs_runtime::testing::test_seed();
    println!("seed {seed}");
    let mut rng = rustidocs_runtime::rng::Rng::from_seed(seed);
    let mut wire = connect_to_owner(&stage.cluster, "notes");
    let mallory = new_doc();
    let channel = "notes".parse::<DocumentId>().unwrap().channel();
    let mut sound: Vec<Vec<u8>> = Vec::new();
    for _ in 0..100 {
        // Mallory's edits are interleaved with Ana's, so the mutated updates also reference Ana's edits. They
        // never use Ana's client id, because the service does not check ownership here.
        let good = ana.type_text("good ").await;
        mallory.transact_mut().apply_update(Update::decode_v1(&good).unwrap()).unwrap();
        sound.push(append_text(&mallory, "evil"));
        let mut hostile = Vec::new();
        for _ in 0..1_000 {
            let mut update = sound[rng.below(sound.len() as u64) as usize].clone();
            for _ in 0..=rng.below(3) {
                let at = rng.below(update.len() as u64) as usize;
                update[at] = rng.next_u64() as u8;
            }
            hostile.push(Message::Update(&update).encode());
        }
        let mut pipeline = Vec::new();
        for message in &hostile {
            shared::resp::write::request(&mut pipeline, &[b"SPUBLISH", channel.as_bytes(), message]);
        }
        wire.send_raw(&pipeline);
        assert!(hostile.iter().all(|_| wire.read().as_int().is_some()), "seed {seed}");
        // Ana's edits are neither rejected nor delayed. A mutated update may insert into her text, which is a
        // valid edit.
        ana.wait_for_echo().await;
    }
    // Clients that do not validate updates the way the service does must end up with the same text as a new
    // client and the snapshot. Ana's own edits may also be relayed from the log, ahead of earlier channel
    // messages, so wait for a final edit by another user.
    let last = append_text(&new_doc(), "the end of mallory");
    spublish(&mut wire, "notes", &Message::Update(&last).encode());
    while !ana.text().contains("the end of mallory") {
        ana.receive().await.expect("the connection should stay open");
    }
    let late = Ws::join(&stage.address(), "notes").await;
    assert_eq!(late.text(), ana.text(), "seed {seed}");
    wait_for_snapshot(&stage.cluster, "notes", &ana.text());
    assert!(!stage.service.process().unwrap().log().contains("panicked"), "seed {seed}");
}

#[test]
fn invalid_requests_return_error_messages() {
    let stage = ServiceFixture::rustidocs();
    let long = "x".repeat(201);
    for (method, path, status) in [
        ("GET", "/documents/no-such", 404),
        ("GET", "/documents/no-such/content?as=pdf", 400),
        ("GET", "/documents/a%7Bb", 400),
        ("GET", &format!("/documents/{long}"), 400),
        ("DELETE", "/documents/no-such", 404),
        ("GET", "/documents/%FF", 400),
        ("GET", "/documents?limit=many", 400),
        ("GET", "/documents?limit=-1", 400),
        ("GET", "/documents?workspace=a%7Db", 400),
        ("PUT", "/documents/no-such", 405),
        ("GET", "/elsewhere", 404),
    ] {
        let answer = request(&stage.service, method, path, None);
        assert_eq!(answer.status, status, "{method} {path}: {answer:?}");
        assert!(!answer.error().is_empty() && !answer.error().contains("Failed to"), "{answer:?}");
    }
    for body in [
        r#"{"kind":"song"}"#,
        r#"{"title":"x"}"#,
        r#"{"kind":"text","title":""}"#,
        r#"{"kind":"text","id":"a{b"}"#,
        r#"{"kind":"text","title":"a\u0000b"}"#,
        r#"{"kind":"text","workspace":"a b"}"#,
    ] {
        let answer = request(&stage.service, "POST", "/documents", Some(serde_json::from_str(body).unwrap()));
        assert_eq!(answer.status, 400, "{body}: {answer:?}");
        assert!(!answer.error().is_empty());
    }
    // Send bodies that do not match the expected JSON, and one that is too large.
    let huge = format!(r#"{{"kind":"text","title":"{}"}}"#, "x".repeat(API_JSON_BYTES_MAX));
    for (body, status) in
        [("{", 400), (r#"{"kind":7}"#, 400), (r#"{"kind":"text","colour":"red"}"#, 400), (&huge, 413)]
    {
        let answer = stage.service.request("POST", "/documents", body).unwrap();
        let matches_expected = answer.starts_with(&format!("HTTP/1.1 {status} "))
            && answer.contains(r#""detail":""#)
            && !answer.contains("Failed to");
        assert!(matches_expected, "{}: {answer}", &body[..body.len().min(40)]);
    }
}
