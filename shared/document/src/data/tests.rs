//! Tests for JSON Patch. `doc-service/tests/service/api/shared_types.rs` compares the results with Yjs.

use serde_json::json;
use yrs::{
    Array, ArrayPrelim, Map, MapPrelim, MapRef, ReadTxn, Text, TextPrelim, TextRef, TransactionMut, WriteTxn,
    XmlElementPrelim,
};

use super::*;
use crate::text::contents::Contents;
use crate::{DocumentKind, TextDocument};

fn data(document: &TextDocument) -> Value {
    Contents::read(document.document()).unwrap().into_data().into()
}

fn patch(document: &mut TextDocument, patch: Value) -> Result<Option<Vec<u8>>, PatchError> {
    document.patch(patch.as_array().unwrap())
}

/// Returns an application's document, and a copy of it for the API.
fn board() -> (Document, TextDocument) {
    let mut app = Document::new(DocumentKind::Text, 1);
    let write = |txn: &mut TransactionMut<'_>| {
        let cards = txn.get_or_insert_array("cards");
        for title in ["Paint the door", "Buy tea"] {
            cards.push_back(txn, MapPrelim::default()).insert(txn, "title", TextPrelim::new(title));
        }
        let files = txn.get_or_insert_map("files");
        files.insert(txn, "logo", vec![1u8, 2]);
        files.insert(txn, "page", XmlElementPrelim::empty("p"));
        files.insert(txn, "tags", ArrayPrelim::from(["a"]));
        txn.get_or_insert_text("notes").push(txn, "text");
    };
    app.edit(write).unwrap();
    let api = TextDocument::load(2, &app.snapshot().unwrap()).unwrap();
    (app, api)
}

fn card(txn: &impl ReadTxn, index: u32) -> MapRef {
    txn.get_array("cards").unwrap().get(txn, index).unwrap().cast().unwrap()
}

fn title(txn: &impl ReadTxn, index: u32) -> TextRef {
    card(txn, index).get(txn, "title").unwrap().cast().unwrap()
}

#[test]
fn operations_follow_rfc_6902_in_shared_and_plain_values() {
    let start = json!({ "a": { "list": [1, 2, 3], "x/y~": "z" }, "b": null });
    let list = |list: Value| Ok(json!({ "a": { "list": list, "x/y~": "z" }, "b": null }));
    let cases = [
        (json!({ "op": "add", "path": "/r/a/list/1", "value": 9, "extra": 1 }), list(json!([1, 9, 2, 3]))),
        (json!({ "op": "add", "path": "/r/a/list/-", "value": [4] }), list(json!([1, 2, 3, [4]]))),
        (json!({ "op": "add", "path": "/r/a/list/3", "value": null }), list(json!([1, 2, 3, null]))),
        (json!({ "op": "add", "path": "/r/a/list", "value": [1, 5, 3] }), list(json!([1, 5, 3]))),
        (json!({ "op": "remove", "path": "/r/a/list/0" }), list(json!([2, 3]))),
        (json!({ "op": "replace", "path": "/r/a/list/2", "value": -1.5 }), list(json!([1, 2, -1.5]))),
        (json!({ "op": "move", "from": "/r/a/list/0", "path": "/r/a/list/2" }), list(json!([2, 3, 1]))),
        (json!({ "op": "copy", "from": "/r/a/x~1y~0", "path": "/r/a/list/0" }), list(json!(["z", 1, 2, 3]))),
        (json!({ "op": "test", "path": "/r/a/list", "value": [1.0, 2, 3] }), Ok(start.clone())),
        (json!({ "op": "move", "from": "/r/a", "path": "/r" }), Ok(start["a"].clone())),
        (json!({ "op": "replace", "path": "", "value": { "r": { "c": 1 } } }), Ok(json!({ "c": 1 }))),
        (json!({ "op": "remove", "path": "/r" }), Ok(Value::Null)),
        (json!({ "op": "test", "path": "/r/b", "value": false }), Err("conflict")),
        (json!({ "op": "test", "path": "/r/c", "value": null }), Err("conflict")),
        (json!({ "op": "add", "path": "/r/a/list/4", "value": 1 }), Err("no_match")),
        (json!({ "op": "add", "path": "/r/a/list/01", "value": 1 }), Err("no_match")),
        (json!({ "op": "add", "path": "/r/c/d", "value": 1 }), Err("no_match")),
        (json!({ "op": "replace", "path": "/r/c", "value": 1 }), Err("no_match")),
        (json!({ "op": "remove", "path": "/r/a/list/-" }), Err("no_match")),
        (json!({ "op": "move", "from": "/r/a", "path": "/r/a/c" }), Err("invalid")),
        (json!({ "op": "add", "path": "/r/c" }), Err("invalid")),
        (json!({ "op": "add", "path": "r/c", "value": 1 }), Err("invalid")),
        (json!({ "op": "add", "path": "/r", "value": 1 }), Err("invalid")),
        (json!({ "op": "set", "path": "/r/c", "value": 1 }), Err("invalid")),
    ];
    for is_shared in [true, false] {
        for (operation, expected) in &cases {
            let mut document = TextDocument::new(1).unwrap();
            let create = json!([{ "op": "add", "path": "/r", "value": start, "shared": is_shared }]);
            patch(&mut document, create).unwrap();

            let result = patch(&mut document, json!([operation]));
            let result = result.map(|_| data(&document)["r"].clone()).map_err(|error| error.code.as_str());
            assert_eq!(result, *expected, "{operation}, shared: {is_shared}");
        }
    }
}

#[test]
fn failed_patch_changes_nothing_and_names_the_operation() {
    let (_, mut api) = board();
    let before = api.document().revision();
    for failing in [
        json!({ "op": "test", "path": "/cards/0/title", "value": "Paint the door" }),
        json!({ "op": "add", "path": "/notes/a", "value": 1 }),
        json!({ "op": "replace", "path": "/files/page", "value": "<p>new</p>" }),
        json!({ "op": "replace", "path": "/files/logo", "value": { "bytes": "03" } }),
        json!({ "op": "add", "path": "/new/0", "value": 1 }),
    ] {
        let error = patch(&mut api, json!([{ "op": "remove", "path": "/cards/0" }, failing])).unwrap_err();
        assert_eq!(error.pointer, "/1", "{failing}");
        assert_eq!(api.document().revision(), before);
    }
}

#[test]
fn concurrent_edits_elsewhere_survive() {
    let (mut app, mut api) = board();
    let edit = |txn: &mut TransactionMut<'_>| {
        card(txn, 0).insert(txn, "done", true);
        title(txn, 0).push(txn, " red");
        title(txn, 1).push(txn, " today");
    };
    let typed = app.edit(edit).unwrap().1.unwrap();

    let cards = json!([{ "title": "New" }, { "title": "Sand the door" }, { "title": "Buy tea" }]);
    let operations = json!([
        { "op": "replace", "path": "/cards/0/title", "value": "Sand the door" },
        { "op": "add", "path": "/cards", "value": cards },
    ]);
    let update = patch(&mut api, operations).unwrap().unwrap();
    api.apply(&[&typed]);
    let cards = json!([
        { "title": "New" },
        { "title": "Sand the door red", "done": true },
        { "title": "Buy tea today" },
    ]);
    assert_eq!(data(&api)["cards"], cards);

    // The new card has the same types as its neighbors.
    app.apply(&update).unwrap();
    assert_eq!(app.read(|txn| title(txn, 0).len(txn)), Ok(3));
}

#[test]
fn data_can_be_written_back_and_moved_without_changing_its_types() {
    let (mut app, mut api) = board();
    let read = data(&api);
    assert_eq!(patch(&mut api, json!([{ "op": "replace", "path": "", "value": read }])), Ok(None));

    let update = patch(&mut api, json!([{ "op": "move", "from": "/files", "path": "/cards/-" }]));
    app.apply(&update.unwrap().unwrap()).unwrap();
    assert_eq!(data(&api), json!({ "cards": [read["cards"][0], read["cards"][1], read["files"]] }));
    let is_xml = app.read(|txn| matches!(card(txn, 2).get(txn, "page"), Some(yrs::Out::YXmlElement(_))));
    assert_eq!(is_xml, Ok(true));
}

#[test]
fn root_keeps_its_type_even_when_it_is_empty() {
    let (_, mut api) = board();
    api.splice(0, 0, "x", 0).unwrap();
    api.splice(0, 1, "", 0).unwrap();
    let mut apply = |op, path, value| patch(&mut api, json!([{ "op": op, "path": path, "value": value }]));

    assert!(apply("replace", "/cards", json!({ "a": 1 })).is_err());
    assert!(apply("replace", "/files", json!([1])).is_err());
    assert!(apply("add", "/content/-", json!(1)).is_err());
    apply("replace", "/cards", json!([])).unwrap();
    assert!(apply("add", "/cards/first", json!(1)).is_err());
    apply("add", "/cards/-", json!(1)).unwrap();
}

#[test]
fn repeated_copies_cannot_exhaust_memory() {
    let mut document = TextDocument::new(1).unwrap();
    let mut operations = vec![json!({ "op": "add", "path": "/r/-", "value": "x".repeat(100_000) })];
    operations.extend(vec![json!({ "op": "copy", "from": "/r", "path": "/r/-" }); 60]);
    assert_eq!(document.patch(&operations).unwrap_err().code, ErrorCode::TooLarge);
}
