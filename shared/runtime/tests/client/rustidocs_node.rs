//! Tests the client against the rustidocs-node binary.

use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use rustidocs_runtime::client::document::{DocumentClient, LogId};
use rustidocs_runtime::client::{Command, SubscriptionEvent};
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{Cluster, TestDir, TestNode};
use rustidocs_runtime::time::{Duration, Instant, timeout};
use shared::names::DocumentId;

use crate::support::{client, run, standalone_client};

const TIMEOUT: Duration = Duration::from_secs(20);

fn notes() -> DocumentId {
    "notes".parse().unwrap()
}

#[test]
fn client_recognizes_rustidocs_nodes_as_a_cluster() {
    let cluster = Cluster::start_rustidocs(3, 0);
    run(async {
        let client = client(&cluster).await;
        assert_eq!(client.slot_map().shards().len(), 3);
        let set = |n: usize| client.call(Command::new("SET").key(format!("k{n}")).int(n as i64));
        assert!(join_all((0..500).map(set)).await.into_iter().all(|answer| answer.unwrap().is_ok()));
        assert_eq!(client.scan("*").await.unwrap().len(), 500);
        assert_eq!(
            client.durability_guarantee().await.unwrap().to_string(),
            "on the primary's disk; not every shard has a replica"
        );
    });
}

#[test]
fn save_confirmation_waits_for_a_replica_until_it_leaves_the_in_sync_set() {
    // With this timeout, no node is marked as failed during the test.
    let options = ["--appendonly", "yes", "--cluster-node-timeout", "60000"];
    let mut cluster = Cluster::with_options(ServerBinary::Ours, 3, 1, &options);
    run(async {
        let client = client(&cluster).await;
        let meaning = client.durability_guarantee().await.unwrap().to_string();
        assert_eq!(meaning, "on the primary's disk and on a replica");
        let document_client = DocumentClient::new(&client, &notes());
        document_client.publish(&b"first"[..]).await.unwrap();
        timeout(TIMEOUT, document_client.wait_until_saved()).await.unwrap();
        let replica = 3 + cluster.owner_of("doc:{notes}");
        cluster.node(replica).process().unwrap().pause();
        let paused = Instant::now();
        document_client.publish(&b"second"[..]).await.unwrap();
        // The replica is still listed as available, but leaves the in-sync set after one second.
        timeout(TIMEOUT, document_client.wait_until_saved()).await.unwrap();
        assert!(paused.elapsed() >= Duration::from_secs(1), "saved after {:?}", paused.elapsed());
        let meaning = client.durability_guarantee().await.unwrap().to_string();
        assert_eq!(meaning, "on the primary's disk; not every shard has a replica");
        cluster.node(replica).process().unwrap().resume();
        wait_until_in_sync(&cluster, replica - 3);
        document_client.publish(&b"third"[..]).await.unwrap();
        timeout(TIMEOUT, document_client.wait_until_saved()).await.unwrap();
        // The primary is down, so the replica can only recover data from its own disk.
        cluster.node_mut(replica - 3).kill();
        cluster.node_mut(replica).kill();
        cluster.node_mut(replica).start();
        let mut wire = cluster.node(replica).connect();
        wire.call(&["READONLY"]);
        let keys = wire.call(&["KEYS", &notes().log_key()]);
        assert_eq!(keys.elements().map(<[_]>::len), Some(1), "{keys}");
        let size = wire.call(&["CLUSTER", "COUNTKEYSINSLOT", &notes().slot().to_string()]);
        assert_eq!(size.as_int(), Some(1));
    });
}

#[test]
fn edits_are_saved_while_replica_is_down() {
    let mut cluster = Cluster::start_rustidocs(3, 1);
    run(async {
        let client = client(&cluster).await;
        let document_client = DocumentClient::new(&client, &notes());
        document_client.publish(&b"first"[..]).await.unwrap();
        timeout(TIMEOUT, document_client.wait_until_saved()).await.unwrap();
        let replica = 3 + cluster.owner_of("doc:{notes}");
        cluster.node_mut(replica).kill();
        document_client.publish(&b"second"[..]).await.unwrap();
        timeout(TIMEOUT, document_client.wait_until_saved()).await.unwrap();
        // Once the replica is back, the primary waits for its acknowledgments again.
        cluster.node_mut(replica).start();
        cluster.wait_until_healthy();
        document_client.publish(&b"third"[..]).await.unwrap();
        timeout(TIMEOUT, document_client.wait_until_saved()).await.unwrap();
        let mut wire = cluster.node(replica).connect();
        rustidocs_runtime::testing::wait::until("the node has caught up on the writes it missed", || {
            wire.call(&["READONLY"]);
            wire.call(&["XLEN", &notes().log_key()]).as_int() == Some(3)
        });
    });
}

fn wait_until_in_sync(cluster: &Cluster, primary: usize) {
    let mut wire = cluster.node(primary).connect();
    rustidocs_runtime::testing::wait::until("the replica is in sync", || {
        let info = wire.call(&["INFO", "replication"]);
        info.as_str().is_some_and(|info| info.contains("in_sync_copies:2"))
    });
}

#[test]
fn editing_and_saving_continue_after_failover() {
    let mut cluster = Cluster::start_rustidocs(3, 1);
    run(async {
        let client = client(&cluster).await;
        let opened = DocumentClient::open(&client, &notes()).await.unwrap();
        let document_client = &opened.document_client;
        let owner = cluster.owner_of("doc:{notes}");
        for _ in 0..10 {
            document_client.publish(&b"before"[..]).await.unwrap();
        }
        timeout(TIMEOUT, document_client.wait_until_saved()).await.unwrap();
        // These edits are being published when the primary is killed.
        let mut publishing: FuturesUnordered<_> =
            (0..200).map(|n| document_client.publish(n.to_string())).collect();
        for _ in 0..20 {
            publishing.next().await.unwrap().unwrap();
        }
        cluster.node_mut(owner).kill();
        let killed = Instant::now();
        let mut failed = 0;
        while let Some(published) = publishing.next().await {
            failed += usize::from(published.is_err());
        }
        drop(publishing);
        println!("published again after {:?}, {failed} were refused", killed.elapsed());
        document_client.publish(&b"after"[..]).await.unwrap();
        timeout(TIMEOUT, document_client.wait_until_saved()).await.unwrap();
        println!("saved again after {:?}", killed.elapsed());
        let log = opened.document_client.read_log_since(LogId::START).await.unwrap();
        let edits: Vec<_> = log.entries.iter().map(|entry| entry.update.clone()).collect();
        let count = |edit: &[u8]| edits.iter().filter(|one| one[..] == *edit).count();
        assert!(count(b"before") >= 10 && count(b"after") >= 1, "{} entries", edits.len());
        for number in 0..20 {
            assert!(
                count(number.to_string().as_bytes()) >= 1,
                "edit {number} was reported as saved but is missing"
            );
        }
        assert_eq!(failed, 0, "every edit should be retried until it succeeds");
    });
}

#[test]
fn saved_edits_survive_a_node_crash() {
    let mut cluster = Cluster::start_rustidocs(3, 0);
    run(async {
        let (writer, reader) = (client(&cluster).await, client(&cluster).await);
        let mut opened = DocumentClient::open(&reader, &notes()).await.unwrap();
        let document_client = DocumentClient::new(&writer, &notes());
        let mut publishing: FuturesUnordered<_> =
            (0..500).map(|n| document_client.publish(n.to_string())).collect();
        while let Some(id) = publishing.next().await {
            id.unwrap();
        }
        drop(publishing);
        for _ in 0..500 {
            let event = timeout(TIMEOUT, opened.subscription.next()).await.unwrap();
            assert!(matches!(event, Some(SubscriptionEvent::Message { .. })));
        }
        timeout(TIMEOUT, document_client.wait_until_saved()).await.unwrap();

        let owner = cluster.owner_of("doc:{notes}");
        cluster.node_mut(owner).kill();
        cluster.node_mut(owner).start();
        cluster.wait_until_healthy();
        assert_eq!(
            timeout(TIMEOUT, opened.subscription.next()).await.unwrap(),
            Some(SubscriptionEvent::Lost)
        );
        assert_eq!(
            timeout(TIMEOUT, opened.subscription.next()).await.unwrap(),
            Some(SubscriptionEvent::Resumed)
        );
        assert_eq!(opened.document_client.read_log_since(LogId::START).await.unwrap().entries.len(), 500);
        document_client.publish(&b"after"[..]).await.unwrap();
        timeout(TIMEOUT, document_client.wait_until_saved()).await.unwrap();
    });
}

/// Tests `appendfsync everysec`: a barrier triggers an fsync immediately instead of waiting for the next
/// second.
#[test]
fn save_confirmation_does_not_wait_for_periodic_fsync() {
    let folder = TestDir::new("alone");
    let node = TestNode::start_in(
        ServerBinary::Ours,
        folder.path(),
        &["--appendonly", "yes", "--appendfsync", "everysec"],
    );
    run(async {
        let client = standalone_client(&node).await;
        let document_client = DocumentClient::new(&client, &notes());
        let started = Instant::now();
        for n in 0..10 {
            document_client.publish(n.to_string()).await.unwrap();
            timeout(TIMEOUT, document_client.wait_until_saved()).await.unwrap();
        }
        assert!(started.elapsed() < Duration::from_secs(4), "ten barriers took {:?}", started.elapsed());
    });
}
