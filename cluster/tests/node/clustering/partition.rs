//! Tests a real network partition between machines. The minority side stops serving requests while the
//! majority side continues. No write that either side acknowledged at QUORUM is lost.

mod consistency;

use std::time::{Duration, Instant};

use rustidocs_runtime::testing::machines::{MultiHostCluster, RemoteServer, run_isolated};
use rustidocs_runtime::testing::wait;
use shared::slot::Slot;

use crate::support::raw::RawClient;

const NODE_TIMEOUT_MS: u64 = 1_000;
/// How long to wait before concluding that no reply is coming: twice the node timeout.
const SILENCE: Duration = Duration::from_millis(2 * NODE_TIMEOUT_MS);

/// A hash tag whose slot belongs to the first primary.
fn tag() -> String {
    (0..).map(|n| format!("t{n}")).find(|tag| Slot::for_key(tag.as_bytes()).number() < 5_461).unwrap()
}

fn raw_client(node: &RemoteServer) -> RawClient {
    RawClient::connect_to(node.test_address)
}

/// Opens a connection that uses QUORUM consistency.
fn quorum_client(node: &RemoteServer) -> RawClient {
    let mut raw = raw_client(node);
    assert_eq!(raw.cmd("CLIENT CONSISTENCY QUORUM"), "+OK");
    raw
}

/// Writes numbered keys until a reply is not OK or times out. Returns the acknowledged keys.
fn write(client: &mut RawClient, name: &str, most: usize) -> Vec<String> {
    let mut answered = Vec::new();
    while answered.len() < most {
        let key = format!("{{{}}}:{name}:{}", tag(), answered.len());
        client.send(&["SET", &key, &key]);
        if client.is_silent_for(SILENCE) || client.try_read().is_none_or(|reply| reply.kind != '+') {
            break;
        }
        answered.push(key);
    }
    answered
}

/// Waits until a replica has become the first shard's primary and is serving requests.
fn wait_for_promotion(node: &RemoteServer) {
    wait::until("the majority elects a new primary", || node.replication_field("role:") == "master");
    wait::until("the new primary serves reads", || {
        raw_client(node).cmd(&format!("EXISTS {}", tag())) == ":0"
    });
}

/// Checks the cluster after the network partition ends: the primary and its replica must both have all
/// acknowledged writes, and the first shard must have only one primary.
fn check_after_partition(spread: &MultiHostCluster, primary: usize, replica: usize, answered: &[String]) {
    spread.wait_until_synced();
    assert_eq!(spread.nodes[primary].replication_field("role:"), "master");
    assert_eq!(spread.nodes[replica].replication_field("role:"), "slave");
    let (mut first, mut second) = (quorum_client(&spread.nodes[primary]), raw_client(&spread.nodes[replica]));
    assert_eq!(second.cmd("READONLY"), "+OK");
    for key in answered {
        assert_eq!(first.cmd(&format!("GET {key}")), format!("${key}"));
        wait::until("the replica has the key", || second.cmd(&format!("GET {key}")) == format!("${key}"));
    }
}

/// Writes until a write fails. Returns the time from `cut` until the last accepted write was sent. The send
/// time is used because the reply time would include delays in this thread.
fn last_accepted_write(connection: &mut RawClient, cut: Instant) -> Duration {
    let sent = std::iter::repeat_with(|| cut.elapsed());
    sent.take_while(|_| write(connection, "one", 1).len() == 1).last().unwrap_or_default()
}

#[test]
fn isolated_primary_stops_serving_while_majority_stays_available() {
    run_isolated(|| {
        let spread = MultiHostCluster::new(NODE_TIMEOUT_MS);
        let [old, new] = [&spread.nodes[0], &spread.nodes[3]];
        let mut answered = write(&mut quorum_client(old), "before", 200);
        assert_eq!(answered.len(), 200);
        let (mut at_quorum, mut at_one, mut reader) =
            (quorum_client(old), raw_client(old), quorum_client(old));
        let read = format!("{{{}}}:read", tag());
        assert_eq!(reader.cmd(&format!("SET {read} old")), "+OK");
        spread.machines.disconnect(0);
        let cut = Instant::now();
        // The replica is on the other side of the partition, so replies at QUORUM stop immediately, and
        // replies at ONE stop when the primary's lease expires.
        at_quorum.send(&["SET", &format!("{{{}}}:minority", tag()), "x"]);
        let last_one = last_accepted_write(&mut at_one, cut);
        println!("cut: the last at ONE after {last_one:?}");
        assert!(
            last_one < Duration::from_millis(NODE_TIMEOUT_MS),
            "the isolated primary replied for {last_one:?}"
        );
        let held = at_quorum.is_silent_for(Duration::from_millis(1)) || at_quorum.try_read().is_none();
        assert!(held, "the write cannot reach the replica");
        wait_for_promotion(new);
        let majority = write(&mut quorum_client(new), "majority", 200);
        assert_eq!(majority.len(), 200);
        answered.extend(majority);
        // A QUORUM read from the old primary does not return a stale value.
        assert_eq!(quorum_client(new).cmd(&format!("SET {read} new")), "+OK");
        reader.send(&["GET", &read]);
        let reported = if reader.is_silent_for(SILENCE) { None } else { reader.try_read() };
        assert!(reported.as_ref().is_none_or(|reported| reported.kind == '-'), "{reported:?}");
        wait::until("the minority reports the cluster as down", || {
            let info = raw_client(old).call(&["CLUSTER", "INFO"]).text;
            String::from_utf8_lossy(&info).contains("cluster_state:fail")
        });
        let reply = raw_client(old).cmd(&format!("SET {{{}}}:x y", tag()));
        assert!(reply.starts_with("-CLUSTERDOWN"), "{reply}");
        spread.machines.reconnect(0);
        check_after_partition(&spread, 3, 0, &answered);
    });
}

#[test]
fn primary_is_replaced_when_its_outgoing_traffic_is_blocked() {
    run_isolated(|| {
        let spread = MultiHostCluster::new(NODE_TIMEOUT_MS);
        let [old, new] = [&spread.nodes[0], &spread.nodes[3]];
        let mut answered = write(&mut quorum_client(old), "before", 50);
        assert_eq!(answered.len(), 50);
        spread.machines.block_traffic(0, 1);
        spread.machines.block_traffic(0, 2);
        let cut = Instant::now();
        let mut at_one = raw_client(old);
        let last_one = last_accepted_write(&mut at_one, cut);
        println!("mute: the last at ONE after {last_one:?}");
        assert!(
            last_one < Duration::from_millis(NODE_TIMEOUT_MS),
            "the isolated primary replied for {last_one:?}"
        );
        wait_for_promotion(new);
        let majority = write(&mut quorum_client(new), "majority", 50);
        assert_eq!(majority.len(), 50);
        answered.extend(majority);
        spread.machines.unblock_traffic(0, 1);
        spread.machines.unblock_traffic(0, 2);
        check_after_partition(&spread, 3, 0, &answered);
    });
}

#[test]
fn partition_between_primary_and_replica_does_not_cause_failover() {
    run_isolated(|| {
        let spread = MultiHostCluster::new(NODE_TIMEOUT_MS);
        let old = &spread.nodes[0];
        let mut answered = write(&mut quorum_client(old), "before", 50);
        // Machines 0 and 2 cannot reach each other, and the replica is on machine 2. Both can reach
        // machine 1.
        spread.machines.block_traffic(0, 2);
        spread.machines.block_traffic(2, 0);
        let cut = Instant::now();
        // The primary continues alone once a majority has recorded that the replica is out of sync.
        let mut again = Vec::new();
        wait::until("QUORUM writes succeed without the replica", || {
            again = write(&mut quorum_client(old), "alone", 50);
            again.len() == 50
        });
        println!("at QUORUM again {:?} after the cut", cut.elapsed());
        answered.extend(again);
        spread.machines.unblock_traffic(0, 2);
        spread.machines.unblock_traffic(2, 0);
        check_after_partition(&spread, 0, 3, &answered);
    });
}
