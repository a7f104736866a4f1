//! Converts a docx file to Markdown via HTML. Images use their path inside the docx package as their URL.

use std::collections::BTreeMap;

use super::INDENT;
use super::styles::{DocxListItem, ParagraphRole, Styles};
use crate::FileError;
use crate::element::Element;
use crate::losses::{LossKind, Losses};
use crate::package::{Package, resolve_path};
use crate::prose::from_html::{self, record_formatting_loss};
use crate::prose::{SOURCE_ATTRIBUTE, escape_markup};

/// Converts a file to Markdown.
pub(in crate::prose) fn read(package: &mut Package<'_>, losses: &mut Losses) -> Result<String, FileError> {
    let main = package.relationships("")?.into_iter().find(|it| it.kind == "officeDocument");
    let main = main.ok_or(FileError::Unknown)?.target;
    let related = package.relationships(&main)?;
    let part = |kind: &str| related.iter().find(|it| it.kind == kind).map_or("", |it| &it.target);
    package.visit_trees(part("comments"), &["comment"], |_| losses.add(LossKind::Comments, 1))?;
    let mut has_headers = false;
    for header in related.iter().filter(|it| matches!(&*it.kind, "header" | "footer")) {
        package.visit_trees(&header.target, &["t", "drawing"], |_| has_headers = true)?;
    }
    losses.add_if(LossKind::Headers, has_headers);

    let styles = Styles::read(package, part("styles"), part("numbering"))?;
    let mut reader = Reader {
        styles,
        losses,
        targets: relationship_targets(package, &main)?,
        notes: BTreeMap::new(),
        fields: Vec::new(),
        boxes: String::new(),
    };
    let mut body = None;
    package.visit_trees(&main, &["body"], |it| body = Some(reader.blocks(&it)))?;
    let mut markdown = from_html::convert(&body.ok_or(FileError::Unknown)?, reader.losses)?.markdown;

    let mut notes = BTreeMap::new();
    for kind in ["footnote", "endnote"] {
        let part = part(&format!("{kind}s"));
        reader.targets = relationship_targets(package, part)?;
        package.visit_trees(part, &[kind], |note| {
            let number = note
                .attribute("id")
                .and_then(|id| reader.notes.get(&(format!("{kind}Reference"), id)).copied());
            notes.extend(number.map(|number| (number, reader.blocks(&note))));
        })?;
    }
    for (number, html) in notes {
        let note = from_html::convert(&html, reader.losses)?.markdown;
        let indented = note.trim_end().replace('\n', "\n    ").replace("\n    \n", "\n\n");
        markdown.push_str(&format!("\n[^{number}]: {indented}\n"));
    }
    Ok(markdown)
}

/// Returns a part's link and image targets by id.
fn relationship_targets(
    package: &mut Package<'_>,
    part: &str,
) -> Result<BTreeMap<String, String>, FileError> {
    let ((folder, name), mut targets) = (part.rsplit_once('/').unwrap_or(("", part)), BTreeMap::new());
    package.visit_trees(&resolve_path(folder, &format!("_rels/{name}.rels")), &["Relationship"], |it| {
        let is_inside = it.attribute("TargetMode").as_deref() != Some("External");
        let target = it
            .attribute("Target")
            .map(|target| if is_inside { resolve_path(folder, &target) } else { target });
        targets.extend(it.attribute("Id").zip(target));
    })?;
    Ok(targets)
}

struct Reader<'l> {
    styles: Styles,
    losses: &'l mut Losses,
    targets: BTreeMap<String, String>,
    /// The numbers assigned to footnotes and endnotes, keyed by reference element name and id.
    notes: BTreeMap<(String, String), usize>,
    /// The field codes of the Word fields that are currently open.
    fields: Vec<String>,
    /// Text boxes in the current paragraph. They are emitted after the paragraph ends.
    boxes: String,
}

/// The HTML generated for paragraphs and tables, along with the elements that have not been closed yet.
#[derive(Default)]
struct Blocks {
    html: String,
    /// The previous paragraph's role, if consecutive paragraphs with that role are grouped into one HTML
    /// element.
    group: Option<ParagraphRole>,
    /// The level and the last number of each open list.
    lists: Vec<(usize, Option<u32>)>,
}

impl Reader<'_> {
    fn blocks(&mut self, parent: &Element) -> String {
        let mut out = Blocks::default();
        self.add_blocks(parent, &mut out);
        out.close(None, 0);
        out.html
    }

    fn add_blocks(&mut self, parent: &Element, out: &mut Blocks) {
        for child in &parent.children {
            match child.name() {
                "p" => self.paragraph(child, out),
                "tbl" => {
                    out.close(None, 0);
                    out.html.push_str(&self.table(child));
                }
                "altChunk" => self.losses.add(LossKind::Objects, 1),
                "sdt" | "sdtContent" | "customXml" | "ins" => self.add_blocks(child, out),
                _ => {}
            }
        }
    }

    fn paragraph(&mut self, paragraph: &Element, out: &mut Blocks) {
        let role = self.styles.role(paragraph);
        let item = self.styles.next_list_item(paragraph);
        let property = |name, key| self.styles.property(paragraph, "pPr", name)?.attribute(key);
        let levels =
            property("ind", "left").and_then(|left| left.parse::<usize>().ok()).unwrap_or(0) / INDENT;
        if property("jc", "val").is_some_and(|side| !matches!(&*side, "left" | "start")) {
            record_formatting_loss(self.losses);
        }
        let mut words = String::new();
        self.inline(paragraph, paragraph, role, &mut words);
        match (role, item) {
            (ParagraphRole::Heading(level), item) => {
                out.close(None, 0);
                // Markdown does not number headings.
                item.inspect(|_| record_formatting_loss(self.losses));
                out.html.push_str(&format!("<h{level}>{words}</h{level}>"));
            }
            (ParagraphRole::Contents, _) => out.close(Some(role), 0),
            (_, Some(item)) => {
                out.item(&item, Some(role).filter(|role| *role == ParagraphRole::Quote));
                out.html.push_str(&format!("<p>{words}</p>"));
            }
            (ParagraphRole::Rule, None) => {
                out.close(None, 0);
                out.html.push_str(&format!("{words}<hr>"));
            }
            (ParagraphRole::Code, None) => {
                out.close(Some(role), levels);
                out.html.push_str(&format!("{words}\n"));
            }
            (ParagraphRole::Body, None) if words.is_empty() => {}
            (_, None) => {
                let kept = if role == ParagraphRole::Continuation { levels.max(1) } else { 0 };
                out.close(Some(role).filter(|role| *role == ParagraphRole::Quote), kept);
                out.html.push_str(&format!("<p>{words}</p>"));
            }
        }
        if !self.boxes.is_empty() {
            out.close(None, 0);
            out.html.push_str(&std::mem::take(&mut self.boxes));
        }
    }

    fn table(&mut self, table: &Element) -> String {
        let mut html = String::from("<table>");
        for row in table.find_all("tr") {
            let own = row.child("trPr");
            if own.and_then(|it| it.child("del")).is_some() {
                self.losses.add(LossKind::TrackedChanges, 1);
                continue;
            }
            let skipped = own.and_then(|it| it.setting("gridBefore")?.parse::<u8>().ok()).unwrap_or(0);
            html.push_str(&format!("<tr>{}", "<td></td>".repeat(skipped.into())));
            for cell in row.find_all("tc") {
                let property = |name| cell.child("tcPr")?.child(name)?.attribute("val");
                self.losses.add_if(LossKind::Merges, property("vMerge").as_deref() == Some("restart"));
                let span = escape_markup(&property("gridSpan").unwrap_or_default());
                html.push_str(&format!("<td colspan=\"{span}\">{}</td>", self.blocks(cell)));
            }
            html.push_str("</tr>");
        }
        html + "</table>"
    }

    /// Appends the content of a paragraph or of an element inside a paragraph.
    fn inline(&mut self, parent: &Element, paragraph: &Element, role: ParagraphRole, out: &mut String) {
        for child in &parent.children {
            match child.name() {
                "pPr" | "sdtPr" | "Fallback" => {}
                "r" => self.run(child, paragraph, role, out),
                "del" | "moveFrom" => self.losses.add(LossKind::TrackedChanges, 1),
                "oMath" => {
                    self.losses.add(LossKind::Equations, 1);
                    let parts: Vec<&str> = child.find_all("t").iter().map(|it| it.text.as_str()).collect();
                    out.push_str(&format!("<code>{}</code>", escape_markup(&parts.join(" "))));
                }
                name => {
                    self.losses.add_if(LossKind::TrackedChanges, name == "ins");
                    let address = match name {
                        "hyperlink" => {
                            child.attribute("id").and_then(|id| self.targets.get(&id)).map(|address| {
                                child
                                    .attribute("anchor")
                                    .map_or(address.clone(), |anchor| format!("{address}#{anchor}"))
                            })
                        }
                        _ => child.attribute("instr").and_then(|field| hyperlink_target(&field)),
                    };
                    let mut words = String::new();
                    self.inline(child, paragraph, role, &mut words);
                    out.push_str(&link(address, words));
                }
            }
        }
    }

    fn run(&mut self, run: &Element, paragraph: &Element, role: ParagraphRole, out: &mut String) {
        let mut html = String::new();
        for child in &run.children {
            match child.name() {
                "t" => html.push_str(&escape_markup(&child.text)),
                "tab" => html.push('\t'),
                "br" | "cr" => html.push_str("<br>"),
                "noBreakHyphen" => html.push('\u{2011}'),
                "sym" => self.losses.add(LossKind::Letters, 1),
                "instrText" => {
                    self.fields.last_mut().into_iter().for_each(|field| field.push_str(&child.text))
                }
                "fldChar" => match child.attribute("fldCharType").as_deref() {
                    Some("begin") => self.fields.push(String::new()),
                    Some("end") => drop(self.fields.pop()),
                    _ => {}
                },
                mark @ ("footnoteReference" | "endnoteReference") => {
                    let (key, next) =
                        ((mark.to_owned(), child.attribute("id").unwrap_or_default()), self.notes.len() + 1);
                    out.push_str(&source("span", &format!("[^{}]", self.notes.entry(key).or_insert(next))));
                }
                "drawing" | "pict" | "object" => self.drawing(child, &mut html),
                "AlternateContent" => {
                    child.children.iter().take(1).for_each(|it| self.drawing(it, &mut html))
                }
                _ => {}
            }
        }
        // Ignore character formatting inherited from a heading or quote style, since the role already implies
        // it. Body styles still apply, for example to make text bold.
        let property = |name| {
            let of_paragraph =
                || self.styles.property(paragraph, "rPr", name).filter(|_| role == ParagraphRole::Body);
            self.styles.property(run, "rPr", name).or_else(of_paragraph)
        };
        let is_on = |name| property(name).is_some_and(|it| !is_off(it));
        if html.is_empty() || is_on("vanish") {
            return;
        }
        if self.styles.names(run).any(|name| name == "tex") {
            return out.push_str(&source("span", &run.joined_text("t")));
        }
        let height = property("vertAlign").and_then(|it| it.attribute("val"));
        let tags = [
            (is_on("b"), "b"),
            (is_on("i"), "i"),
            (is_on("strike") || is_on("dstrike"), "s"),
            (height.as_deref() == Some("superscript"), "sup"),
            (height.as_deref() == Some("subscript"), "sub"),
        ];
        for (_, tag) in tags.into_iter().filter(|(is_on, _)| *is_on) {
            html = format!("<{tag}>{html}</{tag}>");
        }
        if let Some(font) = property("rFonts").and_then(|it| it.attribute("ascii")) {
            html = format!("<span face=\"{}\">{html}</span>", escape_markup(&font));
        }
        let mut own = run.child("rPr").into_iter().flat_map(|it| &it.children);
        if own.any(|it| matches!(it.name(), "color" | "u" | "highlight" | "sz" | "rFonts") && !is_off(it)) {
            record_formatting_loss(self.losses);
        }
        out.push_str(&link(self.fields.iter().rev().find_map(|field| hyperlink_target(field)), html));
    }

    fn drawing(&mut self, drawing: &Element, out: &mut String) {
        let boxes = drawing.find_all("txbxContent");
        for content in &boxes {
            let html = std::mem::take(&mut self.boxes) + &self.blocks(content);
            self.boxes = html;
        }
        if !boxes.is_empty() {
            return;
        }
        let words =
            drawing.find_all("docPr").first().and_then(|it| it.attribute("descr")).unwrap_or_default();
        let pictures = [drawing.find_all("blip"), drawing.find_all("imagedata")].concat();
        for picture in &pictures {
            let id = ["embed", "link", "id"].iter().find_map(|name| picture.attribute(name));
            let address = id.and_then(|id| self.targets.get(&id)).map_or("", String::as_str);
            out.push_str(&format!(
                "<img src=\"{}\" alt=\"{}\">",
                escape_markup(address),
                escape_markup(&words)
            ));
        }
        if pictures.is_empty() {
            self.losses.add(
                if drawing.find_all("chart").is_empty() { LossKind::Objects } else { LossKind::Charts },
                1,
            );
        }
    }
}

impl Blocks {
    /// Closes open elements so that output can continue in `group`, at no more than the given list depth.
    fn close(&mut self, group: Option<ParagraphRole>, lists: usize) {
        let goes_on = group == self.group;
        if !goes_on && self.group == Some(ParagraphRole::Code) {
            self.html.push_str("</pre>");
        }
        // Lists nest inside quotes, and code nests inside lists.
        let is_quote = |group| group == Some(ParagraphRole::Quote);
        let lists = if is_quote(group) == is_quote(self.group) { lists } else { 0 };
        while self.lists.len() > lists {
            self.close_list();
        }
        if !goes_on {
            self.html.push_str(if is_quote(self.group) { "</blockquote>" } else { "" });
            self.html.push_str(&match group {
                Some(ParagraphRole::Code) => "<pre>\n".to_owned(),
                Some(ParagraphRole::Quote) => "<blockquote>".to_owned(),
                Some(ParagraphRole::Contents) => source("p", "[TOC]"),
                _ => String::new(),
            });
        }
        self.group = group;
    }

    fn close_list(&mut self) {
        let is_numbered = self.lists.pop().is_some_and(|(_, number)| number.is_some());
        self.html.push_str(if is_numbered { "</li></ol>" } else { "</li></ul>" });
    }

    fn item(
        &mut self,
        &DocxListItem { level, number, is_done }: &DocxListItem,
        group: Option<ParagraphRole>,
    ) {
        self.close(group, usize::MAX);
        let ends = |&(open, last): &(usize, Option<u32>)| {
            open > level || open == level && last.map(|last| last.saturating_add(1)) != number
        };
        while self.lists.last().is_some_and(ends) {
            self.close_list();
        }
        self.html.push_str(&match (self.lists.pop_if(|(open, _)| *open == level), number) {
            (Some(_), _) => "</li><li>".to_owned(),
            (None, Some(start)) => format!("<ol start=\"{start}\"><li>"),
            (None, None) => "<ul><li>".to_owned(),
        });
        self.lists.push((level, number));
        self.html.extend(
            is_done.map(|it| if it { "<input type=checkbox checked>" } else { "<input type=checkbox>" }),
        );
    }
}

fn is_off(property: &Element) -> bool {
    matches!(property.attribute("val").as_deref(), Some("0" | "false" | "off" | "none" | "auto"))
}

/// Returns the URL from a field instruction such as `HYPERLINK "https://example.org"`.
fn hyperlink_target(field: &str) -> Option<String> {
    Some(field.trim().strip_prefix("HYPERLINK")?.trim().strip_prefix('"')?.split('"').next()?.to_owned())
}

fn link(address: Option<String>, html: String) -> String {
    match address {
        Some(address) => format!("<a href=\"{}\">{html}</a>", escape_markup(&address)),
        None => html,
    }
}

fn source(tag: &str, markdown: &str) -> String {
    format!("<{tag} {SOURCE_ATTRIBUTE}=\"{}\"></{tag}>", escape_markup(markdown))
}
