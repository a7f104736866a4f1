//! Axis scales with ticks at round numbers.

use std::ops::Range;

use plotters::coord::ranged1d::{KeyPointHint, NoDefaultFormatting, Ranged, ValueFormatter};
use rustidocs_sheet::Locale;
use rustidocs_sheet::format::{self, NumberFormat};

use super::plot::PlotError;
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
    pub(super) low: f64,
    pub(super) high: f64,
    pub(super) marks: Vec<(f64, String)>,
}

impl Scale {
    /// Returns a numeric scale with approximately the given number of steps. The scale includes zero if the
    /// minimum is less than the given fraction of the maximum.
    pub(super) fn numeric(
        numbers: impl Iterator<Item = f64>,
        zero_share: f64,
        steps: f64,
        code: Option<&str>,
        locale: &Locale,
    ) -> Result<Scale, PlotError> {
        let is_date_time = code.is_some_and(NumberFormat::is_date_time);
        let ends = |(low, high): (f64, f64), number: f64| (low.min(number), high.max(number));
        let (mut low, mut high) = numbers.fold((f64::INFINITY, f64::NEG_INFINITY), ends);
        if low > 0.0 && low < zero_share * high {
            low = 0.0;
        }
        if high < 0.0 && high > zero_share * low {
            high = 0.0;
        }
        if low == high {
            // All numbers are equal.
            (low, high) = match low {
                0.0 => (0.0, 1.0),
                same if is_date_time => (same - 1.0, same + 1.0),
                same => (same.min(0.0), same.max(0.0)),
            };
        }
        let span = high - low;
        if !span.is_finite() || span < low.abs().max(high.abs()) * 1e-12 || span < 1e-300 {
            return Err(PlotError::Range);
        }
        let step = next_round_number(span / steps, is_date_time);
        let (first, last) = ((low / step).floor(), (high / step).ceil());
        let places = std::iter::successors(Some(first), |at| Some(at + 1.0)).take_while(|at| *at <= last);
        let months = MONTHS.into_iter().find(|months| f64::from(*months) * 31.0 >= span / steps);
        let places = months
            .filter(|_| is_date_time && step >= 20.0)
            .and_then(|months| format::month_starts(low, high, months))
            .unwrap_or_else(|| places.map(|at| round_off_noise(at * step)).collect());
        let (Some(low), Some(high)) = (places.first().copied(), places.last().copied()) else {
            return Err(PlotError::Range);
        };
        if !(high - low).is_finite() {
            return Err(PlotError::Range);
        }
        let texts = tick_labels(&places, code, is_date_time, locale);
        Ok(Scale { low, high, marks: places.into_iter().zip(texts).collect() })
    }

    /// Returns a category scale. Point `n` (zero-based) is at `n + 0.5`. `length` is the axis length in
    /// pixels. Labels that do not fit are skipped.
    pub(super) fn categorical(names: &[String], length: f64, is_horizontal: bool, size: f64) -> Scale {
        const LONGEST: f64 = 130.0;
        let count = names.len().max(1);
        let slot = length / count as f64;
        let widest = names.iter().map(|name| text_layout::width(name, size)).fold(0.0, f64::max).min(LONGEST);
        let needed = if is_horizontal { widest + size } else { size * 1.5 };
        let every = (needed / slot).ceil().max(1.0) as usize;
        let room = if is_horizontal { slot * every as f64 - size * 0.6 } else { LONGEST };
        // Center each visible label within its group of skipped labels.
        let shown = names.iter().enumerate().skip((every - 1) / 2).step_by(every);
        let marks = shown.filter_map(|(place, name)| {
            let (at, name) = (place as f64 + 0.5, text_layout::ellipsize(name, size, room));
            let end = at * slot + text_layout::width(&name, size) / 2.0;
            let fits = !is_horizontal || end <= length + AFTER;
            fits.then_some((if is_horizontal { at } else { count as f64 - at }, name))
        });
        Scale { low: 0.0, high: count as f64, marks: marks.collect() }
    }

    /// Returns the width of the widest label in pixels.
    pub(super) fn max_label_width(&self, size: f64) -> f64 {
        self.marks.iter().map(|(_, text)| text_layout::width(text, size)).fold(0.0, f64::max)
    }
}

impl Ranged for Scale {
    type FormatOption = NoDefaultFormatting;
    type ValueType = f64;

    fn map(&self, value: &f64, (start, end): (i32, i32)) -> i32 {
        let share = (value - self.low) / (self.high - self.low);
        start + (f64::from(end - start) * share).round() as i32
    }

    fn key_points<Hint: KeyPointHint>(&self, hint: Hint) -> Vec<f64> {
        // No minor gridlines.
        let has_marks = !hint.weight().allow_light_points();
        self.marks.iter().filter(|_| has_marks).map(|(at, _)| *at).collect()
    }

    fn range(&self) -> Range<f64> {
        self.low..self.high
    }
}

impl ValueFormatter<f64> for Scale {
    fn format_ext(&self, at: &f64) -> String {
        self.marks.iter().find(|(mark, _)| mark == at).map(|(_, text)| text.clone()).unwrap_or_default()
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
    let usual = if is_whole { Some("#,##0") } else { None };
    let with_time = code.filter(|_| is_date_time).map(|code| format!("{code} hh:mm"));
    let formats = [code.or(usual), with_time.as_deref().or(code)];
    let mut shown = formats.into_iter().map(in_format);
    let differ = |texts: &Vec<String>| texts.windows(2).all(|pair| pair[0] != pair[1]);
    shown.find(differ).unwrap_or_else(|| in_format(None))
}
