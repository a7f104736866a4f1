//! Machine-readable numbers for CSV and JSON: full precision, a decimal point, and ISO 8601 dates and times.
//! Display formats are not applied.

use serde_json::Value;

use crate::format::calendar::DateTimeSerial;
use crate::format::{self, NumberFormat, NumberKind};
use crate::locale::Locale;

/// Whether a number was entered directly or computed by a formula.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NumberOrigin {
    /// Entered by a user or API client, so every digit is significant.
    Given,
    /// Computed by a formula. Digits beyond the 15th are only floating-point error.
    Computed,
}

/// Returns a number as text.
pub fn text(number: f64, format: Option<&str>, origin: NumberOrigin) -> String {
    format_date_time(number, format).unwrap_or_else(|| digits(number, origin))
}

/// Returns a number as JSON. Dates and times become strings.
pub fn json(number: f64, format: Option<&str>, origin: NumberOrigin) -> Value {
    if let Some(date_time) = format_date_time(number, format) {
        return date_time.into();
    }
    let number = digits(number, origin).parse().unwrap_or(number);
    if number.fract() == 0.0 && number.abs() < 9e15 { (number as i64).into() } else { number.into() }
}

fn digits(number: f64, origin: NumberOrigin) -> String {
    match origin {
        NumberOrigin::Given => format::format_exact(number),
        NumberOrigin::Computed => format::format_computed(number),
    }
}

/// Returns `2026-02-14`, `2026-02-14 12:30:00` or `14:24:00` if the format is for dates or times.
fn format_date_time(number: f64, format: Option<&str>) -> Option<String> {
    let format = NumberFormat::parse(format?);
    let date_time =
        DateTimeSerial::from_number(number).filter(|_| format.number_kind() == NumberKind::DateTime)?;
    let (is_dated, is_duration) = format.date_and_duration_flags();
    let code = match (is_dated, date_time.time()) {
        (true, 0) if let Some(date) = date_time.date() => return Some(date.to_string()),
        (false, _) if is_duration || (0.0..1.0).contains(&number) => "[hh]:mm:ss",
        _ => "yyyy-mm-dd hh:mm:ss",
    };
    let code = if date_time.time() % 1000 == 0 { code.to_owned() } else { format!("{code}.000") };
    Some(format::format_value(number, Some(&code), &Locale::default()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exported_numbers_round_trip() {
        for (number, format, origin, written) in [
            (79_440_523.45, Some("#,##0.00"), NumberOrigin::Given, "79440523.45"),
            (4_006_381_333_931.0, None, NumberOrigin::Given, "4006381333931"),
            (0.1 + 0.2, None, NumberOrigin::Computed, "0.3"),
            (0.1 + 0.2, None, NumberOrigin::Given, "0.30000000000000004"),
            (0.1, Some("0%"), NumberOrigin::Given, "0.1"),
            (46067.0, Some("dd.mm.yyyy"), NumberOrigin::Given, "2026-02-14"),
            (46067.0 + 12.5 / 24.0, Some("d.m.yy hh:mm"), NumberOrigin::Computed, "2026-02-14 12:30:00"),
            (0.6, Some("h:mm AM/PM"), NumberOrigin::Given, "14:24:00"),
            (1.25, Some("[h]:mm"), NumberOrigin::Computed, "30:00:00"),
            (-0.00001, None, NumberOrigin::Given, "-0.00001"),
            (0.000009, None, NumberOrigin::Given, "9E-06"),
            (1e7, Some("dd.mm.yyyy"), NumberOrigin::Given, "10000000"),
            (1e300, None, NumberOrigin::Given, "1E+300"),
        ] {
            assert_eq!(text(number, format, origin), written);
        }
        assert_eq!(json(900.0, Some("$#,##0.00"), NumberOrigin::Given).to_string(), "900");
        assert_eq!(json(0.1 + 0.2, None, NumberOrigin::Computed).to_string(), "0.3");
        assert_eq!(json(46067.0, Some("yyyy-mm-dd"), NumberOrigin::Given).to_string(), "\"2026-02-14\"");
    }
}
