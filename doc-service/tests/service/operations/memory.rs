//! Tests the document memory limit.

use rustidocs_runtime::testing::{Cluster, wait};
use shared::protocol::Message;
use shared::protocol::lib0::{write_byte_string, write_number};

use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::http::request;
use crate::support::ws::Ws;

/// Number of characters per update. With `--memory 64M`, a document can hold two updates of this size.
const LETTERS: u64 = 20_000;

/// Builds an update from client 1 that inserts each character before the previous one, so that every
/// character is a separate block. `number` is the number of preceding updates.
fn fragmented_update(number: u64) -> Vec<u8> {
    let mut update = Vec::new();
    [1, LETTERS, 1, number * LETTERS].into_iter().for_each(|part| write_number(&mut update, part));
    for clock in number * LETTERS..(number + 1) * LETTERS {
        match clock.checked_sub(1) {
            Some(previous) => {
                [0x44, 1, previous].into_iter().for_each(|part| write_number(&mut update, part))
            }
            None => update.extend(b"\x04\x01\x07content"),
        }
        write_byte_string(&mut update, b"x");
    }
    update.push(0);
    update
}

#[tokio::test]
async fn edits_that_would_exceed_the_memory_limit_are_rejected() {
    let mut stage = ServiceFixture::with_cluster(
        Cluster::start_rustidocs(3, 0),
        &["--memory", "64M", "--save-every", "50ms"],
    );
    let mut guest = Ws::join(&stage.address(), "notes?saved=1").await;
    for number in 0..2 {
        guest.send(&Message::Update(&fragmented_update(number)).encode()).await;
        guest.wait_saved(1, ((number + 1) * LETTERS) as u32).await;
    }
    // Keep reconnecting as long as the close code indicates a temporary error.
    let closed = loop {
        guest.send(&Message::Update(&fragmented_update(2)).encode()).await;
        match guest.wait_closed().await {
            closed if closed.code == 1013 => guest = Ws::join(&stage.address(), "notes").await,
            closed => break closed,
        }
    };
    assert_eq!(
        (closed.code, &*closed.reason),
        (4413, "full: the document in memory is too large: the limit is 16 MiB")
    );
    stage.service.kill();
    stage.service.start();
    // Until the first save, edits that are in both the log and the state count twice.
    wait::until_async("the owner can edit", || async {
        let mut owner = Ws::join(&stage.address(), "notes?saved=1").await;
        assert_eq!(owner.text().len() as u64, 2 * LETTERS);
        owner.type_text("!").await;
        owner.try_wait_for_echo().await.inspect_err(|closed| assert_eq!(closed.code, 1013)).is_ok()
    })
    .await;
    let small = start_service_on(&stage.cluster, &["--memory", "16M"]);
    let refused = request(&small, "GET", "/documents/notes/content?as=text", None);
    assert!(refused.status == 503 && refused.body.contains("--memory"), "{}", refused.body);
}
