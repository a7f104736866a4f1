//! Cell styles, stored as JSON with short keys in a fixed order so that equal styles encode identically.

pub(crate) mod cache;
pub mod palette;
pub mod rules;

use serde::{Deserialize, Serialize};
use shared::limits::STYLE_BYTES_MAX;
use ts_rs::TS;
use utoipa::ToSchema;

/// A cell style. Missing fields use their defaults.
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
    /// Strikethrough.
    #[serde(rename = "s", default, skip_serializing_if = "is_false")]
    #[ts(as = "Option<_>")]
    pub strike: bool,
    /// Text color, as `#rrggbb`.
    #[serde(rename = "c", default, skip_serializing_if = "Option::is_none")]
    pub color: Option<String>,
    /// Background color, as `#rrggbb`.
    #[serde(rename = "g", default, skip_serializing_if = "Option::is_none")]
    pub fill: Option<String>,
    /// Horizontal alignment.
    #[serde(rename = "a", default, skip_serializing_if = "Option::is_none")]
    pub align: Option<Align>,
    /// Number format code, such as `0.00` or `0%`.
    #[serde(rename = "n", default, skip_serializing_if = "Option::is_none")]
    pub number_format: Option<String>,
    /// Vertical alignment.
    #[serde(rename = "v", default, skip_serializing_if = "Option::is_none")]
    pub vertical: Option<VerticalAlign>,
    /// Whether text wraps.
    #[serde(rename = "w", default, skip_serializing_if = "is_false")]
    #[ts(as = "Option<_>")]
    pub wrap: bool,
    /// Whether text that does not wrap is scaled down to fit its cell.
    #[serde(rename = "k", default, skip_serializing_if = "is_false")]
    #[ts(as = "Option<_>")]
    pub shrink: bool,
    /// Cell borders.
    #[serde(rename = "l", default, skip_serializing_if = "Borders::is_empty")]
    #[ts(as = "Option<_>")]
    pub borders: Borders,
    /// Font size, in half points. Defaults to [`USUAL_SIZE`].
    #[serde(rename = "z", default, skip_serializing_if = "Option::is_none")]
    pub size: Option<u16>,
    /// Font name, such as `Georgia`.
    #[serde(rename = "f", default, skip_serializing_if = "Option::is_none")]
    pub font: Option<String>,
    /// Indent level, in steps of [`INDENT_PIXELS`].
    #[serde(rename = "d", default, skip_serializing_if = "Option::is_none")]
    pub indent: Option<u8>,
    /// Link target; see [`is_link`].
    #[serde(rename = "h", default, skip_serializing_if = "Option::is_none")]
    pub link: Option<String>,
}

/// Default font size, in half points.
pub const USUAL_SIZE: u16 = 22;

/// Width of one indent level, in pixels.
pub const INDENT_PIXELS: f64 = 12.0;

/// Maximum size of a link target, in bytes. The limit leaves room for the other style properties.
const LINK_BYTES_MAX: usize = STYLE_BYTES_MAX - 400;

/// Converts user input such as `example.org` to a link target. Returns `None` if the input is not a link.
pub fn parse_link(typed: &str) -> Option<String> {
    let typed = typed.trim();
    let host = typed.split('/').next().unwrap_or_default();
    let scheme = match host.contains('.') && !host.contains([':', ' ', '#', '\\']) {
        true if host.contains('@') => "mailto:",
        true => "https://",
        false => "",
    };
    Some(format!("{scheme}{typed}")).filter(|target| is_link(target))
}

/// Returns true if the link target is allowed: a web URL, an email address, or `#` followed by a location in
/// the workbook. Other URL schemes are rejected because they could launch programs.
pub fn is_link(target: &str) -> bool {
    let starts = |start: &str| target.get(..start.len()).is_some_and(|it| it.eq_ignore_ascii_case(start));
    ["https://", "http://", "mailto:", "#"].into_iter().any(starts)
        && target.len() <= LINK_BYTES_MAX
        && !target.contains(char::is_control)
}

/// Parses a `#rrggbb` color. The input comes from a document, so it may be arbitrary text.
pub fn rgb(color: &str) -> Option<[u8; 3]> {
    let digits =
        color.strip_prefix('#').filter(|it| it.len() == 6 && it.bytes().all(|c| c.is_ascii_hexdigit()))?;
    let [_, parts @ ..] = u32::from_str_radix(digits, 16).ok()?.to_be_bytes();
    Some(parts)
}

/// Interpolates between two colors.
pub fn blend(one: [u8; 3], other: [u8; 3], share: f64) -> String {
    let [red, green, blue] =
        [0, 1, 2].map(|at| (f64::from(one[at]) * (1.0 - share) + f64::from(other[at]) * share).round() as u8);
    format!("#{red:02x}{green:02x}{blue:02x}")
}

/// Horizontal text alignment in a cell.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Align {
    /// Left, the default for text.
    #[default]
    Left,
    /// Centered, the default for booleans and errors.
    Center,
    /// Right, the default for numbers.
    Right,
}

/// Vertical text alignment in a cell.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum VerticalAlign {
    /// Top.
    Top,
    /// Middle.
    Middle,
    /// Bottom, the default.
    #[default]
    Bottom,
}

/// A cell's four borders.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize, TS, ToSchema)]
#[ts(optional_fields)]
pub struct Borders {
    /// Top border.
    #[serde(rename = "t", default, skip_serializing_if = "Option::is_none")]
    pub top: Option<Border>,
    /// Right border.
    #[serde(rename = "r", default, skip_serializing_if = "Option::is_none")]
    pub right: Option<Border>,
    /// Bottom border.
    #[serde(rename = "b", default, skip_serializing_if = "Option::is_none")]
    pub bottom: Option<Border>,
    /// Left border.
    #[serde(rename = "l", default, skip_serializing_if = "Option::is_none")]
    pub left: Option<Border>,
}

/// A border on one side of a cell.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize, TS, ToSchema)]
#[ts(optional_fields)]
pub struct Border {
    /// Line style.
    #[serde(rename = "k", default)]
    pub line: BorderLine,
    /// The color, as `#rrggbb`. `None` uses the text color.
    #[serde(rename = "c", default, skip_serializing_if = "Option::is_none")]
    pub color: Option<String>,
}

/// The line style of a border. The names match those used in office file formats.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum BorderLine {
    /// A solid line, 1 pixel wide.
    #[default]
    Thin,
    /// A solid line, 2 pixels wide.
    Medium,
    /// A solid line, 3 pixels wide.
    Thick,
    /// A dashed line, 1 pixel wide.
    Dashed,
    /// Dotted.
    Dotted,
    /// A double line.
    Double,
}

impl Borders {
    fn is_empty(&self) -> bool {
        *self == Borders::default()
    }
}

impl Style {
    /// Returns the font size relative to the default.
    pub fn font_scale(&self) -> f64 {
        f64::from(self.size.unwrap_or(USUAL_SIZE).clamp(2, 400)) / f64::from(USUAL_SIZE)
    }

    /// Returns the font name, provided that it is short and contains no special characters.
    pub fn font_family(&self) -> Option<&str> {
        self.font
            .as_deref()
            .filter(|name| name.len() <= 64 && name.chars().all(|c| c.is_alphanumeric() || " -_".contains(c)))
    }

    /// Fills in unset font, color and border properties from a lower-priority style.
    pub fn inherit_from(&mut self, weaker: &Style) {
        (self.bold, self.italic) = (self.bold || weaker.bold, self.italic || weaker.italic);
        (self.underline, self.strike) = (self.underline || weaker.underline, self.strike || weaker.strike);
        self.color = self.color.take().or_else(|| weaker.color.clone());
        self.fill = self.fill.take().or_else(|| weaker.fill.clone());
        self.align = self.align.or(weaker.align);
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
    fn json_omits_default_fields() {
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
