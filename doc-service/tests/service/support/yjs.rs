//! Node.js scripts that use unmodified Yjs (`tests/node`). They read one request per line.

use std::path::Path;

use serde_json::{Value, json};

use rustidocs_runtime::testing::{Script, wait};

/// A Node.js process. It usually runs `client.mjs`, which manages a single Yjs document and its provider.
pub(crate) struct Yjs(Script);

impl Yjs {
    /// Starts the process. The provider does not connect yet.
    pub(crate) fn start(address: &str, room: &str) -> Yjs {
        Yjs::start_with_url(&format!("ws://{address}/ws"), room)
    }

    /// Like [`Yjs::start`], but takes the full server URL.
    pub(crate) fn start_with_url(server: &str, room: &str) -> Yjs {
        Yjs::run(&["client.mjs", server, room])
    }

    /// Starts a script with these arguments.
    pub(crate) fn run(arguments: &[&str]) -> Yjs {
        Yjs::run_with_ca_file(arguments, "")
    }

    /// Like [`Yjs::run`], but also trusts the CA certificates in the given file.
    pub(crate) fn run_with_ca_file(arguments: &[&str], authorities: &str) -> Yjs {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/node");
        Yjs(Script::run(&folder, arguments, authorities))
    }

    /// Starts the process, connects, and waits until it is synced.
    pub(crate) fn join(address: &str, room: &str) -> Yjs {
        let mut yjs = Yjs::start(address, room);
        yjs.call("connect", json!({}));
        yjs.wait_synced();
        yjs
    }

    /// Waits until the provider reports that it is synced.
    pub(crate) fn wait_synced(&mut self) {
        wait::until("the provider is synced", || self.call("synced", json!({})) == Value::Bool(true));
    }

    /// Sends one request and reads the response.
    pub(crate) fn call(&mut self, op: &str, request: Value) -> Value {
        self.0.call(op, request)
    }

    /// Returns the client's text.
    pub(crate) fn text(&mut self) -> String {
        self.call("text", json!({})).as_str().unwrap().to_owned()
    }

    /// Waits until the client's text equals `text`.
    pub(crate) fn wait_for_text(&mut self, text: &str) {
        wait::until(&format!("the Yjs client reads {text:?}"), || self.text() == text);
    }

    /// Appends text to the end of the document.
    pub(crate) fn append(&mut self, text: &str) {
        self.call("append", json!({ "text": text }));
    }
}
