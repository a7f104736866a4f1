//! Axis scales with ticks at round numbers.

use std::collections::BTreeSet;

use rustidocs_sheet::Locale;
use rustidocs_sheet::chart::ChartAxis;
use rustidocs_sheet::format::{self, NumberFormat};

use super::plot::PlotError;
use super::svg::LETTERS;
use super::text_layout;

/// Maximum tick label length in characters. Longer numbers are rounded.
const LETTERS_MAX: usize = 14;

/// Tick intervals within a day, in minutes.
const MINUTES: [f64; 13] = [1.0, 2.0, 5.0, 10.0, 15.0, 30.0, 60.0, 120.0, 180.0, 240.0, 360.0, 720.0, 1440.0];

/// Tick intervals in months, used for dates that are weeks or more apart.
const MONTHS: [u32; 10] = [1, 2, 3, 6, 12, 24, 60, 120, 240, 600];

const MINUTES_PER_DAY: f64 = 1440.0;

/// Space for a label past the end of a horizontal axis, in pixels.
const AFTER: f64 = 22.0;

/// An axis: its bounds and labeled ticks.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Scale {
    /// The values at the start and end of the axis.
    ends: [f64; 2],
    pub(super) is_logarithmic: bool,
    pub(super) marks: Vec<(f64, String)>,
}

impl Scale {
    /// Returns a numeric scale with approximately the given number of steps. The scale includes zero if the
    /// minimum is less than the given fraction of the maximum.
    pub(super) fn numeric(
        numbers: impl Iterator<Item = f64>,
        zero_share: f64,
        steps: f64,
        (axis, code): (&ChartAxis, Option<&str>),
        locale: &Locale,
    ) -> Result<Scale, PlotError> {
        let (code, is_logarithmic) = (axis.format.as_deref().or(code), axis.logarithmic == Some(true));
        let is_date_time = code.is_some_and(NumberFormat::is_date_time);
        let ends = |(low, high): (f64, f64), number: f64| (low.min(number), high.max(number));
        let is_valid = |number: &f64| !is_logarithmic || *number > 0.0;
        let [min, max] = axis.bounds.unwrap_or_default().map(|bound| bound.filter(is_valid));
        let numbers = numbers.filter(is_valid).chain(min).chain(max);
        let (mut low, mut high) = numbers.fold((f64::INFINITY, f64::NEG_INFINITY), ends);
        if low > 0.0 && low < zero_share * high && !is_logarithmic {
            low = 0.0;
        }
        if high < 0.0 && high > zero_share * low {
            high = 0.0;
        }
        (low, high) = (min.unwrap_or(low), max.unwrap_or(high));
        if low == high {
            // All numbers are equal.
            (low, high) = match low {
                same if is_logarithmic => (same / 2.0, same * 2.0),
                same if is_date_time || min.or(max).is_some() => (same - 1.0, same + 1.0),
                0.0 => (0.0, 1.0),
                same => (same.min(0.0), same.max(0.0)),
            };
        }
        let span = high - low;
        if !span.is_finite() || span < low.abs().max(high.abs()) * 1e-12 || span < 1e-300 {
            return Err(PlotError::Range);
        }
        let multiples = |low: f64, high: f64, step: f64| {
            ((low / step).floor() as i64..=(high / step).ceil() as i64).map(move |at| at as f64 * step)
        };
        let mut places: Vec<f64> = if is_logarithmic {
            // Start below the shortest bar, which would otherwise have no length.
            let (low, high) = (low.log10() - if zero_share > 1.0 { 0.01 } else { 0.0 }, high.log10());
            let powers = multiples(low, high, ((high - low) / steps).ceil().max(1.0));
            powers.map(|power| round_off_noise(10f64.powf(power))).collect()
        } else {
            let step = next_round_number(span / steps, is_date_time);
            let months = MONTHS.into_iter().find(|months| f64::from(*months) * 31.0 >= span / steps);
            months
                .filter(|_| is_date_time && step >= 20.0)
                .and_then(|months| format::month_starts(low, high, months))
                .unwrap_or_else(|| multiples(low, high, step).map(round_off_noise).collect())
        };
        let ends = min.or(places.first().copied()).zip(max.or(places.last().copied()));
        let ends = ends.filter(|(low, high)| (high - low).is_normal() && is_valid(low));
        let (low, high) = ends.ok_or(PlotError::Range)?;
        places.retain(|place| (low..=high).contains(place));
        if places.len() < 2 {
            places = vec![low, high];
        }
        let texts = tick_labels(&places, code, is_date_time, locale);
        let ends = if axis.reversed == Some(true) { [high, low] } else { [low, high] };
        Ok(Scale { ends, is_logarithmic, marks: places.into_iter().zip(texts).collect() })
    }

    /// Returns a category scale. Point `n` (zero-based) is at `n + 0.5`. `length` is the axis length in
    /// pixels. Labels that do not fit are shortened, or else skipped.
    pub(super) fn categorical(names: &[String], length: f64, is_horizontal: bool, axis: &ChartAxis) -> Scale {
        const SHORTEST: f64 = 50.0;
        const LONGEST: f64 = 130.0;
        let (count, size) = (names.len().max(1), LETTERS);
        let slot = length / count as f64;
        let widest = names.iter().map(|name| text_layout::width(name, size)).fold(0.0, f64::max).min(LONGEST);
        let needed = if is_horizontal { widest + size } else { size * 1.1 };
        let gap = size * 0.6;
        // A bar without a label looks like part of its neighbor's category.
        let can_shorten = is_horizontal && slot >= SHORTEST && {
            let shorten = |name: &String| text_layout::ellipsize(name, size, slot - gap);
            BTreeSet::from_iter(names.iter().map(shorten)).len() == BTreeSet::from_iter(names).len()
        };
        let every = if can_shorten { 1 } else { (needed / slot).ceil().max(1.0) as usize };
        let room = if is_horizontal { slot * every as f64 - gap } else { LONGEST };
        // Center each visible label within its group of skipped labels.
        let shown = names.iter().enumerate().skip((every - 1) / 2).step_by(every);
        let marks = shown.filter_map(|(place, name)| {
            let (at, name) = (place as f64 + 0.5, text_layout::ellipsize(name, size, room));
            let end = at * slot + text_layout::width(&name, size) / 2.0;
            let fits = !is_horizontal || end <= length + AFTER;
            fits.then_some((at, name))
        });
        let ends = if axis.reversed.unwrap_or(!is_horizontal) { [count, 0] } else { [0, count] };
        Scale { ends: ends.map(|end| end as f64), is_logarithmic: false, marks: marks.collect() }
    }

    /// Returns the width of the widest label in pixels.
    pub(super) fn max_label_width(&self) -> f64 {
        self.marks.iter().map(|(_, text)| text_layout::width(text, LETTERS)).fold(0.0, f64::max)
    }

    /// Returns a value's position: 0 at the left or bottom end of the axis, and 1 at the other end.
    pub(super) fn share(&self, value: f64) -> f64 {
        let linear = |value: f64| if self.is_logarithmic { value.max(0.0).ln() } else { value };
        let [start, end] = self.ends.map(linear);
        // SVG renderers cannot handle huge coordinates.
        ((linear(value) - start) / (end - start)).clamp(-1e3, 1e3)
    }
}

/// Returns the next round number.
fn next_round_number(least: f64, is_date_time: bool) -> f64 {
    if is_date_time && least < 1.0 {
        let fits = MINUTES.into_iter().find(|minutes| minutes / MINUTES_PER_DAY >= least * 0.999);
        return fits.unwrap_or(MINUTES_PER_DAY) / MINUTES_PER_DAY;
    }
    let power = 10f64.powf(least.log10().floor());
    let round = [1.0, 2.0, 5.0, 10.0].into_iter().find(|factor| factor * power >= least * 0.999);
    round.unwrap_or(10.0) * power
}

/// Removes floating-point noise: 0.3 instead of 0.30000000000000004.
fn round_off_noise(number: f64) -> f64 {
    format!("{number:.13e}").parse().unwrap_or(number)
}

/// Formats tick labels using the cells' number format, increasing the precision if any two labels would look
/// identical.
fn tick_labels(numbers: &[f64], code: Option<&str>, is_date_time: bool, locale: &Locale) -> Vec<String> {
    let in_format = |code: Option<&str>| -> Vec<String> {
        let show = |number: &f64| {
            let text = format::format_value(*number, code, locale);
            let is_long = !is_date_time && text.chars().count() > LETTERS_MAX;
            if is_long { format::fit_to_width(*number, LETTERS_MAX, locale).unwrap_or(text) } else { text }
        };
        numbers.iter().map(show).collect()
    };
    let is_whole = numbers.iter().all(|number| number.fract() == 0.0);
    // Four-digit numbers may be years.
    let usual = (is_whole && numbers.iter().any(|number| number.abs() >= 1e4)).then_some("#,##0");
    let with_time = code.filter(|_| is_date_time).map(|code| format!("{code} hh:mm"));
    let formats = [code.or(usual), with_time.as_deref().or(code)];
    let mut shown = formats.into_iter().map(in_format);
    let differ = |texts: &Vec<String>| texts.windows(2).all(|pair| pair[0] != pair[1]);
    shown.find(differ).unwrap_or_else(|| in_format(None))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn category_labels_are_shortened_unless_they_would_look_alike() {
        let count = |names: [&str; 6]| {
            Scale::categorical(&names.map(String::from), 330.0, true, &ChartAxis::default()).marks.len()
        };
        assert_eq!(count(["Central", "East", "North", "Overseas", "South", "West"]), 6);
        assert_eq!(
            count(["Customer 1", "Customer 2", "Customer 3", "Customer 4", "Customer 5", "Customer 6"]),
            3
        );
    }
}
