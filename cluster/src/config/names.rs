//! Every name of a setting: those of Redis 7.0, Redis 8.8 and Valkey 9.1, and our own,
//! such as `cluster-proxy`. A row also has the kind and the default, and says if CONFIG SET may change the
//! setting and if it works here.
//!
//! [`super::validated`] reads the settings that work. [`Meaning`] says what becomes of the others.
//!
//! The defaults are true for this node. They are redis-server's, except for:
//!
//! - `appendonly`: a node keeps its data.
//! - `bind`: the value in the redis.conf that is shipped with redis-server.
//! - `io-threads`: 0 means one for each core but one.
//! - `save`: a node saves no RDB files.
//! - `enable-debug-command`: DEBUG does no harm here.
//! - Settings that redis-server turns on and that are missing here.

use shared::limits::BULK_BYTES_MAX;

use super::kind::Kind::{
    self, Bool, Events, Int, Memory, OneOf, OutputLimits, Percentages, Permissions, Save, Text, Words,
};
use crate::keyspace::database::Database;

/// Time at which a setting may change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Change {
    /// CONFIG SET changes it.
    Live,
    /// Only the start of the node reads it.
    Start,
}

/// Effect of a setting in this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Meaning {
    /// The setting works.
    Works,
    /// The setting only tunes Redis, and has no effect here, for this reason. Any value is taken, and CONFIG
    /// GET gives it back, because tools of operators set it. A start mentions it in the log.
    Tuning(&'static str),
    /// The default always holds, for this reason. Another value does no harm to anybody who relies on it. A
    /// start goes on with a warning, so that configuration made for redis-server works. CONFIG SET refuses
    /// the value.
    Idle(&'static str),
    /// The default always holds, for this reason. Somebody who relies on another value could lose data or
    /// safety, so it is always refused.
    Missing(&'static str),
}

use Change::{Live, Start};
use Meaning::{Idle, Missing, Tuning, Works};

/// A setting: its name, kind, default, the time at which it may change, and its effect.
pub struct Row(pub &'static str, pub Kind, pub &'static str, pub Change, pub Meaning);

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

const FIXED_ENTRIES: &str = "an entry keeps 32 arguments of 128 bytes";
const FIXED_MIGRATION: &str = "slots move with fixed bounds";
const FIXED_FORMS: &str = "values change their representation where they do by default in redis-server";
const FREEING: &str = "large values are given back without holding up others, whatever is said";
const NO_ARRAYS: &str = "there is no array type";
const NO_CPULIST: &str = "threads are not bound to processors";
const NO_CRASH_LOG: &str = "there is no crash report";
const NO_DEFRAG: &str = "memory is not defragmented";
const NO_HZ: &str = "each periodic work has a period of its own";
const NO_IDMP: &str = "XADD has no IDMP";
const NO_OOM_SCORE: &str = "the score of the out-of-memory killer stays as the system set it";
const NO_RDB: &str = "a node saves no RDB files: the log (appendonly) keeps the data";
const NO_REPLICA_ADDRESS: &str = "a primary tells of a replica where it connects from";
const NO_SYSLOG: &str = "messages go to logfile, or to standard output";
const NO_TITLE: &str = "the process keeps its name";
const NO_KEY_PASSWORD: &str = "the files of keys have no passwords here: the rights of the file protect it";
const ONE_ADDRESS: &str =
    "clients and nodes learn the same address: cluster-announce-ip, cluster-announce-hostname";
const ONE_LOG_FORMAT: &str = "the event log has one format";
const PLAIN_TCP: &str = "connections use plain TCP or a Unix socket";
const OWN_LOG: &str = "the log has a format and file names of its own, in appenddirname";
const OWN_THREADS: &str = "every thread reads, runs and answers the requests of its connections";
const SAVES_AT_END: &str = "the node always writes its log to the end before it stops";
const SAFE_CIPHERS: &str = "only ciphers that are safe are offered, the strongest first";
const SYNC_BY_LOG: &str = "replicas are brought up to date from the files of the log";
const TLS_SESSIONS: &str = "sessions are resumed from a small cache of a fixed size";

/// Every setting, sorted by name.
#[rustfmt::skip]
pub static ROWS: &[Row] = &[
    Row("acl-pubsub-default", OneOf(&["resetchannels", "allchannels"]), "resetchannels", Live, Works),
    Row("aclfile", Text, "", Start, Works),
    Row("acllog-max-len", Int(0, I32), "128", Live, Works),
    Row("active-defrag-cycle-max", Int(0, I32), "25", Live, Tuning(NO_DEFRAG)),
    Row("active-defrag-cycle-min", Int(0, I32), "1", Live, Tuning(NO_DEFRAG)),
    Row("active-defrag-cycle-us", Int(0, I32), "500", Live, Tuning(NO_DEFRAG)),
    Row("active-defrag-ignore-bytes", Memory(i64::MAX as u64), "104857600", Live, Works),
    Row("active-defrag-max-scan-fields", Int(0, I32), "1000", Live, Tuning(NO_DEFRAG)),
    Row("active-defrag-threshold-lower", Int(0, I32), "10", Live, Tuning(NO_DEFRAG)),
    Row("active-defrag-threshold-upper", Int(0, I32), "100", Live, Tuning(NO_DEFRAG)),
    Row("active-expire-effort", Int(0, I32), "1", Live, Tuning("expired keys are removed when they are due, not by samples")),
    Row("activedefrag", Bool, "no", Live, Tuning(NO_DEFRAG)),
    Row("activerehashing", Bool, "yes", Live, Tuning("tables of keys grow in small steps with each write")),
    Row("always-show-logo", Bool, "no", Start, Tuning("there is no logo")),
    Row("aof-disable-auto-gc", Bool, "no", Live, Idle("files of the log that are not needed any more are always removed")),
    Row("aof-load-corrupt-tail-max-size", Memory(i64::MAX as u64), "0", Live, Idle("a damaged log is mended from a replica, or by rustidocs-node repair")),
    Row("aof-load-truncated", Bool, "yes", Live, Works),
    Row("aof-rewrite-incremental-fsync", Bool, "yes", Live, Tuning(OWN_LOG)),
    Row("aof-timestamp-enabled", Bool, "no", Live, Missing("the log holds no times")),
    Row("aof-use-rdb-preamble", Bool, "no", Live, Tuning(OWN_LOG)),
    Row("aof_rewrite_cpulist", Text, "", Start, Tuning(NO_CPULIST)),
    Row("appenddirname", Text, "appendonlydir", Start, Works),
    Row("appendfilename", Text, "appendonly.aof", Start, Works),
    Row("appendfsync", OneOf(&["everysec", "always", "no"]), "everysec", Live, Works),
    Row("appendonly", Bool, "yes", Start, Works),
    Row("array-slice-size", Int(0, I32), "4096", Live, Tuning(NO_ARRAYS)),
    Row("array-sparse-kmax", Int(0, I32), "10", Live, Tuning(NO_ARRAYS)),
    Row("array-sparse-kmin", Int(0, I32), "5", Live, Tuning(NO_ARRAYS)),
    Row("auto-aof-rewrite-min-size", Memory(i64::MAX as u64), "67108864", Live, Works),
    Row("auto-aof-rewrite-percentage", Int(0, I32), "100", Live, Works),
    Row("availability-zone", Text, "", Live, Works),
    Row("bgsave_cpulist", Text, "", Start, Tuning(NO_CPULIST)),
    Row("bind", Words(16), "127.0.0.1 -::1", Start, Works),
    Row("bind-source-addr", Text, "", Live, Missing("the system chooses the address that connections to other nodes leave from")),
    Row("bio_cpulist", Text, "", Start, Tuning(NO_CPULIST)),
    Row("busy-reply-threshold", Int(0, I32), "5000", Live, Works),
    Row("client-output-buffer-limit", OutputLimits, "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60", Live, Works),
    Row("client-query-buffer-limit", Memory(i64::MAX as u64), "1073741824", Live, Works),
    Row("cluster-allow-pubsubshard-when-down", Bool, "yes", Live, Works),
    Row("cluster-allow-reads-when-down", Bool, "no", Live, Works),
    Row("cluster-allow-replica-migration", Bool, "yes", Live, Works),
    Row("cluster-announce-bus-port", Int(0, 65_535), "0", Live, Works),
    Row("cluster-announce-client-ipv4", Text, "", Live, Missing(ONE_ADDRESS)),
    Row("cluster-announce-client-ipv6", Text, "", Live, Missing(ONE_ADDRESS)),
    Row("cluster-announce-client-port", Int(0, 65_535), "0", Live, Missing(ONE_ADDRESS)),
    Row("cluster-announce-client-tls-port", Int(0, 65_535), "0", Live, Missing(ONE_ADDRESS)),
    Row("cluster-announce-hostname", Text, "", Live, Works),
    Row("cluster-announce-human-nodename", Text, "", Live, Tuning("the log names nodes by their ids")),
    Row("cluster-announce-ip", Text, "", Live, Works),
    Row("cluster-announce-port", Int(0, 65_535), "0", Live, Works),
    Row("cluster-announce-tls-port", Int(0, 65_535), "0", Live, Works),
    Row("cluster-blacklist-ttl", Int(0, I32), "60", Live, Idle("a forgotten node is kept out for a fixed time")),
    Row("cluster-compatibility-sample-ratio", Int(0, 100), "0", Live, Idle("commands are not checked for cluster mode")),
    Row("cluster-config-file", Text, "nodes.conf", Start, Works),
    Row("cluster-config-save-behavior", OneOf(&["sync", "best-effort"]), "sync", Live, Idle("a node acts on a vote only when it is on its disk")),
    Row("cluster-databases", Int(1, Database::COUNT_MAX as i64), "1", Start, Works),
    Row("cluster-enabled", Bool, "no", Start, Works),
    Row("cluster-link-sendbuf-limit", Memory(i64::MAX as u64), "0", Live, Tuning("what waits for another node has a fixed bound")),
    Row("cluster-manual-failover-timeout", Int(1, I32), "5000", Live, Idle("a manual failover has a fixed time")),
    Row("cluster-migration-barrier", Int(0, I32), "1", Live, Works),
    Row("cluster-node-timeout", Int(0, i64::MAX), "15000", Live, Works),
    Row("cluster-port", Int(0, 65_535), "0", Start, Works),
    Row("cluster-preferred-endpoint-type", OneOf(&["ip", "hostname", "unknown-endpoint"]), "ip", Live, Works),
    Row("cluster-proxy", Bool, "no", Live, Works),
    Row("cluster-replica-no-failover", Bool, "no", Live, Works),
    Row("cluster-replica-validity-factor", Int(0, I32), "10", Live, Idle("a replica is elected if it holds all that was called saved, however long it was cut off")),
    Row("cluster-require-full-coverage", Bool, "yes", Live, Works),
    Row("cluster-slot-migration-handoff-max-lag-bytes", Memory(i64::MAX as u64), "1048576", Live, Tuning(FIXED_MIGRATION)),
    Row("cluster-slot-migration-log-max-len", Int(0, I32), "1000", Live, Tuning(FIXED_MIGRATION)),
    Row("cluster-slot-migration-write-pause-timeout", Int(0, I32), "10000", Live, Tuning(FIXED_MIGRATION)),
    Row("cluster-slot-stats-enabled", Bool, "no", Live, Idle("CLUSTER SLOT-STATS counts only keys; HOTKEYS finds the busy ones")),
    Row("commandlog-large-reply-max-len", Int(0, I32), "128", Live, Works),
    Row("commandlog-large-request-max-len", Int(0, I32), "128", Live, Works),
    Row("commandlog-reply-larger-than", Int(-1, i64::MAX), "1048576", Live, Works),
    Row("commandlog-request-larger-than", Int(-1, i64::MAX), "1048576", Live, Works),
    Row("compression-threshold", Memory(BULK_BYTES_MAX as u64), "0", Start, Works),
    Row("consistency", OneOf(&["one", "quorum", "all"]), "one", Live, Works),
    Row("crash-log-enabled", Bool, "no", Live, Tuning(NO_CRASH_LOG)),
    Row("crash-memcheck-enabled", Bool, "no", Live, Tuning(NO_CRASH_LOG)),
    Row("daemonize", Bool, "no", Start, Works),
    Row("databases", Int(1, Database::COUNT_MAX as i64), "16", Start, Works),
    Row("dbfilename", Text, "dump.rdb", Start, Works),
    Row("dir", Text, ".", Start, Works),
    Row("disable-thp", Bool, "no", Start, Tuning("transparent huge pages stay as the system has them")),
    Row("dual-channel-replication-enabled", Bool, "no", Live, Tuning(SYNC_BY_LOG)),
    Row("dynamic-hz", Bool, "yes", Live, Tuning(NO_HZ)),
    Row("enable-debug-command", OneOf(&["no", "yes", "local"]), "yes", Start, Works),
    Row("enable-module-command", OneOf(&["no", "yes", "local"]), "no", Start, Idle("there are no modules")),
    Row("enable-protected-configs", OneOf(&["no", "yes", "local"]), "no", Start, Idle("what is protected never changes while the node runs")),
    Row("events-per-io-thread", Int(0, I32), "2", Live, Tuning(OWN_THREADS)),
    Row("extended-redis-compatibility", Bool, "yes", Live, Tuning("replies always name Redis where Redis does")),
    Row("hash-max-listpack-entries", Memory(i64::MAX as u64), "512", Live, Tuning(FIXED_FORMS)),
    Row("hash-max-listpack-value", Memory(i64::MAX as u64), "64", Live, Tuning(FIXED_FORMS)),
    Row("hash-seed", Text, "", Start, Missing("each process has its own order of SCAN; CLUSTERSCAN goes on over a failover")),
    Row("hide-user-data-from-log", Bool, "yes", Live, Tuning(NO_CRASH_LOG)),
    Row("hll-sparse-max-bytes", Memory(i64::MAX as u64), "3000", Live, Tuning(FIXED_FORMS)),
    Row("hotkeys-sample-ratio", Int(0, 1_000_000), "0", Live, Works),
    Row("http-port", Int(0, 65_535), "0", Start, Works),
    Row("hz", Int(0, I32), "10", Live, Tuning(NO_HZ)),
    Row("ignore-warnings", Text, "", Start, Tuning("no warning can be turned off by its name")),
    Row("import-mode", Bool, "no", Live, Missing("a primary always expires and evicts keys; REPLICAOF copies another server")),
    Row("io-threads", Int(0, 128), "0", Start, Works),
    Row("io-threads-do-reads", Bool, "yes", Start, Tuning(OWN_THREADS)),
    Row("jemalloc-bg-thread", Bool, "no", Live, Tuning("the allocator has no thread of its own")),
    Row("key-load-delay", Int(-I32, I32), "0", Live, Tuning(NO_RDB)),
    Row("key-memory-histograms", Bool, "no", Live, Idle("sizes of keys are not counted by class")),
    Row("latency-monitor-threshold", Int(0, i64::MAX), "0", Live, Works),
    Row("latency-tracking", Bool, "yes", Live, Works),
    Row("latency-tracking-info-percentiles", Percentages, "50 99 99.9", Live, Works),
    Row("lazyfree-lazy-eviction", Bool, "no", Live, Tuning(FREEING)),
    Row("lazyfree-lazy-expire", Bool, "no", Live, Tuning(FREEING)),
    Row("lazyfree-lazy-server-del", Bool, "no", Live, Tuning(FREEING)),
    Row("lazyfree-lazy-user-del", Bool, "no", Live, Tuning(FREEING)),
    Row("lazyfree-lazy-user-flush", Bool, "no", Live, Tuning(FREEING)),
    Row("lfu-decay-time", Int(0, I32), "1", Live, Works),
    Row("lfu-log-factor", Int(0, I32), "10", Live, Works),
    Row("list-compress-depth", Int(0, I32), "0", Live, Tuning(FIXED_FORMS)),
    Row("list-max-listpack-size", Int(-5, I32), "-2", Live, Tuning(FIXED_FORMS)),
    Row("loading-process-events-interval-bytes", Memory(i64::MAX as u64), "2097152", Live, Tuning("clients are served when the data is loaded")),
    Row("locale-collate", Text, "", Live, Tuning("no command compares texts by a locale")),
    Row("log-format", OneOf(&["legacy", "logfmt", "json"]), "legacy", Live, Idle(ONE_LOG_FORMAT)),
    Row("log-timestamp-format", OneOf(&["legacy", "iso8601", "milliseconds"]), "iso8601", Live, Idle(ONE_LOG_FORMAT)),
    Row("logfile", Text, "", Start, Works),
    Row("loglevel", OneOf(&["debug", "verbose", "notice", "warning", "nothing"]), "notice", Live, Works),
    Row("lookahead", Int(1, I32), "16", Live, Tuning("keys are prefetched in batches of a fixed size")),
    Row("masterauth", Text, "", Live, Works),
    Row("masteruser", Text, "", Live, Works),
    Row("max-new-connections-per-cycle", Int(1, 1_000), "10", Live, Tuning(OWN_THREADS)),
    Row("max-new-tls-connections-per-cycle", Int(1, 1_000), "1", Live, Tuning(OWN_THREADS)),
    Row("maxclients", Int(1, I32), "10000", Live, Works),
    Row("maxmemory", Memory(u64::MAX), "0", Live, Works),
    Row("maxmemory-clients", Text, "0", Live, Missing("what clients take is bounded one by one: client-output-buffer-limit, client-query-buffer-limit")),
    Row("maxmemory-eviction-tenacity", Int(0, I32), "10", Live, Tuning("keys are evicted until there is room")),
    Row("maxmemory-policy", OneOf(POLICIES), "noeviction", Live, Works),
    Row("maxmemory-samples", Int(0, I32), "5", Live, Works),
    Row("metrics-token", Text, "", Live, Works),
    Row("min-io-threads-avoid-copy-reply", Int(0, I32), "7", Live, Tuning(OWN_THREADS)),
    Row("min-replicas-max-lag", Int(0, I32), "10", Live, Works),
    Row("min-replicas-to-write", Int(0, I32), "0", Live, Works),
    Row("min-string-size-avoid-copy-reply", Int(0, I32), "16384", Live, Tuning(OWN_THREADS)),
    Row("min-string-size-avoid-copy-reply-threaded", Int(0, I32), "65536", Live, Tuning(OWN_THREADS)),
    Row("mptcp", Bool, "no", Start, Idle(PLAIN_TCP)),
    Row("no-appendfsync-on-rewrite", Bool, "no", Live, Tuning("the log is synced while it is rewritten, too")),
    Row("notify-keyspace-events", Events, "", Live, Works),
    Row("oom-score-adj", OneOf(&["no", "yes", "relative", "absolute"]), "no", Live, Tuning(NO_OOM_SCORE)),
    Row("oom-score-adj-values", Words(3), "0 200 800", Live, Tuning(NO_OOM_SCORE)),
    Row("pidfile", Text, "", Start, Works),
    Row("port", Int(0, 65_535), "6379", Start, Works),
    Row("prefetch-batch-max-size", Int(0, 128), "16", Live, Tuning("keys are prefetched in batches of a fixed size")),
    Row("proc-title-template", Text, "{title} {listen-addr} {server-mode}", Live, Tuning(NO_TITLE)),
    Row("propagation-error-behavior", OneOf(&["ignore", "panic", "panic-on-replicas"]), "ignore", Live, Idle("an effect that a replica cannot take ends its link, and it begins anew")),
    Row("protected-mode", Bool, "yes", Live, Works),
    Row("proto-max-bulk-len", Memory(BULK_BYTES_MAX as u64), "536870912", Live, Works),
    Row("rdb-del-sync-files", Bool, "no", Live, Tuning(NO_RDB)),
    Row("rdb-key-save-delay", Int(-I32, I32), "0", Live, Tuning(NO_RDB)),
    Row("rdb-save-incremental-fsync", Bool, "yes", Live, Tuning(NO_RDB)),
    Row("rdb-version-check", OneOf(&["strict", "relaxed"]), "strict", Live, Tuning(NO_RDB)),
    Row("rdbchecksum", Bool, "yes", Start, Tuning(NO_RDB)),
    Row("rdbcompression", Bool, "yes", Live, Tuning(NO_RDB)),
    Row("rdma-bind", Words(16), "", Start, Tuning(PLAIN_TCP)),
    Row("rdma-completion-vector", Int(-1, 1_024), "-1", Start, Tuning(PLAIN_TCP)),
    Row("rdma-port", Int(0, 65_535), "0", Start, Missing(PLAIN_TCP)),
    Row("rdma-rx-size", Memory(i64::MAX as u64), "1048576", Start, Tuning(PLAIN_TCP)),
    Row("repl-backlog-size", Memory(i64::MAX as u64), "1048576", Live, Tuning(SYNC_BY_LOG)),
    Row("repl-backlog-ttl", Int(0, I32), "3600", Live, Tuning(SYNC_BY_LOG)),
    Row("repl-digest-period", Int(0, I32), "600", Live, Works),
    Row("repl-disable-tcp-nodelay", Bool, "no", Live, Tuning("what replicas get is sent at once")),
    Row("repl-diskless-load", OneOf(&["disabled", "on-empty-db", "swapdb"]), "disabled", Live, Tuning(SYNC_BY_LOG)),
    Row("repl-diskless-sync", Bool, "yes", Live, Tuning(SYNC_BY_LOG)),
    Row("repl-diskless-sync-delay", Int(0, I32), "5", Live, Tuning(SYNC_BY_LOG)),
    Row("repl-diskless-sync-max-replicas", Int(0, I32), "0", Live, Tuning(SYNC_BY_LOG)),
    Row("repl-mptcp", Bool, "no", Start, Idle(PLAIN_TCP)),
    Row("repl-ping-replica-period", Int(0, I32), "10", Live, Tuning("a primary speaks to its replicas several times within repl-timeout")),
    Row("repl-rdb-channel", Bool, "yes", Live, Tuning(SYNC_BY_LOG)),
    Row("repl-timeout", Int(0, I32), "60", Live, Works),
    Row("replica-announce-ip", Text, "", Live, Missing(NO_REPLICA_ADDRESS)),
    Row("replica-announce-port", Int(0, I32), "0", Live, Missing(NO_REPLICA_ADDRESS)),
    Row("replica-announced", Bool, "yes", Live, Missing(NO_REPLICA_ADDRESS)),
    Row("replica-full-sync-buffer-limit", Memory(i64::MAX as u64), "0", Live, Tuning(SYNC_BY_LOG)),
    Row("replica-ignore-disk-write-errors", Bool, "no", Live, Idle("a replica whose disk fails says so and is not counted")),
    Row("replica-ignore-maxmemory", Bool, "yes", Live, Missing("a replica holds what its primary holds and evicts nothing by itself")),
    Row("replica-lazy-flush", Bool, "no", Live, Tuning(FREEING)),
    Row("replica-priority", Int(0, I32), "100", Live, Works),
    Row("replica-read-only", Bool, "yes", Live, Missing("a replica takes writes from its primary only")),
    Row("replica-serve-stale-data", Bool, "yes", Live, Missing("a replica also answers reads while its primary is away")),
    Row("replicaof", Words(2), "", Start, Works),
    Row("requirepass", Text, "", Live, Works),
    Row("sanitize-dump-payload", OneOf(&["no", "yes", "clients"]), "yes", Live, Tuning("what RESTORE is given is always checked whole")),
    Row("save", Save, "", Live, Works),
    Row("server_cpulist", Text, "", Start, Tuning(NO_CPULIST)),
    Row("set-max-intset-entries", Int(0, I32), "512", Live, Tuning(FIXED_FORMS)),
    Row("set-max-listpack-entries", Int(0, I32), "128", Live, Tuning(FIXED_FORMS)),
    Row("set-max-listpack-value", Memory(i64::MAX as u64), "64", Live, Tuning(FIXED_FORMS)),
    Row("set-proc-title", Bool, "no", Start, Tuning(NO_TITLE)),
    Row("shutdown-on-sigint", Words(4), "default", Live, Idle(SAVES_AT_END)),
    Row("shutdown-on-sigterm", Words(4), "default", Live, Idle(SAVES_AT_END)),
    Row("shutdown-timeout", Int(0, I32), "10", Live, Idle(SAVES_AT_END)),
    Row("slot-migration-max-failover-repl-bytes", Int(-1, i64::MAX), "0", Live, Tuning(FIXED_MIGRATION)),
    Row("slowlog-entry-max-argc", Int(2, I32), "32", Live, Idle(FIXED_ENTRIES)),
    Row("slowlog-entry-max-string-len", Memory(i64::MAX as u64), "128", Live, Idle(FIXED_ENTRIES)),
    Row("slowlog-log-slower-than", Int(-1, i64::MAX), "10000", Live, Works),
    Row("slowlog-max-len", Int(0, I32), "128", Live, Works),
    Row("socket-mark-id", Int(0, I32), "0", Start, Missing("sockets are not marked")),
    Row("stop-writes-on-bgsave-error", Bool, "yes", Live, Tuning("writes are always refused while the log cannot be written")),
    Row("stream-idmp-duration", Int(1, I32), "100", Live, Tuning(NO_IDMP)),
    Row("stream-idmp-maxsize", Int(1, I32), "100", Live, Tuning(NO_IDMP)),
    Row("stream-node-max-bytes", Memory(i64::MAX as u64), "4096", Live, Tuning(FIXED_FORMS)),
    Row("stream-node-max-entries", Int(0, I32), "100", Live, Tuning(FIXED_FORMS)),
    Row("supervised", OneOf(&["upstart", "systemd", "auto", "no"]), "no", Start, Works),
    Row("syslog-enabled", Bool, "no", Start, Missing(NO_SYSLOG)),
    Row("syslog-facility", OneOf(FACILITIES), "local0", Start, Tuning(NO_SYSLOG)),
    Row("syslog-ident", Text, "redis", Start, Tuning(NO_SYSLOG)),
    Row("tcp-backlog", Int(0, I32), "511", Start, Works),
    Row("tcp-keepalive", Int(0, I32), "300", Live, Works),
    Row("timeout", Int(0, I32), "0", Live, Works),
    Row("tls-auth-clients", OneOf(&["no", "yes", "optional"]), "yes", Live, Works),
    Row("tls-auth-clients-user", OneOf(&["off", "cn", "uri"]), "off", Live, Missing("a certificate names no user: clients send AUTH")),
    Row("tls-auto-reload-interval", Int(0, I32), "0", Live, Tuning("certificates are always read anew when their files change")),
    Row("tls-ca-cert-dir", Text, "", Live, Missing("authorities are read from one file: tls-ca-cert-file")),
    Row("tls-ca-cert-file", Text, "", Live, Works),
    Row("tls-cert-file", Text, "", Live, Works),
    Row("tls-ciphers", Text, "", Live, Idle(SAFE_CIPHERS)),
    Row("tls-ciphersuites", Text, "", Live, Idle(SAFE_CIPHERS)),
    Row("tls-client-cert-file", Text, "", Live, Works),
    Row("tls-client-key-file", Text, "", Live, Works),
    Row("tls-client-key-file-pass", Text, "", Live, Missing(NO_KEY_PASSWORD)),
    Row("tls-cluster", Bool, "no", Start, Works),
    Row("tls-dh-params-file", Text, "", Live, Idle("keys are exchanged over elliptic curves only")),
    Row("tls-key-file", Text, "", Live, Works),
    Row("tls-key-file-pass", Text, "", Live, Missing(NO_KEY_PASSWORD)),
    Row("tls-port", Int(0, 65_535), "0", Start, Works),
    Row("tls-prefer-server-ciphers", Bool, "no", Live, Idle(SAFE_CIPHERS)),
    Row("tls-protocols", Text, "", Live, Works),
    Row("tls-replication", Bool, "no", Live, Works),
    Row("tls-session-cache-size", Int(0, I32), "20480", Live, Tuning(TLS_SESSIONS)),
    Row("tls-session-cache-timeout", Int(0, I32), "300", Live, Idle(TLS_SESSIONS)),
    Row("tls-session-caching", Bool, "yes", Live, Idle(TLS_SESSIONS)),
    Row("tracking-table-max-keys", Int(0, i64::MAX), "1000000", Live, Works),
    Row("unixsocket", Text, "", Start, Works),
    Row("unixsocketgroup", Text, "", Start, Missing("the socket has the group of the process, or of a folder with the setgid bit")),
    Row("unixsocketperm", Permissions, "0", Start, Works),
    Row("vset-force-single-threaded-execution", Bool, "no", Live, Tuning("there are no vector sets")),
    Row("zset-max-listpack-entries", Int(0, I32), "128", Live, Tuning(FIXED_FORMS)),
    Row("zset-max-listpack-value", Memory(i64::MAX as u64), "64", Live, Tuning(FIXED_FORMS)),
];

/// Other names, sorted, with the current name of each setting.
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

/// Settings for the tests of Redis. As there, CONFIG GET finds them by name, but not by pattern.
pub static HIDDEN: &[&str] =
    &["key-load-delay", "loading-process-events-interval-bytes", "rdb-key-save-delay"];

/// Returns the index in [`ROWS`] of a current or older name.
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
        for Row(name, kind, default, ..) in ROWS {
            let words =
                if default.is_empty() && matches!(kind, Words(_) | Save) { vec![] } else { vec![*default] };
            assert_eq!(kind.canonical(&words, default).as_deref(), Ok(*default), "{name}");
        }
    }

    #[test]
    fn older_names_lead_to_newer_ones() {
        assert!(OLDER.is_sorted_by(|a, b| a.0 < b.0));
        for (older, newer) in OLDER {
            let index = index(older).unwrap();
            assert_eq!((ROWS[index].0, super::index(newer)), (*newer, Some(index)));
            assert!(ROWS.iter().all(|row| row.0 != *older), "{older} has a row of its own");
        }
        assert_eq!(index("nosuch"), None);
    }
}
