//! Counters of the service, and the text of `/metrics`.

use std::io;
use std::path::Path;

use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::metrics::info::Info;
use prometheus_client::registry::Registry;
use rustidocs_document::cluster::{ClusterReport, Machine};
use rustidocs_runtime::fs;
use rustidocs_runtime::time::Duration;
use rustix::process::{Resource, getrlimit};

/// Media type of [`Metrics::text`].
pub const MEDIA_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// Upper bounds of the buckets of durations, seconds.
const BOUNDS: [f64; 13] =
    [0.00025, 0.0005, 0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.125, 0.25, 1.0, 4.0];

/// Counters and gauges of the whole service.
#[derive(Debug, Default)]
pub struct Metrics {
    /// Documents open now.
    pub rooms: Gauge,
    /// WebSocket clients connected now.
    pub clients: Gauge,
    /// Edits that are being written to the log now. There are many if the cluster is slow or cannot be
    /// reached.
    pub edits_waiting: Gauge,
    /// Documents closed because the cluster did not answer in time.
    pub away_total: Counter,
    /// WebSocket clients ever connected.
    pub connections_total: Counter,
    /// Edits received from clients, by WebSocket or HTTP.
    pub edits_received_total: Counter,
    /// Edits from elsewhere that arrived on a channel and were applied.
    pub edits_heard_total: Counter,
    /// Bytes of messages received from WebSocket clients.
    pub received_bytes_total: Counter,
    /// Bytes of messages sent to WebSocket clients.
    pub sent_bytes_total: Counter,
    /// Clients refused or closed because of the data that they sent.
    pub refused_total: Counter,
    /// Clients closed because they read too slowly.
    pub too_slow_total: Counter,
    /// Messages on a document's channel, or entries of its log, that were not applied because they are
    /// malformed or hostile.
    pub bad_messages_total: Counter,
    /// Documents rebuilt from their snapshot and log after damage.
    pub rebuilt_total: Counter,
    /// Snapshots written.
    pub snapshots_total: Counter,
    /// States that were written, each in the place of a log.
    pub states_total: Counter,
    /// Snapshots that could not be written.
    pub snapshot_failures_total: Counter,
    /// Time that rooms spent encoding snapshots. Edits wait meanwhile.
    pub snapshot_stall: Durations,
    /// Time from publishing an edit to its return on the channel.
    pub seen: Durations,
    /// Time from publishing an edit to the reply that confirms it as saved.
    pub saved: Durations,
}

/// Values that are read when somebody asks. One that cannot be read now is left out.
#[derive(Debug, Default)]
pub struct Readings {
    /// The meaning of *saved* on this cluster, in words.
    pub saved_meaning: String,
    /// Number of the documents of the default workspace.
    pub documents: Option<u64>,
    /// Estimated memory of the open documents, bytes.
    pub room_bytes: u64,
    /// Free and all bytes of the disk of `--data`.
    pub disk: Option<(u64, u64)>,
    /// The machines.
    pub cluster: Option<ClusterReport>,
}

/// Returns the free bytes and all bytes of the disk that a folder is on.
///
/// # Errors
///
/// The folder cannot be reached.
pub fn disk_bytes(folder: &Path) -> io::Result<(u64, u64)> {
    let disk = rustix::fs::statvfs(folder)?;
    Ok((disk.f_bavail.saturating_mul(disk.f_frsize), disk.f_blocks.saturating_mul(disk.f_frsize)))
}

impl Readings {
    fn register(self, registry: &mut Registry) {
        let pages = fs::read_to_string("/proc/self/statm").ok();
        let pages = pages.and_then(|statm| statm.split(' ').nth(1)?.parse::<u64>().ok());
        let open_files = fs::read_dir("/proc/self/fd").ok().map(|files| files.count() as u64);
        let (cluster, page) = (self.cluster.as_ref(), rustix::param::page_size() as u64);
        let backup_s = cluster.and_then(|it| it.last_backup).map(|ms| ms / 1_000);
        let number = |value: u64| i64::try_from(value).unwrap_or(i64::MAX);
        for (name, help, value) in [
            ("documents", "Documents of the default workspace", self.documents),
            ("room_bytes", "Estimated memory of the open documents", Some(self.room_bytes)),
            ("resident_bytes", "Memory of the process", pages.map(|pages| pages * page)),
            ("open_files", "Files and sockets open now", open_files),
            ("open_files_max", "Limit of those", getrlimit(Resource::Nofile).current),
            ("disk_free_bytes", "Free room on the disk of --data", self.disk.map(|(free, _)| free)),
            ("disk_bytes", "Size of that disk", self.disk.map(|(_, all)| all)),
            ("cluster_answers", "1 if the cluster has told its state", Some(cluster.is_some().into())),
            ("cluster_at_risk", "0 if any one machine may die", cluster.map(|it| it.risk.is_some().into())),
            ("last_backup_timestamp_seconds", "Time of the last complete backup", backup_s),
        ] {
            let (Some(value), gauge) = (value, Gauge::<i64>::default()) else { continue };
            gauge.set(number(value));
            registry.register(name, help, gauge);
        }
        let lag = |machine: &Machine| machine.replicas.iter().filter_map(|replica| replica.lag_bytes).max();
        type Read = fn(&Machine) -> Option<u64>;
        let of_machines: [(_, _, Read); 3] = [
            ("machine_up", "1 if all nodes of a machine answer", |it| Some(it.is_up.into())),
            ("machine_slots", "Slots of the primaries of a machine", |it| Some(it.slots as u64)),
            ("machine_lag_bytes", "Log that the replicas of a machine lack", lag),
        ];
        for (name, help, read) in of_machines {
            let gauges = Family::<[(&str, String); 1], Gauge>::default();
            for machine in cluster.iter().flat_map(|cluster| &cluster.machines) {
                let Some(value) = read(machine) else { continue };
                gauges.get_or_create(&[("machine", machine.name.clone())]).set(number(value));
            }
            registry.register(name, help, gauges);
        }
        let meaning = vec![("meaning", self.saved_meaning)];
        registry.register("saved", "What saved means on this cluster", Info::new(meaning));
    }
}

/// Counts of durations by bucket.
#[derive(Debug)]
pub struct Durations(Histogram);

impl Default for Durations {
    fn default() -> Durations {
        Durations(Histogram::new(BOUNDS))
    }
}

impl Durations {
    /// Counts one duration.
    pub fn observe(&self, duration: Duration) {
        self.0.observe(duration.as_secs_f64());
    }
}

impl Metrics {
    /// Returns the text of `/metrics`.
    pub fn text(&self, readings: Readings) -> String {
        let mut registry = Registry::with_prefix("rustidocs");
        for (name, help, gauge) in [
            ("rooms", "Documents open now", &self.rooms),
            ("clients", "WebSocket clients connected now", &self.clients),
            ("edits_waiting", "Edits on their way into the log now", &self.edits_waiting),
        ] {
            registry.register(name, help, gauge.clone());
        }
        let calculations = Counter::default();
        calculations.inc_by(rustidocs_calc::full_calculations());
        for (name, help, counter) in [
            ("away", "Documents closed because the cluster was away", &self.away_total),
            ("connections", "WebSocket clients ever connected", &self.connections_total),
            ("edits_received", "Edits received from clients", &self.edits_received_total),
            ("edits_heard", "Edits from elsewhere that were applied", &self.edits_heard_total),
            ("received_bytes", "Bytes of messages from WebSocket clients", &self.received_bytes_total),
            ("sent_bytes", "Bytes of messages to WebSocket clients", &self.sent_bytes_total),
            ("refused", "Clients closed for what they sent", &self.refused_total),
            ("too_slow", "Clients closed because they read too slowly", &self.too_slow_total),
            ("bad_messages", "Channel messages and log entries not applied", &self.bad_messages_total),
            ("rebuilt", "Documents rebuilt after damage", &self.rebuilt_total),
            ("full_calculations", "Workbooks calculated from scratch", &calculations),
            ("snapshots", "Snapshots written", &self.snapshots_total),
            ("states", "States written in the place of a log", &self.states_total),
            ("snapshot_failures", "Snapshots not written", &self.snapshot_failures_total),
        ] {
            registry.register(name, help, counter.clone());
        }
        for (name, help, durations) in [
            ("seen_seconds", "From publishing an edit to hearing it on its channel", &self.seen),
            ("saved_seconds", "From publishing an edit to knowing it is saved", &self.saved),
            ("snapshot_stall_seconds", "Edits waiting for a snapshot's encoding", &self.snapshot_stall),
        ] {
            registry.register(name, help, durations.0.clone());
        }
        readings.register(&mut registry);
        let mut text = String::new();
        // Writing to a string cannot fail.
        let _ = encode(&mut text, &registry);
        text
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_document::cluster::Replica;

    use super::*;

    #[test]
    fn series_have_the_names_that_dashboards_use() {
        let metrics = Metrics::default();
        metrics.seen.observe(Duration::from_micros(700));
        metrics.snapshots_total.inc();
        let text = metrics.text(Readings { saved_meaning: "on disk".into(), ..Readings::default() });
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
    fn the_dashboard_and_the_alerts_name_only_series_that_exist() {
        let replicas = vec![Replica { of: "two".into(), lag_bytes: Some(0) }];
        let machines = vec![Machine { name: "one".into(), is_up: true, slots: 1, replicas }];
        let cluster = Some(ClusterReport { machines, risk: None, last_backup: Some(1) });
        let readings = Readings { documents: Some(1), disk: Some((1, 2)), cluster, ..Readings::default() };
        let text = Metrics::default().text(readings);
        let series: Vec<&str> = text.lines().filter_map(|line| line.split([' ', '{']).next()).collect();
        for file in ["dashboard.json", "alerts.yml"] {
            let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("monitoring").join(file);
            let queries = fs::read_to_string(path).unwrap();
            let names: Vec<&str> = queries
                .split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_')
                .filter(|word| word.starts_with("rustidocs_") && !word.starts_with("rustidocs_node_"))
                .collect();
            assert!(!names.is_empty(), "{file} names no series");
            for name in names {
                assert!(series.contains(&name), "{file} names {name}, which the service does not have");
            }
        }
    }
}
