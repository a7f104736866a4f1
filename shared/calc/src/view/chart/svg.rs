//! Renders a chart as SVG.

use rustidocs_sheet::style::{VerticalAlign, rgb};
use rustidocs_sheet::{ChartKind, Style};

use super::plot::{Plot, PlotError};
use super::theme::{Swatch, Theme};
use super::{axes, legend, pie, text_layout};
use crate::view::draw_ops::{self, DrawOp, escape_xml};
use crate::view::rendered::{RenderedCell, font_stack};

/// Font size in pixels.
pub(super) const LETTERS: f64 = 12.0;

const TITLE_LETTERS: f64 = 15.0;

/// Outer margin in pixels.
const MARGIN: f64 = 12.0;

/// The SVG elements of a chart, in drawing order. Coordinates are in pixels.
pub(super) struct Canvas {
    pub(super) svg: String,
    pub(super) theme: &'static Theme,
    pub(super) swatches: Vec<Swatch>,
}

pub(super) type DrawResult<T = ()> = Result<T, PlotError>;

/// X and y in pixels.
pub(super) type Point = (f64, f64);

/// A rectangle in pixels.
#[derive(Debug, Clone, Copy)]
pub(super) struct ChartRect {
    pub(super) x: f64,
    pub(super) y: f64,
    pub(super) width: f64,
    pub(super) height: f64,
}

impl Plot {
    /// Draws the plot as an SVG file.
    ///
    /// # Errors
    ///
    /// Returns [`PlotError`] if the data cannot be shown in this type of chart: the values do not fit on any
    /// axis, there are too many bars or slices, or a pie chart has negative values or only zeros.
    pub fn svg(&self, is_dark: bool) -> Result<String, PlotError> {
        let [width, height] = self.size;
        let inside = if self.kind.plots_data() { self.chart_svg(is_dark)? } else { self.object_svg() };
        Ok(format!(
            r#"<svg width="{width}" height="{height}" viewBox="0 0 {width} {height}" xmlns="http://www.w3.org/2000/svg">{inside}</svg>"#
        ))
    }

    /// Draws an image or text box.
    fn object_svg(&self) -> String {
        let ([width, height], style) = (self.size.map(f64::from), &self.style);
        let whole = [0.0, 0.0, width, height];
        match &self.picture {
            Some(picture) => format!(
                r#"<image width="{width}" height="{height}" preserveAspectRatio="none" href="{}"/>"#,
                picture.data_url()
            ),
            None => {
                let Style { bold, italic, underline, .. } = *style;
                let cell = RenderedCell {
                    text: self.title.clone(),
                    align: style.align.unwrap_or_default(),
                    vertical: style.vertical.unwrap_or(VerticalAlign::Top),
                    color: style.color.clone(),
                    scale: Some(style.font_scale()),
                    font: style.font_family().map(font_stack),
                    wrap: true,
                    bold,
                    italic,
                    underline,
                    ..RenderedCell::default()
                };
                let paper = style.fill.as_deref().and_then(rgb).map(|color| DrawOp::Fill(whole, color));
                let text = draw_ops::lay_out_text(&cell, [4.0, 2.0, width - 8.0, height - 4.0], whole);
                draw_ops::svg(&Vec::from_iter(paper.into_iter().chain(text)))
            }
        }
    }

    fn chart_svg(&self, is_dark: bool) -> DrawResult<String> {
        let ([width, height], theme) = (self.size.map(f64::from), Theme::for_mode(is_dark));
        let svg = format!(r#"<g font-family="sans-serif" font-size="{LETTERS}" stroke-linejoin="round">"#);
        let mut canvas = Canvas { svg, theme, swatches: self.swatches(is_dark) };
        canvas.rectangle((0.0, 0.0), (width, height), theme.paper);
        let mut frame =
            ChartRect { x: MARGIN, y: MARGIN, width: width - 2.0 * MARGIN, height: height - 2.0 * MARGIN };
        if !self.title.is_empty() {
            let title = text_layout::ellipsize(&self.title, TITLE_LETTERS, frame.width);
            let font = format!(r#"font-size="{TITLE_LETTERS}" font-weight="bold""#);
            canvas.text(&title, theme.ink, &font, (frame.x, frame.y + TITLE_LETTERS / 2.0));
            frame = frame.below(TITLE_LETTERS + 12.0);
        }
        if self.kind == ChartKind::Pie {
            pie::draw(self, &mut canvas, frame)?;
        } else {
            if self.series.len() > 1 {
                let room = ChartRect { height: frame.height / 3.0, ..frame };
                frame = frame.below(legend::draw(&mut canvas, room, false) + 8.0);
            }
            axes::draw(self, &mut canvas, frame)?;
        }
        Ok(canvas.svg + "</g>")
    }
}

impl ChartRect {
    /// Returns the part of the rectangle below the given y coordinate.
    pub(super) fn below(self, height: f64) -> ChartRect {
        ChartRect { y: self.y + height, height: self.height - height, ..self }
    }
}

// Attributes for text that is not left-aligned.
pub(super) const CENTER: &str = r#"text-anchor="middle""#;
pub(super) const RIGHT: &str = r#"text-anchor="end""#;

impl Canvas {
    /// Draws vertically centered text.
    pub(super) fn text(&mut self, text: &str, color: &str, attributes: &str, (x, y): Point) {
        let (text, y) = (escape_xml(text), y + LETTERS / 3.0);
        self.svg += &format!(r#"<text x="{x:.1}" y="{y:.1}" fill="{color}" {attributes}>{text}</text>"#);
    }

    /// Draws a data label in a color that is readable on its background.
    pub(super) fn label(&mut self, text: &str, background: &str, at: Point) {
        let contrast = |[red, green, _]: [u8; 3]| if red / 3 + green / 2 > 115 { "#000" } else { "#fff" };
        self.text(text, rgb(background).map_or(self.theme.ink, contrast), CENTER, at);
    }

    pub(super) fn rectangle(&mut self, (x, y): Point, (right, bottom): Point, color: &str) {
        self.svg += &format!(r#"<path d="M{x:.1} {y:.1}H{right:.1}V{bottom:.1}H{x:.1}z" fill="{color}"/>"#);
    }

    pub(super) fn line(&mut self, points: &[Point], color: &str, width: u8) {
        self.polyline(points, &format!(r#"fill="none" stroke="{color}" stroke-width="{width}""#));
    }

    pub(super) fn polyline(&mut self, points: &[Point], attributes: &str) {
        let points: Vec<String> = points.iter().map(|(x, y)| format!("{x:.1},{y:.1}")).collect();
        self.svg += &format!(r#"<polyline points="{}" {attributes}/>"#, points.join(" "));
    }
}
