//! Exports a document as HTML that opens in any browser or word processor, with no external resources or
//! scripts.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use pulldown_cmark::Event;
use pulldown_cmark::html::push_html;

use super::text::TextExport;
use super::tokens::{Heading, MarkdownToken, ParsedMarkdown};
use super::{CONTENT_BYTES_MAX, SOURCE_ATTRIBUTE, content_too_large, escape_markup};
use crate::FileError;

const STYLE: &str = "\
body { max-width: 46rem; margin: 2rem auto; padding: 0 1rem; font: 17px/1.6 system-ui, sans-serif }
pre, code { font-family: ui-monospace, monospace; font-size: .9em; white-space: pre-wrap }
blockquote { margin-left: 0; padding-left: 1rem; border-left: 3px solid #ccc }
blockquote[class] { padding: .1rem 1rem; border-color: rgb(var(--color)); background: rgb(var(--color) / .125) }
.markdown-alert-note { --color: 53 132 228 } .markdown-alert-tip { --color: 38 162 105 }
.markdown-alert-important { --color: 145 65 172 } .markdown-alert-warning { --color: 229 165 10 }
.markdown-alert-caution { --color: 224 27 36 } @media print { th, td { overflow-wrap: anywhere } }
table { border-collapse: collapse } th, td { padding: .3rem .8rem; border: 1px solid #ccc; text-align: left }
img { max-width: 100% } li:has(> input) { list-style: none } nav p { margin-block: 0 }";

/// Returns a complete page. Both arguments are HTML.
pub(super) fn page(title: &str, body: &str) -> String {
    format!(
        "<!doctype html>\n<html><head><meta charset=\"utf-8\">\
         <meta name=\"viewport\" content=\"width=device-width\">\n\
         <title>{title}</title>\n<style>\n{STYLE}\n</style></head>\n<body>\n{body}</body></html>\n"
    )
}

/// Returns the page body, with footnotes at the end.
pub(super) fn body(pieces: &ParsedMarkdown<'_>, text: &TextExport) -> Result<String, FileError> {
    let shown = pieces.body.iter().chain(pieces.notes.iter().flatten()).filter_map(|piece| match piece {
        MarkdownToken::Picture { address, .. } => Some(text.image(address)?.1.len()),
        _ => None,
    });
    if shown.sum::<usize>() > CONTENT_BYTES_MAX {
        return Err(content_too_large());
    }
    let mut html = pieces.front_matter.map(escape_markup).map_or(String::new(), |yaml| {
        let lines = yaml[3..yaml.len() - 3].trim();
        format!("<details {SOURCE_ATTRIBUTE}=\"{yaml}\"><summary>Properties</summary><pre>{lines}</pre></details>\n")
    });
    let write = |part: &[MarkdownToken<'_>], html: &mut String| {
        let events = part.iter().filter_map(|piece| {
            let html = match piece {
                MarkdownToken::Event(event) => return Some(event.clone()),
                MarkdownToken::Source(_) => return None,
                MarkdownToken::Contents => table_of_contents(&pieces.headings),
                MarkdownToken::Note(at) => format!("<sup><a href=\"#note:{0}\">{0}</a></sup>", at + 1),
                MarkdownToken::Math(math) => {
                    format!("<span {SOURCE_ATTRIBUTE}=\"{0}\">{0}</span>", escape_markup(math))
                }
                MarkdownToken::Picture { address, caption, width } => {
                    let width = width.map(|width| format!(" width=\"{width}\"")).unwrap_or_default();
                    let (picture, bytes) = text.image(address)?;
                    let data = STANDARD.encode(bytes);
                    format!(
                        "<img src=\"data:{};base64,{data}\" alt=\"{}\"{width}>",
                        picture.media_type,
                        escape_markup(caption)
                    )
                }
            };
            Some(Event::InlineHtml(html.into()))
        });
        push_html(html, events);
    };
    write(&pieces.body, &mut html);
    if !pieces.notes.is_empty() {
        html.push_str("<hr>\n<ol>\n");
        for (number, note) in (1..).zip(&pieces.notes) {
            html.push_str(&format!("<li id=\"note:{number}\">"));
            write(note, &mut html);
            html.push_str("</li>\n");
        }
        html.push_str("</ol>\n");
    }
    Ok(html)
}

fn table_of_contents(headings: &[Heading]) -> String {
    let entry = |Heading { level, caption, id }: &Heading| {
        format!(
            "<p style=\"margin-left: {}em\"><a href=\"#{id}\">{}</a></p>\n",
            level - 1,
            escape_markup(caption)
        )
    };
    format!("<nav {SOURCE_ATTRIBUTE}=\"[TOC]\">\n{}</nav>\n", headings.iter().map(entry).collect::<String>())
}
