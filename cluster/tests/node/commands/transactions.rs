//! MULTI, EXEC, DISCARD and WATCH, compared with redis-server.

use rustidocs_runtime::testing::wait;
use std::time::{Duration, Instant};

use crate::conformance::scripts::{assert_each_matches_redis, assert_matches_redis};
use crate::support::server::TestServer;

#[test]
fn exec_runs_all_queued_commands_despite_errors() {
    assert_matches_redis(
        &[],
        "a MULTI
         a SET k 1
         a LPUSH k x
         a INCR k
         a GET k
         b GET k
         a EXEC
         a GET k
         a MULTI
         a EXEC
         a EXEC
         a DISCARD
         a MULTI
         a SET k 9
         a EXEC now
         a EXEC
         a MULTI
         a MULTI
         a WATCH k
         a SET k 2
         a DISCARD
         a GET k
         a ? HELLO 3
         a MULTI
         a HSET h f v
         a HGETALL h
         a PING
         a ECHO hello
         a EXEC
         a MULTI
         a SELECT 0
         a GET k
         a EXEC",
    );
}

#[test]
fn rejected_command_aborts_exec() {
    let refused = ["NOSUCH", "GET", "SET k", "SUBSCRIBE", "HSET h f", "NOSUCH very many words"];
    assert_each_matches_redis(
        &[],
        &refused.map(|refused| {
            format!(
                "a MULTI
                 a SET k 1
                 a {refused}
                 a SET k 2
                 a EXEC
                 a EXISTS k
                 a SET k 3
                 a GET k"
            )
        }),
    );
}

#[test]
fn exec_aborts_if_a_watched_key_is_modified() {
    let changes = [
        "b SET k 2",
        "a SET k 2",
        "b DEL k",
        "b APPEND k x",
        "b EXPIRE k 1000",
        "b RENAME k other",
        "b RENAME other k",
        "b COPY other k REPLACE",
        "b FLUSHALL",
        "b FLUSHDB",
        "b SET other 2",
        "b GET k",
        "b PERSIST k",
        "b SETNX k 5",
        "b SET k 2 XX GET",
        "b LPUSH k x",
        "b MSET other 1 k 3",
        "b GETDEL k",
        "b GETEX k EX 100",
        "b GETEX k",
        "b SETRANGE k 1 ''",
        "b DEL l",
        "b RPUSH l x",
        "b LREM l 0 nosuch",
        "b LTRIM l 0 -1",
        "b SADD s a",
        "b SADD s b",
        "b SREM s nosuch",
        "b HSET h f v",
        "b ZADD z 1 a",
        "b ZADD z 2 a",
        "b XADD x 2-0 f v",
        "b XTRIM x MAXLEN 100",
    ];
    assert_each_matches_redis(
        &[],
        &changes.map(|change| {
            format!(
                "a SET k 1
                 a SET other 1
                 a RPUSH l a
                 a SADD s a
                 a HSET h f v
                 a ZADD z 1 a
                 a XADD x 1-0 f v
                 a WATCH k l s h z x
                 {change}
                 a MULTI
                 a SET won 1
                 a EXEC
                 a EXISTS won
                 a MULTI
                 a PING
                 a EXEC"
            )
        }),
    );
}

#[test]
fn exec_is_rejected_if_queued_command_is_no_longer_allowed() {
    let states = [
        ("CONFIG SET min-replicas-to-write 1", "CONFIG SET min-replicas-to-write 0"),
        ("CONFIG SET maxmemory 1", "CONFIG SET maxmemory 0"),
        ("REPLICAOF 127.0.0.1 1", "REPLICAOF NO ONE"),
    ];
    let queues = ["SET k 2", "GET k\na INCR n", "DEL k", "GET k", "PING", ""];
    let scripts = states.iter().flat_map(|(forbid, allow)| {
        queues.iter().map(move |queue| {
            let queued = if queue.is_empty() { String::new() } else { format!("a {queue}") };
            format!(
                "a SET k 1
                 a WATCH k
                 a MULTI
                 {queued}
                 b {forbid}
                 a EXEC
                 a EXEC
                 a GET k
                 b {allow}
                 a GET k
                 a EXISTS n
                 a ! SET k 3 +OK"
            )
        })
    });
    assert_each_matches_redis(&["--appendonly", "yes"], &scripts.collect::<Vec<_>>());
}

#[test]
fn unwatch_discard_and_exec_clear_watches() {
    let ends = ["a UNWATCH", "a MULTI\na DISCARD", "a MULTI\na EXEC", "a RESET"];
    assert_each_matches_redis(
        &[],
        &ends.map(|end| {
            format!(
                "a WATCH k
                 {end}
                 b SET k 2
                 a MULTI
                 a GET k
                 a EXEC"
            )
        }),
    );
}

#[test]
fn exec_aborts_if_a_watched_key_expires_without_being_accessed() {
    // The key must still exist at WATCH, even on a busy machine.
    assert_matches_redis(
        &[],
        "a SET k 1 PX 2500
         a WATCH k
         b ! EXISTS k :0
         a MULTI
         a PING
         a EXEC",
    );
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    assert_eq!(client.cmd("SET k 1 PX 2500"), "+OK");
    assert_eq!(client.cmd("WATCH k"), "+OK");
    wait::until("the key is reclaimed", || server.info_number("stats", "expired_keys") == 1);
    assert_eq!([client.cmd("MULTI"), client.cmd("PING"), client.cmd("EXEC")], ["+OK", "+QUEUED", "*null[]"]);
}

#[test]
fn watch_ignores_expired_key_unless_it_is_recreated() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    // The node soon removes the expired key. WATCH may come before or after that.
    for round in 0..40 {
        client.cmd("SET k 1 PX 5");
        let dead = Instant::now() + Duration::from_millis(7);
        while Instant::now() < dead {}
        assert_eq!(client.cmd("WATCH k"), "+OK");
        assert_eq!(client.cmd("MULTI"), "+OK");
        assert_eq!(client.cmd("PING"), "+QUEUED");
        assert_eq!(client.cmd("EXEC"), "*[+PONG]", "round {round}");
    }
    client.cmd("SET k 1 PX 5");
    let dead = Instant::now() + Duration::from_millis(7);
    while Instant::now() < dead {}
    client.cmd("WATCH k");
    server.connect().cmd("SET k 2");
    assert_eq!([client.cmd("MULTI"), client.cmd("PING"), client.cmd("EXEC")], ["+OK", "+QUEUED", "*null[]"]);
}

#[test]
fn cluster_transaction_is_confined_to_one_slot() {
    assert_matches_redis(
        &["--cluster-enabled", "yes"],
        "a CLUSTER ADDSLOTSRANGE 0 16383
         a ! SET {t}a 1 +OK
         a MULTI
         a SET {t}a 1
         a SET {t}b 2
         a EXEC
         a MULTI
         a MSET {t}a 1 {u}b 2
         a EXEC
         a MULTI
         a SET {t}a 3
         a SET {u}b 4
         a EXEC
         a GET {t}a
         a PING
         a WATCH {t}a {u}b
         a MSET {t}a 1 {u}b 2",
    );
}
