//! Parses human-readable token and link lifetimes.

use rustidocs_runtime::time::now_ms;

use crate::runtime::duration;

/// Maximum lifetime, in seconds: ten years.
const SECONDS_MAX: u64 = 10 * 366 * 24 * 3_600;

/// The string is not a valid lifetime.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("expected a duration of up to ten years, such as 7d (units: m, h, d, w)")]
pub struct LifetimeError;

/// Parses a duration such as `7d` or `1h 30m` into seconds.
///
/// # Errors
///
/// Fails if the string is not a valid duration, or if the duration is less than one second or more than ten
/// years.
pub fn parse_seconds(text: &str) -> Result<u64, LifetimeError> {
    let seconds = duration::parse(text).map(|time| time.as_secs());
    seconds.filter(|seconds| (1..=SECONDS_MAX).contains(seconds)).ok_or(LifetimeError)
}

/// Returns the current time as a Unix timestamp in seconds.
pub fn now_secs() -> u64 {
    now_ms() / 1_000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_lifetimes_within_limits() {
        assert_eq!(parse_seconds("7d"), Ok(604_800));
        assert_eq!(parse_seconds("90m"), Ok(5_400));
        for bad in ["", "7", "d", "0d", "-1d", "11y", "99999999999999999999d", "11000d"] {
            assert_eq!(parse_seconds(bad), Err(LifetimeError), "{bad}");
        }
    }
}
