//! Converts HTML to Markdown, using `htmd` for parsing and output.
//!
//! Word processors and browsers emit presentational HTML, such as bold text set through styles, tables
//! without headers, and nested lists outside their parent items. The HTML is therefore first normalized to a
//! few simple tags. `style` reads the styles and `writer` emits the tags.

mod style;
mod writer;

use htmd::element_handler::{HandlerResult, Handlers};
use htmd::node::Node;
use htmd::options::{BulletListMarker, LinkStyle, Options};
use htmd::{Element, HtmlToMarkdown};
use style::{ElementStyle, InlineFormat};
use writer::{AMPERSAND, HtmlWriter, SOURCE_TAG, escape_text};

use super::{SOURCE_ATTRIBUTE, escape_markup, is_safe_url};
use crate::FileError;
use crate::losses::{LossKind, Losses};
use crate::package::corrupt_file_error;

/// Maximum element nesting depth.
const DEPTH_MAX: usize = 200;

/// Maximum row or column span of a cell.
const SPAN_MAX: usize = 64;

/// Elements whose only effect in Markdown is to start a new paragraph.
const BLOCKS: &str = "p div section article main header footer aside nav address center figure figcaption \
                      details summary dl dt dd caption fieldset form tr td th li";

/// Markdown converted from HTML.
pub(super) struct ConvertedMarkdown {
    /// The Markdown text. It ends with a newline unless it is empty.
    pub(super) markdown: String,
    /// True if the HTML is unformatted, or is highlighted source code copied from an editor.
    pub(super) is_plain: bool,
}

/// Converts an HTML page or fragment.
pub(super) fn convert(html: &str, losses: &mut Losses) -> Result<ConvertedMarkdown, FileError> {
    let options = Options {
        bullet_list_marker: BulletListMarker::Dash,
        link_style: LinkStyle::InlinedPreferAutolinks,
        ul_bullet_spacing: 1,
        ol_number_spacing: 1,
        ..Options::default()
    };
    let converter = HtmlToMarkdown::builder().options(options).add_handler(vec![SOURCE_TAG], source).build();
    let tree = converter.html_to_tree(html).map_err(corrupt_file_error)?;
    let mut walk = Normalizer { out: HtmlWriter::default(), losses, depth: 0, is_source: false };
    walk.children(&tree.root(), &InlineFormat::default())?;
    let is_plain = walk.is_source || !walk.out.has_formats;
    let mut markdown =
        converter.convert(walk.out.finish().as_str()).map_err(corrupt_file_error)?.replace(AMPERSAND, "&");
    markdown.extend((!markdown.is_empty()).then_some('\n'));
    Ok(ConvertedMarkdown { markdown, is_plain })
}

fn source(_: &dyn Handlers, element: &Element) -> Option<HandlerResult> {
    attribute(element.node, "title").map(Into::into)
}

struct Normalizer<'l> {
    out: HtmlWriter,
    losses: &'l mut Losses,
    depth: usize,
    /// True once a block of source code in Visual Studio Code's clipboard format has been encountered.
    is_source: bool,
}

impl Normalizer<'_> {
    fn children(&mut self, node: &Node<'_>, look: &InlineFormat) -> Result<(), FileError> {
        self.descend(|walk| children(node).try_for_each(|child| walk.node(&child, look)))
    }

    fn descend(&mut self, work: impl FnOnce(&mut Self) -> Result<(), FileError>) -> Result<(), FileError> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(corrupt_file_error("its HTML is nested too deeply"));
        }
        work(self)?;
        self.depth -= 1;
        Ok(())
    }

    fn node(&mut self, node: &Node<'_>, look: &InlineFormat) -> Result<(), FileError> {
        let Some(tag) = node.tag_name() else {
            node.text().inspect(|text| self.out.write_text(text, look));
            return Ok(());
        };
        let (style, is_block) = (ElementStyle::from_node(node), BLOCKS.split(' ').any(|block| block == tag));
        let look = &look.for_element(node, &style);
        if style.is_hidden {
            // Wikipedia hides its formulas and shows them as images.
            node.find(|it| it.tag_name() == Some("math")).inspect(|math| self.math(math, look));
            return Ok(());
        }
        if style.has_other_looks {
            record_formatting_loss(self.losses);
        }
        self.is_source |= tag == "div" && style.is_source && self.out.is_empty();
        if is_block {
            self.out.write_separator();
        }
        match tag {
            _ if let Some(source) = attribute(node, SOURCE_ATTRIBUTE) => {
                self.out.write_raw_markdown(&source, look)
            }
            "head" | "script" | "style" | "noscript" | "template" | "select" | "button" => {}
            "video" | "audio" | "iframe" | "object" | "embed" | "canvas" => {
                self.losses.add(LossKind::Objects, 1)
            }
            "svg" => self.losses.add(LossKind::Pictures, 1),
            "math" => self.math(node, look),
            "br" => self.out.line_break(),
            "hr" => self.out.block(&format!("<p>{}</p>", writer::source("---"))),
            "img" => self.image(node, look),
            "input" if attribute_equals(node, "type", "checkbox") => {
                self.out.write_task_checkbox(node.attr("checked").is_some())
            }
            _ if let Some(small) =
                style.is_raised.and_then(|is_raised| format_script(&text_content(node), is_raised)) =>
            {
                self.out.has_formats = true;
                self.out.write_text(&small, look);
            }
            "h1" | "h2" | "h3" | "h4" | "h5" | "h6" => {
                self.write_single_line(tag, |walk| walk.children(node, &look.without_bold()))?;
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
            self.out.write_separator();
        }
        Ok(())
    }

    /// Writes a heading or cell, which cannot contain blocks in Markdown.
    fn write_single_line(
        &mut self,
        tag: &str,
        work: impl FnOnce(&mut Self) -> Result<(), FileError>,
    ) -> Result<(), FileError> {
        if self.out.is_in_line() {
            self.out.write_separator();
            return work(self);
        }
        self.out.begin_line(tag);
        work(self)?;
        self.out.end_line(tag);
        Ok(())
    }

    fn image(&mut self, node: &Node<'_>, look: &InlineFormat) {
        let [address, words] = ["src", "alt"].map(|name| attribute(node, name).unwrap_or_default());
        if address.starts_with("data:") || !address.is_empty() && is_safe_url(&address) {
            self.out.inline(
                &format!("<img src=\"{}\" alt=\"{}\">", escape_text(&address), escape_text(&words)),
                look,
            );
        } else {
            self.losses.add(LossKind::Pictures, 1);
            self.out.write_text(&words, look);
        }
    }

    fn math(&mut self, node: &Node<'_>, look: &InlineFormat) {
        match node.find(|it| attribute_equals(it, "encoding", "application/x-tex")) {
            Some(tex) => self
                .out
                .write_raw_markdown(&format!("${}$", text_content(&tex).trim().replace('\n', " ")), look),
            None => {
                self.losses.add(LossKind::Equations, 1);
                self.out.has_formats = true;
                self.out.write_text(&linearize_math(node, DEPTH_MAX), look);
            }
        }
    }

    fn code(&mut self, node: &Node<'_>, look: &InlineFormat) {
        let code = text_content(node);
        if self.out.is_in_line() {
            return self.out.write_text(&code, look);
        }
        let mut language = String::new();
        node.find(|it| {
            let classes = attribute(it, "class").unwrap_or_default();
            let named = classes.split(' ').find(|class| class.starts_with("language-"));
            named.map(|class| language = escape_markup(class)).is_some()
        });
        self.out.block(&format!("<pre><code class=\"{language}\">{}</code></pre>", escape_markup(&code)));
    }

    /// Writes a list. Google Docs and LibreOffice put a nested list after its parent item rather than inside
    /// it, so each item stays open until the next item begins.
    fn list(&mut self, node: &Node<'_>, tag: &str, look: &InlineFormat) -> Result<(), FileError> {
        let numbers = list_item_numbers(node);
        // Markdown lists must be numbered consecutively. Any other numbering is written as literal text.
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
            labels.pop_if(|_| is_item).inspect(|number| self.out.write_item_prefix(&format!("{number}\\. ")));
            attribute(&child, "aria-checked")
                .inspect(|checked| self.out.write_task_checkbox(checked == "true"));
            self.descend(|walk| walk.node(&child, look))?;
        }
        self.out.block(&format!("{}</{tag}>", if has_item { "</li>" } else { "" }));
        Ok(())
    }

    /// Writes a table, using the first row as the header. Merged cells are split, with the content going into
    /// the first cell.
    fn table(&mut self, node: &Node<'_>, look: &InlineFormat) -> Result<(), FileError> {
        let rows = children(node).flat_map(|section| children(&section));
        let rows: Vec<_> = rows.filter(|it| it.tag_name() == Some("tr")).collect();
        let is_cell = |node: &Node<'_>| matches!(node.tag_name(), Some("td" | "th"));
        let cells: usize = rows.iter().map(|row| children(row).filter(is_cell).count()).sum();
        // This table is only used for layout.
        if cells < 2 || rows.iter().any(|row| row.find(|it| it.tag_name() == Some("table")).is_some()) {
            return self.children(node, look);
        }
        for caption in children(node).filter(|it| it.tag_name() == Some("caption")) {
            self.descend(|walk| walk.node(&caption, look))?;
        }
        self.out.block("<table>");
        // For each column, the first row not covered by a cell spanning from above.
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
                self.losses.add_if(LossKind::Merges, columns * rows > 1);
                self.write_single_line(tag, |walk| walk.descend(|walk| walk.node(&cell, look)))?;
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

/// Records that some formatting was lost. Repeated calls are counted only once.
pub(super) fn record_formatting_loss(losses: &mut Losses) {
    losses.add_if(LossKind::TextLooks, losses.count(LossKind::TextLooks) == 0);
}

fn children<'a>(node: &Node<'a>) -> impl Iterator<Item = Node<'a>> + use<'a> {
    std::iter::successors(node.first_child(), Node::next_sibling)
}

fn attribute(node: &Node<'_>, name: &str) -> Option<String> {
    node.attr(name).map(|value| value.to_string())
}

fn attribute_equals(node: &Node<'_>, name: &str, wanted: &str) -> bool {
    node.attr(name).is_some_and(|value| value.eq_ignore_ascii_case(wanted))
}

/// Returns all text in an element, including line breaks.
fn text_content(node: &Node<'_>) -> String {
    let mut letters = String::new();
    node.find(|it| {
        letters.push_str(if it.tag_name() == Some("br") { "\n" } else { "" });
        letters.push_str(it.text().as_deref().unwrap_or_default());
        false
    });
    letters
}

/// Returns the numbers of a list's items.
fn list_item_numbers(list: &Node<'_>) -> Vec<i64> {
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

/// Converts MathML to linear notation, as a user would type it. Simply concatenating the text would turn the
/// fraction 1/2 into 12.
fn linearize_math(node: &Node<'_>, depth_left: usize) -> String {
    let elements = children(node).filter(|it| depth_left > 0 && it.tag_name().is_some());
    let parts: Vec<_> = elements.map(|it| linearize_math(&it, depth_left - 1)).collect();
    match (node.tag_name().unwrap_or_default(), &parts[..]) {
        (_, []) => text_content(node).trim().to_owned(),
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

/// Converts superscript or subscript text to a plain-text form that preserves its meaning. Returns `None` if
/// no conversion is needed, as in `1st` or `[2]`.
fn format_script(words: &str, is_raised: bool) -> Option<String> {
    let is_plain = !words.contains(char::is_alphanumeric)
        || words.trim().starts_with('[')
        || matches!(words.trim(), "st" | "nd" | "rd" | "th");
    let marked = || format!("{}({})", if is_raised { '^' } else { '_' }, words.trim());
    script_digits(words, is_raised).filter(|it| !it.is_empty()).or_else(|| (!is_plain).then(marked))
}

/// Returns a number in superscript or subscript digits, so that 10³ does not become 103.
fn script_digits(number: &str, is_raised: bool) -> Option<String> {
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
