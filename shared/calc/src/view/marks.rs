//! What is drawn on a printed page or in a text box: rectangles, lines of text and pictures. The window draws
//! them itself, and a browser gets them as SVG.

use std::fmt::Write;
use std::sync::Arc;

use rustidocs_sheet::style::{Align, VerticalAlign, mixed, rgb};

use super::letters;
use super::rendered::RenderedCell;

/// Usual size of letters, and space between a text and the side of its box, pixels.
const LETTERS: f64 = 14.0;
const PADDING: f64 = 4.0;

/// Left, top, width and height, pixels.
pub type Rectangle = [f64; 4];

/// One thing that is drawn.
#[derive(Debug, Clone, PartialEq)]
pub enum Mark {
    /// A filled rectangle, with red, green and blue.
    Fill(Rectangle, [u8; 3]),
    /// A line of text.
    Text {
        /// Nothing is drawn outside of this.
        clip: Rectangle,
        /// The left end, the middle or the right end of its base line, as its alignment says.
        at: [f64; 2],
        /// Size of its letters, pixels.
        size: f64,
        /// The text and its look.
        cell: Box<RenderedCell>,
    },
    /// An SVG picture.
    Picture(Rectangle, Arc<str>),
}

/// Returns the lines of a cell's text in its box. A text may run on into `clip`. A number is made smaller
/// until it fits.
pub(super) fn text(cell: &RenderedCell, [x, y, width, height]: Rectangle, clip: Rectangle) -> Vec<Mark> {
    let (mut size, room) = (LETTERS * cell.scale.unwrap_or(1.0), width - 2.0 * PADDING - cell.indent);
    if cell.number.is_some() {
        size *=
            (room / letters::width(&cell.text, size * if cell.bold { 1.12 } else { 1.03 })).clamp(0.1, 1.0);
    }
    let lines =
        if cell.wrap { letters::wrapped(&cell.text, size * 0.92, room) } else { vec![cell.text.clone()] };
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
    let line = |(number, text): (usize, String)| Mark::Text {
        clip,
        at: [across, y + above.max(0.0) + step * number as f64 + 0.95 * size],
        size,
        cell: Box::new(RenderedCell {
            text: if cell.wrap { text.trim_end().to_owned() } else { text },
            font: cell.font.clone(),
            color: cell.color.clone(),
            ..look_of(cell)
        }),
    };
    lines.into_iter().enumerate().take((height / step) as usize + 1).map(line).collect()
}

fn look_of(cell: &RenderedCell) -> RenderedCell {
    let RenderedCell { align, bold, italic, underline, strike, .. } = *cell;
    RenderedCell { align, bold, italic, underline, strike, ..RenderedCell::default() }
}

/// Returns marks as the elements of an SVG picture.
pub(super) fn svg(marks: &[Mark]) -> String {
    let place = |[x, y, width, height]: &Rectangle| {
        format!(r#"x="{x:.1}" y="{y:.1}" width="{width:.1}" height="{height:.1}""#)
    };
    let mut out = String::new();
    for mark in marks {
        // Writing to a string cannot fail.
        let _ = match mark {
            Mark::Fill(rectangle, color) => {
                write!(out, r#"<rect {} fill="{}"/>"#, place(rectangle), mixed(*color, *color, 0.0))
            }
            Mark::Picture(rectangle, svg) => {
                write!(
                    out,
                    "<svg {} viewBox={}",
                    place(rectangle),
                    svg.split_once(" viewBox=").map_or(r#""0 0 1 1"/>"#, |(_, rest)| rest)
                )
            }
            Mark::Text { clip, at: [x, y], size, cell } => {
                let color = cell.color.as_deref().filter(|color| rgb(color).is_some()).unwrap_or("#000");
                let words = [
                    (cell.align == Align::Center, r#" text-anchor="middle""#),
                    (cell.align == Align::Right, r#" text-anchor="end""#),
                    (cell.bold, r#" font-weight="bold""#),
                    (cell.italic, r#" font-style="italic""#),
                    (cell.underline && !cell.strike, r#" text-decoration="underline""#),
                    (cell.strike, r#" text-decoration="line-through""#),
                ];
                let look: String =
                    words.into_iter().filter(|(is_so, _)| *is_so).map(|(_, word)| word).collect();
                write!(
                    out,
                    r#"<svg {}><text x="{:.1}" y="{:.1}" font-size="{size:.1}" font-family="{}" fill="{color}" xml:space="preserve"{look}>{}</text></svg>"#,
                    place(clip),
                    x - clip[0],
                    y - clip[1],
                    escaped(cell.font.as_deref().unwrap_or("Arial,sans-serif")),
                    escaped(&cell.text),
                )
            }
        };
    }
    out
}

/// Returns a text as XML may have it.
fn escaped(text: &str) -> String {
    let text = text.replace(|c: char| c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}'), " ");
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
