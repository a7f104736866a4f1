//! Tests for cluster replicas, covering their IDs, command replies and replicated data.

use std::process::Command;

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::{ServerBinary, TestNode};
use rustidocs_runtime::testing::{TestDir, binary, wait};
use shared::slot::Slot;

use crate::support::contents::contents;
use crate::support::raw::RawClient;

fn raw_client(node: &TestNode) -> RawClient {
    RawClient::connect(node.port(), false)
}

fn id(node: &TestNode) -> String {
    String::from_utf8(raw_client(node).call(&["CLUSTER", "MYID"]).text).unwrap()
}

/// Sets `count` keys across the cluster, each on its slot's primary.
fn fill(cluster: &Cluster, name: &str, count: usize) {
    for number in 0..count {
        let key = format!("{name}:{number}");
        let owner = cluster.node(cluster.owner_of(&key));
        assert_eq!(raw_client(owner).call(&["SET", &key, name]).text, b"OK");
    }
}

/// Checks that each replica matches its primary. Replicas are listed after the primaries, in the same order.
fn assert_replicas_match(cluster: &Cluster, primaries: usize) {
    for index in 0..primaries {
        let (mut primary, mut replica) =
            (raw_client(cluster.node(index)), raw_client(cluster.node(primaries + index)));
        assert_eq!(replica.cmd("READONLY"), "+OK");
        let mut held = None;
        wait::until("the replica has caught up", || {
            held = Some((contents(&mut primary), contents(&mut replica)));
            held.as_ref().is_some_and(|(ours, theirs)| ours == theirs)
        });
        assert!(held.is_some_and(|(ours, _)| !ours.is_empty()));
    }
}

#[test]
fn replicas_mirror_primaries_and_serve_readonly_clients() {
    let cluster = Cluster::start_rustidocs(3, 1);
    fill(&cluster, "key", 60);
    assert_replicas_match(&cluster, 3);
    let owner = cluster.owner_of("key:1");
    let (port, slot) = (cluster.node(owner).port(), Slot::for_key(b"key:1"));
    let mut reader = raw_client(cluster.node(3 + owner));
    let moved = format!("-MOVED {slot} 127.0.0.1:{port}");
    assert_eq!(reader.cmd("GET key:1"), moved);
    assert_eq!(reader.cmd("READONLY"), "+OK");
    assert_eq!(reader.cmd("GET key:1"), "$key");
    assert_eq!(reader.cmd("SET key:1 x"), moved, "writes go to the primary");
    let other = (0..60).map(|number| format!("key:{number}")).find(|key| cluster.owner_of(key) != owner);
    let answer = reader.cmd(&format!("GET {}", other.unwrap()));
    assert!(answer.starts_with("-MOVED "), "{answer}: another primary owns the slot");
    assert_eq!(reader.cmd("READWRITE"), "+OK");
    assert_eq!(reader.cmd("GET key:1"), moved);
    // WAIT and WAITAOF count the replicas.
    let mut writer = raw_client(cluster.node(owner));
    writer.cmd("SET key:1 y");
    assert_eq!(writer.cmd("WAITAOF 1 1 10000"), "*[:1, :1]");
}

#[test]
fn replica_assignments_propagate_and_survive_restarts() {
    let mut cluster = Cluster::start_rustidocs(2, 2);
    let [first, second] = [id(cluster.node(0)), id(cluster.node(1))];
    for node in cluster.nodes() {
        let mut client = raw_client(node);
        wait::until("all nodes list the replicas", || {
            let replicas =
                |of: &str, client: &mut RawClient| client.call(&["CLUSTER", "REPLICAS", of]).items.len();
            replicas(&first, &mut client) == 2 && replicas(&second, &mut client) == 2
        });
        let nodes = String::from_utf8(client.call(&["CLUSTER", "NODES"]).text).unwrap();
        assert_eq!(nodes.matches(&format!("slave {first} ")).count(), 2, "{nodes}");
        let slots = client.call(&["CLUSTER", "SLOTS"]).items;
        assert!(slots.iter().all(|range| range.items.len() == 5), "{slots:?}");
        let shards = client.call(&["CLUSTER", "SHARDS"]).items;
        let copies: Vec<_> = shards.iter().map(|shard| shard.items[3].items.len()).collect();
        assert_eq!(copies, [3, 3]);
    }
    let shard = raw_client(cluster.node(2)).call(&["CLUSTER", "MYSHARDID"]).text;
    assert_eq!(shard, first.as_bytes());
    fill(&cluster, "before", 20);
    for index in [2, 0] {
        cluster.node_mut(index).kill();
        cluster.node_mut(index).start();
        cluster.wait_until_healthy();
        fill(&cluster, &format!("after{index}"), 20);
    }
    for replica in 2..4 {
        wait::until("the replication link is up", || {
            let info = raw_client(cluster.node(replica)).call(&["INFO", "replication"]).text;
            let info = String::from_utf8(info).unwrap();
            info.contains("role:slave") && info.contains("master_link_status:up")
        });
        // The restarted node also reports its primary.
        let port = cluster.node(replica % 2).port();
        let mut client = raw_client(cluster.node(replica));
        let info = String::from_utf8(client.call(&["INFO", "replication"]).text).unwrap();
        assert!(info.contains(&format!("master_host:127.0.0.1\r\nmaster_port:{port}\r\n")), "{info}");
        assert!(client.cmd("ROLE").starts_with(&format!("*[$slave, $127.0.0.1, :{port}, ")));
    }
    assert_replicas_match(&cluster, 2);
}

#[test]
fn replicating_from_invalid_primary_is_rejected() {
    let cluster = Cluster::start_rustidocs(2, 1);
    let ids: Vec<String> = cluster.nodes().iter().map(id).collect();
    let unknown = "0".repeat(40);
    let refused = |node: usize, argv: &[&str]| {
        let before = raw_client(cluster.node(node)).cmd("ROLE");
        let answer = format!("{:?}", raw_client(cluster.node(node)).call(argv));
        let role = |role: &str| role.split(',').take(3).collect::<Vec<_>>().join(",");
        assert_eq!(role(&raw_client(cluster.node(node)).cmd("ROLE")), role(&before));
        answer
    };
    let replicate = |id| ["CLUSTER", "REPLICATE", id];
    assert_eq!(refused(2, &replicate(&unknown)), format!("-ERR Unknown node {unknown}"));
    assert_eq!(refused(2, &replicate(&ids[2])), "-ERR Can't replicate myself");
    assert_eq!(refused(2, &replicate(&ids[3])), "-ERR I can only replicate a master, not a replica.");
    let full = "-ERR To set a master the node must be empty and without assigned slots.";
    assert_eq!(refused(0, &replicate(&ids[1])), full);
    assert_eq!(refused(2, &["REPLICAOF", "NO", "ONE"]), "-ERR REPLICAOF not allowed in cluster mode.");
    assert_eq!(refused(2, &["CLUSTER", "FORGET", &ids[0]]), "-ERR Can't forget my master!");
    let setslot = ["CLUSTER", "SETSLOT", "1", "IMPORTING", &ids[1]];
    assert_eq!(refused(2, &setslot), "-ERR You can use SETSLOT only with masters.");
    wait::until("the node is recognized as a replica", || {
        refused(0, &["CLUSTER", "REPLICAS", &ids[2]]) == "-ERR The specified node is not a master"
    });
    let setslot = ["CLUSTER", "SETSLOT", "1", "NODE", &ids[2]];
    assert_eq!(refused(0, &setslot), "-ERR Target node is not a master");
    // A node can switch primaries, and a replica can leave. It then discards its old primary's data.
    fill(&cluster, "key", 20);
    let mut client = raw_client(cluster.node(2));
    assert_eq!(client.call(&replicate(&ids[1])).text, b"OK");
    let field = |node: usize, name: &str| {
        let info =
            String::from_utf8(raw_client(cluster.node(node)).call(&["INFO", "replication"]).text).unwrap();
        info.lines().find_map(|line| line.strip_prefix(name).map(str::to_owned)).unwrap_or_default()
    };
    wait::until("the replica has switched primaries", || {
        field(2, "master_port:") == cluster.node(1).port().to_string()
            && field(2, "master_sync_in_progress:") == "0"
            && field(2, "master_link_status:") == "up"
            && field(2, "slave_repl_offset:") == field(1, "master_repl_offset:")
    });
    client.cmd("READONLY");
    // The keys become visible once the replica has received the list of slots that its new primary owns.
    wait::until("both nodes have the same keys", || {
        contents(&mut client) == contents(&mut raw_client(cluster.node(1)))
    });
    assert_eq!(client.cmd("CLUSTER RESET"), "+OK");
    assert_eq!((client.cmd("DBSIZE"), client.cmd("KEYS *")), (":0".into(), "*[]".into()));
    assert!(client.cmd("ROLE").starts_with("*[$master, "));
}

#[test]
fn redis_cli_creates_replicated_cluster_with_default_settings() {
    let folder = TestDir::new("redis-cli");
    let options = ["--cluster-enabled", "yes", "--cluster-node-timeout", "1000"];
    let nodes: Vec<TestNode> =
        (0..6).map(|_| TestNode::start_in(ServerBinary::Ours, folder.path(), &options)).collect();
    let addresses: Vec<String> = nodes.iter().map(TestNode::address).collect();
    let cli = |args: &[&str]| {
        let ran = Command::new(binary::installed_binary("redis-cli")).args(args).output().unwrap();
        let text = String::from_utf8_lossy(&ran.stdout).into_owned() + &String::from_utf8_lossy(&ran.stderr);
        assert!(ran.status.success(), "redis-cli {args:?}: {text}");
        text
    };
    let mut create = vec!["--cluster", "create"];
    create.extend(addresses.iter().map(String::as_str));
    create.extend(["--cluster-replicas", "1", "--cluster-yes"]);
    let created = cli(&create);
    assert!(created.contains("[OK] All 16384 slots covered."), "{created}");
    wait::until("every primary has its replica in sync", || {
        let online = nodes.iter().filter(|node| {
            let info = raw_client(node).call(&["INFO", "replication"]).text;
            String::from_utf8_lossy(&info).contains("state=online")
        });
        online.count() == 3
    });
    wait::until("all nodes agree", || {
        let checked = cli(&["--cluster", "check", &addresses[0]]);
        checked.contains("[OK] All nodes agree") && checked.matches("1 additional replica(s)").count() == 3
    });
}

#[test]
fn replication_fails_when_the_log_is_disabled() {
    let folder = TestDir::new("no-log");
    let nodes: Vec<TestNode> = ["no", "yes"]
        .map(|log| {
            let options = ["--cluster-enabled", "yes", "--appendonly", log];
            TestNode::start_in(ServerBinary::Ours, folder.path(), &options)
        })
        .into();
    let [without, with] = [0, 1].map(|index| nodes[index].connect().call(&["CLUSTER", "MYID"]));
    let port = nodes[0].port().to_string();
    assert!(nodes[1].connect().call(&["CLUSTER", "MEET", "127.0.0.1", &port]).is_ok());
    let refused = |index: usize, primary: &str, why: &str| {
        wait::until(why, || {
            let answer = nodes[index].connect().call(&["CLUSTER", "REPLICATE", primary]);
            answer.as_error().is_some_and(|error| error.to_string().contains(why))
        });
    };
    refused(0, with.as_str().unwrap(), "a replica requires a log: appendonly must be yes");
    refused(1, without.as_str().unwrap(), "A primary with replicas requires a log: appendonly must be yes");
}

#[test]
fn replica_relays_sharded_messages_until_its_primary_fails() {
    let mut cluster = Cluster::start_rustidocs(1, 1);
    let mut publisher = raw_client(cluster.node(0));
    let mut listener = raw_client(cluster.node(1));
    assert!(listener.cmd("SPUBLISH news m").starts_with("-MOVED "));

    for (channel, count) in [("news", 1), ("sports", 2)] {
        let confirmation = listener.cmd(&format!("SSUBSCRIBE {channel}"));
        assert_eq!(confirmation, format!("*[$ssubscribe, ${channel}, :{count}]"));
        for number in 0..20 {
            assert_eq!(publisher.cmd(&format!("SPUBLISH {channel} {number}")), ":1");
        }
        for number in 0..20 {
            assert_eq!(format!("{:?}", listener.read()), format!("*[$smessage, ${channel}, ${number}]"));
        }
    }

    assert_eq!(listener.cmd("SUNSUBSCRIBE sports"), "*[$sunsubscribe, $sports, :1]");
    wait::until("the replica drops the unused channel", || publisher.cmd("SPUBLISH sports m") == ":0");
    publisher.cmd("SPUBLISH news last");
    assert_eq!(format!("{:?}", listener.read()), "*[$smessage, $news, $last]");
    cluster.node_mut(0).kill();
    assert_eq!(format!("{:?}", listener.read()), "*[$sunsubscribe, $news, :0]");
}
