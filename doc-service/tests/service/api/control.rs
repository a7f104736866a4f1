//! Tests `docs:control` with a client that uses only PUBLISH and SUBSCRIBE.

use rustidocs_runtime::testing::BlockingConnection;
use serde_json::{Value, json};

use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::resp::wait_for_snapshot;
use crate::support::ws::{Ws, append_text, new_doc};

/// Publishes a request on one node and returns the reply that arrives on another.
pub(super) fn send_request(
    publisher: &mut BlockingConnection,
    listener: &mut BlockingConnection,
    request: &Value,
) -> Value {
    publisher.call(&["PUBLISH", "docs:control", &request.to_string()]);
    loop {
        let reply = next_reply(listener);
        if reply["id"] == request["id"] {
            return reply;
        }
    }
}

/// Returns the next reply. It skips requests, which share the channel and can arrive after their replies.
fn next_reply(listener: &mut BlockingConnection) -> Value {
    loop {
        let received = listener.read().into_elements().unwrap();
        let message: Value = serde_json::from_str(received[2].as_str().unwrap()).unwrap();
        if message["op"].is_null() {
            return message;
        }
    }
}

#[tokio::test]
async fn resp_only_client_manages_documents_on_redis() {
    resp_only_client_manages_documents(ServiceFixture::redis()).await;
}

#[tokio::test]
async fn resp_only_client_manages_documents_on_rustidocs_nodes() {
    resp_only_client_manages_documents(ServiceFixture::rustidocs()).await;
}

async fn resp_only_client_manages_documents(stage: ServiceFixture) {
    let (mut publisher, mut listener) = (stage.cluster.node(1).connect(), stage.cluster.node(2).connect());
    listener.call(&["SUBSCRIBE", "answers"]);
    let mut ask = |request: Value| send_request(&mut publisher, &mut listener, &request);
    let created = ask(
        json!({ "id": "1", "op": "create", "kind": "text", "title": "Plan", "document": "plan", "reply": "answers" }),
    );
    assert_eq!((&created["ok"]["id"], &created["ok"]["kind"]), (&json!("plan"), &json!("text")));
    let again =
        ask(json!({ "id": "2", "op": "create", "kind": "text", "document": "plan", "reply": "answers" }));
    assert!(again["error"]["detail"].as_str().unwrap().contains("plan"), "{again}");

    // After `open`, messages on the channel are saved, although there is no WebSocket client.
    let opened = ask(json!({ "id": "3", "op": "open", "document": "plan", "reply": "answers" }));
    assert_eq!((&opened["ok"]["channel"], &opened["ok"]["clients"]), (&json!("doc:{plan}"), &json!(0)));
    let update = append_text(&new_doc(), "by RESP only");
    let message = shared::protocol::Message::Update(&update).encode();
    crate::support::resp::spublish(
        &mut crate::support::resp::connect_to_owner(&stage.cluster, "plan"),
        "plan",
        &message,
    );
    wait_for_snapshot(&stage.cluster, "plan", "by RESP only");

    let renamed =
        ask(json!({ "id": "4", "op": "rename", "document": "plan", "title": "Plans", "reply": "answers" }));
    assert_eq!(renamed["ok"]["title"], "Plans");
    let listed = ask(json!({ "id": "5", "op": "list", "reply": "answers" }));
    assert_eq!(listed["ok"]["data"][0]["title"], "Plans");
    let info = ask(json!({ "id": "6", "op": "info", "document": "plan", "reply": "answers" }));
    assert_eq!(info["ok"]["title"], "Plans");

    let mut ana = Ws::join(&stage.address(), "plan").await;
    let deleted = ask(json!({ "id": "7", "op": "delete", "document": "plan", "reply": "answers" }));
    assert_eq!(deleted["ok"]["id"], "plan");
    assert_eq!(ana.wait_closed().await.code, 4410);
    let gone = ask(json!({ "id": "8", "op": "info", "document": "plan", "reply": "answers" }));
    assert!(gone["error"]["detail"].as_str().unwrap().contains("not found"), "{gone}");
    let strange = ask(json!({ "id": "9", "op": "explode", "reply": "answers" }));
    assert!(strange["error"]["detail"].as_str().unwrap().contains("explode"), "{strange}");
}

#[test]
fn only_one_service_instance_replies_to_a_request() {
    let stage = ServiceFixture::rustidocs();
    let _second = start_service_on(&stage.cluster, &[]);
    let (mut publisher, mut listener) = (stage.cluster.node(0).connect(), stage.cluster.node(1).connect());
    listener.call(&["SUBSCRIBE", "docs:control"]);
    for number in 0..20 {
        let id = format!("request-{number}");
        publisher.call(&["PUBLISH", "docs:control", &json!({ "id": id, "op": "list" }).to_string()]);
        assert_eq!(next_reply(&mut listener)["id"], id, "an earlier request got a second reply");
    }
}

#[test]
fn resp_only_client_can_append_a_row_and_read_the_total() {
    let stage = ServiceFixture::rustidocs();
    let (mut publisher, mut listener) = (stage.cluster.node(1).connect(), stage.cluster.node(2).connect());
    listener.call(&["SUBSCRIBE", "docs:control"]);
    let mut ask = |request: Value| send_request(&mut publisher, &mut listener, &request);
    ask(json!({ "id": "1", "op": "create", "kind": "sheet", "document": "shop" }));
    let commands = json!([{ "do": "append_rows", "values": [[3, "=SUM(A:A)"], [4]] }]);
    let edited = ask(json!({ "id": "2", "op": "commands", "document": "shop", "commands": commands }));
    assert_eq!(edited["ok"]["results"][0]["ids"].as_array().unwrap().len(), 2);
    let read = ask(json!({ "id": "3", "op": "values", "document": "shop", "range": "B1" }));
    assert_eq!((&read["ok"]["values"], &read["ok"]["revision"]), (&json!([[7]]), &edited["ok"]["revision"]));
    let stale =
        json!({ "id": "4", "op": "commands", "document": "shop", "commands": commands, "if_match": "0" });
    assert!(ask(stale)["error"]["detail"].as_str().unwrap().contains("has changed"));
    let commands = json!([
        { "do": "set_values", "range": "D1", "values": [["item", "price"], ["tea", 3]] },
        { "do": "add_records", "table": "D1", "records": [{ "fields": { "item": "jam" } }] },
    ]);
    let added = ask(json!({ "id": "5", "op": "commands", "document": "shop", "commands": commands }));
    let page = ask(
        json!({ "id": "6", "op": "records", "document": "shop", "table": "D1", "filter": { "price": null } }),
    );
    let id = &added["ok"]["results"][1]["ids"][0];
    assert_eq!(
        page["ok"]["data"],
        json!([{ "id": id, "row": 3, "fields": { "item": "jam", "price": null } }])
    );
}
