//! Drawing primitives for printed pages and text boxes: rectangles, text lines and images. The desktop app
//! draws them natively, and the web app receives SVG.

use std::fmt::Write;
use std::sync::Arc;

use rustidocs_sheet::style::{Align, VerticalAlign, blend, rgb};

use super::rendered::RenderedCell;
use super::text_layout;

/// Default font size and text padding, in pixels.
const LETTERS: f64 = 14.0;
const PADDING: f64 = 4.0;

/// Left, top, width and height in pixels.
pub type Rectangle = [f64; 4];

/// A drawing primitive.
#[derive(Debug, Clone, PartialEq)]
pub enum DrawOp {
    /// A rectangle with an RGB fill.
    Fill(Rectangle, [u8; 3]),
    /// A line of text.
    Text {
        /// The clipping rectangle.
        clip: Rectangle,
        /// The anchor point on the text baseline. It is the left edge, center or right edge of the text,
        /// depending on the alignment.
        at: [f64; 2],
        /// Font size in pixels.
        size: f64,
        /// The text and its style.
        cell: Box<RenderedCell>,
    },
    /// An SVG image.
    Picture(Rectangle, Arc<str>),
}

/// Lays out a cell's text in its box. Text can overflow into `clip`. Numbers shrink to fit.
pub(super) fn lay_out_text(
    cell: &RenderedCell,
    [x, y, width, height]: Rectangle,
    clip: Rectangle,
) -> Vec<DrawOp> {
    let (mut size, room) = (LETTERS * cell.scale.unwrap_or(1.0), width - 2.0 * PADDING - cell.indent);
    if cell.number.is_some() || cell.shrink {
        size *= (room / text_layout::width(&cell.text, size * if cell.bold { 1.12 } else { 1.03 }))
            .clamp(0.1, 1.0);
    }
    let lines = if cell.wrap {
        text_layout::wrap_text(&cell.text, size * 0.92, room)
    } else {
        vec![cell.text.clone()]
    };
    let (step, free) = (1.25 * size, height - 1.25 * size * lines.len() as f64);
    let above = match cell.vertical {
        VerticalAlign::Top => 2.0,
        VerticalAlign::Middle => free / 2.0,
        VerticalAlign::Bottom => free - 3.0,
    };
    let across = match cell.align {
        Align::Left => x + PADDING + cell.indent,
        Align::Center => x + width / 2.0,
        Align::Right => x + width - PADDING - cell.indent,
    };
    let line = |(number, text): (usize, String)| DrawOp::Text {
        clip,
        at: [across, y + above.max(0.0) + step * number as f64 + 0.95 * size],
        size,
        cell: Box::new(RenderedCell {
            text: if cell.wrap { text.trim_end().to_owned() } else { text },
            font: cell.font.clone(),
            color: cell.color.clone(),
            ..style_of(cell)
        }),
    };
    lines.into_iter().enumerate().take((height / step) as usize + 1).map(line).collect()
}

fn style_of(cell: &RenderedCell) -> RenderedCell {
    let RenderedCell { align, bold, italic, underline, strike, .. } = *cell;
    RenderedCell { align, bold, italic, underline, strike, ..RenderedCell::default() }
}

/// Renders primitives as SVG elements.
pub(super) fn svg(marks: &[DrawOp]) -> String {
    let place = |[x, y, width, height]: &Rectangle| {
        format!(r#"x="{x:.1}" y="{y:.1}" width="{width:.1}" height="{height:.1}""#)
    };
    let mut out = String::new();
    for mark in marks {
        // Writing to a string cannot fail.
        let _ = match mark {
            DrawOp::Fill(rectangle, color) => {
                write!(out, r#"<rect {} fill="{}"/>"#, place(rectangle), blend(*color, *color, 0.0))
            }
            DrawOp::Picture(rectangle, svg) => {
                write!(
                    out,
                    "<svg {} viewBox={}",
                    place(rectangle),
                    svg.split_once(" viewBox=").map_or(r#""0 0 1 1"/>"#, |(_, rest)| rest)
                )
            }
            DrawOp::Text { clip, at: [x, y], size, cell } => {
                let color = cell.color.as_deref().filter(|color| rgb(color).is_some()).unwrap_or("#000");
                let text = [
                    (cell.align == Align::Center, r#" text-anchor="middle""#),
                    (cell.align == Align::Right, r#" text-anchor="end""#),
                    (cell.bold, r#" font-weight="bold""#),
                    (cell.italic, r#" font-style="italic""#),
                    (cell.underline && !cell.strike, r#" text-decoration="underline""#),
                    (cell.strike, r#" text-decoration="line-through""#),
                ];
                let look: String =
                    text.into_iter().filter(|(is_so, _)| *is_so).map(|(_, word)| word).collect();
                write!(
                    out,
                    r#"<svg {}><text x="{:.1}" y="{:.1}" font-size="{size:.1}" font-family="{}" fill="{color}" xml:space="preserve"{look}>{}</text></svg>"#,
                    place(clip),
                    x - clip[0],
                    y - clip[1],
                    escape_xml(cell.font.as_deref().unwrap_or("Arial,sans-serif")),
                    escape_xml(&cell.text),
                )
            }
        };
    }
    out
}

/// Escapes text for XML.
pub(super) fn escape_xml(text: &str) -> String {
    let text = text.replace(|c: char| c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}'), " ");
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
