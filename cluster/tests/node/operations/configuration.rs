//! Settings: given at the start, read, changed, and written back to the file.

use rustidocs_runtime::testing::{TempFolder, binary, ports};
use std::fs;
use std::process::{Command, Output};

use crate::conformance::scripts::alike;
use crate::support::raw::Raw;
use crate::support::server::Server;

/// Runs a node that does not start. Returns its output and exit code.
fn ended(options: &[&str]) -> Output {
    let folder = TempFolder::new("refused");
    let mut command = Command::new(binary::ours(binary::NODE));
    command.args(["--port", "0", "--dir"]).arg(folder.path()).args(options);
    command.output().expect("a program that ends")
}

/// Names and values, as CONFIG GET answers them in RESP2.
fn get(client: &mut Raw, patterns: &[&str]) -> Vec<(String, String)> {
    let reply = client.call(&[&["CONFIG", "GET"], patterns].concat());
    let texts: Vec<_> =
        reply.items.iter().map(|item| String::from_utf8_lossy(&item.text).into_owned()).collect();
    texts.chunks(2).map(|pair| (pair[0].clone(), pair[1].clone())).collect()
}

#[test]
fn settings_are_asked_and_changed_as_in_redis() {
    alike(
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
fn what_cannot_change_while_it_runs_is_refused_by_name() {
    let server = Server::start(&[]);
    let mut client = server.connect();
    for name in
        ["appendonly", "dir", "port", "bind", "io-threads", "cluster-enabled", "appenddirname", "logfile"]
    {
        let refused = format!(
            "-ERR CONFIG SET failed (possibly related to argument '{name}') - can't set immutable config"
        );
        assert_eq!(client.say(&format!("CONFIG SET {name} yes")), refused);
    }
    assert_eq!(get(&mut client, &["appendonly"]), [("appendonly".to_owned(), "no".to_owned())]);
}

#[test]
fn what_was_told_to_a_node_without_settings_is_there_after_sigkill() {
    let folder = TempFolder::new("defaults");
    let mut node = rustidocs_runtime::testing::Node::start_in(
        rustidocs_runtime::testing::node::Program::Ours,
        folder.path(),
        &[],
    );
    let mut client = Raw::connect(node.port(), false);
    assert_eq!(client.say("SET k kept"), "+OK");
    assert_eq!(client.say("WAITAOF 1 0 0"), "*[:1, :0]");
    node.kill();
    node.start();
    assert_eq!(Raw::connect(node.port(), false).say("GET k"), "$kept");
}

#[test]
fn a_node_that_keeps_nothing_says_so_to_who_wants_it_saved() {
    let server = Server::start(&["--appendonly", "no"]);
    let mut client = server.connect();
    client.say("SET k v");
    for line in ["SAVE", "BGSAVE", "BGREWRITEAOF", "LASTSAVE", "SHUTDOWN SAVE"] {
        assert_eq!(client.say(line), "-ERR nothing is kept on disk: appendonly is no", "{line}");
    }
    let info = client.say("INFO persistence");
    assert!(info.contains("aof_rewrite_in_progress:0") && !info.contains("last_save"), "{info}");
}

#[test]
fn every_name_of_redis_is_taken_and_answered() {
    let folder = TempFolder::new("names");
    let redis = rustidocs_runtime::testing::Node::redis(folder.path(), &[]);
    let mut names: Vec<_> =
        get(&mut Raw::connect(redis.port(), false), &["*"]).into_iter().map(|(name, _)| name).collect();
    names.sort();
    assert!(names.len() > 150);
    let server = Server::start(&[]);
    let all = get(&mut server.connect(), &["*"]);
    let missing: Vec<_> = names.iter().filter(|name| !all.iter().any(|(ours, _)| ours == *name)).collect();
    assert!(missing.is_empty(), "{missing:?}");
}

#[test]
fn a_wrong_start_is_refused_with_the_place_and_the_reason() {
    for (options, said) in [
        (&["--nosuch", "1"][..], ">>> 'nosuch \"1\"': Bad directive or wrong number of arguments"),
        (&["--maxmemory", "lots"], ">>> 'maxmemory \"lots\"': argument must be a memory value"),
        (&["--appendonly", "maybe"], ">>> 'appendonly \"maybe\"': argument must be 'yes' or 'no'"),
        (&["--timeout"], ">>> 'timeout': Bad directive or wrong number of arguments"),
        (&["--maxclients", "1", "2"], "Bad directive or wrong number of arguments"),
        (&["--loadmodule", "json.so"], ">>> 'loadmodule \"json.so\"': this server cannot load modules"),
        (&["--tls-port", "6380"], "'tls-cert-file': TLS needs a certificate and its key"),
        (&["--tls-cert-file", "a.crt"], "'tls-key-file': tls-cert-file needs its key"),
        (&["--cluster-enabled", "yes", "--tls-cluster", "yes"], "'tls-cert-file': TLS needs a certificate"),
        (&["--tls-replication", "yes"], "'tls-cert-file': TLS needs a certificate"),
        (&["--tls-protocols", "SSLv3"], "'tls-protocols': SSLv3 is not spoken here"),
        (&["--save", "60", "1", "--appendonly", "no"], "'save': there are no snapshots"),
        (&["--bind", "203.0.113.1"], "Could not create server TCP listening socket 203.0.113.1:"),
    ] {
        let output = ended(options);
        let text = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(!output.status.success() && text.contains(said), "{options:?}: {text}");
        assert!(!text.contains("panicked"), "{text}");
    }
    let folder = TempFolder::new("file");
    let file = folder.path().join("node.conf");
    fs::write(&file, "port 0\n# a comment\nmaxmemory 1x\n").unwrap();
    let output = Command::new(binary::ours(binary::NODE)).arg(&file).output().unwrap();
    let text = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(!output.status.success() && text.contains("node.conf:3: >>> 'maxmemory \"1x\"'"), "{text}");
    let output =
        Command::new(binary::ours(binary::NODE)).arg(folder.path().join("none.conf")).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("can't open config file"));
}

#[test]
fn help_and_version_are_printed() {
    for (words, begin) in [
        (&["--help"][..], "rustidocs-node: a node of the cache cluster"),
        (&["local", "--help"], "usage: rustidocs-node local"),
        (&["rebalance", "--help"], "usage: rustidocs-node rebalance"),
        (&["--version"], "rustidocs-node "),
    ] {
        let output = Command::new(binary::ours(binary::NODE)).args(words).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(output.status.success() && text.starts_with(begin) && output.stderr.is_empty(), "{text}");
    }
}

#[test]
fn rewrite_brings_the_file_up_to_date_and_the_next_start_reads_it() {
    let folder = TempFolder::new("rewrite");
    let file = folder.path().join("node.conf");
    let port = ports::free_port();
    let dir = folder.path().display();
    fs::write(&file, format!("# ours\nport {port}\ndir {dir}\n\nmaxclients 100\ntimeout 3\n")).unwrap();
    let start = || {
        let log = folder.path().join("log");
        let mut process =
            rustidocs_runtime::testing::Process::spawn(&binary::ours(binary::NODE), &[&file], &log);
        process.wait_ready(|| rustidocs_runtime::testing::Wire::try_connect(port).is_some());
        process
    };
    let mut process = start();
    let mut client = Raw::connect(port, false);
    assert_eq!(client.say("CONFIG SET timeout 0 maxmemory 64mb requirepass a\"b"), "+OK");
    assert_eq!(client.say("CONFIG REWRITE"), "+OK");
    let text = fs::read_to_string(&file).unwrap();
    assert!(
        text.starts_with(&format!("# ours\nport {port}\ndir \"{dir}\"\n\nmaxclients 100\ntimeout 0\n")),
        "{text}"
    );
    assert!(text.contains("\nmaxmemory 67108864\n") && text.contains("\nrequirepass \"a\\\"b\"\n"), "{text}");
    assert!(process.terminate().success());
    let _process = start();
    let mut client = Raw::connect(port, false);
    assert_eq!(client.say("PING"), "-NOAUTH Authentication required.");
    assert_eq!(client.say("AUTH a\"b"), "+OK");
    assert_eq!(get(&mut client, &["maxmemory"])[0].1, "67108864");
}
