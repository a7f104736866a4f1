//! Durations as users write them, such as `250ms`, `1h 30m` or `7d`.

use jiff::civil::{Date, date};
use jiff::{SignedDuration, Span};
use rustidocs_runtime::time::Duration;

/// Months and years are counted from this date, so that a text has the same meaning on every day.
const CALENDAR_START: Date = date(2001, 1, 1);

const SECONDS_PER_DAY: u64 = 86_400;

/// Returns `None` if the text is not a duration, or if it is negative.
pub fn parse(text: &str) -> Option<Duration> {
    text.trim().parse::<Span>().ok()?.to_duration(CALENDAR_START).ok()?.try_into().ok()
}

/// Formats a duration so that [`parse`] accepts it.
pub fn format(duration: Duration) -> String {
    let days = duration.as_secs() / SECONDS_PER_DAY;
    if duration == Duration::from_secs(days * SECONDS_PER_DAY) {
        return format!("{days}d");
    }
    format!("{:#}", SignedDuration::try_from(duration).unwrap_or(SignedDuration::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_every_unit() {
        assert_eq!(parse("250ms"), Some(Duration::from_millis(250)));
        let cases = [("3s", 3), ("90m", 5_400), ("1h 30m", 5_400), ("1h30m", 5_400), ("5 minutes", 300)];
        for (text, seconds) in cases {
            assert_eq!(parse(text), Some(Duration::from_secs(seconds)), "{text}");
        }
        for (text, days) in [("7d", 7), ("30days", 30), ("2w", 14), ("1month", 31), ("1y", 365)] {
            assert_eq!(parse(text), Some(Duration::from_secs(days * SECONDS_PER_DAY)), "{text}");
        }
    }

    #[test]
    fn rejects_negative_and_ambiguous_durations() {
        for text in ["", "7", "-1d", "1d ago", "1M"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }

    #[test]
    fn formats_what_it_parses() {
        for text in ["10ms", "1s", "1h", "1d", "36525d"] {
            assert_eq!(parse(text).map(format).as_deref(), Some(text));
        }
    }
}
