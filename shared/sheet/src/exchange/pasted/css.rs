//! Extracts the formatting of pasted cells from HTML tags, attributes and stylesheets.

use std::collections::HashMap;

use html5gum::StartTag;

use super::attribute;
use crate::style::{Align, Style, blend, rgb};

/// The CSS declarations for each class in an HTML document. Excel stores all formatting in classes.
#[derive(Default)]
pub(super) struct CssClasses(HashMap<String, String>);

impl CssClasses {
    pub(super) fn from_html(html: &str) -> CssClasses {
        let sheets = html.split("<style").skip(1).filter_map(|rest| rest.split("</style").next());
        let rules = sheets.flat_map(|sheet| sheet.split('}')).filter_map(|rule| rule.rsplit_once('{'));
        let class = |(selector, declarations): (&str, &str)| {
            // Limit the size of the declarations, because they are read again for every cell that uses the
            // class.
            let name = selector.trim_end().rsplit_once('.').filter(|_| declarations.len() <= 2_000)?.1;
            Some((name.to_owned(), declarations.to_owned()))
        };
        CssClasses(rules.filter_map(class).collect())
    }

    /// Applies the formatting of a cell's own tag, or of a tag that precedes the cell's first character.
    pub(super) fn apply(&self, tag: &StartTag<()>, style: &mut Style) {
        match &tag.name[..] {
            b"b" | b"strong" | b"th" => style.bold = true,
            b"i" | b"em" => style.italic = true,
            b"u" => style.underline = true,
            b"s" | b"strike" | b"del" => style.strike = true,
            _ => {}
        }
        for (name, property) in [("bgcolor", "background"), ("color", "color")] {
            attribute(tag, name).into_iter().for_each(|value| apply_declaration(style, property, &value));
        }
        let of_class =
            attribute(tag, "class").and_then(|class| self.0.get(&class)).map_or("", String::as_str);
        let own = attribute(tag, "style").unwrap_or_default();
        for (property, value) in
            [of_class, &own].into_iter().flat_map(|all| all.split(';')).filter_map(|one| one.split_once(':'))
        {
            apply_declaration(style, property.trim(), value.trim());
        }
    }
}

fn apply_declaration(style: &mut Style, property: &str, value: &str) {
    match property {
        "font-weight" => style.bold = value == "bold" || value.parse().is_ok_and(|weight: u16| weight >= 600),
        "font-style" => style.italic = value == "italic",
        "text-decoration" => {
            (style.underline, style.strike) = (value.contains("underline"), value.contains("line-through"))
        }
        // Every app specifies black text on a white background for unformatted cells.
        "color" => style.color = parse_color(value).filter(|color| color != "#000000"),
        "background" | "background-color" => {
            style.fill = parse_color(value).filter(|color| color != "#ffffff")
        }
        "text-align" if value == "center" => style.align = Some(Align::Center),
        _ => {}
    }
}

/// Parses `#f00`, `#FF0000`, `rgb(255, 0, 0)` and the color names that Excel writes.
fn parse_color(value: &str) -> Option<String> {
    const NAMES: [(&str, &str); 8] = [
        ("red", "#ff0000"),
        ("yellow", "#ffff00"),
        ("blue", "#0000ff"),
        ("green", "#008000"),
        ("lime", "#00ff00"),
        ("white", "#ffffff"),
        ("gray", "#808080"),
        ("silver", "#c0c0c0"),
    ];
    let value =
        NAMES.iter().find(|(name, _)| name.eq_ignore_ascii_case(value)).map_or(value, |(_, color)| color);
    let parts = match value.strip_prefix("rgb(") {
        Some(inside) => inside
            .split([',', ')'])
            .filter_map(|part| part.trim().parse().ok())
            .collect::<Vec<u8>>()
            .try_into()
            .ok()?,
        None if value.len() == 4 => rgb(&value.chars().flat_map(|c| [c, c]).skip(1).collect::<String>())?,
        None => rgb(value)?,
    };
    Some(blend(parts, parts, 0.0))
}
