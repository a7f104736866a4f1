//! Date and time serial numbers: days since 1899-12-30, as in other spreadsheets.

use chrono::{Datelike, NaiveDate};

use super::decimal::EXACT_INTEGERS;

/// Number of milliseconds in a day.
pub(crate) const DAY: i64 = 86_400_000;

/// Number of days from the first day of year 1 to 1899-12-30, inclusive.
const EPOCH: i64 = 693_594;
/// The earliest year accepted when parsing a date. An earlier year usually indicates a different calendar
/// system.
const FIRST_YEAR: i32 = 1583;
/// Latest year that spreadsheets support.
const LAST_YEAR: i32 = 9999;

/// A timestamp with millisecond precision. The limited precision hides rounding errors caused by adding
/// times.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct DateTimeSerial {
    /// Milliseconds since 1899-12-30.
    pub(crate) milliseconds: i64,
}

impl DateTimeSerial {
    /// Converts a serial number. Returns `None` if it is too large for millisecond precision.
    pub(crate) fn from_number(number: f64) -> Option<DateTimeSerial> {
        let milliseconds = (number * DAY as f64).round();
        (milliseconds.abs() < EXACT_INTEGERS).then_some(DateTimeSerial { milliseconds: milliseconds as i64 })
    }

    /// Returns the serial number.
    pub(crate) fn to_number(self) -> f64 {
        // Both numbers are exact, so the division rounds only once. Typed and computed times therefore give
        // the same number.
        self.milliseconds as f64 / DAY as f64
    }

    /// Returns the date, or `None` if the year is not between [`FIRST_YEAR`] and [`LAST_YEAR`].
    pub(crate) fn date(self) -> Option<NaiveDate> {
        let days = self.milliseconds.div_euclid(DAY) + EPOCH;
        let date = NaiveDate::from_num_days_from_ce_opt(i32::try_from(days).ok()?)?;
        (FIRST_YEAR..=LAST_YEAR).contains(&date.year()).then_some(date)
    }

    /// Returns the number of milliseconds since midnight.
    pub(crate) fn time(self) -> i64 {
        self.milliseconds.rem_euclid(DAY)
    }
}

/// Returns a date's serial number, or `None` if the date does not exist.
pub(crate) fn date_serial(year: i32, month: u32, day: u32) -> Option<i64> {
    let date = NaiveDate::from_ymd_opt(year, month, day)?;
    (FIRST_YEAR..=LAST_YEAR).contains(&year).then(|| i64::from(date.num_days_from_ce()) - EPOCH)
}

/// Returns serial numbers for the first day of the month, spaced `months` months apart. The sequence starts
/// at or before `low` and ends at or after `high`. Returns `None` if any of the dates is invalid.
pub fn month_starts(low: f64, high: f64, months: u32) -> Option<Vec<f64>> {
    let (date, months) = (DateTimeSerial::from_number(low)?.date()?, months.max(1));
    let mut month = (date.year_ce().1 * 12 + date.month0()) / months * months;
    let mut starts = Vec::new();
    while starts.last().is_none_or(|last| *last < high) {
        starts.push(date_serial((month / 12) as i32, month % 12 + 1, 1)? as f64);
        month = month.checked_add(months)?;
    }
    Some(starts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn serial_numbers_count_days_from_the_end_of_1899() {
        assert_eq!(date_serial(1899, 12, 30), Some(0));
        assert_eq!(date_serial(1900, 3, 1), Some(61));
        assert_eq!(date_serial(2026, 2, 14), Some(46067));
        assert_eq!(date_serial(2026, 2, 30), None);
        assert_eq!(
            DateTimeSerial::from_number(46067.0 + 14.5 / 24.0).map(DateTimeSerial::time),
            Some(14 * 3_600_000 + 30 * 60_000)
        );
        assert_eq!(DateTimeSerial::from_number(1e7).and_then(DateTimeSerial::date), None);
        assert_eq!((DateTimeSerial::from_number(1e12), DateTimeSerial::from_number(f64::NAN)), (None, None));
    }
}
