//! LATENCY: command histograms and latency monitor spikes.

use std::fmt::Write;

use rustidocs_runtime::time::Duration;

use crate::command::{Args, Reply, Result, bail};
use crate::node::latency::LatencyHistory;
use crate::server::command::SessionContext;
use crate::server::command::subcommand::Subcommand;

/// Maximum LATENCY GRAPH bar length, in characters.
const BAR_COLUMNS: u64 = 50;

#[rustfmt::skip]
pub(super) const MEMBERS: &[Subcommand] = &[
    Subcommand { name: "doctor", arity: 2, handler: doctor, help: &["DOCTOR", "    Return a latency analysis report with advice."] },
    Subcommand { name: "graph", arity: 3, handler: graph, help: &["GRAPH <event>", "    Return an ASCII latency graph for an event."] },
    Subcommand { name: "histogram", arity: -2, handler: histogram, help: &["HISTOGRAM [<command> ...]", "    Return a cumulative latency histogram for the given commands (default: all)."] },
    Subcommand { name: "history", arity: 3, handler: history, help: &["HISTORY <event>", "    Return the timestamp and duration of each latency spike for an event."] },
    Subcommand { name: "latest", arity: 2, handler: latest, help: &["LATEST", "    Return the latest and maximum latency for each event."] },
    Subcommand { name: "reset", arity: -2, handler: reset, help: &["RESET [<event> ...]", "    Reset the given events (default: all)."] },
];

/// True if the request includes `name` or does not specify any names.
fn is_selected(args: &Args<'_>, name: &str) -> bool {
    args.len() == 2 || (2..args.len()).any(|index| args.is_keyword(index, name))
}

fn histogram(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let shown = context.node.stats.by_command().filter(|command| {
        let name = command.name;
        let container = name.split('|').next().unwrap_or_default();
        command.durations.total() > 0 && (is_selected(&args, name) || is_selected(&args, container))
    });
    let shown: Vec<_> = shown.collect();
    reply.map(shown.len());
    for command in shown {
        reply.bulk(command.name.as_bytes());
        reply.map(2);
        reply.field("calls").int(command.durations.total() as i64);
        reply.bulk(b"histogram_usec");
        let buckets = command.durations.power_of_two_buckets_us();
        reply.map(buckets.len());
        buckets.into_iter().flat_map(<[u64; 2]>::from).for_each(|number| reply.int(number as i64));
    }
    Ok(())
}

fn latest(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let events = context.node.latency.all();
    reply.array(events.len());
    for (name, history) in events {
        let (at_s, took_ms) = history.spikes.back().map_or((0, 0), |last| (last.at_s, last.took_ms));
        reply.put((name, at_s, took_ms, history.longest_ms));
    }
    Ok(())
}

/// Returns the requested event if any latency spikes were recorded for it.
fn find_event(context: &SessionContext<'_>, args: &Args<'_>) -> Option<(&'static str, LatencyHistory)> {
    context.node.latency.all().into_iter().find(|(name, _)| args.is_keyword(2, name))
}

fn history(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (_, history) = find_event(context, &args).unwrap_or_default();
    reply.finish(Vec::from_iter(history.spikes.iter().map(|spike| (spike.at_s, spike.took_ms))))
}

fn reset(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(context.node.latency.reset(|name| is_selected(&args, name)))
}

fn graph(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let Some((name, history)) = find_event(context, &args) else {
        let name = String::from_utf8_lossy(args.at(2));
        bail!("ERR No samples available for event '{name}'");
    };
    let durations = || history.spikes.iter().map(|spike| spike.took_ms);
    let (low, high) = (durations().min().unwrap_or(0), durations().max().unwrap_or(0));
    let mut text =
        format!("{name} - high {high} ms, low {low} ms (all time high {} ms)\n", history.longest_ms);
    for spike in &history.spikes {
        let ago_s = (context.clock.now_ms / 1_000).saturating_sub(spike.at_s);
        let bar = "#".repeat((spike.took_ms * BAR_COLUMNS).div_ceil(high.max(1)) as usize);
        // Writing to a String cannot fail.
        let _ = writeln!(text, "{ago_s:>7} s ago {:>6} ms {bar}", spike.took_ms);
    }
    reply.verbatim(&text);
    Ok(())
}

fn doctor(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let describe = |(name, history): (&str, LatencyHistory)| {
        let count = history.spikes.len() as u64;
        let mean_ms = history.spikes.iter().map(|spike| spike.took_ms).sum::<u64>() / count.max(1);
        let advice = match name {
            "command" => "Run SLOWLOG GET to see the slow commands.",
            "fast-command" => "These commands are normally fast, but were delayed by lock or CPU contention.",
            "expire-cycle" => "Many keys expired at the same time, or the expired keys were large.",
            _ => "Many keys were evicted at once, or the evicted keys were large.",
        };
        format!(
            "{name}: {count} spikes, {mean_ms} ms on average, {} ms at most. {advice}\n",
            history.longest_ms
        )
    };
    let report: String = context.node.latency.all().into_iter().map(describe).collect();
    reply.verbatim(match () {
        () if !report.is_empty() => &report,
        () if context.config.latency_threshold == Duration::MAX => {
            "Latency monitoring is disabled. Enable it with CONFIG SET latency-monitor-threshold \
             <milliseconds>.\n"
        }
        () => "No events have reached latency-monitor-threshold.\n",
    });
    Ok(())
}
