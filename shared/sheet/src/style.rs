//! Styles of cells. They are stored as JSON with short keys in a fixed order, so that equal styles have equal
//! bytes.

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
