//! A docx file's styles and numbering definitions.

use std::collections::BTreeMap;

use crate::FileError;
use crate::element::Element;
use crate::package::Package;
use crate::prose::from_html::is_monospace;

/// Maximum style inheritance depth, which guards against inheritance cycles.
const ANCESTORS_MAX: usize = 16;

#[derive(Default)]
pub(super) struct Styles {
    styles: BTreeMap<String, Element>,
    /// The `num` and `abstractNum` elements by id.
    pub(super) numberings: BTreeMap<String, Element>,
    pub(super) definitions: BTreeMap<String, Element>,
}

/// A paragraph's semantic role.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ParagraphRole {
    Body,
    /// A heading and its one-based level.
    Heading(usize),
    Quote,
    Code,
    Rule,
    /// A table of contents entry.
    Contents,
    /// A subsequent paragraph in a list item.
    Continuation,
}

impl Styles {
    pub(super) fn read(
        package: &mut Package<'_>,
        styles: &str,
        numbering: &str,
    ) -> Result<Styles, FileError> {
        let mut all = Styles::default();
        package.visit_trees(styles, &["style"], |it| {
            all.styles.extend(it.attribute("styleId").map(|id| (id, it)))
        })?;
        package.visit_trees(numbering, &["num", "abstractNum"], |it| match it.attribute("numId") {
            Some(id) => drop(all.numberings.insert(id, it)),
            None => all.definitions.extend(it.attribute("abstractNumId").map(|id| (id, it))),
        })?;
        Ok(all)
    }

    /// Returns a paragraph, run or table, followed by its style and the style's ancestors.
    pub(super) fn chain<'e>(&'e self, element: &'e Element) -> impl Iterator<Item = &'e Element> {
        let parent = |it: &&Element| match it.name() {
            "style" => self.styles.get(&it.setting("basedOn")?),
            name => self.styles.get(&it.child(&format!("{name}Pr"))?.setting(&format!("{name}Style"))?),
        };
        std::iter::successors(Some(element), parent).take(ANCESTORS_MAX)
    }

    /// Returns the lowercased names of these styles. Unlike ids, names are always in English.
    pub(super) fn names<'e>(&'e self, element: &'e Element) -> impl Iterator<Item = String> {
        self.chain(element).filter_map(|style| Some(style.setting("name")?.to_lowercase()))
    }

    /// Returns a paragraph property, set directly or by a style.
    pub(super) fn property<'e>(&'e self, paragraph: &'e Element, name: &str) -> Option<&'e Element> {
        self.chain(paragraph).find_map(|it| it.child("pPr")?.child(name))
    }

    pub(super) fn role(&self, paragraph: &Element) -> ParagraphRole {
        // A table of contents is regenerated, so other text that uses its styles must not be taken for one.
        let is_entry = || paragraph.contains(&["hyperlink", "fldChar", "tab"]);
        let named = |name: String| {
            let level = |start: &str| name.strip_prefix(start)?.parse::<usize>().ok();
            Some(match name.as_str() {
                _ if let Some(level) = level("heading ") => ParagraphRole::Heading(level.clamp(1, 6)),
                _ if level("toc ").or(level("contents ")).is_some() && is_entry() => ParagraphRole::Contents,
                "title" => ParagraphRole::Heading(1),
                "subtitle" => ParagraphRole::Body,
                "quote" | "intense quote" | "quotations" | "block quotation" | "block text" => {
                    ParagraphRole::Quote
                }
                "code" | "source code" | "preformatted text" | "html preformatted" => ParagraphRole::Code,
                "horizontal line" => ParagraphRole::Rule,
                _ if name.starts_with("list continue") => ParagraphRole::Continuation,
                _ => return None,
            })
        };
        // Some files give the default style an outline level, which would make every paragraph a heading.
        let own = || self.chain(paragraph).filter(|it| !it.has("default", "1"));
        let outline = || match own().find_map(|it| it.child("pPr")?.setting("outlineLvl"))?.parse() {
            Ok(level @ 0..6usize) => Some(ParagraphRole::Heading(level + 1)),
            _ => None,
        };
        // Most authors format code by choosing a font.
        let code = || {
            let font = |run: &Element| {
                [run]
                    .into_iter()
                    .chain(self.chain(paragraph))
                    .find_map(|it| it.child("rPr")?.child("rFonts")?.attribute("ascii"))
            };
            let mut runs = paragraph
                .find_all("r")
                .into_iter()
                .filter(|it| it.child("t").or(it.child("delText")).is_some())
                .peekable();
            (runs.peek().is_some() && runs.all(|it| font(it).is_some_and(|it| is_monospace(&it))))
                .then_some(ParagraphRole::Code)
        };
        let border = self.property(paragraph, "pBdr").filter(|it| !it.child("left").is_some_and(is_on));
        let is_rule =
            border.and_then(|it| it.child("bottom")).is_some_and(is_on) && !paragraph.contains(&["r"]);
        self.names(paragraph)
            .find_map(named)
            .or_else(outline)
            .or_else(code)
            .or(is_rule.then_some(ParagraphRole::Rule))
            .unwrap_or(ParagraphRole::Body)
    }
}

/// Returns the left indentation that a paragraph, style or list level sets, in twips.
pub(super) fn left_indent(element: &Element) -> Option<i64> {
    let indent = element.child("pPr")?.child("ind")?;
    Some(i64::from(indent.attribute("left").or(indent.attribute("start"))?.parse::<f64>().ok()? as i32))
}

/// Returns false if a property is explicitly turned off.
pub(super) fn is_on(property: &Element) -> bool {
    !matches!(property.attribute("val").as_deref(), Some("0" | "false" | "off" | "none" | "nil"))
}

/// Returns the `RRGGBB` shading in the properties of a run, paragraph or cell, unless it is white.
pub(super) fn fill(properties: &Element) -> Option<String> {
    let shading = properties.child("shd").filter(|it| is_on(it))?;
    let name = if shading.has("val", "solid") { "color" } else { "fill" };
    Some(shading.attribute(name)?.to_uppercase()).filter(|it| it != "AUTO" && it != "FFFFFF")
}

/// Returns true if an `RRGGBB` color is clearly different from black, white and gray.
pub(super) fn is_color(hex: String) -> bool {
    chroma(&hex) > 96
}

/// Like [`is_color`], but also true for the pastel colors of backgrounds.
pub(super) fn is_tint(hex: &str) -> bool {
    chroma(hex) > 24
}

fn chroma(hex: &str) -> u8 {
    let [_, red, green, blue] = u32::from_str_radix(hex, 16).unwrap_or(0).to_be_bytes();
    red.max(green).max(blue) - red.min(green).min(blue)
}
