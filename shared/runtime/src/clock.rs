//! The trusted wall clock behind [`time::now_ms`] (`docs/decisions/trusted-clock.md`).
//!
//! The process keeps its own time, as an offset from the monotonic [`time::uptime`]. It uses the system clock
//! only while the two agree. The offset changes when a majority of the cluster's machines agree on the time
//! ([`compare_with`]) or, without a majority, when a jump of the system clock has lasted for
//! [`CLOCK_JUMP_IGNORED_MS`].
//!
//! The simulation bypasses this module, because the safety of the cluster must not depend on it.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicI64, AtomicU64};

use futures_util::future::join_all;
use parking_lot::Mutex;
use shared::limits::{CLOCK_JUMP_IGNORED_MS, CLOCK_SKEW_MS_MAX, CLOCKS_COMPARED_MAX};

use crate::SIMULATED;
use crate::client::info::Info;
use crate::client::{Address, ClientConfig};
use crate::time::{self, Duration, sleep, timeout};

const SKEW_US_MAX: u64 = CLOCK_SKEW_MS_MAX * 1_000;

/// Timeout for reading another machine's clock. A slower reply would be too inaccurate.
const READ_DEADLINE: Duration = Duration::from_millis(CLOCK_SKEW_MS_MAX / 2);

/// Interval between comparisons, before and after the machines have first agreed.
const COMPARE_EVERY: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(10)];

static CLOCK: TrustedClock = TrustedClock::new();

/// The result of the last comparison.
static WRONG_CLOCKS: Mutex<Vec<WrongClock>> = Mutex::new(Vec::new());

/// A machine whose system clock disagrees with the majority.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WrongClock {
    /// The host in the address of the machine's nodes.
    pub host: String,
    /// How far the clock is ahead, in milliseconds. Negative if it is behind.
    pub ahead_ms: i64,
}

#[derive(Debug)]
struct TrustedClock {
    /// Trusted Unix time minus uptime, in microseconds. 0 until the clock is first read.
    offset_us: AtomicI64,
    /// The uptime since which the system clock has been ignored without confirmation from a majority, in
    /// microseconds. 0 while the system clock is in use.
    ignored_since_us: AtomicU64,
}

/// Returns the trusted time in Unix microseconds.
pub fn trusted_us() -> u64 {
    CLOCK.read(|| (time::system_us(), uptime_us()))
}

/// Returns the machines whose clocks disagreed with the majority in the last comparison.
pub fn wrong_clocks() -> Vec<WrongClock> {
    WRONG_CLOCKS.lock().clone()
}

/// Calls [`compare_with`] periodically, until the future is dropped. `cluster` returns its arguments.
pub async fn follow_majority(cluster: impl Fn() -> (ClientConfig, Vec<Address>)) -> ! {
    if SIMULATED {
        std::future::pending().await
    }
    let mut has_agreed = false;
    loop {
        let (config, nodes) = cluster();
        has_agreed |= compare_with(&config, &nodes).await;
        sleep(COMPARE_EVERY[usize::from(has_agreed)]).await;
    }
}

/// Reads the system clocks of the machines that run these nodes, and adopts the time that a majority of them
/// agree on. Returns false if there is no such majority. A single machine is never a majority.
pub async fn compare_with(config: &ClientConfig, nodes: &[Address]) -> bool {
    let by_host: BTreeMap<&str, &Address> = nodes.iter().map(|node| (node.host(), node)).collect();
    let machines = by_host.len().min(CLOCKS_COMPARED_MAX);
    if machines < 2 || SIMULATED {
        return false;
    }
    let reads = by_host.into_values().take(machines).map(|node| read_offset(config, node));
    let offsets: Vec<(String, i64)> = join_all(reads).await.into_iter().flatten().collect();
    let Some(agreed) = majority(offsets.iter().map(|(_, offset)| *offset).collect(), machines) else {
        return false;
    };
    CLOCK.confirm(agreed, uptime_us());
    let wrong: Vec<WrongClock> = offsets
        .into_iter()
        .filter(|(_, offset)| !agrees(*offset, agreed))
        .map(|(host, offset)| WrongClock { host, ahead_ms: offset.saturating_sub(agreed) / 1_000 })
        .collect();
    let known = std::mem::replace(&mut *WRONG_CLOCKS.lock(), wrong.clone());
    for WrongClock { host, ahead_ms } in wrong.iter().filter(|it| known.iter().all(|old| old.host != it.host))
    {
        tracing::warn!(ahead_ms, "the clock on {host} disagrees with the other machines: enable NTP there");
    }
    true
}

/// Reads the system clock of a node's machine, in Unix microseconds. Returns `None` if the node does not
/// reply promptly. `TIME` would return the node's trusted time instead.
pub async fn read_system_us(config: &ClientConfig, node: &Address) -> Option<u64> {
    let reply = timeout(READ_DEADLINE, config.poll_node(node, &["INFO", "server"])).await.ok()?.ok()?;
    Info::from_reply(&reply)?.field("server_time_usec")?.parse().ok()
}

/// Returns a node's host, and its system time minus this machine's uptime in microseconds.
async fn read_offset(config: &ClientConfig, node: &Address) -> Option<(String, i64)> {
    let system_us = read_system_us(config, node).await?;
    Some((node.host().to_owned(), offset(system_us, uptime_us())))
}

/// Returns the median offset if more than half of the machines agree with it.
fn majority(mut offsets: Vec<i64>, machines: usize) -> Option<i64> {
    offsets.sort_unstable();
    let median = *offsets.get(offsets.len() / 2)?;
    (offsets.iter().filter(|offset| agrees(**offset, median)).count() > machines / 2).then_some(median)
}

fn agrees(offset_us: i64, other_us: i64) -> bool {
    offset_us.abs_diff(other_us) <= SKEW_US_MAX
}

fn offset(system_us: u64, uptime_us: u64) -> i64 {
    system_us.wrapping_sub(uptime_us).cast_signed()
}

fn uptime_us() -> u64 {
    u64::try_from(time::uptime().as_micros()).unwrap_or(u64::MAX)
}

impl TrustedClock {
    const fn new() -> TrustedClock {
        TrustedClock { offset_us: AtomicI64::new(0), ignored_since_us: AtomicU64::new(0) }
    }

    /// Returns the trusted time. `clocks` reads the system time and the uptime. All are in microseconds.
    fn read(&self, clocks: impl Fn() -> (u64, u64)) -> u64 {
        let (trusted, ignored_since) = (self.offset_us.load(Relaxed), self.ignored_since_us.load(Relaxed));
        let is_right = |(system, uptime): &(u64, u64)| agrees(offset(*system, *uptime), trusted);
        // A pause between reading the two clocks looks like a jump, so read them again.
        let now @ (system, uptime) = Some(clocks()).filter(is_right).unwrap_or_else(&clocks);
        if !is_right(&now) {
            let has_lasted =
                ignored_since != 0 && uptime.saturating_sub(ignored_since) >= CLOCK_JUMP_IGNORED_MS * 1_000;
            if trusted != 0 && !has_lasted {
                if ignored_since == 0 && self.ignored_since_us.swap(uptime, Relaxed) == 0 {
                    let ahead_ms = offset(system, uptime).saturating_sub(trusted) / 1_000;
                    tracing::warn!(ahead_ms, "ignoring the system clock, which has jumped or is wrong");
                }
                return uptime.saturating_add_signed(trusted);
            }
            self.offset_us.store(offset(system, uptime), Relaxed);
        }
        if ignored_since != 0 && self.ignored_since_us.swap(0, Relaxed) != 0 {
            tracing::info!("using the system clock again");
        }
        system
    }

    /// Adopts the offset that a majority agrees on. A system clock that disagrees remains ignored.
    fn confirm(&self, offset_us: i64, uptime_us: u64) {
        self.offset_us.store(offset_us, Relaxed);
        let _in_use = self.ignored_since_us.try_update(Relaxed, Relaxed, |it| (it != 0).then_some(uptime_us));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000;
    const BOOT: u64 = 1_800_000_000 * SECOND;
    const JUMP: i64 = 32 * 86_400 * SECOND as i64;
    const IGNORED: u64 = CLOCK_JUMP_IGNORED_MS * 1_000;

    /// Returns the error of the trusted time, given the error of the system clock.
    fn error_at(clock: &TrustedClock, uptime: u64, error: i64) -> i64 {
        offset(clock.read(|| ((BOOT + uptime).saturating_add_signed(error), uptime)), BOOT + uptime)
    }

    #[test]
    fn jump_is_ignored_until_it_has_lasted() {
        for jump in [JUMP, -JUMP] {
            let clock = TrustedClock::new();
            assert_eq!(error_at(&clock, SECOND, 0), 0);
            assert_eq!(error_at(&clock, 2 * SECOND, jump), 0);
            assert_eq!(error_at(&clock, 3 * SECOND, 500), 500, "a small correction should be followed");
            assert_eq!(error_at(&clock, 2 * IGNORED, jump), 0, "a new jump should start a new wait");
            assert_eq!(error_at(&clock, 3 * IGNORED - 1, jump), 0);
            assert_eq!(error_at(&clock, 3 * IGNORED, jump), jump);
        }
    }

    #[test]
    fn majority_overrules_a_clock_that_was_wrong_from_the_start() {
        let clock = TrustedClock::new();
        assert_eq!(error_at(&clock, SECOND, JUMP), JUMP);
        for uptime in (1..10).map(|round| round * IGNORED / 2) {
            clock.confirm(offset(BOOT, 0), uptime);
            assert_eq!(error_at(&clock, uptime, JUMP), 0);
        }
    }

    #[test]
    fn majority_counts_the_machines_that_did_not_reply() {
        assert_eq!(majority(vec![JUMP, 5, 7], 3), Some(7));
        assert_eq!(majority(vec![5, 7], 3), Some(7));
        for (offsets, machines) in [(vec![JUMP, 5], 2), (vec![JUMP], 3), (vec![5, 7], 4), (vec![], 3)] {
            assert_eq!(majority(offsets, machines), None);
        }
    }
}
