//! Tests the list of other roots, their removal, and their refusal in sheets.

use yrs::{
    Any, Array, ArrayPrelim, Doc, Map, MapPrelim, ReadTxn, Text, TextPrelim, Transact, TransactionMut,
    WriteTxn, XmlElementPrelim, XmlFragment, XmlTextPrelim,
};

use super::*;
use crate::roots::{NAMES, SHEETS};
use crate::{Applied, Document, text};

fn written(client: u64, write: impl FnOnce(&mut TransactionMut<'_>)) -> Vec<u8> {
    let doc = Doc::with_client_id(client);
    let mut txn = doc.transact_mut();
    write(&mut txn);
    txn.encode_update_v1()
}

fn merged(kind: Kind, updates: &[Vec<u8>]) -> Document {
    let mut document = Document::new(kind, 99);
    updates.iter().for_each(|update| assert_eq!(document.apply(update), Ok(Applied::New)));
    document
}

fn letters() -> Vec<u8> {
    written(1, |txn| txn.get_or_insert_text(CONTENT).push(txn, "mine"))
}

fn listed(document: &Document) -> OtherRoots {
    list(document.kind(), &document.snapshot().unwrap()).unwrap()
}

fn names(document: &Document) -> Vec<String> {
    listed(document).roots.into_iter().map(|root| root.name).collect()
}

fn remove(document: &mut Document, name: Option<&str>) {
    for update in removal(document.kind(), &document.snapshot().unwrap(), name).unwrap() {
        document.accept(&update).unwrap();
    }
}

#[test]
fn data_of_every_type_and_at_every_place_of_a_text_is_listed_and_removed() {
    const BYTES: usize = 10_000;
    type Hide = fn(&mut TransactionMut<'_>, &str);
    let places: [(&str, Hide); 9] = [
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
        let mut document = merged(Kind::Text, &[letters()]);
        assert_eq!(document.extra_blocks(), 0);
        document.accept(&written(2, |txn| hide(txn, &"x".repeat(BYTES)))).unwrap();
        let found = listed(&document);
        assert_eq!(names(&document), [name]);
        assert!(found.has_own_content && (BYTES..BYTES + 200).contains(&found.bytes), "{found:?}");
        assert_ne!(document.extra_blocks(), 0, "{name}");

        remove(&mut document, None);
        assert_eq!((listed(&document).count, text::plain(&document).unwrap()), (0, "mine".into()), "{name}");
        assert!(document.snapshot().unwrap().len() < 200, "{name}: the bytes are gone");
        assert!(text::contents::Contents::read(&document).unwrap().is_plain_text());
    }
}

#[test]
fn a_title_and_a_few_formats_are_not_listed_and_stay() {
    let usual = written(2, |txn| {
        txn.get_or_insert_map(META).insert(txn, "title", "Plan");
        let content = txn.get_or_insert_text(CONTENT);
        content.insert_with_attributes(txn, 0, "bold", [("bold".into(), true.into())].into());
    });
    let document = merged(Kind::Text, &[usual]);
    assert_eq!(listed(&document).count, 0);
    assert!(removal(Kind::Text, &document.snapshot().unwrap(), None).unwrap().is_empty());
}

#[test]
fn the_list_and_its_names_are_bounded_and_all_roots_are_removed() {
    let long = format!("\u{202E}a\n{}", "n".repeat(1_000));
    let many = written(2, |txn| {
        txn.get_or_insert_text(long.as_str()).push(txn, "x");
        (0..ROOTS_LISTED_MAX).for_each(|at| txn.get_or_insert_text(at.to_string()).push(txn, "x"));
    });
    let mut document = merged(Kind::Text, &[letters(), many]);
    let found = listed(&document);
    assert_eq!((found.roots.len(), found.count), (ROOTS_LISTED_MAX, ROOTS_LISTED_MAX + 1));
    assert_eq!(found.roots[0].name, format!("a{}…", "n".repeat(ROOT_NAME_CHARS_MAX - 1)));
    remove(&mut document, None);
    assert_eq!(listed(&document).count, 0);
}

#[test]
fn one_root_is_removed_from_the_document_of_another_program() {
    let page = written(2, |txn| {
        txn.get_or_insert_array(CONTENT).push_back(txn, "a card");
        txn.get_or_insert_text("junk").push(txn, "x");
    });
    let mut document = merged(Kind::Text, &[page]);
    assert!(!listed(&document).has_own_content);
    remove(&mut document, Some("junk"));
    assert_eq!(names(&document), [CONTENT]);
}

#[test]
fn a_sheet_refuses_other_roots_and_those_that_were_published_are_removed() {
    let updates = [
        ("junk", written(2, |txn| _ = txn.get_or_insert_map("junk").insert(txn, "key", 1))),
        (SHEETS, written(3, |txn| _ = txn.get_or_insert_array(SHEETS).push_back(txn, 1))),
        (CONTENT, letters()),
    ];
    let name = written(4, |txn| _ = txn.get_or_insert_map(NAMES).insert(txn, "one", "1"));
    let sheet = written(5, |txn| _ = txn.get_or_insert_map(SHEETS).insert(txn, "s0", MapPrelim::default()));
    for (root, update) in updates {
        let mut document = merged(Kind::Sheet, std::slice::from_ref(&sheet));
        assert_eq!((document.accept(&name), document.extra_blocks()), (Ok(Applied::New), 0));
        let before = document.snapshot().unwrap();
        assert_eq!(document.accept(&update), Err(BadUpdate::OutsideSheets), "{root}");
        assert_eq!(document.snapshot().unwrap(), before);

        assert_eq!(document.apply(&update), Ok(Applied::New));
        assert_eq!(document.accept(&update), Ok(Applied::Known), "clients may bring it back");
        assert_eq!(names(&document), [root]);
        remove(&mut document, None);
        let len = |root| document.read(|txn| txn.get_map(root).unwrap().len(txn)).unwrap();
        assert_eq!((listed(&document).count, len(SHEETS), len(NAMES)), (0, 1, 1));
    }
}
