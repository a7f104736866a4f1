//! Checks that every setting either takes effect or is reported as unsupported for the given value.
//!
//! Each setting is tested either in this file or in the test file listed next to its name.

use std::fs;
use std::path::Path;
use std::process::Command;

use cluster::config::kind::SettingKind;
use cluster::config::names::{Mutability, ROWS, SettingSpec, SupportLevel};
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{BlockingConnection, TestDir, TestNode, binary, ports, wait};

use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// The file that tests each setting. The file must mention the setting.
#[rustfmt::skip]
const SHOWN: &[(&str, &str)] = &[
    ("acl-pubsub-default", "tests/node/connections/users.rs"),
    ("aclfile", "tests/node/connections/users.rs"),
    ("acllog-max-len", "tests/node/connections/users.rs"),
    ("active-defrag-ignore-bytes", "tests/node/operations/settings.rs"),
    ("aof-load-truncated", "tests/node/durability/recovery.rs"),
    ("appenddirname", "tests/node/operations/settings.rs"),
    ("appendfilename", "tests/node/interop/from_redis.rs"),
    ("appendfsync", "tests/node/durability/recovery.rs"),
    ("appendonly", "tests/node/durability/recovery.rs"),
    ("auto-aof-rewrite-min-size", "tests/node/operations/settings.rs"),
    ("auto-aof-rewrite-percentage", "tests/node/operations/settings.rs"),
    ("availability-zone", "tests/node/operations/info.rs"),
    ("bind", "tests/node/operations/configuration.rs"),
    ("busy-reply-threshold", "tests/node/commands/lua.rs"),
    ("client-output-buffer-limit", "tests/node/connections/clients.rs"),
    ("client-query-buffer-limit", "tests/node/connections/bad_input.rs"),
    ("cluster-allow-pubsubshard-when-down", "src/commit/route.rs"),
    ("cluster-allow-reads-when-down", "src/commit/route.rs"),
    ("cluster-allow-replica-migration", "src/engine/failover/tests/scenarios.rs"),
    ("cluster-announce-bus-port", "tests/node/clustering/endpoints.rs"),
    ("cluster-announce-hostname", "tests/node/clustering/endpoints.rs"),
    ("cluster-announce-ip", "tests/node/clustering/endpoints.rs"),
    ("cluster-announce-port", "tests/node/clustering/failover.rs"),
    ("cluster-announce-tls-port", "tests/node/clustering/tls.rs"),
    ("cluster-config-file", "tests/node/operations/settings.rs"),
    ("cluster-databases", "tests/node/commands/databases.rs"),
    ("cluster-enabled", "tests/node/clustering/ownership.rs"),
    ("cluster-machine-timeout", "../doc-service/tests/service/operations/machines/silent_machine.rs"),
    ("cluster-migration-barrier", "src/engine/failover/tests/scenarios.rs"),
    ("cluster-min-in-sync-copies", "src/engine/failover/tests/minimum.rs"),
    ("cluster-node-timeout", "tests/node/clustering/ownership.rs"),
    ("cluster-port", "tests/node/operations/settings.rs"),
    ("cluster-preferred-endpoint-type", "tests/node/clustering/endpoints.rs"),
    ("cluster-proxy", "tests/node/clustering/proxy.rs"),
    ("cluster-replica-no-failover", "src/engine/failover/candidate.rs"),
    ("cluster-require-full-coverage", "tests/node/clustering/failure_detection.rs"),
    ("cold-values-threshold", "tests/node/caching/cold_values.rs"),
    ("commandlog-large-reply-max-len", "tests/node/operations/latency.rs"),
    ("commandlog-large-request-max-len", "tests/node/operations/latency.rs"),
    ("commandlog-reply-larger-than", "tests/node/operations/latency.rs"),
    ("commandlog-request-larger-than", "tests/node/operations/latency.rs"),
    ("compression-threshold", "tests/node/caching/compression.rs"),
    ("consistency", "tests/node/replication/consistency.rs"),
    ("daemonize", "tests/node/operations/settings.rs"),
    ("databases", "tests/node/commands/databases.rs"),
    ("dbfilename", "tests/node/interop/from_redis.rs"),
    ("dir", "tests/node/operations/configuration.rs"),
    ("enable-debug-command", "tests/node/operations/settings.rs"),
    ("hotkeys-sample-ratio", "tests/node/caching/hot_keys.rs"),
    ("http-port", "tests/node/connections/http.rs"),
    ("io-threads", "tests/node/operations/settings.rs"),
    ("latency-monitor-threshold", "tests/node/operations/latency.rs"),
    ("latency-tracking", "tests/node/operations/latency.rs"),
    ("latency-tracking-info-percentiles", "tests/node/operations/latency.rs"),
    ("lfu-decay-time", "tests/node/operations/settings.rs"),
    ("lfu-log-factor", "tests/node/operations/settings.rs"),
    ("log-format", "tests/node/operations/settings.rs"),
    ("logfile", "tests/node/operations/settings.rs"),
    ("loglevel", "tests/node/operations/settings.rs"),
    ("masterauth", "tests/node/clustering/proxy.rs"),
    ("masteruser", "src/replication/handshake.rs"),
    ("maxclients", "tests/node/connections/clients.rs"),
    ("maxmemory", "tests/node/caching/eviction.rs"),
    ("maxmemory-policy", "tests/node/caching/eviction.rs"),
    ("maxmemory-samples", "tests/node/caching/eviction.rs"),
    ("metrics-token", "tests/node/connections/http.rs"),
    ("min-replicas-max-lag", "tests/node/replication/mod.rs"),
    ("min-replicas-to-write", "tests/node/replication/mod.rs"),
    ("notify-keyspace-events", "tests/node/commands/notifications.rs"),
    ("pidfile", "tests/node/durability/recovery.rs"),
    ("port", "tests/node/operations/configuration.rs"),
    ("protected-mode", "src/server/connection.rs"),
    ("proto-max-bulk-len", "tests/node/connections/bad_input.rs"),
    ("repl-digest-period", "tests/node/replication/digests.rs"),
    ("repl-timeout", "tests/node/replication/digests.rs"),
    ("replica-priority", "src/engine/failover/tests/voting.rs"),
    ("replicaof", "tests/node/replication/mod.rs"),
    ("requirepass", "tests/node/connections/passwords.rs"),
    ("save", "tests/node/operations/configuration.rs"),
    ("slowlog-log-slower-than", "tests/node/operations/command_stats.rs"),
    ("slowlog-max-len", "tests/node/operations/command_stats.rs"),
    ("supervised", "tests/node/operations/settings.rs"),
    ("tcp-backlog", "src/server/listener.rs"),
    ("tcp-keepalive", "src/server/listener.rs"),
    ("timeout", "tests/node/connections/clients.rs"),
    ("tls-auth-clients", "tests/node/connections/tls.rs"),
    ("tls-ca-cert-file", "tests/node/connections/tls.rs"),
    ("tls-cert-file", "tests/node/connections/tls.rs"),
    ("tls-client-cert-file", "tests/node/clustering/tls.rs"),
    ("tls-client-key-file", "tests/node/clustering/tls.rs"),
    ("tls-cluster", "tests/node/operations/configuration.rs"),
    ("tls-key-file", "tests/node/connections/tls.rs"),
    ("tls-port", "tests/node/connections/tls.rs"),
    ("tls-protocols", "tests/node/connections/tls.rs"),
    ("tls-replication", "tests/node/operations/configuration.rs"),
    ("tracking-table-max-keys", "tests/node/caching/tracking.rs"),
    ("unixsocket", "tests/node/connections/unix_socket.rs"),
    ("unixsocketperm", "tests/node/connections/unix_socket.rs"),
];

/// The active settings in Debian 12's redis.conf, excluding the directory, port and file paths.
const OF_DEBIAN: &str = r#"
bind 127.0.0.1 -::1
protected-mode yes
tcp-backlog 511
timeout 0
tcp-keepalive 300
daemonize yes
loglevel notice
databases 16
always-show-logo no
set-proc-title yes
proc-title-template "{title} {listen-addr} {server-mode}"
stop-writes-on-bgsave-error yes
rdbcompression yes
rdbchecksum yes
dbfilename dump.rdb
rdb-del-sync-files no
replica-serve-stale-data yes
replica-read-only yes
repl-diskless-sync yes
repl-diskless-sync-delay 5
repl-diskless-sync-max-replicas 0
repl-diskless-load disabled
repl-disable-tcp-nodelay no
replica-priority 100
acllog-max-len 128
lazyfree-lazy-eviction no
lazyfree-lazy-expire no
lazyfree-lazy-server-del no
replica-lazy-flush no
lazyfree-lazy-user-del no
lazyfree-lazy-user-flush no
oom-score-adj no
oom-score-adj-values 0 200 800
disable-thp yes
appendonly no
appendfilename "appendonly.aof"
appenddirname "appendonlydir"
appendfsync everysec
no-appendfsync-on-rewrite no
auto-aof-rewrite-percentage 100
auto-aof-rewrite-min-size 64mb
aof-load-truncated yes
aof-use-rdb-preamble yes
aof-timestamp-enabled no
slowlog-log-slower-than 10000
slowlog-max-len 128
latency-monitor-threshold 0
notify-keyspace-events ""
hash-max-listpack-entries 512
hash-max-listpack-value 64
list-max-listpack-size -2
list-compress-depth 0
set-max-intset-entries 512
zset-max-listpack-entries 128
zset-max-listpack-value 64
hll-sparse-max-bytes 3000
stream-node-max-bytes 4096
stream-node-max-entries 100
activerehashing yes
client-output-buffer-limit normal 0 0 0
client-output-buffer-limit replica 256mb 64mb 60
client-output-buffer-limit pubsub 32mb 8mb 60
hz 10
dynamic-hz yes
aof-rewrite-incremental-fsync yes
rdb-save-incremental-fsync yes
jemalloc-bg-thread yes
"#;

/// A valid non-default value for a setting.
fn non_default_value(SettingSpec(name, kind, default, ..): &SettingSpec) -> Vec<&'static str> {
    match kind {
        SettingKind::Bool if *default == "yes" => vec!["no"],
        SettingKind::Bool => vec!["yes"],
        SettingKind::Int(..) | SettingKind::Memory(_) if *default == "7" => vec!["8"],
        SettingKind::Int(..) | SettingKind::Memory(_) | SettingKind::MemoryOrAuto => vec!["7"],
        SettingKind::OneOf(values) => values.iter().copied().filter(|word| word != default).take(1).collect(),
        SettingKind::List(_) if *name == "oom-score-adj-values" => vec!["1", "2", "3"],
        _ => vec!["other"],
    }
}

#[test]
fn every_supported_setting_has_a_test() {
    let works = ROWS.iter().filter(|row| row.4 == SupportLevel::Works).map(|row| row.0);
    assert_eq!(works.collect::<Vec<_>>(), SHOWN.iter().map(|(name, _)| *name).collect::<Vec<_>>());
    for (name, file) in SHOWN {
        let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(file)).unwrap();
        let proof = text.split("const OF_DEBIAN").last().unwrap();
        let field = name.trim_start_matches("cluster-").replace('-', "_");
        assert!(proof.contains(name) || proof.contains(&field), "{name} in {file}");
    }
}

#[test]
fn harmless_unsupported_values_only_log_a_warning_at_startup() {
    let mut options = vec![];
    let idle: Vec<_> = ROWS.iter().filter(|row| matches!(row.4, SupportLevel::Idle(_))).collect();
    for row in &idle {
        options.extend([format!("--{}", row.0)]);
        options.extend(non_default_value(row).into_iter().map(str::to_owned));
    }
    let server = TestServer::start(&options.iter().map(String::as_str).collect::<Vec<_>>());
    let log = fs::read_to_string(server.node.log_path()).unwrap();
    let mut client = server.connect();
    for row in idle {
        let SettingSpec(name, _, default, change, SupportLevel::Idle(reason)) = row else { continue };
        assert!(log.contains(&format!("'{name}' is left unchanged: {reason}")), "{name}: {log}");
        assert_eq!(format!("{:?}", client.call(&["CONFIG", "GET", name]).items[1]), format!("${default}"));
        let refused =
            format!("{:?}", client.call(&["CONFIG", "SET", name, &non_default_value(row).join(" ")]));
        let why = if *change == Mutability::Live { reason } else { "can't set immutable config" };
        assert!(refused.ends_with(&format!("'{name}') - {why}")), "{refused}");
        if *change == Mutability::Live {
            assert_eq!(format!("{:?}", client.call(&["CONFIG", "SET", name, default])), "+OK", "{name}");
        }
    }
}

#[test]
fn tuning_settings_can_be_set_and_read_back() {
    let knobs: Vec<_> = ROWS.iter().filter(|row| matches!(row.4, SupportLevel::Tuning(_))).collect();
    let option = |row: &&SettingSpec| {
        [vec![format!("--{}", row.0)], non_default_value(row).into_iter().map(str::to_owned).collect()]
    };
    let options: Vec<String> = knobs.iter().flat_map(option).flatten().collect();
    let started = TestServer::start(&options.iter().map(String::as_str).collect::<Vec<_>>());
    let changed = TestServer::start(&[]);
    let get =
        |server: &TestServer, name| format!("{:?}", server.connect().call(&["CONFIG", "GET", name]).items[1]);
    for row in knobs {
        let (name, value) = (row.0, non_default_value(row).join(" "));
        assert_eq!(get(&started, name), format!("${value}"), "{name}");
        if row.3 == Mutability::Live {
            assert_eq!(
                format!("{:?}", changed.connect().call(&["CONFIG", "SET", name, &value])),
                "+OK",
                "{name}"
            );
            assert_eq!(get(&changed, name), format!("${value}"), "{name}");
        }
    }
    let line =
        "CONFIG SET hz 50 lazyfree-lazy-expire yes hash-max-ziplist-entries 9 set-max-listpack-value 9";
    assert_eq!(changed.connect().cmd(line), "+OK");
}

#[test]
fn unsafe_unsupported_values_are_rejected() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    for row in ROWS {
        let SettingSpec(name, _, _, change, SupportLevel::Missing(reason)) = row else { continue };
        let mut command = Command::new(binary::workspace_binary(binary::NODE));
        let ended = command
            .args(["--port", "0", &format!("--{name}")])
            .args(non_default_value(row))
            .output()
            .unwrap();
        let text = String::from_utf8_lossy(&ended.stderr).into_owned();
        assert!(!ended.status.success() && text.contains(*reason), "{name}: {text}");
        if *change == Mutability::Live {
            let refused = format!("{:?}", client.call(&["CONFIG", "SET", name, non_default_value(row)[0]]));
            assert!(refused.ends_with(&format!("'{name}') - {reason}")), "{refused}");
        }
    }
}

#[test]
fn debian_config_starts_a_daemon_with_persistence() {
    let folder = TestDir::new("debian");
    let (file, port, dir) = (folder.path().join("redis.conf"), ports::free_port(), folder.path().display());
    let own = format!("port {port}\ndir {dir}\npidfile {dir}/pid\nlogfile {dir}/log\n");
    fs::write(&file, own + OF_DEBIAN).unwrap();
    let started = Command::new(binary::workspace_binary(binary::NODE)).arg(&file).output().unwrap();
    assert!(started.status.success(), "{started:?}");
    let mut client = RawClient::connect(port, false);
    assert_eq!(client.cmd("SET k v"), "+OK");
    let pid = fs::read_to_string(folder.path().join("pid")).unwrap();
    let process = format!("/proc/{}/stat", pid.trim());
    // The process has its own session, so it outlives the terminal.
    let stat = fs::read_to_string(&process).unwrap();
    let fields: Vec<_> = stat.rsplit(')').next().unwrap().split_whitespace().collect();
    assert_eq!(fields[3], pid.trim());
    let log = fs::read_to_string(folder.path().join("log")).unwrap();
    assert!(log.contains("'appendonly' is forced to yes"), "{log}");
    client.send(&["SHUTDOWN"]);
    wait::until("the process exits", || !Path::new(&process).exists());
    for (options, kept) in [(&[][..], ":1"), (&["--save", ""], ":0")] {
        assert!(
            Command::new(binary::workspace_binary(binary::NODE))
                .arg(&file)
                .args(options)
                .output()
                .unwrap()
                .status
                .success()
        );
        let mut client = RawClient::connect(port, false);
        let exists = client.cmd("EXISTS k");
        client.send(&["SHUTDOWN"]);
        assert_eq!(exists, kept);
        wait::until("the process exits", || !folder.path().join("pid").exists());
    }
    fs::write(&file, "daemonize yes\nport 0\nmaxmemory 1mb\ndir /dev/null\n").unwrap();
    let refused = Command::new(binary::workspace_binary(binary::NODE)).arg(&file).output().unwrap();
    assert!(!refused.status.success() && !refused.stderr.is_empty(), "{refused:?}");
}

/// These settings also appear in the default config files of Redis 8.8 and Valkey 9.1.
#[test]
fn tolerates_newer_settings_and_unwritable_pid_file() {
    let options = "--pidfile /proc/nosuch/pid --array-slice-size 4096 --array-sparse-kmax 10 --array-sparse-kmin 5 \
        --hide-user-data-from-log yes --commandlog-execution-slower-than 7 --commandlog-slow-execution-max-len 128 \
        --commandlog-reply-larger-than 1048576 --rdb-version-check strict --primaryauth secret";
    let server = TestServer::start(&options.split(' ').collect::<Vec<_>>());
    let mut client = server.connect();
    assert_eq!(client.cmd("CONFIG GET slowlog-log-slower-than"), "*[$slowlog-log-slower-than, $7]");
    assert_eq!(client.cmd("CONFIG SET appendonly no hz 50"), "+OK", "the first setting is unchanged");
    let log = fs::read_to_string(server.node.log_path()).unwrap();
    assert!(log.contains("Failed to write PID file") && log.contains("'hz' has no effect here"), "{log}");
}

#[test]
fn notifies_service_manager_when_ready() {
    let folder = TestDir::new("manager");
    let (socket, port) = (folder.path().join("notify"), ports::free_port().to_string());
    let manager = std::os::unix::net::UnixDatagram::bind(&socket).unwrap();
    manager.set_read_timeout(Some(std::time::Duration::from_secs(20))).unwrap();
    let mut command = Command::new(binary::workspace_binary(binary::NODE));
    command.env("NOTIFY_SOCKET", &socket).args(["--supervised", "systemd", "--port", &port, "--dir"]);
    let mut node = command.arg(folder.path()).stdout(std::process::Stdio::null()).spawn().unwrap();
    let reported = || {
        let mut bytes = [0; 100];
        let length = manager.recv(&mut bytes).unwrap();
        String::from_utf8_lossy(&bytes[..length]).into_owned()
    };
    assert_eq!(reported(), "READY=1");
    RawClient::connect(port.parse().unwrap(), false).send(&["SHUTDOWN"]);
    assert_eq!(reported(), "STOPPING=1");
    assert!(node.wait().unwrap().success());
}

#[test]
fn log_lines_can_be_json() {
    let folder = TestDir::new("json-log");
    let options = ["--logfile", "events", "--log-format", "json"];
    let node = TestNode::start_in(ServerBinary::Ours, folder.path(), &options);
    let first_line = wait::until_some("the node has logged a line", || {
        let log = fs::read_to_string(node.dir().join("events")).unwrap();
        Some(log.split_once('\n')?.0.to_owned())
    });
    let event: serde_json::Value = serde_json::from_str(&first_line).unwrap();
    assert!(["timestamp", "level", "message"].iter().all(|field| event[field].is_string()), "{event}");
}

#[test]
fn settings_control_file_names_and_thread_count() {
    let folder = TestDir::new("files");
    let bus = ports::free_port().to_string();
    let options = [
        ["--appendonly", "yes"],
        ["--appenddirname", "kept"],
        ["--cluster-enabled", "yes"],
        ["--cluster-config-file", "known.conf"],
        ["--cluster-port", &bus],
        ["--logfile", "events"],
        ["--loglevel", "warning"],
        ["--io-threads", "3"],
    ];
    let node = TestNode::start_in(ServerBinary::Ours, folder.path(), options.as_flattened());
    for file in ["kept", "known.conf", "events"] {
        assert!(node.dir().join(file).exists(), "{file}");
    }
    assert!(
        BlockingConnection::try_connect(bus.parse().unwrap()).is_some(),
        "the bus listens on the given port"
    );
    let mut client = RawClient::connect(node.port(), false);
    let info = client.call(&["INFO", "server"]);
    assert!(String::from_utf8_lossy(&info.text).contains("io_threads_active:3\r\n"));
    let log = || fs::read_to_string(node.dir().join("events")).unwrap();
    assert!(!log().contains("Ready to accept connections"), "notices should not be logged: {}", log());
}

#[test]
fn debug_command_is_available_only_when_enabled() {
    for (value, begin) in [("no", "-ERR DEBUG command not allowed"), ("local", "+OK"), ("yes", "+OK")] {
        let server = TestServer::start(&["--enable-debug-command", value]);
        let reply = server.connect().cmd("DEBUG SLEEP 0");
        assert!(reply.starts_with(begin), "{value}: {reply}");
    }
}

#[test]
fn fragmentation_below_the_threshold_is_not_reported() {
    let server = TestServer::start(&[]);
    let ratio = || server.info("memory", "mem_fragmentation_ratio").parse::<f64>().unwrap();
    assert_eq!(ratio(), 1.0);
    server.connect().cmd("CONFIG SET active-defrag-ignore-bytes 0");
    assert!(ratio() > 1.5, "{}", ratio());
}

#[test]
fn lfu_counter_growth_is_configurable() {
    let frequency = |factor: &str| {
        // By default, the frequency decays at each minute boundary.
        let options =
            ["--maxmemory-policy", "allkeys-lfu", "--lfu-log-factor", factor, "--lfu-decay-time", "60"];
        let server = TestServer::start(&options);
        let mut client = server.connect();
        client.cmd("SET k v");
        (0..200).for_each(|_| drop(client.cmd("GET k")));
        let reported = client.cmd("OBJECT FREQ k");
        // The frequency decays once an hour or never, so not during a test.
        assert_eq!(client.cmd("CONFIG SET lfu-decay-time 0"), "+OK");
        assert_eq!(client.cmd("OBJECT FREQ k"), reported);
        reported[1..].parse::<u64>().unwrap()
    };
    assert!(frequency("0") > 2 * frequency("100"));
}

#[test]
fn log_is_rewritten_when_it_reaches_the_growth_threshold() {
    let grown = |percentage: &str| {
        let options = [
            ["--appendonly", "yes"],
            ["--auto-aof-rewrite-min-size", "10kb"],
            ["--auto-aof-rewrite-percentage", percentage],
        ];
        let server = TestServer::start(options.as_flattened());
        let mut client = server.connect();
        client.call_all(&vec![["SET", "k", &"x".repeat(100)]; 3_000]);
        // The node replies before it writes to the log.
        assert_eq!(client.cmd("WAITAOF 1 0 0"), "*[:1, :0]");
        server
    };
    let server = grown("100");
    wait::until("the log has shrunk", || server.info_number("persistence", "aof_current_size") < 100_000);
    assert!(grown("0").info_number("persistence", "aof_current_size") > 300_000);
}
