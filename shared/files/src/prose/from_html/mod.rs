//! Converts HTML to Markdown, using `htmd` for parsing and output.
//!
//! Word processors and browsers emit presentational HTML, such as bold text set through styles, tables
//! without headers, and nested lists outside their parent items. The HTML is therefore first normalized to a
//! few simple tags. Every element and CSS property that is not listed as known is reported.
//!
//! # Layout
//!
//! - `css`: resolves style sheets. `style`: the formatting that an element's properties stand for.
//! - `lists`, `blocks`: lists and tasks; code blocks and callouts.
//! - `products`: the markup of Google Docs, Notion, Confluence and Outline.
//! - `writer`: emits the normalized tags.

mod blocks;
mod css;
mod lists;
mod products;
mod style;
mod writer;

use std::collections::{BTreeMap, BTreeSet};

use css::StyleSheet;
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
use crate::losses::{LossKind, is_listed};
use crate::package::corrupt_file_error;

/// Maximum element nesting depth.
const DEPTH_MAX: usize = 200;

/// Maximum row or column span of a cell.
const SPAN_MAX: usize = 64;

/// Elements whose only effect in Markdown is to start a new paragraph.
const BLOCKS: &str = "p div section article main header footer aside nav address center figure figcaption \
                      details summary dl dt dd caption fieldset form tr td th li pre h1 h2 h3 h4 h5 h6";

/// Elements that only contribute their content, apart from the formatting in [`InlineFormat`].
const CONTAINERS: &str = "html body span a b strong i em cite var dfn s del strike u ins mark sup sub code \
                          tt kbd samp font small big abbr acronym time data label legend hgroup nobr bdi \
                          picture thead tbody tfoot o:p";

/// Elements that a browser does not display.
const INVISIBLE: &str = "head title meta link base script style noscript template source colgroup col xml";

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
    convert_with_styles(html, report, &mut |_| None)
}

/// Like [`convert`]. `load` returns the linked style sheet with a given URL, if it is available.
pub(super) fn convert_with_styles(
    html: &str,
    report: &mut Notes,
    load: &mut dyn FnMut(&str) -> Option<String>,
) -> Result<ConvertedMarkdown, FileError> {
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
    let builder =
        builder.add_handler(HEADINGS.to_vec(), heading).add_handler(vec!["blockquote"], blocks::quote);
    let converter = builder.add_handler(vec![SOURCE_TAG], source).build();
    let tree = converter.html_to_tree(html).map_err(corrupt_file_error)?;

    let css = css::source(&tree.root(), &mut |url| {
        let sheet = load(url);
        report.losses.add_if(LossKind::TextLooks, sheet.is_none());
        sheet
    });
    let styles = &StyleSheet::parse(&css, &tree.root());
    report.losses.add(LossKind::Unrecognized, styles.skipped);
    let mut walk = Normalizer {
        out: HtmlWriter::default(),
        report,
        styles,
        anchors: heading_anchors(&tree.root()),
        checklists: lists::checklists(&tree.root(), styles),
        unrecognized: BTreeSet::new(),
        place: String::new(),
        lists: 0,
        depth: 0,
        is_source: false,
    };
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
    styles: &'l StyleSheet<'l>,
    anchors: BTreeMap<String, String>,
    /// The names of the Google Docs lists that are checklists.
    checklists: BTreeSet<String>,
    /// The unknown elements and properties that have been reported.
    unrecognized: BTreeSet<String>,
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

    /// Reports the first use of an unknown element or property.
    fn lose_unrecognized(&mut self, name: &str) {
        if self.unrecognized.insert(name.to_owned()) {
            self.lose(LossKind::Unrecognized);
        }
    }

    fn children(&mut self, node: &Node<'_>, look: &InlineFormat) -> Result<(), FileError> {
        self.descend(|walk| walk.siblings(&children(node).collect::<Vec<_>>(), look))
    }

    /// Converts adjacent nodes. Some lists and code blocks consist of several elements.
    fn siblings(&mut self, mut nodes: &[Node<'_>], look: &InlineFormat) -> Result<(), FileError> {
        let is_list_part = |node: &Node<'_>| products::list_part(node).is_some();
        while let [first, rest @ ..] = nodes {
            if is_list_part(first) {
                let parts = take_elements(&mut nodes, is_list_part);
                self.lists(&parts, look)?;
            } else if self.is_code_line(first) {
                let lines = take_elements(&mut nodes, |it| self.is_code_line(it));
                self.code_lines(&lines, look)?;
            } else {
                self.node(first, look)?;
                nodes = rest;
            }
        }
        Ok(())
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
            if let Some(text) = node.text() {
                self.out.write_text(&text.replace(products::CODE_DELIMITERS, ""), look);
            }
            return Ok(());
        };
        if is_listed(INVISIBLE, tag) {
            return Ok(());
        }
        if products::is_icon(node) {
            self.out.write_text(" ", look);
            return Ok(());
        }
        if let Some(is_checked) = products::checkbox_state(node) {
            self.out.write_task_checkbox(is_checked);
            return Ok(());
        }
        if let Some(label) = products::footnote_label(node) {
            self.out.write_raw_markdown(&label, &InlineFormat::default());
            return Ok(());
        }
        if products::is_page_break(node) {
            self.page_break();
            return Ok(());
        }
        let style = ElementStyle::new(node, &self.styles.properties(node));
        let look = &mut look.for_element(node, &style);
        if let Some(text) = (tag == "p" || is_heading(node)).then(|| text_content(node))
            && text.contains(char::is_alphabetic)
        {
            self.place = text;
        }
        match attribute(node, "href").filter(|url| tag == "a" && !url.is_empty()).map(products::direct_url) {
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
            self.hidden(node, look);
            return Ok(());
        }
        self.report_style(node, &style);
        self.is_source |= tag == "div" && style.is_source && self.out.is_empty();

        let is_block = style.is_block || is_listed(BLOCKS, tag);
        if is_block {
            self.out.write_separator();
        }
        self.element(node, if style.is_title { "h1" } else { tag }, look)?;
        if is_block {
            self.out.write_separator();
        } else if style.is_box && node.next_sibling().is_some_and(|it| it.tag_name().is_some()) {
            // Adjacent boxes, such as tags, are separate words.
            self.out.write_text(" ", look);
        }
        Ok(())
    }

    /// Returns the formatting inside an element that is not converted by itself, such as a table row. Returns
    /// `None` if it is hidden.
    fn enter(&mut self, node: &Node<'_>, look: &InlineFormat) -> Option<InlineFormat> {
        let style = ElementStyle::new(node, &self.styles.properties(node));
        if style.is_hidden {
            self.hidden(node, look);
            return None;
        }
        self.report_style(node, &style);
        Some(look.for_element(node, &style))
    }

    fn page_break(&mut self) {
        let html = format!("<p>{}</p>", writer::source(PAGE_BREAK));
        if !self.out.is_empty() && !self.out.ends_with(&html) {
            self.out.block(&html);
        }
    }

    fn hidden(&mut self, node: &Node<'_>, look: &InlineFormat) {
        // Wikipedia hides its formulas and shows them as images. KaTeX has a second copy of each formula.
        if let Some(math) = node.find(|it| it.tag_name() == Some("math")) {
            self.math(&math, look);
        } else if text_content(node).contains(char::is_alphanumeric) && !has_class(node, "katex-html") {
            self.lose(LossKind::HiddenText);
        }
    }

    fn report_style(&mut self, node: &Node<'_>, style: &ElementStyle) {
        for kind in &style.losses {
            self.lose(*kind);
        }
        for name in &style.unrecognized {
            self.lose_unrecognized(name);
        }
        // The content before a list item is its marker.
        let content = self.styles.generated_content(node).filter(|_| node.tag_name() != Some("li"));
        if content.is_some_and(|it| {
            !matches!(it.trim_matches(['"', '\'', ' ', '\u{200b}']), "" | "none" | "normal")
        }) {
            self.lose_unrecognized("content");
        }
    }

    /// Converts a visible element.
    fn element(&mut self, node: &Node<'_>, tag: &str, look: &mut InlineFormat) -> Result<(), FileError> {
        match tag {
            _ if let Some(source) = attribute(node, SOURCE_ATTRIBUTE) => {
                self.out.write_raw_markdown(&source, look)
            }
            _ if let Some(kind) = products::callout_kind(node).filter(|_| !self.out.is_in_line()) => {
                self.callout(node, kind, look)?
            }
            "input" if attribute_equals(node, "type", "hidden") => {}
            "button" if text_content(node).trim().is_empty() => {}
            "input" | "select" | "button" => self.lose(LossKind::Shapes),
            "video" | "audio" | "iframe" | "object" | "embed" | "canvas" => self.lose(LossKind::Objects),
            "svg" => self.lose(LossKind::Pictures),
            "math" => self.math(node, look),
            "br" => self.out.line_break(),
            "hr" => self.out.block(&format!("<p>{}</p>", writer::source("---"))),
            "img" => self.image(node, look),
            "q" => {
                self.out.write_text("“", look);
                self.children(node, look)?;
                self.out.write_text("”", look);
            }
            "wbr" => match attribute(node, "data-loss").and_then(|it| serde_json::from_str(&it).ok()) {
                // Links have a color of their own.
                Some(kind) if kind != LossKind::TextColors || look.link.is_none() => self.lose(kind),
                _ => {}
            },
            _ if HEADINGS.contains(&tag) && self.out.is_in_line() => {
                look.is_bold = true;
                self.lose(LossKind::CellBlocks);
                self.children(node, look)?;
            }
            _ if HEADINGS.contains(&tag) => {
                self.write_single_line(tag, |walk| walk.children(node, &look.without_bold()))?
            }
            "pre" => self.code(node, look)?,
            "blockquote" => {
                self.out.block("<blockquote>");
                self.children(node, look)?;
                self.out.block("</blockquote>");
            }
            // Etherpad indents paragraphs with this list, which has no bullets.
            "ul" if has_class(node, "indent") => self.children(node, look)?,
            "ul" | "ol" => self.lists(std::slice::from_ref(node), look)?,
            "table" => self.table(node, look)?,
            _ => {
                if !is_listed(BLOCKS, tag) && !is_listed(CONTAINERS, tag) {
                    self.lose_unrecognized(tag);
                }
                self.children(node, look)?;
            }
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

    /// Writes a table, using the first row as the header. Merged cells are split, with the content going into
    /// the first cell.
    fn table<'a>(&mut self, node: &Node<'a>, look: &InlineFormat) -> Result<(), FileError> {
        // A browser shows the header first and the footer last, wherever they are in the source.
        let mut sections = Vec::from_iter(children(node));
        sections.sort_by_key(|section| {
            (section.tag_name() != Some("thead"), section.tag_name() == Some("tfoot"))
        });
        let rows = sections.iter().flat_map(children);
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
        let visible = |row: Node<'a>| {
            let section = self.enter(&row.parent()?, look)?;
            Some((self.enter(&row, &section)?, row))
        };
        let rows: Vec<_> = rows.into_iter().filter_map(visible).collect();
        if self.out.is_in_line() {
            self.lose(LossKind::CellBlocks);
            for (look, row) in &rows {
                for (at, cell) in children(row).filter(is_cell).enumerate() {
                    self.out.write_prefix(if at == 0 { "" } else { " | " }, at == 0);
                    self.descend(|walk| walk.node(&cell, look))?;
                }
            }
            return Ok(());
        }
        self.out.block("<table>");
        // For each column, the first row not covered by a cell spanning from above.
        let mut free_from: Vec<usize> = Vec::new();
        for (at, (look, row)) in rows.iter().enumerate() {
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

fn classes(node: &Node<'_>) -> Vec<String> {
    node.attr("class").map_or(Vec::new(), |all| all.split_whitespace().map(str::to_owned).collect())
}

fn has_class(node: &Node<'_>, class: &str) -> bool {
    node.attr("class").is_some_and(|all| all.split_whitespace().any(|it| it == class))
}

/// Removes and returns the leading elements that pass a test. Only whitespace may be between them.
fn take_elements<'a>(nodes: &mut &[Node<'a>], is_wanted: impl Fn(&Node<'_>) -> bool) -> Vec<Node<'a>> {
    let is_gap =
        |node: &Node<'_>| node.tag_name().is_none() && node.text().is_none_or(|it| it.trim().is_empty());
    let (taken, rest) = nodes.split_at(nodes.iter().take_while(|it| is_gap(it) || is_wanted(it)).count());
    *nodes = rest;
    taken.iter().filter(|it| !is_gap(it)).cloned().collect()
}

fn attribute_equals(node: &Node<'_>, name: &str, wanted: &str) -> bool {
    node.attr(name).is_some_and(|value| value.eq_ignore_ascii_case(wanted))
}

/// Returns all text in an element, including line breaks.
fn text_content(node: &Node<'_>) -> String {
    let line_break = |it: &Node<'_>| (it.tag_name() == Some("br")).then(|| "\n".to_owned());
    descendants(node).iter().filter_map(|it| it.text().map(|it| it.to_string()).or(line_break(it))).collect()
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
