//! The styles of a file, and its number formats (ODF 1.2, 16.2 and 16.27).

use std::collections::HashMap;

use rustidocs_sheet::style::{Align, Border, BorderLine, Borders, VerticalAlign, rgb};
use rustidocs_sheet::{Locale, Style};

use crate::FileError;
use crate::element::Element;
use crate::package::{Package, number};
use crate::xlsx::usual_font;

/// Most styles that a style builds on. They may form a circle.
const PARENTS_MAX: usize = 10;

const KINDS: [&str; 7] =
    ["style", "number-style", "currency-style", "percentage-style", "date-style", "time-style", "text-style"];

/// The styles by their names.
pub(super) struct Styles {
    all: HashMap<String, Element>,
    /// The format of dates in the person's country.
    date: String,
}

impl Styles {
    pub(super) fn read(package: &mut Package<'_>, locale: &Locale) -> Result<Styles, FileError> {
        let mut all = HashMap::new();
        for part in ["styles.xml", "content.xml"] {
            package.trees(part, &KINDS, |style| {
                drop(all.insert(style.attribute("name").unwrap_or_default(), style))
            })?;
        }
        Ok(Styles { all, date: locale.date_format() })
    }

    /// Returns a property of the style of a table, a row or a column.
    pub(super) fn property(&self, of: &Element, name: &str) -> Option<String> {
        self.all.get(&of.attribute("style-name")?)?.children.iter().find_map(|group| group.attribute(name))
    }

    /// Returns the style of cells with this name.
    pub(super) fn of_cell(&self, name: &str) -> Style {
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
            .map(|side| border(&get(&format!("border-{side}")).or_else(|| get("border"))?));
        let family =
            get("font-name").map(|name| name.trim_end_matches(|c: char| c.is_ascii_digit()).to_owned());
        let (font, size) = usual_font(
            family.filter(|name| name != "Liberation Sans"),
            get("font-size").and_then(|size| points(&size)),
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
                .and_then(|name| self.code(&name)),
            wrap: is("wrap-option", &["no-wrap"]),
            borders: Borders { top, right, bottom, left },
            indent: get("margin-left")
                .and_then(|margin| points(&margin))
                .map(|points| (points / 9.0).round() as u8)
                .filter(|steps| *steps > 0),
            font,
            size,
            link: None,
        }
    }

    /// Returns the code of a number format. Its sections for other signs are styles of their own.
    fn code(&self, name: &str) -> Option<String> {
        let style = self.all.get(name)?;
        if style.name() == "date-style"
            && style.attribute("automatic-order").is_some()
            && style.child("hours").is_none()
            && style.child("day").is_some()
        {
            return Some(self.date.clone());
        }
        let mapped = style.all("map").into_iter().take(3).map(|map| {
            let condition = map.attribute("condition")?.trim_start_matches("value()").replace("!=", "<>");
            let condition = if matches!(&*condition, ">=0" | ">0" | "<0" | "=0") {
                String::new()
            } else {
                format!("[{condition}]")
            };
            Some(condition + &section(self.all.get(&map.attribute("apply-style-name")?)?))
        });
        let code = mapped.chain([Some(section(style))]).collect::<Option<Vec<String>>>()?.join(";");
        (code != "General" && code.len() <= 200).then_some(code)
    }
}

fn section(style: &Element) -> String {
    let part = |part: &Element| {
        let count = |name| number::<usize>(&part.start, name).map(|count| count.min(20));
        let is_long = part.attribute("style").is_some_and(|style| style == "long");
        let letters = |letter: &str, short| letter.repeat(short + usize::from(is_long));
        let decimals = || {
            count("decimal-places")
                .filter(|places| *places > 0)
                .map(|places| format!(".{}", "0".repeat(places)))
                .unwrap_or_default()
        };
        match part.name() {
            "number" if count("decimal-places").is_none() && part.attribute("grouping").is_none() => {
                "General".to_owned()
            }
            "number" => {
                let group =
                    if part.attribute("grouping").is_some_and(|it| it == "true") { "#,##" } else { "" };
                let digits = "0".repeat(count("min-integer-digits").unwrap_or(1));
                format!("{group}{}{}", if digits.is_empty() { "#" } else { &digits }, decimals())
            }
            "scientific-number" => format!("0{}E+00", decimals()),
            "fraction" => "# ?/?".to_owned(),
            "text" if style.name() == "percentage-style" && part.text.contains('%') => part.text.clone(),
            "text" if part.text.chars().all(|c| " -/:.,()".contains(c)) && style.name() != "number-style" => {
                part.text.clone()
            }
            "text" => format!("\"{}\"", part.text.replace('"', "")),
            "currency-symbol" => format!("[${}]", part.text),
            "text-content" => "@".to_owned(),
            "year" => letters("yy", 1),
            "month" => {
                letters("m", if part.attribute("textual").is_some_and(|it| it == "true") { 3 } else { 1 })
            }
            "day" => letters("d", 1),
            "day-of-week" => letters("d", 3),
            "hours" if style.attribute("truncate-on-overflow").is_some_and(|it| it == "false") => {
                format!("[{}]", letters("h", 1))
            }
            "hours" => letters("h", 1),
            "minutes" => letters("m", 1),
            "seconds" => letters("s", 1) + &decimals(),
            "am-pm" => "AM/PM".to_owned(),
            "text-properties" if part.attribute("color").is_some_and(|color| color == "#ff0000") => {
                "[Red]".to_owned()
            }
            _ => String::new(),
        }
    };
    style.children.iter().map(part).collect()
}

/// Reads a border such as `0.74pt solid #000000`.
fn border(text: &str) -> Option<Border> {
    let [width, kind, color] = text.split(' ').collect::<Vec<_>>()[..] else { return None };
    let line = match (kind, points(width)?) {
        ("dashed", _) => BorderLine::Dashed,
        ("dotted", _) => BorderLine::Dotted,
        _ if kind.starts_with("double") => BorderLine::Double,
        (_, 2.4..) => BorderLine::Thick,
        (_, 1.4..) => BorderLine::Medium,
        _ => BorderLine::Thin,
    };
    Some(Border { line, color: rgb(color).filter(|color| *color != [0; 3]).map(|_| color.to_lowercase()) })
}

/// Reads a length such as `2.5cm`, as points.
pub(super) fn points(length: &str) -> Option<f64> {
    let units = [("pt", 1.0), ("in", 72.0), ("cm", 72.0 / 2.54), ("mm", 7.2 / 2.54), ("px", 0.75)];
    let points = units
        .into_iter()
        .find_map(|(unit, points)| Some(length.strip_suffix(unit)?.parse::<f64>().ok()? * points));
    points.filter(|points| (0.0..5_000.0).contains(points))
}
