//! Converts HTML to Markdown, using `htmd` for parsing and output.
//!
//! Word processors and browsers emit presentational HTML, such as bold text set through styles, tables
//! without headers, and nested lists outside their parent items. The HTML is therefore first normalized to a
//! few simple tags. `style` reads the styles and `writer` emits the tags.

mod style;
mod writer;

use std::collections::BTreeMap;

use htmd::element_handler::{HandlerResult, Handlers};
use htmd::node::Node;
use htmd::options::{BulletListMarker, LinkStyle, Options};
use htmd::{Element, HtmlToMarkdown};
use rustidocs_markdown::PAGE_BREAK;
pub(super) use style::is_monospace;
use style::{ElementStyle, InlineFormat};
use writer::{AMPERSAND, BACKSLASH, HtmlWriter, SOURCE_TAG, escape_text};

use super::marks::is_mark;
use super::tokens::heading_id;
use super::{Notes, SOURCE_ATTRIBUTE, escape_markup, is_safe_url};
use crate::FileError;
use crate::losses::LossKind;
use crate::package::corrupt_file_error;

/// Maximum element nesting depth.
const DEPTH_MAX: usize = 200;

/// Maximum row or column span of a cell.
const SPAN_MAX: usize = 64;

/// Elements whose only effect in Markdown is to start a new paragraph.
const BLOCKS: &str = "p div section article main header footer aside nav address center figure figcaption \
                      details summary dl dt dd caption fieldset form tr td th li pre h1 h2 h3 h4 h5 h6";

const HEADINGS: [&str; 6] = ["h1", "h2", "h3", "h4", "h5", "h6"];

/// Maximum length of a table row whose cells are padded to line up, in bytes.
const PADDED_ROW_BYTES_MAX: usize = 160;

/// Returns HTML that converts to exactly this Markdown.
pub(super) fn raw_markdown(markdown: &str) -> String {
    format!("<span {SOURCE_ATTRIBUTE}=\"{}\"></span>", escape_markup(markdown))
}

/// Returns HTML that reports a loss at its position, if `is_lost` is true.
pub(super) fn loss(kind: LossKind, is_lost: bool) -> String {
    if is_lost { format!("<wbr data-loss='{}'>", serde_json::json!(kind)) } else { String::new() }
}

/// Markdown converted from HTML.
pub(super) struct ConvertedMarkdown {
    /// The Markdown text. It ends with a newline unless it is empty.
    pub(super) markdown: String,
    /// True if the HTML is unformatted, or is highlighted source code copied from an editor.
    pub(super) is_plain: bool,
}

/// Converts an HTML page or fragment, and records its losses in `report`.
pub(super) fn convert(html: &str, report: &mut Notes) -> Result<ConvertedMarkdown, FileError> {
    let options = Options {
        bullet_list_marker: BulletListMarker::Dash,
        link_style: LinkStyle::InlinedPreferAutolinks,
        ul_bullet_spacing: 1,
        ol_number_spacing: 1,
        ..Options::default()
    };
    // Padding would count the marks, and would make a change to one cell affect every row.
    let padded_max = if html.contains(is_mark) { 0 } else { PADDED_ROW_BYTES_MAX };
    let table = move |handlers: &dyn Handlers, element: &Element| {
        let table = handlers.fallback(element)?.content;
        Some(
            if table.lines().any(|it| it.len() > padded_max) { remove_padding(&table) } else { table }.into(),
        )
    };
    let builder = HtmlToMarkdown::builder().options(options).add_handler(vec!["table"], table);
    // A heading cannot start a list, so its number needs no escape.
    let heading = |handlers: &dyn Handlers, element: &Element| {
        let text = handlers.fallback(element)?.content;
        let rest = text.trim_start_matches(|it: char| it.is_ascii_digit() || "\n# ".contains(it));
        Some(text.replacen('\\', "", usize::from(rest.starts_with("\\."))).into())
    };
    let converter =
        builder.add_handler(HEADINGS.to_vec(), heading).add_handler(vec![SOURCE_TAG], source).build();
    let tree = converter.html_to_tree(html).map_err(corrupt_file_error)?;
    let (anchors, (out, place)) = (heading_anchors(&tree.root()), Default::default());
    let mut walk = Normalizer { out, report, anchors, place, lists: 0, depth: 0, is_source: false };
    walk.children(&tree.root(), &InlineFormat::default())?;
    let is_plain = walk.is_source || !walk.out.has_formats;
    let mut markdown = converter.convert(walk.out.finish().as_str()).map_err(corrupt_file_error)?;
    markdown.extend((!markdown.is_empty()).then_some('\n'));
    let markdown = walk.out.first_marks + &markdown.replace(AMPERSAND, "&").replace(BACKSLASH, "\\");
    Ok(ConvertedMarkdown { markdown, is_plain })
}

fn remove_padding(table: &str) -> String {
    let rows = table.trim().lines().enumerate().map(|(at, row)| match at {
        1 => format!("|{}\n", " --- |".repeat(row.matches(" |").count())),
        _ => row.split(" |").map(str::trim_end).collect::<Vec<_>>().join(" |") + "\n",
    });
    format!("\n\n{}\n", rows.collect::<String>())
}

/// Maps the ids and bookmarks in each heading to the heading's id in Markdown.
fn heading_anchors(root: &Node<'_>) -> BTreeMap<String, String> {
    let (mut anchors, mut taken) = (BTreeMap::new(), BTreeMap::new());
    for heading in descendants(root).iter().filter(|it| is_heading(it)) {
        let id =
            heading_id(&text_content(heading).split_whitespace().collect::<Vec<_>>().join(" "), &mut taken);
        let names =
            descendants(heading).into_iter().filter_map(|it| attribute(&it, "name").or(attribute(&it, "id")));
        anchors.extend(names.chain([id.clone()]).map(|name| (name, id.clone())));
    }
    anchors
}

fn source(_: &dyn Handlers, element: &Element) -> Option<HandlerResult> {
    attribute(element.node, "title").map(Into::into)
}

struct Normalizer<'l> {
    out: HtmlWriter,
    report: &'l mut Notes,
    anchors: BTreeMap<String, String>,
    /// The latest paragraph with words, which tells the user where something was lost.
    place: String,
    /// The number of open lists in the current cell.
    lists: usize,
    depth: usize,
    /// True once a block of source code in Visual Studio Code's clipboard format has been encountered.
    is_source: bool,
}

impl Normalizer<'_> {
    fn lose(&mut self, kind: LossKind) {
        self.report.record_loss(kind, &self.place);
    }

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
        let look = &mut look.for_element(node, &style);
        if let Some(text) = (tag == "p" || is_heading(node)).then(|| text_content(node))
            && text.contains(char::is_alphabetic)
        {
            self.place = text;
        }
        match attribute(node, "href").filter(|url| tag == "a" && !url.is_empty()) {
            Some(url) if let Some(id) = url.strip_prefix('#').and_then(|it| self.anchors.get(it)) => {
                look.link = Some(format!("#{id}"))
            }
            Some(url) if url.starts_with('#') || !is_safe_url(&url) => {
                // A link with mixed formatting can consist of several elements.
                if node.next_sibling().is_none_or(|next| !attribute_equals(&next, "href", &url)) {
                    self.lose(LossKind::Links);
                }
            }
            url => look.link = url.or(look.link.take()),
        }
        if style.is_hidden {
            // Wikipedia hides its formulas and shows them as images.
            node.find(|it| it.tag_name() == Some("math")).inspect(|math| self.math(math, look));
            return Ok(());
        }
        if style.has_other_looks {
            self.lose(LossKind::TextLooks);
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
            "video" | "audio" | "iframe" | "object" | "embed" | "canvas" => self.lose(LossKind::Objects),
            "svg" => self.lose(LossKind::Pictures),
            "math" => self.math(node, look),
            "br" => self.out.line_break(),
            "hr" => self.out.block(&format!("<p>{}</p>", writer::source("---"))),
            "img" => self.image(node, look),
            "input" if attribute_equals(node, "type", "checkbox") => {
                self.out.write_task_checkbox(node.attr("checked").is_some())
            }
            "wbr" => match attribute(node, "data-loss").and_then(|it| serde_json::from_str(&it).ok()) {
                // Links have a color of their own.
                Some(kind) if kind != LossKind::TextColors || look.link.is_none() => self.lose(kind),
                _ => {}
            },
            "div"
                if node.first_child().is_none()
                    && attribute_equals(node, "style", "page-break-after: always") =>
            {
                let html = format!("<p>{}</p>", writer::source(PAGE_BREAK));
                if !self.out.is_empty() && !self.out.ends_with(&html) {
                    self.out.block(&html);
                }
            }
            _ if is_heading(node) && self.out.is_in_line() => {
                look.is_bold = true;
                self.lose(LossKind::CellBlocks);
                self.children(node, look)?;
            }
            _ if is_heading(node) => {
                self.write_single_line(tag, |walk| walk.children(node, &look.without_bold()))?
            }
            "pre" => self.code(node, look)?,
            "blockquote" => {
                self.out.block("<blockquote>");
                self.children(node, look)?;
                self.out.block("</blockquote>");
            }
            "ul" | "ol" if self.out.is_in_line() => self.list_in_cell(node, tag, look)?,
            "ul" | "ol" => self.list(node, tag, look)?,
            "table" => self.table(node, look)?,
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
        self.out.begin_line(tag);
        work(self)?;
        self.out.end_line(tag);
        Ok(())
    }

    fn image(&mut self, node: &Node<'_>, look: &InlineFormat) {
        let [address, alt_text] = ["src", "alt"].map(|name| attribute(node, name).unwrap_or_default());
        let width = attribute(node, "width").and_then(|it| it.parse::<u16>().ok()).map(|it| format!("|{it}"));
        let alt = alt_text.split_whitespace().collect::<Vec<_>>().join(" ") + &width.unwrap_or_default();
        if address.starts_with("data:") || !address.is_empty() && is_safe_url(&address) {
            self.out.inline(
                &format!("<img src=\"{}\" alt=\"{}\">", escape_text(&address), escape_text(&alt)),
                look,
            );
        } else {
            self.lose(LossKind::Pictures);
            self.out.write_text(&alt_text, look);
        }
    }

    fn math(&mut self, node: &Node<'_>, look: &InlineFormat) {
        match node.find(|it| attribute_equals(it, "encoding", "application/x-tex")) {
            Some(tex) => self
                .out
                .write_raw_markdown(&format!("${}$", text_content(&tex).trim().replace('\n', " ")), look),
            None => {
                self.lose(LossKind::Equations);
                self.out.has_formats = true;
                self.out.write_text(&linearize_math(node, DEPTH_MAX), look);
            }
        }
    }

    fn code(&mut self, node: &Node<'_>, look: &mut InlineFormat) -> Result<(), FileError> {
        let code = text_content(node);
        for lost in descendants(node).iter().filter(|it| it.tag_name() == Some("wbr")) {
            self.node(lost, look)?;
        }
        if self.out.is_in_line() || code.replace(is_mark, "").trim().is_empty() {
            look.is_code = true;
            for line in code.lines() {
                self.out.write_text(line, look);
                self.out.write_separator();
            }
        } else {
            let classes: Vec<_> = descendants(node).iter().filter_map(|it| attribute(it, "class")).collect();
            let language = classes.iter().flat_map(|it| it.split(' ')).find(|it| it.starts_with("language-"));
            self.out.write_code(code.trim_end(), &escape_markup(language.unwrap_or_default()));
        }
        Ok(())
    }

    /// Writes a list as lines of text, since a Markdown cell cannot contain blocks.
    fn list_in_cell(&mut self, node: &Node<'_>, tag: &str, look: &InlineFormat) -> Result<(), FileError> {
        let (mut numbers, indent) = (list_item_numbers(node).into_iter(), "\u{2003}".repeat(self.lists));
        self.lists += 1;
        for child in children(node) {
            if child.tag_name() == Some("li")
                && let Some(number) = numbers.next()
            {
                let marker = if tag == "ol" { &format!("{number}.") } else { "•" };
                self.out.write_prefix(&format!("{indent}{marker} "), true);
            }
            self.descend(|walk| walk.node(&child, look))?;
        }
        self.lists -= 1;
        Ok(())
    }

    /// Writes a list. Google Docs and LibreOffice put a nested list after its parent item rather than inside
    /// it, so each item stays open until the next item begins.
    fn list(&mut self, node: &Node<'_>, tag: &str, look: &InlineFormat) -> Result<(), FileError> {
        let numbers = list_item_numbers(node);
        // Markdown lists must be numbered consecutively. Any other numbering is written as literal text.
        let is_counted = tag == "ul" || numbers.windows(2).all(|pair| pair[0] + 1 == pair[1]);
        let start =
            u16::try_from(numbers.first().copied().unwrap_or(1)).ok().filter(|it| is_counted && *it > 0);
        let (tag, mut labels) = if start.is_some() { (tag, Vec::new()) } else { ("ul", numbers) };
        labels.reverse();
        // Markdown would continue the numbers of an adjacent list.
        if tag == "ol" && (self.out.ends_with("</ol>") || self.out.ends_with("</ol></div>")) {
            self.out.block(&format!("<p>{}</p>", writer::source("<!-- -->")));
        }
        // A nested list needs a blank line before it, unless it starts at 1.
        let (open, close) = if start > Some(1) { ("<div>", "</div>") } else { ("", "") };
        self.out.block(&format!("{open}<{tag} start=\"{}\">", start.unwrap_or(1)));
        let mut has_item = false;
        for child in children(node) {
            let is_item = child.tag_name() == Some("li");
            if is_item || child.tag_name().is_some() && !has_item {
                self.out.begin_item(std::mem::replace(&mut has_item, true));
            }
            labels
                .pop_if(|_| is_item)
                .inspect(|number| self.out.write_prefix(&format!("{number}\\. "), false));
            attribute(&child, "aria-checked")
                .inspect(|checked| self.out.write_task_checkbox(checked == "true"));
            self.descend(|walk| walk.node(&child, look))?;
        }
        self.out.block(&format!("{}</{tag}>{close}", if has_item { "</li>" } else { "" }));
        Ok(())
    }

    /// Writes a table, using the first row as the header. Merged cells are split, with the content going into
    /// the first cell.
    fn table(&mut self, node: &Node<'_>, look: &InlineFormat) -> Result<(), FileError> {
        let rows = children(node).flat_map(|section| children(&section));
        let rows: Vec<_> = rows.filter(|it| it.tag_name() == Some("tr")).collect();
        let is_cell = |node: &Node<'_>| matches!(node.tag_name(), Some("td" | "th"));
        let cells: usize = rows.iter().map(|row| children(row).filter(is_cell).count()).sum();
        let is_table = |node: &Node<'_>| node.tag_name() == Some("table");
        let has = |rows: &[Node<'_>], wanted: fn(&Node<'_>) -> bool| {
            rows.iter().any(|it| it.find(wanted).is_some())
        };
        // A table only lays out the page if its cells hold whole sections, and do not form a visible grid.
        let is_block = |node: &&Node<'_>| is_heading(node) || node.tag_name() == Some("p");
        let is_section = |cell: Node<'_>| descendants(&cell).iter().filter(is_block).count() > 1;
        let has_sections = rows.iter().flat_map(children).any(is_section);
        let is_header = cells > rows.len() && !has_sections && attribute_equals(node, "border", "1");
        let is_strip = rows.len() == 1 || rows.len() == cells;
        if cells < 2
            || attribute_equals(node, "role", "presentation")
            || is_strip && (has(&rows, is_heading) && !is_header || has(&rows, is_table))
            || attribute_equals(node, "border", "0") && has_sections && has(&rows[1..], is_heading)
        {
            // Several rows and columns may have been data after all.
            if cells > 1 && !is_strip && !attribute_equals(node, "role", "presentation") {
                self.lose(LossKind::LayoutTables);
            }
            return self.children(node, look);
        }
        for caption in children(node).filter(|it| it.tag_name() == Some("caption")) {
            self.descend(|walk| walk.node(&caption, look))?;
        }
        if self.out.is_in_line() {
            self.lose(LossKind::CellBlocks);
            for (at, cell) in rows.iter().flat_map(|row| children(row).filter(is_cell).enumerate()) {
                self.out.write_prefix(if at == 0 { "" } else { " | " }, at == 0);
                self.descend(|walk| walk.node(&cell, look))?;
            }
            return Ok(());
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
                self.write_single_line(tag, |walk| walk.descend(|walk| walk.node(&cell, look)))?;
                if columns * rows > 1 {
                    self.lose(LossKind::Merges);
                }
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

fn is_heading(node: &Node<'_>) -> bool {
    node.tag_name().is_some_and(|tag| HEADINGS.contains(&tag))
}

/// Returns a node and its descendants, in document order.
fn descendants<'a>(node: &Node<'a>) -> Vec<Node<'a>> {
    let (mut all, mut pending) = (Vec::new(), vec![node.clone()]);
    while let Some(next) = pending.pop() {
        pending.extend(children(&next).collect::<Vec<_>>().into_iter().rev());
        all.push(next);
    }
    all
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
    let line_break = |it: &Node<'_>| (it.tag_name() == Some("br")).then(|| "\n".to_owned());
    descendants(node).iter().filter_map(|it| it.text().map(|it| it.to_string()).or(line_break(it))).collect()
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
