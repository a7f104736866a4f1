//! Converts a docx file to Markdown via HTML: its parts, paragraphs, lists and tables.

use std::collections::BTreeMap;

use rustidocs_markdown::PAGE_BREAK;

use super::block_start;
use super::crop::Cropper;
use super::inline::Field;
use super::numbering::{Counters, ListItem};
use super::review::{DELETIONS, INSERTIONS, Review};
use super::styles::{ParagraphRole, Styles, fill, is_color, is_on, left_indent};
use crate::FileError;
use crate::element::Element;
use crate::losses::LossKind;
use crate::package::{Package, Relationship};
use crate::prose::from_html::{self, loss, raw_markdown};
use crate::prose::marks::is_mark;
use crate::prose::{Note, Notes, escape_markup};

/// Stands for a page break in a paragraph's HTML.
pub(super) const PAGE_END: char = '\x0c';

/// The largest difference between two indentations that look the same, in twips.
const INDENT_TOLERANCE: i64 = 120;

/// Converts a file to a document, and adds its images and losses to `imported`.
pub(in crate::prose) fn read(file: &[u8], imported: &mut Notes) -> Result<Note, FileError> {
    let mut package = Package::open(file)?;
    let main = package.relationships("")?.into_iter().find(|it| it.kind == "officeDocument");
    let main = main.ok_or(FileError::Unknown)?.target;
    let related = package.relationships(&main)?;
    super::unsupported::report_parts(&related, imported);
    let part = |kind: &str| related.iter().find(|it| it.kind == kind).map_or("", |it| &it.target);
    for header in related.iter().filter(|it| matches!(&*it.kind, "header" | "footer")) {
        package.visit_trees(&header.target, &["p"], |it| {
            // Page numbers are not lost, because printing and exporting add them.
            let text = it.joined_text("t");
            let has_text = text.replace("Page", "").replace("of", "").contains(char::is_alphabetic);
            let has_numbers = text.contains(char::is_numeric) && !it.contains(&["fldChar", "fldSimple"]);
            if has_text || has_numbers || it.contains(&["blip", "imagedata", "textpath"]) {
                imported.record_loss(LossKind::Headers, &text);
            }
        })?;
    }
    let mut reader = Reader {
        styles: &Styles::read(&mut package, part("styles"), part("numbering"))?,
        review: Review::read(&mut package, part("comments"), part("commentsExtended"), imported)?,
        package,
        imported,
        omitted: DELETIONS,
        counters: Counters::default(),
        cropper: Cropper::default(),
        targets: BTreeMap::new(),
        images: BTreeMap::new(),
        notes: BTreeMap::new(),
        sections: Vec::new(),
        fields: Vec::new(),
        boxes: String::new(),
        is_on_page: true,
        cell_fill: None,
    };
    let parts = [&*main, part("footnotes"), part("endnotes")];
    let revised = reader.convert(parts)?;
    (reader.omitted, reader.counters) = (INSERTIONS, Counters::default());
    let original = if reader.review.has_changes() { &reader.convert(parts)? } else { &revised };
    Ok(Note { pictures: reader.images, ..reader.review.finish(original, &revised, reader.imported) })
}

pub(super) struct Reader<'f> {
    pub(super) package: Package<'f>,
    pub(super) styles: &'f Styles,
    pub(super) imported: &'f mut Notes,
    pub(super) review: Review,
    /// The tracked changes that are not in the version being converted.
    pub(super) omitted: [&'static str; 2],
    counters: Counters,
    pub(super) cropper: Cropper,
    /// The current part's link and image targets by id.
    pub(super) targets: BTreeMap<String, Relationship>,
    /// The keys of the stored images, by name.
    pub(super) images: BTreeMap<String, String>,
    /// The numbers assigned to footnotes and endnotes, keyed by element name and id.
    pub(super) notes: BTreeMap<(String, String), usize>,
    /// Whether each remaining section starts a page, last section first.
    sections: Vec<bool>,
    /// The fields that are currently open, outermost first.
    pub(super) fields: Vec<Field>,
    /// Text boxes in the current paragraph. They are emitted after the paragraph ends.
    pub(super) boxes: String,
    /// False in cells and text boxes, which can have a background of their own.
    pub(super) is_on_page: bool,
    /// The background of the current cell.
    pub(super) cell_fill: Option<String>,
}

/// The HTML generated for paragraphs and tables, along with the elements that have not been closed yet.
#[derive(Default)]
struct Blocks {
    html: String,
    /// The previous paragraph's role, if consecutive paragraphs with that role share one HTML element.
    group: Option<ParagraphRole>,
    /// The last item of each open list.
    lists: Vec<ListItem>,
    /// Content that joins the next paragraph, because the break between them is an omitted change.
    joined: String,
    /// The language of the next code block.
    language: String,
    /// The background of the open callout. All of its paragraphs have it.
    callout_fill: Option<String>,
}

impl Reader<'_> {
    /// Converts the body, footnotes and endnotes, given the paths of their parts.
    fn convert(&mut self, parts: [&str; 3]) -> Result<String, FileError> {
        let (mut texts, mut ignored) = (BTreeMap::<usize, String>::new(), Notes::default());
        for part in parts {
            self.targets =
                self.package.relationships(part)?.into_iter().map(|it| (it.id.clone(), it)).collect();
            let mut trees = Vec::new();
            self.package.visit_trees(part, &["body", "footnote", "endnote"], |it| trees.push(it))?;
            for tree in trees {
                let note =
                    self.notes.get(&(tree.name().to_owned(), tree.attribute("id").unwrap_or_default()));
                let is_used =
                    |it: &usize| texts.get(&0).is_some_and(|body| body.contains(&format!("[^{it}]")));
                let Some(number) = note.copied().filter(is_used).or((tree.name() == "body").then_some(0))
                else {
                    continue;
                };
                let starts_page = |it: &Element| it.setting("type").is_none_or(|it| it.ends_with("Page"));
                self.sections = tree.find_all("sectPr").into_iter().skip(1).rev().map(starts_page).collect();
                let html = self.blocks(&tree);
                // Losses are only counted in one of the two versions.
                let report = if self.omitted == DELETIONS { &mut *self.imported } else { &mut ignored };
                super::unsupported::report(&tree, report);
                texts.insert(number, from_html::convert(&html, report)?.markdown);
            }
        }
        let mut markdown = texts.remove(&0).ok_or(FileError::Unknown)?;
        for (number, note) in texts {
            let indented = note.trim_end().replace('\n', "\n    ").replace("\n    \n", "\n\n");
            markdown.push_str(&format!("\n[^{number}]: {indented}\n"));
        }
        Ok(markdown)
    }

    pub(super) fn blocks(&mut self, parent: &Element) -> String {
        let mut out = Blocks::default();
        let outer = std::mem::replace(&mut self.is_on_page, parent.name() == "body");
        self.add_blocks(parent, &mut out);
        self.is_on_page = outer;
        out.add("");
        out.html
    }

    fn add_blocks(&mut self, parent: &Element, out: &mut Blocks) {
        for child in &parent.children {
            match child.name() {
                "p" | "oMathPara" => self.paragraph(child, out),
                "tbl" => out.add(&self.table(child)),
                name if self.omitted.contains(&name) => out.joined += &self.review.marks_within(child),
                "sdtPr" | "Fallback" => {}
                _ => {
                    out.joined += &self.review.mark(child);
                    self.add_blocks(child, out);
                }
            }
        }
    }

    /// Returns the marks for the tracked changes of a row or paragraph break, and whether it is omitted.
    fn tracking(&mut self, properties: Option<&Element>) -> (String, bool) {
        let Some(properties) = properties else { return Default::default() };
        (self.review.marks_within(properties), self.omitted.iter().any(|it| properties.child(it).is_some()))
    }

    fn paragraph(&mut self, paragraph: &Element, out: &mut Blocks) {
        let (styles, own) = (self.styles, |name| paragraph.child("pPr")?.child(name));
        let mut role = styles.role(paragraph);
        // A table of contents that was typed or pasted may list things that are not headings, as do those
        // with the `\c` or `\a` switch.
        let codes =
            String::from_iter(self.fields.iter().map(|it| &*it.code)) + &paragraph.joined_text("instrText");
        let has = |words: [&str; 2]| words.iter().any(|it| codes.contains(it));
        if role == ParagraphRole::Contents && (!has(["TOC", "PAGEREF"]) || has(["\\c ", "\\a "])) {
            role = ParagraphRole::Body;
        }
        // A title can share its paragraph with the start of the table of contents.
        if role == ParagraphRole::Contents && self.fields.is_empty() && codes.contains("TOC") {
            let title = paragraph.children.iter().take_while(|it| !it.contains(&["fldChar"]));
            out.add(&String::from_iter(title.map(|it| self.inline(it, paragraph, role))));
        }
        out.joined += &self.inline(paragraph, paragraph, role);
        let ends_page = own("sectPr").is_some() && self.sections.pop() == Some(true);
        let (marks, is_omitted) = self.tracking(own("rPr"));
        out.joined += &marks;
        let is_drop_cap =
            own("framePr").and_then(|it| it.attribute("dropCap")).is_some_and(|it| it != "none");
        if (is_omitted || is_drop_cap) && self.boxes.is_empty() {
            return;
        }
        let html = std::mem::take(&mut out.joined);
        // Word does not count a paragraph that is only a section break. It counts hidden ones.
        let mut item = if own("sectPr").is_some() && is_blank(&html) {
            None
        } else {
            self.counters.next(styles, paragraph)
        };
        item.take_if(|_| is_blank(&html) && own("rPr").and_then(|it| it.child("vanish")).is_some_and(is_on));
        // A code block can only contain plain text: it would turn 10³ into 103.
        let meaningful = ["<img", "<span", "<a ", "<sup>", "<sub>", "<s>"];
        if role == ParagraphRole::Code && meaningful.iter().any(|it| html.contains(it)) {
            role = ParagraphRole::Body;
        }
        let is_marked_code = role == ParagraphRole::Code && html.contains("<mark>");
        let starts_page = styles.property(paragraph, "pageBreakBefore").is_some_and(is_on);
        for (at, content) in html.split(PAGE_END).enumerate() {
            if at > 0 || starts_page {
                out.add(PAGE_BREAK);
            }
            let is_numbered = item.as_ref().is_some_and(ListItem::has_meaning) && !html.contains(PAGE_END);
            if is_blank(content) && !is_numbered && !matches!(role, ParagraphRole::Code | ParagraphRole::Rule)
            {
                out.html.extend([content, if out.group == Some(ParagraphRole::Code) { "\n" } else { "" }]);
            } else {
                out.paragraph(content, role, item.take(), paragraph, styles);
            }
        }
        out.html += &loss(LossKind::TrackedChanges, own("pPrChange").is_some());
        out.html += &loss(LossKind::TextColors, is_marked_code);
        self.boxes.extend(ends_page.then_some(PAGE_BREAK));
        if !self.boxes.is_empty() {
            out.add(&std::mem::take(&mut self.boxes));
        }
    }

    fn table(&mut self, table: &Element) -> String {
        let mut html = String::new();
        for row in table.find_all("tr") {
            let (marks, is_omitted) = self.tracking(row.child("trPr"));
            // HTML allows no text between rows, so the marks end the previous cell.
            let marks = if is_omitted { self.review.marks_within(row) } else { marks };
            html.insert_str(html.rfind("</td>").unwrap_or(html.len()), &marks);
            if is_omitted {
                continue;
            }
            let skipped = row.child("trPr").and_then(|it| it.setting("gridBefore")?.parse::<u8>().ok());
            html += &format!("<tr>{}", "<td></td>".repeat(skipped.unwrap_or(0).into()));
            for cell in row.find_all("tc") {
                let property = |name, key| cell.child("tcPr")?.child(name)?.attribute(key);
                let span = escape_markup(&property("gridSpan", "val").unwrap_or_default());
                self.cell_fill = cell.child("tcPr").and_then(fill);
                let mut content = self.blocks(cell);
                let is_colored = self.cell_fill.take().is_some_and(is_color);
                content += &loss(LossKind::TextColors, is_colored && is_blank(&content));
                content += &loss(
                    LossKind::Merges,
                    matches!(&*span, "" | "1") && property("vMerge", "val").as_deref() == Some("restart"),
                );
                html += &format!("<td colspan=\"{span}\">{content}</td>");
            }
            html += "</tr>";
        }
        let grids = self.styles.chain(table).flat_map(|it| {
            [
                it.find_all("insideV"),
                it.find_all("tcBorders").iter().filter_map(|it| it.child("left")).collect(),
            ]
        });
        let has_grid =
            grids.into_iter().find(|it| !it.is_empty()).is_some_and(|it| it.into_iter().any(is_on));
        format!("<table border={}>{html}</table>", u8::from(has_grid))
    }
}

impl Blocks {
    /// Adds a block outside of any list, quote or callout.
    fn add(&mut self, html: &str) {
        self.end_callout();
        self.add_ungrouped(html);
    }

    fn end_callout(&mut self) {
        if self.callout_fill.take().is_some() {
            self.close(None, 0);
            self.html.push_str("</blockquote>");
        }
    }

    /// Starts or ends a callout or a quote before a paragraph, as its bookmarks and background require.
    fn update_quote(&mut self, paragraph: &Element) {
        let background = paragraph.child("pPr").and_then(fill);
        let kind = block_start::read(paragraph, block_start::QUOTE);
        if kind.is_some() || background != self.callout_fill {
            self.end_callout();
        }
        let Some(kind) = kind else { return };
        if background.is_some() || self.group == Some(ParagraphRole::Quote) {
            self.close(None, 0);
        }
        if background.is_some() {
            self.html += &format!("<blockquote class=\"markdown-alert-{}\">", escape_markup(&kind));
            self.callout_fill = background;
        }
    }

    /// Adds a block outside of any list or ordinary quote.
    fn add_ungrouped(&mut self, html: &str) {
        self.close(None, 0);
        self.html += &format!("<div>{}</div>{html}", std::mem::take(&mut self.joined));
    }

    fn paragraph(
        &mut self,
        content: &str,
        role: ParagraphRole,
        item: Option<ListItem>,
        source: &Element,
        styles: &Styles,
    ) {
        self.update_quote(source);
        let quote = Some(role).filter(|role| *role == ParagraphRole::Quote && self.callout_fill.is_none());
        let label = item.as_ref().filter(|it| it.has_meaning() && !it.label.is_empty());
        let label = label
            .map(|it| format!("{}{} ", escape_markup(&it.label), loss(LossKind::Numbering, !it.is_exact)))
            .unwrap_or_default();
        let indent = styles.chain(source).find_map(left_indent).unwrap_or(0);
        let encloses = |open: &&ListItem| match &item {
            // Pandoc gives the later paragraphs of an item a blank bullet.
            Some(item) if item.label.is_empty() && !item.is_bullet => open.level <= item.level,
            Some(item) if item.list != open.list && (item.indent - open.indent).abs() > INDENT_TOLERANCE => {
                open.indent < item.indent
            }
            Some(item) => open.level < item.level,
            None => indent > 0 && open.indent <= indent + INDENT_TOLERANCE,
        };
        let depth = self.lists.iter().take_while(encloses).count();
        let language = block_start::read(source, block_start::CODE);
        if language.is_some() && self.group == Some(ParagraphRole::Code) {
            self.close(None, depth);
        }
        self.language = escape_markup(&language.unwrap_or_default());
        match (role, item) {
            (ParagraphRole::Heading(level), _) => {
                let bookmarks =
                    source.find_all("bookmarkStart").into_iter().filter_map(|it| it.attribute("name"));
                let anchors: String =
                    bookmarks.map(|it| format!("<a name=\"{}\"></a>", escape_markup(&it))).collect();
                self.add_ungrouped(&format!("<h{level}>{anchors}{label}{content}</h{level}>"));
            }
            (ParagraphRole::Contents, _) => self.close(Some(role), 0),
            (_, Some(item)) if item.is_bullet || item.number().is_some() => {
                self.item(item, content, quote, depth)
            }
            (ParagraphRole::Rule, _) => self.add(&format!("{content}<hr>")),
            (ParagraphRole::Code, _) => {
                self.close(Some(role), depth);
                self.html += &format!("{label}{content}\n");
            }
            _ => {
                self.close(quote, depth.max(usize::from(role == ParagraphRole::Continuation)));
                self.html += &format!("<p>{label}{content}</p>");
            }
        }
    }

    /// Closes open elements so that output can continue in `group`, at no more than the given list depth.
    fn close(&mut self, group: Option<ParagraphRole>, lists: usize) {
        let goes_on = group == self.group;
        if self.group == Some(ParagraphRole::Code) {
            if goes_on {
                return;
            }
            self.html.push_str("</pre>");
        }
        // Lists nest inside quotes, and code nests inside lists.
        let is_quote = |group| group == Some(ParagraphRole::Quote);
        let lists = if is_quote(group) == is_quote(self.group) { lists.min(self.lists.len()) } else { 0 };
        let closed = self.lists.drain(lists..).rev();
        self.html.extend(closed.map(|it| if it.number().is_some() { "</li></ol>" } else { "</li></ul>" }));
        if !goes_on {
            self.html.push_str(if is_quote(self.group) { "</blockquote>" } else { "" });
            self.html.push_str(&match group {
                Some(ParagraphRole::Code) => format!("<pre data-language=\"{}\">\n", self.language),
                Some(ParagraphRole::Quote) => "<blockquote>".to_owned(),
                Some(ParagraphRole::Contents) => format!("<p>{}</p>", raw_markdown("[TOC]")),
                _ => String::new(),
            });
        }
        self.group = group;
    }

    /// Adds a list item inside `depth` other items.
    fn item(&mut self, item: ListItem, content: &str, group: Option<ParagraphRole>, depth: usize) {
        let follows =
            self.lists.get(depth).is_some_and(|last| last.number() == item.number().map(|it| it - 1));
        self.close(group, depth + usize::from(follows));
        self.html += &match (self.lists.pop_if(|_| follows), item.number()) {
            (Some(_), _) => "</li><li>".to_owned(),
            (None, Some(start)) => format!("<ol start=\"{start}\"><li>"),
            (None, None) => "<ul><li>".to_owned(),
        };
        // A task's checkbox is either its bullet or, in older versions of pandoc, its first character.
        let boxes = ['☐', '☑', '☒'];
        let rest = content.strip_prefix(boxes).filter(|rest| !rest.contains(boxes));
        if let Some(checkbox) = rest.map_or(&*item.label, |_| content).matches(boxes).next() {
            self.html +=
                if checkbox == "☐" { "<input type=checkbox>" } else { "<input type=checkbox checked>" };
        }
        let has_meaning = item.is_bullet && item.has_meaning() && !item.label.contains(boxes);
        let label = if has_meaning { escape_markup(&item.label) + " " } else { String::new() };
        self.html += &format!(
            "<p>{label}{}{}</p>",
            rest.unwrap_or(content),
            loss(LossKind::Numbering, !item.is_exact)
        );
        self.lists.push(item);
    }
}

/// Returns true if generated HTML has no content.
pub(super) fn is_blank(html: &str) -> bool {
    let mut text = html.split(['<', '>']).step_by(2).flat_map(str::chars);
    text.all(|it| it.is_whitespace() || is_mark(it)) && !html.contains("<img") && !html.contains("<span")
}
