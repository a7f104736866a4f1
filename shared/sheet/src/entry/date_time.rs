//! Parses user-entered dates and times.

use super::InputContext;
use super::number::split_sign;
use crate::format::calendar::{self, DAY, DateTimeSerial};
use crate::locale::{DateOrder, Locale};

/// Two-digit years below this value are assumed to be in the current century.
const CENTURY_SPLIT: i32 = 30;
/// Maximum number of hour digits in a duration.
const HOUR_DIGITS_MAX: usize = 4;
/// Maximum length of a date and time string, in bytes. The limit avoids trying to parse a date at every space
/// in a long string.
const DATE_TIME_BYTES_MAX: usize = 100;
/// English month names, accepted in every locale.
const ENGLISH: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];

/// Parses a date, a time or both into a serial number and the format it was written in.
pub(super) fn read(text: &str, context: &InputContext) -> Option<(f64, Option<String>)> {
    if text.len() > DATE_TIME_BYTES_MAX || !text.bytes().any(|letter| letter.is_ascii_digit()) {
        return None;
    }
    let (milliseconds, format) = parse_time(text, &context.locale)
        .or_else(|| parse_date(text, context))
        .or_else(|| parse_date_and_time(text, context))
        .or_else(|| parse_signed_duration(text, &context.locale))?;
    Some((DateTimeSerial { milliseconds }.to_number(), Some(format)))
}

/// Parses a signed duration, such as `-1:30` or `+0:45`.
fn parse_signed_duration(text: &str, locale: &Locale) -> Option<(i64, String)> {
    let (sign, size) = split_sign(text)?;
    let (milliseconds, format) = parse_time(size, locale)?;
    let minutes = format.find(':').filter(|_| !format.ends_with('M'))?;
    Some((if sign == '-' { -milliseconds } else { milliseconds }, format!("[h]{}", &format[minutes..])))
}

fn parse_date_and_time(text: &str, context: &InputContext) -> Option<(i64, String)> {
    text.match_indices([' ', 'T', '\u{a0}', '\u{202f}']).find_map(|(at, between)| {
        let (time, time_format) = parse_time(&text[at + between.len()..], &context.locale)?;
        let (day, day_format) = parse_date(text[..at].trim_end_matches(','), context)?;
        (time < DAY && !time_format.starts_with('['))
            .then(|| (day + time, format!("{day_format} {time_format}")))
    })
}

/// Parses a time: `14:30`, `9:05:30`, `12:30:15.250`, `3:30 PM`, `3 pm`. `27:30` is a duration.
fn parse_time(text: &str, locale: &Locale) -> Option<(i64, String)> {
    let lower = text.to_ascii_lowercase();
    let half =
        [("am", 0), ("pm", 12)].into_iter().find_map(|(half, add)| Some((lower.strip_suffix(half)?, add)));
    let clock = half.map_or(&lower[..], |(clock, _)| clock.trim_end());
    let mut parts = clock.split(':');
    let hours = parts.next()?;
    let two = |text: &str| (text.len() == 2).then(|| digits(text).filter(|number| *number < 60)).flatten();
    let minutes = match parts.next() {
        Some(minutes) => Some(two(minutes)?),
        // A bare hour requires AM or PM.
        None => half.map(|_| None)?,
    };
    let (seconds, fraction) = match parts.next() {
        Some(seconds) => {
            let (seconds, fraction) = seconds.split_once(['.', locale.decimal]).unwrap_or((seconds, ""));
            (Some(two(seconds)?), fraction)
        }
        None => (None, ""),
    };
    let hour_digits = if half.is_some() { 2 } else { HOUR_DIGITS_MAX };
    if parts.next().is_some()
        || hours.len() > hour_digits
        || hours.len() > 2 && hours.starts_with('0')
        || fraction.len() > 3
    {
        return None;
    }
    let mut hour = digits(hours)?;
    if let Some((_, add)) = half {
        hour = if (1..=12).contains(&hour) { hour % 12 + add } else { return None };
    }
    let after = if fraction.is_empty() { 0 } else { digits(&format!("{fraction:0<3}"))? };
    let milliseconds = ((hour * 60 + minutes.unwrap_or(0)) * 60 + seconds.unwrap_or(0)) * 1000 + after;
    let mut format = match hours.len() {
        _ if hour >= 24 => "[h]:mm",
        2 if half.is_none() => "hh:mm",
        _ => "h:mm",
    }
    .to_owned();
    if seconds.is_some() {
        format.push_str(":ss");
    }
    if !fraction.is_empty() {
        format.push_str(&format!(".{}", "0".repeat(fraction.len())));
    }
    if half.is_some() {
        format.push_str(" AM/PM");
    }
    Some((milliseconds, format))
}

/// A token in a date.
#[derive(Debug, Clone, Copy, PartialEq)]
enum DateToken<'a> {
    Number(&'a str),
    Word(&'a str),
    Between(&'a str),
}

fn tokenize(text: &str) -> Vec<DateToken<'_>> {
    let kind = |letter: char| match letter {
        _ if letter.is_ascii_digit() => 0,
        _ if letter.is_alphabetic() => 1,
        _ => 2,
    };
    let mut pieces = Vec::new();
    let mut start = 0;
    for (at, letter) in text.char_indices() {
        let next = at + letter.len_utf8();
        if text[next..].chars().next().map(kind) != Some(kind(letter)) {
            let piece = &text[start..next];
            pieces.push(
                [DateToken::Number(piece), DateToken::Word(piece), DateToken::Between(piece)][kind(letter)],
            );
            start = next;
        }
    }
    pieces
}

/// The components of a date as the user entered them. The month is stored with its format code.
struct DateParts<'a> {
    day: Option<&'a str>,
    month: (u32, String),
    year: Option<&'a str>,
}

fn parse_date(text: &str, context: &InputContext) -> Option<(i64, String)> {
    use DateToken::{Between, Number, Word};
    let pieces = tokenize(text);
    let locale = &context.locale;
    let named = |day, month, year, order, sign| {
        finish(&DateParts { day, month: month_by_name(month, locale)?, year }, order, sign, context)
    };
    match pieces[..] {
        // Czech uses 14. 2. 2026, Croatian 14.2.2026. and Hungarian 2026. 02. 14.
        [Number(one), Between(sign), Number(two), Between(again), Number(three), ref end @ ..]
            if sign == again
                && (end.is_empty() || *end == [Between(".")] && one.len().max(three.len()) == 4) =>
        {
            let sign_alone = if sign == ". " { "." } else { sign };
            order_components(one, two, three, sign_alone, locale)
                .and_then(|(written, order)| finish(&written, order, sign, context))
        }
        // A day and month without a year, such as `14.5.`
        [Number(day), Between("."), Number(month), Between(".")]
            if locale.date_separator == '.' && locale.order == DateOrder::DayMonthYear =>
        {
            finish(&numeric_parts(day, month, None)?, DateOrder::DayMonthYear, ".", context)
        }
        // Every spreadsheet app parses 3/4 as a date.
        [Number(one), Between("/"), Number(two)] if locale.date_separator == '/' => match locale.order {
            DateOrder::DayMonthYear => finish(&numeric_parts(one, two, None)?, locale.order, "/", context),
            _ => finish(&numeric_parts(two, one, None)?, locale.order, "/", context),
        },
        // 14 Feb 2026, 14. Februar, 14-Feb-26
        [Number(day), Between(sign), Word(month), Between(again), Number(year)]
            if is_loose_separator(sign)
                && is_loose_separator(again)
                && (sign.trim() == again.trim() || sign == ". " || again == ". ") =>
        {
            // The month name may be abbreviated with a period, as in 14 févr. 2026.
            let sign = if again.trim().is_empty() || again == ". " { sign } else { again };
            named(Some(day), month, Some(year), DateOrder::DayMonthYear, sign)
        }
        [Number(day), Between(sign @ (" " | ". " | "\u{a0}")), Word(month)] => {
            named(Some(day), month, None, DateOrder::DayMonthYear, sign)
        }
        // February 14, 2026
        [Word(month), Between(" " | ". "), Number(day), Between(", " | " "), Number(year)]
            if year.len() == 4 =>
        {
            named(Some(day), month, Some(year), DateOrder::MonthDayYear, " ")
        }
        // Matches Feb 14 but not `Sep-2`, which is a gene name.
        [Word(month), Between(" " | ". "), Number(day)]
            if day.len() <= 2 && locale.order == DateOrder::MonthDayYear =>
        {
            named(Some(day), month, None, DateOrder::MonthDayYear, " ")
        }
        // Feb 2026
        [Word(month), Between(" " | ". " | "-"), Number(year)] if year.len() == 4 => {
            named(None, month, Some(year), DateOrder::DayMonthYear, " ")
        }
        _ => None,
    }
}

/// Determines which of three numbers are the day, the month and the year.
fn order_components<'a>(
    one: &'a str,
    two: &'a str,
    three: &'a str,
    sign: &str,
    locale: &Locale,
) -> Option<(DateParts<'a>, DateOrder)> {
    let order = match (one.len(), three.len(), sign) {
        (4, _, "-" | "/") => DateOrder::YearMonthDay,
        (4, _, ".") if locale.order == DateOrder::YearMonthDay => DateOrder::YearMonthDay,
        // Dot-separated dates start with the day in every locale.
        (_, 2 | 4, ".") => DateOrder::DayMonthYear,
        (_, 4, "-" | "/") => locale.order,
        (_, 2, "/" | "-") if sign.starts_with(locale.date_separator) => locale.order,
        _ => return None,
    };
    let (day, month, year) = match order {
        DateOrder::YearMonthDay if one.len() == 4 => (three, two, one),
        DateOrder::YearMonthDay => return None,
        DateOrder::DayMonthYear => (one, two, three),
        DateOrder::MonthDayYear => (two, one, three),
    };
    Some((numeric_parts(day, month, Some(year))?, order))
}

fn numeric_parts<'a>(day: &'a str, month: &'a str, year: Option<&'a str>) -> Option<DateParts<'a>> {
    // Use a zero-padded format if both day and month have two digits, as in 04.05. and 14.12.
    let padded = day.len() == 2 && month.len() == 2;
    let number = digits(month).filter(|_| month.len() <= 2)?;
    Some(DateParts {
        day: Some(day),
        month: (number as u32, if padded { "mm" } else { "m" }.to_owned()),
        year,
    })
}

/// Looks up a month by name and returns it with its format code.
fn month_by_name(name: &str, locale: &Locale) -> Option<(u32, String)> {
    let name = name.to_lowercase();
    let is = |known: &str| known.to_lowercase().trim_end_matches('.') == name;
    let among = |names: &[&str]| names.iter().position(|known| is(known));
    let long = among(locale.months).or_else(|| among(&ENGLISH)).map(|month| (month, "mmmm"));
    // Accept both "Sep" and "Sept".
    let begins = |known: &&str| name.len() >= 3 && known.to_lowercase().starts_with(&name);
    let short = || among(locale.months_short).or_else(|| ENGLISH.iter().position(&begins));
    let (month, letters) = long.or_else(|| short().map(|month| (month, "mmm")))?;
    Some((month as u32 + 1, letters.to_owned()))
}

fn is_loose_separator(sign: &str) -> bool {
    matches!(sign, " " | "-" | "/" | "." | ". " | "\u{a0}")
}

fn finish(
    written: &DateParts<'_>,
    order: DateOrder,
    sign: &str,
    context: &InputContext,
) -> Option<(i64, String)> {
    let (year, year_letters) = match written.year {
        None => (context.year?, "yyyy"),
        Some(text) if text.len() == 4 => (digits(text)? as i32, "yyyy"),
        Some(text) if text.len() == 2 => {
            let year = digits(text)? as i32;
            (year + if year < CENTURY_SPLIT { 2000 } else { 1900 }, "yy")
        }
        Some(_) => return None,
    };
    let day = written.day.map_or(Some(1), |day| digits(day).filter(|_| day.len() <= 2))?;
    let number = calendar::date_serial(year, written.month.0, u32::try_from(day).ok()?)?;
    let (month, is_named) = (&written.month.1, written.month.1.len() > 2);
    let day_letters = match written.day {
        Some(day) if month == "mm" || is_named && day.starts_with('0') => "dd",
        Some(_) => "d",
        None => return Some((number * DAY, format!("{month} {year_letters}"))),
    };
    let format = match order {
        DateOrder::YearMonthDay => format!("{year_letters}{sign}{month}{sign}{day_letters}"),
        DateOrder::DayMonthYear if is_named && sign == ". " => {
            format!("{day_letters}. {month} {year_letters}")
        }
        DateOrder::DayMonthYear => format!("{day_letters}{sign}{month}{sign}{year_letters}"),
        DateOrder::MonthDayYear if is_named => format!("{month} {day_letters}, {year_letters}"),
        DateOrder::MonthDayYear => format!("{month}{sign}{day_letters}{sign}{year_letters}"),
    };
    Some((number * DAY, format))
}

fn digits(text: &str) -> Option<i64> {
    (!text.is_empty() && text.bytes().all(|digit| digit.is_ascii_digit())).then(|| text.parse().ok())?
}
