//! Command timing, for INFO commandstats, the latency histograms, the latency monitor and the command logs.
//!
//! Reading the clock twice for each command would cost a tenth of a short one. So commands that are fast by
//! nature (flags FAST and QUICK) are timed together, in runs of the same name. Some of them are timed alone,
//! because they can be slow all the same: long requests, and requests that came alone. If the slow log should
//! show commands of less than a millisecond, every command is timed alone. The other requests are short and
//! in the middle of a pipeline of the same command. They are counted, but never in the slow log. In
//! the histograms, each command of a run has the mean duration of the run.

use std::time::Duration;

use rustidocs_runtime::time::Instant;

use super::command::Found;
use super::session::Session;
use crate::command::{Args, flag};
use crate::config::Config;
use crate::node::Node;
use crate::node::clients::Client;
use crate::node::stats::Stats;

/// Length from which a request is long, bytes: copying it takes longer than reading the clock.
const LONG_BYTES: u64 = 4 * 1024;

/// If `slowlog-log-slower-than` is below this, microseconds, every command is timed alone.
const PRECISE_US: u64 = 1_000;

/// The timing of one batch.
pub(super) struct CommandTiming {
    since: Instant,
    /// The row of the last command.
    row: Option<usize>,
    /// Number of its calls since `since`.
    calls: u64,
    /// True if every command is timed alone.
    precise: bool,
    /// Size from which a reply is for the log of large replies, bytes.
    large_reply_bytes: u64,
    /// Size from which a request is timed alone, bytes.
    long_bytes: usize,
    /// True if the durations also go to the histogram of `/metrics`.
    has_metrics: bool,
}

impl CommandTiming {
    pub(super) fn start(config: &Config) -> CommandTiming {
        let precise = config.slow_log.threshold < PRECISE_US;
        CommandTiming {
            since: Instant::now(),
            row: None,
            calls: 0,
            precise,
            large_reply_bytes: config.large_reply_log.threshold,
            long_bytes: config.large_request_log.threshold.min(LONG_BYTES) as usize,
            has_metrics: config.http_port != 0,
        }
    }

    /// Call this before a command.
    #[inline]
    pub(super) fn begin(&mut self, found: Found, args: &Args<'_>, stats: &Stats) {
        let row = Some(found.row(args));
        if self.calls > 0 && (self.row != row || self.is_timed_alone(found, args)) {
            self.flush(stats);
        }
        self.row = row;
        self.calls += 1;
    }

    /// Call this after a command. `last` is true if no other request that arrived can run.
    #[inline]
    pub(super) fn end(
        &mut self,
        found: Found,
        (args, reply_bytes): (&Args<'_>, usize),
        last: bool,
        session: &Session,
        config: &Config,
        node: &Node,
    ) {
        if !last && !self.is_timed_alone(found, args) && (reply_bytes as u64) < self.large_reply_bytes {
            return;
        }
        let alone = self.calls == 1;
        let took = self.flush(&node.stats);
        note(node, config, &session.client, (found, args), alone.then_some(took), reply_bytes);
    }

    /// Counts the run that ends now. Returns its duration.
    pub(super) fn flush(&mut self, stats: &Stats) -> Duration {
        let Some(row) = self.row.filter(|_| self.calls > 0) else { return Duration::ZERO };
        let now = Instant::now();
        let took = now - self.since;
        self.since = now;
        if self.has_metrics {
            stats.command_durations.observe(self.calls, took);
        }
        stats.called(row, std::mem::take(&mut self.calls), took);
        took
    }

    /// The row of the last command plus one; 0 if there was none.
    pub(super) fn last_command(&self) -> usize {
        self.row.map_or(0, |row| row + 1)
    }

    #[inline]
    fn is_timed_alone(&self, found: Found, args: &Args<'_>) -> bool {
        let quick = found.spec.flags & (flag::FAST | flag::QUICK) != 0;
        !quick || self.precise || args.raw().len() >= self.long_bytes
    }
}

/// Counts a command that ran inside a transaction or a script, and adds it to the logs that it belongs in.
pub(super) fn count_inner(
    node: &Node,
    config: &Config,
    client: &Client,
    (found, args): (Found, &Args<'_>),
    took: Duration,
    reply_bytes: usize,
) {
    node.stats.called(found.row(args), 1, took);
    note(node, config, client, (found, args), Some(took), reply_bytes);
}

/// Gives a command to the command logs and the latency monitor. `took` is `None` if it was not timed alone.
#[inline]
fn note(
    node: &Node,
    config: &Config,
    client: &Client,
    (found, args): (Found, &Args<'_>),
    took: Option<Duration>,
    reply_bytes: usize,
) {
    let (logs, request) = (&node.command_logs, (found.spec, args));
    logs.large_request.note(config.large_request_log, args.raw().len() as u64, request, client);
    logs.large_reply.note(config.large_reply_log, reply_bytes as u64, request, client);
    let Some(took) = took else { return };
    let took_us = took.as_micros() as u64;
    // The commands of EXEC are in the slow log themselves.
    if took_us >= config.slow_log.threshold && found.spec.name != "exec" {
        logs.slow.note(config.slow_log, took_us, request, client);
    }
    node.latency.note(if found.spec.has(flag::FAST) { "fast-command" } else { "command" }, took, config);
}
