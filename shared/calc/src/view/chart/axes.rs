//! Charts with two axes: line, column, bar and scatter.

use plotters::chart::ChartBuilder;
use plotters::prelude::{Color, PathElement};
use plotters::style::text_anchor::HPos;
use rustidocs_sheet::{ChartKind, Stacking};

use super::plot::{Plot, PlotError};
use super::scale::Scale;
use super::series::{self, PlotSize};
use super::svg::{Canvas, ChartRect, DrawResult, LETTERS, UNITS, style, to_svg_point, to_svg_units, write};
use super::theme::Theme;

/// Tick length in pixels. Labels are offset by twice this length.
const MARK: f64 = 3.0;

/// Right margin in pixels, which leaves room for the right half of the last label.
const AFTER: f64 = 14.0;

/// Draws the axes and the series.
pub(super) fn draw(plot: &Plot, sketch: &Canvas<'_>, theme: &Theme, frame: ChartRect) -> DrawResult {
    let (is_bar, is_scatter) = (plot.kind == ChartKind::Bar, !plot.across.is_empty());
    let has_bars = is_bar || plot.kind == ChartKind::Column;
    // Bars always start at zero. Point charts need not include it.
    let zero_share = match plot.kind {
        ChartKind::Column | ChartKind::Bar | ChartKind::Area => f64::INFINITY,
        ChartKind::Line => 0.8,
        _ => 0.2,
    };
    let below = LETTERS + 3.0 * MARK;
    let height = frame.height - below;
    let mut spans = series::spans(plot);
    let has_second = !is_bar
        && plot.series.iter().any(|it| it.is_secondary)
        && plot.series.iter().any(|it| !it.is_secondary);
    let scale = |steps: f64, second: bool, code: Option<&str>| {
        let own =
            spans.iter().zip(&plot.series).filter(|(_, series)| !has_second || series.is_secondary == second);
        let ends = own.flat_map(|(spans, _)| spans.iter().flatten().map(|(_, end)| *end));
        Scale::numeric(ends, zero_share, steps, code, &plot.locale)
    };
    let format = if plot.stacking == Stacking::Percent { Some("0%") } else { plot.format.as_deref() };
    let numbers = |steps: f64| scale(steps, false, format);
    let second = has_second
        .then(|| scale((height / 36.0).clamp(1.0, 10.0), true, plot.second_format.as_deref()))
        .transpose()?;
    // Lay out the vertical axis first, because its labels take space from the other.
    let up = if is_bar {
        Scale::categorical(&plot.points, height, false, LETTERS)
    } else {
        numbers((height / 36.0).clamp(1.0, 10.0))?
    };
    let mut beside = (up.max_label_width(LETTERS) + 3.0 * MARK).min(frame.width * 0.4);
    let right = second.as_ref().map_or(0.0, |second| second.max_label_width(LETTERS).min(frame.width * 0.3));
    let mut width = frame.width - beside - AFTER - right;
    let across = if is_bar {
        fit_horizontal_scale(width, numbers)?
    } else if is_scatter {
        let own = || plot.series.iter().flat_map(|series| series.across.iter().flatten());
        let (values, code) =
            (|| plot.across.iter().chain(own()).flatten().copied(), plot.across_format.as_deref());
        fit_horizontal_scale(width, |steps| Scale::numeric(values(), zero_share, steps, code, &plot.locale))?
    } else {
        Scale::categorical(&plot.points, width, true, LETTERS)
    };
    let mut after = AFTER;
    if is_bar || is_scatter {
        after = after.max(across.max_label_width(LETTERS) / 2.0 - LETTERS / 2.0);
        // The first label overhangs by the same amount on the left.
        width -= after - AFTER + (after - beside).max(0.0);
        beside = beside.max(after);
    }
    let room = PlotSize { width, height };
    if has_bars && series::bar_width(plot, room) < 1.0 {
        return Err(PlotError::TooNarrow);
    }

    let place = sketch
        .clone()
        .shrink(to_svg_point(frame.x, frame.y), to_svg_point(frame.width - after - right, frame.height));
    let mut chart = ChartBuilder::on(&place)
        .x_label_area_size(to_svg_units(below))
        .y_label_area_size(to_svg_units(beside))
        .build_cartesian_2d(across.clone(), up.clone())?;
    let (line, text) = (to_svg_units(1.0).unsigned_abs(), style(LETTERS, theme.quiet));
    let mut mesh = chart.configure_mesh();
    mesh.bold_line_style(theme.grid.stroke_width(line))
        .axis_style(theme.axis.stroke_width(line))
        .label_style(text)
        .set_all_tick_mark_size(to_svg_units(MARK));
    if is_bar {
        mesh.disable_y_mesh();
    } else if !is_scatter {
        mesh.disable_x_mesh();
    }
    mesh.draw()?;
    let values_axis = if is_bar { &across } else { &up };
    if values_axis.low < 0.0 && values_axis.high > 0.0 {
        let zero =
            if is_bar { [(0.0, up.low), (0.0, up.high)] } else { [(across.low, 0.0), (across.high, 0.0)] };
        chart.draw_series([PathElement::new(zero, theme.axis.stroke_width(line))])?;
    }
    if let Some(second) = second {
        let placed =
            |value: f64| up.low + (value - second.low) / (second.high - second.low) * (up.high - up.low);
        for (value, text) in &second.marks {
            let (x, y) = chart.backend_coord(&(across.high, placed(*value)));
            let at = (f64::from(x) / UNITS + 2.0 * MARK, f64::from(y) / UNITS);
            write(sketch, text, theme.quiet, HPos::Left, at)?;
        }
        let own = spans.iter_mut().zip(&plot.series).filter(|(_, series)| series.is_secondary);
        own.flat_map(|(spans, _)| spans.iter_mut().flatten())
            .for_each(|span| *span = (placed(span.0).max(up.low), placed(span.1)));
    }
    series::draw((plot, &spans), theme, &mut chart, room, (&across, &up))
}

/// Returns a horizontal scale with as many labels as fit.
fn fit_horizontal_scale(
    width: f64,
    numbers: impl Fn(f64) -> Result<Scale, PlotError>,
) -> Result<Scale, PlotError> {
    let mut steps = (width / 60.0).clamp(1.0, 10.0).floor();
    loop {
        let scale = numbers(steps)?;
        let apart = width / scale.marks.len().saturating_sub(1).max(1) as f64;
        if steps <= 1.0 || scale.max_label_width(LETTERS) + LETTERS <= apart {
            return Ok(scale);
        }
        steps -= 1.0;
    }
}
