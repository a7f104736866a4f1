//! Tests for passing settings at startup, reading and changing them, and writing them back to the config
//! file.

use rustidocs_runtime::testing::{TestDir, binary, ports};
use std::fs;
use std::process::{Command, Output};

use crate::conformance::scripts::assert_matches_redis;
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// Runs a node that is expected to exit during startup. Returns its output and exit code.
fn run_to_exit(options: &[&str]) -> Output {
    let folder = TestDir::new("refused");
    let mut command = Command::new(binary::workspace_binary(binary::NODE));
    command.args(["--port", "0", "--dir"]).arg(folder.path()).args(options);
    command.output().expect("the program runs to completion")
}

/// Names and values, as returned by CONFIG GET in RESP2.
fn get(client: &mut RawClient, patterns: &[&str]) -> Vec<(String, String)> {
    let reply = client.call(&[&["CONFIG", "GET"], patterns].concat());
    let texts: Vec<_> =
        reply.items.iter().map(|item| String::from_utf8_lossy(&item.text).into_owned()).collect();
    texts.chunks(2).map(|pair| (pair[0].clone(), pair[1].clone())).collect()
}

#[test]
fn config_get_and_set_match_redis() {
    assert_matches_redis(
        &["--maxmemory", "100mb", "--timeout", "7", "--slave-priority", "9", "--appendfsync", "no"],
        "a CONFIG GET maxmemory
         a CONFIG GET MAXMEMORY
         a ~ CONFIG GET timeout maxmemory-policy timeout
         a ~ CONFIG GET appendf*
         a ~ CONFIG GET replica-pri* slave-pri*
         a CONFIG GET nosuch*
         a CONFIG GET hz databas?s[x]
         a CONFIG SET maxmemory 1gb
         a CONFIG GET maxmemory
         a CONFIG SET maxmemory 5k timeout 9
         a ~ CONFIG GET maxmemory timeout
         a CONFIG SET maxmemory 7k timeout abc
         a CONFIG SET maxmemory 7k timeout -1
         a CONFIG GET maxmemory
         a CONFIG SET maxmemory 1x
         a ? CONFIG SET maxmemory-policy nosuch
         a CONFIG SET maxmemory-policy allkeys-lru
         a CONFIG SET appendfsync sometimes
         a CONFIG SET nosuch 1
         a CONFIG SET hz 20 nosuch 1
         a CONFIG SET timeout 1 timeout 2
         a CONFIG SET timeout
         a CONFIG SET cluster-enabled yes
         a CONFIG SET port
         a CONFIG SET
         a CONFIG GET
         a CONFIG NOSUCH
         a CONFIG
         a CONFIG REWRITE
         a CONFIG RESETSTAT
         a CONFIG RESETSTAT now
         a ? HELLO 3
         a CONFIG GET timeout
         a CONFIG SET client-output-buffer-limit pubsub
         a ~ CONFIG GET hash-max-*",
    );
}

#[test]
fn error_for_changing_an_immutable_setting_includes_its_name() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    for name in
        ["appendonly", "dir", "port", "bind", "io-threads", "cluster-enabled", "appenddirname", "logfile"]
    {
        let refused = format!(
            "-ERR CONFIG SET failed (possibly related to argument '{name}') - can't set immutable config"
        );
        assert_eq!(client.cmd(&format!("CONFIG SET {name} yes")), refused);
    }
    assert_eq!(get(&mut client, &["appendonly"]), [("appendonly".to_owned(), "no".to_owned())]);
}

#[test]
fn writes_survive_sigkill_with_default_settings() {
    let folder = TestDir::new("defaults");
    let mut node = rustidocs_runtime::testing::TestNode::start_in(
        rustidocs_runtime::testing::node::ServerBinary::Ours,
        folder.path(),
        &[],
    );
    let mut client = RawClient::connect(node.port(), false);
    assert_eq!(client.cmd("SET k kept"), "+OK");
    assert_eq!(client.cmd("WAITAOF 1 0 0"), "*[:1, :0]");
    node.kill();
    node.start();
    assert_eq!(RawClient::connect(node.port(), false).cmd("GET k"), "$kept");
}

#[test]
fn node_without_persistence_reports_that_it_cannot_save() {
    let server = TestServer::start(&["--appendonly", "no"]);
    let mut client = server.connect();
    client.cmd("SET k v");
    for line in ["SAVE", "BGSAVE", "BGREWRITEAOF", "LASTSAVE", "SHUTDOWN SAVE"] {
        assert_eq!(client.cmd(line), "-ERR persistence is disabled: appendonly is no", "{line}");
    }
    let info = client.cmd("INFO persistence");
    assert!(info.contains("aof_rewrite_in_progress:0") && !info.contains("last_save"), "{info}");
}

#[test]
fn every_redis_setting_is_accepted_and_readable() {
    let folder = TestDir::new("names");
    let redis = rustidocs_runtime::testing::TestNode::start_redis(folder.path(), &[]);
    let mut names: Vec<_> =
        get(&mut RawClient::connect(redis.port(), false), &["*"]).into_iter().map(|(name, _)| name).collect();
    names.sort();
    assert!(names.len() > 150);
    let server = TestServer::start(&[]);
    let all = get(&mut server.connect(), &["*"]);
    let missing: Vec<_> = names.iter().filter(|name| !all.iter().any(|(ours, _)| ours == *name)).collect();
    assert!(missing.is_empty(), "{missing:?}");
}

#[test]
fn startup_error_for_invalid_config_includes_location_and_reason() {
    for (options, expected) in [
        (&["--nosuch", "1"][..], ">>> 'nosuch \"1\"': Bad directive or wrong number of arguments"),
        (&["--maxmemory", "lots"], ">>> 'maxmemory \"lots\"': argument must be a memory value"),
        (&["--appendonly", "maybe"], ">>> 'appendonly \"maybe\"': argument must be 'yes' or 'no'"),
        (&["--timeout"], ">>> 'timeout': Bad directive or wrong number of arguments"),
        (&["--maxclients", "1", "2"], "Bad directive or wrong number of arguments"),
        (&["--loadmodule", "json.so"], ">>> 'loadmodule \"json.so\"': this server cannot load modules"),
        (&["--tls-port", "6380"], "'tls-cert-file': TLS requires both"),
        (&["--tls-cert-file", "a.crt"], "'tls-key-file': tls-cert-file requires a matching key"),
        (&["--cluster-enabled", "yes", "--tls-cluster", "yes"], "'tls-cert-file': TLS requires both"),
        (&["--tls-replication", "yes"], "'tls-cert-file': TLS requires both"),
        (&["--tls-protocols", "SSLv3"], "'tls-protocols': unsupported protocol SSLv3"),
        (&["--save", "60", "1", "--appendonly", "no"], "'save': snapshots are not supported"),
        (&["--bind", "203.0.113.1"], "Could not create server TCP listening socket 203.0.113.1:"),
    ] {
        let output = run_to_exit(options);
        let text = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(!output.status.success() && text.contains(expected), "{options:?}: {text}");
        assert!(!text.contains("panicked"), "{text}");
    }
    let folder = TestDir::new("file");
    let file = folder.path().join("node.conf");
    fs::write(&file, "port 0\n# a comment\nmaxmemory 1x\n").unwrap();
    let output = Command::new(binary::workspace_binary(binary::NODE)).arg(&file).output().unwrap();
    let text = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(!output.status.success() && text.contains("node.conf:3: >>> 'maxmemory \"1x\"'"), "{text}");
    let output = Command::new(binary::workspace_binary(binary::NODE))
        .arg(folder.path().join("none.conf"))
        .output()
        .unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("can't open config file"));
}

#[test]
fn help_and_version_are_printed() {
    for (argv, begin) in [
        (&["--help"][..], "rustidocs-node: a Redis-compatible cluster node"),
        (&["local", "--help"], "usage: rustidocs-node local"),
        (&["rebalance", "--help"], "usage: rustidocs-node rebalance"),
        (&["--version"], "rustidocs-node "),
    ] {
        let output = Command::new(binary::workspace_binary(binary::NODE)).args(argv).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(output.status.success() && text.starts_with(begin) && output.stderr.is_empty(), "{text}");
    }
}

#[test]
fn config_rewrite_persists_settings_across_restart() {
    let folder = TestDir::new("rewrite");
    let file = folder.path().join("node.conf");
    let port = ports::free_port();
    let dir = folder.path().display();
    fs::write(&file, format!("# ours\nport {port}\ndir {dir}\n\nmaxclients 100\ntimeout 3\n")).unwrap();
    let start = || {
        let log = folder.path().join("log");
        let mut process = rustidocs_runtime::testing::Process::spawn(
            &binary::workspace_binary(binary::NODE),
            &[&file],
            &log,
        );
        process.wait_ready(|| rustidocs_runtime::testing::BlockingConnection::try_connect(port).is_some());
        process
    };
    let mut process = start();
    let mut client = RawClient::connect(port, false);
    assert_eq!(client.cmd("CONFIG SET timeout 0 maxmemory 64mb requirepass a\"b"), "+OK");
    assert_eq!(client.cmd("CONFIG REWRITE"), "+OK");
    let text = fs::read_to_string(&file).unwrap();
    assert!(
        text.starts_with(&format!("# ours\nport {port}\ndir \"{dir}\"\n\nmaxclients 100\ntimeout 0\n")),
        "{text}"
    );
    assert!(text.contains("\nmaxmemory 67108864\n") && text.contains("\nrequirepass \"a\\\"b\"\n"), "{text}");
    assert!(process.terminate().success());
    let _process = start();
    let mut client = RawClient::connect(port, false);
    assert_eq!(client.cmd("PING"), "-NOAUTH Authentication required.");
    assert_eq!(client.cmd("AUTH a\"b"), "+OK");
    assert_eq!(get(&mut client, &["maxmemory"])[0].1, "67108864");
}
