//! The styles and numberings of a docx file.

use std::collections::{BTreeMap, BTreeSet};

use super::BOXES;
use crate::FileError;
use crate::element::Element;
use crate::package::Package;

/// Most styles from which one inherits. They may form a circle.
const ANCESTORS_MAX: usize = 16;

#[derive(Default)]
pub(super) struct Styles {
    styles: BTreeMap<String, Element>,
    /// The `num` and `abstractNum` elements, by their ids.
    numberings: BTreeMap<String, Element>,
    definitions: BTreeMap<String, Element>,
    /// The last number of each definition and level. Numberings with one definition count together.
    counters: BTreeMap<(String, usize), u32>,
    /// The numberings and levels that have had an item. A start of their own counts only for the first.
    begun: BTreeSet<(String, usize)>,
}

/// The meaning of a paragraph.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Body,
    /// With its level, from 1.
    Heading(usize),
    Quote,
    Code,
    Rule,
    /// An entry of a table of contents.
    Contents,
    /// A later paragraph of an item.
    Continuation,
}

/// A paragraph that begins an item.
pub(super) struct Item {
    /// From 0.
    pub(super) level: usize,
    /// `None` for a bullet.
    pub(super) number: Option<u32>,
    /// For a task, true if it is done.
    pub(super) is_done: Option<bool>,
}

impl Styles {
    pub(super) fn read(
        package: &mut Package<'_>,
        styles: &str,
        numbering: &str,
    ) -> Result<Styles, FileError> {
        let mut all = Styles::default();
        package
            .trees(styles, &["style"], |it| all.styles.extend(it.attribute("styleId").map(|id| (id, it))))?;
        package.trees(numbering, &["num", "abstractNum"], |it| match it.attribute("numId") {
            Some(id) => drop(all.numberings.insert(id, it)),
            None => all.definitions.extend(it.attribute("abstractNumId").map(|id| (id, it))),
        })?;
        Ok(all)
    }

    /// Returns the style of a paragraph or a run, and then those from which it inherits.
    fn chain(&self, element: &Element) -> impl Iterator<Item = &Element> {
        let (properties, name) = if element.name() == "p" { ("pPr", "pStyle") } else { ("rPr", "rStyle") };
        let first = element.child(properties).and_then(|it| self.styles.get(&it.setting(name)?));
        std::iter::successors(first, |style| self.styles.get(&style.setting("basedOn")?)).take(ANCESTORS_MAX)
    }

    /// Returns the names of these styles, in lower case. Unlike their ids, they are English everywhere.
    pub(super) fn names(&self, element: &Element) -> impl Iterator<Item = String> {
        self.chain(element).filter_map(|style| Some(style.setting("name")?.to_lowercase()))
    }

    /// Returns a property of a paragraph or a run: its own, or that of its style. `group` is `pPr` or `rPr`.
    pub(super) fn property<'e>(
        &'e self,
        element: &'e Element,
        group: &str,
        name: &str,
    ) -> Option<&'e Element> {
        [element].into_iter().chain(self.chain(element)).find_map(|it| it.child(group)?.child(name))
    }

    pub(super) fn role(&self, paragraph: &Element) -> Role {
        let named = |name: String| {
            let level = |start: &str| name.strip_prefix(start)?.parse::<usize>().ok();
            Some(match name.as_str() {
                _ if let Some(level) = level("heading ") => Role::Heading(level.clamp(1, 6)),
                _ if level("toc ").or(level("contents ")).is_some() => Role::Contents,
                "title" => Role::Heading(1),
                "subtitle" | "toc heading" | "contents heading" => Role::Body,
                "quote" | "intense quote" | "quotations" | "block quotation" | "block text" => Role::Quote,
                "code" | "source code" | "preformatted text" | "html preformatted" => Role::Code,
                "horizontal line" => Role::Rule,
                _ if name.starts_with("list continue") => Role::Continuation,
                _ => return None,
            })
        };
        let outline = || match self.property(paragraph, "pPr", "outlineLvl")?.attribute("val")?.parse() {
            Ok(level @ 0..6usize) => Some(Role::Heading(level + 1)),
            _ => None,
        };
        self.names(paragraph).find_map(named).or_else(outline).unwrap_or(Role::Body)
    }

    /// Returns the item that a paragraph begins, and counts it.
    pub(super) fn item(&mut self, paragraph: &Element) -> Option<Item> {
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
        Some(Item { level, number: (!is_bullet).then_some(number), is_done })
    }
}
