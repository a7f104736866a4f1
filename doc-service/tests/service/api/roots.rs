//! Tests listing, removing, and rejecting data that is stored in a document but is not part of its text or
//! sheets.

use rustidocs_runtime::testing::Cluster;
use serde_json::json;
use shared::protocol::Message;
use yrs::{Text, Transact, WriteTxn};

use crate::support::fixture::ServiceFixture;
use crate::support::http::{request, send};
use crate::support::resp::wait_for_snapshot;
use crate::support::tokens::{token, write_keys};
use crate::support::ws::{Ws, new_doc};
use crate::support::yjs::Yjs;

/// Builds a message that inserts text into a root.
fn insert_message(root: &str, letters: &str) -> Vec<u8> {
    let doc = new_doc();
    let mut txn = doc.transact_mut();
    txn.get_or_insert_text(root).push(&mut txn, letters);
    Message::Update(&txn.encode_update_v1()).encode()
}

#[tokio::test(flavor = "multi_thread")]
async fn owner_can_list_and_remove_root_types_added_by_a_guest() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let options = write_keys(cluster.dir().path());
    let mut stage = ServiceFixture::with_cluster(cluster, &options.each_ref().map(String::as_str));
    let address = stage.address();
    let of = |role: &str| token(json!({ "everything": true, "role": role }));
    let ask = |role: &str, method: &str, path: &str| {
        send(&address, method, path, &[("authorization", &format!("Bearer {}", of(role)))], None)
    };
    let mut guest = Ws::join(&address, &format!("notes?token={}", of("write"))).await;
    guest.send(&insert_message("a", "1")).await;
    guest.send(&insert_message("b", "2")).await;
    guest.send(&insert_message("meta", &"x".repeat(100_000))).await;
    wait_for_snapshot(&stage.cluster, "notes", "1\n2");
    let everything = ask("admin", "DELETE", "/documents/notes/roots");
    assert!(everything.status == 400 && everything.error().contains("?name="), "{everything:?}");
    assert_eq!(ask("admin", "DELETE", "/documents/notes/roots?name=c").status, 404);
    assert_eq!(ask("admin", "DELETE", "/documents/notes/roots?nane=b").status, 400);
    assert_eq!(ask("admin", "DELETE", "/documents/notes/roots?name=b").status, 204);

    guest.type_text("mine").await;
    wait_for_snapshot(&stage.cluster, "notes", "mine\n1");
    let list = ask("read", "GET", "/documents/notes/roots").json();
    let names = [&list["data"][0]["name"], &list["data"][1]["name"]];
    assert_eq!(json!([names, list["total"], list["has_own_content"]]), json!([["meta", "a"], 2, true]));
    assert!(list["bytes"].as_u64().unwrap() > 100_000, "{list}");
    assert_eq!(ask("write", "DELETE", "/documents/notes/roots").status, 403);
    assert_eq!(ask("admin", "DELETE", "/documents/notes/roots").status, 204);
    stage.service.kill();
    stage.service.start();
    assert_eq!(ask("read", "GET", "/documents/notes/roots").json()["total"], 0);
    assert_eq!(ask("read", "GET", "/documents/notes/content?as=text").body, "mine");
}

#[tokio::test]
async fn spreadsheet_rejects_extra_root_types_with_an_error_message() {
    let stage = ServiceFixture::rustidocs();
    let sheet = json!({ "kind": "sheet", "id": "budget" });
    assert_eq!(request(&stage.service, "POST", "/documents", Some(sheet)).status, 201);
    let mut guest = Ws::join(&stage.address(), "budget").await;
    guest.send(&insert_message("junk", "x")).await;
    let closed = format!("{:?}", guest.wait_closed().await);
    assert!(closed.contains("can only contain the sheets"), "{closed}");
    assert_eq!(request(&stage.service, "GET", "/documents/budget/roots", None).json()["total"], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn web_app_allows_editing_after_extra_root_types_are_removed() {
    let stage = ServiceFixture::rustidocs();
    let mut guest = Ws::join(&stage.address(), "notes").await;
    guest.type_text("mine").await;
    wait_for_snapshot(&stage.cluster, "notes", "mine");
    let mut owner = Yjs::run(&["roots.mjs", &stage.address()]);
    owner.call("open", json!({}));
    guest.send(&insert_message("junk", &"x".repeat(20_000))).await;
    owner.call("removeAndType", json!({}));
    wait_for_snapshot(&stage.cluster, "notes", "mine again");
}
