//! SORT tests for cases that the random commands in [`crate::conformance::templates`] do not cover:
//! databases, replicas, clusters and limits.

use rustidocs_runtime::testing::wait;

use crate::commands::databases::check;
use crate::conformance::scripts::assert_matches_redis;
use crate::replication::{assert_same_data, primary, replica_of};
use crate::support::server::TestServer;

#[test]
fn patterns_resolve_in_the_selected_database() {
    assert_matches_redis(
        &[],
        "a MSET w_1 9 w_2 8 w_4 7
         a SELECT 1
         a RPUSH l 3 1 2 4
         a MSET w_1 20 w_2 -1.5 w_3 20 n_1 b n_2 a w_1-> arrow
         a HSET h_1 f 2 g x
         a HSET h_2 f 1
         a SORT l BY w_*
         a SORT l BY w_* DESC LIMIT 1 2 GET # GET n_* GET h_*->g GET w_*-> GET fixed GET h_*
         a SORT_RO l BY h_*->f
         a SORT l BY n_*
         a SORT l BY n_* ALPHA DESC
         a SORT l BY w_* GET n_* STORE first STORE out
         a LRANGE out 0 -1
         a EXISTS first
         a SORT none STORE out
         a EXISTS out
         a SORT_RO l STORE out
         a SORT w_1
         a SORT l BY
         a MULTI
         a SET w_4 -9
         a SORT l BY w_* STORE l
         a LRANGE l 0 -1
         a EXEC
         a COMMAND GETKEYSANDFLAGS SORT l BY store STORE a STORE b",
    );
}

#[test]
fn stored_result_is_replicated_and_persisted() {
    let mut server = primary();
    let replica = replica_of(&server);
    let (mut client, mut waiter) = (server.connect(), server.connect());
    client.call_all(
        &(0..2_000).map(|n| ["RPUSH".to_owned(), "l".to_owned(), n.to_string()]).collect::<Vec<_>>(),
    );
    waiter.send_line("BLPOP out 0");
    wait::until("the client is blocked", || server.info_number("clients", "blocked_clients") == 1);
    check(&mut client, "MSET w_7 -2 w_9 -1 → +OK\nSORT l BY w_* STORE out → :2000");
    assert_eq!(format!("{:?}", waiter.read()), "*[$out, $7]");
    check(&mut client, "DEL w_7 w_9 → :2\nWAITAOF 1 0 0 → *[:1");
    assert_same_data(&server, &replica);
    server.node.kill();
    server.node.start();
    check(&mut server.connect(), "LLEN out → :1999\nLINDEX out 0 → $9");
}

#[test]
fn sort_patterns_are_limited_to_one_slot_in_cluster_mode() {
    let server = TestServer::start(&["--cluster-enabled", "yes"]);
    let mut client = server.connect();
    client.cmd("CLUSTER ADDSLOTSRANGE 0 16383");
    wait::until("the cluster is up", || client.cmd("CLUSTER INFO").contains("cluster_state:ok"));
    check(
        &mut client,
        "RPUSH {t}l 1 2 → :2
         MSET {t}w1 5 {t}w2 4 → +OK
         SORT {t}l BY {t}w* GET # GET {t}w* → *[$2, $4, $1, $5]
         SORT {t}l BY nosort → *[$1, $2]
         SORT {t}l BY w* → -ERR BY option of SORT denied in Cluster mode
         SORT {t}l BY *{t} → -ERR BY option
         SORT {t}l BY {t*} → -ERR BY option
         SORT {t}l GET {u}* → -ERR GET option of SORT denied in Cluster mode
         SORT {t}l STORE other → -CROSSSLOT",
    );
}

#[test]
fn oversized_sort_result_is_rejected() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    client.call(&["RPUSH", "l", &"x".repeat(1 << 20)]);
    let request = format!("SORT l ALPHA {}STORE l", "GET # ".repeat(1_025));
    assert!(client.cmd(&request).contains("exceed 1 GiB"));
    assert_eq!(client.cmd("LLEN l"), ":1");
}

#[test]
fn sort_store_emits_the_same_events_as_redis() {
    assert_matches_redis(
        &["--notify-keyspace-events", "EA"],
        "a RPUSH l 2 1
         e PSUBSCRIBE __key*
         a SORT l STORE out
         e <
         a SORT l
         a SORT none STORE out
         e <",
    );
}

#[test]
fn sort_checks_key_permissions_like_redis() {
    assert_matches_redis(
        &[],
        "a RPUSH in 2 1
         a ACL SETUSER sorter on nopass +sort %R~in %W~out
         b AUTH sorter any
         b SORT in STORE out
         b SORT in STORE in
         b SORT out
         b SORT in BY w_*
         b SORT in GET w_*",
    );
}
