//! Tests how the exports render the syntax of Obsidian and HedgeDoc.

use std::io::{Cursor, read_to_string};

use rustidocs_markdown::{DocumentImage, PAGE_BREAK};

use crate::Format;
use crate::prose::{EmbedContent, TextExport};

/// Returns the HTML and the docx body. `IMAGE` stands for the URL of an image of 20 by 10 pixels.
fn export(source: &str) -> [String; 2] {
    let image = b"GIF89a\x14\0\x0a\0\0\0\0\0".to_vec();
    let address = format!("pictures/{}", DocumentImage::from_bytes(&image).unwrap().name);
    let mut text = TextExport::new("Note", source.replace("IMAGE", &address));
    for embed in text.embeds() {
        text.add(&embed, EmbedContent::Picture(image.clone())).unwrap();
    }
    let mut docx = zip::ZipArchive::new(Cursor::new(text.export(Format::Docx).unwrap().bytes)).unwrap();
    [text.for_clipboard("a").unwrap(), read_to_string(docx.by_name("word/document.xml").unwrap()).unwrap()]
}

#[test]
fn extended_syntax_is_rendered() {
    let size = r#"cx="762000" cy="381000""#;
    for (source, in_html, in_docx) in [
        ("> [!warning] Careful\n> Hot.", "warning\">\n<p><b>Careful</b><br />\nHot.", r#"w:fill="FCF4E1""#),
        (":::warning\nHot.\n:::\nCold.", "Hot.</p>\n</blockquote>\n<p>Cold.", r#"w:fill="FCF4E1""#),
        ("<details>\n    <summary>More</summary>\n\n*a*\n</details>", "<b>More</b>", "<w:i/>"),
        ("H<sub onclick=a>2</sub>O", "H<sub>2</sub>O", r#""subscript""#),
        ("2<sup>2<sup>n</sup></sup>", "2<sup>2<sup>n</sup></sup>", ">^(<"),
        ("Claim ^3f9a1c", "<p>Claim </p>", ">Claim <"),
        ("==marked==", "<mark>marked</mark>", "<w:highlight "),
        ("<kbd>Esc</kbd>", "<code>Esc</code>", "InlineCode"),
        ("<a href='https://a.org'>b</a>", r#"<a href="https://a.org">b</a>"#, "<w:hyperlink "),
        ("<a href='javascript&colon;a'>b</a>", "<p>b</p>", ">b<"),
        ("```\n<p>\n:::a\n%% b ![](c =1x)\n```", "&lt;p&gt;\n:::a\n%% b ![](c =1x)", ":::a"),
        ("![a|80](IMAGE)", r#"alt="a" width="80""#, size),
        ("![a](IMAGE =80x40)", r#"alt="a" width="80""#, size),
        ("<img src='IMAGE' alt=a width=80>", r#"alt="a" width="80""#, size),
        (PAGE_BREAK, PAGE_BREAK, r#"<w:br w:type="page"/>"#),
    ] {
        let [html, docx] = export(source);
        assert!(html.contains(in_html) && docx.contains(in_docx), "{source}\n{html}\n{docx}");
    }
}

#[test]
fn front_matter_is_collapsed_in_html_and_omitted_from_docx() {
    let [html, docx] = export("---\ntitle: Plan\ntags: [a, b]\n---\nText");
    assert!(html.contains("<pre>title: Plan\ntags: [a, b]</pre></details>\n<p>Text</p>"), "{html}");
    assert!(docx.contains(">Text<") && !docx.contains("Plan"), "{docx}");
    let file = TextExport::new("Note", "---\na: b\n---".to_owned()).export(Format::Docx).unwrap();
    assert_eq!(file.losses.descriptions(), ["properties (front matter)"]);
}

#[test]
fn comments_are_not_exported() {
    for source in [
        "Offer <!-- secret --> %%a *secret*%%",
        "# Offer %%secret%%\n\n[TOC]",
        "%%\nsecret\n\n- secret\n%%\nOffer",
        "- Offer\n  <!-- secret\n\n  secret -->",
        "> %%secret\n> secret%% Offer",
        "|Offer|\n|-|\n|%%secret%%|",
        "<table><!-- secret --><td>Offer</td></table>",
        "<details>\n```\na\n\nb\n```\nOffer %%secret%%",
        "%%\n```\nsecret\n%%\n\nOffer %%secret%%",
        "text %%\nsecret\n\nsecret\n%%\nOffer",
        "- %%\nsecret\n\nsecret\n%%\nOffer",
        "- %%secret\n\n  secret%% Offer",
        "%%\n```mermaid\n%% secret\n```\nsecret\n%%\nOffer",
        "Offer $5 %%secret 6$ secret%%",
        "%%a `b%% Offer %%secret` c%%",
        "%%time\n\nOffer\n\n%%time",
        "%%secret%%\n\n%%time\n\nOffer",
    ] {
        for file in export(source) {
            assert!(file.contains("Offer") && !file.contains("secret"), "{source}\n{file}");
        }
    }
}
