//! Helpers for accessing a document through RESP, as a client such as redis-cli would.

use rustidocs_runtime::client::document::StoredState;
use rustidocs_runtime::testing::{BlockingConnection, Cluster, wait};
use shared::names::DocumentId;
use shared::resp::Value;
use yrs::updates::decoder::Decode;
use yrs::{Doc, GetString, ReadTxn, Transact, Update};

/// Connects to the node that owns a document.
pub(crate) fn connect_to_owner(cluster: &Cluster, id: &str) -> BlockingConnection {
    let id: DocumentId = id.parse().unwrap();
    cluster.node(cluster.owner_of(&id.snapshot_key())).connect()
}

/// Returns the human-readable snapshot.
pub(crate) fn snapshot(cluster: &Cluster, id: &str) -> Option<String> {
    let id: DocumentId = id.parse().unwrap();
    connect_to_owner(cluster, id.as_str()).call(&["GET", &id.snapshot_key()]).as_str().map(str::to_owned)
}

/// Waits until the readable snapshot equals this text.
pub(crate) fn wait_for_snapshot(cluster: &Cluster, id: &str, text: &str) {
    let mut last = None;
    wait::until(&format!("the snapshot of {id} reads {text:?}"), || {
        last = snapshot(cluster, id);
        last.as_deref() == Some(text)
    });
}

/// Reads the document's state and log atomically, and returns the text that a client would see if it opened
/// the document now.
pub(crate) fn stored_text(wire: &mut BlockingConnection, id: &str) -> String {
    let id: DocumentId = id.parse().unwrap();
    wire.call(&["MULTI"]);
    wire.call(&["GET", &id.state_key()]);
    wire.call(&["XRANGE", &id.log_key(), "-", "+"]);
    let replies = wire.call(&["EXEC"]).into_elements().unwrap();
    let state = replies[0].as_bytes().map(|state| StoredState::decode(&state.to_vec().into()).unwrap());
    let entries = replies[1].elements().unwrap().iter().map(|entry| entry.elements().unwrap()[1].clone());
    let updates = entries.map(|fields| fields.elements().unwrap()[1].as_bytes().unwrap().to_vec());
    let doc = Doc::new();
    let mut transaction = doc.transact_mut();
    for update in state.map(|state| state.update.to_vec()).into_iter().chain(updates) {
        transaction.apply_update(Update::decode_v1(&update).unwrap()).unwrap();
    }
    transaction.get_text("content").map(|text| text.get_string(&transaction)).unwrap_or_default()
}

/// Returns the number of entries in the log.
pub(crate) fn log_length(cluster: &Cluster, id: &str) -> i64 {
    let id: DocumentId = id.parse().unwrap();
    connect_to_owner(cluster, id.as_str()).call(&["XLEN", &id.log_key()]).as_int().unwrap()
}

/// Publishes bytes on a document's channel.
pub(crate) fn spublish(wire: &mut BlockingConnection, id: &str, message: &[u8]) -> Value {
    let id: DocumentId = id.parse().unwrap();
    wire.call(&[b"SPUBLISH", id.channel().as_bytes(), message])
}
