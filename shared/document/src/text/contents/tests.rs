//! Tests with documents written by other applications.

use serde_json::json;
use yrs::{
    Any, Array, ArrayPrelim, Doc, Map, MapPrelim, ReadTxn, Text, TextPrelim, Transact, TransactionMut,
    WriteTxn, XmlElementPrelim, XmlFragment, XmlTextPrelim,
};

use super::*;
use crate::{DocumentKind, text};

fn document(write: impl FnOnce(&mut TransactionMut<'_>)) -> Document {
    let doc = Doc::with_client_id(1);
    write(&mut doc.transact_mut());
    let state = doc.transact().encode_state_as_update_v1(&yrs::StateVector::default());
    Document::load(DocumentKind::Text, 2, &state).unwrap()
}

fn read(write: impl FnOnce(&mut TransactionMut<'_>)) -> (String, Value, bool) {
    let document = document(write);
    let contents = Contents::read(&document).unwrap();
    assert_eq!(text::plain_text(&document).unwrap(), contents.text());
    (contents.text(), contents.types().clone().into(), contents.is_plain_text())
}

#[test]
fn paragraphs_and_headings_are_extracted_as_plain_text_and_markup() {
    let (text, types, is_plain) = read(|txn| {
        let page = txn.get_or_insert_xml_fragment("default");
        let heading =
            page.push_back(txn, XmlElementPrelim::new("heading", [XmlTextPrelim::new("Plan").into()]));
        yrs::Xml::insert_attribute(&heading, txn, "level", 2);
        let paragraph = page.push_back(txn, XmlElementPrelim::empty("paragraph"));
        let content = paragraph.push_back(txn, XmlTextPrelim::new("Buy milk"));
        content.format(txn, 4, 4, [("bold".into(), Any::Map(Default::default()))].into());
        paragraph.push_back(txn, XmlElementPrelim::empty("hardBreak"));
        paragraph.push_back(txn, XmlTextPrelim::new("and bread"));
        page.push_back(txn, XmlElementPrelim::empty("paragraph"));
        txn.get_or_insert_map("config").insert(txn, "loaded", true);
    });
    assert_eq!(text, "Plan\nBuy milk\nand bread\n", "non-text data should be omitted");
    let markup = "<heading level=\"2\">Plan</heading><paragraph>Buy <bold>milk</bold><hardbreak></hardbreak>and \
                  bread</paragraph><paragraph></paragraph>";
    assert_eq!(types, json!({ "config": { "loaded": true }, "default": markup }));
    assert!(!is_plain);
}

#[test]
fn rich_text_with_images_is_extracted_as_plain_text_and_a_delta() {
    let (text, types, is_plain) = read(|txn| {
        let quill = txn.get_or_insert_text("quill");
        quill.insert(txn, 0, "Hello world\n");
        quill.insert_embed(txn, 5, Any::from_json(r#"{"image":"a.png"}"#).unwrap());
        quill.format(txn, 0, 5, [("bold".into(), true.into())].into());
    });
    assert_eq!(text, "Hello world\n");
    let delta = json!([
        { "insert": "Hello", "attributes": { "bold": true } },
        { "insert": { "image": "a.png" } },
        { "insert": " world\n" },
    ]);
    assert_eq!(types, json!({ "quill": delta }));
    assert!(!is_plain);
}

#[test]
fn maps_and_arrays_without_text_convert_to_json() {
    let cards = |txn: &mut TransactionMut<'_>| {
        let cards = txn.get_or_insert_array("cards");
        cards.push_back(txn, MapPrelim::from([("title", "Paint"), ("column", "todo")]));
        cards.push_back(txn, 1.5);
        txn.get_or_insert_map("meta").insert(txn, "title", "Board");
    };
    let (text, types, is_plain) = read(cards);
    let held = json!([{ "title": "Paint", "column": "todo" }, 1.5]);
    assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), json!({ "cards": held }));
    assert_eq!((&types["cards"], &types["meta"]), (&held, &json!({ "title": "Board" })));
    assert!(!is_plain);
    let (text, ..) = read(|txn| {
        cards(txn);
        let pages = txn.get_or_insert_map("pages");
        pages.insert(txn, "b", TextPrelim::new("second"));
        pages.insert(txn, "a", TextPrelim::new("first"));
    });
    assert_eq!(text, "first\nsecond", "text in a map should always be extracted");
}

#[test]
fn plain_text_document_allows_only_one_text_root() {
    let (text, _, is_plain) = read(|txn| {
        txn.get_or_insert_text("content").insert(txn, 0, "letters");
        txn.get_or_insert_map("settings").insert(txn, "font", "serif");
    });
    assert_eq!((&text[..], is_plain), ("letters", true));
    let (text, _, is_plain) = read(|txn| {
        txn.get_or_insert_text("a").insert(txn, 0, "other");
        txn.get_or_insert_text("content").insert(txn, 0, "letters");
    });
    assert_eq!((&text[..], is_plain), ("letters\nother", false));
    let (text, _, is_plain) = read(|txn| {
        let content = txn.get_or_insert_text("content");
        content.insert(txn, 0, "letters");
        content.remove_range(txn, 0, 7);
        txn.get_or_insert_map("settings").insert(txn, "font", "serif");
    });
    assert!(is_plain, "expected plain text: {text}");
    assert!(read(|_| {}).0.is_empty());
}

#[test]
fn array_in_content_root_is_read_as_json() {
    let (text, types, is_plain) = read(|txn| {
        let list = txn.get_or_insert_array("content");
        list.insert(txn, 0, ArrayPrelim::from([1, 2]));
        list.insert_range(txn, 0, ["one", "two"]);
    });
    assert_eq!(types, json!({ "content": ["one", "two", [1, 2]] }));
    assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), types);
    assert!(!is_plain, "structured data should not be editable as plain text");
}

#[test]
fn extracts_text_from_deeply_nested_lists_efficiently() {
    let (text, ..) = read(|txn| {
        let mut list = txn.get_or_insert_array("outline");
        for _ in 0..100 {
            list = list.push_back(txn, ArrayPrelim::default());
        }
        list.push_back(txn, TextPrelim::new("deep"));
    });
    assert_eq!(text, "deep");
}

#[test]
fn oversized_formats_and_attributes_are_reported() {
    let (text, types, _) = read(|txn| {
        let letters = txn.get_or_insert_text("formats");
        letters.insert(txn, 0, &"ab".repeat(1_000));
        letters.format(txn, 0, 2_000, [("comment".into(), "long ".repeat(50_000).into())].into());
        (0..1_000).for_each(|at| letters.format(txn, 2 * at, 1, [("bold".into(), true.into())].into()));
        let mut map = txn.get_or_insert_map("attributes");
        for _ in 0..30 {
            let element = map.insert(txn, "element", XmlElementPrelim::empty("p"));
            map = yrs::Xml::insert_attribute(&element, txn, "data", MapPrelim::default());
        }
    });
    assert_eq!(text.len(), 2_000);
    for name in ["formats", "attributes"] {
        assert!(types[name]["error"].as_str().unwrap().contains("too large"), "{name}");
    }
}

#[test]
fn overwritten_key_is_still_read_after_a_reload() {
    let (text, types, is_plain) = read(|txn| {
        let map = txn.get_or_insert_map("map");
        map.insert(txn, "a", "tea");
        map.insert(txn, "a", "quince");
    });
    assert_eq!(types, json!({ "map": { "a": "quince" } }));
    assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), types);
    assert!(!is_plain);
}

#[test]
fn deleted_data_does_not_change_how_a_document_reads() {
    let mut open = Document::new(DocumentKind::Text, 1);
    open.edit(|txn| {
        txn.get_or_insert_text("content").insert(txn, 0, "letters");
        txn.get_or_insert_map("map").insert(txn, "a", "tea");
    })
    .unwrap();
    open.edit(|txn| txn.get_or_insert_map("map").remove(txn, "a")).unwrap();
    let reloaded = Document::load(DocumentKind::Text, 2, &open.snapshot().unwrap()).unwrap();
    assert_eq!([text::contents(&open), text::contents(&reloaded)], [Ok(None), Ok(None)]);
}

#[test]
fn text_with_only_an_image_is_blank() {
    let (text, _, is_plain) = read(|txn| {
        let content = txn.get_or_insert_text("content");
        content.insert(txn, 0, "\n");
        content.insert_embed(txn, 0, Any::from_json(r#"{"image":"a.png"}"#).unwrap());
    });
    assert_eq!((&text[..], is_plain), ("\n", true));
}
