//! A file's styles and number formats (ODF 1.2, 16.2 and 16.27).

use std::collections::HashMap;

use rustidocs_sheet::properties::PageSetup;
use rustidocs_sheet::style::{Align, Border, BorderLine, Borders, VerticalAlign, rgb};
use rustidocs_sheet::{Locale, Style};

use crate::FileError;
use crate::element::Element;
use crate::losses::{LossKind, Losses};
use crate::package::{Package, number};
use crate::xlsx::normalize_font;

/// Maximum style inheritance depth, which guards against inheritance cycles.
const PARENTS_MAX: usize = 10;

const KINDS: [&str; 7] =
    ["style", "number-style", "currency-style", "percentage-style", "date-style", "time-style", "text-style"];

/// The long-edge lengths of Letter, Legal, A3 and A5 paper in points, with their ECMA-376 codes.
const PAPERS: [(f64, u8); 4] = [(792.0, 1), (1008.0, 5), (1190.5, 8), (595.3, 11)];

/// Named colors available in number formats.
const COLORS: [(&str, &str); 7] = [
    ("#ff0000", "[Red]"),
    ("#00ff00", "[Green]"),
    ("#0000ff", "[Blue]"),
    ("#00ffff", "[Cyan]"),
    ("#ff00ff", "[Magenta]"),
    ("#ffff00", "[Yellow]"),
    ("#ffffff", "[White]"),
];

/// Styles by name.
pub(super) struct Styles {
    all: HashMap<String, Element>,
    /// Page styles and layouts. Their names can clash with other styles.
    pages: HashMap<String, Element>,
    /// The date format for the user's locale.
    date: String,
}

impl Styles {
    pub(super) fn read(package: &mut Package<'_>, locale: &Locale) -> Result<Styles, FileError> {
        let mut all = HashMap::new();
        for part in ["styles.xml", "content.xml"] {
            package.visit_trees(part, &KINDS, |style| {
                drop(all.insert(style.attribute("name").unwrap_or_default(), style))
            })?;
        }
        let mut pages = HashMap::new();
        package.visit_trees("styles.xml", &["master-page", "page-layout"], |page| {
            drop(pages.insert(page.attribute("name").unwrap_or_default(), page))
        })?;
        Ok(Styles { all, pages, date: locale.date_format() })
    }

    /// Returns a table's page setup.
    pub(super) fn page_setup(&self, table: &Element, losses: &mut Losses) -> Option<PageSetup> {
        let master =
            self.pages.get(&self.all.get(&table.attribute("style-name")?)?.attribute("master-page-name")?)?;
        let is_shown = |part: &Element| {
            !part.children.is_empty() && part.attribute("display").is_none_or(|it| it != "false")
        };
        losses.add_if(LossKind::Headers, master.children.iter().any(is_shown));
        let layout =
            self.pages.get(&master.attribute("page-layout-name")?)?.child("page-layout-properties")?;
        let length = |name: &str| parse_points(&layout.attribute(name)?);
        let long_side = ["page-width", "page-height"].into_iter().filter_map(length).fold(0.0, f64::max);
        let fit = ["scale-to-X", "scale-to-Y"].map(|name| number(&layout.start, name).unwrap_or(0));
        let inches = |side| Some((length(&format!("margin-{side}"))? / 0.72).round() / 100.0);
        let margins: Vec<f64> = ["left", "right", "top", "bottom"].into_iter().filter_map(inches).collect();
        let scale = layout.attribute("scale-to").and_then(|it| it.trim_end_matches('%').parse().ok());
        losses.add_if(
            LossKind::PageDetails,
            ["scale-to-pages", "table-centering"].iter().any(|name| layout.attribute(name).is_some()),
        );
        Some(PageSetup {
            landscape: layout.has("print-orientation", "landscape"),
            paper: PAPERS
                .iter()
                .find(|(side, _)| (side - long_side).abs() < 2.0)
                .map_or(0, |(_, paper)| *paper),
            fit: Some(fit).filter(|fit| *fit != [0, 0]),
            scale: scale.filter(|scale| *scale != 100),
            margins: margins.try_into().ok(),
        })
    }

    /// Returns a style property of a table, row or column.
    pub(super) fn property(&self, of: &Element, name: &str) -> Option<String> {
        self.all.get(&of.attribute("style-name")?)?.children.iter().find_map(|group| group.attribute(name))
    }

    /// Returns the cell style with this name.
    pub(super) fn cell_style(&self, name: &str) -> Style {
        let chain = || {
            std::iter::successors(self.all.get(name), |style| {
                self.all.get(&style.attribute("parent-style-name")?)
            })
            .take(PARENTS_MAX)
        };
        let get =
            |name: &str| chain().flat_map(|style| &style.children).find_map(|group| group.attribute(name));
        let is = |name: &str, off: &[&str]| get(name).is_some_and(|value| !off.contains(&&*value));
        let color =
            |name: &str| get(name).filter(|color| rgb(color).is_some()).map(|color| color.to_lowercase());
        let [top, right, bottom, left] = ["top", "right", "bottom", "left"]
            .map(|side| parse_border(&get(&format!("border-{side}")).or_else(|| get("border"))?));
        let family =
            get("font-name").map(|name| name.trim_end_matches(|c: char| c.is_ascii_digit()).to_owned());
        let (font, size) = normalize_font(
            family.filter(|name| name != "Liberation Sans"),
            get("font-size").and_then(|size| parse_points(&size)),
        );
        Style {
            bold: is("font-weight", &["normal", "400"]),
            italic: is("font-style", &["normal"]),
            underline: is("text-underline-style", &["none"]),
            strike: is("text-line-through-style", &["none"]),
            color: color("color").filter(|color| color != "#000000"),
            fill: color("background-color"),
            align: match get("text-align")
                .filter(|_| get("text-align-source").is_none_or(|it| it == "fix"))
                .as_deref()
            {
                Some("start" | "left") => Some(Align::Left),
                Some("center") => Some(Align::Center),
                Some("end" | "right") => Some(Align::Right),
                _ => None,
            },
            vertical: match get("vertical-align").as_deref() {
                Some("top") => Some(VerticalAlign::Top),
                Some("middle") => Some(VerticalAlign::Middle),
                _ => None,
            },
            number_format: chain()
                .find_map(|style| style.attribute("data-style-name"))
                .and_then(|name| self.format_code(&name)),
            wrap: is("wrap-option", &["no-wrap"]),
            shrink: is("shrink-to-fit", &["false"]),
            borders: Borders { top, right, bottom, left },
            indent: get("margin-left")
                .and_then(|margin| parse_points(&margin))
                .map(|points| (points / 9.0).round() as u8)
                .filter(|steps| *steps > 0),
            font,
            size,
            link: None,
        }
    }

    /// Returns a number format's code. ODF stores each sign-specific section of a format as a separate style.
    fn format_code(&self, name: &str) -> Option<String> {
        let style = self.all.get(name)?;
        if style.name() == "date-style"
            && style.attribute("automatic-order").is_some()
            && style.child("hours").is_none()
            && style.child("day").is_some()
        {
            return Some(self.date.clone());
        }
        let maps: Vec<&Element> = style.find_all("map").into_iter().take(3).collect();
        let condition = |map: &&Element| {
            map.attribute("condition").unwrap_or_default().replace("value()", "").replace("!=", "<>")
        };
        let conditions: Vec<String> = maps.iter().map(condition).collect();
        // These are the default section conditions. A third section matches everything else.
        let is_usual = matches!(&*conditions.concat(), ">=0" | ">=0<0" | ">0<0" | ">0<0=0");
        let mapped = maps.iter().zip(conditions).enumerate().map(|(at, (map, condition))| {
            let condition = if is_usual || at == 2 { String::new() } else { format!("[{condition}]") };
            Some(condition + &section(self.all.get(&map.attribute("apply-style-name")?)?))
        });
        let code = mapped.chain([Some(section(style))]).collect::<Option<Vec<String>>>()?.join(";");
        (code != "General" && code.len() <= 200).then_some(code)
    }
}

fn section(style: &Element) -> String {
    let part = |part: &Element| {
        let count = |name| number::<usize>(&part.start, name).map(|count| count.min(20));
        let is_long = part.has("style", "long");
        let letters = |letter: &str, short| letter.repeat(short + usize::from(is_long));
        let decimals = || {
            count("decimal-places")
                .filter(|places| *places > 0)
                .map(|places| {
                    let fixed = count("min-decimal-places").unwrap_or(places);
                    format!(".{:#<places$}", "0".repeat(fixed))
                })
                .unwrap_or_default()
        };
        match part.name() {
            "number" if count("decimal-places").is_none() && part.attribute("grouping").is_none() => {
                "General".to_owned()
            }
            "number" => {
                let group = if part.has("grouping", "true") { "#,##" } else { "" };
                let thousands =
                    number::<u64>(&part.start, "display-factor").and_then(|it| it.checked_ilog(1_000));
                let digits = integer_format_code(part, count("min-integer-digits").unwrap_or(1));
                format!("{group}{digits}{}{}", decimals(), ",".repeat(thousands.unwrap_or(0) as usize))
            }
            "scientific-number" => {
                let (step, exponent) =
                    (count("exponent-interval").unwrap_or(1), count("min-exponent-digits").unwrap_or(2));
                format!("{:#>step$}{}E+{}", "0", decimals(), "0".repeat(exponent.max(1)))
            }
            "fraction" => {
                let places = |name| "?".repeat(count(name).unwrap_or(1).max(1));
                let whole = count("min-integer-digits")
                    .map(|fixed| integer_format_code(part, fixed) + " ")
                    .unwrap_or_default();
                let denominator =
                    part.attribute("denominator-value").unwrap_or_else(|| places("min-denominator-digits"));
                format!("{whole}{}/{denominator}", places("min-numerator-digits"))
            }
            "text" if style.name() == "percentage-style" && part.text.contains('%') => part.text.clone(),
            "text" if part.text.chars().all(|c| " -/:.,()".contains(c)) && style.name() != "number-style" => {
                part.text.clone()
            }
            "text" => format!("\"{}\"", part.text.replace('"', "")),
            "currency-symbol" => format!("[${}]", part.text),
            "text-content" => "@".to_owned(),
            "year" => letters("yy", 1),
            "month" => letters("m", if part.has("textual", "true") { 3 } else { 1 }),
            "day" => letters("d", 1),
            "day-of-week" => letters("d", 3),
            "hours" if style.has("truncate-on-overflow", "false") => {
                format!("[{}]", letters("h", 1))
            }
            "hours" => letters("h", 1),
            "minutes" => letters("m", 1),
            "seconds" => letters("s", 1) + &decimals(),
            "am-pm" => "AM/PM".to_owned(),
            "text-properties" => {
                let own = part.attribute("color").unwrap_or_default();
                COLORS.iter().find(|(color, _)| *color == own).map_or("", |(_, name)| name).to_owned()
            }
            _ => String::new(),
        }
    };
    style.children.iter().map(part).collect()
}

/// Returns the format code for the integer part, including embedded text. `fixed` is the minimum number of
/// digits shown.
fn integer_format_code(part: &Element, fixed: usize) -> String {
    let text = |it: &Element| {
        Some((number::<u8>(&it.start, "position")?.into(), format!("\"{}\"", it.text.replace('"', ""))))
    };
    let texts: HashMap<usize, String> = part.children.iter().filter_map(text).collect();
    let count = texts.keys().map(|position| position + 1).fold(fixed.max(1), usize::max);
    let digit =
        |position| [if position < fixed { "0" } else { "#" }, texts.get(&position).map_or("", |it| it)];
    (0..count).rev().flat_map(digit).collect()
}

/// Parses a border such as `0.74pt solid #000000`.
fn parse_border(text: &str) -> Option<Border> {
    let [width, kind, color] = text.split(' ').collect::<Vec<_>>()[..] else { return None };
    let line = match (kind, parse_points(width)?) {
        ("dashed", _) => BorderLine::Dashed,
        ("dotted", _) => BorderLine::Dotted,
        _ if kind.starts_with("double") => BorderLine::Double,
        (_, 2.4..) => BorderLine::Thick,
        (_, 1.4..) => BorderLine::Medium,
        _ => BorderLine::Thin,
    };
    Some(Border { line, color: rgb(color).filter(|color| *color != [0; 3]).map(|_| color.to_lowercase()) })
}

/// Parses a length such as `2.5cm` into points.
pub(super) fn parse_points(length: &str) -> Option<f64> {
    let units = [("pt", 1.0), ("in", 72.0), ("cm", 72.0 / 2.54), ("mm", 7.2 / 2.54), ("px", 0.75)];
    let points = units
        .into_iter()
        .find_map(|(unit, points)| Some(length.strip_suffix(unit)?.parse::<f64>().ok()? * points));
    points.filter(|points| (0.0..5_000.0).contains(points))
}
