//! Tests importing the exports of Google Docs, Notion, Confluence and Outline.

use rustidocs_files::prose::Notes;

use super::*;

fn import_page(css: &str, body: &str) -> (String, Value) {
    let html = format!("<html><head><style>{css}</style></head><body>{body}</body></html>");
    let mut read = read_documents(html.as_bytes(), "a.html").unwrap();
    (read.notes.remove(0).text.trim_end().to_owned(), codes(&read.losses))
}

#[track_caller]
fn assert_imports(css: &str, body: &str, markdown: &str) {
    assert_eq!(import_page(css, body), (markdown.to_owned(), json!({})));
}

fn archive(files: &[(&str, &[u8])]) -> Vec<u8> {
    zip(files.iter().map(|(path, bytes)| (with_ids(path), *bytes))).unwrap()
}

/// Replaces `#1` to `#9` with Notion ids.
fn with_ids(text: &str) -> String {
    (1..10).fold(text.to_owned(), |text, id| text.replace(&format!("#{id}"), &format!("{id:032x}")))
}

/// Imports files as Notion packs them: in a zip file inside a zip file.
fn import_download(files: &[(&str, &str)]) -> Notes {
    let texts: Vec<_> =
        files.iter().map(|(path, text)| (format!("Export-0/{path}"), with_ids(text))).collect();
    let files: Vec<_> = texts.iter().map(|(path, text)| (path.as_str(), text.as_bytes())).collect();
    let (first, second) = files.split_at(files.len() / 2);
    let parts = [("Export-0-Part-1.zip", &archive(first)[..]), ("Export-0-Part-2.zip", &archive(second))];
    read_documents(&archive(&parts), "Export.zip").unwrap()
}

#[test]
fn table_footer_comes_last_as_in_a_browser() {
    let table = "<table><tfoot><tr><td>Total<td>3<tbody><tr><td>Tea<td>3<thead><tr><th>Item<th>Sold</table>";
    assert_imports("", table, "| Item  | Sold |\n| ----- | ---- |\n| Tea   | 3    |\n| Total | 3    |");
}

#[test]
fn classes_format_text_like_inline_styles() {
    let css = "@import url('a;b'); /* .c2 {font-weight:700} */ .c1{margin:calc(1px/2);vertical-align:super}\
               .c2{text-decoration:line-through}@media print{.c1{display:none}}";
    let body = "<p>10<span class='c0 c1'>6</span> for <span class=c2>90</span> 70";
    assert_imports(css, body, "10<sup>6</sup> for ~~90~~ 70");
}

#[test]
fn line_breaks_that_a_style_preserves_are_kept() {
    let with_tags = import_page("", "<p>12<br><b>34</b><br>56</p><p>7 8</p>").0;
    for style in ["pre-wrap", "pre-line", "break-spaces"] {
        let css = format!("body{{white-space:{style}}} .a{{white-space:normal}}");
        assert_imports(&css, "\n<p>\n12\n<b>34</b>\n56\n</p>\n<p class=a>7\n8</p>", &with_tags);
    }
}

#[test]
fn style_of_a_row_or_list_applies_to_its_text() {
    let css = "@layer page{.a{text-decoration:line-through}}";
    let body = "<table><tr><td>a<td>b<tr class=a><td>9<td>7</table><ul class='a lst-kix_a-0'><li>c</ul>";
    assert_imports(css, body, "| a     | b     |\n| ----- | ----- |\n| ~~9~~ | ~~7~~ |\n\n- ~~c~~");
}

#[test]
fn most_specific_or_important_declaration_wins() {
    let css =
        "p .a{font-weight:700} .a{font-weight:400} .b{font-style:italic!important} .c{font:bold 9px/2 Arial}";
    let body = "<p><span class=a>one</span> <span class=a style='font-weight:400'>two</span> \
                <span class=b style='font-style:normal'>three</span> <span class=c>four</span>";
    assert_imports(css, body, "**one** two *three* **four**");
}

#[test]
fn style_sheet_in_the_archive_is_applied() {
    let page = b"<link rel=stylesheet href='styles/site.css'><span class=old>90</span> 70";
    let files = [("a.html", &page[..]), ("styles/site.css", b".old{text-decoration:line-through}")];
    let read = read_documents(&archive(&files), "a.zip").unwrap();
    assert_eq!((&*read.notes[0].text, codes(&read.losses)), ("~~90~~ 70\n", json!({})));
}

#[test]
fn google_lists_are_nested_and_ticked() {
    let list = |tag, class, items| format!("<{tag} class='c1 lst-kix_{class}'>{items}</{tag}>");
    let body = [
        list("ol", "a-0", "<li>one"),
        list("ul", "a-1", "<li>deep"),
        list("ul", "a-2", "<li>deeper"),
        list("ol", "a-0", "<li value=2>two"),
        "<p>Tasks</p>".to_owned(),
        list("ul", "b-0", "<li>open"),
        list("ul", "b-1", "<li class=c2><span>done</span>"),
    ];
    let markdown = "1. one\n   - deep\n     - deeper\n2. two\n\nTasks\n\n- [ ] open\n  - [x] done";
    assert_imports(".c2{text-decoration:line-through}", &body.concat(), markdown);
}

#[test]
fn google_links_footnotes_and_code_become_markdown() {
    let body = "<p><a href='https://www.google.com/url?q=https://a.example/?b%3D1%2520&amp;sa=D'>A</a>\
                <sup><a href='#ftnt1'>[1]</a></sup></p>\
                <p><span class=m>if a:</span></p><p><span class=m>&nbsp; &nbsp; b()</span></p>\
                <div><p><a href='#ftnt_ref1'>[1]</a><span>&nbsp;Note.</span></p></div>";
    let markdown = "[A](https://a.example/?b=1%20)[^1]\n\n```\nif a:\n    b()\n```\n\n[^1]: Note.";
    assert_imports(".m{font-family:\"Courier New\"}", body, markdown);
    let script = "<a href='https://www.google.com/url?q=javascript:x()'>A</a>";
    assert_eq!(import_page("", script), ("A".to_owned(), json!({ "links": 1 })));
}

#[test]
fn finished_tasks_are_ticked() {
    let notion = "<ul class=to-do-list><li><div class='checkbox checkbox-on'></div> \
                  <span class=to-do-children-checked>done</span></li></ul>\
                  <ul class=to-do-list><li><div class='checkbox checkbox-off'></div> <span>open</span></li></ul>";
    let confluence = "<ul class=inline-task-list><li class=checked>done<li>open</ul>";
    let outline = "<ul><li data-type=checkbox_item class=checked><span><span role=checkbox aria-checked=true>\
                   </span></span><div><p>done</p></div><li data-type=checkbox_item><div><p>open</p></div></ul>";
    for body in [notion, confluence, outline] {
        let css = ".to-do-children-checked, li.checked p {text-decoration: line-through}";
        assert_imports(css, body, "- [x] done\n- [ ] open");
    }
}

#[test]
fn code_keeps_its_language() {
    for body in [
        "<pre data-syntaxhighlighter-params='brush: java; gutter: false'>a</pre>",
        "<pre class=code><code class=language-Java>a</code></pre>",
        "<div class=code-block data-language=java><pre><code>a</code></pre></div>",
    ] {
        assert_imports("", body, "```java\na\n```");
    }
}

#[test]
fn callouts_keep_their_kind() {
    let notion = "<figure class=callout><div><span class=icon>💡</span></div><div>Hot.</div></figure>";
    assert_imports("", notion, "> [!NOTE] 💡\n> Hot.");
    let confluence =
        "<div class='confluence-information-macro confluence-information-macro-tip'><p>Hot.</div>";
    assert_imports("", confluence, "> [!TIP]\n> Hot.");
    let outline =
        "<div class='notice-block warning'><div class=icon><svg></svg></div><ol start=3><li>Hot.</ol></div>";
    assert_imports("", outline, "> [!WARNING]\n>\n> 3. Hot.");

    let source = "> [!CAUTION] Careful\n> Hot.\n\n> [!NOTE]\n> Cold.\n";
    let own = TextExport::new("", source).export(Format::Html).unwrap();
    let read = read_documents(&own.bytes, "a.html").unwrap();
    assert_eq!((&*read.notes[0].text, codes(&read.losses)), (source, json!({})));
}

#[test]
fn html_that_is_not_understood_is_reported() {
    for (css, body, kind) in [
        ("", "<progress value=3 max=4></progress>", "unrecognized"),
        ("", "<status-badge state=late></status-badge>", "unrecognized"),
        (".a{unicode-bidi:bidi-override}", "<p class=a>12", "unrecognized"),
        (".a::before{content:'not '}", "<p class=a>paid", "unrecognized"),
        (".a:nth-child(2){text-decoration:line-through}", "<p>70<p class=a>90", "unrecognized"),
        ("", "10<span style='position:relative;top:-5px'>6</span>", "unrecognized"),
        (".a{text-decoration:var(--line)}", "<p class=a>90", "unrecognized"),
        ("@media (min-width:9px){.a{vertical-align:super}}", "10<span class=a>6</span>", "unrecognized"),
        ("", "<pre>10<sup>6</sup></pre>", "unrecognized"),
        (".a{display:none}", "<table><tr><td>a<td>b<tr class=a><td>c<td>d</table>", "hidden_text"),
        (".a{display:none}", "<p class=a>draft", "hidden_text"),
        (".a{background:url(tick.png)}", "<span class=a></span>", "pictures"),
        ("", "<ol type=a><li>one</ol>", "numbering"),
        ("", "<input value=42>", "shapes"),
    ] {
        assert_eq!(import_page(css, body).1, json!({ kind: 1 }), "{css} {body}");
    }
}

#[test]
fn notion_download_has_folders_titles_links_and_databases() {
    let home = "# Q1: plan\n\n[Tasks](Q1%20plan%20#1/Tasks%20#2.csv) [b](https://www.notion.so/Untitled-#4?pvs=21) \
                [gone](Gone%20#9.md)\n";
    let read = import_download(&[
        ("Q1 plan #1.md", home),
        ("Q1 plan #1/Tasks #2.csv", "Name\n"),
        ("Q1 plan #1/Tasks #2_all.csv", "\u{feff}Name\nDig\n"),
        ("Q1 plan #1/Tasks #2/Untitled #3.md", "[](../../Q1%20plan%20#1.md)\n"),
        ("Q1 plan #1/Tasks #2/Untitled #4.md", "After: Dig (Untitled%20#3.md)\n"),
        ("index.html", "<ul></ul>"),
    ]);
    let notes: Vec<_> = read.notes.iter().map(|it| [&*it.folder, &it.title, &it.text]).collect();
    let home = with_ids(
        "# Q1: plan\n\n[Tasks](./Q1:%20plan/Tasks) [b](./Q1:%20plan/Tasks/Untitled%20%282%29) [gone](Gone%20#9.md)\n",
    );
    assert_eq!(
        notes,
        [
            ["Notion", "Q1: plan", &home],
            ["Notion/Q1: plan/Tasks", "Untitled", "[Q1: plan](../../Q1:%20plan)\n"],
            ["Notion/Q1: plan/Tasks", "Untitled (2)", "After: [Dig](./Untitled)\n"],
            ["Notion/Q1: plan", "Tasks", "Name\nDig\n"],
        ]
    );
    assert_eq!(Vec::from_iter(read.notes.iter().map(|it| it.is_spreadsheet)), [false, false, false, true]);
    assert_eq!(
        (codes(&read.losses), json!(read.places)),
        (json!({ "links": 1 }), json!({ "links": ["Q1: plan"] }))
    );
}

#[test]
fn notion_file_property_becomes_attachments() {
    let read = import_download(&[
        ("Tasks #1/Dig #2.md", "Files: ../Plan%201.pdf, https://example.org/b.pdf\nNote: see c.pdf, d.pdf\n"),
        ("Tasks #1/Sow #3.md", ""),
        ("Plan 1.pdf", "%PDF-1.7"),
    ]);
    let note = &read.notes[0];
    assert_eq!(
        note.text,
        "Files: [Plan 1.pdf](<../Plan%201.pdf>), https://example.org/b.pdf\nNote: see c.pdf, d.pdf\n"
    );
    assert_eq!(Vec::from_iter(note.pictures.keys()), ["../Plan 1.pdf"]);
    assert_eq!(codes(&read.losses), json!({}));
}

#[test]
fn notion_text_that_looks_like_a_comment_stays_visible() {
    let shown = |page: &str| {
        let read = import_download(&[("A #1.md", page), ("B #2.md", "")]);
        rustidocs_markdown::plain_text(&read.notes[0].text).trim().to_owned()
    };
    for text in ["50%% off %% today", "a <!-- b --> c", "<!-- note -->", "<style>p</style>"] {
        assert_eq!(shown(text), text);
    }
    assert_eq!(shown("%% `%%time` %%"), "%% %%time %%");
    assert_eq!(shown("```\n%% a %%\n```"), "%% a %%");
}

#[test]
fn notion_asides_become_callouts() {
    let code = "```\n<aside>\n```\n";
    let page = format!(
        "<aside>\n💡 One\n\n</aside>\n\n- a\n\n    <aside>\n    ⚠️\n    \n    Two\n    \n    </aside>\n\n{code}"
    );
    let read = import_download(&[("A #1.md", &page), ("B #2.md", "")]);
    assert_eq!(
        read.notes[0].text,
        format!("> [!NOTE]\n> 💡 One\n\n- a\n\n    > [!NOTE] ⚠️\n    > Two\n\n{code}")
    );
}
