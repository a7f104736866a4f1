//! All known settings: those of Redis 7.0, Redis 8.8 and Valkey 9.1, plus our own, such as `cluster-proxy`.
//! Each row gives the kind, the default, whether CONFIG SET can change it, and whether it is supported.
//!
//! [`super::validated`] reads the supported settings. [`SupportLevel`] describes how the rest are handled.
//!
//! The defaults reflect this node's behavior. They match redis-server's, except:
//!
//! - `appendonly`: persistence is enabled by default.
//! - `bind`: the value from redis-server's bundled redis.conf.
//! - `io-threads`: 0 means the number of cores minus one.
//! - `save`: no RDB files are written.
//! - `enable-debug-command`: DEBUG is safe to enable on this server.
//! - Unsupported settings that redis-server enables by default.

use shared::limits::IN_SYNC_COPIES_MAX;

use shared::limits::BULK_BYTES_MAX;

use super::kind::SettingKind::{
    self, Bool, Events, Int, List, Memory, MemoryOrAuto, OneOf, OutputLimits, Percentages, Permissions, Save,
    Text,
};
use crate::keyspace::database::Database;

/// When a setting can be changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mutability {
    /// Changeable with CONFIG SET.
    Live,
    /// Only read at startup.
    Start,
}

/// The level of support for a setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SupportLevel {
    /// Fully supported.
    Works,
    /// A Redis tuning setting that has no effect on this server, for the given reason. Because admin tools
    /// set it, any value is accepted and returned by CONFIG GET. A notice is logged at startup.
    Tuning(&'static str),
    /// Only the default value is supported, for the given reason. Other values are safe to ignore, so they
    /// only cause a warning at startup, which keeps redis-server configurations working. CONFIG SET rejects
    /// them.
    Idle(&'static str),
    /// Only the default value is supported, for the given reason. Other values are always rejected, because
    /// ignoring them could compromise data or security.
    Missing(&'static str),
}

use Mutability::{Live, Start};
use SupportLevel::{Idle, Missing, Tuning, Works};

/// A setting's name, kind, default, mutability and support level.
pub struct SettingSpec(pub &'static str, pub SettingKind, pub &'static str, pub Mutability, pub SupportLevel);

const I32: i64 = i32::MAX as i64;
const POLICIES: &[&str] = &[
    "volatile-lru",
    "volatile-lfu",
    "volatile-random",
    "volatile-ttl",
    "allkeys-lru",
    "allkeys-lfu",
    "allkeys-random",
    "noeviction",
    "allkeys-sieve",
];
const FACILITIES: &[&str] =
    &["user", "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7"];

const FIXED_ENTRIES: &str = "entries are limited to 32 arguments of 128 bytes";
const FIXED_MIGRATION: &str = "slot migration limits are fixed";
const FIXED_FORMS: &str = "encoding thresholds are fixed at the redis-server defaults";
const FREEING: &str = "large values are always freed without blocking other clients";
const NO_ARRAYS: &str = "the array type is not supported";
const NO_CPULIST: &str = "threads are not pinned to CPUs";
const NO_CRASH_LOG: &str = "crash reports are not generated";
const NO_DEFRAG: &str = "memory is not defragmented";
const NO_HZ: &str = "each periodic task has its own interval";
const NO_IDMP: &str = "XADD does not support the IDMP option";
const NO_OOM_SCORE: &str = "the OOM killer score is never adjusted";
const NO_RDB: &str = "data is persisted in the log (appendonly), not in RDB files";
const NO_REPLICA_ADDRESS: &str = "a primary reports the address that a replica connects from";
const NO_SYSLOG: &str = "log messages are written to logfile or standard output";
const NO_TITLE: &str = "the process title is never changed";
const NO_KEY_PASSWORD: &str = "encrypted key files are not supported; protect the key with file permissions";
const ONE_ADDRESS: &str = "the same address is announced to clients and nodes; see cluster-announce-ip and \
     cluster-announce-hostname";
const PLAIN_TCP: &str = "connections use plain TCP or a Unix socket";
const OWN_LOG: &str = "the log is stored in appenddirname with its own format and file names";
const OWN_THREADS: &str = "each thread handles both I/O and commands for its connections";
const SAVES_AT_END: &str = "the log is always flushed before shutdown";
const SAFE_CIPHERS: &str = "only secure ciphers are offered, strongest first";
const SYNC_BY_LOG: &str = "replicas catch up from the log files";
const TLS_SESSIONS: &str = "sessions are resumed from a small fixed-size cache";

/// Every setting, sorted by name.
#[rustfmt::skip]
pub static ROWS: &[SettingSpec] = &[
    SettingSpec("acl-pubsub-default", OneOf(&["resetchannels", "allchannels"]), "resetchannels", Live, Works),
    SettingSpec("aclfile", Text, "", Start, Works),
    SettingSpec("acllog-max-len", Int(0, I32), "128", Live, Works),
    SettingSpec("active-defrag-cycle-max", Int(0, I32), "25", Live, Tuning(NO_DEFRAG)),
    SettingSpec("active-defrag-cycle-min", Int(0, I32), "1", Live, Tuning(NO_DEFRAG)),
    SettingSpec("active-defrag-cycle-us", Int(0, I32), "500", Live, Tuning(NO_DEFRAG)),
    SettingSpec("active-defrag-ignore-bytes", Memory(i64::MAX as u64), "104857600", Live, Works),
    SettingSpec("active-defrag-max-scan-fields", Int(0, I32), "1000", Live, Tuning(NO_DEFRAG)),
    SettingSpec("active-defrag-threshold-lower", Int(0, I32), "10", Live, Tuning(NO_DEFRAG)),
    SettingSpec("active-defrag-threshold-upper", Int(0, I32), "100", Live, Tuning(NO_DEFRAG)),
    SettingSpec("active-expire-effort", Int(0, I32), "1", Live, Tuning("expired keys are removed when they are due, not by sampling")),
    SettingSpec("activedefrag", Bool, "no", Live, Tuning(NO_DEFRAG)),
    SettingSpec("activerehashing", Bool, "yes", Live, Tuning("hash tables grow incrementally with each write")),
    SettingSpec("always-show-logo", Bool, "no", Start, Tuning("no logo is printed at startup")),
    SettingSpec("aof-disable-auto-gc", Bool, "no", Live, Idle("obsolete log files are always removed")),
    SettingSpec("aof-load-corrupt-tail-max-size", Memory(i64::MAX as u64), "0", Live, Idle("a damaged log is repaired from a replica, or by rustidocs-node repair")),
    SettingSpec("aof-load-truncated", Bool, "yes", Live, Works),
    SettingSpec("aof-rewrite-incremental-fsync", Bool, "yes", Live, Tuning(OWN_LOG)),
    SettingSpec("aof-timestamp-enabled", Bool, "no", Live, Missing("the log has no timestamps")),
    SettingSpec("aof-use-rdb-preamble", Bool, "no", Live, Tuning(OWN_LOG)),
    SettingSpec("aof_rewrite_cpulist", Text, "", Start, Tuning(NO_CPULIST)),
    SettingSpec("appenddirname", Text, "appendonlydir", Start, Works),
    SettingSpec("appendfilename", Text, "appendonly.aof", Start, Works),
    SettingSpec("appendfsync", OneOf(&["everysec", "always", "no"]), "everysec", Live, Works),
    SettingSpec("appendonly", Bool, "yes", Start, Works),
    SettingSpec("array-slice-size", Int(0, I32), "4096", Live, Tuning(NO_ARRAYS)),
    SettingSpec("array-sparse-kmax", Int(0, I32), "10", Live, Tuning(NO_ARRAYS)),
    SettingSpec("array-sparse-kmin", Int(0, I32), "5", Live, Tuning(NO_ARRAYS)),
    SettingSpec("auto-aof-rewrite-min-size", Memory(i64::MAX as u64), "67108864", Live, Works),
    SettingSpec("auto-aof-rewrite-percentage", Int(0, I32), "100", Live, Works),
    SettingSpec("availability-zone", Text, "", Live, Works),
    SettingSpec("bgsave_cpulist", Text, "", Start, Tuning(NO_CPULIST)),
    SettingSpec("bind", List(16), "127.0.0.1 -::1", Start, Works),
    SettingSpec("bind-source-addr", Text, "", Live, Missing("the OS chooses the source address for connections to other nodes")),
    SettingSpec("bio_cpulist", Text, "", Start, Tuning(NO_CPULIST)),
    SettingSpec("busy-reply-threshold", Int(0, I32), "5000", Live, Works),
    SettingSpec("client-output-buffer-limit", OutputLimits, "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60", Live, Works),
    SettingSpec("client-query-buffer-limit", Memory(i64::MAX as u64), "1073741824", Live, Works),
    SettingSpec("cluster-allow-pubsubshard-when-down", Bool, "yes", Live, Works),
    SettingSpec("cluster-allow-reads-when-down", Bool, "no", Live, Works),
    SettingSpec("cluster-allow-replica-migration", Bool, "yes", Live, Works),
    SettingSpec("cluster-announce-bus-port", Int(0, 65_535), "0", Live, Works),
    SettingSpec("cluster-announce-client-ipv4", Text, "", Live, Missing(ONE_ADDRESS)),
    SettingSpec("cluster-announce-client-ipv6", Text, "", Live, Missing(ONE_ADDRESS)),
    SettingSpec("cluster-announce-client-port", Int(0, 65_535), "0", Live, Missing(ONE_ADDRESS)),
    SettingSpec("cluster-announce-client-tls-port", Int(0, 65_535), "0", Live, Missing(ONE_ADDRESS)),
    SettingSpec("cluster-announce-hostname", Text, "", Live, Works),
    SettingSpec("cluster-announce-human-nodename", Text, "", Live, Tuning("log messages identify nodes by ID")),
    SettingSpec("cluster-announce-ip", Text, "", Live, Works),
    SettingSpec("cluster-announce-port", Int(0, 65_535), "0", Live, Works),
    SettingSpec("cluster-announce-tls-port", Int(0, 65_535), "0", Live, Works),
    SettingSpec("cluster-blacklist-ttl", Int(0, I32), "60", Live, Idle("a forgotten node is banned for a fixed time")),
    SettingSpec("cluster-compatibility-sample-ratio", Int(0, 100), "0", Live, Idle("commands are not checked for cluster compatibility")),
    SettingSpec("cluster-config-file", Text, "nodes.conf", Start, Works),
    SettingSpec("cluster-config-save-behavior", OneOf(&["sync", "best-effort"]), "sync", Live, Idle("votes are always synced to disk before they take effect")),
    SettingSpec("cluster-databases", Int(1, Database::COUNT_MAX as i64), "1", Start, Works),
    SettingSpec("cluster-enabled", Bool, "no", Start, Works),
    SettingSpec("cluster-link-sendbuf-limit", Memory(i64::MAX as u64), "0", Live, Tuning("the send buffer for each peer has a fixed limit")),
    SettingSpec("cluster-machine-timeout", Int(0, i64::MAX), "600000", Live, Works),
    SettingSpec("cluster-manual-failover-timeout", Int(1, I32), "5000", Live, Idle("a manual failover has a fixed timeout")),
    SettingSpec("cluster-migration-barrier", Int(0, I32), "1", Live, Works),
    SettingSpec("cluster-min-in-sync-copies", Int(1, IN_SYNC_COPIES_MAX as i64), "1", Live, Works),
    SettingSpec("cluster-node-timeout", Int(0, i64::MAX), "15000", Live, Works),
    SettingSpec("cluster-port", Int(0, 65_535), "0", Start, Works),
    SettingSpec("cluster-preferred-endpoint-type", OneOf(&["ip", "hostname", "unknown-endpoint"]), "ip", Live, Works),
    SettingSpec("cluster-proxy", Bool, "no", Live, Works),
    SettingSpec("cluster-replica-no-failover", Bool, "no", Live, Works),
    SettingSpec("cluster-replica-validity-factor", Int(0, I32), "10", Live, Idle("any replica with all saved writes can be elected, however long it was disconnected")),
    SettingSpec("cluster-require-full-coverage", Bool, "yes", Live, Works),
    SettingSpec("cluster-slot-migration-handoff-max-lag-bytes", Memory(i64::MAX as u64), "1048576", Live, Tuning(FIXED_MIGRATION)),
    SettingSpec("cluster-slot-migration-log-max-len", Int(0, I32), "1000", Live, Tuning(FIXED_MIGRATION)),
    SettingSpec("cluster-slot-migration-write-pause-timeout", Int(0, I32), "10000", Live, Tuning(FIXED_MIGRATION)),
    SettingSpec("cluster-slot-stats-enabled", Bool, "no", Live, Idle("CLUSTER SLOT-STATS only reports key counts; use HOTKEYS to find hot keys")),
    SettingSpec("cold-values-threshold", MemoryOrAuto, "auto", Live, Works),
    SettingSpec("commandlog-large-reply-max-len", Int(0, I32), "128", Live, Works),
    SettingSpec("commandlog-large-request-max-len", Int(0, I32), "128", Live, Works),
    SettingSpec("commandlog-reply-larger-than", Int(-1, i64::MAX), "1048576", Live, Works),
    SettingSpec("commandlog-request-larger-than", Int(-1, i64::MAX), "1048576", Live, Works),
    SettingSpec("compression-threshold", Memory(BULK_BYTES_MAX as u64), "0", Start, Works),
    SettingSpec("consistency", OneOf(&["one", "quorum", "all"]), "one", Live, Works),
    SettingSpec("crash-log-enabled", Bool, "no", Live, Tuning(NO_CRASH_LOG)),
    SettingSpec("crash-memcheck-enabled", Bool, "no", Live, Tuning(NO_CRASH_LOG)),
    SettingSpec("daemonize", Bool, "no", Start, Works),
    SettingSpec("databases", Int(1, Database::COUNT_MAX as i64), "16", Start, Works),
    SettingSpec("dbfilename", Text, "dump.rdb", Start, Works),
    SettingSpec("dir", Text, ".", Start, Works),
    SettingSpec("disable-thp", Bool, "no", Start, Tuning("the system's transparent huge pages setting is left unchanged")),
    SettingSpec("dual-channel-replication-enabled", Bool, "no", Live, Tuning(SYNC_BY_LOG)),
    SettingSpec("dynamic-hz", Bool, "yes", Live, Tuning(NO_HZ)),
    SettingSpec("enable-debug-command", OneOf(&["no", "yes", "local"]), "yes", Start, Works),
    SettingSpec("enable-module-command", OneOf(&["no", "yes", "local"]), "no", Start, Idle("modules are not supported")),
    SettingSpec("enable-protected-configs", OneOf(&["no", "yes", "local"]), "no", Start, Idle("protected settings cannot be changed at runtime")),
    SettingSpec("events-per-io-thread", Int(0, I32), "2", Live, Tuning(OWN_THREADS)),
    SettingSpec("extended-redis-compatibility", Bool, "yes", Live, Tuning("Redis-compatible replies always use the name Redis")),
    SettingSpec("hash-max-listpack-entries", Memory(i64::MAX as u64), "512", Live, Tuning(FIXED_FORMS)),
    SettingSpec("hash-max-listpack-value", Memory(i64::MAX as u64), "64", Live, Tuning(FIXED_FORMS)),
    SettingSpec("hash-seed", Text, "", Start, Missing("SCAN order differs per process; use CLUSTERSCAN to continue across a failover")),
    SettingSpec("hide-user-data-from-log", Bool, "yes", Live, Tuning(NO_CRASH_LOG)),
    SettingSpec("hll-sparse-max-bytes", Memory(i64::MAX as u64), "3000", Live, Tuning(FIXED_FORMS)),
    SettingSpec("hotkeys-sample-ratio", Int(0, 1_000_000), "0", Live, Works),
    SettingSpec("http-port", Int(0, 65_535), "0", Start, Works),
    SettingSpec("hz", Int(0, I32), "10", Live, Tuning(NO_HZ)),
    SettingSpec("ignore-warnings", Text, "", Start, Tuning("warnings cannot be disabled individually")),
    SettingSpec("import-mode", Bool, "no", Live, Missing("a primary always expires and evicts keys; use REPLICAOF to import from another server")),
    SettingSpec("io-threads", Int(0, 128), "0", Start, Works),
    SettingSpec("io-threads-do-reads", Bool, "yes", Start, Tuning(OWN_THREADS)),
    SettingSpec("jemalloc-bg-thread", Bool, "yes", Live, Tuning("the allocator always uses background threads")),
    SettingSpec("key-load-delay", Int(-I32, I32), "0", Live, Tuning(NO_RDB)),
    SettingSpec("key-memory-histograms", Bool, "no", Live, Idle("key size histograms are not collected")),
    SettingSpec("latency-monitor-threshold", Int(0, i64::MAX), "0", Live, Works),
    SettingSpec("latency-tracking", Bool, "yes", Live, Works),
    SettingSpec("latency-tracking-info-percentiles", Percentages, "50 99 99.9", Live, Works),
    SettingSpec("lazyfree-lazy-eviction", Bool, "no", Live, Tuning(FREEING)),
    SettingSpec("lazyfree-lazy-expire", Bool, "no", Live, Tuning(FREEING)),
    SettingSpec("lazyfree-lazy-server-del", Bool, "no", Live, Tuning(FREEING)),
    SettingSpec("lazyfree-lazy-user-del", Bool, "no", Live, Tuning(FREEING)),
    SettingSpec("lazyfree-lazy-user-flush", Bool, "no", Live, Tuning(FREEING)),
    SettingSpec("lfu-decay-time", Int(0, I32), "1", Live, Works),
    SettingSpec("lfu-log-factor", Int(0, I32), "10", Live, Works),
    SettingSpec("list-compress-depth", Int(0, I32), "0", Live, Tuning(FIXED_FORMS)),
    SettingSpec("list-max-listpack-size", Int(-5, I32), "-2", Live, Tuning(FIXED_FORMS)),
    SettingSpec("loading-process-events-interval-bytes", Memory(i64::MAX as u64), "2097152", Live, Tuning("clients are served only after the data is loaded")),
    SettingSpec("locale-collate", Text, "", Live, Tuning("string comparisons do not depend on the locale")),
    SettingSpec("log-format", OneOf(&["legacy", "json"]), "legacy", Start, Works),
    SettingSpec("log-timestamp-format", OneOf(&["legacy", "iso8601", "milliseconds"]), "iso8601", Live, Idle("log timestamps are always in RFC 3339 format")),
    SettingSpec("logfile", Text, "", Start, Works),
    SettingSpec("loglevel", OneOf(&["debug", "verbose", "notice", "warning", "nothing"]), "notice", Live, Works),
    SettingSpec("lookahead", Int(1, I32), "16", Live, Tuning("keys are prefetched in fixed-size batches")),
    SettingSpec("masterauth", Text, "", Live, Works),
    SettingSpec("masteruser", Text, "", Live, Works),
    SettingSpec("max-new-connections-per-cycle", Int(1, 1_000), "10", Live, Tuning(OWN_THREADS)),
    SettingSpec("max-new-tls-connections-per-cycle", Int(1, 1_000), "1", Live, Tuning(OWN_THREADS)),
    SettingSpec("maxclients", Int(1, I32), "10000", Live, Works),
    SettingSpec("maxmemory", Memory(u64::MAX), "0", Live, Works),
    SettingSpec("maxmemory-clients", Text, "0", Live, Missing("memory is limited per client; see client-output-buffer-limit and client-query-buffer-limit")),
    SettingSpec("maxmemory-eviction-tenacity", Int(0, I32), "10", Live, Tuning("eviction always continues until enough memory is free")),
    SettingSpec("maxmemory-policy", OneOf(POLICIES), "noeviction", Live, Works),
    SettingSpec("maxmemory-samples", Int(0, I32), "5", Live, Works),
    SettingSpec("metrics-token", Text, "", Live, Works),
    SettingSpec("min-io-threads-avoid-copy-reply", Int(0, I32), "7", Live, Tuning(OWN_THREADS)),
    SettingSpec("min-replicas-max-lag", Int(0, I32), "10", Live, Works),
    SettingSpec("min-replicas-to-write", Int(0, I32), "0", Live, Works),
    SettingSpec("min-string-size-avoid-copy-reply", Int(0, I32), "16384", Live, Tuning(OWN_THREADS)),
    SettingSpec("min-string-size-avoid-copy-reply-threaded", Int(0, I32), "65536", Live, Tuning(OWN_THREADS)),
    SettingSpec("mptcp", Bool, "no", Start, Idle(PLAIN_TCP)),
    SettingSpec("no-appendfsync-on-rewrite", Bool, "no", Live, Tuning("the log is still synced to disk during a rewrite")),
    SettingSpec("notify-keyspace-events", Events, "", Live, Works),
    SettingSpec("oom-score-adj", OneOf(&["no", "yes", "relative", "absolute"]), "no", Live, Tuning(NO_OOM_SCORE)),
    SettingSpec("oom-score-adj-values", List(3), "0 200 800", Live, Tuning(NO_OOM_SCORE)),
    SettingSpec("pidfile", Text, "", Start, Works),
    SettingSpec("port", Int(0, 65_535), "6379", Start, Works),
    SettingSpec("prefetch-batch-max-size", Int(0, 128), "16", Live, Tuning("keys are prefetched in fixed-size batches")),
    SettingSpec("proc-title-template", Text, "{title} {listen-addr} {server-mode}", Live, Tuning(NO_TITLE)),
    SettingSpec("propagation-error-behavior", OneOf(&["ignore", "panic", "panic-on-replicas"]), "ignore", Live, Idle("a replica that cannot apply a write disconnects and resyncs")),
    SettingSpec("protected-mode", Bool, "yes", Live, Works),
    SettingSpec("proto-max-bulk-len", Memory(BULK_BYTES_MAX as u64), "536870912", Live, Works),
    SettingSpec("rdb-del-sync-files", Bool, "no", Live, Tuning(NO_RDB)),
    SettingSpec("rdb-key-save-delay", Int(-I32, I32), "0", Live, Tuning(NO_RDB)),
    SettingSpec("rdb-save-incremental-fsync", Bool, "yes", Live, Tuning(NO_RDB)),
    SettingSpec("rdb-version-check", OneOf(&["strict", "relaxed"]), "strict", Live, Tuning(NO_RDB)),
    SettingSpec("rdbchecksum", Bool, "yes", Start, Tuning(NO_RDB)),
    SettingSpec("rdbcompression", Bool, "yes", Live, Tuning(NO_RDB)),
    SettingSpec("rdma-bind", List(16), "", Start, Tuning(PLAIN_TCP)),
    SettingSpec("rdma-completion-vector", Int(-1, 1_024), "-1", Start, Tuning(PLAIN_TCP)),
    SettingSpec("rdma-port", Int(0, 65_535), "0", Start, Missing(PLAIN_TCP)),
    SettingSpec("rdma-rx-size", Memory(i64::MAX as u64), "1048576", Start, Tuning(PLAIN_TCP)),
    SettingSpec("repl-backlog-size", Memory(i64::MAX as u64), "1048576", Live, Tuning(SYNC_BY_LOG)),
    SettingSpec("repl-backlog-ttl", Int(0, I32), "3600", Live, Tuning(SYNC_BY_LOG)),
    SettingSpec("repl-digest-period", Int(0, I32), "600", Live, Works),
    SettingSpec("repl-disable-tcp-nodelay", Bool, "no", Live, Tuning("replication data is always sent immediately")),
    SettingSpec("repl-diskless-load", OneOf(&["disabled", "on-empty-db", "swapdb"]), "disabled", Live, Tuning(SYNC_BY_LOG)),
    SettingSpec("repl-diskless-sync", Bool, "yes", Live, Tuning(SYNC_BY_LOG)),
    SettingSpec("repl-diskless-sync-delay", Int(0, I32), "5", Live, Tuning(SYNC_BY_LOG)),
    SettingSpec("repl-diskless-sync-max-replicas", Int(0, I32), "0", Live, Tuning(SYNC_BY_LOG)),
    SettingSpec("repl-mptcp", Bool, "no", Start, Idle(PLAIN_TCP)),
    SettingSpec("repl-ping-replica-period", Int(0, I32), "10", Live, Tuning("a primary pings its replicas several times within repl-timeout")),
    SettingSpec("repl-rdb-channel", Bool, "yes", Live, Tuning(SYNC_BY_LOG)),
    SettingSpec("repl-timeout", Int(0, I32), "60", Live, Works),
    SettingSpec("replica-announce-ip", Text, "", Live, Missing(NO_REPLICA_ADDRESS)),
    SettingSpec("replica-announce-port", Int(0, I32), "0", Live, Missing(NO_REPLICA_ADDRESS)),
    SettingSpec("replica-announced", Bool, "yes", Live, Missing(NO_REPLICA_ADDRESS)),
    SettingSpec("replica-full-sync-buffer-limit", Memory(i64::MAX as u64), "0", Live, Tuning(SYNC_BY_LOG)),
    SettingSpec("replica-ignore-disk-write-errors", Bool, "no", Live, Idle("a replica always reports disk errors and then no longer counts as a healthy replica")),
    SettingSpec("replica-ignore-maxmemory", Bool, "yes", Live, Missing("a replica mirrors its primary and never evicts keys itself")),
    SettingSpec("replica-lazy-flush", Bool, "no", Live, Tuning(FREEING)),
    SettingSpec("replica-priority", Int(0, I32), "100", Live, Works),
    SettingSpec("replica-read-only", Bool, "yes", Live, Missing("a replica accepts writes from its primary only")),
    SettingSpec("replica-serve-stale-data", Bool, "yes", Live, Missing("a replica keeps serving reads while its primary is unavailable")),
    SettingSpec("replicaof", List(2), "", Start, Works),
    SettingSpec("requirepass", Text, "", Live, Works),
    SettingSpec("sanitize-dump-payload", OneOf(&["no", "yes", "clients"]), "yes", Live, Tuning("RESTORE payloads are always fully validated")),
    SettingSpec("save", Save, "", Live, Works),
    SettingSpec("server_cpulist", Text, "", Start, Tuning(NO_CPULIST)),
    SettingSpec("set-max-intset-entries", Int(0, I32), "512", Live, Tuning(FIXED_FORMS)),
    SettingSpec("set-max-listpack-entries", Int(0, I32), "128", Live, Tuning(FIXED_FORMS)),
    SettingSpec("set-max-listpack-value", Memory(i64::MAX as u64), "64", Live, Tuning(FIXED_FORMS)),
    SettingSpec("set-proc-title", Bool, "no", Start, Tuning(NO_TITLE)),
    SettingSpec("shutdown-on-sigint", List(4), "default", Live, Idle(SAVES_AT_END)),
    SettingSpec("shutdown-on-sigterm", List(4), "default", Live, Idle(SAVES_AT_END)),
    SettingSpec("shutdown-timeout", Int(0, I32), "10", Live, Idle(SAVES_AT_END)),
    SettingSpec("slot-migration-max-failover-repl-bytes", Int(-1, i64::MAX), "0", Live, Tuning(FIXED_MIGRATION)),
    SettingSpec("slowlog-entry-max-argc", Int(2, I32), "32", Live, Idle(FIXED_ENTRIES)),
    SettingSpec("slowlog-entry-max-string-len", Memory(i64::MAX as u64), "128", Live, Idle(FIXED_ENTRIES)),
    SettingSpec("slowlog-log-slower-than", Int(-1, i64::MAX), "10000", Live, Works),
    SettingSpec("slowlog-max-len", Int(0, I32), "128", Live, Works),
    SettingSpec("socket-mark-id", Int(0, I32), "0", Start, Missing("socket marking is not supported")),
    SettingSpec("stop-writes-on-bgsave-error", Bool, "yes", Live, Tuning("writes are always rejected while the log is not writable")),
    SettingSpec("stream-idmp-duration", Int(1, I32), "100", Live, Tuning(NO_IDMP)),
    SettingSpec("stream-idmp-maxsize", Int(1, I32), "100", Live, Tuning(NO_IDMP)),
    SettingSpec("stream-node-max-bytes", Memory(i64::MAX as u64), "4096", Live, Tuning(FIXED_FORMS)),
    SettingSpec("stream-node-max-entries", Int(0, I32), "100", Live, Tuning(FIXED_FORMS)),
    SettingSpec("supervised", OneOf(&["upstart", "systemd", "auto", "no"]), "no", Start, Works),
    SettingSpec("syslog-enabled", Bool, "no", Start, Missing(NO_SYSLOG)),
    SettingSpec("syslog-facility", OneOf(FACILITIES), "local0", Start, Tuning(NO_SYSLOG)),
    SettingSpec("syslog-ident", Text, "redis", Start, Tuning(NO_SYSLOG)),
    SettingSpec("tcp-backlog", Int(0, I32), "511", Start, Works),
    SettingSpec("tcp-keepalive", Int(0, I32), "300", Live, Works),
    SettingSpec("timeout", Int(0, I32), "0", Live, Works),
    SettingSpec("tls-auth-clients", OneOf(&["no", "yes", "optional"]), "yes", Live, Works),
    SettingSpec("tls-auth-clients-user", OneOf(&["off", "cn", "uri"]), "off", Live, Missing("certificates are not mapped to users; clients must send AUTH")),
    SettingSpec("tls-auto-reload-interval", Int(0, I32), "0", Live, Tuning("certificates are always reloaded when their files change")),
    SettingSpec("tls-ca-cert-dir", Text, "", Live, Missing("CA certificates are only read from tls-ca-cert-file")),
    SettingSpec("tls-ca-cert-file", Text, "", Live, Works),
    SettingSpec("tls-cert-file", Text, "", Live, Works),
    SettingSpec("tls-ciphers", Text, "", Live, Idle(SAFE_CIPHERS)),
    SettingSpec("tls-ciphersuites", Text, "", Live, Idle(SAFE_CIPHERS)),
    SettingSpec("tls-client-cert-file", Text, "", Live, Works),
    SettingSpec("tls-client-key-file", Text, "", Live, Works),
    SettingSpec("tls-client-key-file-pass", Text, "", Live, Missing(NO_KEY_PASSWORD)),
    SettingSpec("tls-cluster", Bool, "no", Start, Works),
    SettingSpec("tls-dh-params-file", Text, "", Live, Idle("only elliptic-curve key exchange is supported")),
    SettingSpec("tls-key-file", Text, "", Live, Works),
    SettingSpec("tls-key-file-pass", Text, "", Live, Missing(NO_KEY_PASSWORD)),
    SettingSpec("tls-port", Int(0, 65_535), "0", Start, Works),
    SettingSpec("tls-prefer-server-ciphers", Bool, "no", Live, Idle(SAFE_CIPHERS)),
    SettingSpec("tls-protocols", Text, "", Live, Works),
    SettingSpec("tls-replication", Bool, "no", Live, Works),
    SettingSpec("tls-session-cache-size", Int(0, I32), "20480", Live, Tuning(TLS_SESSIONS)),
    SettingSpec("tls-session-cache-timeout", Int(0, I32), "300", Live, Idle(TLS_SESSIONS)),
    SettingSpec("tls-session-caching", Bool, "yes", Live, Idle(TLS_SESSIONS)),
    SettingSpec("tracking-table-max-keys", Int(0, i64::MAX), "1000000", Live, Works),
    SettingSpec("unixsocket", Text, "", Start, Works),
    SettingSpec("unixsocketgroup", Text, "", Start, Missing("the socket inherits its group from the process, or from its directory if the setgid bit is set")),
    SettingSpec("unixsocketperm", Permissions, "0", Start, Works),
    SettingSpec("vset-force-single-threaded-execution", Bool, "no", Live, Tuning("vector sets are not supported")),
    SettingSpec("zset-max-listpack-entries", Int(0, I32), "128", Live, Tuning(FIXED_FORMS)),
    SettingSpec("zset-max-listpack-value", Memory(i64::MAX as u64), "64", Live, Tuning(FIXED_FORMS)),
];

/// Sorted aliases, each with the setting's current name.
pub static OLDER: &[(&str, &str)] = &[
    ("aof-rewrite-cpulist", "aof_rewrite_cpulist"),
    ("bgsave-cpulist", "bgsave_cpulist"),
    ("bio-cpulist", "bio_cpulist"),
    ("cluster-slave-no-failover", "cluster-replica-no-failover"),
    ("cluster-slave-validity-factor", "cluster-replica-validity-factor"),
    ("commandlog-execution-slower-than", "slowlog-log-slower-than"),
    ("commandlog-slow-execution-max-len", "slowlog-max-len"),
    ("hash-max-ziplist-entries", "hash-max-listpack-entries"),
    ("hash-max-ziplist-value", "hash-max-listpack-value"),
    ("list-max-ziplist-size", "list-max-listpack-size"),
    ("lua-time-limit", "busy-reply-threshold"),
    ("min-slaves-max-lag", "min-replicas-max-lag"),
    ("min-slaves-to-write", "min-replicas-to-write"),
    ("primaryauth", "masterauth"),
    ("primaryuser", "masteruser"),
    ("repl-ping-slave-period", "repl-ping-replica-period"),
    ("server-cpulist", "server_cpulist"),
    ("slave-announce-ip", "replica-announce-ip"),
    ("slave-announce-port", "replica-announce-port"),
    ("slave-ignore-maxmemory", "replica-ignore-maxmemory"),
    ("slave-lazy-flush", "replica-lazy-flush"),
    ("slave-priority", "replica-priority"),
    ("slave-read-only", "replica-read-only"),
    ("slave-serve-stale-data", "replica-serve-stale-data"),
    ("slaveof", "replicaof"),
    ("zset-max-ziplist-entries", "zset-max-listpack-entries"),
    ("zset-max-ziplist-value", "zset-max-listpack-value"),
];

/// Hidden settings used by the Redis test suite. As in Redis, CONFIG GET returns them only when they are
/// requested by exact name.
pub static HIDDEN: &[&str] =
    &["key-load-delay", "loading-process-events-interval-bytes", "rdb-key-save-delay"];

/// Returns the index in [`ROWS`] of a name or alias.
pub fn index(name: &str) -> Option<usize> {
    let name = OLDER.binary_search_by(|(older, _)| older.cmp(&name)).map_or(name, |at| OLDER[at].1);
    ROWS.binary_search_by(|row| row.0.cmp(name)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_sorted_and_defaults_are_canonical() {
        assert!(ROWS.is_sorted_by(|a, b| a.0 < b.0));
        for SettingSpec(name, kind, default, ..) in ROWS {
            let message =
                if default.is_empty() && matches!(kind, List(_) | Save) { vec![] } else { vec![*default] };
            assert_eq!(kind.canonicalize(&message, default).as_deref(), Ok(*default), "{name}");
        }
    }

    #[test]
    fn aliases_resolve_to_current_names() {
        assert!(OLDER.is_sorted_by(|a, b| a.0 < b.0));
        for (older, newer) in OLDER {
            let index = index(older).unwrap();
            assert_eq!((ROWS[index].0, super::index(newer)), (*newer, Some(index)));
            assert!(ROWS.iter().all(|row| row.0 != *older), "{older} has a row of its own");
        }
        assert_eq!(index("nosuch"), None);
    }
}
