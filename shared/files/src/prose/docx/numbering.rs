//! The numbers and bullets of lists, clauses and headings (ECMA-376, part 1, section 17.9).

use std::collections::{BTreeMap, BTreeSet};

use super::styles::{Styles, is_on, left_indent};
use super::symbols;
use crate::element::Element;

/// The number of list levels.
const LEVELS: usize = 9;

/// The numbers used so far.
#[derive(Default)]
pub(super) struct Counters {
    /// The last number per definition and level. Numbering instances that share a definition share counters.
    last: BTreeMap<String, [Option<usize>; LEVELS]>,
    /// Numbering instances and levels that have an item. A start override only applies to the first item.
    begun: BTreeSet<(String, usize)>,
}

/// A numbered or bulleted paragraph.
pub(super) struct ListItem {
    /// The id of the numbering definition.
    pub(super) list: String,
    /// Zero-based level within that definition.
    pub(super) level: usize,
    /// Left indentation in twips.
    pub(super) indent: i64,
    /// The text before the item, such as `1.2(b)` or `•`.
    pub(super) label: String,
    pub(super) is_bullet: bool,
    /// False if the label uses digits in place of an unsupported number format.
    pub(super) is_exact: bool,
}

impl ListItem {
    /// Returns true if the label says more than a plain bullet, as numbers, check marks and words do.
    pub(super) fn has_meaning(&self) -> bool {
        !self.is_bullet
            || self.label.contains(|it| "✓✔✅✗✘✕✖❌×☑☒".contains(it))
            || self.label.matches(char::is_alphabetic).count() > 1
    }

    /// Returns the item's number, if a Markdown list can display the label.
    pub(super) fn number(&self) -> Option<u16> {
        self.label.strip_suffix(['.', ')']).filter(|it| !it.starts_with(['0', '+']))?.parse().ok()
    }
}

impl Counters {
    /// If the paragraph is numbered or bulleted, returns the item and advances the counters.
    pub(super) fn next(&mut self, styles: &Styles, paragraph: &Element) -> Option<ListItem> {
        let setting =
            |name| styles.chain(paragraph).find_map(|it| it.child("pPr")?.child("numPr")?.setting(name));
        let id = setting("numId")?;
        let numbering = styles.numberings.get(&id)?;
        let own = styles.definitions.get(&numbering.setting("abstractNumId")?)?;
        let linked = |name: String| {
            styles.definitions.values().find(|it| it.setting("styleLink").as_ref() == Some(&name))
        };
        let definition = own.setting("numStyleLink").and_then(linked).unwrap_or(own);
        let form = |level| {
            at_level(numbering, level).and_then(|it| it.child("lvl")).or_else(|| at_level(definition, level))
        };
        let number =
            |parent: Option<&Element>, name| parent?.setting(name)?.parse::<u32>().ok().map(|it| it as usize);
        let restart = |level| number(at_level(numbering, level), "startOverride");
        let start = |level| restart(level).or_else(|| number(form(level), "start")).unwrap_or(0);
        // A style without a level of its own uses the level that names it.
        let level = styles.chain(paragraph).find_map(|it| {
            let names_it = |level: &usize| {
                form(*level).and_then(|it| it.setting("pStyle")).is_some_and(|id| it.has("styleId", &id))
            };
            number(it.child("pPr")?.child("numPr"), "ilvl").or_else(|| (0..LEVELS).find(names_it))
        });
        let (level, list) = (level.unwrap_or(0).min(LEVELS - 1), definition.attribute("abstractNumId")?);
        let (own, last) = (form(level)?, self.last.entry(list.clone()).or_default());
        let next = restart(level).filter(|_| self.begun.insert((id, level)));
        last[level] = next.or(last[level].map(|it| it + 1));
        let font = own.child("rPr").and_then(|it| it.child("rFonts")?.attribute("ascii")).unwrap_or_default();
        let (mut label, mut is_exact) = (own.setting("lvlText").unwrap_or_default(), true);
        for (at, last) in last.iter_mut().enumerate() {
            if at > level {
                last.take_if(|_| level < number(form(at), "lvlRestart").unwrap_or(at));
                continue;
            }
            let (value, placeholder) = (*last.get_or_insert_with(|| start(at)), format!("%{}", at + 1));
            let format = form(at).and_then(|it| it.find_all("numFmt").first()?.attribute("val"));
            let format = format.filter(|it| it == "decimalZero" || !own.child("isLgl").is_some_and(is_on));
            let text = format_number(value, format.as_deref().unwrap_or("decimal"));
            is_exact &= text.is_some() || !label.contains(&placeholder);
            label = label.replace(&placeholder, &text.unwrap_or(value.to_string()));
        }
        // The level's indentation overrides only the styles that the numbered one is based on.
        let is_numbered = |it: &Element| it.child("pPr").is_some_and(|it| it.child("numPr").is_some());
        let indent = styles
            .chain(paragraph)
            .find_map(|it| left_indent(it).or(left_indent(own).filter(|_| is_numbered(it))));
        let is_bullet =
            own.setting("numFmt").as_deref() == Some("bullet") && !matches!(&*label, " " | "\u{f020}");
        let is_hidden = own.child("rPr").is_some_and(|it| it.is_enabled("vanish"));
        let label =
            symbols::decode(if is_hidden { "" } else { label.trim().trim_matches('\u{f020}') }, &font)
                .replace('□', "☐");
        Some(ListItem { list, level, indent: indent.unwrap_or(0), label, is_bullet, is_exact })
    }
}

fn at_level(parent: &Element, level: usize) -> Option<&Element> {
    parent.children.iter().find(|it| it.has("ilvl", &level.to_string()))
}

/// Formats a number. Returns `None` if the format is unsupported, or cannot express the number.
fn format_number(number: usize, format: &str) -> Option<String> {
    let pick = |alphabet: &str| alphabet.chars().nth(number - 1).map(String::from);
    let roman =
        |place: usize, digits: &'static str| digits.split(' ').nth(number / place % 10).unwrap_or_default();
    Some(match format {
        "none" | "bullet" => String::new(),
        "decimal" | "decimalFullWidth" | "decimalHalfWidth" => number.to_string(),
        "decimalZero" => format!("{number:02}"),
        _ if !(1..400).contains(&number) => return None,
        _ if let Some(kind) = format.strip_prefix("upper") => {
            format_number(number, &format!("lower{kind}"))?.to_uppercase()
        }
        "lowerLetter" => ('a'..='z').cycle().nth(number - 1)?.to_string().repeat(number.div_ceil(26)),
        "lowerRoman" => {
            let tens = roman(10, " x xx xxx xl l lx lxx lxxx xc");
            "c".repeat(number / 100) + tens + roman(1, " i ii iii iv v vi vii viii ix")
        }
        "russianLower" => pick("абвгдежзиклмнопрстуфхцчшщыэюя")?,
        _ if format.starts_with("decimalEnclosedCircle") => pick("①②③④⑤⑥⑦⑧⑨⑩⑪⑫⑬⑭⑮⑯⑰⑱⑲⑳")?,
        _ if format.contains("eseCounting") => pick("一二三四五六七八九十")?,
        _ => return None,
    })
}
