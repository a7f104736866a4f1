//! Checks that the INFO fields used by monitoring tools report accurate values.

use rustidocs_runtime::testing::wait;

use crate::replication::{primary, replica_of, rewrite, wait_in_sync};
use crate::support::server::TestServer;

#[test]
fn traffic_counters_include_disconnected_clients() {
    let server = TestServer::start(&["--availability-zone", "north"]);
    assert_eq!(server.info("server", "availability_zone"), "north");
    let mut client = server.connect();
    wait::until("the setup connections are closed", || {
        client.cmd("INFO clients").contains("connected_clients:1\\r")
    });
    client.cmd("CONFIG RESETSTAT");
    let mut other = server.connect();
    other.send_bytes(b"PING\r\nQUIT\r\n");
    while other.try_read().is_some() {}
    let stats = client.cmd("INFO stats");
    // The reset command itself completes after the reset, with `+OK`.
    for field in ["total_commands_processed:3", "total_net_input_bytes:37", "total_net_output_bytes:17"] {
        assert!(stats.contains(&format!("{field}\\r")), "{field} in {stats}");
    }
    wait::until("the command rate is nonzero", || {
        server.info_number("stats", "instantaneous_ops_per_sec") > 0
    });
}

#[test]
fn memory_stats_include_peak_usage_and_client_buffers() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    let value = "v".repeat(100_000);
    client.call_all(&[&["WATCH", "a", "b"][..], &["MULTI"], &["SET", "k", &value]]);
    assert!(server.info_number("memory", "mem_clients_normal") > 100_000);
    assert_eq!(
        ["watching_clients", "total_watched_keys"].map(|it| server.info_number("clients", it)),
        [1, 2]
    );
    client.cmd("EXEC");
    assert!(server.info_number("memory", "used_memory_dataset") > 100_000);
    client.cmd("DEL k");
    assert!(server.info_number("memory", "used_memory") < 1_000);
    assert!(server.info_number("memory", "used_memory_peak") > 100_000);
}

#[test]
fn keys_do_not_expire_during_a_pause() {
    let server = TestServer::start(&[]);
    let (mut client, mut writer) = (server.connect(), server.connect());
    client.call_all(&[
        &["MULTI"][..],
        &["SET", "k", "v", "PX", "1"],
        &["CLIENT", "PAUSE", "60000", "WRITE"],
        &["EXEC"],
    ]);
    writer.send_line("SET other v");
    wait::until("the client is blocked", || server.info_number("clients", "blocked_clients") == 1);
    wait::until("the key is hidden", || client.cmd("GET k") == "$null");
    assert_eq!(server.info("clients", "paused_actions"), "write");
    assert_eq!(server.info_number("stats", "expired_keys"), 0);
    client.cmd("CLIENT UNPAUSE");
    assert_eq!(writer.read().text, b"OK");
    wait::until("the key is removed", || server.info_number("stats", "expired_keys") == 1);
}

#[test]
fn replication_stats_are_tracked_separately() {
    let primary = primary();
    let mut client = primary.connect();
    client.cmd("SET k v");
    rewrite(&primary);
    assert!(primary.info_number("persistence", "aof_rewrites") > 0);
    let replica = replica_of(&primary);
    wait_in_sync(&primary, &replica);
    client.call(&["SET", "k", &"v".repeat(10_000)]);
    wait_in_sync(&primary, &replica);
    assert_eq!(
        primary.info_number("stats", "sync_full") + primary.info_number("stats", "sync_partial_ok"),
        1
    );
    assert!(primary.info_number("stats", "total_net_repl_output_bytes") > 10_000);
    assert!(replica.info_number("stats", "total_net_repl_input_bytes") > 10_000);
    assert_ne!(primary.info("server", "run_id"), replica.info("server", "run_id"));
    assert!(client.cmd("CLIENT LIST TYPE replica").contains(" flags=S "));
    assert!(!client.cmd("CLIENT LIST TYPE normal").contains(" flags=S "));
}

#[test]
fn average_ttl_follows_every_change_to_an_expiry() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    for (commands, database, expected_s) in [
        ("SET permanent 1", "db0", 0),
        ("SET {t}a 1 EX 10000;SET {t}b 1 EX 30000", "db0", 20_000),
        ("EXPIRE {t}a 50000", "db0", 40_000),
        ("SET {t}c 1 EX 10000;PERSIST {t}a", "db0", 20_000),
        ("MOVE {t}b 1", "db0", 10_000),
        ("SWAPDB 1 2", "db2", 30_000),
        ("FLUSHALL;SET {t}a 1 EX 70000;SET other 1 EX 90000", "db0", 80_000),
    ] {
        for command in commands.split(';') {
            client.cmd(command);
        }
        // A background task may be holding a partition's lock.
        wait::until(commands, || {
            let line = server.info("keyspace", database);
            let ttl_ms: u64 = line.split_once(",avg_ttl=").expect(&line).1.parse().unwrap();
            (ttl_ms / 1_000).abs_diff(expected_s) < 1_000
        });
    }
}
