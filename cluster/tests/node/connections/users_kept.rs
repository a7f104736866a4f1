//! Users are kept like keys, although they belong to no slot: over restarts, syncs and failovers.

use std::fs;

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::Program;
use rustidocs_runtime::testing::{Node, TempFolder, wait};

use crate::clustering::proxy::{info, raw};
use crate::connections::users::expect;
use crate::replication::{primary, replica_of, rewrite, same};

#[track_caller]
fn has_users(node: &Node, names: &str) {
    wait::until(names, || raw(node).say("ACL USERS") == names);
}

#[test]
fn users_survive_a_kill_a_rewrite_and_flushall() {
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
        has_users(&server.node, "*[$ana, $ben, $default]");
        expect(&mut server.connect(), "DBSIZE → :0\nAUTH ana a\nGET a → $null\nGET b → -NOPERM");
        rewrite(&server);
    }
}

#[test]
fn a_replica_gets_users_by_the_log_and_by_every_full_sync() {
    let primary = primary();
    let mut client = primary.connect();
    expect(&mut client, "CONFIG SET repl-digest-period 1\nACL SETUSER ana on nopass +ping");
    rewrite(&primary);
    let mut replica = replica_of(&primary);
    has_users(&replica.node, "*[$ana, $default]");
    expect(&mut replica.connect(), "ACL SETUSER ana on\nACL SETUSER ana off → -READONLY");
    let mut ana = replica.connect();
    expect(&mut ana, "AUTH ana any");
    expect(&mut client, "ACL SETUSER ben\nACL DELUSER ana → :1");
    assert!(ana.try_read().is_none());
    // Each time the log has forgotten the change: other users, equal ones, and none.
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
            same(&primary, &replica);
            has_users(&replica.node, names);
            replica.node.terminate();
        }
        replica.node.start();
    }
}

#[test]
fn users_stay_with_their_shard_when_slot_0_moves_and_survive_a_failover() {
    let mut cluster = Cluster::with_options(Program::Ours, 2, 1, &["--appendonly", "yes"]);
    let (mut first, mut second) = (raw(cluster.node(0)), raw(cluster.node(1)));
    expect(&mut first, "ACL SETUSER ana");
    expect(&mut second, "ACL SETUSER ben");
    first.call(&["SET", "", "1"]);
    let target = second.say("CLUSTER MYID");
    expect(&mut first, &format!("CLUSTER MIGRATESLOTS SLOTSRANGE 0 0 NODE {}", &target[1..]));
    wait::until("the slot has moved", || {
        second.call(&["GET", ""]).text == b"1" && first.say("DBSIZE") == ":0"
    });
    has_users(cluster.node(1), "*[$ben, $default]");
    expect(&mut first, "ACL SETUSER cleo");
    let all = "*[$ana, $cleo, $default]";
    let heir = wait::until_some("a replica has them", || {
        (2..4).find(|at| raw(cluster.node(*at)).say("ACL USERS") == all)
    });
    cluster.node_mut(0).kill();
    expect(&mut raw(cluster.node(heir)), "CLUSTER FAILOVER TAKEOVER");
    wait::until("it is a primary", || info(cluster.node(heir), "role") == "master");
    wait::until("it takes changes", || raw(cluster.node(heir)).say("ACL DELUSER ana") == ":1");
    cluster.node_mut(0).start();
    has_users(cluster.node(0), "*[$cleo, $default]");
}

#[test]
fn without_a_log_config_rewrite_keeps_the_users() {
    let folder = TempFolder::new("users");
    let file = folder.path().join("node.conf");
    fs::write(
        &file,
        format!("port 0\ndir {}\nsave \"\"\nappendonly no\nuser old on\n", folder.path().display()),
    )
    .unwrap();
    let start = || {
        let settings = cluster::config::directives::load([file.display().to_string()].into_iter()).unwrap();
        let running = cluster::start::RunningNode::start(settings).unwrap();
        (crate::support::raw::Raw::connect(running.node().port, false), running)
    };
    let (mut client, running) = start();
    expect(
        &mut client,
        "ACL SETUSER ana on >a ~it's (+get ~\"b)\nACL DELUSER old → :1\nCONFIG REWRITE\nCONFIG REWRITE",
    );
    let users = client.say("ACL LIST");
    running.stop().unwrap();
    let (mut client, running) = start();
    assert_eq!(client.say("ACL LIST"), users);
    running.stop().unwrap();
}
