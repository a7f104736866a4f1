//! Series in a two-axis chart: lines, bars and dots.

use std::collections::HashSet;

use foldhash::fast::FixedState;
use plotters::chart::ChartContext;
use plotters::coord::cartesian::Cartesian2d;
use plotters::prelude::{Circle, Color, PathElement, Polygon, Rectangle, SVGBackend};
use rustidocs_sheet::{ChartKind, Stacking};

use super::plot::{Plot, Series};
use super::scale::Scale;
use super::svg::{DrawResult, to_svg_units};
use super::theme::Theme;

type Chart<'a> = ChartContext<'a, SVGBackend<'a>, Cartesian2d<Scale, Scale>>;

/// Coordinates of a point on both axes.
type Point = (f64, f64);

/// Fraction of a category's width taken by its bars.
const BARS: f64 = 0.76;

/// Maximum number of points for which a line is drawn with markers.
const DOTTED_MAX: usize = 24;

/// Maximum number of markers per chart. Where markers overlap, only one is drawn.
const DOTS_MAX: usize = 4_000;

/// Size of the plot area in pixels.
#[derive(Debug, Clone, Copy)]
pub(super) struct PlotSize {
    pub(super) width: f64,
    pub(super) height: f64,
}

/// A value's start and end on the value axis.
pub(super) type Span = Option<(f64, f64)>;

/// Returns the spans of each series. In a stacked chart, each span starts where the previous one ends, with
/// positive and negative values stacked separately.
pub(super) fn spans(plot: &Plot) -> Vec<Vec<Span>> {
    let is_stacked = |series: &Series| {
        plot.stacking != Stacking::None
            && !series.is_line
            && !series.is_secondary
            && plot.kind != ChartKind::Scatter
    };
    let sum = |point: usize| {
        plot.series
            .iter()
            .filter(|it| is_stacked(it))
            .filter_map(|it| *it.values.get(point)?)
            .map(f64::abs)
            .sum::<f64>()
    };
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
            *end += value;
            Some((*end - value, *end))
        };
        series.values.iter().zip(&mut ends).enumerate().map(span).collect()
    };
    plot.series.iter().map(of_series).collect()
}

/// Draws all series, with lines on top.
pub(super) fn draw(
    (plot, spans): (&Plot, &[Vec<Span>]),
    theme: &Theme,
    chart: &mut Chart<'_>,
    room: PlotSize,
    (across, up): (&Scale, &Scale),
) -> DrawResult {
    let mut all: Vec<_> = plot.series.iter().zip(spans).enumerate().collect();
    all.sort_by_key(|(_, (series, _))| series.is_line);
    for (place, (series, spans)) in all {
        let color = theme.series_color(series);
        let x = |point: usize| match series.across.as_ref().unwrap_or(&plot.across) {
            own if own.is_empty() => Some(point as f64 + 0.5),
            own => *own.get(point)?,
        };
        let points: Vec<Option<(f64, (f64, f64))>> =
            spans.iter().enumerate().map(|(point, span)| x(point).zip(*span)).collect();
        // A missing value breaks the line.
        let runs = points.split(Option::is_none).filter(|run| !run.is_empty());
        let tops = |run: &[Option<(f64, (f64, f64))>]| {
            run.iter().flatten().map(|(x, (_, end))| (*x, *end)).collect::<Vec<Point>>()
        };
        let thin = |line| {
            if plot.kind == ChartKind::Scatter {
                line
            } else {
                downsample(line, room.width / (across.high - across.low))
            }
        };
        let (mut dots, mut radius) = (Vec::new(), 2.5);
        match if series.is_line && plot.kind != ChartKind::Bar { ChartKind::Line } else { plot.kind } {
            ChartKind::Column | ChartKind::Bar => {
                chart.draw_series(bars(plot, place, spans).map(|bar| Rectangle::new(bar, color.filled())))?;
            }
            ChartKind::Area => {
                let outline = |run: &[Option<(f64, (f64, f64))>]| {
                    let below = thin(run.iter().flatten().map(|(x, (start, _))| (*x, *start)).collect());
                    thin(tops(run)).into_iter().chain(below.into_iter().rev()).collect::<Vec<Point>>()
                };
                chart.draw_series(runs.map(|run| Polygon::new(outline(run), color.mix(0.75).filled())))?;
            }
            ChartKind::Line => {
                let mut lines: Vec<Vec<Point>> = Vec::new();
                for line in runs.map(tops) {
                    if line.len() == 1 || series.values.len() <= DOTTED_MAX {
                        dots.extend(&line);
                    }
                    if line.len() > 1 {
                        lines.push(thin(line));
                    }
                }
                let style = color.stroke_width(to_svg_units(2.0).unsigned_abs());
                chart.draw_series(lines.into_iter().map(|line| PathElement::new(line, style)))?;
            }
            _ => {
                dots = tops(&points);
                radius = if dots.len() > 500 { 2.0 } else { 3.5 };
            }
        }
        let dots = drop_overlapping(dots, DOTS_MAX / plot.series.len(), room, (across, up));
        chart
            .draw_series(dots.into_iter().map(|at| Circle::new(at, to_svg_units(radius), color.filled())))?;
    }
    Ok(())
}

/// Returns the bar width in pixels.
pub(super) fn bar_width(plot: &Plot, room: PlotSize) -> f64 {
    let length = if plot.kind == ChartKind::Bar { room.height } else { room.width };
    length * BARS / (plot.points.len() * (slot(plot, plot.series.len()).max(1))).max(1) as f64
}

/// Returns the position of this series' bar within a group of side-by-side bars.
fn slot(plot: &Plot, place: usize) -> usize {
    let bars = plot.series[..place].iter().filter(|series| !series.is_line || plot.kind == ChartKind::Bar);
    if plot.stacking == Stacking::None { bars.count() } else { 0 }
}

/// Returns the rectangle of each bar in a series as a pair of corner points.
fn bars<'a>(plot: &'a Plot, place: usize, spans: &'a [Span]) -> impl Iterator<Item = [Point; 2]> + 'a {
    let (count, width) = (plot.points.len() as f64, BARS / slot(plot, plot.series.len()).max(1) as f64);
    let before = (1.0 - BARS) / 2.0 + slot(plot, place) as f64 * width;
    spans.iter().enumerate().filter_map(move |(point, span)| {
        let (start, (from, to)) = (point as f64 + before, (*span)?);
        let end = start + width;
        // The leftmost series goes at the top.
        let is_bar = plot.kind == ChartKind::Bar;
        Some(if is_bar { [(from, count - start), (to, count - end)] } else { [(start, from), (end, to)] })
    })
}

/// Keeps only the first, lowest, highest and last point in each pixel column, which does not change how the
/// line looks. `pixels` is the length of one unit of the horizontal axis.
fn downsample(line: Vec<Point>, pixels: f64) -> Vec<Point> {
    if line
        .first()
        .zip(line.last())
        .is_none_or(|(first, last)| (last.0 - first.0) * pixels > 0.5 * line.len() as f64)
    {
        return line;
    }
    let pixel = |point: &Point| (point.0 * pixels).floor();
    let mut kept = Vec::new();
    for same in line.chunk_by(|one, other| pixel(one) == pixel(other)) {
        let by_value = |one: &&Point, other: &&Point| one.1.total_cmp(&other.1);
        let ends = [same.first(), same.iter().min_by(by_value), same.iter().max_by(by_value), same.last()];
        let mut ends: Vec<Point> = ends.into_iter().flatten().copied().collect();
        ends.sort_by(|one, other| one.0.total_cmp(&other.0));
        ends.dedup();
        kept.extend(ends);
    }
    kept
}

/// Drops overlapping dots until no more than `most` remain.
fn drop_overlapping(
    dots: Vec<Point>,
    most: usize,
    room: PlotSize,
    (across, up): (&Scale, &Scale),
) -> Vec<Point> {
    if dots.len() <= most {
        return dots;
    }
    let share = |value: f64, scale: &Scale| (value - scale.low) / (scale.high - scale.low);
    let mut pixels = 1.0;
    loop {
        let cell = |(x, y): &Point| {
            let place = (share(*x, across) * room.width / pixels, share(*y, up) * room.height / pixels);
            (place.0 as i64, place.1 as i64)
        };
        let mut taken: HashSet<(i64, i64), FixedState> = HashSet::default();
        let kept: Vec<Point> = dots.iter().filter(|dot| taken.insert(cell(dot))).copied().collect();
        if kept.len() <= most.max(1) {
            return kept;
        }
        pixels *= 1.3;
    }
}
