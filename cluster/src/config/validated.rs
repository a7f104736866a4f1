//! Typed, validated settings. Settings that have no effect on this node are omitted.

use std::net::IpAddr;
use std::path::PathBuf;

use rustidocs_runtime::time::Duration;

use super::consistency::Consistency;
use super::notify::Classes;
use super::settings::RawSettings;
use super::tls::TlsConfig;
use crate::topology::{Hostname, PrimaryAddress};

/// Highest port whose bus port (port + 10,000) is still valid.
const PORT_WITH_BUS_MAX: u16 = 55_535;

/// Maximum time to wait for a peer, as a multiple of the node timeout.
const PEER_TIMEOUTS: u64 = 2;

/// The log's fsync policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AppendFsync {
    /// Sync before replying.
    Always,
    /// Sync within one second.
    EverySecond,
    /// Let the operating system decide when to sync.
    No,
}

/// Selects which keys to evict when memory reaches `maxmemory`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EvictionPolicy {
    /// True if only keys with an expiry can be evicted.
    pub volatile: bool,
    /// The eviction criterion.
    pub by: EvictionCriterion,
}

/// The criterion for choosing a key to evict.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EvictionCriterion {
    /// No eviction: writes are rejected.
    Nothing,
    /// The least recently used key.
    Lru,
    /// The least frequently used key.
    Lfu,
    /// A random key.
    Random,
    /// The key that expires soonest.
    Ttl,
    /// The next unvisited key in insertion order (SIEVE).
    Sieve,
}

/// Client output buffer limits. A client that exceeds them is disconnected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OutputLimit {
    /// The client is disconnected immediately if its output buffer exceeds this many bytes; 0 means no limit.
    pub hard_bytes: u64,
    /// The client is disconnected if its output buffer stays above this many bytes for
    /// [`OutputLimit::soft_s`] seconds; 0 means no limit.
    pub soft_bytes: u64,
    /// Time allowed above `soft_bytes`, in seconds.
    pub soft_s: u64,
}

/// Limits for a command log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogLimit {
    /// Minimum duration or size for a command to be logged; [`u64::MAX`] if disabled.
    pub threshold: u64,
    /// Maximum number of entries.
    pub len_max: usize,
}

/// The type of endpoint advertised to clients.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EndpointType {
    /// IP address.
    Ip,
    /// Hostname.
    Hostname,
    /// No endpoint is advertised. Clients connect to the same host on a different port.
    Unknown,
}

/// Clients allowed to use DEBUG.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DebugAccess {
    /// No clients.
    Nobody,
    /// Clients on the same machine.
    Local,
    /// All clients.
    All,
}

/// Validated settings.
#[derive(Debug, Clone)]
pub struct Config {
    /// The client port. If 0, the OS chooses a port, unless a TLS port or Unix socket is configured, in which
    /// case this port is disabled.
    pub port: u16,
    /// Path of the Unix socket, if there is one.
    pub unix_socket: Option<PathBuf>,
    /// Unix socket permissions. Defaults to owner-only.
    pub unix_socket_mode: Option<u32>,
    /// HTTP port; 0 for none.
    pub http_port: u16,
    /// A password that grants access only to `/metrics`. Empty if not set.
    pub metrics_token: String,
    /// TLS settings.
    pub tls: TlsConfig,
    /// Addresses to listen on. A leading `-` marks an address as optional.
    pub bind: Vec<String>,
    /// True if a node without a password serves only clients on the same machine.
    pub protected_mode: bool,
    /// The node's data directory.
    pub dir: PathBuf,
    /// True if the node logs writes to disk.
    pub appendonly: bool,
    /// Name of the log directory within `dir`.
    pub appenddirname: String,
    /// Name of the snapshot that Redis would load from `dir`.
    pub dbfilename: String,
    /// Name of the append-only file that Redis versions before 7 would load from `dir`.
    pub appendfilename: String,
    /// The log's fsync policy.
    pub appendfsync: AppendFsync,
    /// Default consistency level for clients.
    pub consistency: Consistency,
    /// Percentage by which the log must grow after a rewrite to trigger the next rewrite; 0 disables
    /// automatic rewrites.
    pub rewrite_percentage: u64,
    /// Minimum log size for a rewrite, in bytes.
    pub rewrite_min_bytes: u64,
    /// If true, a log that ends in a partially written record is truncated and loaded. Otherwise, startup
    /// fails.
    pub load_truncated: bool,
    /// True if the node is part of a cluster.
    pub cluster_enabled: bool,
    /// Name of the file in `dir` that stores the cluster state.
    pub cluster_config_file: String,
    /// Cluster bus port; 0 means `port` + 10,000.
    pub cluster_port: u16,
    /// Node timeout in milliseconds. A node that is unresponsive for longer than this is flagged as possibly
    /// failing.
    pub cluster_node_timeout_ms: u64,
    /// True if the whole cluster is down when a slot has no owner.
    pub cluster_require_full_coverage: bool,
    /// True if the node serves reads while the cluster is down.
    pub cluster_allow_reads_when_down: bool,
    /// Election priority among replicas with the same offset. Lower values take precedence, and a replica
    /// with priority 0 is never elected.
    pub replica_priority: u32,
    /// True if this replica can only be promoted by a manual failover.
    pub cluster_replica_no_failover: bool,
    /// True if this replica can migrate to a primary that has lost all its replicas.
    pub cluster_allow_replica_migration: bool,
    /// Minimum number of replicas that a primary must retain for this replica to migrate away from it.
    pub cluster_migration_barrier: usize,
    /// Minimum number of nodes, including the primary, that must persist a write before it counts as saved.
    pub cluster_min_in_sync_copies: usize,
    /// Timeout after which the copies of an unreachable machine are replaced, in milliseconds.
    pub cluster_machine_timeout_ms: u64,
    /// True if sharded channels work while the cluster is down.
    pub cluster_allow_pubsubshard_when_down: bool,
    /// Whether to forward a command to the slot's owner when the slot belongs to another node.
    pub cluster_proxy: bool,
    /// Number of databases: `cluster-databases` in cluster mode, otherwise `databases`.
    pub databases: usize,
    /// IP address announced to peers. If `None`, peers use the source address of the connection.
    pub cluster_announce_ip: Option<IpAddr>,
    /// Hostname announced to clients.
    pub cluster_announce_hostname: Hostname,
    /// The type of endpoint advertised to clients.
    pub cluster_preferred_endpoint: EndpointType,
    /// Announced port; 0 means the bound port.
    pub cluster_announce_port: u16,
    /// Announced TLS port; 0 means the bound port.
    pub cluster_announce_tls_port: u16,
    /// Announced bus port; 0 means the bound port.
    pub cluster_announce_bus_port: u16,
    /// The default user's password; empty for none.
    pub requirepass: String,
    /// The ACL file, relative to `dir`.
    pub aclfile: Option<PathBuf>,
    /// True if new users can access all channels.
    pub acl_all_channels: bool,
    /// Maximum number of ACL LOG entries.
    pub acllog_len_max: usize,
    /// Maximum number of connected clients.
    pub maxclients: usize,
    /// Worker threads; 0 means the number of cores minus one.
    pub workers: usize,
    /// Log file path; empty means standard output.
    pub logfile: String,
    /// Minimum log level: `debug`, `verbose`, `notice`, `warning`, `nothing`.
    pub loglevel: String,
    /// True if each line of the event log is a JSON object (`log-format json`).
    pub logs_json: bool,
    /// Path to the PID file, or an empty string to disable it.
    pub pidfile: String,
    /// Dataset size in bytes above which keys are evicted or writes rejected; 0 means no limit.
    pub maxmemory: u64,
    /// The eviction policy.
    pub maxmemory_policy: EvictionPolicy,
    /// Minimum string size for compression, in bytes; [`usize::MAX`] if disabled.
    pub compress_from_bytes: usize,
    /// Dataset size in bytes above which unused large strings move to disk; 0 means never. `None` follows
    /// the available memory.
    pub cold_values_threshold: Option<usize>,
    /// Keys sampled per eviction.
    pub maxmemory_samples: usize,
    /// LFU log factor. Higher values make the counter grow more slowly.
    pub lfu_log_factor: u32,
    /// Minutes between LFU counter decrements; 0 means never.
    pub lfu_decay_min: u32,
    /// The hot key sampling ratio: a value of N samples one in every N commands, and 0 disables sampling.
    pub hot_keys_ratio: u32,
    /// Maximum number of keys tracked by CLIENT TRACKING; 0 applies only the built-in limit.
    pub tracked_keys_max: usize,
    /// Seconds after which an idle client is disconnected; 0 means never.
    pub timeout_s: u64,
    /// Seconds between probes of idle connections; 0 means no probes.
    pub tcp_keepalive_s: u64,
    /// Length of the accept queue.
    pub tcp_backlog: u32,
    /// Output limit for normal clients.
    pub output_limit_normal: OutputLimit,
    /// Output limit for Pub/Sub clients.
    pub output_limit_pubsub: OutputLimit,
    /// Maximum bytes buffered for an incomplete request.
    pub query_buffer_bytes_max: u64,
    /// Maximum argument size in bytes.
    pub bulk_bytes_max: usize,
    /// Slow log limits. The threshold is in microseconds.
    pub slow_log: LogLimit,
    /// Large request log limits. The threshold is in bytes.
    pub large_request_log: LogLimit,
    /// Large reply log limits. The threshold is in bytes.
    pub large_reply_log: LogLimit,
    /// Minimum duration recorded by the latency monitor; [`Duration::MAX`] if disabled.
    pub latency_threshold: Duration,
    /// True to record per-command latency distributions.
    pub latency_tracking: bool,
    /// How long a script can run before other clients receive a BUSY error, in milliseconds.
    pub busy_reply_ms: u64,
    /// Latency percentiles reported by INFO.
    pub latency_percentiles: Vec<f64>,
    /// Enabled keyspace events (`notify-keyspace-events`).
    pub notify: Classes,
    /// Clients allowed to use DEBUG.
    pub debug_for: DebugAccess,
    /// Bytes of overhead that INFO does not report as fragmentation (`active-defrag-ignore-bytes`).
    pub fragmentation_ignored_bytes: u64,
    /// True to run in the background.
    pub daemonize: bool,
    /// True to notify the service manager when ready.
    pub tells_manager: bool,
    /// Primary to replicate from at startup.
    pub replicaof: Option<PrimaryAddress>,
    /// Idle timeout for replication links, in seconds.
    pub repl_timeout_s: u64,
    /// Minimum interval between full comparisons of a replica with its primary, in seconds; 0 disables them.
    pub repl_digest_period_s: u64,
    /// Minimum number of connected replicas required to accept writes; 0 disables the check.
    pub min_replicas_to_write: usize,
    /// A replica counts toward `min_replicas_to_write` only if it has responded within this many seconds.
    pub min_replicas_max_lag_s: u64,
}

/// A rejected setting's name, and the reason.
type InvalidSetting = (&'static str, String);

impl Config {
    /// Maximum time to wait for a peer. By the time it elapses, an unresponsive node will have been marked as
    /// failed or removed from the in-sync set.
    pub fn peer_timeout(&self) -> Duration {
        Duration::from_millis(PEER_TIMEOUTS.saturating_mul(self.cluster_node_timeout_ms.max(1)))
    }

    /// Validates settings and returns their values.
    ///
    /// # Errors
    ///
    /// Fails if a value is invalid or conflicts with another setting. The error includes the setting name and
    /// the reason.
    pub fn from_settings(settings: &RawSettings) -> Result<Config, InvalidSetting> {
        let text = |name| settings.get(name).unwrap_or_default();
        let owned = |name| text(name).to_owned();
        let yes = |name| text(name) == "yes";
        let number = |name| text(name).parse::<u64>().unwrap_or_default();
        let port = |name| u16::try_from(number(name)).unwrap_or_default();
        let size = |name| usize::try_from(number(name)).unwrap_or(usize::MAX);
        // A threshold of -1 turns a log off.
        let log_limit = |threshold, len_max| LogLimit {
            threshold: text(threshold).parse().unwrap_or(u64::MAX),
            len_max: size(len_max),
        };
        if !yes("appendonly") && !text("save").is_empty() {
            let reason = "snapshots are not supported: use appendonly yes to persist every write, or \
                 save \"\" with appendonly no to disable persistence";
            return Err(("save", reason.into()));
        }
        let announced = text("cluster-announce-ip");
        let cluster_announce_ip = match announced.parse() {
            Ok(ip) => Some(ip),
            Err(_) if announced.is_empty() => None,
            Err(_) => {
                let reason = "must be an IP address; use cluster-announce-hostname for a hostname";
                return Err(("cluster-announce-ip", reason.into()));
            }
        };
        let hostname = text("cluster-announce-hostname").parse::<Hostname>();
        let hostname = hostname.map_err(|error| ("cluster-announce-hostname", error.to_string()))?;
        if text("supervised") == "upstart" {
            return Err(("supervised", "upstart is not supported; use systemd".into()));
        }
        let replicaof = parse_replicaof(text("replicaof"))?;
        if replicaof.is_some() && yes("cluster-enabled") {
            return Err(("replicaof", "replicaof directive not allowed in cluster mode".into()));
        }
        if replicaof.is_some() && !yes("appendonly") {
            return Err(("replicaof", "a replica requires a log: appendonly must be yes".into()));
        }
        let consistency = Consistency::parse(text("consistency").as_bytes()).unwrap_or_default();
        if consistency != Consistency::One && !yes("appendonly") {
            return Err(("consistency", "persistence is disabled: appendonly must be yes".into()));
        }
        if consistency != Consistency::One && !yes("cluster-enabled") {
            return Err(("consistency", Consistency::NEEDS_CLUSTER.into()));
        }
        let tls = TlsConfig::from_settings(settings)?;
        let first = if tls.cluster || port("port") == 0 { "tls-port" } else { "port" };
        if yes("cluster-enabled") && port("cluster-port") == 0 && port(first) > PORT_WITH_BUS_MAX {
            let reason = format!(
                "with cluster-enabled, {first} must be at most {PORT_WITH_BUS_MAX} unless cluster-port is \
                 set"
            );
            return Err((first, reason));
        }
        if yes("cluster-enabled") && port(first) == 0 && !text("unixsocket").is_empty() {
            return Err(("port", "cluster mode requires a TCP port, even if unixsocket is set".into()));
        }
        if text("appenddirname").is_empty() || text("appenddirname").contains('/') {
            return Err(("appenddirname", "appenddirname can't be a path, just a dirname".into()));
        }
        Ok(Config {
            port: port("port"),
            unix_socket: Some(text("unixsocket"))
                .filter(|path| !path.is_empty())
                .map(|path| PathBuf::from(text("dir")).join(path)),
            unix_socket_mode: u32::from_str_radix(text("unixsocketperm"), 8).ok().filter(|mode| *mode != 0),
            http_port: port("http-port"),
            metrics_token: owned("metrics-token"),
            tls,
            bind: text("bind").split_whitespace().map(str::to_owned).collect(),
            protected_mode: yes("protected-mode"),
            dir: text("dir").into(),
            appendonly: yes("appendonly"),
            appenddirname: owned("appenddirname"),
            dbfilename: owned("dbfilename"),
            appendfilename: owned("appendfilename"),
            appendfsync: match text("appendfsync") {
                "always" => AppendFsync::Always,
                "no" => AppendFsync::No,
                _ => AppendFsync::EverySecond,
            },
            consistency,
            rewrite_percentage: number("auto-aof-rewrite-percentage"),
            rewrite_min_bytes: number("auto-aof-rewrite-min-size"),
            load_truncated: yes("aof-load-truncated"),
            cluster_enabled: yes("cluster-enabled"),
            cluster_config_file: owned("cluster-config-file"),
            cluster_port: port("cluster-port"),
            cluster_node_timeout_ms: number("cluster-node-timeout"),
            cluster_require_full_coverage: yes("cluster-require-full-coverage"),
            replica_priority: u32::try_from(number("replica-priority")).unwrap_or(u32::MAX),
            cluster_replica_no_failover: yes("cluster-replica-no-failover"),
            cluster_allow_replica_migration: yes("cluster-allow-replica-migration"),
            cluster_migration_barrier: size("cluster-migration-barrier"),
            cluster_machine_timeout_ms: size("cluster-machine-timeout") as u64,
            cluster_min_in_sync_copies: size("cluster-min-in-sync-copies"),
            cluster_allow_reads_when_down: yes("cluster-allow-reads-when-down"),
            cluster_allow_pubsubshard_when_down: yes("cluster-allow-pubsubshard-when-down"),
            cluster_proxy: yes("cluster-proxy") && yes("cluster-enabled"),
            databases: number(if yes("cluster-enabled") { "cluster-databases" } else { "databases" })
                as usize,
            cluster_announce_ip,
            cluster_announce_hostname: hostname,
            cluster_preferred_endpoint: match text("cluster-preferred-endpoint-type") {
                "hostname" => EndpointType::Hostname,
                "unknown-endpoint" => EndpointType::Unknown,
                _ => EndpointType::Ip,
            },
            cluster_announce_port: port("cluster-announce-port"),
            cluster_announce_tls_port: port("cluster-announce-tls-port"),
            cluster_announce_bus_port: port("cluster-announce-bus-port"),
            requirepass: owned("requirepass"),
            aclfile: Some(text("aclfile")).filter(|file| !file.is_empty()).map(PathBuf::from),
            acl_all_channels: text("acl-pubsub-default") == "allchannels",
            acllog_len_max: size("acllog-max-len"),
            maxclients: size("maxclients"),
            workers: size("io-threads"),
            logfile: owned("logfile"),
            loglevel: owned("loglevel"),
            logs_json: owned("log-format") == "json",
            pidfile: owned("pidfile"),
            maxmemory: number("maxmemory"),
            maxmemory_policy: EvictionPolicy::from_name(text("maxmemory-policy")),
            compress_from_bytes: Some(size("compression-threshold"))
                .filter(|bytes| *bytes > 0)
                .unwrap_or(usize::MAX),
            cold_values_threshold: text("cold-values-threshold").parse().ok(),
            maxmemory_samples: size("maxmemory-samples").clamp(1, 64),
            lfu_log_factor: number("lfu-log-factor") as u32,
            lfu_decay_min: number("lfu-decay-time") as u32,
            hot_keys_ratio: number("hotkeys-sample-ratio") as u32,
            tracked_keys_max: number("tracking-table-max-keys") as usize,
            timeout_s: number("timeout"),
            tcp_keepalive_s: number("tcp-keepalive"),
            tcp_backlog: number("tcp-backlog") as u32,
            output_limit_normal: OutputLimit::for_class(text("client-output-buffer-limit"), "normal"),
            output_limit_pubsub: OutputLimit::for_class(text("client-output-buffer-limit"), "pubsub"),
            query_buffer_bytes_max: number("client-query-buffer-limit"),
            bulk_bytes_max: size("proto-max-bulk-len"),
            slow_log: log_limit("slowlog-log-slower-than", "slowlog-max-len"),
            large_request_log: log_limit(
                "commandlog-request-larger-than",
                "commandlog-large-request-max-len",
            ),
            large_reply_log: log_limit("commandlog-reply-larger-than", "commandlog-large-reply-max-len"),
            latency_threshold: match number("latency-monitor-threshold") {
                0 => Duration::MAX,
                milliseconds => Duration::from_millis(milliseconds),
            },
            latency_tracking: yes("latency-tracking"),
            busy_reply_ms: number("busy-reply-threshold"),
            latency_percentiles: text("latency-tracking-info-percentiles")
                .split(' ')
                .flat_map(str::parse)
                .collect(),
            notify: Classes::parse(text("notify-keyspace-events")).unwrap_or_default(),
            debug_for: match text("enable-debug-command") {
                "no" => DebugAccess::Nobody,
                "local" => DebugAccess::Local,
                _ => DebugAccess::All,
            },
            fragmentation_ignored_bytes: number("active-defrag-ignore-bytes"),
            daemonize: yes("daemonize"),
            tells_manager: matches!(text("supervised"), "systemd" | "auto"),
            replicaof,
            repl_timeout_s: number("repl-timeout"),
            repl_digest_period_s: number("repl-digest-period"),
            min_replicas_to_write: size("min-replicas-to-write"),
            min_replicas_max_lag_s: number("min-replicas-max-lag"),
        })
    }
}

/// Returns the primary specified by `replicaof`, if any.
fn parse_replicaof(text: &str) -> Result<Option<PrimaryAddress>, (&'static str, String)> {
    let Some((host, port)) = text.split_once(' ') else { return Ok(None) };
    if host.eq_ignore_ascii_case("no") && port.eq_ignore_ascii_case("one") {
        return Ok(None);
    }
    let port = port.parse().map_err(|_| ("replicaof", "Invalid master port".to_owned()))?;
    Ok(Some(PrimaryAddress { host: host.to_owned(), port }))
}

impl EvictionPolicy {
    fn from_name(name: &str) -> EvictionPolicy {
        let by = match name.split_once('-').map_or(name, |(_, by)| by) {
            "lru" => EvictionCriterion::Lru,
            "lfu" => EvictionCriterion::Lfu,
            "random" => EvictionCriterion::Random,
            "sieve" => EvictionCriterion::Sieve,
            "ttl" => EvictionCriterion::Ttl,
            _ => EvictionCriterion::Nothing,
        };
        EvictionPolicy { volatile: name.starts_with("volatile"), by }
    }
}

impl OutputLimit {
    fn for_class(text: &str, class: &str) -> OutputLimit {
        let values: Vec<_> = text.split(' ').collect();
        let row = values.chunks(4).find(|row| row.first() == Some(&class)).unwrap_or_default();
        let number = |at: usize| row.get(at).and_then(|word| word.parse().ok()).unwrap_or_default();
        OutputLimit { hard_bytes: number(1), soft_bytes: number(2), soft_s: number(3) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_strings_into_typed_values() {
        let mut settings = RawSettings::default();
        settings.force_set("client-output-buffer-limit", &["pubsub", "2mb", "1mb", "9"]).unwrap();
        settings.force_set("maxmemory-policy", &["volatile-lfu"]).unwrap();
        let config = Config::from_settings(&settings).unwrap();
        assert_eq!(
            config.output_limit_pubsub,
            OutputLimit { hard_bytes: 2 << 20, soft_bytes: 1 << 20, soft_s: 9 }
        );
        assert_eq!(config.output_limit_normal, OutputLimit { hard_bytes: 0, soft_bytes: 0, soft_s: 0 });
        assert_eq!(config.maxmemory_policy, EvictionPolicy { volatile: true, by: EvictionCriterion::Lfu });
        assert_eq!((config.port, config.timeout_s, config.appendonly), (6_379, 0, true));
    }

    #[test]
    fn rejects_unsupported_settings() {
        for (name, value) in [
            ("appenddirname", &["a/b"][..]),
            ("cluster-announce-ip", &["node.example"]),
            ("cluster-announce-hostname", &["a_b"]),
            ("supervised", &["upstart"]),
            // Replication requires the log, and snapshots are not supported.
            ("replicaof", &["127.0.0.1", "6379"]),
            ("save", &["3600 1"]),
        ] {
            let mut settings = RawSettings::default();
            settings.force_set("appendonly", &["no"]).unwrap();
            settings.force_set(name, value).unwrap();
            assert_eq!(Config::from_settings(&settings).unwrap_err().0, name);
        }
        let mut settings = RawSettings::default();
        for (value, source) in [
            (&["127.0.0.1", "6379"][..], Ok(Some(PrimaryAddress { host: "127.0.0.1".into(), port: 6379 }))),
            (&["127.0.0.1", "70000"], Err("replicaof")),
            (&["no", "one"], Ok(None)),
        ] {
            settings.force_set("replicaof", value).unwrap();
            assert_eq!(
                Config::from_settings(&settings).map(|config| config.replicaof).map_err(|error| error.0),
                source
            );
        }
        let mut settings = RawSettings::default();
        settings.force_set("cluster-enabled", &["yes"]).unwrap();
        settings.force_set("port", &["60000"]).unwrap();
        assert_eq!(Config::from_settings(&settings).unwrap_err().0, "port");
        settings.force_set("cluster-port", &["17000"]).unwrap();
        assert!(Config::from_settings(&settings).is_ok());
    }
}
