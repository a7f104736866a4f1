//! Tests text document import and export, and pasted HTML.

#![allow(clippy::unwrap_used, clippy::expect_used)]

#[path = "text_documents/docx.rs"]
mod docx;
#[path = "text_documents/exports.rs"]
mod exports;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustidocs_files::Format;
use rustidocs_files::losses::LossKind;
use rustidocs_files::process::{read_clipboard, read_documents};
use rustidocs_files::prose::{EmbedContent, TextExport, is_text, pad_for_paste, zip};
use rustidocs_files::{FileError, Losses};
use rustidocs_markdown::{DocumentImage, Embed};
use rustidocs_runtime::fs;
use rustidocs_runtime::testing::{TestDir, office};
use serde_json::{Value, json};

/// A one-pixel red PNG.
const PIXEL: &str =
    "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAIAAACQd1PeAAAADElEQVR4nGP4z8AAAAMBAQDJ/pLvAAAAAElFTkSuQmCC";

/// A document that uses every feature that docx export preserves. Exporting and reimporting it yields the
/// same source.
const MINUTES: &str = "\
# Minutes

[TOC]

We **meet** at *noon*, ~~not~~ with `tea` & [cake](https://example.org/a?b=1&c=2).[^1] Größe $x_1^2$.

## Lists

- one
  - deep
- [ ] open
- [x] done

Then:

3. three
4. four

> quoted

> [!WARNING] Careful
> Hot **tea**.

> [!TIP]
> Stir.
> 
> ```sh
> stir
> ```
> 
> - Drink.

```c++
int a;
```

```
fn main() {
    1 < 2
}
```

| item | price |
| ---- | ----- |
| tea  | 3     |

![A dot](PICTURE)

---

[^1]: A *note*.
";

fn pixel() -> (Vec<u8>, String) {
    let bytes = STANDARD.decode(PIXEL).unwrap();
    let address = Embed::Picture(DocumentImage::from_bytes(&bytes).unwrap().name).url();
    (bytes, address)
}

fn sample_minutes() -> (TextExport, String) {
    let (bytes, address) = pixel();
    let source = MINUTES.replace("PICTURE", &address);
    let mut text = TextExport::new("Minutes", &source);
    text.add(&text.embeds()[0], EmbedContent::Picture(bytes)).unwrap();
    (text, source)
}

fn paste_html(html: &str) -> Option<String> {
    read_clipboard(html.as_bytes()).unwrap().notes.pop().map(|note| note.text)
}

fn codes(losses: &Losses) -> Value {
    json!(losses)
}

#[test]
fn document_round_trips_through_docx_and_zip() {
    let (text, source) = sample_minutes();
    for (format, name) in [(Format::Docx, "Minutes.docx"), (Format::Bundle, "Minutes.zip")] {
        let file = text.export(format).unwrap();
        assert_eq!((&*file.name, codes(&file.losses)), (name, json!({})));
        let read = read_documents(&file.bytes, name).unwrap();
        assert_eq!(read.notes[0].text, source, "{name}");
        assert_eq!((&*read.notes[0].title, &*read.notes[0].folder), ("Minutes", ""));
        assert_eq!((read.pictures.len(), codes(&read.losses)), (1, json!({})));
    }
}

#[test]
fn interoperates_with_libreoffice_writer() {
    let (folder, (text, source)) = (TestDir::new("texts"), sample_minutes());
    let [ours, page] = ["ours.docx", "page.html"].map(|name| folder.path().join(name));
    fs::write(&ours, text.export(Format::Docx).unwrap().bytes).unwrap();
    fs::write(&page, text.export(Format::Html).unwrap().bytes).unwrap();
    let theirs = folder.path().join("theirs");
    fs::create_dir(&theirs).unwrap();
    office::convert("docx:MS Word 2007 XML", &[&ours, &page], &theirs);
    let back = |name: &str| {
        read_documents(&fs::read(theirs.join(name)).unwrap(), name).unwrap().notes.remove(0).text
    };
    assert_eq!(back("ours.docx"), source);
    let page = back("page.docx");
    for part in ["# Minutes\n", "- one\n  - deep\n", "3. three\n", "| tea  | 3     |", "](pictures/"] {
        assert!(page.contains(part), "{part} in {page}");
    }
}

#[test]
fn converts_browser_and_word_processor_html_to_markdown() {
    let google = r#"<b style="font-weight:normal" id="docs-internal-guid-1"><h2><span style="font-weight:700">Plan</span></h2>
        <p><span style="font-weight:700;white-space:pre;white-space:pre-wrap">Bring </span><span style="font-weight:700">tea </span><span
        style="font-weight:400;font-style:italic">now</span></p><br><ul><li><p><span>one</span></p></li><ul><li><p>deep</p></li></ul>
        <li role="checkbox" aria-checked="true"><img src="x" aria-roledescription="checkbox"><p>done</p></li></ul></b>"#;
    let table = "<table><tr><td colspan=2><p><b>a|b</b></p></td><td>c</td><tr><td rowspan=2>1<td><p>2<p>two<td>3<tr><td>4<td>5</table>";
    for (html, markdown) in [
        (google, "## Plan\n\n**Bring tea** *now*\n\n- one\n  - deep\n- [x] done\n"),
        (
            table,
            "| a\\|b |          | c |\n| ---- | -------- | - |\n| 1    | 2<br>two | 3 |\n|      | 4        | 5 |\n",
        ),
        (
            "<span>See<span>&nbsp;</span></span><a href='https://a.example/x y'>2*3</a>, <s>m</s><sup>2</sup>",
            "See [2\\*3](<https://a.example/x y>), ~~m~~<sup>2</sup>\n",
        ),
        ("<h1>T<script>x()</script></h1><a href='javascript:x()'>safe</a><p hidden>no", "# T\n\nsafe\n"),
        ("<pre><code class='language-rust'>a<br>  *b*</code></pre>", "```rust\na\n  *b*\n```\n"),
        (
            "<ol><li value=3><b>Note:</b>tea<a href='#sdfootnote1sym'><sup>1</sup></a></ol>",
            "3. <b>Note:</b>tea<sup>1</sup>\n",
        ),
        (
            "<p>10<sup>6</sup> 2<sup>k</sup> 1<sup>st</sup> H<span style='vertical-align:sub'>2</span>",
            "10<sup>6</sup> 2<sup>k</sup> 1<sup>st</sup> H<sub>2</sub>\n",
        ),
        ("<math><mfrac><mn>1</mn><mn>2</mn></mfrac></math>", "(1)/(2)\n"),
        ("これは<b>「重要」</b>です b<b>(c)</b>d", "これは<b>「重要」</b>です b<b>(c)</b>d\n"),
        ("<ol reversed><li>two<li>one</ol>", "- 2\\. two\n- 1\\. one\n"),
        ("<table><tr><td><h1>Only layout</h1></table>", "# Only layout\n"),
        ("<math><annotation encoding='application/x-tex'>a_1</annotation></math>", "$a_1$\n"),
    ] {
        assert_eq!(paste_html(html).as_deref(), Some(markdown));
    }
    assert_eq!(
        paste_html(&format!("<p>a <img alt=dot src='data:image/png;base64,{PIXEL}'>")),
        Some(format!("a ![dot]({})\n", pixel().1))
    );
}

#[test]
fn dropped_table_cell_is_reported() {
    let lost = |row| {
        TextExport::new("", format!("|a|b|\n|-|-|\n{row}\n"))
            .export(Format::Html)
            .unwrap()
            .losses
            .count(LossKind::Cells)
    };
    assert_eq!(["|1|2|", "|1|", "1|2", "|1|2| |", "|1|2|3|4|"].map(lost), [0, 0, 0, 0, 2]);
}

#[test]
fn unformatted_html_is_pasted_as_plain_text() {
    let own = TextExport::new("", "# **a**").for_clipboard("a").unwrap();
    assert!(own.contains("<strong>a</strong>"), "{own}");
    let editor =
        "<div style='font-family: Consolas, monospace; white-space: pre'><div><b># a</b></div></div>";
    for html in [&own, editor, "<p style='color: red'># a<br>*b*</p>", ""] {
        assert_eq!(paste_html(html), None, "{html}");
    }
    assert!(matches!(read_clipboard("<div>".repeat(300).as_bytes()), Err(FileError::Damaged(_))));
}

#[test]
fn blank_lines_are_added_only_when_pasting_block_content() {
    assert_eq!(pad_for_paste("**a** b\n", "xy", "z"), "**a** b");
    assert_eq!(pad_for_paste("# a\n", "xy", "\nz"), "\n\n# a\n");
    assert_eq!(pad_for_paste("a\n\nb\n", "\n\n", ""), "a\n\nb");
}

#[test]
fn imports_archive_with_folders_and_images() {
    let (bytes, _) = pixel();
    let note = "![dot](../files/a%20dot.png) ![[a dot.png]] ![gone](b.png) ![far](https://a.example/c.png) [[Other]]\r\n";
    let files = [
        ("2026/May.md", note.as_bytes()),
        ("files/a dot.png", &bytes),
        ("files/report.pdf", b"%PDF"),
        (".obsidian/app.md", b""),
        ("log.txt", b"Gr\xf6\xdfe und Ma\xdfe"),
    ];
    let read =
        read_documents(&zip(files.map(|(path, bytes)| (path.to_owned(), bytes))).unwrap(), "Notes.zip")
            .unwrap();
    let may = note.replace('\r', "");
    let notes: Vec<_> =
        read.notes.iter().map(|it| (&*it.folder, &*it.title, &*it.text, it.pictures.len())).collect();
    assert_eq!(notes, [("Notes/2026", "May", &*may, 2), ("Notes", "log.txt", "Größe und Maße", 0)]);
    assert_eq!(codes(&read.losses), json!({ "pictures": 1, "files": 2, "exact_source": 1 }));
}

#[test]
fn text_file_is_exported_byte_for_byte_or_the_import_says_so() {
    let exact = ["a\r\n\r\nb", "\u{feff}a\n", "\u{feff}a\r\nb\nc\r\n", "a\nb\r\n", ""];
    for file in exact.into_iter().chain(["a\rb", &"a\r\nb\n".repeat(40)]) {
        for name in ["a.md", "a.txt"] {
            let read = read_documents(file.as_bytes(), name).unwrap();
            let note = &read.notes[0];
            assert!(!note.text.contains(['\r', '\u{feff}']));
            let mut export = TextExport::new(&note.title, &note.text);
            export.line_endings.clone_from(&note.line_endings);
            let is_same = export.export(Format::Bundle).unwrap().bytes == file.as_bytes();
            assert_eq!([is_same, read.losses.is_empty()], [exact.contains(&file); 2], "{file:?}");
        }
    }
}

#[test]
fn vault_note_round_trips_with_the_nearest_files() {
    let (png, _) = pixel();
    let note =
        "![[Dot.PNG|80]] <img src='../../up/b%20c.png'> [[report.pdf#page=2]] [[Node.js]] ![[logo.svg]]\n";
    let files = [
        ("v/a/Note.md", note.as_bytes()),
        ("v/a/media/dot.png", &png),
        ("v/b/dot.png", b"another note's file"),
        ("up/b c.png", &png),
        ("v/report.pdf", b"%PDF"),
        ("v/logo.svg", b"<svg/>"),
    ];
    let mut archive = zip(files.map(|(path, bytes)| (path.to_owned(), bytes))).unwrap();
    for losses in [json!({ "pictures": 1, "files": 1 }), json!({ "pictures": 1 })] {
        let read = read_documents(&archive, "v.zip").unwrap();
        let names: Vec<_> = read.files(&read.notes[0]).map(|(name, _)| name).collect();
        assert_eq!(names, ["../../up/b c.png", "Dot.PNG", "logo.svg", "report.pdf"]);
        assert_eq!((&*read.notes[0].text, codes(&read.losses)), (note, losses));
        let mut text = TextExport::new("Note", note);
        for (name, bytes) in read.files(&read.notes[0]) {
            assert!(text.needed_for(Format::Bundle).contains(&Embed::Picture(name.clone())));
            text.add(&Embed::Picture(name.clone()), EmbedContent::Picture(bytes.clone())).unwrap();
        }
        assert_eq!(codes(&text.export(Format::Docx).unwrap().losses), json!({}));
        archive = text.export(Format::Bundle).unwrap().bytes;
    }
}

#[test]
fn hedgedoc_uploads_are_imported_from_the_archive() {
    let (png, address) = pixel();
    let files = [("A.md", &b"![](https://pad.example/uploads/1.png)"[..]), ("uploads/1.png", &png)];
    let archive = zip(files.map(|(path, bytes)| (path.to_owned(), bytes))).unwrap();
    assert_eq!(read_documents(&archive, "a.zip").unwrap().notes[0].text, format!("![]({address})"));
}

#[test]
fn files_without_text_are_rejected() {
    assert_eq!(["a.MD", "a.rs", "a.csv", "a"].map(is_text), [true, true, false, false]);
    let empty = zip([("a.png".to_owned(), &pixel().0[..])]).unwrap();
    for (file, name) in [(&pixel().0, "a.md"), (&empty, "a.zip"), (&empty, "a.docx"), (&empty, "a.odt")] {
        assert_eq!(read_documents(file, name).unwrap_err(), FileError::Unknown, "{name}");
    }
    assert!(matches!(read_documents(b"words", "a.docx"), Err(FileError::Damaged(_))));
}

#[test]
fn export_converts_embedded_ranges_to_tables_and_reports_missing_embeds() {
    let source = "![](/documents/s/values/A1:B2)\n\n- ![](/documents/s/values/A1:B2)\n\n\
                  # ![x](/documents/s/values/A1:B2) ![y](/documents/t/values/A1) ![z](/documents/s/charts/c)\n";
    let mut text = TextExport::new("Report", source);
    let row = |cells: [&str; 2]| {
        cells.map(|text| json!({ "text": text, "bold": false, "align": if text == "3.50" { "right" } else { "left" } }))
    };
    let excerpt =
        json!({ "range": "A1:B2", "rows": [row(["item", "price"]), row(["a|*b*", "3.50"])], "is_cut": true });
    text.add(
        &Embed::parse("/documents/s/values/A1:B2").unwrap(),
        EmbedContent::Cells(serde_json::from_value(excerpt).unwrap()),
    )
    .unwrap();
    let [markdown, html] = [Format::Bundle, Format::Html].map(|format| text.export(format).unwrap());
    assert!(markdown.bytes.starts_with(b"| item | price |\n| --- | --: |\n| a\\|\\*b\\* | 3.50 |\n\n-"));
    assert_eq!(String::from_utf8(html.bytes).unwrap().matches("<td>a|*b*</td>").count(), 2);
    for losses in [markdown.losses, html.losses] {
        assert_eq!(codes(&losses), json!({ "ranges": 2, "cut_ranges": 2, "charts": 1 }));
    }
    text.add(&Embed::parse("/documents/s/charts/c").unwrap(), EmbedContent::Picture(pixel().0)).unwrap();
    assert!(String::from_utf8(text.export(Format::Html).unwrap().bytes).unwrap().contains(PIXEL));
}

#[test]
fn html_export_has_no_scripts_or_external_resources() {
    let source = "[TOC]\n\n# A b\n\n<script>x()</script>\n\n[a](javascript:x()) <i onclick=x()>b</i> ![c](https://a.example/c.png)[^n]\n\n\
                  [^n]: used\n\n[^m]: unused";
    let file = TextExport::new("</title>", source).export(Format::Html).unwrap();
    let html = String::from_utf8(file.bytes).unwrap();
    for part in ["<script", "javascript:", "onclick", "<img", "</title></title>"] {
        assert!(!html.contains(part), "{part} in {html}");
    }
    for part in ["<a href=\"#a-b\">A b</a>", "<h1 id=\"a-b\">", "<li id=\"note:1\">", "[^m]: unused"] {
        assert!(html.contains(part), "{part} in {html}");
    }
    assert_eq!(file.losses.count(LossKind::Pictures), 1);
    let code = TextExport::new("main.rs", "# a\n```").export(Format::Html).unwrap().bytes;
    assert!(String::from_utf8(code).unwrap().contains("<pre><code># a\n```\n</code></pre>"));
}

#[test]
fn repeated_image_does_not_exhaust_memory() {
    let mut bytes = pixel().0;
    bytes.resize(8 << 20, 0);
    let embed = Embed::Picture(DocumentImage::from_bytes(&bytes).unwrap().name);
    let mut text = TextExport::new("", embed.markdown("").repeat(10_000));
    text.add(&embed, EmbedContent::Picture(bytes)).unwrap();
    assert!(matches!(text.export(Format::Html), Err(FileError::TooLarge(_))));
}

#[test]
fn export_preserves_line_breaks_and_converts_bare_urls_to_links() {
    let html = TextExport::new("", "Ana\n~Lyon~\nwww.example.org").for_clipboard("a").unwrap();
    assert!(html.contains("Ana<br />\n~Lyon~<br />\n<a href=\"https://www.example.org\">"), "{html}");
}
