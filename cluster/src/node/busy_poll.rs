//! Busy polling: after serving requests, a worker polls its sockets a few times before sleeping.
//!
//! Waking a sleeping thread costs the sender more than sending the request does. A faster worker sleeps more
//! often, which makes each request more expensive for clients. Without polling, redis-benchmark measured
//! 0.95–0.98x the throughput of redis-server (50 clients, pipeline depth 1, two cores). With 40 polls, it
//! measured 1.03–1.07x, at a cost of 10% of the CPU time per request.
//!
//! A worker backs off when polling finds no requests, because with a single client the next request arrives
//! after polling has ended. This reduced CPU time per GET at pipeline depth 1 from 38.5 to 18.5 µs with one
//! client, and from 8.3 to 7.3 µs with 50 clients (medians of five interleaved rounds on a loaded machine).

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::pin::pin;
use std::task::{Poll, Waker};

use tokio::task::yield_now;

/// Maximum number of polls. Each poll is a non-blocking `epoll_wait`, so together they take about ten
/// microseconds. Raising the limit to 40 did not improve throughput with 50 clients (1.01x, medians of 16
/// interleaved rounds) but used 1.1x the CPU time. With one client sending back-to-back requests, it used
/// 1.4x the CPU time.
const CHECKS_MAX: u32 = 12;

/// Number of misses after which a worker retries with the full poll budget. Until then, a worker whose polls
/// find no requests quickly backs off to a single poll, e.g. when its only client is slower than the polling
/// window.
const FRUITLESS_MAX: u32 = 64;

thread_local! {
    /// True if a connection was served since the last poll.
    static BUSY: Cell<bool> = const { Cell::new(false) };
    /// Wakes the polling task.
    static ASLEEP: RefCell<Option<Waker>> = const { RefCell::new(None) };
}

/// Records that a connection on this worker served requests.
#[inline]
pub(crate) fn mark_busy() {
    if !BUSY.replace(true)
        && let Some(waker) = ASLEEP.take()
    {
        waker.wake();
    }
}

/// The number of polls allowed, which decreases while polling finds no requests.
struct PollBudget {
    /// True if the last call requested a poll.
    checking: bool,
    /// Number of polls remaining in the current round.
    left: u32,
    /// Maximum number of polls in the next round.
    most: u32,
    /// Number of consecutive times that polling found no requests.
    fruitless: u32,
}

impl PollBudget {
    fn new() -> PollBudget {
        PollBudget { checking: false, left: 0, most: CHECKS_MAX, fruitless: 0 }
    }

    /// Returns true if the worker should poll again. `busy` is true if a connection was served since the last
    /// call.
    fn should_poll_again(&mut self, busy: bool) -> bool {
        if busy {
            if self.checking {
                *self = PollBudget::new();
            }
            self.left = self.most;
        }
        self.checking = self.left > 0;
        if self.checking {
            self.left -= 1;
            return true;
        }
        self.fruitless = (self.fruitless + 1) % FRUITLESS_MAX;
        self.most = if self.fruitless == 0 { CHECKS_MAX } else { (self.most / 2).max(1) };
        false
    }
}

/// Polls for more requests after a connection is served. Each worker runs one such task.
pub(crate) async fn run() {
    let mut budget = PollBudget::new();
    poll_fn(|cx| {
        if budget.should_poll_again(BUSY.replace(false)) {
            // Wake this task once the runtime has polled its sockets.
            let _later = pin!(yield_now()).poll(cx);
        } else {
            ASLEEP.set(Some(cx.waker().clone()));
        }
        Poll::Pending
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Counts how many times a worker polls after serving a connection if no further requests arrive.
    fn count_empty_polls(budget: &mut PollBudget) -> u32 {
        let mut busy = true;
        let mut checks = 0;
        while budget.should_poll_again(std::mem::take(&mut busy)) {
            checks += 1;
        }
        checks
    }

    #[test]
    fn idle_worker_backs_off_and_retries_periodically() {
        let mut budget = PollBudget::new();
        let checks: Vec<u32> = (0..FRUITLESS_MAX + 2).map(|_| count_empty_polls(&mut budget)).collect();
        assert_eq!(checks[..7], [CHECKS_MAX, 6, 3, 1, 1, 1, 1]);
        assert_eq!(checks[FRUITLESS_MAX as usize - 1..], [1, CHECKS_MAX, 6]);
    }

    #[test]
    fn successful_poll_resets_the_polling_budget() {
        let mut budget = PollBudget::new();
        (0..10).for_each(|_| _ = count_empty_polls(&mut budget));
        assert!(budget.should_poll_again(true) && budget.left == 0, "one check");
        assert!(budget.should_poll_again(true), "the poll finds work");
        assert_eq!(budget.left, CHECKS_MAX - 1);
    }
}
