//! Renders blocks as HTML. All tag and attribute names are hardcoded here; the document only supplies escaped
//! values.

use std::fmt::Write as _;

use super::outline::{self, Inline, InlineRun, InlineStyle, ListItem, OutlineBlock, OutlineCell};

/// Renders blocks as HTML.
pub(super) fn write(blocks: &[OutlineBlock<'_>]) -> String {
    let mut out = String::new();
    write_blocks(blocks, &mut out);
    out
}

fn write_blocks(blocks: &[OutlineBlock<'_>], out: &mut String) {
    for block in blocks {
        match block {
            OutlineBlock::Paragraph(runs) => element("p", "", out, |out| write_runs(runs, out)),
            OutlineBlock::Heading { level, runs } => {
                element(&format!("h{level}"), "", out, |out| write_runs(runs, out))
            }
            OutlineBlock::Code { language, code } => {
                let class = language.map(|name| format!(" class=\"language-{name}\"")).unwrap_or_default();
                let _ = write!(out, "<pre><code{class}>{}</code></pre>", escape(code));
            }
            OutlineBlock::Quote(blocks) => element("blockquote", "", out, |out| write_blocks(blocks, out)),
            OutlineBlock::List { start, items } => {
                let tag = if start.is_some() { "ol" } else { "ul" };
                let start = numeric_attribute("start", start.unwrap_or(1));
                element(tag, &start, out, |out| items.iter().for_each(|item| write_item(item, out)));
            }
            OutlineBlock::Rule => out.push_str("<hr>"),
            OutlineBlock::Table(rows) => {
                element("table", "", out, |out| rows.iter().for_each(|row| write_row(row, out)))
            }
        }
    }
}

fn write_item(item: &ListItem<'_>, out: &mut String) {
    element("li", "", out, |out| {
        out.push_str(match item.checked {
            Some(true) => "<input type=\"checkbox\" disabled checked>",
            Some(false) => "<input type=\"checkbox\" disabled>",
            None => "",
        });
        write_blocks(&item.blocks, out);
    });
}

fn write_row(cells: &[OutlineCell<'_>], out: &mut String) {
    element("tr", "", out, |out| {
        for cell in cells {
            let spans = numeric_attribute("colspan", cell.columns) + &numeric_attribute("rowspan", cell.rows);
            element(if cell.is_header { "th" } else { "td" }, &spans, out, |out| {
                write_blocks(&cell.blocks, out)
            });
        }
    });
}

fn write_runs(runs: &[InlineRun<'_>], out: &mut String) {
    let close = |styles: &[InlineStyle<'_>], out: &mut String| {
        for style in styles.iter().rev() {
            let _ = write!(out, "</{}>", tag(*style));
        }
    };
    let mut open = Vec::new();
    for run in runs {
        let kept = outline::continued_style_count(&open, &run.styles);
        close(&open[kept..], out);
        for style in outline::update_open_styles(&mut open, kept, &run.styles) {
            let _ = match style {
                InlineStyle::Link(href) => write!(out, "<a href=\"{}\">", escape(href)),
                _ => write!(out, "<{}>", tag(*style)),
            };
        }
        let _ = match run.content {
            Inline::Text(text) => out.write_str(&escape(text)),
            Inline::Break => out.write_str("<br>"),
            Inline::Image { src, alt } => {
                write!(out, "<img src=\"{}\" alt=\"{}\">", escape(src), escape(alt))
            }
        };
    }
    close(&open, out);
}

fn tag(style: InlineStyle<'_>) -> &'static str {
    match style {
        InlineStyle::Link(_) => "a",
        InlineStyle::Tag(tag) => tag,
        InlineStyle::Code => "code",
    }
}

fn element(tag: &str, attributes: &str, out: &mut String, content: impl FnOnce(&mut String)) {
    let _ = write!(out, "<{tag}{attributes}>");
    content(out);
    let _ = write!(out, "</{tag}>");
}

/// Formats an attribute that defaults to 1.
fn numeric_attribute(name: &str, value: u64) -> String {
    if value == 1 { String::new() } else { format!(" {name}=\"{value}\"") }
}

fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\'' => out.push_str("&#39;"),
            _ => out.push(letter),
        }
    }
    out
}
