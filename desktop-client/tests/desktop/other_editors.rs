//! Tests for documents that are stored in another editor's format.

use shared::names::DocumentId;
use yrs::{Doc, Text, Transact, WriteTxn, XmlElementPrelim, XmlFragment, XmlTextPrelim};

use crate::backend::Backend;
use crate::desktop::Desktop;

#[test]
fn data_from_third_party_editor_is_shown_and_can_be_removed() {
    let desktop = Desktop::new(Backend::new());
    view_a_foreign_document(&desktop);
    remove_a_foreign_root(&desktop);
}

fn view_a_foreign_document(desktop: &Desktop) {
    let page = Doc::new();
    let update = {
        let mut txn = page.transact_mut();
        let fragment = txn.get_or_insert_xml_fragment("default");
        for message in ["Plan", "Buy milk"] {
            fragment.push_back(
                &mut txn,
                XmlElementPrelim::new("paragraph", [XmlTextPrelim::new(message).into()]),
            );
        }
        txn.encode_update_v1()
    };
    let id: DocumentId = "page".parse().expect("the ID should be valid");
    let key = id.log_key();
    let mut wire = desktop.backend.cluster.node(desktop.backend.cluster.owner_of(&key)).connect();
    wire.call(&[&b"XADD"[..], key.as_bytes(), b"*", b"u", &update]);
    let ana = desktop.window("Ana", "page");
    ana.wait_for_text("Plan\nBuy milk");
    ana.wait_for_label(
        "This document uses another app’s format. You can view the text here and edit it in that app.",
    );
    assert!(!ana.accessibility_tree().has_text("Remove…"), "the document should contain only the page");
    ana.type_text("typed");
    ana.wait_for_label("All changes saved");
    ana.wait_for_text("Plan\nBuy milk");
    let read = desktop
        .backend
        .service
        .request("GET", "/documents/page/content?as=text", "")
        .expect("the request failed");
    assert!(read.ends_with("\r\n\r\nPlan\nBuy milk"), "{read}");
}

fn remove_a_foreign_root(desktop: &Desktop) {
    let doc = Doc::new();
    let update = {
        let mut txn = doc.transact_mut();
        txn.get_or_insert_text("content").push(&mut txn, "mine");
        txn.get_or_insert_text("junk").push(&mut txn, "x");
        txn.encode_update_v1()
    };
    let key = "notes".parse::<DocumentId>().expect("the ID should be valid").log_key();
    let mut wire = desktop.backend.cluster.node(desktop.backend.cluster.owner_of(&key)).connect();
    wire.call(&[&b"XADD"[..], key.as_bytes(), b"*", b"u", &update]);
    let ana = desktop.window("Ana", "notes");
    ana.wait_for_text("mine\nx");
    let notice = "This document also contains data from another app: “junk” (9 bytes).";
    ana.wait_for_label(notice);
    ana.click("Remove…");
    ana.wait_for_label("Remove data from other apps?");
    ana.press(&["alt+r"]);
    ana.wait_for("the notice disappears", |screen| {
        !screen.has_text(notice) && screen.text().as_deref() == Some("mine")
    });
    ana.press(&["ctrl+End"]);
    ana.type_text(" again");
    ana.wait_for_text("mine again");
    ana.wait_for_label("All changes saved");
    let read =
        desktop.backend.service.request("GET", "/documents/notes/roots", "").expect("the request failed");
    assert!(read.contains(r#""total":0"#), "{read}");
}
