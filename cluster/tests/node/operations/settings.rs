//! Every setting works, or the node reports that it does not support the value.
//!
//! The tests for a setting are here, or in the file that is named for it.

use std::fs;
use std::path::Path;
use std::process::Command;

use cluster::config::kind::Kind;
use cluster::config::names::{Change, Meaning, ROWS, Row};
use rustidocs_runtime::testing::node::Program;
use rustidocs_runtime::testing::{Node, TempFolder, Wire, binary, ports, wait};

use crate::support::raw::Raw;
use crate::support::server::Server;

/// The file with the test that shows that a setting works. The file must name the setting.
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
    ("cluster-allow-replica-migration", "src/engine/failover/tests/scenes.rs"),
    ("cluster-announce-bus-port", "tests/node/clustering/endpoints.rs"),
    ("cluster-announce-hostname", "tests/node/clustering/endpoints.rs"),
    ("cluster-announce-ip", "tests/node/clustering/endpoints.rs"),
    ("cluster-announce-port", "tests/node/clustering/failover.rs"),
    ("cluster-announce-tls-port", "tests/node/clustering/tls.rs"),
    ("cluster-config-file", "tests/node/operations/settings.rs"),
    ("cluster-databases", "tests/node/commands/databases.rs"),
    ("cluster-enabled", "tests/node/clustering/owning.rs"),
    ("cluster-migration-barrier", "src/engine/failover/tests/scenes.rs"),
    ("cluster-node-timeout", "tests/node/clustering/owning.rs"),
    ("cluster-port", "tests/node/operations/settings.rs"),
    ("cluster-preferred-endpoint-type", "tests/node/clustering/endpoints.rs"),
    ("cluster-proxy", "tests/node/clustering/proxy.rs"),
    ("cluster-replica-no-failover", "src/engine/failover/candidate.rs"),
    ("cluster-require-full-coverage", "tests/node/clustering/failing.rs"),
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
    ("logfile", "tests/node/operations/settings.rs"),
    ("loglevel", "tests/node/operations/settings.rs"),
    ("masterauth", "tests/node/clustering/proxy.rs"),
    ("masteruser", "src/replication/greeting.rs"),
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
    ("slowlog-log-slower-than", "tests/node/operations/observing.rs"),
    ("slowlog-max-len", "tests/node/operations/observing.rs"),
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

/// The active settings in the redis.conf of Debian 12, without its folder, port and files.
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

/// An allowed value of a setting that is not its default.
fn other(Row(name, kind, default, ..): &Row) -> Vec<&'static str> {
    match kind {
        Kind::Bool if *default == "yes" => vec!["no"],
        Kind::Bool => vec!["yes"],
        Kind::Int(..) | Kind::Memory(_) if *default == "7" => vec!["8"],
        Kind::Int(..) | Kind::Memory(_) => vec!["7"],
        Kind::OneOf(words) => words.iter().copied().filter(|word| word != default).take(1).collect(),
        Kind::Words(_) if *name == "oom-score-adj-values" => vec!["1", "2", "3"],
        _ => vec!["other"],
    }
}

#[test]
fn what_works_is_shown() {
    let works = ROWS.iter().filter(|row| row.4 == Meaning::Works).map(|row| row.0);
    assert_eq!(works.collect::<Vec<_>>(), SHOWN.iter().map(|(name, _)| *name).collect::<Vec<_>>());
    for (name, file) in SHOWN {
        let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(file)).unwrap();
        let proof = text.split("const OF_DEBIAN").last().unwrap();
        let field = name.trim_start_matches("cluster-").replace('-', "_");
        assert!(proof.contains(name) || proof.contains(&field), "{name} in {file}");
    }
}

#[test]
fn what_harms_nobody_is_told_at_the_start_and_refused_later() {
    let mut options = vec![];
    let idle: Vec<_> = ROWS.iter().filter(|row| matches!(row.4, Meaning::Idle(_))).collect();
    for row in &idle {
        options.extend([format!("--{}", row.0)]);
        options.extend(other(row).into_iter().map(str::to_owned));
    }
    let server = Server::start(&options.iter().map(String::as_str).collect::<Vec<_>>());
    let log = fs::read_to_string(server.node.log_path()).unwrap();
    let mut client = server.connect();
    for row in idle {
        let Row(name, _, default, change, Meaning::Idle(reason)) = row else { continue };
        assert!(log.contains(&format!("'{name}' stays as it is: {reason}")), "{name}: {log}");
        assert_eq!(format!("{:?}", client.call(&["CONFIG", "GET", name]).items[1]), format!("${default}"));
        let refused = format!("{:?}", client.call(&["CONFIG", "SET", name, &other(row).join(" ")]));
        let why = if *change == Change::Live { reason } else { "can't set immutable config" };
        assert!(refused.ends_with(&format!("'{name}') - {why}")), "{refused}");
        if *change == Change::Live {
            assert_eq!(format!("{:?}", client.call(&["CONFIG", "SET", name, default])), "+OK", "{name}");
        }
    }
}

#[test]
fn tuning_knobs_are_taken_and_given_back() {
    let knobs: Vec<_> = ROWS.iter().filter(|row| matches!(row.4, Meaning::Tuning(_))).collect();
    let option =
        |row: &&Row| [vec![format!("--{}", row.0)], other(row).into_iter().map(str::to_owned).collect()];
    let options: Vec<String> = knobs.iter().flat_map(option).flatten().collect();
    let started = Server::start(&options.iter().map(String::as_str).collect::<Vec<_>>());
    let changed = Server::start(&[]);
    let get =
        |server: &Server, name| format!("{:?}", server.connect().call(&["CONFIG", "GET", name]).items[1]);
    for row in knobs {
        let (name, value) = (row.0, other(row).join(" "));
        assert_eq!(get(&started, name), format!("${value}"), "{name}");
        if row.3 == Change::Live {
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
    assert_eq!(changed.connect().say(line), "+OK");
}

#[test]
fn what_would_be_missed_is_refused() {
    let server = Server::start(&[]);
    let mut client = server.connect();
    for row in ROWS {
        let Row(name, _, _, change, Meaning::Missing(reason)) = row else { continue };
        let mut command = Command::new(binary::ours(binary::NODE));
        let ended = command.args(["--port", "0", &format!("--{name}")]).args(other(row)).output().unwrap();
        let text = String::from_utf8_lossy(&ended.stderr).into_owned();
        assert!(!ended.status.success() && text.contains(*reason), "{name}: {text}");
        if *change == Change::Live {
            let refused = format!("{:?}", client.call(&["CONFIG", "SET", name, other(row)[0]]));
            assert!(refused.ends_with(&format!("'{name}') - {reason}")), "{refused}");
        }
    }
}

#[test]
fn the_configuration_of_debian_starts_a_node_in_the_background_that_keeps_its_data() {
    let folder = TempFolder::new("debian");
    let (file, port, dir) = (folder.path().join("redis.conf"), ports::free_port(), folder.path().display());
    let own = format!("port {port}\ndir {dir}\npidfile {dir}/pid\nlogfile {dir}/log\n");
    fs::write(&file, own + OF_DEBIAN).unwrap();
    let started = Command::new(binary::ours(binary::NODE)).arg(&file).output().unwrap();
    assert!(started.status.success(), "{started:?}");
    let mut client = Raw::connect(port, false);
    assert_eq!(client.say("SET k v"), "+OK");
    let pid = fs::read_to_string(folder.path().join("pid")).unwrap();
    let process = format!("/proc/{}/stat", pid.trim());
    // The process has its own session, so it survives the end of the terminal.
    let stat = fs::read_to_string(&process).unwrap();
    let fields: Vec<_> = stat.rsplit(')').next().unwrap().split_whitespace().collect();
    assert_eq!(fields[3], pid.trim());
    let log = fs::read_to_string(folder.path().join("log")).unwrap();
    assert!(log.contains("'appendonly' is yes all the same"), "{log}");
    client.send(&["SHUTDOWN"]);
    wait::until("it ends", || !Path::new(&process).exists());
    for (options, kept) in [(&[][..], ":1"), (&["--save", ""], ":0")] {
        assert!(
            Command::new(binary::ours(binary::NODE))
                .arg(&file)
                .args(options)
                .output()
                .unwrap()
                .status
                .success()
        );
        let mut client = Raw::connect(port, false);
        let exists = client.say("EXISTS k");
        client.send(&["SHUTDOWN"]);
        assert_eq!(exists, kept);
        wait::until("it ends", || !folder.path().join("pid").exists());
    }
    fs::write(&file, "daemonize yes\nport 0\nmaxmemory 1mb\ndir /dev/null\n").unwrap();
    let refused = Command::new(binary::ours(binary::NODE)).arg(&file).output().unwrap();
    assert!(!refused.status.success() && !refused.stderr.is_empty(), "{refused:?}");
}

/// The stock files of Redis 8.8 and Valkey 9.1 have these names too.
#[test]
fn newer_configuration_files_start_a_node_also_if_their_pid_file_cannot_be_written() {
    let options = "--pidfile /proc/nosuch/pid --array-slice-size 4096 --array-sparse-kmax 10 --array-sparse-kmin 5 \
        --hide-user-data-from-log yes --commandlog-execution-slower-than 7 --commandlog-slow-execution-max-len 128 \
        --commandlog-reply-larger-than 1048576 --rdb-version-check strict --primaryauth secret";
    let server = Server::start(&options.split(' ').collect::<Vec<_>>());
    let mut client = server.connect();
    assert_eq!(client.say("CONFIG GET slowlog-log-slower-than"), "*[$slowlog-log-slower-than, $7]");
    assert_eq!(client.say("CONFIG SET appendonly no hz 50"), "+OK", "the first is no change");
    let log = fs::read_to_string(server.node.log_path()).unwrap();
    assert!(log.contains("Failed to write PID file") && log.contains("'hz' has no effect here"), "{log}");
}

#[test]
fn the_service_manager_is_told_when_the_node_is_ready() {
    let folder = TempFolder::new("manager");
    let (socket, port) = (folder.path().join("notify"), ports::free_port().to_string());
    let manager = std::os::unix::net::UnixDatagram::bind(&socket).unwrap();
    manager.set_read_timeout(Some(std::time::Duration::from_secs(20))).unwrap();
    let mut command = Command::new(binary::ours(binary::NODE));
    command.env("NOTIFY_SOCKET", &socket).args(["--supervised", "systemd", "--port", &port, "--dir"]);
    let mut node = command.arg(folder.path()).stdout(std::process::Stdio::null()).spawn().unwrap();
    let told = || {
        let mut bytes = [0; 100];
        let length = manager.recv(&mut bytes).unwrap();
        String::from_utf8_lossy(&bytes[..length]).into_owned()
    };
    assert_eq!(told(), "READY=1");
    Raw::connect(port.parse().unwrap(), false).send(&["SHUTDOWN"]);
    assert_eq!(told(), "STOPPING=1");
    assert!(node.wait().unwrap().success());
}

#[test]
fn files_and_threads_are_named_and_counted_by_settings() {
    let folder = TempFolder::new("files");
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
    let node = Node::start_in(Program::Ours, folder.path(), options.as_flattened());
    for file in ["kept", "known.conf", "events"] {
        assert!(node.dir().join(file).exists(), "{file}");
    }
    assert!(Wire::try_connect(bus.parse().unwrap()).is_some(), "the bus listens there");
    let mut client = Raw::connect(node.port(), false);
    let info = client.call(&["INFO", "server"]);
    assert!(String::from_utf8_lossy(&info.text).contains("io_threads_active:3\r\n"));
    let log = || fs::read_to_string(node.dir().join("events")).unwrap();
    assert!(!log().contains("Ready to accept connections"), "that is a notice: {}", log());
}

#[test]
fn debug_is_for_whom_it_is_enabled() {
    for (value, begin) in [("no", "-ERR DEBUG command not allowed"), ("local", "+OK"), ("yes", "+OK")] {
        let server = Server::start(&["--enable-debug-command", value]);
        let said = server.connect().say("DEBUG SLEEP 0");
        assert!(said.starts_with(begin), "{value}: {said}");
    }
}

#[test]
fn a_small_node_is_not_fragmented_unless_every_byte_counts() {
    let server = Server::start(&[]);
    let ratio = || server.info("memory", "mem_fragmentation_ratio").parse::<f64>().unwrap();
    assert_eq!(ratio(), 1.0);
    server.connect().say("CONFIG SET active-defrag-ignore-bytes 0");
    assert!(ratio() > 1.5, "{}", ratio());
}

#[test]
fn use_is_counted_as_slowly_as_settings_say() {
    let frequency = |factor: &str| {
        // With the default, the frequency falls whenever a minute of the clock ends.
        let options =
            ["--maxmemory-policy", "allkeys-lfu", "--lfu-log-factor", factor, "--lfu-decay-time", "60"];
        let server = Server::start(&options);
        let mut client = server.connect();
        client.say("SET k v");
        (0..200).for_each(|_| drop(client.say("GET k")));
        let told = client.say("OBJECT FREQ k");
        // The frequency falls by one each hour or never, but not within a test.
        assert_eq!(client.say("CONFIG SET lfu-decay-time 0"), "+OK");
        assert_eq!(client.say("OBJECT FREQ k"), told);
        told[1..].parse::<u64>().unwrap()
    };
    assert!(frequency("0") > 2 * frequency("100"));
}

#[test]
fn a_log_is_rewritten_when_it_has_grown_as_far_as_settings_say() {
    let grown = |percentage: &str| {
        let options = [
            ["--appendonly", "yes"],
            ["--auto-aof-rewrite-min-size", "10kb"],
            ["--auto-aof-rewrite-percentage", percentage],
        ];
        let server = Server::start(options.as_flattened());
        let mut client = server.connect();
        client.call_all(&vec![["SET", "k", &"x".repeat(100)]; 3_000]);
        server
    };
    let server = grown("100");
    wait::until("the log is short again", || server.number("persistence", "aof_current_size") < 100_000);
    assert!(grown("0").number("persistence", "aof_current_size") > 300_000);
}
