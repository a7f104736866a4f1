//! Tests snapshots, log trimming and crash recovery.

use std::collections::HashSet;

use rustidocs_runtime::testing::{Cluster, wait};
use shared::limits::PENDING_UPDATES_MAX;
use shared::names::DocumentId;
use shared::protocol::{Message, StateVector};

use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::http::request;
use crate::support::resp::{
    connect_to_owner, log_length, snapshot, spublish, stored_text, wait_for_snapshot,
};
use crate::support::ws::{Ws, append_text, new_doc};

/// Returns enough text to make the next save write the state and trim the log.
fn page() -> String {
    "line of text\n".repeat(200)
}

/// The `room::save::ticker` tests check the timing on a simulated clock.
#[tokio::test]
async fn saving_a_modified_document_trims_its_log() {
    let stage = ServiceFixture::rustidocs();
    let mut ana = Ws::join(&stage.address(), "notes").await;
    ana.type_text(&page()).await;
    ana.wait_for_echo().await;
    wait_for_snapshot(&stage.cluster, "notes", &page());
    assert_eq!(log_length(&stage.cluster, "notes"), 0);
    let id: DocumentId = "notes".parse().unwrap();
    let mut wire = connect_to_owner(&stage.cluster, "notes");
    let meta = wire.call(&["HGETALL", &id.meta_key()]);
    assert_eq!(meta.field("kind").unwrap().as_str(), Some("text"));
    assert!(meta.field("modified").unwrap().as_str() >= meta.field("created").unwrap().as_str());
    let listed = request(&stage.service, "GET", "/documents", None).json();
    assert_eq!(listed["data"][0]["id"], "notes");
}

#[tokio::test]
async fn large_state_is_rewritten_only_when_necessary() {
    let stage = ServiceFixture::with_cluster(
        Cluster::start_rustidocs(3, 0),
        &["--save-every", "20ms", "--idle-after", "100ms"],
    );
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let logged_after = async |ana: &mut Ws, letters: &str| {
        ana.type_text(letters).await;
        ana.wait_for_echo().await;
        wait_for_snapshot(&stage.cluster, "notes", &ana.text());
        log_length(&stage.cluster, "notes")
    };
    assert_eq!(logged_after(&mut ana, &"long ".repeat(2_000)).await, 0);
    for letters in 1..=3 {
        assert_eq!(logged_after(&mut ana, "x").await, letters);
    }
    assert_eq!(logged_after(&mut ana, &"more ".repeat(600)).await, 0);
    let mut wire = connect_to_owner(&stage.cluster, "notes");
    spublish(&mut wire, "notes", &Message::Update(&append_text(&new_doc(), "not logged")).encode());
    wait::until("the stored state includes the edit", || {
        stored_text(&mut wire, "notes").contains("not logged")
    });
    while !ana.text().contains("not logged") {
        ana.receive().await.unwrap();
    }
    assert_eq!(logged_after(&mut ana, "y").await, 1);
    let text = ana.text();
    drop(ana);
    wait::until("the log is trimmed", || log_length(&stage.cluster, "notes") == 0);
    assert_eq!(stored_text(&mut wire, "notes"), text);
}

/// There is only one edit, because an edit that arrives during a save is recorded again by the next save.
#[tokio::test]
async fn closing_does_not_count_as_an_edit() {
    let stage = ServiceFixture::with_cluster(
        Cluster::start_rustidocs(1, 0),
        &["--save-every", "20ms", "--idle-after", "100ms"],
    );
    let mut ana = Ws::join(&stage.address(), "notes").await;
    ana.type_text("x").await;
    ana.wait_for_echo().await;

    let mut wire = connect_to_owner(&stage.cluster, "notes");
    let entries = wire.call(&["XRANGE", "doc:{notes}:log", "-", "+"]).into_elements().unwrap();
    let edit_id = &entries.last().unwrap().elements().unwrap()[0];
    let mut field = |name| wire.call(&["HGET", "doc:{notes}:meta", name]);
    wait::until("a save has read the edit from the log", || field("announced") == *edit_id);
    let modified = field("modified");

    drop(ana);
    wait::until("the log is trimmed", || log_length(&stage.cluster, "notes") == 0);
    assert_eq!(field("modified"), modified);
}

#[tokio::test]
async fn late_joining_instance_receives_unlogged_edits() {
    let mut stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &["--save-every", "1h"]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let edit = Message::Update(&append_text(&new_doc(), "not logged")).encode();
    spublish(&mut connect_to_owner(&stage.cluster, "notes"), "notes", &edit);
    ana.wait_for_text("not logged").await;
    let second = start_service_on(&stage.cluster, &["--save-every", "20ms"]);
    let mut ben = Ws::join(&second.address(), "notes").await;
    stage.service.terminate();
    ben.wait_for_text("not logged").await;
}

#[tokio::test]
async fn saving_succeeds_when_document_list_key_has_the_wrong_type() {
    let stage = ServiceFixture::rustidocs();
    let key = shared::names::workspace_key(shared::names::DEFAULT_WORKSPACE);
    let mut list = stage.cluster.node(stage.cluster.owner_of(&key)).connect();
    assert!(list.call(&["SET", &key, "mine"]).is_ok());
    let mut ana = Ws::join(&stage.address(), "notes").await;
    ana.type_text("one").await;
    wait_for_snapshot(&stage.cluster, "notes", "one");
    assert_eq!(
        list.call(&["GET", &key]).as_str(),
        Some("mine"),
        "the existing key should not be overwritten"
    );
    assert_eq!(list.call(&["DEL", &key]).as_int(), Some(1));
    ana.type_text(" two").await;
    wait::until("the document is listed after the next snapshot", || {
        request(&stage.service, "GET", "/documents", None).json()["data"][0]["id"] == "notes"
    });
}

#[tokio::test]
async fn save_ack_matches_sent_edits_with_redis_backend() {
    saved_ack_covers_exactly_the_sent_edits(ServiceFixture::redis()).await;
}

#[tokio::test]
async fn save_ack_matches_sent_edits_with_rustidocs_backend() {
    saved_ack_covers_exactly_the_sent_edits(ServiceFixture::rustidocs()).await;
}

async fn saved_ack_covers_exactly_the_sent_edits(stage: ServiceFixture) {
    let mut ana = Ws::join(&stage.address(), "notes?saved=1").await;
    let mut ben = Ws::join(&stage.address(), "notes").await;
    ana.type_text("one").await;
    ben.wait_for_text("one").await;
    ben.type_text("two").await;
    ana.type_text("three").await;
    let (client, clock) = ana.own_clock();
    ana.wait_saved(client, clock).await;
    let only: StateVector = [(client, clock)].into_iter().collect();
    assert_eq!((ana.saved.clone(), ana.saved_edits), (only, 2), "Ben's edit should not be included");
    // A deletion has no clock, so check the edit count.
    ana.delete_prefix(1).await;
    while ana.saved_edits < 3 {
        ana.receive().await.unwrap();
    }
    // A desktop app that missed the save acknowledgment resends its edits on a new connection and receives a
    // new acknowledgment.
    let mut again = Ws::with_doc(&stage.address(), "notes?saved=1", ana.into_doc()).await;
    again.sync().await;
    again.send_full_state().await;
    again.wait_saved(client, clock).await;
    assert_eq!(again.saved_edits, 1);
}

#[tokio::test]
async fn saved_edits_survive_sigkill_during_editing_on_redis() {
    saved_edits_survive_sigkill(Cluster::start_redis(3, 0), "500ms").await;
}

#[tokio::test]
async fn saved_edits_survive_sigkill_during_editing_on_rustidocs_nodes() {
    saved_edits_survive_sigkill(Cluster::start_rustidocs(3, 0), "500ms").await;
}

/// The service saves continuously in this test, so it is almost always killed in the middle of a save.
#[tokio::test]
async fn saved_edits_survive_sigkill_during_save() {
    saved_edits_survive_sigkill(Cluster::start_rustidocs(3, 0), "10ms").await;
}

async fn saved_edits_survive_sigkill(cluster: Cluster, save_every: &str) {
    let mut stage = ServiceFixture::with_cluster(cluster, &["--save-every", save_every]);
    let mut typed = String::new();
    for round in 0..5 {
        let mut ana = Ws::join(&stage.address(), "notes?saved=1").await;
        assert_eq!(ana.text(), typed, "round {round}");
        let (client, before) = ana.own_clock();
        for number in 0..100 {
            ana.type_text(&format!("{round}.{number:<100} ")).await;
        }
        let (_, end) = ana.own_clock();
        ana.wait_saved(client, before + (end - before) / 2).await;
        stage.service.kill();
        let saved = ana.saved.clone();
        stage.service.start();
        // Use a new client, because a previously connected one would resend any edits that the service lost.
        let mut fresh = Ws::join(&stage.address(), "notes").await;
        let known = fresh.clock(client);
        assert!(known >= saved.clock(client), "saved {saved:?}, found {known}");
        let mut back = Ws::with_doc(&stage.address(), "notes", ana.into_doc()).await;
        back.sync().await;
        typed = back.text();
        fresh.wait_for_text(&typed).await;
    }
    wait_for_snapshot(&stage.cluster, "notes", &typed);
}

#[tokio::test]
async fn open_documents_are_saved_on_sigterm() {
    let mut stage = ServiceFixture::with_cluster(Cluster::start_redis(3, 0), &["--save-every", "1h"]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    ana.type_text("last words").await;
    ana.wait_for_echo().await;
    // The edit has been echoed, so it is in the log, but it is not in the snapshot yet.
    assert_eq!(snapshot(&stage.cluster, "notes"), None);
    stage.service.terminate();
    assert_eq!(ana.wait_closed().await.code, 1001);
    assert_eq!(snapshot(&stage.cluster, "notes").as_deref(), Some("last words"));
    assert_eq!(log_length(&stage.cluster, "notes"), 0);
    let id: DocumentId = "notes".parse().unwrap();
    let lease = connect_to_owner(&stage.cluster, "notes").call(&["EXISTS", &id.lease_key()]);
    assert_eq!(lease.as_int(), Some(0), "the lease should be released");
}

#[tokio::test]
async fn all_clients_are_notified_on_sigterm() {
    let mut stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &["--save-every", "1h"]);
    let mut clients = Vec::new();
    for number in 0..100 {
        let document = format!("d{}", number % 5);
        let mut client = Ws::join(&stage.address(), &document).await;
        client.type_text(&format!("{number} ")).await;
        client.wait_for_echo().await;
        clients.push(client);
    }
    stage.service.terminate();
    for client in &mut clients {
        assert_eq!(client.wait_closed().await.code, 1001);
    }
    for number in 0..5 {
        wait_for_snapshot(&stage.cluster, &format!("d{number}"), &clients[95 + number].text());
    }
}

#[tokio::test]
async fn idle_document_is_closed_and_reopens_intact() {
    let stage = ServiceFixture::with_cluster(
        Cluster::start_rustidocs(3, 0),
        &["--save-every", "200ms", "--idle-after", "300ms"],
    );
    let mut ana = Ws::join(&stage.address(), "notes").await;
    ana.type_text("kept").await;
    ana.wait_for_echo().await;
    drop(ana);
    let rooms = || request(&stage.service, "GET", "/metrics", None).body.contains("\nrustidocs_rooms 0\n");
    wait::until("the document is closed", rooms);
    let again = Ws::join(&stage.address(), "notes").await;
    assert_eq!(again.text(), "kept");
}

#[tokio::test]
async fn new_instance_recovers_log_after_crash() {
    let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &["--save-every", "1h"]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    ana.type_text("left behind").await;
    ana.wait_for_echo().await;
    let ServiceFixture { mut service, cluster } = stage;
    service.kill();
    assert!(log_length(&cluster, "notes") > 0);
    let next = start_service_on(&cluster, &["--save-every", "200ms"]);
    let ben = Ws::join(&next.address(), "notes").await;
    assert_eq!(ben.text(), "left behind");
    // The killed service's lease must expire first.
    wait_for_snapshot(&cluster, "notes", "left behind");
}

#[tokio::test]
async fn missed_update_is_recovered_before_log_is_trimmed() {
    let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &["--save-every", "300ms"]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    ana.type_text("heard ").await;
    ana.wait_for_echo().await;
    // Simulate a lost message: the update is logged but never published.
    let update = append_text(&new_doc(), "unheard");
    let id: DocumentId = "notes".parse().unwrap();
    let log = id.log_key();
    let added =
        connect_to_owner(&stage.cluster, "notes").call(&[b"XADD", log.as_bytes(), b"*", b"u", &update]);
    assert!(added.as_str().is_some(), "{added}");
    ana.type_text(&format!("more {}", page())).await;
    let mut wire = connect_to_owner(&stage.cluster, "notes");
    wait::until("the snapshot includes both edits", || {
        assert!(
            stored_text(&mut wire, "notes").contains("unheard"),
            "the log was trimmed before the edit was stored"
        );
        snapshot(&stage.cluster, "notes")
            .is_some_and(|text| text.contains("unheard") && text.contains("more"))
    });
    while !ana.text().contains("unheard") {
        ana.receive().await.unwrap();
    }
}

#[tokio::test]
async fn echoed_edits_are_always_recoverable_from_storage() {
    // Saves run constantly, so many edits arrive in the middle of a snapshot.
    let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &["--save-every", "10ms"]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let mut ben = Ws::join(&stage.address(), "notes").await;
    let mut wire = connect_to_owner(&stage.cluster, "notes");
    for round in 0..100 {
        for number in 0..20 {
            ana.type_text(&format!("<{round}.{number}>")).await;
            ben.type_text(&format!("({round}.{number})")).await;
        }
        ana.wait_for_echo().await;
        ben.wait_for_echo().await;
        let (seen, stored) = (ana.text(), stored_text(&mut wire, "notes"));
        let stored: HashSet<&str> = stored.split_inclusive(['>', ')']).collect();
        let lost: Vec<&str> =
            seen.split_inclusive(['>', ')']).filter(|word| !stored.contains(word)).collect();
        assert!(lost.is_empty(), "round {round}: {lost:?} were lost");
    }
    ana.wait_for_text(&stored_text(&mut wire, "notes")).await;
    wait_for_snapshot(&stage.cluster, "notes", &ana.text());
    let metrics = request(&stage.service, "GET", "/metrics", None).body;
    let saves = metrics.lines().find_map(|line| line.strip_prefix("rustidocs_states_total ")).unwrap();
    assert!(saves.parse::<u64>().unwrap() >= 3, "only {saves} saves occurred between edits");
}

#[tokio::test]
async fn out_of_order_edits_are_never_lost() {
    let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &["--save-every", "100ms"]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let ben = new_doc();
    let edits = PENDING_UPDATES_MAX + 1_000;
    let mut updates: Vec<Vec<u8>> = (0..edits).map(|_| append_text(&ben, "x")).collect();
    updates.reverse();
    let id: DocumentId = "notes".parse().unwrap();
    let mut wire = connect_to_owner(&stage.cluster, "notes");
    for update in updates {
        wire.call(&[b"XADD", id.log_key().as_bytes(), b"*", b"u", &update]);
        spublish(&mut wire, "notes", &Message::Update(&update).encode());
    }
    let all = "x".repeat(edits);
    ana.wait_for_text(&all).await;
    wait_for_snapshot(&stage.cluster, "notes", &all);
    assert_eq!(stored_text(&mut wire, "notes"), all);
}

#[tokio::test]
async fn edits_stay_in_log_until_dependencies_arrive() {
    let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &["--save-every", "100ms"]);
    let mut ana = Ws::join(&stage.address(), "notes").await;
    let ghost = new_doc();
    let (lost, waits) = (append_text(&ghost, "late "), append_text(&ghost, "early "));
    let mut wire = connect_to_owner(&stage.cluster, "notes");
    let mut log = |update: &[u8]| wire.call(&[b"XADD", &b"doc:{notes}:log"[..], b"*", b"u", update]);
    log(&waits);
    for number in 0..3 {
        ana.type_text(&format!("{number} {}", page())).await;
        wait_for_snapshot(&stage.cluster, "notes", &ana.text());
    }
    wait::until("the log contains only the pending update", || log_length(&stage.cluster, "notes") == 1);
    log(&lost);
    ana.type_text(&page().repeat(2)).await;
    while !ana.text().contains("late early ") {
        ana.receive().await.unwrap();
    }
    wait_for_snapshot(&stage.cluster, "notes", &ana.text());
    wait::until("no updates are pending", || log_length(&stage.cluster, "notes") == 0);
}
