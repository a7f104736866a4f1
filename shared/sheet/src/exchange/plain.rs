//! Numbers for other programs, in CSV and JSON. They have all digits and a decimal point, and dates and times
//! follow ISO 8601. The form that a cell shows is only for people.

use serde_json::Value;

use crate::format::calendar::DateTimeSerial;
use crate::format::{self, NumberFormat, NumberKind};
use crate::locale::Locale;

/// Source of a number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    /// A person or program entered it, so all of its digits count.
    Given,
    /// A formula computed it. After 15 digits there are only rounding errors of binary arithmetic.
    Computed,
}

/// Returns a number as text.
pub fn text(number: f64, format: Option<&str>, origin: Origin) -> String {
    date_time(number, format).unwrap_or_else(|| digits(number, origin))
}

/// Returns a number as JSON. Dates and times become strings.
pub fn json(number: f64, format: Option<&str>, origin: Origin) -> Value {
    if let Some(date_time) = date_time(number, format) {
        return date_time.into();
    }
    let number = digits(number, origin).parse().unwrap_or(number);
    if number.fract() == 0.0 && number.abs() < 9e15 { (number as i64).into() } else { number.into() }
}

fn digits(number: f64, origin: Origin) -> String {
    match origin {
        Origin::Given => format::exact(number),
        Origin::Computed => format::computed(number),
    }
}

/// Returns `2026-02-14`, `2026-02-14 12:30:00` or `14:24:00` if the format is for dates or times.
fn date_time(number: f64, format: Option<&str>) -> Option<String> {
    let format = NumberFormat::parse(format?);
    let date_time = DateTimeSerial::of(number).filter(|_| format.number_kind() == NumberKind::DateTime)?;
    let (is_dated, is_duration) = format.is_dated();
    let code = match (is_dated, date_time.time()) {
        (true, 0) => "yyyy-mm-dd",
        (false, _) if is_duration || (0.0..1.0).contains(&number) => "[hh]:mm:ss",
        _ => "yyyy-mm-dd hh:mm:ss",
    };
    let code = if date_time.time() % 1000 == 0 { code.to_owned() } else { format!("{code}.000") };
    Some(format::show(number, Some(&code), &Locale::default()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_read_the_same_number_again() {
        for (number, format, origin, written) in [
            (79_440_523.45, Some("#,##0.00"), Origin::Given, "79440523.45"),
            (4_006_381_333_931.0, None, Origin::Given, "4006381333931"),
            (0.1 + 0.2, None, Origin::Computed, "0.3"),
            (0.1 + 0.2, None, Origin::Given, "0.30000000000000004"),
            (0.1, Some("0%"), Origin::Given, "0.1"),
            (46067.0, Some("dd.mm.yyyy"), Origin::Given, "2026-02-14"),
            (46067.0 + 12.5 / 24.0, Some("d.m.yy hh:mm"), Origin::Computed, "2026-02-14 12:30:00"),
            (0.6, Some("h:mm AM/PM"), Origin::Given, "14:24:00"),
            (1.25, Some("[h]:mm"), Origin::Computed, "30:00:00"),
            (1e300, None, Origin::Given, "1E+300"),
        ] {
            assert_eq!(text(number, format, origin), written);
        }
        assert_eq!(json(900.0, Some("$#,##0.00"), Origin::Given).to_string(), "900");
        assert_eq!(json(0.1 + 0.2, None, Origin::Computed).to_string(), "0.3");
        assert_eq!(json(46067.0, Some("yyyy-mm-dd"), Origin::Given).to_string(), "\"2026-02-14\"");
    }
}
