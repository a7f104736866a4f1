//! `/metrics`: node counters in OpenMetrics format, read at request time.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric, NoLabelSet, text};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;
use rustidocs_runtime::time;

use crate::commit::eviction;
use crate::node::Node;
use crate::node::histogram::Histogram;
use crate::node::role::LinkState;
use crate::node::stats::Counter;
use crate::system;
use shared::format::FORMAT_MAX;

/// Renders all metrics.
pub(super) fn render(node: Arc<Node>) -> Result<String, fmt::Error> {
    let mut registry = Registry::with_prefix("rustidocs_node");
    registry.register_collector(Box::new(NodeMetrics(node)));
    let mut out = String::new();
    text::encode(&mut out, &registry)?;
    Ok(out)
}

struct NodeMetrics(Arc<Node>);

impl fmt::Debug for NodeMetrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("NodeMetrics")
    }
}

impl Collector for NodeMetrics {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut out = MetricWriter(encoder);
        write_process_metrics(&self.0, &mut out)?;
        write_key_metrics(&self.0, &mut out)?;
        write_disk_metrics(&self.0, &mut out)?;
        write_request_metrics(&self.0, &mut out)?;
        write_replication_metrics(&self.0, &mut out)
    }
}

fn write_process_metrics(node: &Node, out: &mut MetricWriter<'_>) -> fmt::Result {
    let (user_s, system_s) = system::cpu_seconds();
    out.gauge("start_time_seconds", "Process start time, in Unix seconds.", node.started_ms / 1_000)?;
    out.gauge("format", "The format level in use.", node.format().into())?;
    out.gauge("format_max", "The highest format level that this build supports.", FORMAT_MAX.into())?;
    out.write_metric("cpu_seconds", "CPU time used by the process.", &ConstCounter::new(user_s + system_s))?;
    out.gauge("memory_resident_bytes", "Resident memory of the process.", system::resident_bytes() as u64)?;
    if let Some(files) = system::open_files() {
        out.gauge("open_files", "Open files and sockets.", files)?;
    }
    if let Some(files) = system::open_file_limit() {
        out.gauge("open_files_max", "Maximum number of open files and sockets.", files)?;
    }
    Ok(())
}

fn write_key_metrics(node: &Node, out: &mut MetricWriter<'_>) -> fmt::Result {
    let expiring: usize = node.keyspace.stats().map(|stats| stats.volatile_key_count()).sum();
    let lookups = node.stats.lookups(&node.keyspace);
    let evicted = node.stats.counter_value(Counter::EvictedKeys);
    out.gauge(
        "memory_used_bytes",
        "Memory used by data, as counted toward maxmemory.",
        eviction::used_memory(node),
    )?;
    out.gauge("memory_max_bytes", "The maxmemory setting; 0 means no limit.", node.config().maxmemory)?;
    out.gauge("keys", "Keys on this node.", node.keyspace.len() as u64)?;
    out.gauge("expiring_keys", "Keys with an expiration time.", expiring as u64)?;
    out.counter("hits", "Successful key lookups.", lookups.hits)?;
    out.counter("misses", "Failed key lookups.", lookups.misses)?;
    out.counter("expired_keys", "Total expired keys.", lookups.expired)?;
    out.counter("evicted_keys", "Keys evicted due to the maxmemory limit.", evicted)
}

fn write_disk_metrics(node: &Node, out: &mut MetricWriter<'_>) -> fmt::Result {
    if let Some((free, size)) = system::disk_space(&node.config().dir) {
        out.gauge("disk_free_bytes", "Free space on the data directory's file system.", free)?;
        out.gauge("disk_size_bytes", "Size of the data directory's file system.", size)?;
    }
    let cold = &node.keyspace.cold.stats;
    let repaired = cold.repaired.load(Ordering::Relaxed);
    out.gauge("cold_values_damaged", "Unreadable cold values awaiting repair.", cold.damaged_count())?;
    out.counter("cold_values_repaired", "Cold values restored from the log.", repaired)?;
    let Some(status) = node.log.store().map(persistence::Store::status) else { return Ok(()) };
    let bytes = status.ranges.iter().map(|range| range.base_bytes + range.log_bytes).sum();
    let failed = status.poisoned.is_some() || node.log.is_damaged();
    out.gauge("log_bytes", "Size of the log and its base files.", bytes)?;
    out.gauge("log_pending_bytes", "Writes not yet flushed to disk.", status.pending_bytes)?;
    out.gauge("log_failed", "1 if the log is damaged or cannot be written.", failed.into())
}

fn write_request_metrics(node: &Node, out: &mut MetricWriter<'_>) -> fmt::Result {
    let (stats, refused) = (&node.stats, node.stats.counter_value(Counter::RejectedConnections));
    out.gauge("clients", "Connected clients.", node.clients.len() as u64)?;
    out.gauge("clients_max", "The maxclients setting.", node.config().maxclients as u64)?;
    out.counter("refused_connections", "Connections rejected due to limits or protected mode.", refused)?;
    let calls = stats.by_command().filter(|command| command.calls > 0);
    let calls = calls.map(|command| (command.name.to_owned(), ConstCounter::new(command.calls)));
    out.family("commands", "Commands executed or forwarded.", "command", calls)?;
    let errors = stats.errors().into_iter().map(|(code, count)| (code, ConstCounter::new(count)));
    out.family("errors", "Error replies, such as OOM and NOAUTH.", "code", errors)?;
    let help = "Command execution time, excluding waits for the disk or replicas.";
    out.histogram("command_duration_seconds", help, &stats.command_durations)?;
    let forwarded = node.proxy.forwarded.load(Ordering::Relaxed);
    out.counter("forwarded_requests", "Requests forwarded to the node that owns the key.", forwarded)?;

    let connections = stats.http.connections.load(Ordering::Relaxed) as u64;
    out.gauge("http_connections", "Open HTTP connections.", connections)?;
    let responses = stats.http.responses.lock().clone();
    let responses = responses.iter().map(|(status, count)| (status.to_string(), ConstCounter::new(*count)));
    out.family("http_responses", "HTTP responses.", "status", responses)?;
    out.histogram("http_duration_seconds", "HTTP response time, including all waits.", &stats.http.durations)
}

fn write_replication_metrics(node: &Node, out: &mut MetricWriter<'_>) -> fmt::Result {
    let replication = &node.replication;
    out.gauge("primary", "1 on a primary, 0 on a replica.", (!replication.is_replica()).into())?;
    if let Some(bus) = &node.bus {
        out.gauge("cluster_up", "1 if this node considers the cluster healthy.", node.view.is_up().into())?;
        if let Some((_, copies)) = bus.read(|engine| engine.in_sync_summary()) {
            out.gauge(
                "in_sync_copies",
                "In-sync copies, including this one; 0 while the set is changing.",
                copies as u64,
            )?;
        }
    }
    if replication.is_replica() {
        let link = replication.link.lock().clone();
        let silent_s = time::now_ms().saturating_sub(link.last_received_ms.max(node.started_ms)) / 1_000;
        let follows = link.state == LinkState::Connected;
        out.gauge("primary_link_up", "1 if the replication link to the primary is up.", follows.into())?;
        return out.gauge(
            "primary_silent_seconds",
            "Time since the last message from the primary.",
            silent_s,
        );
    }
    let mut feeds = replication.feeds.all();
    // A reconnecting replica may briefly have two links. Avoid duplicate labels.
    feeds.sort_by_key(|feed| (feed.address, feed.lag_s()));
    feeds.dedup_by_key(|feed| feed.address);
    let offset: u64 = node.log.store().map_or(0, |store| store.end_offsets().iter().sum());
    out.gauge("replicas", "Connected replicas.", feeds.len() as u64)?;
    let lags =
        feeds.iter().map(|feed| (feed.address.to_string(), gauge(offset.saturating_sub(feed.offset()))));
    out.family("replica_lag_bytes", "Log bytes not yet acknowledged by a replica.", "replica", lags)?;
    let silences = feeds.iter().map(|feed| (feed.address.to_string(), gauge(feed.lag_s())));
    out.family("replica_silent_seconds", "Time since the last message from a replica.", "replica", silences)
}

fn gauge(value: u64) -> ConstGauge {
    ConstGauge::new(i64::try_from(value).unwrap_or(i64::MAX))
}

/// Writes metrics with their names and help text.
struct MetricWriter<'e>(DescriptorEncoder<'e>);

impl MetricWriter<'_> {
    fn write_metric(&mut self, name: &str, help: &str, metric: &impl EncodeMetric) -> fmt::Result {
        metric.encode(self.0.encode_descriptor(name, help, None, metric.metric_type())?)
    }

    fn gauge(&mut self, name: &str, help: &str, value: u64) -> fmt::Result {
        self.write_metric(name, help, &gauge(value))
    }

    fn counter(&mut self, name: &str, help: &str, value: u64) -> fmt::Result {
        self.write_metric(name, help, &ConstCounter::new(value))
    }

    /// Writes one metric per label value.
    fn family<M: EncodeMetric>(
        &mut self,
        name: &str,
        help: &str,
        label: &str,
        members: impl Iterator<Item = (String, M)>,
    ) -> fmt::Result {
        let mut members = members.peekable();
        let Some(kind) = members.peek().map(|(_, metric)| metric.metric_type()) else { return Ok(()) };
        let mut family = self.0.encode_descriptor(name, help, None, kind)?;
        for (value, metric) in members {
            metric.encode(family.encode_family(&[(label, value.as_str())])?)?;
        }
        Ok(())
    }

    fn histogram(&mut self, name: &str, help: &str, histogram: &Histogram) -> fmt::Result {
        let buckets = histogram.buckets();
        let count = buckets.iter().map(|(_, count)| count).sum();
        let mut encoder = self.0.encode_descriptor(name, help, None, MetricType::Histogram)?;
        encoder.encode_histogram::<NoLabelSet>(histogram.sum_s(), count, &buckets, None)
    }
}
