//! Tests the main story: the desktop app, a WebSocket client and a Redis client edit one document, before and
//! after its primary fails.

use std::path::Path;

use rustidocs_runtime::testing::{BlockingConnection, Cluster, Script, wait};
use serde_json::json;
use shared::resp::Value;

use crate::backend::Backend;
use crate::desktop::{AppWindow, Desktop};

/// The key that holds the document's text.
const KEY: &str = "doc:{notes}";

#[test]
fn desktop_websocket_and_redis_clients_edit_one_document_through_a_failover() {
    let mut desktop = Desktop::new(Backend::with_replicas());
    let ana = desktop.window("Ana", "notes");
    ana.wait_for_label("All changes saved");
    let mut ben = connect_y_websocket(&desktop.backend);

    ben.call("append", json!({ "text": "one" }));
    wait_for_text_everywhere(&desktop, &ana, &mut ben, "one");
    call_primary(&desktop.backend.cluster, &["APPEND", KEY, " two"]);
    wait_for_text_everywhere(&desktop, &ana, &mut ben, "one two");
    ana.press(&["ctrl+End"]);
    ana.type_text(" three");
    wait_for_text_everywhere(&desktop, &ana, &mut ben, "one two three");
    ana.wait_for_label("All changes saved");

    // Both users keep typing while the document has no primary.
    let old_primary = desktop.backend.cluster.owner_of(KEY);
    desktop.backend.cluster.node_mut(old_primary).kill();
    ben.call("insert", json!({ "index": 0, "text": "zero " }));
    ana.type_text(" four");
    wait::until("the replica has taken over", || desktop.backend.cluster.owner_of(KEY) != old_primary);
    wait_for_text_everywhere(&desktop, &ana, &mut ben, "zero one two three four");

    call_primary(&desktop.backend.cluster, &["APPEND", KEY, " five"]);
    wait_for_text_everywhere(&desktop, &ana, &mut ben, "zero one two three four five");
    ana.wait_for_label("All changes saved");
}

/// Opens the document with the unmodified `y-websocket` package.
fn connect_y_websocket(backend: &Backend) -> Script {
    let scripts = Path::new(env!("CARGO_MANIFEST_DIR")).join("../doc-service/tests/node");
    let url = format!("{}/ws", backend.url());
    let mut client = Script::run(&scripts, &["client.mjs", &url, "notes"], "");
    client.call("connect", json!({}));
    wait::until("y-websocket is synced", || client.call("synced", json!({})) == true);
    client
}

/// Waits until all three clients read this text.
#[track_caller]
fn wait_for_text_everywhere(desktop: &Desktop, window: &AppWindow, websocket: &mut Script, text: &str) {
    window.wait_for_text(text);
    wait::until(&format!("y-websocket reads {text:?}"), || websocket.call("text", json!({})) == text);
    wait::until(&format!("GET returns {text:?}"), || {
        call_primary(&desktop.backend.cluster, &["GET", KEY]).as_str() == Some(text)
    });
}

/// Runs a command on the document's primary. Like any cluster client, it sends the command again after a
/// `MOVED` or `CLUSTERDOWN` error.
fn call_primary(cluster: &Cluster, command: &[&str]) -> Value {
    wait::until_some(&format!("the primary accepts {command:?}"), || {
        let primary = cluster.node(cluster.owner_of(KEY));
        let reply = BlockingConnection::try_connect(primary.port())?.call(command);
        let Some(error) = reply.as_error() else { return Some(reply) };
        assert!(matches!(error.code(), "MOVED" | "CLUSTERDOWN"), "{command:?}: {reply}");
        None
    })
}
