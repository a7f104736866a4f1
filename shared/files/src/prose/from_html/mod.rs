//! HTML as Markdown. `htmd` parses and writes.
//!
//! Word processors and browsers write HTML for the eye: bold by a style, tables without a head, lists beside
//! their items. So the HTML is first written anew with a few plain tags. `look` reads the styles, and
//! `writer` writes the tags.

mod look;
mod writer;

use htmd::element_handler::{HandlerResult, Handlers};
use htmd::node::Node;
use htmd::options::{BulletListMarker, LinkStyle, Options};
use htmd::{Element, HtmlToMarkdown};
use look::{Look, Style};
use writer::{AMPERSAND, SOURCE_TAG, Writer, text_of};

use super::{SOURCE_ATTRIBUTE, escaped, is_safe};
use crate::FileError;
use crate::losses::{Losses, Lost};
use crate::package::damaged;

/// Most levels of elements.
const DEPTH_MAX: usize = 200;

/// Most rows or columns that a cell spans.
const SPAN_MAX: usize = 64;

/// Elements that begin a paragraph, and have no other meaning in Markdown.
const BLOCKS: &str = "p div section article main header footer aside nav address center figure figcaption \
                      details summary dl dt dd caption fieldset form tr td th li";

/// Markdown that was made from HTML.
pub(super) struct Converted {
    /// It ends with a line feed, unless it is empty.
    pub(super) markdown: String,
    /// True if the HTML has no formats, or is the coloured source that an editor copies.
    pub(super) is_plain: bool,
}

/// Converts a page, or a part of one.
pub(super) fn convert(html: &str, losses: &mut Losses) -> Result<Converted, FileError> {
    let options = Options {
        bullet_list_marker: BulletListMarker::Dash,
        link_style: LinkStyle::InlinedPreferAutolinks,
        ul_bullet_spacing: 1,
        ol_number_spacing: 1,
        ..Options::default()
    };
    let converter = HtmlToMarkdown::builder().options(options).add_handler(vec![SOURCE_TAG], source).build();
    let tree = converter.html_to_tree(html).map_err(damaged)?;
    let mut walk = Walk { out: Writer::default(), losses, depth: 0, is_source: false };
    walk.children(&tree.root(), &Look::default())?;
    let is_plain = walk.is_source || !walk.out.has_formats;
    let mut markdown =
        converter.convert(walk.out.finish().as_str()).map_err(damaged)?.replace(AMPERSAND, "&");
    markdown.extend((!markdown.is_empty()).then_some('\n'));
    Ok(Converted { markdown, is_plain })
}

fn source(_: &dyn Handlers, element: &Element) -> Option<HandlerResult> {
    attribute(element.node, "title").map(Into::into)
}

struct Walk<'l> {
    out: Writer,
    losses: &'l mut Losses,
    depth: usize,
    /// True after a block of source code, as Visual Studio Code copies it.
    is_source: bool,
}

impl Walk<'_> {
    fn children(&mut self, node: &Node<'_>, look: &Look) -> Result<(), FileError> {
        self.deeper(|walk| children(node).try_for_each(|child| walk.node(&child, look)))
    }

    fn deeper(&mut self, work: impl FnOnce(&mut Self) -> Result<(), FileError>) -> Result<(), FileError> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(damaged("its HTML is nested too deep"));
        }
        work(self)?;
        self.depth -= 1;
        Ok(())
    }

    fn node(&mut self, node: &Node<'_>, look: &Look) -> Result<(), FileError> {
        let Some(tag) = node.tag_name() else {
            node.text().inspect(|text| self.out.words(text, look));
            return Ok(());
        };
        let (style, is_block) = (Style::of(node), BLOCKS.split(' ').any(|block| block == tag));
        let look = &look.inside(node, &style);
        if style.is_hidden {
            // Wikipedia hides its formulas, and shows pictures of them.
            node.find(|it| it.tag_name() == Some("math")).inspect(|math| self.math(math, look));
            return Ok(());
        }
        if style.has_other_looks {
            lose_looks(self.losses);
        }
        self.is_source |= tag == "div" && style.is_source && self.out.is_empty();
        if is_block {
            self.out.gap();
        }
        match tag {
            _ if let Some(source) = attribute(node, SOURCE_ATTRIBUTE) => self.out.source(&source, look),
            "head" | "script" | "style" | "noscript" | "template" | "select" | "button" => {}
            "video" | "audio" | "iframe" | "object" | "embed" | "canvas" => self.losses.add(Lost::Objects, 1),
            "svg" => self.losses.add(Lost::Pictures, 1),
            "math" => self.math(node, look),
            "br" => self.out.line_break(),
            "hr" => self.out.block(&format!("<p>{}</p>", writer::source("---"))),
            "img" => self.picture(node, look),
            "input" if is(node, "type", "checkbox") => self.out.task(node.attr("checked").is_some()),
            _ if let Some(small) =
                style.is_raised.and_then(|is_raised| script(&letters(node), is_raised)) =>
            {
                self.out.has_formats = true;
                self.out.words(&small, look);
            }
            "h1" | "h2" | "h3" | "h4" | "h5" | "h6" => {
                self.line(tag, |walk| walk.children(node, &look.without_bold()))?;
            }
            "pre" => self.code(node, look),
            "blockquote" => {
                self.out.block("<blockquote>");
                self.children(node, look)?;
                self.out.block("</blockquote>");
            }
            "ul" | "ol" if !self.out.is_in_line() => self.list(node, tag, look)?,
            "table" if !self.out.is_in_line() => self.table(node, look)?,
            _ => self.children(node, look)?,
        }
        if is_block {
            self.out.gap();
        }
        Ok(())
    }

    /// Writes a heading or a cell, in which Markdown has no blocks.
    fn line(
        &mut self,
        tag: &str,
        work: impl FnOnce(&mut Self) -> Result<(), FileError>,
    ) -> Result<(), FileError> {
        if self.out.is_in_line() {
            self.out.gap();
            return work(self);
        }
        self.out.begin_line(tag);
        work(self)?;
        self.out.end_line(tag);
        Ok(())
    }

    fn picture(&mut self, node: &Node<'_>, look: &Look) {
        let [address, words] = ["src", "alt"].map(|name| attribute(node, name).unwrap_or_default());
        if address.starts_with("data:") || !address.is_empty() && is_safe(&address) {
            self.out
                .inline(&format!("<img src=\"{}\" alt=\"{}\">", text_of(&address), text_of(&words)), look);
        } else {
            self.losses.add(Lost::Pictures, 1);
            self.out.words(&words, look);
        }
    }

    fn math(&mut self, node: &Node<'_>, look: &Look) {
        match node.find(|it| is(it, "encoding", "application/x-tex")) {
            Some(tex) => self.out.source(&format!("${}$", letters(&tex).trim().replace('\n', " ")), look),
            None => {
                self.losses.add(Lost::Equations, 1);
                self.out.has_formats = true;
                self.out.words(&in_one_line(node, DEPTH_MAX), look);
            }
        }
    }

    fn code(&mut self, node: &Node<'_>, look: &Look) {
        let code = letters(node);
        if self.out.is_in_line() {
            return self.out.words(&code, look);
        }
        let mut language = String::new();
        node.find(|it| {
            let classes = attribute(it, "class").unwrap_or_default();
            let named = classes.split(' ').find(|class| class.starts_with("language-"));
            named.map(|class| language = escaped(class)).is_some()
        });
        self.out.block(&format!("<pre><code class=\"{language}\">{}</code></pre>", escaped(&code)));
    }

    /// Google Docs and LibreOffice put a nested list behind its item. So an item ends where the next begins.
    fn list(&mut self, node: &Node<'_>, tag: &str, look: &Look) -> Result<(), FileError> {
        let numbers = numbers(node);
        // Markdown can only count upwards by one. Other numbers become words.
        let is_counted = tag == "ul" || numbers.windows(2).all(|pair| pair[0] + 1 == pair[1]);
        let start = u16::try_from(numbers.first().copied().unwrap_or(1)).ok().filter(|_| is_counted);
        let (tag, mut labels) = if start.is_some() { (tag, Vec::new()) } else { ("ul", numbers) };
        labels.reverse();
        self.out.block(&format!("<{tag} start=\"{}\">", start.unwrap_or(1)));
        let mut has_item = false;
        for child in children(node) {
            let is_item = child.tag_name() == Some("li");
            if is_item || child.tag_name().is_some() && !has_item {
                self.out.begin_item(std::mem::replace(&mut has_item, true));
            }
            labels.pop_if(|_| is_item).inspect(|number| self.out.label(&format!("{number}\\. ")));
            attribute(&child, "aria-checked").inspect(|checked| self.out.task(checked == "true"));
            self.deeper(|walk| walk.node(&child, look))?;
        }
        self.out.block(&format!("{}</{tag}>", if has_item { "</li>" } else { "" }));
        Ok(())
    }

    /// The first row becomes the head. A merged cell becomes its first cell, with empty ones beside it.
    fn table(&mut self, node: &Node<'_>, look: &Look) -> Result<(), FileError> {
        let rows = children(node).flat_map(|section| children(&section));
        let rows: Vec<_> = rows.filter(|it| it.tag_name() == Some("tr")).collect();
        let is_cell = |node: &Node<'_>| matches!(node.tag_name(), Some("td" | "th"));
        let cells: usize = rows.iter().map(|row| children(row).filter(is_cell).count()).sum();
        // Such a table only arranges a page.
        if cells < 2 || rows.iter().any(|row| row.find(|it| it.tag_name() == Some("table")).is_some()) {
            return self.children(node, look);
        }
        for caption in children(node).filter(|it| it.tag_name() == Some("caption")) {
            self.deeper(|walk| walk.node(&caption, look))?;
        }
        self.out.block("<table>");
        // For each column, the first row that no cell from above covers.
        let mut free_from: Vec<usize> = Vec::new();
        for (at, row) in rows.iter().enumerate() {
            let (tag, look) = if at == 0 { ("th", &look.without_bold()) } else { ("td", look) };
            let (mut column, empty) = (0, format!("<{tag}></{tag}>"));
            self.out.block("<tr>");
            for cell in children(row).filter(is_cell) {
                while free_from.get(column).is_some_and(|free| *free > at) {
                    self.out.block(&empty);
                    column += 1;
                }
                let span = |name| attribute(&cell, name).and_then(|it| it.parse().ok()).unwrap_or(1usize);
                let [columns, rows] = ["colspan", "rowspan"].map(|name| span(name).clamp(1, SPAN_MAX));
                self.losses.add(Lost::Merges, (columns * rows > 1).into());
                self.line(tag, |walk| walk.deeper(|walk| walk.node(&cell, look)))?;
                self.out.block(&empty.repeat(columns - 1));
                free_from.resize(free_from.len().max(column + columns), 0);
                free_from[column..column + columns].fill(at + rows);
                column += columns;
            }
            self.out.block("</tr>");
        }
        self.out.block("</table>");
        Ok(())
    }
}

/// Notes that looks are lost. They count once.
pub(super) fn lose_looks(losses: &mut Losses) {
    losses.add(Lost::TextLooks, (losses.count(Lost::TextLooks) == 0).into());
}

fn children<'a>(node: &Node<'a>) -> impl Iterator<Item = Node<'a>> + use<'a> {
    std::iter::successors(node.first_child(), Node::next_sibling)
}

fn attribute(node: &Node<'_>, name: &str) -> Option<String> {
    node.attr(name).map(|value| value.to_string())
}

fn is(node: &Node<'_>, name: &str, wanted: &str) -> bool {
    node.attr(name).is_some_and(|value| value.eq_ignore_ascii_case(wanted))
}

/// Returns all text in an element, with its breaks.
fn letters(node: &Node<'_>) -> String {
    let mut letters = String::new();
    node.find(|it| {
        letters.push_str(if it.tag_name() == Some("br") { "\n" } else { "" });
        letters.push_str(it.text().as_deref().unwrap_or_default());
        false
    });
    letters
}

/// Returns the numbers of a list's items.
fn numbers(list: &Node<'_>) -> Vec<i64> {
    let number = |node: &Node<'_>, name| attribute(node, name)?.trim().parse::<i32>().ok().map(i64::from);
    let items: Vec<_> = children(list).filter(|it| it.tag_name() == Some("li")).collect();
    let (first, step) = if list.attr("reversed").is_some() { (items.len() as i64, -1) } else { (1, 1) };
    let mut last = number(list, "start").unwrap_or(first) - step;
    let next = |item| {
        last = number(item, "value").unwrap_or(last + step);
        last
    };
    items.iter().map(next).collect()
}

/// Writes MathML as people type it. Its letters alone would turn one half into 12.
fn in_one_line(node: &Node<'_>, depth_left: usize) -> String {
    let elements = children(node).filter(|it| depth_left > 0 && it.tag_name().is_some());
    let parts: Vec<_> = elements.map(|it| in_one_line(&it, depth_left - 1)).collect();
    match (node.tag_name().unwrap_or_default(), &parts[..]) {
        (_, []) => letters(node).trim().to_owned(),
        ("semantics", [shown, ..]) => shown.clone(),
        ("mfrac", [above, below]) => format!("({above})/({below})"),
        ("msup" | "mover", [base, above]) => format!("{base}^({above})"),
        ("msub" | "munder", [base, below]) => format!("{base}_({below})"),
        ("msubsup" | "munderover", [base, below, above]) => format!("{base}_({below})^({above})"),
        ("mroot", [base, degree]) => format!("({base})^(1/({degree}))"),
        ("msqrt", _) => format!("√({})", parts.join(" ")),
        ("mtable", _) => parts.join("; "),
        _ => parts.join(" "),
    }
}

/// Returns raised or lowered words in a form that keeps their meaning. `None` if they need none, as in `1st`
/// or `[2]`.
fn script(words: &str, is_raised: bool) -> Option<String> {
    let is_plain = !words.contains(char::is_alphanumeric)
        || words.trim().starts_with('[')
        || matches!(words.trim(), "st" | "nd" | "rd" | "th");
    let marked = || format!("{}({})", if is_raised { '^' } else { '_' }, words.trim());
    small_digits(words, is_raised).filter(|it| !it.is_empty()).or_else(|| (!is_plain).then(marked))
}

/// Returns a number in raised or lowered digits. Without them, 10³ would read as 103.
fn small_digits(number: &str, is_raised: bool) -> Option<String> {
    let small = if is_raised {
        "⁰¹²³⁴⁵⁶⁷⁸⁹⁺⁻⁻ⁿ "
    } else {
        "₀₁₂₃₄₅₆₇₈₉₊₋₋ₙ "
    };
    number
        .chars()
        .map(|sign| small.chars().nth("0123456789+-−n ".chars().position(|it| it == sign)?))
        .collect()
}
