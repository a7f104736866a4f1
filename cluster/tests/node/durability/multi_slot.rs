//! Tests that multi-slot writes in standalone mode log only the changed data and are atomic on disk and on
//! replicas.

use std::cell::RefCell;
use std::fs::{self, OpenOptions};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{test_seed, wait};
use shared::slot::Slot;

use crate::conformance::templates::{Generator, collections, strings};
use crate::durability::recovery::kill_and_start;
use crate::replication::{assert_same_data, primary, replica_of, rewrite, wait_in_sync};
use crate::support::contents::contents;
use crate::support::load::StopGuard;
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// Keys in four different ranges. Transfers between them keep their sum at 0.
const ACCOUNTS: [&str; 4] = ["a", "b", "c", "d"];

fn send_all(client: &mut RawClient, lines: &str) {
    for line in lines.split("; ") {
        let reply = client.cmd(line);
        assert!(!reply.starts_with('-'), "{line}: {reply}");
    }
}

thread_local! {
    /// Varies the transfers from one call to the next.
    static RNG: RefCell<Rng> = RefCell::new(Rng::from_seed(test_seed()));
}

fn transfer(client: &mut RawClient, count: usize) {
    let one = |number: usize| {
        let (from, to) = (ACCOUNTS[number % 4], ACCOUNTS[(number + 1 + number / 4 % 3) % 4]);
        [
            vec!["MULTI"],
            vec!["DECRBY", from, amount(number)],
            vec!["INCRBY", to, amount(number)],
            vec!["EXEC"],
        ]
    };
    let first = RNG.with_borrow_mut(|rng| rng.below(1_000)) as usize;
    client.call_all(&(first..first + count).flat_map(one).collect::<Vec<_>>());
}

/// Returns a varying amount, so that two partially applied transfers rarely cancel each other out.
fn amount(number: usize) -> &'static str {
    ["1", "10", "100", "1000", "10000"][number % 5]
}

/// The sum of all accounts; `None` while the node is not serving reads.
fn sum(client: &mut RawClient) -> Option<i64> {
    let reply = client.call(&[&["MGET"], &ACCOUNTS[..]].concat());
    if reply.kind == '-' {
        assert!(reply.text.starts_with(b"LOADING"), "{reply:?}");
        return None;
    }
    Some(reply.items.iter().map(|item| String::from_utf8_lossy(&item.text).parse().unwrap_or(0)).sum())
}

#[test]
fn only_the_changed_data_is_logged() {
    let server = primary();
    let mut client = server.connect();
    let members: Vec<String> = (0..20_000).map(|number| number.to_string()).collect();
    for begin in ["RPUSH queue", "RPUSH other", "SADD set", "SADD more", "ZADD ranks", "HSET hash"] {
        client.call(&begin.split(' ').chain(members.iter().map(String::as_str)).collect::<Vec<_>>());
    }
    send_all(&mut client, "SETRANGE text 100000 x; SADD few 1 2");
    for (lines, bytes_max) in [
        ("BRPOP queue other 0", 60),
        ("LMPOP 2 none other LEFT COUNT 2", 60),
        ("BZPOPMIN none ranks 0", 60),
        ("ZMPOP 2 none ranks MAX", 60),
        ("LMOVE queue other LEFT RIGHT", 200),
        ("BRPOPLPUSH queue other 0", 200),
        ("SREM more 7; SMOVE set more 7", 250),
        ("SINTERSTORE common set few", 150),
        ("ZRANGESTORE top ranks 0 1", 150),
        ("MSET a 1 b 2", 200),
        ("WATCH queue; MULTI; HSET hash f v; EXEC", 70),
        ("MULTI; LPUSH queue x; SPOP set; APPEND text y; HINCRBY hash 0 1; ZADD ranks 1 m; EXEC", 450),
        ("MULTI; RENAME queue {queue}2; INCR a; EXEC", 200),
        ("DEL other more", 200),
        ("FLUSHALL", 700),
    ] {
        let before = server.info_number("replication", "master_repl_offset");
        send_all(&mut client, lines);
        let bytes = server.info_number("replication", "master_repl_offset") - before;
        println!("{bytes} bytes: {lines}");
        assert!((1..=bytes_max).contains(&bytes), "{lines}: {bytes} bytes");
    }
}

#[test]
fn large_collection_can_be_renamed_over_another() {
    let mut server = primary();
    let replica = replica_of(&server);
    let mut client = server.connect();
    let members: Vec<String> = (0..20_000).map(|number| format!("member:{number}")).collect();
    for (begin, skipped) in [("SADD a", 0), ("SADD {a}2", 1), ("HSET b", 0)] {
        let members = members[skipped..].iter().map(String::as_str);
        client.call(&begin.split(' ').chain(members).collect::<Vec<_>>());
    }
    send_all(&mut client, "RENAME {a}2 a; RENAME a b");
    assert_eq!(client.cmd("SCARD b"), ":19999");
    assert_eq!(client.cmd("DBSIZE"), ":1");
    wait_in_sync(&server, &replica);
    assert_same_data(&server, &replica);
    assert_eq!(client.cmd("WAITAOF 1 1 0"), "*[:1, :1]");
    let before = contents(&mut client);
    assert_eq!(contents(&mut kill_and_start(&mut server)), before);
}

#[test]
fn random_transactions_are_replicated_and_persisted() {
    let seed = test_seed();
    println!("seed {seed}");
    let mut server = primary();
    let replica = replica_of(&server);
    let mut client = server.connect();
    for templates in [strings::TEMPLATES, collections::TEMPLATES] {
        let mut generator = Generator::new(seed, templates);
        for _ in 0..8 {
            let mut commands = Vec::new();
            for _ in 0..100 {
                commands.push(vec![b"MULTI".to_vec()]);
                commands.extend((0..4).map(|_| generator.command()));
                commands.push(vec![b"EXEC".to_vec()]);
            }
            client.call_all(&commands);
            assert_same_data(&server, &replica);
        }
    }
    assert_eq!(client.cmd("WAITAOF 1 1 0"), "*[:1, :1]");
    let before = contents(&mut client);
    assert_eq!(contents(&mut kill_and_start(&mut server)), before);
}

#[test]
fn partially_logged_multi_slot_write_is_discarded() {
    let mut server = TestServer::start(&["--appendonly", "yes", "--appendfsync", "no"]);
    let log = server.node.dir().join(format!("appendonlydir/range-{:02}/log.1", Slot::for_key(b"b").range()));
    let length = || fs::metadata(&log).unwrap().len();
    send_all(&mut server.connect(), "RPUSH a 1 2; RPUSH b 3");
    for lines in
        ["MULTI; LPOP a; LPOP b; EXEC", "LMOVE a b LEFT LEFT", "RENAME a b", "MSET a 1 b 2", "FLUSHALL"]
    {
        server.node.terminate();
        server.node.start();
        let mut client = server.connect();
        let (before, durable) = (contents(&mut client), length());
        send_all(&mut client, lines);
        wait::until("the write reaches the log", || {
            length() > durable && server.info_number("persistence", "aof_pending_bytes") == 0
        });
        server.node.kill();
        OpenOptions::new().write(true).open(&log).unwrap().set_len(durable).unwrap();
        server.node.start();
        assert_eq!(contents(&mut server.connect()), before, "{lines}");
    }
}

/// Runs the `meanwhile` callback while transfers are running in the background.
fn with_transfers(primary: &TestServer, meanwhile: impl FnOnce()) {
    let (stop, mut client) = (AtomicBool::new(false), primary.connect());
    thread::scope(|scope| {
        let _stops = StopGuard(&stop);
        scope.spawn(|| {
            while !stop.load(Ordering::Relaxed) {
                transfer(&mut client, 7);
            }
        });
        meanwhile();
    });
}

/// Repeatedly checks the sum on a replica until the replica has caught up with the primary.
fn read_until_caught_up(primary: &TestServer, replica: &TestServer) {
    let (goal, mut reader) = (primary.info_number("replication", "master_repl_offset"), replica.connect());
    wait::until("the replica has caught up", || {
        let sums: Vec<_> = (0..200).map(|_| sum(&mut reader)).collect();
        assert!(sums.iter().flatten().all(|sum| *sum == 0), "{sums:?}");
        sums[199].is_some() && replica.info_number("replication", "slave_repl_offset") >= goal
    });
}

#[test]
fn reads_on_a_replica_never_see_a_partial_transaction() {
    let primary = primary();
    let mut replica = replica_of(&primary);
    with_transfers(&primary, || {
        for round in 0..4 {
            (0..3).for_each(|_| read_until_caught_up(&primary, &replica));
            primary.connect().cmd("CLIENT KILL TYPE replica");
            read_until_caught_up(&primary, &replica);
            replica.node.kill();
            transfer(&mut primary.connect(), 1_000);
            if round % 2 == 1 {
                // The replica needs a full sync.
                rewrite(&primary);
            }
            replica.node.start();
            read_until_caught_up(&primary, &replica);
        }
    });
    assert_same_data(&primary, &replica);
    assert_eq!(replica.info_number("replication", "range_digests_differed"), 0);
}

#[test]
fn interrupted_full_sync_blocks_reads_until_replica_catches_up() {
    let mut primary = primary();
    let mut replica = replica_of(&primary);
    transfer(&mut primary.connect(), 10);
    wait_in_sync(&primary, &replica);
    replica.node.terminate();
    primary.node.terminate();
    // This is the state between two ranges of a full sync.
    let mark = replica.node.dir().join("appendonlydir/incomplete");
    fs::write(&mark, "").unwrap();
    replica.node.start();
    assert_eq!(sum(&mut replica.connect()), None);
    assert!(replica.connect().cmd("REPLICAOF NO ONE").starts_with("-ERR this replica has only part"));
    primary.node.start();
    assert_same_data(&primary, &replica);
    assert!(!mark.exists());
}

#[test]
fn multi_slot_writes_are_recovered_from_single_key_log_entries() {
    let mut server = primary();
    server.node.terminate();
    let config = persistence::Config::new(server.node.dir().join("appendonlydir"));
    let (store, _) = persistence::Store::open(&config, &()).unwrap();
    for argv in [&["SET", "a", "1"][..], &["SET", "b", "2"], &["DEL", "a"], &["SET", "c", "1"]] {
        store
            .append(Slot::for_key(argv[1].as_bytes()), |out| shared::resp::write::request(out, argv))
            .unwrap();
    }
    store.close().unwrap();
    drop(store);
    server.node.start();
    assert_eq!(server.connect().cmd("MGET a b c"), "*[$null, $2, $1]");
}
