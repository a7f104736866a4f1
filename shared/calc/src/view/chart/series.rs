//! The values of a chart with two axes: lines, bars and dots.

use std::collections::HashSet;

use foldhash::fast::FixedState;
use plotters::chart::ChartContext;
use plotters::coord::cartesian::Cartesian2d;
use plotters::prelude::{Circle, Color, PathElement, Rectangle, SVGBackend};
use rustidocs_sheet::ChartKind;

use super::picture::{Outcome, units};
use super::plot::{Plot, Series};
use super::scale::Scale;
use super::theme::Theme;

type Chart<'a> = ChartContext<'a, SVGBackend<'a>, Cartesian2d<Scale, Scale>>;

/// Coordinates of a point on both axes.
type Point = (f64, f64);

/// Part of the room of a point that its bars take.
const BARS: f64 = 0.76;

/// Most points of a line that also have dots.
const DOTTED_MAX: usize = 24;

/// Most dots in a picture. Of dots that lie on each other, only one is drawn.
const DOTS_MAX: usize = 4_000;

/// Width and height between the axes, pixels.
#[derive(Debug, Clone, Copy)]
pub(super) struct Room {
    pub(super) width: f64,
    pub(super) height: f64,
}

/// Draws all series.
pub(super) fn draw(
    plot: &Plot,
    theme: &Theme,
    chart: &mut Chart<'_>,
    room: Room,
    (across, up): (&Scale, &Scale),
) -> Outcome {
    for (place, series) in plot.series.iter().enumerate() {
        let color = theme.color(series.color);
        match plot.kind {
            ChartKind::Column | ChartKind::Bar => {
                chart.draw_series(bars(plot, place).map(|bar| Rectangle::new(bar, color.filled())))?;
            }
            ChartKind::Line => {
                let mut dots: Vec<Point> = Vec::new();
                let mut lines: Vec<Vec<Point>> = Vec::new();
                for line in unbroken(series) {
                    if line.len() == 1 || series.values.len() <= DOTTED_MAX {
                        dots.extend(&line);
                    }
                    if line.len() > 1 {
                        lines.push(thinned(line, room.width / series.values.len() as f64));
                    }
                }
                let style = color.stroke_width(units(2.0).unsigned_abs());
                chart.draw_series(lines.into_iter().map(|line| PathElement::new(line, style)))?;
                let dots = apart(dots, DOTS_MAX / plot.series.len(), room, (across, up));
                chart.draw_series(dots.into_iter().map(|at| Circle::new(at, units(2.5), color.filled())))?;
            }
            ChartKind::Scatter | ChartKind::Pie => {
                let points = plot.across.iter().zip(&series.values);
                let points: Vec<Point> = points.filter_map(|(x, y)| Some(((*x)?, (*y)?))).collect();
                let size = if points.len() > 500 { 2.0 } else { 3.5 };
                let dots = apart(points, DOTS_MAX / plot.series.len(), room, (across, up));
                chart.draw_series(dots.into_iter().map(|at| Circle::new(at, units(size), color.filled())))?;
            }
        }
    }
    Ok(())
}

/// Returns the width of one bar, pixels.
pub(super) fn bar_width(plot: &Plot, room: Room) -> f64 {
    let length = if plot.kind == ChartKind::Bar { room.height } else { room.width };
    length * BARS / (plot.points.len() * plot.series.len()).max(1) as f64
}

/// Returns two corners of each bar of a series. The bars of a point lie side by side.
fn bars(plot: &Plot, place: usize) -> impl Iterator<Item = [Point; 2]> + '_ {
    let (count, width) = (plot.points.len() as f64, BARS / plot.series.len() as f64);
    let values = plot.series[place].values.iter().enumerate();
    values.filter_map(move |(point, value)| {
        let start = point as f64 + (1.0 - BARS) / 2.0 + place as f64 * width;
        let (end, value) = (start + width, (*value)?);
        // The first bar from left to right is at the top.
        let is_bar = plot.kind == ChartKind::Bar;
        Some(if is_bar { [(0.0, count - start), (value, count - end)] } else { [(start, 0.0), (end, value)] })
    })
}

/// Returns the lines of a series. A point without a number interrupts them.
fn unbroken(series: &Series) -> Vec<Vec<Point>> {
    let mut lines = vec![Vec::new()];
    for (point, value) in series.values.iter().enumerate() {
        match (value, lines.last_mut()) {
            (Some(value), Some(line)) => line.push((point as f64 + 0.5, *value)),
            (None, Some(line)) if !line.is_empty() => lines.push(Vec::new()),
            _ => {}
        }
    }
    lines.retain(|line| !line.is_empty());
    lines
}

/// Keeps the first, lowest, highest and last point of each pixel. The line looks the same. `pixels` is the
/// distance of two points.
fn thinned(line: Vec<Point>, pixels: f64) -> Vec<Point> {
    if pixels > 0.5 {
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

/// Leaves out dots that lie on others, until at most `most` are left.
fn apart(dots: Vec<Point>, most: usize, room: Room, (across, up): (&Scale, &Scale)) -> Vec<Point> {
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
