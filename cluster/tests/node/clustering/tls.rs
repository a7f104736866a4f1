//! Tests for clusters that use TLS between nodes, including the ports advertised to clients.

use std::fs;
use std::process::Command;

use rustidocs_runtime::testing::node::{ServerBinary, TLS_PORT};
use rustidocs_runtime::testing::{
    BlockingConnection, Certificates, Cluster, TestDir, TestNode, binary, wait,
};

fn query(node: &TestNode, line: &str) -> String {
    let words: Vec<&str> = line.split(' ').collect();
    let answer = node.connect().call(&words);
    answer.as_str().map_or_else(|| answer.to_string(), str::to_owned)
}

/// A client's complete output.
fn client_output(client: &mut Command) -> String {
    let ran = client.output().unwrap();
    String::from_utf8_lossy(&ran.stdout).into_owned() + &String::from_utf8_lossy(&ran.stderr)
}

/// Runs redis-cli over TLS, with a certificate issued by the CA.
fn redis_cli(certificates: &Certificates, args: &[&str]) -> String {
    let ([certificate, key], authority) = (certificates.issue("client"), certificates.ca_certificate());
    let files = ["--tls", "--cacert", &authority, "--cert", &certificate, "--key", &key];
    client_output(Command::new(binary::installed_binary("redis-cli")).args(files).args(args))
}

#[test]
fn failover_over_tls_preserves_committed_writes() {
    let folder = TestDir::new("authority");
    let certificates = Certificates::new(folder.path(), "ours");
    let mut cluster = Cluster::start_with_tls(3, 1, &certificates);
    let in_sync = |node: &TestNode| query(node, "INFO replication").contains("in_sync_copies:2");
    wait::until("the replica is in sync", || in_sync(cluster.node(0)));
    let key = (0..).map(|n| format!("key:{n}")).find(|key| cluster.owner_of(key) == 0).unwrap();
    let mut owner = cluster.node(0).connect();
    assert!(owner.call(&["SET", &key, "saved"]).is_ok());
    let copies = owner.call(&["WAITAOF", "1", "1", "10000"]);
    assert_eq!(copies.elements().unwrap()[1].as_int(), Some(1), "{copies}");

    // Pub/sub messages are also delivered between nodes.
    let mut reader = cluster.node(1).connect();
    reader.call(&["SUBSCRIBE", "news"]);
    let payload = vec![b'x'; 1_000_000];
    cluster.node(2).connect().call(&[&b"PUBLISH"[..], b"news", &payload]);
    assert_eq!(reader.read().elements().unwrap()[2].as_bytes(), Some(&payload[..]));

    cluster.node_mut(0).kill();
    let set =
        |wire: &mut BlockingConnection| wire.call(&["SET", &format!("{{{key}}}:after"), "after"]).is_ok();
    let mut replica = cluster.node(3).connect();
    wait::until("the replica takes over", || set(&mut replica));
    assert_eq!(replica.call(&["GET", &key]).as_str(), Some("saved"));
    cluster.node_mut(0).start();
    wait::until("the old primary is a replica", || in_sync(cluster.node(3)));
    cluster.wait_until_healthy();

    // Slots move over encrypted connections, too.
    let to = query(cluster.node(1), "CLUSTER MYID");
    assert_eq!(query(cluster.node(3), &format!("CLUSTER MIGRATESLOTS SLOTSRANGE 0 99 NODE {to}")), "OK");
    wait::until("the slot migration completes", || {
        query(cluster.node(1), "CLUSTER NODES").contains(" 0-99 5461-")
    });
}

#[test]
fn node_with_untrusted_certificate_cannot_join() {
    let folder = TestDir::new("authority");
    let certificates = Certificates::new(folder.path(), "ours");
    let cluster = Cluster::start_with_tls(1, 0, &certificates);
    let others = Certificates::new(folder.path(), "others");
    let ([certificate, key], authority) = (certificates.issue("stranger"), certificates.ca_certificate());
    let [shown, shown_key] = others.issue("stranger");
    let files = ["--tls-cert-file", &certificate, "--tls-key-file", &key, "--tls-ca-cert-file", &authority];
    let shown = ["--tls-client-cert-file", &shown, "--tls-client-key-file", &shown_key];
    let options = ["--cluster-enabled", "yes", "--tls-port", TLS_PORT, "--tls-cluster", "yes"];
    let plain = ["--cluster-enabled", "yes"];
    let member = cluster.node(0);
    let log = || fs::read_to_string(member.log_path()).unwrap();
    for (options, why) in [
        ([&options[..], &files, &shown].concat(), "invalid peer certificate: UnknownIssuer"),
        (plain.to_vec(), "unencrypted links are not allowed when tls-cluster is enabled"),
    ] {
        let stranger = TestNode::start_in(ServerBinary::Ours, folder.path(), &options);
        query(&stranger, &format!("CLUSTER MEET 127.0.0.1 {}", member.tls_port()));
        wait::until(why, || log().contains(why));
        assert!(query(member, "CLUSTER INFO").contains("cluster_known_nodes:1\r\n"));
    }
}

/// Restarts a node with extra options.
fn restart_with(cluster: &mut Cluster, index: usize, options: &[&str]) {
    let node = cluster.node_mut(index);
    node.terminate();
    node.add_options(options);
    node.start();
}

/// Runs `command` on keys in every slot range and checks that they exist.
fn check_keys(cluster: &Cluster, command: &str) {
    for key in (0..50).map(|number| format!("key:{number}")) {
        let mut owner = cluster.node(cluster.owner_of(&key)).connect();
        match command {
            "SET" => assert!(owner.call(&["SET", &key, &key]).is_ok()),
            _ => assert_eq!(owner.call(&["GET", &key]).as_str(), Some(&*key)),
        }
    }
}

#[test]
fn supports_rolling_upgrade_to_tls() {
    let folder = TestDir::new("authority");
    let certificates = Certificates::new(folder.path(), "ours");
    let ([certificate, key], authority) =
        (certificates.issue_without_host("node"), certificates.ca_certificate());
    let mut cluster = Cluster::start_rustidocs(2, 1);
    check_keys(&cluster, "SET");
    let files = ["--tls-cert-file", &certificate, "--tls-key-file", &key, "--tls-ca-cert-file", &authority];
    let first = [&["--tls-port", TLS_PORT][..], &files].concat();
    for options in [&first[..], &["--tls-cluster", "yes", "--tls-replication", "yes"]] {
        for index in 0..cluster.nodes().len() {
            restart_with(&mut cluster, index, options);
            cluster.wait_until_healthy();
            let replicates = |node: &TestNode| {
                let info = query(node, "INFO replication");
                info.contains("role:master") || info.contains("master_link_status:up")
            };
            wait::until("every replica is replicating", || cluster.nodes().iter().all(replicates));
        }
    }
    check_keys(&cluster, "GET");
    for node in cluster.nodes() {
        let log = fs::read_to_string(node.log_path()).unwrap();
        assert!(!log.contains("duplicate node ID"), "{log}");
    }
}

#[test]
fn changing_client_facing_certificates_does_not_break_cluster() {
    let folder = TestDir::new("authority");
    let certificates = Certificates::new(folder.path(), "ours");
    // This certificate cannot be used between nodes, since the connecting node acts as a TLS client.
    let ([certificate, key], authority) =
        (certificates.issue_server_only("node"), certificates.ca_certificate());
    let mut cluster = Cluster::start_rustidocs(3, 0);
    check_keys(&cluster, "SET");
    let files = ["--tls-cert-file", &certificate, "--tls-key-file", &key, "--tls-ca-cert-file", &authority];
    let options = [&["--tls-port", TLS_PORT][..], &files].concat();
    (0..3).for_each(|index| cluster.node_mut(index).terminate());
    (0..3).for_each(|index| restart_with(&mut cluster, index, &options));
    cluster.wait_until_healthy();
    check_keys(&cluster, "GET");
}

#[test]
fn nodes_reconnect_after_switching_to_tls_simultaneously() {
    let folder = TestDir::new("authority");
    let certificates = Certificates::new(folder.path(), "ours");
    let ([certificate, key], authority) =
        (certificates.issue_without_host("node"), certificates.ca_certificate());
    let mut cluster = Cluster::start_rustidocs(3, 0);
    check_keys(&cluster, "SET");
    let files = ["--tls-cert-file", &certificate, "--tls-key-file", &key, "--tls-ca-cert-file", &authority];
    let options = [&["--tls-port", TLS_PORT, "--tls-cluster", "yes"][..], &files].concat();
    (0..3).for_each(|index| cluster.node_mut(index).terminate());
    (0..3).for_each(|index| restart_with(&mut cluster, index, &options));
    // A node that restarts before reaching its peers still finds them.
    (0..3).for_each(|index| restart_with(&mut cluster, index, &[]));
    cluster.wait_until_healthy();
    check_keys(&cluster, "GET");
}

const ROUND: &str = r#"
import sys
from redis.cluster import RedisCluster

port, authority, certificate, key = sys.argv[1:]
r = RedisCluster(host="127.0.0.1", port=int(port), ssl=True, ssl_ca_certs=authority, ssl_certfile=certificate,
                 ssl_keyfile=key, ssl_check_hostname=False, decode_responses=True)
for n in range(300):
    assert r.set(f"key:{n}", n)
assert [r.get(f"key:{n}") for n in range(300)] == [str(n) for n in range(300)]
print("all well")
"#;

#[test]
fn advertised_ports_match_client_connection_type() {
    let folder = TestDir::new("authority");
    let certificates = Certificates::new(folder.path(), "ours");
    let cluster = Cluster::start_with_tls(3, 0, &certificates);
    let port = cluster.node(0).tls_port().to_string();
    for key in ["foo", "bar", "hello"] {
        assert_eq!(redis_cli(&certificates, &["-c", "-p", &port, "SET", key, key]), "OK\n");
    }
    let [certificate, key] = certificates.issue("python");
    let files = [&certificates.ca_certificate(), &certificate, &key];
    let python = client_output(Command::new("/usr/bin/python3").args(["-c", ROUND, &port]).args(files));
    assert!(python.contains("all well"), "{python}");
    for command in [&["CLUSTER", "SLOTS"][..], &["CLUSTER", "NODES"], &["GET", "foo"]] {
        let encrypted = redis_cli(&certificates, &[&["-p", &port], command].concat());
        let plain_port = cluster.node(0).port().to_string();
        let mut cli = Command::new(binary::installed_binary("redis-cli"));
        let plain = client_output(cli.args(["-p", &plain_port]).args(command));
        let owner = cluster.node(cluster.owner_of("foo"));
        let (port, tls_port) = (owner.port().to_string(), owner.tls_port().to_string());
        // A node id or ping time may contain a port's digits.
        let has =
            |text: &str, port: &str| text.split(|c: char| !c.is_alphanumeric()).any(|word| word == port);
        assert!(has(&encrypted, &tls_port) && !has(&encrypted, &port), "{tls_port}: {encrypted}");
        assert!(has(&plain, &port) && !has(&plain, &tls_port), "{port}: {plain}");
    }
    let announced = cluster.node(2).connect().call(&["CONFIG", "SET", "cluster-announce-tls-port", "7777"]);
    assert!(announced.is_ok(), "{announced}");
    wait::until("the configured port is announced", || {
        redis_cli(&certificates, &["-p", &port, "CLUSTER", "NODES"]).contains("127.0.0.1:7777@")
    });
    assert!(cluster.node(2).connect().call(&["CONFIG", "SET", "cluster-announce-tls-port", "0"]).is_ok());
    wait::until("the real port is announced again", || {
        !redis_cli(&certificates, &["-p", &port, "CLUSTER", "NODES"]).contains("127.0.0.1:7777@")
    });
    let checked = redis_cli(&certificates, &["--cluster", "check", &format!("127.0.0.1:{port}")]);
    assert!(checked.contains("[OK] All 16384 slots covered."), "{checked}");
}
