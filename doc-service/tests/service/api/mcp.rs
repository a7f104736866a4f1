//! Tests the MCP tools over plain HTTP. `tests/peers` runs them with the official clients.

use rustidocs_runtime::testing::{Cluster, wait};
use serde_json::{Value, json};

use crate::support::fixture::ServiceFixture;
use crate::support::http::send;
use crate::support::team::new_object_store;
use crate::support::tokens::{token, write_keys};

#[test]
fn tools_act_with_the_name_and_permissions_of_their_token() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let (keys, objects) = (write_keys(cluster.dir().path()), new_object_store(cluster.dir().path()));
    let stage = ServiceFixture::with_cluster(cluster, &[&keys[0], &keys[1], "--objects", &objects]);
    let [ana, agent, critic] =
        [("Ana", "write"), ("Agent", "write"), ("Critic", "comment")].map(|(name, role)| {
            let documents = if name == "Ana" { json!(["team/*", "secret"]) } else { json!(["team/*"]) };
            format!(
                "Bearer {}",
                token(json!({ "documents": documents, "role": role, "sub": name, "name": name }))
            )
        });
    let post = |token: &str, name: &str, arguments: Value| {
        let body = json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": { "name": name, "arguments": arguments } });
        let headers = [("authorization", token), ("accept", "application/json, text/event-stream")];
        send(&stage.address(), "POST", "/mcp", &headers, Some(body))
    };
    let call = |token: &str, name: &str, arguments: Value| -> Value {
        serde_json::from_str(
            post(token, name, arguments).json()["result"]["content"][0]["text"].as_str().unwrap(),
        )
        .unwrap()
    };
    assert_eq!(post("", "search", json!({})).status, 401);
    let (document, content) = ("team/plan", format!("{}# End\n\nTea on Monday", "filler\n".repeat(4_000)));
    for id in [document, "secret"] {
        assert_eq!(
            call(
                &ana,
                "create_document",
                json!({ "kind": "text", "title": "Plan", "id": id, "content": content })
            )["id"],
            id
        );
    }
    for (token, count) in [(&agent, 1), (&ana, 2)] {
        for query in [json!({}), json!({ "search": "monday" })] {
            assert_eq!(call(token, "search", query)["data"].as_array().unwrap().len(), count);
        }
    }
    assert_eq!(call(&agent, "read_document", json!({ "document": "secret" }))["code"], "no_access");
    let mistyped = call(&agent, "read_document", json!({ "documnet": document }));
    assert_eq!((&mistyped["code"], &mistyped["status"]), (&json!("invalid"), &json!(400)));
    let first = call(&agent, "read_document", json!({ "document": document }));
    assert_eq!(first["next_offset"], first["text"].as_str().unwrap().len());

    let replace = |token: &str, find: &str, with: &str| {
        call(
            token,
            "edit_document",
            json!({ "document": document, "commands": [{ "do": "replace", "find": find, "with": with }] }),
        )
    };
    assert_eq!(replace(&critic, "Tea", "Gin")["code"], "forbidden");
    let suggestion = call(
        &critic,
        "comment",
        json!({ "document": document, "find": "Tea", "suggestion": "Gin", "text": "Why not?" }),
    );
    assert_eq!(suggestion["thread"]["comments"][0]["author"]["name"], "Critic");
    let since = replace(&agent, "Tea", "Coffee")["started_at"].take();
    replace(&ana, "Monday", "Friday");
    assert!(
        call(&agent, "revert_changes", json!({ "document": document, "since": since }))["undo"].is_string()
    );
    let section = json!({ "document": document, "offset": first["outline"][0]["offset"] });
    wait::until("only the agent's edit is reverted", || {
        call(&critic, "read_document", section.clone())["text"] == "# End\n\nTea on Friday"
    });
}
