//! Pie charts.

use std::f64::consts::TAU;

use rustidocs_sheet::format;
use shared::limits::CHART_SERIES_MAX;

use super::legend;
use super::plot::{Plot, PlotError};
use super::svg::{Canvas, ChartRect, DrawResult};

/// The smallest share of the pie that has room for a data label.
const LABELED_SHARE_MIN: f64 = 0.04;

/// Draws the first series as a pie chart, with the legend next to or below the chart.
pub(super) fn draw(plot: &Plot, canvas: &mut Canvas, frame: ChartRect) -> DrawResult {
    let series = plot.series.first().ok_or(PlotError::NoNumbers)?;
    let slices: Vec<f64> = series.values.iter().flatten().copied().filter(|value| *value != 0.0).collect();
    let largest = slices.iter().copied().reduce(f64::max).ok_or(PlotError::NoNumbers)?;
    if slices.iter().any(|value| *value < 0.0) {
        return Err(PlotError::Negative);
    }
    if slices.len() > CHART_SERIES_MAX {
        return Err(PlotError::TooManySeries);
    }
    // Normalize by the largest value so that the sum is finite.
    let sum: f64 = slices.iter().map(|value| value / largest).sum();
    let is_upright = frame.height > frame.width;
    let side =
        if is_upright { frame.width.min(frame.height * 0.65) } else { frame.height.min(frame.width * 0.55) };
    let (width, height) = if is_upright { (frame.width, side) } else { (side, frame.height) };
    let at = |turns: f64, reach: f64| {
        let ((across, up), radius) = ((turns * TAU).sin_cos(), reach * (side / 2.0 - 2.0));
        (frame.x + width / 2.0 + across * radius, frame.y + height / 2.0 - up * radius)
    };
    let (mut start, mut labels) = (0.0, Vec::new());
    for (value, mut swatch) in slices.into_iter().zip(std::mem::take(&mut canvas.swatches)) {
        let share = value / largest / sum;
        let steps = (share * 180.0) as u32 + 1;
        let arc = (0..=steps).map(|step| at(start + share * f64::from(step) / f64::from(steps), 1.0));
        canvas.polyline(&Vec::from_iter(arc.chain([at(0.0, 0.0)])), &format!(r#"fill="{}""#, swatch.color));
        if series.has_labels && share >= LABELED_SHARE_MIN {
            labels.push((plot.label(series, value), swatch.color.clone(), at(start + share / 2.0, 0.68)));
        }
        swatch.name = format!("{} {}", format::format_value(share, Some("0.0%"), &plot.locale), swatch.name);
        canvas.swatches.push(swatch);
        start += share;
    }
    labels.iter().for_each(|(text, background, at)| canvas.label(text, background, *at));
    let room = if is_upright {
        ChartRect { y: frame.y + side, height: frame.height - side, ..frame }
    } else {
        ChartRect { x: frame.x + side + 24.0, width: frame.width - side - 24.0, ..frame }
    };
    legend::draw(canvas, room, true);
    Ok(())
}
