//! Autofill series. For example, 1, 2 is followed by 3, Monday by Tuesday, and Item 1 by Item 2.

use chrono::{Datelike, Months, NaiveDate};

use crate::entry::CellInput;
use crate::format::calendar::{DAY, DateTimeSerial, date_serial};
use crate::format::{NumberFormat, format_exact};
use crate::locale::Locale;

/// Maximum number of digits in a numeric suffix that autofill will increment.
const COUNTED_DIGITS_MAX: usize = 15;

/// An autofill source cell: its content and number format.
pub(crate) type SourceCell<'a> = (&'a CellInput, Option<&'a str>);

/// An autofill pattern.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum FillSeries {
    /// Evenly spaced numbers, with the given number of decimal places.
    Numbers { first: f64, step: f64, places: usize },
    /// Evenly spaced dates and times, in milliseconds.
    Moments { first: i64, step: i64 },
    /// Dates that fall on the same day of the month.
    Months { year: i32, month: u32, day: u32, step: i64, time: i64 },
    /// Names of months or days.
    Names { names: &'static [&'static str], first: i64, step: i64, case: Case },
    /// Text with a numeric suffix of at least this many digits.
    Counted { text: String, first: i64, step: i64, digits: usize },
}

/// The capitalization of a month or day name as it was typed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Case {
    Upper,
    Lower,
    Capital,
}

impl FillSeries {
    /// Detects the fill pattern. Returns `None` if the cells should simply be repeated. A single number is
    /// also repeated, since it is usually a price or an amount.
    pub(crate) fn detect(given: &[SourceCell<'_>], locale: &Locale) -> Option<FillSeries> {
        let numbers = given.iter().map(|(typed, _)| match typed {
            CellInput::Number(number, _) => Some(*number),
            _ => None,
        });
        if let Some(values) = numbers.collect::<Option<Vec<f64>>>() {
            if given.iter().all(|(_, code)| code.is_some_and(NumberFormat::is_date_time)) {
                let code = given.first()?.1?;
                let (is_dated, _) = NumberFormat::parse(code).date_and_duration_flags();
                return detect_date_times(&values, is_dated, code);
            }
            let [first, second, ..] = values[..] else { return None };
            let places = values.iter().map(|number| decimal_places(*number)).max().unwrap_or(0);
            let series = FillSeries::Numbers { first, step: second - first, places };
            return series.matches_values(&values).then_some(series);
        }
        let texts = given
            .iter()
            .map(|(typed, _)| if let CellInput::Text(text) = typed { Some(&text[..]) } else { None });
        let texts: Vec<&str> = texts.collect::<Option<_>>()?;
        detect_names(&texts, locale).or_else(|| detect_numeric_suffix(&texts))
    }

    /// Returns the value at offset `n` from the start of the series, or `None` if it would be an invalid
    /// date.
    pub(crate) fn at(&self, n: i64) -> Option<CellInput> {
        Some(match self {
            FillSeries::Numbers { .. } => CellInput::Number(self.number(n)?, None),
            FillSeries::Moments { first, step } => {
                let milliseconds = first.checked_add(step.checked_mul(n)?)?;
                CellInput::Number(DateTimeSerial { milliseconds }.to_number(), None)
            }
            FillSeries::Months { year, month, day, step, time } => {
                let date = serial_after_months(*year, *month, *day, step.checked_mul(n)?)?;
                let milliseconds = date.checked_mul(DAY)? + time;
                CellInput::Number(DateTimeSerial { milliseconds }.to_number(), None)
            }
            FillSeries::Names { names, first, step, case } => {
                let at = step.wrapping_mul(n).wrapping_add(*first).rem_euclid(names.len() as i64);
                CellInput::Text(case.write(names[at as usize]))
            }
            FillSeries::Counted { text, first, step, digits } => {
                let (digits, number) = (*digits, step.checked_mul(n)?.checked_add(*first)?.unsigned_abs());
                CellInput::Text(format!("{text}{number:0digits$}"))
            }
        })
    }

    fn number(&self, n: i64) -> Option<f64> {
        let &FillSeries::Numbers { first, step, places } = self else { return None };
        let number = first + step * n as f64;
        // 0.1, 0.2 must continue with 0.3, not 0.30000000000000004.
        if places > 15 {
            Some(number)
        } else {
            format!("{number:.places$}").parse().ok().map(|number: f64| number + 0.0)
        }
    }

    /// Returns true if these numbers fit the pattern.
    fn matches_values(&self, values: &[f64]) -> bool {
        values.iter().enumerate().all(|(n, value)| self.number(n as i64) == Some(*value))
    }
}

/// Returns the number of decimal places in a number as typed.
fn decimal_places(number: f64) -> usize {
    let text = format_exact(number);
    if text.contains('E') { usize::MAX } else { text.split_once('.').map_or(0, |(_, places)| places.len()) }
}

/// Detects a date or time pattern. A single date advances by a day, and a single time by an hour.
fn detect_date_times(values: &[f64], is_dated: bool, code: &str) -> Option<FillSeries> {
    let date_times: Vec<DateTimeSerial> =
        values.iter().map(|value| DateTimeSerial::from_number(*value)).collect::<Option<_>>()?;
    let first = *date_times.first()?;
    let date = first.date().filter(|_| is_dated);
    let months = |step| {
        let date = date?;
        // The 31st becomes the last day of a shorter month.
        let day = date_times.iter().filter_map(|date_time| Some(date_time.date()?.day())).max()?;
        let (year, month, time) = (date.year(), date.month(), first.time());
        Some(FillSeries::Months { year, month, day, step, time })
    };
    let Some(second) = date_times.get(1) else {
        return match date {
            Some(_) if !code.contains(['d', 'D']) => months(if code.contains(['m', 'M']) { 1 } else { 12 }),
            Some(_) => Some(FillSeries::Moments { first: first.milliseconds, step: DAY }),
            None => Some(FillSeries::Moments { first: first.milliseconds, step: DAY / 24 }),
        };
    };
    let follows = |series: &FillSeries| {
        let same = |(n, date_time): (usize, &DateTimeSerial)| {
            series.at(n as i64) == Some(CellInput::Number(date_time.to_number(), None))
        };
        date_times.iter().enumerate().all(same)
    };
    let count = |date: NaiveDate| i64::from(date.year()) * 12 + i64::from(date.month0());
    let step =
        date.zip(second.date()).map(|(one, other)| count(other) - count(one)).filter(|step| *step != 0);
    let by_month = step.and_then(months).filter(follows);
    let even =
        FillSeries::Moments { first: first.milliseconds, step: second.milliseconds - first.milliseconds };
    by_month.or_else(|| follows(&even).then_some(even))
}

/// Adds the given number of months to a date and returns the resulting serial number. The day is clamped to
/// the end of the month.
fn serial_after_months(year: i32, month: u32, of_month: u32, after: i64) -> Option<i64> {
    let first = NaiveDate::from_ymd_opt(year, month, 1)?;
    let months = Months::new(u32::try_from(after.unsigned_abs()).ok()?);
    let first = if after < 0 { first.checked_sub_months(months) } else { first.checked_add_months(months) }?;
    (28..=of_month.max(28))
        .rev()
        .map(|last| last.min(of_month))
        .find_map(|last| date_serial(first.year(), first.month(), last))
}

/// Detects a series of month or day names, in the user's language or English.
fn detect_names(texts: &[&str], locale: &Locale) -> Option<FillSeries> {
    let english = Locale::default();
    let lists = |locale: &Locale| [locale.months, locale.days, locale.months_short, locale.days_short];
    lists(locale).into_iter().chain(lists(&english)).find_map(|names| {
        let place = |text: &&str| {
            let text = text.trim().to_lowercase();
            names.iter().position(|name| name.to_lowercase() == text).map(|at| at as i64)
        };
        let places: Vec<i64> = texts.iter().map(place).collect::<Option<_>>()?;
        let step = |one: i64, other: i64| (other - one).rem_euclid(names.len() as i64);
        let first = *places.first()?;
        let by = places.get(1).map_or(1, |second| step(first, *second));
        let is_even = places.windows(2).all(|pair| step(pair[0], pair[1]) == by);
        let series = FillSeries::Names { names, first, step: by, case: Case::detect(texts[0]) };
        (is_even && by != 0).then_some(series)
    })
}

/// Detects a series of strings with a numeric suffix.
fn detect_numeric_suffix(texts: &[&str]) -> Option<FillSeries> {
    let split = |text: &&str| {
        let start = text.trim_end_matches(|letter: char| letter.is_ascii_digit()).len();
        let digits = &text[start..];
        let number: i64 = digits.parse().ok().filter(|_| digits.len() <= COUNTED_DIGITS_MAX)?;
        Some((text[..start].to_owned(), number, if digits.starts_with('0') { digits.len() } else { 1 }))
    };
    let parts: Vec<(String, i64, usize)> = texts.iter().map(split).collect::<Option<_>>()?;
    let (text, first, digits) = parts.first()?.clone();
    let step = parts.get(1).map_or(1, |(_, second, _)| second - first);
    let fits = parts.iter().all(|(other, ..)| *other == text)
        && parts.windows(2).all(|pair| pair[1].1 - pair[0].1 == step);
    (fits && step != 0).then_some(FillSeries::Counted { text, first, step, digits })
}

impl Case {
    fn detect(text: &str) -> Case {
        if text.to_uppercase() == text && text.chars().count() > 1 {
            Case::Upper
        } else if text.to_lowercase() == text {
            Case::Lower
        } else {
            Case::Capital
        }
    }

    fn write(self, name: &str) -> String {
        match self {
            Case::Upper => name.to_uppercase(),
            Case::Lower => name.to_lowercase(),
            Case::Capital => {
                let mut letters = name.chars();
                letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::entry::InputContext;

    /// Autofills two more values after the input.
    fn next_two(typed: &str, country: &str) -> Vec<String> {
        let context = InputContext { locale: Locale::from_name(country), year: Some(2026) };
        let given: Vec<CellInput> = typed.split('|').map(|text| CellInput::parse(text, &context)).collect();
        let format =
            |typed: &CellInput| if let CellInput::Number(_, format) = typed { format.clone() } else { None };
        let formats: Vec<Option<String>> = given.iter().map(format).collect();
        let both: Vec<SourceCell<'_>> = given.iter().zip(formats.iter().map(Option::as_deref)).collect();
        let Some(series) = FillSeries::detect(&both, &context.locale) else { return Vec::new() };
        let show = |typed| match typed {
            CellInput::Number(number, _) => {
                crate::format::format_value(number, formats[0].as_deref(), &context.locale)
            }
            CellInput::Text(text) => text,
            other => format!("{other:?}"),
        };
        (0..2).filter_map(|n| series.at((given.len() + n) as i64)).map(show).collect()
    }

    #[test]
    fn autofill_continues_common_series() {
        for (typed, country, expected) in [
            ("1|2", "en_US", "3|4"),
            ("0.1|0.2", "en_US", "0.3|0.4"),
            ("10|7.5", "en_US", "5|2.5"),
            ("9.99", "en_US", ""),
            ("1|2|4", "en_US", ""),
            ("2026-02-27", "en_US", "2026-02-28|2026-03-01"),
            ("2026-01-05|2026-01-12", "en_US", "2026-01-19|2026-01-26"),
            ("2026-01-31|2026-02-28", "en_US", "2026-03-31|2026-04-30"),
            ("2026-11-15|2026-12-15", "en_US", "2027-01-15|2027-02-15"),
            ("9:30", "en_US", "10:30|11:30"),
            ("9:30|9:45", "en_US", "10:00|10:15"),
            ("Monday", "de_DE", "Tuesday|Wednesday"),
            ("Samstag", "de_DE", "Sonntag|Montag"),
            ("lunes|miércoles", "es_ES", "viernes|domingo"),
            ("NOV", "en_US", "DEC|JAN"),
            ("Item 1", "en_US", "Item 2|Item 3"),
            ("A-009|A-011", "en_US", "A-013|A-015"),
            ("Item 1|Thing 2", "en_US", ""),
            ("x", "en_US", ""),
        ] {
            assert_eq!(next_two(typed, country).join("|"), expected, "{typed}");
        }
        let counted = detect_numeric_suffix(&["Item 1"]).unwrap();
        assert_eq!(
            counted.at(-2),
            Some(CellInput::Text("Item 1".into())),
            "the number should have no minus sign"
        );
    }
}
