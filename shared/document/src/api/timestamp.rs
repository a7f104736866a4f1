//! Times in requests, responses and events: RFC 3339 in UTC.

use std::fmt;
use std::str::FromStr;

use chrono::{DateTime, Datelike, Timelike, Utc};
use serde::Deserialize;
use serde_with::{DeserializeFromStr, SerializeDisplay};
use utoipa::ToSchema;

/// The last millisecond of the year 9999, after which RFC 3339 has no notation.
const MILLIS_MAX: u64 = 253_402_300_799_999;

/// A time in RFC 3339 format. Responses use UTC with milliseconds, and requests can use any offset.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, SerializeDisplay, DeserializeFromStr, ToSchema,
)]
#[schema(value_type = String, format = DateTime, example = "2026-02-14T09:30:00.000Z")]
pub struct Timestamp(u64);

/// The string is not an RFC 3339 time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("expected an RFC 3339 time, such as 2026-02-14T09:30:00Z")]
pub struct ParseTimestampError;

impl Timestamp {
    /// Creates a timestamp from Unix milliseconds.
    pub fn from_millis(millis: u64) -> Timestamp {
        Timestamp(millis.min(MILLIS_MAX))
    }

    /// Creates a timestamp from Unix seconds.
    pub fn from_seconds(seconds: u64) -> Timestamp {
        Timestamp::from_millis(seconds.saturating_mul(1_000))
    }

    /// Returns the time in Unix milliseconds.
    pub fn as_millis(self) -> u64 {
        self.0
    }

    /// Returns the year in UTC.
    pub fn year(self) -> i32 {
        self.date_time().year()
    }

    /// Formats the time without milliseconds, such as `2026-02-14T09:30:00Z`.
    pub fn format_seconds(self) -> String {
        format!("{}Z", self.date_and_clock())
    }

    fn date_and_clock(self) -> String {
        let time = self.date_time();
        format!("{}T{:02}:{:02}:{:02}", time.date_naive(), time.hour(), time.minute(), time.second())
    }

    fn date_time(self) -> DateTime<Utc> {
        DateTime::from_timestamp_millis(self.0.cast_signed()).unwrap_or_default()
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{:03}Z", self.date_and_clock(), self.0 % 1_000)
    }
}

impl FromStr for Timestamp {
    type Err = ParseTimestampError;

    /// Parses a time. Nothing happened before 1970, so earlier times are read as its start.
    fn from_str(text: &str) -> Result<Timestamp, ParseTimestampError> {
        let time = DateTime::parse_from_rfc3339(text).map_err(|_| ParseTimestampError)?;
        Ok(Timestamp::from_millis(time.timestamp_millis().try_into().unwrap_or(0)))
    }
}

/// A time field of a type that is both sent and [stored](super::Stored).
#[derive(Deserialize)]
#[serde(untagged)]
enum TimeField {
    Stored(u64),
    Sent(Timestamp),
}

/// Serializes a field in Unix milliseconds as a [`Timestamp`], and also reads the stored number.
pub mod millis {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::{TimeField, Timestamp};

    /// Writes the time as RFC 3339.
    ///
    /// # Errors
    ///
    /// Fails if the serializer fails.
    pub fn serialize<S: Serializer>(millis: &u64, serializer: S) -> Result<S::Ok, S::Error> {
        Timestamp::from_millis(*millis).serialize(serializer)
    }

    /// Reads the time from either format.
    ///
    /// # Errors
    ///
    /// Fails if the value is neither a number nor an RFC 3339 time.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
        Ok(match TimeField::deserialize(deserializer)? {
            TimeField::Stored(millis) => millis,
            TimeField::Sent(time) => time.as_millis(),
        })
    }
}

/// Like [`millis`], for a field in Unix seconds.
pub mod seconds {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::{TimeField, Timestamp};

    /// Writes the time as RFC 3339.
    ///
    /// # Errors
    ///
    /// Fails if the serializer fails.
    pub fn serialize<S: Serializer>(seconds: &u64, serializer: S) -> Result<S::Ok, S::Error> {
        Timestamp::from_seconds(*seconds).serialize(serializer)
    }

    /// Reads the time from either format.
    ///
    /// # Errors
    ///
    /// Fails if the value is neither a number nor an RFC 3339 time.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
        Ok(match TimeField::deserialize(deserializer)? {
            TimeField::Stored(seconds) => seconds,
            TimeField::Sent(time) => time.as_millis() / 1_000,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_utc_with_milliseconds() {
        assert_eq!(Timestamp::from_millis(1_771_061_400_007).to_string(), "2026-02-14T09:30:00.007Z");
        assert_eq!(Timestamp::from_seconds(u64::MAX).to_string(), "9999-12-31T23:59:59.999Z");
    }

    #[test]
    fn can_omit_milliseconds() {
        let time = Timestamp::from_millis(1_771_061_400_999);
        assert_eq!(time.format_seconds(), "2026-02-14T09:30:00Z");
        assert_eq!(time.year(), 2026);
    }

    #[test]
    fn reads_any_offset_but_never_guesses_one() {
        for text in ["2026-02-14T09:30:00Z", "2026-02-14T11:30:00+02:00", "2026-02-14T09:30:00.000400+00:00"]
        {
            assert_eq!(text.parse(), Ok(Timestamp::from_seconds(1_771_061_400)), "{text}");
        }
        assert_eq!("0001-01-01T00:00:00Z".parse(), Ok(Timestamp::from_millis(0)));
        for text in ["2026-02-14T09:30:00", "2026-02-14", "1771061400", "7d"] {
            assert_eq!(text.parse::<Timestamp>(), Err(ParseTimestampError), "{text}");
        }
        assert!(serde_json::from_str::<Timestamp>("1771061400").is_err());
    }
}
