//! Tests documents created by other editors using the real Yjs library. The service accepts and syncs them,
//! and exports them over HTTP and to `doc:{ID}`.

use rustidocs_runtime::testing::{Cluster, wait};
use serde_json::{Value, json};

use crate::support::blocking::Socket;
use crate::support::fixture::ServiceFixture;
use crate::support::http::request;
use crate::support::resp::wait_for_snapshot;
use crate::support::yjs::Yjs;

#[test]
fn clients_can_collaborate_on_unknown_shared_types() {
    let stage = ServiceFixture::rustidocs();
    let address = stage.address();
    for document in
        ["tiptap", "quill", "lexical", "board", "array", "subdocument", "mixed", "picture", "hook"]
    {
        let mut ana = Yjs::join(&address, document);
        ana.call("write", json!({ "document": document }));
        ana.call("append", json!({ "root": "chat", "text": "and on " }));
        let mut ben = Yjs::join(&address, document);
        let says = |client: &mut Yjs| client.call("text", json!({ "root": "chat" }));
        wait::until(&format!("{document}: Ben hears Ana"), || says(&mut ben) == "and on ");
        ben.call("append", json!({ "root": "chat", "text": "and on" }));
        wait::until(&format!("{document}: Ana hears Ben"), || says(&mut ana) == "and on and on");
        assert_eq!((ana.call("closings", json!({})), ben.call("closings", json!({}))), (json!(0), json!(0)));
        assert_eq!(ben.call("stateVector", json!({})), ana.call("stateVector", json!({})), "{document}");
    }
}

#[test]
fn rich_text_maps_and_arrays_appear_in_exports_and_snapshot() {
    let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &["--save-every", "50ms"]);
    let address = stage.address();
    let cards = json!({ "cards": [{ "tags": ["a", "b"], "title": "Paint" }, { "done": null, "order": 2 }] });
    let expected: [(&str, String, Value); 5] = [
        (
            "tiptap",
            "Plan\nBuy milk\nDone.".into(),
            json!({
                "config": { "initialContentLoaded": true },
                "default": "<heading level=\"2\">Plan</heading><bulletlist><listitem><paragraph>Buy <bold>milk</bold>\
                            </paragraph></listitem></bulletlist><paragraph>Done.</paragraph>",
            }),
        ),
        (
            "quill",
            "Hello world\n".into(),
            json!({ "quill": [
                { "insert": "Hello " },
                { "insert": "world", "attributes": { "bold": true, "link": "https://example.org" } },
                { "insert": { "image": "a.png" } },
                { "insert": "\n" },
            ] }),
        ),
        ("board", format!("{cards:#}"), cards),
        (
            "array",
            format!("{:#}", json!({ "content": ["one", 2, { "three": 3, "two": 2 }] })),
            json!({ "content": ["one", 2, { "three": 3, "two": 2 }] }),
        ),
        (
            "subdocument",
            format!("{:#}", json!({ "files": { "notes": { "subdocument": "notes-1" } } })),
            json!({ "files": { "notes": { "subdocument": "notes-1" } } }),
        ),
    ];
    for (document, text, types) in expected {
        let mut ana = Yjs::join(&address, document);
        ana.call("write", json!({ "document": document }));
        wait_for_snapshot(&stage.cluster, document, &text);
        let read = |path: String| request(&stage.service, "GET", &path, None);
        assert_eq!(read(format!("/documents/{document}/content?as=text")).body, text);
        let all = read(format!("/documents/{document}/content?as=raw")).json();
        assert_eq!((&all["text"], &all["types"]), (&json!(text), &types));
    }
}

#[test]
fn keep_deleted_option_preserves_old_snapshots() {
    let mut stage = ServiceFixture::rustidocs();
    let mut application = Yjs::run(&["applications.mjs", &stage.address()]);
    // This client connects before the document is created.
    let mut early = Socket::open(&stage.address(), "kept", wait::TIMEOUT).unwrap();
    early.read().unwrap();
    for (name, keep_deleted) in [("kept", true), ("plain", false)] {
        let post =
            |path: &str, body| request(&stage.service, "POST", &format!("/documents{path}"), Some(body));
        post("", json!({ "kind": "text", "id": name, "keep_deleted": keep_deleted }));
        post(
            &format!("/{name}/commands"),
            json!({ "commands": [{ "do": "append", "text": "tea and cake" }] }),
        );
        application.call("snapshot", json!({ "name": name }));
        post(&format!("/{name}/commands"), json!({ "commands": [{ "do": "delete", "find": " and cake" }] }));
    }
    // On shutdown, the service writes each document's state and clears its log.
    stage.service.terminate();
    stage.service.start();
    let earlier = ["kept", "plain"].map(|name| application.call("earlier", json!({ "name": name })));
    assert_eq!(earlier, ["tea and cake", "tea"]);
}
