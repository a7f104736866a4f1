//! Tests reading, restoring and editing the documents of other Yjs applications.

use rustidocs_runtime::testing::{Cluster, test_seeds};
use serde_json::{Value, json};

use super::{etag, put, read, write};
use crate::support::fixture::ServiceFixture;
use crate::support::http::{request, send, send_text};
use crate::support::resp::wait_for_snapshot;
use crate::support::team::new_object_store;
use crate::support::yjs::Yjs;

/// Number of generated documents, in normal and deep test runs.
const DOCUMENTS: (u64, u64) = (10, 100);

fn start() -> ServiceFixture {
    let cluster = Cluster::start_rustidocs(3, 0);
    let objects = new_object_store(cluster.dir().path());
    ServiceFixture::with_cluster(cluster, &["--objects", &objects, "--save-every", "50ms"])
}

/// The seed 0 makes a map whose only key is overwritten.
#[test]
fn generated_documents_read_restore_and_patch_as_in_yjs() {
    let mut stage = start();
    let mut yjs = Yjs::run(&["types/compare.mjs", &stage.address()]);
    let seeds = test_seeds(DOCUMENTS.0, DOCUMENTS.1).map(|seed| seed % 1_000_000 * 7_919 + 1).chain([0]);
    let documents = Vec::from_iter(seeds.map(|seed| json!({ "id": format!("seed-{seed}"), "seed": seed })));

    for step in ["create", "restoreAndPatch"] {
        let mut texts = Vec::new();
        for document in &documents {
            yjs.call(step, document.clone());
            texts.push(yjs.call("check", document.clone()));
        }

        // Stopping the service closes the documents, and drops their deleted content.
        stage.service.terminate();
        stage.service.start();
        for (document, text) in documents.iter().zip(texts) {
            assert_eq!(yjs.call("check", document.clone()), text, "{document} after {step}");
            wait_for_snapshot(&stage.cluster, document["id"].as_str().unwrap(), text.as_str().unwrap());
        }
    }
}

#[test]
fn patch_is_atomic_and_conditional() {
    let stage = ServiceFixture::rustidocs();
    request(&stage.service, "POST", "/documents", Some(json!({ "kind": "text", "id": "board" })));
    let add = json!({ "op": "add", "path": "/cards/-", "value": "Paint" });
    let command = json!({ "commands": [{ "do": "patch", "patch": [add] }] });
    let added = write(&stage.service, "board/commands", &[], command.clone());
    let patch = |revision: &str, operations: Value| {
        let headers = [("content-type", "application/json-patch+json"), ("if-match", revision)];
        send(&stage.address(), "PATCH", "/documents/board/data", &headers, Some(operations))
    };

    let failed = patch("*", json!([add, { "op": "test", "path": "/cards/0", "value": "Sand" }]));
    assert_eq!((failed.status, &failed.json()["pointer"]), (409, &json!("/1")));
    assert_eq!([204, 412], [(); 2].map(|()| patch(etag(&added), json!([add])).status));
    write(&stage.service, "board/commands", &[], command);
    assert_eq!(
        read(&stage.service, "board/content?as=raw").json()["types"]["cards"],
        json!(["Paint", "Paint", "Paint"])
    );
}

#[test]
fn every_text_write_keeps_a_quill_image_and_formatting() {
    let stage = start();
    let service = &stage.service;
    let mut quill = Yjs::join(&stage.address(), "quill");
    quill.call("write", json!({ "document": "quillInContent" }));
    wait_for_snapshot(&stage.cluster, "quill", "Hello big world\n");
    let version =
        write(service, "quill/revisions", &[], json!({ "name": "first" })).json()["revision"].take();

    let assert_reads = |[first, bold, last]: [&str; 3]| {
        let delta = json!([
            { "insert": first },
            { "insert": bold, "attributes": { "bold": true } },
            { "insert": { "image": "a.png" } },
            { "insert": last },
        ]);
        assert_eq!(read(service, "quill/content?as=raw").json()["types"]["content"], delta);
    };
    let run = |command: Value| write(service, "quill/commands", &[], json!({ "commands": [command] }));
    let put_text = |query: &str, text: &str| {
        let path = format!("/documents/quill/content{query}");
        send_text(&stage.address(), ("PUT", &path), &[("content-type", "text/plain")], text)
    };

    put(service, "quill/content", "text/plain", "Hello big planet\n");
    assert_reads(["Hello ", "big", " planet\n"]);
    put(service, "quill/content", "text/markdown", "Hello large planet\n");
    assert_reads(["Hello ", "large", " planet\n"]);

    let base = etag(&read(service, "quill/content?as=text")).replace('"', "");
    run(json!({ "do": "replace", "at": 12, "length": 6, "with": "moon" }));
    assert_eq!(put_text(&format!("?base={base}"), "Hi large planet\n").status, 200);
    assert_reads(["Hi ", "large", " moon\n"]);
    run(json!({ "do": "replace", "find": "Hi large moon", "with": "Bye large sun" }));
    assert_reads(["Bye ", "large", " sun\n"]);

    // An offset follows a user's typing behind the image.
    let base = etag(&read(service, "quill/content?as=text")).replace('"', "");
    quill.wait_for_text("Bye large sun\n");
    quill.call("insert", json!({ "index": 11, "text": "hot " }));
    wait_for_snapshot(&stage.cluster, "quill", "Bye large hot sun\n");
    let replace = json!({ "do": "replace", "at": 10, "length": 3, "with": "star" });
    write(service, "quill/commands", &[], json!({ "commands": [replace], "base": base }));
    assert_reads(["Bye ", "large", " hot star\n"]);

    let suggestion = json!({ "do": "add", "id": "idea", "find": "large", "suggestion": "small" });
    write(service, "quill/comments", &[], suggestion);
    write(service, "quill/comments", &[], json!({ "do": "accept", "thread": "idea" }));
    assert_reads(["Bye ", "small", " hot star\n"]);

    assert_eq!(put_text("?as=html", "<p>Bye</p>").status, 422);

    let restored =
        write(service, &format!("quill/revisions/{}/restore", version.as_str().unwrap()), &[], json!({}));
    assert_eq!(restored.status, 200);
    assert_reads(["Hello ", "big", " world\n"]);
}
