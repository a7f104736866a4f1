//! Tests writes of a whole text, with and without a base (`docs/decisions/writes-name-their-base.md`).

use std::collections::BTreeSet;

use futures_util::future::join_all;
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{Cluster, test_seed};
use serde_json::json;
use tokio::task::spawn_blocking;

use super::events::create;
use super::{etag, read, setup};
use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::http::{TestResponse, send, send_text};
use crate::support::team::new_object_store;
use crate::support::ws::Ws;

fn put_text(address: &str, base: Option<&TestResponse>, text: &str) -> TestResponse {
    let query = base.map_or(String::new(), |base| format!("?base={}", etag(base).trim_matches('"')));
    let path = format!("/documents/plan/content{query}");
    send_text(address, ("PUT", &path), &[("content-type", "text/plain")], text)
}

#[tokio::test]
async fn write_is_merged_from_the_revision_that_it_names() {
    let stage = setup();
    let other = start_service_on(&stage.cluster, &[]);
    let (here, there) = (stage.address(), other.address());
    let first = put_text(&here, None, "100 euros\ntea\n");
    let mut ana = Ws::join(&here, "plan").await;
    ana.splice(0, 3, "250").await;
    ana.type_text("cake\n").await;
    ana.wait_for_echo().await;
    let rejected = put_text(&there, Some(&first), "175 euros\nmilk\n");
    let conflicts = json!([{ "line": 1, "base": "100", "current": "250", "written": "175" }]);
    assert_eq!((rejected.status, &rejected.json()["conflicts"]), (409, &conflicts));

    let seen = read(&stage.service, "plan/content?as=text");
    assert_eq!(seen.body, "250 euros\ntea\ncake\n");
    assert_eq!(put_text(&here, Some(&seen), "250 pounds\ntea\ncake\n").json(), json!({}));
    let merged = put_text(&there, Some(&seen), "250 euros\ntea\n");
    assert_eq!((merged.json(), merged.head.contains("etag")), (json!({ "merged": true }), false));
    ana.wait_for_text("250 pounds\ntea\n").await;

    let unknown = put_text(&here, Some(&read(&other, "shop/values/A1")), "");
    assert_eq!((unknown.status, &unknown.json()["code"]), (412, &json!("unknown_base")));
}

#[tokio::test]
async fn edit_stays_in_its_row_when_a_write_reorders_the_table() {
    let stage = setup();
    let first = put_text(&stage.address(), None, "| Ben | open |\n| Carl | open |\n| Dora | open |\n");
    let mut ana = Ws::join(&stage.address(), "plan").await;
    ana.splice(8, 4, "paid").await;
    ana.wait_for_echo().await;

    let reordered =
        put_text(&stage.address(), Some(&first), "| Dora | open |\n| Carl | open |\n| Ben | open |\n");
    assert_eq!(reordered.status, 200, "{reordered:?}");
    ana.wait_for_text("| Dora | open |\n| Carl | open |\n| Ben | paid |\n").await;
}

#[tokio::test]
async fn write_without_a_base_replaces_the_text_and_keeps_a_version() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let objects = new_object_store(cluster.dir().path());
    let stage = ServiceFixture::with_cluster(cluster, &["--objects", &objects]);
    create(&stage.service, json!({ "kind": "text", "id": "plan" }));
    put_text(&stage.address(), None, "We meet on Monday.\n");
    let mut ana = Ws::join(&stage.address(), "plan").await;
    ana.type_text("Bring cake.").await;
    ana.wait_for_echo().await;
    put_text(&stage.address(), None, "We meet on Friday.\n");
    ana.wait_for_text("We meet on Friday.\n").await;
    let versions = read(&stage.service, "plan/revisions").json();
    let ids = versions["data"].as_array().unwrap().iter().map(|it| it["revision"].as_str().unwrap());
    let texts: Vec<_> = ids.map(|id| read(&stage.service, &format!("plan/revisions/{id}")).body).collect();
    assert!(texts.iter().any(|text| text == "We meet on Monday.\nBring cake."), "{texts:?}");
}

/// In each round, a user replaces a word. Then four clients replace words at once, from reads that may be
/// several rounds old, while the user types on the last line.
#[tokio::test]
async fn slow_clients_and_typing_users_never_invent_or_lose_a_word() {
    let (stage, seed) = (setup(), test_seed());
    println!("seed {seed}");
    let (other, mut rng) = (start_service_on(&stage.cluster, &[]), Rng::from_seed(seed));
    let mut pick = |count: usize| rng.below(count as u64) as usize;
    let addresses = [stage.address(), other.address()];
    let mut expected = "1000 1001 1002\n1003 1004\n1005 1006 1007\n1008 1009\nNotes:".to_owned();
    put_text(&addresses[0], None, &expected);
    let mut users = join_all(addresses.iter().map(|address| Ws::join(address, "plan"))).await;
    let (mut reads, mut statuses) = (Vec::new(), BTreeSet::new());
    let mut words = (2_000..).step_by(37).map(|number| number.to_string());
    for _ in 0..15 {
        let path = ["/documents/plan/content", "/documents/plan/content?as=text"][pick(2)];
        reads.push(std::sync::Arc::new(send(&addresses[pick(2)], "GET", path, &[], None)));
        let (user, at, word) = (&mut users[pick(2)], 5 * pick(10), words.next().unwrap());
        user.wait_for_text(&expected).await;
        user.splice(at as u32, 4, &word).await;
        user.wait_for_echo().await;
        expected.replace_range(at..at + 4, &word);
        let writes = [0, 1, 0, 1].map(|service| {
            let (address, seen) =
                (addresses[service].clone(), reads[reads.len().saturating_sub(1 + pick(2))].clone());
            let (old, new) = (seen.body[5 * pick(10)..][..4].to_owned(), words.next().unwrap());
            spawn_blocking(move || {
                (put_text(&address, Some(&seen), &seen.body.replace(&old, &new)), old, new)
            })
        });
        for key in [" ", "o", "k"] {
            user.type_text(key).await;
            user.wait_for_echo().await;
            expected += key;
        }
        let mut results: Vec<_> = join_all(writes).await.into_iter().map(Result::unwrap).collect();
        results.sort_by_key(|(response, ..)| response.status);
        for (response, old, new) in results {
            // A write succeeds exactly if no one else has replaced its word.
            let status = if expected.contains(&old) { 200 } else { 409 };
            assert_eq!(response.status, status, "{old} to {new} in {expected:?}: {response:?}");
            expected = expected.replace(&old, &new);
            statuses.insert(status);
        }
    }
    join_all(users.iter_mut().map(|user| user.wait_for_text(&expected))).await;
    assert_eq!(statuses.len(), 2);
}
