//! The picture of a chart, as SVG.

use plotters::coord::Shift;
use plotters::drawing::{DrawingArea, DrawingAreaErrorKind, IntoDrawingArea};
use plotters::prelude::{FontStyle, IntoFont, RGBColor, SVGBackend, TextStyle};
use plotters::style::text_anchor::{HPos, Pos, VPos};
use rustidocs_sheet::style::{VerticalAlign, rgb};
use rustidocs_sheet::{ChartKind, Style};

use super::plot::{Plot, Unfit};
use super::theme::Theme;
use super::{axes, legend, letters, pie};
use crate::view::marks::{self, Mark};
use crate::view::rendered::{RenderedCell, fonts};

/// Units of the picture in a pixel. Coordinates are whole numbers, and lines of whole pixels would be uneven.
pub(super) const UNITS: f64 = 4.0;

/// Size of letters, pixels.
pub(super) const LETTERS: f64 = 12.0;

const TITLE_LETTERS: f64 = 15.0;

/// Space around everything, pixels.
const MARGIN: f64 = 12.0;

/// Part of a picture, or the whole.
pub(super) type Sketch<'a> = DrawingArea<SVGBackend<'a>, Shift>;

/// Error of the crate. A picture in memory has none.
type Failed = DrawingAreaErrorKind<std::io::Error>;

/// Reasons why nothing is drawn.
#[derive(Debug)]
pub(super) enum Stopped {
    Unfit(Unfit),
    Failed,
}

pub(super) type Outcome<T = ()> = Result<T, Stopped>;

/// A rectangle, pixels.
#[derive(Debug, Clone, Copy)]
pub(super) struct Frame {
    pub(super) x: f64,
    pub(super) y: f64,
    pub(super) width: f64,
    pub(super) height: f64,
}

/// Where a text stands, relative to its point.
#[derive(Debug, Clone, Copy)]
pub(super) enum Side {
    Before,
    After,
}

impl Plot {
    /// Draws the plot as an SVG file.
    ///
    /// # Errors
    ///
    /// [`Unfit`] if the numbers do not suit this kind of chart: they fit on no axis, there are too many bars
    /// or slices, or a pie has negative numbers or only zeros.
    pub fn svg(&self, is_dark: bool) -> Result<String, Unfit> {
        if !self.kind.draws_cells() {
            return Ok(self.object());
        }
        let size = self.size.map(|pixels| pixels * UNITS as u32);
        let mut svg = String::new();
        let outcome = {
            let sketch = SVGBackend::with_string(&mut svg, (size[0], size[1])).into_drawing_area();
            let drawn = self.draw(&sketch, Theme::of(is_dark));
            drawn.and_then(|()| Ok(sketch.present()?))
        };
        match outcome {
            Ok(()) => Ok(svg),
            Err(Stopped::Unfit(why)) => Err(why),
            Err(Stopped::Failed) => Err(Unfit::Range),
        }
    }

    /// Draws a picture or a text box.
    fn object(&self) -> String {
        let ([width, height], style) = (self.size.map(f64::from), &self.style);
        let whole = [0.0, 0.0, width, height];
        let inside = match &self.picture {
            Some(picture) => format!(
                r#"<image width="{width}" height="{height}" preserveAspectRatio="none" href="{}"/>"#,
                picture.address()
            ),
            None => {
                let Style { bold, italic, underline, .. } = *style;
                let cell = RenderedCell {
                    text: self.title.clone(),
                    align: style.align.unwrap_or_default(),
                    vertical: style.vertical.unwrap_or(VerticalAlign::Top),
                    color: style.color.clone(),
                    scale: Some(style.scale()),
                    font: style.family().map(fonts),
                    wrap: true,
                    bold,
                    italic,
                    underline,
                    ..RenderedCell::default()
                };
                let paper = style.fill.as_deref().and_then(rgb).map(|color| Mark::Fill(whole, color));
                marks::svg(
                    &paper
                        .into_iter()
                        .chain(marks::text(&cell, [4.0, 2.0, width - 8.0, height - 4.0], whole))
                        .collect::<Vec<_>>(),
                )
            }
        };
        format!(
            r#"<svg width="{width}" height="{height}" viewBox="0 0 {width} {height}" xmlns="http://www.w3.org/2000/svg">{inside}</svg>"#
        )
    }

    fn draw(&self, sketch: &Sketch<'_>, theme: &Theme) -> Outcome {
        let [width, height] = self.size.map(f64::from);
        sketch.fill(&theme.paper)?;
        let mut frame =
            Frame { x: MARGIN, y: MARGIN, width: width - 2.0 * MARGIN, height: height - 2.0 * MARGIN };
        if !self.title.is_empty() {
            let title = letters::cut(&self.title, TITLE_LETTERS, frame.width);
            let style = style(TITLE_LETTERS, theme.ink).pos(Pos::new(HPos::Left, VPos::Center));
            let bold = TextStyle { font: style.font.style(FontStyle::Bold), ..style };
            sketch.draw_text(&title, &bold, (units(frame.x), units(frame.y + TITLE_LETTERS / 2.0)))?;
            frame = frame.below(TITLE_LETTERS + 12.0);
        }
        if self.kind == ChartKind::Pie {
            return pie::draw(self, sketch, theme, frame);
        }
        if self.series.len() > 1 {
            let names = self.series.iter().map(|series| (theme.of_series(series), series.name.clone()));
            let room = Frame { height: frame.height / 3.0, ..frame };
            let used = legend::draw(sketch, theme, &names.collect::<Vec<_>>(), room, false)?;
            frame = frame.below(used + 8.0);
        }
        axes::draw(self, sketch, theme, frame)
    }
}

impl Frame {
    /// The part of the rectangle below this height.
    fn below(self, height: f64) -> Frame {
        Frame { y: self.y + height, height: self.height - height, ..self }
    }
}

impl From<Failed> for Stopped {
    fn from(_: Failed) -> Stopped {
        Stopped::Failed
    }
}

impl From<Unfit> for Stopped {
    fn from(why: Unfit) -> Stopped {
        Stopped::Unfit(why)
    }
}

/// Converts pixels to units of the picture.
pub(super) fn units(pixels: f64) -> i32 {
    (pixels * UNITS).round() as i32
}

/// Returns the style of letters of this size, pixels.
pub(super) fn style(size: f64, color: RGBColor) -> TextStyle<'static> {
    /// The backend divides sizes by this.
    const BACKEND: f64 = 1.24;
    ("sans-serif", size * UNITS * BACKEND).into_font().color(&color)
}

/// Writes a text before or after a point, in the middle of its height.
pub(super) fn write(
    sketch: &Sketch<'_>,
    text: &str,
    color: RGBColor,
    side: Side,
    (x, y): (f64, f64),
) -> Outcome {
    let across = if let Side::Before = side { HPos::Right } else { HPos::Left };
    let style = style(LETTERS, color).pos(Pos::new(across, VPos::Center));
    Ok(sketch.draw_text(text, &style, (units(x), units(y)))?)
}
