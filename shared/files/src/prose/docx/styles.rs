//! A docx file's styles and numbering definitions.

use std::collections::{BTreeMap, BTreeSet};

use super::BOXES;
use crate::FileError;
use crate::element::Element;
use crate::package::Package;

/// Maximum style inheritance depth, which guards against inheritance cycles.
const ANCESTORS_MAX: usize = 16;

#[derive(Default)]
pub(super) struct Styles {
    styles: BTreeMap<String, Element>,
    /// The `num` and `abstractNum` elements by id.
    numberings: BTreeMap<String, Element>,
    definitions: BTreeMap<String, Element>,
    /// The last number used per definition and level. Numbering instances that share a definition share a
    /// counter.
    counters: BTreeMap<(String, usize), u32>,
    /// Numbering instances and levels that already have an item. A start override only applies to the first
    /// item.
    begun: BTreeSet<(String, usize)>,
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

/// A paragraph that starts a list item.
pub(super) struct DocxListItem {
    /// Zero-based nesting level.
    pub(super) level: usize,
    /// The item's number, or `None` for a bulleted item.
    pub(super) number: Option<u32>,
    /// Whether the item is checked, if it is a task.
    pub(super) is_done: Option<bool>,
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

    /// Returns the style of a paragraph or run, followed by its ancestors.
    fn inheritance_chain(&self, element: &Element) -> impl Iterator<Item = &Element> {
        let (properties, name) = if element.name() == "p" { ("pPr", "pStyle") } else { ("rPr", "rStyle") };
        let first = element.child(properties).and_then(|it| self.styles.get(&it.setting(name)?));
        std::iter::successors(first, |style| self.styles.get(&style.setting("basedOn")?)).take(ANCESTORS_MAX)
    }

    /// Returns the lowercased names of these styles. Unlike ids, names are always in English.
    pub(super) fn names(&self, element: &Element) -> impl Iterator<Item = String> {
        self.inheritance_chain(element).filter_map(|style| Some(style.setting("name")?.to_lowercase()))
    }

    /// Returns a paragraph or run property, set directly or by its style. `group` is `pPr` or `rPr`.
    pub(super) fn property<'e>(
        &'e self,
        element: &'e Element,
        group: &str,
        name: &str,
    ) -> Option<&'e Element> {
        [element]
            .into_iter()
            .chain(self.inheritance_chain(element))
            .find_map(|it| it.child(group)?.child(name))
    }

    pub(super) fn role(&self, paragraph: &Element) -> ParagraphRole {
        let named = |name: String| {
            let level = |start: &str| name.strip_prefix(start)?.parse::<usize>().ok();
            Some(match name.as_str() {
                _ if let Some(level) = level("heading ") => ParagraphRole::Heading(level.clamp(1, 6)),
                _ if level("toc ").or(level("contents ")).is_some() => ParagraphRole::Contents,
                "title" => ParagraphRole::Heading(1),
                "subtitle" | "toc heading" | "contents heading" => ParagraphRole::Body,
                "quote" | "intense quote" | "quotations" | "block quotation" | "block text" => {
                    ParagraphRole::Quote
                }
                "code" | "source code" | "preformatted text" | "html preformatted" => ParagraphRole::Code,
                "horizontal line" => ParagraphRole::Rule,
                _ if name.starts_with("list continue") => ParagraphRole::Continuation,
                _ => return None,
            })
        };
        let outline = || match self.property(paragraph, "pPr", "outlineLvl")?.attribute("val")?.parse() {
            Ok(level @ 0..6usize) => Some(ParagraphRole::Heading(level + 1)),
            _ => None,
        };
        self.names(paragraph).find_map(named).or_else(outline).unwrap_or(ParagraphRole::Body)
    }

    /// If the paragraph starts a list item, returns the item and advances the list counter.
    pub(super) fn next_list_item(&mut self, paragraph: &Element) -> Option<DocxListItem> {
        let own = self.property(paragraph, "pPr", "numPr")?;
        let (id, level) = (own.setting("numId")?, own.setting("ilvl").unwrap_or_else(|| "0".to_owned()));
        let numbering = self.numberings.get(&id)?;
        let is_level = |it: &&Element| it.attribute("ilvl").as_ref() == Some(&level);
        let changed = numbering.children.iter().find(is_level);
        let definition = numbering.setting("abstractNumId")?;
        let defined = || self.definitions.get(&definition)?.children.iter().find(is_level);
        let form = changed.and_then(|it| it.child("lvl")).or_else(defined)?;
        let own_start = changed.and_then(|it| it.setting("startOverride")?.parse().ok());
        let start = form.setting("start").and_then(|start| start.parse().ok()).unwrap_or(1);
        let is_bullet = match form.setting("numFmt").as_deref() {
            Some("none") => return None,
            kind => kind == Some("bullet"),
        };
        let is_done =
            BOXES.iter().position(|it| form.setting("lvlText").as_deref() == Some(it)).map(|at| at == 1);
        let level = level.parse::<usize>().ok()?.min(8);
        (level + 1..9).for_each(|deeper| _ = self.counters.remove(&(definition.clone(), deeper)));
        let next =
            self.counters.get(&(definition.clone(), level)).map_or(start, |last| last.saturating_add(1));
        let number = own_start.filter(|_| self.begun.insert((id, level))).unwrap_or(next);
        self.counters.insert((definition, level), number);
        Some(DocxListItem { level, number: (!is_bullet).then_some(number), is_done })
    }
}
