//! Renders a chart as SVG.

use plotters::coord::Shift;
use plotters::drawing::{DrawingArea, DrawingAreaErrorKind, IntoDrawingArea};
use plotters::prelude::{FontStyle, IntoFont, RGBColor, SVGBackend, TextStyle};
use plotters::style::text_anchor::{HPos, Pos, VPos};
use rustidocs_sheet::style::{VerticalAlign, rgb};
use rustidocs_sheet::{ChartKind, Style};

use super::plot::{Plot, PlotError};
use super::theme::Theme;
use super::{axes, legend, pie, text_layout};
use crate::view::draw_ops::{self, DrawOp};
use crate::view::rendered::{RenderedCell, font_stack};

/// The number of SVG units per pixel. Coordinates are integers, so lines would look jagged without subpixel
/// units.
pub(super) const UNITS: f64 = 4.0;

/// Font size in pixels.
pub(super) const LETTERS: f64 = 12.0;

const TITLE_LETTERS: f64 = 15.0;

/// Outer margin in pixels.
const MARGIN: f64 = 12.0;

/// A drawing area: all or part of the image.
pub(super) type Canvas<'a> = DrawingArea<SVGBackend<'a>, Shift>;

/// A plotters error. Never occurs when drawing in memory.
type BackendError = DrawingAreaErrorKind<std::io::Error>;

pub(super) type DrawResult<T = ()> = Result<T, PlotError>;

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
        if !self.kind.plots_data() {
            return Ok(self.object_svg());
        }
        let size = self.size.map(|pixels| pixels * UNITS as u32);
        let mut svg = String::new();
        let sketch = SVGBackend::with_string(&mut svg, (size[0], size[1])).into_drawing_area();
        self.draw(&sketch, Theme::for_mode(is_dark))?;
        sketch.present()?;
        drop(sketch);
        Ok(svg)
    }

    /// Draws an image or text box.
    fn object_svg(&self) -> String {
        let ([width, height], style) = (self.size.map(f64::from), &self.style);
        let whole = [0.0, 0.0, width, height];
        let inside = match &self.picture {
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
        };
        format!(
            r#"<svg width="{width}" height="{height}" viewBox="0 0 {width} {height}" xmlns="http://www.w3.org/2000/svg">{inside}</svg>"#
        )
    }

    fn draw(&self, sketch: &Canvas<'_>, theme: &Theme) -> DrawResult {
        let [width, height] = self.size.map(f64::from);
        sketch.fill(&theme.paper)?;
        let mut frame =
            ChartRect { x: MARGIN, y: MARGIN, width: width - 2.0 * MARGIN, height: height - 2.0 * MARGIN };
        if !self.title.is_empty() {
            let title = text_layout::ellipsize(&self.title, TITLE_LETTERS, frame.width);
            let style = style(TITLE_LETTERS, theme.ink).pos(Pos::new(HPos::Left, VPos::Center));
            let bold = TextStyle { font: style.font.style(FontStyle::Bold), ..style };
            sketch.draw_text(&title, &bold, to_svg_point(frame.x, frame.y + TITLE_LETTERS / 2.0))?;
            frame = frame.below(TITLE_LETTERS + 12.0);
        }
        if self.kind == ChartKind::Pie {
            return pie::draw(self, sketch, theme, frame);
        }
        if self.series.len() > 1 {
            let names = self.series.iter().map(|series| (theme.series_color(series), series.name.clone()));
            let room = ChartRect { height: frame.height / 3.0, ..frame };
            let used = legend::draw(sketch, theme, &names.collect::<Vec<_>>(), room, false)?;
            frame = frame.below(used + 8.0);
        }
        axes::draw(self, sketch, theme, frame)
    }
}

impl ChartRect {
    /// Returns the part of the rectangle below the given y coordinate.
    fn below(self, height: f64) -> ChartRect {
        ChartRect { y: self.y + height, height: self.height - height, ..self }
    }
}

impl From<BackendError> for PlotError {
    fn from(_: BackendError) -> PlotError {
        PlotError::Range
    }
}

/// Converts pixels to SVG units.
pub(super) fn to_svg_units(pixels: f64) -> i32 {
    (pixels * UNITS).round() as i32
}

/// Converts a point or a size from pixels to SVG units.
pub(super) fn to_svg_point(x: f64, y: f64) -> (i32, i32) {
    (to_svg_units(x), to_svg_units(y))
}

/// Returns the text style for a font size in pixels.
pub(super) fn style(size: f64, color: RGBColor) -> TextStyle<'static> {
    /// The factor by which the backend divides sizes.
    const BACKEND: f64 = 1.24;
    ("sans-serif", size * UNITS * BACKEND).into_font().color(&color)
}

/// Draws vertically centered text to the left or right of a point.
pub(super) fn write(
    sketch: &Canvas<'_>,
    text: &str,
    color: RGBColor,
    anchor: HPos,
    (x, y): (f64, f64),
) -> DrawResult {
    let style = style(LETTERS, color).pos(Pos::new(anchor, VPos::Center));
    Ok(sketch.draw_text(text, &style, to_svg_point(x, y))?)
}
