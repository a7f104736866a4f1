//! Series in a two-axis chart: lines, bars and dots.

use std::collections::HashSet;

use foldhash::fast::FixedState;
use rustidocs_sheet::{ChartKind, Stacking};

use super::plot::{Plot, PlotError, Series};
use super::scale::Scale;
use super::svg::{Canvas, ChartRect, DrawResult, LETTERS, Point};
use super::text_layout;

/// Fraction of a category's width taken by its bars.
const BARS: f64 = 0.76;

/// Minimum bar width in pixels.
const BAR_PIXELS_MIN: f64 = 0.25;

/// Maximum number of points for which a line is drawn with markers.
const DOTTED_MAX: usize = 24;

/// Maximum number of markers per chart. Where markers overlap, only one is drawn.
const DOTS_MAX: usize = 4_000;

/// Maximum number of data labels per series. Longer series are labeled at intervals.
const LABELS_MAX: usize = 200;

/// A value's start and end on the value axis.
pub(super) type Span = Option<(f64, f64)>;

/// Returns the spans of each series. In a stacked chart, each span starts where the previous one ends, with
/// positive and negative values stacked separately.
pub(super) fn spans(plot: &Plot) -> Vec<Vec<Span>> {
    let is_stacked = |series: &Series| {
        plot.stacking != Stacking::None
            && series.kind == plot.kind
            && !series.is_secondary
            && plot.kind != ChartKind::Scatter
    };
    let stacked = plot.series.iter().filter(|it| is_stacked(it));
    let sum =
        |point: usize| stacked.clone().filter_map(|it| *it.values.get(point)?).map(f64::abs).sum::<f64>();
    let mut ends = vec![[0.0; 2]; plot.series.first().map_or(0, |series| series.values.len())];
    let of_series = |series: &Series| {
        let span = |(point, (value, ends)): (usize, (&Option<f64>, &mut [f64; 2]))| {
            if !is_stacked(series) {
                return Some((0.0, (*value)?));
            }
            let value = if plot.stacking == Stacking::Percent {
                (*value)? / sum(point).max(f64::MIN_POSITIVE)
            } else {
                (*value)?
            };
            let end = &mut ends[usize::from(value < 0.0)];
            Some((std::mem::replace(end, *end + value), *end))
        };
        series.values.iter().zip(&mut ends).enumerate().map(span).collect()
    };
    plot.series.iter().map(of_series).collect()
}

/// Draws all series: areas first, then bars, lines and data labels. `scales` are those of the
/// category, value and secondary axes.
pub(super) fn draw(
    plot: &Plot,
    spans: &[Vec<Span>],
    canvas: &mut Canvas,
    area: ChartRect,
    scales: [&Scale; 3],
) -> DrawResult {
    let (ChartRect { x, y, width, height }, is_bar) = (area, plot.kind == ChartKind::Bar);
    let has_bars = |series: &Series| matches!(series.kind, ChartKind::Column | ChartKind::Bar);
    // A stack takes the first slot of its category, and every other bar has a slot of its own.
    let is_stacked = |series: &Series| plot.stacking != Stacking::None && !series.is_secondary;
    let slots = |series: &[Series]| {
        usize::from(plot.stacking != Stacking::None)
            + series.iter().filter(|it| has_bars(it) && !is_stacked(it)).count()
    };
    let thickness = BARS / slots(&plot.series).max(1) as f64;
    let (mut labels, swatches) = (Vec::new(), canvas.swatches.clone());
    let mut all: Vec<_> = plot.series.iter().enumerate().collect();
    all.sort_by_key(|(_, series)| (series.kind != ChartKind::Area, !has_bars(series)));
    for (index, series) in all {
        if has_bars(series)
            && thickness * (if is_bar { height } else { width }) < plot.points.len() as f64 * BAR_PIXELS_MIN
        {
            return Err(PlotError::TooNarrow);
        }
        let (categories, values) = (scales[0], scales[1 + usize::from(series.is_secondary)]);
        let pixel = |category: f64, value: f64| {
            let (category, value) = (categories.share(category), values.share(value));
            let (across, up) = if is_bar { (value, category) } else { (category, value) };
            (x + across * width, y + (1.0 - up) * height)
        };
        let slot = if is_stacked(series) { 0 } else { slots(&plot.series[..index]) } as f64;
        let sides = if has_bars(series) {
            [slot, slot + 1.0].map(|it| it * thickness - BARS / 2.0)
        } else {
            [0.0; 2]
        };
        // The base and tip of each point. For a bar, these are opposite corners.
        let corners = spans[index].iter().enumerate().map(|(point, span)| {
            let across = series.across.as_ref().unwrap_or(&plot.across);
            let at = if across.is_empty() { point as f64 + 0.5 } else { (*across.get(point)?)? };
            let (start, end) = span.filter(|(_, end)| *end > 0.0 || !values.is_logarithmic)?;
            (at > 0.0 || !categories.is_logarithmic)
                .then(|| [pixel(at + sides[0], start), pixel(at + sides[1], end)])
        });
        let (corners, color): (Vec<_>, _) = (corners.collect(), &swatches[index].color);
        draw_lines(plot, series, &corners, canvas, (area, color));
        let clamp = |at: Point| (at.0.clamp(x, x + width), at.1.clamp(y, y + height));
        let mut dots = Vec::new();
        for (point, &[base, tip]) in
            corners.iter().enumerate().filter_map(|(point, it)| Some((point, it.as_ref()?)))
        {
            let color = plot.options.color(&format!("{}:{point}", series.index)).unwrap_or(color);
            let is_inside = (clamp(tip).0 - tip.0).hypot(clamp(tip).1 - tip.1) < 0.5;
            let (base, tip) = (clamp(base), clamp(tip));
            let is_alone = [point.wrapping_sub(1), point + 1]
                .iter()
                .all(|it| corners.get(*it).is_none_or(Option::is_none));
            match series.kind {
                ChartKind::Column | ChartKind::Bar => canvas.rectangle(base, tip, color),
                _ if !is_inside => continue,
                ChartKind::Line if is_alone || corners.len() <= DOTTED_MAX => dots.push((tip, color)),
                ChartKind::Scatter => dots.push((tip, color)),
                _ => {}
            }
            let is_labeled = series.has_labels && point % corners.len().div_ceil(LABELS_MAX) == 0;
            let Some(value) = series.values[point].filter(|_| is_labeled) else { continue };
            let (text, center) =
                (plot.label(series, value), (base.0.midpoint(tip.0), base.1.midpoint(tip.1)));
            let reach = text_layout::width(&text, LETTERS) / 2.0 + 2.0;
            let beyond = |distance: f64| tip.0 + distance.copysign(tip.0 - base.0);
            let (at, background) = match series.kind {
                _ if !has_bars(series) => ((tip.0, tip.1 - LETTERS), ""),
                _ if is_stacked(series) && value == 0.0 => continue,
                _ if is_stacked(series) => (center, color),
                ChartKind::Column => ((center.0, tip.1.min(base.1) - LETTERS * 0.7), ""),
                _ if (x..x + width).contains(&beyond(2.0 * reach)) => ((beyond(reach), center.1), ""),
                _ => (center, color),
            };
            // Overlapping labels would be unreadable.
            let is_apart = |(_, _, (x, y), other): &(_, _, Point, f64)| {
                (at.0 - x).abs() > reach + other - 4.0 || (at.1 - y).abs() > LETTERS - 2.0
            };
            if labels.iter().all(is_apart) {
                labels.push((text, background, at, reach));
            }
        }
        let radius = if series.kind == ChartKind::Scatter && dots.len() <= 500 { 3.5 } else { 2.5 };
        for ((x, y), color) in drop_overlapping(dots, DOTS_MAX / plot.series.len()) {
            canvas.svg += &format!(r#"<circle cx="{x:.1}" cy="{y:.1}" r="{radius}" fill="{color}"/>"#);
        }
    }
    labels.iter().for_each(|(text, background, at, _)| canvas.label(text, background, *at));
    Ok(())
}

/// Draws a series if it is a line or an area. A missing value leaves a gap.
fn draw_lines(
    plot: &Plot,
    series: &Series,
    corners: &[Option<[Point; 2]>],
    canvas: &mut Canvas,
    (area, color): (ChartRect, &str),
) {
    if !matches!(series.kind, ChartKind::Line | ChartKind::Area) {
        return;
    }
    // A nested SVG element clips whatever lies beyond the bounds of the axes.
    let [x, y, width, height] = [area.x - 1.0, area.y - 1.0, area.width + 2.0, area.height + 2.0];
    canvas.svg += &format!(r#"<svg x="{x:.1}" y="{y:.1}" width="{width:.1}" height="{height:.1}">"#);
    for run in corners.split(Option::is_none).filter(|run| run.len() > 1) {
        let [bases, mut tips] = [0, 1].map(|side| {
            let line: Vec<Point> = run.iter().flatten().map(|it| (it[side].0 - x, it[side].1 - y)).collect();
            if plot.kind == ChartKind::Scatter { line } else { downsample(&line) }
        });
        if series.kind == ChartKind::Line {
            canvas.line(&tips, color, 2);
        } else {
            tips.extend(bases.iter().rev());
            canvas.polyline(&tips, &format!(r#"fill="{color}" opacity="0.75""#));
        }
    }
    canvas.svg += "</svg>";
}

/// Keeps only the first, lowest, highest and last point in each pixel column, which does not change how the
/// line looks.
fn downsample(line: &[Point]) -> Vec<Point> {
    let by_value = |one: &&Point, other: &&Point| one.1.total_cmp(&other.1);
    let columns = line.chunk_by(|one, other| one.0.floor() == other.0.floor());
    let ends = columns
        .flat_map(|it| [it.first(), it.iter().min_by(by_value), it.iter().max_by(by_value), it.last()]);
    let mut kept: Vec<Point> = ends.flatten().copied().collect();
    kept.dedup();
    kept
}

/// Drops overlapping dots until no more than `most` remain.
fn drop_overlapping(mut dots: Vec<(Point, &str)>, most: usize) -> Vec<(Point, &str)> {
    let mut pixels = 1.0;
    while dots.len() > most.max(1) {
        let mut taken: HashSet<(i64, i64), FixedState> = HashSet::default();
        dots.retain(|((x, y), _)| taken.insert(((x / pixels) as i64, (y / pixels) as i64)));
        pixels *= 1.3;
    }
    dots
}
