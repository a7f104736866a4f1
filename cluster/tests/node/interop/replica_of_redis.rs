//! Using REPLICAOF to replicate from a running Redis or Valkey server.

use std::sync::atomic::{AtomicUsize, Ordering};

use rustidocs_runtime::testing::{TestDir, TestNode, test_seed, wait};

use crate::conformance::templates::{Generator, collections, strings};
use crate::replication::{assert_same_data, primary, replica_of};
use crate::support::raw::RawClient;
use crate::support::redis_data::{
    EXPIRING_FIELDS, assert_same, describe_keys, fill, run, supports_field_expiry,
};
use crate::support::server::TestServer;

/// Starts a redis-server that sends its snapshot without delay.
fn start_source(folder: &TestDir, options: &[&str]) -> (TestNode, RawClient) {
    let redis = TestNode::start_redis(folder.path(), options);
    let client = RawClient::connect(redis.port(), false);
    (redis, client)
}

fn field(client: &mut RawClient, name: &str) -> String {
    let info = String::from_utf8(client.call(&["INFO"]).text).unwrap();
    info.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')).expect(name).to_owned()
}

/// Waits until a node has caught up, by comparing replication offsets as an operator would.
fn wait_for_catch_up(theirs: &mut RawClient, server: &TestServer) {
    wait::until("the node has caught up", || {
        let last_error = server.info("replication", "master_link_trouble");
        assert!(!last_error.contains("stopped"), "{last_error}");
        server.info("replication", "master_link_status") == "up"
            && server.info("replication", "master_replid") == field(theirs, "master_replid")
            && server.info("replication", "slave_repl_offset") == field(theirs, "master_repl_offset")
    });
}

/// Returns false for requests that would flush all keys or block.
fn is_safe_for_workload(argv: &[Vec<u8>]) -> bool {
    let name = argv[0].to_ascii_lowercase();
    // Newer servers truncate the LSET index to 32 bits. Our node rejects that index and stops replicating.
    let is_cut = name == b"lset" && argv.get(2).is_some_and(|index| index.len() > 9);
    !is_cut && !["flush", "bl", "br", "bz", "xread"].iter().any(|start| name.starts_with(start.as_bytes()))
}

/// With `cargo xtask test --other-servers`, this test uses Valkey and then Redis 8 as the primary.
#[test]
fn node_replicates_from_redis_and_takes_over_under_load() {
    let (folder, seed) = (TestDir::new("following"), test_seed());
    println!("seed {seed}");
    let ((redis, mut theirs), mut server) =
        (start_source(&folder, &["--repl-backlog-size", "64mb"]), primary());
    fill(&mut theirs);
    if supports_field_expiry(&mut theirs) {
        run(&mut theirs, EXPIRING_FIELDS);
    }
    run(&mut server.connect(), "SET replaced 1");
    let (rounds, port) = (AtomicUsize::new(0), redis.port());
    let some_more = || {
        let now = rounds.load(Ordering::Relaxed);
        wait::until("more writes complete", || rounds.load(Ordering::Relaxed) > now + 30);
    };
    std::thread::scope(|scope| {
        let operator = scope.spawn(|| {
            run(&mut server.connect(), &format!("REPLICAOF 127.0.0.1 {port}"));
            wait::until("the snapshot is loaded", || {
                server.info("replication", "master_link_status") == "up"
            });
            wait::until("a write is acknowledged", || {
                theirs.cmd("INCR marks");
                theirs.cmd("WAIT 1 1000") == ":1"
            });
            some_more();
            let killed = theirs.cmd("CLIENT KILL TYPE replica");
            assert_eq!(killed, ":1", "{}", server.info("replication", "master_link_trouble"));
            some_more();
        });
        let mut client = RawClient::connect(port, false);
        let mut generators = [strings::TEMPLATES, collections::TEMPLATES].map(|it| Generator::new(seed, it));
        while !operator.is_finished() {
            for generator in &mut generators {
                let commands =
                    std::iter::repeat_with(|| generator.command()).filter(|argv| is_safe_for_workload(argv));
                client.call_all(&commands.take(20).collect::<Vec<_>>());
            }
            run(
                &mut client,
                "MULTI | INCR count | SELECT 3 | INCR count | SELECT 0 | XADD jobs2 * f v | EXEC",
            );
            rounds.fetch_add(1, Ordering::Relaxed);
            // Throttle the load so the backlog covers a dropped link.
            std::thread::sleep(std::time::Duration::from_millis(5));
        }
    });
    run(
        &mut theirs,
        "XGROUP CREATE jobs2 g 0 | XREADGROUP GROUP g ana COUNT 5 STREAMS jobs2 > | XAUTOCLAIM jobs2 g bo 0 0 COUNT 2
        XACK jobs g 1-9 | MOVE wide 3 | SWAPDB 0 3 | SET swapped 1 | SWAPDB 0 3 | PFADD hll a b
        MSET weight:2 1 weight:3 0 | SORT i16 BY weight:* GET weight:* STORE sorted",
    );
    let payload = theirs.call(&["DUMP", "scores"]).text;
    theirs.call(&[&b"RESTORE"[..], b"restored", b"9000000", &payload]);
    if supports_field_expiry(&mut theirs) {
        run(
            &mut theirs,
            "HSETEX few EX 9000 FIELDS 1 q 1 | HINCRBYFLOAT few q 1.5 | HINCRBY few q2 1 | HGETDEL few FIELDS 1 c
            HPEXPIRE few 9000000 NX FIELDS 2 a q2 | MSETEX 2 m 1 n 2 NX EX 9000 | SET m 2 IFEQ 1",
        );
    }
    wait_for_catch_up(&mut theirs, &server);
    assert_eq!([field(&mut theirs, "sync_full"), field(&mut theirs, "sync_partial_ok")], ["1", "1"]);
    let mut ours = server.connect();
    assert!(ours.cmd("SET k v").starts_with("-READONLY"));
    let idle = &ours.call(&["XINFO", "CONSUMERS", "jobs2", "g"]).items[0].items[5];
    assert!(idle.text.len() < 7, "a consumer has been idle for {idle:?} ms");
    assert!(ours.cmd("OBJECT IDLETIME count").len() < 5);
    run(&mut ours, "REPLICAOF NO ONE | SET after 1 | DEL after | SAVE");
    server.node.kill();
    server.node.start();
    assert_same(&describe_keys(&mut server.connect()), &describe_keys(&mut theirs));
    assert_same_data(&server, &replica_of(&server));
}

#[test]
fn replicates_from_password_protected_primary() {
    let folder = TestDir::new("following");
    let (redis, mut theirs) =
        start_source(&folder, &["--requirepass", "secret", "--repl-diskless-sync", "no"]);
    let library =
        |name: &str| format!("#!lua name={name}\nredis.register_function('{name}', function() end)");
    run(&mut theirs, "AUTH secret | SET k v");
    theirs.call_all(&[["FUNCTION", "LOAD", &library("kept")], ["FUNCTION", "LOAD", &library("gone")]]);
    let server =
        TestServer::start(&["--appendonly", "yes", "--replicaof", "127.0.0.1", &redis.port().to_string()]);
    wait::until("INFO tells", || server.info("replication", "master_link_trouble").contains("NOAUTH"));
    let (mut ours, mut listener) = (server.connect(), server.connect());
    run(&mut ours, "CONFIG SET masterauth secret");
    wait_for_catch_up(&mut theirs, &server);
    listener.cmd("SUBSCRIBE news");
    theirs.call(&["FUNCTION", "LOAD", "REPLACE", &library("later")]);
    run(&mut theirs, "FUNCTION DELETE gone | PUBLISH news hello");
    assert_eq!(format!("{:?}", listener.read()), "*[$message, $news, $hello]");
    let snapshot =
        crate::interop::from_redis::snapshot(server.node.port(), folder.path()).escape_ascii().to_string();
    assert_eq!(
        ["kept", "gone", "later"].map(|name| snapshot.matches(&format!("name={name}")).count()),
        [1, 0, 1]
    );
}

#[test]
fn replicated_command_applies_to_locally_expired_key() {
    let folder = TestDir::new("following");
    let ((redis, mut theirs), server) = (start_source(&folder, &[]), primary());
    run(&mut server.connect(), &format!("REPLICAOF 127.0.0.1 {}", redis.port()));
    wait_for_catch_up(&mut theirs, &server);
    server.node.process().unwrap().pause();
    run(&mut theirs, "MULTI | SET k a PX 200 | APPEND k b | PERSIST k | SET clock 1 PX 200 | EXEC");
    wait::until("the time has passed", || theirs.cmd("EXISTS clock") == ":0");
    server.node.process().unwrap().resume();
    wait_for_catch_up(&mut theirs, &server);
    assert_eq!(server.connect().cmd("MGET k clock"), "*[$ab, $null]");
}

#[test]
fn import_aborts_on_unsupported_value_and_reports_the_key() {
    let folder = TestDir::new("following");
    let (mut redis, mut theirs) = start_source(&folder, &["--databases", "32"]);
    let server = primary();
    let (mut ours, follow) = (server.connect(), format!("REPLICAOF 127.0.0.1 {}", redis.port()));
    let stops =
        |why: &str| wait::until(why, || server.info("replication", "master_link_trouble").contains(why));
    run(&mut theirs, "SET first 1 | SELECT 20 | SET far 1");
    run(&mut ours, &format!("SET own 1 | {follow}"));
    stops("stopped: key 'far' in database 20");
    assert_eq!(ours.cmd("MGET own first"), "*[$1, $null]");

    run(&mut theirs, "DEL far | SELECT 0");
    run(&mut ours, &follow);
    wait_for_catch_up(&mut theirs, &server);
    run(&mut theirs, "SET second 2 | MULTI | SET third 3 | SELECT 20 | SET farther 1 | EXEC | DEL farther");
    stops("stopped: key 'farther' in database 20: SET");
    assert_eq!(server.info("replication", "master_link_status"), "down");
    assert_eq!(ours.cmd("MGET own first second third"), "*[$null, $1, $2, $null]");

    // A primary that restarts without its data does not wipe the node.
    run(&mut ours, &follow);
    wait_for_catch_up(&mut theirs, &server);
    redis.kill();
    redis.start();
    stops("the primary is empty");
    assert!(ours.cmd("REPLICAOF NO ONE").starts_with("-ERR the import has stopped"));
    run(&mut ours, "REPLICAOF NO ONE | INCR third");
    assert_eq!(ours.cmd("GET third"), "$4");
}

#[test]
fn premature_promotion_requires_confirmation() {
    let folder = TestDir::new("following");
    let ((redis, mut theirs), server) =
        (start_source(&folder, &["--repl-diskless-sync-delay", "600"]), primary());
    let mut ours = server.connect();
    run(&mut theirs, "SET k v");
    run(&mut ours, &format!("REPLICAOF 127.0.0.1 {}", redis.port()));
    wait::until("the node has connected", || field(&mut theirs, "connected_slaves") == "1");
    assert!(ours.cmd("REPLICAOF NO ONE").starts_with("-ERR the snapshot has not been received"));
    run(&mut ours, "REPLICAOF NO ONE | SET own 1");
}

#[test]
fn large_snapshot_is_loaded_in_batches_with_either_framing() {
    for diskless in ["yes", "no"] {
        let folder = TestDir::new("following");
        let options =
            ["--repl-diskless-sync", diskless, "--rdbcompression", "no", "--enable-debug-command", "yes"];
        let (redis, mut theirs) = start_source(&folder, &options);
        run(&mut theirs, "DEBUG POPULATE 100 key 100000");
        let server = TestServer::start(&["--appendonly", "yes", "--cold-values-threshold", "1mb"]);
        let mut ours = server.connect();
        run(&mut ours, &format!("REPLICAOF 127.0.0.1 {}", redis.port()));
        wait_for_catch_up(&mut theirs, &server);

        assert!(server.info_number("memory", "cold_values_bytes") > 5_000_000);
        for key in (0..100).map(|number| format!("key:{number}")) {
            assert!(ours.call(&["GET", &key]) == theirs.call(&["GET", &key]), "{key}");
        }
    }
}
