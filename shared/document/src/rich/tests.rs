//! Tests with documents created by the real editors. `fixtures/rich/editors.mjs` generates the fixtures, and
//! checks that the editors can load the files that these tests write to the `RICH_OUT` directory.

use serde_json::{Value, json};
use shared::limits::{MESSAGE_BYTES_MAX, UPDATE_NESTING_MAX};
use yrs::{Map, WriteTxn};

use super::encode::NewChild;
use super::*;
use crate::history::writer::UpdateWriter;
use crate::text::anchor::AnchorSide;
use crate::update::parser::Id;
use crate::{ApplyOutcome, Document, TextDocument, text};

pub(super) const TIPTAP: &str = include_str!("../../fixtures/rich/tiptap.json");
pub(super) const BLOCKNOTE: &str = include_str!("../../fixtures/rich/blocknote.json");
pub(super) const LEXICAL: &str = include_str!("../../fixtures/rich/lexical.json");
const LEXICAL_LINES: &str = include_str!("../../fixtures/rich/lexical-lines.json");

pub(super) fn load(fixture: &str) -> (TextDocument, Value) {
    let fixture: Value = serde_json::from_str(fixture).unwrap();
    let hex = fixture["hex"].as_str().unwrap();
    let bytes: Vec<u8> =
        (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect();
    (TextDocument::load(7, &bytes).unwrap(), fixture)
}

pub(super) fn doc(text: &TextDocument) -> RichTextNode {
    read(text.document(), None).unwrap().unwrap()
}

fn node(json: Value) -> RichTextNode {
    serde_json::from_value(json).unwrap()
}

fn block(kind: &str, content: impl IntoIterator<Item = Value>) -> Value {
    json!({ "type": kind, "content": Value::from_iter(content) })
}

fn run(text: &str, marks: &[&str]) -> Value {
    let marks = Value::from_iter(marks.iter().map(|mark| json!({ "type": mark })));
    json!({ "type": "text", "text": text, "marks": marks })
}

fn paragraph(text: &str) -> Value {
    block("paragraph", [run(text, &[])])
}

fn link(text: &str, href: &str) -> Value {
    json!({ "type": "text", "text": text, "marks": [{ "type": "link", "attrs": { "href": href } }] })
}

fn save_output(name: &str, bytes: impl AsRef<[u8]>) {
    if let Some(folder) = std::env::var_os("RICH_OUT") {
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(std::path::Path::new(&folder).join(name), bytes).unwrap();
    }
}

/// Appends content and checks that a peer accepts the update and converges.
fn append(name: &str, text: &mut TextDocument, content: &RichTextNode) -> RichTextNode {
    let before = text.document().snapshot().unwrap();
    let update = text.append_rich(content).unwrap().unwrap();
    let mut peer = Document::load(DocumentKind::Text, 8, &before).unwrap();
    assert_eq!(peer.accept(&update), Ok(ApplyOutcome::New));
    assert_eq!(read(&peer, None).unwrap(), Some(doc(text)));
    assert!(!text.document().has_client_id_conflict());
    save_output(&format!("{name}.before"), before);
    save_output(&format!("{name}.update"), update);
    save_output(&format!("{name}.json"), serde_json::to_vec(&doc(text)).unwrap());
    doc(text)
}

/// Returns a document whose root contains the given shared types.
pub(super) fn document_with(root: &str, children: &[NewChild]) -> TextDocument {
    let mut writer = UpdateWriter::new(Id { client: 1, clock: 0 });
    encode::insert(&mut writer, Parent::Root(root), (None, None), children);
    TextDocument::load(7, &writer.finish()).unwrap()
}

impl TextDocument {
    fn append_rich(&mut self, content: &RichTextNode) -> Result<Option<Vec<u8>>, RichTextError> {
        let editor = RichTextView::read(self.document())?.is_none().then_some(Dialect::Tiptap);
        self.write_rich(&RootChoice { root: None, editor }, Placement::End, content, RichFormat::Json)
    }
}

pub(super) fn seeded(markdown: &str) -> [TextDocument; 3] {
    [Dialect::Tiptap, Dialect::BlockNote, Dialect::Lexical].map(|editor| {
        let (mut text, target) =
            (TextDocument::new(7).unwrap(), RootChoice { root: None, editor: Some(editor) });
        text.write_rich(
            &target,
            Placement::All,
            &RichTextNode::from_markdown(markdown).unwrap(),
            RichFormat::Markdown,
        )
        .unwrap();
        text
    })
}

pub(super) fn search(text: &TextDocument, wanted: &str) -> (RichTextView, std::ops::Range<usize>) {
    let view = RichTextView::read(text.document()).unwrap().unwrap();
    let start = view.text().byte_to_scalar(view.text().to_string().find(wanted).unwrap());
    (view, start..start + wanted.chars().count())
}

fn shared_type(kind: u8, name: &str, children: Vec<NewChild>) -> NewChild {
    let attributes =
        if kind == XML_TEXT && !name.is_empty() { vec![("__type".into(), name.into())] } else { vec![] };
    NewChild::Type { kind, name: name.into(), attributes, children }
}

#[test]
fn tiptap_and_blocknote_json_matches_y_prosemirror() {
    for fixture in [TIPTAP, BLOCKNOTE] {
        let (text, fixture) = load(fixture);
        assert_eq!(serde_json::to_value(doc(&text)).unwrap(), fixture["json"]);
    }
}

#[test]
fn lexical_editor_paragraphs_and_line_breaks_convert_to_newlines() {
    let plain = |fixture| text::plain_text(load(fixture).0.document()).unwrap();
    assert_eq!(plain(LEXICAL_LINES), "First bold\nSecond\nline");
    assert_eq!(plain(LEXICAL), "Plan\nBuy milk\tshop.\none\nthree\ntwo\ndone\nsaid\na < b\nc\n\na\nb\n1\n2");
}

#[test]
fn renders_tiptap_as_html() {
    let html = "<h2>Plan</h2><p>Buy <strong>milk<em> &amp; </em></strong><code>&lt;tea&gt;</code><br>\
        <a href=\"https://example.com/a?b=1&amp;c=2\">shop 🍵</a></p><p></p>\
        <ul><li><p>one</p><ol start=\"3\"><li><p>three</p></li></ol></li></ul>\
        <ul><li><input type=\"checkbox\" disabled checked><p>done</p></li></ul>\
        <blockquote><p>said</p></blockquote><pre><code class=\"language-rust\">a &lt; b\nc</code></pre><hr>\
        <p><img src=\"https://example.com/a.png\" alt=\"A cup\"></p>\
        <table><tr><th><p>a</p></th><th><p>b</p></th></tr>\
        <tr><td><p>1|2</p></td><td><p>3</p></td></tr></table>";
    assert_eq!(doc(&load(TIPTAP).0).to_html(), html);
}

#[test]
fn renders_all_dialects_as_markdown() {
    let markdown = |fixture| doc(&load(fixture).0).to_markdown();
    let shop = "(https://example.com/a?b=1&c=2)";
    let middle = "> said\n\n```rust\na < b\nc\n```\n\n";
    let image = "---\n\n![A cup](https://example.com/a.png)\n\n";
    let head = "| a | b |\n| --- | --- |\n";
    let tiptap = format!(
        "## Plan\n\nBuy **milk _\\&_** `<tea>`\\\n[shop 🍵]{shop}\n\n- one\n\n  3. three\n\n* [x] done\n\n\
         {middle}{image}{head}| 1\\|2 | 3 |\n"
    );
    assert_eq!(markdown(TIPTAP), tiptap);
    let blocknote = format!(
        "## Plan\n\nBuy **milk**\\\n[shop]{shop}\n\nunder\n\n- one\n\n  3. three\n- two\n- [x] done\n\n\
         {middle}{image}Tea\n\n{head}| 1 | 2 |\n"
    );
    assert_eq!(markdown(BLOCKNOTE), blocknote);
    let lexical = format!(
        "## Plan\n\nBuy _**milk**_&#9;[shop]{shop}.\n\n- one\n\n  3. three\n- two\n\n* [x] done\n\n\
         {middle}---\n\n{head}| 1 | 2 |\n"
    );
    assert_eq!(markdown(LEXICAL), lexical);
}

#[test]
fn exported_tiptap_and_lexical_content_can_be_appended_unchanged() {
    for (name, fixture) in [("tiptap", TIPTAP), ("lexical", LEXICAL)] {
        let mut text = load(fixture).0;
        let once = doc(&text);
        assert_eq!(append(name, &mut text, &once).children(), [once.children(), once.children()].concat());
    }
}

#[test]
fn empty_document_needs_an_editor() {
    let mut titled = Document::new(DocumentKind::Text, 7);
    titled.edit(|txn| _ = txn.get_or_insert_map(META).insert(txn, "title", "Plan")).unwrap();
    let mut text = TextDocument::from_document(titled).unwrap();
    let content = doc(&load(TIPTAP).0);
    assert_eq!(read(text.document(), None), Ok(None));
    assert_eq!(text.append_rich(&node(json!({ "type": "doc" }))), Ok(None));
    assert!(text.write_rich(&RootChoice::default(), Placement::End, &content, RichFormat::Json).is_err());
    assert_eq!(append("empty", &mut text, &content), content);
    assert!(text::contents(text.document()).unwrap().unwrap().types().contains_key("default"));
}

#[test]
fn blocknote_accepts_native_and_tiptap_blocks_and_assigns_new_ids() {
    let mut text = load(BLOCKNOTE).0;
    let (own, tiptap) = (doc(&text), doc(&load(TIPTAP).0));
    let after = append(
        "blocknote",
        &mut text,
        &RichTextNode::new("doc", [own.children(), tiptap.children()].concat()),
    );
    assert_eq!(after.children().len(), 1, "expected a single top-level blockGroup");
    let joined_lists = tiptap.to_html().replace("</ul><ul>", "");
    assert_eq!(after.to_html(), own.to_html().repeat(2) + &joined_lists);
    text.append_rich(&node(paragraph("again"))).unwrap();
    let after = doc(&text);
    let ids: Vec<_> = after
        .descendants()
        .filter(|node| node.kind == "blockContainer")
        .map(|node| node.attr("id").as_str().unwrap())
        .collect();
    assert_eq!(ids.iter().collect::<std::collections::HashSet<_>>().len(), ids.len());
}

#[test]
fn concurrent_appends_are_merged() {
    let mut ours = document_with("root", &[shared_type(XML_TEXT, "paragraph", vec![])]);
    // No blocks; one client; id 1; one range: the paragraph.
    ours.apply(&[&[0, 1, 1, 1, 0, 1]]);
    let mut theirs = TextDocument::load(8, &ours.document().snapshot().unwrap()).unwrap();
    let a = ours.append_rich(&node(paragraph("a"))).unwrap().unwrap();
    let b = theirs.append_rich(&node(paragraph("b"))).unwrap().unwrap();
    ours.apply(&[&b]);
    theirs.apply(&[&a]);
    ours.append_rich(&node(paragraph("c"))).unwrap();
    assert_eq!((&*doc(&ours).to_markdown(), &*doc(&theirs).to_markdown()), ("a\n\nb\n\nc\n", "a\n\nb\n"));
    assert!(!text::contents(ours.document()).unwrap().unwrap().types().contains_key("default"));
}

#[test]
fn content_fragment_is_detected_as_rich_text() {
    let mut text = TextDocument::new(7).unwrap();
    text.splice(0, 0, "letters", 0).unwrap();
    assert_eq!(read(text.document(), None), Ok(None));
    assert_eq!(text.append_rich(&node(paragraph("a"))), Err(RichTextError::NotRichText));
    let mut text = document_with("content", &[shared_type(XML_ELEMENT, "callout", vec![])]);
    text.append_rich(&node(block("doc", [json!({ "type": "callout" }), paragraph("a")]))).unwrap();
    assert_eq!((doc(&text).children().len(), text.visible().len()), (3, 3));
}

#[test]
fn error_for_unsupported_content_includes_its_location() {
    let deep = (0..schema::DEPTH_MAX).fold(paragraph("a"), |inner, _| block("blockquote", [inner]));
    let too_deep = "/content/0".repeat(schema::DEPTH_MAX);
    let in_task = "/content/0/content/1/type";
    let cases = [
        (TIPTAP, block("doc", [paragraph("a"), json!({ "type": "callout" })]), "/content/1/type"),
        (TIPTAP, run("a", &[]), "/type"),
        (TIPTAP, paragraph(""), "/content/0/text"),
        (TIPTAP, block("paragraph", [run("a", &["blink"])]), "/content/0/marks/0/type"),
        (TIPTAP, block("paragraph", [run("a", &["link"])]), "/content/0/marks/0/attrs/href"),
        (TIPTAP, block("codeBlock", [run("a", &["bold"])]), "/content/0/marks"),
        (TIPTAP, block("bulletList", [block("listItem", [])]), "/content/0/content"),
        (TIPTAP, json!({ "type": "heading", "attrs": { "level": 7 } }), "/attrs/level"),
        (TIPTAP, block("taskList", [block("taskItem", [paragraph("a"), block("heading", [])])]), in_task),
        (BLOCKNOTE, block("table", [block("tableRow", [])]), "/content/0/content"),
        (TIPTAP, deep, &too_deep),
        (TIPTAP, block("doc", vec![paragraph("a"); schema::NODES_MAX / 2]), ""),
        (TIPTAP, paragraph(&"a".repeat(MESSAGE_BYTES_MAX)), ""),
        (BLOCKNOTE, block("blockquote", [block("heading", [])]), "/content/0/type"),
        (BLOCKNOTE, block("blockContainer", [paragraph("a"), paragraph("b")]), "/content/1/type"),
        (LEXICAL, json!({ "type": "image", "attrs": { "src": "a.png" } }), "/type"),
    ];
    for (fixture, content, pointer) in cases {
        let mut text = load(fixture).0;
        let before = text.document().snapshot().unwrap();
        let error = text.append_rich(&node(content)).unwrap_err();
        assert_eq!(error.pointer(), pointer, "{error}");
        assert_eq!(text.document().snapshot().unwrap(), before);
        text.append_rich(&node(paragraph("still works"))).unwrap();
    }
    assert!(serde_json::from_value::<RichTextNode>(json!({ "type": "doc", "children": [] })).is_err());
}

#[test]
fn document_cannot_inject_tags_or_scripts() {
    for href in
        ["javascript:alert(1)", " JaVa\tScript:a", "\u{1}javascript:a", "data:text/html,a", "vbscript:a"]
    {
        let image = json!({ "type": "image", "attrs": { "src": href, "alt": "b", "onerror": "c" } });
        let content = node(block("script", [link("a", href), image]));
        assert_eq!((&*content.to_html(), &*content.to_markdown()), ("<p>ab</p>", "ab\n"));
    }
    let content = node(link("a", "javascript&colon;a\"()"));
    assert_eq!(content.to_html(), "<p><a href=\"javascript&amp;colon;a&quot;()\">a</a></p>");
    assert_eq!(content.to_markdown(), "[a](javascript&amp;colon;a%22%28%29)\n");
    let code =
        json!({ "type": "codeBlock", "attrs": { "language": "\"><b" }, "content": [run("```\r<b>", &[])] });
    assert_eq!(node(block("blockquote", [code])).to_markdown(), "> ````\n> ```\n> <b>\n> ````\n");
}

#[test]
fn text_that_looks_like_markdown_is_escaped() {
    let markdown = |runs: &[Value]| node(block("paragraph", runs.to_vec())).to_markdown();
    assert_eq!(markdown(&[run("1. a\n- *b*\n  <c>\n", &[])]), "1\\. a\\\n\\- \\*b\\*\\\n&#32; \\<c><br>\n");
    assert_eq!(
        markdown(&[run("Note: ", &["bold"]), run("a!", &[]), link("b", "c")]),
        "**Note:** a\\![b](c)\n"
    );
    assert_eq!(markdown(&[run("a", &[]), run("(b)", &["bold"])]), "a<strong>(b)</strong>\n");
}

/// Writes random text in every block type. `editors.mjs` parses it back with markdown-it.
#[test]
fn markdown_output_escapes_angle_brackets() {
    let bits = [
        "a", "é", "1", "1.", " ", " ", "  ", "\t", "\n", "\r", "\u{a0}", "*", "_", "~", "`", "\\", "|", "#",
        "-", "+", "=", ">", "<b>", "[", "]:", "(", ")", "!", "&amp;", ":", "🍵", "“",
    ];
    let mut seed = 1u64;
    let mut below = |bound: usize| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (seed >> 33) as usize % bound
    };
    let mut cases = Vec::new();
    for _ in 0..5_000 {
        let (mut runs, mut letters) = (Vec::new(), Vec::new());
        for _ in 0..=below(5) {
            let text: String = (0..=below(3)).map(|_| bits[below(bits.len())]).collect();
            let marks: Vec<_> =
                ["bold", "italic", "strike", "code"].into_iter().filter(|_| below(3) == 0).collect();
            let styles: String =
                marks.iter().filter(|mark| **mark != "code").map(|mark| &mark[..1]).collect();
            letters
                .extend(text.chars().map(|c| format!("{c}{}", if " \n".contains(c) { "" } else { &styles })));
            let mut run = run(&text, &marks);
            if below(4) == 0 {
                run["marks"]
                    .as_array_mut()
                    .unwrap()
                    .push(json!({ "type": "link", "attrs": { "href": "a|(b" } }));
            }
            runs.push(run);
        }
        let line = block("paragraph", runs.clone());
        let list = |inner| block("bulletList", [block("listItem", [block("paragraph", []), inner])]);
        let content = match below(5) {
            0 => block("heading", runs),
            1 => block("table", [block("tableRow", [block("tableCell", [line])])]),
            2 => block("blockquote", [block("orderedList", [block("listItem", [line])])]),
            3 => list(list(line)),
            _ => line,
        };
        let source = node(content).to_markdown();
        assert!(source.contains('`') || !source.replace("\\<", "").contains("<b>"), "{source}");
        if letters.iter().any(|letter| letter != "\n") {
            cases.push(json!({ "source": source, "letters": letters }));
        }
    }
    save_output("markdown.json", Value::from(cases).to_string());
}

#[test]
fn maximum_nesting_depth_uses_at_most_half_the_stack() {
    let kinds = [(XML_ELEMENT, "blockquote"), (XML_ELEMENT, "bulletList"), (XML_ELEMENT, "table")];
    let kinds = kinds.into_iter().chain([
        (XML_TEXT, "quote"),
        (XML_TEXT, "list"),
        (XML_TEXT, "listitem"),
        (XML_TEXT, "link"),
    ]);
    for (kind, name) in kinds {
        let test = move || {
            let letters = shared_type(XML_TEXT, "", vec![NewChild::Letters("deep".into())]);
            let nested =
                (1..UPDATE_NESTING_MAX).fold(letters, |inner, _| shared_type(kind, name, vec![inner]));
            let mut text = document_with("any", &[nested]);
            let doc = doc(&text);
            let all = [doc.to_html(), doc.to_markdown(), serde_json::to_string(&doc).unwrap()];
            assert!(all.iter().all(|written| written.contains("deep")), "{name}");
            text.append_rich(&node(paragraph("a"))).unwrap();
        };
        std::thread::Builder::new().stack_size(1024 * 1024).spawn(test).unwrap().join().unwrap();
    }
}

#[test]
fn long_link_spanning_many_text_runs_does_not_inflate_output() {
    let href = "a".repeat(100_000);
    let mut items = vec![NewChild::Format("link--AbCd+/12".into(), json!({ "href": href }))];
    for _ in 0..5_000 {
        items.extend([NewChild::Format("bold".into(), json!({})), NewChild::Letters("b".into())]);
    }
    let doc = doc(&document_with(
        "default",
        &[shared_type(XML_ELEMENT, "paragraph", vec![shared_type(XML_TEXT, "", items)])],
    ));
    assert_eq!((doc.text_content().len(), &*doc.children()[0].children()[0].marks[0].kind), (5_000, "link"));
    assert!(serde_json::to_string(&doc).unwrap().len() < 2 * MARK_BYTES_MIN);
    let lines = node(link(&"b\n".repeat(5_000), &href));
    assert!(lines.to_html().len() + lines.to_markdown().len() < 3 * href.len());
}

#[test]
fn exported_html_and_markdown_can_be_written_back() {
    for fixture in [TIPTAP, BLOCKNOTE, LEXICAL] {
        let original = load(fixture).0;
        let html = doc(&original).to_html();
        let markdown = doc(&original).to_markdown();
        for content in [RichTextNode::from_html(&html), RichTextNode::from_markdown(&markdown)] {
            let mut text = load(fixture).0;
            let target = RootChoice::default();
            text.write_rich(&target, Placement::End, &node(paragraph("extra")), RichFormat::Json).unwrap();
            text.write_rich(&target, Placement::All, &content.unwrap(), RichFormat::Json).unwrap();
            assert_eq!(doc(&text).to_markdown(), markdown.replace('\t', " ").replace("&#9;", " "));
        }
    }
    let sloppy = RichTextNode::from_html("<div>a <b> b</div></b><ul><li>c<li>d</ul>").unwrap();
    assert_eq!(sloppy.to_markdown(), "a **b**\n\n- c\n- d\n");
    assert!(
        ["<video></video>", "<a href='ftp:a'>a</a>"].iter().all(|it| RichTextNode::from_html(it).is_err())
    );
}

#[test]
fn replaced_words_keep_their_formatting_and_anchors() {
    for (find, with, expected) in [
        ("is 100 euros", "was 175 francs", Some("🍵 was **175** francs, see [shop](a)")),
        ("shop", "our shop list", Some("🍵 is **100** euros, see [our shop list](a)")),
        ("🍵 is 100 ", "", Some("euros, see [shop](a)")),
        ("100 ", "", Some("🍵 is euros, see [shop](a)")),
        ("Plan\n🍵", "x", None),
        ("see", "a\nb", None),
        ("100 euros, see shop", "shop euros, see 100", None),
    ] {
        for mut text in seeded("# Plan\n\n🍵 is **100** euros, see [shop](a)") {
            let (view, range) = search(&text, find);
            let anchor = view.anchor(search(&text, "see").1.start, AnchorSide::After).unwrap();
            let result = text.replace_rich(&view, &[range], with).ok().map(|_| doc(&text).to_markdown());
            assert_eq!(result, expected.map(|line| format!("# Plan\n\n{line}\n")));
            let (view, range) = search(&text, "see");
            assert_eq!(view.position(&anchor, AnchorSide::After), Some(range.start));
        }
    }
}

#[test]
fn blocks_are_replaced_without_touching_their_neighbors() {
    let (instead, after): (fn(_) -> _, fn(_) -> _) = (Placement::Instead, Placement::After);
    for (placement, find, markdown, expected) in [
        (instead, "Plan", "New *plan*", "## New _plan_\n\n- one\n  - sub\n- two\n"),
        (instead, "Plan", "> a\n\nb", "> a\n\nb\n\n- one\n  - sub\n- two\n"),
        (instead, "two", "- a\n- b", "## Plan\n\n- one\n  - sub\n- a\n- b\n"),
        (instead, "sub", "", "## Plan\n\n- one\n- two\n"),
        (after, "one", "- a", "## Plan\n\n- one\n  - sub\n- a\n- two\n"),
        (after, "two", "a", "## Plan\n\n- one\n  - sub\n- two\n\na\n"),
        (instead, "one", "", "rejected"),
    ] {
        for mut text in seeded("## Plan\n\n- one\n  - sub\n- two\n") {
            let (placement, content) =
                (placement(search(&text, find).1), RichTextNode::from_markdown(markdown).unwrap());
            let result = text.write_rich(&RootChoice::default(), placement, &content, RichFormat::Markdown);
            assert_eq!(result.map_or("rejected".into(), |_| doc(&text).to_markdown()), expected);
        }
    }
}

#[test]
fn text_directly_in_an_element_is_an_error() {
    let paragraph = shared_type(XML_ELEMENT, "paragraph", vec![NewChild::Letters("Yjs 14".into())]);
    assert_eq!(read(document_with("default", &[paragraph]).document(), None), Err(RichTextError::Unreadable));
}

#[test]
fn plain_paragraph_keeps_the_formatting_of_unchanged_words() {
    for mut text in seeded("a **b** c\n\n```py\nx=1\ny=2\n```\n") {
        for (find, with) in [("c", "a b d"), ("x", "x=3")] {
            let (placement, content) = (Placement::Instead(search(&text, find).1), node(paragraph(with)));
            text.write_rich(&RootChoice::default(), placement, &content, RichFormat::Json).unwrap();
        }
        let before = doc(&text);
        text.write_rich(&RootChoice::default(), Placement::All, &before, RichFormat::Json).unwrap();
        let other = RootChoice { root: Some("z".into()), editor: Some(Dialect::Tiptap) };
        text.write_rich(&other, Placement::End, &node(paragraph("z")), RichFormat::Json).unwrap();
        assert_eq!(doc(&text), before, "JSON should round-trip, including block ids");
        assert_eq!(
            read_all(text.document()).unwrap().unwrap().to_markdown(),
            "a **b** d\n\n```py\nx=3\n```\n\nz\n"
        );
    }
}
