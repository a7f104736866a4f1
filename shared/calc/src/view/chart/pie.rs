//! Pie charts.

use plotters::prelude::{Pie, RGBColor};
use rustidocs_sheet::format;
use shared::limits::CHART_SERIES_MAX;

use super::legend;
use super::plot::{Plot, PlotError};
use super::svg::{Canvas, ChartRect, DrawResult, UNITS, to_svg_point};
use super::theme::Theme;

/// Draws the first series as a pie chart, with the legend next to or below the chart.
pub(super) fn draw(plot: &Plot, sketch: &Canvas<'_>, theme: &Theme, frame: ChartRect) -> DrawResult {
    let values = plot.series.first().map(|series| &series.values[..]).unwrap_or_default();
    if values.iter().flatten().any(|value| *value < 0.0) {
        return Err(PlotError::Negative);
    }
    let largest = values.iter().flatten().copied().fold(0.0, f64::max);
    if largest <= 0.0 {
        return Err(PlotError::NoNumbers);
    }
    // Normalize by the largest value so that the sum is finite.
    let slices =
        values.iter().zip(&plot.points).filter_map(|(value, name)| Some(((*value)? / largest, name)));
    let slices: Vec<(f64, &String)> = slices.filter(|(share, _)| *share > 0.0).collect();
    if slices.len() > CHART_SERIES_MAX {
        return Err(PlotError::TooManySeries);
    }
    let sum: f64 = slices.iter().map(|(share, _)| share).sum();
    let (shares, colors): (Vec<f64>, Vec<RGBColor>) =
        slices.iter().enumerate().map(|(place, (share, _))| (share / sum, theme.color(place))).unzip();

    let is_upright = frame.height > frame.width;
    let side =
        if is_upright { frame.width.min(frame.height * 0.65) } else { frame.height.min(frame.width * 0.55) };
    let (width, height) = if is_upright { (frame.width, side) } else { (side, frame.height) };
    let (radius, center) = (side / 2.0 - 2.0, to_svg_point(frame.x + width / 2.0, frame.y + height / 2.0));
    let (radius, none) = (radius * UNITS, vec![""; shares.len()]);
    let mut circle = Pie::new(&center, &radius, &shares, &colors, &none);
    circle.start_angle(-90.0);
    sketch.draw(&circle)?;

    let percent = |share: f64| format::format_value(share, Some("0.0%"), &plot.locale);
    let names = slices.iter().zip(&shares).zip(&colors);
    let names = names.map(|(((_, name), share), color)| (*color, format!("{} {name}", percent(*share))));
    let room = if is_upright {
        ChartRect { y: frame.y + side, height: frame.height - side, ..frame }
    } else {
        ChartRect { x: frame.x + side + 24.0, width: frame.width - side - 24.0, ..frame }
    };
    legend::draw(sketch, theme, &names.collect::<Vec<_>>(), room, true)?;
    Ok(())
}
