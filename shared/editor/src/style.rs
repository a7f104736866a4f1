//! Cell formatting in commands. Documents store [`Style`], whose short keys are not part of the API.

use rustidocs_document::users::collaborator::is_color;
use rustidocs_sheet::action::FontStyle;
use rustidocs_sheet::style::{Align, Border, BorderLine, Borders, VerticalAlign, parse_link};
use rustidocs_sheet::{BorderSides, Style, StyleChange};
use serde::{Deserialize, Deserializer, Serialize};
use shared::error_code::ErrorCode;
use ts_rs::TS;
use utoipa::ToSchema;

use crate::command::Operation;
use crate::gesture::Gesture;
use crate::outcome::{CommandRejection, reject};
use crate::reference::RangeRef;

/// The range of font sizes, in points.
const FONT_SIZE_MIN: f64 = 1.0;
const FONT_SIZE_MAX: f64 = 200.0;

/// The formatting to set. Omitted fields are left unchanged, and `null` restores a default.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(default)]
#[ts(optional_fields)]
pub struct CellStyle {
    /// True to remove all formatting before the other fields are applied.
    pub clear: Option<bool>,
    /// Whether the text is bold.
    pub bold: Option<bool>,
    /// Whether the text is italic.
    pub italic: Option<bool>,
    /// Whether the text is underlined.
    pub underline: Option<bool>,
    /// Whether the text is struck through.
    pub strike: Option<bool>,
    /// The text color, as `#rrggbb`.
    #[serde(deserialize_with = "nullable", skip_serializing_if = "Option::is_none")]
    pub color: Option<Option<String>>,
    /// The fill color, as `#rrggbb`.
    #[serde(deserialize_with = "nullable", skip_serializing_if = "Option::is_none")]
    pub fill: Option<Option<String>>,
    /// The font name, such as `Georgia`.
    #[serde(deserialize_with = "nullable", skip_serializing_if = "Option::is_none")]
    pub font: Option<Option<String>>,
    /// The font size in points, from 1 to 200.
    #[serde(deserialize_with = "nullable", skip_serializing_if = "Option::is_none")]
    pub font_size: Option<Option<f64>>,
    /// The horizontal alignment. By default, it depends on the type of the value.
    #[serde(deserialize_with = "nullable", skip_serializing_if = "Option::is_none")]
    pub align: Option<Option<Align>>,
    /// The vertical alignment.
    #[serde(deserialize_with = "nullable", skip_serializing_if = "Option::is_none")]
    pub vertical: Option<Option<VerticalAlign>>,
    /// The indent level.
    pub indent: Option<u8>,
    /// Whether the text wraps.
    pub wrap: Option<bool>,
    /// Whether the text shrinks to fit its cell. Turning this on turns wrapping off.
    pub shrink: Option<bool>,
    /// The number format, such as `0.00`.
    #[serde(deserialize_with = "nullable", skip_serializing_if = "Option::is_none")]
    pub number_format: Option<Option<String>>,
    /// The borders to draw or remove.
    pub borders: Option<BorderStyle>,
    /// The link target: a URL, an email address or `#Sheet2!B7`.
    #[serde(deserialize_with = "nullable", skip_serializing_if = "Option::is_none")]
    pub link: Option<Option<String>>,
}

/// The borders on some edges of a range.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
pub struct BorderStyle {
    /// The edges.
    pub sides: BorderSides,
    /// The line style, or `null` to remove the borders.
    #[serde(deserialize_with = "Option::deserialize")]
    #[schema(required = true)]
    pub line: Option<BorderLine>,
    /// The color, as `#rrggbb`. Defaults to the text color.
    #[ts(optional)]
    pub color: Option<String>,
}

/// Distinguishes `null` from an omitted field.
fn nullable<'de, T: Deserialize<'de>, D: Deserializer<'de>>(field: D) -> Result<Option<Option<T>>, D::Error> {
    Option::deserialize(field).map(Some)
}

impl CellStyle {
    /// Validates the fields, and returns the changes in the order in which they must be applied.
    pub(crate) fn into_changes(self) -> Result<Vec<StyleChange>, CommandRejection> {
        let border_color = self.borders.as_ref().and_then(|borders| borders.color.as_deref());
        check_color(border_color)?;
        check_color(self.color.as_ref().and_then(Option::as_deref))?;
        check_color(self.fill.as_ref().and_then(Option::as_deref))?;

        let size = self.font_size.map(|points| points.map(half_points).transpose()).transpose()?;
        let link = self.link.map(|link| link.as_deref().map(link_target).transpose()).transpose()?;
        let borders = self.borders.map(|BorderStyle { sides, line, color }| {
            StyleChange::Borders(sides, line.map(|line| Border { line, color }))
        });

        let changes = [
            (self.clear == Some(true)).then_some(StyleChange::Clear),
            self.bold.map(|is_on| StyleChange::FontStyle(FontStyle::Bold, is_on)),
            self.italic.map(|is_on| StyleChange::FontStyle(FontStyle::Italic, is_on)),
            self.underline.map(|is_on| StyleChange::FontStyle(FontStyle::Underline, is_on)),
            self.strike.map(|is_on| StyleChange::FontStyle(FontStyle::Strike, is_on)),
            self.color.map(StyleChange::Color),
            self.fill.map(StyleChange::Fill),
            self.font.map(StyleChange::Font),
            self.align.map(StyleChange::Align),
            self.vertical.map(StyleChange::Vertical),
            self.indent.map(StyleChange::IndentLevel),
            self.number_format.map(StyleChange::Number),
            link.map(StyleChange::Link),
            borders,
            // These resize the rows, which depends on the changes above.
            size.map(StyleChange::Size),
            self.wrap.map(StyleChange::Wrap),
            self.shrink.map(StyleChange::Shrink),
        ];
        Ok(changes.into_iter().flatten().collect())
    }

    /// Returns the style of a single cell that has only this formatting.
    pub(crate) fn into_style(self) -> Result<Style, CommandRejection> {
        let mut style = Style::default();
        for change in self.into_changes()? {
            change.apply(&mut style);
            if let StyleChange::Borders(sides, line) = change {
                let on = |side| {
                    line.clone().filter(|_| [side, BorderSides::All, BorderSides::Outer].contains(&sides))
                };
                style.borders = Borders {
                    top: on(BorderSides::Top),
                    right: on(BorderSides::Right),
                    bottom: on(BorderSides::Bottom),
                    left: on(BorderSides::Left),
                };
            }
        }
        Ok(style)
    }
}

impl Operation {
    /// Returns the operation that makes one change to the formatting of a range.
    pub fn format(range: RangeRef, change: StyleChange) -> Operation {
        let mut style = Box::<CellStyle>::default();
        match change {
            StyleChange::Indent(increase) => return Gesture::Indent { range, increase }.into(),
            StyleChange::Clear => style.clear = Some(true),
            StyleChange::FontStyle(FontStyle::Bold, is_on) => style.bold = Some(is_on),
            StyleChange::FontStyle(FontStyle::Italic, is_on) => style.italic = Some(is_on),
            StyleChange::FontStyle(FontStyle::Underline, is_on) => style.underline = Some(is_on),
            StyleChange::FontStyle(FontStyle::Strike, is_on) => style.strike = Some(is_on),
            StyleChange::Color(color) => style.color = Some(color),
            StyleChange::Fill(color) => style.fill = Some(color),
            StyleChange::Font(font) => style.font = Some(font),
            StyleChange::Size(size) => style.font_size = Some(size.map(|size| f64::from(size) / 2.0)),
            StyleChange::Align(align) => style.align = Some(align),
            StyleChange::Vertical(align) => style.vertical = Some(align),
            StyleChange::IndentLevel(level) => style.indent = Some(level),
            StyleChange::Wrap(is_on) => style.wrap = Some(is_on),
            StyleChange::Shrink(is_on) => style.shrink = Some(is_on),
            StyleChange::Number(code) => style.number_format = Some(code),
            StyleChange::Link(target) => style.link = Some(target),
            StyleChange::Borders(sides, border) => {
                let line = border.as_ref().map(|border| border.line);
                let color = border.and_then(|border| border.color);
                style.borders = Some(BorderStyle { sides, line, color });
            }
        }
        Operation::Format { range, style }
    }
}

fn half_points(points: f64) -> Result<u16, CommandRejection> {
    if !(FONT_SIZE_MIN..=FONT_SIZE_MAX).contains(&points) {
        let message = format!("the font size must be from {FONT_SIZE_MIN} to {FONT_SIZE_MAX} points");
        return Err(reject(ErrorCode::Invalid, message).at("/style/font_size"));
    }
    Ok((points * 2.0).round() as u16)
}

fn link_target(typed: &str) -> Result<String, CommandRejection> {
    parse_link(typed).ok_or(CommandRejection::NoLink)
}

pub(crate) fn check_color(color: Option<&str>) -> Result<(), CommandRejection> {
    if color.is_none_or(is_color) { Ok(()) } else { Err(CommandRejection::NoColor) }
}
