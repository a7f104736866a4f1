//! Infers the number and date notation used by a set of inputs. For example, if a column contains `1.234,50`,
//! then `2.000` in the same column means two thousand.

use super::{InputContext, number};
use crate::locale::{DateOrder, Locale};

/// Returns an input context with the decimal separator and date order inferred from the inputs, provided that
/// the inputs are consistent.
pub(super) fn infer_context(context: &InputContext, texts: &[&str]) -> InputContext {
    let mut agreed = *context;
    if let Some(decimal) =
        common_value(texts.iter().filter_map(|text| infer_decimal_separator(text.trim(), &context.locale)))
        && decimal != agreed.locale.decimal
    {
        agreed.locale = agreed.locale.with_decimal(decimal);
    }
    // A single date is not enough to infer the notation of later input.
    if texts.len() > 1
        && let Some(order) = common_value(texts.iter().filter_map(|text| date_order(text)))
    {
        agreed.locale.order = order;
    }
    agreed
}

/// Returns true if most of a column's non-empty fields look like numbers or dates. The first one may be a
/// header, so it only counts if it does.
pub(super) fn is_mostly_numeric(texts: &[&str]) -> bool {
    let is_numeric = |text: &&str| {
        let digits = text.chars().filter(char::is_ascii_digit).count();
        digits > 0 && digits >= text.chars().filter(|letter| letter.is_alphabetic()).count()
    };
    let has_header = texts.first().is_some_and(|first| !is_numeric(first));
    let filled = texts.iter().copied().skip(usize::from(has_header)).filter(|text| !text.trim().is_empty());
    2 * filled.clone().filter(is_numeric).count() > filled.count()
}

/// Returns the common value, if all values are equal.
fn common_value<T: PartialEq>(mut all: impl Iterator<Item = T>) -> Option<T> {
    let first = all.next()?;
    all.all(|other| other == first).then_some(first)
}

/// Infers the decimal separator. Succeeds only if exactly one of the two candidates makes the text a valid
/// number.
fn infer_decimal_separator(text: &str, locale: &Locale) -> Option<char> {
    if !text.contains(['.', ',']) {
        return None;
    }
    let is_number = |decimal| number::read(text, &locale.with_decimal(decimal)).is_some();
    // `12.10` could be a date in October, and `1.234.567` could be a version number.
    let has_points_only = text.bytes().all(|letter| letter.is_ascii_digit() || letter == b'.');
    match (is_number('.'), is_number(',')) {
        (true, false) if !(has_points_only && is_day_and_month(text)) => Some('.'),
        (false, true) if !has_points_only => Some(','),
        _ => None,
    }
}

fn is_day_and_month(text: &str) -> bool {
    let within =
        |text: &str, max: u8| text.len() <= 2 && text.parse().is_ok_and(|number| (1..=max).contains(&number));
    text.split_once('.').is_some_and(|(day, month)| within(day, 31) && within(month, 12))
}

/// Returns the day and month order if the date is unambiguous.
fn date_order(text: &str) -> Option<DateOrder> {
    let date = text.split_whitespace().next()?;
    let parts: Vec<&str> = date.split(['/', '-']).collect();
    let [one, other, year] = parts[..] else { return None };
    let (one, other): (u8, u8) = (one.parse().ok()?, other.parse().ok()?);
    let is_year = year.len() == 4 && year.parse::<u16>().is_ok();
    match (is_year, one, other) {
        (true, 13..=31, 1..=12) => Some(DateOrder::DayMonthYear),
        (true, 1..=12, 13..=31) => Some(DateOrder::MonthDayYear),
        _ => None,
    }
}
