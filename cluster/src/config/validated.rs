//! Validated settings, as typed values. Settings that do nothing in this node are not here.

use std::net::IpAddr;
use std::path::PathBuf;

use rustidocs_runtime::time::Duration;

use super::consistency::Consistency;
use super::notify::Classes;
use super::settings::Settings;
use super::tls::TlsConfig;
use crate::topology::{Hostname, Source};

/// Highest port whose bus port (plus 10,000) is a port too.
const PORT_WITH_BUS_MAX: u16 = 55_535;

/// Longest wait for another node, in node timeouts.
const PEER_TIMEOUTS: u64 = 2;

/// Fsync policy of the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AppendFsync {
    /// The log is on disk before the reply.
    Always,
    /// The log is on disk at most a second later.
    EverySecond,
    /// The operating system decides.
    No,
}

/// Choice of the keys that are evicted when memory reaches `maxmemory`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EvictionPolicy {
    /// True if only keys with a deadline may be evicted.
    pub volatile: bool,
    /// Property by which the key is chosen.
    pub by: EvictBy,
}

/// Property by which the key to evict is chosen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EvictBy {
    /// No key is evicted: writes are refused.
    Nothing,
    /// The least recently used key.
    Lru,
    /// The least frequently used key.
    Lfu,
    /// A random key.
    Random,
    /// The key with the nearest deadline.
    Ttl,
    /// The next unused key in the order of arrival (SIEVE).
    Sieve,
}

/// Limits for the unread output of a client. Beyond them the client is disconnected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OutputLimit {
    /// Bytes beyond which it is disconnected at once; 0 means no limit.
    pub hard_bytes: u64,
    /// Bytes beyond which it is disconnected after [`OutputLimit::soft_s`]; 0 means no limit.
    pub soft_bytes: u64,
    /// Time that it may stay above `soft_bytes`, seconds.
    pub soft_s: u64,
}

/// Limits of a log of commands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogLimit {
    /// Duration or size from which a command is added; [`u64::MAX`] if the log is off.
    pub threshold: u64,
    /// Most entries.
    pub len_max: usize,
}

/// Form in which clients learn the address of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EndpointType {
    /// Its IP address.
    Ip,
    /// Its hostname.
    Hostname,
    /// None: clients go on using the host that they are connected to, with another port.
    Unknown,
}

/// Clients that may use DEBUG.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DebugFor {
    /// None.
    Nobody,
    /// Clients on the same machine.
    Local,
    /// All clients.
    All,
}

/// Validated settings.
#[derive(Debug, Clone)]
pub struct Config {
    /// Port that clients connect to; 0 lets the system choose, or is none beside a port for TLS or a Unix
    /// socket.
    pub port: u16,
    /// Path of the Unix socket, if there is one.
    pub unix_socket: Option<PathBuf>,
    /// Its permissions. Without them, it is for the owner only.
    pub unix_socket_mode: Option<u32>,
    /// Port for HTTP; 0 for none.
    pub http_port: u16,
    /// A password that is good only for `/metrics`; empty for none.
    pub metrics_token: String,
    /// Encrypted connections.
    pub tls: TlsConfig,
    /// Addresses to listen on. One that begins with `-` may be missing on this machine.
    pub bind: Vec<String>,
    /// True if a node without a password serves only clients on the same machine.
    pub protected_mode: bool,
    /// Folder of all files of the node.
    pub dir: PathBuf,
    /// True if the node logs effects to disk.
    pub appendonly: bool,
    /// Name of the log's folder in `dir`.
    pub appenddirname: String,
    /// Name of the snapshot that Redis would load from `dir`.
    pub dbfilename: String,
    /// Name of the log that Redis before version 7 would load from `dir`.
    pub appendfilename: String,
    /// Fsync policy of the log.
    pub appendfsync: AppendFsync,
    /// Consistency of clients that ask for none.
    pub consistency: Consistency,
    /// Growth since the last rewrite at which a log is rewritten again, percent; 0 means never.
    pub rewrite_percentage: u64,
    /// Size below which a log is not rewritten, bytes.
    pub rewrite_min_bytes: u64,
    /// True if a log with a torn end is cut and loaded. Otherwise the node does not start.
    pub load_truncated: bool,
    /// True if the node is part of a cluster.
    pub cluster_enabled: bool,
    /// Name of the file in `dir` that stores the cluster state.
    pub cluster_config_file: String,
    /// Port of the cluster bus; 0 is `port` + 10,000.
    pub cluster_port: u16,
    /// Node timeout: a node that is silent for longer is suspected to have failed, milliseconds.
    pub cluster_node_timeout_ms: u64,
    /// True if the whole cluster is down when a slot has no owner.
    pub cluster_require_full_coverage: bool,
    /// True if the node answers reads while the cluster is down.
    pub cluster_allow_reads_when_down: bool,
    /// Rank among replicas with the same offset: the lowest is elected first. 0 means that it is never
    /// elected.
    pub replica_priority: u32,
    /// True if this replica starts a failover only by command.
    pub cluster_replica_no_failover: bool,
    /// True if this replica may move to a primary that has lost all its replicas.
    pub cluster_allow_replica_migration: bool,
    /// Replicas that the old primary must keep when this one moves.
    pub cluster_migration_barrier: usize,
    /// True if sharded channels work while the cluster is down.
    pub cluster_allow_pubsubshard_when_down: bool,
    /// True if the node forwards commands on slots of other nodes to them.
    pub cluster_proxy: bool,
    /// Number of databases: `cluster-databases` in cluster mode, otherwise `databases`.
    pub databases: usize,
    /// IP address announced to other nodes. `None` means the one that they see.
    pub cluster_announce_ip: Option<IpAddr>,
    /// Hostname announced to clients.
    pub cluster_announce_hostname: Hostname,
    /// Form in which clients learn the address of a node.
    pub cluster_preferred_endpoint: EndpointType,
    /// Port announced to others; 0 means the real one.
    pub cluster_announce_port: u16,
    /// Port for TLS announced to others; 0 means the real one.
    pub cluster_announce_tls_port: u16,
    /// Bus port announced to others; 0 means the real one.
    pub cluster_announce_bus_port: u16,
    /// The password of the default user; empty for none.
    pub requirepass: String,
    /// The file of the users, relative to `dir`.
    pub aclfile: Option<PathBuf>,
    /// True if a new user may use all channels.
    pub acl_all_channels: bool,
    /// Largest number of entries in ACL LOG.
    pub acllog_len_max: usize,
    /// Most clients connected at a time.
    pub maxclients: usize,
    /// Worker threads; 0 means one for each core but one.
    pub workers: usize,
    /// Log file of the program; empty means standard output.
    pub logfile: String,
    /// Lowest level that is logged: `debug`, `verbose`, `notice`, `warning`, `nothing`.
    pub loglevel: String,
    /// File that stores the process id while the node runs; empty means none.
    pub pidfile: String,
    /// Bytes of data beyond which the node evicts keys or refuses writes; 0 means no limit.
    pub maxmemory: u64,
    /// Choice of the keys that are evicted then.
    pub maxmemory_policy: EvictionPolicy,
    /// Length from which strings are compressed, bytes; [`usize::MAX`] if none are.
    pub compress_from_bytes: usize,
    /// Keys compared to choose one to evict.
    pub maxmemory_samples: usize,
    /// Slowness of the LFU counter: it grows more slowly with a higher factor.
    pub lfu_log_factor: u32,
    /// Minutes after which the LFU counter falls by one; 0 means never.
    pub lfu_decay_min: u32,
    /// One command in this many is counted for hot keys; 0 means none.
    pub hot_keys_ratio: u32,
    /// Largest number of keys that CLIENT TRACKING remembers; 0 leaves only the fixed bound.
    pub tracked_keys_max: usize,
    /// Seconds after which an idle client is disconnected; 0 means never.
    pub timeout_s: u64,
    /// Seconds between probes of idle connections; 0 means no probes.
    pub tcp_keepalive_s: u64,
    /// Connections that wait to be accepted.
    pub tcp_backlog: u32,
    /// Output limit of ordinary clients.
    pub output_limit_normal: OutputLimit,
    /// Output limit of clients with subscriptions.
    pub output_limit_pubsub: OutputLimit,
    /// Bytes that a client may send before its request is complete.
    pub query_buffer_bytes_max: u64,
    /// Longest argument, bytes.
    pub bulk_bytes_max: usize,
    /// Limits of the slow log. Its threshold is in microseconds.
    pub slow_log: LogLimit,
    /// Limits of the log of large requests. Its threshold is in bytes.
    pub large_request_log: LogLimit,
    /// Limits of the log of large replies. Its threshold is in bytes.
    pub large_reply_log: LogLimit,
    /// Duration from which the latency monitor records an event; [`Duration::MAX`] if it is off.
    pub latency_threshold: Duration,
    /// True if the distribution of each command's durations is recorded.
    pub latency_tracking: bool,
    /// Time after which other clients get BUSY while a script runs, milliseconds.
    pub busy_reply_ms: u64,
    /// The percentiles of these durations that INFO shows.
    pub latency_percentiles: Vec<f64>,
    /// Keyspace events that are published (`notify-keyspace-events`).
    pub notify: Classes,
    /// Clients that may use DEBUG.
    pub debug_for: DebugFor,
    /// Memory beyond the data that INFO does not report as fragmentation, bytes
    /// (`active-defrag-ignore-bytes`).
    pub fragmentation_ignored_bytes: u64,
    /// True if the program runs in the background.
    pub daemonize: bool,
    /// True if the node tells the service manager when it is ready.
    pub tells_manager: bool,
    /// Primary that the node replicates from its start.
    pub replicaof: Option<Source>,
    /// Time after which a silent replication link is closed, seconds.
    pub repl_timeout_s: u64,
    /// Least time between two comparisons of all slots of a replica with its primary, seconds; 0 means no
    /// comparison.
    pub repl_digest_period_s: u64,
    /// Replicas that must be connected for the node to accept writes; 0 means none.
    pub min_replicas_to_write: usize,
    /// Time for which such a replica may have been silent, seconds.
    pub min_replicas_max_lag_s: u64,
}

/// Refused settings: the name of one, and the reason.
type Unfit = (&'static str, String);

impl Config {
    /// Longest wait for other nodes. By then, a node that does not answer has failed or left the in-sync set.
    pub fn peer_timeout(&self) -> Duration {
        Duration::from_millis(PEER_TIMEOUTS.saturating_mul(self.cluster_node_timeout_ms.max(1)))
    }

    /// Validates settings and returns their values.
    ///
    /// # Errors
    ///
    /// A value cannot be used, alone or together with the others. The error has the name of the setting and
    /// the reason.
    pub fn of(settings: &Settings) -> Result<Config, Unfit> {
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
            let reason = "there are no snapshots: appendonly yes keeps every write, save \"\" and appendonly no keep nothing";
            return Err(("save", reason.into()));
        }
        let announced = text("cluster-announce-ip");
        let cluster_announce_ip = match announced.parse() {
            Ok(ip) => Some(ip),
            Err(_) if announced.is_empty() => None,
            Err(_) => {
                let reason = "this is an IP; a name is announced with cluster-announce-hostname";
                return Err(("cluster-announce-ip", reason.into()));
            }
        };
        let hostname = text("cluster-announce-hostname").parse::<Hostname>();
        let hostname = hostname.map_err(|error| ("cluster-announce-hostname", error.to_string()))?;
        if text("supervised") == "upstart" {
            return Err(("supervised", "upstart is not spoken to; systemd is".into()));
        }
        let replicaof = source(text("replicaof"))?;
        if replicaof.is_some() && yes("cluster-enabled") {
            return Err(("replicaof", "replicaof directive not allowed in cluster mode".into()));
        }
        if replicaof.is_some() && !yes("appendonly") {
            return Err(("replicaof", "a replica keeps a log: appendonly must be yes".into()));
        }
        let consistency = Consistency::parse(text("consistency").as_bytes()).unwrap_or_default();
        if consistency != Consistency::One && !yes("appendonly") {
            return Err((
                "consistency",
                "without a log nothing is kept on disk: appendonly must be yes".into(),
            ));
        }
        let tls = TlsConfig::of(settings)?;
        let first = if tls.cluster || port("port") == 0 { "tls-port" } else { "port" };
        if yes("cluster-enabled") && port("cluster-port") == 0 && port(first) > PORT_WITH_BUS_MAX {
            let reason = format!(
                "with cluster-enabled, {first} is at most {PORT_WITH_BUS_MAX} unless cluster-port is set"
            );
            return Err((first, reason));
        }
        if yes("cluster-enabled") && port(first) == 0 && !text("unixsocket").is_empty() {
            return Err(("port", "a node of a cluster needs a port beside its unixsocket".into()));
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
            pidfile: owned("pidfile"),
            maxmemory: number("maxmemory"),
            maxmemory_policy: EvictionPolicy::of(text("maxmemory-policy")),
            compress_from_bytes: Some(size("compression-threshold"))
                .filter(|bytes| *bytes > 0)
                .unwrap_or(usize::MAX),
            maxmemory_samples: size("maxmemory-samples").clamp(1, 64),
            lfu_log_factor: number("lfu-log-factor") as u32,
            lfu_decay_min: number("lfu-decay-time") as u32,
            hot_keys_ratio: number("hotkeys-sample-ratio") as u32,
            tracked_keys_max: number("tracking-table-max-keys") as usize,
            timeout_s: number("timeout"),
            tcp_keepalive_s: number("tcp-keepalive"),
            tcp_backlog: number("tcp-backlog") as u32,
            output_limit_normal: OutputLimit::of(text("client-output-buffer-limit"), "normal"),
            output_limit_pubsub: OutputLimit::of(text("client-output-buffer-limit"), "pubsub"),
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
                "no" => DebugFor::Nobody,
                "local" => DebugFor::Local,
                _ => DebugFor::All,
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

/// Returns the primary that `replicaof` names, if any.
fn source(text: &str) -> Result<Option<Source>, (&'static str, String)> {
    let Some((host, port)) = text.split_once(' ') else { return Ok(None) };
    if host.eq_ignore_ascii_case("no") && port.eq_ignore_ascii_case("one") {
        return Ok(None);
    }
    let port = port.parse().map_err(|_| ("replicaof", "Invalid master port".to_owned()))?;
    Ok(Some(Source { host: host.to_owned(), port }))
}

impl EvictionPolicy {
    fn of(name: &str) -> EvictionPolicy {
        let by = match name.split_once('-').map_or(name, |(_, by)| by) {
            "lru" => EvictBy::Lru,
            "lfu" => EvictBy::Lfu,
            "random" => EvictBy::Random,
            "sieve" => EvictBy::Sieve,
            "ttl" => EvictBy::Ttl,
            _ => EvictBy::Nothing,
        };
        EvictionPolicy { volatile: name.starts_with("volatile"), by }
    }
}

impl OutputLimit {
    fn of(text: &str, class: &str) -> OutputLimit {
        let words: Vec<_> = text.split(' ').collect();
        let row = words.chunks(4).find(|row| row.first() == Some(&class)).unwrap_or_default();
        let number = |at: usize| row.get(at).and_then(|word| word.parse().ok()).unwrap_or_default();
        OutputLimit { hard_bytes: number(1), soft_bytes: number(2), soft_s: number(3) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_become_values() {
        let mut settings = Settings::default();
        settings.put("client-output-buffer-limit", &["pubsub", "2mb", "1mb", "9"]).unwrap();
        settings.put("maxmemory-policy", &["volatile-lfu"]).unwrap();
        let config = Config::of(&settings).unwrap();
        assert_eq!(
            config.output_limit_pubsub,
            OutputLimit { hard_bytes: 2 << 20, soft_bytes: 1 << 20, soft_s: 9 }
        );
        assert_eq!(config.output_limit_normal, OutputLimit { hard_bytes: 0, soft_bytes: 0, soft_s: 0 });
        assert_eq!(config.maxmemory_policy, EvictionPolicy { volatile: true, by: EvictBy::Lfu });
        assert_eq!((config.port, config.timeout_s, config.appendonly), (6_379, 0, true));
    }

    #[test]
    fn what_is_not_supported_is_refused() {
        for (name, value) in [
            ("appenddirname", &["a/b"][..]),
            ("cluster-announce-ip", &["node.example"]),
            ("cluster-announce-hostname", &["a_b"]),
            ("supervised", &["upstart"]),
            // A replica keeps a log, and there are no snapshots.
            ("replicaof", &["127.0.0.1", "6379"]),
            ("save", &["3600 1"]),
        ] {
            let mut settings = Settings::default();
            settings.put("appendonly", &["no"]).unwrap();
            settings.put(name, value).unwrap();
            assert_eq!(Config::of(&settings).unwrap_err().0, name);
        }
        let mut settings = Settings::default();
        for (value, source) in [
            (&["127.0.0.1", "6379"][..], Ok(Some(Source { host: "127.0.0.1".into(), port: 6379 }))),
            (&["127.0.0.1", "70000"], Err("replicaof")),
            (&["no", "one"], Ok(None)),
        ] {
            settings.put("replicaof", value).unwrap();
            assert_eq!(Config::of(&settings).map(|config| config.replicaof).map_err(|error| error.0), source);
        }
        let mut settings = Settings::default();
        settings.put("cluster-enabled", &["yes"]).unwrap();
        settings.put("port", &["60000"]).unwrap();
        assert_eq!(Config::of(&settings).unwrap_err().0, "port");
        settings.put("cluster-port", &["17000"]).unwrap();
        assert!(Config::of(&settings).is_ok());
    }
}
