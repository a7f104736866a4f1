//! Writes dates, times and durations with a format.

use chrono::Datelike;

use super::calendar::{DAY, DateTimeSerial};
use super::code::Part;
use crate::locale::Locale;

const HOUR: i64 = 3_600_000;
const MINUTE: i64 = 60_000;
const SECOND: i64 = 1_000;

/// Returns the moment of a number as text, or `None` if it has no valid date.
pub(super) fn show(parts: &[Part], number: f64, locale: &Locale) -> Option<String> {
    let DateTimeSerial { milliseconds } = DateTimeSerial::of(number)?;
    let is_duration = parts.iter().any(|part| matches!(part, Part::Elapsed(..)));
    let total = if is_duration { milliseconds.abs() } else { milliseconds };
    // Decimals of seconds are rounded, but minutes never are: 12:59 lasts until 13:00.
    let step =
        parts.iter().find_map(|part| if let Part::Fraction(places) = part { Some(*places) } else { None });
    let step = 10_i64.pow(3_usize.saturating_sub(step.unwrap_or(3)) as u32);
    let total = (total + step / 2).div_euclid(step) * step;
    let date = DateTimeSerial { milliseconds: total }.date();
    if date.is_none() && parts.iter().any(Part::is_date) {
        return None;
    }
    let date = date.unwrap_or_default();
    let time = total.rem_euclid(DAY);
    let hour = time / HOUR;
    let halves = parts.contains(&Part::HalfDay);
    let mut out = String::from(if is_duration && milliseconds < 0 { "-" } else { "" });
    let two =
        |number: i64, letters: usize| if letters > 1 { format!("{number:02}") } else { number.to_string() };
    let name = |names: &[&'static str], at: usize| names.get(at).copied().unwrap_or_default().to_owned();
    for part in parts {
        let (month, weekday) = (date.month0() as usize, date.weekday().num_days_from_sunday() as usize);
        out.push_str(&match part {
            Part::Year(1 | 2) => format!("{:02}", date.year() % 100),
            Part::Year(_) => format!("{:04}", date.year()),
            Part::Month(letters @ (1 | 2)) => two(month as i64 + 1, *letters),
            Part::Month(3) => name(locale.months_short, month),
            Part::Month(5) => name(locale.months, month).chars().take(1).collect(),
            Part::Month(_) => name(locale.months, month),
            Part::Day(letters @ (1 | 2)) => two(i64::from(date.day()), *letters),
            Part::Day(3) => name(locale.days_short, weekday),
            Part::Day(_) => name(locale.days, weekday),
            Part::Hour(letters) => two(if halves { (hour + 11) % 12 + 1 } else { hour }, *letters),
            Part::Minute(letters) => two(time / MINUTE % 60, *letters),
            Part::Second(letters) => two(time / SECOND % 60, *letters),
            Part::Fraction(places) => {
                let digits = format!("{:03}{}", time % SECOND, "0".repeat(places.saturating_sub(3)));
                format!("{}{}", locale.decimal, &digits[..*places])
            }
            Part::HalfDay => if hour < 12 { "AM" } else { "PM" }.to_owned(),
            Part::Elapsed('h', letters) => two(total / HOUR, *letters),
            Part::Elapsed('m', letters) => two(total / MINUTE, *letters),
            Part::Elapsed(_, letters) => two(total / SECOND, *letters),
            Part::Text(text) | Part::Symbol(text) => text.clone(),
            _ => continue,
        });
    }
    Some(out)
}
