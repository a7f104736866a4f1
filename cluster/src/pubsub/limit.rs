//! Subscriber output buffer limits (`client-output-buffer-limit pubsub`).

use crate::config::validated::OutputLimit;

/// Returns true if a connection with this many unsent bytes must be closed. The caller stores
/// `over_since_ms`, which is the time at which the soft limit was exceeded, or 0 if the connection is below
/// that limit.
pub(super) fn is_exceeded(
    limit: &OutputLimit,
    bytes: u64,
    over_since_ms: &mut u64,
    now_ms: impl FnOnce() -> u64,
) -> bool {
    if limit.hard_bytes > 0 && bytes > limit.hard_bytes {
        return true;
    }
    if limit.soft_bytes == 0 || bytes <= limit.soft_bytes {
        *over_since_ms = 0;
        return false;
    }
    let now_ms = now_ms();
    if *over_since_ms == 0 {
        *over_since_ms = now_ms;
    }
    now_ms.saturating_sub(*over_since_ms) > limit.soft_s * 1_000
}

/// Returns the lowest output buffer limit, in bytes.
pub(super) fn lowest_limit(limit: &OutputLimit) -> u64 {
    let bound = |bytes| if bytes == 0 { u64::MAX } else { bytes };
    bound(limit.soft_bytes).min(bound(limit.hard_bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hard_limit_is_immediate_and_soft_limit_has_grace_period() {
        let limit = OutputLimit { hard_bytes: 100, soft_bytes: 10, soft_s: 1 };
        let mut since = 0;
        assert_eq!(lowest_limit(&limit), 10);
        assert!(is_exceeded(&limit, 101, &mut since, || 5));
        assert!(!is_exceeded(&limit, 11, &mut since, || 5_000));
        assert!(!is_exceeded(&limit, 11, &mut since, || 6_000));
        assert!(is_exceeded(&limit, 11, &mut since, || 6_001));
        assert!(!is_exceeded(&limit, 10, &mut since, || 6_002) && since == 0, "caught up");
        let none = OutputLimit { hard_bytes: 0, soft_bytes: 0, soft_s: 0 };
        assert!(!is_exceeded(&none, u64::MAX, &mut since, || 1));
        assert_eq!(lowest_limit(&none), u64::MAX);
    }
}
