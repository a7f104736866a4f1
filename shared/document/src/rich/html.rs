//! Blocks as HTML. Every tag and attribute name is written here; the document gives only escaped values.

use std::fmt::Write as _;

use super::outline::{self, Block, Cell, Inline, ListItem, Run, Style};

/// Returns the HTML of blocks.
pub(super) fn write(blocks: &[Block<'_>]) -> String {
    let mut out = String::new();
    write_blocks(blocks, &mut out);
    out
}

fn write_blocks(blocks: &[Block<'_>], out: &mut String) {
    for block in blocks {
        match block {
            Block::Paragraph(runs) => element("p", "", out, |out| write_runs(runs, out)),
            Block::Heading { level, runs } => {
                element(&format!("h{level}"), "", out, |out| write_runs(runs, out))
            }
            Block::Code { language, code } => {
                let class = language.map(|name| format!(" class=\"language-{name}\"")).unwrap_or_default();
                let _ = write!(out, "<pre><code{class}>{}</code></pre>", escaped(code));
            }
            Block::Quote(blocks) => element("blockquote", "", out, |out| write_blocks(blocks, out)),
            Block::List { start, items } => {
                let tag = if start.is_some() { "ol" } else { "ul" };
                let start = number("start", start.unwrap_or(1));
                element(tag, &start, out, |out| items.iter().for_each(|item| write_item(item, out)));
            }
            Block::Rule => out.push_str("<hr>"),
            Block::Table(rows) => {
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

fn write_row(cells: &[Cell<'_>], out: &mut String) {
    element("tr", "", out, |out| {
        for cell in cells {
            let spans = number("colspan", cell.columns) + &number("rowspan", cell.rows);
            element(if cell.is_header { "th" } else { "td" }, &spans, out, |out| {
                write_blocks(&cell.blocks, out)
            });
        }
    });
}

fn write_runs(runs: &[Run<'_>], out: &mut String) {
    let close = |styles: &[Style<'_>], out: &mut String| {
        for style in styles.iter().rev() {
            let _ = write!(out, "</{}>", tag(*style));
        }
    };
    let mut open = Vec::new();
    for run in runs {
        let kept = outline::kept(&open, &run.styles);
        close(&open[kept..], out);
        for style in outline::reopen(&mut open, kept, &run.styles) {
            let _ = match style {
                Style::Link(href) => write!(out, "<a href=\"{}\">", escaped(href)),
                _ => write!(out, "<{}>", tag(*style)),
            };
        }
        let _ = match run.content {
            Inline::Text(text) => out.write_str(&escaped(text)),
            Inline::Break => out.write_str("<br>"),
            Inline::Image { src, alt } => {
                write!(out, "<img src=\"{}\" alt=\"{}\">", escaped(src), escaped(alt))
            }
        };
    }
    close(&open, out);
}

fn tag(style: Style<'_>) -> &'static str {
    match style {
        Style::Link(_) => "a",
        Style::Tag(tag) => tag,
        Style::Code => "code",
    }
}

fn element(tag: &str, attributes: &str, out: &mut String, content: impl FnOnce(&mut String)) {
    let _ = write!(out, "<{tag}{attributes}>");
    content(out);
    let _ = write!(out, "</{tag}>");
}

/// Returns an attribute whose default is 1.
fn number(name: &str, value: u64) -> String {
    if value == 1 { String::new() } else { format!(" {name}=\"{value}\"") }
}

fn escaped(text: &str) -> String {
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
