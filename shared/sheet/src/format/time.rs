//! Formats dates, times and durations.

use chrono::Datelike;

use super::calendar::{DAY, DateTimeSerial};
use super::code::FormatToken;
use crate::locale::Locale;

const HOUR: i64 = 3_600_000;
const MINUTE: i64 = 60_000;
const SECOND: i64 = 1_000;

/// Formats a serial number, or returns `None` if it is not a valid date.
pub(super) fn format_date_time(parts: &[FormatToken], number: f64, locale: &Locale) -> Option<String> {
    let DateTimeSerial { milliseconds } = DateTimeSerial::from_number(number)?;
    let is_duration = parts.iter().any(|part| matches!(part, FormatToken::Elapsed(..)));
    let total = if is_duration { milliseconds.abs() } else { milliseconds };
    // Fractional seconds are rounded, but minutes are truncated, so 12:59 is displayed until 13:00.
    let step = parts
        .iter()
        .find_map(|part| if let FormatToken::Fraction(places) = part { Some(*places) } else { None });
    let step = 10_i64.pow(3_usize.saturating_sub(step.unwrap_or(3)) as u32);
    let total = (total + step / 2).div_euclid(step) * step;
    let date = DateTimeSerial { milliseconds: total }.date();
    if date.is_none() && parts.iter().any(FormatToken::is_date) {
        return None;
    }
    let date = date.unwrap_or_default();
    // Without a month or year, `d` counts the days of a short duration. As in Excel, it starts over at 32.
    let has_month_or_year =
        parts.iter().any(|part| matches!(part, FormatToken::Month(_) | FormatToken::Year(_)));
    let day = match total.div_euclid(DAY) {
        days @ 0..=31 if !has_month_or_year => days,
        days @ 32..=60 if !has_month_or_year => days - 31,
        _ => i64::from(date.day()),
    };
    let time = total.rem_euclid(DAY);
    let hour = time / HOUR;
    let halves = parts.contains(&FormatToken::HalfDay);
    let mut out = String::from(if is_duration && milliseconds < 0 { "-" } else { "" });
    let two =
        |number: i64, letters: usize| if letters > 1 { format!("{number:02}") } else { number.to_string() };
    let name = |names: &[&'static str], at: usize| names.get(at).copied().unwrap_or_default().to_owned();
    for part in parts {
        let (month, weekday) = (date.month0() as usize, date.weekday().num_days_from_sunday() as usize);
        out.push_str(&match part {
            FormatToken::Year(1 | 2) => format!("{:02}", date.year() % 100),
            FormatToken::Year(_) => format!("{:04}", date.year()),
            FormatToken::Month(letters @ (1 | 2)) => two(month as i64 + 1, *letters),
            FormatToken::Month(3) => name(locale.months_short, month),
            FormatToken::Month(5) => name(locale.months, month).chars().take(1).collect(),
            FormatToken::Month(_) => name(locale.months, month),
            FormatToken::Day(letters @ (1 | 2)) => two(day, *letters),
            FormatToken::Day(3) => name(locale.days_short, weekday),
            FormatToken::Day(_) => name(locale.days, weekday),
            FormatToken::Hour(letters) => two(if halves { (hour + 11) % 12 + 1 } else { hour }, *letters),
            FormatToken::Minute(letters) => two(time / MINUTE % 60, *letters),
            FormatToken::Second(letters) => two(time / SECOND % 60, *letters),
            FormatToken::Fraction(places) => {
                let digits = format!("{:03}{}", time % SECOND, "0".repeat(places.saturating_sub(3)));
                format!("{}{}", locale.decimal, &digits[..*places])
            }
            FormatToken::HalfDay => if hour < 12 { "AM" } else { "PM" }.to_owned(),
            FormatToken::Elapsed('h', letters) => two(total / HOUR, *letters),
            FormatToken::Elapsed('m', letters) => two(total / MINUTE, *letters),
            FormatToken::Elapsed(_, letters) => two(total / SECOND, *letters),
            FormatToken::Text(text) | FormatToken::Symbol(text) => text.clone(),
            _ => continue,
        });
    }
    Some(out)
}
