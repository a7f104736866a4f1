//! Service metrics and the `/metrics` output.

use std::io;
use std::path::Path;

use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::{ConstCounter, Counter};
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::metrics::info::Info;
use prometheus_client::registry::Registry;
use rustidocs_document::cluster::{ClusterReport, MachineReport};
use rustidocs_runtime::fs;
use rustidocs_runtime::time::Duration;
use rustix::process::{Resource, getrlimit};

/// Media type of [`Metrics::text`].
pub const MEDIA_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// Upper bounds of the duration buckets, in seconds.
const BOUNDS: [f64; 13] =
    [0.00025, 0.0005, 0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.125, 0.25, 1.0, 4.0];

/// Declares [`Metrics`]. A field's name and help text are also used in the `/metrics` output.
macro_rules! metrics {
    ($($(#[$details:meta])* $field:ident: $kind:ty = $help:literal,)*) => {
        /// Service-wide counters and gauges.
        #[derive(Debug, Default)]
        pub struct Metrics {
            $(#[doc = concat!($help, ".")] $(#[$details])* pub $field: $kind,)*
            /// Time that rooms spent encoding snapshots. Edits are blocked during this time.
            pub snapshot_stall: DurationHistogram,
            /// Time from publishing an edit to its echo on the channel.
            pub seen: DurationHistogram,
            /// Time from publishing an edit to its save confirmation.
            pub saved: DurationHistogram,
            /// HTTP requests by route and status.
            pub http: HttpMetrics,
        }

        fn register_counts(metrics: &Metrics, to: &mut Registry) {
            $(to.register(stringify!($field).trim_end_matches("_total"), $help, metrics.$field.clone());)*
        }
    };
}

metrics! {
    rooms: Gauge = "Currently open documents",
    clients: Gauge = "Currently connected WebSocket clients",
    /// This rises when the cluster is slow or unreachable.
    edits_waiting: Gauge = "Edits waiting to be written to the log",
    away_total: Counter = "Documents closed because the cluster was unavailable",
    connections_total: Counter = "Total WebSocket connections accepted",
    /// Includes edits sent by HTTP.
    edits_received_total: Counter = "Edits received from clients",
    edits_heard_total: Counter = "Remote edits applied",
    received_bytes_total: Counter = "Bytes received from WebSocket clients",
    sent_bytes_total: Counter = "Bytes sent to WebSocket clients",
    refused_total: Counter = "Clients disconnected for sending invalid messages",
    too_slow_total: Counter = "Clients disconnected for reading too slowly",
    /// They were malformed or malicious.
    bad_messages_total: Counter = "Channel messages and log entries skipped",
    rebuilt_total: Counter = "Documents rebuilt after corruption",
    snapshots_total: Counter = "Snapshots written",
    states_total: Counter = "Document states written to compact the log",
    snapshot_failures_total: Counter = "Failed snapshot writes",
}

/// Values sampled at scrape time. Any value that is unavailable is omitted.
#[derive(Debug, Default)]
pub struct SampledMetrics {
    /// Describes the durability guarantee for *saved* edits on this cluster.
    pub saved_meaning: String,
    /// Number of documents in the default workspace.
    pub documents: Option<u64>,
    /// Estimated memory of the open documents, in bytes.
    pub room_bytes: u64,
    /// Free and total bytes on the `--data` disk.
    pub disk: Option<(u64, u64)>,
    /// The status of the cluster's machines.
    pub cluster: Option<ClusterReport>,
    /// The versions that are running.
    pub releases: super::releases::ReleaseReport,
}

/// Returns the free and total space, in bytes, on the disk that contains a directory.
///
/// # Errors
///
/// Fails if the directory is inaccessible.
pub fn disk_bytes(folder: &Path) -> io::Result<(u64, u64)> {
    let disk = rustix::fs::statvfs(folder)?;
    Ok((disk.f_bavail.saturating_mul(disk.f_frsize), disk.f_blocks.saturating_mul(disk.f_frsize)))
}

impl SampledMetrics {
    fn register(self, registry: &mut Registry) {
        let pages = fs::read_to_string("/proc/self/statm").ok();
        let pages = pages.and_then(|statm| statm.split(' ').nth(1)?.parse::<u64>().ok());
        let open_files = fs::read_dir("/proc/self/fd").ok().map(|files| files.count() as u64);
        let (cluster, page) = (self.cluster.as_ref(), rustix::param::page_size() as u64);
        let backup_s = cluster.and_then(|it| it.last_backup).map(|time| time.as_millis() / 1_000);
        let number = |value: u64| i64::try_from(value).unwrap_or(i64::MAX);
        for (name, help, value) in [
            ("documents", "Documents in the default workspace", self.documents),
            ("room_bytes", "Estimated memory used by open documents", Some(self.room_bytes)),
            ("resident_bytes", "Memory used by the process", pages.map(|pages| pages * page)),
            ("open_files", "Open file descriptors", open_files),
            (
                "open_files_max",
                "Maximum number of open file descriptors",
                getrlimit(Resource::Nofile).current,
            ),
            ("disk_free_bytes", "Free space on the data disk", self.disk.map(|(free, _)| free)),
            ("disk_bytes", "Total size of the data disk", self.disk.map(|(_, all)| all)),
            (
                "cluster_answers",
                "1 if the cluster responded to the status query",
                Some(cluster.is_some().into()),
            ),
            (
                "cluster_at_risk",
                "0 if the cluster can survive the loss of any one machine",
                cluster.map(|it| it.risk.is_some().into()),
            ),
            ("last_backup_timestamp_seconds", "Time of the last verified backup", backup_s),
            ("format", "Format level in use", self.releases.format.map(u64::from)),
        ] {
            let (Some(value), gauge) = (value, Gauge::<i64>::default()) else { continue };
            gauge.set(number(value));
            registry.register(name, help, gauge);
        }
        let lag =
            |machine: &MachineReport| machine.replicas.iter().filter_map(|replica| replica.lag_bytes).max();
        type MachineMetric = fn(&MachineReport) -> Option<u64>;
        let of_machines: [(_, _, MachineMetric); 3] = [
            ("machine_up", "1 if all nodes on the machine are responding", |it| Some(it.is_up.into())),
            ("machine_slots", "Slots owned by the machine's primaries", |it| Some(it.slots as u64)),
            ("machine_lag_bytes", "Replication lag of the machine's replicas", lag),
        ];
        for (name, help, read) in of_machines {
            let gauges = Family::<[(&str, String); 1], Gauge>::default();
            for machine in cluster.iter().flat_map(|cluster| &cluster.machines) {
                let Some(value) = read(machine) else { continue };
                gauges.get_or_create(&[("machine", machine.name.clone())]).set(number(value));
            }
            registry.register(name, help, gauges);
        }
        let problems = Family::<[(&str, String); 2], Gauge>::default();
        for problem in cluster.iter().flat_map(|cluster| &cluster.problems) {
            let kind = serde_json::json!(problem.kind).as_str().unwrap_or_default().to_owned();
            problems.get_or_create(&[("machine", problem.machine.clone()), ("kind", kind)]).set(1);
        }
        registry.register("problem", "1 for each current problem, by machine at fault", problems);
        let releases = Family::<[(&str, String); 4], Gauge>::default();
        for release in self.releases.releases {
            let labels = [
                ("machine", release.machine),
                ("program", release.program),
                ("version", release.version),
                ("format_max", release.format_max.to_string()),
            ];
            releases.get_or_create(&labels).set(1);
        }
        registry.register("release", "1 for each program that runs in the cluster, by version", releases);
        let meaning = vec![("meaning", self.saved_meaning)];
        registry.register(
            "saved",
            "Durability guarantee for saved edits on this cluster",
            Info::new(meaning),
        );
    }
}

/// A duration histogram.
#[derive(Debug)]
pub struct DurationHistogram(Histogram);

impl Default for DurationHistogram {
    fn default() -> DurationHistogram {
        DurationHistogram(Histogram::new(BOUNDS))
    }
}

impl DurationHistogram {
    /// Records a duration.
    pub fn observe(&self, duration: Duration) {
        self.0.observe(duration.as_secs_f64());
    }
}

/// The route and the status of a request.
type HttpLabels = [(&'static str, String); 2];

/// Counts and durations of HTTP requests.
#[derive(Debug)]
pub struct HttpMetrics {
    requests: Family<HttpLabels, Counter>,
    durations: Family<HttpLabels, Histogram>,
}

impl Default for HttpMetrics {
    fn default() -> HttpMetrics {
        let durations: Family<HttpLabels, Histogram> =
            Family::new_with_constructor(|| Histogram::new(BOUNDS));
        HttpMetrics { requests: Family::default(), durations }
    }
}

impl HttpMetrics {
    /// Records a response. The route must be a pattern and not a path, so that clients cannot create an
    /// unlimited number of series.
    pub fn observe(&self, route: String, status: u16, duration: Duration) {
        let labels = [("route", route), ("status", status.to_string())];
        self.requests.get_or_create(&labels).inc();
        self.durations.get_or_create(&labels).observe(duration.as_secs_f64());
    }

    fn register(&self, registry: &mut Registry) {
        registry.register("http_requests", "HTTP requests by route and status", self.requests.clone());
        let help = "Time from receiving a request's headers to sending the response's headers";
        registry.register("http_request_seconds", help, self.durations.clone());
    }
}

impl Metrics {
    /// Renders the `/metrics` output.
    pub fn text(&self, readings: SampledMetrics) -> String {
        let mut registry = Registry::with_prefix("rustidocs");
        register_counts(self, &mut registry);
        let calculations = ConstCounter::new(rustidocs_calc::full_calculation_count());
        registry.register("full_calculations", "Full workbook recalculations", calculations);
        for (name, help, durations) in [
            ("seen_seconds", "Time from publishing an edit to receiving it on its channel", &self.seen),
            ("saved_seconds", "Time from publishing an edit until it is confirmed saved", &self.saved),
            ("snapshot_stall_seconds", "Time edits spend blocked by snapshot encoding", &self.snapshot_stall),
        ] {
            registry.register(name, help, durations.0.clone());
        }
        self.http.register(&mut registry);
        readings.register(&mut registry);
        let mut text = String::new();
        // Writing to a string cannot fail.
        let _ = encode(&mut text, &registry);
        text
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_document::cluster::ReplicaReport;

    use super::*;

    #[test]
    fn metric_names_match_dashboards() {
        let metrics = Metrics::default();
        metrics.seen.observe(Duration::from_micros(700));
        metrics.snapshots_total.inc();
        let text =
            metrics.text(SampledMetrics { saved_meaning: "on disk".into(), ..SampledMetrics::default() });
        for line in [
            "rustidocs_snapshots_total 1",
            "rustidocs_seen_seconds_bucket{le=\"0.0005\"} 0",
            "rustidocs_seen_seconds_bucket{le=\"0.001\"} 1",
            "rustidocs_saved_info{meaning=\"on disk\"} 1",
        ] {
            assert!(
                text.lines().any(|one| one == line),
                "{line} in
{text}"
            );
        }
    }

    #[test]
    fn dashboard_and_alerts_reference_only_existing_metrics() {
        let replicas = vec![ReplicaReport { of: "two".into(), lag_bytes: Some(0) }];
        let machines = vec![MachineReport { name: "one".into(), is_up: true, slots: 1, replicas }];
        let store = crate::runtime::health::ServiceStore::Objects;
        let problems = vec![crate::runtime::problems::store_unavailable(store, "one")];
        let cluster = Some(ClusterReport {
            machines,
            risk: None,
            last_backup: Some(rustidocs_document::api::Timestamp::from_millis(1)),
            problems,
        });
        let readings =
            SampledMetrics { documents: Some(1), disk: Some((1, 2)), cluster, ..SampledMetrics::default() };
        let text = Metrics::default().text(readings);
        let series: Vec<&str> = text.lines().filter_map(|line| line.split([' ', '{']).next()).collect();
        for file in ["dashboard.json", "alerts.yml"] {
            let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("monitoring").join(file);
            let queries = fs::read_to_string(path).unwrap();
            let names: Vec<&str> = queries
                .split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_')
                .filter(|word| word.starts_with("rustidocs_") && !word.starts_with("rustidocs_node_"))
                .collect();
            assert!(!names.is_empty(), "{file} does not mention any metrics");
            for name in names {
                assert!(series.contains(&name), "{file} mentions {name}, which the service does not export");
            }
        }
    }
}
