//! Charts with two axes: line, column, bar and scatter.

use plotters::chart::ChartBuilder;
use plotters::prelude::{Color, PathElement};
use rustidocs_sheet::ChartKind;

use super::picture::{Frame, LETTERS, Outcome, Sketch, style, units};
use super::plot::{Plot, Unfit};
use super::scale::Scale;
use super::series::{self, Room};
use super::theme::Theme;

/// Length of the marks at an axis, pixels. The texts are twice as far away.
const MARK: f64 = 3.0;

/// Space at the right, for half of the last text, pixels.
const AFTER: f64 = 14.0;

/// Draws the axes and the series.
pub(super) fn draw(plot: &Plot, sketch: &Sketch<'_>, theme: &Theme, frame: Frame) -> Outcome {
    let (is_bar, is_scatter) = (plot.kind == ChartKind::Bar, plot.kind == ChartKind::Scatter);
    let has_bars = is_bar || plot.kind == ChartKind::Column;
    // Bars always begin at zero. Points need not show it.
    let zero_share = match plot.kind {
        ChartKind::Column | ChartKind::Bar => f64::INFINITY,
        ChartKind::Line => 0.8,
        ChartKind::Scatter | ChartKind::Pie => 0.2,
    };
    let below = LETTERS + 3.0 * MARK;
    let height = frame.height - below;
    let numbers = |steps: f64| {
        let values = plot.series.iter().flat_map(|series| series.values.iter().flatten().copied());
        Scale::of_numbers(values, zero_share, steps, plot.format.as_deref(), &plot.locale)
    };
    // The axis at the side comes first, because its texts take room from the other one.
    let up = if is_bar {
        Scale::of_names(&plot.points, height, false, LETTERS)
    } else {
        numbers((height / 36.0).clamp(1.0, 10.0))?
    };
    let beside = (up.widest(LETTERS) + 3.0 * MARK).min(frame.width * 0.4);
    let mut width = frame.width - beside - AFTER;
    let across = if is_bar {
        spread(width, numbers)?
    } else if is_scatter {
        let (values, code) = (|| plot.across.iter().flatten().copied(), plot.across_format.as_deref());
        spread(width, |steps| Scale::of_numbers(values(), zero_share, steps, code, &plot.locale))?
    } else {
        Scale::of_names(&plot.points, width, true, LETTERS)
    };
    let mut after = AFTER;
    if is_bar || is_scatter {
        after = after.max(across.widest(LETTERS) / 2.0 - LETTERS / 2.0);
        width -= after - AFTER;
    }
    let room = Room { width, height };
    if has_bars && series::bar_width(plot, room) < 1.0 {
        return Err(Unfit::TooNarrow.into());
    }

    let place = sketch
        .clone()
        .shrink((units(frame.x), units(frame.y)), (units(frame.width - after), units(frame.height)));
    let mut chart = ChartBuilder::on(&place)
        .x_label_area_size(units(below))
        .y_label_area_size(units(beside))
        .build_cartesian_2d(across.clone(), up.clone())?;
    let (line, text) = (units(1.0).unsigned_abs(), style(LETTERS, theme.quiet));
    let mut mesh = chart.configure_mesh();
    mesh.bold_line_style(theme.grid.stroke_width(line))
        .axis_style(theme.axis.stroke_width(line))
        .label_style(text)
        .set_all_tick_mark_size(units(MARK));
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
    series::draw(plot, theme, &mut chart, room, (&across, &up))
}

/// Returns the scale of a horizontal axis with as many numbers as have room.
fn spread(width: f64, numbers: impl Fn(f64) -> Result<Scale, Unfit>) -> Result<Scale, Unfit> {
    let mut steps = (width / 60.0).clamp(1.0, 10.0).floor();
    loop {
        let scale = numbers(steps)?;
        let apart = width / scale.marks.len().saturating_sub(1).max(1) as f64;
        if steps <= 1.0 || scale.widest(LETTERS) + LETTERS <= apart {
            return Ok(scale);
        }
        steps -= 1.0;
    }
}
