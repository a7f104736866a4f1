//! Charts with two axes: line, area, column, bar and scatter.

use std::f64::consts::{FRAC_1_SQRT_2, SQRT_2};

use rustidocs_sheet::chart::{ChartAxis, ChartOptions, NO_FILL};
use rustidocs_sheet::format::NumberFormat;
use rustidocs_sheet::{ChartKind, Stacking};

use super::plot::Plot;
use super::scale::Scale;
use super::svg::{CENTER, Canvas, ChartRect, DrawResult, LETTERS, RIGHT};
use super::{series, text_layout};

/// Gap between an axis and its labels, in pixels.
const GAP: f64 = 6.0;

/// Height of a line of labels or an axis title, in pixels.
const LINE: f64 = 20.0;

/// Right margin in pixels, which leaves room for the right half of the last label.
const AFTER: f64 = 14.0;

/// Draws the axes and the series.
pub(super) fn draw(plot: &Plot, canvas: &mut Canvas, frame: ChartRect) -> DrawResult {
    let (is_bar, is_scatter, theme) = (plot.kind == ChartKind::Bar, !plot.across.is_empty(), canvas.theme);
    let ChartOptions { category_axis, value_axis, secondary_axis, .. } = &plot.options;
    let has_second = !is_bar && plot.series.iter().any(|it| it.is_secondary != plot.series[0].is_secondary);
    let [bottom, left] = if is_bar { [value_axis, category_axis] } else { [category_axis, value_axis] };
    let frame = draw_titles(canvas, frame, [Some(bottom), Some(left), has_second.then_some(secondary_axis)]);
    let frame = frame.below(if plot.has_labels() && !is_bar { LETTERS } else { 0.0 });
    let slanted = slanted_label_width(plot, frame);
    let (height, spans) =
        ((frame.height - LINE - slanted.unwrap_or(0.0) * FRAC_1_SQRT_2).max(1.0), series::spans(plot));
    let is_floating = canvas.swatches.first().is_some_and(|first| first.color == NO_FILL);
    let values = |steps: f64, second: bool| {
        let own = spans.iter().zip(&plot.series).filter(|(_, it)| !has_second || it.is_secondary == second);
        let code = own.clone().next().and_then(|(_, series)| series.format.as_deref());
        let code = if plot.stacking == Stacking::Percent && !second { Some("0%") } else { code };
        // Bars start at zero, except in a Gantt chart. Point charts need not include it.
        let zero_share = match plot.kind {
            _ if is_floating && code.is_some_and(NumberFormat::is_date_time) => 0.0,
            ChartKind::Line => 0.8,
            ChartKind::Scatter => 0.2,
            _ => f64::INFINITY,
        };
        let ends = own.flat_map(|(spans, _)| spans.iter().flatten().map(|(_, end)| *end));
        Scale::numeric(
            ends,
            zero_share,
            steps,
            (if second { secondary_axis } else { value_axis }, code),
            &plot.locale,
        )
    };
    // Lay out the vertical axes first, because their labels take space from the other.
    let steps = (height / 36.0).clamp(1.0, 10.0);
    let second = has_second.then(|| values(steps, true)).transpose()?;
    let up =
        if is_bar { Scale::categorical(&plot.points, height, false, left) } else { values(steps, false)? };
    let before = (up.max_label_width() + GAP).min(frame.width * 0.4);
    let after = AFTER + second.as_ref().map_or(0.0, |second| second.max_label_width().min(frame.width * 0.3));
    let width = frame.width - before - after;
    let across = if is_bar {
        fit_horizontal_scale(width, |steps| values(steps, false))?
    } else if is_scatter {
        let all =
            plot.series.iter().flat_map(|it| it.across.as_ref().unwrap_or(&plot.across)).flatten().copied();
        let axis = (bottom, plot.across_format.as_deref());
        fit_horizontal_scale(width, |steps| Scale::numeric(all.clone(), 0.2, steps, axis, &plot.locale))?
    } else {
        let axis = ChartAxis { reversed: bottom.reversed.or(Some(false)), ..ChartAxis::default() };
        Scale::categorical(&plot.points, width, slanted.is_none(), &axis)
    };
    // The first and last numbers overhang the axis.
    let overhang = if is_bar || is_scatter { (across.max_label_width() - LETTERS) / 2.0 } else { 0.0 };
    let width = (frame.width - before.max(overhang) - after.max(overhang)).max(1.0);
    let area = ChartRect { x: frame.x + before.max(overhang), y: frame.y, width, height };

    let (right, floor) = (area.x + width, area.y + height);
    let gridline = |value: f64| if value == 0.0 { theme.axis } else { theme.grid };
    for (value, text) in &across.marks {
        let x = area.x + across.share(*value) * width;
        let top = if is_bar || is_scatter { area.y } else { floor };
        canvas.line(&[(x, top), (x, floor + GAP / 2.0)], gridline(*value), 1);
        let y = floor + GAP + LETTERS / 2.0;
        if let Some(room) = slanted {
            let text = text_layout::ellipsize(text, LETTERS, room.min((x - GAP) * SQRT_2));
            canvas.text(&text, theme.quiet, &format!(r#"{RIGHT} transform="rotate(-45 {x} {y})""#), (x, y));
        } else {
            canvas.text(text, theme.quiet, CENTER, (x, y));
        }
    }
    for (value, text) in &up.marks {
        let y = floor - up.share(*value) * height;
        canvas.line(
            &[(area.x - GAP / 2.0, y), (if is_bar { area.x } else { right }, y)],
            gridline(*value),
            1,
        );
        canvas.text(text, theme.quiet, RIGHT, (area.x - GAP, y));
    }
    for (scale, (value, text)) in second.iter().flat_map(|it| std::iter::repeat(it).zip(&it.marks)) {
        canvas.text(text, theme.quiet, "", (right + GAP, floor - scale.share(*value) * height));
    }
    canvas.line(&[(area.x, area.y), (area.x, floor), (right, floor)], theme.axis, 1);
    let scales =
        if is_bar { [&up, &across, &across] } else { [&across, &up, second.as_ref().unwrap_or(&up)] };
    series::draw(plot, &spans, canvas, area, scales)
}

/// Returns the room for each name, in pixels, if the columns can only all be named by slanting the labels.
fn slanted_label_width(plot: &Plot, frame: ChartRect) -> Option<f64> {
    // The value axis is not laid out yet, so its width is an estimate.
    let slot = (frame.width - 3.0 * LINE - AFTER) / plot.points.len() as f64;
    let widest = plot.points.iter().map(|name| text_layout::width(name, LETTERS)).fold(0.0, f64::max);
    let is_needed = plot.kind == ChartKind::Column && (LETTERS * 1.2..widest + LETTERS).contains(&slot);
    is_needed.then(|| (widest + 1.0).min(frame.height / 2.0))
}

/// Draws the titles of the bottom, left and right axes. Returns the rest of the frame.
fn draw_titles(canvas: &mut Canvas, frame: ChartRect, axes: [Option<&ChartAxis>; 3]) -> ChartRect {
    let ChartRect { x, y, width, height } = frame;
    let mut draw = |axis: Option<&ChartAxis>, room: f64, degrees: i8, (x, y): (f64, f64)| {
        let Some(title) = axis.and_then(|it| it.title.as_deref()).filter(|it| !it.is_empty()) else {
            return 0.0;
        };
        let rotated = format!(r#"{CENTER} transform="rotate({degrees} {x} {y})""#);
        canvas.text(&text_layout::ellipsize(title, LETTERS, room), canvas.theme.ink, &rotated, (x, y));
        LINE
    };
    let bottom = draw(axes[0], width, 0, (x + width / 2.0, y + height - GAP));
    let left = draw(axes[1], height, -90, (x + GAP, y + (height - LINE) / 2.0));
    let right = draw(axes[2], height, -90, (x + width - GAP, y + (height - LINE) / 2.0));
    ChartRect { x: x + left, y, width: width - left - right, height: height - bottom }
}

/// Returns a horizontal scale with as many labels as fit.
fn fit_horizontal_scale(width: f64, numbers: impl Fn(f64) -> DrawResult<Scale>) -> DrawResult<Scale> {
    let mut steps = (width / 60.0).clamp(1.0, 10.0).floor();
    loop {
        let scale = numbers(steps)?;
        let apart = width * (scale.share(scale.marks[1].0) - scale.share(scale.marks[0].0)).abs();
        if steps <= 1.0 || scale.max_label_width() + LETTERS <= apart {
            return Ok(scale);
        }
        steps -= 1.0;
    }
}
