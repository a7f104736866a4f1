//! Tests settings and faults with which nothing is saved: the service says so, and recovers.

use rustidocs_runtime::testing::node::Program;
use rustidocs_runtime::testing::{Cluster, Node, Process, Service, TempFolder, Wire, binary, wait};
use rustidocs_runtime::time::{Duration, Instant};
use serde_json::json;

use crate::support::http::request;
use crate::support::resp::{owner, stored_text};
use crate::support::stage::Stage;
use crate::support::ws::Ws;

const LOG: [&str; 2] = ["--appendonly", "yes"];

/// A server without cluster mode, and a service on it.
fn single(program: Program, options: &[&str]) -> (Service, Node, TempFolder) {
    let folder = TempFolder::new("health");
    let node = Node::start_in(program, folder.path(), options);
    (Service::start_on(&node.url(), folder.path(), &[]), node, folder)
}

fn set(wire: &mut Wire, name: &str, value: &str) {
    assert!(wire.call(&["CONFIG", "SET", name, value]).is_ok(), "{name} {value}");
}

/// Returns the reason why the service is not healthy.
fn problem(service: &Service) -> String {
    let health = request(service, "GET", "/healthz", None);
    assert_eq!(health.status, 503, "{health:?}");
    health.error()
}

/// Waits until the service is healthy, and returns the meaning of *saved*.
fn meaning(service: &Service) -> String {
    wait::until_some("the service is healthy", || {
        request(service, "GET", "/healthz", None).json()["saved"].as_str().map(str::to_owned)
    })
}

async fn save(ana: &mut Ws, letters: &str) {
    ana.type_in(letters).await;
    let (client, clock) = ana.own();
    ana.wait_saved(client, clock).await;
}

#[test]
fn the_service_does_not_start_on_a_server_that_may_lose_what_it_confirms() {
    let folder = TempFolder::new("unsafe");
    for (program, [name, value]) in [
        (Program::Ours, ["maxmemory-policy", "allkeys-lru"]),
        (Program::Redis, ["maxmemory-policy", "volatile-ttl"]),
        (Program::Redis, ["appendfsync", "no"]),
    ] {
        let node = Node::start_in(program, folder.path(), &LOG);
        set(&mut node.wire(), name, value);
        let arguments = ["--listen", "127.0.0.1:0", "--cluster", &node.url()];
        let mut service =
            Process::spawn(&binary::ours(binary::SERVER), &arguments, &node.dir().join("service"));
        assert_eq!(service.wait().code(), Some(1));
        assert!(
            service.log().contains(&format!("{} has {name} {value}", node.address())),
            "{}",
            service.log()
        );
    }
}

#[tokio::test]
async fn nothing_is_called_saved_from_the_moment_at_which_a_primary_may_evict() {
    let stage = Stage::ours();
    let mut ana = Ws::join(&stage.address(), "notes?saved=1").await;
    save(&mut ana, "one ").await;
    let mut wire = owner(&stage.cluster, "notes");
    set(&mut wire, "maxmemory-policy", "allkeys-lru");
    ana.type_in("two ").await;
    ana.seen().await;
    ana.hear_until(Instant::now() + Duration::from_millis(1_500)).await;
    let (client, end) = ana.own();
    assert!(ana.saved.clock(client) < end);
    assert!(problem(&stage.service).contains("maxmemory-policy allkeys-lru"));
    // No primary gets anything new, whichever has the setting.
    for id in ["a", "b", "c"] {
        let new = request(&stage.service, "POST", "/documents", Some(json!({ "kind": "text", "id": id })));
        assert!(new.status == 503 && new.error().contains("noeviction"), "{new:?}");
    }
    set(&mut wire, "maxmemory-policy", "noeviction");
    ana.wait_saved(client, end).await;
    meaning(&stage.service);
}

#[test]
fn a_document_is_deleted_when_the_memory_is_full() {
    for program in [Program::Ours, Program::Redis] {
        let (service, node, _folder) = single(program, &LOG);
        let create = |id| request(&service, "POST", "/documents", Some(json!({ "kind": "text", "id": id })));
        assert_eq!((create("notes").status, create("plan").status), (201, 201));
        let mut wire = node.wire();
        wire.call(&["SET", "doc:{notes}", "words"]);
        set(&mut wire, "maxmemory", "1");
        assert!(problem(&service).contains("OOM"));
        assert_eq!(request(&service, "DELETE", "/documents/notes", None).status, 204);
        let delete = json!({ "id": "1", "op": "delete", "document": "plan" }).to_string();
        wire.call(&["PUBLISH", "docs:control", &delete]);
        wait::until("both are deleted", || wire.call(&["ZCARD", "docs:{default}"]).as_int() == Some(0));
        assert_eq!(wire.call(&["EXISTS", "doc:{notes}"]).as_int(), Some(0));
        assert!(wire.call(&["PTTL", "doc:{notes}:meta"]).as_int() > Some(0), "the deletion is remembered");
        set(&mut wire, "maxmemory", "0");
        assert_eq!(request(&service, "GET", "/documents/notes?format=info", None).status, 404);
        assert_eq!(create("notes").status, 201);
    }
}

#[tokio::test]
async fn without_cluster_mode_the_service_follows_a_failover() {
    let (service, old, folder) = single(Program::Redis, &LOG);
    set(&mut old.wire(), "repl-diskless-sync-delay", "0");
    let new = Node::redis(folder.path(), &LOG);
    let mut ana = Ws::join(&service.address(), "notes?saved=1").await;
    save(&mut ana, "one ").await;
    let follow =
        |replica: &Node, port: u16| replica.wire().call(&["REPLICAOF", "127.0.0.1", &port.to_string()]);
    follow(&new, old.port());
    wait::until("the replica has the edit", || new.wire().call(&["DBSIZE"]).as_int() > Some(0));
    // For a while there is no primary.
    follow(&old, new.port());
    problem(&service);
    new.wire().call(&["REPLICAOF", "NO", "ONE"]);
    save(&mut ana, "two ").await;
    assert_eq!(stored_text(&mut new.wire(), "notes"), "one two ");
    assert!(meaning(&service).ends_with("no replica is waited for"));
}

#[tokio::test]
async fn the_service_needs_no_right_to_config_and_says_which_right_it_lacks() {
    let (mut service, node, _folder) = single(Program::Redis, &["--appendonly", "no"]);
    let allow = |right: &str| assert!(node.wire().call(&["ACL", "SETUSER", "default", right]).is_ok());
    allow("-config");
    service.kill();
    service.start();
    assert!(meaning(&service).contains("in memory only"));
    save(&mut Ws::join(&service.address(), "notes?saved=1").await, "one").await;
    for (command, words) in [("info", "+info"), ("xadd", "xadd"), ("spublish", "spublish")] {
        allow(&format!("-{command}"));
        assert!(problem(&service).contains(words), "{command}");
        allow(&format!("+{command}"));
    }
    meaning(&service);
}

#[test]
fn health_tells_what_saved_means_with_each_policy_to_sync() {
    let (service, node, _folder) = single(Program::Redis, &LOG);
    let mut wire = node.wire();
    let server = wire.call(&["INFO", "server"]).as_str().unwrap().to_owned();
    let waits =
        !server.contains("valkey_version") && wire.call(&["WAITAOF", "0", "0", "0"]).as_error().is_none();
    assert_eq!(meaning(&service).contains("soon after (appendfsync everysec)"), !waits, "{server}");
    set(&mut wire, "appendfsync", "always");
    assert!(meaning(&service).starts_with("on the disk of its primary;"));
    set(&mut wire, "appendfsync", "no");
    assert!(problem(&service).contains("appendfsync no"));
}

#[test]
fn health_waits_for_the_replica_and_leaves_no_key() {
    // With this timeout, no node is marked as failed meanwhile.
    let options = [&LOG[..], &["--cluster-node-timeout", "60000"]].concat();
    let stage = Stage::on(Cluster::with_options(Program::Ours, 1, 1, &options), &[]);
    assert_eq!(stage.cluster.node(0).wire().call(&["DBSIZE"]).as_int(), Some(0));
    let replica = stage.cluster.node(1).process().unwrap();
    replica.pause();
    assert!(problem(&stage.service).contains("does not confirm"));
    replica.resume();
    meaning(&stage.service);
}

#[test]
fn many_questions_about_health_make_few_writes() {
    let (service, node, _folder) = single(Program::Redis, &LOG);
    node.wire().call(&["CONFIG", "RESETSTAT"]);
    let started = Instant::now();
    std::thread::scope(|threads| {
        for _ in 0..40 {
            threads.spawn(|| assert_eq!(request(&service, "GET", "/healthz", None).status, 200));
        }
    });
    let statistics = node.wire().call(&["INFO", "commandstats"]).as_str().unwrap().to_owned();
    let writes = statistics.split("cmdstat_xadd:calls=").nth(1).unwrap().split(',').next().unwrap();
    assert!(writes.parse::<u128>().unwrap() <= 2 + started.elapsed().as_millis() / 500, "{writes}");
}
