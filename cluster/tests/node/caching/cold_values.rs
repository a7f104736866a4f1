//! `cold-values-threshold`: unused large strings move to disk, and clients cannot tell the difference.

use std::fs;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::wait;
use shared::slot::Slot;

use super::compression::{COMMANDS, memory_usage};
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

fn start(options: &[&str]) -> TestServer {
    TestServer::start(&[&["--appendonly", "yes", "--enable-debug-command", "yes"], options].concat())
}

fn set_cold(client: &mut RawClient, key: &str, value: &str) {
    client.call_all(&[&["SET", key, value][..], &["DEBUG", "SPILL"]]);
    assert!(is_cold(client, key));
}

fn is_cold(client: &mut RawClient, key: &str) -> bool {
    memory_usage(client, key) < 300
}

/// Returns a path to the node's unlinked file.
fn cold_file(server: &TestServer) -> PathBuf {
    let open = fs::read_dir(format!("/proc/{}/fd", server.node.process().unwrap().id())).unwrap();
    let is_it =
        |path: &PathBuf| fs::read_link(path).is_ok_and(|it| it.to_string_lossy().contains("cold-values-"));
    open.map(|entry| entry.unwrap().path()).find(is_it).unwrap()
}

/// Returns the path of the base file that contains a key.
fn base_file(server: &TestServer, key: &str) -> PathBuf {
    let range = Slot::for_key(key.as_bytes()).range();
    let files = fs::read_dir(server.node.dir().join(format!("appendonlydir/range-{range:02}"))).unwrap();
    files.flatten().find(|file| file.file_name().to_string_lossy().contains("base")).unwrap().path()
}

/// Rewrites the log, and returns true if that succeeded.
fn rewrite(server: &TestServer) -> bool {
    server.connect().cmd("BGREWRITEAOF");
    wait::until("the rewrite ends", || server.info_number("persistence", "aof_rewrite_in_progress") == 0);
    server.info("persistence", "aof_last_bgrewrite_status") == "ok"
}

fn restart(server: &mut TestServer) -> RawClient {
    server.node.terminate();
    server.node.start();
    server.connect()
}

#[test]
fn cold_values_do_not_change_replies_to_random_commands() {
    const MORE: &str = "TYPE K|LPUSH K x|EXPIRETIME K|DEBUG DIGEST-VALUE K|MOVE K 1|SWAPDB 0 1|PFCOUNT K\
        |SORT list BY k* ALPHA GET k*|RPUSH list 0 1 2|MULTI;GET K;APPEND K x;RENAME K K;EXEC\
        |EVAL return(redis.call('get',KEYS[1])) 1 K|EVAL return(redis.call('append',ARGV[1],'x')) 0 K";
    let seed = rustidocs_runtime::testing::test_seed();
    println!("seed {seed}");
    let mut rng = Rng::from_seed(seed);
    // LCS takes too long with large strings.
    let commands: Vec<_> =
        COMMANDS.split('|').chain(MORE.split('|')).filter(|it| !it.starts_with("LCS")).collect();
    let mut requests: Vec<Vec<String>> = Vec::new();
    for command in commands.iter().cycle().take(6 * commands.len()) {
        for line in format!("SET K V;DEBUG SPILL;{command}").split(';') {
            let word = |word: &str| match word {
                "K" => format!("k{}", rng.below(3)),
                "V" => ["abc", "wxyz", "def"][rng.below(3) as usize].repeat(700),
                word => word.to_owned(),
            };
            requests.push(line.split(' ').map(word).collect());
        }
    }
    let mut servers = [start(&["--compression-threshold", "2500"]), start(&["--appendonly", "no"])];
    let [with, without] = servers.each_ref().map(|server| server.connect().call_all(&requests));
    for ((request, with), without) in requests.iter().zip(with).zip(without) {
        assert_eq!(with, without, "{request:?}");
    }
    assert!(servers[0].info_number("memory", "cold_values_reads") > 20);
    let all = "DEBUG DIGEST-VALUE k0 k1 k2";
    assert_eq!(restart(&mut servers[0]).cmd(all), servers[1].connect().cmd(all));
}

#[test]
fn unused_value_moves_to_disk_and_returns_when_read_repeatedly() {
    let server = start(&["--cold-values-threshold", "1"]);
    // A value of this size is always read by another thread.
    let (mut client, value) = (server.connect(), "x".repeat(300_000));
    client.call(&["SET", "key", &value]);
    wait::until("the value is cold", || is_cold(&mut client, "key"));
    let replies = client.call_all(&[&["MULTI"][..], &["GET", "key"], &["EXEC"], &["PING"]]);
    assert!(replies[2].items[0].text == value.as_bytes() && replies[3].text == b"PONG");
    assert!(is_cold(&mut client, "key"), "one read should not make a value hot");
    assert!(client.call_all(&[["GET", "key"]; 4]).iter().all(|reply| reply.text == value.as_bytes()));
    client.call(&["SET", "{key}:unused", &value]);
    wait::until("the other value is cold", || {
        client.cmd("TOUCH key") == ":1" && is_cold(&mut client, "{key}:unused")
    });
    assert!(!is_cold(&mut client, "key"));
}

#[test]
fn cold_values_reach_base_files_snapshots_and_replicas() {
    let mut server = start(&[]);
    let (mut client, value) = (server.connect(), "flight ".repeat(100_000));
    // Together, these exceed the buffer of a base file.
    ["{a}1", "{a}2", "{a}3"].iter().for_each(|key| set_cold(&mut client, key, &value));
    assert!(rewrite(&server));
    assert_eq!(client.cmd("SAVE"), "+OK");
    assert!(fs::metadata(server.node.dir().join("dump.rdb")).unwrap().len() > 3 * value.len() as u64);
    let replica = start(&["--replicaof", "127.0.0.1", &server.node.port().to_string()]);
    let has_all = |mut client: RawClient| {
        let values = client.call(&["MGET", "{a}1", "{a}2", "{a}3"]).items;
        values.iter().filter(|it| it.text == value.as_bytes()).count() == 3
    };
    wait::until("the replica has the values", || has_all(replica.connect()));
    assert!(has_all(restart(&mut server)));
}

#[test]
fn damaged_value_is_an_error_until_it_is_restored_from_the_log() {
    let server = start(&[]);
    let replica = start(&["--replicaof", "127.0.0.1", &server.node.port().to_string()]);
    let (mut client, value) = (server.connect(), "x".repeat(3_000));
    let damage = |server: &TestServer| {
        fs::File::options().write(true).open(cold_file(server)).unwrap().write_all_at(b"y", 9).unwrap();
    };
    set_cold(&mut client, "k1", &value);
    client.cmd("RPUSH list 1");
    assert!(rewrite(&server));
    wait::until("the replica has caught up", || replica.connect().cmd("EXISTS k1 list") == ":2");
    // The value cannot be repaired while its base file is missing.
    let base = base_file(&server, "k1");
    let hidden = server.node.dir().join("hidden");
    fs::rename(&base, &hidden).unwrap();
    damage(&server);
    let commands = "GET k1|MGET k0 k1|APPEND k1 x|INCR k1|DUMP k1|COPY k1 k2|RENAME k1 k2|GETDEL k1|LCS k1 k2\
        |SET k1 x GET|DELEX k1 IFNE x|SORT list GET k*|EVAL return(redis.call('get','k1')) 0|MIGRATE ::1 1 k1 0 9";
    for command in commands.split('|') {
        let reply = client.cmd(command);
        assert!(reply.starts_with("-DAMAGED"), "{command}: {reply}");
    }
    assert!(server.connect().cmd("SYNC").starts_with("-DAMAGED"));
    assert!(client.cmd("SAVE").starts_with("-ERR cannot read the log"));
    assert!(!rewrite(&server), "the intact copy in the log must not be replaced");
    assert_eq!(server.info_number("memory", "cold_values_damaged"), 1);
    fs::rename(&hidden, &base).unwrap();
    wait::until("the value is repaired", || server.info_number("memory", "cold_values_damaged") == 0);
    assert!(rewrite(&server));
    assert!(client.call(&["GET", "k1"]).text == value.as_bytes());

    client.cmd("SET k2 x");
    wait::until("the replica has caught up", || replica.connect().cmd("EXISTS k1 k2") == ":2");
    replica.connect().cmd("DEBUG SPILL");
    damage(&replica);
    client.cmd("APPEND k1 x");
    wait::until("the replica stops instead of skipping the write", || {
        replica.info("persistence", "aof_last_write_status") == "err"
    });
}

#[test]
fn damaged_value_is_restored_in_a_slot_that_received_a_large_rename() {
    let server = start(&[]);
    let mut client = server.connect();
    let value = "x".repeat(3_000);
    client.call(&[&["RPUSH", "a"], &[value.as_str(); 100][..]].concat());
    client.cmd("RENAME a c");
    client.cmd("RENAME c b");
    set_cold(&mut client, "{b}text", &value);
    fs::write(cold_file(&server), "").unwrap();

    wait::until("the value is repaired", || client.call(&["GET", "{b}text"]).text == value.as_bytes());
    assert!(rewrite(&server));
}

#[test]
fn removed_values_are_erased_and_their_space_is_reused() {
    let server = start(&[]);
    let (mut client, secret) = (server.connect(), "s".repeat(3_000));
    set_cold(&mut client, "kept", &"k".repeat(3_000));
    let contents = || fs::read(cold_file(&server)).unwrap();
    for removal in ["DEL key", "SET key short", "PEXPIRE key 1", "FLUSHALL"] {
        assert!(client.call(&["GET", "kept"]).text == [b'k'; 3_000]);
        set_cold(&mut client, "key", &secret);
        assert!(contents().contains(&b's'));
        client.cmd(removal);
        wait::until("the value is erased", || !contents().contains(&b's'));
    }
    assert!(contents().len() < 4 * secret.len());
    assert_eq!(server.info_number("memory", "cold_values_bytes"), 0);
}

#[test]
fn repair_restores_the_latest_value_and_keeps_its_expiry() {
    let server = start(&[]);
    let mut client = server.connect();
    client.call(&["SET", "{a}key", &"old".repeat(1_000)]);
    assert!(rewrite(&server));
    let value = "new".repeat(1_000);
    client.call(&["SET", "{a}draft", &value, "EXAT", "9000000000"]);
    for command in ["RENAME {a}draft {a}key", "DEBUG SPILL", "SWAPDB 0 1", "SELECT 1"] {
        assert_eq!(client.cmd(command), "+OK");
    }
    fs::write(cold_file(&server), "").unwrap();

    wait::until("the value is repaired", || {
        let reply = client.call(&["GET", "{a}key"]).text;
        assert!(reply.starts_with(b"DAMAGED") || reply == value.as_bytes());
        reply == value.as_bytes() && server.info_number("memory", "cold_values_repaired") == 1
    });
    assert_eq!(client.cmd("EXPIRETIME {a}key"), ":9000000000");
}

#[test]
fn only_the_data_above_the_threshold_moves_to_disk() {
    let server = start(&[]);
    let mut client = server.connect();
    assert_eq!(client.cmd("CONFIG GET cold-values-threshold"), "*[$cold-values-threshold, $auto]");
    for number in 0..20 {
        client.call(&["SET", &format!("key{number}"), &"x".repeat(100_000)]);
    }
    assert_eq!(client.cmd("CONFIG SET cold-values-threshold 1500000"), "+OK");
    wait::until("the dataset fits", || server.info_number("memory", "used_memory_dataset") <= 1_500_000);
    assert!((500_000..1_000_000).contains(&server.info_number("memory", "cold_values_bytes")));
}
