//! Tests that ACL users survive restarts, syncs and failovers just as keys do, even though users do not
//! belong to any slot.

use std::fs;

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{TestDir, TestNode, wait};

use crate::clustering::proxy::{info, raw_client};
use crate::connections::users::expect;
use crate::replication::{assert_same_data, primary, replica_of, rewrite};

#[track_caller]
fn assert_users(node: &TestNode, names: &str) {
    wait::until(names, || raw_client(node).cmd("ACL USERS") == names);
}

#[test]
fn users_are_persisted_across_restarts() {
    let mut server = primary();
    // The empty key is in slot 0.
    server.connect().call(&["SET", "", "1"]);
    expect(&mut server.connect(), "ACL SETUSER ana on >a +get ~a*");
    rewrite(&server);
    expect(
        &mut server.connect(),
        "MULTI\nACL SETUSER ben → +QUEUED\nFLUSHALL → +QUEUED\nEXEC\nWAITAOF 1 0 0 → :1",
    );
    for _ in 0..2 {
        server.node.kill();
        server.node.start();
        assert_users(&server.node, "*[$ana, $ben, $default]");
        expect(&mut server.connect(), "DBSIZE → :0\nAUTH ana a\nGET a → $null\nGET b → -NOPERM");
        rewrite(&server);
    }
}

#[test]
fn acl_users_are_replicated_via_the_log_and_full_sync() {
    let primary = primary();
    let mut client = primary.connect();
    expect(&mut client, "CONFIG SET repl-digest-period 1\nACL SETUSER ana on nopass +ping");
    rewrite(&primary);
    let mut replica = replica_of(&primary);
    assert_users(&replica.node, "*[$ana, $default]");
    expect(&mut replica.connect(), "ACL SETUSER ana on\nACL SETUSER ana off → -READONLY");
    let mut ana = replica.connect();
    expect(&mut ana, "AUTH ana any");
    expect(&mut client, "ACL SETUSER ben\nACL DELUSER ana → :1");
    assert!(ana.try_read().is_none());
    // In each case, the change is no longer in the log. The cases leave the primary with different users, the
    // same users, and no added users.
    for (change, names) in [
        ("ACL SETUSER cleo", "*[$ben, $cleo, $default]"),
        ("ACL SETUSER dan\nACL DELUSER dan → :1", "*[$ben, $cleo, $default]"),
        ("ACL DELUSER ben cleo → :2", "*[$default]"),
    ] {
        replica.node.terminate();
        expect(&mut client, change);
        rewrite(&primary);
        for _ in 0..2 {
            replica.node.start();
            assert_same_data(&primary, &replica);
            assert_users(&replica.node, names);
            replica.node.terminate();
        }
        replica.node.start();
    }
}

#[test]
fn users_survive_slot_migration_and_failover() {
    let mut cluster = Cluster::with_options(ServerBinary::Ours, 2, 1, &["--appendonly", "yes"]);
    let (mut first, mut second) = (raw_client(cluster.node(0)), raw_client(cluster.node(1)));
    expect(&mut first, "ACL SETUSER ana");
    expect(&mut second, "ACL SETUSER ben");
    first.call(&["SET", "", "1"]);
    let target = second.cmd("CLUSTER MYID");
    expect(&mut first, &format!("CLUSTER MIGRATESLOTS SLOTSRANGE 0 0 NODE {}", &target[1..]));
    wait::until("the slot has moved", || {
        second.call(&["GET", ""]).text == b"1" && first.cmd("DBSIZE") == ":0"
    });
    assert_users(cluster.node(1), "*[$ben, $default]");
    expect(&mut first, "ACL SETUSER cleo");
    let all = "*[$ana, $cleo, $default]";
    let heir = wait::until_some("a replica has them", || {
        (2..4).find(|at| raw_client(cluster.node(*at)).cmd("ACL USERS") == all)
    });
    cluster.node_mut(0).kill();
    expect(&mut raw_client(cluster.node(heir)), "CLUSTER FAILOVER TAKEOVER");
    wait::until("the replica is promoted", || info(cluster.node(heir), "role") == "master");
    wait::until("the new primary accepts ACL changes", || {
        raw_client(cluster.node(heir)).cmd("ACL DELUSER ana") == ":1"
    });
    cluster.node_mut(0).start();
    assert_users(cluster.node(0), "*[$cleo, $default]");
}

#[test]
fn config_rewrite_persists_users_when_log_is_off() {
    let folder = TestDir::new("users");
    let file = folder.path().join("node.conf");
    fs::write(
        &file,
        format!("port 0\ndir {}\nsave \"\"\nappendonly no\nuser old on\n", folder.path().display()),
    )
    .unwrap();
    let start = || {
        let settings = cluster::config::directives::load([file.display().to_string()].into_iter()).unwrap();
        let running = cluster::start::RunningNode::start(settings).unwrap();
        (crate::support::raw::RawClient::connect(running.node().port, false), running)
    };
    let (mut client, running) = start();
    expect(
        &mut client,
        "ACL SETUSER ana on >a ~it's (+get ~\"b)\nACL DELUSER old → :1\nCONFIG REWRITE\nCONFIG REWRITE",
    );
    let users = client.cmd("ACL LIST");
    running.stop().unwrap();
    let (mut client, running) = start();
    assert_eq!(client.cmd("ACL LIST"), users);
    running.stop().unwrap();
}
