//! TTL arguments: relative or absolute, in seconds or milliseconds.

use super::{Args, CommandError, Result, ensure};

/// The unit of a time argument, and whether the time is relative or absolute.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExpiryFormat {
    /// Seconds from now (EX).
    Seconds,
    /// Milliseconds from now (PX).
    Millis,
    /// Unix seconds (EXAT).
    UnixSeconds,
    /// Unix milliseconds (PXAT).
    UnixMillis,
}

impl ExpiryFormat {
    /// Converts an expiry in Unix milliseconds to this format. Seconds are rounded to the nearest.
    pub fn express(self, at: u64, now_ms: u64) -> i64 {
        let number = match self {
            ExpiryFormat::Seconds => at.saturating_sub(now_ms).saturating_add(500) / 1_000,
            ExpiryFormat::Millis => at.saturating_sub(now_ms),
            ExpiryFormat::UnixSeconds => at.saturating_add(500) / 1_000,
            ExpiryFormat::UnixMillis => at,
        };
        i64::try_from(number).unwrap_or(i64::MAX)
    }

    /// Returns the format selected by a SET or GETEX option.
    pub fn from_option(args: &Args<'_>, index: usize) -> Option<ExpiryFormat> {
        let forms = [
            ("ex", ExpiryFormat::Seconds),
            ("px", ExpiryFormat::Millis),
            ("exat", ExpiryFormat::UnixSeconds),
            ("pxat", ExpiryFormat::UnixMillis),
        ];
        args.choice(index, &forms)
    }

    /// Converts a number to Unix milliseconds. The result may be in the past, or even negative.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::InvalidExpire`] if the time overflows 64 bits.
    pub fn to_unix_ms(self, number: i64, now_ms: u64, command: &'static str) -> Result<i64> {
        let invalid = CommandError::InvalidExpire(command);
        let millis = match self {
            ExpiryFormat::Seconds | ExpiryFormat::UnixSeconds => {
                number.checked_mul(1_000).ok_or(invalid.clone())?
            }
            ExpiryFormat::Millis | ExpiryFormat::UnixMillis => number,
        };
        match self {
            ExpiryFormat::Seconds | ExpiryFormat::Millis => {
                millis.checked_add(i64::try_from(now_ms).unwrap_or(i64::MAX)).ok_or(invalid)
            }
            ExpiryFormat::UnixSeconds | ExpiryFormat::UnixMillis => Ok(millis),
        }
    }

    /// Parses the argument at `index` as an expiry time. As in SET and GETEX, the value must be positive.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::NotAnInteger`] if the argument is not an integer, or
    /// [`CommandError::InvalidExpire`] if it is not positive or the time overflows.
    pub fn parse_positive(
        self,
        args: &Args<'_>,
        index: usize,
        now_ms: u64,
        command: &'static str,
    ) -> Result<u64> {
        let number = args.int(index)?;
        ensure!(number > 0, CommandError::InvalidExpire(command));
        let moment = self.to_unix_ms(number, now_ms, command)?;
        u64::try_from(moment).map_err(|_| CommandError::InvalidExpire(command))
    }
}
