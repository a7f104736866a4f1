//! Converts a value back to the input that produces it. The cell editor shows this text, so pressing Return
//! without a change preserves the value.

use super::{CellInput, InputContext};
use crate::format::calendar::DateTimeSerial;
use crate::format::{self, NumberFormat, NumberKind};
use crate::locale::Locale;

/// Formats a number for editing in a cell with the given format. Dates are shown as dates, and percentages
/// include the percent sign.
pub(crate) fn to_input_text(number: f64, format: Option<&str>, locale: &Locale) -> String {
    let plain = || format::format_for_editing(number, 0, locale);
    let Some(format) = format.map(NumberFormat::parse) else { return plain() };
    let text = match format.number_kind() {
        NumberKind::DateTime => date_time(number, &format, locale),
        NumberKind::Percent => Some(format!("{}%", format::format_for_editing(number, 2, locale))),
        NumberKind::Fraction => Some(format.format(number, locale)),
        _ => None,
    };
    let context = InputContext { locale: *locale, year: None };
    let is_date_time = format.number_kind() == NumberKind::DateTime;
    let same = |text: &String| match CellInput::parse(text, &context) {
        // Typed times have millisecond precision.
        CellInput::Number(again, _) => {
            again == number
                || is_date_time && DateTimeSerial::from_number(again) == DateTimeSerial::from_number(number)
        }
        _ => false,
    };
    text.filter(same).unwrap_or_else(plain)
}

fn date_time(number: f64, format: &NumberFormat, locale: &Locale) -> Option<String> {
    let date_time = DateTimeSerial::from_number(number)?;
    let (is_dated, is_duration) = format.date_and_duration_flags();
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
    Some(format::format_value(number, Some(&code), locale))
}
