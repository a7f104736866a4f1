//! How long a token or a link is valid, as people write it.

/// Longest time, seconds: ten years.
const SECONDS_MAX: u64 = 10 * 366 * 24 * 3_600;

/// A text that is no such time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a time is a number and a unit (m, h, d or w) up to ten years, such as 7d")]
pub struct BadLifetime;

/// Returns the seconds of a time such as `7d` or `1h 30m`.
///
/// # Errors
///
/// The text is no time, or the time is shorter than a second or longer than ten years.
pub fn seconds(text: &str) -> Result<u64, BadLifetime> {
    let seconds = humantime::parse_duration(text).ok().map(|time| time.as_secs());
    seconds.filter(|seconds| (1..=SECONDS_MAX).contains(seconds)).ok_or(BadLifetime)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_within_their_bounds() {
        assert_eq!(seconds("7d"), Ok(604_800));
        assert_eq!(seconds("90m"), Ok(5_400));
        for bad in ["", "7", "d", "0d", "-1d", "11y", "99999999999999999999d", "11000d"] {
            assert_eq!(seconds(bad), Err(BadLifetime), "{bad}");
        }
    }
}
