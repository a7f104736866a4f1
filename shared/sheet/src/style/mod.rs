//! Styles of cells. They are stored as JSON with short keys in a fixed order, so that equal styles have equal
//! bytes.

pub(crate) mod cache;
pub mod palette;
pub mod rules;

use serde::{Deserialize, Serialize};
use shared::limits::STYLE_BYTES_MAX;
use ts_rs::TS;
use utoipa::ToSchema;

/// Style of a cell. Missing fields have their default.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[ts(optional_fields)]
pub struct Style {
    /// Bold.
    #[serde(rename = "b", default, skip_serializing_if = "is_false")]
    #[ts(as = "Option<_>")]
    pub bold: bool,
    /// Italic.
    #[serde(rename = "i", default, skip_serializing_if = "is_false")]
    #[ts(as = "Option<_>")]
    pub italic: bool,
    /// Underlined.
    #[serde(rename = "u", default, skip_serializing_if = "is_false")]
    #[ts(as = "Option<_>")]
    pub underline: bool,
    /// Struck through.
    #[serde(rename = "s", default, skip_serializing_if = "is_false")]
    #[ts(as = "Option<_>")]
    pub strike: bool,
    /// Text colour, `#rrggbb`.
    #[serde(rename = "c", default, skip_serializing_if = "Option::is_none")]
    pub color: Option<String>,
    /// Background colour, `#rrggbb`.
    #[serde(rename = "g", default, skip_serializing_if = "Option::is_none")]
    pub fill: Option<String>,
    /// Horizontal position of the text.
    #[serde(rename = "a", default, skip_serializing_if = "Option::is_none")]
    pub align: Option<Align>,
    /// Number format in the syntax of spreadsheets, such as `0.00` or `0%`.
    #[serde(rename = "n", default, skip_serializing_if = "Option::is_none")]
    pub number_format: Option<String>,
    /// Vertical position of the text.
    #[serde(rename = "v", default, skip_serializing_if = "Option::is_none")]
    pub vertical: Option<VerticalAlign>,
    /// True if a long text is shown in several lines.
    #[serde(rename = "w", default, skip_serializing_if = "is_false")]
    #[ts(as = "Option<_>")]
    pub wrap: bool,
    /// Lines at the sides of the cell.
    #[serde(rename = "l", default, skip_serializing_if = "Borders::is_empty")]
    #[ts(as = "Option<_>")]
    pub borders: Borders,
    /// Size of the letters, half points. Without it, they have [`USUAL_SIZE`].
    #[serde(rename = "z", default, skip_serializing_if = "Option::is_none")]
    pub size: Option<u16>,
    /// Name of the font, such as `Georgia`.
    #[serde(rename = "f", default, skip_serializing_if = "Option::is_none")]
    pub font: Option<String>,
    /// Steps by which the text stands away from its side, each of [`INDENT_PIXELS`].
    #[serde(rename = "d", default, skip_serializing_if = "Option::is_none")]
    pub indent: Option<u8>,
    /// Target of a link, see [`is_link`].
    #[serde(rename = "h", default, skip_serializing_if = "Option::is_none")]
    pub link: Option<String>,
}

/// Usual size of letters, half points.
pub const USUAL_SIZE: u16 = 22;

/// Width of one step of an indent, pixels.
pub const INDENT_PIXELS: f64 = 12.0;

/// Longest target of a link, bytes. The rest of a style must fit beside it.
const LINK_BYTES_MAX: usize = STYLE_BYTES_MAX - 400;

/// Returns the target of a link that a person has typed, such as `example.org`. `None` if it is none.
pub fn typed_link(typed: &str) -> Option<String> {
    let typed = typed.trim();
    let host = typed.split('/').next().unwrap_or_default();
    let scheme = match host.contains('.') && !host.contains([':', ' ', '#', '\\']) {
        true if host.contains('@') => "mailto:",
        true => "https://",
        false => "",
    };
    Some(format!("{scheme}{typed}")).filter(|target| is_link(target))
}

/// Returns true if a link may have this target: a web address, a mail address, or `#` and a place in the
/// workbook. Others could start programs.
pub fn is_link(target: &str) -> bool {
    let starts = |start: &str| target.get(..start.len()).is_some_and(|it| it.eq_ignore_ascii_case(start));
    ["https://", "http://", "mailto:", "#"].into_iter().any(starts)
        && target.len() <= LINK_BYTES_MAX
        && !target.contains(char::is_control)
}

/// Reads a colour of the form `#rrggbb`. A document may have any text there.
pub fn rgb(color: &str) -> Option<[u8; 3]> {
    let digits =
        color.strip_prefix('#').filter(|it| it.len() == 6 && it.bytes().all(|c| c.is_ascii_hexdigit()))?;
    let [_, parts @ ..] = u32::from_str_radix(digits, 16).ok()?.to_be_bytes();
    Some(parts)
}

/// Returns the colour that lies this share of the way from one to another.
pub fn mixed(one: [u8; 3], other: [u8; 3], share: f64) -> String {
    let [red, green, blue] =
        [0, 1, 2].map(|at| (f64::from(one[at]) * (1.0 - share) + f64::from(other[at]) * share).round() as u8);
    format!("#{red:02x}{green:02x}{blue:02x}")
}

/// Horizontal position of the text in a cell.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Align {
    /// At the left, as texts are without a style.
    #[default]
    Left,
    /// In the middle, as truth values and errors are.
    Center,
    /// At the right, as numbers are.
    Right,
}

/// Vertical position of the text in a cell.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum VerticalAlign {
    /// At the top.
    Top,
    /// In the middle.
    Middle,
    /// At the bottom, as without a style.
    #[default]
    Bottom,
}

/// Lines at the four sides of a cell.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize, TS, ToSchema)]
#[ts(optional_fields)]
pub struct Borders {
    /// Above the cell.
    #[serde(rename = "t", default, skip_serializing_if = "Option::is_none")]
    pub top: Option<Border>,
    /// At its right.
    #[serde(rename = "r", default, skip_serializing_if = "Option::is_none")]
    pub right: Option<Border>,
    /// Below the cell.
    #[serde(rename = "b", default, skip_serializing_if = "Option::is_none")]
    pub bottom: Option<Border>,
    /// At its left.
    #[serde(rename = "l", default, skip_serializing_if = "Option::is_none")]
    pub left: Option<Border>,
}

/// A line at a side of a cell.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize, TS, ToSchema)]
#[ts(optional_fields)]
pub struct Border {
    /// Kind of the line.
    #[serde(rename = "k", default)]
    pub line: BorderLine,
    /// Its colour, `#rrggbb`. `None` for the colour of texts.
    #[serde(rename = "c", default, skip_serializing_if = "Option::is_none")]
    pub color: Option<String>,
}

/// Kind of a line. The names are those of the formats of office programs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum BorderLine {
    /// 1 pixel.
    #[default]
    Thin,
    /// 2 pixels.
    Medium,
    /// 3 pixels.
    Thick,
    /// 1 pixel, with gaps.
    Dashed,
    /// Dots.
    Dotted,
    /// Two lines.
    Double,
}

impl Borders {
    fn is_empty(&self) -> bool {
        *self == Borders::default()
    }
}

impl Style {
    /// Returns the size of the letters as a multiple of the usual one.
    pub fn scale(&self) -> f64 {
        f64::from(self.size.unwrap_or(USUAL_SIZE).clamp(2, 400)) / f64::from(USUAL_SIZE)
    }

    /// Returns the name of the font, if it is a plain one.
    pub fn family(&self) -> Option<&str> {
        self.font
            .as_deref()
            .filter(|name| name.len() <= 64 && name.chars().all(|c| c.is_alphanumeric() || " -_".contains(c)))
    }

    /// Adds the letters, colours and borders of a weaker style where this one has none.
    pub fn fill_in(&mut self, weaker: &Style) {
        (self.bold, self.italic) = (self.bold || weaker.bold, self.italic || weaker.italic);
        (self.underline, self.strike) = (self.underline || weaker.underline, self.strike || weaker.strike);
        self.color = self.color.take().or_else(|| weaker.color.clone());
        self.fill = self.fill.take().or_else(|| weaker.fill.clone());
        self.number_format = self.number_format.take().or_else(|| weaker.number_format.clone());
        let (own, other) = (&mut self.borders, &weaker.borders);
        for (own, other) in [
            (&mut own.top, &other.top),
            (&mut own.right, &other.right),
            (&mut own.bottom, &other.bottom),
            (&mut own.left, &other.left),
        ] {
            *own = own.take().or_else(|| other.clone());
        }
    }

    pub(super) fn from_json(json: &str) -> Option<Style> {
        if json.len() > STYLE_BYTES_MAX {
            return None;
        }
        serde_json::from_str(json).ok()
    }

    pub(super) fn to_json(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }
}

fn is_false(value: &bool) -> bool {
    !value
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_style_says_only_what_is_unusual() {
        let style = Style { bold: true, align: Some(Align::Right), ..Style::default() };
        assert_eq!(style.to_json(), r#"{"b":true,"a":"right"}"#);
        assert_eq!(Style::from_json(&style.to_json()), Some(style));
        let line = Border { line: BorderLine::Double, color: Some("#204a87".into()) };
        let borders = Borders { bottom: Some(line), ..Borders::default() };
        let style = Style { wrap: true, borders, ..Style::default() };
        assert_eq!(style.to_json(), r##"{"w":true,"l":{"b":{"k":"double","c":"#204a87"}}}"##);
        assert_eq!(Style::from_json(&style.to_json()), Some(style));
        assert_eq!(Style::from_json("{}"), Some(Style::default()));
        assert_eq!(Style::from_json("7"), None);
    }
}
