//! Documents that other editors keep in a form of their own.

use shared::names::DocumentId;
use yrs::{Doc, Text, Transact, WriteTxn, XmlElementPrelim, XmlFragment, XmlTextPrelim};

use crate::desktop::Desktop;

#[test]
fn a_page_of_another_editor_is_shown_says_why_it_is_not_edited_here_and_stays_as_it_is() {
    let desktop = Desktop::new("other-editor");
    let page = Doc::new();
    let update = {
        let mut txn = page.transact_mut();
        let fragment = txn.get_or_insert_xml_fragment("default");
        for words in ["Plan", "Buy milk"] {
            fragment
                .push_back(&mut txn, XmlElementPrelim::new("paragraph", [XmlTextPrelim::new(words).into()]));
        }
        txn.encode_update_v1()
    };
    let id: DocumentId = "page".parse().unwrap();
    let key = id.log_key();
    let mut wire = desktop.cluster.node(desktop.cluster.owner_of(&key)).wire();
    wire.call(&[&b"XADD"[..], key.as_bytes(), b"*", b"u", &update]);
    let ana = desktop.window("Ana", "page");
    ana.wait_text("Plan\nBuy milk");
    ana.wait_says(
        "Another program keeps this document in a form of its own. You see its text; edit it there.",
    );
    assert!(!ana.look().says("Remove…"), "the page is all that the document has");
    ana.types("typed");
    ana.wait_says("All changes saved");
    ana.wait_text("Plan\nBuy milk");
    let read = desktop.service.request("GET", "/documents/page?format=text", "").unwrap();
    assert!(read.ends_with("\r\n\r\nPlan\nBuy milk"), "{read}");
}

#[test]
fn the_owner_removes_another_root_from_a_text_and_writes_on() {
    let desktop = Desktop::new("other-roots");
    let doc = Doc::new();
    let update = {
        let mut txn = doc.transact_mut();
        txn.get_or_insert_text("content").push(&mut txn, "mine");
        txn.get_or_insert_text("junk").push(&mut txn, "x");
        txn.encode_update_v1()
    };
    let key = "notes".parse::<DocumentId>().unwrap().log_key();
    let mut wire = desktop.cluster.node(desktop.cluster.owner_of(&key)).wire();
    wire.call(&[&b"XADD"[..], key.as_bytes(), b"*", b"u", &update]);
    let ana = desktop.window("Ana", "notes");
    ana.wait_text("mine\nx");
    let notice = "This document also holds data of another program: “junk” (9 bytes).";
    ana.wait_says(notice);
    ana.clicks("Remove…");
    ana.wait_says("Remove the other data?");
    ana.presses(&["alt+r"]);
    ana.wait_for("no notice", |sight| !sight.says(notice) && sight.text().as_deref() == Some("mine"));
    ana.presses(&["ctrl+End"]);
    ana.types(" again");
    ana.wait_text("mine again");
    ana.wait_says("All changes saved");
    let read = desktop.service.request("GET", "/roots/notes", "").unwrap();
    assert!(read.contains(r#""count":0"#), "{read}");
}
