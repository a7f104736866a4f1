//! Command timing, for INFO commandstats, the latency histograms, the latency monitor and the command logs.
//!
//! Two clock reads would add 10% to the cost of a short command, so consecutive calls to an inherently fast
//! command (FAST and QUICK flags) are timed as a group. Large requests and unpipelined requests can still be
//! slow, so they are timed individually. All requests are timed individually if the slow log threshold is
//! under a millisecond. Grouping therefore only affects short requests in the middle of a pipeline that
//! repeats one command. These requests are counted but never appear in the slow log, and histograms record
//! the group's mean duration for each of them.

use std::time::Duration;

use rustidocs_runtime::time::Instant;

use super::command::ResolvedCommand;
use super::session::Session;
use crate::command::{Args, flag};
use crate::config::Config;
use crate::node::Node;
use crate::node::clients::ClientInfo;
use crate::node::stats::Stats;

/// Size in bytes at which a request is considered large: copying it takes longer than reading the clock.
const LONG_BYTES: u64 = 4 * 1024;

/// If `slowlog-log-slower-than` is below this many microseconds, every command is timed individually.
const PRECISE_US: u64 = 1_000;

/// Execution time after which a batch reads the wall clock again.
const TICK: Duration = Duration::from_millis(1);

/// Timing state for one batch.
pub(super) struct CommandTiming {
    since: Instant,
    /// Execution time measured since the last [`TICK`].
    since_tick: Duration,
    /// The statistics row of the last command.
    row: Option<usize>,
    /// Number of times the most recent command has been called since the time stored in `since`.
    calls: u64,
    /// True if every command is timed individually.
    precise: bool,
    /// Threshold for the large reply log, in bytes.
    large_reply_bytes: u64,
    /// Request size that triggers individual timing, in bytes.
    long_bytes: usize,
    /// True if durations also feed the `/metrics` histogram.
    has_metrics: bool,
}

impl CommandTiming {
    pub(super) fn start(config: &Config) -> CommandTiming {
        let precise = config.slow_log.threshold < PRECISE_US;
        CommandTiming {
            since: Instant::now(),
            since_tick: Duration::ZERO,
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
    pub(super) fn begin(&mut self, found: ResolvedCommand, args: &Args<'_>, stats: &Stats) {
        let row = Some(found.stats_row(args));
        if self.calls > 0 && (self.row != row || self.is_timed_individually(found, args)) {
            self.flush(stats);
        }
        self.row = row;
        self.calls += 1;
    }

    /// Call this after a command. `last` is true if no other buffered request can run.
    #[inline]
    pub(super) fn end(
        &mut self,
        found: ResolvedCommand,
        (args, reply_bytes): (&Args<'_>, usize),
        last: bool,
        session: &Session,
        config: &Config,
        node: &Node,
    ) {
        if !last && !self.is_timed_individually(found, args) && (reply_bytes as u64) < self.large_reply_bytes
        {
            return;
        }
        let alone = self.calls == 1;
        let took = self.flush(&node.stats);
        log_command(node, config, &session.client, (found, args), alone.then_some(took), reply_bytes);
    }

    /// Ends the current group of calls, records it and returns its duration.
    pub(super) fn flush(&mut self, stats: &Stats) -> Duration {
        let Some(row) = self.row.filter(|_| self.calls > 0) else { return Duration::ZERO };
        let now = Instant::now();
        let took = now - self.since;
        self.since = now;
        self.since_tick += took;
        if self.has_metrics {
            stats.command_durations.observe(self.calls, took);
        }
        stats.record_calls(row, std::mem::take(&mut self.calls), took);
        took
    }

    /// Returns true if commands have run for a [`TICK`] since it last returned true. Does not read the clock.
    #[inline]
    pub(super) fn take_tick(&mut self) -> bool {
        let is_due = self.since_tick >= TICK;
        if is_due {
            self.since_tick = Duration::ZERO;
        }
        is_due
    }

    /// Returns the last command's row index plus one, or 0 if no command has run.
    pub(super) fn last_command(&self) -> usize {
        self.row.map_or(0, |row| row + 1)
    }

    #[inline]
    fn is_timed_individually(&self, found: ResolvedCommand, args: &Args<'_>) -> bool {
        let quick = found.spec.flags & (flag::FAST | flag::QUICK) != 0;
        !quick || self.precise || args.raw().len() >= self.long_bytes
    }
}

/// Records a command run inside a transaction or script, and adds it to the relevant logs.
pub(super) fn record_nested(
    node: &Node,
    config: &Config,
    client: &ClientInfo,
    (found, args): (ResolvedCommand, &Args<'_>),
    took: Duration,
    reply_bytes: usize,
) {
    node.stats.record_calls(found.stats_row(args), 1, took);
    log_command(node, config, client, (found, args), Some(took), reply_bytes);
}

/// Reports a command to the command logs and latency monitor. `took` is `None` unless it was timed
/// individually.
#[inline]
fn log_command(
    node: &Node,
    config: &Config,
    client: &ClientInfo,
    (found, args): (ResolvedCommand, &Args<'_>),
    took: Option<Duration>,
    reply_bytes: usize,
) {
    let (logs, request) = (&node.command_logs, (found.spec, args));
    logs.large_request.record(config.large_request_log, args.raw().len() as u64, request, client);
    logs.large_reply.record(config.large_reply_log, reply_bytes as u64, request, client);
    let Some(took) = took else { return };
    let took_us = took.as_micros() as u64;
    // EXEC's commands appear in the slow log individually.
    if took_us >= config.slow_log.threshold && found.spec.name != "exec" {
        logs.slow.record(config.slow_log, took_us, request, client);
    }
    node.latency.record(if found.spec.has(flag::FAST) { "fast-command" } else { "command" }, took, config);
}
