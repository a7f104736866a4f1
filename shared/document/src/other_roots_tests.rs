//! Tests that additional root types can be listed and removed, and that spreadsheets reject them.

use yrs::{
    Any, Array, ArrayPrelim, Doc, Map, MapPrelim, ReadTxn, Text, TextPrelim, Transact, TransactionMut,
    WriteTxn, XmlElementPrelim, XmlFragment, XmlTextPrelim,
};

use super::*;
use crate::roots::{NAMES, SHEETS};
use crate::{ApplyOutcome, Document, text};

fn build_update(client: u64, write: impl FnOnce(&mut TransactionMut<'_>)) -> Vec<u8> {
    let doc = Doc::with_client_id(client);
    let mut txn = doc.transact_mut();
    write(&mut txn);
    txn.encode_update_v1()
}

fn merge_updates(kind: DocumentKind, updates: &[Vec<u8>]) -> Document {
    let mut document = Document::new(kind, 99);
    updates.iter().for_each(|update| assert_eq!(document.apply(update), Ok(ApplyOutcome::New)));
    document
}

fn text_update() -> Vec<u8> {
    build_update(1, |txn| txn.get_or_insert_text(CONTENT).push(txn, "mine"))
}

fn list_roots(document: &Document) -> OtherRoots {
    list(document.kind(), &document.snapshot().unwrap()).unwrap()
}

fn names(document: &Document) -> Vec<String> {
    list_roots(document).roots.into_iter().map(|root| root.name).collect()
}

fn remove(document: &mut Document, name: Option<&str>) {
    for update in removal_updates(document.kind(), &document.snapshot().unwrap(), name).unwrap() {
        document.accept(&update).unwrap();
    }
}

#[test]
fn lists_and_removes_extra_data_in_a_text_document() {
    const BYTES: usize = 10_000;
    type HiddenDataWriter = fn(&mut TransactionMut<'_>, &str);
    let places: [(&str, HiddenDataWriter); 9] = [
        ("a", |txn, junk| txn.get_or_insert_text("a").push(txn, junk)),
        ("", |txn, junk| _ = txn.get_or_insert_array("").push_back(txn, junk)),
        ("xml", |txn, junk| {
            let paragraph = XmlElementPrelim::new("p", [XmlTextPrelim::new(junk).into()]);
            txn.get_or_insert_xml_fragment("xml").push_back(txn, paragraph);
        }),
        ("deep", |txn, junk| {
            let list = txn.get_or_insert_map("deep").insert(txn, "list", ArrayPrelim::default());
            list.push_back(txn, MapPrelim::default()).insert(txn, "text", TextPrelim::new(junk));
        }),
        (META, |txn, junk| _ = txn.get_or_insert_map(META).insert(txn, "title", junk)),
        (META, |txn, junk| txn.get_or_insert_text(META).push(txn, junk)),
        (CONTENT, |txn, junk| _ = txn.get_or_insert_map(CONTENT).insert(txn, "key", junk)),
        (CONTENT, |txn, junk| _ = txn.get_or_insert_text(CONTENT).insert_embed(txn, 0, Any::from(junk))),
        (CONTENT, |txn, junk| {
            let content = txn.get_or_insert_text(CONTENT);
            content.insert_embed(txn, 0, Any::Null);
            content.format(txn, 0, 1, [("comment".into(), junk.into())].into());
        }),
    ];
    for (name, hide) in places {
        let mut document = merge_updates(DocumentKind::Text, &[text_update()]);
        assert_eq!(document.non_text_block_count(), 0);
        document.accept(&build_update(2, |txn| hide(txn, &"x".repeat(BYTES)))).unwrap();
        let found = list_roots(&document);
        assert_eq!(names(&document), [name]);
        assert!(found.has_own_content && (BYTES..BYTES + 200).contains(&found.bytes), "{found:?}");
        assert_ne!(document.non_text_block_count(), 0, "{name}");

        remove(&mut document, None);
        assert_eq!(
            (list_roots(&document).count, text::plain_text(&document).unwrap()),
            (0, "mine".into()),
            "{name}"
        );
        assert!(document.snapshot().unwrap().len() < 200, "{name}: the data should be removed");
        assert!(text::contents::Contents::read(&document).unwrap().is_plain_text());
    }
}

#[test]
fn title_and_basic_formatting_do_not_count_as_extra_data() {
    let usual = build_update(2, |txn| {
        txn.get_or_insert_map(META).insert(txn, "title", "Plan");
        let content = txn.get_or_insert_text(CONTENT);
        content.insert_with_attributes(txn, 0, "bold", [("bold".into(), true.into())].into());
    });
    let document = merge_updates(DocumentKind::Text, &[usual]);
    assert_eq!(list_roots(&document).count, 0);
    assert!(removal_updates(DocumentKind::Text, &document.snapshot().unwrap(), None).unwrap().is_empty());
}

#[test]
fn all_root_types_are_removed_even_if_their_names_are_truncated() {
    let long = format!("\u{202E}a\n{}", "n".repeat(1_000));
    let many = build_update(2, |txn| {
        txn.get_or_insert_text(long.as_str()).push(txn, "x");
        (0..100).for_each(|at| txn.get_or_insert_text(at.to_string()).push(txn, "x"));
    });
    let mut document = merge_updates(DocumentKind::Text, &[text_update(), many]);
    let found = list_roots(&document);
    assert_eq!((found.roots.len(), found.count), (101, 101));
    assert_eq!(found.roots[0].name, format!("a{}…", "n".repeat(ROOT_NAME_CHARS_MAX - 1)));
    remove(&mut document, None);
    assert_eq!(list_roots(&document).count, 0);
}

#[test]
fn removes_a_single_root_type_from_a_third_party_document() {
    let page = build_update(2, |txn| {
        txn.get_or_insert_array(CONTENT).push_back(txn, "a card");
        txn.get_or_insert_text("junk").push(txn, "x");
    });
    let mut document = merge_updates(DocumentKind::Text, &[page]);
    assert!(!list_roots(&document).has_own_content);
    remove(&mut document, Some("junk"));
    assert_eq!(names(&document), [CONTENT]);
}

#[test]
fn spreadsheet_rejects_extra_root_types() {
    let updates = [
        ("junk", build_update(2, |txn| _ = txn.get_or_insert_map("junk").insert(txn, "key", 1))),
        (SHEETS, build_update(3, |txn| _ = txn.get_or_insert_array(SHEETS).push_back(txn, 1))),
        (CONTENT, text_update()),
    ];
    let name = build_update(4, |txn| _ = txn.get_or_insert_map(NAMES).insert(txn, "one", "1"));
    let sheet =
        build_update(5, |txn| _ = txn.get_or_insert_map(SHEETS).insert(txn, "s0", MapPrelim::default()));
    for (root, update) in updates {
        let mut document = merge_updates(DocumentKind::Sheet, std::slice::from_ref(&sheet));
        assert_eq!((document.accept(&name), document.non_text_block_count()), (Ok(ApplyOutcome::New), 0));
        let before = document.snapshot().unwrap();
        assert_eq!(document.accept(&update), Err(UpdateValidationError::OutsideSheets), "{root}");
        assert_eq!(document.snapshot().unwrap(), before);

        assert_eq!(document.apply(&update), Ok(ApplyOutcome::New));
        assert_eq!(
            document.accept(&update),
            Ok(ApplyOutcome::Known),
            "clients should be able to resend the update"
        );
        assert_eq!(names(&document), [root]);
        remove(&mut document, None);
        let len = |root| document.read(|txn| txn.get_map(root).unwrap().len(txn)).unwrap();
        assert_eq!((list_roots(&document).count, len(SHEETS), len(NAMES)), (0, 1, 1));
    }
}
