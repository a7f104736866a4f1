//! Tests that the service reports unsafe settings and failures that prevent saving, and recovers once they
//! are fixed.

use std::fs;

use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{
    BlockingConnection, Cluster, Process, Service, TestDir, TestNode, binary, wait,
};
use rustidocs_runtime::time::{Duration, Instant};
use serde_json::{Value, json};

use crate::support::fixture::{ServiceFixture, start_service_on};
use crate::support::http::request;
use crate::support::resp::{connect_to_owner, stored_text};
use crate::support::team::TestUser;
use crate::support::tokens::write_keys;
use crate::support::ws::Ws;

const LOG: [&str; 2] = ["--appendonly", "yes"];

/// Starts a non-cluster server and a service that uses it.
fn start_standalone(program: ServerBinary, options: &[&str]) -> (Service, TestNode, TestDir) {
    let folder = TestDir::new("health");
    let node = TestNode::start_in(program, folder.path(), options);
    (Service::start_on(&node.url(), folder.path(), &[]), node, folder)
}

fn config_set(wire: &mut BlockingConnection, name: &str, value: &str) {
    assert!(wire.call(&["CONFIG", "SET", name, value]).is_ok(), "{name} {value}");
}

/// Returns the reason why the service is unhealthy.
fn unhealthy_reason(service: &Service) -> String {
    let health = request(service, "GET", "/healthz", None);
    assert_eq!(health.status, 503, "{health:?}");
    health.error()
}

/// Waits until the service is healthy, and returns its durability guarantee for *saved* edits.
fn durability_guarantee(service: &Service) -> String {
    wait::until_some("the service is healthy", || {
        request(service, "GET", "/healthz", None).json()["saved"].as_str().map(str::to_owned)
    })
}

async fn save(ana: &mut Ws, letters: &str) {
    ana.type_text(letters).await;
    let (client, clock) = ana.own_clock();
    ana.wait_saved(client, clock).await;
}

#[test]
fn startup_fails_if_server_may_lose_acknowledged_writes() {
    let folder = TestDir::new("unsafe");
    for (program, [name, value]) in [
        (ServerBinary::Ours, ["maxmemory-policy", "allkeys-lru"]),
        (ServerBinary::Redis, ["maxmemory-policy", "volatile-ttl"]),
        (ServerBinary::Redis, ["appendfsync", "no"]),
    ] {
        let node = TestNode::start_in(program, folder.path(), &LOG);
        config_set(&mut node.connect(), name, value);
        let arguments = ["--listen", "127.0.0.1:0", "--cluster", &node.url()];
        let mut service = Process::spawn(
            &binary::workspace_binary(binary::SERVER),
            &arguments,
            &node.dir().join("service"),
        );
        assert_eq!(service.wait().code(), Some(1));
        assert!(
            service.log().contains(&format!("{} has {name} {value}", node.address())),
            "{}",
            service.log()
        );
    }
}

#[tokio::test]
async fn edits_are_not_reported_as_saved_if_eviction_is_enabled() {
    let stage = ServiceFixture::rustidocs();
    let mut ana = Ws::join(&stage.address(), "notes?saved=1").await;
    save(&mut ana, "one ").await;
    let mut wire = connect_to_owner(&stage.cluster, "notes");
    config_set(&mut wire, "maxmemory-policy", "allkeys-lru");
    ana.type_text("two ").await;
    ana.wait_for_echo().await;
    ana.receive_until(Instant::now() + Duration::from_millis(1_500)).await;
    let (client, end) = ana.own_clock();
    assert!(ana.saved.clock(client) < end);
    assert!(unhealthy_reason(&stage.service).contains("maxmemory-policy allkeys-lru"));
    // Writes stop on all primaries, regardless of which one has the unsafe setting.
    for id in ["a", "b", "c"] {
        let new = request(&stage.service, "POST", "/documents", Some(json!({ "kind": "text", "id": id })));
        assert!(new.status == 503 && new.error().contains("noeviction"), "{new:?}");
    }
    config_set(&mut wire, "maxmemory-policy", "noeviction");
    ana.wait_saved(client, end).await;
    durability_guarantee(&stage.service);
}

#[test]
fn document_can_be_deleted_when_memory_is_full() {
    for program in [ServerBinary::Ours, ServerBinary::Redis] {
        let (service, node, _folder) = start_standalone(program, &LOG);
        let create = |id| request(&service, "POST", "/documents", Some(json!({ "kind": "text", "id": id })));
        assert_eq!((create("notes").status, create("plan").status), (201, 201));
        let mut wire = node.connect();
        wire.call(&["SET", "doc:{notes}", "words"]);
        config_set(&mut wire, "maxmemory", "1");
        assert!(unhealthy_reason(&service).contains("OOM"));
        assert_eq!(request(&service, "DELETE", "/documents/notes", None).status, 204);
        let delete = json!({ "id": "1", "op": "delete", "document": "plan" }).to_string();
        wire.call(&["PUBLISH", "docs:control", &delete]);
        wait::until("both documents are deleted", || {
            wire.call(&["ZCARD", "docs:{default}"]).as_int() == Some(0)
        });
        assert_eq!(wire.call(&["EXISTS", "doc:{notes}"]).as_int(), Some(0));
        assert!(
            wire.call(&["PTTL", "doc:{notes}:meta"]).as_int() > Some(0),
            "the deletion should be recorded"
        );
        config_set(&mut wire, "maxmemory", "0");
        assert_eq!(request(&service, "GET", "/documents/notes", None).status, 404);
        assert_eq!(create("notes").status, 201);
    }
}

#[tokio::test]
async fn service_handles_failover_without_cluster_mode() {
    let (service, old, folder) = start_standalone(ServerBinary::Redis, &LOG);
    config_set(&mut old.connect(), "repl-diskless-sync-delay", "0");
    let new = TestNode::start_redis(folder.path(), &LOG);
    let mut ana = Ws::join(&service.address(), "notes?saved=1").await;
    save(&mut ana, "one ").await;
    let follow = |replica: &TestNode, port: u16| {
        replica.connect().call(&["REPLICAOF", "127.0.0.1", &port.to_string()])
    };
    follow(&new, old.port());
    wait::until("the replica has the edit", || new.connect().call(&["DBSIZE"]).as_int() > Some(0));
    // For a while there is no primary.
    follow(&old, new.port());
    unhealthy_reason(&service);
    new.connect().call(&["REPLICAOF", "NO", "ONE"]);
    save(&mut ana, "two ").await;
    assert_eq!(stored_text(&mut new.connect(), "notes"), "one two ");
    assert!(durability_guarantee(&service).ends_with("do not wait for replicas outside cluster mode"));
}

#[tokio::test]
async fn service_works_without_access_to_the_config_command() {
    let (mut service, node, _folder) = start_standalone(ServerBinary::Redis, &["--appendonly", "no"]);
    let allow = |right: &str| assert!(node.connect().call(&["ACL", "SETUSER", "default", right]).is_ok());
    allow("-config");
    service.kill();
    service.start();
    assert!(durability_guarantee(&service).contains("in memory only"));
    save(&mut Ws::join(&service.address(), "notes?saved=1").await, "one").await;
    for (command, message) in [("info", "+info"), ("xadd", "xadd"), ("spublish", "spublish")] {
        allow(&format!("-{command}"));
        assert!(unhealthy_reason(&service).contains(message), "{command}");
        allow(&format!("+{command}"));
    }
    durability_guarantee(&service);
}

#[test]
fn health_check_reports_durability_for_each_fsync_policy() {
    let (service, node, _folder) = start_standalone(ServerBinary::Redis, &LOG);
    let mut wire = node.connect();
    let server = wire.call(&["INFO", "server"]).as_str().unwrap().to_owned();
    let waits =
        !server.contains("valkey_version") && wire.call(&["WAITAOF", "0", "0", "0"]).as_error().is_none();
    assert_eq!(
        durability_guarantee(&service).contains("shortly afterward (appendfsync everysec)"),
        !waits,
        "{server}"
    );
    config_set(&mut wire, "appendfsync", "always");
    assert!(durability_guarantee(&service).starts_with("on the primary's disk;"));
    config_set(&mut wire, "appendfsync", "no");
    assert!(unhealthy_reason(&service).contains("appendfsync no"));
}

#[test]
fn unresponsive_replica_weakens_the_guarantee_but_does_not_stop_saving() {
    // This timeout keeps nodes from being marked as failed.
    let options = [&LOG[..], &["--cluster-node-timeout", "60000"]].concat();
    let stage = ServiceFixture::with_cluster(Cluster::with_options(ServerBinary::Ours, 1, 1, &options), &[]);
    let keys = stage.cluster.node(0).connect().call(&["KEYS", "*"]);
    let mut names = keys.elements().unwrap().iter().map(|key| key.as_str().unwrap());
    assert!(names.all(|name| name.starts_with("docs:{releases}:")), "{keys}");
    let replica = stage.cluster.node(1).process().unwrap();
    let is_replicated = || durability_guarantee(&stage.service).contains("and on a replica");
    assert!(is_replicated());
    replica.pause();
    wait::until("the replica has left the in-sync set", || !is_replicated());
    replica.resume();
    wait::until("the replica is in sync again", is_replicated);
}

#[test]
fn service_survives_a_rejected_control_subscription() {
    let (service, node, _folder) = start_standalone(ServerBinary::Ours, &LOG);
    let mut wire = node.connect();
    assert!(wire.call(&["ACL", "SETUSER", "default", "-subscribe"]).is_ok());
    wire.call(&["CLIENT", "KILL", "TYPE", "pubsub"]);
    wait::until("the service retries", || {
        service.process().unwrap().log().contains("failed to subscribe to docs:control")
    });
    assert!(wire.call(&["ACL", "SETUSER", "default", "+subscribe"]).is_ok());
    wait::until("the service has subscribed again", || {
        wire.call(&["PUBLISH", "docs:control", r#"{"event":"links"}"#]).as_int() == Some(1)
    });
}

#[test]
fn health_check_writes_are_throttled() {
    let (service, node, _folder) = start_standalone(ServerBinary::Redis, &LOG);
    node.connect().call(&["CONFIG", "RESETSTAT"]);
    let started = Instant::now();
    std::thread::scope(|threads| {
        for _ in 0..40 {
            threads.spawn(|| assert_eq!(request(&service, "GET", "/healthz", None).status, 200));
        }
    });
    let statistics = node.connect().call(&["INFO", "commandstats"]).as_str().unwrap().to_owned();
    let writes = statistics.split("cmdstat_xadd:calls=").nth(1).unwrap().split(',').next().unwrap();
    assert!(writes.parse::<u128>().unwrap() <= 2 + started.elapsed().as_millis() / 500, "{writes}");
}

#[test]
fn unreachable_object_store_is_reported_by_every_service() {
    let cluster = Cluster::start_rustidocs(1, 0);
    let [lost, kept] = ["lost", "kept"].map(|name| cluster.dir().path().join(name));
    let stage = ServiceFixture::with_cluster(cluster, &["--objects", lost.to_str().unwrap()]);
    let other = start_service_on(&stage.cluster, &["--objects", kept.to_str().unwrap()]);
    fs::remove_dir_all(&lost).unwrap();
    fs::write(&lost, "a file in place of the directory").unwrap();
    let problems = || request(&other, "GET", "/cluster", None).json()["problems"].take();
    wait::until("the other service reports the outage", || problems()[0]["kind"] == "store_unavailable");
    let health = request(&stage.service, "GET", "/healthz", None);
    assert_eq!((health.status, &health.json()["status"]), (200, &json!("degraded")));
}

#[tokio::test(flavor = "multi_thread")]
async fn members_keep_editing_other_documents_while_a_shard_is_down() {
    let options = [&LOG[..], &["--cluster-require-full-coverage", "no"]].concat();
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &options);
    let keys = write_keys(cluster.dir().path());
    let mut stage = ServiceFixture::with_cluster(cluster, &[&keys[0], &keys[1]]);
    let (root, lost) = (TestUser::admin(&stage.service), stage.cluster.owner_of("docs:members"));
    assert_eq!(lost, stage.cluster.owner_of("docs:{default}"), "the document list should be lost too");
    assert_ne!(lost, stage.cluster.owner_of("doc:{b}"));
    root.request("POST /documents", json!({ "kind": "text", "id": "b" }));
    root.share_with_all("b");
    let (ana, ben) = (root.add_member("Ana", "write"), root.add_member("Ben", "write"));
    root.request(&format!("DELETE /members/{}", ben.id), Value::Null);
    let mut open = ana.open("b").await;
    save(&mut open, "one").await;
    let mut members = connect_to_owner(&stage.cluster, "docs:members");
    assert!(members.call(&["CONFIG", "RESETSTAT"]).is_ok());
    wait::until("the service has read the member list", || {
        members.call(&["INFO", "commandstats"]).as_str().unwrap().contains("cmdstat_hgetall")
    });

    stage.cluster.node_mut(lost).kill();
    let status = |user: &TestUser| user.try_request("GET /documents/b/content", Value::Null).status;
    // Requests that start before the outage is confirmed time out, so do not wait for them.
    wait::until("the service uses its copy of the list", || {
        stage.service.process().unwrap().log().contains("using the last copy of the member list")
    });
    save(&mut open, " two").await;
    save(&mut ana.open("b").await, " three").await;
    ana.append("b", " four");
    ana.request("POST /documents/b/comments", json!({ "do": "add", "find": "two", "text": "Why?" }));
    assert_eq!(ana.read("b"), "one two three four");
    let health = root.get("/healthz");
    assert_eq!((&health["status"], &health["unavailable_shards"]), (&json!("degraded"), &json!(1)));
    assert_eq!(status(&ben), 401);
}

#[test]
fn search_on_a_full_disk_fails_clearly_and_is_reported_until_it_recovers() {
    let index = TestDir::new("full-index");
    let options = ["--index", index.path().to_str().unwrap(), "--save-every", "50ms"];
    let stage = ServiceFixture::with_cluster(Cluster::start_rustidocs(1, 0), &options);
    let user = TestUser::admin(&stage.service);
    let search = || user.try_request("GET /documents?search=plan", Value::Null);
    let is_reported = || user.try_request("GET /healthz", Value::Null).body.contains("its search index");
    let first = user.create_text("First plan", "one");
    wait::until("the document is indexed", || search().body.contains("First plan"));

    stage.service.process().unwrap().limit_file_size(Some(0));
    user.create_text("Second plan", "two");
    let failed = wait::until_some("search fails", || Some(search()).filter(|it| it.status == 503));
    assert!(failed.error().contains("free disk space") && !failed.body.contains(options[1]), "{failed:?}");
    wait::until("the health check reports the index", is_reported);
    assert_eq!(search().status, 503);

    stage.service.process().unwrap().limit_file_size(None);
    wait::until("search works again", || search().body.contains("Second plan"));
    // A deletion makes the service write both of its indexes now, instead of within a minute.
    user.request(&format!("DELETE /documents/{first}"), Value::Null);
    wait::until("the problem is gone", || !is_reported());
}
