//! Tests that a write keeps the content that its format cannot represent, or else is rejected.

use std::ops::Range;

use proptest::prelude::*;
use serde_json::{Value, json};
use yrs::types::Attrs;
use yrs::{Any, Text, WriteTxn};

use super::encode::NewChild;
use super::tests::{BLOCKNOTE, LEXICAL, TIPTAP, doc, document_with, load, search, seeded};
use super::*;
use crate::TextDocument;
use crate::text::contents::Contents;

/// Builds a Quill document. `@` is an image, `*` toggles bold, and `#` is the newline of a heading.
fn quill(source: &str) -> TextDocument {
    let mut document = Document::new(DocumentKind::Text, 1);
    let write = |txn: &mut yrs::TransactionMut<'_>| {
        let content = txn.get_or_insert_text("content");
        let mut formats = Attrs::new();
        for letter in source.chars() {
            let end = content.len(txn);
            match letter {
                '*' if formats.is_empty() => _ = formats.insert("bold".into(), true.into()),
                '*' => formats.clear(),
                '@' => {
                    let image = Any::from_json(r#"{"image":"a.png"}"#).unwrap();
                    content.insert_embed_with_attributes(txn, end, image, Attrs::new());
                }
                '#' => content.insert_with_attributes(txn, end, "\n", [("header".into(), 1.into())].into()),
                _ => content.insert_with_attributes(txn, end, &letter.to_string(), formats.clone()),
            }
        }
    };
    document.edit(write).unwrap();
    TextDocument::load(2, &document.snapshot().unwrap()).unwrap()
}

fn types(text: &TextDocument) -> Value {
    Contents::read(text.document()).unwrap().types().clone().into()
}

fn find(text: &TextDocument, wanted: &str) -> Range<usize> {
    let letters = text.text_without_embeds();
    let start = letters.byte_to_scalar(letters.to_string().find(wanted).unwrap());
    start..start + wanted.chars().count()
}

#[test]
fn plain_text_edit_keeps_quill_images_and_formatting() {
    for (before, wanted, with, after) in [
        ("Hello *big*@ world\n", "Hello", "Hi", Some("Hi *big*@ world\n")),
        ("🍵 *big*@ world\n", "big", "large", Some("🍵 *large*@ world\n")),
        ("Hello *big* @world\n", "world", "planet", Some("Hello *big* @planet\n")),
        ("Hello *big*@ world\n", "Hello big world", "Hi big planet", Some("Hi *big*@ planet\n")),
        ("a b@c d\n", "bc", "x", Some("a x@ d\n")),
        ("a @b\n", "a b\n", "", Some("@")),
        ("*a*b\n", "b", "c", Some("*a*c\n")),
        ("Title#Body\n", "Body", "New\nBody", Some("Title#New\nBody\n")),
        ("Title#Body\n", "Title", "Title\nNew", Some("Title#New\nBody\n")),
        ("Title#Body\n", "\nBody", "", Some("Title#")),
        ("Title#", "Title\n", "Title\nMore\n", Some("Title#More\n")),
        ("Title#Body\n", "Title\nBody", "Body\nTitle", Some("Body\nTitle#")),
        ("Title#a b c\n", "Title\na b c\n", "a b c\nTitle\n", None),
        ("*one* two\n", "one two", "two one", None),
        ("Title#Old intro\nBody\n", "\nOld intro", " two", Some("Title two#Body\n")),
        ("Pay tax\nBuy tea#", "tax\nBuy tea", "taxes", Some("Pay taxes\n")),
        ("Title#Body\n", "Title", "Title two\nIntro", Some("Title two#Intro\nBody\n")),
        ("Title#Body\n", "Title", "Heading\nIntro", Some("Heading#Intro\nBody\n")),
        ("Pay rent#", "Pay", "Order cake\nSend", Some("Order cake\nSend rent#")),
        ("One two#", " ", "\n", Some("One#two#")),
        ("Title#Body\n", "\n", " ", None),
        ("Cat\n@\nDog\n@\n", "Cat\n\nDog", "Dog\n\nCat", None),
        ("Cat @\nDog\n", "Cat \nDog", "Dog\nCat ", None),
    ] {
        let mut text = quill(before);
        let result = text.replace_text(&[(find(&text, wanted), with)]);
        assert_eq!(result.is_ok(), after.is_some(), "{before:?} with {with:?}: {result:?}");
        assert_eq!(types(&text), types(&quill(after.unwrap_or(before))), "{before:?} with {with:?}");
    }
}

#[test]
fn deleted_link_leaves_no_url_behind() {
    const URL: &str = "https://example.org/salaries";
    let assert_erased = |mut text: TextDocument, delete: &dyn Fn(&mut TextDocument) -> Option<Vec<u8>>| {
        let has_url =
            |document: &Document| String::from_utf8_lossy(&document.snapshot().unwrap()).contains(URL);
        let mut reader = Document::load(DocumentKind::Text, 8, &text.document().snapshot().unwrap()).unwrap();
        assert!(has_url(&reader));
        reader.accept(&delete(&mut text).unwrap()).unwrap();
        assert!(!has_url(&reader));
        text
    };

    let markdown = format!("See [this]({URL}), or [**that**](kept).");
    for text in seeded(&markdown) {
        let text = assert_erased(text, &|text| {
            let (view, range) = search(text, "this");
            text.replace_rich(&view, &[range], "").unwrap()
        });
        assert_eq!(doc(&text).to_markdown(), "See , or [**that**](kept).\n");
    }
    for text in seeded(&markdown) {
        assert_erased(text, &|text| {
            write_as(text, Placement::All, "See, or [**that**](kept).", RichFormat::Markdown).unwrap()
        });
    }

    let linked = [
        NewChild::Letters("See ".into()),
        NewChild::Format("link".into(), json!(URL)),
        NewChild::Letters("this".into()),
        NewChild::Format("link".into(), Value::Null),
        NewChild::Letters(".\n".into()),
    ];
    assert_erased(document_with("content", &linked), &|text| {
        text.replace_text(&[(find(text, "this"), "")]).unwrap()
    });
}

#[test]
fn letter_that_is_reused_from_a_deleted_line_does_not_bring_its_format() {
    let mut text = quill("Pay tax\nBuy tea#");
    text.replace_text(&[(7..11, ""), (13..15, "oday")]).unwrap();
    assert_eq!(types(&text), types(&quill("Pay tax today\n")));
}

proptest! {
    #[test]
    fn formatted_text_reads_as_written_and_keeps_its_embeds(
        source in "[ab 🍵\n@*#]{0,20}",
        edits in prop::collection::vec((0..4usize, 0..4usize, "[ac 🍵\n]{0,4}"), 1..4),
    ) {
        let mut text = quill(&source);
        let mut expected: Vec<char> = text.text_without_embeds().to_string().chars().collect();
        let mut splices = Vec::new();
        let mut at = 0;
        for (skipped, deleted, with) in &edits {
            let start = expected.len().min(at + skipped);
            at = expected.len().min(start + deleted);
            splices.push((start..at, with.as_str()));
        }
        if text.replace_text(&splices).is_ok() {
            for (range, with) in splices.into_iter().rev() {
                expected.splice(range, with.chars());
            }
        }
        prop_assert_eq!(crate::text::plain_text(text.document()).unwrap(), String::from_iter(expected));
        prop_assert_eq!(types(&text).to_string().matches("a.png").count(), source.matches('@').count());
    }
}

fn shared(kind: u8, name: &str, attributes: Value, children: Vec<NewChild>) -> NewChild {
    let attributes = attributes.as_object().unwrap().clone().into_iter().collect();
    NewChild::Type { kind, name: name.into(), attributes, children }
}

fn letters(text: &str) -> NewChild {
    shared(XML_TEXT, "", json!({}), vec![NewChild::Letters(text.into())])
}

/// Returns documents with the words "Tea costs" and "today", and something that only they can represent.
fn documents_with_special_content() -> Vec<TextDocument> {
    let element = |name, attributes, children| shared(XML_ELEMENT, name, attributes, children);
    let tiptap = |attributes, middle| {
        let line = vec![letters("Tea costs "), middle, letters(" today")];
        document_with("default", &[element("paragraph", attributes, line)])
    };
    let marked = |name: &str, attributes| {
        let mark = |value| NewChild::Format(name.into(), value);
        let runs = vec![
            NewChild::Letters("Tea costs ".into()),
            mark(attributes),
            NewChild::Letters("more".into()),
            mark(Value::Null),
            NewChild::Letters(" today".into()),
        ];
        let line = vec![shared(XML_TEXT, "", json!({}), runs)];
        document_with("default", &[element("paragraph", json!({}), line)])
    };
    let lexical = |properties| {
        let node = |properties, text: &str| {
            [shared(MAP, "", properties, Vec::new()), NewChild::Letters(text.into())]
        };
        let plain = json!({ "__type": "text" });
        let line = [node(plain.clone(), "Tea costs "), node(properties, "more"), node(plain, " today")];
        let line = line.into_iter().flatten().collect();
        document_with("root", &[shared(XML_TEXT, "", json!({ "__type": "paragraph" }), line)])
    };
    vec![
        tiptap(json!({}), element("mention", json!({ "id": "7", "label": "Ana" }), Vec::new())),
        tiptap(json!({}), element("formula", json!({ "latex": "x" }), Vec::new())),
        tiptap(json!({}), element("image", json!({ "src": "a.png" }), Vec::new())),
        marked("textStyle", json!({ "color": "red" })),
        marked("comment--AbCd1234", json!({ "thread": 1 })),
        marked("highlight", json!({ "color": "red" })),
        lexical(json!({ "__type": "text", "__style": "color: red" })),
        lexical(json!({ "__type": "mention", "__mention": "Ana" })),
    ]
}

fn read_as(text: &TextDocument, format: RichFormat) -> String {
    match format {
        RichFormat::Json => serde_json::to_string(&doc(text)).unwrap(),
        RichFormat::Html => doc(text).to_html(),
        RichFormat::Markdown => doc(text).to_markdown(),
    }
}

fn write_as(
    text: &mut TextDocument,
    placement: Placement,
    source: &str,
    format: RichFormat,
) -> Result<Option<Vec<u8>>, RichTextError> {
    let content = match format {
        RichFormat::Json => serde_json::from_str(source).unwrap(),
        RichFormat::Html => RichTextNode::from_html(source)?,
        RichFormat::Markdown => RichTextNode::from_markdown(source)?,
    };
    text.write_rich(&RootChoice::default(), placement, &content, format)
}

/// Returns the document's text and attributes. Unlike [`types`], this includes Lexical's properties.
fn structure(text: &TextDocument) -> String {
    let parts = with_roots(text.document(), |tree, roots, _| {
        let mut parts = Vec::new();
        let mut ahead = vec![&roots[0].shared];
        while let Some(node) = ahead.pop() {
            parts.push(json!([node.name, prosemirror::attributes(node, &mark_budget(tree))]));
            ahead.extend(node.child_types());
        }
        Ok(parts)
    });
    let parts = parts.unwrap();
    json!([parts, types(text)]).to_string()
}

#[test]
fn whole_document_with_changed_words_changes_only_those_words() {
    for format in [RichFormat::Json, RichFormat::Html, RichFormat::Markdown] {
        let fixtures = [TIPTAP, BLOCKNOTE, LEXICAL].map(|fixture| load(fixture).0);
        for mut text in documents_with_special_content().into_iter().chain(fixtures) {
            let change = |text: &str| {
                text.replace("Tea costs", "Jam costs").replace("today", "now").replace("milk", "oat milk")
            };
            let expected = change(&structure(&text));
            let source = read_as(&text, format);
            assert_eq!(write_as(&mut text, Placement::All, &source, format), Ok(None), "{source}");

            let result = write_as(&mut text, Placement::All, &change(&source), format);
            assert!(result.is_ok(), "{source}: {result:?}");
            assert_eq!(structure(&text), expected, "{source}");
        }
    }
}

#[test]
fn write_that_would_discard_unrepresentable_content_is_rejected() {
    for mut text in documents_with_special_content() {
        let before = structure(&text);
        for (source, format) in [("New *text*", RichFormat::Markdown), ("<h1>New</h1>", RichFormat::Html)] {
            for placement in [Placement::All, Placement::Instead(search(&text, "Tea").1)] {
                let error = write_as(&mut text, placement, source, format).unwrap_err();
                assert!(error.to_string().contains("would discard"), "{error}");
                assert_eq!(structure(&text), before);
            }
        }
        write_as(&mut text, Placement::End, "More", RichFormat::Markdown).unwrap();
        write_as(&mut text, Placement::All, "", RichFormat::Markdown).unwrap();
        assert_eq!(doc(&text).to_markdown(), "");
    }
}

#[test]
fn default_attributes_do_not_prevent_replacing_a_document() {
    let fixtures = [TIPTAP, LEXICAL].map(|fixture| load(fixture).0);
    for mut text in fixtures.into_iter().chain(seeded("# a\n\n- b\n  - c\n\n| d |\n|---|\n| e |")) {
        write_as(&mut text, Placement::All, "New", RichFormat::Markdown).unwrap();
        assert_eq!(doc(&text).to_markdown(), "New\n");
    }
    // This document also has colors, so only some of its blocks can be replaced.
    let mut text = load(BLOCKNOTE).0;
    assert!(write_as(&mut text, Placement::All, "New", RichFormat::Markdown).is_err());
    let heading = Placement::Instead(search(&text, "Plan").1);
    write_as(&mut text, heading, "> New", RichFormat::Markdown).unwrap();
}

#[test]
fn row_is_inserted_next_to_the_row_that_contains_the_text() {
    let cells = |cells: &[&str]| Vec::from_iter(cells.iter().map(|cell| (*cell).to_owned()));
    for mut text in seeded("Intro\n\n| Name | Status |\n|---|---|\n| Ana | paid |\n| Ben | open |") {
        let after = RowPlacement::After(search(&text, "Ben\nopen").1);
        text.insert_table_row(&after, &cells(&["- 5", "**a|b**"])).unwrap();
        let before = RowPlacement::Before(search(&text, "Ana").1);
        text.insert_table_row(&before, &cells(&["Dora", ""])).unwrap();
        let rows = "| Dora |  |\n| Ana | paid |\n| Ben | open |\n| - 5 | **a\\|b** |\n";
        assert_eq!(doc(&text).to_markdown(), format!("Intro\n\n| Name | Status |\n| --- | --- |\n{rows}"));

        for (wanted, row) in [("Ana", &["one"][..]), ("Intro", &["a", "b"]), ("paid\nBen", &["a", "b"])] {
            let placement = RowPlacement::After(search(&text, wanted).1);
            assert!(text.insert_table_row(&placement, &cells(row)).is_err(), "{wanted}");
        }
    }
}
