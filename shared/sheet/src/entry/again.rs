//! Converts a value to the text that must be typed to get it. The text is shown when a cell is edited, so
//! that Return without a change keeps the value.

use super::{InputContext, Typed};
use crate::format::calendar::DateTimeSerial;
use crate::format::{self, NumberFormat, NumberKind};
use crate::locale::Locale;

/// Returns a number as it is typed into a cell of this format: a date as a date, and a percentage with its
/// sign.
pub(crate) fn again(number: f64, format: Option<&str>, locale: &Locale) -> String {
    let plain = || format::typed(number, 0, locale);
    let Some(format) = format.map(NumberFormat::parse) else { return plain() };
    let text = match format.number_kind() {
        NumberKind::DateTime => date_time(number, &format, locale),
        NumberKind::Percent => Some(format!("{}%", format::typed(number, 2, locale))),
        NumberKind::Fraction => Some(format.show(number, locale)),
        _ => None,
    };
    let context = InputContext { locale: *locale, year: None };
    let is_date_time = format.number_kind() == NumberKind::DateTime;
    let same = |text: &String| match Typed::parse(text, &context) {
        // A typed time is exact to the millisecond.
        Typed::Number(again, _) => {
            again == number || is_date_time && DateTimeSerial::of(again) == DateTimeSerial::of(number)
        }
        _ => false,
    };
    text.filter(same).unwrap_or_else(plain)
}

fn date_time(number: f64, format: &NumberFormat, locale: &Locale) -> Option<String> {
    let date_time = DateTimeSerial::of(number)?;
    let (is_dated, is_duration) = format.is_dated();
    let date = if format.is_year_first() { "yyyy-mm-dd".to_owned() } else { locale.date_format() };
    let time = match date_time.time() {
        time if time % 60_000 == 0 => ":mm",
        time if time % 1_000 == 0 => ":mm:ss",
        _ => ":mm:ss.000",
    };
    let code = match (is_dated, date_time.time()) {
        (true, 0) => date,
        _ if !is_dated && (is_duration || (0.0..1.0).contains(&number)) => {
            format!("{}{time}", if is_duration { "[h]" } else { "hh" })
        }
        _ => format!("{date} hh{time}"),
    };
    Some(format::show(number, Some(&code), locale))
}
